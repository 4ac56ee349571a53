//! Decides what `telegraft cluster` starts in a data directory, for
//! [`LocalOptions::needs_only_majority`](super::LocalOptions).
//!
//! 1. The decision comes before any write, so a refused start changes nothing.
//! 2. A start serves one cluster, and names each directory that it does not use. ⚠ It never
//!    bootstraps a new cluster beside a log.
//!
//! `directory.rs` reads the directories, and `clusters.rs` groups them. `decision.rs` plans the
//! start, and `remedy.rs` finds the ways out of a refusal. These three steps after the reading are
//! pure functions. `wording.rs` has the messages.

mod clusters;
mod decision;
mod directory;
#[cfg(test)]
mod examples;
#[cfg(test)]
mod histories;
#[cfg(test)]
mod model;
mod remedy;
mod wording;

use std::collections::BTreeSet;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;

pub(super) use decision::{Listing, Plan};
pub(super) use wording::RESTORE_ADVICE;

use decision::{Loss, Refusal};
use directory::Directories;

use super::ports::LOOPBACK;
use super::{LocalError, layout};
use crate::node::Survivor;
use crate::raft::NodeId;

/// Reads the replicas' directories in `data_dir`, plans the start, and prints its warnings. Returns
/// none if no cluster has ever run there. Writes nothing.
///
/// # Errors
/// The start is refused, or `data_dir` cannot be listed.
pub(super) fn plan(data_dir: &Path, mut listing: Listing) -> Result<Option<Plan>, LocalError> {
    let directories = directory::read_all(data_dir)?;
    if directories.is_empty() && !listing.is_recorded {
        warn_of_stray_logs(data_dir);
        return Ok(None);
    }
    if !listing.is_recorded {
        listing.running_elsewhere = running_elsewhere(&directories);
    }
    let plan = decision::decide(&listing, &directories)
        .map_err(|reason| refuse(data_dir, &listing, &directories, reason))?;
    for warning in wording::warnings(data_dir, &directories, &plan) {
        crate::say!("⚠ {warning}");
    }
    for id in &plan.superseded {
        crate::say!("{}", wording::superseded(data_dir, *id));
    }
    for id in &plan.started_by_user {
        crate::say!("{}", wording::started_by_user(*id));
    }
    if plan.loss == Some(Loss::EmptyChat) {
        warn_of_stray_logs(data_dir);
    }
    Ok(Some(plan))
}

/// Returns the error of a refused start, with its remedies.
fn refuse(
    data_dir: &Path,
    listing: &Listing,
    directories: &Directories,
    reason: Refusal,
) -> LocalError {
    // This also reads the checkpoints, which would slow down a start that succeeds.
    let mut recoverable: Vec<_> = directories.keys().copied().collect();
    recoverable.retain(|id| Survivor::open(&layout::replica_dir(data_dir, *id)).is_ok());
    let remedies = remedy::find_all(listing, directories, &recoverable);
    LocalError::NotServing(wording::refusal(data_dir, directories, reason, &remedies))
}

/// The members without a directory whose peer address is in use on this machine.
fn running_elsewhere(directories: &Directories) -> BTreeSet<NodeId> {
    let logs = directories
        .values()
        .filter_map(|found| found.log.as_ref().ok());
    let members = logs.flat_map(|log| log.members.all());
    members
        .filter(|(id, address)| !directories.contains_key(id) && is_in_use(address))
        .map(|(id, _)| id)
        .collect()
}

fn is_in_use(address: &str) -> bool {
    let address = address.parse::<SocketAddr>();
    address.is_ok_and(|address| address.ip() == LOOPBACK && TcpListener::bind(address).is_err())
}

fn warn_of_stray_logs(data_dir: &Path) {
    for path in directory::find_stray_logs(data_dir) {
        crate::say!("⚠ {}", wording::stray_log(&path));
    }
}
