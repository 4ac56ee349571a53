//! One state of one replica: the real core with a disk, and the outcome of each input.

use std::any::Any;
use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};
use std::panic::{self, AssertUnwindSafe};
use std::sync::RwLock;
use std::time::Duration;

use bytes::Bytes;
use telegraft_raft::time::Time;
use telegraft_raft::{
    Body, Completion, Config, Configuration, Envelope, Fingerprint, Message, NodeId, Raft,
    ReadContext, ReadMode, Role, Status,
};

use crate::bounds::Bounds;
use crate::coverage::CoverageGoal;
use crate::disk::Disk;
use crate::explorer::Explorer;
use crate::input::{CodeHasher, Input};
use crate::names::{Fingerprints, Namings, identity};
use crate::packet::{forget_round, is_explored};
use crate::rules::Rule;
use crate::verdict;
use crate::view::{View, small};

/// No number of heartbeat intervals in a search comes near this timeout.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(3600);
const HEARTBEAT_INTERVAL: Duration = Duration::from_micros(1);
/// The heartbeat interval in searches with reads. There no heartbeat is due, and no question is repeated.
const NEVER: Duration = Duration::from_secs(1_000_000 * 3600);
/// After this time, every promise not to vote has ended and every election timeout has expired.
const LONG: Duration = Duration::from_secs(10 * 3600);
/// More bytes than all logs and messages of a search have.
const ROOM_BYTES: usize = 1 << 20;
/// More messages and reads than a search has.
const ROOM: usize = 64;

/// The outcome of an input.
#[derive(Debug)]
pub(crate) enum Outcome {
    /// The replica took a step.
    Step {
        /// The number of its new state.
        next: u32,
        /// The numbers of the packets that it sent.
        sent: Box<[u32]>,
        /// Reads that were answered with an index, or refused.
        answered: Box<[(u8, Option<u8>)]>,
        goals: Box<[CoverageGoal]>,
    },
    /// The step broke a rule. The text says how.
    Broken { rule: Rule, text: String },
}

/// A replica after a step, and its output.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) replica: Replica,
    pub(crate) sent: Vec<Envelope>,
    pub(crate) answered: Vec<(u8, Option<u8>)>,
    pub(crate) goals: Vec<CoverageGoal>,
}

/// One state of a replica.
#[derive(Debug)]
pub(crate) struct Replica {
    core: Raft,
    /// Advances only with inputs that take time. States that differ only in it count as one.
    clock: Time,
    disk: Disk,
    pub(crate) view: View,
    pub(crate) fingerprints: Fingerprints,
    /// The numbers of known outcomes, by the code of the input.
    outcomes: RwLock<HashMap<u32, u32, BuildHasherDefault<CodeHasher>>>,
}

impl Replica {
    /// A replica that starts for the first time.
    pub(crate) fn fresh(id: NodeId, bounds: &Bounds, namings: &Namings) -> Self {
        let disk = Disk::default();
        let core = start(id, &disk, 0, Time::ZERO, bounds);
        Replica::new(core, Time::ZERO, disk, bounds, namings)
    }

    fn new(core: Raft, clock: Time, disk: Disk, bounds: &Bounds, namings: &Namings) -> Self {
        let view = View::new(&core, &disk, clock);
        let mut replica = Replica {
            core,
            clock,
            disk,
            view,
            fingerprints: [0; _],
            outcomes: RwLock::default(),
        };
        replica.fingerprints =
            namings.fingerprints(|hasher, name| replica.fingerprint(bounds, hasher, name));
        replica
    }

    fn fingerprint(
        &self,
        bounds: &Bounds,
        hasher: &mut dyn Hasher,
        name: &dyn Fn(NodeId) -> NodeId,
    ) {
        self.fingerprint_with(bounds, hasher, name, &|message| {
            is_explored(message, bounds)
        });
    }

    /// Hashes the replica. Of the messages that wait for the disk, it includes those that matter.
    fn fingerprint_with(
        &self,
        bounds: &Bounds,
        hasher: &mut dyn Hasher,
        name: &dyn Fn(NodeId) -> NodeId,
        matters: &dyn Fn(&Message) -> bool,
    ) {
        let mut out = Fingerprint {
            hasher,
            name,
            reads: bounds.reads > 0,
            matters,
        };
        self.core.fingerprint(self.clock, &mut out);
        self.disk.fingerprint(&mut out);
    }

