//! Judges real-time order. One pass over the events compares what each operation claims about the
//! length of the log with what was known before it began. It also measures staleness and outages.

use std::collections::HashMap;

use crate::op::Consistency;
use crate::room_reads::read_name;
use crate::rule::Rule;
use crate::seq_table::SeqTable;
use crate::store::{Owner, Read, Send, SendOutcome, Store};
use crate::typed_index::{IndexVec, LineNumber, ReplicaIndex, RoomIndex, RoomReadIndex, SendIndex};
use crate::verdict::{Percentiles, Staleness};
use crate::violations::Violations;

/// Evidence that the log has at least this length.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Claim {
    pub(crate) log_index: u64,
    /// None for the empty log, which needs no evidence.
    pub(crate) line: Option<LineNumber>,
}

const NOTHING: Claim = Claim {
    log_index: 0,
    line: None,
};

impl Claim {
    fn raise(&mut self, log_index: u64, line: LineNumber) {
        if log_index > self.log_index {
            *self = Claim {
                log_index,
                line: Some(line),
            };
        }
    }
}

/// The results of the real-time check, apart from violations.
#[derive(Debug, Default)]
pub(crate) struct RealTimeResult {
    /// For each send of unknown outcome, the greatest log index that was known before the send began.
    pub(crate) before: HashMap<SendIndex, Claim>,
    pub(crate) staleness: Staleness,
    pub(crate) longest_outage_ns: u64,
}

/// An answered read or inbox, reduced to its claim about the log.
struct Page {
    /// None for an inbox.
    read: Option<RoomReadIndex>,
    replica: ReplicaIndex,
    applied_index: u64,
    invoke: LineNumber,
    complete: LineNumber,
    consistency: Consistency,
}

/// The highest applied index that a replica's local reads have shown since its last start.
#[derive(Clone, Copy, Debug)]
struct Replica {
    starts: u32,
    shown: Claim,
}

struct RealTimeChecker<'a> {
    store: &'a Store,
    seq_table: &'a SeqTable,
    found: &'a mut Violations,
    sent: Claim,
    read: Claim,
    digest: Claim,
    replicas: IndexVec<ReplicaIndex, Replica>,
    /// For the invocation of each open local read or inbox, the state of its replica at that time.
    open: HashMap<LineNumber, Replica>,
    /// The highest acknowledged seq of each room so far.
    acknowledged: IndexVec<RoomIndex, u64>,
    before: HashMap<SendIndex, Claim>,
    staleness: StalenessSamples,
    outage: Outage,
}

pub(crate) fn judge(store: &Store, seq_table: &SeqTable, found: &mut Violations) -> RealTimeResult {
    let replica = Replica {
        starts: 0,
        shown: NOTHING,
    };
    let mut checker = RealTimeChecker {
        store,
        seq_table,
        found,
        sent: NOTHING,
        read: NOTHING,
        digest: NOTHING,
        replicas: vec![replica; store.replicas.len()].into(),
        open: HashMap::new(),
        acknowledged: vec![0; store.rooms.len()].into(),
        before: HashMap::new(),
        staleness: StalenessSamples::default(),
        outage: Outage::default(),
    };
    for line in store.clock.lines() {
        match store.owner(line) {
            Owner::Nothing => {}
            Owner::Send(number) => checker.send(number, line),
            Owner::Read(number) => {
                let read = &store.reads[number];
                if line == read.invoke && read.consistency == Consistency::Local {
                    checker.record_staleness(read);
                }
                let page = Page {
                    read: Some(number),
                    replica: read.replica,
                    applied_index: read.applied_index,
                    invoke: read.invoke,
                    complete: read.complete,
                    consistency: read.consistency,
                };
                checker.page(&page, line);
            }
            Owner::Inbox(number) => {
                let inbox = &store.inboxes[number];
                let page = Page {
                    read: None,
                    replica: inbox.replica,
                    applied_index: inbox.applied_index,
                    invoke: inbox.invoke,
                    complete: inbox.complete,
                    consistency: inbox.consistency,
                };
                checker.page(&page, line);
            }
            Owner::Fault(number) => {
                let (_, fault) = &store.faults[number];
                if fault.restarts() {
                    checker.restart(fault.replica);
                }
            }
            Owner::Digest(number) => {
                let index = store.digests[number].log_index;
                checker.digest.raise(index, line);
            }
        }
    }
    RealTimeResult {
        before: checker.before,
        staleness: checker.staleness.summarize(),
        longest_outage_ns: checker.outage.longest_ns,
    }
}

