//! Aggregates the disturbances of runs by cause, for the warnings and caveats of a report.

use telegraft_formats::results::cause::Cause;
use telegraft_formats::results::{ArrivalModel, LatencyUs, Measurement, RunLine};
use telegraft_formats::workload::counted;

use crate::input::run::Run;
use crate::stats::NOISE;

/// One kind of cause, with its worst case and the number of runs that it affected.
pub(crate) struct CauseSummary {
    pub(crate) worst: Cause,
    pub(crate) runs: usize,
    /// The arrival model of the worst run.
    pub(crate) arrival: ArrivalModel,
}

/// Returns one summary for each cause of these runs.
pub(crate) fn summarise<'a>(runs: impl Iterator<Item = &'a Run>) -> Vec<CauseSummary> {
    let mut disturbances: Vec<(Cause, Option<ArrivalModel>)> = Vec::new();
    for run in runs {
        // A saturated generator makes its run invalid, and invalid runs are reported separately.
        let causes = run.causes().into_iter();
        let causes = causes.filter(|cause| !matches!(cause, Cause::Generator(_)));
        disturbances.extend(causes.map(|cause| (cause, run.config().arrival.known())));
    }
    disturbances.sort_by(|a, b| a.partial_cmp(b).expect("measurements are finite"));
    let describe = |same_cause: &[(Cause, Option<ArrivalModel>)]| {
        let (worst, arrival) = same_cause[same_cause.len() - 1];
        CauseSummary {
            worst,
            runs: same_cause.len(),
            arrival: arrival.unwrap_or(ArrivalModel::Closed),
        }
    };
    disturbances
        .chunk_by(|(cause, _), (next, _)| cause.is_like(*next))
        .map(describe)
        .collect()
}

/// Warns if some runs count operations by start time, as earlier versions did, and others by
/// completion time.
pub(crate) fn mixed_throughput_rules_warning<'a>(
    runs: impl Iterator<Item = &'a Run>,
) -> Option<String> {
    let lines = runs.filter(|run| !run.is_stress()).map(Run::line);
    let (current, earlier): (Vec<_>, Vec<_>) =
        lines.partition(|line| line.measures.value(Measurement::Overloaded).is_some());
    let count = earlier
        .iter()
        .filter(|line| counting_rule_matters(line))
        .count();
    if count == 0 || current.is_empty() {
        return None;
    }
    Some(format!(
        "throughput is computed in two ways, which may explain a difference: an earlier version \
         measured {}, and counted operations by start time instead of completion time",
        counted(count, "run")
    ))
}

/// Whether counting by start time and by completion time can differ by more than the noise. They
/// differ in the operations in flight at a trial's edges, and in an open loop's backlog.
fn counting_rule_matters(line: &RunLine) -> bool {
    let exceeds_noise = |us: f64| us / 1e6 > NOISE * line.duration_s;
    if line.arrival == ArrivalModel::Closed {
        return line.response_mean_us.is_some_and(exceeds_noise);
    }
    match (line.response_p50_us, line.response_p99_us) {
        (LatencyUs::Known(p50), LatencyUs::Known(p99)) => {
            exceeds_noise(p99.saturating_sub(p50) as f64) && line.failover_ms.is_none()
        }
        _ => line.ok > 0,
    }
}
