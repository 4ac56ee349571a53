//! Formats numbers for reports and comparisons, rounded to their significant digits.

use std::fmt;

pub(crate) use telegraft_formats::workload::with_commas as group;

/// The significant digits of a measurement, in all tables and sentences.
const DIGITS: i32 = 3;

/// The most digits that [`Number::apart_from`] adds. Further digits would be floating-point error.
const MAX_ADDED_DIGITS: i32 = 4;

/// From this ratio on, "1.5 times" is easier to understand than "50 % more".
pub(crate) const MIN_RATIO_AS_FACTOR: f64 = 1.5;

/// A number with its precision.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Number {
    /// The exact value.
    pub(crate) value: f64,
    /// The number of decimals; −2 rounds to hundreds.
    pub(crate) decimals: i32,
}

impl Number {
    /// Returns a number with three significant digits.
    pub(crate) fn sig3(value: f64) -> Self {
        Number {
            value,
            decimals: decimals(value, DIGITS),
        }
    }

    /// Returns a whole number with all digits.
    pub(crate) fn count(value: u64) -> Self {
        Number {
            value: value as f64,
            decimals: 0,
        }
    }

    /// Returns a setting, which is exact: all digits, up to six decimals.
    pub(crate) fn setting(value: f64) -> Self {
        let digits = Number { value, decimals: 6 }.digits();
        let zeros = digits.bytes().rev().take_while(|digit| *digit == b'0');
        let decimals = zeros.fold(6, |decimals, _| decimals - 1);
        Number { value, decimals }
    }

    /// Adds decimals until the rounded number differs from `other`. Otherwise a CI that excludes 1
    /// could be printed as if it ended at 1.
    pub(crate) fn apart_from(self, other: f64) -> Self {
        let precisions = self.decimals..=self.decimals + MAX_ADDED_DIGITS;
        let mut candidates = precisions.map(|decimals| Number { decimals, ..self });
        candidates
            .find(|number| number.rounded() != other)
            .unwrap_or(self)
    }

    /// Rounds down to the precision, so that a lower bound stays true.
    pub(crate) fn rounded_down(self) -> Self {
        if self.rounded() <= self.value {
            return self;
        }
        let value = self.rounded() - 10_f64.powi(-self.decimals);
        Number { value, ..self }
    }

    /// Returns the value that readers see.
    pub(crate) fn rounded(self) -> f64 {
        self.digits().parse().unwrap_or(self.value)
    }

    /// Returns the number without commas: `19200`, `0.410`.
    pub(crate) fn digits(self) -> String {
        if !self.value.is_finite() {
            return self.value.to_string();
        }
        let text = match usize::try_from(self.decimals) {
            Ok(decimals) => format!("{:.decimals$}", self.value),
            Err(_) => {
                let step = 10_f64.powi(-self.decimals);
                format!("{:.0}", (self.value / step).round() * step)
            }
        };
        // A number that rounds to 0 has no sign.
        match text.as_bytes() {
            [b'-', ..] if !text.contains(|c: char| matches!(c, '1'..='9')) => text[1..].to_owned(),
            _ => text,
        }
    }
}

/// Gives a value and the ends of its CI the decimals that keep both ends apart from `neutral`. With
/// fewer decimals than its ends, the value could lie outside them.
pub(crate) fn with_ends_apart_from(neutral: f64, [value, low, high]: [Number; 3]) -> [Number; 3] {
    let needed = [low, high].map(|end| Some(end.apart_from(neutral)).filter(|apart| *apart != end));
    let needed = needed.into_iter().flatten().map(|end| end.decimals).max();
    [value, low, high].map(|number| Number {
        decimals: number.decimals.max(needed.unwrap_or(i32::MIN)),
        ..number
    })
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&with_separators(&self.digits()))
    }
}

/// Turns [`Number::digits`] into what readers see, with commas and a true minus sign.
pub(crate) fn with_separators(digits: &str) -> String {
    match digits.as_bytes() {
        [b'-', ..] => format!("−{}", group(&digits[1..])),
        _ => group(digits),
    }
}

/// Returns the number of decimals of `value` with this many significant digits.
fn decimals(value: f64, digits: i32) -> i32 {
    if value == 0.0 || !value.is_finite() {
        return 0;
    }
    // Rounding can add a digit: 9.996 becomes 1.00e1, and so 10.0 and not 10.00.
    let precision = usize::try_from(digits - 1).unwrap_or(0);
    let text = format!("{value:.precision$e}");
    let exponent = text.split_once('e').map(|(_, exponent)| exponent);
    let exponent: i32 = exponent.and_then(|e| e.parse().ok()).unwrap_or(0);
    digits - 1 - exponent
}

/// Returns a measurement with three significant digits: `5,420`, `12.3`, `0.410`.
pub(crate) fn sig3(value: f64) -> String {
    Number::sig3(value).to_string()
}

/// Returns a setting without trailing zeros: `10`, `0.5`.
pub(crate) fn all_digits(value: f64) -> String {
    Number::setting(value).to_string()
}

/// Rounds seconds to the millisecond. A run with an operation limit has no round duration.
pub(crate) fn rounded_seconds(seconds: f64) -> String {
    all_digits((seconds * 1e3).round() / 1e3)
}

/// Rounds to tenths, or from 10 on to a whole number.
fn tenths_or_whole(value: f64) -> Number {
    let decimals = if value.abs() < 9.95 { 1 } else { 0 };
    Number { value, decimals }
}

/// Returns a factor: `1.5`, `12`.
pub(crate) fn times(ratio: f64) -> String {
    all_digits(tenths_or_whole(ratio).apart_from(1.0).rounded())
}

