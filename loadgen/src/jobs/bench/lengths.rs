//! Fits the length of a suite's runs to its recordings.

use std::collections::BTreeSet;

use telegraft_formats::suite::Overrides;
use telegraft_formats::workload::bounds::MAX_DURATION;

use super::plan::Plan;
use crate::jobs::{JobError, lengths, long_recording, warn_if_cut_off};

/// Lets the runs replay their recordings whole, unless the user has given a duration. Warns of each
/// workload that is cut off, and refuses a fault that begins after its run.
pub(super) fn fit_to_recordings(plan: &mut Plan, overrides: &Overrides) -> Result<(), JobError> {
    let Plan {
        suite,
        runs,
        explicit,
        ..
    } = plan;
    let original_duration = suite.duration;
    let mut seen_workloads = BTreeSet::new();
    for run in runs.iter() {
        let is_new_workload = seen_workloads.insert(&run.settings.workload.name);
        if !is_new_workload {
            continue;
        }
        if run.replay.is_none() {
            warn_if_cut_off(&run.settings.workload, None, run.lengths());
            continue;
        }
        let scenario = run.scenario()?;
        if overrides.trace.is_some() {
            let lengths = lengths(&scenario, overrides, suite)?;
            suite.warmup = lengths.warmup;
            suite.duration = lengths.duration;
        } else if explicit.duration {
            warn_if_cut_off(&run.settings.workload, scenario.length(), run.lengths());
        } else {
            let length = scenario.length().unwrap_or_default();
            suite.duration = suite.duration.max(length.saturating_sub(suite.warmup));
            if suite.duration > MAX_DURATION {
                return Err(long_recording(&scenario, suite.duration));
            }
        }
    }
    if overrides.trace.is_some() || suite.duration != original_duration {
        // Short trials keep their own length.
        let configurations = suite.resolve()?;
        for run in runs.iter_mut() {
            let resolved = configurations
                .iter()
                .find(|settings| settings.name == run.settings.name);
            run.settings = resolved.expect("a length changes no name").clone();
        }
    }
    for run in runs {
        let settings = &run.settings;
        settings.workload.check_fault_times(settings.duration)?;
    }
    Ok(())
}
