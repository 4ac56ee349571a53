//! Writing and reading result directories.

use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use hdrhistogram::Histogram;
use telegraft_formats::results::{
    ArrivalModel, AuditResult, BuildInfo, ClusterRow, DelayBy, Environment, EventRow, IntervalRow,
    LatencyUs, LogStorage, MAX_LATENCY_US, ReadConsistency, ReplicaMailbox, ResultDir,
    ResultsError, Row, RunLine, RunRow, RunVerdict, SCHEMA_VERSION, Shard, SloResult, StageRow,
    SteadyResult, Tenths, add, latency_histogram,
};
use telegraft_formats::systems::System;
use telegraft_formats::workload::Targets;

/// 2026-03-01T12:30:05Z.
fn started_at() -> SystemTime {
    UNIX_EPOCH + Duration::from_secs(1_772_368_205)
}

fn run_row(run_id: &str, op: &str) -> RunRow {
    RunRow {
        schema_version: SCHEMA_VERSION,
        run_id: run_id.to_owned(),
        config_hash: "00ff".to_owned(),
        suite: "default".to_owned(),
        workload: "write-heavy".to_owned(),
        system: System::Telegraft.into(),
        replicas: 3,
        durability: LogStorage::Fsync.into(),
        consistency: ReadConsistency::Linearizable.into(),
        mailbox: ReplicaMailbox::Lanes.into(),
        targets: Targets::Leader.into(),
        arrival: ArrivalModel::Closed.into(),
        clients: 64,
        connections: 64,
        message_bytes: 128,
        target_rate_per_s: None,
        trial: 1,
        seed: 42,
        started_at: "2026-03-01T12:30:05Z".to_owned(),
        warmup_s: 1.0,
        duration_s: 10.5,
        op: op.into(),
        attempts: 1012,
        retries: 7,
        ok: 1000,
        failed: 3,
        unknown: 2,
        unfinished: 0,
        ok_per_s: 95.25,
        response_mean_us: Some(812.5),
        response_p50_us: LatencyUs::Known(700),
        response_p90_us: LatencyUs::Known(900),
        response_p95_us: LatencyUs::Known(950),
        response_p99_us: LatencyUs::Known(2000),
        response_p999_us: LatencyUs::BeyondTimeout,
        response_max_us: LatencyUs::BeyondTimeout,
        service_p50_us: LatencyUs::Known(700),
        service_p99_us: LatencyUs::Known(2000),
        service_p999_us: LatencyUs::None,
        generator_cpu_cores: 0.75,
        cluster_cpu_cores: 1.2,
        schedule_lag_p99_us: None,
        audit: "lost: 1 of 1,000 \"sends\"\n(room 7)".into(),
        verdict: RunVerdict::AuditFailed.into(),
        failover_ms: Some(612.0),
        shard: "2/4".into(),
        queue_p99_us: Some(41),
        generator_delay_p99_us: None,
        steady: "not judged: 4 s are too few".into(),
        slo: "missed: send response_p99 31.2 ms > 20 ms (1.56 x)".into(),
        audited_replicas: Some(3),
        generator_busy: Some(0.5),
        machine_busy: Some(0.75),
        machine_stolen: Some(0.125),
        rtt_us: Some(1000),
        jitter_us: Some(100),
        bandwidth_bytes_per_s: None,
        sync_time_us: Some(0),
        client_rtt_us: Some(0),
        flushes_per_write: Some(2.06),
        system_version: Some("3.5.30".to_owned()),
        promises: Some(System::Etcd.promises()),
        delay_by: Some(DelayBy::Proxies.into()),
        election_min_ms: Some(1000),
        election_max_ms: Some(2000),
        attempt_limit_ms: Some(6000),
        transport: Some("websocket".into()),
        tls: Some("on".into()),
        hosts: Some("h1 me@h2".into()),
        busiest_host: Some("h1".into()),
        clock_offset_ms: Some(-5000.012),
    }
}

fn interval_row(second: u32) -> IntervalRow {
    IntervalRow {
        schema_version: SCHEMA_VERSION,
        run_id: "a-1".to_owned(),
        second,
        op: "send".into(),
        ok: 100,
        failed: 12,
        unknown: 1,
        response_p50_us: Some(700),
        response_p99_us: None,
        response_max_us: Some(1_000_000),
        failures: "503:12 timeout:1".to_owned(),
        unfinished: 2,
        retries: 9,
        service_p50_us: Some(650),
        service_p99_us: None,
        queued: Some(17),
        ok_per_100ms: Some(Tenths([100, 0, 0, 0, 0, 0, 0, 0, 0, 0])),
    }
}

