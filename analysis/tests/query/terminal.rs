//! A table that is too wide for the terminal is split, and loses nothing.

use std::collections::BTreeSet;
use std::path::Path;

use telegraft_analysis::report::query::{Query, TableLayout};

use super::query;
use crate::fixtures::{Variant, steady_sweep};

fn text(query: &Query, max_width: usize) -> String {
    let output = query.table_within(&TableLayout::default(), max_width);
    String::from_utf8(output.unwrap().bytes).unwrap()
}

/// Returns the cells of each part's rows.
fn parts(text: &str) -> Vec<Vec<Vec<&str>>> {
    let bodies = text
        .split("\n\n")
        .filter_map(|part| part.rsplit_once("─\n"));
    let cells = |row| str::split_whitespace(row).collect();
    bodies
        .map(|(_, rows)| rows.lines().map(cells).collect())
        .collect()
}

/// Writes three configurations that differ in five settings.
fn write_results(path: &Path) {
    let variants = [1_u32, 3, 5].map(|size| -> Variant {
        Box::new(move |row| {
            row.replicas = size as usize;
            row.clients = 8 * size as usize;
            row.connections = row.clients;
            row.rtt_us = Some(u64::from(size) * 10_000);
            row.sync_time_us = Some(u64::from(size) * 1_000);
            row.workload = format!("workload-{size}");
            row.response_mean_us = Some(f64::from(1_000 * size + 10 * row.trial));
        })
    });
    steady_sweep(path, 3, &variants);
}

#[test]
fn each_row_keeps_all_its_cells_at_any_width() {
    let dir = tempfile::tempdir().unwrap();
    write_results(dir.path());
    let query = query(dir.path());
    let whole = text(&query, usize::MAX);
    let [whole_rows] = &parts(&whole)[..] else {
        panic!("{whole}");
    };
    assert_eq!(text(&query, 200), whole);
    for (max_width, first_header) in [(80, "workload"), (30, "row")] {
        let split = text(&query, max_width);
        assert!(
            split.lines().all(|line| line.chars().count() <= max_width),
            "{split}"
        );
        let parts = parts(&split);
        assert!(parts.len() > 1, "{split}");
        assert!(split.contains(first_header), "{split}");
        for (at, whole_row) in whole_rows.iter().enumerate() {
            let cells: BTreeSet<&str> = parts.iter().flat_map(|rows| &rows[at]).copied().collect();
            assert!(whole_row.iter().all(|cell| cells.contains(cell)), "{split}");
            // Each part names the row in the same way.
            assert!(
                parts.iter().all(|rows| rows[at][0] == parts[0][at][0]),
                "{split}"
            );
        }
    }
}
