//! The driver for NATS with JetStream. A message goes to the subject of its room, and one stream
//! stores all subjects.
//!
//! The driver calls JetStream's JSON API through the core client, because the JetStream client
//! library would take several times as long to compile.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use async_nats::header::NATS_MESSAGE_ID;
use async_nats::{Client, ConnectOptions, HeaderMap, Message, Subject, Subscriber};
use bytes::Bytes;
use futures_util::StreamExt as _;
use serde::Deserialize;
use serde_json::json;
use telegraft_cluster::client::CONNECT_TIMEOUT;
use telegraft_cluster::client::distance::{limit_at, margin};
use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::http::Consistency;
use telegraft_cluster::log::Durability;
use telegraft_formats::settings::Added;
use telegraft_testbed::{LocalOptions, NotReady, Program, Replica};
use telegraft_types::MAX_LIMIT;
use tokio::time::{sleep, timeout};

use super::multiplexed::{self, Connection, Outgoing, Range};
use super::{
    Applied, Driver, Endpoint, MessageSink, Package, Populated, ReadBackError, SetUpError,
    SetUpParams, Trouble,
};

const PACKAGE: Package = Package {
    program: "nats-server",
    origin: "Install it from github.com/nats-io/nats-server or the package nats-server (Debian 14 or newer)",
    // The first version that returns several messages for one request, and lets a leader name its
    // successor.
    oldest: |_| [2, 11, 0],
    warning: |version, durability| {
        if version < [2, 15, 0] && durability == Durability::Fsync {
            Some("versions before 2.15 are several times slower when they fsync every write")
        } else {
            None
        }
    },
};

/// How long the audit waits for its next message. A replica that was down may have to catch up
/// first.
const AUDIT_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause before the audit asks again, after an empty response from a lagging replica.
const AUDIT_PAUSE: Duration = Duration::from_millis(10);
/// The byte limit of one batch that the audit reads.
const AUDIT_BYTES: usize = 8 << 20;
/// How long a server may take to create or describe the stream.
const STREAM_TIMEOUT: Duration = Duration::from_secs(2);

const CREATE: Subject = Subject::from_static("$JS.API.STREAM.CREATE.chat");
const INFO: Subject = Subject::from_static("$JS.API.STREAM.INFO.chat");
const STEP_DOWN: Subject = Subject::from_static("$JS.API.STREAM.LEADER.STEPDOWN.chat");
const GET: Subject = Subject::from_static("$JS.API.DIRECT.GET.chat");

/// The status of the message that ends a page.
const END_OF_BATCH: u16 = 204;
/// The status of the response if there are no messages.
const NO_MESSAGES: u16 = 404;

/// The error for a message whose earlier attempt is still being stored.
const DUPLICATE_IN_PROCESS: u32 = 10158;

fn subject(room_id: u64) -> String {
    format!("room.{room_id}")
}

/// Converts a server's `http:` URL to the `nats:` URL that clients connect to.
fn nats_url(url: &str) -> String {
    url.replacen("http:", "nats:", 1)
}

#[derive(Debug)]
pub(super) struct Nats;