fn cluster_row(second: u32, role: &str) -> ClusterRow {
    let known = (role != "unreachable").then_some(u64::from(second));
    ClusterRow {
        schema_version: SCHEMA_VERSION,
        run_id: "a-1".to_owned(),
        second,
        replica: 3,
        role: role.into(),
        term: known,
        commit_index: known,
        applied_index: known,
        last_index: known,
        lag_entries: known,
        cpu_cores: known.map(|_| 0.375),
        anon_bytes: known,
        log_bytes_per_s: known.map(|_| 1e6),
        fdatasyncs_per_s: None,
        queue_p50_us: known,
        queue_p99_us: None,
        log_write_p50_us: known,
        log_write_p99_us: None,
        commit_p50_us: known,
        commit_p99_us: None,
        apply_p50_us: known,
        apply_p99_us: None,
        mailbox_depth_p99: known,
        batch_mean: known.map(|_| 1.5),
        refusals_per_s: None,
        heartbeat_p99_us: known,
    }
}

fn stage_row(run_id: &str, stage: &str, count: u64) -> StageRow {
    let known = (count > 0).then_some(count);
    StageRow {
        schema_version: SCHEMA_VERSION,
        run_id: run_id.to_owned(),
        replica: 2,
        stage: stage.to_owned(),
        count,
        mean_us: known.map(|_| 812.125),
        p50_us: known,
        p90_us: known,
        p99_us: known.map(|us| us * 10),
    }
}

fn event_row(run_id: &str, at_s: f64, event: &str, detail: &str) -> EventRow {
    EventRow {
        schema_version: SCHEMA_VERSION,
        run_id: run_id.to_owned(),
        at_s,
        event: event.into(),
        replica: 3,
        detail: detail.to_owned(),
    }
}

fn new_dir(root: &Path) -> ResultDir {
    ResultDir::create(root, "default", started_at()).unwrap()
}

/// Returns the good rows, and the problems of the others.
fn read(dir: &ResultDir) -> (Vec<(u64, RunRow)>, Vec<String>) {
    let read = dir.read_runs().unwrap();
    let problems = read.problems.iter().map(ToString::to_string).collect();
    (read.rows, problems)
}

#[test]
fn a_directory_is_named_after_time_and_suite_and_never_used_twice() {
    let root = tempfile::tempdir().unwrap();
    let root = root.path().join("results");
    let name = |dir: &ResultDir| dir.path().file_name().unwrap().to_owned();
    assert_eq!(name(&new_dir(&root)), "20260301T123005Z-default");
    assert_eq!(name(&new_dir(&root)), "20260301T123005Z-default-2");
    let odd = ResultDir::create(&root, "../my suite", started_at()).unwrap();
    assert_eq!(name(&odd), "20260301T123005Z-..-my-suite");
    assert_eq!(odd.path().parent().unwrap(), root);

    let there = root.join("there");
    ResultDir::create_at(&there).unwrap();
    let error = ResultDir::create_at(&there).unwrap_err().to_string();
    assert!(error.contains("there: "), "{error}");
    assert!(ResultDir::open(&root.join("absent")).is_err());
}

#[test]
fn rows_come_back_as_they_were_written() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let first = [run_row("a-1", "send"), run_row("a-1", "all")];
    let second = [run_row("a-2", "read")];
    dir.append_run(&first).unwrap();
    // Another process continues.
    let dir = ResultDir::open(dir.path()).unwrap();
    dir.append_run(&second).unwrap();

    let (rows, problems) = read(&dir);
    let rows: Vec<RunRow> = rows.into_iter().map(|(_, row)| row).collect();
    assert_eq!(rows, [first.as_slice(), &second].concat());
    assert_eq!(problems, [] as [&str; 0]);

    let intervals = [interval_row(0), interval_row(1)];
    dir.append_intervals(&intervals).unwrap();
    let read = dir.read_intervals().unwrap();
    let read: Vec<IntervalRow> = read.rows.into_iter().map(|(_, row)| row).collect();
    assert_eq!(read, intervals);

    let cluster = [cluster_row(0, "leader"), cluster_row(0, "unreachable")];
    dir.append_cluster(&cluster).unwrap();
    let read = dir.read_cluster().unwrap();
    let read: Vec<ClusterRow> = read.rows.into_iter().map(|(_, row)| row).collect();
    assert_eq!(read, cluster);

    let stages = [stage_row("a-1", "commit", 7), stage_row("a-1", "apply", 0)];
    dir.append_stages(&stages).unwrap();
    let read = dir.read_stages().unwrap();
    let read: Vec<StageRow> = read.rows.into_iter().map(|(_, row)| row).collect();
    assert_eq!(read, stages);

    let events = [
        event_row("a-1", 2.003, "kill", "leader"),
        event_row("a-1", 4.0, "leader", "term 5"),
        event_row("a-1", 5.5, "start", ""),
    ];
    dir.append_events(&events[..1]).unwrap();
    dir.append_events(&events[1..]).unwrap();
    let read = dir.read_events().unwrap();
    let read: Vec<EventRow> = read.rows.into_iter().map(|(_, row)| row).collect();
    assert_eq!(read, events);
}

