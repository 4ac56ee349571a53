//! Replicas that join a running cluster, and those that leave it.

use std::net::SocketAddr;

use telegraft_cluster::http::NodeStatus;
use telegraft_cluster::raft::NodeId;

use super::control::stop_process;
use super::ports::{self, LOOPBACK, PortLease, PortPair};
use super::reservation::from_pairs;
use super::{Links, LocalCluster, LocalError, Member, Replica, System, layout};

/// What [`LocalCluster::follow_members`] has done.
#[derive(Clone, Debug, Default)]
pub struct Followed {
    /// The replicas that the call has started.
    pub started: Vec<Replica>,
    /// The replicas that the call has stopped.
    pub stopped: Vec<NodeId>,
}

impl LocalCluster {
    /// Starts one more replica under the next number. It gets no messages before the cluster makes it a member.
    ///
    /// # Errors
    /// If there is no free port, if the replica cannot be started, or if the cluster is in network namespaces.
    pub fn add(&mut self) -> Result<Replica, LocalError> {
        let present = self.all_replicas().into_iter().map(|replica| replica.id);
        let past = self.known.removed.iter().chain(&self.unused_ids).copied();
        let id = present.chain(past).max().unwrap_or(0) + 1;
        let pair = self.free_ports()?;
        self.start_new(id, pair)
    }

    /// Starts the new members that are to run on this machine, and stops the replicas that are not members any more.
    ///
    /// # Errors
    /// As for [`add`](Self::add), and if a replica does not stop cleanly.
    pub async fn follow_members(&mut self) -> Result<Followed, LocalError> {
        let mut followed = Followed::default();
        let Some(status) = self.leader_status().await else {
            return Ok(followed);
        };
        let named = |id| status.members.iter().any(|member| member.id == id);
        if !named(status.id) {
            // The leader is removing itself. It must keep running until another replica leads.
            return Ok(followed);
        }
        for member in &mut self.members {
            member.was_member |= named(member.replica.id);
        }
        let is_removed = |member: &Member| member.was_member && !named(member.replica.id);
        while let Some(index) = self.members.iter().position(is_removed) {
            followed.stopped.push(self.retire(index).await?);
        }
        // A new member has no vote at first. A voter that does not run here was started by another launcher.
        for member in status.members.iter().filter(|member| !member.voter) {
            let is_ours = self.index(member.id).is_ok();
            let address = member.peer.parse::<SocketAddr>().ok();
            let Some(address) = address.filter(|address| !is_ours && address.ip().is_loopback())
            else {
                continue;
            };
            // A learner that has run before has a directory elsewhere, and its user may only be restarting it.
            let mut ours = self.members.iter().map(|ours| ours.replica.id);
            if member.url.is_some() || ours.any(|ours| self.met_by(ours).contains(&member.id)) {
                continue;
            }
            // If the port is taken, somebody else has started the replica.
            if let Some(peer_listen) = PortLease::take(LOOPBACK, address.port())? {
                let PortPair { listen, .. } = self.free_ports()?;
                let pair = PortPair {
                    listen,
                    peer_listen,
                };
                followed.started.push(self.start_new(member.id, pair)?);
            }
        }
        Ok(followed)
    }

    /// Stops a replica that is not a member any more, and records that. Its files stay.
    pub(super) async fn retire(&mut self, index: usize) -> Result<NodeId, LocalError> {
        let member = self.members.remove(index);
        let id = member.replica.id;
        self.known.retire(id);
        layout::store(&self.options.data_dir, &self.known)?;
        if let Some(process) = &member.process
            && member.is_running()
        {
            stop_process(&member.replica, process).await?;
        }
        if let Some(links) = &mut self.fault_links {
            links.remove(id);
        }
        Ok(id)
    }

    /// Asks the leader for its status. The leader may be a member that the user has started, whose
    /// URL only its followers know.
    pub(super) async fn leader_status(&self) -> Option<NodeStatus> {
        let mut other_url = None;
        for member in self.members.iter().filter(|member| member.is_running()) {
            let Ok(status) = self.client.status(&member.replica.url).await else {
                continue;
            };
            if status.role == "leader" {
                return Some(status);
            }
            let other = status
                .leader
                .filter(|leader| self.index(leader.id).is_err());
            other_url = other.and_then(|leader| leader.url).or(other_url);
        }
        // In a part of a cluster, the other replicas have their own launchers, which follow them.
        let url = other_url.filter(|_| self.elsewhere.is_empty())?;
        let status = self.client.status(&url).await.ok()?;
        (status.role == "leader").then_some(status)
    }

    fn free_ports(&self) -> Result<PortPair, LocalError> {
        let mut pairs = ports::take_pairs(self.options.ip(), self.options.base_port, 1)?;
        Ok(pairs.pop().expect("one was asked for"))
    }

    fn start_new(&mut self, id: NodeId, pair: PortPair) -> Result<Replica, LocalError> {
        let options = &self.options;
        let has_members = options.system == System::Telegraft && options.program.is_none();
        if !has_members || options.links == Links::Namespaces {
            return Err(LocalError::invalid(
                "replicas can only join a cluster of telegraft outside network namespaces",
            ));
        }
        let reservation = from_pairs(options, vec![pair])?
            .pop()
            .expect("one was asked for");
        if let Some(links) = &mut self.fault_links {
            links.add(reservation.route(id))?;
        }
        self.known.removed.remove(&id);
        self.known.joined.insert(id, reservation.addresses());
        layout::store(&options.data_dir, &self.known)?;
        self.members.push(Member::new(options, id, reservation)?);
        let index = self.members.len() - 1;
        self.spawn(index)?;
        Ok(self.members[index].replica.clone())
    }
}
