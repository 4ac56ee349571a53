//! Judges answers that leave out old messages. A cluster may drop a message only if it has as many
//! newer ones as it promises to keep.
//!
//! A page with `after` 0 begins with the first message that is kept. If the cluster may have dropped
//! the earlier ones, this judge moves the page's `after` past them. So the other judges need to know
//! nothing about dropped messages.

use crate::rule::Rule;
use crate::seq_table::SeqTable;
use crate::store::{Inbox, InboxValue, Read, SendOutcome, Skip, Store};
use crate::typed_index::{IndexVec, LineNumber, Rank, RoomIndex};
use crate::violations::Violations;

pub(crate) fn judge(store: &mut Store, seq_table: &SeqTable, found: &mut Violations) {
    let Some(kept) = store.retain_messages else {
        for skip in &store.skips {
            found.add(Rule::Lost, &skip.lines, || {
                let claim = describe_skip(store, skip);
                format!("{claim}, but the cluster must keep all messages.")
            });
        }
        return;
    };
    let log = LogBounds::new(store, seq_table, kept);
    for skip in &store.skips {
        log.judge(store, skip, found);
    }
    for read in store.reads.iter_mut() {
        if read.after == 0 && read.count == 0 {
            log.move_empty_page(read);
        }
    }
    for inbox in store.inboxes.iter_mut().filter(|inbox| inbox.after == 0) {
        let shown = &store.inbox_values[inbox.values_at..][..inbox.count as usize];
        log.move_inbox(inbox, shown, &store.users[inbox.user].rooms);
    }
}

fn describe_skip(store: &Store, skip: &Skip) -> String {
    let end = match skip.room {
        Some(room) => format!("seq {} of room {}", skip.through, store.rooms[room]),
        None => format!("log index {}", skip.through),
    };
    format!("A response says that the messages up to {end} are dropped")
}

/// What the history reveals about the number of messages in a part of the log. Where sends with an
/// unknown outcome leave a doubt, it assumes the most messages, so it raises no false alarm.
struct LogBounds<'a> {
    seq_table: &'a SeqTable,
    kept: u64,
    /// The number of sends to each room that did not fail.
    sent: IndexVec<RoomIndex, u64>,
    /// The ranks of events (their positions in time order), each with the most entries that can be committed by then.
    committed: Vec<(Rank, u64)>,
}

impl<'a> LogBounds<'a> {
    fn new(store: &Store, seq_table: &'a SeqTable, kept: u64) -> Self {
        let mut sent = IndexVec::from(vec![0; store.rooms.len()]);
        let mut committed = Vec::new();
        for send in &store.sends {
            sent[send.room] += u64::from(send.ending != SendOutcome::Failed);
            if send.ending == SendOutcome::Acknowledged {
                committed.push((store.clock.rank(send.invoke), send.log_index - 1));
            }
        }
        let fresh = store
            .reads
            .iter()
            .filter(|read| read.consistency.is_fresh());
        committed.extend(fresh.map(|read| (store.clock.rank(read.invoke), read.applied_index)));
        committed.sort_unstable();
        // The commit index never falls, so an upper bound at one event also holds for all earlier events.
        let mut least = u64::MAX;
        for (_, most) in committed.iter_mut().rev() {
            least = least.min(*most);
            *most = least;
        }
        LogBounds {
            seq_table,
            kept,
            sent,
            committed,
        }
    }

    fn judge(&self, store: &Store, skip: &Skip, found: &mut Violations) {
        let [invoke, complete] = skip.lines;
        if skip.applied_index.is_none() && !(1..skip.through).contains(&skip.after) {
            return found.add(Rule::NotAPrefix, &skip.lines, || {
                let (claim, after) = (describe_skip(store, skip), skip.after);
                format!("{claim}. That is not a reason to reject a read after {after}.")
            });
        }
        let applied = skip.applied_index.unwrap_or_else(|| {
            let answered = store.clock.rank(complete);
            let next = self.committed.partition_point(|(rank, _)| *rank < answered);
            self.committed.get(next).map_or(u64::MAX, |(_, most)| *most)
        });
        let (index, line) = match skip.room {
            // The room cannot have reached the skipped seq at this applied index, so no message is newer.
            Some(room) if skip.through > self.max_seq_at(room, applied) => (applied, None),
            Some(room) => self.last_acknowledged(room, skip.through),
            None => (skip.through, None),
        };
        let newer = self.max_count_between(index, applied);
        if newer < self.kept {
            found.add(Rule::Lost, &[line, Some(invoke), Some(complete)], || {
                let (claim, kept) = (describe_skip(store, skip), self.kept);
                format!("{claim}. The cluster must keep {kept}, and has at most {newer} left.")
            });
        }
    }

    /// Moves an empty page's `after` past all messages of its room, if the cluster may have dropped them.
    fn move_empty_page(&self, read: &mut Read) {
        if self.may_drop(&[read.room], read.applied_index, read.applied_index) {
            read.after = self.max_seq_at(read.room, read.applied_index);
        }
    }

    /// Moves an inbox's `after` to just before its first message with a known log index, if the cluster may have
    /// dropped the earlier messages.
    fn move_inbox(&self, inbox: &mut Inbox, shown: &[InboxValue], rooms: &[RoomIndex]) {
        let first = (0..).zip(shown).find_map(|(unknown, value)| {
            let slot = self.seq_table.rooms[value.room].slot(value.seq)?;
            Some((unknown, slot.log_index.checked_sub(1)?))
        });
        let (unknown, after) = first.unwrap_or((inbox.count, inbox.cursor));
        if unknown <= inbox.limit && self.may_drop(rooms, after, inbox.applied_index) {
            inbox.after = after;
            inbox.values_at += unknown as usize;
            inbox.count -= unknown;
            inbox.limit -= unknown;
        }
    }

    /// Whether the state at `applied` may lack all messages of these rooms up to a log index.
    fn may_drop(&self, rooms: &[RoomIndex], through: u64, applied: u64) -> bool {
        let newest = rooms.iter().map(|&room| {
            let seq = self.seq_table.rooms[room].applied_at(through);
            self.last_acknowledged(room, seq).0
        });
        self.max_count_between(newest.max().unwrap_or(0), applied) >= self.kept
    }

    /// The log index and the line of a room's last acknowledged message up to a seq.
    fn last_acknowledged(&self, room: RoomIndex, seq: u64) -> (u64, Option<LineNumber>) {
        let slots = self.seq_table.rooms[room].slots.iter();
        let last = slots
            .take(seq as usize)
            .flatten()
            .rfind(|slot| slot.log_index > 0);
        last.map_or((0, None), |slot| (slot.log_index, Some(slot.line)))
    }

    /// The highest seq that a room can have at a log index.
    fn max_seq_at(&self, number: RoomIndex, index: u64) -> u64 {
        let room = &self.seq_table.rooms[number];
        let next = room.first_applied(room.applied_at(index), u64::MAX);
        next.map_or(self.sent[number], |(seq, _)| seq - 1)
    }

    /// The most messages that the log can have above the index `after` and up to `through`.
    fn max_count_between(&self, after: u64, through: u64) -> u64 {
        let of_rooms = self.seq_table.rooms.enumerate().map(|(number, room)| {
            let last = self.max_seq_at(number, through);
            last.saturating_sub(room.applied_at(after))
        });
        of_rooms.sum::<u64>().min(through.saturating_sub(after))
    }
}
