//! The task of a socket. In each turn it reads the frames that have arrived, polls the open requests, and writes the
//! finished answers with one flush. So many requests share each system call.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, Waker, ready};

use bytes::Bytes;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use tokio::sync::Semaphore;
use tokio::task::{JoinHandle, spawn_blocking, unconstrained, yield_now};
use tokio_tungstenite::tungstenite::Message;

use super::metered::Metered;
use super::request::{self, Operation, Parsed, RequestId};
use super::send::{self, MAX_FORWARDS_PER_SOCKET};
use super::subscription::{Heard, Subscription, Subscriptions};
use super::wire::{Ending, Wire};
use crate::env::{BoxFuture, Stream};
use crate::http::guard::no_token;
use crate::http::handler::Handler;
use crate::http::listen::Listen;
use crate::http::memory::{Held, UNCOUNTED_BYTES};
use crate::http::metrics::Counted;
use crate::http::phase::{Phase, Stage};
use crate::http::problem::Failure;
use crate::http::refusal::Refusal;
use crate::http::reply::{self, Reply};

/// The most open requests of one socket. It is then not read until some are answered.
const MAX_OPEN_REQUESTS: usize = 8192;
/// The same, in the bytes that they count for.
const MAX_OPEN_BYTES: usize = 64 << 20;
/// What a request counts for besides its frame and its page, in bytes.
const REQUEST_OVERHEAD_BYTES: usize = 2 << 10;
/// The most frames to read in one turn, and the most answers to collect. Then other tasks run, so that the consensus actor
/// empties its mailbox.
const TURN_ITEMS: usize = 256;
/// The most bytes to read in one turn, and the most to write.
const TURN_BYTES: usize = 256 << 10;

const NO_TOKEN: &str = r#"the handshake had no token, so the first frame must be {"id":1,"op":"auth","token":"TOKEN"}"#;

/// Serves a socket until it ends. `read` is what the client has sent after its handshake. `now_ms` is the server's time.
pub(in crate::http) async fn serve(
    handler: &Handler,
    stream: Box<dyn Stream>,
    read: Bytes,
    needs_token: bool,
    phase: &Phase,
    now_ms: &AtomicU64,
) {
    let _counted = Counted::new(&handler.counters.sockets);
    let stream = Metered::new(stream, handler.sockets.long_frames.clone());
    let forwards = Semaphore::new(MAX_FORWARDS_PER_SOCKET);
    let mut socket = Socket {
        handler,
        forwards: &forwards,
        phase,
        now_ms,
        stage: Stage::Idle,
        wire: Wire::new(stream, read).await,
        parsing: None,
        running: FuturesUnordered::new(),
        finished: VecDeque::new(),
        encoding: None,
        subscriptions: Subscriptions::default(),
        open_requests: 0,
        open_bytes: 0,
        needs_token,
        ending: None,
    };
    let mut stopping = pin!(handler.draining.begun());
    let ending = loop {
        match poll_fn(|context| socket.poll_turn(context, stopping.as_mut())).await {
            Ok(()) => yield_now().await,
            Err(ending) => break ending,
        }
    };
    // The open requests may hold permits that others wait for.
    socket.running.clear();
    socket.encoding = None;
    socket.wire.close(ending).await;
}

/// Something to write.
enum Finished<'a> {
    Answer(Answer),
    Page(Heard<'a>),
}

/// The answer to a request.
struct Answer {
    id: Option<RequestId>,
    reply: Result<Reply, Failure>,
    /// What the request counts for until it is answered, and its share of the common memory.
    held: Option<(usize, Held)>,
}

/// A subscription with its encoded page and the request for the next one.
type Encoded<'a> = (Subscription<'a>, Result<(Reply, Listen), Failure>);

