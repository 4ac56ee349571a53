//! Checks all hosts before the first run, and measures their disks and their network.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};

use telegraft_cluster::client::distance;
use telegraft_cluster::tls::CertFiles;
use telegraft_formats::results::{Environment, Testbed, TestbedGenerator, TestbedHost};
use telegraft_formats::suite::HostList;

use super::programs::Upload;
use super::protocol::{HostDescription, Preparation, Request};
use super::{HostError, HostIndex, Hosts, echo, in_parallel};

/// The result of the check of all hosts.
#[derive(Debug)]
pub(crate) struct Survey {
    pub(crate) testbed: Testbed,
    /// The generator's host, if there is one.
    pub(crate) generator: Option<Environment>,
}

/// An address at which a host will listen.
#[derive(Clone, Copy)]
struct Port {
    host: HostIndex,
    address: SocketAddr,
}

impl Hosts {
    /// Prepares the agents for clusters of at most `replicas` replicas, and measures the hosts.
    pub(crate) fn survey(
        &self,
        list: &HostList,
        replicas: usize,
        certs: Option<&CertFiles>,
        uploads: &[Upload],
    ) -> Result<Survey, HostError> {
        let names = &self.roster.names;
        let replica_hosts = self.roster.replica_hosts();
        let replicas_per_host = replicas.div_ceil(replica_hosts.len());
        let all: Vec<HostIndex> = (0..names.len()).collect();
        let prepare = |own_index: HostIndex| {
            let address = list.hosts[own_index].address.clone();
            Request::Prepare(Box::new(Preparation {
                roster: self.roster.clone(),
                own_index,
                resolved_addresses: if address.is_none() {
                    resolve(&list.hosts[own_index].name)
                } else {
                    Vec::new()
                },
                address,
                public_address: list.hosts[own_index].public_address,
                base_port: list.base_port,
                replicas: replicas_per_host,
                certs: certs.cloned(),
                programs: uploads.iter().map(Upload::description).collect(),
            }))
        };
        let descriptions: Vec<HostDescription> = collect_responses(self.ask_each(&all, prepare))?;

        let listening: Vec<Vec<[SocketAddr; 2]>> =
            collect_responses(self.ask_each(&replica_hosts, |_| Request::Echo(replicas_per_host)))?;
        let mut client_ports: Vec<Port> = Vec::new();
        let mut peer_ports: Vec<Port> = Vec::new();
        for (&host, addresses) in replica_hosts.iter().zip(listening) {
            for [for_clients, for_peers] in addresses {
                client_ports.push(Port {
                    host,
                    address: for_clients,
                });
                peer_ports.push(Port {
                    host,
                    address: for_peers,
                });
            }
        }
        // Followers forward requests to the leader's port for clients.
        let all_ports = [client_ports.clone(), peer_ports].concat();
        let mut round_trips = vec![self.round_trips(self.roster.generator, &client_ports)];
        for host in &replica_hosts {
            // A host with only one replica never connects to itself, so do not test that: some
            // kinds of NAT would block it.
            let needed: Vec<Port> = all_ports
                .iter()
                .copied()
                .filter(|port| port.host != *host || replicas_per_host > 1)
                .collect();
            round_trips.push(self.round_trips(Some(*host), &needed));
        }
        let extra_generators = &self.roster.extra_generators;
        for host in extra_generators {
            round_trips.push(self.round_trips(Some(*host), &client_ports));
        }
        let mut round_trips = collect_responses(round_trips)?.into_iter();
        // Stop the echo servers.
        self.ask_all::<Vec<[SocketAddr; 2]>>(&replica_hosts, |_| Request::Echo(0))?;

        let round_trips_us = round_trips.next().expect("the generator comes first");
        let hosts =
            replica_hosts
                .iter()
                .zip(&mut round_trips)
                .filter_map(|(host, round_trips_us)| {
                    Some(TestbedHost {
                        name: names[*host].clone(),
                        address: descriptions[*host].address?,
                        round_trips_us,
                        environment: descriptions[*host].environment.clone(),
                    })
                });
        let generator = self.roster.generator;
        let name = generator.map(|host| names[host].clone());
        let mut testbed = Testbed::new(name, round_trips_us, hosts.collect());
        for (host, round_trips_us) in extra_generators.iter().zip(round_trips) {
            testbed.further_generators.push(TestbedGenerator {
                name: names[*host].clone(),
                round_trips_us,
                environment: descriptions[*host].environment.clone(),
            });
        }
        let generator = generator.map(|host| descriptions[host].environment.clone());
        Ok(Survey { testbed, generator })
    }

