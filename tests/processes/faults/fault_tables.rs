//! Known answers for the tables of faults and phases on real replicas. The truth comes from the
//! clients' samples, the events and the polled positions, and not from `faults.csv`.

use std::fs;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use serde_json::Value;
use telegraft_formats::results::{EventRow, PositionRow, ReplicaRole};
use telegraft_test_support::PauseWatch;

use crate::faults::fault_metrics::json;
use crate::harness::slot;
use crate::own_system::mistakes::project;
use crate::own_system::system_files::has_python;
use crate::runs::{Results, file, run_in};

const CLOSED: &str = "model = 'closed', clients = 4";
const OPEN: &str = "model = 'open', rate = 200";

/// A write that was in flight may succeed this long after a fault.
const IN_FLIGHT_MS: f64 = 100.0;

/// An event is noted a little before or after its fault takes effect.
const TOLERANCE_MS: f64 = 35.0;

/// A pause of the machine may delay an open loop in any run.
const TRIES: usize = 5;

/// What a fault must do to the writes.
#[derive(Clone, Copy, PartialEq)]
enum Effect {
    Harmless,
    Failover,
    /// Writes stop until a majority is back.
    Outage,
    /// Writes stop until the run's end lifts the fault.
    Unended,
}

struct Case {
    arrival: &'static str,
    options: &'static str,
    duration_s: u32,
    /// In the order of their start.
    faults: &'static [(&'static str, Effect)],
    /// The names of the phases, each with the events that begin it.
    phases: &'static [(&'static str, usize)],
}

/// One send, in milliseconds.
struct Sample {
    due: f64,
    done: f64,
    is_ok: bool,
}

fn samples(results: &Results) -> Vec<Sample> {
    let text = results.text(&format!("samples/{}.csv", results.only().run_id));
    let sample = |line: &str| {
        let cells: Vec<&str> = line.split(',').collect();
        let [due, response] = [cells[0], cells[4]].map(|us| us.parse::<f64>().expect(line) / 1e3);
        Sample {
            due,
            done: due + response,
            is_ok: cells[3] == "ok",
        }
    };
    let mut samples: Vec<Sample> = text.lines().skip(1).map(sample).collect();
    samples.sort_by(|a, b| a.done.total_cmp(&b.done));
    samples
}

/// Returns the times in which a send was due and none succeeded. They begin with the first sampled
/// success, because sends of the warm-up may have succeeded before it, and have no samples.
fn gaps(samples: &[Sample]) -> Vec<Range<f64>> {
    let mut gaps = Vec::new();
    let first_success = samples.iter().find(|send| send.is_ok);
    let mut last_success = first_success.expect("a send succeeded").done;
    let mut first_pending = 0;
    for (index, sample) in samples.iter().enumerate().filter(|(_, send)| send.is_ok) {
        let pending = samples[first_pending..].iter().map(|send| send.due);
        let first_due = pending.fold(f64::INFINITY, f64::min);
        gaps.push(last_success.max(first_due)..sample.done);
        last_success = sample.done;
        first_pending = index + 1;
    }
    gaps
}

fn at_ms(event: &EventRow) -> f64 {
    event.at_s * 1e3
}

/// Returns a number, or the number of a lower bound.
fn number(cell: &Value) -> f64 {
    let bound = || {
        cell.as_str()?
            .strip_prefix('>')?
            .replace(',', "")
            .parse()
            .ok()
    };
    let number = cell.as_f64().or_else(bound);
    number.unwrap_or_else(|| panic!("{cell} is no number"))
}

