//! A throughput comes with its offered rate, and a latency with the note on its CPU limit. Neither is
//! a mark.

use std::fs;
use std::path::Path;

use telegraft_analysis::compare::{self, Setting};
use telegraft_analysis::report;
use telegraft_analysis::report::query::{PlotLayout, Query, TableFormat, TableLayout};
use telegraft_formats::results::RunRow;
use telegraft_test_support::{ensure_column, set_cells};
use tempfile::TempDir;

use super::Outputs;
use super::cases::{printed, written_table};
use crate::fixtures::{Variant, steady_sweep};
use crate::measured;
use crate::query::{filtered, query, texts};

const PAUSES: &str = "pauses";

fn open_loop(row: &mut RunRow, rate: f64) {
    row.arrival = "open".into();
    row.target_rate_per_s = Some(rate);
}

/// Writes three trials each of 1, 3 and 5 replicas. Each operation takes `us`.
fn sizes(suite: &'static str, us: f64, edit: fn(&mut RunRow)) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let variants = [1, 3, 5].map(|replicas| -> Variant {
        Box::new(move |row| {
            row.suite = suite.to_owned();
            row.replicas = replicas;
            row.audited_replicas = Some(replicas);
            row.response_mean_us = Some(us + us * replicas as f64 / 100.0);
            edit(row);
        })
    });
    steady_sweep(&dir.path().join("results"), 3, &variants);
    dir
}

fn limit_cpus(dir: &TempDir) {
    let runs = dir.path().join("results/runs.csv");
    ensure_column(&runs, "cpus");
    set_cells(&runs, "cpus", "0.1", |line, _| line > 1);
}

/// Returns the texts of `table` in each format for readers, and of `plot`.
fn commands(query: &Query, by: &str, metric: &str) -> Vec<String> {
    let table = |format| {
        let layout = TableLayout {
            rows: vec![by.to_owned()],
            metrics: vec![metric.to_owned()],
            format,
            ..TableLayout::default()
        };
        String::from_utf8(query.table(&layout).unwrap().bytes).unwrap()
    };
    let plot = PlotLayout {
        x: by.to_owned(),
        y: vec![metric.to_owned()],
        subtitle: Some("my own words".to_owned()),
        ..PlotLayout::default()
    };
    let formats = [TableFormat::Text, TableFormat::Markdown, TableFormat::Latex];
    let mut all = formats.map(table).to_vec();
    all.push(texts(query, &plot).join(" "));
    // The terminal wraps its notes.
    all.iter().map(|text| text.replace('\n', " ")).collect()
}

fn plot_file(results: &Path, name: &str) -> String {
    fs::read_to_string(results.join("plots").join(name)).unwrap()
}

#[test]
fn the_throughput_of_an_open_loop_comes_with_its_offered_rate() {
    for suite in ["default", "mine"] {
        let dir = sizes(suite, 1_000.0, |row| open_loop(row, 2_500.0));
        let results = dir.path().join("results");
        let mut outputs = commands(&query(&results), "replicas", "throughput");
        outputs.extend(["throughput.md", "every-run.md"].map(|file| written_table(&results, file)));
        for text in outputs {
            assert!(text.contains("open loop, 2,500 ops/"), "{text}");
            assert!(!text.contains(['⚠', '†']), "{text}");
        }
        assert!(written_table(&results, "summary.md").contains("2,500 ops/s offered"));
        assert_eq!(
            printed(&results).matches("2,500 ops/s").count(),
            1,
            "{}",
            printed(&results)
        );
        // The plot has the user's own subtitle in place of the description.
        let mut latencies = commands(&query(&results), "replicas", "p99");
        assert!(!latencies.pop().unwrap().contains("open loop"));
        for table in latencies {
            assert!(table.contains("open loop, 2,500 ops/"), "{table}");
        }
    }
}

#[test]
fn the_offered_rate_beside_one_operation_is_said_to_cover_all() {
    let dir = sizes("mine", 1_000.0, |row| open_loop(row, 2_500.0));
    for (filter, is_said) in [("op=send", true), ("", false)] {
        let selection = filtered(&dir.path().join("results"), filter);
        for text in commands(&selection, "replicas", "throughput") {
            assert_eq!(text.contains("operations together"), is_said, "{text}");
        }
    }
}

#[test]
fn the_notes_on_the_load_never_cost_a_plot_its_subtitle() {
    let layout = PlotLayout {
        x: "system".to_owned(),
        y: vec!["throughput".to_owned()],
        size: Some("8.5x5cm".parse().unwrap()),
        ..PlotLayout::default()
    };
    let selection = filtered(&measured("peers"), "workload=failover,steady-sends");
    let messages = selection.plot(&layout).unwrap().messages.concat();
    assert!(
        messages.contains("no room for the notes on the set-up"),
        "{messages}"
    );
    assert!(!messages.contains("no room for the subtitle"), "{messages}");
}

