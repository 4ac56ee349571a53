//! The summary's table of what more replicas cost under each workload.

use std::collections::BTreeSet;

use telegraft_formats::settings::Setting;
use telegraft_formats::workload::counted;

use super::replicas::{curves, lost_quorum_note, sizes_of};
use crate::groups::group::{Group, main_op};
use crate::groups::id;
use crate::groups::pairing::{Difference, difference};
use crate::input::run::P50;
use crate::input::system::is_default;
use crate::lists::distinct;
use crate::number::{all_digits, sig3, signed_percent};
use crate::prose::{listed, text_if};
use crate::report::context::Context;
use crate::report::document::{Cell, Column, ShortNote, Table, TableId, Text};
use crate::report::wording::cells;
use crate::report::wording::notes;
use crate::report::wording::phrases::not_interleaved;

const CAPTION: &str = "Throughput, or p50 latency for open loops.";

const NOTE: &str = "Changes are relative to the smallest cluster";

const RANGES_NOTE: &str = "; ranges are 95 % CIs";

/// Has a row for each workload and one for CPU limits, and a column for each number of replicas.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let (mut table, method_notes) = tabulate(context);
    table.notes[0] = table.notes[0].clone().then(Text::plain(method_notes));
    table
}

/// Returns the table for a terminal, without notes on the method.
pub(crate) fn short_table(context: &Context<'_>) -> Table {
    let (table, _method_notes) = tabulate(context);
    table
}

/// Returns the table, and a sentence for each row whose changes do not use the pooled values.
fn tabulate(context: &Context<'_>) -> (Table, String) {
    let main_groups = context.main_groups().into_iter();
    let mut rows: Vec<_> = main_groups
        .filter_map(|group| sizes_of(context, group))
        .collect();
    if let [cpu_limited, _] = &curves(context)[..] {
        rows.push(cpu_limited.clone());
    }
    if context.is_sweep() {
        rows.extend(
            context
                .curves_of(Setting::Replicas)
                .iter()
                .filter_map(|curve| sizes_of(context, curve[0])),
        );
        rows = distinct(rows);
    }
    let all = rows.concat();
    let sizes: BTreeSet<usize> = all.iter().map(|group| group.config().replicas).collect();
    let mut columns = vec![Column::text("workload", "workload")];
    for size in &sizes {
        columns.push(Column::owned_text(
            format!("replicas_{size}"),
            counted(*size, "replica"),
        ));
    }
    let mut table = context.table(TableId::ReplicaCosts, CAPTION, &all, &columns);
    table.notes.extend(lost_quorum_note(&all));
    table.notes.extend(cpu_limit_explanation(&rows));
    let mut method_notes = String::new();
    let mut separation = None;
    let mut has_ranges = false;
    for groups in rows {
        let base = groups[0];
        let name = name(context, base);
        let metric = base.load_metric();
        let mut compared_values = Vec::new();
        let cell = |size: &usize| {
            let group = groups
                .iter()
                .find(|group| group.config().replicas == *size)?;
            if *group == base {
                return Some(baseline_cell(base)?.with_doubts(cells::doubts(&[base])));
            }
            let comparison = difference(group, base, main_op(base), metric)?;
            separation = separation.max(comparison.separation);
            has_ranges |= comparison.ratio.interval.is_some();
            if comparison.differs_from_rows {
                let ([value, baseline], unit) = cells::ratio_operands(comparison);
                compared_values.push((
                    comparison.trials(),
                    format!("{value} vs {baseline}{unit} ({size} replicas)"),
                ));
            }
            Some(change_cell(comparison).with_doubts(cells::doubts(&[base, group])))
        };
        let values = sizes.iter().map(cell);
        let mut row = vec![Cell::with_numbers(&name)];
        row.extend(values.map(|value| value.unwrap_or(Cell::Unknown)));
        table.showing(notes::shown(&[metric], &groups)).row(row);
        for same_trials in compared_values.chunk_by(|(trials, _), (next, _)| trials == next) {
            let (trials, _) = &same_trials[0];
            let values = listed(same_trials.iter().map(|(_, values)| values), "and");
            method_notes += &format!(
                " The changes for {name} use {trials} instead of the pooled values: {values}."
            );
        }
    }
    let unpaired =
        separation.map_or_default(|why| format!(" Some changes are {}.", not_interleaved(why)));
    let ranges = text_if(has_ranges, RANGES_NOTE);
    let note = format!("{NOTE}{ranges}.{unpaired}");
    table
        .notes
        .insert(0, Text::plain(&note).printed_as([ShortNote::Caveat(note)]));
    (table, method_notes)
}

/// Explains the row with a CPU limit, if the others have none. The summary's description is about
/// those others.
fn cpu_limit_explanation(rows: &[Vec<&Group<'_>>]) -> Option<Text> {
    let limited = rows
        .iter()
        .filter(|groups| groups[0].config().cpus().is_some());
    let [only] = limited.collect::<Vec<_>>()[..] else {
        return None;
    };
    let config = only[0].config();
    let text = format!(
        "Only the row with {} limits each replica, to {} CPU.",
        id::in_row(Setting::Cpus, config),
        all_digits(config.cpus()?)
    );
    (rows.len() > 1).then(|| Text::plain(text))
}

/// For example `−35 % (−40 to −30)`.
fn change(comparison: Difference) -> String {
    let interval = comparison.ratio.interval.map_or_default(|ends| {
        let [low, high] = [ends.low, ends.high].map(signed_percent);
        format!(" ({low} to {high})")
    });
    format!("{} %{interval}", signed_percent(comparison.ratio.value))
}

/// Returns a [`change`] for a table that only readers get.
pub(crate) fn change_text(comparison: Option<Difference>) -> Cell {
    comparison
        .map(change)
        .map_or(Cell::Unknown, Cell::with_numbers)
}

/// Names the workload, and what else tells the row from those of the main table.
fn name(context: &Context<'_>, group: &Group<'_>) -> String {
    let row = group.config();
    let mut parts = vec![row.workload.clone()];
    let is_system_implied = is_default(row) && context.is_subject(group);
    if !is_system_implied {
        parts.push(row.system.to_string());
    }
    let mut named = context.named_in_label(group);
    named.retain(|setting| {
        *setting == Setting::Cpus || context.swept().any(|swept| swept.setting == *setting)
    });
    parts.extend(named.iter().map(|setting| id::in_row(*setting, row)));
    parts.join(", ")
}

/// In CSV, the cell has the change in percent.
fn change_cell(comparison: Difference) -> Cell {
    let percent = |ratio: f64| Cell::number(Some((ratio - 1.0) * 100.0));
    let ends = comparison.ratio.interval.map_or_default(|ends| {
        vec![
            ("95_low", percent(ends.low)),
            ("95_high", percent(ends.high)),
        ]
    });
    Cell::phrase(change(comparison), percent(comparison.ratio.value), ends)
}

/// Shows the value that the changes refer to, as the main table has it. Its own change is 0.
fn baseline_cell(group: &Group<'_>) -> Option<Cell> {
    let (shown, key, value) = if group.is_open() {
        let ms = cells::response_ms(group, main_op(group), P50)?;
        (format!("p50 {} ms", sig3(ms)), "p50_ms", ms)
    } else {
        let rate = group.ok_per_s(main_op(group))?;
        (format!("{} ops/s", sig3(rate)), "ops_per_s", rate)
    };
    Some(Cell::Phrase {
        shown,
        value: Box::new(Cell::count(0)),
        extras: vec![(key, Cell::number(Some(value)))],
        shown_extra: Some(key),
    })
}
