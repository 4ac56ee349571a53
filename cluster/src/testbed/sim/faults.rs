//! The faults of a simulated link, and their outcomes for a frame.

use std::time::Duration;

/// The faults that the network applies to each frame from one node to another. The first frame of a
/// connection, which is its handshake, is only delayed.
///
/// Probabilities are between 0 and 1. A reordered frame is held back until up to four later frames
/// have passed it, for 50 ms at most. A duplicate follows its original directly or is held back in
/// the same way.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct LinkFaults {
    /// The probability that a frame never arrives.
    pub loss: f64,
    /// The probability that a frame arrives twice.
    pub duplicate: f64,
    /// The probability that later frames overtake a frame.
    pub reorder: f64,
    /// The shortest and the longest delay that is added to the network's latency.
    pub delay: (Duration, Duration),
}

/// The two ways in which a link can be down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cut {
    /// The link answers with resets. Connections dialed in this direction break at once, and others
    /// when something is sent in it. New connections are refused in both directions.
    Reset,
    /// Packets vanish. Sent data waits until the cut is mended and then up to 200 ms longer.
    /// Connecting hangs.
    ///
    /// An end that gets no acknowledgement for 10 s breaks its connection. The far end learns of it
    /// only if that direction works. A cut of one direction also stops the acknowledgements of the
    /// other.
    Silent,
}

/// What happens to a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(super) enum FaultDecision {
    Passes,
    Lost,
    Duplicated,
    HeldBack,
    /// The frame waits for a silent cut to be mended.
    Stuck,
}

impl FaultDecision {
    pub(super) fn name(self) -> &'static str {
        match self {
            FaultDecision::Passes => "passes",
            FaultDecision::Lost => "is lost",
            FaultDecision::Duplicated => "is doubled",
            FaultDecision::HeldBack => "is held back",
            FaultDecision::Stuck => "is stuck",
        }
    }
}
