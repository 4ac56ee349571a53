//! Finds the unit of a table of round trips, and whether it lists one-way delays, from its caption
//! and its first cell.

use std::collections::BTreeSet;

/// Word stems that show that a heading is about times.
const TIME_WORDS: [&str; 6] = ["rtt", "latenc", "ping", "time", "trip", "delay"];

/// Terms for a one-way delay, each written without its hyphens and spaces.
const ONE_WAY_WORDS: &str = "oneway 1way onedirection unidirection halfrtt halfround rtt/2";

/// The unit of the numbers that are written without one.
pub(super) enum DefaultUnit {
    /// The unit's symbol.
    Known(&'static str),
    /// The unit is uncertain. The text lists the candidates for an error message, such as
    /// `s or us`.
    Ambiguous(String),
}

/// Returns the symbol of the unit that a word names without doubt. Several languages share the
/// stems of the long names.
pub fn symbol(word: &str) -> Option<&'static str> {
    let word = word.to_lowercase().replace(['µ', 'μ'], "micro");
    match word.replace('k', "c").as_str() {
        "ms" | "msec" | "msecs" | "millis" => Some("ms"),
        "usec" | "usecs" => Some("us"),
        name if name.ends_with("micros") => Some("us"),
        "ns" | "nsec" | "nsecs" | "nanos" => Some("ns"),
        "sec" | "secs" | "seconds" | "secunden" | "secondes" | "segundos" => Some("s"),
        name if name.contains("millise") => Some("ms"),
        name if name.contains("microse") => Some("us"),
        name if name.contains("nanose") => Some("ns"),
        _ => None,
    }
}

/// Whether a text speaks of one-way delays.
pub(super) fn is_one_way(text: &str) -> bool {
    let text = text.to_lowercase();
    let words: Vec<&str> = text
        .split(|c: char| !c.is_alphanumeric() && c != '/')
        .collect();
    let joined = words.concat();
    words.contains(&"owd") || ONE_WAY_WORDS.split(' ').any(|term| joined.contains(term))
}

/// Returns the unit that these texts name. Without one, numbers count milliseconds, as in nearly
/// all published tables.
pub(super) fn named_in<'a>(texts: impl Iterator<Item = &'a str>) -> DefaultUnit {
    let mut certain = BTreeSet::new();
    let mut possible = BTreeSet::new();
    for text in texts {
        let lower = text.to_lowercase();
        let is_about_time = TIME_WORDS.iter().any(|word| lower.contains(word));
        let ends_with_us = text.ends_with("_us") || text.ends_with("Us");
        let has_bracketed_us = text.contains("(us)") || text.contains("[us]");
        if text == "us" || has_bracketed_us || (ends_with_us && is_about_time) {
            certain.insert("us");
        }
        let words = text.split(|c: char| !c.is_alphanumeric() && !"'’".contains(c));
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        for (index, word) in words.iter().enumerate() {
            let before = if index == 0 { "" } else { words[index - 1] };
            let is_last = index + 1 == words.len();
            // `With microsecond precision` and `Mean of 60 seconds` say nothing about the cells.
            let is_bracketed = ['(', '[']
                .iter()
                .any(|bracket| text.contains(&format!("{bracket}{word}")));
            let ends_short_heading = is_last && index < 3 && !before.ends_with(char::is_numeric);
            let is_label = before.eq_ignore_ascii_case("in") || is_bracketed || ends_short_heading;
            // A unit's symbol before a number is part of a name, as in `in ns-3` and `in Sec. 5`.
            let is_name = words
                .get(index + 1)
                .is_some_and(|next| next.parse::<u8>().is_ok())
                && !text.contains(&format!("{word})"));
            let unit = match symbol(word) {
                // The prefix may be a word of its own, as in `milli seconds`.
                Some("s") => symbol(&format!("{before}{word}")).or(Some("s")),
                other => other,
            };
            // `us` also occurs in `us-east` and `US regions`, and `s` in `Region(s)`.
            let may_be_us = match *word {
                "us" => !text.contains("us-"),
                "US" => is_last && is_about_time,
                _ => false,
            };
            match unit {
                Some(unit) if is_label && !is_name => {
                    certain.insert(unit);
                }
                Some(unit) if unit != "ms" => {
                    possible.insert(unit);
                }
                None if may_be_us => {
                    possible.insert("us");
                }
                None if word.eq_ignore_ascii_case("s") => {
                    possible.insert("s");
                }
                _ => {}
            }
        }
    }
    let candidates: Vec<&str> = certain.union(&possible).copied().collect();
    match certain.first() {
        Some(unit) if certain.len() == 1 => DefaultUnit::Known(unit),
        _ if candidates.is_empty() => DefaultUnit::Known("ms"),
        _ => DefaultUnit::Ambiguous(candidates.join(" or ")),
    }
}
