//! Refuses what several generators cannot measure correctly.

use telegraft_formats::suite::{HostList, RunSettings, SuiteError};
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::Kind;

/// Checks the runs of a job on these `hosts`. `per_operation_option` names an option of the job
/// that writes each operation into a file.
pub(crate) fn check<'a>(
    hosts: Option<&HostList>,
    runs: impl IntoIterator<Item = &'a RunSettings>,
    per_operation_option: Option<&str>,
) -> Result<(), SuiteError> {
    if hosts.is_none_or(|list| list.generators() < 2) {
        return Ok(());
    }
    let job_obstacle = per_operation_option
        .map(|option| format!("{option} would miss the operations of all but the first"));
    match job_obstacle.or_else(|| runs.into_iter().find_map(obstacle)) {
        None => Ok(()),
        Some(why) => Err(SuiteError::Override(format!(
            "the hosts have several generators, and {why}. Omit that, or use one generator"
        ))),
    }
}

fn obstacle(settings: &RunSettings) -> Option<String> {
    let system = settings.system;
    let promises = system.promises();
    let workload = &settings.workload;
    let name = &workload.name;
    let has_gaps = promises.has(Promise::Stores) && !promises.has(Promise::Numbers);
    if workload.is_closed() && settings.extra_settings.operations().is_some() {
        Some(format!(
            "they would end at different times with --operations in the closed loop {name}"
        ))
    } else if workload.measures_delivery() {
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
