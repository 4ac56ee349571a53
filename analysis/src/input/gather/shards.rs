//! Merges the shards of one run, whose load several generators put on the same cluster at the same
//! time.
//!
//! Counts and histograms are added, and every percentile comes from the merged histogram. The mean
//! of the shards' percentiles would be wrong.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use telegraft_formats::results::{
    ArrivalModel, AuditResult, Latencies, LatencyUs, OrOther, Problem, Row as _, RunRow,
    RunVerdict, SERVICE_SUFFIX, SloResult, Steadiness, Word,
};
use telegraft_formats::workload::{Workload, counted};

use crate::input::counter::Successes;
use crate::input::data::Data;
use crate::input::failed_requests::FailedRequests;
use crate::input::op::{ALL, Op};
use crate::input::quarters::RunQuarters;
use crate::input::run::{self, Run, Shards, StartSkew, missed, non_default_values};
use crate::input::slo::pooled_slo_misses;
use crate::input::timeline::Timeline;
use crate::lists::{distinct, grouped_by};

/// If the time from the first start to the last end is more than this times the longest shard, the
/// generators' clocks differ, or the shards did not run at the same time.
const MAX_DURATION_RATIO: f64 = 1.05;

/// Replaces the shards of each run by one merged run, in the place of the first shard.
pub(crate) fn merge(data: &mut Data) {
    // A lone file has no nonce, so its duplicates are found by fingerprint. A directory's copy of a
    // run is preferred, because it has histograms.
    let is_file: Vec<bool> = data
        .sources
        .iter()
        .map(|source| source.path.is_file())
        .collect();
    let in_directories = data.runs.iter().filter(|run| !is_file[run.source]);
    let mut known: BTreeSet<Fingerprint> = in_directories.map(fingerprint).collect();
    let mut runs = Vec::new();
    let mut copies: Vec<Run> = Vec::new();
    for run in std::mem::take(&mut data.runs) {
        if is_file[run.source] {
            let is_new = known.insert(fingerprint(&run));
            if !is_new {
                copies.push(run);
                continue;
            }
        }
        runs.push(run);
    }
    // A run without a nonce is keyed by its index, so it is merged with no other.
    let run_identity = |(index, run): &(usize, Run)| match data.sources[run.source].nonce() {
        Some(nonce) => RunIdentity::Key(key(nonce, run)),
        None => RunIdentity::Index(*index),
    };
    for runs in grouped_by(runs.into_iter().enumerate(), run_identity) {
        let runs = runs.into_iter().map(|(_, run)| run);
        let (unsharded, shards): (Vec<Run>, Vec<Run>) =
            runs.partition(|run| run.config().shard.is_whole());
        let mut unsharded = unsharded.into_iter();
        if let Some(original) = unsharded.next() {
            data.runs.push(original);
        }
        copies.extend(unsharded);
        if !shards.is_empty() {
            let run = merge_shards(data, shards);
            data.runs.push(run);
        }
    }
    for copy in &copies {
        let reason = format!(
            "{} is the same run as another directory's: the duplicate is ignored",
            copy.name
        );
        add_problem(data, copy, reason);
    }
    if !copies.is_empty() {
        data.unused.push(format!(
            "Skipped as duplicates: {}.",
            counted(copies.len(), "run")
        ));
    }
}

/// Runs with equal identities are shards or copies of one run.
#[derive(PartialEq, Eq, Hash)]
enum RunIdentity {
    Key(RunKey),
    Index(usize),
}

/// The values that are equal in all shards of a run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct RunKey {
    suite_nonce: String,
    run_id: String,
    config_hash: String,
    trial: u32,
    seed: u64,
}

fn key(nonce: &str, run: &Run) -> RunKey {
    let row = run.config();
    RunKey {
        suite_nonce: nonce.to_owned(),
        run_id: row.run_id.clone(),
        config_hash: row.config_hash.clone(),
        trial: row.trial,
        seed: row.seed,
    }
}

/// Identifies a run by its rows alone. The start time takes the place of the nonce.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Fingerprint {
    key: RunKey,
    shard: String,
    attempts: u64,
}

