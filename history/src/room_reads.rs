//! Judges pages of rooms. Each page must show exactly what its applied index covers, and a fresh
//! read must show every message that was acknowledged before it began.

use std::collections::HashMap;

use crate::op::Consistency;
use crate::rule::Rule;
use crate::seq_table::SeqTable;
use crate::store::{Owner, Read, Store};
use crate::typed_index::{MessageIndex, RoomIndex, RoomReadIndex};
use crate::violations::Violations;

/// The most missing messages for which the check works out whether they are lost. Further ones are reported as stale
/// reads, which bounds the time of the check.
const MAX_TRACED: usize = 1000;

/// Records the seq at which each page shows each message, and reports the pages that are not contiguous.
pub(crate) fn record_seqs(store: &Store, seq_table: &mut SeqTable, found: &mut Violations) {
    for irregular in &store.irregular {
        let read = &store.reads[irregular.read];
        found.wrong_reads.insert(irregular.read);
        found.add(irregular.rule, &[read.complete], || {
            let room = store.rooms[read.room];
            format!("{} The page is from room {room}.", irregular.why)
        });
    }
    for read in &store.reads {
        for (seq, &message) in (read.after.saturating_add(1)..).zip(store.shown(read)) {
            let lines = (read.invoke, read.complete);
            seq_table.show(store, found, (read.room, seq), message, lines);
        }
    }
}

/// A fresh read that misses an acknowledged message.
struct Missing {
    read: RoomReadIndex,
    seq: u64,
    message: MessageIndex,
}

/// Checks every page against the known seqs and log indexes of the messages.
pub(crate) fn judge(store: &Store, seq_table: &SeqTable, found: &mut Violations) {
    let mut missing: Vec<Missing> = Vec::new();
    for (number, read) in store.reads.enumerate() {
        if read.applied_index < read.min_index {
            found.wrong_reads.insert(number);
            found.add(Rule::AppliedIndex, &[read.complete], || {
                format!(
                    "A read with min_index {} is served at applied index {}.",
                    read.min_index, read.applied_index
                )
            });
        }
        if read.irregular {
            continue;
        }
        let room = &seq_table.rooms[read.room];
        let name = store.rooms[read.room];
        let after = usize::try_from(read.after).unwrap_or(usize::MAX);
        let shown = room.slots.get(after..).unwrap_or(&[]).iter();
        let above = (read.after.saturating_add(1)..)
            .zip(shown.zip(store.shown(read)))
            .filter_map(|(seq, (slot, message))| Some((seq, slot.as_ref()?, message)))
            .find(|(_, slot, message)| {
                slot.log_index > read.applied_index && slot.message == **message
            });
        if let Some((seq, slot, _)) = above {
            found.wrong_reads.insert(number);
            found.add(Rule::AppliedIndex, &[slot.line, read.complete], || {
                format!(
                    "A page shows seq {seq} of room {name}, whose log index {} is above the \
                     page's applied index {}.",
                    slot.log_index, read.applied_index
                )
            });
        }
        if !read.is_short() {
            continue;
        }
        let last = read.last();
        if read.consistency.is_fresh()
            && let Some(acked) = room.first_ack(last)
            && acked < store.clock.rank(read.invoke)
        {
            let line = store.clock.line(acked);
            if let Owner::Send(send) = store.owner(line) {
                let send = &store.sends[send];
                missing.push(Missing {
                    read: number,
                    seq: send.seq,
                    message: send.message,
                });
                found.wrong_reads.insert(number);
            }
        } else if room.least_index(last) <= read.applied_index
            && let Some((seq, slot)) = room.first_applied(last, read.applied_index)
        {
            found.wrong_reads.insert(number);
            found.add(Rule::PageShort, &[slot.line, read.complete], || {
                format!(
                    "A page of room {name} ends before seq {seq} and before its limit, although \
                     its applied index {} covers that message's log index {}.",
                    read.applied_index, slot.log_index
                )
            });
        }
    }
    report_missing(store, seq_table, found, &missing);
}

