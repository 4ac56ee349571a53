//! The chat's answers in JSON.

use serde::Serialize;

use super::api::{
    Member, MemberPage, MessageSent, RoomCreated, RoomFound, SessionCreated, UserCreated, UserFound,
};
use super::pages;
use super::problem::Failure;
use super::reply::{Reply, json, no_content};
use crate::chat::{Answer, Outcome};
use crate::raft::LogIndex;

/// The answer to a write.
pub(super) fn outcome(outcome: Outcome) -> Result<Reply, Failure> {
    Ok(match outcome {
        Outcome::SessionRegistered { session_id, window } => {
            json(201, &SessionCreated { session_id, window })
        }
        Outcome::UserCreated { user_id } => json(201, &UserCreated { user_id }),
        Outcome::RoomCreated { room_id } => json(201, &RoomCreated { room_id }),
        Outcome::Joined | Outcome::Dropped => no_content(),
        Outcome::Sent {
            room_id,
            seq,
            index,
            term,
        } => json(
            201,
            &MessageSent {
                room_id,
                seq,
                index,
                term,
            },
        ),
        Outcome::Refused(error) => return Err(error.into()),
    })
}

/// The answer to a read.
pub(super) fn found(answer: Answer, applied_index: LogIndex) -> Reply {
    match answer {
        Answer::User(user_id) => json(200, &UserFound { user_id }),
        Answer::Room(room_id) => json(200, &RoomFound { room_id }),
        Answer::Members(members) => json(
            200,
            &MemberPage {
                members: members
                    .into_iter()
                    .map(|(user_id, name)| Member { user_id, name })
                    .collect(),
                applied_index,
            },
        ),
        Answer::Messages(messages) => pages::short(&messages, None, applied_index),
        Answer::Inbox { messages, cursor } => pages::short(&messages, Some(cursor), applied_index),
    }
}

/// The answer to a read that begins after the last message: an empty page with `beyond_end`. Only an inbox has a `cursor`.
pub(super) fn beyond_end(cursor: Option<LogIndex>, applied_index: LogIndex) -> Reply {
    #[derive(Serialize)]
    struct EmptyPage {
        messages: [(); 0],
        #[serde(skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
        applied_index: LogIndex,
        beyond_end: bool,
    }
    let page = EmptyPage {
        messages: [],
        cursor: cursor.map(|cursor| cursor.to_string()),
        applied_index,
        beyond_end: true,
    };
    json(200, &page)
}
