use super::*;
use crate::body::MessageId;

/// A server whose address says what it does: `leader`, `follower`, `breaks` (at each send) or
/// `down`. It acknowledges a message with the `seq` 100 × `client_seq` + the length of its address,
/// so a test can tell which server responded.
#[derive(Clone, Debug)]
struct FakeConnection {
    url: String,
}

impl Connection for FakeConnection {
    async fn open(url: &str, _: Consistency) -> Result<Self, Trouble> {
        if url == "down" {
            return Err(Trouble::Refused);
        }
        Ok(FakeConnection {
            url: url.to_owned(),
        })
    }

    fn new_handle(&self) -> Self {
        self.clone()
    }

    async fn is_leader(&mut self) -> Result<bool, Trouble> {
        Ok(self.url == "leader")
    }

    async fn send(&mut self, send: &Outgoing) -> Result<u64, Trouble> {
        if self.url == "breaks" {
            return Err(Trouble::Reset);
        }
        Ok(send.client_seq * 100 + self.url.len() as u64)
    }

    async fn read(&mut self, range: Range) -> Result<Vec<u64>, Trouble> {
        Ok(vec![range.from])
    }
}

/// Returns the sessions of some clients of one thread.
fn sessions(
    urls: &[&str],
    targets: Targets,
    clients: usize,
) -> Vec<MultiplexedSession<FakeConnection>> {
    let cluster = Arc::new(Cluster {
        urls: urls.iter().map(|url| (*url).to_owned()).collect(),
        targets,
        consistency: Consistency::Local,
        has_ids: true,
        shard: Share::WHOLE,
        rooms: vec![RoomSeqs::default()],
    });
    let slots = Slots::default();
    let session = |client| MultiplexedSession {
        cluster: Arc::clone(&cluster),
        slots: slots.clone(),
        handles: BTreeMap::new(),
        next_server: client,
        last_destination: Destination::Leader,
        delay: Duration::ZERO,
    };
    (0..clients).map(session).collect()
}

async fn send(session: &mut impl Session) -> (Result<u64, Failed>, Vec<Trouble>) {
    let message = NewMessage {
        id: MessageId {
            client: 0,
            number: 0,
        },
        room_id: 1,
        content: bytes::Bytes::new(),
    };
    let mut tries = Tries::default();
    let sent = session.send(message, &mut tries).await;
    (sent.map(|sent| sent.seq), tries.troubles)
}

/// Sends a message, and returns the address length of the server that acknowledged it.
async fn responding_server(session: &mut impl Session) -> u64 {
    let (seq, _) = send(session).await;
    seq.unwrap() % 100
}

#[tokio::test]
async fn the_clients_of_one_thread_reach_every_server() {
    let urls = ["a", "bb", "ccc"];
    for (client, mut session) in (1..).zip(sessions(&urls, Targets::Any, 3)) {
        for _ in 0..2 {
            assert_eq!(responding_server(&mut session).await, client);
        }
    }
    let mut session = sessions(&urls, Targets::RoundRobin, 1).remove(0);
    for server in [1, 2, 3, 1] {
        assert_eq!(responding_server(&mut session).await, server);
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_send_is_retried_at_the_next_server_with_the_same_seq() {
    let mut session = sessions(&["breaks", "down", "ccc"], Targets::Any, 1).remove(0);
    let attempt_errors = vec![Trouble::Reset, Trouble::Refused];
    assert_eq!(send(&mut session).await, (Ok(103), attempt_errors));
    assert_eq!(send(&mut session).await, (Ok(203), Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn a_send_without_an_id_is_repeated_only_if_it_had_no_effect() {
    let mut session = sessions(&["down", "breaks", "ccc"], Targets::Any, 1).remove(0);
    Arc::get_mut(&mut session.cluster).unwrap().has_ids = false;
    let (sent, attempt_errors) = send(&mut session).await;
    assert!(sent.unwrap_err().maybe);
    assert_eq!(attempt_errors, [Trouble::Refused, Trouble::Reset]);
    assert_eq!(send(&mut session).await, (Ok(203), Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn clients_of_the_leader_send_to_no_other_server() {
    let mut session = sessions(&["down", "follower", "leader"], Targets::Leader, 1).remove(0);
    assert_eq!(send(&mut session).await, (Ok(106), Vec::new()));
    let mut session = sessions(&["down", "follower"], Targets::Leader, 1).remove(0);
    let (sent, _) = send(&mut session).await;
    assert_eq!(sent.unwrap_err().trouble, Trouble::Timeout);
}

#[test]
fn the_latest_page_starts_limit_messages_before_the_end() {
    let room = RoomSeqs::default();
    let from = |limit| {
        let page = Page {
            room_id: 1,
            after: None,
            limit,
        };
        room.range(page).from
    };
    assert_eq!(from(3), 1);
    for seq in [7, 3, 11, 20, 15] {
        room.record_acknowledged(seq);
    }
    assert_eq!([from(1), from(3), from(9)], [20, 11, 3]);
    for seq in 100..2_000 {
        room.record_acknowledged(seq);
    }
    assert_eq!(locked(&room.newest).len(), MAX_LIMIT);
    assert_eq!(from(MAX_LIMIT), 1_000);
}
