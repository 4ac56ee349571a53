//! Tests that the regression check avoids false alarms and false passes.

use std::fs;
use std::path::PathBuf;

use telegraft_analysis::compare::{self, Comparison, Judgement, Setting};
use telegraft_analysis::report::precision_reached;
use telegraft_analysis::stats::NOISE;
use telegraft_formats::results::{LatencyUs, RunRow, RunVerdict, SAME_BUILD};

use crate::fixture::{AFTER, BEFORE, Deliveries, Fixture};
use crate::regressions::{compared, steady};
use crate::{directory, row, terminal_text};

/// Checks at a limit of 5 %. Returns the judgement and the summary sentence, which must agree.
fn check_regressions(mut comparison: Comparison) -> (Judgement, String) {
    let judgement = comparison.find_regressions(0.05).judgement();
    let beginning = match judgement {
        Judgement::Passed => "The trials show no regression of more than 5 % against ",
        Judgement::Regressed => "Regression of more than 5 %: ",
        Judgement::Incomplete => "The check against ",
    };
    let text = terminal_text(&comparison);
    assert!(text.starts_with(beginning), "{text}");
    (judgement, comparison.sentence())
}

fn assert_judged(before: &[Fixture], after: &[Fixture], expected: Judgement, text: &str) {
    let (judgement, sentence) = check_regressions(compared(before, after));
    assert_eq!(judgement, expected, "{sentence}");
    assert!(sentence.contains(text), "{text}: {sentence}");
}

fn with_speedup(fixture: &Fixture, speed: f64) -> Fixture {
    Fixture {
        ok_per_s: fixture.ok_per_s * speed,
        p50_us: fixture.p50_us / speed,
        p99_us: fixture.p99_us / speed,
        ..fixture.clone()
    }
}

fn null() -> Fixture {
    Fixture {
        system: "null",
        replicas: 0,
        ..steady()
    }
}

#[test]
fn a_loss_that_is_significant_alone_may_be_chance_among_many_rows() {
    let noisy = Fixture {
        edit_row: |row| row.ok_per_s *= 1.0 + 0.022 * (f64::from(row.trial) - 3.0),
        ..steady()
    };
    let lower = Fixture {
        ok_per_s: 4_600.0,
        ..noisy
    };
    let finding = "after has 8 % lower throughput than before";
    assert_judged(
        std::slice::from_ref(&noisy),
        std::slice::from_ref(&lower),
        Judgement::Regressed,
        finding,
    );

    let others = [1, 2, 4, 5].map(|replicas| Fixture {
        replicas,
        ..steady()
    });
    let [before, after] = [noisy, lower].map(|first| [&[first], &others[..]].concat());
    let caveat = "The CIs do not rule out 16 % lower throughput, ";
    assert_judged(&before, &after, Judgement::Passed, "% higher p50");
    assert_judged(&before, &after, Judgement::Passed, caveat);
    let text = terminal_text(&compared(&before, &after));
    let level = "are 99.7 % CIs (95 % jointly: Bonferroni correction for 15 comparisons)";
    assert!(
        text.contains(level) && text.contains("inconclusive (−16 to +"),
        "{text}"
    );
}

#[test]
fn a_large_but_inconclusive_loss_does_not_pass() {
    let noisy = |ok_per_s| Fixture {
        trials: 3,
        ok_per_s,
        edit_row: |row| row.ok_per_s *= [0.7, 1.0, 1.3][row.trial as usize - 1],
        ..steady()
    };
    let inconclusive_loss =
        "send: the throughput is 0.700 times the baseline's, but this is inconclusive";
    assert_judged(
        &[noisy(5_000.0)],
        &[noisy(3_500.0)],
        Judgement::Incomplete,
        inconclusive_loss,
    );
    assert_judged(
        &[noisy(5_000.0)],
        &[noisy(4_000.0)],
        Judgement::Passed,
        "The CIs do not rule out",
    );
    let mut lenient = compared(&[noisy(5_000.0)], &[noisy(3_500.0)]);
    assert_eq!(lenient.find_regressions(0.4).judgement(), Judgement::Passed);
}

