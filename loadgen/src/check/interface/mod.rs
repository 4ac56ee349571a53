//! Checks the program of a system file before any load: starts a cluster of its own, and makes a
//! few requests, one after the other. It ends at the first wrong response.
//!
//! | file | subject |
//! |---|---|
//! | `exchange.rs` | a request with its response, and what is expected of it |
//! | `cluster.rs` | waiting for the replicas, and asking the leader |
//! | `routes.rs` | the three routes that every program has |
//! | `optional.rs` | the optional API features |
//! | `stall.rs` | whether a cluster has stalled, and what its status showed. `stress` uses it too |

mod cluster;
mod exchange;
mod optional;
mod routes;
pub(crate) mod stall;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use cluster::{Cluster, STATUS_TRIES};
use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::raft::NodeId;
use telegraft_formats::systems::SystemFile;
use telegraft_generator::driver::{FileProgram, START_LIMIT};
use telegraft_testbed::{LinkFault, Links, LocalError, LocalOptions, NotReady, Program, Replica};

use super::status_time::StatusTime;
use crate::launch::output::quoted;
use crate::launch::{Launcher as _, local};

/// The check is retried, because a busy machine can depose a leader, which then need not respond to
/// its pending request.
const MAX_TRIES: usize = 5;

/// How long a crashed replica may take to end.
const EXIT_GRACE: Duration = Duration::from_millis(100);

/// How the replicas of a job reach each other.
#[derive(Clone, Copy, Debug)]
pub(crate) enum PeerLinks {
    /// The job cuts or delays links, so the replicas' traffic must pass its proxies.
    Proxied,
    /// The job also works if the replicas bypass these links.
    Unchecked(Links),
}

impl PeerLinks {
    pub(crate) fn proxied_if(needs_proxies: bool, otherwise: Links) -> Self {
        if needs_proxies {
            PeerLinks::Proxied
        } else {
            PeerLinks::Unchecked(otherwise)
        }
    }
}

/// Why a program cannot be measured.
#[derive(Debug, thiserror::Error)]
pub enum InterfaceError {
    /// There is no directory for the replicas' data.
    #[error("cannot make a temporary directory: {0}")]
    Directory(io::Error),
    /// The processes cannot be started.
    #[error(transparent)]
    Start(#[from] LocalError),
    /// The job needs link faults or delays, and these would have no effect.
    #[error(
        "the replicas acknowledged writes, but no traffic passed the proxies with which this job cuts or delays their links.\n\
         Each replica must bind {{peer_listen}}, and dial the addresses in {{peers}} over TCP. A runtime that finds its peers by itself, \
         such as distributed Erlang or Akka, must be given these addresses: see docs/reference/actor-runtimes.md.\n\
         Jobs without link faults and delays still work, such as `bench write-heavy` and `stress --faults kill,pause,restart`"
    )]
    BypassedProxies,
    /// A replica does something wrong.
    #[error(
        "replica {} {}\n{}{}The logs and the data of all replicas are in {}",
        mistake.replica,
        mistake.defect,
        quoted(output),
        output_hint(output),
        kept.display()
    )]
    Replica {
        /// The replica, and what it did wrong.
        mistake: Box<ConformanceError>,
        /// The end of its log.
        output: String,
        /// The directory of the cluster.
        kept: PathBuf,
    },
}

impl InterfaceError {
    /// Returns the cluster's directory, if the error is only that a single replica does not elect
    /// itself.
    pub(crate) fn data_dir_if_single_replica_is_leaderless(&self) -> Option<&Path> {
        let InterfaceError::Replica { mistake, kept, .. } = self else {
            return None;
        };
        match mistake.defect {
            Defect::NoLeaderAlone => Some(kept),
            _ => None,
        }
    }
}

/// The first thing that a replica has done wrong.
#[derive(Debug)]
pub struct ConformanceError {
    replica: NodeId,
    defect: Defect,
}

#[derive(Debug, thiserror::Error)]
enum Defect {
    #[error("has exited ({0}). It must stay in the foreground until it gets a signal")]
    Ended(String),
    #[error(
        "does not listen on {0} after {limit} s. It must serve HTTP at the address in {{listen}}. If the command compiles the \
         program, build it first",
        limit = START_LIMIT.as_secs()
    )]
    NotListening(String),
    #[error(
        "lost its leadership during a request, in each of {MAX_TRIES} attempts without any fault. Its heartbeats must \
         come well before the election timeout, and must reset the followers' timers"
    )]
    Deposed,
    #[error(
        "does not take the role \"leader\" when it is alone. Count its own vote before any reply comes, or use --replicas 3"
    )]
    NoLeaderAlone,
    #[error(
        "gave no status in {STATUS_TRIES} attempts, and the replicas keep holding elections: the term rose from {first} to {last}. \
         Heartbeats must come well before the election timeout, and the timeouts must be random and longer than a round of votes \
         with its fsyncs"
    )]
    RisingTerms { first: u64, last: u64 },
    #[error("does not reach applied_index = last_index, although nothing is being sent:{0}")]
    Stalled(String),
    #[error(
        "gave a wrong response\n  request   {request}\n  response  {response}\n  expected  {expected}"
    )]
    WrongResponse {
        request: String,
        response: String,
        expected: String,
    },
}

