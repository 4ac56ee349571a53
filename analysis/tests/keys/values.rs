//! Pins the values behind the stable keys. A key that names another result than before is worse than
//! a missing one, because nobody notices it.
//!
//! `data/keys/values/NAME.txt` has a line `KEY = CELL | CELL` for each CSV column, macro and so on.
//! New keys pass, and so do new rows at the end of a table. Numbers have four significant digits, and
//! `*` stands for a text that may be reworded.
//!
//! If a pinned value was wrong, edit its line, and explain the correction in the commit message.
//! `UPDATE_GOLDENFILES=1` only writes the file of a new case.

use std::fs;
use std::iter::zip;
use std::path::Path;

use serde_json::Value;
use telegraft_test_support::is_updating_golden_files;

const SEPARATOR: &str = " | ";
const MISSING: &str = "(missing)";
const ANY_TEXT: &str = "*";

/// The fields of `summary.rows` in a report's JSON.
const SUMMARY_FIELDS: [&str; 6] = [
    "workload",
    "system",
    "replicas",
    "ops_per_s/value",
    "p50_ms",
    "p99_ms",
];

/// The tables that the manual names.
const STABLE_TABLES: [&str; 16] = [
    "aggregate",
    "capacity",
    "effects",
    "faults",
    "generators",
    "growth",
    "hosts",
    "latency",
    "latency-typical",
    "phases",
    "pooled",
    "results",
    "saturation",
    "summary",
    "sweep",
    "systems",
];

/// What the current version writes: each key with its cells.
#[derive(Default)]
pub(super) struct Values(Vec<(String, Vec<String>)>);

impl Values {
    /// Collects the tables and macros of the report in `directory`, and the summary in its JSON.
    pub(super) fn of_report(json: &Value, directory: &Path) -> Values {
        let mut values = Values::default();
        let tables = directory.join("tables");
        for (path, bytes) in crate::files(&tables) {
            let name = path.file_stem().unwrap().to_str().unwrap();
            if path.extension().unwrap() == "csv" && STABLE_TABLES.contains(&name) {
                values.add_csv(name, &bytes);
            }
        }
        values.add_macros("macro", &tables.join("values.tex"));
        values.add_fields("summary", &json["summary"]["rows"], &SUMMARY_FIELDS);
        values
    }

    pub(super) fn add(&mut self, key: String, cells: Vec<String>) {
        self.0.push((key, cells));
    }

    /// Texts before the first column of numbers are the keys of rows, and so are pinned too.
    pub(super) fn add_csv(&mut self, table: &str, bytes: &[u8]) {
        let mut reader = csv::Reader::from_reader(bytes);
        let header = reader.headers().unwrap().clone();
        let rows: Vec<_> = reader.records().map(Result::unwrap).collect();
        let mut is_key = true;
        for (at, name) in header.iter().enumerate() {
            let cells = || rows.iter().map(|row| &row[at]);
            let names_rows = ["replicas", "clients"].contains(&name);
            is_key &= names_rows || cells().all(|cell| rounded(cell).is_none());
            is_key &= !["verdict", "audit"].contains(&name);
            let pinned = cells().map(|cell| match rounded(cell) {
                Some(number) => number,
                None if cell.is_empty() => "-".to_owned(),
                None if is_key => cell.to_owned(),
                None => ANY_TEXT.to_owned(),
            });
            self.add(format!("csv {table} {name}"), pinned.collect());
        }
    }

    /// A report without numbers has no file of macros.
    pub(super) fn add_macros(&mut self, kind: &str, file: &Path) {
        for line in fs::read_to_string(file).unwrap_or_default().lines() {
            if let Some(definition) = line.strip_prefix("\\newcommand{\\") {
                let (name, value) = definition.split_once('}').unwrap();
                // The reason for a mark may be reworded, and `marks/` tests the marks.
                let value = match value.split_once("\\TelegraftMark") {
                    Some((number, _)) => format!("{number}}}"),
                    None => value.to_owned(),
                };
                self.add(format!("{kind} {name}"), vec![value]);
            }
        }
    }

    /// Adds some fields of each object in a JSON array.
    pub(super) fn add_fields(&mut self, kind: &str, objects: &Value, fields: &[&str]) {
        for field in fields {
            let cells = objects.as_array().unwrap().iter().map(|object| {
                let value = object.pointer(&format!("/{field}")).unwrap_or(&Value::Null);
                rounded(&value.to_string()).unwrap_or_else(|| value.to_string())
            });
            self.add(format!("{kind} {field}"), cells.collect());
        }
    }

    /// Compares the values with those that are pinned for a case.
    pub(super) fn check(&self, name: &str) {
        let path = crate::data(&format!("keys/values/{name}.txt"));
        if is_updating_golden_files() && !path.exists() {
            fs::write(&path, self.text()).unwrap();
        }
        let problems = self.problems(&fs::read_to_string(&path).unwrap());
        assert!(
            problems.is_empty(),
            "Values that {} pins have changed:\n\n{}",
            path.display(),
            problems.join("\n")
        );
    }

    fn text(&self) -> String {
        let with_cells = self.0.iter().filter(|(_, cells)| !cells.is_empty());
        let lines = with_cells.map(|(key, cells)| format!("{key} = {}\n", cells.join(SEPARATOR)));
        lines.collect()
    }

    fn problems(&self, pinned: &str) -> Vec<String> {
        let mut problems = Vec::new();
        for line in pinned.lines() {
            let (key, expected) = line.split_once(" = ").unwrap();
            let cells = match self.0.iter().find(|(other, _)| other == key) {
                Some((_, cells)) => cells.clone(),
                None => vec![MISSING.to_owned()],
            };
            if !begins_with(&cells, expected) {
                problems.push(format!("{line}\n  is now {}", cells.join(SEPARATOR)));
            }
        }
        problems
    }
}

fn begins_with(cells: &[String], expected: &str) -> bool {
    let expected: Vec<&str> = expected.split(SEPARATOR).collect();
    cells.len() >= expected.len() && zip(cells, expected).all(|(cell, expected)| cell == expected)
}

/// Returns a number with four significant digits, or a whole one with all; `None` for a text.
fn rounded(cell: &str) -> Option<String> {
    let number: f64 = cell.parse().ok()?;
    if number.fract() == 0.0 {
        return Some(number.to_string());
    }
    Some(format!("{number:.3e}").parse::<f64>().unwrap().to_string())
}

#[test]
fn only_new_columns_and_new_rows_at_the_end_pass() {
    let of_table = |csv: &str| {
        let mut values = Values::default();
        values.add_csv("t", csv.as_bytes());
        values
    };
    let pinned = of_table("run,ms,note\na,1.5,fine\nb,2,slow\n").text();
    for (csv, problems) in [
        ("run,ms,note\na,1.50001,good\nb,2,late\n", 0),
        ("run,ms,note,new\na,1.5,fine,7\nb,2,slow,8\nc,3,slow,9\n", 0),
        ("run,ms,note\na,1.5,fine\nb,2.1,slow\n", 1),
        ("run,ms,note\nb,2,slow\na,1.5,fine\n", 2),
        ("run,ms,note\na,1.5,fine\n", 3),
        ("run,ms,new,note\na,1.5,7,fine\nb,2,8,slow\n", 0),
    ] {
        assert_eq!(of_table(csv).problems(&pinned).len(), problems, "{csv}");
    }
}
