//! A suite, resolved into its runs.

use std::collections::BTreeSet;
use std::time::Duration;

use telegraft_formats::results::DelayBy;
use telegraft_formats::results::{ResultDir, ResultsError};
use telegraft_formats::suite::{self, JobOptions, OpenedSuite, Suite, SuiteError, interleave};
use telegraft_formats::systems::{Promise, System};
use telegraft_formats::workload::{Fault, Targets, Workload};
use telegraft_generator::driver;
use telegraft_generator::plan::{Replay, Scenario};

use super::rounds::Rounds;
use super::{Job, expected_time, reuse, stress};
use crate::hosts::programs::Upload;
use crate::jobs::JobError;
use crate::jobs::pilot::ExplicitOptions;
use crate::jobs::recordings::Replayed;
use crate::jobs::run::{PlannedRun, generators};
use crate::jobs::stress::StressRun;

/// The preheat of a draft.
const DRAFT_PREHEAT: Duration = Duration::from_secs(10);

/// All runs of a suite, and which of them are left to make.
pub(super) struct Plan {
    pub(super) suite: Suite,
    pub(super) options: JobOptions,
    /// Which of warm-up, duration and trials the user has set. Pilot runs must not change those.
    pub(super) explicit: ExplicitOptions,
    /// Whether this is a new exam of a user's program. Only its plan may decide to reuse clusters.
    pub(super) is_user_program_exam: bool,
    /// The rounds of `--precision`. If set, `suite` and `runs` have the maximum number of trials.
    pub(super) rounds: Option<Rounds>,
    /// The runs in their order.
    pub(super) runs: Vec<PlannedRun>,
    /// The stress runs that follow them.
    pub(super) stress: Vec<StressRun>,
    /// A description of how the replayed files were parsed, for the user.
    pub(super) recording_description: String,
    /// The ids of the runs that were finished before a resume.
    pub(super) finished: BTreeSet<String>,
    /// The systems whose programs are not installed. Their runs are not made.
    pub(super) uninstalled: Vec<System>,
    /// The user's programs, if they must go to hosts.
    pub(super) uploads: Vec<Upload>,
}

impl Plan {
    pub(super) fn new(job: &Job, opened: OpenedSuite) -> Result<Plan, JobError> {
        let mut suite = opened.suite;
        let mut options = opened.options;
        let uploads = Upload::all(&suite.systems, job.hosts.as_ref())?;
        let explicit = ExplicitOptions {
            warmup: opened.has_warmup,
            duration: opened.has_duration,
            trials: !job.has_built_in_suite()
                || job.overrides.trials.is_some()
                || options.precision.is_some(),
        };
        let has_program = suite.systems.iter().any(|system| system.file().is_some());
        let is_user_program_exam = has_program && job.suite == "exam" && job.resume.is_none();
        if is_user_program_exam && options.draft && !explicit.warmup {
            // A draft has no time for pilot runs, so it assumes that every program needs a preheat.
            reuse::enable(&mut suite, &mut options, DRAFT_PREHEAT);
        }
        let rounds = match options.precision {
            Some(precision) => Some(Rounds::plan(&mut suite, precision)?),
            None => None,
        };
        let (runs, recording_description) = runs_of(&suite)?;
        let per_operation_option = if job.record.is_some() {
            Some("--record")
        } else if options.samples {
            Some("--samples")
        } else {
            None
        };
        generators::check(
            job.hosts.as_ref(),
            runs.iter().map(|run| &run.settings),
            per_operation_option,
        )?;
        Ok(Plan {
            stress: stress::plan(&suite, job)?,
            suite,
            options,
            explicit,
            is_user_program_exam,
            rounds,
            runs,
            recording_description,
            finished: BTreeSet::new(),
            uninstalled: Vec::new(),
            uploads,
        })
    }

    /// Returns the runs that this job has to make.
    pub(super) fn runs_left(&self) -> impl Iterator<Item = &PlannedRun> {
        self.runs.iter().filter(|run| {
            !self.finished.contains(&run.id) && !self.uninstalled.contains(&run.settings.system)
        })
    }

    /// Returns the stress runs that this job has to make.
    pub(super) fn stress_left(&self) -> impl Iterator<Item = &StressRun> {
        let all = self.stress.iter();
        all.filter(|run| !self.finished.contains(&run.run_id))
    }

    /// Returns the ids of all remaining runs, including stress runs.
    pub(super) fn ids_left(&self) -> BTreeSet<String> {
        let stress_ids = self.stress_left().map(|run| &run.run_id);
        let ids = self.runs_left().map(|run| &run.id).chain(stress_ids);
        ids.cloned().collect()
    }

    /// Returns the measured time of the runs that are left.
    pub(super) fn measured_time(&self) -> Duration {
        self.runs_left().map(|run| run.settings.duration).sum()
    }

    /// Returns the files that the runs replay, with their hashes.
    pub(super) fn replayed(&self) -> Replayed {
        let runs = self.runs.iter();
        Replayed::from_runs(runs.map(|run| (&run.settings.workload, run.replay.as_ref())))
    }

