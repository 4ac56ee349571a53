//! Moves a job's runs to the first generator's host.
//!
//! The user's command checks the job, and prepares the result directory. The agent makes the runs,
//! and sends the result files back after each one. So the load, the audit and the history have one
//! clock, and a lost host costs one run.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use telegraft_formats::results::{BuildInfo, ResultDir, ResultsError, Testbed};
use telegraft_formats::suite;
use telegraft_formats::suite::{JobOptions, Overrides, Suite};
use telegraft_formats::workload::Arrival;
use telegraft_formats::workload::trace::SetUp;
use telegraft_generator::engine::Stop;
use telegraft_generator::engine::findings::Findings;
use tokio::runtime::Handle;

use super::run::RunError;
use super::run::generators::{GeneratorWorker, RecordingUpload, prepare_remote_generators};
use super::{JobContext, JobError, Machines, bench, find_max, stress};
use crate::hosts::protocol::{Request, json};
use crate::hosts::survey::register_round_trips;
use crate::hosts::{HostError, HostIndex, Hosts, agent};
use crate::threads::blocking;

/// The part of a job that makes its runs.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Delegation {
    Pilots(bench::PilotList),
    Bench(bench::RunList),
    FindMax(find_max::job::SearchTask),
    Stress(Box<stress::StressRun>),
}

/// The work, with what its [`JobContext`] needs.
#[derive(Debug, Serialize, Deserialize)]
struct Task {
    work: Delegation,
    /// The text of the suite, if the job has one.
    suite: Option<String>,
    /// The names of the suite's systems.
    systems: Vec<String>,
    testbed: Option<Testbed>,
    nonce: String,
    is_in_memory: bool,
    quiet: bool,
    /// The result directory on the user's machine.
    results: String,
}

/// How a task has ended. All other errors have the same exit code, and travel as text.
#[derive(Debug, Serialize, Deserialize)]
enum Outcome<T> {
    Done(T),
    /// The pilot run with this id got wrong responses.
    WrongInPilot(String, Findings),
}

/// Serves as the agent of a host, until the user's command is gone or `interrupt` completes.
/// `binary` is this program.
///
/// # Errors
/// No directory can be made in `directory`.
pub async fn serve_as_agent(
    directory: &Path,
    binary: PathBuf,
    build: BuildInfo,
    interrupt: impl Future<Output = ()>,
) -> io::Result<()> {
    let worker = GeneratorWorker::new();
    let execute_order: agent::ExecuteOrder =
        Box::new(move |hosts, directory, order| worker.execute_order(hosts, directory, order));
    agent::serve(directory, binary, build, execute, execute_order, interrupt).await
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
    pub(super) async fn delegate<T: DeserializeOwned + Send + 'static>(
        &self,
        work: Delegation,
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
            work,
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

/// Does a task on the generator's host, whose agent has this `directory`.
fn execute(hosts: Arc<Hosts>, stop: Stop, directory: &Path, task: Value) -> Result<Value, String> {
    let task = Task::deserialize(task).map_err(|error| error.to_string())?;
    if let Some(testbed) = &task.testbed {
        register_round_trips(testbed);
    }
    let path = directory.join("results");
    let overrides = Overrides {
        systems: hosts.system_overrides(&task.systems)?,
        ..Overrides::default()
    };
    let work = || -> Result<Value, Box<dyn std::error::Error>> {
        fs::create_dir_all(path.join("latency"))?;
        let machines = Machines::new(Some(hosts));
        let results = ResultDir::open(&path)?;
        let mut context =
            JobContext::new(Arc::new(machines), results, task.nonce, stop, task.quiet);
        context.is_in_memory = task.is_in_memory;
        let load_suite = || -> Result<Suite, JobError> {
            let file = directory.join("suite.toml");
            let text = task.suite.as_deref().unwrap_or_default();
            fs::write(&file, text).map_err(ResultsError::io("write", &file))?;
            Ok(suite::open(&file.to_string_lossy(), &overrides)?.suite)
        };
        let outcome = Handle::current().block_on(async {
            Ok::<_, Box<dyn std::error::Error>>(match task.work {
                Delegation::Pilots(work) => {
                    json(work.execute_on_generator(&load_suite()?, &context).await?)
                }
                Delegation::Bench(work) => {
                    json(work.execute_on_generator(&load_suite()?, &context).await?)
                }
                Delegation::FindMax(work) => json(work.execute(load_suite()?, &context).await?),
                Delegation::Stress(work) => json(work.execute(&context).await?),
            })
        });
        context.send_results()?;
        outcome
    };
    // Messages must name the result files by their paths on the user's machine.
    let with_user_paths = |text: &str| text.replace(&path.display().to_string(), &task.results);
    let mut outcome = json(match work() {
        Ok(done) => Outcome::Done(done),
        Err(error) => {
            pilot_violation(&*error).ok_or_else(|| with_user_paths(&error.to_string()))?
        }
    });
    rewrite_strings(&mut outcome, &with_user_paths);
    Ok(outcome)
}

fn pilot_violation(error: &(dyn std::error::Error + 'static)) -> Option<Outcome<Value>> {
    match error.downcast_ref()? {
        JobError::Run { run_id, reason } => match &**reason {
            RunError::WrongInPilot(findings) => {
                Some(Outcome::WrongInPilot(run_id.clone(), findings.clone()))
            }
            _ => None,
        },
        _ => None,
    }
}

/// Applies `change` to every string in a JSON value.
fn rewrite_strings(value: &mut Value, change: &impl Fn(&str) -> String) {
    match value {
        Value::String(text) => *text = change(text),
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| rewrite_strings(item, change)),
        Value::Object(fields) => fields
            .values_mut()
            .for_each(|field| rewrite_strings(field, change)),
        _ => {}
    }
}
