//! The sizes of the messages that the cluster has acknowledged.

use serde::{Deserialize, Serialize};

/// The number of some messages, and the bytes in their bodies.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct MessageSizes {
    messages: u64,
    bytes: u64,
}

impl MessageSizes {
    pub(super) fn record(&mut self, bytes: u32) {
        self.messages += 1;
        self.bytes += u64::from(bytes);
    }

    /// Adds the messages of `other`.
    pub fn add(&mut self, other: MessageSizes) {
        self.messages += other.messages;
        self.bytes += other.bytes;
    }

    /// Returns the mean size in bytes; 0 without messages.
    pub fn mean_bytes(self) -> f64 {
        self.bytes as f64 / self.messages.max(1) as f64
    }
}
