//! `telegraft admin`: shows and changes the members of a running cluster.

mod change;
mod digest;
mod join;
mod remote;
mod table;
mod target;

use std::path::PathBuf;
use std::time::Duration;

use change::{BUSY_TIMEOUT, Change, Retry};
use clap::Subcommand;
use digest::Comparison;
pub(crate) use remote::{Remote, RequestError};
use serde::Serialize;
use table::Members;
pub(crate) use target::TargetOptions;
use telegraft_cluster::client::distance::limit_across;
use telegraft_cluster::http::api::MemberWanted;
use telegraft_cluster::http::{MemberStatus, NodeStatus};
use telegraft_cluster::tls::Right;
use telegraft_generator::driver::telegraft::target::parse_target;
use telegraft_types::say;

use crate::args::Format;
use crate::exit::{Exit, Failure};
use crate::help::heading;
use crate::{certs, output, runtime};

/// How long the replicas take to try a new address, and to show the outcome in their status.
const REDIAL_TIME: Duration = Duration::from_millis(700);

/// The first replica of the first local cluster.
const DEFAULT_TARGET: &str = "http://127.0.0.1:8351";

const EXAMPLES: &str = "\
Examples:
  Show the replicas of a cluster:
    telegraft admin status --target 127.0.0.1:8351

  Add a replica to a cluster that runs with `telegraft cluster`:
    telegraft admin add --target 127.0.0.1:8351

  Add a fourth replica to any other cluster. Start it in one terminal:
    telegraft node --id 4 --listen 127.0.0.1:8354 --peer-listen 127.0.0.1:9354 \\
      --data-dir data/node-4 --join 127.0.0.1:8351
  and make it a member from another one:
    telegraft admin add 4 --peer 127.0.0.1:9354 --target 127.0.0.1:8351

  Replace replica 3, whose disk is lost, by replica 4, which is started as above:
    telegraft admin replace 3 --with 4 --peer 127.0.0.1:9354 \\
      --target 127.0.0.1:8351

  Tell the cluster that replica 2 has a new peer address:
    telegraft admin move 2 --peer 127.0.0.1:9452 --target 127.0.0.1:8351

Any replica can be the target: it forwards changes to the leader.";

/// Show a running cluster's status, or change its membership.
///
/// Changes are atomic, and the cluster keeps serving clients. It rejects a change that would leave it without a working
/// majority.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
    /// Replicas to contact; required to change the members.
    ///
    /// One member that knows the leader is enough. For `status`, `digest` and `transfer`, the default is 127.0.0.1:8351.
    #[arg(long, value_name = "URL,…", global = true, help_heading = heading::CLUSTER)]
    #[arg(value_delimiter = ',', value_parser = parse_target)]
    target: Vec<String>,
    /// Use TLS and the admin-token in this directory, from `telegraft certs`.
    #[arg(long, value_name = "DIR", help_heading = heading::CLUSTER, global = true)]
    certs: Option<PathBuf>,
    /// Output format.
    #[arg(long, global = true, help_heading = heading::OUTPUT, value_enum, default_value_t)]
    format: Format,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show the status and errors of all replicas.
    ///
    /// Exits with 1 if no leader is known.
    Status,
    /// Compare the state digests of all replicas.
    ///
    /// Skips replicas that do not respond or lag too far behind. Exits with 3 if the digests differ, and otherwise with 1
    /// if it compared no majority of the voters.
    Digest,
    /// Add a replica, and promote it to voter once it has caught up.
    ///
    /// `telegraft cluster` starts it by itself. In other clusters, start it with `telegraft node --join`.
    Add {
        /// ID of the new replica, never used before [default: the next one].
        #[arg(value_name = "ID", value_parser = id_parser())]
        id: Option<u64>,
        #[command(flatten)]
        new: join::NewReplica,
    },
    /// Replace a replica with a new one.
    ///
    /// Use this when a replica's disk is lost or its log is corrupt. One membership change removes the old replica and promotes
    /// the new one.
    Replace {
        /// Replica to remove.
        #[arg(value_name = "OLD", value_parser = id_parser())]
        old: u64,
        /// ID of the new replica, never used before [default: the next one].
        #[arg(long, value_name = "NEW", value_parser = id_parser())]
        with: Option<u64>,
        #[command(flatten)]
        new: join::NewReplica,
    },
    /// Add a learner (a non-voting replica).
    AddLearner {
        /// ID of the new replica, never used before.
        #[arg(value_name = "ID", value_parser = id_parser())]
        id: u64,
        /// Peer address of the new replica.
        #[arg(long, value_name = "ADDRESS")]
        peer: String,
    },
    /// Promote a learner to voter. It must have caught up.
    Promote {
        /// The learner.
        #[arg(value_name = "ID", value_parser = id_parser())]
        id: u64,
    },
    /// Remove a replica. Stop its process afterwards.
    Remove {
        /// The replica.
        #[arg(value_name = "ID", value_parser = id_parser())]
        id: u64,
    },
    /// Change a replica's peer address.
    ///
    /// Start the replica at its new address first. To move all replicas at once, start each with the new addresses in
    /// --peers, and then run this command for each.
    Move {
        /// The replica.
        #[arg(value_name = "ID", value_parser = id_parser())]
        id: u64,
        /// New peer address.
        #[arg(long, value_name = "ADDRESS")]
        peer: String,
    },
    /// Transfer leadership to another replica.
    Transfer {
        /// The next leader.
        #[arg(value_name = "ID", value_parser = id_parser())]
        id: u64,
    },
}

