//! The WebSocket of a client: receives frames, turns answers into frames, and closes.

use std::io::ErrorKind;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::{FutureExt, SinkExt, StreamExt};
use hyper::StatusCode;
use hyper::body::Body;
use tokio::io::{AsyncWriteExt, copy, sink};
use tokio::time::timeout;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::frame::Frame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{CloseCode, Data, OpCode};
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message};

use super::metered::Metered;
use super::request::RequestId;
use crate::http::api::MessageSent;
use crate::http::limits::MAX_BODY_BYTES;
use crate::http::outgoing::Outgoing;
use crate::http::reply::{CLUSTER, Reply, SMALL, put_json};

/// How much to read at once, in bytes. Each socket has a buffer of this size, also an idle one.
const READ_BYTES: usize = 4 << 10;
/// How many bytes of answers may gather before they are written. The buffer grows only as far as it is used.
const WRITE_BYTES: usize = 32 << 10;
/// The most unwritten bytes. Answers wait outside the buffer, so only a client that pings and never reads hits this limit.
const MAX_UNWRITTEN_BYTES: usize = 256 << 10;
/// How long the other end may take to close its side of the connection.
pub(super) const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Why a socket ends. The client gets the text with the closing frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Ending {
    #[error("the connection has ended")]
    Gone,
    #[error("this replica is stopping")]
    Stopping,
    #[error("a time limit has passed")]
    TimedOut,
    #[error("a frame is longer than {MAX_BODY_BYTES} bytes")]
    TooLong,
    #[error("too many sockets send long frames")]
    OutOfMemory,
    #[error("a text frame is not UTF-8")]
    NotUtf8,
    #[error("a frame breaks the WebSocket protocol")]
    Protocol,
    #[error("the rest of a page cannot be read")]
    BrokenOff,
    #[error("the token is missing or wrong")]
    NoToken,
    #[error("some unanswered sends have failed: retry them with their keys")]
    UnreportedFailure,
}

impl Ending {
    fn frame(self) -> CloseFrame {
        let code = match self {
            Ending::Gone | Ending::Stopping | Ending::TimedOut => CloseCode::Away,
            Ending::TooLong => CloseCode::Size,
            Ending::OutOfMemory => CloseCode::Again,
            Ending::NotUtf8 => CloseCode::Invalid,
            Ending::Protocol => CloseCode::Protocol,
            Ending::BrokenOff | Ending::UnreportedFailure => CloseCode::Error,
            Ending::NoToken => CloseCode::Policy,
        };
        let reason = self.to_string().into();
        CloseFrame { code, reason }
    }
}

impl From<Error> for Ending {
    fn from(error: Error) -> Self {
        match error {
            Error::Capacity(_) => Ending::TooLong,
            Error::Io(error) if error.kind() == ErrorKind::OutOfMemory => Ending::OutOfMemory,
            Error::Utf8(_) => Ending::NotUtf8,
            Error::Protocol(_) => Ending::Protocol,
            _ => Ending::Gone,
        }
    }
}

pub(super) struct Wire {
    stream: WebSocketStream<Metered>,
    /// The rest of a long answer. ⚠ The protocol allows no other answer between its fragments.
    rest: Option<Outgoing>,
    /// The text of the last answer to a send, and its frame. The WebSocket crate copies a frame at once, so each answer
    /// reuses these buffers.
    text: Vec<u8>,
    frame: BytesMut,
    /// The bytes of all answers so far.
    pub(super) written_bytes: usize,
    /// Whether the last write had to wait for the client.
    pub(super) is_blocked: bool,
    /// Whether the client has sent a closing frame. ⚠ The WebSocket crate's next flush echoes its
    /// code, which tells the client that its unanswered sends have succeeded.
    is_echo_queued: bool,
}