#[test]
fn a_row_without_an_interval_has_not_reached_its_precision() {
    let dir = tempfile::tempdir().unwrap();
    let sparse = Fixture {
        mailbox: "fifo",
        edit_row: |row| {
            if row.trial > 2 {
                row.verdict = RunVerdict::ScheduleMissed.into();
            }
        },
        ..steady()
    };
    let suite = directory(&dir, "suite", &BEFORE, &[steady(), sparse]);
    assert_eq!(precision_reached(&suite[0]), Some(f64::INFINITY));
    fs::write(suite[0].join("suite.toml"), "precision = 0.2\ntrials = 5\n").unwrap();
    let text = terminal_text(&compare::by(&suite, Setting::Mailbox, NOISE).unwrap());
    assert!(text.contains("have a row without a CI"), "{text}");
}

#[test]
fn trials_with_a_short_schedule_lag_are_included_as_in_a_report() {
    let late = Fixture {
        edit_row: |row| {
            if row.trial == 1 {
                row.verdict = RunVerdict::ScheduleMissed.into();
                row.schedule_lag_p99_us = Some(12_000);
            }
        },
        ..steady()
    };
    let comparison = compared(&[steady()], &[late]);
    let json: serde_json::Value = serde_json::from_str(&comparison.json()).unwrap();
    assert_eq!(json["rows"][0]["b"]["trials"], 5, "{json}");
    assert_eq!(json["invalid"], serde_json::json!([]));
    let text = terminal_text(&comparison);
    assert!(text.contains("⚠ runs with schedule lag included"), "{text}");
}

#[test]
fn mixed_throughput_formulas_get_a_warning_if_responses_are_slow() {
    let dir = tempfile::tempdir().unwrap();
    let slow = Fixture {
        edit_row: |row| row.response_mean_us = Some(row.duration_s * 1e6 / 20.0),
        p99_us: 2_000_000.0,
        ..steady()
    };
    for (name, fixture, expects_warning) in [("slow", slow, true), ("quick", steady(), false)] {
        let earlier = directory(
            &dir,
            &format!("{name}-earlier"),
            &BEFORE,
            std::slice::from_ref(&fixture),
        );
        let current = directory(&dir, name, &AFTER, &[fixture]);
        let warns_in_each_order = || {
            [(&current, &earlier), (&earlier, &current)].map(|(a, b)| {
                terminal_text(&compare::sides(a, b, NOISE).unwrap())
                    .contains("computed in two ways")
            })
        };
        assert_eq!(warns_in_each_order(), [false; 2]);
        // A value in the column `overloaded` identifies the current formula. The fixture leaves
        // that column and all later ones empty.
        let path = current[0].join("runs.csv");
        let rows = fs::read_to_string(&path).unwrap();
        let mut from_end = rows.lines().next().unwrap().rsplit(',');
        let later_commas = ",".repeat(from_end.position(|column| column == "overloaded").unwrap());
        let filled = rows.replace(
            &format!(",{later_commas}\n"),
            &format!(",0{later_commas}\n"),
        );
        fs::write(path, filled).unwrap();
        assert_eq!(warns_in_each_order(), [expects_warning; 2]);
    }
}

#[test]
fn a_limit_below_the_noise_threshold_still_applies() {
    let mut comparison = compared(&[steady()], &[with_speedup(&steady(), 0.99)]);
    assert!(
        comparison
            .sentence()
            .starts_with("No significant difference")
    );
    let judgement = comparison.find_regressions(0.0).judgement();
    assert_eq!(judgement, Judgement::Regressed);
    let row = row(&comparison, "write-heavy", "ok_per_s");
    assert_eq!(row["verdict"], "slower");
}

#[test]
fn null_separates_machine_drift_from_a_regression() {
    use Judgement::{Incomplete, Passed, Regressed};
    let slower = "machine drift: in after, null has 40 % lower throughput in write-heavy, which may \
                  explain a regression in 3 rows";
    for (system_speed, null_speed, expected, text) in [
        (0.6, 0.6, Incomplete, slower),
        (0.3, 0.6, Regressed, "70 % lower throughput"),
        (0.6, 1.0, Regressed, "40 % lower throughput"),
        (1.0, 0.6, Passed, "against before."),
        (
            1.0,
            1.4,
            Incomplete,
            "which may hide a regression in 3 rows",
        ),
        (0.8, 1.4, Regressed, "20 % lower throughput"),
        (1.4, 1.4, Passed, "against before."),
    ] {
        let after = [
            with_speedup(&steady(), system_speed),
            with_speedup(&null(), null_speed),
        ];
        assert_judged(&[steady(), null()], &after, expected, text);
    }
    let slow = [with_speedup(&null(), 0.5)];
    assert_judged(&[null()], &slow, Incomplete, "nothing could be tested");
}

