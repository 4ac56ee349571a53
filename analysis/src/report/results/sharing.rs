//! How much of the cost of more replicas comes from sharing one machine.
//!
//! On machines of their own, replicas are limited by the leader, which does the most work for each
//! operation (Ailijiang, Charapko and Demirbas, 2019). On one machine, the followers also take
//! processor time from the leader.

use crate::groups::group::Group;
use crate::groups::limit::has_busy_processors;
use crate::groups::metric::Metric;
use crate::groups::pairing::difference;
use crate::number::{Number, percent_off, sig3};
use crate::report::phrases::{basis, number, whole};
use crate::stats;

/// Returns the leader's processor time for an operation, in microseconds.
pub(crate) fn leader_us(group: &Group<'_>) -> Option<f64> {
    let trials = group.per_trial(|run| {
        let cores = run.cluster.as_ref()?.leader_cores?.per_s();
        let seconds = run.any().duration_s;
        Some((run.ok_per_s() * seconds, cores * seconds))
    });
    let per_cpu_s = stats::rate(&trials)?.value;
    (per_cpu_s > 0.0).then(|| 1e6 / per_cpu_s)
}

/// Says what a larger cluster would lose on separate machines. Returns `None` unless a loss is seen, and the replicas
/// competed for the processors of one machine.
pub(crate) fn sentence(more: &Group<'_>, fewer: &Group<'_>) -> Option<String> {
    let is_shared = more.any().hosts.is_none() && !more.runs[0].is_external();
    let found = difference(more, fewer, whole(more), Metric::OkPerS)?;
    // Use the rounded values, so that readers who recompute the ratio get the same result.
    let shown = |group| Some(Number::sig3(leader_us(group)?).rounded());
    let (from, to) = (shown(fewer)?, shown(more)?);
    let (measured, modelled) = (percent_off(found.ratio.value), from / to);
    if !is_shared
        || !has_busy_processors(&more.counted)
        || !found.is_seen()
        || found.ratio.value > 1.0
    {
        return None;
    }
    let separate = match modelled {
        1.0.. => "nothing".to_owned(),
        ratio => format!("{} %", percent_off(ratio)),
    };
    Some(format!(
        "The leader needs {} µs of processor time for an operation with {} replicas, and {} µs with {}. If this time \
         limits a cluster (Ailijiang et al., 2019), separate machines would lose {separate}, where one shared machine loses \
         {measured} %{}.",
        sig3(to),
        number(more.any().replicas),
        sig3(from),
        number(fewer.any().replicas),
        basis(found),
    ))
}
