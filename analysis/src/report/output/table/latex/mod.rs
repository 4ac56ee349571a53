//! Writes tables as LaTeX files for `\input`, for documents with one or two columns.
//!
//! Rust chooses a table's shape, and TeX measures it to choose its size. No table is rotated, loses a
//! column, or parts a value from its confidence interval.
//!
//! | file | contents |
//! |---|---|
//! | `content.rs`, `escape.rs` | the LaTeX of a cell, and its width in characters |
//! | `grid.rs`, `row_headings.rs` | the arrangements of cells and headings |
//! | `panel.rs`, `shape.rs` | the columns that fit side by side, and the choice of a shape |
//! | `floats.rs`, `tabular.rs` | the rows of each float, and their LaTeX |
//! | `notes.rs` | the symbols of marks, and the lines below a table |
//!
//! ⚠ Spanish babel makes `<` and `>` active characters, so a comparison needs `\string` before them.

mod content;
pub(in crate::report) mod escape;
mod floats;
mod grid;
mod notes;
mod panel;
mod row_headings;
mod shape;
mod tabular;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::fmt::Write as _;

use crate::prose::{capitalized, text_if};
use crate::report::document::Table;
use floats::Block;
use notes::Notes;
use panel::Panel;
use shape::{Grids, Shape};

/// The characters of a line. This many digits fill the text of `article` (345 pt) at 7.5 pt.
const LINE_WIDTH: usize = 86;

/// The same for a text that is wider than [`WIDE_PAGE_PT`], such as one of 15 cm.
const WIDE_LINE_WIDTH: usize = 106;

const WIDE_PAGE_PT: u16 = 425;

/// A `\clearpage` follows after this many floats. Old LaTeX versions can hold back only 18.
const MAX_PENDING_FLOATS: usize = 10;

const PACKAGES: &str = "% Needs \\usepackage{array,booktabs,graphicx,siunitx} (siunitx 3).\n";

/// Defines `\TelegraftSet`, which sets a tabular in a box and chooses its float. The box is made
/// outside the float, so it needs its own line spacing and font. By default, siunitx groups decimals
/// too, and no four-digit number below a five-digit one.
const SIZING: &str = r"% A table that is too wide gets a smaller font, then both columns of the page, and is then scaled.
\ifdefined\TelegraftBox\else\newsavebox\TelegraftBox\fi
\def\TelegraftSet#1#2#3{\sbox\TelegraftBox{\linespread{1}\normalfont#1\setlength\tabcolsep{#2}%
  \sisetup{group-digits=integer,group-minimum-digits=4,table-align-text-after=false}#3}%
  \ifdim\wd\TelegraftBox\string>\columnwidth\def\TelegraftFloat{table*}\else\def\TelegraftFloat{table}\fi}%
\def\TelegraftItalic{\itshape\sisetup{mode=text,reset-text-shape=false}}%
\def\TelegraftShow{\ifdim\wd\TelegraftBox\string>\linewidth
  \ifdefined\resizebox\sbox\TelegraftBox{\resizebox{\linewidth}{!}{\usebox\TelegraftBox}}\fi\fi\usebox\TelegraftBox}%
";

const SET_SMALL: &str = r"\TelegraftSet\small{.6em}\TelegraftTabular";
const SET_SMALLER: &str = r"\TelegraftSet\footnotesize{.4em}\TelegraftTabular";

impl Table {
    /// Returns the table as one or several floats, with caption, notes and the label `tab:NAME`.
    pub(crate) fn latex(&self) -> String {
        let writer = Writer::new(self);
        writer.file(&writer.floats(LINE_WIDTH))
    }

    /// Like [`Table::latex`], for the paper. A thesis may input it too, so a table that would use a wide
    /// page has a second shape for a narrow one.
    pub(crate) fn latex_on_wide_page(&self) -> String {
        let writer = Writer::new(self);
        let [narrow, wide] = [LINE_WIDTH, WIDE_LINE_WIDTH].map(|width| writer.floats(width));
        if narrow == wide {
            return writer.file(&wide);
        }
        writer.file(&format!(
            "\\ifdim\\textwidth\\string>{WIDE_PAGE_PT}pt\n{wide}\\else % The same table for a narrow page.\n{narrow}\\fi\n"
        ))
    }

