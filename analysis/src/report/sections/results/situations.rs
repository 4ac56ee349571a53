//! What the scripted situations of `stress --situations` have shown.

use crate::input::data::Data;
use crate::input::situations::{Situation, SituationOutcome};
use crate::lists::{distinct, grouped_by};
use crate::prose::listed;
use crate::report::context::Context;
use crate::report::document::text::shortened;
use crate::report::document::{Cell, Column, Flag, Table, TableId, Text};
use crate::report::wording::consistency_verdict::ConsistencyVerdict;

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
const MAX_FINDING_CHARS: usize = 200;

/// Returns a table with a row for each situation. It names the directories only if there are
/// several.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let situations = &context.data.situations;
    let mut table = Table::new(TableId::Situations, Text::parse(CAPTION), &COLUMNS);
    for situation in situations {
        table.row(vec![
            Cell::text(&context.data.sources[situation.source].name),
            Cell::text(&situation.system),
            Cell::text(&situation.name),
            Cell::text(situation.result()).marked_if(needs_attention(situation), Flag::Explained),
            Cell::text(&situation.text),
            finding(situation).map_or(Cell::Unknown, Cell::Text),
        ]);
    }
    if situations
        .iter()
        .all(|situation| situation.source == situations[0].source)
    {
        table.remove_column(0);
    }
    table.without_empty_columns()
}

/// Returns the first violation, or else why the script did not end.
fn finding(situation: &Situation) -> Option<String> {
    let text = situation.violations.first().or(situation.reason.as_ref())?;
    Some(shortened(text.lines().next()?, MAX_FINDING_CHARS))
}

/// Returns the findings of the table as a list.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let named = |situation: &Situation| {
        Some(format!(
            "{} ({}): {}",
            situation.name,
            situation.outcome,
            finding(situation)?
        ))
    };
    let situations = context.data.situations.iter();
    situations.filter_map(named).map(Text::plain).collect()
}

/// Returns whether the guarantees held in all situations, and the same as a sentence. `None`
/// without situations.
pub(crate) fn verdict(context: &Context<'_>) -> Option<ConsistencyVerdict> {
    let situations = &context.data.situations;
    let mut results = grouped_by(situations, |situation| situation.result());
    results.sort_by_key(|same_result| (same_result[0].outcome, same_result[0].result()));
    let counts = results
        .iter()
        .map(|same_result| match same_result[0].outcome {
            SituationOutcome::Unknown => "others unknown".to_owned(),
            _ => format!("{} {}", same_result.len(), same_result[0].result()),
        });
    let counts = format!(
        "Selected situations (scripted fault scenarios): {}.",
        counts.collect::<Vec<_>>().join(", ")
    );
    let worst = results.first()?[0].outcome;
    Some(if worst == SituationOutcome::Violated {
        let violated = situations
            .iter()
            .filter(|situation| situation.outcome == SituationOutcome::Violated);
        let names = distinct(violated.map(|situation| match &context.data.sources[..] {
            [_] => format!("{} ({})", situation.name, situation.system),
            several => format!(
                "{} ({}, in {})",
                situation.name, situation.system, several[situation.source].name
            ),
        }));
        let names = listed(&names, "and");
        let text = format!("the cluster violated a guarantee in {names}. {counts}");
        ConsistencyVerdict::labelled(Some(false), "Violated:", &text)
    } else if situations.iter().any(needs_attention)
        || situations
            .iter()
            .all(|one| one.outcome != SituationOutcome::Passed)
    {
        ConsistencyVerdict::labelled(None, "Inconclusive.", &counts)
    } else {
        ConsistencyVerdict::unlabelled(Some(true), Text::plain(counts))
    })
}

/// Says in clauses what the situations do not show, as `stress --situations` does.
pub(super) fn gaps(data: &Data) -> Vec<String> {
    if data.situations.is_empty() {
        return Vec::new();
    }
    let mut gaps = vec![
        "no situation changed the membership",
        "the situations test snapshots only if the program takes one every 5, 10 or 20 entries",
    ];
    // With a stress run, the threats to validity name the missing fsync.
    if data.stress.is_empty() {
        gaps.push("the situations have no load, and cannot reveal a missing fsync");
    }
    gaps.into_iter().map(str::to_owned).collect()
}

fn needs_attention(situation: &Situation) -> bool {
    situation.outcome <= SituationOutcome::Failed || situation.outcome == SituationOutcome::Unknown
}