    /// Lists the configurations and the expected time, including the `pilots` that are still to run.
    pub(super) fn outline(&self, pilots: &[&PlannedRun]) -> Result<String, SuiteError> {
        let mut text = suite::outline(&self.shortest_suite())?;
        if let Some(preheat) = self.options.preheat {
            text += &reuse::describe(preheat);
        }
        if let Some(estimate) = expected_time::describe(self, pilots) {
            text += &estimate;
        }
        Ok(text)
    }

    /// Writes `suite.toml`, from which a resume makes the same plan.
    pub(super) fn store_suite(&self, nonce: &str, results: &ResultDir) -> Result<(), ResultsError> {
        suite::store(&self.shortest_suite(), &self.options, nonce, results)
    }

    /// Returns the suite without the trials that a precision may add.
    fn shortest_suite(&self) -> Suite {
        let mut suite = self.suite.clone();
        if let Some(rounds) = self.rounds {
            suite.set_trials(rounds.min_trials);
        }
        suite
    }
}

/// Returns the runs of a suite, and describes how its recordings were parsed. Each trial runs
/// all configurations before the next trial begins, so that slow changes of the machine affect all
/// systems alike.
pub(super) fn runs_of(suite: &Suite) -> Result<(Vec<PlannedRun>, String), JobError> {
    let configurations = suite.resolve()?;
    if configurations.is_empty() {
        let why = format!("nothing is left to run: {}", advice_without_runs(suite));
        return Err(SuiteError::Override(why).into());
    }
    let mut cache = RecordingCache::default();
    let proxied_configurations = configurations.iter().filter(|settings| {
        settings.replicas > 1 && !settings.system.promises().has(Promise::Conditions)
    });
    let proxied_configurations: Vec<_> = proxied_configurations.collect();
    let mut runs = Vec::new();
    for (trial, settings) in interleave(&configurations) {
        runs.push(PlannedRun {
            id: settings.run_id(trial),
            settings: settings.clone(),
            trial,
            seed: suite.seed.wrapping_add(u64::from(trial) - 1),
            replay: cache.read(&settings.workload)?,
            uses_proxies: proxied_configurations.iter().any(|other| {
                other.workload.name == settings.workload.name
                    && other.conditions.cluster.network == settings.conditions.cluster.network
            }),
            shared_cluster: None,
        });
    }
    check_forwarding(&runs)?;
    Ok((runs, cache.description))
}

/// Says what to change if no system can run any workload. Another workload does not help against a
/// `--fault`, which every workload gets.
fn advice_without_runs(suite: &Suite) -> String {
    let lacks = |promise| {
        let mut systems = suite.systems.iter();
        systems.all(|system| !system.promises().has(promise))
    };
    let is_impossible = |fault: &&Fault| {
        lacks(Promise::Stores) || (fault.action.changes_members() && lacks(Promise::Members))
    };
    let mut faults = suite.workloads.iter().flat_map(|workload| &workload.faults);
    let Some(fault) = faults.find(is_impossible) else {
        return "choose a workload that the systems can run, such as write-heavy".to_owned();
    };
    let systems: Vec<String> = suite.systems.iter().map(System::to_string).collect();
    format!(
        "{} cannot have the fault “{}”. Leave out that --fault, or choose a workload without it",
        systems.join(" and "),
        fault.action
    )
}

/// Refuses runs in which a system would avoid a part of the delay that the others get.
fn check_forwarding(runs: &[PlannedRun]) -> Result<(), SuiteError> {
    let bypasses_proxies = |run: &&PlannedRun| {
        run.delay_by() == Some(DelayBy::Proxies)
            && run.settings.workload.targets != Targets::Leader
            && driver::of(run.settings.system).forwards_as_client()
    };
    match runs
        .iter()
        .find(bypasses_proxies)
        .map(|run| run.settings.system)
    {
        None => Ok(()),
        Some(system) => Err(SuiteError::Override(format!(
            "the followers of {system} forward requests directly, and so avoid the delay that the other systems get: \
             use --targets leader, or measure {system} in a suite of its own"
        ))),
    }
}

/// The recordings that were read, so that each is read once.
#[derive(Default)]
struct RecordingCache<'a> {
    replays: Vec<(&'a Workload, Replay)>,
    description: String,
}

