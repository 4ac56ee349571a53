//! In a user's table of runs, the configurations with many failed operations are marked.

use std::fs;
use std::path::Path;

use telegraft_analysis::report::ForeignReport;
use telegraft_analysis::report::query::{PlotLayout, Query, TableFormat, TableLayout};
use telegraft_import::Choices;

use crate::query::{filtered, query, svg, table};

/// Returns the mark of a configuration whose worst run has this cell.
fn mark(column: &str, cell: &str) -> String {
    format!("{column:?} is {cell} in the worst run")
}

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
fn an_error_fraction_has_the_key_of_an_outcome() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    write_runs(&path, "error_fraction", "0 0.004 0.23");
    let rows = table(&query(&path), "", "", "error_fraction");
    assert_eq!(rows[2]["outcome_error_fraction"], 0.23);
}

#[test]
fn a_swept_failure_fraction_marks_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    write_runs(&path, "failure_fraction", "0 0.1 0.3");
    assert_eq!(flags(&query(&path), "throughput"), ["", "", ""]);
}

#[test]
fn a_share_is_marked_above_one_percent_and_a_count_without_a_total_always() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    // The number is the position of the column that decides.
    for (header, outcomes, deciding) in [
        ("error_rate", "0% 1% 31%", 0),
        ("error_fraction", "0 0.004 0.23", 0),
        ("error_frac", "0 0.004 0.23", 0),
        ("failed_share", "0 0.004 0.23", 0),
        ("failed_pct", "0 0.9 1.1", 0),
        ("success_rate", "1 0.99 0.98", 0),
        ("success %", "100 99 69", 0),
        ("errors,requests", "0,4100 41,4100 42,4100", 0),
        ("errors,# Samples", "0,900 9,1000 12,1100", 0),
        ("errors,error %", "0,0 7,0.1 41,2", 1),
        ("errors,requests", "0,6000 0.5,4100.5 99.5,4100", 0),
        ("errors,ops,requests", "0,60,1000 9,60,1000 11,60,1000", 0),
        ("errors,total", "0,6000 1,42000 500,42000", 0),
        ("errors,success_rate", "0,100.0 1,100.0 500,98.5", 1),
        ("Failures/s", "0 20.5 80.5", 0),
        ("http_req_failed,http_reqs", "0,900 0.01,900 0.32,900", 0),
        ("http_req_failed", "0 0.01 0.32", 0),
        // These are counts, or their means over several runs.
        ("http_req_failed,http_reqs", "0,900 1,900 1,90", 0),
        ("http_req_failed,http_reqs", "0,900 0.5,900 9.5,900", 0),
        ("errors,requests", "0,900 0.5,900 0.5,20", 0),
        ("error_rate", "0 0.01 0.31", 0),
        ("error_rate", "0 0.5 31", 0),
        ("errors", "0 0 0.31", 0),
        ("errors", "0 0 41", 0),
        ("request_timeouts", "0 0 41", 0),
        ("errors,election_timeouts", "0,0 0,0 41,3", 0),
        ("errors,error_pct", "0,0 0,0 41,", 0),
        ("errors,requests", "0,10 0,10 41,10", 0),
        ("failed_pct,dropped", "0,0 0.2,0 0.2,41", 1),
        ("write_errors,requests", "0,100 1,100 57,100", 0),
        ("node_failures", "0 0 2", 0),
    ] {
        write_runs(&path, header, outcomes);
        let cells = outcomes.rsplit(' ').next().unwrap();
        let [column, cell] = [header, cells].map(|text| text.split(',').nth(deciding).unwrap());
        for metric in ["throughput", "p99"] {
            let found = flags(&query(&path), metric);
            assert_eq!(found, ["", "", &mark(column, cell)], "{header}: {outcomes}");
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

fn with_columns(path: &Path, columns: &str) -> Query {
    Query {
        choices: Some(columns.parse().unwrap()),
        ..query(path)
    }
}

fn warnings(query: &Query) -> String {
    let saved = query.table(&TableLayout::default()).unwrap();
    saved.messages.concat()
}

#[test]
fn error_bars_that_can_be_no_share_only_get_a_warning() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [dir.path().join("mine.csv")];
    let path = &paths[0];
    for name in ["error", "Err"] {
        write_runs(path, name, "145.02 34 23.35");
        assert_eq!(flags(&query(path), "throughput"), ["", "", ""]);
        let warning = warnings(&query(path));
        assert!(
            warning.contains(&format!("{name:?} is 145.02")),
            "{warning}"
        );
        assert!(warning.contains("may hold error bars"), "{warning}");
        let chosen = with_columns(path, &format!("errors={name}"));
        assert_eq!(flags(&chosen, "throughput")[0], mark(name, "145.02"));
    }
    let out = dir.path().join("report");
    let report = ForeignReport::of_tables(&paths, &Choices::default()).unwrap();
    report.write(&out).unwrap();
    let effects = fs::read_to_string(out.join("tables/effects.md")).unwrap();
    assert!(!effects.contains('⚠'), "{effects}");

    for (header, outcomes) in [
        ("error", "0 34.11 23.35"),
        ("error", "3 7 41"),
        ("error", "1.5% 2.5% 3.5%"),
        ("errors", "145.02 34.11 23.35"),
        ("error_rate", "0.11 0.21 0.31"),
    ] {
        write_runs(path, header, outcomes);
        let found = flags(&query(path), "throughput");
        assert_eq!(found[2], mark(header, outcomes.rsplit(' ').next().unwrap()));
    }
}

#[test]
fn an_unclear_column_marks_the_rows_that_may_have_failures() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    for (name, outcomes, worst) in [
        ("err", "0.002 0.001 0.57", "0.57"),
        ("error", "0.2 0.1 57.3", "57.3"),
        ("error_rate", "0.1% 0.001 0.31", "0.31"),
    ] {
        write_runs(&path, name, outcomes);
        assert_eq!(
            flags(&query(&path), "throughput"),
            ["", "", &mark(name, worst)]
        );
        assert!(warnings(&query(&path)).contains(&format!("ignore={name:?}")));
        let ignored = with_columns(&path, &format!("ignore={name}"));
        assert_eq!(flags(&ignored, "throughput"), ["", "", ""]);
        let chosen = with_columns(&path, &format!("errors={name}"));
        assert_eq!(flags(&chosen, "throughput"), ["", "", &mark(name, worst)]);
    }
    write_runs(&path, "error_pct", "0.1% 0.2 0.31");
    assert_eq!(flags(&query(&path), "throughput"), ["", "", ""]);
}

