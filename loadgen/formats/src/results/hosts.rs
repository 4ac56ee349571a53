//! `hosts.json`: the machines of a job that has run on several.

use std::collections::BTreeMap;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::directory::ResultDir;
use super::environment::Environment;
use super::error::ResultsError;
use crate::workload::printable;

const FILE: &str = "hosts.json";

/// The machines of a job, and the network between them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Testbed {
    /// [`SCHEMA_VERSION`](super::SCHEMA_VERSION).
    pub schema_version: u32,
    /// The host that generated the load; none for the machine of the command. `environment.json` describes it.
    pub generator: Option<String>,
    /// The median round trip from the generator to each host, in microseconds.
    pub round_trips_us: BTreeMap<String, f64>,
    /// The hosts of the replicas.
    pub hosts: Vec<TestbedHost>,
}

/// A machine for replicas.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TestbedHost {
    /// Its name in `--hosts`.
    pub name: String,
    /// The address at which its replicas listened.
    pub address: IpAddr,
    /// The median round trip from it to each host, in microseconds.
    pub round_trips_us: BTreeMap<String, f64>,
    /// Its processor and its disk.
    pub environment: Environment,
}

impl TestbedHost {
    #[doc(hidden)]
    pub fn new(
        name: String,
        address: IpAddr,
        round_trips_us: BTreeMap<String, f64>,
        environment: Environment,
    ) -> Self {
        TestbedHost {
            name,
            address,
            round_trips_us,
            environment,
        }
    }
}

impl Testbed {
    /// Returns the host with this name.
    pub fn host(&self, name: &str) -> Option<&TestbedHost> {
        self.hosts.iter().find(|host| host.name == name)
    }
}

#[doc(hidden)]
impl Testbed {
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
        }
    }

    /// Says why runs on `later` would not be trials of the same experiment. A host may replace another one.
    pub fn conflict_with(&self, later: &Testbed) -> Option<String> {
        if self.generator.is_some() != later.generator.is_some() {
            let before = self
                .generator
                .as_deref()
                .unwrap_or("the machine of the command");
            return Some(format!("their load came from {}", printable(before)));
        }
        later.hosts.iter().find_map(|new| {
            let old = self
                .host(&new.name)
                .filter(|old| old.address != new.address)?;
            Some(format!(
                "{} had the address {}, and has {} now",
                new.name, old.address, new.address
            ))
        })
    }
}

impl ResultDir {
    /// Writes `hosts.json`, or adds new hosts to it. What it says already stays, because earlier runs were measured with that.
    #[doc(hidden)]
    pub fn write_testbed(&self, now: Testbed) -> Result<(), ResultsError> {
        let add = |known: &mut BTreeMap<String, f64>, mut more: BTreeMap<String, f64>| {
            more.append(known);
            *known = more;
        };
        let mut testbed = self.read_testbed()?.unwrap_or_else(|| now.clone());
        add(&mut testbed.round_trips_us, now.round_trips_us);
        for new in now.hosts {
            match testbed.hosts.iter_mut().find(|old| old.name == new.name) {
                Some(old) => add(&mut old.round_trips_us, new.round_trips_us),
                None => testbed.hosts.push(new),
            }
        }
        self.write_json(FILE, &testbed)
    }

    /// Reads `hosts.json`. Only a job with `--hosts` has one.
    ///
    /// # Errors
    /// The file cannot be read, cannot be parsed, or has a later format version.
    pub fn read_testbed(&self) -> Result<Option<Testbed>, ResultsError> {
        let exists = self.path().join(FILE).exists();
        exists.then(|| self.read_json(FILE)).transpose()
    }
}
