//! The connections of a thread's clients to the replicas.

use bytes::Bytes;
use http_body_util::Full;
use hyper::Request;
use hyper::http::response;
use telegraft_cluster::client::{ExchangeError, Pool, Server};

use super::socket::Sockets;
use crate::driver::retry::Trouble;

/// HTTP connections and WebSockets. Clones share them. All users must run on the same runtime, because that is where the
/// connections live.
#[derive(Clone, Debug, Default)]
pub struct Connections {
    pub(super) pool: Pool,
    pub(super) sockets: Sockets,
}

impl Connections {
    /// Sends a request over HTTP. Returns the head and the whole body of the answer.
    pub async fn exchange(
        &self,
        server: &Server,
        request: Request<Full<Bytes>>,
    ) -> Result<(response::Parts, Bytes), Trouble> {
        self.pool
            .exchange(server, request)
            .await
            .map_err(|error| match error {
                ExchangeError::NotSent(_) => Trouble::Refused,
                _ => Trouble::Reset,
            })
    }
}
