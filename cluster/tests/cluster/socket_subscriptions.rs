//! Subscriptions on real replicas: what they deliver, and how they end.

use std::time::Duration;

use serde_json::{Value, json};
use telegraft_cluster::chat::{Action, Outcome};
use telegraft_cluster::http::{Backend, MAX_MESSAGE_BYTES};
use tokio::time::Instant;

use crate::http_support::{Cluster, Socket, TIMEOUT, assert_problem};

/// A cluster with the users 1 and 2, who have created the rooms 1 and 2.
pub(crate) async fn chat() -> Cluster {
    let cluster = Cluster::start().await;
    for creator in 1..=2 {
        let name = creator.to_string();
        write(&cluster, Action::CreateUser { name: name.clone() }).await;
        let description = String::new();
        write(
            &cluster,
            Action::CreateRoom {
                name,
                description,
                creator,
            },
        )
        .await;
    }
    cluster
}

async fn write(cluster: &Cluster, action: Action) -> Outcome {
    let outcome = cluster.nodes[0].write(action, None, TIMEOUT).await.unwrap();
    assert!(!matches!(outcome, Outcome::Refused(_)), "{outcome:?}");
    outcome
}

/// Sends a message from the room's creator.
pub(crate) async fn say(cluster: &Cluster, room_id: u64, text: &str) {
    let (author, body) = (room_id, text.to_owned().into());
    write(
        cluster,
        Action::SendMessage {
            room_id,
            author,
            body,
        },
    )
    .await;
}

async fn drop_all_messages(cluster: &Cluster) {
    write(cluster, Action::DropBefore { index: 1 << 40 }).await;
}

/// The values of a field in the messages of a page.
#[track_caller]
fn each(page: &Value, field: &str) -> Vec<u64> {
    let messages = page["messages"]
        .as_array()
        .unwrap_or_else(|| panic!("{page}"));
    messages
        .iter()
        .map(|message| message[field].as_u64().unwrap())
        .collect()
}

/// Receives pages until they have `count` messages, and returns a field of these.
async fn collect(socket: &mut Socket, field: &str, count: usize) -> Vec<u64> {
    let mut values = Vec::new();
    while values.len() < count {
        values.extend(each(&socket.receive().await, field));
    }
    values
}

