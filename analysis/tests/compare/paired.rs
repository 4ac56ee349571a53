//! Comparisons of paired trials: sweeps, repeated configurations and disturbed trials.

use telegraft_analysis::compare::{self, Comparison, Setting};
use telegraft_analysis::stats::NOISE;
use telegraft_formats::results::RunRow;

use crate::fixture::{AFTER, BEFORE, Fixture, SENDS};
use crate::{check_golden, directory, row, terminal_text, verdict};

/// Returns the labels of the compared pairs.
fn labels(comparison: &Comparison) -> Vec<String> {
    let json: serde_json::Value = serde_json::from_str(&comparison.json()).unwrap();
    let rows = json["rows"].as_array().unwrap().iter();
    let label = |row: &serde_json::Value| row["system"].as_str().unwrap().to_owned();
    let mut labels: Vec<String> = rows.map(label).collect();
    labels.dedup();
    labels
}

/// Applies the settings in the suffix of the run id, such as `-clients-8-rtt-1000`.
fn apply_suffix(row: &mut RunRow) {
    let id = row.run_id.clone();
    let words: Vec<&str> = id.split('-').collect();
    for &[key, value] in words.array_windows() {
        match (key, value.parse::<u16>()) {
            ("clients", Ok(value)) => {
                row.clients = value.into();
                row.connections = value.into();
            }
            ("rate", Ok(value)) => row.target_rate_per_s = Some(value.into()),
            ("bytes", Ok(value)) => row.message_bytes = value.into(),
            ("rtt", Ok(value)) => row.rtt_us = Some(value.into()),
            ("sync", Ok(value)) => row.sync_time_us = Some(value.into()),
            ("jitter", Ok(value)) => row.jitter_us = Some(value.into()),
            ("megabytes", Ok(value)) => {
                row.bandwidth_bytes_per_s = Some(u64::from(value) * 1_000_000)
            }
            ("far", Ok(value)) => row.client_rtt_us = Some(value.into()),
            _ => continue,
        }
        row.config_hash += &[key, value].concat();
    }
}

fn swept(suffix: &'static str, ok_per_s: f64) -> Fixture {
    Fixture {
        suffix,
        ok_per_s,
        edit_row: apply_suffix,
        ..SENDS
    }
}

#[test]
fn each_value_of_a_sweep_is_compared_with_the_lowest() {
    let dir = tempfile::tempdir().unwrap();
    let sweep = [
        swept("-clients-64-rtt-0", 9_000.0),
        swept("-clients-64-rtt-5000", 6_000.0),
        swept("-clients-1-rtt-5000", 180.0),
        swept("-clients-1-rtt-0", 1_000.0),
        swept("-clients-8-rtt-0", 5_000.0),
        swept("-clients-8-rtt-5000", 1_400.0),
    ];
    let suite = directory(&dir, "suite", &BEFORE, &sweep);
    let by = |setting| compare::by(&suite, setting, NOISE).unwrap();
    check_golden("by-clients.txt", &by(Setting::Clients).terminal());
    let expected = [64, 1, 8].map(|n| format!("telegraft ×3, none → 5 ms, clients {n}"));
    assert_eq!(labels(&by(Setting::Rtt)), expected);
    assert!(by(Setting::SyncTime).is_empty() && by(Setting::Part).is_empty());
}

#[test]
fn the_summary_sentence_of_a_sweep_ignores_null() {
    let dir = tempfile::tempdir().unwrap();
    let null = |fixture| Fixture {
        system: "null",
        replicas: 0,
        ..fixture
    };
    let sweep = [
        swept("-clients-1", 1_000.0),
        swept("-clients-8", 2_000.0),
        null(swept("-clients-1", 2_000.0)),
        null(swept("-clients-8", 16_000.0)),
    ];
    let suite = directory(&dir, "suite", &BEFORE, &sweep);
    let comparison = compare::by(&suite, Setting::Clients, NOISE).unwrap();
    assert!(comparison.sentence().starts_with("telegraft ×3"));
}

