//! What all actors share: the node's environment, a few facts with one writer each, its own health, and the metrics.

pub(super) mod context;
pub(super) mod health;
pub(super) mod metrics;
pub(super) mod state;
