//! Known answers for the tables of faults and phases, from files whose every count is given.

use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime};

use serde_json::{Value, json};
use telegraft_formats::results::{ResultDir, RunRow, latency_histogram};
use tempfile::TempDir;

use crate::fixtures::sweep;
use crate::paper::paper;
use crate::query::{query, table};
use crate::set_run_column;

const FAULTS_HEADER: &str = "schema_version,run_id,action,replica,role,planned_start_ms,planned_end_ms,\
    start_ms,end_ms,gap_start_ms,gap_ms,resumed,new_leader_ms\n";

/// The sends in each 100 ms of a second, and their latency in microseconds. Reads are as many, and
/// take half as long.
pub(super) type Second = ([u32; 10], u64);

pub(super) const FAST: Second = ([50; 10], 1_000);
pub(super) const SLOW: Second = ([20; 10], 2_000);
pub(super) const STALLED: Second = ([0; 10], 0);

pub(super) struct Trial<'a> {
    /// Rows of `faults.csv` from the column `action` on.
    pub(super) faults: &'a [&'a str],
    /// Rows of `events.csv` from the column `at_s` on.
    pub(super) events: &'a [&'a str],
    pub(super) seconds: &'a [Second],
}

pub(super) fn results(trials: &[Trial<'_>]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let duration_s = trials[0].seconds.len() as f64;
    let configure = move |row: &mut RunRow| {
        row.replicas = 5;
        row.duration_s = duration_s;
        row.failover_ms = Some(900.0);
    };
    sweep(dir.path(), trials.len() as u32, &[Box::new(configure)]);
    let results = ResultDir::open(dir.path()).unwrap();
    let mut faults = FAULTS_HEADER.to_owned();
    let mut events = "schema_version,run_id,at_s,event,replica,detail\n".to_owned();
    let mut intervals = "schema_version,run_id,second,op,ok,failed,unknown,response_p50_us,\
        response_p99_us,response_max_us,failures,ok_per_100ms\n"
        .to_owned();
    for (number, trial) in (1..).zip(trials) {
        let id = format!("variant-0-t{number}");
        set_run_column(dir.path(), &id, "gap_before_fault_ms", "10");
        faults.extend(trial.faults.iter().map(|row| format!("1,{id},{row}\n")));
        events.extend(trial.events.iter().map(|row| format!("1,{id},{row}\n")));
        let log = results.create_interval_hlog(&id, SystemTime::now());
        let mut log = log.unwrap();
        for (second, &(bins, send_us)) in (0..).zip(trial.seconds) {
            for (op, us) in [("send", send_us), ("read", send_us / 2)] {
                let ok: u32 = bins.iter().sum();
                let bins = bins.map(|count| count.to_string()).join("|");
                intervals += &format!("1,{id},{second},{op},{ok},0,0,{us},{us},{us},,{bins}\n");
                let mut histogram = latency_histogram();
                histogram.record_n(us, ok.into()).unwrap();
                let [start, length] = [second, 1].map(Duration::from_secs);
                log.write(op, start, length, &histogram).unwrap();
            }
        }
        log.finish().unwrap();
    }
    for (file, text) in [
        ("faults.csv", faults),
        ("events.csv", events),
        ("intervals.csv", intervals),
    ] {
        fs::write(dir.path().join(file), text).unwrap();
    }
    dir
}

/// Asserts some columns of all rows of a table. Numbers agree within the histograms' precision.
#[track_caller]
fn assert_rows(dir: &Path, table: &str, columns: &str, expected: &Value) {
    let report = super::json(dir);
    let rows = report["tables"][table]["rows"].as_array().unwrap();
    assert_eq!(rows.len(), expected.as_array().unwrap().len(), "{rows:#?}");
    for (row, expected) in rows.iter().zip(expected.as_array().unwrap()) {
        for (column, expected) in columns.split(' ').zip(expected.as_array().unwrap()) {
            let is_right = match row[column].as_f64().zip(expected.as_f64()) {
                Some((shown, truth)) => (shown - truth).abs() <= truth * 1e-3,
                None => row[column] == *expected,
            };
            assert!(is_right, "{column} is not {expected}: {row}");
        }
    }
}

const FAULT_COLUMNS: &str = "fault outage_ms gap_ms new_leader_ms";
const PHASE_COLUMNS: &str = "phase length_s ops_per_s p50_ms p99_ms";

/// The backlog of an outage of 800 ms, and then the slower cluster.
const FAILOVER: Second = ([0, 0, 0, 0, 0, 0, 0, 0, 80, 20], 800_000);

const OVERLAPPING: Trial<'_> = Trial {
    faults: &[
        "pause,1,leader,2000,5000,2004,5004,2004,800,true,700",
        "kill,2,follower,4000,,4004,,4500,12,true,",
    ],
    events: &[
        "2.004,pause,1,leader",
        "4.004,kill,2,follower",
        "5.004,resume,1,",
    ],
    seconds: &[
        FAST,
        FAST,
        FAILOVER,
        SLOW,
        ([10; 10], 4_000),
        SLOW,
        ([20; 10], 9_000_000),
    ],
};

