//! Runs each replica in its own network namespace, with real interfaces and with links that the
//! kernel cuts.
//!
//! ```text
//! launcher's namespace          hub                       one for each replica
//!   tg<pid>n<k> .254 ─────────── host ─┐
//!                                   bridge ── r1 ───────── eth0 .1
//!                                      └───── r2 ───────── eth0 .2
//! ```
//!
//! The bridge has its own namespace, so that the launcher's firewall has no effect on traffic
//! between replicas. All names contain the launcher's process id, so that a later launcher can
//! remove what a killed one has left behind.

mod filter;
mod neighbours;
mod subnet;
mod tools;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use telegraft_cluster::raft::NodeId;
use telegraft_proxies::{LinkCut, LinkFault};
use telegraft_types::LinkCounts;

use super::layout::Addresses;
use super::ports::{DEFAULT_BASE_PORT, PEER_PORT_OFFSET};
use super::{LocalError, process};
use subnet::Subnet;
pub use tools::ToolError;
use tools::ip;

/// The prefix of our namespaces' names. The launcher's process id follows.
const PREFIX: &str = "telegraft-";
/// The client port of all replicas. In a namespace every port is free.
const PORT: u16 = DEFAULT_BASE_PORT + 1;

/// The number of networks that this process has created.
static MADE: AtomicU32 = AtomicU32::new(0);

/// Checks whether this process can create network namespaces.
///
/// # Errors
/// If it is not root, or if `ip` fails.
pub fn can_use_namespaces() -> Result<(), LocalError> {
    if !rustix::process::geteuid().is_root() {
        return Err(LocalError::unavailable(
            "network namespaces need root rights",
        ));
    }
    let made = in_probe(|probe| {
        ip(&format!("-n {probe} link add bridge type bridge"))?;
        ip(&format!(
            "-n {probe} link add one type veth peer name other"
        ))
    });
    made.map_err(LocalError::tool("make network namespaces"))
}

/// Checks whether this process can cut links between network namespaces with nftables, which counts
/// the packets that a cut stops. Without nftables, links can only be cut silently, and nothing is
/// counted.
///
/// # Errors
/// If `nft` is missing or fails.
pub fn can_count_cuts() -> Result<(), ToolError> {
    in_probe(filter::make)
}

/// Runs `work` in a temporary namespace.
fn in_probe(work: impl FnOnce(&str) -> Result<(), ToolError>) -> Result<(), ToolError> {
    let number = MADE.fetch_add(1, Ordering::Relaxed);
    let probe = format!("{PREFIX}{}-{number}-probe", std::process::id());
    let done = ip(&format!("netns add {probe}")).and_then(|()| work(&probe));
    // The namespace may not exist.
    let _ = ip(&format!("netns del {probe}"));
    done
}

/// The namespaces of a cluster. Dropping this removes them.
#[derive(Debug)]
pub(super) struct Network {
    number: u32,
    subnet: Subnet,
    replicas: Vec<NodeId>,
    cuts: BTreeMap<(NodeId, NodeId), LinkCut>,
    /// Why nftables cannot make the cuts, if it cannot.
    without_nft: Option<Arc<ToolError>>,
}

impl Network {
    /// Creates namespaces for `replicas` replicas, at the `known` addresses or in the first free
    /// subnet.
    pub(super) fn lease(
        known: Option<Vec<Addresses>>,
        replicas: usize,
    ) -> Result<(Self, Vec<Addresses>), LocalError> {
        can_use_namespaces()?;
        remove_stale();
        let subnet = match &known {
            Some(known) => Subnet::take_again(known)?,
            None => Subnet::take(replicas)?,
        };
        let addresses = known.unwrap_or_else(|| {
            let addresses = (1..).take(replicas).map(|id| addresses(&subnet, id));
            addresses.collect()
        });
        let mut network = Network {
            number: MADE.fetch_add(1, Ordering::Relaxed),
            subnet,
            replicas: (1..).take(replicas).collect(),
            cuts: BTreeMap::new(),
            without_nft: None,
        };
        // If this fails, dropping `network` removes what exists so far.
        network
            .make()
            .map_err(LocalError::tool("make the network"))?;
        let mut namespaces = network.replicas.iter().map(|id| network.namespace(*id));
        network.without_nft = namespaces
            .try_for_each(|name| filter::make(&name))
            .err()
            .map(Arc::new);
        Ok((network, addresses))
    }

