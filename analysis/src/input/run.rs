//! One run, with all data that was read from its result files.

use std::collections::BTreeMap;
use std::time::Duration;

use telegraft_formats::results::cause::{Cause, causes};
use telegraft_formats::results::{
    AuditResult, ElectionRow, EventRow, GeneratorRow, Latencies, LatencyUs, LogStorage, OrOther,
    Percentile, PositionRow, RefusalRow, RunLine, RunRow, RunVerdict, SAME_BUILD, StageRow,
    SteadyResult, Word as _,
};
use telegraft_formats::settings::Setting;
use telegraft_formats::systems::System;
use telegraft_formats::workload::FaultTarget;

use crate::input::audit_row::is_violation;
use crate::input::cluster::Cluster;
use crate::input::counter::Successes;
use crate::input::definition::Variant;
use crate::input::ends::Ends;
use crate::input::faults::RunFault;
use crate::input::hosts::WritePath;
use crate::input::load_shape::LoadShape;
use crate::input::op::{ALL, Op, delivery, is_pseudo_operation};
use crate::input::phases::Phase;
use crate::input::shards::split_shard_texts;
use crate::input::system::{delay_mechanism, has_system_file, is_default, is_null_system};
use crate::input::timeline::Timeline;
use crate::lists::distinct;
use crate::stats::Responses;

/// Precedes the missing rows and shards in a verdict.
pub(crate) const INCOMPLETE: &str = "incomplete: ";

/// In the column `steady` of `runs.csv`, precedes the reason why steadiness was not tested.
const STEADINESS_NOT_JUDGED: &str = "not judged";

/// In the column `steady`, these begin the description of a change during the run.
const STEADINESS_CHANGED: [&str; 2] = ["throughput ", "the median response time "];

/// The load generator's verdict in the column `steady`. Among shards, the later variant wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Steadiness {
    Steady,
    NotJudged,
    /// Throughput or response time changed during the run.
    Changed,
    /// The run or its warm-up was too short, or another version gave another reason.
    OtherFailure,
}

impl Steadiness {
    fn parse(text: &str) -> Steadiness {
        if text == SteadyResult::Steady.name() {
            Steadiness::Steady
        } else if text == SteadyResult::NotChecked.name() || text.starts_with(STEADINESS_NOT_JUDGED)
        {
            Steadiness::NotJudged
        } else if STEADINESS_CHANGED
            .iter()
            .any(|start| text.starts_with(start))
        {
            Steadiness::Changed
        } else {
            Steadiness::OtherFailure
        }
    }
}

/// A run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Run {
    /// The run's name. If several directories have a run of this name, it starts with the
    /// directory.
    pub(crate) name: String,
    /// One row for each operation; at least one.
    pub(crate) rows: Vec<RunLine>,
    /// The latencies of each tag that could be read.
    pub(crate) latencies: BTreeMap<String, Latencies>,
    /// The totals of the replicas' per-second samples, if the replicas were scraped.
    pub(crate) cluster: Option<Cluster>,
    /// The operations to which a counter is related if it covers only some seconds.
    pub(crate) successes: Successes,
    pub(crate) load_shape: LoadShape,
    /// The per-second values. Only runs that are plotted over time have them.
    pub(crate) timeline: Option<Timeline>,
    /// The first and the last quarter; none if `intervals.csv` has no 100 ms bins for the run.
    pub(crate) ends: Option<Ends>,
    /// The times of the replicas' stages; empty if they were not measured.
    pub(crate) stages: Vec<StageRow>,
    /// The refused requests by their reason; empty if there were none, and in older results.
    pub(crate) refusals: Vec<RefusalRow>,
    /// Faults and changes of leader, in the order of time.
    pub(crate) events: Vec<EventRow>,
    /// The planned faults in the order in which they began; empty if they are only maintenance.
    pub(crate) faults: Vec<RunFault>,
    /// The times between the starts and ends of these faults.
    pub(crate) phases: Vec<Phase>,
    /// The replicas' log positions in the order of time. Only runs with faults have them.
    pub(crate) positions: Vec<PositionRow>,
    /// The elections after the load.
    pub(crate) elections: Vec<ElectionRow>,
    /// Each generator's own metrics; empty unless the job had several.
    pub(crate) generators: Vec<GeneratorRow>,
    /// When measuring began, since the epoch.
    pub(crate) start: Option<Duration>,
    /// The index of the run's directory. For a merged run, it is that of the first shard.
    pub(crate) source: usize,
    /// The index of the first directory with an equal machine and build.
    pub(crate) machine_and_build: usize,
    /// How the run's definition differs from those in other directories.
    pub(crate) variant: Variant,
    /// The shards of a run that was merged from several generators.
    pub(crate) shards: Option<Shards>,
    /// The minimum latency of a write on the run's hosts; none without hosts.
    pub(crate) write_path: Option<WritePath>,
    /// The operations whose rows are missing.
    pub(crate) missing_ops: Vec<Op>,
    /// Whether it is a probe of `find-max` that met the SLO. Such a probe is valid even if the
    /// generator was late, because that only adds to the response times.
    pub(crate) met_slo: bool,
}

