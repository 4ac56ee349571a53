//! Compares `--peers` with the log of a replica that starts, and names likely mistakes.

use std::collections::BTreeMap;

use crate::log::KnownPeers;
use crate::node::error::{FIRST_PEERS_ADVICE, NodeError};
use crate::node::settings::Settings;
use crate::node::settings::process::default_cluster_id;
use crate::raft::{NodeId, Restored};

/// Checks that the options name a member at an address that the log has or had for it. Otherwise
/// the data directory may be that of another cluster.
pub(crate) fn check_related(settings: &Settings, restored: &Restored) -> Result<(), NodeError> {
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
    let may_be_mistaken = may_have_had_wrong_peers(settings, &settings.cluster_id, restored);
    Err(NodeError::OtherPeers {
        directory: settings.data_dir.clone(),
        cluster_id: settings.cluster_id.clone(),
        members: members.join(","),
        advice: may_be_mistaken.then_some(FIRST_PEERS_ADVICE),
    })
}

/// Warns of each difference between the options and the log of a replica of `cluster_id`.
pub(crate) fn warn_of_differences(
    settings: &Settings,
    cluster_id: &str,
    restored: &Restored,
    known_peers: &KnownPeers,
) {
    let in_force = restored.in_force();
    let logged = in_force.all();
    for (id, given) in settings.members.members() {
        if let Some(logged) = logged.get(&id).filter(|logged| **logged != given) {
            tracing::warn!(
                "--peers has replica {id} at {given}, and the log has it at {logged}: both are tried. If it has moved to \
                 {given}, run `telegraft admin move {id} --peer {given} --target URL`. Otherwise correct --peers"
            );
        }
    }
    if may_have_had_wrong_peers(settings, cluster_id, restored) {
        tracing::warn!("{FIRST_PEERS_ADVICE}");
        return;
    }
    let strangers = strangers(settings, restored, known_peers.directories());
    if !strangers.is_empty() {
        let ids: Vec<String> = strangers.iter().map(NodeId::to_string).collect();
        tracing::warn!(
            "--peers names replicas that are not members in this replica's log: {}. The option adds \
             no members. Unless `telegraft admin` adds or has added them, they may be a separate \
             cluster, whose messages cannot be merged with those of cluster {cluster_id}. If so, \
             choose one cluster to keep, stop the other replicas, and move their data directories \
             away: these may hold acknowledged messages that the kept cluster lacks. Start each of \
             those replicas with an --id that the kept cluster has never used, and with --join URL \
             instead of --peers and --bootstrap. Then run `telegraft admin add ID --peer ADDRESS \
             --target URL`, where URL is a replica of the kept cluster",
            ids.join(", ")
        );
    }
}

/// Whether the cluster id comes from a first `--peers` that differs from the present one, and the
/// replica has never had a leader.
///
/// ⚠ Only such a replica may bootstrap again. In term 0 it has neither voted nor stored an entry.
fn may_have_had_wrong_peers(settings: &Settings, cluster_id: &str, restored: &Restored) -> bool {
    let first = &restored.configuration.voters;
    let given = &settings.members.voters;
    restored.hard_state.term == 0
        && restored.last_index == 0
        && first.contains_key(&settings.id)
        && given.contains_key(&settings.id)
        && first != given
        && cluster_id == default_cluster_id(first)
}

/// The replicas in the options that, as far as this replica knows, have never been members.
fn strangers(
    settings: &Settings,
    restored: &Restored,
    met: &BTreeMap<NodeId, String>,
) -> Vec<NodeId> {
    // A log that has dropped entries may have dropped the removal of a member that never started.
    // That removal needed a peer.
    let (base, _) = restored.base;
    if base > 0 && !met.is_empty() {
        return Vec::new();
    }
    let was_member = |id: NodeId| {
        let mut logged = restored.members.iter();
        met.contains_key(&id) || logged.any(|(_, members)| members.contains(id))
    };
    let given = settings.members.members().map(|(id, _)| id);
    given
        .filter(|id| *id != settings.id && !was_member(*id))
        .collect()
}
