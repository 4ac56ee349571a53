//! The node as the HTTP server sees it: requests go into the mailboxes, and answers come back.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::timeout;

use super::mailboxes::applier::{ApplierRequest, Listener, ReadyRead};
use super::mailboxes::consensus::{ClientInput, FULL, Input, Writes};
use super::mailboxes::write_reply;
use super::shared::context::Context;
use super::shared::state::{Applied, Phase, View};
use super::status::STATUS_DEADLINE;
use crate::chat::{Action, Command, Digest, DigestAt, Outcome, Query, SessionKey};
use crate::http::{
    Backend, ChangeRefused, Consistency, Delivery, Departure, LeaderInfo, Listen, ListenError,
    MAX_SILENCE, MemberChange, NewSend, NodeStatus, ReadResult, Refusal, WriteResult,
};
use crate::log::LogReader;
use crate::raft::{LogIndex, ReadMode, Role};

/// A handle to a running replica. Clones are handles to the same one. The replica stops when the last
/// handle is dropped.
#[derive(Clone, Debug)]
pub struct Node(pub(super) Arc<Inner>);

#[derive(Debug)]
pub(super) struct Inner {
    pub(super) context: Context,
    pub(super) cluster_id: String,
    pub(super) reader: LogReader,
    /// The channel for requests to the applier.
    pub(super) applier_requests: mpsc::Sender<ApplierRequest>,
    pub(super) listeners: mpsc::Sender<Listener>,
    pub(super) view: watch::Receiver<View>,
    pub(super) applied: watch::Receiver<Applied>,
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.context.lifecycle.advance_to(Phase::Stopped);
    }
}

impl Node {
    /// Waits until the node cannot go on, and returns the reason.
    pub async fn failed(&self) -> String {
        self.0.context.fatal.raised().await
    }

    /// Whether the node has [failed](Self::failed) only in order to restart, as after a checkpoint from its leader.
    pub fn starts_again(&self) -> bool {
        self.0.context.fatal.starts_again()
    }

    /// Begins to stop the node. It still answers open requests. If it leads, it transfers its leadership.
    pub fn drain(&self) {
        self.0.context.lifecycle.advance_to(Phase::Draining);
    }

    /// Waits until this replica does not lead.
    pub async fn handed_over(&self) {
        if self.0.context.shared.members().configuration.voters.len() <= 1 {
            // No other replica could lead.
            return;
        }
        let mut view = self.0.view.clone();
        // An error means that the consensus actor has ended, so this replica no longer leads.
        let _ = view.wait_for(|view| view.role != Role::Leader).await;
    }

    /// Ends all actors. Open requests get no answer.
    pub fn stop(&self) {
        self.0.context.lifecycle.advance_to(Phase::Stopped);
    }

    /// Returns the last applied entry and the digest there.
    pub fn applied(&self) -> (LogIndex, Digest) {
        let Applied { index, digest } = *self.0.applied.borrow();
        (index, digest)
    }

    /// Whether the log's disk is full.
    pub fn disk_full(&self) -> bool {
        self.0.context.shared.health.is_full()
    }

    fn refuse_if_diverged(&self) -> Result<(), Refusal> {
        match self.0.context.shared.diverged() {
            Some(index) => Err(Refusal::Diverged { index }),
            None => Ok(()),
        }
    }

    pub(super) fn ask_consensus(&self, input: ClientInput) -> Result<(), Refusal> {
        let context = &self.0.context;
        let input = Input::Client(input);
        let requests = input.weight();
        let (refused, result) = match context.lanes.ask(input) {
            Ok(refused) => (refused, Ok(())),
            Err(TrySendError::Full(())) => (requests, Err(FULL)),
            Err(TrySendError::Closed(())) => (0, Err(Refusal::Stopping)),
        };
        if refused > 0 {
            context.metrics.overload_many("mailbox", refused);
        }
        result
    }

    /// Passes commands to the consensus actor as one message, and returns a result for each.
    async fn propose(
        &self,
        commands: Vec<Bytes>,
        deadline: Duration,
        departure: Departure,
    ) -> Vec<WriteResult> {
        let count = commands.len();
        let (mut reply, answer) = write_reply(count);
        reply.departure = departure;
        let write = ClientInput::Write(Writes {
            commands,
            reply,
            queued_at: self.0.context.now(),
            deadline,
        });
        let asked = self
            .refuse_if_diverged()
            .and_then(|()| self.ask_consensus(write));
        if let Err(refusal) = asked {
            return vec![Err(refusal); count];
        }
        let mut results = Vec::new();
        let _ = timeout(deadline, answer.receive(&mut results)).await;
        // Results are missing if the deadline has passed, or the node has stopped. These writes may have been proposed.
        results.resize(count, Err(Refusal::Unknown));
        results
    }