impl Driver for Nats {
    fn package(&self) -> Option<&'static Package> {
        Some(&PACKAGE)
    }

    fn configure(&self, options: &mut LocalOptions, program: Option<&Path>, _: &Added) {
        options.program = Some(Arc::new(NatsProgram {
            binary: program.expect("the job has found it").to_owned(),
            durability: options.durability,
        }));
    }

    fn serves<'a>(&self, url: &'a str) -> BoxFuture<'a, bool> {
        Box::pin(async move { describe_stream(url).await.is_ok() })
    }

    fn leader<'a>(&self, urls: &'a [String]) -> BoxFuture<'a, Option<usize>> {
        let search = multiplexed::connect_to_leader::<NatsConnection>(urls, Consistency::Local);
        Box::pin(async move { search.await.map(|(index, _)| index) })
    }

    fn move_leader<'a>(&self, urls: &'a [String], to: usize) -> BoxFuture<'a, Option<()>> {
        Box::pin(async move {
            // Any server passes the request on to the stream's leader.
            let (mut target, _) = describe_stream(&urls[to]).await.ok()?;
            let name = target.client.server_info().server_name;
            let body = json!({ "placement": { "preferred": name } }).to_string();
            let response = target.call_api(STEP_DOWN, None, body.into()).await;
            response.ok().map(drop)
        })
    }

    fn populate<'a>(
        &self,
        params: &'a SetUpParams,
        endpoints: &'a [Endpoint],
        _used_rooms: u64,
    ) -> BoxFuture<'a, Result<Populated, SetUpError>> {
        Box::pin(async move { Ok(multiplexed::populate::<NatsConnection>(params, endpoints)) })
    }

    fn applied<'a>(&self, url: &'a str) -> BoxFuture<'a, Result<Option<Applied>, ReadBackError>> {
        Box::pin(async move {
            // A client cannot choose the replica that answers a read. So the audit reads the stream
            // once, through the leader.
            let (connection, stream) = describe_stream(url).await?;
            if !connection.is_leader_of(&stream) {
                return Ok(None);
            }
            Ok(Some(Applied {
                id: None,
                index: stream.state.last_seq,
                last_index: stream.state.last_seq,
            }))
        })
    }

    fn read_back<'a>(
        &self,
        _cluster: &'a [String],
        url: &'a str,
        rooms: &'a [u64],
        index: u64,
        sink: &'a mut dyn MessageSink,
    ) -> BoxFuture<'a, Result<Option<String>, ReadBackError>> {
        Box::pin(async move {
            let mut connection = NatsConnection::open(url, Consistency::Local).await?;
            let subjects = rooms.iter().map(|room_id| subject(*room_id));
            let room_by_subject: HashMap<String, usize> = subjects.zip(0..).collect();
            let mut last = 0;
            while last < index {
                let Ok(messages) = timeout(AUDIT_TIMEOUT, connection.messages_after(last)).await
                else {
                    return Err(IncompleteStream { last, index }.into());
                };
                for message in messages? {
                    last = seq(&message)?;
                    if let Some(room) = room_by_subject.get(header(&message, "Nats-Subject")?) {
                        multiplexed::pass_to_audit(sink, *room, last, &message.payload);
                    }
                }
            }
            Ok(None)
        })
    }
}

/// The stream's last messages cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("the stream ends with message {index}, and no replica returns one after {last}")]
struct IncompleteStream {
    last: u64,
    index: u64,
}

/// Connects to a server, and asks it for the description of the stream.
async fn describe_stream(url: &str) -> Result<(NatsConnection, StreamInfo), Trouble> {
    let mut connection = NatsConnection::open(url, Consistency::Local).await?;
    let stream = timeout(STREAM_TIMEOUT + margin([url]), connection.describe()).await;
    let stream = stream.unwrap_or(Err(Trouble::Timeout))?;
    Ok((connection, stream))
}

/// A response of JetStream. It has the fields that were asked for, or an error.
#[derive(Deserialize)]
struct ApiResponse {
    error: Option<ApiError>,
    /// The sequence number of an acknowledged message. A duplicate gets the original's number.
    seq: Option<u64>,
    state: Option<StreamState>,
    cluster: Option<StreamCluster>,
}

impl ApiResponse {
    fn parse(json: &[u8]) -> Result<Self, Trouble> {
        let response: ApiResponse = serde_json::from_slice(json).map_err(|_| Trouble::Malformed)?;
        match &response.error {
            Some(error) => Err(error.classify()),
            None => Ok(response),
        }
    }

    fn stream(self) -> Result<StreamInfo, Trouble> {
        Ok(StreamInfo {
            state: self.state.ok_or(Trouble::Malformed)?,
            cluster: self.cluster,
        })
    }
}

#[derive(Deserialize)]
struct ApiError {
    code: u16,
    #[serde(default)]
    err_code: u32,
}

