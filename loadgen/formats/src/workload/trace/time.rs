//! The times in recordings and exports: offsets, Unix times, and dates with a time of day.

use std::ops::Range;

use jiff::fmt::temporal::Pieces;
use jiff::tz::Offset;

use super::MAX_OFFSET_S;
use super::date_order::{DateOrder, DateOrderSet, WrittenDate};
use super::local_time::{self, LocalTime};
use crate::csv_reader::truncated;

/// The Unix times of chats, in seconds: 1980 to 2099. The range is narrow enough to tell the unit
/// of a number, and to refuse digits like 202603011200 and the zero that programs write for an
/// unknown time.
const UNIX_S: Range<f64> = 315_532_800.0..4_102_444_800.0;

/// The units of Unix times (s, ms, µs and ns), as units per second.
const UNITS_PER_S: [f64; 4] = [1.0, 1e3, 1e6, 1e9];

/// The years 1980 to 2099 in .NET ticks (100 ns since the year 1). Read as Unix nanoseconds, this
/// is the months around 1990.
pub(super) const TICKS: Range<f64> = 6.245_112_96e17..6.623_804_16e17;

/// The time of offset 0 on [`Clock::Offset`]. It is above 0, because a live stream's chat can have
/// negative offsets.
pub(super) const OFFSET_ZERO_NS: u64 = MAX_OFFSET_S * 1_000_000_000;

/// The digits that a Unix time needs to be precise to a second.
const SECOND_DIGITS: usize = 10;

/// What a time counts from. Times on different clocks cannot be put in order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, strum::Display)]
pub(super) enum Clock {
    /// From the start of a run, which is at [`OFFSET_ZERO_NS`].
    #[default]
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
    /// The time in nanoseconds on `clock`. Until the file's date order is known, it uses the
    /// provisional reading of `date`.
    pub(super) ns: u64,
    /// The date as the file writes it; none if the time is a plain number.
    pub(super) date: Option<WrittenDate>,
}

/// Why a value cannot be read as a time. The first field of each variant is the value.
#[derive(Debug, PartialEq, thiserror::Error)]
pub(super) enum TimeError {
    /// The offset is out of range. The second field is the lowest allowed offset.
    #[error(
        "{0} is out of range: an offset is the seconds from the beginning, {1} to {MAX_OFFSET_S}, or a \
         Unix time"
    )]
    Offset(String, f64),
    #[error(
        "{0} may be .NET ticks or nanoseconds, and no other row shows which: save the times as dates or as Unix seconds. \
         For ticks, these are TICKS / 10000000 - 62135596800"
    )]
    Ticks(String),
    #[error(
        "{0} is not a Unix time from 1980 to 2099: save dates as 2026-03-01 12:00:00, or name a column of \
         seconds from the start with --columns offset=NAME"
    )]
    Unix(String),
    #[error("{0:?} may be rounded: save the column with all digits")]
    Rounded(String),
    /// The date order is ambiguous. The fields are the file's first time, and the orders that fit
    /// all dates.
    #[error(
        "the date of {0:?} is ambiguous, and no other row shows the order: choose {options}",
        options = .1.options()
    )]
    AmbiguousDate(String, DateOrderSet),
    /// The value's date order contradicts an earlier line, whose number is the second field.
    #[error("{0:?} has another order of day, month and year than line {1}: use one date format")]
    OtherOrder(String, u64),
    #[error("{0:?} does not fit --date-order {1} ({words})", words = .1.in_words())]
    NotInOrder(String, DateOrder),
    #[error("{0:?} has no date: name the column that has it with --columns date=NAME")]
    NoDate(String),
    #[error("{0:?} has no time of day: name the column that has it with --columns time=NAME")]
    NoTimeOfDay(String),
    #[error("{0:?} is not in the years 1980 to 2099")]
    Year(String),
    #[error(
        "{0:?} is not a time: write 2026-03-01 12:00:00, with or without a zone, or Unix seconds or \
         milliseconds"
    )]
    Unknown(String),
    /// The value's clock (the second field) differs from the first row's clock (the third field).
    #[error("{0:?} is {1}, and the first row has {2}: use one time format")]
    OtherClock(String, Clock, Clock),
}

/// Reads a number in the column `offset`: seconds from the start, or a Unix time. A recording
/// allows no negative offset.
pub(super) fn offset(number: f64, text: &str, is_recording: bool) -> Result<Moment, TimeError> {
    let highest = MAX_OFFSET_S as f64;
    let lowest = if is_recording { 0.0 } else { -highest };
    if !(lowest..=highest).contains(&number) {
        return from_unix_time(number, text).map_err(|error| match error {
            TimeError::Unix(text) => TimeError::Offset(text, lowest),
            other => other,
        });
    }
    // An `f64` is precise to a nanosecond for 52 days, and to a microsecond for a year.
    let ns = if number.abs() < 4e6 {
        (number * 1e9).round()
    } else {
        (number * 1e6).round() * 1e3
    };
    Ok(Moment {
        clock: Clock::Offset,
        ns: OFFSET_ZERO_NS.saturating_add_signed(ns as i64),
        date: None,
    })
}