/// Other programs read these files too, so the names must not change.
#[test]
fn the_columns_are_the_documented_ones() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    dir.append_run(&[run_row("a-1", "send")]).unwrap();
    dir.append_intervals(&[interval_row(3)]).unwrap();
    dir.append_cluster(&[cluster_row(3, "leader")]).unwrap();
    dir.append_stages(&[stage_row("a-1", "queue", 3)]).unwrap();
    dir.append_events(&[event_row("a-1", 1.0, "kill", "")])
        .unwrap();
    let head = |file: &str| {
        let text = fs::read_to_string(dir.path().join(file)).unwrap();
        text.lines().next().unwrap().to_owned()
    };
    assert_eq!(
        head("runs.csv"),
        "schema_version,run_id,config_hash,suite,workload,system,replicas,durability,\
         consistency,mailbox,targets,arrival,clients,connections,message_bytes,\
         target_rate_per_s,trial,seed,started_at,warmup_s,duration_s,op,attempts,retries,ok,\
         failed,unknown,unfinished,ok_per_s,response_mean_us,response_p50_us,response_p90_us,\
         response_p95_us,response_p99_us,response_p999_us,response_max_us,service_p50_us,\
         service_p99_us,service_p999_us,generator_cpu_cores,cluster_cpu_cores,\
         schedule_lag_p99_us,audit,verdict,failover_ms,shard,queue_p99_us,\
         generator_delay_p99_us,steady,slo,audited_replicas,generator_busy,machine_busy,\
         machine_stolen,rtt_us,jitter_us,bandwidth_bytes_per_s,sync_time_us,client_rtt_us,\
         flushes_per_write,system_version,promises,delay_by,election_min_ms,election_max_ms,\
         attempt_limit_ms,transport,tls,hosts,busiest_host,clock_offset_ms,build,ids,batch,mailbox_size,\
         election_timeout,heartbeat,elections,round_trips,placement,leader_site,client_site,slow_sync_time,slow_replica,\
         connections_used,connections_lacking,machine_others,paused_ms,listen_overflows,connections_allowed,overloaded"
    );
    assert_eq!(
        head("intervals.csv"),
        "schema_version,run_id,second,op,ok,failed,unknown,response_p50_us,response_p99_us,\
         response_max_us,failures,unfinished,retries,service_p50_us,service_p99_us,queued,ok_per_100ms"
    );
    assert_eq!(
        head("cluster.csv"),
        "schema_version,run_id,second,replica,role,term,commit_index,applied_index,last_index,\
         lag_entries,cpu_cores,anon_bytes,log_bytes_per_s,fdatasyncs_per_s,queue_p50_us,\
         queue_p99_us,log_write_p50_us,log_write_p99_us,commit_p50_us,commit_p99_us,\
         apply_p50_us,apply_p99_us,mailbox_depth_p99,batch_mean,refusals_per_s,heartbeat_p99_us"
    );
    assert_eq!(
        head("stages.csv"),
        "schema_version,run_id,replica,stage,count,mean_us,p50_us,p90_us,p99_us"
    );
    assert_eq!(
        head("events.csv"),
        "schema_version,run_id,at_s,event,replica,detail"
    );

    // The columns are the fields that serde writes.
    fn written<T: Row>(row: &T) -> String {
        let mut writer = csv::Writer::from_writer(Vec::new());
        writer.serialize(row).unwrap();
        let text = String::from_utf8(writer.into_inner().unwrap()).unwrap();
        text.lines().next().unwrap().to_owned()
    }
    let (run, interval) = (run_row("a-1", "send"), interval_row(3));
    assert_eq!(written(&run), RunRow::columns().join(","));
    assert_eq!(written(&interval), IntervalRow::columns().join(","));
    let cluster = cluster_row(3, "leader");
    assert_eq!(written(&cluster), ClusterRow::columns().join(","));
    let stage = stage_row("a-1", "queue", 3);
    assert_eq!(written(&stage), StageRow::columns().join(","));
    let event = event_row("a-1", 1.0, "kill", "");
    assert_eq!(written(&event), EventRow::columns().join(","));
}