#[test]
fn overlapping_faults_have_their_own_outages_and_phases() {
    let slower = Trial {
        faults: &[
            "pause,1,leader,2000,5000,2004,5004,2004,880,true,740",
            "kill,3,follower,4000,,4004,,4100,20,true,",
        ],
        ..OVERLAPPING
    };
    let dir = results(&[OVERLAPPING, slower]);
    let faults = json!([
        ["pause leader at 2s for 3s", 840, 840, 720],
        ["kill follower at 4s", 0, 16, null],
    ]);
    assert_rows(dir.path(), "faults", FAULT_COLUMNS, &faults);
    let phases = json!([
        ["0s: no fault", 2.004, 1_000, 0.5, 1],
        ["2s: pause leader", 2, 300, 2, 800],
        ["4s: kill follower", 1, 200, 2, 4],
        ["5s: end of pause leader", 1.996, 400, 2, 9_000],
    ]);
    assert_rows(dir.path(), "phases", PHASE_COLUMNS, &phases);

    let draft = crate::default_draft(&[dir.path().to_owned()]).unwrap();
    let terminal = draft.styled_summary("");
    for shown in ["kill follower at 4s", "5s: end of pause leader"] {
        assert!(terminal.contains(shown), "{terminal}");
    }
    assert!(!terminal.contains("write outage"), "{terminal}");
}

#[test]
fn the_paper_has_the_timeline_the_faults_and_the_phases() {
    let dir = results(&[OVERLAPPING]);
    let generated = paper(dir.path());
    assert!(generated("subsections").contains("fig:timeline"));
    let tables = generated("subsections").replace('~', " ");
    for shown in ["tab:failover", "kill follower at 4s", "tab:phases"] {
        assert!(tables.contains(shown), "{shown}: {tables}");
    }
}

#[test]
fn only_the_files_have_the_phases_of_an_open_loop_without_percentiles() {
    for (arrival, has_percentiles, is_shown) in [
        ("open", true, true),
        ("open", false, false),
        ("closed", false, true),
    ] {
        let dir = results(&[OVERLAPPING]);
        set_run_column(dir.path(), "variant-0-t1", "arrival", arrival);
        if !has_percentiles {
            fs::remove_file(dir.path().join("latency/variant-0-t1.hlog")).unwrap();
        }
        let draft = crate::default_draft(&[dir.path().to_owned()]).unwrap();
        draft.write(dir.path()).unwrap();
        let generated = paper(dir.path());
        let latex = generated("subsections").replace('~', " ");
        let phase = "0s: no fault";
        let report = draft.report();
        let summary = draft.styled_summary("");
        for text in [&report.markdown, &report.terminal, &summary, &latex] {
            assert_eq!(text.contains(phase), is_shown, "{arrival}: {text}");
        }
        assert_eq!(latex.contains("tab:phases"), is_shown, "{latex}");
        let file = fs::read_to_string(dir.path().join("tables/phases.csv")).unwrap();
        assert!(file.contains(phase), "{file}");
    }
}

#[test]
fn old_results_have_their_phases_but_no_outage_for_each_of_several_faults() {
    let dir = results(&[OVERLAPPING]);
    fs::remove_file(dir.path().join("faults.csv")).unwrap();
    fs::remove_file(dir.path().join("latency/variant-0-t1.hlog")).unwrap();
    let faults = json!([
        ["pause leader at 2s for 3s", null, null, null],
        ["kill follower at 4s", null, null, null],
    ]);
    assert_rows(dir.path(), "faults", FAULT_COLUMNS, &faults);
    let phases = json!([
        ["0s: no fault", 2.004, 1_000, null, null],
        ["2s: pause leader", 2, 300, null, null],
        ["4s: kill follower", 1, 200, null, null],
        ["5s: end of pause leader", 1.996, 400, null, null],
    ]);
    assert_rows(dir.path(), "phases", PHASE_COLUMNS, &phases);
}

