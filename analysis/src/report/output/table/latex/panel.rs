//! Fits columns side by side into one line, and counts the lines of their rows.

use std::cell::OnceCell;
use std::rc::Rc;

use super::content::{Content, widest};
use super::grid::GridColumn;
use super::row_headings::{Lines, RowHeadings};
use crate::report::document::ColumnKind;

/// The characters between two columns.
const GAP: usize = 2;

/// Text that must wrap leaves this much of the line free, so that the table needs no scaling.
const WRAPPING_MARGIN: usize = 5;

/// Text wraps to no less than this width.
const MIN_WRAPPED_WIDTH: usize = 12;

/// Any text can wrap to this width, however many lines and broken words that takes.
const MAX_NEEDED_WIDTH: usize = 26;

/// Shorter text wraps into at most about this many lines.
const MAX_CELL_LINES: usize = 3;

/// The width at which a line above rows wraps, if the columns are narrower.
const MIN_ROW_HEADING_WIDTH: usize = 60;

/// The space between groups of rows, in lines.
const SPACE: f64 = 0.4;

/// The rules of a tabular, and the space above it, in lines.
const RULES: f64 = 1.5;

/// The number of rows above which groups of rows are separated by space.
const MAX_ROWS_WITHOUT_SPACE: usize = 6;

#[derive(Clone, Copy)]
pub(super) struct SizedColumn<'a> {
    pub(super) column: &'a GridColumn,
    pub(super) number_format: Option<NumberFormat<'a>>,
    pub(super) width: usize,
    /// The width with the narrow heading.
    unwrapped_width: usize,
    /// The width to which its text can wrap.
    min_width: usize,
    /// The width from which each cell takes one line. With intervals below, there is none.
    one_line_width: Option<usize>,
    /// The width of its spanning heading, or 0.
    span_width: usize,
}

/// One tabular: the labels, and some or all columns of values.
pub(super) struct Panel<'a> {
    pub(super) columns: Vec<SizedColumn<'a>>,
    label_count: usize,
    /// The characters of a line.
    line_width: usize,
    width: usize,
    pub(super) headings: Rc<RowHeadings<'a>>,
    /// Most shapes lose before their lines are counted.
    line_counts: OnceCell<LineCounts>,
    /// The lines of each row's heading.
    heading_line_counts: OnceCell<Vec<usize>>,
    pub(super) row_count: usize,
    is_wrapped: bool,
    /// Whether some rows share their first label, and the table is long enough to show that by space.
    has_groups: bool,
}

struct LineCounts {
    /// Those of each row, without its heading.
    rows: Vec<usize>,
    /// Whether a third of the rows take several lines. Space then separates all rows.
    has_tall_rows: bool,
}

/// The widest parts of a column's numbers, which are aligned at their decimal points.
#[derive(Clone, Copy)]
pub(super) struct NumberFormat<'a> {
    pub(super) has_sign: bool,
    pub(super) whole_digits: usize,
    pub(super) decimals: usize,
    /// The widest symbols after a number, and their count.
    pub(super) symbols: (usize, &'a str),
}

impl GridColumn {
    /// Returns `None` if the column has no numbers to align.
    fn number_format(&self) -> Option<NumberFormat<'_>> {
        if self.kind != ColumnKind::Number {
            return None;
        }
        let numbers = self.cells.iter().filter_map(|cell| cell.digits.as_deref());
        let parts = numbers.clone().map(|number| {
            let unsigned = number.trim_start_matches('-');
            unsigned.split_once('.').unwrap_or((unsigned, ""))
        });
        let marks = self.cells.iter().filter(|cell| cell.digits.is_some());
        Some(NumberFormat {
            has_sign: numbers.clone().any(|number| number.starts_with('-')),
            whole_digits: parts.clone().map(|(whole, _)| whole.len()).max()?,
            decimals: parts.map(|(_, decimals)| decimals.len()).max()?,
            symbols: marks
                .map(|cell| (cell.symbol_count, cell.symbols.as_str()))
                .max()?,
        })
    }
}

impl NumberFormat<'_> {
    fn width(&self) -> usize {
        let separators = (self.whole_digits - 1) / 3 + usize::from(self.decimals > 0);
        let signs = 2 * usize::from(self.has_sign) + self.symbols.0;
        self.whole_digits + self.decimals + separators.div_ceil(2) + signs
    }
}

