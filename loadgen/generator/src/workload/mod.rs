//! Workloads: what clients do, and when. Nothing here knows a system or sends a request.
//!
//! | file | subject |
//! |---|---|
//! | `model.rs`, `sizes.rs`, `bounds.rs` | a workload's settings, and their bounds |
//! | `scenario.rs` | a workload with its population and its recording |
//! | `plan/`, `draw/` | the operations that follow from a workload and a seed |
//! | `trace/` | recordings of operations |
//! | `body.rs` | the texts of messages |
//! | `units.rs`, `names.rs`, `text.rs` | values, names and files as people write them |

pub mod body;
pub mod bounds;
pub mod draw;
mod model;
pub mod names;
pub mod plan;
mod scenario;
mod sizes;
pub mod text;
pub mod trace;
pub mod units;

pub use model::{
    AS_NEEDED, Arrival, ArrivalModel, Fault, FaultAction, FaultTarget, Inbox, ListenOn, Listening,
    Operations, Polling, Popularity, Population, Read, ReadPage, SEEN, Sizes, Slo, Spacing, Stage,
    Targets, Think, Tls, Transport, Weight, Workload,
};
pub use names::UnknownName;
pub(crate) use names::nearest;
pub use scenario::Replay;
pub use scenario::{Names, Scenario, ScenarioError};
pub use text::with_commas;
pub use text::{counted, printable};
