//! A state of the search (all replicas, the packets between them and the relevant past), and the steps from it.

use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use stateright::{Model, Property};
use telegraft_raft::{AppendResult, Body, NodeId, Role};

use crate::bounds::{MAX_CHECKPOINTS, MAX_NODES, MAX_WRITES, Used};
use crate::coverage::CoverageGoal;
use crate::explorer::Explorer;
use crate::history::{Broken, History};
use crate::input::Input;
use crate::names::{Fingerprints, MAX_NAMINGS, mix};
use crate::replica::{Outcome, Replica};
use crate::rules::Rule;
use crate::spent;
use crate::view::place;

/// The only property that stateright checks. The state holds the broken rule.
pub(crate) const SAFETY: &str = "safety";

/// One state of the whole cluster.
#[derive(Clone, Debug)]
pub struct World {
    /// The number of each replica's state, in the order of the ids.
    pub(crate) replicas: [u32; MAX_NODES],
    /// The numbers of the packets that may arrive, sorted.
    pub(crate) network: Arc<[u32]>,
    /// The sum of their hashes, for each naming.
    pub(crate) network_fingerprints: Fingerprints,
    /// The numbers of the checkpoints so far.
    checkpoints: [Option<u32>; MAX_CHECKPOINTS],
    pub(crate) history: History,
    pub(crate) used: Used,
    pub(crate) broken: Option<Rule>,
    /// A hash that is equal for worlds that differ only in the ids of their replicas.
    pub(crate) fingerprint: u64,
}

impl PartialEq for World {
    fn eq(&self, other: &Self) -> bool {
        self.fingerprint == other.fingerprint
    }
}

impl Hash for World {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.fingerprint);
    }
}

/// A step of the search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// A replica, given by its place, gets an input that is not a packet.
    Happen(u8, Input),
    /// A packet arrives. Without a bound on duplicates it may arrive again.
    Deliver(u32),
    /// A packet arrives, and a duplicate of it may arrive later.
    Duplicate(u32),
    /// A packet is lost, and its sender gets a notice.
    Lose(u32),
}

impl Explorer {
    /// Returns the state after an action, with a text if the action breaks a rule. `None` if the action changes
    /// nothing or exceeds the bounds.
    pub(crate) fn advance(&self, world: &World, action: Action) -> Option<(World, Option<String>)> {
        let mut used = world.used;
        let mut removed = None;
        let (at, input) = match action {
            Action::Happen(at, input) => (usize::from(at), input),
            Action::Deliver(packet) => {
                removed = self.bounds.duplicates.map(|_| packet);
                (place(self.packets.get(packet).to), Input::Deliver(packet))
            }
            Action::Duplicate(packet) => {
                used.duplicates += 1;
                (place(self.packets.get(packet).to), Input::Deliver(packet))
            }
            Action::Lose(packet) => {
                used.losses += 1;
                removed = self.bounds.duplicates.map(|_| packet);
                let packet = self.packets.get(packet);
                let to = u8::try_from(packet.to).expect("ids are small");
                (place(packet.from), Input::MessageLost(to))
            }
        };
        match input {
            Input::Propose(_) => used.commands += 1,
            Input::Crash { .. } => used.crashes += 1,
            Input::Heartbeat => used.heartbeats += 1,
            Input::Read(_) => used.reads += 1,
            Input::Transfer(_) => used.transfers += 1,
            Input::Change(_) => used.changes += 1,
            Input::Drop(_) => used.checkpoints += 1,
            Input::Install { .. } => used.installs += 1,
            _ => {}
        }
        let before = world.replicas[at];
        let (next, sent, answered, goals) = match self.outcome(before, input) {
            Outcome::Step {
                next,
                sent,
                answered,
                goals,
            } => (*next, sent, answered, goals),
            Outcome::Broken { rule, text } => return Some(self.end(world, *rule, text.clone())),
        };
        let view = self.view(next);
        if view.term > self.last_term() {
            return None;
        }
        if view.writes > MAX_WRITES {
            self.cut.store(true, Ordering::Relaxed);
            return None;
        }
        let answers = answered.iter().any(|(_, index)| index.is_some());
        if next == before && sent.is_empty() && !answers && removed.is_none() {
            return None;
        }
        let mut after = world.clone();
        after.used = used;
        after.replicas[at] = next;
        if let Input::Drop(_) = input {
            after.checkpoints[usize::from(world.used.checkpoints)] = Some(self.checkpoint_of(next));
        }
        let network_grew = self.carry(&mut after, sent, removed, next != before);
        if next == before && !network_grew && !answers && removed.is_none() {
            return None;
        }
        goals.iter().for_each(|goal| self.see(*goal));
        self.see_step(world, &after, action);
        match self.judge(&mut after, at, before, input, answered) {
            Ok(()) => {
                self.seal(&mut after);
                Some((after, None))
            }
            Err((rule, text)) => Some(self.end(&after, rule, text)),
        }
    }

