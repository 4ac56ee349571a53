//! The first line of a comparison.

use std::fs;

use telegraft_analysis::compare::{self, Setting};
use telegraft_analysis::stats::NOISE;
use telegraft_formats::results::LogStorage;

use crate::directory;
use crate::fixture::{AFTER, BEFORE, Fixture, SENDS};

/// Compares `before` with `after`, and returns the sentence.
fn sentence(before: &[Fixture], after: &[Fixture]) -> String {
    let dir = tempfile::tempdir().unwrap();
    let before = directory(&dir, "before", &BEFORE, before);
    let after = directory(&dir, "after", &AFTER, after);
    let comparison = compare::sides(&before, &after, NOISE).unwrap();
    let first_paragraph: String = comparison.terminal().split("\n\n").take(1).collect();
    let sentence = comparison.sentence();
    assert_eq!(first_paragraph.trim_end().replace('\n', " "), sentence);
    sentence
}

/// A workload whose p99 varies as little as its throughput.
fn steady(workload: &'static str) -> Fixture {
    Fixture {
        workload,
        p99_variation: 1.0,
        ..SENDS
    }
}

fn scaled_throughput(fixture: &Fixture, factor: f64) -> Fixture {
    Fixture {
        ok_per_s: fixture.ok_per_s * factor,
        ..fixture.clone()
    }
}

#[test]
fn the_sentence_names_the_largest_difference() {
    let writes = steady("write-heavy");
    let reads = steady("read-heavy");
    let chat = Fixture {
        arrival: "open",
        ..steady("chat")
    };
    let slow = |factor: f64| Fixture {
        p50_us: chat.p50_us * factor,
        ..chat.clone()
    };
    let three_workloads = [writes.clone(), reads.clone(), steady("mixed")];
    for (before, after, expected) in [
        (
            vec![writes.clone(), reads.clone()],
            vec![scaled_throughput(&writes, 1.5), reads.clone()],
            "after has 1.5 times as much throughput as before in write-heavy; no significant difference in read-heavy (throughput −1 to +1.1 %).",
        ),
        (
            vec![writes.clone(), reads.clone()],
            vec![
                scaled_throughput(&writes, 1.08),
                scaled_throughput(&reads, 1.04),
            ],
            "after has 8 % higher throughput than before in write-heavy; read-heavy is faster, too.",
        ),
        (
            vec![writes.clone(), reads.clone()],
            vec![
                scaled_throughput(&writes, 1.08),
                scaled_throughput(&reads, 0.8),
            ],
            "after has 20 % lower throughput than before in read-heavy, but has 8 % higher throughput \
             in write-heavy.",
        ),
        (
            vec![chat.clone()],
            vec![slow(1.1)],
            "after has 10 % higher p50 send latency than before in chat.",
        ),
        (
            vec![chat.clone()],
            vec![slow(2.04)],
            "after has 2 times as much p50 send latency as before in chat.",
        ),
        (
            three_workloads.to_vec(),
            vec![
                scaled_throughput(&three_workloads[0], 1.3),
                three_workloads[1].clone(),
                three_workloads[2].clone(),
            ],
            "after has 30 % higher throughput than before in write-heavy; no significant difference in \
             2 other workloads (throughput −1.1 to +1.1 %).",
        ),
        (
            three_workloads.to_vec(),
            three_workloads.to_vec(),
            "No significant difference between before and after (throughput −1.1 to +1.1 %).",
        ),
    ] {
        assert_eq!(sentence(&before, &after), expected);
    }
}

/// `null` has no cluster, so its changes are those of the machine.
#[test]
fn a_change_in_null_is_reported_as_possible_machine_drift() {
    let null = Fixture {
        system: "null",
        replicas: 0,
        ..steady("write-heavy")
    };
    let cluster = steady("write-heavy");
    let found = sentence(
        &[cluster.clone(), null.clone()],
        &[
            scaled_throughput(&cluster, 1.2),
            scaled_throughput(&null, 2.0),
        ],
    );
    let expected = "after has 20 % higher throughput than before in write-heavy; the control (null) \
                    changed too, so this may be machine drift.";
    assert_eq!(found, expected);
    let alone = sentence(
        std::slice::from_ref(&null),
        &[scaled_throughput(&null, 2.0)],
    );
    assert_eq!(
        alone,
        "after has 2 times as much throughput as before in write-heavy."
    );
}

#[test]
fn with_too_few_trials_the_sentence_asks_for_more() {
    let two_trials = |workload| Fixture {
        trials: 2,
        ..steady(workload)
    };
    let writes = steady("write-heavy");
    for (before, after, expected) in [
        (
            vec![writes.clone()],
            vec![scaled_throughput(&two_trials("write-heavy"), 2.0)],
            "after has too few trials for a significance test: run with --trials 3 or more.",
        ),
        (
            vec![two_trials("write-heavy")],
            vec![two_trials("write-heavy")],
            "before and after have too few trials for a significance test: run with --trials 3 or more.",
        ),
        (
            vec![writes.clone(), two_trials("chat")],
            vec![writes.clone(), two_trials("chat")],
            "No significant difference between before and after (throughput −0.9 to +0.9 %); chat has \
             too few trials (run with --trials 3 or more).",
        ),
        (
            vec![writes.clone()],
            vec![steady("chat")],
            "There is nothing to compare: before and after have no configuration in common.",
        ),
    ] {
        assert_eq!(sentence(&before, &after), expected);
    }
}

