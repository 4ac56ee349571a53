//! The output formats of a report, and its files.
//!
//! | file | contents |
//! |---|---|
//! | `markdown.rs`, `html/`, `page.rs`, `json.rs` | the whole report |
//! | `summary.rs`, `terminal.rs` | the summary and the main tables, for a terminal |
//! | `table/`, `values/` | single tables in each format, and numbers as LaTeX macros |
//! | `latex_cell.rs` | one cell in LaTeX, for both of these |
//! | `files.rs`, `own_files.rs`, `earlier.rs` | writing the files, and which files a report may replace |

pub(crate) mod earlier;
pub(crate) mod files;
pub(crate) mod html;
pub(crate) mod json;
mod latex_cell;
pub(crate) mod markdown;
pub(crate) mod own_files;
mod page;
pub(crate) mod summary;
pub(crate) mod table;
pub(crate) mod terminal;
pub(crate) mod values;
