//! Tests reading result files that a spreadsheet has saved, and perhaps damaged.

use std::path::{Path, PathBuf};

use telegraft_formats::results::{
    ClusterRow, ElectionRow, EventRow, ResultDir, Row, RunLine, StageRow,
};
use telegraft_formats::settings::{Setting, Value};

fn measured_results(run: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../../analysis/tests/data/measured")
        .join(run)
}

const ELECTIONS: &str = "elections";

/// Returns the column names and the rows of a CSV file.
fn table(path: &Path) -> (Vec<String>, Vec<Vec<String>>) {
    let mut reader = csv::Reader::from_path(path).unwrap();
    let cells = |record: &csv::StringRecord| record.iter().map(str::to_owned).collect();
    let names = cells(reader.headers().unwrap());
    (
        names,
        reader
            .records()
            .map(|record| cells(&record.unwrap()))
            .collect(),
    )
}

/// Saves rows as the file of `T`, and returns the number of good rows and the problems.
fn read<T: Row>(names: &[String], rows: &[Vec<String>]) -> (usize, Vec<String>) {
    let dir = tempfile::tempdir().unwrap();
    let mut writer = csv::Writer::from_path(dir.path().join(T::FILE)).unwrap();
    writer.write_record(names).unwrap();
    for row in rows {
        writer.write_record(row).unwrap();
    }
    writer.flush().unwrap();
    let mut accepted = 0;
    let problems = ResultDir::open(dir.path())
        .unwrap()
        .for_each(|_, _: T| accepted += 1);
    (
        accepted,
        problems.unwrap().iter().map(ToString::to_string).collect(),
    )
}

/// How many rows of a file an edit has changed, and how many of these the reader refuses.
#[derive(Debug)]
struct RowCounts {
    changed: usize,
    refused: usize,
}

/// Applies `edit_cell` to each cell of a measured file, and reads the changed rows.
fn changed_and_refused<T: Row>(run: &str, edit_cell: fn(&str) -> String) -> RowCounts {
    let (names, rows) = table(&measured_results(run).join(T::FILE));
    let mut changed = Vec::new();
    for row in rows {
        let edited: Vec<String> = row.iter().map(|cell| edit_cell(cell)).collect();
        if edited != row {
            changed.push(edited);
        }
    }
    let (accepted, _) = read::<T>(&names, &changed);
    RowCounts {
        changed: changed.len(),
        refused: changed.len() - accepted,
    }
}

/// Applies `edit_cell` to each kind of result file that has fractions, and asserts `check` for it.
fn for_each_file(edit_cell: fn(&str) -> String, check: fn(&RowCounts) -> bool) {
    let counts = [
        changed_and_refused::<RunLine>(ELECTIONS, edit_cell),
        changed_and_refused::<ElectionRow>(ELECTIONS, edit_cell),
        changed_and_refused::<StageRow>(ELECTIONS, edit_cell),
        changed_and_refused::<EventRow>("peers", edit_cell),
        changed_and_refused::<ClusterRow>(ELECTIONS, edit_cell),
    ];
    assert!(counts.iter().any(|rows| rows.changed > 100), "{counts:?}");
    assert!(counts.iter().all(check), "{counts:?}");
}

/// Imitates a spreadsheet with a decimal comma, which takes the point in `52.875` for a thousands
/// separator.
fn drop_ambiguous_point(cell: &str) -> String {
    if let Some((whole, fraction)) = cell.split_once('.')
        && matches!(whole.parse::<u16>(), Ok(1..=999))
        && fraction.len() == 3
    {
        return cell.replace('.', "");
    }
    cell.to_owned()
}

#[test]
fn rows_that_have_lost_a_decimal_point_are_refused() {
    for_each_file(drop_ambiguous_point, |rows| rows.refused == rows.changed);
}

#[test]
fn rows_that_have_only_lost_their_zeros_are_read() {
    let drop_trailing_zero = |cell: &str| cell.trim_suffix(".0").to_owned();
    for_each_file(drop_trailing_zero, |rows| rows.refused == 0);
}

/// Sets these cells in a row whose `op` is `all`, and returns the problems of reading it.
fn problems_with(cells: &[(&str, &str)]) -> Vec<String> {
    let (names, rows) = table(&measured_results(ELECTIONS).join(RunLine::FILE));
    let index_of = |column: &str| names.iter().position(|name| name == column).unwrap();
    let mut row = rows
        .into_iter()
        .find(|row| row[index_of("op")] == "all")
        .unwrap();
    let defaults = [("ok", "423"), ("duration_s", "8.0"), ("ok_per_s", "52.875")];
    for (column, text) in defaults.iter().chain(cells) {
        row[index_of(column)] = (*text).to_owned();
    }
    let (_, problems) = read::<RunLine>(&names, &[row]);
    problems
}