fn check_faults(
    case: &Case,
    results: &Results,
    cuts: &[EventRow],
    rows: &[Value],
    pause: Duration,
) {
    let gaps = gaps(&samples(results));
    let starts: Vec<&EventRow> = cuts.iter().filter(|cut| !cut.detail.is_empty()).collect();
    let mut leaders: Vec<PositionRow> = Vec::new();
    let read = results.dir.for_each(|_, row| leaders.push(row));
    assert_eq!(read.expect("positions.csv exists"), []);
    leaders.retain(|row| row.role == ReplicaRole::Leader);
    assert_eq!(rows.len(), case.faults.len(), "{rows:#?}");
    for ((row, start), &(fault, effect)) in rows.iter().zip(&starts).zip(case.faults) {
        let all_starts = || starts.iter().map(|start| at_ms(start));
        let is_simultaneous = |ms: &f64| (ms - at_ms(start)).abs() < 400.0;
        let from = all_starts().find(is_simultaneous).expect("its own start");
        let next = all_starts().find(|ms| *ms > from && !is_simultaneous(ms));
        let own_gaps = gaps
            .iter()
            .filter(|gap| next.is_none_or(|next| gap.end < next + IN_FLIGHT_MS));
        let longest = own_gaps.map(|gap| gap.end - gap.start.max(from));
        let truth = longest.fold(0.0, f64::max);
        let gap_ms = number(&row["gap_ms"]);
        // The samples do not show a pause before the first success.
        let unseen = if from < gaps[0].end {
            pause
        } else {
            Duration::ZERO
        };
        let most = truth + unseen.as_secs_f64() * 1e3;
        assert!(
            truth - TOLERANCE_MS < gap_ms && gap_ms < most + TOLERANCE_MS,
            "not {truth} ms: {row}"
        );
        if effect != Effect::Harmless {
            assert_eq!(row["outage_ms"], row["gap_ms"], "{row}");
        } else if number(&row["outage_ms"]) != 0.0 {
            // A pause of the machine after the fault stops the writes too.
            assert_eq!(row["outage_ms"], row["gap_ms"], "{row}");
            let gap = Duration::from_secs_f64(gap_ms / 1e3);
            assert!(gap <= 2 * pause, "a pause of {pause:?}: {row}");
        }
        assert_eq!(
            row["gap_ms"].is_string(),
            effect == Effect::Unended,
            "{row}"
        );
        assert_eq!(
            !row["catch_up_ms"].is_null(),
            fault.contains("for="),
            "{row}"
        );
        if effect == Effect::Failover {
            let mut later = leaders.iter().filter(|row| row.at_ms as f64 > at_ms(start));
            let elected = later.find(|row| row.replica != start.replica);
            let truth = elected.expect("a new leader").at_ms as f64 - at_ms(start);
            let shown = number(&row["new_leader_ms"]);
            assert!((shown - truth).abs() < 150.0, "not {truth} ms: {row}");
        } else {
            assert_eq!(row["new_leader_ms"], Value::Null, "{row}");
        }
    }
}

fn check_phases(case: &Case, results: &Results, cuts: &[EventRow], rows: &[Value]) {
    let samples = samples(results);
    let run_ms = f64::from(case.duration_s) * 1e3;
    let latencies_in = |span: Range<f64>| {
        let inside = samples.iter().filter(|send| span.contains(&send.done));
        let successes = inside.filter(|send| send.is_ok);
        let mut latencies: Vec<f64> = successes.map(|send| send.done - send.due).collect();
        latencies.sort_by(f64::total_cmp);
        latencies
    };
    assert_eq!(rows.len(), case.phases.len(), "{rows:#?}");
    let mut passed_cuts = 0;
    for (row, &(name, cut_count)) in rows.iter().zip(case.phases) {
        assert_eq!(row["phase"], name);
        passed_cuts += cut_count;
        let from = cuts[..passed_cuts].last().map_or(0.0, at_ms);
        let to = cuts.get(passed_cuts).map_or(run_ms, at_ms);
        assert!(
            (number(&row["length_s"]) * 1e3 - (to - from)).abs() < TOLERANCE_MS,
            "{row}"
        );

        // The sends at the edges of a phase may be on either side of its bins.
        let at_least = latencies_in(from + 100.0..to - 100.0).len() as f64 / (to - from + 20.0);
        let at_most = latencies_in(from - 20.0..to).len() as f64 / (to - from - 200.0);
        let per_ms = number(&row["ops_per_s"]) / 1e3;
        assert!(
            (at_least..=at_most).contains(&per_ms),
            "not {at_least} to {at_most} per ms: {row}"
        );

        let goes_on = !latencies_in(from + 100.0..to - 100.0).is_empty();
        let has_whole_seconds = from % 1e3 < 100.0 && to % 1e3 < 100.0;
        // The last phase includes the drain.
        let end_ms = if to < run_ms { to - to % 1e3 } else { f64::MAX };
        let seconds = from - from % 1e3..end_ms;
        let mut latencies = latencies_in(seconds.clone());
        let has_successes = !latencies.is_empty();
        // A kill breaks the sends in flight, and these rank as the slowest.
        let failures = samples
            .iter()
            .filter(|send| !send.is_ok && seconds.contains(&send.done));
        latencies.extend(failures.map(|_| f64::INFINITY));
        for (column, share) in [("p50_ms", 0.5), ("p99_ms", 0.99)] {
            if !goes_on || !has_whole_seconds || !has_successes {
                assert_eq!(row[column], Value::Null, "{row}");
                continue;
            }
            let rank = (latencies.len() as f64 * share) as usize;
            let low = latencies[rank.saturating_sub(2)] * 0.99;
            let high = latencies[(rank + 1).min(latencies.len() - 1)] * 1.01;
            let shown = match &row[column] {
                cell if cell == ">timeout" => f64::INFINITY,
                cell => number(cell),
            };
            assert!(
                (low..=high).contains(&shown),
                "{column} is not {low} to {high}: {row}"
            );
        }
    }
}

