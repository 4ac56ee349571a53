//! Parses one file with the reader of its tool.

use super::error::{Reason, Unreadable};
use super::line::lines;
use super::run::{Content, Run};
use super::warning::Warning;
use super::{summary, unsupported, ycsb};

/// Returns the runs in a file. There is at least one, and all are trials of one workload.
pub(super) fn parse(text: &str) -> Result<Content, Unreadable> {
    let unsupported = unsupported::find(text);
    // Both readers see the whole file, so that a mix of tools is noticed.
    let mut content = ycsb::parse(lines(text))?;
    let summaries = summary::parse(lines(text))?;
    content.runs.extend(summaries.runs);
    content.warnings.extend(summaries.warnings);
    content.runs.sort_by_key(|run| run.line);

    let has_figures = |run: &Run| run.operations.iter().any(|op| !op.readings().is_empty());
    if !content.runs.iter().any(has_figures) {
        return Err(unsupported
            .map_or(Reason::UnknownFormat, Reason::Unsupported)
            .into());
    }
    for run in &content.runs[1..] {
        run.check_like(&content.runs[0])?;
    }
    if content.runs.len() > 1 {
        let count = content.runs.len();
        content.warnings.push(Warning::SeveralRuns(count));
    }
    content
        .warnings
        .extend(unsupported.map(Warning::Unsupported));
    Ok(content)
}