    /// Records the kind of a step.
    fn see_step(&self, before: &World, after: &World, action: Action) {
        let goal = match action {
            Action::Deliver(packet) | Action::Duplicate(packet) => {
                if after.network.binary_search(&packet).is_ok() {
                    self.see(CoverageGoal::StaysOnItsWay);
                }
                self.see_arrival(before, packet);
                CoverageGoal::Arrived
            }
            Action::Lose(_) => CoverageGoal::LossTold,
            Action::Happen(at, input) => match input {
                Input::Complete => CoverageGoal::Durable,
                Input::ElectionTimeout => CoverageGoal::Campaigned,
                Input::QuorumTimeout => CoverageGoal::Deserted,
                Input::Heartbeat => CoverageGoal::Beat,
                Input::Propose(_) => CoverageGoal::Proposed,
                Input::Crash { .. } => {
                    if self.view(before.replicas[usize::from(at)]).leads() {
                        self.see(CoverageGoal::LeaderCrashed);
                    }
                    CoverageGoal::Crashed
                }
                Input::Learn(_) => CoverageGoal::Learned,
                Input::Read(_) => CoverageGoal::ReadAsked,
                Input::Transfer(_) => CoverageGoal::HandOverAsked,
                Input::Change(_) => CoverageGoal::ChangeAsked,
                Input::Drop(_) => CoverageGoal::Dropped,
                Input::Install { .. } => CoverageGoal::Installed,
                Input::Deliver(_) | Input::MessageLost(_) => {
                    unreachable!("packets have actions of their own")
                }
            },
        };
        self.see(goal);
    }

    fn see_arrival(&self, before: &World, packet: u32) {
        let packet = self.packets.get(packet);
        let receiver = &self.replica(before, place(packet.to)).view;
        let same_term = u64::from(receiver.term) == packet.message.term;
        match &packet.message.body {
            // The follower has matched a later entry, so a message that the leader sent later has overtaken
            // this one.
            Body::AppendEntries {
                prev_index,
                entries,
                ..
            } => {
                let end = prev_index + entries.len() as u64;
                let is_older = |(leader, matched, _)| leader == packet.from && matched > end;
                if same_term && receiver.followed.is_some_and(is_older) {
                    self.see(CoverageGoal::Overtaken);
                }
            }
            Body::AppendReply {
                result: AppendResult::Conflict { prev_index, .. },
                ..
            } if same_term && *prev_index > 0 => self.see(CoverageGoal::Refused),
            Body::TimeoutNow if same_term && receiver.role == Role::Follower => {
                self.see(CoverageGoal::HandedOver);
            }
            _ => {}
        }
    }

    fn judge(
        &self,
        after: &mut World,
        at: usize,
        before: u32,
        input: Input,
        answered: &[(u8, Option<u8>)],
    ) -> Result<(), Broken> {
        if let Input::Read(read) = input {
            after.history.ask(read);
        }
        let views = after.replicas.map(|replica| self.view(replica));
        let views = &views[..self.bounds.nodes];
        let see = |goal| self.see(goal);
        after.history.judge(self.view(before), at, views, see)?;
        let mut answered = answered.iter();
        answered.try_for_each(|(read, index)| after.history.answer(*read, *index))
    }

    /// Returns the last state of a path, in which a rule is broken.
    fn end(&self, world: &World, rule: Rule, text: String) -> (World, Option<String>) {
        let mut world = world.clone();
        world.broken = Some(rule);
        world.fingerprint = mix(world.fingerprint ^ (1 + rule as u64));
        (world, Some(text))
    }

    /// Adds the sent packets to the network, and removes the delivered one. If it removes one, or with `prune`, it
    /// also removes the packets that are spent now. Returns whether it has added any.
    fn carry(&self, world: &mut World, sent: &[u32], removed: Option<u32>, prune: bool) -> bool {
        let mut network = None;
        let mut grew = false;
        for packet in sent {
            let now: &[u32] = network.as_deref().unwrap_or(&world.network);
            let Err(_) = now.binary_search(packet) else {
                continue;
            };
            if spent::is_spent(self, world, *packet) {
                continue;
            }
            let network = network.get_or_insert_with(|| world.network.to_vec());
            let at = network.partition_point(|other| other < packet);
            network.insert(at, *packet);
            grew = true;
        }
        if prune || removed.is_some() {
            let mut kept = network.take().unwrap_or_else(|| world.network.to_vec());
            // If the step has sent the same packet again, keep it.
            let removed = removed.filter(|packet| !sent.contains(packet));
            kept.retain(|packet| {
                Some(*packet) != removed && !spent::is_spent(self, world, *packet)
            });
            network = Some(kept);
        }
        if let Some(network) = network {
            world.network_fingerprints = [0; MAX_NAMINGS];
            for packet in &network {
                let fingerprints = &self.packets.get(*packet).fingerprints;
                for (sum, fingerprint) in world.network_fingerprints.iter_mut().zip(fingerprints) {
                    *sum = sum.wrapping_add(*fingerprint);
                }
            }
            world.network = network.into();
        }
        grew
    }

    /// Sets the hash of the world.
    fn seal(&self, world: &mut World) {
        let replicas = world
            .replicas
            .map(|replica| &self.replicas.get(replica).fingerprints);
        world.fingerprint = self.fingerprint(world, replicas, &world.network_fingerprints);
    }

