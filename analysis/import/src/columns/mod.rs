//! A column in memory, and what its cells say.
//!
//! | file | subject |
//! |---|---|
//! | `cell.rs` | whether a text is a number or a time |
//! | `packed.rs` | a short text as one number |
//! | `column.rs`, `spelling.rs` | a column, and whether it has numbers |
//! | `outcome_cells.rs` | whether a cell reports a failure |
//! | `latencies.rs` | the latencies behind a row of a request log |

pub(crate) mod cell;
pub(crate) mod column;
pub(crate) mod latencies;
pub(crate) mod outcome_cells;
pub(crate) mod packed;
pub(crate) mod spelling;