/// Reports missing messages. If the last fresh read that had to show a message misses it, the
/// message is lost and reported once. Otherwise each read that misses it is stale. An interrupted
/// run lacks the final reads, so it cannot tell the two apart.
fn report_missing(
    store: &Store,
    seq_table: &SeqTable,
    found: &mut Violations,
    missing: &[Missing],
) {
    if missing.is_empty() {
        return;
    }
    let mut by_room: HashMap<RoomIndex, Vec<RoomReadIndex>> = HashMap::new();
    for read in missing {
        let room = store.reads[read.read].room;
        by_room.entry(room).or_default();
    }
    for (number, read) in store.reads.enumerate() {
        if read.consistency.is_fresh()
            && !read.irregular
            && let Some(reads) = by_room.get_mut(&read.room)
        {
            reads.push(number);
        }
    }
    let begun = |&number: &RoomReadIndex| store.clock.rank(store.reads[number].invoke);
    for reads in by_room.values_mut() {
        reads.sort_by_key(begun);
    }
    let mut is_lost: HashMap<MessageIndex, bool> = HashMap::new();
    for Missing { read, seq, message } in missing {
        let (seq, message) = (*seq, *message);
        if seq_table.moved.contains(&message) {
            // The message exists at another seq, which is already reported as a duplicate.
            continue;
        }
        let page = &store.reads[*read];
        let name = store.rooms[page.room];
        let ack = seq_table.rooms[page.room].slot(seq).map(|slot| slot.line);
        let room: &[RoomReadIndex] = if is_lost.len() < MAX_TRACED {
            &by_room[&page.room]
        } else {
            &[]
        };
        let lost = *is_lost.entry(message).or_insert_with(|| {
            let last = room.iter().rev().find_map(|&number| {
                let read = &store.reads[number];
                let at = seq.checked_sub(read.after.saturating_add(1));
                let shown = at.and_then(|at| store.shown(read).get(usize::try_from(at).ok()?));
                match (at, shown) {
                    // The page begins after this message.
                    (None, _) => None,
                    (Some(_), Some(&shown)) => Some(shown == message),
                    (Some(_), None) => {
                        (read.is_short() && !is_behind(store, read, message)).then_some(false)
                    }
                }
            });
            last == Some(false)
        });
        if lost && store.is_interrupted {
            found.add_once(Rule::StaleRead, message, &[ack, Some(page.complete)], || {
                format!(
                    "A {} of room {name} misses seq {seq}, which was acknowledged before it began. The run was \
                     interrupted before its final reads, so it is unknown whether the message still exists.",
                    read_name(page.consistency)
                )
            });
        } else if lost {
            found.add_once(Rule::Lost, message, &[ack, Some(page.complete)], || {
                let more = seq_table.rooms[page.room].acknowledged_above(page.last()).count();
                format!(
                    "A message was acknowledged at seq {seq} of room {name}, but is lost: a {} that began \
                     afterwards misses it. ({more} acknowledged messages are above seq {}, where that read \
                     ends.)",
                    read_name(page.consistency),
                    page.last()
                )
            });
        } else {
            found.add(Rule::StaleRead, &[ack, Some(page.complete)], || {
                format!(
                    "A {} of room {name} misses seq {seq}, which was acknowledged before it began.",
                    read_name(page.consistency)
                )
            });
        }
    }
}

/// Whether a read may only lag behind a message that another replica has acknowledged: its state ends before the message's
/// log index, and no replica was restarted in between. Such a read does not show that the message is gone.
fn is_behind(store: &Store, read: &Read, message: MessageIndex) -> bool {
    let send = store.send_of(message);
    let is_between =
        |line| store.clock.before(send.ack_line(), line) && store.clock.before(line, read.complete);
    let mut faults = store.faults.iter();
    let is_other = store.replicas[send.ack_replica()] != 0 && send.ack_replica() != read.replica;
    is_other
        && read.applied_index < send.log_index
        && !faults.any(|(line, fault)| fault.restarts() && is_between(*line))
}

/// Names a read of this consistency.
pub(crate) fn read_name(consistency: Consistency) -> &'static str {
    match consistency {
        Consistency::Linearizable => "linearizable read",
        Consistency::Lease => "lease read",
        Consistency::Local => "local read",
    }
}