impl<'a> SizedColumn<'a> {
    pub(super) fn new(column: &'a GridColumn) -> Self {
        let number_format = column.number_format();
        let aligned = number_format.map_or(0, |format| format.width());
        let narrow_head = column.narrow_head.as_ref().unwrap_or(&column.head);
        let below = widest(&column.below);
        let mut fixed = widest(narrow_head).max(below).max(aligned);
        let mut cells = 0;
        let mut widest_word = 0;
        for cell in &column.cells {
            let width = cell.width();
            cells = cells.max(width);
            if cell.is_value {
                fixed = fixed.max(width);
            }
            if width > MIN_WRAPPED_WIDTH && width > widest_word {
                widest_word = cell.widest_word().max(widest_word);
            }
        }
        let wrapped = (cells / MAX_CELL_LINES)
            .max(widest_word)
            .clamp(MIN_WRAPPED_WIDTH, MAX_NEEDED_WIDTH);
        SizedColumn {
            column,
            number_format,
            width: cells.max(fixed).max(widest(&column.head)),
            unwrapped_width: cells.max(fixed),
            min_width: cells.min(wrapped).max(fixed),
            one_line_width: (below == 0).then_some(cells),
            span_width: column.span.width(),
        }
    }

    /// Returns the lines of the heading that fits its width.
    pub(super) fn head(&self) -> &'a [Content] {
        match &self.column.narrow_head {
            Some(narrow) if widest(&self.column.head) > self.width => narrow,
            _ => &self.column.head,
        }
    }

    pub(super) fn shares_span(&self, next: &Self) -> bool {
        self.span_width > 0 && self.column.span == next.column.span
    }

    pub(super) fn interval_below(&self, row: usize) -> Option<&'a Content> {
        let interval = &self.column.below[row];
        (!interval.is_empty()).then_some(interval)
    }

    pub(super) fn has_only_one_line_cells(&self) -> bool {
        matches!(self.one_line_width, Some(needed) if needed <= self.width)
    }

    /// Raises the number of lines of each row to that of its cell.
    fn make_room(&self, rows: &mut [usize]) {
        if self.has_only_one_line_cells() {
            return;
        }
        for (row, lines) in rows.iter_mut().enumerate() {
            let text_lines = self.column.cells[row].line_count(self.width);
            *lines = (*lines).max(text_lines + usize::from(self.interval_below(row).is_some()));
        }
    }
}

/// Groups the columns by their spanning headings. A column without one is alone.
pub(super) fn spans<'c, 'a>(
    columns: &'c [SizedColumn<'a>],
) -> impl Iterator<Item = &'c [SizedColumn<'a>]> {
    columns.chunk_by(SizedColumn::shares_span)
}

