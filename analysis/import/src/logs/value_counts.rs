//! Counts the distinct values of a request log's column, and how often the value changes.

use std::iter::repeat_n;
use std::sync::Arc;

use rustc_hash::FxHashMap;

use crate::MAX_TRIALS;
use crate::columns::column::Column;
use crate::columns::packed::Packed;
use crate::text::files::Source;
use crate::text::rows::Row;

/// The distribution of a column's values. Counting stops when they are too many for a label.
#[derive(Clone, Default)]
pub(crate) struct ValueCounts {
    /// ⚠ Do not use `String` as the key. An empty `String` points to no memory, and the AVX-512 `memcmp` of glibc is very slow on such a
    /// pointer. An empty `Arc<str>` has an allocation.
    positions: FxHashMap<Arc<str>, usize>,
    /// The same for the short cells, by their untrimmed text.
    short_positions: FxHashMap<Packed, usize>,
    /// Counting stops with the first value beyond this number.
    limit: usize,
    /// The number of rows with each of the column's texts.
    pub(crate) counts: Vec<usize>,
    /// The position of the previous row's value.
    previous: Option<usize>,
    /// The number of blocks of equal values.
    pub(crate) blocks: usize,
}

impl ValueCounts {
    pub(crate) fn new(limit: usize) -> ValueCounts {
        ValueCounts {
            limit,
            ..ValueCounts::default()
        }
    }

    fn is_full(&self) -> bool {
        self.counts.len() > self.limit
    }

    /// Whether an experimenter seems to have arranged the values, rather than chance.
    pub(crate) fn looks_planned(&self) -> bool {
        self.is_balanced() || self.has_long_blocks()
    }

    /// Like `looks_planned`, but false if a value returns after a long block, as after an outage.
    pub(crate) fn is_clearly_planned(&self) -> bool {
        self.is_balanced() || self.has_long_blocks() && self.blocks == self.counts.len()
    }

    /// Whether all values are equally frequent, within 2 %: a client may stop within a round.
    pub(crate) fn is_balanced(&self) -> bool {
        100 * self.rarest() * self.counts.len() >= 98 * self.counts.iter().sum::<usize>()
    }

    /// Whether even the rarest value comes in long blocks.
    pub(crate) fn has_long_blocks(&self) -> bool {
        self.rarest() * self.counts.len() > MAX_TRIALS * self.blocks
    }

    /// Whether every value has many rows, and the blocks are long on average.
    pub(crate) fn is_in_blocks(&self) -> bool {
        self.rarest() > MAX_TRIALS && self.counts.iter().sum::<usize>() > MAX_TRIALS * self.blocks
    }

    /// Returns the number of rows with the rarest value.
    pub(crate) fn rarest(&self) -> usize {
        self.counts.iter().copied().min().unwrap_or(0)
    }

    /// Counts the cells of the column at `at`, and adds the new values to it. Returns the number of bytes added.
    ///
    /// `values` gets the position of each row's value, for as long as the counting continues.
    pub(crate) fn add(
        &mut self,
        rows: &[Row<'_>],
        source: &Source<'_>,
        at: usize,
        column: &mut Column,
        values: &mut Vec<u16>,
    ) -> usize {
        let origin = &source.origins[at];
        let known_values = column.texts.len();
        values.clear();
        while let Some((row, later)) = rows[values.len()..].split_first()
            && !self.is_full()
        {
            let cell = origin.untrimmed(row);
            let short = Packed::new(cell);
            let position = match short.and_then(|short| self.short_positions.get(&short)) {
                Some(position) => *position,
                None => self.find_or_insert(row, source, at, column),
            };
            let later = later.iter().map(|row| origin.untrimmed(row));
            let repeats = match short {
                _ if self.is_full() => 0,
                Some(_) => later
                    .take_while(|other| Packed::new(other) == short)
                    .count(),
                None => later.take_while(|other| *other == cell).count(),
            };
            self.counts[position] += 1 + repeats;
            self.blocks += usize::from(self.previous != Some(position));
            self.previous = Some(position);
            values.extend(repeat_n(position as u16, 1 + repeats));
        }
        column.texts[known_values..].iter().map(String::len).sum()
    }

    /// Returns the position of a row's value.
    fn find_or_insert(
        &mut self,
        row: &Row<'_>,
        source: &Source<'_>,
        at: usize,
        column: &mut Column,
    ) -> usize {
        let text = row.cell(at);
        let position = self.positions.get(text).copied().unwrap_or_else(|| {
            column.push(text, &row.line(source));
            self.positions.insert(text.into(), self.counts.len());
            self.counts.push(0);
            self.counts.len() - 1
        });
        // With white space, a value has many spellings.
        if let Some(short) = Packed::new(row.untrimmed(at))
            && self.short_positions.len() < self.limit
        {
            self.short_positions.insert(short, position);
        }
        position
    }
}
