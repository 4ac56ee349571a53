//! Builds the summary of a report, which is the same in all output formats.
//!
//! | file | contents |
//! |---|---|
//! | `verdict.rs` | whether the replicas kept what was acknowledged |
//! | `rows.rs` | the compared configurations |
//! | `facts.rs` | the conditions of the rows, and how to read them |
//! | `backlog.rs` | the note on a backlog that drained through few connections |
//! | `layout.rs` | the further tables and sentences of a printed summary |

mod backlog;
mod facts;
mod layout;
mod rows;
mod verdict;

pub(crate) use facts::{Fact, Label, facts};
pub(crate) use layout::Layout;
pub(crate) use rows::Milliseconds;
pub use rows::Row;
pub(crate) use rows::groups;
use serde::Serialize;
pub(crate) use verdict::{verdict, verdict_of_experiments};

use super::answers::{Answer, Question};
use super::{topics, warnings};
use crate::report::context::Context;
use crate::report::document::{Table, Text};
use crate::report::wording::notes::shown;

/// The answer of a report in short: a verdict, a table, and one sentence for each question.
///
/// As JSON, numbers have all measured digits, and unknown values are `null`.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Summary {
    /// Whether the replicas kept every acknowledged message; `None` if nobody checked.
    pub consistent: Option<bool>,
    /// The same as a sentence, with the number of runs that were checked.
    pub verdict: String,
    /// Problems that readers must not overlook, for example invalid runs.
    pub warnings: Vec<String>,
    /// The compared configurations: one curve of the swept setting after the other.
    pub rows: Vec<Row>,
    /// One sentence for each question that the data answers.
    pub answers: Vec<Answer>,
    /// How to read the rows, and under which conditions they were measured.
    pub notes: Vec<String>,
}

impl Summary {
    pub(crate) fn new(context: &Context<'_>) -> Self {
        let verdict = verdict(context);
        let warnings = warnings::marked_sentences(context).into_iter();
        let rows = rows::rows(context);
        Summary {
            consistent: verdict.consistent,
            verdict: verdict.headline.content(),
            warnings: warnings.map(|text| text.terminal()).collect(),
            notes: facts(context, &rows).iter().map(Fact::sentence).collect(),
            rows,
            answers: topics::answers(context),
        }
    }

    /// Returns the rows as a table.
    pub(crate) fn table(&self, context: &Context<'_>) -> Table {
        let shown = groups(context).into_iter().map(|one| shown(&[], &[one]));
        Table {
            shown_by_row: shown.enumerate().collect(),
            caption: Text::plain(self.notes.join(" "))
                .printed_as([])
                .then(facts::short_form(context, &self.rows)),
            ..rows::table(&self.rows)
        }
    }

    /// Returns the answers to a question.
    pub(crate) fn answers_to(&self, question: Question) -> impl Iterator<Item = &str> {
        let answers = self.answers.iter();
        let found = answers.filter(move |answer| answer.question == question);
        found.map(|answer| answer.text.as_str())
    }
}
