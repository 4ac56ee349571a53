//! Tests `--hosts` with agents on this machine. `scripts/check-hosts` does it over SSH.

use std::fs;
use std::path::Path;

use rustix::process::Signal;

use crate::harness::{slot, until};
use crate::launched::kill;
use crate::runs::{Results, Running, file, path_in, processes_in, run, telegraft};

/// Writes a hosts file with the hosts `a` and `b`, and `more` below them.
pub(crate) fn hosts_file(dir: &Path, more: &str) -> String {
    let text = format!(
        "data_dir = {:?}\nlauncher = ['env', 'HOST={{host}}']\n\
         [[host]]\nname = 'a'\naddress = '127.0.0.1'\n[[host]]\nname = 'b'\naddress = '127.0.0.1'\n{more}",
        path_in(dir, "it's remote")
    );
    file(dir, "hosts.toml", &text)
}

pub(crate) const GENERATOR: &str = "[[host]]\nname = 'g'\ngenerator = true\n";

pub(crate) fn start(command: &str, hosts: &str, out: &str) -> Running {
    let arguments = command.split_whitespace();
    let arguments: Vec<&str> = arguments
        .chain(["--quiet", "--hosts", hosts, "--out", out])
        .collect();
    Running::start(&mut telegraft(&arguments))
}

