//! The times in a request log. They are written like those of an export, but no option says more
//! about them, and only their differences matter.

use rustc_hash::FxHashMap;

use super::date_order::WrittenDate;
use super::time::{self, Clock, Moment, TICKS, TimeError};
use crate::csv_reader::number::real;
use crate::csv_reader::truncated;

/// The digits of a fraction of a second, down to nanoseconds.
const MAX_FRACTION_DIGITS: usize = 9;

/// The most parsed minutes that are kept: about ten weeks.
const MAX_MINUTES: usize = 100_000;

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
    /// The times so far, by their text before the seconds. Parsing a date is slow, and many requests start in the same minute.
    minutes: FxHashMap<String, ParsedMinute>,
    /// The length of the newest key.
    minute_bytes: usize,
}

/// A date and time without its seconds.
struct ParsedMinute {
    has_fraction: bool,
    after_seconds: String,
    moment: Moment,
}

/// The seconds of a time of day.
struct Seconds<'t> {
    ns: u64,
    has_fraction: bool,
    /// The text after them.
    after: &'t str,
}

impl StartTimes {
    /// Continues with a file that may write its dates in another order.
    pub fn begin_file(&mut self) {
        self.first_date = None;
    }

    /// Returns a time in nanoseconds.
    #[inline]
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

    #[inline(always)]
    fn moment(&mut self, text: &str) -> Result<Moment, TimeError> {
        if let Some((before, rest)) = text.split_at_checked(self.minute_bytes)
            && let Some(minute) = self.minutes.get(before)
            && let Some(seconds) = if before.ends_with(':') {
                Seconds::read(rest)
            } else {
                rest.is_empty().then_some(Seconds::NONE)
            }
            && seconds.has_fraction == minute.has_fraction
            && seconds.after.bytes().eq(minute.after_seconds.bytes())
        {
            let ns = minute.moment.ns + seconds.ns;
            return Ok(Moment {
                ns,
                ..minute.moment
            });
        }
        // A Unix time has so many digits that its decimal mark is never ambiguous.
        match real(text, Some('.')) {
            Ok(number) if TICKS.contains(&number) => Err(TimeError::Ticks(truncated(text))),
            Ok(number) => time::from_unix_time(number, text),
            Err(_) => time::parse_date_time(text).inspect(|moment| self.keep(text, *moment)),
        }
    }

    fn keep(&mut self, text: &str, mut moment: Moment) {
        if self.minutes.len() == MAX_MINUTES {
            self.minutes.clear();
        }
        let (before, seconds) = find_seconds(text).unwrap_or((text, Seconds::NONE));
        moment.ns -= seconds.ns;
        let minute = ParsedMinute {
            has_fraction: seconds.has_fraction,
            after_seconds: seconds.after.to_owned(),
            moment,
        };
        self.minute_bytes = before.len();
        self.minutes.insert(before.to_owned(), minute);
    }
}

/// Splits `12:00:07.25Z` after `12:00:`.
fn find_seconds(text: &str) -> Option<(&str, Seconds<'_>)> {
    let is_minutes =
        |bytes: &[u8; 7]| matches!(bytes, [b':', _, _, b':', _, _, next] if *next != b':');
    // The space gives the last seconds a next byte.
    let padded = format!("{text} ");
    let minutes = padded.as_bytes().array_windows().position(is_minutes)?;
    let (before, rest) = text.split_at(minutes + ":00:".len());
    // These may be the seconds of a zone.
    let before_hour = text[..minutes].trim_end_matches(|digit: char| digit.is_ascii_digit());
    let is_zone = before_hour.ends_with(['+', '-', '−']);
    Some((before, Seconds::read(rest).filter(|_| !is_zone)?))
}

impl Seconds<'_> {
    const NONE: Self = Seconds {
        ns: 0,
        has_fraction: false,
        after: "",
    };

    /// Reads the `07.25` with which a text begins. It leaves a leap second to the parser of dates.
    fn read(text: &str) -> Option<Seconds<'_>> {
        let [tens @ b'0'..=b'5', ones @ b'0'..=b'9', ref rest @ ..] = *text.as_bytes() else {
            return None;
        };
        let digits = match rest {
            [b'.' | b',', fraction @ ..] => fraction,
            _ => &[],
        };
        let count = digits
            .iter()
            .take_while(|byte| byte.is_ascii_digit())
            .count();
        let missing_digits = MAX_FRACTION_DIGITS.checked_sub(count)?;
        let all_digits = [tens, ones]
            .into_iter()
            .chain(digits[..count].iter().copied());
        let number = all_digits.fold(0, |number, digit| 10 * number + u64::from(digit - b'0'));
        Some(Seconds {
            ns: number * 10_u64.pow(missing_digits as u32),
            has_fraction: count > 0,
            after: &text[if count > 0 { count + 3 } else { 2 }..],
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kept_minute_gives_the_time_of_the_parser() {
        let texts = [
            "2026-03-01T12:00:07.25Z",
            "2026-03-01T12:01:59.000000001Z",
            "2026-03-01T12:00:09.5Z",
            "2026-03-01T12:00:09Z",
            "2026-03-01T12:00:09.5+02:00",
            "2026-03-01T12:00:60Z",
            "2026-03-01 12:00",
            "2026-03-01 12:00:31",
            "2026-03-01 12:00:32,125",
            "2026-03-01 12:00:3",
            "3/1/2026 1:02:03 PM",
            "3/1/2026 1:02:04 AM",
        ];
        let mut times = StartTimes::default();
        for text in texts.iter().chain(texts.iter().rev()) {
            let parsed = time::parse_date_time(text).map(|moment| moment.ns);
            assert_eq!(times.moment(text).map(|moment| moment.ns), parsed, "{text}");
        }
    }
}
