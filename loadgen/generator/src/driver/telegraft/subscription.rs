//! Subscribes to a room or an inbox, with one WebSocket for each subscription.

use std::time::Duration;

use bytes::Bytes;
use futures_util::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use telegraft_formats::workload::Listening;
use tokio_tungstenite::tungstenite::Message;

use super::call::FailedTry;
use super::frame::Response;
use super::routes::{ReplicaIndex, Routes};
use super::socket::{self, Stream};
use crate::driver::Trouble;

/// How long a replica may stay silent.
pub const SILENCE_LIMIT: Duration = Listening::SILENCE_LIMIT;
/// The size of the buffer, in bytes. It is small, because there may be thousands of subscriptions.
const READ_BYTES: usize = 4 << 10;

/// The pages of a room or an inbox. Dropping it closes the socket.
#[derive(Debug)]
pub struct Subscription(Stream);

impl Subscription {
    /// Subscribes at a replica. `request` is an object with `room_id` or `user_id`, and the
    /// parameters of a read.
    pub async fn open(
        routes: &Routes,
        replica: ReplicaIndex,
        mut request: Value,
    ) -> Result<Self, FailedTry> {
        let mut stream = socket::open(routes, replica, READ_BYTES).await?;
        request["id"] = json!(1);
        request["op"] = json!("subscribe");
        let sent = stream.send(Message::text(request.to_string())).await;
        sent.map_err(|_| Trouble::Reset)?;
        Ok(Subscription(stream))
    }

    /// Waits for the next page. No page is lost if this future is dropped.
    ///
    /// # Errors
    /// When the subscription has ended.
    pub async fn page(&mut self) -> Result<Bytes, FailedTry> {
        loop {
            match Response::parse(self.0.next().await)? {
                None => {}
                Some(response) if response.status == 200 => return Ok(response.body),
                Some(response) => {
                    return Err(FailedTry::new(
                        Trouble::Status(response.status),
                        response.body,
                    ));
                }
            }
        }
    }
}
