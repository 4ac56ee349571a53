//! Reads the summaries of etcd's `benchmark`, `hey` and `oha`, which have nearly the same format.
//!
//! All print lines such as `Requests/sec: 812.3` and `99% in 0.0251 secs`. A run of `benchmark`
//! may print several summaries, each after a title that names its operation.

mod outcome;
mod printed;

use printed::{ToolSummary, looks_like_result};

use super::error::ParseError;
use super::line::Line;
use super::run::{MAX_RUNS, ParsedFile, check_limit};
use super::warning::Gap;
use crate::input::op::ALL;

/// Titles that `benchmark` prints before the summary of one of several operations, and the names of
/// these operations.
const TITLES: [(&str, &str); 8] = [
    ("Total Read Ops:", "read"),
    ("Total Write Ops:", "write"),
    ("Put summary:", "put"),
    ("Range reads summary", "range"),
    ("Get during watch summary:", "get"),
    ("Watch creation summary:", "watch"),
    ("Watch events summary:", "event"),
    ("Watch events received summary:", "event"),
];

/// Returns the runs; there are none if the text has no summary.
pub(super) fn parse<'a>(lines: impl Iterator<Item = Line<'a>>) -> Result<ParsedFile, ParseError> {
    let mut summaries: Vec<ToolSummary> = Vec::new();
    let mut first_stray_line = None;
    for line in lines {
        if let Some(name) = summary_begun_by(line.text, summaries.last()) {
            check_limit(summaries.len(), MAX_RUNS, "summaries", line.number)?;
            summaries.push(ToolSummary::new(name, line.number));
        }
        let is_known = match summaries.last_mut() {
            Some(summary) => summary.read_line(&line)?,
            None => false,
        };
        if !is_known && looks_like_result(line.text) {
            first_stray_line.get_or_insert(line.number);
        }
    }

    let mut content = ParsedFile::default();
    if let Some(line) = first_stray_line {
        content.warnings.push(Gap::StrayResult(line).into());
    }
    for summary in summaries.into_iter().filter(ToolSummary::has_results) {
        let name = summary.name;
        let part = outcome::to_run(summary)?;
        // A summary continues the current run, unless that run already has this operation or is
        // from another tool.
        match content.runs.last_mut() {
            Some(run) if run.tool == part.tool && run.operation(name).is_none() => run.append(part),
            _ => content.runs.push(part),
        }
    }
    Ok(content)
}

/// Returns the operation of the summary that begins with this line, if one does.
///
/// A title begins a summary. Without a title, the line `Summary:` does. If every operation failed,
/// `benchmark` prints only the list of errors.
fn summary_begun_by(line: &str, last: Option<&ToolSummary>) -> Option<&'static str> {
    if let Some((_, name)) = TITLES.iter().find(|(title, _)| line.starts_with(title)) {
        return Some(name);
    }
    let begins = match line {
        "Summary:" => last.is_none_or(|last| last.has_heading || last.name == ALL.as_str()),
        "Error distribution:" => last.is_none_or(|last| last.errors > 0.0),
        _ => false,
    };
    if begins { Some(ALL.as_str()) } else { None }
}
