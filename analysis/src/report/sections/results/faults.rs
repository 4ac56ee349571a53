//! The tables with a row for each fault, and for each phase between the faults.

use std::time::Duration;

use telegraft_formats::results::Percentile;
use telegraft_formats::workload::units::duration_text;

use super::failover::{self, election_timeout_cell, with_faults};
use crate::groups::faults::has_unknown_outage;
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::faults::{FaultPlan, Outage, RunFault};
use crate::input::phases::{Cut, Phase};
use crate::input::positions::CatchUp;
use crate::input::run::{P50, P99, Run};
use crate::lists::grouped_by;
use crate::number::mean;
use crate::prose::{capitalized, tally, text_if};
use crate::report::context::Context;
use crate::report::document::{
    Cell, Column, ColumnKind, OutputKind, Role, Table, TableId, Text, explanations,
};
use crate::report::wording::cells;
use crate::stats::{self, Responses};

const FAULTS_CAPTION: &str = "Means over the trials.";

pub(super) const BOUNDS_CAPTION: &str = " A time with > is a lower bound.";

/// Each follows the caption if its column has a value.
const COLUMN_CAPTIONS: [(&str, &str); 4] = [
    (
        "outage_ms",
        " *Outage*: the longest gap after the fault in which clients waited and no write succeeded. \
         It is 0 if no leader was lost and the gap did not clearly exceed those before the first fault.",
    ),
    (
        "gap_ms",
        " Simultaneous faults share their gap. \
         A gap counts from its fault, whereas a run's write outage may include the wait just before it.",
    ),
    (
        "new_leader_ms",
        " *New leader*: until a status poll detects one.",
    ),
    (
        "catch_up_ms",
        " *Catch-up*: from the end of the fault until its replica has applied what it missed.",
    ),
];

const FAULT_COLUMNS: [Column; 11] = [
    Column::text("workload", "workload"),
    Column::text("system", "system"),
    Column::text("fault", "fault"),
    Column::number("outage_ms", "outage", "ms").of(Metric::Outage),
    Column::confidence_interval("outage_95_ms", "ms").page_only(),
    Column::interval("outage_trials_ms", "min–max", "ms").of(Metric::Outage),
    Column::number("gap_ms", "longest gap", "ms"),
    Column::number("new_leader_ms", "new leader", "ms"),
    Column::number("catch_up_ms", "catch-up", "ms").of(Metric::CatchUp),
    Column::interval("election_timeout_ms", "election timeout", "ms").with_role(Role::Condition),
    Column::text("trials", "trials").page_only(),
];

const PHASES_CAPTION: &str = "\
All operations between the starts and ends of the faults. Throughput comes from the 100 ms bins inside a phase.";

const WHOLE_SECONDS: &str = "Percentiles come from whole seconds, so a phase must begin and end less than 100 ms after one.";

const BY_COMPLETION: &str =
    "Operations count where they completed, so an open loop's backlog appears in a later phase.";

const PHASE_COLUMNS: [Column; 9] = [
    Column::text("workload", "workload"),
    Column::text("system", "system"),
    Column::text("phase", "phase from"),
    Column::number("length_s", "length", "s").with_role(Role::Condition),
    Column::number("ops_per_s", "ops/s", ""),
    Column::confidence_interval("ops_per_s_95", ""),
    Column::P50,
    Column::P99,
    Column::text("trials", "trials").page_only(),
];

/// One fault in one trial.
struct FaultTrial<'r> {
    /// The name of the row. It is unique within the trial.
    name: String,
    fault: &'r RunFault,
    outage: Option<Outage>,
    catch_up: Option<CatchUp>,
}

/// Outage, election and catch-up of each fault.
pub(crate) fn faults_table(context: &Context<'_>) -> Table {
    let groups = with_faults(context).concat();
    let mut table = context.table(TableId::Faults, "", &groups, &FAULT_COLUMNS);
    for group in &groups {
        for trials in grouped_by(fault_trials(group), |trial| trial.name.clone()) {
            table.group_row(group, fault_cells(group, &trials));
        }
    }
    table.prepend_caption(&faults_caption(&table.rows));
    table
}

