//! The first and the last quarter of a run. They show a warm-up effect, or an outage that did not end.

use telegraft_formats::results::IntervalRow;

use crate::input::op::{SEND, is_client_operation};

/// The resolution of `intervals.csv`.
const BINS_PER_S: u32 = 10;

/// The first and the last quarter of the measured time, each rounded up to whole bins.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RunQuarters {
    pub(crate) first: Quarter,
    pub(crate) last: Quarter,
    /// The last bin in which a send succeeded.
    last_send_bin: Option<u64>,
}

/// The successful operations in one quarter of a run.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Quarter {
    pub(crate) ok: f64,
    /// The sum over the operations of the median response time of their kind and second.
    sum_of_p50_us: f64,
}

impl Quarter {
    /// Returns the mean of the per-second medians, weighted by their operations.
    pub(crate) fn mean_p50_us(self) -> f64 {
        self.sum_of_p50_us / self.ok.max(1.0)
    }

    fn add(&mut self, other: Quarter) {
        self.ok += other.ok;
        self.sum_of_p50_us += other.sum_of_p50_us;
    }
}

impl RunQuarters {
    /// Returns what one row contributes to a run of `duration_s`. Returns `None` if the row has no
    /// bins or no operation of the clients, or if the run is too short for two quarters.
    pub(crate) fn from_row(row: &IntervalRow, duration_s: f64) -> Option<RunQuarters> {
        // A bin in which the run ended would have too few operations.
        let whole_bins = (duration_s * f64::from(BINS_PER_S)) as u64;
        if whole_bins < 2 || !is_client_operation(&row.op) {
            return None;
        }
        let length = whole_bins.div_ceil(4);
        let mut quarters = RunQuarters::default();
        let first_bin = u64::from(row.second) * u64::from(BINS_PER_S);
        for (bin, ok) in (first_bin..whole_bins).zip(row.ok_per_100ms?.0) {
            if ok > 0 && row.op == *SEND {
                quarters.last_send_bin = Some(bin);
            }
            let ok = f64::from(ok);
            let sum_of_p50_us = ok * row.response_p50_us.unwrap_or(0) as f64;
            if bin < length {
                quarters.first.add(Quarter { ok, sum_of_p50_us });
            } else if bin >= whole_bins - length {
                quarters.last.add(Quarter { ok, sum_of_p50_us });
            }
        }
        Some(quarters)
    }

    /// Returns when the last send succeeded in the measured time, rounded down to a bin.
    pub(crate) fn last_send_s(self) -> Option<f64> {
        Some(self.last_send_bin? as f64 / f64::from(BINS_PER_S))
    }

    /// Adds another row or shard of the same run.
    pub(crate) fn merged(mut self, other: RunQuarters) -> RunQuarters {
        self.first.add(other.first);
        self.last.add(other.last);
        self.last_send_bin = self.last_send_bin.max(other.last_send_bin);
        self
    }
}
