//! The results, one module per question.

pub(crate) mod actors;
pub(crate) mod capacity;
pub(crate) mod consistency;
pub(crate) mod delivery;
pub(super) mod efficiency;
pub(crate) mod elections;
pub(crate) mod failover;
pub(crate) mod faults;
pub(super) mod find_max;
pub(crate) mod floor;
pub(crate) mod growth;
pub(crate) mod latency;
pub(crate) mod places;
pub(crate) mod replica_costs;
pub(crate) mod replicas;
pub(crate) mod settings;
pub(crate) mod sharing;
pub(crate) mod situations;
pub(super) mod slos;
pub(crate) mod speed;
pub(super) mod stages;
pub(crate) mod stress;
pub(crate) mod sweep;
pub(crate) mod systems;
pub(crate) mod transports;
pub(crate) mod versions;
