//! The line of a file from which a cell comes.

use std::fmt;
use std::sync::Arc;

use telegraft_formats::csv_reader::number::DecimalMark;

/// The line from which a cell comes.
#[derive(Clone, Debug, Default)]
pub struct Line {
    pub(crate) number: u64,
    /// The position of the file among all files.
    pub(crate) source: usize,
    /// The name of the file, if there are several.
    pub(crate) file: Option<Arc<str>>,
    /// The decimal mark of the cell.
    pub(crate) decimal: DecimalMark,
    /// Whether the file ends within this line.
    pub lacks_line_break: bool,
}

impl PartialEq for Line {
    fn eq(&self, other: &Line) -> bool {
        self.source == other.source && self.number == other.number
    }
}

impl fmt::Display for Line {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.file {
            Some(file) => write!(out, "{} of {file}", self.number),
            None => self.number.fmt(out),
        }
    }
}

/// Lists the first few lines for a message.
pub(crate) fn list_lines(lines: &[Line]) -> String {
    const MAX_LISTED: usize = 4;
    let listed: Vec<String> = lines.iter().take(MAX_LISTED).map(Line::to_string).collect();
    match lines.len() - listed.len() {
        0 => listed.join(", "),
        others => format!("{} and {others} more", listed.join(", ")),
    }
}
