//! The cells of the results table.

use super::group::Group;
use super::metric::{Metric, PooledValue};
use crate::input::op::Op;
use crate::input::run::Run;
use crate::stats::Estimate;

/// One metric of one operation of a configuration, in [`Metric::unit`].
#[derive(Clone, Debug)]
pub(crate) struct Measurement {
    /// The value over all included trials. A value of 0 is [`PooledValue::Known`] here.
    pub(crate) pooled: PooledValue,
    /// Whether the true value is higher. There is then no confidence interval.
    pub(crate) is_lower_bound: bool,
    /// Whether it is a percentile that has too few samples to differ from the maximum.
    pub(crate) has_few_samples: bool,
}

impl<'a> Group<'a> {
    /// Returns a copy of the group that also counts the invalid runs in which `metric` is still
    /// meaningful, as `table` and `plot` do. Returns `None` if there are no such runs.
    pub(crate) fn with_usable_invalid_runs(&self, metric: Metric) -> Option<Group<'a>> {
        let is_usable: fn(&Run) -> bool = match metric {
            // Without these runs, an overload would hide its own errors.
            Metric::OkPerS | Metric::AchievedPerS | Metric::ErrorRate => {
                Run::is_valid_but_for_errors
            }
            // Elections do not depend on the load before them.
            Metric::ElectionTime => Run::audit_ok_or_skipped,
            _ => return None,
        };
        let mut counted = self.runs.clone();
        counted.retain(|run| run.is_included() || is_usable(run));
        if counted.len() == self.included_runs.len() {
            return None;
        }
        let mut extended = self.part(self.runs.clone());
        extended.included_runs = counted;
        Some(extended)
    }

    pub(crate) fn measure(&self, op: &Op, metric: Metric) -> Measurement {
        let is_lower_bound = self.included_runs.iter().any(|run| match metric {
            Metric::Outage => run.outage().is_some_and(|outage| outage.is_lower_bound),
            Metric::CatchUp => run.catch_up().is_some_and(|catch_up| catch_up.is_unended),
            Metric::JoinTime => run.join_time().is_some_and(|took| took.is_unended),
            _ => false,
        });
        let pooled = match self.pooled(op, metric) {
            PooledValue::Known(mut estimate) => {
                if is_lower_bound {
                    estimate.interval = None;
                }
                PooledValue::Known(estimate.converted(|value| metric.in_unit(value)))
            }
            PooledValue::Zero => PooledValue::Known(Estimate {
                value: 0.0,
                interval: None,
                trials: self.per_trial(|run| metric.trial_value(run, op)).len(),
            }),
            unknown => unknown,
        };
        let has_few_samples = match metric {
            Metric::Response(percentile) => self
                .latencies(op, "")
                .is_some_and(|pooled| pooled.has_few_samples(percentile)),
            _ => false,
        };
        Measurement {
            pooled,
            is_lower_bound,
            has_few_samples,
        }
    }
}
