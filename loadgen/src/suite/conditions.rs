//! A slower network and disk than the machine has, so that results can be told for other places.

use std::num::NonZeroU64;
use std::ops::RangeInclusive;
use std::time::Duration;

use strum::{Display, EnumString, IntoStaticStr, VariantNames};
use telegraft_cluster::testbed::conditions::{
    Conditions as ClusterConditions, MAX_ROUND_TRIP, MAX_SYNC_TIME, MIN_BYTES_PER_S, Network,
};

use super::document::{Invalid, Item, Table};
use super::sweep;
use crate::workload::names::UnknownName;

/// What the systems and the clients of a suite pretend to have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Conditions {
    /// The network between the replicas, and their disks.
    pub cluster: ClusterConditions,
    /// The delay of a request and its answer together, between a client and a replica.
    pub client_rtt: Duration,
}

/// A network that has a name.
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
        let (round_trip, jitter) = match self {
            Distance::Rack => (100, 10),
            Distance::Region => (1_000, 100),
            Distance::Continent => (30_000, 1_000),
        };
        Network {
            round_trip: Duration::from_micros(round_trip),
            jitter: Duration::from_micros(jitter),
            bytes_per_s: None,
        }
    }
}

/// Conditions that replace those of a suite. `None` keeps what the suite says.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ConditionOverrides {
    /// The network between replicas as a whole. The next three change parts of it.
    pub network: Option<Distance>,
    /// The time of a round trip between replicas.
    pub rtt: Option<Duration>,
    /// The largest random delay of a message between replicas.
    pub jitter: Option<Duration>,
    /// Bytes a second of each connection between replicas.
    pub bandwidth: Option<NonZeroU64>,
    /// The shortest time of a sync to disk.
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

/// The bandwidth of a connection, in bytes a second. No machine's own network carries more than the highest one.
pub(super) const BANDWIDTH: RangeInclusive<usize> = MIN_BYTES_PER_S as usize..=4_000_000_000;

const NETWORK_EXAMPLE: &str =
    "a distance, as \"region\", or a table, as { rtt = \"10ms\", jitter = \"1ms\" }";

/// Reads the conditions of a suite or a part. What its table does not mention is that of `inherited`.
pub(super) fn read(table: &Table<'_>, inherited: Conditions) -> Result<Conditions, Invalid> {
    let network = table.read("network", network)?;
    let sync_time = sweep::single(table, "sync_time", |item| {
        item.duration(Duration::ZERO..=MAX_SYNC_TIME)
    })?;
    let client_rtt = table.read("client_rtt", round_trip)?;
    Ok(Conditions {
        cluster: ClusterConditions {
            network: network.unwrap_or(inherited.cluster.network),
            sync_time: sync_time.unwrap_or(inherited.cluster.sync_time),
        },
        client_rtt: client_rtt.unwrap_or(inherited.client_rtt),
    })
}

fn network(item: &Item<'_>) -> Result<Network, Invalid> {
    if item.as_text().is_some() {
        return Ok(item.name::<Distance>("distance")?.network());
    }
    let table = item.table(NETWORK_EXAMPLE)?;
    table.only(&["rtt", "jitter", "bandwidth"])?;
    let bandwidth = table.read("bandwidth", |item| item.bytes(BANDWIDTH, " bytes a second"))?;
    Ok(Network {
        round_trip: table.read("rtt", round_trip)?.unwrap_or_default(),
        jitter: table.read("jitter", round_trip)?.unwrap_or_default(),
        bytes_per_s: bandwidth.and_then(|rate| NonZeroU64::new(rate as u64)),
    })
}

fn round_trip(item: &Item<'_>) -> Result<Duration, Invalid> {
    item.duration(Duration::ZERO..=MAX_ROUND_TRIP)
}
