//! Tests replaying the exports of other chat services: columns, time formats, and the busiest
//! window.

use std::fs;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use proptest::prelude::*;
use telegraft_formats::suite;
use telegraft_formats::suite::{JobOptions, Overrides};
use telegraft_formats::workload::trace::{Columns, DateOrder, Trace};
use telegraft_formats::workload::{Kind, Workload};
use telegraft_generator::plan::Scenario;
use telegraft_loadgen::jobs;
use telegraft_test_support::has_program;
use tempfile::TempDir;

/// Writes an export, and returns the options that replay it.
fn write_export(text: &str, columns: &str, busiest_s: Option<u64>) -> (TempDir, Overrides) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("export.csv");
    fs::write(&path, text).unwrap();
    let overrides = Overrides {
        trace: Some(path),
        columns: if columns.is_empty() {
            None
        } else {
            Some(columns.parse().unwrap())
        },
        busiest: busiest_s.map(Duration::from_secs),
        ..Overrides::default()
    };
    (dir, overrides)
}

fn read_trace(workload: &Workload) -> Result<Arc<Trace>, String> {
    let read = Scenario::read_and_describe(workload).map_err(|error| error.to_string())?;
    let (replay, _description) = read.unwrap();
    Ok(replay.trace)
}

fn read_with(text: &str, columns: &str, busiest_s: Option<u64>) -> Result<Arc<Trace>, String> {
    let (_dir, overrides) = write_export(text, columns, busiest_s);
    let workload = suite::load_workload("", &overrides).unwrap();
    read_trace(&workload)
}

fn read(text: &str) -> Result<Arc<Trace>, String> {
    read_with(text, "", None)
}

/// Returns each send as `milliseconds user room bytes`.
fn sends(trace: &Trace) -> Vec<String> {
    let sends = trace.steps.iter().map(|step| {
        assert_eq!(step.kind, Kind::Send);
        let user = &trace.users[step.user as usize];
        let room = &trace.rooms[step.room as usize];
        format!("{} {user} {room} {}", step.due_ns / 1_000_000, step.size)
    });
    sends.collect()
}

/// Returns the scheduled times of rows with these timestamps, in microseconds.
fn due_us(column: &str, times: &[&str]) -> Result<Vec<u64>, String> {
    let rows: Vec<String> = times
        .iter()
        .map(|time| format!("\"{time}\",ada\n"))
        .collect();
    let trace = read(&format!("{column},user\n{}", rows.concat()))?;
    Ok(trace.steps.iter().map(|step| step.due_ns / 1_000).collect())
}

#[test]
fn common_column_names_are_found_in_any_order_and_case() {
    let text = "é".repeat(20);
    for header in [
        "text,channel,id,timestamp,user",
        "Body,Room,Id,Time,Author",
        "MESSAGE,CHANNEL,ID,DATE,USERNAME",
        "text,room,thread_ts,ts,user",
        "text,room,html,sent,username",
    ] {
        let trace = read(&format!(
            "{header}\n\"{text}\r\n{text}\",lobby,2,2026-03-01T12:00:02.5Z, bob \n\
             {text},kitchen,1,2026-03-01T12:00:00Z,ada\n"
        ));
        assert_eq!(
            sends(&trace.unwrap()),
            ["0 ada kitchen 40", "2500 bob lobby 81"]
        );
    }
}

#[test]
fn a_column_that_may_be_the_room_needs_a_choice() {
    for (column, option) in [
        ("Channel Name", "room=channel_name"),
        ("roomId", "room=roomid"),
    ] {
        let text = format!("ts,user,{column}\n1772366400,ada,lobby\n1772366401,ada,kitchen\n");
        let error = read(&text).unwrap_err();
        assert!(error.contains(&format!("--columns {option},")), "{error}");
        let rooms = |columns| read_with(&text, columns, None).unwrap().rooms.len();
        assert_eq!([rooms(option), rooms("room=")], [2, 1]);
    }
    let with_room = read("ts,user,room,channel_name\n1772366400,ada,7,lobby\n");
    assert_eq!(with_room.unwrap().rooms, ["7"]);
}