/// Returns a run that has kept its schedule, or that a pause of the machine has delayed a little.
/// The tables leave out a run that is very late. Also returns the longest pause.
async fn measure(dir: &Path, bench: &str) -> (Results, Duration) {
    for _ in 0..TRIES {
        let pauses = PauseWatch::start();
        let ended = run_in(dir, bench).await.exits_by_schedule();
        let pause = pauses.longest();
        let results = Results::open(dir.join("results"));
        let run = results.only();
        let lag = Duration::from_micros(run.schedule_lag_p99_us.unwrap_or(0));
        if ended.code == Some(0) || run.has_short_schedule_lag() && lag <= 2 * pause {
            return (results, pause);
        }
        println!("a lag of {lag:?}, and a pause of {pause:?}");
        fs::remove_dir_all(results.dir.path()).expect("it exists");
    }
    panic!("{TRIES} runs have missed their schedule");
}

async fn check(case: Case) {
    if !has_python() {
        return;
    }
    let _slot = slot().await;
    let project = project("none");
    let dir = project.path();
    let workload = format!(
        "message_bytes = 64\narrival = {{ {} }}\n\
         population = {{ users = 4, rooms = 1, rooms_per_user = 1 }}\noperations.send = {{}}",
        case.arrival
    );
    file(dir, "sends.toml", &workload);
    let mut bench = format!(
        "bench sends.toml --samples --duration {}s --out results {}",
        case.duration_s, case.options
    );
    for (fault, _) in case.faults {
        bench += &format!(" --fault {fault}");
    }
    let (results, pause) = measure(dir, &bench).await;
    let events = results
        .dir
        .read_rows::<EventRow>()
        .expect("events.csv exists")
        .rows;
    let mut cuts: Vec<EventRow> = events.into_iter().map(|(_, row)| row).collect();
    cuts.retain(|row| {
        let is_cut = row.event.is_fault() && row.event.as_str() != "ready";
        is_cut && row.at_s < f64::from(case.duration_s)
    });
    let report = json(dir, "report results --json").await;
    let rows = |table: &str| report["tables"][table]["rows"].as_array().expect("rows");
    check_faults(&case, &results, &cuts, rows("faults"), pause);
    check_phases(&case, &results, &cuts, rows("phases"));
}

#[tokio::test]
#[ignore = "needs idle CPUs: CI runs it"]
async fn when_idle_overlapping_faults_of_a_closed_loop_have_their_true_rows() {
    check(Case {
        arrival: CLOSED,
        options: "--replicas 5 --rtt 40ms --durability none --election-timeout 300ms --warmup 0s",
        duration_s: 7,
        faults: &[
            ("at=1s,action=pause,to=follower,for=3s", Effect::Harmless),
            ("at=2s,action=kill,to=leader,for=3s", Effect::Failover),
        ],
        phases: &[
            ("0s: no fault", 0),
            ("1s: pause follower", 1),
            ("2s: kill leader", 1),
            ("4s: end of pause follower", 1),
            ("5s: end of kill leader", 1),
        ],
    })
    .await;
}

#[tokio::test]
#[ignore = "needs idle CPUs: CI runs it"]
async fn when_idle_a_fault_at_the_start_and_a_lost_quorum_have_their_true_rows() {
    check(Case {
        arrival: "model = 'open', rate = 10, spacing = 'constant'",
        options: "--replicas 3 --rtt 150ms --durability none --warmup 1s",
        duration_s: 7,
        faults: &[
            ("at=0s,action=kill,to=follower", Effect::Harmless),
            ("at=2s,action=pause,to=follower,for=2s", Effect::Outage),
        ],
        phases: &[
            ("0s: kill follower", 1),
            ("2s: pause follower", 1),
            ("4s: end of pause follower", 1),
        ],
    })
    .await;
}

#[tokio::test]
#[ignore = "needs idle CPUs: CI runs it"]
async fn when_idle_a_partition_that_lasts_to_the_end_has_its_true_rows() {
    check(Case {
        arrival: OPEN,
        options: "--replicas 3 --rtt 10ms --durability none --warmup 0s",
        duration_s: 3,
        faults: &[("at=1s,action=partition,to=follower", Effect::Unended); 2],
        phases: &[("0s: no fault", 0), ("1s: 2 × partition follower", 2)],
    })
    .await;
}

#[tokio::test]
#[ignore = "needs idle CPUs: CI runs it"]
async fn when_idle_a_fault_of_a_users_raft_has_its_true_rows() {
    check(Case {
        arrival: OPEN,
        options: "--system-file mine.toml --replicas 3 --warmup 0s",
        duration_s: 5,
        faults: &[("at=1s,action=kill,to=leader,for=2s", Effect::Failover)],
        phases: &[
            ("0s: no fault", 0),
            ("1s: kill leader", 1),
            ("3s: end of kill leader", 1),
        ],
    })
    .await;
}
