//! Parses any line of a history: any JSON, with the fields in any order.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;
use serde::de::{Deserializer, Error, IgnoredAny, Visitor};

use crate::error::{JsonError, LineError};
use crate::fault::Fault;
use crate::op::{Completion, Consistency, EventType, Kind, Op};

/// A line of a history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// The line's index as its writer counted, if the line has one.
    pub index: Option<u64>,
    /// The time on the recorder's monotonic clock, in nanoseconds.
    pub time_ns: u64,
    /// The event.
    pub event: Event,
}

/// The event that a line records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A process begins an operation.
    Invoke {
        /// The process.
        process: u64,
        /// The operation.
        op: Op,
    },
    /// A process has an answer, or gives up.
    Complete {
        /// The process.
        process: u64,
        /// The kind of the operation.
        kind: Kind,
        /// The operation's room, if the line repeats it.
        room: Option<u64>,
        /// The message's id, if the line repeats it.
        id: Option<String>,
        /// The outcome.
        completion: Completion,
    },
    /// A fault begins or ends.
    Nemesis(Fault),
    /// A user is a member of a room.
    Member {
        /// The room.
        room: u64,
        /// The user.
        user: u64,
    },
    /// A replica reports its digest.
    Digest {
        /// The replica.
        replica: u64,
        /// The replica's applied index when it computed the digest.
        log_index: u64,
        /// The digest: a hash of the replica's state, which must be equal on all replicas at this log index.
        value: String,
    },
}

/// The fields that a line may have. Others are ignored.
#[derive(Deserialize)]
struct Fields<'a> {
    index: Option<Whole>,
    #[serde(borrow)]
    process: Process<'a>,
    #[serde(borrow, rename = "type")]
    kind: Cow<'a, str>,
    #[serde(borrow)]
    f: Cow<'a, str>,
    time_ns: Whole,
    room: Option<Whole>,
    user: Option<Whole>,
    value: Option<String>,
    seq: Option<Whole>,
    log_index: Option<Whole>,
    term: Option<Whole>,
    #[serde(default, deserialize_with = "cursor")]
    after: Option<u64>,
    limit: Option<Whole>,
    consistency: Option<Consistency>,
    replica: Option<Whole>,
    min_index: Option<Whole>,
    values: Option<Vec<Value>>,
    applied_index: Option<Whole>,
    #[serde(default, deserialize_with = "cursor")]
    cursor: Option<u64>,
    detail: Option<String>,
    retain_messages: Option<Whole>,
    #[serde(default, deserialize_with = "cursor")]
    dropped_through: Option<u64>,
}

/// The fields of a line that its [`Event`] does not hold.
pub(crate) struct Extras {
    /// The replica that gave an outcome; 0 if it is unknown.
    pub(crate) replica: u64,
    /// Why an operation failed.
    pub(crate) detail: Option<String>,
    /// The cluster keeps at least this many of the newest messages.
    pub(crate) retain_messages: Option<u64>,
    /// A read failed because the messages up to this seq or cursor are dropped.
    pub(crate) through: Option<u64>,
}

/// The names of the fields in [`Fields`].
const NAMES: [&str; 22] = [
    "index",
    "process",
    "type",
    "f",
    "time_ns",
    "room",
    "user",
    "value",
    "seq",
    "log_index",
    "term",
    "after",
    "limit",
    "consistency",
    "replica",
    "min_index",
    "values",
    "applied_index",
    "cursor",
    "detail",
    "retain_messages",
    "dropped_through",
];

/// A whole number, which may also be written as `1.0` or `1e3`: tools that know only floating-point
/// numbers write it so.
#[derive(Clone, Copy)]
struct Whole(u64);

impl From<Whole> for u64 {
    fn from(Whole(number): Whole) -> u64 {
        number
    }
}

/// 2^53: an `f64` represents every whole number below this bound exactly.
const EXACT: f64 = 9_007_199_254_740_992.0;

