//! The state that the clients, the nemesis and the monitor share during a run.

use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock};

use telegraft_cluster::http::api::Message;
use telegraft_generator::driver::Trouble;
use telegraft_generator::driver::telegraft::inspector::Statuses;
use telegraft_generator::engine::findings::Findings;
use telegraft_history::{Kind, Rule};
use tokio::sync::watch;
use tokio::time::Instant;

use super::leaders::Leaders;
use super::nemesis::FaultId;
use super::stamps::Timestamps;
use super::successes::Successes;
use crate::check::Reason;
use crate::threads::lock;

/// Counters and signals for all parts of a run.
#[derive(Debug, Default)]
pub(super) struct LiveState {
    /// The number of operations that succeeded.
    pub(super) ok: AtomicU64,

    /// The number of operations that may have had an effect.
    pub(super) unknown: AtomicU64,
    /// The number of writes that a session has refused because they were below its window.
    pub(super) rejected_below_window: AtomicU64,
    /// The number of reads that were refused because their messages were dropped.
    pub(super) reads_of_dropped: AtomicU64,
    /// The number of messages that subscriptions have delivered.
    pub(super) delivered: AtomicU64,
    /// The number of retries.
    pub(super) retries: AtomicU64,
    /// The number of large messages that clients still have to send, so that a replica notices its
    /// full disk.
    pub(super) ballast_messages_left: AtomicU64,
    /// Whether a fault is about to begin. All clients then write without a pause.
    pub(super) write_burst: watch::Sender<bool>,
    /// The leader's id; 0 if it is not known.
    pub(super) leader: AtomicU64,
    /// Descriptions of the current faults.
    faults: Mutex<BTreeMap<FaultId, String>>,
    /// The number of reads of each kind that got 503.
    refused_reads: Mutex<BTreeMap<Kind, u64>>,
    successes: Mutex<Successes>,
    /// The last poll of the replicas.
    pub(super) statuses: Mutex<Statuses>,
    stamps: Mutex<Timestamps>,
    leaders: Mutex<Leaders>,
    /// Responses that are wrong under any fault.
    violations: Mutex<Findings<Reason>>,
    /// The rule that the first of the `violations` broke.
    first_broken_rule: OnceLock<BrokenRule>,
    incarnations: Mutex<Incarnations>,
}

/// The rule that a violation broke, which narrows down the bugs that can have caused it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BrokenRule {
    /// A rule of the history checker.
    History(Rule),
    /// Two replicas led the same term.
    ElectionSafety,
    /// A leader lacked a committed entry.
    LeaderCompleteness,
    /// A rule that points to none of the situations' bugs.
    Other,
}

/// One process of a replica, from its start to its exit.
#[derive(Debug, PartialEq, Eq, Hash)]
struct ReplicaProcess {
    replica: u64,
    incarnation: u64,
}

/// A room or a user's inbox that clients read, by its id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum ReadSource {
    Room(u64),
    Inbox(u64),
}

/// What is known about each incarnation of a replica. Each restart begins a new incarnation.
#[derive(Debug, Default)]
struct Incarnations {
    /// The number of restarts of each replica, which is the number of its current incarnation.
    restarts: HashMap<u64, u64>,
    /// The last incarnation in which a replica has served a read of a room or inbox.
    served: HashMap<(u64, ReadSource), u64>,
    /// The checkpoints that were received, by replica and incarnation. A restart resets a replica's
    /// own count.
    checkpoints: HashMap<ReplicaProcess, u64>,
}

impl LiveState {
    /// Notes that a fault begins.
    pub(super) fn fault_begins(&self, id: FaultId, description: &str) {
        lock(&self.faults).insert(id, description.to_owned());
    }

    /// Notes that a fault has ended.
    pub(super) fn fault_ends(&self, id: FaultId) {
        lock(&self.faults).remove(&id);
    }

