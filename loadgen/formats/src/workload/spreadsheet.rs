//! Keeps users' texts in CSV files from being evaluated by spreadsheets.

use std::collections::HashSet;

use super::trace::MAX_NAME_BYTES;

/// The most bytes that [`names_as_text`] adds to a name: an apostrophe, and a number in
/// parentheses.
const ADDED_BYTES: usize = 16;

/// Whether a spreadsheet keeps the text as text only with an apostrophe before it.
pub fn needs_apostrophe(text: &str) -> bool {
    is_formula(text) || is_date(text)
}

/// Whether a spreadsheet would evaluate the text. Numbers and lone signs are harmless.
fn is_formula(text: &str) -> bool {
    text.starts_with(['=', '+', '-', '@', '\t', '\r'])
        && text.len() > 1
        && text.parse::<f64>().is_err()
}

/// Whether the text has two or three numbers, for example `10/10` or `3-4`.
fn is_date(text: &str) -> bool {
    let parts: Vec<&str> = text.split(['/', '-', '.']).collect();
    let is_date_part =
        |part: &&str| (1..=4).contains(&part.len()) && part.bytes().all(|b| b.is_ascii_digit());
    let is_decimal = text.parse::<f64>().is_ok();
    (2..=3).contains(&parts.len()) && !is_decimal && parts.iter().all(is_date_part)
}

/// Returns the distinct `names` of users or rooms, with an apostrophe where they need one. A name
/// that would then equal another, or be too long to read, ends with a number: `'=1+1 (2)`.
pub fn names_as_text(names: &[String]) -> Vec<String> {
    let mut taken: HashSet<String> = names.iter().cloned().collect();
    let mut number = 1;
    let mut texts = Vec::new();
    for name in names {
        if !needs_apostrophe(name) {
            texts.push(name.clone());
            continue;
        }
        let mut text = format!("'{name}");
        while text.len() > MAX_NAME_BYTES || !taken.insert(text.clone()) {
            number += 1;
            let start = &name[..name.floor_char_boundary(MAX_NAME_BYTES - ADDED_BYTES)];
            text = format!("'{start} ({number})");
        }
        texts.push(text);
    }
    texts
}
