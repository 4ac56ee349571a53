//! Users' papers, write-ups and scripts name parts of a report by keys. Those that the manual shows
//! keep working, however the text is reworded.
//!
//! `data/keys/NAME.txt` has these keys for one result directory. Nothing regenerates these files.
//! Remove a line only if `docs/upgrade.md` has the step for it, or if a new committed run no longer
//! measures what it names. `values.rs` pins what the keys stand for.
//!
//! | line | what must exist |
//! |---|---|
//! | `answer QUESTION` | an entry of `summary.answers` |
//! | `value KEY` | a marker of `--write-up` |
//! | `fields POINTER KEYS` | the keys of an object in the report's JSON |
//! | `json TABLE KEYS` | the columns of a table in JSON |
//! | `csv TABLE KEYS` | the same in CSV, and the table's other files with its LaTeX label |
//! | `figure NAME` | a plot as SVG and PDF |
//! | `macros PREFIX ENDINGS` | macros in `values.tex` |
//! | `table ROWS/COLS/METRICS KEYS` | the CSV columns of `telegraft table` |
//! | `table-json ROWS/COLS/METRICS KEYS` | the keys of its rows in JSON |
//! | `paper files NAMES`, `paper names NAMES` | the paper's files; its labels and macros |

mod directories;
mod sweeps;
mod values;
mod write_ups;

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use serde_json::Value;
use telegraft_analysis::report::Draft;
use telegraft_analysis::report::query::{TableFormat, TableLayout};
use telegraft_analysis::write_up::write_up;

/// Checks a draft, whose results and files are in `directory`.
pub(crate) fn check(name: &str, draft: &Draft, directory: &Path) {
    let pinned = fs::read_to_string(crate::data(&format!("keys/{name}.txt"))).unwrap();
    let json: Value = serde_json::from_str(&draft.json().unwrap()).unwrap();
    let paper = tempfile::tempdir().unwrap();
    if pinned.contains("\npaper ") {
        crate::write_default_paper(&[directory.to_owned()], paper.path()).unwrap();
    }
    let output = Output {
        json,
        directory,
        generated: &paper.path().join("generated"),
    };
    let mut markers = String::new();
    let mut missing = Vec::new();
    for line in pinned.lines() {
        let (kind, key) = line.split_once(' ').unwrap();
        if kind == "value" {
            writeln!(markers, "a <!-- telegraft:{line} --><!-- /telegraft -->").unwrap();
        } else if !output.has(kind, key) {
            missing.push(line);
        }
    }
    assert!(missing.is_empty(), "{name} lacks {missing:#?}");
    let write_up_path = directory.join("write-up.md");
    fs::write(&write_up_path, markers).unwrap();
    if let Err(error) = write_up(
        &[directory.to_owned()],
        &[],
        directory,
        &write_up_path,
        false,
    ) {
        panic!("{name}: {error}");
    }
    // The runs in `results/` are measured again from time to time.
    if !crate::committed_names().any(|committed| committed == name) {
        values::Values::of_report(&output.json, directory).check(name);
    }
}

/// The output of the current version for a result directory.
struct Output<'a> {
    json: Value,
    directory: &'a Path,
    /// The generated files of the paper.
    generated: &'a Path,
}

impl Output<'_> {
    fn has(&self, kind: &str, key: &str) -> bool {
        let (owner, list) = key.split_once(' ').unwrap_or((key, ""));
        let mut names = list.split(',');
        match (kind, owner) {
            ("answer", _) => strings(&self.json["summary"]["answers"], "question").contains(&key),
            ("fields", _) => {
                names.all(|name| self.json.pointer(&format!("{owner}{name}")).is_some())
            }
            ("json", _) => {
                has_columns(strings(&self.json["tables"][owner]["columns"], "key"), list)
            }
            ("csv", _) => {
                has_columns(header(&self.table_file(owner, "csv")), list)
                    && !self.table_file(owner, "md").is_empty()
                    && self
                        .table_file(owner, "tex")
                        .contains(&format!("tab:{owner}"))
            }
            ("figure", _) => ["svg", "pdf"].iter().all(|format| {
                self.directory
                    .join(format!("plots/{key}.{format}"))
                    .exists()
            }),
            ("macros", _) => {
                let macros = self.table_file("values", "tex");
                names.all(|suffix| macros.contains(&format!("command{{\\{owner}{suffix}}}")))
            }
            ("table", _) => has_columns(header(&self.query(owner, TableFormat::Csv)), list),
            ("table-json", _) => {
                let table: Value =
                    serde_json::from_str(&self.query(owner, TableFormat::Json)).unwrap();
                names.all(|name| table["rows"][0].get(name).is_some())
            }
            ("paper", "files") => names.all(|name| self.generated.join(name).exists()),
            ("paper", "names") => {
                let files = fs::read_dir(self.generated).unwrap();
                let text: String = files
                    .filter_map(|file| fs::read_to_string(file.unwrap().path()).ok())
                    .collect();
                // A table's label may end with a macro that numbers it.
                names.all(|name| {
                    text.contains(&format!("{{{name}}}"))
                        || text.contains(&format!("\\label{{{name}\\"))
                })
            }
            _ => panic!("unknown kind of key: {kind} {key}"),
        }
    }

    fn table_file(&self, name: &str, format: &str) -> String {
        let path = self.directory.join(format!("tables/{name}.{format}"));
        fs::read_to_string(path).unwrap_or_default()
    }

    fn query(&self, options: &str, format: TableFormat) -> String {
        let mut lists = options
            .split('/')
            .map(|list| list.split_terminator(',').map(str::to_owned).collect());
        let layout = TableLayout {
            rows: lists.next().unwrap(),
            cols: lists.next().unwrap(),
            metrics: lists.next().unwrap(),
            format,
            ..TableLayout::default()
        };
        let table = crate::query::query(self.directory).table(&layout).unwrap();
        String::from_utf8(table.bytes).unwrap()
    }
}

/// Returns one field of each object in an array.
fn strings<'a>(array: &'a Value, field: &str) -> Vec<&'a str> {
    let objects = array.as_array().into_iter().flatten();
    objects
        .filter_map(|object| object[field].as_str())
        .collect()
}

fn header(csv: &str) -> Vec<&str> {
    csv.lines().next().unwrap_or_default().split(',').collect()
}

fn has_columns(columns: Vec<&str>, pinned: &str) -> bool {
    pinned.split(',').all(|key| columns.contains(&key))
}
