//! The values of a row, with their checks.

use telegraft_cluster::http::MAX_LIMIT;

use super::error::{FieldError, LineError};
use super::layout::Layout;
use super::time::{self, Clock, Moment, TimeError};
use super::{DEFAULT_PAGE, MAX_SEND_BYTES, Meaning, columns};
use crate::csv_reader::{Cause, Row, shown};
use crate::workload::plan::Kind;

/// A row whose columns have meanings.
pub(super) struct Values<'a> {
    pub(super) row: &'a Row<'a>,
    pub(super) layout: &'a Layout,
}

impl<'a> Values<'a> {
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

    /// Returns the time in nanoseconds on the file's `clock`. The first row sets the clock.
    pub(super) fn time_ns(&self, clock: &mut Option<Clock>) -> Result<u64, LineError> {
        let (meaning, at) = [Meaning::Offset, Meaning::Time]
            .into_iter()
            .find_map(|meaning| Some((meaning, self.layout.place(meaning)?)))
            .expect("a layout has a time");
        let time_ns = self.moment(meaning, at).and_then(|moment| {
            let first = *clock.get_or_insert(moment.clock);
            if first == moment.clock {
                return Ok(moment.ns);
            }
            let text = shown(self.row.text(at));
            Err(TimeError::OtherClock(text, moment.clock, first).into())
        });
        time_ns.map_err(self.layout.error_in(meaning))
    }

    fn moment(&self, meaning: Meaning, at: usize) -> Result<Moment, FieldError> {
        let text = self.row.text(at).trim();
        let number = if text.contains(':') {
            None
        } else {
            match self.row.real(at) {
                Ok(number) => Some(number),
                Err(Cause::NoNumber(_)) => None,
                Err(cause) => return Err(cause.into()),
            }
        };
        let moment = match (number, self.text(Meaning::Date)) {
            (Some(number), _) if meaning == Meaning::Offset => time::offset(number, text),
            (Some(number), _) => time::unix(number, text),
            (None, Some(date)) if time::is_time_of_day(text) => {
                time::calendar(&format!("{} {text}", date.trim()))
            }
            (None, _) => time::calendar(text),
        };
        Ok(moment?)
    }

    /// Returns the kind of operation, and [`Step::latest`](crate::workload::plan::Step::latest).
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
                ("a send has bytes", bytes, 0, MAX_SEND_BYTES)
            }
            Kind::Read | Kind::Inbox => ("a page has messages", DEFAULT_PAGE, 1, max_page),
            Kind::Join | Kind::CreateRoom => return Ok(0),
        };
        let place = self.layout.place(Meaning::Size);
        let Some(at) = place.filter(|at| !self.row.text(*at).trim().is_empty()) else {
            return Ok(default);
        };
        let size = self
            .row
            .whole(at)
            .map_err(FieldError::from)
            .and_then(|size| {
                let fitting = u32::try_from(size)
                    .ok()
                    .filter(|size| (min..=max).contains(size));
                fitting.ok_or(FieldError::SizeOutOfRange {
                    size,
                    what,
                    min,
                    max,
                })
            });
        size.map_err(self.layout.error_in(Meaning::Size))
    }
}

/// Returns the length of a message in UTF-8. It does not depend on how the file ends lines or pads fields.
fn text_bytes(text: &str) -> u32 {
    let text = text.trim();
    u32::try_from(text.len() - text.matches("\r\n").count()).expect("a record is bounded")
}
