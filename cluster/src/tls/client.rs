//! TLS and tokens for Telegraft's own clients.

use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use hyper::header::HeaderValue;
use rustls::ClientConfig;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::contents::Contents;
use super::files::{CA, CertsError};
use super::token::{Right, Token};
use super::{HANDSHAKE_TIMEOUT, REREAD_INTERVAL, explained, provider, replica_name};
use crate::env::Stream;

/// The certificates for all clients of this process. One set is enough: a process talks to one cluster at a time.
static OF_PROCESS: Mutex<Option<ClientCerts>> = Mutex::new(None);

/// The authority that a client trusts, and its token. New connections use the renewed files.
#[derive(Clone, Debug)]
pub struct ClientCerts(Arc<Mutex<Loaded>>);

/// The last good version of a client's files.
#[derive(Debug)]
struct Loaded {
    contents: Contents,
    right: Right,
    read_at: Instant,
    config: Arc<ClientConfig>,
    authorization: HeaderValue,
}

impl Loaded {
    fn new(contents: Contents, right: Right) -> Result<Self, CertsError> {
        let config = ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .expect("the provider has these versions")
            .with_root_certificates(contents.authorities()?)
            .with_no_client_auth();
        Ok(Loaded {
            config: Arc::new(config),
            authorization: Token::of(&contents, right)?.header(),
            read_at: Instant::now(),
            right,
            contents,
        })
    }
}

impl ClientCerts {
    /// Reads `ca.pem`, and the token with this right.
    ///
    /// # Errors
    /// A file cannot be read, or has the wrong content.
    pub fn load(directory: &Path, right: Right) -> Result<Self, CertsError> {
        let loaded = Loaded::new(Contents::read(directory, &[CA, right.file()])?, right)?;
        Ok(ClientCerts(Arc::new(Mutex::new(loaded))))
    }

    /// Returns the newest good version. Bad files need no report: if the old ones no longer work, the request fails.
    fn current(&self) -> MutexGuard<'_, Loaded> {
        let mut loaded = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if loaded.read_at.elapsed() >= REREAD_INTERVAL {
            loaded.read_at = Instant::now();
            if let Ok(contents) = loaded.contents.read_again()
                && contents != loaded.contents
                && let Ok(renewed) = Loaded::new(contents, loaded.right)
            {
                *loaded = renewed;
            }
        }
        loaded
    }

    /// From now on, all clients of this process use these certificates for `https://` addresses. No other address gets the token.
    pub fn use_in_process(self) {
        *OF_PROCESS.lock().unwrap_or_else(PoisonError::into_inner) = Some(self);
    }

    pub(crate) fn of_process() -> Option<Self> {
        OF_PROCESS
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// The header `Authorization`.
    pub(crate) fn authorization(&self) -> HeaderValue {
        self.current().authorization.clone()
    }

    pub(crate) async fn connect(&self, stream: Box<dyn Stream>) -> io::Result<Box<dyn Stream>> {
        let config = Arc::clone(&self.current().config);
        connect(config, stream).await
    }
}

/// Makes the handshake with a replica.
pub(super) async fn connect(
    config: Arc<ClientConfig>,
    stream: Box<dyn Stream>,
) -> io::Result<Box<dyn Stream>> {
    let connecting = TlsConnector::from(config).connect(replica_name(), stream);
    match timeout(HANDSHAKE_TIMEOUT, connecting).await {
        Ok(Ok(stream)) => Ok(Box::new(stream)),
        Ok(Err(error)) if error.kind() == io::ErrorKind::UnexpectedEof => Err(io::Error::new(
            error.kind(),
            "it closed the connection in the TLS handshake, as a replica without --certs does",
        )),
        Ok(Err(error)) => Err(explained(error)),
        Err(_) => Err(io::Error::new(
            io::ErrorKind::TimedOut,
            "the TLS handshake timed out",
        )),
    }
}
