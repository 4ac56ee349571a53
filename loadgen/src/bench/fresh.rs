//! One run on a fresh local cluster: starts the cluster, loads it, audits it, stops it and writes the
//! results.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use telegraft_cluster::local::{self, Links, LocalCluster, LocalOptions};
use telegraft_cluster::log::Durability;
use telegraft_cluster::node::{Mailbox, Retention};
use tokio::time::Instant;

use super::faults::{Steered, steer};
use crate::audit;
use crate::engine::Stop;
use crate::job::{JobError, Lengths, Progress};
use crate::plan::Share;
use crate::results::{LogStorage, ReplicaMailbox, ResultDir};
use crate::routes::Endpoint;
use crate::run::{
    ClusterFacts, Done, LEAD, Measured, Place, Run, RunError, Scenario, caveat, flushes, summary,
};
use crate::suite::{Conditions, System, Workload};
use crate::systems::{self, Installed};
use crate::world::Checks;

/// How long a fresh cluster may take to start its processes and elect a leader.
const READY: Duration = Duration::from_secs(20);

/// A disturbed run that is shorter than this is not made again. The host disturbs for longer than that, and a suite of such
/// runs has enough trials to do without some.
const SHORTEST_REPEATED: Duration = Duration::from_secs(2);

/// Makes runs on fresh clusters. It has what all runs of a job share.
#[derive(Debug)]
pub(crate) struct Bench {
    /// The `telegraft` binary that the replicas run.
    pub(crate) binary: PathBuf,
    pub(crate) suite_name: String,
    pub(crate) nonce: String,
    /// The parent of the runs' data directories.
    pub(crate) data_dir: PathBuf,
    pub(crate) results: ResultDir,
    /// The name of the file system that the data directories are on.
    pub(crate) file_system: String,
    pub(crate) stop: Stop,
    /// How long open operations may take after the window.
    pub(crate) drain: Duration,
    /// The file that the operations are recorded in.
    pub(crate) record: Option<PathBuf>,
    /// The programs of the other systems in the suite.
    pub(crate) installed: Vec<Installed>,
}

/// A run that is still to be made.
#[derive(Clone, Debug)]
pub(crate) struct Planned {
    /// Unique in the result directory, as `telegraft-3-write-heavy-t1`.
    pub(crate) id: String,
    /// The name that all trials of its configuration share.
    pub(crate) configuration: String,
    pub(crate) system: System,
    /// The number of replicas; 0 for the null system.
    pub(crate) replicas: usize,
    pub(crate) durability: Durability,
    pub(crate) mailbox: Mailbox,
    pub(crate) conditions: Conditions,
    pub(crate) workload: Workload,
    pub(crate) trace: SharedTrace,
    pub(crate) lengths: Lengths,
    pub(crate) trial: u32,
    pub(crate) seed: u64,
}

/// The recording that a workload replays. Several runs share it.
pub(crate) type SharedTrace = Option<Arc<crate::trace::Trace>>;

/// Whether a run may be made once more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Attempt {
    First,
    Last,
}

/// What came of an attempt to make a run.
enum Made {
    /// Its results are written.
    Done(Box<Done>),
    /// The user ended it before the load.
    Interrupted,
    /// The host took much of the machine's time. Nothing is written.
    Disturbed,
}

/// The outcome of the load and the audit.
struct Loaded {
    measured: Measured,
    facts: ClusterFacts,
    notes: Vec<String>,
}

impl Bench {
    /// Describes a planned run as the results need it.
    pub(super) fn describe(&self, planned: &Planned, scenario: &Scenario) -> Run {
        let null = planned.system == System::Null;
        let ours = planned.system == System::Telegraft;
        Run {
            id: planned.id.clone(),
            suite: self.suite_name.clone(),
            system: planned.system,
            replicas: planned.replicas,
            durability: match planned.durability {
                _ if null => LogStorage::NoLog,
                Durability::Fsync if self.file_system == "tmpfs" => LogStorage::Tmpfs,
                Durability::Fsync => LogStorage::Fsync,
                Durability::None => LogStorage::NotSynced,
            },
            mailbox: if ours {
                planned.mailbox.into()
            } else {
                ReplicaMailbox::NoMailbox
            },
            cluster_conditions: ours.then_some(planned.conditions.cluster),
            client_rtt: planned.conditions.client_rtt,
            trial: planned.trial,
            seed: planned.seed,
            warmup: planned.lengths.warmup,
            duration: planned.lengths.duration,
            drain: self.drain,
            nonce: self.nonce.clone(),
            share: Share::WHOLE,
            checks: Checks::of(planned.system, scenario.workload().consistency),
        }
    }

