//! What the hosts of a run mean for its writes.

use telegraft_formats::results::{Measurement, RunLine, RunRow, Testbed};

/// The measured times that a write needs at least, in microseconds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct WritePath {
    /// The round trip to the leader, and that to the follower that completes a majority.
    pub(crate) network_us: f64,
    /// The sync of that follower, or of a single replica.
    pub(crate) sync_us: f64,
}

/// Returns the host of each replica; none if the run had no hosts.
pub(crate) fn names(row: &RunRow) -> Vec<&str> {
    let names = row.hosts.as_deref().unwrap_or_default();
    names.split_whitespace().collect()
}

/// Returns the shortest round trip from any generator to a host.
fn nearest_generator_us(testbed: &Testbed, host: &str) -> Option<f64> {
    let further = testbed.further_generators.iter();
    let further = further.filter_map(|it| it.round_trips_us.get(host).copied());
    Some(further.fold(*testbed.round_trips_us.get(host)?, f64::min))
}

/// Returns the host on which a user's program had its leader when the run began.
pub(crate) fn leader(line: &RunLine) -> Option<&str> {
    let id = line.measures.value(Measurement::Leader)?;
    names(line).get((id as usize).checked_sub(1)?).copied()
}

/// Returns the path of a write if the best-placed replica leads, because the trials may have different leaders. `None` if the
/// run had no hosts, or `hosts.json` lacks one of them.
pub(crate) fn write_path(testbed: &Testbed, row: &RunRow) -> Option<WritePath> {
    let by_time = |a: &WritePath, b: &WritePath| {
        (a.network_us + a.sync_us).total_cmp(&(b.network_us + b.sync_us))
    };
    let names = names(row);
    let mut of_leaders = Vec::new();
    for (leader, name) in names.iter().enumerate() {
        let mut copies = Vec::new();
        for (replica, other) in names.iter().enumerate() {
            let peer_us = if replica == leader {
                0.0
            } else {
                *testbed.host(name)?.round_trips_us.get(*other)?
            };
            copies.push(WritePath {
                network_us: nearest_generator_us(testbed, name)? + peer_us,
                sync_us: testbed.host(other)?.environment.fdatasync_overwrite?.p50_us,
            });
        }
        copies.sort_by(by_time);
        of_leaders.push(copies[names.len() / 2]);
    }
    of_leaders.into_iter().min_by(by_time)
}

/// Names the machine of the first generator. The result files know it only as "the generator".
pub(crate) fn first_generator(has_others: bool) -> &'static str {
    if has_others {
        "the first generator"
    } else {
        "the generator"
    }
}
