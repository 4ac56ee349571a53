//! The optional settings of the core.

use std::time::Duration;

use crate::spare::SparePace;

/// The settings of [`Raft::with_options`](crate::Raft::with_options) besides its [`Config`](crate::Config). By default,
/// all of them are off.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Options {
    pub(crate) spare: SparePace,
    /// The most bytes in flight to a follower; none if only the number of messages is limited.
    pub(crate) max_window_bytes: Option<usize>,
    /// A follower's window grows to at most the bytes that the follower can store in this time.
    pub(crate) longest_wait: Duration,
    /// How long after a commit a leader tells its idle followers; none if they wait for a heartbeat.
    pub(crate) announce_after: Option<Duration>,
    /// In term 0, the time between this replica's pre-votes; none for the election timeout.
    pub(crate) first_election: Option<Duration>,
    /// The longest election timeout; none for twice the shortest one.
    pub(crate) longest_timeout: Option<Duration>,
    /// The longest promise on which a lease relies; none for the election timeout.
    pub(crate) lease_limit: Option<Duration>,
    /// How long this replica may have promised a leader, before its restart, to grant no vote.
    pub(crate) earlier_promise: Duration,
    /// The least time that a leader waits for a majority's responses, and for progress in a leadership transfer.
    pub(crate) min_follower_timeout: Duration,
    /// The most extra time that a candidate waits after late votes, and that a new leader waits for its first responses.
    pub(crate) longest_backoff: Duration,
}

impl Options {
    /// Fits what a leader has in flight to each follower, so that writes and reads take one round trip at any distance.
    ///
    /// A follower gets about twice what its link carries in the shortest round trip, and always two messages. The window grows
    /// to at most `max_bytes`, and to at most what the follower stores within `longest_wait` or three round trips. Choose a
    /// time below the election timeout. While two or more messages are in flight, entries and reads gather for 1 ms, or for
    /// less than 1 % of a long round trip.
    /// [`Config::max_inflight_appends`](crate::Config::max_inflight_appends) still holds, and should be a few hundred.
    ///
    /// By default, only `max_inflight_appends` limits the messages, and at most two rounds of reads are in flight.
    pub fn adapt_window(mut self, max_bytes: usize, longest_wait: Duration) -> Self {
        (self.max_window_bytes, self.longest_wait) = (Some(max_bytes), longest_wait);
        self
    }

    /// Sets how fast a leader sends entries to followers that it does not need for a majority. By default, no entry waits.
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

    /// Draws election timeouts from [`Config::election_timeout`](crate::Config::election_timeout) to `longest`, which may be
    /// the same. By default, the range ends at twice its start.
    pub fn longest_election_timeout(mut self, longest: Duration) -> Self {
        self.longest_timeout = Some(longest);
        self
    }

    /// Lets a leader's lease rely on a promise of at most this length. By default, it relies on the leader's election
    /// timeout. ⚠ A follower with a shorter timeout must [promise](crate::Raft::dispatch) as much.
    pub fn limit_lease(mut self, promise: Duration) -> Self {
        self.lease_limit = Some(promise);
        self
    }

    /// After a restart, the replica grants no vote for `promise`, if that is longer than the election timeout.
    /// ⚠ `promise` must be at least what the replica promised its last leader.
    pub fn keep_earlier_promise(mut self, promise: Duration) -> Self {
        self.earlier_promise = promise;
        self
    }

    /// Lets a leader wait at least this long for a majority's responses, and for progress in a leadership transfer. By default, it
    /// waits for one election timeout. No leader lasts if that is shorter than a round trip.
    pub fn wait_for_followers(mut self, timeout: Duration) -> Self {
        self.min_follower_timeout = timeout;
        self
    }

    /// Lets a candidate whose votes came too late wait up to `longest` more, until it hears from a leader. A new leader
    /// also extends its wait for the first responses by the time that its votes took. By default, neither waits longer.
    pub fn wait_for_late_votes(mut self, longest: Duration) -> Self {
        self.longest_backoff = longest;
        self
    }
}
