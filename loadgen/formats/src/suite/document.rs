//! A TOML file as tables and values that know their key and their position in the text.
//!
//! `toml` parses the file and supplies the positions. The values are read here rather than with
//! `serde`, so that an error can name the key with its tables, the line, what is allowed and the
//! nearest known key. `serde` would report an error in `[arrival]` without its line, because
//! `model` decides there what the other keys mean.

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

use strum::VariantNames;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::workload::names::did_you_mean;
use crate::workload::units::{
    ValueError, duration_text, parse_count, parse_duration, parse_fraction, parse_number,
    parse_size,
};

/// An error at a position in the text.
#[derive(Debug)]
pub(super) struct Invalid {
    /// The byte offset of the error in the text.
    pub(super) offset: usize,
    /// What is wrong, and what is allowed.
    pub(super) message: String,
}

/// A table: the whole file, or a table in it.
pub(super) struct Table<'a> {
    /// The table's full dotted key, as `workload.mine`; empty for the whole file.
    path: String,
    /// The byte offset of its start.
    pub(super) offset: usize,
    entries: &'a DeTable<'a>,
}

impl<'a> Table<'a> {
    /// Returns the table that is the whole file.
    pub(super) fn root(document: &'a Spanned<DeTable<'a>>) -> Table<'a> {
        Table {
            path: String::new(),
            offset: 0,
            entries: document.get_ref(),
        }
    }

    /// Returns an error about the table as a whole.
    pub(super) fn invalid(&self, message: impl Into<String>) -> Invalid {
        Invalid {
            offset: self.offset,
            message: message.into(),
        }
    }

    /// Returns its keys with their byte offsets, in alphabetical order.
    pub(super) fn keys(&self) -> impl Iterator<Item = (&'a str, usize)> + use<'a> {
        let keys = self.entries.keys();
        keys.map(|key| (key.get_ref().as_ref(), key.span().start))
    }

    /// Returns its keys with their values, in alphabetical order.
    pub(super) fn items(&self) -> impl Iterator<Item = (&'a str, Item<'a>)> + use<'a, '_> {
        let entries = self.entries.iter();
        entries.map(|(key, value)| (key.get_ref().as_ref(), self.item(key.get_ref(), value)))
    }

    /// Checks that the table has only keys that are `known`.
    ///
    /// # Errors
    /// The first unknown key in the file, with the known key that is most similar to it.
    pub(super) fn allow_only(&self, known: &[&str]) -> Result<(), Invalid> {
        let unknown = self.keys().filter(|(key, _)| !known.contains(key));
        let Some((key, offset)) = unknown.min_by_key(|(_, offset)| *offset) else {
            return Ok(());
        };
        let suggestion = did_you_mean(key, known.iter().copied());
        let full_stop = if suggestion.is_empty() { "." } else { "" };
        let known = known.join(", ");
        let location = if self.path.is_empty() {
            "here".to_owned()
        } else {
            format!("in [{}]", self.path)
        };
        Err(Invalid {
            offset,
            message: format!(
                "unknown key {key:?}{suggestion}{full_stop} Known {location}: {known}"
            ),
        })
    }

    /// Returns the value of a key, if the table has it.
    pub(super) fn get(&self, key: &str) -> Option<Item<'a>> {
        let value = self.entries.get(key)?;
        Some(self.item(key, value))
    }

    /// Reads the value of a key with `read`, if the table has the key.
    ///
    /// # Errors
    /// Those of `read`.
    pub(super) fn read<T>(
        &self,
        key: &str,
        read: impl FnOnce(&Item<'a>) -> Result<T, Invalid>,
    ) -> Result<Option<T>, Invalid> {
        self.get(key).as_ref().map(read).transpose()
    }

    /// Returns the value of a key that the table must have.
    ///
    /// # Errors
    /// The key is missing. The message shows `example`.
    pub(super) fn required(&self, key: &str, example: &str) -> Result<Item<'a>, Invalid> {
        self.get(key).ok_or_else(|| {
            let location = if self.path.is_empty() {
                String::new()
            } else {
                format!(" in [{}]", self.path)
            };
            self.invalid(format!("missing `{key}`{location}, such as {example}"))
        })
    }

    /// Returns the full dotted path of a key in this table, as `workload.mine.arrival`.
    pub(super) fn path_of(&self, key: &str) -> String {
        if self.path.is_empty() {
            key.to_owned()
        } else {
            format!("{}.{key}", self.path)
        }
    }

    fn item(&self, key: &str, value: &'a Spanned<DeValue<'a>>) -> Item<'a> {
        Item {
            path: self.path_of(key),
            offset: value.span().start,
            value: value.get_ref(),
        }
    }
}

/// A value.
///
/// The methods that read it take texts for their error messages: `expected` describes the type with
/// an example, and `note` follows the bounds.
pub(super) struct Item<'a> {
    /// The item's full key, including those of the enclosing tables. The items of a list have the
    /// list's key.
    path: String,
    /// The byte offset of its start.
    pub(super) offset: usize,
    value: &'a DeValue<'a>,
}

