//! Retries get a warning, unless the experiment explains them.

use std::fs;
use std::path::Path;

use telegraft_formats::results::RunRow;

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
        "ulimit -Hn",
    ] {
        assert!(text.contains(part), "{text}");
    }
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
