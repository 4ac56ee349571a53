//! Keeps a new report from replacing one that has more runs.

use std::path::Path;

use telegraft_formats::results::{Problem, Row as _, RunRow};

use super::own_files;
use crate::AnalysisError;
use crate::input::data::Data;
use crate::input::run::{INCOMPLETE, Run};
use crate::report::document::MARK;

/// The maximum number of runs that an error names.
const MAX_NAMED: usize = 5;

/// Checks that a report with these `runs` of `data` may replace the one in `out`, if there is one. Runs may
/// be missing because the user selected others; they are lost if a `runs.csv` cannot be read
/// completely.
///
/// # Errors
/// If a `runs.csv` has no readable run, or the report in `out` has a complete run that would be
/// lost.
pub(crate) fn may_replace<'r>(
    data: &Data,
    runs: impl Iterator<Item = &'r Run>,
    out: &Path,
) -> Result<(), AnalysisError> {
    data.check_readable()?;
    let is_in_runs_csv = |problem: &&Problem| problem.file.ends_with(RunRow::FILE);
    let Some(problem) = data.problems.iter().find(is_in_runs_csv) else {
        return Ok(());
    };
    let mut lost = reported_runs(out);
    // Two experiments may each have a run of one name.
    for run in runs.filter(|run| run.is_complete()) {
        if let Some(at) = lost.iter().position(|name| *name == run.name) {
            lost.remove(at);
        }
    }
    if lost.is_empty() {
        return Ok(());
    }
    let more = lost.len().saturating_sub(MAX_NAMED);
    lost.truncate(MAX_NAMED);
    if more > 0 {
        lost.push(format!("{more} more"));
    }
    Err(AnalysisError::LosesRuns {
        out: out.to_owned(),
        runs: lost.join(", "),
        problem: problem.clone(),
    })
}

/// Returns the complete runs of the report in `out`.
fn reported_runs(out: &Path) -> Vec<String> {
    let path = out.join("tables/every-run.csv");
    if !own_files::is_table(&path) {
        return Vec::new();
    }
    let Ok(mut reader) = csv::ReaderBuilder::new().flexible(true).from_path(path) else {
        return Vec::new();
    };
    // The first two columns are the run and its verdict.
    let complete_run = |row: csv::StringRecord| {
        let run = row.get(0)?;
        let verdict = row.get(1)?;
        let run = run.trim_start_matches(MARK).trim_start();
        if verdict.contains(INCOMPLETE) {
            return None;
        }
        Some(run.to_owned())
    };
    reader
        .records()
        .flatten()
        .filter_map(complete_run)
        .collect()
}
