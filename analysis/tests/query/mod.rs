//! `telegraft table` and `telegraft plot` show the report's values, and never merge configurations.

mod labels;
mod layout;
mod metric_rows;
mod metrics;
mod single_runs;
mod terminal;

use std::fs;
use std::path::Path;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::Value;
use telegraft_analysis::report::query::{
    PlotFormat, PlotLayout, Query, QueryError, TableFormat, TableLayout,
};

use crate::{committed, data, measured};

fn words(text: &str) -> Vec<String> {
    text.split_whitespace().map(str::to_owned).collect()
}

pub(crate) fn query(path: &Path) -> Query {
    Query {
        paths: vec![path.to_owned()],
        choices: path.is_file().then(Default::default),
        ..Query::default()
    }
}

pub(crate) fn filtered(path: &Path, filters: &str) -> Query {
    let filters = filters.split_whitespace().map(|text| text.parse().unwrap());
    Query {
        filters: filters.collect(),
        ..query(path)
    }
}

fn axes(x: &str, y: &str) -> PlotLayout {
    PlotLayout {
        x: x.to_owned(),
        y: words(y),
        ..PlotLayout::default()
    }
}

pub(crate) fn svg(query: &Query, layout: &PlotLayout) -> String {
    String::from_utf8(query.plot(layout).unwrap().bytes).unwrap()
}

/// Returns the texts that are visible in a plot.
pub(crate) fn texts(query: &Query, layout: &PlotLayout) -> Vec<String> {
    let svg = svg(query, layout);
    let document = roxmltree::Document::parse(&svg).unwrap();
    let nodes = document
        .descendants()
        .filter(|node| node.has_tag_name("text"));
    nodes
        .filter_map(|node| node.text().map(str::to_owned))
        .collect()
}

pub(crate) fn points(query: &Query, mut layout: PlotLayout) -> Vec<Value> {
    layout.format = PlotFormat::Json;
    let json: Value = serde_json::from_slice(&query.plot(&layout).unwrap().bytes).unwrap();
    json["points"].as_array().unwrap().clone()
}

#[track_caller]
fn assert_near(found: &Value, expected: f64) {
    let is_near = |found: f64| (found - expected).abs() <= 0.002 * expected;
    assert!(
        found.as_f64().is_some_and(is_near),
        "{found} is not {expected}"
    );
}

pub(crate) fn table(query: &Query, rows: &str, cols: &str, metrics: &str) -> Vec<Value> {
    let [rows, cols, metrics] = [rows, cols, metrics].map(words);
    let layout = TableLayout {
        rows,
        cols,
        metrics,
        format: TableFormat::Json,
        ..TableLayout::default()
    };
    let json: Value = serde_json::from_slice(&query.table(&layout).unwrap().bytes).unwrap();
    json["rows"].as_array().unwrap().clone()
}

pub(crate) fn report_tables(path: &Path) -> Value {
    let json = crate::default_draft(&[path.to_owned()])
        .unwrap()
        .json()
        .unwrap();
    serde_json::from_str::<Value>(&json).unwrap()["tables"].take()
}

/// Whether a cell of the report has the same value. The report's JSON has a marked value as text,
/// with three digits.
fn is_same_cell(queried: &Value, reported: &Value) -> bool {
    match reported.as_str().map(|text| text.trim_start_matches("⚠ ")) {
        Some(">timeout") => queried.is_null(),
        Some(text) => {
            let rounded: f64 = text.replace([',', '>'], "").parse().unwrap();
            queried
                .as_f64()
                .is_some_and(|queried| (queried / rounded - 1.0).abs() < 0.006)
        }
        None => queried == reported,
    }
}

/// Whether two rows have the same workload, operation, system and number of replicas.
fn has_same_labels(queried: &Value, reported: &Value) -> bool {
    let system = reported["system"].as_str().unwrap();
    let replicas = queried["replicas"].as_u64();
    queried["workload"] == reported["workload"]
        && queried["op"] == reported["op"].as_str().unwrap_or("all")
        && system.contains(queried["system"].as_str().unwrap())
        && replicas.is_none_or(|count| system.contains(&format!("×{count}")))
}

