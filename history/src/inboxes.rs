//! Judges inboxes. Each must show exactly the messages of its user's rooms between two log indexes,
//! in log order.

use std::collections::HashMap;

use crate::rule::Rule;
use crate::seq_table::{SeqTable, Slot};
use crate::store::{Inbox, Store};
use crate::typed_index::{LineNumber, MessageIndex, RoomIndex};
use crate::violations::Violations;

/// Records the room and seq at which each inbox shows each message.
pub(crate) fn record_seqs(store: &Store, seq_table: &mut SeqTable, found: &mut Violations) {
    for inbox in &store.inboxes {
        for value in store.shown_in_inbox(inbox) {
            let lines = (inbox.invoke, inbox.complete);
            seq_table.show(store, found, (value.room, value.seq), value.message, lines);
        }
    }
}

/// The first and last seq that an inbox shows of each room.
pub(crate) type Sections = HashMap<RoomIndex, (u64, u64)>;

/// Checks every inbox against the known seqs and log indexes of the messages.
pub(crate) fn judge(store: &Store, seq_table: &SeqTable, found: &mut Violations) {
    let mut sections = Sections::new();
    for inbox in &store.inboxes {
        check_cursor_and_length(store, inbox, found);
        check_log_order(store, seq_table, inbox, found);
        if sections_of(store, inbox, found, &mut sections) {
            check_completeness(store, seq_table, inbox, found, &sections);
        }
    }
}

/// Checks the inbox's cursor and length.
fn check_cursor_and_length(store: &Store, inbox: &Inbox, found: &mut Violations) {
    let user = store.users[inbox.user].name;
    let Inbox {
        after,
        cursor,
        applied_index,
        count,
        limit,
        ..
    } = *inbox;
    if count > limit {
        found.add(Rule::PageLong, &[inbox.complete], || {
            format!("The inbox of user {user} shows {count} messages, but its limit is {limit}.")
        });
    }
    if cursor < after {
        found.add(Rule::InboxOrder, &[inbox.complete], || {
            format!("The inbox of user {user} goes back from cursor {after} to {cursor}.")
        });
    } else if cursor > after.max(applied_index) {
        found.add(Rule::AppliedIndex, &[inbox.complete], || {
            format!(
                "The inbox of user {user} is read up to {cursor}, above its applied index \
                 {applied_index}."
            )
        });
    }
}

/// Checks the order of the log indexes, as far as they are known.
fn check_log_order(store: &Store, seq_table: &SeqTable, inbox: &Inbox, found: &mut Violations) {
    let user = store.users[inbox.user].name;
    let mut last: Option<(u64, LineNumber)> = None;
    for value in store.shown_in_inbox(inbox) {
        let Some(slot) = slot_of(seq_table, value.room, value.seq, value.message) else {
            continue;
        };
        let (index, room) = (slot.log_index, store.rooms[value.room]);
        if index == 0 {
            continue;
        }
        let seq = value.seq;
        if let Some((before, line)) = last
            && before >= index
        {
            found.add(Rule::InboxOrder, &[line, slot.line, inbox.complete], || {
                format!(
                    "The inbox of user {user} shows a message at log index {before}, and then \
                         seq {seq} of room {room} at {index}."
                )
            });
            return;
        }
        last = Some((index, slot.line));
        let lines = [slot.line, inbox.complete];
        if index <= inbox.after || index > inbox.cursor {
            found.add(Rule::InboxOrder, &lines, || {
                format!(
                    "The inbox of user {user} from cursor {} to {} shows seq {seq} of room {room}, \
                     at log index {index}.",
                    inbox.after, inbox.cursor
                )
            });
            return;
        }
        if index > inbox.applied_index {
            found.add(Rule::AppliedIndex, &lines, || {
                format!(
                    "The inbox of user {user} shows seq {seq} of room {room}, whose log index \
                     {index} is above its applied index {}.",
                    inbox.applied_index
                )
            });
            return;
        }
    }
}

/// Collects the range of seqs that the inbox shows of each room. Returns false, and reports the violation, if a range
/// has a gap or the user is not a member of the room.
fn sections_of(store: &Store, inbox: &Inbox, found: &mut Violations, to: &mut Sections) -> bool {
    to.clear();
    let user = &store.users[inbox.user];
    for value in store.shown_in_inbox(inbox) {
        let (room, seq) = (store.rooms[value.room], value.seq);
        if !user.rooms.contains(&value.room) {
            found.add(Rule::Phantom, &[inbox.complete], || {
                format!(
                    "The inbox of user {} shows room {room}, of which it is not a member.",
                    user.name
                )
            });
            return false;
        }
        let section = to
            .entry(value.room)
            .or_insert((seq, seq - u64::from(seq > 0)));
        let expected = section.1.saturating_add(1);
        if seq != expected {
            let rule = if seq > expected {
                Rule::InboxMissing
            } else {
                Rule::InboxOrder
            };
            found.add(rule, &[inbox.complete], || {
                format!(
                    "The inbox of user {} shows seq {seq} of room {room} where seq {expected} must \
                     follow.",
                    user.name
                )
            });
            return false;
        }
        section.1 = seq;
    }
    true
}

/// Checks that no acknowledged message is missing.
fn check_completeness(
    store: &Store,
    seq_table: &SeqTable,
    inbox: &Inbox,
    found: &mut Violations,
    sections: &Sections,
) {
    let user = &store.users[inbox.user];
    for &number in &user.rooms {
        let room = &seq_table.rooms[number];
        let section = sections.get(&number).copied();
        let below = section.and_then(|(first, _)| {
            let below = usize::try_from(first.saturating_sub(1)).ok()?;
            let slots = room.slots.get(..below)?;
            let at = slots
                .iter()
                .rposition(|slot| slot.is_some_and(|slot| slot.log_index > 0))?;
            let slot = slots[at].as_ref()?;
            (slot.log_index > inbox.after).then_some((at as u64 + 1, slot))
        });
        let from = section.map_or_else(|| room.applied_at(inbox.after), |(_, last)| last);
        let missing = below.or_else(|| {
            (room.least_index(from) <= inbox.end())
                .then(|| room.first_applied(from, inbox.end()))
                .flatten()
        });
        if let Some((seq, slot)) = missing {
            found.add(Rule::InboxMissing, &[slot.line, inbox.complete], || {
                format!(
                    "The inbox of user {} from cursor {} to {} skips seq {seq} of room {}, at log index {}.",
                    user.name,
                    inbox.after,
                    inbox.end(),
                    store.rooms[number],
                    slot.log_index
                )
            });
            return;
        }
    }
}

/// Returns the slot at `seq` of a room, if that slot holds `message`.
fn slot_of(
    seq_table: &SeqTable,
    room: RoomIndex,
    seq: u64,
    message: MessageIndex,
) -> Option<&Slot> {
    let slot = seq_table.rooms[room].slot(seq)?;
    (slot.message == message).then_some(slot)
}
