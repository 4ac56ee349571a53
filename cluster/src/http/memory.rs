//! A bound on the memory that long requests, or long answers, take together.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::refusal::Refusal;

/// Bodies up to this length are not counted: the number of connections bounds them.
pub(super) const UNCOUNTED_BYTES: usize = 64 << 10;

/// A number of bytes that may be held at once.
#[derive(Clone, Debug)]
pub(super) struct Memory {
    free: Arc<Semaphore>,
    bytes: usize,
    /// The reason that a client gets if nothing is free.
    refusal: &'static str,
}

/// A share of a [`Memory`]. Dropping it gives the bytes back.
pub(super) type Held = OwnedSemaphorePermit;

impl Memory {
    pub(super) fn new(bytes: usize, refusal: &'static str) -> Self {
        Memory {
            free: Arc::new(Semaphore::new(bytes)),
            bytes,
            refusal,
        }
    }

    /// Reserves `bytes`, capped at the size of the whole budget. Fails if too few bytes are free.
    pub(super) fn take(&self, bytes: usize) -> Result<Held, Refusal> {
        let bytes = u32::try_from(bytes.min(self.bytes)).unwrap_or(u32::MAX);
        Arc::clone(&self.free)
            .try_acquire_many_owned(bytes)
            .map_err(|_| Refusal::Overloaded(self.refusal))
    }
}
