//! Pairs the lines of a history: each operation with its outcome.

use std::collections::HashMap;
use std::hash::BuildHasherDefault;

use crate::compact_line::{Entry, EntryEvent, Id, Outcome, PageRequest, Value};
use crate::error::{Conflict, LineError};
use crate::fault::INTERRUPT;
use crate::interner::{IdHash, Interner};
use crate::op::{Consistency, Kind};
use crate::range_checks::{check_numbers, checked_next_index};
use crate::store::{
    Clock, Digest, Inbox, InboxValue, Irregular, Outcomes, Owner, PackedOwner, Read, Send,
    SendOutcome, Skip, Store, User, irregular,
};
use crate::typed_index::{
    InboxIndex, IndexVec, LineNumber, MessageIndex, ReplicaIndex, RoomIndex, RoomReadIndex,
    SendIndex, UserIndex,
};

/// The most lines of a history: the line after the last one needs a [`LineNumber`] too.
const MAX_LINES: usize = u32::MAX as usize - 1;

/// A process, and the time of its last event.
#[derive(Debug)]
struct Process {
    time_ns: u64,
    state: State,
}

#[derive(Debug)]
enum State {
    Idle,
    /// The process has a send open: the send, and the message's id.
    Send(SendIndex, Id),
    /// The process has a read or an inbox open: the request, and the line that invoked it.
    Page(PageRequest, LineNumber),
    /// The outcome of the last operation is unknown, so the process has ended.
    Gone,
}

/// Builds a [`Store`] from entries.
#[derive(Debug, Default)]
pub(crate) struct Loader {
    store: Store,
    times: IndexVec<LineNumber, u64>,
    index: Option<u64>,
    processes: HashMap<u64, Process>,
    messages: HashMap<Id, MessageIndex, BuildHasherDefault<IdHash>>,
    rooms: Interner<RoomIndex>,
    users: Interner<UserIndex>,
    replicas: Interner<ReplicaIndex>,
}

/// The kind and consistency that each element of [`Store::outcomes`] counts.
pub(crate) const COUNTERS: [(Kind, Option<Consistency>); 7] = [
    (Kind::Send, None),
    (Kind::Read, Some(Consistency::Linearizable)),
    (Kind::Read, Some(Consistency::Lease)),
    (Kind::Read, Some(Consistency::Local)),
    (Kind::Inbox, Some(Consistency::Linearizable)),
    (Kind::Inbox, Some(Consistency::Lease)),
    (Kind::Inbox, Some(Consistency::Local)),
];

fn counter(request: &PageRequest) -> usize {
    1 + 3 * usize::from(request.kind == Kind::Inbox) + request.consistency as usize
}

impl Loader {
    /// Returns the number of the next line, from 1.
    pub(crate) fn next_line(&self) -> usize {
        self.times.len() + 1
    }

    /// Notes that the next lines begin at this byte of the file.
    pub(crate) fn block_at(&mut self, offset: u64) {
        self.store.offsets.push((self.times.next_index(), offset));
    }

