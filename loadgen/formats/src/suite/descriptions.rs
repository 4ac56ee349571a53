//! Drops the descriptions that options may have made false. A description is free text about a file
//! as it was written, so it cannot be corrected.

use super::{Overrides, Suite};
use crate::settings::{Setting, Topic};
use crate::workload::Workload;

/// Clears a workload's description if the overrides change its load or replace its faults. Call it
/// before they are applied.
pub(super) fn drop_outdated(workload: &mut Workload, overrides: &Overrides) {
    let changes_load = Setting::except_system_and_replicas().any(|setting| {
        let is_of_workload = setting.is_load() || setting.definition().topic == Topic::Requests;
        is_of_workload && (overrides.field(setting).is_some() || overrides.sweep.has(setting))
    });
    let changes_replay = overrides.speed.is_some() || overrides.busiest.is_some();
    let replaces_faults = !workload.faults.is_empty() && !overrides.faults.is_empty();
    if changes_load || changes_replay || replaces_faults {
        workload.description.clear();
    }
}

/// Updates a suite's description after the overrides are applied. A workload's file describes only
/// that workload. A suite's file may name any setting but the seed, including its total time.
pub(super) fn update(suite: &mut Suite, is_workload_file: bool, overrides: &Overrides) {
    let only_seed = Overrides {
        seed: overrides.seed,
        ..Overrides::default()
    };
    if is_workload_file && overrides.trace.is_none() {
        suite
            .description
            .clone_from(&suite.workloads[0].description);
    } else if *overrides != only_seed {
        suite.description.clear();
    }
}
