//! Fits the length of a suite's runs to its recordings.

use std::collections::BTreeSet;

use telegraft_formats::suite::{Overrides, Suite};
use telegraft_formats::workload::bounds::MAX_DURATION;

use super::fresh::Planned;
use crate::jobs::{JobError, lengths, warn_if_cut_off};

/// Lets the runs replay their recordings whole, unless the user has given a duration. Warns of each workload that is
/// cut off.
pub(super) fn fit(
    suite: &mut Suite,
    runs: &mut [Planned],
    overrides: &Overrides,
    has_duration: bool,
) -> Result<(), JobError> {
    let before = suite.duration;
    let mut known = BTreeSet::new();
    for run in runs.iter() {
        if !known.insert(&run.workload.name) {
            continue;
        }
        if run.replay.is_none() {
            warn_if_cut_off(&run.workload, None, run.lengths);
            continue;
        }
        let scenario = run.scenario()?;
        if overrides.trace.is_some() {
            let lengths = lengths(&scenario, overrides, suite)?;
            (suite.warmup, suite.duration) = (lengths.warmup, lengths.duration);
        } else if has_duration {
            warn_if_cut_off(&run.workload, scenario.length(), run.lengths);
        } else {
            let length = scenario.length().unwrap_or_default();
            suite.duration = suite.duration.max(length.saturating_sub(suite.warmup));
        }
    }
    if suite.duration > MAX_DURATION {
        return Err(JobError::LongRecording(suite.duration));
    }
    if overrides.trace.is_some() || suite.duration != before {
        // Short trials keep their own length.
        let configurations = suite.configurations()?;
        for run in runs {
            let own = configurations
                .iter()
                .find(|it| it.name == run.configuration);
            let own = own.expect("a length changes no name");
            (run.lengths.warmup, run.lengths.duration) = (own.warmup, own.duration);
        }
    }
    Ok(())
}
