//! Chooses the runs that are plotted over time. Only they keep their per-second values in memory.

use std::collections::HashSet;

use crate::input::run::Run;
use crate::lists::grouped_by;

/// The most runs whose seconds are kept. No reader looks at more plots, and they need at most a few
/// MiB.
const MAX_RUNS: usize = 24;

/// With many configurations, at most this many of the runs are reserved for runs with faults.
const MAX_WITH_FAULTS: usize = MAX_RUNS / 2;

/// Returns the indexes of the chosen runs: the first valid trial of each configuration, or its
/// first trial if none is valid, and all runs with faults. If these are more than [`MAX_RUNS`], the
/// first of both kinds are chosen.
pub(crate) fn choose(runs: &[&Run]) -> HashSet<usize> {
    let mut trials = first_trials(runs);
    let mut faults = runs_with_faults(runs);
    let reserved = faults.len().min(MAX_WITH_FAULTS);
    let max_trials = MAX_RUNS - reserved;
    let more_trials = trials.split_off(max_trials.min(trials.len()));
    let more_faults = faults.split_off(reserved);
    let by_priority = [trials, faults, more_trials, more_faults];
    let mut chosen = HashSet::new();
    let mut remaining = MAX_RUNS;
    for shards in by_priority.into_iter().flatten() {
        if remaining > 0 && shards.iter().any(|index| !chosen.contains(index)) {
            chosen.extend(shards);
            remaining -= 1;
        }
    }
    chosen
}

/// Returns the trial of each configuration that is drawn, as the indexes of its shards.
fn first_trials(runs: &[&Run]) -> Vec<Vec<usize>> {
    let mut chosen = Vec::new();
    for configuration in grouped_by(0..runs.len(), |index| runs[*index].configuration()) {
        let shards = grouped_by(configuration, |index| &runs[*index].config().shard);
        chosen.push(
            shards
                .iter()
                .map(|trials| first_included_or_first(runs, trials))
                .collect(),
        );
    }
    chosen
}

fn first_included_or_first(runs: &[&Run], trials: &[usize]) -> usize {
    let included = trials.iter().find(|index| runs[**index].is_included());
    *included.unwrap_or(&trials[0])
}

/// Returns the included trial with the median gap in writes after its faults. Of an even number of
/// trials, it is the lower median.
pub(crate) fn median_trial<'a>(trials: impl Iterator<Item = &'a Run>) -> Option<&'a Run> {
    let included = trials.filter(|run| run.is_included());
    let mut gaps: Vec<(&Run, f64)> = included
        .filter_map(|run| Some((run, run.gap_after_faults_ms()?)))
        .collect();
    gaps.sort_by(|(_, one), (_, other)| one.total_cmp(other));
    let (run, _) = gaps.get(gaps.len().checked_sub(1)? / 2)?;
    Some(run)
}

/// Returns each run with faults as the indexes of its shards. Stress runs come first, then the
/// first trials, which a report plots, and then the median ones, which a paper plots.
fn runs_with_faults(runs: &[&Run]) -> Vec<Vec<usize>> {
    let with_faults = (0..runs.len()).filter(|index| runs[*index].has_faults());
    let id = |index: &usize| (runs[*index].configuration(), &runs[*index].config().run_id);
    let mut faults = grouped_by(with_faults, id);
    let medians: Vec<&Run> = grouped_by(runs.iter().copied(), |&run| run.configuration())
        .into_iter()
        .filter_map(|trials| median_trial(trials.into_iter()))
        .collect();
    faults.sort_by_cached_key(|shards| {
        let run = runs[shards[0]];
        let is_median = medians.iter().any(|median| std::ptr::eq(*median, run));
        (!run.is_stress(), run.config().trial != 1, !is_median)
    });
    faults
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::shards::tests::run;

    /// A valid trial of a configuration, without faults.
    fn trial(configuration: usize, trial: u32) -> Run {
        let mut run = run("", &[1_000, 2_000], 0);
        let row = &mut run.rows[0];
        row.run_id = format!("c{configuration}-t{trial}");
        row.config_hash = configuration.to_string();
        row.trial = trial;
        row.failover_ms = None;
        run
    }

    fn invalid(mut run: Run) -> Run {
        run.rows[0].verdict = "invalid:errors".into();
        run
    }

    fn with_fault(mut run: Run) -> Run {
        run.rows[0].failover_ms = Some(500.0);
        run
    }

    fn chosen(runs: &[Run]) -> Vec<String> {
        let all: Vec<&Run> = runs.iter().collect();
        let mut chosen: Vec<usize> = choose(&all).into_iter().collect();
        chosen.sort_unstable();
        let id = |index: usize| runs[index].config().run_id.clone();
        chosen.into_iter().map(id).collect()
    }

    #[test]
    fn chooses_the_first_valid_trial_of_each_configuration_and_those_with_faults() {
        let runs = [
            invalid(trial(1, 1)),
            trial(1, 2),
            trial(1, 3),
            invalid(trial(2, 1)),
            invalid(trial(2, 2)),
            with_fault(trial(3, 1)),
            with_fault(invalid(trial(3, 2))),
            trial(3, 3),
        ];
        assert_eq!(chosen(&runs), ["c1-t2", "c2-t1", "c3-t1", "c3-t2"]);
        assert_eq!(chosen(&[]), Vec::<String>::new());
    }

    #[test]
    fn the_number_of_runs_is_bounded() {
        let plain: Vec<Run> = (0..100).map(|c| trial(c, 1)).collect();
        assert_eq!(chosen(&plain).len(), MAX_RUNS);
        // With many of both kinds, each kind gets half of the runs.
        let faults = (0..100).map(|c| with_fault(trial(0, 2 + c)));
        let both: Vec<Run> = plain.into_iter().chain(faults).collect();
        let found = chosen(&both);
        assert_eq!(found.len(), MAX_RUNS);
        let first: Vec<String> = (0..12).map(|c| format!("c{c}-t1")).collect();
        assert_eq!(found[..12], first);
        // A single configuration can fill all of them with faults.
        assert_eq!(chosen(&both[100..]).len(), MAX_RUNS);
    }

    #[test]
    fn all_shards_of_a_run_are_chosen_and_count_as_one() {
        let shards: Vec<Run> = (0..60)
            .map(|index| {
                let mut run = trial(index % 30, 1);
                run.rows[0].shard = format!("{}/2", 1 + index / 30).as_str().into();
                run
            })
            .collect();
        let found = chosen(&shards);
        assert_eq!(found.len(), 2 * MAX_RUNS);
        assert_eq!(found[..MAX_RUNS], found[MAX_RUNS..]);
    }
}
