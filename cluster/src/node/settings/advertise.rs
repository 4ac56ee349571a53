//! The HTTP address that a replica tells other replicas and clients.

use std::net::{IpAddr, SocketAddr};

use hyper::Uri;
use hyper::http::uri::Scheme;

use crate::node::error::OptionsError;

/// The address at which others reach a replica's HTTP server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Advertise {
    /// The URL that the user has given.
    Url(String),
    /// The address on which the server listens. If that means every address of the machine, the host of
    /// the replica's address for peers takes its place.
    Listening(SocketAddr),
}

impl Advertise {
    /// Returns the address for a URL from the user. A URL without a port gets its scheme's default port, because other
    /// replicas dial the URL's host and port as they are written.
    pub(crate) fn given(url: &str) -> Advertise {
        let url = url.trim_end_matches('/');
        let lacks_port = |uri: &Uri| uri.port().is_none() && uri.path() == "/";
        let port = match url.parse().ok().filter(lacks_port) {
            Some(uri) if uri.scheme() == Some(&Scheme::HTTP) => ":80",
            Some(uri) if uri.scheme() == Some(&Scheme::HTTPS) => ":443",
            _ => "",
        };
        Advertise::Url(format!("{url}{port}"))
    }

    /// Returns the URL of a replica whose address for peers is `peer`. A derived URL begins with `scheme`; a given one is kept.
    pub(crate) fn url(&self, scheme: &str, peer: Option<&str>) -> Result<String, OptionsError> {
        let listen = match self {
            Advertise::Url(url) => return Ok(url.clone()),
            Advertise::Listening(listen) if !listen.ip().is_unspecified() => {
                return Ok(format!("{scheme}{listen}"));
            }
            Advertise::Listening(listen) => listen,
        };
        let host = peer.and_then(|peer| Some(peer.rsplit_once(':')?.0));
        let address = host.map(|host| host.trim_matches(['[', ']']).parse::<IpAddr>());
        match (host, address) {
            (Some(_), Some(Ok(address))) if !address.is_unspecified() => Ok(format!(
                "{scheme}{}",
                SocketAddr::new(address, listen.port())
            )),
            (Some(name), Some(Err(_))) => Ok(format!("{scheme}{name}:{}", listen.port())),
            _ => Err(OptionsError::NoUrl {
                listen: *listen,
                peer: peer.map(str::to_owned),
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_is_replaced_by_the_host_of_the_peer_address() {
        for (listen, peer, url) in [
            ("127.0.0.1:8351", "10.0.0.7:9351", "http://127.0.0.1:8351"),
            ("[::1]:8351", "10.0.0.7:9351", "http://[::1]:8351"),
            ("0.0.0.0:8351", "10.0.0.7:9351", "http://10.0.0.7:8351"),
            (
                "0.0.0.0:8351",
                "chat-1.example:9351",
                "http://chat-1.example:8351",
            ),
            ("[::]:8351", "[fd00::7]:9351", "http://[fd00::7]:8351"),
            ("[::]:8351", "fd00::7:9351", "http://[fd00::7]:8351"),
            ("[::]:8351", "10.0.0.7:9351", "http://10.0.0.7:8351"),
        ] {
            let advertised =
                Advertise::Listening(listen.parse().unwrap()).url("http://", Some(peer));
            assert_eq!(advertised.unwrap(), url, "{listen} {peer}");
        }
        let given = Advertise::Url("http://proxy".to_owned());
        assert_eq!(
            given.url("http://", Some("0.0.0.0:1")).unwrap(),
            "http://proxy"
        );
    }

    #[test]
    fn a_url_without_a_port_gets_that_of_its_scheme() {
        for (given, url) in [
            ("http://chat-1", "http://chat-1:80"),
            ("https://chat-1.example/", "https://chat-1.example:443"),
            ("http://[fd00::7]", "http://[fd00::7]:80"),
            ("http://[fd00::7]:8351/", "http://[fd00::7]:8351"),
            ("https://chat-1:443", "https://chat-1:443"),
            ("https://chat-1:80", "https://chat-1:80"),
            ("http://proxy/chat-1", "http://proxy/chat-1"),
        ] {
            assert_eq!(Advertise::given(given), Advertise::Url(url.to_owned()));
        }
    }

    #[test]
    fn a_wildcard_without_a_known_host_is_refused() {
        for peer in [Some("0.0.0.0:9351"), Some("[::]:9351"), None] {
            let advertised =
                Advertise::Listening("0.0.0.0:8351".parse().unwrap()).url("http://", peer);
            let error = advertised.unwrap_err().to_string();
            assert!(error.contains("--advertise-url"), "{error}");
        }
    }
}
