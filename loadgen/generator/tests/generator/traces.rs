//! Tests reading and writing recordings of chat traffic, and their error messages.

use std::assert_matches;
use std::borrow::Cow;
use std::fmt::Write as _;
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, thread};

use proptest::prelude::*;
use telegraft_formats::suite::{Overrides, load_workload};
use telegraft_formats::workload::trace::{
    RecordError, Recording, RecordingSummary, Trace, TraceError,
};
use telegraft_formats::workload::{Kind, NO_ROOM, Step};
use telegraft_generator::plan::Scenario;

const HEADER: &str = "offset,user,operation,room,size\n";

/// Reads a recording with this text.
fn read(lines: &[u8]) -> Result<Trace, TraceError> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("chat.csv");
    fs::write(&path, lines).unwrap();
    Trace::read(&path)
}

/// Reads a recording with these rows below the standard header.
fn read_rows(rows: &str) -> Result<Trace, TraceError> {
    read(format!("{HEADER}{rows}").as_bytes())
}

fn step(due_us: u64, kind: Kind, user: u32, room: u32, size: u32) -> Step {
    Step {
        due_ns: due_us * 1_000,
        kind,
        user,
        room,
        size,
        latest: false,
    }
}

/// Records the steps with `threads` threads. Each user belongs to one thread.
fn record(
    path: &Path,
    steps: &[Step],
    threads: usize,
    users: &[String],
    rooms: &[String],
) -> Result<RecordingSummary, RecordError> {
    let (recording, parts) = Recording::begin(path, threads)?;
    thread::scope(|scope| {
        for (nth, mut part) in parts.into_iter().enumerate() {
            scope.spawn(move || {
                let is_on_thread = |step: &&Step| step.user as usize % threads == nth;
                for step in steps.iter().filter(is_on_thread) {
                    part.push(step);
                }
            });
        }
    });
    recording.finish(
        &|user| Cow::Borrowed(users[user as usize].as_str()),
        &|room| Cow::Borrowed(rooms[room as usize].as_str()),
    )
}

fn file_names(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).unwrap();
    let mut names: Vec<String> = entries
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}

#[test]
fn lines_become_steps() {
    let trace = read_rows(
        "0.5,bob,read,lobby,20\n\
         0.25,alice,send,lobby,120\n\
         0.25,bob,inbox,,\n\
         1,\"O'Brien, \"\"Bob\"\"\",join,kitchen,\n\
         1.000000001,alice,read-latest,kitchen,\n\
         2,alice,create-room,annex,\n\
         2.1,alice,create-room,,\n\
         3,bob,send,lobby,5\n\
         3,bob,send,lobby,\n",
    )
    .unwrap();
    assert_eq!(trace.users, ["bob", "alice", "O'Brien, \"Bob\""]);
    assert_eq!(
        trace.rooms,
        ["lobby", "kitchen"],
        "annex is created during the replay"
    );
    let latest = Step {
        due_ns: 1_000_000_001,
        latest: true,
        ..step(0, Kind::Read, 1, 1, 50)
    };
    assert_eq!(
        trace.steps,
        [
            step(250_000, Kind::Send, 1, 0, 120),
            step(250_000, Kind::Inbox, 0, NO_ROOM, 50),
            step(500_000, Kind::Read, 0, 0, 20),
            step(1_000_000, Kind::Join, 2, 1, 0),
            latest,
            step(2_000_000, Kind::CreateRoom, 1, NO_ROOM, 0),
            step(2_100_000, Kind::CreateRoom, 1, NO_ROOM, 0),
            step(3_000_000, Kind::Send, 0, 0, 32),
            step(3_000_000, Kind::Send, 0, 0, 128),
        ]
    );
    assert_eq!(trace.raised, 1, "five bytes cannot hold an id");
    assert_eq!(trace.memberships(), [vec![0], vec![0, 1], vec![]]);
}

#[test]
fn a_join_needs_no_membership_before_the_load() {
    let trace = read_rows("0,alice,inbox,,\n0,bob,join,lobby,\n").unwrap();
    assert!(trace.memberships().iter().all(Vec::is_empty));
    assert_eq!(trace.memberships().len(), 2);
}

