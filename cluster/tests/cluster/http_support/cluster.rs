//! Real replicas with their servers.

use std::sync::Arc;

use telegraft_cluster::env::{BoxFuture, Env, Listener, Stream};
use telegraft_cluster::http::{Backend, HttpOptions};
use telegraft_cluster::node::{self, Advertise, Node, Settings};
use telegraft_cluster::raft::Configuration;
use tokio::net::TcpListener;

use super::{Server, soon};

/// Accepts peers on a port that is known before the replica starts.
#[derive(Debug)]
struct Peers(TcpListener);

impl Listener for Peers {
    fn accept(&self) -> BoxFuture<'_, std::io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let (stream, _) = self.0.accept().await?;
            Ok(Box::new(stream) as Box<dyn Stream>)
        })
    }
}

/// Three replicas in this process. The first one leads, because the others do not vote. So the log has the
/// same entries each time.
pub(crate) struct Cluster {
    pub(crate) nodes: Vec<Node>,
    pub(crate) servers: Vec<Server>,
    _data: tempfile::TempDir,
}

impl Cluster {
    pub(crate) async fn start() -> Cluster {
        let data = tempfile::tempdir().unwrap();
        let mut listeners = Vec::new();
        for id in 1..=3_u64 {
            let clients = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let peers = TcpListener::bind("127.0.0.1:0").await.unwrap();
            listeners.push((id, clients, peers));
        }
        let mut members = Configuration::default();
        for (id, _, peers) in &listeners {
            let address = peers.local_addr().unwrap().to_string();
            if *id == 1 {
                members.voters.insert(*id, address);
            } else {
                members.learners.insert(*id, address);
            }
        }
        let mut nodes = Vec::new();
        let mut servers = Vec::new();
        for (id, clients, peers) in listeners {
            let directory = data.path().join(id.to_string());
            let settings = Settings {
                bootstrap: true,
                url: Advertise::Listening(clients.local_addr().unwrap()),
                ..Settings::new(id, "example", members.clone(), directory)
            };
            let env = Env::system().unwrap();
            let node = node::start(env, settings, Box::new(Peers(peers)))
                .await
                .unwrap()
                .node;
            let backend = Arc::new(node.clone());
            servers.push(Server::on(clients, &backend, HttpOptions::default()));
            nodes.push(node);
        }
        for node in &nodes {
            let ready = async {
                while node.ready().is_err() {
                    tokio::task::yield_now().await;
                }
            };
            soon("a replica is ready", ready).await;
        }
        Cluster {
            nodes,
            servers,
            _data: data,
        }
    }

    pub(crate) fn stop(&self) {
        for node in &self.nodes {
            node.stop();
        }
    }
}
