//! The tables that sum up a sweep. They interpret nothing, because the experiment is the user's.
//!
//! | file | table |
//! |---|---|
//! | `mod.rs` | the results: a row for each configuration |
//! | `saturation.rs` | the saturation point of each curve in a sweep of rates |
//! | `effects.rs` | the effect of each setting |
//! | `grid.rs` | one metric, with a column for each value of a setting |
//! | `step.rs` | none: the two configurations that a finding compares |

pub(crate) mod effects;
pub(crate) mod grid;
pub(crate) mod saturation;
pub(crate) mod step;

use telegraft_formats::settings::Setting;

use super::failover;
use crate::groups::faults::has_unknown_outage;
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::groups::metric::Metric;
use crate::input::run::{P50, P99, missed};
use crate::lists::{distinct, grouped_by, present};
use crate::number::all_digits;
use crate::prose::{join_non_empty, span, text_if};
use crate::report::context::Context;
use crate::report::context::varied::compared;
use crate::report::document::{Cell, Column, ColumnKind, Table, TableId, Text};
use crate::report::query::{QueryError, Results, TableLayout, View};
use crate::report::sections::finding::RECOVERY;
use crate::report::sections::sweep_figures;
use crate::report::wording::labels::phrase;

/// Returns the tables of a sweep's summary.
pub(crate) fn tables(context: &Context<'_>) -> Vec<Table> {
    let mut tables = present([results(context)]);
    tables.extend([saturation::table(context), effects::table(context)]);
    tables.retain(|table| !table.is_empty());
    tables
}

/// Returns the configurations of a sweep.
pub(crate) fn groups<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let indexes = compared(&context.groups).into_iter();
    indexes.map(|at| &context.groups[at]).collect()
}

/// Returns the directories as the printed commands name them.
pub(crate) fn command_paths(context: &Context<'_>) -> Vec<String> {
    let sources = context.data.sources.iter();
    sources.map(|one| one.path_in_commands.clone()).collect()
}

fn results(context: &Context<'_>) -> Option<Table> {
    let groups = groups(context);
    let mut metrics: Vec<Metric> = groups.iter().map(|group| group.leading_metric()).collect();
    metrics.push(Metric::AchievedPerS);
    let percentiles = context.data.percentiles_or(&[P50, P99]);
    metrics.extend(percentiles.into_iter().map(Metric::Response));
    let mut runs = groups.iter().flat_map(|group| &group.runs);
    if runs.any(|run| run.total(missed) > 0) {
        metrics.push(Metric::ErrorRate);
    }
    metrics.extend(RECOVERY);
    metrics_table(context, TableId::Results, &groups, metrics)
}