#[test]
fn columns_may_have_any_order_and_others_are_ignored() {
    let trace = read(
        "\u{feff}size,text,room,operation,user,offset\r\n\
         64,\"hello,\r\nworld\",lobby,send,alice,0.1\r\n"
            .as_bytes(),
    )
    .unwrap();
    assert_eq!(trace.steps, [step(100_000, Kind::Send, 0, 0, 64)]);
}

#[test]
fn the_hash_covers_the_bytes_of_the_file() {
    let one = read_rows("0,a,inbox,,50\n").unwrap();
    let same = read_rows("0,a,inbox,,50\n").unwrap();
    let other = read_rows("0,a,inbox,,\n").unwrap();
    assert_eq!(one, same);
    assert_eq!(one.steps, other.steps);
    assert_ne!(one.hash, other.hash);
}

#[test]
fn standard_column_names_take_precedence_over_aliases() {
    let trace = read(
        b"offset,user,operation,room,size,ts,sent,author,channel,text,body\n\
          5,ada,send,lobby,,x,x,x,x,x,x\n",
    )
    .unwrap();
    assert_eq!(trace.steps, [step(5_000_000, Kind::Send, 0, 0, 128)]);
    assert_eq!(trace.users, ["ada"]);
    assert_eq!(trace.rooms, ["lobby"]);
}

#[test]
fn errors_name_the_line_and_the_column() {
    let operations = "there are send, read, read-latest, inbox, join, create-room";
    let cases: &[(&str, &str)] = &[
        ("x,a,send,r,9\n", "2: column offset: \"x\" is not a time"),
        (",a,send,r,9\n", "2: column offset: it is empty"),
        (
            "-0.5,a,send,r,9\n",
            "2: column offset: -0.5 is out of range: an offset is the seconds from the beginning, \
             0 to 31622400",
        ),
        ("NaN,a,send,r,9\n", "2: column offset: NaN is out of range"),
        ("inf,a,send,r,9\n", "2: column offset: inf is out of range"),
        (
            "31622401,a,send,r,9\n",
            "2: column offset: 31622401 is out of range",
        ),
        (
            "0,a,send,r,40\n0,a,Snd,r,9\n",
            "3: column operation: \"Snd\" is not an operation (did you mean \"send\"?): ",
        ),
        (
            "0,a,readlatest,r,9\n",
            "\"readlatest\" is not an operation (did you mean \"read-latest\"?): ",
        ),
        ("0,a,whatever,r,9\n", operations),
        ("0,a,whatever,r,9\n", "\"whatever\" is not an operation: "),
        ("0,a,,r,9\n", "\"\" is not an operation: "),
        ("0,,send,r,9\n", "1: no row has a user"),
        ("0,a,send,,9\n", "2: column room: it is empty"),
        ("0,a,read-latest,,9\n", "2: column room: it is empty"),
        ("0,a,join,,\n", "2: column room: it is empty"),
        (
            "0,a,send,r,61441\n",
            "2: column size: 61441 is out of range: give 0 to 61440 bytes per send",
        ),
        (
            "0,a,send,r,-1\n",
            "column size: \"-1\" is not a whole number",
        ),
        ("0,a,send,r,1KiB\n", "column size: \"1KiB\" is not a number"),
        ("0,a,read,r,0\n", "give 1 to 1000 messages per page, or"),
        ("0,a,inbox,,1001\n", "column size: 1001 is out of range"),
        ("0,a,send,r\n", "2: it has 4 fields, but the header has 5"),
        ("", "1: there are no lines below the header"),
        (
            "0,a,send,r,40\n0,a,send,r",
            "3: the last line is half-written, or lacks the line break at its end",
        ),
        ("0,a,send,\"r,40\n", "2: a quote is not closed"),
    ];
    for (text, expected) in cases {
        let error = read_rows(text).expect_err(text).to_string();
        assert!(error.contains("chat.csv:"), "{error}");
        let (_, detail) = error.split_once("chat.csv:").unwrap();
        assert!(detail.contains(expected), "{text:?}: {error}");
    }
    let whole_files: &[(&[u8], &str)] = &[
        (b"", "1: it is empty"),
        (
            b"offset,user,operation,room,size,user\n",
            "1: there are two columns \"user\"",
        ),
        (
            b"offset,operation,size,room,user\n0,send,40,r,a\n1,send,40,r,\"b\n2,send,40,r,a\n",
            "3: a quote is not closed",
        ),
        (
            b"offset,user,operation,room,size\r\n0,a,send,r,40\r\n0,a,send,r,-\r\n",
            "3: column size: \"-\" is not a number",
        ),
        (
            b"offset,user,operation,room,size\r\n0,\"a\r\n\",send,r,40\r\n\r\n0,a,send,r\r\n",
            "5: it has 4 fields",
        ),
        (
            b"offset,operation,size,room,user\r\n0,send,40,r,\"b\r\n",
            "2: a quote is not closed",
        ),
    ];
    for (text, expected) in whole_files {
        let error = read(text).expect_err(expected).to_string();
        assert!(error.contains(&format!("chat.csv:{expected}")), "{error}");
    }
    let long = format!("0,{},inbox,,\n", "a".repeat(1_025));
    let error = read_rows(&long).expect_err("a long name").to_string();
    assert!(
        error.contains("2: column user: it has 1025 bytes"),
        "{error}"
    );
    let missing_file = Trace::read(Path::new("/nowhere/chat.csv")).unwrap_err();
    assert!(
        missing_file
            .to_string()
            .starts_with("cannot read /nowhere/chat.csv: ")
    );
}

