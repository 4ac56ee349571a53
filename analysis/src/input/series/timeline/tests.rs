//! Tests of merging timelines, and of reading them from files.

use telegraft_formats::results::{
    ClusterRow, EventKind, EventRow, IntervalRow, ReplicaRole, ResultDir, SCHEMA_VERSION, StageRow,
};

use super::*;
use crate::input::data::Data;
use crate::input::op::SEND;
use crate::input::shards::tests::run;

fn second(second: u32, ok: u64) -> OpSecond {
    OpSecond {
        second,
        ok,
        completed: ok,
        missed: 1,
        p99_us: Some(900),
        p50_us: Some(400),
        max_us: Some(1_000),
    }
}

#[test]
fn the_p99_of_a_second_is_unknown_if_one_in_100_operations_fails() {
    let p99 = |ok, missed, p99_us| {
        let second = OpSecond {
            missed,
            p99_us,
            ..second(0, ok)
        };
        second.p99()
    };
    assert_eq!(p99(100, 0, Some(900)), LatencyUs::Known(900));
    assert_eq!(p99(100, 1, Some(900)), LatencyUs::Known(900));
    assert_eq!(p99(99, 1, Some(900)), LatencyUs::BeyondTimeout);
    assert_eq!(p99(0, 3, None), LatencyUs::BeyondTimeout);
    assert_eq!(p99(0, 0, None), LatencyUs::None);
    // A merged run has no percentile.
    assert_eq!(p99(200, 0, None), LatencyUs::None);
    assert_eq!(p99(u64::MAX, u64::MAX, Some(900)), LatencyUs::BeyondTimeout);
}

#[test]
fn the_maximum_of_a_second_is_beyond_the_timeout_if_one_operation_fails() {
    let complete = OpSecond {
        missed: 0,
        ..second(0, 5_000)
    };
    assert_eq!(complete.max(), LatencyUs::Known(1_000));
    assert_eq!(second(0, 5_000).max(), LatencyUs::BeyondTimeout);
}

#[test]
fn merged_shards_have_the_sum_of_their_counts_and_no_percentiles() {
    let timeline = |seconds: Vec<OpSecond>| Timeline {
        operations: [(SEND.clone(), seconds)].into(),
        ..Timeline::default()
    };
    let sum = Timeline::sum([
        &timeline(vec![second(0, u64::MAX), second(1, 5)]),
        &timeline(vec![second(0, 7), second(2, 8)]),
    ]);
    let both = OpSecond {
        missed: 2,
        p99_us: None,
        p50_us: None,
        ..second(0, u64::MAX)
    };
    assert_eq!(sum.operations[SEND], [both, second(1, 5), second(2, 8)]);
}

#[test]
fn tenths_are_kept_for_short_runs_and_added_if_all_shards_have_them() {
    let shard = |seconds: u32, ok_per_100ms: Option<Tenths>| {
        let mut timeline = Timeline::default();
        for second in 0..seconds {
            let row = IntervalRow {
                ok_per_100ms,
                ..interval(second, 10)
            };
            timeline.add(&row);
        }
        timeline
    };
    let gap = shard(2, Some(Tenths([5, 0, 0, 0, 0, 0, 0, 0, 0, 5])));
    let points = gap.tenths(SEND, 1.25).expect("they are known");
    assert_eq!(points.len(), 12, "the run ends within the last tenth");
    assert_eq!(points[..2], [(0.0, 50.0), (0.1, 0.0)]);
    assert_eq!(points[9..11], [(0.9, 50.0), (1.0, 50.0)]);

    let both = Timeline::sum([&gap, &gap]);
    assert_eq!(
        both.tenths(SEND, 2.0).expect("they are known")[0],
        (0.0, 100.0)
    );
    let older = Timeline::sum([&gap, &shard(2, None)]);
    assert_eq!(older.tenths(SEND, 2.0), None);
    let long = shard(MAX_SECONDS_WITH_TENTHS + 1, Some(Tenths([1; 10])));
    assert_eq!(long.tenths(SEND, 61.0), None);
}

fn interval(second: u32, ok: u64) -> IntervalRow {
    IntervalRow {
        schema_version: SCHEMA_VERSION,
        run_id: "telegraft-3-send-t1".to_owned(),
        second,
        op: SEND.clone(),
        ok,
        failed: 1,
        unknown: 2,
        response_p50_us: Some(400),
        response_p99_us: Some(900),
        response_max_us: Some(1_000),
        failures: String::new(),
        unfinished: 3,
        retries: 0,
        service_p50_us: None,
        service_p99_us: None,
        queued: None,
        ok_per_100ms: None,
    }
}

fn replica(second: u32, replica: u64, role: &str) -> ClusterRow {
    ClusterRow {
        schema_version: SCHEMA_VERSION,
        run_id: "telegraft-3-send-t1".to_owned(),
        second,
        replica,
        role: role.into(),
        term: Some(3),
        commit_index: Some(20),
        applied_index: Some(10 + replica),
        last_index: Some(20),
        lag_entries: Some(0),
        cpu_cores: Some(0.25),
        log_bytes_per_s: Some(5.0),
        ..ClusterRow::default()
    }
}

