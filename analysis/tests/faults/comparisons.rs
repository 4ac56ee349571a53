//! `compare` tests the write outage, the catch-up time and the join time.

use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

use serde_json::Value;
use telegraft_analysis::compare::{self, Comparison, Judgement, Setting};
use telegraft_analysis::stats::NOISE;
use telegraft_formats::results::RunRow;
use tempfile::TempDir;

use crate::fixtures::{Variant, steady_sweep};

const TRIALS: u32 = 5;

/// Student's 97.5 % quantiles for 4 and 8 degrees of freedom, from a printed table.
const T_4: f64 = 2.776;
const T_8: f64 = 2.306;

const SHORT_MS: [u32; 5] = [180, 190, 200, 210, 220];
/// These vary by the same fractions as [`SHORT_MS`].
const LONG_MS: [u32; 5] = [630, 665, 700, 735, 770];
const ORDINARY_MS: [u32; 5] = [4; 5];

const LEADER_CRASH: &[&str] = &["2.0,kill,1,leader"];
const FOLLOWER_CRASH: &[&str] = &["2.0,kill,1,follower"];

/// Writes trials of 10 s with these gaps in writes. Each has the same rows of `events.csv`.
fn results(events: &[&str], gaps_ms: [u32; 5]) -> TempDir {
    results_with(events, gaps_ms, |_| {})
}

/// Like [`results`], with one trial for each gap, and with `change` applied to each row.
fn results_with<const N: usize>(
    events: &[&str],
    gaps_ms: [u32; N],
    change: fn(&mut RunRow),
) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    // No two directories may have the same runs.
    static DIRECTORIES: AtomicU64 = AtomicU64::new(0);
    let seed = DIRECTORIES.fetch_add(1, Ordering::Relaxed);
    let with_gap = move |row: &mut RunRow| {
        row.seed = seed;
        row.duration_s = 10.0;
        row.failover_ms = Some(gaps_ms[row.trial as usize - 1].into());
        change(row);
    };
    steady_sweep(dir.path(), N as u32, &[Box::new(with_gap)]);
    let mut text = "schema_version,run_id,at_s,event,replica,detail\n".to_owned();
    for trial in 1..=N {
        for event in events {
            text += &format!("1,variant-0-t{trial},{event}\n");
        }
    }
    fs::write(dir.path().join("events.csv"), text).unwrap();
    dir
}

/// Writes trials in which writes never resume after the leader's crash.
fn without_recovery() -> TempDir {
    let last_write = "2.0,last-write,0,";
    results(&[LEADER_CRASH[0], last_write], [8_000; 5])
}

/// Writes trials in which a paused follower is up to date `catch_up_ms` after it resumes at 3 s.
fn with_catch_up(catch_up_ms: u32) -> TempDir {
    let dir = results(&["2.0,pause,1,follower", "3.0,resume,1,"], ORDINARY_MS);
    let mut text =
        "schema_version,run_id,at_ms,replica,role,term,applied_index,last_index\n".to_owned();
    for trial in 1..=TRIALS {
        for at_ms in (0..10_000).step_by(50) {
            let applied = if at_ms < 3_000 + catch_up_ms {
                1
            } else {
                at_ms
            };
            let run = format!("1,variant-0-t{trial},{at_ms}");
            text += &format!("{run},1,follower,1,{applied},{applied}\n");
            text += &format!("{run},2,leader,1,{at_ms},{at_ms}\n");
            text += &format!("{run},3,follower,1,{at_ms},{at_ms}\n");
        }
    }
    fs::write(dir.path().join("positions.csv"), text).unwrap();
    dir
}

fn side(dir: &TempDir) -> Vec<PathBuf> {
    vec![dir.path().to_owned()]
}

fn compared(a: &TempDir, b: &TempDir) -> Comparison {
    compare::sides(&side(a), &side(b), NOISE).unwrap()
}

fn checked(a: &TempDir, b: &TempDir, limit: f64) -> (Judgement, Comparison) {
    let mut comparison = compared(a, b);
    (comparison.find_regressions(limit).judgement(), comparison)
}

fn rows(comparison: &Comparison) -> Vec<Value> {
    let mut json: Value = serde_json::from_str(&comparison.json()).unwrap();
    serde_json::from_value(json["rows"].take()).unwrap()
}

