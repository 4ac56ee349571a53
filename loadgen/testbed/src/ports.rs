//! Reserves ports for replicas, so that no two clusters on this machine use the same one.
//!
//! Each port has a lock, which the cluster holds as long as it exists. So two launchers never
//! choose the same port, even before a replica listens on it.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::ops::RangeInclusive;
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::{LocalError, MachineLock};

pub(super) const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
/// The port at which the search begins by default.
pub(super) const DEFAULT_BASE_PORT: u16 = 8350;
/// The distance between a replica's HTTP port and its peer port, so that 8351 and 9351 are easy to
/// tell apart.
pub(super) const PEER_PORT_OFFSET: u16 = 1000;
/// The number of ports that are tried for replicas behind proxies.
const INNER_PORTS: u16 = 4000;
/// How long a released port may seem taken. A child that another thread has just forked has copies of this process's sockets,
/// until it starts its program.
const RELEASE: Duration = Duration::from_millis(500);

/// A reserved port. Dropping it releases the port.
#[derive(Debug)]
pub(super) struct PortLease {
    address: SocketAddr,
    _lock: MachineLock,
}

impl PortLease {
    /// Reserves `port`, unless another cluster holds it or a program listens on it at `ip`.
    pub(super) fn take(ip: IpAddr, port: u16) -> Result<Option<PortLease>, LocalError> {
        let locked = MachineLock::try_take(&format!("telegraft-port-{port}"))
            .map_err(LocalError::io(format!("lock port {port}")))?;
        let Some(lock) = locked else {
            return Ok(None);
        };
        let lease = PortLease {
            address: SocketAddr::new(ip, port),
            _lock: lock,
        };
        Ok(TcpListener::bind(lease.address()).is_ok().then_some(lease))
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }
}

/// The ports of one replica.
#[derive(Debug)]
pub(super) struct PortPair {
    pub(super) listen: PortLease,
    pub(super) peer_listen: PortLease,
}

/// Reserves the first `count` free pairs of ports above `base`, those with the lowest [`CollisionRisk`] first.
pub(super) fn take_pairs(
    ip: IpAddr,
    base: Option<u16>,
    count: usize,
) -> Result<Vec<PortPair>, LocalError> {
    let base = base.unwrap_or(DEFAULT_BASE_PORT);
    let mut pairs = Vec::with_capacity(count);
    for (port, peer_port) in candidate_pairs(base, &OutgoingPorts::of_system()) {
        if pairs.len() == count {
            break;
        }
        let Some(listen) = PortLease::take(ip, port)? else {
            continue;
        };
        let Some(peer_listen) = PortLease::take(ip, peer_port)? else {
            continue;
        };
        pairs.push(PortPair {
            listen,
            peer_listen,
        });
    }
    if pairs.len() < count {
        return Err(LocalError::unavailable(format!(
            "too few ports above {base} are free at {ip}: each replica needs a port p and the port \
             p + {PEER_PORT_OFFSET}, and only {} of {count} got them. Choose another base port",
            pairs.len()
        )));
    }
    Ok(pairs)
}

/// Returns the HTTP ports above `base` with their peer ports, in the order in which they are tried.
fn candidate_pairs(base: u16, outgoing: &OutgoingPorts) -> Vec<(u16, u16)> {
    // HTTP ports must stay below the first peer port.
    let ports = (1..PEER_PORT_OFFSET).map_while(|offset| base.checked_add(offset));
    let mut pairs: Vec<(u16, u16)> = ports
        .map_while(|port| Some((port, port.checked_add(PEER_PORT_OFFSET)?)))
        .collect();
    pairs.sort_by_key(|(port, peer_port)| outgoing.risk(*port).max(outgoing.risk(*peer_port)));
    pairs
}

/// Reserves `count` ports for replicas behind proxies. The search begins above the peer ports of
/// clusters that use the same `base`.
pub(super) fn take_inner(base: Option<u16>, count: usize) -> Result<Vec<PortLease>, LocalError> {
    let base = base.unwrap_or(DEFAULT_BASE_PORT);
    let first = base.saturating_add(2 * PEER_PORT_OFFSET);
    let mut leases = Vec::with_capacity(count);
    let outgoing = OutgoingPorts::of_system();
    let mut ports: Vec<u16> = (first..=u16::MAX).take(usize::from(INNER_PORTS)).collect();
    ports.sort_by_key(|port| outgoing.risk(*port));
    for port in ports {
        if leases.len() == count {
            break;
        }
        leases.extend(PortLease::take(LOOPBACK, port)?);
    }
    if leases.len() == count {
        return Ok(leases);
    }
    Err(LocalError::unavailable(format!(
        "no {count} free ports for replicas behind proxies among the {INNER_PORTS} from {first}"
    )))
}

