//! The machines on which a job starts its clusters: this one, or the hosts of `--hosts`.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use telegraft_cluster::log::Durability;
use telegraft_cluster::tls::{CertFiles, ClientCerts, Right};
use telegraft_formats::results::{BuildInfo, Environment, ResultDir, ResultsError, Testbed};
use telegraft_formats::suite::{self, HostList, JobOptions, Suite};
use telegraft_formats::systems::System;
use telegraft_formats::workload::counted;
use telegraft_generator::driver;
use telegraft_generator::driver::{Installed, NotInstalled, Programs, find};
use telegraft_generator::engine::Stop;
use telegraft_testbed::LocalError;
use telegraft_types::say;
use tempfile::TempDir;

use super::program_files::{Builds, Change, Step};
use super::run::RunError;
use super::{DATA, JobError, environment, new_nonce, result_dir};
use crate::hosts::programs::Upload;
use crate::hosts::protocol::Request;
use crate::hosts::survey::{Survey, register_round_trips};
use crate::hosts::{HostError, Hosts, cluster, overview};
use crate::launch::{Launcher, Spec, local};
use crate::threads::blocking;

/// Starts the clusters of a job. Dropping it ends the agents.
#[derive(Debug)]
pub(crate) struct Machines {
    /// The `telegraft` binary that the replicas run.
    binary: PathBuf,
    /// The certificates of replicas on this machine.
    certs: Option<TempDir>,
    pub(super) hosts: Option<Arc<Hosts>>,
    survey: Option<Survey>,
}

/// What the clusters of a job require of its machines.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClusterNeeds {
    /// The size of the largest cluster.
    pub(crate) replicas: usize,
    /// Whether any cluster uses TLS.
    pub(crate) tls: bool,
}

/// What all runs of a job share, on the machine that generates their load.
#[derive(Clone, Debug)]
pub(crate) struct JobContext {
    pub(crate) machines: Arc<Machines>,
    pub(crate) results: ResultDir,
    /// The directory for the data of replicas on this machine.
    pub(crate) data_dir: PathBuf,
    pub(crate) nonce: String,
    /// Whether replicas have their data on a tmpfs.
    pub(crate) is_in_memory: bool,
    pub(super) builds: Builds,
    pub(crate) stop: Stop,
    pub(crate) quiet: bool,
}

impl JobContext {
    pub(crate) fn new(
        machines: Arc<Machines>,
        results: ResultDir,
        nonce: String,
        stop: Stop,
        quiet: bool,
    ) -> Self {
        JobContext {
            machines,
            data_dir: results.path().join(DATA),
            results,
            nonce,
            is_in_memory: false,
            builds: Builds::default(),
            stop,
            quiet,
        }
    }

    /// Begins a job: creates its result directory with [`result_dir`], and draws its nonce.
    pub(crate) fn create(
        machines: Arc<Machines>,
        out: Option<&Path>,
        name: &str,
        stop: Stop,
        quiet: bool,
    ) -> Result<Self, JobError> {
        let context = JobContext::new(machines, result_dir(out, name)?, new_nonce()?, stop, quiet);
        fs::create_dir(&context.data_dir).map_err(ResultsError::io("make", &context.data_dir))?;
        Ok(context)
    }

    /// Describes the machine that generates the load, and finds out whether the replicas' data is
    /// in memory. If this machine generates the load, it flushes and measures the disk under the
    /// data directory.
    pub(crate) async fn probe(
        &mut self,
        build: &BuildInfo,
        job_length: Duration,
    ) -> Result<Environment, ResultsError> {
        let survey = self.machines.survey.as_ref();
        let probed = match survey.and_then(|survey| survey.generator.clone()) {
            Some(environment) => environment,
            None => environment(&self.data_dir, build, Some(job_length)).await?,
        };
        let is_in_memory = |environment: &Environment| environment.file_system == "tmpfs";
        self.is_in_memory = match self.machines.testbed() {
            Some(testbed) => testbed
                .hosts
                .iter()
                .any(|host| is_in_memory(&host.environment)),
            None => is_in_memory(&probed),
        };
        Ok(probed)
    }

