//! The reads and subscriptions of a socket. Their pages go through four steps:
//!
//! 1. A reader waits until the socket's budget has capacity for a page.
//! 2. The backend makes the page. A subscription that has nothing new waits there, and uses no budget. If the budget is spent
//!    when a message comes, the subscription goes back to step 1.
//! 3. The page waits for its turn. It shares its texts with the backend, unless it must wait for the client.
//! 4. It is encoded when the socket can write it. Other threads encode pages that are long or in the log, one after the other,
//!    and the short ones overtake these.

use std::collections::VecDeque;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures_util::FutureExt;
use futures_util::future::{MaybeDone, maybe_done};
use hyper::StatusCode;
use tokio::sync::SemaphorePermit;
use tokio::time::timeout;

use super::answer::PendingRequest;
use super::request::RequestId;
use super::subscription::{Subscription, Subscriptions};
use super::tasks::Tasks;
use super::trim;
use crate::chat::Query;
use crate::env::BoxFuture;
use crate::http::budget::{Budget, MemoryPermit};
use crate::http::handler::Handler;
use crate::http::listen::ChargedPage;
use crate::http::parameters::ReadRequest;
use crate::http::problem::Failure;
use crate::http::read_answer::max_page_bytes;
use crate::http::reply::Reply;

/// The read or subscription that a page is for.
enum Reader<'a> {
    Once(PendingRequest, ReadRequest),
    Subscription(Box<Subscription<'a>>),
}

/// A reader that waits for capacity in the socket's budget.
struct Waiting<'a> {
    reader: Reader<'a>,
    /// Whether an earlier attempt to read the page from the log has failed.
    is_retry: bool,
}

/// What the backend has made for a reader.
struct Fetched<'a> {
    reader: Reader<'a>,
    is_retry: bool,
    /// The page; none if the socket's budget of bytes was used up.
    page: Result<Option<ChargedPage>, Failure>,
    /// The query for the next page of a subscription.
    next: Option<Query>,
}

impl Fetched<'_> {
    fn is_stream(&self) -> bool {
        matches!(&self.page, Ok(Some(page)) if page.answer.is_stream())
    }
}

/// An encoded page, or its first piece.
struct Encoded<'a> {
    reply: Reply,
    quota: PageQuota<'a>,
}

/// The resources that a page reserves until it is written to the socket.
pub(super) struct PageQuota<'a> {
    _memory_permit: MemoryPermit,
    permit: Option<SemaphorePermit<'a>>,
}

impl PageQuota<'_> {
    /// Whether the page has one of the permits for long pages, which other sockets may wait for.
    pub(super) fn is_long(&self) -> bool {
        self.permit.is_some()
    }
}

/// A page that the socket must write now, or the problem that takes its place.
pub(super) struct NextPage<'a> {
    pub(super) id: RequestId,
    pub(super) reply: Reply,
    pub(super) quota: Option<PageQuota<'a>>,
}

/// A page that is being encoded.
struct Encoding<'a> {
    reader: Reader<'a>,
    is_retry: bool,
    next: Option<Query>,
    encoded: MaybeDone<BoxFuture<'a, Result<Encoded<'a>, Failure>>>,
}

pub(super) struct Reads<'a> {
    handler: &'a Handler,
    budget: Budget,
    pub(super) subscriptions: Subscriptions,
    waiting: VecDeque<Waiting<'a>>,
    /// A cancelled subscription ends without a result.
    fetching: Tasks<'a, Option<Fetched<'a>>>,
    /// Short pages and problems.
    short: VecDeque<Fetched<'a>>,
    /// How many pages at the front of `short` have their own copy of their texts.
    copied: usize,
    /// Pages that wait for another thread to encode them. `encoding` is the page that is being encoded.
    streams: VecDeque<Fetched<'a>>,
    encoding: Option<Encoding<'a>>,
}

impl<'a> Reads<'a> {
    pub(super) fn new(handler: &'a Handler) -> Self {
        Reads {
            handler,
            budget: Budget::new(&handler.sockets.pages),
            subscriptions: Subscriptions::new(),
            waiting: VecDeque::new(),
            fetching: Tasks::new(),
            short: VecDeque::new(),
            copied: 0,
            streams: VecDeque::new(),
            encoding: None,
        }
    }

    pub(super) fn read(&mut self, request: PendingRequest, read: ReadRequest) {
        self.wait_for_capacity(Reader::Once(request, read), false);
    }

    pub(super) fn subscribe(&mut self, id: &RequestId, read: ReadRequest) -> Result<(), Failure> {
        let subscription = self.subscriptions.add(self.handler, id, read)?;
        self.wait_for_capacity(Reader::Subscription(subscription), false);
        Ok(())
    }

