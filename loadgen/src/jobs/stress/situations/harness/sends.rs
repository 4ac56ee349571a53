//! The actions that send messages to a leader.

use std::iter;
use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_formats::workload::counted;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::{DEPOSED, Harness, Miss, POLL, Played, Seen, require};
use crate::check::interface::stall::{WRONG_LAST_INDEX, Wait, conclusion};

/// The most sends that begin together. A small server may have a short queue of connections.
const BURST: usize = 40;
/// How long a send stays open, unless a script gives it up.
const OPEN_SEND: Duration = Duration::from_secs(60);
/// A program that takes a snapshot every 5, 10 or 20 entries takes one at each multiple of this index.
const SNAPSHOT_STEP: u64 = 20;

impl Harness {
    /// Sends messages, and waits until all are acknowledged.
    pub(in super::super) async fn send(&mut self, leader: NodeId, count: usize) -> Played {
        let (mut left, term) = (count, self.seen.term(leader));
        let what = format!("{leader} acknowledges {}", counted(count, "send"));
        let mut wait = Wait::new(self.stall_timeout);
        // A burst can keep a slow leader from its heartbeats, so later tries are gentler.
        let most = (BURST >> (self.nth_try - 1)).max(2);
        while left > 0 {
            let mut burst = JoinSet::from_iter(
                (0..left.min(most)).map(|_| self.clients.send(leader, OPEN_SEND)),
            );
            while !burst.is_empty() {
                match timeout(self.pace.elections(1), burst.join_next()).await {
                    Ok(Some(Ok(true))) => (left, wait) = (left - 1, Wait::new(self.stall_timeout)),
                    // A new leader may refuse sends for a moment, and a deposed one may never answer.
                    _ => {
                        self.linger(POLL).await?;
                        require(!self.seen.is_deposed(leader, term), DEPOSED)?;
                        self.go_on(&mut wait, &what)?;
                    }
                }
            }
        }
        self.note(what);
        Ok(())
    }

    /// Commits about ten to thirty messages, until the log ends `short_by` entries before a multiple of [`SNAPSHOT_STEP`].
    pub(in super::super) async fn send_to_snapshot(
        &mut self,
        leader: NodeId,
        short_by: u64,
    ) -> Played {
        self.look().await?;
        let last = self.seen.last(leader);
        let count = (last + SNAPSHOT_STEP / 2).next_multiple_of(SNAPSHOT_STEP) - short_by - last;
        self.send(leader, count as usize).await
    }

    /// Opens one send after the other, without waiting, until the first is acknowledged.
    pub(in super::super) async fn send_until_acknowledged(&mut self, leader: NodeId) -> Played {
        for _ in 0..2 * BURST {
            self.open.spawn(self.clients.send(leader, OPEN_SEND));
            if let Ok(answer) = timeout(POLL.max(self.pace.delay / 2), self.open.join_next()).await
            {
                let is_acknowledged = matches!(answer, Some(Ok(true)));
                require(is_acknowledged, "the leader stopped acknowledging sends")?;
                self.note(format!("{leader} acknowledges the first of several sends"));
                return Ok(());
            }
        }
        Err(Miss::Chance("the leader acknowledged none of the sends"))
    }

    /// Begins sends, and waits only until they are in the leader's log. A program may take fewer at a time, or join them.
    pub(in super::super) async fn open_writes(&mut self, leader: NodeId, count: usize) -> Played {
        while self.open.try_join_next().is_some() {}
        if self.offer_writes(leader, count).await? {
            return Ok(());
        }
        let (term, end) = (self.seen.term(leader), self.seen.last(leader));
        require(
            self.open.try_join_next().is_none(),
            "the leader accepted no more sends",
        )?;
        let has_ended = |now: &Seen| now.last(leader) > end || now.is_deposed(leader, term);
        if self
            .within(self.pace.stall_timeout(true), has_ended)
            .await?
        {
            return require(self.seen.last(leader) > end, DEPOSED);
        }
        // A status that has counted uncommitted entries before is not the cause.
        let is_suspect = !self.has_shown_unapplied && self.silent.is_empty();
        let cause = conclusion(is_suspect.then_some(WRONG_LAST_INDEX));
        let what = format!("the pending sends raise the last_index of {leader} above {end}");
        Err(Miss::Timeout(what + &cause))
    }

    /// Whether a send that nobody waits for was acknowledged.
    pub(in super::super) fn has_acknowledged(&mut self) -> bool {
        iter::from_fn(|| self.open.try_join_next()).any(|answer| matches!(answer, Ok(true)))
    }

    /// Like [`open_writes`](Self::open_writes), for a leader that may refuse them. Returns whether its log has grown.
    pub(in super::super) async fn offer_writes(
        &mut self,
        leader: NodeId,
        count: usize,
    ) -> Played<bool> {
        self.look().await?;
        let (start, mut opened) = (self.seen.last(leader), 0);
        while opened < count {
            for _ in 0..BURST.min(count - opened) {
                self.open.spawn(self.clients.send(leader, OPEN_SEND));
                opened += 1;
            }
            let is_done =
                |now: &Seen| now.last(leader) >= start + opened as u64 || !now.leads(leader);
            if !self.within(self.pace.elections(1), is_done).await? || !self.seen.leads(leader) {
                break;
            }
        }
        let last = self.seen.last(leader);
        let sends = counted(opened, "send");
        self.note(format!(
            "start {sends} at {leader}, whose log then ends at {last}"
        ));
        Ok(last > start)
    }
}
