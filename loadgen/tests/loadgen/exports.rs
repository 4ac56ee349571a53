//! Exports of other chats: their columns and times, and their busiest stretch.

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use proptest::prelude::*;
use telegraft_loadgen::jobs;
use telegraft_loadgen::run::Scenario;
use telegraft_loadgen::suite::{self, Overrides};
use telegraft_loadgen::workload::plan::Kind;
use telegraft_loadgen::workload::trace::{Columns, Trace};
use tempfile::TempDir;

/// Writes an export, and returns the options that replay it.
fn options(text: &str, columns: &str, busiest_s: Option<u64>) -> (TempDir, Overrides) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("export.csv");
    fs::write(&path, text).unwrap();
    let overrides = Overrides {
        trace: Some(path),
        columns: (!columns.is_empty()).then(|| columns.parse().unwrap()),
        busiest: busiest_s.map(Duration::from_secs),
        ..Overrides::default()
    };
    (dir, overrides)
}

fn read_with(text: &str, columns: &str, busiest_s: Option<u64>) -> Result<Arc<Trace>, String> {
    let (_dir, overrides) = options(text, columns, busiest_s);
    let workload = suite::load_workload("", &overrides).unwrap();
    let trace = Scenario::read_trace(&workload).map_err(|error| error.to_string())?;
    Ok(trace.unwrap())
}

fn read(text: &str) -> Result<Arc<Trace>, String> {
    read_with(text, "", None)
}

/// Returns each send as `milliseconds user room bytes`.
fn sends(trace: &Trace) -> Vec<String> {
    let sends = trace.steps.iter().map(|step| {
        assert_eq!(step.kind, Kind::Send);
        let (user, room) = (
            &trace.users[step.user as usize],
            &trace.rooms[step.room as usize],
        );
        format!("{} {user} {room} {}", step.due_ns / 1_000_000, step.size)
    });
    sends.collect()
}

/// Returns the microseconds at which rows with these times are due.
fn due_us(column: &str, times: &[&str]) -> Result<Vec<u64>, String> {
    let rows: Vec<String> = times
        .iter()
        .map(|time| format!("\"{time}\",ada\n"))
        .collect();
    let trace = read(&format!("{column},user\n{}", rows.concat()))?;
    Ok(trace.steps.iter().map(|step| step.due_ns / 1_000).collect())
}

#[test]
fn usual_columns_are_found_in_any_order_and_case() {
    let text = "é".repeat(20);
    for head in [
        "text,channel,id,timestamp,user",
        "Body,Room,Id,Time,Author",
        "MESSAGE,CHANNEL,ID,DATE,USERNAME",
        "text,room,thread_ts,ts,user",
        "text,room,html,sent,username",
    ] {
        let trace = read(&format!(
            "{head}\n\"{text}\r\n{text}\",lobby,2,2026-03-01T12:00:02.5Z, bob \n\
             {text},kitchen,1,2026-03-01T12:00:00Z,ada\n"
        ));
        assert_eq!(
            sends(&trace.unwrap()),
            ["0 ada kitchen 40", "2500 bob lobby 81"]
        );
    }
}

#[test]
fn date_beside_time_is_one_time() {
    let rows = "2026-03-01,23:59:59,ada\n2026-03-02,0:01,bob\n";
    for (head, columns) in [
        ("date,time,user", ""),
        ("date,clock,user", "time=clock"),
        ("day,time,user", "date=day"),
    ] {
        let trace = read_with(&format!("{head}\n{rows}"), columns, None).unwrap();
        assert_eq!(trace.steps[1].due_ns, 61_000_000_000, "{head}");
    }
    let whole = read("date,time,user\nMonday,1772366400,ada\nMonday,1772366401,bob\n");
    assert_eq!(whole.unwrap().steps[1].due_ns, 1_000_000_000);
}

