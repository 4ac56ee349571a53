//! Emulates a slower network and disk than the machine has, so that results apply to other deployments.
//!
//! [`apply`] wraps the transport and the disk of a node's [`Env`]. The node itself does not know about it,
//! and without conditions nothing is wrapped.

mod disk;
mod network;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use telegraft_types::{Conditions, Network};

use disk::SlowDisk;
use network::SlowTransport;

use crate::env::Env;

/// An emulated network takes a timer for each direction of a connection. Each is a file descriptor.
pub const TIMERS_PER_CONNECTION: u32 = 2;

/// Wraps the transport and the disk of `env`, so that they have these conditions.
/// The connections to the addresses in `round_trips` get that much extra round-trip time.
pub fn apply(conditions: Conditions, round_trips: BTreeMap<String, Duration>, env: &mut Env) {
    if conditions.network != Network::default() || !round_trips.is_empty() {
        env.transport = Arc::new(SlowTransport::new(
            conditions.network,
            round_trips,
            env.seed,
            Arc::clone(&env.transport),
        ));
    }
    if !conditions.sync_time.is_zero() {
        env.disk = Arc::new(SlowDisk::new(conditions.sync_time, Arc::clone(&env.disk)));
    }
}
