//! Tests that runs are recorded and that recordings are replayed.

use std::fs;

use telegraft_formats::results::{Measurement, RunLine};
use telegraft_formats::workload::counted;
use tempfile::TempDir;

use crate::harness::slot;
use crate::launched::Launched;
use crate::runs::{Results, due, file, path_in, run};

const SUITE: &str = r#"
replicas = [1]
workloads = ["day"]
warmup = "200ms"
duration = "800ms"

[workload.day]
message_bytes = { uniform = [40, 200] }

[workload.day.arrival]
model = "closed"
clients = 4
think = "5ms"

[workload.day.population]
users = 12
rooms = 4
rooms_per_user = 2

[workload.day.operations.send]
[workload.day.operations.read]
[workload.day.operations.inbox]
[workload.day.operations.join]
[workload.day.operations.create-room]
"#;

#[tokio::test]
async fn a_recording_is_replayed_operation_by_operation() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let suite = file(dir.path(), "day-suite.toml", SUITE);
    let recording = path_in(dir.path(), "day.csv");
    let (first, again) = (path_in(dir.path(), "first"), path_in(dir.path(), "again"));
    let output = run(&["bench", &suite, "--record", &recording, "--out", &first])
        .await
        .exits_by_schedule();
    let text = fs::read_to_string(&recording).expect("a recording");
    let lines: Vec<&str> = text.lines().skip(1).collect();
    let noted = format!(
        "recorded {} in {recording}",
        counted(lines.len(), "operation")
    );
    assert!(output.stderr.contains(&noted), "{}", output.stderr);
    // The recording also contains the warm-up.
    let recorded = Results::open(&first);
    assert!(due(recorded.only()) < lines.len() as u64);

    let mut arguments = vec!["bench", "--replay", &recording, "--systems", "telegraft"];
    arguments.extend(["--replicas", "1,3", "--trials", "1", "--out", &again]);
    run(&arguments).await.exits_by_schedule();
    let replayed = Results::open(&again);
    assert_eq!(
        replayed.runs(),
        ["telegraft-1-day-t1", "telegraft-3-day-t1"]
    );
    // The set-up has all users, also those without operations.
    let check_users = |_, row: RunLine| {
        assert_eq!(row.measures.value(Measurement::TraceUsers), Some(12.0));
    };
    replayed
        .dir
        .for_each(check_users)
        .expect("runs.csv is readable");
    for id in replayed.runs() {
        let all = replayed.row(id, "all");
        assert_eq!(due(all), lines.len() as u64, "{all:?}");
        assert_eq!((all.arrival.as_str(), all.audit.as_str()), ("trace", "ok"));
        for row in replayed
            .rows
            .iter()
            .filter(|r| r.run_id == id && r.op.as_str() != "all")
        {
            let operation = |line: &&&str| line.split(',').nth(2) == Some(row.op.as_str());
            let count = lines.iter().filter(operation).count();
            assert_eq!(due(row), count as u64, "{row:?}");
        }
        replayed.check_sums(id);
    }

    // Only a single run can be recorded.
    let more = ["bench", &suite, "--trials", "2", "--record", &recording];
    let output = run(&more).await.exits_with(2);
    assert!(
        output.stderr.contains("but 2 are planned"),
        "{}",
        output.stderr
    );
    assert_eq!(
        fs::read_to_string(&recording).expect("the recording is unchanged"),
        text
    );
}

