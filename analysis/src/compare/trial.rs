//! The measurements of one trial.

use strum::VariantArray;
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::SEEN;

use super::fault_times::{self, FAULT};
use crate::groups::metric::Metric;
pub(super) use crate::groups::metric::TrialValue;
use crate::groups::stalls::Waits;
use crate::input::data::Data;
use crate::input::op::{ALL, Op, is_pseudo_operation};
use crate::input::run::{Round, Run, missed};
use crate::stats::Better;

/// What a row compares.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, VariantArray)]
pub(super) enum Statistic {
    OkPerS,
    P50,
    P99,
    /// The share of the deliveries that arrived. Only the operation `seen` has it.
    DeliveryRatio,
    Outage,
    CatchUp,
    JoinTime,
}

/// The value of one statistic of one operation in a trial.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Reading {
    pub(super) op: String,
    pub(super) statistic: Statistic,
    pub(super) value: TrialValue,
    /// The resolution of the value in its unit, if it is coarser than [`Metric::step`].
    pub(super) resolution: f64,
    /// Whether the run measured only a part of a time after a fault.
    pub(super) is_lower_bound: bool,
    /// Whether the faults left no quorum, so that their schedule decides that time.
    pub(super) lost_quorum: bool,
    /// Whether the value is unknown only because another tool's percentile includes the times of
    /// failures. It need not lie beyond the timeout.
    pub(super) is_mixed_with_failures: bool,
    /// The length of the trial, if it is known.
    pub(super) seconds: Option<f64>,
}

impl Reading {
    /// Returns an exact and complete reading.
    pub(super) fn new(
        op: &str,
        statistic: Statistic,
        value: TrialValue,
        seconds: Option<f64>,
    ) -> Self {
        Reading {
            op: op.to_owned(),
            statistic,
            value,
            resolution: 0.0,
            is_lower_bound: false,
            lost_quorum: false,
            is_mixed_with_failures: false,
            seconds,
        }
    }
}

/// Whether the rows of `op` are about deliveries, elections or faults, and not about the load's
/// requests.
pub(super) fn is_beside_load(op: &str) -> bool {
    is_pseudo_operation(op) || op == FAULT
}

/// All measurements of one trial.
#[derive(Clone, Debug, Default)]
pub(super) struct Trial {
    pub(super) readings: Vec<Reading>,
    /// The trial's directory and number, by which interleaved trials are paired.
    pub(super) round: Round,
    /// Whether the results leave out the trial's run; see [`Run::is_included`].
    pub(super) is_excluded: bool,
    /// Whether the trial ran on an existing cluster, as with `telegraft load`.
    pub(super) is_external: bool,
    /// The trial's longest waits, from which stalls are detected; `None` if they are unknown or
    /// long waits are intended.
    pub(super) waits: Option<Waits>,
}

impl Statistic {
    /// The metric by whose rules trials are pooled and compared. A share is a quotient of two sums,
    /// so it is treated as a rate.
    pub(super) fn metric(self) -> Metric {
        match self {
            Statistic::OkPerS | Statistic::DeliveryRatio => Metric::OkPerS,
            Statistic::P50 => Metric::P50,
            Statistic::P99 => Metric::P99,
            Statistic::Outage => Metric::Outage,
            Statistic::CatchUp => Metric::CatchUp,
            Statistic::JoinTime => Metric::JoinTime,
        }
    }

    pub(super) fn better(self) -> Better {
        self.metric().better()
    }

    pub(super) fn is_percentile(self) -> bool {
        matches!(self, Statistic::P50 | Statistic::P99)
    }

    pub(super) fn is_fault_time(self) -> bool {
        matches!(
            self,
            Statistic::Outage | Statistic::CatchUp | Statistic::JoinTime
        )
    }

    /// Whether a loss can be a regression. Clients do not wait for a catch-up or a join.
    pub(super) fn is_checked(self) -> bool {
        !matches!(self, Statistic::CatchUp | Statistic::JoinTime)
    }

