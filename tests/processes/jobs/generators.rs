//! Tests several generator hosts, with agents on this machine. `scripts/check-hosts` does it over SSH.

use std::fs;
use std::path::Path;

use rustix::process::Signal;
use telegraft_formats::results::GeneratorRow;

use crate::harness::{slot, until};
use crate::jobs::hosts::{GENERATOR, hosts_file, nothing_stays, start};
use crate::launched::kill;
use crate::runs::{Results, assert_sound, due, file, known, path_in, run};

const GENERATORS: &str =
    "[[host]]\nname = 'g1'\ngenerator = true\n[[host]]\nname = 'g2'\ngenerator = true\n";

/// A workload with every kind of operation.
const MIXED: &str = r#"
message_bytes = 64
arrival = { model = "open", rate = 150 }
population = { users = 24, rooms = 6, rooms_per_user = 2, prefill = 2 }
operations = { send = { weight = 5 }, read = { weight = 3 }, join = {}, create-room = {} }
polling = { every = "500ms", users = 10 }
"#;

/// Two clients that send, one on each generator.
const SENDS: &str = r#"
message_bytes = 64
arrival = { model = "closed", clients = 2, think = "10ms" }
population = { users = 4, rooms = 2, rooms_per_user = 1 }
operations.send = {}
"#;

