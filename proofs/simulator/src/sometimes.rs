//! Situations that must occur in some runs. If one never does, the runs do not reach the dangerous
//! states, and their success proves little.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use strum::{EnumIter, IntoStaticStr};
use telegraft_cluster::chat::{Outcome, QueryError, WriteError};
use telegraft_cluster::http::Refusal;
use telegraft_cluster::raft::{AppendResult, Body, NodeId, ReadContext, ReadMode, Role, Term};

use crate::facts::Facts;
use crate::invariants::Event;
use crate::operation::{Call, Reply, Write};

/// A situation that must occur in some runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Situation {
    /// A node leads after another one did.
    LeaderChange,
    /// A node replaced the end of its log.
    SuffixSuperseded,
    /// A restarted node cut a torn batch off its log.
    TornBatchCut,
    /// A retry got the answer to a try under an earlier leader.
    RetryAcrossLeaders,
    /// A retry got the answer to a try from before the node's restart.
    RetryAfterRestart,
    /// A leader served a read by its lease.
    LeaseReadServed,
    /// A lease read had to wait because the lease had expired.
    LeaseExpired,
    /// A restarted node granted a vote.
    VoteAfterRestart,
    /// A message was acknowledged after all nodes had been down.
    FullStopRecovered,
    /// A follower got a read index from its leader.
    ReadIndexAtFollower,
    /// A leader stepped down without a new term.
    CheckQuorumSteppedDown,
    /// A node refused a pre-vote.
    PreVoteRefused,
    /// A follower gave its leader a hint where their logs may agree.
    ConflictHintUsed,
    /// A follower got entries that the leader had to read from its disk.
    CaughtUpFromLog,
    /// A log has more than one segment.
    SegmentSealed,
    /// A restarted node went on from a checkpoint.
    CheckpointLoaded,
    /// A node got a checkpoint from its leader, because it lacked dropped entries.
    CheckpointReceived,
    /// After that, the node's log began anew.
    LogBegunAnew,
    /// Messages were dropped.
    MessagesDropped,
    /// A read asked for dropped messages.
    DroppedMessagesRefused,
    /// A node has removed a segment of its log.
    SegmentRemoved,
    /// A node refused a request because its disk was full.
    DiskFullRefusal,
    /// A node stopped after a failed sync.
    FailedSyncStoppedANode,
    /// A node refused to start with a flipped bit in its log.
    CorruptionRefusedAtStart,
    /// A running node noticed a flipped bit.
    CorruptionRefusedRunning,
    /// A node lost its data directory.
    DirectoryLost,
    /// A message whose sender got no answer is in the log.
    UnknownDidHappen,
    /// A message whose sender got no answer is not in the log.
    UnknownDidNotHappen,
    /// A write was refused because its session had expired.
    ExpiredSessionRefused,
    /// A write was refused because its key was below the session's window.
    BelowWindowRefused,
    /// A leader handed over to another node.
    LeadershipTransferred,
    /// A frame was duplicated.
    FrameDuplicated,
    /// A frame was reordered.
    FrameReordered,
    /// A node was stopped in the middle of a step.
    StoppedInsideAPoll,
    /// A leader committed entries of an earlier term.
    EntriesOfAnOldTermCommitted,
    /// A candidate lost an election.
    ElectionSplit,
    /// A node went down for good.
    NodeLostForGood,
    /// A machine lost power at an operation on its disk.
    PowerCutAtAnEffect,
    /// A node got a message of an earlier term.
    MessageOfAnOldTerm,
    /// A message is in the log several times, and the client got the answer to the first try.
    AnswerFromFirstTry,
    /// A replica passed a write on to its leader.
    WritePassedOn,
    /// A node began to vote.
    VoterAdded,
    /// A leader removed itself.
    LeaderRemoved,
    /// The only voter committed entries.
    OneVoter,
    /// The leader of two voters committed entries.
    TwoVoters,
    /// A node restarted as the only voter while its former leader still led.
    OnlyVoterRestartedBesideLeader,
    /// A leader refused a change because no majority of the new voters answered.
    ChangeRefusedWithoutMajority,
    /// A node stopped because a voter told it that it had lost its directory.
    EmptiedStopped,
    /// Such a node had been the only first member, so it had begun a cluster of its own.
    SecondClusterStopped,
    /// A node learned that its directory is an older copy.
    OlderCopyNoticed,
    /// Such a node still lacked acknowledged entries while all nodes that had them were down.
    OlderCopyOutlastedLeader,
    /// `recover` refused a node that was catching up after a checkpoint.
    RecoverRefused,
    /// A cluster was recovered from a node that lacked committed entries.
    RecoverLostEntries,
    /// After `recover`, the old replicas had a leader of their own.
    OldSideLed,
    /// A node that needed a checkpoint answered reads again while clients wrote all the time.
    CaughtUpUnderLoad,
    /// A copy from the time of a sole voter stopped.
    SoleVoterCopyStopped,
    /// A replica of another cluster was a learner.
    StrangerAdded,
    /// A node learned that its state differs.
    DivergenceNoticed,
    /// The operator began a mistake while another one was under way.
    MistakesOverlapped,
    /// A majority took every write for a while, although the other nodes had lasting faults.
    SiegeWithstood,
    /// These writes were more than a disk holds.
    SmallDisksWrittenThrough,
    /// A leader took a burst of long messages.
    BurstTaken,
    /// A leader committed a burst that filled thin links.
    ThinLinksFilled,
    /// A cluster kept its rate through an overload of thin links.
    OverloadWithstood,
    /// The followers replaced a leader whose links trickled.
    TricklingLeaderReplaced,
    /// A node took the first sends of a turn, and refused the others.
    TurnPartlyRefused,
    /// A majority lost the ends of its logs.
    MajorityLostLogEnds,
    /// A subscriber went on after its last message, with a new subscription.
    SubscriptionResumed,
    /// A subscriber was told that it had missed dropped messages.
    SubscriberBehindDrop,
}