#[test]
fn a_truncated_file_gives_dashes_and_not_lower_numbers() {
    let dir = results(&[OVERLAPPING]);
    for (file, kept_lines) in [("intervals.csv", 12), ("latency/variant-0-t1.hlog", 9)] {
        let path = dir.path().join(file);
        let text = fs::read_to_string(&path).unwrap();
        let kept: String = text.split_inclusive('\n').take(kept_lines).collect();
        fs::write(path, kept).unwrap();
    }
    let phases = json!([[1_000, 1], [300, null], [200, null], [null, null]]);
    assert_rows(dir.path(), "phases", "ops_per_s p99_ms", &phases);
}

#[test]
fn a_lasting_loss_of_quorum_has_no_throughput_and_marks_the_error_rate() {
    let dir = results(&[Trial {
        faults: &[
            "partition,1,follower,0,,3,4001,40,11,true,",
            "partition,2,follower,1000,,1004,4001,1004,3100,false,",
            "partition,3,follower,1000,,1009,4001,1004,3100,false,",
        ],
        events: &[
            "0.003,partition,1,follower",
            "1.004,partition,2,follower",
            "1.009,partition,3,follower",
        ],
        seconds: &[
            FAST,
            ([2, 0, 0, 0, 0, 0, 0, 0, 0, 0], 1_000),
            STALLED,
            STALLED,
        ],
    }]);
    let faults = json!([
        ["partition follower at 0s", 0, 11, null],
        ["partition follower at 1s", ">3,100", ">3,100", null],
        ["partition follower at 1s (2)", ">3,100", ">3,100", null],
    ]);
    assert_rows(dir.path(), "faults", FAULT_COLUMNS, &faults);
    let phases = json!([
        ["0s: partition follower", 1.001, 1_000, 0.5, 1],
        ["1s: 2 × partition follower", 2.991, 0, null, null],
    ]);
    assert_rows(dir.path(), "phases", PHASE_COLUMNS, &phases);
    let row = &table(&query(dir.path()), "", "", "error-rate")[0];
    assert!(row["flags"].to_string().contains("lifted"), "{row}");
}

#[test]
fn a_phase_has_the_percentiles_of_all_its_seconds_or_dashes() {
    for (planned_ms, start_ms, p99_ms) in [
        (1_000, 1_025, json!([[1], [800]])),
        (1_000, 1_099, json!([[1], [800]])),
        (1_000, 1_100, json!([[null], [null]])),
        (1_300, 1_302, json!([[null], [null]])),
    ] {
        let fault = format!("kill,1,leader,{planned_ms},,{start_ms},,{start_ms},800,true,790");
        let dir = results(&[Trial {
            faults: &[&fault],
            events: &[],
            seconds: &[FAST, FAILOVER, SLOW, SLOW],
        }]);
        assert_rows(dir.path(), "phases", "p99_ms", &p99_ms);
    }
}

#[test]
fn a_duplicated_row_is_a_problem_and_no_second_fault() {
    let dir = results(&[Trial {
        faults: &[OVERLAPPING.faults[0]; 2],
        events: &[],
        ..OVERLAPPING
    }]);
    assert_rows(dir.path(), "faults", "outage_ms", &json!([[800]]));
    let report = super::json(dir.path()).to_string();
    assert!(report.contains("duplicate row for pause"), "{report}");
}

#[test]
fn a_phase_ends_where_its_late_fault_really_began() {
    let dir = results(&[Trial {
        faults: &[
            "kill,1,leader,1000,1500,1002,1502,1002,800,true,790",
            "kill,2,follower,1200,,2002,,2300,9,true,",
        ],
        events: &[],
        seconds: &[FAST, FAILOVER, SLOW, SLOW],
    }]);
    let phases = json!([
        ["0s: no fault", 1.002, 1_000],
        ["1s: kill leader", 0.5, 0],
        ["1200ms: kill follower", 0, null],
        ["1500ms: end of kill leader", 1.998, 400],
    ]);
    assert_rows(dir.path(), "phases", PHASE_COLUMNS, &phases);
}
