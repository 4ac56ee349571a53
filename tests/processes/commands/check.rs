//! Tests `telegraft check`: its verdicts, timelines and exit codes for files and result
//! directories.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use telegraft_history::{Completion, Consistency, History, MAX_HISTORY_BYTES, MAX_WHOLE_BYTES, Op};

use crate::harness::BINARY;

fn check(path: &Path, more: &[&str]) -> Output {
    Command::new(BINARY)
        .arg("check")
        .arg(path)
        .args(more)
        .output()
        .expect("the program runs")
}

/// A history with an acknowledged message and a read that either returns it or does not.
pub(crate) fn history(seen: bool) -> History {
    let mut history = History::new();
    let send = Op::Send {
        room: 1,
        id: "a".to_owned(),
    };
    let sent = Completion::Sent {
        seq: 1,
        log_index: 5,
        term: 1,
    };
    history.invoke(1, 1, &send);
    history.complete(2, 1, &send, &sent);
    history.nemesis(3, "kill", Some(1), "");
    let read = Op::Read {
        room: 1,
        after: 0,
        limit: 10,
        consistency: Consistency::Linearizable,
        replica: 1,
        min_index: 0,
    };
    let values = seen.then(|| (1, "a".to_owned()));
    let page = Completion::Read {
        values: values.into_iter().collect(),
        applied_index: 5,
    };
    history.invoke(4, 2, &read);
    history.complete(5, 2, &read, &page);
    history
}

#[test]
fn the_exit_code_is_the_verdict() {
    let directory = tempfile::tempdir().unwrap();
    let good = directory.path().join("good.jsonl");
    fs::write(&good, history(true).as_bytes()).unwrap();
    let output = check(&good, &[]);
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{stdout}");
    assert!(
        stdout.ends_with("Consistent: no guarantee was violated.\n"),
        "{stdout}"
    );

    let bad = directory.path().join("bad.jsonl");
    fs::write(&bad, history(false).as_bytes()).unwrap();
    let output = check(&bad, &[]);
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(3), "{stdout}");
    assert!(stdout.starts_with("lost: "), "{stdout}");
    assert!(stdout.contains("kill replica 1"), "{stdout}");
    let output = check(&bad, &["--quiet"]);
    assert_eq!(output.status.code(), Some(3));
    assert!(output.stdout.is_empty() && output.stderr.is_empty());

    let broken = directory.path().join("broken.jsonl");
    fs::write(&broken, "{}\n").unwrap();
    let output = check(&broken, &[]);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{stderr}");
    assert!(stderr.contains("broken.jsonl: line 1: "), "{stderr}");
    let output = check(&good, &["--format", "xml"]);
    assert_eq!(output.status.code(), Some(2));
}

/// The first history is empty, as if its recorder had died at once. In the second, no client
/// received an answer. Neither tests any guarantee.
#[test]
fn a_history_without_any_success_is_not_called_consistent() {
    let directory = tempfile::tempdir().unwrap();
    let mut unanswered = History::new();
    let send = Op::Send {
        room: 1,
        id: "a".to_owned(),
    };
    unanswered.nemesis(1, "kill", Some(1), "");
    unanswered.invoke(2, 1, &send);
    for (name, lines) in [("empty", &b""[..]), ("unanswered", unanswered.as_bytes())] {
        let path = directory.path().join(format!("{name}.jsonl"));
        fs::write(&path, lines).unwrap();
        let output = check(&path, &[]);
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.code(), Some(1), "{stdout}");
        let result = "\nNothing was checked: no operation succeeded.\n";
        assert!(stdout.ends_with(result), "{stdout}");
        let output = check(&path, &["--format", "json"]);
        assert_eq!(output.status.code(), Some(1));
        let result: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(result["consistent"], false);
        let output = check(&path, &["--export", "elle"]);
        assert_eq!(
            output.status.code(),
            Some(if name == "empty" { 1 } else { 0 })
        );
    }
    // The same holds if other histories were checked.
    fs::write(
        directory.path().join("good.jsonl"),
        history(true).as_bytes(),
    )
    .unwrap();
    assert_eq!(check(directory.path(), &[]).status.code(), Some(1));
    fs::write(
        directory.path().join("bad.jsonl"),
        history(false).as_bytes(),
    )
    .unwrap();
    assert_eq!(check(directory.path(), &[]).status.code(), Some(3));
}

