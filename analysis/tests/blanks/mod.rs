//! Readers see no column, row, table or plot without a value. The checks parse the finished output.

use std::fs;
use std::path::Path;

use telegraft_analysis::report::{self};
use telegraft_test_support::copy_results;

use crate::{committed, committed_names, copy, data};

const DASH: &str = "–";
const MARK: &str = "⚠";

/// The cells of a table's body.
type Rows = Vec<Vec<String>>;

#[test]
fn no_output_shows_a_column_row_table_or_plot_without_a_value() {
    let fixtures = ["well", "troubled", "open", "shards", "search", "stress"].map(data);
    let crash = only_leader_crashes();
    let directories = fixtures
        .into_iter()
        .chain([crash.path().to_owned()])
        .chain(committed_names().map(committed));
    std::thread::scope(|threads| {
        for directory in directories {
            threads.spawn(move || {
                let blanks = blanks_in_outputs(&directory);
                assert!(blanks.is_empty(), "{}: {blanks:#?}", directory.display());
            });
        }
    });
}

#[test]
fn the_files_keep_what_the_pages_omit() {
    let crash = only_leader_crashes();
    let page = report::write(crash.path()).unwrap().markdown;
    for omitted in ["Stages of a write", "plots/stages.svg", "stale max (ms)"] {
        assert!(!page.contains(omitted), "{omitted}: {page}");
    }
    let file = |name: &str| fs::read_to_string(crash.path().join(name)).unwrap();
    assert!(file("tables/stages.md").contains("| kill-leader | telegraft ×3 | – | – | – | – |"));
    assert!(file("tables/consistency.csv").contains("stale_max_ms"));
    assert!(file("plots/stages.svg").contains(">no data<"));
}

#[test]
fn the_dashes_of_an_invalid_run_stay() {
    let report = report::write(copy("troubled").path()).unwrap();
    let row = "| write-heavy | ⚠ null | – | – | – |";
    assert!(report.markdown.contains(row), "{}", report.markdown);
}

/// Returns the fixture `well` with only the runs that kill the leader. They have no stages.
fn only_leader_crashes() -> tempfile::TempDir {
    let dir = copy("well");
    for name in ["runs", "intervals", "cluster", "stages", "events"] {
        let path = dir.path().join(name).with_extension("csv");
        let text = fs::read_to_string(&path).unwrap();
        let mut lines: Vec<&str> = text.split_inclusive('\n').collect();
        lines.retain(|line| line.starts_with("schema_version") || line.contains("kill-leader"));
        fs::write(path, lines.concat()).unwrap();
    }
    dir
}

fn blanks_in_outputs(results: &Path) -> Vec<String> {
    let dir = tempfile::tempdir().unwrap();
    let out = dir.path().join("results");
    copy_results(results, &out);
    let paths = [out.clone()];
    let draft = crate::default_draft(&paths).unwrap();
    draft.write(&out).unwrap();
    crate::write_default_paper(&paths, &dir.path().join("paper")).unwrap();
    let mut paper = String::new();
    for (path, _) in crate::files(&dir.path().join("paper/generated")) {
        if path.extension().unwrap() == "tex" {
            paper += &fs::read_to_string(path).unwrap();
        }
    }
    let html = fs::read_to_string(out.join("report.html")).unwrap();
    let markdown = &draft.report().markdown;

    let mut blanks = Vec::new();
    for (output, tables) in [
        ("report.md", markdown_tables(markdown)),
        ("report.html", html_tables(&html)),
        ("the paper", latex_tables(&paper)),
        ("the terminal", terminal_tables(&draft.report().terminal)),
        ("the summary", summary_tables(&draft.styled_summary(""))),
    ] {
        // The summary of stress runs has only sentences.
        let is_optional = output == "the summary" && draft.summary().rows.is_empty();
        assert!(!tables.is_empty() || is_optional, "{output} has no table");
        let found = tables.iter().flat_map(blanks_in_table);
        blanks.extend(found.map(|blank| format!("{output}: {blank}")));
    }
    // The HTML page embeds its plots.
    let empty_plots = [">no data<", "? + ? + ?"].into_iter();
    let empty_plots = empty_plots.filter(|label| html.contains(label));
    blanks.extend(empty_plots.map(|label| format!("a plot has the label {label}")));
    blanks
}