fn generator_rows(results: &Results) -> Vec<GeneratorRow> {
    let mut rows = Vec::new();
    let problems = results.dir.for_each(|_, row| rows.push(row));
    assert_eq!(problems.expect("the file exists"), []);
    rows
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn two_generators_together_do_the_same_as_one() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let workload = file(dir.path(), "mixed.toml", MIXED);
    let (hosts, recording) = (
        hosts_file(dir.path(), GENERATORS),
        path_in(dir.path(), "day.csv"),
    );
    let [alone, shared, replayed] =
        ["alone", "shared", "replayed"].map(|it| path_in(dir.path(), it));
    let options = "--systems telegraft --replicas 1 --trials 1 --seed 5 --warmup 1s --duration 2s";
    let mut arguments = vec!["bench", &workload, "--record", &recording, "--out", &alone];
    arguments.extend(options.split(' '));
    run(&arguments).await.exits_by_schedule();
    let alone = Results::open(alone);
    for (load, out) in [
        (workload, &shared),
        (format!("--replay {recording}"), &replayed),
    ] {
        let ended = start(&format!("bench {load} {options}"), &hosts, out)
            .ended()
            .await;
        ended
            .exits_by_schedule()
            .says(&["these hosts share one machine: a, b, the generator, g2"]);
        let results = Results::open(out);
        let all = results.only();
        assert_sound(all);
        results.check_sums(&all.run_id);
        for op in ["send", "read", "inbox", "join", "create-room"] {
            let expected = due(alone.row(&alone.only().run_id, op));
            assert_eq!(results.row(&all.run_id, op).ok, expected, "{out}: {op}");
        }
        let [first, second] = &generator_rows(&results)[..] else {
            panic!("{}", results.text("generators.csv"));
        };
        assert_eq!([&first.generator, &second.generator], ["g1", "g2"]);
        assert_eq!(first.ok + second.ok, all.ok);
        assert!(first.ok.min(second.ok) > all.ok / 4, "{first:?} {second:?}");
        let [one, other] = [first, second].map(|it| known(it.response_p50_us));
        assert!((one.min(other)..=one.max(other)).contains(&known(all.response_p50_us)));
        assert!(first.start_uncertainty_us == 0 && second.start_uncertainty_us > 0);
    }
    nothing_stays(dir.path()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_generator_is_killed_before_the_load() {
    kill_generator_and_resume(0).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_generator_is_killed_during_the_load() {
    kill_generator_and_resume(300).await;
}

/// Returns how often the first thread of clients in a process has waited; none without such a thread. It waits a few times while
/// it connects, and then for each operation.
fn waits_of_clients(pid: u32) -> Option<u64> {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).ok()?.flatten();
    let mut statuses = threads.filter_map(|it| fs::read_to_string(it.path().join("status")).ok());
    let status = statuses.find(|it| it.starts_with("Name:\tload-0\n"))?;
    let mut lines = status.lines();
    let waits = lines.find_map(|it| it.strip_prefix("voluntary_ctxt_switches:"))?;
    waits.trim().parse().ok()
}

/// Kills the second generator once its clients have waited so often. The suite must end, and a resume must repeat the run.
async fn kill_generator_and_resume(waits: u64) {
    let _slot = slot().await;
    let dir = tempfile::tempdir().expect("a directory");
    let (hosts, out) = (
        hosts_file(dir.path(), GENERATORS),
        path_in(dir.path(), "out"),
    );
    let launcher = format!(
        "['sh', '-c', 'echo $$ > {}/{{host}}.pid; exec $0']",
        dir.path().display()
    );
    let text = fs::read_to_string(&hosts).expect("the file exists");
    fs::write(&hosts, text.replace("['env', 'HOST={host}']", &launcher))
        .expect("the file is written");
    let workload = file(dir.path(), "sends.toml", SENDS);
    let command = format!(
        "bench {workload} --systems telegraft --replicas 1 --trials 1 --warmup 1s --duration 10m"
    );
    let running = start(&command, &hosts, &out);
    let has_load = async || {
        let pid = fs::read_to_string(dir.path().join("g2.pid")).ok()?;
        let pid = pid.trim().parse().ok()?;
        (waits_of_clients(pid)? >= waits).then_some(pid)
    };
    kill(until("g2 has clients", has_load).await, Signal::KILL);
    running
        .ended()
        .await
        .exits_with(1)
        .says(&["host g2 is lost"]);
    nothing_stays(dir.path()).await;
    let stored = Path::new(&out);
    assert!(
        !fs::read_to_string(stored.join("runs.csv"))
            .expect("runs.csv exists")
            .contains(",valid,")
    );

    let suite = fs::read_to_string(stored.join("suite.toml")).expect("suite.toml exists");
    assert!(suite.contains("duration = \"10m\""), "{suite}");
    file(stored, "suite.toml", &suite.replace("\"10m\"", "\"1s\""));
    let fewer = file(
        dir.path(),
        "fewer.toml",
        &text[..text.rfind("[[host]]").expect("it has hosts")],
    );
    let refused = run(&["bench", "--resume", &out, "--hosts", &fewer]).await;
    refused.says(&["its load came from g1, g2"]);
    run(&["bench", "--resume", &out, "--hosts", &hosts])
        .await
        .exits_with(0);
    let results = Results::open(&out);
    assert_sound(results.only());
    assert_eq!(generator_rows(&results).len(), 2);
    assert!(results.text("tables/generators.md").contains("| g2 |"));
    nothing_stays(dir.path()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recording_that_cannot_be_written_fails_before_the_load_of_a_generator_host() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let hosts = hosts_file(dir.path(), GENERATOR);
    let [recording, out] = ["missing/day.csv", "out"].map(|name| path_in(dir.path(), name));
    let options = "--systems telegraft --replicas 1 --trials 1 --warmup 0s --duration 200ms";
    let command = format!("bench send-only {options} --record {recording}");
    let ended = start(&command, &hosts, &out).ended().await;
    ended.exits_with(1).says(&[&recording, "No such file"]);
    assert_eq!(Results::open(&out).runs(), [""; 0]);
    nothing_stays(dir.path()).await;
}

#[tokio::test]
async fn what_several_generators_cannot_measure_is_refused_by_name() {
    let dir = tempfile::tempdir().unwrap();
    let (hosts, out) = (
        hosts_file(dir.path(), GENERATORS),
        path_in(dir.path(), "out"),
    );
    for (command, why) in [
        ("bench chat --record day.csv", "--record would miss"),
        ("bench chat --samples", "--samples would miss"),
        (
            "bench send-only -n 100",
            "--operations in the closed loop send-only",
        ),
        ("bench delivery", "measures delivery latency"),
        (
            "bench read-only --systems etcd --insecure",
            "read-only reads from etcd",
        ),
    ] {
        let ended = start(command, &hosts, &out).ended().await;
        ended.exits_with(2).says(&["several generators", why]);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn the_audit_misses_no_message_of_the_second_generator() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let (hosts, out) = (
        hosts_file(dir.path(), GENERATORS),
        path_in(dir.path(), "out"),
    );
    // The program hides message 5 of client 1 from every read.
    let program = include_str!("../../../examples/your-system/single.py");
    let forgetful = program.replace(
        r#"{"messages": page,"#,
        r#"{"messages": [it for it in page if "-1-5-64-" not in it["body"]],"#,
    );
    assert_ne!(program, forgetful);
    file(dir.path(), "single.py", &forgetful);
    let system = file(
        dir.path(),
        "single.toml",
        include_str!("../../../examples/your-system/single.toml"),
    );
    let workload = file(dir.path(), "sends.toml", SENDS);
    let command = format!(
        "bench {workload} --system-file {system} --insecure --replicas 1 --trials 1 --warmup 1s --duration 3s"
    );
    let ended = start(&command, &hosts, &out).ended().await;
    ended
        .exits_with(3)
        .says(&["message 5 of client 1 was acknowledged and is lost"]);
}
