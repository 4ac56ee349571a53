//! Chooses the layout of a table: the narrowest space that it fits, and the largest font there.
//!
//! The same file must fit documents with one and with two columns, so a layout has two font sizes:
//! one for the narrowest space that fits the table, and one for the next wider space. A table that
//! is longer than a page becomes several floats, because `longtable` does not work in two columns.

use std::ops::Range;

use super::columns::LatexColumn;
use super::width::width;

/// The widths for which a layout is computed, in points, with a font of 10 pt.
const LINE_WIDTHS: [f64; 4] = [
    221.0,  // A column of two-column `article` on A4. IEEEtran and acmart have wider ones.
    345.0,  // The text of `article` with one column.
    452.0,  // The text of `article` with two columns on A4, or a margin of an inch.
    HEIGHT, // For a rotated table.
];

/// The height of the text of `article` on letter paper, in points. A4 is higher.
const HEIGHT: f64 = 550.0;

/// The height that caption, headers and rules need, in points.
const FRAME_HEIGHT: f64 = 75.0;

/// The height of a line of the notes, in points.
const NOTE_LINE_HEIGHT: f64 = 9.5;

/// The width of the notes' letters relative to 10 pt.
const NOTE_SCALE: f64 = 0.85;

/// The number of lines that a part of a table has at least, even if its notes are very long.
const MIN_LINES_PER_FLOAT: f64 = 6.0;

/// The largest relative error of an estimated width.
const SAFETY_FACTOR: f64 = 1.02;

/// The padding that keeps columns clearly apart, in points.
const CLEAR_GAP: f64 = 3.5;

/// The number of rows above which a table counts as a long list.
const LONG_TABLE_ROWS: usize = 12;

/// The maximum number of lines in a cell.
const MAX_CELL_LINES: f64 = 4.0;

/// A font size.
#[derive(Debug, PartialEq)]
pub(super) struct FontSize {
    pub(super) command: &'static str,
    /// The width of letters relative to 10 pt. Small fonts are wider than their size suggests.
    scale: f64,
    /// The least padding on either side of a column, in points.
    pub(super) gap: f64,
    /// The distance between lines, in points.
    line_height: f64,
}

/// All sizes, the largest first.
const SIZES: [FontSize; 3] = [
    FontSize {
        command: "\\small",
        scale: 0.925,
        gap: 5.0,
        line_height: 11.0,
    },
    FontSize {
        command: "\\footnotesize",
        scale: 0.85,
        gap: 3.5,
        line_height: 9.5,
    },
    FontSize {
        command: "\\scriptsize",
        scale: 0.797,
        gap: 2.0,
        line_height: 8.0,
    },
];

/// The narrowest space that fits a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Space {
    /// A column of a document with two columns.
    Column,
    /// The width of the page.
    Page,
    /// The width of a page with small margins. The table is rotated on other pages.
    WidePage,
    /// The height of the page.
    Rotated,
}

impl Space {
    const ALL: [Space; 4] = [Space::Column, Space::Page, Space::WidePage, Space::Rotated];

    /// The width of a line, in points.
    pub(super) fn line_width(self) -> f64 {
        LINE_WIDTHS[self as usize]
    }

    pub(super) fn may_be_rotated(self) -> bool {
        matches!(self, Space::WidePage | Space::Rotated)
    }
}

/// The layout of a table.
#[derive(Debug)]
pub(super) struct Layout {
    pub(super) space: Space,
    pub(super) size: &'static FontSize,
    /// The padding on either side of a column at that size, in points.
    pub(super) gap: f64,
    /// A larger font, and the line width in points from which the table uses it.
    pub(super) larger: Option<(&'static FontSize, f64)>,
    /// Whether the table must be scaled to fit.
    pub(super) scaled: bool,
    /// For each column that wraps, its share of the line width.
    pub(super) width_fractions: Vec<Option<f64>>,
    /// The rows of each float.
    pub(super) parts: Vec<Range<usize>>,
}

impl Layout {
    /// Chooses the layout for the `narrowest` space or a wider one. `notes_width` is in points at
    /// 10 pt.
    pub(super) fn choose(columns: &[LatexColumn], notes_width: f64, narrowest: Space) -> Layout {
        let mut layout = Layout::first_fitting(columns, narrowest);
        layout.parts = layout.parts(columns, notes_width);
        layout
    }

