//! Decides what `1,200` and `1.200` mean in each file.
//!
//! A column's own cells decide first, and then the file's measured columns. A label or a timestamp
//! never decides for another column, because version 3.5 has a point in every locale.

use std::iter::zip;

use telegraft_formats::csv_reader::Cause;
use telegraft_formats::csv_reader::number::{DecimalMark, real, required_mark};

use crate::columns::column::Column;
use crate::columns::packed::has_any;
use crate::error::Refusal;
use crate::text::files::Source;

/// What some cells of one file show about its decimal mark.
#[derive(Clone, Copy, Default)]
pub(crate) struct MarkEvidence {
    needs_point: bool,
    needs_comma: bool,
    /// Whether a cell has a point, also one that may separate thousands.
    has_point: bool,
}

impl MarkEvidence {
    /// Whether a cell may add evidence, which few cells of a long log do.
    #[inline(always)]
    pub(crate) fn may_learn_from(&self, cell: &[u8]) -> bool {
        !self.needs_point && has_any(cell, *b".") || !self.needs_comma && has_any(cell, *b",")
    }

    pub(crate) fn add(&mut self, cell: &str) {
        // A failure placeholder, such as `-1.0` or `Timed out.`, is the same in every locale.
        if !cell.starts_with(|first: char| first.is_ascii_digit()) {
            return;
        }
        self.has_point |= cell.contains('.');
        if self.may_learn_from(cell.as_bytes()) {
            let mark = required_mark(without_unit(cell));
            self.needs_point |= mark == Some('.');
            self.needs_comma |= mark == Some(',');
        }
    }

    pub(crate) fn merge(self, other: MarkEvidence) -> MarkEvidence {
        MarkEvidence {
            needs_point: self.needs_point || other.needs_point,
            needs_comma: self.needs_comma || other.needs_comma,
            has_point: self.has_point || other.has_point,
        }
    }

    /// Returns this column's decimal mark. If its own cells do not show the mark, the evidence of
    /// the file's `measured` columns decides.
    pub(crate) fn decide(self, measured: MarkEvidence, source: &Source<'_>) -> DecimalMark {
        let is_undecided = !self.needs_point && !self.needs_comma;
        let deciding = if is_undecided { measured } else { self };
        let found = match (deciding.needs_point, deciding.needs_comma) {
            (true, false) => Some('.'),
            (false, true) => Some(','),
            (false, false) if source.is_comma_separated && measured.has_point => Some('.'),
            _ if source.is_comma_separated && is_undecided && self.has_point => Some('.'),
            _ => None,
        };
        // Among several files, `--decimal` is meant for the ambiguous ones.
        if source.is_only_file() {
            source.choices.decimal.or(found)
        } else {
            found.or(source.choices.decimal)
        }
    }
}

fn without_unit(cell: &str) -> &str {
    cell.trim_end_matches(|letter: char| !letter.is_ascii_digit())
}

/// Gives each cell of a table its decimal mark.
pub(crate) fn assign_marks(
    columns: &mut [Column],
    sources: &[Source<'_>],
    is_measured: fn(&Column) -> bool,
) {
    let mut measured = vec![MarkEvidence::default(); sources.len()];
    for column in columns.iter().filter(|column| is_measured(column)) {
        add_column(&mut measured, column);
    }
    for column in columns {
        let mut in_column = vec![MarkEvidence::default(); sources.len()];
        add_column(&mut in_column, column);
        let may_be_setting = !is_measured(column);
        for line in &mut column.lines {
            let source = &sources[line.source];
            line.decimal = in_column[line.source].decide(measured[line.source], source);
            if may_be_setting {
                line.decimal = line.decimal.or(source.default_mark());
            }
        }
    }
}

fn add_column(by_source: &mut [MarkEvidence], column: &Column) {
    for (text, line) in zip(&column.texts, &column.lines) {
        by_source[line.source].add(text);
    }
}

/// Refuses a column with a cell that can still be read in two ways.
pub(crate) fn check(column: &Column) -> Result<(), Refusal> {
    for (text, line) in zip(&column.texts, &column.lines) {
        if let Err(cause @ Cause::Ambiguous(_)) = real(without_unit(text), line.decimal) {
            return Err(column.bad_cell(cause, line));
        }
    }
    Ok(())
}
