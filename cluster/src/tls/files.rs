//! Makes and writes the files of a directory of certificates.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rand::TryRng;
use rand::rngs::{SysError, SysRng};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use rustls::pki_types::ServerName;
use serde::{Deserialize, Serialize};

use super::{DAY, REPLICA_NAME, Right};

pub(super) const CA: &str = "ca.pem";
pub(super) const CERTIFICATE: &str = "replica.pem";
pub(super) const KEY: &str = "replica.key";

/// A new certificate's validity starts this far in the past, because the clocks of other machines may be behind.
const BACKDATED: Duration = DAY.saturating_mul(7);

/// Why certificates cannot be made or used. No message quotes a secret.
#[derive(Debug, thiserror::Error)]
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
    /// The thread that watches the files cannot start.
    #[error("cannot start a thread that reads renewed certificates: {0}")]
    Thread(io::Error),
}

/// The content of a new directory of certificates. The key of its authority is not kept, so nobody can sign more certificates.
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
    /// For how many days a new certificate is valid, unless the user says otherwise.
    ///
    /// Apple's systems refuse one whose dates are more than 825 days apart (<https://support.apple.com/103769>). The week by
    /// which it is backdated counts, too.
    pub const DEFAULT_DAYS: u16 = 800;

    /// Makes an authority, two tokens, and a certificate for the replicas that covers `hosts` and the loopback
    /// addresses.
    ///
    /// # Errors
    /// A host has no valid name, or the system has no random numbers.
    pub fn generate(hosts: &[String]) -> Result<Self, CertsError> {
        Self::generate_for_days(hosts, Self::DEFAULT_DAYS)
    }

    /// Like [`generate`](Self::generate), but the certificate is valid for `days` days.
    ///
    /// # Errors
    /// As for [`generate`](Self::generate).
    pub fn generate_for_days(hosts: &[String], days: u16) -> Result<Self, CertsError> {
        let is_valid = |host: &&String| ServerName::try_from(host.trim_prefix("*.")).is_ok();
        if let Some(host) = hosts.iter().find(|host| !is_valid(host)) {
            return Err(CertsError::Host(host.clone()));
        }
        let mut names = [REPLICA_NAME, "localhost", "127.0.0.1", "::1"]
            .map(String::from)
            .to_vec();
        names.extend_from_slice(hosts);
        Self::with_names(names, SystemTime::now(), days)
    }

    /// Like [`generate_for_days`](Self::generate_for_days), for exactly these `names`, and as if it were this `time`.
    ///
    /// # Errors
    /// As for [`generate`](Self::generate).
    pub fn with_names(names: Vec<String>, time: SystemTime, days: u16) -> Result<Self, CertsError> {
        let now =
            rcgen::date_time_ymd(1970, 1, 1) + time.duration_since(UNIX_EPOCH).unwrap_or_default();
        let params = |names, subject: &str| {
            let mut params = CertificateParams::new(names)?;
            params.distinguished_name.push(DnType::CommonName, subject);
            (params.not_before, params.not_after) = (now - BACKDATED, now + DAY * u32::from(days));
            Ok::<_, rcgen::Error>(params)
        };
        // The name is random: a certificate from another authority of the same name would seem to have a broken signature.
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
        // The default, P-384, makes a handshake several times as expensive.
        let new_key = || KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256);
        let (authority_key, key) = (new_key()?, new_key()?);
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
                // Remove the files written so far: an incomplete set is useless, and would block the next attempt.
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
