//! A replica's side: its port for clients, and both ends of its links.

use std::io;
use std::path::Path;
use std::sync::{Arc, LazyLock};

use hyper::header::HeaderValue;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::client::verify_server_name;
use rustls::pki_types::UnixTime;
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{ClientConfig, Error, ServerConfig};
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

use super::explain::flaw;
use super::files::{self, CERTIFICATE, CertsError, KEY};
use super::token::{Right, Token};
use super::{HANDSHAKE_TIMEOUT, client, explained, provider, replica_name};
use crate::env::{BoxFuture, Listener, Stream, Transport};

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
#[derive(Clone, Debug)]
pub struct ReplicaCerts {
    for_clients: Arc<ServerConfig>,
    for_peers: Arc<ServerConfig>,
    to_peers: Arc<ClientConfig>,
    chat: Token,
    admin: Token,
}

impl ReplicaCerts {
    /// Reads all files of a directory, and checks the certificate as the peers will.
    ///
    /// # Errors
    /// A file cannot be read, or has the wrong content.
    pub fn load(directory: &Path) -> Result<Self, CertsError> {
        let roots = Arc::new(files::authorities(directory)?);
        let (chain, key) = (
            files::certificates(directory, CERTIFICATE)?,
            files::key(directory)?,
        );
        let (chat, admin) = (
            Token::read(directory, Right::Chat)?,
            Token::read(directory, Right::Admin)?,
        );
        if chat.equals(&admin) {
            let why = "it equals the chat's token, so every client could change the members";
            return Err(files::invalid(directory, Right::Admin.file(), why));
        }
        let has_roots = "ca.pem has an authority";
        let of_servers =
            WebPkiServerVerifier::builder_with_provider(Arc::clone(&roots), provider());
        let of_servers = of_servers.build().expect(has_roots);
        let of_clients = WebPkiClientVerifier::builder_with_provider(roots, provider());
        let of_clients = of_clients.build().expect(has_roots);
        let (own, issuers, now) = (&chain[0], &chain[1..], UnixTime::now());
        let as_server = of_servers.verify_server_cert(own, issuers, &replica_name(), &[], now);
        let checked = as_server.and_then(|_| of_clients.verify_client_cert(own, issuers, now));
        checked.map_err(|error| match error {
            Error::InvalidCertificate(wrong) => {
                files::invalid(directory, CERTIFICATE, format!("it {}", flaw(&wrong)))
            }
            other => files::invalid(directory, CERTIFICATE, other),
        })?;

        let wrong_key = |error| match error {
            Error::InconsistentKeys(_) => files::invalid(
                directory,
                KEY,
                format!("it is not the key of {CERTIFICATE}"),
            ),
            other => files::invalid(directory, KEY, other),
        };
        let has_versions = "the provider has these versions";
        let server =
            ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
        let server = server.expect(has_versions);
        let for_clients = server.clone().with_no_client_auth();
        let for_clients = for_clients.with_single_cert(chain.clone(), key.clone_key());
        let for_peers = server.with_client_cert_verifier(of_clients);
        let mut for_peers = for_peers
            .with_single_cert(chain.clone(), key.clone_key())
            .map_err(wrong_key)?;
        // Links are few and last long, so each checks the certificates anew.
        for_peers.send_tls13_tickets = 0;
        let to_peers =
            ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
        let to_peers = to_peers
            .expect(has_versions)
            .with_webpki_verifier(of_servers);
        Ok(ReplicaCerts {
            for_clients: Arc::new(for_clients.map_err(wrong_key)?),
            for_peers: Arc::new(for_peers),
            to_peers: Arc::new(
                to_peers
                    .with_client_auth_cert(chain, key)
                    .map_err(wrong_key)?,
            ),
            chat,
            admin,
        })
    }

    /// Returns what a client's token allows; none if it is wrong.
    pub(crate) fn right_of(&self, token: &[u8]) -> Option<Right> {
        match (self.admin.is(token), self.chat.is(token)) {
            (true, _) => Some(Right::Admin),
            (false, true) => Some(Right::Chat),
            (false, false) => None,
        }
    }

    /// The header `Authorization` of a client that may only use the chat.
    pub(crate) fn chat_authorization(&self) -> HeaderValue {
        self.chat.header()
    }

    /// Makes the handshake with a client.
    pub(crate) fn accept_client(
        &self,
        stream: Box<dyn Stream>,
    ) -> BoxFuture<'static, io::Result<Box<dyn Stream>>> {
        apart(accept(Arc::clone(&self.for_clients), stream))
    }

    /// Returns a transport that encrypts the connections of `plain`.
    pub(crate) fn transport(&self, plain: Arc<dyn Transport>) -> Arc<dyn Transport> {
        let config = Arc::clone(&self.to_peers);
        Arc::new(TlsTransport { plain, config })
    }

    /// Returns a listener that takes only replicas of those that `plain` accepts.
    pub(crate) fn listener(&self, plain: Box<dyn Listener>) -> Box<dyn Listener> {
        let config = Arc::clone(&self.for_peers);
        Box::new(TlsListener { plain, config })
    }
}

/// Runs a handshake on the thread for handshakes. Dropping the future ends it.
fn apart(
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

async fn accept(config: Arc<ServerConfig>, stream: Box<dyn Stream>) -> io::Result<Box<dyn Stream>> {
    let accepting = timeout(HANDSHAKE_TIMEOUT, TlsAcceptor::from(config).accept(stream));
    let stream = accepting.await?.map_err(explained)?;
    // ⚠ rustls checks no name of a client. The user's own authority may have signed certificates for other purposes.
    if let Some([own, ..]) = stream.get_ref().1.peer_certificates() {
        let named = ParsedCertificate::try_from(own)
            .and_then(|own| verify_server_name(&own, &replica_name()));
        named.map_err(|error| explained(io::Error::other(error)))?;
    }
    Ok(Box::new(stream))
}

#[derive(Debug)]
struct TlsTransport {
    plain: Arc<dyn Transport>,
    config: Arc<ClientConfig>,
}

impl Transport for TlsTransport {
    fn connect(&self, address: String) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let stream = self.plain.connect(address).await?;
            apart(client::connect(Arc::clone(&self.config), stream)).await
        })
    }

    fn scheme(&self) -> &'static str {
        "https://"
    }
}

#[derive(Debug)]
struct TlsListener {
    plain: Box<dyn Listener>,
    config: Arc<ServerConfig>,
}

impl Listener for TlsListener {
    fn accept(&self) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        self.plain.accept()
    }

    fn secure(&self, stream: Box<dyn Stream>) -> BoxFuture<'static, io::Result<Box<dyn Stream>>> {
        apart(accept(Arc::clone(&self.config), stream))
    }
}
