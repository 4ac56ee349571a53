//! The sends of a socket. A leader proposes all sends of one turn together. A follower forwards each one over HTTP.

use std::collections::VecDeque;
use std::future::pending;
use std::mem::take;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Context;
use std::time::Duration;

use hyper::Request;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout_at};

use super::answer::{Answer, PendingRequest};
use super::tasks::Tasks;
use crate::chat::SessionKey;
use crate::http::api::{IDEMPOTENCY_HEADER, NewMessage, TIMEOUT_HEADER};
use crate::http::backend::{NewSend, WriteResult};
use crate::http::departure::Departure;
use crate::http::handler::Handler;
use crate::http::headers::RequestHeaders;
use crate::http::problem::{self, Failure};
use crate::http::refusal::Refusal;
use crate::http::reply::{self, Reply};

/// The most sends of one socket that a follower forwards at once. So a busy socket leaves connections for the others.
const MAX_FORWARDS_PER_SOCKET: usize = 64;
/// How often a forwarded send looks for a new leader, and how long the old one may then take to answer.
const LEADER_CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// What the forwarded sends of one socket share.
pub(super) struct Forwards {
    permits: Semaphore,
    /// How long the last forwarded send took, from its permit to its answer.
    last_took_ms: AtomicU64,
}

impl Forwards {
    pub(super) fn new() -> Self {
        Forwards {
            permits: Semaphore::new(MAX_FORWARDS_PER_SOCKET),
            last_took_ms: AtomicU64::new(0),
        }
    }

    /// How much of its deadline a send must have left to be forwarded. A send that has hardly waited always has enough.
    fn min_time_left(&self, deadline: Duration) -> Duration {
        let last = Duration::from_millis(self.last_took_ms.load(Ordering::Relaxed));
        (2 * last).clamp(deadline / 10, deadline / 2)
    }
}

/// The sends of one turn, in the order of their frames.
#[derive(Default)]
struct Batch {
    requests: Vec<PendingRequest>,
    sends: Vec<NewSend>,
}

pub(super) struct Sends<'a> {
    handler: &'a Handler,
    forwards: &'a Forwards,
    deadline: Duration,
    gathered: Batch,
    proposed: Tasks<'a, (Batch, Vec<WriteResult>)>,
    forwarded: Tasks<'a, Answer>,
}

impl<'a> Sends<'a> {
    pub(super) fn new(handler: &'a Handler, forwards: &'a Forwards, deadline: Duration) -> Self {
        Sends {
            handler,
            forwards,
            deadline,
            gathered: Batch::default(),
            proposed: Tasks::new(),
            forwarded: Tasks::new(),
        }
    }

    /// Keeps a send until [`Sends::propose_or_forward`].
    pub(super) fn gather(&mut self, request: PendingRequest, send: NewSend) {
        self.gathered.requests.push(request);
        self.gathered.sends.push(send);
    }

    /// Passes the gathered sends to the backend, or begins to forward them.
    pub(super) fn propose_or_forward(&mut self, answers: &mut VecDeque<Answer>) {
        if self.gathered.sends.is_empty() {
            return;
        }
        let (batch, handler) = (take(&mut self.gathered), self.handler);
        if !handler.backend.leads() {
            let results = vec![Err(Refusal::NotLeader); batch.sends.len()];
            return self.resolve(batch, results, answers);
        }
        let deadline = self.deadline;
        let proposing = Box::pin(async move {
            let results = handler.backend.send_all(&batch.sends, deadline).await;
            (batch, results)
        });
        // ⚠ The first poll puts the sends into the mailbox, so the batches keep their order.
        if let Some((batch, results)) = self.proposed.start(proposing) {
            self.resolve(batch, results, answers);
        }
    }

    /// Adds the answers of the sends that have ended.
    pub(super) fn collect(&mut self, context: &mut Context<'_>, answers: &mut VecDeque<Answer>) {
        while let Some((batch, results)) = self.proposed.next_result(context) {
            self.resolve(batch, results, answers);
        }
        answers.extend(std::iter::from_fn(|| self.forwarded.next_result(context)));
    }

