//! The log indexes of a room's messages. Copies of the list share its full pieces.

use std::sync::Arc;

use crate::codec::{self, DecodeError, Reader};
use crate::raft::LogIndex;

/// The number of messages in a piece. Copying a list copies fewer indexes than this.
const MESSAGES_PER_PIECE: usize = 1024;

/// The log index of each message, in order. The message with number `seq` is at position `seq - 1`, also after the
/// oldest messages were dropped.
#[derive(Clone, Debug, Default)]
pub(super) struct Messages {
    /// The position of the first message that was not dropped.
    first: usize,
    /// The number of pieces that were dropped whole.
    dropped: usize,
    full: Vec<Arc<[LogIndex]>>,
    /// The indexes after the last full piece; always fewer than [`MESSAGES_PER_PIECE`].
    newest: Vec<LogIndex>,
}

impl Messages {
    pub(super) fn push(&mut self, index: LogIndex) {
        self.newest.push(index);
        if self.newest.len() == MESSAGES_PER_PIECE {
            self.full.push(self.newest.as_slice().into());
            self.newest.clear();
        }
    }

    /// The position of the first message that was not dropped.
    pub(super) fn first(&self) -> usize {
        self.first
    }

    /// The position after the last message.
    pub(super) fn end(&self) -> usize {
        self.newest_piece() * MESSAGES_PER_PIECE + self.newest.len()
    }

    /// The number of pieces before `newest`, including the dropped ones.
    fn newest_piece(&self) -> usize {
        self.dropped + self.full.len()
    }

    /// The log index of the message at a position.
    pub(super) fn get(&self, at: usize) -> Option<LogIndex> {
        if at < self.first {
            return None;
        }
        match self.full.get(at / MESSAGES_PER_PIECE - self.dropped) {
            Some(piece) => piece.get(at % MESSAGES_PER_PIECE).copied(),
            None => self
                .newest
                .get(at - self.newest_piece() * MESSAGES_PER_PIECE)
                .copied(),
        }
    }

    /// The position of the first message whose log index is above `index`, and that was not dropped.
    pub(super) fn position_after(&self, index: LogIndex) -> usize {
        let before = self
            .full
            .partition_point(|piece| piece[MESSAGES_PER_PIECE - 1] <= index);
        let piece = self.full.get(before).map_or(&*self.newest, |piece| piece);
        let inside = piece.partition_point(|at| *at <= index);
        ((self.dropped + before) * MESSAGES_PER_PIECE + inside).max(self.first)
    }

    /// Drops the messages whose log index is below `index`, and returns their number.
    pub(super) fn drop_before(&mut self, index: LogIndex) -> usize {
        let first = self.position_after(index.saturating_sub(1));
        let count = first - self.first;
        self.first = first;
        let whole = (first / MESSAGES_PER_PIECE - self.dropped).min(self.full.len());
        self.full.drain(..whole);
        self.dropped += whole;
        count
    }

    /// Appends the binary form to `out`: the position of the first message, the number of messages, and the distance of
    /// each from the one before.
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        codec::put_varint(out, self.first as u64);
        codec::put_varint(out, (self.end() - self.first) as u64);
        let all = self.full.iter().flat_map(|piece| piece.iter());
        let kept = all
            .chain(&self.newest)
            .skip(self.first - self.dropped * MESSAGES_PER_PIECE);
        let mut before = 0;
        for index in kept {
            codec::put_varint(out, index - before);
            before = *index;
        }
    }

    pub(super) fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let first = reader.varint("first message")?;
        let invalid = |field, value| DecodeError::Invalid { field, value };
        let first = usize::try_from(first).map_err(|_| invalid("first message", first))?;
        let mut messages = Messages {
            first,
            dropped: first / MESSAGES_PER_PIECE,
            full: Vec::new(),
            // Zeros stand in for the dropped messages of the first piece.
            newest: vec![0; first % MESSAGES_PER_PIECE],
        };
        let mut index: LogIndex = 0;
        for _ in 0..reader.count(1, "number of messages")? {
            let distance = reader.varint("message index")?;
            index = index
                .checked_add(distance)
                .filter(|_| distance > 0)
                .ok_or(invalid("message index", distance))?;
            messages.push(index);
        }
        Ok(messages)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(messages: &Messages, all: &[LogIndex], first: usize) {
        assert_eq!((messages.first(), messages.end()), (first, all.len()));
        for at in 0..all.len() + 2 * MESSAGES_PER_PIECE {
            let expected = all.get(at).copied().filter(|_| at >= first);
            assert_eq!(messages.get(at), expected, "{at} of {}", all.len());
        }
        for index in 0..=all.len() as u64 * 3 + 4 {
            let expected = all.partition_point(|at| *at <= index).max(first);
            assert_eq!(messages.position_after(index), expected);
        }
    }

    #[test]
    fn lists_of_any_length_find_their_messages() {
        for length in [
            0,
            1,
            2,
            MESSAGES_PER_PIECE - 1,
            MESSAGES_PER_PIECE,
            MESSAGES_PER_PIECE + 1,
            3 * MESSAGES_PER_PIECE + 7,
        ] {
            let all: Vec<LogIndex> = (1..=length as u64).map(|n| n * 3).collect();
            let mut messages = Messages::default();
            all.iter().for_each(|index| messages.push(*index));
            let mut first = 0;
            for dropped in [
                0,
                1,
                2,
                MESSAGES_PER_PIECE,
                MESSAGES_PER_PIECE + 5,
                2 * MESSAGES_PER_PIECE + 1,
                length,
            ] {
                let count = messages.drop_before(dropped as u64 * 3 + 1);
                let now = first.max(dropped.min(length));
                assert_eq!(count, now - first);
                first = now;
                check(&messages, &all, first);
                let mut encoded = Vec::new();
                messages.encode(&mut encoded);
                let decoded = Messages::decode(&mut Reader::new(encoded.into()));
                check(&decoded.expect("it is whole"), &all, first);
            }
        }
    }
}