/// Returns the width that each column needs if their spanning heading is wider than they are. TeX would
/// give all the rest to the last one.
pub(super) fn width_below_heading(span: &[SizedColumn<'_>]) -> Option<usize> {
    let columns: usize = span.iter().map(|column| column.width + GAP).sum();
    let heading = span[0].span_width + GAP;
    (heading > columns).then(|| heading.div_ceil(span.len()) - GAP)
}

fn total_width(mut columns: &[SizedColumn<'_>], width: fn(&SizedColumn<'_>) -> usize) -> usize {
    let mut total = 0;
    let mut span = 0;
    while let [column, rest @ ..] = columns {
        span += width(column) + GAP;
        if !matches!(rest, [next, ..] if column.shares_span(next)) {
            total += span.max(column.span_width + GAP);
            span = 0;
        }
        columns = rest;
    }
    total.saturating_sub(GAP)
}

/// Returns the width of the columns if all their text wraps.
pub(super) fn min_width(columns: &[SizedColumn<'_>]) -> usize {
    total_width(columns, |column| column.min_width)
}

/// Narrows the widest text until the columns have `max_width`, or none can wrap further.
fn wrap_text(columns: &mut [SizedColumn<'_>], max_width: usize) {
    while total_width(columns, |column| column.width) > max_width {
        let wrapping = columns.iter_mut().filter(|one| one.width > one.min_width);
        let Some(widest) = wrapping.max_by_key(|one| one.width) else {
            return;
        };
        widest.width -= 1;
    }
}

impl<'a> Panel<'a> {
    /// Narrows the headings, and then the widest text, until the columns fit a line.
    pub(super) fn new(
        labels: &[SizedColumn<'a>],
        values: &[SizedColumn<'a>],
        headings: Rc<RowHeadings<'a>>,
        row_count: usize,
        line_width: usize,
    ) -> Self {
        let label_count = labels.len();
        let mut columns = [labels, values].concat();
        if total_width(&columns, |column| column.width) > line_width {
            for column in &mut columns {
                column.width = column.unwrapped_width.min(line_width).max(column.min_width);
            }
        }
        if total_width(&columns, |column| column.width) > line_width {
            wrap_text(&mut columns, line_width - WRAPPING_MARGIN);
        }
        let has_groups = label_count > 1
            && row_count > MAX_ROWS_WITHOUT_SPACE
            && (columns[0].column.cells.windows(2)).any(|pair| pair[0].text == pair[1].text);
        Panel {
            is_wrapped: (columns.iter()).any(|one| one.width < one.unwrapped_width),
            has_groups,
            width: total_width(&columns, |column| column.width),
            columns,
            label_count,
            line_width,
            headings,
            row_count,
            line_counts: OnceCell::new(),
            heading_line_counts: OnceCell::new(),
        }
    }

    /// Returns the characters by which it is wider than a line.
    pub(super) fn excess(&self) -> usize {
        self.width.saturating_sub(self.line_width)
    }

    pub(super) fn fits_unwrapped(&self) -> bool {
        !self.is_wrapped && self.excess() == 0
    }

    /// Breaks the parts of a line above rows.
    pub(super) fn heading_lines<'p>(&self, parts: &'p [Content]) -> Lines<'p> {
        let width = self.width.clamp(MIN_ROW_HEADING_WIDTH, self.line_width);
        Lines::new(parts, width)
    }

    /// Returns the number of lines of the columns' own headings, and the index of the line that has
    /// the spanning ones.
    pub(super) fn head_lines(&self) -> (usize, Option<usize>) {
        let tallest = self.columns.iter().map(|one| one.head().len()).max();
        let spanned = (self.columns.iter()).filter(|one| !one.column.span.is_empty());
        let spanned = spanned.map(|one| one.head().len() + 1).max();
        let count = tallest.max(spanned).unwrap_or(0);
        (count, spanned.map(|lines| count - lines))
    }

    /// Returns the number of leading labels that repeat the row above. The last label never does.
    pub(super) fn repeated_labels(&self, row: usize) -> usize {
        if row == 0 || self.headings.changes_at(row) {
            return 0;
        }
        let labels = self.columns[..self.label_count.saturating_sub(1)].iter();
        let cells = labels.map(|label| &label.column.cells);
        cells
            .take_while(|cells| cells[row] == cells[row - 1] && cells[row].symbols.is_empty())
            .count()
    }

    pub(super) fn begins_group(&self, row: usize) -> bool {
        if row == 0 || !self.headings.is_empty() {
            return row == 0 || self.headings.changes_at(row);
        }
        let first = self.columns.first().map(|first| &first.column.cells);
        self.has_groups && first.is_some_and(|cells| cells[row].text != cells[row - 1].text)
    }

    pub(super) fn has_space_above(&self, row: usize) -> bool {
        self.line_counts().has_tall_rows || self.begins_group(row)
    }

    /// Returns the lines of the head and the rules.
    pub(super) fn frame_lines(&self) -> f64 {
        let legend = self.heading_lines(&self.headings.legend()).count;
        (self.head_lines().0 + legend) as f64 + RULES
    }

    /// Returns the lines of a row with its heading. The first row of a tabular repeats its heading.
    pub(super) fn lines_of_row(&self, row: usize, is_first: bool) -> f64 {
        let mut lines = self.line_counts().rows[row];
        if !self.headings.is_empty() && (is_first || self.headings.changes_at(row)) {
            lines += self.heading_line_counts()[row];
        }
        let has_space = !is_first && self.has_space_above(row);
        lines as f64 + if has_space { SPACE } else { 0.0 }
    }

    fn line_counts(&self) -> &LineCounts {
        self.line_counts.get_or_init(|| {
            let mut rows = vec![1; self.row_count];
            for column in &self.columns {
                column.make_room(&mut rows);
            }
            LineCounts {
                has_tall_rows: 3 * rows.iter().filter(|lines| **lines > 1).count() >= rows.len(),
                rows,
            }
        })
    }

    fn heading_line_counts(&self) -> &[usize] {
        self.heading_line_counts.get_or_init(|| {
            let mut counts = Vec::new();
            let mut count = 0;
            for row in 0..self.row_count {
                if self.headings.changes_at(row) {
                    count = self.heading_lines(&self.headings.of_row(row)).count;
                }
                counts.push(count);
            }
            counts
        })
    }

    /// Returns a lower bound of [`Self::lines`] that needs no text to be wrapped.
    pub(super) fn min_lines(&self) -> f64 {
        let headings = (0..self.row_count).filter(|row| self.headings.changes_at(*row));
        (self.row_count + headings.count()) as f64
    }

    pub(super) fn lines(&self) -> f64 {
        let rows = (0..self.row_count).map(|row| self.lines_of_row(row, row == 0));
        self.frame_lines() + rows.sum::<f64>()
    }
}
