//! Parsing one line of a histogram log.

/// Nanoseconds in a second.
const NANOS_PER_SECOND: i128 = 1_000_000_000;

/// A line of a histogram log.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Line<'a> {
    /// A blank line, a legend, or a comment that has no meaning.
    Ignored,
    /// The log format's version: `1.3`.
    Version(&'a str),
    /// The start of the log, in nanoseconds since the epoch.
    StartTime(i128),
    /// The time that the intervals' timestamps are relative to, in nanoseconds since the epoch.
    BaseTime(i128),
    /// A histogram.
    Interval(Interval<'a>),
}

/// A line with a histogram.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Interval<'a> {
    /// The tag, or empty.
    pub(super) tag: &'a str,
    /// The interval's start, in nanoseconds since the log's base time.
    pub(super) timestamp: i128,
    /// The interval's length in nanoseconds.
    pub(super) length: u64,
    /// The encoded histogram.
    pub(super) histogram: &'a str,
}

/// Why a line cannot be parsed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum HlogLineError {
    /// A comment has a bad time.
    #[error("its {0}")]
    Time(#[from] NoSeconds),
    /// The line is neither a comment nor a histogram.
    #[error("it is not a line of a histogram log: {0}")]
    Interval(#[from] IntervalError),
}

/// Why a line is not a histogram.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum IntervalError {
    /// The line ends with the tag.
    #[error("nothing follows its tag")]
    OnlyTag,
    /// The line has too few or too many fields.
    #[error("it has {0} fields, and 4 are needed")]
    Fields(usize),
    /// The timestamp or the length is bad.
    #[error(transparent)]
    Seconds(#[from] NoSeconds),
    /// The interval's length is negative, or too large for a `u64` of nanoseconds.
    #[error("an interval cannot be {0} s long")]
    Length(String),
    /// The maximum is not a number.
    #[error("maximum {0:?} is not a number")]
    Maximum(String),
}

/// The name and the text of a field that is not a number of seconds.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0} {1:?} is not a number of seconds")]
pub(super) struct NoSeconds(&'static str, String);

impl<'a> Line<'a> {
    /// Parses a line, which may still have its line break.
    pub(super) fn parse(line: &'a str) -> Result<Line<'a>, HlogLineError> {
        let line = line.trim_ascii();
        if let Some(comment) = line.strip_prefix('#') {
            return parse_comment(comment);
        }
        // Every tool's legend begins with the timestamp column, mostly in quotes.
        let legend = ["\"", "StartTimestamp", "Timestamp"];
        if line.is_empty()
            || legend
                .iter()
                .any(|start| starts_with_ignoring_case(line, start))
        {
            return Ok(Line::Ignored);
        }
        Ok(Line::Interval(parse_interval(line)?))
    }
}

/// Whether `text` starts with `word` in upper or lower case: other tools write other cases.
fn starts_with_ignoring_case(text: &str, word: &str) -> bool {
    let start = text.get(..word.len());
    start.is_some_and(|start| start.eq_ignore_ascii_case(word))
}

/// Returns the first word after `prefix`, which may be empty; none if `comment` lacks the prefix.
fn word_after<'a>(comment: &'a str, prefix: &str) -> Option<&'a str> {
    if !starts_with_ignoring_case(comment, prefix) {
        return None;
    }
    // The rest is a text such as `1441812279.474 (seconds since epoch), …]`.
    let mut words = comment[prefix.len()..].split([' ', '\t', ',', ']']);
    Some(words.find(|word| !word.is_empty()).unwrap_or_default())
}

fn parse_comment(comment: &str) -> Result<Line<'_>, HlogLineError> {
    if let Some(version) = word_after(comment, "[Histogram log format version") {
        Ok(Line::Version(version))
    } else if let Some(text) = word_after(comment, "[StartTime:") {
        Ok(Line::StartTime(parse_field("StartTime", text)?))
    } else if let Some(text) = word_after(comment, "[BaseTime:") {
        Ok(Line::BaseTime(parse_field("BaseTime", text)?))
    } else {
        Ok(Line::Ignored)
    }
}

fn parse_interval(line: &str) -> Result<Interval<'_>, IntervalError> {
    let (tag, rest) = match line.strip_prefix("Tag=") {
        Some(tagged) => tagged.split_once(',').ok_or(IntervalError::OnlyTag)?,
        None => ("", line),
    };
    let fields: Vec<&str> = rest.split(',').map(str::trim_ascii).collect();
    let [timestamp, length, max, histogram] = fields[..] else {
        return Err(IntervalError::Fields(fields.len()));
    };
    let timestamp = parse_field("timestamp", timestamp)?;
    let nanos = parse_field("length", length)?;
    // The maximum is in any unit and not used: the histogram has the exact one.
    if max.parse::<f64>().is_err() {
        return Err(IntervalError::Maximum(max.to_owned()));
    }
    Ok(Interval {
        tag,
        timestamp,
        length: u64::try_from(nanos).map_err(|_| IntervalError::Length(length.to_owned()))?,
        histogram,
    })
}

fn parse_field(name: &'static str, text: &str) -> Result<i128, NoSeconds> {
    parse_seconds(text).ok_or_else(|| NoSeconds(name, text.to_owned()))
}

