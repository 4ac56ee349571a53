//! Checks the shapes, floats and captions of LaTeX tables.

use super::*;
use crate::number::Number;
use crate::report::document::{Cell, Column, ColumnGroup, Text};

fn count(text: &str, part: &str) -> usize {
    text.matches(part).count()
}

fn floats(text: &str) -> Vec<&str> {
    text.split("\\def\\TelegraftTabular").skip(1).collect()
}

/// The value in a row and a column. No two cells have the same.
fn value(row: usize, column: usize) -> u64 {
    (100_000 + 1_000 * row + 10 * column) as u64
}

fn interval_latex(value: u64) -> String {
    format!("\\num{{{}}}--\\num{{{}}}", value - 1, value + 1)
}

/// A table with `metrics` values and intervals in each row. Groups of four rows share a label.
fn table(label: &str, rows: usize, metrics: usize) -> Table {
    let mut columns = vec![Column::text("name", "name"), Column::text("op", "op")];
    for nth in 0..metrics {
        columns.push(Column::owned_number(
            format!("m{nth}"),
            format!("m{nth}"),
            "ms",
        ));
        columns.push(Column::owned_confidence_interval(format!("m{nth}_95"), ""));
    }
    let mut table = Table::new("read-modes", Text::default(), &columns);
    for row in 0..rows {
        let mut cells = vec![
            Cell::text(format!("{label}{}", row / 4)),
            Cell::text(format!("op{}", row % 4)),
        ];
        for value in (0..metrics).map(|column| value(row, column)) {
            let [low, high] = [value - 1, value + 1].map(Number::count);
            cells.extend([Cell::count(value), Cell::Interval(low, high)]);
        }
        table.row(cells);
    }
    table
}

#[test]
fn ratios_that_become_rows_name_their_metrics() {
    let columns = [
        Column::text("name", "name"),
        Column::number("a_ratio", "ratio", "").in_group("p50", "ratio"),
        Column::number("b_ratio", "ratio", "").in_group("p99", "ratio"),
    ];
    let mut table = Table::new("t", Text::default(), &columns);
    let ratio = Cell::number(Some(2.0));
    table.row(vec![Cell::text("a"), ratio.clone(), ratio]);
    let grid = grid::Grid::transposed(&table, grid::IntervalPosition::Below);
    let titles = grid.labels[0].cells.iter().map(|cell| cell.text.as_str());
    assert_eq!(titles.collect::<Vec<_>>(), ["p50 ratio", "p99 ratio"]);
}

#[test]
fn every_shape_has_each_value_once_and_in_one_tabular_with_its_interval() {
    for label in ["a", &"a long label ".repeat(7)] {
        for (rows, metrics) in [(1, 1), (1, 30), (3, 9), (5, 2), (8, 9), (90, 1), (90, 7)] {
            let text = table(label, rows, metrics).latex();
            for row in 0..rows {
                for value in (0..metrics).map(|column| value(row, column)) {
                    let digits = value.to_string();
                    assert_eq!(count(&text, &digits), 1, "{value} in {text}");
                    let mut tabulars = text.split("\\toprule");
                    let own = tabulars.find(|one| one.contains(&digits)).unwrap();
                    assert!(own.contains(&interval_latex(value)), "{value} in {text}");
                }
            }
        }
    }
}

#[test]
fn one_interval_stands_beside_its_value_and_several_below() {
    let beside = table("a", 2, 1).latex();
    let row = format!("100000 & {} \\\\", interval_latex(100_000));
    assert!(beside.contains(&row), "{beside}");
    let below = table("a", 2, 2).latex();
    let rows = format!(
        "100000 & 100010 \\\\\n &  & {{\\footnotesize({})}} &",
        interval_latex(100_000)
    );
    assert!(below.contains(&rows), "{below}");
}

#[test]
fn a_wide_table_of_few_rows_gets_its_metrics_in_the_rows() {
    let mut table = table("a", 3, 9);
    let text = table.latex();
    assert!(
        text.contains("m8 (ms) & 100080 & 101080 & 102080"),
        "{text}"
    );
    // A table that has them there already keeps its rows.
    table.has_metric_rows = true;
    assert!(
        table
            .latex()
            .contains("op2 & \\num{102000} & \\num{102010}")
    );
}