#[test]
fn recordings_saved_by_spreadsheets_and_programs_are_accepted() {
    let text = "offset,user,operation,room,size\n\
                0,\"O'Hara, Scarlett\",send,Café,120\n\
                0.00421,Zoë,read,Café,50\n\
                1.25,Zoë,inbox,,50\n\
                2.776544095,Zoë,join,Café,\n";
    let expected = read(text.as_bytes()).unwrap();
    assert_eq!(expected.steps.len(), 4);
    let windows_1252: Vec<u8> = text.chars().map(|c| u8::try_from(c).unwrap()).collect();
    let error = read(&windows_1252).unwrap_err().to_string();
    assert!(error.contains(":2: this line is not UTF-8"), "{error}");
    let utf16 = |text: &str| -> Vec<u8> {
        let marked = format!("\u{feff}{text}");
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect()
    };
    let german = "Offset;User;Operation;Room;Size\r\n\
                  0;O'Hara, Scarlett;send;Café;120\r\n\
                  0,00421;Zoë;read;Café;50\r\n\
                  1,25;Zoë;inbox;;50\r\n\
                  2,776544095;Zoë;join;Café;\r\n";
    let by_program = "offset,user,operation,room,size\n\
                      0.0,\"O'Hara, Scarlett\",send,Café,120.0\n\
                      4.21e-03,Zoë,read,Café,50.0\n\
                      1.25,Zoë,inbox,,50.0\n\
                      2.7765440950000001,Zoë,join,Café,\n";
    let cleared = format!("{text},,,,\n,,,,\n");
    for (how, saved) in [
        ("as Unicode text", utf16(text)),
        ("without a last line break", text.trim_end().into()),
        ("with tabs", utf16(&german.replace(';', "\t"))),
        ("in German", format!("\u{feff}{german}").into_bytes()),
        ("with rows that were cleared", cleared.into_bytes()),
        ("by a program", by_program.as_bytes().to_vec()),
        ("with a title", format!("Monday,,,,\n{text}").into_bytes()),
        ("on an old Mac", text.replace('\n', "\r").into_bytes()),
        (
            "with names of operations in capitals",
            text.replace("inbox", "Inbox").into_bytes(),
        ),
    ] {
        let trace = read(&saved).unwrap_or_else(|error| panic!("{how}: {error}"));
        assert_eq!(trace.steps, expected.steps, "{how}");
        assert_eq!(
            (&trace.users, &trace.rooms),
            (&expected.users, &expected.rooms),
            "{how}"
        );
    }
}

