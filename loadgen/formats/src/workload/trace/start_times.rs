//! The times in a request log. They are written like those of an export, but no option says more
//! about them, and only their differences matter.

use super::date_order::WrittenDate;
use super::time::{self, Clock, Moment, TICKS, TimeError};
use crate::csv_reader::number::real;
use crate::csv_reader::truncated;

/// The digits of a fraction of a second, down to nanoseconds.
const MAX_FRACTION_DIGITS: usize = 9;

/// Why a cell is no start of a request.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct StartError(#[from] Problem);

#[derive(Debug, thiserror::Error)]
enum Problem {
    #[error(transparent)]
    Time(TimeError),
    #[error(
        "{0:?} is neither a Unix time nor a date with a time of day. Write 1772366400123 or 2026-03-01 12:00:00.123"
    )]
    NoTime(String),
    #[error(
        "the day changes at {0:?}, and the order of day, month and year is ambiguous. Write dates as 2026-03-01"
    )]
    AmbiguousDay(String),
}

/// Reads a column of times, and checks that they can be subtracted from each other.
#[derive(Default)]
pub struct StartTimes {
    /// The clock of the first time.
    clock: Option<Clock>,
    /// The first date of the current file.
    first_date: Option<WrittenDate>,
    /// Parsing a date is slow, and most requests start in the same second as the one before.
    last_second: Option<ParsedSecond>,
}

/// A date and time without its fraction of a second.
struct ParsedSecond {
    before_fraction: String,
    after_fraction: String,
    moment: Moment,
}

impl StartTimes {
    /// Continues with a file that may write its dates in another order.
    pub fn begin_file(&mut self) {
        self.first_date = None;
    }

    /// Returns a time in nanoseconds.
    pub fn read(&mut self, text: &str) -> Result<u64, StartError> {
        let moment = self.moment(text).map_err(|error| match error {
            TimeError::Rounded(_) | TimeError::Ticks(_) | TimeError::Year(_) => {
                Problem::Time(error)
            }
            // The other messages advise options of a replay.
            _ => Problem::NoTime(truncated(text)),
        })?;
        let clock = *self.clock.get_or_insert(moment.clock);
        if clock != moment.clock {
            let error = TimeError::OtherClock(truncated(text), moment.clock, clock);
            return Err(Problem::Time(error).into());
        }
        if let Some(date) = moment.date
            && !self.first_date.get_or_insert(date).has_known_distance(date)
        {
            return Err(Problem::AmbiguousDay(truncated(text)).into());
        }
        Ok(moment.ns)
    }

    fn moment(&mut self, text: &str) -> Result<Moment, TimeError> {
        // A Unix time has so many digits that its decimal mark is never ambiguous.
        match real(text, Some('.')) {
            Ok(number) if TICKS.contains(&number) => Err(TimeError::Ticks(truncated(text))),
            Ok(number) => time::from_unix_time(number, text),
            Err(_) => self.date_time(text),
        }
    }

    fn date_time(&mut self, text: &str) -> Result<Moment, TimeError> {
        let (before, fraction_ns, after) = split_fraction(text).unwrap_or((text, 0, ""));
        if let Some(second) = &self.last_second
            && second.before_fraction == before
            && second.after_fraction == after
        {
            return Ok(Moment {
                ns: second.moment.ns + fraction_ns,
                ..second.moment
            });
        }
        let moment = time::parse_date_time(text)?;
        self.last_second = Some(ParsedSecond {
            before_fraction: before.to_owned(),
            after_fraction: after.to_owned(),
            moment: Moment {
                ns: moment.ns - fraction_ns,
                ..moment
            },
        });
        Ok(moment)
    }
}

/// Splits `12:00:07.25Z` into `12:00:07`, the fraction in nanoseconds, and `Z`.
fn split_fraction(text: &str) -> Option<(&str, u64, &str)> {
    let is_seconds = |bytes: &[u8]| matches!(bytes, [b':', b'0'..=b'9', b'0'..=b'9', b'.' | b',']);
    let mark = text.as_bytes().windows(4).position(is_seconds)? + 3;
    let rest = &text[mark + 1..];
    let (digits, after) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
    let missing_digits = MAX_FRACTION_DIGITS.checked_sub(digits.len())?;
    let ns = digits.parse::<u64>().ok()? * 10_u64.pow(missing_digits as u32);
    Some((&text[..mark], ns, after))
}
