//! Tests that results and reports have no secret, home directory or SSH login of their user.

use std::fs;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use crate::harness::slot;
use crate::jobs::hosts::hosts_file;
use crate::own_system::system_files::Project;
use crate::runs::{Ended, Results, Running, file, telegraft};

const LOGIN: &str = "asmith42";

/// Runs a command in `directory`, as a user with this `home`.
async fn run(home: &Path, directory: &Path, line: &str) -> Ended {
    let mut command = telegraft(&line.split_whitespace().collect::<Vec<_>>());
    command.current_dir(directory).env("HOME", home);
    Running::start(&mut command).ended().await
}

/// Returns the files below `path` that have `text`.
fn files_with(text: &str, path: &Path) -> Vec<PathBuf> {
    if path.is_file() {
        let content = fs::read(path).expect("it can be read");
        let has_text = String::from_utf8_lossy(&content).contains(text);
        return has_text.then(|| path.to_owned()).into_iter().collect();
    }
    let entries = fs::read_dir(path).expect("it is a directory");
    let paths = entries.map(|entry| entry.expect("it can be read").path());
    paths.flat_map(|path| files_with(text, &path)).collect()
}

#[track_caller]
fn assert_absent(text: &str, path: &Path) {
    assert_eq!(files_with(text, path), Vec::<PathBuf>::new(), "{text}");
}

#[tokio::test]
async fn results_have_neither_the_command_nor_the_path_of_a_system_file() {
    let Some(project) = Project::single(&[]) else {
        return;
    };
    let _slot = slot().await;
    let home = project.path();
    let secret = "k7Qz93mVb2xLw";
    let text = format!(
        "name = 'mine'\nhas = []\ncommand = ['env', 'TOKEN={secret}', 'python3', 'mine.py', '{{listen}}', '{{data_dir}}']\n"
    );
    let system_file = file(home, "mine.toml", &text);
    let options = format!("--system-file {system_file} --replicas 1 --clients 2");
    for (out, command) in [
        ("bench", "bench send-only --warmup 0s --duration 200ms"),
        ("stress", "stress --faults pause --duration 4s"),
    ] {
        let out = home.join(out);
        let line = format!("{command} {options} --out {}", out.display());
        run(home, home, &line).await;
        let results = Results::open(&out);
        assert_eq!(results.runs().len(), 1);
        let record = results.dir.read_system("mine").expect("it can be read");
        assert_eq!(record.expect("it exists").name, "mine");
        assert_absent(secret, &out);
        assert_absent(&home.display().to_string(), &out);
    }
    let report = Results::open(home.join("stress")).text("report.md");
    assert!(report.contains(" --system-file mine.toml"), "{report}");

    // Version 0.2.0 stored a copy of the file.
    fs::remove_file(home.join("bench/system-mine.json")).expect("it exists");
    file(home, "bench/system-mine.toml", &text);
    let resume = "bench --resume bench --system-file mine.toml";
    run(home, home, resume).await.says(&["Nothing was missing"]);
    file(home, "mine.toml", &text.replace(secret, "another"));
    let refused = run(home, home, resume).await.exits_with(1);
    refused.says(&["mine.toml has changed"]);
}

#[tokio::test]
async fn a_stack_trace_lacks_the_home_directory_of_the_caller_of_sudo() {
    let flush = "            self.log.flush()\n";
    // Go indents each path by a tab.
    let crash = format!(
        "{flush}            if 'out/data' in sys.argv[2]: print('panic:\\n\\t' + os.getcwd() + '/log.go:42'); os._exit(2)\n"
    );
    let Some(project) = Project::single(&[(flush, &crash)]) else {
        return;
    };
    let _slot = slot().await;
    let home = project.path();
    let line = "stress --system-file mine.toml --replicas 1 --situations killed-cluster --out out";
    let mut command = telegraft(&line.split(' ').collect::<Vec<_>>());
    command
        .current_dir(home)
        .env("HOME", "/root")
        .env("SUDO_HOME", home);
    Running::start(&mut command).ended().await.exits_with(1);
    let report = home.join("out/situations.json");
    assert_eq!(
        files_with("~/log.go:42", &report),
        std::slice::from_ref(&report)
    );
    assert_absent(&home.display().to_string(), &report);
}

