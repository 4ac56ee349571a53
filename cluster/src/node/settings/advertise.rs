//! The HTTP address that a replica tells other replicas and clients.

use std::net::{IpAddr, SocketAddr};

use crate::node::error::OptionsError;

/// The address at which others reach a replica's HTTP server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Advertise {
    /// This URL.
    Url(String),
    /// The address on which the server listens. If that means every address of the machine, the host of
    /// the replica's address for peers takes its place.
    Listening(SocketAddr),
}

impl Advertise {
    /// Returns the URL of a replica whose address for peers is `peer`. It begins with `scheme`, unless it is given.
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
    fn a_wildcard_without_a_known_host_is_refused() {
        for peer in [Some("0.0.0.0:9351"), Some("[::]:9351"), None] {
            let advertised =
                Advertise::Listening("0.0.0.0:8351".parse().unwrap()).url("http://", peer);
            let error = advertised.unwrap_err().to_string();
            assert!(error.contains("--advertise-url"), "{error}");
        }
    }
}
