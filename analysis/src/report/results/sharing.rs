//! How much of the cost of more replicas comes from sharing one machine.
//!
//! On machines of their own, replicas are limited by the leader, which does the most work for each
//! operation (Ailijiang, Charapko and Demirbas, 2019). On one machine, the followers also take
//! processor time from the leader.

use crate::groups::group::Group;
use crate::groups::limit::has_busy_processors;
use crate::groups::metric::Metric;
use crate::groups::pairing::difference;
use crate::number::{Number, sig3};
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

/// Says what a larger cluster would lose on separate machines. Returns `None` unless there surely is a loss, and the replicas
/// competed for the processors of one machine.
pub(crate) fn sentence(more: &Group<'_>, fewer: &Group<'_>) -> Option<String> {
    let is_shared = more.any().hosts.is_none() && !more.runs[0].standing();
    let found = difference(more, fewer, whole(more), Metric::OkPerS)?;
    // Readers compute with the digits that they see.
    let shown = |group| Number::sig3(leader_us(group)?).digits().parse::<f64>().ok();
    let (from, to) = (shown(fewer)?, shown(more)?);
    let [measured, modelled] =
        [found.ratio.value, from / to].map(|it| ((1.0 - it) * 100.0).round());
    if !is_shared || !has_busy_processors(&more.counted) || !found.is_sure() || measured <= 0.0 {
        return None;
    }
    let separate = match modelled {
        ..=0.0 => "nothing".to_owned(),
        percent => format!("{percent} %"),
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
