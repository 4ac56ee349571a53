//! Compares whole reports of committed result directories with golden files.
//!
//! `UPDATE_GOLDENFILES=1 cargo test --test report` rewrites the reports in `tests/data/` and
//! `results/`. Review the difference before committing it. To make a directory's results anew,
//! delete it first.

#![allow(
    clippy::unwrap_used,
    reason = "tests may stop at the first surprise, their helpers too"
)]

mod actors;
mod agreement;
mod blanks;
mod brevity;
mod definitions;
mod description;
mod faults;
mod fixtures;
mod keys;
mod marks;
mod one_source;
mod page;
mod paper;
mod query;
mod searches;
mod shards;
mod stress;
mod summary;
mod sweeps;
mod systems;
mod user_tables;

use std::fs;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::sync::Once;

use telegraft_analysis::AnalysisError;
use telegraft_analysis::report;
use telegraft_test_support::{
    assert_golden, copy_results, ensure_column, is_updating_golden_files, set_cells,
};

fn default_draft(paths: &[PathBuf]) -> Result<report::Draft, AnalysisError> {
    report::draft(&report::Arguments::unnamed(paths), &[])
}

/// Returns the summary that the commands print, without colours.
fn printed(draft: &report::Draft) -> String {
    anstream::adapter::strip_str(&draft.styled_summary("")).to_string()
}

fn write_default_paper(paths: &[PathBuf], out: &Path) -> Result<report::Paper, AnalysisError> {
    report::write_paper(&report::Arguments::unnamed(paths), &[], out)
}

fn data(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/data")
        .join(name)
}

/// Creates missing directories once, if golden files are to be updated. Existing ones stay, because
/// some have files of earlier versions.
fn create_missing_fixtures() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let fixtures = [
            ("well", fixtures::valid_suite as fn(&Path)),
            ("troubled", fixtures::suite_with_problems),
            ("open", fixtures::open),
            ("shards", fixtures::shards),
            ("search", fixtures::search),
            ("stress", fixtures::stress),
        ];
        for (name, make) in fixtures {
            if is_updating_golden_files() && !data(name).exists() {
                make(&data(name));
            }
        }
    });
}

/// Returns a copy of a committed directory without its report.
fn copy(name: &str) -> tempfile::TempDir {
    create_missing_fixtures();
    let copy = tempfile::tempdir().unwrap();
    copy_results(&data(name), copy.path());
    copy
}

/// Compares the report of a committed directory and all its tables with the golden files.
fn check_golden_report(name: &str) {
    create_missing_fixtures();
    // The LaTeX files have the directory's name.
    let dir = tempfile::tempdir().unwrap();
    let copy = dir.path().join(name);
    copy_results(&data(name), &copy);
    let report = report::write(&copy).unwrap();
    let written = fs::read_to_string(copy.join("report.md")).unwrap();
    assert_eq!(written, report.markdown);
    assert_golden(data(name).join("report.md"), &report.markdown);
    assert_golden(data(name).join("report.txt"), &report.terminal);
    let draft = crate::default_draft(std::slice::from_ref(&copy)).unwrap();
    agreement::check(&draft);
    keys::check(name, &draft, &copy);
    let tables = files(&copy.join("tables"));
    for format in ["md", "tex", "csv"] {
        let mut text = String::new();
        for (path, table) in tables
            .iter()
            .filter(|(path, _)| path.extension().unwrap() == format)
        {
            let name = path.file_name().unwrap().display();
            text += &format!("==> {name} <==\n{}\n", str::from_utf8(table).unwrap());
        }
        assert_golden(data(name).join(format!("tables.{format}")), &text);
    }
    for line in report.terminal.lines() {
        let is_table = !line.starts_with('-');
        assert!(!is_table || line.chars().count() <= 110, "too wide: {line}");
        assert!(!line.contains('\u{1b}'), "it has colours: {line}");
    }
}

