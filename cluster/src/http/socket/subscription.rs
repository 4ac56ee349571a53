//! A subscription asks the backend for one page after the other. It has no queue: it asks for the next page when the socket
//! has begun to write the last one.

use std::collections::HashMap;
use std::sync::Arc;

use hyper::header::HeaderValue;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use super::request::RequestId;
use crate::chat::Query;
use crate::http::budget::Budget;
use crate::http::handler::Handler;
use crate::http::listen::{Delivery, Listen};
use crate::http::metrics::GaugeGuard;
use crate::http::parameters::ReadRequest;
use crate::http::problem::Failure;
use crate::http::reply::{CLUSTER, Reply};

/// The most subscriptions of one socket.
const MAX_SUBSCRIPTIONS_PER_SOCKET: usize = 8192;

/// The subscriptions of one socket.
pub(super) struct Subscriptions {
    /// Dropping a sender cancels its subscription.
    open: HashMap<RequestId, oneshot::Sender<()>>,
    /// A cancelled subscription stays until it leaves its queue. These permits count it too; otherwise one socket could
    /// use up the replica's limit of subscriptions.
    permits: Arc<Semaphore>,
}

impl Subscriptions {
    pub(super) fn new() -> Self {
        Subscriptions {
            open: HashMap::new(),
            permits: Arc::new(Semaphore::new(2 * MAX_SUBSCRIPTIONS_PER_SOCKET)),
        }
    }

    pub(super) fn add<'a>(
        &mut self,
        handler: &'a Handler,
        id: &RequestId,
        read: ReadRequest,
    ) -> Result<Box<Subscription<'a>>, Failure> {
        // The client treats any error with this id as the end of its subscription, so end the earlier one too.
        if self.open.remove(id).is_some() {
            return Err(Failure::bad_request(
                "another subscription had this id, and ends too",
            ));
        }
        let own_permit = Arc::clone(&self.permits).try_acquire_owned().ok();
        let own_permit = own_permit
            .filter(|_| self.open.len() < MAX_SUBSCRIPTIONS_PER_SOCKET)
            .ok_or_else(|| Failure::overloaded("this socket has too many subscriptions"))?;
        let permit = Arc::clone(&handler.sockets.subscriptions).try_acquire_owned();
        let permit =
            permit.map_err(|_| Failure::overloaded("this replica has too many subscriptions"))?;
        let (sender, cancelled) = oneshot::channel();
        self.open.insert(id.clone(), sender);
        Ok(Box::new(Subscription {
            id: id.clone(),
            read,
            is_first: true,
            cluster: handler.cluster.as_ref(),
            handler,
            cancelled,
            _permits: [own_permit, permit],
            _counted: GaugeGuard::new(&handler.counters.subscriptions),
        }))
    }

    pub(super) fn cancel(&mut self, id: &RequestId) {
        self.open.remove(id);
    }

    /// Cancels all subscriptions, and returns their ids.
    pub(super) fn cancel_all(&mut self) -> Vec<RequestId> {
        self.open.drain().map(|(id, _)| id).collect()
    }
}

pub(super) struct Subscription<'a> {
    pub(super) id: RequestId,
    /// The request for the next page. Its `consistency` and `min_index` apply only to the first page.
    pub(super) read: ReadRequest,
    /// Whether the backend has yet to make the first page.
    is_first: bool,
    /// The cluster's id, until a page has carried it to the client.
    cluster: Option<&'a HeaderValue>,
    handler: &'a Handler,
    cancelled: oneshot::Receiver<()>,
    _permits: [OwnedSemaphorePermit; 2],
    _counted: GaugeGuard<'a>,
}

impl Subscription<'_> {
    pub(super) fn is_cancelled(&mut self) -> bool {
        self.cancelled.try_recv() != Err(TryRecvError::Empty)
    }

    /// Adds the cluster id to the first page, because a browser cannot read the headers of the upgrade.
    pub(super) fn add_cluster_id(&mut self, page: &mut Reply) {
        if let Some(cluster) = self.cluster.take() {
            page.headers_mut().insert(CLUSTER, cluster.clone());
        }
    }

    /// Sets the query for the next page.
    pub(super) fn advance_to(&mut self, next: Query) {
        self.read.query = next;
    }

    /// Gets the next page, and charges it to `budget`. With `is_reserved`, the page comes at once. Returns none if the
    /// subscription is cancelled.
    pub(super) async fn next_page(
        &mut self,
        budget: Budget,
        is_reserved: bool,
    ) -> Option<Result<Delivery, Failure>> {
        if self.is_cancelled() {
            return None;
        }
        let (backend, deadline) = (&self.handler.backend, self.handler.options.deadline);
        let is_first = std::mem::take(&mut self.is_first);
        let ReadRequest {
            query,
            consistency,
            min_index,
        } = self.read.clone();
        let page = async {
            if is_first {
                // After this read, a local read is as fresh as the client has asked for.
                let reading = backend.read(query.clone(), consistency, min_index, deadline);
                reading.await?.0?.check_position()?;
            }
            let listen = Listen::new(query, is_first, is_reserved, budget);
            Ok(backend.listen(listen, deadline).await?)
        };
        tokio::select! {
            biased;
            _ = &mut self.cancelled => None,
            page = page => Some(page),
        }
    }
}