#[test]
fn the_system_that_ran_first_is_the_baseline() {
    let dir = tempfile::tempdir().unwrap();
    let system = |system, speed| Fixture {
        system,
        ..with_speedup(&steady(), speed)
    };
    let by_system = |name, systems: &[Fixture]| {
        let suite = directory(&dir, name, &BEFORE, systems);
        compare::by(&suite, Setting::System, NOISE).unwrap()
    };
    let old = system("old", 1.0);
    let new = system("new", 0.5);
    let null = with_speedup(&null(), 0.1);
    let forwards = by_system("forwards", &[null.clone(), old.clone(), new.clone()]);
    assert!(terminal_text(&forwards).contains("A is the baseline, system old."));
    let (_, sentence) = check_regressions(forwards);
    let expected = "new ×3 has 50 % lower throughput than old ×3";
    assert!(sentence.contains(expected), "{sentence}");

    let (judgement, sentence) = check_regressions(by_system("backwards", &[new, old, null]));
    assert_eq!(judgement, Judgement::Passed, "{sentence}");
    assert!(sentence.contains("against system new."), "{sentence}");
}

#[test]
fn an_unpaired_workload_keeps_the_baseline_and_makes_the_check_incomplete() {
    let dir = tempfile::tempdir().unwrap();
    let fixture = |workload, system| Fixture {
        workload,
        system,
        ..steady()
    };
    let fixtures = [
        fixture("chat", "new"),
        fixture("sends", "old"),
        fixture("sends", "new"),
    ];
    let suite = directory(&dir, "suite", &BEFORE, &fixtures);
    std::fs::write(
        suite[0].join("suite.toml"),
        "systems = [\"old\", \"new\"]\n",
    )
    .unwrap();
    let comparison = compare::by(&suite, Setting::System, NOISE).unwrap();
    assert!(terminal_text(&comparison).contains("A is the baseline, system old."));
    let (judgement, sentence) = check_regressions(comparison);
    assert_eq!(judgement, Judgement::Incomplete, "{sentence}");
}

#[test]
fn trials_of_different_baselines_do_not_pass() {
    let dir = tempfile::tempdir().unwrap();
    let edit_row = |row: &mut RunRow| row.system_version = Some(format!("0.1.0+{}", row.trial % 2));
    let fixtures = [
        Fixture {
            edit_row,
            ..steady()
        },
        Fixture {
            mailbox: "fifo",
            ..steady()
        },
    ];
    let suite = directory(&dir, "suite", &BEFORE, &fixtures);
    let comparison = compare::by(&suite, Setting::Mailbox, NOISE).unwrap();
    let (judgement, _) = check_regressions(comparison);
    assert_eq!(judgement, Judgement::Incomplete);
}

#[test]
fn a_suite_that_was_interrupted_does_not_pass() {
    let dir = tempfile::tempdir().unwrap();
    let fixtures = [
        steady(),
        Fixture {
            mailbox: "fifo",
            ..steady()
        },
    ];
    let suite = directory(&dir, "suite", &BEFORE, &fixtures);
    for (planned, expected) in [
        (steady().trials, Judgement::Passed),
        (20, Judgement::Incomplete),
    ] {
        fs::write(suite[0].join("suite.toml"), format!("trials = {planned}\n")).unwrap();
        let (judgement, sentence) =
            check_regressions(compare::by(&suite, Setting::Mailbox, NOISE).unwrap());
        assert_eq!(judgement, expected, "{sentence}");
    }
}

#[test]
fn late_or_lost_deliveries_are_regressions() {
    let delivering = |slowdown, delivery_ratio| {
        [Fixture {
            deliveries: Some(Deliveries {
                slowdown,
                delivery_ratio,
            }),
            ..steady()
        }]
    };
    let prompt = delivering(1.0, 1.0);
    assert_judged(&prompt, &prompt, Judgement::Passed, "");
    let late = "has 50 times as much p50 delivery latency as before";
    assert_judged(&prompt, &delivering(50.0, 1.0), Judgement::Regressed, late);
    let lost = "has 90 % lower delivery ratio";
    assert_judged(&prompt, &delivering(1.0, 0.1), Judgement::Regressed, lost);
    let unknown = "seen p99 ms: >timeout";
    assert_judged(
        &prompt,
        &delivering(1.0, 0.98),
        Judgement::Incomplete,
        unknown,
    );
    let text = terminal_text(&compared(&prompt, &delivering(1.0, 0.1)));
    assert!(text.contains("arrived % 100 10.0"), "{text}");
}

