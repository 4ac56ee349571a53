//! Polls the replicas during the faults for the leader, for digests that show whether they agree, and for the checkpoints
//! that they have received.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::journal::Journal;
use super::live::LiveState;
use crate::driver::telegraft::inspector::{Inspector, Statuses, leader};
use crate::driver::{Promise, Promises};
use crate::engine::Stop;
use crate::faults::event_row;
use crate::results::{EventKind, EventRow};

/// How often the replicas are polled.
const POLL: Duration = Duration::from_millis(250);
/// The number of polls from one comparison of digests to the next.
const POLLS_PER_DIGEST: u64 = 8;

/// Polls the replicas until `stop`. Puts the leader into the live state, and writes digests into the history.
/// Returns the changes of the leader as rows.
pub(super) async fn watch(
    inspector: Inspector,
    promises: Promises,
    live: Arc<LiveState>,
    journal: Arc<Journal>,
    run_id: String,
    from: Instant,
    stop: Stop,
) -> Vec<EventRow> {
    let mut ticks = interval(POLL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut rows, mut last, mut polls) = (Vec::new(), None, 0_u64);
    while !stop.is_stopped() {
        tokio::select! {
            _ = ticks.tick() => {}
            () = stop.stopped() => break,
        }
        let view = inspector.statuses().await;
        let now = leader(&view);
        live.leader
            .store(now.map_or(0, |(id, _)| id), Ordering::Relaxed);
        if let Some((id, term)) = now
            && last.is_none_or(|(_, before)| term > before)
        {
            if last.is_some() {
                let (times, term) = ((from, Instant::now()), format!("term {term}"));
                rows.push(event_row(&run_id, times, EventKind::Leader, id, &term));
            }
            last = now;
        }
        if promises.has(Promise::Metrics) {
            count_checkpoints(&inspector, &live, view.keys().copied().collect()).await;
        }
        polls += 1;
        if promises.has(Promise::Digest) && polls.is_multiple_of(POLLS_PER_DIGEST) {
            record_digests(&inspector, &journal, &view).await;
        }
    }
    rows
}

/// Writes the digests at the highest index that all answering replicas have applied. The check of the
/// history compares them.
async fn record_digests(inspector: &Inspector, journal: &Journal, view: &Statuses) {
    let Some(index) = view.values().map(|status| status.applied_index).min() else {
        return;
    };
    let ids = view.keys().copied().collect();
    for (id, answer) in inspector.digests(ids, index).await {
        journal.digest(id, answer.index, &answer.digest);
    }
}

/// Notes how many checkpoints the current processes of some replicas have received.
pub(super) async fn count_checkpoints(inspector: &Inspector, live: &LiveState, ids: Vec<u64>) {
    let counting = ids.into_iter().map(|id| async move {
        let life = live.life(id);
        if let Some(count) = inspector
            .counter(id, "telegraft_checkpoints_received_total")
            .await
        {
            live.note_checkpoints(id, life, count);
        }
    });
    join_all(counting.collect::<Vec<_>>()).await;
}
