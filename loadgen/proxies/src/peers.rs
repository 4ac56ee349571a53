//! Test code that acts as the replicas at both ends of a proxy.

use std::future::Future;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use bytes::BytesMut;
use telegraft_cluster::node::wire::{self, Frame, Hello, MemberRole, MemberStatus, Welcome};
use telegraft_cluster::raft::{Body, Entry, Message, NodeId, Payload};
use telegraft_types::LinkCounts;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::{FaultLinks, LinkFault, Proxy, Route};

/// The time limit for operations that take a millisecond on an idle machine.
pub(crate) const LIMIT: Duration = Duration::from_secs(30);
/// How long a test watches that nothing arrives.
pub(crate) const SHORT_WAIT: Duration = Duration::from_millis(200);

pub(crate) async fn within_limit<T>(what: &str, future: impl Future<Output = T>) -> T {
    let done = timeout(LIMIT, future).await;
    done.unwrap_or_else(|_| panic!("not within {LIMIT:?}: {what}"))
}

/// Replicas 1 and 2 with the listener of replica 2 and its proxy.
pub(crate) struct Pair {
    pub(crate) links: FaultLinks,
    pub(crate) proxy: SocketAddr,
    pub(crate) replica: TcpListener,
}

impl Pair {
    pub(crate) async fn new() -> Pair {
        Pair::behind(Proxy::Frames).await
    }

    pub(crate) async fn behind(kind: Proxy) -> Pair {
        let any = (Ipv4Addr::LOCALHOST, 0);
        let replica = TcpListener::bind(any).await.expect("a port");
        let mut listening = Vec::new();
        for id in [1, 2] {
            let listener = std::net::TcpListener::bind(any).expect("a port");
            let route = Route {
                id,
                proxy: listener.local_addr().expect("it is bound"),
                replica: replica.local_addr().expect("it is bound"),
            };
            listening.push((listener, route));
        }
        let proxy = listening[1].1.proxy;
        Pair {
            links: FaultLinks::serve(1, 2, listening, kind).expect("they start"),
            proxy,
            replica,
        }
    }

    pub(crate) fn set(&self, from: NodeId, to: NodeId, fault: LinkFault) {
        self.links.set(from, to, fault).expect("the link exists");
    }

    /// Dials as replica 1 and sends a hello.
    pub(crate) async fn dial(&self) -> End {
        let mut stream = TcpStream::connect(self.proxy).await.expect("it listens");
        let mut bytes = Vec::new();
        hello().encode(&mut bytes);
        stream.write_all(&bytes).await.expect("it is read");
        End::new(stream)
    }

    /// Accepts a connection as replica 2 and reads the hello.
    pub(crate) async fn accept(&self) -> End {
        let (stream, _) = within_limit("a connection", self.replica.accept())
            .await
            .expect("it listens");
        let mut end = End::new(stream);
        let received = within_limit("a hello", end.read(Hello::decode)).await;
        assert_eq!(received, Ok(hello()));
        end
    }

    /// Opens a connection and completes its handshake.
    pub(crate) async fn connected(&self) -> (End, End) {
        let mut dialer = self.dial().await;
        let mut replica = self.accept().await;
        replica.welcome().await;
        let received = within_limit("a welcome", dialer.read(Welcome::decode)).await;
        assert_eq!(received, Ok(welcome()));
        (dialer, replica)
    }

    pub(crate) async fn wait_for_counts(&self, what: &str, holds: impl Fn(&LinkCounts) -> bool) {
        within_limit(what, async {
            while !holds(&self.links.counts()) {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        })
        .await;
    }
}

/// One end of a connection.
pub(crate) struct End {
    pub(crate) stream: TcpStream,
    pub(crate) input: BytesMut,
}

impl End {
    pub(crate) fn new(stream: TcpStream) -> End {
        End {
            stream,
            input: BytesMut::new(),
        }
    }

    /// Reads the next message, or returns why there is none.
    pub(crate) async fn read<T>(
        &mut self,
        decode: impl Fn(&mut BytesMut) -> Result<Option<T>, wire::WireError>,
    ) -> Result<T, String> {
        loop {
            if let Some(message) = decode(&mut self.input).map_err(|error| error.to_string())? {
                return Ok(message);
            }
            match self.stream.read_buf(&mut self.input).await {
                Ok(0) => return Err("closed".to_owned()),
                Ok(_) => {}
                Err(error) => return Err(error.kind().to_string()),
            }
        }
    }

    pub(crate) async fn receives(&mut self, number: u64) {
        let received = within_limit("a frame", self.read(Frame::decode)).await;
        assert_eq!(received, Ok(frame(number, 0)));
    }

    pub(crate) async fn receives_nothing(&mut self) {
        let received = timeout(SHORT_WAIT, self.read(Frame::decode)).await;
        assert!(received.is_err(), "{received:?}");
    }

    pub(crate) async fn is_reset(&mut self) {
        let received = within_limit("an end", self.read(Frame::decode)).await;
        assert_eq!(received, Err("connection reset".to_owned()));
    }

    pub(crate) async fn sends(&mut self, number: u64) {
        self.try_send(number, 0).await.expect("it is read");
    }

    pub(crate) async fn try_send(&mut self, number: u64, bytes: usize) -> io::Result<()> {
        let mut out = Vec::new();
        frame(number, bytes).encode(&mut out);
        self.stream.write_all(&out).await
    }

    pub(crate) async fn welcome(&mut self) {
        let mut out = Vec::new();
        welcome().encode(&mut out);
        self.stream.write_all(&out).await.expect("it is read");
    }
}

/// A proxy passes a status on unread.
fn status() -> MemberStatus {
    MemberStatus {
        newest_kind: 0,
        cluster_id: "cluster".to_owned(),
        sender: 1,
        sender_directory: "one".to_owned(),
        sender_role: MemberRole::Voter,
        settled_at: 0,
        receiver_role: MemberRole::Voter,
        receiver_directory: None,
        sender_addresses: Vec::new(),
    }
}

pub(crate) fn hello() -> Hello {
    Hello {
        cluster_id: "cluster".to_owned(),
        from: 1,
        to: 2,
        directory_id: "one".to_owned(),
        url: "http://one".to_owned(),
        peer: None,
        status: status(),
    }
}

pub(crate) fn welcome() -> Welcome {
    Welcome::Accepted {
        directory_id: "two".to_owned(),
        url: "http://two".to_owned(),
        status: status(),
    }
}

/// A frame with one entry of this many bytes.
pub(crate) fn frame(number: u64, bytes: usize) -> Frame {
    let entry = Entry {
        index: number + 1,
        term: 1,
        payload: Payload::Command(vec![b'x'; bytes].into()),
    };
    Frame::Raft(Message {
        term: 1,
        body: Body::AppendEntries {
            prev_index: number,
            prev_term: 1,
            entries: vec![entry],
            commit: 0,
            round: number,
        },
    })
}
