//! Reads dates with a time of day as phones and spreadsheets write them: `4/30/25, 1:12 PM`,
//! `12.3.2022 klo 14.08.18`.
//!
//! A text with an unknown word is refused, because that word might shift the time by hours. Only
//! the name of a zone may be unknown, if it follows the zone's offset.

use jiff::civil::Time;
use jiff::fmt::strtime;
use jiff::tz::Offset;

use super::date_order::{DateOrderSet, WrittenDate};

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const WEEKDAYS: [&str; 7] = [
    "monday",
    "tuesday",
    "wednesday",
    "thursday",
    "friday",
    "saturday",
    "sunday",
];
/// What may stand between the date and the time: "at" in several languages, or a dash.
const JOINERS: [&str; 7] = ["at", "à ", "às", "um", "klo", "kl.", "- "];
/// Unicode's left-to-right and right-to-left marks, which phones put around times.
const DIRECTION_MARKS: [char; 2] = ['\u{200e}', '\u{200f}'];

/// The date, the time of day and the zone that were parsed from a text.
pub(super) struct LocalTime {
    pub(super) date: WrittenDate,
    /// The time of day; none if the text ends after the date.
    pub(super) time: Option<Time>,
    pub(super) zone: Option<Offset>,
}

/// Reads a text; none if it is not a date, or has more than a date, a time of day and a zone.
pub(super) fn parse(text: &str) -> Option<LocalTime> {
    let normalized = text
        .replace(DIRECTION_MARKS, "")
        .replace('−', "-")
        .to_lowercase();
    let mut scanner = Scanner {
        rest: normalized.trim().trim_matches(['[', ']']),
    };
    scanner.skip_weekday();
    if let Some(parsed) = parse_date_time_zone(scanner.rest) {
        return Some(parsed);
    }
    let reordered = with_year_in_date(scanner.rest)?;
    parse_date_time_zone(&reordered)
}

/// Moves a year from behind the time of day to its date. `date`, Git and Twitter write
/// `apr 12 20:35:01 +0000 2025`.
fn with_year_in_date(text: &str) -> Option<String> {
    let mut words: Vec<&str> = text.split_whitespace().collect();
    let is_year = |word: &&str| word.len() == 4 && word.bytes().all(|byte| byte.is_ascii_digit());
    let year_index = words.iter().skip(3).position(is_year)? + 3;
    let year = words.remove(year_index);
    words.insert(2, year);
    Some(words.join(" "))
}

/// Reads a date, a time of day and a zone, in this order.
fn parse_date_time_zone(text: &str) -> Option<LocalTime> {
    let mut scanner = Scanner { rest: text };
    let date = scanner.date()?;
    let (time, zone) = match scanner.rest {
        "" => (None, None),
        _ => (Some(scanner.time()?), scanner.zone()?),
    };
    Some(LocalTime { date, time, zone })
}

/// Whether a text begins like `9:30`, `09:30:05` or `9.30`, without a date.
pub(super) fn is_time_of_day(text: &str) -> bool {
    let text = text.trim_start_matches(DIRECTION_MARKS);
    match text.find(':') {
        Some(colon) => colon < 3,
        None => Scanner { rest: text }.clock().is_some(),
    }
}

/// Whether the text after a zone offset is only the zone's name. JavaScript writes
/// `(central european summer time)`. Go writes `cest` or `+03`, and perhaps its monotonic clock, as
/// `m=+0.5`.
fn is_name_of_offset(text: &str, offset: &str) -> bool {
    let name = text.split_once(" m=").map_or(text, |(name, _)| name);
    let is_letters = name.bytes().all(|byte| byte.is_ascii_alphabetic());
    let is_in_parentheses = name.starts_with('(') && name.ends_with(')');
    let is_abbreviation = (3..=5).contains(&name.len()) && (is_letters || offset.starts_with(name));
    is_in_parentheses || is_abbreviation
}

/// One of the three parts of a date.
#[derive(Clone, Copy)]
enum DatePart {
    Number { value: i16, digits: usize },
    MonthName(i16),
}

impl DatePart {
    fn value(self) -> i16 {
        let (DatePart::Number { value, .. } | DatePart::MonthName(value)) = self;
        value
    }
}

/// Whether the parts have the lengths of a year, a month and a day.
fn is_year_month_day(parts: [DatePart; 3]) -> bool {
    matches!(
        parts,
        [
            DatePart::Number { digits: 2, .. }
                | DatePart::Number {
                    digits: 4,
                    value: 100..
                },
            DatePart::Number { digits: 1 | 2, .. } | DatePart::MonthName(_),
            DatePart::Number { digits: 1 | 2, .. },
        ]
    )
}

/// The text that is not read yet, in lower case.
struct Scanner<'a> {
    rest: &'a str,
}

impl<'a> Scanner<'a> {
    /// Skips spaces of any width, and then `word`. If `word` does not follow, skips nothing and
    /// returns false.
    fn skip(&mut self, word: &str) -> bool {
        let after = self.rest.trim_start().strip_prefix(word);
        self.rest = after.unwrap_or(self.rest);
        after.is_some()
    }

    fn skip_one_of(&mut self, words: &[&str]) -> bool {
        words.iter().any(|word| self.skip(word))
    }