    /// Adds the next line. The values of a page are taken from the front of `values`.
    pub(crate) fn take(&mut self, entry: Entry, values: &mut &[Value]) -> Result<(), LineError> {
        if self.times.len() >= MAX_LINES {
            return Err(Conflict::TooMany {
                most: MAX_LINES,
                of: "lines",
            }
            .into());
        }
        let line = self.times.next_index();
        if let (Some(last), Some(index)) = (self.index, entry.index)
            && index != last.wrapping_add(1)
        {
            return Err(Conflict::MissingLines { index, last }.into());
        }
        self.index = entry.index.or(self.index.map(|last| last.wrapping_add(1)));
        check_numbers(&entry.event, values)?;
        self.times.push(entry.time_ns);
        self.store.retain_messages = self.store.retain_messages.or(entry.retain_messages);
        let owner = match entry.event {
            EntryEvent::Send { process, room, id } => {
                let room = self.room(room);
                self.check_idle(process, entry.time_ns)?;
                Owner::Send(self.send(process, room, id, line)?)
            }
            EntryEvent::Page { process, request } => {
                self.check_idle(process, entry.time_ns)?;
                self.open(process, State::Page(request, line));
                // Reads and inboxes are stored when they are answered.
                Owner::Nothing
            }
            EntryEvent::Complete {
                process,
                kind,
                room,
                id,
                outcome,
            } => self.complete(
                line,
                entry.time_ns,
                (process, kind, room, id),
                outcome,
                values,
            )?,
            EntryEvent::Fault(fault) if fault.f == INTERRUPT => {
                self.store.is_interrupted = true;
                Owner::Nothing
            }
            EntryEvent::Fault(fault) => {
                let index = checked_next_index(&self.store.faults)?;
                self.store.faults.push((line, fault));
                Owner::Fault(index)
            }
            EntryEvent::Member { room, user } => {
                let (room, user) = (self.room(room), self.user(user));
                let rooms = &mut self.store.users[user].rooms;
                if !rooms.contains(&room) {
                    rooms.push(room);
                }
                Owner::Nothing
            }
            EntryEvent::Digest {
                replica,
                log_index,
                value,
            } => {
                let index = checked_next_index(&self.store.digests)?;
                self.store.digests.push(Digest {
                    log_index,
                    replica,
                    value,
                    line,
                });
                Owner::Digest(index)
            }
        };
        self.store.owners.push(owner.into());
        Ok(())
    }

    /// Adds a note about the file to the verdict, such as that its last line is torn.
    pub(crate) fn note(&mut self, text: String) {
        self.store.notes.push(text);
    }

    /// Returns the store once all lines are added. Operations that are still open have an unknown
    /// outcome.
    pub(crate) fn finish(mut self) -> Store {
        for process in self.processes.values() {
            match process.state {
                State::Page(request, _) => self.store.outcomes[counter(&request)].unknown += 1,
                // A send is counted as unknown from its invocation until an answer arrives.
                State::Send(..) => self.store.outcomes[0].unknown += 1,
                State::Idle | State::Gone => {}
            }
        }
        self.store.clock = Clock::new(self.times);
        self.store
    }

    fn room(&mut self, name: u64) -> RoomIndex {
        let (room, new) = self.rooms.intern(name);
        if new {
            self.store.rooms.push(name);
            self.store.sends_to.push(0);
        }
        room
    }

    fn user(&mut self, name: u64) -> UserIndex {
        let (user, new) = self.users.intern(name);
        if new {
            let rooms = Vec::new();
            self.store.users.push(User { name, rooms });
        }
        user
    }

    fn replica(&mut self, name: u64) -> ReplicaIndex {
        let (replica, new) = self.replicas.intern(name);
        if new {
            self.store.replicas.push(name);
        }
        replica
    }

    fn message(&mut self, id: Id) -> Result<MessageIndex, Conflict> {
        let next = checked_next_index(&self.store.sent_by)?;
        let message = *self.messages.entry(id).or_insert(next);
        if message == next {
            self.store.sent_by.push(None);
        }
        Ok(message)
    }

    /// Checks that a process may begin an operation.
    fn check_idle(&mut self, process: u64, time_ns: u64) -> Result<(), Conflict> {
        let known = self.processes.entry(process).or_insert(Process {
            time_ns,
            state: State::Idle,
        });
        match known.state {
            State::Idle if time_ns < known.time_ns => Err(Conflict::BackInTime {
                process,
                from_ns: known.time_ns,
            }),
            State::Idle => {
                known.time_ns = time_ns;
                Ok(())
            }
            State::Gone => Err(Conflict::ProcessEnded { process }),
            State::Send(..) | State::Page(..) => Err(Conflict::Busy { process }),
        }
    }

