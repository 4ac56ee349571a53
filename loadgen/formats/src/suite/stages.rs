//! How long a run must be to have all stages of its workload.

use std::time::Duration;

use super::{Suite, SuiteError};
use crate::settings::Setting;
use crate::workload::bounds::MAX_DURATION;
use crate::workload::units::duration_text;
use crate::workload::{Arrival, Workload};

/// Returns the duration needed to run all stages; none if `duration` is enough. A last stage
/// without a length gets the length of the stage before it.
pub fn needed_for_stages(workload: &Workload, duration: Duration) -> Option<Duration> {
    let Arrival::Open { stages, .. } = &workload.arrival else {
        return None;
    };
    let total_length: Duration = stages.iter().filter_map(|stage| stage.length).sum();
    match stages.as_slice() {
        [.., before, last] if last.length.is_none() && duration <= total_length => {
            Some(total_length + before.length.unwrap_or_default())
        }
        _ if duration < total_length => Some(total_length),
        _ => None,
    }
}

/// Lengthens a suite's runs to cover all stages of every workload. With `--operations`, the
/// duration is only a limit, so it becomes the maximum.
pub(super) fn lengthen(suite: &mut Suite) -> Result<(), SuiteError> {
    if suite.sweep.has(Setting::Operations) {
        suite.duration = MAX_DURATION;
        return Ok(());
    }
    // Ignore an error here: the caller gets the same error when it asks for the configurations.
    for configuration in suite.resolve().unwrap_or_default() {
        let Some(needed) = needed_for_stages(&configuration.workload, suite.duration) else {
            continue;
        };
        if needed > MAX_DURATION {
            return Err(SuiteError::Override(format!(
                "the stages of workload {} take {}, and a run may last {} at most: shorten them, or \
                 run their start with --duration",
                configuration.workload.name,
                duration_text(needed),
                duration_text(MAX_DURATION)
            )));
        }
        suite.duration = needed;
    }
    Ok(())
}
