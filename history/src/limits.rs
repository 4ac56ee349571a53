//! Limits on the size of histories.

/// The longest line that is read, in bytes: a page of more than a hundred thousand messages.
pub const MAX_LINE_BYTES: usize = 16 << 20;

/// The largest history that is checked, in bytes: some 60 million lines. The check needs about half the file's size in
/// memory.
pub const MAX_HISTORY_BYTES: u64 = 8 << 30;

/// The largest history that is held in memory whole, in bytes. This applies to pipes, to files that
/// are not plain UTF-8, and to [exports](crate::export). An export takes about twice as much memory.
pub const MAX_WHOLE_BYTES: u64 = 1 << 30;

/// The most bytes that the lists of all reads in an [export](crate::export) may take. Each read
/// repeats its room's whole list, so they grow with the square of the history. A stress run with the
/// default options reaches this limit after about three minutes.
pub const MAX_EXPORTED_LIST_BYTES: u64 = 4 << 30;
