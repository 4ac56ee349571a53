//! The connections of a thread's clients to the replicas.

use std::panic::AssertUnwindSafe;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::Request;
use hyper::http::response;
use telegraft_cluster::client::{ExchangeError, MAX_ANSWER_BYTES, Pool, Server};

use super::socket::Sockets;
use crate::driver::retry::Trouble;

/// HTTP connections and WebSockets. Clones share them. All users must run on the same runtime,
/// because that is where the connections live.
#[derive(Clone, Debug, Default)]
pub struct Connections {
    pub(super) pool: Pool,
    pub(super) sockets: Sockets,
    /// Takes the place of `pool` once it is set. The wrapper keeps this public type `UnwindSafe`.
    reqwest: Arc<AssertUnwindSafe<OnceLock<reqwest::Client>>>,
}

impl Connections {
    /// Sends all further HTTP requests with reqwest.
    pub(super) fn use_reqwest(&self) {
        self.reqwest.get_or_init(|| {
            // ⚠ Each attempt must reach the chosen replica at most once, or the audit would blame
            // the cluster for a duplicate.
            let builder = reqwest::Client::builder()
                .no_proxy()
                .redirect(reqwest::redirect::Policy::none())
                .retry(reqwest::retry::never());
            builder.build().expect("without TLS, nothing can fail")
        });
    }

    /// Opens an HTTP connection for a later request. reqwest cannot do that, so its first requests
    /// connect.
    pub(super) async fn open(&self, server: &Server) {
        if self.reqwest.get().is_none() {
            // Ignore a failure: the first request connects again.
            let _ = self.pool.open(server).await;
        }
    }

    /// Sends a request over HTTP. Returns the head and the whole body of the response.
    pub async fn exchange(
        &self,
        server: &Server,
        request: Request<Full<Bytes>>,
    ) -> Result<(response::Parts, Bytes), Trouble> {
        if let Some(client) = self.reqwest.get() {
            // Boxed, so that reqwest's future does not enlarge the future of every request.
            return Box::pin(with_reqwest(client, server, request)).await;
        }
        self.pool
            .exchange(server, request)
            .await
            .map_err(|error| match error {
                ExchangeError::NotSent(_) => Trouble::Refused,
                _ => Trouble::Reset,
            })
    }
}

async fn with_reqwest(
    client: &reqwest::Client,
    server: &Server,
    request: Request<Full<Bytes>>,
) -> Result<(response::Parts, Bytes), Trouble> {
    let (head, body) = request.into_parts();
    let Ok(body) = body.collect().await;
    let url = format!("http://{}{}", server.address(), head.uri);
    let request = client.request(head.method, url).headers(head.headers);
    let (head, body) = match request.body(body.to_bytes()).send().await {
        Ok(response) => hyper::Response::from(response).into_parts(),
        Err(error) if error.is_connect() => return Err(Trouble::Refused),
        Err(_) => return Err(Trouble::Reset),
    };
    let body = Limited::new(body, MAX_ANSWER_BYTES).collect().await;
    Ok((head, body.map_err(|_| Trouble::Reset)?.to_bytes()))
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn reqwest_sends_each_request_once_and_follows_no_redirect() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let server = Server::at(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
        let serving = tokio::spawn(async move {
            for response in [
                "HTTP/1.1 307 X\r\nlocation: /b\r\nconnection: close\r\n\r\n",
                "",
            ] {
                let (mut stream, _) = listener.accept().await.unwrap();
                let mut request = String::new();
                while !request.ends_with("\r\n\r\n") {
                    request.push(stream.read_u8().await.unwrap().into());
                }
                // Only reqwest adds this header.
                assert!(request.starts_with("GET /a ") && request.contains("accept: */*"));
                stream.write_all(response.as_bytes()).await.unwrap();
            }
        });
        let connections = Connections::default();
        connections.use_reqwest();
        for expected in [Ok(307), Err(Trouble::Reset)] {
            let response = connections.exchange(&server, server.request("/a")).await;
            assert_eq!(response.map(|(head, _)| head.status.as_u16()), expected);
        }
        serving.await.unwrap();
    }
}
