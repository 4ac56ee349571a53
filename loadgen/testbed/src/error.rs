//! Why a local cluster cannot be started or controlled.

use std::io;
use std::path::PathBuf;

use telegraft_cluster::log::USE_LATER;
use telegraft_cluster::raft::NodeId;
use telegraft_cluster::tls::CertsError;
use telegraft_proxies::LinkError;

use super::namespaces::ToolError;

/// Why a local cluster could not be started or controlled.
#[derive(Debug, thiserror::Error)]
pub enum LocalError {
    /// The options or a call's arguments do not fit together, or do not fit the data directory.
    #[error("{0}")]
    Invalid(String),
    /// The machine lacks something that the cluster needs, such as a free port or root rights.
    #[error("{0}")]
    Unavailable(String),
    /// The operating system refused an operation.
    #[error("cannot {action}: {source}")]
    Io {
        /// The operation and what it works on.
        action: String,
        /// The system's answer.
        source: io::Error,
    },
    /// A program that sets up networks failed.
    #[error("cannot {action}: {source}")]
    Tool {
        /// The purpose of the command.
        action: String,
        /// The command and its error.
        source: ToolError,
    },
    /// `cluster.json` does not have the expected format.
    #[error("cannot understand {}: {source}", path.display())]
    Layout {
        /// The file.
        path: PathBuf,
        /// The first error in the file.
        source: serde_json::Error,
    },
    /// A later version of this program wrote `cluster.json`.
    #[error(
        "cannot understand {}: a later telegraft wrote this (schema_version {found}, and this \
         telegraft reads up to {known}). {USE_LATER}",
        path.display()
    )]
    LaterLayout {
        /// The file.
        path: PathBuf,
        /// The version that the file has.
        found: u32,
        /// The latest version that this program reads.
        known: u32,
    },
    /// The client that asks the replicas for their state could not be created.
    #[error("cannot make an HTTP client: {0}")]
    HttpClient(CertsError),
    /// The cluster has no replica with this id.
    #[error("there is no replica {0}")]
    UnknownReplica(NodeId),
    /// A replica cannot be started twice.
    #[error("replica {0} runs already")]
    AlreadyRunning(NodeId),
    /// The call needs a running replica.
    #[error("replica {0} does not run")]
    NotRunning(NodeId),
    /// A replica did not react to a signal as it should.
    #[error("replica {id} {problem}")]
    Replica {
        /// The replica.
        id: NodeId,
        /// What the replica did, with the last lines of its log if it has ended.
        problem: String,
    },
    /// No leader serves. The text describes each replica.
    #[error("{0}")]
    NotServing(String),
    /// Several replicas did not stop as they should.
    #[error("{}", lines(.0))]
    Several(Vec<LocalError>),
}

impl LocalError {
    pub(super) fn invalid(reason: impl Into<String>) -> Self {
        LocalError::Invalid(reason.into())
    }

    pub(super) fn unavailable(reason: impl Into<String>) -> Self {
        LocalError::Unavailable(reason.into())
    }

    /// Wraps the system's error. `action` follows "cannot", as in "lock port 8351".
    pub(super) fn io(action: impl Into<String>) -> impl FnOnce(io::Error) -> Self {
        let action = action.into();
        move |source| LocalError::Io { action, source }
    }

    /// Wraps the error of a network tool. `action` follows "cannot".
    pub(super) fn tool(action: impl Into<String>) -> impl FnOnce(ToolError) -> Self {
        let action = action.into();
        move |source| LocalError::Tool { action, source }
    }
}

fn lines(errors: &[LocalError]) -> String {
    let texts: Vec<String> = errors.iter().map(ToString::to_string).collect();
    texts.join("\n")
}

impl From<LinkError> for LocalError {
    fn from(error: LinkError) -> Self {
        match error {
            LinkError::Io { action, source } => LocalError::Io { action, source },
            refused => LocalError::invalid(refused.to_string()),
        }
    }
}
