//! Compares `docs/reference/files.md` with the files that the program writes: every column and field is on
//! the page, and the page has no others.

#![allow(clippy::unwrap_used, reason = "tests may panic")]

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use serde::Serialize;
use serde_json::Value;
use telegraft_formats::results::stress::{Situation, StressVerdict};
use telegraft_formats::results::{
    ClusterRow, ElectionRow, Environment, EventRow, FailureRow, FaultRow, GeneratorRow,
    IntervalRow, LaterEnvironment, PositionRow, ProbeRow, Row, RunLine, RunRow, StageRow,
};
use telegraft_formats::workload::trace::Recording;
use telegraft_formats::workload::{Kind, Step};
use telegraft_history::{Completion, Consistency, Op, Writer};

/// A file of the project.
fn read(path: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// A documented column or field.
struct Field {
    name: String,
    type_name: String,
}

/// The first table below a heading of the page.
fn documented(heading: &str) -> Vec<Field> {
    documented_in("docs/reference/files.md", heading)
}

/// The columns of a CSV file. Most tables leave out the first two, which are those of `runs.csv`.
fn documented_columns(file: &str) -> Vec<Field> {
    let specific = documented(&format!("### `{file}`"));
    if [RunRow::FILE, ProbeRow::FILE].contains(&file) {
        return specific;
    }
    let shared = documented("### `runs.csv`").into_iter().take(2);
    shared.chain(specific).collect()
}

fn documented_in(page: &str, heading: &str) -> Vec<Field> {
    let page = read(page);
    let (_, section) = page
        .split_once(&format!("\n{heading}\n"))
        .expect("the heading exists");
    let lines = section.lines().skip_while(|line| !line.starts_with('|'));
    lines
        .skip(2)
        .take_while(|line| line.starts_with('|'))
        .flat_map(|line| {
            let cells: Vec<&str> = line.split('|').map(str::trim).collect();
            let names = cells[1];
            let type_name = cells[2];
            // Fields of one type may share a row.
            names.split(", ").map(move |name| Field {
                name: name.replace('`', ""),
                type_name: type_name.to_owned(),
            })
        })
        .collect()
}

fn names(fields: &[Field]) -> Vec<&str> {
    fields.iter().map(|field| field.name.as_str()).collect()
}

/// Checks the section of a CSV file: its columns are those of `T`, and the values in `samples` have
/// their types.
fn check_columns<T: Row>(samples: &[&str]) {
    let fields = documented_columns(T::FILE);
    assert_eq!(names(&fields), T::columns(), "{}", T::FILE);
    let types: BTreeMap<&str, &str> = fields
        .iter()
        .map(|field| (field.name.as_str(), field.type_name.as_str()))
        .collect();
    let mut checked_values = 0;
    for sample in samples {
        let text = read(&format!("{sample}/{}", T::FILE));
        let mut rows = csv::Reader::from_reader(text.as_bytes());
        let header = rows.headers().unwrap().clone();
        for row in rows.records() {
            for (column, value) in header.iter().zip(&row.unwrap()) {
                let type_name = types[column];
                assert!(
                    has_type(type_name, value),
                    "{}: {column} is {value:?}, not {type_name}",
                    T::FILE
                );
                checked_values += 1;
            }
        }
    }
    assert!(checked_values > 0, "{}: no sample has rows", T::FILE);
}

/// Whether the text in a CSV file is a value of this type.
fn has_type(type_name: &str, value: &str) -> bool {
    value.is_empty()
        || match type_name {
            "integer" => value.parse::<u64>().is_ok(),
            "number" => value.parse::<f64>().is_ok(),
            "latency" => value == ">timeout" || value.parse::<u64>().is_ok(),
            "true or false" => value.parse::<bool>().is_ok(),
            "time" => value.ends_with('Z'),
            "text" => true,
            other => panic!("{other:?} is not a type of the page"),
        }
}

#[test]
fn the_page_has_the_columns_of_the_csv_files() {
    let peers = "results/peers";
    let search = "analysis/tests/data/search";
    check_columns::<RunLine>(&[peers, search]);
    check_columns::<IntervalRow>(&[peers]);
    check_columns::<ClusterRow>(&[peers]);
    check_columns::<StageRow>(&[peers]);
    check_columns::<EventRow>(&[peers]);
    let elections = documented_columns("elections.csv");
    assert_eq!(names(&elections), ElectionRow::columns());
    let generators = documented_columns("generators.csv");
    assert_eq!(names(&generators), GeneratorRow::columns());
    let positions = documented_columns("positions.csv");
    assert_eq!(names(&positions), PositionRow::columns());
    let faults = documented_columns("faults.csv");
    assert_eq!(names(&faults), FaultRow::columns());
    let failures = documented_columns("failures.csv");
    assert_eq!(names(&failures), FailureRow::columns());
    check_columns::<ProbeRow>(&[search]);

    let page = read("docs/reference/files.md");
    let (_, old_results) = page
        .split_once("\n## How old results are read\n")
        .expect("the heading exists");
    for (file, column) in [
        ("runs.csv", RunRow::optional_columns()[0]),
        ("intervals.csv", IntervalRow::optional_columns()[0]),
    ] {
        let start = format!("| [`{file}`]");
        let row = old_results.lines().find(|line| line.starts_with(&start));
        // The row names the first optional column before any other.
        let first_named = row.and_then(|row| row[start.len()..].split('`').nth(1));
        assert_eq!(first_named, Some(column), "{file}");
    }
}

/// The types of each field of a JSON value, by paths such as `check.operations[].kind`. In a map,
/// `*` stands for any key.
fn field_types(value: &impl Serialize) -> BTreeMap<String, BTreeSet<&'static str>> {
    fn add(types: &mut BTreeMap<String, BTreeSet<&'static str>>, path: &str, value: &Value) {
        let type_name = match value {
            Value::Null => "null",
            Value::Bool(_) => "true or false",
            Value::Number(number) if number.is_u64() || number.is_i64() => "integer",
            Value::Number(_) => "number",
            Value::String(_) => "text",
            Value::Array(_) => "array",
            Value::Object(_) => "object",
        };
        if !path.is_empty() && !path.ends_with("[]") && !path.ends_with('*') {
            types.entry(path.to_owned()).or_default().insert(type_name);
        }
        match value {
            Value::Array(elements) => {
                for element in elements.iter().filter(|element| element.is_object()) {
                    add(types, &format!("{path}[]"), element);
                }
            }
            Value::Object(object) => {
                for (name, value) in object {
                    let dot = if path.is_empty() { "" } else { "." };
                    let name = if path == "faults" { "*" } else { name };
                    add(types, &format!("{path}{dot}{name}"), value);
                }
            }
            _ => {}
        }
    }
    let mut all = BTreeMap::new();
    add(&mut all, "", &serde_json::to_value(value).unwrap());
    all
}

