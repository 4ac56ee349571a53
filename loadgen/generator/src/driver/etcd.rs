//! The driver for etcd. Each message is stored under its own key: the room's id, followed by the
//! message's number.
//!
//! etcd does not number the messages of a room, so the clients do. A put overwrites an existing
//! key, so each generator uses a disjoint set of numbers. Reads are correct only while a single
//! generator writes.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;
use std::{env, io};

use bytes::Bytes;
use hyper::http::uri::PathAndQuery;
use prost::Message;
use telegraft_cluster::client::CONNECT_TIMEOUT;
use telegraft_cluster::client::distance::limit_at;
use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::http::Consistency;
use telegraft_cluster::log::Durability;
use telegraft_formats::settings::{Added, etcd_flags};
use telegraft_testbed::{LocalOptions, NotReady, Program, Replica};
use telegraft_types::MAX_LIMIT;
use tokio::time::timeout;
use tonic::client::Grpc;
use tonic::transport::{self, Channel};
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;

use super::multiplexed::{self, Connection, Outgoing, Range};
use super::{
    Applied, Driver, Endpoint, MessageSink, Package, Populated, ReadBackError, SetUpError,
    SetUpParams, Trouble,
};

const PACKAGE: Package = Package {
    program: "etcd",
    origin: "Install the package etcd-server (Debian) or etcd (conda-forge)",
    oldest: |durability| match durability {
        Durability::Fsync => [3, 4, 0],
        // The first version with `--unsafe-no-fsync`.
        Durability::None => [3, 4, 10],
    },
    warning: |_, _| None,
};

/// The largest response, in bytes: a full page of the largest messages fits.
const MAX_RESPONSE_BYTES: usize = 128 << 20;
/// The timeout of one request of the audit.
const AUDIT_TIMEOUT: Duration = Duration::from_secs(20);
/// The timeout of a status request.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
/// The largest database, in bytes. With the default of 2 GiB, long runs would end early.
const QUOTA_BYTES: &str = "8589934592";

const PUT: &str = "/etcdserverpb.KV/Put";
const RANGE: &str = "/etcdserverpb.KV/Range";
const STATUS: &str = "/etcdserverpb.Maintenance/Status";
const MOVE_LEADER: &str = "/etcdserverpb.Maintenance/MoveLeader";

// The fields of etcd's messages that are needed here, with the numbers of `rpc.proto` and
// `kv.proto`. A message without such fields is `()`.

#[derive(Clone, PartialEq, Message)]
struct PutRequest {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    value: Bytes,
}

#[derive(Clone, PartialEq, Message)]
struct MoveLeaderRequest {
    #[prost(uint64, tag = "1")]
    target_id: u64,
}

#[derive(Clone, PartialEq, Message)]
struct RangeRequest {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    range_end: Bytes,
    #[prost(int64, tag = "3")]
    limit: i64,
    /// Whether the response may be stale.
    #[prost(bool, tag = "7")]
    serializable: bool,
}

#[derive(Clone, PartialEq, Message)]
struct RangeResponse {
    #[prost(message, optional, tag = "1")]
    header: Option<Header>,
    #[prost(message, repeated, tag = "2")]
    pairs: Vec<KeyValue>,
}

#[derive(Clone, PartialEq, Message)]
struct KeyValue {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(bytes = "bytes", tag = "5")]
    value: Bytes,
}

#[derive(Clone, PartialEq, Message)]
struct StatusResponse {
    #[prost(message, optional, tag = "1")]
    header: Option<Header>,
    #[prost(uint64, tag = "4")]
    leader: u64,
}

#[derive(Clone, PartialEq, Message)]
struct Header {
    #[prost(uint64, tag = "2")]
    member_id: u64,
    #[prost(uint64, tag = "3")]
    revision: u64,
}

impl StatusResponse {
    fn is_from_leader(&self) -> bool {
        let member_id = self.header.as_ref().map_or(0, |header| header.member_id);
        self.leader != 0 && self.leader == member_id
    }
}