#[test]
fn invalid_runs_never_help_a_check_pass() {
    let ten_trials = |edit_row: fn(&mut RunRow)| {
        [Fixture {
            trials: 10,
            edit_row,
            ..steady()
        }]
    };
    let all_valid = ten_trials(|_| {});
    let one_saturated = ten_trials(|row| {
        if row.trial == 2 {
            row.verdict = RunVerdict::GeneratorSaturated.into();
            row.ok_per_s *= 0.7;
        }
    });
    assert_judged(&all_valid, &one_saturated, Judgement::Passed, "");

    let slow_ones_saturated = ten_trials(|row| {
        if row.trial > 3 {
            row.verdict = RunVerdict::GeneratorSaturated.into();
            row.ok_per_s *= 0.5;
        }
    });
    let including_invalid = "including invalid runs, write-heavy: telegraft ×3, send ops/s: 35 %";
    assert_judged(
        &all_valid,
        &slow_ones_saturated,
        Judgement::Incomplete,
        including_invalid,
    );

    let errors = ten_trials(|row| {
        if row.trial == 2 {
            row.verdict = RunVerdict::Errors.into();
        }
    });
    let audit = ten_trials(|row| {
        if row.trial == 2 {
            row.audit = "a message is missing".into();
        }
    });
    for failed in [errors, audit] {
        assert_judged(
            &all_valid,
            &failed,
            Judgement::Incomplete,
            "heavy-t2 failed: ",
        );
        assert_judged(&failed, &all_valid, Judgement::Passed, "");
    }
}

#[test]
fn a_server_that_freezes_in_every_other_trial_does_not_pass() {
    let freezing = Fixture {
        trials: 10,
        edit_row: |row| {
            if row.trial % 2 == 0 {
                row.attempts = 0;
                row.ok = 0;
                row.ok_per_s = 0.0;
                row.verdict = RunVerdict::NothingDue.into();
            }
        },
        ..steady()
    };
    let comparison = compared(&[steady()], &[freezing]);
    let row = row(&comparison, "write-heavy", "ok_per_s");
    assert!((row["ratio"]["value"].as_f64().unwrap() - 0.5).abs() < 0.01);
    let (judgement, sentence) = check_regressions(comparison);
    assert_eq!(judgement, Judgement::Regressed);
    let stalls = "after stalls in 5 of 10 trials in write-heavy (before: 0 of 5)";
    assert!(sentence.contains(stalls), "{sentence}");
}

/// Compares [`steady`] with `after`, whose directory `damage` has changed.
fn compare_with_damaged(after: Fixture, damage: impl Fn(&PathBuf)) -> Comparison {
    let dir = tempfile::tempdir().unwrap();
    let before = directory(&dir, "before", &BEFORE, &[steady()]);
    let after = directory(&dir, "after", &AFTER, &[after]);
    damage(&after[0]);
    compare::sides(&before, &after, NOISE).unwrap()
}

#[test]
fn a_trial_without_its_histogram_counts_with_the_percentiles_of_its_row() {
    let slow_at_first = Fixture {
        edit_row: |row| {
            if row.trial == 1 {
                row.response_p99_us = telegraft_formats::results::LatencyUs::Known(640_000);
            }
        },
        ..steady()
    };
    let comparison = compare_with_damaged(slow_at_first, |path| {
        let log = "latency/telegraft-3-lanes-write-heavy-t1.total.hlog";
        fs::remove_file(path.join(log)).unwrap();
    });
    // One of five trials takes 2⁵ times as long.
    let row = row(&comparison, "write-heavy", "response_p99_us");
    assert!((row["ratio"]["value"].as_f64().unwrap() - 2.0).abs() < 0.02);
    assert!(terminal_text(&comparison).contains("geometric means"));
    assert!(!terminal_text(&compare_with_damaged(steady(), |_| {})).contains("geometric"));
}

#[test]
fn an_unreadable_row_of_the_new_side_does_not_pass() {
    let comparison = compare_with_damaged(steady(), |path| {
        let text = fs::read_to_string(path.join("runs.csv")).unwrap();
        let text = text.replacen(",closed,64,", ",closed,many,", 1);
        fs::write(path.join("runs.csv"), text).unwrap();
    });
    let (judgement, sentence) = check_regressions(comparison);
    assert_eq!(judgement, Judgement::Incomplete);
    assert!(sentence.contains("runs.csv"), "{sentence}");
}

