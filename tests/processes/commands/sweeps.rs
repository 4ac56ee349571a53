//! Draws sweeps with a known truth. Their reports must show it, and so must the printed commands.

use std::fs;
use std::path::Path;
use std::process::Command;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::Value;
use telegraft_formats::results::{
    ElectionRow, EventRow, LatencyUs, ResultDir, RunRow, SCHEMA_VERSION,
};
use tempfile::TempDir;

use crate::harness::BINARY;

/// Each size has one curve.
const REPLICAS: [usize; 2] = [3, 5];
const RATES: [f64; 3] = [1_000.0, 2_000.0, 4_000.0];
const SECONDS: f64 = 10.0;
const SEEDS: u64 = 3;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    Closed,
    Open,
    /// An open loop at a rate that no configuration sustains.
    Overload,
    Faults,
    Elections,
    /// The only kind that sweeps the rate instead of the RTT.
    Rates,
}

struct Curve {
    replicas: usize,
    /// The leading metric's factor from each point to the next.
    step: f64,
    capacity_per_s: f64,
    /// Whether overloaded runs are invalid for their errors.
    fails_under_overload: bool,
    /// The point at which the first of four trials is invalid, and far off.
    spoiled: usize,
}

/// Returns a run at a curve's `nth` point, in which the leading metric is `scale` times the usual.
fn run(kind: Kind, curve: &Curve, nth: usize, trial: u32, scale: f64) -> RunRow {
    let (offered, achieved) = match kind {
        Kind::Closed => (None, 1_000.0 * scale),
        Kind::Elections => (None, 1_000.0),
        Kind::Open | Kind::Faults => (Some(1_000.0), 1_000.0),
        Kind::Overload => (Some(200_000.0), 1_000.0 * scale),
        Kind::Rates => (Some(RATES[nth]), RATES[nth].min(curve.capacity_per_s)),
    };
    let failed = ((offered.unwrap_or(achieved) - achieved) * SECONDS) as u64;
    let p50_us = match kind {
        _ if failed > 0 => 900_000,
        Kind::Open | Kind::Rates => (10_000.0 * scale) as u64,
        _ => 10_000,
    };
    let has_errors = failed > 0 && curve.fails_under_overload;
    RunRow {
        schema_version: SCHEMA_VERSION,
        run_id: format!("run-{}-{nth}-t{trial}", curve.replicas),
        config_hash: format!("{}{nth}", curve.replicas),
        suite: "drawn".to_owned(),
        workload: "load".to_owned(),
        system: "telegraft".into(),
        replicas: curve.replicas,
        durability: "fsync".into(),
        consistency: "linearizable".into(),
        mailbox: "lanes".into(),
        targets: "leader".into(),
        arrival: offered.map_or("closed", |_| "open").into(),
        target_rate_per_s: offered,
        rtt_us: Some(if kind == Kind::Rates { 0 } else { 1_000 << nth }),
        clients: 64,
        connections: 64,
        message_bytes: 128,
        trial,
        started_at: "2026-03-01T12:30:06Z".to_owned(),
        duration_s: SECONDS,
        op: "send".into(),
        ok: (achieved * SECONDS) as u64,
        failed,
        ok_per_s: achieved,
        response_p50_us: LatencyUs::Known(p50_us),
        response_p99_us: LatencyUs::Known(3 * p50_us),
        failover_ms: (kind == Kind::Faults).then_some(500.0 * scale),
        audit: "ok".into(),
        verdict: if has_errors {
            "invalid:errors"
        } else {
            "valid"
        }
        .into(),
        ..RunRow::default()
    }
}

fn leader_kill(run: &RunRow) -> EventRow {
    EventRow {
        schema_version: SCHEMA_VERSION,
        run_id: run.run_id.clone(),
        at_s: 0.1,
        event: "kill".into(),
        replica: 1,
        detail: "leader".to_owned(),
    }
}

fn election(run: &RunRow, ms: f64) -> ElectionRow {
    ElectionRow {
        schema_version: SCHEMA_VERSION,
        run_id: run.run_id.clone(),
        killed: 1,
        leader: Some(2),
        elected_ms: Some(ms),
        uncertainty_ms: Some(1.0),
        first_write_ms: Some(ms + 5.0),
        terms: 1,
        limit_ms: 10_000.0,
    }
}

