//! Writes tables as JSON.
//! ```json
//! {
//!   "title": "Response time",
//!   "caption": "From the moment …",
//!   "conditions": "durability fsync · …",
//!   "columns": [{"key": "p99_ms", "head": "p99", "unit": "ms", "kind": "number"}],
//!   "rows": [{"workload": "chat", "p99_ms": 4.21, "p99_95_ms": {"low": 4.02, "high": 4.4}}],
//!   "notes": ["…"]
//! }
//! ```
//!
//! A cell is a string, a number with all measured digits (nine at most), an object with `low` and
//! `high`, `null` if the value is unknown, or `">timeout"`.

use serde::{Serialize, Serializer};
use serde_json::Value;

use super::csv::measured;
use crate::number::Number;
use crate::report::document::{Cell, Column, ColumnKind, Table, Text};
use crate::report::output::json::OrderedMap;

/// A table in the format that the module describes.
#[derive(Debug, Serialize)]
pub(crate) struct TableJson<'a> {
    title: &'a str,
    caption: String,
    conditions: &'a str,
    columns: Vec<ColumnJson>,
    /// The cells by the keys of their columns.
    rows: Vec<OrderedMap<&'a Cell>>,
    notes: Vec<String>,
}

#[derive(Debug, Serialize)]
struct ColumnJson {
    key: String,
    head: String,
    /// `null` if the cells have no unit.
    unit: Option<&'static str>,
    kind: ColumnKind,
}

impl Table {
    /// Returns the table. Caption and notes have no markup.
    pub(crate) fn json(&self) -> TableJson<'_> {
        let column = |column: &Column| ColumnJson {
            key: column.key.to_string(),
            head: column.header.to_string(),
            unit: if column.unit.is_empty() {
                None
            } else {
                Some(column.unit)
            },
            kind: column.kind,
        };
        let keys = || self.columns.iter().map(|column| column.key.to_string());
        let row = |cells| OrderedMap(keys().zip(cells).collect());
        TableJson {
            title: self.title(),
            caption: self.caption.terminal(),
            conditions: &self.conditions,
            columns: self.columns.iter().map(column).collect(),
            rows: self.rows.iter().map(row).collect(),
            notes: self.all_notes().iter().map(Text::terminal).collect(),
        }
    }
}

impl Serialize for Cell {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Cell::Number(value) | Cell::Sparse(value) => number(*value).serialize(serializer),
            Cell::Interval(low, high) => {
                serializer.collect_map([("low", number(*low)), ("high", number(*high))])
            }
            Cell::Unknown => serializer.serialize_none(),
            Cell::Doubted(cell, _) => cell.serialize(serializer),
            Cell::Text(_)
            | Cell::Phrase { .. }
            | Cell::BeyondTimeout
            | Cell::System(..)
            | Cell::Of(..)
            | Cell::Marked(..)
            | Cell::PartlyMarked { .. } => serializer.serialize_str(&self.shown()),
        }
    }
}

fn number(number: Number) -> Value {
    /// Whole numbers below 2^53 are exact in floating point, and in every JSON parser.
    const EXACT_INTEGER_LIMIT: f64 = 9_007_199_254_740_992.0;
    match measured(number) {
        None => Value::Null,
        // Write `12` instead of `12.0`.
        Some(value) if value.fract() == 0.0 && value.abs() < EXACT_INTEGER_LIMIT => {
            Value::from(value as i64)
        }
        Some(value) => Value::from(value),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_keep_their_types_and_columns_their_order() {
        let columns = [
            Column::text("workload", "workload"),
            Column::number("p99_ms", "p99", "ms"),
            Column::interval("of_null_95", "95 %", ""),
        ];
        let mut table = Table::new("t", Text::parse("*Pooled* `x`"), &columns);
        let [share, low, high] = [0.5, 0.25, 0.75].map(Number::sig3);
        table.row(vec![
            Cell::text("chat"),
            Cell::count(12),
            Cell::Interval(low, high),
        ]);
        table.row(vec![
            Cell::Unknown,
            Cell::BeyondTimeout,
            Cell::Number(share),
        ]);
        table.row(vec![
            Cell::Unknown,
            Cell::number(Some(f64::NAN)),
            Cell::Unknown,
        ]);
        let json = serde_json::to_string(&table.json()).expect("it is JSON");
        assert_eq!(
            json,
            "{\"title\":\"\",\"caption\":\"Pooled x\",\"conditions\":\"\",\"columns\":[\
             {\"key\":\"workload\",\"head\":\"workload\",\"unit\":null,\"kind\":\"text\"},\
             {\"key\":\"p99_ms\",\"head\":\"p99\",\"unit\":\"ms\",\"kind\":\"number\"},\
             {\"key\":\"of_null_95\",\"head\":\"95 %\",\"unit\":null,\"kind\":\"interval\"}],\
             \"rows\":[{\"workload\":\"chat\",\"p99_ms\":12,\
             \"of_null_95\":{\"low\":0.25,\"high\":0.75}},\
             {\"workload\":null,\"p99_ms\":\">timeout\",\"of_null_95\":0.5},\
             {\"workload\":null,\"p99_ms\":null,\"of_null_95\":null}],\"notes\":[]}"
        );
    }
}
