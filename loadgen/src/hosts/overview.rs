//! Tells the user which network the load will use, before the first run.

use std::collections::BTreeSet;
use std::time::Duration;

use telegraft_formats::results::Testbed;
use telegraft_formats::settings::{Added, timeout_advice};
use telegraft_formats::systems::System;
use telegraft_types::say;

use super::survey::Survey;

/// Shows the addresses and round trips of the hosts that run the first `replicas` replicas. Warns
/// if several hosts are the same machine.
pub(crate) fn show(Survey { testbed, generator }: &Survey, replicas: usize, quiet: bool) {
    if !quiet {
        say!("Addresses and RTTs for the load (a hosts file can set other addresses):");
        for host in testbed.hosts.iter().take(replicas) {
            let links = testbed
                .links(replicas)
                .chain(testbed.extra_generator_links(replicas));
            let round_trips: Vec<_> = links
                .filter(|([_, to], _)| *to == host.name)
                .map(|([from, _], rtt)| format!("{rtt:.1?} from {from}"))
                .collect();
            let text = round_trips.join(", ");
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

/// A cluster that a job will start.
#[derive(Clone, Copy)]
pub(crate) struct PlannedCluster<'a> {
    pub(crate) system: System,
    pub(crate) replicas: usize,
    pub(crate) settings: &'a Added,
}

/// Warns if an election timeout is below three round trips, as for simulated sites.
pub(crate) fn warn_of_timeouts(testbed: Option<&Testbed>, clusters: &[PlannedCluster<'_>]) {
    let Some(testbed) = testbed else {
        return;
    };
    let systems: Vec<_> = clusters.iter().map(|cluster| cluster.system).collect();
    let mut warnings = BTreeSet::new();
    for &PlannedCluster {
        system,
        replicas,
        settings,
    } in clusters
    {
        if let Some(timeouts) = settings.election_timeout_of(system)
            && let Some(warning) = timeout_warning(testbed, replicas, *timeouts.start(), &systems)
        {
            warnings.insert(warning);
        }
    }
    for warning in warnings {
        say!("warning: {warning}");
    }
}

fn timeout_warning(
    testbed: &Testbed,
    replicas: usize,
    timeout: Duration,
    systems: &[System],
) -> Option<String> {
    let ([from, to], rtt) = testbed
        .links(replicas)
        .filter(|([from, _], _)| testbed.host(from).is_some())
        .max_by_key(|(_, rtt)| *rtt)?;
    let min_timeout = rtt * 3;
    if timeout >= min_timeout {
        return None;
    }
    let advice = timeout_advice(systems, (min_timeout.as_millis() + 1).next_multiple_of(100));
    Some(format!(
        "the election timeout of {timeout:?} is below 3 RTTs between {from} and {to} \
         ({rtt:.1?} each), so elections may fail repeatedly: {advice}"
    ))
}
