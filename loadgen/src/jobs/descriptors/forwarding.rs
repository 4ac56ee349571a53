//! Estimates whether the replicas have the file descriptors to forward a load's writes.
//!
//! A follower that lacks them refuses writes, and its clients move to other replicas. The run would
//! then measure another load than it names. The estimate assumes the worst case, so it only warns.

use telegraft_cluster::descriptors::{self, Budget};
use telegraft_cluster::testbed::conditions::TIMERS_PER_CONNECTION;
use telegraft_formats::suite::RunSettings;
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::{Arrival, Targets, Workload};
use telegraft_types::Network;

use super::writes_in_flight::WritesInFlight;

/// The connections to a replica for scrapes and status requests.
const MONITOR_CONNECTIONS: usize = 4;

/// A limit of open files that may be too low for the writes of a load's clients.
pub(in crate::jobs) struct Shortage {
    pub(in crate::jobs) file_limit: u64,
    /// The most clients that fit by the estimate.
    max_clients: usize,
}

impl Shortage {
    /// Returns none if the replicas on this machine can forward the writes of all `clients`.
    pub(in crate::jobs) fn of(settings: &RunSettings, clients: usize) -> Option<Shortage> {
        let file_limit = descriptors::raise();
        let max_clients = Load::of(settings)?.max_clients(file_limit, clients);
        if max_clients == clients {
            return None;
        }
        Some(Shortage {
            file_limit,
            max_clients,
        })
    }
}

/// Returns a warning if the limit of open files may be too low for a fixed number of clients.
pub(in crate::jobs) fn warning(settings: &RunSettings) -> Option<String> {
    let clients = settings.workload.fixed_connections()?;
    let Shortage {
        file_limit,
        max_clients,
    } = Shortage::of(settings, clients)?;
    let advice = match max_clients {
        0 => String::new(),
        _ => format!(", or use at most {max_clients} clients (--clients)"),
    };
    Some(format!(
        "with a limit of {file_limit} open files, the followers may be unable to forward the writes of {clients} clients at once. \
         If the run has retries, raise the hard limit (ulimit -Hn){advice}"
    ))
}

pub(in crate::jobs) fn may_write(workload: &Workload) -> bool {
    matches!(workload.arrival, Arrival::Trace { .. })
        || workload.kinds().iter().any(|kind| kind.is_write())
        || workload
            .operations
            .sequence
            .iter()
            .any(|kind| kind.is_write())
}

/// How the clients reach the followers.
#[derive(Clone, Copy, Debug)]
enum Spread {
    /// All clients use one follower.
    OneFollower,
    /// Each replica has the same number of clients.
    Even,
    /// Each client uses all replicas in turn. So all clients may meet at any one of them.
    RoundRobin,
}

/// A load that followers forward.
#[derive(Clone, Copy, Debug)]
struct Load {
    replicas: usize,
    spread: Spread,
    writes: WritesInFlight,
    listeners: usize,
    shares_sockets: bool,
    has_emulated_network: bool,
}

impl Load {
    /// Returns none if no follower of Telegraft gets a write.
    fn of(settings: &RunSettings) -> Option<Load> {
        let workload = &settings.workload;
        let has_socket = settings.system.promises().has(Promise::Socket);
        if !has_socket || settings.replicas < 2 || !may_write(workload) {
            return None;
        }
        let places = settings.places();
        let enters_at_leader = places.as_ref().and_then(|places| {
            let (entry, _client_rtt) = places.entry(workload.targets)?;
            Some(entry == places.leader())
        });
        let spread = match (workload.targets, enters_at_leader) {
            (Targets::Leader, _) | (_, Some(true)) => return None,
            (_, Some(false)) => Spread::OneFollower,
            (Targets::Any, None) => Spread::Even,
            (Targets::RoundRobin, None) => Spread::RoundRobin,
        };
        let has_distant_sites = places.is_some_and(|places| !places.longest_round_trip().is_zero());
        Some(Load {
            replicas: settings.replicas,
            spread,
            writes: WritesInFlight::of(settings),
            listeners: workload.listeners(),
            shares_sockets: workload.open_files(has_socket) == workload.listeners(),
            has_emulated_network: has_distant_sites
                || settings.conditions.cluster.network != Network::default(),
        })
    }

    fn max_clients(&self, file_limit: u64, wanted: usize) -> usize {
        let timers = if self.has_emulated_network {
            TIMERS_PER_CONNECTION
        } else {
            0
        };
        // No limit of open files raises the bound on connections, so it is no subject of this check.
        let budget = Budget::new(file_limit, usize::MAX, 1 + timers).with_peers(self.replicas - 1);
        let fitting = (1..=wanted)
            .rev()
            .find(|clients| self.fits(&budget, *clients));
        fitting.unwrap_or(0)
    }

    fn fits(&self, budget: &Budget, clients: usize) -> bool {
        let followers = self.replicas - 1;
        let even_share = clients.div_ceil(self.replicas);
        let (at_leader, at_follower, busy_followers) = match self.spread {
            Spread::OneFollower => (0, clients, 1),
            Spread::Even => (even_share, even_share, followers),
            Spread::RoundRobin => (clients, clients, followers),
        };
        let writes = self.writes.among(at_follower);
        // A follower forwards the sends of all sockets over one link.
        let links = if self.shares_sockets {
            writes.min(1)
        } else {
            writes
        };
        links <= budget.max_links(self.connections(at_follower))
            && links * busy_followers <= budget.max_accepted_links(self.connections(at_leader))
    }

    /// Returns the connections of a replica with this many clients. Shared sockets count as none.
    fn connections(&self, clients: usize) -> usize {
        let own = if self.shares_sockets { 0 } else { clients };
        own + self.listeners + MONITOR_CONNECTIONS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DISTANT: Load = Load {
        replicas: 3,
        spread: Spread::Even,
        writes: WritesInFlight::ALL,
        listeners: 0,
        shares_sockets: false,
        has_emulated_network: true,
    };

    #[test]
    fn each_client_of_a_distant_follower_takes_four_descriptors() {
        // The budget is 896. Without the last places and the monitors, 876 are left.
        for (spread, shares) in [
            (Spread::OneFollower, 1),
            (Spread::RoundRobin, 1),
            (Spread::Even, 3),
        ] {
            let load = Load { spread, ..DISTANT };
            assert_eq!(load.max_clients(1024, 10_000), 876 / 4 * shares);
            assert_eq!(load.max_clients(65_536, 10_000), 10_000);
        }
    }

    #[test]
    fn the_leader_must_accept_the_links_of_all_followers() {
        let load = Load {
            has_emulated_network: false,
            ..DISTANT
        };
        // It accepts 832 connections, and 812 are left for three equal shares.
        assert_eq!(load.max_clients(1024, 10_000), 812 / 3 * 3);
    }

    #[test]
    fn shared_sockets_need_one_link() {
        let load = Load {
            shares_sockets: true,
            ..DISTANT
        };
        assert_eq!(load.max_clients(256, 10_000), 10_000);
    }
}
