//! The cells of the results table.

use super::group::Group;
use super::metric::{Figure, Metric};
use crate::input::op::Op;
use crate::stats::Estimate;

/// One metric of one operation of a configuration, in [`Metric::unit`].
#[derive(Clone, Debug)]
pub(crate) struct Measurement {
    /// The value over all valid trials. A value of 0 is [`Figure::Known`] here.
    pub(crate) figure: Figure,
    /// Whether the true value is higher. There is then no confidence interval.
    pub(crate) is_lower_bound: bool,
    /// Whether it is a percentile that has too few samples to differ from the maximum.
    pub(crate) has_few_samples: bool,
}

impl Group<'_> {
    pub(crate) fn measure(&self, op: &Op, metric: Metric) -> Measurement {
        let mut outages = self.valid_runs.iter().filter_map(|run| run.outage());
        let is_lower_bound = metric == Metric::Outage && outages.any(|outage| outage.is_unended);
        let figure = match Figure::clone(&self.figure(op, metric)) {
            Figure::Known(mut estimate) => {
                estimate.interval.take_if(|_| is_lower_bound);
                Figure::Known(estimate.converted(|value| metric.in_unit(value)))
            }
            Figure::Zero => Figure::Known(Estimate {
                value: 0.0,
                interval: None,
                trials: self.per_trial(|run| metric.of(run, op)).len(),
            }),
            unknown => unknown,
        };
        let has_few_samples = matches!(metric, Metric::Response(at)
            if self.latencies(op, "").is_some_and(|pooled| pooled.has_few_samples(at)));
        Measurement {
            figure,
            is_lower_bound,
            has_few_samples,
        }
    }
}
