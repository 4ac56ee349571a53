//! The settings that a core can do without.

use std::time::Duration;

use crate::spare::SparePace;

/// The settings of [`Raft::with_options`](crate::Raft::with_options) besides its [`Config`](crate::Config). By default,
/// all of them are off.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Options {
    pub(crate) spare: SparePace,
    /// How long after a commit a leader tells its idle followers; none if they wait for a heartbeat.
    pub(crate) announce_after: Option<Duration>,
    /// In term 0, the time between this replica's pre-votes; none for the election timeout.
    pub(crate) first_election: Option<Duration>,
}

impl Options {
    /// Sets how fast a leader sends entries to followers that it does not need for a majority. By default, nothing waits.
    pub fn pace_spare_followers(mut self, pace: SparePace) -> Self {
        self.spare = pace;
        self
    }

    /// Lets a leader send an empty AppendEntries `delay` after a commit, unless new entries carry the commit index before
    /// that. The message begins no round. By default, followers wait for the next heartbeat.
    pub fn announce_commits_after(mut self, delay: Duration) -> Self {
        self.announce_after = Some(delay);
        self
    }

    /// Starts a pre-vote at once, and again after each `interval` until the first term begins. Only one replica of a new
    /// cluster should do so: several would split the votes.
    pub fn hasten_first_election(mut self, interval: Duration) -> Self {
        self.first_election = Some(interval);
        self
    }
}
