//! The words that distinguish metrics with one meaning, such as `read` in `p99_read_ms`.

use std::ops::Deref;

/// The qualifiers in a metric's name. As a text, they are what a heading shows. They may be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Series {
    words: String,
    heading: String,
}

impl Series {
    /// The `words` are those of the column `name`, with spaces between them.
    pub(crate) fn new(words: String, name: &str) -> Series {
        let mut heading = String::new();
        for word in words.split(' ') {
            // A word ends after its digits, as in `p99ms`. But a reader knows `e2e` as one word.
            let last = heading.chars().next_back();
            let continues_word = last.filter(char::is_ascii_digit).is_some_and(|digit| {
                let joined = format!("{digit}{word}");
                name.contains(&joined) || name.contains(&joined.to_uppercase())
            });
            if last.is_some() && !continues_word {
                heading.push(' ');
            }
            heading.push_str(word);
        }
        Series { words, heading }
    }

    /// Returns the words from which keys are made: `e2 e` for the heading `e2e`.
    pub fn key_words(&self) -> &str {
        &self.words
    }
}

impl Deref for Series {
    type Target = str;

    fn deref(&self) -> &str {
        &self.heading
    }
}
