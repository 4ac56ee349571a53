//! How long the chat's state machine takes for a send, for a retry of one, and for an inbox.
//!
//! `cargo bench --bench chat_apply`

#![allow(missing_docs, clippy::unwrap_used, reason = "a benchmark may panic")]

use std::assert_matches;

use bytes::Bytes;
use criterion::{Criterion, criterion_group, criterion_main};
use telegraft_cluster::chat::{Action, Chat, Command, Outcome, Query, SessionKey};
use telegraft_cluster::raft::{Entry, Payload};

/// A chat with a user in a few rooms.
struct World {
    chat: Chat,
    index: u64,
    user: u64,
    rooms: Vec<u64>,
    session: u64,
}

impl World {
    fn new() -> Self {
        let mut world = World {
            chat: Chat::new(),
            index: 0,
            user: 0,
            rooms: Vec::new(),
            session: 0,
        };
        let user = Action::CreateUser {
            name: "user".to_owned(),
        };
        let Outcome::UserCreated { user_id } = world.apply(None, user) else {
            panic!("no user");
        };
        world.user = user_id;
        for room in 0..8 {
            let room = Action::CreateRoom {
                name: format!("room-{room}"),
                description: String::new(),
                creator: user_id,
            };
            let Outcome::RoomCreated { room_id } = world.apply(None, room) else {
                panic!("no room");
            };
            world.rooms.push(room_id);
        }
        let Outcome::SessionRegistered { session_id, .. } =
            world.apply(None, Action::RegisterSession)
        else {
            panic!("no session");
        };
        world.session = session_id;
        world
    }

    fn apply(&mut self, key: Option<SessionKey>, action: Action) -> Outcome {
        self.index += 1;
        let command = Command {
            key,
            sent_at_ms: self.index,
            action,
        };
        let entry = Entry {
            index: self.index,
            term: 1,
            payload: Payload::Command(command.encode()),
        };
        self.chat.apply(&entry).unwrap().unwrap()
    }

    fn send(&mut self, sequence: u64, body: &Bytes) {
        let room = self.rooms[usize::try_from(sequence).unwrap() % self.rooms.len()];
        let key = SessionKey {
            session_id: self.session,
            sequence,
        };
        let send = Action::SendMessage {
            room_id: room,
            author: self.user,
            body: body.clone(),
        };
        let outcome = self.apply(Some(key), send);
        assert_matches!(outcome, Outcome::Sent { .. });
    }
}

fn chat_apply(criterion: &mut Criterion) {
    let body = Bytes::from(vec![b'b'; 128]);
    let mut group = criterion.benchmark_group("chat_apply");
    let mut world = World::new();
    let mut sequence = 0;
    group.bench_function("send", |bencher| {
        bencher.iter(|| {
            sequence += 1;
            world.send(sequence, &body);
        });
    });
    world.send(sequence + 1, &body);
    group.bench_function("retry", |bencher| {
        bencher.iter(|| world.send(sequence + 1, &body));
    });

    let mut world = World::new();
    for sequence in 1..=10_000 {
        world.send(sequence, &body);
    }
    let inbox = |after| Query::Inbox {
        user_id: world.user,
        after,
        limit: 50,
    };
    for (name, after) in [
        ("inbox-of-50", world.index - 50),
        ("inbox-empty", world.index),
    ] {
        let query = inbox(after);
        group.bench_function(name, |bencher| {
            bencher.iter(|| world.chat.query(&query).unwrap());
        });
    }
    group.finish();
}

criterion_group!(benches, chat_apply);
criterion_main!(benches);