impl<'de> Deserialize<'de> for Whole {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Whole, D::Error> {
        struct Number;
        impl Visitor<'_> for Number {
            type Value = Whole;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a whole number")
            }
            fn visit_u64<E: Error>(self, number: u64) -> Result<Whole, E> {
                Ok(Whole(number))
            }
            fn visit_f64<E: Error>(self, number: f64) -> Result<Whole, E> {
                if number.fract() == 0.0 && (0.0..EXACT).contains(&number) {
                    Ok(Whole(number as u64))
                } else {
                    Err(E::custom(format!(
                        "{number} is not a whole number below 2^53"
                    )))
                }
            }
        }
        from.deserialize_any(Number)
    }
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "a process is a number or a name")]
enum Process<'a> {
    Number(Whole),
    #[serde(borrow)]
    Name(Cow<'a, str>),
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "a value is [seq, id] or [room, seq, id]")]
enum Value {
    OfRoom(Whole, String),
    OfInbox(Whole, Whole, String),
}

/// Parses a log index, given as a number or as a string of its decimal digits.
fn cursor<'de, D: Deserializer<'de>>(from: D) -> Result<Option<u64>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "a cursor is a log index")]
    enum Cursor {
        Number(Whole),
        Text(String),
    }
    match Option::<Cursor>::deserialize(from)? {
        None => Ok(None),
        Some(Cursor::Number(Whole(index))) => Ok(Some(index)),
        Some(Cursor::Text(text)) => match text.parse() {
            Ok(index) => Ok(Some(index)),
            Err(_) => Err(D::Error::custom(format!(
                "the cursor {text:?} is not a log index"
            ))),
        },
    }
}

/// Parses one line, given without its line end.
pub fn parse_line(line: &[u8]) -> Result<Line, LineError> {
    parse_whole_line(line).map(|(line, _)| line)
}

pub(crate) fn parse_whole_line(line: &[u8]) -> Result<(Line, Extras), LineError> {
    check_fields(line)?;
    let fields: Fields<'_> = serde_json::from_slice(line).map_err(|error| json_error(&error))?;
    let extras = Extras {
        replica: fields.replica.map_or(0, u64::from),
        detail: fields.detail.clone(),
        retain_messages: fields.retain_messages.map(u64::from),
        through: fields.dropped_through,
    };
    let line = Line {
        index: fields.index.map(u64::from),
        time_ns: fields.time_ns.into(),
        event: event(fields)?,
    };
    Ok((line, extras))
}

fn event(fields: Fields<'_>) -> Result<Event, LineError> {
    let process = match &fields.process {
        Process::Number(Whole(process)) => return operation(*process, fields),
        Process::Name(process) => process,
    };
    Ok(match (&**process, &*fields.kind, &*fields.f) {
        ("nemesis", _, f) => Event::Nemesis(Fault {
            f: f.to_owned(),
            replica: fields.replica.map(u64::from),
            detail: fields.detail.unwrap_or_default(),
        }),
        ("setup", "ok", "member") => Event::Member {
            room: number(fields.room, "room")?,
            user: number(fields.user, "user")?,
        },
        ("observer", "ok", "digest") => Event::Digest {
            replica: number(fields.replica, "replica")?,
            log_index: number(fields.log_index, "log_index")?,
            value: required(fields.value, "value")?,
        },
        (process, kind, f) => {
            return Err(LineError::UnknownEvent {
                process: process.to_owned(),
                kind: kind.to_owned(),
                f: f.to_owned(),
            });
        }
    })
}

/// Whether a last line without a line end was cut off by a crash of the recorder. Any other unreadable last line is an
/// error.
pub(crate) fn is_torn(line: &[u8]) -> bool {
    let whole = serde_json::from_slice::<IgnoredAny>(line);
    // A file system may have extended the file with zeros before it wrote the data.
    whole.is_err_and(|error| error.is_eof()) || line.ends_with(&[0])
}

/// Parses the event of a process that has a number: it begins or ends an operation.
fn operation(process: u64, mut fields: Fields<'_>) -> Result<Event, LineError> {
    let kind: Kind = fields
        .f
        .parse()
        .map_err(|_| LineError::UnknownOperation(fields.f.to_string()))?;
    let completion = match fields.kind.parse() {
        Ok(EventType::Invoke) => {
            let op = op(kind, fields)?;
            return Ok(Event::Invoke { process, op });
        }
        Ok(EventType::Ok) => answer(kind, &mut fields)?,
        Ok(EventType::Fail) => Completion::Fail,
        Ok(EventType::Info) => Completion::Unknown,
        Ok(EventType::Fault) | Err(_) => {
            return Err(LineError::UnknownType(fields.kind.into_owned()));
        }
    };
    Ok(Event::Complete {
        process,
        kind,
        room: fields.room.map(u64::from),
        id: fields.value,
        completion,
    })
}

