//! Makes the pilot runs of a suite, and fits its times to them.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_cluster::say;
use telegraft_formats::suite::{Conditions, RunSettings, Suite, SuiteError};
use telegraft_generator::driver::Installed;

use super::plan::{Plan, runs_of};
use super::runner::Runner;
use super::{expected_time, reuse};
use crate::jobs::generator::Delegation;
use crate::jobs::pilot::{ExplicitOptions, FEWEST_TRIALS, Settling, at_least};
use crate::jobs::run::{PlannedRun, RunError, as_closed_loop};
use crate::jobs::{JobContext, JobError};

/// The time that the runs of an exam with reused clusters may be expected to take. With its checks and pilot runs, and a slower machine
/// than expected, it then ends within half an hour.
const EXAM_TIME: Duration = Duration::from_secs(25 * 60);
/// The shortest preheat after a pilot run. A JVM may stay level for 10 s before it gets faster again.
const SHORTEST_PREHEAT: Duration = Duration::from_secs(20);
/// The most trials of such an exam.
const MOST_TRIALS: u32 = 10;

/// Returns those of the plan's `runs` that get a pilot.
pub(super) fn wanted<'a>(plan: &Plan, runs: &'a [PlannedRun]) -> Vec<&'a PlannedRun> {
    let mut chosen = choose(runs, plan.given);
    if plan.is_own_exam && plan.options.draft {
        chosen.retain(|it| it.settings.system.file().is_none());
    } else if plan.is_own_exam && plan.given.warmup {
        // A paper must say if its warm-up was too short, and short runs of a cold program can look steady.
        let all = choose(runs, ExplicitOptions::default());
        let programs = plan.suite.systems.iter().filter(|it| it.file().is_some());
        let first = |system| all.iter().find(|it| it.settings.system == system).copied();
        chosen = programs.copied().filter_map(first).collect();
    }
    chosen
}

/// Returns the runs that get a pilot for their times. Of clusters that differ only in size, the largest is taken as the slowest.
fn choose(runs: &[PlannedRun], given: ExplicitOptions) -> Vec<&PlannedRun> {
    // A longer warm-up would leave more of a recording unmeasured.
    if runs.iter().any(|run| run.replay.is_some()) {
        return Vec::new();
    }
    let first = || runs.iter().filter(|run| run.trial == 1);
    let has_larger = |own: &RunSettings| {
        first().map(|run| &run.settings).any(|it| {
            it.replicas > own.replicas
                && (it.system, it.conditions, it.durability)
                    == (own.system, own.conditions, own.durability)
                && (&it.workload, &it.added) == (&own.workload, &own.added)
        })
    };
    let needs_one =
        |it: &RunSettings| given.needs_pilot(it.system, &it.workload) && !has_larger(it);
    first().filter(|run| needs_one(&run.settings)).collect()
}

/// The pilot runs of a suite. The list can be sent to the generator's host.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::jobs) struct PilotList {
    ids: Vec<String>,
    /// Whether a program that rises slowly will get a preheat, and so needs no further pilot.
    may_preheat: bool,
    installed: Vec<Installed>,
}

/// How each configuration settles, by its name.
type Found = Vec<(String, Settling)>;

impl PilotList {
    async fn execute_locally(
        self,
        suite: &Suite,
        runs: &[PlannedRun],
        workplace: &JobContext,
    ) -> Result<Found, JobError> {
        let chosen = Vec::from_iter(runs.iter().filter(|run| self.ids.contains(&run.id)));
        let (mut bench, mut found) = (Runner::new(workplace, &suite.name), Vec::new());
        bench.installed = self.installed;
        // The programs that had their full speed at once. Their further pilots only look for slow answers.
        let mut warm = Vec::new();
        let mut preheated = Vec::new();
        for (nth, run) in (1..).zip(&chosen) {
            let (name, system) = (run.settings.name.as_str(), run.settings.system);
            if preheated.contains(&system) {
                continue;
            }
            if !workplace.quiet {
                say!(
                    "pilot run {nth} of {}, to calibrate the warm-up: {name}",
                    chosen.len()
                );
            }
            let may_be_cold = system.file().is_some() && !warm.contains(&system);
            if let Some(settling) = bench.pilot(run, may_be_cold).await? {
                warm.extend((is_flat_out(&run.settings) && !settling.was_cold()).then_some(system));
                preheated.extend((self.may_preheat && settling.rises_slowly()).then_some(system));
                found.push((name.to_owned(), settling));
            }
            if workplace.stop.is_stopped() {
                break;
            }
        }
        Ok(found)
    }