/// Names the usual cause of an error in a replica's output.
fn output_hint(output: &str) -> &'static str {
    if output.contains("EADDRINUSE") || output.to_lowercase().contains("address already in use") {
        "Bind only {listen} and {peer_listen}. The addresses in {peers} may be those of proxies.\n"
    } else if output.starts_with("telegraft: cannot start") && output.contains("No such file") {
        "If it is a script that exists, check the interpreter in its first line, and save it without Windows line endings.\n"
    } else {
        ""
    }
}

/// Starts a program without waiting for it. The check waits by itself, so that it can say what is
/// missing.
#[derive(Debug)]
struct ProgramWithoutReadyCheck(&'static SystemFile);

impl Program for ProgramWithoutReadyCheck {
    fn command(&self, members: &[Replica], member: &Replica) -> io::Result<Command> {
        FileProgram(self.0.clone()).command(members, member)
    }

    fn ready<'a>(&'a self, _: &'a [Replica]) -> BoxFuture<'a, Result<(), NotReady>> {
        Box::pin(async { Ok(()) })
    }
}

/// Checks a cluster of the file's program. `binary` is `telegraft`. The cluster's directory is kept
/// only if a replica fails the check. Returns whether the responses wait for a delayed ACK.
pub(crate) async fn check(
    file: &'static SystemFile,
    replicas: usize,
    links: PeerLinks,
    binary: &Path,
) -> Result<bool, InterfaceError> {
    for _ in 1..MAX_TRIES {
        match check_once(file, replicas, links, binary).await {
            Err(InterfaceError::Replica { mistake, kept, .. })
                if matches!(mistake.defect, Defect::Deposed) =>
            {
                let _ = fs::remove_dir_all(kept);
            }
            checked => return checked,
        }
    }
    check_once(file, replicas, links, binary).await
}

async fn check_once(
    file: &'static SystemFile,
    replicas: usize,
    links: PeerLinks,
    binary: &Path,
) -> Result<bool, InterfaceError> {
    let directory = tempfile::TempDir::with_prefix("telegraft-check-");
    let directory = directory.map_err(InterfaceError::Directory)?;
    let options = LocalOptions {
        replicas,
        links: match links {
            PeerLinks::Proxied => Links::Faulty { seed: 0 },
            PeerLinks::Unchecked(links) => links,
        },
        program: Some(Arc::new(ProgramWithoutReadyCheck(file))),
        ..LocalOptions::new(binary, directory.path())
    };
    let launcher = local::start(options, LinkFault::default()).await?;
    let mut carried_at_start = 0;
    let checked = async {
        let mut cluster = Cluster::wait_for(&launcher).await?;
        // A runtime may use the given addresses only to discover its peers.
        carried_at_start = launcher.carried_bytes();
        let accounts = optional::create_accounts(&mut cluster, file.promises()).await?;
        let mut room = routes::check(&mut cluster, accounts).await?;
        optional::check(&mut cluster, &mut room, file.promises()).await?;
        Ok::<_, ConformanceError>(StatusTime::measure(&cluster.urls[cluster.leader]).await)
    };
    let mistake = match checked.await {
        Ok(timing) => {
            let is_bypassed = replicas > 1 && launcher.carried_bytes() == carried_at_start;
            launcher.kill_all().await?;
            if is_bypassed && matches!(links, PeerLinks::Proxied) {
                return Err(InterfaceError::BypassedProxies);
            }
            return Ok(timing.is_some_and(|timing| timing.waits_for_ack));
        }
        Err(mistake) => mistake,
    };
    // A crash explains a wrong response, so report the crash instead. A replica's connections may
    // close a moment before it has exited.
    tokio::time::sleep(EXIT_GRACE).await;
    let mistake = cluster::first_exit(&launcher).unwrap_or(mistake);
    Err(InterfaceError::Replica {
        output: launcher.cluster.last_log_lines(mistake.replica),
        mistake: Box::new(mistake),
        kept: directory.keep(),
    })
}
