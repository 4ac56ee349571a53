//! The notes of a table that is handed in: three short lines, and the rest for a comment.
//!
//! A caption only defines columns, so it is not printed. ⚠ A note is printed whole, unless it has a
//! short form. So no new note can get lost.

use super::doubts::{Doubt, reasons};
use super::flags::symbol_rank;
use super::{BEYOND_TIMEOUT, Cell, ColumnKind, Flag, ShortNote, Table, Text};
use crate::groups::distortion::Distortion;
use crate::lists::{distinct, grouped_by};
use crate::prose::{capitalized, join_non_empty, text_if};

/// The explanation of † names at most this many causes.
const MAX_NAMED_CAUSES: usize = 2;

/// For a table whose latencies are not percentiles of all operations.
pub(crate) const GEOMETRIC_MEANS: &str = "Latencies are geometric means over trials.";

/// What a table prints below its last row.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct ShortNotes {
    pub(crate) set_up: String,
    pub(crate) trials: String,
    pub(crate) marks: Vec<Mark>,
    /// The other facts that change what a value means.
    pub(crate) caveats: Vec<Text>,
}

/// A kind of mark that some cells have.
#[derive(Debug, PartialEq)]
pub(crate) struct Mark {
    pub(crate) symbol: char,
    /// A sentence without its full stop.
    pub(crate) reason: String,
}

impl Table {
    pub(crate) fn short_notes(&self) -> ShortNotes {
        let mut printed = self.caption.short_notes().unwrap_or_default().to_vec();
        let mut caveats = self.bounds();
        for note in self.all_notes() {
            match note.short_notes() {
                Some(short) => printed.extend_from_slice(short),
                None => caveats.push(note),
            }
        }
        let mut set_up = Vec::new();
        let mut trials = Vec::new();
        for note in printed {
            match note {
                ShortNote::SetUp(text) => set_up.push(text),
                ShortNote::Trials(text) => trials.push(text),
                ShortNote::Caveat(text) => caveats.push(Text::plain(text)),
            }
        }
        caveats.retain(|caveat| !caveat.content().is_empty());
        let equal_caveats = grouped_by(caveats, Text::content).into_iter();
        ShortNotes {
            set_up: join_non_empty(distinct(set_up), " "),
            trials: join_non_empty(distinct(trials), " "),
            marks: self.marks(),
            caveats: equal_caveats.map(|mut same| same.swap_remove(0)).collect(),
        }
    }

    /// Prints a fact of the caption that changes what a value means.
    pub(crate) fn print_caveat(&mut self, caveat: &str) {
        let printed = Text::default().printed_as([ShortNote::Caveat(caveat.to_owned())]);
        self.caption = std::mem::take(&mut self.caption).then(printed);
    }

    /// Returns the caption, the notes and the conditions in full.
    pub(crate) fn whole_notes(&self) -> Vec<Text> {
        let mut texts = vec![self.caption.clone()];
        texts.extend(self.all_notes());
        let conditions = &self.conditions;
        texts.push(Text::plain(text_if(
            !conditions.is_empty(),
            format!("Conditions: {conditions}."),
        )));
        texts.retain(|text| !text.content().is_empty());
        texts
    }

    /// Returns the sentences that define the columns.
    pub(crate) fn definitions(&self) -> Vec<Text> {
        let notes = self.notes.iter();
        let notes = notes.filter(|note| note.short_notes().is_some());
        let texts = [&self.caption].into_iter().chain(notes);
        let definitions = texts.map(|text| text.definitions().trim_start());
        definitions
            .filter(|text| !text.content().is_empty())
            .collect()
    }

    /// Names the cells that have this symbol: by their row, and by their column too if the row has
    /// cells with only other symbols.
    pub(crate) fn cells_with(&self, symbol: char) -> Vec<String> {
        let mut names = Vec::new();
        for row in &self.rows {
            let marked = (0..row.len()).filter(|at| !row[*at].symbols().is_empty());
            let (own, others): (Vec<usize>, Vec<usize>) =
                marked.partition(|at| row[*at].symbols().contains(&symbol));
            for at in own {
                let needs_column = !others.is_empty() && at >= self.label_columns();
                let column = text_if(needs_column, self.columns[at].header.to_string());
                names.push(join_non_empty([self.row_label(row), column], ", "));
            }
        }
        distinct(names)
    }

    fn row_label(&self, row: &[Cell]) -> String {
        let labels = self.columns.iter().zip(row).take(self.label_columns());
        let known = labels.filter(|(_, cell)| **cell != Cell::Unknown);
        let phrases = known.map(|(column, cell)| match cell.unmarked() {
            Cell::Number(number) => format!("{} {number}", column.header),
            cell => cell.shown(),
        });
        join_non_empty(phrases, ", ")
    }

    fn marks(&self) -> Vec<Mark> {
        let flags = distinct(self.rows.iter().flatten().flat_map(Cell::flags));
        let mark = |flags: Vec<Flag>| Mark {
            symbol: flags[0].symbol().expect("a cell lists no other flags"),
            reason: capitalized(&reason(&flags)),
        };
        let by_symbol = grouped_by(flags, |flag| flag.symbol()).into_iter();
        let mut marks: Vec<Mark> = by_symbol.map(mark).collect();
        marks.sort_by_key(|mark| symbol_rank(mark.symbol));
        marks
    }

    /// Explains the signs of the values that are only bounds.
    fn bounds(&self) -> Vec<Text> {
        let labels = self.label_columns();
        let rows = self.rows.iter();
        let cells = rows.flat_map(|row| self.columns.iter().zip(row).skip(labels));
        let values = cells.filter(|(column, _)| column.kind == ColumnKind::Number);
        let explanations = values.filter_map(|(_, cell)| match &*cell.without_marks() {
            Cell::BeyondTimeout => Some(format!("{BEYOND_TIMEOUT}: failed or beyond the timeout.")),
            cell => Some(format!("{}: lower bound.", cell.lower_bound_sign()?)),
        });
        let explanations = distinct(explanations).into_iter();
        explanations.map(Text::plain).collect()
    }
}

/// Words the flags that share a symbol.
fn reason(flags: &[Flag]) -> String {
    let distortions = distinct(flags.iter().filter_map(|flag| flag.distortion()));
    let mut phrases = match distortions[..] {
        [Distortion::Disturbance(_), ..] if distortions.len() > MAX_NAMED_CAUSES => {
            vec!["may be distorted".to_owned()]
        }
        _ => reasons(&distortions.into_iter().map(Doubt::from).collect::<Vec<_>>()),
    };
    let others = flags.iter().filter(|flag| flag.distortion().is_none());
    phrases.extend(others.map(|flag| match flag {
        Flag::FewSamples => format!("{flag}, so the maximum"),
        _ => flag.to_string(),
    }));
    let concerns_baseline = flags
        .iter()
        .any(|flag| matches!(flag, Flag::DistortedReference(_)));
    phrases.join(", or ") + &text_if(concerns_baseline, " (the value or its baseline)")
}