fn row(comparison: &Comparison, metric: &str) -> Value {
    let mut rows = rows(comparison).into_iter();
    rows.find(|row| row["metric"] == metric).expect(metric)
}

/// Returns the mean of the sends' `failover_ms` in `runs.csv`, and its standard error.
fn stored_outage(dir: &TempDir) -> (f64, f64) {
    let text = fs::read_to_string(dir.path().join("runs.csv")).unwrap();
    let lines: Vec<Vec<&str>> = text.lines().map(|line| line.split(',').collect()).collect();
    let column = |name| lines[0].iter().position(|cell| *cell == name).unwrap();
    let sends = lines.iter().filter(|cells| cells[column("op")] == "send");
    let gaps: Vec<f64> = sends
        .map(|cells| cells[column("failover_ms")].parse().unwrap())
        .collect();
    let count = gaps.len() as f64;
    let mean = gaps.iter().sum::<f64>() / count;
    let squares: f64 = gaps.iter().map(|gap| (gap - mean).powi(2)).sum();
    (mean, (squares / (count - 1.0) / count).sqrt())
}

#[track_caller]
fn assert_near(value: &Value, expected: f64) {
    let found = value.as_f64().unwrap();
    assert!((found / expected - 1.0).abs() < 1e-4, "{found} {expected}");
}

#[track_caller]
fn assert_has(text: &str, words: &str) {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains(words), "{words} in {text}");
}

#[test]
fn a_longer_outage_is_the_main_result_and_a_regression() {
    let [short, long] = [SHORT_MS, LONG_MS].map(|gaps_ms| results(LEADER_CRASH, gaps_ms));
    let (short_ms, short_error) = stored_outage(&short);
    let (long_ms, long_error) = stored_outage(&long);
    let comparison = compared(&short, &long);
    let outage = row(&comparison, "failover_ms");
    assert_near(&outage["a"]["value"], short_ms);
    assert_near(&outage["b"]["value"], long_ms);
    let factor = (T_8 * (short_error / short_ms).hypot(long_error / long_ms)).exp();
    assert_near(&outage["ratio"]["low"], long_ms / short_ms / factor);
    assert_near(&outage["ratio"]["high"], long_ms / short_ms * factor);
    assert_has(
        &comparison.sentence(),
        "a write outage 3.5 times as long as",
    );

    let (judgement, comparison) = checked(&short, &long, 0.5);
    assert_eq!(judgement, Judgement::Regressed);
    assert_has(
        &comparison.sentence(),
        "a write outage 3.5 times as long as",
    );
    assert_eq!(checked(&long, &short, 0.5).0, Judgement::Passed);
    let slightly_longer = results(LEADER_CRASH, SHORT_MS.map(|ms| ms * 14 / 10));
    assert_eq!(checked(&short, &slightly_longer, 0.5).0, Judgement::Passed);
    assert_eq!(
        checked(&short, &slightly_longer, 0.3).0,
        Judgement::Regressed
    );
}

#[test]
fn the_outage_does_not_widen_or_move_the_rows_of_the_load() {
    let [short, long] = [SHORT_MS, LONG_MS].map(|gaps_ms| results(LEADER_CRASH, gaps_ms));
    let mut rows = rows(&compared(&short, &long));
    let outage = rows.pop().unwrap();
    assert_eq!(outage["metric"], "failover_ms");
    assert_near(&outage["ratio_confidence"], 0.95);
    assert_near(&rows[0]["ratio_confidence"], 1.0 - 0.05 / rows.len() as f64);
}

#[test]
fn a_rise_from_no_outage_is_a_regression_in_milliseconds() {
    let [none, long] = [ORDINARY_MS, LONG_MS].map(|gaps_ms| results(FOLLOWER_CRASH, gaps_ms));
    let (long_ms, error_ms) = stored_outage(&long);
    let (judgement, comparison) = checked(&none, &long, 0.5);
    assert_eq!(judgement, Judgement::Regressed);
    assert_has(&comparison.sentence(), "a write outage 700 ms longer than");
    assert_has(&comparison.terminal(), "700 ms longer (631 to 769)");
    let outage = row(&comparison, "failover_ms");
    assert_eq!(outage["a"]["value"], 0.0);
    assert!(outage["ratio"].is_null(), "{outage}");
    assert_near(&outage["rise"]["low"], long_ms - T_4 * error_ms);
    assert_near(&outage["rise"]["high"], long_ms + T_4 * error_ms);

    assert_has(&compared(&long, &none).sentence(), "700 ms shorter than");
    assert_has(&compared(&none, &none).terminal(), "none on either side");
}

