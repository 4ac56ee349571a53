//! The limits of a replica that suites and workloads must respect.

/// The default and the largest batch, in messages. This many requests fit into one AppendEntries, and take less than a
/// millisecond, so they do not delay heartbeats.
pub const MAX_BATCH: usize = 1024;
/// The default for the most client requests that wait in the consensus actor's mailbox.
pub const DEFAULT_MAILBOX_SIZE: usize = 4096;
/// The largest allowed size of the consensus actor's mailbox, in requests.
pub const MAX_MAILBOX_SIZE: usize = 65_536;
/// The highest `limit` of a page, in items.
pub const MAX_LIMIT: usize = 1000;
