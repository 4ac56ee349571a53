//! Reports on several directories: the shards of one run, and separate runs.

use std::fs;
use std::path::{Path, PathBuf};

use telegraft_analysis::report::{self, Report};
use tempfile::TempDir;

use crate::fixtures::{self, RUN, ShardFixture, timings, write_shard};

/// The whole load from one generator.
const UNSHARDED: ShardFixture = ShardFixture {
    shard: "",
    shard_index: 0,
    shard_count: 1,
    failed: 0,
    verdict: "valid",
    audit: "ok",
};

/// The shards of a run by four generators.
const SHARD_NAMES: [&str; 4] = ["1/4", "2/4", "3/4", "4/4"];

/// Returns the shards of a run by four generators.
fn four_shards() -> [ShardFixture; 4] {
    std::array::from_fn(|shard_index| ShardFixture {
        shard: SHARD_NAMES[shard_index],
        shard_index,
        shard_count: 4,
        ..UNSHARDED
    })
}

/// Directories with shards, and the report on all of them.
struct Reported {
    dir: TempDir,
    report: Report,
}

fn report_on(shards: &[ShardFixture]) -> Reported {
    let dir = tempfile::tempdir().unwrap();
    let paths: Vec<PathBuf> = (1..=shards.len())
        .map(|n| dir.path().join(format!("generator-{n}")))
        .collect();
    for (path, fixture) in paths.iter().zip(shards) {
        write_shard(path, *fixture);
    }
    let report = report::write_all(&paths, &paths[0]).unwrap();
    Reported { dir, report }
}

/// Returns the rows of all tables with measurements.
fn rows(report: &Report) -> Vec<&str> {
    let markdown = &report.markdown;
    let (results, _) = markdown.split_once("## How was it measured?").unwrap();
    let (_, all_runs) = markdown.split_once("**All runs.**").unwrap();
    let (all_runs, _) = all_runs.split_once("\n## ").unwrap();
    let lines = results.lines().chain(all_runs.lines());
    let found: Vec<&str> = lines.filter(|line| line.starts_with('|')).collect();
    assert!(found.len() > 20, "{}", report.markdown);
    found
}

/// Returns a whole table of the report on a directory, with the rows of each kind of operation.
fn table(dir: &Path, name: &str) -> String {
    let out = tempfile::tempdir().unwrap();
    report::write_all(&[dir.to_owned()], out.path()).unwrap();
    fs::read_to_string(out.path().join(format!("tables/{name}.md"))).unwrap()
}

#[test]
fn four_shards_have_the_same_report_as_one_generator() {
    let whole = report_on(&[UNSHARDED]);
    let sharded = report_on(&four_shards());
    assert_eq!(rows(&sharded.report), rows(&whole.report));

    let text = &sharded.report.markdown;
    let from = "1: generator-1, 2: generator-2, 3: generator-3, 4: generator-4";
    let line = format!("| {RUN} | 4 of 4 | {from} |\n");
    assert!(text.contains(&line), "{text}");
    assert!(!text.contains("What is missing"), "{text}");

    // The order of the directories does not matter.
    let [one, two, three, four] = four_shards();
    let reordered = report_on(&[three, one, four, two]);
    assert_eq!(rows(&reordered.report), rows(&whole.report));
}

#[test]
fn failures_of_all_shards_count_in_percentiles() {
    // 12 of 8,191 sends and 12 of 1,023 reads fail. The p99.9 of both is unknown, and so is the p99
    // of reads. No shard could show that on its own.
    let whole = report_on(&[ShardFixture {
        failed: 12,
        ..UNSHARDED
    }]);
    let sharded = report_on(&four_shards().map(|fixture| ShardFixture {
        failed: 3,
        ..fixture
    }));
    assert_eq!(rows(&sharded.report), rows(&whole.report));
    let [whole, sharded] = [whole, sharded].map(|reported| table(reported.dir.path(), "latency"));
    let timeouts = |text: &str| -> Vec<String> {
        let rows = text.lines().filter(|row| row.contains("| >timeout"));
        rows.map(str::to_owned).collect()
    };
    assert_eq!(timeouts(&sharded), timeouts(&whole));
    assert_eq!(timeouts(&whole).len(), 3, "{whole}");
}

/// Compares the percentiles with the sorted latencies, without any histogram.
#[test]
fn percentiles_of_shards_match_the_latencies() {
    let sharded = report_on(&four_shards());
    let mut send: Vec<u64> = timings("send")
        .into_iter()
        .map(|timing| timing.response_us)
        .collect();
    send.sort_unstable();
    // The slowest operations count as a stall.
    let row = "| write-heavy | send | ⚠ telegraft ×3 |";
    let latency = table(sharded.dir.path(), "latency");
    let cells = latency.lines().find(|line| line.starts_with(row)).unwrap();
    let cells: Vec<&str> = cells.split('|').map(str::trim).collect();
    for (cell, per_mille) in cells[4..=8].iter().zip([500, 900, 990, 999, 1000]) {
        let rank = (send.len() * per_mille).div_ceil(1000);
        let exact_ms = send[rank - 1] as f64 / 1000.0;
        let shown_ms: f64 = cell.replace(',', "").parse().unwrap();
        // The tolerance is 0.1 % for a histogram with three digits, and half of the third printed
        // digit.
        assert!(
            (shown_ms / exact_ms - 1.0).abs() < 0.006,
            "{per_mille}: {shown_ms} {exact_ms}"
        );
    }
    assert_eq!(cells[9], "8,191");
}

