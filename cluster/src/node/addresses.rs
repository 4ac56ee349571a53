//! Compares the members' addresses in the options with those in the log.

use std::collections::BTreeMap;

use super::{NodeError, Settings};
use crate::raft::{NodeId, Restored};

/// Checks that the options name a member at an address that the log has or had for it. Otherwise the data directory may be
/// that of another cluster.
pub(super) fn check_related(settings: &Settings, restored: &Restored) -> Result<(), NodeError> {
    let is_related = restored.members.iter().any(|(_, members)| {
        let (logged, mut given) = (members.all(), settings.members.members());
        given.any(|(id, address)| logged.get(&id) == Some(&address))
    });
    if is_related {
        return Ok(());
    }
    let members = restored.in_force();
    let members = members.all().into_iter();
    let members: Vec<String> = members.map(|(id, at)| format!("{id}={at}")).collect();
    Err(NodeError::OtherPeers {
        directory: settings.data_dir.clone(),
        cluster_id: settings.cluster_id.clone(),
        members: members.join(","),
    })
}

/// Returns the addresses in the options, and warns of each that differs from the one in the log.
pub(super) fn given(
    settings: &Settings,
    logged: &BTreeMap<NodeId, &str>,
) -> BTreeMap<NodeId, String> {
    for (id, given) in settings.members.members() {
        if let Some(logged) = logged.get(&id).filter(|logged| **logged != given) {
            tracing::warn!(
                "--peers has replica {id} at {given}, and the log has it at {logged}: both are tried. If it has moved to \
                 {given}, run `telegraft admin move {id} --peer {given}`. Otherwise correct --peers"
            );
        }
    }
    let given = settings.members.members();
    given.map(|(id, at)| (id, at.to_owned())).collect()
}
