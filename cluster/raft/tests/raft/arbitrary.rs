//! Feeds a core with messages that follow no protocol. It must not panic, and must keep what it has committed.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use telegraft_raft::time::Time;
use telegraft_raft::{
    Append, AppendResult, Body, Completion, Config, Configuration, Entry, LogIndex, Members,
    Message, NodeId, Payload, Raft, ReadContext, ReadMode, Restored, Role, Term,
};

const SEEDS: u64 = 300;
const STEPS: u64 = 400;

/// Replica 1 with its disk. The peers exist only as senders.
struct Target {
    core: Raft,
    now: Time,
    rng: StdRng,
    /// All entries that the core has written, durable or not.
    log: Vec<Entry>,
    /// The completion of each write that is not durable yet.
    writing: VecDeque<Completion>,
    committed: LogIndex,
    /// The newest round that the core has sent.
    round: u64,
    /// The situations that have occurred.
    seen: BTreeSet<String>,
}

fn replicas(ids: impl IntoIterator<Item = NodeId>) -> BTreeMap<NodeId, String> {
    ids.into_iter().map(|id| (id, id.to_string())).collect()
}

impl Target {
    fn new(seed: u64) -> Self {
        let config = Config {
            id: 1,
            election_timeout: Duration::from_millis(100),
            heartbeat_interval: Duration::from_millis(10),
            max_append_bytes: 64,
            max_inflight_appends: 2,
            max_open_bytes: 1 << 10,
            tail_bytes: 128,
            max_pending_reads: 4,
        };
        let restored = Restored {
            configuration: Configuration {
                voters: replicas(1..=1 + seed % 3),
                learners: replicas([4]),
            },
            ..Restored::default()
        };
        Target {
            core: Raft::new(config, restored, seed, Time::ZERO),
            now: Time::ZERO,
            rng: StdRng::seed_from_u64(seed),
            log: Vec::new(),
            writing: VecDeque::new(),
            committed: 0,
            round: 0,
            seen: BTreeSet::new(),
        }
    }

    /// Mostly `number`, often one beside it, and sometimes an extreme.
    fn near(&mut self, number: u64) -> u64 {
        match self.rng.random_range(0..100) {
            0 => u64::MAX - self.rng.random_range(0..2),
            1 => u64::MAX / 2 + self.rng.random_range(0..2),
            2..5 => 0,
            5..15 => number.saturating_sub(self.rng.random_range(1..4)),
            15..25 => number.saturating_add(self.rng.random_range(1..4)),
            _ => number,
        }
    }

    /// An index near one that matters to the core, and a term near that of its entry.
    fn position(&mut self) -> (LogIndex, Term) {
        let status = self.core.status();
        let (base, last) = (status.first_index - 1, status.last_index);
        let marks = [base, status.commit_index, last, last];
        let mark = *marks.choose(&mut self.rng).unwrap();
        let index = self.near(mark);
        let entry = self.log.iter().find(|entry| entry.index == index);
        let term = entry.map_or(0, |entry| entry.term);
        (index, self.near(term))
    }

    fn some_replicas(&mut self) -> BTreeMap<NodeId, String> {
        replicas((1..=4).filter(|_| self.rng.random_bool(0.6)))
    }

    fn configuration(&mut self) -> Configuration {
        Configuration {
            voters: self.some_replicas(),
            learners: self.some_replicas(),
        }
    }

    fn entry(&mut self, index: LogIndex, term: Term) -> Entry {
        let payload = match self.rng.random_range(0..20) {
            0 => Payload::Configuration(self.configuration()),
            1 => Payload::Joint(Members {
                configuration: self.configuration(),
                outgoing: self.some_replicas(),
            }),
            2..6 => Payload::Noop,
            _ => Payload::Command(Bytes::from_static(b"text")),
        };
        Entry {
            index,
            term: self.near(term),
            payload,
        }
    }

