//! Tests the files that `telegraft bench --resume` must not lose or change.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use telegraft_test_support::{copy_results, set_cell};
use tempfile::TempDir;

use crate::disks::disk_full::SmallDisk;
use crate::harness::{slot, until};
use crate::runs::{Ended, Results, Running, file, path_in, run, suite_of_sends, telegraft};

const SETTINGS: &str = r#"
systems = ["null"]
warmup = "0s"
duration = "300ms"
trials = 2
"#;

const THIRD: &str = "null-sends-t3";

/// Creates a result directory `results` with two finished runs and a suite of three.
async fn unfinished() -> TempDir {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let suite = file(dir.path(), "mine.toml", &suite_of_sends(SETTINGS));
    let out = path_in(dir.path(), "results");
    run(&["bench", &suite, "--out", &out, "--quiet"])
        .await
        .exits_with(0);
    change(&dir.path().join("results/suite.toml"), |text| {
        text.replace("trials = 2", "trials = 3")
    });
    dir
}

fn change(path: &Path, how: impl FnOnce(String) -> String) {
    let old = fs::read_to_string(path).expect("it exists");
    let new = how(old.clone());
    assert_ne!(new, old, "{}", path.display());
    fs::write(path, new).expect("it is written");
}

/// Reads every file and link below a directory.
fn read_tree(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(dir).expect("it exists") {
        let path = entry.expect("it can be read").path();
        if path.is_symlink() {
            let target = fs::read_link(&path).expect("it is one");
            found.insert(path, target.into_os_string().into_encoded_bytes());
        } else if path.is_dir() {
            found.append(&mut read_tree(&path));
        } else {
            let bytes = fs::read(&path).expect("it can be read");
            found.insert(path, bytes);
        }
    }
    found
}

async fn resume(dir: &Path) -> Ended {
    run(&["bench", "--details", "--resume", &dir.display().to_string()]).await
}

/// Checks that `dir` cannot be resumed because of `reason`, and that nothing in it changes.
async fn check_refusal(dir: &Path, reason: &str) {
    let before = read_tree(dir);
    let output = resume(dir).await.exits_with(1);
    assert!(
        output.stderr.contains(reason),
        "{reason}\n{}",
        output.stderr
    );
    assert_eq!(read_tree(dir), before, "{reason}");
}

type Damage = fn(&Path);

const REFUSED: [(&str, Damage); 8] = [
    ("runs.csv:3: column ok: ", |dir| {
        set_cell(&dir.join("runs.csv"), 3, "ok", "many");
    }),
    ("intervals.csv:2: column failed: ", |dir| {
        set_cell(&dir.join("intervals.csv"), 2, "failed", "none");
    }),
    ("runs.csv:1: there are two columns op", |dir| {
        set_cell(&dir.join("runs.csv"), 1, "slo", "op");
    }),
    ("runs.csv:4: this is format version 7", |dir| {
        set_cell(&dir.join("runs.csv"), 4, "schema_version", "7");
    }),
    ("runs.csv: there is no such file", |dir| {
        fs::remove_file(dir.join("runs.csv")).expect("it existed");
    }),
    (
        "intervals.csv:2: the suite has no run load-sends-t1",
        |dir| {
            set_cell(&dir.join("intervals.csv"), 2, "run_id", "load-sends-t1");
        },
    ),
    ("runs.csv:2: the suite has no run null-sends-t1", |dir| {
        change(&dir.join("suite.toml"), |text| {
            text.replace("sends", "others")
        });
    }),
    ("no nonce", |dir| {
        change(&dir.join("suite.toml"), |text| {
            text.replace("nonce", "# nonce")
        });
    }),
];

#[tokio::test]
async fn a_last_row_without_a_line_break_is_kept() {
    let dir = unfinished().await;
    let results = dir.path().join("results");
    let runs = results.join("runs.csv");
    let before = fs::read_to_string(&runs).expect("it exists");
    change(&runs, |text| text.trim_end().to_owned());
    let _slot = slot().await;
    resume(&results).await.exits_with(0);
    let after = fs::read_to_string(&runs).expect("it exists");
    assert!(
        after.starts_with(&before) && after.contains(THIRD),
        "{after}"
    );
}

#[tokio::test]
async fn damaged_results_stop_a_resume_before_anything_changes() {
    let dir = unfinished().await;
    for (nth, (reason, damage)) in REFUSED.iter().enumerate() {
        let copied = dir.path().join(format!("copy-{nth}"));
        copy_results(&dir.path().join("results"), &copied);
        damage(&copied);
        check_refusal(&copied, reason).await;
    }
}

