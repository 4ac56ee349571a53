//! Tells followers of a commit when no further AppendEntries would carry the commit index. Otherwise they would apply the
//! last entries of a quiet cluster only after the next heartbeat.

use super::common::Common;
use super::progress::Progress;
use super::types::LogIndex;
use crate::time::Time;

/// The commit index that the leader has announced to a follower.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Announced {
    /// The last entry that the follower can commit with the messages that it was sent.
    commit: LogIndex,
    /// When to announce the newer commit index to the follower; none if no announcement is pending.
    pub(super) due_at: Option<Time>,
}

impl Announced {
    /// The state after an AppendEntries that ends with the entry at `last`.
    pub(super) fn by_message(common: &Common, last: LogIndex) -> Self {
        Announced {
            commit: common.commit.min(last),
            due_at: None,
        }
    }
}

impl Progress {
    /// Whether to send this follower an empty AppendEntries now.
    ///
    /// Only a follower that has acknowledged the whole log gets one. Any other gets further entries, or is about to respond.
    /// So a busy leader sends nothing extra.
    pub(super) fn is_announcement_due(&mut self, common: &Common, now: Time) -> bool {
        let lacks_only_commit = self.match_index == common.log.last()
            && !self.is_probing()
            && self.announced.commit < common.commit;
        let delay = common.options.announce_after.filter(|_| lacks_only_commit);
        let due_at = delay.map(|delay| self.announced.due_at.unwrap_or(now + delay));
        self.announced.due_at = due_at;
        due_at.is_some_and(|at| now >= at)
    }
}