impl RealTimeChecker<'_> {
    fn send(&mut self, number: SendIndex, line: LineNumber) {
        let send = &self.store.sends[number];
        let now = self.store.clock.time(line);
        if line != send.invoke {
            let acknowledged = send.ending == SendOutcome::Acknowledged;
            self.outage.ended(now, acknowledged);
            if acknowledged {
                self.sent.raise(send.log_index, line);
                let highest = &mut self.acknowledged[send.room];
                *highest = send.seq.max(*highest);
            }
            return;
        }
        self.outage.began(now);
        match send.ending {
            SendOutcome::Acknowledged => self.check_acknowledged_send(send),
            SendOutcome::Failed => {}
            SendOutcome::Unknown => {
                let claims = [self.sent, self.read, self.digest];
                let greatest = claims.into_iter().max_by_key(|claim| claim.log_index);
                self.before.insert(number, greatest.unwrap_or(NOTHING));
            }
        }
    }

    /// At the invocation of a send that is acknowledged later, checks that its log index is above all indexes known so far.
    fn check_acknowledged_send(&mut self, send: &Send) {
        let room = self.store.rooms[send.room];
        let (seq, index) = (send.seq, send.log_index);
        let found = &mut *self.found;
        if self.sent.log_index > index {
            let Claim { log_index, line } = self.sent;
            found.add(Rule::RealTimeOrder, &[line, Some(send.invoke)], || {
                format!(
                    "Seq {seq} of room {room} is at log index {index}, before a message at log \
                         index {log_index} that was acknowledged before it was sent."
                )
            });
        } else if self.read.log_index >= index {
            let Claim { log_index, line } = self.read;
            found.add_once(Rule::FutureRead, send.message, &[line, Some(send.invoke)], || {
                format!(
                    "Seq {seq} of room {room} is at log index {index}, but a read was served at applied \
                         index {log_index} before it was sent."
                )
            });
        } else if self.digest.log_index >= index {
            let Claim { log_index, line } = self.digest;
            found.add(Rule::AppliedIndex, &[line, Some(send.invoke)], || {
                format!(
                    "Seq {seq} of room {room} is at log index {index}, but a replica had \
                         applied log index {log_index} before it was sent."
                )
            });
        }
    }

    fn page(&mut self, page: &Page, line: LineNumber) {
        let local = page.consistency == Consistency::Local;
        if line == page.invoke {
            if local {
                self.open.insert(page.invoke, self.replicas[page.replica]);
            } else if !page
                .read
                .is_some_and(|read| self.found.wrong_reads.contains(&read))
            {
                self.check_fresh_read(page);
            }
            return;
        }
        self.read.raise(page.applied_index, line);
        let Some(began) = self.open.remove(&page.invoke) else {
            return;
        };
        let name = self.store.replicas[page.replica];
        let replica = &mut self.replicas[page.replica];
        // Skip the check if the replica is unknown (id 0), or was restarted during the read.
        if name == 0 || replica.starts != began.starts {
            return;
        }
        replica.shown.raise(page.applied_index, line);
        let Claim { log_index, line } = began.shown;
        if page.applied_index < log_index {
            let applied = page.applied_index;
            self.found
                .add(Rule::BackwardsRead, &[line, Some(page.complete)], || {
                    format!(
                        "Replica {name} serves a local read at applied index {applied}, after it had served \
                         one at {log_index}, with no restart in between."
                    )
                });
        }
    }

    /// At the invocation of a linearizable or lease read, checks that its applied index covers all indexes known so far.
    fn check_fresh_read(&mut self, page: &Page) {
        let applied = page.applied_index;
        let read = || read_name(page.consistency);
        let found = &mut *self.found;
        if applied < self.sent.log_index {
            let Claim { log_index, line } = self.sent;
            found.add(Rule::AppliedIndex, &[line, Some(page.complete)], || {
                format!(
                    "A {} is served at applied index {applied}, but log index {log_index} was acknowledged \
                         before it began.",
                    read()
                )
            });
        } else if applied < self.read.log_index {
            let Claim { log_index, line } = self.read;
            found.add(Rule::BackwardsRead, &[line, Some(page.complete)], || {
                format!(
                    "A {} is served at applied index {applied}, but another read was served at {log_index} \
                         before it began.",
                    read()
                )
            });
        } else if applied < self.digest.log_index {
            let Claim { log_index, line } = self.digest;
            found.add(Rule::AppliedIndex, &[line, Some(page.complete)], || {
                format!(
                    "A {} is served at applied index {applied}, but a replica had applied log index \
                         {log_index} before it began.",
                    read()
                )
            });
        }
    }

    fn restart(&mut self, name: Option<u64>) {
        for (replica, &is) in self.replicas.iter_mut().zip(&self.store.replicas) {
            if name.is_none_or(|name| name == is) {
                replica.starts += 1;
                replica.shown = NOTHING;
            }
        }
    }

    fn record_staleness(&mut self, read: &Read) {
        let room = &self.seq_table.rooms[read.room];
        let shown = if read.count > 0 { read.last() } else { 0 };
        let visible = room.applied_at(read.applied_index).max(shown);
        let (now, rank) = (
            self.store.clock.time(read.invoke),
            self.store.clock.rank(read.invoke),
        );
        let missing = self.acknowledged[read.room].saturating_sub(visible);
        let entries = self.sent.log_index.saturating_sub(read.applied_index);
        let acked = room.first_ack(visible);
        let since = if let Some(acked) = acked
            && acked < rank
        {
            now - self.store.clock.time(self.store.clock.line(acked))
        } else {
            0
        };
        self.staleness.push(missing, entries, since / 1_000_000);
    }
}

