//! Turns the labels of rows into lines above these rows, where they need no column.

use std::iter::zip;

use super::content::{Content, sixths};
use super::grid::GridColumn;
use crate::lists::grouped_by;
use crate::report::document::UNKNOWN;

/// A line with more labels names only those that differ from the most common value.
const MAX_LISTED_LABELS: usize = 4;

/// Values that many settings have.
const BARE_WORDS: [&str; 3] = ["none", "on", "off"];

/// Separates the parts of a heading.
const PART_END: &str = ";";

/// Each heading is a list of parts.
#[derive(Default)]
pub(super) struct RowHeadings {
    /// Says in the table's head what the lines hold.
    pub(super) legend: Vec<Content>,
    /// The heading of each row. Without any, the list is empty.
    pub(super) by_row: Vec<Vec<Content>>,
}

impl RowHeadings {
    pub(super) fn new(labels: &[&GridColumn], row_count: usize) -> RowHeadings {
        match labels.len() {
            0 => RowHeadings::default(),
            1..=MAX_LISTED_LABELS => RowHeadings::listed(labels, row_count),
            _ => RowHeadings::differences(labels, row_count),
        }
    }

    /// A number or a word such as `none` would say nothing alone, so it gets the name of its column.
    fn listed(labels: &[&GridColumn], row_count: usize) -> RowHeadings {
        let heading = |row: usize| {
            let known = labels.iter().filter(|label| !label.cells[row].is_dash());
            let parts = known.map(|label| match &label.cells[row] {
                cell if cell.is_numeral() || BARE_WORDS.contains(&&*cell.text) => {
                    named(label, cell)
                }
                cell => cell.clone(),
            });
            or_dash(parts.collect())
        };
        RowHeadings {
            legend: labels.iter().map(|label| label.title.clone()).collect(),
            by_row: (0..row_count).map(heading).collect(),
        }
    }

    fn differences(labels: &[&GridColumn], row_count: usize) -> RowHeadings {
        let mut legend = Vec::new();
        let mut by_row = vec![Vec::new(); row_count];
        for (nth, label) in labels.iter().enumerate() {
            let unmarked = label.cells.iter().filter(|cell| cell.symbols.is_empty());
            let equal = grouped_by(unmarked, |cell| cell.text.clone());
            let usual = equal.iter().max_by_key(|cells| cells.len());
            // The first label, and one that no two rows share, has no usual value.
            let usual = usual.filter(|cells| cells.len() > 1 && nth > 0);
            let usual = usual.map(|cells| cells[0]);
            legend.extend(usual.map(|cell| named(label, cell)));
            for (heading, cell) in by_row.iter_mut().zip(&label.cells) {
                if usual != Some(cell) {
                    heading.push(named(label, cell));
                }
            }
        }
        if let Some(first) = legend.first_mut() {
            *first = Content::plain("Unless stated").then(", ", first);
        }
        RowHeadings { legend, by_row }
    }

    /// Whether a row has another heading than the one before it.
    pub(super) fn changes_at(&self, row: usize) -> bool {
        !self.by_row.is_empty() && (row == 0 || self.by_row[row] != self.by_row[row - 1])
    }
}

fn named(label: &GridColumn, cell: &Content) -> Content {
    label.title.then(": ", cell)
}

/// Without a line of its own, a row would seem to belong to the heading above.
fn or_dash(parts: Vec<Content>) -> Vec<Content> {
    if parts.is_empty() {
        return vec![Content::plain(UNKNOWN)];
    }
    parts
}

/// The parts of a heading, broken into lines. A short part is not broken. Lines are counted far more
/// often than they are written, so it has no LaTeX yet.
pub(super) struct Lines<'a> {
    parts: &'a [Content],
    /// The words of each part that may be broken.
    words: Vec<Option<Vec<String>>>,
    /// For each word or whole part, whether it begins a line.
    begins_line: Vec<bool>,
}

impl<'a> Lines<'a> {
    pub(super) fn new(parts: &'a [Content], max_width: usize) -> Self {
        let is_long = |part: &Content| part.width() > max_width / 2;
        let words = |part: &Content| is_long(part).then(|| part.word_by_word(max_width));
        let words: Vec<Option<Vec<String>>> = parts.iter().map(words).collect();
        let width = |(sixths, symbol_count): (usize, usize)| sixths.div_ceil(6) + symbol_count;
        let mut begins_line = Vec::new();
        let mut line = None;
        for (nth, (part, words)) in zip(parts, &words).enumerate() {
            let mut pieces = match words {
                Some(words) => words.iter().map(|word| (sixths(word), 0)).collect(),
                None => vec![(part.sixths, 0)],
            };
            match pieces.last_mut() {
                Some((last, _)) if nth + 1 < parts.len() => *last += sixths(PART_END),
                Some((_, symbol_count)) => *symbol_count = part.symbol_count,
                None => {}
            }
            for piece in pieces {
                let continued = line.filter(|line| width(*line) + width(piece) < max_width);
                let before = continued.map_or(0, |(line, _)| line + sixths(" "));
                begins_line.push(continued.is_none());
                line = Some((before + piece.0, piece.1));
            }
        }
        Lines {
            parts,
            words,
            begins_line,
        }
    }

    pub(super) fn count(&self) -> usize {
        self.begins_line.iter().filter(|begins| **begins).count()
    }

    pub(super) fn contents(&self) -> Vec<Content> {
        let mut pieces: Vec<Content> = Vec::new();
        for (part, words) in zip(self.parts, &self.words) {
            if let Some(last) = pieces.last_mut() {
                *last = last.then(PART_END, &Content::default());
            }
            match words {
                Some(words) => pieces.extend(part.divided_into(words)),
                None => pieces.push(part.clone()),
            }
        }
        let mut lines: Vec<Content> = Vec::new();
        for (piece, begins_line) in zip(pieces, &self.begins_line) {
            match lines.last_mut() {
                Some(line) if !begins_line => *line = line.then(" ", &piece),
                _ => lines.push(piece),
            }
        }
        lines
    }
}
