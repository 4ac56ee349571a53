//! The causes of failed handshakes, in words.

use std::io;

use rustls::{AlertDescription, CertificateError, Error};

use super::REPLICA_NAME;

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
        UnknownIssuer | BadSignature => "is not signed by the authority in ca.pem".to_owned(),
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
        other => format!("is not valid: {other}"),
    }
}
