//! The report of one experiment, as if no other had been given.

use crate::report::document::Document;
use crate::report::outline::{Entry, EntryKind};
use crate::report::output::terminal;
use crate::report::sections::compose::compose;
use crate::report::sections::finding::{self, Form};
use crate::report::sections::summary::{Layout, Summary};
use crate::report::wording::context::Context;
use crate::report::wording::precedence::Precedence;

/// The list of experiments has this many answers to the questions. Their section has all.
const MAX_ANSWERS: usize = 3;

#[derive(Debug)]
pub(crate) struct OwnReport {
    /// The experiment's name, as the user spelled it.
    pub(crate) name: String,
    pub(crate) is_search: bool,
    pub(crate) precedence: Precedence,
    pub(crate) summary: Summary,
    pub(crate) document: Document,
    /// Its result in short, for a list of experiments. There is at least one text.
    pub(crate) findings: Vec<String>,
}

impl OwnReport {
    pub(crate) fn new(entry: &Entry, context: &Context<'_>) -> OwnReport {
        let summary = Summary::new(context);
        OwnReport {
            name: entry.name.readable.clone(),
            is_search: context.data.has_search(),
            precedence: Precedence::of_results(context),
            document: compose(context, &summary),
            findings: short_findings(entry, context, &summary),
            summary,
        }
    }

    /// Returns the name, and what was measured.
    pub(crate) fn title(&self) -> String {
        match &self.document.headline {
            Some(headline) => format!("{}: {headline}", self.name),
            None => self.name.clone(),
        }
    }
}

/// What only a terminal shows of an [`OwnReport`].
#[derive(Debug)]
pub(crate) struct OwnTerminal {
    pub(crate) layout: Layout,
    /// What `--details` prints.
    pub(crate) details: String,
}

impl OwnTerminal {
    pub(crate) fn new(context: &Context<'_>, report: &OwnReport) -> OwnTerminal {
        OwnTerminal {
            layout: Layout::new(context, &report.summary, &report.document),
            details: terminal::terminal(context, &report.document),
        }
    }
}

fn short_findings(entry: &Entry, context: &Context<'_>, summary: &Summary) -> Vec<String> {
    if entry.kind == EntryKind::Questions {
        let answers = summary.answers.iter().take(MAX_ANSWERS);
        let answers: Vec<String> = answers.map(|answer| answer.text.clone()).collect();
        // Stress runs have only their verdict.
        return match answers[..] {
            [] => vec![summary.verdict.clone()],
            _ => answers,
        };
    }
    vec![match &finding::findings(context)[..] {
        [] => "There is no valid run.".to_owned(),
        all => finding::paragraph_in(Form::Short, &all[..1], &[]),
    }]
}