#[test]
fn a_gap_that_barely_becomes_an_outage_is_no_regression() {
    // Gaps of up to about 50 ms are ordinary, and count as 0.
    let before = results(FOLLOWER_CRASH, [45, 48, 50, 47, 49]);
    let after = results(FOLLOWER_CRASH, [60, 62, 40, 61, 63]);
    let (judgement, comparison) = checked(&before, &after, 0.05);
    assert!(row(&comparison, "failover_ms")["b"]["value"].as_f64() > Some(0.0));
    assert_eq!(judgement, Judgement::Passed);

    // These gaps are 28 % longer, although the outage rises from 0.
    let after = results(FOLLOWER_CRASH, [60, 62, 59, 61, 63]);
    assert_eq!(checked(&before, &after, 0.5).0, Judgement::Passed);
    assert_eq!(checked(&before, &after, 0.1).0, Judgement::Regressed);
}

#[test]
fn a_slightly_longer_outage_does_not_hide_a_halved_throughput() {
    let before = results(LEADER_CRASH, SHORT_MS);
    let longer_ms = SHORT_MS.map(|ms| ms * 13 / 10);
    let after = results_with(LEADER_CRASH, longer_ms, |row| row.ok /= 2);
    let comparison = compared(&before, &after);
    assert_eq!(row(&comparison, "failover_ms")["verdict"], "slower");
    assert_has(&comparison.sentence(), "50 % lower throughput");
    let (_, comparison) = checked(&before, &after, 0.05);
    assert_has(&comparison.sentence(), "50 % lower throughput");
}

#[test]
fn halves_that_differ_without_a_ratio_get_no_percentage() {
    let dir = results_with(FOLLOWER_CRASH, [4, 690, 4, 700, 4, 710], |_| {});
    let sentence = compare::halves(&side(&dir), NOISE).unwrap().sentence();
    assert_has(&sentence, "so such differences may be noise");
}

#[test]
fn a_lower_bound_proves_only_that_its_own_side_is_longer() {
    let short = results(LEADER_CRASH, SHORT_MS);
    let unended = without_recovery();
    let (judgement, comparison) = checked(&short, &unended, 0.5);
    assert_eq!(judgement, Judgement::Regressed);
    assert_has(&comparison.sentence(), "at least 7,800 ms longer");
    assert_has(&comparison.terminal(), ">8,000");
    assert!(row(&comparison, "failover_ms")["ratio"].is_null());

    // The baseline's writes may have resumed even later.
    let longer = results(LEADER_CRASH, SHORT_MS.map(|ms| ms + 12_000));
    let (judgement, comparison) = checked(&unended, &longer, 0.05);
    assert_eq!(judgement, Judgement::Passed);
    assert_eq!(row(&comparison, "failover_ms")["why"], "lower bound in A");
    assert_has(&comparison.sentence(), "write outage could not be tested");
}

#[test]
fn a_quorum_that_only_one_side_lost_gives_no_ratio() {
    let dir = tempfile::tempdir().unwrap();
    let sizes = [(2, LONG_MS), (5, SHORT_MS)].map(|(replicas, gaps_ms)| -> Variant {
        Box::new(move |row| {
            row.replicas = replicas;
            row.duration_s = 10.0;
            row.failover_ms = Some(gaps_ms[row.trial as usize - 1].into());
        })
    });
    steady_sweep(dir.path(), TRIALS, &sizes);
    let mut events = "schema_version,run_id,at_s,event,replica,detail\n".to_owned();
    for trial in 1..=TRIALS {
        for nth in 0..sizes.len() {
            events += &format!("1,variant-{nth}-t{trial},{}\n", LEADER_CRASH[0]);
        }
    }
    fs::write(dir.path().join("events.csv"), events).unwrap();
    let comparison = compare::by(&side(&dir), Setting::Replicas, NOISE).unwrap();
    let outage = row(&comparison, "failover_ms");
    assert_eq!(outage["why"], "lost quorum in A");
    assert!(outage["ratio"].is_null(), "{outage}");
}

