//! Finds the texts of messages for reads. The newest commands are in memory, older ones are in the log.

use std::collections::VecDeque;

use bytes::Bytes;

use crate::chat::{Answer, ChatMessage, MessageRef};
use crate::http::{MAX_READY_BYTES, MessageStream, ReadAnswer, Refusal};
use crate::log::LogReader;
use crate::raft::{Entry, LogIndex, Payload, Term};

/// The memory that an entry takes in addition to its command, in bytes.
const ENTRY_OVERHEAD_BYTES: usize = 64;

/// The newest commands, contiguous. ⚠ They include every command that is not durable on this replica, because the log may
/// still hold a superseded entry at its index. The leader's bound on open proposals limits their number on the leader,
/// and the leader's window limits it on a follower.
#[derive(Debug)]
struct Tail {
    first: LogIndex,
    commands: VecDeque<Bytes>,
    bytes: usize,
    /// The most memory to take, in bytes. Commands that are not durable may take more.
    max_bytes: usize,
    /// Applied entries up to this index are durable in the log.
    durable: LogIndex,
}

impl Tail {
    fn new(max_bytes: usize) -> Self {
        Tail {
            first: 0,
            commands: VecDeque::new(),
            bytes: 0,
            max_bytes,
            durable: 0,
        }
    }

    fn push(&mut self, entry: &Entry) {
        if self.commands.is_empty() {
            self.first = entry.index;
        }
        let command = match &entry.payload {
            Payload::Command(command) => command.clone(),
            Payload::Noop | Payload::Configuration(_) | Payload::Joint(_) => Bytes::new(),
        };
        self.bytes += command.len() + ENTRY_OVERHEAD_BYTES;
        self.commands.push_back(command);
        while self.bytes > self.max_bytes && self.first <= self.durable {
            let oldest = self
                .commands
                .pop_front()
                .expect("the counted bytes are those of commands");
            self.bytes -= oldest.len() + ENTRY_OVERHEAD_BYTES;
            self.first += 1;
        }
    }

    fn get(&self, index: LogIndex) -> Option<&Bytes> {
        let offset = usize::try_from(index.checked_sub(self.first)?).ok()?;
        self.commands.get(offset)
    }
}

/// Finds the texts of messages.
#[derive(Debug)]
pub(super) struct Bodies {
    tail: Tail,
    reader: LogReader,
}

impl Bodies {
    /// Keeps up to `tail_bytes` of the newest commands in memory.
    pub(super) fn new(tail_bytes: usize, reader: LogReader) -> Self {
        Bodies {
            tail: Tail::new(tail_bytes),
            reader,
        }
    }

    /// Adds an applied entry.
    pub(super) fn push(&mut self, entry: &Entry) {
        self.tail.push(entry);
    }

    /// Records that applied entries up to `index` are durable in the log.
    pub(super) fn durable_through(&mut self, index: LogIndex) {
        self.tail.durable = self.tail.durable.max(index);
    }

    /// Returns the messages of a page, or of an inbox with its next cursor. If they are long or not in
    /// memory, they are read from the log while the client receives them. `term_at` returns the term of an
    /// applied entry.
    pub(super) fn page(
        &self,
        references: Vec<MessageRef>,
        cursor: Option<LogIndex>,
        term_at: impl Fn(LogIndex) -> Term,
    ) -> Result<ReadAnswer, Refusal> {
        if let Some(messages) = self.short_page(&references)? {
            return Ok(ReadAnswer::Ready(match cursor {
                None => Answer::Messages(messages),
                Some(cursor) => Answer::Inbox { messages, cursor },
            }));
        }
        // ⚠ At the index of an entry that is not durable, the log may still hold a superseded one.
        let unwritten: VecDeque<(LogIndex, Bytes)> = references
            .iter()
            .filter(|reference| reference.index > self.tail.durable)
            .filter_map(|reference| {
                let command = self.tail.get(reference.index)?;
                Some((reference.index, command.clone()))
            })
            .collect();
        let held_bytes = unwritten.iter().map(|(_, command)| command.len()).sum();
        let terms: Vec<Term> = references.iter().map(|it| term_at(it.index)).collect();
        let messages = StoredMessages {
            reader: self.reader.clone(),
            terms: terms.into_iter(),
            references: references.into_iter(),
            unwritten,
            fetched: VecDeque::new(),
        };
        let page = MessageStream::new(messages, cursor).holding(held_bytes);
        Ok(ReadAnswer::Page(page))
    }

    /// Returns all messages, if they are in memory and have at most [`MAX_READY_BYTES`].
    fn short_page(&self, references: &[MessageRef]) -> Result<Option<Vec<ChatMessage>>, Refusal> {
        let mut bytes = 0;
        let mut messages = Vec::with_capacity(references.len());
        for reference in references {
            let Some(command) = self.tail.get(reference.index) else {
                return Ok(None);
            };
            bytes += command.len();
            if bytes > MAX_READY_BYTES {
                return Ok(None);
            }
            messages.push(message(*reference, command.clone())?);
        }
        Ok(Some(messages))
    }
}

/// Reads messages from the log, one after the other.
struct StoredMessages {
    reader: LogReader,
    references: std::vec::IntoIter<MessageRef>,
    /// The term with which the entry of each reference was applied.
    terms: std::vec::IntoIter<Term>,
    /// The commands that were not durable at the time of the request, in the order of their indexes.
    unwritten: VecDeque<(LogIndex, Bytes)>,
    /// Entries that were read ahead.
    fetched: VecDeque<Entry>,
}

