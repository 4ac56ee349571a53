//! Access control for the server. With certificates, a client needs TLS and a token.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use hyper::Uri;
use hyper::header::{AUTHORIZATION, HeaderMap, HeaderValue};
use tokio::io::{AsyncWriteExt, copy, sink};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::io::refusal;
use super::origin::{self, Origin};
use super::problem::{self, Failure};
use super::route::Route;
use crate::env::{DescriptorPermit, Stream};
use crate::tls::{ReplicaCerts, Right};

/// The first byte that a client of TLS sends (RFC 8446, section 5.1).
const HANDSHAKE_RECORD: u8 = 22;
/// How long a client without TLS may take to read its refusal.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(1);

/// Who may use a server. By default, every program may.
#[derive(Clone, Debug, Default)]
pub struct Access {
    /// The web pages that may open a socket or change something, besides those at the server's own address.
    pub origins: Vec<Origin>,
    /// If certificates are set, the server speaks only TLS and asks for a token.
    pub certs: Option<ReplicaCerts>,
}

/// Checks connections and requests. Without certificates, it refuses only foreign web pages.
#[derive(Debug, Default)]
pub(super) struct Guard {
    access: Access,
    /// The names that the header `Host` may have, besides IP addresses and `localhost`; none if it may have any.
    host_names: Option<Vec<String>>,
}

impl Guard {
    /// Guards a server that listens on `listening`, and tells clients the URL `advertised`.
    pub(super) fn new(mut access: Access, listening: IpAddr, advertised: Option<&str>) -> Self {
        // A foreign page has no token. A server beyond loopback is open to everybody, under names that it cannot know.
        let checks_host = access.certs.is_none() && listening.to_canonical().is_loopback();
        // A URL with a path is no origin, but it has a host.
        let uri = advertised.and_then(|url| url.parse::<Uri>().ok());
        let names = access
            .origins
            .iter()
            .map(Origin::host)
            .chain(uri.as_ref().and_then(Uri::host));
        let host_names = checks_host.then(|| names.map(str::to_owned).collect());
        access
            .origins
            .extend(advertised.and_then(|url| url.parse().ok()));
        Guard { access, host_names }
    }

    pub(super) fn is_on(&self) -> bool {
        self.certs().is_some()
    }

    pub(super) fn certs(&self) -> Option<&ReplicaCerts> {
        self.access.certs.as_ref()
    }

    /// Makes the TLS handshake on a new connection. A client of plain HTTP learns why it is refused.
    pub(super) async fn secure(
        &self,
        mut stream: TcpStream,
        permit: DescriptorPermit,
    ) -> io::Result<Box<dyn Stream>> {
        let Some(certs) = self.certs() else {
            return Ok(permit.attach(stream));
        };
        let mut first = [0];
        if stream.peek(&mut first).await? == 1 && first == [HANDSHAKE_RECORD] {
            return certs.accept_client(permit.attach(stream)).await;
        }
        let detail = "this replica speaks only TLS: use https://, or --certs with telegraft";
        let answer = refusal(&Failure::new(problem::TLS_REQUIRED, detail), None);
        let refusing = async {
            stream.write_all(&answer).await?;
            stream.shutdown().await?;
            // Closing a socket with unread bytes resets the connection, and the client may lose the answer.
            copy(&mut stream, &mut sink()).await
        };
        timeout(REFUSAL_TIMEOUT, refusing).await??;
        Err(io::Error::other("the client does not speak TLS"))
    }

    /// Refuses a request whose `Host` is foreign.
    pub(super) fn check_host(&self, headers: &HeaderMap) -> Result<(), Failure> {
        match &self.host_names {
            Some(names) => origin::check_host(headers, names),
            None => Ok(()),
        }
    }

    /// Refuses a request whose origin or token does not allow its route. `local` is the server's end of the connection.
    pub(super) fn check(
        &self,
        route: Route,
        headers: &HeaderMap,
        local: SocketAddr,
    ) -> Result<(), Failure> {
        // Without CORS headers, a browser lets no page read from another origin.
        if matches!(route, Route::Write(_) | Route::Change(_) | Route::Socket) {
            origin::check(headers, local, &self.access.origins, self.certs())?;
        }
        if !self.is_on() {
            return Ok(());
        }
        let (needed, given) = match (route, headers.get(AUTHORIZATION)) {
            // A browser cannot set this header on a WebSocket, so the socket's first frame carries the token.
            (Route::Healthz | Route::Readyz, _) | (Route::Socket, None) => return Ok(()),
            (_, None) => {
                return Err(no_token(
                    "the header `Authorization: Bearer TOKEN` is missing",
                ));
            }
            (Route::Change(_), Some(given)) => (Right::Admin, given),
            (_, Some(given)) => (Right::Chat, given),
        };
        let scheme = b"bearer ";
        let token = given.as_bytes().split_at_checked(scheme.len());
        let token = token.filter(|(given, _)| given.eq_ignore_ascii_case(scheme));
        let (_, token) =
            token.ok_or_else(|| no_token("the header Authorization does not begin with Bearer"))?;
        if self.right_of(token.trim_ascii())? < needed {
            let detail = "this is the chat's token, and changes of the members or the leader need admin-token";
            return Err(Failure::new(problem::ADMIN_ONLY, detail));
        }
        Ok(())
    }

    /// Returns what a token allows.
    pub(super) fn right_of(&self, token: &[u8]) -> Result<Right, Failure> {
        let right = self
            .certs()
            .map_or(Some(Right::Admin), |certs| certs.right_of(token));
        right.ok_or_else(|| {
            no_token("the token is neither this cluster's token nor its admin-token")
        })
    }

    /// The header `Authorization` with which a send from a socket is forwarded. Every token allows a send.
    pub(super) fn for_sends(&self) -> Option<HeaderValue> {
        self.certs().map(ReplicaCerts::chat_authorization)
    }
}

pub(super) fn no_token(detail: &'static str) -> Failure {
    Failure::new(problem::UNAUTHORIZED, detail)
}

#[cfg(test)]
mod tests {
    use hyper::header::HOST;

    use super::*;

    fn accepts(listening: &str, host: &str) -> bool {
        let access = Access {
            origins: vec!["https://proxy.example".parse().unwrap()],
            certs: None,
        };
        let local: SocketAddr = listening.parse().unwrap();
        let guard = Guard::new(access, local.ip(), Some("http://Own.example:80/chat"));
        let headers = HeaderMap::from_iter([(HOST, host.parse().unwrap())]);
        guard.check_host(&headers).is_ok()
    }

    #[test]
    fn a_server_on_loopback_accepts_only_addresses_and_its_own_names() {
        for listening in ["127.0.0.1:8351", "[::1]:8351", "[::ffff:127.0.0.1]:8351"] {
            for own in [
                "127.0.0.1:8351",
                "192.0.2.1",
                "[::1]",
                "[::1]:1",
                "LocalHost:9",
                "localhost.",
                "chat.localhost:8351",
                "a.b.LOCALHOST.",
                "own.example:8351",
                "proxy.example",
            ] {
                assert!(accepts(listening, own), "{own}");
            }
            for foreign in [
                "",
                "other.example:8351",
                "localhost.example",
                "notlocalhost",
                "localhost..",
                "127.0.0.1.example",
                "a.proxy.example",
            ] {
                assert!(!accepts(listening, foreign), "{foreign}");
            }
        }
    }

    #[test]
    fn a_server_beyond_loopback_accepts_every_host() {
        assert!(accepts("0.0.0.0:8351", "other.example"));
    }
}
