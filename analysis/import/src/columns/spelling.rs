//! Tells labels that are numbers from names that only look like numbers, such as versions.

use std::collections::HashMap;
use std::iter::zip;

use crate::columns::column::Column;

/// Whether reading the labels as numbers would lose something that was typed.
pub(crate) fn has_number_like_names(column: &Column) -> bool {
    let mut spellings = HashMap::new();
    for (text, number) in zip(&column.texts, &column.numbers) {
        let Some(number) = number else {
            continue;
        };
        let first_spelling = *spellings.entry(number.to_bits()).or_insert(text);
        if first_spelling != text {
            return true;
        }
    }
    let labels: Vec<&str> = spellings.into_values().map(String::as_str).collect();
    let has_hash = column.texts.iter().any(|text| has_bare_exponent(text))
        && !column.texts.iter().all(|text| has_bare_exponent(text));
    has_hash
        || labels.iter().any(|label| has_leading_zero(label))
        || has_zero_beside_shorter_decimals(&labels, '.')
        || has_zero_beside_shorter_decimals(&labels, ',')
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn has_leading_zero(label: &str) -> bool {
    matches!(label.as_bytes(), [b'0', b'0'..=b'9', ..])
}

/// Programs write an exponent with a sign or a fraction, unlike the commit `9921e10`.
fn has_bare_exponent(label: &str) -> bool {
    label
        .split_once(['e', 'E'])
        .is_some_and(|(before, after)| is_digits(before) && is_digits(after))
}

/// Whether a trailing zero is significant, as in version `3.10` beside `3.9`.
fn has_zero_beside_shorter_decimals(labels: &[&str], mark: char) -> bool {
    let mut fractions = labels
        .iter()
        .filter_map(|label| label.split_once(mark))
        .map(|(_, fraction)| fraction)
        .filter(|fraction| is_digits(fraction));
    let shortest = fractions.clone().map(str::len).min().unwrap_or(0);
    fractions.any(|fraction| fraction.ends_with('0') && fraction.len() > shortest)
}

/// Whether labels such as `0.5` and `0.10` have one order as versions, and another as numbers.
pub(crate) fn has_two_orders(labels: &[String]) -> bool {
    let mut decimals: Vec<&String> = labels.iter().collect();
    decimals.retain(|label| label.contains(['.', ',']));
    decimals.sort_by_cached_key(|label| natural_key(label));
    let mut pairs = decimals.windows(2);
    pairs.any(|pair| has_greater_number(pair[0], pair[1]))
}

/// Whether two labels differ only in one number, and that of the first is greater.
fn has_greater_number(one: &str, other: &str) -> bool {
    let number = |label: &str| {
        let digits = label.trim_matches(|c: char| !c.is_ascii_digit());
        digits.replace(',', ".").parse::<f64>().ok()
    };
    let has_same_words = one.replace(char::is_numeric, "") == other.replace(char::is_numeric, "");
    has_same_words && number(other).is_some() && number(one) > number(other)
}

/// Returns a sort key in which runs of digits compare by their value: `3.9` is before `3.10`.
pub(crate) fn natural_key(label: &str) -> Vec<(usize, &[u8])> {
    let mut key = Vec::new();
    let is_same_kind = |one: &u8, next: &u8| one.is_ascii_digit() == next.is_ascii_digit();
    for run in label.as_bytes().chunk_by(is_same_kind) {
        if run[0].is_ascii_digit() {
            let zeros = run.iter().take_while(|digit| **digit == b'0').count();
            key.push((run.len() - zeros, &run[zeros..]));
        } else {
            key.push((usize::MAX, run));
        }
    }
    key
}
