//! Assigns addresses to the replicas.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use telegraft_cluster::raft::NodeId;
use telegraft_proxies::Route;

use super::layout::{self, Addresses, KnownReplicas};
use super::namespaces::Network;
use super::ports::{self, LOOPBACK, PEER_PORT_OFFSET, PortLease, PortPair};
use super::restart::{self, Listing, Plan};
use super::{Links, LocalError, LocalOptions, System};

/// The addresses of a replica. They are reserved as long as the cluster exists, even while the
/// replica is down.
#[derive(Debug)]
pub(super) struct Reservation {
    /// The address for clients.
    pub(super) listen: SocketAddr,
    /// The address that its peers use: its own, or that of its proxy.
    pub(super) peer: SocketAddr,
    /// The address on which the replica listens for its peers.
    pub(super) peer_listen: SocketAddr,
    _leases: Vec<PortLease>,
}

impl Reservation {
    fn of_pair(pair: PortPair, behind_proxy: Option<PortLease>) -> Self {
        let peer = pair.peer_listen.address();
        Reservation {
            listen: pair.listen.address(),
            peer,
            peer_listen: behind_proxy.as_ref().map_or(peer, PortLease::address),
            _leases: [pair.listen, pair.peer_listen]
                .into_iter()
                .chain(behind_proxy)
                .collect(),
        }
    }

    /// The route from the proxy to the replica.
    pub(super) fn route(&self, id: NodeId) -> Route {
        Route {
            id,
            proxy: self.peer,
            replica: self.peer_listen,
        }
    }

    pub(super) fn addresses(&self) -> Addresses {
        Addresses {
            listen: self.listen,
            peer_listen: self.peer,
        }
    }
}

type Reservations = BTreeMap<NodeId, Reservation>;

/// The addresses of a cluster.
#[derive(Debug)]
pub(super) struct Assigned {
    /// The reserved addresses of the replicas to start.
    pub(super) reservations: Vec<(NodeId, Reservation)>,
    pub(super) network: Option<Network>,
    /// What `cluster.json` records, with the corrections of the `plan`.
    pub(super) known: KnownReplicas,
    /// Whether `known` differs from the file.
    pub(super) is_corrected: bool,
    /// Only a restart with [`LocalOptions::needs_only_majority`] has a plan.
    pub(super) plan: Option<Plan>,
}

impl Assigned {
    /// The addresses of a cluster without `cluster.json`.
    fn fresh(options: &LocalOptions, replicas: usize) -> Result<Self, LocalError> {
        let (reservations, network) = reserve(options, None, replicas)?;
        Ok(Assigned {
            reservations: (1..).zip(reservations).collect(),
            network,
            known: KnownReplicas::default(),
            is_corrected: false,
            plan: None,
        })
    }
}

/// Finds addresses for all replicas: those that `cluster.json` records, or new ones, which it then
/// records. With [`Links::Namespaces`], also creates the network.
pub(super) fn assign(options: &LocalOptions) -> Result<Assigned, LocalError> {
    if options.program.is_some() {
        return Assigned::fresh(options, options.replicas);
    }
    if options.system == System::Null {
        if options.links != Links::Direct {
            return Err(LocalError::invalid(
                "the null system has no links between replicas",
            ));
        }
        return Assigned::fresh(options, 1);
    }
    let dir = &options.data_dir;
    let known = layout::load(dir, options.replicas)?;
    if let Some(known) = &known {
        let in_namespaces = options.links == Links::Namespaces;
        let founders = &known.founders;
        if founders
            .iter()
            .any(|founder| founder.peer_listen.ip().is_loopback() == in_namespaces)
        {
            return Err(LocalError::invalid(format!(
                "{} belongs to a cluster {} network namespaces, and its logs hold the addresses: \
                 start it that way again, or use another directory",
                layout::path(dir).display(),
                if in_namespaces { "without" } else { "in" },
            )));
        }
    }
    if options.links == Links::Namespaces
        && known.as_ref().is_some_and(|known| !known.joined.is_empty())
    {
        return Err(LocalError::invalid(format!(
            "replicas have joined the cluster of {}, and network namespaces do not reach them",
            layout::path(dir).display()
        )));
    }
    if options.needs_only_majority {
        return assign_by_plan(options, known.as_ref());
    }
    let founders = known.as_ref().map(|known| known.founders.clone());
    let (reservations, network) = reserve(options, founders, options.replicas)?;
    let mut reservations: Reservations = (1..).zip(reservations).collect();
    let known = match known {
        Some(known) => {
            reservations.retain(|id, _| !known.removed.contains(id));
            reservations.extend(reserve_recorded(options, known.joined.clone())?);
            known
        }
        None => {
            let known = KnownReplicas {
                founders: reservations.values().map(Reservation::addresses).collect(),
                ..KnownReplicas::default()
            };
            layout::store(dir, &known)?;
            known
        }
    };
    Ok(Assigned {
        reservations: reservations.into_iter().collect(),
        network,
        known,
        is_corrected: false,
        plan: None,
    })
}

