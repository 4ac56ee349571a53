//! Writes texts as LaTeX.

use crate::report::document::Text;
use crate::report::output::table::latex::escape;

/// The directory of the files that each run of the command replaces.
pub(super) const GENERATED: &str = "generated";

pub(super) fn prose(text: &Text) -> String {
    escape::marked_up(text.typeset().unmarked().spans())
}

pub(super) fn paragraph(text: &Text) -> String {
    prose(text) + "\n\n"
}

pub(super) fn list(items: &[Text]) -> String {
    match items {
        [] => String::new(),
        items => itemize(items.iter().map(prose)) + "\n",
    }
}

pub(super) fn itemize(items: impl Iterator<Item = String>) -> String {
    let items: String = items.map(|item| format!("\\item {item}\n")).collect();
    format!("\\begin{{itemize}}\n{items}\\end{{itemize}}\n")
}
