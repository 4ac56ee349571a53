//! A user's own program with `--hosts`, with agents on this machine. Its replicas run in the directory of the uploaded files.

use std::fs;
use std::os::unix::fs::symlink;

use rustix::process::Signal;

use crate::harness::{slot, until};
use crate::jobs::hosts::{GENERATOR, hosts_file, nothing_stays};
use crate::launched::kill;
use crate::own_system::system_files::{Project, has_python};
use crate::runs::{Results, file};

const SINGLE: &str = include_str!("../../../examples/your-system/single.py");
const COMMAND: &str = "name = 'mine'\ncommand = ['python3', 'main.py', '{listen}', '{data_dir}']\n";
const ON_HOSTS: &str = "--system-file mine.toml --hosts hosts.toml --insecure --replicas 1";
const BENCH: &str = "bench send-only --clients 1 --warmup 0s --duration 1s --out results";

/// Has `main.py`, which imports `chat.py` beside it, and a module in `lib`, which only `files` can add.
fn project(files: &str, chat: &str) -> Option<Project> {
    let project = has_python().then(|| Project::with(&format!("{COMMAND}files = [{files}]")))?;
    let dir = project.path();
    fs::create_dir(dir.join("lib")).expect("it is made");
    file(dir, "lib/extra.py", "");
    file(dir, "main.py", "import lib.extra, chat");
    file(dir, "chat.py", chat);
    hosts_file(dir, GENERATOR);
    Some(project)
}

