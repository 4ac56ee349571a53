//! Judges messages whose log index no answer shows: unknown sends that a page shows, or that
//! must exist because their room has higher seqs. Is there a place in the log for each of them?
//!
//! Each message has a least and a greatest possible index. They follow from its neighbours in the
//! room, from pages that show it or do not, and from what was known before it was sent. Rooms and
//! inboxes also fix the order of some messages. This is the scheduling of unit jobs with release
//! times, deadlines and precedences on one machine; the free indexes of the log are the machine's
//! time. It is solved exactly: first make release times and deadlines agree with the precedences,
//! then always schedule the job with the earliest deadline (B. Simons, "A fast algorithm for single
//! processor scheduling", 1978; for one machine and unit jobs it is Jackson's rule).

mod bounds;
mod graph;

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap, HashSet};

use self::graph::{Cause, Edge, Graph, IndexBound, Node};
use crate::real_time::RealTimeResult;
use crate::rule::Rule;
use crate::seq_table::SeqTable;
use crate::store::{Owner, SendOutcome, Store};
use crate::typed_index::{IndexVec, LineNumber, RoomIndex, SendIndex};
use crate::violations::Violations;

/// Checks the messages without a known log index. Returns how many of them must exist although no page shows them.
pub(crate) fn judge(
    store: &Store,
    seq_table: &SeqTable,
    timing: &RealTimeResult,
    found: &mut Violations,
) -> u64 {
    let mut graph = Graph {
        store,
        seq_table,
        nodes: Vec::new(),
        of_room: IndexVec::default(),
        edges: Vec::new(),
    };
    graph.collect_nodes(timing, found);
    let implied = graph.nodes.iter().filter(|node| node.unseen).count() as u64;
    if graph.nodes.is_empty() {
        return implied;
    }
    graph.apply_rooms();
    graph.apply_pages();
    graph.apply_inboxes();
    let edges = graph.all_edges();
    let Some(order) = graph.sort_nodes(&edges, found) else {
        return implied;
    };
    graph.propagate(&edges, &order);
    graph.report_impossible(found);
    // After a violation the log indexes are unreliable, so they do not show which indexes are free.
    if found.is_empty() {
        graph.assign_log_indexes(found);
    }
    implied
}

