//! Writes reports for the terminal: the most important tables and findings.

use super::summary::paragraphs;
use crate::groups::metric::Metric;
use crate::report::context::Context;
use crate::report::document::text::{one_line, wrap};
use crate::report::document::{Document, MARK, OutputKind, Table, TableId, Text};
use crate::report::sections::results::{consistency, stress};
use crate::report::sections::{disturbed, topics, warnings};
use crate::report::wording::cells::{invalid_reason, run_name};
use crate::report::wording::description::{Description, Scope};
use crate::report::wording::{machine, notes};

/// The tables for the terminal.
const SHOWN: &[TableId] = &[
    TableId::Directories,
    TableId::Shards,
    TableId::Situations,
    TableId::StressRuns,
    TableId::StressFaults,
    TableId::StressOperations,
    TableId::StressStaleness,
    TableId::StressViolations,
    TableId::Saturation,
    TableId::Effects,
    TableId::Throughput,
    TableId::Transports,
    TableId::Latency,
    TableId::Generators,
    TableId::Delivery,
    TableId::NotCounted,
    TableId::OpenLoop,
    TableId::ReplicaCosts,
    TableId::Replicas,
    TableId::Settings,
    TableId::Floor,
    TableId::ReadModes,
    TableId::Slos,
    TableId::Places,
    TableId::Failover,
    TableId::Faults,
    TableId::Phases,
    TableId::Elections,
    TableId::Actors,
    TableId::Maintenance,
    TableId::Growth,
    TableId::FindMax,
    TableId::Original,
];

/// Returns the text for a terminal with 110 columns, without colours.
pub(crate) fn terminal(context: &Context<'_>, document: &Document) -> String {
    let mut parts = vec![one_line(&document.title)];
    let runs: Vec<_> = context.data.runs.iter().collect();
    let description = Description::new(context, &context.all(), &Scope::default());
    let set_up = wrap(&description.whole(), "").join("\n");
    parts.push(format!(
        "{set_up}\n{}",
        machine::describe(context.data, &runs)
    ));
    // The findings of stress runs precede the tables.
    parts.push(bullets(
        stress::main_findings(context).iter().map(Text::terminal),
    ));
    let tables = SHOWN.iter().filter_map(|id| document.table(*id));
    for table in tables.filter_map(Table::for_terminal) {
        parts.push(format!("{}\n{}", table.title(), table.terminal()));
    }
    let mut findings = warnings::marked_sentences(context);
    if let Some(note) = disturbed::noise_note(context) {
        findings.push(Text::plain(note));
    }
    let notes = notes::sentences(OutputKind::SectionTable, &[Metric::P99], &context.all());
    findings.extend(notes.into_iter().map(Text::plain));
    findings.extend(consistency::findings(context));
    let sections = document
        .sections
        .iter()
        .filter(|section| topics::is_topic(section));
    findings.extend(sections.flat_map(|section| section.sentences().cloned()));
    parts.push(bullets(findings.iter().map(Text::terminal)));
    let invalid = context.data.runs.iter().filter(|run| !run.valid());
    parts.push(bullets(invalid.map(|run| {
        one_line(&format!(
            "{}: {}",
            run_name(run).shown(),
            invalid_reason(run)
        ))
    })));
    let problems = context.data.problems.iter();
    parts.push(bullets(
        problems.map(|problem| one_line(&format!("{MARK} {problem}"))),
    ));
    paragraphs(&parts)
}

fn bullets(sentences: impl Iterator<Item = String>) -> String {
    sentences
        .map(|sentence| format!("- {sentence}\n"))
        .collect()
}
