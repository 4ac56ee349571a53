//! The user's choice of the columns and the window of a file to replay.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use strum::{Display, EnumCount, EnumString, IntoStaticStr, VariantNames};

use super::DateOrder;

/// The columns and the window of a file to replay. The default is the whole file, with the default
/// column names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selection {
    /// The columns that do not have their default names.
    pub columns: Columns,
    /// Replay only the window of this length that has the most operations.
    pub busiest: Option<Duration>,
    /// Whether the columns stay as their names suggest, whatever their values look like. A resumed
    /// suite must read the file as it did before.
    #[serde(skip)]
    pub trusts_names: bool,
}

/// What a column holds.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    Display,
    EnumCount,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[strum(serialize_all = "lowercase", ascii_case_insensitive)]
pub enum Meaning {
    /// The seconds since the start of the recording.
    Offset,
    /// The day, if the time of day has a column of its own.
    Date,
    /// The time.
    Time,
    /// The user.
    User,
    /// The kind of operation.
    Operation,
    /// The room.
    Room,
    /// The size of a message, or of a page.
    Size,
    /// The text of a message.
    Text,
}

/// Column names by meaning, parsed from a text like `time=created,room=room_id`. An empty name says
/// that no column has this meaning. The struct also holds the order of day, month and year, if the
/// user gave one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Columns {
    /// The name of the column for each meaning.
    // ⚠ A run's `config_hash` covers this serialized form. Without a date order, the form is the
    // map of names alone.
    #[serde(flatten)]
    pub names: BTreeMap<Meaning, String>,
    /// The order of day, month and year.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date_order: Option<DateOrder>,
}

impl Columns {
    /// Sets the order of day, month and year, for a file whose dates do not show it.
    #[must_use]
    pub fn with_date_order(mut self, order: DateOrder) -> Columns {
        self.date_order = Some(order);
        self
    }

    /// Whether this sets the order of dates, and names no column.
    pub(crate) fn is_only_date_order(&self) -> bool {
        self.names.is_empty() && self.date_order.is_some()
    }

    /// Replaces the names, the order of dates or both by those in `overrides`.
    pub(crate) fn replace_by(&mut self, overrides: &Columns) {
        if !overrides.is_only_date_order() {
            self.names.clone_from(&overrides.names);
        }
        self.date_order = overrides.date_order.or(self.date_order);
    }
}

/// The error for a text that is not a valid choice of columns.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ColumnsError {
    /// A part of the text has no `=`.
    #[error("{0:?} is not MEANING=NAME: write time=created,room=room_id")]
    NoPair(String),
    /// The word before `=` is unknown.
    #[error("{0:?} is not a valid MEANING: use one of {known}", known = Meaning::VARIANTS.join(", "))]
    UnknownMeaning(String),
    /// A meaning has two names.
    #[error("{0} is given twice")]
    Twice(&'static str),
}

impl FromStr for Columns {
    type Err = ColumnsError;

    fn from_str(text: &str) -> Result<Columns, ColumnsError> {
        let mut names = BTreeMap::new();
        for pair in text.split(',') {
            let no_pair = || ColumnsError::NoPair(pair.to_owned());
            let (meaning, name) = pair.split_once('=').ok_or_else(no_pair)?;
            let unknown = |_| ColumnsError::UnknownMeaning(meaning.to_owned());
            let meaning: Meaning = meaning.trim().parse().map_err(unknown)?;
            if names.insert(meaning, name.trim().to_owned()).is_some() {
                return Err(ColumnsError::Twice(meaning.into()));
            }
        }
        Ok(Columns {
            names,
            date_order: None,
        })
    }
}
