//! A report's summary counts every input that the report does not use, and loses no violation.

use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::{Value, json};
use telegraft_analysis::compare;
use telegraft_analysis::report::Summary;
use telegraft_test_support::set_cells;

use super::*;

fn summary(paths: &[&Path]) -> Summary {
    let paths: Vec<PathBuf> = paths.iter().map(|path| path.to_path_buf()).collect();
    crate::default_draft(&paths).unwrap().summary().clone()
}

/// Returns the warnings and the notes.
fn remarks(summary: &Summary) -> String {
    [&summary.warnings[..], &summary.notes].concat().join("\n")
}

/// Sets a column of `runs.csv` in the rows whose index `is_chosen`.
fn set_column(dir: &Path, column: &str, text: &str, is_chosen: impl Fn(usize) -> bool) {
    let path = dir.join("runs.csv");
    if path.exists() {
        set_cells(&path, column, text, |row, _| {
            // Line numbers start at 1, and the first line is the header.
            row.checked_sub(2).is_some_and(&is_chosen)
        });
    }
}

fn write_situations(dir: &Path, outcome: &str, interrupted: bool) {
    let file = json!({"schema_version": 1, "system": "mine", "interrupted": interrupted, "situations": [
        {"name": "killed-leader", "standing": "passed"},
        {"name": "figure-8", "standing": outcome, "reason": null},
    ]});
    fs::create_dir_all(dir).unwrap();
    fs::write(dir.join("situations.json"), file.to_string()).unwrap();
}

#[test]
fn situations_get_a_report_and_the_worst_one_decides() {
    let dir = tempfile::tempdir().unwrap();
    for (outcome, interrupted, expected) in [
        ("passed", false, Some(true)),
        ("passed", true, None),
        ("failed", false, None),
        ("a later word", false, None),
        ("violated", true, Some(false)),
    ] {
        write_situations(dir.path(), outcome, interrupted);
        let found = summary(&[dir.path()]);
        assert_eq!(found.consistent, expected, "{outcome}");
        // The summary says what situations cannot test, and reports no problem in their file.
        let remarks = remarks(&found);
        assert!(remarks.starts_with("Gaps: "), "{remarks}");
        assert_eq!(remarks.lines().count(), 1, "{remarks}");
    }
    report(dir.path());
    assert!(table_row(dir.path(), "situations", "| mine | figure-8").contains("⚠ violated"));
    let sides = [committed("open"), dir.path().to_owned()];
    let compared = compare::sides(&sides[..1], &sides, 0.02).unwrap();
    assert!(compared.terminal().contains("(1 violated)"));

    edit(&dir.path().join("situations.json"), |text| {
        text[..40].to_owned()
    });
    let found = summary(&[&committed("stress/five"), dir.path()]);
    assert_eq!(found.consistent, None);
    assert!(remarks(&found).contains("situations.json:1"));
}

#[test]
fn a_spreadsheet_error_is_reported_with_its_line_in_any_column() {
    for column in ["ok_per_s", "workload", "audit"] {
        let dir = copy("open");
        set_column(dir.path(), column, "#REF!", |at| at == 0);
        let found = summary(&[dir.path()]);
        let expected_remark = format!("runs.csv:2: column {column}: \"#REF!\"");
        assert!(remarks(&found).contains(&expected_remark), "{found:?}");
        assert_eq!(found.consistent, Some(true));
    }
}

#[test]
fn a_file_of_runs_has_a_report_with_or_without_its_directory() {
    let whole = summary(&[&committed("well")]);
    let dir = copy("well");
    assert_eq!(summary(&[&committed("well/runs.csv")]), whole);

    let file = dir.path().join("my runs.csv");
    fs::rename(dir.path().join("runs.csv"), &file).unwrap();
    let alone = summary(&[&file]);
    let rates = |summary: &Summary| {
        summary
            .rows
            .iter()
            .map(|row| row.ops_per_s)
            .collect::<Vec<_>>()
    };
    assert_eq!(rates(&alone), rates(&whole));
    assert!(remarks(&alone).contains("median over the trials"));
    let rows = ResultDir::open(&committed("well"))
        .unwrap()
        .read_runs()
        .unwrap()
        .rows;
    let is_trial = |id: &str| id.starts_with("telegraft-1-write-heavy-t");
    let trials = rows
        .iter()
        .filter(|(_, row)| is_trial(&row.run_id) && row.op.as_str() == "all");
    let mut p99: Vec<u64> = trials
        .map(|(_, row)| match row.response_p99_us {
            LatencyUs::Known(us) => us,
            other => panic!("{other:?}"),
        })
        .collect();
    p99.sort_unstable();
    assert_eq!(alone.rows[0].p99, LatencyUs::Known(p99[p99.len() / 2]));
}