#[test]
fn a_half_written_last_line_is_a_problem_and_stays_in_the_file() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let mut plain = run_row("a-1", "send");
    plain.audit = AuditResult::Ok.into();
    dir.append_run(&[plain.clone(), plain.clone()]).unwrap();
    let path = dir.path().join("runs.csv");
    let whole = fs::read(&path).unwrap();
    let second_row = whole.len() - (whole.len() - header_bytes(&whole)) / 2;

    let last_comma = whole.iter().rposition(|byte| *byte == b',').unwrap();
    for cut in second_row + 1..=last_comma {
        fs::write(&path, &whole[..cut]).unwrap();
        let (rows, problems) = read(&dir);
        assert_eq!(rows, [(2, plain.clone())]);
        assert_eq!(
            problems,
            ["runs.csv:3: the last line is half-written, or lacks the line break at its end"]
        );
    }
    // A row with all fields is read: an editor may have removed its line break.
    fs::write(&path, whole.trim_ascii_end()).unwrap();
    assert_eq!(read(&dir).0, [(2, plain.clone()), (3, plain.clone())]);
    let problems = dir.for_each(|_, _: RunLine| {}).unwrap();
    let problems: Vec<String> = problems.iter().map(ToString::to_string).collect();
    let warning = "runs.csv:3: the last line lacks the line break at its end: it was read, but its \
                   last value may be cut off";
    assert_eq!(problems, [warning]);
    let error = dir.append_run(&[plain]).unwrap_err().to_string();
    assert!(
        error.starts_with("runs.csv: the last line lacks the line break"),
        "{error}"
    );
    assert_eq!(fs::read(&path).unwrap(), whole.trim_ascii_end());
}

fn header_bytes(text: &[u8]) -> usize {
    text.iter().position(|byte| *byte == b'\n').unwrap() + 1
}

/// Replaces a field of the row at `line` in a file without quotes.
fn set(path: &Path, line: usize, column: &str, value: &str) {
    let text = fs::read_to_string(path).unwrap();
    let at = text.split([',', '\n']).position(|c| c == column).unwrap();
    let lines: Vec<String> = (1..)
        .zip(text.lines())
        .map(|(number, text)| {
            let mut fields: Vec<&str> = text.split(',').collect();
            if number == line {
                fields[at] = value;
            }
            fields.join(",") + "\n"
        })
        .collect();
    fs::write(path, lines.concat()).unwrap();
}

#[test]
fn bad_rows_are_left_out_with_file_line_and_reason() {
    for (column, value, reason) in [
        ("ok", "many", "column ok: \"many\" is no number"),
        (
            "ok",
            "-1",
            "column ok: \"-1\" is not a whole number of 0 or more",
        ),
        ("ok_per_s", "NaN", "ok_per_s NaN is negative or not finite"),
        ("ok_per_s", "inf", "ok_per_s inf is negative or not finite"),
        (
            "duration_s",
            "-3",
            "duration_s -3 is negative or not finite",
        ),
        (
            "response_p50_us",
            "12ms",
            "column response_p50_us: \"12ms\" is no number",
        ),
        (
            "run_id",
            "../../etc",
            "run_id \"../../etc\" has characters other than letters, digits, '.', '_' and '-'",
        ),
        (
            "op",
            "",
            "op \"\" has characters other than letters, digits, '.', '_' and '-'",
        ),
        (
            // Empty fields at the end of a row would not count.
            "listen_overflows",
            "2,1,2,3",
            "it has 94 fields, but the header has 91",
        ),
    ] {
        let root = tempfile::tempdir().unwrap();
        let dir = new_dir(root.path());
        let mut plain = run_row("a-1", "send");
        plain.audit = AuditResult::Ok.into();
        dir.append_run(&[plain.clone(), plain.clone(), plain.clone()])
            .unwrap();
        set(&dir.path().join("runs.csv"), 3, column, value);

        let (rows, problems) = read(&dir);
        assert_eq!(rows, [(2, plain.clone()), (4, plain)], "{column}={value}");
        assert_eq!(problems, [format!("runs.csv:3: {reason}")]);
    }

    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    dir.append_run(&[run_row("a-1", "send")]).unwrap();
    let path = dir.path().join("runs.csv");
    let mut bytes = fs::read(&path).unwrap();
    bytes.extend(b"1,\xff\xfe\n");
    fs::write(&path, bytes).unwrap();
    let (rows, problems) = read(&dir);
    assert_eq!(rows.len(), 1);
    // The previous row has a line break in a quoted field.
    assert_eq!(
        problems,
        [format!(
            "runs.csv:4: it has 2 fields, but the header has {}",
            RunLine::columns().len()
        )]
    );
}

