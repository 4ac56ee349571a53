//! Outages, failed runs, and audits that were not possible.

mod comparisons;
mod lag;
mod membership;
mod no_writes;
mod old_results;
mod rare_writes;
mod several_trials;
mod tables;
mod timelines;

use std::fs;
use std::path::Path;

use serde_json::Value;
use telegraft_analysis::report;
use telegraft_formats::results::{
    ClusterRow, EventRow, FailureKind, FailureRow, ResultDir, RunRow,
};
use tempfile::TempDir;

use crate::fixtures::{Variant, sweep};
use crate::paper::paper;
use crate::query::{query, table};
use crate::set_run_column;

const FIRST_RUN: &str = "variant-0-t1";

/// A configuration, and its longest gap between writes after the fault.
struct FaultRun {
    replicas: usize,
    rtt_ms: u64,
    gap_ms: u32,
}

/// Writes one trial of each configuration, with `fault` injected into `target`.
fn with_fault(fault: &str, target: &str, configurations: &[FaultRun]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let variant = |configuration: &FaultRun| -> Variant {
        let FaultRun {
            replicas,
            rtt_ms,
            gap_ms,
        } = *configuration;
        Box::new(move |row: &mut RunRow| {
            row.replicas = replicas;
            row.rtt_us = Some(rtt_ms * 1_000);
            row.duration_s = 10.0;
            row.failover_ms = Some(gap_ms.into());
            row.response_mean_us = Some(rtt_ms as f64 * 1e3);
        })
    };
    sweep(
        dir.path(),
        1,
        &configurations.iter().map(variant).collect::<Vec<_>>(),
    );
    let event = |nth| EventRow {
        schema_version: 1,
        run_id: format!("variant-{nth}-t1"),
        at_s: 2.0,
        event: fault.into(),
        replica: 1,
        detail: target.to_owned(),
    };
    let events: Vec<_> = (0..configurations.len()).map(event).collect();
    ResultDir::open(dir.path())
        .unwrap()
        .append_events(&events)
        .unwrap();
    dir
}

fn run(replicas: usize, rtt_ms: u64, gap_ms: u32) -> FaultRun {
    FaultRun {
        replicas,
        rtt_ms,
        gap_ms,
    }
}

fn without_faults(trials: u32) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), trials, &[Box::new(|_: &mut RunRow| {})]);
    dir
}

fn json(dir: &Path) -> Value {
    serde_json::from_str(
        &crate::default_draft(&[dir.to_owned()])
            .unwrap()
            .json()
            .unwrap(),
    )
    .unwrap()
}

