//! The section on actors.

use std::fs;
use std::path::Path;

use telegraft_analysis::report;
use telegraft_formats::results::{
    ClusterRow, EventRow, RefusalRow, ResultDir, RunLine, RunRow, SCHEMA_VERSION, StageRow,
};
use telegraft_formats::settings::{Added, Setting};
use telegraft_test_support::set_cells;

use crate::fixtures::{Variant, sweep};

/// An overloaded configuration with invented results.
#[derive(Clone, Copy)]
struct Overload {
    changed_setting: Option<(Setting, &'static str)>,
    is_fifo: bool,
    has_fsync: bool,
    median_us: f64,
    heartbeat_us: u64,
    /// The leader's mean time in each stage of a write.
    stages_us: &'static [(&'static str, f64)],
    sends: u64,
    /// The number of requests that the leader rejects in the first trial, by reason. Older results
    /// have no reason.
    refused: &'static [(Option<&'static str>, u32)],
    lag_entries: u64,
}

const BASELINE: Overload = Overload {
    changed_setting: None,
    is_fifo: false,
    has_fsync: true,
    median_us: 1_000.0,
    heartbeat_us: 2_000,
    stages_us: &[],
    sends: 1_000,
    refused: &[],
    lag_entries: 0,
};

fn results_of(overloads: &[Overload]) -> tempfile::TempDir {
    let variant = |&overload: &Overload| -> Variant {
        Box::new(move |row| {
            row.suite = "exam".to_owned();
            row.ok = overload.sends;
            row.response_mean_us = Some(overload.median_us);
            row.durability = if overload.has_fsync { "fsync" } else { "none" }.into();
            row.mailbox = if overload.is_fifo { "fifo" } else { "lanes" }.into();
        })
    };
    let temporary = tempfile::tempdir().unwrap();
    let path = temporary.path().join("results");
    sweep(&path, 3, &overloads.iter().map(variant).collect::<Vec<_>>());
    let suite = fs::read_to_string(path.join("suite.toml")).unwrap();
    fs::write(path.join("suite.toml"), suite + "overload = true\n").unwrap();
    let dir = ResultDir::open(&path).unwrap();
    let rows = dir.read_runs().unwrap().rows.into_iter();
    let rows: Vec<RunRow> = rows.map(|(_, row)| row).collect();
    fs::remove_file(path.join("runs.csv")).unwrap();
    for run in rows.chunk_by(|one, other| one.run_id == other.run_id) {
        let overload = overloads[run[0].config_hash.parse::<usize>().unwrap()];
        let mut extra_settings = Added::default();
        if let Some((setting, text)) = overload.changed_setting {
            extra_settings.set(setting, text.to_owned());
        }
        let line = |row: &RunRow| RunLine::new(row.clone(), extra_settings.clone());
        dir.append_run(&run.iter().map(line).collect::<Vec<_>>())
            .unwrap();
        write_scrapes(&dir, &run[0], overload);
    }
    temporary
}

fn report_of(overloads: &[Overload]) -> String {
    actor_section(&results_of(overloads).path().join("results"))
}

fn actor_section(results: &Path) -> String {
    let draft = crate::default_draft(&[results.to_owned()]).unwrap();
    let markdown = &draft.report().markdown;
    let (_, section) = markdown.rsplit_once("# How does the actor model").unwrap();
    section.split("\n#").next().unwrap().to_owned()
}

fn write_scrapes(dir: &ResultDir, run: &RunRow, overload: Overload) {
    let refused = if run.trial == 1 {
        overload.refused
    } else {
        &[]
    };
    let follower = ClusterRow {
        schema_version: SCHEMA_VERSION,
        run_id: run.run_id.clone(),
        replica: 2,
        role: "follower".into(),
        last_index: Some(0),
        lag_entries: Some(overload.lag_entries),
        ..ClusterRow::default()
    };
    let leader = ClusterRow {
        replica: 1,
        role: "leader".into(),
        last_index: Some(overload.lag_entries),
        lag_entries: Some(0),
        fdatasyncs_per_s: Some(250.0),
        mailbox_depth_p99: Some(60),
        batch_mean: Some(20.0),
        refusals_per_s: Some(refused.iter().map(|&(_, count)| count).sum::<u32>().into()),
        heartbeat_p99_us: Some(overload.heartbeat_us),
        ..follower.clone()
    };
    let line = |row| ClusterRow {
        elapsed_s: Some(run.duration_s.min(1.0)),
        ..row
    };
    dir.append_cluster(&[leader, follower].map(line)).unwrap();
    for &(stage, mean_us) in overload.stages_us {
        let row = StageRow {
            schema_version: SCHEMA_VERSION,
            run_id: run.run_id.clone(),
            replica: 1,
            stage: stage.to_owned(),
            count: overload.sends,
            mean_us: Some(mean_us),
            p50_us: None,
            p90_us: None,
            p99_us: None,
        };
        dir.append_stages(&[row]).unwrap();
    }
    let row = |&(reason, requests): &(Option<&str>, u32)| {
        Some(RefusalRow {
            schema_version: SCHEMA_VERSION,
            run_id: run.run_id.clone(),
            replica: 1,
            reason: reason?.to_owned(),
            requests: requests.into(),
        })
    };
    let rows: Vec<RefusalRow> = refused.iter().filter_map(row).collect();
    dir.append_if_any(&rows).unwrap();
}

