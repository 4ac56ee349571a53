//! The runs of a suite, in order.

use telegraft_formats::results::DelayBy;
use telegraft_formats::suite::{Suite, SuiteError, in_turn};
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::{Targets, Workload};
use telegraft_generator::driver;
use telegraft_generator::plan::{Replay, Scenario};

use super::fresh::Planned;
use crate::jobs::{JobError, Lengths};

/// Returns the runs of a suite. Each trial runs all configurations before the next trial begins, so
/// that slow changes of the machine affect all systems alike.
pub(super) fn plan(suite: &Suite) -> Result<Vec<Planned>, JobError> {
    Ok(plan_and_describe(suite)?.0)
}

/// Does the same as [`plan`], and describes how the recordings were understood.
pub(super) fn plan_and_describe(suite: &Suite) -> Result<(Vec<Planned>, String), JobError> {
    let (configurations, added) = suite.configurations_and_added()?;
    if configurations.is_empty() {
        let why = "nothing is left to run: choose a workload that the systems can run, such as write-heavy";
        return Err(SuiteError::Override(why.to_owned()).into());
    }
    let mut traces = Traces::default();
    let needs_proxies = configurations
        .iter()
        .filter(|each| each.replicas > 1 && !each.system.promises().has(Promise::Conditions));
    let needs_proxies: Vec<_> = needs_proxies.collect();
    let mut runs = Vec::new();
    for (trial, configuration) in in_turn(&configurations) {
        runs.push(Planned {
            id: configuration.run_id(trial),
            configuration: configuration.name.clone(),
            system: configuration.system,
            replicas: configuration.replicas,
            durability: configuration.durability,
            mailbox: configuration.mailbox,
            conditions: configuration.conditions,
            tls: configuration.tls,
            added: added[&configuration.name].clone(),
            workload: configuration.workload.clone(),
            replay: traces.read(&configuration.workload)?,
            lengths: Lengths {
                warmup: configuration.warmup,
                duration: configuration.duration,
            },
            is_compared: needs_proxies.iter().any(|other| {
                other.workload.name == configuration.workload.name
                    && other.conditions.cluster.network == configuration.conditions.cluster.network
            }),
            trial,
            seed: suite.seed.wrapping_add(u64::from(trial) - 1),
        });
    }
    check_forwarding(&runs)?;
    Ok((runs, traces.understood))
}

/// Refuses runs in which a system would avoid a part of the delay that the others get.
fn check_forwarding(runs: &[Planned]) -> Result<(), SuiteError> {
    let avoids = |run: &&Planned| {
        run.delay_by() == Some(DelayBy::Proxies)
            && run.workload.targets != Targets::Leader
            && driver::of(run.system).forwards_as_client()
    };
    match runs.iter().find(avoids) {
        None => Ok(()),
        Some(Planned { system, .. }) => Err(SuiteError::Override(format!(
            "the followers of {system} forward requests directly, and so avoid the delay that the other systems get: \
             use --targets leader, or measure {system} in a suite of its own"
        ))),
    }
}

/// The recordings that were read, so that each is read once.
#[derive(Default)]
struct Traces<'a> {
    read: Vec<(&'a Workload, Replay)>,
    understood: String,
}

