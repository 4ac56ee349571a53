//! Applies three commands to the chat's state machine, and reads a message back. A vector stands for the log.
//!
//! ```sh
//! cargo run -p telegraft-cluster --example chat_state
//! ```

use std::error::Error;

use telegraft_cluster::chat::{Action, Chat, ChatMessage, Command, Found, Outcome, Page, Query};
use telegraft_cluster::raft::{Entry, Payload};

fn main() -> Result<(), Box<dyn Error>> {
    // Users and rooms get their ids in order, from 1.
    let actions = [
        Action::CreateUser {
            name: "Ada".to_owned(),
        },
        Action::CreateRoom {
            name: "lobby".to_owned(),
            description: String::new(),
            creator: 1,
        },
        Action::SendMessage {
            room_id: 1,
            author: 1,
            body: "Hello, world!".into(),
        },
    ];
    let mut chat = Chat::new();
    let mut log = Vec::new();
    for (index, action) in (1..).zip(actions) {
        let command = Command {
            key: None,
            sent_at_ms: 0,
            action,
        };
        let payload = command.encode();
        log.push(payload.clone());
        let entry = Entry {
            index,
            term: 1,
            payload: Payload::Command(payload),
        };
        match chat.apply(&entry)? {
            Some(Outcome::Refused(error)) => return Err(error.into()),
            outcome => println!("entry {index}: {outcome:?}"),
        }
    }

    // The chat knows in which entry a message is. The text is only in the log.
    let query = Query::Messages {
        room_id: 1,
        page: Page::Latest,
        limit: 10,
    };
    if let Found::Messages(references) = chat.query(&query)? {
        for reference in references {
            let payload = log[usize::try_from(reference.index)? - 1].clone();
            let message = ChatMessage::from_payload(reference, payload)?;
            println!("message {}: {:?}", message.seq, message.body);
        }
    }
    let (index, digest) = chat.applied();
    println!("digest at entry {index}: {digest}");
    Ok(())
}
