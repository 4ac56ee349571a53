//! Adds a replica, waits until it has caught up, and lets it vote.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use telegraft_cluster::http::NodeStatus;
use telegraft_cluster::http::api::MemberWanted;
use telegraft_loadgen::values::parse_duration;

use super::change::{BUSY_TIMEOUT, Change};
use super::remote::{Remote, RequestError};
use crate::exit::Failure;
use crate::runtime;

/// Where a new replica is, and how long to wait for it.
#[derive(Debug, clap::Args)]
pub(crate) struct Place {
    /// Address where the new replica listens for the other ones.
    ///
    /// Without it, `telegraft cluster` starts the replica, if the cluster runs with that.
    #[arg(long, value_name = "ADDRESS")]
    peer: Option<String>,
    /// Longest time to wait until the new replica has caught up.
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "20m")]
    timeout: Duration,
}

impl Place {
    /// The address of the new replica. Without `--peer`, it is a free one on this machine, if the others are there too.
    fn address(&self, status: &NodeStatus, id: u64) -> Result<String, Failure> {
        if let Some(peer) = &self.peer {
            return Ok(peer.clone());
        }
        if let Some(member) = status.members.iter().find(|member| member.id == id) {
            return Ok(member.peer.clone());
        }
        let addresses = status.members.iter().map(|member| member.peer.parse());
        let addresses: Result<Vec<SocketAddr>, _> = addresses.collect();
        let local = addresses
            .ok()
            .filter(|all| all.iter().all(|it| it.ip().is_loopback()));
        let Some(local) = local else {
            return Err(Failure::usage(
                "--peer is missing: start the new replica with `telegraft node --join`, and give the address where it \
                 listens for the others",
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

/// Refuses the number of a member. A learner with the same address passes, so that an interrupted command can be repeated.
pub(crate) fn check_new(status: &NodeStatus, id: u64, peer: &str) -> Result<(), Failure> {
    let taken = match status.members.iter().find(|member| member.id == id) {
        Some(member) if member.voter => "votes already".to_owned(),
        Some(member) if member.peer != peer => format!("is a learner at {}", member.peer),
        _ => return Ok(()),
    };
    Err(Failure::failed(format!(
        "replica {id} {taken}: a new replica needs a new number"
    )))
}

/// Adds a member that votes once it has caught up. It takes the place of `replaced`, if there is one. Returns what was done.
pub(crate) async fn add(
    remote: &Remote,
    id: Option<u64>,
    place: &Place,
    replaced: Option<u64>,
) -> Result<String, Failure> {
    let status = remote.status().await?;
    let id = match id {
        Some(id) => id,
        None => remote.next_id().await?,
    };
    let peer = place.address(&status, id)?;
    check_new(&status, id, &peer)?;
    if let Some(old) = replaced
        && status.members.iter().all(|member| member.id != old)
    {
        return Err(Failure::failed(format!("replica {old} is no member")));
    }
    let put = |voter, replaces| Change::Put {
        id,
        wanted: MemberWanted {
            peer: peer.clone(),
            voter,
            replaces,
        },
    };
    put(false, None)
        .make(remote, BUSY_TIMEOUT, false, |_| {})
        .await?;

    let style = ProgressStyle::with_template("{spinner} {msg} ({elapsed})");
    let progress = ProgressBar::new_spinner().with_style(style.expect("the template is valid"));
    progress.enable_steady_tick(Duration::from_millis(100));
    let interrupt = runtime::interrupt()?;
    let promotion = put(true, replaced);
    let promoted = promotion.make(remote, place.timeout, true, |reason| {
        progress.set_message(format!("Waiting for replica {id}: {reason}"));
    });
    let stays = format!(
        "Replica {id} stays a learner. To let it vote later: telegraft admin promote {id}. To remove it: telegraft admin \
         remove {id}"
    );
    let promoted = tokio::select! {
        () = interrupt => Err(Failure::Interrupted(stays)),
        promoted = promoted => promoted.map_err(|reason| match reason {
            RequestError::Unconfirmed(_) => reason.into(),
            _ => Failure::failed(format!("{reason}\n{stays}")),
        }),
    };
    progress.finish_and_clear();
    promoted?;
    Ok(match replaced {
        Some(old) => format!("Replica {id} votes in the place of replica {old}, which is removed."),
        None => format!("Replica {id} votes."),
    })
}