#[test]
fn a_copied_file_of_runs_counts_once_in_either_order() {
    let whole = committed("well");
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("runs.csv");
    fs::copy(whole.join("runs.csv"), &file).unwrap();
    for found in [summary(&[&whole, &file]), summary(&[&file, &whole])] {
        assert_eq!(found.rows, summary(&[&whole]).rows);
        assert_eq!(
            number_after("as duplicates: ", &remarks(&found)),
            run_count(&whole)
        );
    }
}

#[test]
fn a_users_table_does_not_replace_the_report_of_results() {
    let results = copy("open");
    let user_dir = tempfile::tempdir().unwrap();
    let file = user_dir.path().join("runs.csv");
    fs::write(&file, "nodes,tps\n3,7\n").unwrap();
    let table = report::ForeignReport::of_tables(std::slice::from_ref(&file), &"".parse().unwrap())
        .unwrap();
    let error = table.write(results.path()).unwrap_err().to_string();
    assert!(error.contains("it holds results"), "{error}");
    table.write(user_dir.path()).unwrap();
}

#[test]
fn a_cluster_size_from_another_directory_is_unpaired_and_states_its_warm_up() {
    let first = copy("well");
    let second = copy("well");
    // Two searches with different loads would be two experiments.
    for copy in [&first, &second] {
        fs::remove_file(copy.path().join("find-max.csv")).unwrap();
    }
    edit(&second.path().join("runs.csv"), |text| {
        let is_kept =
            |line: &&str| line.starts_with("schema") || line.contains("telegraft-1-write-heavy-t");
        text.lines()
            .filter(is_kept)
            .flat_map(|line| [line, "\n"])
            .collect()
    });
    set_column(second.path(), "replicas", "7", |_| true);
    set_column(second.path(), "config_hash", "seven", |_| true);
    let word = format!(
        "both={},{}",
        first.path().display(),
        second.path().display()
    );
    let both = report::Arguments::parse(&[word.into()]).unwrap();
    let draft = report::draft(&both, &[]).unwrap();
    assert!(draft.summary().rows.iter().any(|row| row.replicas == 7));
    assert!(
        draft
            .report()
            .markdown
            .contains("paired only within a directory")
    );

    set_column(second.path(), "warmup_s", "7.5", |_| true);
    let summary = report::draft(&both, &[]).unwrap().summary().clone();
    assert!(summary.rows.iter().any(|row| row.replicas == 7));
    let text = remarks(&summary);
    assert!(text.contains("warmup 7.5s"), "{text}");
}

