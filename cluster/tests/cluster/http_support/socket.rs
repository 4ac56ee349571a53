//! The client's end of a WebSocket.

use futures_util::{SinkExt, StreamExt};
use serde_json::Value;
use telegraft_cluster::env::{Stream, Transport};
use telegraft_cluster::http::SimServer;
use tokio::net::{TcpSocket, TcpStream};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{WebSocketStream, client_async};

use super::{Server, soon};

pub(crate) struct Socket<S = TcpStream>(pub(crate) WebSocketStream<S>);

impl Socket {
    pub(crate) async fn open(server: &Server) -> Socket {
        Socket::over(TcpSocket::new_v4().unwrap(), server).await
    }

    /// Opens a socket whose kernel takes little for a client that does not read.
    pub(crate) async fn open_with_small_buffer(server: &Server) -> Socket {
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_recv_buffer_size(128 << 10).unwrap();
        Socket::over(socket, server).await
    }

    async fn over(socket: TcpSocket, server: &Server) -> Socket {
        let stream = socket.connect(server.address).await.unwrap();
        stream.set_nodelay(true).unwrap();
        Socket::shake_hands(&server.address.to_string(), stream).await
    }
}

impl Socket<Box<dyn Stream>> {
    /// Opens a socket in memory, for a test on virtual time.
    pub(crate) async fn open_simulated(server: &SimServer) -> Self {
        let stream = server.connect(String::new()).await.unwrap();
        Socket::shake_hands("localhost", stream).await
    }
}

impl<S: Stream> Socket<S> {
    async fn shake_hands(host: &str, stream: S) -> Self {
        let url = format!("ws://{host}/v1/socket");
        Socket(
            soon("a handshake", client_async(url, stream))
                .await
                .unwrap()
                .0,
        )
    }

    /// Sends all frames with one flush.
    pub(crate) async fn send_all<T: ToString>(&mut self, frames: impl IntoIterator<Item = T>) {
        let sending = async {
            for frame in frames {
                self.0.feed(Message::text(frame.to_string())).await?;
            }
            self.0.flush().await
        };
        soon("the server reads", sending).await.unwrap();
    }

    pub(crate) async fn ask(&mut self, frame: impl ToString) -> Value {
        self.send_all([frame]).await;
        self.receive().await
    }

    pub(crate) async fn receive(&mut self) -> Value {
        let message = self.next().await;
        let text = message.to_text().unwrap();
        serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {message:?}"))
    }

    /// Checks that the next frame closes the socket, and returns its code.
    pub(crate) async fn closed(&mut self) -> u16 {
        match self.next().await {
            Message::Close(Some(frame)) => frame.code.into(),
            other => panic!("the socket is not closed: {other:?}"),
        }
    }

    async fn next(&mut self) -> Message {
        soon("a frame arrives", self.0.next())
            .await
            .unwrap()
            .unwrap()
    }
}

/// Checks that a frame is a problem with this status and type.
#[track_caller]
pub(crate) fn assert_problem(frame: &Value, status: u16, kind: &str) {
    assert_eq!(frame["status"], status, "{frame}");
    assert_eq!(frame["type"], format!("urn:telegraft:problem:{kind}"));
}
