//! Supervises a running cluster: reports exited replicas and new leaders, follows membership
//! changes, and executes the dashboard's actions.

mod events;
mod orders;
mod speed;
mod steps;
mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use events::EventKind;
pub(super) use orders::{ActionError, ActionRequest};
pub(super) use speed::Speed;
use steps::{Step, StepTracker};
use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::http::api::{MemberWanted, NodeStatus};
use telegraft_cluster::tls::ClientCerts;
use telegraft_testbed::{LocalCluster, LocalError};
use telegraft_types::say;
use tokio::sync::{mpsc, watch};
use tokio::time::sleep;
pub(super) use view::View;
use view::{ProcessState, ReplicaView};

use super::{Args, print};
use crate::exit::Failure;

/// The pause between two polls of the replicas.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The time limit for a replica's response.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(700);

pub(super) struct Supervisor<'a> {
    cluster: &'a mut LocalCluster,
    args: &'a Args,
    client: ReplicaClient,
    view: View,
    /// The replicas that are paused or down.
    halted: BTreeMap<u64, ProcessState>,
    isolated: BTreeSet<u64>,
    /// The replicas on one side of a partition. All other replicas are on the other side.
    partition_side: BTreeSet<u64>,
    speed: Speed,
    steps: StepTracker,
    /// Whether a leader was seen since the start.
    has_had_leader: bool,
    last_error: String,
}

impl<'a> Supervisor<'a> {
    pub(super) fn new(
        cluster: &'a mut LocalCluster,
        args: &'a Args,
        speed: Speed,
        certs: Option<ClientCerts>,
    ) -> Self {
        Supervisor {
            cluster,
            args,
            client: ReplicaClient::alone(RESPONSE_TIMEOUT, certs),
            view: View::default(),
            halted: BTreeMap::new(),
            isolated: BTreeSet::new(),
            partition_side: BTreeSet::new(),
            speed,
            steps: StepTracker::default(),
            has_had_leader: false,
            last_error: String::new(),
        }
    }

    /// Returns when no replica is left, unless the page can start them again.
    pub(super) async fn run(
        mut self,
        mut actions: mpsc::Receiver<ActionRequest>,
        view_sender: watch::Sender<View>,
    ) -> Failure {
        loop {
            for (id, exit_reason) in self.cluster.ended() {
                if self.process_state(id) != ProcessState::Down {
                    say!("telegraft: {exit_reason}");
                    self.record_exit(id);
                }
            }
            if !self.args.page && self.halted.len() == self.cluster.replicas().len() {
                return Failure::failed("no replica is left");
            }
            self.poll().await;
            view_sender.send_replace(self.view.clone());
            self.promote().await;
            if let Err(error) = self.follow_members().await
                && error.to_string() != self.last_error
            {
                say!("telegraft: cannot follow the membership change: {error}");
                self.last_error = error.to_string();
            }
            tokio::select! {
                () = sleep(POLL_INTERVAL) => {}
                Some((action, done)) = actions.recv() => {
                    let outcome = self.execute(action).await;
                    // The page may have been closed since; ignore the error.
                    let _ = done.send(outcome);
                }
            }
        }
    }

    /// Records that a replica has exited by itself.
    pub(super) fn record_exit(&mut self, id: u64) {
        self.halted.insert(id, ProcessState::Down);
        self.record_event(EventKind::Fault, format!("Replica {id} has exited."));
    }

    fn record_event(&mut self, kind: EventKind, text: String) {
        self.view.events.push(kind, text);
    }

    fn process_state(&self, id: u64) -> ProcessState {
        self.halted
            .get(&id)
            .copied()
            .unwrap_or(ProcessState::Running)
    }

    /// Asks the running replicas for their status, and returns the responses in the order of their
    /// ids.
    async fn fetch_statuses(&self) -> Vec<NodeStatus> {
        let mut replicas = self.cluster.replicas();
        replicas.retain(|replica| self.process_state(replica.id) == ProcessState::Running);
        let urls: Vec<String> = replicas.into_iter().map(|replica| replica.url).collect();
        let answers = self.client.statuses(&urls).await;
        let mut statuses: Vec<NodeStatus> = answers.into_iter().flatten().collect();
        statuses.sort_by_key(|status| status.id);
        statuses
    }