/// The percentiles in `runs.csv`, in thousandths. The last is the longest latency.
pub(crate) const PER_MILLE: [u64; 6] = [P50, P90, P95, P99, P999, 1000];
pub(crate) const P50: u64 = 500;
pub(crate) const P90: u64 = 900;
pub(crate) const P95: u64 = 950;
pub(crate) const P99: u64 = 990;
pub(crate) const P999: u64 = 999;

/// Returns a percentile of the response times, if it is one of [`PER_MILLE`].
pub(crate) fn recorded_percentile(row: &RunRow, at: Percentile) -> LatencyUs {
    let columns = [
        row.response_p50_us,
        row.response_p90_us,
        row.response_p95_us,
        row.response_p99_us,
        row.response_p999_us,
        row.response_max_us,
    ];
    let index = PER_MILLE
        .iter()
        .position(|per_mille| at == (*per_mille).into());
    index.map_or(LatencyUs::None, |index| columns[index])
}

/// The values that are equal in all trials of a configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ConfigurationKey<'a> {
    workload: &'a str,
    system: &'a OrOther<System>,
    replicas: usize,
    config_hash: &'a str,
    delay_mechanism: Option<&'a str>,
    /// See [`Run::pool`].
    pool: usize,
}

/// A run's directory and trial number. Runs that agree in both belong to the same round of
/// interleaved trials.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Round {
    pub(crate) source: usize,
    pub(crate) trial: u32,
}

impl Run {
    /// Returns a run with these rows, at least one, and nothing else.
    pub(crate) fn new(rows: Vec<RunLine>) -> Run {
        Run {
            name: rows[0].run_id.clone(),
            rows,
            ..Run::default()
        }
    }

    pub(super) fn set_derived(&mut self, setting: Setting, value: &str) {
        for row in &mut self.rows {
            row.set_derived(setting, value.to_owned());
        }
    }

