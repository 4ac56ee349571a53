//! Writes reports of result directories: `report.md`, `report.html`, their tables and plots, and a
//! shorter text for the terminal.
//!
//! Each layer uses only the layers that this table lists before it:
//!
//! | layer | contents |
//! |---|---|
//! | `context/` | the `Context`: the configurations of a report, and which settings were varied |
//! | `document/` | sections, tables, figures and text, independent of the output formats |
//! | `wording/` | the words, cells and colours that the sections share |
//! | `query/` | tables and plots of selected results, for the reports and the commands |
//! | `sections/` | what a report says |
//! | `keys/` | the keys by which write-ups and LaTeX documents quote cells |
//! | `output/` | Markdown, HTML, JSON, LaTeX, CSV and the terminal |
//! | `outline/` | the list of experiments, which every output renders |
//! | `single_experiment.rs`, `combined/` | the report of one experiment, and that of several |
//! | `write_up_source.rs` | the reports in which a write-up looks its markers up |
//! | `user_table/`, `microbench/`, `foreign_results.rs` | the reports of a user's table and of criterion's directory |
//! | `query_commands.rs` | `telegraft table` and `telegraft plot`, from input to output |
//! | `paper/` | a LaTeX project with a part of the report |

mod combined;
pub(crate) mod context;
pub(crate) mod document;
mod foreign_results;
pub(crate) mod keys;
pub(crate) mod microbench;
pub(crate) mod outline;
pub(crate) mod output;
mod paper;
pub mod query;
mod query_commands;
pub(crate) mod sections;
mod single_experiment;
mod user_table;
pub(crate) mod wording;
pub(crate) mod write_up_source;

use std::iter::zip;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub use foreign_results::ForeignReport;
pub use output::html::COLOURS;
pub use paper::{Paper, write_paper};
pub use sections::answers::{Answer, Question};
pub use sections::precision::precision_reached;
pub use sections::summary::{Row, Summary};
pub use wording::audit::Audit;

use rayon::prelude::*;
use telegraft_formats::results::Percentile;

use crate::AnalysisError;
pub use crate::input::arguments::Arguments;
pub use crate::input::criterion::is_criterion;
use crate::input::data::Data;
pub use crate::input::locate::{default_out, is_user_table};
use context::Context;
use document::{Document, TableId};
use outline::{Entry, Outline};
use output::values::{Values, ValuesFile};
use output::{earlier, files, json, markdown, values};
use single_experiment::{OwnReport, OwnTerminal};

/// A report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The contents of `report.md`.
    pub markdown: String,
    /// The text for a terminal with 110 columns, without colours.
    pub terminal: String,
}

/// Writes the report of the result directory `path` into that directory: `report.md`,
/// `report.html`, each table under `tables/` and each plot under `plots/`. The report depends only
/// on the files in the directory.
///
/// If files are missing or malformed, the report names them with line and reason, and covers the
/// rest.
///
/// # Errors
/// If the directory does not exist, or the report cannot be written.
pub fn write(path: &Path) -> Result<Report, AnalysisError> {
    write_all(&[path.to_owned()], path)
}

/// Writes one report on all result directories in `paths` into `out`, which is created if
/// necessary. A path may also be a directory that contains result directories.
///
/// Shards of one run are merged exactly. They have the same nonce of the suite, run id,
/// configuration, trial and seed, and `shard` is 1/n to n/n.
///
/// # Errors
/// The same as for [`write()`].
pub fn write_all(paths: &[PathBuf], out: &Path) -> Result<Report, AnalysisError> {
    let draft = draft(&Arguments::unnamed(paths), &[])?;
    draft.write(out)?;
    Ok(draft.report)
}

/// A report that is not yet written to files. It can be shown even if it cannot be written.
#[derive(Debug)]
pub struct Draft {
    whole: Arc<Data>,
    entries: Vec<Entry>,
    /// One for each entry.
    own_reports: Vec<OwnReport>,
    terminals: Vec<OwnTerminal>,
    /// The report on all, if there are several.
    combined: Option<(Summary, Document)>,
    report: Report,
    values: ValuesFile,
    with_png: bool,
}