#[tokio::test]
async fn rows_saved_by_a_spreadsheet_stay_and_new_ones_follow() {
    let dir = unfinished().await;
    let results = dir.path().join("results");
    let before = Results::open(&results).rows;
    let runs = results.join("runs.csv");
    change(&runs, |text| {
        let mut quoted = false;
        let cells = text.chars().map(|c| {
            quoted ^= c == '"';
            match c {
                ',' if !quoted => ';',
                '.' if !quoted => ',',
                c => c,
            }
        });
        let cells: String = cells.collect();
        format!("\u{feff}{}", cells.replace('\n', "\r\n"))
    });
    change(&results.join("intervals.csv"), |text| {
        text.replace('\n', "\r")
    });
    let saved = fs::read(&runs).expect("it exists");

    let _slot = slot().await;
    resume(&results).await.exits_with(0);
    let now = Results::open(&results);
    assert_eq!(now.rows[..before.len()], before);
    assert_eq!(now.runs(), ["null-sends-t1", "null-sends-t2", THIRD]);
    for run in now.runs() {
        now.check_sums(run);
    }
    let kept = fs::read(results.join("before-resume/1/runs.csv")).expect("it is kept");
    assert!(kept == saved);
}

#[tokio::test]
async fn foreign_files_in_the_data_directory_stay() {
    let dir = unfinished().await;
    let results = dir.path().join("results");
    let own = dir.path().join("own");
    fs::create_dir_all(own.join(THIRD)).expect("it is created");
    fs::write(own.join("thesis.txt"), "mine").expect("it is written");
    fs::write(own.join(THIRD).join("node-1.log"), "mine").expect("it is written");
    let data = results.join("data");

    symlink(&own, &data).expect("it is created");
    check_refusal(&results, "data was not made by an interrupted run").await;
    fs::remove_file(&data).expect("a link");

    // It has the name of a missing run, but its contents are not those of a run.
    fs::create_dir(&data).expect("it is created");
    symlink(own.join(THIRD), data.join(THIRD)).expect("it is created");
    check_refusal(
        &results,
        &format!("{THIRD} was not made by an interrupted run"),
    )
    .await;
    fs::remove_file(data.join(THIRD)).expect("a link");
    fs::create_dir(data.join(THIRD)).expect("it is created");
    fs::write(data.join(THIRD).join("notes.txt"), "mine").expect("it is written");
    check_refusal(&results, "notes.txt was not made by an interrupted run").await;
    fs::remove_file(data.join(THIRD).join("notes.txt")).expect("it existed");

    // A resume removes only what a killed run has left.
    fs::write(data.join(".fdatasync-probe-4321"), "old").expect("it is written");
    fs::write(data.join(THIRD).join("node-1.log"), "old").expect("it is written");
    fs::write(data.join("thesis.txt"), "mine").expect("it is written");
    fs::create_dir(data.join("null-sends-t1")).expect("it is created");
    fs::write(data.join("null-sends-t1/kept"), "by the audit").expect("it is written");
    let _slot = slot().await;
    resume(&results).await.exits_with(0);
    assert_eq!(Results::open(&results).runs().len(), 3);
    let left: Vec<PathBuf> = read_tree(&data).into_keys().collect();
    assert_eq!(
        left,
        [data.join("null-sends-t1/kept"), data.join("thesis.txt")]
    );
    assert_eq!(read_tree(&own).len(), 2);
}

#[tokio::test]
async fn only_one_process_at_a_time_writes_into_a_result_directory() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let suite = file(dir.path(), "mine.toml", &suite_of_sends(SETTINGS));
    let out = path_in(dir.path(), "results");
    let mut command = telegraft(&["bench", &suite, "--out", &out, "--duration", "1m"]);
    let running = Running::start(&mut command);
    let results = dir.path().join("results");
    until("the first run begins", async || {
        let runs = fs::read_to_string(results.join("runs.csv")).ok()?;
        runs.contains('\n').then_some(())
    })
    .await;

    let output = resume(&results).await.exits_with(1);
    let holder = format!("process {} on ", running.pid());
    assert!(output.stderr.contains(&holder), "{}", output.stderr);
    // A report can still be written.
    run(&["report", &out, "--out", &path_in(dir.path(), "report")])
        .await
        .exits_with(0);
    assert!(dir.path().join("report/report.md").exists());

    // A killed process does not keep the lock.
    running.signal(rustix::process::Signal::KILL);
    running.ended().await;
    change(&results.join("suite.toml"), |text| {
        text.replace("duration = \"1m\"", "duration = \"300ms\"")
    });
    resume(&results).await.exits_with(0);
    assert_eq!(Results::open(&results).runs().len(), 2);
    assert!(!results.join("in-use").exists());
}