    /// Returns the round trip to each host, from a host or from this machine. Fails if one of the
    /// ports cannot be reached.
    fn round_trips(
        &self,
        from: Option<HostIndex>,
        ports: &[Port],
    ) -> Result<BTreeMap<String, f64>, HostError> {
        let addresses: Vec<SocketAddr> = ports.iter().map(|port| port.address).collect();
        let results = match from {
            Some(host) => self.ask(host, Request::MeasureRoundTrips(addresses))?,
            None => measure_round_trips(&addresses),
        };
        let mut round_trips = BTreeMap::new();
        let mut blocked = Vec::new();
        for (Port { host, address }, result) in ports.iter().zip(results) {
            let name = &self.roster.names[*host];
            match result {
                Ok(rtt_us) => {
                    round_trips.entry(name.clone()).or_insert(rtt_us);
                }
                Err(_) if address.ip().is_loopback() => blocked.push(format!(
                    "{name} at {address} (a loopback address, which only that host reaches)"
                )),
                Err(why) => blocked.push(format!("{name} at {address} ({why})")),
            }
        }
        if blocked.is_empty() {
            return Ok(round_trips);
        }
        let (host, generator_advice) = match from {
            Some(host) => (self.roster.names[host].clone(), ""),
            None => (
                "this machine".to_owned(),
                " If only the hosts reach this network, mark one of them as the generator.",
            ),
        };
        let why = format!(
            "cannot reach {}. Open these ports in the firewall, or set another address or base_port in a hosts file. A host behind NAT needs a public_address there.{generator_advice}",
            blocked.join(", ")
        );
        Err(HostError::Failed { host, why })
    }
}

/// Passes the measured round trips to this process's time limits, which grow with the distance.
/// Call it in the process that generates the load.
pub(crate) fn register_round_trips(testbed: &Testbed) {
    let longest = testbed.links(usize::MAX).map(|(_, time)| time).max();
    for ([from, to], time) in testbed.links(usize::MAX) {
        let is_from_generator = testbed.host(from).is_none();
        if !is_from_generator {
            continue;
        }
        let host = match testbed.host(to) {
            Some(host) if host.address.is_ipv6() => format!("[{}]", host.address),
            Some(host) => host.address.to_string(),
            None => continue,
        };
        distance::note(host, time, longest);
    }
}

/// Returns the RTT to each of these echo servers, in microseconds.
pub(super) fn measure_round_trips(addresses: &[SocketAddr]) -> Vec<Result<f64, String>> {
    // A port that does not answer takes seconds to fail, so first try all ports in parallel. Then
    // measure them one at a time, so that the measurements do not disturb each other.
    let mut results = in_parallel(addresses, |address| echo::round_trip_us(*address));
    let mut rtt_by_ip = BTreeMap::new();
    for (address, result) in addresses.iter().zip(&mut results) {
        if result.is_ok() {
            let rtt = rtt_by_ip
                .entry(address.ip())
                .or_insert_with(|| echo::round_trip_us(*address));
            result.clone_from(rtt);
        }
    }
    results
}

/// Returns the addresses of a name like `me@h1`, those of IPv4 first.
pub(super) fn resolve(name: &str) -> Vec<IpAddr> {
    let host = name.rsplit('@').next().unwrap_or(name);
    let addresses = (host, 0).to_socket_addrs().into_iter().flatten();
    let mut addresses: Vec<IpAddr> = addresses.map(|address| address.ip()).collect();
    addresses.sort_by_key(IpAddr::is_ipv6);
    addresses
}

/// Returns all responses, or an error that lists every failure.
pub(super) fn collect_responses<T>(
    results: Vec<Result<T, HostError>>,
) -> Result<Vec<T>, HostError> {
    let problems: Vec<HostError> = results
        .iter()
        .filter_map(|result| result.as_ref().err().cloned())
        .collect();
    if problems.is_empty() {
        results.into_iter().collect()
    } else {
        Err(HostError::NotReady(problems))
    }
}
