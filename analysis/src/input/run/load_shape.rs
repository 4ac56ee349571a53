//! What a run's workload says about the rates that can be derived from its throughput.

use telegraft_formats::results::{Measurement, RunRow};
use telegraft_formats::workload::{Arrival, Sizes, Workload};

use crate::input::op::SEND;
use crate::input::run::Run;

/// The default is that of an unknown workload.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LoadShape {
    /// Whether all messages have the size in the column `message_bytes`.
    has_one_size: bool,
    /// Whether the rate of deliveries is unknown. Polls miss the messages at the end of a run, and
    /// only a constant load lets the earlier ones stand for them.
    pub(super) lacks_delivery_rate: bool,
}

impl LoadShape {
    pub(in crate::input) fn new(workload: &Workload, row: &RunRow) -> LoadShape {
        // A sweep of the size replaces the workload's distribution by one value.
        let has_one_size = matches!(workload.message_bytes, Sizes::Fixed(_))
            || workload.message_bytes.typical() != row.message_bytes;
        LoadShape {
            has_one_size: has_one_size && !matches!(workload.arrival, Arrival::Trace { .. }),
            lacks_delivery_rate: !workload.unpolled_tail().is_zero()
                && workload.arrival.has_varying_rate(),
        }
    }
}

impl Run {
    /// Returns the bytes in the bodies of successful sends, per second.
    pub(crate) fn message_bytes_per_s(&self) -> Option<f64> {
        let config = self.config();
        let sends = self.row(SEND)?;
        match config.measures.value(Measurement::AcknowledgedBytes) {
            Some(bytes) => Some(bytes / config.duration_s),
            None if self.load_shape.has_one_size => {
                Some(sends.ok_per_s * config.message_bytes as f64)
            }
            None => None,
        }
    }
}