impl<'a> Item<'a> {
    /// Returns an error at this value.
    pub(super) fn invalid(&self, message: impl Into<String>) -> Invalid {
        Invalid {
            offset: self.offset,
            message: message.into(),
        }
    }

    /// Returns an error that begins with the key and the value.
    pub(super) fn invalid_value(&self, reason: impl Display) -> Invalid {
        self.invalid(format!("{} = {}: {reason}", self.path, self.shown()))
    }

    /// Returns the error for a text that cannot be parsed. `error` shows the text itself.
    fn unparsable(&self, error: &ValueError) -> Invalid {
        self.invalid(format!("{}: {error}", self.path))
    }

    /// Returns the error for a value of the wrong type.
    pub(super) fn wrong_type(&self, expected: &str) -> Invalid {
        let message = format!("{} takes {expected}, not {}", self.path, self.shown());
        self.invalid(message)
    }

    /// Returns the value as error messages show it: a long text is cut, a list or table only named.
    fn shown(&self) -> String {
        const MAX_CHARS: usize = 40;
        let truncate = |text: &str| match text.char_indices().nth(MAX_CHARS) {
            Some((end, _)) => format!("{}…", &text[..end]),
            None => text.to_owned(),
        };
        match self.value {
            DeValue::String(text) => format!("{:?}", truncate(text)),
            DeValue::Integer(number) => truncate(&number.to_string()),
            DeValue::Float(number) => truncate(number.as_str()),
            DeValue::Boolean(value) => value.to_string(),
            DeValue::Datetime(_) => "a date".to_owned(),
            DeValue::Array(list) if list.is_empty() => "an empty list".to_owned(),
            DeValue::Array(_) => "a list".to_owned(),
            DeValue::Table(_) => "a table".to_owned(),
        }
    }

