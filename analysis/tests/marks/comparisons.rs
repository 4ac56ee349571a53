//! `compare` warns about the compared values that a report marks.

use std::path::PathBuf;

use serde_json::Value;
use telegraft_analysis::compare::{self, Comparison, Setting};
use tempfile::TempDir;

use super::{Flaw, result};
use crate::fixtures::{Variant, steady_sweep};

const NOISE: f64 = 0.03;

fn side(dir: &TempDir) -> Vec<PathBuf> {
    vec![dir.path().join("results")]
}

fn json(comparison: &Comparison) -> Value {
    serde_json::from_str(&comparison.json()).unwrap()
}

/// Returns the warnings that have these words.
fn warnings(comparison: &Comparison, words: &str) -> Vec<String> {
    let all: Vec<String> = serde_json::from_value(json(comparison)["warnings"].take()).unwrap();
    all.into_iter()
        .filter(|warning| warning.to_lowercase().contains(words))
        .collect()
}

#[test]
fn a_warning_names_the_reason_the_configuration_and_the_side() {
    for (flaw, reason) in [
        (Flaw::LostQuorum, "lost quorum"),
        (Flaw::Election, "may be distorted by an unplanned election"),
    ] {
        let [clean, flawed] = [Flaw::None, flaw].map(|flaw| result("mine", flaw, 7_000));
        let warning = format!("{reason}: write-heavy, telegraft ×5");

        let sides = compare::sides(&side(&clean), &side(&flawed), NOISE).unwrap();
        assert_eq!(warnings(&sides, reason), [format!("{warning} (B)")]);
        assert!(sides.terminal().contains(&format!("⚠ {warning}")));
        assert!(sides.markdown().contains(&format!("{reason}: ")));

        let by_replicas = compare::by(&side(&flawed), Setting::Replicas, NOISE).unwrap();
        assert_eq!(warnings(&by_replicas, reason), [&*warning]);

        let sides = [&clean, &flawed, &flawed].map(side);
        let trend = compare::trend(&sides, NOISE).unwrap();
        assert_eq!(warnings(&trend, reason), [format!("{warning} (B, C)")]);
    }
}

#[test]
fn a_warning_changes_no_value_and_no_verdict() {
    let clean = result("mine", Flaw::None, 7_000);
    let flawed = result("mine", Flaw::Election, 7_000);
    let [mut without, mut with] =
        [&clean, &flawed].map(|dir| compare::by(&side(dir), Setting::Replicas, NOISE).unwrap());
    assert!(warnings(&without, "distorted").is_empty());
    assert_eq!(
        with.find_regressions(0.05).judgement(),
        without.find_regressions(0.05).judgement()
    );
    let [without, with] = [without, with].map(|comparison| {
        let mut json = json(&comparison);
        json["warnings"].take();
        json
    });
    assert_eq!(with, without);
}

#[test]
fn a_configuration_that_is_not_compared_gets_no_warning() {
    let flawed = result("mine", Flaw::LostQuorum, 7_000);
    let smaller = tempfile::tempdir().unwrap();
    let variants =
        [1, 3].map(|replicas| -> Variant { Box::new(move |row| row.replicas = replicas) });
    steady_sweep(&smaller.path().join("results"), 3, &variants);
    let comparison = compare::sides(&side(&smaller), &side(&flawed), NOISE).unwrap();
    assert!(!comparison.is_empty());
    assert!(warnings(&comparison, "quorum").is_empty());
}

#[test]
fn a_reason_that_the_comparison_has_already_is_not_repeated() {
    for (flaw, words, count) in [
        (Flaw::CpuSteal, "steal", 1),
        // The comparison counts the stalled trials.
        (Flaw::Stall, "stall", 0),
        (Flaw::ScheduleLag, "included", 1),
    ] {
        let dir = result("mine", flaw, 7_000);
        let comparison = compare::by(&side(&dir), Setting::Replicas, NOISE).unwrap();
        let found = warnings(&comparison, words);
        assert_eq!(found.len(), count, "{found:?}");
        let counts_stalls = comparison.markdown().contains("trials stalled");
        assert_eq!(counts_stalls, flaw == Flaw::Stall);
    }
}
