//! Adds a replica, waits until it has caught up, and lets it vote.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use telegraft_cluster::http::NodeStatus;
use telegraft_cluster::http::api::MemberWanted;
use telegraft_formats::workload::units::parse_duration;
use telegraft_types::say;

use super::change::{Change, Retry};
use super::make_change;
use super::remote::{Remote, RequestError};
use super::target::TargetOptions;
use crate::exit::Failure;
use crate::runtime;

/// Without a terminal, a reason to wait is printed once it has stayed the same for this long.
const PRINT_AFTER: Duration = Duration::from_secs(2);

/// Where a new replica is, and how long to wait for it.
#[derive(Debug, clap::Args)]
pub(crate) struct NewReplica {
    /// Peer address of the new replica.
    ///
    /// Omit it with `telegraft cluster`, which then starts the replica itself.
    #[arg(long, value_name = "ADDRESS")]
    peer: Option<String>,
    /// Maximum time to wait for the new replica to catch up.
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "20m")]
    timeout: Duration,
}

impl NewReplica {
    /// The peer address of the new replica. Without `--peer`, a free loopback port is chosen,
    /// provided that all members use loopback.
    fn address(&self, status: &NodeStatus, id: u64) -> Result<String, Failure> {
        if let Some(peer) = &self.peer {
            return Ok(peer.clone());
        }
        if let Ok(member) = super::member(status, id) {
            return Ok(member.peer.clone());
        }
        let addresses = status.members.iter().map(|member| member.peer.parse());
        let addresses: Result<Vec<SocketAddr>, _> = addresses.collect();
        let local = addresses
            .ok()
            .filter(|all| all.iter().all(|address| address.ip().is_loopback()));
        let Some(local) = local else {
            return Err(Failure::usage(
                "--peer is missing: start the new replica with `telegraft node --join`, and give its peer address",
            ));
        };
        let highest = local.iter().map(SocketAddr::port).max().unwrap_or(0);
        let mut ports = highest.saturating_add(1)..=u16::MAX;
        ports
            .find(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).is_ok())
            .map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)).to_string())
            .ok_or_else(|| Failure::failed(format!("no port above {highest} is free")))
    }
}

/// Refuses an id or an address that a member already has, except the address of `replaced`. A
/// learner with the same id and address passes, so that an interrupted command can be repeated.
pub(crate) fn check_conflicts(
    target: &TargetOptions,
    status: &NodeStatus,
    id: u64,
    peer: &str,
    replaced: Option<u64>,
) -> Result<(), Failure> {
    for member in &status.members {
        let other = member.id;
        let conflict = if other == id && member.voter {
            format!("replica {id} is already a voter: a new replica needs a new ID")
        } else if other == id && member.peer != peer {
            format!(
                "replica {id} is a learner at {}: a new replica needs a new ID. To correct the address of this one: {}",
                member.peer,
                target.command(&format!("move {id} --peer {peer}"))
            )
        } else if other != id && member.peer == peer && replaced != Some(other) {
            format!(
                "replica {other} has this address. If replica {id} replaces it: {}",
                target.command(&format!("replace {other} --with {id} --peer {peer}"))
            )
        } else {
            continue;
        };
        return Err(Failure::failed(conflict));
    }
    Ok(())
}

