//! The reports in which a write-up looks its markers up.

use std::iter::zip;
use std::path::PathBuf;

use telegraft_formats::results::Percentile;

use super::document::Document;
use super::outline::EntryKind;
use super::wording::precedence::Precedence;
use super::{Arguments, draft};
use crate::AnalysisError;
use crate::input::data::Data;
use crate::lists::distinct;

/// A report, and those of its experiments.
pub(crate) struct Quotable {
    pub(crate) document: Document,
    pub(crate) precedence: Precedence,
    /// As the user gave them.
    pub(crate) directories: Vec<PathBuf>,
    /// Each as if no other had been given. There are none, or several.
    pub(crate) experiments: Vec<Quotable>,
}

impl Quotable {
    pub(crate) fn new(document: Document) -> Quotable {
        Quotable {
            document,
            precedence: Precedence::None,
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
        let draft = draft(arguments, percentiles)?;
        draft.outline.whole.check_readable()?;
        let mut entries = Vec::new();
        for (entry, own) in zip(&draft.outline.entries, draft.own_reports) {
            let data = &*entry.data;
            let mut quotable = Quotable {
                precedence: own.precedence,
                directories: paths(data, 0..data.sources.len()),
                ..Quotable::new(own.document)
            };
            // ⚠ The first directory decides the answers to the questions, but not what a key means.
            let answering = data.experiments();
            if entry.kind == EntryKind::Questions && answering.len() > 1 {
                for experiment in answering {
                    let alone = Arguments::unnamed(&paths(data, experiment.directories));
                    quotable
                        .experiments
                        .push(Quotable::read(&alone, percentiles)?);
                }
            }
            entries.push(quotable);
        }
        Ok(match draft.combined {
            Some((_, document)) => Quotable {
                experiments: entries,
                ..Quotable::new(document)
            },
            None => entries.remove(0),
        })
    }
}

fn paths(data: &Data, directories: impl IntoIterator<Item = usize>) -> Vec<PathBuf> {
    let sources = directories.into_iter().map(|at| &data.sources[at]);
    distinct(sources.map(|source| source.search_directory().unwrap_or(&source.path).to_owned()))
}