impl Graph<'_> {
    /// Collects the messages without a known log index, and their sends. A message that no page shows is matched with
    /// the earliest unused send of unknown outcome to its room, in the order of invocations.
    fn collect_nodes(&mut self, timing: &RealTimeResult, found: &mut Violations) {
        let store = self.store;
        let mut unknown: HashMap<RoomIndex, Vec<SendIndex>> = HashMap::new();
        for (number, send) in store.sends.enumerate() {
            if send.ending == SendOutcome::Unknown && self.seq_table.seq_of[send.message] == 0 {
                unknown.entry(send.room).or_default().push(number);
            }
        }
        for sends in unknown.values_mut() {
            sends.sort_by_key(|&send| store.clock.rank(store.sends[send].invoke));
        }
        for (number, room) in self.seq_table.rooms.enumerate() {
            let from = self.nodes.len();
            let top = room
                .slots
                .iter()
                .rposition(Option::is_some)
                .map_or(0, |at| at + 1);
            let mut unseen = unknown.remove(&number).unwrap_or_default().into_iter();
            for (seq, slot) in (1..).zip(&room.slots[..top]) {
                if slot.is_some_and(|slot| slot.log_index > 0) {
                    continue;
                }
                let seen = slot.is_some();
                if !seen && self.seq_table.misfilled.contains(&(number, seq)) {
                    continue;
                }
                let send = match slot {
                    Some(slot) => store.sent_by[slot.message],
                    None => unseen.next(),
                };
                let Some(send) = send else {
                    let next = room.known_above(seq).next();
                    let (above, slot) = next.expect("the message at seq `top` is known");
                    found.add(Rule::Gap, &[slot.line], || {
                        format!(
                            "Seq {seq} of room {} is missing: seq {above} exists, and no message of unknown \
                             outcome is left that could be below it.",
                            store.rooms[number]
                        )
                    });
                    break;
                };
                let mut least = IndexBound::free(1);
                if let Some(before) = timing.before.get(&send)
                    && let Some(line) = before.line
                {
                    let after = before.log_index.saturating_add(1);
                    least.raise(IndexBound::new(after, line, Cause::RealTime));
                }
                self.nodes.push(Node {
                    room: number,
                    seq,
                    send,
                    unseen: !seen,
                    least,
                    greatest: IndexBound::free(u64::MAX),
                });
            }
            self.of_room.push(from..self.nodes.len());
        }
    }

    /// Returns the ordering constraints from inboxes and rooms as edges, sorted by the earlier node.
    fn all_edges(&self) -> Vec<Edge> {
        let mut edges = self.edges.clone();
        for range in &self.of_room {
            edges.extend(range.clone().skip(1).map(|at| Edge {
                from: at - 1,
                to: at,
                line: None,
            }));
        }
        // Among parallel edges, keep one that has a line to show in an explanation.
        edges.sort_unstable_by_key(|edge| (edge.from, edge.to, edge.line.is_none(), edge.line));
        edges.dedup_by_key(|edge| (edge.from, edge.to));
        edges
    }

    /// Sorts the nodes topologically by the edges from rooms and inboxes. Returns none and reports the violation if the
    /// edges form a cycle.
    fn sort_nodes(&self, edges: &[Edge], found: &mut Violations) -> Option<Vec<usize>> {
        let count = self.nodes.len();
        let mut waits_for = vec![0_u32; count];
        for &Edge { to, .. } in edges {
            waits_for[to] += 1;
        }
        let mut order: Vec<usize> = (0..count).filter(|&at| waits_for[at] == 0).collect();
        let mut done = 0;
        while let Some(&at) = order.get(done) {
            done += 1;
            for &Edge { to, .. } in edges_from(edges, at) {
                waits_for[to] -= 1;
                if waits_for[to] == 0 {
                    order.push(to);
                }
            }
        }
        if order.len() == count {
            return Some(order);
        }
        let mut lines: Vec<LineNumber> = edges
            .iter()
            .filter(|edge| waits_for[edge.from] > 0 && waits_for[edge.to] > 0)
            .filter_map(|edge| edge.line)
            .collect();
        lines.truncate(4);
        found.add(Rule::InboxOrder, &lines, || {
            "Inboxes and rooms show messages in orders that contradict each other.".to_owned()
        });
        None
    }

    /// Tightens the bounds along the edges, because a later node must have a higher log index.
    fn propagate(&mut self, edges: &[Edge], order: &[usize]) {
        for &at in order {
            let mut bound = self.nodes[at].least;
            bound.index = bound.index.saturating_add(1);
            for &Edge { to, .. } in edges_from(edges, at) {
                self.nodes[to].least.raise(bound);
            }
        }
        for &at in order.iter().rev() {
            for &Edge { to, .. } in edges_from(edges, at) {
                let mut bound = self.nodes[to].greatest;
                bound.index = bound.index.saturating_sub(1);
                self.nodes[at].greatest.lower(bound);
            }
        }
    }

    /// Reports nodes that have no possible index: the first one of each room.
    fn report_impossible(&self, found: &mut Violations) {
        let mut reported = HashSet::new();
        for node in &self.nodes {
            if node.least.index <= node.greatest.index || !reported.insert(node.room) {
                continue;
            }
            let send = &self.store.sends[node.send];
            let rule = self.rule(node);
            let lines = [Some(send.invoke), node.least.line, node.greatest.line];
            found.add_once(rule, send.message, &lines, || {
                let room = self.store.rooms[node.room];
                let what = if node.unseen {
                    "which no read shows, and which only a send of unknown outcome could fill,"
                } else { "whose send was not acknowledged," };
                format!(
                    "Seq {} of room {room}, {what} must have a log index of at least {} ({}) and of \
                     at most {} ({}).",
                    node.seq,
                    node.least.index,
                    node.least.cause,
                    node.greatest.index,
                    node.greatest.cause,
                )
            });
        }
    }

    /// Returns the rule that is broken when a node's bounds exclude each other.
    fn rule(&self, node: &Node) -> Rule {
        if node.unseen {
            return Rule::Gap;
        }
        match (node.least.cause, node.greatest.cause) {
            (Cause::NotInInbox, _) | (_, Cause::NotInInbox) => Rule::InboxMissing,
            (Cause::Inbox, _) | (_, Cause::Inbox) => Rule::InboxOrder,
            (Cause::NotShown, Cause::Shown) => {
                let misses = node.least.line.expect("a page gave this bound");
                let shows = node.greatest.line.expect("a page gave this bound");
                match self.store.owner(misses) {
                    Owner::Read(read) => {
                        let read = &self.store.reads[read];
                        let later = self.store.clock.before(shows, read.invoke);
                        if later && read.consistency.is_fresh() {
                            Rule::BackwardsRead
                        } else {
                            Rule::NotAPrefix
                        }
                    }
                    _ => Rule::NotAPrefix,
                }
            }
            (Cause::RealTime, Cause::Shown) => Rule::FutureRead,
            (Cause::RealTime, Cause::Neighbour) => Rule::RealTimeOrder,
            (Cause::Neighbour, Cause::Shown) => Rule::AppliedIndex,
            (Cause::NotShown, Cause::Neighbour) => Rule::PageShort,
            _ => Rule::OrderConflict,
        }
    }

    /// Gives each node a free index of the log, the earliest deadline first.
    fn assign_log_indexes(&self, found: &mut Violations) {
        let mut taken: Vec<u64> = self.store.sends.iter().map(|send| send.log_index).collect();
        taken.sort_unstable();
        let mut jobs: Vec<usize> = (0..self.nodes.len()).collect();
        jobs.sort_by_key(|&at| self.nodes[at].least.index);
        let mut jobs = jobs.into_iter().peekable();
        let mut ready: BinaryHeap<Reverse<(u64, usize)>> = BinaryHeap::new();
        let (mut index, mut passed) = (1_u64, 0);
        loop {
            if ready.is_empty() {
                let Some(&next) = jobs.peek() else {
                    return;
                };
                index = index.max(self.nodes[next].least.index);
            }
            while taken.get(passed).is_some_and(|&taken| taken < index) {
                passed += 1;
            }
            while taken.get(passed) == Some(&index) {
                passed += 1;
                index += 1;
            }
            while let Some(at) = jobs.next_if(|&at| self.nodes[at].least.index <= index) {
                ready.push(Reverse((self.nodes[at].greatest.index, at)));
            }
            let Some(Reverse((greatest, at))) = ready.pop() else {
                continue;
            };
            if index > greatest {
                let node = &self.nodes[at];
                let send = &self.store.sends[node.send];
                let lines = [Some(send.invoke), node.least.line, node.greatest.line];
                found.add(Rule::OrderConflict, &lines, || {
                    format!(
                        "Seq {} of room {}, whose send was not acknowledged, must have a log index from {} \
                         ({}) to {greatest} ({}), and other messages occupy all of these.",
                        node.seq,
                        self.store.rooms[node.room],
                        node.least.index,
                        node.least.cause,
                        node.greatest.cause,
                    )
                });
                return;
            }
            index += 1;
        }
    }
}

/// Returns the edges that begin at the node `at`. The edges must be sorted.
fn edges_from(edges: &[Edge], at: usize) -> &[Edge] {
    let from = edges.partition_point(|edge| edge.from < at);
    let to = edges.partition_point(|edge| edge.from <= at);
    &edges[from..to]
}
