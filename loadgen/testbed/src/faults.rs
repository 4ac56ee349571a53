//! Faults of links and disks, for clusters that were started with such links and disks.

use telegraft_cluster::raft::NodeId;
use telegraft_proxies::{FaultLinks, Hold, LinkFault};
use telegraft_types::LinkCounts;
use tokio::sync::watch;

use super::namespaces::Network;
use super::{LocalCluster, LocalError};

impl LocalCluster {
    /// Sets the fault of the link from one replica to another, which also affects open connections.
    /// In namespaces, links can only be cut ([`LinkCut`](super::LinkCut)), and this blocks the
    /// thread for some milliseconds.
    ///
    /// # Errors
    /// If there is no such link, if the fault's numbers are invalid, or if the cluster's links do
    /// not support the fault: direct links ([`Links::Direct`](super::Links::Direct)) support none,
    /// namespaces only cuts, and proxies that pass bytes no loss, duplication or reordering.
    pub fn set_link(
        &mut self,
        from: NodeId,
        to: NodeId,
        fault: LinkFault,
    ) -> Result<(), LocalError> {
        fault.check()?;
        let all = self.all_replicas();
        if let Some(id) = [from, to]
            .into_iter()
            .find(|id| all.iter().all(|each| each.id != *id))
        {
            return Err(LocalError::UnknownReplica(id));
        }
        if from == to {
            let text = format!("replica {from} needs no link to itself");
            return Err(LocalError::invalid(text));
        }
        match (&self.fault_links, &mut self.network) {
            (Some(links), _) => Ok(links.set(from, to, fault)?),
            (None, Some(network)) => network.set_link(from, to, fault),
            (None, None) => Err(LocalError::invalid(
                "direct links have no faults: start the cluster with fault links",
            )),
        }
    }

    /// Returns the handle that holds back one connection of a link. Only proxies that pass bytes have one.
    pub fn hold(&self, from: NodeId, to: NodeId) -> Option<watch::Sender<Hold>> {
        self.fault_links.as_ref()?.hold(from, to)
    }

    /// Mends all links.
    ///
    /// # Errors
    /// In namespaces, if the system refuses the change.
    pub fn clear_links(&mut self) -> Result<(), LocalError> {
        if let Some(links) = &self.fault_links {
            links.clear();
        }
        match &mut self.network {
            Some(network) => network.clear_links(),
            None => Ok(()),
        }
    }

    /// What the links have done so far. All counts are zero for direct links, and in namespaces
    /// where [cuts are not counted](Self::counts_cuts). In namespaces, this blocks the thread for
    /// some milliseconds.
    ///
    /// # Errors
    /// In namespaces, if the system does not return the counts.
    pub fn link_counts(&self) -> Result<LinkCounts, LocalError> {
        match (&self.fault_links, &self.network) {
            (Some(links), _) => Ok(links.counts()),
            (None, Some(network)) => network.counts(),
            (None, None) => Ok(LinkCounts::default()),
        }
    }

    /// The bytes that proxies which pass bytes have carried between replicas so far. It is 0 for all other links.
    pub fn carried_bytes(&self) -> u64 {
        self.fault_links
            .as_ref()
            .map_or(0, FaultLinks::carried_bytes)
    }

    /// Returns a line to append to an error if the proxies have refused connections, and otherwise an empty string.
    pub(super) fn unknown_dialers(&self) -> String {
        let dialers = self.fault_links.as_ref().and_then(FaultLinks::dialers);
        match dialers.map_or(0, |dialers| dialers.unknown()) {
            0 => String::new(),
            refused => format!(
                "\nthe proxies refused {refused} connections, because /proc shows no process of a replica's group as their dialer. \
                 A server must not become a daemon. Network namespaces (stress --netns) cut links without proxies"
            ),
        }
    }

    /// Whether the packets that a cut stops are counted. This is not so for direct links, nor in
    /// namespaces if [nftables does not work](super::can_count_cuts).
    pub fn counts_cuts(&self) -> bool {
        let counts = self.network.as_ref().map(Network::counts_cuts);
        counts.unwrap_or(self.fault_links.is_some())
    }

    /// Fills the replica's disk. The replica can still write until it has used up the log segment
    /// that it has allocated in advance.
    ///
    /// # Errors
    /// If there is no such replica, if the cluster was started without a
    /// [`DiskLimit`](super::DiskLimit), or if the system refuses it.
    pub fn fill_disk(&mut self, id: NodeId) -> Result<(), LocalError> {
        self.disk(id)?.fill()
    }

    /// Frees the space that [`fill_disk`](Self::fill_disk) has taken.
    ///
    /// # Errors
    /// As for [`fill_disk`](Self::fill_disk).
    pub fn free_disk(&mut self, id: NodeId) -> Result<(), LocalError> {
        self.disk(id)?.free()
    }

    fn disk(&mut self, id: NodeId) -> Result<&mut super::disks::SmallDisk, LocalError> {
        let index = self.index(id)?;
        self.members[index].disk.as_mut().ok_or_else(|| {
            LocalError::invalid(format!(
                "replica {id} has no disk of its own: start the cluster with a limit"
            ))
        })
    }
}
