//! Operations on room 1 and their outcomes, for histories in tests.

use telegraft_history::{Completion, Consistency, Op};

pub(crate) fn send(id: &str) -> Op {
    Op::Send {
        room: 1,
        id: id.to_owned(),
    }
}

pub(crate) fn sent(seq: u64, log_index: u64) -> Completion {
    Completion::Sent {
        seq,
        log_index,
        term: 1,
    }
}

pub(crate) fn read(consistency: Consistency) -> Op {
    Op::Read {
        room: 1,
        after: 0,
        limit: 100,
        consistency,
        replica: 1,
        min_index: 0,
    }
}

pub(crate) fn page(ids: &[&str], applied_index: u64) -> Completion {
    Completion::Read {
        values: (1..).zip(ids.iter().map(|id| (*id).to_owned())).collect(),
        applied_index,
    }
}