#[test]
fn a_noisy_outage_leaves_the_check_complete_and_says_what_it_may_hide() {
    let short = results(LEADER_CRASH, SHORT_MS);
    let noisy = results(LEADER_CRASH, [150, 160, 170, 180, 2_000]);
    let (judgement, comparison) = checked(&short, &noisy, 0.05);
    assert_eq!(judgement, Judgement::Passed);
    assert_has(&comparison.sentence(), "% longer write outage");
}

#[test]
fn different_faults_are_not_compared_and_a_note_says_so() {
    let leader = results(LEADER_CRASH, LONG_MS);
    let follower = results(FOLLOWER_CRASH, ORDINARY_MS);
    let comparison = compared(&follower, &leader);
    assert!(rows(&comparison).iter().all(|row| row["op"] != "fault"));
    assert_has(
        &comparison.terminal(),
        "not compared between different faults",
    );
}

#[test]
fn catch_up_times_are_compared_only_beyond_their_resolution() {
    let [quick, similar, slow] = [200, 250, 800].map(with_catch_up);
    let close = row(&compared(&quick, &similar), "catch_up_ms");
    assert_eq!(close["verdict"], "within-noise");
    assert!(close["ratio"].is_null(), "{close}");

    let (judgement, comparison) = checked(&quick, &slow, 0.05);
    assert_near(&row(&comparison, "catch_up_ms")["ratio"]["value"], 4.0);
    assert_eq!(judgement, Judgement::Passed);
    assert_has(&comparison.sentence(), "a catch-up time 4 times as long");
}

#[test]
fn join_times_are_compared_with_the_resolution_that_their_events_state() {
    let join = |vote: &str| results(&["2.0,add,4,", vote], ORDINARY_MS);
    let quick = join("2.5,vote,4,40 ms");
    let comparison = compared(&quick, &join("2.8,vote,4,40 ms"));
    assert_near(&row(&comparison, "join_time_s")["ratio"]["value"], 1.6);
    assert_has(&comparison.sentence(), "a join time 1.6 times as long");

    // An earlier version states none, and paused for up to 400 ms.
    let comparison = compared(&quick, &join("2.8,vote,4,"));
    assert_eq!(row(&comparison, "join_time_s")["verdict"], "within-noise");
    assert_has(
        &comparison.terminal(),
        "400 ms of the benchmark's own pauses",
    );
}

#[test]
fn a_trend_names_the_directory_from_which_the_outage_is_longer() {
    let dirs = [SHORT_MS, LONG_MS, LONG_MS].map(|gaps_ms| results(LEADER_CRASH, gaps_ms));
    let trend = compare::trend(&dirs.each_ref().map(side), NOISE).unwrap();
    assert_has(&trend.terminal(), "outage ms 200 700 700 3.5 times as long");
    assert_has(&trend.terminal(), "since B");
}

#[test]
fn outages_that_are_not_compared_leave_the_check_of_a_trend_complete() {
    let dirs = [LEADER_CRASH, LEADER_CRASH, FOLLOWER_CRASH].map(|events| results(events, SHORT_MS));
    let mut trend = compare::trend(&dirs.each_ref().map(side), NOISE).unwrap();
    let check = trend.find_regressions(0.05);
    assert_eq!(
        check.judgement(),
        Judgement::Passed,
        "{:?}",
        check.not_judged
    );
}

#[test]
fn the_table_of_recovery_has_the_mean_outage_and_catch_up_time() {
    let value = |dir: &TempDir, key: &str| {
        super::json(dir.path())["tables"]["recovery"]["rows"][0][key].clone()
    };
    let crash = results(LEADER_CRASH, [600, 700, 800, 900, 1_500]);
    assert_near(&value(&crash, "failover_ms"), 900.0);
    // The replica's position is polled every 50 ms.
    let catch_up_ms = value(&with_catch_up(400), "catch_up_ms").as_f64().unwrap();
    assert!((350.0..=450.0).contains(&catch_up_ms), "{catch_up_ms}");
}
