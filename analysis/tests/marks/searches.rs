//! The highest rate of a search is marked if a failed probe was disturbed from outside.

use std::fs;
use std::path::Path;

use telegraft_analysis::report;
use telegraft_analysis::report::query::{PlotLayout, TableFormat, TableLayout};
use telegraft_test_support::{ensure_column, set_cells};

use super::csv_column;
use crate::fixtures::probes;
use crate::query::{query, svg};

/// The probes of a search that finds 500 ops/s.
const PROBES: [(u64, bool); 3] = [(400, true), (600, false), (500, true)];

const FAILED_PROBE: &str = "telegraft-3-chat-t2";
const PASSED_PROBE: &str = "telegraft-3-chat-t3";

/// Pairs of a column of `runs.csv` and its value.
type Cells = &'static [(&'static str, &'static str)];

const BACKGROUND_LOAD: Cells = &[("machine_busy", "0.98"), ("machine_others", "0.6")];
const CPU_STEAL: Cells = &[("machine_stolen", "0.3")];
const OVERLOAD: Cells = &[("overloaded", "1")];

/// Writes a search in which the run `probe` has these cells.
fn search(path: &Path, probe: &str, cells: Cells) {
    probes(path, &PROBES);
    let runs = path.join("runs.csv");
    for (column, value) in cells {
        ensure_column(&runs, column);
        set_cells(&runs, column, value, |_, row| {
            row.iter().any(|cell| cell == probe)
        });
    }
}

fn rates(path: &Path, format: TableFormat) -> String {
    let layout = TableLayout {
        format,
        ..TableLayout::default()
    };
    String::from_utf8(query(path).table(&layout).unwrap().bytes).unwrap()
}

#[test]
fn only_a_failed_probe_with_an_outside_disturbance_marks_its_search() {
    for (probe, cells, reason) in [
        (FAILED_PROBE, BACKGROUND_LOAD, Some("background load")),
        (FAILED_PROBE, CPU_STEAL, Some("CPU steal")),
        (FAILED_PROBE, OVERLOAD, None),
        (PASSED_PROBE, BACKGROUND_LOAD, None),
        (PASSED_PROBE, CPU_STEAL, None),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let results = dir.path().join("results");
        search(&results.join("clean"), probe, &[]);
        let clean_runs = results.join("clean/runs.csv");
        for (column, value) in [("replicas", "1"), ("seed", "7")] {
            set_cells(&clean_runs, column, value, |line, _| line > 1);
        }
        search(&results.join("other"), probe, cells);
        let phrase = reason.map(|reason| format!("be distorted by {reason}"));

        let csv = rates(&results, TableFormat::Csv);
        let flag = phrase
            .as_ref()
            .map(|phrase| format!("max_rate_per_s: may {phrase}"));
        assert_eq!(csv_column(&csv, "max_rate_per_s"), ["500", "500"]);
        assert_eq!(
            csv_column(&csv, "flags"),
            [String::new(), flag.unwrap_or_default()]
        );

        let out = dir.path().join("report");
        report::write_all(std::slice::from_ref(&results), &out).unwrap();
        let written = |file: &str| fs::read_to_string(out.join(file)).unwrap();
        let by_replicas = PlotLayout {
            x: "replicas".to_owned(),
            ..PlotLayout::default()
        };
        for (text, mark) in [
            (rates(&results, TableFormat::Markdown), "⚠ 500"),
            (written("tables/capacity.md"), "⚠ 500"),
            (svg(&query(&results), &by_replicas), ">†<"),
            (written("plots/capacity.svg"), ">†<"),
        ] {
            assert_eq!(
                text.matches(mark).count(),
                usize::from(reason.is_some()),
                "{text}"
            );
            let expected = phrase.as_deref().unwrap_or("be distorted");
            assert_eq!(text.contains(expected), reason.is_some(), "{text}");
        }
    }
}

#[test]
fn a_single_search_has_its_mark_in_the_answer_the_plot_and_the_paper() {
    for (probe, is_marked) in [(FAILED_PROBE, true), (PASSED_PROBE, false)] {
        let dir = tempfile::tempdir().unwrap();
        let results = dir.path().join("results");
        search(&results, probe, CPU_STEAL);
        let caveat = "may be distorted by CPU steal.";
        let markdown = report::write(&results).unwrap().markdown;
        assert!(markdown.contains("Up to 500 ops/s meet the SLO."));
        assert_eq!(markdown.contains(caveat), is_marked, "{markdown}");
        let plot = fs::read_to_string(results.join("plots/offered-load.svg")).unwrap();
        assert_eq!(
            plot.contains(">† highest rate: 500/s<"),
            is_marked,
            "{plot}"
        );

        let paper = dir.path().join("paper");
        crate::write_default_paper(&[results], &paper).unwrap();
        let mut files = crate::files(&paper.join("generated")).into_iter();
        let has_caveat = files.any(|(_, bytes)| String::from_utf8_lossy(&bytes).contains(caveat));
        assert_eq!(has_caveat, is_marked);
    }
}