/// Counts how often each situation occurred.
#[derive(Debug, Default)]
pub struct Sometimes {
    counts: BTreeMap<Situation, u64>,
    last_leader: Option<(NodeId, Term)>,
    lease_reads: HashMap<(NodeId, ReadContext), bool>,
    asked_to_lead: HashMap<NodeId, Term>,
    /// When all nodes were last down; none once a message was acknowledged after that.
    full_stop: Option<Duration>,
}

impl Sometimes {
    /// Counts an occurrence.
    pub fn saw(&mut self, situation: Situation) {
        *self.counts.entry(situation).or_default() += 1;
    }

    /// Notes that all nodes are down.
    pub fn all_down(&mut self, now: Duration) {
        self.full_stop = Some(now);
    }

    /// Returns how often each situation occurred, by name.
    pub fn counts(&self) -> BTreeMap<&'static str, u64> {
        let counts = self.counts.iter();
        counts.map(|(each, count)| (each.into(), *count)).collect()
    }

    /// Looks for situations in an event.
    pub fn see(&mut self, facts: &Facts, node: NodeId, event: &Event) {
        match event {
            Event::Started { torn: true, .. } => self.saw(Situation::TornBatchCut),
            Event::Applied {
                outcome: Some(Outcome::Dropped),
                ..
            } => self.saw(Situation::MessagesDropped),
            Event::Loaded { .. } => self.saw(Situation::CheckpointLoaded),
            Event::Received { message, .. } => self.received(facts, node, message),
            Event::ReadTaken {
                context,
                mode: ReadMode::Lease,
                ..
            } => {
                let leads = facts.nodes[&node].role == Some(Role::Leader);
                self.lease_reads.insert((node, *context), leads);
            }
            Event::Fetched { entries } if *entries > 0 => self.saw(Situation::CaughtUpFromLog),
            Event::Woke {
                status,
                effects,
                wake,
                ..
            } => {
                if wake.superseded.is_some() {
                    self.saw(Situation::SuffixSuperseded);
                }
                if status.role == Role::Leader && self.last_leader != Some((node, status.term)) {
                    if self.last_leader.is_some_and(|(last, _)| last != node) {
                        self.saw(Situation::LeaderChange);
                    }
                    if self.asked_to_lead.get(&node) == Some(&(status.term - 1)) {
                        self.saw(Situation::LeadershipTransferred);
                    }
                    self.last_leader = Some((node, status.term));
                }
                if wake.role_before == Some(Role::Leader)
                    && status.role != Role::Leader
                    && status.term == wake.term_before
                {
                    self.saw(Situation::CheckQuorumSteppedDown);
                }
                if wake.role_before == Some(Role::Candidate)
                    && status.role != Role::Leader
                    && status.term >= wake.term_before
                    && status.role != Role::Candidate
                {
                    self.saw(Situation::ElectionSplit);
                }
                if status.commit_index > wake.commit_before
                    && status.role == Role::Leader
                    && facts.nodes[&node]
                        .log_term(wake.commit_before + 1)
                        .is_some_and(|term| term < status.term)
                {
                    self.saw(Situation::EntriesOfAnOldTermCommitted);
                }
                if status.commit_index > wake.commit_before && status.role == Role::Leader {
                    match facts.nodes[&node].members().configuration.voters.len() {
                        1 => self.saw(Situation::OneVoter),
                        2 => self.saw(Situation::TwoVoters),
                        _ => {}
                    }
                }
                for (context, outcome) in &effects.reads {
                    if let Some(true) = self.lease_reads.remove(&(node, *context))
                        && outcome.is_ok()
                    {
                        self.saw(Situation::LeaseReadServed);
                    }
                }
                // A lease answers at once. A read that still waits needs a round of heartbeats, so
                // the lease had expired.
                self.lease_reads.retain(|(of, _), leads| {
                    let waits = *of == node && *leads && status.serving;
                    if waits {
                        *self.counts.entry(Situation::LeaseExpired).or_default() += 1;
                    }
                    *of != node
                });
                for envelope in &effects.messages {
                    if let Body::Vote { pre_vote, granted } = envelope.message.body {
                        if pre_vote && !granted {
                            self.saw(Situation::PreVoteRefused);
                        }
                        if !pre_vote && granted && facts.nodes[&node].life > 1 {
                            self.saw(Situation::VoteAfterRestart);
                        }
                    }
                }
            }
            Event::Completed(operation) => self.completed(facts, operation),
            _ => {}
        }
    }

    fn received(
        &mut self,
        facts: &Facts,
        node: NodeId,
        message: &telegraft_cluster::raft::Message,
    ) {
        let observed = &facts.nodes[&node];
        if message.term < observed.term {
            self.saw(Situation::MessageOfAnOldTerm);
        }
        match message.body {
            Body::AppendReply {
                result: AppendResult::Conflict { hint_index, .. },
                ..
            } if hint_index > 0 && observed.role == Some(Role::Leader) => {
                self.saw(Situation::ConflictHintUsed);
            }
            Body::ReadIndexReply { index: Some(_), .. } => self.saw(Situation::ReadIndexAtFollower),
            Body::TimeoutNow => {
                self.asked_to_lead.insert(node, message.term);
            }
            _ => {}
        }
    }

    fn completed(&mut self, facts: &Facts, operation: &crate::operation::Operation) {
        let Some(reply) = &operation.reply else {
            return;
        };
        match reply {
            Reply::NotFound {
                error: QueryError::MessagesDropped { .. } | QueryError::InboxDropped { .. },
                ..
            } => self.saw(Situation::DroppedMessagesRefused),
            Reply::Refused(Refusal::DiskFull) => self.saw(Situation::DiskFullRefusal),
            Reply::Refused(Refusal::Storage(_)) => self.saw(Situation::CorruptionRefusedRunning),
            Reply::Done(Outcome::Refused(WriteError::SessionExpired(_))) => {
                self.saw(Situation::ExpiredSessionRefused);
            }
            Reply::Done(Outcome::Refused(WriteError::OutcomeUnknown(_))) => {
                self.saw(Situation::BelowWindowRefused);
            }
            Reply::Done(Outcome::Sent { index, term, .. }) => {
                let Call::Write {
                    write: Write::Send { id, .. },
                    ..
                } = &operation.call
                else {
                    return;
                };
                let after_stop = |stopped| operation.invoked >= stopped;
                if self.full_stop.take_if(|at| after_stop(*at)).is_some() {
                    self.saw(Situation::FullStopRecovered);
                }
                // If a later try is in the log as well, the answer was that of an earlier try.
                let again = facts.model.sends.get(id).is_some_and(|all| all.len() > 1);
                if again {
                    self.saw(Situation::AnswerFromFirstTry);
                    let observed = &facts.nodes[&operation.node];
                    if *term < facts.leading_term() {
                        self.saw(Situation::RetryAcrossLeaders);
                    }
                    if observed.life > 1 && *index <= observed.restored {
                        self.saw(Situation::RetryAfterRestart);
                    }
                }
            }
            _ => {}
        }
    }
}
