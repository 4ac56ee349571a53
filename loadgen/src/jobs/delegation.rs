//! Moves a job's runs to the first generator's host.
//!
//! The user's command checks the job, and prepares the result directory. The agent makes the runs,
//! and sends the result files back after each one. So the load, the audit and the history have one
//! clock, and a lost host costs one run.

use std::path::Path;
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use telegraft_formats::results::Testbed;
use telegraft_formats::suite::{self, JobOptions, Suite};
use telegraft_formats::workload::Arrival;
use telegraft_formats::workload::trace::SetUp;
use telegraft_generator::engine::findings::Findings;

use super::run::RunError;
use super::run::generators::{RecordingUpload, prepare_remote_generators};
use super::{JobContext, JobError};
use crate::hosts::protocol::{Request, json};
use crate::hosts::{HostError, HostIndex, Hosts};
use crate::threads::blocking;

/// The part of a job that makes its runs.
pub(super) trait Work: Serialize {
    /// Tells the agent which type it has received.
    const KIND: WorkKind;
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum WorkKind {
    Pilots,
    Bench,
    FindMax,
    Stress,
}

/// The work, with what its [`JobContext`] needs.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Task {
    pub(super) kind: WorkKind,
    pub(super) work: Value,
    /// The text of the suite, if the job has one.
    pub(super) suite: Option<String>,
    /// The names of the suite's systems.
    pub(super) systems: Vec<String>,
    pub(super) testbed: Option<Testbed>,
    pub(super) nonce: String,
    pub(super) is_in_memory: bool,
    pub(super) quiet: bool,
    /// The result directory on the user's machine.
    pub(super) results: String,
}

/// How a task has ended. All other errors have the same exit code, and travel as text.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Outcome<T> {
    Done(T),
    /// The pilot run with this id got wrong responses.
    WrongInPilot(String, Findings),
}

impl JobContext {
    fn generator(&self) -> Option<(&Arc<Hosts>, HostIndex)> {
        let hosts = self.machines.hosts.as_ref()?;
        Some((hosts, hosts.roster.generator?))
    }

    /// Whether a host generates the load.
    pub(super) fn has_generator(&self) -> bool {
        self.generator().is_some()
    }

    /// Lets the generator's host do the work, and returns its outcome.
    pub(super) async fn delegate<W: Work, T: DeserializeOwned + Send + 'static>(
        &self,
        work: W,
        suite: Option<&Suite>,
    ) -> Result<T, JobError> {
        let (hosts, generator) = self.generator().expect("the caller has asked for it");
        hosts.set_download_dir(self.results.path());
        let mut suite = suite.cloned();
        let recordings = match &mut suite {
            Some(suite) => use_remote_recording_paths(suite),
            None => Vec::new(),
        };
        let systems = suite.iter().flat_map(|suite| &suite.systems);
        let task = Task {
            kind: W::KIND,
            work: json(work),
            systems: systems.map(|system| system.name().to_owned()).collect(),
            suite: suite
                .map(|suite| suite::stored_text(&suite, &JobOptions::default(), &self.nonce)),
            testbed: self.machines.testbed().cloned(),
            nonce: self.nonce.clone(),
            is_in_memory: self.is_in_memory,
            quiet: self.quiet,
            results: self.results.path().display().to_string(),
        };
        let task_hosts = Arc::clone(hosts);
        let interrupt_hosts = Arc::clone(hosts);
        let mut working = Box::pin(blocking(move || {
            prepare_remote_generators(&task_hosts, task.testbed.as_ref(), &recordings)?;
            for recording in recordings {
                task_hosts.upload(generator, &recording.local_path, &recording.remote_path)?;
            }
            task_hosts.ask(generator, Request::Generate(json(task)))
        }));
        let outcome = match self.stop.unless_stopped(&mut working).await {
            Some(outcome) => outcome,
            None => {
                blocking(move || interrupt_hosts.ask::<()>(generator, Request::Interrupt)).await?;
                working.await
            }
        };
        match outcome? {
            Outcome::Done(outcome) => Ok(outcome),
            Outcome::WrongInPilot(id, findings) => {
                Err(JobError::in_run(&id)(RunError::WrongInPilot(findings)))
            }
        }
    }

    /// Moves the result files to the user's machine, if this is the generator's host.
    pub(super) fn send_results(&self) -> Result<(), HostError> {
        let Some((hosts, generator)) = self.generator() else {
            return Ok(());
        };
        hosts
            .send_results(self.results.path())
            .map_err(|why| hosts.failed(generator, why))
    }
}

/// Points the suite's recordings to their paths on the generator's host. Returns the local and the
/// remote path of each recording and of its set-up.
fn use_remote_recording_paths(suite: &mut Suite) -> Vec<RecordingUpload> {
    let mut uploads: Vec<RecordingUpload> = Vec::new();
    for workload in suite.all_workloads_mut() {
        if let Arrival::Trace { file, .. } = &mut workload.arrival {
            let earlier_index = uploads.iter().position(|upload| upload.local_path == *file);
            let nth = earlier_index.unwrap_or(uploads.len());
            let path = Path::new("recordings")
                .join(nth.to_string())
                .join(file.file_name().unwrap_or_default());
            let file = std::mem::replace(file, path.clone());
            if earlier_index.is_none() {
                uploads.push(RecordingUpload {
                    local_path: file,
                    remote_path: path,
                });
            }
        }
    }
    let mut set_ups: Vec<RecordingUpload> = uploads
        .iter()
        .map(|recording| RecordingUpload {
            local_path: SetUp::path_for(&recording.local_path),
            remote_path: recording.remote_path.with_added_extension(SetUp::EXTENSION),
        })
        .collect();
    set_ups.retain(|set_up| set_up.local_path.exists());
    uploads.extend(set_ups);
    uploads
}
