//! Reads the text of the files as rows and cells.
//!
//! | file | subject |
//! |---|---|
//! | `files.rs` | the headers of the files |
//! | `rows.rs`, `remarks.rs` | the rows of the files, and the lines that are none |
//! | `passes.rs` | one pass, as a pipeline on several threads |
//! | `cells.rs`, `long_form.rs` | the cells of a file, also of one with the columns `metric,value` |
//! | `totals.rs` | rows that sum up other rows |
//! | `decimal.rs` | the decimal mark of each column |

pub(crate) mod cells;
pub(crate) mod decimal;
pub(crate) mod files;
pub(crate) mod long_form;
pub(crate) mod passes;
pub(crate) mod remarks;
pub(crate) mod rows;
pub(crate) mod totals;
