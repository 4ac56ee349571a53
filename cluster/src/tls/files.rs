//! The files of a directory of certificates.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rand::TryRng;
use rand::rngs::{SysError, SysRng};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use rustls::RootCertStore;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use serde::{Deserialize, Serialize};

use super::{REPLICA_NAME, Right};

pub(super) const CA: &str = "ca.pem";
pub(super) const CERTIFICATE: &str = "replica.pem";
pub(super) const KEY: &str = "replica.key";

/// A new certificate holds from so long ago, because the clocks of other machines may be behind.
const BACKDATED: Duration = Duration::from_secs(7 * 24 * 3600);
/// How long a new certificate holds: ten years.
const LIFETIME: Duration = Duration::from_secs(3653 * 24 * 3600);
/// The most bytes that are read of a file. The list of all public authorities fits.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// Why certificates cannot be made or used. No message quotes a secret.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CertsError {
    /// A file cannot be read.
    #[error(
        "cannot read {}: {source}{}",
        path.display(),
        if source.kind() == io::ErrorKind::NotFound { ". `telegraft certs DIR` makes these files" } else { "" }
    )]
    Read {
        /// The file.
        path: PathBuf,
        /// The system's answer.
        source: io::Error,
    },
    /// A file cannot be written.
    #[error("cannot write {}: {source}", path.display())]
    Write {
        /// The file.
        path: PathBuf,
        /// The system's answer.
        source: io::Error,
    },
    /// New files would replace those of a cluster.
    #[error("{} exists, and a cluster may need it: name another directory", .0.display())]
    Exists(PathBuf),
    /// A file has the wrong content.
    #[error("{} cannot be used: {why}", path.display())]
    Invalid {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        why: String,
    },
    /// A certificate cannot have this name.
    #[error("{0:?} is neither a host name nor an IP address: write it without a scheme and a port")]
    Host(String),
    /// A key or a certificate cannot be made.
    #[error("cannot make a certificate: {0}")]
    Make(#[from] rcgen::Error),
    /// The system has no random numbers.
    #[error("the system gives no random numbers: {0}")]
    Random(#[from] SysError),
}

/// The content of a new directory of certificates. The key of its authority is not kept, so nobody can sign another one.
#[derive(Clone, Serialize, Deserialize)]
pub struct CertFiles {
    ca: String,
    certificate: String,
    key: String,
    token: String,
    admin_token: String,
}

impl std::fmt::Debug for CertFiles {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CertFiles").finish_non_exhaustive()
    }
}

impl CertFiles {
    /// Makes an authority, two tokens, and a certificate for the replicas. That covers `hosts` and the loopback addresses.
    ///
    /// # Errors
    /// A host has no valid name, or the system has no random numbers.
    pub fn generate(hosts: &[String]) -> Result<Self, CertsError> {
        let is_valid =
            |host: &&String| ServerName::try_from(host.strip_prefix("*.").unwrap_or(host)).is_ok();
        if let Some(host) = hosts.iter().find(|host| !is_valid(host)) {
            return Err(CertsError::Host(host.clone()));
        }
        let mut names = [REPLICA_NAME, "localhost", "127.0.0.1", "::1"]
            .map(String::from)
            .to_vec();
        names.extend_from_slice(hosts);
        Self::with_names(names, SystemTime::now())
    }

    /// Like [`generate`](Self::generate), for exactly these `names`, and as if it were this `time`.
    ///
    /// # Errors
    /// As for [`generate`](Self::generate).
    pub fn with_names(names: Vec<String>, time: SystemTime) -> Result<Self, CertsError> {
        let now =
            rcgen::date_time_ymd(1970, 1, 1) + time.duration_since(UNIX_EPOCH).unwrap_or_default();
        let params = |names, subject: &str| {
            let mut params = CertificateParams::new(names)?;
            params.distinguished_name.push(DnType::CommonName, subject);
            (params.not_before, params.not_after) = (now - BACKDATED, now + LIFETIME);
            Ok::<_, rcgen::Error>(params)
        };
        // With equal names, a foreign authority would look like a broken signature.
        let mut authority = params(Vec::new(), &format!("Telegraft CA {}", &secret()?[..8]))?;
        authority.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        authority.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let mut replica = params(names, REPLICA_NAME)?;
        replica.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        replica.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        replica.use_authority_key_identifier_extension = true;
        let (authority_key, key) = (KeyPair::generate()?, KeyPair::generate()?);
        Ok(CertFiles {
            ca: authority.self_signed(&authority_key)?.pem(),
            certificate: replica
                .signed_by(&key, &Issuer::new(authority, authority_key))?
                .pem(),
            key: key.serialize_pem(),
            token: secret()? + "\n",
            admin_token: secret()? + "\n",
        })
    }

