//! Counts the distinct values of a request log's column, and the blocks in which they come.

use std::rc::Rc;

use rustc_hash::FxHashMap;

use crate::MAX_TRIALS;
use crate::column::Column;
use crate::files::Line;
use crate::rows::Row;

/// The distribution of a column's values. Counting stops when they are too many for a label.
#[derive(Clone, Default)]
pub(crate) struct ValueCounts {
    positions: FxHashMap<String, usize>,
    /// The number of rows with each of the column's texts.
    pub(crate) counts: Vec<usize>,
    /// The position of the previous row's value.
    previous: Option<usize>,
    /// The number of blocks of equal values.
    pub(crate) blocks: usize,
}

/// The cells of one column that a thread has read since its last merge.
pub(crate) struct ValueBatch {
    /// The position of the column.
    pub(crate) position: usize,
    /// Counting stops at the first value beyond this many.
    limit: usize,
    /// The values that this thread has seen, in order.
    values: Vec<SeenValue>,
    /// The index of each value in `values`.
    indexes: FxHashMap<Rc<str>, usize>,
    /// The index of the value of each block of equal cells, and its length.
    blocks: Vec<(usize, usize)>,
}

struct SeenValue {
    text: Rc<str>,
    first_line: Line,
    /// Its position in the [`ValueCounts`], once it is merged.
    position: Option<usize>,
}

impl ValueBatch {
    pub(crate) fn new(position: usize, limit: usize) -> ValueBatch {
        ValueBatch {
            position,
            limit,
            values: Vec::new(),
            indexes: FxHashMap::default(),
            blocks: Vec::new(),
        }
    }

    #[inline]
    pub(crate) fn add(&mut self, row: &Row<'_>, line: &Line) {
        match self.blocks.last_mut() {
            Some((index, length))
                if self.values[*index].text.as_bytes() == row.untrimmed(self.position) =>
            {
                *length += 1
            }
            _ => self.add_block(row.cell(self.position), line),
        }
    }

    #[inline]
    fn add_block(&mut self, text: &str, line: &Line) {
        if let Some(index) = self.indexes.get(text) {
            self.blocks.push((*index, 1));
        } else if self.values.len() <= self.limit {
            self.blocks.push((self.values.len(), 1));
            let text: Rc<str> = text.into();
            self.indexes.insert(Rc::clone(&text), self.values.len());
            self.values.push(SeenValue {
                text,
                first_line: line.clone(),
                position: None,
            });
        }
    }

    /// Whether the `counts` of its column still take values.
    pub(crate) fn is_needed(&self, counts: &ValueCounts) -> bool {
        counts.counts.len() <= self.limit
    }

    /// Forgets the cells since the last merge.
    pub(crate) fn clear(&mut self) {
        self.blocks.clear();
        let merged = self
            .values
            .partition_point(|value| value.position.is_some());
        for value in self.values.drain(merged..) {
            self.indexes.remove(&value.text);
        }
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

    /// Counts the cells of a batch, and adds new values to the column. Returns the number of bytes added.
    pub(crate) fn merge(&mut self, batch: &mut ValueBatch, column: &mut Column) -> usize {
        let mut bytes = 0;
        for &(index, length) in &batch.blocks {
            if self.counts.len() > batch.limit {
                break;
            }
            let value = &mut batch.values[index];
            let position = *value.position.get_or_insert_with(|| {
                *self
                    .positions
                    .entry(value.text.to_string())
                    .or_insert_with(|| {
                        bytes += value.text.len();
                        column.push(&value.text, &value.first_line);
                        self.counts.push(0);
                        self.counts.len() - 1
                    })
            });
            self.blocks += usize::from(self.previous != Some(position));
            self.previous = Some(position);
            let is_full = self.counts.len() > batch.limit;
            self.counts[position] += if is_full { 1 } else { length };
        }
        bytes
    }
}
