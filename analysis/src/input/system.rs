//! What a row says about its system. Reports decide by this, and never by a system's name.

use telegraft_loadgen::results::{DelayBy, Promise, ReadConsistency, RunRow, Word as _};
use telegraft_loadgen::suite::System;

/// Whether the system stores nothing. It measures the machine, HTTP and the load generator.
pub(crate) fn is_baseline(row: &RunRow) -> bool {
    !row.promises().has(Promise::Stores)
}

/// Whether readers assume this system if a label names none.
pub(crate) fn is_default(row: &RunRow) -> bool {
    row.system == System::default()
}

/// Whether a system file described the system. Only those number their messages without having Telegraft's metrics.
pub(crate) fn has_system_file(row: &RunRow) -> bool {
    row.promises().has(Promise::Numbers) && !row.promises().has(Promise::Metrics)
}

/// Returns how the requests reached the system; `None` if it has a protocol of its own.
pub(crate) fn transport(row: &RunRow) -> Option<&str> {
    let speaks_http = is_baseline(row) || row.promises().has(Promise::Numbers);
    match &row.transport {
        Some(transport) => Some(transport.as_str()),
        // Older results have no such column.
        None => speaks_http.then_some(USUAL_TRANSPORT),
    }
}

/// The transport that readers assume.
pub(crate) const USUAL_TRANSPORT: &str = "http";

/// Returns whether clients and replicas used TLS: `on` or `off`.
pub(crate) fn tls(row: &RunRow) -> &str {
    // Older results have no such column.
    row.tls.as_ref().map_or(USUAL_TLS, |tls| tls.as_str())
}

/// The TLS setting that readers assume.
pub(crate) const USUAL_TLS: &str = "off";

/// Whether the system has one kind of reads, whatever a suite asks for.
pub(crate) fn has_only_local_reads(row: &RunRow) -> bool {
    !is_baseline(row) && !row.promises().has(Promise::FreshReads)
}

/// Whether two systems may have been asked for the same reads. A row has the consistency that
/// its reads got.
pub(crate) fn asked_for_same_reads(one: &RunRow, other: &RunRow) -> bool {
    let replaces = |got: &RunRow, asked: &RunRow| {
        has_only_local_reads(got)
            || (asked.consistency == ReadConsistency::Lease
                && got.consistency == ReadConsistency::Linearizable
                && !is_baseline(got)
                && !got.promises().has(Promise::Lease))
    };
    one.consistency == other.consistency || replaces(one, other) || replaces(other, one)
}

/// Returns what slowed the links between the replicas; `None` if nothing did.
pub(crate) fn delay_by(row: &RunRow) -> Option<&str> {
    let conditions = [row.rtt_us, row.jitter_us, row.bandwidth_bytes_per_s];
    let is_slowed = conditions.into_iter().flatten().any(|amount| amount > 0);
    match &row.delay_by {
        Some(mechanism) => Some(mechanism.as_str()),
        // Older results have no such column.
        None => is_slowed.then(|| DelayBy::Replicas.name()),
    }
}

/// Whether both rows have delays, and different mechanisms made them.
pub(crate) fn delays_differ(one: &RunRow, other: &RunRow) -> bool {
    let both = delay_by(one).zip(delay_by(other));
    both.is_some_and(|(one, other)| one != other)
}

/// Whether proxies made the delay.
pub(crate) fn has_proxies(row: &RunRow) -> bool {
    delay_by(row) == Some(DelayBy::Proxies.name())
}

/// Returns `, delayed by proxies` if one of the `others` got its delay from another mechanism.
pub(crate) fn delay_label<'a>(
    row: &RunRow,
    mut others: impl Iterator<Item = &'a RunRow>,
) -> String {
    let mechanism = delay_by(row).filter(|_| others.any(|other| delays_differ(row, other)));
    mechanism.map_or(String::new(), |name| format!(", delayed by {name}"))
}