/// Reads a Unix time to the microsecond. The number's magnitude tells whether it counts s, ms, µs
/// or ns.
#[inline]
pub(super) fn from_unix_time(number: f64, text: &str) -> Result<Moment, TimeError> {
    let per_s = UNITS_PER_S
        .into_iter()
        .find(|per_s| (UNIX_S.start * per_s..UNIX_S.end * per_s).contains(&number))
        .ok_or_else(|| TimeError::Unix(truncated(text)))?;
    // Spreadsheets save 1772368205123 as 1.77237E+12, which is half an hour off.
    let first = text.as_bytes().first_chunk::<SECOND_DIGITS>();
    if !first.is_some_and(|first| first.iter().all(u8::is_ascii_digit))
        && let Some((mantissa, _)) = text.split_once(['e', 'E'])
        && mantissa.bytes().filter(u8::is_ascii_digit).count() < SECOND_DIGITS
    {
        return Err(TimeError::Rounded(truncated(text)));
    }
    // The number is positive, so a cast rounds it down. That takes far less time than `floor` and `round`.
    let micros = if per_s == 1e3 && number == number as i64 as f64 {
        number as i64 * 1_000
    } else {
        let seconds = (number / per_s) as i64;
        let fraction = (number - seconds as f64 * per_s) / per_s;
        seconds * 1_000_000 + (fraction * 1e6 + 0.5) as i64
    };
    Ok(Moment {
        clock: Clock::Utc,
        ns: micros.cast_unsigned() * 1_000,
        date: None,
    })
}

/// Reads a date that has a time of day.
pub(super) fn parse_date_time(text: &str) -> Result<Moment, TimeError> {
    let parsed = iso_8601(text)?.or_else(|| local_time::parse(text));
    let Some(LocalTime { date, time, zone }) = parsed else {
        return Err(if local_time::is_time_of_day(text) {
            TimeError::NoDate(truncated(text))
        } else {
            TimeError::Unknown(truncated(text))
        });
    };
    let time = time.ok_or_else(|| TimeError::NoTimeOfDay(truncated(text)))?;
    let time = date.provisional().to_datetime(time);
    let ns = match zone.unwrap_or(Offset::UTC).to_timestamp(time) {
        Ok(timestamp) if UNIX_S.contains(&(timestamp.as_second() as f64)) => {
            u64::try_from(timestamp.as_nanosecond()).ok()
        }
        _ => None,
    };
    Ok(Moment {
        clock: if zone.is_some() {
            Clock::Utc
        } else {
            Clock::Local
        },
        ns: ns.ok_or_else(|| TimeError::Year(truncated(text)))?,
        date: Some(date),
    })
}

/// Whether a text is a Unix time, a date with or without a time of day, or a time of day with a colon.
pub(super) fn is_time(text: &str) -> bool {
    if let Ok(number) = text.parse() {
        return from_unix_time(number, text).is_ok();
    }
    let is_date = matches!(
        parse_date_time(text),
        Ok(_) | Err(TimeError::NoTimeOfDay(_) | TimeError::Year(_))
    );
    is_date || time_of_day(text).is_some()
}

/// Reads a text like `9:30` as a time on an arbitrary day.
pub(super) fn time_of_day(text: &str) -> Option<Moment> {
    if !text.contains(':') || !local_time::is_time_of_day(text) {
        return None;
    }
    parse_date_time(&format!("2000-01-01 {text}")).ok()
}

/// Reads ISO 8601; none if the text has another form.
fn iso_8601(text: &str) -> Result<Option<LocalTime>, TimeError> {
    let Ok(pieces) = Pieces::parse(text) else {
        return Ok(None);
    };
    let date = pieces.date();
    // A year like 0001 stands for an unknown time, and must not be mistaken for a two-digit year.
    if date.year() < 100 {
        return Err(TimeError::Year(truncated(text)));
    }
    let numbers = [date.year(), date.month().into(), date.day().into()];
    let date = WrittenDate::new(
        numbers,
        DateOrderSet::filter(|order| order == DateOrder::Ymd),
    );
    Ok(date.map(|date| LocalTime {
        date,
        time: pieces.time(),
        zone: pieces.to_numeric_offset(),
    }))
}
