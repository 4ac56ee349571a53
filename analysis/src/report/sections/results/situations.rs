//! What the scripted situations of `stress --situations` have shown.

use crate::input::data::Data;
use crate::input::situations::{Situation, Standing};
use crate::lists::{distinct, grouped_by, listed};
use crate::report::document::text::shortened;
use crate::report::document::{Cell, Column, MARK, Table, TableId, Text};
use crate::report::wording::context::Context;

const CAPTION: &str = "\
Situations are scripted fault scenarios that expose specific Raft bugs. Each runs alone on a fresh cluster, and every \
response is checked. A situation that was *skipped* or *not reached* shows nothing.";

const COLUMNS: [Column; 6] = [
    Column::text("directory", "directory"),
    Column::text("system", "system"),
    Column::text("situation", "situation"),
    Column::text("standing", "result"),
    Column::text("text", "scenario").page_only(),
    Column::text("finding", "finding"),
];

/// The most characters of a finding. `situations.json` has all of it.
const LONGEST_FINDING: usize = 200;

/// Returns a table with a row for each situation. It names the directories only if there are several.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let all = &context.data.situations;
    let mut table = Table::new(TableId::Situations, Text::parse(CAPTION), &COLUMNS);
    for it in all {
        table.row(vec![
            Cell::text(&context.data.sources[it.source].name),
            Cell::text(&it.system),
            Cell::text(&it.name),
            Cell::text(it.result()).marked_if(is_wrong(it)),
            Cell::text(&it.text),
            finding(it).map_or(Cell::Unknown, Cell::Text),
        ]);
    }
    if all.iter().all(|it| it.source == all[0].source) {
        table.remove_column(0);
    }
    table.without_empty_columns()
}

/// Returns the first violation, or else why the script did not end.
fn finding(it: &Situation) -> Option<String> {
    let text = it.violations.first().or(it.reason.as_ref())?;
    Some(shortened(text.lines().next()?, LONGEST_FINDING))
}

/// Returns the findings of the table as a list.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let named = |it: &Situation| Some(format!("{} ({}): {}", it.name, it.standing, finding(it)?));
    let all = context.data.situations.iter();
    all.filter_map(named).map(Text::plain).collect()
}

/// Returns whether the cluster kept its promises in all situations, and the same as a sentence. `None` without situations.
pub(crate) fn verdict(context: &Context<'_>) -> Option<(Option<bool>, String)> {
    let all = &context.data.situations;
    let mut standings = Vec::from_iter(all.iter().map(|it| it.standing));
    standings.sort();
    let mut results = grouped_by(all, |it| it.result());
    results.sort_by_key(|same| (same[0].standing, same[0].result()));
    let counts = results.iter().map(|same| match same[0].standing {
        Standing::Unknown => "others unknown".to_owned(),
        _ => format!("{} {}", same.len(), same[0].result()),
    });
    let counts = format!(
        "Selected situations (scripted fault scenarios): {}.",
        Vec::from_iter(counts).join(", ")
    );
    Some(if *standings.first()? == Standing::Violated {
        let violated = all.iter().filter(|it| it.standing == Standing::Violated);
        let names = distinct(violated.map(|it| match &context.data.sources[..] {
            [_] => format!("{} ({})", it.name, it.system),
            several => format!(
                "{} ({}, in {})",
                it.name, it.system, several[it.source].name
            ),
        }));
        let names = listed(&names, "and");
        let text =
            format!("{MARK} Violated: the cluster violated a guarantee in {names}. {counts}");
        (Some(false), text)
    } else if all.iter().any(is_wrong) || !standings.contains(&Standing::Passed) {
        (None, format!("{MARK} Inconclusive. {counts}"))
    } else {
        (Some(true), counts)
    })
}

/// Says in clauses what the situations do not show, as `stress --situations` does.
pub(super) fn gaps(data: &Data) -> Vec<String> {
    let all = [
        (true, "no situation changed the membership"),
        (
            true,
            "the situations test snapshots only if the program takes one every 5, 10 or 20 entries",
        ),
        // With a stress run, the threats to validity name the missing sync.
        (
            data.stress.is_empty(),
            "the situations have no load, and cannot reveal a missing fsync",
        ),
    ];
    let own = all.iter().filter(|it| it.0 && !data.situations.is_empty());
    own.map(|it| it.1.to_owned()).collect()
}

fn is_wrong(situation: &Situation) -> bool {
    situation.standing <= Standing::Failed || situation.standing == Standing::Unknown
}
