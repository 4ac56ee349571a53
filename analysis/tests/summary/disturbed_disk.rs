//! A run is marked only if other programs wrote much to its disk, and its fsyncs were slower.

use telegraft_test_support::{ensure_column, set_cells};

use super::{assert_order, draft, printed};
use crate::fixtures::{Variant, steady_sweep};

/// One second beside a program that writes 300 MB/s.
const DISTURBED: [(&str, &str); 5] = [
    ("disk_written_bytes", "310000000"),
    ("disk_others_bytes", "300000000"),
    ("disk_flushes", "200"),
    ("flush_us", "2000"),
    ("flush_before_us", "100"),
];

/// Returns the summary of a disturbed run, after these changes to its cells.
fn summary_with(changes: &[(&str, &str)]) -> String {
    let dir = tempfile::tempdir().unwrap();
    let variant: Variant = Box::new(|row| row.duration_s = 1.0);
    steady_sweep(dir.path(), 1, &[variant]);
    let path = dir.path().join("runs.csv");
    for (column, value) in DISTURBED.iter().chain(changes) {
        ensure_column(&path, column);
        set_cells(&path, column, value, |line, _| line > 1);
    }
    printed(&draft(dir.path()))
}

#[test]
fn writes_of_other_programs_that_slow_the_flushes_are_marked() {
    assert_order(
        &summary_with(&[]),
        &[
            "⚠ may be distorted by background disk writes",
            "a flush took 2.00 ms instead of the usual 0.100 ms, beside up to 300 MB/s",
            "another disk",
        ],
    );
}

#[test]
fn a_slow_disk_or_harmless_writes_get_no_mark() {
    let little = [
        ("disk_written_bytes", "9000000"),
        ("disk_others_bytes", "8000000"),
        ("disk_flushes", "60"),
    ];
    for changes in [
        &[("disk_others_bytes", "0")][..],
        &[("disk_others_bytes", "")],
        &little,
        // Most bytes are checkpoints.
        &[("disk_written_bytes", "900000000")],
        // The bytes are a few blocks for each flush, as in a journal.
        &[("disk_flushes", "10000")],
        // The flushes took hardly any time, or no longer than usual.
        &[("disk_flushes", "20")],
        &[("flush_us", "250"), ("disk_flushes", "1000")],
        &[("sync_time_us", "5000")],
        &[("durability", "none")],
    ] {
        let text = summary_with(changes);
        assert!(!text.contains("disk writes"), "{changes:?}: {text}");
    }
}

#[test]
fn a_users_program_is_marked_only_if_it_is_known_to_fsync() {
    for (flushes_per_write, is_marked) in [("1", true), ("0", false), ("", false)] {
        let text = summary_with(&[
            ("system", "mine"),
            ("promises", "stores order numbers fresh-reads"),
            ("flushes_per_write", flushes_per_write),
        ]);
        assert_eq!(text.contains("disk writes"), is_marked, "{text}");
    }
}