/// A recording with names that break careless code, an additional column, and lines that are not in
/// order.
const NASTY: &str = "offset,user,operation,room,size,comment
0.000,\"O'Hara, \"\"the\"\" <b>\",send,\"a,b\",120,first
0.100,\"line
break\",send,\"room \"\"1\"\"\",10,
0.050,😀👩‍👩‍👧,read,\"a,b\",50,before the one above
0.200,😀👩‍👩‍👧,inbox,,,
0.250,  spaces  ,join,../../etc,,
0.300,\"line
break\",create-room,,,
0.350,%2F?x=1&y#z,send,=1+1,,
0.400,\"\u{202e}txet\",read-latest,=1+1,5,
1.000,O'Hara,send,\"room \"\"1\"\"\",2000,the last
";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn recordings_may_contain_any_names_of_users_and_rooms() {
    let launched = Launched::start(&[]).await;
    let targets = launched.targets();
    let dir = TempDir::new().expect("a directory");
    let nasty = file(dir.path(), "nasty.csv", NASTY);
    let copy = path_in(dir.path(), "copy.csv");
    let out = |name: &str| path_in(dir.path(), name);
    let load = ["load", "--target", &targets, "--replay"];
    let with = |more: &[&str]| {
        let arguments: Vec<String> = load.iter().chain(more).map(|a| (*a).to_owned()).collect();
        async move {
            let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
            run(&arguments).await.exits_with(0)
        }
    };
    with(&[&nasty, "--record", &copy, "--out", &out("first")]).await;
    let first = Results::open(dir.path().join("first"));
    let row = first.only();
    assert_eq!(
        (due(row), row.ok, row.audit.as_str()),
        (9, 9, "ok"),
        "{row:?}"
    );
    assert_eq!(row.workload, "nasty");
    assert!((row.duration_s - 1.001).abs() < 0.01, "{row:?}");
    assert_eq!(due(first.row(&row.run_id, "send")), 4);
    assert_eq!(due(first.row(&row.run_id, "create-room")), 1);

    // A replay at double speed. A recording of a replay has the same names and can be replayed
    // itself.
    with(&[&copy, "--speed", "2", "--out", &out("second")]).await;
    let second = Results::open(dir.path().join("second"));
    let row = second.only();
    assert_eq!(
        (due(row), row.ok, row.audit.as_str()),
        (9, 9, "ok"),
        "{row:?}"
    );
    assert!((row.duration_s - 0.501).abs() < 0.01, "{row:?}");
    let copied = fs::read_to_string(&copy).expect("a recording");
    for name in [
        "\"O'Hara, \"\"the\"\" <b>\"",
        "\"line\nbreak\"",
        "😀👩‍👩‍👧",
        "  spaces  ",
        ",'=1+1,",
    ] {
        assert!(copied.contains(name), "{name:?} is not in {copied}");
    }

    let output = run(&["load", "--replay", &nasty, "--explain"])
        .await
        .exits_with(0);
    let line = "The recording has 9 operations of 7 users in 4 rooms.";
    assert!(output.stdout.contains(line), "{}", output.stdout);
}

#[tokio::test]
async fn mistakes_in_a_recording_are_reported_with_their_line() {
    let dir = TempDir::new().expect("a directory");
    let head = "offset,user,operation,room,size\n";
    let cases = [
        (
            "operation",
            "0,ada,send,lobby,9\n1,ada,sned,lobby,9\n",
            3,
            "did you mean \"send\"",
        ),
        (
            "offset",
            "0,ada,send,lobby,9\n\n-1,ada,send,lobby,9\n",
            4,
            "is out of range",
        ),
        (
            "size",
            "0,\"a\nb\",send,lobby,9\n1,ada,send,lobby,many\n",
            4,
            "is not a number",
        ),
        ("room", "0,ada,send,,9\n", 2, "room"),
        (
            "half",
            "0,ada,send,lobby,9\n1,ada,send,lob",
            3,
            "half-written",
        ),
    ];
    for (name, lines, line, why) in cases {
        let recording = file(
            dir.path(),
            &format!("{name}.csv"),
            &format!("{head}{lines}"),
        );
        let out = path_in(dir.path(), "out");
        for command in [
            vec!["bench", "--replay", &recording, "--out", &out],
            vec![
                "load",
                "--replay",
                &recording,
                "--target",
                "http://127.0.0.1:9",
                "--out",
                &out,
            ],
            vec!["load", "--replay", &recording, "--explain"],
        ] {
            let output = run(&command).await.exits_with(2).stderr;
            let place = format!("{name}.csv:{line}: ");
            assert!(
                output.contains(&place) && output.contains(why),
                "{command:?}: {output}"
            );
        }
        assert!(!dir.path().join("out").exists());
    }
    let output = run(&["bench", "--replay", "/nonexistent/day.csv"])
        .await
        .exits_with(2)
        .stderr;
    assert!(output.contains("/nonexistent/day.csv"), "{output}");
    let output = run(&["bench", "--replay", "day.csv", "--rate", "5"])
        .await
        .exits_with(2)
        .stderr;
    assert!(output.contains("--speed"), "{output}");
    let output = run(&["bench", "--replay", "day.csv", "--workload", "chat"])
        .await
        .exits_with(2)
        .stderr;
    assert!(output.contains("--replay replaces"), "{output}");
}

