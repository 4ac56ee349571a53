//! The causes of failed handshakes and refused files, in words.

use std::io;

use rustls::{AlertDescription, CertificateError, Error};

use super::REPLICA_NAME;
use super::files::CERTIFICATE;

/// Replaces an error of TLS by one that names its cause. Such an error has the kind [`io::ErrorKind::InvalidData`].
pub(crate) fn explained(error: io::Error) -> io::Error {
    let inner = error
        .get_ref()
        .and_then(|inner| inner.downcast_ref::<Error>());
    match inner.map(cause) {
        Some(cause) => io::Error::new(io::ErrorKind::InvalidData, format!("TLS: {cause}")),
        None => error,
    }
}

fn cause(error: &Error) -> String {
    match error {
        Error::InvalidCertificate(wrong) => format!("its certificate {}", flaw(wrong)),
        Error::InvalidMessage(_) => {
            "the other side does not speak TLS, so it runs without --certs".to_owned()
        }
        Error::NoCertificatesPresented => "the other side shows no certificate".to_owned(),
        Error::AlertReceived(AlertDescription::CertificateExpired) => {
            "the other side says that this replica's certificate has expired, or is not valid yet"
                .to_owned()
        }
        Error::AlertReceived(AlertDescription::UnknownCA | AlertDescription::DecryptError) => {
            "the other side does not trust this replica's certificate: it has another ca.pem"
                .to_owned()
        }
        other => other.to_string(),
    }
}

/// Says what is wrong with a certificate, as the end of a sentence about it.
pub(super) fn flaw(wrong: &CertificateError) -> String {
    use CertificateError::*;
    match wrong {
        UnknownIssuer | BadSignature => "is not signed by the authority in ca.pem, or an intermediate certificate is missing after it".to_owned(),
        Expired | ExpiredContext { .. } => "has expired, by the clock of this machine".to_owned(),
        NotValidYet | NotValidYetContext { .. } => {
            "is not valid yet, by the clock of this machine".to_owned()
        }
        NotValidForName | NotValidForNameContext { .. } => {
            format!("lacks the name {REPLICA_NAME} among its subject alternative names")
        }
        InvalidPurpose | InvalidPurposeContext { .. } => {
            "lacks one of the extended key usages serverAuth and clientAuth".to_owned()
        }
        UnsupportedSignatureAlgorithmContext { .. }
        | UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "has a signature that Telegraft cannot check, such as ECDSA with SHA-512 or with P-521, or SHA-1: sign it with \
             -sha256, by an authority with a key of P-256, P-384, Ed25519 or RSA"
                .to_owned()
        }
        BadEncoding => "is damaged: copy it again".to_owned(),
        Other(other) => match other.0.downcast_ref() {
            Some(broken) => broken_rule(broken),
            None => format!("is not valid: {other}"),
        },
        other => format!("is not valid: {other}"),
    }
}

/// Like [`flaw`], for the rules of X.509 that rustls has no name for.
fn broken_rule(broken: &webpki::Error) -> String {
    use webpki::Error::*;
    let words = match broken {
        CaUsedAsEndEntity => {
            "is that of an authority (CA:TRUE), as `openssl req -x509` makes by default: add \
             `-addext basicConstraints=critical,CA:FALSE`, or sign another certificate with it"
        }
        UnsupportedCertVersion => {
            "has version 1 of X.509, which cannot hold names and usages: add `-copy_extensions copy` or `-extfile` to \
             `openssl x509 -req`"
        }
        EndEntityUsedAsCa => {
            "is signed by a certificate that is not an authority: give that one basicConstraints=critical,CA:TRUE"
        }
        PathLenConstraintViolated | MaximumPathDepthExceeded => {
            "has more intermediate certificates than are allowed: sign it nearer to the authority"
        }
        NameConstraintViolation => {
            "has a name that its authority may not sign: leave the name out, or widen the authority's name constraints"
        }
        UnsupportedCriticalExtension => {
            "has a critical extension that Telegraft does not know: make it again without that mark"
        }
        rare => return format!("breaks a rule of X.509 ({rare}): make it again"),
    };
    words.to_owned()
}

/// Says why rustls refuses a replica's key.
pub(super) fn key_flaw(error: &Error) -> String {
    match error {
        Error::InconsistentKeys(_) => format!("it is not the key of {CERTIFICATE}"),
        _ => "it is damaged, or of a kind that Telegraft cannot use, such as P-521: make a key of P-256, P-384, Ed25519, or RSA \
              with 2,048 to 4,096 bits"
            .to_owned(),
    }
}