#[test]
fn a_history_that_is_too_large_is_refused_at_once() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("large.jsonl");
    // The file is sparse and takes no space on the disk.
    let file = fs::File::create(&path).unwrap();
    file.set_len(MAX_HISTORY_BYTES + 1).unwrap();
    let output = check(&path, &[]);
    let result = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{result}");
    let most = format!("{} GiB", MAX_HISTORY_BYTES >> 30);
    assert!(
        result.contains(&format!("large.jsonl has more than {most}")),
        "{result}"
    );
    // An export is read into memory as a whole, so its limit is lower.
    let file = fs::File::create(&path).unwrap();
    file.set_len(MAX_WHOLE_BYTES + 1).unwrap();
    let output = check(&path, &["--export", "elle"]);
    let result = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{result}");
    assert!(
        result.contains("more than 1 GiB, the limit for an export"),
        "{result}"
    );
    let help = String::from_utf8(check(&path, &["--help"]).stdout).unwrap();
    assert!(
        help.contains(&format!("A history may have {most}")),
        "{help}"
    );
}

/// A pipe can be read only once, although the lines of a violation are needed again.
#[test]
fn a_history_is_read_from_a_pipe() {
    let mut child = Command::new(BINARY)
        .args(["check", "/dev/stdin"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("the program runs");
    let mut stdin = child.stdin.take().expect("it is piped");
    stdin
        .write_all(history(false).as_bytes())
        .expect("it reads");
    drop(stdin);
    let output = child.wait_with_output().expect("it ends");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(3), "{stdout}");
    assert!(stdout.contains("kill replica 1"), "{stdout}");
}

#[test]
fn all_histories_of_a_result_directory_are_checked() {
    let directory = tempfile::tempdir().unwrap();
    let histories = directory.path().join("history");
    for _ in 0..2 {
        let none = check(directory.path(), &[]);
        assert_eq!(none.status.code(), Some(1));
        let result = String::from_utf8_lossy(&none.stderr);
        assert!(
            result.contains("there is no history (*.jsonl) in"),
            "{result}"
        );
        fs::create_dir_all(&histories).unwrap();
    }
    fs::write(histories.join("run-1.jsonl"), history(true).as_bytes()).unwrap();
    fs::write(histories.join("run-2.jsonl"), history(false).as_bytes()).unwrap();
    fs::write(histories.join("notes.txt"), "no history").unwrap();

    let pictures = directory.path().join("pictures");
    let pictures = pictures.to_str().unwrap();
    let output = check(
        directory.path(),
        &["--format", "json", "--timeline", pictures],
    );
    assert_eq!(output.status.code(), Some(3));
    let result: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(result["consistent"], false);
    let verdicts = result["histories"].as_array().unwrap();
    assert_eq!(verdicts.len(), 2);
    assert_eq!(verdicts[0]["verdict"]["violations"], serde_json::json!([]));
    assert_eq!(verdicts[1]["verdict"]["violated"]["lost"], 1);
    let picture = fs::read_to_string(Path::new(pictures).join("run-2-01-lost.svg")).unwrap();
    roxmltree::Document::parse(&picture).unwrap();

    // A violation determines the exit code even if another history cannot be read.
    fs::write(histories.join("run-0.jsonl"), "{}\n").unwrap();
    let output = check(directory.path(), &[]);
    assert_eq!(output.status.code(), Some(3));
    assert!(String::from_utf8_lossy(&output.stderr).contains("run-0.jsonl: line 1"));
}

#[test]
fn a_history_is_exported_for_transaction_checkers() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("history.jsonl");
    fs::write(&path, history(true).as_bytes()).unwrap();
    let output = check(&path, &["--export", "elle"]);
    assert_eq!(output.status.code(), Some(0));
    let operations: Vec<serde_json::Value> = serde_json::from_slice(&output.stdout).unwrap();
    let result: Vec<_> = operations
        .iter()
        .map(|operation| {
            (
                operation["index"].clone(),
                operation["type"].clone(),
                operation["value"].clone(),
            )
        })
        .collect();
    let txn = |index: u64, kind: &str, value: serde_json::Value| (index.into(), kind.into(), value);
    assert_eq!(
        result,
        [
            txn(0, "invoke", serde_json::json!([["append", 1, "a"]])),
            txn(1, "ok", serde_json::json!([["append", 1, "a"]])),
            txn(2, "invoke", serde_json::json!([["r", 1, null]])),
            txn(3, "ok", serde_json::json!([["r", 1, ["a"]]])),
        ]
    );
    assert!(String::from_utf8_lossy(&output.stderr).contains("1 append and 1 read are exported"));
}