    fn first_fitting(columns: &[LatexColumn], narrowest: Space) -> Layout {
        for space in Space::ALL
            .into_iter()
            .skip_while(|space| *space != narrowest)
        {
            let line_width = space.line_width();
            let max_cell_lines = match space {
                Space::Rotated => f64::INFINITY,
                _ => MAX_CELL_LINES,
            };
            // Try without wrapping first: a name that is broken in every row reads worse than a
            // small one.
            for max_lines in [1.0, max_cell_lines] {
                let sizes = match narrowest {
                    // On a page that is known to be wide, a few wrapped cells read better than the
                    // smallest font.
                    Space::WidePage if max_lines == 1.0 => &SIZES[..2],
                    Space::WidePage => &SIZES[1..],
                    _ => &SIZES,
                };
                for size in sizes {
                    let Some(widths) = wrapped_widths(columns, size, line_width, max_lines) else {
                        continue;
                    };
                    if wraps_too_much(columns, size, &widths, space) {
                        continue;
                    }
                    let larger = if widths.iter().any(Option::is_some) {
                        None
                    } else {
                        larger_font(columns, size, space)
                    };
                    return Layout {
                        space,
                        size,
                        gap: widest_gap(columns, size, line_width),
                        larger,
                        scaled: false,
                        width_fractions: widths
                            .iter()
                            .map(|width| width.map(|width| width / line_width))
                            .collect(),
                        parts: Vec::new(),
                    };
                }
            }
        }
        let [.., smallest] = &SIZES;
        Layout {
            space: Space::Rotated,
            size: smallest,
            gap: smallest.gap,
            larger: None,
            scaled: true,
            width_fractions: vec![None; columns.len()],
            parts: Vec::new(),
        }
    }

