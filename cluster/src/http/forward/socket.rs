//! Opens a WebSocket to the leader, within the budget of descriptors for forwarding.

use std::time::Duration;

use hyper::header::{AUTHORIZATION, HeaderValue};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_tungstenite::tungstenite::Error;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

use super::pool::ConnectError;
use super::{FORWARDED, Forwarder, MARGIN, max_link_wait, no_free_link, unreachable};
use crate::env::Stream;
use crate::http::api::{Problem, TIMEOUT_HEADER};
use crate::http::problem::{Failure, seconds};

pub(in crate::http) type LeaderSocket = WebSocketStream<Box<dyn Stream>>;

impl Forwarder {
    /// Opens a WebSocket to the leader at `url`, whose sends have this deadline. No send has been written yet, so each
    /// failure is a 503.
    pub(in crate::http) async fn open_socket(
        &self,
        url: &str,
        deadline: Duration,
        authorization: Option<HeaderValue>,
        config: WebSocketConfig,
    ) -> Result<LeaderSocket, Failure> {
        let longest_wait = deadline + MARGIN;
        let end = Instant::now() + longest_wait;
        let address = self.address_in(url)?;
        // The transport adds TLS, if the URL has it.
        let mut request = format!("ws://{address}/v1/socket")
            .into_client_request()
            .map_err(|_| unreachable(url, "its address is not a URL"))?;
        let deadline_ms = u64::try_from(deadline.as_millis()).unwrap_or(u64::MAX);
        let headers = request.headers_mut();
        headers.insert(FORWARDED, HeaderValue::from_static("1"));
        headers.insert(TIMEOUT_HEADER, deadline_ms.into());
        if let Some(authorization) = authorization {
            headers.insert(AUTHORIZATION, authorization);
        }

        let leader = self.pool.follow(address);
        let permit = timeout(max_link_wait(deadline), self.pool.make_room(address))
            .await
            .map_err(|_| no_free_link())?;
        let stream = timeout_at(end, self.pool.connect_stream(&leader, permit))
            .await
            .unwrap_or(Err(ConnectError::Timeout))
            .map_err(|error| unreachable(url, &error.to_string()))?;
        let handshake = client_async_with_config(request, stream, Some(config));
        let why = match timeout_at(end, handshake).await {
            Ok(Ok((socket, _))) => return Ok(socket),
            Ok(Err(error)) => describe_failed_handshake(&error),
            Err(_) => format!(
                "it did not accept a WebSocket within {}",
                seconds(longest_wait)
            ),
        };
        Err(unreachable(url, &why))
    }
}

fn describe_failed_handshake(error: &Error) -> String {
    let Error::Http(response) = error else {
        return format!("the WebSocket handshake failed: {error}");
    };
    // The WebSocket crate keeps only the part of the body that arrived with the head.
    let body = response.body().as_deref().unwrap_or_default();
    let why = match serde_json::from_slice::<Problem>(body) {
        Ok(problem) => problem.detail,
        Err(_) => response.status().to_string(),
    };
    format!("it refuses a WebSocket: {why}")
}
