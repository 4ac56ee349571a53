//! Checks the limit of open files before a load.

use telegraft_cluster::descriptors;
pub(super) use telegraft_cluster::descriptors::SERVER_RESERVE;

/// Open files that a generator needs besides its clients' connections: for results, scrapes, the audit and
/// its first threads.
pub(super) const GENERATOR_RESERVE: u64 = 128;
/// The open files of a generator's thread: its event queue, its timers, and the sockets that its clients share.
const PER_THREAD: usize = 12;

/// Returns the most clients that can each have a connection, if `others` files are open already and each of the `threads` needs
/// its own. The replicas on this machine have the same limit. A client with an added round trip also needs a file for its
/// timer.
pub(super) fn most_clients(others: usize, threads: usize, have_timers: bool) -> usize {
    let reserve = GENERATOR_RESERVE.max(GENERATOR_RESERVE / 2 + (threads * PER_THREAD) as u64);
    let [server, generator] =
        [SERVER_RESERVE, reserve].map(|reserve| left(reserve).saturating_sub(others));
    server.min(generator / (1 + usize::from(have_timers)))
}

/// Returns the most threads for which the generator has enough open files, if its clients use `in_use` files.
pub(super) fn most_threads(in_use: usize) -> usize {
    left(GENERATOR_RESERVE / 2).saturating_sub(in_use) / PER_THREAD
}

fn left(reserve: u64) -> usize {
    usize::try_from(descriptors::raise().saturating_sub(reserve)).unwrap_or(usize::MAX)
}

/// Raises the limit of open files, and checks that it allows `clients` connections and `reserve`
/// other files.
///
/// # Errors
/// The number of missing files, and what to change.
pub(super) fn check(clients: usize, reserve: u64) -> Result<(), String> {
    enough(clients as u64, reserve, descriptors::raise())
}

fn enough(clients: u64, reserve: u64, allowed: u64) -> Result<(), String> {
    let needed = clients + reserve;
    if needed <= allowed {
        return Ok(());
    }
    let fewer = match allowed.saturating_sub(reserve) {
        0 => String::new(),
        most => format!(", or use at most {most} clients (--clients)"),
    };
    Err(format!(
        "{clients} clients need {needed} open files, but the limit is {allowed} ({} too few). Raise the hard limit (ulimit -Hn){fewer}",
        needed - allowed,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_says_what_is_missing() {
        assert_eq!(enough(896, 128, 1024), Ok(()));
        let error = enough(1200, 128, 1024).expect_err("too many");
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