struct Socket<'a> {
    handler: &'a Handler,
    forwards: &'a Semaphore,
    phase: &'a Phase,
    now_ms: &'a AtomicU64,
    /// The stage that `phase` was last told.
    stage: Stage,
    wire: Wire,
    /// A long frame that another thread parses. The next frame waits for it, so that sends keep their order.
    parsing: Option<(JoinHandle<Parsed>, usize)>,
    /// ⚠ These are polled even while the client does not read. They may hold permits that other sockets wait for.
    running: FuturesUnordered<BoxFuture<'a, Option<Finished<'a>>>>,
    finished: VecDeque<Finished<'a>>,
    /// The page that is written next.
    encoding: Option<BoxFuture<'a, Encoded<'a>>>,
    subscriptions: Subscriptions,
    /// The requests whose answer has not begun. Subscriptions have bounds of their own.
    open_requests: usize,
    open_bytes: usize,
    /// Whether the next frame must have the token.
    needs_token: bool,
    /// Set when the socket reads no more. It closes after the open requests are answered.
    ending: Option<Ending>,
}

impl<'a> Socket<'a> {
    /// Takes a turn. Returns `Ok` if there is more to do at once.
    fn poll_turn(
        &mut self,
        context: &mut Context<'_>,
        stopping: Pin<&mut impl Future<Output = ()>>,
    ) -> Poll<Result<(), Ending>> {
        if self.ending.is_none() && stopping.poll(context).is_ready() {
            self.end(Ending::Stopping);
        }
        let written_before = self.wire.written_bytes;
        let frames = self.read(context)?;
        let was_full = self.is_full();
        let mut has_more = frames.has_more | self.collect(context);
        has_more |= self.write(context)?.is_ready();
        self.wire.flush(context)?;
        // Subscriptions whose pages were written ask for the next ones here.
        let waiting = self.finished.len();
        has_more |= self.collect(context) || self.finished.len() > waiting;
        has_more |= was_full && !self.is_full();

        let is_done = self.is_done();
        let (stage, has_progressed) = if self.wire.is_blocked {
            (Stage::Answering, self.wire.written_bytes > written_before)
        } else if is_done {
            // Pings must not keep a stranger's socket open.
            (Stage::Resting, frames.count > 0 && !self.needs_token)
        } else {
            (Stage::Busy, false)
        };
        if stage != self.stage || has_progressed {
            self.stage = stage;
            if !self.phase.enter(stage, self.now_ms.load(Ordering::Relaxed)) {
                return Poll::Ready(Err(Ending::TimedOut));
            }
        }
        match self.ending {
            Some(ending) if is_done => Poll::Ready(Err(ending)),
            _ if has_more => Poll::Ready(Ok(())),
            _ => Poll::Pending,
        }
    }

    /// Stops reading, and ends the subscriptions.
    fn end(&mut self, ending: Ending) {
        self.ending = Some(ending);
        let ids: Vec<RequestId> = self.subscriptions.cancel_all().collect();
        if ending == Ending::Stopping {
            for id in ids {
                self.answer_now(Some(id), Err(Refusal::Stopping.into()));
            }
        }
    }

    /// Whether the socket has neither subscriptions nor anything to answer.
    fn is_done(&self) -> bool {
        self.parsing.is_none()
            && self.running.is_empty()
            && self.finished.is_empty()
            && self.encoding.is_none()
            && self.wire.is_flushed()
    }

    fn is_full(&self) -> bool {
        self.open_requests >= MAX_OPEN_REQUESTS || self.open_bytes >= MAX_OPEN_BYTES
    }