fn op(kind: Kind, fields: Fields<'_>) -> Result<Op, LineError> {
    if kind == Kind::Send {
        return Ok(Op::Send {
            room: number(fields.room, "room")?,
            id: required(fields.value, "value")?,
        });
    }
    let after = fields.after.unwrap_or(0);
    let limit = number(fields.limit, "limit")?;
    let limit = u32::try_from(limit)
        .ok()
        .filter(|&limit| limit > 0)
        .ok_or(LineError::WrongLimit(limit))?;
    let consistency = required(fields.consistency, "consistency")?;
    let replica = fields.replica.map_or(0, u64::from);
    Ok(match kind {
        Kind::Inbox => Op::Inbox {
            user: number(fields.user, "user")?,
            after,
            limit,
            consistency,
            replica,
        },
        Kind::Send | Kind::Read => Op::Read {
            room: number(fields.room, "room")?,
            after,
            limit,
            consistency,
            replica,
            min_index: fields.min_index.map_or(0, u64::from),
        },
    })
}

fn answer(kind: Kind, fields: &mut Fields<'_>) -> Result<Completion, LineError> {
    let wrong = |form| LineError::WrongPage { kind, form };
    Ok(match kind {
        Kind::Send => Completion::Sent {
            seq: number(fields.seq, "seq")?,
            log_index: number(fields.log_index, "log_index")?,
            term: fields.term.map_or(0, u64::from),
        },
        Kind::Read => Completion::Read {
            values: required(fields.values.take(), "values")?
                .into_iter()
                .map(|value| match value {
                    Value::OfRoom(Whole(seq), id) => Ok((seq, id)),
                    Value::OfInbox(..) => Err(wrong("[seq, id]")),
                })
                .collect::<Result<_, _>>()?,
            applied_index: number(fields.applied_index, "applied_index")?,
        },
        Kind::Inbox => Completion::Inbox {
            values: required(fields.values.take(), "values")?
                .into_iter()
                .map(|value| match value {
                    Value::OfInbox(Whole(room), Whole(seq), id) => Ok((room, seq, id)),
                    Value::OfRoom(..) => Err(wrong("[room, seq, id]")),
                })
                .collect::<Result<_, _>>()?,
            applied_index: number(fields.applied_index, "applied_index")?,
            cursor: required(fields.cursor, "cursor")?,
        },
    })
}

/// Checks that the line is one JSON object whose known fields are spelt correctly. A misspelt
/// field, such as `MinIndex`, would otherwise be ignored, and an optional one taken for absent.
fn check_fields(line: &[u8]) -> Result<(), LineError> {
    let line = str::from_utf8(line).map_err(|error| LineError::NotUtf8 {
        column: error.valid_up_to() + 1,
    })?;
    let found: BTreeMap<Cow<'_, str>, IgnoredAny> =
        serde_json::from_str(line).map_err(|error| LineError::NotAnObject(json_error(&error)))?;
    for name in found.keys().filter(|name| !NAMES.contains(&&***name)) {
        let similar = NAMES.iter().find(|known| letters(known).eq(letters(name)));
        if let Some(&field) = similar {
            let found = name.to_string();
            return Err(LineError::MisspeltField { found, field });
        }
    }
    Ok(())
}

/// Returns the letters and digits of a name in lower case: spellings that differ in nothing else
/// match.
fn letters(name: &str) -> impl Iterator<Item = char> {
    let letters = name.chars().filter(|letter| letter.is_alphanumeric());
    letters.map(|letter| letter.to_ascii_lowercase())
}

fn json_error(error: &serde_json::Error) -> JsonError {
    let text = error.to_string();
    // Each line is parsed alone, so serde's line number is always 1.
    let place = format!(" at line {} column {}", error.line(), error.column());
    JsonError {
        problem: text.strip_suffix(&place).unwrap_or(&text).to_owned(),
        column: error.column(),
    }
}

fn required<T>(value: Option<T>, field: &'static str) -> Result<T, LineError> {
    value.ok_or(LineError::MissingField { field })
}

fn number(value: Option<Whole>, field: &'static str) -> Result<u64, LineError> {
    required(value, field).map(u64::from)
}