    fn open(&mut self, process: u64, state: State) {
        if let Some(process) = self.processes.get_mut(&process) {
            process.state = state;
        }
    }

    fn send(
        &mut self,
        process: u64,
        room: RoomIndex,
        id: Id,
        line: LineNumber,
    ) -> Result<SendIndex, Conflict> {
        let message = self.message(id)?;
        if let Some(sent_by) = self.store.sent_by[message] {
            let line = self.store.sends[sent_by].invoke.get();
            return Err(Conflict::IdSentBefore { line });
        }
        self.store.sends_to[room] += 1;
        let send = checked_next_index(&self.store.sends)?;
        self.store.sends.push(Send {
            message,
            room,
            seq: 0,
            log_index: 0,
            invoke: line,
            complete: None,
            ending: SendOutcome::Unknown,
            replica: None,
        });
        self.store.sent_by[message] = Some(send);
        self.open(process, State::Send(send, id));
        Ok(send)
    }

    fn complete(
        &mut self,
        line: LineNumber,
        time_ns: u64,
        (process, kind, room, id): (u64, Kind, Option<u64>, Option<Id>),
        outcome: Outcome,
        values: &mut &[Value],
    ) -> Result<Owner, Conflict> {
        let Some(known) = self.processes.get_mut(&process) else {
            return Err(Conflict::NothingOpen { process });
        };
        if time_ns < known.time_ns {
            return Err(Conflict::BackInTime {
                process,
                from_ns: known.time_ns,
            });
        }
        known.time_ns = time_ns;
        let next = match outcome {
            Outcome::Unknown => State::Gone,
            _ => State::Idle,
        };
        match std::mem::replace(&mut known.state, next) {
            State::Idle | State::Gone => Err(Conflict::NothingOpen { process }),
            State::Send(send, sent) => {
                if kind != Kind::Send {
                    return Err(Conflict::WrongKind {
                        answered: kind,
                        open: Kind::Send,
                    });
                }
                if id.is_some_and(|id| id != sent) {
                    return Err(Conflict::WrongId);
                }
                self.complete_send(send, line, room, outcome)
            }
            State::Page(request, invoke) => {
                let open = request.kind;
                if kind != open {
                    return Err(Conflict::WrongKind {
                        answered: kind,
                        open,
                    });
                }
                if request.kind == Kind::Read
                    && room.is_some_and(|room| room != request.room_or_user)
                {
                    return Err(Conflict::WrongRoom {
                        room: request.room_or_user,
                    });
                }
                self.complete_page(&request, invoke, line, outcome, values)
            }
        }
    }

    fn complete_send(
        &mut self,
        number: SendIndex,
        line: LineNumber,
        room: Option<u64>,
        outcome: Outcome,
    ) -> Result<Owner, Conflict> {
        let send = &mut self.store.sends[number];
        let name = self.store.rooms[send.room];
        if room.is_some_and(|room| room != name) {
            return Err(Conflict::WrongRoom { room: name });
        }
        send.complete = Some(line);
        let outcomes = &mut self.store.outcomes[0];
        match outcome {
            Outcome::Sent {
                seq,
                log_index,
                replica,
            } => {
                if seq == 0 || log_index == 0 {
                    return Err(Conflict::ZeroIndex);
                }
                outcomes.ok += 1;
                send.ending = SendOutcome::Acknowledged;
                (send.seq, send.log_index) = (seq, log_index);
                self.store.sends[number].replica = Some(self.replica(replica));
            }
            Outcome::Fail | Outcome::Dropped { .. } => {
                outcomes.failed += 1;
                send.ending = SendOutcome::Failed;
            }
            Outcome::Unknown => outcomes.unknown += 1,
            Outcome::Page { .. } => unreachable!("the kinds were compared"),
        }
        Ok(Owner::Send(number))
    }

