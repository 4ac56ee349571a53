//! Finds out whether a replica serves.

use telegraft_cluster::client::{AskError, ReplicaClient};
use telegraft_cluster::node::DiskTrouble;
use telegraft_cluster::raft::{LogIndex, Term};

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
        /// None if the replica does not respond.
        report: Option<Report>,
    },
}

/// What a replica that does not serve says about itself.
#[derive(Debug)]
pub(super) struct Report {
    /// The last entry of its log, which may not be durable yet.
    pub(super) last: (Term, LogIndex),
    pub(super) error: Option<String>,
}

impl Report {
    pub(super) fn has_full_disk(&self) -> bool {
        let full = DiskTrouble::Full.to_string();
        self.error
            .as_ref()
            .is_some_and(|error| error.contains(&full))
    }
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
            report: Some(Report {
                last: status
                    .log_terms
                    .last()
                    .map_or_default(|run| (run.term, run.last_index)),
                error: status.error,
            }),
        },
        (Err(why), Err(_)) | (Ok(()), Err(why)) => Health::Not {
            why,
            progress: None,
            report: None,
        },
    }
}