impl StoredMessages {
    fn command(&mut self, index: LogIndex, term: Term) -> Result<Bytes, Refusal> {
        /// How much to read ahead, in bytes. Successive messages of a room are often close in the log.
        const READ_AHEAD_BYTES: usize = 64 << 10;
        if self.unwritten.front().is_some_and(|(at, _)| *at == index) {
            let (_, command) = self.unwritten.pop_front().expect("the front exists");
            return Ok(command);
        }
        while self.fetched.front().is_some_and(|it| it.index < index) {
            self.fetched.pop_front();
        }
        if self.fetched.front().is_none_or(|it| it.index != index) {
            let rest = self.references.as_slice();
            let last = rest.last().map_or(index, |reference| reference.index);
            // Read ahead only if the next messages are close.
            let (through, bytes) = if last - index < 4 * (rest.len() as u64 + 1) {
                (last, READ_AHEAD_BYTES)
            } else {
                (index, 0)
            };
            self.fetched = self
                .reader
                .read(index, through, bytes)
                .map_err(|error| Refusal::Storage(error.to_string()))?
                .into();
        }
        // ⚠ Check the term too: an entry of another term at this index holds the text of a different message.
        let entry = self.fetched.pop_front().filter(|entry| entry.term == term);
        match entry.map(|entry| entry.payload) {
            Some(Payload::Command(command)) => Ok(command),
            _ => Err(Refusal::Storage(format!(
                "entry {index} of the log is not the message of term {term} that was applied"
            ))),
        }
    }
}

impl Iterator for StoredMessages {
    type Item = Result<ChatMessage, Refusal>;

    fn next(&mut self) -> Option<Self::Item> {
        let reference = self.references.next()?;
        let term = self.terms.next()?;
        let command = self.command(reference.index, term);
        Some(command.and_then(|command| message(reference, command)))
    }
}

fn message(reference: MessageRef, command: Bytes) -> Result<ChatMessage, Refusal> {
    let index = reference.index;
    ChatMessage::from_payload(reference, command)
        .map_err(|error| Refusal::Storage(format!("message in entry {index}: {error}")))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::path::Path;
    use std::sync::Arc;

    use super::*;
    use crate::chat::{Action, Command};
    use crate::log::{Durability, Log, LogOptions};
    use crate::raft::{Append, Configuration};
    use crate::testbed::sim::SimDisk;

    fn sent(index: LogIndex, text: &str) -> Entry {
        let command = Command {
            key: None,
            sent_at_ms: 0,
            action: Action::SendMessage {
                room_id: 1,
                author: 1,
                body: Bytes::from(text.repeat(40_000)),
            },
        };
        Entry {
            index,
            term: 1,
            payload: Payload::Command(command.encode()),
        }
    }

    /// A log whose three messages consist of a, x and y.
    fn log() -> Log {
        let options = LogOptions {
            durability: Durability::Fsync,
            segment_bytes: 1 << 20,
            tail_bytes: 0,
            seed: 1,
            understands: Command::check_version,
            background_allocation: false,
        };
        let members = Configuration::default();
        let disk = Arc::new(SimDisk::new());
        let (mut log, _) = Log::open(disk, Path::new("/log"), Some(&members), options).unwrap();
        log.append(vec![Append {
            batch: 1,
            hard_state: None,
            entries: vec![sent(1, "a"), sent(2, "x"), sent(3, "y")],
        }])
        .unwrap();
        log
    }

    #[test]
    fn an_entry_of_another_term_is_never_shown_as_the_message() {
        let bodies = Bodies::new(0, log().reader());
        let read = |applied_term| {
            let reference = MessageRef {
                room_id: 1,
                seq: 2,
                index: 2,
            };
            let page = bodies.page(vec![reference], None, |_| applied_term);
            page.unwrap().read()
        };
        assert_matches!(read(1), Ok(Answer::Messages(page)) if page[0].body[0] == b'x');
        assert_matches!(read(2), Err(Refusal::Storage(_)));
    }

    #[test]
    fn a_long_page_reads_only_durable_entries_from_the_log() {
        let mut bodies = Bodies::new(1 << 20, log().reader());
        bodies.durable_through(1);
        for (index, text) in [(1, "a"), (2, "b"), (3, "c")] {
            bodies.push(&sent(index, text));
        }
        let references = (1..=3).map(|index| MessageRef {
            room_id: 1,
            seq: index,
            index,
        });
        let page = bodies.page(references.collect(), None, |_| 1).unwrap();
        assert_matches!(page, ReadAnswer::Page(_));
        let Ok(Answer::Messages(messages)) = page.read() else {
            panic!("no messages");
        };
        let texts: Vec<_> = messages.iter().map(|it| (it.seq, it.body[0])).collect();
        assert_eq!(texts, [(1, b'a'), (2, b'b'), (3, b'c')]);
    }

    /// Otherwise a page could show the text of a superseded message: other replicas have committed the
    /// entry that replaces it, and this replica's disk still has the old one.
    #[test]
    fn entries_that_are_not_durable_stay_in_memory() {
        let entry = |index| Entry {
            index,
            term: 1,
            payload: Payload::Command(Bytes::from(vec![0; 100])),
        };
        let mut tail = Tail::new(0);
        tail.durable = 2;
        for index in 1..=5 {
            tail.push(&entry(index));
        }
        let held = |tail: &Tail| {
            (1..=6)
                .filter(|at| tail.get(*at).is_some())
                .collect::<Vec<_>>()
        };
        assert_eq!(held(&tail), [3, 4, 5]);
        tail.durable = 5;
        tail.push(&entry(6));
        assert_eq!(held(&tail), [6]);
    }
}
