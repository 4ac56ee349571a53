//! The driver of Telegraft's own cluster, and of the null system. The driver for a user's own
//! system (`file.rs`) reuses these modules.
//!
//! | file | subject |
//! |---|---|
//! | `session.rs`, `call.rs` | a client's operations as requests, and their attempts |
//! | `routes.rs`, `connections.rs` | which replica a request goes to, and on which connection |
//! | `socket.rs`, `frame.rs` | requests on a shared WebSocket |
//! | `subscription.rs` | the pages of a subscription |
//! | `populate.rs`, `builder.rs` | users, rooms and sessions before the load |
//! | `read_back.rs` | all messages after the load |
//! | `leader_read.rs` | the read that makes a new leader commit |
//! | `inspector.rs`, `members.rs` | the replicas' status, and changes of the members |
//! | `target.rs`, `address.rs` | a cluster that is already up, and its addresses |

mod address;
pub mod builder;
pub mod call;
pub mod connections;
mod frame;
pub mod inspector;
pub mod leader_read;
pub mod members;
pub(super) mod populate;
pub(super) mod read_back;
pub mod routes;
pub mod session;
mod socket;
pub mod subscription;
pub mod target;

use std::path::Path;

use inspector::{Inspector, leader};
use members::Member;
use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::raft::NodeId;
use telegraft_formats::settings::Added;
use telegraft_formats::systems::System;
use telegraft_testbed::{LocalOptions, Replica};

use super::{
    ATTEMPT_LIMIT, Applied, Driver, Endpoint, MessageSink, Populated, ReadBackError, SetUpError,
    SetUpParams,
};

/// The two systems that use Telegraft's HTTP server.
#[derive(Debug, PartialEq)]
pub(super) enum Telegraft {
    Cluster,
    /// The server alone, which stores nothing.
    Null,
}

impl Driver for Telegraft {
    fn forwards_as_client(&self) -> bool {
        *self == Telegraft::Cluster
    }

    fn configure(&self, options: &mut LocalOptions, program: Option<&Path>, _: &Added) {
        options.system = match self {
            Telegraft::Cluster => telegraft_testbed::System::Telegraft,
            Telegraft::Null => telegraft_testbed::System::Null,
        };
        if let (Telegraft::Cluster, Some(binary)) = (self, program) {
            binary.clone_into(&mut options.binary);
        }
    }

    fn serves<'a>(&self, url: &'a str) -> BoxFuture<'a, bool> {
        Box::pin(inspector::is_ready(url))
    }

    fn leader<'a>(&self, urls: &'a [String]) -> BoxFuture<'a, Option<usize>> {
        Box::pin(async move {
            let (number, _) = leader(&Inspector::new(urls).statuses().await)?;
            usize::try_from(number - 1).ok()
        })
    }

    fn move_leader<'a>(&self, urls: &'a [String], to: usize) -> BoxFuture<'a, Option<()>> {
        Box::pin(async move {
            let url = &urls[Telegraft::Cluster.leader(urls).await?];
            let client = ReplicaClient::new(ATTEMPT_LIMIT);
            client.transfer_leadership(url, to as u64 + 1).await.ok()
        })
    }

    fn populate<'a>(
        &self,
        params: &'a SetUpParams,
        endpoints: &'a [Endpoint],
        _used_rooms: u64,
    ) -> BoxFuture<'a, Result<Populated, SetUpError>> {
        Box::pin(populate::populate(
            params,
            endpoints,
            System::Telegraft.promises(),
            0,
        ))
    }

    fn applied<'a>(&self, url: &'a str) -> BoxFuture<'a, Result<Option<Applied>, ReadBackError>> {
        Box::pin(read_back::applied(url))
    }

    fn read_back<'a>(
        &self,
        _cluster: &'a [String],
        url: &'a str,
        rooms: &'a [u64],
        index: u64,
        sink: &'a mut dyn MessageSink,
    ) -> BoxFuture<'a, Result<Option<String>, ReadBackError>> {
        Box::pin(read_back::read_back(
            &[],
            url,
            rooms,
            index,
            sink,
            System::Telegraft.promises(),
        ))
    }

    fn has_http_reads(&self) -> bool {
        *self == Telegraft::Cluster
    }

    fn admit(
        &self,
        urls: &[String],
        replica: &Replica,
        replaced: Option<NodeId>,
    ) -> Option<BoxFuture<'static, ()>> {
        // The new replica may win an election as soon as its promotion is in the log.
        let candidates = [urls, std::slice::from_ref(&replica.url)].concat();
        let member = Member::new(Inspector::new(&candidates), replica);
        Some(Box::pin(async move { member.join(replaced).await }))
    }
}