    fn wait_for_capacity(&mut self, reader: Reader<'a>, is_retry: bool) {
        self.waiting.push_back(Waiting { reader, is_retry });
    }

    /// Asks the backend for up to `max_pages` pages, as far as the budget allows. Returns their number.
    pub(super) fn fetch(&mut self, context: &Context<'_>, max_pages: usize) -> usize {
        let mut pages = 0;
        while pages < max_pages
            && !self.waiting.is_empty()
            && self.budget.has_capacity_or_wake(context)
            && let Some(Waiting { reader, is_retry }) = self.waiting.pop_front()
        {
            let read = match &reader {
                Reader::Once(_, read) => read,
                Reader::Subscription(subscription) => &subscription.read,
            };
            let reserved = self.budget.charge(max_page_bytes(&read.query));
            self.ask_backend(reader, is_retry, Some(reserved));
            pages += 1;
        }
        pages
    }

    /// Asks the backend for a page. `reserved` holds budget for the page until its real size is charged.
    fn ask_backend(
        &mut self,
        mut reader: Reader<'a>,
        is_retry: bool,
        reserved: Option<MemoryPermit>,
    ) {
        let (handler, budget) = (self.handler, self.budget.clone());
        self.fetching.push(async move {
            let (page, next) = match &mut reader {
                Reader::Once(_, read) => (read_once(handler, read, &budget).await.map(Some), None),
                Reader::Subscription(subscription) => {
                    match subscription.next_page(budget, reserved.is_some()).await? {
                        Ok(delivery) => (Ok(delivery.page), Some(delivery.next)),
                        Err(failure) => (Err(failure), None),
                    }
                }
            };
            drop(reserved);
            Some(Fetched {
                reader,
                is_retry,
                page,
                next,
            })
        });
    }

    /// Takes up to `max_pages` pages from the backend. Returns their number.
    pub(super) fn collect(&mut self, context: &mut Context<'_>, max_pages: usize) -> usize {
        let ended = std::iter::from_fn(|| self.fetching.next_result(context));
        let mut pages = 0;
        for fetched in ended.take(max_pages) {
            match fetched {
                Some(fetched) if fetched.is_stream() => self.streams.push_back(fetched),
                fetched => self.short.extend(fetched),
            }
            pages += 1;
        }
        pages
    }

    /// Copies the texts of waiting pages, until the copied pages hold `max_bytes`. Returns the bytes that they hold.
    pub(super) fn copy_texts(&mut self, max_bytes: usize) -> usize {
        let mut bytes = 0;
        while bytes < max_bytes
            && let Some(fetched) = self.short.get_mut(self.copied)
        {
            self.copied += 1;
            if let Ok(Some(page)) = &mut fetched.page {
                page.answer.copy_texts();
                bytes += page.answer.held_bytes();
            }
        }
        bytes
    }

    /// Encodes the next page. Its subscription then asks for another one.
    pub(super) fn poll_page(&mut self, context: &mut Context<'_>) -> Poll<NextPage<'a>> {
        loop {
            let is_encoded = |it: &mut Encoding| it.encoded.poll_unpin(context).is_ready();
            let page = if let Some(encoding) = self.encoding.take_if(is_encoded) {
                self.encoded(encoding)
            } else if self.encoding.is_none()
                && let Some(fetched) = self.streams.pop_front()
            {
                self.encode(fetched, context)
            } else if let Some(fetched) = self.short.pop_front() {
                self.copied = self.copied.saturating_sub(1);
                self.encode(fetched, context)
            } else {
                return Poll::Pending;
            };
            if let Some(page) = page {
                return Poll::Ready(page);
            }
        }
    }

    /// Encodes a page, or begins to if it is a stream. Returns what can be written now.
    fn encode(&mut self, fetched: Fetched<'a>, context: &mut Context<'_>) -> Option<NextPage<'a>> {
        let Fetched {
            mut reader,
            is_retry,
            page,
            next,
        } = fetched;
        if reader.is_cancelled() {
            return None;
        }
        let page = match page {
            Ok(Some(page)) => page,
            Ok(None) => {
                reader.advance_to(next);
                self.wait_for_capacity(reader, is_retry);
                return None;
            }
            Err(failure) => return Some(self.end(reader, failure.into_response(), None)),
        };
        let mut encoding = Encoding {
            reader,
            is_retry,
            next,
            encoded: maybe_done(Box::pin(encode(self.handler, page))),
        };
        if encoding.encoded.poll_unpin(context).is_ready() {
            return self.encoded(encoding);
        }
        let other = self.encoding.replace(encoding);
        assert!(other.is_none(), "only streams wait, and one at a time");
        None
    }

