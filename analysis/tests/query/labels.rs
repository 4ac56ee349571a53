//! Tables and plots say what they show, and keep a user's names, counts and sizes.

use std::fs;
use std::path::PathBuf;

use telegraft_analysis::report::query::{Query, TableLayout};
use tempfile::TempDir;

use super::{axes, filtered, query, svg, table, texts};
use crate::data;

pub(super) fn user_file(text: &str) -> (TempDir, PathBuf) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("mine.csv");
    fs::write(&path, text).unwrap();
    (dir, path)
}

fn text(query: &Query) -> String {
    let bytes = query.table(&TableLayout::default()).unwrap().bytes;
    String::from_utf8(bytes).unwrap().replace('\n', " ")
}

#[test]
fn tables_and_plots_name_their_operation_and_filters() {
    for (filters, expected, subtitle) in [
        (
            "workload=write-heavy",
            "all operations; workload=write-heavy",
            "write-heavy workload; 64 clients; all operations",
        ),
        ("op=read replicas=1,3", "op=read; replicas=1,3", "; reads"),
    ] {
        let query = filtered(&data("well"), filters);
        assert!(text(&query).contains(expected), "{}", text(&query));
        let texts = texts(&query, &axes("replicas", "p99"));
        assert!(
            texts.iter().any(|text| text.contains(subtitle)),
            "{texts:?}"
        );
    }
}

#[test]
fn a_filter_can_list_labels_that_contain_commas() {
    let (_dir, path) = user_file("system,throughput\n\"a,b\",1\nc,2\n\"d,e\",3\nd,4\n");
    let rows = table(&filtered(&path, "system=d,e,c,a,b"), "", "", "");
    let values: Vec<_> = rows.iter().map(|row| row["ops_per_s"].clone()).collect();
    assert_eq!(values, [3, 2, 1]);
}

#[test]
fn counts_keep_all_digits() {
    let (_dir, path) = user_file("clients,ops_per_s,Request Count\n1,50.5,43\n8,90.5,1451\n");
    let text = text(&query(&path));
    assert!(text.contains(" 43 ") && text.contains(" 1,451 "), "{text}");
}

#[test]
fn shortened_bar_labels_stay_distinct() {
    let rows = ["put", "get", "scan"].map(|name| format!("ChatServiceMessageHandler.{name},9\n"));
    let (_dir, path) = user_file(&format!("url,p99_ms\n{}", rows.concat()));
    let mut names = texts(&query(&path), &axes("url", "p99"));
    names.retain(|text| text.contains('…'));
    names.sort();
    assert_eq!(names, ["….get", "….put", "….scan"]);
}

#[test]
fn an_svg_has_the_given_size() {
    let (_dir, path) = user_file("replicas,throughput\n1,900\n3,700\n");
    for (size, attributes) in [
        ("8.5x6cm", r#"width="8.5cm" height="6cm""#),
        ("1600x900px", r#"width="1600" height="900""#),
    ] {
        let mut layout = axes("replicas", "");
        layout.size = size.parse().ok();
        assert!(svg(&query(&path), &layout).contains(attributes), "{size}");
    }
}

#[test]
fn too_many_panels_are_refused_with_the_limit() {
    let metrics: Vec<String> = (1..=25).map(|percent| format!("p{percent}")).collect();
    let refused = query(&data("well")).plot(&axes("replicas", &metrics.join(" ")));
    assert!(
        refused
            .unwrap_err()
            .to_string()
            .contains("at most 24 panels")
    );
}

#[test]
fn columns_named_like_our_settings_keep_their_meaning() {
    let (_dir, path) =
        user_file("role,cpu,memory,throughput\nproxy,0.25,70.5,9\nstore,0.75,90.5,8\n");
    let drawn = super::points(&query(&path), axes("role", "memory"));
    assert!(
        drawn[0]["x"] == "proxy" && drawn[0]["y"] == 70.5,
        "{drawn:?}"
    );
}

#[test]
fn contradicting_filters_suggest_a_list() {
    let query = filtered(&data("well"), "replicas=1 replicas=3");
    let error = query
        .table(&TableLayout::default())
        .unwrap_err()
        .to_string();
    assert!(error.ends_with("write --where replicas=1,3"), "{error}");
}

#[test]
fn a_missing_ratio_has_a_reason() {
    let (_dir, path) = user_file("system,clients,throughput\na,1,10\nb,2,20\n");
    let mut query = query(&path);
    query.relative_to = "system=a".parse().ok();
    let text = text(&query);
    assert!(text.contains("also differ in clients."), "{text}");
}

#[test]
fn settings_that_null_lacks_are_no_reason_for_a_missing_ratio() {
    let mut query = query(&data("well"));
    query.relative_to = "replicas=1".parse().ok();
    let text = text(&query);
    let (_, reason) = text.split_once("A ratio needs").unwrap();
    assert!(reason.contains("mailbox"), "{reason}");
    for constant in ["heartbeat", "placement", "loss"] {
        assert!(!reason.contains(constant), "{reason}");
    }
}

#[test]
fn an_unknown_value_in_a_repeated_filter_gets_its_own_error() {
    let [alone, repeated] = ["replicas=7", "replicas=1,3 replicas=7"].map(|filters| {
        let table = filtered(&data("well"), filters).table(&TableLayout::default());
        table.unwrap_err().to_string()
    });
    assert_eq!(repeated, alone);
}

#[test]
fn a_baseline_rate_is_shown_with_its_unit() {
    let mut query = query(&data("search"));
    query.relative_to = "rate=400".parse().ok();
    let text = text(&query);
    assert!(text.contains("relative to 400 ops/s."), "{text}");
}
