//! The report of one experiment, as if no other had been given.

use telegraft_formats::results::{Environment, Testbed};

use crate::report::context::{Context, Design};
use crate::report::document::{Document, TableId};
use crate::report::keys::Configurations;
use crate::report::outline::Entry;
use crate::report::output::terminal;
use crate::report::output::values::{KeyedReport, key_comments};
use crate::report::sections::compose::{Plots, compose};
use crate::report::sections::finding::{self, Form, Suite};
use crate::report::sections::summary::{Layout, Summary};
use crate::report::wording::precedence::has_built_in_suite;

/// The list of experiments has this many answers of a built-in suite. Its section has all.
const MAX_ANSWERS: usize = 3;

#[derive(Debug)]
pub(crate) struct OwnReport {
    /// The experiment's name, as the user spelled it.
    pub(crate) name: String,
    /// The NAME in its files.
    pub(crate) id: String,
    pub(crate) is_search: bool,
    /// Whether a key that fits several rows means the main configuration.
    pub(crate) is_built_in_suite: bool,
    pub(crate) configurations: Configurations,
    /// The machine, the build and the hosts of each directory that has recorded them.
    pub(crate) machines: Vec<(Environment, Option<Testbed>)>,
    pub(crate) summary: Summary,
    pub(crate) document: Document,
    /// Its result in short, for a list of experiments. There is at least one text.
    pub(crate) findings: Vec<String>,
    /// The table with the numbers of a built-in suite's findings. Those of others are in the lead.
    pub(crate) answer_table: Option<TableId>,
}

impl OwnReport {
    pub(crate) fn new(entry: &Entry, context: &Context<'_>) -> OwnReport {
        let summary = Summary::new(context);
        let is_built_in_suite = has_built_in_suite(context);
        let (mut document, (configurations, findings)) = rayon::join(
            || compose(context, &summary, Plots::Drawn),
            || {
                (
                    Configurations::new(context),
                    short_findings(context, &summary),
                )
            },
        );
        document.edit_tables(&|table| {
            table.key_comments = key_comments(&entry.name.id, table, is_built_in_suite);
        });
        let sources = context.data.sources.iter();
        let machines =
            sources.filter_map(|one| Some((one.environment.clone()?, one.testbed.clone())));
        OwnReport {
            is_built_in_suite,
            machines: machines.collect(),
            name: entry.name.readable.clone(),
            is_search: context.data.has_search(),
            id: entry.name.id.clone(),
            configurations,
            document,
            answer_table: Suite::of(context).map(|suite| suite.table),
            findings,
            summary,
        }
    }

    pub(crate) fn keyed(&self) -> KeyedReport<'_> {
        KeyedReport {
            id: &self.id,
            document: &self.document,
            is_built_in_suite: self.is_built_in_suite,
            configurations: &self.configurations,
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
    pub(crate) fn new(context: &Context<'_>, report: &OwnReport, is_alone: bool) -> OwnTerminal {
        OwnTerminal {
            layout: Layout::new(context, &report.summary, &report.document, is_alone),
            details: terminal::terminal(context, &report.document),
        }
    }
}

fn short_findings(context: &Context<'_>, summary: &Summary) -> Vec<String> {
    if context.design == Design::Stress {
        return vec![summary.verdict.clone()];
    }
    let findings = finding::results(context);
    if findings.is_empty() {
        return vec!["There is no valid run.".to_owned()];
    }
    let count = Suite::of(context).map_or(1, |_| MAX_ANSWERS);
    let short = |one| finding::paragraph_in(Form::Short, one, &[]);
    findings.chunks(1).take(count).map(short).collect()
}
