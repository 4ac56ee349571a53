//! Where the replicas, the leader and the clients of a run pretend to be, and which replica has a slow disk.
//!
//! The settings of [`Topic::Places`] say this. `floor.rs` computes what an operation then takes at least.

mod floor;
mod sites;

use std::time::Duration;

pub use floor::Even;
use sites::RoundTrips;
pub use sites::{BadText, Form, WORLD, WORLD_SOURCE};
use telegraft_cluster::raft::NodeId;
use telegraft_cluster::testbed::conditions::{MAX_ROUND_TRIP, Uneven};

use crate::settings::{Added, NO_CONDITION, Setting, Topic, Value};
use crate::workload::Targets;
use crate::workload::names::did_you_mean;
use crate::workload::units::duration_text;

/// The places of one cluster and its clients.
#[derive(Clone, Debug, PartialEq)]
pub struct Places {
    round_trips: RoundTrips<'static>,
    /// The site of each replica, from id 1 on. Without round trips, all have the same.
    sites: Vec<&'static str>,
    leader: NodeId,
    /// Without a site, each client is beside the replica that it talks to.
    clients: Option<&'static str>,
    slow_disk: Option<(NodeId, Duration)>,
}

/// Why settings do not describe places.
#[derive(Debug, thiserror::Error)]
pub enum PlaceError {
    /// A setting names sites, and there are none.
    #[error("{} needs sites: add network = \"{WORLD}\" (--network {WORLD}), or [round_trips] in a suite", .0.key())]
    NoSites(Setting),
    /// A setting names a site that does not exist.
    #[error("{} names the unknown site {site:?}{} (there are {})", setting.key(), did_you_mean(site, known.iter().copied()), known.join(", "))]
    UnknownSite {
        /// The setting.
        setting: Setting,
        /// The site that it names.
        site: &'static str,
        /// The sites that exist.
        known: Vec<&'static str>,
    },
    /// The placement has another number of sites than the cluster has replicas.
    #[error(
        "placement {0} does not suit {1} replicas: name one site for each replica, with - between the sites, or change the number of replicas"
    )]
    Count(String, usize),
    /// No replica is at the leader's site.
    #[error("leader_site is {0}, and no replica is there: the placement is {1}")]
    LeaderAlone(&'static str, String),
    /// The slow replica is not in the cluster.
    #[error("slow_replica is {0}, and the cluster has no such replica: the last one is {1}")]
    NoSuchReplica(usize, usize),
    /// A round trip is too long for elections.
    #[error(
        "with rtt, a round trip between two replicas is above {}: elections would time out",
        duration_text(MAX_ROUND_TRIP)
    )]
    TooFar,
}

impl PlaceError {
    /// Returns the setting to change.
    pub fn setting(&self) -> Setting {
        match self {
            PlaceError::NoSites(setting) | PlaceError::UnknownSite { setting, .. } => *setting,
            PlaceError::Count(..) => Setting::Placement,
            PlaceError::LeaderAlone(..) => Setting::LeaderSite,
            PlaceError::NoSuchReplica(..) => Setting::SlowReplica,
            PlaceError::TooFar => Setting::RoundTrips,
        }
    }
}

impl Places {
    /// Returns the first of these settings that has not its default.
    pub fn first_setting(added: &Added) -> Option<Setting> {
        Added::settings().find(|setting| {
            let row = setting.definition();
            row.topic == Topic::Places && added.value(*setting) != row.usual
        })
    }