    fn ask_applier(&self, request: ApplierRequest) -> Result<(), Refusal> {
        self.0
            .applier_requests
            .try_send(request)
            .map_err(|refused| match refused {
                TrySendError::Full(_) => {
                    self.0.context.metrics.overload("reads");
                    Refusal::Overloaded("too many reads wait")
                }
                TrySendError::Closed(_) => Refusal::Stopping,
            })
    }
}

impl Backend for Node {
    async fn write(
        &self,
        action: Action,
        key: Option<SessionKey>,
        deadline: Duration,
    ) -> Result<Outcome, Refusal> {
        self.write_watching(action, key, deadline, &Departure::default())
            .await
    }

    async fn write_watching(
        &self,
        action: Action,
        key: Option<SessionKey>,
        deadline: Duration,
        departure: &Departure,
    ) -> Result<Outcome, Refusal> {
        let command = Command {
            key,
            sent_at_ms: self.0.context.env.clock.wall_ms(),
            action,
        };
        let commands = vec![command.encode()];
        let mut results = self.propose(commands, deadline, departure.clone()).await;
        results.pop().expect("each command has a result")
    }

    async fn send_all(&self, sends: &[NewSend], deadline: Duration) -> Vec<WriteResult> {
        if sends.is_empty() {
            return Vec::new();
        }
        let sent_at_ms = self.0.context.env.clock.wall_ms();
        let commands = sends.iter().map(|send| Command {
            key: send.key,
            sent_at_ms,
            action: send.action(),
        });
        let commands = Command::encode_all(&commands.collect::<Vec<_>>());
        self.propose(commands, deadline, Departure::default()).await
    }

    async fn read(
        &self,
        query: Query,
        consistency: Consistency,
        min_index: LogIndex,
        deadline: Duration,
    ) -> ReadResult {
        self.refuse_if_diverged()?;
        let (reply, answer) = oneshot::channel();
        let mode = match consistency {
            Consistency::Local => None,
            Consistency::Lease => Some(ReadMode::Lease),
            Consistency::Linearizable => Some(ReadMode::Linearizable),
        };
        match mode {
            None => self.ask_applier(ApplierRequest::Local(ReadyRead {
                query,
                // ⚠ After a restart the replica learns only from a leader which entries of its log are
                // committed. It then replays them all before it answers reads. At index 0 it would answer
                // before that, from an empty chat.
                index: min_index.max(1),
                is_local: true,
                reply,
            }))?,
            Some(mode) => self.ask_consensus(ClientInput::Read {
                query,
                min_index,
                mode,
                reply,
            })?,
        }
        match timeout(deadline, answer).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(_)) => Err(Refusal::Stopping),
            Err(_) => Err(Refusal::DeadlineExceeded),
        }
    }

    async fn listen(&self, listen: Listen, deadline: Duration) -> Result<Delivery, ListenError> {
        let (listener, answer) = Listener::new(listen, self.0.context.now());
        self.0
            .listeners
            .try_send(listener)
            .map_err(|refused| match refused {
                TrySendError::Full(_) => {
                    self.0.context.metrics.overload("listeners");
                    Refusal::Overloaded("too many subscriptions wait")
                }
                TrySendError::Closed(_) => Refusal::Stopping,
            })?;
        timeout(MAX_SILENCE + deadline, answer)
            .await
            .map_err(|_| Refusal::DeadlineExceeded)?
            .map_err(|_| Refusal::Stopping)?
    }

    async fn change_members(
        &self,
        change: MemberChange,
        deadline: Duration,
    ) -> Result<(), ChangeRefused> {
        let (reply, answer) = oneshot::channel();
        self.ask_consensus(ClientInput::Change { change, reply })
            .map_err(|_| ChangeRefused::NotYet)?;
        match timeout(deadline, answer).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(_)) | Err(_) => Err(ChangeRefused::Unknown),
        }
    }

    fn cluster_id(&self) -> Option<&str> {
        Some(&self.0.cluster_id)
    }

    fn peer_count(&self) -> usize {
        let members = self.0.context.shared.members();
        members.all().len().saturating_sub(1)
    }

    async fn status(&self) -> Result<NodeStatus, Refusal> {
        self.report_status().await
    }

    async fn digest(&self, index: Option<LogIndex>) -> Result<(LogIndex, DigestAt), Refusal> {
        let (reply, answer) = oneshot::channel();
        self.ask_applier(ApplierRequest::Digest { index, reply })?;
        timeout(STATUS_DEADLINE, answer)
            .await
            .map_err(|_| Refusal::DeadlineExceeded)?
            .map_err(|_| Refusal::Stopping)
    }

    fn leader(&self) -> Option<LeaderInfo> {
        let id = self.0.view.borrow().leader?;
        Some(self.leader_info(id))
    }

    fn leads(&self) -> bool {
        self.0.view.borrow().role == Role::Leader
    }

    fn ready(&self) -> Result<(), String> {
        self.check_ready().map_err(|reason| reason.to_string())
    }

    fn metrics(&self) -> String {
        self.0.context.metrics.text()
    }
}