fn fingerprint(run: &Run) -> Fingerprint {
    let config = run.config();
    Fingerprint {
        key: key(&config.started_at, run),
        shard: config.shard.as_str().to_owned(),
        attempts: run::sum(run.rows.iter().map(|row| row.attempts)),
    }
}

/// Adds a problem with the `runs.csv` of a run.
fn add_problem(data: &mut Data, run: &Run, reason: String) {
    let file = match data.sources.len() {
        1 => RunRow::FILE.to_owned(),
        _ if data.sources[run.source].path.is_file() => data.source_of(run).to_owned(),
        _ => format!("{}/{}", data.source_of(run), RunRow::FILE),
    };
    data.problems.push(Problem::of_file(file, reason));
}

/// Returns the shard count that most shards name, or 0 if none names one. In a tie, the first wins.
fn most_common_shard_count(shards: &[Run]) -> u32 {
    let counts: Vec<u32> = shards
        .iter()
        .filter_map(|run| Some(run.config().shard.share()?.of))
        .collect();
    let frequency = |count: &u32| counts.iter().filter(|other| *other == count).count();
    counts
        .iter()
        .copied()
        .rev()
        .max_by_key(frequency)
        .unwrap_or(0)
}

/// Merges at least one shard into one run. Unusable shards become problems.
fn merge_shards(data: &mut Data, shards: Vec<Run>) -> Run {
    let count = most_common_shard_count(&shards);

    let mut by_number: BTreeMap<u32, Run> = BTreeMap::new();
    let mut problems = Vec::new();
    let mut unused = Vec::new();
    for run in shards {
        let shard = run.config().shard.as_str();
        let reason = match run.config().shard.share() {
            Some(parsed) if parsed.of != count => {
                format!("shard {shard} has a different shard count")
            }
            Some(parsed) if by_number.contains_key(&(parsed.nth + 1)) => {
                format!("shard {shard} is duplicated")
            }
            Some(parsed) => {
                by_number.insert(parsed.nth + 1, run);
                continue;
            }
            None => format!("shard {shard:?} is not of the form 2/4"),
        };
        problems.push(reason.clone());
        unused.push((run, reason));
    }
    let missing: Vec<String> = (1..=count)
        .filter(|number| !by_number.contains_key(number))
        .map(|number| number.to_string())
        .collect();
    match missing.as_slice() {
        [] => {}
        [one] => problems.push(format!("shard {one} of {count} is missing")),
        several => problems.push(format!(
            "shards {} of {count} are missing",
            several.join(", ")
        )),
    }
    for (run, reason) in &unused {
        add_problem(data, run, format!("{}: {reason}: skipped", run.name));
    }
    if by_number.is_empty() {
        // No shard is usable: keep the first one as an incomplete run.
        let (run, _) = unused.swap_remove(0);
        by_number.insert(0, run);
    }
    let names = by_number.iter();
    let names = names.map(|(number, run)| (*number, data.source_of(run).to_owned()));
    let names = names.collect();
    let runs: Vec<Run> = by_number.into_values().collect();
    let (window_s, start_skew) = measurement_window(&runs);
    let lengths = || runs.iter().map(|run| run.config().duration_s);
    let shortest = lengths().fold(f64::INFINITY, f64::min);
    let longest = lengths().fold(0.0, f64::max);
    let shards = Shards {
        expected_count: count,
        found: names,
        problems,
        start_skew,
        uneven_s: if longest > shortest * MAX_DURATION_RATIO {
            Some(longest - shortest)
        } else {
            None
        },
    };
    let mut run = add_shards(&runs, shards, window_s);
    if let Some(workload) = data.workload_of(&run) {
        check_slos(&mut run, workload);
    }
    run
}

/// Checks a merged run against its workload's SLOs. If that is impossible, the shards' result
/// stays, except that an SLO on throughput is not reported as met: no shard could check the total
/// rate.
fn check_slos(run: &mut Run, workload: &Workload) {
    let has_rate = workload.slo.values().any(|slo| slo.ok_per_s.is_some());
    let misses = if run.valid() {
        pooled_slo_misses(workload, &[&*run])
    } else {
        None
    };
    let slo = match misses {
        Some(misses) if misses.is_empty() => SloResult::Met.into(),
        Some(misses) => SloResult::missed(&misses),
        None if has_rate && run.config().slo == SloResult::Met => SloResult::NotJudged.into(),
        None => return,
    };
    for row in &mut run.rows {
        row.slo.clone_from(&slo);
    }
}

