//! Error messages for invalid suite and workload files.
//!
//! The directory `refused/` has valid TOML files. Next to each of them is a text file with
//! edits that make it invalid:
//!
//! ```text
//! - the text in the file (\n is a new line)
//! + the invalid text that replaces it
//! 4: the error message, after its line number
//! ```
//!
//! `UPDATE_GOLDENFILES=1 cargo test --test formats suites` writes the current messages. Read
//! the difference before you commit it.

use std::assert_matches;
use std::fs;
use std::path::{Path, PathBuf};

use telegraft_formats::suite;
use telegraft_formats::suite::{Overrides, SuiteError};
use telegraft_test_support::assert_golden;

use super::{directory, load_suite, replaced};

fn cases_directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("formats/suites/refused")
}

fn valid_toml(name: &str) -> String {
    fs::read_to_string(cases_directory().join(format!("{name}.toml"))).unwrap()
}

/// Applies each edit in `<name>.txt`, and compares the errors with those in the file.
fn assert_golden_errors(name: &str, error_of: impl Fn(&str) -> String) {
    let valid_toml = valid_toml(name);
    let path = cases_directory().join(format!("{name}.txt"));
    let cases = fs::read_to_string(&path).unwrap();
    let unescaped = |text: &str| text.trim_prefix(' ').replace("\\n", "\n");
    let mut from = None;
    let mut to = None;
    let mut actual = String::new();
    let mut checked = 0;
    for line in cases.lines() {
        if let Some(text) = line.strip_prefix('-') {
            from = Some(unescaped(text));
        } else if let Some(text) = line.strip_prefix('+') {
            to = Some(unescaped(text));
        } else if let (Some(from), Some(to)) = (from.take(), to.take()) {
            // This line is the expected error for the edit above it.
            let error = error_of(&replaced(&valid_toml, &from, &to));
            let file_prefix = format!("{name}.toml:");
            let start = error
                .find(&file_prefix)
                .unwrap_or_else(|| panic!("{from}, {to}: {error}"));
            actual.push_str(&error[start + file_prefix.len()..]);
            actual.push('\n');
            checked += 1;
            continue;
        }
        actual.push_str(line);
        actual.push('\n');
    }
    assert!(checked > 5, "{checked} cases");
    assert_golden(path, &actual);
}

/// Returns the error for a workload file with this name and text.
fn workload_error(name: &str, bytes: &[u8]) -> String {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join(format!("{name}.toml"));
    fs::write(&path, bytes).unwrap();
    let found = suite::load_workload(path.to_str().unwrap(), &Overrides::default());
    let text = String::from_utf8_lossy(bytes);
    found.expect_err(&text).to_string()
}

#[test]
fn errors_in_an_open_loop_are_reported_with_their_line() {
    assert_golden_errors("open", |text| workload_error("open", text.as_bytes()));
}

#[test]
fn errors_in_a_closed_loop_are_reported_with_their_line() {
    assert_golden_errors("closed", |text| workload_error("closed", text.as_bytes()));
}

#[test]
fn errors_in_a_trace_are_reported_with_their_line() {
    assert_golden_errors("trace", |text| workload_error("trace", text.as_bytes()));
}

/// Returns the error for a suite file with this name and text, in a directory with the workload
/// `small`.
fn suite_error(name: &str, text: &str) -> String {
    let dir = directory(text, &valid_toml("closed"));
    let path = dir.path().join(format!("{name}.toml"));
    fs::rename(dir.path().join("all.toml"), &path).unwrap();
    let error = load_suite(path.to_str().unwrap(), &Overrides::default());
    error.expect_err(text).to_string()
}

#[test]
fn errors_in_a_suite_are_reported_with_their_line() {
    assert_golden_errors("suite", |text| suite_error("suite", text));
}

#[test]
fn errors_in_the_parts_of_a_suite_are_reported_with_their_line() {
    assert_golden_errors("parts", |text| suite_error("parts", text));
}

