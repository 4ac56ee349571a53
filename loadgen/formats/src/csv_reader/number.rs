//! Parses numbers in the formats of programs and spreadsheets: `4e-05`, `120.0`, `0,87`, `78,781`.

use std::borrow::Cow;

use super::error::{Cause, truncated};

/// From this number on, spreadsheets show whole numbers with an exponent and few digits.
const MAX_WITH_EXPONENT: f64 = 1e11;

/// The decimal mark of a file, `.` or `,`; none if it is unknown.
pub type DecimalMark = Option<char>;

const MARKS: [char; 2] = ['.', ','];

/// The separators between thousands: marks and spaces, some of them non-breaking.
const GROUP_SEPARATORS: [char; 5] = ['.', ',', ' ', '\u{a0}', '\u{202f}'];

/// Returns the decimal mark that a field reveals. `1,234` reveals none, because it may also
/// mean 1234.
pub(crate) fn revealed_mark(field: &str) -> DecimalMark {
    let field = field.trim();
    let (whole, fraction) = field.split_once(MARKS)?;
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let whole = whole.trim_start_matches('-');
    if !is_digits(whole) || !is_digits(fraction) || may_group_thousands(whole, fraction) {
        return None;
    }
    field.chars().find(|c| MARKS.contains(c))
}

/// Returns the only decimal mark with which a text is a number. Unlike `revealed_mark`, it trusts
/// thousands separators too, so the text must be meant as a number: `10.100.200.250` needs a comma.
pub fn required_mark(text: &str) -> DecimalMark {
    let last = text.bytes().rposition(|byte| matches!(byte, b'.' | b','))?;
    let before = text[..last].trim_start_matches('-');
    if may_group_thousands(before, &text[last + 1..]) || real(text, None).is_err() {
        return None;
    }
    let mark = char::from(text.as_bytes()[last]);
    if before.contains(mark) {
        MARKS.into_iter().find(|other| *other != mark)
    } else {
        Some(mark)
    }
}

/// Whether a point or comma between `whole` and `fraction` could be a thousands separator.
fn may_group_thousands(whole: &str, fraction: &str) -> bool {
    (1..=3).contains(&whole.len()) && !whole.starts_with('0') && fraction.len() == 3
}

/// Splits a number into the digits before and after its decimal mark.
fn split_fraction(text: &str, decimal: DecimalMark) -> Result<(&str, &str), Cause> {
    let Some(last) = text.rfind(MARKS) else {
        return Ok((text, ""));
    };
    let whole = &text[..last];
    let fraction = &text[last + 1..];
    let mark = if text[last..].starts_with('.') {
        '.'
    } else {
        ','
    };
    let is_decimal = if whole.contains(mark) {
        false
    } else if whole.contains(GROUP_SEPARATORS)
        || !may_group_thousands(whole.trim_start_matches('-'), fraction)
    {
        true
    } else {
        decimal.ok_or_else(|| Cause::Ambiguous(truncated(text)))? == mark
    };
    Ok(if is_decimal {
        (whole, fraction)
    } else {
        (text, "")
    })
}

/// Returns the number with a decimal point and without separators between thousands.
fn normalized(text: &str, decimal: DecimalMark) -> Result<Cow<'_, str>, Cause> {
    if !text.contains(GROUP_SEPARATORS) {
        return Ok(Cow::Borrowed(text));
    }
    let (whole, fraction) = split_fraction(text, decimal)?;
    let mut groups = whole.split(GROUP_SEPARATORS);
    let first = groups.next().unwrap_or_default();
    let grouped = whole.len() > first.len();
    let first = first.trim_start_matches('-');
    let has_valid_groups =
        may_group_thousands(first, "000") && groups.all(|group| group.len() == 3);
    if grouped && !has_valid_groups {
        return Err(Cause::NoNumber(truncated(text)));
    }
    let whole = whole.replace(GROUP_SEPARATORS, "");
    Ok(Cow::Owned(format!("{whole}.{fraction}")))
}

/// Returns the value of a short text that has only digits and perhaps the decimal mark, as nearly
/// all cells of a log do.
#[inline]
fn plain(text: &str, decimal: DecimalMark) -> Option<f64> {
    /// An `f64` holds these exactly, and any whole number with this many digits. So their quotient is rounded correctly.
    const POWERS_OF_TEN: [f64; 16] = [
        1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
    ];
    if text.is_empty() || text.len() >= POWERS_OF_TEN.len() {
        return None;
    }
    let (whole, rest) = append_digits(0, text.as_bytes());
    match rest {
        [] => Some(whole as f64),
        [mark, fraction @ ..] if decimal == Some(char::from(*mark)) && rest.len() < text.len() => {
            let (digits, rest) = append_digits(whole, fraction);
            rest.is_empty()
                .then(|| digits as f64 / POWERS_OF_TEN[fraction.len()])
        }
        _ => None,
    }
}

/// Appends the digits with which a text begins to a number. Returns the rest of the text too.
#[inline]
fn append_digits(mut number: i64, mut text: &[u8]) -> (i64, &[u8]) {
    while let [digit @ b'0'..=b'9', rest @ ..] = text {
        number = 10 * number + i64::from(digit - b'0');
        text = rest;
    }
    (number, text)
}

/// Parses a number that may have a fraction.
#[inline]
pub fn real(text: &str, decimal: DecimalMark) -> Result<f64, Cause> {
    match plain(text, decimal) {
        Some(number) => Ok(number),
        None => in_any_notation(text, decimal),
    }
}

fn in_any_notation(text: &str, decimal: DecimalMark) -> Result<f64, Cause> {
    if decimal == Some('.')
        && let Ok(number) = text.parse()
    {
        return Ok(number);
    } else if decimal == Some(',')
        && !text.contains('.')
        && let Ok(number) = text.replace(',', ".").parse()
    {
        return Ok(number);
    }
    let text = text.trim();
    if text.is_empty() {
        return Err(Cause::Blank);
    }
    let number = normalized(text, decimal)?;
    number.parse().map_err(|_| Cause::NoNumber(truncated(text)))
}

/// Parses a whole number. A fraction of zeros is allowed.
pub fn whole(text: &str, decimal: DecimalMark) -> Result<u64, Cause> {
    if let Ok(number) = text.parse() {
        return Ok(number);
    }
    let text = text.trim();
    let number = normalized(text, decimal)?;
    let (digits, fraction) = number.split_once('.').unwrap_or((&number, ""));
    if !digits.is_empty()
        && digits.bytes().all(|byte| byte.is_ascii_digit())
        && fraction.bytes().all(|byte| byte == b'0')
    {
        return digits.parse().map_err(|_| Cause::TooLarge(truncated(text)));
    }
    let value = real(text, decimal)?;
    if !(value >= 0.0 && value.fract() == 0.0) {
        Err(Cause::NotWhole(truncated(text)))
    } else if value >= MAX_WITH_EXPONENT {
        Err(Cause::Rounded(truncated(text)))
    } else {
        Ok(value as u64)
    }
}