/// Matches each row of the report to a different row of `table`. Returns the number of compared
/// cells.
fn assert_equal_to_report(path: &Path) -> usize {
    let reported = report_tables(path);
    let failover = if reported["failover"].is_null() {
        ""
    } else {
        "failover"
    };
    let rows = table(
        &query(path),
        "workload system op",
        "",
        &format!("throughput p50 p90 p95 p99 p99.9 max {failover}"),
    );
    let mut compared = 0;
    for (name, keys) in [
        ("throughput", "typical_per_s typical_95_per_s"),
        ("latency", "p50_ms p90_ms p95_ms p99_ms p999_ms max_ms"),
        ("latency-typical", "p50_ms p50_95_ms p99_ms p99_95_ms"),
        ("failover", "failover_ms failover_95_ms"),
    ] {
        let mut unmatched = rows.clone();
        for row in reported[name]["rows"].as_array().into_iter().flatten() {
            let keys: Vec<&str> = keys
                .split(' ')
                .filter(|key| row.get(key).is_some())
                .collect();
            let found = unmatched.iter().position(|queried| {
                has_same_labels(queried, row)
                    && keys
                        .iter()
                        .all(|key| is_same_cell(&queried[key.replace("typical", "ops")], &row[key]))
            });
            unmatched
                .remove(found.unwrap_or_else(|| panic!("{}: no row like {row}", path.display())));
            compared += keys.len();
        }
    }
    compared
}

#[test]
fn cells_equal_the_report_for_fixtures() {
    for name in ["well", "troubled", "open", "shards", "search"] {
        assert!(assert_equal_to_report(&data(name)) > 10, "{name}");
    }
}

#[test]
fn cells_equal_the_report_for_committed_runs() {
    for name in words("conditions delivery elections exam growth peers places") {
        assert!(assert_equal_to_report(&committed(&name)) > 10, "{name}");
    }
}

/// With one client, a send takes one added round trip, and needs one fsync.
#[test]
fn each_row_has_the_metrics_that_its_rtt_predicts() {
    let filters = ["clients=1", "rtt=20ms,0.08s"]
        .map(|filter| filter.parse().unwrap())
        .to_vec();
    let rows = table(
        &Query {
            filters,
            ..query(&measured("conditions"))
        },
        "",
        "",
        "throughput mean data-rate fsyncs-per-op error-rate",
    );
    assert_eq!(rows.len(), 2);
    for row in rows {
        let number = |key: &str| row[key].as_f64().unwrap();
        for (key, expected) in [
            ("mean_ms", number("rtt_ms")),
            ("ops_per_s", 1e3 / number("rtt_ms")),
            ("data_mb_per_s", number("ops_per_s") * 128e-6),
            ("fsyncs_per_op", 1.0),
        ] {
            assert!((number(key) / expected - 1.0).abs() < 0.1, "{key}: {row}");
        }
        assert_eq!(row["errors_percent"], 0);
    }
}

#[test]
fn a_filter_does_not_make_another_configuration_the_baseline() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    fs::write(&path, "system,nodes,throughput\nA,3,100\nB,3,200\nB,5,50\n").unwrap();
    for (filter, ratio) in [("nodes=3", Some(2.0)), ("nodes=5", None)] {
        let filters = ["system=B", filter]
            .map(|filter| filter.parse().unwrap())
            .to_vec();
        let query = Query {
            filters,
            relative_to: "system=A".parse().ok(),
            ..query(&path)
        };
        assert_eq!(
            table(&query, "", "", "")[0]["ops_per_s_ratio"].as_f64(),
            ratio
        );
    }
}

