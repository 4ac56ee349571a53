//! Checks the limit of open files before a load.

pub(super) mod forwarding;
mod writes_in_flight;

use telegraft_cluster::descriptors;
pub(super) use telegraft_cluster::descriptors::SERVER_RESERVE;

/// Open files that a generator needs besides its clients' connections: for results, scrapes, the
/// audit and its first threads.
pub(super) const GENERATOR_RESERVE: u64 = 128;
/// The open files of a generator's thread: its event queue, its timers, and the sockets that its
/// clients share.
const FILES_PER_THREAD: usize = 12;

/// Returns the most clients that can each have a connection, if `other_files` are open
/// already and each of the `threads` needs its own. The replicas on this machine have the same
/// limit. A client with an added round trip also needs a file for its timer.
pub(super) fn max_clients(other_files: usize, threads: usize, clients_have_timers: bool) -> usize {
    let reserve =
        GENERATOR_RESERVE.max(GENERATOR_RESERVE / 2 + (threads * FILES_PER_THREAD) as u64);
    let server = available_files(SERVER_RESERVE).saturating_sub(other_files);
    let generator = available_files(reserve).saturating_sub(other_files);
    let files_per_client = if clients_have_timers { 2 } else { 1 };
    server.min(generator / files_per_client)
}

/// Returns the most threads for which the generator has enough open files, if its clients use
/// `in_use` files.
pub(super) fn max_threads(in_use: usize) -> usize {
    available_files(GENERATOR_RESERVE / 2).saturating_sub(in_use) / FILES_PER_THREAD
}

fn available_files(reserve: u64) -> usize {
    usize::try_from(descriptors::raise().saturating_sub(reserve)).unwrap_or(usize::MAX)
}

/// Raises the limit of open files, and checks that it allows `clients` connections and `reserve`
/// other files.
///
/// # Errors
/// The number of missing files, and what to change.
pub(super) fn check(clients: usize, reserve: u64) -> Result<(), String> {
    check_limit(clients as u64, reserve, descriptors::raise())
}

fn check_limit(clients: u64, reserve: u64, allowed: u64) -> Result<(), String> {
    let needed = clients + reserve;
    if needed <= allowed {
        return Ok(());
    }
    let advice = match allowed.saturating_sub(reserve) {
        0 => String::new(),
        max_clients => format!(", or use at most {max_clients} clients (--clients)"),
    };
    Err(format!(
        "{clients} clients need {needed} open files, but the limit is {allowed} ({} too few). Raise the hard limit (ulimit -Hn){advice}",
        needed - allowed,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_says_what_is_missing() {
        assert_eq!(check_limit(896, 128, 1024), Ok(()));
        let error = check_limit(1200, 128, 1024).expect_err("too many");
        for part in [
            "1200 clients",
            "need 1328",
            "limit is 1024",
            "304 too few",
            "at most 896",
        ] {
            assert!(error.contains(part), "{error}");
        }
    }
}
