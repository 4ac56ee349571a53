//! Looks for the texts and the rooms among the unused columns of a file that has no column for them.
//!
//! Such a file would be replayed with one room, or with messages of one size. That is right only if
//! it really lacks the column, so the user must decide about one that looks like it.

use std::collections::{HashMap, HashSet};

use xxhash_rust::xxh3::xxh3_64;

use super::layout::{ColumnProblem, Layout};
use super::{Columns, Meaning, time};
use crate::csv_reader::{RawRow, normal_name, truncated};

/// The most rows and columns that are examined, which bounds the memory.
const MAX_ROWS: usize = 10_000;
const MAX_COLUMNS: usize = 100;
/// A longer value is neither a name, nor an id, nor a browser's description.
const MAX_LABEL_BYTES: usize = 200;
/// So many different phrases are free text, even if each of them repeats.
const MANY_PHRASES: usize = 100;

/// Words in the names of columns that classify messages, and do not say where they were sent.
/// So does every word that ends with `type`.
const CATEGORY_WORDS: &str = "kind status state event action role lang language locale platform device \
                              client sentiment emotion label media reply year month week weekday day hour minute \
                              period";
/// Words in the name of a column whose small numbers may be rooms. Other numbers are counts, such
/// as those of likes.
const ROOM_NUMBER_WORDS: &str =
    "chat conversation group stream thread topic team server guild space";
const BOOLEANS: &str = "true false yes no y n t f";
/// What R, pandas and databases write for an empty cell.
const MISSING_VALUES: &str = "na n/a nan null none";
/// A number of this size is an id, and not a count.
const MIN_ID: u128 = 100_000;

/// The values in the unused columns of the first sends.
pub(super) struct UnusedColumns {
    lacks_text: bool,
    lacks_room: bool,
    rows: usize,
    columns: Vec<ColumnValues>,
}

#[derive(Default)]
struct ColumnValues {
    position: usize,
    name: String,
    /// The number of cells that are not empty. The next four fields count some of these.
    filled: usize,
    phrases: usize,
    long_values: usize,
    small_integers: usize,
    /// Times, fractions, booleans, URLs and JSON.
    non_names: usize,
    /// The hashes of the values.
    distinct: HashSet<u64>,
    first_value_by_user: HashMap<u32, u64>,
    /// Whether some user has two different values.
    varies_within_user: bool,
}

impl UnusedColumns {
    /// Returns `None` if the text and the room each have a column, or the user has chosen none.
    pub(super) fn new(layout: &Layout, chosen: &Columns) -> Option<UnusedColumns> {
        let lacks =
            |meaning| layout.position(meaning).is_none() && !chosen.names.contains_key(&meaning);
        let lacks_text = lacks(Meaning::Text) && layout.position(Meaning::Size).is_none();
        let lacks_room = lacks(Meaning::Room);
        if !lacks_text && !lacks_room {
            return None;
        }
        let columns = layout.unknown_columns().take(MAX_COLUMNS);
        let columns = columns.map(|(position, name)| ColumnValues {
            position,
            name: truncated(name),
            ..ColumnValues::default()
        });
        Some(UnusedColumns {
            lacks_text,
            lacks_room,
            rows: 0,
            columns: columns.collect(),
        })
    }

    /// Adds the row of a send by the user with this number.
    pub(super) fn add(&mut self, row: &RawRow<'_>, user: u32) {
        if self.rows == MAX_ROWS {
            return;
        }
        self.rows += 1;
        for column in &mut self.columns {
            column.add(row.text(column.position).trim(), user);
        }
    }

    /// Returns the first column that looks like the missing room, and the first like the text.
    pub(super) fn problems(&self) -> Vec<ColumnProblem> {
        let mostly_filled = || {
            let columns = self.columns.iter();
            columns.filter(|column| column.filled * 2 > self.rows)
        };
        let mut problems = Vec::new();
        if self.lacks_room
            && let Some(column) = mostly_filled().find(|column| column.may_be_room())
        {
            problems.push(ColumnProblem::PossibleRoom(column.name.clone()));
        }
        if self.lacks_text
            && let Some(column) = mostly_filled().find(|column| column.is_free_text())
        {
            problems.push(ColumnProblem::PossibleText(column.name.clone()));
        }
        problems
    }
}

impl ColumnValues {
    fn add(&mut self, value: &str, user: u32) {
        if value.is_empty() || is_listed(MISSING_VALUES, value) {
            return;
        }
        self.filled += 1;
        let hash = xxh3_64(value.as_bytes());
        self.distinct.insert(hash);
        self.varies_within_user |= *self.first_value_by_user.entry(user).or_insert(hash) != hash;
        let has_space = value.contains(char::is_whitespace);
        if let Ok(integer) = value.parse::<i128>() {
            self.small_integers += usize::from(integer.unsigned_abs() < MIN_ID);
        } else if value.replace(',', ".").parse::<f64>().is_ok()
            || time::is_time(value)
            || is_listed(BOOLEANS, value)
            || value.contains("://") && !has_space
            || value.starts_with(['{', '[']) && value.ends_with(['}', ']'])
        {
            self.non_names += 1;
        } else {
            // Chinese and Japanese have no spaces between words.
            self.phrases += usize::from(has_space || !value.is_ascii());
            self.long_values += usize::from(value.len() > MAX_LABEL_BYTES);
        }
    }

    fn is_most(&self, count: usize) -> bool {
        count * 2 > self.filled
    }

    fn is_free_text(&self) -> bool {
        let is_diverse = self.is_most(self.distinct.len()) || self.distinct.len() >= MANY_PHRASES;
        // If no user has two rows, the column may have anything, and not only their full names.
        let describes_user =
            !self.varies_within_user && self.first_value_by_user.len() < self.filled;
        // In a lively chat, most messages are single words.
        let has_phrases = self.phrases * 4 > self.filled;
        self.is_most(self.long_values) || has_phrases && is_diverse && !describes_user
    }

    fn may_be_room(&self) -> bool {
        let name = normal_name(&self.name);
        let words = words(&self.name);
        let is_count = self.is_most(self.small_integers)
            && words.last().is_none_or(|word| word != "id")
            && !ROOM_NUMBER_WORDS.split(' ').any(|word| name.contains(word));
        let is_category = words
            .iter()
            .any(|word| is_listed(CATEGORY_WORDS, word) || word.ends_with("type"));
        self.varies_within_user
            && !self.is_most(self.distinct.len())
            && !self.is_most(self.non_names)
            && !self.is_free_text()
            && !is_count
            && !is_category
    }
}

/// Splits a name like `reply_to` or `DayOfWeek` into its words, in lower case.
fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(letter);
    }
    let words = spaced.split(|letter: char| !letter.is_alphanumeric());
    let words = words.filter(|word| !word.is_empty());
    words.map(str::to_lowercase).collect()
}

fn is_listed(list: &str, word: &str) -> bool {
    let mut listed = list.split_whitespace();
    listed.any(|other| other.eq_ignore_ascii_case(word))
}