    /// Skips spaces, and takes the characters of one kind.
    fn take(&mut self, is_of_kind: fn(&u8) -> bool) -> &'a str {
        let text = self.rest.trim_start();
        let (taken, after) = text.split_at(text.bytes().take_while(is_of_kind).count());
        self.rest = after;
        taken
    }

    fn digits(&mut self) -> &'a str {
        self.take(u8::is_ascii_digit)
    }

    fn skip_weekday(&mut self) {
        let mut after = Scanner { rest: self.rest };
        let word = after.take(u8::is_ascii_alphabetic);
        if word.len() >= 3 && WEEKDAYS.iter().any(|name| name.starts_with(word)) {
            after.skip(".");
            after.skip(",");
            *self = after;
        }
    }

    fn date(&mut self) -> Option<WrittenDate> {
        let first = self.part(usize::MAX)?;
        // After a four-digit year, read at most two digits of the day: a spreadsheet joins two
        // cells as 2026-03-0112:00.
        let max_digits = if first.value() < 100 { usize::MAX } else { 2 };
        let mut next = |max_digits| {
            self.skip(".");
            self.skip_one_of(&["/", "-", ","]);
            self.part(max_digits)
        };
        let parts = [first, next(usize::MAX)?, next(max_digits)?];
        // In `3/25 12.10.45`, the year is missing, and the third part was the hour.
        let ends_with_dot = self.skip(".");
        if ends_with_dot && self.rest.starts_with(|next: char| next.is_ascii_digit()) {
            return None;
        }
        let orders = DateOrderSet::filter(|order| is_year_month_day(order.year_month_day(parts)));
        WrittenDate::new(parts.map(DatePart::value), orders)
    }

    fn part(&mut self, max_digits: usize) -> Option<DatePart> {
        let word = self.take(u8::is_ascii_alphabetic);
        if word.is_empty() {
            let text = self.rest;
            let digits = self.digits().len().min(max_digits);
            self.rest = &text[digits..];
            let value = text[..digits].parse().ok()?;
            return Some(DatePart::Number { value, digits });
        }
        let mut months = (1..).zip(MONTHS);
        let month = months.find(|(_, name)| word.len() >= 3 && name.starts_with(word));
        month.map(|(number, _)| DatePart::MonthName(number))
    }

    fn time(&mut self) -> Option<Time> {
        self.skip(",");
        self.skip_one_of(&JOINERS);
        let time = self.clock()?;
        // Read AM or PM, with or without dots.
        let added_hours = if self.skip("a") {
            0
        } else if self.skip("p") {
            12
        } else {
            return Some(time);
        };
        self.skip(".");
        let is_am_or_pm = self.skip("m");
        if !is_am_or_pm || !(1..=12).contains(&time.hour()) {
            return None;
        }
        self.skip(".");
        time.with()
            .hour(time.hour() % 12 + added_hours)
            .build()
            .ok()
    }

    /// Reads hours and minutes, and perhaps seconds with a fraction.
    fn clock(&mut self) -> Option<Time> {
        let hour = self.digits().parse().ok()?;
        let separator = [":", "."]
            .into_iter()
            .find(|separator| self.skip(separator))?;
        let minute = self.minutes_or_seconds(separator)?;
        let mut second = 0;
        let mut nanosecond = 0;
        if self.skip(separator) {
            second = self.minutes_or_seconds(separator)?;
            if self.skip_one_of(&[".", ","]) {
                let fraction = self.digits();
                if !(1..=9).contains(&fraction.len()) {
                    return None;
                }
                nanosecond = format!("{fraction:0<9}").parse().ok()?;
            }
        }
        // A leap second is read as the second before it.
        Time::new(hour, minute, second.min(59), nanosecond).ok()
    }

    /// Reads minutes or seconds. After a point they need two digits: a spreadsheet saves 18.30 as
    /// 18.3.
    fn minutes_or_seconds(&mut self, separator: &str) -> Option<i8> {
        let digits = self.digits();
        let has_all_digits = digits.len() == 2 || (digits.len() == 1 && separator == ":");
        let value: i8 = digits.parse().ok()?;
        if !has_all_digits || value > 60 {
            return None;
        }
        Some(value)
    }

    /// Parses the remaining text as a zone. Returns `Some(None)` if there is no zone, and `None`
    /// for an invalid one.
    fn zone(mut self) -> Option<Option<Offset>> {
        let names_utc = self.skip_one_of(&["utc", "gmt", "z"]);
        let text = self.rest.trim();
        let without_name = match text.split_once(char::is_whitespace) {
            Some((offset, name)) if is_name_of_offset(name.trim_start(), offset) => offset,
            _ => text,
        };
        match without_name {
            "" if names_utc => Some(Some(Offset::UTC)),
            "" => Some(None),
            hours if names_utc && hours.len() <= 3 && hours.starts_with(['+', '-']) => {
                Offset::from_hours(hours.parse().ok()?).ok().map(Some)
            }
            offset => {
                // Google writes the hours of `GMT+5:30` with one digit.
                let padded = match offset.find(':') {
                    Some(2) => offset.replacen('+', "+0", 1).replacen('-', "-0", 1),
                    _ => offset.to_owned(),
                };
                ["%z", "%:z"]
                    .into_iter()
                    .find_map(|form| Some(strtime::parse(form, &padded).ok()?.offset()))
            }
        }
    }
}