    /// Makes a run. If the host of this virtual machine took much of a long run's time, it is made once more, and that
    /// one counts. Returns `None` if it was interrupted before the load.
    ///
    /// # Errors
    /// [`JobError::Run`] if this run failed, and another error if all others would fail, too.
    pub(crate) async fn run(
        &self,
        planned: &Planned,
        progress: &mut Progress,
    ) -> Result<Option<Done>, JobError> {
        match self.attempt(planned, progress, Attempt::First).await? {
            Made::Done(done) => Ok(Some(*done)),
            Made::Interrupted => Ok(None),
            Made::Disturbed => match self.attempt(planned, progress, Attempt::Last).await? {
                Made::Done(done) => Ok(Some(*done)),
                Made::Interrupted | Made::Disturbed => Ok(None),
            },
        }
    }

    async fn attempt(
        &self,
        planned: &Planned,
        progress: &mut Progress,
        attempt: Attempt,
    ) -> Result<Made, JobError> {
        let trace = planned.trace.clone();
        let scenario = Scenario::new(planned.workload.clone(), planned.seed, trace);
        let scenario = scenario.map_err(JobError::in_run(&planned.id))?;
        let run = self.describe(planned, &scenario);
        let data_dir = self.data_dir.join(&run.id);
        progress.stage("starting the cluster");
        let starting = LocalCluster::start_quickly(self.options(planned, &data_dir));
        let Some(started) = self.unless_stopped(starting).await else {
            // Dropping the future has ended the processes that it had started.
            let _ = fs::remove_dir_all(&data_dir);
            return Ok(Made::Interrupted);
        };
        let mut cluster = started.map_err(JobError::in_run(&run.id))?;
        let replicas = cluster.replicas().into_iter();
        let endpoints: Vec<Endpoint> = replicas.map(|replica| replica.url.into()).collect();
        let place = Place {
            endpoints: &endpoints,
            scraped: planned.system == System::Telegraft,
            results: &self.results,
            stop: &self.stop,
        };
        let loaded = self
            .load(&mut cluster, &run, &scenario, &place, progress)
            .await;
        progress.stage("stopping the cluster");
        let stopped = cluster.kill_all().await;
        let Some(loaded) = loaded.map_err(JobError::in_run(&run.id))? else {
            let _ = fs::remove_dir_all(&data_dir);
            return Ok(Made::Interrupted);
        };
        if attempt == Attempt::First
            && run.duration >= SHORTEST_REPEATED
            && let Some(stolen) = self.disturbance(&loaded)
        {
            progress.done(&format!(
                "{}: the host took {:.0} % of the processors' time, so this run is made once more",
                run.id,
                stolen * 100.0
            ));
            let _ = fs::remove_dir_all(&data_dir);
            return Ok(Made::Disturbed);
        }
        let Loaded {
            measured,
            facts,
            mut notes,
        } = loaded;
        // Write the results first, so that no later failure loses them.
        let judgement = run.write(&scenario, &place, &measured, &facts)?;
        let measured_notes = measured.notes.iter();
        notes.extend(measured_notes.map(|note| format!("{}: {note}", run.id)));
        if let Err(error) = &stopped {
            notes.push(format!("{}: stopping the cluster: {error}", run.id));
        }
        notes.extend(caveat(&run, &scenario, &measured, &judgement));
        notes.extend(keep_or_remove_data(&run.id, &data_dir, &facts.audit));
        let summary = summary(&run, &measured, &facts, &judgement);
        if run.duration >= SHORTEST_REPEATED || judgement.flaw.is_some() {
            progress.done(&summary);
        } else {
            progress.done_in_passing(&summary);
        }
        Ok(Made::Done(Box::new(Done {
            measured,
            facts,
            judgement,
            stopped: stopped.is_ok(),
            notes,
        })))
    }

    /// Returns the share of the processors' time that the host took, if it was much. `None` also if the audit found
    /// something, which must not be lost, or if the user has ended or recorded the run.
    fn disturbance(&self, loaded: &Loaded) -> Option<f64> {
        let is_fine = matches!(
            loaded.facts.audit,
            audit::Verdict::Ok { .. } | audit::Verdict::Skipped
        );
        let may_repeat = self.record.is_none() && !self.stop.is_stopped();
        loaded
            .measured
            .disturbance()
            .filter(|_| is_fine && may_repeat)
    }

    fn options(&self, planned: &Planned, data_dir: &Path) -> LocalOptions {
        LocalOptions {
            binary: self.binary.clone(),
            system: match planned.system {
                System::Null => local::System::Null,
                System::Telegraft | System::Etcd | System::Nats => local::System::Telegraft,
            },
            replicas: planned.replicas.max(1),
            data_dir: data_dir.to_owned(),
            base_port: None,
            durability: planned.durability,
            mailbox: planned.mailbox,
            ready_timeout: READY,
            links: Links::Direct,
            disk: None,
            segment_bytes: None,
            http_threads: None,
            retention: Retention::default(),
            conditions: planned.conditions.cluster,
            program: self.installed(planned.system).map(|installed| {
                let other = systems::other(planned.system).expect("only others are installed");
                other.program(installed.binary.clone(), planned.durability)
            }),
        }
    }

