//! Polls the replicas during the faults for the leader, for digests that show whether they agree,
//! and for the checkpoints that they have received.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::join_all;
use telegraft_formats::results::{ClusterRow, EventKind, EventRow, ReplicaRole, SCHEMA_VERSION};
use telegraft_formats::systems::Promise;
use telegraft_generator::driver::telegraft::inspector::{Inspector, Statuses, leader};
use telegraft_generator::engine::Stop;
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::journal::Journal;
use super::live::LiveState;
use super::settle::Readers;
use crate::faults::event_row;

/// How often the replicas are polled.
const POLL: Duration = Duration::from_millis(250);
/// The number of polls from one comparison of digests to the next.
const POLLS_PER_DIGEST: u64 = 8;

/// The most seconds for which the state of the replicas is kept.
const MAX_SECONDS: u32 = 3600;

/// Polls the replicas until `stop`. Puts the leader into the live state, and writes digests into
/// the history. Returns the changes of the leader, and the state of each replica in each second.
pub(super) async fn watch(
    readers: Readers,
    run_id: String,
    from: Instant,
    stop: Stop,
) -> (Vec<EventRow>, Vec<ClusterRow>) {
    let live = &readers.live;
    let inspector = &readers.inspector;
    let promises = readers.promises;
    let mut ticks = interval(POLL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut leader_changes = Vec::new();
    let mut last_term = None;
    let mut polls = 0_u64;
    let mut cluster_rows: Vec<ClusterRow> = Vec::new();
    while !stop.is_stopped() && stop.unless_stopped(ticks.tick()).await.is_some() {
        let statuses = live.check_poll(inspector.statuses()).await;
        // A row has the state at the end of its second.
        let completed_second = u32::try_from(from.elapsed().as_secs())
            .ok()
            .and_then(|now| now.checked_sub(1));
        if let Some(second) = completed_second
            && second < MAX_SECONDS
            && cluster_rows.last().is_none_or(|row| row.second < second)
        {
            cluster_rows
                .extend((1..=inspector.replicas()).map(|id| row(&run_id, second, id, &statuses)));
        }
        let current_leader = leader(&statuses);
        live.leader
            .store(current_leader.map_or(0, |(id, _)| id), Ordering::Relaxed);
        if let Some((id, term)) = current_leader
            && last_term.is_none_or(|last_term| term > last_term)
        {
            if last_term.is_some() {
                let detail = format!("term {term}");
                leader_changes.push(event_row(
                    &run_id,
                    from,
                    Instant::now(),
                    EventKind::Leader,
                    id,
                    &detail,
                ));
            }
            last_term = Some(term);
        }
        if promises.has(Promise::Metrics) {
            count_checkpoints(inspector, live, statuses.keys().copied().collect()).await;
        }
        polls += 1;
        if promises.has(Promise::Digest) && polls.is_multiple_of(POLLS_PER_DIGEST) {
            record_digests(inspector, &readers.journal, &statuses).await;
        }
    }
    (leader_changes, cluster_rows)
}

fn row(run_id: &str, second: u32, replica: u64, statuses: &Statuses) -> ClusterRow {
    let longest_log = statuses.values().map(|status| status.last_index).max();
    let status = statuses.get(&replica);
    // The program of a system file may name any role.
    let role = status.map(|status| status.role.parse().unwrap_or(ReplicaRole::Follower));
    ClusterRow {
        schema_version: SCHEMA_VERSION,
        run_id: run_id.to_owned(),
        second,
        replica,
        role: role.unwrap_or(ReplicaRole::Unreachable).into(),
        term: status.map(|status| status.term),
        applied_index: status.map(|status| status.applied_index),
        last_index: status.map(|status| status.last_index),
        lag_entries: status.map(|status| longest_log.unwrap_or(0) - status.last_index),
        ..ClusterRow::default()
    }
}

/// Writes the digests at the highest index that all answering replicas have applied. The check of
/// the history compares them.
async fn record_digests(inspector: &Inspector, journal: &Journal, statuses: &Statuses) {
    let Some(index) = statuses.values().map(|status| status.applied_index).min() else {
        return;
    };
    let ids = statuses.keys().copied().collect();
    for (id, response) in inspector.digests(ids, index).await {
        journal.digest(id, response.index, &response.digest);
    }
}

/// Notes how many checkpoints the current processes of some replicas have received.
pub(super) async fn count_checkpoints(inspector: &Inspector, live: &LiveState, ids: Vec<u64>) {
    let counting = ids.into_iter().map(|id| async move {
        let incarnation = live.incarnation(id);
        if let Some(count) = inspector
            .counter(id, "telegraft_checkpoints_received_total")
            .await
        {
            live.note_checkpoints(id, incarnation, count);
        }
    });
    join_all(counting.collect::<Vec<_>>()).await;
}