    /// Writes the files into `directory`, and returns their paths. Only their owner can read the secrets.
    ///
    /// # Errors
    /// One of the files exists, or cannot be written.
    pub fn write(&self, directory: &Path) -> Result<Vec<PathBuf>, CertsError> {
        let files = [
            (CA, &self.ca, 0o644),
            (CERTIFICATE, &self.certificate, 0o644),
            (KEY, &self.key, 0o600),
            (Right::Chat.file(), &self.token, 0o600),
            (Right::Admin.file(), &self.admin_token, 0o600),
        ];
        let paths = files.map(|(name, ..)| directory.join(name));
        if let Some(path) = paths.iter().find(|path| fs::symlink_metadata(path).is_ok()) {
            return Err(CertsError::Exists(path.clone()));
        }
        let failed = |path: &Path, source| CertsError::Write {
            path: path.to_owned(),
            source,
        };
        let made = fs::create_dir_all(directory);
        made.map_err(|error| failed(directory, error))?;
        for (nth, (path, (_, text, mode))) in paths.iter().zip(files).enumerate() {
            let file = File::options()
                .write(true)
                .create_new(true)
                .mode(mode)
                .open(path);
            let ours = nth + usize::from(file.is_ok());
            if let Err(error) = file.and_then(|mut file| {
                file.write_all(text.as_bytes())
                    .and_then(|()| file.sync_all())
            }) {
                // A part of the files is of no use, and would be in the way of the next try.
                paths[..ours]
                    .iter()
                    .for_each(|path| drop(fs::remove_file(path)));
                return Err(failed(path, error));
            }
        }
        Ok(paths.into())
    }
}

/// Returns 256 random bits as hexadecimal digits.
fn secret() -> Result<String, SysError> {
    let mut bytes = [0; 32];
    SysRng.try_fill_bytes(&mut bytes)?;
    Ok(bytes.iter().map(|byte| format!("{byte:02x}")).collect())
}

/// Returns the error for a file with the wrong content.
pub(super) fn invalid(directory: &Path, name: &str, why: impl ToString) -> CertsError {
    CertsError::Invalid {
        path: directory.join(name),
        why: why.to_string(),
    }
}

/// Reads a file, without the byte order mark that some editors add.
pub(super) fn read(directory: &Path, name: &str) -> Result<Vec<u8>, CertsError> {
    let path = directory.join(name);
    let mut bytes = Vec::new();
    let read = File::open(&path).and_then(|file| file.take(MAX_FILE_BYTES).read_to_end(&mut bytes));
    read.map_err(|source| CertsError::Read { path, source })?;
    Ok(bytes
        .strip_prefix(b"\xef\xbb\xbf")
        .unwrap_or(&bytes)
        .to_vec())
}

/// Reads at least one certificate.
pub(super) fn certificates(
    directory: &Path,
    name: &str,
) -> Result<Vec<CertificateDer<'static>>, CertsError> {
    let found: Result<Vec<_>, _> =
        CertificateDer::pem_slice_iter(&read(directory, name)?).collect();
    let found = found.ok().filter(|found| !found.is_empty());
    found.ok_or_else(|| {
        invalid(
            directory,
            name,
            "it has no whole certificate in the PEM format",
        )
    })
}

pub(super) fn authorities(directory: &Path) -> Result<RootCertStore, CertsError> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(directory, CA)? {
        roots
            .add(certificate)
            .map_err(|error| invalid(directory, CA, error))?;
    }
    Ok(roots)
}

pub(super) fn key(directory: &Path) -> Result<PrivateKeyDer<'static>, CertsError> {
    let why = "it has no private key in the PEM format, or the key has a password";
    PrivateKeyDer::from_pem_slice(&read(directory, KEY)?).map_err(|_| invalid(directory, KEY, why))
}
