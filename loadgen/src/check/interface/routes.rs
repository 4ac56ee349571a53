//! Checks the routes that every program has: sends, pages and the status.

use hyper::Method;
use serde_json::json;
use telegraft_cluster::http::api::{MessagePage, MessageSent};

use super::ConformanceError;
use super::cluster::Cluster;
use super::exchange::{Exchange, Request};

const SENT_EXAMPLE: &str = r#"{"room_id": …, "seq": …, "index": …}"#;
const PAGE_EXAMPLE: &str =
    r#"{"messages": [{"seq": …, "author": …, "body": …}, …], "applied_index": …}"#;

/// The ids of a user, and of two rooms of which it is a member.
#[derive(Clone, Copy, Debug)]
pub(super) struct Accounts {
    pub(super) user: u64,
    pub(super) rooms: [u64; 2],
}

/// The expected state of a room.
#[derive(Debug)]
pub(super) struct Room {
    pub(super) id: u64,
    pub(super) author: u64,
    /// The number of its messages.
    pub(super) count: u64,
    /// The index of the newest message in any room.
    pub(super) index: u64,
}

impl Room {
    fn text(&self, seq: u64) -> String {
        format!("message {seq} in room {}", self.id)
    }

    /// Returns the request that sends the room's next message.
    pub(super) fn send_request(&self) -> Request {
        let body = json!({"author": self.author, "body": self.text(self.count + 1)});
        let path = format!("/v1/rooms/{}/messages", self.id);
        Request::new(Method::POST, path, Some(body))
    }

    /// Checks the response to [`send_request`](Self::send_request), and counts the message.
    pub(super) fn check_sent(
        &mut self,
        exchange: &Exchange,
    ) -> Result<MessageSent, ConformanceError> {
        let sent: MessageSent = exchange.body(201, SENT_EXAMPLE)?;
        let id = self.id;
        let seq = self.count + 1;
        let previous_index = self.index;
        exchange.expect(sent.room_id == id, format_args!("room_id {id}"))?;
        let expected = format_args!("seq {seq}: it counts the messages of each room from 1");
        exchange.expect(sent.seq == seq, expected)?;
        let expected = format_args!(
            "an index above {previous_index}: it orders the messages of all rooms, from 1"
        );
        exchange.expect(sent.index > previous_index, expected)?;
        self.count = seq;
        self.index = sent.index;
        Ok(sent)
    }

    pub(super) fn read_request(&self, query: &str) -> Request {
        Request::get(format!("/v1/rooms/{}/messages?{query}", self.id))
    }

    /// Checks that a page has exactly the messages with these `seqs`.
    pub(super) fn check_page(
        &self,
        exchange: &Exchange,
        seqs: impl Iterator<Item = u64>,
        why: &str,
    ) -> Result<(), ConformanceError> {
        let page: MessagePage<'_> = exchange.body(200, PAGE_EXAMPLE)?;
        let seqs: Vec<u64> = seqs.collect();
        let actual_seqs = page.messages.iter().map(|message| message.seq);
        let expected = format_args!("the messages with the seqs {seqs:?}: {why}");
        exchange.expect(actual_seqs.eq(seqs.iter().copied()), expected)?;
        for message in &page.messages {
            let seq = message.seq;
            let author = self.author;
            let text = self.text(seq);
            let expected = format_args!("author {author} and body {text:?} at seq {seq}");
            exchange.expect(message.author == author && message.body == text, expected)?;
        }
        let index = self.index;
        let expected =
            format_args!("an applied_index of at least {index}, the index of the last message");
        exchange.expect(page.applied_index >= index, expected)
    }

    /// Checks that a page has all messages.
    pub(super) fn check_all_messages(&self, exchange: &Exchange) -> Result<(), ConformanceError> {
        self.check_page(exchange, 1..=self.count, "all of them are acknowledged")
    }
}

/// Checks sends and reads. Returns the second room, which then has all messages but one.
pub(super) async fn check(
    cluster: &mut Cluster<'_>,
    accounts: Accounts,
) -> Result<Room, ConformanceError> {
    let [mut first_room, mut room] = accounts.rooms.map(|id| Room {
        id,
        author: accounts.user,
        count: 0,
        index: 0,
    });
    let empty = cluster
        .ask_leader(&room.read_request("after=0&limit=10"))
        .await?;
    let expected = r#"200 {"messages": [], "applied_index": …}: a room without messages is empty"#;
    empty.expect(empty.status() == Some(200), expected)?;
    room.check_page(
        &empty,
        0..0,
        "nothing was sent, and the data directory is new",
    )?;
    first_room.check_sent(&cluster.ask_leader(&first_room.send_request()).await?)?;
    room.index = first_room.index;
    for _ in 0..3 {
        room.check_sent(&cluster.ask_leader(&room.send_request()).await?)?;
    }
    let newest = "without `after`, the newest ones, oldest first";
    for (query, seqs, why) in [
        ("after=0&limit=1000", 1..4, "all of this room, oldest first"),
        ("after=1&limit=1", 2..3, "the first one above `after`"),
        ("limit=2", 2..4, newest),
        ("limit=10", 1..4, newest),
        ("after=3&limit=10", 0..0, "there is none above `after`"),
        ("after=9&limit=10", 0..0, "there is none above `after`"),
        (
            "after=0&limit=10&consistency=linearizable",
            1..4,
            "it may ignore `consistency`",
        ),
    ] {
        room.check_page(
            &cluster.ask_leader(&room.read_request(query)).await?,
            seqs,
            why,
        )?;
    }
    check_followers(cluster, &mut room).await?;
    Ok(room)
}

/// Checks that each follower catches up, and that it serves a request or refuses it with 503.
async fn check_followers(
    cluster: &mut Cluster<'_>,
    room: &mut Room,
) -> Result<(), ConformanceError> {
    let leader = cluster.leader;
    for follower in (0..cluster.urls.len()).filter(|replica| *replica != leader) {
        let sent = cluster.ask(follower, &room.send_request()).await?;
        if !is_refusal(cluster, &sent)? {
            room.check_sent(&sent)?;
        }
        cluster.wait_until_applied(room).await?;
        let page = cluster
            .ask(follower, &room.read_request("after=0&limit=1000"))
            .await?;
        if !is_refusal(cluster, &page)? {
            room.check_all_messages(&page)?;
        }
    }
    cluster.wait_until_applied(room).await.map(drop)
}

/// Whether a follower has refused a request, as it may.
fn is_refusal(cluster: &Cluster<'_>, exchange: &Exchange) -> Result<bool, ConformanceError> {
    if let Some(leader_url) = exchange.leader_header() {
        let url = &cluster.urls[cluster.leader];
        let expected =
            format_args!("the header Telegraft-Leader: {url}, or none, but it is {leader_url:?}");
        exchange.expect(cluster.urls.contains(&leader_url), expected)?;
    }
    let status = exchange.status();
    let expected = "503 from a follower, or the same response as from the leader";
    exchange.expect(matches!(status, Some(200..300 | 503)), expected)?;
    Ok(status == Some(503))
}
