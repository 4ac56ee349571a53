//! Comparisons within one suite.

use telegraft_analysis::compare::{self, Setting};
use telegraft_analysis::stats::NOISE;
use telegraft_formats::results::LogStorage;

use crate::fixture::{BEFORE, Fixture, Origin, SENDS};
use crate::{check_golden, directory, row, terminal_text, verdict};

#[test]
fn compares_settings_within_a_suite() {
    let dir = tempfile::tempdir().unwrap();
    let fifo = Fixture {
        mailbox: "fifo",
        ok_per_s: 4_500.0,
        ..SENDS
    };
    let five_replicas = Fixture {
        replicas: 5,
        ok_per_s: 4_000.0,
        ..SENDS
    };
    let one_replica = Fixture {
        replicas: 1,
        ok_per_s: 8_000.0,
        ..SENDS
    };
    let null = Fixture {
        system: "null",
        replicas: 0,
        ok_per_s: 12_000.0,
        ..SENDS
    };
    let suite = directory(
        &dir,
        "suite",
        &BEFORE,
        &[SENDS, fifo, five_replicas, one_replica, null],
    );
    let by = |setting| compare::by(&suite, setting, NOISE).unwrap().terminal();
    check_golden("by-mailbox.txt", &by(Setting::Mailbox));
    check_golden("by-replicas.txt", &by(Setting::Replicas));
    check_golden("by-system.txt", &by(Setting::System));
    let nothing = compare::by(&suite, Setting::Durability, NOISE).unwrap();
    assert!(nothing.is_empty());
    assert!(nothing.terminal().contains("There is nothing to compare:"));
}

#[test]
fn all_pairs_have_the_same_baseline_in_whatever_order_they_ran() {
    let dir = tempfile::tempdir().unwrap();
    let fixture = |(workload, mailbox)| Fixture {
        workload,
        mailbox,
        ..SENDS
    };
    let order = [
        ("chat", "lanes"),
        ("chat", "fifo"),
        ("sends", "fifo"),
        ("sends", "lanes"),
    ];
    let suite = directory(&dir, "suite", &BEFORE, &order.map(fixture));
    let comparison = compare::by(&suite, Setting::Mailbox, NOISE).unwrap();
    for workload in ["chat", "sends"] {
        let row = row(&comparison, workload, "ok_per_s");
        assert_eq!(row["system"], "telegraft ×3, lanes → fifo", "{workload}");
    }
}

/// Values of a setting may come from different directories, but then they were not interleaved.
#[test]
fn values_in_different_directories_may_drift() {
    let dir = tempfile::tempdir().unwrap();
    let lanes = directory(&dir, "lanes", &BEFORE, &[SENDS]);
    let later = Origin {
        first_trial_s: 3_600,
        nonce: "77c1",
        ..BEFORE
    };
    let fifo = directory(
        &dir,
        "fifo",
        &later,
        &[Fixture {
            mailbox: "fifo",
            ..SENDS
        }],
    );
    let both = [lanes, fifo].concat();
    let comparison = compare::by(&both, Setting::Mailbox, NOISE).unwrap();
    let text = terminal_text(&comparison);
    assert!(text.contains("⚠ some values of the setting"), "{text}");
    let row = row(&comparison, "write-heavy", "ok_per_s");
    assert_eq!(row["system"], "telegraft ×3, lanes → fifo");
}

/// The files do not say how an external cluster was started, so each directory may have another.
#[test]
fn external_clusters_of_two_directories_are_not_trials_of_one() {
    let dir = tempfile::tempdir().unwrap();
    let external = |name, nonce, first_trial_s, mailbox| {
        let origin = Origin {
            nonce,
            first_trial_s,
            ..BEFORE
        };
        let fixture = Fixture {
            mailbox,
            edit_row: |row| row.durability = LogStorage::Unknown.into(),
            ..SENDS
        };
        directory(&dir, name, &origin, &[fixture])
    };
    let first = external("first", "5f3a", 0, "lanes");
    let second = external("second", "77c1", 3_600, "lanes");
    let fifo = external("fifo", "88d2", 7_200, "fifo");
    let labels = |paths: &[std::path::PathBuf]| {
        let json = compare::by(paths, Setting::Mailbox, NOISE).unwrap().json();
        let json: serde_json::Value = serde_json::from_str(&json).unwrap();
        let rows = json["rows"].as_array().unwrap().iter();
        rows.filter(|row| row["metric"] == "ok_per_s")
            .map(|row| row["system"].as_str().unwrap().to_owned())
            .collect::<Vec<_>>()
    };
    let one_each = labels(&[first.clone(), fifo.clone()].concat());
    assert_eq!(one_each, ["telegraft ×3, lanes → fifo"]);
    let repeated = labels(&[first, second, fifo].concat());
    assert_eq!(repeated.len(), 2, "{repeated:?}");
    assert_ne!(repeated[0], repeated[1]);
}

/// A value without a valid trial has no directory.
#[test]
fn a_value_without_a_valid_trial_is_not_from_another_directory() {
    let dir = tempfile::tempdir().unwrap();
    let fifo = Fixture {
        mailbox: "fifo",
        trials: 1,
        invalid_trial: Some(1),
        ..SENDS
    };
    let suite = directory(&dir, "suite", &BEFORE, &[SENDS, fifo]);
    let comparison = compare::by(&suite, Setting::Mailbox, NOISE).unwrap();
    let text = terminal_text(&comparison);
    assert!(!text.contains("different directories"), "{text}");
    assert!(text.contains("is excluded: "), "{text}");
}

#[test]
fn an_a_a_test_compares_odd_with_even_trials() {
    let dir = tempfile::tempdir().unwrap();
    let six_trials = Fixture { trials: 6, ..SENDS };
    let too_few_trials = Fixture {
        workload: "chat",
        ..SENDS
    };
    let one_trial = Fixture {
        workload: "once",
        trials: 1,
        ..SENDS
    };
    let suite = directory(
        &dir,
        "suite",
        &BEFORE,
        &[six_trials, too_few_trials, one_trial.clone()],
    );
    let comparison = compare::halves(&suite, NOISE).unwrap();
    check_golden("halves.txt", &comparison.terminal());
    assert_eq!(verdict(&comparison, "chat", "ok_per_s"), "too-few-trials");
    let alone = directory(&dir, "alone", &BEFORE, &[one_trial]);
    assert!(compare::halves(&alone, NOISE).unwrap().is_empty());
}