#[test]
fn times_count_from_the_earliest() {
    for times in [
        ["2026-03-01T12:00:02.5Z", "2026-03-01T12:00:00Z"],
        ["2026-03-01 12:00:02.500", "2026-03-01 12:00"],
        ["2026-03-01T17:30:02,5+05:30", "2026-03-01T07:00:00-0500"],
        [
            "2026-03-01 12:00:02.5000000+00",
            "2026-03-01 13:00:00 +0100",
        ],
        ["2026-03-01 12:00:02.5 UTC", "1772366400"],
        ["20260301T120002.5Z", "20260301T120000Z"],
        ["2026/03/01 9:00:02.5", "2026/3/1 9:00"],
        ["2026-03-01 1:00:01.5 PM", "2026-03-01 12:59:59"],
        ["1772366402.500100", "1772366400.000100"],
        ["1.7723664025E+09", "1.772366400e9"],
        ["1772366402,5", "1772366400"],
        ["1772366402623", "1772366400123"],
        ["1772366402500000", "1772366400000000000"],
    ] {
        for column in ["time", "offset"] {
            assert_eq!(due_us(column, &times), Ok(vec![0, 2_500_000]), "{times:?}");
        }
    }
}

#[test]
fn an_offset_wins_over_other_times_and_counts_from_zero() {
    let trace = read("ts,sent,offset,user,room\nx,y,1.5,ada,lobby\n").unwrap();
    assert_eq!(sends(&trace), ["1500 ada lobby 128"]);
    let trace = read_with(
        "offset,ts,user,room\n3600,1772366400,ada,lobby\n",
        "time=ts",
        None,
    );
    assert_eq!(sends(&trace.unwrap()), ["0 ada lobby 128"]);
}

#[test]
fn times_that_could_be_misread_are_refused() {
    for (time, reason) in [
        ("03/04/2026 12:00", "can be ambiguous"),
        ("03.04.2026 12:00", "can be ambiguous"),
        ("26-03-04 12:00:00", "can be ambiguous"),
        ("12:00:05", "has no date"),
        ("2026-03-01", "has no time of day"),
        ("2026-02-30 12:00:00", "is no time"),
        ("2026-03-01 12:00:00 CET", "is no time"),
        ("0001-01-01T00:00:00Z", "is not in the years 1980 to 2099"),
        ("1.77237E+12", "may be rounded"),
        // A spreadsheet's days since 1900.
        ("46082.5", "is no Unix time"),
        ("20260301120000", "is no Unix time"),
        ("0", "is no Unix time"),
        ("", "it is empty"),
        (
            "2026-03-01 12:00:00",
            "is a time without a zone, and the first row has a Unix time",
        ),
    ] {
        let error = due_us("Sent", &["1772366400", time]).unwrap_err();
        assert!(error.contains("export.csv:3: column Sent: "), "{error}");
        assert!(error.contains(reason), "{error}");
    }
    let error = due_us("offset", &["5", "1772366400"]).unwrap_err();
    assert!(error.contains("the first row has an offset"), "{error}");
}