/// Returns the summary for a terminal, with single spaces.
fn printed(dir: &Path) -> String {
    let styled = crate::default_draft(&[dir.to_owned()])
        .unwrap()
        .styled_summary("");
    let summary = anstream::adapter::strip_str(&styled).to_string();
    summary.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn page(dir: &TempDir) -> String {
    let draft = crate::default_draft(&[dir.path().to_owned()]).unwrap();
    draft.report().markdown.clone()
}

fn numbers(text: &str) -> Vec<u32> {
    let text = text.replace(',', "");
    text.split_whitespace()
        .filter_map(|word| word.parse().ok())
        .collect()
}

fn numbers_in_failover_finding(json: &Value) -> Vec<u32> {
    let mut answers = json["summary"]["answers"].as_array().unwrap().iter();
    let answer = answers.find(|answer| answer["question"] == "failover");
    numbers(answer.unwrap()["text"].as_str().unwrap())
}

#[test]
fn a_gap_is_an_outage_only_if_it_clearly_exceeds_those_before_the_fault() {
    for (target, write_ms, gap_before_ms, gap_ms, is_outage) in [
        ("follower", 200, "231", 269, false),
        ("follower", 200, "231", 907, true),
        ("follower", 1, "3", 41, false),
        ("follower", 1, "3", 269, true),
        ("follower", 1, "231", 269, false),
        // Earlier versions did not measure the gap before the fault.
        ("follower", 200, "", 269, false),
        ("follower", 1, "", 269, true),
        ("leader", 1, "600", 907, true),
    ] {
        let dir = with_fault("kill", target, &[run(3, write_ms, gap_ms)]);
        set_run_column(dir.path(), FIRST_RUN, "gap_before_fault_ms", gap_before_ms);
        let row = &json(dir.path())["tables"]["failover"]["rows"][0];
        let outage_ms = if is_outage { gap_ms.into() } else { 0.0 };
        assert_eq!(row["failover_ms"].as_f64(), Some(outage_ms));
        let queried = &table(&query(dir.path()), "", "", "failover")[0];
        assert_eq!(queried["failover_ms"].as_f64(), Some(outage_ms));
        assert_eq!(row["outages"] != 0, is_outage, "{row}");
        let text = paper(dir.path())("abstract").replace('~', " ");
        assert_eq!(numbers(&text).contains(&gap_ms), is_outage, "{text}");
    }
}

#[test]
fn a_fault_that_began_late_gets_a_warning() {
    // The fault began at 2 s.
    for (planned, is_late) in [("500ms", true), ("1900ms", false)] {
        let dir = with_fault("kill", "leader", &[run(3, 1, 900)]);
        set_run_column(dir.path(), FIRST_RUN, "workload", "crash");
        let suite = format!(
            "workloads = ['crash']
            [workload.crash]
            message_bytes = 128
            arrival = {{ model = 'closed', clients = 1 }}
            population = {{ users = 1, rooms = 1, rooms_per_user = 1 }}
            operations.send = {{}}
            faults = [{{ at = '{planned}', action = 'kill', to = 'leader' }}]"
        );
        fs::write(dir.path().join("suite.toml"), suite).unwrap();
        let warnings = json(dir.path())["summary"]["warnings"].to_string();
        assert_eq!(
            warnings.contains("later than planned"),
            is_late,
            "{warnings}"
        );
        assert_eq!(warnings.contains("up to 1.5"), is_late, "{warnings}");
    }
}

#[test]
fn the_throughput_lost_in_an_outage_is_not_blamed_on_an_overload() {
    let dir = with_fault("kill", "leader", &[run(3, 1, 900)]);
    set_run_column(dir.path(), FIRST_RUN, "overloaded", "1");
    let warnings = json(dir.path())["summary"]["warnings"].to_string();
    assert!(warnings.contains("before the first fault"), "{warnings}");
    assert!(!warnings.contains("of the offered"), "{warnings}");
}

#[test]
fn ordinary_gaps_have_no_effect_on_the_outage() {
    let dir = with_fault("kill", "follower", &[run(3, 100, 107), run(3, 300, 304)]);
    let json = json(dir.path());
    assert!(!json["effects"].to_string().contains("failover_ms"));
    let effects = json["tables"]["effects"]["rows"].to_string();
    assert!(
        !effects.contains("outage") && effects.contains("throughput"),
        "{effects}"
    );
}

#[test]
fn faults_are_counted_and_a_lost_quorum_is_named() {
    let second_kill = ("kill", 2, "follower");
    for (replicas, later_events, name, has_quorum) in [
        (
            3,
            vec![second_kill, ("leader", 3, "term 2")],
            "2 follower crashes with a loss of quorum",
            false,
        ),
        (5, vec![second_kill], "2 follower crashes", true),
        (
            3,
            vec![("start", 1, ""), second_kill],
            "2 follower crashes",
            true,
        ),
        (
            4,
            vec![("vote", 5, ""), second_kill],
            "2 follower crashes",
            true,
        ),
        (
            4,
            vec![("pause", 2, "leader")],
            "a follower crash and a leader pause with a loss of quorum",
            false,
        ),
    ] {
        let dir = with_fault("kill", "follower", &[run(replicas, 1, 3_200)]);
        let results = ResultDir::open(dir.path()).unwrap();
        for (event, replica, detail) in later_events {
            let row = EventRow {
                schema_version: 1,
                run_id: FIRST_RUN.to_owned(),
                at_s: 3.0,
                event: event.into(),
                replica,
                detail: detail.to_owned(),
            };
            results.append_events(&[row]).unwrap();
        }
        let summary = json(dir.path())["summary"].to_string();
        assert!(summary.contains(&format!("After {name} (")), "{summary}");
        assert_eq!(summary.contains("left no quorum"), !has_quorum, "{summary}");
        assert!(!summary.contains("unplanned election"), "{summary}");
    }
}

#[test]
fn only_a_single_leader_fault_is_judged_by_the_election_timeout() {
    for (target, gap_ms, conclusion) in [
        (
            "leader",
            1_020,
            Some("resume within about one election timeout"),
        ),
        (
            "leader",
            6_000,
            Some("stop for much longer than an election timeout"),
        ),
        ("follower", 1_020, None),
    ] {
        let dir = with_fault("kill", target, &[run(3, 1, gap_ms)]);
        set_run_column(dir.path(), FIRST_RUN, "election_min_ms", "600");
        set_run_column(dir.path(), FIRST_RUN, "election_max_ms", "1200");
        let text = paper(dir.path())("conclusions");
        match conclusion {
            Some(conclusion) => assert!(text.contains(conclusion), "{text}"),
            None => assert!(!text.contains("election timeout"), "{text}"),
        }
    }
}

#[test]
fn the_paper_does_not_say_that_writes_resume_if_they_did_not() {
    let dir = with_fault("kill", "leader", &[run(3, 1, 8_000)]);
    let events = dir.path().join("events.csv");
    let last_write = format!("1,{FIRST_RUN},2.0,last-write,0,\n");
    fs::write(&events, fs::read_to_string(&events).unwrap() + &last_write).unwrap();
    let text = paper(dir.path())("conclusions");
    assert!(
        text.contains("did not resume") && text.contains("outage is over"),
        "{text}"
    );
}

#[test]
fn the_election_time_is_shown_with_the_outage() {
    let dir = with_fault("partition", "leader", &[run(3, 1, 4_520)]);
    set_run_column(dir.path(), FIRST_RUN, "new_leader_ms", "834");
    let json = json(dir.path());
    let row = &json["tables"]["failover"]["rows"][0];
    assert_eq!(row["failover_ms"].as_f64(), Some(4_520.0));
    assert_eq!(row["new_leader_ms"].as_f64(), Some(834.0));
    let text = paper(dir.path())("abstract").replace('~', " ");
    for shown in [numbers_in_failover_finding(&json), numbers(&text)] {
        assert!(shown.contains(&4_520) && shown.contains(&834), "{shown:?}");
    }
}

#[test]
fn a_sweep_shows_and_plots_every_outage() {
    let runs = [
        run(3, 10, 511),
        run(3, 40, 722),
        run(5, 10, 633),
        run(5, 40, 944),
    ];
    let dir = with_fault("kill", "leader", &runs);
    let draft = crate::default_draft(&[dir.path().to_owned()]).unwrap();
    let shown = numbers(&draft.styled_summary(""));
    report::write_all(&[dir.path().to_owned()], dir.path()).unwrap();
    for setting in ["rtt", "replicas"] {
        let svg = fs::read_to_string(dir.path().join(format!("plots/failover-{setting}.svg")));
        let plotted = numbers(&svg.unwrap().replace(['<', '>'], " "));
        for ms in runs.iter().map(|run| run.gap_ms) {
            assert!(
                shown.contains(&ms) && plotted.contains(&ms),
                "{ms}: {shown:?} {plotted:?}"
            );
        }
    }
}

#[test]
fn many_outages_are_summarised_by_their_extremes() {
    // The gaps are 510, 520, …, 600 ms, shuffled.
    let runs: Vec<_> = (1..=10_u32)
        .map(|step| run(2 + step as usize, 1, 500 + step * 7 % 11 * 10))
        .collect();
    let mut shown = numbers_in_failover_finding(&json(with_fault("kill", "leader", &runs).path()));
    shown.retain(|number| *number > 500);
    assert_eq!(shown, [510, 600]);
}

#[test]
fn an_impossible_audit_leaves_the_other_checks_in_the_verdict() {
    let dir = without_faults(7);
    set_run_column(
        dir.path(),
        FIRST_RUN,
        "audit",
        "not possible: http://127.0.0.1:1 is behind",
    );
    set_run_column(dir.path(), FIRST_RUN, "verdict", "invalid:audit");
    let summary = &json(dir.path())["summary"];
    assert_eq!(summary["consistent"], Value::Null);
    assert_eq!(numbers(summary["verdict"].as_str().unwrap()), [6, 1, 7]);
    assert!(!paper(dir.path())("abstract").contains("127.0.0.1"));

    set_run_column(dir.path(), "variant-0-t5", "audit", "a message is lost");
    assert_eq!(json(dir.path())["summary"]["consistent"], false);
}

#[test]
fn the_report_and_the_paper_name_failed_and_repeated_runs() {
    let dir = without_faults(1);
    let record = |run_id, kind| {
        let row = FailureRow::new(run_id, "telegraft", kind, "planted\n\\input{x}");
        ResultDir::open(dir.path())
            .unwrap()
            .append_if_any(&[row])
            .unwrap();
    };
    record(FIRST_RUN, FailureKind::Unaudited);
    assert!(paper(dir.path())("latency-answer").contains("bench exam"));
    record("absent-t1", FailureKind::Error);
    record("absent-t1", FailureKind::Error);
    let summary = &json(dir.path())["summary"];
    let generated = paper(dir.path());
    for text in [summary["warnings"].to_string(), generated("threats")] {
        let counts = [FIRST_RUN, "absent-t1", "planted"].map(|word| text.matches(word).count());
        assert_eq!(counts, [1, 1, 2], "{text}");
    }
    assert!(!generated("threats").contains("\\input"));
    assert!(!generated("latency-answer").contains("bench exam"));
    assert_eq!(summary["consistent"], true);

    record("absent-t2", FailureKind::Violation);
    assert_eq!(json(dir.path())["summary"]["consistent"], false);
}

#[test]
fn an_outage_without_a_quorum_is_not_compared_and_is_marked_in_the_abstract() {
    for (replicas, has_quorum) in [(2, false), (3, true)] {
        let dir = with_fault("kill", "leader", &[run(replicas, 1, 2_000), run(5, 1, 400)]);
        let summary = json(dir.path())["summary"].to_string();
        assert_eq!(
            summary.contains("write outage from 2,000 to 400 ms"),
            has_quorum,
            "{summary}"
        );
        let effects = json(dir.path())["effects"].to_string();
        assert_eq!(effects.contains("failover_ms"), has_quorum, "{effects}");
        let text = paper(dir.path())("abstract");
        let costs = &json(dir.path())["tables"]["replica-costs"]["rows"][0];
        assert_eq!(costs.get("replicas_5").unwrap().is_string(), has_quorum);
        assert_eq!(text.contains("loss of quorum"), !has_quorum, "{text}");
        let ratios = &json(dir.path())["tables"]["replicas"]["rows"][0];
        assert_eq!(ratios.get("p99_ratio").unwrap().is_number(), has_quorum);
    }
}

#[test]
fn a_ratio_to_a_cluster_without_a_quorum_keeps_its_row_and_columns() {
    let dir = with_fault("kill", "follower", &[run(2, 1, 2_000), run(5, 1, 10)]);
    let effect = &json(dir.path())["tables"]["effects"]["rows"][0];
    assert_eq!(effect["change"], "2 → 5");
    assert_eq!(effect["ratio"], "⚠ –");
    let table = paper(dir.path())("subsections");
    assert!(
        table.contains("{ratio}") && table.contains("{change}"),
        "{table}"
    );
}

fn append_event(dir: &Path, cells: &str) {
    let path = dir.join("events.csv");
    let events = fs::read_to_string(&path).unwrap();
    fs::write(path, format!("{events}1,{FIRST_RUN},{cells}\n")).unwrap();
}

#[test]
fn a_short_pause_of_the_leader_is_no_failover() {
    let dir = with_fault("pause", "leader", &[run(3, 100, 120)]);
    append_event(dir.path(), "2.02,resume,1,");
    let row = &json(dir.path())["tables"]["failover"]["rows"][0];
    assert_eq!(row["outages"], 0);
    assert!(!paper(dir.path())("conclusions").contains("Writes resume"));
}

#[test]
fn an_outage_that_the_end_of_the_run_cut_short_is_a_lower_bound() {
    for (gap_ms, is_lower_bound) in [(8_010, true), (6_000, false)] {
        let dir = with_fault("pause", "leader", &[run(3, 1, gap_ms)]);
        append_event(dir.path(), "10.001,resume,1,");
        let flags = table(&query(dir.path()), "", "", "failover")[0]["flags"].to_string();
        assert_eq!(flags.contains("lower bound"), is_lower_bound);
    }
}

#[test]
fn a_fault_that_the_run_cut_short_gives_a_lower_bound_if_no_send_followed_it() {
    for (gap_ms, last_send_s, is_lower_bound) in
        [(2_010, 8, true), (1_500, 7, true), (2_010, 9, false)]
    {
        let dir = with_fault("kill", "leader", &[run(5, 1, gap_ms)]);
        append_event(dir.path(), "8.0,partition,2,leader");
        append_event(dir.path(), "10.001,mend,2,");
        let intervals = format!(
            "schema_version,run_id,second,op,ok,failed,unknown,response_p50_us,response_p99_us,\
             response_max_us,failures,ok_per_100ms\n\
             1,{FIRST_RUN},{last_send_s},send,1,0,0,900,900,900,,1|0|0|0|0|0|0|0|0|0\n"
        );
        fs::write(dir.path().join("intervals.csv"), intervals).unwrap();
        let flags = table(&query(dir.path()), "", "", "failover")[0]["flags"].to_string();
        assert_eq!(flags.contains("lower bound"), is_lower_bound, "{gap_ms}");
    }
}

fn write_sends_per_second(dir: &TempDir, sends: &[u32]) {
    let mut text = "schema_version,run_id,second,op,ok,failed,unknown,response_p50_us,\
                    response_p99_us,response_max_us,failures\n"
        .to_owned();
    for (second, ok) in sends.iter().enumerate() {
        text += &format!("1,{FIRST_RUN},{second},send,{ok},0,0,900,900,900,\n");
    }
    fs::write(dir.path().join("intervals.csv"), text).unwrap();
}

#[test]
fn the_burst_of_a_restarted_or_new_replica_is_no_cost_per_operation() {
    for fault in ["kill", "add", "replace"] {
        let dir = with_fault(fault, "follower", &[run(3, 1, 1)]);
        let mut samples = vec![(0, 2, 100.0), (1, 1, 900.0), (1, 2, 100.0)];
        if fault == "replace" {
            // The replica that is replaced.
            samples.insert(0, (0, 3, 500.0));
        }
        let rows = samples
            .into_iter()
            .map(|(second, replica, per_s)| ClusterRow {
                schema_version: 1,
                run_id: FIRST_RUN.to_owned(),
                second,
                replica,
                role: "follower".into(),
                fdatasyncs_per_s: Some(per_s),
                ..ClusterRow::default()
            });
        let results = ResultDir::open(dir.path()).unwrap();
        results.append_cluster(&rows.collect::<Vec<_>>()).unwrap();
        write_sends_per_second(&dir, &[400, 400]);
        let row = &table(&query(dir.path()), "", "", "fsyncs-per-op")[0];
        assert_eq!(row["fsyncs_per_op"], 0.25, "{fault}");
    }
}

#[test]
fn the_leaders_cpu_time_is_not_extrapolated_to_the_time_without_a_leader() {
    for (target, later_role, cpu_us) in [
        ("follower", "leader", Some(2_000.0)),
        ("follower", "candidate", Some(1_250.0)),
        ("leader", "leader", None),
    ] {
        let dir = with_fault("kill", target, &[run(3, 1, 900)]);
        let rows = [(0, "leader"), (1, later_role)].map(|(second, role)| ClusterRow {
            schema_version: 1,
            run_id: FIRST_RUN.to_owned(),
            second,
            replica: 2,
            role: role.into(),
            cpu_cores: Some(0.5),
            ..ClusterRow::default()
        });
        let results = ResultDir::open(dir.path()).unwrap();
        results.append_cluster(&rows).unwrap();
        write_sends_per_second(&dir, &[400, 100]);
        let row = &json(dir.path())["tables"]["efficiency"]["rows"][0];
        assert_eq!(row.get("leader_cpu_us").unwrap().as_f64(), cpu_us);
    }
}

#[test]
fn a_peer_is_described_with_its_own_transport_and_each_audited_size() {
    let dir = with_fault("kill", "leader", &[run(3, 1, 900), run(5, 1, 900)]);
    for name in [FIRST_RUN, "variant-1-t1"] {
        set_run_column(dir.path(), name, "system", "nats");
        set_run_column(dir.path(), name, "audited_replicas", "1");
    }
    let verdict = json(dir.path())["summary"]["verdict"].to_string();
    assert!(verdict.contains("1 of 3 or 1 of 5"), "{verdict}");
    let method = paper(dir.path())("method");
    assert!(
        method.contains("own API") && !method.contains("HTTP"),
        "{method}"
    );
}

#[test]
fn a_faults_duration_stands_beside_its_outage() {
    for (fault, end) in [("pause", "resume"), ("partition", "mend")] {
        let dir = with_fault(fault, "leader", &[run(3, 1, 1_510)]);
        append_event(dir.path(), &format!("3.503,{end},1,"));
        let summary = json(dir.path())["summary"].to_string();
        for text in [summary, paper(dir.path())("abstract").replace('~', " ")] {
            assert!(
                text.contains(&format!("After a leader {fault} of 1.5 s")),
                "{text}"
            );
        }
    }
}

#[test]
fn an_ordinary_gap_is_not_compared_with_the_gap_before_the_fault() {
    let dir = with_fault("pause", "follower", &[run(3, 1, 14)]);
    set_run_column(dir.path(), FIRST_RUN, "gap_before_fault_ms", "3");
    let text = json(dir.path())["summary"]["answers"].to_string();
    assert!(
        text.contains("(3 replicas") && text.contains("writes continue without"),
        "{text}"
    );
    assert!(!text.contains("before the fault"), "{text}");
}

#[test]
fn a_new_leader_is_marked_when_it_was_first_detected() {
    let timeline = |polled_s: &str, new_leader_ms: &str| {
        let dir = crate::copy("well");
        let run = "telegraft-3-kill-leader-t1";
        set_run_column(dir.path(), run, "new_leader_ms", new_leader_ms);
        let path = dir.path().join("events.csv");
        let events = fs::read_to_string(&path).unwrap();
        fs::write(path, events.replace("2.0", polled_s)).unwrap();
        report::write_all(&[dir.path().to_owned()], dir.path()).unwrap();
        fs::read_to_string(dir.path().join(format!("plots/timeline-{run}.svg"))).unwrap()
    };
    // The leader is killed at 1.002 s.
    let refined = timeline("2.0", "498");
    assert_eq!(refined, timeline("1.5", ""));
    assert_ne!(refined, timeline("2.0", ""));
}

#[test]
fn a_warning_of_stalls_mentions_message_loss() {
    for (loss, has_loss) in [("", false), ("0.1", true)] {
        let dir = without_faults(1);
        set_run_column(dir.path(), FIRST_RUN, "response_max_us", "390000");
        set_run_column(dir.path(), FIRST_RUN, "loss", loss);
        let summary = json(dir.path())["summary"].to_string();
        assert!(summary.contains("stalled"), "{summary}");
        let mentions_loss = summary.contains("Every stall was in a run with message loss.");
        assert_eq!(mentions_loss, has_loss, "{summary}");
    }
}

#[test]
fn an_added_replica_that_the_audit_did_not_read_is_named() {
    for (audited, verdict) in [
        ("3", "each audited replica (3 of 4) kept"),
        ("4", "every replica kept"),
    ] {
        let dir = with_fault("add", "", &[run(3, 1, 0)]);
        set_run_column(dir.path(), FIRST_RUN, "audited_replicas", audited);
        let page = page(&dir);
        assert!(page.contains(verdict), "{page}");
    }
}

#[test]
fn a_summary_of_several_open_loops_with_faults_names_the_offered_rate() {
    let dir = with_fault("kill", "leader", &[run(3, 0, 800), run(5, 0, 800)]);
    for run_id in [FIRST_RUN, "variant-1-t1"] {
        set_run_column(dir.path(), run_id, "suite", "failover");
        set_run_column(dir.path(), run_id, "arrival", "open");
        set_run_column(dir.path(), run_id, "target_rate_per_s", "95");
    }
    let draft = crate::default_draft(&[dir.path().to_owned()]).unwrap();
    let summary = draft.styled_summary("");
    let load = summary.lines().find(|line| line.contains("Load"));
    assert!(load.unwrap().contains("95 ops/s offered"), "{summary}");
}
