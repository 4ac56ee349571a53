//! Violations, with the lines of the history that contradict each other.

use std::collections::BTreeMap;

use telegraft_formats::results::stress::StressVerdict;
use telegraft_formats::workload::counted;
use telegraft_history::{Excerpt, Rule, USUAL_CAUSE, Violation};

use super::answer::verdicts;
use super::tables::run_name;
use crate::input::run::sum;
use crate::input::stress::{Stress, StressOutcome};
use crate::number::count;
use crate::report::context::Context;
use crate::report::document::{Block, Cell, Column, Picture, Section, Table, TableId, Text};

/// The maximum number of violations per run that are shown with their lines. The verdict file has
/// all of them.
const MAX_SHOWN: usize = 3;

/// The maximum number of lines in an excerpt.
const MAX_LINES: usize = 40;

/// The maximum number of characters in a line of an excerpt, or in a reason.
const MAX_LINE_CHARS: usize = 240;

const CAPTION: &str = "\
Violations by rule. *Explained*: how many of them the run's verdict file explains with lines of \
the history.";

/// Returns a section with a table of the broken rules, and the first violations of each run.
pub(super) fn section(context: &Context<'_>) -> Section {
    let mut section = Section::new("violations", "Violated guarantees");
    let stress = context.data.stress.iter();
    let violated = stress.filter(|stress| stress.outcome() == StressOutcome::Violated);
    let violated: Vec<_> = violated
        .filter_map(|stress| Some((stress, stress.verdict.as_ref()?)))
        .collect();
    section.table(table(&violated));
    for (stress, verdict) in violated {
        if verdict.wrong_answers > 0 {
            let examples = verdict.wrong_examples.iter().take(MAX_SHOWN);
            let name = &stress.name;
            let wrong_response_warning =
                |text| Text::warning(format!("{name}: a wrong response: {text}"));
            let examples = examples.map(|text| wrong_response_warning(first_line(text)));
            section.warnings(examples.collect());
        }
        for (nth, violation) in verdict.check.violations.iter().take(MAX_SHOWN).enumerate() {
            add_violation(stress, nth, violation, &mut section);
        }
        let more = verdict.check.violations.len().saturating_sub(MAX_SHOWN);
        if more > 0 {
            section.paragraph(
                Text::plain(format!("{more} more of {} are explained in ", stress.name))
                    .then(Text::code(format!("verdict/{}.json", stress.run_id)))
                    .then(Text::plain(".")),
            );
        }
    }
    section
}

/// Returns a warning for each rule that was violated, for the first screen of a page.
pub(crate) fn violated_rule_warnings(context: &Context<'_>) -> Vec<Text> {
    let verdicts = verdicts(&context.data.stress);
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for (rule, violations) in verdicts.clone().flat_map(|verdict| &verdict.check.violated) {
        let total = counts.entry(rule).or_default();
        *total = total.saturating_add(*violations);
    }
    let warning = |(name, violations): (&str, u64)| {
        let violations = counted(violations as usize, "violation");
        // A later version may have further rules.
        let demand = match name.parse::<Rule>() {
            Ok(rule) => format!(", which demands: {}", rule.sentence()),
            Err(_) => ".".to_owned(),
        };
        Text::warning(format!("{violations} of the rule “{name}”{demand}"))
    };
    let mut warnings: Vec<Text> = counts.into_iter().map(warning).collect();
    let wrong = sum(verdicts.map(|verdict| verdict.wrong_answers));
    if wrong > 0 {
        let responses = counted(wrong as usize, "wrong response");
        warnings.push(Text::warning(format!("Clients got {responses}.")));
    }
    warnings
}

fn table(violated: &[(&Stress, &StressVerdict)]) -> Table {
    let columns = [
        Column::text("run", "run"),
        Column::text("rule", "rule"),
        Column::number("violations", "violations", ""),
        Column::number("explained", "explained", ""),
    ];
    let mut table = Table::new(TableId::StressViolations, Text::parse(CAPTION), &columns);
    for (stress, verdict) in violated {
        let mut row = |rule: &str, n: u64, explained: usize| {
            table.row(vec![
                run_name(stress),
                Cell::text(rule),
                Cell::count(n),
                Cell::count(explained as u64),
            ]);
        };
        for (rule, n) in &verdict.check.violated {
            let explained = verdict.check.violations.iter();
            row(
                rule,
                *n,
                explained
                    .filter(|violation| violation.rule == *rule)
                    .count(),
            );
        }
        if verdict.wrong_answers > 0 {
            let examples = verdict.wrong_examples.len();
            row("wrong answer", verdict.wrong_answers, examples);
        }
    }
    table
}

fn add_violation(stress: &Stress, nth: usize, violation: &Violation, section: &mut Section) {
    let description = first_line(&violation.text);
    let text = format!("{}: {}: {description}", stress.name, violation.rule);
    section.warnings(vec![Text::warning(text)]);
    let lines = lines(violation);
    if !lines.is_empty() {
        section.code("text", lines);
    }
    if let Some(picture) = stress.pictures.iter().find(|picture| picture.nth == nth) {
        section.blocks.push(Block::Picture(Picture {
            file: picture.file.clone(),
            alt: format!("Timeline of this violation: {description}"),
            svg: picture.svg.clone(),
        }));
    }
}

fn first_line(text: &str) -> &str {
    text.lines().next().unwrap_or_default()
}

pub(super) fn truncated(line: &str) -> String {
    if line.chars().count() > MAX_LINE_CHARS {
        line.chars().take(MAX_LINE_CHARS).collect::<String>() + "…"
    } else {
        line.to_owned()
    }
}

/// Returns the lines of the excerpt with the usual cause, or the rest of the violation's text if
/// there is no excerpt.
fn lines(violation: &Violation) -> String {
    let all: Vec<String> = match violation.excerpt.as_slice() {
        [] => violation.text.lines().skip(1).map(truncated).collect(),
        excerpt => excerpt
            .iter()
            .map(|line| truncated(&excerpt_line(line)))
            .collect(),
    };
    let mut shown = all[..all.len().min(MAX_LINES)].to_vec();
    if all.len() > shown.len() {
        shown.push(format!("… and {} more lines", all.len() - shown.len()));
    }
    if !violation.excerpt.is_empty() {
        let text = violation.text.lines().map(str::trim_start);
        shown.extend(
            text.filter(|line| line.starts_with(USUAL_CAUSE))
                .map(truncated),
        );
    }
    shown.join("\n")
}

/// For example `   4,711   12.345678 s  process 3   ok      read of room 7: …`.
fn excerpt_line(line: &Excerpt) -> String {
    let seconds = line.at_ns as f64 / 1e9;
    let process_name = line.process.map(|process| format!("process {process}"));
    let process_name = process_name.unwrap_or_default();
    let number = count(line.line as u64);
    let text = &line.text;
    format!(
        "{number:>9} {seconds:>12.6} s  {process_name:<13} {:<6} {text}",
        line.kind
    )
}
