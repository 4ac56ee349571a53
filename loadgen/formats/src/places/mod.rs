//! The simulated sites of a run's replicas, leader and clients, and which replica has a slow disk.
//!
//! The settings of [`Topic::Places`] choose them. `floor.rs` computes the resulting lower bounds on
//! latency. `matrix.rs`, `list.rs` and `unit.rs` read pasted tables of round trips.

mod floor;
mod list;
mod matrix;
pub mod unit;

use std::collections::BTreeSet;
use std::time::Duration;

use telegraft_types::{ElectionTimeout, MAX_ROUND_TRIP, MAX_SYNC_TIME, NodeId, Uneven};

pub use floor::Even;
pub use matrix::{MatrixError, read_matrix};

use crate::settings::sites::{self, RoundTrips, WORLD};
use crate::settings::{Added, MAX_DELAY, NO_CONDITION, Setting, TooSlow, Topic, Value};
use crate::workload::Targets;
use crate::workload::names::did_you_mean;
use crate::workload::units::duration_text;

/// The ratio that two RTTs must exceed for a warning.
const NOTABLE_RATIO: f64 = 1.2;
/// The difference that two RTTs must also exceed for a warning. Published tables are rounded to
/// milliseconds.
const NOTABLE_GAP: Duration = Duration::from_millis(2);

pub(crate) fn differ_much(longer: Duration, shorter: Duration) -> bool {
    longer > shorter.mul_f64(NOTABLE_RATIO) && longer > shorter + NOTABLE_GAP
}

/// The simulated sites of a cluster's replicas and clients, the round trips between them, and any
/// slow disk.
#[derive(Clone, Debug, PartialEq)]
pub struct Places {
    /// The round trips, reduced to the pairs of sites that the run uses.
    round_trips: RoundTrips<'static>,
    /// The site of each replica, from id 1 on. If the run has no round trips, all replicas share
    /// one site.
    sites: Vec<&'static str>,
    leader: NodeId,
    /// The clients' site. With `None`, each client is at the site of the replica that it talks to.
    clients: Option<&'static str>,
    slow_disk: Option<(NodeId, Duration)>,
}

/// A replica without its id, for comparing placements.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct PlacedReplica {
    site: &'static str,
    is_leader: bool,
    slow_sync_time: Option<Duration>,
}

/// Why the settings for sites or for a slow disk are invalid.
#[derive(Debug, thiserror::Error)]
pub enum PlaceError {
    /// A setting names sites, but the run has no table of sites.
    #[error("{} needs sites: add network = \"{WORLD}\" (--network {WORLD}), or [round_trips] in a suite", .0.key())]
    NoSites(Setting),
    /// A setting names a site that does not exist.
    #[error("{} names the unknown site {site:?}{} (there are {}){}", setting.key(), did_you_mean(site, known.iter().copied()), known.join(", "), hyphen_hint(*setting, known))]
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
        "placement {0} does not match {1} replicas: name one site for each replica, with - between the sites, or change the number of replicas"
    )]
    Count(String, usize),
    /// No replica is at the leader's site.
    #[error("leader_site is {0}, and no replica is there: the placement is {1}")]
    LeaderAlone(&'static str, String),
    /// The slow replica is not in the cluster.
    #[error("slow_replica is {0}, but the cluster has no such replica: the last one is {1}")]
    NoSuchReplica(usize, usize),
    /// Two sites in use have no round trip.
    #[error("the RTT between {0} and {1} is missing")]
    MissingPair(&'static str, &'static str),
    /// A round trip is too long for requests.
    #[error(
        "the RTT between {0} and {1} is {time}, above the limit of {most}: requests would time out",
        time = duration_text(*.2),
        most = duration_text(MAX_DELAY)
    )]
    TooFar(&'static str, &'static str, Duration),
    /// A delay is too long for elections.
    #[error(transparent)]
    TooSlow(#[from] TooSlow),
}

/// Explains how a placement names sites of several words, if there are any.
fn hyphen_hint(setting: Setting, known: &[&str]) -> &'static str {
    if setting == Setting::Placement && known.iter().any(|site| site.contains('_')) {
        return ". A - separates two sites: write _ for it in a name, or join the sites with +";
    }
    ""
}

impl PlaceError {
    /// Returns the setting to change.
    pub fn setting(&self) -> Setting {
        match self {
            PlaceError::NoSites(setting) | PlaceError::UnknownSite { setting, .. } => *setting,
            PlaceError::Count(..) => Setting::Placement,
            PlaceError::LeaderAlone(..) => Setting::LeaderSite,
            PlaceError::NoSuchReplica(..) => Setting::SlowReplica,
            PlaceError::MissingPair(..) | PlaceError::TooFar(..) => Setting::RoundTrips,
            PlaceError::TooSlow(_) => Setting::ElectionTimeout,
        }
    }
}

/// Returns the text of a setting about sites; `None` if it is switched off.
fn setting_text(settings: &Added, setting: Setting) -> Option<&'static str> {
    match settings.value(setting) {
        Some(Value::Word(word)) if word != NO_CONDITION => Some(word),
        _ => None,
    }
}