/// The report names the problem, marks the run, and leaves it out of all medians.
#[test]
fn missing_duplicate_and_mismatched_shards_are_reported() {
    let [one, two, three, four] = four_shards();
    let wrong_count = ShardFixture {
        shard: "2/3",
        ..two
    };
    let malformed = ShardFixture { shard: "x", ..two };
    for (shards, count, expected) in [
        (vec![one, two, four], "3 of 4", "shard 3 of 4 is missing"),
        (vec![two], "1 of 4", "shards 1, 3, 4 of 4 are missing"),
        (
            vec![one, two, two, three, four],
            "4 of 4",
            "shard 2/4 is duplicated",
        ),
        (
            vec![one, wrong_count, three, four],
            "3 of 4",
            "shard 2/3 has a different shard count; shard 2 of 4 is missing",
        ),
        (
            vec![malformed],
            "1 of ?",
            "shard \"x\" is not of the form 2/4",
        ),
    ] {
        let Reported { report, .. } = report_on(&shards);
        let text = &report.markdown;
        assert!(text.contains(&format!("| {count} |")), "{text}");
        assert!(
            text.contains(&format!("⚠ {RUN} | incomplete: {expected} |")),
            "{expected}: {text}"
        );
        assert!(text.contains("| ⚠ 0/1 | ok |"), "{text}");
        let line = format!("- ⚠ {RUN}: incomplete: {expected}\n");
        assert!(report.terminal.contains(&line), "{}", report.terminal);
        let merged: usize = count[..1].parse().unwrap();
        let has_unused_shard = shards.len() > merged;
        assert_eq!(
            text.contains(": skipped"),
            has_unused_shard || expected.contains("not of the form")
        );
    }
}

#[test]
fn a_run_gets_its_worst_shard_verdict_and_failed_audits_name_their_shard() {
    let [one, two, three, four] = four_shards();
    let lost = "1 acknowledged message is lost (room 7: 41)";
    let Reported { report, .. } = report_on(&[
        ShardFixture {
            verdict: "invalid:errors",
            ..one
        },
        ShardFixture {
            verdict: "invalid:audit",
            audit: lost,
            ..two
        },
        three,
        ShardFixture {
            audit: "skipped",
            ..four
        },
    ]);
    let text = &report.markdown;
    let line = format!("⚠ {RUN} | invalid:audit | shard 2/4: {lost} |");
    assert!(text.contains(&line), "{text}");

    // If one generator skipped its audit, the whole run counts as not audited.
    let Reported { report, .. } = report_on(&[
        one,
        two,
        three,
        ShardFixture {
            audit: "skipped",
            ..four
        },
    ]);
    let line = format!("| {RUN} | valid | skipped |");
    assert!(report.markdown.contains(&line), "{}", report.markdown);
}

#[test]
fn shards_without_their_latencies_have_no_percentiles() {
    let Reported { dir, .. } = report_on(&four_shards());
    let path = dir.path();
    let file = format!("latency/{RUN}.total.hlog");
    fs::remove_file(path.join("generator-3").join(&file)).unwrap();
    // The parent directory represents the four directories in it.
    let report = report::write(path).unwrap();
    let text = table(path, "latency");
    let expected = format!("- ⚠ generator-3/{file}: there is no such file\n");
    assert!(report.terminal.contains(&expected), "{}", report.terminal);
    let row = "| write-heavy | send | telegraft ×3 | – | – | – | – | – | ⚠ 8,191 |";
    assert!(text.contains(row), "{text}");
    assert!(path.join("report.md").is_file());
}

#[test]
fn shards_with_different_clocks_are_reported_with_the_rate_of_their_common_time() {
    let Reported { dir, .. } = report_on(&four_shards());
    let file = format!("latency/{RUN}.total.hlog");
    let log = dir.path().join("generator-4").join(file);
    let text = fs::read_to_string(&log).unwrap();
    let later = text.replace("StartTime: 1772368205.000", "StartTime: 1772368235.000");
    fs::write(&log, later).unwrap();
    let report = report::write(dir.path()).unwrap();
    let expected = "- ⚠ The shards of load-write-heavy-t1 started 30.0 s apart by the clocks of their \
                generators, and none ran longer than 10.0 s.";
    assert!(report.terminal.contains(expected), "{}", report.terminal);
    let warning = "| ⚠ they began 30.0 s apart |";
    assert!(report.markdown.contains(warning), "{}", report.markdown);
    // 8,191 sends in 10 s, as without the gap.
    let row = "| write-heavy | send | ⚠ telegraft ×3 | 819 |";
    let text = table(dir.path(), "throughput");
    assert!(text.contains(row), "{text}");
}