    /// The run's configuration.
    pub(crate) fn configuration(&self) -> ConfigurationKey<'_> {
        let row = self.config();
        ConfigurationKey {
            workload: &row.workload,
            system: &row.system,
            replicas: row.replicas,
            config_hash: &row.config_hash,
            delay_mechanism: delay_mechanism(row),
            pool: self.pool(),
        }
    }

    /// The index of the first directory in which the system had the same code on an equal machine.
    /// Only runs with equal indexes are pooled or put on one curve. The files do not record the
    /// code of a user's program, so it may differ in each directory.
    pub(crate) fn pool(&self) -> usize {
        if has_system_file(self.config()) {
            self.source
        } else {
            self.machine_and_build
        }
    }

    /// The version of the program of `bench --baseline-bin`, if its replicas made the run.
    pub(crate) fn baseline_version(&self) -> Option<&str> {
        let row = self.config();
        if !is_default(row) {
            return None;
        }
        let version = row.system_version.as_deref()?;
        Some(version.trim_end_matches(SAME_BUILD))
    }

    /// Whether a fault hit the cluster during the run.
    pub(crate) fn has_faults(&self) -> bool {
        self.rows.iter().any(|row| row.failover_ms.is_some())
            || self.events.iter().any(|event| event.event.is_fault())
    }

    /// Returns what the audits of the rows found, or `ok`.
    pub(crate) fn audits(&self) -> String {
        non_default_values(self.rows.iter().map(|row| row.audit.as_str()), "ok")
    }

    /// Whether `telegraft stress` made the run. Such a run has faults and a history, and its rates
    /// are not compared.
    pub(crate) fn is_stress(&self) -> bool {
        self.config().is_stress()
    }

    /// Whether the cluster was started outside the benchmark, so that its durability is unknown.
    pub(crate) fn is_external(&self) -> bool {
        self.config().durability == LogStorage::Unknown
    }

    /// Returns the configuration: one of the rows, of which only the settings may be read.
    pub(crate) fn config(&self) -> &RunLine {
        &self.rows[0]
    }

    /// Returns the row of an operation.
    pub(crate) fn row(&self, op: &Op) -> Option<&RunRow> {
        self.rows.iter().find(|row| row.op == *op).map(|row| &**row)
    }

    /// Whether the audit found nothing wrong, or was skipped.
    pub(crate) fn audit_ok_or_skipped(&self) -> bool {
        self.rows.iter().all(|row| row.audit.is_known())
    }

    /// Whether the audit could not be done, and no violation was seen.
    pub(crate) fn audit_impossible(&self) -> bool {
        !self.audit_ok_or_skipped() && !self.rows.iter().any(|row| is_violation(&row.audit))
    }

    /// Whether the run measured a cluster whose replicas can be audited.
    pub(crate) fn has_replicas_to_audit(&self) -> bool {
        !is_null_system(self.config())
    }

    /// Whether there was an audit and it found nothing wrong.
    pub(crate) fn audited(&self) -> bool {
        self.rows.iter().all(|row| row.audit == AuditResult::Ok)
    }

    /// Returns the number of audited replicas and of all replicas, if the audit did not read all of
    /// them.
    pub(crate) fn audited_in_part(&self) -> Option<(usize, usize)> {
        let row = self.config();
        let audited = row.audited_replicas?;
        if self.audited() && audited < row.replicas {
            Some((audited, row.replicas))
        } else {
            None
        }
    }

    /// Whether no row and no shard is missing.
    pub(crate) fn is_complete(&self) -> bool {
        self.missing_ops.is_empty() && self.shards.as_ref().is_none_or(Shards::complete)
    }

    /// Whether the run is complete, and neither its verdict nor its audit found anything wrong.
    pub(crate) fn valid(&self) -> bool {
        let late_verdicts = [RunVerdict::ScheduleMissed, RunVerdict::GeneratorSaturated];
        let is_late_but_met_slo = |row: &RunLine| {
            self.met_slo && late_verdicts.iter().any(|verdict| row.verdict == *verdict)
        };
        let rows_are_valid = self
            .rows
            .iter()
            .all(|row| row.counts() || is_late_but_met_slo(row));
        self.is_complete() && self.audit_ok_or_skipped() && rows_are_valid
    }

    /// Whether the run would be valid if any number of its operations were allowed to fail.
    pub(crate) fn is_valid_but_for_errors(&self) -> bool {
        let is_measured = |row: &RunLine| row.counts() || row.verdict == RunVerdict::Errors;
        self.is_complete() && self.audit_ok_or_skipped() && self.rows.iter().all(is_measured)
    }

    /// Whether the run would be valid if its other shards were there.
    pub(crate) fn only_lacks_shards(&self) -> bool {
        let only_some_are_missing = |shards: &Shards| {
            shards.found.len() < shards.expected_count as usize && shards.problems.len() == 1
        };
        let is_otherwise_valid =
            self.audit_ok_or_skipped() && self.rows.iter().all(|row| row.counts());
        self.shards.as_ref().is_some_and(only_some_are_missing)
            && self.missing_ops.is_empty()
            && is_otherwise_valid
    }

    pub(crate) fn round(&self) -> Round {
        Round {
            source: self.source,
            trial: self.config().trial,
        }
    }

    /// Returns the line for all operations, or any other if it is missing.
    pub(crate) fn line(&self) -> &RunLine {
        let all = self.rows.iter().find(|row| row.op == *ALL);
        all.unwrap_or(self.config())
    }

    /// Returns what limited or disturbed the run.
    pub(crate) fn causes(&self) -> Vec<Cause> {
        causes(self.line())
    }

    /// Whether the run is long enough to show effects that grow slowly, and to tell them from a
    /// brief slowdown of the machine.
    pub(crate) fn is_long(&self) -> bool {
        self.config().duration_s >= 20.0
    }

    /// Whether the run, or one of its shards, failed the test for a steady state.
    pub(crate) fn is_unsteady(&self) -> bool {
        matches!(
            self.steadiness(),
            Steadiness::Changed | Steadiness::OtherFailure
        )
    }

    pub(crate) fn steadiness(&self) -> Steadiness {
        let texts = split_shard_texts(self.config().steady.as_str());
        let verdicts = texts.into_iter().map(Steadiness::parse);
        verdicts.max().unwrap_or(Steadiness::NotJudged)
    }

    /// Returns the different verdicts of the rows, and what is missing.
    pub(crate) fn verdict(&self) -> String {
        let valid = RunVerdict::Valid.name();
        let verdict = non_default_values(self.rows.iter().map(|row| row.verdict.as_str()), valid);
        let mut problems = Vec::new();
        if let Some(shards) = &self.shards
            && !shards.complete()
        {
            problems.push(shards.problem_text());
        }
        if let Some(missing_rows) = self.missing_rows() {
            problems.push(missing_rows);
        }
        let problems = problems.join("; ");
        if problems.is_empty() {
            verdict
        } else if self.rows.iter().all(|row| row.verdict == RunVerdict::Valid) {
            format!("{INCOMPLETE}{problems}")
        } else {
            format!("{verdict}; {INCOMPLETE}{problems}")
        }
    }

    /// Returns the verdict that all invalid rows share, or `Valid` if there are none. Returns
    /// `None` if the run is incomplete, or its verdicts differ or are unknown.
    pub(crate) fn sole_verdict(&self) -> Option<RunVerdict> {
        if !self.is_complete() {
            return None;
        }
        let mut invalid = self
            .rows
            .iter()
            .map(|row| row.verdict.known())
            .filter(|verdict| *verdict != Some(RunVerdict::Valid));
        let first = invalid.next().unwrap_or(Some(RunVerdict::Valid))?;
        if invalid.any(|other| other != Some(first)) {
            return None;
        }
        Some(first)
    }

    /// Lists the missing rows: `its row "all" is missing`. None if no row is missing.
    pub(crate) fn missing_rows(&self) -> Option<String> {
        let quoted = self
            .missing_ops
            .iter()
            .map(|op| format!("{:?}", op.as_str()));
        let quoted: Vec<String> = quoted.collect();
        match quoted.as_slice() {
            [] => None,
            [one] => Some(format!("its row {one} is missing")),
            several => Some(format!("its rows {} are missing", several.join(", "))),
        }
    }

    /// Returns a count over all operations: that of the row for all operations, or else the sum
    /// over the rows.
    pub(crate) fn total(&self, count: impl Fn(&RunRow) -> u64) -> u64 {
        match self.row(ALL) {
            Some(all) => count(all),
            None => sum(self.rows.iter().map(|row| count(row))),
        }
    }

    /// Returns the successful operations of all kinds per second.
    pub(crate) fn ok_per_s(&self) -> f64 {
        match self.row(ALL) {
            Some(all) => all.ok_per_s,
            None => self.rows.iter().map(|row| row.ok_per_s).sum(),
        }
    }

    /// Returns the successful operations of one kind per second; none if the run has no such
    /// operations.
    pub(crate) fn ok_per_s_of(&self, op: &Op) -> Option<f64> {
        match self.row(op) {
            Some(_) if self.load_shape.lacks_delivery_rate && *op == delivery() => None,
            Some(row) => Some(row.ok_per_s),
            None if op == ALL => Some(self.ok_per_s()),
            None => None,
        }
    }

    /// Returns the rows of single operations. If there is only one row, it is returned in any case.
    /// Deliveries and elections are not operations of the clients.
    pub(crate) fn operations(&self) -> impl Iterator<Item = &RunRow> {
        let has_one_row = self.rows.len() == 1;
        let is_client_operation =
            |row: &RunRow| row.op != *ALL && !is_pseudo_operation(row.op.as_str());
        let rows = self.rows.iter().map(|row| &**row);
        rows.filter(move |row| has_one_row || is_client_operation(row))
    }

    /// Returns the latencies of an operation, and how many did not succeed. None if its histogram
    /// is missing.
    pub(crate) fn responses(&self, op: &Op, suffix: &str) -> Option<Responses> {
        let row = self.row(op);
        // An operation that never succeeded has no histogram.
        let latencies = match self.latencies_of(op, suffix) {
            Some(latencies) => latencies,
            None if row.is_some_and(|row| row.ok == 0) => Latencies::default(),
            None => return None,
        };
        Some(Responses {
            latencies,
            missed: match row {
                Some(row) => missed(row),
                None => self.total(missed),
            },
        })
    }

    /// Returns the latencies of an operation. Those of all operations may be the sum over single
    /// operations. None if some of them are unknown.
    pub(crate) fn latencies_of(&self, op: &Op, suffix: &str) -> Option<Latencies> {
        if let Some(found) = self.latencies.get(&format!("{op}{suffix}")) {
            return Some(found.clone());
        }
        if op != ALL {
            return None;
        }
        let mut sum: Option<Latencies> = None;
        for row in self.operations().filter(|row| row.op != *ALL) {
            let latencies = self.latencies.get(&format!("{}{suffix}", row.op))?;
            sum.get_or_insert_default().merge(latencies);
        }
        sum
    }
}