/// Compares a run in `results/` with its committed report and the plots in that report.
fn check_committed(name: &str) {
    let committed = committed(name);
    let dir = tempfile::tempdir().unwrap();
    let copy = dir.path().join(name);
    copy_results(&committed, &copy);
    let draft = crate::default_draft(std::slice::from_ref(&copy)).unwrap();
    draft.write(&copy).unwrap();
    keys::check(name, &draft, &copy);
    agreement::check(&draft);
    let markdown = &draft.report().markdown;
    assert_golden(committed.join("report.md"), markdown);
    for link in markdown.split("](plots/").skip(1) {
        let (file, _) = link.split_once(')').unwrap();
        let plot = Path::new("plots").join(file);
        assert_golden(
            committed.join(&plot),
            &fs::read_to_string(copy.join(&plot)).unwrap(),
        );
    }
}

/// Returns the names of the committed runs. `results/` may also hold the user's own.
fn committed_names() -> impl Iterator<Item = &'static str> {
    let links = include_str!("../../results/README.md").split("](");
    links.filter_map(|link| {
        let (name, _) = link.split_once("/report.md)")?;
        Some(name)
    })
}

/// Returns the committed run of a suite. It will be measured again, so assert only what holds for
/// any complete run of the suite. A test that needs a certain value or finding uses [`measured`].
fn committed(suite: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../results")
        .join(suite)
}

/// Returns some runs of a suite that an earlier version measured. They never change.
/// `data/measured/README.md` lists them.
fn measured(suite: &str) -> PathBuf {
    data("measured").join(suite)
}

#[test]
fn results_of_earlier_versions_are_reported() {
    for (suite, version) in [
        ("conditions", "0.1.0"),
        ("delivery", "0.1.0"),
        ("elections", "0.1.0"),
        ("exam", "0.1.3"),
        ("growth", "0.1.3"),
        ("peers", "0.1.3"),
        ("places", "0.1.6"),
    ] {
        let draft = default_draft(&[measured(suite)]).unwrap();
        agreement::check(&draft);
        let markdown = &draft.report().markdown;
        let build = format!("| telegraft | {version}, revision ");
        assert!(markdown.contains(&build), "{suite}: {markdown}");
        for warning in ["Problem in ", "Several problems", "is damaged"] {
            assert!(!markdown.contains(warning), "{suite}: {markdown}");
        }
    }
}

#[test]
fn the_committed_runs_have_current_reports() {
    let names: Vec<&str> = committed_names().collect();
    assert!(!names.is_empty());
    std::thread::scope(|threads| {
        for name in names {
            threads.spawn(move || check_committed(name));
        }
    });
}

/// Puts the runs of `runs.csv` into an order that follows from `seed`. The rows of a run stay
/// together.
fn shuffle_runs(directory: &Path, seed: u64) {
    let path = directory.join("runs.csv");
    let text = fs::read_to_string(&path).unwrap();
    let mut lines: Vec<&str> = text.split_inclusive('\n').collect();
    lines[1..].sort_by_cached_key(|line| {
        let mut hasher = DefaultHasher::new();
        (seed, line.split(',').nth(1)).hash(&mut hasher);
        hasher.finish()
    });
    fs::write(path, lines.concat()).unwrap();
}

#[test]
#[ignore = "slow: CI runs it"]
fn no_result_depends_on_the_order_of_the_runs() {
    let check = |suite: &str, seed: u64| {
        let copy = tempfile::tempdir().unwrap();
        copy_results(&committed(suite), copy.path());
        shuffle_runs(copy.path(), seed);
        let draft = crate::default_draft(&[copy.path().to_owned()]).unwrap();
        agreement::check(&draft);
        let expected = fs::read_to_string(committed(suite).join("report.md")).unwrap();
        // The later sections list single runs, and the plots over time show the first run in the
        // file.
        let (results, _) = draft
            .report()
            .markdown
            .split_once("\n## How was it measured?")
            .unwrap();
        let result_lines = results
            .lines()
            .filter(|line| line.starts_with(['|', '-']) || line.starts_with("**"));
        let changed_lines: Vec<&str> = result_lines
            .filter(|line| !expected.contains(line))
            .collect();
        assert!(
            changed_lines.is_empty() || is_updating_golden_files(),
            "{suite}, seed {seed}: {changed_lines:#?}"
        );
        // etcd could be compared with either transport of Telegraft; the default one is chosen.
        let compares_etcd = |line: &str| {
            line.contains("| etcd ×3, 1024 clients |")
                && line.ends_with("| telegraft ×3, 1024 clients |")
        };
        assert!(
            suite != "peers" || results.lines().any(compares_etcd),
            "seed {seed}"
        );
    };
    std::thread::scope(|threads| {
        for (suite, seed) in [("exam", 1), ("peers", 2)] {
            threads.spawn(move || check(suite, seed));
        }
    });
}

