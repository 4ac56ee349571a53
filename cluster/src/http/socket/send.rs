//! The sends of a socket. A leader proposes all sends of one turn together. A follower forwards them over a relay.
//!
//! ⚠ The acknowledged sends keep the order of their frames. Each [`Path`] keeps the order of its own sends, and a socket
//! takes another path only after all its earlier sends are answered. A send that a path refuses takes no other one,
//! because later sends may have been accepted.

use std::collections::VecDeque;
use std::mem::take;
use std::pin::Pin;
use std::task::Context;
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep_until};

use super::Handshake;
use super::answer::{Answer, PendingRequest};
use super::relay::{Relay, check_wait, max_wait};
use super::tasks::Tasks;
use crate::http::backend::{NewSend, WriteResult};
use crate::http::budget::Budget;
use crate::http::handler::Handler;
use crate::http::problem::Failure;

/// The sends of one turn, in the order of their frames.
#[derive(Default)]
struct Batch {
    requests: Vec<PendingRequest>,
    sends: Vec<NewSend>,
}

/// How sends reach the log.
#[derive(PartialEq)]
enum Path {
    /// This replica leads.
    Local,
    Relay(Relay),
}

pub(super) struct Sends<'a> {
    handler: &'a Handler,
    handshake: Handshake,
    gathered: Batch,
    /// The batches that wait for the answers on a former path or for `relay_share`, with the time of their arrival.
    waiting: VecDeque<(Instant, Batch)>,
    /// Expires when the first batch in `waiting` must be refused.
    wait_timer: Option<Pin<Box<Sleep>>>,
    /// The bytes of this socket's sends in relays.
    relay_share: Budget,
    /// The path of the sends in `proposed` or `forwarded`.
    path: Path,
    proposed: Tasks<'a, (Vec<PendingRequest>, Vec<WriteResult>)>,
    forwarded: Tasks<'a, Answer>,
}

impl<'a> Sends<'a> {
    pub(super) fn new(handler: &'a Handler, handshake: Handshake) -> Self {
        Sends {
            handler,
            handshake,
            gathered: Batch::default(),
            waiting: VecDeque::new(),
            wait_timer: None,
            relay_share: Budget::new(&handler.sockets.forwarded),
            path: Path::Local,
            proposed: Tasks::new(),
            forwarded: Tasks::new(),
        }
    }

    /// Keeps a send until [`Sends::advance`].
    pub(super) fn gather(&mut self, request: PendingRequest, send: NewSend) {
        self.gathered.requests.push(request);
        self.gathered.sends.push(send);
    }

    /// Proposes or forwards the gathered sends, and adds the answers of the sends that have ended.
    pub(super) fn advance(&mut self, context: &mut Context<'_>, answers: &mut VecDeque<Answer>) {
        self.collect(context, answers);
        if self.gathered.sends.is_empty() && self.waiting.is_empty() {
            return;
        }
        self.wait_timer = None;
        let now = Instant::now();
        if !self.gathered.sends.is_empty() {
            self.waiting.push_back((now, take(&mut self.gathered)));
        }
        while let Some((arrived, batch)) = self.waiting.pop_front() {
            let waited = now - arrived;
            match check_wait(waited, self.handshake.send_deadline).and_then(|()| self.find_path()) {
                Ok(path) if path != self.path && self.has_open_sends() => {
                    return self.hold(context, arrived, batch);
                }
                Ok(path) => {
                    let rest = match &path {
                        Path::Local => {
                            self.propose(batch, waited, answers);
                            Batch::default()
                        }
                        Path::Relay(relay) => self.forward(context, relay, batch, arrived),
                    };
                    self.path = path;
                    // This also lets the new tasks wake the socket.
                    self.collect(context, answers);
                    if !rest.sends.is_empty() {
                        return self.hold(context, arrived, rest);
                    }
                }
                Err(failure) => {
                    let requests = batch.requests.into_iter();
                    answers.extend(requests.map(|request| request.answer(failure.clone())));
                }
            }
        }
    }

    /// Keeps a batch first in `waiting`, and wakes the socket once it has waited too long.
    fn hold(&mut self, context: &mut Context<'_>, arrived: Instant, batch: Batch) {
        self.waiting.push_front((arrived, batch));
        let too_long = max_wait(self.handshake.send_deadline) + Duration::from_millis(1);
        let timer = Box::pin(sleep_until(arrived + too_long));
        if self
            .wait_timer
            .insert(timer)
            .as_mut()
            .poll(context)
            .is_ready()
        {
            context.waker().wake_by_ref();
        }
    }

    fn find_path(&self) -> Result<Path, Failure> {
        let handler = self.handler;
        if handler.backend.leads() {
            Ok(Path::Local)
        } else if self.handshake.is_relay {
            Err(Failure::forwarded_to_follower())
        } else {
            let relay = handler
                .sockets
                .relays
                .get(handler, self.handshake.send_deadline);
            relay.map(Path::Relay)
        }
    }

    fn propose(&mut self, batch: Batch, waited: Duration, answers: &mut VecDeque<Answer>) {
        let backend = &self.handler.backend;
        let deadline = self.handshake.send_deadline - waited;
        let proposing = Box::pin(async move {
            let results = backend.send_all(&batch.sends, deadline).await;
            (batch.requests, results)
        });
        // ⚠ The first poll puts the sends into the mailbox, so the batches keep their order.
        if let Some((requests, results)) = self.proposed.start(proposing) {
            answer_all(requests, results, answers);
        }
    }

    /// Forwards sends until the socket's share of the relay is used up, and returns the others.
    fn forward(
        &mut self,
        context: &Context<'_>,
        relay: &Relay,
        batch: Batch,
        arrived: Instant,
    ) -> Batch {
        let mut pairs = batch.requests.into_iter().zip(batch.sends);
        while self.relay_share.has_capacity_or_wake(context)
            && let Some((request, send)) = pairs.next()
        {
            let share = self.relay_share.charge(request.permit.bytes());
            let answer = relay.forward(send, arrived, share);
            self.forwarded
                .push(async move { request.answer(answer.await) });
        }
        let (requests, sends) = pairs.unzip();
        Batch { requests, sends }
    }

    fn collect(&mut self, context: &mut Context<'_>, answers: &mut VecDeque<Answer>) {
        while let Some((requests, results)) = self.proposed.next_result(context) {
            answer_all(requests, results, answers);
        }
        answers.extend(std::iter::from_fn(|| self.forwarded.next_result(context)));
    }

    fn has_open_sends(&self) -> bool {
        !self.proposed.is_empty() || !self.forwarded.is_empty()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty() && !self.has_open_sends()
    }
}

fn answer_all(
    requests: Vec<PendingRequest>,
    results: Vec<WriteResult>,
    answers: &mut VecDeque<Answer>,
) {
    assert_eq!(results.len(), requests.len(), "each send has a result");
    let pairs = requests.into_iter().zip(results);
    answers.extend(pairs.map(|(request, result)| request.answer(result)));
}