pub(crate) fn hits_leader(fault: &EventRow) -> bool {
    fault.detail.parse() == Ok(FaultTarget::Leader)
}

/// The shards of a merged run.
#[derive(Clone, Debug)]
pub(crate) struct Shards {
    /// The number of generators; 0 if it is unknown.
    pub(crate) expected_count: u32,
    /// The merged shards by number, each with its directory.
    pub(crate) found: Vec<(u32, String)>,
    /// The shards that are missing or could not be used.
    pub(crate) problems: Vec<String>,
    /// How far apart the generators' start times were; none if the difference was small.
    pub(crate) start_skew: Option<StartSkew>,
    /// How much shorter than the longest shard the shortest one ran, in seconds; none if the
    /// difference was small.
    pub(crate) uneven_s: Option<f64>,
}

/// The time between the first and the last start of a run's shards.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct StartSkew {
    pub(crate) seconds: f64,
    /// Whether it was measured on the cluster's clock. Otherwise it may be just clock skew between
    /// the generators.
    pub(crate) is_certain: bool,
}

impl Shards {
    /// Whether there is exactly one of each shard.
    pub(crate) fn complete(&self) -> bool {
        self.problems.is_empty()
    }

    /// Returns a text like `4 of 4`.
    pub(crate) fn count(&self) -> String {
        match self.expected_count {
            0 => format!("{} of ?", self.found.len()),
            expected => format!("{} of {expected}", self.found.len()),
        }
    }

