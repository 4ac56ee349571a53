//! Marked values in the documents of users: write-ups and LaTeX tables.

use std::fs;

use telegraft_analysis::report::query::{TableFormat, TableLayout};
use telegraft_analysis::write_up::write_up;

use super::{Flaw, result};
use crate::fixtures::{Variant, steady_sweep};
use crate::query::query;

/// Returns the text that a write-up gets for a key, and the warnings.
fn quote(flaw: Flaw, key: &str) -> (String, Vec<String>) {
    let dir = result("default", flaw, 7_000);
    let results = dir.path().join("results");
    let file = dir.path().join("text.md");
    let marker = format!("a <!-- telegraft:value {key} --><!-- /telegraft -->\n");
    fs::write(&file, marker.repeat(2)).unwrap();
    let paths = std::slice::from_ref(&results);
    let (_, marked) = write_up(paths, &[], &results, &file, false).unwrap();
    let warnings = marked.iter().map(ToString::to_string).collect();
    (fs::read_to_string(file).unwrap(), warnings)
}

#[test]
fn a_write_up_gets_the_number_with_a_dagger_and_its_author_the_reason() {
    // These tables have the mark on the row's name, and in the row's remark.
    for (key, clean_key) in [
        (
            "throughput/write-heavy/send/telegraft x5/pooled_per_s",
            "throughput/write-heavy/send/telegraft x3/pooled_per_s",
        ),
        (
            "summary/write-heavy/5/p99_ms",
            "summary/write-heavy/3/p99_ms",
        ),
    ] {
        for flaw in [Flaw::Stall, Flaw::LostQuorum] {
            let (text, warnings) = quote(flaw, key);
            assert!(!text.contains('⚠') && text.contains("†<!--"), "{text}");
            let [warning] = warnings.as_slice() else {
                panic!("{flaw:?}, {key}: {warnings:?}");
            };
            assert!(warning.contains(key), "{warning}");
            assert_eq!(warning.matches(flaw.reason()).count(), 1, "{warning}");
        }
        let (text, warnings) = quote(Flaw::Stall, clean_key);
        assert!(warnings.is_empty() && !text.contains('†'), "{warnings:?}");
    }
}

#[test]
fn a_quoted_percentile_from_too_few_samples_gets_a_warning() {
    // Each configuration has under 100 reads.
    let dir = tempfile::tempdir().unwrap();
    let few: Variant = Box::new(|row| row.ok = 200);
    steady_sweep(dir.path(), 3, &[few]);
    let file = dir.path().join("text.md");
    for (op, count) in [("read", 1), ("send", 0)] {
        for table in ["latency", "latency-typical"] {
            let key = format!("{table}/write-heavy/{op}/telegraft x3/p99_ms");
            fs::write(
                &file,
                format!("a <!-- telegraft:value {key} --><!-- /telegraft -->"),
            )
            .unwrap();
            let paths = [dir.path().to_owned()];
            let (_, marked) = write_up(&paths, &[], dir.path(), &file, false).unwrap();
            assert_eq!(marked.len(), count, "{key}: {marked:?}");
        }
    }
}

#[test]
fn a_latex_table_marks_a_whole_row_once_and_keeps_its_intervals() {
    let dir = tempfile::tempdir().unwrap();
    let variants = [1, 3, 5].map(|replicas| -> Variant {
        Box::new(move |row| {
            row.replicas = replicas;
            row.response_mean_us = Some(f64::from(10_000 + 100 * row.trial));
            if replicas == 5 {
                Flaw::CpuSteal.change_row(row);
            }
        })
    });
    steady_sweep(dir.path(), 6, &variants);
    let layout = TableLayout {
        format: TableFormat::Latex,
        ..TableLayout::default()
    };
    let latex = String::from_utf8(query(dir.path()).table(&layout).unwrap().bytes).unwrap();
    let marked_row = latex.lines().find(|line| line.starts_with('5')).unwrap();
    assert_eq!(marked_row, r"5{$^{\dagger}$} & 2750 & 10.3 & 10.6 \\");
    // Each of the three rows has three confidence intervals.
    assert_eq!(latex.matches("}--\\num").count(), 9, "{latex}");
}