    fn message(&mut self) -> Message {
        let mut term = self.near(self.core.status().term);
        let (index, term_there) = self.position();
        let round = self.near(self.round);
        let body = match self.rng.random_range(0..20) {
            0 => Body::RequestVote {
                pre_vote: self.rng.random(),
                transfer: self.rng.random(),
                last_index: index,
                last_term: term_there,
            },
            1..5 => {
                let (pre_vote, granted) = (self.rng.random(), self.rng.random_bool(0.9));
                term = term.saturating_add(u64::from(pre_vote && granted));
                Body::Vote { pre_vote, granted }
            }
            5..9 => Body::AppendEntries {
                prev_index: index,
                prev_term: term_there,
                entries: (1..=self.rng.random_range(0..4))
                    .map(|offset| self.entry(index.wrapping_add(offset), term))
                    .collect(),
                commit: self.position().0,
                round,
            },
            9..13 => Body::AppendReply {
                round,
                result: AppendResult::Matched { durable: index },
            },
            13..16 => Body::AppendReply {
                round,
                result: AppendResult::Conflict {
                    prev_index: self.position().0,
                    hint_index: index,
                    hint_term: term_there,
                },
            },
            16 => Body::ReadIndex { context: round },
            17 => Body::ReadIndexReply {
                context: round,
                index: Some(index),
            },
            _ => Body::TimeoutNow,
        };
        Message { term, body }
    }

    /// Passes the core a message, or other input that brings it into further states.
    fn feed(&mut self, step: u64) {
        let (now, from) = (self.now, self.rng.random_range(1..=5));
        match self.rng.random_range(0..30) {
            0 => {
                self.now = now + Duration::from_millis(self.rng.random_range(0..200));
                self.core.handle_timeout(self.now);
            }
            1..4 => drop(self.core.propose(now, Bytes::from_static(b"own"))),
            4 => self
                .core
                .read(now, ReadContext(step), ReadMode::Linearizable),
            5 => self.core.peer_unreachable(now, from),
            6 => {
                let next = self.configuration();
                let _ = self.core.change_members(now, next);
            }
            7 => {
                let through = self.core.forgettable(now, Duration::ZERO);
                self.core.forget_through(through);
            }
            8..13 => {
                if let Some(completion) = self.writing.pop_front() {
                    self.core.log_completed(now, completion);
                }
            }
            _ => {
                let message = self.message();
                if let Err(contradiction) = self.core.dispatch(now, from, message, Duration::ZERO) {
                    let name = format!("{contradiction:?}");
                    self.seen.extend(name.split('(').next().map(str::to_owned));
                }
            }
        }
    }

    fn write(&mut self, append: Append) {
        if let Some(first) = append.entries.first() {
            assert!(
                first.index > self.committed,
                "a committed entry is superseded"
            );
            self.log.retain(|entry| entry.index < first.index);
            assert_eq!(first.index, self.log.len() as u64 + 1, "the log has a gap");
        }
        self.log.extend(append.entries);
        self.writing.push_back(Completion {
            entries_through: append.batch,
            hard_state_through: append.batch,
            last: self
                .log
                .last()
                .map_or((0, 0), |last| (last.term, last.index)),
        });
    }

    fn carry_out_effects(&mut self) {
        let effects = self.core.take_effects(self.now);
        if let Some(append) = effects.append {
            self.write(append);
        }
        for envelope in effects.messages {
            if let Body::AppendEntries { round, .. } = envelope.message.body {
                self.round = round;
            }
        }
        for fetch in effects.fetches {
            let entry = self.log.iter().find(|entry| entry.index == fetch.first);
            let entries = entry.into_iter().cloned().collect();
            self.core
                .entries_fetched(self.now, fetch.peer, fetch.first, entries);
        }
        let status = self.core.status();
        if let Some(committed) = effects.committed {
            assert!(committed.through > self.committed);
            self.committed = committed.through;
            self.seen.insert(format!("{} commits", status.role));
        }
        assert!(self.committed <= self.log.len() as u64);
        assert!(self.log.is_sorted_by_key(|entry| entry.term));
        assert!(status.role == Role::Leader || status.peers.is_empty());
        let mut peers = status.peers.iter();
        assert!(peers.all(|peer| peer.match_index <= status.last_index));
    }
}

/// Names the seed of a run that panics.
struct Seed(u64);

impl Drop for Seed {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("seed {}", self.0);
        }
    }
}

#[test]
fn no_message_makes_the_core_panic() {
    let mut seen = BTreeSet::new();
    for seed in (0..SEEDS).map(Seed) {
        let mut target = Target::new(seed.0);
        for step in 0..STEPS {
            target.feed(step);
            if target.rng.random() {
                target.carry_out_effects();
            }
        }
        seen.append(&mut target.seen);
    }
    let wanted = [
        "leader commits",
        "follower commits",
        "Malformed",
        "SecondLeader",
        "UnknownRound",
        "UnsentEntry",
        "ChangedEntry",
        "LostCommit",
    ];
    assert!(wanted.iter().all(|it| seen.contains(*it)), "{seen:?}");
}