#[test]
fn a_successful_suite() {
    check_golden_report("well");
}

/// One run failed its audit, one was interrupted while its row was written, one had a saturated
/// generator, one has no histograms, and one had many timeouts.
#[test]
fn a_suite_with_invalid_and_interrupted_runs() {
    check_golden_report("troubled");
}

/// The report compares offered with achieved rates, response with service times, and the results
/// with those of the original system.
#[test]
fn open_loops_and_workloads_of_the_original() {
    check_golden_report("open");
}

/// The report merges the shards of four generators.
#[test]
fn a_run_of_four_shards() {
    check_golden_report("shards");
}

/// The probes of a search for the highest rate.
#[test]
fn a_search_for_the_highest_rate() {
    check_golden_report("search");
}

/// One run is consistent, one is violated, and one lacks the effect of a requested fault.
#[test]
fn stress_runs() {
    check_golden_report("stress");
}

#[test]
fn the_report_of_an_empty_suite_names_the_missing_files() {
    let dir = tempfile::tempdir().unwrap();
    fs::copy(
        data("well").join("suite.toml"),
        dir.path().join("suite.toml"),
    )
    .unwrap();
    let report = report::write(dir.path()).unwrap();
    for file in ["environment.json", "runs.csv", "intervals.csv"] {
        let line = format!("- ⚠ {file}: there is no such file\n");
        assert!(report.markdown.contains(&line), "{}", report.markdown);
        assert!(report.terminal.contains(&line), "{}", report.terminal);
    }
    assert!(report.markdown.contains("There is no run to report"));

    let absent = report::write(&dir.path().join("absent")).unwrap_err();
    assert!(absent.to_string().contains("absent"), "{absent}");
}

/// The report of another program is not overwritten.
#[test]
fn a_directory_without_results_is_an_error() {
    let dir = tempfile::tempdir().unwrap();
    let foreign_report = dir.path().join("report.md");
    fs::write(&foreign_report, "mine").unwrap();
    fs::create_dir(dir.path().join("chapters")).unwrap();
    let error = report::write(dir.path()).unwrap_err().to_string();
    let start = format!(
        "{}: it is not a result directory: it has none of runs.csv, suite.toml",
        dir.path().display()
    );
    assert!(error.starts_with(&start), "{error}");
    assert_eq!(fs::read_to_string(&foreign_report).unwrap(), "mine");
    assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 2);
}

/// A report can be shown even if it cannot be written.
#[test]
fn a_report_can_be_shown_without_writing_it() {
    let copy = copy("well");
    let draft = crate::default_draft(&[copy.path().to_owned()]).unwrap();
    assert!(!copy.path().join("report.md").exists());
    // A file with this name is in the way.
    let file = copy.path().join("runs.csv");
    let error = draft.write(&file).unwrap_err().to_string();
    assert!(error.contains("runs.csv"), "{error}");
    assert!(draft.report().terminal.contains("telegraft ×3"));
    assert_eq!(&report::write(copy.path()).unwrap(), draft.report());
}

#[test]
fn files_of_a_later_version_are_skipped_with_a_warning() {
    let copy = copy("well");
    let path = copy.path().join("environment.json");
    let text = fs::read_to_string(&path).unwrap();
    let later = text.replace("\"schema_version\": 1", "\"schema_version\": 9");
    fs::write(&path, later).unwrap();
    let report = report::write(copy.path()).unwrap();
    let expected = "- ⚠ environment.json:1: this is format version 9, but this binary supports \
                    versions up to 1: a later telegraft wrote it\n";
    assert!(report.terminal.contains(expected), "{}", report.terminal);
    assert!(report.terminal.contains("telegraft ×3"));
}