#[test]
fn rates_sizes_and_conditions_are_compared() {
    let dir = tempfile::tempdir().unwrap();
    let open = |suffix| Fixture {
        arrival: "open",
        ..swept(suffix, 100.0)
    };
    let suite = [
        SENDS,
        swept("-bytes-4096", 100.0),
        swept("-sync-2000", 100.0),
        swept("-jitter-500", 100.0),
        swept("-megabytes-10", 100.0),
        swept("-far-3000", 100.0),
        open("-rate-2000"),
        open("-rate-500"),
    ];
    let suite = directory(&dir, "suite", &BEFORE, &suite);
    for (setting, expected) in [
        (Setting::Rate, "500 ops/s → 2,000 ops/s"),
        (
            Setting::MessageBytes,
            "128-byte messages → 4,096-byte messages",
        ),
        (Setting::SyncTime, "none → 2 ms"),
        (Setting::Jitter, "none → 0.5 ms"),
        (Setting::Bandwidth, "none → 10 MB/s"),
        (Setting::ClientRtt, "none → 3 ms"),
    ] {
        let labels = labels(&compare::by(&suite, setting, NOISE).unwrap());
        assert!(
            labels.len() == 1 && labels[0].contains(expected),
            "{labels:?}"
        );
    }
}

#[test]
fn paired_trials_cancel_machine_drift() {
    let dir = tempfile::tempdir().unwrap();
    let lanes = Fixture {
        edit_row: |row| row.ok_per_s *= f64::from(row.trial),
        ..SENDS
    };
    let fifo = Fixture {
        mailbox: "fifo",
        ok_per_s: 4_500.0,
        trials: 4,
        ..lanes
    };
    let suite = directory(&dir, "suite", &BEFORE, &[lanes, fifo]);
    let comparison = compare::by(&suite, Setting::Mailbox, NOISE).unwrap();
    let row = row(&comparison, "write-heavy", "ok_per_s");
    assert_eq!(row["paired"], true);
    assert_eq!(row["verdict"], "slower");
    let text = terminal_text(&comparison);
    assert!(
        text.contains("(5 trials of 10 s, then 4 trials of 10 s)"),
        "{text}"
    );
    assert!(
        text.contains("10 % slower") && text.contains("in 4 paired trials"),
        "{text}"
    );
}

#[test]
fn a_repeated_configuration_is_compared_with_its_original() {
    let dir = tempfile::tempdir().unwrap();
    let repeated = Fixture {
        suffix: "-again",
        ..SENDS
    };
    let fifo = Fixture {
        mailbox: "fifo",
        ..SENDS
    };
    let suite = directory(&dir, "suite", &BEFORE, &[repeated, SENDS, fifo]);
    let by_part = compare::by(&suite, Setting::Part, NOISE).unwrap();
    assert_eq!(verdict(&by_part, "write-heavy", "ok_per_s"), "within-noise");
    assert!(labels(&by_part)[0].contains("heavy → telegraft-3-lanes-write-heavy-again"));
    let by_mailbox = compare::by(&suite, Setting::Mailbox, NOISE).unwrap();
    assert!(terminal_text(&by_mailbox).contains("(10 trials of 10 s, then 5 trials of 10 s)"));
}

#[test]
fn disturbed_trials_are_valid_and_get_one_warning() {
    let dir = tempfile::tempdir().unwrap();
    let undisturbed = Fixture {
        mailbox: "fifo",
        ..SENDS
    };
    let disturbed = Fixture {
        edit_row: |row| row.machine_stolen = (row.trial == 2).then_some(0.3),
        ..SENDS
    };
    let later = directory(&dir, "later", &AFTER, std::slice::from_ref(&disturbed));
    let suite = directory(&dir, "suite", &BEFORE, &[disturbed, undisturbed]);
    let both: &[&str] = &["in 1 run of A,", "in 1 run of B,"];
    for (comparison, expected) in [
        (
            compare::by(&suite, Setting::Mailbox, NOISE),
            &["in 1 run,"][..],
        ),
        (compare::sides(&suite, &later, NOISE), both),
        (compare::trend(&[suite, later], NOISE), both),
    ] {
        let comparison = comparison.unwrap();
        assert_eq!(
            row(&comparison, "write-heavy", "ok_per_s")["a"]["trials"],
            5
        );
        let text = terminal_text(&comparison);
        for side in expected {
            let warning = format!("{side} CPU steal reached up to 30 %");
            assert!(text.contains(&warning), "{text}");
        }
        assert_eq!(text.matches("CPU steal").count(), expected.len(), "{text}");
    }
}