    /// Waits until a fault is about to begin.
    pub(super) async fn wait_for_write_burst(&self) {
        // This cannot fail: the sender lives as long as `self`.
        let _ = self.write_burst.subscribe().wait_for(|is_on| *is_on).await;
    }

    /// Describes the current faults.
    pub(super) fn current_faults(&self) -> String {
        let faults = lock(&self.faults);
        let texts: Vec<&str> = faults.values().map(String::as_str).collect();
        texts.join("; ")
    }

    /// Returns what has succeeded so far.
    pub(super) fn successes(&self) -> MutexGuard<'_, Successes> {
        lock(&self.successes)
    }

    /// Notes why a read has failed.
    pub(super) fn read_failed(&self, kind: Kind, error_kind: Trouble) {
        if error_kind == Trouble::Status(503) {
            *lock(&self.refused_reads).entry(kind).or_default() += 1;
        }
    }

    /// Returns the number of reads of each kind that got 503, as a follower may answer.
    pub(super) fn refused_reads(&self) -> BTreeMap<Kind, u64> {
        lock(&self.refused_reads).clone()
    }

    /// Compares the timestamps on a page with those on earlier pages.
    pub(super) fn compare_timestamps(&self, room: u64, replica: u64, page: &[Message<'_>]) {
        if let Some(difference) = lock(&self.stamps).record_page(room, replica, page) {
            self.add_violation_of(BrokenRule::Other, || difference);
        }
    }

    /// Runs a poll of the replicas, which must begin after the last one has ended. Records a
    /// violation for two leaders in one term, or for a term that goes down.
    pub(super) async fn check_poll(&self, poll: impl Future<Output = Statuses>) -> Statuses {
        let incarnations = lock(&self.incarnations).restarts.clone();
        let statuses = poll.await;
        let mut leaders = lock(&self.leaders);
        let two_leaders = leaders.record_poll(&statuses, Instant::now());
        let mut term_decrease = None;
        for (&id, status) in &statuses {
            let incarnation = incarnations.get(&id).copied().unwrap_or(0);
            // ⚠ After a restart during the poll, either process may have answered.
            if incarnation == self.incarnation(id) {
                let violation = leaders.record_term(id, incarnation, status.term);
                term_decrease = term_decrease.or(violation);
            }
        }
        if let Some(reason) = two_leaders {
            self.add_violation_of(BrokenRule::ElectionSafety, || reason);
        } else if let Some(reason) = term_decrease {
            self.add_violation_of(BrokenRule::Other, || reason);
        }
        lock(&self.statuses).clone_from(&statuses);
        statuses
    }

    /// Records a response that is wrong under any fault.
    pub(super) fn add_violation(&self, text: impl FnOnce() -> String) {
        self.add_violation_of(BrokenRule::Other, || text().into());
    }

    /// Records a violation, with the rule that it broke.
    pub(super) fn add_violation_of(&self, rule: BrokenRule, reason: impl FnOnce() -> Reason) {
        // Lock first, so that the first rule and the first reason belong to the same violation.
        let mut violations = lock(&self.violations);
        self.first_broken_rule.get_or_init(|| rule);
        violations.add(reason);
    }

    pub(super) fn first_broken_rule(&self) -> Option<BrokenRule> {
        self.first_broken_rule.get().copied()
    }

    /// Returns the violations that were found outside the history so far.
    pub(super) fn violations(&self) -> Findings<Reason> {
        lock(&self.violations).clone()
    }

    /// Begins a replica's next incarnation. The new process must replay its log, so it may not yet
    /// know all rooms and users. Call this before it can respond.
    pub(super) fn replica_starts(&self, replica: u64) {
        *lock(&self.incarnations)
            .restarts
            .entry(replica)
            .or_default() += 1;
    }

    pub(super) fn incarnation(&self, replica: u64) -> u64 {
        let incarnations = lock(&self.incarnations);
        incarnations.restarts.get(&replica).copied().unwrap_or(0)
    }

    /// Records that a replica has served a read of `source`, unless it has restarted since the
    /// request began in `incarnation`.
    pub(super) fn note_served(&self, replica: u64, source: ReadSource, incarnation: u64) {
        if self.incarnation(replica) == incarnation {
            lock(&self.incarnations)
                .served
                .insert((replica, source), incarnation);
        }
    }

    /// Whether the replica has served `source` in `incarnation`, and has not restarted since. Then
    /// it must not respond that the source does not exist.
    pub(super) fn has_served(&self, replica: u64, source: ReadSource, incarnation: u64) -> bool {
        let served = lock(&self.incarnations)
            .served
            .get(&(replica, source))
            .copied();
        served == Some(incarnation) && self.incarnation(replica) == incarnation
    }

    /// Notes the count of received checkpoints that a replica has given when it was asked in
    /// `incarnation`.
    pub(super) fn note_checkpoints(&self, replica: u64, incarnation: u64, count: u64) {
        if self.incarnation(replica) == incarnation {
            lock(&self.incarnations).checkpoints.insert(
                ReplicaProcess {
                    replica,
                    incarnation,
                },
                count,
            );
        }
    }

    /// Returns the checkpoints that all replicas have received. One that came just before a kill
    /// may be missing.
    pub(super) fn checkpoints_received(&self) -> u64 {
        lock(&self.incarnations).checkpoints.values().sum()
    }

    /// Takes one of the large messages that clients still have to send. Returns false if there is
    /// none.
    pub(super) fn take_ballast_message(&self) -> bool {
        let take = |left: u64| left.checked_sub(1);
        self.ballast_messages_left
            .try_update(Ordering::Relaxed, Ordering::Relaxed, take)
            .is_ok()
    }
}

