//! The reports in which a write-up looks its markers up.

use std::iter::zip;
use std::path::PathBuf;

use rayon::prelude::*;
use telegraft_formats::results::Percentile;

use super::document::{Document, Table};
use super::outline::{Entry, EntryKind, Outline};
use super::own::OwnReport;
use super::wording::context::{Context, MAIN_CLUSTER_SIZE};
use super::wording::precedence::Precedence;
use super::{Arguments, combined};
use crate::AnalysisError;
use crate::input::data::Data;
use crate::lists::distinct;

/// A report, and those of its experiments.
pub(crate) struct Quotable {
    pub(crate) document: Document,
    /// The NAME of its experiment. The results that answer the questions have none.
    pub(crate) name: Option<String>,
    /// The highest of its configurations.
    pub(crate) precedence: Precedence,
    /// Where the command line has its main configurations, or else its first directory.
    pub(crate) position: usize,
    /// The workload and the system of each main configuration, as tables name them.
    main_names: Vec<[String; 2]>,
    /// As the user gave them.
    pub(crate) directories: Vec<PathBuf>,
    /// Each as if no other had been given. There are none, or several.
    pub(crate) experiments: Vec<Quotable>,
}

impl Quotable {
    pub(crate) fn new(document: Document) -> Quotable {
        Quotable {
            document,
            name: None,
            precedence: Precedence::None,
            position: 0,
            main_names: Vec::new(),
            directories: Vec::new(),
            experiments: Vec::new(),
        }
    }

    /// # Errors
    /// If the results cannot be read.
    pub(crate) fn read(
        arguments: &Arguments,
        percentiles: &[Percentile],
    ) -> Result<Quotable, AnalysisError> {
        let outline = Outline::read(arguments, percentiles)?;
        outline.whole.check_readable()?;
        let report_on = |entry: &Entry| {
            let context = entry.context();
            (OwnReport::new(entry, &context), Main::new(&context))
        };
        let (reports, mains): (Vec<_>, Vec<_>) = outline.entries.par_iter().map(report_on).unzip();
        let combined = (reports.len() > 1).then(|| {
            let whole = Context::new(&outline.whole);
            let summary = combined::summary(&whole, &reports);
            combined::document(&whole, &summary, &outline.entries, &reports)
        });
        let mut entries = Vec::new();
        for (entry, (own, main)) in zip(&outline.entries, zip(reports, mains)) {
            let data = &*entry.data;
            let directories: Vec<usize> = (0..data.sources.len()).collect();
            let mut quotable = Quotable {
                name: (entry.kind != EntryKind::Questions).then(|| entry.name.id.clone()),
                precedence: own.precedence,
                position: main.position.unwrap_or(data.first_position(&directories)),
                main_names: main.names,
                directories: paths(data, directories),
                ..Quotable::new(own.document)
            };
            // ⚠ The first directory decides the answers to the questions, but not what a key means.
            let answering = data.experiments();
            if entry.kind == EntryKind::Questions && answering.len() > 1 {
                for experiment in answering {
                    let alone = Arguments::unnamed(&paths(data, experiment.directories));
                    let report = Quotable::read(&alone, percentiles)?;
                    quotable.experiments.push(Quotable {
                        name: None,
                        position: experiment.position,
                        ..report
                    });
                }
            }
            entries.push(quotable);
        }
        Ok(match combined {
            Some(document) => Quotable {
                experiments: entries,
                ..Quotable::new(document)
            },
            None => entries.remove(0),
        })
    }

    /// Whether a row of one of its tables names a main configuration of a built-in suite.
    pub(crate) fn is_main_row(&self, table: &Table, row: usize) -> bool {
        let cells = &table.rows[row][..table.name_columns()];
        let is_named = |name: &String| cells.iter().any(|cell| cell.unmarked().shown() == *name);
        // The summary has the replicas in a column of their own.
        if table.preferred_rows.contains(&row) {
            return self.precedence == Precedence::Main && is_named(&MAIN_CLUSTER_SIZE.to_string());
        }
        let mut main = self.main_names.iter();
        main.any(|names| names.iter().all(is_named))
    }
}

/// The main configurations of a built-in suite.
struct Main {
    names: Vec<[String; 2]>,
    /// An earlier directory with another system may be in the same report, and does not count.
    position: Option<usize>,
}

impl Main {
    fn new(context: &Context<'_>) -> Main {
        let main = context.select(|group| Precedence::of_group(context, group) == Precedence::Main);
        let names = main
            .iter()
            .map(|group| [group.config().workload.clone(), group.system()]);
        Main {
            names: names.collect(),
            position: main
                .iter()
                .map(|group| context.source(group).position)
                .min(),
        }
    }
}

/// Returns directories as the user gave them. The searches of one `find-max` count as one.
pub(super) fn paths(data: &Data, directories: impl IntoIterator<Item = usize>) -> Vec<PathBuf> {
    let sources = directories.into_iter().map(|at| &data.sources[at]);
    distinct(sources.map(|source| source.search_directory().unwrap_or(&source.path).to_owned()))
}
