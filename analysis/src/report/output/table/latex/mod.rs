//! Writes tables as LaTeX files for `\input`, for documents with one or two columns.
//!
//! Tables use the rules of booktabs. siunitx (version 3) aligns numbers at their decimal points and
//! sets their units in the head. The first line of a file names the packages that it needs. Authors
//! can replace the caption and the explanation below the table. [`layout`] describes how a table
//! fits the page.
//!
//! ⚠ Spanish babel makes `<` and `>` active characters, so a comparison needs `\string` before them.

mod columns;
pub(in crate::report) mod escape;
mod layout;
mod notes;
mod reshape;
#[cfg(test)]
mod tests;
mod width;

use std::fmt::Write as _;
use std::ops::Range;

use crate::lists::present;
use crate::prose::capitalized;
use crate::report::document::{Cell, Table, Text};
use columns::{Align, LatexColumn};
use layout::{FontSize, Layout, Space};

/// The number of rows above which groups of rows are separated by space.
const ROWS_WITH_SPACE: usize = 6;

/// A `\clearpage` follows after this many floats. Old LaTeX versions can hold back only 18.
const MAX_PENDING_FLOATS: usize = 10;

/// The explanation of the mark if the notes have none.
const MARK_NOTE: &str = "⚠ marks a failure or an invalid result; the report says why.";

impl Table {
    /// Returns the table as one or several floats, with caption, notes and the label `tab:NAME`. A
    /// summary loses columns until it fits a column of the page.
    pub(crate) fn latex(&self) -> String {
        let shorter = self.shortened();
        let mut writers = shorter.iter().map(|table| table.typeset(Space::Column));
        let fitting = writers.find(|writer| writer.layout.space == Space::Column);
        let writer = fitting.unwrap_or_else(|| self.typeset(Space::Column));
        if writer.layout.space.may_be_rotated()
            && let Some(transposed) = self.transposed()
        {
            return transposed.typeset(Space::Column).file();
        }
        writer.file()
    }

    /// Like [`Table::latex`], but keeps all columns, and is never transposed. Confidence intervals move
    /// below their values if the table then fits a column, or would else be rotated.
    pub(crate) fn latex_as_arranged(&self) -> String {
        let writer = self.typeset(Space::Column);
        if writer.layout.space == Space::Column {
            return writer.file();
        }
        let stacked = self.stacked();
        let narrower = stacked.typeset(Space::Column);
        if narrower.layout.space == Space::Column || writer.layout.space.may_be_rotated() {
            return narrower.file();
        }
        writer.file()
    }

    /// Like [`Table::latex`], for the paper: with all columns that have a value, on a page with one
    /// column and small margins.
    pub(crate) fn latex_on_wide_page(&self) -> String {
        let Some(table) = self.clone().without_blanks() else {
            return String::new();
        };
        // A thesis may have a narrower page, on which only a wider table needs to be rotated.
        let narrow = table.typeset(Space::Page);
        let wraps = narrow.layout.width_fractions.iter().any(Option::is_some);
        if narrow.layout.space == Space::Page && !wraps {
            return narrow.file();
        }
        table.typeset(Space::WidePage).file()
    }

    /// Typesets the table for the `narrowest` space, or a wider one if it does not fit.
    fn typeset(&self, narrowest: Space) -> TableWriter<'_> {
        let notes = self.latex_notes();
        let explanation = self.explanation();
        let texts = notes.iter().chain([&explanation]);
        let notes_width = texts.map(|text| width::width(&text.terminal())).sum();
        let columns = (0..self.columns.len()).map(|at| LatexColumn::new(self, at));
        let columns: Vec<LatexColumn> = columns.collect();
        let layout = Layout::choose(&columns, notes_width, narrowest);
        TableWriter {
            table: self,
            explanation,
            notes,
            columns,
            layout,
        }
    }

    /// Returns the explanation of the columns, with the conditions of the measurements.
    fn explanation(&self) -> Text {
        match self.conditions.as_str() {
            "" => self.caption.clone(),
            conditions => {
                let conditions = Text::plain(format!(" Conditions: {conditions}."));
                self.caption.clone().then(conditions)
            }
        }
    }

    /// Returns the notes, and an explanation of the mark if it is used without one.
    fn latex_notes(&self) -> Vec<Text> {
        let mut notes = self.all_notes();
        // A remark is its own explanation, and doubts have their notes.
        let mut cells = self
            .rows
            .iter()
            .flat_map(|row| self.columns.iter().zip(row));
        let has_marks = cells
            .any(|(column, cell)| cell.is_marked() && !cell.is_doubted() && column.key != "remark");
        let is_explained = self.notes.iter().any(Text::is_marked) || self.caption.is_marked();
        if has_marks && !is_explained {
            notes.push(Text::parse(MARK_NOTE));
        }
        notes
    }
}