    /// Reads frames, and starts their operations.
    fn read(&mut self, context: &mut Context<'_>) -> Result<Frames, Ending> {
        let (mut count, mut bytes) = (0, 0);
        let has_more = loop {
            if let Some((parsing, length)) = &mut self.parsing {
                let Poll::Ready(parsed) = parsing.poll_unpin(context) else {
                    break false;
                };
                let length = *length;
                self.parsing = None;
                // Joining fails if the process is stopping.
                self.start(parsed.map_err(|_| Ending::Stopping)?, length);
            }
            if self.ending.is_some() || self.is_full() {
                break false;
            }
            if count >= TURN_ITEMS || bytes >= TURN_BYTES {
                break true;
            }
            let message = match self.wire.poll_receive(context) {
                Poll::Pending => break false,
                Poll::Ready(Ok(message)) => message,
                Poll::Ready(Err(Ending::Gone)) => return Err(Ending::Gone),
                Poll::Ready(Err(ending)) => {
                    self.end(ending);
                    break false;
                }
            };
            let length = message.len();
            (count, bytes) = (count + 1, bytes + length);
            match message {
                Message::Text(frame) if length <= UNCOUNTED_BYTES => {
                    self.start(request::parse(&frame), length)
                }
                // A long frame takes a millisecond, and this thread serves all clients.
                Message::Text(frame) => {
                    self.parsing = Some((spawn_blocking(move || request::parse(&frame)), length))
                }
                Message::Binary(_) if self.needs_token => self.refuse(None, no_token(NO_TOKEN)),
                Message::Binary(_) => {
                    self.answer_now(None, Err(Failure::bad_request("a frame must be text")))
                }
                _ => {}
            }
        };
        Ok(Frames { count, has_more })
    }

    fn start(&mut self, parsed: Parsed, frame_bytes: usize) {
        let (handler, forwards) = (self.handler, self.forwards);
        let (id, operation) = match parsed {
            Ok((id, operation)) if self.needs_token && !matches!(operation, Operation::Auth(_)) => {
                return self.refuse(Some(id), no_token(NO_TOKEN));
            }
            Ok(request) => request,
            Err(invalid) if self.needs_token => return self.refuse(invalid.id, no_token(NO_TOKEN)),
            Err(invalid) => return self.answer_now(invalid.id, Err(*invalid.failure)),
        };
        match operation {
            Operation::Auth(token) => match handler.guard.right_of(token.as_bytes()) {
                Ok(_) => {
                    self.needs_token = false;
                    self.answer_now(Some(id), Ok(reply::no_content()));
                }
                Err(failure) => self.refuse(Some(id), failure),
            },
            Operation::Send(send) => self.run(id, frame_bytes, move || {
                send::carry_out(handler, forwards, send)
            }),
            // A longer page takes its share of the memory for long answers.
            Operation::Read(read) => self.run(id, UNCOUNTED_BYTES, move || {
                handler.read(read, handler.options.deadline)
            }),
            Operation::Subscribe(_) if self.ending.is_some() => {
                self.answer_now(Some(id), Err(Refusal::Stopping.into()))
            }
            Operation::Subscribe(read) => match self.subscriptions.add(handler, &id) {
                Ok(subscription) => {
                    let page = subscription.first_page(read);
                    self.running
                        .push(Box::pin(page.map(|heard| heard.map(Finished::Page))));
                }
                Err(failure) => self.answer_now(Some(id), Err(failure)),
            },
            Operation::Unsubscribe => {
                self.subscriptions.cancel(&id);
                self.answer_now(Some(id), Ok(reply::no_content()));
            }
        }
    }

    /// Answers a client without the right token, and ends its socket.
    fn refuse(&mut self, id: Option<RequestId>, failure: Failure) {
        self.answer_now(id, Err(failure));
        self.end(Ending::NoToken);
    }

