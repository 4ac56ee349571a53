//! Puts the change of a row into words.

use crate::compare::absolute_change::AbsoluteChange;
use crate::compare::rows::{MetricRow, Untestable, letters_where};
use crate::compare::trial::Statistic;
use crate::groups::pairing::Change;
use crate::lists::grouped_by;
use crate::number::{MIN_RATIO_AS_FACTOR, all_digits, change_in_words, percent_off, sig3, times};
use crate::prose::text_if;
use crate::stats::{Interval, Verdict};

/// The result of a row whose interval allows both no difference and a large one.
pub(super) const INCONCLUSIVE: &str = "inconclusive";

/// Returns the result of a row, for example `12 % slower (6 to 18 %)`. `letters` are those of its
/// sides.
pub(super) fn result_text(row: &MetricRow, letters: [&str; 2]) -> String {
    if row.untestable == Some(Untestable::BeyondTimeout) {
        let fails = row
            .sides
            .each_ref()
            .map(|side| side.has_too_many_failures());
        return format!("too many failures in {}", letters_where(letters, fails));
    }
    if let Some(change) = row.absolute_change
        && row.is_tested()
    {
        return absolute_result_text(change, row.statistic);
    }
    let Some(difference) = row.difference.filter(|difference| difference.is_tested()) else {
        return row
            .untestable_reason(letters)
            .unwrap_or(Verdict::TooFewTrials.to_string());
    };
    match difference.change() {
        Change::Negligible(_) => {
            format!(
                "same within {} %",
                all_digits((difference.noise * 100.0).ceil())
            )
        }
        Change::Inconclusive(range) => format!("{INCONCLUSIVE} ({})", range.as_changes()),
        Change::Small(range) => format!("{} ({})", difference.verdict(), range.as_changes()),
        Change::Untested | Change::Significant(_) => change_text(row),
    }
}

/// Returns the result of a tested row without a ratio, for example `705 ms longer (650 to 760)`.
fn absolute_result_text(change: AbsoluteChange, statistic: Statistic) -> String {
    let unit = statistic.metric().unit();
    let Some(Interval { low, high }) = change.rise().interval else {
        return String::new();
    };
    let amount = absolute_amount(change, statistic);
    match change.verdict() {
        // The interval of a lower bound does not limit the change.
        _ if change.lower_bounds.contains(&true) => amount,
        Some(Verdict::Slower) => format!("{amount} ({} to {})", sig3(low), sig3(high)),
        Some(Verdict::Faster) => format!("{amount} ({} to {})", sig3(-high), sig3(-low)),
        _ if change.means == [0.0; 2] => "none on either side".to_owned(),
        Some(Verdict::WithinNoise) => format!("within noise ({} {unit})", sig3(change.threshold)),
        _ => format!("{INCONCLUSIVE} (−{} to +{} {unit})", sig3(-low), sig3(high)),
    }
}

/// Returns words such as `at least 705 ms longer`.
pub(super) fn absolute_amount(change: AbsoluteChange, statistic: Statistic) -> String {
    let rise = change.rise().value;
    format!(
        "{}{} {} {}",
        text_if(change.lower_bounds.contains(&true), "at least "),
        sig3(rise.abs()),
        statistic.metric().unit(),
        if rise > 0.0 { "longer" } else { "shorter" }
    )
}

/// The words for the ratio of two times after faults.
pub(super) const TIME_WORDS: [&str; 3] = ["shorter", "longer", "long"];

/// Returns the change of a row with its interval, for example `12 % slower (6 to 18 %)`. The
/// interval must exclude 1.
fn change_text(row: &MetricRow) -> String {
    if let Some(change) = row.absolute_change {
        return absolute_result_text(change, row.statistic);
    }
    let Some(ratio) = row.ratio() else {
        return String::new();
    };
    let words = match row.statistic {
        Statistic::OkPerS => ["slower", "faster", "fast"],
        Statistic::P50 | Statistic::P99 => ["lower", "higher", "high"],
        Statistic::DeliveryRatio => ["fewer", "more", "many"],
        Statistic::Outage | Statistic::CatchUp | Statistic::JoinTime => TIME_WORDS,
    };
    let text = change_in_words(ratio.value, words);
    let Some(Interval { low, high }) = ratio.interval else {
        return text;
    };
    match ratio.value {
        MIN_RATIO_AS_FACTOR.. => format!("{text} ({} to {})", times(low), times(high)),
        1.0.. => format!("{text} ({} to {} %)", percent_off(low), percent_off(high)),
        _ => format!("{text} ({} to {} %)", percent_off(high), percent_off(low)),
    }
}

/// Names a row that differs, and its change:
/// `chat: telegraft ×3, send p99 ms: 12 % higher (6 to 18 %)`.
pub(crate) fn describe_row(row: &MetricRow) -> String {
    format!("{}: {}", row.name(), change_text(row))
}

/// Returns for each statistic the range that covers the intervals of all these rows.
pub(super) fn ranges<'a>(rows: impl Iterator<Item = &'a MetricRow>) -> Vec<(Statistic, Interval)> {
    let intervals = rows.filter_map(|row| Some((row.statistic, row.ratio()?.interval?)));
    let cover = |(statistic, one): (Statistic, Interval), (_, other): (Statistic, Interval)| {
        let low = one.low.min(other.low);
        let high = one.high.max(other.high);
        (statistic, Interval { low, high })
    };
    let statistics = grouped_by(intervals, |(statistic, _)| *statistic).into_iter();
    statistics
        .filter_map(|same| same.into_iter().reduce(cover))
        .collect()
}
