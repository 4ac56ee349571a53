//! Tests reading and appending to result files of earlier and later versions.

use std::assert_matches;

use telegraft_test_support::set_cell;

use super::*;

#[test]
fn unknown_columns_are_ignored_and_missing_columns_are_errors() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let row = single_line_row();
    dir.append_run(std::slice::from_ref(&row)).unwrap();
    let path = dir.path().join("runs.csv");
    let text = fs::read_to_string(&path).unwrap();

    let wider: Vec<String> = ["note,", "\"a, b\","]
        .iter()
        .zip(text.lines())
        .map(|(extra_cell, line)| format!("{extra_cell}{line}\n"))
        .collect();
    fs::write(&path, wider.concat()).unwrap();
    assert_eq!(read(&dir), (vec![(2, row.clone())], vec![]));
    let error = dir
        .append_run(std::slice::from_ref(&row))
        .unwrap_err()
        .to_string();
    assert!(
        error.starts_with("runs.csv:1: its columns differ"),
        "{error}"
    );

    // An earlier release lacked the last 31 columns.
    fs::write(&path, without_last_columns(&text, 31)).unwrap();
    assert_eq!(read(&dir), (vec![(2, row.clone())], vec![]));

    // The fields of missing columns get their defaults.
    fs::write(&path, without_last_columns(&text, 74)).unwrap();
    let expected = RunRow {
        failover_ms: None,
        shard: Shard::default(),
        queue_p99_us: None,
        generator_delay_p99_us: None,
        steady: SteadyResult::NotChecked.into(),
        slo: SloResult::NotJudged.into(),
        audited_replicas: None,
        generator_busy: None,
        machine_busy: None,
        machine_stolen: None,
        rtt_us: None,
        jitter_us: None,
        bandwidth_bytes_per_s: None,
        sync_time_us: None,
        client_rtt_us: None,
        flushes_per_write: None,
        system_version: None,
        promises: None,
        delay_by: None,
        election_min_ms: None,
        election_max_ms: None,
        attempt_limit_ms: None,
        transport: None,
        tls: None,
        hosts: None,
        busiest_host: None,
        clock_offset_ms: None,
        ..row
    };
    assert_eq!(read(&dir), (vec![(2, expected)], vec![]));

    fs::write(&path, text.replace("verdict", "judgement")).unwrap();
    let error = dir.read_runs().unwrap_err().to_string();
    assert_eq!(error, "runs.csv:1: there is no column verdict");
    fs::write(&path, "").unwrap();
    let error = dir.read_runs().unwrap_err().to_string();
    assert_eq!(error, "runs.csv:1: it is empty");
    fs::remove_file(&path).unwrap();
    let error = dir.read_runs().unwrap_err().to_string();
    assert_eq!(error, "runs.csv: there is no such file");
}

#[test]
fn intervals_of_an_early_version_can_be_read() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let row = interval_row(0);
    dir.append_intervals(std::slice::from_ref(&row)).unwrap();
    let path = dir.path().join("intervals.csv");
    let text = fs::read_to_string(&path).unwrap();
    fs::write(&path, without_last_columns(&text, 6)).unwrap();
    let expected = IntervalRow {
        unfinished: 0,
        retries: 0,
        service_p50_us: None,
        service_p99_us: None,
        queued: None,
        ok_per_100ms: None,
        ..row
    };
    let read = dir.read_rows::<IntervalRow>().unwrap();
    assert_eq!(read.rows, vec![(2, expected)]);
    assert_eq!(read.problems, []);
}

#[test]
fn files_of_a_later_version_are_refused() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let row = single_line_row();
    dir.append_run(&[row.clone(), row]).unwrap();
    set_cell(&dir.path().join("runs.csv"), 3, "schema_version", "2");
    let error = dir.read_runs().unwrap_err();
    assert_matches!(error, ResultsError::Newer { .. });
    assert_eq!(
        error.to_string(),
        "runs.csv:3: this is format version 2, but this binary supports versions up to 1: a later \
         telegraft wrote it"
    );

    fs::write(
        dir.path().join("environment.json"),
        r#"{"schema_version": 7}"#,
    )
    .unwrap();
    let error = dir.read_environment().unwrap_err();
    assert_matches!(error, ResultsError::Newer { .. });
}
