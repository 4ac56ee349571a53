//! What all actors share: the node's environment, a few facts with one writer each, and the metrics.

pub(super) mod context;
pub(super) mod metrics;
pub(super) mod state;
