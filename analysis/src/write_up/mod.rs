//! Refreshes the text between markers in a Markdown file from a report, so that nobody has to copy
//! numbers by hand.
//!
//! | marker | content between it and `<!-- /telegraft -->` |
//! |---|---|
//! | `<!-- telegraft:table NAME -->` | a table with its caption and notes |
//! | `<!-- telegraft:figure NAME -->` | a figure with its caption |
//! | `<!-- telegraft:findings SECTION -->` | the findings of a section |
//! | `<!-- telegraft:value TABLE/ROW/COLUMN -->` | a cell of a table, within a line |
//!
//! `ROW` consists of the row's text cells before its first number, joined with `/`; the last ones
//! may be left out. A key that fits several rows is an error. Marks (⚠) are
//! ignored, and `x` matches `×`, `-` matches `–`, and `->` matches `→`.
//! `COLUMN` is the column's name in the table's CSV file. For example,
//! `latency/chat/send/telegraft x3/p99_ms` is a number. A value that may be distorted is followed by †,
//! and `telegraft report --write-up` prints the reason.
//!
//! A marker can end with ` from DIR`, the path of another result directory relative to the file. So
//! one text can quote several results. A value's marker can also end with ` from experiment NAME`, one of
//! the experiments on the command line.
//!
//! A marker must fit on one line. The marker of a value must not begin its line: Markdown treats a
//! line that begins with `<!--` as HTML (CommonMark 0.31.2, section 4.6), and would ignore
//! formatting in the rest of it. Markers in fenced code, and right after a backtick, are ignored.
//! Everything outside of markers stays as it is, byte for byte.

mod content;
mod error;
mod file;
mod markers;
mod refresh;
mod value;
mod warning;

pub use error::{LineError, Problem};
pub use file::{Outcome, WriteUpError, write_up};
pub use warning::Warning;
