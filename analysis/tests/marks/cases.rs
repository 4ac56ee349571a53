//! Single rules on marks and their notes.

use std::fs;
use std::path::Path;

use serde_json::Value;
use telegraft_analysis::report::query::{PlotLayout, Query, TableFormat, TableLayout};
use telegraft_analysis::report::{self, Draft};
use telegraft_analysis::write_up::write_up;
use telegraft_formats::results::{LatencyUs, RunRow};
use telegraft_test_support::{ensure_column, set_cells};

use super::{FLAWED_RUN, Flaw, csv_column, plot_by_replicas, result, table};
use crate::fixtures::{Variant, steady_sweep};
use crate::query::{filtered, query, texts};

fn draft(path: &Path) -> Draft {
    crate::default_draft(&[path.to_owned()]).unwrap()
}

/// Returns the summary of the commands in one line.
pub(super) fn printed(path: &Path) -> String {
    let text = anstream::adapter::strip_str(&draft(path).styled_summary("")).to_string();
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

pub(super) fn written_table(path: &Path, file: &str) -> String {
    report::write(path).unwrap();
    fs::read_to_string(path.join("tables").join(file)).unwrap()
}

#[test]
fn programs_get_plain_values_and_the_reason_in_the_flags() {
    let dirs = [Flaw::None, Flaw::Stall].map(|flaw| result("mine", flaw, 7_000));
    let [clean, stalled] = dirs.each_ref().map(|dir| dir.path().join("results"));
    for file in ["throughput.csv", "effects.csv", "replicas.csv"] {
        let [stalled, clean] = [&stalled, &clean].map(|path| written_table(path, file));
        let (header, _) = clean.split_once('\n').unwrap();
        for key in header.split(',') {
            assert_eq!(csv_column(&stalled, key), csv_column(&clean, key));
        }
        let marks = csv_column(&stalled, "marked");
        assert!(marks.iter().any(|keys| !keys.is_empty()), "{stalled}");
    }
    let [clean_json, json] = [&clean, &stalled]
        .map(|path| serde_json::from_str::<Value>(&draft(path).json().unwrap()).unwrap());
    for name in ["results", "throughput", "effects"] {
        assert_eq!(
            json["tables"][name]["rows"],
            clean_json["tables"][name]["rows"]
        );
    }

    let layout = TableLayout {
        metrics: vec!["p99".to_owned()],
        format: TableFormat::Csv,
        ..TableLayout::default()
    };
    let csv = String::from_utf8(query(&stalled).table(&layout).unwrap().bytes).unwrap();
    let flags = csv.lines().map(|line| line.rsplit(',').next().unwrap());
    assert!(
        flags.eq(["flags", "", "", "p99_ms: may be distorted by a stall"]),
        "{csv}"
    );

    let text = stalled.join("text.md");
    let marker = "a <!-- telegraft:value results/5/p99_ms --><!-- /telegraft -->\n";
    fs::write(&text, marker).unwrap();
    write_up(std::slice::from_ref(&stalled), &[], &stalled, &text, false).unwrap();
    assert!(fs::read_to_string(text).unwrap().contains("-->7.00†<!--"));
}

#[test]
fn a_selection_does_not_turn_a_harmless_disturbance_into_a_mark() {
    let dir = tempfile::tempdir().unwrap();
    let variant: Variant = Box::new(|row| {
        if row.trial == 3 {
            row.machine_stolen = Some(0.3);
        }
    });
    steady_sweep(dir.path(), 7, &[variant]);
    for filter in ["", "trial=3"] {
        let layout = TableLayout::default();
        let output = filtered(dir.path(), filter).table(&layout).unwrap();
        let text = String::from_utf8(output.bytes).unwrap() + &output.messages.concat();
        assert!(!text.contains('⚠') && !text.contains("distort"), "{text}");
        // The p99 of that trial alone has the note on its steal, which is no mark.
        assert_eq!(text.contains("steal"), filter == "trial=3", "{text}");
    }
}

#[test]
fn a_workload_that_overloads_on_purpose_gets_no_mark_for_that() {
    let dir = result("mine", Flaw::Overload, 7_000);
    let path = dir.path().join("results");
    assert!(table(&query(&path)).contains('⚠'));
    let suite = fs::read_to_string(path.join("suite.toml")).unwrap();
    fs::write(path.join("suite.toml"), suite + "overload = true\n").unwrap();
    assert!(!table(&query(&path)).contains('⚠'));
}

#[test]
fn programs_learn_of_an_intended_overload_as_of_any_other() {
    let dir = tempfile::tempdir().unwrap();
    let [unintended, intended] = ["unintended", "intended"].map(|name| dir.path().join(name));
    for path in [&unintended, &intended] {
        rate_sweep(path, |_, _| {});
    }
    let suite = fs::read_to_string(intended.join("suite.toml")).unwrap();
    fs::write(intended.join("suite.toml"), suite + "overload = true\n").unwrap();

    let summary = written_table(&intended, "summary.csv");
    assert_eq!(csv_column(&summary, "remark"), ["", "", "overloaded"]);
    assert_eq!(csv_column(&summary, "marked"), ["", "", "remark"]);
    let results = written_table(&intended, "results.csv");
    assert_eq!(
        csv_column(&results, "marked"),
        ["", "", "p50_ms ops_per_s p99_ms"]
    );
    assert_eq!(summary, written_table(&unintended, "summary.csv"));
    assert_eq!(results, written_table(&unintended, "results.csv"));
    let layout = TableLayout {
        metrics: vec!["throughput".to_owned()],
        format: TableFormat::Csv,
        ..TableLayout::default()
    };
    let csv = String::from_utf8(query(&intended).table(&layout).unwrap().bytes).unwrap();
    assert_eq!(csv_column(&csv, "flags"), ["", "", "ops_per_s: overloaded"]);

    for file in ["summary.md", "results.md", "summary.tex", "results.tex"] {
        let text = written_table(&intended, file);
        assert!(!text.contains('⚠') && !text.contains("dagger"), "{text}");
    }
}

/// Writes three trials each of 1,000, 2,000 and 4,000 ops/s, of which the last is overloaded. `edit`
/// gets each row with its rate.
fn rate_sweep(path: &Path, edit: fn(&mut RunRow, u32)) {
    let variants = [1_000, 2_000, 4_000].map(|rate: u32| -> Variant {
        Box::new(move |row| {
            row.suite = "mine".to_owned();
            row.arrival = "open".into();
            row.target_rate_per_s = Some(f64::from(rate));
            row.ok = u64::from(rate.min(3_000) / 3);
            edit(row, rate);
        })
    });
    steady_sweep(path, 3, &variants);
    let runs = path.join("runs.csv");
    ensure_column(&runs, "overloaded");
    set_cells(&runs, "overloaded", "1", |_, row| {
        row.iter().any(|cell| cell.starts_with("variant-2"))
    });
}

fn lag_at_2000(row: &mut RunRow, rate: u32) {
    if rate == 2_000 {
        Flaw::ScheduleLag.change_row(row);
    }
}

#[test]
fn a_dagger_gives_reasons_as_alternatives_unless_all_its_points_have_them() {
    let dir = tempfile::tempdir().unwrap();
    rate_sweep(dir.path(), |row, rate| {
        if rate > 1_000 {
            Flaw::ScheduleLag.change_row(row);
        }
    });
    let layout = PlotLayout {
        x: "rate".to_owned(),
        ..PlotLayout::default()
    };
    let both = "overloaded; includes invalid runs (schedule lag)";
    let words = |filter| texts(&filtered(dir.path(), filter), &layout).join(" ");
    assert!(words("rate=1000,4000").contains(&format!("† {both}")));
    let alternatives = "† at least one of: includes invalid runs (schedule lag); overloaded";
    assert!(words("").contains(alternatives), "{}", words(""));
    report::write(dir.path()).unwrap();
    let in_report = fs::read_to_string(dir.path().join("plots/throughput-rate.svg")).unwrap();
    assert!(in_report.contains(alternatives), "{in_report}");
}

#[test]
fn a_dagger_on_a_ratio_does_not_blame_the_value_for_its_baseline() {
    let dir = result("mine", Flaw::Stall, 7_000);
    for (baseline, is_flawed) in [("replicas=5", true), ("replicas=1", false)] {
        let relative = Query {
            relative_to: Some(baseline.parse().unwrap()),
            ..query(&dir.path().join("results"))
        };
        let words = texts(&relative, &plot_by_replicas(true)).join(" ");
        assert!(words.contains("† may be distorted by a stall"), "{words}");
        assert_eq!(words.contains("or its baseline"), is_flawed, "{words}");
    }
}

#[test]
fn the_terminal_marks_a_whole_row_at_its_start() {
    let dir = result("default", Flaw::Stall, 7_000);
    let styled = draft(&dir.path().join("results")).styled_summary("");
    let text = anstream::adapter::strip_str(&styled).to_string();
    let rows = text.lines().skip_while(|line| !line.contains("p99 ms"));
    let rows: Vec<&str> = rows.skip(1).take(3).collect();
    let marks: Vec<_> = rows.iter().map(|row| row.rfind('⚠')).collect();
    assert_eq!(marks, [None, None, Some(0)], "{text}");
    assert!(text.contains("Marked rows: ⚠ may be distorted by a stall."));
}

#[test]
fn the_terminal_gives_the_reasons_of_different_rows_as_alternatives() {
    let dir = result("default", Flaw::Overload, 7_000);
    let path = dir.path().join("results");
    set_cells(&path.join("runs.csv"), "machine_stolen", "0.3", |_, row| {
        row.iter().any(|cell| cell.starts_with("variant-0"))
    });
    let note =
        "Marked rows: ⚠ at least one of: may be distorted by CPU steal; overloaded in some trials.";
    assert!(printed(&path).contains(note), "{}", printed(&path));
}

#[test]
fn the_saturation_table_marks_late_runs_but_not_the_overload_that_it_measures() {
    let dir = tempfile::tempdir().unwrap();
    rate_sweep(dir.path(), lag_at_2000);
    let table = written_table(dir.path(), "saturation.md");
    assert!(table.contains("| ⚠ 2,000 | 4,000 | 2,"), "{table}");
    assert!(table.contains("⚠ Includes invalid runs (schedule lag)"));
}

#[test]
fn the_paper_gives_the_reason_where_it_quotes_a_marked_ratio() {
    for (suite, file) in [
        ("mine", "results/finding.tex"),
        ("default", "conclusions.tex"),
    ] {
        let dir = result(suite, Flaw::Stall, 7_000);
        let paper = dir.path().join("paper");
        crate::write_default_paper(&[dir.path().join("results")], &paper).unwrap();
        let text = fs::read_to_string(paper.join("generated").join(file)).unwrap();
        assert!(text.contains("May be distorted by a stall"), "{text}");
    }
}

#[test]
fn the_terminal_names_each_reason_once() {
    for suite in ["default", "mine"] {
        let dir = tempfile::tempdir().unwrap();
        let variants = [1, 3, 5, 7].map(|replicas| -> Variant {
            Box::new(move |row| {
                row.suite = suite.to_owned();
                row.replicas = replicas;
                row.machine_stolen = Some(0.3);
                if replicas == 5 {
                    row.response_max_us = LatencyUs::Known(400_000);
                }
            })
        });
        steady_sweep(dir.path(), 3, &variants);
        let text = printed(dir.path());
        assert!(
            text.contains("be distorted by CPU steal or a stall"),
            "{text}"
        );
        assert_eq!(text.matches("be distorted").count(), 1, "{text}");
    }
}

#[test]
fn a_stall_s_warning_counts_replicas_with_log_writes_of_at_least_half_its_length() {
    // The stall takes 400 ms.
    for (p99_us, quoted) in [
        ([199_999, 900, 900], None),
        ([200_000, 900, 900], Some("1 replica.")),
        ([200_000, 900, 380_000], Some("2 replicas.")),
    ] {
        let dir = result("mine", Flaw::Stall, 7_000);
        let path = dir.path().join("results");
        let mut stages =
            "schema_version,run_id,replica,stage,count,mean_us,p50_us,p90_us,p99_us\n".to_owned();
        for (replica, us) in (1..).zip(p99_us) {
            stages += &format!("1,{FLAWED_RUN},{replica},log_write,300,800,500,700,{us}\n");
        }
        stages += &format!("1,{FLAWED_RUN},1,commit,300,800,500,700,390000\n");
        fs::write(path.join("stages.csv"), stages).unwrap();
        let warnings = draft(&path).summary().warnings.concat();
        assert!(warnings.contains("stalled, for up to 400 ms"), "{warnings}");
        let quote = warnings.split_once("log writes were slow on ");
        match (quote, quoted) {
            (Some((_, rest)), Some(quoted)) => assert!(rest.starts_with(quoted), "{warnings}"),
            (found, _) => assert!(found.is_none() && quoted.is_none(), "{warnings}"),
        }
    }
}

#[test]
fn a_plot_says_when_it_cuts_an_error_bar() {
    for (slowest_us, is_cut) in [(5_010, false), (90_000, true)] {
        let dir = result("mine", Flaw::None, slowest_us);
        let texts = texts(
            &query(&dir.path().join("results")),
            &plot_by_replicas(false),
        );
        assert_eq!(
            texts.concat().contains("beyond the axis"),
            is_cut,
            "{texts:?}"
        );
    }
}

#[test]
fn a_plot_without_room_for_its_notes_is_still_drawn() {
    let dir = result("mine", Flaw::Stall, 90_000);
    let layout = PlotLayout {
        size: Some("5x4cm".parse().unwrap()),
        ..plot_by_replicas(false)
    };
    let output = query(&dir.path().join("results")).plot(&layout).unwrap();
    let advice = "Put them into your caption: † may be distorted by a stall";
    assert!(
        output.messages.concat().contains(advice),
        "{:?}",
        output.messages
    );
    assert!(String::from_utf8(output.bytes).unwrap().contains('†'));
}

#[test]
fn the_cost_of_replication_explains_ranges_only_if_it_has_some() {
    for (trials, has_ranges) in [(1, false), (3, true)] {
        let dir = tempfile::tempdir().unwrap();
        let variants =
            [1, 3].map(|replicas| -> Variant { Box::new(move |row| row.replicas = replicas) });
        steady_sweep(dir.path(), trials, &variants);
        let table = written_table(dir.path(), "replica-costs.md");
        assert_eq!(table.contains("ranges are"), has_ranges, "{table}");
    }
}
