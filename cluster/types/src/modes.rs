//! The modes of a replica that an experiment can choose: how it reads, syncs and queues.

use serde::{Deserialize, Serialize};

/// How fresh the answer to a read must be.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
    strum::VariantNames,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Consistency {
    /// The answer includes every write that was acknowledged before the read began. This takes a round of
    /// heartbeats.
    #[default]
    Linearizable,
    /// Like `Linearizable`, as long as the leader's lease holds. The lease relies on the machine's clock, which must
    /// also run while a virtual machine is paused.
    Lease,
    /// The answer includes what this replica has applied.
    Local,
}

/// Whether the log waits until a write is on stable storage.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
    strum::VariantNames,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Durability {
    /// The log calls fdatasync before it acknowledges a write.
    #[default]
    Fsync,
    /// The log does not sync. Acknowledged writes survive a killed process, but not a power cut.
    None,
}

/// How the consensus actor takes its messages.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
    strum::VariantNames,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Mailbox {
    /// Lanes with priorities: log completions, peers, timeouts, clients.
    #[default]
    Lanes,
    /// One plain queue, first in, first out.
    Fifo,
}
