//! Measures, shortens and formats text for plots.

use crate::lists::grouped_by;
use crate::number::{Number, group};
use crate::prose::{text_if, up_to};

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum FontStyle {
    Normal,
    Bold,
}

/// The font size in the plot's own units. A plot is [`super::canvas::WIDTH`] units wide.
pub(super) const FONT_SIZE: f64 = 15.0;

/// The distance between the lines of a text.
pub(super) const LINE_HEIGHT: f64 = 19.0;

/// The maximum number of lines of a label. Only names from users can need more.
const MAX_TEXT_LINES: usize = 4;

/// How much wider bold letters are than [`width`] estimates.
const BOLD_WIDTH_FACTOR: f64 = 1.1;

/// The largest value in a plot, beyond any measurement. Larger ones are drawn and written as this
/// value.
const MAX_VALUE: f64 = 1e12;

/// The maximum length of a file name without hash and extension. With them, it fits any file
/// system.
const SLUG_CHARS: usize = 120;

/// Returns a number that can be drawn, or `None` for NaN and infinity. Clamps numbers beyond any
/// measurement, so that sums cannot overflow.
pub(super) fn finite(value: f64) -> Option<f64> {
    if !value.is_finite() {
        return None;
    }
    Some(value.clamp(-MAX_VALUE, MAX_VALUE))
}

/// Estimates the width of a text in the plot's units. The reader's font is unknown; the estimate is
/// based on DejaVu Sans, the widest of the common fonts, and so is usually too large.
pub(super) fn width(text: &str) -> f64 {
    let em = |c: char| match c {
        'i' | 'j' | 'l' | '.' | ',' | '\'' | ':' | ';' | '|' | ' ' | '!' => 0.33,
        'f' | 'r' | 't' | '(' | ')' | '[' | ']' | '-' | '/' => 0.42,
        '†' => 0.5,
        'm' | 'w' | 'M' | 'W' | '%' | '@' | '…' | '×' | '—' | '>' | '<' | '=' | '+' | '△' => {
            0.98
        }
        'A'..='Z' => 0.74,
        ' '..='~' => 0.64,
        // Letters of other scripts can be as wide as they are high.
        _ => 1.1,
    };
    text.chars().map(em).sum::<f64>() * FONT_SIZE
}

/// Shortens a text that is wider than `max_width`, and ends it with `…`. Line breaks and characters
/// that XML does not allow become spaces.
pub(super) fn fit(text: &str, max_width: f64) -> String {
    let clean = |c: char| if is_unprintable(c) { ' ' } else { c };
    // No label can show 400 characters. Cut early, because the loop below measures the text again
    // for each character that it removes.
    let mut short: String = text.chars().take(400).map(clean).collect();
    let is_uncut = short.chars().count() == text.chars().count();
    if is_uncut && width(&short) <= max_width {
        return short;
    }
    while !short.is_empty() && width(&short) + width("…") > max_width {
        short.pop();
    }
    short.truncate(short.trim_end().len());
    short + "…"
}

/// Like [`fit`], but different names stay different. Names that would be cut to the same text lose
/// their common start instead. If that does not help, they get their position as a number.
pub(super) fn fit_distinct(names: &[String], max_width: f64) -> Vec<String> {
    let mut fitted: Vec<String> = names.iter().map(|name| fit(name, max_width)).collect();
    for clash in clashes(names, &fitted) {
        let shared = common_prefix(names, &clash);
        // The word in which the names differ stays whole, unless it is long.
        let word_start = shared.rfind(|c: char| !c.is_alphanumeric());
        let word_start = word_start.filter(|start| width(&shared[*start..]) < max_width / 2.0);
        for index in clash {
            let rest = &names[index][word_start.unwrap_or(shared.len())..];
            fitted[index] = fit(&format!("…{rest}"), max_width);
        }
    }
    for index in clashes(names, &fitted).concat() {
        fitted[index] = fit(&format!("{}: {}", index + 1, fitted[index]), max_width);
    }
    fitted
}

/// Returns the common prefix of the names at `indexes`. It never includes the last character of the
/// first one.
fn common_prefix<'a>(names: &'a [String], indexes: &[usize]) -> &'a str {
    let first = &names[indexes[0]];
    let mut prefix = "";
    for (end, _) in first.char_indices() {
        let candidate = &first[..end];
        if !indexes
            .iter()
            .all(|&index| names[index].starts_with(candidate))
        {
            break;
        }
        prefix = candidate;
    }
    prefix
}

