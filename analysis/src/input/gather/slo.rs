//! Checks pooled trials, or merged shards, against the SLOs of their workload.

use telegraft_formats::results::slo::{Measured, Miss, judge};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::Workload;

use crate::input::op::Op;
use crate::input::run::{Run, missed, sum};
use crate::stats::Responses;

/// Returns the SLOs that the pooled runs miss; `None` without SLOs, or if a histogram is missing.
pub(crate) fn pooled_slo_misses(workload: &Workload, runs: &[&Run]) -> Option<Vec<String>> {
    if workload.slo.is_empty() {
        return None;
    }
    let seconds: f64 = runs.iter().map(|run| run.config().duration_s).sum();
    let mut misses = Vec::new();
    for (operation, slo) in &workload.slo {
        let op = Op::from(operation.as_str());
        let rows = || runs.iter().filter_map(|run| run.row(&op));
        if rows().next().is_none() && Setting::Reads.differs_from_default(runs[0].config()) {
            // `--reads` has removed this operation from the mix, so its SLOs do not apply.
            continue;
        }
        let ok = sum(rows().map(|row| row.ok));
        let missed = sum(rows().map(missed));
        let trials: Vec<Responses> = runs
            .iter()
            .filter_map(|run| run.responses(&op, ""))
            .collect();
        let latencies = Responses::together(&trials).latencies;
        if latencies.count() != ok {
            return None;
        }
        let percentile = |per_mille| latencies.at(per_mille, missed);
        let measured = Measured {
            operation,
            due: ok.saturating_add(missed),
            missed,
            ok_per_s: rows().map(|row| row.completed()).sum::<f64>() / seconds,
            response_p50: percentile(500),
            response_p90: percentile(900),
            response_p95: percentile(950),
            response_p99: percentile(990),
            response_p999: percentile(999),
            response_max: percentile(1000),
        };
        misses.extend(judge(&measured, slo).iter().map(Miss::to_string));
    }
    Some(misses)
}
