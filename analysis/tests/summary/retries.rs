//! Retries get a warning, unless the experiment explains them.

use std::fs;
use std::path::Path;

use telegraft_formats::results::RunRow;
use telegraft_formats::systems::{Promise, Promises};
use telegraft_test_support::{ensure_column, set_cells};

use super::{INTERVALS_HEADER, draft};
use crate::fixtures::{Variant, steady_sweep};

/// Returns the warnings on a run with 4,500 retries, after an edit of its rows and of its files.
fn warnings(edit_row: fn(&mut RunRow), edit_files: fn(&Path)) -> String {
    let dir = tempfile::tempdir().unwrap();
    let variant: Variant = Box::new(move |row| {
        row.retries = if row.op.as_str() == "send" { 4_500 } else { 0 };
        edit_row(row);
    });
    steady_sweep(dir.path(), 1, &[variant]);
    let intervals = format!(
        "{INTERVALS_HEADER}\n\
         1,variant-0-t1,0,send,1,0,0,,,,reset:20 503:4000,0,4020,,,,\n\
         1,variant-0-t1,1,send,1,0,0,,,,503:480,0,480,,,,\n"
    );
    fs::write(dir.path().join("intervals.csv"), intervals).unwrap();
    edit_files(dir.path());
    draft(dir.path()).summary().warnings.join(" ")
}

#[test]
fn retries_are_named_with_the_responses_and_the_remedy() {
    let text = warnings(|_| {}, |_| {});
    for part in [
        "clients made 4,500 retries",
        "4,480 with status 503 and 20 with a broken connection",
        "lower the load",
    ] {
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn the_first_sight_of_a_leader_is_no_election_and_explains_no_retries() {
    fn write_leader_event(dir: &Path, term: u64) {
        let header = "schema_version,run_id,at_s,event,replica,detail";
        let events = format!("{header}\n1,variant-0-t1,0.2,leader,1,term {term}\n");
        fs::write(dir.join("events.csv"), events).unwrap();
    }
    let first_sight = warnings(|_| {}, |dir| write_leader_event(dir, 1));
    assert!(first_sight.contains("4,500 retries"), "{first_sight}");
    assert!(!first_sight.contains("election"), "{first_sight}");
    let elected = warnings(|_| {}, |dir| write_leader_event(dir, 2));
    assert!(elected.contains("unplanned election"), "{elected}");
}

#[test]
fn the_advice_fits_the_statuses_and_the_settings() {
    type Case = (fn(&mut RunRow), fn(&Path), &'static [&'static str]);
    const ADVICE: [&str; 5] = [
        "--targets leader",
        "--mailbox-size",
        "ulimit",
        "lower the load",
        "logs",
    ];
    let cases: [Case; 11] = [
        (
            |row| use_own_program(row, "any"),
            |dir| fail_with(dir, "503"),
            &["--targets leader"],
        ),
        (
            |row| use_own_program(row, "leader"),
            |dir| fail_with(dir, "503"),
            &["logs"],
        ),
        (
            |row| use_own_program(row, "any"),
            |dir| fail_with(dir, "500"),
            &["logs"],
        ),
        (
            |row| row.targets = "any".into(),
            |dir| fail_with(dir, "503"),
            &["lower the load"],
        ),
        (|_| {}, |dir| fill_mailbox(dir, "4"), &["--mailbox-size"]),
        (
            |row| {
                row.durability = "unknown".into();
                row.clients = 5_000;
            },
            |dir| fail_with(dir, "503"),
            &["ulimit", "lower the load"],
        ),
        // The 64 clients cannot fill this mailbox.
        (|_| {}, |dir| fill_mailbox(dir, "1000"), &["lower the load"]),
        (
            |row| row.durability = "unknown".into(),
            |dir| fail_with(dir, "503"),
            &["ulimit", "lower the load"],
        ),
        (|_| {}, |dir| fail_with(dir, "timeout"), &["lower the load"]),
        (|_| {}, |dir| fail_with(dir, "refused"), &["logs"]),
        (
            |_| {},
            |dir| fs::remove_file(dir.join("intervals.csv")).unwrap(),
            &["logs"],
        ),
    ];
    for (nth, (edit_row, edit_files, expected)) in cases.into_iter().enumerate() {
        let text = warnings(edit_row, edit_files);
        let mut found = ADVICE.to_vec();
        found.retain(|advice| text.contains(advice));
        assert_eq!(found, expected, "case {nth}: {text}");
    }
}

fn use_own_program(row: &mut RunRow, targets: &str) {
    row.system = "mine".into();
    row.promises = Some(Promises::of(&[Promise::Stores, Promise::Numbers]));
    row.targets = targets.into();
}

fn fail_with(dir: &Path, failure: &str) {
    let row = format!("1,variant-0-t1,0,send,1,0,0,,,,{failure}:4500,0,4500,,,,");
    fs::write(
        dir.join("intervals.csv"),
        format!("{INTERVALS_HEADER}\n{row}\n"),
    )
    .unwrap();
}

fn fill_mailbox(dir: &Path, size: &str) {
    fail_with(dir, "503");
    let runs = dir.join("runs.csv");
    ensure_column(&runs, "mailbox_size");
    set_cells(&runs, "mailbox_size", size, |line, _| line > 1);
}

#[test]
fn a_fault_an_intended_overload_or_a_few_retries_get_no_warning() {
    let intend_overload = |dir: &Path| {
        let suite = fs::read_to_string(dir.join("suite.toml")).unwrap();
        fs::write(dir.join("suite.toml"), suite + "overload = true\n").unwrap();
    };
    for text in [
        warnings(|row| row.failover_ms = Some(400.0), |_| {}),
        warnings(|_| {}, intend_overload),
        warnings(|row| row.retries = 2, |_| {}),
    ] {
        assert!(!text.contains("retries"), "{text}");
    }
}
