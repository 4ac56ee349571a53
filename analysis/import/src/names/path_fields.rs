//! Splits a path into words and named numbers. A number gets a name only if no other word can
//! claim it: in `raft_10_writers_2_readers`, there may be 10 writers or 2.

use std::path::Path;

use crate::names::run_names;
use crate::names::words::{Meaning, Words, unit};

const SEPARATORS: [char; 4] = ['_', '-', ' ', '='];

/// A part of a path.
#[derive(PartialEq)]
pub(crate) struct Field {
    pub(crate) text: String,
    pub(crate) setting: Option<NamedNumber>,
}

/// A setting in a path, such as `nodes3`.
#[derive(Clone, PartialEq)]
pub(crate) struct NamedNumber {
    pub(crate) name: String,
    pub(crate) number: String,
}

struct Token<'p> {
    text: &'p str,
    /// The separator after it.
    separator: &'p str,
}

/// What helps to tell which word a number belongs to.
#[derive(Clone, Copy)]
pub(crate) struct Hints {
    /// Whether the numbers after a word such as `run` count up like trials, over all paths.
    pub(crate) after_trial_word: bool,
    /// Whether the last numbers of all paths do.
    pub(crate) at_end: bool,
    /// Whether the settings of `bench` claim their numbers. If not, they stay in the column `file`.
    pub(crate) knows_bench_settings: bool,
}

pub(crate) fn split(path: &Path, hints: Hints) -> Vec<Field> {
    let mut fields = Vec::new();
    for component in path.with_extension("").iter().filter(|name| *name != ".") {
        let component = component.to_string_lossy();
        let tokens: Vec<Token<'_>> = component
            .split_inclusive(SEPARATORS)
            .map(Token::new)
            .collect();
        let mut rest = &tokens[..];
        // In `10_write_threads_2_read_threads`, a name of several words follows its number.
        let mut may_be_in_name = false;
        while !rest.is_empty() {
            if let Some(length) = claim_length(rest, hints) {
                // As with any other name, the last word names the column.
                let (qualifiers, pair) = rest[..length].split_at(length - 2);
                fields.extend(qualifiers.chunks(1).map(text_field));
                fields.push(setting_field(pair));
                rest = &rest[length..];
                continue;
            }
            let (chain, after_chain) = rest.split_at(chain_length(rest));
            if may_have_fraction(chain, after_chain) {
                fields.push(text_field(&rest[..=chain.len()]));
                rest = &after_chain[1..];
                continue;
            } else if may_be_in_name && chain[0].is_word() && !chain[0].names_next_number() {
                fields.push(text_field(chain));
            } else {
                fields.extend(read_chain(chain, hints));
            }
            may_be_in_name |=
                matches!(chain, [first, .., last] if last.is_word() && !first.is_setting());
            rest = after_chain;
        }
    }
    fields
}

