//! Tests `telegraft report`: its files, its output and its exit codes.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use telegraft_test_support::copy_results;
use tempfile::TempDir;

use crate::harness::BINARY;

/// Copies a result directory from the repository, without its report.
fn copy(name: &str, to: &Path) -> PathBuf {
    let from = Path::new(env!("CARGO_MANIFEST_DIR")).join("analysis/tests/data");
    let (from, to) = (from.join(name), to.join(name));
    copy_results(&from, &to);
    to
}

fn report(directories: &[&Path], more: &[&str]) -> (Output, String) {
    let mut command = Command::new(BINARY);
    let output = command.arg("report").args(directories).args(more).output();
    let output = output.expect("the program runs");
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(0), "{stderr}");
    (output, stderr)
}

#[test]
fn one_report_covers_several_directories_and_its_path_is_printed() {
    let dir = TempDir::new().expect("a directory");
    let (well, open) = (copy("well", dir.path()), copy("open", dir.path()));

    let (output, stderr) = report(&[&well, &open], &["--details"]);
    let first = dir.path().join("open+well-report/report.md");
    assert_eq!(stderr, format!("Report: {}\n", first.display()));
    let text = fs::read_to_string(&first).expect("a report");
    assert!(
        text.contains("\n## well: ") && text.contains("\n## open: "),
        "{text}"
    );
    assert!(!open.join("report.md").exists() && !well.join("report.md").exists());
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(
        stdout.contains("Comparison with the original of 2023"),
        "{stdout}"
    );

    let out = dir.path().join("new/all");
    let place = out.to_str().expect("it is text");
    let (_, stderr) = report(&[&well, &open], &["--out", place]);
    assert_eq!(stderr, format!("Report: {place}/report.md\n"));
    let again = fs::read_to_string(out.join("report.md")).expect("a report");
    assert_eq!(again, text);

    let (output, stderr) = report(&[&open], &["--quiet"]);
    assert!(output.stdout.is_empty() && stderr.is_empty(), "{stderr}");
    assert!(open.join("report.md").is_file());
}

#[test]
fn the_summary_has_80_columns_and_ends_with_the_page() {
    let dir = TempDir::new().expect("a directory");
    let well = copy("well", dir.path());
    let mut command = Command::new(BINARY);
    let command = command.current_dir(dir.path()).args(["report", "well"]);
    let output = command.output().expect("the program runs");
    let stdout = String::from_utf8_lossy(&output.stdout);
    let lines: Vec<&str> = stdout.lines().collect();
    assert!(lines.contains(&"Cost of replication:"), "{stdout}");
    assert!(lines.iter().all(|l| l.chars().count() <= 80), "{stdout}");
    assert!(lines[0].starts_with("Consistent: "), "{stdout}");
    assert_eq!(lines[lines.len() - 1], "Page: well/report.html");
    assert!(well.join("report.html").is_file());
}

/// A directory that can only be read has the same effect.
#[test]
fn a_report_that_cannot_be_written_is_printed() {
    let dir = TempDir::new().expect("a directory");
    let well = copy("well", dir.path());
    let file = well.join("runs.csv");
    let (code, stdout, stderr) = run_report(&[&well, Path::new("--out"), &file]);
    assert_eq!(code, Some(1), "{stderr}");
    assert!(stdout.starts_with("Consistent: "), "{stdout}");
    assert!(!stdout.contains("Page: "), "there is no page: {stdout}");
    let place = well.display();
    let hint = format!("`telegraft report {place} --out DIR` writes it elsewhere");
    assert!(
        stderr.contains("cannot make") && stderr.contains(&hint),
        "{stderr}"
    );
}

/// Runs `telegraft report` and returns its exit code, stdout and stderr.
fn run_report(arguments: &[&Path]) -> (Option<i32>, String, String) {
    let output = Command::new(BINARY).arg("report").args(arguments).output();
    let output = output.expect("the program runs");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (
        output.status.code(),
        text(&output.stdout),
        text(&output.stderr),
    )
}