    /// Returns the program of another system than Telegraft.
    fn installed(&self, system: System) -> Option<&Installed> {
        let mut installed = self.installed.iter();
        installed.find(|installed| installed.system == system)
    }

    /// Returns the output of `work`, or `None` if the job is interrupted first.
    async fn unless_stopped<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            done = work => Some(done),
            () = self.stop.stopped() => None,
        }
    }

    /// Sets the run up, loads the cluster and audits it. Returns `None` if the run was interrupted
    /// before the load.
    async fn load(
        &self,
        cluster: &mut LocalCluster,
        run: &Run,
        scenario: &Scenario,
        place: &Place<'_>,
        progress: &mut Progress,
    ) -> Result<Option<Loaded>, RunError> {
        progress.stage("setting up users, rooms and sessions");
        let setting_up = run.set_up(scenario, place, Instant::now());
        let Some(clients) = self.unless_stopped(setting_up).await else {
            return Ok(None);
        };
        let mut clients = clients?;
        // Beside other systems, the results must say which of them sync their writes.
        let is_compared = !self.installed.is_empty() && run.system != System::Null;
        let flushes_per_write = if is_compared {
            let writer = (scenario.people().creator(0), 0);
            let counting = flushes::per_write(&self.data_dir, &mut clients[0], writer);
            let Some(counted) = self.unless_stopped(counting).await else {
                return Ok(None);
            };
            counted
        } else {
            None
        };
        progress.stage("warming up");
        let start = Instant::now() + LEAD;
        let record = self.record.as_deref();
        let steering = steer(
            cluster,
            &run.id,
            run.window(start),
            &scenario.workload().faults,
            &self.stop,
        );
        let loading = run.load(scenario, place, clients, start, record, |tick, leader| {
            progress.tick(&tick, leader);
        });
        let (measured, steered) = tokio::join!(loading, steering);
        let (mut measured, steered) = (measured?, steered?);
        measured.flushes_per_write = flushes_per_write;
        let installed = self.installed(run.system);
        measured.system_version = installed.map(|installed| installed.version.clone());
        progress.stage("auditing");
        let audit = self.audit(cluster, run, place, &measured, &steered).await?;
        let notes = steered.notes.iter();
        Ok(Some(Loaded {
            notes: notes.map(|note| format!("{}: {note}", run.id)).collect(),
            facts: ClusterFacts {
                cluster_cpu_s: steered.cluster_cpu_s,
                events: steered.events,
                faults: steered.hits,
                audit,
            },
            measured,
        }))
    }

    /// Restarts the replicas that faults have killed, and audits all.
    async fn audit(
        &self,
        cluster: &mut LocalCluster,
        run: &Run,
        place: &Place<'_>,
        measured: &Measured,
        steered: &Steered,
    ) -> Result<audit::Verdict, RunError> {
        let ended = cluster.ended();
        if !ended.is_empty() {
            let texts: Vec<String> = ended.into_iter().map(|(_, text)| text).collect();
            let impossible = audit::Verdict::Impossible(texts.join("\n"));
            return Ok(run.without_audit(measured, impossible));
        }
        for id in &steered.down {
            let restarted = cluster.restart(*id).await;
            restarted.map_err(RunError::restart(*id))?;
        }
        let members = steered.members.iter();
        let endpoints: Vec<Endpoint> = members.map(|it| it.url.clone().into()).collect();
        let place = Place {
            endpoints: &endpoints,
            ..*place
        };
        Ok(run.audit(measured, &place).await)
    }
}

/// Removes the replicas' data, or keeps it if it explains what the audit found. Returns the findings as
/// notes for the user.
fn keep_or_remove_data(run_id: &str, data_dir: &Path, audit: &audit::Verdict) -> Vec<String> {
    let path = data_dir.display();
    let mut notes = match audit {
        audit::Verdict::Violated(findings) => {
            let mut notes = vec![format!("{run_id}: {} findings", findings.count())];
            let examples = findings.examples().iter();
            notes.extend(examples.map(|finding| format!("  {finding}")));
            notes
        }
        audit::Verdict::Impossible(why) => {
            vec![format!("{run_id}: the audit was not possible: {why}")]
        }
        audit::Verdict::Ok { .. } | audit::Verdict::Skipped => {
            let removed = fs::remove_dir_all(data_dir);
            let note = |error| format!("{run_id}: cannot remove {path}: {error}");
            return removed.map_err(note).err().into_iter().collect();
        }
    };
    notes.push(format!("  the replicas' data is kept in {path}"));
    notes
}