#[test]
fn columns_can_be_chosen_and_left_out() {
    let text = "Export of March\nCreated At,who,user,room_id,room,size,words\n\
                1772366400,ada,U1,R1,lobby,900,hello\n";
    for (columns, send) in [
        ("time=created_at", "0 U1 lobby 900"),
        ("Time = Created At, user=who, room=room_id", "0 ada R1 900"),
        ("time=created_at,text=words", "0 U1 lobby 32"),
        ("time=created_at,room=,size=", "0 U1 (no room) 128"),
        ("time=created_at,user=room", "0 lobby (no room) 900"),
    ] {
        assert_eq!(sends(&read_with(text, columns, None).unwrap()), [send]);
    }
    for (columns, reason) in [
        ("created", "is not MEANING=NAME"),
        ("when=created", "there are offset, date, time, user,"),
        ("time=a,time=b", "time is given twice"),
    ] {
        let error = columns.parse::<Columns>().unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn one_refusal_names_every_problem_of_the_columns() {
    for (head, columns, expected) in [
        (
            "created,who",
            "",
            "no column has the time: name it with --columns time=NAME; no column has the user: name \
             it with --columns user=NAME. The columns are: created, who",
        ),
        (
            "Date,ts,user,author",
            "",
            "both \"Date\" and \"ts\" could be the time: choose one, as with --columns time=date; both \
             \"user\" and \"author\" could be the user: choose one, as with --columns user=user. The \
             columns are: Date, ts, user, author",
        ),
        (
            "ts,user,\u{1b}[31m",
            "room=place",
            "there is no column \"place\" for the room. The columns are: ts, user, \u{fffd}[31m",
        ),
    ] {
        let error = read_with(&format!("{head}\n"), columns, None).unwrap_err();
        assert_eq!(error.split_once("export.csv:1: ").unwrap().1, expected);
    }
}

const MONTHS: &str = "id,sent,username,room,text
1,2026-01-05T09:00:00Z,eve,attic,Happy new year
2,2026-03-01T12:09:59Z,bob,lobby,Then we agree that the meeting is on Thursday
3,2026-03-01T12:00:00Z,ada,lobby,Good morning
4,,,lobby,bob has joined
5,2026-03-01T12:05:00Z,ada,kitchen,There is cake in the kitchen for all who want some
6,2026-03-01T12:15:00Z,eve,attic,Too late
";

#[test]
fn the_busiest_stretch_has_only_its_own_users_and_rooms() {
    let trace = read_with(MONTHS, "", Some(600)).unwrap();
    assert_eq!(
        sends(&trace),
        [
            "0 ada lobby 32",
            "300000 ada kitchen 50",
            "599000 bob lobby 45"
        ]
    );
    assert_eq!(
        (trace.users.len(), trace.rooms.len(), trace.raised),
        (2, 2, 1)
    );
}

#[test]
fn the_explanation_says_what_was_understood() {
    let (_dir, overrides) = options(MONTHS, "", Some(600));
    let suite = suite::load_alone("", &overrides).unwrap();
    let text = jobs::explain(&suite, &overrides).unwrap();
    assert_eq!(
        text.split_once("What the file has\n").unwrap().1,
        "  Columns: time=sent, user=username, room=room, text=text.
  Ignored columns: id.
  Every row is a send.
  Skipped: 1 row without a user, first in line 5.
  The recording has 5 operations of 3 users in 3 rooms.
  They span 55.1 days, from 2026-01-05 09:00:00 UTC to 2026-03-01 12:15:00 UTC.
  Only its busiest stretch of 10m is replayed. That has 3 operations of 2 users in 2 rooms.
  They span 10.0 minutes, from 2026-03-01 12:00:00 UTC to 2026-03-01 12:09:59 UTC.
  The median message has 45 bytes.
  Raised to 32 bytes, which an id needs: 1 message.
"
    );
}

#[test]
fn a_workload_chooses_columns_a_stretch_and_a_default_size() {
    let (dir, _) = options(&MONTHS.replace("sent", "Sent On"), "", None);
    let path = dir.path().join("march.toml");
    let text = "message_bytes = 500\n[arrival]\nmodel = \"trace\"\nfile = \"export.csv\"\n\
                columns = { time = \"Sent On\", text = \"\" }\nbusiest = \"5m\"\n";
    fs::write(&path, text).unwrap();
    let load = || suite::load(path.to_str().unwrap(), &Overrides::default()).unwrap();
    let suite = load();
    let trace = Scenario::read_trace(&suite.workloads[0]).unwrap().unwrap();
    assert_eq!(sends(&trace), ["0 ada kitchen 500", "299000 bob lobby 500"]);

    fs::write(&path, suite::resolved_text(&suite, "0badcafe")).unwrap();
    assert_eq!(load(), suite);
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 64,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn no_stretch_has_more_operations_than_the_busiest(
        offsets in prop::collection::vec(0..60_u64, 1..40),
        length in 1..70_u64,
    ) {
        let rows: Vec<String> = offsets.iter().map(|at| format!("{at},u{at},r,40\n")).collect();
        let text = format!("offset,user,room,size\n{}", rows.concat());
        let trace = read_with(&text, "", Some(length)).unwrap();
        let within = |from: u64| offsets.iter().filter(|at| (from..from + length).contains(at)).count();
        prop_assert_eq!(Some(trace.steps.len()), (0..60).map(within).max());
        prop_assert_eq!(trace.steps[0].due_ns, 0);
    }
}
