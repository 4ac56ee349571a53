//! The notes on values: what a reader must know about a value, although nothing went wrong.
//!
//! An output declares what it shows, and [`Shown::notes`] returns its notes. `kinds.rs` has the
//! rule and the words of each kind.

mod kinds;

use std::collections::HashSet;

pub(crate) use kinds::{MIN_STEAL, NoteKind, RowFacts, steal_amount};
use strum::VariantArray;

use super::{ShortNote, Table, Text};
use crate::groups::metric::Metric;
use crate::prose::capitalized;

/// The kinds of outputs. A few notes would be false in one, or repeat it.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) enum OutputKind {
    /// A table from `query/`, or a value that a write-up quotes.
    Table,
    /// A plot from `query/`.
    Plot,
    /// A plot over time from `query/`. It shows an outage as a gap.
    Timeline,
    /// A table or summary that a section builds. Its columns and caption give the timeouts.
    #[default]
    SectionTable,
    /// A plot that a section builds.
    SectionPlot,
    /// The table of effects, or that of `compare`.
    Comparison,
    /// A sentence with values that is read without a table.
    Finding,
    /// A sentence beside its table.
    Answer,
    /// The caveats that go with a table into the paper.
    Caveats,
}

/// A note on some values.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Note {
    pub(crate) kind: NoteKind,
    /// Whole sentences without the last full stop.
    pub(crate) long: String,
    /// A phrase, if a plot would mislead without the note.
    pub(crate) short: Option<String>,
}

impl Note {
    pub(crate) fn sentence(&self) -> String {
        capitalized(&self.long) + "."
    }

    /// Returns the short wording as a sentence, if there is one, and else the long one.
    pub(crate) fn short_sentence(&self) -> String {
        capitalized(self.short.as_ref().unwrap_or(&self.long)) + "."
    }

    /// Returns the short wording, if a plot has it on a line of its own and not in its subtitle.
    pub(crate) fn footnote(&self) -> Option<String> {
        use NoteKind::{CpuLimit, OtherDirectory, OtherMachine};
        let has_own_line = matches!(self.kind, OtherMachine | OtherDirectory | CpuLimit);
        self.short.clone().filter(|_| has_own_line)
    }

    pub(crate) fn text(&self) -> Text {
        let text = match self.kind {
            NoteKind::OtherMachine => Text::warning(self.sentence()),
            _ => Text::plain(self.sentence()),
        };
        let phrase = self.below_table();
        text.printed_as(phrase.map(|phrase| ShortNote::Caveat(capitalized(phrase) + ".")))
    }
}

/// The metrics and the configurations of an output, including the baselines of its ratios.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Shown {
    pub(crate) metrics: Vec<Metric>,
    pub(crate) rows: Vec<RowFacts>,
}

impl Shown {
    pub(crate) fn notes(&self, output: OutputKind) -> Vec<Note> {
        let kinds = NoteKind::VARIANTS.iter();
        kinds
            .filter(|kind| kind.concerns(&self.metrics, output))
            .filter_map(|kind| kind.note(self.rows.iter()))
            .collect()
    }
}

impl Table {
    /// Declares the configurations of the next row, and its metric if its columns have none.
    pub(crate) fn showing(&mut self, shown: Shown) -> &mut Table {
        self.shown_by_row.push((self.rows.len(), shown));
        self
    }

    /// Returns the notes on the table's values. Many outputs drop columns, and so their notes.
    pub(crate) fn value_notes(&self) -> Vec<Note> {
        if self.facts.is_empty() {
            return Vec::new();
        }
        let kinds = NoteKind::VARIANTS.iter();
        kinds.filter_map(|kind| self.value_note(*kind)).collect()
    }

    /// Judges only the configurations of which the table shows a metric that the note concerns.
    fn value_note(&self, kind: NoteKind) -> Option<Note> {
        let of_columns: Vec<Metric> = self.columns.iter().filter_map(|one| one.metric).collect();
        let concerns_all = kind.concerns(&of_columns, self.output);
        let rows = self.shown_by_row.iter().map(|(_, row)| row);
        let concerned = rows.filter(|row| kind.concerns(&row.metrics, self.output));
        let ids: HashSet<_> = concerned
            .flat_map(|row| &row.rows)
            .map(|one| &one.id)
            .collect();
        let facts = self.facts.iter();
        kind.note(facts.filter(|one| concerns_all || ids.contains(&one.id)))
    }

    /// Returns the notes on one value. If its row declares nothing, a metric gets those of all rows.
    pub(crate) fn notes_on_cell(&self, row: usize, column: usize) -> Vec<Note> {
        let is_interval = self.columns[column].is_confidence_interval;
        let column = &self.columns[column - usize::from(is_interval)];
        let declared = self.shown_by_row.iter().find(|(at, _)| *at == row);
        let mut shown = declared.map_or_else(Shown::default, |(_, shown)| shown.clone());
        if let Some(metric) = column.metric {
            // Only the row says whether a percentile is one of deliveries.
            shown.metrics.retain(|one| *one == Metric::DeliveryLatency);
            shown.metrics.push(metric);
            if declared.is_none() {
                shown.rows.clone_from(&self.facts);
            }
        }
        shown.notes(OutputKind::Table)
    }

    /// Turns the wanted notes on values into texts of the table, and drops the others.
    pub(crate) fn fix_value_notes(&mut self, is_wanted: impl FnMut(&Note) -> bool) {
        let notes = self.value_notes().into_iter().filter(is_wanted);
        self.notes.extend(notes.map(|note| note.text()));
        self.facts.clear();
    }
}
