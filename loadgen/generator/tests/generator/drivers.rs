//! Tests the engine and the audit with a custom driver: an in-memory system whose sequence numbers
//! have gaps.

use std::assert_matches;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::http::Consistency;
use telegraft_cluster::http::api::{self, Message};
use telegraft_formats::settings::Added;
use telegraft_formats::workload::{Kind, Share, Step, Targets};
use telegraft_generator::audit::{CATCH_UP, Expected, Verdict, audit};
use telegraft_generator::driver::{
    Applied, Driver, Endpoint, Failed, InboxRead, MessageSink, NewMessage, Page, Pool, Populated,
    ReadBackError, Sent, Session, SetUpError, SetUpParams, Tries,
};
use telegraft_generator::engine::client::{Client, Ending};
use telegraft_generator::engine::set_up;
use telegraft_generator::engine::world::Checks;
use telegraft_generator::plan::People;
use telegraft_testbed::LocalOptions;
use tokio::time::Instant;

use crate::support::{NONCE, workload};

/// What the system does wrong with the fifth message.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Bug {
    None,
    Loses,
    Duplicates,
    Alters,
    /// It keeps all messages, but reads find none.
    StaleReads,
}

#[derive(Debug)]
struct Stored {
    room_id: u64,
    seq: u64,
    content: Bytes,
}

#[derive(Debug, Default)]
struct State {
    sends: u64,
    messages: Vec<Stored>,
}

impl State {
    fn store(&mut self, room_id: u64, seq: u64, content: Bytes) {
        self.messages.push(Stored {
            room_id,
            seq,
            content,
        });
    }
}

#[derive(Clone, Debug)]
struct InMemorySystem {
    bug: Bug,
    state: Arc<Mutex<State>>,
}

impl Driver for InMemorySystem {
    fn configure(&self, _: &mut LocalOptions, _: Option<&Path>, _: &Added) {}

    fn serves<'a>(&self, _: &'a str) -> BoxFuture<'a, bool> {
        Box::pin(async { true })
    }

    fn leader<'a>(&self, _: &'a [String]) -> BoxFuture<'a, Option<usize>> {
        Box::pin(async { Some(0) })
    }

    fn populate<'a>(
        &self,
        params: &'a SetUpParams,
        _: &'a [Endpoint],
        _used_rooms: u64,
    ) -> BoxFuture<'a, Result<Populated, SetUpError>> {
        let populated = Populated {
            users: (1..=params.people.users() as u64).collect(),
            rooms: (1..=params.people.rooms() as u64).collect(),
            sessions: vec![Box::new(self.clone())],
        };
        Box::pin(async { Ok(populated) })
    }

    fn applied<'a>(&self, _: &'a str) -> BoxFuture<'a, Result<Option<Applied>, ReadBackError>> {
        let index = self.state.lock().unwrap().sends;
        Box::pin(async move {
            Ok(Some(Applied {
                id: None,
                index,
                last_index: index,
            }))
        })
    }

    fn read_back<'a>(
        &self,
        _cluster: &'a [String],
        _: &'a str,
        rooms: &'a [u64],
        _: u64,
        sink: &'a mut dyn MessageSink,
    ) -> BoxFuture<'a, Result<Option<String>, ReadBackError>> {
        for Stored {
            room_id,
            seq,
            content,
        } in &self.state.lock().unwrap().messages
        {
            let api::NewMessage { author, body } = serde_json::from_slice(content).unwrap();
            let message = Message {
                seq: *seq,
                author,
                body,
                sent_at: 0,
            };
            sink.message(rooms.iter().position(|id| id == room_id).unwrap(), &message);
        }
        Box::pin(async { Ok(None) })
    }
}

impl Session for InMemorySystem {
    fn move_to(&mut self, _: &Pool) {}

    fn set_delay(&mut self, _: Duration) {}

