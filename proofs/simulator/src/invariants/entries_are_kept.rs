//! A leader drops no entry that a follower still needs, as long as the follower makes progress: it stores more entries, or
//! shows that it has all of them. Otherwise it would need one checkpoint after another. A leader need not wait if its own disk
//! or the follower's is short of space.
//!
//! Source: faults.md, rows 17 and 33.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::time::Duration;

use telegraft_cluster::raft::{AppendResult, Body, LogIndex, NodeId, Role, Status, Term};
use telegraft_cluster::time::Time;

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::EntriesAreKept;

/// An answer is received some time before the core handles it.
const SLACK: Duration = Duration::from_millis(20);
/// How long a node may take to notice that its disk has space again.
const ROOM_NOTICED_WITHIN: Duration = Duration::from_secs(1);

/// What a follower has told its leader.
#[derive(Debug, Default)]
struct Follower {
    /// The last entry that it has acknowledged.
    acknowledged: LogIndex,
    /// When it last made progress, by the leader's clock.
    progressed: Option<Time>,
    /// When it answered in this wake-up, and the last entry that it acknowledged then.
    answer: Option<(Time, LogIndex)>,
}

/// A node and its followers in one term.
#[derive(Debug, Default)]
struct Leadership {
    term: Term,
    followers: BTreeMap<NodeId, Follower>,
}

#[derive(Debug, Default)]
pub(super) struct EntriesAreKept {
    leaderships: HashMap<NodeId, Leadership>,
    /// The first entry of each node's log.
    first: HashMap<NodeId, LogIndex>,
    crowded: CrowdedDisks,
}

/// When each small disk was last so full that it may excuse a drop.
#[derive(Debug, Default)]
struct CrowdedDisks {
    /// The entries for followers may take more space than is left. That needs 3/8 of the disk: the ballast takes at most a
    /// quarter, and the next segment less than the kept messages.
    cannot_hold_at: HashMap<NodeId, Duration>,
    /// The ballast and the next segment may not fit. That needs 5/8 of the disk.
    full_at: HashMap<NodeId, Duration>,
}

impl CrowdedDisks {
    fn note(&mut self, facts: &Facts, node: NodeId) {
        let Some(size) = facts.disk_bytes else {
            return;
        };
        let eighths = 8 * facts.nodes[&node].used_bytes / size;
        if eighths >= 3 {
            self.cannot_hold_at.insert(node, facts.now);
        }
        if eighths >= 5 {
            self.full_at.insert(node, facts.now);
        }
    }
}

impl Invariant for EntriesAreKept {
    fn judge(&mut self, facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        match event {
            Event::Started { .. } => {
                self.leaderships.remove(&node);
                self.first.remove(&node);
            }
            // The leader cannot know yet that the follower needs these entries again.
            Event::OlderCopy => {
                for leadership in self.leaderships.values_mut() {
                    leadership.followers.remove(&node);
                }
            }
            Event::Received { now, from, message } => {
                if let Body::AppendReply {
                    result: AppendResult::Matched { durable },
                    ..
                } = message.body
                    && let Some(leadership) = self.leaderships.get_mut(&node)
                    && leadership.term == message.term
                    // A follower that comes back may name its commit index first. If that entry is dropped, the leader
                    // cannot know that the follower could go on from its log.
                    && (durable + 1 >= self.first[&node] || durable >= stored(facts, *from))
                {
                    let follower = leadership.followers.entry(*from).or_default();
                    if follower.answer.is_none_or(|(_, before)| before < durable) {
                        follower.answer = Some((*now, durable));
                    }
                }
            }
            Event::Woke { now, status, .. } => {
                self.crowded.note(facts, node);
                let before = self.first.insert(node, status.first_index);
                if status.role != Role::Leader {
                    return Ok(());
                }
                let leadership = self.leaderships.entry(node).or_default();
                leadership.follow(status);
                if let Some(before) = before.filter(|before| *before < status.first_index) {
                    let dropped = before..status.first_index;
                    leadership.judge_drop(facts, &self.crowded, node, *now, dropped)?;
                }
                // The drop may have come before the answers of the same wake-up, so they count only from the next one on.
                leadership.count_answers(status.last_index);
            }
            _ => {}
        }
        Ok(())
    }
}

/// The last entry on a node's disk.
fn stored(facts: &Facts, node: NodeId) -> LogIndex {
    facts.nodes[&node].disk.len() as LogIndex
}

impl Leadership {
    /// Forgets the followers of an earlier term, and removed ones.
    fn follow(&mut self, status: &Status) {
        if self.term != status.term {
            self.term = status.term;
            self.followers.clear();
        }
        self.followers
            .retain(|id, _| status.peers.iter().any(|peer| peer.id == *id));
    }

    /// Finds the progress in the answers of a wake-up. `last` is the leader's last entry.
    fn count_answers(&mut self, last: LogIndex) {
        for follower in self.followers.values_mut() {
            if let Some((at, durable)) = follower.answer.take()
                && (durable > follower.acknowledged || durable == last)
            {
                (follower.acknowledged, follower.progressed) = (durable, Some(at));
            }
        }
    }

    /// Judges a leader that has just dropped these entries.
    fn judge_drop(
        &self,
        facts: &Facts,
        crowded: &CrowdedDisks,
        node: NodeId,
        now: Time,
        dropped: Range<LogIndex>,
    ) -> Result<(), Broken> {
        let first = dropped.end;
        let is_lately = |at: &Duration| facts.now.saturating_sub(*at) < ROOM_NOTICED_WITHIN;
        let lacks_space = |id| {
            is_lately(&facts.nodes[&id].limited_until)
                || crowded.full_at.get(&id).is_some_and(is_lately)
        };
        if lacks_space(node) || crowded.cannot_hold_at.get(&node).is_some_and(is_lately) {
            return Ok(());
        }
        let is_recent = |at| now.since(at) < facts.follower_timeout.saturating_sub(SLACK);
        for (id, follower) in &self.followers {
            // The judge does not follow the disk that has replaced a lost one.
            if facts.nodes[id].directory_lost || lacks_space(*id) {
                continue;
            }
            let has = stored(facts, *id);
            ensure!(
                !follower.progressed.is_some_and(is_recent) || !dropped.contains(&(has + 1)),
                "node {node} drops the entries before {first}, and node {id}, which makes progress, \
                 has only {has}"
            );
        }
        Ok(())
    }
}