#[test]
fn a_long_label_becomes_a_line_above_its_rows() {
    let text = table(&"label ".repeat(7), 8, 3).latex();
    assert_eq!(count(&text, "{\\TelegraftItalic label label"), 2, "{text}");
    assert!(text.contains("\nop3 & 107000 & "), "{text}");
}

#[test]
fn neighbours_of_one_group_share_their_heading_and_unit() {
    let columns = [
        Column::text("name", "name"),
        Column::P50,
        Column::P99,
        Column::number("p99_ratio", "p99 latency ratio", ""),
        Column::number("mean_ms", "mean latency", "ms").in_group(ColumnGroup::LATENCY, "mean"),
    ];
    let mut table = Table::new("t", Text::default(), &columns);
    table.row([vec![Cell::text("a")], vec![Cell::count(1); 4]].concat());
    let text = table.latex();
    assert_eq!(count(&text, "\\multicolumn"), 1, "{text}");
    assert!(text.contains("\\multicolumn{2}{c}{latency (ms)}"), "{text}");
    assert!(text.contains("\\cmidrule(lr){2-3}"), "{text}");
}

#[test]
fn a_long_table_becomes_several_floats_of_whole_groups() {
    let text = table("group", 100, 1).latex();
    let floats = floats(&text);
    assert!(floats.len() > 2, "{text}");
    assert_eq!(count(&text, "\\caption{"), 1);
    assert!(floats[0].contains("\\TelegraftCaption\n"));
    for float in &floats[1..] {
        assert!(float.contains("\\tablename~\\thetable{} (continued)"));
    }
    for group in 0..25 {
        assert_eq!(count(&text, &format!("group{group} ")), 1, "{text}");
    }
}

#[test]
fn numbers_have_room_for_their_sign_and_digits() {
    let mut table = Table::new("t", Text::default(), &[Column::number("n", "n", "ms")]);
    for value in [-0.5, 12_345.0, 1e-300, f64::INFINITY] {
        table.row(vec![Cell::number(Some(value))]);
    }
    table.row(vec![Cell::BeyondTimeout]);
    let text = table.latex();
    assert!(text.contains("S[table-format=-5.3]"), "{text}");
    let rows =
        "-0.500 \\\\\n12300 \\\\\n{\\num{1.00e-300}} \\\\\n{$\\infty$} \\\\\n{$>$timeout} \\\\";
    assert!(text.contains(rows), "{text}");
}

#[test]
fn quantities_in_texts_go_through_siunitx_and_names_do_not() {
    let own = Column {
        is_setting: true,
        ..Column::text("own", "own")
    };
    let columns = [
        own,
        Column::text("system", "system"),
        Column::number("n", "n", ""),
        Column::text("remark", "remark"),
    ];
    let mut table = Table::new("t", Text::default(), &columns);
    table.row(vec![
        Cell::text("1,500"),
        Cell::text("etcd 3.5, 1,024 clients"),
        Cell::count(1),
        Cell::text("Xeon 6338, 0.25 ms"),
    ]);
    let text = table.latex();
    let row = r"1,500 & etcd 3.5, \num{1024} clients & 1 & Xeon 6338, \num{0.25} ms \\";
    assert!(text.contains(row), "{text}");
}

#[test]
fn panels_repeat_the_first_value_if_the_labels_are_equal() {
    let mut columns = vec![Column::text("name", "name")];
    columns.extend(vec![Column::number("n", "n", ""); 14]);
    let mut table = Table::new("t", Text::default(), &columns);
    for row in 0..30 {
        let values = (0..14).map(|column| Cell::count(value(row, column)));
        table.row([Cell::text("a")].into_iter().chain(values).collect());
    }
    let text = table.latex();
    assert_eq!(count(&text, &value(29, 0).to_string()), 2, "{text}");
    assert_eq!(count(&text, &value(29, 1).to_string()), 1, "{text}");
}