#[test]
fn percentiles_are_exported_from_directories_and_from_logs() {
    let dir = TempDir::new().expect("a directory");
    let troubled = copy("troubled", dir.path());
    let export = [Path::new("--export"), Path::new("hdr-percentiles")];
    let (code, _, stderr) = run_report(&[&troubled, export[0], export[1]]);
    assert_eq!(code, Some(0), "{stderr}");
    let run = troubled.join("hdr-percentiles/runs/telegraft-3-write-heavy-t1.send.hgrm");
    let text = fs::read_to_string(run).expect("it is written");
    assert!(text.starts_with("       Value     Percentile TotalCount 1/(1-Percentile)\n\n"));
    // runs.csv has the same largest value, 28.031 ms.
    assert!(
        text.contains("#[Max     =       28.031, Total count    =         4500]"),
        "{text}"
    );
    let pooled = troubled.join("hdr-percentiles/pooled/write-heavy-telegraft-x1.send.hgrm");
    assert!(pooled.exists(), "{stderr}");
    assert!(!troubled.join("report.md").exists());

    let log = troubled.join("latency/telegraft-3-write-heavy-t1.total.hlog");
    let (code, _, stderr) = run_report(&[&log, export[0], export[1]]);
    assert_eq!(code, Some(2), "{stderr}");
    assert!(stderr.contains("(read, send) need --out DIR"), "{stderr}");
    let out = dir.path().join("out");
    let (code, _, stderr) = run_report(&[&log, export[0], export[1], Path::new("--out"), &out]);
    assert_eq!(code, Some(0), "{stderr}");
    assert!(
        stderr.contains(": send: 4500 values from ") && stderr.contains(" to 28031"),
        "{stderr}"
    );
    assert_eq!(fs::read_dir(&out).expect("it is created").count(), 2);
    // The second log has the same name, and its files must not replace those of the first.
    let other = dir
        .path()
        .join("other")
        .join(log.file_name().expect("it has one"));
    fs::create_dir(dir.path().join("other")).expect("it can be created");
    fs::copy(&log, &other).expect("it can be copied");
    let (code, _, stderr) =
        run_report(&[&log, &other, export[0], export[1], Path::new("--out"), &out]);
    assert_eq!(code, Some(0), "{stderr}");
    assert_eq!(fs::read_dir(&out).expect("it is created").count(), 4);
    assert!(
        out.join("telegraft-3-write-heavy-t1.total.send-2.hgrm")
            .is_file()
    );

    // A log without tags, as other tools write it, can be exported to stdout.
    let lines = fs::read_to_string(&log).expect("it is committed");
    let lines: Vec<&str> = lines.lines().filter(|l| !l.contains("Tag=read")).collect();
    let untagged = lines.join("\n").replace("Tag=send,", "") + "\n";
    let one = dir.path().join("one.hlog");
    fs::write(&one, untagged).expect("it can be written");
    let (code, stdout, stderr) = run_report(&[&one, export[0], export[1]]);
    assert_eq!(code, Some(0), "{stderr}");
    assert!(stdout.contains("#[Max     =    28031.000, Total count    =         4500]"));
    assert!(stderr.contains(": untagged: 4500 values"), "{stderr}");

    fs::write(&one, "nothing\n").expect("it can be written");
    let (code, _, stderr) = run_report(&[&one, export[0], export[1]]);
    assert_eq!(code, Some(1), "{stderr}");
    assert!(stderr.contains("it has no histogram"), "{stderr}");
}

#[test]
fn everything_is_exported_as_json() {
    let dir = TempDir::new().expect("a directory");
    let well = copy("well", dir.path());
    let (code, stdout, stderr) = run_report(&[&well, Path::new("--export"), Path::new("json")]);
    assert_eq!((code, stderr.as_str()), (Some(0), ""));
    let json: serde_json::Value = serde_json::from_str(&stdout).expect("it is JSON");
    assert_eq!(json["schema_version"], 1);
    assert!(json["runs"].as_array().is_some_and(|runs| runs.len() > 10));
    let file = dir.path().join("all.json");
    let export = ["--export", "json", "--out"].map(Path::new);
    let (code, empty, _) = run_report(&[&well, export[0], export[1], export[2], &file]);
    assert_eq!((code, empty.as_str()), (Some(0), ""));
    assert_eq!(
        fs::read_to_string(&file).expect("it is written").trim(),
        stdout.trim()
    );

    // `--format json` prints the same object in one line, and also writes the report.
    let format = ["--format", "json"].map(Path::new);
    let (code, line, stderr) = run_report(&[&well, format[0], format[1]]);
    assert_eq!((code, stderr.as_str()), (Some(0), ""));
    assert_eq!(line.lines().count(), 1);
    let same: serde_json::Value = serde_json::from_str(&line).expect("it is JSON");
    assert_eq!(same, json);
    assert!(well.join("report.html").is_file());
}

