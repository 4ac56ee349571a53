//! Writes tables as Markdown.

use crate::prose::{join_non_empty, text_if, up_to};
use crate::report::document::text::escape;
use crate::report::document::{ColumnKind, Mark, Table, Text};

/// The first line of the comment below a table that is handed in.
pub(crate) const NOTES_COMMENT: &str = "<!-- The notes in full:";

/// The most rows or cells that the explanation of a mark names.
const MAX_NAMED: usize = 6;

impl Table {
    /// Returns the table for a user's own text: with its title and its short notes. A comment has the
    /// notes in full.
    pub(crate) fn markdown_to_hand_in(&self) -> String {
        let notes = self.short_notes();
        // All kinds of marks share one sign here, so only the names of their cells tell them apart.
        let names_cells = notes.marks.len() > 1;
        let marks = notes.marks.iter();
        let marks = marks.map(|mark| self.explanation(mark, names_cells));
        let caveats = marks.chain(notes.caveats).map(|text| text.markdown());
        let title = escape(self.title());
        let parts = [
            text_if(!title.is_empty(), format!("**{title}.**")),
            self.markdown().trim_end().to_owned(),
            Text::plain(notes.set_up).markdown(),
            Text::plain(notes.trials).markdown(),
            join_non_empty(caveats, " "),
            comment(&self.whole_notes()),
        ];
        join_non_empty(parts, "\n\n") + "\n"
    }

    fn explanation(&self, mark: &Mark, names_cells: bool) -> Text {
        let cells = up_to(MAX_NAMED, self.cells_with(mark.symbol));
        let cells = text_if(names_cells && !cells.is_empty(), format!(": {cells}"));
        Text::warning(format!("{}{cells}.", mark.reason))
    }

    /// Returns the table without caption and notes.
    pub(crate) fn markdown(&self) -> String {
        let line = |cells: &mut dyn Iterator<Item = String>| {
            let cells: Vec<String> = cells.collect();
            format!("| {} |\n", cells.join(" | "))
        };
        let mut text = line(&mut self.columns.iter().map(|column| escape(&column.title())));
        let rules = self.columns.iter().map(|column| match column.kind {
            ColumnKind::Text => "---",
            ColumnKind::Number | ColumnKind::Interval => "---:",
        });
        text += &line(&mut rules.map(str::to_owned));
        for row in &self.rows {
            text += &line(&mut row.iter().map(|cell| escape(&cell.shown())));
        }
        text
    }
}

/// Returns an HTML comment with a paragraph for each text, or nothing without texts. ⚠ No user's text
/// may end the comment.
fn comment(texts: &[Text]) -> String {
    let paragraphs = join_non_empty(texts.iter().map(Text::markdown), "\n\n");
    let paragraphs = paragraphs.replace("->", "-&gt;").replace("!>", "!&gt;");
    text_if(
        !paragraphs.is_empty(),
        format!("{NOTES_COMMENT}\n\n{paragraphs}\n\n-->"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::document::{Cell, Column, Flag};

    #[test]
    fn text_cannot_break_out_of_the_comment() {
        let text = comment(&[Text::plain("a --> b --!> c"), Text::code("-->")]);
        assert_eq!(text.find('>'), Some(text.len() - 1), "{text}");
    }

    #[test]
    fn different_marks_in_one_row_name_their_columns() {
        let columns = [
            Column::text("run", "run"),
            Column::number("a", "left", ""),
            Column::number("b", "right", ""),
        ];
        let marked = |flag| Cell::number(Some(1.0)).marked(flag);
        let mut table = Table::new("t", Text::default(), &columns);
        for (run, right) in [("one", Flag::FewSamples), ("two", Flag::InvalidRuns)] {
            let left = marked(Flag::InvalidRuns);
            table.row(vec![Cell::text(run), left, marked(right)]);
        }
        let text = table.markdown_to_hand_in();
        assert!(text.contains("maximum: one, right."), "{text}");
        assert!(text.contains("left out: one, left; two."), "{text}");
    }

    #[test]
    fn text_cannot_break_out_of_its_cell() {
        let columns = [Column::text("run", "run"), Column::number("n", "n", "ms")];
        let mut table = Table::new("t", Text::default(), &columns);
        table.row(vec![
            Cell::text("x | y\n\u{1b}[31m*<b>*"),
            Cell::number(Some(1234.0)),
        ]);
        assert_eq!(
            table.markdown(),
            "| run | n (ms) |\n| --- | ---: |\n| x \\| y  \\[31m\\*\\<b>\\* | 1,230 |\n"
        );
    }
}