#[test]
fn a_count_of_successes_is_compared_with_the_total() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    for (header, outcomes, is_marked) in [
        ("ok,requests", "50,50 80,80 90,90", false),
        ("ok,total", "60,60 6000,6000 100,42000", true),
        ("ok,total", "60,60 600.5,600.5 500.5,600", true),
        ("ok", "50 80 6000", false),
        ("ok,requests", "1,50 1,80 0,90", true),
    ] {
        write_runs(&path, header, outcomes);
        let chosen = with_columns(&path, "successes=ok");
        let flags = flags(&chosen, "throughput");
        let found: Vec<bool> = flags.iter().map(|flag| !flag.is_empty()).collect();
        assert_eq!(found, [false, false, is_marked], "{outcomes}");
        let messages = warnings(&chosen);
        assert_eq!(messages.contains("in 1 of 3"), is_marked, "{messages}");
    }
}

#[test]
fn errors_that_a_command_names_as_a_setting_keep_their_mark_and_warning() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    write_runs(&path, "error_pct", "0.9 0.10 31");
    let warning = r#""error_pct" is 31"#;
    let layout = TableLayout {
        rows: vec!["clients".to_owned(), "error_pct".to_owned()],
        metrics: vec!["throughput".to_owned()],
        ..TableLayout::default()
    };
    let saved = query(&path).table(&layout).unwrap();
    assert!(saved.messages.concat().contains(warning));
    let text = String::from_utf8(saved.bytes).unwrap();
    assert!(text.contains("⚠ 7,180") && !text.contains("⚠ 2,"), "{text}");

    let selected = filtered(&path, "error_pct=31");
    assert_eq!(flags(&selected, "throughput"), [mark("error_pct", "31")]);
    assert!(warnings(&selected).contains(warning));

    let series = PlotLayout {
        x: "clients".to_owned(),
        y: vec!["throughput".to_owned()],
        series: vec!["error_pct".to_owned()],
        ..PlotLayout::default()
    };
    assert!(svg(&query(&path), &series).contains("is 31 in the worst run"));

    let injected = with_columns(&path, "label=error_pct");
    assert_eq!(flags(&injected, "throughput"), ["", "", ""]);
}

#[test]
fn the_effects_mark_errors_that_the_summary_tolerates() {
    let dir = tempfile::tempdir().unwrap();
    let paths = [dir.path().join("mine.csv")];
    fs::write(&paths[0], "clients,tps,error_pct\n1,100,0\n8,700,0.1\n").unwrap();
    let out = dir.path().join("report");
    let report = ForeignReport::of_tables(&paths, &Choices::default()).unwrap();
    report.write(&out).unwrap();
    let read = |name: &str| fs::read_to_string(out.join(name)).unwrap();
    assert!(!read("tables/summary.md").contains('⚠'));
    assert!(read("tables/effects.md").contains("8⚠"));
    assert!(read("tables/effects.csv").contains("untested,change"));
}

#[test]
fn a_saved_table_or_plot_has_the_mark_and_its_reason_only_if_it_shows_that_row() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    write_runs(&path, "error_rate", "0% 0% 31%");
    let markdown = saved_table(&query(&path), TableFormat::Markdown);
    let (printed, comment) = markdown.split_once("<!--").unwrap();
    let marked: Vec<&str> = printed.lines().filter(|line| line.contains('⚠')).collect();
    assert_eq!(marked.len(), 2, "{markdown}");
    assert!(marked[0].contains("512") && marked[0].contains("⚠ 7,180"));
    assert!(marked[1].contains("is 31% in the worst run."));
    assert!(comment.contains("is 31% in the worst run: 512 clients."));
    let latex = saved_table(&query(&path), TableFormat::Latex);
    let (rows, notes) = latex.split_once("\\bottomrule").unwrap();
    assert!(
        rows.contains("$^{") && notes.contains("in the worst run"),
        "{latex}"
    );
    let plot = saved_plot(&query(&path));
    assert!(
        plot.contains('†') && plot.contains("is 31% in the worst run"),
        "{plot}"
    );

    let clean = filtered(&path, "clients=8,64");
    for text in [
        saved_table(&clean, TableFormat::Markdown),
        saved_plot(&clean),
    ] {
        assert!(!text.contains(['⚠', '†']) && !text.contains("worst"));
    }
    let relative = Query {
        relative_to: Some("clients=512".parse().unwrap()),
        ..clean
    };
    let of_baseline = mark("error_rate", "31%") + " (baseline)";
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
            assert!(
                text.contains(&format!("is {count} in the worst run")),
                "{text}"
            );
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
    assert!(summary.contains("is 41 in the worst run"), "{summary}");
    assert!(!read("tables/summary.csv").contains('⚠'));
    let plot = read("plots/by-label1.svg");
    assert!(plot.contains("† a_long_name_of_the_system_l") && plot.contains("is 41 in the"));
    assert!(!plot.contains("† a_long_name_of_the_system_a"));
}
