//! Finds out which message has which seq in its room, from acknowledgements and pages.

use std::collections::{HashMap, HashSet};

use crate::rule::Rule;
use crate::store::{SendOutcome, Store};
use crate::typed_index::{IndexVec, LineNumber, MessageIndex, Rank, RoomIndex};
use crate::violations::Violations;

/// The message at one seq of a room.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Slot {
    pub(crate) message: MessageIndex,
    /// The first line that shows the message at this seq.
    pub(crate) line: LineNumber,
    /// The message's log index if its send was acknowledged, else 0.
    pub(crate) log_index: u64,
}

/// A room's messages by seq.
#[derive(Debug, Default)]
pub(crate) struct Room {
    /// The message with seq n is at position n − 1. There are as many slots as messages sent to the
    /// room. A slot is empty while there is no evidence of its message.
    pub(crate) slots: Vec<Option<Slot>>,
    /// At position n, the least acknowledged log index of all seqs above n; `u64::MAX` if there is
    /// none. The values never fall.
    least_index: Vec<u64>,
    /// At position n, the rank of the first acknowledgement of a seq above n, if there is one.
    /// The values never fall.
    first_ack: Vec<Option<Rank>>,
}

impl Room {
    pub(crate) fn slot(&self, seq: u64) -> Option<&Slot> {
        let at = usize::try_from(seq.checked_sub(1)?).ok()?;
        self.slots.get(at)?.as_ref()
    }

    /// Returns the known messages above a seq, with their seqs.
    pub(crate) fn known_above(&self, seq: u64) -> impl Iterator<Item = (u64, &Slot)> {
        let at = usize::try_from(seq).unwrap_or(usize::MAX);
        let slots = self.slots.get(at..).unwrap_or(&[]);
        (seq + 1..)
            .zip(slots)
            .filter_map(|(seq, slot)| Some((seq, slot.as_ref()?)))
    }

    /// Returns the acknowledged messages above a seq, with their seqs.
    pub(crate) fn acknowledged_above(&self, seq: u64) -> impl Iterator<Item = (u64, &Slot)> {
        self.known_above(seq).filter(|(_, slot)| slot.log_index > 0)
    }

    /// Returns the least acknowledged log index above a seq; `u64::MAX` if there is none.
    pub(crate) fn least_index(&self, seq: u64) -> u64 {
        usize::try_from(seq)
            .ok()
            .and_then(|seq| self.least_index.get(seq))
            .map_or(u64::MAX, |&index| index)
    }

    /// Returns the rank of the first acknowledgement above a seq.
    pub(crate) fn first_ack(&self, seq: u64) -> Option<Rank> {
        *self.first_ack.get(usize::try_from(seq).ok()?)?
    }

    /// Returns the highest seq that was acknowledged with a log index of at most `log_index`; 0 if
    /// there is none.
    pub(crate) fn applied_at(&self, log_index: u64) -> u64 {
        self.least_index
            .partition_point(|&least| least <= log_index) as u64
    }

    /// Returns the lowest seq above `seq` that was acknowledged with a log index of at most
    /// `log_index`.
    pub(crate) fn first_applied(&self, seq: u64, log_index: u64) -> Option<(u64, &Slot)> {
        self.acknowledged_above(seq)
            .find(|(_, slot)| slot.log_index <= log_index)
    }

    fn compute_suffix_minima(&mut self, store: &Store) {
        let count = self.slots.len();
        self.least_index = vec![u64::MAX; count];
        self.first_ack = vec![None; count];
        let mut least = u64::MAX;
        let mut first: Option<Rank> = None;
        for (at, slot) in self.slots.iter().enumerate().rev() {
            if let Some(slot) = slot
                && slot.log_index > 0
            {
                least = least.min(slot.log_index);
                let rank = store.clock.rank(store.send_of(slot.message).ack_line());
                first = Some(first.map_or(rank, |first| first.min(rank)));
            }
            self.least_index[at] = least;
            self.first_ack[at] = first;
        }
    }
}

/// Two messages that answers show at the same seq of a room.
#[derive(Debug)]
struct Conflict {
    room: RoomIndex,
    seq: u64,
    messages: [MessageIndex; 2],
    lines: [LineNumber; 2],
}

/// The message at each seq of each room, and the seq of each message.
#[derive(Debug)]
pub(crate) struct SeqTable {
    pub(crate) rooms: IndexVec<RoomIndex, Room>,
    /// The seq of each message; 0 until an answer shows its seq.
    pub(crate) seq_of: IndexVec<MessageIndex, u32>,
    /// Whether any page shows the message.
    pub(crate) seen: IndexVec<MessageIndex, bool>,
    /// The messages that have a second seq.
    pub(crate) moved: HashSet<MessageIndex>,
    /// The rooms and seqs at which an answer shows an impossible message. These are reported already, and not again as gaps.
    pub(crate) misfilled: HashSet<(RoomIndex, u64)>,
    conflicts: HashMap<(RoomIndex, u64, MessageIndex), Conflict>,
}

impl SeqTable {
    /// Places each acknowledged message at the seq that its acknowledgement names.
    pub(crate) fn of_acknowledged(store: &Store, found: &mut Violations) -> Self {
        let rooms = store.sends_to.iter().map(|&sends| Room {
            slots: vec![None; sends as usize],
            ..Room::default()
        });
        let mut seq_table = SeqTable {
            rooms: rooms.collect(),
            seq_of: vec![0; store.sent_by.len()].into(),
            seen: vec![false; store.sent_by.len()].into(),
            moved: HashSet::new(),
            misfilled: HashSet::new(),
            conflicts: HashMap::new(),
        };
        for send in &store.sends {
            if send.ending != SendOutcome::Acknowledged {
                continue;
            }
            if seq_table.put(
                store,
                found,
                send.room,
                send.seq,
                send.message,
                send.ack_line(),
            ) {
                let at = send.seq as usize - 1;
                let slot = seq_table.rooms[send.room].slots[at].as_mut();
                slot.expect("`put` filled the slot").log_index = send.log_index;
            }
        }
        seq_table
    }