#[test]
fn stages_and_events_with_impossible_values_are_left_out() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let error = dir.read_stages().unwrap_err().to_string();
    assert_eq!(error, "stages.csv: there is no such file");
    let error = dir.read_events().unwrap_err().to_string();
    assert_eq!(error, "events.csv: there is no such file");

    let file = |name: &str, columns: &[&str], rows: &[&str]| {
        let text = [&[columns.join(",").as_str()], rows].concat().join("\n") + "\n";
        fs::write(dir.path().join(name), text).unwrap();
    };
    file(
        StageRow::FILE,
        StageRow::columns(),
        &[
            "1,a-1,2,queue,3,812.5,3,4,5",
            "1,a-1,2,queue,0,812.5,,,",
            "1,a-1,2,queue,0,,,4,",
            "1,a-1,2,queue,3,812.5,3,2,5",
            "1,a-1,2,queue,3,-1,3,4,5",
            "1,a-1,2,../queue,3,812.5,3,4,5",
            "1,a-1,2,queue,3,,3,4,5",
            "1,a-1,second,queue,3,,3,4,5",
        ],
    );
    let read = dir.read_stages().unwrap();
    let good: Vec<u64> = read.rows.iter().map(|(line, _)| *line).collect();
    assert_eq!(good, [2, 8]);
    let message: Vec<String> = read.problems.iter().map(ToString::to_string).collect();
    assert_eq!(
        message,
        [
            "stages.csv:3: count is 0, but the row has times",
            "stages.csv:4: count is 0, but the row has times",
            "stages.csv:5: percentiles [3, 2, 5] do not ascend",
            "stages.csv:6: mean_us -1 is negative or not finite",
            "stages.csv:7: stage \"../queue\" has characters other than letters, digits, '.', '_' \
             and '-'",
            "stages.csv:9: column replica: \"second\" is no number",
        ]
    );

    file(
        EventRow::FILE,
        EventRow::columns(),
        &[
            "1,a-1,2.5,kill,3,\"the leader, twice\"",
            "1,a-1,-2.5,kill,3,",
            "1,a-1,NaN,kill,3,",
            "1,a-1,2.5,kill -9,3,",
            "1,a/1,2.5,kill,3,",
            "1,a-1,2.5,kill,,",
        ],
    );
    let read = dir.read_events().unwrap();
    assert_eq!(
        read.rows,
        [(2, event_row("a-1", 2.5, "kill", "the leader, twice"))]
    );
    let lines: Vec<Option<u64>> = read.problems.iter().map(|one| one.line).collect();
    assert_eq!(lines, [3, 4, 5, 6, 7].map(Some));
}

/// The files have the line breaks of editors and spreadsheets on Windows.
#[test]
fn line_numbers_are_right_with_any_line_break() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let rows: Vec<RunRow> = (1..=4)
        .map(|nth| run_row(&format!("a-{nth}"), "send"))
        .collect();
    dir.append_run(&rows).unwrap();
    let path = dir.path().join("runs.csv");
    // Each row has a line break in a quoted field. One row is bad, and there is an empty line.
    let text = fs::read_to_string(&path).unwrap();
    let text = text
        .replacen("a-2", "../2", 1)
        .replacen("\n1,a-3", "\n\n1,a-3", 1);
    let expected: Vec<(u64, &str)> = vec![(2, "a-1"), (7, "a-3"), (9, "a-4")];
    for text in [text.clone(), text.replace('\n', "\r\n")] {
        let mut bytes = text.into_bytes();
        bytes.extend(b"1,\xff\r\n1,tor");
        fs::write(&path, bytes).unwrap();
        let (rows, problems) = read(&dir);
        let rows: Vec<(u64, &str)> = rows
            .iter()
            .map(|(at, row)| (*at, &row.run_id[..]))
            .collect();
        assert_eq!(rows, expected);
        let lines: Vec<&str> = problems.iter().map(|message| &message[..12]).collect();
        assert_eq!(
            lines,
            ["runs.csv:4: ", "runs.csv:11:", "runs.csv:12:"],
            "{problems:?}"
        );
    }

    // Rows can still be appended.
    let bytes = [RunRow::columns().join(",").as_bytes(), b"\r\n"].concat();
    fs::write(&path, bytes).unwrap();
    dir.append_run(&rows[..1]).unwrap();
    assert_eq!(read(&dir), (vec![(2, rows[0].clone())], vec![]));
}