impl Wire {
    pub(super) async fn new(stream: Metered) -> Self {
        let config = WebSocketConfig::default()
            .read_buffer_size(READ_BYTES)
            .write_buffer_size(WRITE_BYTES)
            .max_write_buffer_size(MAX_UNWRITTEN_BYTES)
            .max_frame_size(Some(MAX_BODY_BYTES))
            .max_message_size(Some(MAX_BODY_BYTES));
        // After `from_partially_read`, the WebSocket crate would replace a buffer that open sends still use by one that
        // fits a single frame. Each frame would then take a system call.
        let stream = WebSocketStream::from_raw_socket(stream, Role::Server, Some(config));
        Wire {
            stream: stream.await,
            rest: None,
            text: Vec::new(),
            frame: BytesMut::new(),
            written_bytes: 0,
            is_blocked: false,
            is_echo_queued: false,
        }
    }

    /// Receives a frame. The WebSocket crate answers pings by itself.
    pub(super) fn poll_receive(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Result<Message, Ending>> {
        let message = ready!(self.stream.poll_next_unpin(context)).ok_or(Ending::Gone)??;
        match &message {
            Message::Close(_) => {
                self.is_echo_queued = true;
                return Poll::Ready(Err(Ending::Gone));
            }
            Message::Ping(payload) | Message::Pong(payload) => {
                self.stream.get_mut().control_completed(payload.len())
            }
            _ => self.stream.get_mut().frame_completed(),
        }
        Poll::Ready(Ok(message))
    }

    /// Waits until the next answer may begin. Once [`Wire::written_bytes`] has reached `until`, it is pending and wakes no task.
    pub(super) fn poll_ready(
        &mut self,
        context: &mut Context<'_>,
        until: usize,
    ) -> Poll<Result<(), Ending>> {
        loop {
            if self.written_bytes >= until {
                return Poll::Pending;
            }
            ready!(self.stream.poll_ready_unpin(context))?;
            let Some(rest) = &mut self.rest else {
                return Poll::Ready(Ok(()));
            };
            let frame = ready!(Pin::new(&mut *rest).poll_frame(context));
            let frame = frame.transpose().map_err(|_| Ending::BrokenOff)?;
            let bytes = frame.and_then(|frame| frame.into_data().ok());
            self.rest.take_if(|rest| rest.is_end_stream());
            self.put(bytes.unwrap_or_default(), Data::Continue)?;
        }
    }

    /// Begins an answer: the JSON object of `reply`, with further fields at its front.
    pub(super) fn begin(
        &mut self,
        id: Option<&RequestId>,
        leader: Option<&str>,
        reply: Reply,
    ) -> Result<(), Ending> {
        let status = reply.status();
        let (head, mut body) = reply.into_parts();
        let first = body.next_frame();
        let mut bytes = Vec::with_capacity(SMALL + first.len());
        let fields = first.strip_prefix(b"{");
        // A problem document has its status already.
        let status = Some(status).filter(|status| status.is_success() || fields.is_none());
        put_head(&mut bytes, id, status, leader);
        if let Some(cluster) = head.headers.get(CLUSTER) {
            bytes.extend_from_slice(b",\"cluster_id\":");
            put_json(&mut bytes, &String::from_utf8_lossy(cluster.as_bytes()));
        }
        if let Some(fields) = fields {
            bytes.push(b',');
            bytes.extend_from_slice(fields);
            self.rest = (!body.is_end_stream()).then_some(body);
        } else {
            bytes.push(b'}');
        }
        self.put(bytes.into(), Data::Text)
    }

    /// Writes the answer to a send that has succeeded.
    pub(super) fn put_sent(
        &mut self,
        id: Option<&RequestId>,
        leader: Option<&str>,
        sent: &MessageSent,
    ) -> Result<(), Ending> {
        self.text.clear();
        put_head(&mut self.text, id, Some(StatusCode::CREATED), leader);
        let opening_brace = self.text.len();
        put_json(&mut self.text, sent);
        self.text[opening_brace] = b',';
        self.frame.extend_from_slice(&self.text);
        let bytes = self.frame.split().freeze();
        self.put(bytes, Data::Text)
    }

    fn put(&mut self, bytes: Bytes, kind: Data) -> Result<(), Ending> {
        self.written_bytes += bytes.len();
        let frame = Frame::message(bytes, OpCode::Data(kind), self.rest.is_none());
        Ok(self.stream.start_send_unpin(Message::Frame(frame))?)
    }

    /// Writes the buffer, as far as the client takes it.
    pub(super) fn flush(&mut self, context: &mut Context<'_>) -> Result<(), Ending> {
        self.is_blocked = self.stream.poll_flush_unpin(context)?.is_pending();
        Ok(())
    }

    /// Whether a long answer has begun and is not complete.
    pub(super) fn has_rest(&self) -> bool {
        self.rest.is_some()
    }

    /// Gives up the rest of a long answer. Only the closing frame may follow.
    pub(super) fn drop_rest(&mut self) {
        self.rest = None;
    }

    /// Sends the closing frame, and waits for the client to close the connection.
    pub(super) async fn close(&mut self, ending: Ending) {
        let closing = async {
            if self.is_echo_queued && ending == Ending::UnreportedFailure {
                let _ = self.replace_echo(ending).await;
            } else {
                // This fails if the client has closed first. The flush then sends the echo.
                let _ = self.stream.close(Some(ending.frame())).await;
                let _ = self.stream.flush().await;
            }
            // Closing a socket with unread bytes resets the connection, and the client may lose the last answers.
            let stream = &mut self.stream.get_mut().stream;
            stream.shutdown().await?;
            copy(stream, &mut sink()).await
        };
        let _ = timeout(CLOSE_TIMEOUT, closing).await;
    }

    /// Writes a closing frame past the WebSocket crate. If the crate may have written half a frame,
    /// the connection ends without one, which the client sees as an abnormal closure.
    async fn replace_echo(&mut self, ending: Ending) -> Result<(), Error> {
        if !self.is_blocked {
            let mut bytes = Vec::new();
            Frame::close(Some(ending.frame())).format(&mut bytes)?;
            self.stream.get_mut().write_all(&bytes).await?;
        }
        Ok(())
    }
}

/// Begins the JSON object of an answer with the fields that only a socket has.
fn put_head(
    bytes: &mut Vec<u8>,
    id: Option<&RequestId>,
    status: Option<StatusCode>,
    leader: Option<&str>,
) {
    bytes.extend_from_slice(b"{\"id\":");
    put_json(bytes, &id);
    if let Some(status) = status {
        bytes.extend_from_slice(b",\"status\":");
        bytes.extend_from_slice(status.as_str().as_bytes());
    }
    if let Some(leader) = leader {
        bytes.extend_from_slice(b",\"leader\":");
        put_json(bytes, &leader);
    }
}

impl Drop for Wire {
    /// The server aborts the task of a connection that has timed out. Tells the client, if that is possible without waiting.
    fn drop(&mut self) {
        if self.is_echo_queued {
            return;
        }
        let _ = self
            .stream
            .close(Some(Ending::TimedOut.frame()))
            .now_or_never();
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use tokio::net::{TcpListener, TcpStream};

    use super::*;
    use crate::http::memory::Memory;

    #[tokio::test]
    async fn a_long_frame_needs_room_and_many_pongs_do_not() {
        let memory = Memory::new(1, "full");
        let _all = memory.take(1).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap())
            .await
            .unwrap();
        let (server, _) = listener.accept().await.unwrap();
        let mut wire = Wire::new(Metered::new(Box::new(server), Bytes::new(), memory)).await;
        let pongs = vec![Message::Pong(vec![0; 100].into()); 2000];
        let texts = [64 << 10, 128 << 10].map(|length| Message::text("x".repeat(length)));
        let frames = [&pongs[..], &texts].concat();
        tokio::spawn(async move {
            let mut client = WebSocketStream::from_raw_socket(client, Role::Client, None).await;
            for frame in frames {
                client.send(frame).await?;
            }
            Ok::<(), Error>(())
        });
        for frame in pongs.iter().chain(&texts[..1]) {
            let received = poll_fn(|context| wire.poll_receive(context)).await;
            assert_eq!(received.as_ref(), Ok(frame));
        }
        let refused = poll_fn(|context| wire.poll_receive(context)).await;
        assert_eq!(refused.err(), Some(Ending::OutOfMemory));
    }
}