impl ApiError {
    fn classify(&self) -> Trouble {
        // A server that responds with 503 may still have proposed the message, so report 500, which
        // means an unknown outcome.
        if self.code >= 500 || self.err_code == DUPLICATE_IN_PROCESS {
            Trouble::Status(500)
        } else {
            Trouble::Status(self.code)
        }
    }
}

/// The part of a stream's description that is needed here.
struct StreamInfo {
    state: StreamState,
    cluster: Option<StreamCluster>,
}

#[derive(Deserialize)]
struct StreamState {
    last_seq: u64,
}

#[derive(Deserialize)]
struct StreamCluster {
    leader: Option<String>,
}

/// Starts the servers of a cluster.
#[derive(Debug)]
struct NatsProgram {
    binary: PathBuf,
    durability: Durability,
}

impl NatsProgram {
    /// Returns the configuration file of a server. Its strings are quoted as in JSON.
    fn configuration(&self, members: &[Replica], member: &Replica) -> String {
        let directory = json!(member.data_dir.to_string_lossy());
        let listen = member.url.trim_start_matches("http://");
        let sync = match self.durability {
            Durability::Fsync => "always",
            // The default interval. There is no fsync within a run.
            Durability::None => "2m",
        };
        let mut text = format!(
            "server_name: n{}\nlisten: \"{listen}\"\n\
             jetstream {{ store_dir: {directory}, sync_interval: {sync} }}\n",
            member.id
        );
        if members.len() > 1 {
            let others = members.iter().filter(|other| other.id != member.id);
            let routes: Vec<String> = others
                .map(|other| format!("\"nats://{}\"", other.peer))
                .collect();
            // Servers tell each other their addresses. Without `advertise`, they would bypass the
            // proxies.
            let advertised = members.iter().find(|replica| replica.id == member.id);
            text.push_str(&format!(
                "cluster {{ name: chat, listen: \"{}\", advertise: \"{}\", routes: [{}] }}\n",
                member.peer,
                advertised.expect("it is a member").peer,
                routes.join(", ")
            ));
        }
        text
    }
}

impl Program for NatsProgram {
    fn command(&self, members: &[Replica], member: &Replica) -> io::Result<Command> {
        let file = member.data_dir.join("server.conf");
        fs::write(&file, self.configuration(members, member))?;
        let mut command = Command::new(&self.binary);
        command.arg("--config").arg(file);
        Ok(command)
    }

    fn ready<'a>(&'a self, members: &'a [Replica]) -> BoxFuture<'a, Result<(), NotReady>> {
        Box::pin(async move {
            let mut connection = NatsConnection::open(&members[0].url, Consistency::Local).await?;
            // If the stream exists already, this request only returns its description.
            let stream = json!({
                "name": "chat",
                "subjects": ["room.*"],
                "retention": "limits",
                "storage": "file",
                "num_replicas": members.len(),
                "allow_direct": true,
            });
            let creating = connection.call_api(CREATE, None, stream.to_string().into());
            let created = timeout(STREAM_TIMEOUT + margin([&members[0].url]), creating).await;
            let created = created
                .unwrap_or(Err(Trouble::Timeout))
                .and_then(ApiResponse::stream)
                .map_err(|error| format!("the stream cannot be created: {error}"))?;
            if created
                .cluster
                .is_some_and(|cluster| cluster.leader.is_none())
            {
                return Err("the stream has no leader".into());
            }
            Ok(())
        })
    }
}

#[derive(Debug)]
struct NatsConnection {
    client: Client,
    /// The subscription for replies; none before the first request.
    inbox: Option<ReplyInbox>,
}

/// The subscription on which one client gets all its responses. The library's own requests have
/// longer subjects, and cost both client and server more.
#[derive(Debug)]
struct ReplyInbox {
    prefix: String,
    responses: Subscriber,
    request_count: u64,
    /// The subject of the responses to the last request. A late response to an earlier one has
    /// another subject.
    subject: Subject,
}