#[tokio::test]
async fn explain_lists_the_upload_and_refuses_what_the_hosts_would() {
    let Some(project) = project("'lib'", "") else {
        return;
    };
    file(project.path(), "notes.txt", "");
    file(project.path(), ".token.py", "");
    fs::create_dir(project.path().join("lib/.libs")).unwrap();
    file(project.path(), "lib/.libs/native.so", "");
    symlink("notes.txt", project.path().join("link.py")).unwrap();
    for command in ["bench send-only", "stress"] {
        let ended = project
            .run(&format!("{command} {ON_HOSTS} --explain"))
            .await;
        ended.exits_with(0).says(&[
            "To upload to the hosts: 3 files of mine (22 B)\n  chat.py\n  lib/extra.py\n  main.py\n",
            "Not uploading \"link.py\": Telegraft does not follow symlinks",
            "Not uploading \"lib/.libs\": it is hidden",
        ]);
    }
    for command in ["bench exam", "stress", "find-max chat"] {
        let secure = format!("{command} --system-file mine.toml --hosts hosts.toml");
        let ended = project.run(&secure).await;
        ended.exits_with(2).says(&["mine has no TLS", "--insecure"]);
    }
    let ended = project
        .run("bench places --hosts hosts.toml --explain")
        .await;
    ended.exits_with(2).says(&["cannot have simulated sites"]);
    for (files, why) in [
        ("'../lib'", "mine.toml:3"),
        ("'/etc'", "is not below this file's directory"),
        ("'.token.py'", "it is hidden"),
    ] {
        file(
            project.path(),
            "mine.toml",
            &format!("{COMMAND}files = [{files}]"),
        );
        let ended = project.run(&format!("stress {ON_HOSTS}")).await;
        ended.exits_with(2).says(&[why]);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn all_jobs_measure_an_uploaded_program_from_a_generator() {
    let Some(project) = project("'lib'", SINGLE) else {
        return;
    };
    let _slot = slot().await;
    // This module spans more batches than fit into the window, and checks its own content.
    let numbers: Vec<String> = (0..700_000).map(|number| number.to_string()).collect();
    let module = format!(
        "assert '{}' == ' '.join(map(str, range(700_000)))",
        numbers.join(" ")
    );
    file(project.path(), "lib/extra.py", &module);
    let ended = project.run(&format!("{BENCH} {ON_HOSTS}")).await;
    ended.exits_with(0).says(&[
        "Copying telegraft (",
        "Copying 3 files of mine",
        "mine: not checked",
    ]);
    let results = Results::open(project.path().join("results"));
    assert_eq!(results.only().hosts.as_deref(), Some("a"));
    let report = results.text("report.md");
    assert!(
        report.contains("The load for mine came from g.")
            && report.contains("Background load on the hosts"),
        "{report}"
    );
    let refused = project.run("bench results/suite.toml --hosts hosts.toml --insecure");
    refused
        .await
        .exits_with(2)
        .says(&["starts only with --system-file"]);

    let stress =
        format!("stress {ON_HOSTS} --faults kill --duration 10s --clients 4 --seed 1 --out stress");
    let ended = project.run(&stress).await;
    ended
        .exits_with(0)
        .says(&["no guarantee was violated (mine, 1 replica"]);
    let search = "find-max send-only --start-rate 20 --max-rate 20 --slo-p99 5s --repeats 1 --duration 1s --warmup 0s";
    let ended = project
        .run(&format!("{search} {ON_HOSTS} --format json --out search"))
        .await;
    ended.exits_with(0).says(&["\"system\":\"mine\""]);
    nothing_stays(project.path()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_wrong_answer_in_a_pilot_run_on_the_generator_is_a_violation() {
    // The check of answers sends only a few messages.
    let wrong = SINGLE.replace(
        "\"seq\": len(room), \"index\": self.index",
        "\"seq\": len(room) if self.index < 40 else 1, \"index\": self.index",
    );
    assert_ne!(wrong, SINGLE);
    let Some(project) = project("'lib'", &wrong) else {
        return;
    };
    let _slot = slot().await;
    let ended = project
        .run(&format!(
            "bench send-only --clients 2 --out results {ON_HOSTS}"
        ))
        .await;
    ended
        .exits_with(3)
        .says(&["the pilot run got wrong responses"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_program_that_fails_only_on_a_host_is_named_with_its_output() {
    let Some(project) = project("", SINGLE) else {
        return;
    };
    let (_slot, dir, bench) = (slot().await, project.path(), format!("{BENCH} {ON_HOSTS}"));
    let ended = project.run(&bench).await;
    ended
        .exits_with(1)
        .says(&["a: replica 1 exited", "No module named 'lib'"]);

    // A virtual environment has a link to its interpreter.
    symlink("/usr/bin/env", dir.join("venv-env")).unwrap();
    let linked = COMMAND.replace("['python3'", "['./venv-env', 'python3'");
    file(dir, "mine.toml", &linked);
    let ended = project.run(&bench).await;
    ended
        .exits_with(1)
        .says(&["a: replica 1 exited", "cannot start ./venv-env"]);

    file(dir, "mine.toml", COMMAND);
    let only_here = "print('on loopback')\nServer(('127.0.0.1',";
    file(dir, "main.py", &SINGLE.replace("Server((host,", only_here));
    let hosts = fs::read_to_string(dir.join("hosts.toml")).unwrap();
    file(dir, "hosts.toml", &hosts.replace("127.0.0.1", "127.0.0.2"));
    project.run(&bench).await.exits_with(1).says(&[
        "a: replica 1 does not respond to GET /v1/status at 127.0.0.2:",
        "| on loopback",
    ]);
    assert!(!dir.join("results").exists());
    nothing_stays(dir).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn no_uploaded_file_stays_after_a_signal() {
    let Some(project) = project("'lib'", "") else {
        return;
    };
    // On a host it names its agent and never listens, so that the signal comes while it starts.
    let pid_file = project.path().join("agent.pid");
    let waits = format!(
        "import os, pathlib, sys, time\nif 'remote' in sys.argv[2]:\n    \
         pathlib.Path('{}').write_text(str(os.getppid()))\n    time.sleep(600)\n{SINGLE}",
        pid_file.display()
    );
    file(project.path(), "chat.py", &waits);
    let _slot = slot().await;
    // The command gets a signal, or else the agent is killed.
    for signal in [Some(Signal::INT), Some(Signal::KILL), None] {
        let running = project.start(&format!("{BENCH} {ON_HOSTS}"));
        let runs = async || {
            let agent = fs::read_to_string(&pid_file).ok();
            agent.filter(|it| !it.is_empty())
        };
        let agent = until("the program runs on a host", runs).await;
        fs::remove_file(&pid_file).unwrap();
        match signal {
            Some(signal) => running.signal(signal),
            None => {
                kill(agent.parse().unwrap(), Signal::KILL);
                running
                    .ended()
                    .await
                    .exits_with(1)
                    .says(&["host a is lost"]);
            }
        }
        nothing_stays(project.path()).await;
    }
}
