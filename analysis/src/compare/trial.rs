//! The measurements of one trial.

pub(super) use crate::groups::metric::{Metric, TrialValue};
use crate::input::op::{ALL, Op};
use crate::input::run::Run;

/// One metric of one operation.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Reading {
    pub(super) op: String,
    pub(super) metric: Metric,
    pub(super) value: TrialValue,
    /// The resolution of the value if it is coarser than [`Metric::step`].
    pub(super) step: f64,
}

/// All measurements of one trial.
pub(super) type Trial = Vec<Reading>;

impl Metric {
    /// The column of `runs.csv`, whose name includes the unit.
    pub(super) fn key(self) -> &'static str {
        match self {
            Metric::OkPerS => "ok_per_s",
            Metric::P50 => "response_p50_us",
            Metric::P99 => "response_p99_us",
        }
    }

    /// The name and unit for readers.
    pub(super) fn shown(self) -> &'static str {
        match self {
            Metric::OkPerS => "ops/s",
            Metric::P50 => "p50 ms",
            Metric::P99 => "p99 ms",
        }
    }

    /// Converts `value` to the unit that readers see.
    pub(super) fn in_shown_unit(self, value: f64) -> f64 {
        match self {
            Metric::OkPerS => value,
            Metric::P50 | Metric::P99 => value / 1000.0,
        }
    }
}

/// Returns the measurements of a run.
pub(super) fn of_run(run: &Run) -> Trial {
    let mut operations: Vec<&Op> = run.operations().map(|row| &row.op).collect();
    if operations.len() > 1 {
        operations.push(ALL);
    }
    let mut trial = Trial::new();
    for op in operations {
        for metric in Metric::EACH {
            trial.extend(metric.of(run, op).map(|value| Reading {
                op: op.to_string(),
                metric,
                value,
                step: 0.0,
            }));
        }
    }
    trial
}
