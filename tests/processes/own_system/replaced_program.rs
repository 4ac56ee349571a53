//! Tests that all replicas of a suite run the same program, even if a new build replaces its file.
//! A user's program is started anew for each run, so its change stops the suite.

use std::fs;
use std::path::Path;
use std::process::Command;

use rustix::process::Signal;
use telegraft_formats::results::stress::{Judgement, StressVerdict};
use telegraft_formats::systems::in_path;
use telegraft_test_support::skip;
use tempfile::TempDir;

use crate::harness::{BINARY, slot, until};
use crate::jobs::hosts::hosts_file;
use crate::own_system::system_files::{Project, has_python};
use crate::runs::{Ended, Running, file, install, path_in, suite_of_sends, telegraft};

const SETTINGS: &str = r#"
systems = ["telegraft"]
trials = 3
warmup = "100ms"
duration = "500ms"
durability = "none"
"#;

#[tokio::test(flavor = "multi_thread")]
async fn later_trials_run_the_program_of_the_first_one() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let program = dir.path().join("telegraft");
    // The directory may be on another file system, where a hard link is not possible.
    if fs::hard_link(BINARY, &program).is_err() {
        install(BINARY, &program);
    }
    let suite = file(dir.path(), "suite.toml", &suite_of_sends(SETTINGS));
    let out = path_in(dir.path(), "results");
    let bench = Running::start(Command::new(&program).args(["bench", &suite, "--out", &out]));
    let runs = dir.path().join("results/runs.csv");
    let measured = || {
        let rows = fs::read_to_string(&runs).unwrap_or_default();
        rows.lines().filter(|row| row.contains(",all,")).count()
    };
    until("the first trial is over", async || {
        (measured() >= 1).then_some(())
    })
    .await;
    assert!(measured() < 3, "there are trials to come");
    let new_build = file(dir.path(), "new-build", "#!/bin/sh\nexit 7\n");
    fs::rename(new_build, &program).expect("it is replaced");
    bench.ended().await.exits_with(0);
    assert_eq!(measured(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_suite_measures_only_one_build_of_a_users_program() {
    // An imported module changes in the middle of the first run, without any timing in the test.
    let edit = (
        "            return self.apply(room_id, author, body)\n",
        "            if 'send-only-t1' in str(self.log.name) and not os.path.exists('edited'):\n                \
         open('edited', 'w').close()\n                \
         print('# another build', file=open('raft.py', 'a'), flush=True)\n            \
         return self.apply(room_id, author, body)\n",
    );
    let Some(project) = Project::single(&[
        edit,
        ("import threading\n", "import threading\nimport raft\n"),
    ]) else {
        return;
    };
    let _slot = slot().await;
    let script = file(project.path(), "raft.py", "DELAY_S = 0\n");
    let original = fs::read(&script).expect("it exists");
    let bench = "bench send-only --system-file mine.toml --replicas 1 --clients 2 --trials 2 \
                 --warmup 0s --duration 200ms --out results";
    let stopped = project.run(bench).await.exits_with(1);
    let stopped = stopped.says(&["before mine-1-send-only-t2", "raft.py has changed"]);
    assert_eq!(project.results().runs(), ["mine-1-send-only-t1"]);

    let (_, advice) = stopped
        .stderr
        .rsplit_once("run: telegraft ")
        .expect(&stopped.stderr);
    let resume = advice.lines().next().expect("a command");
    let refused = project.run(resume).await.exits_with(1);
    refused.says(&["cannot resume", "raft.py has changed", "Restore it"]);
    assert_eq!(project.results().runs().len(), 1);

    fs::write(&script, original).expect("it is restored");
    project.run(resume).await.exits_with(0);
    assert_eq!(project.results().runs().len(), 2);
}

const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/your-system");
const SHORT_TRIALS: &str =
    "bench send-only --replicas 1 --clients 2 --warmup 0s --duration 200ms --out results";
/// The line of `single.py` that runs for each send.
const FLUSH: &str = "            self.log.flush()\n";

/// Replaces a file by a longer one, as an editor or a compiler would.
fn edit(path: &Path) {
    let new = path.with_file_name(".new");
    fs::copy(path, &new).expect("it exists");
    let content = fs::read(path).expect("it exists");
    fs::write(&new, [&content[..], b"\n"].concat()).expect("it is written");
    fs::rename(new, path).expect("it is replaced");
}

fn finished_runs(project: &Project) -> usize {
    let rows = fs::read_to_string(project.path().join("results/runs.csv")).unwrap_or_default();
    rows.lines().filter(|row| row.contains(",all,")).count()
}

/// Waits until a run has begun and ended after this moment, or the first one has ended.
async fn next_run(project: &Project) {
    let count = match finished_runs(project) {
        0 => 1,
        finished => finished + 2,
    };
    until("a further run is over", async || {
        (finished_runs(project) >= count).then_some(())
    })
    .await;
}

/// Returns a project with a copy of the examples.
fn examples() -> Project {
    let project = Project::with("");
    run_in(project.path(), "cp", &["-r", &format!("{EXAMPLES}/."), "."]);
    project
}

fn run_in(directory: &Path, program: &str, arguments: &[&str]) {
    let mut command = Command::new(program);
    command
        .args(arguments)
        .current_dir(directory)
        .env("CGO_ENABLED", "0");
    let output = command.output().expect("it starts");
    assert!(output.status.success(), "{output:?}");
}

/// Edits an unrelated file during a long suite, and then a module. Only the second edit stops it.
/// The programs in the directory `bin` come first in `PATH`.
async fn only_the_module_stops(
    project: &Project,
    system_file: &str,
    unrelated: &str,
    module: &str,
) -> Ended {
    let line = format!("{SHORT_TRIALS} --trials 100 --system-file {system_file}");
    let mut command = telegraft(&line.split(' ').collect::<Vec<_>>());
    let path = format!(
        "{}:{}",
        path_in(project.path(), "bin"),
        std::env::var("PATH").expect("it is set")
    );
    let bench = Running::start(command.current_dir(project.path()).env("PATH", path));
    next_run(project).await;
    edit(&project.path().join(unrelated));
    next_run(project).await;
    edit(&project.path().join(module));
    let finished = finished_runs(project);
    let stopped = bench.ended().await.exits_with(1);
    assert!((finished..=finished + 1).contains(&finished_runs(project)));
    stopped.says(&[&format!("{module} has changed")])
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_stops_the_example_of_one_replica() {
    if has_python() {
        let _slot = slot().await;
        only_the_module_stops(&examples(), "single.toml", "replicated.py", "single.py").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn an_edit_stops_the_example_with_every_part() {
    let _slot = slot().await;
    let project = examples();
    fs::create_dir(project.path().join("bin")).expect("it is made");
    let script = file(
        project.path(),
        "script",
        &format!("#!/bin/sh\nexec '{BINARY}' \"$@\"\n"),
    );
    run_in(project.path(), "install", &[&script, "bin/telegraft"]);
    only_the_module_stops(&project, "every-part.toml", "single.py", "bin/telegraft").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn an_edit_stops_the_example_on_pysyncobj() {
    let environment = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/own-venv");
    if !environment.join("installed").exists() {
        return skip("the stage `peers` of CI has not installed PySyncObj");
    }
    let _slot = slot().await;
    let project = examples();
    fs::create_dir(project.path().join("bin")).expect("it is made");
    let python = path_in(&environment, "bin/python3");
    let script = file(
        project.path(),
        "script",
        &format!("#!/bin/sh\nexec '{python}' \"$@\"\n"),
    );
    run_in(project.path(), "install", &[&script, "bin/python3"]);
    only_the_module_stops(&project, "replicated.toml", "single.py", "replicated.py").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_rebuild_stops_the_erlang_example() {
    if in_path("erlc").is_none() {
        return skip("erlc is not in PATH");
    }
    let _slot = slot().await;
    let project = examples();
    run_in(project.path(), "sh", &["erlang/build"]);
    only_the_module_stops(
        &project,
        "erlang/erlang.toml",
        "erlang/src/chat_log.erl",
        "erlang/ebin/chat_log.beam",
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_rebuild_stops_the_mit_lab() {
    if in_path("go").is_none() {
        return skip("go is not in PATH");
    }
    let _slot = slot().await;
    let project = Project::with("");
    let [adapter, testdata] =
        ["build", "testdata"].map(|name| format!("{EXAMPLES}/mit-lab/{name}"));
    fs::create_dir(project.path().join("lab")).expect("it is made");
    run_in(project.path(), "cp", &["-r", &testdata, "lab/src"]);
    file(project.path(), "lab/src/go.mod", "module 6.5840\ngo 1.15\n");
    let last_index = "rf.mu.Lock(); defer rf.mu.Unlock(); return rf.state.Log.last()";
    run_in(
        project.path(),
        &adapter,
        &["--last-index", last_index, "lab", "built"],
    );
    only_the_module_stops(&project, "built/lab.toml", "built/src/go.mod", "built/lab").await;
}

/// Returns a program whose command names `settings.json` and three files that the program writes:
/// one at each send, one only under load, and one that it holds open and writes in the third trial.
fn program_with_logs() -> Option<Project> {
    let logging = r#"            with open("requests.log", "a") as log: log.write("send\n")
            if "send-only-t" in Path(sys.argv[2]).parent.name: Path("state/snapshot").write_text(str(time.time()))
            if "send-only-t3" in sys.argv[2]: print("error", file=errors, flush=True)
"#;
    let opening = "import threading, time\nerrors = open('errors.log', 'a')\n";
    let project = Project::single(&[
        (FLUSH, &format!("{FLUSH}{logging}")),
        ("import threading\n", opening),
    ])?;
    let system = "name = 'mine'\nfiles = ['state']\ncommand = ['python3', 'mine.py', '{listen}', '{data_dir}', \
                  '--config=settings.json', '--log=requests.log', 'errors.log']";
    file(project.path(), "mine.toml", system);
    fs::create_dir(project.path().join("state")).expect("it is made");
    for name in [
        "settings.json",
        "requests.log",
        "errors.log",
        "state/snapshot",
    ] {
        file(project.path(), name, "");
    }
    Some(project)
}

#[tokio::test(flavor = "multi_thread")]
async fn named_logs_stop_nothing_and_named_settings_do() {
    let Some(project) = program_with_logs() else {
        return;
    };
    let _slot = slot().await;
    let stopped =
        only_the_module_stops(&project, "mine.toml", "requests.log", "settings.json").await;
    stopped.says(&["errors.log is open", "snapshot was written"]);
    for name in ["errors.log", "state/snapshot"] {
        assert_ne!(fs::read(project.path().join(name)).expect("it exists"), b"");
    }
    let resume = "bench --resume results --system-file mine.toml";
    project
        .run(resume)
        .await
        .exits_with(1)
        .says(&["settings.json has changed"]);
    file(project.path(), "settings.json", "");
    let resumed = project.start(resume);
    next_run(&project).await;
    resumed.signal(Signal::INT);
    resumed.ended().await.exits_with(105);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn on_hosts_an_edit_stops_only_the_resume() {
    let Some(project) = program_with_logs() else {
        return;
    };
    let _slot = slot().await;
    hosts_file(project.path(), "");
    let options = "--system-file mine.toml --hosts hosts.toml --insecure";
    let bench = project.start(&format!("{SHORT_TRIALS} --trials 100 {options}"));
    next_run(&project).await;
    edit(&project.path().join("settings.json"));
    next_run(&project).await;
    bench.signal(Signal::INT);
    bench.ended().await.exits_with(105);
    edit(&project.path().join("requests.log"));
    let resume = format!("bench --resume results {options}");
    project
        .run(&resume)
        .await
        .exits_with(1)
        .says(&["settings.json has changed"]);
    file(project.path(), "settings.json", "");
    let resumed = project.start(&resume);
    next_run(&project).await;
    resumed.signal(Signal::INT);
    resumed.ended().await.exits_with(105);
}

/// Returns a program that edits its module once, in a send to the cluster whose directory has
/// `marker` in its path.
fn program_with_edit_in(marker: &str) -> Option<Project> {
    let editing = format!(
        "{FLUSH}            if '{marker}' in sys.argv[2] and not os.path.getsize('raft.py'): Path('raft.py').write_text('#')\n"
    );
    let project = Project::with_idle_followers(&[
        (FLUSH, &editing),
        ("import threading\n", "import threading\nimport raft\n"),
    ])?;
    file(project.path(), "raft.py", "");
    Some(project)
}

#[tokio::test]
async fn an_edit_during_the_situations_gives_no_pass() {
    let Some(project) = program_with_edit_in("killed-cluster") else {
        return;
    };
    let _slot = slot().await;
    let stress = "stress --system-file mine.toml --replicas 1 --situations all --out results";
    let stopped = project.run(stress).await.exits_with(1);
    stopped.says(&[
        "INTERRUPTED",
        "during killed-cluster",
        "raft.py has changed",
    ]);
    let text = fs::read_to_string(project.path().join("results/situations.json"));
    let report: serde_json::Value = text.expect("it exists").parse().expect("it is JSON");
    assert_eq!(report["interrupted"], true);
    let situations = report["situations"].as_array().expect("a list");
    assert!(
        situations
            .iter()
            .all(|result| result["standing"] == "skipped"),
        "{report}"
    );
}

#[tokio::test]
async fn an_edit_interrupts_a_stress_run() {
    let Some(project) = program_with_edit_in("results/data") else {
        return;
    };
    let _slot = slot().await;
    let stress = "stress --system-file mine.toml --replicas 1 --clients 2 --faults kill --duration 10m --format json --out results";
    let stopped = project.run(stress).await.exits_with(1);
    let verdict: StressVerdict = serde_json::from_str(&stopped.stdout).expect("a verdict");
    assert_eq!(verdict.judgement, Judgement::Interrupted);
    stopped.says(&["raft.py has changed"]);
}

#[tokio::test]
async fn a_run_that_may_have_restarted_another_build_is_discarded() {
    let Some(project) = program_with_edit_in("send-only-t2") else {
        return;
    };
    let _slot = slot().await;
    let bench = format!(
        "{SHORT_TRIALS} --system-file mine.toml --trials 2 --fault at=100ms,action=restart,to=follower"
    ).replace("--replicas 1", "--replicas 3");
    let stopped = project.run(&bench).await.exits_with(1);
    stopped.says(&["stopped during", "raft.py has changed"]);
    assert_eq!(finished_runs(&project), 1);
}
