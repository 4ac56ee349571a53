//! TLS for a replica: its port for clients, and both ends of its links.

use std::io;
use std::path::Path;
use std::sync::{Arc, LazyLock};
use std::time::UNIX_EPOCH;

use hyper::header::HeaderValue;
use rustls::ServerConfig;
use rustls::pki_types::ServerName;
use rustls::server::Acceptor;
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_rustls::LazyConfigAcceptor;

use super::credentials::{Credentials, check_name};
use super::files::CertsError;
use super::renewal::LiveCredentials;
use super::token::Right;
use super::{HANDSHAKE_TIMEOUT, client, explained, replica_name};
use crate::env::{BoxFuture, DescriptorPermit, Listener, Stream, Transport};

/// ⚠ Handshakes have a thread of their own. On the actors' thread, thousands of them would delay the heartbeats.
static HANDSHAKES: LazyLock<io::Result<Runtime>> = LazyLock::new(|| {
    let mut builder = Builder::new_multi_thread();
    builder
        .worker_threads(1)
        .thread_name("tls")
        .enable_time()
        .build()
});

/// The certificate of a replica, the authority that it trusts, and the tokens that it accepts.
///
/// They are reloaded when their files change. Each handshake takes the newest good version, and open connections stay as they are.
#[derive(Clone, Debug)]
pub struct ReplicaCerts(Arc<LiveCredentials>);

impl ReplicaCerts {
    /// Reads all files of a directory, and checks the certificate as the peers will.
    ///
    /// # Errors
    /// A file cannot be read, or has the wrong content.
    pub fn load(directory: &Path) -> Result<Self, CertsError> {
        LiveCredentials::start(Credentials::load(directory)?).map(ReplicaCerts)
    }

    /// The earliest expiry in the certificate's chain, in seconds since 1970.
    pub(crate) fn expiry_unix_s(&self) -> u64 {
        let since = self.0.credentials().expiry.time.duration_since(UNIX_EPOCH);
        since.unwrap_or_default().as_secs()
    }

    /// Returns a warning if the certificate expires soon or has expired, or if changed files were refused.
    pub(crate) fn warning(&self) -> Option<String> {
        self.0.warning()
    }

    /// Whether the certificate covers a host name or an IP address.
    pub(crate) fn covers(&self, host: &str) -> bool {
        let credentials = self.0.credentials();
        ServerName::try_from(host)
            .is_ok_and(|name| check_name(&credentials.certificate, &name).is_ok())
    }

    /// Returns what a client's token allows; none if it is wrong.
    pub(crate) fn right_of(&self, token: &[u8]) -> Option<Right> {
        let credentials = self.0.credentials();
        match (credentials.admin.is(token), credentials.chat.is(token)) {
            (true, _) => Some(Right::Admin),
            (false, true) => Some(Right::Chat),
            (false, false) => None,
        }
    }

    /// The header `Authorization` of a client that may only use the chat.
    pub(crate) fn chat_authorization(&self) -> HeaderValue {
        self.0.credentials().chat.header()
    }

    /// Makes the handshake with a client.
    pub(crate) fn accept_client(
        &self,
        stream: Box<dyn Stream>,
    ) -> BoxFuture<'static, io::Result<Box<dyn Stream>>> {
        on_handshake_thread(accept(self.0.credentials().for_clients.clone(), stream))
    }

    /// Returns a transport that encrypts the connections of `plain`.
    pub(crate) fn transport(&self, plain: Arc<dyn Transport>) -> Arc<dyn Transport> {
        let certs = Arc::clone(&self.0);
        Arc::new(TlsTransport { plain, certs })
    }

    /// Wraps `plain` in a listener whose TLS handshake admits only peers with a replica's certificate.
    pub(crate) fn listener(&self, plain: Box<dyn Listener>) -> Box<dyn Listener> {
        let certs = Arc::clone(&self.0);
        Box::new(TlsListener { plain, certs })
    }
}

/// Runs a handshake on the thread for handshakes. Dropping the future ends it.
fn on_handshake_thread(
    handshake: impl Future<Output = io::Result<Box<dyn Stream>>> + Send + 'static,
) -> BoxFuture<'static, io::Result<Box<dyn Stream>>> {
    Box::pin(async move {
        let runtime = HANDSHAKES
            .as_ref()
            .map_err(|error| io::Error::from(error.kind()))?;
        let mut task = JoinSet::new();
        task.spawn_on(handshake, runtime.handle());
        task.join_next().await.expect("there is one task")?
    })
}

/// Makes a handshake with the `usual` settings, unless the other side has none of their groups for the key exchange.
async fn accept(
    [usual, other]: [Arc<ServerConfig>; 2],
    stream: Box<dyn Stream>,
) -> io::Result<Box<dyn Stream>> {
    let accepting = timeout(HANDSHAKE_TIMEOUT, async {
        let begun = LazyConfigAcceptor::new(Acceptor::default(), stream).await?;
        let offered = begun.client_hello().named_groups().unwrap_or_default();
        let groups = &usual.crypto_provider().kx_groups;
        let fits = groups.iter().any(|it| offered.contains(&it.name()));
        begun.into_stream(if fits { usual } else { other }).await
    });
    let stream = accepting.await?.map_err(explained)?;
    // ⚠ rustls does not check a client's name. The user's own authority may have signed certificates for other purposes.
    if let Some([own, ..]) = stream.get_ref().1.peer_certificates() {
        check_name(own, &replica_name()).map_err(|error| explained(io::Error::other(error)))?;
    }
    Ok(Box::new(stream))
}

#[derive(Debug)]
struct TlsTransport {
    plain: Arc<dyn Transport>,
    certs: Arc<LiveCredentials>,
}

impl TlsTransport {
    async fn secure(&self, stream: Box<dyn Stream>) -> io::Result<Box<dyn Stream>> {
        let config = Arc::clone(&self.certs.credentials().to_peers);
        on_handshake_thread(client::connect(config, stream)).await
    }
}

impl Transport for TlsTransport {
    fn connect(&self, address: String) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move { self.secure(self.plain.connect(address).await?).await })
    }

    fn connect_counted(
        &self,
        address: String,
        permit: DescriptorPermit,
    ) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let stream = self.plain.connect_counted(address, permit).await?;
            self.secure(stream).await
        })
    }

    fn descriptors_per_connection(&self) -> u32 {
        self.plain.descriptors_per_connection()
    }

    fn scheme(&self) -> &'static str {
        "https://"
    }
}

#[derive(Debug)]
struct TlsListener {
    plain: Box<dyn Listener>,
    certs: Arc<LiveCredentials>,
}

impl Listener for TlsListener {
    fn accept(&self) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        self.plain.accept()
    }

    fn secure(&self, stream: Box<dyn Stream>) -> BoxFuture<'static, io::Result<Box<dyn Stream>>> {
        let config = Arc::clone(&self.certs.credentials().for_peers);
        on_handshake_thread(accept([Arc::clone(&config), config], stream))
    }
}
