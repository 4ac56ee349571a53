//! The web pages that may use the server.
//!
//! A browser lets any page open a WebSocket or send a POST to any address, and only tells the server the page's origin.
//! So the server must refuse foreign pages, or any page could write to a cluster on its visitor's machine.
//! A page can also point its own name at that machine (DNS rebinding), and then read. Only the header `Host` reveals that.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;

use hyper::Uri;
use hyper::header::{HOST, HeaderMap, ORIGIN};

use super::problem::{self, Failure, quote};
use crate::tls::ReplicaCerts;

/// The scheme, host and port of a web page, as `https://chat.example.org`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    scheme: String,
    host: String,
    port: Option<u16>,
}

/// A text is not an [`Origin`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("an origin has a scheme, a host and perhaps a port, as http://localhost:8000")]
pub struct InvalidOrigin;

impl Origin {
    pub(super) fn host(&self) -> &str {
        &self.host
    }
}

impl FromStr for Origin {
    type Err = InvalidOrigin;

    fn from_str(text: &str) -> Result<Self, InvalidOrigin> {
        let text = text.to_ascii_lowercase();
        let uri: Uri = text.parse().map_err(|_| InvalidOrigin)?;
        let (scheme, host) = uri.scheme_str().zip(uri.host()).ok_or(InvalidOrigin)?;
        let port = uri.port_u16();
        let shown_port = port.map_or_default(|port| format!(":{port}"));
        // Comparing the text with this rebuilt origin refuses a user name, a path, a query and a port that is too high.
        let plain = format!("{scheme}://{host}{shown_port}");
        if text.trim_suffix('/') != plain || host.is_empty() || host.contains('*') {
            return Err(InvalidOrigin);
        }
        Ok(Origin {
            scheme: scheme.to_owned(),
            host: host.to_owned(),
            // Browsers leave the default port out.
            port: port.filter(|port| !matches!((scheme, port), ("http", 80) | ("https", 443))),
        })
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.scheme, self.host)?;
        self.port.map_or(Ok(()), |port| write!(f, ":{port}"))
    }
}

/// Refuses a request from a page that is neither `allowed` nor the server's own. `local` is the server's end of the connection.
/// Most programs other than browsers send no origin.
///
/// ⚠ The header `host` alone proves nothing. A foreign page can point its own name at this machine (DNS rebinding), and then has
/// this name in both headers.
pub(super) fn check(
    headers: &HeaderMap,
    local: SocketAddr,
    allowed: &[Origin],
    certs: Option<&ReplicaCerts>,
) -> Result<(), Failure> {
    let is_accepted = |origin: Origin| {
        allowed.contains(&origin)
            || has_address(&origin, local, certs.is_some())
            || certs.is_some_and(|certs| is_certified_host(&origin, headers, certs))
    };
    for value in headers.get_all(ORIGIN) {
        let text = String::from_utf8_lossy(value.as_bytes());
        if !text.parse().is_ok_and(is_accepted) {
            return Err(Failure::new(
                problem::FOREIGN_ORIGIN,
                format!(
                    "the origin {} is neither this replica's address nor listed in --allow-origin",
                    quote(&text)
                ),
            ));
        }
    }
    Ok(())
}

/// Refuses a request whose `Host` is neither an IP address, a name of `localhost` nor one of `names`. The port does not
/// matter, so that tunnels work. A request of HTTP/1.0 may lack the header, which no browser omits.
pub(super) fn check_host(headers: &HeaderMap, names: &[String]) -> Result<(), Failure> {
    let Some(value) = headers.get(HOST) else {
        return Ok(());
    };
    let text = String::from_utf8_lossy(value.as_bytes());
    // An IPv6 address without a port ends with a bracket.
    let host = match text.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => host,
        _ => &text,
    };
    if host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
        || is_localhost(host)
        || names.iter().any(|name| host.eq_ignore_ascii_case(name))
    {
        return Ok(());
    }
    let advice = match origin_to_allow(&text) {
        Some(origin) => format!(
            "If it is yours or your proxy's, add `--allow-origin {origin}` to each replica's options"
        ),
        None => "Send another header Host, or list this one in --allow-origin".to_owned(),
    };
    Err(Failure::new(
        problem::FOREIGN_HOST,
        format!(
            "the host {} is neither an IP address, localhost nor this replica's advertised name. {advice}",
            quote(host)
        ),
    ))
}

