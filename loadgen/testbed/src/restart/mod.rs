//! Decides what `telegraft cluster` starts in a data directory, for
//! [`LocalOptions::needs_only_majority`](super::LocalOptions).
//!
//! 1. The decision comes before any write, so a refused start changes nothing.
//! 2. A start serves one cluster, and names each directory that it does not use. ⚠ It never
//!    begins a new chat: only an empty directory gets one (`../first_start.rs`).
//!
//! `directory.rs` reads the directories, and `clusters.rs` groups them. `decision.rs` plans the
//! start, `conflict.rs` compares the logs, `order.rs` says which replicas start first, and `remedy.rs`
//! finds the ways out of a refusal. These steps after the reading are pure functions. `own_entries.rs` counts
//! what each way out keeps, `permissions.rs` repairs a directory that cannot be read, and `wording.rs` has the messages.

mod clusters;
mod conflict;
mod decision;
mod directory;
#[cfg(test)]
mod examples;
#[cfg(test)]
mod histories;
#[cfg(test)]
mod model;
#[cfg(test)]
mod on_disk;
mod order;
mod own_entries;
mod permissions;
mod remedy;
mod wording;

use std::collections::BTreeSet;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;

use telegraft_cluster::env::ReadOnlyDisk;
use telegraft_cluster::node::{Survivor, refuse_if_last_copy};
use telegraft_cluster::raft::NodeId;

pub(super) use decision::{Listing, Plan};
pub(super) use order::StartOrder;
pub(super) use wording::{RESTORE_ADVICE, newest_log_advice};

use decision::Refusal;
use directory::{Directories, Directory};
use remedy::Remedy;

use super::ports::LOOPBACK;
use super::{LocalError, layout};

/// Reads the replicas' directories in `data_dir`, which is not empty, plans the start, and prints
/// its warnings. Writes nothing.
///
/// # Errors
/// The start is refused, or `data_dir` cannot be listed.
pub(super) fn plan(data_dir: &Path, mut listing: Listing) -> Result<Plan, LocalError> {
    let content = layout::content(data_dir)?;
    let directories = directory::read_all(data_dir, &content);
    if !listing.is_recorded {
        listing.running_elsewhere = running_elsewhere(&directories);
    }
    let plan = decision::decide(&listing, &directories).map_err(|reason| {
        let details = match reason {
            Refusal::NoDirectory => wording::other_content(&content),
            Refusal::Denied => wording::repairs(&permissions::repairs(data_dir, &directories)),
            _ => {
                let remedies = remedies(data_dir, &listing, &directories);
                let own_entries = count_own_entries(data_dir, &directories, &remedies);
                wording::choices(data_dir, &directories, reason, &remedies, &own_entries)
            }
        };
        LocalError::NotServing(wording::refusal(data_dir, reason, &details))
    })?;
    for id in plan.order.replicas() {
        // The others could serve without this replica, but the user must choose between their messages.
        refuse_if_last_copy(&ReadOnlyDisk, &layout::replica_dir(data_dir, id))
            .map_err(|error| LocalError::NotServing(error.to_string()))?;
    }
    for warning in wording::warnings(data_dir, &directories, &plan) {
        telegraft_types::say!("⚠ {warning}");
    }
    for id in &plan.superseded {
        telegraft_types::say!("{}", wording::superseded(data_dir, *id));
    }
    for id in &plan.started_by_user {
        telegraft_types::say!("{}", wording::started_by_user(*id));
    }
    Ok(plan)
}

/// Whether a replica in `data_dir` may hold messages, or that is unknown.
pub(super) fn has_data(data_dir: &Path) -> bool {
    layout::content(data_dir).map_or(true, |content| {
        let directories = directory::read_all(data_dir, &content);
        directories.values().any(Directory::has_data)
    })
}

/// Returns the ways out of a refused start.
fn remedies(data_dir: &Path, listing: &Listing, directories: &Directories) -> Vec<Remedy> {
    // This also reads the checkpoints, which would slow down a start that succeeds.
    let mut recoverable: Vec<_> = directories.keys().copied().collect();
    recoverable.retain(|id| Survivor::open(&layout::replica_dir(data_dir, *id)).is_ok());
    remedy::find_all(listing, directories, &recoverable)
}

/// For each of several `remedies`, the number of entries that only it serves. Empty if one of their logs is corrupt.
fn count_own_entries(data_dir: &Path, directories: &Directories, remedies: &[Remedy]) -> Vec<u64> {
    if remedies.len() < 2 {
        return Vec::new();
    }
    let paths = remedies.iter().map(|remedy| {
        let (number, _) = remedy.served(directories)?;
        Some(layout::replica_dir(data_dir, number))
    });
    let paths: Option<Vec<_>> = paths.collect();
    paths
        .and_then(|paths| own_entries::count(&paths).ok())
        .unwrap_or_default()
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