/// MySQL writes a quotation mark as `\"`. In CSV, the field would continue on the next lines.
#[test]
fn quotation_marks_after_a_backslash_are_refused() {
    let error = read_rows(
        "0,\"Jo\\\"\",send,lobby,40\n1,ada,send,lobby,40\n2,bob,send,lobby,40\n\
         3,\"Al\\\"\",send,lobby,40\n",
    );
    let error = error.unwrap_err().to_string();
    assert!(
        error.contains("chat.csv:2: stray quote inside a field"),
        "{error}"
    );
}

#[test]
fn offsets_are_precise_to_a_nanosecond_for_a_month_and_to_a_microsecond_for_a_year() {
    let due = |offset: &str| read_rows(&format!("{offset},a,inbox,,\n")).unwrap().steps[0].due_ns;
    assert_eq!(due("2678400.123456789"), 2_678_400_123_456_789);
    assert_eq!(due("31000000.000007"), 31_000_000_000_007_000);
}

#[test]
fn a_quoted_name_may_end_with_a_line_break() {
    for end in ["\n", "\r\n"] {
        let header = "offset,operation,size,room,user";
        let text = format!("{header}{end}0,inbox,,,\"bob{end}\"{end}");
        let trace = read(text.as_bytes()).unwrap();
        assert_eq!(trace.users, [format!("bob{end}")]);
    }
}

#[test]
fn threads_record_one_file_and_leave_no_temporary_files() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("chat.csv");
    fs::write(&path, "an older one").unwrap();
    let users: Vec<String> = (0..7).map(|user| format!("user-{user}")).collect();
    let rooms: Vec<String> = (0..3).map(|room| format!("room-{room}")).collect();
    // Each thread records its steps out of order, as operations that take different times do.
    let steps: Vec<Step> = (0..50_000_u32)
        .map(|nth| {
            let jitter_us = u64::from(nth.wrapping_mul(2_654_435_761) >> 20);
            let due_us = u64::from(nth) * 10 + jitter_us;
            step(due_us, Kind::Send, nth % 7, nth % 3, 32 + nth % 100)
        })
        .collect();
    let summary = record(&path, &steps, 4, &users, &rooms).unwrap();
    assert_eq!(summary.steps, 50_000);
    assert_eq!(file_names(dir.path()), ["chat.csv"]);

    let trace = Trace::read(&path).unwrap();
    assert!(trace.steps.is_sorted_by_key(|step| step.due_ns));
    let named = |step: &Step, users: &[String], rooms: &[String]| {
        let user = users[step.user as usize].clone();
        let room = rooms[step.room as usize].clone();
        (step.due_ns, user, room, step.size)
    };
    let mut expected: Vec<_> = steps
        .iter()
        .map(|step| named(step, &users, &rooms))
        .collect();
    let mut got: Vec<_> = trace
        .steps
        .iter()
        .map(|step| named(step, &trace.users, &trace.rooms))
        .collect();
    expected.sort();
    got.sort();
    assert!(got == expected, "the file has other operations");

    // A recording with another number of threads has the same bytes.
    let again = dir.path().join("again.csv");
    record(&again, &trace.steps, 3, &trace.users, &trace.rooms).unwrap();
    assert!(fs::read(&again).unwrap() == fs::read(&path).unwrap());
}

#[test]
fn steps_become_lines() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("chat.csv");
    let names = ["b, \"c\"", "a"].map(str::to_owned);
    let steps = [
        step(7, Kind::Join, 0, 1, 0),
        step(7, Kind::Send, 0, 1, 77),
        Step {
            due_ns: 7_999,
            latest: true,
            ..step(0, Kind::Read, 1, 0, 20)
        },
        step(2_500_000, Kind::Inbox, 1, NO_ROOM, 50),
        step(3_000_000_000, Kind::CreateRoom, 1, NO_ROOM, 0),
        step(0, Kind::Read, 1, 1, 50),
    ];
    record(&path, &steps, 2, &names, &names).unwrap();
    assert_eq!(
        fs::read_to_string(&path).unwrap(),
        "offset,user,operation,room,size\n\
         0.000000,a,read,a,50\n\
         0.000007,a,read-latest,\"b, \"\"c\"\"\",20\n\
         0.000007,\"b, \"\"c\"\"\",join,a,\n\
         0.000007,\"b, \"\"c\"\"\",send,a,77\n\
         2.500000,a,inbox,,50\n\
         3000.000000,a,create-room,,\n"
    );
}