/// A row is blank if it ends with dashes, and no cell is a number. One with a mark reports a
/// failure.
fn blanks_in_table(rows: &Rows) -> Vec<String> {
    let has_failed = |row: &&Vec<String>| row.iter().any(|cell| cell.contains(MARK));
    let is_number =
        |cell: &String| cell.starts_with(|c: char| c.is_ascii_digit() || ">+−".contains(c));
    let mut blanks = Vec::new();
    for row in rows.iter().filter(|row| !has_failed(row)) {
        let from_first_dash = row.iter().skip_while(|cell| *cell != DASH);
        let dashes: Vec<&String> = from_first_dash.collect();
        let has_only_dashes = dashes.len() > 1 && dashes.iter().all(|cell| *cell == DASH);
        if has_only_dashes && !row.iter().any(is_number) {
            blanks.push(format!("the row {row:?}"));
        }
    }
    if !rows.iter().all(|row| has_failed(&row)) {
        for at in 0..rows[0].len() {
            let cells = || rows.iter().filter_map(|row| row.get(at));
            let has_dash = cells().any(|cell| cell == DASH);
            if has_dash && cells().all(|cell| cell == DASH || cell.is_empty()) {
                blanks.push(format!("column {at} of {:?}", rows[0]));
            }
        }
    }
    blanks
}

/// Returns each part of `text` between `start` and `end`.
fn between<'t>(text: &'t str, start: &'t str, end: &'t str) -> impl Iterator<Item = &'t str> {
    let parts = text.split(start).skip(1);
    parts.map(move |part| part.split(end).next().unwrap())
}

fn markdown_tables(text: &str) -> Vec<Rows> {
    let cells = |line: &str| {
        let cells = line.trim_matches('|').split(" | ");
        cells.map(|cell| cell.trim().to_owned()).collect()
    };
    let tables = text.split("\n\n").filter(|part| part.starts_with("| "));
    tables
        .map(|table| table.lines().skip(2).map(cells).collect())
        .collect()
}

fn html_tables(text: &str) -> Vec<Rows> {
    // The text of a cell follows the end of each of its tags.
    let content = |cell: &str| {
        between(cell, ">", "<")
            .collect::<String>()
            .trim()
            .to_owned()
    };
    let cells = |row: &str| row.split("<t").skip(1).map(content).collect();
    between(text, "<tbody>", "</tbody>")
        .map(|body| between(body, "<tr", "</tr>").map(cells).collect())
        .collect()
}

fn latex_tables(text: &str) -> Vec<Rows> {
    let content = |cell: &str| match cell.trim().trim_matches(['{', '}']) {
        "--" => DASH.to_owned(),
        cell if cell.contains("dagger") => MARK.to_owned(),
        cell => cell.replace("\\num{", ""),
    };
    let cells = |row: &str| row.split(" & ").map(content).collect();
    between(text, "\\toprule", "\\bottomrule")
        .map(|table| {
            let body = table
                .split_once("\\midrule")
                .map_or(table, |(_, body)| body);
            let rows = body.lines().filter_map(|line| line.strip_suffix("\\\\"));
            rows.map(cells).collect()
        })
        .collect()
}

/// The body of a table follows a rule.
fn terminal_tables(text: &str) -> Vec<Rows> {
    between(text, "─\n", "\n\n")
        .map(|body| aligned_cells(&body.lines().collect::<Vec<_>>()))
        .collect()
}

/// The body of a table has no style, and follows its bold header.
fn summary_tables(text: &str) -> Vec<Rows> {
    let lines: Vec<&str> = text.lines().collect();
    let is_plain = |line: &&str| !line.is_empty() && !line.contains('\u{1b}');
    let headers = (0..lines.len()).filter(|at| lines[*at].starts_with("\u{1b}[1m"));
    let bodies = headers.map(|at| {
        let body = lines[at + 1..].iter().copied().take_while(is_plain);
        body.collect::<Vec<_>>()
    });
    bodies
        .filter(|body| !body.is_empty())
        .map(|body| aligned_cells(&body))
        .collect()
}

/// Splits lines where all of them have two spaces.
fn aligned_cells(lines: &[&str]) -> Rows {
    let lines: Vec<Vec<char>> = lines.iter().map(|line| line.chars().collect()).collect();
    let width = lines.iter().map(Vec::len).max().unwrap();
    let is_space = |at: usize| {
        lines
            .iter()
            .all(|line| line.get(at).is_none_or(|c| *c == ' '))
    };
    let mut edges = vec![0];
    edges.extend((2..width).filter(|at| is_space(at - 2) && is_space(at - 1) && !is_space(*at)));
    edges.push(width);
    let cells = |line: &Vec<char>| {
        let cell = |edges: &[usize]| {
            let text: String = line.iter().take(edges[1]).skip(edges[0]).collect();
            text.trim().to_owned()
        };
        edges.windows(2).map(cell).collect()
    };
    lines.iter().map(cells).collect()
}
