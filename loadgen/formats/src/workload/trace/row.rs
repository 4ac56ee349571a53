//! The values of a row, with their checks.

use std::borrow::Cow;

use telegraft_cluster::http::MAX_LIMIT;

use super::date_order::{OrderSearch, WrittenDate};
use super::error::{FieldError, LineError};
use super::layout::Layout;
use super::time::{self, Clock, Moment, TimeError};
use super::{DEFAULT_PAGE, MAX_SEND_BYTES, Meaning, columns, local_time};
use crate::csv_reader::{Cause, RawRow, shown};
use crate::workload::Kind;

/// A CSV row with its file's layout, so that its fields can be read by their meaning.
pub(super) struct RowValues<'a> {
    pub(super) row: &'a RawRow<'a>,
    pub(super) layout: &'a Layout,
}

impl<'a> RowValues<'a> {
    /// Returns a field; none if the file has no such column.
    fn text(&self, meaning: Meaning) -> Option<&'a str> {
        self.layout.place(meaning).map(|at| self.row.text(at))
    }

    /// Returns the name of the user or the room, if there is one.
    pub(super) fn name(&self, meaning: Meaning) -> Option<&'a str> {
        let mut name = self.text(meaning)?;
        if !self.layout.is_recording {
            name = name.trim();
        }
        (!name.is_empty()).then_some(name)
    }

    /// Returns the row's time in nanoseconds on the file's `clock`, which the first row sets. Also records the row's
    /// date in `dates`, for the step with the index `step`.
    pub(super) fn time_ns(
        &self,
        clock: &mut Option<Clock>,
        dates: &mut OrderSearch,
        step: usize,
        line: u64,
    ) -> Result<u64, LineError> {
        let text = self.time_text(|at| self.row.text(at));
        let time_ns = self.moment(&text).and_then(|moment| {
            let first = *clock.get_or_insert(moment.clock);
            if first != moment.clock {
                return Err(TimeError::OtherClock(shown(&text), moment.clock, first).into());
            }
            if let Some(date) = moment.date {
                dates.add(date, step, line, &text)?;
            }
            Ok(moment.ns)
        });
        time_ns.map_err(self.layout.error_in(self.layout.time().0))
    }

    /// Returns the row's time and its text, if the time is a number of 18 digits or more, like Unix nanoseconds or .NET ticks.
    pub(super) fn long_number(&self) -> Option<(f64, Cow<'a, str>)> {
        let text = self.time_text(|at| self.row.text(at));
        if text.contains(':') {
            return None;
        }
        let number = self.row.real_in(&text).ok()?;
        (number >= 1e17).then_some((number, text))
    }

    /// Returns the date in a row's time, if it can be parsed. It is used for skipped rows, so it reports no error.
    pub(super) fn date(&self) -> Option<WrittenDate> {
        let text = self.time_text(|at| self.row.text(at));
        time::calendar(&text).ok()?.date
    }

    /// Whether a field contains a line that looks like a row: it has a row's number of fields, and a time in the time
    /// column. A message that begins with a quote may then have swallowed the rows up to the next quote.
    pub(super) fn hides_rows(&self) -> bool {
        let width = self.layout.width();
        let is_row = |line: &str| {
            ['\t', ',', ';'].into_iter().any(|separator| {
                let fields: Vec<&str> = line.split(separator).collect();
                fields.len() == width && self.moment(&self.time_text(|at| fields[at])).is_ok()
            })
        };
        (0..width).any(|at| self.row.text(at).lines().skip(1).any(is_row))
    }

    /// Returns the text of the time among the fields that `field` gives. A bare time of day is joined with the date column.
    fn time_text<'f>(&self, field: impl Fn(usize) -> &'f str) -> Cow<'f, str> {
        let (meaning, at) = self.layout.time();
        let text = field(at).trim();
        // In the column `offset`, `9.30` is a number of seconds, not a time of day.
        let may_be_time_of_day = meaning == Meaning::Time || text.contains(':');
        match self.layout.place(Meaning::Date) {
            Some(date) if may_be_time_of_day && local_time::is_time_of_day(text) => {
                format!("{} {text}", field(date).trim()).into()
            }
            _ => text.into(),
        }
    }

    fn moment(&self, text: &str) -> Result<Moment, FieldError> {
        let number = (!text.contains(':')).then(|| self.row.real_in(text));
        let moment = match (number, self.layout.time().0) {
            (Some(Ok(number)), Meaning::Offset) => {
                time::offset(number, text, self.layout.is_recording)
            }
            (Some(Ok(number)), _) => time::unix(number, text),
            (None | Some(Err(Cause::NoNumber(_))), _) => time::calendar(text),
            (Some(Err(cause)), _) => return Err(cause.into()),
        };
        Ok(moment?)
    }

    /// Returns the kind of operation, and [`Step::latest`](crate::workload::Step::latest).
    pub(super) fn operation(&self) -> Result<(Kind, bool), LineError> {
        let Some(text) = self.text(Meaning::Operation) else {
            return Ok((Kind::Send, false));
        };
        let operation = columns::operation(text).map_err(FieldError::from);
        operation.map_err(self.layout.error_in(Meaning::Operation))
    }

    /// Returns the bytes of a send, the largest number of messages in the answer to a read or an inbox, or 0
    /// for the other operations. A send without a size has the length of its text, or else `send_bytes`.
    pub(super) fn size(&self, kind: Kind, send_bytes: u32) -> Result<u32, LineError> {
        let max_page = u32::try_from(MAX_LIMIT).expect("a page is small");
        let (what, default, min, max) = match kind {
            Kind::Send => {
                let bytes = self.text(Meaning::Text).map_or(send_bytes, text_bytes);
                ("bytes per send", bytes, 0, MAX_SEND_BYTES)
            }
            Kind::Read | Kind::Inbox => ("messages per page", DEFAULT_PAGE, 1, max_page),
            Kind::Join | Kind::CreateRoom => return Ok(0),
        };
        let place = self.layout.place(Meaning::Size);
        let Some(at) = place.filter(|at| !self.row.text(*at).trim().is_empty()) else {
            return Ok(default);
        };
        let wrong = self.layout.error_in(Meaning::Size);
        let size = self.row.whole(at).map_err(|cause| wrong(cause.into()))?;
        match u32::try_from(size) {
            Ok(size) if (min..=max).contains(&size) => Ok(size),
            _ => Err(wrong(FieldError::SizeOutOfRange {
                size,
                what,
                min,
                max,
            })),
        }
    }
}

/// Returns the length of a message in UTF-8. It does not depend on how the file ends lines or pads fields.
fn text_bytes(text: &str) -> u32 {
    let text = text.trim();
    u32::try_from(text.len() - text.matches("\r\n").count()).expect("a record is bounded")
}
