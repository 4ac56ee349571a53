//! The pages of a report show plots first, and collapse the details without losing any.

use std::fs;
use std::path::Path;

use telegraft_analysis::report;
use telegraft_formats::results::{ArrivalModel, RunRow};

use crate::fixtures::{Variant, sweep};
use crate::{copy, files};

fn read(directory: &Path, name: &str) -> String {
    fs::read_to_string(directory.join(name)).unwrap()
}

/// A report's directory, and the texts of its `report.md` and `report.html`.
struct Pages {
    dir: tempfile::TempDir,
    markdown: String,
    html: String,
}

/// Writes the report of a fixture.
fn pages(name: &str) -> Pages {
    write_pages(copy(name))
}

/// Writes the report of a user's sweep with the steps 1 to 4.
fn sweep_pages(set_step: fn(&mut RunRow, usize)) -> Pages {
    let mut variants: Vec<Variant> = Vec::new();
    for step in 1..=4 {
        variants.push(Box::new(move |row| {
            row.suite = "mine".to_owned();
            set_step(row, step);
        }));
    }
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 3, &variants);
    write_pages(dir)
}

fn write_pages(dir: tempfile::TempDir) -> Pages {
    let markdown = report::write(dir.path()).unwrap().markdown;
    let html = read(dir.path(), "report.html");
    Pages {
        dir,
        markdown,
        html,
    }
}

/// Returns the page without its collapsed blocks.
fn visible_part(page: &str) -> String {
    let parts = page.split("<details>");
    let visible = parts.map(|part| match part.split_once("</details>") {
        Some((_, after_fold)) => after_fold,
        None => part,
    });
    visible.collect()
}

/// Returns the names of the plots before the first section.
fn first_plots(markdown: &str) -> Vec<&str> {
    let (lead, _) = markdown.split_once("\n## ").unwrap();
    let links = lead.split("](plots/").skip(1);
    links
        .map(|link| link.split_once(".svg").unwrap().0)
        .collect()
}

fn assert_order(text: &str, parts: &[&str]) {
    let positions: Vec<_> = parts.iter().map(|part| text.find(part)).collect();
    assert!(
        positions[0].is_some() && positions.is_sorted(),
        "{parts:?} at {positions:?} in {text}"
    );
}

#[test]
fn a_page_begins_with_the_verdict_the_warnings_and_plots_of_what_was_varied() {
    let Pages { markdown, html, .. } = pages("well");
    assert_eq!(
        first_plots(&markdown),
        ["throughput-replicas", "latency-replicas"]
    );
    let answer = "[How fast is the cluster?](#how-fast-is-the-cluster)";
    assert_order(&markdown, &["**Consistent", answer, "![", "\n| ", "\n## "]);
    let answer = "<dt><a href=\"#speed\">";
    assert_order(
        &html,
        &["class=\"answer\"", answer, "<svg", "<table", "<section"],
    );

    let markdown = pages("troubled").markdown;
    assert_order(&markdown, &["\n**", "\n- ⚠", "![", "\n| "]);
    let (lead, _) = markdown.split_once("\n## ").unwrap();
    assert!(lead.rfind("\n- ⚠") < lead.find("!["), "{lead}");
}

#[test]
fn searches_and_stress_runs_begin_with_their_own_plots() {
    let markdown = pages("search").markdown;
    assert!(first_plots(&markdown)[0].starts_with("offered-load"));
    let (top, _) = markdown.split_once("![").unwrap();
    assert!(top.contains("ops/s"), "{top}");
    let markdown = pages("stress").markdown;
    assert_eq!(first_plots(&markdown)[0], "stress-telegraft-3-stress-s8");
    let visible = visible_part(&markdown);
    assert_order(
        &visible,
        &["**Stress runs.**", "### Violated guarantees", "```text"],
    );
}

#[test]
fn a_single_run_begins_with_its_rate_over_time_and_its_percentiles() {
    let dir = copy("shards");
    let markdown = report::write(dir.path()).unwrap().markdown;
    let plots = first_plots(&markdown);
    assert!(plots[0].starts_with("timeline-"), "{plots:?}");
    assert_eq!(plots[1], "percentiles-write-heavy");
    assert!(!markdown.contains("throughput-workload"), "a single bar");
}

