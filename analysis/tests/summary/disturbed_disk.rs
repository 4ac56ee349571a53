//! A run is marked only if other programs wrote much to its disk, and the run waited for that disk.

use std::fs;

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
    summary_with_log_writes(changes, Some((20, 2_000)))
}

/// Like [`summary_with`], with the number of a replica's log writes, and their mean time in µs.
fn summary_with_log_writes(changes: &[(&str, &str)], log_writes: Option<(u32, u32)>) -> String {
    let dir = tempfile::tempdir().unwrap();
    let variant: Variant = Box::new(|row| row.duration_s = 1.0);
    steady_sweep(dir.path(), 1, &[variant]);
    let path = dir.path().join("runs.csv");
    for (column, value) in DISTURBED.iter().chain(changes) {
        ensure_column(&path, column);
        set_cells(&path, column, value, |line, _| line > 1);
    }
    if let Some((count, mean_us)) = log_writes {
        let header = "schema_version,run_id,replica,stage,count,mean_us,p50_us,p90_us,p99_us";
        let row =
            format!("1,variant-0-t1,1,log_sync,{count},{mean_us},{mean_us},{mean_us},{mean_us}");
        fs::write(dir.path().join("stages.csv"), format!("{header}\n{row}\n")).unwrap();
    }
    printed(&draft(dir.path()))
}

#[test]
fn heavy_writes_of_other_programs_are_marked() {
    assert_order(
        &summary_with(&[]),
        &[
            "⚠ may be distorted by background disk writes",
            "other programs wrote up to 300 MB/s",
            "another disk",
        ],
    );
}

#[test]
fn fast_flushes_do_not_hide_a_busy_disk() {
    let text = summary_with(&[("flush_us", "120"), ("disk_flushes", "1000")]);
    assert!(text.contains("disk writes"), "{text}");
}

#[test]
fn a_run_that_seldom_flushed_is_judged_by_its_log_writes() {
    for (sync_time_us, arrival, log_writes, is_marked) in [
        ("", "closed", Some((100, 9_000)), true),
        ("1000", "closed", Some((100, 9_000)), true),
        ("8000", "closed", Some((100, 9_000)), false),
        ("", "open", Some((100, 300)), false),
        // Another system does not time its log writes.
        ("", "closed", None, true),
        ("", "open", None, false),
    ] {
        let changes = [
            ("flush_us", "150"),
            ("response_mean_us", "2000"),
            ("sync_time_us", sync_time_us),
            ("arrival", arrival),
        ];
        let text = summary_with_log_writes(&changes, log_writes);
        let case = (sync_time_us, arrival, log_writes);
        assert_eq!(text.contains("disk writes"), is_marked, "{case:?}: {text}");
    }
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
        // The flushes took hardly any time.
        &[("disk_flushes", "20")],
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
