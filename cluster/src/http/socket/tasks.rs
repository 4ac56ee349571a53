//! Futures that a socket polls in its turns.

use std::task::{Context, Poll, Waker};

use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use tokio::task::unconstrained;

use crate::env::BoxFuture;

/// ⚠ A socket polls these futures even while its client does not read. They may hold permits that other sockets wait for.
pub(super) struct Tasks<'a, T>(FuturesUnordered<BoxFuture<'a, T>>);

impl<'a, T> Tasks<'a, T> {
    pub(super) fn new() -> Self {
        Tasks(FuturesUnordered::new())
    }

    pub(super) fn push(&mut self, task: impl Future<Output = T> + Send + 'a) {
        self.0.push(Box::pin(task));
    }

    /// Polls a task at once, because `FuturesUnordered` promises no order. Returns its result if it has not had to wait.
    pub(super) fn start(&mut self, mut task: BoxFuture<'a, T>) -> Option<T> {
        match task.poll_unpin(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(result) => return Some(result),
            Poll::Pending => self.0.push(task),
        }
        None
    }

    /// Returns the result of a task that has ended.
    pub(super) fn next_result(&mut self, context: &mut Context<'_>) -> Option<T> {
        // Once tokio's budget is spent, `FuturesUnordered` would poll all woken tasks in vain.
        match unconstrained(self.0.next()).poll_unpin(context) {
            Poll::Ready(result) => result,
            Poll::Pending => None,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
