//! A follower's WebSocket to its leader, which carries the sends of all its clients' sockets.
//!
//! The leader proposes the sends of a socket in the order of their frames. So one connection keeps their order, and no
//! send waits for the response to an earlier one. Separate HTTP requests would overtake each other.
//!
//! ⚠ A relay never repeats a send, and never reconnects. When it ends, the sends that it has written get 504, because the
//! leader may have proposed them. The others get 503. A written send also gets 504 once [`MARGIN`] has passed after its
//! deadline, which counts from its arrival at this replica.

use std::collections::{BTreeMap, VecDeque};
use std::future::poll_fn;
use std::mem::take;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::{SinkExt, StreamExt};
use hyper::header::HeaderValue;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{Error, Message};

use super::answer::Content;
use super::link_window::LinkWindow;
use super::wire::CLOSE_TIMEOUT;
use super::{MAX_REQUEST_BYTES_PER_SOCKET, REQUEST_OVERHEAD_BYTES};
use crate::http::api::{MessageSent, Problem};
use crate::http::backend::{AnyBackend, NewSend};
use crate::http::budget::MemoryPermit;
use crate::http::forward::{
    Forwarder, LeaderSocket, MARGIN, MAX_IDLE_TIME, unanswered, unreachable,
};
use crate::http::handler::Handler;
use crate::http::problem::{Failure, seconds};
use crate::http::reply;
use crate::raft::NodeId;

/// How often a relay checks its time limits and looks for a new leader. The former leader then has as long to answer.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// The most frames that a relay reads in one turn, and the most that it writes. It is below tokio's budget of 128
/// operations for a poll, so that the turn's flush still happens.
const TURN_FRAMES: usize = 100;
/// The most bytes that a relay writes in one turn.
const TURN_BYTES: usize = 256 << 10;
/// How much to read at once, in bytes. The answers of a turn fit.
const READ_BYTES: usize = 16 << 10;

/// The relays of a server. The handshake sets the deadline of a socket's sends, so each deadline needs its own relay.
#[derive(Debug, Default)]
pub(super) struct Relays(Mutex<Vec<(Target, Relay)>>);

/// Where a relay leads, and the deadline of its sends.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Target {
    leader: NodeId,
    url: String,
    deadline: Duration,
}

/// The queue of a relay. The budget for the forwarded sends of all sockets bounds it.
#[derive(Clone, Debug)]
pub(super) struct Relay(mpsc::UnboundedSender<Queued>);

impl PartialEq for Relay {
    fn eq(&self, other: &Self) -> bool {
        self.0.same_channel(&other.0)
    }
}

struct Queued {
    send: NewSend,
    arrived: Instant,
    reply: oneshot::Sender<Content>,
    share: MemoryPermit,
}

impl Relays {
    /// Returns the relay to the present leader, and starts it if necessary.
    pub(super) fn get(&self, handler: &Handler, deadline: Duration) -> Result<Relay, Failure> {
        let (leader, url) = handler.reachable_leader()?;
        let target = Target {
            leader,
            url,
            deadline: round_down(deadline),
        };
        let mut relays = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        relays.retain(|(_, relay)| !relay.0.is_closed());
        if let Some((_, relay)) = relays.iter().find(|(known, _)| *known == target) {
            return Ok(relay.clone());
        }
        let (sender, queue) = mpsc::unbounded_channel();
        relays.push((target.clone(), Relay(sender.clone())));
        let task = RelayTask {
            target,
            queue,
            backlog: VecDeque::new(),
            opened: None,
            written: BTreeMap::new(),
            written_bytes: 0,
            window: LinkWindow::default(),
            next_id: 0,
            last_used: Instant::now(),
            last_heard: Instant::now(),
        };
        let backend = Arc::clone(&handler.backend);
        tokio::spawn(task.run(
            backend,
            handler.forwarder.clone(),
            handler.guard.for_sends(),
        ));
        Ok(Relay(sender))
    }
}

/// Keeps two significant digits of the milliseconds. So all deadlines up to 5 s need at most 230 relays.
fn round_down(deadline: Duration) -> Duration {
    let ms = u64::try_from(deadline.as_millis())
        .unwrap_or(u64::MAX)
        .max(1);
    Duration::from_millis(ms - ms % 10_u64.pow(ms.ilog10().saturating_sub(1)))
}

/// How long a send may wait behind others. After that its client may give up before the leader could answer.
pub(super) fn max_wait(deadline: Duration) -> Duration {
    deadline / 2
}

