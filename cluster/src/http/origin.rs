//! The web pages that may open a socket.
//!
//! A browser lets any page open a WebSocket to any address, and only tells the server the page's origin. So the server must
//! refuse foreign pages, or each of them could write to a cluster on the reader's machine.

use std::net::SocketAddr;
use std::str::FromStr;

use hyper::Uri;
use hyper::header::{HeaderMap, ORIGIN};

use super::problem::{self, Failure, shown};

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
#[non_exhaustive]
pub struct InvalidOrigin;

impl FromStr for Origin {
    type Err = InvalidOrigin;

    fn from_str(text: &str) -> Result<Self, InvalidOrigin> {
        let text = text.to_ascii_lowercase();
        let uri: Uri = text.parse().map_err(|_| InvalidOrigin)?;
        let (scheme, host) = uri.scheme_str().zip(uri.host()).ok_or(InvalidOrigin)?;
        let port = uri.port_u16();
        let shown_port = port.map(|port| format!(":{port}")).unwrap_or_default();
        // The comparison refuses a user, a path, a query and a port that is too high.
        let plain = format!("{scheme}://{host}{shown_port}");
        if text.strip_suffix('/').unwrap_or(&text) != plain || host.is_empty() || host.contains('*')
        {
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

/// Refuses a request from a page that is neither `allowed` nor at `local`, the server's end of the connection. Programs
/// other than browsers send no origin.
///
/// ⚠ The header `host` proves nothing. A foreign page can point its own name at this machine (DNS rebinding), and then has
/// this name in both headers.
pub(super) fn check(
    headers: &HeaderMap,
    local: SocketAddr,
    allowed: &[Origin],
) -> Result<(), Failure> {
    for value in headers.get_all(ORIGIN) {
        let text = String::from_utf8_lossy(value.as_bytes());
        let origin = text.parse::<Origin>();
        if !origin.is_ok_and(|origin| allowed.contains(&origin) || is_own(&origin, local)) {
            return Err(Failure::new(
                problem::FOREIGN_ORIGIN,
                format!(
                    "the origin {} is neither this replica's address nor listed in --allow-origin",
                    shown(&text)
                ),
            ));
        }
    }
    Ok(())
}

fn is_own(origin: &Origin, local: SocketAddr) -> bool {
    let ip = local.ip().to_canonical();
    let is_own_host = match origin.host.as_str() {
        "localhost" => ip.is_loopback(),
        host => host.trim_matches(['[', ']']).parse() == Ok(ip),
    };
    is_own_host && origin.scheme == "http" && origin.port.unwrap_or(80) == local.port()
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
        assert!(is_own(&origin("http://[::1]"), "[::1]:80".parse().unwrap()));
        let mapped = "[::ffff:127.0.0.1]:8351".parse().unwrap();
        assert!(is_own(&origin("http://127.0.0.1:8351"), mapped));
    }

    #[test]
    fn a_listed_origin_is_accepted_and_its_neighbours_are_not() {
        let allowed = ["https://chat.example".parse().unwrap()];
        let accepts = |origin: &str| {
            let headers = HeaderMap::from_iter([(ORIGIN, origin.parse().unwrap())]);
            check(&headers, "127.0.0.1:8351".parse().unwrap(), &allowed).is_ok()
        };
        assert!(accepts("https://chat.example"));
        assert!(!accepts("https://chat.example:8443"));
        assert!(!accepts("https://chat.example.org"));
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