    /// Hashes a world with the given hashes of its replicas and packets. It takes the least hash over all namings,
    /// so that the ids make no difference.
    pub(crate) fn fingerprint(
        &self,
        world: &World,
        replicas: [&Fingerprints; MAX_NODES],
        network: &Fingerprints,
    ) -> u64 {
        let nodes = self.bounds.nodes;
        let least = (0..self.namings.len())
            .map(|naming| {
                let mut sum = mix(network[naming]);
                for replica in &replicas[..nodes] {
                    sum = sum.wrapping_add(replica[naming]);
                }
                for (term, leader) in world.history.leaders() {
                    let name = self.namings.name(naming, leader);
                    sum = sum.wrapping_add(mix((term as u64) << 8 | name));
                }
                mix(sum)
            })
            .min();
        let mut least = least.expect("there is a naming");
        // Checkpoints hold committed entries, so their lengths identify them.
        for checkpoint in world.checkpoints.into_iter().flatten() {
            least = least.wrapping_add(mix(self.checkpoints.get(checkpoint).len() as u64));
        }
        mix(least ^ mix(world.history.fingerprint() ^ mix(world.used.fingerprint())))
    }
}

impl Model for Explorer {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        let mut replicas = [0; MAX_NODES];
        for (id, number) in (1..=self.bounds.nodes as NodeId).zip(&mut replicas) {
            let replica = Replica::fresh(id, &self.bounds, &self.namings);
            let identity = replica.identity(&self.bounds);
            *number = self.replicas.number_of(identity, || replica);
        }
        let mut world = World {
            replicas,
            network: Arc::from([]),
            network_fingerprints: [0; MAX_NAMINGS],
            checkpoints: [None; _],
            history: History::new(self.bounds.first_voters()),
            used: Used::default(),
            broken: None,
            fingerprint: 0,
        };
        self.seal(&mut world);
        vec![world]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        if world.broken.is_some() || self.stopped.load(Ordering::Relaxed) {
            return;
        }
        let (bounds, used) = (&self.bounds, &world.used);
        let nodes = u8::try_from(bounds.nodes).expect("bounds are small");
        for at in 0..nodes {
            let view = self.view(world.replicas[usize::from(at)]);
            let mut push = |input| actions.push(Action::Happen(at, input));
            let restart = used.crashes.saturating_add(used.installs + 1);
            if used.checkpoints < bounds.checkpoints {
                let kept = (1..=view.forgettable).skip(view.base);
                kept.for_each(|index| push(Input::Drop(index)));
            }
            for checkpoint in world.checkpoints.into_iter().flatten() {
                if used.installs < bounds.checkpoints && self.may_install(world, view, checkpoint) {
                    for survive in 0..=view.writes {
                        push(Input::Install {
                            checkpoint,
                            survive,
                            restart,
                        });
                    }
                }
            }
            if used.crashes < bounds.crashes {
                for survive in 0..=view.writes {
                    let crash = restart;
                    push(Input::Crash { survive, crash });
                }
            }
            let may_time_out = view.term < self.last_term();
            if view.leads() {
                if may_time_out && nodes > 1 {
                    push(Input::QuorumTimeout);
                }
                if used.heartbeats < bounds.heartbeats {
                    push(Input::Heartbeat);
                }
                if used.commands < bounds.commands {
                    push(Input::Propose(used.commands));
                }
                if used.transfers < bounds.transfers {
                    let others = (1..=nodes).filter(|id| *id != at + 1);
                    others.for_each(|other| push(Input::Transfer(other)));
                }
                if used.changes < bounds.changes {
                    let now = (1 << bounds.first_voters()) - 1;
                    let others = (1..1 << nodes).filter(|voters| *voters != now);
                    others.for_each(|voters| push(Input::Change(voters)));
                }
            } else if may_time_out {
                push(Input::ElectionTimeout);
            }
            if !bounds.every_message {
                // Any replica with a later term may have refused a message of this one.
                let all = &world.replicas[..usize::from(nodes)];
                let terms = all.iter().map(|other| self.view(*other).durable_term);
                let mut later: Vec<u8> = terms.filter(|term| *term > view.term).collect();
                later.sort_unstable();
                later.dedup();
                later.into_iter().for_each(|term| push(Input::Learn(term)));
            }
            let may_read = matches!(view.role, Role::Leader | Role::Follower);
            if may_read && used.reads < bounds.reads {
                push(Input::Read(used.reads));
            }
            if view.writes > 0 {
                push(Input::Complete);
            }
        }
        let may_duplicate = bounds.duplicates.is_some_and(|most| used.duplicates < most);
        for packet in world.network.iter().copied() {
            if used.losses < bounds.losses {
                actions.push(Action::Lose(packet));
            }
            if may_duplicate {
                actions.push(Action::Duplicate(packet));
            }
            actions.push(Action::Deliver(packet));
        }
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        self.advance(world, action).map(|(next, _)| next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always(SAFETY, |_, world: &World| {
            world.broken.is_none()
        })]
    }
}