    /// Takes a step with the build of a user's program. Hosts need none, because they keep the copy
    /// that they got before the first run.
    pub(super) async fn check_build(&self, system: System, step: Step) -> Result<(), Change> {
        if self.machines.are_remote() {
            return Ok(());
        }
        self.builds.step(system, step).await
    }

    /// Writes `suite.toml` for a suite that needs no options of the job.
    pub(crate) fn store_suite(&self, suite: &Suite) -> Result<(), ResultsError> {
        suite::store(suite, &JobOptions::default(), &self.nonce, &self.results)
    }

    /// Writes `environment.json`, and `hosts.json` if there are hosts.
    pub(crate) fn record(&self, probed: &Environment) -> Result<(), ResultsError> {
        self.results.write_environment(probed)?;
        self.machines.record(&self.results)
    }
}

impl Machines {
    /// Prepares the machines for clusters of at most `replicas` replicas, and brings the `uploads`
    /// to the hosts. Makes certificates if any cluster uses `tls`.
    pub(crate) async fn prepare(
        binary: &Path,
        list: Option<&HostList>,
        uploads: &[Upload],
        ClusterNeeds { replicas, tls }: ClusterNeeds,
        stop: &Stop,
        quiet: bool,
    ) -> Result<Arc<Machines>, JobError> {
        let mut machines = Machines::new(list.map(|list| Hosts::from_list(list, stop.clone())));
        binary.clone_into(&mut machines.binary);
        let cert_files = if tls {
            let created = machines.make_certs();
            Some(created.map_err(|error| JobError::in_run("certificates")(error.to_string()))?)
        } else {
            None
        };
        let (Some(hosts), Some(list)) = (machines.hosts.clone(), list.cloned()) else {
            return Ok(Arc::new(machines));
        };
        machines.certs = None;
        let replica_hosts = hosts.roster.replica_hosts().len();
        if !quiet {
            say!("Checking {}.", counted(list.hosts.len(), "host"));
        }
        let program = fs::read(binary).map_err(ResultsError::io("read", binary))?;
        let survey_hosts = Arc::clone(&hosts);
        let programs = uploads.to_vec();
        let checking = blocking(move || {
            survey_hosts.connect(&list, program, quiet)?;
            survey_hosts.survey(&list, replicas, cert_files.as_ref(), &programs)
        });
        let survey = machines.unless_stopped_or_lost(stop, checking).await??;
        register_round_trips(&survey.testbed);
        overview::show(&survey, replicas, quiet);
        machines.survey = Some(survey);
        if replicas > replica_hosts {
            say!(
                "warning: {replicas} replicas run on {}, so some share CPUs and a disk",
                counted(replica_hosts, "host")
            );
        }
        if !uploads.is_empty() {
            let installing = machines.install(hosts, uploads, replicas, quiet);
            machines.unless_stopped_or_lost(stop, installing).await??;
        }
        Ok(Arc::new(machines))
    }

    /// Waits for a step of the preparation, unless the user interrupts it or a host is lost.
    async fn unless_stopped_or_lost<T>(
        &self,
        stop: &Stop,
        step: impl Future<Output = T>,
    ) -> Result<T, JobError> {
        match (stop.unless_stopped(step).await, self.lost()) {
            (_, Some(lost)) => Err(lost.into()),
            (None, None) => Err(JobError::in_run("hosts")(RunError::Interrupted)),
            (Some(done), None) => Ok(done),
        }
    }

    /// Uploads the programs, and starts a test cluster of each at the job's largest size. Otherwise
    /// a program that cannot run on a host would fail in every run of a suite, one after the other.
    async fn install(
        &self,
        hosts: Arc<Hosts>,
        uploads: &[Upload],
        replicas: usize,
        quiet: bool,
    ) -> Result<(), JobError> {
        let programs = uploads.to_vec();
        blocking(move || hosts.install(&programs, replicas, quiet)).await?;
        for upload in uploads {
            let system = System::File(upload.file);
            if !quiet {
                say!("Checking that {system} starts on the hosts.");
            }
            let spec = Spec {
                system,
                replicas,
                ..Spec::default()
            };
            let job_error = JobError::in_run(system.name());
            let started = self.start(spec, None, Path::new("")).await;
            started
                .map_err(&job_error)?
                .kill_all()
                .await
                .map_err(job_error)?;
        }
        Ok(())
    }

