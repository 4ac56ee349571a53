//! Whether all replicas hold the same messages, including all acknowledged ones.

use crate::groups::group::Group;
use crate::input::cluster::{MedianAndMax, ReplicaTotals};
use crate::input::op::SEND;
use crate::input::run::Run;
use crate::input::situations::SituationOutcome;
use crate::input::stress::StressOutcome;
use crate::input::system::has_system_file;
use crate::lists::{distinct, listed, text_if};
use crate::report::document::{Cell, Column, Table, TableId, Text};
use crate::report::wording::audit::{Audit, finding, systems_audited_in_part};
use crate::report::wording::cells;
use crate::report::wording::context::Context;
use crate::report::wording::phrases::pluralize;

/// Counts the checks that passed, such as `15 audited runs and 25 situations`; `None` if none did.
pub(crate) fn passed_checks(context: &Context<'_>) -> Option<String> {
    let data = context.data;
    let audits = data
        .runs
        .iter()
        .filter(|run| !run.is_stress() && run.audited());
    let stress = data
        .stress
        .iter()
        .filter(|run| run.outcome() == StressOutcome::Consistent);
    let situations = data
        .situations
        .iter()
        .filter(|situation| situation.outcome == SituationOutcome::Passed);
    let counts = [
        (audits.count(), "audited run"),
        (stress.count(), "stress run"),
        (situations.count(), "situation"),
    ];
    let passed = counts.into_iter().filter(|(count, _)| *count > 0);
    let text = listed(passed.map(|(count, noun)| pluralize(count, noun)), "and");
    if text.is_empty() {
        return None;
    }
    Some(text)
}

/// The results of the audits.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    // Stress runs are judged by their histories instead.
    let runs = || context.data.runs.iter().filter(|run| !run.is_stress());
    let failed: Vec<_> = runs().filter(|run| !run.audit_ok_or_skipped()).collect();
    let mut sentences: Vec<Text> = Vec::new();
    for run in &failed {
        let verb = if run.audit_impossible() {
            "was"
        } else {
            "found:"
        };
        let text = format!("The audit of {} {verb} {}.", run.name, finding(run));
        sentences.push(Text::warning(text));
    }
    let partly_audited: Vec<_> = runs().filter_map(Run::audited_in_part).collect();
    let fully_audited = runs().filter(|run| run.audited()).count() - partly_audited.len();
    if fully_audited > 0 {
        let mut full_audits = runs().filter(|run| run.audited() && run.audited_in_part().is_none());
        let is_single = full_audits.all(|run| run.config().replicas == 1);
        let quantifier = if is_single { "the only" } else { "every" };
        sentences.push(Text::plain(match failed.len() {
            0 => format!(
                "The audit of {} found every acknowledged message on {quantifier} replica.",
                pluralize(fully_audited, "run")
            ),
            _ => format!(
                "{} passed the audit.",
                pluralize(fully_audited, "other run")
            ),
        }));
    }
    if !partly_audited.is_empty() {
        let replica_counts = partly_audited
            .iter()
            .map(|(read, all)| format!("{read} of {all}"));
        let systems =
            systems_audited_in_part(runs()).map_or(String::new(), |names| format!(" of {names}"));
        let mut rows = runs().filter(|run| run.audited_in_part().is_some());
        let reason = " Without local reads, the audit can read only the leader.";
        let reason = text_if(rows.any(|run| has_system_file(run.config())), reason);
        sentences.push(Text::warning(format!(
            "In {}{systems}, the audit read only {} replicas, and these have every acknowledged message.{reason}",
            pluralize(partly_audited.len(), "run"),
            listed(distinct(replica_counts), "or")
        )));
    }
    let cluster_runs = runs().filter(|run| run.has_replicas_to_audit());
    let skipped = cluster_runs
        .filter(|run| run.audit_ok_or_skipped() && !run.audited())
        .count();
    if skipped > 0 {
        let runs_were = if skipped == 1 { "run was" } else { "runs were" };
        sentences.push(Text::warning(format!(
            "{skipped} {runs_were} not audited, so the stored data is unverified."
        )));
    }
    sentences
}