#[test]
fn separate_date_and_time_columns_are_combined() {
    let rows = "2026-03-01,23:59:59,ada\n2026-03-02,0:01,bob\n";
    for (header, columns) in [
        ("date,time,user", ""),
        ("date,clock,user", "time=clock"),
        ("day,time,user", "date=day"),
    ] {
        let trace = read_with(&format!("{header}\n{rows}"), columns, None).unwrap();
        assert_eq!(trace.steps[1].due_ns, 61_000_000_000, "{header}");
    }
    let unix_times = read("date,time,user\nMonday,1772366400,ada\nMonday,1772366401,bob\n");
    assert_eq!(unix_times.unwrap().steps[1].due_ns, 1_000_000_000);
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

/// Returns the time span of an export, as `--explain` prints it.
fn span(text: &str, order: Option<DateOrder>) -> Result<String, String> {
    let (_dir, mut overrides) = write_export(text, "", Some(600));
    overrides.columns = order.map(|order| Columns::default().with_date_order(order));
    let suite = suite::load_alone("", &overrides).unwrap();
    let text = jobs::explain(&suite, &overrides).map_err(|error| error.to_string())?;
    let line = text.lines().find(|line| line.contains("They span"));
    let (_, span) = line.unwrap().split_once(", from ").unwrap();
    Ok(span.to_owned())
}

fn span_of_times(times: &[&str], order: Option<DateOrder>) -> Result<String, String> {
    let rows = times.iter().map(|time| format!("{time}\tada\n"));
    span(&format!("time\tuser\n{}", rows.collect::<String>()), order)
}

#[test]
fn default_time_formats_of_common_programs_are_parsed() {
    for time in [
        "2025-04-02 20:35:01.5 +0200 CEST",
        "2025-04-02 21:35:01 +0300 +03 m=+0.000012",
        "Wed Apr 02 2025 20:35:01 GMT+0200 (Central European Summer Time)",
        "Wed Apr 02 2025 20:35:01 GMT+0200 (Mitteleuropäische Sommerzeit)",
        "Wed Apr  2 18:35:01 UTC 2025",
        "Wed Apr  2 06:35:01 PM UTC 2025",
        "Wed  2 Apr 18:35:01 GMT 2025",
        "Wed Apr 02 18:35:01 +0000 2025",
        "Wed Apr 2 13:35:01 2025 -0500",
        "2025/04/03 12:05:01 AM GMT+5:30",
        "2025/04/02 3:05:01 PM GMT-3:30",
        "2025/04/02 3:05:01 PM UTC−03:30",
    ] {
        let expected = "2025-04-02 18:35:01 UTC to 2025-04-02 18:35:01 UTC.";
        assert_eq!(
            span_of_times(&[time], None).as_deref(),
            Ok(expected),
            "{time}"
        );
    }
    for time in [
        "Wed Apr  2 18:35:01 CST 2025",
        "Wed Apr  2 18:35:01 UTC",
        "2025-04-02 8:35 +0200 PM",
        "2025/04/02 8:35 GMT+5:3",
    ] {
        let error = span_of_times(&[time], None).unwrap_err();
        assert!(error.contains("is not a time"), "{error}");
    }
}

#[test]
fn offsets_may_be_negative() {
    assert_eq!(due_us("offset", &["3", "-12.5"]), Ok(vec![0, 15_500_000]));
    let found = span("offset,user\n3,ada\n-12.5,bob\n", None);
    assert_eq!(found.unwrap(), "offset -12.5 to offset 3.");
}

#[test]
fn possible_dotnet_ticks_are_rejected_unless_another_row_rules_them_out() {
    let error = due_us("time", &["638800869010000000", "638800869610000000"]).unwrap_err();
    let expected = ":2: column time: 638800869010000000 may be .NET ticks";
    assert!(error.contains(expected), "{error}");
    let error = due_us("time", &["1744490103", "638800869010000000"]).unwrap_err();
    assert!(error.contains("may be .NET ticks"), "{error}");
    let nanoseconds = due_us("time", &["660000000000000000", "670000000000000000"]);
    assert_eq!(nanoseconds, Ok(vec![0, 10_000_000_000_000]));
}

/// Runs the command that follows `title` in the manual on these files, and returns the sends of its
/// export.
fn convert_as_documented(title: &str, files: &[(&str, &str)]) -> Vec<String> {
    let manual = fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../docs/reference/replay.md"
    ))
    .unwrap();
    let (_, section) = manual.split_once(&format!("\n{title}")).unwrap();
    let command = section
        .split("```")
        .nth(1)
        .unwrap()
        .trim_start_matches("sh");
    let dir = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = dir.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    let status = Command::new("sh")
        .args(["-ec", command])
        .current_dir(&dir)
        .status();
    assert!(status.unwrap().success(), "{command}");
    let export = fs::read_to_string(dir.path().join("export.csv")).unwrap();
    sends(&read(&export).unwrap())
}

