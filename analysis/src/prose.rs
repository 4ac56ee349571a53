//! Builds parts of sentences: enumerations, ranges, optional clauses and capitals.

use crate::lists::{distinct, grouped_by};
use crate::number::spread;

/// Joins the items as in `a, b and c`.
pub(crate) fn listed(items: impl IntoIterator<Item = impl ToString>, conjunction: &str) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    match items.as_slice() {
        [] => String::new(),
        [one] => one.clone(),
        [head @ .., last] => format!("{} {conjunction} {last}", head.join(", ")),
    }
}

/// Joins the items, and counts equal ones: `2 × a + b`.
pub(crate) fn tally(items: impl Iterator<Item = String>) -> String {
    let names = grouped_by(items, String::clone)
        .into_iter()
        .map(|same| text_if(same.len() > 1, format!("{} × ", same.len())) + &same[0]);
    join_non_empty(names, " + ")
}

/// Returns `1.20 to 3.40`, or one number if the least and the greatest value read the same. `None`
/// without values.
pub(crate) fn span(
    values: impl IntoIterator<Item = f64>,
    digits: impl Fn(f64) -> String,
) -> Option<String> {
    let found = spread(values)?;
    Some(distinct([found.min, found.max].map(digits)).join(" to "))
}

/// Returns `text` if `is_wanted`, and else an empty text.
pub(crate) fn text_if(is_wanted: bool, text: impl Into<String>) -> String {
    if is_wanted {
        text.into()
    } else {
        String::new()
    }
}

/// Joins the parts that are not empty.
pub(crate) fn join_non_empty(parts: impl IntoIterator<Item = String>, separator: &str) -> String {
    let filled: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    filled.join(separator)
}

/// For example `3 of 20 runs`, or `the only run`.
pub(crate) fn some_of(some: usize, all: usize, noun: &str) -> String {
    match (some, all) {
        (1, 1) => format!("the only {noun}"),
        _ => format!("{some} of {all} {noun}s"),
    }
}

/// Starts a sentence with a capital letter.
pub(crate) fn capitalized(text: &str) -> String {
    let mut chars = text.chars();
    match chars.next() {
        Some(first) => first.to_uppercase().collect::<String>() + chars.as_str(),
        None => String::new(),
    }
}

/// Continues a sentence with `text`. An acronym keeps its capitals.
pub(crate) fn uncapitalized(text: &str) -> String {
    let mut chars = text.chars();
    match chars.next() {
        Some(first) if !chars.as_str().starts_with(char::is_uppercase) => {
            first.to_lowercase().collect::<String>() + chars.as_str()
        }
        _ => text.to_owned(),
    }
}

/// Lists the first `max` names, and counts the others: `a; b; and 3 more`.
pub(crate) fn up_to(max: usize, mut names: Vec<String>) -> String {
    if names.len() > max {
        let others = names.split_off(max).len();
        names.push(format!("and {others} more"));
    }
    join_non_empty(names, "; ")
}