#[tokio::test]
async fn the_busiest_stretch_of_an_export_is_replayed_and_resumed() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let text = "x".repeat(699);
    let export = format!(
        "Author,created,room_id,Text\n\
         ada,2026-01-05 09:00:00,lobby,Happy new year\n\
         bob,2026-03-01 12:00:00.4,lobby,{text}\n\
         ada,2026-03-01 12:00:00,lobby,{text}\n\
         eve,2026-03-01 12:00:00.2,kitchen,{text}"
    );
    let export = file(dir.path(), "export.csv", &export);
    let out = path_in(dir.path(), "out");
    let bench = ["bench", "--replay", &export, "--replicas", "1"];
    let bench = [&bench[..], &["--columns", "time=created,room=room_id"]].concat();

    let output = run(&[&bench[..], &["--explain"]].concat()).await;
    let refusal = output.exits_with(2).stderr;
    assert!(refusal.contains("They span 55.1 days"), "{refusal}");
    assert!(refusal.contains("--busiest 10m"), "{refusal}");
    // The 1,323 hours would need a speed above the limit.
    assert!(!refusal.contains("--speed"), "{refusal}");

    let more = [
        "--busiest",
        "10m",
        "--speed",
        "1000",
        "--systems",
        "telegraft",
        "--trials",
        "1",
        "--out",
        &out,
    ];
    let output = run(&[&bench[..], &more].concat()).await.exits_by_schedule();
    assert!(output.stdout.contains("699 bytes"), "{}", output.stdout);
    assert!(!output.stderr.contains("warning: "), "{}", output.stderr);

    let suite = dir.path().join("out/suite.toml");
    let resolved = fs::read_to_string(&suite).expect("it exists");
    fs::write(&suite, resolved.replace("trials = 1", "trials = 2")).expect("it is written");
    let original = fs::read_to_string(&export).expect("it exists");
    fs::write(&export, original.replace("eve", "joe")).expect("it is written");
    let refused = run(&["bench", "--resume", &out]).await;
    refused.exits_with(1).says(&["export.csv has changed"]);
    fs::write(&export, original).expect("it is written");
    run(&["bench", "--resume", &out]).await.exits_by_schedule();
    let results = Results::open(&out);
    let [first, second] =
        [1, 2].map(|trial| results.row(&format!("telegraft-1-export-t{trial}"), "all"));
    assert_eq!((first.ok, first.message_bytes), (3, 699), "{first:?}");
    assert!((first.ok_per_s - 5.0).abs() < 1e-6, "{first:?}");
    assert_eq!((second.ok, &second.config_hash), (3, &first.config_hash));
}

