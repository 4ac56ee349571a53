//! Tests the check with unusual histories (cut off, out of order, hostile, large), and its figures,
//! timeline and interruption.

use std::assert_matches;
use std::io::Read as _;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use crate::ops::{page, read, send, sent};
use telegraft_history::{
    CheckOptions, Completion, Consistency, History, HistoryError, MAX_LINE_BYTES, Op, Verdict,
    check, check_bytes, check_file, timeline_svg,
};

fn checked(lines: &[u8]) -> Result<Verdict, HistoryError> {
    check_bytes(lines, &CheckOptions::default())
}

/// Returns the line and the cause of an error.
fn malformed(lines: &[u8]) -> (usize, String) {
    match checked(lines) {
        Err(HistoryError::Malformed { line, cause, .. }) => (line, cause.to_string()),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_torn_last_line_is_noted_and_open_operations_are_unknown() {
    let mut history = History::new();
    history.invoke(1, 1, &send("a"));
    let first_line_end = history.as_bytes().len();
    history.complete(2, 1, &send("a"), &sent(1, 5));
    let whole = history.as_bytes();
    for cut in first_line_end + 1..whole.len() - 1 {
        let verdict = checked(&whole[..cut]).unwrap();
        assert_eq!(verdict.lines, 1, "cut at {cut}");
        assert_eq!(verdict.unknown_sends, 1);
        assert_eq!(verdict.notes.len(), 1);
        assert!(
            verdict.notes[0].contains("line, 2, is truncated"),
            "{:?}",
            verdict.notes
        );
        assert!(!verdict.has_checked());
    }
    // Only the line end is missing, so the line is complete.
    let verdict = checked(&whole[..whole.len() - 1]).unwrap();
    assert_eq!((verdict.lines, verdict.acknowledged), (2, 1));
    assert!(verdict.notes.is_empty());
}

#[test]
fn a_history_without_a_successful_operation_has_checked_nothing() {
    let mut history = History::new();
    history.member(1, 1, 7);
    history.nemesis(2, "kill", Some(1), "");
    let setup = history.as_bytes().to_vec();
    history.invoke(3, 1, &send("a"));
    history.invoke(3, 2, &read(Consistency::Local));
    let asked = history.as_bytes().to_vec();
    history.complete(4, 1, &send("a"), &Completion::Unknown);
    history.complete(4, 2, &read(Consistency::Local), &Completion::Fail);
    for lines in [b"", &*setup, &*asked, history.as_bytes()] {
        let verdict = checked(lines).unwrap();
        assert!(verdict.is_consistent() && !verdict.has_checked());
        let text = verdict.to_string();
        assert!(
            text.ends_with("\nNothing was checked: no operation succeeded."),
            "{text}"
        );
    }
    history.invoke(5, 3, &send("b"));
    history.complete(6, 3, &send("b"), &sent(1, 5));
    assert!(check(&history).has_checked());
}

#[test]
fn invalid_and_contradictory_lines_are_errors_that_name_the_line() {
    let invoke = |process: u64, id: &str, time: u64| {
        format!(
            "{{\"process\":{process},\"type\":\"invoke\",\"f\":\"send\",\"room\":1,\"value\":\"{id}\",\
             \"time_ns\":{time}}}\n"
        )
    };
    // A line of process 1 at 9 ns.
    let line = |text: &str| format!("{{\"process\":1,{text},\"time_ns\":9}}\n");
    let info = line(r#""type":"info","f":"send""#);
    let ok = line(r#""type":"ok","f":"send","seq":1,"log_index":1"#);
    let cases = [
        (
            invoke(1, "a", 1) + &invoke(1, "b", 2),
            2,
            "another is in flight",
        ),
        // After an unknown outcome, a client must go on as a new process.
        (
            invoke(1, "a", 1) + &info + &invoke(1, "b", 10),
            3,
            "unknown outcome",
        ),
        (
            invoke(1, "a", 1) + &invoke(2, "a", 2),
            2,
            "sent before, in line 1",
        ),
        (ok.clone(), 1, "no operation in flight"),
        (invoke(1, "a", 1) + &ok + &ok, 3, "no operation in flight"),
        // The times of one process must not fall.
        (invoke(1, "a", 10) + &ok, 2, "goes back in time"),
        (
            invoke(1, "a", 1) + &line(r#""type":"ok","f":"read","values":[],"applied_index":1"#),
            2,
            "a pending send",
        ),
        (
            invoke(1, "a", 1)
                + &line(r#""type":"ok","f":"send","value":"b","seq":1,"log_index":1"#),
            2,
            "id differs",
        ),
        (
            invoke(1, "a", 1) + &line(r#""type":"ok","f":"send","room":2,"seq":1,"log_index":1"#),
            2,
            "not for room",
        ),
        (
            invoke(1, "a", 1) + &line(r#""type":"ok","f":"send","seq":0,"log_index":1"#),
            2,
            "count from 1",
        ),
        (
            invoke(1, "a", 1)
                + &line(r#""type":"ok","f":"send","seq":1,"log_index":4611686018427387904"#),
            2,
            "2^62",
        ),
        (
            invoke(1, "a", 1) + &line(r#""type":"ok","f":"send","seq":1"#),
            2,
            "log_index",
        ),
        (
            line(r#""type":"invoke","f":"read","room":1,"limit":0,"consistency":"local""#),
            1,
            "at least 1",
        ),
        (
            line(r#""type":"invoke","f":"read","room":1,"limit":1,"consistency":"strong""#),
            1,
            "strong",
        ),
        (line(r#""type":"invoke","f":"delete""#), 1, "delete"),
        (
            line(r#""index":4,"type":"invoke","f":"send","room":1,"value":"a""#)
                + &line(r#""index":6,"type":"ok","f":"send","seq":1,"log_index":1"#),
            2,
            "lines are missing",
        ),
    ];
    for (lines, number, part) in cases {
        let (line, why) = malformed(lines.as_bytes());
        assert_eq!(line, number, "{lines}{why}");
        assert!(why.contains(part), "{lines}{why}");
    }
}

#[test]
fn hostile_lines_are_errors() {
    let deep = format!("{{\"x\":{}{}}}\n", "[".repeat(100_000), "]".repeat(100_000));
    let cases: [&[u8]; 8] = [
        b"\n{}\n",
        b"null\n",
        b"[]\n",
        b"{}\n",
        b"{\"process\":1e99,\"type\":\"invoke\",\"f\":\"send\",\"room\":1,\"value\":\"a\",\"time_ns\":1}\n",
        b"{\"process\":99999999999999999999999,\"type\":\"fail\",\"f\":\"send\",\"time_ns\":1}\n",
        b"{\"process\":1,\"type\":\"invoke\",\"f\":\"send\",\"room\":1,\"value\":\"\xff\xfe\",\"time_ns\":1}\n",
        deep.as_bytes(),
    ];
    for lines in cases {
        assert_eq!(malformed(lines).0, 1);
    }
}

#[test]
fn a_line_beyond_the_limit_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("long.jsonl");
    let mut file = std::fs::File::create(&path).unwrap();
    let bytes = 3 * MAX_LINE_BYTES as u64;
    std::io::copy(&mut std::io::repeat(b'x').take(bytes), &mut file).unwrap();
    let read = Mutex::new(0);
    let options = CheckOptions {
        progress: Some(&|bytes| *read.lock().unwrap() = bytes),
        ..CheckOptions::default()
    };
    match check_file(&path, &options) {
        Err(HistoryError::LineTooLong { line: 1, .. }) => {}
        other => panic!("{other:?}"),
    }
    assert_eq!(*read.lock().unwrap(), 0, "a line was accepted");
}

#[test]
fn a_read_of_200_000_messages_fits_in_a_line() {
    let ids: Vec<String> = (0..200_000).map(|n| format!("message-{n}")).collect();
    let mut history = History::new();
    let mut time = 0;
    for (seq, id) in (1..).zip(&ids) {
        time += 2;
        history.invoke(time, 1, &send(id));
        history.complete(time + 1, 1, &send(id), &sent(seq, seq + 4));
    }
    let all = Op::Read {
        room: 1,
        after: 0,
        limit: 1_000_000,
        consistency: Consistency::Linearizable,
        replica: 1,
        min_index: 0,
    };
    history.invoke(time + 2, 2, &all);
    let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
    history.complete(time + 3, 2, &all, &page(&ids, 200_004));
    let verdict = check(&history);
    assert!(verdict.is_consistent(), "{verdict}");
    assert_eq!(verdict.values_read, 200_000);
}

#[test]
fn lines_may_come_out_of_the_order_of_their_times() {
    // Two threads write the history, and the lines of the second come after later ones of the first.
    let mut history = History::new();
    history.invoke(10, 1, &send("a"));
    history.complete(20, 1, &send("a"), &sent(1, 5));
    history.invoke(5, 2, &read(Consistency::Linearizable));
    history.complete(8, 2, &read(Consistency::Linearizable), &page(&[], 4));
    assert!(check(&history).is_consistent());
    // This read misses `a`, which was acknowledged before the read began.
    history.invoke(30, 3, &read(Consistency::Linearizable));
    history.complete(40, 3, &read(Consistency::Linearizable), &page(&[], 4));
    history.invoke(22, 4, &send("b"));
    history.complete(25, 4, &send("b"), &sent(2, 6));
    let verdict = check(&history);
    assert_eq!(verdict.violations.len(), 1, "{verdict}");
    assert_eq!(verdict.violations[0].rule, "lost");
    assert_eq!(verdict.violations[0].lines, [1, 2, 5, 6]);
    assert_eq!(verdict.span_ns, 35);
}

#[test]
fn events_of_equal_times_are_in_the_order_of_lines() {
    let mut history = History::new();
    history.invoke(7, 1, &send("a"));
    history.complete(7, 1, &send("a"), &sent(1, 5));
    history.invoke(7, 2, &read(Consistency::Lease));
    history.complete(7, 2, &read(Consistency::Lease), &page(&[], 4));
    assert!(!check(&history).is_consistent());
}

#[test]
fn a_verdict_has_the_right_figures() {
    const MS: u64 = 1_000_000;
    let mut history = History::new();
    history.invoke(0, 1, &send("a"));
    history.complete(10 * MS, 1, &send("a"), &sent(1, 5));
    // No client sends until 100 ms, so that is not an outage. The outage lasts from the first failed send,
    // at 100 ms, to the next success, at 150 ms.
    history.invoke(100 * MS, 1, &send("b"));
    history.complete(110 * MS, 1, &send("b"), &Completion::Fail);
    history.nemesis(111 * MS, "kill", Some(1), "the leader");
    history.invoke(120 * MS, 1, &send("c"));
    history.complete(130 * MS, 1, &send("c"), &Completion::Unknown);
    history.invoke(140 * MS, 2, &send("d"));
    history.complete(150 * MS, 2, &send("d"), &sent(3, 9));
    // One local read is current. The other misses the last two messages. Both are known since 150 ms:
    // `d` was acknowledged as message 3, so there is a message 2, and that is `c`.
    history.invoke(200 * MS, 3, &read(Consistency::Local));
    history.complete(
        201 * MS,
        3,
        &read(Consistency::Local),
        &page(&["a", "c", "d"], 9),
    );
    history.nemesis(201 * MS, "start", Some(1), "");
    history.invoke(202 * MS, 3, &read(Consistency::Local));
    history.complete(203 * MS, 3, &read(Consistency::Local), &page(&["a"], 6));
    history.invoke(204 * MS, 4, &send("e"));
    history.digest(205 * MS, 1, 9, "d9");
    history.digest(205 * MS, 2, 9, "d9");
    // A comparison of a replica with itself does not count.
    history.digest(205 * MS, 1, 9, "d9");
    let verdict = check(&history);
    assert!(verdict.is_consistent(), "{verdict}");
    assert_eq!(verdict.longest_outage_ns, 50 * MS);
    // The outcomes of `c` and of `e`, which never ended, are unknown. A read showed `c`.
    assert_eq!((verdict.acknowledged, verdict.unknown_sends), (2, 2));
    assert_eq!((verdict.unknown_appeared, verdict.unknown_implied), (1, 0));
    // The end of a fault is not counted.
    assert_eq!(verdict.faults, [("kill".to_owned(), 1)].into());
    assert_eq!(verdict.digests_compared, 1);
    let staleness = &verdict.staleness;
    assert_eq!(staleness.reads, 2);
    assert_eq!((staleness.messages.p50, staleness.messages.max), (0, 2));
    assert_eq!(staleness.log_entries.max, 3);
    assert_eq!(staleness.milliseconds.max, 52);
    let counts: Vec<(u64, u64, u64)> = verdict
        .operations
        .iter()
        .map(|operation| (operation.ok, operation.failed, operation.unknown))
        .collect();
    // Sends, then reads.
    assert_eq!(counts, [(2, 1, 2), (2, 0, 0)]);
    let json = serde_json::to_string(&verdict).unwrap();
    assert_eq!(serde_json::from_str::<Verdict>(&json).unwrap(), verdict);
}

#[test]
fn violations_are_counted_beyond_those_explained() {
    let mut history = History::new();
    for n in 0..50 {
        history.invoke(n, n, &read(Consistency::Local));
        history.complete(
            n,
            n,
            &read(Consistency::Local),
            &page(&[&format!("x{n}")], 5),
        );
    }
    let options = CheckOptions {
        max_explained: 3,
        ..CheckOptions::default()
    };
    let verdict = check_bytes(history.as_bytes(), &options).unwrap();
    assert_eq!(verdict.violations.len(), 3);
    assert_eq!(verdict.violated.get("phantom"), Some(&50));
    assert_eq!(verdict.violations[0].lines, [1, 2]);
    assert!(verdict.to_string().contains("3 of 50 violations are shown"));
}

#[test]
fn a_timeline_is_valid_xml_whatever_the_texts_contain() {
    let mut history = History::new();
    let id = "<script>\"&'\u{1}\u{ffff}é";
    history.invoke(1_000_000, 1, &send(id));
    history.complete(2_000_000, 1, &send(id), &sent(1, 5));
    history.nemesis(2_500_000, "kill", Some(2), "the <leader>");
    history.invoke(3_000_000, 2, &read(Consistency::Linearizable));
    history.complete(
        4_000_000,
        2,
        &read(Consistency::Linearizable),
        &page(&[], 4),
    );
    let verdict = check(&history);
    let svg = timeline_svg(&verdict.violations[0]);
    let document = roxmltree::Document::parse(&svg).unwrap();
    let class = |name: &str| {
        let named = |node: &roxmltree::Node<'_, '_>| node.attribute("class") == Some(name);
        document.descendants().filter(named).count()
    };
    assert_eq!((class("ok"), class("fault"), class("faults")), (2, 1, 1));
    let text: String = document
        .descendants()
        .filter_map(|node| node.text())
        .collect();
    assert!(text.contains("<script>"), "{text}");
    assert!(text.contains("prefers-color-scheme: dark"));
    assert!(
        document
            .descendants()
            .all(|node| !node.has_tag_name("script"))
    );
}

#[test]
fn a_check_can_be_stopped() {
    let mut history = History::new();
    history.invoke(1, 1, &send("a"));
    let stop = AtomicBool::new(true);
    let options = CheckOptions {
        stop: Some(&stop),
        ..CheckOptions::default()
    };
    let stopped = check_bytes(history.as_bytes(), &options);
    assert_matches!(stopped, Err(HistoryError::Interrupted));
}

#[test]
fn a_missing_file_is_an_error() {
    let missing = check_file("no/such/file.jsonl".as_ref(), &CheckOptions::default());
    assert_matches!(missing, Err(HistoryError::Read { .. }));
}

/// A check that searched all messages for each read would take minutes.
#[test]
fn two_hundred_thousand_operations_take_seconds() {
    let mut history = History::new();
    let count = 100_000;
    for n in 1..=count {
        let op = send(&format!("m{n}"));
        let time = n * 10;
        history.invoke(time, 1, &op);
        history.complete(time + 1, 1, &op, &sent(n, n));
        let last = Op::Read {
            room: 1,
            after: n - 1,
            limit: 100,
            consistency: Consistency::ALL[n as usize % 3],
            replica: 1,
            min_index: 0,
        };
        history.invoke(time + 2, 2, &last);
        let page = Completion::Read {
            values: vec![(n, format!("m{n}"))],
            applied_index: n,
        };
        history.complete(time + 3, 2, &last, &page);
    }
    let began = Instant::now();
    let verdict = check(&history);
    assert!(verdict.is_consistent(), "{verdict}");
    assert!(
        began.elapsed() < Duration::from_secs(20),
        "{:?}",
        began.elapsed()
    );
}
