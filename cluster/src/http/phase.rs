//! The phase of each connection: its stage, and when that began. `connections.rs` closes connections that
//! have been in a stage for too long.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// What a connection does. [`Phase::stage`] relies on the order of the variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::FromRepr)]
#[repr(u64)]
pub(super) enum Stage {
    /// Waits for a request.
    Idle,
    /// Has received a part of a request's head.
    Head,
    /// Reads the body of a request or carries it out. Both have timeouts of their own.
    Busy,
    /// Sends an answer.
    Answering,
    /// Sends a long answer, and hyper has not taken all of it yet.
    Streaming,
    /// Is a WebSocket without open requests and subscriptions.
    Resting,
    /// Is a WebSocket that waits for its client to read a long page.
    Paging,
    /// Is being closed, and accepts no further request.
    Closing,
}

/// What decides a connection's timeout.
#[derive(Debug)]
pub(super) struct Phase {
    /// The stage and the time at which it began, in milliseconds of the server's clock. Both are in one
    /// word, so that they change together.
    word: AtomicU64,
    /// Whether a follower forwards requests over this connection.
    is_link: AtomicBool,
}

impl Phase {
    const STAGE_BITS: u32 = 3;

    pub(super) fn new(now_ms: u64) -> Self {
        Phase {
            word: AtomicU64::new(Phase::word(Stage::Idle, now_ms)),
            is_link: AtomicBool::new(false),
        }
    }

    pub(super) fn is_link(&self) -> bool {
        self.is_link.load(Ordering::Relaxed)
    }

    pub(super) fn mark_as_link(&self) {
        self.is_link.store(true, Ordering::Relaxed);
    }

    fn word(stage: Stage, since_ms: u64) -> u64 {
        since_ms << Phase::STAGE_BITS | stage as u64
    }

    fn stage(word: u64) -> Stage {
        Stage::from_repr(word & ((1 << Phase::STAGE_BITS) - 1)).unwrap_or(Stage::Closing)
    }

    /// Enters `stage` if the phase still has the value `word`. Returns whether it did.
    fn replace(&self, word: u64, stage: Stage, since_ms: u64) -> bool {
        let (next, order) = (Phase::word(stage, since_ms), Ordering::Relaxed);
        self.word.compare_exchange(word, next, order, order).is_ok()
    }

    /// Changes the stage from `from` to `to`. Does nothing if the connection is in another stage.
    pub(super) fn advance(&self, from: Stage, to: Stage, now_ms: u64) {
        let word = self.word.load(Ordering::Relaxed);
        if Phase::stage(word) == from {
            // The exchange fails only if `close_if` has just changed the stage. The connection then stays
            // in `Closing`.
            self.replace(word, to, now_ms);
        }
    }

    /// Begins a stage. Returns false if the connection is being closed.
    pub(super) fn enter(&self, stage: Stage, now_ms: u64) -> bool {
        let word = self.word.load(Ordering::Relaxed);
        Phase::stage(word) != Stage::Closing && self.replace(word, stage, now_ms)
    }

    /// Enters [`Stage::Closing`] if `condition` accepts the stage and the time at which it began. No request
    /// begins after that. Returns whether the stage has changed.
    pub(super) fn close_if(&self, condition: impl Fn(Stage, u64) -> bool) -> bool {
        let word = self.word.load(Ordering::Relaxed);
        // `Closing` has no timeout, so its time does not matter.
        condition(Phase::stage(word), word >> Phase::STAGE_BITS)
            && self.replace(word, Stage::Closing, 0)
    }
}

/// Reports how hyper takes a long answer, which shows that the client reads it. The answer's body owns this
/// value. hyper drops the body once it has taken all of it, and that ends [`Stage::Streaming`].
pub(super) struct Progress {
    pub(super) phase: Arc<Phase>,
    /// The server's time, as of its last sweep.
    pub(super) now_ms: Arc<AtomicU64>,
}

impl Progress {
    /// Restarts the connection's timeout, because hyper has taken a whole piece and gets the next one.
    pub(super) fn restart_timeout(&self) {
        let now_ms = self.now_ms.load(Ordering::Relaxed);
        self.phase
            .advance(Stage::Streaming, Stage::Streaming, now_ms);
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        let now_ms = self.now_ms.load(Ordering::Relaxed);
        self.phase
            .advance(Stage::Streaming, Stage::Answering, now_ms);
    }
}