    /// Returns what to write for an encoded page.
    fn encoded(&mut self, mut encoding: Encoding<'a>) -> Option<NextPage<'a>> {
        let encoded = Pin::new(&mut encoding.encoded).take_output();
        let encoded = encoded.expect("the future has ended");
        let mut reader = encoding.reader;
        // ⚠ No page may follow the answer to `unsubscribe`.
        if reader.is_cancelled() {
            return None;
        }
        match (encoded, &mut reader) {
            (Ok(Encoded { mut reply, quota }), Reader::Subscription(subscription)) => {
                subscription.add_cluster_id(&mut reply);
                let (id, quota) = (subscription.id.clone(), Some(quota));
                reader.advance_to(encoding.next);
                self.ask_backend(reader, false, None);
                Some(NextPage { id, reply, quota })
            }
            (Ok(Encoded { reply, quota }), Reader::Once(..)) => {
                Some(self.end(reader, reply, Some(quota)))
            }
            (Err(failure), _) => {
                let reply = failure.into_response();
                // The messages may have been dropped while the page waited. The backend says so when it is asked again.
                if reply.status() == StatusCode::INTERNAL_SERVER_ERROR && !encoding.is_retry {
                    self.wait_for_capacity(reader, true);
                    return None;
                }
                Some(self.end(reader, reply, None))
            }
        }
    }

    /// Makes the last frame of a reader.
    fn end(
        &mut self,
        reader: Reader<'a>,
        reply: Reply,
        quota: Option<PageQuota<'a>>,
    ) -> NextPage<'a> {
        let id = match reader {
            Reader::Once(request, _) => request.id,
            Reader::Subscription(subscription) => {
                self.subscriptions.cancel(&subscription.id);
                subscription.id
            }
        };
        NextPage { id, reply, quota }
    }

    /// Whether [`Reads::fetch`] or [`Reads::poll_page`] can go on at once.
    pub(super) fn can_progress(&self, context: &Context<'_>) -> bool {
        !self.short.is_empty()
            || (!self.streams.is_empty() && self.encoding.is_none())
            || (!self.waiting.is_empty() && self.budget.has_capacity_or_wake(context))
    }

    /// Whether a page or a problem waits to be written.
    pub(super) fn has_pages(&self) -> bool {
        !self.short.is_empty() || !self.streams.is_empty() || self.encoding.is_some()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.fetching.is_empty() && !self.has_pages()
    }

    pub(super) fn trim(&mut self) {
        trim(&mut self.waiting);
        trim(&mut self.short);
        trim(&mut self.streams);
    }

    /// Goes on encoding while the socket cannot write. Returns whether the encoded page holds a long-page permit.
    ///
    /// ⚠ The page may wait for a thread. If it were not polled, no other page could use that thread.
    pub(super) fn encode_while_blocked(&mut self, context: &mut Context<'_>) -> bool {
        let Some(Encoding { encoded, .. }) = &mut self.encoding else {
            return false;
        };
        let _ = encoded.poll_unpin(context);
        matches!(encoded, MaybeDone::Done(Ok(page)) if page.quota.is_long())
    }
}

impl Reader<'_> {
    fn is_cancelled(&mut self) -> bool {
        match self {
            Reader::Once(..) => false,
            Reader::Subscription(subscription) => subscription.is_cancelled(),
        }
    }

    fn advance_to(&mut self, next: Option<Query>) {
        if let (Reader::Subscription(subscription), Some(next)) = (self, next) {
            subscription.advance_to(next);
        }
    }
}

async fn read_once(
    handler: &Handler,
    read: &ReadRequest,
    budget: &Budget,
) -> Result<ChargedPage, Failure> {
    let (query, deadline) = (read.query.clone(), handler.options.deadline);
    let reading = handler
        .backend
        .read(query, read.consistency, read.min_index, deadline);
    let (answer, applied_index) = reading.await?;
    Ok(ChargedPage::new(answer?, applied_index, budget))
}

/// Encodes a page. A page that may be long first waits for a long-page permit.
async fn encode(handler: &Handler, page: ChargedPage) -> Result<Encoded<'_>, Failure> {
    let mut permit = None;
    if page.answer.is_stream() {
        let permits = &handler.sockets.long_pages;
        let waited = timeout(handler.options.idle_timeout, permits.acquire()).await;
        let found = waited.map_err(|_| Failure::overloaded("too many sockets get long pages"))?;
        permit = Some(found.expect("this semaphore is never closed"));
    }
    let encoding = handler.encode(page.answer, page.applied_index, handler.options.deadline);
    let reply = encoding.await?;
    let quota = PageQuota {
        _memory_permit: page.permit,
        permit: permit.filter(|_| reply.body().is_long()),
    };
    Ok(Encoded { reply, quota })
}