/// Returns `site`, which `setting` names, if it is one of the `known` sites.
fn known_site(
    setting: Setting,
    site: &'static str,
    known: &[&'static str],
) -> Result<&'static str, PlaceError> {
    if known.is_empty() {
        return Err(PlaceError::NoSites(setting));
    }
    if !known.contains(&site) {
        return Err(PlaceError::UnknownSite {
            setting,
            site,
            known: known.to_vec(),
        });
    }
    Ok(site)
}

impl Places {
    /// Returns the first setting of [`Topic::Places`] whose value differs from its default.
    pub fn first_setting(settings: &Added) -> Option<Setting> {
        Added::settings().find(|setting| {
            setting.definition().topic == Topic::Places && !settings.is_default(*setting)
        })
    }

    /// Returns the placement and the slow disk for a cluster of `replicas`; none without replicas,
    /// or if all settings of [`Topic::Places`] have their defaults.
    pub fn of(settings: &Added, replicas: usize) -> Result<Option<Places>, PlaceError> {
        if replicas == 0 || Places::first_setting(settings).is_none() {
            return Ok(None);
        }
        let round_trips =
            RoundTrips::parse(setting_text(settings, Setting::RoundTrips).unwrap_or(NO_CONDITION));
        let mut round_trips = round_trips.expect("the value was parsed");
        let known = &round_trips.sites;
        let site_named_by = |setting| {
            setting_text(settings, setting)
                .map(|name| known_site(setting, name, known))
                .transpose()
        };
        let sites: Vec<&str> = match setting_text(settings, Setting::Placement) {
            Some(names) => {
                let sites = names
                    .split('-')
                    .map(|name| known_site(Setting::Placement, name, known));
                sites.collect::<Result<_, _>>()?
            }
            None if known.is_empty() => vec![NO_CONDITION; replicas],
            None => known.iter().copied().cycle().take(replicas).collect(),
        };
        if sites.len() != replicas {
            return Err(PlaceError::Count(sites.join("-"), replicas));
        }
        let leader_site = site_named_by(Setting::LeaderSite)?.unwrap_or(sites[0]);
        let Some((leader, _)) = (1..).zip(&sites).find(|(_, site)| **site == leader_site) else {
            return Err(PlaceError::LeaderAlone(leader_site, sites.join("-")));
        };
        let slow_replica = settings.value(Setting::SlowReplica);
        let slow_sync_time = settings.value(Setting::SlowSyncTime);
        let slow_disk = match (slow_replica, slow_sync_time) {
            (Some(Value::Count(id)), Some(Value::Time(time))) if !time.is_zero() => {
                if id > replicas {
                    return Err(PlaceError::NoSuchReplica(id, replicas));
                }
                Some((id as NodeId, time))
            }
            _ => None,
        };
        let clients = site_named_by(Setting::ClientSite)?;
        let endpoints: Vec<&str> = sites.iter().copied().chain(clients).collect();
        let mut links = BTreeSet::new();
        for (index, &later) in endpoints.iter().enumerate() {
            for &earlier in &endpoints[..index] {
                links.insert([earlier, later]);
            }
        }
        let is_used = |[a, b]: [_; 2]| links.contains(&[a, b]) || links.contains(&[b, a]);
        round_trips.pairs.retain(|(pair, _)| is_used(*pair));
        for &[one, other] in &links {
            match round_trips.between(one, other) {
                None => return Err(PlaceError::MissingPair(one, other)),
                Some(time) if time > MAX_DELAY => return Err(PlaceError::TooFar(one, other, time)),
                Some(_) => {}
            }
        }
        Ok(Some(Places {
            round_trips,
            sites,
            leader,
            clients,
            slow_disk,
        }))
    }

    /// Returns the text of the setting `round_trips`, reduced to the sites that the replicas and
    /// their clients use.
    pub(crate) fn round_trips_in_use(settings: &Added, replicas: usize) -> Option<String> {
        let table = settings.text(Setting::RoundTrips)?;
        let places = Places::of(settings, replicas).ok()??;
        let used: BTreeSet<&str> = places.sites.into_iter().chain(places.clients).collect();
        // Without a placement, the table's order assigns the sites, so keep it. A lone site also
        // needs a pair that names it.
        let has_placement = !settings.is_default(Setting::Placement);
        let keeps_order = !has_placement || used.len() == 1;
        Some(sites::excerpt(table, &used, keeps_order))
    }

    /// Checks that the replicas can elect a leader within `timeout` when `rtt` is added to every
    /// link.
    pub(crate) fn check_with(
        &self,
        rtt: Duration,
        timeout: ElectionTimeout,
    ) -> Result<(), PlaceError> {
        if let Some(((a, b), time)) = self.links().max_by_key(|(_, time)| *time) {
            let one = self.site(b);
            let other = self.site(a);
            let time = time + rtt;
            if time > MAX_DELAY {
                return Err(PlaceError::TooFar(one, other, time));
            }
            let what = format!("the RTT between {one} and {other}");
            TooSlow::check(&what, time, MAX_ROUND_TRIP, timeout)?;
        }
        if let Some((_, time)) = self.slow_disk {
            TooSlow::check("--slow-sync-time", time, MAX_SYNC_TIME, timeout)?;
        }
        Ok(())
    }

