//! Matches the due operations of one thread in an open loop with the thread's idle clients.

use telegraft_formats::workload::Step;

use crate::plan::Timeline;

/// The queue between due times and clients. It stores no operations: two cursors move through the
/// same timeline, one to count the due operations and one to take them. The operations between the
/// cursors are waiting.
#[derive(Debug)]
pub(super) struct Queue {
    /// The cursor after the last due operation.
    due: Timeline,
    /// The cursor after the last operation that a client has taken.
    taken: Timeline,
    /// The number of operations between the two cursors.
    waiting: u64,
    /// The groups are served in round-robin order.
    idle: Vec<IdleGroup>,
    /// The position in `idle` of the group that was tried last.
    last_group: usize,
    /// How often a group was skipped because all its clients were busy.
    skipped: u64,
    /// No client takes an operation that is due at this time or later.
    end_ns: u64,
}

/// The idle clients that send to one replica.
#[derive(Debug)]
struct IdleGroup {
    target: usize,
    /// The client that became idle last is woken first, so that no more clients work than are
    /// needed.
    clients: Vec<usize>,
}

/// What an idle client does next.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum NextAction {
    /// The client begins `step` at once, while `waiting` other operations are due.
    Due { step: Step, waiting: u64 },
    /// The client waits until the queue wakes it.
    Wait,
    /// The client ends, because no operation is left.
    Finished,
}

impl Queue {
    pub(super) fn new(timeline: Timeline) -> Self {
        Queue {
            due: timeline.clone(),
            taken: timeline,
            waiting: 0,
            idle: Vec::new(),
            last_group: 0,
            skipped: 0,
            end_ns: u64::MAX,
        }
    }

    /// Returns the next action of the client with the index `client`. The client sends to
    /// `target`. Before the start of the load, `now_ns` is `None`, and no operation is due, not
    /// even one that is due at 0.
    pub(super) fn next(&mut self, client: usize, target: usize, now_ns: Option<u64>) -> NextAction {
        match (self.taken.due_ns(), now_ns) {
            (Some(due), _) if due >= self.end_ns => NextAction::Finished,
            (Some(due), Some(now_ns)) if due <= now_ns => {
                self.advance_to(now_ns);
                self.waiting -= 1;
                let step = self.taken.next().expect("it has a due time");
                NextAction::Due {
                    step,
                    waiting: self.waiting,
                }
            }
            (Some(_), _) => {
                match self.idle.iter_mut().find(|group| group.target == target) {
                    Some(group) => group.clients.push(client),
                    None => self.idle.push(IdleGroup {
                        target,
                        clients: vec![client],
                    }),
                }
                NextAction::Wait
            }
            (None, _) => NextAction::Finished,
        }
    }

    /// Counts the operations that have become due by `now_ns`.
    fn advance_to(&mut self, now_ns: u64) {
        while self
            .due
            .due_ns()
            .is_some_and(|due| due <= now_ns && due < self.end_ns)
        {
            self.due.next();
            self.waiting += 1;
        }
    }

    /// Wakes one idle client for each operation that waits at `now_ns`. Returns whether the thread
    /// is short of clients.
    pub(super) fn wake_clients(&mut self, now_ns: u64, mut wake: impl FnMut(usize)) -> bool {
        let mut unassigned = self.waiting(now_ns);
        while unassigned > 0 && self.has_idle() {
            self.last_group = (self.last_group + 1) % self.idle.len();
            match self.idle[self.last_group].clients.pop() {
                Some(client) => {
                    wake(client);
                    unassigned -= 1;
                }
                None => self.skipped += 1,
            }
        }
        unassigned + self.skipped > 0
    }

    fn has_idle(&self) -> bool {
        self.idle.iter().any(|group| !group.clients.is_empty())
    }

    /// Returns how many more clients are needed: for waiting operations, or for the groups that
    /// were skipped since the last call.
    pub(super) fn client_shortage(&mut self, now_ns: u64) -> u64 {
        let waiting = if self.has_idle() {
            0
        } else {
            self.waiting(now_ns)
        };
        let skipped = std::mem::take(&mut self.skipped);
        waiting.max(skipped)
    }

    /// Returns when the next operation is due; none if there is no further one.
    pub(super) fn next_due_ns(&self) -> Option<u64> {
        self.due.due_ns().filter(|due| *due < self.end_ns)
    }

    /// The number of due operations that wait for a client.
    pub(super) fn waiting(&mut self, now_ns: u64) -> u64 {
        self.advance_to(now_ns);
        self.waiting
    }

