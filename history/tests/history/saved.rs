//! Histories that an editor, a shell or another program has saved in another form.

use std::fs;

use crate::ops::{page, read, send, sent};
use telegraft_history::{CheckOptions, Consistency, History, HistoryError, Verdict, check_file};

/// Returns a history in which a read misses a message that was acknowledged before.
fn lost() -> String {
    let mut history = History::new();
    let read = read(Consistency::Linearizable);
    for (seq, id) in [(1, "grüße"), (2, "b")] {
        history.invoke(1_000 * seq, 1, &send(id));
        history.complete(1_000 * seq + 500, 1, &send(id), &sent(seq, 1_000 * seq));
    }
    history.nemesis(4_000, "kill", Some(1), "");
    history.invoke(5_000, 2, &read);
    history.complete(6_000, 2, &read, &page(&["grüße"], 2_000));
    String::from_utf8(history.as_bytes().to_vec()).unwrap()
}

fn checked(bytes: &[u8]) -> Result<Verdict, HistoryError> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("saved.jsonl");
    fs::write(&path, bytes).unwrap();
    check_file(&path, &CheckOptions::default())
}

fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

#[test]
fn a_history_saved_in_another_form_has_the_same_verdict() {
    let text = lost();
    let expected = checked(text.as_bytes()).unwrap();
    // The explanation reads the lines again.
    assert_eq!(expected.violations[0].rule, "lost");
    let marked = format!("\u{feff}{text}");
    let sorted = text.lines().map(|line| {
        let fields: std::collections::BTreeMap<String, serde_json::Value> =
            serde_json::from_str(line).unwrap();
        serde_json::to_string(&fields).unwrap() + "\n"
    });
    let spaced = text.replace("\":", "\" : ").replace(",\"", " , \"");
    let numbers = text
        .replace("000,", "e3,")
        .replace("000}", "000.0}")
        .replace(":1,", ":1.0,")
        .replace("[[1,", "[[1.0,");
    assert!(numbers.contains("\"log_index\":1e3,") && numbers.contains("[[1.0,\""));
    let saved: [(&str, Vec<u8>); 11] = [
        ("byte-order mark", marked.clone().into()),
        ("UTF-16, little-endian", utf16(&marked, u16::to_le_bytes)),
        ("UTF-16, big-endian", utf16(&marked, u16::to_be_bytes)),
        ("CRLF", text.replace('\n', "\r\n").into()),
        ("CR", text.replace('\n', "\r").into()),
        ("no last line break", text.trim_end().into()),
        ("empty lines at the end", format!("{text}\n  \r\n\n").into()),
        ("sorted fields", sorted.collect::<String>().into()),
        ("spaces", spaced.into()),
        ("numbers with fractions and exponents", numbers.into()),
        ("escapes", text.replace('ü', "\\u00fc").into()),
    ];
    for (how, bytes) in saved {
        let verdict = checked(&bytes).unwrap_or_else(|error| panic!("{how}: {error}"));
        assert_eq!(verdict, expected, "{how}");
    }
}

#[test]
fn unreadable_files_are_errors_that_name_the_cause() {
    let text = lost();
    let first_end = text.find('\n').unwrap() + 1;
    let objects = text.trim_end().replace('\n', ",");
    let cases: [(Vec<u8>, &str); 12] = [
        (
            format!("Run 7\n{text}").into(),
            "line 1: this is not one JSON object on one line: expected value (column 1)",
        ),
        (
            text.replacen('{', "{\n", 1).into(),
            "line 1: this is not one JSON object on one line",
        ),
        (
            format!("[{objects}]").into(),
            "line 1: this is not one JSON object on one line: invalid type: sequence",
        ),
        (
            format!("{}\n{}", &text[..first_end], &text[first_end..]).into(),
            "line 2: this line is empty, and others follow it",
        ),
        (
            text.replace("\"after\"", "\"After\"").into(),
            "line 6: the field \"After\" must be written \"after\"",
        ),
        (
            text.replace("\"log_index\"", "\"logIndex\"").into(),
            "line 2: the field \"logIndex\" must be written \"log_index\"",
        ),
        (
            text.replace("\"room\":1", "\"room\":1.5").into(),
            "line 1: 1.5 is not a whole number below 2^53",
        ),
        (
            text.replace("\"room\":1", "\"room\":\"1\"").into(),
            "line 1: invalid type: string \"1\", expected a whole number",
        ),
        (
            utf16(&text, u16::to_le_bytes),
            "it has NUL bytes: if it is UTF-16, save it as UTF-8",
        ),
        (
            text.chars().map(|letter| letter as u8).collect(),
            "line 1: this is not UTF-8 (column 71): save the file as UTF-8",
        ),
        (
            b"\x1f\x8b\x08\0\0\0\0\0\0\x03".to_vec(),
            "is compressed: unpack it first, as with `gunzip`",
        ),
        (b"no history".to_vec(), "line 1: this is not one JSON"),
    ];
    for (bytes, cause) in cases {
        let error = checked(&bytes).unwrap_err().to_string();
        assert!(
            error.contains("saved.jsonl") && error.contains(cause),
            "{cause}: {error}"
        );
    }
}