#[cfg(test)]
mod tests {
    use telegraft_generator::driver::telegraft::inspector::Status;

    use super::*;

    #[tokio::test]
    async fn a_term_may_go_down_only_in_a_restart() {
        let live = LiveState::default();
        let response = |term| {
            let status = Status {
                role: "follower".to_owned(),
                term,
                applied_index: 0,
                last_index: 0,
            };
            Statuses::from([(1, status)])
        };
        live.check_poll(async { response(7) }).await;
        let last_response_of_old_process = async {
            live.replica_starts(1);
            response(8)
        };
        live.check_poll(last_response_of_old_process).await;
        live.check_poll(async { response(6) }).await;
        assert!(live.violations().is_empty());
        live.check_poll(async { response(5) }).await;
        let violations = live.violations();
        assert!(
            violations.examples()[0]
                .text
                .contains("term 6, and later term 5"),
            "{violations:?}"
        );
    }

    #[test]
    fn received_checkpoints_add_up_over_restarts() {
        let live = LiveState::default();
        live.note_checkpoints(2, 0, 1);
        live.note_checkpoints(2, 0, 2);
        live.replica_starts(2);
        // The old process was asked, and the new one has answered.
        live.note_checkpoints(2, 0, 0);
        live.note_checkpoints(2, 1, 1);
        assert_eq!(live.checkpoints_received(), 3);
    }

    #[test]
    fn a_replica_knows_its_sources_until_it_is_restarted() {
        let live = LiveState::default();
        let room = ReadSource::Room(4);
        let first = live.incarnation(2);
        assert!(!live.has_served(2, room, first), "it has not answered yet");
        live.note_served(2, room, first);
        assert!(live.has_served(2, room, first));
        assert!(!live.has_served(1, room, first), "another replica");
        assert!(
            !live.has_served(2, ReadSource::Inbox(4), first),
            "another source"
        );
        live.replica_starts(2);
        assert!(!live.has_served(2, room, first), "that incarnation is over");
        live.note_served(2, room, first);
        assert!(
            !live.has_served(2, room, live.incarnation(2)),
            "the previous incarnation responded"
        );
        live.note_served(2, room, live.incarnation(2));
        assert!(live.has_served(2, room, live.incarnation(2)));
    }
}
