//! TLS and tokens. One directory of files secures a cluster.
//!
//! | file | subject |
//! |---|---|
//! | `files` | makes and writes the files |
//! | `contents` | reads them |
//! | `credentials` | checks one version of a replica's files |
//! | `expiry` | when its certificate expires, and when to warn |
//! | `renewal` | reloads changed files while the replica runs |
//! | `token` | the secrets that clients send |
//! | `replica` | a replica's side: its port for clients, and both ends of its links |
//! | `client` | the side of Telegraft's own clients |
//! | `explain` | the causes of failed handshakes and refused files, in words |
//!
//! Replicas and Telegraft's clients check the one name `replica.telegraft`, so a new address needs no new certificate.

mod client;
mod contents;
mod credentials;
mod expiry;
mod explain;
mod files;
mod renewal;
mod replica;
mod token;

use std::sync::Arc;
use std::time::Duration;

pub use client::ClientCerts;
pub(crate) use explain::explained;
pub use files::{CertFiles, CertsError};
pub use replica::ReplicaCerts;
use rustls::crypto::ring::kx_group::{SECP256R1, SECP384R1, X25519};
use rustls::crypto::{CryptoProvider, SupportedKxGroup};
use rustls::pki_types::ServerName;
pub use token::Right;

/// The name that every replica's certificate has.
const REPLICA_NAME: &str = "replica.telegraft";

/// How long the other side may take for a handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// How often replicas and clients look for renewed files.
const REREAD_INTERVAL: Duration = Duration::from_secs(1);
const DAY: Duration = Duration::from_secs(24 * 3600);

fn replica_name() -> ServerName<'static> {
    ServerName::try_from(REPLICA_NAME).expect("it is a valid name")
}

/// The groups for the key exchange. A client sends a key share for the first. P-384 takes several times as long as the others.
static GROUPS: [&dyn SupportedKxGroup; 3] = [X25519, SECP256R1, SECP384R1];

fn provider() -> Arc<CryptoProvider> {
    provider_with(&GROUPS)
}

#[expect(
    deprecated,
    reason = "ring has no post-quantum key exchange, but the provider that has one takes minutes to build"
)]
fn provider_with(groups: &[&'static dyn SupportedKxGroup]) -> Arc<CryptoProvider> {
    Arc::new(CryptoProvider {
        kx_groups: groups.to_vec(),
        ..rustls::crypto::ring::default_provider()
    })
}