/// The format of a German spreadsheet: semicolons, decimal commas, and separated thousands in one
/// column.
#[test]
fn a_file_from_a_spreadsheet_can_be_read() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let mut plain = run_row("a-1", "send");
    plain.audit = AuditResult::Ok.into();
    (plain.ok, plain.ok_per_s) = (78_781, 7_502.95);
    dir.append_run(&[plain.clone(), plain.clone()]).unwrap();
    let path = dir.path().join("runs.csv");
    let text = fs::read_to_string(&path).unwrap();
    let (head, rows) = text.split_once('\n').unwrap();
    let german: String = rows
        .split(',')
        .map(|field| match field.parse::<f64>() {
            Ok(_) => field.replace('.', ","),
            Err(_) => field.to_owned(),
        })
        .collect::<Vec<_>>()
        .join(";");
    let german = format!(
        "\u{feff}{}\n{german};;\n",
        head.to_uppercase().replace(',', ";")
    );
    for (saved, goes_on) in [
        (german.replace('\n', "\r\n"), false),
        (text.replace('\n', "\r"), false),
        (text.replace(",78781,", ",\"78,781\","), true),
    ] {
        fs::write(&path, &saved).unwrap();
        let rows = vec![(2, plain.clone()), (3, plain.clone())];
        assert_eq!(read(&dir), (rows, vec![]));
        // Appending to this file fails and changes nothing.
        let appended = dir.append_run(std::slice::from_ref(&plain));
        assert_eq!(appended.is_ok(), goes_on, "{appended:?}");
        assert!(fs::read_to_string(&path).unwrap().starts_with(&saved));
    }
}

#[test]
fn unknown_columns_are_ignored_and_missing_columns_are_errors() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let mut plain = run_row("a-1", "send");
    plain.audit = AuditResult::Ok.into();
    dir.append_run(&[plain.clone()]).unwrap();
    let path = dir.path().join("runs.csv");
    let text = fs::read_to_string(&path).unwrap();

    let wider: Vec<String> = ["note,", "\"a, b\","]
        .iter()
        .zip(text.lines())
        .map(|(more, line)| format!("{more}{line}\n"))
        .collect();
    fs::write(&path, wider.concat()).unwrap();
    assert_eq!(read(&dir), (vec![(2, plain.clone())], vec![]));
    let error = dir.append_run(&[plain.clone()]).unwrap_err().to_string();
    assert!(
        error.starts_with("runs.csv:1: it has other columns"),
        "{error}"
    );

    // An earlier release wrote no measures, and a program may still append to its file.
    fs::write(&path, without_last_columns(&text, 7)).unwrap();
    dir.append_run(&[plain.clone()]).unwrap();
    assert_eq!(
        read(&dir),
        (vec![(2, plain.clone()), (3, plain.clone())], vec![])
    );

    // An early version did not write the last columns.
    fs::write(&path, without_last_columns(&text, 47)).unwrap();
    let without = RunRow {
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
        ..plain
    };
    assert_eq!(read(&dir), (vec![(2, without)], vec![]));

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

/// Removes the last `count` columns of a file without quotes.
fn without_last_columns(text: &str, count: usize) -> String {
    text.lines()
        .map(|line| {
            let fields: Vec<&str> = line.split(',').collect();
            fields[..fields.len() - count].join(",") + "\n"
        })
        .collect()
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
    let without = IntervalRow {
        unfinished: 0,
        retries: 0,
        service_p50_us: None,
        service_p99_us: None,
        queued: None,
        ok_per_100ms: None,
        ..row
    };
    let read = dir.read_intervals().unwrap();
    assert_eq!((read.rows, read.problems), (vec![(2, without)], vec![]));
}

#[test]
fn files_of_a_later_version_are_refused() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let mut plain = run_row("a-1", "send");
    plain.audit = AuditResult::Ok.into();
    dir.append_run(&[plain.clone(), plain]).unwrap();
    set(&dir.path().join("runs.csv"), 3, "schema_version", "2");
    let error = dir.read_runs().unwrap_err();
    assert!(matches!(error, ResultsError::Newer { .. }));
    assert_eq!(
        error.to_string(),
        "runs.csv:3: this is format version 2, and this program knows versions up to 1: a later \
         telegraft wrote it"
    );

    fs::write(
        dir.path().join("environment.json"),
        r#"{"schema_version": 7}"#,
    )
    .unwrap();
    let error = dir.read_environment().unwrap_err();
    assert!(matches!(error, ResultsError::Newer { .. }), "{error}");
}

