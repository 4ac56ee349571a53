//! A client's record of its messages. It needs two bits per message, and one hash over all
//! messages.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

/// A set of small numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bitmap(#[serde(with = "super::wire::run_length")] Vec<u64>);

impl Bitmap {
    fn word_and_mask(number: u32) -> (usize, u64) {
        ((number / 64) as usize, 1 << (number % 64))
    }

    /// Adds `number`, and returns whether it is new.
    pub fn insert(&mut self, number: u32) -> bool {
        let (word, bit) = Self::word_and_mask(number);
        if self.0.len() <= word {
            self.0.resize(word + 1, 0);
        }
        let is_new = self.0[word] & bit == 0;
        self.0[word] |= bit;
        is_new
    }

    /// Takes `number` out of the set.
    pub(super) fn remove(&mut self, number: u32) {
        let (word, bit) = Self::word_and_mask(number);
        if let Some(bits) = self.0.get_mut(word) {
            *bits &= !bit;
        }
    }

    /// Adds `numbers`, a word at a time.
    pub(super) fn insert_all(&mut self, mut numbers: Range<u32>) {
        while !numbers.is_empty() {
            let first = numbers.start;
            let count = (numbers.end - first).min(64 - first % 64);
            // This grows the vector to include the word.
            self.insert(first);
            let (word, _) = Self::word_and_mask(first);
            self.0[word] |= (u64::MAX >> (64 - count)) << (first % 64);
            numbers.start += count;
        }
    }

    /// Whether `number` is in the set.
    pub fn contains(&self, number: u32) -> bool {
        let (word, bit) = Self::word_and_mask(number);
        self.0.get(word).is_some_and(|bits| bits & bit != 0)
    }

    /// Adds all members of `other`.
    pub(super) fn union_with(&mut self, other: &Bitmap) {
        self.0.resize(self.0.len().max(other.0.len()), 0);
        for (word, other_word) in self.0.iter_mut().zip(&other.0) {
            *word |= other_word;
        }
    }

    /// The highest member.
    pub(super) fn last(&self) -> Option<u64> {
        let word = self.0.iter().rposition(|bits| *bits != 0)?;
        Some(word as u64 * 64 + u64::from(self.0[word].ilog2()))
    }

    /// The number of members.
    pub fn len(&self) -> u64 {
        self.0.iter().map(|bits| u64::from(bits.count_ones())).sum()
    }

    /// The lowest number that is in `other`, too.
    pub(crate) fn first_in(&self, other: &Bitmap) -> Option<u32> {
        let intersection = self.0.iter().zip(&other.0).map(|(one, other)| one & other);
        let (word, bits) = intersection.enumerate().find(|(_, bits)| *bits != 0)?;
        let base = u32::try_from(word * 64).expect("numbers are u32");
        Some(base + bits.trailing_zeros())
    }

    /// Whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.0.iter().all(|bits| *bits == 0)
    }

    /// Returns the members that are not in `other`, in ascending order.
    pub fn without<'a>(&'a self, other: &'a Bitmap) -> impl Iterator<Item = u32> + 'a {
        let words = self.0.iter().enumerate();
        words.flat_map(|(word, bits)| {
            let remaining = bits & !other.0.get(word).copied().unwrap_or(0);
            let base = u32::try_from(word * 64).expect("numbers are u32");
            (0..64)
                .filter(move |bit| remaining >> bit & 1 == 1)
                .map(move |bit| base + bit)
        })
    }
}

/// What a client knows of an acknowledged message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// The room's id.
    pub room_id: u64,
    /// The message's sequence number in the room.
    pub seq: u64,
    /// The author's id.
    pub author: u64,
    /// The size of the message's body.
    pub bytes: usize,
}

/// Returns a hash of a message and its receipt. The body is left out, because it follows from
/// client and number, and the audit compares it directly.
pub fn receipt_hash(client: u32, number: u32, receipt: Receipt) -> u64 {
    let id = u64::from(client) << 32 | u64::from(number);
    let size = receipt.bytes as u64;
    let fields = [id, receipt.room_id, receipt.seq, receipt.author, size];
    xxh3_64(fields.map(u64::to_le_bytes).as_flattened())
}

/// One client's record of its messages, which it numbers from 0.
///
/// A number below [`sent`](Ledger::sent) that is in neither set was refused. No replica may have
/// that message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ledger {
    /// The number of messages sent.
    pub sent: u32,
    /// Acknowledged messages. Each replica must have them exactly once.
    pub acknowledged: Bitmap,
    /// Messages with an unknown outcome. Each replica may have them once.
    pub unknown: Bitmap,
    /// The log index of the newest acknowledged message; 0 if there is none.
    pub last_index: u64,
    /// The sum of the [`receipt_hash`] of the acknowledged messages. It does not depend on their
    /// order.
    pub hash: u64,
}

impl Ledger {
    /// Returns the next message's number.
    pub fn take_number(&mut self) -> u32 {
        let number = self.sent;
        self.sent = number.checked_add(1).expect("no run sends 2^32 messages");
        number
    }

    /// Records that a message was acknowledged.
    pub fn acknowledge(&mut self, client: u32, number: u32, receipt: Receipt) {
        self.acknowledged.insert(number);
        self.hash = self
            .hash
            .wrapping_add(receipt_hash(client, number, receipt));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bitmap_is_a_set() {
        let mut all = Bitmap::default();
        let mut some = Bitmap::default();
        for number in [0, 63, 64, 200, 1_000] {
            assert!(all.insert(number));
            assert!(!all.insert(number));
        }
        some.insert(63);
        some.insert(200);
        assert_eq!(all.len(), 5);
        assert!(all.contains(64) && !all.contains(65) && !all.contains(100_000));
        assert_eq!(all.without(&some).collect::<Vec<_>>(), [0, 64, 1_000]);
        assert_eq!(some.without(&all).count(), 0);
        assert!(Bitmap::default().is_empty() && !some.is_empty());
    }
}
