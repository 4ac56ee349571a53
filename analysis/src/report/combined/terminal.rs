//! Prints several experiments one by one.

use std::iter::zip;

use super::{common_warnings, skipped_paths};
use crate::input::data::Data;
use crate::report::document::text::{one_line, wrap};
use crate::report::document::{Document, MARK, Text};
use crate::report::output::summary::{heading, paragraphs, warnings};
use crate::report::sections::summary::Summary;
use crate::report::single_experiment::{OwnReport, OwnTerminal};

/// Returns the verdict, and then each experiment's warnings, finding, main table and facts.
pub(in crate::report) fn styled(
    whole: &Data,
    summary: &Summary,
    reports: &[OwnReport],
    terminals: &[OwnTerminal],
    end: &str,
) -> String {
    let common: Vec<String> = common_warnings(whole).iter().map(Text::terminal).collect();
    let mut parts = vec![summary.styled_verdict() + &warnings(&common)];
    for (report, terminal) in zip(reports, terminals) {
        let lines = report.findings.iter().flat_map(|finding| wrap(finding, ""));
        let findings: String = lines.map(|line| line + "\n").collect();
        parts.push(heading(&report.title()) + &warnings(&report.summary.warnings) + &findings);
        // The probes of a search are not its result.
        if !report.is_search {
            let (table, _) = report.summary.main_table(&terminal.layout);
            parts.push(table);
        }
        parts.push(report.summary.styled_facts(&terminal.layout));
    }
    parts.push(end.to_owned());
    paragraphs(&parts)
}

/// Returns what `--details` prints.
pub(in crate::report) fn details(
    whole: &Data,
    summary: &Summary,
    document: &Document,
    reports: &[OwnReport],
    terminals: &[OwnTerminal],
) -> String {
    let mut parts = vec![one_line(&document.title), one_line(&summary.verdict)];
    let skipped = skipped_paths(whole).map(|problem| one_line(&format!("- {MARK} {problem}")));
    parts.push(skipped.collect::<Vec<_>>().join("\n"));
    for (report, terminal) in zip(reports, terminals) {
        parts.push(format!(
            "Experiment {}\n{}",
            one_line(&report.name),
            terminal.details
        ));
    }
    paragraphs(&parts)
}