/// Returns the key of a message.
fn key(room_id: u64, seq: u64) -> Bytes {
    let room = u32::try_from(room_id).expect("populations are bounded");
    let mut key = Vec::with_capacity(12);
    key.extend_from_slice(&room.to_be_bytes());
    key.extend_from_slice(&seq.to_be_bytes());
    key.into()
}

/// Returns the `seq` in the key of a message.
fn seq_from_key(key: &[u8]) -> Result<u64, Trouble> {
    let seq = key.get(4..).and_then(|seq| seq.try_into().ok());
    seq.map(u64::from_be_bytes).ok_or(Trouble::Malformed)
}

#[derive(Debug)]
pub(super) struct Etcd;

impl Driver for Etcd {
    fn package(&self) -> Option<&'static Package> {
        Some(&PACKAGE)
    }

    fn configure(&self, options: &mut LocalOptions, program: Option<&Path>, settings: &Added) {
        options.program = Some(Arc::new(EtcdProgram {
            binary: program.expect("the job has found it").to_owned(),
            durability: options.durability,
            timing_flags: etcd_flags(settings),
        }));
    }

    fn serves<'a>(&self, url: &'a str) -> BoxFuture<'a, bool> {
        Box::pin(async move { knows_leader(url).await == Ok(true) })
    }

    fn leader<'a>(&self, urls: &'a [String]) -> BoxFuture<'a, Option<usize>> {
        let search = multiplexed::connect_to_leader::<EtcdConnection>(urls, Consistency::default());
        Box::pin(async move { search.await.map(|(index, _)| index) })
    }

    fn move_leader<'a>(&self, urls: &'a [String], to: usize) -> BoxFuture<'a, Option<()>> {
        Box::pin(async move {
            let consistency = Consistency::default();
            let mut target = EtcdConnection::open(&urls[to], consistency).await.ok()?;
            let target_id = target.status().await.ok()?.header?.member_id;
            let (_, mut leader) =
                multiplexed::connect_to_leader::<EtcdConnection>(urls, consistency).await?;
            let request = MoveLeaderRequest { target_id };
            leader.call(MOVE_LEADER, request).await.ok()
        })
    }

    fn populate<'a>(
        &self,
        params: &'a SetUpParams,
        endpoints: &'a [Endpoint],
        _used_rooms: u64,
    ) -> BoxFuture<'a, Result<Populated, SetUpError>> {
        Box::pin(async move { Ok(multiplexed::populate::<EtcdConnection>(params, endpoints)) })
    }

    fn applied<'a>(&self, url: &'a str) -> BoxFuture<'a, Result<Option<Applied>, ReadBackError>> {
        Box::pin(async move {
            // A server serves a linearizable read from its own store, once that has caught up. The
            // range is empty, because no room has the id 0.
            let mut connection = EtcdConnection::open(url, Consistency::Linearizable).await?;
            let response = timeout(AUDIT_TIMEOUT, connection.range(0, 0..1, 1)).await??;
            let revision = response.header.ok_or(Trouble::Malformed)?.revision;
            Ok(Some(Applied {
                id: None,
                index: revision,
                last_index: revision,
            }))
        })
    }

    fn read_back<'a>(
        &self,
        _cluster: &'a [String],
        url: &'a str,
        rooms: &'a [u64],
        _: u64,
        sink: &'a mut dyn MessageSink,
    ) -> BoxFuture<'a, Result<Option<String>, ReadBackError>> {
        Box::pin(async move {
            let mut connection = EtcdConnection::open(url, Consistency::Local).await?;
            for (room, room_id) in rooms.iter().enumerate() {
                let mut from = 0;
                loop {
                    let reading = connection.range(*room_id, from..u64::MAX, MAX_LIMIT);
                    let pairs = timeout(AUDIT_TIMEOUT, reading).await??.pairs;
                    for pair in &pairs {
                        let seq = seq_from_key(&pair.key)?;
                        multiplexed::pass_to_audit(sink, room, seq, &pair.value);
                        from = seq + 1;
                    }
                    if pairs.len() < MAX_LIMIT {
                        break;
                    }
                }
            }
            Ok(None)
        })
    }
}

