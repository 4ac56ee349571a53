//! Checks the floats, captions and notes of LaTeX tables.

use super::*;
use crate::report::document::Column;
use crate::report::output::table::samples;

/// A table with `rows` rows in groups of eight, and as many text columns as `names` has.
fn table(names: &[&str], rows: usize) -> Table {
    let columns = vec![Column::text("c", "c"); names.len()];
    let caption = Text::parse("Rates by `system`.");
    let mut table = Table::new("read-modes", caption, &columns);
    table.conditions = "64 clients".to_owned();
    for row in 0..rows {
        let mut cells: Vec<Cell> = names.iter().map(|name| Cell::text(*name)).collect();
        cells[0] = Cell::text(format!("{}{}", names[0], row / 8));
        table.row(cells);
    }
    table
}

fn count(text: &str, part: &str) -> usize {
    text.matches(part).count()
}

#[test]
fn a_table_takes_two_columns_only_if_it_needs_them() {
    let narrow = table(&["write-heavy", "telegraft", "20,312"], 5).latex();
    assert!(narrow.contains("\\begin{table}[htbp]"), "{narrow}");
    let wide = table(&["write-heavy"; 6], 5).latex();
    assert!(wide.contains("\\begin{table*}[htbp]"), "{wide}");
    let wider = table(&["write-heavy"; 9], 5).latex();
    assert!(
        wider.contains("\\ifdim\\textwidth\\string<452pt \\def\\TableFloat{sidewaystable*}\\fi"),
        "{wider}"
    );
    let widest = table(&["write-heavy"; 11], 5).latex();
    assert!(widest.contains("\\begin{sidewaystable*}"), "{widest}");
}

#[test]
fn a_long_table_becomes_several_floats() {
    let text = table(&["write-heavy", "end"], 100).latex();
    let floats: Vec<&str> = text.split("\\end{table}\n").collect();
    let [first, middle @ .., last, ""] = floats.as_slice() else {
        panic!("one float: {text}");
    };
    assert_eq!(count(&text, "& end \\\\"), 100);
    assert_eq!(count(&text, "\\caption{"), 1);
    assert!(first.contains("\\caption{\\ReadModesCaption}"));
    assert!(last.contains("\\ReadModesNote\n"));
    for part in middle.iter().chain([last]) {
        assert!(part.contains("\\tablename~\\thetable{} (continued)"));
    }
    // Groups stay together.
    for group in 0..12 {
        let name = format!("write-heavy{group} ");
        let parts = floats.iter().filter(|part| part.contains(&name)).count();
        assert_eq!(parts, 1, "{name}");
    }
}

#[test]
fn authors_can_replace_caption_and_explanation() {
    let text = table(&["write-heavy"], 1).latex();
    assert!(text.contains("\\providecommand{\\ReadModesCaption}{Read consistency modes}"));
    let note = "{\\ReadModesNote}{Rates by \\texttt{system}. Conditions: 64 clients.}";
    assert!(text.contains(note), "{text}");
    // The explanation of a mark stays.
    let marked = samples::throughput().latex();
    let explanation = "\\ThroughputNote\\par\n$\\dagger$\\,Not counted: ";
    assert!(marked.contains(explanation), "{marked}");
}

#[test]
fn a_wide_table_of_one_row_is_transposed_and_not_rotated() {
    let text = table(&["write-heavy"; 11], 1).latex();
    assert!(text.contains("\\begin{table}[htbp]"), "{text}");
    assert_eq!(count(&text, "c & write-heavy"), 11, "{text}");
}
