//! How a replica judges itself: can it store, and is it behind? A leader asks the same about its followers, with the same two
//! thresholds (`consensus/health.rs`). ARCHITECTURE.md says what follows from the answers.

use std::sync::RwLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use telegraft_types::ELECTION_TIMEOUT;

use crate::http::Behind;
use crate::raft::LogIndex;
use crate::time::Time;

/// A replica is stalled if for this long it has not answered, or has stored none of the entries that it lacks.
pub(crate) const STALLED_AFTER: Duration = ELECTION_TIMEOUT.saturating_mul(2);
/// A replica is behind if it lacks what was committed this long ago. An election takes about a second, and a read may take five.
pub(crate) const BEHIND_AFTER: Duration = Duration::from_secs(3);

const NO_PANIC: &str = "no holder of this lock panics";

/// Why a replica cannot use its disk.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DiskTrouble {
    /// It has no space for a log segment.
    #[error("its disk is full")]
    Full,
    /// A read or a write has taken this long so far.
    #[error("its disk hangs: a read or a write has taken {} s so far", .0.as_secs())]
    Hangs(Duration),
}

/// The purpose of a disk read: entries for the applier, or entries or a checkpoint for a follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadFor {
    Applier,
    Follower,
}

/// The facts by which a replica judges itself.
#[derive(Debug, Default)]
pub(crate) struct OwnHealth {
    /// Whether the disk is full. The log writer sets this field and `writing_since`.
    is_full: AtomicBool,
    /// When the current write began; none between writes.
    writing_since: RwLock<Option<Time>>,
    /// The start and purpose of each unfinished disk read. There is about one for each follower, and one for the applier.
    reading_since: RwLock<Vec<(Time, ReadFor)>>,
    /// What the leader had committed [`BEHIND_AFTER`] ago; 0 if that is not known. The consensus actor sets it.
    fresh_from: AtomicU64,
}

impl OwnHealth {
    pub(crate) fn is_full(&self) -> bool {
        self.is_full.load(Ordering::Relaxed)
    }

    /// Records whether the log's disk is full, and returns the previous value.
    pub(crate) fn swap_is_full(&self, is_full: bool) -> bool {
        self.is_full.swap(is_full, Ordering::Relaxed)
    }

    /// Records when the log writer began its current write; none once the write has ended.
    pub(crate) fn set_writing_since(&self, since: Option<Time>) {
        *self.writing_since.write().expect(NO_PANIC) = since;
    }

    /// Records that a read begins at `since`. The read counts as unfinished until the returned guard is dropped.
    pub(crate) fn begin_read(&self, since: Time, purpose: ReadFor) -> OpenRead<'_> {
        let read = (since, purpose);
        self.reading_since.write().expect(NO_PANIC).push(read);
        OpenRead(self, read)
    }

    /// Returns the purpose of each unfinished read that has taken at least [`STALLED_AFTER`].
    pub(crate) fn hanging_reads(&self, now: Time) -> Vec<ReadFor> {
        let reads = self.reading_since.read().expect(NO_PANIC);
        let hanging = reads.iter().filter(|(at, _)| now >= *at + STALLED_AFTER);
        hanging.map(|(_, purpose)| *purpose).collect()
    }

    /// Whether the log has space, and no write of it hangs.
    pub(crate) fn can_store(&self, now: Time) -> bool {
        let since = *self.writing_since.read().expect(NO_PANIC);
        !self.is_full() && since.is_none_or(|since| now < since + STALLED_AFTER)
    }

    /// Checks that this replica's disk answers, and has space.
    pub(crate) fn check_disk(&self, now: Time) -> Result<(), DiskTrouble> {
        let since = *self.writing_since.read().expect(NO_PANIC);
        let reads = self.reading_since.read().expect(NO_PANIC);
        let since = reads.iter().map(|(since, _)| *since).chain(since).min();
        match since.map(|since| now.since(since)) {
            Some(taken) if taken >= STALLED_AFTER => Err(DiskTrouble::Hangs(taken)),
            _ if self.is_full() => Err(DiskTrouble::Full),
            _ => Ok(()),
        }
    }

    pub(crate) fn set_fresh_from(&self, index: Option<LogIndex>) {
        self.fresh_from.store(index.unwrap_or(0), Ordering::Relaxed);
    }

    /// Checks that this replica is not behind, if it has applied the entries up to `applied`.
    /// Without any news of the commit index it cannot tell, so it counts as behind.
    pub(crate) fn check_fresh(&self, applied: LogIndex) -> Result<(), Behind> {
        match self.fresh_from.load(Ordering::Relaxed) {
            0 => Err(Behind::UnknownCommit),
            committed if applied < committed => Err(Behind::Lacks { applied, committed }),
            _ => Ok(()),
        }
    }
}

/// A read of the disk that has not ended.
#[derive(Debug)]
pub(crate) struct OpenRead<'a>(&'a OwnHealth, (Time, ReadFor));

impl Drop for OpenRead<'_> {
    fn drop(&mut self) {
        let mut open = self.0.reading_since.write().expect(NO_PANIC);
        let own = open.iter().position(|read| *read == self.1);
        open.swap_remove(own.expect("it was added when the read began"));
    }
}