#[test]
fn the_unedited_files_are_accepted() {
    for name in ["open", "closed", "trace"] {
        let path = cases_directory().join(format!("{name}.toml"));
        suite::load_workload(path.to_str().unwrap(), &Overrides::default()).unwrap();
    }
    for name in ["suite", "parts"] {
        let dir = directory(&valid_toml(name), &valid_toml("closed"));
        let path = dir.path().join("all.toml");
        load_suite(path.to_str().unwrap(), &Overrides::default()).unwrap();
    }
}

#[test]
fn a_misplaced_argument_gets_the_right_option() {
    let dir = tempfile::tempdir().unwrap();
    let system_file = dir.path().join("mine.toml");
    fs::write(&system_file, "name = 'mine'\ncommand = ['a', '{listen}']").unwrap();
    for (name, expected) in [
        (system_file.to_str().unwrap(), "--system-file"),
        ("http://localhost:8351", "load write-heavy --target"),
        ("127.0.0.1:8351", "load write-heavy --target"),
        ("3", "with commas"),
        ("5ms", "with commas"),
        ("chta", "did you mean \"chat\"?"),
    ] {
        let as_option = Overrides {
            workloads: Some(vec![name.to_owned()]),
            ..Overrides::default()
        };
        for error in [
            load_suite(name, &Overrides::default()).unwrap_err(),
            suite::load_workload(name, &Overrides::default()).unwrap_err(),
            load_suite("default", &as_option).unwrap_err(),
        ] {
            assert!(error.to_string().contains(expected), "{name}: {error}");
        }
    }
}

#[test]
fn an_open_loop_needs_a_valid_rate_or_polling() {
    let base = "message_bytes = 64\n[arrival]\nmodel = \"open\"\nrate = 0\n\
                [population]\nusers = 4\nrooms = 2\nrooms_per_user = 1\n";
    let assert_refused = |text: &str, expected: &str| {
        let error = workload_error("mine", text.as_bytes());
        assert!(error.contains(expected), "{error}");
    };
    assert_refused(base, "mine.toml:2: no operation would be scheduled");
    assert_refused(
        &replaced(base, "rate = 0\n", ""),
        "mine.toml:2: an open loop needs a rate",
    );
    let polling = format!("{base}[polling]\nevery = \"1s\"\n");
    assert_refused(
        &replaced(&polling, "rate = 0", "rate = 1"),
        "at least one operation",
    );
    let too_many_polls =
        replaced(&polling, "users = 4", "users = 2000").replace("\"1s\"", "\"1ms\"");
    assert_refused(
        &too_many_polls,
        "mine.toml:10: that would be 2000000 polls/s",
    );
    let stages = "[[arrival.stages]]\nrate = 1\nfor = \"1s\"\n".repeat(1001);
    assert_refused(
        &replaced(base, "rate = 0\n", &stages),
        "1001 values: at most 1000",
    );
    // A workload that only polls is valid.
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("polls.toml");
    fs::write(&path, &polling).unwrap();
    suite::load_workload(path.to_str().unwrap(), &Overrides::default()).unwrap();
}

#[test]
fn files_that_are_no_workloads_are_refused() {
    let assert_refused = |bytes: &[u8], expected: &str| {
        let error = workload_error("mine", bytes);
        assert!(error.contains(expected), "{error}");
    };
    assert_refused(b"", "mine.toml:1: missing `arrival`");
    assert_refused(
        b"a\0 \0=\0 \x001\0",
        "mine.toml:1: this is UTF-16 without a byte-order mark",
    );
    assert_refused(
        &b"# more than that is not a workload\n".repeat(1 << 16),
        "longer than 1048576 bytes",
    );
    let nested = [b"a = ".as_slice(), &b"[".repeat(100_000)].concat();
    assert_refused(&nested, "mine.toml:1: this is not TOML");

    let dir = tempfile::tempdir().unwrap();
    fs::create_dir(dir.path().join("folder.toml")).unwrap();
    let folder = dir.path().join("folder.toml").display().to_string();
    for loaded in [
        suite::load_workload(&folder, &Overrides::default()).map(drop),
        load_suite(&folder, &Overrides::default()).map(drop),
    ] {
        let error = loaded.unwrap_err();
        assert_matches!(error, SuiteError::Unreadable { .. });
    }
    let badly_named = dir.path().join("….toml");
    fs::write(&badly_named, valid_toml("closed")).unwrap();
    let error =
        suite::load_workload(badly_named.to_str().unwrap(), &Overrides::default()).unwrap_err();
    assert!(error.to_string().contains("letters, digits"), "{error}");
}