#[test]
fn the_documented_commands_keep_all_messages_and_no_notices() {
    if !has_program("jq") {
        return;
    }
    let general = r#"[{"ts": "1772366400.0", "user": "ada", "text": "hi"},
        {"ts": "1772366401.0", "user": "bob", "subtype": "channel_join", "text": "bob has joined"}]"#;
    let news =
        r#"[{"ts": "1772366402.0", "bot_id": "bot", "subtype": "bot_message", "text": "hi"}]"#;
    let days = [
        ("general/2026-03-01.json", general),
        ("news/2026-03-01.json", news),
    ];
    assert_eq!(
        convert_as_documented("Slack, ", &days),
        ["0 ada general 32", "2000 bot news 32"]
    );

    let channel = r#"{"channel": {"id": "7"}, "messages": [
        {"type": "GuildMemberJoin", "timestamp": "2026-03-01T12:00:00Z", "author": {"id": "bob"}, "content": "Joined"},
        {"type": "Reply", "timestamp": "2026-03-01T12:00:01Z", "author": {"id": "ada"}, "content": "hi"}]}"#;
    assert_eq!(
        convert_as_documented("Discord, ", &[("7.json", channel)]),
        ["0 ada 7 32"]
    );

    let chat = |id| {
        format!(
            r#"{{"id": {id}, "messages": [{{"date_unixtime": "177236640{id}", "from_id": "ada", "text": "hi"}}]}}"#
        )
    };
    let all = format!(
        r#"{{"chats": {{"list": [{}]}}, "left_chats": {{"list": [{}]}}}}"#,
        chat(1),
        chat(2)
    );
    assert_eq!(
        convert_as_documented("Telegram ", &[("result.json", &all)]),
        ["0 ada 1 32", "1000 ada 2 32"]
    );
    assert_eq!(
        convert_as_documented("Telegram ", &[("result.json", &chat(1))]),
        ["0 ada 1 32"]
    );
}

#[test]
fn a_later_row_settles_the_order_of_day_and_month() {
    let expected = "2025-04-02 00:05:00 to 2025-04-30 13:12:00.";
    for rows in [
        ["2025-04-02|12:05\u{202f}AM", "2025-04-30|1:12\u{202f}PM"],
        ["4/2/25|12:05 AM", "4/30/25|1:12PM"],
        ["02/04/2025|00:05", "30/04/2025|13:12"],
        ["2/4/2025|12:05 a.\u{a0}m.", "30/4/2025|1:12 p.\u{a0}m."],
        ["\u{200e}[02.04.2025|00:05:00]", "[30.04.2025|13:12:00]"],
        ["02/04/2025|00.05", "30/04/2025|13.12"],
        ["2.4.2025|0.05.00", "30.4.2025|13.12.00"],
        ["2025. 04. 02.|0:05", "2025. 04. 30.|13:12"],
        ["Wed, 2 Apr 2025|00:05", "Wednesday, 30 April 2025|13:12"],
        ["02-Apr-2025|12:05 AM", "30-Apr-2025|01:12 PM"],
        ["2 APRIL 2025|0:05", "30-Apr-2025|01:12 pm"],
        ["Apr. 2, 2025|12:05 am", "April 30, 2025|1:12 p.m."],
    ] {
        for joiner in [" ", ", ", " at ", " à ", " klo ", " - "] {
            let times = rows.map(|row| row.replace('|', joiner));
            let found = span_of_times(&[&times[0], &times[1]], None);
            assert_eq!(found.as_deref(), Ok(expected), "{times:?}");
        }
        let text = format!("date|time|user\n{}|ada\n{}|bob\n", rows[0], rows[1]);
        let found = span(&text.replace('|', "\t"), None);
        assert_eq!(found.as_deref(), Ok(expected), "{rows:?}");
    }
    let zones = span_of_times(&["4/2/25 0:30 UTC+03:00", "4/30/25 23:30 -0100"], None);
    let hours = span_of_times(&["4/2/25 0:30 UTC+3", "4/30/25 23:30 GMT-1"], None);
    assert_eq!(hours, zones);
    let expected = "2025-04-01 21:30:00 UTC to 2025-05-01 00:30:00 UTC.";
    assert_eq!(zones.unwrap(), expected);
}

