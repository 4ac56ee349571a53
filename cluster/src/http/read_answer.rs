//! The answers of a backend to reads. Short ones are complete; long pages are read while they are sent.

use std::fmt;

use bytes::BytesMut;
use telegraft_types::MAX_LIMIT;

use super::listen::ListenError;
use super::refusal::Refusal;
use crate::chat::{Answer, BeyondEnd, ChatMessage, Found, Query, QueryError};
use crate::raft::LogIndex;

/// The most text in a page that is encoded at once, in bytes. Other threads encode longer pages, because
/// they would block the thread that serves all clients and runs consensus for too long.
pub(crate) const MAX_READY_BYTES: usize = 64 << 10;

/// The memory of a message in a page that is not encoded yet, without its text.
const MESSAGE_BYTES: usize = size_of::<ChatMessage>();

/// The most memory that the answer to `query` takes before it is encoded, unless it has entries that are not durable yet.
pub(super) fn max_page_bytes(query: &Query) -> usize {
    let messages = match query {
        Query::Messages { limit, .. } | Query::Inbox { limit, .. } => *limit,
        _ => MAX_LIMIT,
    };
    messages * MESSAGE_BYTES + MAX_READY_BYTES
}

/// The result of a read: the answer or the chat's refusal, with the last entry that was applied then.
pub type ReadResult = Result<(Result<ReadAnswer, QueryError>, LogIndex), Refusal>;

/// The answer to a read.
#[derive(Debug)]
pub enum ReadAnswer {
    /// The complete answer. Its messages have at most 64 KiB of text.
    Ready(Answer),
    /// A page that is long or not in memory.
    Page(MessageStream),
}

impl ReadAnswer {
    /// Makes the empty page for a read that begins after the last message of its room or inbox.
    pub(crate) fn beyond_end(found: &Found, beyond: BeyondEnd) -> Self {
        let cursor = match found {
            Found::Inbox { cursor, .. } => Some(*cursor),
            _ => None,
        };
        ReadAnswer::Page(MessageStream {
            beyond_end: Some(beyond),
            ..MessageStream::new(std::iter::empty(), cursor)
        })
    }

    /// Checks that a subscription can begin at the position of this read.
    ///
    /// # Errors
    /// The read began after the last message. A local read never reports this error.
    pub fn check_position(&self) -> Result<(), ListenError> {
        match self {
            ReadAnswer::Page(MessageStream {
                beyond_end: Some(beyond),
                ..
            }) => Err((*beyond).into()),
            _ => Ok(()),
        }
    }

    /// Whether encoding this needs another thread.
    pub(super) fn is_stream(&self) -> bool {
        matches!(self, ReadAnswer::Page(page) if page.beyond_end.is_none())
    }

    /// Copies the texts into a new buffer. Until then, each text is a slice that keeps a buffer with many commands alive.
    pub(super) fn copy_texts(&mut self) {
        let ReadAnswer::Ready(Answer::Messages(messages) | Answer::Inbox { messages, .. }) = self
        else {
            return;
        };
        let bytes = messages.iter().map(|message| message.body.len()).sum();
        let mut texts = BytesMut::with_capacity(bytes);
        for message in messages {
            texts.extend_from_slice(&message.body);
            message.body = texts.split().freeze();
        }
    }

    /// The memory that the messages take until they are encoded, in bytes.
    pub(super) fn held_bytes(&self) -> usize {
        match self {
            ReadAnswer::Ready(Answer::Messages(messages) | Answer::Inbox { messages, .. }) => {
                let texts = messages.iter().map(|message| message.body.len());
                messages.len() * MESSAGE_BYTES + texts.sum::<usize>()
            }
            ReadAnswer::Ready(_) => 0,
            ReadAnswer::Page(page) => page.held_bytes,
        }
    }

    /// Returns the complete answer. Blocks while it reads the log.
    ///
    /// # Errors
    /// A message cannot be read.
    pub fn read(self) -> Result<Answer, Refusal> {
        match self {
            ReadAnswer::Ready(answer) => Ok(answer),
            ReadAnswer::Page(page) => {
                let messages = page.messages.collect::<Result<_, _>>()?;
                Ok(match page.cursor {
                    None => Answer::Messages(messages),
                    Some(cursor) => Answer::Inbox { messages, cursor },
                })
            }
        }
    }
}

impl From<Answer> for ReadAnswer {
    fn from(answer: Answer) -> Self {
        let (messages, cursor) = match answer {
            Answer::Messages(messages) => (messages, None),
            Answer::Inbox { messages, cursor } => (messages, Some(cursor)),
            other => return ReadAnswer::Ready(other),
        };
        let bytes: usize = messages.iter().map(|message| message.body.len()).sum();
        if bytes > MAX_READY_BYTES {
            let messages = messages.into_iter().map(Ok);
            return ReadAnswer::Page(MessageStream::new(messages, cursor));
        }
        ReadAnswer::Ready(match cursor {
            None => Answer::Messages(messages),
            Some(cursor) => Answer::Inbox { messages, cursor },
        })
    }
}

/// The messages of a page, in its order.
pub(super) type Messages = Box<dyn Iterator<Item = Result<ChatMessage, Refusal>> + Send>;

/// The messages of a page, one after the other. Taking the next one may read the log and block.
pub struct MessageStream {
    pub(super) messages: Messages,
    /// The next cursor of an inbox; none for a page of a room.
    pub(super) cursor: Option<LogIndex>,
    /// The memory that the messages take already, in bytes.
    pub(super) held_bytes: usize,
    /// Set if the page is empty because it begins beyond the end.
    pub(super) beyond_end: Option<BeyondEnd>,
}

impl MessageStream {
    /// Makes a page. `cursor` is the next cursor of an inbox, and none for a room.
    pub fn new(
        messages: impl Iterator<Item = Result<ChatMessage, Refusal>> + Send + 'static,
        cursor: Option<LogIndex>,
    ) -> Self {
        MessageStream {
            messages: Box::new(messages),
            cursor,
            held_bytes: 0,
            beyond_end: None,
        }
    }

    /// Sets how much memory the messages take until they are read, in bytes.
    #[must_use]
    pub fn holding(self, held_bytes: usize) -> Self {
        MessageStream { held_bytes, ..self }
    }
}

impl fmt::Debug for MessageStream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MessageStream")
            .field("cursor", &self.cursor)
            .field("held_bytes", &self.held_bytes)
            .finish_non_exhaustive()
    }
}