    /// Builds a command that runs `program` in a replica's namespace. `ip` replaces itself with the
    /// program, so the started process is the program's.
    pub(super) fn command_inside(&self, id: NodeId, program: &Path) -> Command {
        let mut command = Command::new(tools::IP);
        command.args(["netns", "exec", &self.namespace(id)]);
        command.arg(program);
        command
    }

    /// Cuts or mends a link. In a silent cut, everything that `from` sends to `to` vanishes, including
    /// acknowledgements, so `to`'s own connections to `from` hang too. With [`LinkCut::Reset`], these packets are
    /// answered with resets.
    pub(super) fn set_link(
        &mut self,
        from: NodeId,
        to: NodeId,
        fault: LinkFault,
    ) -> Result<(), LocalError> {
        let cut_only = LinkFault {
            cut: fault.cut,
            ..LinkFault::default()
        };
        if fault != cut_only {
            let text = "links between network namespaces can only be cut";
            return Err(LocalError::invalid(text));
        }
        let before = self.cuts.get(&(from, to)).copied();
        if before == fault.cut {
            return Ok(());
        }
        self.record(from, to, fault.cut);
        self.change(from, to, before, fault.cut).map_err(|error| {
            self.record(from, to, before);
            LocalError::tool(format!("set the link from {from} to {to}"))(error)
        })
    }

    fn record(&mut self, from: NodeId, to: NodeId, cut: Option<LinkCut>) {
        match cut {
            Some(cut) => self.cuts.insert((from, to), cut),
            None => self.cuts.remove(&(from, to)),
        };
    }

    fn change(
        &self,
        from: NodeId,
        to: NodeId,
        before: Option<LinkCut>,
        now: Option<LinkCut>,
    ) -> Result<(), ToolError> {
        if let Some(why) = &self.without_nft {
            let (namespace, to) = (self.namespace(from), self.subnet.replica(to));
            return match now {
                Some(LinkCut::Silent) => neighbours::drop_packets(&namespace, to),
                Some(LinkCut::Reset) => Err(ToolError::NoResets(Arc::clone(why))),
                None => neighbours::pass_packets(&namespace, to),
            };
        }
        for cut in [before, now].into_iter().flatten() {
            self.update_filter(match cut {
                LinkCut::Silent => to,
                LinkCut::Reset => from,
            })?;
        }
        Ok(())
    }

    /// Updates a replica's filter rules to match the cuts.
    fn update_filter(&self, id: NodeId) -> Result<(), ToolError> {
        let cuts = || self.cuts.iter();
        let vanishes = cuts().filter(|((_, to), cut)| *to == id && **cut == LinkCut::Silent);
        let refused = cuts().filter(|((from, _), cut)| *from == id && **cut == LinkCut::Reset);
        let vanishes: Vec<_> = vanishes
            .map(|((from, _), _)| self.subnet.replica(*from))
            .collect();
        let refused: Vec<_> = refused
            .map(|((_, to), _)| self.subnet.replica(*to))
            .collect();
        filter::set(&self.namespace(id), &vanishes, &refused)
    }

    /// Whether the packets that cuts stop are counted.
    pub(super) fn counts_cuts(&self) -> bool {
        self.without_nft.is_none()
    }

    /// The number of packets that cuts have stopped so far, or zeros if nothing counts them.
    pub(super) fn counts(&self) -> Result<LinkCounts, LocalError> {
        let mut counts = LinkCounts::default();
        if !self.counts_cuts() {
            return Ok(counts);
        }
        for id in &self.replicas {
            let stopped = filter::read(&self.namespace(*id)).map_err(LocalError::tool(format!(
                "count what replica {id}'s cuts stop"
            )))?;
            counts.dropped_by_cuts += stopped.vanished;
            counts.broken += stopped.refused;
        }
        Ok(counts)
    }

    /// Mends all links. If some cannot be mended, it mends the others and returns the first error.
    pub(super) fn clear_links(&mut self) -> Result<(), LocalError> {
        let cut: Vec<_> = self.cuts.keys().copied().collect();
        let mended = cut
            .into_iter()
            .map(|(from, to)| self.set_link(from, to, LinkFault::default()));
        mended.fold(Ok(()), Result::and)
    }

