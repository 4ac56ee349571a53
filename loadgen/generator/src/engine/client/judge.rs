//! Checks that each response is consistent with what clients have read before.

use super::Client;
use crate::driver::{Failed, Page, Sent, Trouble};
use crate::engine::world::Checks;

impl Client {
    /// Checks the acknowledgement of a message. `seen_seq` is the highest `seq` of the room that
    /// was known before.
    pub(super) fn check_sent(
        &mut self,
        room: u32,
        seen_seq: u64,
        sent: &Sent,
    ) -> Result<(), Failed> {
        let room_id = self.world.rooms[room as usize];
        if sent.room_id != room_id {
            return Err(self.report_violation(format!(
                "a message to room {room_id} was put into room {}",
                sent.room_id
            )));
        }
        if sent.seq <= seen_seq && self.world.checks_consistency() {
            return Err(self.report_violation(format!(
                "a new message of room {room_id} got seq {}, but a client had already seen seq {seen_seq}",
                sent.seq
            )));
        }
        self.world.mark_seen(room, sent.seq);
        Ok(())
    }

    /// Checks the `seqs` on a page of a room. `seen_seq` is the highest `seq` of the room that any
    /// client knew before the request. Returns the highest one that the reader knows now.
    pub(super) fn check_page(
        &mut self,
        page: Page,
        seen_seq: u64,
        seqs: &[u64],
    ) -> Result<u64, Failed> {
        match self.world.checks {
            Checks::Ascending { fresh } => {
                let known_seq = if fresh { seen_seq } else { 0 };
                self.check_ascending(page, known_seq, seqs)
            }
            _ => self.check_gapless(page, seen_seq, seqs),
        }
    }

    /// Checks a page whose `seqs` may have gaps. The room must have `known_seq`, unless it is 0.
    fn check_ascending(&mut self, page: Page, known_seq: u64, seqs: &[u64]) -> Result<u64, Failed> {
        let Page { room_id, limit, .. } = page;
        let after = page.after.unwrap_or(0);
        let ascends = std::iter::once(&after)
            .chain(seqs)
            .is_sorted_by(|a, b| a < b);
        if seqs.len() > limit || !ascends {
            return Err(self.report_violation(format!(
                "a page of room {room_id} is out of order, or has more than {limit} messages"
            )));
        }
        if seqs.is_empty() && known_seq > after {
            return Err(self.report_violation(format!(
                "room {room_id} has nothing after seq {after}, but a client had already seen seq {known_seq}"
            )));
        }
        Ok(seqs.last().copied().unwrap_or(after))
    }

    /// Checks a page whose `seqs` must have no gaps.
    fn check_gapless(&mut self, page: Page, seen_seq: u64, seqs: &[u64]) -> Result<u64, Failed> {
        let Page {
            room_id,
            after,
            limit,
        } = page;
        let count = seqs.len();
        let first = seqs.first().copied();
        let is_consecutive = seqs.is_sorted_by(|one, next| one.checked_add(1) == Some(*next));
        if count > limit || !is_consecutive {
            return Err(self.report_violation(format!(
                "a page of room {room_id} has a gap or more than {limit} messages"
            )));
        }
        let begins_correctly = match after {
            Some(after) => first.is_none_or(|first| first == after.saturating_add(1)),
            None => first.is_none_or(|first| first == 1 || count == limit),
        };
        if !begins_correctly && self.world.checks_consistency() {
            return Err(self.report_violation(format!(
                "a page of room {room_id} after {after:?} begins with seq {first:?}"
            )));
        }
        let last = match first {
            Some(first) => first.saturating_add(count as u64 - 1),
            None => after.unwrap_or(0),
        };
        let reaches_end = after.is_none() || count < limit;
        if self.world.requires_fresh_reads() && reaches_end && last < seen_seq {
            return Err(self.report_violation(format!(
                "a page of room {room_id} ends with seq {last}, but a client had already seen seq {seen_seq}"
            )));
        }
        Ok(last)
    }

    /// Notes a finding: a response that contradicts an earlier one. Returns the failure of the
    /// operation.
    pub(super) fn report_violation(&mut self, text: String) -> Failed {
        self.tries.troubles.push(Trouble::Wrong);
        let client = self.number;
        self.findings
            .add(|| format!("client {client} got a wrong response: {text}"));
        Failed {
            trouble: Trouble::Wrong,
            // If the response acknowledges a write, the ledger has it already.
            maybe: false,
            detail: text,
        }
    }
}