/// If the tokens begin with a setting of `bench` and a value, returns the position of the value.
fn bench_value_position(tokens: &[Token<'_>], hints: Hints) -> Option<usize> {
    let words: Vec<&str> = tokens.iter().map(|token| token.text).collect();
    let (_, name_length) = run_names::leading_setting(&words)?;
    hints.knows_bench_settings.then_some(name_length)
}

/// Returns the length of a leading setting of `bench` with its number, unless the next token may
/// belong to that number.
fn claim_length(tokens: &[Token<'_>], hints: Hints) -> Option<usize> {
    let position = bench_value_position(tokens, hints)?;
    let after = &tokens[position + 1..];
    let has_rival = after.first().is_some_and(|next| {
        let has_own_value =
            next.names_next_number() || bench_value_position(after, hints).is_some();
        next.is_number() || next.is_word() && !has_own_value
    });
    (tokens[position].is_number() && !has_rival).then_some(position + 1)
}

/// `loss_0_5` may be a loss of 0.5. Nodes and trials have no fractions.
fn may_have_fraction(chain: &[Token<'_>], after: &[Token<'_>]) -> bool {
    let [.., name, number] = chain else {
        return false;
    };
    is_plain_number(number.text)
        && after.first().is_some_and(Token::is_number)
        && !name.is_setting()
        && !name.is_trial()
}

/// Returns the length of the leading chain: the tokens in which words and numbers alternate.
fn chain_length(tokens: &[Token<'_>]) -> usize {
    let continues = |at: usize| {
        let begins_pair =
            tokens.get(at + 1).is_some_and(Token::is_number) && tokens[at].names_next_number();
        let follows_pair = at == 2 && tokens[0].separator == "=";
        let number_follows_word = tokens[at - 1].is_word() && tokens[at].is_number();
        let word_follows_number = tokens[at - 1].is_number() && tokens[at].is_word();
        number_follows_word || (word_follows_number && !begins_pair && !follows_pair)
    };
    (1..tokens.len())
        .find(|at| !continues(*at))
        .unwrap_or(tokens.len())
}

fn read_chain(chain: &[Token<'_>], hints: Hints) -> Vec<Field> {
    let last = chain.len() - 1;
    if chain.len() <= 2 || chain.len().is_multiple_of(2) && is_in_pairs(chain, hints) {
        return chain.chunks(2).map(setting_field).collect();
    }
    if chain[0].is_word() && chain[last].is_word() {
        let is_claimed = last == 2 && bench_value_position(chain, hints).is_some();
        // One word is left over, at the start or at the end.
        if has_only_settings(&chain[1..]) && !chain[0].is_setting() {
            return [text_field(&chain[..1])]
                .into_iter()
                .chain(chain[1..].chunks(2).map(setting_field))
                .collect();
        } else if (is_claimed || has_only_settings(&chain[..last]))
            && !chain[last].may_name_number()
        {
            return chain.chunks(2).map(setting_field).collect();
        }
    }
    vec![text_field(chain)]
}

/// Whether equally many words and numbers are pairs. In `raft_10_writers_1` they may not be,
/// because a trial's number needs no name.
fn is_in_pairs(chain: &[Token<'_>], hints: Hints) -> bool {
    let outer_word = if chain[0].is_word() {
        &chain[0]
    } else {
        &chain[chain.len() - 1]
    };
    let is_punctuated = chain.chunks(2).all(|pair| {
        pair[0].separator == chain[0].separator && pair[1].separator != chain[0].separator
    });
    if is_punctuated || outer_word.is_setting() {
        true
    } else if outer_word.is_trial() {
        hints.after_trial_word
    } else if bench_value_position(chain, hints).is_some() {
        // `reads_8_threads_1` may be the first trial with 8 threads.
        !(chain[2].is_setting() && hints.at_end)
    } else {
        chain[0].is_word() && !chain[2].is_setting() && !hints.at_end
    }
}

fn has_only_settings(tokens: &[Token<'_>]) -> bool {
    tokens
        .iter()
        .all(|token| token.is_number() || token.is_setting())
}

fn text_field(tokens: &[Token<'_>]) -> Field {
    let texts: Vec<&str> = tokens.iter().map(|token| token.text).collect();
    Field {
        text: texts.join("-"),
        setting: None,
    }
}

/// Reads tokens with one number, such as `3nodes` or `rtt_20ms`, whose letters are its name.
fn setting_field(tokens: &[Token<'_>]) -> Field {
    let text: String = tokens
        .iter()
        .map(|token| token.text.to_lowercase())
        .collect();
    let number = text.trim_matches(char::is_alphabetic);
    let name = text.replacen(number, "_", 1).trim_matches('_').to_owned();
    let mut field = text_field(tokens);
    if is_plain_number(number) && !name.is_empty() {
        field.setting = Some(NamedNumber {
            name,
            number: number.to_owned(),
        });
    }
    field
}

fn is_plain_number(text: &str) -> bool {
    text.starts_with(char::is_numeric) && text.parse::<f64>().is_ok()
}

impl<'p> Token<'p> {
    fn new(piece: &'p str) -> Token<'p> {
        let (text, separator) = piece.split_at(piece.trim_end_matches(SEPARATORS).len());
        Token { text, separator }
    }

    fn is_word(&self) -> bool {
        !self.text.is_empty() && self.text.chars().all(char::is_alphabetic)
    }

    /// Whether the token is a number, with or without a unit of time.
    fn is_number(&self) -> bool {
        let digits = self.text.trim_end_matches(char::is_alphabetic);
        let letters = &self.text[digits.len()..];
        is_plain_number(digits) && (letters.is_empty() || unit(letters).is_some())
    }

    fn is_trial(&self) -> bool {
        Words::split(self.text).meaning() == Some(Meaning::Trial)
    }

    /// Whether this word can only name the following number, as in `run_1` and `w=10`.
    fn names_next_number(&self) -> bool {
        self.is_trial() || self.separator == "="
    }

    fn is_setting(&self) -> bool {
        Words::split(self.text).is_setting()
    }

    fn may_name_number(&self) -> bool {
        let words = Words::split(self.text);
        words.is_setting() || words.suggests_setting() || words.is_rate()
    }
}
