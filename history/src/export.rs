//! Exports a history for checkers of transactions.
//!
//! Elle (Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental
//! Observations", VLDB 2020) finds anomalies in histories of transactions that append to lists and
//! read them whole. A room is such a list: each send becomes a transaction with one append, and
//! each read of a room a transaction with one read. The export is one JSON array of operations, as
//! `elle-cli` and `adya` read it:
//! `{"index":4,"type":"ok","process":3,"f":"txn","value":[["r",12,["a","b"]]],…}`. `index` counts
//! the operations of the export; `line` is the operation's line in the history.
//!
//! A list-append history cannot express everything that a history says. The export leaves out:
//! - Sequence numbers, terms and log indexes: the reads show the order of a list.
//! - Reads that may be stale (`local`): they would count as violations of real-time order.
//! - Inboxes, digests, faults and members.
//! - Pages with `after` 0, if a file says that the cluster drops old messages: they may begin later.
//! - Full pages: they do not show where the list ends.
//! - Pages that begin after a message that no client had been told of when the page was asked for.
//!   All other pages are completed by the messages before them, as acknowledgements and fresh reads
//!   had shown them.

use std::collections::HashMap;
use std::fmt;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::Path;

use serde_json::{Value, json};

use crate::error::HistoryError;
use crate::input_file;
use crate::limits::{MAX_EXPORTED_LIST_BYTES, MAX_LINE_BYTES, MAX_WHOLE_BYTES};
use crate::line::{Event, Line, is_torn, parse_whole_line};
use crate::op::{Completion, EventType, Op};

/// The number of operations that were exported and left out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Exported {
    /// The exported appends, including failed and unknown ones.
    pub appends: u64,
    /// The exported reads of whole lists.
    pub reads: u64,
    /// Reads left out because they may be stale.
    pub local_reads: u64,
    /// Pages left out because they do not show the whole list.
    pub pages: u64,
    /// Inboxes left out.
    pub inboxes: u64,
}

impl fmt::Display for Exported {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counted = |count: u64, singular: &str, plural: &str| {
            format!("{count} {}", if count == 1 { singular } else { plural })
        };
        write!(
            f,
            "{} and {} are exported; omitted: {}, {}, {}",
            counted(self.appends, "append", "appends"),
            counted(self.reads, "read", "reads"),
            counted(self.local_reads, "local read", "local reads"),
            counted(self.pages, "partial page", "partial pages"),
            counted(self.inboxes, "inbox", "inboxes")
        )
    }
}

/// The reason for which a history cannot be exported.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// The history cannot be read.
    #[error(transparent)]
    History(#[from] HistoryError),
    /// The export cannot be written, or would be too large.
    #[error("cannot write the export: {0}")]
    Write(io::Error),
}

/// The error for an export whose reads are too large, with the bytes that their lists would take.
#[derive(Debug, thiserror::Error)]
#[error(
    "its reads would take {} GiB, and the limit is {} GiB. Each read repeats all messages of its \
     room, so half the history takes a quarter: export a shorter run, or the history's first lines",
    .0.div_ceil(1 << 30),
    MAX_EXPORTED_LIST_BYTES >> 30
)]
struct TooLarge(u64);

/// Exports the history in a file; see [`elle`]. A torn last line and empty lines are ignored.
pub fn elle_file(path: &Path, out: impl Write) -> Result<Exported, ExportError> {
    let (lines, drops) = read_lines(path)?;
    write_elle(lines, drops, out).map_err(ExportError::Write)
}

/// Returns the lines, and whether the cluster drops old messages.
fn read_lines(path: &Path) -> Result<(Vec<Line>, bool), HistoryError> {
    let unreadable = |error| HistoryError::Read {
        path: path.to_owned(),
        error,
    };
    let mut file = BufReader::new(input_file::open(path, MAX_WHOLE_BYTES, "an export")?);
    let (mut lines, mut bytes) = (Vec::new(), Vec::new());
    let mut drops = false;
    for number in 1.. {
        bytes.clear();
        let mut line = file.by_ref().take(MAX_LINE_BYTES as u64 + 1);
        if line.read_until(b'\n', &mut bytes).map_err(unreadable)? == 0 {
            break;
        }
        let whole = bytes.pop_if(|last| *last == b'\n').is_some();
        if bytes.len() > MAX_LINE_BYTES {
            return Err(HistoryError::LineTooLong {
                path: path.to_owned(),
                line: number,
            });
        }
        match parse_whole_line(&bytes) {
            Ok((line, dropping)) => {
                drops |= dropping.retain_messages.is_some();
                lines.push(line);
            }
            Err(_) if bytes.trim_ascii().is_empty() => {}
            Err(_) if !whole && is_torn(&bytes) => break,
            Err(cause) => {
                return Err(HistoryError::Malformed {
                    path: path.to_owned(),
                    line: number,
                    cause,
                });
            }
        }
    }
    Ok((lines, drops))
}

