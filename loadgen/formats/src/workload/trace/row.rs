//! Reads and validates the fields of one row of a recording, for `parse.rs`.

use std::borrow::Cow;

use telegraft_types::MAX_LIMIT;

use super::columns::NamedOperation;
use super::date_order::{OrderSearch, WrittenDate};
use super::error::{FieldError, LineError};
use super::layout::Layout;
use super::time::{self, Clock, Moment, TimeError};
use super::{DEFAULT_PAGE, MAX_SEND_BYTES, Meaning, columns, local_time};
use crate::csv_reader::{Cause, RawRow, truncated};
use crate::workload::Kind;

/// A CSV row with its file's layout, so that its fields can be read by their meaning.
pub(super) struct RowValues<'a> {
    pub(super) row: &'a RawRow<'a>,
    pub(super) layout: &'a Layout,
}

impl<'a> RowValues<'a> {
    /// Returns a field; none if the file has no such column.
    fn text(&self, meaning: Meaning) -> Option<&'a str> {
        self.layout
            .position(meaning)
            .map(|column| self.row.text(column))
    }

    /// Returns the name of the user or the room, if there is one.
    pub(super) fn name(&self, meaning: Meaning) -> Option<&'a str> {
        let mut name = self.text(meaning)?;
        if !self.layout.is_recording {
            name = name.trim();
        }
        if name.is_empty() { None } else { Some(name) }
    }

    /// Returns the row's time in nanoseconds on the file's `clock`, which the first row sets. Also
    /// records the row's date in `dates`, for the step with the index `step`.
    pub(super) fn time_ns(
        &self,
        clock: &mut Option<Clock>,
        dates: &mut OrderSearch,
        step: usize,
        line: u64,
    ) -> Result<u64, LineError> {
        let text = self.time_text(|column| self.row.text(column));
        let time_ns = self.moment(&text).and_then(|moment| {
            let first = *clock.get_or_insert(moment.clock);
            if first != moment.clock {
                return Err(TimeError::OtherClock(truncated(&text), moment.clock, first).into());
            }
            if let Some(date) = moment.date {
                dates.add(date, step, line, &text)?;
            }
            Ok(moment.ns)
        });
        let (meaning, _) = self.layout.time();
        time_ns.map_err(self.layout.error_in(meaning))
    }

    /// Returns the row's time and its text, if the time is a number of 18 digits or more, like Unix
    /// nanoseconds or .NET ticks.
    pub(super) fn nanoseconds_or_ticks(&self) -> Option<(f64, Cow<'a, str>)> {
        let text = self.time_text(|column| self.row.text(column));
        if text.contains(':') {
            return None;
        }
        let number = self.row.parse_real(&text).ok()?;
        if number >= 1e17 {
            Some((number, text))
        } else {
            None
        }
    }

    /// Returns the time in another column than the layout's, if it can be parsed.
    pub(super) fn other_time_ns(&self, column: usize) -> Option<u64> {
        let text = self.row.text(column).trim();
        let moment = match self.row.parse_real(text) {
            Ok(number) => time::from_unix_time(number, text).ok(),
            Err(_) => time::parse_date_time(text).ok(),
        };
        Some(moment.or_else(|| time::time_of_day(text))?.ns)
    }

    /// Returns the date in a row's time, if it can be parsed. It is used for skipped rows, so it
    /// reports no error.
    pub(super) fn date(&self) -> Option<WrittenDate> {
        let text = self.time_text(|column| self.row.text(column));
        time::parse_date_time(&text).ok()?.date
    }

    /// Whether a field contains a line that looks like a row: it has a row's number of fields, and
    /// a time in the time column. A message that begins with a quote may then have swallowed the
    /// rows up to the next quote.
    pub(super) fn has_swallowed_rows(&self) -> bool {
        (0..self.layout.width()).any(|column| {
            let mut continuation_lines = self.row.text(column).lines().skip(1);
            continuation_lines.any(|line| self.looks_like_row(line))
        })
    }

    fn looks_like_row(&self, line: &str) -> bool {
        ['\t', ',', ';'].into_iter().any(|separator| {
            let fields: Vec<&str> = line.split(separator).collect();
            fields.len() == self.layout.width()
                && self
                    .moment(&self.time_text(|column| fields[column]))
                    .is_ok()
        })
    }

    /// Returns the text of the time among the fields that `field` gives. A bare time of day is
    /// joined with the date column.
    fn time_text<'f>(&self, field: impl Fn(usize) -> &'f str) -> Cow<'f, str> {
        let (meaning, column) = self.layout.time();
        let text = field(column).trim();
        // In the column `offset`, `9.30` is a number of seconds, not a time of day.
        let may_be_time_of_day = meaning == Meaning::Time || text.contains(':');
        match self.layout.position(Meaning::Date) {
            Some(date) if may_be_time_of_day && local_time::is_time_of_day(text) => {
                format!("{} {text}", field(date).trim()).into()
            }
            _ => text.into(),
        }
    }

    fn moment(&self, text: &str) -> Result<Moment, FieldError> {
        if text.contains(':') {
            return Ok(time::parse_date_time(text)?);
        }
        let (meaning, _) = self.layout.time();
        let moment = match self.row.parse_real(text) {
            Ok(number) if meaning == Meaning::Offset => {
                time::offset(number, text, self.layout.is_recording)
            }
            Ok(number) => time::from_unix_time(number, text),
            Err(Cause::NoNumber(_)) => time::parse_date_time(text),
            Err(cause) => return Err(cause.into()),
        };
        Ok(moment?)
    }

    /// Returns the row's operation. Without a column for it, every row is a send.
    pub(super) fn operation(&self) -> Result<NamedOperation, LineError> {
        let Some(text) = self.text(Meaning::Operation) else {
            return Ok(NamedOperation::SEND);
        };
        let operation = columns::operation(text).map_err(FieldError::from);
        operation.map_err(self.layout.error_in(Meaning::Operation))
    }

    /// Returns the bytes of a send, the largest number of messages in the response to a read or an
    /// inbox, or 0 for the other operations. A send without a size has the length of its text, or
    /// else `send_bytes`.
    pub(super) fn size(&self, kind: Kind, send_bytes: u32) -> Result<u32, LineError> {
        let max_page = u32::try_from(MAX_LIMIT).expect("a page is small");
        let SizeRule {
            what,
            default,
            min,
            max,
        } = match kind {
            Kind::Send => {
                let bytes = self.text(Meaning::Text).map_or(send_bytes, text_bytes);
                SizeRule {
                    what: "bytes per send",
                    default: bytes,
                    min: 0,
                    max: MAX_SEND_BYTES,
                }
            }
            Kind::Read | Kind::Inbox => SizeRule {
                what: "messages per page",
                default: DEFAULT_PAGE,
                min: 1,
                max: max_page,
            },
            Kind::Join | Kind::CreateRoom => return Ok(0),
        };
        let column = match self.layout.position(Meaning::Size) {
            Some(column) if !self.row.text(column).trim().is_empty() => column,
            _ => return Ok(default),
        };
        let size_error = self.layout.error_in(Meaning::Size);
        let size = self
            .row
            .whole(column)
            .map_err(|cause| size_error(cause.into()))?;
        match u32::try_from(size) {
            Ok(size) if (min..=max).contains(&size) => Ok(size),
            _ => Err(size_error(FieldError::SizeOutOfRange {
                size,
                what,
                min,
                max,
            })),
        }
    }
}

/// The default and the bounds of the column `size` for one kind of operation.
struct SizeRule {
    /// What the size measures, for error messages.
    what: &'static str,
    default: u32,
    min: u32,
    max: u32,
}

/// Returns the length of a message in UTF-8. It does not depend on how the file ends lines or pads
/// fields.
fn text_bytes(text: &str) -> u32 {
    let text = text.trim();
    u32::try_from(text.len() - text.matches("\r\n").count()).expect("a record is bounded")
}