/// Returns the indexes of each set of different names that read the same once they are `fitted`.
fn clashes(names: &[String], fitted: &[String]) -> Vec<Vec<usize>> {
    let mut groups = grouped_by(0..names.len(), |index| &fitted[*index]);
    groups.retain(|indexes| {
        indexes
            .iter()
            .any(|index| names[*index] != names[indexes[0]])
    });
    groups
}

/// Breaks a label at spaces into lines that are at most `max_width` wide. It is cut if it needs more
/// than [`MAX_TEXT_LINES`].
pub(super) fn wrap(text: &str, max_width: f64, font: FontStyle) -> Vec<String> {
    let max_width = match font {
        FontStyle::Bold => max_width / BOLD_WIDTH_FACTOR,
        _ => max_width,
    };
    let lines = fill_lines(text.split(' '), max_width, MAX_TEXT_LINES);
    lines.iter().map(|line| fit(line, max_width)).collect()
}

/// Like [`wrap`], but never cuts: a description or a note that lacks its end may be false. A word
/// that is wider than a line continues in the next one.
pub(super) fn wrap_whole(text: &str, max_width: f64) -> Vec<String> {
    let words = text.split(|c: char| c == ' ' || is_unprintable(c));
    let pieces = words.flat_map(|word| split_word(word, max_width));
    fill_lines(pieces, max_width, usize::MAX)
}

/// The last of `max_lines` gets all remaining words.
fn fill_lines<'w>(
    words: impl Iterator<Item = &'w str>,
    max_width: f64,
    max_lines: usize,
) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in words.filter(|word| !word.is_empty()) {
        let is_last = lines.len() == max_lines;
        match lines.last_mut() {
            Some(line) if is_last || width(&format!("{line} {word}")) <= max_width => {
                *line += &format!(" {word}");
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

/// Splits a word into pieces that are at most `max_width` wide.
fn split_word(word: &str, max_width: f64) -> Vec<&str> {
    let mut pieces = Vec::new();
    let mut start = 0;
    for (at, c) in word.char_indices() {
        if width(&word[start..at + c.len_utf8()]) > max_width {
            pieces.push(&word[start..at]);
            start = at;
        }
    }
    pieces.push(&word[start..]);
    pieces
}

/// Whether a character is a line break, or one that XML does not allow.
fn is_unprintable(c: char) -> bool {
    c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}')
}

/// Converts a count for computing positions.
pub(super) fn float(count: usize) -> f64 {
    count as f64
}

/// Escapes text for an XML element or attribute.
pub(super) fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            c if is_unprintable(c) => escaped.push(' '),
            c => escaped.push(c),
        }
    }
    escaped
}

/// Formats a number with `decimals` and grouped thousands, for example `12,500` or `−0.25`. Numbers
/// from 1e9 on and below 1e-4 have an exponent, for example `1e12`.
pub(super) fn decimal(value: f64, decimals: usize) -> String {
    let size = value.abs();
    let text = if size >= 1e9 || (size > 0.0 && size < 1e-4) {
        format!("{size:e}")
    } else {
        group(&format!("{size:.decimals$}"))
    };
    // There is no `−0.0`.
    if value < 0.0 && text.contains(|c: char| c.is_ascii_digit() && c != '0') {
        format!("−{text}")
    } else {
        text
    }
}

/// Formats a measurement with three significant digits, for captions and alternative texts. Returns
/// `unknown` for NaN and infinity.
pub(super) fn three_digits(value: f64) -> String {
    match finite(value) {
        None => "unknown".to_owned(),
        Some(value) if value.abs() >= 1e9 => format!("{value:.2e}"),
        Some(value) if value < 0.0 => format!("−{}", crate::number::sig3(-value)),
        Some(value) => crate::number::sig3(value),
    }
}

/// Formats a value and its confidence interval with the digits that they have in tables.
pub(super) fn with_interval(value: f64, interval: Option<(f64, f64)>) -> String {
    let Some((low, high)) = interval else {
        return three_digits(value);
    };
    let [value, low, high] = [value, low, high].map(Number::sig3);
    format!("{value} [{low}, {high}]")
}

/// Lists events for an alternative text, with a space before it. It is empty without events.
pub(super) fn events_sentence(events: Vec<String>, max: usize) -> String {
    text_if(
        !events.is_empty(),
        format!(" Events: {}.", up_to(max, events)),
    )
}