/// Returns by how many percent a ratio differs from 1, without a sign: `4.8`, `12`. Rounding gives
/// neither 0 nor 100.
pub(crate) fn percent_off(ratio: f64) -> String {
    all_digits(rounded_percent_off(ratio))
}

fn rounded_percent_off(ratio: f64) -> f64 {
    let percent = tenths_or_whole((ratio - 1.0).abs() * 100.0);
    percent.apart_from(0.0).apart_from(100.0).rounded()
}

/// Returns [`percent_off`] with its sign: `+4.8`, `−12`.
pub(crate) fn signed_percent(ratio: f64) -> String {
    let percent = rounded_percent_off(ratio);
    let sign = if percent == 0.0 {
        ""
    } else if ratio < 1.0 {
        "−"
    } else {
        "+"
    };
    format!("{sign}{}", all_digits(percent))
}

/// Describes a ratio: `32 % fewer`, `2.1 times as many`. The words are for a smaller value, a
/// larger one, and for multiples.
pub(crate) fn change_in_words(ratio: f64, [less, more, much]: [&str; 3]) -> String {
    match ratio {
        MIN_RATIO_AS_FACTOR.. => format!("{} times as {much}", times(ratio)),
        1.0.. => format!("{} % {more}", percent_off(ratio)),
        _ => format!("{} % {less}", percent_off(ratio)),
    }
}

/// Returns the word between [`change_in_words`] and the name of the baseline.
pub(crate) fn than_or_as(ratio: f64) -> &'static str {
    if ratio >= MIN_RATIO_AS_FACTOR {
        "as"
    } else {
        "than"
    }
}

/// Returns a count with all digits: `12,345`.
pub(crate) fn count(value: u64) -> String {
    group(&value.to_string())
}

/// Returns the median, the minimum and the maximum; none without values.
pub(crate) fn spread(values: impl IntoIterator<Item = f64>) -> Option<Spread> {
    let mut values: Vec<f64> = values.into_iter().collect();
    values.sort_by(f64::total_cmp);
    let min = *values.first()?;
    let max = *values.last()?;
    let middle = values.len() / 2;
    let median = if values.len().is_multiple_of(2) {
        f64::midpoint(values[middle - 1], values[middle])
    } else {
        values[middle]
    };
    Some(Spread { median, min, max })
}

/// Returns the arithmetic mean; none without values.
pub(crate) fn mean(values: &[f64]) -> Option<f64> {
    if values.is_empty() {
        return None;
    }
    Some(values.iter().sum::<f64>() / values.len() as f64)
}

/// A median with the minimum and the maximum.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Spread {
    pub(crate) median: f64,
    pub(crate) min: f64,
    pub(crate) max: f64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lower_bound_is_never_rounded_up() {
        let shown = |value| Number::sig3(value).rounded_down().to_string();
        assert_eq!(
            [3_016.0, 3_020.0, 3_024.0, 0.29, 44.78, 0.0].map(shown),
            ["3,010", "3,020", "3,020", "0.290", "44.7", "0"]
        );
    }

    #[test]
    fn numbers_have_three_significant_digits() {
        for (value, text) in [
            (0.0, "0"),
            (5423.4, "5,420"),
            (1_234_567.0, "1,230,000"),
            (999.6, "1,000"),
            (100.4, "100"),
            (99.96, "100"),
            (12.34, "12.3"),
            (9.996, "10.0"),
            (0.41, "0.410"),
            (0.000_123_4, "0.000123"),
        ] {
            assert_eq!(sig3(value), text);
        }
        assert_eq!(all_digits(10.0), "10");
        assert_eq!(all_digits(0.5), "0.5");
        assert_eq!(all_digits(100.0), "100");
        assert_eq!(all_digits(12_340.0), "12,340");
        assert_eq!(all_digits(0.1 + 0.2), "0.3");
        assert_eq!(count(1_000), "1,000");
        assert_eq!(count(999), "999");
    }

    #[test]
    fn rounding_erases_no_difference() {
        for (ratio, text) in [
            (1.123, "+12"),
            (1.0501, "+5"),
            (1.000_4, "+0.04"),
            (1.0 + 1e-15, "0"),
            (0.952, "−4.8"),
            (0.004, "−99.6"),
            (0.000_1, "−99.99"),
        ] {
            assert_eq!(signed_percent(ratio), text);
        }
        assert_eq!([12.34, 2.0, 1.004].map(times), ["12", "2", "1.004"]);
        assert_eq!(Number::sig3(0.999_6).apart_from(1.0).to_string(), "0.9996");
        assert_eq!(Number::sig3(f64::INFINITY).to_string(), "inf");
        assert_eq!(Number::count(12_345).digits(), "12345");
    }

    #[test]
    fn a_ratio_has_the_digits_of_its_interval() {
        let shown = |numbers: [f64; 3]| {
            with_ends_apart_from(1.0, numbers.map(Number::sig3)).map(|number| number.to_string())
        };
        assert_eq!(shown([1.002, 1.001, 1.003]), ["1.002", "1.001", "1.003"]);
        assert_eq!(shown([0.98, 0.96, 0.9996]), ["0.9800", "0.9600", "0.9996"]);
        assert_eq!(shown([1.02, 0.95, 1.1]), ["1.02", "0.950", "1.10"]);
    }

    #[test]
    fn the_median_of_an_even_number_of_values_is_between_two_of_them() {
        let summary =
            |values: &[f64]| spread(values.iter().copied()).map(|s| (s.median, s.min, s.max));
        assert_eq!(summary(&[]), None);
        assert_eq!(summary(&[3.0]), Some((3.0, 3.0, 3.0)));
        assert_eq!(summary(&[9.0, 1.0, 2.0]), Some((2.0, 1.0, 9.0)));
        assert_eq!(summary(&[4.0, 1.0, 2.0, 9.0]), Some((3.0, 1.0, 9.0)));
    }
}