fn set_nonce(path: &Path, nonce: &str) {
    let suite = path.join("suite.toml");
    let text = fs::read_to_string(&suite).unwrap();
    fs::write(&suite, text.replace("5f3a", nonce)).unwrap();
}

#[test]
fn loads_in_separate_directories_are_not_trials_of_each_other() {
    let dir = tempfile::tempdir().unwrap();
    write_shard(&dir.path().join("near"), UNSHARDED);
    let half = ShardFixture {
        shard_count: 2,
        ..UNSHARDED
    };
    write_shard(&dir.path().join("far"), half);
    set_nonce(&dir.path().join("far"), "0001");
    let rows = crate::query::table(&crate::query::query(dir.path()), "", "", "throughput");
    let mut rates: Vec<f64> = rows
        .iter()
        .map(|row| row["ops_per_s"].as_f64().unwrap())
        .collect();
    rates.sort_by(f64::total_cmp);
    assert_eq!(rates.len(), 2, "{rows:?}");
    assert!((rates[1] / rates[0] - 2.0).abs() < 0.02, "{rates:?}");
}

/// Trials from several directories are pooled, unless they come from different machines or
/// builds.
#[test]
fn separate_directories_share_one_report() {
    let dir = tempfile::tempdir().unwrap();
    let [a, b] = ["a", "b"].map(|name| dir.path().join(name));
    fixtures::trials(&a, &[1_000, 2_000], 0);
    fixtures::trials(&b, &[3_000], 0);
    set_nonce(&b, "0001");
    let both = [a.clone(), b.clone()];
    let out = dir.path().join("both");
    let report = report::write_all(&both, &out).unwrap();
    let text = &report.markdown;
    assert_eq!(&fs::read_to_string(out.join("report.md")).unwrap(), text);
    let run = "telegraft-3-write-heavy-t1";
    for line in [
        "| a | 2026-03-01T12:30:05Z | 2 |".to_owned(),
        "| b | 2026-03-01T12:30:05Z | 1 |".to_owned(),
        format!("| a/{run} | valid | ok |"),
        format!("| b/{run} | valid | ok |"),
        "| telegraft-3-write-heavy-t2 | valid | ok |".to_owned(),
        // All three trials together.
        "| write-heavy | send | telegraft ×3 | 2.00 | 3.00 | 3.00 | ⚠ 3.00 | 3.00 | 300 |"
            .to_owned(),
    ] {
        assert!(text.contains(&line), "{line}\n{text}");
    }

    let environment = b.join("environment.json");
    let json = fs::read_to_string(&environment).unwrap();
    let other = json
        .replace("bench-1", "bench-2")
        .replace("Example CPU", "Other CPU");
    assert_ne!(other, json.replace("bench-1", "bench-2"));
    fs::write(&environment, other).unwrap();
    let text = report::write_all(&both, &out).unwrap().markdown;
    for line in [
        "| write-heavy | send | telegraft ×3, in a | 1.00 | 2.00 | 2.00 | ⚠ 2.00 | 2.00 | 200 |",
        "| write-heavy | send | telegraft ×3, in b | 3.00 | 3.00 | 3.00 | ⚠ 3.00 | 3.00 | 100 |",
        "| host | bench-1 (a), bench-2 (b) |",
    ] {
        assert!(text.contains(line), "{line}\n{text}");
    }

    // A different kernel counts as a different machine, and an unknown machine differs from all
    // others.
    let separate_row = "| write-heavy | send | telegraft ×3, in b | 3.00 |";
    fs::write(&environment, json.replace("6.12.1", "6.12.2")).unwrap();
    let text = report::write_all(&both, &out).unwrap().markdown;
    assert!(text.contains(separate_row), "{text}");
    for path in &both {
        fs::remove_file(path.join("environment.json")).unwrap();
    }
    let text = report::write_all(&both, &out).unwrap().markdown;
    assert!(text.contains(separate_row), "{text}");
}

#[test]
fn duplicate_directories_count_once() {
    let dir = tempfile::tempdir().unwrap();
    let [a, copy] = ["a", "copy"].map(|name| dir.path().join(name));
    fixtures::trials(&a, &[1_000], 0);
    fixtures::trials(&copy, &[1_000], 0);
    let report = report::write_all(&[a.clone(), a.clone(), copy], &a).unwrap();
    let expected = "a: it was given twice: the duplicate is ignored\n";
    assert!(report.terminal.contains(expected), "{}", report.terminal);
    let expected = "- ⚠ copy/runs.csv: telegraft-3-write-heavy-t1 is the same run as another \
                directory's: the duplicate is ignored\n";
    assert!(report.terminal.contains(expected), "{}", report.terminal);
    assert!(report.markdown.contains("| 100 |\n"), "{}", report.markdown);
}

#[test]
fn a_shard_that_could_not_be_audited_is_no_violation() {
    let mut shards = four_shards();
    shards[1].verdict = "invalid:audit";
    shards[1].audit = "not possible: a replica did not report its status within 30 s";
    let markdown = report_on(&shards).report.markdown;
    assert!(markdown.contains("could not be audited"), "{markdown}");
    assert!(!markdown.contains("Inconsistent"), "{markdown}");
}
