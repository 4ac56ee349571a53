//! When the requests of one file were in flight, in bounded memory.

use crate::logs::span::{SECOND_NS, Span};

/// A slot has the requests of one row that start in the same second, or in a longer time if the slots would be too many.
#[derive(Default)]
pub(crate) struct Slots {
    /// The spans of each row. Until they are merged, a slot may have several, in any order.
    by_row: Vec<Vec<Span>>,
    span_count: usize,
    /// A slot lasts 2 to the power of this many seconds.
    doublings: u32,
}

fn number(span: Span, doublings: u32) -> u64 {
    (span.start_ns / SECOND_NS) >> doublings
}

impl Slots {
    #[inline]
    pub(crate) fn add(&mut self, row: usize, span: Span, max_slots: usize) {
        if self.by_row.len() <= row {
            self.by_row.resize(row + 1, Vec::new());
        }
        let spans = &mut self.by_row[row];
        let slot = |span: Span| number(span, self.doublings);
        // In an ordered log, the slot is the last one. In a shuffled log without empty slots, its number shows its position.
        let position = match (spans.first(), spans.last()) {
            (_, Some(last)) if slot(*last) == slot(span) => spans.len() - 1,
            (Some(first), _) => slot(span).wrapping_sub(slot(*first)) as usize,
            _ => 0,
        };
        if let Some(earlier) = spans.get_mut(position)
            && slot(*earlier) == slot(span)
        {
            *earlier = earlier.hull(span);
            return;
        }
        spans.push(span);
        self.span_count += 1;
        if self.span_count > 2 * max_slots {
            self.merge(max_slots);
        }
    }

    /// Returns the span of each slot of each row, in order of time.
    pub(crate) fn finish(mut self, max_slots: usize) -> Vec<Vec<Span>> {
        self.merge(max_slots);
        self.by_row
    }

    /// Leaves one span for each slot, and doubles the length of the slots until they are few enough.
    fn merge(&mut self, max_slots: usize) {
        loop {
            for spans in &mut self.by_row {
                spans.sort_unstable_by_key(|span| span.start_ns);
                spans.dedup_by(|next, merged| {
                    let is_same = number(*next, self.doublings) == number(*merged, self.doublings);
                    if is_same {
                        *merged = merged.hull(*next);
                    }
                    is_same
                });
                spans.shrink_to_fit();
            }
            self.span_count = self.by_row.iter().map(Vec::len).sum();
            if self.span_count <= max_slots {
                return;
            }
            self.doublings += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn slots_are_as_short_as_their_limit_allows(
            requests in vec((0..3_usize, 0..60 * SECOND_NS, 0..3 * SECOND_NS), 1..300),
            max_slots in 6..200_usize,
        ) {
            let mut slots = Slots::default();
            for &(row, start_ns, ns) in &requests {
                slots.add(row, Span { start_ns, end_ns: start_ns + ns }, max_slots);
            }
            let mut found = Vec::new();
            for (row, spans) in slots.finish(max_slots).iter().enumerate() {
                found.extend(spans.iter().map(|span| (row, span.start_ns, span.end_ns)));
            }
            let with_length = |slot_ns: u64| {
                let mut spans = BTreeMap::new();
                for &(row, start_ns, ns) in &requests {
                    let span = spans.entry((row, start_ns / slot_ns)).or_insert((row, start_ns, 0));
                    *span = (row, span.1.min(start_ns), span.2.max(start_ns + ns));
                }
                spans.into_values().collect::<Vec<_>>()
            };
            let mut candidates = (0..7).map(|doublings| with_length(SECOND_NS << doublings));
            prop_assert_eq!(Some(found), candidates.find(|spans| spans.len() <= max_slots));
        }
    }
}
