//! Text helpers: makes untrusted text safe to print, and formats counts for messages.

/// Returns text from a file as one line that is safe to print. Tabs and line breaks become spaces.
/// Other control characters, which a terminal could interpret, become U+FFFD.
pub fn printable(text: &str) -> String {
    let characters = text.chars().map(|character| match character {
        '\t' | '\n' | '\r' => ' ',
        _ if character.is_control() => char::REPLACEMENT_CHARACTER,
        _ => character,
    });
    characters.collect()
}

/// Returns the beginning of a response as one line that is safe to print.
pub fn excerpt(body: &[u8]) -> String {
    const MAX_BYTES: usize = 400;
    let text = String::from_utf8_lossy(&body[..body.len().min(MAX_BYTES)]);
    let ellipsis = if body.len() > MAX_BYTES { "…" } else { "" };
    printable(text.trim()) + ellipsis
}

/// Returns an error message for a character that only looks like TOML, such as a typographic
/// quotation mark from a word processor or web page. Characters in quotes and comments are ignored.
pub(crate) fn look_alike(line: &str) -> Option<String> {
    if line.starts_with("```") {
        return Some("``` belongs to Markdown: remove the line".to_owned());
    }
    let mut quote: Option<char> = None;
    for character in line.chars() {
        if quote.is_some() {
            if quote == Some(character) {
                quote = None;
            }
            continue;
        }
        let (description, replacement) = match character {
            '"' | '\'' => {
                quote = Some(character);
                continue;
            }
            '#' => return None,
            '“' | '”' | '„' | '‟' | '«' | '»' | '‘' | '’' | '‚' | '″' => {
                ("a typographic quotation mark", "\"")
            }
            '\u{a0}' | '\u{2007}' | '\u{202f}' | '\u{3000}' => {
                ("a no-break space", "a plain space")
            }
            '＝' => ("a wide equals sign", "="),
            '–' | '—' | '−' => ("a dash", "-"),
            _ => continue,
        };
        let shown = if character.is_whitespace() {
            format!("U+{:04X}", u32::from(character))
        } else {
            character.to_string()
        };
        return Some(format!("{shown} is {description}: write {replacement}"));
    }
    None
}

/// Returns a count with its noun in the singular or plural: `1 room`, `1,200 rooms`, `2 processes`.
pub fn counted(count: usize, noun: &str) -> String {
    let ending = match count {
        1 => "",
        _ if noun.ends_with('s') => "es",
        _ => "s",
    };
    format!("{} {noun}{ending}", with_commas(&count.to_string()))
}

/// Rounds `value` to `decimals` places, and drops the zeros at the end of its fraction.
pub(crate) fn with_decimals(value: f64, decimals: usize) -> String {
    let text = format!("{value:.decimals$}");
    if text.contains('.') {
        text.trim_end_matches('0').trim_end_matches('.').to_owned()
    } else {
        text
    }
}

/// Adds commas between the thousands of a number without a sign.
pub fn with_commas(number: &str) -> String {
    let (whole, rest) = number.split_at(number.find('.').unwrap_or(number.len()));
    let mut text = String::new();
    for (index, digit) in whole.chars().enumerate() {
        if index > 0 && (whole.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_have_commas_and_the_plural_of_their_noun() {
        assert_eq!(counted(0, "room"), "0 rooms");
        assert_eq!(counted(1, "process"), "1 process");
        assert_eq!(counted(1_200, "process"), "1,200 processes");
    }

    #[test]
    fn lookalike_characters_are_explained() {
        let message_for = |line| look_alike(line).unwrap_or_default();
        assert_eq!(
            message_for("name = “x”"),
            "“ is a typographic quotation mark: write \""
        );
        assert_eq!(
            message_for("name\u{a0}= 1"),
            "U+00A0 is a no-break space: write a plain space"
        );
        assert_eq!(message_for("name = \"“x”\" # – “"), "");
        assert!(message_for("```toml").contains("Markdown"));
    }
}
