//! Writes histories.

use std::io::{self, Write};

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
    /// Goes into the first line.
    retain_messages: Option<u64>,
}

impl<W: Write> Writer<W> {
    /// Creates a writer of an empty history.
    pub fn new(out: W) -> Self {
        Writer::with_retention(out, None)
    }

    /// Creates a writer for a cluster that keeps at least `retain_messages` of its newest messages; none
    /// for all.
    pub fn with_retention(out: W, retain_messages: Option<u64>) -> Self {
        Writer {
            retain_messages,
            out,
            index: 0,
            line: Vec::new(),
        }
    }

    /// Returns the number of lines written.
    pub fn lines(&self) -> u64 {
        self.index
    }

    /// Records that a process begins an operation.
    pub fn invoke(&mut self, time_ns: u64, process: u64, op: &Op) -> io::Result<()> {
        self.begin();
        self.number("process", process);
        self.text("type", EventType::Invoke.name());
        self.text("f", op.kind().name());
        match op {
            Op::Send { room, id } => {
                self.number("room", *room);
                self.text("value", id);
            }
            Op::Read {
                room,
                after,
                limit,
                consistency,
                replica,
                min_index,
            } => {
                self.number("room", *room);
                self.number("after", *after);
                self.number("limit", (*limit).into());
                self.text("consistency", consistency.name());
                self.number("replica", *replica);
                if *min_index > 0 {
                    self.number("min_index", *min_index);
                }
            }
            Op::Inbox {
                user,
                after,
                limit,
                consistency,
                replica,
            } => {
                self.number("user", *user);
                self.number("after", *after);
                self.number("limit", (*limit).into());
                self.text("consistency", consistency.name());
                self.number("replica", *replica);
            }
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
    #[doc(hidden)]
    pub fn complete_at(
        &mut self,
        time_ns: u64,
        process: u64,
        op: &Op,
        completion: &Completion,
        (replica, detail): (u64, &str),
    ) -> io::Result<()> {
        self.begin_outcome(process, op, completion.event_type());
        if replica > 0 {
            self.number("replica", replica);
        }
        if !detail.is_empty() {
            self.text("detail", detail);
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
                self.number("seq", *seq);
                self.number("log_index", *log_index);
                self.number("term", *term);
            }
            (
                Op::Read { .. },
                Completion::Read {
                    values,
                    applied_index,
                },
            ) => {
                self.key("values");
                self.list(values, |line, (seq, id)| {
                    put_number(line, *seq);
                    line.push(b',');
                    put_text(line, id);
                });
                self.number("applied_index", *applied_index);
            }
            (
                Op::Inbox { .. },
                Completion::Inbox {
                    values,
                    applied_index,
                    cursor,
                },
            ) => {
                self.key("values");
                self.list(values, |line, (room, seq, id)| {
                    put_number(line, *room);
                    line.push(b',');
                    put_number(line, *seq);
                    line.push(b',');
                    put_text(line, id);
                });
                self.number("applied_index", *applied_index);
                self.number("cursor", *cursor);
            }
            (op, completion) => panic!("{completion:?} is no answer to {op:?}"),
        }
        self.end(time_ns)
    }

    /// Records that the read `op` was refused, because the messages up to the seq or cursor `through` are
    /// dropped.
    pub fn dropped(&mut self, time_ns: u64, process: u64, op: &Op, through: u64) -> io::Result<()> {
        self.begin_outcome(process, op, EventType::Fail);
        self.number("dropped_through", through);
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
        self.begin();
        self.text("process", "nemesis");
        self.text("type", "info");
        self.text("f", f);
        if let Some(replica) = replica {
            self.number("replica", replica);
        }
        if !detail.is_empty() {
            self.text("detail", detail);
        }
        self.end(time_ns)
    }

    /// Records that a user is a member of a room. This must come before the first read of the
    /// user's inbox.
    pub fn member(&mut self, time_ns: u64, room: u64, user: u64) -> io::Result<()> {
        self.begin();
        self.text("process", "setup");
        self.text("type", "ok");
        self.text("f", "member");
        self.number("room", room);
        self.number("user", user);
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
        self.begin();
        self.text("process", "observer");
        self.text("type", "ok");
        self.text("f", "digest");
        self.number("replica", replica);
        self.number("log_index", log_index);
        self.text("value", digest);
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

    fn begin(&mut self) {
        self.line.clear();
        self.line.extend_from_slice(b"{\"index\":");
        put_number(&mut self.line, self.index);
    }

    fn begin_outcome(&mut self, process: u64, op: &Op, outcome: EventType) {
        self.begin();
        self.number("process", process);
        self.text("type", outcome.name());
        self.text("f", op.kind().name());
        match op {
            Op::Send { room, id } => {
                self.number("room", *room);
                self.text("value", id);
            }
            Op::Read { room, .. } => self.number("room", *room),
            Op::Inbox { user, .. } => self.number("user", *user),
        }
    }

    fn key(&mut self, key: &str) {
        self.line.extend_from_slice(b",\"");
        self.line.extend_from_slice(key.as_bytes());
        self.line.extend_from_slice(b"\":");
    }

    fn number(&mut self, key: &str, number: u64) {
        self.key(key);
        put_number(&mut self.line, number);
    }

    fn text(&mut self, key: &str, text: &str) {
        self.key(key);
        put_text(&mut self.line, text);
    }

    fn list<T>(&mut self, items: &[T], put: impl Fn(&mut Vec<u8>, &T)) {
        self.line.push(b'[');
        for (n, item) in items.iter().enumerate() {
            if n > 0 {
                self.line.push(b',');
            }
            self.line.push(b'[');
            put(&mut self.line, item);
            self.line.push(b']');
        }
        self.line.push(b']');
    }

    fn end(&mut self, time_ns: u64) -> io::Result<()> {
        if let Some(messages) = self.retain_messages.take() {
            self.number("retain_messages", messages);
        }
        self.number("time_ns", time_ns);
        self.line.extend_from_slice(b"}\n");
        self.out.write_all(&self.line)?;
        self.index += 1;
        Ok(())
    }
}

fn put_number(line: &mut Vec<u8>, mut number: u64) {
    let mut digits = [0; 20];
    let mut from = digits.len();
    loop {
        from -= 1;
        // A digit is below 10.
        digits[from] = b'0' + (number % 10) as u8;
        number /= 10;
        if number == 0 {
            break;
        }
    }
    line.extend_from_slice(&digits[from..]);
}

/// Appends a JSON string.
fn put_text(line: &mut Vec<u8>, text: &str) {
    let plain = |byte: u8| (0x20..0x80).contains(&byte) && byte != b'"' && byte != b'\\';
    if text.bytes().all(plain) {
        line.push(b'"');
        line.extend_from_slice(text.as_bytes());
        line.push(b'"');
    } else {
        serde_json::to_writer(line, text).expect("a string has a JSON form");
    }
}