    /// The hashes of the replica without the messages that wait for its disk.
    #[cfg(test)]
    pub(crate) fn fingerprints_without_held(
        &self,
        bounds: &Bounds,
        namings: &Namings,
    ) -> Fingerprints {
        namings.fingerprints(|hasher, name| self.fingerprint_with(bounds, hasher, name, &|_| false))
    }

    /// A hash that identifies this state of this replica.
    pub(crate) fn identity(&self, bounds: &Bounds) -> u128 {
        identity(|hasher, name| self.fingerprint(bounds, hasher, name))
    }

    /// Returns the number of the outcome of an input. Calls `find` the first time.
    pub(crate) fn outcome(&self, input: Input, find: impl FnOnce() -> u32) -> u32 {
        let code = input.code();
        let known = self
            .outcomes
            .read()
            .expect("no thread panics while it holds the lock");
        if let Some(outcome) = known.get(&code) {
            return *outcome;
        }
        drop(known);
        let outcome = find();
        let mut known = self
            .outcomes
            .write()
            .expect("no thread panics while it holds the lock");
        known.insert(code, outcome);
        outcome
    }

    /// Runs the core with an input. A panic of the core counts as a failed assertion.
    pub(crate) fn step(&self, input: Input, explorer: &Explorer) -> Result<Step, (Rule, String)> {
        let run = || self.try_step(input, explorer);
        panic::catch_unwind(AssertUnwindSafe(run))
            .unwrap_or_else(|panic| Err((Rule::Assertions, text_of(&*panic))))
    }

    fn try_step(&self, input: Input, explorer: &Explorer) -> Result<Step, (Rule, String)> {
        let (bounds, namings) = (&explorer.bounds, &explorer.namings);
        let mut core = self.core.fork(0);
        let mut disk = self.disk.clone();
        let mut clock = self.clock;
        let mut goals = Vec::new();
        match input {
            Input::Deliver(packet) => {
                let packet = explorer.packets.get(packet);
                // A refusal because of a promise has the same effect as a lost request. So let time pass
                // until no promise is left. The refusal of a leader does not depend on time.
                let asks = matches!(packet.message.body, Body::RequestVote { .. });
                if asks && !self.view.leads() {
                    clock = clock + LONG;
                }
                core.dispatch(clock, packet.from, packet.message.clone(), Duration::ZERO)
                    .expect("correct replicas do not contradict each other");
            }
            Input::Complete => {
                let completed = disk.complete().expect("a write is open");
                if !completed.vote_kept {
                    let text = format!("durable is now {:?}", disk.hard_state);
                    return Err((Rule::OneVote, text));
                }
                let completion = Completion {
                    entries_through: completed.batch,
                    hard_state_through: completed.batch,
                    last: disk.last(),
                };
                core.log_completed(clock, completion);
            }
            Input::ElectionTimeout | Input::QuorumTimeout => {
                clock = clock + LONG;
                core.handle_timeout(clock);
                if !bounds.every_message {
                    grant_pre_votes(&mut core, clock, bounds);
                }
            }
            Input::Learn(term) => {
                let refusal = Message {
                    term: term.into(),
                    body: Body::Vote {
                        pre_vote: false,
                        granted: false,
                    },
                };
                // Only the term matters, so any peer will do as the sender.
                let from = if core.status().id == 1 { 2 } else { 1 };
                core.step(clock, from, refusal);
            }
            Input::Heartbeat => {
                clock = clock + HEARTBEAT_INTERVAL;
                core.handle_timeout(clock);
            }
            // Ignore refusals: they change nothing.
            Input::Propose(command) => {
                let _ = core.propose(clock, Bytes::copy_from_slice(&[command]));
            }
            Input::Crash { survive, crash } => {
                stop(&mut disk, survive, &mut goals)?;
                core = start(self.id(), &disk, crash, clock, bounds);
            }
            Input::Drop(index) => {
                core.forget_through(index.into());
                disk.base = index.into();
            }
            Input::Install {
                checkpoint,
                survive,
                restart,
            } => {
                stop(&mut disk, survive, &mut goals)?;
                goals.push(if disk.install(explorer.checkpoints.get(checkpoint)) {
                    CoverageGoal::LogBegunAnew
                } else {
                    CoverageGoal::LateCheckpoint
                });
                core = start(self.id(), &disk, restart, clock, bounds);
            }
            Input::Read(read) => {
                core.read(clock, ReadContext(read.into()), ReadMode::Linearizable);
            }
            Input::Transfer(to) => {
                let _ = core.transfer_leadership(clock, to.into());
            }
            Input::Change(voters) => {
                let ids = (1..=bounds.nodes as NodeId).filter(|id| voters & 1 << (id - 1) != 0);
                let _ = core.change_members(clock, configuration(ids));
            }
            Input::MessageLost(peer) => core.peer_unreachable(clock, peer.into()),
        }
        let effects = core.take_effects(clock);
        disk.writes.extend(effects.append);
        verdict::check_members(&core, &disk, first_members(bounds))?;
        if core.status().peers.iter().any(|peer| peer.needs_checkpoint) {
            goals.push(CoverageGoal::CheckpointNeeded);
        }
        let replica = Replica::new(core, clock, disk, bounds, namings);
        let mut sent = effects.messages;
        sent.retain(|envelope| is_explored(&envelope.message, bounds));
        if bounds.reads == 0 {
            // Without reads, packets that differ only in their round count as one. Round 0 has always begun.
            sent.iter_mut()
                .for_each(|envelope| forget_round(&mut envelope.message));
        }
        let step = Step {
            replica,
            sent,
            answered: effects
                .reads
                .iter()
                .map(|(read, index)| (small(read.0), index.ok().map(small)))
                .collect(),
            goals,
        };
        let restarted = matches!(input, Input::Crash { .. } | Input::Install { .. });
        verdict::check_step(self, step, effects.committed.as_ref(), restarted)
    }