#[test]
fn a_write_up_with_a_mistake_stays_unchanged() {
    let dir = TempDir::new().expect("a directory");
    let well = copy("well", dir.path());
    let file = dir.path().join("write-up.md");
    let [write_up, check] = ["--write-up", "--check"].map(Path::new);
    let source = "# Ours\r\n<!-- telegraft:table no-such -->\r\n<!-- /telegraft -->";
    fs::write(&file, source).expect("it can be written");
    let (code, _, stderr) = run_report(&[&well, write_up, &file]);
    assert_eq!(code, Some(1));
    let place = format!("{}:2: there is no table `no-such`", file.display());
    assert!(stderr.contains(&place), "{stderr}");
    assert_eq!(fs::read_to_string(&file).expect("it exists"), source);

    fs::write(&file, "# Ours\r\n").expect("it can be written");
    let (code, _, stderr) = run_report(&[&well, write_up, &file, check]);
    assert_eq!(code, Some(0), "{stderr}");
    assert!(!well.join("report.md").exists());
    let (code, ..) = run_report(&[&well, check]);
    assert_eq!(code, Some(2), "--check alone makes no sense");
}

#[test]
fn a_write_up_that_quotes_a_marked_value_gets_a_warning() {
    let dir = TempDir::new().expect("a directory");
    let open = copy("open", dir.path());
    let file = dir.path().join("write-up.md");
    let key = "latency/send-at-rate/send/telegraft x3/p99_ms";
    let source = format!("It is <!-- telegraft:value {key} --><!-- /telegraft -->.");
    fs::write(&file, source).expect("it can be written");
    let (code, _, stderr) = run_report(&[&open, Path::new("--write-up"), &file]);
    assert_eq!(code, Some(0), "{stderr}");
    assert!(
        stderr.contains(&format!("`{key}`: includes invalid runs (schedule lag)")),
        "{stderr}"
    );
    assert!(!fs::read_to_string(&file).expect("it exists").contains('⚠'));
}

#[test]
fn a_report_that_telegraft_did_not_write_is_never_replaced() {
    let dir = TempDir::new().expect("a directory");
    let well = copy("well", dir.path());
    let out = dir.path().join("thesis");
    fs::create_dir(&out).expect("it can be created");
    let own = out.join("report.md");
    fs::write(&own, "# Telegraft and others\n").expect("it can be written");
    let (code, stdout, stderr) = run_report(&[&well, Path::new("--out"), &out]);
    assert_eq!(code, Some(1), "{stderr}");
    assert!(stdout.starts_with("Consistent: "), "{stdout}");
    let cause = format!("{} was not written by `telegraft report`", own.display());
    assert!(stderr.contains(&cause), "{stderr}");
    assert_eq!(fs::read_dir(&out).expect("it exists").count(), 1);
    let text = fs::read_to_string(&own).expect("it exists");
    assert_eq!(text, "# Telegraft and others\n");
}

#[test]
fn the_summary_has_the_chosen_percentiles_and_colours_only_where_they_are_wanted() {
    let dir = TempDir::new().expect("a directory");
    let well = copy("well", dir.path());
    for (variables, has_colours) in [
        (&[][..], false),
        (&["CLICOLOR_FORCE"], true),
        (&["CLICOLOR_FORCE", "NO_COLOR"], false),
    ] {
        let mut command = Command::new(BINARY);
        command
            .args(["report", "--percentiles", "50,95"])
            .arg(&well);
        command
            .env_clear()
            .envs(variables.iter().map(|name| (name, "1")));
        let output = command.output().expect("the program runs");
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(text.contains("p50 ms  p95 ms"), "{text}");
        assert_eq!(text.contains('\u{1b}'), has_colours, "{text}");
    }
}
