//! The consensus actor's mailbox: lanes with priorities, or one plain queue for comparison.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use telegraft_types::Mailbox as Kind;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot};

use super::{ChangeReply, ReadReply, WriteReply};
use crate::chat::Query;
use crate::http::{MemberChange, Refusal};
use crate::log::{LogError, StaleCopy};
use crate::node::Bounds;
use crate::raft::{Completion, Entry, LogIndex, Message, NodeId, ReadMode, Status};
use crate::time::Time;

/// The most waiting completions. The log writer waits if the lane is full. With a batch of 1, each append has a completion, so
/// a lane shorter than the writer's queue would throttle the writer.
const COMPLETIONS_CAPACITY: usize = super::writer::APPENDS_CAPACITY;

/// The most waiting peer messages. The links wait while the lane is full, so further ones stay in their connections.
const PEERS_CAPACITY: usize = 512;

/// Extra slots in the clients' lane, so that status requests, changes of members and drops get through an overload.
const EXTRA_SLOTS: usize = 16;

/// The refusal for a request that does not fit into the mailbox.
pub(crate) const FULL: Refusal = Refusal::Overloaded("the mailbox is full");

/// An input of the consensus actor.
#[derive(Debug)]
pub(crate) enum Input {
    /// The log writer has made batches durable.
    Completed(Completion),
    /// A peer has sent a message. If the peer leads, its lease needs this replica to grant no vote for `promise`.
    Peer {
        from: NodeId,
        message: Message,
        promise: Duration,
        /// Whether the link has made up the message, as a repeat of the last heartbeat (`peers/links/heartbeat.rs`).
        is_repeat: bool,
    },
    /// The connection to a peer broke.
    Unreachable(NodeId),
    /// A replica has connected and given its address, because this one may not know it as a member.
    Met(NodeId, String),
    /// Entries that were read from the log for a follower far behind.
    Fetched {
        peer: NodeId,
        first: LogIndex,
        entries: Result<Vec<Entry>, LogError>,
    },
    /// The chat has dropped the messages before this entry, and a checkpoint has its state.
    Dropped { first: LogIndex },
    /// A follower says that its disk is full, or that it has free space again.
    Disk { from: NodeId, is_full: bool },
    /// A follower says that a read of its disk hangs.
    ReadHangs(NodeId),
    /// A command that drops messages. It is proposed even if the disk is full, because it frees space.
    ProposeDrop { command: Bytes, reply: WriteReply },
    /// The follower `peer` has been sent the first `bytes` bytes of a checkpoint.
    SentCheckpoint { peer: NodeId, bytes: u64 },
    /// The leader says that this replica's data directory is an older copy, which has lost acknowledged entries.
    StaleCopy(StaleCopy),
    /// A peer says that the configuration committed at the index `at` does not include this replica.
    Removed { at: LogIndex },
    /// A client has sent a request.
    Client(ClientInput),
}

/// A client's request.
#[derive(Debug)]
pub(crate) enum ClientInput {
    /// Commands for the log.
    Write(Writes),
    /// A read that needs a read index.
    Read {
        query: Query,
        min_index: LogIndex,
        mode: ReadMode,
        reply: ReadReply,
    },
    /// An operator's change of members.
    Change {
        change: MemberChange,
        reply: ChangeReply,
    },
    /// A request for the core's status.
    Status(oneshot::Sender<Status>),
}

impl Input {
    /// The input's weight in the mailbox's bounds and metrics: the number of its writes, or 1 for any other input.
    pub(crate) fn weight(&self) -> usize {
        match self {
            Input::Client(ClientInput::Write(writes)) => writes.commands.len(),
            _ => 1,
        }
    }

    /// Whether this input is a client's write or read. Only those count towards the size of the mailbox.
    fn is_request(&self) -> bool {
        matches!(
            self,
            Input::Client(ClientInput::Write(_) | ClientInput::Read { .. })
        )
    }

    /// Keeps the first `count` writes, and returns the others, if there are any.
    fn split_off(&mut self, count: usize) -> Option<Writes> {
        match self {
            Input::Client(ClientInput::Write(writes)) => writes.split_off(count),
            _ => None,
        }
    }
}

/// One client's successive writes.
#[derive(Debug)]
pub(crate) struct Writes {
    pub(crate) commands: Vec<Bytes>,
    pub(crate) reply: WriteReply,
    /// When the writes were put into the mailbox.
    pub(crate) queued_at: Time,
    /// How long after that the client waits for its answer.
    pub(crate) deadline: Duration,
}

impl Writes {
    /// The bytes that the writes take as entries.
    pub(crate) fn entry_bytes(&self) -> usize {
        let lengths = self.commands.iter().map(Bytes::len);
        lengths.map(|length| Entry::OVERHEAD_BYTES + length).sum()
    }

