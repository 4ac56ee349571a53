//! CPU steal that is too low for a mark gets a note wherever a tail latency is shown.

use std::fs;

use telegraft_analysis::compare::{self, Setting};
use telegraft_analysis::report::query::{TableFormat, TableLayout};
use telegraft_test_support::set_cells;
use tempfile::TempDir;

use super::{Flaw, Outputs, result};
use crate::query::filtered;

const NOTE: &str = "host may raise the p99";

/// Returns the results of 1, 3 and 5 replicas. The trials of 5 replicas have this steal.
fn with_steal(suite: &'static str, flaw: Flaw, by_trial: [&str; 3]) -> TempDir {
    let dir = result(suite, flaw, 5_010);
    for (trial, steal) in (1..).zip(by_trial) {
        let run = format!("variant-2-t{trial}");
        set_cells(
            &dir.path().join("results/runs.csv"),
            "machine_stolen",
            steal,
            |_, row| row.iter().any(|cell| cell == run),
        );
    }
    dir
}

fn table(dir: &TempDir, filter: &str, metric: &str, format: TableFormat) -> String {
    let layout = TableLayout {
        metrics: vec![metric.to_owned()],
        format,
        ..TableLayout::default()
    };
    let selected = filtered(&dir.path().join("results"), filter);
    String::from_utf8(selected.table(&layout).unwrap().bytes).unwrap()
}

fn printed_summary(dir: &TempDir) -> String {
    let text = crate::default_draft(&[dir.path().join("results")])
        .unwrap()
        .styled_summary("");
    let text = anstream::adapter::strip_str(&text).to_string();
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_note_needs_two_percent_in_most_trials_and_gives_the_amount() {
    for (by_trial, amount) in [
        (["0.03", "0.05", "0.07"], Some("3 to 7 %")),
        (["0.02", "0.02", "0.001"], Some("2 % in most trials")),
        (["0.09", "0", "0"], None),
        (["0.019", "0.019", "0.019"], None),
    ] {
        for suite in ["default", "mine"] {
            let summary = printed_summary(&with_steal(suite, Flaw::None, by_trial));
            let expected = amount.map(|amount| {
                format!("p99 CPU steal was {amount}, and pauses by the VM's {NOTE} and higher percentiles (affected: 5 replicas)")
            });
            assert!(summary.contains(&expected.unwrap_or_default()), "{summary}");
            assert_eq!(
                summary.matches("steal").count(),
                usize::from(amount.is_some()),
                "{summary}"
            );
        }
    }
}

#[test]
fn a_table_has_the_note_only_with_a_tail_latency_of_that_configuration() {
    let dir = with_steal("mine", Flaw::None, ["0.04"; 3]);
    for (filter, metric, note) in [
        ("", "p99", Some("(affected: 5 replicas)")),
        ("", "p99.99", Some("(affected: 5 replicas)")),
        ("replicas=5", "max", Some("higher percentiles.")),
        ("replicas=1,3", "p99", None),
        ("", "p95", None),
        ("", "mean", None),
    ] {
        let text = table(&dir, filter, metric, TableFormat::Markdown);
        assert_eq!(
            text.contains(note.unwrap_or("steal")),
            note.is_some(),
            "{metric}: {text}"
        );
    }
    let quiet = with_steal("mine", Flaw::None, ["0"; 3]);
    let [csv, quiet_csv] = [&dir, &quiet].map(|dir| table(dir, "", "p99", TableFormat::Csv));
    assert_eq!(csv, quiet_csv);
}

#[test]
fn reports_and_papers_have_the_note_in_their_tables_but_no_mark_and_nothing_in_plots() {
    for suite in ["default", "mine"] {
        let dirs = [["0.04"; 3], ["0.001"; 3]].map(|steal| with_steal(suite, Flaw::None, steal));
        let [outputs, quiet] = dirs.each_ref().map(Outputs::new);
        assert!(outputs.plots == quiet.plots && outputs.figures.keys().eq(quiet.figures.keys()));
        for (name, text) in &outputs.tables {
            assert_eq!(
                text.matches('⚠').count(),
                quiet.tables[name].matches('⚠').count(),
                "{name}"
            );
        }
        for (name, has_note) in [
            ("latency", true),
            ("summary", true),
            ("replicas", true),
            ("throughput", false),
        ] {
            let text = &outputs.tables[&format!("tables/{name}.md")];
            assert_eq!(text.contains(NOTE), has_note, "{text}");
        }
        let paper_tables = outputs
            .tables
            .iter()
            .filter(|(name, _)| name.contains(".tex"));
        let paper: String = paper_tables.map(|(_, text)| text.as_str()).collect();
        let paper = paper + &outputs.caveats;
        assert!(paper.contains(NOTE), "{suite}: {paper}");
        let [csv, quiet_csv] =
            dirs.map(|dir| fs::read(dir.path().join("results/tables/latency.csv")).unwrap());
        assert_eq!(csv, quiet_csv);
    }
}

#[test]
fn a_comparison_names_the_side_with_the_steal() {
    let dirs = [["0"; 3], ["0.04"; 3]].map(|steal| with_steal("mine", Flaw::None, steal));
    let [quiet, noisy] = dirs.each_ref().map(|dir| vec![dir.path().join("results")]);
    let sides = compare::sides(&quiet, &noisy, 0.03).unwrap().markdown();
    assert!(
        sides.contains("(affected: write-heavy: telegraft ×5 in B)"),
        "{sides}"
    );
    let by_replicas = compare::by(&noisy, Setting::Replicas, 0.03)
        .unwrap()
        .markdown();
    assert!(
        by_replicas.contains("(affected: write-heavy: telegraft ×5)"),
        "{by_replicas}"
    );
    assert!(
        !compare::sides(&quiet, &quiet, 0.03)
            .unwrap()
            .markdown()
            .contains("steal")
    );
}

#[test]
fn the_warning_on_schedule_lag_gives_the_steal_of_its_runs() {
    for (by_trial, after_lag) in [
        (["0.08", "0.03", "0.03"], "CPU steal was 8 % in this run."),
        (["0", "0.03", "0.03"], "The results"),
    ] {
        let summary = printed_summary(&with_steal("mine", Flaw::ScheduleLag, by_trial));
        assert!(
            summary.contains(&format!("12.0 ms at p99. {after_lag}")),
            "{summary}"
        );
    }
}
