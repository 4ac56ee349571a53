//! `hosts.json`: the machines of a job that ran on several hosts, and the round trips between them.

use std::collections::BTreeMap;
use std::iter::once;
use std::net::IpAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::directory::ResultDir;
use super::environment::Environment;
use super::error::ResultsError;
use crate::places::differ_much;

const FILE: &str = "hosts.json";
/// The name that messages use for the machine that generates the load. No host can have this name.
const GENERATOR: &str = "the generator";

/// The machines of a job, and the network between them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Testbed {
    /// [`SCHEMA_VERSION`](super::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The host that generated the load; none for the machine of the command. `environment.json`
    /// describes it.
    pub generator: Option<String>,
    /// The median round trip from the generator to each host, in microseconds.
    pub round_trips_us: BTreeMap<String, f64>,
    /// The hosts of the replicas.
    pub hosts: Vec<TestbedHost>,
    /// The hosts that shared the load with the first generator.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub further_generators: Vec<TestbedGenerator>,
    /// In `hosts-<n>.json`: the runs that were missing when the suite was resumed on these hosts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub runs: Vec<String>,
}

/// A machine for replicas.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TestbedHost {
    /// The host's name in `--hosts`.
    pub name: String,
    /// The address at which the other machines reached this host's replicas.
    pub address: IpAddr,
    /// The median round trip from this host to each other host, and to itself if replicas share it,
    /// in microseconds.
    pub round_trips_us: BTreeMap<String, f64>,
    /// The host's CPU and disk.
    pub environment: Environment,
}

/// The host of an additional load generator.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TestbedGenerator {
    /// The host's name in `--hosts`.
    pub name: String,
    /// The median round trip from this generator to each host of replicas, in microseconds.
    pub round_trips_us: BTreeMap<String, f64>,
    /// The host's CPU.
    pub environment: Environment,
}

impl TestbedHost {
    /// Returns both ends and the round trip of the link to this host. `round_trips_us` were
    /// measured on `from`.
    fn link<'a>(
        &'a self,
        from: &'a str,
        round_trips_us: &BTreeMap<String, f64>,
    ) -> ([&'a str; 2], Duration) {
        let us = round_trips_us.get(&self.name).unwrap_or(&0.0);
        ([from, &self.name], Duration::from_nanos((us * 1e3) as u64))
    }
}

impl Testbed {
    /// Returns the host with this name.
    pub fn host(&self, name: &str) -> Option<&TestbedHost> {
        self.hosts.iter().find(|host| host.name == name)
    }

    /// Describes the hosts of a job that has one load generator.
    pub fn new(
        generator: Option<String>,
        round_trips_us: BTreeMap<String, f64>,
        hosts: Vec<TestbedHost>,
    ) -> Self {
        Testbed {
            schema_version: super::SCHEMA_VERSION,
            generator,
            round_trips_us,
            hosts,
            further_generators: Vec::new(),
            runs: Vec::new(),
        }
    }

    /// Returns the testbed as if `generator` were the only load generator.
    pub fn seen_from(&self, generator: &TestbedGenerator) -> Testbed {
        Testbed::new(
            Some(generator.name.clone()),
            generator.round_trips_us.clone(),
            self.hosts.clone(),
        )
    }

    /// Lists the hardware, builds and round trips that have changed in `later`. Hosts are paired by
    /// their position, because that decides their replicas. Their names do not matter.
    pub fn differences(&self, later: &Testbed) -> Vec<String> {
        let mut changes = Vec::new();
        let old_count = self.hosts.len();
        let new_count = later.hosts.len();
        if old_count != new_count {
            changes.push(format!("hosts: {old_count} → {new_count}"));
        }
        for (old, new) in self.hosts.iter().zip(&later.hosts) {
            let mut renamed = old.environment.clone();
            renamed.host.clone_from(&new.environment.host);
            let host_changes = renamed.differences(&new.environment).into_iter();
            changes.extend(host_changes.map(|change| format!("{}: {change}", new.name)));
        }
        let host_links = self.links(old_count).zip(later.links(new_count));
        let generator_links = self
            .extra_generator_links(old_count)
            .zip(later.extra_generator_links(new_count));
        for ((_, old), ([from, to], new)) in host_links.chain(generator_links) {
            if differ_much(old.max(new), old.min(new)) {
                changes.push(format!("from {from} to {to}: {old:.1?} → {new:.1?}"));
            }
        }
        let old_generators = self.further_generators.len() + 1;
        let new_generators = later.further_generators.len() + 1;
        if old_generators != new_generators {
            changes.push(format!("generators: {old_generators} → {new_generators}"));
        }
        changes
    }

    /// Returns the round trips to each of the first `count` hosts: from the generator, and then
    /// from each host before it.
    pub fn links(&self, count: usize) -> impl Iterator<Item = ([&str; 2], Duration)> {
        let hosts = &self.hosts[..count.min(self.hosts.len())];
        hosts.iter().enumerate().flat_map(move |(index, to)| {
            let from_generator = to.link(GENERATOR, &self.round_trips_us);
            let from_earlier_hosts = hosts[..index]
                .iter()
                .map(move |from| to.link(&from.name, &from.round_trips_us));
            once(from_generator).chain(from_earlier_hosts)
        })
    }

    /// Returns the round trips from each further generator to each of the first `count` hosts.
    pub fn extra_generator_links(
        &self,
        count: usize,
    ) -> impl Iterator<Item = ([&str; 2], Duration)> {
        self.further_generators.iter().flat_map(move |from| {
            let hosts = self.hosts.iter().take(count);
            hosts.map(|to| to.link(&from.name, &from.round_trips_us))
        })
    }

    /// Groups the names of hosts by the kernel that they share. Hosts with a kernel of their own
    /// are left out.
    pub fn sharing_kernels(&self, generator: Option<&Environment>) -> Vec<Vec<String>> {
        let mut machines: Vec<(&str, &Environment)> = Vec::new();
        for host in &self.hosts {
            machines.push((host.name.as_str(), &host.environment));
        }
        if let Some(environment) = generator {
            machines.push((GENERATOR, environment));
        }
        for host in &self.further_generators {
            machines.push((host.name.as_str(), &host.environment));
        }
        let mut by_boot = BTreeMap::<_, Vec<_>>::new();
        for (name, environment) in machines {
            by_boot
                .entry(&environment.boot_id)
                .or_default()
                .push(name.to_owned());
        }
        by_boot.retain(|boot, names| boot.is_some() && names.len() > 1);
        by_boot.into_values().collect()
    }
}

impl ResultDir {
    /// Writes `hosts.json`, or the next `hosts-<n>.json` if the testbed names its runs.
    pub fn write_testbed(&self, testbed: &Testbed) -> Result<(), ResultsError> {
        if testbed.runs.is_empty() {
            self.write_json(FILE, testbed)
        } else {
            self.write_next_numbered("hosts", testbed)
        }
    }

    /// Reads `hosts.json`. Only a job with `--hosts` has one.
    ///
    /// # Errors
    /// The file cannot be read, cannot be parsed, or has a later format version.
    pub fn read_testbed(&self) -> Result<Option<Testbed>, ResultsError> {
        if !self.path().join(FILE).exists() {
            return Ok(None);
        }
        self.read_json(FILE).map(Some)
    }
}