    /// Plans the runs once more from the suite's text, and makes the pilots of the listed ones.
    pub(in crate::jobs) async fn execute_on_generator(
        self,
        suite: &Suite,
        workplace: &JobContext,
    ) -> Result<Found, JobError> {
        self.execute_locally(suite, &runs_of(suite)?.0, workplace)
            .await
    }
}

/// Makes the pilot runs on the machine that generates the load. If they ask for longer times, plans the runs anew.
pub(super) async fn fit(
    plan: &mut Plan,
    workplace: &JobContext,
    installed: &[Installed],
) -> Result<(), JobError> {
    let runs = Vec::from_iter(plan.runs_left().cloned());
    let list = PilotList {
        ids: Vec::from_iter(wanted(plan, &runs).iter().map(|run| run.id.clone())),
        may_preheat: plan.is_own_exam,
        installed: installed.to_vec(),
    };
    let found: Found = if list.ids.is_empty() {
        Found::new()
    } else if workplace.has_generator() {
        let work = Delegation::Pilots(list);
        workplace.delegate(work, Some(&plan.suite)).await?
    } else {
        list.execute_locally(&plan.suite, &runs, workplace).await?
    };
    if let Some(lost) = workplace.machines.lost() {
        return Err(lost.into());
    }
    if workplace.stop.is_stopped() {
        return Err(JobError::in_run("pilot runs")(RunError::Interrupted));
    }
    let has_changed = apply(plan, found)?;
    match (workplace.quiet, has_changed, plan.is_own_exam) {
        (false, true, _) => say!(
            "The pilot runs call for longer runs or more warm-up. New plan for {}",
            plan.outline()?
        ),
        (false, false, true) => say!("Plan for {}", plan.outline()?),
        _ => {}
    }
    Ok(())
}

/// Fits the plan to what the pilots of these configurations have found. Returns whether its runs have changed.
fn apply(plan: &mut Plan, mut found: Found) -> Result<bool, JobError> {
    let slow = found
        .iter()
        .filter(|it| plan.is_own_exam && it.1.rises_slowly());
    let rise = slow.map(|it| it.1.rise).max();
    if plan.given.warmup {
        let needed = rise.map(|it| Duration::from_secs(it.as_secs()));
        plan.options.needed_warmup = needed.filter(|it| *it > plan.suite.warmup);
        if let Some(needed) = plan.options.needed_warmup {
            say!(
                "warning: the warm-up is shorter than the program's ramp-up time of {needed:?}. Omit --warmup."
            );
        }
        return Ok(false);
    }
    if let Some(rise) = rise {
        reuse::begin(
            &mut plan.suite,
            &mut plan.options,
            at_least(SHORTEST_PREHEAT, rise),
        );
        for (_, settling) in &mut found {
            settling.rise = Duration::ZERO;
        }
    }
    let has_changed = lengthen(&mut plan.suite, &found, plan.given)? || rise.is_some();
    if has_changed {
        (plan.runs, _) = runs_of(&plan.suite)?;
    }
    if rise.is_some() && !plan.given.trials {
        take_trials_that_fit(plan)?;
    }
    Ok(has_changed)
}

/// Spends the exam's time on trials. A part with a single trial keeps it, because it repeats its elections within the run.
fn take_trials_that_fit(plan: &mut Plan) -> Result<(), JobError> {
    for trials in (FEWEST_TRIALS..=MOST_TRIALS).rev() {
        plan.suite.trials = trials;
        for part in plan.suite.also.iter_mut().filter(|it| it.trials > 1) {
            part.trials = trials;
        }
        (plan.runs, _) = runs_of(&plan.suite)?;
        if expected_time::of(plan, u32::MAX).is_some_and(|it| it <= EXAM_TIME) {
            break;
        }
    }
    Ok(())
}

