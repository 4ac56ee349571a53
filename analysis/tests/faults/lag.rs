//! Known answers for lag and catch-up, from a model of three replicas on virtual time.
//!
//! The leader commits one entry per millisecond. A fault stops replica 1, which afterwards gets
//! `speed` entries per millisecond. So both metrics have a formula that needs no samples.

use std::fs;
use std::path::Path;

use serde_json::Value;
use telegraft_formats::results::{ClusterRow, ResultDir};
use tempfile::TempDir;

use super::rare_writes::table_text;
use super::{FIRST_RUN, append_event, json, numbers, printed, run, with_fault, without_faults};
use crate::query::{query, table};
use crate::set_run_column;

const FAULT_MS: u64 = 2_000;
const ELECTION_MS: u64 = 730;
const RUN_MS: u64 = 10_000;
const POLL_MS: u64 = 50;

#[derive(Clone, Copy, Debug)]
struct Model {
    action: &'static str,
    target: &'static str,
    lasts_ms: u64,
    speed: u64,
    rtt_ms: u64,
}

impl Model {
    fn outage_ms(self) -> u64 {
        if self.target == "leader" {
            ELECTION_MS
        } else {
            0
        }
    }

    fn end_ms(self) -> u64 {
        FAULT_MS + self.lasts_ms
    }

    /// The entries that are committed during the fault.
    fn backlog(self) -> u64 {
        self.lasts_ms - self.outage_ms()
    }

    fn committed(self, now: u64) -> u64 {
        now - now.saturating_sub(FAULT_MS).min(self.outage_ms())
    }

    /// Returns `role,term,applied_index,last_index`, unless the replica is stopped.
    fn status(self, replica: u64, now: u64) -> Option<String> {
        let is_faulty = replica == 1 && (FAULT_MS..self.end_ms()).contains(&now);
        if is_faulty && self.action != "partition" {
            return None;
        }
        // A partitioned leader does not learn of its successor.
        let is_first_term = self.target == "leader" && (now < FAULT_MS + ELECTION_MS || is_faulty);
        let term = if is_first_term { 1 } else { 2 };
        // Replica 1 leads term 1, and replica 2 term 2.
        let leads = replica == term;
        let delay_ms = if leads { 0 } else { self.rtt_ms / 2 };
        let mut applied = self.committed(now.saturating_sub(delay_ms));
        if replica == 1 {
            applied = applied.min(FAULT_MS + self.speed * now.saturating_sub(self.end_ms()));
        }
        let role = if leads { "leader" } else { "follower" };
        Some(format!("{role},{term},{applied},{applied}"))
    }

    fn results(self) -> TempDir {
        let gap_ms = u32::try_from(self.outage_ms().max(1)).unwrap();
        let dir = with_fault(self.action, self.target, &[run(3, self.rtt_ms, gap_ms)]);
        let end = match self.action {
            "kill" => "start",
            "pause" => "resume",
            _ => "mend",
        };
        append_event(
            dir.path(),
            &format!("{},{end},1,", self.end_ms() as f64 / 1e3),
        );
        let mut text =
            "schema_version,run_id,at_ms,replica,role,term,applied_index,last_index\n".to_owned();
        for replica in 1..=3 {
            for now in (0..RUN_MS).step_by(POLL_MS as usize) {
                if let Some(status) = self.status(replica, now) {
                    text += &format!("1,{FIRST_RUN},{},{replica},{status}\n", now + replica);
                }
            }
        }
        fs::write(dir.path().join("positions.csv"), text).unwrap();
        dir
    }
}

const PAUSE: Model = Model {
    action: "pause",
    target: "follower",
    lasts_ms: 3_000,
    speed: 4,
    rtt_ms: 1,
};

fn lag_row(dir: &TempDir) -> Value {
    json(dir.path())["tables"]["consistency"]["rows"][0].take()
}

fn catch_up_row(dir: &TempDir) -> Value {
    table(&query(dir.path()), "", "", "catch-up").remove(0)
}

#[test]
fn the_positions_show_each_election_once() {
    for (target, elections) in [("follower", 0), ("leader", 1)] {
        let model = Model {
            action: "partition",
            target,
            ..PAUSE
        };
        assert_eq!(lag_row(&model.results())["leader_changes"], elections);
    }
    let dir = Model {
        target: "leader",
        ..PAUSE
    }
    .results();
    append_event(dir.path(), "3.0,leader,2,term 2");
    assert_eq!(lag_row(&dir)["leader_changes"], 1);
}

#[test]
fn a_program_without_terms_has_no_count_of_elections() {
    let dir = Model {
        target: "leader",
        ..PAUSE
    }
    .results();
    let path = dir.path().join("positions.csv");
    let positions = fs::read_to_string(&path).unwrap();
    fs::write(path, positions.replace("leader,2,", "leader,1,")).unwrap();
    assert_eq!(lag_row(&dir)["leader_changes"], Value::Null);
}

