//! The task of a socket. In each turn it reads the frames that have arrived, passes their sends on together, and writes the
//! finished answers with one flush. So many requests share each system call, message and timer.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::FutureExt;
use tokio::task::{JoinHandle, spawn_blocking, yield_now};
use tokio_tungstenite::tungstenite::Message;

use super::answer::{Answer, Content, PendingRequest};
use super::metered::Metered;
use super::reads::{NextPage, PageQuota, Reads};
use super::request::{self, Operation, Parsed, RequestId};
use super::rounds::{REQUEST_WORK, TURN_WORK};
use super::send::Sends;
use super::wire::{Ending, Wire};
use super::{Handshake, REQUEST_OVERHEAD_BYTES, trim};
use crate::env::Stream;
use crate::http::budget::{Budget, MemoryPermit};
use crate::http::connection_rounds::until_woken;
use crate::http::guard::no_token;
use crate::http::handler::Handler;
use crate::http::memory::UNCOUNTED_BYTES;
use crate::http::metrics::GaugeGuard;
use crate::http::phase::{Phase, Stage};
use crate::http::problem::Failure;
use crate::http::refusal::Refusal;
use crate::http::reply;

/// The most frames to read in one turn, the most pages to ask for, and the most to take from the backend.
const TURN_ITEMS: usize = 256;
/// The most bytes to read in one turn, and the most to write.
const TURN_BYTES: usize = 256 << 10;

const NO_TOKEN: &str = r#"the handshake had no token, so the first frame must be {"id":1,"op":"auth","token":"TOKEN"}"#;

/// Serves a socket until it ends. `read` is what the client has sent after its handshake. `now_ms` is the server's time.
pub(in crate::http) async fn serve(
    handler: &Handler,
    stream: Box<dyn Stream>,
    read: Bytes,
    handshake: Handshake,
    phase: &Phase,
    now_ms: &AtomicU64,
) {
    let _counted = GaugeGuard::new(&handler.counters.sockets);
    let stream = Metered::new(stream, read, handler.sockets.long_frames.clone());
    let mut socket = Socket {
        handler,
        phase,
        now_ms,
        stage: Stage::Idle,
        wire: Wire::new(stream).await,
        requests: Budget::new(&handler.sockets.requests),
        parsing: None,
        sends: Sends::new(handler, handshake),
        reads: Reads::new(handler),
        answers: VecDeque::new(),
        answers_before_pages: 0,
        page_quota: None,
        needs_token: handshake.needs_token,
        ending: None,
    };
    let mut stopping = pin!(handler.draining.wait());
    let ending = loop {
        handler.sockets.rounds.admit().await;
        let turn = poll_fn(|context| Poll::Ready(socket.take_turn(context, stopping.as_mut())));
        match turn.await {
            Ok(Next::AtOnce) => yield_now().await,
            Ok(Next::WhenWoken) => until_woken().await,
            Err(ending) => break ending,
        }
    };
    socket.close(ending).await;
}

/// When a socket needs its next turn.
enum Next {
    AtOnce,
    WhenWoken,
}

/// What a turn has read.
#[derive(Default)]
struct Frames {
    count: usize,
    bytes: usize,
}

impl Frames {
    fn fill_turn(&self) -> bool {
        self.count >= TURN_ITEMS || self.bytes >= TURN_BYTES
    }
}

struct Socket<'a> {
    handler: &'a Handler,
    phase: &'a Phase,
    now_ms: &'a AtomicU64,
    /// The stage that was last reported to `phase`.
    stage: Stage,
    wire: Wire,
    /// The bytes of the requests whose answer has not begun. The socket is not read while this budget is used up.
    requests: Budget,
    /// A long frame that another thread parses. The next frame waits for it, so that sends keep their order.
    parsing: Option<(JoinHandle<Parsed>, MemoryPermit)>,
    sends: Sends<'a>,
    reads: Reads<'a>,
    answers: VecDeque<Answer>,
    /// How many `answers` must precede the next page. ⚠ One of them may end a subscription whose id a new one reuses.
    answers_before_pages: usize,
    /// The resources reserved for the page that is being written.
    page_quota: Option<PageQuota<'a>>,
    /// Whether the next frame must have the token.
    needs_token: bool,
    /// Set when the socket reads no more. It closes after the open requests are answered.
    ending: Option<Ending>,
}

