//! Texts with placeholders such as `{listen}`. Other braces stay as they are, so that JSON and
//! `${HOME}` can be arguments.

use std::ffi::{OsStr, OsString};

/// Returns the names of the placeholders in `text`.
pub fn placeholders(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let Placeholder { name, rest, .. } = first_placeholder(text)?;
        text = rest;
        Some(name)
    })
}

/// Replaces the placeholders in `text`. Braces in the values stay text.
///
/// # Panics
/// If `values` lacks one of the placeholders.
pub fn fill(mut text: &str, values: &[(&str, &OsStr)]) -> OsString {
    let mut filled = OsString::new();
    while let Some(Placeholder { before, name, rest }) = first_placeholder(text) {
        let entry = values.iter().find(|(known, _)| *known == name);
        let (_, value) = entry.expect("the file has only known placeholders");
        filled.push(before);
        filled.push(value);
        text = rest;
    }
    filled.push(text);
    filled
}

/// A placeholder's name, with the text on either side of its braces.
struct Placeholder<'a> {
    before: &'a str,
    name: &'a str,
    rest: &'a str,
}

fn first_placeholder(text: &str) -> Option<Placeholder<'_>> {
    text.match_indices('{').find_map(|(open, _)| {
        let (name, rest) = text[open + 1..].split_once('}')?;
        let is_name_char = |c: char| c.is_ascii_alphabetic() || matches!(c, '_' | '-');
        let is_name = !name.is_empty() && name.chars().all(is_name_char);
        let before = &text[..open];
        if !is_name || before.ends_with('$') {
            return None;
        }
        Some(Placeholder { before, name, rest })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_in_braces_are_replaced() {
        let values = [("id", OsStr::new("1")), ("dir", OsStr::new("/a {id}"))];
        for (text, filled) in [
            ("--id={id}", "--id=1"),
            ("{dir}/{id}.db", "/a {id}/1.db"),
            (r#"{"id":{id}}"#, r#"{"id":1}"#),
            ("${id} {} {1} {id", "${id} {} {1} {id"),
        ] {
            assert_eq!(fill(text, &values), filled);
        }
        let names: Vec<&str> = placeholders("{a}${b}{c-d}").collect();
        assert_eq!(names, ["a", "c-d"]);
    }
}
