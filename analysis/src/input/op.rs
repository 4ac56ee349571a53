//! The operations of runs, which are the keys of most tables and plots.

use telegraft_loadgen::plan::Kind;
use telegraft_loadgen::results::{Operation, OrOther};

/// An operation, or all operations of a run together.
pub(crate) type Op = OrOther<Operation>;

/// All operations of a run together.
pub(crate) const ALL: &Op = &OrOther::Known(Operation::All);

/// Sending messages.
pub(crate) const SEND: &Op = &OrOther::Known(Operation::Kind(Kind::Send));