    fn another(
        &self,
        _: usize,
        _: &Pool,
    ) -> BoxFuture<'static, Result<Box<dyn Session>, SetUpError>> {
        panic!("these tests have a fixed number of sessions")
    }

    fn inbox<'a>(
        &'a mut self,
        _: u64,
        _: Option<&'a str>,
        _: usize,
        _: &'a mut Tries,
    ) -> BoxFuture<'a, Result<InboxRead, Failed>> {
        panic!("these tests read no inbox")
    }

    fn join<'a>(
        &'a mut self,
        _: u64,
        _: u64,
        _: &'a mut Tries,
    ) -> BoxFuture<'a, Result<(), Failed>> {
        panic!("these tests join no room")
    }

    fn send<'a>(
        &'a mut self,
        message: NewMessage,
        _: &'a mut Tries,
    ) -> BoxFuture<'a, Result<Sent, Failed>> {
        let mut state = self.state.lock().unwrap();
        state.sends += 1;
        let NewMessage {
            room_id, content, ..
        } = message;
        let seq = state.sends * 10;
        match (self.bug, state.sends) {
            (Bug::Loses, 5) => {}
            (Bug::Duplicates, 5) => {
                state.store(room_id, seq, content.clone());
                state.store(room_id, seq + 1, content);
            }
            (Bug::Alters, 5) => {
                let altered = String::from_utf8_lossy(&content).replace("mno", "MNO");
                state.store(room_id, seq, altered.into());
            }
            _ => state.store(room_id, seq, content),
        }
        Box::pin(async move {
            Ok(Sent {
                room_id,
                seq,
                index: 0,
            })
        })
    }

    fn read<'a>(
        &'a mut self,
        page: Page,
        _: &'a mut Tries,
    ) -> BoxFuture<'a, Result<Vec<u64>, Failed>> {
        if self.bug == Bug::StaleReads {
            return Box::pin(async { Ok(Vec::new()) });
        }
        let after = page.after.unwrap_or(0);
        let state = self.state.lock().unwrap();
        let seqs = state
            .messages
            .iter()
            .filter(|message| message.room_id == page.room_id && message.seq > after)
            .map(|message| message.seq)
            .take(page.limit)
            .collect();
        Box::pin(async { Ok(seqs) })
    }

    fn create_room<'a>(
        &'a mut self,
        _: String,
        _: u64,
        _: &'a mut Tries,
    ) -> BoxFuture<'a, Result<u64, Failed>> {
        panic!("these tests create no room")
    }
}

/// Returns a system, and its only client, which has sent four messages to each of three rooms.
async fn prefilled(bug: Bug, checks: Checks) -> (&'static InMemorySystem, Client) {
    let state = Arc::default();
    let driver = Box::leak(Box::new(InMemorySystem { bug, state }));
    let params = SetUpParams {
        transport: Default::default(),
        nonce: NONCE.to_owned(),
        people: Arc::new(People::new(&workload(1).population, 1)),
        connections: 1,
        consistency: Consistency::Linearizable,
        targets: Targets::Leader,
        has_ids: true,
        prefill_bytes: 64,
        share: Share::WHOLE,
        all_users: true,
        deadline: Instant::now(),
    };
    let clients = set_up(driver, params, &[], checks, 0).await;
    (driver, clients.unwrap().remove(0))
}

async fn audit_with(bug: Bug) -> Verdict {
    let (driver, client) = prefilled(bug, Checks::Ascending { fresh: true }).await;
    assert_eq!(client.ledger.acknowledged.len(), 12);
    let expected = Expected {
        nonce: NONCE.to_owned(),
        rooms: client.world().rooms.clone(),
        share: Share::WHOLE,
        ledgers: vec![client.ledger],
        gapless: false,
    };
    audit(driver, expected, &["memory".to_owned()], 0, CATCH_UP)
        .await
        .0
}

#[tokio::test]
async fn a_driver_that_keeps_every_message_passes_the_audit() {
    assert_eq!(audit_with(Bug::None).await, Verdict::Ok { replicas: 1 });
}

#[tokio::test]
async fn a_driver_that_loses_duplicates_or_alters_one_message_fails_the_audit() {
    for (bug, finding) in [
        (
            Bug::Loses,
            "message 4 of client 0 was acknowledged and is lost",
        ),
        (Bug::Duplicates, "message 4 of client 0 is stored twice"),
        (Bug::Alters, "seq 50 of room 2 was altered"),
    ] {
        let verdict = audit_with(bug).await;
        assert_matches!(verdict, Verdict::Violated(_));
        assert!(verdict.text().contains(finding), "{verdict:?}");
    }
}

#[tokio::test]
async fn a_stale_read_is_wrong_only_if_the_system_guarantees_fresh_reads() {
    let read = Step {
        due_ns: 0,
        kind: Kind::Read,
        user: 0,
        room: 0,
        size: 10,
        latest: true,
    };
    for (bug, fresh, outcome) in [
        (Bug::None, true, Ending::Ok),
        (Bug::StaleReads, false, Ending::Ok),
        (Bug::StaleReads, true, Ending::Failed),
    ] {
        let (_, mut client) = prefilled(bug, Checks::Ascending { fresh }).await;
        assert_eq!(client.perform(&read).await, outcome, "{bug:?}, {fresh}");
        assert_eq!(client.findings.is_empty(), outcome == Ending::Ok);
    }
}