/// Whether only the program limits the run's rate, so that a cold start would show.
fn is_flat_out(settings: &RunSettings) -> bool {
    settings.workload == as_closed_loop(&settings.workload)
        && settings.conditions == Conditions::default()
        && settings.added.cpus().is_none()
}

fn lengthen(
    suite: &mut Suite,
    found: &[(String, Settling)],
    given: ExplicitOptions,
) -> Result<bool, SuiteError> {
    let configurations = suite.resolve()?;
    for (name, settling) in found {
        let own = configurations.iter().find(|it| it.name == *name);
        let own = own
            .map(|it| (it.warmup, it.duration))
            .expect("a length changes no name");
        let is_short = suite
            .short
            .is_some_and(|it| (it.warmup, it.duration) == own);
        let is_long = (suite.warmup, suite.duration) == own;
        if is_short && given.lengthen(suite, true, *settling)
            || is_long && given.lengthen(suite, false, *settling)
        {
            // Begin again, because longer short trials suit more workloads. The times only grow, and have few steps.
            return lengthen(suite, found, given).and(Ok(true));
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use telegraft_formats::suite::{Overrides, load};
    use telegraft_formats::workload::Arrival;

    use super::*;

    /// Returns the trials, warm-up and duration in ms of each workload, if one configuration answers after 1.28 s.
    fn with_slow_writers(given: ExplicitOptions) -> Vec<String> {
        let mut suite = load("default", &Overrides::default()).unwrap();
        let slow = Settling {
            rise: Duration::ZERO,
            response: Duration::from_millis(1280),
        };
        assert!(
            lengthen(
                &mut suite,
                &[("telegraft-5-write-heavy".to_owned(), slow)],
                given
            )
            .unwrap()
        );
        let all = suite.configurations().unwrap().into_iter();
        let all = all.map(|it| {
            format!(
                "{}: {} of {:?} + {:?}",
                it.workload.name, it.trials, it.warmup, it.duration
            )
        });
        Vec::from_iter(BTreeSet::from_iter(all))
    }

    #[test]
    fn compared_configurations_share_fewer_and_longer_trials() {
        assert_eq!(
            with_slow_writers(ExplicitOptions::default()),
            [
                "chat: 3 of 300ms + 2.5s",
                "read-heavy: 3 of 2s + 7s",
                "write-heavy: 3 of 2s + 7s"
            ]
        );
    }

    #[test]
    fn what_the_user_gave_stays() {
        let given = ExplicitOptions {
            warmup: false,
            duration: true,
            trials: true,
        };
        assert_eq!(with_slow_writers(given)[2], "write-heavy: 18 of 2s + 350ms");
    }

    #[test]
    fn no_pilot_fills_a_long_log_or_waits_for_a_load_that_never_settles() {
        let (mut runs, _) = runs_of(&load("growth", &Overrides::default()).unwrap()).unwrap();
        let chosen = choose(&runs, ExplicitOptions::default());
        let names = Vec::from_iter(chosen.iter().map(|it| it.settings.workload.name.as_str()));
        assert_eq!(names, ["log-empty"]);

        runs = vec![chosen[0].clone(); 2];
        runs[0].settings.workload.overload = true;
        if let Arrival::Open { stages, .. } = &mut runs[1].settings.workload.arrival {
            (stages[0].rate, stages[0].to) = (0.0, Some(100.0));
        }
        assert!(choose(&runs, ExplicitOptions::default()).is_empty());
    }

    #[test]
    fn only_the_largest_clusters_get_pilots_and_none_with_a_given_warm_up() {
        let (runs, _) = runs_of(&load("default", &Overrides::default()).unwrap()).unwrap();
        let sizes =
            |given| Vec::from_iter(choose(&runs, given).iter().map(|it| it.settings.replicas));
        assert_eq!(sizes(ExplicitOptions::default()), [5; 4]);
        assert!(
            sizes(ExplicitOptions {
                warmup: true,
                ..ExplicitOptions::default()
            })
            .is_empty()
        );
    }
}
