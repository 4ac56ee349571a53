//! The switch of the known bugs, and code that several of their edits share. Only copies of the project that
//! `proofs/bugs` makes have this file.

use std::time::Duration;

pub use telegraft_raft::known_bugs::{active, set_for_thread};
use tokio::time::{sleep, timeout};

use crate::http::LeaderInfo;

/// For `forward-resent`: waits for the next leader after `leader`, and returns `leader` if no other one is
/// elected soon. `known` returns the leader that a replica knows.
pub async fn next_leader(
    known: impl Fn() -> Option<LeaderInfo>,
    leader: LeaderInfo,
) -> LeaderInfo {
    /// Longer than most elections take, and shorter than most clients wait.
    const ELECTION: Duration = Duration::from_secs(2);
    const POLL: Duration = Duration::from_millis(20);
    let next = async {
        loop {
            match known() {
                Some(next) if next.id != leader.id && next.url.is_some() => return next,
                _ => sleep(POLL).await,
            }
        }
    };
    timeout(ELECTION, next).await.unwrap_or(leader)
}