/// Parses seconds into nanoseconds.
///
/// A decimal fraction is parsed exactly: the seconds since the epoch have too many digits for an
/// `f64`.
fn parse_seconds(text: &str) -> Option<i128> {
    let (sign, digits) = match text.strip_prefix('-') {
        Some(digits) => (-1, digits),
        None => (1, text),
    };
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if is_digits(whole) && is_digits(fraction) && !(whole.is_empty() && fraction.is_empty()) {
        let whole = match whole {
            "" => 0,
            // A `u64` is enough: it has ten more digits than the seconds of any real date.
            whole => i128::from(whole.parse::<u64>().ok()?),
        };
        let nanos = fraction.bytes().chain(std::iter::repeat(b'0')).take(9);
        let nanos = nanos.fold(0, |sum, digit| sum * 10 + i128::from(digit - b'0'));
        return Some(sign * (whole * NANOS_PER_SECOND + nanos));
    }
    // Java prints numbers from ten million on with an exponent. They are rounded to a microsecond,
    // because an `f64` of the seconds since the epoch has no more digits.
    let seconds: f64 = text.parse().ok()?;
    if !seconds.is_finite() || seconds.abs() > u64::MAX as f64 {
        return None;
    }
    Some((seconds * 1e6).round() as i128 * 1000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seconds_are_read_exactly() {
        for (text, nanos) in [
            ("0.127", Some(127_000_000)),
            ("1441812279.474", Some(1_441_812_279_474_000_000)),
            ("1441812279.4745678901", Some(1_441_812_279_474_567_890)),
            ("5", Some(5_000_000_000)),
            ("5.", Some(5_000_000_000)),
            (".5", Some(500_000_000)),
            ("-0.003", Some(-3_000_000)),
            ("1.441812279474E9", Some(1_441_812_279_474_000_000)),
            ("2e-3", Some(2_000_000)),
            ("", None),
            (".", None),
            ("-", None),
            ("--1", None),
            ("1,5", None),
            ("0x10", None),
            ("NaN", None),
            ("inf", None),
            ("1e300", None),
            ("99999999999999999999", None),
        ] {
            assert_eq!(parse_seconds(text), nanos, "{text}");
        }
    }

    #[test]
    fn comments_and_legends_of_other_tools_are_ignored() {
        for line in [
            "",
            "#",
            "# a comment",
            "#[Logged with jHiccup version 2.0.6]",
            "#[StartTimes: 1]",
            "#[MaxValueDivisor: 1000.000]",
            "\"StartTimestamp\",\"Interval_Length\",\"Interval_Max\",\"Interval_Compressed_Histogram\"\r\n",
            "\"StartTimestamp\",\"EndTimestamp\",\"Interval_Max\",\"Interval_Compressed_Histogram\"",
            "\"Timestamp\", \"Length\"",
            "Timestamp,Length,Max,Histogram",
            "startTimestamp,Interval_Length,Interval_Max,Interval_Compressed_Histogram",
        ] {
            assert_eq!(Line::parse(line), Ok(Line::Ignored), "{line}");
        }
        let version = "#[Histogram log format version 1.2]\r";
        assert_eq!(Line::parse(version), Ok(Line::Version("1.2")));
        let start =
            "#[StartTime: 1441812279.474 (seconds since epoch), Wed Sep 09 08:24:39 PDT 2015]";
        let read = Line::StartTime(1_441_812_279_474_000_000);
        assert_eq!(Line::parse(start), Ok(read));
        for base in [
            "#[BaseTime: 7.5 (seconds since epoch)]\r\n",
            "#[Basetime: 7.5]",
        ] {
            assert_eq!(
                Line::parse(base),
                Ok(Line::BaseTime(7_500_000_000)),
                "{base}"
            );
        }
    }

    #[test]
    fn a_bad_line_has_a_reason() {
        for (line, why) in [
            ("x", "it has 1 fields, and 4 are needed"),
            ("Tag=x", "nothing follows its tag"),
            ("1,2,3", "it has 3 fields, and 4 are needed"),
            ("1,2,3,4,5", "it has 5 fields, and 4 are needed"),
            (
                "soon,2,3,HISTF",
                "timestamp \"soon\" is not a number of seconds",
            ),
            (
                "1,long,3,HISTF",
                "length \"long\" is not a number of seconds",
            ),
            ("1,-2,3,HISTF", "an interval cannot be -2 s long"),
            ("1,2,most,HISTF", "maximum \"most\" is not a number"),
            (
                "#[StartTime: now]",
                "its StartTime \"now\" is not a number of seconds",
            ),
            (
                "#[BaseTime:",
                "its BaseTime \"\" is not a number of seconds",
            ),
        ] {
            let error = Line::parse(line).expect_err(line).to_string();
            assert!(error.ends_with(why), "{line}: {error}");
        }
        let spaced = Line::parse("Tag=a b, 0.127, 1.007 ,2.769E0,HISTF \r\n");
        let interval = Interval {
            tag: "a b",
            timestamp: 127_000_000,
            length: 1_007_000_000,
            histogram: "HISTF",
        };
        assert_eq!(spaced, Ok(Line::Interval(interval)));
    }
}