    /// Returns the longest round trip between two replicas.
    pub fn longest_round_trip(&self) -> Duration {
        self.links().map(|(_, time)| time).max().unwrap_or_default()
    }

    /// Returns a warning for each pair of sites in use whose round trip differs much between the
    /// two directions.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        let pairs = self.round_trips.pairs.iter();
        pairs.filter_map(|&([from, to], there)| {
            let back = self.round_trips.directed(to, from)?;
            if !differ_much(there, back) {
                return None;
            }
            let mean = self.round_trips.between(from, to)?;
            let [there, back, mean] = [there, back, mean].map(|time| time.as_micros() as f64 / 1e3);
            Some(format!(
                "the RTT is {there} ms from {from} to {to}, and {back} ms from {to} to {from}: both get the mean, {mean} ms"
            ))
        })
    }

    /// Whether `self` and `other` have the same sites and delays. The order of replicas and unused
    /// round trips are ignored.
    pub fn is_like(&self, other: &Places) -> bool {
        self.sorted_replicas() == other.sorted_replicas()
            && self.clients == other.clients
            && self.delayed_pairs() == other.delayed_pairs()
    }

    fn sorted_replicas(&self) -> Vec<PlacedReplica> {
        let mut replicas = Vec::new();
        for id in self.ids() {
            let slow_disk = self.slow_disk.filter(|(slow_id, _)| *slow_id == id);
            replicas.push(PlacedReplica {
                site: self.site(id),
                is_leader: id == self.leader,
                slow_sync_time: slow_disk.map(|(_, time)| time),
            });
        }
        replicas.sort_unstable();
        replicas
    }

    /// Returns the pairs with an RTT above zero, each with its sites in sorted order.
    fn delayed_pairs(&self) -> BTreeSet<([&'static str; 2], Duration)> {
        self.pairs()
            .filter(|(_, time)| !time.is_zero())
            .map(|([a, b], time)| ([a.min(b), a.max(b)], time))
            .collect()
    }

    /// Returns each connection from one replica to another, with its round trip.
    fn links(&self) -> impl Iterator<Item = ((NodeId, NodeId), Duration)> {
        let all = self.ids().flat_map(|a| self.ids().map(move |b| (a, b)));
        let links = all.filter(|(a, b)| a != b);
        links.map(|(a, b)| ((a, b), self.rtt_to_replica(self.site(a), b)))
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
        if self.round_trips.sites.is_empty() {
            return None;
        }
        Some(&self.sites[..])
    }

    /// Returns the replica that must lead.
    pub fn leader(&self) -> NodeId {
        self.leader
    }

    /// Returns the site of the clients, if they have one.
    pub fn clients(&self) -> Option<&'static str> {
        self.clients
    }

    /// Returns the replica with the slow disk, and its minimum fsync latency.
    pub fn slow_disk(&self) -> Option<(NodeId, Duration)> {
        self.slow_disk
    }

    /// Returns the pairs of sites that the replicas and the clients use, with their round trips.
    pub fn pairs(&self) -> impl Iterator<Item = ([&'static str; 2], Duration)> {
        let mut seen = BTreeSet::new();
        self.round_trips
            .pairs
            .iter()
            .filter_map(move |&([a, b], _)| {
                let is_new = seen.insert([a.min(b), a.max(b)]);
                if !is_new {
                    return None;
                }
                Some(([a, b], self.round_trips.between(a, b)?))
            })
    }

    fn rtt_to_replica(&self, site: &str, id: NodeId) -> Duration {
        let time = self.round_trips.between(site, self.site(id));
        time.expect("each pair in use has a round trip")
    }

    /// Returns the replica that all clients talk to, and their round trip to it. Clients at a site
    /// take the leader or else the nearest replica. In a tie, their own site wins, and then the
    /// leader. None if the clients spread over the replicas.
    pub fn entry(&self, targets: Targets) -> Option<(NodeId, Duration)> {
        let client_rtt = |id| {
            self.clients
                .map_or(Duration::ZERO, |site| self.rtt_to_replica(site, id))
        };
        let id = match (targets, self.clients) {
            (Targets::Leader, _) => self.leader,
            (_, Some(site)) => self
                .ids()
                .min_by_key(|&id| (client_rtt(id), self.site(id) != site, id != self.leader))?,
            (_, None) => return None,
        };
        Some((id, client_rtt(id)))
    }

    /// Returns the delays of single links and the slow disk that the replicas must simulate.
    pub fn uneven(&self) -> Uneven {
        Uneven {
            round_trips: self.links().filter(|(_, time)| !time.is_zero()).collect(),
            slow_disk: self.slow_disk,
        }
    }
}
