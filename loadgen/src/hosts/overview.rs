//! Tells the user which network the load will use, before the first run.

use std::collections::BTreeSet;

use telegraft_cluster::say;
use telegraft_formats::results::Testbed;
use telegraft_formats::settings::{Added, timeout_advice};
use telegraft_formats::systems::System;

use super::survey::Survey;

/// Shows the addresses and round trips of the hosts that run the first `replicas` replicas. Warns if several hosts are the same
/// machine.
pub(crate) fn show(Survey { testbed, generator }: &Survey, replicas: usize, quiet: bool) {
    if !quiet {
        say!("Addresses and RTTs for the load (a hosts file can set other addresses):");
        for host in testbed.hosts.iter().take(replicas) {
            let links = testbed
                .links(replicas)
                .chain(testbed.further_links(replicas));
            let links = links.filter(|it| it.0[1] == host.name);
            let texts = links.map(|([from, _], time)| format!("{time:.1?} from {from}"));
            let text = Vec::from_iter(texts).join(", ");
            say!("  {} at {}: {text}", host.name, host.address);
        }
    }
    for names in testbed.sharing_kernels(generator.as_ref()) {
        say!(
            "warning: these hosts share one machine: {}",
            names.join(", ")
        );
    }
}

/// Warns if an election timeout is below three round trips, as for simulated sites. Each item of `clusters` has a system, its
/// number of replicas, and its settings.
pub(crate) fn warn_of_timeouts(testbed: Option<&Testbed>, clusters: &[(System, usize, &Added)]) {
    let systems = Vec::from_iter(clusters.iter().map(|(system, ..)| *system));
    let warning = |&(system, replicas, added): &(System, usize, &Added)| {
        let (testbed, timeout) = (testbed?, *added.election_timeout_of(system)?.start());
        let links = testbed.links(replicas);
        let between_hosts = links.filter(|([from, _], _)| testbed.host(from).is_some());
        let ([one, other], time) = between_hosts.max_by_key(|(_, time)| *time)?;
        let advice = timeout_advice(&systems, ((time * 3).as_millis() + 1).next_multiple_of(100));
        (timeout < time * 3).then(|| format!(
            "the election timeout of {timeout:?} is below 3 RTTs between {one} and {other} ({time:.1?} each), so \
             elections may fail repeatedly: {advice}"
        ))
    };
    for warning in BTreeSet::from_iter(clusters.iter().filter_map(warning)) {
        say!("warning: {warning}");
    }
}
