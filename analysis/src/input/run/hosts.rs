//! The hosts of a run, and the lower bound that their RTTs and fsync times put on write latency.

use telegraft_formats::results::{Measurement, RunLine, RunRow, Testbed};

/// The parts of a write's minimum latency, in microseconds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct WritePath {
    /// The round trip to the leader, and that to the follower that completes a majority.
    pub(crate) network_us: f64,
    /// The second of these round trips alone.
    pub(crate) peer_us: f64,
    /// The fsync time of that follower, or of a single replica.
    pub(crate) sync_us: f64,
}

/// Returns the host of each replica; none if the run had no hosts.
pub(crate) fn names(row: &RunRow) -> Vec<&str> {
    let names = row.hosts.as_deref().unwrap_or_default();
    names.split_whitespace().collect()
}

/// Returns the shortest round trip from any generator to a host.
fn nearest_generator_us(testbed: &Testbed, host: &str) -> Option<f64> {
    let first_generator_us = *testbed.round_trips_us.get(host)?;
    let other_generators_us = testbed
        .further_generators
        .iter()
        .filter_map(|generator| generator.round_trips_us.get(host).copied());
    Some(other_generators_us.fold(first_generator_us, f64::min))
}

/// Returns the host on which a user's program had its leader when the run began.
pub(crate) fn leader(line: &RunLine) -> Option<&str> {
    let id = line.measures.value(Measurement::Leader)?;
    names(line).get((id as usize).checked_sub(1)?).copied()
}

/// Returns the path of a write if the best-placed replica leads, because the trials may have
/// different leaders. `None` if the run had no hosts, or `hosts.json` lacks one of them.
pub(crate) fn write_path(testbed: &Testbed, row: &RunRow) -> Option<WritePath> {
    let by_time = |a: &WritePath, b: &WritePath| {
        (a.network_us + a.sync_us).total_cmp(&(b.network_us + b.sync_us))
    };
    let names = names(row);
    let mut path_per_leader = Vec::new();
    for (leader, leader_host) in names.iter().enumerate() {
        let mut path_per_replica = Vec::new();
        for (replica, replica_host) in names.iter().enumerate() {
            let peer_us = if replica == leader {
                0.0
            } else {
                *testbed
                    .host(leader_host)?
                    .round_trips_us
                    .get(*replica_host)?
            };
            path_per_replica.push(WritePath {
                network_us: nearest_generator_us(testbed, leader_host)? + peer_us,
                peer_us,
                sync_us: testbed
                    .host(replica_host)?
                    .environment
                    .fdatasync_overwrite?
                    .p50_us,
            });
        }
        path_per_replica.sort_by(by_time);
        path_per_leader.push(path_per_replica[names.len() / 2]);
    }
    path_per_leader.into_iter().min_by(by_time)
}

/// Names the machine of the first generator. The result files know it only as "the generator".
pub(crate) fn first_generator(has_others: bool) -> &'static str {
    if has_others {
        "the first generator"
    } else {
        "the generator"
    }
}