#[test]
fn ratios_equal_the_report() {
    let path = committed("peers");
    let query = Query {
        relative_to: "system=telegraft".parse().ok(),
        ..query(&path)
    };
    let rows = table(&query, "replicas", "", "throughput");
    let reported = report_tables(&path);
    let etcd_rows = reported["systems"]["rows"].as_array().unwrap().iter();
    let etcd_rows: Vec<_> = etcd_rows
        .filter(|row| {
            row["system"].as_str().unwrap().starts_with("etcd")
                && row["ops_per_s_ratio"].is_number()
        })
        .collect();
    assert!(!etcd_rows.is_empty());
    for row in etcd_rows {
        let is_same = |queried: &Value| {
            ["workload", "ops_per_s_ratio", "ops_per_s_ratio_95"]
                .iter()
                .all(|key| queried[key] == row[key])
        };
        assert!(rows.iter().any(is_same), "{row}");
    }
}

#[test]
fn invalid_runs_and_violations_stay_visible() {
    let query = query(&data("troubled"));
    let summary = crate::default_draft(&query.paths)
        .unwrap()
        .summary()
        .clone();
    assert_eq!(summary.consistent, Some(false));
    assert!(
        table(&query, "", "", "")
            .iter()
            .any(|row| row["flags"].as_str().unwrap().contains("invalid"))
    );
    let csv = query
        .table(&TableLayout {
            format: TableFormat::Csv,
            ..TableLayout::default()
        })
        .unwrap();
    let plot = query
        .plot(&PlotLayout {
            x: "system".to_owned(),
            ..PlotLayout::default()
        })
        .unwrap();
    for expected in summary.warnings.iter().chain([&summary.verdict]) {
        assert!(
            csv.messages.contains(expected) && plot.messages.contains(expected),
            "{expected}"
        );
    }
    assert!(String::from_utf8(plot.bytes).unwrap().contains("violation"));
}

#[test]
fn equal_settings_on_another_machine_get_their_own_rows() {
    let dir = tempfile::tempdir().unwrap();
    for name in ["a", "b"] {
        crate::fixtures::valid_suite(&dir.path().join(name));
    }
    // With the same nonce, the runs would be taken for copies.
    fs::remove_file(dir.path().join("b/suite.toml")).unwrap();
    let count = |rows| table(&query(dir.path()), rows, "", "").len();
    let pooled = count("");
    assert_eq!(count("directory"), 2 * pooled);
    let path = dir.path().join("b/environment.json");
    fs::write(
        &path,
        fs::read_to_string(&path)
            .unwrap()
            .replace("0123456789ab", "ba9876543210"),
    )
    .unwrap();
    assert_eq!(count(""), 2 * pooled);
}

#[test]
fn labels_and_titles_are_escaped() {
    const LABEL: &str = r"=<b>&|\input{x}%$_";
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    fs::write(
        &path,
        format!("system,replicas,throughput\n{LABEL},1,10\n{LABEL},3,20\nb,1,30\nb,3,40\n"),
    )
    .unwrap();
    let title = Some(LABEL.to_owned());
    for cols in ["", "system"] {
        let text = |format| {
            let layout = TableLayout {
                cols: words(cols),
                title: title.clone(),
                name: LABEL.to_owned(),
                format,
                ..TableLayout::default()
            };
            String::from_utf8(query(&path).table(&layout).unwrap().bytes).unwrap()
        };
        let latex = text(TableFormat::Latex);
        let markdown = text(TableFormat::Markdown);
        assert!(
            latex.contains(r"\{x\}\%") && !latex.contains(r"\input{"),
            "{latex}"
        );
        assert!(
            markdown.contains(r"\<b>\&\|") && !markdown.contains("=<b>"),
            "{markdown}"
        );
        assert!(
            text(TableFormat::Csv)
                .split([',', '\n'])
                .all(|field| !field.starts_with('='))
        );
    }
    let layout = PlotLayout {
        x: "replicas".to_owned(),
        x_label: title.clone(),
        y_labels: words(LABEL),
        title,
        ..PlotLayout::default()
    };
    let svg = String::from_utf8(query(&path).plot(&layout).unwrap().bytes).unwrap();
    let svg = roxmltree::Document::parse(&svg).unwrap();
    assert_eq!(
        svg.descendants()
            .filter(|node| node.has_tag_name("text") && node.text() == Some(LABEL))
            .count(),
        4
    );
}

