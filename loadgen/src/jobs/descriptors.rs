//! Checks the limit of open files before a load.

use telegraft_cluster::descriptors;
pub(super) use telegraft_cluster::descriptors::SERVER_RESERVE;

/// Open files that a generator needs besides its clients' connections: for results, the threads'
/// timers and event queues, scrapes and the audit.
pub(super) const GENERATOR_RESERVE: u64 = 128;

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
    Err(format!(
        "{clients} clients need {needed} open files, and a process here may have {allowed}: {} are \
         missing. Take at most {} clients (--clients), or raise the hard limit (ulimit -Hn)",
        needed - allowed,
        allowed.saturating_sub(reserve)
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
            "have 1024",
            "304 are missing",
            "at most 896",
        ] {
            assert!(error.contains(part), "{error}");
        }
    }
}