/// Waits until only the copy of the program is left on the hosts.
pub(crate) async fn nothing_stays(dir: &Path) {
    let remote = dir.join("it's remote");
    let entries = |path: &Path| {
        fs::read_dir(path)
            .expect("it can be read")
            .map(|entry| entry.expect("it can be read").path())
    };
    let is_clean = async || {
        let left = entries(&remote).flat_map(|private| entries(&private));
        (processes_in(&remote).is_empty() && left.count() == 1).then_some(())
    };
    until("the hosts are clean", is_clean).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_generator_host_measures_and_the_results_come_back() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let (hosts, out) = (
        hosts_file(dir.path(), GENERATOR),
        path_in(dir.path(), "out"),
    );
    let command = "bench send-only --replicas 3 --systems telegraft --clients 2 --trials 1 --warmup 0s --duration 500ms --samples";
    let ended = start(command, &hosts, &out).ended().await;
    ended.exits_with(0).says(&[
        "3 replicas run on 2 hosts",
        "these hosts share one machine: a, b, the generator",
    ]);
    let results = Results::open(out);
    let row = results.only();
    assert_eq!(
        (row.hosts.as_deref(), row.audit.as_str()),
        (Some("a b a"), "ok")
    );
    let samples = results.text(&format!("samples/{}.csv", row.run_id));
    assert_eq!(samples.matches(",ok,").count() as u64, row.ok);
    let testbed = results.dir.read_testbed().unwrap().unwrap();
    assert_eq!(testbed.generator.as_deref(), Some("g"));
    assert!(testbed.host("a").unwrap().round_trips_us["b"] > 0.0);
    let report = results.text("report.md");
    assert!(
        report.contains("lower bound (ms)") && report.contains("tls on"),
        "{report}"
    );
    assert!(
        report.contains("One kernel runs a, b and the generator") && !report.contains("loopback")
    );
    nothing_stays(dir.path()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn nothing_stays_after_the_command_is_killed() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let (hosts, out) = (hosts_file(dir.path(), ""), path_in(dir.path(), "out"));
    let running = start(
        "bench send-only --replicas 3 --systems telegraft --rate 20 --duration 10m",
        &hosts,
        &out,
    );
    let replicas = || {
        processes_in(dir.path())
            .into_iter()
            .filter(|line| line.contains(" node "))
    };
    until("three replicas run", async || {
        (replicas().count() == 3).then_some(())
    })
    .await;
    running.signal(Signal::KILL);
    nothing_stays(dir.path()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_resumed_suite_says_how_its_hosts_differ() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let (hosts, out) = (hosts_file(dir.path(), ""), path_in(dir.path(), "out"));
    let command = "bench send-only --replicas 1 --systems telegraft --clients 2 --trials 1 --warmup 0s --duration 300ms";
    start(command, &hosts, &out).ended().await.exits_with(0);
    let results = Results::open(&out);
    let suite = results
        .text("suite.toml")
        .replace("trials = 1", "trials = 2");
    file(Path::new(&out), "suite.toml", &suite);

    // The first host had another address, more processors, and was far away.
    let mut first = results.dir.read_testbed().unwrap().unwrap();
    first.hosts[0].address = [192, 0, 2, 1].into();
    first.hosts[0].environment.cpus = 4096;
    first.round_trips_us.insert("a".to_owned(), 900_000.0);
    results.dir.write_testbed(&first).unwrap();
    let resumed = run(&["bench", "--resume", &out, "--hosts", &hosts]).await;
    resumed.exits_with(0).says(&[
        "  a at 127.0.0.1: ",
        "a at 127.0.0.1 replaces a at 192.0.2.1",
        "a: processors: 4096 → ",
        "from the generator to a: 900.0ms → ",
        "hosts-2.json",
    ]);
    assert_eq!(results.dir.read_testbed().unwrap(), Some(first));
    let report = results.text("report.md");
    let warning = "do not compare them with the others: telegraft-1-send-only-t2";
    for text in [warning, "2 hosts", "| 192.0.2.1 |", "| a (hosts-2.json) |"] {
        assert!(report.contains(text), "{text}: {report}");
    }

    let with_generator = hosts_file(dir.path(), GENERATOR);
    let refused = run(&["bench", "--resume", &out, "--hosts", &with_generator]).await;
    refused.says(&["its load came from the local machine"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_lost_host_fails_a_stress_run() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let (hosts, out) = (hosts_file(dir.path(), ""), path_in(dir.path(), "out"));
    let launcher = format!(
        "['sh', '-c', 'echo $$ > {}/{{host}}.pid; exec $0']",
        dir.path().display()
    );
    let text = fs::read_to_string(&hosts).unwrap();
    fs::write(&hosts, text.replace("['env', 'HOST={host}']", &launcher)).unwrap();
    let running = start(
        "stress --replicas 3 --faults kill --clients 2 --duration 10m --seed 1",
        &hosts,
        &out,
    );
    let has_load = async || {
        let history = fs::read_dir(Path::new(&out).join("history"))
            .ok()?
            .next()?
            .ok()?;
        fs::read_to_string(history.path())
            .ok()?
            .contains("\"ok\"")
            .then_some(())
    };
    until("the load runs", has_load).await;
    let agent = fs::read_to_string(dir.path().join("b.pid")).unwrap();
    kill(agent.trim().parse().unwrap(), Signal::TERM);
    running
        .ended()
        .await
        .exits_with(1)
        .says(&["host b is lost"]);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn the_questions_of_a_jump_host_go_to_a_program() {
    let dir = tempfile::tempdir().unwrap();
    let (ssh, out) = (path_in(dir.path(), "ssh"), path_in(dir.path(), "out"));
    std::os::unix::fs::symlink("/bin/sh", &ssh).unwrap();
    let asks = "test $SSH_ASKPASS_REQUIRE = force && { $SSH_ASKPASS asked || echo refused; } >&2";
    let text = format!("launcher = ['{ssh}', '-c', '{asks}', '{{host}}']\nhost = [{{name = 'a'}}]");
    let hosts = file(dir.path(), "hosts.toml", &text);
    for (own_program, said) in [
        ("", "a: login failed: refused"),
        ("echo", "a: login failed: asked"),
    ] {
        let mut bench = telegraft(&["bench", "--hosts", &hosts, "--out", &out]);
        let running = Running::start(bench.env("SSH_ASKPASS", own_program));
        running.ended().await.exits_with(1).says(&[said]);
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn all_that_is_wrong_with_the_hosts_is_named_before_any_run() {
    let dir = tempfile::tempdir().unwrap();
    let out = path_in(dir.path(), "out");
    let text = "launcher = ['sh', '-c', 'echo no way to $0 >&2', '{host}']\nhost = [{name = 'a'}, {name = 'b'}]";
    let ended = start("bench", &file(dir.path(), "hosts.toml", text), &out)
        .ended()
        .await;
    ended.exits_with(1).says(&[
        "a: login failed: no way to a",
        "b: login failed: no way to b",
    ]);
    let list = file(dir.path(), "list", "\u{feff}a # the first\r\n\r\n-b\r\n");
    let ended = run(&["bench", "--hosts", &list]).await;
    ended
        .exits_with(2)
        .says(&["list:3", "is not a valid host name"]);
    for name in ["--hosts=-oProxyCommand=true", "--hosts=a;b", "--hosts=a,,b"] {
        run(&["bench", name])
            .await
            .exits_with(2)
            .says(&["is not a valid host name"]);
    }
}

/// Writes a hosts file whose launcher is a shell script. The script runs in `dir`.
fn hosts_with_launcher(dir: &Path, script: &str) -> String {
    let script = file(dir, "launcher", &format!("cd \"${{0%/*}}\"\n{script}"));
    let text = fs::read_to_string(hosts_file(dir, "")).expect("it was written");
    let launcher = format!("['sh', '{script}', '{{host}}']");
    file(
        dir,
        "hosts.toml",
        &text.replace("['env', 'HOST={host}']", &launcher),
    )
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn ctrl_c_during_the_first_copy_lets_the_launcher_clean_up() {
    let dir = tempfile::tempdir().unwrap();
    // A slow link, which passes on the end of its input.
    let script = "while dd bs=64k count=1 status=none >$1.part && [ -s $1.part ]; do cat $1.part; sleep 0.05; done | sh";
    let hosts = hosts_with_launcher(dir.path(), script);
    let running = start("bench", &hosts, &path_in(dir.path(), "out"));
    let copies = || {
        let private = fs::read_dir(dir.path().join("it's remote")).ok()?.next()?;
        Some(fs::read_dir(private.ok()?.path()).ok()?.count())
    };
    until("both copies have begun", async || {
        copies().filter(|count| *count == 2)
    })
    .await;
    running.signal(Signal::INT);
    running.ended().await;
    assert_eq!(copies(), Some(0));
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_launcher_that_labels_its_output_is_named() {
    let dir = tempfile::tempdir().unwrap();
    let hosts = hosts_with_launcher(dir.path(), "sh | sed -u 's/^/0: /'");
    let running = start("bench", &hosts, &path_in(dir.path(), "out"));
    running
        .ended()
        .await
        .exits_with(1)
        .says(&["\"0: \"", "srun --label"]);
}
