//! The HTTP server on in-memory connections, so that tests can run it on virtual time.

use std::sync::Arc;
use std::{fmt, io};

use tokio::io::duplex;

use super::connections::Server;
use super::guard::Guard;
use super::handler::Handler;
use super::{Backend, HttpOptions};
use crate::env::{BoxFuture, Stream, Transport};

/// The buffer of a connection in each direction, like that of a TCP socket.
const BUFFER_BYTES: usize = 64 << 10;

/// A server without a listener. As a [`Transport`], it connects every address to itself.
pub struct SimServer(Arc<Server>);

impl SimServer {
    /// Serves `backend`, and forwards writes over `to_leader`.
    pub fn new<B: Backend>(backend: Arc<B>, to_leader: Arc<dyn Transport>) -> Self {
        SimServer::with_file_limit(backend, to_leader, u64::MAX)
    }

    /// Like [`new`](Self::new), but forwards as if the process could open only `file_limit` files.
    pub fn with_file_limit<B: Backend>(
        backend: Arc<B>,
        to_leader: Arc<dyn Transport>,
        file_limit: u64,
    ) -> Self {
        let handler = Handler::new(
            backend,
            HttpOptions::default(),
            to_leader,
            Guard::default(),
            file_limit,
        );
        SimServer(Server::new(handler))
    }
}

impl Transport for SimServer {
    fn connect(&self, _address: String) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async {
            let (client, server) = duplex(BUFFER_BYTES);
            self.0.take_simulated(Box::new(server));
            Ok(Box::new(client) as Box<dyn Stream>)
        })
    }
}

impl fmt::Debug for SimServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SimServer").finish_non_exhaustive()
    }
}
