//! Turns the labels of rows into lines above these rows, where they need no column.

use std::cell::OnceCell;

use super::content::{Content, SPACE_SIXTHS, sixths};
use super::grid::GridColumn;
use crate::lists::grouped_by;
use crate::report::document::UNKNOWN;

/// A line with more labels names only those that differ from the most common value.
const MAX_LISTED_LABELS: usize = 4;

/// Values that many settings have.
const BARE_WORDS: [&str; 3] = ["none", "on", "off"];

/// Separates the parts of a heading.
const PART_END: &str = ";";

/// The labels that become lines above rows. Each heading is a list of parts.
pub(super) struct RowHeadings<'a> {
    labels: Vec<&'a GridColumn>,
    row_count: usize,
    /// Whether each row has another heading than the one before it. Most shapes lose before that matters.
    changes: OnceCell<Vec<bool>>,
}

/// What one label adds to the headings.
#[derive(Clone)]
pub(super) struct HeadingParts {
    legend: Option<Content>,
    by_row: Vec<Option<Content>>,
    /// The rows whose part differs from that of the row before.
    changed_rows: Vec<usize>,
}

impl<'a> RowHeadings<'a> {
    pub(super) fn new(labels: Vec<&'a GridColumn>, row_count: usize) -> Self {
        RowHeadings {
            labels,
            row_count,
            changes: OnceCell::new(),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.labels.is_empty() || self.row_count == 0
    }

    fn lists_all(&self) -> bool {
        self.labels.len() <= MAX_LISTED_LABELS
    }

    /// ⚠ All shapes share a label's parts, so the first label must be the same in each.
    fn parts(&self, nth: usize) -> &'a HeadingParts {
        let label = self.labels[nth];
        if self.lists_all() {
            label.listed.get_or_init(|| HeadingParts::listed(label))
        } else {
            label
                .differences
                .get_or_init(|| HeadingParts::differences(label, nth == 0))
        }
    }

    /// Says in the table's head what the lines hold.
    pub(super) fn legend(&self) -> Vec<Content> {
        let legend = (0..self.labels.len()).filter_map(|nth| self.parts(nth).legend.clone());
        let mut legend: Vec<Content> = legend.collect();
        if !self.lists_all()
            && let Some(first) = legend.first_mut()
        {
            *first = Content::plain("Unless stated").then(", ", first);
        }
        legend
    }

    pub(super) fn of_row(&self, row: usize) -> Vec<Content> {
        let mut heading = Vec::new();
        for nth in 0..self.labels.len() {
            if let Some(part) = &self.parts(nth).by_row[row] {
                heading.push(part.clone());
            }
        }
        // Without a line of its own, a row would seem to belong to the heading above.
        if heading.is_empty() && self.lists_all() {
            heading.push(Content::plain(UNKNOWN));
        }
        heading
    }

    /// Whether a row has another heading than the one before it.
    pub(super) fn changes_at(&self, row: usize) -> bool {
        !self.labels.is_empty()
            && (row == 0 || self.changes.get_or_init(|| self.find_changes())[row])
    }

    fn find_changes(&self) -> Vec<bool> {
        let mut changes = vec![false; self.row_count];
        for nth in 0..self.labels.len() {
            for row in &self.parts(nth).changed_rows {
                changes[*row] = true;
            }
        }
        // Different labels may give equal headings, if each of two rows lacks a part.
        for (row, changes) in changes.iter_mut().enumerate() {
            *changes = *changes && self.of_row(row) != self.of_row(row - 1);
        }
        changes
    }
}

impl HeadingParts {
    fn new(
        label: &GridColumn,
        legend: Option<Content>,
        part: impl Fn(&Content) -> Option<Content>,
    ) -> HeadingParts {
        let mut by_row = Vec::new();
        let mut changed_rows = Vec::new();
        for equal in label.cells.chunk_by(PartialEq::eq) {
            if !by_row.is_empty() {
                changed_rows.push(by_row.len());
            }
            by_row.resize(by_row.len() + equal.len(), part(&equal[0]));
        }
        HeadingParts {
            legend,
            by_row,
            changed_rows,
        }
    }