/// What happens to a result directory.
#[derive(Clone, Debug)]
enum Damage {
    /// Overwrites cells of `runs.csv`.
    Cells {
        column: &'static str,
        text: &'static str,
        rows: std::ops::Range<usize>,
    },
    Remove(&'static str),
    CutInHalf(&'static str),
}

fn damage() -> impl Strategy<Value = Damage> {
    use prop::sample::select;
    let files = [
        "runs.csv",
        "latency",
        "verdict",
        "intervals.csv",
        "suite.toml",
        "environment.json",
    ];
    let columns = select(vec!["ok_per_s", "replicas", "response_p99_us", "trial"]);
    let cells = (
        columns,
        select(vec!["#REF!", "fast", "-1"]),
        0..4_usize,
        1..40_usize,
    );
    prop_oneof![
        3 => cells.prop_map(|(column, text, from, count)| {
            Damage::Cells { column, text, rows: from..from + count }
        }),
        2 => select(files.to_vec()).prop_map(Damage::Remove),
        1 => select(files[3..].to_vec()).prop_map(Damage::CutInHalf),
    ]
}

fn apply(damage: &Damage, dir: &Path) {
    match damage {
        Damage::Cells { column, text, rows } => {
            set_column(dir, column, text, |at| rows.contains(&at))
        }
        Damage::Remove(name) if dir.join(name).is_dir() => {
            fs::remove_dir_all(dir.join(name)).unwrap()
        }
        Damage::Remove(name) | Damage::CutInHalf(name) if !dir.join(name).exists() => {}
        Damage::Remove(name) => fs::remove_file(dir.join(name)).unwrap(),
        Damage::CutInHalf(name) => edit(&dir.join(name), |text| text[..text.len() / 2].to_owned()),
    }
}

/// Sums the numbers that follow these words, in the remarks on at most two sections.
fn number_after(words: &str, text: &str) -> usize {
    let number = |(start, rest): (&str, &str)| {
        let sections = 1 + usize::from(start.contains("Each experiment: "));
        sections * rest.split(' ').next().unwrap().parse::<usize>().unwrap()
    };
    let lines = text.lines().filter_map(|line| line.split_once(words));
    lines.map(number).sum()
}

fn run_count(dir: &Path) -> usize {
    let rows = ResultDir::open(dir).unwrap().read_runs().unwrap().rows;
    let ids: std::collections::BTreeSet<String> =
        rows.into_iter().map(|(_, row)| row.run_id).collect();
    ids.len()
}

proptest! {
    // A failure prints its seed and the smallest input.
    #![proptest_config(ProptestConfig { cases: 48, max_shrink_iters: 64, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow: CI runs it"]
    fn each_run_is_used_or_counted_and_no_violation_is_lost(
        inputs in vec((prop::sample::select(vec!["well", "open", "stress/five", "stress/violated"]), vec(damage(), 0..4), 0..10), 1..4),
    ) {
        let root = tempfile::tempdir().unwrap();
        copy_results(&committed("open"), &root.path().join("sound"));
        let mut input_runs = run_count(&committed("open"));
        let mut is_violated = false;
        let mut without_rows = Vec::new();
        for (at, (name, damages, draw)) in inputs.iter().enumerate() {
            // Each kind of violation is planted in one of ten inputs.
            let fails_audit = *draw == 0;
            let fails_situation = *draw == 1;
            let dir = root.path().join(format!("input-{at}"));
            copy_results(&committed(name), &dir);
            let runs = run_count(&dir);
            if fails_audit {
                set_column(&dir, "audit", "a message is lost", |row| row == 1);
            }
            for damage in damages {
                apply(damage, &dir);
            }
            let has_rows = dir.join("runs.csv").exists();
            let has_verdict = dir.join("verdict").exists();
            if fails_situation {
                let parent = if has_rows { &dir } else { root.path() };
                write_situations(&parent.join("situations-mine"), "violated", false);
            }
            let fails_stress = *name == "stress/violated" && (has_rows || has_verdict);
            is_violated |= fails_situation || (fails_audit && has_rows) || fails_stress;
            if has_rows {
                input_runs += runs;
            } else {
                without_rows.push(format!("input-{at}"));
            }
        }
        let draft = crate::default_draft(&[root.path().to_owned()]).unwrap();
        let text = remarks(draft.summary());
        prop_assert_eq!(draft.summary().consistent == Some(false), is_violated, "{}", &draft.summary().verdict);
        prop_assert!(without_rows.iter().all(|name| text.contains(name)), "{}", text);
        // With a name, there is one section for the benchmarks and one for the stress runs.
        let named = report::Arguments::parse(&[format!("all={}", root.path().display()).into()]).unwrap();
        let draft = report::draft(&named, &[]).unwrap();
        let text = remarks(draft.summary());
        match draft.json() {
            Ok(json) => {
                let used = serde_json::from_str::<Value>(&json).unwrap()["runs"].as_array().unwrap().len();
                let skipped = number_after("readable row): ", &text) + number_after("as duplicates: ", &text);
                prop_assert_eq!(used + skipped, input_runs, "{}", text);
            }
            // A file without any readable row ends the command.
            Err(error) => prop_assert!(error.to_string().contains("runs.csv:2"), "{}", error),
        }
    }
}