    /// Records that a page shows a message at a room and seq. `lines` are the page's invocation and answer.
    pub(crate) fn show(
        &mut self,
        store: &Store,
        found: &mut Violations,
        (room, seq): (RoomIndex, u64),
        message: MessageIndex,
        lines: (LineNumber, LineNumber),
    ) {
        self.seen[message] = true;
        let fits = may_show(store, found, room, message, lines)
            && self.put(store, found, room, seq, message, lines.1);
        if !fits {
            self.misfilled.insert((room, seq));
        }
    }

    /// Records that a line shows a message at a room and seq. Returns false if that contradicts earlier evidence.
    fn put(
        &mut self,
        store: &Store,
        found: &mut Violations,
        room: RoomIndex,
        seq: u64,
        message: MessageIndex,
        line: LineNumber,
    ) -> bool {
        let name = store.rooms[room];
        let at = u64::from(self.seq_of[message]);
        if at == seq {
            return true;
        }
        let slots = &mut self.rooms[room].slots;
        if at != 0 {
            self.moved.insert(message);
            let first = slots[at as usize - 1]
                .expect("the message is at this seq")
                .line;
            let sent = store.send_of(message).invoke;
            found.add_once(Rule::Duplicate, message, &[sent, first, line], || {
                format!("A message appears twice in room {name}: seq {at} and seq {seq}.")
            });
            return false;
        }
        let sends = slots.len();
        let slot = usize::try_from(seq)
            .ok()
            .and_then(|seq| slots.get_mut(seq.checked_sub(1)?));
        let Some(slot) = slot else {
            found.add_once(Rule::Gap, message, &[line], || {
                format!(
                    "Seq {seq} of room {name} exists, but the history has at most {sends} sends to it: seqs \
                     count from 1 without gaps."
                )
            });
            return false;
        };
        if let Some(slot) = slot {
            let conflict = Conflict {
                room,
                seq,
                messages: [slot.message, message],
                lines: [slot.line, line],
            };
            self.conflicts
                .entry((room, seq, message))
                .or_insert(conflict);
            return false;
        }
        *slot = Some(Slot {
            message,
            line,
            log_index: 0,
        });
        // A room has fewer messages than the history has lines.
        self.seq_of[message] = seq as u32;
        true
    }

    /// Reports the seqs that have two messages, and computes each room's `least_index` and `first_ack`. Call it once
    /// all evidence is recorded.
    pub(crate) fn settle(&mut self, store: &Store, found: &mut Violations) {
        let mut conflicts: Vec<Conflict> = self.conflicts.drain().map(|(_, c)| c).collect();
        conflicts.sort_by_key(|conflict| (conflict.room, conflict.seq, conflict.lines));
        for conflict in conflicts {
            let Conflict {
                room,
                seq,
                messages,
                lines,
            } = conflict;
            let name = store.rooms[room];
            let acknowledged = |message: MessageIndex| {
                let send = store.sent_by[message];
                send.is_some_and(|send| store.sends[send].ending == SendOutcome::Acknowledged)
            };
            let gone = |n: usize| {
                acknowledged(messages[n]) && !self.seen[messages[n]] && self.seen[messages[1 - n]]
            };
            if let Some(n) = [0, 1].into_iter().find(|&n| gone(n)) {
                found.add_once(Rule::Lost, messages[n], &lines, || {
                    format!(
                        "A message was acknowledged at seq {seq} of room {name}, but no read shows \
                         it: another one is there."
                    )
                });
            } else {
                found.add(Rule::OrderConflict, &lines, || {
                    format!("Two messages are at seq {seq} of room {name}.")
                });
            }
        }
        for room in self.rooms.iter_mut() {
            room.compute_suffix_minima(store);
        }
    }
}

/// Checks that a page of a room may show a message at all, whatever the seq. Otherwise reports the violation.
fn may_show(
    store: &Store,
    found: &mut Violations,
    room: RoomIndex,
    message: MessageIndex,
    (invoke, complete): (LineNumber, LineNumber),
) -> bool {
    let name = store.rooms[room];
    let Some(sent_by) = store.sent_by[message] else {
        found.add_once(Rule::Phantom, message, &[complete], || {
            format!("A page shows a message in room {name} that was never sent.")
        });
        return false;
    };
    let send = &store.sends[sent_by];
    if send.room != room {
        found.add_once(Rule::Phantom, message, &[send.invoke, complete], || {
            let other = store.rooms[send.room];
            format!("A page shows a message in room {name} that was sent to room {other}.")
        });
        return false;
    }
    if send.ending == SendOutcome::Failed {
        found.add_once(
            Rule::FailedAppeared,
            message,
            &[send.invoke, complete],
            || format!("A page of room {name} shows a message whose send definitely failed."),
        );
        return false;
    }
    if store.clock.before(complete, send.invoke) {
        found.add_once(Rule::FutureRead, message, &[invoke, send.invoke], || {
            format!("A page of room {name} shows a message that was sent after the read returned.")
        });
        return false;
    }
    true
}