#[test]
fn each_control_is_compared_with_the_otherwise_equal_configuration() {
    let unbatched = Overload {
        changed_setting: Some((Setting::Batch, "1")),
        sends: 100,
        ..BASELINE
    };
    let small_mailbox = Overload {
        changed_setting: Some((Setting::MailboxSize, "64")),
        sends: 500,
        refused: &[(Some("mailbox"), 450), (Some("apply"), 150)],
        ..BASELINE
    };
    let fifo = Overload {
        is_fifo: true,
        heartbeat_us: 8_000,
        ..BASELINE
    };
    let section = report_of(&[BASELINE, unbatched, small_mailbox, fifo]);
    for sentence in [
        "For group commit, the hypothesis is supported. With batches of up to 1,024 instead of 1 (64 clients), throughput is 2,960 ops/s, compared with 295.",
        "For a small mailbox, the hypothesis is contradicted. With a mailbox size of 64 instead of 4,096 (64 clients), p99 latency is ",
        ". Throughput is 1,480 ops/s, compared with 2,960. With the small mailbox, the leader rejects ",
        "For the priority mailbox, the hypothesis is supported. With a priority mailbox instead of a FIFO mailbox (64 clients), heartbeat delay is 2.00 ms, compared with 8.00.",
        "| 2,360–3,700 | 8.00–8.00 |",
        "were rejected for a full mailbox (75.0 %) and apply lag (25.0 %).",
        "Neither mailbox causes an election.",
    ] {
        assert!(section.contains(sentence), "{sentence}\n{section}");
    }
    assert!(!section.contains("replication lag reached"), "{section}");
}

#[test]
fn the_priority_mailbox_is_judged_by_commit_time_and_shows_the_other_waits() {
    let lanes = Overload {
        stages_us: &[("queue", 500.0), ("commit", 200.0)],
        ..BASELINE
    };
    let fifo = |sends, stages_us| Overload {
        is_fifo: true,
        sends,
        stages_us,
        ..BASELINE
    };
    for (fifo, judgement) in [
        (
            fifo(1_000, &[("queue", 300.0), ("commit", 400.0)]),
            "commit, but the wait only moves into the mailbox, so clients gain nothing here.",
        ),
        (
            fifo(500, &[("queue", 300.0), ("commit", 400.0)]),
            "commit, but sends wait longer to be proposed.",
        ),
        (
            fifo(1_000, &[("queue", 300.0), ("commit", 900.0)]),
            "commit, but sends wait longer to be proposed.",
        ),
        (
            fifo(1_000, &[("queue", 500.0), ("commit", 400.0)]),
            "lowers the mean time from proposal to commit.",
        ),
        (
            fifo(1_000, lanes.stages_us),
            "makes no significant difference to the mean time from proposal to commit.",
        ),
        (
            fifo(2_000, &[("queue", 300.0), ("commit", 400.0)]),
            "lowers the mean time from proposal to commit, but also lowers throughput",
        ),
    ] {
        let section = report_of(&[lanes, fifo]);
        assert!(section.contains(judgement), "{judgement}\n{section}");
        for wait in [
            "proposal to commit is 0.200 ms",
            "mailbox is 0.500 ms",
            "plus the time to commit is 0.700 ms",
            "delay is 2.00 ms",
        ] {
            assert_eq!(section.matches(wait).count(), 1, "{wait}\n{section}");
        }
    }
}

#[test]
fn the_table_in_the_paper_has_the_time_to_commit() {
    let lanes = Overload {
        stages_us: &[("commit", 200.0)],
        ..BASELINE
    };
    let fifo = Overload {
        is_fifo: true,
        stages_us: &[("commit", 400.0)],
        ..BASELINE
    };
    let results = results_of(&[lanes, fifo]);
    let table = crate::paper::paper(&results.path().join("results"))("actors-table");
    let table = crate::paper::first_tabular(&table);
    let rows = table
        .lines()
        .filter(|line| line.contains("64 clients") && line.contains(" & "));
    let commit_ms: Vec<&str> = rows.map(|row| row.rsplit(" & ").next().unwrap()).collect();
    assert_eq!(commit_ms, ["0.200 \\\\", "0.400 \\\\"], "{table}");
}

fn with_setting(setting: Setting, value: &'static str, sends: u64) -> Overload {
    Overload {
        changed_setting: Some((setting, value)),
        sends,
        ..BASELINE
    }
}