#[test]
fn a_skipped_row_settles_the_order_and_is_never_an_error() {
    let rows = "time,user\n3/4/2026 9:00,ada\n3/20/2026 9:00,\nnever,\n";
    assert!(span(rows, None).unwrap().starts_with("2026-03-04 "));
    let error = span(&format!("{rows}20/3/2026 9:00,\n"), None).unwrap_err();
    assert!(error.contains("is ambiguous"), "{error}");
    let iso = span(&rows.replace("3/4/2026", "2026-04-03"), None);
    assert!(iso.unwrap().starts_with("2026-04-03 "));
    let footer = "time,user\n28.01.24 9:00,ada\n29.01.24 9:00,ada\n2024-02-01 9:00,\n";
    assert!(span(footer, None).unwrap_err().contains("is ambiguous"));
}

#[test]
fn ambiguous_dates_need_the_date_order_option() {
    let times = ["03/04/05 12:00", "03/04/06 12:00"];
    let error = span_of_times(&times, None).unwrap_err();
    assert_eq!(
        error.split_once("export.csv:").unwrap().1,
        "2: column time: the date of \"03/04/05 12:00\" is ambiguous, and no other row shows the order: choose \
         --date-order dmy (day, month, year) or --date-order mdy (month, day, year) or --date-order ymd (year, month, \
         day)"
    );
    for (order, first) in [
        (DateOrder::Dmy, "2005-04-03 "),
        (DateOrder::Mdy, "2005-03-04 "),
        (DateOrder::Ymd, "2003-04-05 "),
    ] {
        assert!(
            span_of_times(&times, Some(order))
                .unwrap()
                .starts_with(first)
        );
    }
    for (times, reason) in [
        (["01/01/2026 9:00", "03.04.2026 9:00"], "is ambiguous"),
        // The year may be first.
        (["25-03-13 9:00", "25-03-14 9:00"], "or --date-order ymd"),
        (["24-12-31 9:00", "25-01-01 9:00"], "or --date-order ymd"),
        (["13/03/2026 9:00", "03/14/2026 9:00"], "than line 2"),
        // A spreadsheet has converted the dates that it could read month first.
        (["2026-12-03 9:00", "13/03/2026 9:00"], "than line 2"),
        (["2024-12-03 9:00", "13/03/24 9:00"], "than line 2"),
        (["13/03/24 9:00", "2024-12-03T09:00:00"], "than line 2"),
        (["2026-03-01 9:00", "2026-061 12:00"], "is not a time"),
    ] {
        let error = span_of_times(&times, None).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
    let error = span_of_times(&["13/03/2026 9:00"], Some(DateOrder::Mdy)).unwrap_err();
    assert!(error.contains("does not fit --date-order mdy"), "{error}");
    let same_in_both_orders = span_of_times(&["01/01/2026 9:00", "02/02/2026 9:00"], None);
    assert_eq!(
        same_in_both_orders.unwrap(),
        "2026-01-01 09:00:00 to 2026-02-02 09:00:00."
    );
}

#[test]
fn a_year_of_two_digits_needs_the_order_if_that_changes_the_replay() {
    let two_days = ["28.01.24 9:00", "29.01.24 9:00"];
    let error = span_of_times(&two_days, None).unwrap_err();
    assert!(
        error.contains("--date-order dmy") && error.contains("--date-order ymd"),
        "{error}"
    );
    let days = span_of_times(&two_days, Some(DateOrder::Dmy)).unwrap();
    assert!(days.starts_with("2024-01-28 "), "{days}");
    let one_day = span_of_times(&["28.01.24 9:00", "28.01.24 9:05"], None);
    assert_eq!(
        one_day.unwrap(),
        "2024-01-28 09:00:00 to 2024-01-28 09:05:00."
    );
}

#[test]
fn the_order_of_dates_replaces_a_workloads_order_and_keeps_its_columns() {
    let (dir, _) = write_export("at,user\n1/2/2026 9:00,ada\n1/3/2026 9:00,bob\n", "", None);
    let path = dir.path().join("days.toml");
    let text = "[arrival]\nmodel = 'trace'\nfile = 'export.csv'\ncolumns.time = 'at'\ndate_order = 'mdy'\n";
    fs::write(&path, text).unwrap();
    let load = |columns| {
        let overrides = Overrides {
            columns,
            ..Overrides::default()
        };
        suite::open(path.to_str().unwrap(), &overrides)
            .unwrap()
            .suite
    };
    let days = |columns| {
        let trace = read_trace(&load(columns).workloads[0]);
        Duration::from_nanos(trace.unwrap().steps[1].due_ns).as_secs() / 86_400
    };
    assert_eq!(days(None), 1);
    assert_eq!(days(Some("time=at,room=".parse().unwrap())), 1);
    let day_first = Some(Columns::default().with_date_order(DateOrder::Dmy));
    assert_eq!(days(day_first.clone()), 28);

    let suite = load(day_first);
    fs::write(
        &path,
        suite::stored_text(&suite, &JobOptions::default(), "0badcafe"),
    )
    .unwrap();
    assert_eq!(load(None), suite);
}

#[test]
fn columns_without_a_date_order_serialize_as_before_for_the_config_hash() {
    let columns: Columns = "time=at,room=".parse().unwrap();
    let json = serde_json::to_string(&columns).unwrap();
    assert_eq!(json, r#"{"Time":"at","Room":""}"#);
}

#[test]
fn the_error_names_the_format_of_a_file_that_is_not_csv() {
    let utf16 = "\u{feff}[{\"ts\": 1}]".encode_utf16();
    let utf16: Vec<u8> = utf16.flat_map(u16::to_le_bytes).collect();
    for (bytes, file_type) in [
        (
            &b"{\n \"messages\": [\n  {\"user\": \"ada\"}\n ]\n}"[..],
            "JSON",
        ),
        (
            b"{\"ts\":1,\"user\":\"a\"}\n{\"ts\":2,\"user\":\"b\"}\n",
            "JSON",
        ),
        (&utf16, "JSON"),
        (
            b"PK\x03\x04\0\0chat.csvid,ts,user\n1,1772366400,a\n",
            "a ZIP archive",
        ),
        (b"\x1f\x8b\x08\0\0", "compressed with gzip"),
        (b"<!DOCTYPE html>\n<html>", "HTML"),
        (b"4/30/25, 1:12 PM - Ada: hi\n", "a chat as plain text"),
        (b"[30.04.25, 13:12:00] Ada: hi\n", "a chat as plain text"),
    ] {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, bytes).unwrap();
        let error = Trace::read(file.path()).unwrap_err().to_string();
        assert!(error.contains(&format!(":1: it is {file_type}")), "{error}");
    }
    let titled = read("{\"version\": 2}\nts,user\n1772366400,ada\n");
    assert_eq!(titled.unwrap().users, ["ada"]);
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
        ("13/13/2026 12:00", "is not a time"),
        ("3/25 12.10.45", "is not a time"),
        ("25 Mai 2026 12:00", "is not a time"),
        ("2026-03-01 18.3", "is not a time"),
        ("2026-03-01 13:00 PM", "is not a time"),
        ("2026-03-01 1:00 nachm.", "is not a time"),
        ("2026-03-01 下午1:00", "is not a time"),
        ("25.03.2026", "has no time of day"),
        ("12:00:05", "has no date"),
        ("2026-03-01", "has no time of day"),
        ("2026-02-30 12:00:00", "is not a time"),
        ("2026-03-01 12:00:00 CET", "is not a time"),
        ("0001-01-01T00:00:00Z", "is not in the years 1980 to 2099"),
        ("1.77237E+12", "may be rounded"),
        // A spreadsheet's days since 1900.
        ("46082.5", "is not a Unix time"),
        ("20260301120000", "is not a Unix time"),
        ("0", "is not a Unix time"),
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
        ("time=created_at,user=room,room=", "0 lobby (no room) 900"),
    ] {
        assert_eq!(sends(&read_with(text, columns, None).unwrap()), [send]);
    }
    for (columns, reason) in [
        ("created", "is not MEANING=NAME"),
        ("when=created", "use one of offset, date, time, user,"),
        ("time=a,time=b", "time is given twice"),
    ] {
        let error = columns.parse::<Columns>().unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn one_error_lists_all_column_problems() {
    for (header, columns, expected) in [
        (
            "created,who",
            "",
            "no column has the time: name it with --columns time=NAME; no column has the user: name \
             it with --columns user=NAME. The columns are: created, who",
        ),
        (
            "Date,ts,user,author",
            "",
            "both \"Date\" and \"ts\" could be the time: choose one, for example with --columns time=date; both \"user\" \
             and \"author\" could be the user: choose one, for example with --columns user=user. The columns are: Date, \
             ts, user, author",
        ),
        (
            "ts,user,\u{1b}[31m",
            "room=place",
            "there is no column \"place\" for the room. The columns are: ts, user, \u{fffd}[31m",
        ),
    ] {
        let error = read_with(&format!("{header}\n"), columns, None).unwrap_err();
        assert_eq!(error.split_once("export.csv:1: ").unwrap().1, expected);
    }
}

const LONG_EXPORT: &str = "id,sent,username,room,text
1,2026-01-05T09:00:00Z,eve,attic,Happy new year
2,2026-03-01T12:09:59Z,bob,lobby,Then we agree that the meeting is on Thursday
3,2026-03-01T12:00:00Z,ada,lobby,Good morning
4,,,lobby,bob has joined
5,2026-03-01T12:05:00Z,ada,kitchen,There is cake in the kitchen for all who want some
6,2026-03-01T12:15:00Z,eve,attic,Too late
";

#[test]
fn the_busiest_window_has_only_its_own_users_and_rooms() {
    let trace = read_with(LONG_EXPORT, "", Some(600)).unwrap();
    assert_eq!(
        sends(&trace),
        [
            "0 ada lobby 32",
            "300000 ada kitchen 50",
            "599000 bob lobby 45"
        ]
    );
    assert_eq!(trace.users.len(), 2);
    assert_eq!(trace.rooms.len(), 2);
    assert_eq!(trace.raised, 1, "one message is padded to fit its id");
}

#[test]
fn explain_describes_the_columns_rows_and_window_of_an_export() {
    let (_dir, overrides) = write_export(LONG_EXPORT, "", Some(600));
    let suite = suite::load_alone("", &overrides).unwrap();
    let text = jobs::explain(&suite, &overrides).unwrap();
    assert_eq!(
        text.split_once("Recording\n").unwrap().1,
        "  Columns: time=sent, user=username, room=room, text=text.
  Ignored columns: id.
  Every row is a send.
  Skipped: 1 row without a user, first in line 5.
  The recording has 5 operations of 3 users in 3 rooms.
  They span 55.1 days, from 2026-01-05 09:00:00 UTC to 2026-03-01 12:15:00 UTC.
  Only its busiest window of 10m is replayed. That has 3 operations of 2 users in 2 rooms.
  They span 10.0 minutes, from 2026-03-01 12:00:00 UTC to 2026-03-01 12:09:59 UTC.
  It has no set-up file, so its rooms start empty.
  The median message has 45 bytes.
  Padded to 32 bytes to fit an id: 1 message.
"
    );
}

#[test]
fn a_workload_chooses_columns_a_window_and_a_default_size() {
    let (dir, _) = write_export(&LONG_EXPORT.replace("sent", "Sent On"), "", None);
    let path = dir.path().join("march.toml");
    let text = "message_bytes = 500\n[arrival]\nmodel = \"trace\"\nfile = \"export.csv\"\n\
                columns = { time = \"Sent On\", text = \"\" }\nbusiest = \"5m\"\n";
    fs::write(&path, text).unwrap();
    let load = || {
        suite::open(path.to_str().unwrap(), &Overrides::default())
            .unwrap()
            .suite
    };
    let suite = load();
    let trace = read_trace(&suite.workloads[0]).unwrap();
    assert_eq!(sends(&trace), ["0 ada kitchen 500", "299000 bob lobby 500"]);

    fs::write(
        &path,
        suite::stored_text(&suite, &JobOptions::default(), "0badcafe"),
    )
    .unwrap();
    assert_eq!(load(), suite);
}

/// Returns an export with `per_time` rows at each of the `times`. Each row has a user of its own.
fn tied_export(column: &str, times: &[u64], per_time: usize) -> String {
    let mut text = format!("{column},user,room,size\n");
    for time in times {
        for nth in 0..per_time {
            text += &format!("{},{time}-{nth},lobby,40\n", 1_772_366_400 + time);
        }
    }
    text
}

#[test]
fn rows_that_share_a_second_or_minute_are_spread_evenly_and_in_order() {
    for unit_s in [1, 60] {
        let text = tied_export("time", &[0, unit_s, 3 * unit_s], 1_000);
        let trace = read(&text).unwrap();
        assert_eq!(trace, read(&text).unwrap());
        assert!(trace.steps.is_sorted_by_key(|step| step.due_ns));
        assert!(trace.steps.iter().map(|step| step.user).eq(0..3_000));
        let mut per_quarter = [0_u32; 16];
        for step in &trace.steps {
            per_quarter[(step.due_ns / (unit_s * 250_000_000)) as usize] += 1;
        }
        let per_unit = per_quarter.chunks(4).map(|unit| unit.iter().sum::<u32>());
        assert!(per_unit.eq([1_000, 1_000, 0, 1_000]), "{per_quarter:?}");
        // A quarter's count is binomial, with a standard deviation of 14.
        let is_likely = |count: &u32| *count == 0 || count.abs_diff(250) < 56;
        assert!(per_quarter.iter().all(is_likely), "{per_quarter:?}");
    }
}

#[test]
fn the_busiest_window_is_chosen_before_its_rows_are_spread() {
    let mut text = tied_export("time", &[1, 2, 5], 2_000);
    text += "1772366403,late,lobby,40\n";
    let (_dir, mut overrides) = write_export(&text, "", Some(2));
    overrides.speed = Some(4.0);
    let workload = suite::load_workload("", &overrides).unwrap();
    let (replay, text) = Scenario::read_and_describe(&workload).unwrap().unwrap();
    assert!(text.contains("that share one are spread over it"), "{text}");
    let scenario = Scenario::new(workload, 1, Some(replay)).unwrap();
    let users = &scenario.trace().unwrap().users;
    assert_eq!((&*users[0], &*users[3_999]), ("1-0", "2-1999"));
    let length = Duration::from_millis(500);
    assert_eq!(scenario.length(), Some(length));
    let timeline = scenario.timeline(1, Duration::ZERO, length).unwrap();
    assert_eq!(timeline.count(), 4_000);
}

fn scenario_of(text: &str) -> Scenario {
    let (_dir, overrides) = write_export(text, "", None);
    let workload = suite::load_workload("", &overrides).unwrap();
    let (replay, _) = Scenario::read_and_describe(&workload).unwrap().unwrap();
    Scenario::new(workload, 1, Some(replay)).unwrap()
}

#[test]
fn the_first_spread_row_moves_to_the_start_only_if_a_run_would_have_none() {
    let scenario = scenario_of(&tied_export("time", &[0, 60], 3));
    let schedule = |length| -> Vec<(u64, u32)> {
        let timeline = scenario.timeline(1, Duration::ZERO, length).unwrap();
        timeline.map(|step| (step.due_ns, step.user)).collect()
    };
    let first_ns = scenario.trace().unwrap().steps[0].due_ns;
    let until_first = Duration::from_nanos(first_ns);
    let short = Duration::from_millis(100);
    assert!(short < until_first);
    assert_eq!(schedule(short), [(0, 0)]);
    assert_eq!(scenario.offered_per_s(Duration::ZERO, short), Some(10.0));
    assert_eq!(schedule(until_first), [(0, 0)]);
    assert_eq!(
        schedule(Duration::from_nanos(first_ns + 1)),
        [(first_ns, 0)]
    );

    let exact = scenario_of("offset,user\n5,ada\n5,bob\n");
    assert_eq!(exact.timeline(1, Duration::ZERO, short).unwrap().count(), 0);
}

#[test]
fn whole_offsets_do_not_lengthen_a_replay() {
    let scenario = scenario_of("offset,user\n0,ada\n0,bob\n60,ada\n");
    assert_eq!(scenario.length(), Some(Duration::from_millis(60_001)));
}

#[test]
fn offsets_and_finer_times_are_not_spread() {
    let times = ["1772366401", "1772366401", "1772366402"];
    assert_eq!(due_us("offset", &times), Ok(vec![0, 0, 1_000_000]));
    assert_eq!(due_us("offset", &["1", "1"]), Ok(vec![1_000_000; 2]));
    let times = ["1772366401", "1772366401", "1772366402.5"];
    assert_eq!(due_us("time", &times), Ok(vec![0, 0, 1_500_000]));
}

/// Reads a recording with this set-up file.
fn with_set_up(rows: &str, set_up: &str) -> Result<Scenario, String> {
    let text = format!("offset,user,operation,room,size\n{rows}");
    let (dir, overrides) = write_export(&text, "", None);
    fs::write(dir.path().join("export.csv.setup.json"), set_up).unwrap();
    let workload = suite::load_workload("", &overrides).unwrap();
    let read = Scenario::read_and_describe(&workload).map_err(|error| error.to_string())?;
    Ok(Scenario::new(workload, 1, read.map(|(replay, _)| replay)).unwrap())
}

const SET_UP: &str = r#"{"prefill": 7, "prefill_bytes": 50, "users": ["ada", "bob"],
    "rooms": [{"name": "idle", "members": [1]}, {"name": "lobby", "members": [0]}]}"#;

#[test]
fn a_set_up_is_matched_by_names() {
    let rows = "0,eve,send,attic,40\n1,bob,send,lobby,40\n";
    let scenario = with_set_up(rows, SET_UP).unwrap();
    let trace = scenario.trace().unwrap();
    assert_eq!(sends(trace), ["0 eve attic 40", "1000 bob lobby 40"]);
    assert_eq!(trace.users, ["ada", "bob", "eve"]);
    assert_eq!(trace.rooms, ["idle", "lobby", "attic"]);
    let people = scenario.people();
    let members = [0, 1, 2].map(|room| people.members_of(room));
    assert_eq!(members, [&[1][..], &[0, 1], &[2]]);
    assert_eq!((people.prefill(), scenario.prefill_bytes()), (7, 50));
}

#[test]
fn a_damaged_set_up_is_refused_with_its_cause() {
    for (right, wrong, why) in [
        ("]}]}", "]}", "EOF while parsing a list at line 2"),
        ("\"users\"", "\"user\"", "missing field `users`"),
        ("7", "100001", "prefill is above 100000"),
        ("50", "5", "prefill_bytes is not from 32"),
        ("bob", "ada", "lists the user \"ada\" twice"),
        ("[1]", "[2]", "member 2 of the room \"idle\""),
    ] {
        let error = with_set_up("0,ada,inbox,,\n", &SET_UP.replace(right, wrong)).unwrap_err();
        for part in ["export.csv.setup.json", why, "delete this file"] {
            assert!(error.contains(part), "{error}");
        }
    }
}

#[test]
fn recorded_names_stay_text_distinct_and_readable() {
    let longest = "=".repeat(1_024);
    let names = ["=1+1", "'=1+1", "@ada", "3-4", "-5", &longest];
    let rows = names.map(|name| format!("0,{name},{name},40\n"));
    let (_dir, overrides) = write_export(
        &format!("offset,user,room,size\n{}", rows.concat()),
        "",
        None,
    );
    let workload = suite::load_workload("", &overrides).unwrap();
    let (replay, _description) = Scenario::read_and_describe(&workload).unwrap().unwrap();
    assert_eq!(replay.trace.users, names);
    let written = Scenario::new(workload, 1, Some(replay)).unwrap().names();
    for (number, name) in (0..).zip(["'=1+1 (2)", "'=1+1", "'@ada", "'3-4", "-5"]) {
        assert_eq!([written.user(number), written.room(number)], [name; 2]);
    }
    assert!(written.user(5).starts_with("'==") && written.user(5).len() <= 1_024);
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 64,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn no_window_has_more_operations_than_the_busiest(
        offsets in prop::collection::vec(0..60_u64, 1..40),
        length in 1..70_u64,
    ) {
        let rows: Vec<String> = offsets.iter().map(|at| format!("{at},u{at},r,40\n")).collect();
        let text = format!("offset,user,room,size\n{}", rows.concat());
        let trace = read_with(&text, "", Some(length)).unwrap();
        let count_in_window = |from: u64| {
            offsets.iter().filter(|at| (from..from + length).contains(at)).count()
        };
        prop_assert_eq!(Some(trace.steps.len()), (0..60).map(count_in_window).max());
        prop_assert_eq!(trace.steps[0].due_ns, 0);
    }
}
