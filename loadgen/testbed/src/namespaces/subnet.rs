//! Finds a subnet that nothing else on this machine uses.

use std::net::{IpAddr, Ipv4Addr};

use telegraft_cluster::raft::NodeId;

use crate::layout::Addresses;
use crate::{LocalError, MachineLock};

use super::tools;

/// 198.18.0.0/15 is reserved for network benchmarks (RFC 2544, RFC 6890), so no real host has an
/// address in it.
const FIRST: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 0);
/// The number of /24 subnets in 198.18.0.0/15.
const SUBNETS: u32 = 512;
/// The last octet of the launcher's address. A replica's last octet is its id.
const LAUNCHER: u8 = 254;
/// Routes with a shorter prefix than this cover large parts of the internet. They do not show that
/// the subnet is in use.
const MIN_ROUTE_BITS: u32 = 8;

/// A reserved subnet. Dropping it releases the subnet.
#[derive(Debug)]
pub(super) struct Subnet {
    address: Ipv4Addr,
    _lock: MachineLock,
}

impl Subnet {
    /// The length of a subnet's prefix, in bits.
    pub(super) const PREFIX_BITS: u32 = 24;

    /// Reserves the first free subnet that has enough addresses for the replicas.
    pub(super) fn take(replicas: usize) -> Result<Subnet, LocalError> {
        if replicas >= usize::from(LAUNCHER) {
            let text = format!("a subnet does not have addresses for {replicas} replicas");
            return Err(LocalError::invalid(text));
        }
        let routes = routes()?;
        for number in 0..SUBNETS {
            let address = Ipv4Addr::from(u32::from(FIRST) + (number << (32 - Self::PREFIX_BITS)));
            if let Some(subnet) = Subnet::try_take(address, &routes)? {
                return Ok(subnet);
            }
        }
        let text = "no subnet of 198.18.0.0/15 is free for network namespaces";
        Err(LocalError::unavailable(text))
    }

    /// Reserves the subnet of a cluster that is started again.
    pub(super) fn take_again(known: &[Addresses]) -> Result<Subnet, LocalError> {
        let address = known.first().and_then(|first| match first.listen.ip() {
            IpAddr::V4(address) => {
                let [a, b, c, _] = address.octets();
                Some(Ipv4Addr::new(a, b, c, 0))
            }
            IpAddr::V6(_) => None,
        });
        let address = address.filter(|address| {
            (1..).zip(known).all(|(id, place)| {
                let expected = IpAddr::V4(numbered(*address, id));
                place.listen.ip() == expected && place.peer_listen.ip() == expected
            })
        });
        let Some(address) = address else {
            let text = "cluster.json has addresses that are not those of one subnet's replicas";
            return Err(LocalError::invalid(text));
        };
        Subnet::try_take(address, &routes()?)?.ok_or_else(|| {
            LocalError::unavailable(format!(
                "the cluster needs its subnet {address}/{} again, but that is taken: by this cluster, \
                 which already runs, by another cluster or by a route of this machine",
                Self::PREFIX_BITS
            ))
        })
    }

    fn try_take(
        address: Ipv4Addr,
        routes: &[(Ipv4Addr, u32)],
    ) -> Result<Option<Subnet>, LocalError> {
        if routes.iter().any(|route| overlaps(address, *route)) {
            return Ok(None);
        }
        let lock = MachineLock::try_take(&format!("telegraft-net-{address}"))
            .map_err(LocalError::io(format!("lock {address}")))?;
        Ok(lock.map(|lock| Subnet {
            address,
            _lock: lock,
        }))
    }

    /// The launcher's address.
    pub(super) fn launcher(&self) -> Ipv4Addr {
        numbered(self.address, NodeId::from(LAUNCHER))
    }

    /// A replica's address.
    pub(super) fn replica(&self, id: NodeId) -> Ipv4Addr {
        numbered(self.address, id)
    }
}

fn numbered(subnet: Ipv4Addr, number: NodeId) -> Ipv4Addr {
    let [a, b, c, _] = subnet.octets();
    let number = u8::try_from(number).expect("replicas have numbers below the launcher's");
    Ipv4Addr::new(a, b, c, number)
}

/// Whether a route leads to this subnet. Very general routes do not count.
fn overlaps(subnet: Ipv4Addr, (address, bits): (Ipv4Addr, u32)) -> bool {
    let shared = 32 - bits.min(Subnet::PREFIX_BITS);
    let same = u64::from(u32::from(subnet)) >> shared == u64::from(u32::from(address)) >> shared;
    bits >= MIN_ROUTE_BITS && same
}

/// The destinations of this machine's routes.
fn routes() -> Result<Vec<(Ipv4Addr, u32)>, LocalError> {
    let text = tools::read("-4 -oneline route show table all")
        .map_err(LocalError::tool("read the routes"))?;
    Ok(text.lines().filter_map(route).collect())
}

/// Parses the destination in a line of `ip route`. The route's kind may stand before it.
fn route(line: &str) -> Option<(Ipv4Addr, u32)> {
    line.split_whitespace().take(2).find_map(|word| {
        let (address, bits) = word.split_once('/').unwrap_or((word, "32"));
        Some((address.parse().ok()?, bits.parse().ok()?))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subnet_with_a_route_is_not_free() {
        let lines = [
            "default via 192.0.2.1 dev eth0",
            "198.18.4.0/22 dev tun0 proto kernel scope link src 198.18.4.1",
            "local 198.19.7.9 dev eth1 table local proto kernel scope host",
            "0.0.0.0/1 via 10.8.0.1 dev tun0",
            "broadcast 192.0.2.255 dev eth0 table local",
        ];
        let routes: Vec<_> = lines.into_iter().filter_map(route).collect();
        let is_free = |subnet: [u8; 4]| {
            let subnet = Ipv4Addr::from(subnet);
            !routes.iter().any(|route| overlaps(subnet, *route))
        };
        assert_eq!(routes.len(), 4, "{routes:?}");
        assert!(is_free([198, 18, 3, 0]));
        assert!(!is_free([198, 18, 4, 0]));
        assert!(!is_free([198, 18, 7, 0]));
        assert!(is_free([198, 18, 8, 0]));
        assert!(!is_free([198, 19, 7, 0]));
        assert!(!is_free([192, 0, 2, 0]));
    }
}