    /// Starts a request that may keep so many `bytes`.
    fn run<F>(&mut self, id: RequestId, bytes: usize, request: impl FnOnce() -> F + Send + 'a)
    where
        F: Future<Output = Result<Reply, Failure>> + Send,
    {
        let bytes = bytes + REQUEST_OVERHEAD_BYTES;
        let held = match self.handler.sockets.requests.take(bytes) {
            Ok(held) => held,
            Err(refusal) => return self.answer_now(Some(id), Err(refusal.into())),
        };
        self.open_requests += 1;
        self.open_bytes += bytes;
        let mut running: BoxFuture<'a, _> = Box::pin(async move {
            let reply = request().await;
            let (id, held) = (Some(id), Some((bytes, held)));
            Some(Finished::Answer(Answer { id, reply, held }))
        });
        // ⚠ The first poll puts a send into the mailbox. `FuturesUnordered` promises no order, so poll it here.
        match running.poll_unpin(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(finished) => self.finished.extend(finished),
            Poll::Pending => self.running.push(running),
        }
    }

    fn answer_now(&mut self, id: Option<RequestId>, reply: Result<Reply, Failure>) {
        self.open_requests += 1;
        let held = None;
        self.finished
            .push_back(Finished::Answer(Answer { id, reply, held }));
    }

    /// Polls the open requests and subscriptions. Returns whether more of them may have finished.
    fn collect(&mut self, context: &mut Context<'_>) -> bool {
        for _ in 0..TURN_ITEMS {
            // Once tokio's budget is spent, `FuturesUnordered` would poll all woken requests in vain.
            match unconstrained(self.running.next()).poll_unpin(context) {
                Poll::Ready(Some(finished)) => self.finished.extend(finished),
                Poll::Ready(None) | Poll::Pending => return false,
            }
        }
        true
    }

    /// Puts finished answers into the socket's buffer. Is ready if the turn has ended before the answers.
    fn write(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Ending>> {
        let (handler, written_before) = (self.handler, self.wire.written_bytes);
        let backend = &handler.backend;
        let names_leader =
            (!self.finished.is_empty() || self.encoding.is_some()) && !backend.leads();
        let leader = names_leader.then(|| backend.leader()?.url).flatten();
        while self.wire.written_bytes - written_before < TURN_BYTES {
            ready!(self.wire.poll_ready(context))?;
            let (id, reply) = ready!(self.poll_answer(context));
            let reply = reply.unwrap_or_else(Failure::into_response);
            handler.counters.answered(&reply);
            self.wire.begin(id.as_ref(), leader.as_deref(), reply)?;
        }
        Poll::Ready(Ok(()))
    }

    /// Takes the next finished answer or page.
    fn poll_answer(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<(Option<RequestId>, Result<Reply, Failure>)> {
        let encoding = match &mut self.encoding {
            Some(encoding) => encoding,
            None => match self.finished.pop_front() {
                None => return Poll::Pending,
                Some(Finished::Answer(Answer { id, reply, held })) => {
                    self.open_requests -= 1;
                    self.open_bytes -= held.map_or(0, |(bytes, _)| bytes);
                    return Poll::Ready((id, reply));
                }
                Some(Finished::Page(heard)) => {
                    self.encoding.insert(Box::pin(encode(self.handler, heard)))
                }
            },
        };
        let (subscription, encoded) = ready!(encoding.poll_unpin(context));
        self.encoding = None;
        Poll::Ready(match encoded {
            Ok((reply, listen)) => {
                let id = subscription.id.clone();
                let page = subscription.next_page(listen);
                self.running
                    .push(Box::pin(page.map(|heard| heard.map(Finished::Page))));
                (Some(id), Ok(reply))
            }
            Err(failure) => (Some(self.subscriptions.end(subscription)), Err(failure)),
        })
    }
}

/// What a turn has read.
struct Frames {
    count: usize,
    /// Whether the turn has ended before the frames.
    has_more: bool,
}

async fn encode<'a>(handler: &Handler, (subscription, delivery): Heard<'a>) -> Encoded<'a> {
    let encoding = async {
        let delivery = delivery?;
        let reply = handler.encode(
            delivery.page,
            delivery.applied_index,
            handler.options.deadline,
        );
        let listen = Listen {
            query: delivery.next,
            is_first: false,
        };
        Ok((reply.await?, listen))
    };
    (subscription, encoding.await)
}