/// Returns an origin that admits this value of `Host`, unless a shell could take a part of it for something else.
fn origin_to_allow(host_and_port: &str) -> Option<Origin> {
    /// The longest name in the DNS, with a port.
    const MAX_BYTES: usize = 260;
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._:".contains(&byte);
    if host_and_port.len() > MAX_BYTES || !host_and_port.bytes().all(is_plain) {
        return None;
    }
    format!("http://{host_and_port}").parse().ok()
}

/// Whether `host` is `localhost` or a name below it. Nobody can register these names (RFC 6761, section 6.3).
fn is_localhost(host: &str) -> bool {
    let mut labels = host.trim_suffix('.').rsplit('.');
    labels
        .next()
        .is_some_and(|last| last.eq_ignore_ascii_case("localhost"))
}

/// Whether `origin` has the address `local`. Some libraries write `http` for a socket with TLS, too.
fn has_address(origin: &Origin, local: SocketAddr, has_tls: bool) -> bool {
    let ip = local.ip().to_canonical();
    let is_own_host = match origin.host.as_str() {
        host if is_localhost(host) => ip.is_loopback(),
        host => host.trim_matches(['[', ']']).parse() == Ok(ip),
    };
    let default_port = match origin.scheme.as_str() {
        "http" => 80,
        "https" if has_tls => 443,
        _ => return false,
    };
    is_own_host && origin.port.unwrap_or(default_port) == local.port()
}

/// Whether the request goes to `origin` itself, by a name in the server's certificate.
fn is_certified_host(origin: &Origin, headers: &HeaderMap, certs: &ReplicaCerts) -> bool {
    let host = headers.get(HOST).and_then(|host| host.to_str().ok());
    // Without a port, `http` means port 80, where another server may listen.
    let scheme = if origin.scheme == "http" && origin.port.is_some() {
        "http"
    } else {
        "https"
    };
    host.is_some_and(|host| format!("{scheme}://{host}").parse().as_ref() == Ok(origin))
        && certs.covers(origin.host.trim_matches(['[', ']']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_origin_are_equal() {
        let origin = |text: &str| text.parse::<Origin>().unwrap();
        assert_eq!(
            origin("HTTPS://Chat.Example:443/"),
            origin("https://chat.example")
        );
        assert_ne!(
            origin("http://chat.example"),
            origin("https://chat.example")
        );
        assert!(has_address(
            &origin("http://[::1]"),
            "[::1]:80".parse().unwrap(),
            false
        ));
        let mapped = "[::ffff:127.0.0.1]:8351".parse().unwrap();
        assert!(has_address(&origin("http://127.0.0.1:8351"), mapped, false));
    }

    #[test]
    fn a_listed_origin_is_accepted_and_its_neighbours_are_not() {
        let allowed = ["https://chat.example".parse().unwrap()];
        let accepts = |origin: &str| {
            let headers = HeaderMap::from_iter([(ORIGIN, origin.parse().unwrap())]);
            check(&headers, "127.0.0.1:8351".parse().unwrap(), &allowed, None).is_ok()
        };
        assert!(accepts("https://chat.example"));
        assert!(!accepts("https://chat.example:8443"));
        assert!(!accepts("https://chat.example.org"));
    }

    #[test]
    fn the_advised_origin_admits_the_refused_host() {
        for (host, advised) in [
            ("replicas", "http://replicas"),
            ("Chat_Pool:80", "http://chat_pool"),
            ("chat.example.:8080", "http://chat.example.:8080"),
        ] {
            let headers = HeaderMap::from_iter([(HOST, host.parse().unwrap())]);
            let refusal = check_host(&headers, &[]).unwrap_err();
            assert!(
                refusal
                    .detail()
                    .contains(&format!("`--allow-origin {advised}`"))
            );
            let origin: Origin = advised.parse().unwrap();
            assert!(check_host(&headers, &[origin.host]).is_ok(), "{host}");
        }
        for host in ["", "a;b", "$(a)", "a,b", "a:99999", &"a".repeat(300)] {
            assert_eq!(origin_to_allow(host), None, "{host}");
        }
    }

    #[test]
    fn patterns_and_urls_are_no_origins() {
        for text in [
            "",
            "*",
            "null",
            "a:80",
            "http://*.a",
            "http://a/b",
            "http://u@a",
            "http://a:99999",
        ] {
            assert_eq!(text.parse::<Origin>(), Err(InvalidOrigin), "{text}");
        }
    }
}
