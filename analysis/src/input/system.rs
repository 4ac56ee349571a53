//! What a row says about its system. Reports decide by this, and never by a system's name.

use telegraft_formats::results::{DelayBy, ReadConsistency, RunLine, RunRow, Word as _};
use telegraft_formats::systems::{Promise, System};

/// The system that a report's findings are about.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Subject {
    #[default]
    Telegraft,
    /// A user's own program, behind a system file.
    Program(String),
    /// Another system, such as etcd.
    Peer(String),
}

impl Subject {
    pub(crate) fn name(&self) -> &str {
        match self {
            Subject::Telegraft => System::Telegraft.name(),
            Subject::Program(name) | Subject::Peer(name) => name,
        }
    }

    pub(crate) fn is_program(&self) -> bool {
        matches!(self, Subject::Program(_))
    }

    pub(crate) fn is_peer(&self) -> bool {
        matches!(self, Subject::Peer(_))
    }
}

/// Whether the system stores nothing. It measures the machine, HTTP and the load generator.
pub(crate) fn is_null_system(row: &RunRow) -> bool {
    !row.promises().has(Promise::Stores)
}

/// Whether the row's system is Telegraft, the default. A label may then omit the system's name.
pub(crate) fn is_default(row: &RunRow) -> bool {
    row.system == System::default()
}

/// Names the system of a row with its number of replicas, as in `telegraft ×3`.
pub(crate) fn system_and_replicas_label(row: &RunRow) -> String {
    match row.replicas {
        0 => row.system.to_string(),
        n => format!("{} ×{n}", row.system),
    }
}

/// Whether a system file described the system. Only such systems promise sequence numbers but no
/// metrics.
pub(crate) fn has_system_file(row: &RunRow) -> bool {
    row.promises().has(Promise::Numbers) && !row.promises().has(Promise::Metrics)
}

/// Whether the load generator reaches the system through that system's own client protocol.
pub(crate) fn has_native_protocol(row: &RunRow) -> bool {
    !is_null_system(row) && !row.promises().has(Promise::Numbers)
}

/// Whether two runs may have requested the same read consistency. A row records the consistency
/// that its system provided, which can be a fallback.
pub(crate) fn asked_for_same_reads(one: &RunRow, other: &RunRow) -> bool {
    one.consistency == other.consistency
        || is_read_fallback(one, other)
        || is_read_fallback(other, one)
}

fn is_read_fallback(provided: &RunRow, requested: &RunRow) -> bool {
    if provided.has_only_local_reads() {
        return true;
    }
    let lacks_leases = !is_null_system(provided) && !provided.promises().has(Promise::Lease);
    lacks_leases
        && requested.consistency == ReadConsistency::Lease
        && provided.consistency == ReadConsistency::Linearizable
}

/// Returns the mechanism that injected network delay between the replicas, if any.
pub(crate) fn delay_mechanism(row: &RunRow) -> Option<&str> {
    let conditions = [row.rtt_us, row.jitter_us, row.bandwidth_bytes_per_s];
    let is_slowed = conditions.into_iter().flatten().any(|amount| amount > 0);
    match &row.delay_by {
        Some(mechanism) => Some(mechanism.as_str()),
        // Older results have no such column.
        None if is_slowed => Some(DelayBy::Replicas.name()),
        None => None,
    }
}

/// Whether both rows have delays, and different mechanisms made them.
pub(crate) fn delays_differ(one: &RunRow, other: &RunRow) -> bool {
    let both = delay_mechanism(one).zip(delay_mechanism(other));
    both.is_some_and(|(one, other)| one != other)
}

/// Whether proxies made the delay.
pub(crate) fn has_proxies(row: &RunRow) -> bool {
    delay_mechanism(row) == Some(DelayBy::Proxies.name())
}

/// Returns `delayed by proxies` if one of the `others` got its delay from another mechanism.
pub(crate) fn delay_label<'a>(
    row: &RunRow,
    mut others: impl Iterator<Item = &'a RunLine>,
) -> Option<String> {
    let mechanism = delay_mechanism(row)?;
    let differs = others.any(|other| delays_differ(row, other));
    if differs {
        Some(format!("delayed by {mechanism}"))
    } else {
        None
    }
}
