//! The tables and values that an author can quote. They are those of each experiment's own report,
//! whose tables may have more rows and columns than the paper's.

use std::borrow::Cow;

use rayon::prelude::*;

use super::generated::GeneratedFile;
use crate::report::context::Context;
use crate::report::document::Document;
use crate::report::keys::Configurations;
use crate::report::outline::{Entry, Outline, PartReport};
use crate::report::output::values::{KeyedReport, Values, key_comments};
use crate::report::sections::compose::{Plots, compose};
use crate::report::sections::summary::Summary;
use crate::report::wording::precedence::has_built_in_suite;

/// The tables of one experiment.
pub(super) struct Tables<'r> {
    id: &'r str,
    document: Cow<'r, Document>,
    is_built_in_suite: bool,
    configurations: Configurations,
}

impl<'r> Tables<'r> {
    /// Composes the report, unless the paper has its `document` already.
    fn new(entry: &'r Entry, context: &Context<'_>, document: Option<&'r Document>) -> Self {
        let composed = || Cow::Owned(compose(context, &Summary::new(context), Plots::Omitted));
        Tables {
            id: &entry.name.id,
            document: document.map_or_else(composed, Cow::Borrowed),
            is_built_in_suite: has_built_in_suite(context),
            configurations: Configurations::new(context),
        }
    }

    pub(super) fn keyed(&self) -> KeyedReport<'_> {
        KeyedReport {
            id: self.id,
            document: &self.document,
            is_built_in_suite: self.is_built_in_suite,
            configurations: &self.configurations,
        }
    }

    /// Lists the keys for `\TelegraftValue` at the end of the experiment's tables.
    pub(super) fn append_keys(&self, files: &mut [GeneratedFile]) {
        for table in self.document.tables() {
            let name = format!("{}/table-{}.tex", self.id, table.name);
            if let Some(file) = files.iter_mut().find(|file| file.name == name) {
                let comments = key_comments(self.id, table, self.is_built_in_suite);
                file.content.extend_from_slice(comments.as_bytes());
            }
        }
    }
}

/// Returns the tables and the values of each entry, for which there is a context. `shown` has the
/// paper's reports. `has_pieces` says whether any experiment has files of its own.
pub(super) fn of_entries<'r>(
    outline: &'r Outline,
    contexts: &'r [Context<'r>],
    shown: &[&'r PartReport<'r>],
    has_pieces: bool,
) -> (Vec<Tables<'r>>, Vec<Values<'r>>) {
    let has_prefixes = outline.entries.len() > 1 || has_pieces;
    let quotable = |(entry, context): (&'r Entry, &'r Context<'r>)| {
        let has_prefix = has_prefixes && entry.part.is_experiment();
        let prefix = has_prefix.then(|| entry.name.macro_prefix());
        let same = shown.iter().find(|report| omits_nothing(report, context));
        let context = same.map_or(context, |report| &report.context);
        rayon::join(
            || Tables::new(entry, context, same.map(|report| &report.document)),
            || Values::new(context, prefix, &entry.findings(context)),
        )
    };
    (&outline.entries, contexts)
        .into_par_iter()
        .map(quotable)
        .unzip()
}

/// Whether a report of the paper is that of an entry's `context`. It is if both have the same single
/// directory, and the paper has dropped none of its results.
fn omits_nothing(report: &PartReport<'_>, context: &Context<'_>) -> bool {
    let contents = |context: &Context<'_>| {
        let data = context.data;
        let [source] = &data.sources[..] else {
            return None;
        };
        let counts = [
            data.runs.len(),
            data.stress.len(),
            data.situations.len(),
            data.failed_audits.len(),
            data.unused.len(),
            source.failed.len(),
            source.repeated.len(),
        ];
        let is_alone = context.comparison.is_none() && data.subject_data.is_none();
        is_alone.then(|| (source.position, data.subject.clone(), counts))
    };
    let own = contents(context);
    own.is_some() && report.directories.len() == 1 && own == contents(&report.context)
}