async fn knows_leader(url: &str) -> Result<bool, Trouble> {
    let connecting = EtcdConnection::open(url, Consistency::default());
    let limit = limit_at(url, STATUS_TIMEOUT);
    let status = timeout(limit, async { connecting.await?.status().await }).await;
    let status = status.unwrap_or(Err(Trouble::Timeout))?;
    Ok(status.leader != 0)
}

/// Starts the servers of a cluster.
#[derive(Debug)]
struct EtcdProgram {
    binary: PathBuf,
    durability: Durability,
    /// The flags for the election timeout and the heartbeat; empty if etcd keeps its defaults.
    timing_flags: Vec<String>,
}

impl Program for EtcdProgram {
    fn command(&self, members: &[Replica], member: &Replica) -> io::Result<Command> {
        let name = |replica: &Replica| format!("n{}", replica.id);
        let peers = members
            .iter()
            .map(|replica| format!("{}=http://{}", name(replica), replica.peer));
        let peers: Vec<String> = peers.collect();
        let advertised = members.iter().find(|replica| replica.id == member.id);
        let advertised = format!("http://{}", advertised.expect("it is a member").peer);
        let mut command = Command::new(&self.binary);
        remove_etcd_variables(&mut command, env::vars_os().map(|(name, _)| name));
        command
            .args(["--name", &name(member)])
            .arg("--data-dir")
            .arg(&member.data_dir)
            .args(["--listen-client-urls", &member.url])
            .args(["--advertise-client-urls", &member.url])
            .args(["--listen-peer-urls", &format!("http://{}", member.peer)])
            .args(["--initial-advertise-peer-urls", &advertised])
            .args(["--initial-cluster", &peers.join(",")])
            .args(["--quota-backend-bytes", QUOTA_BYTES])
            .args(&self.timing_flags)
            .args(["--log-level", "warn"]);
        if self.durability == Durability::None {
            command.arg("--unsafe-no-fsync");
        }
        Ok(command)
    }

    fn ready<'a>(&'a self, members: &'a [Replica]) -> BoxFuture<'a, Result<(), NotReady>> {
        Box::pin(async move {
            for member in members {
                let has_leader = knows_leader(&member.url).await;
                let has_leader =
                    has_leader.map_err(|error| format!("replica {}: {error}", member.id))?;
                if !has_leader {
                    return Err(format!("replica {} knows no leader", member.id).into());
                }
            }
            Ok(())
        })
    }
}

/// Removes the user's `ETCD_*` variables from a server's environment. With `ETCD_CONFIG_FILE`, the
/// server would ignore our flags and write into the user's own data directory.
fn remove_etcd_variables(command: &mut Command, variables: impl Iterator<Item = OsString>) {
    for name in variables {
        // etcd needs `ETCD_UNSUPPORTED_ARCH` to start on some CPU architectures.
        if name.as_encoded_bytes().starts_with(b"ETCD_") && name != "ETCD_UNSUPPORTED_ARCH" {
            command.env_remove(name);
        }
    }
}

#[derive(Clone, Debug)]
struct EtcdConnection {
    grpc: Grpc<Channel>,
    may_be_stale: bool,
}