/// Adds up at least one shard. Rates are per second of `window_s`.
fn add_shards(runs: &[Run], shards: Shards, window_s: f64) -> Run {
    let latencies = merged_latencies(runs);
    let ops = runs.iter().flat_map(Run::operations).map(|row| &row.op);
    let mut ops = distinct(ops.filter(|op| *op != ALL));
    // If a shard lacks this row, the sum would be too low.
    if runs.iter().all(|run| run.row(ALL).is_some()) {
        ops.push(ALL);
    }
    let timelines: Option<Vec<&Timeline>> = runs.iter().map(|run| run.timeline.as_ref()).collect();
    let mut run = Run {
        latencies,
        all_latencies: OnceLock::new(),
        // All generators scraped the same cluster.
        cluster: runs.iter().find_map(|run| run.cluster.clone()),
        // The seconds of different generators do not begin together.
        successes: Successes::default(),
        failed_requests: FailedRequests::sum(runs.iter().map(|run| &run.failed_requests)),
        timeline: timelines.map(Timeline::sum),
        quarters: runs
            .iter()
            .filter_map(|run| run.quarters)
            .reduce(RunQuarters::merged),
        stages: first_non_empty(runs, |run| &run.stages),
        refusals: first_non_empty(runs, |run| &run.refusals),
        events: first_non_empty(runs, |run| &run.events),
        missing_ops: distinct(runs.iter().flat_map(|run| run.missing_ops.clone())),
        // Each shard measured only its own part of a phase.
        phases: Vec::new(),
        shards: Some(shards),
        ..runs[0].clone()
    };
    run.start = runs.iter().filter_map(|run| run.start).min();
    let rows: Vec<_> = ops
        .into_iter()
        .filter_map(|op| {
            let rows: Vec<&RunRow> = runs.iter().filter_map(|run| run.row(op)).collect();
            let mut line = run.config().clone();
            *line = merged_row(&rows, &run, window_s)?;
            for other in &runs[1..] {
                line.measures.add_shard(&other.config().measures);
            }
            // A shard of an earlier version has its steadiness only as a text.
            if Steadiness::from_measures(&line.measures).is_some() {
                let worst = runs.iter().map(Run::steadiness).max()?;
                worst.record_in(&mut line.measures);
            }
            Some(line)
        })
        .collect();
    if !rows.is_empty() {
        run.rows = rows;
    }
    run
}

/// Returns the rows of the first shard that has any.
fn first_non_empty<T: Clone>(runs: &[Run], rows: fn(&Run) -> &Vec<T>) -> Vec<T> {
    let found = runs.iter().map(rows).find(|rows| !rows.is_empty());
    found.cloned().unwrap_or_default()
}

/// Returns the measured time of all shards together in seconds, and their start skew if the
/// time exceeds [`MAX_DURATION_RATIO`] times the longest shard.
///
/// The time is that from the first start to the last end, by the cluster's clock. Without the
/// offsets of their clocks, the generators' own clocks are used. If the time is then much longer
/// than the longest shard, the clocks probably differ, and the time is that of the longest shard.
fn measurement_window(runs: &[Run]) -> (f64, Option<StartSkew>) {
    let durations = runs.iter().map(|run| run.config().duration_s);
    let longest = durations.clone().fold(0.0, f64::max);
    let starts: Option<Vec<_>> = runs.iter().map(|run| run.start).collect();
    let Some(starts) = starts else {
        return (longest, None);
    };
    let offsets: Option<Vec<f64>> = runs
        .iter()
        .map(|run| run.config().clock_offset_ms)
        .collect();
    let offset_s = |index: usize| {
        offsets
            .as_ref()
            .map_or(0.0, |offsets_ms| offsets_ms[index] / 1e3)
    };
    let starts = starts.iter().enumerate();
    let starts = starts.map(|(index, start)| start.as_secs_f64() - offset_s(index));
    let first = starts.clone().fold(f64::INFINITY, f64::min);
    let starts_s = starts.map(|start| start - first);
    let ends_s = starts_s
        .clone()
        .zip(durations)
        .map(|(start, duration)| start + duration);
    let span_s = ends_s.fold(0.0, f64::max);
    if span_s <= longest * MAX_DURATION_RATIO {
        return (span_s, None);
    }
    let skew = StartSkew {
        seconds: starts_s.fold(0.0, f64::max),
        is_certain: offsets.is_some(),
    };
    let window_s = if skew.is_certain { span_s } else { longest };
    (window_s, Some(skew))
}