/// Writes a history's lines as a list-append history, in the order of their times. Where two times
/// are equal, invocations come first, so that the operations count as concurrent.
///
/// Each operation becomes a process of its own: the order within a process follows from real time
/// anyway. A send that is open at the end has an unknown outcome.
///
/// The whole history is kept in memory, and each read is written with its whole list. If the lists
/// would take more than [`MAX_EXPORTED_LIST_BYTES`], nothing is written, and the error is of the
/// kind [`io::ErrorKind::FileTooLarge`].
pub fn elle(lines: impl IntoIterator<Item = Line>, out: impl Write) -> io::Result<Exported> {
    write_elle(lines, false, out)
}

fn write_elle(
    lines: impl IntoIterator<Item = Line>,
    drops: bool,
    mut out: impl Write,
) -> io::Result<Exported> {
    let operations = operations(lines);
    let mut moments: Vec<Moment> = Vec::new();
    for (number, operation) in operations.iter().enumerate() {
        moments.push((operation.invoked_ns, false, number));
        if let Some(end) = &operation.end {
            moments.push((end.time_ns, true, number));
        }
    }
    moments.sort_unstable();
    let mut measured = Export::<io::Sink>::new(None, drops, operations.len());
    measured.put_all(&operations, &moments)?;
    if measured.list_bytes > MAX_EXPORTED_LIST_BYTES {
        let error = TooLarge(measured.list_bytes);
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, error));
    }
    drop(measured);
    out.write_all(b"[")?;
    let exported =
        Export::new(Some(&mut out), drops, operations.len()).put_all(&operations, &moments)?;
    out.write_all(b"\n]\n")?;
    Ok(exported)
}

/// A time, whether an operation completes or begins at it, and the index of the operation.
type Moment = (u64, bool, usize);

/// An operation with its outcome.
struct Operation {
    op: Op,
    invoked_ns: u64,
    /// The line of the invocation, from 1.
    line: u64,
    end: Option<End>,
}

struct End {
    completion: Completion,
    time_ns: u64,
    line: u64,
}

/// Pairs each completion with the invocation of its process.
fn operations(lines: impl IntoIterator<Item = Line>) -> Vec<Operation> {
    let mut operations: Vec<Operation> = Vec::new();
    let mut open: HashMap<u64, usize> = HashMap::new();
    for (line, recorded) in (1..).zip(lines) {
        let time_ns = recorded.time_ns;
        match recorded.event {
            Event::Invoke { process, op } => {
                open.insert(process, operations.len());
                operations.push(Operation {
                    op,
                    invoked_ns: time_ns,
                    line,
                    end: None,
                });
            }
            Event::Complete {
                process,
                completion,
                ..
            } => {
                if let Some(number) = open.remove(&process) {
                    operations[number].end = Some(End {
                        completion,
                        time_ns,
                        line,
                    });
                }
            }
            Event::Nemesis(_) | Event::Member { .. } | Event::Digest { .. } => {}
        }
    }
    operations
}

/// The known messages of a room, by seq.
#[derive(Default)]
struct Room {
    /// The messages from the first on, without a gap.
    list: Vec<String>,
    /// For each message of `list`, the bytes that the list takes in JSON up to and including it.
    ends: Vec<u64>,
    /// Messages by seq that cannot join `list` yet, because an earlier seq is still unknown.
    above: HashMap<u64, String>,
}

impl Room {
    /// Records that an answer showed a message at a seq. If answers disagree, the first one is kept.
    fn add(&mut self, seq: u64, id: &str) {
        if seq > self.list.len() as u64 {
            self.above.entry(seq).or_insert_with(|| id.to_owned());
        }
        while let Some(id) = self.above.remove(&(self.list.len() as u64 + 1)) {
            self.ends
                .push(self.bytes(self.list.len()) + json_bytes(&id));
            self.list.push(id);
        }
    }

    /// Returns the bytes that the first `count` messages take in JSON.
    fn bytes(&self, count: usize) -> u64 {
        self.ends[..count].last().copied().unwrap_or(0)
    }
}

/// Returns the bytes of an id in a JSON array, with its comma.
fn json_bytes(id: &str) -> u64 {
    json!(id).to_string().len() as u64 + 1
}

struct Export<W> {
    /// `None` in the pass that only measures the lists.
    out: Option<W>,
    /// The bytes of all lists that reads have shown.
    list_bytes: u64,
    /// Whether the cluster drops old messages.
    drops: bool,
    /// The number of operations written.
    written: u64,
    rooms: HashMap<u64, Room>,
    /// For each operation, whether its invocation was written.
    is_invoked: Vec<bool>,
    exported: Exported,
}