const SETTINGS: [&str; 3] = ["replicas", "clients", "system"];

/// Returns the digit of a generated throughput that encodes a setting.
fn digit(throughput: u64, setting: &str) -> char {
    let position = SETTINGS.iter().position(|name| *name == setting).unwrap();
    throughput.to_string().remove(position)
}

/// Reads the number of configurations from a plot's warning `Left out: …`; 0 without one.
fn left_out_count(messages: &[String]) -> usize {
    match messages
        .iter()
        .find_map(|text| text.strip_prefix("Left out: "))
    {
        Some(rest) => rest.split(' ').next().unwrap().parse().unwrap(),
        None => 0,
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 60,
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    /// The digits of a configuration's throughput are its settings.
    #[test]
    fn each_configuration_has_one_cell_and_one_point(
        grid in prop::collection::btree_set((1..5_u64, 1..10_u64, 1..10_u64), 2..40),
        order in Just(SETTINGS).prop_shuffle(),
        has_series: bool,
    ) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("grid.csv");
        let lines: Vec<_> = grid
            .iter()
            .map(|(replicas, clients, system)| {
                format!("{replicas},{clients},raft{system},{replicas}{clients}{system}\n")
            })
            .collect();
        fs::write(&path, format!("replicas,clients,system,throughput\n{}", lines.concat())).unwrap();
        let expected: Vec<u64> = grid
            .iter()
            .map(|(replicas, clients, system)| replicas * 100 + clients * 10 + system)
            .collect();
        let mut query = query(&path);

        let mut cells = Vec::new();
        for row in table(&query, order[0], order[1], "") {
            let (_, name) = row.as_object().unwrap().iter().find(|(key, _)| key.ends_with(order[0])).unwrap();
            for (key, cell) in row.as_object().unwrap() {
                if let Some((column, value)) = key.strip_suffix("_ops_per_s").zip(cell.as_u64()) {
                    prop_assert!(column.ends_with(digit(value, order[1])));
                    prop_assert!(name.to_string().contains(digit(value, order[0])));
                    cells.push(value);
                }
            }
        }
        cells.sort_unstable();
        prop_assert_eq!(&cells, &expected);

        let fewest_replicas = expected[0] / 100;
        query.relative_to = format!("replicas={fewest_replicas}").parse().ok();
        for row in table(&query, "", "", "") {
            let value = row["ops_per_s"].as_u64().unwrap();
            let baseline = fewest_replicas * 100 + value % 100;
            let baseline = expected.contains(&baseline).then_some(baseline);
            let divisor = row["ops_per_s_ratio"].as_f64().map(|ratio| (value as f64 / ratio).round() as u64);
            prop_assert_eq!(divisor, baseline);
        }

        query.relative_to = None;
        let series = words(if has_series { order[1] } else { "" });
        let layout = PlotLayout { x: order[0].to_owned(), series, ..PlotLayout::default() };
        if let Err(QueryError::Crowded(options)) = query.plot(&layout) {
            query.filters = options.split(' ').flat_map(str::parse).collect();
        }
        let plot = query.plot(&layout).unwrap();
        let svg = String::from_utf8(plot.bytes).unwrap();
        let rows = table(&query, "", "", "");
        let drawn = rows.iter().filter(|row| svg.matches(&format!(": {}</title>", row["ops_per_s"])).count() == 1);
        prop_assert_eq!(drawn.count() + left_out_count(&plot.messages), rows.len());
    }
}
