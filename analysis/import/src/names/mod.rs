//! What the names of columns and files mean. Nothing here reads a file.
//!
//! | file | subject |
//! |---|---|
//! | `words.rs`, `series.rs` | what names usually mean, and their qualifiers |
//! | `choices.rs` | what `--columns` says |
//! | `paths.rs`, `path_fields.rs`, `run_names.rs` | the labels in the paths of the files |
//! | `jmeter_names.rs` | JMeter's standard columns |

pub(crate) mod choices;
pub(crate) mod jmeter_names;
pub(crate) mod path_fields;
pub(crate) mod paths;
pub(crate) mod run_names;
pub(crate) mod series;
pub(crate) mod words;
