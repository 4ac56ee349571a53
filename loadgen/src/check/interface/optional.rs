//! Checks the parts that a system file lists in `has`.

use hyper::Method;
use serde_json::json;
use telegraft_cluster::http::api::{
    DigestAnswer, InboxPage, MessageSent, RoomCreated, UserCreated,
};
use telegraft_formats::systems::{Promise, Promises};
use telegraft_generator::driver::telegraft::builder::Opened;

use super::Mistake;
use super::cluster::Cluster;
use super::exchange::Question;
use super::routes::{People, Room};

const INBOX: &str = r#"{"messages": [{"room_id": …, "seq": …, "author": …, "body": …}, …], "cursor": "…", "applied_index": …}"#;

/// Creates the user and the rooms of the check, if the program has accounts.
pub(super) async fn people(
    cluster: &mut Cluster<'_>,
    promises: Promises,
) -> Result<People, Mistake> {
    let (mut users, mut rooms) = ([1, 2], [1, 2]);
    if promises.has(Promise::Accounts) {
        for (nth, id) in users.iter_mut().enumerate() {
            let body = json!({"name": format!("user-{nth}")});
            let question = Question::new(Method::POST, "/v1/users", Some(body));
            let made = cluster.ask_leader(&question).await?;
            *id = made.body::<UserCreated>(201, r#"{"user_id": …}"#)?.user_id;
        }
        let [creator, user] = users;
        for (nth, id) in rooms.iter_mut().enumerate() {
            let body =
                json!({"name": format!("room-{nth}"), "description": "", "creator": creator});
            let question = Question::new(Method::POST, "/v1/rooms", Some(body));
            let made = cluster.ask_leader(&question).await?;
            *id = made.body::<RoomCreated>(201, r#"{"room_id": …}"#)?.room_id;
            let path = format!("/v1/rooms/{id}/members/{user}");
            let question = Question::new(Method::PUT, path, None);
            let joined = cluster.ask_leader(&question).await?;
            joined.expect(matches!(joined.status(), Some(200..300)), "204")?;
        }
    }
    Ok(People {
        user: users[1],
        rooms,
    })
}

pub(super) async fn check(
    cluster: &mut Cluster<'_>,
    room: &mut Room,
    promises: Promises,
) -> Result<(), Mistake> {
    if promises.has(Promise::Once) {
        sessions(cluster, room).await?;
    }
    if promises.has(Promise::Inbox) {
        inbox(cluster, room).await?;
    }
    if promises.has(Promise::Lease) {
        let question = room.read("after=0&limit=1000&consistency=lease");
        room.whole(&cluster.ask_leader(&question).await?)?;
    }
    let index = cluster.settle(room).await?;
    if promises.has(Promise::LocalReads) {
        let query = format!("after=0&limit=1000&consistency=local&min_index={index}");
        for replica in 0..cluster.urls.len() {
            room.whole(
                &cluster
                    .ask_until_served(replica, &room.read(&query))
                    .await?,
            )?;
        }
    }
    if promises.has(Promise::Digest) {
        digests(cluster, index).await?;
    }
    Ok(())
}

/// Sends a message twice with one key.
async fn sessions(cluster: &mut Cluster<'_>, room: &mut Room) -> Result<(), Mistake> {
    let question = Question::new(Method::POST, "/v1/sessions", None);
    let opened = cluster.ask_leader(&question).await?;
    let Opened { session_id, .. } = opened.body(201, r#"{"session_id": …}"#)?;
    let question = Question {
        key: Some(format!("{session_id}/1")),
        ..room.send()
    };
    let first = room.sent(&cluster.ask_leader(&question).await?)?;
    let expected = format!(
        "and the response to the first request with this key: seq {}, index {}",
        first.seq, first.index
    );
    let again = cluster.ask_leader(&question).await?;
    let is_same = again.body::<MessageSent>(201, &expected)? == first;
    again.expect(is_same, format_args!("201 {expected}"))?;
    room.whole(&cluster.ask_leader(&room.read("after=0&limit=1000")).await?)
}

/// Reads the inbox in two pages. It begins with the one message of the other room.
async fn inbox(cluster: &mut Cluster<'_>, room: &Room) -> Result<(), Mistake> {
    let path = format!("/v1/users/{}/inbox", room.author);
    let question = Question::get(format!("{path}?limit=1"));
    let first = cluster.ask_leader(&question).await?;
    let page: InboxPage<'_> = first.body(200, INBOX)?;
    let is_oldest = matches!(&page.messages[..], [one] if one.room_id != room.id && one.seq == 1);
    first.expect(is_oldest, "one message: the oldest in the user's rooms")?;
    let Ok(cursor) = page.cursor.parse::<u64>() else {
        return Err(first.wrong("a cursor that is a log index, as text"));
    };
    let question = Question::get(format!("{path}?limit=1000&after={cursor}"));
    let rest = cluster.ask_leader(&question).await?;
    let page: InboxPage<'_> = rest.body(200, INBOX)?;
    let shown = page.messages.iter().map(|it| (it.room_id, it.seq));
    let (id, count) = (room.id, room.count);
    let expected = format_args!("the seqs 1 to {count} of room {id}");
    rest.expect(shown.eq((1..=count).map(|seq| (id, seq))), expected)
}

/// Compares the replicas' digests.
async fn digests(cluster: &Cluster<'_>, index: u64) -> Result<(), Mistake> {
    let question = Question::get(format!("/v1/digest?index={index}"));
    let mut first = None;
    for replica in 0..cluster.urls.len() {
        let exchange = cluster.ask_until_served(replica, &question).await?;
        let answer: DigestAnswer = exchange.body(200, r#"{"index": …, "digest": "…"}"#)?;
        exchange.expect(answer.index == index, format_args!("index {index}"))?;
        let digest = first.get_or_insert_with(|| answer.digest.clone());
        let expected = format_args!("the digest of replica 1, {digest:?}");
        exchange.expect(answer.digest == *digest, expected)?;
    }
    Ok(())
}