/// Writes a result directory, and returns its truth.
fn draw(kind: Kind, seed: u64, path: &Path) -> [Curve; 2] {
    let mut random = StdRng::seed_from_u64(seed);
    let curves = REPLICAS.map(|replicas| Curve {
        replicas,
        step: f64::powi(
            random.random_range(1.3..3.0),
            if random.random() { 1 } else { -1 },
        ),
        // Together, the seeds put it below, between and above the rates.
        capacity_per_s: f64::from(700 << ((seed + replicas as u64) % 4)),
        fails_under_overload: random.random(),
        spoiled: random.random_range(0..RATES.len()),
    });
    let results = ResultDir::create_at(path).expect("the directory can be created");
    for trial in 1..=4 {
        let drift = random.random_range(0.9..1.1);
        for curve in &curves {
            for nth in 0..RATES.len() {
                let scale = curve.step.powf(nth as f64) * drift * random.random_range(0.99..1.01);
                let mut send = run(kind, curve, nth, trial, scale);
                if trial == 1 && nth == curve.spoiled {
                    send = run(kind, curve, nth, trial, 10.0 * scale);
                    send.verdict = "invalid:generator-saturated".into();
                }
                let mut rows = vec![RunRow {
                    op: "all".into(),
                    ..send.clone()
                }];
                if kind == Kind::Elections {
                    results
                        .append_if_any(&[election(&send, 200.0 * scale)])
                        .expect("the election can be written");
                    rows.push(RunRow {
                        op: "election".into(),
                        response_p50_us: LatencyUs::Known((200_000.0 * scale) as u64),
                        ..send.clone()
                    });
                }
                if kind == Kind::Faults {
                    results
                        .append_events(&[leader_kill(&send)])
                        .expect("the event can be written");
                }
                rows.insert(0, send);
                results.append_run(&rows).expect("the run can be written");
            }
        }
    }
    curves
}

/// Runs a command line that begins with `telegraft`, and returns its output.
fn output(path: &Path, line: &str) -> Vec<u8> {
    let words = shlex::split(line).expect("the quotes are balanced");
    let ended = Command::new(BINARY)
        .args(&words[1..])
        .current_dir(path)
        .output()
        .expect("the binary starts");
    assert!(ended.status.success(), "{line}: {ended:?}");
    ended.stdout
}

fn json(path: &Path, line: &str) -> Value {
    serde_json::from_slice(&output(path, &format!("{line} --format json")))
        .expect("the output is JSON")
}

fn rows(table: &Value) -> &[Value] {
    table["rows"].as_array().expect("a table has rows")
}

/// Finds a curve's row in a table.
fn row_of<'t>(table: &'t Value, curve: &Curve) -> Option<&'t Value> {
    let name = format!("{} replicas", curve.replicas);
    rows(table).iter().find(|row| row["with"] == name)
}

/// Checks a curve's saturation point, and returns the number of rates that it sustains.
fn check_saturation(table: &Value, curve: &Curve) -> usize {
    let row = row_of(table, curve).expect("the curve has a row");
    let (sustained, overloaded) =
        RATES.split_at(RATES.partition_point(|rate| *rate <= curve.capacity_per_s));
    assert_eq!(row["sustained_per_s"].as_f64(), sustained.last().copied());
    assert_eq!(
        row["overloaded_per_s"].as_f64(),
        overloaded.first().copied()
    );
    assert_eq!(row["peak_per_s"], curve.capacity_per_s.min(RATES[2]));
    sustained.len()
}

/// Returns the text of a plot, which lists its values.
fn description(file: &Path) -> String {
    let svg = fs::read_to_string(file).expect("the plot exists");
    let svg = roxmltree::Document::parse(&svg).expect("the plot is XML");
    let text = svg.descendants().find(|node| node.has_tag_name("desc"));
    text.and_then(|node| node.text())
        .expect("the plot has a description")
        .to_owned()
}