#[test]
fn lag_and_catch_up_match_the_model_within_one_poll() {
    for action in ["kill", "pause", "partition"] {
        for target in ["leader", "follower"] {
            // The fastest replica has caught up before its first response.
            for (lasts_ms, speed) in [(1_510, 2), (4_033, 5), (2_777, 1_000)] {
                let model = Model {
                    action,
                    target,
                    lasts_ms,
                    speed,
                    ..PAUSE
                };
                let dir = model.results();
                let lag = lag_row(&dir);
                let catch_up = catch_up_row(&dir);
                for (shown, truth) in [
                    (&lag["lag_max_entries"], model.backlog()),
                    (&lag["stale_max_entries"], model.backlog()),
                    (&catch_up["catch_up_ms"], model.backlog() / (speed - 1)),
                ] {
                    let error = shown.as_f64().unwrap() - truth as f64;
                    assert!(
                        error.abs() <= POLL_MS as f64,
                        "{model:?}: {shown}, not {truth}"
                    );
                }
                assert_eq!(catch_up["flags"], "", "{model:?}");
                let by_fault = &json(dir.path())["tables"]["faults"]["rows"][0];
                assert_eq!(by_fault["catch_up_ms"], catch_up["catch_up_ms"]);
                assert_eq!(lag["lag_p50_entries"], 0, "{model:?}");
            }
        }
    }
}

#[test]
fn staleness_in_milliseconds_is_the_age_of_the_oldest_missing_entry() {
    // The replica lacks what the new leader commits, from 2.73 s until 5 s.
    let model = Model {
        action: "partition",
        target: "leader",
        ..PAUSE
    };
    let ms = lag_row(&model.results())["stale_max_ms"].as_f64().unwrap();
    assert!((ms - 2_270.0).abs() <= POLL_MS as f64, "{ms}");
}

#[test]
fn a_distant_replica_catches_up_although_it_always_trails_the_leader() {
    let row = catch_up_row(
        &Model {
            rtt_ms: 200,
            ..PAUSE
        }
        .results(),
    );
    assert_eq!(row["flags"], "");
    // It gains 3 entries per millisecond, until it is 100 behind like the other follower.
    let ms = row["catch_up_ms"].as_f64().unwrap();
    assert!((ms - 2_900.0 / 3.0).abs() <= POLL_MS as f64, "{ms}");
}

#[test]
fn a_replica_that_is_still_behind_gets_a_lower_bound() {
    let too_slow = Model { speed: 1, ..PAUSE }.results();
    let hit_again = PAUSE.results();
    append_event(hit_again.path(), "5.5,partition,1,follower");
    for (dir, last_response_ms) in [(too_slow, 4_951.0), (hit_again, 451.0)] {
        let row = catch_up_row(&dir);
        assert_eq!(row["catch_up_ms"].as_f64(), Some(last_response_ms));
        assert!(row["flags"].as_str().unwrap().contains("lower bound"));
    }
}

#[test]
fn a_stopped_leader_is_stale_only_once_its_successor_commits() {
    let model = Model {
        target: "leader",
        ..PAUSE
    };
    let shown_ms = lag_row(&model.results())["stale_max_ms"].as_f64().unwrap();
    let error_ms = shown_ms - (model.lasts_ms - ELECTION_MS) as f64;
    // Each end of this time has the resolution of one poll.
    assert!(error_ms.abs() <= 2.0 * POLL_MS as f64, "{shown_ms}");
}

#[test]
fn a_restarted_leader_is_not_stale_for_its_own_last_commits() {
    let model = Model {
        action: "kill",
        target: "leader",
        ..PAUSE
    };
    let dir = model.results();
    let path = dir.path().join("positions.csv");
    let positions = fs::read_to_string(&path).unwrap();
    // It has not yet applied its log again.
    let first_response = format!(
        "1,{FIRST_RUN},{},1,follower,2,0,{FAULT_MS}\n",
        model.end_ms()
    );
    let before = lag_row(&dir)["stale_max_ms"].take();
    let old_response = format!(
        "1,{FIRST_RUN},{},1,follower,2,{FAULT_MS},{FAULT_MS}\n",
        model.end_ms() + 1
    );
    assert!(positions.contains(&old_response));
    fs::write(path, positions.replace(&old_response, &first_response)).unwrap();
    assert_eq!(lag_row(&dir)["stale_max_ms"], before);
}

#[test]
fn truncated_positions_are_reported_and_not_used() {
    let dir = PAUSE.results();
    let path = dir.path().join("positions.csv");
    let text = fs::read_to_string(&path).unwrap();
    let beginning: String = text.split_inclusive('\n').take(30).collect();
    fs::write(path, beginning).unwrap();
    assert_eq!(catch_up_row(&dir).get("catch_up_ms"), Some(&Value::Null));
    assert!(json(dir.path()).to_string().contains("end early"));
}

