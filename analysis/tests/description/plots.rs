//! The description in a plot's subtitle, and the title of its legend.

use std::fs;

use telegraft_analysis::report::query::PlotLayout;

use super::{Experiment, WORLD};
use crate::measured;
use crate::query::{filtered, points, query, texts};

const LONG_NAMES: &str = "label,p99_ms
GET /api/v2/organizations/members/permissions/history/export/all/pages/latest/summary,5
POST /api/v2/organizations/invoices/attachments/history/import/all/pages/latest/details,7
";

#[test]
fn a_small_plot_prints_the_whole_description_and_keeps_its_faults() {
    let experiment = Experiment::by_replicas(&[WORLD]).with_pauses(&["100ms"]);
    let layout = PlotLayout {
        size: Some("8.5x5cm".parse().unwrap()),
        ..experiment.plot_layout()
    };
    let drawn = texts(&experiment.query(), &layout).join(" ");
    assert!(
        drawn.contains("pause follower") && !drawn.contains("Oregon"),
        "{drawn}"
    );
    let messages = experiment.query().plot(&layout).unwrap().messages.concat();
    assert!(
        messages.contains("Put it into your caption: write-heavy workload"),
        "{messages}"
    );
    assert!(messages.contains("the leader in Virginia"), "{messages}");
}

#[test]
fn a_plot_of_any_size_has_whole_phrases_its_operation_and_its_filters() {
    let experiment = Experiment::by_replicas(&[WORLD, ("batch", "19"), ("tls", "on")]);
    let selection = filtered(&experiment.paths[0], "op=send batch=19");
    for size in [
        "8.5x4cm", "8.5x5cm", "8.5x6cm", "8.5x9cm", "12x8cm", "20x20cm",
    ] {
        let layout = PlotLayout {
            size: Some(size.parse().unwrap()),
            ..experiment.plot_layout()
        };
        let drawn = texts(&selection, &layout).join(" ");
        assert!(!drawn.contains('…'), "{size}: {drawn}");
        assert!(
            drawn.contains("send") && drawn.contains("19"),
            "{size}: {drawn}"
        );
        let printed = selection.plot(&layout).unwrap().messages.concat();
        let phrases = [
            "Tokyo, Ohio and Oregon",
            "the leader in Virginia",
            "244 ms",
            "TLS",
        ];
        let has_all = |text: &str| phrases.iter().all(|phrase| text.contains(phrase));
        assert!(
            has_all(&drawn) != has_all(&printed),
            "{size}: {drawn} {printed}"
        );
    }
}

#[test]
fn a_shortened_description_keeps_no_rule_without_its_exception() {
    let selection = filtered(
        &measured("exam"),
        "workload=write-heavy,chat,community replicas=3 cpus=all transport=http durability=fsync",
    );
    let mut has_rule_by_size = Vec::new();
    for height in 4..12 {
        let layout = PlotLayout {
            x: "workload".to_owned(),
            y: vec!["p50".to_owned()],
            size: Some(format!("10x{height}cm").parse().unwrap()),
            ..PlotLayout::default()
        };
        let drawn = texts(&selection, &layout).join(" ");
        for (rule, exception) in [("64 clients", "402 ops/s"), ("128-byte", "90-byte")] {
            assert_eq!(drawn.contains(rule), drawn.contains(exception), "{drawn}");
        }
        has_rule_by_size.push(drawn.contains("64 clients"));
    }
    assert!(has_rule_by_size.contains(&true) && has_rule_by_size.contains(&false));
}

#[test]
fn a_reports_plot_file_has_the_end_of_a_long_description() {
    let dir = tempfile::tempdir().unwrap();
    telegraft_analysis::report::write_all(&[measured("exam")], dir.path()).unwrap();
    let svg = fs::read_to_string(dir.path().join("plots/stages.svg")).unwrap();
    let document = roxmltree::Document::parse(&svg).unwrap();
    let nodes = document
        .descendants()
        .filter(|node| node.has_tag_name("text"));
    let lines: Vec<&str> = nodes.filter_map(|node| node.text()).collect();
    let drawn = lines.join(" ");
    assert!(
        !drawn.contains('…') && drawn.contains("the network “world”"),
        "{drawn}"
    );
}

#[test]
fn a_users_subtitle_replaces_the_description() {
    let experiment = Experiment::by_replicas(&[WORLD]);
    let layout = PlotLayout {
        subtitle: Some("my own words".to_owned()),
        ..experiment.plot_layout()
    };
    let drawn = texts(&experiment.query(), &layout).join(" ");
    assert!(
        drawn.contains("my own words") && !drawn.contains("workload"),
        "{drawn}"
    );
}

#[test]
fn a_curve_of_latency_against_throughput_names_the_clients_of_its_points() {
    let experiment = Experiment::by_clients(&[]);
    let layout = PlotLayout {
        x: "throughput".to_owned(),
        ..experiment.plot_layout()
    };
    let drawn = texts(&experiment.query(), &layout).join(" ");
    assert!(drawn.contains("number of clients 8 or 16"), "{drawn}");
}

#[test]
fn a_legend_of_a_users_words_names_their_columns() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("runs.csv");
    let mut table = "clients,engine,batching,throughput\n".to_owned();
    for clients in [1, 8] {
        for (engine, batching) in [("a", "False"), ("a", "True"), ("b", "False"), ("b", "True")] {
            table += &format!("{clients},{engine},{batching},{}\n", 100 * clients);
        }
    }
    fs::write(&file, table).unwrap();
    let layout = PlotLayout {
        x: "clients".to_owned(),
        series: vec!["engine".to_owned(), "batching".to_owned()],
        ..PlotLayout::default()
    };
    assert!(texts(&query(&file), &layout).contains(&"engine, batching:".to_owned()));
    assert_eq!(
        points(&query(&file), layout.clone())[0]["series"],
        "a, False"
    );

    let renamed = PlotLayout {
        legend: ["w", "x", "y", "z"].map(String::from).to_vec(),
        ..layout
    };
    assert!(!texts(&query(&file), &renamed).concat().contains("batching"));
}

#[test]
fn a_flat_plot_cuts_long_names_that_have_no_room_to_wrap() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("runs.csv");
    fs::write(&file, LONG_NAMES).unwrap();
    let layout = PlotLayout {
        x: "label".to_owned(),
        size: Some("16x4cm".parse().unwrap()),
        title: Some("Routes".to_owned()),
        ..PlotLayout::default()
    };
    let drawn = texts(&query(&file), &layout);
    assert_eq!(
        drawn.iter().filter(|text| text.contains('…')).count(),
        2,
        "{drawn:?}"
    );
}

#[test]
fn a_timeline_says_why_its_line_breaks() {
    let layout = PlotLayout {
        x: "time".to_owned(),
        y: vec!["p99".to_owned()],
        ..PlotLayout::default()
    };
    let selection = filtered(&measured("growth"), "workload=log-1m");
    let drawn = texts(&selection, &layout).join(" ");
    assert!(drawn.contains("a line may break at an event"), "{drawn}");
}