impl Command {
    fn changes_members(&self) -> bool {
        !matches!(
            self,
            Command::Status | Command::Digest | Command::Transfer { .. }
        )
    }
}

fn id_parser() -> clap::builder::RangedU64ValueParser {
    clap::value_parser!(u64).range(1..1 << 53)
}

pub(crate) fn run(mut args: Args) -> Result<Exit, Failure> {
    if args.target.is_empty() {
        // The default port belongs to whichever local cluster started first.
        if args.command.changes_members() {
            return Err(Failure::usage(
                "--target is missing: a change of members must name its cluster. Give the URL of any replica, \
                 as `telegraft cluster` prints it",
            ));
        }
        args.target.push(DEFAULT_TARGET.to_owned());
    }
    let certs = args.certs.as_deref();
    let urls = certs::targets(args.target, certs, Right::Admin)?;
    let target = TargetOptions::new(&urls, certs);
    let remote = Remote::new(urls);
    let result =
        runtime::launcher()?.block_on(execute(args.command, &remote, &target, args.format));
    result.map_err(|failure| match failure {
        Failure::Request(error) if error.is("no-leader") => Failure::failed(format!(
            "{error}\n`{}` shows which replicas are missing.",
            target.command("status")
        )),
        other => other,
    })
}

async fn execute(
    command: Command,
    remote: &Remote,
    target: &TargetOptions,
    format: Format,
) -> Result<Exit, Failure> {
    let before = remote.status().await.map_err(|error| match error {
        RequestError::Unreachable(_) => Failure::failed(format!(
            "{error}\nIf another replica is running, pass its URL with --target."
        )),
        other => other.into(),
    })?;
    let status = &before;
    let success_message = match command {
        Command::Status => {
            let cluster_id = status.cluster_id.clone();
            let (members, foreign_targets) = tokio::join!(
                Members::fetch(remote, before),
                remote.foreign_targets(&cluster_id)
            );
            show(format, &members, &members.text())?;
            for (url, other) in foreign_targets {
                say!("warning: {url} belongs to cluster {other}, and this is cluster {cluster_id}");
            }
            return Ok(members.exit());
        }
        Command::Digest => {
            let members = Members::fetch(remote, before).await;
            let comparison = Comparison::make(remote, &members).await?;
            show(format, &comparison, &comparison.text())?;
            return comparison.exit(&members);
        }
        _ if status.leader.is_none() && !remote::is_member(status) => {
            return Err(Failure::failed(format!(
                "replica {} is not a member of its cluster, and knows no leader: name a member in --target",
                status.id
            )));
        }
        Command::Add { id, new } => join::add(remote, target, status, id, &new, None).await?,
        Command::Replace { old, with, new } => {
            join::add(remote, target, status, with, &new, Some(old)).await?
        }
        Command::AddLearner { id, peer } => {
            join::check_conflicts(target, status, id, &peer, None)?;
            make_change(remote, Change::add_learner(id, peer)).await?;
            format!("Replica {id} is a learner.")
        }
        Command::Promote { id } => {
            let voter = true;
            put_member(remote, id, member(status, id)?.peer.clone(), voter).await?;
            format!("Replica {id} is a voter.")
        }
        Command::Move { id, peer } => {
            put_member(remote, id, peer.clone(), member(status, id)?.voter).await?;
            warn_of_member_error(remote, id).await;
            format!("Replica {id} is at {peer} now. Use this address wherever --peers names it.")
        }
        Command::Remove { id } => {
            make_change(remote, Change::Remove { id }).await?;
            format!("Replica {id} is removed. Its process can be stopped.")
        }
        Command::Transfer { id } => {
            make_change(remote, Change::Lead { id }).await?;
            format!("Replica {id} is the leader.")
        }
    };
    match format {
        Format::Text => output::print(&format!("{success_message}\n"))?,
        Format::Json => {
            let members = Members::fetch(remote, remote.status().await?).await;
            show(format, &members, "")?;
        }
    }
    Ok(Exit::Done)
}

fn member(status: &NodeStatus, id: u64) -> Result<&MemberStatus, Failure> {
    let member = status.members.iter().find(|member| member.id == id);
    member.ok_or_else(|| Failure::failed(format!("replica {id} is not a member")))
}

/// Says what is wrong with a replica that has just moved, once its peers have tried the new
/// address.
async fn warn_of_member_error(remote: &Remote, id: u64) {
    // The wait is longer if the replicas are far away.
    tokio::time::sleep(limit_across(REDIAL_TIME)).await;
    let Ok(status) = remote.status().await else {
        return;
    };
    let members = Members::fetch(remote, status).await.members;
    let moved = members.into_iter().find(|member| member.id == id);
    if let Some(error) = moved.and_then(|member| member.error) {
        say!("warning: replica {id}: {error}");
    }
}

/// Changes a member.
async fn put_member(
    remote: &Remote,
    id: u64,
    peer: String,
    voter: bool,
) -> Result<(), RequestError> {
    let wanted = MemberWanted {
        peer,
        voter,
        replaces: None,
    };
    make_change(remote, Change::Put { id, wanted }).await
}

async fn make_change(remote: &Remote, change: Change) -> Result<(), RequestError> {
    change
        .make(remote, BUSY_TIMEOUT, Retry::WhileBusy, |_| {})
        .await
}

fn show(format: Format, document: &impl Serialize, text: &str) -> Result<(), Failure> {
    match format {
        Format::Text => output::print(text),
        Format::Json => {
            let json = serde_json::to_string(document).map_err(Failure::failed)?;
            output::print(&format!("{json}\n"))
        }
    }
}
