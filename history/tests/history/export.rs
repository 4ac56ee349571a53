//! Tests of the export for `elle-cli`, which expects one JSON array of operations, pairs outcomes with
//! invocations by process, and finds operations by index.

use std::collections::HashMap;
use std::fs;

use crate::ops::{page, read, send, sent};
use serde_json::{Value, json};
use telegraft_history::export::elle_file;
use telegraft_history::{Completion, Consistency, History, MAX_EXPORTED_LIST_BYTES, Op};

/// Returns a history with sends of every outcome, and reads with and without an answer.
fn history() -> History {
    let mut history = History::new();
    let read = read(Consistency::Linearizable);
    history.nemesis(1, "pause", Some(2), "");
    history.invoke(2, 1, &send("open"));
    history.invoke(3, 2, &send("a"));
    history.complete(4, 2, &send("a"), &sent(1, 5));
    history.invoke(5, 2, &send("b"));
    history.complete(6, 2, &send("b"), &Completion::Fail);
    history.invoke(7, 2, &read);
    history.complete(8, 2, &read, &page(&["a"], 5));
    history.invoke(9, 2, &read);
    history
}

#[test]
fn an_export_is_an_array_of_operations_that_can_be_paired() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("history.jsonl");
    fs::write(&path, history().as_bytes()).unwrap();
    let mut out = Vec::new();
    let exported = elle_file(&path, &mut out).unwrap();
    assert_eq!((exported.appends, exported.reads), (3, 1));

    let operations: Vec<Value> = serde_json::from_slice(&out).unwrap();
    let mut open: HashMap<u64, &Value> = HashMap::new();
    for (index, operation) in (0_u64..).zip(&operations) {
        assert_eq!(operation["index"], index);
        let process = operation["process"].as_u64().unwrap();
        if operation["type"] == "invoke" {
            assert!(open.insert(process, operation).is_none(), "{operation}");
        } else {
            let invoked = open.remove(&process).unwrap();
            assert_eq!(invoked["value"][0][1], operation["value"][0][1]);
        }
    }
    let exported = operations.iter().map(|operation| {
        let line = operation["line"].as_u64().unwrap();
        (
            line,
            operation["type"].as_str().unwrap(),
            &operation["value"][0],
        )
    });
    let append = |id: &str| json!(["append", 1, id]);
    let read = |list: Value| json!(["r", 1, list]);
    let expected = [
        (2, "invoke", &append("open")),
        (3, "invoke", &append("a")),
        (4, "ok", &append("a")),
        (5, "invoke", &append("b")),
        (6, "fail", &append("b")),
        (7, "invoke", &read(Value::Null)),
        (8, "ok", &read(json!(["a"]))),
        (9, "invoke", &read(Value::Null)),
        (2, "info", &append("open")),
    ];
    assert_eq!(exported.collect::<Vec<_>>(), expected);
}

#[test]
fn an_empty_history_is_an_empty_array() {
    let mut out = Vec::new();
    telegraft_history::export::elle([], &mut out).unwrap();
    assert_eq!(
        serde_json::from_slice::<Vec<Value>>(&out).unwrap(),
        [Value::Null; 0]
    );
}

/// A history of a few megabytes can ask for gigabytes.
#[test]
fn an_export_that_would_be_too_large_is_refused_before_it_begins() {
    const ID_BYTES: u64 = 1 << 20;
    let mut history = History::new();
    let long = send(&"x".repeat(ID_BYTES as usize));
    history.invoke(1, 1, &long);
    history.complete(2, 1, &long, &sent(1, 5));
    let poll = Op::Read {
        room: 1,
        after: 1,
        limit: 100,
        consistency: Consistency::Linearizable,
        replica: 1,
        min_index: 0,
    };
    for nth in 0..MAX_EXPORTED_LIST_BYTES / ID_BYTES {
        history.invoke(3 + 2 * nth, 1, &poll);
        history.complete(4 + 2 * nth, 1, &poll, &page(&[], 5));
    }
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("history.jsonl");
    fs::write(&path, history.as_bytes()).unwrap();
    let mut out = [0; 16];
    let error = elle_file(&path, &mut out[..]).unwrap_err().to_string();
    assert!(
        error.contains("would take 5 GiB, and the limit is 4 GiB"),
        "{error}"
    );
    assert_eq!(out, [0; 16]);
}
