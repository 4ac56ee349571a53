//! Pages of messages. Short ones are encoded at once. Another thread reads and encodes long ones, piece
//! by piece, while they are sent.

use std::sync::Arc;
use std::thread::available_parallelism;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::api::{InboxMessage, Message};
use super::memory::{Memory, UNCOUNTED_BYTES};
use super::outgoing::{NextPiece, Outgoing, Piece};
use super::problem::Failure;
use super::read_answer::{MessageStream, Messages};
use super::refusal::Refusal;
use super::reply::{self, Reply, SMALL, put_json};
use crate::chat::ChatMessage;
use crate::raft::LogIndex;

/// A piece is complete when it has at least this many bytes. Its last message has up to 64 KiB of text,
/// and six times as much if all of it must be escaped.
const PIECE_BYTES: usize = 256 << 10;
/// The most memory that a long answer takes for the piece that is being sent, in bytes.
const MAX_PIECE_BYTES: usize = 1 << 20;
/// The most bytes that all long answers over HTTP may take together. Further ones get 503. Sockets have bounds of their own.
const MAX_HELD_BYTES: usize = 64 << 20;
/// The minimum for the number of threads that encode pieces; larger machines get one for each processor. Further pieces
/// wait: with twice as many threads, writes took twice as long while three clients were reading.
const MIN_THREADS: usize = 2;
/// The length of a message in a page without its text, in bytes.
const MESSAGE_OVERHEAD: usize = 96;

/// The memory budget and the threads that all long pages share.
#[derive(Debug)]
pub(super) struct Pages {
    memory: Memory,
    threads: Arc<Semaphore>,
}

impl Pages {
    pub(super) fn new() -> Self {
        let processors = available_parallelism().map_or(MIN_THREADS, usize::from);
        Pages {
            memory: Memory::new(MAX_HELD_BYTES, "too many long answers are being sent"),
            threads: Arc::new(Semaphore::new(processors.max(MIN_THREADS))),
        }
    }

    /// Answers with a page whose messages are read while it is sent. The first piece must be ready within
    /// `deadline`.
    pub(super) async fn answer(
        &self,
        page: MessageStream,
        applied_index: LogIndex,
        deadline: Duration,
    ) -> Result<Reply, Failure> {
        let encoder = Encoder {
            messages: page.messages,
            writer: PageWriter::new(page.cursor, 0),
            applied_index,
        };
        let first = next_piece(Arc::clone(&self.threads), encoder);
        let piece = timeout(deadline, first)
            .await
            .map_err(|_| Refusal::DeadlineExceeded)??;
        Ok(reply::with_body(200, reply::JSON, Outgoing::long(piece)))
    }

    /// Reserves memory for an HTTP answer, unless it is short. The messages of its later pieces take `held_bytes`.
    pub(super) fn hold(&self, mut reply: Reply, held_bytes: usize) -> Result<Reply, Failure> {
        let body = reply.body_mut();
        if body.has_more_pieces() {
            body.hold(self.memory.take(MAX_PIECE_BYTES + held_bytes)?);
        } else if body.len() > UNCOUNTED_BYTES {
            body.hold(self.memory.take(body.len())?);
        }
        Ok(reply)
    }
}

/// Answers with a short page. Only a page of an inbox has a `cursor`.
pub(super) fn short(
    messages: &[ChatMessage],
    cursor: Option<LogIndex>,
    applied_index: LogIndex,
) -> Reply {
    let texts: usize = messages.iter().map(|message| message.body.len()).sum();
    let capacity = SMALL + texts + messages.len() * MESSAGE_OVERHEAD;
    let mut page = PageWriter::new(cursor, capacity);
    for message in messages {
        page.put(message);
    }
    reply::with_body(200, reply::JSON, page.finish(applied_index))
}

/// Makes the next piece on a thread that may block.
fn next_piece(threads: Arc<Semaphore>, encoder: Encoder) -> NextPiece {
    Box::pin(async move {
        let turn = Arc::clone(&threads)
            .acquire_owned()
            .await
            .expect("this semaphore is never closed");
        let making = spawn_blocking(move || {
            let made = encoder.piece();
            // The thread is busy until here, even if the client is gone.
            drop(turn);
            made
        });
        // Joining fails if the process is stopping.
        let (bytes, encoder) = making.await.map_err(|_| Refusal::Stopping)??;
        Ok(Piece {
            bytes,
            next: encoder.map(|encoder| next_piece(threads, encoder)),
        })
    })
}

/// Encodes a long page.
struct Encoder {
    messages: Messages,
    writer: PageWriter,
    applied_index: LogIndex,
}

impl Encoder {
    /// Returns the next piece, and the encoder unless this was the last piece. Blocks while it reads the
    /// log.
    fn piece(mut self) -> Result<(Bytes, Option<Encoder>), Refusal> {
        while self.writer.bytes.len() < PIECE_BYTES {
            let Some(message) = self.messages.next() else {
                let last = self.writer.finish(self.applied_index);
                return Ok((last.into(), None));
            };
            self.writer.put(&message?);
        }
        let piece = std::mem::take(&mut self.writer.bytes);
        Ok((piece.into(), Some(self)))
    }
}

/// Writes a page in JSON, message by message.
struct PageWriter {
    /// What was written since the last piece was taken.
    bytes: Vec<u8>,
    /// The next cursor of an inbox; none for a page of a room.
    cursor: Option<LogIndex>,
    /// Whether the next message is the first one of the page.
    first: bool,
}

impl PageWriter {
    fn new(cursor: Option<LogIndex>, capacity: usize) -> Self {
        let mut bytes = Vec::with_capacity(capacity);
        bytes.extend_from_slice(b"{\"messages\":[");
        PageWriter {
            bytes,
            cursor,
            first: true,
        }
    }

    fn put(&mut self, message: &ChatMessage) {
        if !std::mem::take(&mut self.first) {
            self.bytes.push(b',');
        }
        let body = String::from_utf8_lossy(&message.body);
        if self.cursor.is_some() {
            let message = InboxMessage {
                room_id: message.room_id,
                seq: message.seq,
                author: message.author,
                body,
                sent_at: message.sent_at_ms,
            };
            put_json(&mut self.bytes, &message);
        } else {
            let message = Message {
                seq: message.seq,
                author: message.author,
                body,
                sent_at: message.sent_at_ms,
            };
            put_json(&mut self.bytes, &message);
        }
    }

    /// Ends the page, and returns its last piece.
    fn finish(mut self, applied_index: LogIndex) -> Vec<u8> {
        self.bytes.push(b']');
        if let Some(cursor) = self.cursor {
            self.bytes.extend_from_slice(b",\"cursor\":\"");
            put_json(&mut self.bytes, &cursor);
            self.bytes.push(b'"');
        }
        self.bytes.extend_from_slice(b",\"applied_index\":");
        put_json(&mut self.bytes, &applied_index);
        self.bytes.push(b'}');
        self.bytes
    }
}
