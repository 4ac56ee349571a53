//! Changes in words.

use crate::compare::rows::{MetricRow, Untestable};
use crate::compare::trial::Statistic;
use crate::number::{TIMES, all_digits, percent_off, times};
use crate::stats::{Interval, Verdict};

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
        match ratio {
            TIMES.. => Amount::Times(times(ratio)),
            1.0.. => Amount::More(percent_off(ratio)),
            _ => Amount::Less(percent_off(ratio)),
        }
    }
}

/// Returns the result of a row, for example `12 % slower (6 to 18 %)`. `letters` are those of its
/// sides.
pub(super) fn result(row: &MetricRow, letters: [&str; 2]) -> String {
    if row.untestable == Some(Untestable::BeyondTimeout) {
        let sides = row.sides.iter().zip(letters);
        let failing = sides.filter(|(sample, _)| sample.beyond_timeout > 0);
        let failing: Vec<&str> = failing.map(|(_, letter)| letter).collect();
        return format!("too many failures in {}", failing.join(" and "));
    }
    let Some(found) = row.difference.filter(|it| it.is_tested()) else {
        return row
            .why(letters)
            .unwrap_or(Verdict::TooFewTrials.to_string());
    };
    match (found.verdict(), found.unseen_range()) {
        (Verdict::WithinNoise, _) => {
            format!("same within {} %", all_digits((found.noise * 100.0).ceil()))
        }
        (verdict, Some(range)) => format!("{verdict} ({range})"),
        (_, None) => change(row),
    }
}

/// Returns the change of a row with its interval, for example `12 % slower (6 to 18 %)`. The interval must exclude 1.
fn change(row: &MetricRow) -> String {
    let Some(ratio) = row.ratio() else {
        return String::new();
    };
    let [as_much, more, less] = match row.measure {
        Statistic::OkPerS => ["as fast", "faster", "slower"],
        Statistic::P50 | Statistic::P99 => ["as long", "longer", "shorter"],
        Statistic::Arrived => ["as many", "more", "fewer"],
    };
    let (text, write, unit): (_, fn(f64) -> String, _) = match Amount::of(ratio.value) {
        Amount::Times(n) => (format!("{n} times {as_much}"), times, ""),
        Amount::More(n) => (format!("{n} % {more}"), percent_off, " %"),
        Amount::Less(n) => (format!("{n} % {less}"), percent_off, " %"),
    };
    let Some(Interval { low, high }) = ratio.interval else {
        return text;
    };
    let (near, far) = if ratio.value < 1.0 {
        (high, low)
    } else {
        (low, high)
    };
    format!("{text} ({} to {}{unit})", write(near), write(far))
}

/// Names a row that differs, and its change: `chat: telegraft ×3, send p99 ms: 12 % longer (6 to 18 %)`.
pub(crate) fn described(row: &MetricRow) -> String {
    let (place, measure) = (row.configuration(), row.measure.shown());
    format!("{place}, {} {measure}: {}", row.op, change(row))
}

/// Returns for each measure the range that covers the intervals of all these rows.
pub(super) fn ranges<'a>(rows: impl Iterator<Item = &'a MetricRow>) -> Vec<(Statistic, Interval)> {
    let mut ranges: Vec<(Statistic, Interval)> = Vec::new();
    for (measure, own) in rows.filter_map(|row| Some((row.measure, row.ratio()?.interval?))) {
        match ranges.iter_mut().find(|it| it.0 == measure) {
            Some((_, all)) => (all.low, all.high) = (all.low.min(own.low), all.high.max(own.high)),
            None => ranges.push((measure, own)),
        }
    }
    ranges
}