#[test]
fn histograms_come_back_as_they_were_written() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let mut send = latency_histogram();
    for us in 1..=5000 {
        send.saturating_record(us * us);
    }
    // A value above the histogram's bound.
    send.saturating_record(u64::MAX);
    let mut read = latency_histogram();
    read.record(77).unwrap();
    let empty = latency_histogram();

    let mut writer = dir.create_interval_hlog("a-1", started_at()).unwrap();
    let second = Duration::from_secs(1);
    for (tag, at, histogram) in [
        ("send", 0, &send),
        ("read", 0, &read),
        ("send", 1, &read),
        ("send-service", 1, &empty),
    ] {
        let start = Duration::from_secs(at);
        writer.write(tag, start, second, histogram).unwrap();
    }
    writer.finish().unwrap();

    let path = dir.path().join("latency/a-1.hlog");
    let text = fs::read_to_string(&path).unwrap();
    let head: Vec<&str> = text.lines().take(4).collect();
    assert_eq!(
        head,
        [
            "#[Latencies in microseconds]",
            "#[Histogram log format version 1.3]",
            "#[StartTime: 1772368205.000 (seconds since epoch), 2026-03-01T12:30:05Z]",
            "\"StartTimestamp\",\"Interval_Length\",\"Interval_Max\",\"Interval_Compressed_Histogram\"",
        ]
    );
    assert!(
        text.lines()
            .nth(5)
            .unwrap()
            .starts_with("Tag=read,0.000,1.000,77.000,HISTFAAAA")
    );

    let log = dir.read_interval_hlog("a-1").unwrap();
    assert_eq!(log.problems, []);
    assert_eq!(log.start, Some(Duration::from_secs(1_772_368_205)));
    let lines: Vec<(&str, u64, &_)> = log
        .intervals
        .iter()
        .map(|i| (i.tag.as_str(), i.start.as_secs(), &i.histogram))
        .collect();
    assert_eq!(
        lines,
        [
            ("send", 0, &send),
            ("read", 0, &read),
            ("send", 1, &read),
            ("send-service", 1, &empty)
        ]
    );
    let merged = log.merged("send").unwrap();
    assert_eq!(merged.len(), 5002);
    assert_eq!(merged.max(), send.max());
    assert!(merged.max() >= 3_600_000_000, "an hour is told apart");
    assert!(log.merged("inbox").is_none());
}

#[test]
fn histograms_with_other_bounds_can_be_added() {
    let mut sum = latency_histogram();
    sum.record(77).unwrap();
    let mut wider = Histogram::<u64>::new(3).unwrap();
    wider.record(10 * MAX_LATENCY_US).unwrap();
    add(&mut sum, &wider);
    assert_eq!(sum.len(), 2);
    assert_eq!(sum.max(), wider.max());
}

#[test]
fn bad_lines_of_a_histogram_log_are_left_out_with_line_and_reason() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let mut histogram = latency_histogram();
    histogram.record(77).unwrap();
    let mut writer = dir.create_total_hlog("a-1", started_at()).unwrap();
    for tag in ["send", "read", "inbox"] {
        let length = Duration::from_secs(10);
        writer
            .write(tag, Duration::ZERO, length, &histogram)
            .unwrap();
    }
    writer.finish().unwrap();
    let path = dir.path().join("latency/a-1.total.hlog");
    let good = fs::read_to_string(&path).unwrap();
    let problems = |text: &str| {
        fs::write(&path, text).unwrap();
        let log = dir.read_total_hlog("a-1").unwrap();
        let tags: Vec<String> = log.intervals.into_iter().map(|i| i.tag).collect();
        let problems: Vec<String> = log.problems.iter().map(ToString::to_string).collect();
        (tags.join(" "), problems.join("\n"))
    };

    // The last line is whole even without its line break.
    let whole = problems(&good[..good.len() - 1]);
    assert_eq!(whole, ("send read inbox".to_owned(), String::new()));
    let (tags, message) = problems(&good[..good.len() - 9]);
    assert_eq!(tags, "send read");
    assert_eq!(
        message,
        "latency/a-1.total.hlog:7: the last line is half-written, or lacks the line break at its end"
    );
    let (tags, message) = problems(&good.replace("Tag=read,0.000,10.000", "Tag=read,0.000,long"));
    assert_eq!(tags, "send inbox");
    assert_eq!(
        message,
        "latency/a-1.total.hlog:6: it is no line of a histogram log: length \"long\" is no number of \
         seconds"
    );
    let (tags, message) = problems(&good.replacen("HISTF", "HIST*", 1));
    assert_eq!(tags, "read inbox");
    assert!(
        message.starts_with("latency/a-1.total.hlog:5: the histogram is no base64: "),
        "{message}"
    );
    let (tags, message) = problems(&good.replacen("HISTF", "AAAAA", 1));
    assert_eq!(tags, "read inbox");
    assert!(
        message.starts_with("latency/a-1.total.hlog:5: the histogram cannot be decoded: "),
        "{message}"
    );

    fs::write(&path, good.replace("version 1.3", "version 2.0")).unwrap();
    let error = dir.read_total_hlog("a-1").unwrap_err().to_string();
    assert_eq!(
        error,
        "latency/a-1.total.hlog:2: log format 2.0 is unknown: versions up to 1.3 are known"
    );
    let error = dir.read_total_hlog("none").unwrap_err().to_string();
    assert_eq!(error, "latency/none.total.hlog: there is no such file");
    assert!(dir.read_total_hlog("../a-1").is_err());
}

