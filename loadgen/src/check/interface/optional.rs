//! Checks the optional API features that a system file declares with its key `has`.

use hyper::Method;
use serde_json::json;
use telegraft_cluster::http::api::{
    DigestAnswer, InboxPage, MessageSent, RoomCreated, UserCreated,
};
use telegraft_formats::systems::{Promise, Promises};
use telegraft_generator::driver::telegraft::builder::Opened;

use super::ConformanceError;
use super::cluster::Cluster;
use super::exchange::Request;
use super::routes::{Accounts, Room};

const INBOX_EXAMPLE: &str = r#"{"messages": [{"room_id": …, "seq": …, "author": …, "body": …}, …], "cursor": "…", "applied_index": …}"#;

/// Creates the user and the rooms of the check, if the program has accounts.
pub(super) async fn create_accounts(
    cluster: &mut Cluster<'_>,
    promises: Promises,
) -> Result<Accounts, ConformanceError> {
    let mut users = [1, 2];
    let mut rooms = [1, 2];
    if promises.has(Promise::Accounts) {
        for (number, id) in users.iter_mut().enumerate() {
            let body = json!({"name": format!("user-{number}")});
            let request = Request::new(Method::POST, "/v1/users", Some(body));
            let created = cluster.ask_leader(&request).await?;
            *id = created
                .body::<UserCreated>(201, r#"{"user_id": …}"#)?
                .user_id;
        }
        let [creator, user] = users;
        for (number, id) in rooms.iter_mut().enumerate() {
            let body =
                json!({"name": format!("room-{number}"), "description": "", "creator": creator});
            let request = Request::new(Method::POST, "/v1/rooms", Some(body));
            let created = cluster.ask_leader(&request).await?;
            *id = created
                .body::<RoomCreated>(201, r#"{"room_id": …}"#)?
                .room_id;
            let path = format!("/v1/rooms/{id}/members/{user}");
            let request = Request::new(Method::PUT, path, None);
            let joined = cluster.ask_leader(&request).await?;
            joined.expect(matches!(joined.status(), Some(200..300)), "204")?;
        }
    }
    Ok(Accounts {
        user: users[1],
        rooms,
    })
}

pub(super) async fn check(
    cluster: &mut Cluster<'_>,
    room: &mut Room,
    promises: Promises,
) -> Result<(), ConformanceError> {
    if promises.has(Promise::Once) {
        check_sessions(cluster, room).await?;
    }
    if promises.has(Promise::Inbox) {
        check_inbox(cluster, room).await?;
    }
    if promises.has(Promise::Lease) {
        let request = room.read_request("after=0&limit=1000&consistency=lease");
        room.check_all_messages(&cluster.ask_leader(&request).await?)?;
    }
    let index = cluster.wait_until_applied(room).await?;
    if promises.has(Promise::LocalReads) {
        let query = format!("after=0&limit=1000&consistency=local&min_index={index}");
        for replica in 0..cluster.urls.len() {
            let exchange = cluster
                .ask_until_served(replica, &room.read_request(&query))
                .await?;
            room.check_all_messages(&exchange)?;
        }
    }
    if promises.has(Promise::Digest) {
        check_digests(cluster, index).await?;
    }
    Ok(())
}

/// Sends a message twice with one idempotency key.
async fn check_sessions(
    cluster: &mut Cluster<'_>,
    room: &mut Room,
) -> Result<(), ConformanceError> {
    let request = Request::new(Method::POST, "/v1/sessions", None);
    let opened = cluster.ask_leader(&request).await?;
    let Opened { session_id, .. } = opened.body(201, r#"{"session_id": …}"#)?;
    let request = Request {
        key: Some(format!("{session_id}/1")),
        ..room.send_request()
    };
    let first = room.check_sent(&cluster.ask_leader(&request).await?)?;
    let expected = format!(
        "and the response to the first request with this key: seq {}, index {}",
        first.seq, first.index
    );
    let retry = cluster.ask_leader(&request).await?;
    let is_same = retry.body::<MessageSent>(201, &expected)? == first;
    retry.expect(is_same, format_args!("201 {expected}"))?;
    room.check_all_messages(
        &cluster
            .ask_leader(&room.read_request("after=0&limit=1000"))
            .await?,
    )
}

/// Reads the inbox in two pages. The first page must have the check's first message, which is the
/// only one that was not sent to `room`.
async fn check_inbox(cluster: &mut Cluster<'_>, room: &Room) -> Result<(), ConformanceError> {
    let path = format!("/v1/users/{}/inbox", room.author);
    let request = Request::get(format!("{path}?limit=1"));
    let first = cluster.ask_leader(&request).await?;
    let page: InboxPage<'_> = first.body(200, INBOX_EXAMPLE)?;
    let is_oldest = matches!(&page.messages[..], [one] if one.room_id != room.id && one.seq == 1);
    first.expect(is_oldest, "one message: the oldest in the user's rooms")?;
    let Ok(cursor) = page.cursor.parse::<u64>() else {
        return Err(first.mismatch("a cursor that is a log index, as text"));
    };
    let request = Request::get(format!("{path}?limit=1000&after={cursor}"));
    let rest = cluster.ask_leader(&request).await?;
    let page: InboxPage<'_> = rest.body(200, INBOX_EXAMPLE)?;
    let positions = page
        .messages
        .iter()
        .map(|message| (message.room_id, message.seq));
    let Room { id, count, .. } = *room;
    let expected = format_args!("the seqs 1 to {count} of room {id}");
    rest.expect(positions.eq((1..=count).map(|seq| (id, seq))), expected)
}

/// Compares the replicas' digests.
async fn check_digests(cluster: &Cluster<'_>, index: u64) -> Result<(), ConformanceError> {
    let request = Request::get(format!("/v1/digest?index={index}"));
    let mut first = None;
    for replica in 0..cluster.urls.len() {
        let exchange = cluster.ask_until_served(replica, &request).await?;
        let response: DigestAnswer = exchange.body(200, r#"{"index": …, "digest": "…"}"#)?;
        exchange.expect(response.index == index, format_args!("index {index}"))?;
        let digest = first.get_or_insert_with(|| response.digest.clone());
        let expected = format_args!("the digest of replica 1, {digest:?}");
        exchange.expect(response.digest == *digest, expected)?;
    }
    Ok(())
}
