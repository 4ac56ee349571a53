//! Tests that clients check each response against the earlier responses to all clients.

use std::collections::VecDeque;
use std::sync::Arc;

use telegraft_formats::workload::{Kind, NO_ROOM, Step, Targets};
use telegraft_generator::body;
use telegraft_generator::engine::client::{Client, Ending};
use telegraft_generator::engine::world::{Checks, World};
use tokio::sync::{mpsc, oneshot};

use crate::support::{NONCE, Reply, ScriptedServer, client_in, workload, world};

/// The users 0 (id 101) and 3 are members of the rooms 0 (id 11) and 1 (id 12).
fn step(kind: Kind, user: u32, room: u32) -> Step {
    Step {
        due_ns: 0,
        kind,
        user,
        room,
        size: match kind {
            Kind::Send => 64,
            _ => 10,
        },
        latest: true,
    }
}

fn acknowledgement(seq: u64) -> Reply {
    let body = format!(r#"{{"room_id":11,"seq":{seq},"index":{seq},"term":1}}"#);
    Reply::Response(201, body)
}

fn page(seqs: impl IntoIterator<Item = u64>) -> Reply {
    let message = |seq| format!(r#"{{"seq":{seq},"author":101,"body":"x","sent_at":1}}"#);
    let messages: Vec<String> = seqs.into_iter().map(message).collect();
    let messages = messages.join(",");
    let body = format!(r#"{{"messages":[{messages}],"applied_index":99}}"#);
    Reply::Response(200, body)
}

fn inbox_text(messages: &[(u64, u64)], cursor: &str) -> String {
    let message = |(room, seq): &(u64, u64)| {
        format!(r#"{{"room_id":{room},"seq":{seq},"author":101,"body":"x","sent_at":1}}"#)
    };
    let messages: Vec<String> = messages.iter().map(message).collect();
    let messages = messages.join(",");
    format!(r#"{{"messages":[{messages}],"cursor":"{cursor}","applied_index":99}}"#)
}

fn inbox(messages: &[(u64, u64)], cursor: &str) -> Reply {
    Reply::Response(200, inbox_text(messages, cursor))
}

/// Returns two clients with a common world, and their server.
async fn two_clients(world: &Arc<World>, replies: Vec<Reply>) -> (ScriptedServer, Client, Client) {
    let mut replies = VecDeque::from(replies);
    let next = move |_: &_| replies.pop_front().expect("no more requests are expected");
    let server = ScriptedServer::start(next).await;
    let client = |number| client_in(world, number, &[&server.url], Targets::Leader, |_| {});
    let [one, other] = [0, 1].map(client);
    (server, one, other)
}

/// Returns a world with [`Checks::Full`].
fn fully_checked_world() -> Arc<World> {
    world(&workload(2))
}

fn world_with(checks: Checks) -> Arc<World> {
    let fully_checked_world = fully_checked_world();
    Arc::new(World::new(
        NONCE.to_owned(),
        checks,
        Arc::clone(&fully_checked_world.people),
        fully_checked_world.users.clone(),
        fully_checked_world.rooms.clone(),
    ))
}

fn finding(client: &Client) -> &str {
    assert_eq!(client.findings.count(), 1, "{:?}", client.findings);
    &client.findings.examples()[0]
}

#[tokio::test]
async fn a_client_must_see_what_another_client_has_seen() {
    let read = step(Kind::Read, 0, 0);
    // One client's message was acknowledged. A second client's page or inbox lacks the message.
    let replies = vec![acknowledgement(3), page(1..=2), page(1..=3)];
    let (_server, mut one, mut other) = two_clients(&fully_checked_world(), replies).await;
    assert_eq!(one.perform(&step(Kind::Send, 3, 0)).await, Ending::Ok);
    assert_eq!(other.perform(&read).await, Ending::Failed);
    let text = finding(&other);
    let expected = "client 1 got a wrong response: a page of room 11 ends with seq 2, but a client had already seen seq 3";
    assert_eq!(text, expected);
    assert!(one.findings.is_empty());
    assert_eq!(one.perform(&read).await, Ending::Ok);

    let read_inbox = step(Kind::Inbox, 0, NO_ROOM);
    let replies = vec![page(1..=3), inbox(&[(11, 1), (11, 2)], "9")];
    let (_server, mut one, mut other) = two_clients(&fully_checked_world(), replies).await;
    assert_eq!(one.perform(&step(Kind::Read, 3, 0)).await, Ending::Ok);
    assert_eq!(other.perform(&read_inbox).await, Ending::Failed);
    let text = finding(&other);
    assert!(
        text.contains(
            "inbox of user 101 ends with seq 2 of room 11, but a client had already seen seq 3"
        ),
        "{text}"
    );

    // A page must also have every message that an inbox had.
    let replies = vec![inbox(&[(11, 1), (11, 2)], "9"), page([1])];
    let (_server, mut one, mut other) = two_clients(&fully_checked_world(), replies).await;
    assert_eq!(one.perform(&read_inbox).await, Ending::Ok);
    assert_eq!(other.perform(&read).await, Ending::Failed);
    assert!(finding(&other).contains("ends with seq 1, but a client had already seen seq 2"));

    // A new message cannot have the sequence number of a message that another client has seen.
    let replies = vec![page(1..=3), acknowledgement(3)];
    let (_server, mut one, mut other) = two_clients(&fully_checked_world(), replies).await;
    assert_eq!(one.perform(&read).await, Ending::Ok);
    let send = step(Kind::Send, 3, 0);
    assert_eq!(other.perform(&send).await, Ending::Failed);
    assert!(finding(&other).contains("got seq 3, but a client had already seen seq 3"));
    assert_eq!(other.ledger.acknowledged.len(), 1, "the audit looks for it");
}

#[tokio::test]
async fn a_stale_read_may_only_miss_messages() {
    let world = world_with(Checks::MayBeStale);
    let read = step(Kind::Read, 0, 0);
    let replies = vec![acknowledgement(3), page(1..=2), page([1, 3])];
    let (server, mut one, mut other) = two_clients(&world, replies).await;
    assert_eq!(one.perform(&step(Kind::Send, 3, 0)).await, Ending::Ok);
    assert_eq!(other.perform(&read).await, Ending::Ok);
    assert_eq!(other.perform(&read).await, Ending::Failed);
    assert!(finding(&other).contains("has a gap"));
    assert!(server.requests()[1].path.ends_with("&consistency=local"));

    // For a system that stores nothing, any inbox is right.
    let replies = vec![
        inbox(&[(77, 5), (11, 9)], "9"),
        acknowledgement(1),
        acknowledgement(1),
    ];
    let (_server, mut one, mut other) = two_clients(&world_with(Checks::Shape), replies).await;
    let read_inbox = step(Kind::Inbox, 0, NO_ROOM);
    assert_eq!(one.perform(&read_inbox).await, Ending::Ok);
    assert_eq!(one.perform(&step(Kind::Send, 3, 0)).await, Ending::Ok);
    assert_eq!(other.perform(&step(Kind::Send, 3, 0)).await, Ending::Ok);
}

/// A server that holds each request until the test answers it.
struct ManualServer {
    server: ScriptedServer,
    requests: mpsc::UnboundedReceiver<oneshot::Sender<Reply>>,
}

impl ManualServer {
    async fn start() -> Self {
        let (request_sender, requests) = mpsc::unbounded_channel();
        let server = ScriptedServer::start(move |_| {
            let (reply_sender, reply) = oneshot::channel();
            // The test may have ended.
            let _ = request_sender.send(reply_sender);
            Reply::Later(reply)
        })
        .await;
        ManualServer { server, requests }
    }

    async fn next(&mut self) -> oneshot::Sender<Reply> {
        self.requests.recv().await.unwrap()
    }

    fn client(&self, world: &Arc<World>, number: u32) -> Client {
        client_in(world, number, &[&self.server.url], Targets::Leader, |_| {})
    }
}

fn respond(to: oneshot::Sender<Reply>, reply: Reply) {
    assert!(to.send(reply).is_ok(), "somebody waits for it");
}

#[tokio::test]
async fn two_clients_can_read_an_inbox_at_the_same_time() {
    let read_inbox = step(Kind::Inbox, 0, NO_ROOM);
    let world = fully_checked_world();
    let mut manual = ManualServer::start().await;
    let mut one = manual.client(&world, 0);
    let mut other = manual.client(&world, 1);
    let both = async { tokio::join!(one.perform(&read_inbox), other.perform(&read_inbox)) };
    let responding = async {
        let first = manual.next().await;
        let second = manual.next().await;
        // Both clients read from the start, so both get the same messages.
        respond(second, inbox(&[(11, 1), (11, 2), (12, 1)], "9"));
        respond(first, inbox(&[(11, 1), (11, 2), (12, 1)], "9"));
        manual
    };
    let (outcomes, mut manual) = tokio::join!(both, responding);
    assert_eq!(outcomes, (Ending::Ok, Ending::Ok));
    // The next read can continue after either of them, and a gap is still a finding.
    let responding = async {
        respond(manual.next().await, inbox(&[(11, 3)], "12"));
        respond(manual.next().await, inbox(&[(12, 3)], "14"));
    };
    let reading = async {
        (
            one.perform(&read_inbox).await,
            other.perform(&read_inbox).await,
        )
    };
    let (outcomes, ()) = tokio::join!(reading, responding);
    assert_eq!(outcomes, (Ending::Ok, Ending::Failed));
    assert!(one.findings.is_empty());
    assert!(finding(&other).contains("has seq 3 of room 12, but seq 2 should come next"));
    let paths: Vec<String> = manual
        .server
        .requests()
        .into_iter()
        .map(|request| request.path)
        .collect();
    let path = |after: &str| format!("/v1/users/101/inbox?limit=10{after}");
    assert_eq!(
        paths,
        [path(""), path(""), path("&after=9"), path("&after=12")]
    );
}

#[tokio::test]
async fn only_joined_rooms_appear_in_the_inbox() {
    let read_inbox = step(Kind::Inbox, 0, NO_ROOM);
    let join = step(Kind::Join, 0, 2);
    let joined = || Reply::Response(200, "{}".to_owned());
    // The first message can have any number. The ones after it must have no gap.
    let replies = vec![
        joined(),
        inbox(&[(13, 7), (11, 1), (13, 8)], "9"),
        inbox(&[(13, 10)], "11"),
    ];
    let (server, mut one, mut other) = two_clients(&fully_checked_world(), replies).await;
    assert_eq!(one.perform(&join).await, Ending::Ok);
    assert_eq!(server.requests()[0].path, "/v1/rooms/13/members/101");
    assert_eq!(server.requests()[0].method, "PUT");
    assert_eq!(other.perform(&read_inbox).await, Ending::Ok);
    assert_eq!(other.perform(&read_inbox).await, Ending::Failed);
    assert!(finding(&other).contains("has seq 10 of room 13, but seq 9 should come next"));

    // No user joined this room.
    let (_server, mut one, _) =
        two_clients(&fully_checked_world(), vec![inbox(&[(13, 1)], "9")]).await;
    assert_eq!(one.perform(&read_inbox).await, Ending::Failed);
    assert!(finding(&one).contains("has a message of room 13"));

    // Only another user joined this room.
    let replies = vec![joined(), inbox(&[(13, 1)], "9")];
    let (_server, mut one, _) = two_clients(&fully_checked_world(), replies).await;
    assert_eq!(one.perform(&step(Kind::Join, 3, 2)).await, Ending::Ok);
    assert_eq!(one.perform(&read_inbox).await, Ending::Failed);
    assert!(finding(&one).contains("has a message of room 13"));

    // Joining a room twice changes nothing, so the message with seq 1 must still come first.
    let replies = vec![joined(), inbox(&[(11, 2)], "9")];
    let (_server, mut one, _) = two_clients(&fully_checked_world(), replies).await;
    assert_eq!(one.perform(&step(Kind::Join, 0, 0)).await, Ending::Ok);
    assert_eq!(one.perform(&read_inbox).await, Ending::Failed);
    assert!(finding(&one).contains("has seq 2 of room 11, but seq 1 should come next"));
}

#[tokio::test]
async fn a_room_can_be_joined_while_the_inbox_is_read() {
    let world = fully_checked_world();
    let mut manual = ManualServer::start().await;
    let mut one = manual.client(&world, 0);
    let mut other = manual.client(&world, 1);
    let read_inbox = step(Kind::Inbox, 0, NO_ROOM);
    let join = step(Kind::Join, 0, 2);
    let (allow_join, join_allowed) = oneshot::channel();
    let reading = one.perform(&read_inbox);
    let joining = async {
        join_allowed.await.unwrap();
        other.perform(&join).await
    };
    let responding = async {
        let inbox_request = manual.next().await;
        allow_join.send(()).unwrap();
        let join_request = manual.next().await;
        respond(inbox_request, inbox(&[(13, 4)], "9"));
        respond(join_request, Reply::Response(200, "{}".to_owned()));
    };
    let (read, joined, ()) = tokio::join!(reading, joining, responding);
    assert_eq!((read, joined), (Ending::Ok, Ending::Ok));
    assert!(one.findings.is_empty(), "{:?}", one.findings);
}

#[tokio::test]
async fn rooms_that_were_created_are_kept_for_the_audit() {
    let create = step(Kind::CreateRoom, 3, NO_ROOM);
    let created = |id| Reply::Response(201, format!(r#"{{"room_id":{id}}}"#));
    let refused = Reply::Response(422, String::new());
    let garbled = Reply::Response(201, "{".to_owned());
    let replies = vec![created(21), refused, garbled, created(23)];
    let (server, mut one, _) = two_clients(&fully_checked_world(), replies).await;
    let mut outcomes = Vec::new();
    for _ in 0..4 {
        outcomes.push(one.perform(&create).await);
    }
    let [ok, failed, unknown] = [Ending::Ok, Ending::Failed, Ending::Unknown];
    assert_eq!(outcomes, [ok, failed, unknown, ok]);
    assert_eq!(one.created, [21, 23]);
    // Each request has its own name and key, and the user as the creator.
    for (nth, request) in server.requests().iter().enumerate() {
        assert_eq!(
            (request.method.as_str(), request.path.as_str()),
            ("POST", "/v1/rooms")
        );
        assert!(request.body.contains(&format!(r#""{NONCE}-new-0-{nth}""#)));
        assert!(
            request.body.contains(r#""creator":104"#),
            "{}",
            request.body
        );
        assert_eq!(
            request.key.as_deref(),
            Some(format!("5/{}", nth + 1).as_str())
        );
    }
}

#[tokio::test]
async fn a_message_has_the_length_of_its_step() {
    let replies = vec![acknowledgement(1), acknowledgement(2)];
    let (server, _, mut other) = two_clients(&fully_checked_world(), replies).await;
    for size in [32, 1_000] {
        let send = Step {
            size,
            ..step(Kind::Send, 0, 0)
        };
        assert_eq!(other.perform(&send).await, Ending::Ok);
    }
    for (request, (number, size)) in server.requests().iter().zip([(0, 32), (1, 1_000)]) {
        let message: serde_json::Value = serde_json::from_str(&request.body).unwrap();
        let text = message["body"].as_str().unwrap();
        let (id, bytes) = body::id(text, NONCE).unwrap();
        assert_eq!((text.len(), bytes), (size, size));
        assert_eq!((id.client, id.number), (1, number));
    }
}
