//! Simulated network and disk conditions, slower than the machine's own, so that results can stand
//! for other deployments.

use std::num::NonZeroU64;
use std::time::Duration;

use strum::{Display, EnumString, IntoStaticStr, VariantNames};
use telegraft_types::{Conditions as ClusterConditions, Network};

use super::document::{Invalid, Item, Table};
use super::{Overrides, SuiteError, sweep};
use crate::settings::sites::WORLD;
use crate::settings::{Added, Setting, check_delays};
use crate::systems::System;
use crate::workload::names::UnknownName;

/// The simulated network and disk conditions of a suite's systems and clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Conditions {
    /// The network between the replicas, and their disks.
    pub cluster: ClusterConditions,
    /// The added RTT between a client and a replica.
    pub client_rtt: Duration,
}

/// A named preset for the network between the replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString, IntoStaticStr, VariantNames)]
#[strum(
    serialize_all = "kebab-case",
    parse_err_ty = UnknownName,
    parse_err_fn = UnknownName::among::<Distance>
)]
pub enum Distance {
    /// Replicas in one rack.
    Rack,
    /// Replicas in the data centres of one region.
    Region,
    /// Replicas in several regions of a continent.
    Continent,
}

impl Distance {
    /// Every distance.
    pub const ALL: [Distance; 3] = [Distance::Rack, Distance::Region, Distance::Continent];

    /// Returns its name in files and on the command line.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns a typical network over this distance.
    pub fn network(self) -> Network {
        let (round_trip_us, jitter_us) = match self {
            Distance::Rack => (100, 10),
            Distance::Region => (1_000, 100),
            Distance::Continent => (30_000, 1_000),
        };
        Network {
            round_trip: Duration::from_micros(round_trip_us),
            jitter: Duration::from_micros(jitter_us),
            bytes_per_s: None,
        }
    }
}

/// Conditions that replace those of a suite. `None` keeps what the suite says.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ConditionOverrides {
    /// A preset for the network between replicas. `rtt`, `jitter` and `bandwidth` override it.
    pub network: Option<Distance>,
    /// The time of a round trip between replicas.
    pub rtt: Option<Duration>,
    /// The largest random delay of a message between replicas.
    pub jitter: Option<Duration>,
    /// Bytes per second of each connection between replicas.
    pub bandwidth: Option<NonZeroU64>,
    /// The shortest time of an fsync.
    pub sync_time: Option<Duration>,
    /// The time of a round trip between clients and replicas.
    pub client_rtt: Option<Duration>,
}

impl ConditionOverrides {
    /// Returns `conditions` with the replacements.
    pub fn applied_to(&self, conditions: Conditions) -> Conditions {
        let network = match self.network {
            Some(distance) => distance.network(),
            None => conditions.cluster.network,
        };
        Conditions {
            cluster: ClusterConditions {
                network: Network {
                    round_trip: self.rtt.unwrap_or(network.round_trip),
                    jitter: self.jitter.unwrap_or(network.jitter),
                    bytes_per_s: self.bandwidth.or(network.bytes_per_s),
                },
                sync_time: self.sync_time.unwrap_or(conditions.cluster.sync_time),
            },
            client_rtt: self.client_rtt.unwrap_or(conditions.client_rtt),
        }
    }
}

/// Checks that the conditions suit the election timeout.
pub(super) fn check(
    conditions: &Conditions,
    settings: &Added,
    systems: &[System],
) -> Result<(), SuiteError> {
    let timeout = settings.election_timeout().unwrap_or_default();
    check_delays(&conditions.cluster, timeout).map_err(|mut why| {
        why.systems = systems.to_vec();
        SuiteError::Override(why.to_string())
    })
}

const NETWORK_EXAMPLE: &str =
    "a preset, such as \"region\", or a table, such as { rtt = \"10ms\", jitter = \"1ms\" }";

/// The settings in the table `network`.
const NETWORK: [Setting; 3] = [Setting::Rtt, Setting::Jitter, Setting::Bandwidth];

/// Reads the `network` of a suite or a part, and applies `unswept`, the settings that have only one
/// value. All other conditions come from `inherited`.
pub(super) fn read(
    table: &Table<'_>,
    unswept: &Overrides,
    mut inherited: Conditions,
) -> Result<Conditions, Invalid> {
    if let Some(network) = table.read("network", read_network)? {
        inherited.cluster.network = network;
    }
    Ok(unswept.conditions.applied_to(inherited))
}

fn read_network(item: &Item<'_>) -> Result<Network, Invalid> {
    if item.as_text().is_some() {
        let names = [Distance::VARIANTS, &[WORLD][..]].concat();
        let distance = item.name_among("distance", &names)?.parse::<Distance>();
        // `world` has a round trip for each pair of sites, which `sweep.rs` sets. So it adds no
        // common delay here.
        return Ok(distance.map_or(Network::default(), Distance::network));
    }
    let table = item.table(NETWORK_EXAMPLE)?;
    table.allow_only(&NETWORK.map(Setting::key))?;
    let mut overrides = Overrides::default();
    for setting in NETWORK {
        if let Some(item) = table.get(setting.key()) {
            overrides.set(setting, &[sweep::read_value(setting, &item)?]);
        }
    }
    let conditions = overrides.conditions.applied_to(Conditions::default());
    Ok(conditions.cluster.network)
}