    /// Returns [`Self::key`], [`Self::label_with_unit`] and [`Self::noun`], in this order.
    fn names(self) -> [&'static str; 3] {
        match self {
            Statistic::OkPerS => ["ok_per_s", "ops/s", "throughput"],
            Statistic::P50 => ["response_p50_us", "p50 ms", "p50"],
            Statistic::P99 => ["response_p99_us", "p99 ms", "p99"],
            Statistic::DeliveryRatio => ["arrived_share", "arrived %", "delivery ratio"],
            Statistic::Outage => ["failover_ms", "outage ms", "write outage"],
            Statistic::CatchUp => ["catch_up_ms", "catch-up ms", "catch-up time"],
            Statistic::JoinTime => ["join_time_s", "join s", "join time"],
        }
    }

    /// The name in JSON, which includes the unit.
    pub(super) fn key(self) -> &'static str {
        self.names()[0]
    }

    /// The name and unit for readers.
    pub(super) fn label_with_unit(self) -> &'static str {
        self.names()[1]
    }

    /// The name in sentences.
    pub(super) fn noun(self) -> &'static str {
        self.names()[2]
    }

    /// Converts `value` to the unit that readers see.
    pub(super) fn in_shown_unit(self, value: f64) -> f64 {
        match self {
            Statistic::DeliveryRatio => value * 100.0,
            _ => self.metric().in_unit(value),
        }
    }

    /// Returns the value in a run; `None` if the statistic does not apply to the operation.
    fn value_in(self, run: &Run, op: &Op) -> Option<TrialValue> {
        match (self, op.as_str() == SEEN) {
            (Statistic::DeliveryRatio, true) => {
                let row = run.row(op)?;
                let expected = row.ok as f64 + missed(row) as f64;
                (expected > 0.0).then(|| TrialValue::Rate(row.ok as f64 / expected, expected))
            }
            (Statistic::DeliveryRatio, false) => None,
            _ if self.is_fault_time() => None,
            // The rate of deliveries follows from that of sends, and elections have none.
            (Statistic::OkPerS, _) if is_pseudo_operation(op.as_str()) => None,
            // If the read ratio is varied, it determines each operation's rate, so more reads
            // would look like slower sends.
            (Statistic::OkPerS, _)
                if op != ALL && Setting::Reads.differs_from_default(run.config()) =>
            {
                None
            }
            _ => self.metric().trial_value(run, op),
        }
    }
}

/// Returns the measurements of a run.
pub(super) fn from_run(run: &Run, data: &Data) -> Trial {
    let mut operations: Vec<&Op> = run.operations().map(|row| &row.op).collect();
    // A sweep of the read ratio compares totals, even where a run has only one kind of operation.
    if operations.len() > 1 || Setting::Reads.differs_from_default(run.config()) {
        operations.push(ALL);
    }
    let recorded_ops = run.rows.iter().map(|row| &row.op);
    operations.extend(recorded_ops.filter(|op| is_pseudo_operation(op.as_str())));
    let mut readings = Vec::new();
    for op in operations {
        for &statistic in Statistic::VARIANTS {
            if let Some(value) = statistic.value_in(run, op) {
                let seconds = Some(run.config().duration_s);
                readings.push(Reading::new(op.as_str(), statistic, value, seconds));
            }
        }
    }
    readings.extend(fault_times::readings(run));
    Trial {
        readings,
        round: run.round(),
        is_excluded: !run.is_included(),
        is_external: run.is_external(),
        waits: Waits::from_run(run, data),
    }
}

/// Replaces each histogram by its percentile if a trial of any side has no histogram. So no trial
/// is left out, and all sides are pooled in the same way.
pub(super) fn unify_percentiles(sides: &mut [Vec<Trial>]) {
    let lacks_histogram = |reading: &Reading| {
        reading.statistic.is_percentile() && !matches!(reading.value, TrialValue::Histogram(..))
    };
    let mut readings = sides.iter().flatten().flat_map(|trial| &trial.readings);
    if !readings.any(lacks_histogram) {
        return;
    }
    for trial in sides.iter_mut().flatten() {
        trial.readings.retain_mut(|reading| match &reading.value {
            TrialValue::Histogram(_, Some(percentile)) => {
                reading.value = TrialValue::clone(percentile);
                true
            }
            // No operation was scheduled, so the trial has no percentile.
            TrialValue::Histogram(_, None) => false,
            _ => true,
        });
    }
}
