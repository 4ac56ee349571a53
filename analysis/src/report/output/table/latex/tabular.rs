//! Writes some rows of a panel as a `tabular`, with the rules of booktabs.

use std::fmt::Write as _;

use super::content::{Content, concat};
use super::floats::Block;
use super::panel::{NumberFormat, Panel, SizedColumn, spans, width_below_heading};
use crate::prose::text_if;
use crate::report::document::ColumnKind;

enum Align<'a> {
    Left,
    Centre,
    Right,
    /// At the decimal point.
    Point(NumberFormat<'a>),
}

impl<'a> Align<'a> {
    fn of(sized: &SizedColumn<'a>) -> Self {
        let column = sized.column;
        let is_count = |cell: &Content| cell.is_numeral() || cell.is_dash();
        match (sized.number_format, column.kind) {
            (Some(format), _) => Align::Point(format),
            (None, ColumnKind::Number | ColumnKind::Interval) => Align::Centre,
            (None, ColumnKind::Text) if column.cells.iter().all(is_count) => Align::Right,
            (None, ColumnKind::Text) => Align::Left,
        }
    }

    fn specification(&self) -> String {
        match self {
            Align::Left => "l".to_owned(),
            Align::Centre => "c".to_owned(),
            Align::Right => "r".to_owned(),
            Align::Point(format) => {
                let (_, symbols) = format.symbols;
                format!(
                    "S[table-format={}{}.{}{}]",
                    text_if(format.has_sign, "-"),
                    format.whole_digits,
                    format.decimals,
                    braced(symbols)
                )
            }
        }
    }

    /// Braces keep siunitx from reading text as a number.
    fn cell(&self, content: &Content) -> String {
        match (self, &content.digits) {
            (Align::Point(_), Some(digits)) => concat(&[digits, &braced(&content.symbols)]),
            (Align::Point(_), None) => braced(&content.with_symbols()),
            // The symbols must not push the digits aside.
            (Align::Right, _) if content.symbol_count == 1 => {
                format!("{}\\rlap{{{}}}", content.latex, content.symbols)
            }
            _ => content.with_symbols(),
        }
    }
}

pub(super) fn tabular(block: &Block<'_>) -> String {
    let panel = block.panel;
    let aligns = panel.columns.iter().map(Align::of);
    let aligns: Vec<Align<'_>> = aligns.collect();
    let specifications: Vec<String> = aligns.iter().map(Align::specification).collect();
    let mut text = format!(
        "\\begin{{tabular}}{{@{{}}{}@{{}}}}\n\\toprule\n{}",
        specifications.join(" "),
        head(panel)
    );
    for row in block.rows.clone() {
        let is_first = row == block.rows.start;
        if !is_first && panel.has_space_above(row) {
            text += "\\addlinespace[.4em]\n";
        }
        if !panel.headings.is_empty() && (is_first || panel.headings.changes_at(row)) {
            text += &across(panel, &panel.headings.of_row(row));
        }
        let blanks = if is_first {
            0
        } else {
            panel.repeated_labels(row)
        };
        let mut lines: Vec<Vec<String>> = Vec::new();
        for at in blanks..aligns.len() {
            let mut nth = 0;
            cell_lines(&panel.columns[at], &aligns[at], row, |cell| {
                if nth == lines.len() {
                    lines.push(vec![String::new(); aligns.len()]);
                }
                lines[nth][at] = cell;
                nth += 1;
            });
        }
        for cells in lines {
            text += &line(&cells);
        }
    }
    text + "\\bottomrule\n\\end{tabular}"
}

/// Passes each line of a cell to `add`: its text, and then its interval.
fn cell_lines(sized: &SizedColumn<'_>, align: &Align<'_>, row: usize, mut add: impl FnMut(String)) {
    let cell = &sized.column.cells[row];
    if sized.has_only_one_line_cells() {
        return add(align.cell(cell));
    }
    for line in &cell.wrapped(sized.width) {
        add(align.cell(line));
    }
    if let Some(ends) = sized.interval_below(row) {
        add(concat(&["{\\footnotesize", &ends.with_symbols(), "}"]));
    }
}

/// Returns the headings, which are aligned at their last lines.
fn head(panel: &Panel<'_>) -> String {
    let (count, line_of_spans) = panel.head_lines();
    let mut text = across(panel, &panel.headings.legend());
    for nth in 0..count {
        let own = |sized: &SizedColumn<'_>| {
            let lines = sized.head();
            let at = (nth + lines.len()).checked_sub(count);
            at.map_or_default(|at| braced(&lines[at].with_symbols()))
        };
        if line_of_spans == Some(nth) {
            text += &spanning_line(panel, own);
            continue;
        }
        let mut cells = Vec::new();
        for span in spans(&panel.columns) {
            let needed = width_below_heading(span);
            // A digit is half an em wide.
            cells.extend(span.iter().map(|sized| match needed {
                Some(width) if width > sized.width => {
                    format!("{{\\makebox[{}em]{{{}}}}}", width as f64 / 2.0, own(sized))
                }
                _ => own(sized),
            }));
        }
        text += &line(&cells);
    }
    text_if(!text.is_empty(), format!("{text}\\midrule\n"))
}

/// Returns the spanning headings and their rules. Other columns have their `own` text.
fn spanning_line(panel: &Panel<'_>, own: impl Fn(&SizedColumn<'_>) -> String) -> String {
    let mut cells = Vec::new();
    let mut rules = String::new();
    let mut last = 0;
    for span in spans(&panel.columns) {
        let first = last + 1;
        last += span.len();
        let heading = &span[0].column.span;
        if heading.is_empty() {
            cells.push(own(&span[0]));
            continue;
        }
        // The outer columns have no padding at the table's edges.
        let (left_edge, left_trim) = if first == 1 { ("@{}", "") } else { ("", "l") };
        let is_at_end = last == panel.columns.len();
        let (right_edge, right_trim) = if is_at_end { ("@{}", "") } else { ("", "r") };
        cells.push(format!(
            "\\multicolumn{{{}}}{{{left_edge}c{right_edge}}}{{{}}}",
            span.len(),
            heading.latex
        ));
        let _ = write!(
            rules,
            "\\cmidrule({left_trim}{right_trim}){{{first}-{last}}}"
        );
    }
    line(&cells) + &rules + "\n"
}

/// Returns italic lines across all columns.
fn across(panel: &Panel<'_>, parts: &[Content]) -> String {
    let italic = |line: &String| {
        let count = panel.columns.len();
        format!("\\multicolumn{{{count}}}{{@{{}}l@{{}}}}{{\\TelegraftItalic {line}}} \\\\\n")
    };
    panel
        .heading_lines(parts)
        .latex()
        .iter()
        .map(italic)
        .collect()
}

fn braced(latex: &str) -> String {
    if latex.is_empty() {
        return String::new();
    }
    concat(&["{", latex, "}"])
}

fn line(cells: &[String]) -> String {
    cells.join(" & ") + " \\\\\n"
}
