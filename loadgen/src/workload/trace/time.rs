//! The times in recordings and exports: offsets, Unix times, and dates with a time of day.

use std::ops::Range;

use jiff::civil::DateTime;
use jiff::fmt::strtime;
use jiff::fmt::temporal::Pieces;
use jiff::tz::Offset;

use super::MAX_OFFSET_S;
use crate::csv_reader::shown;

/// The Unix times of chats, in seconds: 1980 to 2099. The range is narrow enough to tell the unit of a
/// number, and to refuse digits like 202603011200 and the zero that programs write for an unknown time.
const UNIX_S: Range<f64> = 315_532_800.0..4_102_444_800.0;

/// The units of Unix times, in parts of a second.
const UNITS_PER_S: [f64; 4] = [1.0, 1e3, 1e6, 1e9];

/// The digits that a Unix time needs to be precise to a second.
const SECOND_DIGITS: usize = 10;

/// The forms that differ a little from ISO 8601, in the notation of `strptime`.
const OTHER_FORMS: [&str; 6] = [
    "%F %T%.f",
    "%F %R",
    "%F %T%.f %z",
    "%F %T%.f %:z",
    "%F %I:%M:%S%.f %p",
    "%F %I:%M %p",
];

/// What a time counts from. Times on different clocks cannot be put in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
pub(super) enum Clock {
    /// From the start of a run.
    #[strum(to_string = "an offset in seconds")]
    Offset,
    /// From the start of 1970 in UTC.
    #[strum(to_string = "a Unix time or a time with a zone")]
    Utc,
    /// From the start of 1970 in an unknown zone.
    #[strum(to_string = "a time without a zone")]
    Local,
}

/// The time of a row.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment {
    pub(super) clock: Clock,
    pub(super) ns: u64,
}

/// A value that is no time. Each variant has the value.
#[derive(Debug, PartialEq, thiserror::Error)]
pub(super) enum TimeError {
    #[error(
        "{0} is out of range: an offset is the seconds from the beginning, 0 to {MAX_OFFSET_S}, or a \
         Unix time"
    )]
    Offset(String),
    #[error(
        "{0} is no Unix time from 1980 to 2099: save dates as 2026-03-01 12:00:00, or name a column of \
         seconds from the start with --columns offset=NAME"
    )]
    Unix(String),
    #[error("{0:?} may be rounded: save the column with all digits")]
    Rounded(String),
    #[error(
        "{0:?} does not begin with a year of four digits, and such dates can be ambiguous: save \
         dates as 2026-03-01 12:00:00"
    )]
    AmbiguousDate(String),
    #[error("{0:?} has no date: name the column that has it with --columns date=NAME")]
    NoDate(String),
    #[error("{0:?} has no time of day: name the column that has it with --columns time=NAME")]
    NoTimeOfDay(String),
    #[error("{0:?} is not in the years 1980 to 2099")]
    Year(String),
    #[error(
        "{0:?} is no time: write 2026-03-01 12:00:00, with or without a zone, or Unix seconds or \
         milliseconds"
    )]
    Unknown(String),
    /// The value's clock, and that of the first row.
    #[error("{0:?} is {1}, and the first row has {2}: write all times in one way")]
    OtherClock(String, Clock, Clock),
}

/// Reads a number in the column `offset`: the seconds from the start, or a Unix time.
pub(super) fn offset(number: f64, text: &str) -> Result<Moment, TimeError> {
    if !(0.0..=MAX_OFFSET_S as f64).contains(&number) {
        return unix(number, text).map_err(|error| match error {
            TimeError::Unix(text) => TimeError::Offset(text),
            other => other,
        });
    }
    // An `f64` is precise to a nanosecond for 52 days, and to a microsecond for a year.
    let ns = if number < 4e6 {
        (number * 1e9).round()
    } else {
        (number * 1e6).round() * 1e3
    };
    Ok(Moment {
        clock: Clock::Offset,
        ns: ns as u64,
    })
}

/// Reads a Unix time to the microsecond. Its size shows its unit.
pub(super) fn unix(number: f64, text: &str) -> Result<Moment, TimeError> {
    let per_s = UNITS_PER_S
        .into_iter()
        .find(|per_s| UNIX_S.contains(&(number / per_s)))
        .ok_or_else(|| TimeError::Unix(shown(text)))?;
    // Spreadsheets save 1772368205123 as 1.77237E+12, which is half an hour off.
    if let Some((mantissa, _)) = text.split_once(['e', 'E'])
        && mantissa.bytes().filter(u8::is_ascii_digit).count() < SECOND_DIGITS
    {
        return Err(TimeError::Rounded(shown(text)));
    }
    let seconds = (number / per_s).floor();
    let micros = ((number - seconds * per_s) / per_s * 1e6).round();
    Ok(Moment {
        clock: Clock::Utc,
        ns: (seconds as u64 * 1_000_000 + micros as u64) * 1_000,
    })
}

/// Whether a text begins like `9:30` or `09:30:05`, without a date.
pub(super) fn is_time_of_day(text: &str) -> bool {
    text.bytes().take(3).any(|byte| byte == b':')
}

/// Reads a date that begins with its year and has a time of day.
pub(super) fn calendar(text: &str) -> Result<Moment, TimeError> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let (time, zone) = match (digits, text.as_bytes().get(digits)) {
        (1 | 2, Some(b':')) => return Err(TimeError::NoDate(shown(text))),
        (1 | 2, Some(b'/' | b'.' | b'-' | b' ')) => {
            return Err(TimeError::AmbiguousDate(shown(text)));
        }
        (0..4, _) => return Err(TimeError::Unknown(shown(text))),
        _ => date_and_time(text)?,
    };
    let since_1970 = zone.unwrap_or(Offset::UTC).to_timestamp(time).ok();
    let ns = since_1970
        .filter(|time| UNIX_S.contains(&(time.as_second() as f64)))
        .and_then(|time| u64::try_from(time.as_nanosecond()).ok());
    Ok(Moment {
        clock: zone.map_or(Clock::Local, |_| Clock::Utc),
        ns: ns.ok_or_else(|| TimeError::Year(shown(text)))?,
    })
}

fn date_and_time(text: &str) -> Result<(DateTime, Option<Offset>), TimeError> {
    if let Ok(pieces) = Pieces::parse(text) {
        let time = pieces
            .time()
            .ok_or_else(|| TimeError::NoTimeOfDay(shown(text)))?;
        return Ok((pieces.date().to_datetime(time), pieces.to_numeric_offset()));
    }
    let plain = text.replace('/', "-").replace(" UTC", " +0000");
    let parsed = OTHER_FORMS.into_iter().find_map(|form| {
        let parts = strtime::parse(form, &plain).ok()?;
        Some((parts.to_datetime().ok()?, parts.offset()))
    });
    parsed.ok_or_else(|| TimeError::Unknown(shown(text)))
}
