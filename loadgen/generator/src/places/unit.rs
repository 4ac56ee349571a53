//! Finds the unit of a table of round trips in its caption and its first cell.

use std::collections::BTreeSet;

/// What a number without a unit counts.
pub(super) enum BareUnit {
    /// The unit's symbol.
    Known(&'static str),
    /// These words may name a unit, or they name several.
    Doubtful(String),
}

/// Returns the symbol of the unit that a word names without doubt. Several languages share the stems of the long names.
pub(super) fn symbol(word: &str) -> Option<&'static str> {
    let word = word.to_lowercase().replace(['µ', 'μ'], "micro");
    match word.replace('k', "c").as_str() {
        "ms" | "msec" | "msecs" | "millis" => Some("ms"),
        "usec" | "usecs" | "micros" => Some("us"),
        "ns" | "nsec" | "nsecs" | "nanos" => Some("ns"),
        "sec" | "secs" | "seconds" | "secunden" | "secondes" | "segundos" => Some("s"),
        long => [("millise", "ms"), ("microse", "us"), ("nanose", "ns")]
            .into_iter()
            .find_map(|(stem, symbol)| long.contains(stem).then_some(symbol)),
    }
}

/// Returns the unit that these texts name. Without one, numbers count milliseconds, as in nearly all published tables.
pub(super) fn named_in<'a>(texts: impl Iterator<Item = &'a str>) -> BareUnit {
    let (mut certain, mut possible) = (BTreeSet::new(), BTreeSet::new());
    for text in texts {
        if text.contains("(us)") || text.contains("[us]") || text.ends_with("_us") {
            certain.insert("us");
        }
        let words = text.split(|c: char| !c.is_alphanumeric() && !"'’".contains(c));
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        for (at, word) in words.iter().enumerate() {
            let follows_number = at > 0 && words[at - 1].parse::<u64>().is_ok();
            let is_country = *word == "US" && at + 1 < words.len();
            match symbol(word) {
                // `Mean of 60 seconds` says nothing about the cells, but `May 2024 (seconds)` does.
                Some(symbol) if follows_number && symbol != "ms" => possible.insert(symbol),
                Some(symbol) => certain.insert(symbol),
                // These also occur in `Region(s)` and `us-east`.
                None if word.eq_ignore_ascii_case("s") => possible.insert("s"),
                None if word.eq_ignore_ascii_case("us") && !is_country => possible.insert("us"),
                None => false,
            };
        }
    }
    match (Vec::from_iter(certain), Vec::from_iter(possible)) {
        (certain, _) if certain.len() == 1 => BareUnit::Known(certain[0]),
        (certain, possible) if certain.is_empty() && possible.is_empty() => BareUnit::Known("ms"),
        (certain, possible) => BareUnit::Doubtful([certain, possible].concat().join(" or ")),
    }
}