/// Adds the histograms of each tag. A tag is left out if a shard has such operations but no
/// histogram, because the percentiles would be wrong.
fn merged_latencies(runs: &[Run]) -> BTreeMap<String, Latencies> {
    let tags: BTreeSet<&String> = runs.iter().flat_map(|run| run.latencies.keys()).collect();
    let mut merged = BTreeMap::new();
    'tags: for tag in tags {
        let op = Op::from(tag.trim_suffix(SERVICE_SUFFIX));
        let mut sum = Latencies::default();
        for run in runs {
            match run.latencies.get(tag) {
                Some(latencies) => sum.merge(latencies),
                None if run.row(&op).is_some_and(|row| row.ok > 0) => continue 'tags,
                None => {}
            }
        }
        merged.insert(tag.clone(), sum);
    }
    merged
}

/// Merges the shards' rows for one operation; none without rows.
fn merged_row(rows: &[&RunRow], run: &Run, window_s: f64) -> Option<RunRow> {
    let first = *rows.first()?;
    let total = |count: fn(&RunRow) -> u64| run::sum(rows.iter().map(|row| count(row)));
    let ok = total(|row| row.ok);
    let missed = total(missed);
    let latencies = |suffix: &str| {
        let found = run.latencies_of(&first.op, suffix);
        // Without successful operations there are no latencies, even if the histogram is missing.
        match found {
            None if ok == 0 => Some(Latencies::default()),
            found => found,
        }
    };
    let response = latencies("");
    let service = match latencies(SERVICE_SUFFIX) {
        // In a closed loop, service times equal response times.
        None if first.arrival == ArrivalModel::Closed => response.clone(),
        found => found,
    };
    let percentile = |latencies: &Option<Latencies>, per_mille| match latencies {
        Some(latencies) => latencies.at(per_mille, missed),
        None => LatencyUs::None,
    };
    let cores = |cores: f64, row: &RunRow| cores * row.duration_s / window_s.max(f64::MIN_POSITIVE);
    let generator_cores = rows.iter().map(|row| cores(row.generator_cpu_cores, row));
    let cluster_cores = rows.iter().map(|row| row.cluster_cpu_cores);
    let gaps = rows.iter().filter_map(|row| row.failover_ms);
    Some(RunRow {
        attempts: total(|row| row.attempts),
        retries: total(|row| row.retries),
        ok,
        failed: total(|row| row.failed),
        unknown: total(|row| row.unknown),
        unfinished: total(|row| row.unfinished),
        duration_s: window_s,
        ok_per_s: per_s(rows.iter().map(|row| row.completed()).sum(), window_s),
        response_mean_us: merged_mean_us(response.as_ref(), rows),
        response_p50_us: percentile(&response, 500),
        response_p90_us: percentile(&response, 900),
        response_p95_us: percentile(&response, 950),
        response_p99_us: percentile(&response, 990),
        response_p999_us: percentile(&response, 999),
        response_max_us: percentile(&response, 1000),
        service_p50_us: percentile(&service, 500),
        service_p99_us: percentile(&service, 990),
        service_p999_us: percentile(&service, 999),
        generator_cpu_cores: generator_cores.sum(),
        // All generators scraped the same cluster.
        cluster_cpu_cores: cluster_cores.fold(0.0, f64::max),
        // These delays have no histograms. The largest percentile of a shard is an upper bound.
        schedule_lag_p99_us: rows.iter().filter_map(|row| row.schedule_lag_p99_us).max(),
        queue_p99_us: rows.iter().filter_map(|row| row.queue_p99_us).max(),
        generator_delay_p99_us: rows
            .iter()
            .filter_map(|row| row.generator_delay_p99_us)
            .max(),
        // The outage ended when the first generator's write succeeded.
        failover_ms: gaps.reduce(f64::min),
        audit: merged_audit(rows),
        verdict: worst_verdict(rows),
        steady: common_value_or_texts(rows, |row| &row.steady),
        slo: merged_slo(rows),
        // Each generator audited the replicas that it had as targets.
        audited_replicas: rows.iter().map(|row| row.audited_replicas).min().flatten(),
        // The shards ran on different machines.
        generator_busy: highest(rows, |row| row.generator_busy),
        machine_busy: highest(rows, |row| row.machine_busy),
        machine_stolen: highest(rows, |row| row.machine_stolen),
        ..first.clone()
    })
}

