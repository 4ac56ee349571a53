//! Judges trials, or merged shards, by the goals of their workload.

use telegraft_formats::results::slo::{Measured, Miss, judge};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::Workload;

use crate::input::op::Op;
use crate::input::run::{Run, missed, sum};
use crate::stats::Responses;

/// Returns the goals that the runs miss together; `None` if a histogram is missing.
pub(crate) fn misses_together(workload: &Workload, runs: &[&Run]) -> Option<Vec<String>> {
    let seconds: f64 = runs.iter().map(|run| run.config().duration_s).sum();
    let mut misses = Vec::new();
    for (operation, slo) in &workload.slo {
        let op = Op::from(operation.as_str());
        let rows = || runs.iter().filter_map(|run| run.row(&op));
        if rows().next().is_none() && Setting::Reads.is_unusual(runs[0].config()) {
            // The share of reads has removed this operation, and its goals.
            continue;
        }
        let (ok, missed) = (sum(rows().map(|row| row.ok)), sum(rows().map(missed)));
        let trials = Vec::from_iter(runs.iter().filter_map(|run| run.responses(&op, "")));
        let latencies = Responses::together(&trials).latencies;
        if latencies.count() != ok {
            return None;
        }
        let at = |per_mille| latencies.at(per_mille, missed);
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
