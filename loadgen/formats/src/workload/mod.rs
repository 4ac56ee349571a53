//! Workloads: what clients do, and when. Nothing here knows a system or sends a request.
//!
//! | file | subject |
//! |---|---|
//! | `model.rs`, `sizes.rs`, `bounds.rs` | a workload's settings, and their bounds |
//! | `reads.rs` | changing the share of reads, for `--reads` |
//! | `step.rs` | an operation |
//! | `trace/` | recordings of operations |
//! | `spreadsheet.rs` | names that spreadsheets must keep as text |
//! | `units.rs`, `names.rs`, `text.rs` | values, names and files as people write them |

pub mod bounds;
mod model;
pub mod names;
mod reads;
mod sizes;
pub mod spreadsheet;
mod step;
pub mod text;
pub mod trace;
pub mod units;

pub use model::{
    AS_NEEDED, Arrival, ArrivalModel, DEFAULT_LIMIT, DEFAULT_MAX_ERRORS, Fault, FaultAction,
    FaultTarget, Inbox, ListenOn, Listening, Operations, Polling, Popularity, Population, Read,
    ReadPage, SEEN, Sizes, Slo, Spacing, Stage, Targets, Think, Tls, Transport, Weight, Workload,
    weight_of,
};
pub use names::UnknownName;
pub(crate) use names::nearest;
pub use step::{Kind, NO_ROOM, Share, Step};
pub use text::{counted, printable, with_commas};