const CAPTION: &str = "\
Replication lag, sampled once a second. The samples miss shorter peaks, such as the backlog of a restarted replica. \
*Lag*: entries behind the longest log in a poll. If a paused replica responds late, the others appear to lag. *Stale*: \
committed entries that the follower has not applied, which its `local` reads do not see. Each value is that \
of the worst follower in any trial: *p50* is its median sample, *max* its highest. Milliseconds are computed \
from the send rate. *Leader changes* are those under load, without timed elections, summed over the trials.";

const COLUMNS: [Column; 9] = [
    Column::text("workload", "workload"),
    Column::text("system", "system"),
    Column::text("audited", "audits ok"),
    Column::number("leader_changes", "leader changes", ""),
    Column::number("lag_p50_entries", "lag p50", "entries"),
    Column::number("lag_max_entries", "lag max", "entries"),
    Column::number("stale_p50_entries", "stale p50", "entries"),
    Column::number("stale_max_entries", "stale max", "entries"),
    Column::number("stale_max_ms", "stale max", "ms"),
];

fn sampled_groups<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let has_lag = |run: &&Run| {
        let mut replicas = run
            .cluster
            .iter()
            .flat_map(|cluster| cluster.replicas.values());
        replicas.any(|replica| replica.lag_entries.is_some())
    };
    // A run of less than a second may have no sample.
    let is_sampled =
        |group: &Group<'_>| group.config().duration_s >= 1.0 || group.runs.iter().any(has_lag);
    context.select(|group| !group.is_null_system() && !group.is_stress() && is_sampled(group))
}

/// Lag and staleness of replicas by workload and system.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let mut table = context.table(
        TableId::Consistency,
        CAPTION,
        &sampled_groups(context),
        &COLUMNS,
    );
    for group in sampled_groups(context) {
        let clusters: Vec<_> = group
            .valid_runs
            .iter()
            .flat_map(|run| &run.cluster)
            .collect();
        let replicas = || {
            clusters
                .iter()
                .flat_map(|cluster| cluster.replicas.values())
        };
        let followers = || replicas().filter(|replica| replica.leader_seconds == 0);
        let worst = |samples: fn(&ReplicaTotals) -> Option<MedianAndMax>,
                     statistic: fn(MedianAndMax) -> u64| {
            followers().filter_map(samples).map(statistic).max()
        };
        let lag = |statistic| worst(|replica| replica.lag_entries, statistic);
        let stale = |statistic| worst(|replica| replica.stale_entries, statistic);
        let cell = |entries: Option<u64>| entries.map_or(Cell::Unknown, Cell::count);
        let sends_per_s = group.ok_per_s(SEND).filter(|rate| *rate > 0.0);
        let stalest = stale(|samples| samples.max).zip(sends_per_s);
        let stale_ms = stalest.map(|(entries, rate)| entries as f64 / rate * 1000.0);
        let audited = group.runs.iter().filter(|run| run.audited()).count();
        let changes = group.valid_runs.iter().map(|run| run.leader_changes());
        table.row(vec![
            Cell::text(&group.config().workload),
            cells::system(group),
            match Audit::from_group(group) {
                Audit::Skipped => Audit::Skipped.cell(),
                _ => Cell::Of(audited as u64, group.runs.len() as u64),
            },
            Cell::count(changes.fold(0, u64::saturating_add)).only_if(!clusters.is_empty()),
            cell(lag(|samples| samples.median)),
            cell(lag(|samples| samples.max)),
            cell(stale(|samples| samples.median)),
            cell(stale(|samples| samples.max)),
            Cell::number(stale_ms),
        ]);
    }
    table.without_empty_columns()
}