/// Percentiles are those of all trials together.
#[test]
fn trials_are_pooled_and_never_averaged() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("results");
    // Two trials have 100 operations of 1 ms each, and one has 100 of 100 ms. The pooled p50 is 1
    // ms and the p90 100 ms; averages would be 34 ms. The slow trial counts as a stall.
    fixtures::trials(&path, &[1_000, 1_000, 100_000], 0);
    let report = report::write(&path).unwrap();
    let latency = line_with(
        &report.markdown,
        "| write-heavy | send | ⚠ telegraft ×3 |",
        1,
    );
    assert_eq!(
        latency,
        "| write-heavy | send | ⚠ telegraft ×3 | 1.00 | 100 | 100 | ⚠ 100 | 100 | 300 |"
    );
}

/// 2 of 102 operations fail in each trial. Together that is 4 of 204, which is more than 1 %.
#[test]
fn failures_are_pooled_too() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("results");
    fixtures::trials(&path, &[1_000, 1_000], 2);
    let report = report::write(&path).unwrap();
    assert_eq!(
        line_with(&report.markdown, "| write-heavy | send | telegraft ×3 |", 1),
        "| write-heavy | send | telegraft ×3 | 1.00 | 1.00 | >timeout | >timeout | >timeout | 200 |"
    );
}

/// A run that lost messages is invalid, whatever its verdict says.
#[test]
fn runs_with_a_failed_audit_are_invalid() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("results");
    fixtures::trials(&path, &[1_000, 2_000], 0);
    let runs = path.join("runs.csv");
    let text = fs::read_to_string(&runs).unwrap();
    let (first, second) = text.rsplit_once(",ok,valid,").unwrap();
    fs::write(&runs, format!("{first},1 message is lost,valid,{second}")).unwrap();
    let report = report::write(&path).unwrap();
    let throughput = line_with(
        &report.markdown,
        "| write-heavy | send | ⚠ telegraft ×3 |",
        0,
    );
    assert!(throughput.ends_with("| ⚠ 1/2 | ⚠ failed |"), "{throughput}");
    assert!(
        report
            .terminal
            .contains("⚠ The audit of telegraft-3-write-heavy-t2 found: 1 message"),
        "{}",
        report.terminal
    );
}

/// Returns the line with the index `nth` among those that begin with `start`.
fn line_with<'a>(text: &'a str, start: &str, nth: usize) -> &'a str {
    text.lines()
        .filter(|line| line.starts_with(start))
        .nth(nth)
        .unwrap()
}

/// Latencies that are missing from a histogram must not improve its percentiles.
#[test]
fn incomplete_histograms_are_left_out() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("results");
    fixtures::trials(&path, &[1_000, 1_000], 0);
    let runs = path.join("runs.csv");
    let text = fs::read_to_string(&runs).unwrap();
    fs::write(&runs, text.replace(",100,0,0,0,", ",101,0,0,0,")).unwrap();
    let report = report::write(&path).unwrap();
    assert!(
        report.terminal.contains(
            "it has 100 latencies of send, but 101 successes according to runs.csv: skipped"
        ),
        "{}",
        report.terminal
    );
    assert_eq!(
        line_with(&report.markdown, "| write-heavy | send | telegraft ×3 |", 1),
        "| write-heavy | send | telegraft ×3 | ⚠ 1.00 | ⚠ 1.00 | ⚠ 1.00 | ⚠ 1.00 | ⚠ 1.00 | ⚠ 202 |"
    );
}

/// A second report is the same, and does not read the first one.
#[test]
fn a_second_report_is_the_same() {
    let copy = copy("troubled");
    let first = report::write(copy.path()).unwrap();
    assert_eq!(report::write(copy.path()).unwrap(), first);
    let entries: Vec<_> = fs::read_dir(copy.path()).unwrap().collect();
    assert!(entries.iter().all(|entry| {
        let name = entry.as_ref().unwrap().file_name();
        !name.to_string_lossy().ends_with(".new")
    }));
}

