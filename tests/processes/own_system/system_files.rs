//! A user's own program, as a system file describes it. Most programs here are variants of the example `single.py`.

use std::fs;
use std::path::Path;

use rustix::process::Signal;
use serde_json::json;
use telegraft_formats::results::AuditResult;
use telegraft_formats::results::stress::StressVerdict;
use telegraft_test_support::has_program;
use tempfile::TempDir;

use crate::harness::{BINARY, slot, until};
use crate::launched::kill;
use crate::runs::{Ended, Results, Running, file, processes_in, telegraft};

const SINGLE: &str = include_str!("../../../examples/your-system/single.py");
const EVERY_PART: &str = include_str!("../../../examples/your-system/every-part.toml");
const APPLY: &str = "            return self.apply(room_id, author, body)\n";

const STRESS: &str = "stress --system-file mine.toml --replicas 1 --seed 1 --out results";
const BENCH: &str =
    "bench write-heavy --system-file mine.toml --replicas 1 --clients 4 --warmup 0s --out results";

/// A directory with `mine.toml`, in which commands run.
pub(crate) struct Project(TempDir);

/// Whether Python is installed. If it is not, this reports a skip.
pub(crate) fn has_python() -> bool {
    has_program("python3")
}

impl Project {
    /// Has the example with some texts replaced. A shell starts it and waits for it, as `go run` would. Returns `None`
    /// without Python.
    pub(crate) fn single(edits: &[(&str, &str)]) -> Option<Project> {
        if !has_python() {
            return None;
        }
        let program = edits.iter().fold(SINGLE.to_owned(), |text, (old, new)| {
            assert!(text.contains(old), "the example has no {old:?}");
            text.replace(old, new)
        });
        let command = json!([
            "sh",
            "-c",
            "python3 mine.py \"$@\"; exit $?",
            "-",
            "{listen}",
            "{data_dir}"
        ]);
        let project = Project::with(&format!("name = \"mine\"\ncommand = {command}\n"));
        file(project.path(), "mine.py", &program);
        Some(project)
    }

    /// Like [`Project::single`], for jobs that need three replicas. Replica 1 always leads, and the others only report its
    /// log's length.
    pub(crate) fn with_idle_followers(edits: &[(&str, &str)]) -> Option<Project> {
        let follow = r#"def follow(handler):
    handler.rfile.read(int(handler.headers.get("Content-Length", 0)))
    log = Path(sys.argv[2]).with_name("node-1") / "log"
    index = log.read_bytes().count(b"\n") if log.exists() else 0
    status = {"role": "follower", "term": 1, "applied_index": index, "last_index": index}
    handler.answer(*((200, status) if handler.path == "/v1/status" else (503, {})))
if Path(sys.argv[2]).name != "node-1": Handler.do_GET = Handler.do_POST = follow
host, port = "#;
        Project::single(&[edits, &[("host, port = ", follow)]].concat())
    }