    /// Lists the shards that are missing or could not be used.
    pub(crate) fn problem_text(&self) -> String {
        self.problems.join("; ")
    }
}

/// Returns the number of operations that were scheduled and did not succeed.
pub(crate) fn missed(row: &RunRow) -> u64 {
    sum([row.failed, row.unknown, row.unfinished].into_iter())
}

/// Adds counts. The sum saturates, because a file can have any numbers.
pub(crate) fn sum(counts: impl Iterator<Item = u64>) -> u64 {
    counts.fold(0, u64::saturating_add)
}

/// Lists the different values except `default`, or returns `default` if there are no others.
pub(crate) fn non_default_values<'a>(
    values: impl Iterator<Item = &'a str>,
    default: &str,
) -> String {
    let found = distinct(values.filter(|value| *value != default));
    if found.is_empty() {
        return default.to_owned();
    }
    found.join("; ")
}

/// Returns the microseconds of a percentile, unless it is unknown or beyond the timeout.
pub(crate) fn known_us(latency: LatencyUs) -> Option<u64> {
    match latency {
        LatencyUs::Known(us) => Some(us),
        LatencyUs::BeyondTimeout | LatencyUs::None => None,
    }
}

/// Sorts the percentiles of several trials, and drops the missing ones. Those beyond the timeout
/// come last.
pub(crate) fn ascending(trials: impl Iterator<Item = LatencyUs>) -> Vec<LatencyUs> {
    let mut sorted: Vec<LatencyUs> = trials
        .filter(|latency| *latency != LatencyUs::None)
        .collect();
    sorted.sort_by_key(|latency| known_us(*latency).unwrap_or(u64::MAX));
    sorted
}