impl ReplyInbox {
    async fn open(client: &Client) -> Result<ReplyInbox, Trouble> {
        let prefix = format!("r.{:x}", rand::random::<u64>());
        let subject = Subject::from(format!("{prefix}.*"));
        let subscribed = client.subscribe(subject.clone()).await;
        Ok(ReplyInbox {
            prefix,
            responses: subscribed.map_err(|_| Trouble::Refused)?,
            request_count: 0,
            subject,
        })
    }

    /// Waits for a response to the last request.
    async fn next(&mut self) -> Result<Message, Trouble> {
        loop {
            let message = self.responses.next().await.ok_or(Trouble::Reset)?;
            if message.subject == self.subject {
                return Ok(message);
            }
        }
    }
}

impl NatsConnection {
    /// Sends a request, and returns the inbox for its responses.
    async fn request(
        &mut self,
        subject: Subject,
        headers: Option<HeaderMap>,
        payload: Bytes,
    ) -> Result<&mut ReplyInbox, Trouble> {
        let client = &self.client;
        let inbox = match &mut self.inbox {
            Some(inbox) => inbox,
            // This future is large. Without the box, every operation would copy it.
            empty_slot => empty_slot.insert(Box::pin(ReplyInbox::open(client)).await?),
        };
        inbox.request_count += 1;
        inbox.subject = format!("{}.{:x}", inbox.prefix, inbox.request_count).into();
        let reply = inbox.subject.clone();
        let sent = match headers {
            Some(headers) => {
                let sending =
                    client.publish_with_reply_and_headers(subject, reply, headers, payload);
                sending.await
            }
            None => client.publish_with_reply(subject, reply, payload).await,
        };
        sent.map_err(|_| Trouble::Reset)?;
        Ok(inbox)
    }

    /// Sends a request, and reads the JSON of its response.
    async fn call_api(
        &mut self,
        subject: Subject,
        headers: Option<HeaderMap>,
        payload: Bytes,
    ) -> Result<ApiResponse, Trouble> {
        let inbox = self.request(subject, headers, payload).await?;
        let response = inbox.next().await?;
        match response.status {
            // 503 says that no server has taken the request.
            Some(status) => Err(Trouble::Status(status.as_u16())),
            None => ApiResponse::parse(&response.payload),
        }
    }

    async fn describe(&mut self) -> Result<StreamInfo, Trouble> {
        self.call_api(INFO, None, Bytes::new()).await?.stream()
    }

    /// Whether this server leads the stream. A single server has no cluster.
    fn is_leader_of(&self, stream: &StreamInfo) -> bool {
        let own_name = Some(self.client.server_info().server_name);
        stream
            .cluster
            .as_ref()
            .is_none_or(|cluster| cluster.leader == own_name)
    }

    /// Asks any replica for several messages, and passes each to `on_message`.
    async fn direct_get(
        &mut self,
        request: serde_json::Value,
        mut on_message: impl FnMut(Message) -> Result<(), Trouble>,
    ) -> Result<(), Trouble> {
        let inbox = self.request(GET, None, request.to_string().into()).await?;
        loop {
            let message = inbox.next().await?;
            match message.status.map(|status| status.as_u16()) {
                None => on_message(message)?,
                Some(END_OF_BATCH | NO_MESSAGES) => return Ok(()),
                Some(status) => return Err(Trouble::Status(status)),
            }
        }
    }

    /// Waits until a replica returns messages of any room after `last`.
    async fn messages_after(&mut self, last: u64) -> Result<Vec<Message>, Trouble> {
        let mut messages = Vec::new();
        loop {
            let request = json!({
                "seq": last + 1,
                "next_by_subj": "room.*",
                "batch": MAX_LIMIT,
                "max_bytes": AUDIT_BYTES,
            });
            let on_message = |message| {
                messages.push(message);
                Ok(())
            };
            self.direct_get(request, on_message).await?;
            if !messages.is_empty() {
                return Ok(messages);
            }
            sleep(AUDIT_PAUSE).await;
        }
    }
}

