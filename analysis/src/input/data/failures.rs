//! Describes the failed attempts in `failures.csv` for a report's warnings.

use telegraft_formats::results::FailureRow;
use telegraft_formats::workload::{counted, printable};

use crate::input::data::Data;
use crate::lists::{distinct, grouped_by};
use crate::prose::{listed, text_if};

/// The most runs that a sentence names.
const MAX_NAMED_RUNS: usize = 6;
/// The most characters of a reason that a sentence quotes.
const MAX_REASON_CHARS: usize = 160;

impl Data {
    /// Whether a run failed, and still has no results.
    pub(crate) fn has_failed_runs(&self) -> bool {
        self.sources.iter().any(|source| !source.failed.is_empty())
    }

    /// Counts the runs with a failed or unaudited attempt, whether or not they were repeated.
    pub(crate) fn runs_with_failed_attempts(&self) -> usize {
        let attempts = self
            .sources
            .iter()
            .map(|source| source.failed.iter().chain(&source.repeated));
        attempts
            .map(|rows| distinct(rows.map(|row| &row.run_id)).len())
            .sum()
    }

    /// Returns a sentence on the failed runs of each directory, and one on its repeated runs.
    pub(crate) fn failures(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        for source in &self.sources {
            let in_directory = text_if(self.sources.len() > 1, format!(" in {}", source.name));
            for (attempts, outcome) in [
                (&source.failed, "failed and left no results"),
                (
                    &source.repeated,
                    "had to be repeated after a failed or unaudited attempt",
                ),
            ] {
                sentences.extend(sentence(attempts, &format!("{in_directory} {outcome}")));
            }
        }
        sentences
    }
}

fn sentence(attempts: &[FailureRow], predicate: &str) -> Option<String> {
    let runs = grouped_by(attempts, |attempt| attempt.run_id.clone());
    let mut reason = printable(&runs.first()?.last()?.reason);
    if let Some((end, _)) = reason.char_indices().nth(MAX_REASON_CHARS) {
        let word_end = reason[..end].rfind(' ').unwrap_or(end);
        reason.replace_range(word_end.., " …");
    }
    let mut names: Vec<String> = runs
        .iter()
        .take(MAX_NAMED_RUNS)
        .map(|run| run[0].run_id.clone())
        .collect();
    if runs.len() > MAX_NAMED_RUNS {
        names.push(format!("{} more", runs.len() - MAX_NAMED_RUNS));
    }
    let count = counted(runs.len(), "run");
    let names = listed(&names, "and");
    let first = text_if(runs.len() > 1, "first ");
    Some(format!(
        "{count}{predicate}: {names}. The {first}reason was “{reason}” (see failures.csv)."
    ))
}
