//! Decides when the applier hands over its state for a checkpoint, and when it may answer reads after starting from a
//! checkpoint.

use std::sync::atomic::Ordering;

use super::Applier;
use crate::node::shared::health::ReadFor;
use crate::raft::LogIndex;

/// At least `kept messages / CHECKPOINT_DIVISOR` entries lie between two checkpoints. So writing checkpoints takes the same
/// share of the time however many messages there are.
const CHECKPOINT_DIVISOR: u64 = 64;
/// An outcome costs a checkpoint far more than a message does, and is copied when its session is next used. So at least
/// `remembered outcomes / OUTCOMES_DIVISOR` entries lie between two checkpoints too.
const OUTCOMES_DIVISOR: u64 = 3;
/// Outcomes make the distance between checkpoints at most this many times as long, because a restart replays it.
pub(super) const LONGEST_DISTANCE_FACTOR: u64 = 5;

impl Applier {
    /// Hands over the state for a checkpoint if enough entries were applied since the last one.
    ///
    /// A replica that lacks `lag` entries first applies as many since its last checkpoint. It catches up much faster than
    /// entries usually arrive, and frequent checkpoints would slow down the other replicas on its machine.
    pub(super) fn offer_checkpoint(&mut self, lag: u64) {
        let messages = self.chat.kept_messages();
        let distance = (self.chat.remembered_outcomes() / OUTCOMES_DIVISOR)
            .clamp(self.checkpoint_distance.0, self.checkpoint_distance.1)
            .max(messages / CHECKPOINT_DIVISOR);
        let due = self.since_checkpoint >= distance.max(lag)
            || self.bytes_since_checkpoint >= self.checkpoint_bytes;
        // ⚠ A newer checkpoint lets the log drop entries, perhaps the one that `check_log_caught_up` waits for.
        if due
            && self.has_bodies()
            && let Ok(place) = self.channels.images.try_reserve()
        {
            place.send(self.chat.image());
            self.since_checkpoint = 0;
            self.bytes_since_checkpoint = 0;
        }
    }

    /// Whether the log has the bodies of all messages.
    pub(super) fn has_bodies(&self) -> bool {
        self.needs.is_none()
    }

    /// Answers the waiting reads once the log has caught up with the leader's checkpoint. ⚠ The log's length alone proves
    /// nothing: it may end with entries of an earlier leader that are yet to be superseded.
    pub(super) async fn check_log_caught_up(&mut self) {
        let Some(needed) = self.needs.filter(|(index, _)| self.reader.last() >= *index) else {
            return;
        };
        let reader = self.reader.clone();
        let read = move || reader.holds(needed);
        match self.context.read_disk(ReadFor::Applier, read).await {
            Some(Ok(true)) => {
                self.needs = None;
                self.context
                    .shared
                    .has_bodies
                    .store(true, Ordering::Relaxed);
                self.answer_waiting().await;
            }
            Some(Err(error)) => self.context.fatal.raise(error.to_string()),
            Some(Ok(false)) | None => {}
        }
    }

    /// The entry up to which reads can be answered.
    pub(super) fn readable(&self) -> LogIndex {
        if self.up_to_date && self.has_bodies() {
            self.chat.applied().0
        } else {
            0
        }
    }
}
