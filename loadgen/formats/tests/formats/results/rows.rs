//! Rows come back as they were written, in the documented columns.

use telegraft_formats::results::Recorded;

use super::*;

#[test]
fn a_directory_is_named_after_time_and_suite_and_never_used_twice() {
    let root = tempfile::tempdir().unwrap();
    let root = root.path().join("results");
    let name = |dir: &ResultDir| dir.path().file_name().unwrap().to_owned();
    assert_eq!(name(&new_dir(&root)), "20260301T123005Z-default");
    assert_eq!(name(&new_dir(&root)), "20260301T123005Z-default-2");
    let sanitized = ResultDir::create(&root, "../my suite", started_at()).unwrap();
    assert_eq!(name(&sanitized), "20260301T123005Z-..-my-suite");
    assert_eq!(sanitized.path().parent().unwrap(), root);

    let explicit = root.join("there");
    ResultDir::create_at(&explicit).unwrap();
    let error = ResultDir::create_at(&explicit).unwrap_err().to_string();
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
    let read = dir.read_rows::<IntervalRow>().unwrap();
    let read: Vec<IntervalRow> = read.rows.into_iter().map(|(_, row)| row).collect();
    assert_eq!(read, intervals);

    let cluster = [cluster_row(0, "leader"), cluster_row(0, "unreachable")];
    dir.append_cluster(&cluster).unwrap();
    let read = dir.read_rows::<ClusterRow>().unwrap();
    let read: Vec<ClusterRow> = read.rows.into_iter().map(|(_, row)| row).collect();
    assert_eq!(read, cluster);

    let stages = [stage_row("a-1", "commit", 7), stage_row("a-1", "apply", 0)];
    dir.append_stages(&stages).unwrap();
    let read = dir.read_rows::<StageRow>().unwrap();
    let read: Vec<StageRow> = read.rows.into_iter().map(|(_, row)| row).collect();
    assert_eq!(read, stages);

    let events = [
        event_row("a-1", 2.003, "kill", "leader"),
        event_row("a-1", 4.0, "leader", "term 5"),
        event_row("a-1", 5.5, "start", ""),
    ];
    dir.append_events(&events[..1]).unwrap();
    dir.append_events(&events[1..]).unwrap();
    let read = dir.read_rows::<EventRow>().unwrap();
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
    let header = |file: &str| {
        let text = fs::read_to_string(dir.path().join(file)).unwrap();
        text.lines().next().unwrap().to_owned()
    };
    assert_eq!(
        header("runs.csv"),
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
         connections_used,connections_lacking,machine_others,paused_ms,listen_overflows,connections_allowed,overloaded,\
         cpus,cpus_exceeded,reads,operation_count,http_client,leader,preheat_s,cluster_turn,status_us,delayed_ack,flushes_per_op,\
         gap_before_fault_ms,new_leader_ms,loss,trace_users,trace_rooms,acknowledged_bytes,steadiness,low_file_limit,\
         acknowledged_messages,dropped_messages,program_hash,disk_written_bytes,disk_others_bytes,disk_flushes,flush_us,flush_before_us"
    );
    assert_eq!(
        header("intervals.csv"),
        "schema_version,run_id,second,op,ok,failed,unknown,response_p50_us,response_p99_us,\
         response_max_us,failures,unfinished,retries,service_p50_us,service_p99_us,queued,ok_per_100ms"
    );
    assert_eq!(
        header("cluster.csv"),
        "schema_version,run_id,second,replica,role,term,commit_index,applied_index,last_index,\
         lag_entries,cpu_cores,anon_bytes,log_bytes_per_s,fdatasyncs_per_s,queue_p50_us,\
         queue_p99_us,log_write_p50_us,log_write_p99_us,commit_p50_us,commit_p99_us,\
         apply_p50_us,apply_p99_us,mailbox_depth_p99,batch_mean,refusals_per_s,heartbeat_p99_us,\
         raft_messages_per_s,elapsed_s,wake_ups_per_s"
    );
    assert_eq!(
        header("stages.csv"),
        "schema_version,run_id,replica,stage,count,mean_us,p50_us,p90_us,p99_us"
    );
    assert_eq!(
        header("events.csv"),
        "schema_version,run_id,at_s,event,replica,detail"
    );

    // The columns are the fields that serde writes.
    fn serde_header<T: Row>(row: &T) -> String {
        let mut writer = csv::Writer::from_writer(Vec::new());
        writer.serialize(row).unwrap();
        let text = String::from_utf8(writer.into_inner().unwrap()).unwrap();
        text.lines().next().unwrap().to_owned()
    }
    let run = run_row("a-1", "send");
    let interval = interval_row(3);
    assert_eq!(serde_header(&run), RunRow::columns().join(","));
    assert_eq!(serde_header(&interval), IntervalRow::columns().join(","));
    let cluster = cluster_row(3, "leader");
    assert_eq!(serde_header(&cluster), ClusterRow::columns().join(","));
    let stage = stage_row("a-1", "queue", 3);
    assert_eq!(serde_header(&stage), StageRow::columns().join(","));
    let event = event_row("a-1", 1.0, "kill", "");
    assert_eq!(serde_header(&event), EventRow::columns().join(","));
}

#[test]
fn a_resume_adds_the_raft_messages_per_s_column_and_keeps_its_values() {
    let root = tempfile::tempdir().unwrap();
    let dir = new_dir(root.path());
    let row = ClusterRow {
        elapsed_s: None,
        wake_ups_per_s: None,
        ..cluster_row(3, "leader")
    };
    dir.append_cluster(std::slice::from_ref(&row)).unwrap();
    let path = dir.path().join("cluster.csv");
    let text = fs::read_to_string(&path).unwrap();
    fs::write(&path, without_last_columns(&text, 3)).unwrap();
    dir.append_run(&[run_row(&row.run_id, "all")]).unwrap();
    let planned = [row.run_id.clone()].into();
    let resume = || {
        Recorded::read(&dir, &planned, &[].into())
            .unwrap()
            .make_room(&[].into())
            .unwrap()
    };

    assert!(resume().is_some());
    let lines = [None, Some(12.5)].map(|rate| ClusterRow {
        raft_messages_per_s: rate,
        ..row.clone()
    });
    dir.append_cluster(&lines[1..]).unwrap();
    assert_eq!(resume(), None, "nothing is rewritten twice");
    let mut read: Vec<ClusterRow> = Vec::new();
    assert_eq!(dir.for_each(|_, line| read.push(line)).unwrap(), []);
    assert_eq!(read, lines);
}