/// Puts a label before a text, unless the label is empty.
pub(super) fn labelled(label: &str, text: &str) -> String {
    match label {
        "" => text.to_owned(),
        label => format!("{label}: {text}"),
    }
}

/// Returns a sentence about the series that a plot leaves out, with a space before it. It is empty
/// if there are none.
pub(super) fn not_drawn(omitted: usize) -> String {
    text_if(omitted > 0, format!(" {omitted} more are not drawn."))
}

/// Converts a name to a file name of lower-case ASCII letters, digits, `_` and dashes. If that
/// changes or shortens the name, a hash of the whole name is appended.
pub(super) fn slug(name: &str) -> String {
    let is_allowed = |c: char| matches!(c, 'a'..='z' | '0'..='9' | '_' | '-');
    if !name.is_empty() && name.len() <= SLUG_CHARS && name.chars().all(is_allowed) {
        return name.to_owned();
    }
    let mut slug = String::new();
    for c in name.chars().take(SLUG_CHARS) {
        match c.to_ascii_lowercase() {
            c if is_allowed(c) && c != '-' => slug.push(c),
            _ if slug.is_empty() || slug.ends_with('-') => {}
            _ => slug.push('-'),
        }
    }
    let slug = match slug.trim_end_matches('-') {
        "" => "plot",
        slug => slug,
    };
    format!("{slug}-{:08x}", fnv1a(name.as_bytes()))
}

/// The 32-bit FNV-1a hash. (Fowler, Noll, Vo and Eastlake, RFC 9923, section 2.) Do not replace it:
/// the names of existing files depend on it.
fn fnv1a(bytes: &[u8]) -> u32 {
    let add = |hash: u32, byte: &u8| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193);
    bytes.iter().fold(0x811c_9dc5, add)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn numbers_are_grouped_and_signed() {
        for (value, decimals, text) in [
            (12_500.0, 0, "12,500"),
            (0.25, 2, "0.25"),
            (-1_000.0, 0, "−1,000"),
            (-0.001, 1, "0.0"),
            (0.0, 0, "0"),
            (1e12, 0, "1e12"),
        ] {
            assert_eq!(decimal(value, decimals), text);
        }
        assert_eq!(three_digits(f64::NAN), "unknown");
        assert_eq!(three_digits(1e300), "1.00e12");
    }

    #[test]
    fn texts_fit_and_are_escaped() {
        assert_eq!(fit("short", 100.0), "short");
        let long = fit(&"wide ".repeat(200), 100.0);
        assert!(long.ends_with('…') && width(&long) <= 100.0);
        assert_eq!(fit("a\nb\u{0}c", 100.0), "a b c");
        assert_eq!(escape("<a & \"b\">"), "&lt;a &amp; &quot;b&quot;&gt;");
    }

    #[test]
    fn a_whole_text_keeps_every_character_within_the_width() {
        let text = format!("{}{}", "many words; ".repeat(40), "ü".repeat(90));
        let lines = wrap_whole(&text, 200.0);
        assert!(lines.iter().all(|line| width(line) <= 200.0), "{lines:?}");
        assert_eq!(lines.concat().replace(' ', ""), text.replace(' ', ""));
    }

    #[test]
    fn different_names_have_different_files() {
        // The test vectors of FNV's authors.
        assert_eq!(fnv1a(b""), 0x811c_9dc5);
        assert_eq!(fnv1a(b"a"), 0xe40c_292c);
        assert_eq!(fnv1a(b"foobar"), 0xbf9c_f968);
        assert_eq!(slug("lag-telegraft-3-a_b-t1"), "lag-telegraft-3-a_b-t1");
        let other = slug("Write-Heavy ×3 / p99");
        assert_eq!(
            other,
            format!(
                "write-heavy-3-p99-{:08x}",
                fnv1a("Write-Heavy ×3 / p99".as_bytes())
            )
        );
        let long = "x".repeat(SLUG_CHARS);
        let mut names = vec![long.clone() + "y", long.clone() + "z", long];
        let short = ["…", "", "-", "a", "A", "a.b", "a b", "a-b", "a_b", "ä", "ö"];
        names.extend(short.map(str::to_owned));
        let slugs: BTreeSet<String> = names.iter().map(|name| slug(name)).collect();
        assert_eq!(slugs.len(), names.len(), "{slugs:?}");
        assert!(slugs.iter().all(|slug| slug.len() <= SLUG_CHARS + 9));
    }
}