#[tokio::test]
async fn warnings_say_how_a_replay_differs_from_its_file() {
    let dir = TempDir::new().expect("a directory");
    let long = format!(
        "ts,user,room,text\n1772366401,ada,a,{}\n",
        "x".repeat(70_000)
    );
    for (text, warning) in [
        (
            "ts,user,topic,text,id\n1772366401,ada,a,hi,7\n",
            "no column has the room, so there is one room. --columns room=NAME chooses one of the \
             ignored columns: topic, id",
        ),
        (
            "ts,user,room,Content\n1772366401,ada,a,hi\n",
            "no column has the size or the text, so every message has 128 bytes. --columns \
             text=NAME chooses one of the ignored columns: Content",
        ),
        (
            "ts,user,room,text\n1772366401,ada,a,hi\n1772366402,,a,bob joined\n",
            "skipped 1 row without a user, first in line 3",
        ),
        (
            "ts,user,room,text\n1772366401,ada,,hi\n",
            "an extra room was added for 1 row without a room, first in line 2",
        ),
        (
            "offset,user,room,text\n2026-03-01 12:00,ada,a,hi\n2026-03-01 12:00,bob,a,hi\n",
            "the times are whole minutes, so all operations of a minute are scheduled at once",
        ),
        (
            "offset,user,room,text\n1772366401,ada,a,hi\n1772366401,bob,a,hi\n",
            "the times are whole seconds, so all operations of a second are scheduled at once",
        ),
        (
            "offset,user,room,text\n0,ada,a,hi\n7,ada,a,hi\n7,bob,a,hi\n",
            "the times are whole seconds, so all operations of a second are scheduled at once",
        ),
        (
            "ts,user,room,text\n1772366401,ada,Café,hi\n1772366402,bob,cafe,hi\n",
            "\"Café\" and \"cafe\" look alike, but count as two rooms",
        ),
        (&long, "shortened 1 message to the limit of 61440 bytes"),
        (
            "offset,user,operation,room,size\n0,ada,send,a,12",
            "the last line lacks the line break at its end: it was read, but its last value may \
             be cut off",
        ),
    ] {
        let export = file(dir.path(), "export.csv", text);
        let output = run(&["load", "--replay", &export, "--explain"]).await;
        let stderr = output.exits_with(0).stderr;
        assert_eq!(stderr, format!("warning: {export}: {warning}\n"));
    }
}

#[tokio::test]
async fn exact_offsets_cause_no_warning_of_bursts() {
    let dir = TempDir::new().expect("a directory");
    for text in [
        "offset,user,operation,room,size\n7.000000,ada,send,a,40\n7.000000,bob,send,a,40\n",
        "offset,user,room,text\n7,ada,a,hi\n7,bob,a,hi\n7.5,ada,a,hi\n",
        "offset,user,room,text\n7,ada,a,hi\n8,bob,a,hi\n",
    ] {
        let export = file(dir.path(), "export.csv", text);
        let output = run(&["load", "--replay", &export, "--explain"]).await;
        assert_eq!(output.exits_with(0).stderr, "", "{text}");
    }
}

#[tokio::test]
async fn a_recording_replaces_neither_the_replayed_file_nor_another_kind_of_file() {
    let dir = TempDir::new().expect("a directory");
    let text = "ts,user,room,text\n1772366401,ada,a,hi\n";
    let export = file(dir.path(), "export.csv", text);
    let [soft, hard, pipe, out] =
        ["soft", "hard", "pipe", "out"].map(|name| path_in(dir.path(), name));
    std::os::unix::fs::symlink(&export, &soft).expect("a link");
    fs::hard_link(&export, &hard).expect("a link");
    rustix::fs::mkfifoat(rustix::fs::CWD, &pipe, rustix::fs::Mode::RWXU).expect("a pipe");
    // The refusal comes before any request, so nothing needs to answer here.
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let target = listener.local_addr().expect("it has one").to_string();
    let replays = "which this run replays";
    let workload = file(dir.path(), "mine.toml", "rate = 5");
    let other_export = file(dir.path(), "other.csv", text);
    let with_texts = file(
        dir.path(),
        "texts.csv",
        "offset,user,operation,room,size,text\n",
    );
    for (record, why) in [
        (&export, replays),
        (&soft, replays),
        (&hard, replays),
        (&pipe, "not a regular file"),
        (&workload, "not a recording"),
        (&other_export, "not a recording"),
        (&with_texts, "not a recording"),
    ] {
        let options = ["--replay", &export, "--record", record, "--out", &out];
        for command in [&["bench"][..], &["load", "--target", &target]] {
            let refused = run(&[command, &options].concat()).await;
            refused.exits_with(2).says(&[record, why]);
        }
    }
    assert_eq!(fs::read_to_string(&export).expect("it exists"), text);
    assert!(!dir.path().join("out").exists());
}