/// Returns the prefix of a table's macros: `LatencyTypical` for `latency-typical`.
pub(in crate::report) fn macro_name(table: &str) -> String {
    let name: String = table.split('-').map(capitalized).collect();
    name.chars().map(digit_as_letter).collect()
}

/// A macro's name may have only letters, so 0 becomes A, 1 becomes B, and so on.
fn digit_as_letter(c: char) -> char {
    match c.to_digit(10) {
        Some(digit) => char::from(b'A' + digit as u8),
        None => c,
    }
}

impl Cell {
    /// Returns the cell for the text of a document.
    pub(crate) fn latex(&self) -> String {
        columns::latex(self, &Align::Left)
    }
}

/// A table with its layout.
struct TableWriter<'a> {
    table: &'a Table,
    explanation: Text,
    notes: Vec<Text>,
    columns: Vec<LatexColumn>,
    layout: Layout,
}

impl TableWriter<'_> {
    fn file(&self) -> String {
        let mut text = self.packages();
        let name = macro_name(&self.table.name);
        let _ = writeln!(
            text,
            "% To replace the caption or the explanation, define \\{name}Caption or \\{name}Note \
             before \\input."
        );
        let environment = match self.layout.space {
            Space::Column => "table",
            Space::Page => "table*",
            Space::WidePage => {
                // A macro holds the environment's name, so that `\begin` and `\end` agree.
                let line_width = self.layout.space.line_width();
                let _ = write!(
                    text,
                    "\\begingroup\n\
                     % The table is rotated if the page is too narrow.\n\
                     \\def\\TableFloat{{table*}}\n\
                     \\ifdim\\textwidth\\string<{line_width}pt \\def\\TableFloat{{sidewaystable*}}\\fi\n"
                );
                "\\TableFloat"
            }
            Space::Rotated => "sidewaystable*",
        };
        let parts = &self.layout.parts;
        for (at, rows) in parts.iter().enumerate() {
            if at > 0 && at % MAX_PENDING_FLOATS == 0 {
                text += "\\clearpage\n";
            }
            let _ = writeln!(text, "\\begin{{{environment}}}[htbp]\n\\centering");
            text += &match at {
                0 => self.caption(),
                _ => "\\tablename~\\thetable{} (continued)\n".to_owned(),
            };
            // Document classes leave no space below captions, because they expect them below a
            // figure.
            text += "\\par\\smallskip\n";
            text += &self.tabular(rows.clone());
            if at + 1 == parts.len() {
                text += &self.notes();
            }
            let _ = writeln!(text, "\\end{{{environment}}}");
        }
        if self.layout.space == Space::WidePage {
            text += "\\endgroup\n";
        }
        text
    }

    fn packages(&self) -> String {
        let packages = present([
            Some("array"),
            Some("booktabs"),
            self.layout.scaled.then_some("graphicx"),
            self.layout.space.may_be_rotated().then_some("rotating"),
            Some("siunitx"),
        ]);
        format!(
            "% Needs \\usepackage{{{}}} (siunitx 3).\n",
            packages.join(",")
        )
    }

    /// Returns the caption with its label. A second table of this name in a document gets
    /// `tab:NAME-2`. A macro counts them, because `\includeonly` restores each counter, even an
    /// undefined one.
    fn caption(&self) -> String {
        let name = macro_name(&self.table.name);
        format!(
            "\\providecommand{{\\{name}Caption}}{{{}}}\n\\caption{{\\{name}Caption}}\n\
             \\providecommand{{\\{name}Uses}}{{0}}\\xdef\\{name}Uses{{\\the\\numexpr\\{name}Uses+1}}%\n\
             \\label{{tab:{}\\ifcase\\numexpr\\{name}Uses\\relax\\or\\else-\\{name}Uses\\fi}}\n",
            escape::escape(self.table.title()),
            self.table.name
        )
    }

    /// Returns the explanation and the notes, which follow the last rows.
    fn notes(&self) -> String {
        let name = macro_name(&self.table.name);
        let mut paragraphs = Vec::new();
        let mut text = String::new();
        if !self.explanation.is_empty() {
            let note = escape::marked_up(self.explanation.spans());
            let _ = writeln!(text, "\\providecommand{{\\{name}Note}}{{{note}}}");
            paragraphs.push(format!("\\{name}Note"));
        }
        paragraphs.extend(
            self.notes
                .iter()
                .map(|note| escape::marked_up(note.spans())),
        );
        if !paragraphs.is_empty() {
            let _ = write!(
                text,
                "\\par\\smallskip\n\\begin{{minipage}}{{\\linewidth}}\n\\footnotesize\n{}\n\
                 \\end{{minipage}}\n",
                paragraphs.join("\\par\n")
            );
        }
        text
    }

    /// Returns some rows below the header of the table.
    fn tabular(&self, rows: Range<usize>) -> String {
        let mut text = self.font_selection();
        if self.layout.scaled {
            text += "\\resizebox{\\linewidth}{!}{%\n";
        }
        let _ = writeln!(text, "\\begin{{tabular}}{{{}}}\n\\toprule", self.preamble());
        if self
            .table
            .columns
            .iter()
            .any(|column| !column.header.is_empty())
        {
            let _ = writeln!(text, "{}\\midrule", self.header_rows());
        }
        text += &self.rows(rows);
        text += "\\bottomrule\n\\end{tabular}";
        text += if self.layout.scaled { "}\n" } else { "\n" };
        text
    }

    fn font_selection(&self) -> String {
        let font_commands = |size: &FontSize, gap: f64| {
            format!("{}\\setlength{{\\tabcolsep}}{{{gap}pt}}", size.command)
        };
        let size = font_commands(self.layout.size, self.layout.gap);
        let Some((larger, width)) = self.layout.larger else {
            return size + "\n";
        };
        let larger = font_commands(larger, larger.gap);
        format!("\\ifdim\\linewidth\\string<{width}pt {size}\\else{larger}\\fi\n")
    }

    fn preamble(&self) -> String {
        let columns: Vec<String> = self
            .columns
            .iter()
            .zip(&self.layout.width_fractions)
            .map(|(column, width_fraction)| column_specification(&column.align, *width_fraction))
            .collect();
        if columns.iter().any(|column| column.len() > 1) {
            // Each column specification has its own line.
            format!("@{{}}\n  {}\n@{{}}", columns.join("\n  "))
        } else {
            format!("@{{}}{}@{{}}", columns.concat())
        }
    }

    /// Returns the headers, aligned at their last lines, with the units below them.
    fn header_rows(&self) -> String {
        let heights = self.columns.iter().map(|column| column.header.len());
        let height = heights.max().unwrap_or(0);
        let mut text = String::new();
        for line in 0..height {
            let header_cell = |column: &LatexColumn| {
                let at = (line + column.header.len()).checked_sub(height);
                let header = at.and_then(|at| column.header.get(at));
                header.map_or_default(|header| format!("{{{}}}", escape::escape(header)))
            };
            text += &row(self.columns.iter().map(header_cell));
        }
        if self.columns.iter().any(|column| column.unit.is_some()) {
            let unit_cell = |column: &LatexColumn| match &column.unit {
                Some(unit) => format!("{{{unit}}}"),
                None => String::new(),
            };
            text += &row(self.columns.iter().map(unit_cell));
        }
        text
    }

    fn rows(&self, rows: Range<usize>) -> String {
        let wrapped = self.layout.width_fractions.iter().any(Option::is_some);
        let first_cell = |at: usize| self.table.rows.get(at).and_then(|row| row.first());
        let count = self.table.rows.len();
        let in_groups =
            count > ROWS_WITH_SPACE && (1..count).any(|at| first_cell(at) == first_cell(at - 1));
        let mut text = String::new();
        for at in rows.clone() {
            if at > rows.start {
                if wrapped {
                    text += "\\addlinespace[2pt]\n";
                } else if in_groups && first_cell(at) != first_cell(at - 1) {
                    text += "\\addlinespace\n";
                }
            }
            text += &row(self.columns.iter().map(|column| column.cells[at].clone()));
        }
        text
    }
}

/// Returns a column's entry in the preamble. A column with a `width_fraction` wraps.
fn column_specification(align: &Align, width_fraction: Option<f64>) -> String {
    if let Some(width_fraction) = width_fraction {
        return format!(">{{\\raggedright\\arraybackslash}}p{{{width_fraction:.3}\\linewidth}}");
    }
    match align {
        Align::Left => "l".to_owned(),
        Align::Right => "r".to_owned(),
        Align::Point(format) => format!(
            "S[table-format={format},table-number-alignment=right,table-text-alignment=right]"
        ),
    }
}

fn row(cells: impl Iterator<Item = String>) -> String {
    let cells: Vec<String> = cells.collect();
    format!("{} \\\\\n", cells.join(" & "))
}
