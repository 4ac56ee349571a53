//! Reports results that another program has measured: a user's table, or criterion's directory.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use telegraft_formats::results::{Row as _, RunRow, SCHEMA_VERSION};
use telegraft_import::{Choices, path_argument};

use super::document::{Block, Document, Text};
use super::output::summary::styled_blocks;
use super::output::{files, markdown};
use super::{microbench, user_table};
use crate::input::arguments::Arguments;
use crate::input::criterion;
use crate::input::locate::{has_results, is_user_table, unreadable};
use crate::{AnalysisError, io_failure};

/// The report of a user's table, or of criterion's directory.
#[derive(Debug)]
pub struct ForeignReport {
    inputs: Vec<PathBuf>,
    document: Document,
    /// What a terminal shows.
    terminal_blocks: Vec<Block>,
    with_png: bool,
}

impl ForeignReport {
    /// Reads CSV files as one table. Each of the `words` is a path, or `NAME=FILE,FILE`.
    ///
    /// # Errors
    /// The file cannot be read, or is not an unambiguous table of runs.
    pub fn of_tables(words: &[PathBuf], choices: &Choices) -> Result<ForeignReport, AnalysisError> {
        let arguments = Arguments::parse(words)?;
        let paths = &arguments.paths[..];
        let table = user_table::read(words, choices)?;
        let name = match paths {
            [only] => only.file_name().unwrap_or_default().display().to_string(),
            several => format!("{} files", several.len()),
        };
        let files = words.iter().map(|word| path_argument(word));
        let inputs = files.chain(choices.arguments()).collect();
        ForeignReport::new(paths, user_table::compose(&table, &name, inputs))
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
        ForeignReport::new(
            &[path.to_owned()],
            microbench::compose(&benchmarks, baseline),
        )
    }

    fn new(
        paths: &[PathBuf],
        (document, terminal_blocks): (Document, Vec<Block>),
    ) -> Result<ForeignReport, AnalysisError> {
        let inputs = paths
            .iter()
            .map(|path| path.canonicalize().map_err(io_failure("read", path)));
        Ok(ForeignReport {
            inputs: inputs.collect::<Result<_, _>>()?,
            document,
            terminal_blocks,
            with_png: false,
        })
    }

    /// Chooses whether the plots are written as PNG too.
    pub fn with_png(self, with_png: bool) -> ForeignReport {
        ForeignReport { with_png, ..self }
    }

    /// Writes the report's files into `out`.
    ///
    /// # Errors
    /// A file cannot be written, or the input or another file that is not from a report is in the
    /// way.
    pub fn write(&self, out: &Path) -> Result<(), AnalysisError> {
        let tables = out.join("tables").canonicalize();
        let existing_ancestor = out.ancestors().find_map(|path| path.canonicalize().ok());
        let overlaps_output = |input: &&PathBuf| {
            existing_ancestor
                .as_ref()
                .is_some_and(|out| out.starts_with(input))
                || tables
                    .as_ref()
                    .is_ok_and(|tables| input.starts_with(tables))
        };
        if let Some(input) = self.inputs.iter().find(overlaps_output) {
            let reason =
                "the report could overwrite this input: choose another directory with --out";
            return Err(unreadable(input, reason.to_owned()).into());
        }
        // A user's own table may have the name `runs.csv`.
        if has_results(out) && !is_user_table(&out.join(RunRow::FILE)) {
            let reason = "it holds results, whose report would be replaced: choose another directory with --out";
            return Err(unreadable(out, reason.to_owned()).into());
        }
        files::write(
            &self.document,
            &markdown::markdown(&self.document),
            "",
            self.with_png,
            out,
        )
    }

    /// Returns the summary for a terminal with 80 columns, with the escape sequences of its styles.
    pub fn terminal(&self) -> String {
        styled_blocks(&self.terminal_blocks)
    }

    /// Returns the sentences of the summary and the tables as JSON, in one line.
    pub fn json(&self) -> String {
        let findings: Vec<_> = self
            .document
            .summary()
            .sentences()
            .map(Text::terminal)
            .collect();
        let tables = self.document.tables().into_iter();
        let tables: BTreeMap<_, _> = tables
            .map(|table| (table.name.as_str(), table.json()))
            .collect();
        let all = serde_json::json!({"schema_version": SCHEMA_VERSION, "findings": {"findings": findings}, "tables": tables});
        format!("{all}\n")
    }
}
