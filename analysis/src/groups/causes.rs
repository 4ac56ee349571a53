//! What disturbed several runs.

use telegraft_formats::results::ArrivalModel;
use telegraft_formats::results::cause::Cause;

use crate::input::run::Run;

/// For each cause, returns the number of runs that had it, and the rest of a sentence about the worst one, with advice.
pub(crate) fn summarise<'a>(runs: impl Iterator<Item = &'a Run>) -> Vec<(usize, String)> {
    let mut found: Vec<(Cause, Option<ArrivalModel>)> = Vec::new();
    for run in runs {
        // A saturated generator voids its run, which is said elsewhere.
        let causes = run
            .causes()
            .into_iter()
            .filter(|it| !matches!(it, Cause::Generator(_)));
        found.extend(causes.map(|cause| (cause, run.any().arrival.known())));
    }
    found.sort_by(|a, b| a.partial_cmp(b).expect("measurements are finite"));
    let describe = |alike: &[(Cause, Option<ArrivalModel>)]| {
        let (worst, arrival) = alike[alike.len() - 1];
        let advice = worst.advice(arrival.unwrap_or(ArrivalModel::Closed));
        (alike.len(), format!("{worst:#}. {advice}"))
    };
    found
        .chunk_by(|a, b| a.0.is_like(b.0))
        .map(describe)
        .collect()
}