    /// Returns machines that need no further preparation.
    pub(super) fn new(hosts: Option<Arc<Hosts>>) -> Machines {
        Machines {
            binary: PathBuf::new(),
            certs: None,
            hosts,
            survey: None,
        }
    }

    fn make_certs(&mut self) -> Result<CertFiles, Box<dyn std::error::Error>> {
        let files = CertFiles::generate(&[])?;
        let directory = self.certs.insert(TempDir::with_prefix("telegraft-certs-")?);
        files.write(directory.path())?;
        ClientCerts::load(directory.path(), Right::Admin)?.use_in_process();
        Ok(files)
    }

    /// Writes `hosts.json`, if there are hosts.
    pub(crate) fn record(&self, results: &ResultDir) -> Result<(), ResultsError> {
        match self.testbed() {
            Some(testbed) => results.write_testbed(testbed),
            None => Ok(()),
        }
    }

    /// The hosts and their network. Only the user's command knows them.
    pub(crate) fn testbed(&self) -> Option<&Testbed> {
        Some(&self.survey.as_ref()?.testbed)
    }

    /// Finds the program of a system wherever replicas run. Returns `None` if it needs none.
    pub(crate) fn find(
        &self,
        system: System,
        programs: &Programs,
        durabilities: &[Durability],
    ) -> Option<Result<Installed, NotInstalled>> {
        let needs_package = driver::of(system).package().is_some();
        let hosts = match &self.hosts {
            Some(hosts) if needs_package => hosts,
            _ => return find(system, programs, durabilities),
        };
        let request = |_| Request::Find(system, programs.clone(), durabilities.to_vec());
        let installations = hosts.ask_all::<Installed>(&hosts.roster.replica_hosts(), request);
        let same_version = |mut installations: Vec<Installed>| {
            installations.dedup_by(|one, other| one.version == other.version);
            match &installations[..] {
                [one, other, ..] => Err(format!(
                    "the hosts have the versions {} and {} of {system}",
                    one.version, other.version
                )),
                _ => Ok(installations.remove(0)),
            }
        };
        let installations = installations.map_err(|error| error.to_string());
        Some(
            installations
                .and_then(same_version)
                .map_err(NotInstalled::OnHost),
        )
    }

    /// Starts a cluster, and waits until it serves. `program` and `data_dir` are used only for a
    /// cluster on this machine.
    pub(crate) async fn start(
        &self,
        spec: Spec,
        program: Option<&Path>,
        data_dir: &Path,
    ) -> Result<Box<dyn Launcher>, LocalError> {
        if let Some(hosts) = &self.hosts {
            // A replica that an earlier run has left behind must not take this cluster for its own.
            let cluster_id =
                new_nonce().map_err(|error| LocalError::Unavailable(error.to_string()))?;
            return cluster::start(Arc::clone(hosts), spec, cluster_id).await;
        }
        let mut options = spec.options(&self.binary, program, data_dir);
        options.certs = spec.certs(self.certs.as_ref().map(|directory| directory.path()));
        Ok(local::start(options, spec.delay).await?)
    }

    /// Returns the most replicas that share one machine in a cluster of this size.
    pub(crate) fn replicas_per_machine(&self, replicas: usize) -> usize {
        let hosts = self.hosts.as_ref();
        let machines = hosts.map_or(1, |hosts| hosts.roster.replica_hosts().len());
        replicas.div_ceil(machines).max(1)
    }

    pub(crate) fn are_remote(&self) -> bool {
        self.hosts.is_some()
    }

    /// The first host that was lost.
    pub(crate) fn lost(&self) -> Option<HostError> {
        self.hosts.as_ref()?.lost()
    }
}

impl Drop for Machines {
    fn drop(&mut self) {
        if let Some(hosts) = &self.hosts {
            hosts.close();
        }
    }
}
