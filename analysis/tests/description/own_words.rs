//! `table --rename` and `table --subtitle`.

use std::fs;

use telegraft_analysis::report::query::{Query, TableFormat, TableLayout};

use super::{Experiment, WORLD};
use crate::measured;
use crate::query::{filtered, query};

fn layout(metric: &str, renames: &[&str]) -> TableLayout {
    TableLayout {
        metrics: vec![metric.to_owned()],
        renames: renames.iter().map(|text| text.parse().unwrap()).collect(),
        format: TableFormat::Markdown,
        ..TableLayout::default()
    }
}

fn with_subtitle(metric: &str, subtitle: &str) -> TableLayout {
    TableLayout {
        subtitle: Some(subtitle.to_owned()),
        ..layout(metric, &[])
    }
}

fn text(query: &Query, layout: &TableLayout) -> String {
    String::from_utf8(query.table(layout).unwrap().bytes).unwrap()
}

fn error(query: &Query, renames: &[&str]) -> String {
    query
        .table(&layout("p50", renames))
        .unwrap_err()
        .to_string()
}

#[test]
fn a_new_name_is_in_the_cells_the_caption_and_the_description() {
    let selection = filtered(
        &measured("exam"),
        "workload=failover,write-heavy replicas=3 cpus=all transport=http durability=fsync",
    );
    let table = text(&selection, &layout("p50", &["failover=crash"]));
    assert!(!table.contains("failover"), "{table}");
    for expected in [
        "| crash |",
        "(crash)",
        "workload=crash,write-heavy",
        "crash: the fault",
    ] {
        assert!(table.contains(expected), "{expected}: {table}");
    }
}

#[test]
fn a_new_name_that_contains_the_old_one_is_applied_once() {
    let by_workload = TableLayout {
        rows: vec!["workload".to_owned()],
        ..layout("p99.99", &["write-heavy=our write-heavy"])
    };
    let table = text(&Experiment::by_clients(&[]).query(), &by_workload);
    assert!(
        table.contains("Too few samples: our write-heavy, 8 clients"),
        "{table}"
    );
}

#[test]
fn a_workloads_new_name_leaves_the_same_word_in_the_description() {
    let selection = filtered(&measured("exam"), "workload=elections");
    let table = text(&selection, &layout("election-time", &["elections=idle"]));
    assert!(
        table.contains("idle workload") && table.contains("20 elections per trial"),
        "{table}"
    );
}

#[test]
fn a_number_gets_a_name_in_ratios_exceptions_and_headings() {
    let experiment = Experiment::by_replicas(&[WORLD]);
    let relative = Query {
        relative_to: Some("replicas=3".parse().unwrap()),
        ..experiment.query()
    };
    let renames = ["3=small", "replicas=size", "p50=median", "ratio=factor"];
    let table = text(&relative, &layout("p50", &renames));
    for expected in [
        "| size | median (ms) | factor |",
        "| small |",
        "| 5 |",
        "relative to small.",
        "small: placed in",
    ] {
        assert!(table.contains(expected), "{expected}: {table}");
    }
    let by_columns = TableLayout {
        cols: vec!["replicas".to_owned()],
        ..layout("p50", &["3=small", "p50 latency (ms)=ms at p50"])
    };
    let table = text(&experiment.query(), &by_columns);
    assert!(
        table.contains("| small ms at p50 | 5 replicas ms at p50 |"),
        "{table}"
    );
}

#[test]
fn two_values_can_swap_their_names() {
    let experiment = Experiment::by_clients(&[]);
    let table = text(&experiment.query(), &layout("p50", &["8=16", "16=8"]));
    assert!(
        table.find("| 16 |").unwrap() < table.find("| 8 |").unwrap(),
        "{table}"
    );
}

#[test]
fn a_wrong_name_is_refused_with_the_right_ones() {
    let experiment = Experiment::by_clients(&[]);
    let unknown = error(&experiment.query(), &["9=nine"]);
    assert!(
        unknown.contains("8, 16") && unknown.contains("'p50 latency'"),
        "{unknown}"
    );
    for renames in [&["8=16"][..], &["8=few", "16=few"]] {
        let clash = error(&experiment.query(), renames);
        assert!(clash.contains("two values of clients"), "{clash}");
    }
    let headings = error(&experiment.query(), &["p50=clients"]);
    assert!(headings.contains("two headings"), "{headings}");
    let twice = error(&experiment.query(), &["8=few", "8 clients=some"]);
    assert!(twice.contains("already calls that \"few\""), "{twice}");
}

