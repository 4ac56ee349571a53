//! The kinds of values that settings have: how they are parsed, checked and written.

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

use telegraft_types::{ElectionTimeout, MIN_BYTES_PER_S, TimingError};

use crate::settings::sites::{BadText, Form};
use crate::workload::bounds::{BANDWIDTH, MAX_RATE, MIN_RATE};
use crate::workload::text::with_decimals;
use crate::workload::units::{
    ValueError, duration_text, parse_count, parse_duration, parse_fraction, parse_number,
    parse_size, size_text,
};

/// The value of a setting that each system or workload chooses itself.
pub(crate) const DEFAULT: &str = "default";

/// The value of `--cpus` that lets the replicas use the whole machine.
pub(crate) const ALL_CPUS: &str = "all";
/// The bounds of `--cpus`. The limiter lets a replica run for a millisecond even after the longest
/// pause, so it cannot enforce a much lower limit.
pub(crate) const CPUS: RangeInclusive<f64> = 0.05..=1024.0;

/// The unit and the bounds of a setting.
#[derive(Clone, Debug)]
pub enum Kind {
    /// A count, with its bounds and the text that follows the bounds in error messages.
    Count(RangeInclusive<usize>, &'static str),
    /// A share, which users write as a fraction or a percentage.
    Share {
        /// The upper bound, in percent.
        max_percent: usize,
        /// Whether `default` is a value, which leaves the share to the workload.
        allows_default: bool,
    },
    /// A size in bytes.
    Size(RangeInclusive<usize>),
    /// Operations per second.
    Rate,
    /// A CPU limit, or `all`.
    Cpus,
    /// Bytes per second.
    Bandwidth,
    /// A delay of at most this time.
    Delay(Duration),
    /// An election timeout, or `default`.
    Timeout,
    /// A time between two events, or `default`.
    Interval,
    /// Names of sites in this form.
    Sites(Form),
    /// One of these words, each with its help.
    Words(&'static [(&'static str, &'static str)]),
}

/// A value of a setting. It is displayed as files and options have it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Value {
    /// A count.
    Count(usize),
    /// Bytes, or bytes per second.
    Bytes(usize),
    /// Operations per second.
    Rate(f64),
    /// A fraction from 0 to 1.
    Share(f64),
    /// A CPU limit.
    Cpus(f64),
    /// A time.
    Time(Duration),
    /// A range of times.
    Timeout(ElectionTimeout),
    /// A word.
    Word(&'static str),
}

/// Why a text or a value does not suit a setting.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Refusal {
    /// The text is not a number with a unit.
    #[error(transparent)]
    Text(#[from] ValueError),
    /// The text is not an election timeout.
    #[error(transparent)]
    Timeout(#[from] TimingError),
    /// The election timeout begins at zero.
    #[error("an election timeout must be above zero, as 150ms-300ms")]
    NoTimeout,
    /// The text names no sites.
    #[error(transparent)]
    Sites(#[from] BadText),
    /// The count is 0.
    #[error("at least one is needed")]
    Zero,
    /// The rate is not above zero.
    #[error("{0:?} is not a rate above zero")]
    NoRate(String),
    /// The text is not a CPU limit.
    #[error("{0:?} is not a CPU limit: write a number such as 0.1, or all")]
    NoCpus(String),
    /// The delay is longer than this time.
    #[error("at most {} is possible: with more, requests would time out", duration_text(*.0))]
    TooLong(Duration),
    /// The bandwidth is too low.
    #[error("at least 1MB/s is needed: with less, heartbeats would be late")]
    TooNarrow,
    /// The word is none of the setting's.
    #[error("{0:?} is unknown")]
    Unknown(String),
    /// The value is out of bounds. The fields are the value, the lower bound and the upper bound.
    #[error("{0} is out of bounds, {1} to {2}")]
    Bounds(String, String, String),
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Value::Count(count) => count.fmt(f),
            Value::Bytes(bytes) => f.write_str(&size_text(bytes as u64)),
            Value::Rate(number) | Value::Share(number) | Value::Cpus(number) => number.fmt(f),
            Value::Time(time) => f.write_str(&duration_text(time)),
            // Write `u` for `µ`, because the text becomes part of file names.
            Value::Timeout(range) => f.write_str(&range.to_string().replace('µ', "u")),
            Value::Word(word) => f.write_str(word),
        }
    }
}

impl Kind {
    /// Parses the value of an option. A suite checks its bounds later.
    ///
    /// # Errors
    /// The text is not a value of this kind, or no cluster could work with it.
    pub fn parse(&self, text: &str) -> Result<Value, Refusal> {
        match self {
            Kind::Share { allows_default, .. } if *allows_default && text == DEFAULT => {
                Ok(Value::Word(DEFAULT))
            }
            Kind::Share { max_percent, .. } => {
                parse_bounded_fraction(text, *max_percent).map(Value::Share)
            }
            Kind::Count(bounds, _) if bounds.contains(&0) => {
                Ok(Value::Count(saturating_usize(parse_count(text)?)))
            }
            Kind::Count(..) => count(text).map(Value::Count),
            Kind::Size(_) => Ok(Value::Bytes(saturating_usize(parse_size(text)?))),
            Kind::Rate => rate(text).map(Value::Rate),
            Kind::Cpus if text == ALL_CPUS => Ok(Value::Word(ALL_CPUS)),
            Kind::Cpus => {
                let cpus = text.parse().map_err(|_| Refusal::NoCpus(text.to_owned()))?;
                within(cpus, &CPUS, f64::to_string)?;
                Ok(Value::Cpus(cpus))
            }
            Kind::Bandwidth => match parse_size(text)? {
                ..MIN_BYTES_PER_S => Err(Refusal::TooNarrow),
                rate => Ok(Value::Bytes(saturating_usize(rate))),
            },
            Kind::Delay(longest) => match parse_duration(text)? {
                time if time > *longest => Err(Refusal::TooLong(*longest)),
                time => Ok(Value::Time(time)),
            },
            Kind::Timeout | Kind::Interval if text == DEFAULT => Ok(Value::Word(DEFAULT)),
            Kind::Timeout => match text.parse() {
                // No heartbeat is given here, so this error can only mean that the range begins at
                // zero.
                Err(TimingError::SlowHeartbeat(..)) => Err(Refusal::NoTimeout),
                range => Ok(Value::Timeout(range?)),
            },
            Kind::Interval => Ok(Value::Time(parse_duration(text)?)),
            Kind::Sites(form) => Ok(Value::Word(form.parse(text)?)),
            Kind::Words(_) => {
                let word = self.words().find(|word| *word == text).map(Value::Word);
                word.ok_or_else(|| Refusal::Unknown(text.to_owned()))
            }
        }
    }

    /// Checks a value of this kind against its bounds. NaN is within no bounds.
    ///
    /// # Errors
    /// The value is out of bounds.
    pub fn check(&self, value: Value) -> Result<(), Refusal> {
        match (self, value) {
            (Kind::Count(bounds, _), Value::Count(number))
            | (Kind::Size(bounds), Value::Bytes(number)) => {
                within(number, bounds, usize::to_string)
            }
            (Kind::Bandwidth, Value::Bytes(rate)) => within(rate, &BANDWIDTH, usize::to_string),
            (Kind::Rate, Value::Rate(rate)) => within(rate, &(MIN_RATE..=MAX_RATE), f64::to_string),
            (Kind::Delay(longest), Value::Time(time)) => {
                within(time, &(Duration::ZERO..=*longest), |time| {
                    duration_text(*time)
                })
            }
            // The other kinds check their bounds while parsing.
            _ => self.parse(&value.to_string()).map(drop),
        }
    }

    /// Returns a value as the names of runs and the labels of reports have it.
    pub fn short(&self, value: Value) -> String {
        match (self, value) {
            (Kind::Sites(form), Value::Word(text)) => form.short(text),
            (_, Value::Share(share)) => with_decimals(share * 100.0, 12),
            _ => value.to_string(),
        }
    }

    /// Returns the words that are valid values; none if the values are numbers.
    pub fn words(&self) -> impl Iterator<Item = &'static str> + use<> {
        let words = match self {
            Kind::Words(words) => *words,
            _ => &[],
        };
        words.iter().map(|(word, _)| *word)
    }
}

/// Checks a value against its bounds.
pub fn within<T: PartialOrd>(
    value: T,
    bounds: &RangeInclusive<T>,
    text: impl Fn(&T) -> String,
) -> Result<(), Refusal> {
    if bounds.contains(&value) {
        return Ok(());
    }
    let [value, min, max] = [&value, bounds.start(), bounds.end()].map(text);
    Err(Refusal::Bounds(value, min, max))
}

/// Parses a percentage or a fraction, and returns the fraction.
fn parse_bounded_fraction(text: &str, max_percent: usize) -> Result<f64, Refusal> {
    match parse_fraction(text) {
        // `abs` turns -0 into 0.
        Some(share) if (0.0..=max_percent as f64 / 100.0).contains(&share) => Ok(share.abs()),
        _ => Err(Refusal::Bounds(
            format!("{text:?}"),
            "0%".to_owned(),
            format!("{max_percent}%: write a share as 10% or 0.1"),
        )),
    }
}

fn saturating_usize(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

/// Parses a count of at least one.
///
/// # Errors
/// The text is not a count of at least one.
pub fn count(text: &str) -> Result<usize, Refusal> {
    match parse_count(text)? {
        0 => Err(Refusal::Zero),
        count => Ok(saturating_usize(count)),
    }
}

/// Parses a rate above zero.
///
/// # Errors
/// The text is not a finite number above zero.
pub fn rate(text: &str) -> Result<f64, Refusal> {
    let rate = parse_number(text)?;
    if rate.is_finite() && rate > 0.0 {
        Ok(rate)
    } else {
        Err(Refusal::NoRate(text.to_owned()))
    }
}