/// Creates the report of some result directories without writing it to files. The summary and the
/// latency tables show these `percentiles`, or if there are none, the suite's or the defaults.
///
/// # Errors
/// If a directory cannot be read.
pub fn draft(arguments: &Arguments, percentiles: &[Percentile]) -> Result<Draft, AnalysisError> {
    let Outline { whole, entries, .. } = Outline::read(arguments, percentiles)?;
    let contexts: Vec<Context<'_>> = entries.par_iter().map(Entry::context).collect();
    let with_contexts = || entries.par_iter().zip(&contexts);
    let own_reports = with_contexts().map(|(entry, context)| OwnReport::new(entry, context));
    let values = with_contexts().map(|(entry, context)| {
        let has_prefix = entries.len() > 1 && entry.part.is_experiment();
        let prefix = has_prefix.then(|| entry.name.macro_prefix());
        Values::new(context, prefix, &entry.findings(context))
    });
    let (own_reports, values): (Vec<_>, Vec<_>) =
        rayon::join(|| own_reports.collect(), || values.collect());
    let keyed: Vec<_> = own_reports.iter().map(OwnReport::keyed).collect();
    let of_several = (entries.len() > 1).then(|| Context::new(&whole));
    let combine = || {
        let combined = of_several.as_ref().map(|context| {
            let summary = combined::summary(context, &own_reports);
            let document = combined::document(&whole, &summary, &entries, &own_reports);
            (summary, document)
        });
        let document = combined.as_ref().map(|(_, document)| document);
        let markdown = markdown::markdown(document.unwrap_or(&own_reports[0].document));
        (combined, markdown)
    };
    let terminals = (&contexts, &own_reports).into_par_iter();
    let terminals =
        terminals.map(|(context, report)| OwnTerminal::new(context, report, of_several.is_none()));
    let (values, ((combined, markdown), terminals)) = rayon::join(
        || values::file(of_several.as_ref().unwrap_or(&contexts[0]), &values, &keyed),
        || rayon::join(combine, || terminals.collect::<Vec<_>>()),
    );
    let terminal = match &combined {
        Some((summary, document)) => {
            combined::terminal::details(&whole, summary, document, &own_reports, &terminals)
        }
        None => terminals[0].details.clone(),
    };
    drop((contexts, of_several));
    Ok(Draft {
        whole,
        entries,
        own_reports,
        terminals,
        combined,
        report: Report { markdown, terminal },
        values,
        with_png: false,
    })
}

impl Draft {
    /// Chooses whether the plots are written as PNG too.
    pub fn with_png(self, with_png: bool) -> Draft {
        Draft { with_png, ..self }
    }

    /// Returns the highest rates of several searches, for a terminal.
    pub fn capacity(&self) -> Option<String> {
        let table = self.document().table(TableId::Capacity)?;
        Some(table.text_with_notes())
    }

    /// Returns the texts of the report.
    pub fn report(&self) -> &Report {
        &self.report
    }

    /// Returns the summary of the results.
    pub fn summary(&self) -> &Summary {
        match &self.combined {
            Some((summary, _)) => summary,
            None => &self.own_reports[0].summary,
        }
    }

    fn document(&self) -> &Document {
        match &self.combined {
            Some((_, document)) => document,
            None => &self.own_reports[0].document,
        }
    }

    /// Says which names of experiments have no effect, and whether `values.tex` is too large for TeX.
    pub fn notes(&self) -> Vec<String> {
        [self.whole.ignored_names(), self.values.notes.clone()].concat()
    }

    /// Returns the summary as the commands print it: with a second table, and with ANSI escape
    /// sequences for bold and colour. `end` has the last lines.
    pub fn styled_summary(&self, end: &str) -> String {
        match &self.own_reports[..] {
            [only] => only.summary.styled(&self.terminals[0].layout, end),
            several => combined::terminal::styled(
                &self.whole,
                self.summary(),
                several,
                &self.terminals,
                end,
            ),
        }
    }

    /// Returns the whole report as one JSON document. `docs/reference/json.md` describes it.
    ///
    /// # Errors
    /// If a `runs.csv` is not empty but has no readable run.
    pub fn json(&self) -> Result<String, AnalysisError> {
        self.whole.check_readable()?;
        let entries = zip(&self.entries, &self.own_reports);
        let experiments = entries.map(|(entry, own)| json::Experiment {
            name: &own.name,
            findings: &own.findings,
            context: entry.context(),
        });
        Ok(json::report_json(
            &self.whole,
            &experiments.collect::<Vec<_>>(),
            self.document(),
            self.summary(),
        ))
    }

    /// Writes the report's files into `out`, which is created if necessary. Removes tables and
    /// plots of an earlier report that this one does not have.
    ///
    /// # Errors
    /// If a directory cannot be created, or a file cannot be written or removed. Nothing changes if
    /// a `runs.csv` is not empty but has no readable run, if a file that is not from a report is in
    /// the way, or if the existing report has runs that can no longer be read.
    pub fn write(&self, out: &Path) -> Result<(), AnalysisError> {
        let runs = self.entries.iter().flat_map(|entry| &entry.data.runs);
        earlier::may_replace(&self.whole, runs, out)?;
        files::write(
            self.document(),
            &self.report.markdown,
            &self.values.text,
            self.with_png,
            out,
        )
    }
}
