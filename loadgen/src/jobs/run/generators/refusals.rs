//! Refuses what several generators cannot measure correctly.

use telegraft_formats::suite::{HostList, RunSettings, SuiteError};
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::Kind;

/// Checks the runs of a job on these `hosts`. `one_file` names an option of the job that writes each operation into a file.
pub(crate) fn check<'a>(
    hosts: Option<&HostList>,
    runs: impl IntoIterator<Item = &'a RunSettings>,
    one_file: Option<&str>,
) -> Result<(), SuiteError> {
    if hosts.is_none_or(|list| list.generators() < 2) {
        return Ok(());
    }
    let of_job = one_file.map(|it| format!("{it} would miss the operations of all but the first"));
    match of_job.or_else(|| runs.into_iter().find_map(obstacle)) {
        None => Ok(()),
        Some(why) => Err(SuiteError::Override(format!(
            "the hosts have several generators, and {why}. Omit that, or use one generator"
        ))),
    }
}

fn obstacle(settings: &RunSettings) -> Option<String> {
    let (system, workload) = (settings.system, &settings.workload);
    let (name, promises) = (&workload.name, system.promises());
    let has_gaps = promises.has(Promise::Stores) && !promises.has(Promise::Numbers);
    if workload.is_closed() && settings.added.operations().is_some() {
        Some(format!(
            "they would end at different times with --operations in the closed loop {name}"
        ))
    } else if workload.measures_seen() {
        Some(format!(
            "workload {name} measures delivery latency, which needs a single clock"
        ))
    } else if has_gaps && workload.kinds().contains(&Kind::Read) {
        Some(format!(
            "workload {name} reads from {system}, whose readers must know the messages of all writers"
        ))
    } else {
        None
    }
}