/// Finds addresses for the replicas that the directories call for. Writes nothing.
fn assign_by_plan(
    options: &LocalOptions,
    recorded: Option<&KnownReplicas>,
) -> Result<Assigned, LocalError> {
    let mut known = recorded.cloned().unwrap_or_default();
    // Reserve these first. If the cluster runs already, that fails before its changing logs are read.
    let founders = (1..).zip(known.founders.iter().copied());
    let founders = founders.filter(|(id, _)| !known.removed.contains(id));
    let mut reservations = reserve_recorded(options, founders.collect())?;

    let listing = Listing::new(recorded, options.replicas);
    let plan = restart::plan(&options.data_dir, listing)?;
    for id in &plan.removed {
        known.retire(*id);
        reservations.remove(id);
    }
    reservations.extend(reserve_recorded(options, known.joined.clone())?);
    let logged = reserve_logged(options, &plan.logged_addresses)?;
    if recorded.is_none() {
        // The file needs addresses for all founders, even for those that do not start.
        let (spare, _) = reserve(options, None, options.replicas)?;
        known.founders = spare.iter().map(Reservation::addresses).collect();
        known.removed.extend(1..=options.replicas as NodeId);
        known.removed.extend(&plan.started);
    }
    for (id, reservation) in logged {
        known.admit(id, reservation.addresses());
        reservations.insert(id, reservation);
    }
    if !plan.started.iter().any(|id| reservations.contains_key(id)) {
        return Err(LocalError::unavailable(
            "no member can start, because none has its peer address: stop the programs that use \
                 those ports",
        ));
    }
    Ok(Assigned {
        reservations: reservations.into_iter().collect(),
        network: None,
        is_corrected: recorded != Some(&known),
        known,
        plan: Some(plan),
    })
}

/// Reserves addresses that `cluster.json` records.
fn reserve_recorded(
    options: &LocalOptions,
    recorded: BTreeMap<NodeId, Addresses>,
) -> Result<Reservations, LocalError> {
    let pairs = take_known(options, recorded.iter().map(|(id, known)| (*id, known)))?;
    Ok(recorded
        .into_keys()
        .zip(from_pairs(options, pairs)?)
        .collect())
}

/// Reserves the `logged` peer addresses of replicas that `cluster.json` has no addresses for, and
/// addresses for their clients. Leaves out a replica whose address is unavailable, because the
/// others may be a majority.
fn reserve_logged(
    options: &LocalOptions,
    logged: &BTreeMap<NodeId, String>,
) -> Result<Reservations, LocalError> {
    let mut peer_leases = BTreeMap::new();
    for (id, address) in logged {
        let lease = match address.parse::<SocketAddr>() {
            Ok(address) if address.ip() == LOOPBACK => PortLease::take(LOOPBACK, address.port())?,
            _ => None,
        };
        if let Some(lease) = lease {
            peer_leases.insert(*id, lease);
        } else {
            telegraft_types::say!(
                "⚠ Replica {id} is a member, but does not start: its peer address {address} is \
                 taken, or is not an address of this machine's loopback interface."
            );
        }
    }
    let ids: Vec<NodeId> = peer_leases.keys().copied().collect();
    let mut pairs = Vec::new();
    for peer_listen in peer_leases.into_values() {
        let listen = take_client_port(options, &peer_listen)?;
        pairs.push(PortPair {
            listen,
            peer_listen,
        });
    }
    Ok(ids.into_iter().zip(from_pairs(options, pairs)?).collect())
}

