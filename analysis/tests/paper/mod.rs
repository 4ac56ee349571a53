//! The texts of the paper, and the wording of reports.

use std::fs;
use std::path::Path;

use telegraft_analysis::report::{self, write_paper};
use telegraft_formats::results::{OrOther, RunRow};
use telegraft_formats::systems::System;
use telegraft_formats::workload::Transport;

use crate::fixtures::{Variant, sweep};

fn variant(system: System, transport: Transport, sends: u64) -> Variant {
    Box::new(move |row: &mut RunRow| {
        if system == System::Null {
            (row.system, row.replicas) = (OrOther::Known(system), 0);
        }
        (row.transport, row.ok) = (Some(OrOther::Known(transport)), sends);
    })
}

/// Writes the paper, and returns a reader of its generated files.
pub(crate) fn paper(results: &Path) -> impl Fn(&str) -> String + use<> {
    let out = tempfile::tempdir().unwrap();
    write_paper(&[results.to_owned()], out.path()).unwrap();
    move |name| fs::read_to_string(out.path().join(format!("generated/{name}.tex"))).unwrap()
}

#[test]
fn each_transport_has_its_own_ceiling() {
    let dir = tempfile::tempdir().unwrap();
    let results = dir.path().join("results");
    let variants = [
        variant(System::Telegraft, Transport::Http, 930),
        variant(System::Null, Transport::Http, 1_860),
        variant(System::Telegraft, Transport::WebSocket, 2_790),
        variant(System::Null, Transport::WebSocket, 11_160),
    ];
    sweep(&results, 3, &variants);
    let generated = paper(&results);
    for (name, expected) in [
        (
            "abstract",
            "Three replicas handle up to 8,250 operations a second from 64 clients on a WebSocket",
        ),
        ("abstract", "No stress run was made."),
        (
            "abstract",
            "From 64 clients over HTTP (90\\,\\% sends), the cluster handles",
        ),
        (
            "speed-answer",
            "reaches 50\\,\\% of it. On a WebSocket, the ceiling is",
        ),
        ("speed-table", "tab:transports"),
        (
            "conclusions",
            "keeps 50\\,\\% over HTTP and 25\\,\\% on a WebSocket",
        ),
        (
            "method",
            "& 64~clients & HTTP,\\allowbreak{}~WebSocket & 93~\\%~sends",
        ),
    ] {
        let text = generated(name);
        assert!(text.contains(expected), "{expected} in {text}");
    }
}

/// A closed loop with so many sends, whose median response time is `median_ms`.
fn load(replicas: usize, clients: usize, sends: u64, median_ms: f64) -> Variant {
    Box::new(move |row| {
        (row.replicas, row.clients, row.connections) = (replicas, clients, clients);
        (row.ok, row.response_mean_us) = (sends, Some(median_ms * 1e3));
    })
}

fn paper_of(trials: u32, variants: &[Variant]) -> impl Fn(&str) -> String + use<> {
    let dir = tempfile::tempdir().unwrap();
    let results = dir.path().join("results");
    sweep(&results, trials, variants);
    paper(&results)
}

#[test]
fn the_curve_by_clients_has_a_plot_and_a_table_with_the_highest_rate() {
    let curve = |replicas: usize| {
        let points = [(4, 930, 1.0), (32, 4_650, 2.0), (256, 9_300, 8.0)];
        points.map(|(clients, sends, ms)| load(replicas, clients, sends * 3 / replicas as u64, ms))
    };
    let generated = paper_of(
        3,
        &[1, 3, 5].into_iter().flat_map(curve).collect::<Vec<_>>(),
    );
    // One replica is faster, but it is another cluster.
    let headline =
        "Three replicas handle up to 27,500 operations a second from 256 clients over HTTP";
    for name in ["abstract", "speed-answer"] {
        assert!(generated(name).contains(headline), "{}", generated(name));
    }
    let figures = generated("speed-figure");
    assert!(
        figures.contains("Response time against throughput"),
        "{figures}"
    );
    let tables = generated("speed-table");
    let rows = tables.split("\\bottomrule").next().unwrap();
    assert_eq!(rows.matches("write-heavy &").count(), 9, "{tables}");
    assert!(generated("latency-table").contains("tab:latency\\"));
}

#[test]
fn the_data_select_the_lessons() {
    let clients = |sends, ms| {
        vec![
            load(3, 4, 930, 1.0),
            load(3, 8, 930, 1.0),
            load(3, 16, sends, ms),
        ]
    };
    let replicas = |replicas, sends| vec![load(1, 64, 930, 1.0), load(replicas, 64, sends, 1.0)];
    let ceiling = |sends| {
        vec![
            load(3, 64, 930, 1.0),
            variant(System::Null, Transport::Http, sends),
        ]
    };
    for (trials, variants, lesson) in [
        (
            3,
            clients(2_790, 4.0),
            "raise the throughput, but each of them waits longer.",
        ),
        (3, clients(2_790, 1.0), "More clients raise the throughput."),
        (3, clients(465, 4.0), "Too many clients lower"),
        (3, clients(930, 4.0), "no clear gain in throughput"),
        (1, clients(2_790, 4.0), "too few to say what more clients"),
        (1, replicas(3, 465), "too few to say what more replicas"),
        (
            3,
            replicas(3, 465),
            "survive more failures, but they are slower",
        ),
        (3, replicas(2, 465), "More replicas are slower."),
        (3, replicas(3, 1_860), "More replicas are faster"),
        (3, replicas(3, 930), "no clear loss of throughput"),
        (3, ceiling(9_300), "take most of"),
        (3, ceiling(1_860), "take about half of"),
        (3, ceiling(1_209), "take a part of"),
        (3, ceiling(465), "do not show that consensus"),
        (3, vec![load(3, 64, 930, 1.0)], "would hardly notice"),
        (3, vec![load(3, 64, 930, 200.0)], "would notice the slowest"),
        (
            3,
            vec![load(3, 64, 930, 1.0)],
            "no stress run has checked them",
        ),
    ] {
        let conclusions = paper_of(trials, &variants)("conclusions");
        assert!(conclusions.contains(lesson), "{lesson} in {conclusions}");
    }
}

#[test]
fn the_paper_leaves_out_experiments_that_did_not_run() {
    let generated = paper(&crate::data("stress"));
    assert!(!generated("values").contains("\\Has"));
    let conclusions = generated("conclusions");
    assert_eq!(conclusions.matches("\\item").count(), 1, "{conclusions}");
    assert!(
        conclusions.contains("does not keep its promises"),
        "{conclusions}"
    );
    assert!(generated("speed-answer").contains("do not answer"));
}

#[test]
fn a_comparison_names_its_change_once() {
    let dir = tempfile::tempdir().unwrap();
    let results = dir.path().join("results");
    let clients = |clients: usize, sends: u64| -> Variant {
        Box::new(move |row| (row.clients, row.connections, row.ok) = (clients, clients, sends))
    };
    sweep(&results, 3, &[clients(1, 930), clients(4_096, 1_860)]);
    let markdown = report::write(&results).unwrap().markdown;
    for expected in [
        "- With 4,096 clients instead of 1, the cluster handles 2 times as many operations a second, and the p99 is",
        "(write-heavy, three replicas).",
        "1 client in a closed loop",
    ] {
        assert!(markdown.contains(expected), "{expected} in {markdown}");
    }
}