    /// Updates the view, and reports what the replicas have done since the last poll.
    async fn poll(&mut self) {
        let statuses = self.fetch_statuses().await;
        let status_of = |id| statuses.iter().find(|status| status.id == id);
        let replicas = self
            .cluster
            .replicas()
            .into_iter()
            .map(|replica| ReplicaView {
                id: replica.id,
                url: replica.url,
                process: self.process_state(replica.id),
                is_cut_off: self.isolated.contains(&replica.id),
                is_split_off: self.partition_side.contains(&replica.id),
                status: status_of(replica.id).cloned(),
            });
        self.view.replicas = replicas.collect();
        let timeout = self.speed.election_timeout();
        self.view.election_timeout_ms =
            [timeout.shortest(), timeout.longest()].map(|time| time.as_millis());
        self.view.is_slow = self.speed.is_slow;

        for step in self.steps.new_steps(&statuses) {
            if matches!(step, Step::Leads { .. }) && !self.args.quiet {
                say!("{step}");
            }
            self.record_event(step.kind(), step.to_string());
        }
        let statuses = statuses.iter();
        let leaders = statuses.filter(|status| status.role == "leader");
        let leader = leaders.max_by_key(|status| status.term);
        if self.args.page
            && !self.has_had_leader
            && let Some(first_leader) = leader
        {
            self.has_had_leader = true;
            // The last run may have ended while a replica was joining.
            let is_voter = |id: &u64| {
                first_leader
                    .members
                    .iter()
                    .any(|member| member.id == *id && member.voter)
            };
            let mut ids = self.view.replicas.iter().map(|replica| replica.id);
            self.view.joining = ids.find(|id| !is_voter(id));
        }
        self.view.leader = leader.map(|status| status.id);
    }

    /// Starts the replicas that the cluster adds, and stops those that it removes.
    async fn follow_members(&mut self) -> Result<(), LocalError> {
        // Following the members would hang on the response of a paused replica.
        if self
            .halted
            .values()
            .any(|process| *process == ProcessState::Paused)
        {
            return Ok(());
        }
        let followed = self.cluster.follow_members().await?;
        // The reader of the output may have closed it after the first lines. That must not end the
        // cluster.
        let _ = print(&followed.started, self.args.format);
        for new in &followed.started {
            self.record_event(EventKind::Change, format!("Replica {} was added.", new.id));
        }
        for id in followed.stopped {
            self.halted.remove(&id);
            self.isolated.remove(&id);
            self.partition_side.remove(&id);
            if self.view.joining == Some(id) {
                self.view.joining = None;
            }
            if !self.args.quiet {
                say!("Replica {id} was removed, and is stopped.");
            }
            self.record_event(EventKind::Change, format!("Replica {id} was removed."));
        }
        if self.args.page && !followed.started.is_empty() {
            self.set_links()?;
        }
        Ok(())
    }

    /// Takes the next step with the joining replica: it becomes a learner, and then a voter.
    async fn promote(&mut self) {
        let mut replicas = self.cluster.replicas().into_iter();
        let new = replicas.find(|replica| Some(replica.id) == self.view.joining);
        let (Some(new), Some((url, leader))) = (new, self.view.leader()) else {
            return;
        };
        let wanted = MemberWanted {
            peer: new.peer,
            voter: leader.members.iter().any(|member| member.id == new.id),
            replaces: None,
        };
        // The leader refuses until the replica has caught up, so this is tried at each poll.
        let put = self.client.put_member(url, new.id, &wanted).await;
        if put.is_ok() && wanted.voter {
            self.view.joining = None;
            let text = format!("Replica {} is a voter now.", new.id);
            self.record_event(EventKind::Change, text);
        }
    }
}