#[test]
fn a_question_shows_its_answer_and_plots_and_folds_its_tables() {
    let markdown = pages("well").markdown;
    for title in [
        "How fast is the cluster?",
        "How long does an operation take?",
    ] {
        let mut sections = markdown.split("\n## ");
        let section = sections.find(|section| section.starts_with(title)).unwrap();
        assert_order(
            section,
            &["\n**", "![", "<summary>Table: ", "\n| ", "<summary>Notes"],
        );
        let visible = visible_part(section);
        assert!(!visible.contains("\n| "), "{visible}");
        assert!(visible.matches("![").count() <= 2, "{visible}");
    }
}

#[test]
fn no_warning_and_no_file_is_lost() {
    for name in ["well", "troubled", "open", "shards", "search", "stress"] {
        let Pages {
            dir,
            markdown,
            html,
        } = pages(name);
        let warnings = |text: &str| text.matches("\n- ⚠").count();
        assert_eq!(
            warnings(&visible_part(&markdown)),
            warnings(&markdown),
            "{name}"
        );

        let links = html.split("href=\"").skip(1);
        let links = links.map(|link| link.split_once('"').unwrap().0);
        let mut linked: Vec<_> = links.filter(|link| !link.starts_with('#')).collect();
        linked.sort_unstable();
        let mut written = Vec::new();
        for directory in ["plots", "tables"] {
            for (path, _) in files(&dir.path().join(directory)) {
                written.push(format!(
                    "{directory}/{}",
                    path.file_name().unwrap().display()
                ));
            }
        }
        written.retain(|file| !file.contains(".md") && file != "tables/values.tex");
        // These old results have no value for any phase, so the page omits that table.
        written.retain(|file| name != "well" || !file.starts_with("tables/phases."));
        written.sort_unstable();
        assert_eq!(linked, written, "{name}");
    }
}

#[test]
fn sweep_plots_have_their_ceilings_and_commands() {
    let Pages { dir, markdown, .. } = pages("well");
    let plot = read(dir.path(), "plots/throughput-replicas.svg");
    assert!(plot.contains(">ceiling, write-heavy</text>"), "{plot}");
    assert!(!read(dir.path(), "plots/latency-replicas.svg").contains("ceiling"));
    assert!(markdown.contains("\ntelegraft plot . --x workload --y throughput"));
}

#[test]
fn captions_are_short_and_files_keep_the_definitions() {
    for name in ["well", "open", "search", "stress"] {
        let html = pages(name).html;
        for caption in html.split("</strong>").skip(1) {
            let (caption, _) = caption.split_once("<span class=\"files\">").unwrap();
            assert!(caption.matches(". ").count() <= 2, "{caption}");
        }
    }
    let Pages { dir, markdown, .. } = pages("well");
    let definition = "Successful operations per second, pooled over trials.";
    assert!(markdown.contains(definition) && !visible_part(&markdown).contains(definition));
    assert!(read(dir.path(), "tables/throughput.tex").contains(definition));
}

#[test]
fn a_repeated_plot_keeps_its_file_but_is_shown_once() {
    let pages = sweep_pages(|row, step| {
        row.arrival = ArrivalModel::Open.into();
        row.target_rate_per_s = Some(step as f64 * 2_750.0);
        row.ok = 930 * step as u64;
    });
    let html = pages.html.replace("</span> <span>", " ");
    for page in [&pages.markdown, &html] {
        assert_eq!(page.matches("--x rate --y p50,p99").count(), 1);
    }
    assert!(pages.dir.path().join("plots/offered-load.svg").exists());
}

#[test]
fn a_single_workload_is_not_plotted_by_workload() {
    let Pages { dir, markdown, .. } = sweep_pages(|row, step| {
        row.clients = 32 * step.div_ceil(2);
        row.durability = ["none", "fsync"][step % 2].into();
    });
    assert!(!markdown.contains("--x workload"), "{markdown}");
    assert!(dir.path().join("plots/throughput-workload.svg").exists());
}

#[test]
fn a_single_null_point_is_not_drawn_as_a_ceiling() {
    let pages = sweep_pages(|row, step| {
        row.clients = [16, 32, 64, 16][step - 1];
        if step == 4 {
            row.system = "null".into();
            row.replicas = 0;
        }
    });
    assert!(read(pages.dir.path(), "plots/throughput-workload.svg").contains(">null"));
    assert!(!read(pages.dir.path(), "plots/throughput-clients.svg").contains(">null"));
}

#[test]
fn the_legend_counts_trials_beyond_the_axis() {
    let pages = sweep_pages(|row, step| {
        row.clients = 8 * step;
        row.ok = if step == 4 && row.trial == 2 {
            9_300
        } else {
            930
        };
    });
    let plot = read(pages.dir.path(), "plots/throughput-clients.svg");
    assert!(plot.contains("individual trials (1 beyond the axis)"));
}
