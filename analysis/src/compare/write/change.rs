//! Changes in words.

use crate::compare::rows::{MetricRow, RowResult, Untestable};
use crate::compare::trial::Measure;
use crate::number::{Number, plain};
use crate::stats::{Interval, Verdict};

/// From this ratio on, "1.5 times" is easier to understand than "50 % more".
const TIMES: f64 = 1.5;

/// How much larger a value is than another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Amount {
    /// This many times as large.
    Times(String),
    /// Larger by this percentage.
    More(String),
    /// Smaller by this percentage.
    Less(String),
}

impl Amount {
    pub(super) fn of(ratio: f64) -> Amount {
        Amount::written(ratio, rounded)
    }

    fn written(ratio: f64, write: impl Fn(f64) -> String) -> Amount {
        if ratio >= TIMES {
            Amount::Times(write(ratio))
        } else if ratio >= 1.0 {
            Amount::More(write((ratio - 1.0) * 100.0))
        } else {
            Amount::Less(write((1.0 - ratio) * 100.0))
        }
    }
}

/// Rounds to a tenth, or from 10 on to a whole number. A percentage just below 100 keeps its tenths,
/// because 100 % less would be nothing at all.
fn rounded(value: f64) -> String {
    let whole = (9.95..99.0).contains(&value) || value >= 100.0;
    let steps = if whole { 1.0 } else { 10.0 };
    match (value * steps).round() / steps {
        0.0 if value > 0.0 => "less than 0.1".to_owned(),
        100.0 if value < 100.0 => "99.9".to_owned(),
        value => plain(value),
    }
}

/// Returns the result of a row, for example `12 % slower (6 to 18 %)`. `letters` are those of its
/// sides.
pub(super) fn result(row: &MetricRow, letters: [&str; 2]) -> String {
    match row.outcome {
        RowResult::Judged(Verdict::Faster | Verdict::Slower) => change_and_interval(row),
        RowResult::Judged(Verdict::WithinNoise) => {
            format!("same within {} %", plain((row.noise * 100.0).ceil()))
        }
        RowResult::Judged(Verdict::NoDifferenceSeen) => {
            let interval = row.ratio.and_then(|ratio| ratio.interval);
            let interval = interval.map_or(String::new(), signed);
            format!("{}{interval}", no_difference(row))
        }
        RowResult::Judged(Verdict::TooFewTrials) => "too few trials".to_owned(),
        RowResult::Untestable(Untestable::BeyondTimeout) => {
            let sides = row.sides.iter().zip(letters);
            let failing = sides.filter(|(sample, _)| sample.beyond_timeout > 0);
            let failing: Vec<&str> = failing.map(|(_, letter)| letter).collect();
            format!("too many failures in {}", failing.join(" and "))
        }
        RowResult::Untestable(_) => row.why(letters).unwrap_or_default(),
    }
}

/// Returns the words for a row without a significant difference. Its interval may exclude that there is
/// none, because only the test is corrected for several rows.
pub(super) fn no_difference(row: &MetricRow) -> &'static str {
    let interval = row.ratio.and_then(|ratio| ratio.interval);
    if interval.is_some_and(|ends| ends.low > 1.0 || ends.high < 1.0) {
        "uncertain"
    } else {
        "no difference seen"
    }
}

/// Returns the change of a row, for example `12 % slower` or `1.5 times as long`.
pub(super) fn change(row: &MetricRow) -> String {
    let amount = row.ratio.map(|ratio| Amount::of(ratio.value));
    amount.map_or(String::new(), |amount| compared(amount, row.measure))
}

fn compared(amount: Amount, measure: Measure) -> String {
    let [times, more, less] = match measure {
        Measure::OkPerS => ["as fast", "faster", "slower"],
        Measure::P50 | Measure::P99 => ["as long", "longer", "shorter"],
        Measure::Arrived => ["as many", "more", "fewer"],
    };
    match amount {
        Amount::Times(n) => format!("{n} times {times}"),
        Amount::More(n) => format!("{n} % {more}"),
        Amount::Less(n) => format!("{n} % {less}"),
    }
}

/// Returns the change of a row with its interval, for example `12 % slower (6 to 18 %)`. All three
/// numbers have the same decimals.
pub(crate) fn change_and_interval(row: &MetricRow) -> String {
    let Some((ratio, interval)) = row.ratio.and_then(|ratio| Some((ratio, ratio.interval?))) else {
        return change(row);
    };
    let Interval { low, high } = interval;
    let width = high - low;
    let decimals = if ratio.value >= TIMES {
        if width < 0.2 { 2 } else { 1 }
    } else {
        percent_decimals(width)
    };
    let write = |value| Number { value, decimals }.to_string();
    let amount = Amount::written(ratio.value, write);
    let between = match &amount {
        Amount::Times(_) => format!(" ({} to {})", write(low), write(high)),
        _ if low < 1.0 && high > 1.0 => signed(interval),
        Amount::More(_) => {
            let [low, high] = [low, high].map(|end| write((end - 1.0) * 100.0));
            format!(" ({low} to {high} %)")
        }
        Amount::Less(_) => {
            let [low, high] = [high, low].map(|end| write((1.0 - end) * 100.0));
            format!(" ({low} to {high} %)")
        }
    };
    compared(amount, row.measure) + &between
}

/// Returns the decimals of percentages in an interval of ratios that is this wide.
fn percent_decimals(width: f64) -> i32 {
    i32::from(width < 0.04)
}

/// Returns an interval of ratios as signed percentages: ` (−9 to +10 %)`.
fn signed(interval: Interval) -> String {
    let decimals = percent_decimals(interval.high - interval.low);
    let [low, high] = [interval.low, interval.high].map(|end| {
        let value = (end - 1.0) * 100.0;
        Number { value, decimals }.to_string()
    });
    let plus = |text: String| {
        if text.starts_with('−') || !text.contains(|c: char| matches!(c, '1'..='9')) {
            text
        } else {
            format!("+{text}")
        }
    };
    format!(" ({} to {} %)", plus(low), plus(high))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_have_as_many_digits_as_a_reader_needs() {
        for (ratio, expected) in [
            (12.34, Amount::Times("12".to_owned())),
            (2.0, Amount::Times("2".to_owned())),
            (1.52, Amount::Times("1.5".to_owned())),
            (1.123, Amount::More("12".to_owned())),
            (1.0501, Amount::More("5".to_owned())),
            (1.000_1, Amount::More("less than 0.1".to_owned())),
            (0.952, Amount::Less("4.8".to_owned())),
            (0.004, Amount::Less("99.6".to_owned())),
            (0.000_1, Amount::Less("99.9".to_owned())),
        ] {
            assert_eq!(Amount::of(ratio), expected, "{ratio}");
        }
    }

    #[test]
    fn intervals_have_a_sign_if_they_include_no_change() {
        let interval = |low, high| Interval { low, high };
        assert_eq!(signed(interval(0.909, 1.1)), " (−9 to +10 %)");
        assert_eq!(signed(interval(0.994, 1.0)), " (−0.6 to 0.0 %)");
    }
}