    /// Ends the queue: clients take no operation that is due at `end_ns` or later. Calls `wake` for
    /// all idle clients, so that they end.
    pub(super) fn end_at(&mut self, end_ns: u64, wake: impl FnMut(usize)) {
        self.end_ns = end_ns;
        self.idle
            .drain(..)
            .flat_map(|group| group.clients)
            .for_each(wake);
    }

    /// Returns the due operations that no client has taken.
    pub(super) fn untaken(&mut self) -> impl Iterator<Item = Step> {
        self.taken
            .by_ref()
            .take_while(|step| step.due_ns < self.end_ns)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use std::sync::Arc;

    use telegraft_formats::workload::trace::Trace;
    use telegraft_formats::workload::{Kind, NO_ROOM};

    use super::*;
    use crate::plan::StepSource;
    use crate::plan::draw::Draws;

    /// Returns operations that are due at these times: alternately sends and reads, each by another
    /// user.
    pub(in crate::engine) fn timeline(due_times: &[u64]) -> Timeline {
        let steps = (0..).zip(due_times).map(|(nth, due)| Step {
            due_ns: *due,
            kind: Kind::ALL[nth as usize % 2],
            user: nth,
            room: NO_ROOM,
            size: 0,
            latest: false,
        });
        let trace = Trace {
            steps: steps.collect(),
            users: Vec::new(),
            rooms: Vec::new(),
            raised: 0,
            hash: 0,
        };
        let trace = Arc::new(trace);
        Timeline::new(StepSource::Recorded { trace, speed: 1.0 }, u64::MAX)
    }

    fn queue(due_times: &[u64]) -> Queue {
        Queue::new(timeline(due_times))
    }

    fn woken_clients(queue: &mut Queue, now_ns: u64) -> Vec<usize> {
        let mut woken = Vec::new();
        queue.wake_clients(now_ns, |client| woken.push(client));
        woken
    }

    /// An operation that a client has taken.
    #[derive(Debug, PartialEq)]
    struct Taken {
        user: u32,
        /// The number of operations that still wait.
        waiting: u64,
    }

    /// Lets a client ask for an operation.
    fn take_operation(queue: &mut Queue, client: usize, now_ns: u64) -> Option<Taken> {
        match queue.next(client, 0, Some(now_ns)) {
            NextAction::Due { step, waiting } => Some(Taken {
                user: step.user,
                waiting,
            }),
            NextAction::Wait | NextAction::Finished => None,
        }
    }

    #[test]
    fn due_operations_wait_and_are_counted_while_clients_are_busy() {
        let mut queue = queue(&[10, 20, 20, 30, 90]);
        assert_eq!(queue.next(0, 0, Some(5)), NextAction::Wait);
        assert_eq!(queue.next(1, 0, Some(5)), NextAction::Wait);
        assert_eq!((queue.waiting(9), queue.next_due_ns()), (0, Some(10)));
        assert_eq!(
            woken_clients(&mut queue, 10),
            [1],
            "the client that became idle last"
        );
        assert_eq!(
            take_operation(&mut queue, 1, 11),
            Some(Taken {
                user: 0,
                waiting: 0
            })
        );
        // Client 1 is busy, so client 0 is woken.
        assert_eq!(woken_clients(&mut queue, 20), [0]);
        assert_eq!(queue.waiting(20), 2);
        assert_eq!(queue.next_due_ns(), Some(30));
        assert_eq!(
            take_operation(&mut queue, 0, 31),
            Some(Taken {
                user: 1,
                waiting: 2
            })
        );
        assert_eq!(queue.waiting(40), 2);
        assert_eq!(woken_clients(&mut queue, 40), Vec::<usize>::new());
        assert_eq!(
            take_operation(&mut queue, 0, 50),
            Some(Taken {
                user: 2,
                waiting: 1
            })
        );
        assert_eq!(
            take_operation(&mut queue, 1, 51),
            Some(Taken {
                user: 3,
                waiting: 0
            })
        );
        assert_eq!(queue.waiting(60), 0);
        assert_eq!(queue.next(0, 0, Some(60)), NextAction::Wait);
        assert_eq!(woken_clients(&mut queue, 90), [0]);
        assert_eq!(queue.next_due_ns(), None);
        assert_eq!(
            take_operation(&mut queue, 0, 95),
            Some(Taken {
                user: 4,
                waiting: 0
            })
        );
        assert_eq!(queue.next(0, 0, Some(99)), NextAction::Finished);
    }

    #[test]
    fn targets_are_served_round_robin_and_a_busy_one_counts_as_a_shortage() {
        let mut queue = queue(&[10, 20, 30, 40, 50, 60, 70]);
        for (client, target) in [(0, 0), (1, 1), (2, 1), (3, 2), (4, 2)] {
            assert_eq!(queue.next(client, target, None), NextAction::Wait);
        }
        let mut dispatch_at = |now_ns| {
            let woken = woken_clients(&mut queue, now_ns);
            for client in &woken {
                assert!(take_operation(&mut queue, *client, now_ns).is_some());
            }
            (woken, queue.client_shortage(now_ns))
        };
        assert_eq!(
            [10, 20, 30, 40].map(&mut dispatch_at),
            [2, 4, 0, 1].map(|client| (vec![client], 0))
        );
        assert_eq!(dispatch_at(50), (vec![3], 0));
        assert_eq!(dispatch_at(70), (vec![], 2));

        let mut queue = self::queue(&[10, 20]);
        for (client, target) in [(0, 0), (1, 0), (2, 1)] {
            assert_eq!(queue.next(client, target, None), NextAction::Wait);
        }
        queue.idle[1].clients.clear();
        assert_eq!(
            woken_clients(&mut queue, 10),
            [1],
            "it does not wait for the busy target"
        );
        assert_eq!(
            [queue.client_shortage(10), queue.client_shortage(10)],
            [1, 0]
        );
    }

    #[test]
    fn before_the_start_nothing_is_due() {
        let mut queue = queue(&[0, 10]);
        assert_eq!(queue.next(0, 0, None), NextAction::Wait);
        assert_eq!(woken_clients(&mut queue, 0), [0]);
        assert_eq!(
            take_operation(&mut queue, 0, 0),
            Some(Taken {
                user: 0,
                waiting: 0
            })
        );
    }

    #[test]
    fn in_any_order_of_events_each_operation_is_taken_once() {
        const CLIENTS: usize = 4;
        for seed in 0..50 {
            let mut draws = Draws::new(seed, 0, 0);
            let mut at = 0;
            let due_times: Vec<u64> = (0..200)
                .map(|_| {
                    at += draws.below(20);
                    at
                })
                .collect();
            let mut queue = queue(&due_times);
            let mut done: Vec<u32> = Vec::new();
            // The clients that are neither busy nor parked in the queue.
            let mut free: Vec<usize> = (0..CLIENTS).collect();
            let mut busy: Vec<usize> = Vec::new();
            let mut ended_clients = 0;
            let mut now = 0;
            while ended_clients < CLIENTS {
                now += draws.below(15);
                queue.wake_clients(now, |client| free.push(client));
                if let Some(client) = free.pop() {
                    match queue.next(client, 0, Some(now)) {
                        NextAction::Due { step, waiting } => {
                            assert!(due_times[step.user as usize] <= now, "seed {seed}");
                            done.push(step.user);
                            let due = due_times.iter().filter(|due| **due <= now).count() as u64;
                            assert_eq!(waiting, due - done.len() as u64, "seed {seed}");
                            busy.push(client);
                        }
                        NextAction::Wait => {}
                        NextAction::Finished => ended_clients += 1,
                    }
                }
                if !busy.is_empty() && draws.below(3) == 0 {
                    let index = draws.index_below(busy.len());
                    free.push(busy.swap_remove(index));
                }
                if queue.next_due_ns().is_none() {
                    queue.end_at(u64::MAX, |client| free.push(client));
                }
            }
            assert_eq!(
                done,
                (0..200).collect::<Vec<u32>>(),
                "seed {seed}: in order, each once"
            );
        }
    }

    #[test]
    fn the_end_returns_the_operations_that_no_client_took() {
        let mut queue = queue(&[10, 20, 30, 40, 50, 60, 70]);
        assert_eq!(queue.next(7, 0, Some(0)), NextAction::Wait);
        assert_eq!(
            take_operation(&mut queue, 0, 10),
            Some(Taken {
                user: 0,
                waiting: 0
            })
        );
        assert_eq!(queue.waiting(45), 3);
        let mut woken = Vec::new();
        queue.end_at(60, |client| woken.push(client));
        assert_eq!(woken, [7], "no operation is left for it to wait for");
        // Clients still take what was due before the end, and nothing else.
        assert_eq!(
            take_operation(&mut queue, 7, 45),
            Some(Taken {
                user: 1,
                waiting: 2
            })
        );
        assert_eq!(queue.waiting(1_000), 3, "30, 40 and 50");
        assert_eq!(queue.next_due_ns(), None);
        assert!(queue.untaken().map(|step| step.due_ns).eq([30, 40, 50]));
        assert_eq!(queue.next(7, 0, Some(1_000)), NextAction::Finished);
        assert_eq!(queue.untaken().count(), 0);
    }
}