    pub(crate) fn id(&self) -> NodeId {
        self.core.status().id
    }

    pub(crate) fn disk(&self) -> &Disk {
        &self.disk
    }
}

/// Grants a pre-candidate all pre-votes.
fn grant_pre_votes(core: &mut Raft, now: Time, bounds: &Bounds) {
    let Status { id, term, .. } = core.status();
    for from in (1..=bounds.nodes as NodeId).filter(|from| *from != id) {
        if core.status().role != Role::PreCandidate {
            break;
        }
        let body = Body::Vote {
            pre_vote: true,
            granted: true,
        };
        let term = term + 1;
        core.step(now, from, Message { term, body });
    }
}

fn config(id: NodeId, bounds: &Bounds) -> Config {
    Config {
        id,
        election_timeout: ELECTION_TIMEOUT,
        heartbeat_interval: if bounds.reads > 0 {
            NEVER
        } else {
            HEARTBEAT_INTERVAL
        },
        max_append_bytes: if bounds.single_entries { 1 } else { ROOM_BYTES },
        max_inflight_appends: ROOM,
        max_open_bytes: ROOM_BYTES,
        tail_bytes: ROOM_BYTES,
        max_pending_reads: ROOM,
    }
}

/// Ends a process: `survive` of its open writes become durable, and the others are lost.
fn stop(disk: &mut Disk, survive: u8, goals: &mut Vec<CoverageGoal>) -> Result<(), (Rule, String)> {
    if survive > 0 {
        goals.push(CoverageGoal::WritesSurvived);
    }
    for _ in 0..survive {
        if disk.complete().is_some_and(|done| !done.vote_kept) {
            let text = format!("durable is now {:?}", disk.hard_state);
            return Err((Rule::OneVote, text));
        }
    }
    if !disk.writes.is_empty() {
        goals.push(CoverageGoal::WritesLost);
        disk.writes.clear();
    }
    Ok(())
}

/// Starts a core from its disk. `restart` is the number of the restart, or 0 for the first start.
fn start(id: NodeId, disk: &Disk, restart: u8, now: Time, bounds: &Bounds) -> Raft {
    // Each run numbers its questions from another start, as a random seed ensures in production.
    let seed = if bounds.reads > 0 { restart.into() } else { 0 };
    let restored = disk.restored(first_members(bounds), restart > 0);
    Raft::new(config(id, bounds), restored, seed, now)
}

fn first_members(bounds: &Bounds) -> Configuration {
    configuration(1..=bounds.first_voters() as NodeId)
}

fn configuration(voters: impl Iterator<Item = NodeId>) -> Configuration {
    Configuration {
        voters: voters.map(|id| (id, String::new())).collect(),
        ..Configuration::default()
    }
}

fn text_of(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(ToString::to_string);
    text.or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "a panic without a text".to_owned())
}
