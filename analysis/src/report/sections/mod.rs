//! What a report says: its summary and its sections, as parts of a document.
//!
//! | file | contents |
//! |---|---|
//! | `compose.rs` | puts the parts together |
//! | `lead.rs` | what a page shows before its first section |
//! | `topics.rs`, `answers.rs` | the questions, each with its answers and its section |
//! | `finding/` | the result of an experiment whose question is unknown |
//! | `summary/`, `results/`, `original.rs` | the results |
//! | `design.rs`, `generators.rs`, `reproduce.rs` | the method, and how to repeat it |
//! | `threats.rs`, `not_counted.rs`, `runs.rs` | the threats to validity, and the single runs |
//! | `figures.rs`, `sweep_figures.rs`, `over_time.rs` | the plots |
//! | `left_out.rs` | results that the summary does not show |
//! | `warnings.rs`, `disturbed.rs`, `retries.rs` | why a result may be wrong, and notes on harmless noise |
//! | `own_program.rs` | the warnings and hints on a user's program |
//! | `precision.rs` | how wide the intervals still are, for `bench --precision` |
//! | `preconditions.rs` | which runs may be interpreted |

pub(crate) mod answers;
pub(crate) mod compose;
mod design;
pub(crate) mod disturbed;
mod figures;
pub(crate) mod finding;
mod generators;
mod lead;
pub(crate) mod left_out;
mod not_counted;
mod original;
pub(crate) mod over_time;
pub(crate) mod own_program;
pub(crate) mod precision;
pub(crate) mod preconditions;
pub(crate) mod reproduce;
pub(crate) mod results;
mod retries;
mod runs;
pub(crate) mod summary;
pub(crate) mod sweep_figures;
pub(crate) mod threats;
pub(crate) mod topics;
pub(crate) mod warnings;