#[test]
fn abstract_and_conclusions_give_the_verdict_on_each_hypothesis() {
    let small_mailbox = |sends, median_us| Overload {
        median_us,
        ..with_setting(Setting::MailboxSize, "64", sends)
    };
    let fifo = |sends, heartbeat_us| Overload {
        is_fifo: true,
        sends,
        heartbeat_us,
        ..BASELINE
    };
    let unbatched = |sends| with_setting(Setting::Batch, "1", sends);
    for (controls, conclusion) in [
        (
            [
                unbatched(100),
                small_mailbox(1_000, 4_000.0),
                fifo(1_000, 2_000),
            ],
            "group commit raises throughput; a small mailbox raises p99 latency; the priority mailbox makes no significant difference to heartbeat delay.",
        ),
        (
            [
                unbatched(2_000),
                small_mailbox(1_000, 250.0),
                fifo(1_000, 500),
            ],
            "group commit lowers throughput; a small mailbox lowers p99 latency; the priority mailbox raises heartbeat delay.",
        ),
        (
            [
                unbatched(1_000),
                small_mailbox(1_000, 1_000.0),
                fifo(1_000, 8_000),
            ],
            "group commit makes no significant difference to throughput; a small mailbox makes no significant difference to p99 latency; the priority mailbox lowers heartbeat delay.",
        ),
        // Both mailboxes improve their target metric, but cost throughput.
        (
            [
                unbatched(100),
                small_mailbox(500, 250.0),
                fifo(2_000, 8_000),
            ],
            "a small mailbox lowers p99 latency, but also lowers throughput; the priority mailbox lowers heartbeat delay, but also lowers throughput.",
        ),
        (
            [
                unbatched(100),
                small_mailbox(500, 4_000.0),
                fifo(2_000, 2_000),
            ],
            "a small mailbox raises p99 latency and lowers throughput; the priority mailbox makes no significant difference to heartbeat delay, and lowers throughput.",
        ),
    ] {
        let results = results_of(&[&[BASELINE][..], &controls].concat());
        let generated = crate::paper::paper(&results.path().join("results"));
        for text in ["abstract", "conclusions"].map(generated) {
            assert!(text.contains(conclusion), "{conclusion} in {text}");
            assert!(!text.contains("compared with"), "{text}");
        }
    }
}

#[test]
fn unplanned_elections_get_a_warning_with_and_without_a_cpu_limit() {
    let results = results_of(&[BASELINE, with_setting(Setting::Cpus, "0.1", 100)]);
    let path = results.path().join("results");
    let elected = |run: &str| EventRow {
        schema_version: SCHEMA_VERSION,
        run_id: run.to_owned(),
        at_s: 0.1,
        event: "leader".into(),
        replica: 2,
        detail: "term 2".to_owned(),
    };
    let events = ["variant-0-t1", "variant-1-t2"].map(elected);
    ResultDir::open(&path)
        .unwrap()
        .append_events(&events)
        .unwrap();
    let markdown = report::write(&path).unwrap().markdown;
    let warning = "In 2 of 6 runs, there was an unplanned election";
    assert!(markdown.contains(warning), "{markdown}");
}

#[test]
fn the_batching_control_gives_the_rates_with_and_without_fsync() {
    let unbatched = |sends| with_setting(Setting::Batch, "1", sends);
    let without_fsync = |overload| Overload {
        has_fsync: false,
        ..overload
    };
    let section = report_of(&[
        BASELINE,
        unbatched(100),
        without_fsync(BASELINE),
        without_fsync(unbatched(500)),
    ]);
    let rates = "throughput is 2,960 ops/s, compared with 295. \
        With fsync off in both configurations, throughput is 2,960 ops/s, compared with 1,480. Concurrent";
    assert!(section.contains(rates), "{section}");
    let section = report_of(&[BASELINE, unbatched(100)]);
    assert!(section.contains("No run here separates"), "{section}");
    let section = report_of(&[BASELINE, unbatched(100)].map(without_fsync));
    assert!(
        section.contains("batching raises throughput") && !section.contains("shared fsync"),
        "{section}"
    );
}

#[test]
fn comparisons_and_rejection_reasons_appear_only_if_measured() {
    let section = report_of(&[Overload {
        refused: &[(None, 30)],
        lag_entries: 5_000,
        ..BASELINE
    }]);
    for sentence in [
        "In 3 of 3 trials of",
        "replication lag reached 5,000 entries",
    ] {
        assert!(section.contains(sentence), "{sentence}\n{section}");
    }
    for absent in ["instead of", "rejected for"] {
        assert!(!section.contains(absent), "{absent}\n{section}");
    }
}

#[test]
fn an_open_loop_gets_its_table_but_no_verdict() {
    let results = results_of(&[BASELINE, with_setting(Setting::Batch, "1", 100)]);
    let path = results.path().join("results");
    for (column, value) in [
        ("arrival", "open"),
        ("clients", "0"),
        ("target_rate_per_s", "5000"),
    ] {
        set_cells(&path.join("runs.csv"), column, value, |line, _| line > 1);
    }
    let section = actor_section(&path);
    assert!(section.contains("| as needed |"), "{section}");
    for absent in ["losed loop", "0 clients", "hypothesis is"] {
        assert!(!section.contains(absent), "{absent}\n{section}");
    }
}
