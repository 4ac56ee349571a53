//! The report of figures that another program has measured: a user's table, or criterion's directory.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};

use telegraft_formats::results::{Row as _, RunRow, SCHEMA_VERSION};
use telegraft_formats::run_table::{Choices, RunTable};

use super::document::{Block, Document, Text};
use super::output::summary::styled_blocks;
use super::output::{files, markdown, own_files};
use super::{parts, user_table};
use crate::input::criterion;
use crate::input::locate::{has_results, is_user_table, unreadable};
use crate::{AnalysisError, io_failure};

/// The report of a user's table, or of criterion's directory.
#[derive(Debug)]
pub struct ForeignReport {
    input: PathBuf,
    document: Document,
    /// What a terminal shows.
    printed: Vec<Block>,
}

impl ForeignReport {
    /// Reads the table at `path`.
    ///
    /// # Errors
    /// The file cannot be read, or is not an unambiguous table of runs.
    pub fn of_table(path: &Path, choices: &Choices) -> Result<ForeignReport, AnalysisError> {
        if is_description(path) {
            let reason = "it has statistics of runs, as pandas' describe() gives them. Save the runs themselves, with one row for each";
            return Err(unreadable(path, reason.to_owned()).into());
        }
        let file = File::open(path).map_err(io_failure("read", path))?;
        let table = RunTable::read(file, choices);
        let table = table.map_err(|it| unreadable(path, it.to_string()))?;
        let name = path.file_name().unwrap_or_default();
        ForeignReport::new(path, user_table::compose(&table, &name.to_string_lossy()))
    }

    /// Reads criterion's directory at `path`, and compares it with the `baseline` of this name.
    ///
    /// # Errors
    /// A file cannot be read, its layout is unknown, or no benchmark has the baseline.
    pub fn of_criterion(
        path: &Path,
        baseline: Option<&str>,
    ) -> Result<ForeignReport, AnalysisError> {
        let benchmarks = criterion::read(path, baseline)?;
        ForeignReport::new(path, parts::compose(&benchmarks, baseline))
    }

    fn new(
        path: &Path,
        (document, printed): (Document, Vec<Block>),
    ) -> Result<ForeignReport, AnalysisError> {
        let input = path.canonicalize().map_err(io_failure("read", path))?;
        Ok(ForeignReport {
            input,
            document,
            printed,
        })
    }

    /// Writes the report's files into `out`.
    ///
    /// # Errors
    /// A file cannot be written, or the input or another file that is not from a report is in the way.
    pub fn write(&self, out: &Path) -> Result<(), AnalysisError> {
        let tables = out.join("tables").canonicalize();
        let existing = out.ancestors().find_map(|it| it.canonicalize().ok());
        let is_input = existing.is_some_and(|it| it.starts_with(&self.input));
        if is_input || tables.is_ok_and(|it| self.input.starts_with(it)) {
            let reason = "the report could replace it: choose another directory with --out";
            return Err(unreadable(&self.input, reason.to_owned()).into());
        }
        // A user's own table may have the name `runs.csv`.
        if has_results(out) && !is_user_table(&out.join(RunRow::FILE)) {
            let reason = "it holds results, whose report would be replaced: choose another directory with --out";
            return Err(unreadable(out, reason.to_owned()).into());
        }
        files::write(&self.document, &markdown::markdown(&self.document), "", out)
    }

    /// Returns the summary for a terminal with 80 columns, with the escape sequences of its styles.
    pub fn terminal(&self) -> String {
        styled_blocks(&self.printed)
    }

    /// Returns the sentences of the summary and the tables as JSON, in one line.
    pub fn json(&self) -> String {
        let findings = Vec::from_iter(self.document.summary().sentences().map(Text::terminal));
        let tables = self.document.tables().into_iter();
        let tables = BTreeMap::from_iter(tables.map(|it| (it.name, it.json())));
        let all = serde_json::json!({"schema_version": SCHEMA_VERSION, "findings": {"findings": findings}, "tables": tables});
        format!("{all}\n")
    }
}

/// Whether the rows of a table are named like those of pandas' `describe()`.
fn is_description(path: &Path) -> bool {
    let head = own_files::head(path).unwrap_or_default();
    let first_cells = head
        .lines()
        .filter_map(|it| it.split([',', ';', '\t']).next());
    let names = Vec::from_iter(first_cells.map(|it| it.trim_matches('"')));
    let statistics = ["count", "mean", "std", "min", "50%", "max"];
    statistics.iter().all(|it| names.contains(it))
}