impl EtcdConnection {
    async fn call<Req, Resp>(&mut self, method: &'static str, request: Req) -> Result<Resp, Trouble>
    where
        Req: Message + 'static,
        Resp: Message + Default + 'static,
    {
        self.grpc.ready().await.map_err(|_| Trouble::Reset)?;
        let method = PathAndQuery::from_static(method);
        let codec = ProstCodec::default();
        let response = self.grpc.unary(Request::new(request), method, codec).await;
        Ok(response
            .map_err(|status| classify_error(&status))?
            .into_inner())
    }

    async fn status(&mut self) -> Result<StatusResponse, Trouble> {
        self.call(STATUS, ()).await
    }

    /// Reads at most `limit` messages of a room whose numbers are in `seqs`.
    async fn range(
        &mut self,
        room_id: u64,
        seqs: std::ops::Range<u64>,
        limit: usize,
    ) -> Result<RangeResponse, Trouble> {
        let request = RangeRequest {
            key: key(room_id, seqs.start),
            range_end: key(room_id, seqs.end),
            limit: i64::try_from(limit).expect("pages are bounded"),
            serializable: self.may_be_stale,
        };
        self.call(RANGE, request).await
    }
}

/// Maps a gRPC error to the equivalent HTTP failure.
fn classify_error(status: &Status) -> Trouble {
    match status.code() {
        Code::Unavailable | Code::Cancelled | Code::Unknown => Trouble::Reset,
        Code::DeadlineExceeded => Trouble::Timeout,
        Code::ResourceExhausted => Trouble::Status(507),
        Code::InvalidArgument => Trouble::Status(400),
        _ => Trouble::Status(500),
    }
}

impl Connection for EtcdConnection {
    async fn open(url: &str, consistency: Consistency) -> Result<Self, Trouble> {
        let endpoint = transport::Endpoint::from_shared(url.to_owned());
        let endpoint = endpoint.map_err(|_| Trouble::Refused)?;
        let limit = limit_at(url, CONNECT_TIMEOUT);
        let endpoint = endpoint.tcp_nodelay(true).connect_timeout(limit);
        let channel = endpoint.connect().await.map_err(|_| Trouble::Refused)?;
        Ok(EtcdConnection {
            grpc: Grpc::new(channel).max_decoding_message_size(MAX_RESPONSE_BYTES),
            may_be_stale: consistency == Consistency::Local,
        })
    }

    fn new_handle(&self) -> Self {
        self.clone()
    }

    async fn is_leader(&mut self) -> Result<bool, Trouble> {
        Ok(self.status().await?.is_from_leader())
    }

    async fn send(&mut self, send: &Outgoing) -> Result<u64, Trouble> {
        let request = PutRequest {
            key: key(send.message.room_id, send.client_seq),
            value: send.message.content.clone(),
        };
        self.call::<_, ()>(PUT, request).await?;
        Ok(send.client_seq)
    }

    async fn read(&mut self, range: Range) -> Result<Vec<u64>, Trouble> {
        let Range {
            room_id,
            from,
            limit,
            newest,
        } = range;
        // etcd counts all keys of a range, whatever the limit. So the range is only as long as the
        // page.
        let end = from + limit as u64;
        let mut response = self.range(room_id, from..end, limit).await?;
        if response.pairs.is_empty() && newest >= end {
            // Sends that have failed, or are still in flight, left a gap.
            response = self.range(room_id, from..newest + 1, limit).await?;
        }
        response
            .pairs
            .iter()
            .map(|pair| seq_from_key(&pair.key))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_sorted_by_room_and_then_by_seq() {
        let mut messages = [(2, 1), (1, 256), (1, 2), (256, 1), (1, u64::MAX)];
        let mut keys: Vec<Bytes> = messages
            .iter()
            .map(|(room, number)| key(*room, *number))
            .collect();
        messages.sort_unstable();
        keys.sort_unstable();
        for ((_, number), key) in messages.iter().zip(&keys) {
            assert_eq!(seq_from_key(key), Ok(*number));
        }
        assert_eq!(seq_from_key(b"short"), Err(Trouble::Malformed));
    }

    #[test]
    fn servers_do_not_inherit_etcd_variables_except_the_architecture() {
        let names = ["ETCD_CONFIG_FILE", "ETCD_UNSUPPORTED_ARCH", "PATH"];
        let mut command = Command::new("etcd");
        remove_etcd_variables(&mut command, names.into_iter().map(OsString::from));
        let changed: Vec<_> = command.get_envs().collect();
        assert_eq!(changed, [("ETCD_CONFIG_FILE".as_ref(), None)]);
    }
}
