//! Writes histories.

use std::io::{self, Write};

use serde::Serialize;

use crate::op::{Completion, EventType, Op};

/// Writes the lines of a history and numbers them. It does not buffer: wrap a file in a
/// `BufWriter`.
///
/// Record an invocation before the request leaves, and its outcome after the answer has come. If
/// several threads share a writer, their lines may be slightly out of the order of their times.
#[derive(Debug)]
pub struct Writer<W: Write> {
    out: W,
    index: u64,
    line: Vec<u8>,
    /// The number of messages that the cluster must keep. It is written into the first line, and `None` afterwards.
    retain_messages: Option<u64>,
}

impl<W: Write> Writer<W> {
    /// Creates a writer of an empty history.
    pub fn new(out: W) -> Self {
        Writer::with_retention(out, None)
    }

    /// Creates a writer for a cluster that keeps at least `retain_messages` of its newest messages. `None` means that
    /// the cluster keeps all messages.
    pub fn with_retention(out: W, retain_messages: Option<u64>) -> Self {
        Writer {
            retain_messages,
            out,
            index: 0,
            line: Vec::new(),
        }
    }

    /// Records that a process begins an operation.
    pub fn invoke(&mut self, time_ns: u64, process: u64, op: &Op) -> io::Result<()> {
        self.begin_operation(process, op, EventType::Invoke);
        if let Op::Read {
            after,
            limit,
            consistency,
            replica,
            ..
        }
        | Op::Inbox {
            after,
            limit,
            consistency,
            replica,
            ..
        } = op
        {
            self.field("after", after);
            self.field("limit", limit);
            self.field("consistency", consistency.name());
            self.field("replica", replica);
        }
        if let Op::Read { min_index, .. } = op
            && *min_index > 0
        {
            self.field("min_index", min_index);
        }
        self.end(time_ns)
    }

    /// Records the outcome of the operation `op`, which the process had begun.
    ///
    /// # Panics
    ///
    /// If the completion belongs to another kind of operation.
    pub fn complete(
        &mut self,
        time_ns: u64,
        process: u64,
        op: &Op,
        completion: &Completion,
    ) -> io::Result<()> {
        self.complete_at(time_ns, process, op, completion, (0, ""))
    }

    /// Like [`complete`](Self::complete), with the replica that was asked last (0 if unknown), and the reason
    /// of a failure. Explanations show both.
    pub fn complete_at(
        &mut self,
        time_ns: u64,
        process: u64,
        op: &Op,
        completion: &Completion,
        (replica, detail): (u64, &str),
    ) -> io::Result<()> {
        self.begin_operation(process, op, completion.event_type());
        if replica > 0 {
            self.field("replica", replica);
        }
        if !detail.is_empty() {
            self.field("detail", detail);
        }
        match (op, completion) {
            (_, Completion::Fail | Completion::Unknown) => {}
            (
                Op::Send { .. },
                Completion::Sent {
                    seq,
                    log_index,
                    term,
                },
            ) => {
                self.field("seq", seq);
                self.field("log_index", log_index);
                self.field("term", term);
            }
            (
                Op::Read { .. },
                Completion::Read {
                    values,
                    applied_index,
                },
            ) => {
                self.field("values", values);
                self.field("applied_index", applied_index);
            }
            (
                Op::Inbox { .. },
                Completion::Inbox {
                    values,
                    applied_index,
                    cursor,
                },
            ) => {
                self.field("values", values);
                self.field("applied_index", applied_index);
                self.field("cursor", cursor);
            }
            (op, completion) => panic!("{completion:?} is not an answer to {op:?}"),
        }
        self.end(time_ns)
    }

    /// Records that the read `op` was refused, because the messages up to the seq or cursor `through` are
    /// dropped.
    pub fn dropped(&mut self, time_ns: u64, process: u64, op: &Op, through: u64) -> io::Result<()> {
        self.begin_operation(process, op, EventType::Fail);
        self.field("dropped_through", through);
        self.end(time_ns)
    }

    /// Records that a fault begins or ends, on one replica or on several.
    pub fn nemesis(
        &mut self,
        time_ns: u64,
        f: &str,
        replica: Option<u64>,
        detail: &str,
    ) -> io::Result<()> {
        self.begin("nemesis", EventType::Info, f);
        if let Some(replica) = replica {
            self.field("replica", replica);
        }
        if !detail.is_empty() {
            self.field("detail", detail);
        }
        self.end(time_ns)
    }

    /// Records that a user is a member of a room. This must come before the first read of the
    /// user's inbox.
    pub fn member(&mut self, time_ns: u64, room: u64, user: u64) -> io::Result<()> {
        self.begin("setup", EventType::Ok, "member");
        self.field("room", room);
        self.field("user", user);
        self.end(time_ns)
    }

    /// Records a replica's digest at an applied index.
    pub fn digest(
        &mut self,
        time_ns: u64,
        replica: u64,
        log_index: u64,
        digest: &str,
    ) -> io::Result<()> {
        self.begin("observer", EventType::Ok, "digest");
        self.field("replica", replica);
        self.field("log_index", log_index);
        self.field("value", digest);
        self.end(time_ns)
    }

    /// Flushes the lines so far.
    pub fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    /// Flushes the output and returns it.
    pub fn finish(mut self) -> io::Result<W> {
        self.out.flush()?;
        Ok(self.out)
    }

    /// Returns the output.
    pub fn get_ref(&self) -> &W {
        &self.out
    }

    fn begin(&mut self, process: impl Serialize, kind: EventType, f: &str) {
        self.line.clear();
        self.line.extend_from_slice(b"{\"index\":");
        put(&mut self.line, self.index);
        self.field("process", process);
        self.field("type", kind.name());
        self.field("f", f);
    }

    /// Begins a line of an operation with the fields that its invocation and its outcome share.
    fn begin_operation(&mut self, process: u64, op: &Op, kind: EventType) {
        self.begin(process, kind, op.kind().name());
        match op {
            Op::Send { room, id } => {
                self.field("room", room);
                self.field("value", id);
            }
            Op::Read { room, .. } => self.field("room", room),
            Op::Inbox { user, .. } => self.field("user", user),
        }
    }

    /// Appends a field. The key must need no escapes.
    fn field(&mut self, key: &str, value: impl Serialize) {
        self.line.extend_from_slice(b",\"");
        self.line.extend_from_slice(key.as_bytes());
        self.line.extend_from_slice(b"\":");
        put(&mut self.line, value);
    }

    fn end(&mut self, time_ns: u64) -> io::Result<()> {
        if let Some(messages) = self.retain_messages.take() {
            self.field("retain_messages", messages);
        }
        self.field("time_ns", time_ns);
        self.line.extend_from_slice(b"}\n");
        self.out.write_all(&self.line)?;
        self.index += 1;
        Ok(())
    }
}

fn put(line: &mut Vec<u8>, value: impl Serialize) {
    serde_json::to_writer(line, &value).expect("numbers, strings and lists have a JSON form");
}