    /// A second table of this name in a document gets the label `tab:NAME-2`. A macro counts them,
    /// because `\includeonly` restores each counter, even an undefined one.
    fn caption_with_label(&self) -> String {
        let name = macro_name(&self.name);
        format!(
            "\\providecommand{{\\{name}Caption}}{{{}}}\n\\caption{{\\{name}Caption}}\n\
             \\providecommand{{\\{name}Uses}}{{0}}\\xdef\\{name}Uses{{\\the\\numexpr\\{name}Uses+1}}%\n\
             \\label{{tab:{}\\ifcase\\numexpr\\{name}Uses\\relax\\or\\else-\\{name}Uses\\fi}}",
            escape::escape(self.title()),
            self.name
        )
    }
}

/// What all shapes of a table have in common.
struct Writer<'a> {
    table: Cow<'a, Table>,
    notes: Notes,
    grids: Grids,
}

impl<'a> Writer<'a> {
    fn new(table: &'a Table) -> Self {
        let table = table.with_row_marks();
        Writer {
            grids: Grids::new(&table),
            notes: Notes::new(&table),
            table,
        }
    }

    fn file(&self, floats: &str) -> String {
        let comments = self.notes.comments();
        let caption = self.table.caption_with_label();
        format!(
            "{PACKAGES}{comments}\\begingroup\n\\def\\TelegraftCaption{{%\n{caption}}}%\n{SIZING}{floats}\\endgroup\n"
        )
    }

    /// Returns the floats for lines of so many characters.
    fn floats(&self, line_width: usize) -> String {
        let shape = Shape::choose(&self.grids, line_width);
        let intervals = text_if(
            shape.grid.has_intervals_below(),
            format!("In parentheses: {}.", grid::interval_name(&self.table)),
        );
        let note_lines = (2 + self.notes.chars() / line_width) as f64;
        let lines: f64 = shape.panels.iter().map(Panel::lines).sum();
        let is_long = lines + note_lines > floats::MAX_LINES;
        let floats = floats::divide(&shape.panels, note_lines);
        let mut text = String::new();
        for (nth, blocks) in floats.iter().enumerate() {
            if nth > 0 && nth % MAX_PENDING_FLOATS == 0 {
                text += "\\clearpage\n";
            }
            let caption = match nth {
                0 => "\\TelegraftCaption\n",
                _ => "\\tablename~\\thetable{} (continued)\n",
            };
            // Document classes leave no space below captions, because they expect them below a figure.
            let _ = write!(
                text,
                "{}\\begin{{\\TelegraftFloat}}[htbp]\n\\centering\n{caption}\\par\\smallskip\n\\TelegraftShow\n",
                measured_box(blocks, is_long)
            );
            if nth + 1 == floats.len() {
                text += &self.notes.below(&intervals);
            }
            text += "\\end{\\TelegraftFloat}%\n";
        }
        text
    }
}

/// Sets the tabulars of one float, one below the other. All floats of a long table get the smaller font.
fn measured_box(blocks: &[Block<'_>], is_long: bool) -> String {
    let tabulars: Vec<String> = blocks.iter().map(tabular::tabular).collect();
    let mut content = tabulars.join("\\\\\n\\addlinespace[1em]\n");
    if blocks.len() > 1 {
        content = format!("\\begin{{tabular}}{{@{{}}c@{{}}}}\n{content}\n\\end{{tabular}}");
    }
    let set = if is_long {
        format!("{SET_SMALLER}\n")
    } else {
        format!("{SET_SMALL}\n\\ifdim\\wd\\TelegraftBox\\string>\\columnwidth{SET_SMALLER}\\fi\n")
    };
    format!("\\def\\TelegraftTabular{{%\n{content}}}%\n{set}")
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
