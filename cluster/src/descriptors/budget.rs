//! How a replica divides its limit of open files. `bench` checks its load against the same numbers.

use super::SERVER_RESERVE;

/// The descriptors for the log's 32 open segments, the checkpoints and the runtimes. These need
/// about 64, and the rest is a margin.
const OWN_FILES: usize = 80;
/// The reserve of a small cluster, unless that is more than [`RESERVE_EIGHTHS`] of the limit.
const USUAL_RESERVE: usize = 128;
const RESERVE_EIGHTHS: usize = 3;
/// A server accepts this many clients even if its limit does not cover the reserve.
const MIN_CLIENTS: usize = 8;
/// Clients leave this fraction of the limit to forwarding, so a full follower can still forward.
const FORWARDING_DIVISOR: usize = 16;
/// They leave at most this many descriptors.
const MAX_KEPT_FOR_FORWARDING: usize = 64;
/// Forwarding leaves this many places to new clients, such as health checks.
const LAST_PLACES: usize = 16;
/// These are at most this fraction of all places.
const LAST_PLACES_DIVISOR: usize = 8;
/// Higher limits count as this one, so that no sum overflows.
const MAX_FILE_LIMIT: u64 = 1 << 24;

/// The file descriptors that clients may cause: those of their connections, and those of the links
/// that forward their writes. Neither kind can take all, so neither starves the other.
#[derive(Clone, Copy, Debug)]
pub struct Budget {
    file_limit: usize,
    max_connections: usize,
    files_per_link: usize,
    peers: usize,
}

impl Budget {
    /// Returns the budget of a server without peers. Each connection that it opens to another
    /// replica takes `files_per_link` descriptors.
    pub fn new(file_limit: u64, max_connections: usize, files_per_link: u32) -> Self {
        Budget {
            file_limit: file_limit.min(MAX_FILE_LIMIT) as usize,
            max_connections,
            files_per_link: files_per_link as usize,
            peers: 0,
        }
    }

    /// Returns the budget with this number of other members.
    #[must_use]
    pub fn with_peers(self, peers: usize) -> Self {
        Budget { peers, ..self }
    }

    /// Returns how many writes a follower with `clients` connections can forward at once.
    pub fn max_links(&self, clients: usize) -> usize {
        self.for_forwarding(clients) / self.files_per_link
    }

    /// Returns how many links of followers a leader with `clients` other connections accepts.
    pub fn max_accepted_links(&self, clients: usize) -> usize {
        self.max_clients()
            .saturating_sub(clients + self.last_places())
    }

    pub(crate) fn files_per_link(&self) -> usize {
        self.files_per_link
    }

    /// Returns the descriptors of clients and of forwarding together.
    pub(crate) fn total(&self) -> usize {
        let left = self.file_limit.saturating_sub(self.reserve());
        left.max(MIN_CLIENTS + self.kept_for_forwarding())
    }

    /// Returns the most accepted connections.
    pub(crate) fn max_clients(&self) -> usize {
        (self.total() - self.kept_for_forwarding()).min(self.max_connections)
    }

    /// Returns the places for clients that forwarding leaves free, at followers and at the leader.
    pub(crate) fn last_places(&self) -> usize {
        LAST_PLACES.min(self.max_clients() / LAST_PLACES_DIVISOR)
    }

    /// Returns the descriptors that links to the leader may take beside `clients` connections.
    pub(crate) fn for_forwarding(&self, clients: usize) -> usize {
        let places = (clients + self.last_places()).min(self.max_clients());
        self.total().saturating_sub(places.max(clients))
    }

    /// Returns the descriptors that busy links keep however many clients arrive. Without this bound,
    /// an overload would leave hardly a link for the accepted clients. It is 72 with a limit of 256,
    /// and 288 with a limit of 1,024.
    pub(crate) fn protected_forwarding(&self) -> usize {
        let beyond_reserve = self.file_limit - (self.file_limit / 2).min(SERVER_RESERVE as usize);
        (beyond_reserve + self.kept_for_forwarding()) / 2
    }

    /// Logs a warning if the limit of open files restricts the server.
    pub(crate) fn warn_of_low_limit(&self) {
        let limit = self.file_limit;
        if self.reserve() + self.total() > limit {
            tracing::warn!(
                "the limit of {limit} descriptors is too low for the log and the peers, so this replica may exit: raise ulimit -Hn to {} or more",
                (2 * self.reserve()).next_power_of_two()
            );
        } else if self.max_clients() < self.max_connections {
            let left = self.max_clients();
            tracing::warn!("the limit of {limit} descriptors leaves {left} connections");
        }
    }

    /// Returns the descriptors of the log, the checkpoints and the peers.
    fn reserve(&self) -> usize {
        // A replica opens one connection to each peer, and accepts one.
        let needed = OWN_FILES + self.peers * (self.files_per_link + 1);
        needed.max(USUAL_RESERVE.min(self.file_limit * RESERVE_EIGHTHS / 8))
    }

    fn kept_for_forwarding(&self) -> usize {
        (self.file_limit / FORWARDING_DIVISOR).min(MAX_KEPT_FOR_FORWARDING)
    }
}
