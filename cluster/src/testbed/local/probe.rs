//! Finds out whether a replica serves.

use crate::client::{AskError, ReplicaClient};
use crate::raft::{LogIndex, Term};

/// The state of a replica, from its own answers.
#[derive(Debug)]
pub(super) enum Health {
    /// The replica leads in this term and serves.
    Leads(Term),
    /// The replica serves but does not lead.
    Serves,
    /// The replica does not serve.
    Not {
        why: AskError,
        /// How far the replica's startup has progressed, if known.
        progress: Option<Progress>,
    },
}

/// How far a replica's start has come. Later stages compare as greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Progress {
    /// The replica verifies its log and does not answer yet. Its process has read this many bytes.
    Read(u64),
    /// The replica has applied the entries up to this one.
    Applied(LogIndex),
}

/// Asks the replica at `url` for its state.
pub(super) async fn health(client: &ReplicaClient, url: &str) -> Health {
    match (client.ready(url).await, client.status(url).await) {
        (Ok(()), Ok(status)) if status.role == "leader" => Health::Leads(status.term),
        (Ok(()), Ok(_)) => Health::Serves,
        (Err(why), Ok(status)) => Health::Not {
            why,
            progress: Some(Progress::Applied(status.applied_index)),
        },
        (Err(why), Err(_)) | (Ok(()), Err(why)) => Health::Not {
            why,
            progress: None,
        },
    }
}