/// Reserves the port for clients that goes with a peer port, so that a founder keeps its URL. If that
/// is taken, reserves a free one.
fn take_client_port(options: &LocalOptions, peer: &PortLease) -> Result<PortLease, LocalError> {
    if let Some(port @ 1..) = peer.address().port().checked_sub(PEER_PORT_OFFSET)
        && let Some(lease) = PortLease::take(LOOPBACK, port)?
    {
        return Ok(lease);
    }
    let mut pairs = ports::take_pairs(LOOPBACK, options.base_port, 1)?;
    Ok(pairs.pop().expect("one was asked for").listen)
}

/// Reserves the addresses of the `founders`, or new addresses for this number of `replicas`.
fn reserve(
    options: &LocalOptions,
    founders: Option<Vec<Addresses>>,
    replicas: usize,
) -> Result<(Vec<Reservation>, Option<Network>), LocalError> {
    if options.links == Links::Namespaces {
        let (network, addresses) = Network::lease(founders, replicas)?;
        let reservations = addresses.into_iter().map(|addresses| Reservation {
            listen: addresses.listen,
            peer: addresses.peer_listen,
            peer_listen: addresses.peer_listen,
            _leases: Vec::new(),
        });
        Ok((reservations.collect(), Some(network)))
    } else {
        let pairs = match founders {
            Some(founders) => take_known(options, (1..).zip(&founders))?,
            None => ports::take_pairs(LOOPBACK, options.base_port, replicas)?,
        };
        Ok((from_pairs(options, pairs)?, None))
    }
}

/// Reserves new addresses at `ip` for the replicas with these `ids`.
pub(super) fn assign_at(
    options: &LocalOptions,
    ip: IpAddr,
    ids: &[NodeId],
) -> Result<Assigned, LocalError> {
    let pairs = ports::take_pairs(ip, options.base_port, ids.len())?;
    Ok(Assigned {
        reservations: ids
            .iter()
            .copied()
            .zip(from_pairs(options, pairs)?)
            .collect(),
        network: None,
        known: KnownReplicas::default(),
        is_corrected: false,
        plan: None,
    })
}

/// Adds the ports of replicas behind proxies, if the cluster has proxies.
pub(super) fn from_pairs(
    options: &LocalOptions,
    pairs: Vec<PortPair>,
) -> Result<Vec<Reservation>, LocalError> {
    let behind_proxies = match options.links {
        Links::Faulty { .. } => ports::take_inner(options.base_port, pairs.len())?,
        Links::Direct | Links::Namespaces => Vec::new(),
    };
    let mut behind_proxies = behind_proxies.into_iter();
    let reservation = |pair| Reservation::of_pair(pair, behind_proxies.next());
    Ok(pairs.into_iter().map(reservation).collect())
}

fn take_known<'a>(
    options: &LocalOptions,
    known: impl Iterator<Item = (NodeId, &'a Addresses)>,
) -> Result<Vec<PortPair>, LocalError> {
    let take = |(id, known): (NodeId, &Addresses)| {
        ports::take_exactly(known.listen, known.peer_listen).map_err(|taken| {
            LocalError::unavailable(format!(
                "replica {id} needs its address {taken} again (see {}), but that is taken: by this \
                 cluster, which already runs, by another cluster or by another program",
                layout::path(&options.data_dir).display()
            ))
        })
    };
    known.map(take).collect()
}
