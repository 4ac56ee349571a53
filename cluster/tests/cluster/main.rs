//! The tests of this crate that use only its public items. They are one program, because each program compiles
//! the crate's generic code again. `cargo test --test cluster log_crashes` runs the tests of one file.
//!
//! `http_descriptors` has its own program, because it changes a limit of its process.

#![allow(clippy::unwrap_used, reason = "tests and their helpers may panic")]

mod chat_log;
mod chat_sessions;
mod client;
mod http_forwarding;
mod http_hostile;
mod http_link_pool;
mod http_null;
mod http_outcomes;
mod http_pages;
mod http_reference;
mod http_refusals;
mod http_requests;
mod http_support;
mod log_beginning;
mod log_crash_points;
mod log_crashes;
mod log_decay;
mod log_identity;
mod log_rounds;
mod log_space;
mod log_support;
mod log_versions;
mod log_zeros;
mod node_sim;
mod reference;
mod sim_world;
mod socket_bounds;
mod socket_forwarding;
mod socket_relay_link;
mod socket_requests;
mod socket_subscriptions;