/// Checks that a table of the page has these fields with these types, in any order.
fn check_fields(heading: &str, written: &BTreeMap<String, BTreeSet<&'static str>>) {
    let documented = documented(heading);
    let sorted: BTreeSet<&str> = names(&documented).into_iter().collect();
    let expected: BTreeSet<&str> = written.keys().map(String::as_str).collect();
    assert_eq!(sorted, expected, "{heading}");
    for Field { name, type_name } in &documented {
        for written in &written[name] {
            let fits = match *written {
                "text" => type_name.contains("text") || type_name == "time",
                "integer" => type_name.contains("integer") || type_name.contains("number"),
                other => type_name.contains(other),
            };
            assert!(fits, "{heading}: {name} is {written}, not {type_name}");
        }
    }
}

#[test]
fn the_page_has_the_fields_of_the_environment() {
    let text = read("analysis/tests/data/measured/conditions/environment.json");
    let environment: Environment = serde_json::from_str(&text).unwrap();
    check_fields("## `environment.json`", &field_types(&environment));

    let later = field_types(&LaterEnvironment {
        environment: environment.clone(),
        runs: vec!["telegraft-3-chat-t1".to_owned()],
    });
    let added_fields: Vec<&String> = later
        .keys()
        .filter(|name| !field_types(&environment).contains_key(*name))
        .collect();
    assert_eq!(added_fields, ["runs"]);
}