#[test]
fn a_comparison_can_move_between_threads() {
    let comparison = compared(&[steady()], &[steady()]);
    let sentence = std::thread::spawn(move || comparison.sentence());
    assert!(
        sentence
            .join()
            .unwrap()
            .starts_with("No significant difference")
    );
}

/// Multiplies the p99 in the trials up to `LAST`.
fn inflate_p99<const LAST: u32>(row: &mut RunRow) {
    if row.trial <= LAST
        && let LatencyUs::Known(us) = row.response_p99_us
    {
        row.response_p99_us = LatencyUs::Known(us * 2_000);
    }
}

#[test]
fn a_stall_in_the_baseline_hides_no_regression() {
    for (trials, expected, text) in [
        (20, Judgement::Regressed, "times as much"),
        (5, Judgement::Incomplete, "excluding stalled trials"),
        (3, Judgement::Incomplete, "p99 ms: 10 times as high"),
    ] {
        let before = Fixture {
            trials,
            edit_row: inflate_p99::<1>,
            p99_us: 12_000.0,
            ..steady()
        };
        let after = Fixture {
            trials,
            p99_us: 120_000.0,
            ..steady()
        };
        assert_judged(&[before], &[after], expected, text);
    }
}

#[test]
fn a_baseline_whose_pooled_p99_is_unknown_hides_no_regression() {
    let before = Fixture {
        trials: 6,
        timed_out_trial: Some(1),
        p99_us: 12_000.0,
        ..steady()
    };
    let after = Fixture {
        trials: 6,
        p99_us: 120_000.0,
        ..steady()
    };
    assert_judged(&[before], &[after], Judgement::Incomplete, "p99");
}

#[test]
fn a_significant_rise_in_stalls_is_a_regression() {
    let twenty_trials = |edit_row| {
        [Fixture {
            trials: 20,
            edit_row,
            ..steady()
        }]
    };
    let no_stalls = twenty_trials(|_| {});
    let once = twenty_trials(add_stall::<1>);
    let often = twenty_trials(add_stall::<5>);
    assert_judged(&no_stalls, &once, Judgement::Passed, "");
    assert_judged(&often, &often, Judgement::Passed, "");
    assert_judged(&often, &no_stalls, Judgement::Passed, "");
    assert_judged(
        &no_stalls,
        &often,
        Judgement::Regressed,
        "after stalls in 5 of 20 trials",
    );

    // The rise is 0.25, and its interval reaches up to 0.46.
    let dir = tempfile::tempdir().unwrap();
    let before = directory(&dir, "before", &BEFORE, &no_stalls);
    let after = directory(&dir, "after", &AFTER, &often);
    for (noise, verdict) in [(0.3, "slower"), (0.5, "within-noise")] {
        let json = compare::sides(&before, &after, noise).unwrap().json();
        let json: serde_json::Value = serde_json::from_str(&json).unwrap();
        assert_eq!(json["stalls"][0]["verdict"], verdict);
    }

    let mut comparison = compared(&no_stalls, &often);
    assert!(
        comparison
            .sentence()
            .starts_with("Only the stall frequency differs")
    );
    let line = "0 of 20 trials stalled in A, and 5 of 20 in B (+4.2 to +46 % of the trials)";
    assert!(
        terminal_text(&comparison).contains(line),
        "{}",
        terminal_text(&comparison)
    );
    assert_eq!(
        comparison.find_regressions(0.3).judgement(),
        Judgement::Passed
    );
    comparison.find_regressions(0.05);
    let json: serde_json::Value = serde_json::from_str(&comparison.json()).unwrap();
    assert_eq!(json["regressions"][0]["metric"], "stalled_share");
    assert_eq!(json["regressions"][0]["b"]["value"], 0.25);
}

#[test]
fn a_small_rise_of_the_max_latency_in_all_trials_is_no_stall() {
    let ten_trials = |edit_row| {
        [Fixture {
            trials: 10,
            edit_row,
            ..steady()
        }]
    };
    // The stall threshold for these medians is just below 180 ms.
    let below = ten_trials(|row| row.response_max_us = LatencyUs::Known(170_000));
    let above = ten_trials(|row| row.response_max_us = LatencyUs::Known(190_000));
    assert_judged(&below, &above, Judgement::Passed, "");
}