    /// A number or a word such as `none` would say nothing alone, so it gets the name of its column.
    fn listed(label: &GridColumn) -> HeadingParts {
        HeadingParts::new(label, Some(label.title.clone()), |cell| match cell {
            _ if cell.is_dash() => None,
            _ if cell.is_numeral() || BARE_WORDS.contains(&&*cell.text) => Some(named(label, cell)),
            _ => Some(cell.clone()),
        })
    }

    fn differences(label: &GridColumn, is_first: bool) -> HeadingParts {
        let runs = label.cells.chunk_by(PartialEq::eq);
        let unmarked = runs.filter(|run| run[0].symbols.is_empty());
        let equal = grouped_by(unmarked, |&run| run[0].text.as_str());
        let count = |runs: &&Vec<&[Content]>| runs.iter().map(|run| run.len()).sum::<usize>();
        // The first label, and one that no two rows share, has no usual value.
        let usual = equal.iter().max_by_key(count);
        let usual = usual.filter(|runs| count(runs) > 1 && !is_first);
        let usual = usual.map(|runs| &runs[0][0]);
        HeadingParts::new(label, usual.map(|cell| named(label, cell)), |cell| {
            (usual != Some(cell)).then(|| named(label, cell))
        })
    }
}

fn named(label: &GridColumn, cell: &Content) -> Content {
    label.title.then(": ", cell)
}

/// The parts of a heading, broken into lines. A short part is not broken. Lines are counted far more
/// often than they are written, so it has no LaTeX yet.
pub(super) struct Lines<'a> {
    pieces: Vec<Piece<'a>>,
    pub(super) count: usize,
}

/// A whole part, or one of its words.
struct Piece<'a> {
    part: &'a Content,
    word: Option<&'a str>,
    /// What follows the part's symbols, if the piece ends its part.
    end: Option<&'static str>,
    begins_line: bool,
}

impl<'a> Lines<'a> {
    pub(super) fn new(mut parts: &'a [Content], max_width: usize) -> Self {
        let mut pieces = Vec::new();
        let mut count = 0;
        let mut line_sixths = 0_usize;
        let mut place = |part: &'a Content, word: Option<&'a str>, end: Option<&'static str>| {
            let own = word.map_or(part.sixths, sixths);
            // Only the symbols at the end of a heading count.
            let (own, symbol_count) = match end {
                None => (own, 0),
                Some("") => (own, part.symbol_count),
                Some(end) => (own + sixths(end), 0),
            };
            let width = line_sixths.div_ceil(6) + own.div_ceil(6) + symbol_count;
            let begins_line = count == 0 || width >= max_width;
            if begins_line {
                count += 1;
                line_sixths = own;
            } else {
                line_sixths += SPACE_SIXTHS + own;
            }
            pieces.push(Piece {
                part,
                word,
                end,
                begins_line,
            });
        };
        while let [part, rest @ ..] = parts {
            let end = Some(if rest.is_empty() { "" } else { PART_END });
            if part.width() <= max_width / 2 {
                place(part, None, end);
            } else if let [words @ .., last] = &part.word_by_word(max_width)[..] {
                for word in words {
                    place(part, Some(word), None);
                }
                place(part, Some(last), end);
            }
            parts = rest;
        }
        Lines { pieces, count }
    }

    pub(super) fn latex(&self) -> Vec<String> {
        let mut lines: Vec<String> = Vec::new();
        for piece in &self.pieces {
            if piece.begins_line {
                lines.push(String::new());
            }
            let line = lines.last_mut().expect("the first piece begins a line");
            if !piece.begins_line {
                line.push(' ');
            }
            match piece.word {
                Some(word) => line.push_str(&piece.part.numbers.latex(word)),
                None => line.push_str(&piece.part.latex),
            }
            if let Some(end) = piece.end {
                line.push_str(&piece.part.symbols);
                line.push_str(end);
            }
        }
        lines
    }
}
