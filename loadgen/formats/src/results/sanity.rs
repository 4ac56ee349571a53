//! Detects rows that a spreadsheet has damaged, by checking their columns against each other.
//!
//! A spreadsheet with a decimal comma takes the point in `52.875` for a separator of thousands, and
//! saves `52875`. Such a number is at least ten times too large, and the other columns of its row
//! usually show that.
//!
//! The reader also leaves out a row with descending percentiles, a formula's error or a long cell
//! that is cut off. A report then ignores the whole file if it is `elections.csv`, `events.csv`,
//! `stages.csv` or `find-max.csv`, because the rest would be a biased sample.
//! [`SanityCheck::Likely`] can refuse a correct number that was saved without its `.0`, such as an
//! `at_s` of 1200.

use super::table::Row;
use crate::csv_reader::{Cause, CsvError, RawRow};

/// The factor by which a number may exceed what its row implies. It allows for rounding, but not
/// for a lost decimal point.
pub(super) const SLACK: f64 = 8.0;

/// Replaces [`SLACK`] in a [`SanityCheck::Likely`], whose bound is only an estimate.
pub(super) const WIDE_SLACK: f64 = 100.0;

/// A whole number above this is suspect: a number with three decimals has four digits or more once
/// its point is lost.
pub(super) const MAX_PLAUSIBLE_INTEGER: f64 = 999.0;

/// A whole number of cores above this has probably lost its point.
pub(super) const MAX_PLAUSIBLE_CORES: f64 = 99.0;

/// An upper bound for one column, derived from the rest of the row.
#[derive(Clone, Copy, Debug)]
pub enum SanityCheck {
    /// No undamaged row exceeds this bound.
    Certain(&'static str, f64),
    /// Few undamaged rows exceed this bound. So it is enforced only on a number without decimals,
    /// which Telegraft never writes into a column of fractions.
    Likely(&'static str, f64),
}

/// Checks the cells of a row against the upper bounds that follow from its values.
pub(super) fn check(row: &impl Row, cells: &RawRow<'_>) -> Result<(), CsvError> {
    for bound in row.sanity_checks() {
        let (SanityCheck::Certain(column, limit) | SanityCheck::Likely(column, limit)) = bound;
        let text = cells.column(column);
        let Ok(value) = cells.parse_real(text) else {
            continue;
        };
        let lacks_decimals =
            value.fract() == 0.0 && !text.trim_end_matches('0').ends_with(['.', ',']);
        let is_enforced = lacks_decimals || matches!(bound, SanityCheck::Certain(..));
        if is_enforced && value.abs() > limit {
            return Err(CsvError {
                column: Some(column),
                cause: Cause::Contradiction,
            });
        }
    }
    Ok(())
}