/// Adds the scrapes of a leader and of a follower that lags.
fn append_scrapes(dir: &TempDir, run_id: &str, lag: u64, elapsed_s: Option<f64>) {
    let rows = [(1, "leader", 0), (2, "follower", lag)].map(|(replica, role, lag)| ClusterRow {
        schema_version: 1,
        run_id: run_id.to_owned(),
        replica,
        role: role.into(),
        last_index: Some(1_000 - lag),
        lag_entries: Some(lag),
        ..ClusterRow::default()
    });
    let lines = rows.map(|row| ClusterRow { elapsed_s, ..row });
    let results = ResultDir::open(dir.path()).unwrap();
    results.append_cluster(&lines).unwrap();
}

#[test]
fn the_median_lag_is_over_the_samples_of_all_trials() {
    let dir = without_faults(3);
    for (trial, lag) in [(1, 90), (2, 2), (3, 7)] {
        append_scrapes(&dir, &format!("variant-0-t{trial}"), lag, Some(0.4));
    }
    let row = lag_row(&dir);
    assert_eq!([&row["lag_p50_entries"], &row["lag_max_entries"]], [7, 90]);
}

#[test]
fn an_earlier_versions_sample_at_the_end_of_the_load_is_no_lag() {
    let dir = without_faults(1);
    append_scrapes(&dir, FIRST_RUN, 8, None);
    let row = lag_row(&dir);
    for key in ["lag_p50_entries", "lag_max_entries", "stale_max_ms"] {
        assert_eq!(row.get(key), Some(&Value::Null), "{key}");
    }
}

#[test]
fn without_positions_a_restarted_replica_has_neither_metric() {
    let dir = with_fault("kill", "follower", &[run(3, 1, 1)]);
    append_event(dir.path(), "4.0,start,1,");
    append_event(dir.path(), "4.2,ready,1,");
    append_scrapes(&dir, FIRST_RUN, 8, None);
    assert_eq!(catch_up_row(&dir).get("catch_up_ms"), Some(&Value::Null));
    assert_eq!(lag_row(&dir).get("lag_max_entries"), Some(&Value::Null));
}

#[test]
fn the_summary_of_several_recoveries_has_their_catch_up_times() {
    // The backlog of 3,000 entries shrinks by 3 in each millisecond.
    let recovery = PAUSE.results();
    let catch_up_ms = catch_up_row(&recovery)["catch_up_ms"].as_f64().unwrap();
    assert!((catch_up_ms - 1_000.0).abs() <= 2.0 * POLL_MS as f64);
    for (column, value) in [("workload", "other"), ("clients", "8")] {
        let dir = with_fault("pause", "follower", &[run(3, 1, 1), run(3, 1, 1)]);
        append_event(dir.path(), "5.0,resume,1,");
        let positions = |dir: &TempDir| dir.path().join("positions.csv");
        fs::copy(positions(&recovery), positions(&dir)).unwrap();
        set_run_column(dir.path(), "variant-1-t1", column, value);
        let summary = printed(dir.path());
        let is_near = |number: &u32| (f64::from(*number) - catch_up_ms).abs() <= 5.0;
        let (_, table) = summary.split_once("catch-up").expect(&summary);
        assert!(numbers(table).iter().any(is_near), "{summary}");
    }
}

#[test]
fn only_a_table_with_a_catch_up_time_gives_its_resolution() {
    let dir = PAUSE.results();
    let note = format!("Catch-up times have a resolution of {POLL_MS} ms.");
    assert!(table_text(&dir, "catch-up").contains(&note));
    assert!(!table_text(&dir, "throughput").contains(&note));
}

#[test]
fn a_paper_gives_the_resolution_only_where_it_shows_a_catch_up_time() {
    let dir = PAUSE.results();
    let tables = crate::paper::paper(dir.path())("subsections");
    let note = format!("Marks}}{{Catch-up times have a resolution of {POLL_MS}~ms.");
    assert!(tables.contains(&note), "{tables}");
    // The exam's killed leader does not return.
    let exam = Path::new(env!("CARGO_MANIFEST_DIR")).join("../results/exam");
    let tables = crate::paper::paper(&exam)("latency-table");
    assert!(tables.contains("tab:failover"), "{tables}");
    assert!(!tables.to_lowercase().contains("catch-up"), "{tables}");
}

#[test]
fn a_finding_gives_the_resolution_of_a_catch_up_time_below_it() {
    for (speed, is_below) in [(4, false), (1_000, true)] {
        let dir = Model {
            speed,
            lasts_ms: 3_010,
            ..PAUSE
        }
        .results();
        let ms = catch_up_row(&dir)["catch_up_ms"].as_f64().unwrap();
        assert_eq!(ms < POLL_MS as f64, is_below, "{ms}");
        let text = crate::paper::paper(dir.path())("abstract");
        let resolution = format!("resolution of {POLL_MS}~ms");
        assert_eq!(text.contains(&resolution), is_below, "{text}");
    }
}
