//! Plots keep their names whole, their bars on their ticks, and their panels within a given size.

use std::fs;

use telegraft_analysis::report::query::{PlotLayout, Query};
use telegraft_formats::results::{EventRow, ResultDir, RunRow};

use super::labels::user_file;
use super::{axes, filtered, query, svg, texts};
use crate::fixtures::{Variant, sweep};
use crate::measured;

/// A text of a plot, with its anchor point.
#[derive(Debug)]
struct Placed {
    text: String,
    x: f64,
    y: f64,
}

fn number(node: roxmltree::Node, attribute: &str) -> f64 {
    node.attribute(attribute).unwrap().parse().unwrap()
}

fn placed_texts(query: &Query, layout: &PlotLayout) -> Vec<Placed> {
    let svg = svg(query, layout);
    let document = roxmltree::Document::parse(&svg).unwrap();
    let nodes = document.descendants();
    nodes
        .filter(|node| node.has_tag_name("text"))
        .map(|node| Placed {
            text: node.text().unwrap().to_owned(),
            x: number(node, "x"),
            y: number(node, "y"),
        })
        .collect()
}

fn with_text<'a>(placed: &'a [Placed], text: &str) -> Vec<&'a Placed> {
    placed.iter().filter(|one| one.text == text).collect()
}

fn in_column(x: &str, y: &str) -> PlotLayout {
    PlotLayout {
        size: "8.5x6cm".parse().ok(),
        ..axes(x, y)
    }
}

#[test]
fn long_names_of_bars_are_wrapped_and_stay_whole() {
    let pages = [
        "Open the home page",
        "Search the catalogue by title",
        "Add an article to the basket",
        "Change the delivery address",
        "Choose the method of payment",
        "Confirm the order",
        "Log out",
    ];
    let routes = [
        "users", "rooms", "orders", "search", "inbox", "login", "stats",
    ]
    .map(|name| format!("/api/v1/{name}/{{id}}/history"));
    for names in [pages.map(str::to_owned), routes] {
        let rows = names.each_ref().map(|name| format!("{name},9\n"));
        let (_dir, path) = user_file(&format!("endpoint,p99_ms\n{}", rows.concat()));
        let drawn = texts(&query(&path), &axes("endpoint", "p99")).concat();
        for name in names {
            let is_whole = drawn.replace(' ', "").contains(&name.replace(' ', ""));
            assert!(is_whole, "{name} in {drawn}");
        }
    }
}

#[test]
fn a_group_of_bars_is_centred_on_its_tick_even_if_it_lacks_a_series() {
    let (_dir, path) = user_file("page,system,p99_ms\nhome,a,1\ncart,b,2\npay,a,3\npay,b,4\n");
    let layout = PlotLayout {
        series: vec!["system".to_owned()],
        ..axes("page", "p99")
    };
    let placed = placed_texts(&query(&path), &layout);
    let svg = svg(&query(&path), &layout);
    let document = roxmltree::Document::parse(&svg).unwrap();
    for page in ["home", "cart", "pay"] {
        // The tooltip of a bar covers it.
        let is_bar = |node: &roxmltree::Node| {
            let tooltip = node.first_child().and_then(|title| title.text());
            node.has_tag_name("rect") && tooltip.is_some_and(|text| text.contains(page))
        };
        let bars = document.descendants().filter(is_bar);
        let centres: Vec<f64> = bars
            .map(|bar| number(bar, "x") + number(bar, "width") / 2.0)
            .collect();
        let centre = centres.iter().sum::<f64>() / centres.len() as f64;
        let tick = with_text(&placed, page)[0].x;
        assert!((centre - tick).abs() < 0.5, "{page}: {centres:?}, {tick}");
    }
}

#[test]
fn two_panels_fit_a_column_side_by_side_with_their_marks() {
    let (_dir, path) = user_file(
        "replicas,throughput,p99_ms,error_rate_percent\n1,900,2,0\n3,700,3,0\n5,500,4,20\n",
    );
    let placed = placed_texts(&query(&path), &in_column("replicas", "throughput p99"));
    let [left, right] = with_text(&placed, "replicas")[..] else {
        panic!("{placed:?}");
    };
    assert!(left.y == right.y && left.x < right.x, "{placed:?}");
    assert_eq!(with_text(&placed, "†").len(), 2, "{placed:?}");
    assert!(placed.iter().any(|one| one.text.starts_with("† ")));
    assert!(placed.iter().all(|one| !one.text.contains('…')));
}

#[test]
fn two_panels_with_a_long_axis_share_it_to_fit_a_column() {
    let crowd = filtered(&measured("exam"), "workload=crowd");
    let placed = placed_texts(&crowd, &in_column("clients", "throughput p99"));
    let [axis] = with_text(&placed, "clients [log]")[..] else {
        panic!("{placed:?}");
    };
    for name in ["throughput (ops/s)", "p99"] {
        let panel = placed.iter().find(|one| one.text.starts_with(name));
        assert!(panel.unwrap().y < axis.y, "{placed:?}");
    }
}

#[test]
fn two_panels_over_time_fit_a_column_with_the_fault() {
    let crash = filtered(&measured("peers"), "workload=failover system=telegraft");
    let drawn = texts(&crash, &in_column("time", "throughput p99"));
    for start in ["throughput", "p99", "kill"] {
        assert!(
            drawn.iter().any(|text| text.starts_with(start)),
            "{drawn:?}"
        );
    }
}

#[test]
fn the_label_of_a_fault_names_all_its_series() {
    let names = ["pause-for-20ms", "pause-for-40ms", "pause-for-80ms", "calm"];
    let variants = names.map(|name| -> Variant {
        Box::new(move |row: &mut RunRow| {
            row.workload = name.to_owned();
            row.duration_s = 4.0;
        })
    });
    let dir = tempfile::tempdir().unwrap();
    sweep(dir.path(), 1, &variants);
    let mut intervals = "schema_version,run_id,second,op,ok,failed,unknown,response_p50_us,\
        response_p99_us,response_max_us,failures\n"
        .to_owned();
    for nth in 0..names.len() {
        for second in 0..4 {
            intervals += &format!("1,variant-{nth}-t1,{second},send,93,0,0,900,900,900,\n");
        }
    }
    fs::write(dir.path().join("intervals.csv"), intervals).unwrap();
    let events = [0, 1, 2].map(|nth| EventRow {
        schema_version: 1,
        run_id: format!("variant-{nth}-t1"),
        at_s: 2.0,
        event: "pause".into(),
        replica: 1,
        detail: "leader".to_owned(),
    });
    let results = ResultDir::open(dir.path()).unwrap();
    results.append_events(&events).unwrap();
    for layout in [axes("time", ""), in_column("time", "")] {
        let drawn = texts(&query(dir.path()), &layout).join(" ");
        let label = "pause leader: pause-for-20ms; pause-for-40ms; pause-for-80ms";
        assert!(drawn.contains(label), "{drawn}");
    }
}
