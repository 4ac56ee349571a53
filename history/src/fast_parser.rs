//! Parses the lines that a [`Writer`](crate::Writer) writes, fast.
//!
//! Nearly all lines of a history are plain: one object without spaces, each known field at most
//! once, whole numbers, ASCII texts without escapes. This parser reads them in one pass and without
//! allocating. It reports no errors: it leaves every line that is not plain to
//! [`any_line`](crate::compact_line::any_line).

use std::str::FromStr;

use crate::compact_line::{Entry, EntryEvent, Id, Outcome, PageRequest, Value, id_of};
use crate::op::{Consistency, EventType, Kind};

/// Parses the plain line at the beginning of `bytes` and adds its values to `pool`. Returns the
/// entry and the length of the line with its line end, or none if the line is not plain or not
/// complete.
pub(crate) fn plain_line(bytes: &[u8], pool: &mut Vec<Value>) -> Option<(Entry, usize)> {
    let before = pool.len();
    let read = Scan { bytes, at: 0 }.line(pool);
    if read.is_none() {
        pool.truncate(before);
    }
    read
}

struct Scan<'a> {
    bytes: &'a [u8],
    at: usize,
}

/// The fields that a plain line may have.
#[derive(Default)]
struct Fields {
    index: Option<u64>,
    process: Option<u64>,
    kind: Option<EventType>,
    f: Option<Kind>,
    time_ns: Option<u64>,
    room: Option<u64>,
    user: Option<u64>,
    value: Option<Id>,
    seq: Option<u64>,
    log_index: Option<u64>,
    term: Option<u64>,
    after: Option<u64>,
    limit: Option<u64>,
    consistency: Option<Consistency>,
    replica: Option<u64>,
    min_index: Option<u64>,
    /// The number of messages on the page, and whether each has a room, as in an inbox (`None` for an empty page).
    values: Option<(usize, Option<bool>)>,
    applied_index: Option<u64>,
    cursor: Option<u64>,
    /// This field's text is skipped, because only explanations need it.
    detail: Option<()>,
}

/// Sets a field. A line that repeats a field is not plain.
fn set_once<T>(field: &mut Option<T>, value: T) -> Option<()> {
    match field.replace(value) {
        None => Some(()),
        Some(_) => None,
    }
}

impl<'a> Scan<'a> {
    fn line(mut self, pool: &mut Vec<Value>) -> Option<(Entry, usize)> {
        let mut fields = Fields::default();
        self.eat(b'{')?;
        loop {
            let key = self.text()?;
            self.eat(b':')?;
            match key {
                b"index" => set_once(&mut fields.index, self.number()?)?,
                b"process" => set_once(&mut fields.process, self.number()?)?,
                b"type" => set_once(&mut fields.kind, self.name()?)?,
                b"f" => set_once(&mut fields.f, self.name()?)?,
                b"time_ns" => set_once(&mut fields.time_ns, self.number()?)?,
                b"room" => set_once(&mut fields.room, self.number()?)?,
                b"user" => set_once(&mut fields.user, self.number()?)?,
                b"value" => set_once(&mut fields.value, id_of(self.text()?))?,
                b"seq" => set_once(&mut fields.seq, self.number()?)?,
                b"log_index" => set_once(&mut fields.log_index, self.number()?)?,
                b"term" => set_once(&mut fields.term, self.number()?)?,
                b"after" => set_once(&mut fields.after, self.number()?)?,
                b"limit" => set_once(&mut fields.limit, self.number()?)?,
                b"consistency" => set_once(&mut fields.consistency, self.name()?)?,
                b"replica" => set_once(&mut fields.replica, self.number()?)?,
                b"min_index" => set_once(&mut fields.min_index, self.number()?)?,
                b"values" => set_once(&mut fields.values, self.values(pool)?)?,
                b"applied_index" => set_once(&mut fields.applied_index, self.number()?)?,
                b"cursor" => set_once(&mut fields.cursor, self.number()?)?,
                b"detail" => set_once(&mut fields.detail, self.text().map(drop)?)?,
                _ => return None,
            }
            match self.next()? {
                b',' => {}
                b'}' => break,
                _ => return None,
            }
        }
        self.eat(b'\n')?;
        let entry = fields.entry()?;
        Some((entry, self.at))
    }

    fn next(&mut self) -> Option<u8> {
        let byte = *self.bytes.get(self.at)?;
        self.at += 1;
        Some(byte)
    }

    fn eat(&mut self, expected: u8) -> Option<()> {
        (self.next()? == expected).then_some(())
    }

