//! The paper's section on replicas has the typical chat of the exam.

use std::collections::BTreeMap;

use telegraft_formats::results::{LatencyUs, ResultDir};

use super::paper;
use crate::measured;

/// Returns the p50 of the sends of `community` in each valid trial, in microseconds.
fn send_p50_by_trial(replicas: usize) -> BTreeMap<u32, f64> {
    let runs = ResultDir::open(&measured("exam")).unwrap().read_runs();
    let mut p50_by_trial = BTreeMap::new();
    for (_, row) in runs.unwrap().rows {
        let is_wanted = row.workload == "community" && row.replicas == replicas;
        if is_wanted
            && row.op.as_str() == "send"
            && row.verdict.as_str() == "valid"
            && let LatencyUs::Known(p50) = row.response_p50_us
        {
            p50_by_trial.insert(row.trial, p50 as f64);
        }
    }
    p50_by_trial
}

#[test]
fn the_change_of_the_p50_is_the_geometric_mean_of_the_trials() {
    let generated = paper(&measured("exam"));
    let answer = generated("replicas-answer");
    assert!(
        answer.contains("community is like a typical chat"),
        "{answer}"
    );

    let single = send_p50_by_trial(1);
    let mut log_ratios = Vec::new();
    for (trial, p50) in send_p50_by_trial(5) {
        log_ratios.extend(single.get(&trial).map(|base| (p50 / base).ln()));
    }
    let mean = log_ratios.iter().sum::<f64>() / log_ratios.len() as f64;
    let expected_percent = (mean.exp() - 1.0) * 100.0;

    let tables = generated("replicas-table");
    let mut lines = tables.lines();
    // Only the first row of a group has its labels.
    lines.find(|line| line.starts_with("community & send & 1 &"));
    let row = lines.find(|line| line.starts_with(" &  & 5 &"));
    let change = row.expect(&tables).split(" & ").nth(5).unwrap();
    let (percent, _) = change.split_once("\\,\\%").expect(change);
    let (_, digits) = percent.split_once("\\num{").expect(change);
    let percent: f64 = digits.trim_end_matches('}').parse().expect(change);
    assert!(
        (percent - expected_percent).abs() <= 1.0,
        "{percent} % instead of {expected_percent} %"
    );
}