    /// Keeps the first `count` writes, and returns the others, if there are any.
    pub(crate) fn split_off(&mut self, count: usize) -> Option<Writes> {
        (count < self.commands.len()).then(|| Writes {
            commands: split_commands(&mut self.commands, count),
            reply: self.reply.split_off(count),
            ..*self
        })
    }
}

/// Keeps the first `count` commands of a message, and returns the others. The commands share one buffer, so each gets a copy
/// of its own first. Otherwise one accepted command would keep all the refused ones in memory.
fn split_commands(commands: &mut Vec<Bytes>, count: usize) -> Vec<Bytes> {
    if !commands[0].is_unique() {
        for command in commands.iter_mut() {
            *command = Bytes::copy_from_slice(command);
        }
    }
    commands.split_off(count)
}

/// Counts of waiting requests. The lanes' lengths do not give them, because one message may hold several writes.
#[derive(Debug, Default)]
struct Waiting {
    /// The total weight of the waiting writes and reads.
    requests: AtomicUsize,
    /// The waiting writes beyond the first one of each message. They take no slot in a lane.
    extra_writes: AtomicUsize,
}

/// The sending side of each lane. With a plain queue, all three senders feed the same channel.
#[derive(Clone, Debug)]
pub(crate) struct Lanes {
    pub(crate) completions: mpsc::Sender<Input>,
    pub(crate) peers: mpsc::Sender<Input>,
    clients: mpsc::Sender<Input>,
    waiting: Arc<Waiting>,
    /// The bound of [`Waiting::requests`].
    size: usize,
}

impl Lanes {
    /// Puts a request into the clients' lane. If only the first writes of a message fit, refuses the others and returns
    /// how many were refused. So a message may have more writes than the mailbox holds.
    pub(crate) fn ask(&self, mut input: Input) -> Result<usize, TrySendError<()>> {
        let place = self.clients.try_reserve()?;
        if !input.is_request() {
            place.send(input);
            return Ok(0);
        }
        let (weight, size) = (input.weight(), self.size);
        let fill = |before: usize| (before < size).then_some(size.min(before + weight));
        let requests = &self.waiting.requests;
        let before = requests.try_update(Ordering::Relaxed, Ordering::Relaxed, fill);
        let before = before.map_err(|_| TrySendError::Full(()))?;
        let taken = weight.min(size - before);
        if let Some(Writes { reply, .. }) = input.split_off(taken) {
            reply.refuse(FULL);
        }
        let extra_writes = &self.waiting.extra_writes;
        extra_writes.fetch_add(taken - 1, Ordering::Relaxed);
        place.send(input);
        Ok(weight - taken)
    }
}

/// The receiving side of a lane.
#[derive(Debug)]
struct Lane {
    queue: mpsc::Receiver<Input>,
    /// The writes of a message that did not fit into the last batch. They come before the queue.
    rest: Option<Input>,
}

/// The receiving side of all lanes, from which the consensus actor takes its inputs.
#[derive(Debug)]
pub(crate) struct Mailbox {
    /// The lanes, the most urgent one first.
    lanes: Vec<Lane>,
    waiting: Arc<Waiting>,
    /// The most input to take at one wake-up, measured by [`Input::weight`].
    pub(crate) batch: usize,
    /// Whether timeouts are handled before clients' requests.
    pub(crate) prioritised: bool,
}

/// Makes a mailbox with its lanes. Both kinds hold equally many requests, so they differ only in their order.
pub(crate) fn mailbox(kind: Kind, bounds: Bounds) -> (Lanes, Mailbox) {
    let size = bounds.mailbox_size;
    let mut lanes = Vec::new();
    let mut lane = |capacity: usize| {
        let (sender, queue) = mpsc::channel(capacity);
        lanes.push(Lane { queue, rest: None });
        sender
    };
    let [completions, peers, clients] = match kind {
        Kind::Lanes => [
            lane(COMPLETIONS_CAPACITY),
            lane(PEERS_CAPACITY),
            lane(size + EXTRA_SLOTS),
        ],
        Kind::Fifo => {
            let all = lane(COMPLETIONS_CAPACITY + PEERS_CAPACITY + size + EXTRA_SLOTS);
            [all.clone(), all.clone(), all]
        }
    };
    let waiting = Arc::<Waiting>::default();
    let senders = Lanes {
        completions,
        peers,
        clients,
        waiting: Arc::clone(&waiting),
        size,
    };
    let mailbox = Mailbox {
        lanes,
        waiting,
        batch: bounds.batch,
        prioritised: kind == Kind::Lanes,
    };
    (senders, mailbox)
}

impl Mailbox {
    /// The weight of the messages that wait.
    pub(crate) fn len(&self) -> usize {
        let messages = |lane: &Lane| lane.queue.len() + usize::from(lane.rest.is_some());
        let messages: usize = self.lanes.iter().map(messages).sum();
        messages + self.waiting.extra_writes.load(Ordering::Relaxed)
    }

