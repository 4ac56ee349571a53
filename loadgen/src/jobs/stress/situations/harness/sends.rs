//! The actions that send messages to a leader.

use std::iter;
use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_formats::workload::counted;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::{DEPOSED, Harness, ObservedStatus, POLL, ScriptError, ScriptResult, require};
use crate::check::interface::stall::{StallDetector, WRONG_LAST_INDEX, stall_reason};

/// The maximum number of sends in one burst. A small server may have a short listen backlog.
const MAX_BURST: usize = 40;
/// How long a send stays pending, unless a script cancels it.
const SEND_TIMEOUT: Duration = Duration::from_secs(60);
/// A program that takes a snapshot every 5, 10 or 20 entries takes one at each multiple of this
/// index.
const SNAPSHOT_STEP: u64 = 20;

impl Harness {
    /// Sends messages, and waits until all are acknowledged.
    pub(in super::super) async fn send(&mut self, leader: NodeId, count: usize) -> ScriptResult {
        let mut left = count;
        let term = self.observed.term(leader);
        let awaited = format!("{leader} acknowledges {}", counted(count, "send"));
        let mut stall_detector = StallDetector::new(self.stall_timeout);
        // A burst can delay a slow leader's heartbeats, so each attempt halves its size.
        let burst_size = (MAX_BURST >> (self.attempt - 1)).max(2);
        while left > 0 {
            let mut burst: JoinSet<bool> = (0..left.min(burst_size))
                .map(|_| self.clients.send(leader, SEND_TIMEOUT))
                .collect();
            while !burst.is_empty() {
                match timeout(self.pace.election_times(1), burst.join_next()).await {
                    Ok(Some(Ok(true))) => {
                        left -= 1;
                        stall_detector = StallDetector::new(self.stall_timeout);
                    }
                    // A new leader may refuse sends for a moment, and a deposed one may never
                    // answer.
                    _ => {
                        self.poll_for(POLL).await?;
                        require(!self.observed.is_deposed(leader, term), DEPOSED)?;
                        self.check_progress(&mut stall_detector, &awaited).await?;
                    }
                }
            }
        }
        self.note(awaited);
        Ok(())
    }

    /// Gives a send and a read to each of these replicas that claims to lead. An idle leader need
    /// not send heartbeats, so only a request may make it reach a follower or learn of a later term.
    pub(super) async fn prompt_leaders(&mut self, among: &[NodeId]) {
        let limit = self.pace.round_trips(1);
        for &id in among {
            if self.observed.leads(id) {
                self.note(format!("prompt {id} with a send and a read"));
                self.clients.send(id, limit).await;
                self.clients.read(id, limit).await;
            }
        }
    }

    /// Commits about ten to thirty messages, until the log ends `short_by` entries before a
    /// multiple of [`SNAPSHOT_STEP`].
    pub(in super::super) async fn send_to_snapshot(
        &mut self,
        leader: NodeId,
        short_by: u64,
    ) -> ScriptResult {
        self.poll().await?;
        let last = self.observed.last_index(leader);
        let snapshot_index = (last + SNAPSHOT_STEP / 2).next_multiple_of(SNAPSHOT_STEP);
        let count = snapshot_index - short_by - last;
        self.send(leader, count as usize).await
    }

    /// Opens one send after the other, without waiting, until the first is acknowledged.
    pub(in super::super) async fn send_until_acknowledged(
        &mut self,
        leader: NodeId,
    ) -> ScriptResult {
        for _ in 0..2 * MAX_BURST {
            self.pending_sends
                .spawn(self.clients.send(leader, SEND_TIMEOUT));
            let send_interval = POLL.max(self.pace.delay / 2);
            if let Ok(outcome) = timeout(send_interval, self.pending_sends.join_next()).await {
                let is_acknowledged = matches!(outcome, Some(Ok(true)));
                require(is_acknowledged, "the leader stopped acknowledging sends")?;
                self.note(format!("{leader} acknowledges the first of several sends"));
                return Ok(());
            }
        }
        Err(ScriptError::LostRace(
            "the leader acknowledged none of the sends",
        ))
    }

    /// Starts sends, and waits only until they are in the leader's log. A program may accept fewer
    /// at a time, or batch them into one entry.
    pub(in super::super) async fn open_writes(
        &mut self,
        leader: NodeId,
        count: usize,
    ) -> ScriptResult {
        // Discard the outcomes of earlier sends.
        while self.pending_sends.try_join_next().is_some() {}
        if self.try_open_writes(leader, count).await? {
            return Ok(());
        }
        let term = self.observed.term(leader);
        let end = self.observed.last_index(leader);
        require(
            self.pending_sends.try_join_next().is_none(),
            "the leader accepted no more sends",
        )?;
        let has_appended_or_is_deposed = |observed: &ObservedStatus| {
            observed.last_index(leader) > end || observed.is_deposed(leader, term)
        };
        if self
            .wait_up_to(self.pace.short_stall_timeout(), has_appended_or_is_deposed)
            .await?
        {
            return require(self.observed.last_index(leader) > end, DEPOSED);
        }
        // If last_index has included uncommitted entries before, a wrong last_index is not the
        // cause.
        let may_misreport_last_index = !self.has_shown_unapplied && self.unresponsive.is_empty();
        let cause = may_misreport_last_index.then_some(WRONG_LAST_INDEX);
        let awaited = format!("the pending sends raise the last_index of {leader} above {end}");
        Err(ScriptError::Timeout(
            stall_reason(awaited, cause).to_string(),
        ))
    }

    /// Whether one of the background sends was acknowledged.
    pub(in super::super) fn has_acknowledged(&mut self) -> bool {
        iter::from_fn(|| self.pending_sends.try_join_next())
            .any(|outcome| matches!(outcome, Ok(true)))
    }

    /// Like [`open_writes`](Self::open_writes), for a leader that may refuse them. Returns whether
    /// its log has grown.
    pub(in super::super) async fn try_open_writes(
        &mut self,
        leader: NodeId,
        count: usize,
    ) -> ScriptResult<bool> {
        self.poll().await?;
        let start = self.observed.last_index(leader);
        let mut opened = 0;
        while opened < count {
            for _ in 0..MAX_BURST.min(count - opened) {
                self.pending_sends
                    .spawn(self.clients.send(leader, SEND_TIMEOUT));
                opened += 1;
            }
            let is_done = |observed: &ObservedStatus| {
                observed.last_index(leader) >= start + opened as u64 || !observed.leads(leader)
            };
            let is_done_in_time = self
                .wait_up_to(self.pace.election_times(1), is_done)
                .await?;
            if !is_done_in_time || !self.observed.leads(leader) {
                break;
            }
        }
        let last = self.observed.last_index(leader);
        let sends = counted(opened, "send");
        self.note(format!(
            "start {sends} at {leader}, whose log then ends at {last}"
        ));
        Ok(last > start)
    }
}
