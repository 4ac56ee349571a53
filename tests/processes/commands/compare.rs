//! Tests `telegraft compare`: its output, its files and its exit codes.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use tempfile::TempDir;

use crate::harness::BINARY;

/// The path of a result directory in the repository.
fn committed(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("analysis/tests/data")
        .join(name)
}

/// Runs `telegraft compare` and returns its exit code, stdout and stderr.
fn compare(arguments: &[&str]) -> (Option<i32>, String, String) {
    let output: Output = Command::new(BINARY)
        .arg("compare")
        .args(arguments)
        .output()
        .expect("the program runs");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (
        output.status.code(),
        text(&output.stdout),
        text(&output.stderr),
    )
}

#[test]
fn two_directories_are_compared_as_text_as_json_and_as_markdown() {
    let dir = TempDir::new().expect("a directory");
    let (well, open) = (committed("well"), committed("open"));
    let (well, open) = (well.to_str().expect("text"), open.to_str().expect("text"));

    let (code, stdout, stderr) = compare(&[well, well]);
    assert_eq!((code, stderr.as_str()), (Some(0), ""), "{stdout}");
    assert!(
        stdout.starts_with("The comparison of A and B is inconclusive"),
        "{stdout}"
    );
    assert!(stdout.contains("on both sides"), "{stdout}");

    // Commas join several directories to one side.
    let file = dir.path().join("comparison.md");
    let place = file.to_str().expect("text");
    let both = format!("{well},{open}");
    let (code, stdout, stderr) = compare(&[&both, well, "--format", "json", "--out", place]);
    assert_eq!(code, Some(0), "{stderr}");
    assert_eq!(stderr, format!("Comparison: {place}\n"));
    let json: serde_json::Value = serde_json::from_str(&stdout).expect("it is JSON");
    assert_eq!(stdout.lines().count(), 1);
    assert_eq!(json["a"], "well, open");
    assert_eq!(json["rows"][0]["metric"], "ok_per_s");
    assert!(!json["unpaired"].as_array().expect("a list").is_empty());
    let page = fs::read_to_string(&file).expect("a page");
    assert!(
        page.starts_with("# Comparison with the baseline\n"),
        "{page}"
    );

    for (arguments, expected) in [
        (vec![well, "--by", "replicas"], "telegraft ×1 → ×3"),
        (vec![well, "--halves"], "A: odd trials"),
    ] {
        let (code, stdout, stderr) = compare(&arguments);
        assert_eq!(code, Some(0), "{stderr}");
        assert!(stdout.contains(expected), "{stdout}");
    }
}

#[test]
fn three_directories_have_a_trend_with_a_plot() {
    let dir = TempDir::new().expect("a directory");
    let (well, open) = (committed("well"), committed("open"));
    let (well, open) = (well.to_str().expect("text"), open.to_str().expect("text"));
    let page = dir.path().join("trend.md");
    let (code, stdout, stderr) =
        compare(&[well, open, well, "--out", page.to_str().expect("text")]);
    assert_eq!(code, Some(0), "{stderr}");
    assert!(stdout.contains("C compared with A"), "{stdout}");
    let page = fs::read_to_string(&page).expect("a page");
    assert!(page.contains("](trend.svg)\n"), "{page}");
    assert!(dir.path().join("trend.svg").is_file());
}

/// Writes three files with the output of another tool, one for each trial.
fn trials(dir: &TempDir, name: &str, ops_per_s: u32) -> String {
    let file = |trial: u32| {
        let path = dir.path().join(format!("{name}-{trial}.txt"));
        let ops_per_s = ops_per_s + trial;
        let text = format!("[OVERALL], Throughput(ops/sec), {ops_per_s}\n");
        fs::write(&path, text).expect("a file");
        path.to_str().expect("text").to_owned()
    };
    [1, 2, 3].map(file).join(",")
}

#[test]
fn regressions_have_their_own_exit_code() {
    let dir = TempDir::new().expect("a directory");
    let (before, same) = (trials(&dir, "before", 1_000), trials(&dir, "same", 1_003));
    let slower = trials(&dir, "slower", 900);
    let single = slower.split(',').next().expect("a file").to_owned();
    for (after, limit, code, expected) in [
        (&same, "5%", 0, "No regression of more than 5% in 1 row."),
        (&slower, "20 %", 0, "No regression of more than 20%"),
        (
            &slower,
            "0.05",
            4,
            "Regression: YCSB, all ops/s: 10 % slower",
        ),
        (
            &single,
            "5%",
            1,
            "Not tested: YCSB: 3 usable trials in A and 1 in B",
        ),
        (&slower, "5", 2, "add a percent sign"),
        (&slower, "five", 2, "such as 5%"),
    ] {
        let (found, stdout, stderr) = compare(&[&before, after, "--fail-on-regression", limit]);
        assert_eq!(found, Some(code), "{limit}: {stdout}{stderr}");
        assert!(stderr.contains(expected), "{limit}: {stderr}");
        assert_eq!(stdout.starts_with("Regression"), code == 4, "{stdout}");
    }
}

#[test]
fn the_help_fits_a_terminal() {
    for option in ["--help", "-h"] {
        let (code, stdout, _) = compare(&[option]);
        assert_eq!(code, Some(0));
        let wide = stdout.lines().find(|line| line.chars().count() > 80);
        assert_eq!(wide, None);
    }
}

#[test]
fn invalid_comparisons_end_with_a_reason() {
    let well = committed("well");
    let well = well.to_str().expect("text");
    let too_many = [well; 53].to_vec();
    for (arguments, code, reason) in [
        (vec![], 2, "DIR"),
        (vec![well], 2, "only one directory was given"),
        (too_many, 2, "53 directories are given"),
        (vec![well, "--by", "colour"], 2, "colour"),
        (vec![well, "--by", "mailbox", "--halves"], 2, "--halves"),
        (vec![well, well, "--noise", "2"], 2, "add a percent sign"),
        (vec![well, "/nonexistent/results"], 1, "/nonexistent"),
        (vec![well, "--by", "durability"], 1, "nothing to compare"),
        (vec![well, "--by", "sync-time"], 1, "nothing to compare"),
        (vec![well, well, "--out", "/nonexistent/x.md"], 1, "x.md"),
    ] {
        let (found, _, stderr) = compare(&arguments);
        assert_eq!(found, Some(code), "{arguments:?}: {stderr}");
        assert!(stderr.contains(reason), "{arguments:?}: {stderr}");
    }
}