#[test]
fn a_failed_recording_leaves_no_files() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("chat.csv");
    let nothing = record(&path, &[], 2, &[], &[]).unwrap_err();
    assert_matches!(nothing, RecordError::Nothing { .. });

    let (recording, parts) = Recording::begin(&path, 2).unwrap();
    drop(recording);
    drop(parts);
    assert!(file_names(dir.path()).is_empty());

    let nowhere = dir.path().join("nowhere").join("chat.csv");
    let error = Recording::begin(&nowhere, 1).unwrap_err().to_string();
    assert!(error.contains("nowhere/chat.csv"), "{error}");

    // A directory has the recording's name. This is noticed only at the end.
    fs::create_dir(&path).unwrap();
    let names = ["a".to_owned()];
    let steps = [step(0, Kind::Send, 0, 0, 32)];
    let error = record(&path, &steps, 1, &names, &names).unwrap_err();
    assert_matches!(error, RecordError::Io { .. });
    assert_eq!(file_names(dir.path()), ["chat.csv"]);
}

/// Generates names of any characters. Those that CSV must quote are frequent.
fn names() -> impl Strategy<Value = Vec<String>> {
    let special_pieces = prop::sample::select(vec![
        "\"", ",", "\n", "\r", "\r\n", " ", "\u{feff}", "\0", "#", "é", "🦀", "send",
    ]);
    let pieces = prop_oneof![
        special_pieces.prop_map(str::to_owned),
        any::<char>().prop_map(String::from)
    ];
    let name = prop::collection::vec(pieces, 1..8).prop_map(|pieces| pieces.concat());
    let distinct_names = prop::collection::hash_set(name, 1..6);
    distinct_names.prop_map(|names| names.into_iter().collect())
}

fn steps(users: usize, rooms: usize) -> impl Strategy<Value = Vec<Step>> {
    let kinds = prop::sample::select(vec![
        Kind::Send,
        Kind::Read,
        Kind::Inbox,
        Kind::Join,
        Kind::CreateRoom,
    ]);
    let step = (
        0..30_000_u64,
        kinds,
        0..users,
        0..rooms,
        1..1_000_u32,
        any::<bool>(),
    );
    let step = step.prop_map(|(due_ns, kind, user, room, size, latest)| Step {
        due_ns,
        kind,
        user: u32::try_from(user).unwrap(),
        room: match kind {
            Kind::Inbox | Kind::CreateRoom => NO_ROOM,
            _ => u32::try_from(room).unwrap(),
        },
        size: match kind {
            Kind::Send => 31 + size,
            Kind::Read | Kind::Inbox => size,
            _ => 0,
        },
        latest: kind == Kind::Read && latest,
    });
    prop::collection::vec(step, 1..60)
}

/// A step with names instead of numbers.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct NamedStep {
    due_us: u64,
    user: String,
    kind: Kind,
    room: Option<String>,
    size: u32,
    latest: bool,
}

fn named(steps: &[Step], users: &[String], rooms: &[String]) -> Vec<NamedStep> {
    let with_names = |step: &Step| NamedStep {
        due_us: step.due_ns / 1_000,
        user: users[step.user as usize].clone(),
        kind: step.kind,
        room: match step.room {
            NO_ROOM => None,
            room => Some(rooms[room as usize].clone()),
        },
        size: step.size,
        latest: step.latest,
    };
    let mut named: Vec<NamedStep> = steps.iter().map(with_names).collect();
    named.sort();
    named
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 200,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_recording_can_be_read_and_recorded_again_with_the_same_bytes(
        (users, rooms, steps) in (names(), names()).prop_flat_map(|(users, rooms)| {
            let steps = steps(users.len(), rooms.len());
            (Just(users), Just(rooms), steps)
        }),
        threads in 1..4_usize,
        other_threads in 1..4_usize,
    ) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("chat.csv");
        record(&path, &steps, threads, &users, &rooms).unwrap();
        let trace = Trace::read(&path).unwrap();
        prop_assert_eq!(trace.raised, 0);
        prop_assert_eq!(
            named(&trace.steps, &trace.users, &trace.rooms),
            named(&steps, &users, &rooms)
        );
        let again = dir.path().join("again.csv");
        record(&again, &trace.steps, other_threads, &trace.users, &trace.rooms).unwrap();
        prop_assert_eq!(fs::read(&path).unwrap(), fs::read(&again).unwrap());
    }
}

