//! Probes: each replica has a dedicated reader and writer with short timeouts.
//!
//! The other clients wait for seconds, so nearly all of them hang on a partitioned leader. The
//! probes keep going: a new leader soon acknowledges a send, and the old leader soon gets a read
//! for that message.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use telegraft_formats::systems::Promise;
use telegraft_formats::workload::Transport;
use telegraft_generator::driver::Limits;
use telegraft_history::Consistency;

use super::{SendMode, StressClient, TYPICAL_BYTES};
use crate::jobs::stress::single_attempt_limits;

/// The limits of a probe's operation. They are shorter than most elections.
pub(in crate::jobs::stress) const PROBE_LIMITS: Limits =
    single_attempt_limits(Duration::from_millis(500));
/// The number of known messages that a probe reads again.
const OVERLAP: u32 = 3;

/// What a probe does.
#[derive(Clone, Copy, Debug)]
pub(in crate::jobs::stress) enum Probe {
    Reader,
    Writer,
}

impl StressClient {
    /// Probes the client's replica until the load is over. The history has these operations, the
    /// measurements do not.
    pub(in crate::jobs::stress) async fn probe(mut self, probe: Probe) {
        let world = Arc::clone(&self.world);
        self.is_probe = true;
        // On a shared socket, the probe would wait behind the other clients.
        self.caller.transport = Transport::Http;
        // With few clients, a short run may have no lease read, and the verdict needs one.
        let mut consistencies = vec![Consistency::Linearizable];
        if world.promises.has(Promise::Lease) {
            consistencies.push(Consistency::Lease);
        }
        for consistency in consistencies.into_iter().cycle() {
            tokio::time::sleep(self.think_time()).await;
            if world.is_over() {
                return;
            }
            match probe {
                Probe::Reader => self.read_newest(consistency).await,
                Probe::Writer => {
                    let (room_index, author) = self.draw_room_and_author();
                    let room = &world.rooms[room_index];
                    self.write(room, author, TYPICAL_BYTES, SendMode::Probe)
                        .await;
                }
            }
        }
    }

    /// Reads the end of the room that has the newest acknowledged message.
    async fn read_newest(&mut self, consistency: Consistency) {
        let world = Arc::clone(&self.world);
        let newest = world.live.successes().newest_send(&[]);
        let mut rooms = world.rooms.iter();
        let room = newest.and_then(|send| rooms.find(|room| room.id == send.room));
        let room = room.unwrap_or(&world.rooms[0]);
        let highest_seq = room.highest_seq.load(Ordering::Relaxed);
        let after = highest_seq.saturating_sub(OVERLAP.into());
        self.read_page(room, after, 2 * OVERLAP, consistency, 0)
            .await;
    }
}