#[test]
fn encodings_and_line_ends_of_common_editors_are_accepted() {
    let dir = tempfile::tempdir().unwrap();
    let text = valid_toml("open");
    let read = |name: &str, bytes: &[u8]| {
        let path = dir.path().join(name);
        fs::write(&path, bytes).unwrap();
        suite::load_workload(path.to_str().unwrap(), &Overrides::default())
    };
    let expected = read("open.toml", text.as_bytes()).unwrap();
    let utf16: Vec<u8> = "\u{feff}"
        .encode_utf16()
        .chain(text.encode_utf16())
        .flat_map(u16::to_le_bytes)
        .collect();
    let quoted = replaced(&text, "users = 100", "users = \"100\"");
    for bytes in [
        &[b"\xef\xbb\xbf", text.as_bytes()].concat(),
        &utf16,
        text.replace('\n', "\r\n").as_bytes(),
        text.replace('\n', "\r").as_bytes(),
        text.replace(" = ", "\t=\t").as_bytes(),
        quoted.as_bytes(),
    ] {
        let found = read("open.toml", bytes).unwrap();
        assert_eq!(found, expected, "{}", String::from_utf8_lossy(bytes));
    }
    for (name, workload_name) in [
        ("Große Last v1.2.toml", "grosse-last-v1-2"),
        ("OPEN.TOML", "OPEN"),
        ("open.toml.txt", "open-toml"),
    ] {
        let found = read(name, text.as_bytes()).unwrap();
        assert_eq!(found.name, workload_name);
    }
    let error = read(
        "open.toml",
        replaced(&text, "users = 100", "users = “100”").as_bytes(),
    );
    let error = error.unwrap_err().to_string();
    assert!(
        error.contains("open.toml:23: this is not TOML: “ is a typographic"),
        "{error}"
    );
}

#[test]
fn the_runs_of_a_suite_are_bounded() {
    let with_trials = |trials: u32| Overrides {
        trials: Some(trials),
        replicas: Some((1..=20).collect()),
        ..Overrides::default()
    };
    let runs = |trials| {
        load_suite("send-only", &with_trials(trials))
            .unwrap()
            .resolve()
    };
    assert_eq!(runs(500).unwrap().len(), 20);
    let error = runs(501).unwrap_err().to_string();
    assert!(
        error.contains("10020 runs") && error.contains("10000 at most"),
        "{error}"
    );
}

#[test]
fn faults_must_fit_the_run() {
    let suite = valid_toml("suite");
    let dir = directory(&suite, &valid_toml("open"));
    let path = dir.path().join("all.toml");
    let load = |overrides: &Overrides| {
        let error = load_suite(path.to_str().unwrap(), overrides);
        error.map(drop).map_err(|error| error.to_string())
    };
    load(&Overrides::default()).unwrap();
    fs::write(&path, replaced(&suite, "[3]", "[1, 3]")).unwrap();
    let error = load(&Overrides::default()).unwrap_err();
    assert!(
        error.contains("all.toml:3: workload small stops a replica"),
        "{error}"
    );
    let three = Overrides {
        replicas: Some(vec![3]),
        ..Overrides::default()
    };
    load(&three).unwrap();
    fs::write(&path, format!("{suite}duration = \"2s\"\n")).unwrap();
    let error = load(&Overrides::default()).unwrap_err();
    assert!(
        error.contains("all.toml:3: workload small has a fault at 2s"),
        "{error}"
    );
}
