//! The sentences on invalid runs that the results include.

use super::cells::ms;
use crate::input::run::{MinorFlaw, Run};
use crate::number::sig3;
use crate::prose::some_of;
use crate::report::document::{MIN_STEAL, steal_amount};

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
        let steal = steal_sentence(&late).unwrap_or_default();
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

/// For example ` CPU steal was 8 to 9 % in 2 of these runs.`
fn steal_sentence(runs: &[&Run]) -> Option<String> {
    let fractions = runs.iter().filter_map(|run| run.config().machine_stolen);
    let notable = fractions.filter(|fraction| *fraction >= MIN_STEAL);
    let which = match (notable.clone().count(), runs.len()) {
        (_, 1) => "this run".to_owned(),
        (count, all) if count == all => "these runs".to_owned(),
        (count, _) => format!("{count} of these runs"),
    };
    Some(format!(" {} in {which}.", steal_amount(notable)?))
}