/// Returns a table with a row for each configuration, and those of the `metrics` that any has.
pub(crate) fn metrics_table(
    context: &Context<'_>,
    id: TableId,
    groups: &[&Group<'_>],
    mut metrics: Vec<Metric>,
) -> Option<Table> {
    metrics.retain(|metric| groups.iter().any(|group| group.has(*metric)));
    if metrics.is_empty() {
        return None;
    }
    // The main setting comes last, so that the rows of each of its curves follow each other.
    let main = context.swept().next().map(|main| Key::Of(main.setting));
    let mut keys = Key::varying(groups);
    keys.retain(|key| groups.iter().all(|group| key.value(group).is_some()));
    keys.sort_by_key(|key| Some(*key) == main);
    if keys.is_empty() {
        keys.push(Key::Workload);
    }
    // The table appends the derived settings itself, after the cells that are a row's key.
    if !keys.iter().all(|key| key.is_derived()) {
        keys.retain(|key| !key.is_derived());
    }
    let layout = TableLayout {
        rows: keys.iter().map(|key| key.name().to_owned()).collect(),
        metrics: distinct(metrics).into_iter().map(Metric::name).collect(),
        ..TableLayout::default()
    };
    let results = Results::new(context);
    let view = View::new(&results, command_paths(context)).covering(&results.rows_of(groups));
    let shown = match view.table(&layout) {
        Ok(shown) => shown,
        Err(error) => return Some(error_table(id, &error)),
    };
    let mut table = Table {
        name: id.into(),
        own_title: None,

        ..shown
    };
    // Text columns name a row, in write-ups and in each part of a wide table.
    for column in &mut table.columns {
        if Key::all().any(|key| key.column_key() == column.key) {
            column.kind = ColumnKind::Text;
        }
    }
    table.notes.extend(fault_notes(context, groups));
    table.notes.extend(elections_note(groups));
    table.notes.extend(leader_note(groups));
    Some(table)
}

/// Stands in for the results, so that the rest of the report is still written.
fn error_table(id: TableId, error: &QueryError) -> Table {
    let caption = Text::plain("The results could not be tabulated.");
    let mut table = Table::new(id, caption, &[Column::text("error", "error")]);
    table.row(vec![Cell::text(error.to_string())]);
    table
}

fn elections_note(groups: &[&Group<'_>]) -> Option<Text> {
    let runs = groups.iter().flat_map(|group| &group.runs);
    let mut counts: Vec<f64> = runs.map(|run| run.elections.len() as f64).collect();
    counts.retain(|count| *count > 0.0);
    let range = span(counts, all_digits)?;
    Some(Text::plain(format!("Elections per trial: {range}.")))
}

/// Names the leader, because the effect of a slow disk depends on its replica's role.
fn leader_note(groups: &[&Group<'_>]) -> Option<Text> {
    let all = groups.iter().filter_map(|group| group.config().places());
    let with_slow_disk = all.filter(|places| places.slow_disk().is_some());
    let leaders = distinct(with_slow_disk.map(|places| places.leader()));
    let [leader] = leaders[..] else {
        return None;
    };
    Some(Text::plain(format!(
        "Replica {leader} starts as the leader."
    )))
}

/// Names the faults behind the outages. If the faults differ between rows, each note names its
/// rows.
fn fault_notes(context: &Context<'_>, groups: &[&Group<'_>]) -> Vec<Text> {
    let with_outage = groups
        .iter()
        .filter(|group| group.has(Metric::Outage) && !group.included_runs.is_empty());
    let kinds = grouped_by(with_outage, |group| fault_note(group));
    let mut notes = Vec::new();
    for same_fault in &kinds {
        let mut note = fault_note(same_fault[0]);
        if kinds.len() > 1 {
            let rows = same_fault
                .iter()
                .map(|group| label(context, &[**group], None));
            note += &format!(" ({})", join_non_empty(rows, "; "));
        }
        let note = Text::plain(note + ".");
        let only_defines = failover::is_outage(same_fault[0]);
        notes.push(if only_defines { note.defining() } else { note });
    }
    notes
}

fn fault_note(group: &Group<'_>) -> String {
    let faults = failover::faults(group);
    if failover::is_outage(group) {
        format!("Write outage: the longest wait for any write to succeed after {faults}")
    } else if has_unknown_outage(group) {
        format!(
            "The outage after {faults} is unknown, because no gap was measured before the fault"
        )
    } else {
        format!("After {faults}, writes continued without an outage")
    }
}

/// Names a single group, or some points of one curve `along` a setting.
pub(crate) fn label(
    context: &Context<'_>,
    points: &[&Group<'_>],
    along: Option<Setting>,
) -> String {
    label_with(context, points, along, &phrase)
}

/// Like [`label`], with another function in place of [`phrase`].
pub(crate) fn label_with(
    context: &Context<'_>,
    points: &[&Group<'_>],
    along: Option<Setting>,
    phrase: &dyn Fn(Key, &Group<'_>) -> String,
) -> String {
    let group = points[0];
    let groups = groups(context);
    let has_several_pools = groups
        .iter()
        .any(|other| other.runs[0].pool() != group.runs[0].pool());
    let directory = text_if(
        has_several_pools,
        format!("in {}", context.source(group).name),
    );
    let settings = context.distinctions.label_with(points, along, phrase);
    join_non_empty([settings, directory], ", ")
}

/// Names the figure of the leading metric by the main swept setting.
pub(crate) fn figure_name(context: &Context<'_>) -> Option<String> {
    let varied = context.swept().next()?;
    let metric = context.groups[varied.curves[0][0]].leading_metric();
    Some(sweep_figures::name(metric, varied.setting))
}
