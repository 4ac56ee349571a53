//! The sentences on invalid runs that the results include.

use super::cells::ms;
use super::phrases::some_of;
use super::steal;
use crate::input::run::{MinorFlaw, Run};
use crate::number::sig3;

/// Returns a warning for each kind of flaw among `runs`.
pub(crate) fn warnings(runs: &[Run]) -> Vec<String> {
    let with = |flaw| {
        runs.iter()
            .filter(move |run| run.minor_flaw() == Some(flaw))
    };
    let count = |flaw| some_of(with(flaw).count(), runs.len(), "run");
    let mut warnings = Vec::new();
    let lags_us = with(MinorFlaw::ScheduleLag).filter_map(|run| run.line().schedule_lag_p99_us);
    if let Some(longest_us) = lags_us.max() {
        let late: Vec<&Run> = with(MinorFlaw::ScheduleLag).collect();
        let steal = steal::in_runs(&late).map_or(String::new(), |steal| format!(" {steal}."));
        warnings.push(format!(
            "In {}, the load generator's schedule lag was up to {} ms at p99.{steal} The results include such runs, and their latency includes the lag.",
            count(MinorFlaw::ScheduleLag),
            sig3(ms(longest_us))
        ));
    }
    if with(MinorFlaw::NotAudited).next().is_some() {
        warnings.push(format!(
            "In {}, the audit could not reach a replica. The results include such runs, which are not audited.",
            count(MinorFlaw::NotAudited)
        ));
    }
    warnings
}
