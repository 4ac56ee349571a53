//! The command line of a replica.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use telegraft_cluster::node::{Retention, http_threads};
use telegraft_cluster::raft::NodeId;
use telegraft_types::Conditions;

use super::namespaces::Network;
use super::{LocalCluster, Member, System};

/// The arguments with which a replica gets its conditions.
fn condition_arguments(conditions: &Conditions) -> Vec<String> {
    let Conditions { network, sync_time } = conditions;
    let mut arguments = Vec::new();
    for (name, time) in [
        ("--rtt", network.round_trip),
        ("--jitter", network.jitter),
        ("--sync-time", *sync_time),
    ] {
        if !time.is_zero() {
            arguments.push(format!("{name}={}ns", time.as_nanos()));
        }
    }
    if let Some(rate) = network.bytes_per_s {
        arguments.push(format!("--bandwidth={rate}"));
    }
    arguments
}

/// The name of a replica's process.
pub(super) const NAME: &str = "telegraft";

/// Returns a command without arguments that runs `binary`, in the replica's namespace if it has one.
pub(super) fn telegraft(binary: &Path, id: NodeId, network: Option<&Network>) -> Command {
    match network {
        Some(network) => network.command_inside(id, binary),
        None => {
            let mut command = Command::new(binary);
            // `ps` shows this name. The binary's path may be a number in `/proc`.
            command.arg0(NAME);
            command
        }
    }
}

/// Builds the command that starts a member of the cluster.
pub(super) fn command(cluster: &LocalCluster, member: &Member) -> Command {
    let LocalCluster {
        options,
        known,
        members,
        ..
    } = cluster;
    let (id, network) = (member.replica.id, cluster.network.as_ref());
    let mut command = telegraft(&options.binary, id, network);
    let listen = member.reservation.listen.to_string();
    let http_threads = options
        .http_threads
        .unwrap_or_else(|| http_threads(members.len()));
    match options.system {
        System::Null => {
            command.args(["null", "--listen", &listen]);
        }
        System::Telegraft => {
            command
                .args(["node", "--id", &id.to_string()])
                .args(["--listen", &listen])
                .args(["--peer-listen", &member.reservation.peer_listen.to_string()]);
            if options.public_address.is_some() {
                command.args(["--advertise-url", &member.replica.url]);
            }
            if known.joined.contains_key(&id) {
                let others = cluster
                    .all_replicas()
                    .into_iter()
                    .filter(|other| other.id != id);
                let urls: Vec<String> = others.map(|other| other.url).collect();
                if urls.is_empty() {
                    // There is no cluster to join. The replica has its cluster in its log, or fails at once.
                    // ⚠ With `--bootstrap`, an emptied one would serve an empty chat.
                    command.args(["--peers", &format!("{id}={}", member.replica.peer)]);
                } else {
                    command.args(["--join", &urls.join(",")]);
                }
            } else {
                let founders = (1..).zip(&known.founders);
                let peers: Vec<String> = founders
                    .map(|(id, addresses): (NodeId, _)| format!("{id}={}", addresses.peer_listen))
                    .collect();
                command
                    .args(["--peers", &peers.join(",")])
                    // `--bootstrap` only affects an empty directory. If a replica has lost its data, its peers refuse
                    // it.
                    .args(member.may_bootstrap.then_some("--bootstrap"))
                    .args(
                        options
                            .cluster_id
                            .iter()
                            .flat_map(|id| ["--cluster-id", id]),
                    );
            }
            command
                .args(["--durability", &options.durability.to_string()])
                .args(["--mailbox", &options.mailbox.to_string()])
                .arg("--data-dir")
                .arg(&member.replica.data_dir);
            if let Some(bytes) = options.segment_bytes {
                command.args(["--segment-bytes", &bytes.to_string()]);
            }
            let Retention { messages, bytes } = options.retention;
            for (name, limit) in [("--retain-messages", messages), ("--retain-bytes", bytes)] {
                if let Some(limit) = limit {
                    command.args([name, &limit.to_string()]);
                }
            }
            command.args(
                options
                    .origins
                    .iter()
                    .flat_map(|origin| ["--allow-origin", origin]),
            );
            let mut conditions = options.conditions;
            if let Some((_, time)) = options.uneven.slow_disk.filter(|(slow, _)| *slow == id) {
                conditions.sync_time = conditions.sync_time.max(time);
            }
            command.args(condition_arguments(&conditions));
            for (other, addresses) in (1..).zip(&known.founders) {
                if let Some(time) = options.uneven.round_trips.get(&(id, other)) {
                    // A follower forwards writes to the leader's address for clients.
                    let both = [addresses.peer_listen, addresses.listen];
                    command.args(both.map(|to| format!("--rtt-to={to}={}ns", time.as_nanos())));
                }
            }
            if options.needs_only_majority {
                // A restored replica does not know the ids that were used after its backup.
                let used_ids = known.removed.iter().chain(&cluster.unused_ids);
                command.args(used_ids.map(|id| format!("--used-id={id}")));
            }
            command.args(&options.arguments);
        }
    }
    if let Some(directory) = &options.certs {
        command.arg("--certs").arg(directory);
    } else if !member.reservation.listen.ip().is_loopback() {
        // Only this machine can reach its namespaces. Any other such address is one that the user has asked for.
        command.arg("--insecure");
    }
    command.args(["--http-threads", &http_threads.to_string()]);
    command.arg("--exit-with-parent");
    command
}