#[test]
fn a_closed_loop_and_an_axis_of_rates_need_no_note() {
    let closed = sizes("mine", 1_000.0, |_| {});
    let rates = sizes("mine", 1_000.0, |row| {
        open_loop(row, 2_500.0 + row.replicas as f64);
        row.replicas = 3;
    });
    for (dir, by) in [(closed, "replicas"), (rates, "rate")] {
        let results = dir.path().join("results");
        let mut outputs = commands(&query(&results), by, "throughput");
        outputs.extend(["throughput.md", "results.md"].map(|file| written_table(&results, file)));
        for text in outputs {
            assert!(!text.contains("open loop"), "{text}");
        }
    }
}

#[test]
fn a_plot_by_workload_names_the_rate_of_each_open_loop() {
    let dir = sizes("mine", 1_000.0, |row| {
        row.workload = format!("load{}", row.replicas);
        if row.replicas > 1 {
            open_loop(row, 2_500.0 + row.replicas as f64);
        }
        row.replicas = 3;
    });
    let mut outputs = commands(
        &query(&dir.path().join("results")),
        "workload",
        "throughput",
    );
    let plot = outputs.pop().unwrap();
    assert!(
        plot.contains("load3: open loop, 2,503 ops/s offered; load5: open loop, 2,505 ops/s"),
        "{plot}"
    );
    for table in outputs {
        assert!(
            table.contains("offered") && !table.contains("ops/s offered"),
            "{table}"
        );
    }
}

#[test]
fn only_latencies_under_a_cpu_limit_get_the_note_on_pauses() {
    for suite in ["default", "mine"] {
        let dir = sizes(suite, 95_000.0, |_| {});
        let results = dir.path().join("results");
        let has_note = |metric| -> Vec<bool> {
            let outputs = commands(&filtered(&results, "replicas=1,3"), "replicas", metric);
            outputs.iter().map(|text| text.contains(PAUSES)).collect()
        };
        assert_eq!(has_note("p99"), [false; 4]);
        assert!(!report::write(&results).unwrap().markdown.contains(PAUSES));
        let comparison =
            || compare::by(std::slice::from_ref(&results), Setting::Replicas, 0.02).unwrap();
        assert!(!comparison().terminal().contains(PAUSES));

        limit_cpus(&dir);
        assert_eq!(has_note("p99"), [true; 4]);
        assert_eq!(has_note("mean"), [true; 4]);
        assert!(comparison().terminal().contains(PAUSES));
        assert!(comparison().markdown().contains(PAUSES));
        assert_eq!(has_note("throughput"), [false; 4]);
        assert_eq!(
            printed(&results).matches(PAUSES).count(),
            1,
            "{}",
            printed(&results)
        );
        assert!(!written_table(&results, "throughput.md").contains(PAUSES));
        assert!(!plot_file(&results, "throughput-replicas.svg").contains(PAUSES));
    }
}

#[test]
fn a_small_plot_gives_up_its_notes_on_the_load_before_its_data_or_its_reasons() {
    let dir = sizes("mine", 95_000.0, |row| row.machine_stolen = Some(0.3));
    limit_cpus(&dir);
    for (size, has_room) in [("16x10cm", true), ("8.5x5cm", false)] {
        let layout = PlotLayout {
            x: "replicas".to_owned(),
            y: vec!["p99".to_owned()],
            size: Some(size.parse().unwrap()),
            ..PlotLayout::default()
        };
        let output = query(&dir.path().join("results")).plot(&layout).unwrap();
        let advice = "Put them into your caption: latency under a CPU limit";
        assert_eq!(output.messages.concat().contains(advice), !has_room);
        let svg = String::from_utf8(output.bytes).unwrap();
        assert_eq!(svg.contains(PAUSES), has_room, "{svg}");
        assert!(svg.contains("CPU steal"), "{svg}");
    }
}

#[test]
fn each_table_and_plot_that_changes_with_a_limited_latency_has_the_note() {
    for suite in ["default", "mine"] {
        // The twins differ only in their latencies.
        let [outputs, twins] = [95_000.0, 60_000.0].map(|us| {
            let dir = sizes(suite, us, |_| {});
            limit_cpus(&dir);
            Outputs::new(&dir)
        });
        let mut changed = Vec::new();
        for (own, other) in [
            (&outputs.tables, &twins.tables),
            (&outputs.plots, &twins.plots),
        ] {
            changed.extend(own.iter().filter(|(name, text)| other[*name] != **text));
        }
        for (name, (pdf, caption)) in &outputs.figures {
            let (twin_pdf, _) = &twins.figures[name];
            if pdf != twin_pdf {
                changed.push((name, caption));
            }
        }
        assert!(changed.len() > 20, "{}", changed.len());
        changed.retain(|(name, text)| {
            let is_piece = name.starts_with("table-") || name.starts_with("generated/results/");
            !(text.contains(PAUSES) || is_piece && outputs.caveats.contains(PAUSES))
        });
        assert!(changed.is_empty(), "{changed:#?}");
    }
}
