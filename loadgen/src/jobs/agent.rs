//! The agent of a host, which makes the runs that a job has delegated to it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use serde::Deserialize;
use serde_json::{Value, from_value};
use telegraft_formats::results::{BuildInfo, ResultDir, ResultsError};
use telegraft_formats::suite::{self, Overrides, Suite};
use telegraft_generator::engine::Stop;
use tokio::runtime::Handle;

use super::bench::{PilotList, RunList};
use super::delegation::{Outcome, Task, WorkKind};
use super::find_max::job::SearchTask;
use super::run::RunError;
use super::run::generators::GeneratorWorker;
use super::stress::StressRun;
use super::{JobContext, JobError, Machines};
use crate::hosts::protocol::json;
use crate::hosts::survey::register_round_trips;
use crate::hosts::{Hosts, agent};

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
            Ok::<_, Box<dyn std::error::Error>>(match task.kind {
                WorkKind::Pilots => {
                    let pilots: PilotList = from_value(task.work)?;
                    json(
                        pilots
                            .execute_on_generator(&load_suite()?, &context)
                            .await?,
                    )
                }
                WorkKind::Bench => {
                    let runs: RunList = from_value(task.work)?;
                    json(runs.execute_on_generator(&load_suite()?, &context).await?)
                }
                WorkKind::FindMax => {
                    let search: SearchTask = from_value(task.work)?;
                    json(search.execute(load_suite()?, &context).await?)
                }
                WorkKind::Stress => {
                    let run: StressRun = from_value(task.work)?;
                    json(run.execute(&context).await?)
                }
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