    /// Waits for messages, and takes a batch of them, the most urgent lane first. Dropping the future loses no message.
    pub(crate) async fn receive(&mut self, inputs: &mut Vec<Input>) {
        std::future::poll_fn(|context| {
            let (mut room, mut requests, mut extra_writes) = (self.batch, 0, 0);
            for Lane { queue, rest } in &mut self.lanes {
                if room == 0 {
                    break;
                }
                let mut next = rest.take().or_else(|| match queue.poll_recv(context) {
                    // A closed lane gives no messages: the node is stopping.
                    Poll::Ready(input) => input,
                    Poll::Pending => None,
                });
                while let Some(mut input) = next {
                    *rest = input
                        .split_off(room)
                        .map(|it| Input::Client(ClientInput::Write(it)));
                    let weight = input.weight();
                    room -= weight;
                    requests += if input.is_request() { weight } else { 0 };
                    // Writes that were split off stay in the lane as one message, whose first write is no longer an extra one.
                    extra_writes += weight - usize::from(rest.is_none());
                    inputs.push(input);
                    next = (room > 0).then(|| queue.try_recv().ok()).flatten();
                }
            }
            if inputs.is_empty() {
                return Poll::Pending;
            }
            let waiting = &self.waiting;
            waiting
                .extra_writes
                .fetch_sub(extra_writes, Ordering::Relaxed);
            waiting.requests.fetch_sub(requests, Ordering::Relaxed);
            Poll::Ready(())
        })
        .await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::mailboxes::write_reply;

    fn writes(count: usize) -> Input {
        Input::Client(ClientInput::Write(Writes {
            commands: vec![Bytes::new(); count],
            reply: write_reply(count).0,
            queued_at: Time::ZERO,
            deadline: Duration::ZERO,
        }))
    }

    async fn next_weights(mailbox: &mut Mailbox) -> Vec<usize> {
        let mut inputs = Vec::new();
        mailbox.receive(&mut inputs).await;
        inputs.iter().map(Input::weight).collect()
    }

    #[tokio::test]
    async fn the_bounds_count_writes_and_not_their_messages() {
        let bounds = Bounds {
            batch: 4,
            mailbox_size: 10,
            ..Bounds::default()
        };
        for kind in [Kind::Lanes, Kind::Fifo] {
            let (lanes, mut mailbox) = mailbox(kind, bounds);
            assert_eq!(lanes.ask(writes(3)), Ok(0));
            assert_eq!(lanes.ask(writes(12)), Ok(5));
            assert_eq!(lanes.ask(writes(1)), Err(TrySendError::Full(())));
            assert_eq!(mailbox.len(), 10);
            assert_eq!(next_weights(&mut mailbox).await, [3, 1]);
            assert_eq!(mailbox.len(), 6);
            assert_eq!(lanes.ask(writes(5)), Ok(1));
            assert_eq!(next_weights(&mut mailbox).await, [4]);
            assert_eq!(next_weights(&mut mailbox).await, [2, 2]);
            assert_eq!(next_weights(&mut mailbox).await, [2]);
            assert_eq!(mailbox.len(), 0);
            assert_eq!(lanes.ask(writes(10)), Ok(0));
        }
    }

    #[test]
    fn no_part_of_a_split_message_keeps_the_whole_buffer() {
        let buffer = Bytes::from(b"abc".to_vec());
        let mut first: Vec<_> = (0..3).map(|at| buffer.slice(at..=at)).collect();
        let rest = split_commands(&mut first, 1);
        assert!(buffer.is_unique());
        assert_eq!([first, rest].concat(), ["a", "b", "c"]);
    }

    #[test]
    fn a_mailbox_that_is_full_of_writes_takes_a_request_for_the_status() {
        let bounds = Bounds {
            batch: 1,
            mailbox_size: 1,
            ..Bounds::default()
        };
        let (lanes, _mailbox) = mailbox(Kind::Lanes, bounds);
        assert_eq!(lanes.ask(writes(2)), Ok(1));
        let status = ClientInput::Status(oneshot::channel().0);
        assert_eq!(lanes.ask(Input::Client(status)), Ok(0));
    }

    #[tokio::test]
    async fn only_lanes_let_a_peer_overtake_the_clients() {
        let bounds = Bounds {
            batch: 1,
            mailbox_size: 2,
            ..Bounds::default()
        };
        for (kind, expected) in [(Kind::Lanes, 0), (Kind::Fifo, 2)] {
            let (lanes, mut mailbox) = mailbox(kind, bounds);
            lanes.ask(writes(2)).unwrap();
            lanes.peers.try_send(Input::Unreachable(2)).unwrap();
            let mut are_requests = Vec::new();
            for _ in 0..3 {
                let mut inputs = Vec::new();
                mailbox.receive(&mut inputs).await;
                assert_eq!(inputs.len(), 1);
                are_requests.push(inputs[0].is_request());
            }
            assert_eq!(are_requests.iter().position(|is| !is), Some(expected));
        }
    }
}