impl Socket<'_> {
    fn take_turn(
        &mut self,
        context: &mut Context<'_>,
        stopping: Pin<&mut impl Future>,
    ) -> Result<Next, Ending> {
        if self.ending.is_none() && stopping.poll(context).is_ready() {
            self.end(Ending::Stopping);
        }
        let frames = self.read(context);
        self.sends.advance(context, &mut self.answers);
        let frames = frames?;
        let mut asked = 0;
        if !self.wire.is_blocked {
            asked = self.reads.fetch(context, TURN_ITEMS);
        }
        let mut taken = self.reads.collect(context, TURN_ITEMS);
        let written = self.write(context)?;
        if written > 0 {
            // A slow client's socket may be blocked after every turn. Readers that wait get the freed budget, before
            // the subscriptions that were just served.
            asked += self.reads.fetch(context, TURN_ITEMS - asked);
        }
        // Subscriptions whose pages were written ask for the next ones here.
        taken += self.reads.collect(context, TURN_ITEMS - taken);
        let mut copied = 0;
        if self.wire.is_blocked {
            copied = self.reads.copy_texts(TURN_BYTES);
        }

        let requests = frames.count + asked + taken;
        let work = TURN_WORK + requests * REQUEST_WORK + frames.bytes + written + copied;
        self.handler.sockets.rounds.spend(work);
        self.report_stage(context, &frames, written)?;
        if let Some(ending) = self.ending.filter(|_| self.is_done()) {
            return Err(ending);
        }
        let can_write = !self.wire.is_blocked
            && (written >= TURN_BYTES
                || (!self.wire.has_rest()
                    && (!self.answers.is_empty() || self.reads.can_progress(context))));
        if frames.fill_turn() || taken == TURN_ITEMS || copied >= TURN_BYTES || can_write {
            Ok(Next::AtOnce)
        } else {
            trim(&mut self.answers);
            self.reads.trim();
            Ok(Next::WhenWoken)
        }
    }

    /// Tells the server what the socket waits for, so that it gets the right time limit.
    fn report_stage(
        &mut self,
        context: &mut Context<'_>,
        frames: &Frames,
        written: usize,
    ) -> Result<(), Ending> {
        let (stage, has_progressed) = if self.wire.is_blocked {
            let is_paging = self.reads.encode_while_blocked(context)
                || self.page_quota.as_ref().is_some_and(PageQuota::is_long);
            let stage = if is_paging {
                Stage::Paging
            } else {
                Stage::Answering
            };
            (stage, written > 0)
        } else if self.is_done() {
            // Pings must not keep an unauthenticated socket open.
            (Stage::Resting, frames.count > 0 && !self.needs_token)
        } else {
            (Stage::Busy, false)
        };
        if (stage != self.stage || has_progressed) && !self.enter(stage) {
            return Err(Ending::TimedOut);
        }
        Ok(())
    }

    /// Returns false if the server is closing the socket.
    fn enter(&mut self, stage: Stage) -> bool {
        self.stage = stage;
        self.phase.enter(stage, self.now_ms.load(Ordering::Relaxed))
    }

    /// Whether the socket has neither subscriptions nor anything to answer.
    fn is_done(&self) -> bool {
        self.parsing.is_none()
            && self.sends.is_empty()
            && self.reads.is_empty()
            && self.answers.is_empty()
            && !self.wire.has_rest()
            && !self.wire.is_blocked
    }

    /// Stops reading, and ends the subscriptions.
    fn end(&mut self, ending: Ending) {
        self.ending = Some(ending);
        let ids = self.reads.subscriptions.cancel_all();
        if ending == Ending::Stopping {
            for id in ids {
                let permit = self.requests.charge(REQUEST_OVERHEAD_BYTES);
                self.answer(Some(id), permit, Failure::from(Refusal::Stopping));
            }
        }
    }

    async fn close(mut self, mut ending: Ending) {
        // Drop the open reads, because they may hold permits for which other sockets wait.
        self.reads = Reads::new(self.handler);
        self.page_quota = None;
        self.wire.drop_rest();
        // A client may close its socket right after a send. The send is carried out all the same.
        if ending == Ending::Gone && !self.finish_sends().await {
            ending = Ending::UnreportedFailure;
        }
        drop((self.sends, self.answers));
        self.wire.close(ending).await;
    }

    /// Waits for the open sends. Returns whether all answers that the client misses are successes.
    async fn finish_sends(&mut self) -> bool {
        if !self.enter(Stage::Busy) {
            return false;
        }
        let mut all_succeeded = true;
        poll_fn(|context| {
            self.sends.advance(context, &mut self.answers);
            for answer in self.answers.drain(..) {
                all_succeeded &= answer.content.status().is_success();
            }
            if self.sends.is_empty() {
                Poll::Ready(all_succeeded)
            } else {
                Poll::Pending
            }
        })
        .await
    }

    /// Reads frames, and starts their operations.
    fn read(&mut self, context: &mut Context<'_>) -> Result<Frames, Ending> {
        let mut frames = Frames::default();
        loop {
            if let Some((mut parsing, permit)) = self.parsing.take() {
                let Poll::Ready(parsed) = parsing.poll_unpin(context) else {
                    self.parsing = Some((parsing, permit));
                    return Ok(frames);
                };
                // Joining fails if the process is stopping.
                self.start(parsed.map_err(|_| Ending::Stopping)?, permit);
            }
            if self.ending.is_some()
                || frames.fill_turn()
                || !self.requests.has_capacity_or_wake(context)
            {
                return Ok(frames);
            }
            match self.wire.poll_receive(context) {
                Poll::Pending => return Ok(frames),
                Poll::Ready(Ok(message)) => {
                    frames.count += 1;
                    frames.bytes += message.len();
                    self.take(message);
                }
                Poll::Ready(Err(Ending::Gone)) => return Err(Ending::Gone),
                Poll::Ready(Err(ending)) => self.end(ending),
            }
        }
    }

    fn take(&mut self, message: Message) {
        let length = message.len();
        let permit = self.requests.charge(length + REQUEST_OVERHEAD_BYTES);
        match message {
            Message::Text(frame) if length <= UNCOUNTED_BYTES => {
                self.start(request::parse(&frame), permit);
            }
            // Parsing a long frame takes a millisecond, and this thread serves all clients.
            Message::Text(frame) => {
                self.parsing = Some((spawn_blocking(move || request::parse(&frame)), permit));
            }
            Message::Binary(_) if self.needs_token => self.refuse(None, permit, no_token(NO_TOKEN)),
            Message::Binary(_) => {
                self.answer(None, permit, Failure::bad_request("a frame must be text"));
            }
            _ => {}
        }
    }

    fn start(&mut self, parsed: Parsed, permit: MemoryPermit) {
        let (id, operation) = match parsed {
            Ok((id, operation)) if self.needs_token && !matches!(operation, Operation::Auth(_)) => {
                return self.refuse(Some(id), permit, no_token(NO_TOKEN));
            }
            Ok(request) => request,
            Err(invalid) if self.needs_token => {
                return self.refuse(invalid.id, permit, no_token(NO_TOKEN));
            }
            Err(invalid) => return self.answer(invalid.id, permit, *invalid.failure),
        };
        match operation {
            // A token that was read from its file ends with a line break.
            Operation::Auth(token) => {
                match self.handler.guard.right_of(token.trim_ascii().as_bytes()) {
                    Ok(_) => {
                        self.needs_token = false;
                        self.answer(Some(id), permit, reply::no_content());
                    }
                    Err(failure) => self.refuse(Some(id), permit, failure),
                }
            }
            Operation::Send(send) => self.sends.gather(PendingRequest { id, permit }, send),
            Operation::Read(read) => self.reads.read(PendingRequest { id, permit }, read),
            Operation::Subscribe(_) if self.ending.is_some() => {
                self.answer(Some(id), permit, Failure::from(Refusal::Stopping));
            }
            Operation::Subscribe(read) => match self.reads.subscribe(&id, read) {
                Ok(()) => self.answers_before_pages = self.answers.len(),
                Err(failure) => self.answer(Some(id), permit, failure),
            },
            Operation::Unsubscribe => {
                self.reads.subscriptions.cancel(&id);
                self.answer(Some(id), permit, reply::no_content());
            }
        }
    }

    fn answer(&mut self, id: Option<RequestId>, permit: MemoryPermit, content: impl Into<Content>) {
        self.answers.push_back(Answer {
            id,
            content: content.into(),
            _memory_permit: permit,
        });
    }

    /// Answers a client without the right token, and ends its socket.
    fn refuse(&mut self, id: Option<RequestId>, permit: MemoryPermit, failure: Failure) {
        self.answer(id, permit, failure);
        self.end(Ending::NoToken);
    }

    /// Writes answers and pages, as far as the client takes them and the turn allows. Returns their bytes.
    fn write(&mut self, context: &mut Context<'_>) -> Result<usize, Ending> {
        let (backend, counters) = (&self.handler.backend, &self.handler.counters);
        let names_leader = (!self.answers.is_empty() || self.reads.has_pages()) && !backend.leads();
        let leader = names_leader.then(|| backend.leader()?.url).flatten();
        let (leader, before) = (leader.as_deref(), self.wire.written_bytes);
        let until = before + TURN_BYTES;
        // Answers and pages take turns, so that neither kind waits for all of the other.
        let mut page_is_next = false;
        while self.wire.poll_ready(context, until)?.is_ready() {
            self.page_quota = None;
            let wants_page = self.answers_before_pages == 0
                && (self.answers.is_empty() || (page_is_next && self.reads.has_pages()));
            page_is_next = !wants_page;
            if wants_page && let Poll::Ready(page) = self.reads.poll_page(context) {
                let NextPage { id, reply, quota } = page;
                self.page_quota = quota;
                counters.answered(reply.status());
                self.wire.begin(Some(&id), leader, reply)?;
            } else if let Some(Answer { id, content, .. }) = self.answers.pop_front() {
                self.answers_before_pages = self.answers_before_pages.saturating_sub(1);
                counters.answered(content.status());
                match content {
                    Content::Sent(sent) => self.wire.put_sent(id.as_ref(), leader, &sent)?,
                    Content::Reply(reply) => self.wire.begin(id.as_ref(), leader, *reply)?,
                }
            } else {
                break;
            }
        }
        self.wire.flush(context)?;
        Ok(self.wire.written_bytes - before)
    }
}
