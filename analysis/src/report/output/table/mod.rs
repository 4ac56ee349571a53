//! Writes tables in each format.
//!
//! | file | output |
//! |---|---|
//! | `terminal.rs` | text with 110 or 80 columns |
//! | `markdown.rs` | Markdown |
//! | `csv.rs` | CSV, with all measured digits |
//! | `json.rs` | JSON, with all measured digits |
//! | `latex/` | LaTeX, with booktabs and siunitx |

use telegraft_formats::workload::counted;

pub(crate) mod csv;
pub(crate) mod json;
pub(crate) mod latex;
mod markdown;
#[cfg(test)]
mod samples;
mod terminal;

pub(crate) use markdown::NOTES_COMMENT;

use crate::prose::{join_non_empty, text_if};
use crate::report::document::text::escape;
use crate::report::document::{Table, Text};

/// Returns the names in `tables/` and the contents of a table's files: Markdown with caption and
/// notes, LaTeX for `\input`, and CSV.
pub(crate) fn files(table: &Table) -> [(String, String); 3] {
    let name = |extension: &str| format!("{}.{extension}", table.name);
    let mut shown = table.without_fixed_rate_intervals().into_for_readers();
    // Markdown and LaTeX have the same notes on values, so these are derived only once.
    shown.fix_value_notes(|_| true);
    [
        (name("md"), shown.markdown_with_conditions()),
        (name("tex"), shown.latex() + &table.key_comments),
        (name("csv"), table.csv()),
    ]
}

impl Table {
    /// Names the table and its file, for a report that does not show it. It also names the command
    /// that writes the file, because a report may be shared without its tables.
    pub(crate) fn reference(&self) -> Text {
        let rows = counted(self.rows.len(), "row");
        let title = format!("{} ({rows}): see ", self.title());
        let file = Text::code(format!("tables/{}.md", self.name));
        let origin = Text::parse(", written by `telegraft report`.");
        Text::plain(title).then(file).then(origin)
    }

    /// Returns title, caption, table and notes, separated by empty lines.
    pub(crate) fn markdown_with_caption(&self) -> String {
        let title = escape(self.title());
        let title = text_if(!title.is_empty(), format!("**{title}.** "));
        let caption = title + &self.caption.markdown();
        let mut parts = vec![caption.trim_end().to_owned()];
        parts.push(self.markdown().trim_end().to_owned());
        parts.extend(self.all_notes().iter().map(Text::markdown));
        join_non_empty(parts, "\n\n") + "\n"
    }

    /// Like [`Table::markdown_with_caption`], followed by the conditions of the measurements.
    pub(crate) fn markdown_with_conditions(&self) -> String {
        let text = self.markdown_with_caption();
        match self.conditions.as_str() {
            "" => text,
            conditions => format!("{text}\nConditions: {}.\n", escape(conditions)),
        }
    }
}
