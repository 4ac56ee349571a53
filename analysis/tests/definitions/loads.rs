//! Tests that reports name the load that ran: the replayed file, and the polls.

use std::fs;
use std::path::{Path, PathBuf};

use telegraft_analysis::report::query::{PlotLayout, TableLayout};
use telegraft_analysis::stats::NOISE;
use telegraft_analysis::{compare, report};

use super::{REPLAY, column, json, results, set_replay};
use crate::fixtures::search;
use crate::query::query;
use crate::set_run_column;

/// 50 users poll twice a second.
const POLLING: &str = r#"
workloads = ["write-heavy"]
[workload.write-heavy]
message_bytes = 128
arrival = { model = "open", rate = 100 }
population = { users = 50, rooms = 5, rooms_per_user = 1 }
operations.send = {}
polling = { every = "500ms" }
"#;

fn replay(root: &Path, name: &str, more_fields: &str) -> PathBuf {
    let path = results(
        root,
        name,
        &REPLAY.replace("2 }", "2, busiest = '10m' }"),
        set_replay,
    );
    let recordings = format!(r#"[{{"file": "/exports/day.csv", "xxh3": "0a"{more_fields}}}]"#);
    fs::write(path.join("recordings.json"), recordings).unwrap();
    path
}

fn markdown(paths: &[PathBuf]) -> String {
    let out = tempfile::tempdir().unwrap();
    report::write_all(paths, out.path()).unwrap();
    fs::read_to_string(out.path().join("report.md")).unwrap()
}

fn table_text(path: &Path, metric: &str) -> String {
    let layout = TableLayout {
        metrics: vec![metric.to_owned()],
        ..TableLayout::default()
    };
    let text = String::from_utf8(query(path).table(&layout).unwrap().bytes).unwrap();
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_summary_of_a_replay_names_its_file_window_speed_and_rounded_rate() {
    let root = tempfile::tempdir().unwrap();
    let paths = [replay(root.path(), "old", "")];
    let notes = json(&paths)["summary"]["notes"].to_string();
    let expected = "replay of the busiest 600 s of day.csv at 2× speed (mean 98.8 ops/s, \
                    rooms started empty); a median message of 128 bytes";
    assert!(notes.contains(expected), "{notes}");
    let report = markdown(&paths);
    assert!(
        !report.contains("98.83") && !report.contains("timestamps spread"),
        "{report}"
    );
}

#[test]
fn a_replay_that_ends_before_its_recording_says_so_in_each_output() {
    let root = tempfile::tempdir().unwrap();
    let plot = PlotLayout {
        x: "replicas".to_owned(),
        ..PlotLayout::default()
    };
    // Each run has a warm-up of 1 s, and measures 0.4 s.
    for (name, whole_s, is_cut) in [("cut", 300.0, true), ("whole", 1.4, false)] {
        let length = format!(r#", "replay_s": {{"write-heavy": {whole_s}}}"#);
        let path = replay(root.path(), name, &length);
        for text in [
            json(std::slice::from_ref(&path))["summary"]["notes"].to_string(),
            table_text(&path, "throughput"),
            table_text(&path, "p99"),
            crate::query::texts(&query(&path), &plot).join(" "),
        ] {
            assert!(
                text.contains("day.csv at 2× speed (mean 98.8 ops/s"),
                "{text}"
            );
            assert_eq!(text.contains("cut short"), is_cut, "{text}");
            assert_eq!(
                text.contains("cut short after 1.40 of 300 s"),
                is_cut,
                "{text}"
            );
        }
    }
}

#[test]
fn empty_rooms_are_named_only_for_reads_without_a_set_up() {
    let root = tempfile::tempdir().unwrap();
    let says_empty = |path: PathBuf| markdown(&[path]).contains("rooms started empty");
    assert!(says_empty(replay(root.path(), "bare", "")));
    assert!(!says_empty(replay(
        root.path(),
        "set-up",
        r#", "set_up_xxh3": "0b""#
    )));
    for (operation, expected) in [("inbox", true), ("join", false)] {
        let path = replay(root.path(), operation, "");
        let runs = fs::read_to_string(path.join("runs.csv")).unwrap();
        fs::write(
            path.join("runs.csv"),
            runs.replace(",read,", &format!(",{operation},")),
        )
        .unwrap();
        assert_eq!(says_empty(path), expected, "{operation}");
    }
}

#[test]
fn tables_round_the_rates_of_replays_only_for_readers() {
    let root = tempfile::tempdir().unwrap();
    let fast = results(root.path(), "fast", &REPLAY.replace('2', "4"), |row| {
        set_replay(row);
        row.target_rate_per_s = Some(593.0 / 3.0);
    });
    let paths = [results(root.path(), "slow", REPLAY, set_replay), fast];
    let out = root.path().join("out");
    report::write_all(&paths, &out).unwrap();
    for table in ["configurations", "open-loop"] {
        let text =
            |format| fs::read_to_string(out.join(format!("tables/{table}.{format}"))).unwrap();
        assert!(text("csv").contains("at 98.833333 ops/s"), "{table}");
        // The comments have the keys.
        let latex = text("tex");
        let shown: String = latex
            .lines()
            .filter(|line| !line.starts_with('%'))
            .collect();
        assert!(
            shown.contains("98.8") && !shown.contains("98.83"),
            "{table}"
        );
    }
}

#[test]
fn the_saturation_of_replays_has_rounded_rates() {
    let root = tempfile::tempdir().unwrap();
    let paths = [("slow", '2', 296.5), ("fast", '4', 593.0)].map(|(name, speed, operations)| {
        let suite = REPLAY.replace('2', &speed.to_string());
        results(root.path(), name, &suite, move |row| {
            set_replay(row);
            row.target_rate_per_s = Some(operations / 3.0);
        })
    });
    let report = markdown(&paths);
    assert!(report.contains("highest sustained rate"), "{report}");
    assert!(!report.contains("197.66"), "{report}");
}

#[test]
fn a_count_that_equals_the_rate_of_a_replay_gets_no_decimals() {
    let root = tempfile::tempdir().unwrap();
    let paths = ["first", "second"].map(|name| {
        results(root.path(), name, REPLAY, |row| {
            set_replay(row);
            row.target_rate_per_s = Some(3.0);
        })
    });
    let report = markdown(&paths);
    // Each directory has three runs.
    assert!(report.contains("Z | 3 |"), "{report}");
}

#[test]
fn spread_times_and_a_set_up_are_variants_of_earlier_results() {
    let root = tempfile::tempdir().unwrap();
    let old = replay(root.path(), "old", "");
    let spread = replay(root.path(), "spread", r#", "spread_in": ["write-heavy"]"#);
    let set_up = replay(root.path(), "set-up", r#", "set_up_xxh3": "0b""#);
    assert!(markdown(std::slice::from_ref(&spread)).contains("equal timestamps spread"));
    for (new, change) in [
        (spread, "timestamps exact → timestamps spread"),
        (set_up, "set-up none → set-up 0b"),
    ] {
        assert_eq!(
            column(&json(&[old.clone(), new]), "effects", "change"),
            [change]
        );
    }
}

#[test]
fn a_share_of_reads_comes_with_the_polls_that_it_excludes() {
    let root = tempfile::tempdir().unwrap();
    let path = results(root.path(), "polls", POLLING, |_| {});
    assert!(!table_text(&path, "p99").contains("polls/s"));
    for trial in 1..=3 {
        set_run_column(&path, &format!("variant-0-t{trial}"), "reads", "0.1");
    }
    let table = table_text(&path, "p99");
    assert!(
        table.contains("The share of reads excludes the 100 polls/s"),
        "{table}"
    );
    let later = results(root.path(), "later", POLLING, |row| {
        row.config_hash = "polls".to_owned();
    });
    for trial in 1..=3 {
        set_run_column(&later, &format!("variant-0-t{trial}"), "reads", "0.1");
    }
    let comparison = compare::sides(std::slice::from_ref(&path), &[later], NOISE).unwrap();
    let page = comparison.markdown();
    assert_eq!(page.matches("excludes the 100 polls").count(), 1, "{page}");
    let notes = json(&[path])["summary"]["notes"].to_string();
    assert!(notes.contains("10 % reads; 100 polls/s on top"), "{notes}");
}

#[test]
fn the_highest_rate_comes_with_the_polls_that_it_excludes() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("search");
    search(&path);
    fs::write(
        path.join("suite.toml"),
        POLLING.replace("write-heavy", "chat"),
    )
    .unwrap();
    let expected = "The rates of a search exclude the 100 polls/s of chat";
    assert!(table_text(&path, "max-rate").contains(expected));
    let answers = json(&[path])["summary"]["answers"].to_string();
    assert!(answers.contains(expected), "{answers}");
}