    /// Returns the places of so many replicas; none if the settings have their defaults.
    pub fn of(added: &Added, replicas: usize) -> Result<Option<Places>, PlaceError> {
        if replicas == 0 || Places::first_setting(added).is_none() {
            return Ok(None);
        }
        let word = |setting| match added.value(setting) {
            Some(Value::Word(word)) if word != NO_CONDITION => Some(word),
            _ => None,
        };
        let round_trips = RoundTrips::parse(word(Setting::RoundTrips).unwrap_or(NO_CONDITION));
        let round_trips = round_trips.expect("the value was parsed");
        let known = &round_trips.sites;
        let site = |setting, site: &'static str| match known[..] {
            [] => Err(PlaceError::NoSites(setting)),
            _ if known.contains(&site) => Ok(site),
            _ => Err(PlaceError::UnknownSite {
                setting,
                site,
                known: known.clone(),
            }),
        };
        let site_in = |setting| word(setting).map(|name| site(setting, name)).transpose();
        let sites: Vec<&str> = match word(Setting::Placement) {
            Some(names) => {
                let sites = names.split('-').map(|name| site(Setting::Placement, name));
                sites.collect::<Result<_, _>>()?
            }
            None if known.is_empty() => vec![NO_CONDITION; replicas],
            None => known.iter().copied().cycle().take(replicas).collect(),
        };
        if sites.len() != replicas {
            return Err(PlaceError::Count(sites.join("-"), replicas));
        }
        let leader_site = site_in(Setting::LeaderSite)?.unwrap_or(sites[0]);
        let Some((leader, _)) = (1..).zip(&sites).find(|(_, it)| **it == leader_site) else {
            return Err(PlaceError::LeaderAlone(leader_site, sites.join("-")));
        };
        let slow = [Setting::SlowReplica, Setting::SlowSyncTime].map(|it| added.value(it));
        let slow_disk = match slow {
            [Some(Value::Count(id)), Some(Value::Time(time))] if !time.is_zero() => {
                if id > replicas {
                    return Err(PlaceError::NoSuchReplica(id, replicas));
                }
                Some((id as NodeId, time))
            }
            _ => None,
        };
        let clients = site_in(Setting::ClientSite)?;
        Ok(Some(Places {
            round_trips,
            sites,
            leader,
            clients,
            slow_disk,
        }))
    }

    /// Checks that the replicas can elect a leader if every link has `rtt` too.
    pub fn check_with(&self, rtt: Duration) -> Result<(), PlaceError> {
        let mut times = self.uneven().round_trips.into_values();
        if times.any(|time| time.saturating_add(rtt) > MAX_ROUND_TRIP) {
            return Err(PlaceError::TooFar);
        }
        Ok(())
    }

    fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        1..=self.sites.len() as NodeId
    }

    /// Returns the site of a replica.
    pub fn site(&self, id: NodeId) -> &'static str {
        self.sites[id as usize - 1]
    }

    /// Returns the site of each replica; none if the run has no sites.
    pub fn sites(&self) -> Option<&[&'static str]> {
        (!self.round_trips.sites.is_empty()).then_some(&self.sites[..])
    }

    /// Returns the replica that must lead.
    pub fn leader(&self) -> NodeId {
        self.leader
    }

    /// Returns the site of the clients, if they have one.
    pub fn clients(&self) -> Option<&'static str> {
        self.clients
    }

    /// Returns the replica with the slow disk, and the shortest time of its syncs.
    pub fn slow_disk(&self) -> Option<(NodeId, Duration)> {
        self.slow_disk
    }

    /// Returns the pairs of sites that the replicas and the clients use, with their round trips.
    pub fn pairs(&self) -> impl Iterator<Item = ([&'static str; 2], Duration)> {
        let is_used = |site: &&str| self.sites.contains(site) || self.clients == Some(*site);
        let pairs = self.round_trips.pairs.iter().copied();
        pairs.filter(move |(sites, _)| sites.iter().all(is_used))
    }

    fn between(&self, site: &str, id: NodeId) -> Duration {
        let time = self.round_trips.between(site, self.site(id));
        time.expect("each pair of sites has a round trip")
    }

    /// Returns the replica that all clients talk to, and their round trip to it. Clients at a site take the leader or else the
    /// nearest replica. None if the clients spread over the replicas.
    pub fn entry(&self, targets: Targets) -> Option<(NodeId, Duration)> {
        let way = |id| {
            self.clients
                .map_or(Duration::ZERO, |it| self.between(it, id))
        };
        let id = match (targets, self.clients) {
            (Targets::Leader, _) => self.leader,
            (_, Some(_)) => self.ids().min_by_key(|id| (way(*id), *id != self.leader))?,
            (_, None) => return None,
        };
        Some((id, way(id)))
    }

    /// Returns what the replicas must pretend.
    pub fn uneven(&self) -> Uneven {
        let links = self.ids().flat_map(|a| self.ids().map(move |b| (a, b)));
        let timed = links.map(|(a, b)| ((a, b), self.between(self.site(a), b)));
        Uneven {
            round_trips: timed.filter(|(_, time)| !time.is_zero()).collect(),
            slow_disk: self.slow_disk,
        }
    }
}
