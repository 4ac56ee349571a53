//! The results, one module per question.

pub(super) mod actors;
pub(super) mod consistency;
pub(super) mod delivery;
pub(super) mod efficiency;
pub(super) mod elections;
pub(super) mod failover;
pub(super) mod find_max;
pub(super) mod floor;
pub(super) mod growth;
pub(super) mod latency;
pub(super) mod places;
pub(super) mod replica_costs;
pub(super) mod replicas;
pub(super) mod settings;
pub(super) mod sharing;
pub(super) mod situations;
pub(super) mod slos;
pub(super) mod speed;
pub(super) mod stages;
pub(super) mod stress;
pub(super) mod sweep;
pub(super) mod systems;
pub(super) mod transports;