fn faults_caption(rows: &[Vec<Cell>]) -> String {
    let is_bound = |(column, cell): (&Column, &Cell)| {
        column.kind == ColumnKind::Number && matches!(cell, Cell::Phrase { .. })
    };
    let has_bounds = rows
        .iter()
        .any(|row| FAULT_COLUMNS.iter().zip(row).any(is_bound));
    FAULTS_CAPTION.to_owned()
        + &explanations(&COLUMN_CAPTIONS, &FAULT_COLUMNS, rows)
        + &text_if(has_bounds, BOUNDS_CAPTION)
}

fn fault_trials<'a>(group: &Group<'a>) -> Vec<FaultTrial<'a>> {
    let mut trials = Vec::new();
    for &run in &group.included_runs {
        for (index, (fault, catch_up)) in run.faults.iter().zip(run.catch_ups()).enumerate() {
            let earlier = run.faults[..index].iter();
            let twins = earlier.filter(|other| other.plan == fault.plan).count();
            trials.push(FaultTrial {
                name: fault_name(&fault.plan) + &text_if(twins > 0, format!(" ({})", twins + 1)),
                fault,
                outage: run.outage_of(fault),
                catch_up,
            });
        }
    }
    trials
}

fn fault_cells(group: &Group<'_>, trials: &[FaultTrial<'_>]) -> Vec<Cell> {
    let outages_ms = in_all(trials, |trial| Some(trial.outage?.ms));
    let mut outages = trials.iter().filter_map(|trial| trial.outage);
    let is_bound = outages.any(|outage| outage.is_lower_bound);
    let mut catch_ups = trials.iter().filter_map(|trial| trial.catch_up);
    let is_behind = catch_ups.any(|catch_up| catch_up.is_unended);
    let per_trial: Vec<(f64, f64)> = outages_ms.iter().map(|ms| (*ms, 1.0)).collect();
    let [_, interval] = cells::estimate(stats::rate(&per_trial));
    let [outage, range] = cells::mean_and_range(&outages_ms, is_bound);
    let mean = |time_ms: fn(&FaultTrial<'_>) -> Option<f64>, is_bound| {
        let [mean, _] = cells::mean_and_range(&in_all(trials, time_ms), is_bound);
        mean
    };
    vec![
        Cell::text(&trials[0].name),
        outage,
        interval.only_if(!is_bound),
        range,
        mean(|trial| trial.fault.gap_ms, is_bound).only_if(group.has_writes()),
        mean(|trial| trial.fault.new_leader_ms, false),
        mean(|trial| Some(trial.catch_up?.ms), is_behind),
        election_timeout_cell(group),
        cells::trials_of(trials.len(), group),
    ]
}

/// Returns a value of each trial, or nothing if a trial lacks it. The others would be a biased
/// sample.
pub(super) fn in_all<T, V>(trials: &[T], value: impl Fn(&T) -> Option<V>) -> Vec<V> {
    let values: Option<Vec<V>> = trials.iter().map(value).collect();
    values.unwrap_or_default()
}

/// For example `pause leader at 2s for 500ms`. ⚠ It is a key in users' documents.
fn fault_name(plan: &FaultPlan) -> String {
    let length_ms = plan.end_ms.map(|end| end.saturating_sub(plan.start_ms));
    let length = length_ms.map(|ms| format!(" for {}", time_text(ms)));
    let start = time_text(plan.start_ms);
    format!("{} at {start}{}", plan.name(), length.unwrap_or_default())
}

fn time_text(ms: u64) -> String {
    duration_text(Duration::from_millis(ms))
}

/// Length, throughput and latency of each phase.
pub(crate) fn phases_table(context: &Context<'_>) -> Table {
    let groups = with_faults(context).concat();
    let caption = format!("{PHASES_CAPTION} {WHOLE_SECONDS} {BY_COMPLETION}");
    let mut table = context.table(TableId::Phases, &caption, &groups, &PHASE_COLUMNS);
    for &group in &groups {
        let phases = group.included_runs.iter().flat_map(|run| &run.phases);
        for trials in grouped_by(phases, |phase| phase.planned_start_ms) {
            table.group_row(group, phase_cells(group, &trials));
        }
    }
    // An open loop works off its backlog, so its throughput alone hides even a long outage.
    let has_percentiles = table
        .position("p50_ms")
        .is_some_and(|at| table.rows.iter().any(|row| !row[at].is_blank()));
    if !has_percentiles && groups.iter().any(|group| group.is_open()) {
        for column in &mut table.columns {
            column.role = Role::Condition;
        }
    }
    table
}