#[test]
fn a_percentile_is_known_only_if_few_operations_failed() {
    let mut thousand = latency_histogram();
    for us in 1..=1000 {
        thousand.record(us).unwrap();
    }
    let at = |per_mille, missed| LatencyUs::at(&thousand, per_mille, missed);
    assert_eq!(at(500, 0), LatencyUs::Known(500));
    assert_eq!(at(990, 0), LatencyUs::Known(990));
    assert_eq!(at(999, 0), LatencyUs::Known(999));
    assert_eq!(at(1000, 0), LatencyUs::Known(1000));
    // One operation failed. It counts as the slowest, so the maximum is unknown.
    assert_eq!(at(1000, 1), LatencyUs::BeyondTimeout);
    assert_eq!(at(999, 1), LatencyUs::Known(1000));
    assert_eq!(at(999, 2), LatencyUs::BeyondTimeout);
    // 10 of 1,010 are less than 1 %, and 11 of 1,011 are more.
    assert_eq!(at(990, 10), LatencyUs::Known(1000));
    assert_eq!(at(990, 11), LatencyUs::BeyondTimeout);
    // Failed operations count as slower than the others.
    assert_eq!(at(500, 500), LatencyUs::Known(750));
    assert_eq!(at(500, 999), LatencyUs::Known(1000));
    // With a share of exactly 1 − q, the percentile is unknown.
    assert_eq!(at(500, 1000), LatencyUs::BeyondTimeout);

    let nothing = latency_histogram();
    assert_eq!(LatencyUs::at(&nothing, 500, 0), LatencyUs::None);
    assert_eq!(LatencyUs::at(&nothing, 500, 5), LatencyUs::BeyondTimeout);
}

#[test]
fn the_environment_is_probed_and_comes_back_as_it_was_written() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let data = tempfile::tempdir().unwrap();
    let build = BuildInfo {
        version: "0.1.0".to_owned(),
        git_revision: None,
        rustc: "rustc 1.93.0".to_owned(),
        profile: "debug".to_owned(),
    };
    let found = Environment::probe(data.path(), &build).unwrap();
    assert_eq!(fs::read_dir(data.path()).unwrap().count(), 0, "left behind");
    assert!(found.cpus >= 1);
    assert!(found.memory_bytes > 1 << 20);
    assert!(found.kernel.starts_with("Linux "), "{}", found.kernel);
    assert!(!found.cpu.is_empty() && !found.host.is_empty());
    for sync in [found.fdatasync, found.fdatasync_overwrite.unwrap()] {
        assert!((1..=200).contains(&sync.samples));
        assert!(0.0 < sync.p50_us && sync.p50_us <= sync.p90_us);
        assert!(sync.p90_us <= sync.p99_us && sync.p99_us <= sync.max_us);
    }

    dir.write_environment(&found).unwrap();
    assert_eq!(dir.read_environment().unwrap(), found);
    dir.write_suite("name = \"default\"\n").unwrap();
    assert_eq!(dir.read_suite().unwrap(), "name = \"default\"\n");

    let absent = data.path().join("absent");
    assert!(Environment::probe(&absent, &build).is_err());
}

/// The kernel's list of mounts has the same name.
#[test]
fn the_file_system_is_named() {
    let data = tempfile::tempdir().unwrap();
    let path = data.path().canonicalize().unwrap();
    let mounts = fs::read_to_string("/proc/self/mounts").unwrap();
    let (_, kind) = mounts
        .lines()
        .filter_map(|line| {
            let mut fields = line.split(' ').skip(1);
            Some((fields.next()?, fields.next()?))
        })
        .filter(|(mounted_at, _)| path.starts_with(mounted_at))
        .max_by_key(|(mounted_at, _)| mounted_at.len())
        .unwrap();
    let build = BuildInfo {
        version: String::new(),
        git_revision: None,
        rustc: String::new(),
        profile: String::new(),
    };
    let found = Environment::probe(data.path(), &build).unwrap().file_system;
    if ["ext4", "xfs", "btrfs", "f2fs", "tmpfs", "overlay"].contains(&kind) {
        assert_eq!(found, kind);
    } else {
        assert!(!found.is_empty());
    }
}