/// Adds a member that votes once it has caught up. It takes the place of `replaced`, if there is
/// one. Returns the success message.
pub(crate) async fn add(
    remote: &Remote,
    target: &TargetOptions,
    status: &NodeStatus,
    id: Option<u64>,
    new: &NewReplica,
    replaced: Option<u64>,
) -> Result<String, Failure> {
    let Some(id) = id.or(status.next_id) else {
        return Err(Failure::failed("the members of this system cannot change"));
    };
    let peer = new.address(status, id)?;
    check_conflicts(target, status, id, &peer, replaced)?;
    let old = replaced.map(|old| super::member(status, old)).transpose()?;
    let added = make_change(remote, Change::add_learner(id, peer.clone())).await;
    added.map_err(|reason| match old {
        Some(old) if old.peer == peer && reason.is("change-refused") => Failure::failed(format!(
            "{reason}. Stop replica {} first. If it is stopped, run `{}`, and then add the new one",
            old.id,
            target.command(&format!("remove {}", old.id))
        )),
        _ if reason.is("id-taken") => lost_race(&reason),
        _ => reason.into(),
    })?;

    let is_new = super::member(status, id).is_err();
    let hint = if is_new && status.used_ids.contains(&id) {
        format!(
            "\nThe cluster has had a replica {id} before. Only that one's data directory is accepted: a new replica needs a new ID."
        )
    } else if is_new && new.peer.is_none() {
        "\nWithout --peer, only `telegraft cluster` can start the new replica.".to_owned()
    } else {
        String::new()
    };
    // The leader's response names the address if the leader has no link to the replica.
    let explain = |reason: &RequestError| match reason {
        RequestError::Refused(problem) if problem.detail.contains(&peer) => {
            format!("{reason}{hint}")
        }
        _ => reason.to_string(),
    };
    let resume_advice = match replaced {
        Some(old) => format!(
            "To continue later: {}",
            target.command(&format!("replace {old} --with {id}"))
        ),
        None => format!(
            "To promote it later: {}",
            target.command(&format!("promote {id}"))
        ),
    };
    let learner_advice = format!(
        "Replica {id} stays a learner.\n{resume_advice}\nTo remove it: {}",
        target.command(&format!("remove {id}"))
    );
    let voter = MemberWanted {
        peer: peer.clone(),
        voter: true,
        replaces: replaced,
    };
    let promotion = Change::PutNew { id, wanted: voter };
    let promoted = tokio::select! {
        () = runtime::interrupt()? => return Err(Failure::Interrupted(learner_advice)),
        promoted = promote(remote, &promotion, id, new.timeout, explain) => promoted,
    };
    match (promoted, replaced) {
        (Ok(()), None) => Ok(format!("Replica {id} is a voter.")),
        (Ok(()), Some(old)) => Ok(format!(
            "Replica {id} is a voter and replaces replica {old}, which is removed."
        )),
        (Err(reason @ RequestError::Unconfirmed(_)), _) => Err(reason.into()),
        (Err(reason), _) if reason.is("id-taken") => Err(lost_race(&reason)),
        (Err(reason), _) => {
            let is_rolled_back = if is_new && reason.is("wrong-peer") {
                // This learner will never catch up, and its address would block the next attempt.
                make_change(remote, Change::Remove { id }).await.is_ok()
            } else {
                false
            };
            let advice = if is_rolled_back {
                format!(
                    "The membership is unchanged. Check that {peer} is the new replica, and not one of another cluster \
                     with the same id."
                )
            } else {
                learner_advice
            };
            Err(Failure::failed(format!("{}\n{advice}", explain(&reason))))
        }
    }
}

/// The failure of a command whose id was free when it began.
fn lost_race(reason: &RequestError) -> Failure {
    Failure::failed(format!(
        "{reason}\nAnother command has taken this ID meanwhile. No voter was added or removed by this one: repeat it."
    ))
}

/// Promotes a learner once it has caught up, and shows the leader's refusals meanwhile. A
/// persistent refusal is formatted by `explain`.
async fn promote(
    remote: &Remote,
    promotion: &Change,
    id: u64,
    timeout: Duration,
    explain: impl Fn(&RequestError) -> String,
) -> Result<(), RequestError> {
    let style = ProgressStyle::with_template("{spinner} {msg} ({elapsed})");
    let progress = ProgressBar::new_spinner()
        .with_style(style.expect("the template is valid"))
        .with_finish(ProgressFinish::AndClear);
    progress.enable_steady_tick(Duration::from_millis(100));
    let mut last_reason = String::new();
    let mut since = Instant::now();
    let mut is_printed = false;
    let show_refusal = |reason: &RequestError| {
        let plain_reason = reason.to_string();
        // Compare reasons without their numbers, which change all the time.
        let without_digits = plain_reason.replace(|char: char| char.is_ascii_digit(), "");
        if without_digits != last_reason {
            last_reason = without_digits;
            since = Instant::now();
            is_printed = false;
        }
        let is_persistent = since.elapsed() >= PRINT_AFTER;
        let reason = if is_persistent {
            explain(reason)
        } else {
            plain_reason
        };
        let message = format!("Waiting for replica {id}: {reason}");
        if is_persistent && progress.is_hidden() && !is_printed {
            is_printed = true;
            say!("{message}");
        }
        progress.set_message(message);
    };
    promotion
        .make(remote, timeout, Retry::UntilCaughtUp, show_refusal)
        .await
}