#[test]
fn a_run_that_contradicts_itself_names_the_column_and_the_likely_cause() {
    let truncated = "a-b-1ms-".repeat(4096);
    for (column, text, reason) in [
        (
            "ok_per_s",
            "52875",
            "column ok_per_s: the number contradicts its row",
        ),
        ("ok_per_s", "52875.0", "A spreadsheet with a decimal comma"),
        ("duration_s", "8125", "column ok_per_s:"),
        ("ok", "423000", "column ok:"),
        ("machine_busy", "875", "column machine_busy:"),
        ("response_mean_us", "812125000", "column response_mean_us:"),
        ("cluster_cpu_cores", "1125", "column cluster_cpu_cores:"),
        ("target_rate_per_s", "52875", "column target_rate_per_s:"),
        ("clock_offset_ms", "-12345", "column clock_offset_ms:"),
        ("response_p99_us", "2.000", "column response_p95_us:"),
        ("service_p50_us", "999999999", "column service_p50_us:"),
        (
            "round_trips",
            &truncated,
            "column round_trips: the text is cut off",
        ),
    ] {
        let problems = problems_with(&[(column, text)]);
        let [problem] = &problems[..] else {
            panic!("{column}: {problems:?}");
        };
        assert!(
            problem.starts_with("runs.csv:2: ") && problem.contains(reason),
            "{problem}"
        );
    }
}

#[test]
fn unusual_but_undamaged_runs_are_read() {
    let interrupted = [
        ("verdict", "invalid:interrupted"),
        ("ok", "0"),
        ("ok_per_s", "0.0"),
        ("duration_s", "0.001"),
        ("cluster_cpu_cores", "1230.0"),
        ("target_rate_per_s", "500000"),
    ];
    for cells in [
        &interrupted[..],
        &[("ok_per_s", "53")],
        &[("op", "election"), ("ok_per_s", "0.0")],
        &[("op", "seen"), ("ok_per_s", "423000.0")],
        &[("shard", "2 of 1000"), ("target_rate_per_s", "52875")],
        &[("clock_offset_ms", "-5000.0")],
    ] {
        assert_eq!(problems_with(cells), [""; 0], "{cells:?}");
    }
}

#[test]
fn throughput_is_checked_against_scheduled_operations_instead_of_successes() {
    let (names, rows) = table(&measured_results(ELECTIONS).join(RunLine::FILE));
    let is_accepted = |[ok, unfinished, ok_per_s]: [&str; 3]| {
        let mut row = rows[0].clone();
        let cells = [
            ("ok", ok),
            ("attempts", ok),
            ("unfinished", unfinished),
            ("ok_per_s", ok_per_s),
            ("duration_s", "1.0"),
        ];
        for (column, text) in cells {
            row[names.iter().position(|name| name == column).unwrap()] = text.to_owned();
        }
        let (accepted, _) = read::<RunLine>(&names, &[row]);
        accepted == 1
    };
    assert!(
        is_accepted(["0", "900", "52.875"]),
        "all successes were due in the warm-up"
    );
    assert!(
        is_accepted(["900", "0", "0.125"]),
        "nearly all came after the measured time"
    );
    assert!(!is_accepted(["0", "900", "52875"]));
    assert!(!is_accepted(["53", "0", "52875"]));
}

/// Whether `text` is a number that the setting accepts and writes back unchanged.
fn is_numeric_value(setting: Setting, text: &str) -> bool {
    match setting.definition().kind.parse(text) {
        Ok(Value::Word(_)) | Err(_) => false,
        Ok(value) => value.to_string() == text,
    }
}

#[test]
#[ignore = "slow: CI runs it"]
fn every_numeric_column_is_read_with_a_decimal_comma() {
    let (names, rows) = table(&measured_results(ELECTIONS).join(RunLine::FILE));
    let dir = tempfile::tempdir().unwrap();
    // Reads the first row with `text` in `column`, from a file with the decimal mark `mark`.
    let read = |column: &str, text: &str, mark: &str| {
        let cell = |name: &&str| {
            let old = names
                .iter()
                .position(|header| header == name)
                .map_or("", |index| &rows[0][index]);
            let cell = if *name == column { text } else { old };
            if cell.parse::<f64>().is_ok() {
                cell.replace('.', mark)
            } else {
                cell.to_owned()
            }
        };
        let cells: Vec<String> = RunLine::columns().iter().map(cell).collect();
        let file = format!("{}\n{}\n", RunLine::columns().join(";"), cells.join(";"));
        std::fs::write(dir.path().join(RunLine::FILE), file).unwrap();
        let mut found: Option<RunLine> = None;
        ResultDir::open(dir.path())
            .unwrap()
            .for_each(|_, row| found = Some(row))
            .unwrap();
        found
    };
    let mut tested = Vec::new();
    for column in RunLine::columns() {
        let setting = Setting::ALL
            .into_iter()
            .find(|setting| setting.is_added() && setting.key() == *column);
        let is_numeric = |text: &str| match setting {
            Some(setting) => is_numeric_value(setting, text),
            None => read(column, "word", ".").is_none(),
        };
        for text in ["0.125", "1.5", "1.0"] {
            if !is_numeric(text) {
                continue;
            }
            let with_point = read(column, text, ".");
            assert_eq!(read(column, text, ","), with_point, "{column} {text}");
            if with_point.is_some() {
                tested.push(*column);
            }
        }
    }
    tested.dedup();
    assert!(tested.len() > 30 && tested.contains(&"cpus"), "{tested:?}");
}