#[tokio::test]
async fn the_advised_speed_fits_a_long_replay_into_a_run() {
    let dir = TempDir::new().expect("a directory");
    let text = "time,user,room,text\n2026-03-01 00:00:01,a,r,hi\n2026-03-02 12:30:00,b,r,hi\n";
    let export = file(dir.path(), "export.csv", text);
    let explain = ["load", "--replay", &export, "--explain", "--speed"];
    let refused = run(&[&explain[..], &["36"]].concat()).await;
    refused.exits_with(2).says(&["With --speed 37,"]);
    run(&[&explain[..], &["37"]].concat()).await.exits_with(0);
}

/// Only inbox reads, so the operations name no room.
const POLLS: &str = r#"
message_bytes = 77
arrival = { model = "open", rate = 40, spacing = "constant" }
population = { users = 6, rooms = 3, rooms_per_user = 2, prefill = 5 }
operations.inbox = {}
"#;

const ONE_RUN: [&str; 6] = ["--systems", "telegraft", "--replicas", "1", "--trials", "1"];

/// Lets a resume of the results in `out` make a second trial.
fn add_trial(out: &str) {
    let suite = format!("{out}/suite.toml");
    let resolved = fs::read_to_string(&suite).expect("it exists");
    fs::write(&suite, resolved.replace("trials = 1", "trials = 2")).expect("it is written");
}

#[tokio::test]
async fn a_replay_begins_with_the_recorded_set_up() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let workload = file(dir.path(), "polls.toml", POLLS);
    let set_up = file(dir.path(), "day.csv.setup.json", "");
    let [day, copy, first, with, without] =
        ["day.csv", "copy.csv", "first", "with", "without"].map(|name| path_in(dir.path(), name));
    let times = ["--warmup", "0s", "--duration", "300ms"];
    let record = ["bench", &workload, "--record", &day, "--out", &first];
    run(&[&record[..], &times].concat())
        .await
        .exits_by_schedule();
    let recorded = fs::read_to_string(&set_up).expect("it exists");
    let json: serde_json::Value = serde_json::from_str(&recorded).expect("it is JSON");
    assert_eq!([&json["prefill"], &json["prefill_bytes"]], [5, 77]);
    assert_eq!(json["rooms"][0]["members"], serde_json::json!([0, 1, 3, 4]));

    // A recording of the replay shows the state in which that began.
    let replay = [&["bench", "--replay", &day][..], &ONE_RUN].concat();
    run(&[&replay[..], &["--record", &copy, "--out", &with]].concat())
        .await
        .exits_by_schedule();
    let again = fs::read_to_string(format!("{copy}.setup.json")).expect("it exists");
    assert_eq!(again, recorded);

    fs::remove_file(&set_up).expect("it exists");
    add_trial(&with);
    let refused = run(&["bench", "--resume", &with]).await;
    refused.exits_with(1).says(&["setup.json has changed"]);
    run(&[&replay[..], &["--out", &without]].concat())
        .await
        .exits_by_schedule();
    let hashes = [with, without].map(|out| Results::open(out).only().config_hash.clone());
    assert_ne!(hashes[0], hashes[1]);
}

