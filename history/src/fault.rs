//! Faults in a history.

use serde::{Deserialize, Serialize};

/// The kinds of faults after which a new process may answer for the replica. The new process may have applied fewer
/// entries than the old one.
pub const RESTARTS: [&str; 5] = ["kill", "start", "restart", "crash", "stop"];

/// Lines of these kinds end a fault and do not count as faults.
pub const ENDS: [&str; 6] = ["start", "resume", "mend", "free", "join", "heal"];

/// The kind of the line that ends a run before its final reads. It is no fault.
pub const INTERRUPT: &str = "interrupt";

/// The beginning or the end of a fault.
///
/// The kind is a text, as a recorder may inject faults that this crate does not know. Only those in
/// [`RESTARTS`] and [`ENDS`], and [`INTERRUPT`], have a meaning for the check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fault {
    /// The kind: `kill`, `pause`, `cut`, `mend` and so on.
    pub f: String,
    /// The replica; none if several are affected.
    pub replica: Option<u64>,
    /// Further details.
    pub detail: String,
}

impl Fault {
    /// Whether a new process may answer for the replica afterwards.
    pub(crate) fn restarts(&self) -> bool {
        RESTARTS.contains(&&*self.f)
    }

    /// Whether this is the end of a fault.
    pub(crate) fn is_end(&self) -> bool {
        ENDS.contains(&&*self.f)
    }
}