#[test]
fn an_inconclusive_row_is_named_and_does_not_widen_the_range_of_the_others() {
    let uneven = Fixture {
        edit_row: |row| {
            let factor = u64::from(row.trial).pow(2);
            row.ok *= factor;
            row.attempts *= factor;
            row.ok_per_s *= factor as f64;
        },
        ..steady("uneven")
    };
    let dir = tempfile::tempdir().unwrap();
    let sides = [steady("write-heavy"), uneven];
    let [before, after] = ["before", "after"].map(|name| directory(&dir, name, &BEFORE, &sides));
    let text = compare::sides(&before, &after, NOISE).unwrap().terminal();
    let start = "The comparison of before and after is inconclusive. In 1 row, the CI includes a 2× \
                 difference; the other CIs are narrower (throughput −1 to +1.1 %). - uneven: telegraft \
                 ×3 (throughput −";
    assert!(text.replace('\n', " ").starts_with(start), "{text}");
}

#[test]
fn settings_and_halves_have_a_sentence_too() {
    let dir = tempfile::tempdir().unwrap();
    let fifo = Fixture {
        mailbox: "fifo",
        ok_per_s: 4_500.0,
        ..steady("write-heavy")
    };
    let five_replicas = Fixture {
        replicas: 5,
        ok_per_s: 2_500.0,
        ..steady("write-heavy")
    };
    let null = Fixture {
        system: "null",
        replicas: 0,
        ok_per_s: 12_000.0,
        ..steady("write-heavy")
    };
    let fixtures = [steady("write-heavy"), fifo, five_replicas, null];
    let suite = directory(&dir, "suite", &BEFORE, &fixtures);
    for (setting, expected) in [
        (
            Setting::Mailbox,
            "telegraft ×3 has 10 % lower throughput with a FIFO mailbox than with a priority mailbox in write-heavy.",
        ),
        (
            Setting::Replicas,
            "telegraft (mailbox lanes) has 50 % lower throughput with 5 replicas than with 3 in write-heavy.",
        ),
        (
            Setting::Durability,
            "There is nothing to compare: no two configurations differ in durability alone.",
        ),
    ] {
        let comparison = compare::by(&suite, setting, NOISE).unwrap();
        assert_eq!(comparison.sentence(), expected);
    }
    let systems = compare::by(&suite, Setting::System, NOISE).unwrap();
    let found = systems.sentence();
    let expected = "null has 4.8 times as much throughput as telegraft ×5 in write-heavy; faster in 2 other \
                    comparisons.";
    assert_eq!(found, expected);

    let halves = compare::halves(&suite, NOISE).unwrap().sentence();
    let expected =
        "These results have too few trials for a significance test: run with --trials 6 or more.";
    assert_eq!(halves, expected);
    let six_trials = Fixture { trials: 6, ..SENDS };
    let suite = directory(&dir, "six", &BEFORE, &[six_trials]);
    let halves = compare::halves(&suite, NOISE).unwrap().sentence();
    let expected = "A/A test: as expected, odd and even trials show no significant difference in 3 rows \
                    (throughput −1.5 to +0.3 %).";
    assert_eq!(halves, expected);
}

/// Names are what the user typed, so they may contain anything.
#[test]
fn directory_names_are_escaped_in_every_format() {
    let dir = tempfile::tempdir().unwrap();
    let name = "*new*\u{1b}[31m";
    let before = directory(&dir, "old", &BEFORE, &[SENDS]);
    let after = directory(&dir, name, &AFTER, &[scaled_throughput(&SENDS, 2.0)]);
    let comparison = compare::sides(&before, &after, NOISE).unwrap();
    assert!(!comparison.terminal().contains('\u{1b}'));
    assert!(
        comparison
            .terminal()
            .starts_with("*new* [31m has 2 times as much")
    );
    let page = dir.path().join("page.md");
    comparison.write(&page).unwrap();
    let page = fs::read_to_string(page).unwrap();
    assert!(
        page.contains("\n\\*new\\* \\[31m has 2 times as much"),
        "{page}"
    );
}

#[test]
fn results_of_load_get_no_advice_on_an_option_of_bench() {
    let load = [Fixture {
        trials: 1,
        edit_row: |row| row.durability = LogStorage::Unknown.into(),
        ..SENDS
    }];
    assert_eq!(
        sentence(&load, &load),
        "before and after have too few trials for a significance test: run `load` 3 or more times \
         for each side, and join their directories with commas."
    );
}
