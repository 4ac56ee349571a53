//! The URL of a replica, as requests and connections need it.

use std::io;
use std::time::{Duration, Instant};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{AUTHORIZATION, HOST, HeaderValue};
use hyper::{Request, Uri};
use percent_encoding::percent_decode_str;
use tokio::time::timeout;
use url::Url;

use super::distance;
use crate::env::{Stream, TcpTransport, Transport};
use crate::tls::ClientCerts;

/// The time limit for opening a connection, without the handshake of TLS. A far server gets [more](distance).
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// Why a URL cannot be used.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub enum UrlError {
    /// The text is not a URL.
    #[error(transparent)]
    Invalid(#[from] url::ParseError),
    /// The URL has a scheme other than `http` and `https`, or no host.
    #[error("it must look like http://HOST:PORT")]
    NotHttp,
    /// The process has no certificates.
    #[error("an https:// address needs --certs DIR")]
    NoCerts,
}

/// A replica's HTTP server.
#[derive(Debug)]
pub struct Server {
    /// Host and port, to connect to.
    address: String,
    /// The header `Host`.
    host: HeaderValue,
    /// The header `Authorization`: the token, or the user and password in the URL.
    authorization: Option<HeaderValue>,
    /// What comes before each path; usually empty.
    prefix: String,
    certs: Option<ClientCerts>,
}

impl Server {
    /// Parses a URL. One with `https` gets the [certificates of this process](ClientCerts::use_in_process).
    ///
    /// # Errors
    /// The URL cannot be used.
    pub fn at(url: &str) -> Result<Self, UrlError> {
        Server::with(url, ClientCerts::of_process().as_ref())
    }

    pub(super) fn with(url: &str, certs: Option<&ClientCerts>) -> Result<Self, UrlError> {
        let url = Url::parse(url)?;
        let certs = match url.scheme() {
            "http" => None,
            "https" => Some(certs.ok_or(UrlError::NoCerts)?.clone()),
            _ => return Err(UrlError::NotHttp),
        };
        let (host, port) = url
            .host_str()
            .zip(url.port_or_known_default())
            .ok_or(UrlError::NotHttp)?;
        let password = (!url.username().is_empty()).then(|| {
            let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
            let password = decoded(url.password().unwrap_or_default());
            let both = BASE64_STANDARD.encode(format!("{}:{password}", decoded(url.username())));
            HeaderValue::try_from(format!("Basic {both}")).expect("Base64 is visible")
        });
        let address = format!("{host}:{port}");
        // The usual port is left out, as in the URL.
        let host = if url.port().is_some() { &address } else { host };
        Ok(Server {
            host: HeaderValue::try_from(host).map_err(|_| UrlError::NotHttp)?,
            authorization: certs.as_ref().map(ClientCerts::authorization).or(password),
            prefix: url.path().trim_end_matches('/').to_owned(),
            address,
            certs,
        })
    }

    /// Returns the server's host and port.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Returns a `GET` request for `path`, which begins with a slash.
    ///
    /// # Panics
    /// The path has characters that a URL cannot have.
    pub fn request(&self, path: &str) -> Request<Full<Bytes>> {
        let mut request = Request::new(Full::default());
        *request.uri_mut() =
            Uri::try_from([&self.prefix, path].concat()).expect("the paths are ours");
        let headers = request.headers_mut();
        headers.insert(HOST, self.host.clone());
        if let Some(authorization) = &self.authorization {
            headers.insert(AUTHORIZATION, authorization.clone());
        }
        request
    }

    /// Opens a connection, and notes the round trip that this takes.
    ///
    /// # Errors
    /// The server takes none in time, or the handshake of TLS fails.
    pub async fn dial(&self) -> io::Result<Box<dyn Stream>> {
        let (host, _) = self.address.rsplit_once(':').expect("it has a port");
        let (began, limit) = (Instant::now(), distance::limit_to(host, CONNECT_TIMEOUT));
        let connected = timeout(limit, TcpTransport.connect(self.address.clone())).await;
        let late = |_| {
            let text = format!("no connection within {} s", limit.as_secs_f64());
            io::Error::new(io::ErrorKind::TimedOut, text)
        };
        let stream = connected.map_err(late)??;
        distance::note(host.to_owned(), began.elapsed(), None);
        match &self.certs {
            Some(certs) => Box::pin(certs.connect(stream)).await,
            None => Ok(stream),
        }
    }
}