/// Imitates earlier versions, which stored only a replayed file and its hash.
fn forget_spreading(out: &str) {
    let list = format!("{out}/recordings.json");
    let stored = fs::read_to_string(&list).expect("it exists");
    fs::write(&list, stored.replace("spread_in", "unknown")).expect("it is written");
    let environment = format!("{out}/environment.json");
    let stored = fs::read_to_string(&environment).expect("it exists");
    let earlier = stored.replace("\"version\": \"", "\"version\": \"earlier-");
    fs::write(&environment, earlier).expect("it is written");
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn bursts_that_reached_their_precision_can_be_resumed() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let text = "ts,user,room,text\n1772366401,ada,a,hi\n1772366401,bob,a,hi\n";
    let export = file(dir.path(), "export.csv", text);
    let out = path_in(dir.path(), "out");
    let replay = ["bench", "--replay", &export, "--speed", "5", "--out", &out];
    // Without the RTT, a busy machine would vary the latency too much for any precision.
    let precision = ["--precision", "99%", "--client-rtt", "50ms"];
    let output = run(&[&replay[..], &ONE_RUN, &precision].concat()).await;
    output.exits_by_schedule();
    let runs = Results::open(&out).text("runs.csv");
    forget_spreading(&out);
    run(&["bench", "--resume", &out]).await.exits_by_schedule();
    assert_eq!(Results::open(&out).text("runs.csv"), runs);
}

#[tokio::test]
async fn the_summary_says_whether_the_duration_cut_a_replay_short() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let export = file(
        dir.path(),
        "export.csv",
        "offset,user\n0,ada\n0.1,bob\n4,ada\n",
    );
    let replay = ["bench", "--replay", &export, "--speed", "4"];
    for (name, duration, cut) in [
        ("whole", &[][..], None),
        (
            "cut",
            &["--duration", "500ms"],
            Some("cut short after 0.500 of 1.00 s"),
        ),
    ] {
        let out = path_in(dir.path(), name);
        let arguments = [&replay[..], &ONE_RUN, duration, &["--out", &out]].concat();
        run(&arguments).await.exits_by_schedule();
        let summary = Results::open(&out).text("tables/summary.md");
        assert!(summary.contains("export.csv at 4× speed"), "{summary}");
        assert_eq!(
            summary.contains(cut.unwrap_or("cut short")),
            cut.is_some(),
            "{summary}"
        );
    }
}

#[tokio::test]
async fn spread_times_are_reported_and_never_resume_bursts() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let text = "ts,user,room,text\n1772366401,ada,a,hi\n1772366401,bob,a,hi\n";
    let export = file(dir.path(), "export.csv", text);
    let out = path_in(dir.path(), "out");
    let replay = ["bench", "--replay", &export, "--speed", "5", "--out", &out];
    let output = run(&[&replay[..], &ONE_RUN].concat()).await;
    let stderr = output.exits_by_schedule().stderr;
    assert!(!stderr.contains("at once"), "{stderr}");
    let report = Results::open(&out).text("report.md");
    assert!(report.contains("timestamps spread"), "{report}");

    forget_spreading(&out);
    run(&["bench", "--resume", &out]).await.exits_by_schedule();
    add_trial(&out);
    let refused = run(&["bench", "--resume", &out]).await;
    refused.exits_with(1).says(&["telegraft: earlier-"]);
}

#[tokio::test]
async fn a_recording_replaces_an_empty_file_and_an_earlier_recording() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let record = file(dir.path(), "day.csv", "");
    for user in ["ada", "bob"] {
        let text = format!("offset,user,room,text\n0,{user},a,hi\n0.1,{user},a,hi\n");
        let export = file(dir.path(), "export.csv", &text);
        let out = path_in(dir.path(), user);
        let options = ["--replay", &export, "--record", &record, "--out", &out];
        let one_run = "bench --systems telegraft --replicas 1 --trials 1".split(' ');
        run(&one_run.chain(options).collect::<Vec<_>>()).await;
        let recorded = fs::read_to_string(&record).expect("it exists");
        assert_eq!(recorded.matches(user).count(), 2, "{recorded}");
    }
}
