//! Why a stress run fails.

use std::path::PathBuf;
use std::time::Duration;

use rustix::io::Errno;
use telegraft_formats::results::ResultsError;
use telegraft_formats::results::stress::FaultKind;
use telegraft_formats::workload::units::duration_text;
use telegraft_generator::driver::telegraft::routes::RoutesError;
use telegraft_generator::driver::{Failed, SetUpError};
use telegraft_testbed::LocalError;
use tokio::task::JoinError;

use crate::check::Reason;
use crate::faults::FaultError;
use crate::faults::schedule::TooShort;
use crate::jobs::JobError;

/// Why a stress run gives no verdict.
#[derive(Debug, thiserror::Error)]
pub enum StressError {
    /// The options make no sense, or this machine does not allow them.
    #[error(transparent)]
    Usage(#[from] UsageError),
    /// The seed or the result directory cannot be prepared.
    #[error(transparent)]
    Job(#[from] JobError),
    /// A local cluster could not be started.
    #[error(transparent)]
    Start(#[from] LocalError),
    /// The run failed.
    #[error(transparent)]
    Run(#[from] RunFailure),
    /// The run was interrupted before anything was recorded on this machine.
    #[error("interrupted before a history was recorded")]
    Interrupted,
    /// The run was interrupted while its history was checked, or twice. The history is complete.
    #[error("interrupted before the history was checked: `telegraft check {}` checks it", .0.display())]
    Unchecked(PathBuf),
    /// The history cannot be checked.
    #[error(transparent)]
    Check(#[from] telegraft_history::HistoryError),
    /// The thread that checked the history has panicked.
    #[error("cannot check the history: {0}")]
    CheckPanicked(JoinError),
    /// A result file could not be written.
    #[error(transparent)]
    Results(#[from] ResultsError),
}

impl StressError {
    /// The error of a run that was ended at once. The history is missing if it was on the
    /// generator's host.
    pub(super) fn interrupted(history: PathBuf) -> Self {
        if history.exists() {
            StressError::Unchecked(history)
        } else {
            StressError::Interrupted
        }
    }
}

/// Why the options of a stress run make no sense, or this machine does not allow them.
#[derive(Debug, thiserror::Error)]
pub enum UsageError {
    /// The machine does not allow network namespaces.
    #[error("--netns: {0}")]
    Namespaces(LocalError),
    /// A kind of fault that the user asked for is not possible.
    #[error("--faults {kind}: {reason}")]
    Fault {
        /// The kind of fault.
        kind: FaultKind,
        /// Why it is not possible.
        reason: Impossible,
    },
    /// The run is too short.
    #[error(transparent)]
    TooShort(#[from] TooShort),
    /// The run is longer than allowed.
    #[error("--duration can be {} at most", duration_text(*.0))]
    TooLong(Duration),
    /// There are no replicas, no clients or no rooms.
    #[error("--replicas, --clients and --rooms must each be at least 1")]
    Zero,
    /// There are more replicas, clients or rooms than allowed.
    #[error("--{what} {count}: a stress run has at most {most} {what}")]
    TooMany {
        /// What is counted, which is also the name of its option.
        what: &'static str,
        /// The number that was asked for.
        count: usize,
        /// The limit.
        most: usize,
    },
}

/// Why a kind of fault is not possible.
#[derive(Debug, thiserror::Error)]
pub enum Impossible {
    /// It is a fault of links, and there is one replica.
    #[error("a single replica has no links")]
    NoLinks,
    /// There is one replica, which must stay a member.
    #[error("the only replica cannot be removed")]
    OnlyMember,
    /// Network namespaces have no such fault.
    #[error("network namespaces support only partitions")]
    CutsOnly,
    /// The system is that of a system file, and the fault needs Telegraft's frames, metrics or
    /// members.
    #[error(
        "this fault works only on Telegraft's own replicas. A system file allows kill, pause, restart, partition, delay and throttle"
    )]
    OnlyTelegraft,
    /// The fault needs whole frames, and these are encrypted.
    #[error("the proxies cannot read encrypted frames. --insecure turns TLS off")]
    Encrypted,
    /// The fault needs root on the hosts.
    #[error("the agents on the hosts cannot mount small disks")]
    OnHosts,
    /// The machine does not allow small disks.
    #[error("{}", mount_failure(.0))]
    NoSmallDisks(LocalError),
}

/// Explains why no small disk could be mounted. Root in a container may lack the capability.
fn mount_failure(error: &LocalError) -> String {
    match error {
        LocalError::Io { source, .. } if Errno::from_io_error(source) == Some(Errno::PERM) => {
            "it needs root (CAP_SYS_ADMIN) to mount a tmpfs".to_owned()
        }
        other => other.to_string(),
    }
}

/// What went wrong in a run, apart from consistency violations.
#[derive(Debug, thiserror::Error)]
pub enum RunFailure {
    /// A fault could not be injected or healed.
    #[error(transparent)]
    Fault(#[from] FaultError),
    /// Replicas have crashed too often.
    #[error("replicas exited unexpectedly {0} times")]
    Deaths(usize),
    /// The replicas' addresses cannot be used.
    #[error(transparent)]
    Routes(#[from] RoutesError),
    /// The users, rooms and sessions could not be created.
    #[error(transparent)]
    SetUp(#[from] SetUpError),
    /// A connected majority with a leader has served no client during a fault, or the cluster did
    /// not recover after the faults.
    #[error("{0}")]
    Stalled(Reason),
    /// A replica that was removed did not join again after the faults.
    #[error("not all replicas rejoined within {} s", .0.as_secs())]
    NotMembers(Duration),
    /// A healed replica does not answer a read.
    #[error("replica {replica} has recovered, but reading {path} failed: {reason}")]
    Read {
        /// The replica.
        replica: u64,
        /// The path of the read.
        path: String,
        /// What is wrong with the response.
        reason: ReadError,
    },
    /// A healed replica does not give its digest.
    #[error("replica {replica} did not return its digest at index {index}")]
    NoDigest {
        /// The replica.
        replica: u64,
        /// The log index.
        index: u64,
    },
    /// A listener did not get the last messages of its room from the healed cluster.
    #[error("a subscriber did not reach the end of its room within {} s", .0.as_secs())]
    ListenersBehind(Duration),
    /// Clients did not end after the load.
    #[error("some clients did not finish their last operation")]
    ClientsHang,
    /// A task of the final reads has panicked.
    #[error("the final reads failed: {0}")]
    FinalReadsPanicked(#[source] JoinError),
}

impl From<RunFailure> for Reason {
    fn from(failure: RunFailure) -> Reason {
        match failure {
            RunFailure::Stalled(reason) => reason,
            other => Reason::from(other.to_string()),
        }
    }
}

/// Why a read gives no page.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The request failed.
    #[error(transparent)]
    Request(#[from] Failed),
    /// The response is not the expected JSON.
    #[error("cannot parse the response: {0}")]
    Answer(#[from] serde_json::Error),
    /// The cursor in the response is not a log index.
    #[error("the cursor {0:?} is not a number")]
    Cursor(String),
}