#[test]
fn a_workload_with_the_name_of_a_metric_is_not_taken_for_it() {
    let selection = filtered(&measured("exam"), "workload=failover");
    let refusal = selection
        .table(&layout("failover", &["failover=crash"]))
        .unwrap_err();
    let advice = "write workload:failover or heading:failover";
    assert!(refusal.to_string().contains(advice), "{refusal}");
}

#[test]
fn a_value_of_two_settings_needs_the_name_of_one() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("runs.csv");
    let rows = "cache,mode,p50_ms\nyes,n=1,1\nyes,yes,2\nno,n=1,3\nno,yes,4\n";
    fs::write(&file, rows).unwrap();
    let ambiguous = error(&query(&file), &["yes=on"]);
    assert!(
        ambiguous.contains("write cache:yes or mode:yes"),
        "{ambiguous}"
    );
    let table = text(&query(&file), &layout("p50", &["cache:yes=on", "n=1=k=2"]));
    assert!(
        table.contains("| on | k=2 |") && table.contains("| no | yes |"),
        "{table}"
    );
}

#[test]
fn a_users_column_is_renamed_by_its_own_name() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("runs.csv");
    fs::write(&file, "nodes,tps\n3,100\n5,80\n").unwrap();
    let table = text(&query(&file), &layout("tps", &["tps=D", "nodes=K"]));
    assert!(table.contains("| K | D"), "{table}");
}

#[test]
fn latex_warns_of_a_letter_that_it_cannot_set() {
    let experiment = Experiment::by_clients(&[]);
    for (name, is_warned) in [("8=λ", true), ("8=Zoë", false)] {
        let latex = TableLayout {
            format: TableFormat::Latex,
            ..layout("p50", &[name])
        };
        let messages = experiment.query().table(&latex).unwrap().messages.concat();
        assert_eq!(messages.contains("code points"), is_warned, "{messages}");
    }
}

#[test]
fn a_subtitle_replaces_only_the_description() {
    let open = [
        ("arrival", "open"),
        ("target_rate_per_s", "317"),
        ("machine_stolen", "0.4"),
    ];
    let experiment = Experiment::by_replicas(&open);
    let described = text(&experiment.query(), &layout("p50", &[]));
    assert!(
        described.contains("⚠") && described.contains("Conditions:"),
        "{described}"
    );
    let note = format!("Set-up: {}\n\n", super::set_up(&described));
    for (subtitle, expected) in [("Our words", "Our words\n\n"), ("", "")] {
        let table = text(&experiment.query(), &with_subtitle("p50", subtitle));
        assert_eq!(table, described.replace(&note, expected));
    }
    let throughput = text(&experiment.query(), &with_subtitle("throughput", ""));
    assert!(
        throughput.contains("Load: open loop, 317 ops/s offered."),
        "{throughput}"
    );
}

#[test]
fn a_subtitle_stays_a_paragraph_in_markdown() {
    let experiment = Experiment::by_clients(&[]);
    for (subtitle, line) in [
        ("# of runs", r"\# of runs"),
        ("1. try", r"1\. try"),
        ("> 3", r"\> 3"),
        ("1.5 s", "1.5 s"),
    ] {
        let table = text(&experiment.query(), &with_subtitle("p50", subtitle));
        assert!(table.lines().any(|found| found == line), "{table}");
    }
}

#[test]
fn own_words_stay_text_and_do_not_reach_programs() {
    let experiment = Experiment::by_clients(&[]);
    let render = |format, has_own_words: bool| {
        let mut layout = TableLayout {
            format,
            ..layout("p50", &[])
        };
        if has_own_words {
            layout.subtitle = Some("\\input{x} *50%*".to_owned());
            layout.renames = vec!["8=a|b & $c".parse().unwrap(), "p50=<i>_#".parse().unwrap()];
        }
        text(&experiment.query(), &layout)
    };
    let markdown = render(TableFormat::Markdown, true);
    for expected in [r"a\|b \& \$c", r"\<i>\_#", r"\\input{x} \*50%\*"] {
        assert!(markdown.contains(expected), "{expected}: {markdown}");
    }
    let latex = render(TableFormat::Latex, true);
    assert!(
        latex.contains(r"\& \$c") && latex.contains(r"50\%"),
        "{latex}"
    );
    assert!(!latex.contains(r"\input{x}"), "{latex}");
    for format in [TableFormat::Csv, TableFormat::Json] {
        assert_eq!(render(format, true), render(format, false));
    }
}
