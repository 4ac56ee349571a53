//! Chooses a readable unit for a quantity. CSV and JSON also get the values in a fixed unit.

use crate::report::document::{Cell, Column};
use crate::report::wording::cells;
use crate::stats::Estimate;

/// A unit of measurement.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Unit {
    pub(crate) symbol: &'static str,
    /// The suffix of its columns' keys, such as `_ms`.
    pub(crate) key_suffix: &'static str,
    /// Its size in the smallest unit of its kind.
    pub(crate) size: f64,
}

impl Unit {
    pub(crate) const fn new(symbol: &'static str, key_suffix: &'static str, size: f64) -> Self {
        Unit {
            symbol,
            key_suffix,
            size,
        }
    }
}

pub(crate) const NS: Unit = Unit::new("ns", "_ns", 1.0);
pub(crate) const US: Unit = Unit::new("µs", "_us", 1e3);
pub(crate) const MS: Unit = Unit::new("ms", "_ms", 1e6);

/// Further decimals of an interval would be noise.
const MAX_DECIMALS: i32 = 4;

/// The unit in which values are stored, and the one in which readers see them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Units {
    stored: Unit,
    shown: Unit,
}

impl Units {
    pub(crate) fn only(unit: Unit) -> Units {
        Units {
            stored: unit,
            shown: unit,
        }
    }

    /// Chooses the largest of the ascending `choices` in which no positive value is below
    /// `min_shown`.
    pub(crate) fn best_fit(
        stored: Unit,
        choices: &[Unit],
        values: impl IntoIterator<Item = f64>,
        min_shown: f64,
    ) -> Units {
        let smallest = values
            .into_iter()
            .filter(|value| *value > 0.0)
            .reduce(f64::min);
        let suits = |unit: &&Unit| {
            smallest.is_none_or(|value| value * stored.size / unit.size >= min_shown)
        };
        let shown = *choices.iter().rfind(suits).unwrap_or(&choices[0]);
        Units { stored, shown }
    }

    pub(crate) fn symbol(self) -> &'static str {
        self.shown.symbol
    }

    /// Returns the key of the column that has the values in the shown unit.
    pub(crate) fn key(self, stem: &str) -> String {
        format!("{stem}{}", self.shown.key_suffix)
    }

    /// Converts a stored value.
    pub(crate) fn value(self, value: f64) -> f64 {
        value * (self.stored.size / self.shown.size)
    }

    /// Converts a stored estimate.
    pub(crate) fn estimate(self, estimate: Estimate) -> Estimate {
        estimate.converted(|value| self.value(value))
    }

    /// Returns the columns of a value and its interval, whose confidence is 95 % unless
    /// `other_level` gives another percentage. The keys begin with `stem`.
    pub(crate) fn columns(
        self,
        stem: &str,
        header: &str,
        other_level: Option<&str>,
    ) -> Vec<Column> {
        let pair = |unit: Unit| {
            let Unit {
                symbol, key_suffix, ..
            } = unit;
            let key = format!("{stem}{key_suffix}");
            let interval = match other_level {
                None => Column::owned_confidence_interval(format!("{stem}_95{key_suffix}"), ""),
                Some(level) => Column::owned_interval(
                    format!("{stem}_{level}{key_suffix}"),
                    format!("{level} % CI"),
                    "",
                ),
            };
            [
                Column::owned_number(key, header.to_owned(), symbol),
                interval,
            ]
        };
        let mut columns = pair(self.shown).to_vec();
        if self.shown != self.stored {
            columns.extend(pair(self.stored).map(Column::data_only));
        }
        columns
    }

    /// Returns the cells for [`Self::columns`].
    pub(crate) fn cells(self, estimate: Option<Estimate>) -> Vec<Cell> {
        let mut row = cells::estimate(estimate.map(|stored| self.estimate(stored))).to_vec();
        // A narrow interval gets the digits that tell its ends apart, and so does its value.
        if let [Cell::Number(value), Cell::Interval(low, high)] = &mut row[..] {
            while low.value < high.value
                && low.rounded() == high.rounded()
                && low.decimals < MAX_DECIMALS
            {
                low.decimals += 1;
                high.decimals += 1;
                value.decimals += 1;
            }
        }
        if self.shown != self.stored {
            row.extend(cells::estimate(estimate));
        }
        row
    }
}