    /// Answers the sends of a batch, or forwards those that this replica has not proposed because it does not lead.
    fn resolve(&mut self, batch: Batch, results: Vec<WriteResult>, answers: &mut VecDeque<Answer>) {
        assert_eq!(results.len(), batch.sends.len(), "each send has a result");
        let Sends {
            handler,
            forwards,
            deadline,
            ..
        } = *self;
        for ((request, send), result) in batch.requests.into_iter().zip(batch.sends).zip(results) {
            match result {
                Err(Refusal::NotLeader) => self.forwarded.push(async move {
                    request.answer(forward(handler, forwards, send, deadline).await)
                }),
                result => answers.push_back(request.answer(result)),
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.proposed.is_empty() && self.forwarded.is_empty()
    }
}

async fn forward(
    handler: &Handler,
    forwards: &Forwards,
    send: NewSend,
    deadline: Duration,
) -> Result<Reply, Failure> {
    let until = Instant::now() + deadline;
    let permits = async {
        (
            forwards.permits.acquire().await,
            handler.sockets.forwards.acquire().await,
        )
    };
    let permits = timeout_at(until, permits).await;
    let begun = Instant::now();
    let left = until.saturating_duration_since(begun);
    // With too little time, the leader would propose the send and answer 504. After this 503, the client knows the outcome.
    if permits.is_err()
        || left
            < forwards
                .min_time_left(deadline)
                .max(Duration::from_millis(1))
    {
        return Err(Failure::overloaded(
            "too many sends wait to be forwarded to the leader",
        ));
    }
    // The box keeps this large future out of the sends that wait for a permit.
    let answer = Box::pin(async {
        tokio::select! {
            biased;
            // A frozen leader would keep the permits until the deadline. ⚠ It may have proposed the send, so answer 504.
            () = leader_is_replaced(handler) => Err(Failure::new(
                problem::UNANSWERED,
                "another replica leads now, and the former leader has not answered",
            )),
            answer = ask_leader(handler, send, left) => answer,
        }
    })
    .await;
    let took_ms = u64::try_from(begun.elapsed().as_millis()).unwrap_or(u64::MAX);
    forwards.last_took_ms.store(took_ms, Ordering::Relaxed);
    answer
}

/// Waits until the leader has changed, and the former leader has had time for its last answers.
async fn leader_is_replaced(handler: &Handler) {
    let leader = || Some(handler.backend.leader()?.id);
    let Some(former) = leader() else {
        return pending().await;
    };
    while leader().is_none_or(|id| id == former) {
        sleep(LEADER_CHECK_INTERVAL).await;
    }
    sleep(LEADER_CHECK_INTERVAL).await;
}

async fn ask_leader(handler: &Handler, send: NewSend, left: Duration) -> Result<Reply, Failure> {
    let mut request = Request::post(format!("/v1/rooms/{}/messages", send.room_id))
        .header(CONTENT_TYPE, reply::JSON)
        .header(TIMEOUT_HEADER, left.as_millis().to_string());
    if let Some(SessionKey {
        session_id,
        sequence,
    }) = send.key
    {
        request = request.header(IDEMPOTENCY_HEADER, format!("{session_id}/{sequence}"));
    }
    if let Some(authorization) = handler.guard.for_sends() {
        request = request.header(AUTHORIZATION, authorization);
    }
    let (head, ()) = request
        .body(())
        .expect("numbers are valid in paths and headers")
        .into_parts();
    let body = reply::to_json(&NewMessage {
        author: send.author,
        body: String::from_utf8_lossy(&send.body),
    });
    let headers = RequestHeaders::default();
    handler
        .pass_to_leader(&head, &headers, body.into(), left, &Departure::default())
        .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_send_needs_time_for_two_forwards_but_never_its_whole_deadline() {
        let forwards = Forwards::new();
        for (last_ms, least_ms) in [(0, 500), (60, 500), (400, 800), (6_000, 2_500)] {
            forwards.last_took_ms.store(last_ms, Ordering::Relaxed);
            let least = forwards.min_time_left(Duration::from_secs(5));
            assert_eq!(least, Duration::from_millis(least_ms));
        }
    }
}