    /// Reads a text.
    pub(super) fn text(&self, expected: &str) -> Result<&'a str, Invalid> {
        self.as_text().ok_or_else(|| self.wrong_type(expected))
    }

    /// Returns the text, if the value is one.
    pub(super) fn as_text(&self) -> Option<&'a str> {
        self.value.as_str()
    }

    /// Whether the value has one of the types that a whole number may be written in.
    pub(super) fn is_number_or_text(&self) -> bool {
        self.value.is_integer() || self.value.is_str()
    }

    /// Reads `true` or `false`.
    pub(super) fn flag(&self) -> Result<bool, Invalid> {
        let flag = self.value.as_bool();
        flag.ok_or_else(|| self.wrong_type("true or false, without quotes"))
    }

    /// Whether the value is `[]`.
    pub(super) fn is_empty_list(&self) -> bool {
        matches!(self.value, DeValue::Array(list) if list.is_empty())
    }

    /// Reads a table.
    pub(super) fn table(&self, expected: &str) -> Result<Table<'a>, Invalid> {
        match self.value {
            DeValue::Table(entries) => Ok(Table {
                path: self.path.clone(),
                offset: self.offset,
                entries,
            }),
            _ => Err(self.wrong_type(expected)),
        }
    }

    /// Reads a table that has exactly one of the `known` keys.
    pub(super) fn choice(
        &self,
        known: &[&str],
        expected: &str,
    ) -> Result<(&'a str, Item<'a>), Invalid> {
        let table = self.table(expected)?;
        table.allow_only(known)?;
        let mut items = table.items();
        match (items.next(), items.next()) {
            (Some(item), None) => Ok(item),
            _ => Err(self.invalid(format!(
                "{} takes exactly one of these: {expected}",
                self.path
            ))),
        }
    }

    /// Reads a list of one to `max` values.
    pub(super) fn list(&self, max: usize, example: &str) -> Result<Vec<Item<'a>>, Invalid> {
        let path = &self.path;
        let DeValue::Array(list) = self.value else {
            return Err(self.wrong_type(&format!("a list, such as {example}")));
        };
        if list.is_empty() {
            let message = format!("{path} is empty: name at least one, such as {example}");
            return Err(self.invalid(message));
        }
        if list.len() > max {
            let message = format!("{path} has {} values: at most {max}", list.len());
            return Err(self.invalid(message));
        }
        let items = list.iter().map(|value| Item {
            path: path.clone(),
            offset: value.span().start,
            value: value.get_ref(),
        });
        Ok(items.collect())
    }

    /// Reads a list of two values.
    pub(super) fn pair(&self, expected: &str) -> Result<[Item<'a>; 2], Invalid> {
        if !self.value.is_array() {
            return Err(self.wrong_type(expected));
        }
        let items = self.list(usize::MAX, expected)?;
        let count = items.len();
        <[Item<'a>; 2]>::try_from(items).map_err(|_| {
            self.invalid(format!(
                "{} takes {expected}, not {count} of them",
                self.path
            ))
        })
    }

    /// Reads a count within bounds.
    pub(super) fn count<T>(&self, bounds: RangeInclusive<T>, note: &str) -> Result<T, Invalid>
    where
        T: TryFrom<u64> + PartialOrd + Display,
    {
        self.whole_number(bounds, parse_count, "a count, such as 64 or \"10k\"", note)
    }

    /// Reads a size in bytes within bounds.
    pub(super) fn bytes(
        &self,
        bounds: RangeInclusive<usize>,
        note: &str,
    ) -> Result<usize, Invalid> {
        self.whole_number(bounds, parse_size, "a size, such as 128 or \"1KiB\"", note)
    }

    /// Reads a whole number within bounds: a TOML integer, or a text that `parse` accepts.
    fn whole_number<T>(
        &self,
        bounds: RangeInclusive<T>,
        parse: fn(&str) -> Result<u64, ValueError>,
        expected: &str,
        note: &str,
    ) -> Result<T, Invalid>
    where
        T: TryFrom<u64> + PartialOrd + Display,
    {
        let number = match self.value {
            DeValue::Integer(number) if number.as_str().starts_with('-') => {
                return Err(self.invalid_value("it is negative"));
            }
            DeValue::Integer(number) => u64::from_str_radix(number.as_str(), number.radix()).ok(),
            DeValue::String(text) => Some(parse(text).map_err(|error| self.unparsable(&error))?),
            _ => return Err(self.wrong_type(expected)),
        };
        let number = number.and_then(|number| T::try_from(number).ok());
        self.within(number, &bounds, note)
    }

    /// Reads a number within bounds, which may have a fraction.
    pub(super) fn number(&self, bounds: RangeInclusive<f64>, note: &str) -> Result<f64, Invalid> {
        let number = match self.value {
            DeValue::Float(number) => number.as_str().parse().ok(),
            // Integers above 2^53 would be rounded, but they are above every bound.
            DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix())
                .ok()
                .map(|number| number as f64),
            DeValue::String(text) => {
                Some(parse_number(text).map_err(|error| self.unparsable(&error))?)
            }
            _ => return Err(self.wrong_type("a number, such as 0.5 or 100 or \"10k\"")),
        };
        self.within(number, &bounds, note)
    }

    /// Reads a fraction: a number from 0 to 1, or a percentage.
    pub(super) fn share(&self) -> Result<f64, Invalid> {
        const NOTE: &str = ": a fraction, such as 0.9 for 90 %";
        let Some(text) = self.as_text().map(str::trim) else {
            return self.number(0.0..=1.0, NOTE);
        };
        let share = parse_fraction(text)
            .ok_or_else(|| self.wrong_type("a fraction, such as 0.001 or \"0.1%\""))?;
        self.within(Some(share), &(0.0..=1.0), NOTE)
    }

    /// Checks a number against its bounds. `None` is a number that is too large for its type. NaN
    /// is within no bounds.
    fn within<T: PartialOrd + Display>(
        &self,
        number: Option<T>,
        bounds: &RangeInclusive<T>,
        note: &str,
    ) -> Result<T, Invalid> {
        if let Some(number) = number
            && bounds.contains(&number)
        {
            return Ok(number);
        }
        let min = bounds.start();
        let max = bounds.end();
        Err(self.invalid_value(format!("it is out of bounds, {min} to {max}{note}")))
    }

    /// Reads a duration within bounds.
    pub(super) fn duration(&self, bounds: RangeInclusive<Duration>) -> Result<Duration, Invalid> {
        let text = match self.value {
            DeValue::String(text) => text,
            DeValue::Integer(_) | DeValue::Float(_) => {
                return Err(
                    self.wrong_type("a duration with its unit, such as \"500ms\" or \"10s\"")
                );
            }
            _ => return Err(self.wrong_type("a duration, such as \"500ms\" or \"10s\"")),
        };
        let duration = parse_duration(text).map_err(|error| self.unparsable(&error))?;
        if bounds.contains(&duration) {
            return Ok(duration);
        }
        let min = duration_text(*bounds.start());
        let max = duration_text(*bounds.end());
        Err(self.invalid_value(format!("it is out of bounds, {min} to {max}")))
    }

    /// Reads the name of an enum's value. `what` describes the enum.
    pub(super) fn name<T: FromStr + VariantNames>(&self, what: &str) -> Result<T, Invalid> {
        let text = self.name_among(what, T::VARIANTS)?;
        Ok(text.parse().ok().expect("the text is one of the names"))
    }

    /// Reads one of the `known` names, in any case.
    pub(super) fn name_among<'k>(&self, what: &str, known: &[&'k str]) -> Result<&'k str, Invalid> {
        let joined = known.join(", ");
        let text = self.text(&format!("one of {joined}"))?;
        if let Some(name) = known.iter().find(|name| name.eq_ignore_ascii_case(text)) {
            return Ok(name);
        }
        let suggestion = did_you_mean(text, known.iter().copied());
        let full_stop = if suggestion.is_empty() { "." } else { "" };
        let shown = self.shown();
        let message = format!("unknown {what} {shown}{suggestion}{full_stop} There are {joined}");
        Err(self.invalid(message))
    }
}