impl<W: Write> Export<W> {
    fn new(out: Option<W>, drops: bool, operations: usize) -> Self {
        Export {
            out,
            list_bytes: 0,
            drops,
            written: 0,
            rooms: HashMap::new(),
            is_invoked: vec![false; operations],
            exported: Exported::default(),
        }
    }

    fn put_all(&mut self, operations: &[Operation], moments: &[Moment]) -> io::Result<Exported> {
        for &(_, completes, number) in moments {
            let operation = &operations[number];
            match &operation.end {
                Some(end) if completes => self.complete(number, operation, end)?,
                _ => self.invoke(number, operation)?,
            }
        }
        let last_ns = moments.last().map_or(0, |(time_ns, ..)| *time_ns);
        for (number, operation) in operations.iter().enumerate() {
            if let (Op::Send { room, id }, None) = (&operation.op, &operation.end) {
                let append = json!(["append", room, id]);
                self.put(EventType::Info, number, operation.line, last_ns, &append)?;
            }
        }
        Ok(self.exported)
    }

    fn invoke(&mut self, number: usize, operation: &Operation) -> io::Result<()> {
        let request = match &operation.op {
            Op::Send { room, id } => {
                self.exported.appends += 1;
                json!(["append", room, id])
            }
            Op::Read { consistency, .. } if !consistency.is_fresh() => {
                self.exported.local_reads += 1;
                return Ok(());
            }
            Op::Read { room, after, .. } => {
                let known = self.rooms.get(room).map_or(0, |room| room.list.len());
                if *after > known as u64 || (*after == 0 && self.drops) {
                    self.exported.pages += 1;
                    return Ok(());
                }
                json!(["r", room, null])
            }
            Op::Inbox { .. } => {
                self.exported.inboxes += 1;
                return Ok(());
            }
        };
        self.is_invoked[number] = true;
        let (line, time_ns) = (operation.line, operation.invoked_ns);
        self.put(EventType::Invoke, number, line, time_ns, &request)
    }

    fn complete(&mut self, number: usize, operation: &Operation, end: &End) -> io::Result<()> {
        let (kind, transaction) = match (&operation.op, &end.completion) {
            (Op::Send { room, id }, completion) => {
                let kind = match completion {
                    Completion::Sent { seq, .. } => {
                        self.rooms.entry(*room).or_default().add(*seq, id);
                        EventType::Ok
                    }
                    Completion::Fail => EventType::Fail,
                    _ => EventType::Info,
                };
                (kind, json!(["append", room, id]))
            }
            (
                Op::Read {
                    room,
                    after,
                    limit,
                    consistency,
                    ..
                },
                Completion::Read { values, .. },
            ) if consistency.is_fresh() => {
                let known = self.rooms.entry(*room).or_default();
                let whole =
                    (values.len() < *limit as usize && self.is_invoked[number]).then(|| {
                        let before = &known.list[..*after as usize];
                        let page = values.iter().map(|(_, id)| id);
                        let page_bytes: u64 = page.clone().map(|id| json_bytes(id)).sum();
                        self.list_bytes += known.bytes(before.len()) + page_bytes;
                        let list = || before.iter().chain(page).collect::<Vec<_>>();
                        json!(["r", room, self.out.is_some().then(list)])
                    });
                for (seq, id) in values {
                    known.add(*seq, id);
                }
                match whole {
                    Some(whole) => {
                        self.exported.reads += 1;
                        (EventType::Ok, whole)
                    }
                    // The page cannot be expressed: export the read as if it had no answer.
                    None if self.is_invoked[number] => {
                        self.exported.pages += 1;
                        (EventType::Fail, json!(["r", room, null]))
                    }
                    None => return Ok(()),
                }
            }
            // An unanswered read has no effect.
            (Op::Read { room, .. }, _) if self.is_invoked[number] => {
                (EventType::Fail, json!(["r", room, null]))
            }
            (Op::Read { .. } | Op::Inbox { .. }, _) => return Ok(()),
        };
        self.put(kind, number, end.line, end.time_ns, &transaction)
    }

    fn put(
        &mut self,
        kind: EventType,
        process: usize,
        line: u64,
        time_ns: u64,
        transaction: &Value,
    ) -> io::Result<()> {
        let Some(out) = &mut self.out else {
            return Ok(());
        };
        let operation = json!({
            "index": self.written,
            "type": kind.name(),
            "process": process,
            "f": "txn",
            "value": [transaction],
            "time": time_ns,
            "line": line,
        });
        let separator = if self.written == 0 { "" } else { "," };
        self.written += 1;
        write!(out, "{separator}\n{operation}")
    }
}
