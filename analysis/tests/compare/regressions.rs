//! The check for regressions.

use telegraft_analysis::compare::{self, Comparison, Judgement, Setting};
use telegraft_analysis::stats::NOISE;

use crate::directory;
use crate::fixture::{AFTER, BEFORE, Fixture, SENDS};

/// Compares two directories with these configurations.
pub(crate) fn compared(before: &[Fixture], after: &[Fixture]) -> Comparison {
    let dir = tempfile::tempdir().unwrap();
    let before = directory(&dir, "before", &BEFORE, before);
    let after = directory(&dir, "after", &AFTER, after);
    compare::sides(&before, &after, NOISE).unwrap()
}

/// Returns a configuration with little variance: its confidence intervals are about 1.4 % wide.
pub(crate) fn steady() -> Fixture {
    Fixture {
        p99_variation: 1.0,
        ..SENDS
    }
}

#[test]
fn a_regression_is_a_significant_loss_that_exceeds_the_limit() {
    let throughput = |factor: f64| Fixture {
        ok_per_s: 5_000.0 * factor,
        ..steady()
    };
    let p50 = |factor: f64| Fixture {
        p50_us: 9_000.0 * factor,
        ..steady()
    };
    for (after, regressed) in [
        (steady(), false),
        (throughput(0.951), false),
        (throughput(0.949), true),
        (throughput(1.5), false),
        (p50(1.048), false),
        (p50(1.052), true),
        (p50(0.5), false),
    ] {
        let mut comparison = compared(&[steady()], std::slice::from_ref(&after));
        let regressions = comparison.find_regressions(0.05);
        let expected = if regressed {
            Judgement::Regressed
        } else {
            Judgement::Passed
        };
        assert_eq!(
            regressions.judgement(),
            expected,
            "{after:?}: {regressions:?}"
        );
        assert_eq!(regressions.judged, 3);
        assert_eq!(regressions.found.len(), usize::from(regressed));
    }

    let mut comparison = compared(&[steady()], &[throughput(0.8)]);
    let json = |comparison: &Comparison| -> serde_json::Value {
        serde_json::from_str(&comparison.json()).unwrap()
    };
    assert!(json(&comparison)["regressions"].is_null(), "nobody asked");
    let regressions = comparison.find_regressions(0.05).found.join("\n");
    let expected = "write-heavy: telegraft ×3, send ops/s: 20 % slower (";
    assert!(regressions.starts_with(expected), "{regressions}");
    let json = json(&comparison);
    assert_eq!(json["regression_limit"], 0.05);
    assert_eq!(json["regressions"].as_array().unwrap().len(), 1);
    assert_eq!(json["regressions"][0]["metric"], "ok_per_s");
    let page = comparison.markdown();
    let heading =
        "## Regressions of more than 5 %\n\n- write-heavy: telegraft ×3, send ops/s: 20 %";
    assert!(page.contains(heading), "{page}");
}

/// A check that passes without data would be worse than none.
#[test]
fn every_configuration_of_the_baseline_must_be_judged() {
    let chat = Fixture {
        workload: "chat",
        ..steady()
    };
    let both = [steady(), chat.clone()];
    let too_few_trials = Fixture {
        trials: 2,
        ..chat.clone()
    };
    let timed_out_trial = Fixture {
        timed_out_trial: Some(1),
        ..chat.clone()
    };
    let invalid_trial = Fixture {
        trials: 1,
        invalid_trial: Some(1),
        ..chat.clone()
    };
    for (after, expected) in [
        (vec![steady()], "chat: telegraft ×3: not in B"),
        (
            vec![steady(), too_few_trials],
            "chat: telegraft ×3: 5 usable trials in A and 2 in B; each needs 3",
        ),
        (
            vec![steady(), timed_out_trial],
            "chat: telegraft ×3, send p99 ms: >timeout in 1 of 5 trials of B",
        ),
        (
            vec![steady(), invalid_trial],
            "chat: telegraft ×3: no valid trials in B",
        ),
    ] {
        let mut comparison = compared(&both, &after);
        let regressions = comparison.find_regressions(0.05);
        assert_eq!(regressions.not_judged, [expected]);
        assert_eq!(regressions.judgement(), Judgement::Incomplete);
    }
    // A new configuration has no baseline, so it cannot regress.
    let mut comparison = compared(&[steady()], &both);
    let regressions = comparison.find_regressions(0.05);
    assert_eq!(
        regressions.judgement(),
        Judgement::Passed,
        "{regressions:?}"
    );
    // A regression takes precedence over rows that could not be judged.
    let slow = Fixture {
        ok_per_s: 1_000.0,
        ..steady()
    };
    let mut comparison = compared(&both, &[slow]);
    let regressions = comparison.find_regressions(0.05);
    assert_eq!(regressions.judgement(), Judgement::Regressed);
    assert_eq!(regressions.not_judged.len(), 1);
}

/// The p99 of a workload that kills its leader may be unknown in every run.
#[test]
fn a_row_without_a_value_on_the_first_side_cannot_regress() {
    let killed = Fixture {
        timed_out_trial: Some(2),
        ..steady()
    };
    let both = std::slice::from_ref(&killed);
    let mut comparison = compared(both, both);
    let regressions = comparison.find_regressions(0.05);
    assert_eq!(regressions.judged, 2);
    assert_eq!(regressions.without_baseline, 1);
    assert_eq!(regressions.judgement(), Judgement::Passed);
}

#[test]
fn settings_are_checked_without_their_unpaired_configurations() {
    let dir = tempfile::tempdir().unwrap();
    let fifo = Fixture {
        mailbox: "fifo",
        ok_per_s: 4_000.0,
        ..steady()
    };
    let five_replicas = Fixture {
        replicas: 5,
        ..steady()
    };
    let suite = directory(&dir, "suite", &BEFORE, &[steady(), fifo, five_replicas]);
    let mut comparison = compare::by(&suite, Setting::Mailbox, NOISE).unwrap();
    let regressions = comparison.find_regressions(0.05);
    assert_eq!(regressions.judgement(), Judgement::Regressed);
    assert!(regressions.not_judged.is_empty(), "{regressions:?}");
}

#[test]
fn a_disturbed_baseline_makes_the_check_incomplete_unless_the_trials_are_interleaved() {
    let disturbed = |fixture| Fixture {
        edit_row: |row| row.machine_stolen = Some(0.3),
        ..fixture
    };
    let judged = |mut comparison: Comparison| comparison.find_regressions(0.05).judgement();
    let slower = Fixture {
        ok_per_s: 4_000.0,
        ..steady()
    };
    for (before, after, expected) in [
        (disturbed(steady()), steady(), Judgement::Incomplete),
        (disturbed(steady()), slower, Judgement::Regressed),
        (steady(), disturbed(steady()), Judgement::Passed),
    ] {
        assert_eq!(judged(compared(&[before], &[after])), expected);
    }

    let dir = tempfile::tempdir().unwrap();
    let sides = ["fifo", "lanes"].map(|mailbox| {
        disturbed(Fixture {
            mailbox,
            ..steady()
        })
    });
    let by_mailbox = |paths: &[_]| judged(compare::by(paths, Setting::Mailbox, NOISE).unwrap());
    let together = directory(&dir, "together", &BEFORE, &sides);
    assert_eq!(by_mailbox(&together), Judgement::Passed);
    let first = directory(&dir, "first", &BEFORE, &sides[..1]);
    let second = directory(&dir, "second", &BEFORE, &sides[1..]);
    assert_eq!(by_mailbox(&[first, second].concat()), Judgement::Incomplete);
}
