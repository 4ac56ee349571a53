//! Suspends the tasks of a process while the process is stopped.

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use super::node::SimNode;
use crate::env::BoxFuture;

/// A future that is polled, and that returns its output, only while its process runs. The output
/// may have to wait too, because a process can be stopped inside the poll that produces it.
pub(super) struct Gate<'a, T> {
    node: SimNode,
    /// The key under which the process keeps this task's waker.
    key: u64,
    future: BoxFuture<'a, T>,
    output: Option<T>,
}

impl<'a, T> Gate<'a, T> {
    pub(super) fn new(node: SimNode, future: BoxFuture<'a, T>) -> Self {
        Gate {
            key: node.next_key(),
            node,
            future,
            output: None,
        }
    }
}

impl SimNode {
    /// Waits until the process is not stopped.
    pub async fn wait_until_running(&self) {
        Gate::new(self.clone(), Box::pin(std::future::ready(()))).await;
    }

    /// Runs `future` as a part of the process, for example a client's request that the process is
    /// handling. It stops when the process stops. Returns `None` if the process crashes first.
    pub async fn run_inside<T>(&self, future: impl Future<Output = T> + Send) -> Option<T> {
        let incarnation = self.incarnation();
        let mut gate = Gate::new(self.clone(), Box::pin(future));
        std::future::poll_fn(|context| {
            if !self.is_alive_and_watch(incarnation, gate.key, context.waker()) {
                return Poll::Ready(None);
            }
            Pin::new(&mut gate).poll(context).map(Some)
        })
        .await
    }
}

impl<T> Unpin for Gate<'_, T> {}

impl<T> Future for Gate<'_, T> {
    type Output = T;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        let this = self.get_mut();
        if this.node.park(this.key, context.waker()) {
            return Poll::Pending;
        }
        if this.output.is_none() {
            this.output = Some(ready!(this.future.as_mut().poll(context)));
        }
        if this.node.park(this.key, context.waker()) {
            return Poll::Pending;
        }
        Poll::Ready(
            this.output
                .take()
                .expect("the future has returned its output"),
        )
    }
}

impl<T> Drop for Gate<'_, T> {
    fn drop(&mut self) {
        self.node.unpark(self.key);
    }
}