    /// Divides the rows among as many floats as they need, if possible between groups of rows.
    fn parts(&self, columns: &[LatexColumn], notes_width: f64) -> Vec<Range<usize>> {
        let (width, height) = match self.space {
            Space::Column => (LINE_WIDTHS[0], HEIGHT),
            Space::Page => (LINE_WIDTHS[1], HEIGHT),
            Space::WidePage | Space::Rotated => (HEIGHT, LINE_WIDTHS[1]),
        };
        let largest = self.larger.map_or(self.size, |(larger, _)| larger);
        let notes_height = (notes_width * NOTE_SCALE / width).ceil() * NOTE_LINE_HEIGHT;
        let lines_per_float =
            ((height - FRAME_HEIGHT - notes_height) / largest.line_height).max(MIN_LINES_PER_FLOAT);
        let widths: Vec<Option<f64>> = self
            .width_fractions
            .iter()
            .map(|share| share.map(|share| share * width))
            .collect();
        let lines = lines(columns, self.size, &widths);
        let begins_group = |row: &usize| {
            let names = columns.first().map(|column| &column.shown);
            names.is_none_or(|names| names.get(*row) != names.get(row - 1))
        };
        let mut parts = Vec::new();
        let mut first = 0;
        while first < lines.len() {
            let mut used = lines[first];
            let mut end = first + 1;
            while end < lines.len() && used + lines[end] <= lines_per_float {
                used += lines[end];
                end += 1;
            }
            if end < lines.len() {
                // Do not leave more than half of a page empty.
                let half = first + (end - first).div_ceil(2);
                end = (half..=end).rev().find(begins_group).unwrap_or(end);
            }
            parts.push(first..end);
            first = end;
        }
        parts
    }
}

/// Gives the free width of a line to the padding. With the least padding of the smallest font,
/// neighbouring columns read as one.
fn widest_gap(columns: &[LatexColumn], size: &FontSize, line_width: f64) -> f64 {
    let text: f64 = columns.iter().map(|column| column.width).sum();
    let free = line_width - text * size.scale * SAFETY_FACTOR;
    let paddings = 2 * (columns.len().max(2) - 1);
    let gap = (10.0 * free / paddings as f64).floor() / 10.0;
    gap.min(CLEAR_GAP).max(size.gap)
}

/// Returns the value of [`Layout::larger`]; `None` if `size` stays the best in the next wider space.
fn larger_font(
    columns: &[LatexColumn],
    size: &FontSize,
    space: Space,
) -> Option<(&'static FontSize, f64)> {
    let line_width = *LINE_WIDTHS.get(space as usize + 1)?;
    let largest = SIZES.iter().find(|size| fits(columns, size, line_width))?;
    (largest != size).then_some((largest, line_width))
}

/// Whether so many cells wrap that a wider space is better.
fn wraps_too_much(
    columns: &[LatexColumn],
    size: &FontSize,
    widths: &[Option<f64>],
    space: Space,
) -> bool {
    let lines = lines(columns, size, widths);
    let many_rows_wrap = lines.iter().sum::<f64>() > 1.5 * lines.len() as f64;
    match space {
        Space::Column => many_rows_wrap,
        Space::Page | Space::WidePage => many_rows_wrap && lines.len() > LONG_TABLE_ROWS,
        Space::Rotated => false,
    }
}

/// Whether the table fits a line without wrapping.
fn fits(columns: &[LatexColumn], size: &FontSize, line_width: f64) -> bool {
    wrapped_widths(columns, size, line_width, 1.0)
        .is_some_and(|widths| widths.iter().all(Option::is_none))
}

/// Returns the widths of the columns that must wrap so that the table fits; `None` if it cannot
/// fit.
fn wrapped_widths(
    columns: &[LatexColumn],
    size: &FontSize,
    line_width: f64,
    max_lines: f64,
) -> Option<Vec<Option<f64>>> {
    let natural_width = |column: &LatexColumn| column.width * size.scale * SAFETY_FACTOR;
    let gaps = 2.0 * size.gap * columns.len().saturating_sub(1) as f64;
    let available_width = line_width - gaps;
    let total: f64 = columns.iter().map(natural_width).sum();
    if total <= available_width {
        return Some(vec![None; columns.len()]);
    }
    // Columns that are no wider than their share do not wrap, which leaves more room for the
    // others.
    let mut wrapped: Vec<bool> = columns.iter().map(|column| column.wraps).collect();
    loop {
        let (wrapping, fixed): (Vec<usize>, Vec<usize>) =
            (0..columns.len()).partition(|at| wrapped[*at]);
        let width_of = |at: &usize| natural_width(&columns[*at]);
        let wrapping_width: f64 = wrapping.iter().map(width_of).sum();
        let remaining = available_width - fixed.iter().map(width_of).sum::<f64>();
        if wrapping.is_empty() || remaining <= 0.0 {
            return None;
        }
        let equal_share = remaining / wrapping.len() as f64;
        if let Some(at) = wrapping.iter().find(|at| width_of(at) <= equal_share) {
            wrapped[*at] = false;
            continue;
        }
        // Divide the room by the amount of text, but no part of a text may stick out.
        let share = |column: &LatexColumn| {
            (remaining * natural_width(column) / wrapping_width).max(0.5 * equal_share)
        };
        let excess_factor = wrapping.iter().map(|at| share(&columns[*at])).sum::<f64>() / remaining;
        let mut widths = Vec::new();
        for (column, wraps) in columns.iter().zip(wrapped) {
            let width = share(column) / excess_factor;
            let min_width = column.widest_piece * size.scale * SAFETY_FACTOR;
            let has_room = min_width <= width && natural_width(column) / width <= max_lines;
            if wraps && !has_room {
                return None;
            }
            widths.push(if wraps { Some(width) } else { None });
        }
        return Some(widths);
    }
}

/// Estimates the number of lines of each row.
fn lines(columns: &[LatexColumn], size: &FontSize, widths: &[Option<f64>]) -> Vec<f64> {
    let rows = columns.first().map_or(0, |column| column.shown.len());
    let cell_lines = |column: &LatexColumn, width: f64, row: usize| {
        // Wrapped lines are not full.
        let text = column.shown.get(row).map_or(0.0, |text| self::width(text));
        (1.15 * text * size.scale / width).ceil().max(1.0)
    };
    let row_lines = |row: usize| {
        let cells = columns.iter().zip(widths);
        let cells = cells.filter_map(|(column, width)| Some(cell_lines(column, (*width)?, row)));
        cells.fold(1.0, f64::max)
    };
    (0..rows).map(row_lines).collect()
}