fn highest(rows: &[&RunRow], column: fn(&RunRow) -> Option<f64>) -> Option<f64> {
    rows.iter().filter_map(|row| column(row)).reduce(f64::max)
}

fn per_s(count: f64, seconds: f64) -> f64 {
    if seconds > 0.0 { count / seconds } else { 0.0 }
}

fn merged_mean_us(histogram: Option<&Latencies>, rows: &[&RunRow]) -> Option<f64> {
    if let Some(histogram) = histogram {
        if histogram.count() == 0 {
            return None;
        }
        return Some(histogram.mean_us());
    }
    let mut total_us = 0.0;
    let mut count = 0.0;
    for row in rows.iter().filter(|row| row.ok > 0) {
        total_us += row.response_mean_us? * row.ok as f64;
        count += row.ok as f64;
    }
    if count > 0.0 {
        Some(total_us / count)
    } else {
        None
    }
}

/// `ok` only if every shard's audit is `ok`: one shard without an audit makes the whole `skipped`.
fn merged_audit(rows: &[&RunRow]) -> OrOther<AuditResult> {
    let findings = texts_by_shard(rows, |row| &row.audit);
    if findings.is_empty() {
        let audits = rows.iter().map(|row| row.audit.as_str());
        non_default_values(audits, AuditResult::Ok.name()).into()
    } else {
        findings.join("; ").into()
    }
}

/// The worst verdict. One that this version does not know is worse than all others.
fn worst_verdict(rows: &[&RunRow]) -> OrOther<RunVerdict> {
    let verdicts = rows.iter().map(|row| &row.verdict);
    let worst = verdicts.min_by_key(|verdict| verdict.known());
    worst.cloned().unwrap_or_default()
}

fn merged_slo(rows: &[&RunRow]) -> OrOther<SloResult> {
    if rows.iter().any(|row| row.slo.misses().is_some()) {
        SloResult::missed(&texts_by_shard(rows, |row| &row.slo))
    } else {
        common_value_or_texts(rows, |row| &row.slo)
    }
}

/// The value that all rows agree on; else the texts that are not known words, each with its shard.
fn common_value_or_texts<W: Word>(
    rows: &[&RunRow],
    value: fn(&RunRow) -> &OrOther<W>,
) -> OrOther<W> {
    let first = value(rows[0]);
    if rows.iter().all(|row| value(row) == first) {
        first.clone()
    } else {
        texts_by_shard(rows, value).join("; ").into()
    }
}

/// `shard 2/4: …` for each row whose value is not a known word.
fn texts_by_shard<W: Word>(rows: &[&RunRow], value: fn(&RunRow) -> &OrOther<W>) -> Vec<String> {
    let other_texts = rows.iter().filter(|row| !value(row).is_known());
    other_texts
        .map(|row| {
            let text = value(row).as_str();
            let text = text.trim_prefix(SloResult::MISSED);
            format!("shard {}: {text}", row.shard.as_str())
        })
        .collect()
}

/// Splits a value of [`common_value_or_texts`] into the shards' own texts. A value that names no
/// shard is returned whole.
pub(in crate::input) fn split_shard_texts(value: &str) -> Vec<&str> {
    let Some(entries) = value.strip_prefix("shard ") else {
        return vec![value];
    };
    entries
        .split("; shard ")
        .map(|entry| entry.split_once(": ").map_or(entry, |(_shard, text)| text))
        .collect()
}

#[cfg(test)]
pub(crate) mod tests;
