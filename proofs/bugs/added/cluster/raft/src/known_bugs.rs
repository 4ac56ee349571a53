//! The switch of the known bugs. Only copies of the project that `proofs/bugs` makes have this file.
//!
//! At most one bug is active: the one that [`set_for_thread`] has set for this thread or, if it has set
//! none, the one that the environment variable `TELEGRAFT_KNOWN_BUG` names.

use std::cell::Cell;
use std::env;
use std::sync::LazyLock;

static OF_PROCESS: LazyLock<Option<String>> =
    LazyLock::new(|| env::var("TELEGRAFT_KNOWN_BUG").ok());

thread_local! {
    static OF_THREAD: Cell<Option<&'static str>> = const { Cell::new(None) };
}

/// Whether the bug with this name is active.
pub fn active(name: &str) -> bool {
    match OF_THREAD.get() {
        Some(bug) => bug == name,
        None => OF_PROCESS.as_deref() == Some(name),
    }
}

/// The bug that is set for this thread.
pub fn of_thread() -> Option<&'static str> {
    OF_THREAD.get()
}

/// Sets the active bug of this thread. With `None` the environment decides.
pub fn set_for_thread(bug: Option<&'static str>) {
    OF_THREAD.set(bug);
}