#[tokio::test]
async fn a_suite_is_resumed_only_on_an_equal_machine_and_build() {
    let dir = unfinished().await;
    let results = dir.path().join("results");
    interrupt_second(&results);
    let path = results.join("environment.json");
    let original = fs::read_to_string(&path).expect("it exists");
    let edit = |field: &str| {
        let start = format!("\"{field}\": \"");
        fs::write(&path, original.replace(&start, &format!("{start}other-")))
            .expect("it is written");
    };
    let _slot = slot().await;
    for (field, reason) in [
        ("kernel", "kernel: other-"),
        ("version", "telegraft: other-"),
    ] {
        edit(field);
        check_refusal(&results, reason).await;
    }

    // An equal machine has another name, and another boot id.
    edit("host");
    change(&path, |text| text.replace("\"boot_id\"", "\"unused\""));
    let output = resume(&results).await.exits_with(0);
    assert!(
        !output.stdout.contains("do not compare"),
        "{}",
        output.stdout
    );
    let later = Results::open(&results).dir.read_later_environments();
    assert_eq!(later.expect("they exist")[0].runs, ["null-sends-t2", THIRD]);
}

/// Marks the second run as interrupted.
fn interrupt_second(results: &Path) {
    change(&results.join("runs.csv"), |text| {
        let lines = text.lines().map(|line| {
            let mut fields: Vec<&str> = line.split(',').collect();
            let of_second = fields[1] == "null-sends-t2";
            if let Some(verdict) = fields
                .iter_mut()
                .find(|field| **field == "valid" || field.starts_with("invalid:"))
                && of_second
            {
                *verdict = "invalid:interrupted";
            }
            fields.join(",") + "\n"
        });
        lines.collect()
    });
}

#[tokio::test]
async fn measurements_of_an_interrupted_run_are_kept_outside_the_report() {
    let dir = unfinished().await;
    let results = dir.path().join("results");
    interrupt_second(&results);
    let before = read_tree(&results);

    let _slot = slot().await;
    let output = resume(&results).await.exits_with(0);
    let kept = results.join("before-resume/1");
    let place = kept.display().to_string();
    assert!(output.stderr.contains(&place), "{}", output.stderr);
    for name in [
        "runs.csv",
        "intervals.csv",
        "latency/null-sends-t2.hlog",
        "latency/null-sends-t2.total.hlog",
    ] {
        let old = &before[&results.join(name)];
        assert!(
            fs::read(kept.join(name)).expect("it is kept") == *old,
            "{name}"
        );
    }
    let now = Results::open(&results);
    assert_eq!(now.runs(), ["null-sends-t1", "null-sends-t2", THIRD]);
    assert!(
        !output.stdout.contains("before-resume"),
        "{}",
        output.stdout
    );
}

#[tokio::test]
async fn a_full_disk_loses_no_row() {
    let dir = unfinished().await;
    let small = dir.path().join("small");
    let Some(disk) = SmallDisk::mount(&small) else {
        return;
    };
    let results = small.join("results");
    copy_results(&dir.path().join("results"), &results);
    // A suite is resumed only on the kind of file system on which it began.
    let environment = results.join("environment.json");
    let bytes = fs::read(&environment).expect("it is copied");
    let mut machine: serde_json::Value = serde_json::from_slice(&bytes).expect("JSON");
    machine["file_system"] = "tmpfs".into();
    fs::write(&environment, machine.to_string()).expect("there is space");
    interrupt_second(&results);
    let before = read_tree(&results);
    let filler = small.join("filler");
    let error = io::copy(
        &mut io::repeat(1),
        &mut File::create(&filler).expect("it is created"),
    );
    assert_eq!(
        error.expect_err("it is full").kind(),
        ErrorKind::StorageFull
    );

    let output = resume(&results).await.exits_with(1);
    assert!(output.stderr.contains("No space left"), "{}", output.stderr);
    assert_eq!(read_tree(&results), before);

    fs::remove_file(&filler).expect("it exists");
    let _slot = slot().await;
    resume(&results).await.exits_with(0);
    assert_eq!(Results::open(&results).runs().len(), 3);
    drop(disk);
}
