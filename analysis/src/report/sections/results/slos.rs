//! Whether each configuration met the service levels of its workload.

use telegraft_formats::results::LatencyUs;
use telegraft_formats::results::slo::{Measured, Miss, judge};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::Workload;

use crate::groups::group::{Group, pooled};
use crate::input::op::Op;
use crate::input::run::{Run, missed, sum};
use crate::lists::distinct;
use crate::report::document::{MARK, Text};
use crate::report::wording::context::Context;

/// The verdict on a configuration whose workload has SLOs.
pub(crate) struct Judged<'c, 'a> {
    group: &'c Group<'a>,
    trials: usize,
    /// The goals that it missed.
    pub(crate) misses: Vec<String>,
}

/// Judges each configuration as `telegraft bench` does: on its valid trials together, or else on each trial alone.
pub(crate) fn judged<'c, 'a>(context: &'c Context<'a>) -> Vec<Judged<'c, 'a>> {
    let of = |group: &'c Group<'a>| {
        let has_slo = |run: &&Run| run.rows.iter().any(|row| !row.slo.as_str().is_empty());
        let valid = group.runs.iter().copied().filter(|run| run.valid());
        let runs: Vec<&Run> = valid.filter(has_slo).collect();
        let rows = runs.iter().flat_map(|run| &run.rows);
        let of_single_runs = distinct(rows.filter_map(|row| row.slo.misses().map(str::to_owned)));
        // If every trial meets a goal, so do all trials together, and no pooling is needed. If the goals or the histograms are
        // missing, each trial's own verdict is used.
        let must_pool = runs.len() > 1 && !of_single_runs.is_empty();
        let workload = context.workload(group).filter(|_| must_pool);
        let together = workload.and_then(|workload| misses_together(workload, &runs));
        (!runs.is_empty()).then(|| Judged {
            group,
            trials: runs.len(),
            misses: together.unwrap_or(of_single_runs),
        })
    };
    context.groups.iter().filter_map(of).collect()
}

/// Returns the goals that the runs miss together; `None` if a histogram is missing.
fn misses_together(workload: &Workload, runs: &[&Run]) -> Option<Vec<String>> {
    let seconds: f64 = runs.iter().map(|run| run.any().duration_s).sum();
    let mut misses = Vec::new();
    for (operation, slo) in &workload.slo {
        let op = Op::from(operation.as_str());
        let rows = || runs.iter().filter_map(|run| run.row(&op));
        if rows().next().is_none() && Setting::Reads.is_unusual(runs[0].any()) {
            // The share of reads has removed this operation, and its goals.
            continue;
        }
        let (ok, missed) = (sum(rows().map(|row| row.ok)), sum(rows().map(missed)));
        let latencies = pooled(runs, &op, "");
        if latencies.as_ref().map_or(0, |it| it.latencies.count()) != ok {
            return None;
        }
        let at = |per_mille| match &latencies {
            Some(pooled) => pooled.latencies.at(per_mille, missed),
            None if missed > 0 => LatencyUs::BeyondTimeout,
            None => LatencyUs::None,
        };
        let measured = Measured {
            operation,
            due: ok.saturating_add(missed),
            missed,
            ok_per_s: rows().map(|row| row.completed()).sum::<f64>() / seconds,
            response_p50: at(500),
            response_p90: at(900),
            response_p95: at(950),
            response_p99: at(990),
            response_p999: at(999),
            response_max: at(1000),
        };
        misses.extend(judge(&measured, slo).iter().map(Miss::to_string));
    }
    (!workload.slo.is_empty()).then_some(misses)
}

/// Returns a sentence for each configuration that missed an SLO, and one for all others.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let (met, missed): (Vec<_>, Vec<_>) = judged(context)
        .into_iter()
        .partition(|it| it.misses.is_empty());
    let sentences = missed.iter().map(|it| {
        let trials = match it.trials {
            1 => "one trial".to_owned(),
            trials => format!("{trials} trials"),
        };
        format!(
            "{MARK} {}: {} missed an SLO in {trials}: {}.",
            it.group.any().workload,
            it.group.system(),
            it.misses.join("; ")
        )
    });
    let met = match met.len() {
        0 => None,
        1 => Some("1 configuration met its SLOs.".to_owned()),
        met => Some(format!("{met} configurations met their SLOs.")),
    };
    sentences.chain(met).map(Text::plain).collect()
}