    fn make(&self) -> Result<(), ToolError> {
        let (hub, host) = (self.hub(), self.host());
        let prefix = Subnet::PREFIX_BITS;
        ip(&format!("netns add {hub}"))?;
        ip(&format!("-n {hub} link add bridge type bridge"))?;
        ip(&format!("-n {hub} link set bridge up"))?;
        ip(&format!(
            "link add {host} type veth peer name host netns {hub}"
        ))?;
        ip(&format!("-n {hub} link set host master bridge up"))?;
        let address = format!("{}/{prefix}", self.subnet.launcher());
        ip(&format!("address add {address} dev {host}"))?;
        ip(&format!("link set {host} up"))?;
        for id in &self.replicas {
            let (namespace, port) = (self.namespace(*id), format!("r{id}"));
            ip(&format!("netns add {namespace}"))?;
            ip(&format!(
                "-n {hub} link add {port} type veth peer name eth0 netns {namespace}"
            ))?;
            ip(&format!("-n {hub} link set {port} master bridge up"))?;
            let address = format!("{}/{prefix}", self.subnet.replica(*id));
            ip(&format!("-n {namespace} address add {address} dev eth0"))?;
            ip(&format!("-n {namespace} link set lo up"))?;
            ip(&format!("-n {namespace} link set eth0 up"))?;
        }
        Ok(())
    }

    fn hub(&self) -> String {
        format!("{PREFIX}{}-{}-hub", std::process::id(), self.number)
    }

    fn namespace(&self, id: NodeId) -> String {
        format!("{PREFIX}{}-{}-{id}", std::process::id(), self.number)
    }

    fn host(&self) -> String {
        host(std::process::id(), self.number)
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        // Deleting one end of a pair removes the other, and deleting a namespace removes its
        // contents. Errors are ignored: most likely the item was never created.
        let _ = ip(&format!("link del {}", self.host()));
        for id in &self.replicas {
            let _ = ip(&format!("netns del {}", self.namespace(*id)));
        }
        let _ = ip(&format!("netns del {}", self.hub()));
    }
}

/// The addresses of a replica.
fn addresses(subnet: &Subnet, id: NodeId) -> Addresses {
    let address: Ipv4Addr = subnet.replica(id);
    Addresses {
        listen: SocketAddr::from((address, PORT)),
        peer_listen: SocketAddr::from((address, PORT + PEER_PORT_OFFSET)),
    }
}

/// Removes the namespaces and interfaces of launchers that have ended.
fn remove_stale() {
    let Ok(list) = tools::read("netns list") else {
        return;
    };
    let names = list.lines().filter_map(|line| line.split(' ').next());
    for name in names {
        let Some(Name { launcher, number }) = Name::parse(name) else {
            continue;
        };
        if process::is_gone(launcher) {
            // Deleting the hub removes this interface too, but only after a delay, during which its route still
            // occupies the subnet.
            let _ = ip(&format!("link del {}", host(launcher, number)));
            let _ = ip(&format!("netns del {name}"));
        }
    }
}

/// The name of the launcher's interface. Linux allows 15 characters.
fn host(launcher: u32, number: u32) -> String {
    format!("tg{launcher}n{number}")
}

/// The parts of a namespace's name that identify its network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Name {
    launcher: u32,
    number: u32,
}

impl Name {
    fn parse(name: &str) -> Option<Name> {
        let mut parts = name.strip_prefix(PREFIX)?.split('-');
        let (launcher, number) = (parts.next()?, parts.next()?);
        let owner = parts.next()?;
        (!owner.is_empty() && parts.next().is_none()).then_some(Name {
            launcher: launcher.parse().ok()?,
            number: number.parse().ok()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_namespace_name_identifies_its_launcher() {
        let ours = Name {
            launcher: 17,
            number: 4,
        };
        assert_eq!(Name::parse("telegraft-17-4-hub"), Some(ours));
        assert_eq!(Name::parse("telegraft-17-4-3"), Some(ours));
        assert_eq!(Name::parse("telegraft-x-0-1"), None);
        assert_eq!(Name::parse("telegraft-17-4"), None);
        assert_eq!(Name::parse("telegraft-17-4-3-1"), None);
        assert_eq!(Name::parse("another-17-4-3"), None);
    }

    #[test]
    fn the_longest_interface_name_fits_the_kernels_limit() {
        // The largest process id, and more networks than one process creates.
        assert!(host(1 << 22, 99_999).len() <= 15);
    }
}