/// One trial has intervals, and the other one has an event.
#[test]
fn reading_a_directory_yields_timelines_and_cluster_totals() {
    let root = tempfile::tempdir().expect("the temporary directory is writable");
    let path = root.path().join("results");
    let dir = ResultDir::create_at(&path).expect("it is empty");
    let first = [(**run("", &[1_000], 0).config()).clone()];
    let second_trial_id = |run_id: &str| run_id.replace("t1", "t2");
    let mut second_trial = first.clone();
    second_trial[0].run_id = second_trial_id(&first[0].run_id);
    dir.append_run(&first)
        .expect("the temporary directory is writable");
    dir.append_run(&second_trial)
        .expect("the temporary directory is writable");
    let intervals = [interval(1, 8), interval(0, 9)];
    dir.append_intervals(&intervals)
        .expect("the temporary directory is writable");
    let cluster: Vec<ClusterRow> = (0..2)
        .flat_map(|at| [replica(at, 1, "follower"), replica(at, 2, "leader")])
        .collect();
    dir.append_cluster(&cluster)
        .expect("the temporary directory is writable");
    let cluster = cluster.into_iter().map(|row| ClusterRow {
        run_id: second_trial_id(&row.run_id),
        ..row
    });
    let cluster: Vec<ClusterRow> = cluster.collect();
    dir.append_cluster(&cluster)
        .expect("the temporary directory is writable");

    let stage = StageRow {
        schema_version: SCHEMA_VERSION,
        run_id: first[0].run_id.clone(),
        replica: 1,
        stage: "queue".to_owned(),
        count: 0,
        mean_us: None,
        p50_us: None,
        p90_us: None,
        p99_us: None,
    };
    dir.append_stages(std::slice::from_ref(&stage))
        .expect("the temporary directory is writable");
    let event = EventRow {
        schema_version: SCHEMA_VERSION,
        run_id: second_trial[0].run_id.clone(),
        at_s: 1.5,
        event: EventKind::Kill.into(),
        replica: 2,
        detail: "leader".to_owned(),
    };
    dir.append_events(std::slice::from_ref(&event))
        .expect("the temporary directory is writable");

    let data = Data::read(&[path]).expect("it is there");
    let [first_run, second_run] = data.runs.as_slice() else {
        panic!("{:?}", data.runs);
    };
    let timeline = first_run.timeline.as_ref().expect("it is the first trial");
    let expected = |at, ok| OpSecond {
        missed: 6,
        ..second(at, ok)
    };
    assert_eq!(timeline.operations[SEND], [expected(0, 9), expected(1, 8)]);
    assert_eq!(timeline.replicas.keys().collect::<Vec<_>>(), [&1, &2]);
    let sample = timeline.replicas[&2][1];
    assert_eq!((sample.second, sample.role), (1, Some(ReplicaRole::Leader)));
    assert_eq!(
        (&first_run.stages, &second_run.stages),
        (&vec![stage], &vec![])
    );
    assert_eq!(
        (&first_run.events, &second_run.events),
        (&vec![], &vec![event])
    );
    // This run has no intervals, and is drawn because of its event.
    let replicas = &second_run
        .timeline
        .as_ref()
        .expect("it has an event")
        .replicas;
    assert_eq!(replicas, &timeline.replicas);
    assert_eq!(first_run.cluster, second_run.cluster);
    let sums = first_run.cluster.as_ref().expect("it was watched");
    let follower = &sums.replicas[&1];
    assert_eq!(follower.seconds, 2);
    assert_eq!(follower.log_bytes.per_s(), Some(5.0));
    assert_eq!(follower.fdatasyncs.per_s(), None);
    assert_eq!(sums.lag_samples[0].stale_entries, Some(9));
    assert_eq!(sums.replicas[&2].leader_seconds, 2);
}

#[test]
fn a_partial_second_is_divided_by_its_own_length() {
    let rates = [3.0, 2.5, 2.01].map(|duration_s| second(2, 200).ok_per_s(duration_s));
    assert_eq!(rates, [Some(200.0), Some(400.0), None]);
}

#[test]
fn late_responses_do_not_raise_the_rate_of_the_last_second() {
    let mut timeline = Timeline::default();
    timeline.add(&IntervalRow {
        ok_per_100ms: Some(Tenths([40, 40, 40, 40, 40, 0, 0, 0, 0, 0])),
        ..interval(2, 900)
    });
    assert_eq!(timeline.operations[SEND][0].ok_per_s(2.5), Some(400.0));
    let both = Timeline::sum([&timeline, &timeline]);
    assert_eq!(both.operations[SEND][0].ok_per_s(2.5), Some(800.0));
}
