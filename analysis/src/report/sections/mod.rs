//! What a report says: its summary and its sections, as parts of a document.
//!
//! | file | contents |
//! |---|---|
//! | `compose.rs` | puts the parts together |
//! | `lead.rs` | what a page shows before its first section |
//! | `topics.rs`, `answers.rs` | the questions in their order, each with its answers and its section |
//! | `summary/`, `results/`, `original.rs`, `design.rs`, `generators.rs`, `threats.rs`, `not_counted.rs`, `runs.rs`, `reproduce.rs` | the parts, in the order of the report |
//! | `figures.rs`, `sweep_figures.rs`, `workload_figure.rs`, `over_time.rs` | their plots |
//! | `left_out.rs` | results that the summary does not show |
//! | `warnings.rs`, `disturbed.rs` | why a figure may be wrong, and which disturbances need only a note |
//! | `own_program.rs` | the warnings and hints on a user's program |
//! | `precision.rs` | how wide the intervals still are, for `bench --precision` |
//! | `preconditions.rs` | which runs may be interpreted |

pub(crate) mod answers;
pub(crate) mod compose;
mod design;
pub(crate) mod disturbed;
mod figures;
mod generators;
mod lead;
pub(crate) mod left_out;
mod not_counted;
mod original;
mod over_time;
pub(crate) mod own_program;
pub(crate) mod precision;
pub(crate) mod preconditions;
mod reproduce;
pub(crate) mod results;
mod runs;
pub(crate) mod summary;
pub(crate) mod sweep_figures;
pub(crate) mod threats;
pub(crate) mod topics;
pub(crate) mod warnings;
pub(crate) mod workload_figure;
