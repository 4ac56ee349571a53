//! In a user's table of runs, the configurations with many failed operations are marked.

use std::fs;
use std::path::Path;

use telegraft_analysis::report::ForeignReport;
use telegraft_analysis::report::query::{PlotLayout, Query, TableFormat, TableLayout};
use telegraft_formats::run_table::Choices;

use crate::query::{filtered, query, svg, table};

const HIGH_RATE: &str = "over 1 % of the operations failed";
const UNQUANTIFIED: &str = "operations failed";
const COUNT: &str = "operations failed (up to 41 in a run)";

/// Writes three trials each of 8, 64 and 512 clients. `outcomes` has the further cells of each
/// configuration, separated by spaces.
fn write_runs(path: &Path, header: &str, outcomes: &str) {
    let mut text = format!("clients,run,tps,p99_ms,{header}\n");
    for (clients, cells) in [8, 64, 512].into_iter().zip(outcomes.split(' ')) {
        for run in 1..=3 {
            let tps = 2000 + 10 * clients + 31 * run;
            text += &format!("{clients},{run},{tps},9.{run},{cells}\n");
        }
    }
    fs::write(path, text).unwrap();
}

/// Returns the flags of a metric in each row, without their keys.
fn flags(query: &Query, metric: &str) -> Vec<String> {
    let rows = table(query, "", "", metric);
    let all = rows.iter().map(|row| row["flags"].as_str().unwrap());
    all.map(|flags| flags.split_once(": ").unwrap_or_default().1.to_owned())
        .collect()
}

fn saved_table(query: &Query, format: TableFormat) -> String {
    let layout = TableLayout {
        metrics: vec!["throughput".to_owned()],
        format,
        ..TableLayout::default()
    };
    String::from_utf8(query.table(&layout).unwrap().bytes).unwrap()
}

fn saved_plot(query: &Query) -> String {
    let layout = PlotLayout {
        x: "clients".to_owned(),
        y: vec!["throughput".to_owned()],
        ..PlotLayout::default()
    };
    svg(query, &layout)
}

#[test]
fn a_share_is_marked_above_one_percent_and_a_count_without_a_total_always() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    for (header, outcomes, reason) in [
        ("error_rate", "0% 1% 31%", HIGH_RATE),
        ("failed_pct", "0 0.9 1.1", HIGH_RATE),
        ("success_rate", "1 0.99 0.98", HIGH_RATE),
        ("success %", "100 99 69", HIGH_RATE),
        ("errors,requests", "0,4100 41,4100 42,4100", HIGH_RATE),
        ("errors,# Samples", "0,900 9,1000 12,1100", HIGH_RATE),
        ("errors,error %", "0,0 7,0.1 41,2", HIGH_RATE),
        ("Failures/s", "0 20.5 80.5", HIGH_RATE),
        // These may be fractions or percentages, so no mark states a share.
        ("error_rate", "0 0.01 0.31", UNQUANTIFIED),
        ("error_rate", "0 0.5 31", UNQUANTIFIED),
        ("errors", "0 0 0.31", UNQUANTIFIED),
        ("errors", "0 0 41", COUNT),
        ("errors,requests", "0,10 0,10 41,10", COUNT),
        ("failed_pct,dropped", "0,0 0.2,0 0.2,41", COUNT),
    ] {
        write_runs(&path, header, outcomes);
        for metric in ["throughput", "p99"] {
            let found = flags(&query(&path), metric);
            assert_eq!(found, ["", "", reason], "{header}: {outcomes}");
        }
        let errors = header.split(',').next().unwrap();
        let layout = TableLayout {
            metrics: vec![errors.to_owned()],
            ..TableLayout::default()
        };
        let shown = query(&path).table(&layout).unwrap().bytes;
        assert!(!String::from_utf8(shown).unwrap().contains('⚠'), "{header}");
    }
}

#[test]
fn a_saved_table_or_plot_has_the_mark_and_its_reason_only_if_it_shows_that_row() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    write_runs(&path, "error_rate", "0% 0% 31%");
    let markdown = saved_table(&query(&path), TableFormat::Markdown);
    let marked: Vec<&str> = markdown.lines().filter(|line| line.contains('⚠')).collect();
    assert_eq!(marked.len(), 2, "{markdown}");
    assert!(marked[0].contains("512") && marked[0].contains("⚠ 7,180"));
    assert!(marked[1].contains("Over 1 % of the operations failed: 512 clients."));
    let latex = saved_table(&query(&path), TableFormat::Latex);
    assert!(latex.contains("dagger") && latex.contains("operations failed"));
    let plot = saved_plot(&query(&path));
    assert!(plot.contains('†') && plot.contains(HIGH_RATE), "{plot}");

    let clean = filtered(&path, "clients=8,64");
    for text in [
        saved_table(&clean, TableFormat::Markdown),
        saved_plot(&clean),
    ] {
        assert!(!text.contains(['⚠', '†']) && !text.contains("failed"));
    }
    let relative = Query {
        relative_to: Some("clients=512".parse().unwrap()),
        ..clean
    };
    let of_baseline = format!("{HIGH_RATE} (baseline)");
    assert_eq!(flags(&relative, "throughput"), [&*of_baseline; 2]);
}

#[test]
fn a_note_gives_the_highest_count_of_the_rows_that_it_marks() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    write_runs(&path, "errors", "0 3 41");
    for (filter, count) in [("", 41), ("clients=8,64", 3)] {
        let selected = filtered(&path, filter);
        let markdown = saved_table(&selected, TableFormat::Markdown);
        for text in [markdown, saved_plot(&selected)] {
            assert!(text.contains(&format!("up to {count} in a run")), "{text}");
        }
    }
}

#[test]
fn a_report_marks_its_table_and_its_bars() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [dir.path().join("mine.csv")];
    let mut text = "system,tps,errors\n".to_owned();
    for (name, errors) in ('a'..='l').zip([0; 11].into_iter().chain([41])) {
        text += &format!(
            "a_long_name_of_the_system_{name},{},{errors}\n",
            900 + errors
        );
    }
    fs::write(&paths[0], text).unwrap();
    let out = dir.path().join("report");
    let report = ForeignReport::of_tables(&paths, &Choices::default()).unwrap();
    report.write(&out).unwrap();
    let read = |name: &str| fs::read_to_string(out.join(name)).unwrap();

    let summary = read("tables/summary.md");
    assert!(summary.contains("⚠ 941") && !summary.contains("⚠ 900"));
    assert!(summary.contains("up to 41 in a run"), "{summary}");
    assert!(!read("tables/summary.csv").contains('⚠'));
    let plot = read("plots/by-label1.svg");
    assert!(plot.contains("† a_long_name_of_the_system_l") && plot.contains(COUNT));
    assert!(!plot.contains("† a_long_name_of_the_system_a"));
}
