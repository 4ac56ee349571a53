//! Comparisons of directories whose trials differ in length, or whose RTT matrices differ.

use telegraft_analysis::compare::{self, Judgement};
use telegraft_analysis::stats::NOISE;

use crate::fixture::{AFTER, BEFORE, Fixture, Origin, SENDS};
use crate::{directory, terminal_text, verdict};

/// Many short trials of [`SENDS`], under another name.
const SHORT: Fixture = Fixture {
    trials: 18,
    suffix: "-short",
    edit_row: |row| {
        row.warmup_s = 0.15;
        row.duration_s = 0.4;
        row.ok = (row.ok_per_s * row.duration_s).round() as u64;
        row.config_hash += "-short";
    },
    ..SENDS
};

const SHORT_AND_SLOW: Fixture = Fixture {
    ok_per_s: 4_000.0,
    ..SHORT
};

#[test]
fn a_baseline_with_longer_trials_is_checked_with_a_warning() {
    let dir = tempfile::tempdir().unwrap();
    let old = directory(&dir, "old", &BEFORE, &[Fixture { trials: 3, ..SENDS }]);
    for (name, new, expected) in [
        ("same", SHORT, Judgement::Passed),
        ("slow", SHORT_AND_SLOW, Judgement::Regressed),
    ] {
        let new = directory(&dir, name, &AFTER, &[new]);
        let mut comparison = compare::sides(&old, &new, NOISE).unwrap();
        assert_eq!(comparison.find_regressions(0.05).judgement(), expected);
        let text = terminal_text(&comparison);
        let lengths = "10 s after a warm-up of 1 s (A), 0.4 s after a warm-up of 0.15 s (B)";
        assert!(text.contains(lengths), "{text}");
    }
}

#[test]
fn unused_sites_in_an_rtt_matrix_do_not_prevent_a_comparison() {
    let dir = tempfile::tempdir().unwrap();
    let with_rtts = |matrix| {
        [Fixture {
            round_trips: Some(matrix),
            ..SENDS
        }]
    };
    let old = directory(&dir, "old", &BEFORE, &with_rtts("a-b-4ms-a-c-9ms-b-c-7ms"));
    for (matrix, expected) in [
        ("a-c-9ms-a-b-4ms-c-b-7ms-a-far-2s", Judgement::Passed),
        ("a-b-4ms-a-c-9ms-b-c-8ms", Judgement::Incomplete),
    ] {
        let new = directory(&dir, matrix, &AFTER, &with_rtts(matrix));
        let mut comparison = compare::sides(&old, &new, NOISE).unwrap();
        assert_eq!(comparison.find_regressions(0.05).judgement(), expected);
        let warns = terminal_text(&comparison).contains("the RTT matrices differ");
        assert_eq!(warns, expected == Judgement::Passed);
    }
}

#[test]
fn a_trend_continues_across_a_change_of_length() {
    let dir = tempfile::tempdir().unwrap();
    let last = Origin {
        nonce: "90de",
        first_trial_s: 200_000,
        ..AFTER
    };
    let sides = [
        directory(&dir, "monday", &BEFORE, &[SENDS]),
        directory(&dir, "tuesday", &AFTER, &[SHORT]),
        directory(&dir, "wednesday", &last, &[SHORT_AND_SLOW]),
    ];
    let comparison = compare::trend(&sides, NOISE).unwrap();
    assert_eq!(verdict(&comparison, "write-heavy", "ok_per_s"), "slower");
    let text = terminal_text(&comparison);
    assert!(text.contains("since wednesday"), "{text}");
    assert_eq!(text.matches("different lengths").count(), 1, "{text}");
}

#[test]
fn trials_of_the_same_length_are_preferred() {
    let dir = tempfile::tempdir().unwrap();
    let both = directory(&dir, "both", &BEFORE, &[SENDS, SHORT_AND_SLOW]);
    let short = directory(&dir, "short", &AFTER, &[SHORT_AND_SLOW]);
    for (a, b) in [(&both, &short), (&short, &both)] {
        let comparison = compare::sides(a, b, NOISE).unwrap();
        assert_eq!(
            verdict(&comparison, "write-heavy", "ok_per_s"),
            "within-noise"
        );
        assert!(!terminal_text(&comparison).contains("different lengths"));
    }
}

#[test]
fn nothing_but_the_length_may_differ() {
    let dir = tempfile::tempdir().unwrap();
    let old = directory(&dir, "old", &BEFORE, &[SENDS]);
    let other_mailbox = Fixture {
        mailbox: "fifo",
        ..SHORT
    };
    let other_file = Fixture {
        edit_row: |row| row.config_hash += "-edited",
        ..SENDS
    };
    let new = directory(&dir, "new", &AFTER, &[other_mailbox, other_file]);
    assert!(compare::sides(&old, &new, NOISE).unwrap().is_empty());
}

#[test]
fn faults_in_trials_of_different_duration_get_no_ratio() {
    let dir = tempfile::tempdir().unwrap();
    let long = Fixture {
        edit_row: |row| row.failover_ms = Some(400.0),
        ..SENDS
    };
    let short = Fixture {
        edit_row: |row| {
            (SHORT.edit_row)(row);
            row.failover_ms = Some(400.0);
        },
        ..SHORT_AND_SLOW
    };
    let later = Origin {
        nonce: "90de",
        first_trial_s: 200_000,
        ..AFTER
    };
    let old = directory(&dir, "old", &BEFORE, std::slice::from_ref(&long));
    let again = directory(&dir, "again", &AFTER, &[long]);
    let new = directory(&dir, "new", &later, &[short]);
    for comparison in [
        compare::sides(&old, &new, NOISE),
        compare::sides(&new, &old, NOISE),
        compare::trend(&[old.clone(), again, new.clone()], NOISE),
    ] {
        let mut comparison = comparison.unwrap();
        let text = terminal_text(&comparison);
        assert!(!text.contains('%'), "{text}");
        let check = comparison.find_regressions(0.05);
        assert_eq!(check.judgement(), Judgement::Incomplete);
        assert!(check.not_judged[0].contains("--duration"), "{check:?}");
    }
}