/// Whether a field of a verdict is one of the keys for rules, kinds of fault, situations or
/// percentiles. The page does not list these.
fn is_map_entry(path: &str) -> bool {
    let Some((parent, _)) = path.rsplit_once('.') else {
        return false;
    };
    parent.starts_with("check.staleness.")
        || ["check.violated", "check.faults", "course"].contains(&parent)
}

#[test]
fn the_page_has_the_fields_of_a_verdict() {
    let text = read("analysis/tests/data/stress/violated/verdict/telegraft-3-stress-s8.json");
    let mut verdict: StressVerdict = serde_json::from_str(&text).unwrap();
    verdict.course.insert(Situation::KilledLeader, true);
    let mut written = field_types(&verdict);
    written.retain(|name, _| !is_map_entry(name));
    check_fields("## Verdicts", &written);
}

#[test]
fn the_page_has_the_fields_of_a_history() {
    let mut writer = Writer::new(Vec::new());
    let id = || "5f3a-3-118".to_owned();
    let consistency = Consistency::Linearizable;
    let send = Op::Send { room: 12, id: id() };
    let read_room = Op::Read {
        room: 12,
        after: 40,
        limit: 100,
        consistency,
        replica: 2,
        min_index: 900,
    };
    let inbox = Op::Inbox {
        user: 7,
        after: 0,
        limit: 100,
        consistency,
        replica: 2,
    };
    let sent = Completion::Sent {
        seq: 41,
        log_index: 900,
        term: 2,
    };
    let read_result = Completion::Read {
        values: vec![(41, id())],
        applied_index: 907,
    };
    let inbox_result = Completion::Inbox {
        values: vec![(12, 41, id())],
        applied_index: 907,
        cursor: 907,
    };
    writer.invoke(1_000, 3, &send).unwrap();
    writer.complete(9_000, 3, &send, &sent).unwrap();
    let mut retention_writer = Writer::with_retention(Vec::new(), Some(200));
    retention_writer.dropped(1, 3, &read_room, 50).unwrap();
    for (op, completion) in [(read_room, read_result), (inbox, inbox_result)] {
        writer.invoke(1, 3, &op).unwrap();
        writer.complete(2, 3, &op, &completion).unwrap();
    }
    writer.nemesis(3, "pause", Some(1), "the leader").unwrap();
    writer.member(4, 12, 7).unwrap();
    writer.digest(5, 1, 907, "0abc").unwrap();
    let lines = [writer.finish().unwrap(), retention_writer.finish().unwrap()];
    let history = String::from_utf8(lines.concat()).unwrap();

    let mut written: BTreeMap<String, BTreeSet<&'static str>> = BTreeMap::new();
    for line in history.lines() {
        let line: Value = serde_json::from_str(line).unwrap();
        for (name, type_names) in field_types(&line) {
            written.entry(name).or_default().extend(type_names);
        }
    }
    check_fields("## Histories", &written);
    let example = history.lines().take(2).collect::<Vec<_>>().join("\n");
    assert!(
        read("docs/reference/files.md").contains(&example),
        "{example}"
    );
}

#[test]
fn the_page_has_the_columns_of_a_recording() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("day.csv");
    let (recording, mut writers) = Recording::begin(&path, 1).unwrap();
    writers[0].push(&Step {
        due_ns: 0,
        kind: Kind::Send,
        user: 0,
        room: 0,
        size: 120,
        latest: false,
    });
    drop(writers);
    let user = |_| Cow::Borrowed("O'Hara, Scarlett");
    recording.finish(&user, &|_| Cow::Borrowed("Tara")).unwrap();
    let written = fs::read_to_string(path).unwrap();
    let columns = names(&documented_in("docs/reference/replay.md", "## Recordings")).join(",");
    assert_eq!(written.lines().next(), Some(columns.as_str()));
    assert!(
        read("docs/reference/replay.md").contains(&written),
        "{written}"
    );
}