/// Refuses a send that has waited too long. After this 503 the client knows the outcome.
pub(super) fn check_wait(waited: Duration, deadline: Duration) -> Result<(), Failure> {
    if waited > max_wait(deadline) {
        return Err(Failure::overloaded(
            "the send has waited too long to be forwarded to the leader",
        ));
    }
    Ok(())
}

impl Relay {
    /// Queues a send behind all earlier ones at once, and returns the future of its answer. The relay keeps `share`
    /// until the send is refused, or the leader has answered it.
    pub(super) fn forward(
        &self,
        send: NewSend,
        arrived: Instant,
        share: MemoryPermit,
    ) -> impl Future<Output = Content> + use<> {
        let (reply, answer) = oneshot::channel();
        let queued = self.0.send(Queued {
            send,
            arrived,
            reply,
            share,
        });
        let is_queued = queued.is_ok();
        async move {
            if !is_queued {
                return Failure::no_leader("the connection to the leader has just ended").into();
            }
            let stopped = |_| unanswered("this replica is stopping".to_owned()).into();
            answer.await.unwrap_or_else(stopped)
        }
    }
}

/// Why a relay ends.
#[derive(Debug, thiserror::Error)]
enum End {
    /// The relay was idle, or its server has stopped. No send is open.
    #[error("it is not needed any more")]
    Unused,
    #[error("{}", .0.detail())]
    NotOpened(Failure),
    #[error("it has closed the connection")]
    Closed,
    #[error("the connection broke: {0}")]
    Broken(#[from] Error),
    #[error("its answer is invalid: {0}")]
    InvalidAnswer(#[from] serde_json::Error),
    #[error("it has been silent for {}", seconds(*.0))]
    Silent(Duration),
    #[error("another replica leads now")]
    Replaced,
}

/// A send that the leader has not answered yet.
struct Written {
    at: Instant,
    /// What the leader charges for it.
    bytes: usize,
    /// Where its frame ends in the [`LinkWindow`].
    end_offset: u64,
    /// When the client gets 504 at the latest.
    due: Instant,
    /// None after that 504. The send still counts in `written_bytes`, because the leader still charges for it.
    reply: Option<oneshot::Sender<Content>>,
    _share: MemoryPermit,
}

struct RelayTask {
    target: Target,
    queue: mpsc::UnboundedReceiver<Queued>,
    /// The sends that were taken from `queue` to check their wait. They are written first.
    backlog: VecDeque<Queued>,
    /// When the leader accepted the WebSocket.
    opened: Option<Instant>,
    /// By the id of their frames, so the oldest is first.
    written: BTreeMap<u64, Written>,
    /// What the leader charges for all of `written`.
    written_bytes: usize,
    window: LinkWindow,
    next_id: u64,
    last_used: Instant,
    /// When the last frame of the leader arrived.
    last_heard: Instant,
}

impl RelayTask {
    async fn run(
        mut self,
        backend: Arc<dyn AnyBackend>,
        forwarder: Forwarder,
        authorization: Option<HeaderValue>,
    ) {
        // A frozen leader would hold its sends until their deadline, and with them all later sends of their sockets.
        let mut replaced = pin!(leader_is_replaced(backend.as_ref(), self.target.leader));
        let opened = tokio::select! {
            biased;
            () = &mut replaced => Err(End::Replaced),
            opened = self.open(&forwarder, authorization) => opened.map_err(End::NotOpened),
        };
        let mut socket = match opened {
            Ok(socket) => socket,
            Err(end) => return self.fail_open_sends(&end).await,
        };
        let end = tokio::select! {
            biased;
            () = replaced => End::Replaced,
            end = self.relay(&mut socket) => end,
        };
        self.fail_open_sends(&end).await;
        close(socket).await;
    }

    async fn fail_open_sends(mut self, end: &End) {
        let url = &self.target.url;
        self.queue.close();
        // Ignore the errors: a client's socket may be gone.
        for reply in self
            .written
            .into_values()
            .filter_map(|written| written.reply)
        {
            let failure = unanswered(format!("the leader at {url} has not answered: {end}"));
            let _ = reply.send(failure.into());
        }
        while let Some(queued) = self.queue.recv().await {
            self.backlog.push_back(queued);
        }
        for queued in self.backlog {
            let failure = match end {
                End::NotOpened(failure) => failure.clone(),
                end => unreachable(url, &end.to_string()),
            };
            let _ = queued.reply.send(failure.into());
        }
    }

    async fn open(
        &mut self,
        forwarder: &Forwarder,
        authorization: Option<HeaderValue>,
    ) -> Result<LeaderSocket, Failure> {
        let Target { url, deadline, .. } = self.target.clone();
        let config = WebSocketConfig::default().read_buffer_size(READ_BYTES);
        let mut opening = pin!(forwarder.open_socket(&url, deadline, authorization, config));
        loop {
            tokio::select! {
                opened = &mut opening => return opened,
                () = sleep(CHECK_INTERVAL) => self.refuse_late_sends(),
            }
        }
    }

    async fn relay(&mut self, socket: &mut LeaderSocket) -> End {
        self.opened = Some(Instant::now());
        loop {
            self.refuse_late_sends();
            let next_check = self.give_up_overdue_sends();
            tokio::select! {
                biased;
                () = sleep_until(next_check) => {}
                end = poll_fn(|context| match self.take_turn(socket, context) {
                    Ok(()) => Poll::Pending,
                    Err(end) => Poll::Ready(end),
                }) => return end,
            }
            let longest_wait = self.target.deadline + MARGIN;
            match self.written.first_key_value() {
                Some((_, oldest)) if oldest.at.max(self.last_heard).elapsed() > longest_wait => {
                    return End::Silent(longest_wait);
                }
                // The sends that are already in the queue are still carried out.
                None if self.last_used.elapsed() > MAX_IDLE_TIME => self.queue.close(),
                _ => {}
            }
        }
    }

    /// Checks that a send may still be written. Opening the relay takes several round trips and is no sign of
    /// overload, so that time counts only against the whole deadline.
    fn check(&self, queued: &Queued, now: Instant) -> Result<(), Failure> {
        let Target { url, deadline, .. } = &self.target;
        if let Some(opened) = self.opened {
            check_wait(
                now.saturating_duration_since(queued.arrived.max(opened)),
                *deadline,
            )?;
        }
        if now >= queued.arrived + *deadline {
            return Err(unreachable(
                url,
                "connecting to it has used up the send's deadline",
            ));
        }
        Ok(())
    }

    /// Answers the queued sends that may not be written any more, also while the relay cannot write.
    fn refuse_late_sends(&mut self) {
        while let Ok(queued) = self.queue.try_recv() {
            self.backlog.push_back(queued);
        }
        let now = Instant::now();
        for queued in take(&mut self.backlog) {
            match self.check(&queued, now) {
                Ok(()) => self.backlog.push_back(queued),
                // Ignore the error: the client's socket may be gone.
                Err(failure) => drop(queued.reply.send(failure.into())),
            }
        }
    }

    /// Answers the written sends that are overdue with 504. Returns the time of the next check. A send that is written
    /// until then is not due before it, because [`MARGIN`] is longer than [`CHECK_INTERVAL`].
    fn give_up_overdue_sends(&mut self) -> Instant {
        let now = Instant::now();
        let mut next_check = now + CHECK_INTERVAL;
        for written in self.written.values_mut() {
            if written.due > now {
                next_check = next_check.min(written.due);
            } else if let Some(reply) = written.reply.take() {
                let failure = unanswered(format!(
                    "the leader at {} did not answer within {}",
                    self.target.url,
                    seconds(self.target.deadline + MARGIN)
                ));
                // Ignore the error: the client's socket may be gone.
                let _ = reply.send(failure.into());
            }
        }
        next_check
    }

    /// Reads the answers that have arrived, and writes the queued sends with one flush.
    fn take_turn(
        &mut self,
        socket: &mut LeaderSocket,
        context: &mut Context<'_>,
    ) -> Result<(), End> {
        let has_more_answers = self.read(socket, context)?;
        let has_more_sends = self.write(socket, context)?;
        let _ = socket.poll_flush_unpin(context)?;
        if has_more_answers || has_more_sends {
            context.waker().wake_by_ref();
        }
        Ok(())
    }

    /// Passes answers on. Returns whether the turn's limit has stopped it.
    fn read(&mut self, socket: &mut LeaderSocket, context: &mut Context<'_>) -> Result<bool, End> {
        let now = Instant::now();
        for _ in 0..TURN_FRAMES {
            let Poll::Ready(frame) = socket.poll_next_unpin(context) else {
                return Ok(false);
            };
            self.last_heard = now;
            match frame.ok_or(End::Closed)?? {
                Message::Text(text) => {
                    let (id, content) = decode_answer(&text)?;
                    if let Some(written) = self.written.remove(&id) {
                        self.written_bytes -= written.bytes;
                        self.window.record_read(written.end_offset, now);
                        if let Some(reply) = written.reply {
                            // Ignore the error: the client's socket may be gone.
                            let _ = reply.send(content);
                        }
                    }
                }
                Message::Pong(payload) => self.window.record_pong(&payload, now),
                Message::Close(_) => return Err(End::Closed),
                _ => {}
            }
        }
        Ok(true)
    }

    /// Writes queued sends. Returns whether the turn's limit has stopped it.
    fn write(&mut self, socket: &mut LeaderSocket, context: &mut Context<'_>) -> Result<bool, End> {
        let (now, until_bytes) = (Instant::now(), self.written_bytes + TURN_BYTES);
        for _ in 0..TURN_FRAMES {
            // The leader would not read more, or not in time. A send that waits here instead can still get 503.
            if self.written_bytes >= MAX_REQUEST_BYTES_PER_SOCKET
                || !self.window.has_room(now)
                || socket.poll_ready_unpin(context)?.is_pending()
            {
                return Ok(false);
            }
            let next = match self.backlog.pop_front() {
                Some(queued) => Poll::Ready(Some(queued)),
                None => self.queue.poll_recv(context),
            };
            let queued = match next {
                Poll::Ready(Some(queued)) => queued,
                Poll::Ready(None) if self.written.is_empty() => return Err(End::Unused),
                Poll::Ready(None) | Poll::Pending => return Ok(false),
            };
            self.last_used = now;
            if let Err(failure) = self.check(&queued, now) {
                let _ = queued.reply.send(failure.into());
                continue;
            }
            let frame = encode_send(self.next_id, &queued.send);
            let written = Written {
                at: now,
                bytes: frame.len() + REQUEST_OVERHEAD_BYTES,
                end_offset: self.window.record_write(frame.len()),
                due: queued.arrived + self.target.deadline + MARGIN,
                reply: Some(queued.reply),
                _share: queued.share,
            };
            self.written_bytes += written.bytes;
            self.written.insert(self.next_id, written);
            self.next_id += 1;
            socket.start_send_unpin(Message::text(frame))?;
            if let Some(payload) = self.window.next_ping() {
                socket.start_send_unpin(Message::Ping(payload))?;
            }
            if self.written_bytes >= until_bytes {
                break;
            }
        }
        Ok(true)
    }
}

/// Sends a closing frame, or echoes the leader's, and waits for the leader to close the connection.
async fn close(mut socket: LeaderSocket) {
    let closing = async {
        if SinkExt::close(&mut socket).await.is_ok() {
            while let Some(Ok(_)) = socket.next().await {}
        }
    };
    // A frozen leader does not respond, and no send depends on it any more.
    let _ = timeout(CLOSE_TIMEOUT, closing).await;
}

/// Waits until another replica than `former` leads, and `former` has had time for its last answers.
async fn leader_is_replaced(backend: &dyn AnyBackend, former: NodeId) {
    while backend.leader().is_none_or(|leader| leader.id == former) {
        sleep(CHECK_INTERVAL).await;
    }
    sleep(CHECK_INTERVAL).await;
}

fn encode_send(id: u64, send: &NewSend) -> String {
    #[derive(Serialize)]
    struct Frame<'a> {
        id: u64,
        op: &'static str,
        room_id: u64,
        author: u64,
        body: &'a str,
        #[serde(skip_serializing_if = "Option::is_none")]
        key: Option<String>,
    }
    let frame = Frame {
        id,
        op: "send",
        room_id: send.room_id,
        author: send.author,
        body: &String::from_utf8_lossy(&send.body),
        key: send
            .key
            .map(|key| format!("{}/{}", key.session_id, key.sequence)),
    };
    serde_json::to_string(&frame).expect("numbers and texts can be written in JSON")
}

/// Returns the id of an answer, and what it says.
fn decode_answer(frame: &str) -> serde_json::Result<(u64, Content)> {
    #[derive(Deserialize)]
    struct Head {
        id: u64,
        status: u16,
    }
    let Head { id, status } = serde_json::from_str(frame)?;
    let content = match status {
        201 => Content::Sent(serde_json::from_str::<MessageSent>(frame)?),
        400..600 => reply::json(status, &serde_json::from_str::<Problem>(frame)?).into(),
        _ => {
            return Err(serde::de::Error::custom(format!(
                "it has the status {status}"
            )));
        }
    };
    Ok((id, content))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn deadlines_share_relays_and_lose_less_than_a_tenth() {
        let mut rounded = BTreeSet::new();
        for deadline in (1..=5000).map(Duration::from_millis) {
            let shorter = round_down(deadline);
            assert!(shorter <= deadline && shorter > deadline * 9 / 10);
            rounded.insert(shorter);
        }
        assert_eq!(rounded.len(), 230);
        assert_eq!(rounded.last(), Some(&Duration::from_secs(5)));
    }
}