/// Returns each file below a directory with its content.
fn files(directory: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.append(&mut files(&path));
        } else {
            found.push((path.clone(), fs::read(&path).unwrap()));
        }
    }
    found.sort();
    found
}

/// Spreadsheets and later versions save the file in other forms. If it can be read, the report is
/// the same. Otherwise the error names the file, and nothing changes.
#[test]
#[ignore = "slow: CI runs it"]
fn a_report_survives_an_unreadable_runs_csv() {
    let utf_16 = |text: &str| {
        let units = "\u{feff}".encode_utf16().chain(text.encode_utf16());
        units.flat_map(u16::to_le_bytes).collect::<Vec<u8>>()
    };
    let header = |text: &str| text.lines().next().unwrap().to_owned();
    let saved: [(&str, Vec<u8>); 6] = {
        let text = fs::read_to_string(data("well").join("runs.csv")).unwrap();
        [
            ("semicolons", text.replace(',', ";").into_bytes()),
            (
                "capitals",
                text.replacen(&header(&text), &header(&text).to_uppercase(), 1)
                    .into_bytes(),
            ),
            ("a title", format!("Runs of Monday\n{text}").into_bytes()),
            ("UTF-16", utf_16(&text)),
            ("a later version", text.replace("\n1,", "\n2,").into_bytes()),
            ("nothing", Vec::new()),
        ]
    };
    let copy = copy("well");
    let good = report::write(copy.path()).unwrap();
    for (form, bytes) in saved {
        fs::write(copy.path().join("runs.csv"), bytes).unwrap();
        let before = files(copy.path());
        match report::write(copy.path()) {
            Ok(report) => assert_eq!(report, good, "{form}"),
            Err(error) => {
                let location = format!("{}:", copy.path().join("runs.csv").display());
                assert!(error.to_string().starts_with(&location), "{form}: {error}");
                assert_eq!(files(copy.path()), before, "{form}");
            }
        }
    }
}

#[test]
fn a_report_is_not_replaced_by_one_that_lost_runs() {
    let copy = copy("well");
    let runs = copy.path().join("runs.csv");
    let good = fs::read_to_string(&runs).unwrap();
    let bad = good.replacen(",10.0,send,549", ",10.0,send,many", 1);
    assert_ne!(good, bad);
    report::write(copy.path()).unwrap();
    fs::write(&runs, &bad).unwrap();
    let before = files(copy.path());
    let error = report::write(copy.path()).unwrap_err().to_string();
    let start = "runs.csv:2: column attempts: ";
    assert!(
        error.starts_with(start) && error.ends_with("telegraft-1-write-heavy-t1"),
        "{error}"
    );
    assert_eq!(files(copy.path()), before);

    // Another directory has no report that would lose runs.
    let elsewhere = copy.path().join("elsewhere");
    let partial_report = report::write_all(&[copy.path().to_owned()], &elsewhere).unwrap();
    assert!(
        partial_report.markdown.contains(start),
        "{}",
        partial_report.markdown
    );
    // Reports on other runs may replace this one, because the user asked for them.
    let others = self::copy("open");
    report::write_all(&[others.path().to_owned()], &elsewhere).unwrap();
}

/// Sets a column in all rows of a run, and adds the column if it does not exist.
fn set_run_column(dir: &Path, run: &str, column: &str, value: &str) {
    let path = dir.join("runs.csv");
    ensure_column(&path, column);
    set_cells(&path, column, value, |_, row| &row[1] == run);
}

/// The leader died before the first second ended, so the samples show only its successor.
#[test]
fn a_leader_change_recorded_only_in_events_is_counted() {
    let copy = copy("well");
    let changes = || {
        let json = crate::default_draft(&[copy.path().to_owned()])
            .unwrap()
            .json()
            .unwrap();
        let json: serde_json::Value = serde_json::from_str(&json).unwrap();
        let rows = json["tables"]["consistency"]["rows"]
            .as_array()
            .unwrap()
            .iter();
        rows.filter_map(|row| row["leader_changes"].as_u64())
            .sum::<u64>()
    };
    let before = changes();
    let events = copy.path().join("events.csv");
    let text = fs::read_to_string(&events).unwrap();
    fs::write(
        &events,
        text + "1,telegraft-3-write-heavy-t1,1.004,leader,2,term 2\n",
    )
    .unwrap();
    assert_eq!(changes(), before + 1);
}

