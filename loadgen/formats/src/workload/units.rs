//! Durations, sizes and counts as people write them: `500ms`, `64KiB`, `10k`.
//!
//! The command line and the workload files share these functions, so a value can be copied from one
//! to the other.

use std::time::Duration;

use super::text::with_decimals;

/// A kind of value that is written as a number and a unit.
struct Quantity {
    /// The name of each unit, and its size as a multiple of the smallest unit, in ascending order.
    units: &'static [(&'static str, u64)],
    /// Examples of valid values, which end each error message.
    examples: &'static str,
}

/// Durations, in nanoseconds.
const DURATION: Quantity = Quantity {
    units: &[
        ("ns", 1),
        ("us", 1_000),
        ("µs", 1_000),
        ("ms", 1_000_000),
        ("s", 1_000_000_000),
        ("m", 60 * 1_000_000_000),
        ("h", 3600 * 1_000_000_000),
    ],
    examples: "a duration is written as 500ms, 10s or 2m",
};

/// Sizes, in bytes. There is no `K`: some read it as 1000, others as 1024.
const SIZE: Quantity = Quantity {
    units: &[
        ("", 1),
        ("B", 1),
        ("kB", 1_000),
        ("KiB", 1 << 10),
        ("MB", 1_000_000),
        ("MiB", 1 << 20),
        ("GB", 1_000_000_000),
        ("GiB", 1 << 30),
    ],
    examples: "a size is written as 128, 64KiB or 10MB",
};

const COUNT: Quantity = Quantity {
    units: &[
        ("", 1),
        ("k", 1_000),
        ("M", 1_000_000),
        ("G", 1_000_000_000),
    ],
    examples: "a count is written as 64, 10k or 1.5M",
};

/// The error for a text that is not a valid duration, size or count.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} {problem}: {advice}")]
pub struct ValueError {
    text: String,
    problem: ValueDefect,
    /// Advice on how to write the value.
    advice: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
enum ValueDefect {
    #[error("has a comma, which could be a decimal mark or a thousands separator")]
    Comma,
    #[error("is not a number with a unit")]
    NotANumber,
    #[error("has no unit ({known})")]
    NoUnit { known: String },
    #[error("has the unknown unit {unit:?} (there are {known})")]
    UnknownUnit { unit: String, known: String },
    #[error("has more decimal places than its unit")]
    TooManyDecimals,
    #[error("is a fraction of the smallest unit")]
    TooFine,
    #[error("is too large")]
    TooLarge,
}

/// Reads a duration: `250us`, `500ms`, `10s`, `1.5s`, `2m`, `1h`. The unit is required.
///
/// # Errors
/// The text is not a duration, or not a whole number of nanoseconds.
pub fn parse_duration(text: &str) -> Result<Duration, ValueError> {
    DURATION.parse(text).map(Duration::from_nanos)
}

/// Reads a size in bytes: `128`, `512B`, `64KiB`, `1.5MiB`, `10MB`.
///
/// # Errors
/// The text is not a size, or not a whole number of bytes.
pub fn parse_size(text: &str) -> Result<u64, ValueError> {
    SIZE.parse(text)
}

/// Reads a count: `64`, `10k`, `1.5M`.
///
/// # Errors
/// The text is not a whole number.
pub fn parse_count(text: &str) -> Result<u64, ValueError> {
    COUNT.parse(text)
}

/// Reads a number that may have a fraction: `0.001`, `64`, `10k`.
///
/// # Errors
/// The text is not a number.
pub(crate) fn parse_number(text: &str) -> Result<f64, ValueError> {
    match text.trim().parse::<f64>() {
        Ok(number) => Ok(number),
        Err(_) => Ok(parse_count(text)? as f64),
    }
}

/// Parses `5%` or `0.05` as 0.05. The caller checks the bounds.
pub fn parse_fraction(text: &str) -> Option<f64> {
    // Append an exponent instead of dividing by 100, so that "0.7%" gives exactly 0.007, and so the
    // same `config_hash`.
    match text.trim().strip_suffix('%') {
        Some(percent) => format!("{}e-2", percent.trim_end()).parse().ok(),
        None => text.trim().parse().ok(),
    }
}

/// Returns a duration for people. Unlike [`duration_text`], it shows a second or more with
/// decimals, rounded to milliseconds.
pub fn rounded_duration_text(duration: Duration) -> String {
    if duration.as_secs() == 0 || duration.subsec_nanos() == 0 {
        return duration_text(duration);
    }
    format!("{}s", with_decimals(duration.as_secs_f64(), 3))
}

/// Returns the shortest text that [`parse_duration`] reads as `duration`.
pub fn duration_text(duration: Duration) -> String {
    let nanos = duration.as_nanos();
    if nanos == 0 {
        return "0s".to_owned();
    }
    // Write `us` and not `µs`, because the text becomes part of file names.
    let fits =
        |(unit, size): &&(&str, u64)| unit.is_ascii() && nanos.is_multiple_of((*size).into());
    let largest = DURATION.units.iter().rfind(fits);
    let (unit, size) = largest.expect("every duration is a whole number of nanoseconds");
    format!("{}{unit}", nanos / u128::from(*size))
}

/// Returns the shortest text with a binary unit that [`parse_size`] reads as `bytes`.
pub(crate) fn size_text(bytes: u64) -> String {
    let fits = |(unit, size): &&(&str, u64)| unit.ends_with("iB") && bytes.is_multiple_of(*size);
    match SIZE.units.iter().rfind(fits) {
        Some((unit, size)) if bytes > 0 => format!("{}{unit}", bytes / size),
        _ => bytes.to_string(),
    }
}

impl Quantity {
    /// Reads a number, with a fraction or without, and its unit. The result is exact.
    fn parse(&self, text: &str) -> Result<u64, ValueError> {
        self.value_of(text.trim()).map_err(|problem| ValueError {
            text: text.to_owned(),
            advice: match problem {
                ValueDefect::Comma => "write 1.5 or 1500",
                _ => self.examples,
            },
            problem,
        })
    }

