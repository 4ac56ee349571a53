//! The limit of open files and sockets of this process.

mod budget;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

pub use budget::Budget;

/// The most file descriptors that a server keeps from clients' connections, for the log, the peers,
/// forwarding and all else. A small cluster keeps fewer.
pub const SERVER_RESERVE: u64 = 512;

/// Raises this process's soft limit of open files to the hard limit. The processes that it starts
/// inherit both.
///
/// Returns how many files the process may have open now.
pub fn raise() -> u64 {
    let limits = getrlimit(Resource::Nofile);
    // `None` means that there is no limit.
    let allowed = limits.current.unwrap_or(u64::MAX);
    let possible = limits.maximum.unwrap_or(u64::MAX);
    if allowed >= possible {
        return allowed;
    }
    let raised = Rlimit {
        current: limits.maximum,
        maximum: limits.maximum,
    };
    match setrlimit(Resource::Nofile, raised) {
        Ok(()) => possible,
        Err(error) => {
            tracing::debug!(%error, "the limit of open files remains {allowed}");
            allowed
        }
    }
}