/// Runs the commands of a `page` in `path`, which has its plots. They must give its `results` and `effects`.
fn check_commands(path: &Path, page: &str, [shown, effects]: [&Value; 2]) {
    let mut figure = "";
    let mut plots = 0;
    let mut results = Value::Null;
    let mut ratios = Vec::new();
    for line in page.lines() {
        if let Some((_, file)) = line
            .strip_prefix("![")
            .and_then(|link| link.rsplit_once("]("))
        {
            figure = file.trim_end_matches(')');
        } else if line.starts_with("telegraft plot") {
            output(path, line);
            assert_eq!(
                description(&path.join("plot.svg")),
                description(&path.join(figure)),
                "{line}"
            );
            plots += 1;
        } else if line.contains("--relative-to") {
            ratios.extend_from_slice(rows(&json(path, line)));
        } else if line.starts_with("telegraft table") {
            results = json(path, line);
        }
    }
    assert!(plots >= 2, "{page}");
    assert_eq!(rows(shown).len(), REPLICAS.len() * RATES.len());
    for (at, row) in rows(shown).iter().enumerate() {
        for (key, value) in row.as_object().expect("a row is an object") {
            let repeated = &results["rows"][at][key];
            // The report has a marked value as text, with three digits.
            match value
                .as_str()
                .map(|text| text.replace(['⚠', ' ', ','], "").parse::<f64>())
            {
                Some(Ok(marked)) => {
                    let gap = (repeated.as_f64().expect("the value is a number") - marked).abs();
                    assert!(gap <= marked * 0.005, "{key} in {row}");
                }
                Some(Err(_)) => assert!(repeated.is_null(), "{key} in {row}"),
                None => assert_eq!(repeated, value, "{key} in {row}"),
            }
        }
    }
    for effect in rows(effects) {
        let mut cells = ratios
            .iter()
            .flat_map(|row| row.as_object().expect("a row is an object").values());
        assert!(cells.any(|cell| *cell == effect["ratio"]), "{effect}");
    }
}

fn check(kind: Kind, metric: &str) {
    for seed in 0..SEEDS {
        println!("seed {seed}");
        let dir = TempDir::new().expect("a directory can be created");
        let curves = draw(kind, seed, dir.path());
        let tables = &json(dir.path(), "telegraft report .")["tables"];
        for curve in &curves {
            let points = match kind {
                Kind::Rates => check_saturation(&tables["saturation"], curve),
                _ => RATES.len(),
            };
            let effect = row_of(&tables["effects"], curve);
            assert_eq!(effect.is_some(), points > 1, "{}", tables["effects"]);
            if let Some(effect) = effect {
                let planted = curve.step.powf(points as f64 - 1.0);
                let error =
                    effect["ratio"].as_f64().expect("the ratio is a number") / planted - 1.0;
                assert!(error.abs() < 0.03, "{planted} is not {effect}");
                assert_eq!(
                    [&effect["metric"], &effect["verdict"]],
                    [metric, "significant"]
                );
            }
        }
        let page = fs::read_to_string(dir.path().join("report.md")).expect("the report exists");
        check_commands(dir.path(), &page, [&tables["results"], &tables["effects"]]);
    }
}

#[test]
fn the_commands_of_each_experiment_in_a_report_give_its_own_tables_and_plots() {
    let dir = TempDir::new().expect("a directory can be created");
    let experiments = [
        ("closed", Kind::Closed),
        ("again", Kind::Closed),
        ("open", Kind::Open),
    ];
    for (seed, (name, kind)) in (0..).zip(experiments) {
        draw(kind, seed, &dir.path().join(name));
    }
    let line = "telegraft report open=open closed=closed again=again --out .";
    let tables = &json(dir.path(), line)["tables"];
    let page = fs::read_to_string(dir.path().join("report.md")).expect("the report exists");
    for (name, _) in experiments {
        let mut sections = page.split("\n## ");
        let section = sections.find(|section| section.starts_with(name));
        let own = ["results", "effects"].map(|table| &tables[format!("{table}--{name}")]);
        check_commands(dir.path(), section.expect("it has a section"), own);
    }
}

#[test]
fn closed_loops_are_judged_by_throughput() {
    check(Kind::Closed, "throughput");
}

#[test]
fn open_loops_are_judged_by_latency() {
    check(Kind::Open, "p50 latency");
}

#[test]
fn overloads_are_judged_by_throughput() {
    check(Kind::Overload, "throughput");
}

#[test]
fn faults_are_judged_by_the_outage() {
    check(Kind::Faults, "write outage");
}

#[test]
fn elections_are_judged_by_their_time() {
    check(Kind::Elections, "p50 election time");
}

#[test]
fn each_curve_of_rates_has_its_own_saturation_point() {
    check(Kind::Rates, "p50 latency");
}