    /// Parses a number of at most 19 digits, which cannot overflow. The caller then expects a comma
    /// or a bracket, so a fraction or an exponent is not plain.
    fn number(&mut self) -> Option<u64> {
        let rest = &self.bytes[self.at..];
        let mut number = 0;
        let mut digits = 0;
        for byte in rest {
            let digit = byte.wrapping_sub(b'0');
            if digit > 9 {
                break;
            }
            digits += 1;
            if digits > 19 {
                return None;
            }
            number = number * 10 + u64::from(digit);
        }
        // JSON permits no leading zeros.
        if digits == 0 || (digits > 1 && rest[0] == b'0') {
            return None;
        }
        self.at += digits;
        Some(number)
    }

    /// Parses an ASCII text without escapes.
    fn text(&mut self) -> Option<&'a [u8]> {
        self.eat(b'"')?;
        let rest = &self.bytes[self.at..];
        let end = rest
            .iter()
            .position(|&byte| byte == b'"' || byte == b'\\' || !(0x20..0x80).contains(&byte))?;
        if rest[end] != b'"' {
            return None;
        }
        self.at += end + 1;
        Some(&rest[..end])
    }

    /// Parses the name of an enum's variant.
    fn name<T: FromStr>(&mut self) -> Option<T> {
        str::from_utf8(self.text()?).ok()?.parse().ok()
    }

    fn values(&mut self, pool: &mut Vec<Value>) -> Option<(usize, Option<bool>)> {
        self.eat(b'[')?;
        let before = pool.len();
        if self.bytes.get(self.at) == Some(&b']') {
            self.at += 1;
            return Some((0, None));
        }
        let mut with_rooms = None;
        loop {
            self.eat(b'[')?;
            let first = self.number()?;
            self.eat(b',')?;
            let named = self.bytes.get(self.at) != Some(&b'"');
            if with_rooms
                .replace(named)
                .is_some_and(|others| others != named)
            {
                return None;
            }
            let (room, seq) = if named {
                let seq = self.number()?;
                self.eat(b',')?;
                (first, seq)
            } else {
                (0, first)
            };
            let id = id_of(self.text()?);
            self.eat(b']')?;
            pool.push(Value { room, seq, id });
            match self.next()? {
                b',' => {}
                b']' => break,
                _ => return None,
            }
        }
        Some((pool.len() - before, with_rooms))
    }
}

impl Fields {
    /// Returns the entry if all required fields are present.
    fn entry(self) -> Option<Entry> {
        let (process, kind) = (self.process?, self.f?);
        if self.kind? == EventType::Invoke && self.values.is_some() {
            // The pool must not keep values that belong to no page.
            return None;
        }
        let event = match (self.kind?, kind) {
            (EventType::Invoke, Kind::Send) => EntryEvent::Send {
                process,
                room: self.room?,
                id: self.value?,
            },
            (EventType::Invoke, Kind::Read | Kind::Inbox) => EntryEvent::Page {
                process,
                request: PageRequest {
                    kind,
                    room_or_user: match kind {
                        Kind::Inbox => self.user?,
                        Kind::Read | Kind::Send => self.room?,
                    },
                    after: self.after.unwrap_or(0),
                    limit: self
                        .limit
                        .and_then(|limit| u32::try_from(limit).ok())
                        .filter(|&limit| limit > 0)?,
                    consistency: self.consistency?,
                    replica: self.replica.unwrap_or(0),
                    min_index: match kind {
                        Kind::Read => self.min_index.unwrap_or(0),
                        Kind::Inbox | Kind::Send => 0,
                    },
                },
            },
            (done, kind) => EntryEvent::Complete {
                process,
                kind,
                room: self.room,
                id: self.value,
                outcome: self.outcome(done, kind)?,
            },
        };
        Some(Entry {
            retain_messages: None,
            index: self.index,
            time_ns: self.time_ns?,
            event,
        })
    }

    fn outcome(&self, done: EventType, kind: Kind) -> Option<Outcome> {
        // Only answers to reads and inboxes have a page: the pool must not keep other values.
        match (done, kind) {
            (EventType::Fail, _) if self.values.is_none() => Some(Outcome::Fail),
            (EventType::Info, _) if self.values.is_none() => Some(Outcome::Unknown),
            (EventType::Ok, Kind::Send) if self.values.is_none() => Some(Outcome::Sent {
                seq: self.seq?,
                log_index: self.log_index?,
                replica: self.replica.unwrap_or(0),
            }),
            (EventType::Ok, Kind::Read | Kind::Inbox) => {
                let (values, with_rooms) = self.values?;
                if with_rooms.is_some_and(|with_rooms| with_rooms != (kind == Kind::Inbox)) {
                    return None;
                }
                Some(Outcome::Page {
                    values,
                    applied_index: self.applied_index?,
                    cursor: match kind {
                        Kind::Inbox => self.cursor?,
                        Kind::Read | Kind::Send => 0,
                    },
                })
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests;