/// Reserves the ports of exactly these two addresses. Returns the address that is taken, if one is.
pub(super) fn take_exactly(
    listen: SocketAddr,
    peer_listen: SocketAddr,
) -> Result<PortPair, SocketAddr> {
    let until = Instant::now() + RELEASE;
    let take = |address: SocketAddr| loop {
        match PortLease::take(LOOPBACK, address.port()) {
            Ok(None) if Instant::now() < until => sleep(RELEASE / 50),
            taken => break taken.ok().flatten(),
        }
    };
    Ok(PortPair {
        listen: take(listen).ok_or(listen)?,
        peer_listen: take(peer_listen).ok_or(peer_listen)?,
    })
}

/// The ports that the system gives to outgoing connections; none if they are unknown.
struct OutgoingPorts(Option<RangeInclusive<u16>>);

/// How likely an outgoing connection takes a port while its replica is down.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum CollisionRisk {
    Never,
    /// Linux takes every second port of the range first, and the others only when these are used up.
    Rare,
    Usual,
}

impl OutgoingPorts {
    fn of_system() -> Self {
        let text = fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap_or_default();
        let mut bounds = text.split_whitespace().map_while(|word| word.parse().ok());
        let bounds = bounds.next().zip(bounds.next());
        OutgoingPorts(bounds.map(|(low, high)| low..=high))
    }

    fn risk(&self, port: u16) -> CollisionRisk {
        match self.0.as_ref().filter(|range| range.contains(&port)) {
            None => CollisionRisk::Never,
            Some(range) if (port - range.start()).is_multiple_of(2) => CollisionRisk::Usual,
            Some(_) => CollisionRisk::Rare,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn a_port_is_reserved_once_until_it_is_released() {
        let pairs = take_pairs(LOOPBACK, Some(21000), 3).expect("there are free ports");
        let ports: BTreeSet<u16> = pairs
            .iter()
            .flat_map(|pair| {
                [
                    pair.listen.address().port(),
                    pair.peer_listen.address().port(),
                ]
            })
            .collect();
        assert_eq!(ports.len(), 6);
        let more = take_pairs(LOOPBACK, Some(21000), 3).expect("there are more");
        for pair in &more {
            assert!(!ports.contains(&pair.listen.address().port()));
            assert!(!ports.contains(&pair.peer_listen.address().port()));
        }
        let (listen, peer) = (pairs[0].listen.address(), pairs[0].peer_listen.address());
        assert_eq!(
            take_exactly(listen, peer).expect_err("it is reserved"),
            listen
        );
        drop(pairs);
        take_exactly(listen, peer).expect("it was released");
    }

    #[test]
    fn a_port_with_a_listener_is_skipped() {
        let pairs = take_pairs(LOOPBACK, Some(23000), 1).expect("there are free ports");
        let taken = pairs[0].listen.address();
        drop(pairs);
        let _listener = TcpListener::bind(taken).expect("it was free");
        for pair in take_pairs(LOOPBACK, Some(23000), 2).expect("there are more") {
            assert_ne!(pair.listen.address(), taken);
        }
    }

    #[test]
    fn ports_of_outgoing_connections_are_tried_last() {
        for (range, first) in [
            (32768..=60999, [8351, 8352, 8353]),
            (1024..=8360, [8361, 8362, 8363]),
            (9353..=65535, [8351, 8352, 8354]),
            (1024..=65535, [8351, 8353, 8355]),
        ] {
            let pairs = candidate_pairs(8350, &OutgoingPorts(Some(range)));
            assert_eq!(pairs[..3], first.map(|port| (port, port + 1000)));
            assert_eq!(pairs.len(), 999);
        }
    }

    #[test]
    fn asking_for_more_ports_than_exist_is_an_error() {
        let error = take_pairs(LOOPBACK, Some(65000), 3).expect_err("66000 is not a port");
        assert!(error.to_string().contains("above 65000"), "{error}");
    }
}