    pub(crate) fn with(system_file: &str) -> Project {
        let dir = TempDir::new().expect("a directory");
        file(dir.path(), "mine.toml", system_file);
        Project(dir)
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    pub(crate) fn start(&self, arguments: &str) -> Running {
        let mut command = telegraft(&arguments.split(' ').collect::<Vec<_>>());
        command.current_dir(self.path()).env("TMPDIR", self.path());
        Running::start(&mut command)
    }

    pub(crate) async fn run(&self, arguments: &str) -> Ended {
        let ended = self.start(arguments).ended().await;
        assert_eq!(processes_in(self.path()), Vec::<String>::new());
        ended
    }

    pub(crate) fn results(&self) -> Results {
        Results::open(self.path().join("results"))
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn the_example_survives_kills_and_restarts() {
    let Some(project) = Project::single(&[]) else {
        return;
    };
    let _slot = slot().await;
    let stress = format!("{STRESS} --faults kill,restart --duration 10s");
    project.run(&stress).await.exits_with(0).says(&[
        "CONSISTENT: no guarantee was violated (mine, 1 replica",
        "a kill cannot reveal a missing fsync",
        "--faults kill,restart --clients 30 --rooms 8 --system-file mine.toml",
    ]);
}

#[tokio::test]
async fn a_fault_waits_for_a_leader_beyond_the_end_of_the_measurement() {
    // Until 2 s after the last send of the run, the replica does not lead, and keeps a CPU busy.
    let stall = r#"import threading, time
def is_stalled(): return "write-heavy-t1" in sys.argv[2] and chat.index and time.time() < os.path.getmtime(chat.log.name) + 2
def spin():
    while True:
        if not is_stalled(): time.sleep(0.01)
"#;
    let Some(project) = Project::with_idle_followers(&[
        ("import threading\n", stall),
        (
            r#""role": "leader""#,
            r#""role": "candidate" if is_stalled() else "leader""#,
        ),
        (
            "Server((host",
            "threading.Thread(target=spin, daemon=True).start()\nServer((host",
        ),
    ]) else {
        return;
    };
    let _slot = slot().await;
    let bench = BENCH.replace("--replicas 1", "--replicas 3")
        + " --duration 400ms --fault at=300ms,action=pause,to=follower,for=50ms";
    project
        .run(&bench)
        .await
        .exits_with(0)
        .says(&["instead of 300ms"]);
    let results = project.results();
    let row = results.only();
    // The CPU time of the wait would add five cores.
    assert!(row.cluster_cpu_cores < 2.0, "{}", row.cluster_cpu_cores);
    assert_eq!(row.failover_ms, None, "no load has met the fault");
}

#[tokio::test]
async fn a_program_that_forgets_its_data_loses_messages() {
    let Some(project) = Project::single(&[("path.read_bytes()", "b\"\"")]) else {
        return;
    };
    let _slot = slot().await;
    let stress = format!("{STRESS} --faults kill --duration 4s");
    project.run(&stress).await.exits_with(3).says(&[
        "\n  lost: ",
        "The rule: An acknowledged message is never lost",
        "kill -9 of all replicas",
        "results/data/node-<id>.log",
    ]);
    assert!(project.path().join("results/data/node-1/log").exists());
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_program_that_refuses_all_sends_under_faults_does_not_pass() {
    // It takes sends until it is restarted.
    let edits = [
        (
            "        # A kill can leave",
            "        self.refuses = bool(saved)\n        # A kill can leave",
        ),
        (
            "        if room:\n            message",
            "        if chat.refuses:\n            self.answer(503, {})\n        elif room:\n            message",
        ),
    ];
    let Some(project) = Project::single(&edits) else {
        return;
    };
    let _slot = slot().await;
    let stress = format!("{STRESS} --faults kill --duration 3300ms --clients 4");
    project.run(&stress).await.exits_with(1).says(&[
        "INCONCLUSIVE",
        "no send succeeded between the first fault and the end of the load",
        "not tested  the leader is killed and replaced (needs 3 replicas)",
    ]);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_program_that_reads_from_an_old_copy_has_stale_reads() {
    let read = r#"            room = self.rooms.get(room_id, [])
            page = room[-limit:] if after is None else room[after : after + limit]
            return {"messages": page, "applied_index": self.index}
"#;
    // The small pages of the load are old. The first check and the final reads get the truth.
    let stale = r#"            if self.index < 20 or limit >= 50 or self.index - self.copied >= 20:
                self.copy, self.copied = {key: list(room) for key, room in self.rooms.items()}, self.index
            room = self.copy.get(room_id, [])
            page = room[-limit:] if after is None else room[after : after + limit]
            return {"messages": page, "applied_index": self.copied}
"#;
    let edits = [
        (read, stale),
        ("self.index = 0", "self.index = self.copied = 0"),
    ];
    let Some(project) = Project::single(&edits) else {
        return;
    };
    let _slot = slot().await;
    let stress = format!("{STRESS} --faults pause --duration 4s");
    let ended = project.run(&stress).await.exits_with(3);
    let ended = ended.says(&[
        "\n  stale-read: ",
        "The rule: A linearizable read shows all",
    ]);
    assert!(!ended.stdout.contains("lost"), "{}", ended.stdout);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_program_that_applies_a_write_twice_has_duplicates() {
    let twice = format!(
        "            if self.index % 20 == 19:\n                self.apply(room_id, author, body)\n{APPLY}"
    );
    let Some(project) = Project::single(&[(APPLY, &twice)]) else {
        return;
    };
    let _slot = slot().await;
    let stress = format!("{STRESS} --faults pause --duration 4s");
    let ended = project.run(&stress).await.exits_with(3);
    ended.says(&["\n  duplicate: ", "The rule: One send adds one message"]);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn without_sessions_a_write_with_an_unknown_outcome_is_not_repeated() {
    // It applies each write, and answers some with 500. Pages have three messages at most.
    let edits = [
        (
            "self.answer(201, ",
            "self.answer(500 if chat.index % 5 == 4 else 201, ",
        ),
        (
            r#"int(query.get("limit", 100))"#,
            r#"min(int(query["limit"]), 3)"#,
        ),
    ];
    let Some(project) = Project::single(&edits) else {
        return;
    };
    let _slot = slot().await;
    let bench = BENCH.replace("write-heavy", "send-only") + " --duration 1s";
    let ended = project.run(&bench).await;
    ended.exits_with(1).says(&["No run of mine is valid"]);
    let results = project.results();
    let row = results.row("mine-1-send-only-t1", "send");
    assert!(row.unknown > 0 && row.ok > 0, "{row:?}");
    assert_eq!((row.retries, &row.audit), (0, &AuditResult::Ok.into()));
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_pilot_run_lengthens_the_warm_up_and_a_resume_keeps_it() {
    let Some(project) = Project::single(&[]) else {
        return;
    };
    // The load waits nearly all the time, so it needs no slot.
    let bench = BENCH.replace("--warmup 0s", "--client-rtt 400ms --duration 1s");
    let ended = project.run(&bench).await;
    ended
        .exits_with(0)
        .says(&["pilot run 1 of 1", "longer runs"]);
    let results = project.results();
    let row = results.row("mine-1-write-heavy-t1", "all");
    assert!(row.warmup_s >= 2.0 && row.duration_s == 1.0, "{row:?}");
    assert_eq!(results.runs().len(), 1);

    let runs = results.text("runs.csv");
    let header = runs.split_inclusive('\n').next().expect("it has rows");
    file(project.path(), "results/runs.csv", header);
    let resumed = project
        .run("bench --resume results --system-file mine.toml")
        .await;
    assert!(!resumed.exits_with(0).stderr.contains("pilot"));
    assert_eq!(
        project.results().row(&row.run_id, "all").config_hash,
        row.config_hash
    );
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_command_that_ended_in_its_pilot_run_can_be_repeated_and_wrong_answers_there_count() {
    // Only pilot runs get wrong answers.
    let edit = (
        r#""seq": len(room), "index""#,
        r#""seq": 1 if os.path.exists("wrong") and "pilot" in str(self.log.name) else len(room), "index""#,
    );
    let Some(project) = Project::single(&[edit]) else {
        return;
    };
    let _slot = slot().await;
    let bench = BENCH.replace("--warmup 0s", "--client-rtt 10ms");
    let is_loaded = async || {
        let mut entries = fs::read_dir(project.path().join("results")).ok()?.flatten();
        entries.find(|it| it.file_name().to_string_lossy().starts_with(".unrecorded"))
    };
    let running = project.start(&bench);
    until("the pilot run has begun", is_loaded).await;
    running.signal(Signal::INT);
    running
        .ended()
        .await
        .exits_with(105)
        .says(&["same command again"]);

    let running = project.start(&bench);
    until("the pilot run has begun again", is_loaded).await;
    running.signal(Signal::KILL);
    let is_gone = async || processes_in(project.path()).is_empty().then_some(());
    until("no process is left", is_gone).await;
    let ended = project.run("bench --resume results").await;
    ended.exits_with(1).says(&["repeat the original"]);

    file(project.path(), "results/data/mine", "");
    project.run(&bench).await.exits_with(1).says(&["not empty"]);
    fs::rename(
        project.path().join("results/data/mine"),
        project.path().join("wrong"),
    )
    .expect("the user's file stays");
    let ended = project.run(&bench).await;
    ended.exits_with(3).says(&["pilot run got wrong responses"]);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_resume_needs_the_same_system_file_again() {
    let Some(project) = Project::single(&[]) else {
        return;
    };
    let _slot = slot().await;
    let bench = format!("{BENCH} --duration 1s --systems telegraft");
    project.run(&bench).await.exits_with(0);
    let results = project.results();
    let row = results.row("mine-1-write-heavy-t1", "all");
    assert_eq!(row.audit, AuditResult::Ok);
    assert!(row.cluster_cpu_cores > 0.0, "the shell's child counts");
    let text = fs::read_to_string(project.path().join("mine.toml")).expect("it was written");
    let report = results.text("report.md");
    let again = "bench suite.toml --system-file mine.toml --systems telegraft";
    assert!(report.contains(again), "{report}");

    let ended = project.run("bench results/suite.toml").await;
    ended.exits_with(2).says(&["only with --system-file"]);
    let ended = project.run("bench --resume results").await;
    ended
        .exits_with(1)
        .says(&["never executed: give its --system-file"]);
    file(project.path(), "other.toml", &format!("{text}has = []\n"));
    let resume = "bench --resume results --system-file";
    let ended = project.run(&format!("{resume} other.toml")).await;
    ended.exits_with(1).says(&["other.toml has changed"]);

    let runs = results.text("runs.csv");
    let others = runs.lines().filter(|line| !line.contains("mine-1"));
    let others: String = others.map(|line| format!("{line}\n")).collect();
    file(project.path(), "results/runs.csv", &others);
    let ended = project.run(&format!("{resume} mine.toml")).await;
    ended.exits_with(0).says(&["and made 1 more"]);
    let resumed = project.results();
    let again = resumed.row("mine-1-write-heavy-t1", "all");
    assert_eq!(again.config_hash, row.config_hash);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn the_first_wrong_answer_ends_the_command_before_any_load() {
    let _slot = slot().await;
    for (old, new, words) in [
        (
            r#""seq": len(room), "index""#,
            r#""seq": self.index, "index""#,
            ["POST http://", r#""seq": 2"#, "expected  seq 1"],
        ),
        (
            "self.answer(201,",
            "self.answer(200,",
            ["POST", "response  200", "expected  201"],
        ),
        (
            "room[-limit:]",
            "room[:limit]",
            ["messages?limit=2", "[2, 3]", "the newest"],
        ),
        (
            r#", "last_index": self.index"#,
            "",
            ["GET", "/v1/status", "missing field `last_index`"],
        ),
        (
            "self.rooms.get(room_id, [])",
            "self.rooms[room_id]",
            ["GET", "connection was closed", "| KeyError"],
        ),
        (
            "host, port = ",
            "print('so far'); sys.exit(7)\nhost, port = ",
            ["has exited", "status: 7", "| so far"],
        ),
    ] {
        let Some(project) = Project::single(&[(old, new)]) else {
            return;
        };
        project.run(BENCH).await.exits_with(1).says(&words);
        assert!(!project.path().join("results").exists());
    }
    let project = Project::single(&[]).expect("there is Python");
    let ended = project
        .run("stress --system-file mine.toml --replicas 2")
        .await;
    ended.exits_with(1).says(&["add --replicas 1"]);
    let project = Project::with("name = 'mine'\ncommand = ['./missing', '{listen}']");
    let ended = project.run(BENCH).await.exits_with(1);
    ended.says(&["cannot start ./missing: No such file"]);
}

#[tokio::test]
async fn wrong_files_and_settings_are_refused_by_name() {
    let good = "name = 'mine'\ncommand = ['false', '{listen}']\n";
    for (text, why) in [
        (
            good.replace("mine", "Etcd"),
            "mine.toml:1: \"Etcd\" is the name of a built-in",
        ),
        (
            good.replace("mine", "a/b"),
            "mine.toml:1: the name of the system",
        ),
        (
            good.replace("listen", "lisen"),
            "mine.toml:2: unknown placeholder {lisen}, did you mean",
        ),
        (
            good.replace("listen", "id"),
            "mine.toml:2: the command has no {listen}",
        ),
        (good.replace("', '", " "), "No shell splits the command"),
        (
            format!("{good}has = ['session']"),
            "mine.toml:3: unknown part",
        ),
        (format!("{good}has = ['inbox']"), "needs \"accounts\""),
        (format!("{good}peers = ''"), "did you mean \"peer\""),
    ] {
        let ended = Project::with(&text).run(BENCH).await;
        ended.exits_with(2).says(&[why]);
    }
    let project = Project::with(good);
    file(project.path(), "copy.toml", good);
    for (arguments, why) in [
        (
            "bench --durability none",
            "--durability none does not apply to mine",
        ),
        (
            "bench --durability fsync,none",
            "--durability none does not apply to mine",
        ),
        ("bench --mailbox lanes", "--mailbox"),
        ("bench --sync-time 1ms", "--sync-time"),
        ("bench --consistency local", "does not list \"local-reads\""),
        ("bench --system-file mine.toml", "named twice"),
        (
            "bench --system-file copy.toml",
            "mine.toml both have the name \"mine\": change the key `name`",
        ),
        ("bench chat", "mine skips chat"),
        ("find-max chat", "does not list \"accounts\""),
        (
            "find-max send-only --slo-p99 1s --durability none",
            "does not apply to mine",
        ),
        (
            "stress --faults kill,loss",
            "--faults loss: this fault works only on Telegraft",
        ),
        ("stress --retain-messages 200", "--retain-messages"),
    ] {
        let arguments = format!("{arguments} --system-file mine.toml");
        project.run(&arguments).await.exits_with(2).says(&[why]);
    }
    assert!(!project.path().join("results").exists());
}

#[tokio::test]
async fn a_paused_child_of_a_script_ends_with_a_killed_command() {
    let script = "sh -c 'echo $$ > new; mv new pid; while :; do sleep 1; done' \"$1\"; exit";
    let command = json!(["sh", "-c", script, "{listen}", "{data_dir}"]);
    let project = Project::with(&format!("name = 'mine'\ncommand = {command}"));
    let _slot = slot().await;
    let running = project.start(BENCH);
    let written = async || fs::read_to_string(project.path().join("pid")).ok();
    let pid = until("the child runs", written).await;
    kill(pid.trim().parse().expect("a number"), Signal::STOP);
    running.signal(Signal::KILL);
    let is_gone = async || processes_in(project.path()).is_empty().then_some(());
    until("no process is left", is_gone).await;
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn telegraft_itself_passes_behind_a_script() {
    let wrapped = json!(["sh", "-c", "\"$0\" \"$@\"; exit $?", BINARY]).to_string();
    let wrapped = format!("{},", wrapped.trim_matches(['[', ']']));
    let project = Project::with(&EVERY_PART.replace("\"telegraft\",", &wrapped));
    let _slot = slot().await;
    let bench = "bench read-heavy --system-file mine.toml --clients 8 --warmup 0s --duration 1s --rtt 1ms --out results";
    project.run(bench).await.exits_with(0);
    let results = project.results();
    let row = results.row("every-part-3-read-heavy-t1", "inbox");
    assert_eq!((row.audited_replicas, row.failed), (Some(3), 0));

    let stress = "stress --system-file mine.toml --replicas 3 --faults partition --duration 6s --seed 1 --format json";
    let ended = project.run(stress).await.exits_with(0);
    let verdict: StressVerdict = serde_json::from_str(&ended.stdout).expect("a verdict");
    assert!(verdict.link_totals.dropped_by_cuts > 0, "{verdict:?}");
    assert!(verdict.check.digests_compared > 0, "{verdict:?}");
}