    fn complete_page(
        &mut self,
        request: &PageRequest,
        invoke: LineNumber,
        complete: LineNumber,
        outcome: Outcome,
        page: &mut &[Value],
    ) -> Result<Owner, Conflict> {
        let outcomes: &mut Outcomes = &mut self.store.outcomes[counter(request)];
        let (count, applied_index, cursor) = match outcome {
            Outcome::Dropped { through } => {
                outcomes.failed += 1;
                let room = (request.kind == Kind::Read).then(|| self.room(request.room_or_user));
                self.store.skips.push(Skip {
                    room,
                    after: request.after,
                    through,
                    applied_index: None,
                    lines: [invoke, complete],
                });
                return Ok(Owner::Nothing);
            }
            Outcome::Fail => {
                outcomes.failed += 1;
                return Ok(Owner::Nothing);
            }
            Outcome::Unknown => {
                outcomes.unknown += 1;
                return Ok(Owner::Nothing);
            }
            Outcome::Page {
                values,
                applied_index,
                cursor,
            } => (values, applied_index, cursor),
            Outcome::Sent { .. } => unreachable!("the kinds were compared"),
        };
        outcomes.ok += 1;
        let (values, rest) = page.split_at(count);
        *page = rest;
        let owner = if request.kind == Kind::Read {
            Owner::Read(self.read(request, (invoke, complete), values, applied_index)?)
        } else {
            Owner::Inbox(self.inbox(request, (invoke, complete), values, applied_index, cursor)?)
        };
        self.store.owners[invoke] = PackedOwner::from(owner);
        Ok(owner)
    }

    fn read(
        &mut self,
        request: &PageRequest,
        (invoke, complete): (LineNumber, LineNumber),
        values: &[Value],
        applied_index: u64,
    ) -> Result<RoomReadIndex, Conflict> {
        let room = self.room(request.room_or_user);
        let replica = self.replica(request.replica);
        let number = checked_next_index(&self.store.reads)?;
        let mut after = request.after;
        if after == 0
            && self.store.retain_messages.is_some()
            && let Some(first) = values.first().filter(|first| first.seq > 1)
        {
            // The page begins with the first message that is kept.
            after = first.seq - 1;
            self.store.skips.push(Skip {
                room: Some(room),
                after: 0,
                through: after,
                applied_index: Some(applied_index),
                lines: [invoke, complete],
            });
        }
        let wrong = irregular(after, request.limit, values);
        let values_at = self.store.values.len();
        let mut count = 0;
        if wrong.is_none() {
            for value in values {
                let message = self.message(value.id)?;
                self.store.values.push(message);
                count += 1;
            }
        }
        self.store.reads.push(Read {
            room,
            replica,
            after,
            applied_index,
            min_index: request.min_index,
            values_at,
            count,
            limit: request.limit,
            invoke,
            complete,
            consistency: request.consistency,
            irregular: wrong.is_some(),
        });
        if let Some((rule, why)) = wrong {
            self.store.irregular.push(Irregular {
                read: number,
                rule,
                why,
            });
        }
        Ok(number)
    }

    fn inbox(
        &mut self,
        request: &PageRequest,
        (invoke, complete): (LineNumber, LineNumber),
        values: &[Value],
        applied_index: u64,
        cursor: u64,
    ) -> Result<InboxIndex, Conflict> {
        let user = self.user(request.room_or_user);
        let replica = self.replica(request.replica);
        let values_at = self.store.inbox_values.len();
        let mut count = 0;
        for value in values {
            let value = InboxValue {
                room: self.room(value.room),
                message: self.message(value.id)?,
                seq: value.seq,
            };
            self.store.inbox_values.push(value);
            count += 1;
        }
        let index = checked_next_index(&self.store.inboxes)?;
        self.store.inboxes.push(Inbox {
            user,
            replica,
            after: request.after,
            cursor,
            applied_index,
            values_at,
            count,
            limit: request.limit,
            invoke,
            complete,
            consistency: request.consistency,
        });
        Ok(index)
    }
}
