//! A whole line of `runs.csv`: a [`RunRow`], and the added settings and measured columns that
//! `column.rs` lists.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::LazyLock;

use serde::de::value::SeqAccessDeserializer;
use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::column::{Column, EXTRA_COLUMNS};
use super::{Measurement, Measures, RunRow};
use crate::places::Places;
use crate::results::sanity::{SLACK, SanityCheck};
use crate::results::table::{BadValue, Row, check_finite, check_plain_name};
use crate::settings::{Added, Setting, Value};

/// The suffix of `system_version` when the baseline is the same build as the program that measured
/// it.
pub const SAME_BUILD: &str = ".same";

/// The most characters that Excel keeps of a cell. Earlier versions wrote longer tables of round
/// trips.
const CELL_CHARS: usize = 32_767;

/// A [`RunRow`] with the columns that it has no fields for.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RunLine {
    row: RunRow,
    pub(in crate::results) added: Added,
    /// The values of the settings that have no column.
    pub(in crate::results) derived: BTreeMap<Setting, String>,
    /// What readers see in place of the value of [`Setting::Fault`], if that differs.
    fault_label: Option<String>,
    /// The measured values that the row has no fields for.
    pub measures: Measures,
}

impl RunLine {
    /// Returns the line of a run with these added settings. It keeps only the round trips that the
    /// run uses, because a published table is longer than a cell of a spreadsheet may be.
    pub fn new(row: RunRow, mut added: Added) -> RunLine {
        if let Some(excerpt) = Places::round_trips_in_use(&added, row.replicas) {
            added.set(Setting::RoundTrips, excerpt);
        }
        RunLine {
            row,
            added,
            derived: BTreeMap::new(),
            fault_label: None,
            measures: Measures::default(),
        }
    }

    /// Gives the line these measured values.
    pub fn with(self, measures: Measures) -> RunLine {
        RunLine { measures, ..self }
    }

    /// Sets the value of a [derived](Setting::is_derived) setting.
    pub fn set_derived(&mut self, setting: Setting, value: String) {
        assert!(setting.is_derived(), "{setting:?} has a column");
        self.derived.insert(setting, value);
    }

    /// Sets the words that readers see in place of the value of [`Setting::Fault`].
    pub fn set_fault_label(&mut self, label: String) {
        self.fault_label = Some(label);
    }

    /// Returns the words that readers see in place of a setting's value, if they differ from it.
    /// The value itself is a key in users' documents, and cannot be reworded.
    pub fn label_of(&self, setting: Setting) -> Option<&str> {
        match setting {
            Setting::Fault => self.fault_label.as_deref(),
            _ => None,
        }
    }

    /// Returns the columns of the added settings with their texts; none for an empty cell.
    pub fn added_cells(&self) -> impl Iterator<Item = (&'static str, Option<&str>)> {
        Added::settings().map(|setting| (setting.key(), self.added.text(setting)))
    }

    /// Returns the run's geographic placement, if it has one that this version understands.
    pub fn places(&self) -> Option<Places> {
        Places::of(&self.added, self.replicas).ok()?
    }

    /// Returns the CPU limit per replica from `--cpus`; none without a limit.
    pub fn cpus(&self) -> Option<f64> {
        self.added.cpus()
    }

    /// Returns the run's id without its trial: `telegraft-3-chat` for `telegraft-3-chat-t1`.
    pub fn configuration_name(&self) -> &str {
        let name = self.run_id.strip_suffix(&format!("-t{}", self.trial));
        name.unwrap_or_default()
    }
}

impl From<RunRow> for RunLine {
    fn from(row: RunRow) -> RunLine {
        RunLine::new(row, Added::default())
    }
}

impl Deref for RunLine {
    type Target = RunRow;

    fn deref(&self) -> &RunRow {
        &self.row
    }
}

impl DerefMut for RunLine {
    fn deref_mut(&mut self) -> &mut RunRow {
        &mut self.row
    }
}

impl Row for RunLine {
    const FILE: &'static str = RunRow::FILE;
    const ADDED_FROM: Option<&'static str> = RunRow::ADDED_FROM;

    fn columns() -> &'static [&'static str] {
        static COLUMNS: LazyLock<Vec<&str>> = LazyLock::new(|| {
            let row_columns = RunRow::columns().iter().copied();
            row_columns
                .chain(EXTRA_COLUMNS.iter().map(Column::name))
                .collect()
        });
        &COLUMNS
    }

    fn check(&self) -> Result<(), BadValue> {
        for setting in Added::settings() {
            let Some(text) = self.added.text(setting) else {
                continue;
            };
            if text.len() >= CELL_CHARS && self.added.value(setting).is_none() {
                return Err(BadValue::CutOff {
                    column: setting.key(),
                });
            }
            check_plain_name(setting.key(), text)?;
        }
        for (column, value) in self.measures.cells() {
            check_finite(column, value)?;
        }
        self.row.check()
    }

    fn sanity_checks(&self) -> Vec<SanityCheck> {
        let mut checks = self.row.sanity_checks();
        let column = Measurement::MachineOthers.column();
        checks.push(SanityCheck::Certain(column, SLACK));
        checks
    }
}

impl Serialize for RunLine {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let cells = EXTRA_COLUMNS.iter().map(|column| match *column {
            Column::Setting(setting) => self.added.text(setting).map(str::to_owned),
            // Write the value as text, so that a whole number gets no `.0`.
            Column::Measured(measure) => {
                self.measures.value(measure).map(|value| value.to_string())
            }
        });
        (&self.row, cells.collect::<Vec<_>>()).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for RunLine {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<RunLine, D::Error> {
        deserializer.deserialize_seq(RunLineVisitor)
    }
}

/// Reads the cells of a line in the order of its columns.
struct RunLineVisitor;

impl<'de> Visitor<'de> for RunLineVisitor {
    type Value = RunLine;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the cells of a line")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut cells: A) -> Result<RunLine, A::Error> {
        let mut line = RunLine::from(RunRow::deserialize(SeqAccessDeserializer::new(&mut cells))?);
        for column in EXTRA_COLUMNS {
            match *column {
                Column::Measured(measure) => line
                    .measures
                    .record(measure, cells.next_element()?.flatten()),
                Column::Setting(setting) => {
                    let Some(Some(text)) = cells.next_element::<Option<String>>()? else {
                        continue;
                    };
                    line.added
                        .set(setting, restore_decimal_point(setting, text));
                }
            }
        }
        Ok(line)
    }
}

/// Repairs a fraction that a spreadsheet saved with a decimal comma, such as `0,10` for `0.1`.
/// Any other text is returned unchanged.
fn restore_decimal_point(setting: Setting, text: String) -> String {
    if !text.contains(',') {
        return text;
    }
    match setting.definition().kind.parse(&text.replace(',', ".")) {
        Ok(value @ (Value::Cpus(_) | Value::Rate(_) | Value::Share(_))) => value.to_string(),
        _ => text,
    }
}