/// Writes a recording of 5000 users in 400 rooms.
fn write_large_recording(path: &Path, lines: u64) {
    let mut text = String::from(HEADER);
    let mut random = 1_u64;
    for nth in 0..lines {
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        let user = (random >> 33) % 5_000;
        let room = (random >> 40) % 400;
        let offset_us = nth * 1_200;
        let seconds = offset_us / 1_000_000;
        let micros = offset_us % 1_000_000;
        let operation = match (random >> 50) % 10 {
            0 => format!("send,room-{room},128"),
            1..=6 => format!("read,room-{room},50"),
            _ => "inbox,,50".to_owned(),
        };
        writeln!(text, "{seconds}.{micros:06},user-{user},{operation}").unwrap();
    }
    fs::write(path, text).unwrap();
}

#[test]
fn a_recording_of_200_000_lines_is_read_and_recorded_again() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("chat.csv");
    write_large_recording(&path, 200_000);
    let trace = Trace::read(&path).unwrap();
    assert_eq!(trace.steps.len(), 200_000);
    assert_eq!((trace.users.len(), trace.rooms.len()), (5_000, 400));
    let again = dir.path().join("again.csv");
    record(&again, &trace.steps, 4, &trace.users, &trace.rooms).unwrap();
    assert!(fs::read(&again).unwrap() == fs::read(&path).unwrap());
}

/// `cargo test --release --test generator traces -- --ignored --nocapture`
#[test]
#[ignore = "it measures an optimised build"]
fn manual_an_hour_of_chat_is_read_in_seconds() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("chat.csv");
    write_large_recording(&path, 3_000_000);
    let start = Instant::now();
    let trace = Trace::read(&path).unwrap();
    let read = start.elapsed();
    let start = Instant::now();
    let memberships: usize = trace.memberships().iter().map(Vec::len).sum();
    let memberships_time = start.elapsed();
    let start = Instant::now();
    record(
        &dir.path().join("again.csv"),
        &trace.steps,
        2,
        &trace.users,
        &trace.rooms,
    )
    .unwrap();
    let recorded = start.elapsed();
    println!(
        "3 million lines: read in {read:?}, {memberships} memberships in {memberships_time:?}, recorded in {recorded:?}"
    );
    assert!(read.as_secs() < 10, "{read:?}");
}

/// Returns the milliseconds that a replay of messages at these times of a day takes.
fn replay_duration_ms(times: &[&str], busiest_s: Option<u64>) -> u128 {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("chat.csv");
    let rows: Vec<String> = times
        .iter()
        .map(|time| format!("2026-03-01 {time},ada,a,hi\n"))
        .collect();
    fs::write(&path, format!("time,user,room,text\n{}", rows.concat())).unwrap();
    let overrides = Overrides {
        trace: Some(path),
        busiest: busiest_s.map(Duration::from_secs),
        ..Overrides::default()
    };
    let workload = load_workload("chat", &overrides).unwrap();
    let (replay, _) = Scenario::read_and_describe(&workload).unwrap().unwrap();
    Scenario::new(workload, 1, Some(replay))
        .unwrap()
        .length()
        .unwrap()
        .as_millis()
}

#[test]
fn a_replay_lasts_as_long_as_the_period_that_it_covers() {
    let minutes = ["12:00", "12:05", "12:05", "12:09"];
    assert_eq!(replay_duration_ms(&minutes, Some(60)), 60_000);
    assert_eq!(replay_duration_ms(&minutes, Some(10)), 60_000);
    assert_eq!(replay_duration_ms(&minutes, None), 600_000);
    assert_eq!(replay_duration_ms(&["12:00:01", "12:00:01"], None), 1_000);
    let subsecond_times = ["12:00:00", "12:05:00.1", "12:05:00.5"];
    assert_eq!(replay_duration_ms(&subsecond_times, Some(60)), 60_000);
    assert_eq!(replay_duration_ms(&subsecond_times, Some(3_600)), 300_501);
}