    fn value_of(&self, text: &str) -> Result<u64, ValueDefect> {
        if text.contains(',') {
            return Err(ValueDefect::Comma);
        }
        let end = text
            .find(|c: char| !c.is_ascii_digit() && c != '.')
            .unwrap_or(text.len());
        let (number, unit) = text.split_at(end);
        let (whole, fraction) = match number.split_once('.') {
            Some((_, "")) => return Err(ValueDefect::NotANumber),
            Some(parts) => parts,
            None => (number, ""),
        };
        if whole.is_empty() || fraction.contains('.') {
            return Err(ValueDefect::NotANumber);
        }
        let unit = unit.trim_start();
        let Some((_, size)) = self.units.iter().find(|(name, _)| *name == unit) else {
            let names = self.units.iter().map(|(name, _)| *name);
            let names: Vec<&str> = names.filter(|name| !name.is_empty()).collect();
            let known = names.join(", ");
            return Err(if unit.is_empty() {
                ValueDefect::NoUnit { known }
            } else {
                let unit = unit.to_owned();
                ValueDefect::UnknownUnit { unit, known }
            });
        };
        multiplied(whole, fraction, *size)
    }
}

/// Returns `whole.fraction` times `size`, if that is a whole number and fits into 64 bits.
fn multiplied(whole: &str, fraction: &str, size: u64) -> Result<u64, ValueDefect> {
    let fraction = fraction.trim_end_matches('0');
    // No unit has more than 15 decimal places: an hour has 14 in nanoseconds.
    let decimals = u32::try_from(fraction.len()).unwrap_or(u32::MAX);
    if decimals > 15 {
        return Err(ValueDefect::TooManyDecimals);
    }
    let scale = 10_u128.pow(decimals);
    let number: u128 = format!("{whole}{fraction}")
        .parse()
        .map_err(|_| ValueDefect::TooLarge)?;
    let scaled = number
        .checked_mul(u128::from(size))
        .ok_or(ValueDefect::TooLarge)?;
    if !scaled.is_multiple_of(scale) {
        return Err(ValueDefect::TooFine);
    }
    u64::try_from(scaled / scale).map_err(|_| ValueDefect::TooLarge)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_with_and_without_fractions_are_parsed() {
        let duration = |text| parse_duration(text).expect(text);
        assert_eq!(duration("500ms"), Duration::from_millis(500));
        assert_eq!(duration("10s"), Duration::from_secs(10));
        assert_eq!(duration("2m"), Duration::from_secs(120));
        assert_eq!(duration("1h"), Duration::from_secs(3600));
        assert_eq!(duration("1.5s"), Duration::from_millis(1500));
        assert_eq!(duration(" 0.25 ms "), Duration::from_micros(250));
        assert_eq!(duration("7µs"), Duration::from_micros(7));
        assert_eq!(duration("0s"), Duration::ZERO);
        let size = |text| parse_size(text).expect(text);
        assert_eq!(size("128"), 128);
        assert_eq!(size("64KiB"), 65536);
        assert_eq!(size("1.5MiB"), 3 << 19);
        assert_eq!(size("10MB"), 10_000_000);
        let count = |text| parse_count(text).expect(text);
        assert_eq!(count("64"), 64);
        assert_eq!(count("10k"), 10_000);
        assert_eq!(count("1.25M"), 1_250_000);
        assert_eq!(count("18446744073709551615"), u64::MAX);
        assert_eq!(parse_number("0.001"), Ok(0.001));
        assert_eq!(parse_number("1.5k"), Ok(1500.0));
    }

    #[test]
    fn errors_name_the_problem() {
        let refused = |text: &str, problem: &str| {
            let error = parse_duration(text).expect_err(text).to_string();
            assert!(error.contains(problem), "{error}");
        };
        refused("10", "no unit");
        refused("10 weeks", "unknown unit \"weeks\"");
        refused("ten", "not a number");
        refused("-1s", "not a number");
        refused("1.2.3s", "not a number");
        refused("1.s", "not a number");
        refused(".5s", "not a number");
        refused("", "not a number");
        refused("1,5s", "has a comma");
        refused("0.5ns", "fraction of the smallest unit");
        refused("1.0000000000000001s", "decimal places");
        refused("999999999999999999h", "too large");
        assert!(parse_count("1.5").is_err());
        assert!(parse_count("18446744073709551616").is_err());
        assert!(parse_size("64K").is_err());
    }

    #[test]
    fn sizes_survive_printing_and_parsing() {
        for text in ["0", "128", "1000", "1KiB", "60KiB", "1MiB", "1025", "3GiB"] {
            let bytes = parse_size(text).expect(text);
            assert_eq!(size_text(bytes), text);
        }
    }

    #[test]
    fn long_durations_are_rounded_for_people() {
        for (exact, rounded) in [
            ("27005940us", "27.006s"),
            ("20000001us", "20s"),
            ("105600ms", "105.6s"),
            ("120s", "2m"),
            ("1500us", "1500us"),
        ] {
            let duration = parse_duration(exact).expect(exact);
            assert_eq!(rounded_duration_text(duration), rounded);
        }
    }

    #[test]
    fn durations_survive_printing_and_parsing() {
        for text in ["0s", "1ns", "1500us", "250ms", "90s", "2m", "3h"] {
            let duration = parse_duration(text).expect(text);
            assert_eq!(duration_text(duration), text);
        }
    }
}
