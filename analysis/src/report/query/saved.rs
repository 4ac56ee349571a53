//! Marks and recognises the files of `telegraft table` and `telegraft plot`. They belong to the
//! user, so a report leaves them alone, even among its own files.

use std::path::Path;

use super::TableFormat;
use crate::input::head::head;
use crate::plots::SVG_CLASS;

const MARK: &str = "Written by `telegraft table`.";

/// Returns a rendered table with a first line that [`is_saved_table`] recognises. CSV and JSON need
/// no mark, because no report begins like them.
pub fn marked_as_saved(table: &str, format: TableFormat) -> String {
    match format {
        // The first line is a comment already, which names the packages.
        TableFormat::Latex => table.replacen('\n', &format!(" {MARK}\n"), 1),
        TableFormat::Markdown => format!("<!-- {MARK} -->\n\n{table}"),
        TableFormat::Text | TableFormat::Csv | TableFormat::Json => table.to_owned(),
    }
}

/// Whether the file is an SVG as `telegraft plot` wrote it.
pub fn is_saved_svg(path: &Path) -> bool {
    let head = head(path).unwrap_or_default();
    let first_element = head.split('>').next().unwrap_or_default();
    first_element.starts_with("<svg ")
        && first_element.contains(&format!("class=\"{SVG_CLASS} custom\""))
}

/// Whether `telegraft table` wrote the file, in any format but text.
pub fn is_saved_table(path: &Path) -> bool {
    let head = head(path).unwrap_or_default();
    head.lines().next().is_some_and(|line| {
        line.contains(MARK) || line.ends_with(",flags") || line.starts_with("{\"title\":")
    })
}
