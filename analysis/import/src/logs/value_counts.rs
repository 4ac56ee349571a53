//! Counts the distinct values of a request log's column, and how often the value changes.

use std::iter::zip;
use std::sync::Arc;

use rustc_hash::FxHashMap;

use crate::MAX_TRIALS;
use crate::columns::column::Column;
use crate::text::rows::Rows;

/// The distribution of a column's values. Counting stops when they are too many for a label.
#[derive(Clone, Default)]
pub(crate) struct ValueCounts {
    /// ⚠ Do not use `String` as the key. An empty `String` points to no memory, and the AVX-512 `memcmp` of glibc is very slow on such a
    /// pointer. An empty `Arc<str>` has an allocation.
    positions: FxHashMap<Arc<str>, usize>,
    /// The number of rows with each of the column's texts.
    pub(crate) counts: Vec<usize>,
    /// The position of the previous row's value.
    previous: Option<usize>,
    /// The number of blocks of equal values.
    pub(crate) blocks: usize,
}

/// Most values are short, and calling `memcmp` takes longer than comparing them.
#[inline(always)]
fn is_same(one: &[u8], other: &[u8]) -> bool {
    match one.len() {
        ..8 => one.len() == other.len() && zip(one, other).all(|(one, other)| one == other),
        _ => one == other,
    }
}

impl ValueCounts {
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

    /// Counts the cells of the column at `at`, until it has more than `limit` values, and adds the new ones to it. Returns the number
    /// of bytes added.
    pub(crate) fn add(
        &mut self,
        rows: &Rows<'_>,
        at: usize,
        column: &mut Column,
        limit: usize,
    ) -> usize {
        let mut bytes = 0;
        let mut rest = rows.iter();
        while self.counts.len() <= limit {
            let previous = self
                .previous
                .map(|previous| column.texts[previous].as_bytes());
            let mut equal = 0;
            let next = rest
                .by_ref()
                .inspect(|_| equal += 1)
                .find(|row| !previous.is_some_and(|previous| is_same(previous, row.untrimmed(at))));
            if let Some(previous) = self.previous {
                self.counts[previous] += equal - usize::from(next.is_some());
            }
            let Some(row) = next else {
                break;
            };
            let text = row.cell(at);
            let position = self.positions.get(text).copied().unwrap_or_else(|| {
                bytes += text.len();
                column.push(text, &row.line(rows.source));
                self.positions.insert(text.into(), self.counts.len());
                self.counts.push(0);
                self.counts.len() - 1
            });
            self.counts[position] += 1;
            self.blocks += usize::from(self.previous != Some(position));
            self.previous = Some(position);
        }
        bytes
    }
}