impl<'a> Traces<'a> {
    fn read(&mut self, workload: &'a Workload) -> Result<Option<Replay>, JobError> {
        let known = self.read.iter().find(|(other, _)| {
            other.arrival == workload.arrival && other.selection == workload.selection
        });
        if let Some((_, replay)) = known {
            return Ok(Some(replay.clone()));
        }
        let Some((replay, understood)) = Scenario::read_and_describe(workload)? else {
            return Ok(None);
        };
        self.understood += &understood;
        self.read.push((workload, replay.clone()));
        Ok(Some(replay))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::fs;
    use std::path::PathBuf;
    use std::sync::Arc;
    use std::time::Duration;

    use telegraft_formats::results::ResultDir;
    use telegraft_formats::suite;
    use telegraft_formats::suite::Overrides;
    use telegraft_formats::systems::System;
    use telegraft_generator::engine::{DRAIN, Stop};

    use super::*;
    use crate::jobs::bench::fresh::Bench;
    use crate::jobs::machines::{Machines, Workplace};
    use crate::jobs::run::config_hash;

    const SUITE: &str = r#"
systems = ["telegraft", "null"]
workloads = ["write-heavy"]
trials = 2

[[also]]
name = "again"

[[also]]
name = "said"
mailbox = "lanes"
durability = "fsync"
consistency = "linearizable"
targets = "leader"
clients = 64
trials = 1

[[also]]
name = "fifo"
mailbox = "fifo"

[[also]]
name = "no-sync"
durability = "none"

[[also]]
name = "far"
network = "region"

[[also]]
name = "slow-disk"
sync_time = "5ms"

[[also]]
name = "far-clients"
client_rtt = "1ms"

[[also]]
name = "lease"
consistency = "lease"

[[also]]
name = "any"
targets = "any"

[[also]]
name = "more"
clients = 65

[[also]]
name = "rate"
rate = 500

[[also]]
name = "faster"
rate = 501

[[also]]
name = "five"
replicas = [5]
"#;

    /// Returns the `config_hash` of each run, by the run's id.
    fn hashes(text: &str) -> BTreeMap<String, String> {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("all.toml");
        fs::write(&path, text).expect("it is written");
        let suite = suite::load(&path.to_string_lossy(), &Overrides::default()).expect("right");
        let runs = plan(&suite).expect("no recording");
        let bench = Bench {
            place: Workplace {
                machines: Arc::new(Machines::with(None)),
                results: ResultDir::create_at(&dir.path().join("results")).expect("it is made"),
                data_dir: PathBuf::new(),
                nonce: "0badcafe".to_owned(),
                is_in_memory: false,
                stop: Stop::default(),
                quiet: true,
            },
            suite_name: suite.name,
            drain: DRAIN,
            record: None,
            installed: Vec::new(),
            checks_syncs: false,
            writes_samples: false,
            preheat: None,
        };
        let hashed = runs.into_iter().map(|planned| {
            let scenario = planned.scenario().expect("it can be drawn");
            let hash = config_hash(&bench.describe(&planned, &scenario), &scenario);
            (planned.id, hash)
        });
        hashed.collect()
    }

    #[test]
    fn telegraft_goes_through_proxies_only_beside_a_system_that_needs_them() {
        let suite = |systems: &str| {
            format!(
                "systems = [{systems}]\nworkloads = [\"send-only\"]\ntrials = 1\nrtt = [\"0ms\", \"10ms\"]\n"
            )
        };
        let alone = hashes(&suite("\"telegraft\""));
        let beside = hashes(&suite("\"telegraft\", \"etcd\""));
        assert_eq!(alone.len(), 2);
        for (id, hash) in &alone {
            assert_eq!(beside[id] != *hash, id.contains("10ms"), "{id}");
        }
    }

    #[test]
    fn a_comparison_with_delays_needs_clients_that_send_to_the_leader() {
        let mut overrides = Overrides {
            systems: Some(vec![System::Telegraft, System::Etcd]),
            targets: Some(Targets::Any),
            ..Overrides::default()
        };
        let planned =
            |overrides: &Overrides| plan(&suite::load("send-only", overrides).expect("right"));
        assert!(planned(&overrides).is_ok());
        overrides.conditions.rtt = Some(Duration::from_millis(10));
        let error = planned(&overrides).expect_err("it would be unfair");
        assert!(error.to_string().contains("--targets leader"), "{error}");
    }

    #[test]
    fn only_equal_configurations_have_the_same_hash() {
        let hashes = hashes(SUITE);
        let of = |system: &str, part: &str, trial: u32| {
            let id = format!("{system}-write-heavy{part}-t{trial}");
            hashes.get(&id).unwrap_or_else(|| panic!("no {id}"))
        };
        let of_the_cluster = ["-fifo", "-no-sync", "-far", "-slow-disk"];
        let of_the_load = [
            "-far-clients",
            "-lease",
            "-any",
            "-more",
            "-rate",
            "-faster",
        ];
        let own = of("telegraft-3", "", 1);
        for same in [
            of("telegraft-3", "", 2),
            of("telegraft-3", "-again", 2),
            of("telegraft-3", "-said", 1),
        ] {
            assert_eq!(same, own);
        }
        let mut different = vec![own, of("telegraft-5", "-five", 1)];
        let parts = of_the_cluster.iter().chain(&of_the_load);
        different.extend(parts.map(|part| of("telegraft-3", part, 1)));
        // The null system has no mailbox, no disk and no peers.
        for same in ["-again", "-said", "-five"].iter().chain(&of_the_cluster) {
            assert_eq!(of("null", same, 1), of("null", "", 1), "{same}");
        }
        different.push(of("null", "", 1));
        different.extend(of_the_load.iter().map(|part| of("null", part, 1)));
        for (nth, hash) in different.iter().enumerate() {
            assert!(!different[..nth].contains(hash), "{nth}: {different:?}");
        }
    }
}