#[test]
fn repeated_fsync_stalls_in_the_disk_probe_are_reported() {
    let reports_stalls = |count: u32| {
        let copy = copy("well");
        let path = copy.path().join("environment.json");
        let stalls = format!(
            r#"{{"fdatasync_stalls": {{"seconds": 1.5, "count": {count}, "median_us": 10200}},"#
        );
        fs::write(
            &path,
            fs::read_to_string(&path).unwrap().replacen('{', &stalls, 1),
        )
        .unwrap();
        let draft = crate::default_draft(&[copy.path().to_owned()]).unwrap();
        draft.report().markdown.contains(&format!(
            "stalled {count} times in 1.50 s, for about 10.2 ms each"
        ))
    };
    assert!(reports_stalls(15) && !reports_stalls(1));
}

#[test]
fn delivery_summary_shows_delivery_latency() {
    let draft = crate::default_draft(&[measured("delivery")]).unwrap();
    let text = printed(&draft);
    assert!(text.contains("replicas  delivery p50 ms  ops/s"), "{text}");
    assert!(line_with(&text, "poll-2s", 0).contains(" 1,000 "), "{text}");
}

#[test]
fn cpu_contention_is_reported_only_on_a_single_busy_machine() {
    let contention_answer = |column: &str, value: &str| {
        let copy = copy("well");
        for (replicas, trial) in [1, 3].into_iter().flat_map(|n| [(n, 1), (n, 2), (n, 3)]) {
            let run = format!("telegraft-{replicas}-write-heavy-t{trial}");
            set_run_column(copy.path(), &run, "machine_busy", "0.9");
            set_run_column(copy.path(), &run, column, value);
        }
        let draft = crate::default_draft(&[copy.path().to_owned()]).unwrap();
        let mut answers = draft
            .summary()
            .answers
            .iter()
            .map(|answer| answer.text.clone());
        answers.find(|text| text.contains("competed for CPU"))
    };
    let text = contention_answer("machine_stolen", "0").unwrap();
    // The suite has faults, with which `bench` refuses a CPU limit.
    assert!(
        text.contains("16 % lower") && !text.contains("--cpus"),
        "{text}"
    );
    assert_eq!(contention_answer("machine_busy", "0.3"), None);
    assert_eq!(contention_answer("hosts", "a b c"), None);
}

/// `--target` may name only some replicas, and the audit reads no others.
#[test]
fn an_audit_of_some_replicas_is_reported_as_partial() {
    let copy = copy("well");
    set_run_column(
        copy.path(),
        "telegraft-3-write-heavy-t1",
        "audited_replicas",
        "1",
    );
    let terminal = report::write(copy.path()).unwrap().terminal;
    for expected in [
        "The audit of 20 runs found every acknowledged message on every replica.",
        "In 1 run, the audit read only 1 of 3 replicas, and these have every acknowledged message.",
    ] {
        // The terminal output has line breaks within sentences.
        let terminal = terminal.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(terminal.contains(expected), "{terminal}");
    }
}

#[test]
fn timed_runs_show_an_unlimited_operation_count() {
    let timed = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/well");
    let text = fs::read_to_string(timed.join("runs.csv")).unwrap();
    let (header, rows) = text.split_once('\n').unwrap();
    let text = format!("{header},operation_count\n{}", rows.replace('\n', ",500\n"));
    let counted = tempfile::tempdir().unwrap();
    fs::write(counted.path().join("runs.csv"), text).unwrap();
    let draft = crate::default_draft(&[counted.path().to_owned(), timed]).unwrap();
    let markdown = &draft.report().markdown;
    assert!(markdown.contains("operations unlimited"), "{markdown}");
    assert!(!markdown.contains("operations 0"), "{markdown}");
}
