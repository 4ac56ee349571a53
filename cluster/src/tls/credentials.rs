//! Checks one version of a replica's files, and makes the settings of TLS from it.

use std::path::Path;
use std::sync::Arc;

use rustls::client::danger::ServerCertVerifier;
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{ClientConfig, Error, ServerConfig};

use super::contents::Contents;
use super::expiry::Expiry;
use super::explain::{flaw, key_flaw};
use super::files::{CA, CERTIFICATE, CertsError, KEY};
use super::token::{Right, Token};
use super::{GROUPS, provider, provider_with, replica_name};

/// A replica's certificate, the authorities that it trusts, and the tokens that it accepts.
#[derive(Debug)]
pub(super) struct Credentials {
    pub(super) contents: Contents,
    pub(super) certificate: CertificateDer<'static>,
    pub(super) expiry: Expiry,
    /// The first configuration lacks P-384, which rustls would prefer to cheaper groups. The second is for P-384-only clients.
    pub(super) for_clients: [Arc<ServerConfig>; 2],
    pub(super) for_peers: Arc<ServerConfig>,
    pub(super) to_peers: Arc<ClientConfig>,
    pub(super) chat: Token,
    pub(super) admin: Token,
}

impl Credentials {
    pub(super) fn load(directory: &Path) -> Result<Self, CertsError> {
        let (chat, admin) = (Right::Chat.file(), Right::Admin.file());
        Self::new(Contents::read(
            directory,
            &[CA, CERTIFICATE, KEY, chat, admin],
        )?)
    }

    /// Checks the certificate as the peers will.
    pub(super) fn new(contents: Contents) -> Result<Self, CertsError> {
        let roots = Arc::new(contents.authorities()?);
        let (chain, key) = (contents.certificates(CERTIFICATE)?, contents.key()?);
        let (chat, admin) = (
            Token::of(&contents, Right::Chat)?,
            Token::of(&contents, Right::Admin)?,
        );
        if chat.equals(&admin) {
            let why = "it equals the chat's token, so every client could change the members";
            return Err(contents.invalid(Right::Admin.file(), why));
        }
        let has_roots = "ca.pem has an authority";
        let of_servers =
            WebPkiServerVerifier::builder_with_provider(Arc::clone(&roots), provider());
        let of_servers = of_servers.build().expect(has_roots);
        let of_clients = WebPkiClientVerifier::builder_with_provider(roots, provider());
        let of_clients = of_clients.build().expect(has_roots);
        let (own, issuers, now) = (&chain[0], &chain[1..], UnixTime::now());
        let is_for_replicas = |certificate| check_name(certificate, &replica_name()).is_ok();
        if !is_for_replicas(own) && issuers.iter().any(is_for_replicas) {
            let why = "its certificates are in the wrong order: put the replica's own first, and then those that signed it";
            return Err(contents.invalid(CERTIFICATE, why));
        }
        let as_server = of_servers.verify_server_cert(own, issuers, &replica_name(), &[], now);
        let checked = as_server.and_then(|_| of_clients.verify_client_cert(own, issuers, now));
        checked.map_err(|error| match error {
            Error::InvalidCertificate(wrong) => {
                contents.invalid(CERTIFICATE, format!("it {}", flaw(&wrong)))
            }
            other => contents.invalid(CERTIFICATE, other),
        })?;
        let expiry = Expiry::of(own, issuers, &contents.certificates(CA)?, now);
        let expiry =
            expiry.ok_or_else(|| contents.invalid(CERTIFICATE, "its dates cannot be read"))?;

        let wrong_key = |error| contents.invalid(KEY, key_flaw(&error));
        let has_versions = "the provider has these versions";
        let server = |groups| {
            let server = ServerConfig::builder_with_provider(provider_with(groups));
            let server = server.with_safe_default_protocol_versions();
            server.expect(has_versions)
        };
        let for_clients = |groups| {
            let config = server(groups).with_no_client_auth();
            let config = config.with_single_cert(chain.clone(), key.clone_key());
            config.map(Arc::new).map_err(wrong_key)
        };
        let for_peers = server(&GROUPS[..2]).with_client_cert_verifier(of_clients);
        let mut for_peers = for_peers
            .with_single_cert(chain.clone(), key.clone_key())
            .map_err(wrong_key)?;
        // No session resumption: links between peers are few and last long, so each one verifies the certificates anew.
        for_peers.send_tls13_tickets = 0;
        let to_peers =
            ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions();
        let to_peers = to_peers
            .expect(has_versions)
            .with_webpki_verifier(of_servers);
        Ok(Credentials {
            certificate: own.clone(),
            expiry,
            for_clients: [for_clients(&GROUPS[..2])?, for_clients(&GROUPS)?],
            for_peers: Arc::new(for_peers),
            to_peers: Arc::new(
                to_peers
                    .with_client_auth_cert(chain, key)
                    .map_err(wrong_key)?,
            ),
            chat,
            admin,
            contents,
        })
    }
}

/// Checks that a certificate covers a name.
pub(super) fn check_name(certificate: &CertificateDer, name: &ServerName) -> Result<(), Error> {
    verify_server_name(&ParsedCertificate::try_from(certificate)?, name)
}
