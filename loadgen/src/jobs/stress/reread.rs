//! Reads all rooms from each new leader. If followers serve no reads, nothing else shows a
//! replica's state.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use telegraft_generator::driver::Limits;
use tokio::time::{Instant, sleep};

use super::settle::Readers;
use super::single_attempt_limits;
use super::world::{Room, StressWorld};

/// How often the task looks for a new leader.
const POLL: Duration = Duration::from_millis(50);
/// The most messages that are read from a new leader, from the ends of the rooms. Without a limit,
/// the history of a long run would grow with the square of its length.
const MAX_MESSAGES: u64 = 10_000;
/// The limits of a page. The leader may be paused by now.
const PAGE_LIMITS: Limits = single_attempt_limits(Duration::from_secs(2));

/// Reads the rooms whenever another process leads, until the load is over.
pub(super) async fn after_each_election(world: Arc<StressWorld>, readers: Readers) {
    let live = &world.live;
    let mut last_read = None;
    while !world.is_over() {
        let leader = live.leader.load(Ordering::Relaxed);
        let process = Some((leader, live.incarnation(leader)));
        if leader == 0 {
            last_read = None;
        } else if process != last_read {
            let began = Instant::now();
            let reading = read_rooms(&world, &readers, leader);
            if world.stop.unless_stopped(reading).await == Some(true) {
                live.successes().record_reread(leader, began);
                last_read = process;
            }
        }
        sleep(POLL).await;
    }
}

/// Returns false if the replica refuses a page, as a new leader may for a moment, or if the load
/// ends.
async fn read_rooms(world: &StressWorld, readers: &Readers, leader: u64) -> bool {
    let messages_per_room = MAX_MESSAGES / world.rooms.len() as u64;
    for Room {
        id, highest_seq, ..
    } in &world.rooms
    {
        let after = highest_seq
            .load(Ordering::Relaxed)
            .saturating_sub(messages_per_room);
        if world.is_over()
            || !readers
                .read_room_after(leader, *id, after, PAGE_LIMITS)
                .await
        {
            return false;
        }
    }
    true
}