fn phase_cells(group: &Group<'_>, trials: &[&Phase]) -> Vec<Cell> {
    let length_s = |phase: &&Phase| (phase.span_ms.end - phase.span_ms.start) as f64 / 1e3;
    let lengths_s: Vec<f64> = trials.iter().map(length_s).collect();
    let completed: Vec<(f64, f64)> = trials.iter().filter_map(|phase| phase.completed).collect();
    let [throughput, interval] = cells::estimate(stats::rate(&completed));
    let responses = Responses::together(in_all(trials, |phase| phase.responses.as_ref()));
    vec![
        Cell::text(phase_name(trials[0])),
        Cell::number(mean(&lengths_s)),
        throughput,
        interval,
        percentile_cell(&responses, P50),
        percentile_cell(&responses, P99),
        cells::trials_of(completed.len(), group),
    ]
}

fn percentile_cell(responses: &Responses, per_mille: u64) -> Cell {
    let percentile = Percentile::from(per_mille);
    let samples = responses.latencies.count().saturating_add(responses.missed);
    match cells::latency(responses.at(percentile)) {
        Cell::Number(number) if samples < percentile.min_samples() => Cell::Sparse(number),
        cell => cell,
    }
}

/// For example `5s: end of kill leader`. ⚠ It is a key in users' documents.
fn phase_name(phase: &Phase) -> String {
    let cuts = tally(phase.cuts.iter().map(|cut| match cut {
        Cut::Start(plan) => plan.name(),
        Cut::End(plan) => format!("end of {}", plan.name()),
    }));
    let cuts = if cuts.is_empty() { "no fault" } else { &cuts };
    format!("{}: {cuts}", time_text(phase.planned_start_ms))
}

/// Returns both tables for a terminal, if the results have a single configuration.
pub(crate) fn for_terminal(context: &Context<'_>) -> Option<Vec<Table>> {
    let [group] = context.select(|group| !group.is_null_system())[..] else {
        return None;
    };
    if !has_all_gaps(&[group]) {
        return None;
    }
    let [mut faults, mut phases] = [faults_table(context), phases_table(context)].map(|table| {
        shortened(&table)
            .without_columns(|column, _| ["workload", "system"].contains(&&*column.key))
    });
    // A terminal has no room for this column.
    if let Some(at) = faults.position("election_timeout_ms")
        && let Some(timeout) = failover::election_timeout(group.config())
    {
        faults.remove_column(at);
        faults.notes.push(Text::plain(capitalized(&timeout) + "."));
    }
    if has_unknown_outage(group) {
        faults.notes.push(Text::plain(failover::UNKNOWN_OUTAGE));
    }
    // No table of a terminal has the clients' timeout.
    faults.output = OutputKind::Comparison;
    phases.notes.retain(|note| !faults.notes.contains(note));
    phases.notes.push(Text::plain(WHOLE_SECONDS));
    if group.is_open() {
        phases.notes.push(Text::plain(BY_COMPLETION));
    }
    Some(vec![faults, phases])
}

/// Returns the tables for a paper.
pub(crate) fn for_paper(context: &Context<'_>) -> Vec<Table> {
    let outages = if has_all_gaps(&with_faults(context).concat()) {
        let faults = shortened(&faults_table(context));
        // Authors' texts refer to the table of outages by this name.
        Table {
            name: TableId::Failover.into(),
            own_title: Some(TableId::Faults.title().to_owned()),
            ..faults
        }
    } else {
        failover::table(context).brief()
    };
    vec![outages, phases_table(context).brief()]
}

/// Whether each configuration has the gap of its first fault. Old results with several faults have
/// only the longest gap of all.
fn has_all_gaps(groups: &[&Group<'_>]) -> bool {
    let has_gap = |run: &&Run| {
        run.faults
            .first()
            .is_some_and(|fault| fault.gap_ms.is_some())
    };
    groups
        .iter()
        .all(|group| !group.included_runs.is_empty() && group.included_runs.iter().all(has_gap))
}

/// Drops the gaps if they only repeat the outages.
pub(crate) fn shortened(table: &Table) -> Table {
    let table = table.brief();
    let columns = table.position("outage_ms").zip(table.position("gap_ms"));
    let repeats_outage =
        columns.is_some_and(|(outage, gap)| table.rows.iter().all(|row| row[outage] == row[gap]));
    table.without_columns(|column, _| column.key == "gap_ms" && repeats_outage)
}
