//! The operations of runs, which are the keys of most tables and plots.

use telegraft_formats::results::{ELECTION, FIRST_WRITE, Operation, OrOther};
use telegraft_formats::workload::{Kind, SEEN};

/// An operation, or all operations of a run together.
pub(crate) type Op = OrOther<Operation>;

/// All operations of a run together.
pub(crate) const ALL: &Op = &OrOther::Known(Operation::All);

/// Returns the pseudo-operation that lasts from a send until a member has the message. It is not a
/// request, so [`ALL`] does not include it.
pub(crate) fn delivery() -> Op {
    SEEN.into()
}

/// Whether the times of an operation are measured apart from the load's requests, so that [`ALL`]
/// does not include them.
pub(crate) fn is_pseudo_operation(op: &str) -> bool {
    [SEEN, ELECTION, FIRST_WRITE].contains(&op)
}

/// Whether an operation is one kind of the clients' requests.
pub(crate) fn is_client_operation(op: &Op) -> bool {
    op != ALL && !is_pseudo_operation(op.as_str())
}

/// Sending messages.
pub(crate) const SEND: &Op = &OrOther::Known(Operation::Kind(Kind::Send));