#[tokio::test]
async fn a_replay_resumes_without_the_home_directory_in_its_results() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let home = dir.path().join(LOGIN);
    fs::create_dir(&home).expect("it is made");
    let rows = (0..10).map(|n| format!("1772366400.0{n},u{n},lobby,note {n}\n"));
    let text = format!("time,user,room,note\n{}", rows.collect::<String>());
    let export = file(&home, "chat.csv", &text);
    for (out, stored) in [("inside", "../chat.csv"), ("../outside", "~/chat.csv")] {
        let options = "--columns text= --systems telegraft --replicas 1 --trials 1";
        let bench = format!("bench --replay {export} {options} --out {out}");
        run(&home, &home, &bench).await;
        let path = home.join(out);
        let results = Results::open(&path);
        let suite = results.text("suite.toml");
        assert!(suite.contains(&format!("file = \"{stored}\"")), "{suite}");
        assert!(results.text("report.md").contains("file = \"chat.csv\""));
        assert_absent(LOGIN, &path);
        let resume = format!("bench --resume {}", path.display());
        let resumed = run(&home, dir.path(), &resume).await;
        resumed.says(&["Nothing was missing"]);

        // Version 0.2.0 stored the whole path, and asked no question about the column `note`.
        let old_suite = suite.replace(stored, &export);
        file(
            &path,
            "suite.toml",
            &old_suite.replace("columns.text = \"\"", ""),
        );
        let resumed = run(dir.path(), dir.path(), &resume).await;
        resumed.says(&["Nothing was missing"]);
        assert_absent(LOGIN, &path.join("report.html"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_output_has_a_login_and_a_paper_names_no_host() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let dir = dir.path();
    let hosts = fs::read_to_string(hosts_file(dir, "")).expect("it exists");
    let hosts = hosts.replace("'a'", &format!("'{LOGIN}@annas-vm1'"));
    file(dir, "hosts.toml", &hosts.replace("'b'", "'annas-vm2'"));
    let bench = "bench send-only --replicas 3 --systems telegraft --clients 2 --trials 1 --warmup 0s \
                 --duration 300ms --hosts hosts.toml --out out";
    run(dir, dir, bench).await;
    let results = Results::open(dir.join("out"));
    let names = results.only().hosts.as_deref();
    assert_eq!(names, Some("annas-vm1 annas-vm2 annas-vm1"));
    assert_absent(LOGIN, &dir.join("out"));

    // Version 0.2.0 stored the login.
    for name in ["runs.csv", "hosts.json"] {
        let old = results
            .text(name)
            .replace("annas-vm1", &format!("{LOGIN}@annas-vm1"));
        file(&dir.join("out"), name, &old);
    }
    run(dir, dir, "report out --out report").await.exits_with(0);
    assert_absent(LOGIN, &dir.join("report"));
    let report = fs::read_to_string(dir.join("report/report.md")).expect("it exists");
    assert!(report.contains("One kernel runs annas-vm1, annas-vm2"));

    let environment = results.dir.read_environment().expect("it exists");
    let stored = results.text("environment.json");
    let renamed = stored.replace(&format!("{:?}", environment.host), "\"annas-laptop\"");
    file(&dir.join("out"), "environment.json", &renamed);
    run(dir, dir, "report out --paper paper")
        .await
        .exits_with(0);
    assert_absent(LOGIN, &dir.join("paper"));
    assert_absent("annas-", &dir.join("paper"));
    assert_absent("127.0.0.1", &dir.join("paper"));
    assert!(!files_with("host-2", &dir.join("paper")).is_empty());
}