impl<'a> RecordingCache<'a> {
    fn read(&mut self, workload: &'a Workload) -> Result<Option<Replay>, JobError> {
        let cached = self.replays.iter().find(|(other, _)| {
            other.arrival == workload.arrival && other.selection == workload.selection
        });
        if let Some((_, replay)) = cached {
            return Ok(Some(replay.clone()));
        }
        let Some((replay, description)) = Scenario::read_and_describe(workload)? else {
            return Ok(None);
        };
        self.description += &description;
        self.replays.push((workload, replay.clone()));
        Ok(Some(replay))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::fs;

    use telegraft_formats::results::ResultDir;
    use telegraft_formats::settings::sites::WORLD;
    use telegraft_formats::settings::{Setting, Value};
    use telegraft_formats::suite::Overrides;
    use telegraft_generator::engine::Stop;

    use super::*;
    use crate::jobs::run::{Cluster, Origin, Run, RunOptions, config_hash};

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
        let suite = suite::open(&path.to_string_lossy(), &Overrides::default())
            .expect("right")
            .suite;
        let (runs, _) = runs_of(&suite).expect("no recording");
        let results = ResultDir::create_at(&dir.path().join("results")).expect("it is made");
        let hashed = runs.into_iter().map(|planned| {
            let origin = Origin::Fresh {
                hosts: Vec::new(),
                is_in_memory: false,
                version: None,
            };
            let run = Run {
                scenario: planned.scenario().expect("it can be drawn"),
                planned,
                cluster: Cluster {
                    endpoints: Vec::new(),
                    origin,
                },
                options: RunOptions::new(&suite.name, "0badcafe"),
                results: results.clone(),
                stop: Stop::default(),
            };
            (run.planned.id.clone(), config_hash(&run))
        });
        hashed.collect()
    }

    #[test]
    fn a_refusal_names_the_option_that_was_given() {
        let for_etcd = Overrides {
            systems: Some(vec![System::Etcd]),
            ..Overrides::default()
        };
        let refusal = |overrides: &Overrides| match suite::open("send-only", overrides) {
            Ok(suite::OpenedSuite { suite, .. }) => {
                runs_of(&suite).map(drop).expect_err("refused").to_string()
            }
            Err(error) => error.to_string(),
        };

        let mut with_add = for_etcd.clone();
        with_add.faults = vec![suite::parse_fault("at=1s,action=add").expect("right")];
        let said = refusal(&with_add);
        assert!(said.contains("etcd cannot have the fault “add”"), "{said}");
        assert!(!said.contains("write-heavy"), "{said}");

        let mut with_sites = for_etcd;
        with_sites.set(Setting::RoundTrips, &[Value::Word(WORLD)]);
        let said = refusal(&with_sites);
        assert!(said.contains("etcd cannot have --network world"), "{said}");
    }

    #[test]
    fn telegraft_goes_through_proxies_only_when_compared_with_a_system_that_needs_them() {
        let suite = |systems: &str| {
            format!(
                "systems = [{systems}]\nworkloads = [\"send-only\"]\ntrials = 1\nrtt = [\"0ms\", \"10ms\"]\n"
            )
        };
        let alone = hashes(&suite("\"telegraft\""));
        let with_etcd = hashes(&suite("\"telegraft\", \"etcd\""));
        assert_eq!(alone.len(), 2);
        for (id, hash) in &alone {
            assert_eq!(with_etcd[id] != *hash, id.contains("10ms"), "{id}");
        }
    }

    #[test]
    fn a_comparison_with_delays_needs_clients_that_send_to_the_leader() {
        let mut overrides = Overrides {
            systems: Some(vec![System::Telegraft, System::Etcd]),
            targets: Some(Targets::Any),
            ..Overrides::default()
        };
        let planned = |overrides: &Overrides| {
            runs_of(&suite::open("send-only", overrides).expect("right").suite)
        };
        assert!(planned(&overrides).is_ok());
        overrides.conditions.rtt = Some(Duration::from_millis(10));
        let error = planned(&overrides).expect_err("it would be unfair");
        assert!(error.to_string().contains("--targets leader"), "{error}");
    }

    #[test]
    fn only_equal_configurations_have_the_same_hash() {
        let hashes = hashes(SUITE);
        let hash_of = |system: &str, part: &str, trial: u32| {
            let id = format!("{system}-write-heavy{part}-t{trial}");
            hashes.get(&id).unwrap_or_else(|| panic!("no {id}"))
        };
        let cluster_variants = ["-fifo", "-no-sync", "-far", "-slow-disk"];
        let load_variants = [
            "-far-clients",
            "-lease",
            "-any",
            "-more",
            "-rate",
            "-faster",
        ];
        let reference = hash_of("telegraft-3", "", 1);
        for same in [
            hash_of("telegraft-3", "", 2),
            hash_of("telegraft-3", "-again", 2),
            hash_of("telegraft-3", "-said", 1),
        ] {
            assert_eq!(same, reference);
        }
        let mut different = vec![reference, hash_of("telegraft-5", "-five", 1)];
        let parts = cluster_variants.iter().chain(&load_variants);
        different.extend(parts.map(|part| hash_of("telegraft-3", part, 1)));
        // The null system has no mailbox, no disk and no peers.
        for same in ["-again", "-said", "-five"].iter().chain(&cluster_variants) {
            assert_eq!(hash_of("null", same, 1), hash_of("null", "", 1), "{same}");
        }
        different.push(hash_of("null", "", 1));
        different.extend(load_variants.iter().map(|part| hash_of("null", part, 1)));
        for (nth, hash) in different.iter().enumerate() {
            assert!(!different[..nth].contains(hash), "{nth}: {different:?}");
        }
    }
}