#[tokio::test]
async fn a_room_arrives_in_order_and_goes_on_at_another_replica() {
    let cluster = chat().await;
    for _ in 0..3 {
        say(&cluster, 1, "old").await;
    }
    let mut listener = Socket::open(&cluster.servers[1]).await;
    let first = listener
        .ask(r#"{"id":1,"op":"subscribe","room_id":1,"after":0,"limit":2}"#)
        .await;
    assert_eq!(each(&first, "seq"), [1, 2]);
    assert_eq!(first["leader"], cluster.servers[0].url());
    let mut sender = Socket::open(&cluster.servers[0]).await;
    let send = |id: u64| json!({"id": id, "op": "send", "room_id": 1, "author": 1, "body": "new"});
    sender.send_all((4..=300).map(send)).await;
    assert_eq!(
        collect(&mut listener, "seq", 298).await,
        Vec::from_iter(3..=300)
    );
    for _ in 4..=300 {
        let answer = sender.receive().await;
        assert_eq!(answer["seq"], answer["id"]);
    }

    let mut resumed = Socket::open(&cluster.servers[2]).await;
    let first = resumed
        .ask(r#"{"id":1,"op":"subscribe","room_id":1,"after":298}"#)
        .await;
    assert_eq!(each(&first, "seq"), [299, 300]);
    let mut newest = Socket::open(&cluster.servers[0]).await;
    let first = newest
        .ask(r#"{"id":1,"op":"subscribe","room_id":1,"limit":1}"#)
        .await;
    assert_eq!(each(&first, "seq"), [300]);
    // A position from a replica that is ahead.
    let mut ahead = Socket::open(&cluster.servers[0]).await;
    ahead
        .ask(r#"{"id":1,"op":"subscribe","room_id":1,"after":301,"consistency":"local"}"#)
        .await;
    say(&cluster, 1, "next").await;
    assert_eq!(collect(&mut newest, "seq", 1).await, [301]);
    say(&cluster, 1, "last").await;
    assert_eq!(collect(&mut resumed, "seq", 2).await, [301, 302]);
    assert_eq!(collect(&mut ahead, "seq", 1).await, [302]);
    cluster.stop();
}

#[tokio::test]
async fn an_inbox_has_the_rooms_of_its_user_also_those_joined_later() {
    let cluster = chat().await;
    let mut socket = Socket::open(&cluster.servers[1]).await;
    let first = socket.ask(r#"{"id":1,"op":"subscribe","user_id":1}"#).await;
    assert_eq!(first["messages"], json!([]));
    say(&cluster, 2, "not for user 1").await;
    say(&cluster, 1, "for user 1").await;
    assert_eq!(collect(&mut socket, "room_id", 1).await, [1]);
    write(
        &cluster,
        Action::JoinRoom {
            room_id: 2,
            user_id: 1,
        },
    )
    .await;
    say(&cluster, 2, "for both").await;
    let page = socket.receive().await;
    assert_eq!(
        (each(&page, "room_id"), each(&page, "seq")),
        (vec![2], vec![2])
    );

    say(&cluster, 1, "after the cursor").await;
    let mut resumed = Socket::open(&cluster.servers[2]).await;
    let again = json!({"id": 1, "op": "subscribe", "user_id": 1, "after": page["cursor"]});
    let page = resumed.ask(again).await;
    assert_eq!(
        (each(&page, "room_id"), each(&page, "seq")),
        (vec![1], vec![2])
    );
    cluster.stop();
}

#[tokio::test]
async fn no_page_follows_the_end_of_a_subscription() {
    let cluster = chat().await;
    let server = &cluster.servers[0];
    let mut socket = Socket::open(server).await;
    let subscribe =
        |id: u64, room_id: u64| json!({"id": id, "op": "subscribe", "room_id": room_id});
    assert_problem(&socket.ask(subscribe(1, 99)).await, 404, "no-such-room");
    for id in 1..=3 {
        assert_eq!(socket.ask(subscribe(id, 1)).await["status"], 200);
    }
    let ended = socket.ask(r#"{"id":1,"op":"unsubscribe"}"#).await;
    assert_eq!(ended, json!({"id": 1, "status": 204}));
    assert_problem(&socket.ask(subscribe(2, 1)).await, 400, "bad-request");
    server
        .until_metrics("telegraft_http_subscriptions 1\n")
        .await;
    for _ in 0..2 {
        say(&cluster, 1, "x").await;
        assert_eq!(socket.receive().await["id"], 3);
    }
    drop(socket);
    server
        .until_metrics("telegraft_http_subscriptions 0\n")
        .await;
    server.until_metrics("telegraft_http_sockets 0\n").await;
    cluster.stop();
}

#[tokio::test]
async fn one_message_wakes_all_subscriptions_that_a_socket_may_have() {
    let cluster = chat().await;
    let mut socket = Socket::open(&cluster.servers[0]).await;
    let subscribe =
        |id: usize| json!({"id": id, "op": "subscribe", "room_id": 1, "consistency": "local"});
    socket.send_all((0..=8192).map(subscribe)).await;
    let (mut has_begun, mut has_message) = (vec![false; 8193], vec![false; 8192]);
    while has_begun.contains(&false) {
        let frame = socket.receive().await;
        let id = usize::try_from(frame["id"].as_u64().unwrap()).unwrap();
        assert_eq!(
            frame["status"],
            if id == 8192 { 503 } else { 200 },
            "{frame}"
        );
        has_begun[id] = true;
    }
    say(&cluster, 1, "x").await;
    for _ in 0..8192 {
        let mut page = socket.receive().await;
        while each(&page, "seq").is_empty() {
            page = socket.receive().await;
        }
        let id = usize::try_from(page["id"].as_u64().unwrap()).unwrap();
        assert!(!std::mem::replace(&mut has_message[id], true), "{page}");
    }
    cluster.stop();
}

#[tokio::test]
async fn a_client_that_does_not_read_delays_nobody_and_learns_of_dropped_messages() {
    /// Together they have 8 MiB. Linux keeps up to 4 MiB for the sender.
    const MESSAGES: usize = 256;
    let cluster = chat().await;
    let subscribe = r#"{"id":1,"op":"subscribe","room_id":1,"after":0,"limit":1}"#;
    let mut slow = Socket::open_with_small_buffer(&cluster.servers[0]).await;
    let mut quick = Socket::open(&cluster.servers[0]).await;
    slow.ask(subscribe).await;
    quick.ask(subscribe).await;
    let text = "x".repeat(MAX_MESSAGE_BYTES / 2);
    for seq in 1..=MESSAGES as u64 {
        say(&cluster, 1, &text).await;
        assert_eq!(collect(&mut quick, "seq", 1).await, [seq]);
    }
    drop_all_messages(&cluster).await;
    let mut seen = Vec::new();
    let end = loop {
        let frame = slow.receive().await;
        if frame["status"] != 200 {
            break frame;
        }
        seen.extend(each(&frame, "seq"));
    };
    assert_eq!(seen, Vec::from_iter(1..=seen.len() as u64));
    assert_problem(&end, 410, "messages-dropped");
    assert_eq!(end["first_seq"], MESSAGES + 1);

    // A new subscription begins with what is kept.
    assert_eq!(slow.ask(subscribe).await["messages"], json!([]));
    say(&cluster, 1, "x").await;
    assert_eq!(collect(&mut slow, "seq", 1).await, [MESSAGES as u64 + 1]);
    cluster.stop();
}

#[tokio::test]
async fn a_quiet_inbox_gets_an_empty_page_although_other_messages_were_dropped() {
    let cluster = chat().await;
    let mut socket = Socket::open(&cluster.servers[0]).await;
    let since = Instant::now();
    let first = socket.ask(r#"{"id":1,"op":"subscribe","user_id":1}"#).await;
    for _ in 0..3 {
        say(&cluster, 2, "not for user 1").await;
    }
    drop_all_messages(&cluster).await;
    let page = socket.receive().await;
    assert!(since.elapsed() >= Duration::from_secs(5));
    assert_eq!(page["messages"], json!([]), "{page}");
    assert_ne!(page["cursor"], first["cursor"]);
    cluster.stop();
}

/// Only a cluster that has lost its newest entries meets such a client.
#[tokio::test]
async fn a_client_that_goes_on_beyond_the_end_is_told() {
    let cluster = chat().await;
    say(&cluster, 1, "the only one").await;
    let index = cluster.nodes[0].status().await.unwrap().commit_index;
    let server = &cluster.servers[1];
    let mut socket = Socket::open(server).await;
    for (op, owner, path, end) in [
        ("read", "room_id", "/v1/rooms/1/messages", 1),
        ("inbox", "user_id", "/v1/users/1/inbox", index),
    ] {
        for (after, consistency, is_told) in [
            (end, "linearizable", false),
            (end + 1, "linearizable", true),
            (end + 1, "lease", true),
            (end + 1, "local", false),
        ] {
            let path = format!("{path}?after={after}&consistency={consistency}");
            let reply = server.get(&path).await;
            assert_eq!(reply.status, 200);
            assert_eq!(reply.header("telegraft-cluster"), Some("example"));
            let mut page = json!({"messages": [], "applied_index": index});
            if op == "inbox" {
                page["cursor"] = json!(after.to_string());
            }
            if is_told {
                page["beyond_end"] = json!(true);
            }
            assert_eq!(reply.json(), page, "{path}");

            let request = |op| json!({"id": path, "op": op, owner: 1, "after": after, "consistency": consistency});
            let read = socket.ask(request(op)).await;
            assert_eq!(read["beyond_end"], page["beyond_end"], "{read}");
            let first = Socket::open(server).await.ask(request("subscribe")).await;
            if is_told {
                assert_problem(&first, 409, "beyond-end");
            } else {
                assert_eq!(first["cluster_id"], "example", "{first}");
            }
        }
    }
    cluster.stop();
}

#[tokio::test]
async fn subscriptions_end_when_their_replica_stops_or_has_no_leader() {
    let mut cluster = chat().await;
    let mut at_leader = Socket::open(&cluster.servers[0]).await;
    let mut at_follower = Socket::open(&cluster.servers[1]).await;
    for socket in [&mut at_leader, &mut at_follower] {
        let first = socket.ask(r#"{"id":1,"op":"subscribe","room_id":1}"#).await;
        assert_eq!(first["status"], 200);
    }
    cluster.servers[0].stop();
    assert_problem(&at_leader.receive().await, 503, "stopping");
    assert_eq!(at_leader.closed().await, 1001);
    cluster.nodes[0].stop();
    let mut end = at_follower.receive().await;
    // On a busy machine, the empty page may come first.
    if end["status"] == 200 {
        end = at_follower.receive().await;
    }
    assert_problem(&end, 503, "no-leader");
    cluster.stop();
}