/// How far each local read was behind, in the units of [`Staleness`]. Samples saturate at 32 bits to save memory.
#[derive(Debug, Default)]
struct StalenessSamples {
    messages: Vec<u32>,
    log_entries: Vec<u32>,
    milliseconds: Vec<u32>,
}

impl StalenessSamples {
    fn push(&mut self, messages: u64, log_entries: u64, milliseconds: u64) {
        let saturate = |sample| u32::try_from(sample).unwrap_or(u32::MAX);
        self.messages.push(saturate(messages));
        self.log_entries.push(saturate(log_entries));
        self.milliseconds.push(saturate(milliseconds));
    }

    fn summarize(self) -> Staleness {
        Staleness {
            reads: self.messages.len() as u64,
            messages: percentiles(self.messages),
            log_entries: percentiles(self.log_entries),
            milliseconds: percentiles(self.milliseconds),
        }
    }
}

/// Measures the longest time in which no send succeeded. The time runs while sends are open, and
/// continues after a failed send. When the last open send succeeds, no client is waiting and the
/// time stops.
#[derive(Debug, Default)]
struct Outage {
    open: u64,
    since: Option<u64>,
    longest_ns: u64,
}

impl Outage {
    fn began(&mut self, now: u64) {
        self.open += 1;
        self.since.get_or_insert(now);
    }

    fn ended(&mut self, now: u64, acknowledged: bool) {
        if let Some(since) = self.since {
            self.longest_ns = self.longest_ns.max(now - since);
        }
        self.open -= 1;
        if acknowledged {
            self.since = (self.open > 0).then_some(now);
        }
    }
}

fn percentiles(mut all: Vec<u32>) -> Percentiles {
    all.sort_unstable();
    let at = |percent: usize| {
        let rank = (all.len() * percent).div_ceil(100).max(1);
        all.get(rank - 1).map_or(0, |&value| u64::from(value))
    };
    Percentiles {
        p50: at(50),
        p90: at(90),
        p99: at(99),
        max: at(100),
    }
}