fn header<'a>(message: &'a Message, name: &'static str) -> Result<&'a str, Trouble> {
    let value = message
        .headers
        .as_ref()
        .and_then(|headers| headers.get(name));
    value.map(|value| value.as_str()).ok_or(Trouble::Malformed)
}

fn seq(message: &Message) -> Result<u64, Trouble> {
    let seq = header(message, "Nats-Sequence")?.parse();
    seq.map_err(|_| Trouble::Malformed)
}

impl Connection for NatsConnection {
    async fn open(url: &str, _: Consistency) -> Result<Self, Trouble> {
        // By default, the client buffers requests until it has reconnected, perhaps to another
        // server. With these options, requests fail when the server is gone, and the session
        // decides where they go next.
        let options = ConnectOptions::new()
            .connection_timeout(limit_at(url, CONNECT_TIMEOUT))
            .ignore_discovered_servers()
            .max_reconnects(1);
        let connected = options.connect(nats_url(url)).await;
        Ok(NatsConnection {
            client: connected.map_err(|_| Trouble::Refused)?,
            inbox: None,
        })
    }

    fn new_handle(&self) -> Self {
        NatsConnection {
            client: self.client.clone(),
            inbox: None,
        }
    }

    async fn is_leader(&mut self) -> Result<bool, Trouble> {
        let stream = self.describe().await?;
        Ok(self.is_leader_of(&stream))
    }

    async fn send(&mut self, send: &Outgoing) -> Result<u64, Trouble> {
        let message = &send.message;
        // The stream remembers an id for two minutes, and stores its message once.
        let headers = if send.has_id {
            let mut headers = HeaderMap::new();
            let id = format!("{}-{}", message.id.client, message.id.number);
            headers.insert(NATS_MESSAGE_ID, id);
            Some(headers)
        } else {
            None
        };
        let subject = subject(message.room_id).into();
        let content = message.content.clone();
        let response = self.call_api(subject, headers, content).await?;
        response.seq.ok_or(Trouble::Malformed)
    }

    async fn read(&mut self, range: Range) -> Result<Vec<u64>, Trouble> {
        let request = json!({
            "seq": range.from,
            "next_by_subj": subject(range.room_id),
            "batch": range.limit,
        });
        let mut seqs = Vec::new();
        let on_message = |message: Message| {
            seqs.push(seq(&message)?);
            Ok(())
        };
        self.direct_get(request, on_message).await?;
        Ok(seqs)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sync_interval_follows_the_durability() {
        let replica = |id: u16| Replica {
            id: id.into(),
            url: format!("http://127.0.0.1:{}", 8350 + id),
            peer: format!("127.0.0.1:{}", 9350 + id),
            pid: 0,
            data_dir: PathBuf::from("/tmp/a \"b\""),
        };
        let members = [replica(1), replica(2)];
        let text = |durability| {
            let binary = PathBuf::new();
            NatsProgram { binary, durability }.configuration(&members, &members[0])
        };
        assert_eq!(
            text(Durability::Fsync),
            "server_name: n1\nlisten: \"127.0.0.1:8351\"\n\
             jetstream { store_dir: \"/tmp/a \\\"b\\\"\", sync_interval: always }\n\
             cluster { name: chat, listen: \"127.0.0.1:9351\", advertise: \"127.0.0.1:9351\", \
             routes: [\"nats://127.0.0.1:9352\"] }\n"
        );
        assert!(text(Durability::None).contains("sync_interval: 2m "));
    }

    #[test]
    fn an_error_response_is_not_an_acknowledgement() {
        let read = |text: &str| ApiResponse::parse(text.as_bytes()).map(|response| response.seq);
        assert_eq!(read(r#"{"stream":"chat","seq":7}"#), Ok(Some(7)));
        let refused = r#"{"error":{"code":503,"description":"no"},"stream":"chat","seq":0}"#;
        assert!(read(refused).unwrap_err().may_have_happened());
    }
}
