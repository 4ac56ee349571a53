//! Reads when a replica's certificate expires, and decides when to warn about that.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rustls::pki_types::{CertificateDer, UnixTime};
use webpki::{EndEntityCert, KeyUsage, anchor_from_trusted_cert};
use yasna::tags::TAG_UTCTIME;

use super::{DAY, provider};

/// A replica warns at most this long before a certificate expires.
const LONGEST_NOTICE: Duration = DAY.saturating_mul(30);
/// The last second of the year 9999. No later date can be printed.
const LAST_SECOND: i64 = 253_402_300_799;
/// The first byte of a certificate's version, which version 1 leaves out (RFC 5280, section 4.1).
const VERSION_TAG: u8 = 0xa0;

/// The first expiry among a certificate and those that have signed it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Expiry {
    /// The certificate that expires, as the subject of a sentence.
    subject: &'static str,
    pub(super) time: SystemTime,
    /// How long before the expiry the replica begins to warn.
    notice: Duration,
}

impl Expiry {
    /// Finds the first expiry on the path from `own` to an authority. Certificates outside this path are ignored.
    pub(super) fn of(
        own: &CertificateDer,
        issuers: &[CertificateDer],
        authorities: &[CertificateDer],
        now: UnixTime,
    ) -> Option<Expiry> {
        let anchors = authorities.iter().map(anchor_from_trusted_cert);
        let anchors = anchors.collect::<Result<Vec<_>, _>>().ok()?;
        let parsed = EndEntityCert::try_from(own).ok()?;
        let algorithms = provider().signature_verification_algorithms.all;
        let usage = KeyUsage::server_auth();
        let path = parsed.verify_for_usage(algorithms, &anchors, issuers, now, usage, None, None);
        let path = path.ok()?;
        // rustls ignores the dates of an authority, but curl does not. An authority that has kept its key may be listed twice.
        let authority = (authorities.iter().zip(&anchors))
            .filter(|(_, anchor)| *anchor == path.anchor())
            .filter_map(|(it, _)| Expiry::read("the authority in ca.pem", it))
            .max_by_key(|expiry| expiry.time);
        let intermediates = path
            .intermediate_certificates()
            .filter_map(|it| Expiry::read("an intermediate certificate in replica.pem", &it.der()));
        let all = [Expiry::read("the certificate in replica.pem", own)?];
        let all = all.into_iter().chain(intermediates).chain(authority);
        all.min_by_key(|expiry| expiry.time)
    }

    fn read(subject: &'static str, certificate: &[u8]) -> Option<Expiry> {
        let signed = fields(fields(certificate)?.first()?)?;
        let has_version = signed.first()?.first() == Some(&VERSION_TAG);
        // The serial number, the algorithm and the issuer come before the dates.
        let dates = fields(signed.get(3 + usize::from(has_version))?)?;
        let (start, end) = (date(dates.first()?)?, date(dates.get(1)?)?);
        Some(Expiry::new(subject, start, end))
    }

    fn new(subject: &'static str, start: SystemTime, end: SystemTime) -> Expiry {
        // cert-manager renews when a third of the lifetime is left. A replica warns only if that has failed.
        let lifetime = end.duration_since(start).unwrap_or_default();
        Expiry {
            subject,
            time: end,
            notice: (lifetime / 4).min(LONGEST_NOTICE),
        }
    }

    /// Returns a warning if the expiry is near or past. The text changes only at the moment of the expiry.
    pub(super) fn warning(&self, now: SystemTime) -> Option<String> {
        let (subject, date) = (self.subject, httpdate::fmt_http_date(self.time));
        match self.time.duration_since(now) {
            Ok(left) if left > self.notice => None,
            Ok(_) => Some(format!("{subject} expires on {date}: renew it")),
            Err(_) => Some(format!(
                "{subject} expired on {date}, so clients may refuse it: renew it"
            )),
        }
    }
}

/// Splits a sequence in DER.
fn fields(der: &[u8]) -> Option<Vec<Vec<u8>>> {
    yasna::parse_der(der, |all| all.collect_sequence_of(|field| field.read_der())).ok()
}

fn date(der: &[u8]) -> Option<SystemTime> {
    let date = yasna::parse_der(der, |date| match date.lookahead_tag()? {
        TAG_UTCTIME => Ok(*date.read_utctime()?.datetime()),
        _ => Ok(*date.read_generalized_time()?.datetime()),
    });
    let seconds = date.ok()?.unix_timestamp().clamp(0, LAST_SECOND);
    Some(UNIX_EPOCH + Duration::from_secs(seconds.unsigned_abs()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_warning_begins_a_month_ahead_or_in_the_last_quarter() {
        let day = |number: u32| UNIX_EPOCH + DAY * number;
        for (last, quiet) in [(800, 769), (90, 67), (8, 5)] {
            let expiry = Expiry::new("it", day(0), day(last));
            assert_eq!(expiry.warning(day(quiet)), None);
            let warning = |number| expiry.warning(day(number)).unwrap();
            assert!(warning(quiet + 1).starts_with("it expires on"));
            assert!(warning(last + 1).starts_with("it expired on"));
        }
    }
}