#[test]
fn a_slow_trial_below_the_stall_threshold_hides_no_regression() {
    let fast = Fixture {
        p50_us: 2_000.0,
        p99_us: 4_000.0,
        ..steady()
    };
    let before = Fixture {
        edit_row: |row| {
            if row.trial == 1 {
                row.response_p99_us = LatencyUs::Known(85_000);
            }
        },
        ..fast
    };
    let after = Fixture {
        p99_us: 40_000.0,
        ..fast
    };
    assert_judged(
        &[before],
        &[after],
        Judgement::Incomplete,
        "p99 ms: 10 times as high",
    );
}

/// Lets a few operations wait for 0.9 s in the trials up to `LAST`.
fn add_stall<const LAST: u32>(row: &mut RunRow) {
    if row.trial <= LAST {
        row.response_max_us = LatencyUs::Known(900_000);
    }
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_suite_that_missed_its_precision_passes_only_at_the_round_limit() {
    let dir = tempfile::tempdir().unwrap();
    for (trials, expected, text) in [
        (
            12,
            Judgement::Incomplete,
            "instead of ±1 %, after 12 rounds; finish it",
        ),
        (200, Judgement::Passed, "after the maximum of 200 rounds"),
    ] {
        let lanes = Fixture { trials, ..steady() };
        let fifo = Fixture {
            mailbox: "fifo",
            edit_row: |row| row.ok_per_s *= if row.trial % 2 == 0 { 0.8 } else { 1.2 },
            ..lanes
        };
        let suite = directory(&dir, &trials.to_string(), &BEFORE, &[lanes, fifo]);
        fs::write(
            suite[0].join("suite.toml"),
            "precision = 0.01\ntrials = 10\n",
        )
        .unwrap();
        let comparison = compare::by(&suite, Setting::Mailbox, NOISE).unwrap();
        assert!(
            terminal_text(&comparison).contains(text),
            "{}",
            terminal_text(&comparison)
        );
        let (judgement, _) = check_regressions(comparison);
        assert_eq!(judgement, expected);
    }
}

#[test]
fn a_side_without_a_valid_run_names_the_reason() {
    let late = [Fixture {
        edit_row: |row| row.verdict = RunVerdict::ScheduleMissed.into(),
        ..steady()
    }];
    let expected =
        "There is nothing to compare: no run of either side is valid (invalid:schedule-missed).";
    assert_eq!(compared(&late, &late).sentence(), expected);
    assert_judged(
        &[steady()],
        &late,
        Judgement::Incomplete,
        "no run of after is valid (invalid:schedule-missed)",
    );
}

#[test]
fn a_build_that_is_compared_with_itself_gets_a_warning() {
    let dir = tempfile::tempdir().unwrap();
    let edit_row = |row: &mut RunRow| row.system_version = Some(format!("0.1.0+1{SAME_BUILD}"));
    let suite = directory(
        &dir,
        "suite",
        &BEFORE,
        &[Fixture {
            edit_row,
            ..steady()
        }],
    );
    let text = terminal_text(&compare::by(&suite, Setting::Build, NOISE).unwrap());
    assert!(text.contains("the builds cannot differ"), "{text}");
}

#[test]
fn sides_with_different_systems_suggest_by_system() {
    let dir = tempfile::tempdir().unwrap();
    let side = |system| directory(&dir, system, &BEFORE, &[Fixture { system, ..steady() }]);
    let comparison = compare::sides(&side("old"), &side("new"), NOISE).unwrap();
    assert!(comparison.sentence().ends_with("so add --by system."));
}

#[test]
fn the_terminal_lists_the_rows_that_a_passed_check_quotes() {
    let results = [PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/data/well")];
    let dir = tempfile::tempdir().unwrap();
    let repeated = [dir.path().join("repeated")];
    telegraft_test_support::copy_results(&results[0], &repeated[0]);
    let runs = repeated[0].join("runs.csv");
    telegraft_test_support::set_cells(&runs, "seed", "99", |line, _| line > 1);
    let mut comparison = compare::sides(&results, &repeated, NOISE).unwrap();
    let send_rows = |comparison: &Comparison| comparison.terminal().matches("\n  send ").count();
    let before = send_rows(&comparison);
    let judgement = comparison.find_regressions(0.05).judgement();
    assert_eq!(judgement, Judgement::Passed, "{}", comparison.terminal());
    assert!(send_rows(&comparison) > before, "{}", comparison.terminal());
}
