//! Whether all replicas hold the same messages, including all acknowledged ones.

use telegraft_formats::results::PositionRow;
use telegraft_formats::workload::counted;

use super::growth::has_unfinished_join;
use crate::groups::group::Group;
use crate::input::cluster::LagSample;
use crate::input::run::Run;
use crate::input::situations::SituationOutcome;
use crate::input::stress::StressOutcome;
use crate::input::system::has_system_file;
use crate::lists::{distinct, grouped_by};
use crate::prose::{listed, text_if};
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Flag, Role, Table, TableId, Text, explanations};
use crate::report::wording::audit::{
    Audit, Retention, finding, replicas_audited_in_part, systems_audited_in_part,
};
use crate::report::wording::cells;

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
    let text = listed(passed.map(|(count, noun)| counted(count, noun)), "and");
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
    let partly_audited = runs().filter_map(Run::audited_in_part).count();
    let fully_audited = runs().filter(|run| run.audited()).count() - partly_audited;
    if fully_audited > 0 {
        let full_audits = runs().filter(|run| run.audited() && run.audited_in_part().is_none());
        let is_single = full_audits.clone().all(|run| run.config().replicas == 1);
        let quantifier = if is_single { "the only" } else { "every" };
        let Retention { clause, sentence } = Retention::in_runs(full_audits.clone());
        let systems = distinct(full_audits.map(|run| run.config().system.to_string()));
        let systems = text_if(
            systems_audited_in_part(runs()).is_some(),
            format!(" of {}", listed(systems, "and")),
        );
        sentences.push(Text::plain(match failed.len() {
            0 => format!(
                "The audit of {}{systems} found every acknowledged message{clause} on {quantifier} replica.{sentence}",
                counted(fully_audited, "run")
            ),
            _ => format!(
                "{} passed the audit.",
                counted(fully_audited, "other run")
            ),
        }));
    }
    if let Some(counts) = replicas_audited_in_part(runs()) {
        let systems =
            systems_audited_in_part(runs()).map_or_default(|names| format!(" of {names}"));
        let mut rows = runs().filter(|run| run.audited_in_part().is_some());
        let Retention { clause, sentence } = Retention::in_runs(rows.clone());
        let reason = " Without local reads, the audit can read only the leader.";
        let reason = text_if(rows.any(|run| has_system_file(run.config())), reason);
        sentences.push(Text::warning(format!(
            "In {}{systems}, the audit read only {counts} replicas, and these have every acknowledged message{clause}.{sentence}{reason}",
            counted(partly_audited, "run")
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

/// Each is in the caption if its column has a value.
const COLUMN_CAPTIONS: [(&str, &str); 4] = [
    (
        "lag_max_entries",
        " *Lag*: entries by which a replica's log is shorter than the leader's.",
    ),
    (
        "stale_max_entries",
        " *Stale*: committed entries that it has not applied yet.",
    ),
    (
        "lag_max_entries",
        " *p50* and *max* are over the samples of all included trials and of all replicas but the current leader.",
    ),
    (
        "leader_changes",
        " *Leader changes* are the elections won in the measured time, also by the same replica, summed over the trials.",
    ),
];

const COLUMNS: [Column; 9] = [
    Column::text("workload", "workload"),
    Column::text("system", "system"),
    Column::text("audited", "audits ok").with_role(Role::Outcome),
    Column::number("leader_changes", "leader changes", ""),
    Column::number("lag_p50_entries", "lag p50", "entries").in_group("lag", "p50"),
    Column::number("lag_max_entries", "lag max", "entries").in_group("lag", "max"),
    Column::number("stale_p50_entries", "stale p50", "entries").in_group("stale", "p50"),
    Column::number("stale_max_entries", "stale max", "entries").in_group("stale", "max"),
    Column::number("stale_max_ms", "stale max", "ms").in_group("stale", "max"),
];

fn sampled_groups<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let has_lag = |run: &&Run| run.cluster.is_some() || !run.positions.is_empty();
    // A run of less than a second may have no sample.
    let is_sampled =
        |group: &Group<'_>| group.config().duration_s >= 1.0 || group.runs.iter().any(has_lag);
    context.select(|group| !group.is_null_system() && !group.is_stress() && is_sampled(group))
}

/// Explains the columns, and says how the runs were sampled.
fn caption(groups: &[&Group<'_>], rows: &[Vec<Cell>]) -> String {
    let runs = || groups.iter().flat_map(|group| &group.included_runs);
    let has_polled = runs().any(|run| !run.positions.is_empty());
    let has_scraped = runs().any(|run| run.positions.is_empty() && run.cluster.is_some());
    let mut caption = explanations(&COLUMN_CAPTIONS, &COLUMNS, rows);
    if has_polled {
        caption += &format!(
            " Runs with faults are sampled every {} ms. A stopped replica counts with its last position, \
             and milliseconds are how long a replica was seen to lack an entry.",
            PositionRow::POLL_INTERVAL_MS
        );
    }
    if has_scraped {
        caption += if has_polled { " Other runs" } else { " Runs" };
        caption += " are sampled under load, once a second, which gives no milliseconds.";
    }
    caption.trim_start().to_owned()
}

/// Returns the median by nearest rank, and the maximum.
fn median_and_max(samples: &[LagSample], entries: fn(&LagSample) -> Option<u64>) -> [Cell; 2] {
    let mut samples: Vec<u64> = samples.iter().filter_map(entries).collect();
    samples.sort_unstable();
    match samples.last() {
        Some(&max) => [samples[(samples.len() - 1) / 2], max].map(Cell::count),
        None => [Cell::Unknown, Cell::Unknown],
    }
}

/// Returns the cells after a row's name, over all trials of the `groups`.
fn values(groups: &[&Group<'_>]) -> Vec<Cell> {
    let all: Vec<&Run> = groups.iter().flat_map(|group| group.runs.clone()).collect();
    let included: Vec<&Run> = groups
        .iter()
        .flat_map(|group| group.included_runs.clone())
        .collect();
    let complete = included.iter().filter(|run| run.has_complete_lag());
    let samples: Vec<LagSample> = complete.flat_map(|run| run.lag_samples()).collect();
    let [lag_p50, lag_max] = median_and_max(&samples, |sample| Some(sample.lag_entries));
    let [stale_p50, stale_max] = median_and_max(&samples, |sample| sample.stale_entries);
    let stale_ms = samples.iter().filter_map(|sample| sample.stale_ms).max();
    let is_scraped = included.iter().any(|run| run.cluster.is_some());
    let has_terms = !included.is_empty() && included.iter().all(|run| run.has_polled_terms());
    let audited = all.iter().filter(|run| run.audited()).count();
    let changes = included.iter().map(|run| run.leader_changes());
    vec![
        if groups
            .iter()
            .all(|group| Audit::from_group(group) == Audit::Skipped)
        {
            Audit::Skipped.cell()
        } else {
            Cell::Of(audited as u64, all.len() as u64)
        },
        Cell::count(changes.fold(0, u64::saturating_add)).only_if(is_scraped || has_terms),
        lag_p50,
        lag_max,
        stale_p50,
        stale_max,
        Cell::number(stale_ms.map(|ms| ms as f64)),
    ]
}

/// Lag and staleness of replicas by workload and system.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let groups = sampled_groups(context);
    let rows = groups
        .iter()
        .map(|group| cells::row(group, values(&[group])));
    table_with_rows(context, &groups, rows.collect())
}

/// Like [`table`], with one row for all configurations of a system in an experiment.
pub(crate) fn table_by_experiment(
    context: &Context<'_>,
    experiment: impl Fn(&Group<'_>) -> String,
) -> Table {
    let mut groups = context.select(|group| !group.is_null_system() && !group.is_stress());
    groups.sort_by_key(|group| group.directory());
    let mut rows = Vec::new();
    let name = |group: &Group<'_>| [experiment(group), group.config().system.to_string()];
    for same_row in grouped_by(groups.iter().copied(), |group| name(group)) {
        let [experiment, system] = name(same_row[0]).map(Cell::text);
        let is_incomplete = same_row.iter().any(|group| cells::has_many_excluded(group));
        let system = system
            .marked_if(is_incomplete, Flag::InvalidRuns)
            .with_doubts(cells::doubts(&same_row));
        rows.push([vec![experiment, system], values(&same_row)].concat());
    }
    let mut table = table_with_rows(context, &groups, rows);
    table.columns[0] = Column::text("experiment", "experiment");
    table.caption =
        Text::plain("A row covers all configurations of its experiment. ").then(table.caption);
    // Each experiment's subsection has these.
    table.set_up = Text::default();
    table.caveats.clear();
    table
}

fn table_with_rows(context: &Context<'_>, groups: &[&Group<'_>], rows: Vec<Vec<Cell>>) -> Table {
    let mut table = context.table(
        TableId::Consistency,
        &caption(groups, &rows),
        groups,
        &COLUMNS,
    );
    table.rows = rows;
    let runs = || groups.iter().flat_map(|group| &group.included_runs);
    let unfinished = runs().filter(|run| !run.positions.is_empty() && has_unfinished_join(run));
    let unfinished = listed(unfinished.map(|run| &run.name), "and");
    if !unfinished.is_empty() {
        table.notes.push(Text::plain(format!(
            "In {unfinished}, a new replica had not caught up when the run ended, so its staleness in ms is a lower bound."
        )));
    }
    let scraped = || runs().filter(|run| run.cluster.is_some());
    if scraped().any(|run| !run.has_complete_lag()) {
        table.notes.push(Text::plain(
            "Without positions.csv, the lag is unknown if a replica was killed or paused.",
        ));
    }
    table
}
