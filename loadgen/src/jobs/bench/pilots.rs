//! Executes the pilot runs of a suite, and adjusts its warm-ups and durations to their results.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_formats::suite::{Conditions, RunSettings, Suite, SuiteError};
use telegraft_generator::driver::Installed;
use telegraft_types::say;

use super::plan::{Plan, runs_of};
use super::runner::Runner;
use super::{expected_time, reuse};
use crate::jobs::delegation::{Work, WorkKind};
use crate::jobs::pilot::{ExplicitOptions, MIN_TRIALS, Settling, at_least, catch_up_operations};
use crate::jobs::run::{PlannedRun, RunError, as_closed_loop};
use crate::jobs::{JobContext, JobError};

/// The time budget for the runs of an exam with reused clusters. It leaves room for checks, pilot
/// runs and a slow machine within half an hour.
const EXAM_TIME: Duration = Duration::from_secs(25 * 60);
/// The minimum preheat after a pilot run. A JVM's throughput may plateau for 10 s and then rise.
/// A preheat loads a shared cluster once, before its first run. Each run still has its own warm-up.
const MIN_PREHEAT: Duration = Duration::from_secs(20);
/// The maximum number of trials in an exam with reused clusters.
const MAX_TRIALS: u32 = 10;

/// Returns those of the plan's `runs` that get a pilot.
pub(super) fn runs_to_pilot<'a>(plan: &Plan, runs: &'a [PlannedRun]) -> Vec<&'a PlannedRun> {
    let mut chosen = pilot_candidates(runs, plan.explicit);
    if plan.is_user_program_exam && plan.options.draft {
        chosen.retain(|run| run.settings.system.file().is_none());
    } else if plan.is_user_program_exam && plan.explicit.warmup {
        // A paper must say if its warm-up was too short, and short runs of a cold program can look
        // steady.
        let candidates = pilot_candidates(runs, ExplicitOptions::default());
        chosen.clear();
        for &system in &plan.suite.systems {
            if system.file().is_some()
                && let Some(&first) = candidates.iter().find(|run| run.settings.system == system)
            {
                chosen.push(first);
            }
        }
    }
    chosen
}

/// Returns the runs whose warm-up needs calibration. Of clusters that differ only in size, the
/// largest is taken as the slowest.
fn pilot_candidates(runs: &[PlannedRun], explicit: ExplicitOptions) -> Vec<&PlannedRun> {
    // A longer warm-up would leave more of a recording unmeasured.
    if runs.iter().any(|run| run.replay.is_some()) {
        return Vec::new();
    }
    let first_trial = || runs.iter().filter(|run| run.trial == 1);
    let mut chosen = Vec::new();
    for run in first_trial() {
        let settings = &run.settings;
        // An explicit duration saves the pilot only if no readers must catch up in the warm-up.
        let explicit = ExplicitOptions {
            duration: explicit.duration && catch_up_operations(settings) == 0,
            ..explicit
        };
        if explicit.needs_pilot(settings.system, &settings.workload)
            && !first_trial().any(|other| is_larger_variant(&other.settings, settings))
        {
            chosen.push(run);
        }
    }
    chosen
}

/// Whether `other` runs the same experiment as `settings` on more replicas.
fn is_larger_variant(other: &RunSettings, settings: &RunSettings) -> bool {
    other.replicas > settings.replicas
        && other.system == settings.system
        && other.conditions == settings.conditions
        && other.durability == settings.durability
        && other.workload == settings.workload
        && other.extra_settings == settings.extra_settings
}

/// The pilot runs of a suite. The list can be sent to the generator's host.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::jobs) struct PilotList {
    ids: Vec<String>,
    /// Whether a program that ramps up slowly will get a preheat, and so needs no further pilot.
    may_preheat: bool,
    installed: Vec<Installed>,
}

impl Work for PilotList {
    const KIND: WorkKind = WorkKind::Pilots;
}

/// How a configuration reaches a steady state.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::jobs) struct PilotResult {
    name: String,
    settling: Settling,
}

type PilotResults = Vec<PilotResult>;

impl PilotList {
    async fn execute_locally(
        self,
        suite: &Suite,
        runs: &[PlannedRun],
        context: &JobContext,
    ) -> Result<PilotResults, JobError> {
        let chosen: Vec<_> = runs
            .iter()
            .filter(|run| self.ids.contains(&run.id))
            .collect();
        let mut pilot_results = Vec::new();
        let mut runner = Runner::new(context, &suite.name);
        runner.installed = self.installed;
        // The programs that reached full throughput at once. Their later pilots only look for slow
        // responses.
        let mut warm_systems = Vec::new();
        let mut preheated_systems = Vec::new();
        for (nth, run) in (1..).zip(&chosen) {
            let name = run.settings.name.as_str();
            let system = run.settings.system;
            if preheated_systems.contains(&system) {
                continue;
            }
            if !context.quiet {
                say!(
                    "pilot run {nth} of {}, to calibrate the warm-up: {name}",
                    chosen.len()
                );
            }
            let may_be_cold = system.file().is_some() && !warm_systems.contains(&system);
            if let Some(settling) = runner.pilot(run, may_be_cold).await? {
                if is_unthrottled(&run.settings) && !settling.was_cold() {
                    warm_systems.push(system);
                }
                if self.may_preheat && settling.ramps_up_slowly() {
                    preheated_systems.push(system);
                }
                pilot_results.push(PilotResult {
                    name: name.to_owned(),
                    settling,
                });
            }
            if context.stop.is_stopped() {
                break;
            }
        }
        Ok(pilot_results)
    }

    /// Plans the runs once more from the suite's text, and makes the pilots of the listed ones.
    pub(in crate::jobs) async fn execute_on_generator(
        self,
        suite: &Suite,
        context: &JobContext,
    ) -> Result<PilotResults, JobError> {
        let (runs, _) = runs_of(suite)?;
        self.execute_locally(suite, &runs, context).await
    }
}

/// Makes the pilot runs on the machine that generates the load. If they ask for longer times, plans
/// the runs anew.
pub(super) async fn calibrate(
    plan: &mut Plan,
    context: &JobContext,
    installed: &[Installed],
) -> Result<(), JobError> {
    let runs: Vec<_> = plan.runs_left().cloned().collect();
    let list = PilotList {
        ids: runs_to_pilot(plan, &runs)
            .iter()
            .map(|run| run.id.clone())
            .collect(),
        may_preheat: plan.is_user_program_exam,
        installed: installed.to_vec(),
    };
    let pilot_results: PilotResults = if list.ids.is_empty() {
        PilotResults::new()
    } else if context.has_generator() {
        context.delegate(list, Some(&plan.suite)).await?
    } else {
        list.execute_locally(&plan.suite, &runs, context).await?
    };
    if let Some(lost) = context.machines.lost() {
        return Err(lost.into());
    }
    if context.stop.is_stopped() {
        return Err(JobError::in_run("pilot runs")(RunError::Interrupted));
    }
    let has_changed = apply(plan, pilot_results)?;
    if context.quiet {
        return Ok(());
    }
    if has_changed {
        say!(
            "The pilot runs call for longer runs or more warm-up. New plan for {}",
            plan.outline(&[])?
        );
    } else if plan.is_user_program_exam {
        say!("Plan for {}", plan.outline(&[])?);
    }
    Ok(())
}

/// Fits the plan to what the pilots of these configurations have found. Returns whether its runs
/// have changed.
fn apply(plan: &mut Plan, mut pilot_results: PilotResults) -> Result<bool, JobError> {
    let ramp_up_time = if plan.is_user_program_exam {
        pilot_results
            .iter()
            .filter(|result| result.settling.ramps_up_slowly())
            .map(|result| result.settling.ramp_up_time)
            .max()
    } else {
        None
    };
    if plan.explicit.warmup {
        let needed_warmup = ramp_up_time.map(|time| Duration::from_secs(time.as_secs()));
        plan.options.needed_warmup = needed_warmup.filter(|time| *time > plan.suite.warmup);
        if let Some(needed) = plan.options.needed_warmup {
            say!(
                "warning: the warm-up is shorter than the program's ramp-up time of {needed:?}. Omit --warmup."
            );
        }
        return Ok(false);
    }
    if let Some(ramp_up_time) = ramp_up_time {
        reuse::enable(
            &mut plan.suite,
            &mut plan.options,
            at_least(MIN_PREHEAT, ramp_up_time),
        );
        for result in &mut pilot_results {
            result.settling.ramp_up_time = Duration::ZERO;
        }
    }
    let was_lengthened = lengthen(&mut plan.suite, &pilot_results, plan.explicit)?;
    let has_changed = was_lengthened || ramp_up_time.is_some();
    if has_changed {
        (plan.runs, _) = runs_of(&plan.suite)?;
    }
    if ramp_up_time.is_some() && !plan.explicit.trials {
        fit_trials_to_time_budget(plan)?;
    }
    Ok(has_changed)
}

/// Chooses the most trials that fit into [`EXAM_TIME`]. An `[[also]]` entry with a single trial is
/// left unchanged: such an entry measures many elections within one run.
fn fit_trials_to_time_budget(plan: &mut Plan) -> Result<(), JobError> {
    for trials in (MIN_TRIALS..=MAX_TRIALS).rev() {
        plan.suite.trials = trials;
        for part in plan.suite.also.iter_mut().filter(|part| part.trials > 1) {
            part.trials = trials;
        }
        (plan.runs, _) = runs_of(&plan.suite)?;
        if expected_time::estimate(plan, u32::MAX).is_some_and(|time| time <= EXAM_TIME) {
            break;
        }
    }
    Ok(())
}

/// Whether only the program limits the run's rate, so that a cold start would show.
fn is_unthrottled(settings: &RunSettings) -> bool {
    settings.workload == as_closed_loop(&settings.workload)
        && settings.conditions == Conditions::default()
        && settings.extra_settings.cpus().is_none()
}

/// Lengthens the suite's warm-ups and durations as the pilots require. Returns whether any changed.
fn lengthen(
    suite: &mut Suite,
    pilot_results: &[PilotResult],
    explicit: ExplicitOptions,
) -> Result<bool, SuiteError> {
    let configurations = suite.resolve()?;
    for PilotResult { name, settling } in pilot_results {
        let settings = configurations
            .iter()
            .find(|settings| settings.name == *name)
            .expect("a length changes no name");
        let is_short = suite.short.is_some_and(|short| {
            short.warmup == settings.warmup && short.duration == settings.duration
        });
        let is_long = suite.warmup == settings.warmup && suite.duration == settings.duration;
        let mut has_changed = false;
        if is_short {
            has_changed = explicit.lengthen(suite, true, *settling);
        }
        if is_long && !has_changed {
            has_changed = explicit.lengthen(suite, false, *settling);
        }
        if has_changed {
            // Resolve the suite again: once `suite.short` is longer, more workloads may use it.
            // The recursion ends because the times only grow, in a few discrete steps.
            lengthen(suite, pilot_results, explicit)?;
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use telegraft_formats::suite::{Overrides, open};
    use telegraft_formats::workload::Arrival;

    use super::*;

    /// Describes each workload's trials, if one configuration has a response time of 1.28 s.
    fn with_slow_writers(explicit: ExplicitOptions) -> Vec<String> {
        let mut suite = open("default", &Overrides::default()).unwrap().suite;
        let slow = Settling {
            ramp_up_time: Duration::ZERO,
            catch_up_time: Duration::ZERO,
            response: Duration::from_millis(1280),
        };
        assert!(
            lengthen(
                &mut suite,
                &[PilotResult {
                    name: "telegraft-5-write-heavy".to_owned(),
                    settling: slow
                }],
                explicit
            )
            .unwrap()
        );
        let all = suite.resolve().unwrap().into_iter();
        let all = all.map(|settings| {
            format!(
                "{}: {} of {:?} + {:?}",
                settings.workload.name, settings.trials, settings.warmup, settings.duration
            )
        });
        let distinct: BTreeSet<String> = all.collect();
        distinct.into_iter().collect()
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
    fn explicit_duration_and_trials_are_kept() {
        let explicit = ExplicitOptions {
            warmup: false,
            duration: true,
            trials: true,
        };
        assert_eq!(
            with_slow_writers(explicit)[2],
            "write-heavy: 16 of 2s + 300ms"
        );
    }

    #[test]
    fn no_pilot_fills_a_long_log_or_waits_for_a_load_that_never_settles() {
        let (mut runs, _) = runs_of(&open("growth", &Overrides::default()).unwrap().suite).unwrap();
        let chosen = pilot_candidates(&runs, ExplicitOptions::default());
        let names: Vec<_> = chosen
            .iter()
            .map(|run| run.settings.workload.name.as_str())
            .collect();
        assert_eq!(names, ["log-empty"]);

        runs = vec![chosen[0].clone(); 2];
        runs[0].settings.workload.overload = true;
        if let Arrival::Open { stages, .. } = &mut runs[1].settings.workload.arrival {
            stages[0].rate = 0.0;
            stages[0].to = Some(100.0);
        }
        assert!(pilot_candidates(&runs, ExplicitOptions::default()).is_empty());
    }

    #[test]
    fn only_the_largest_clusters_get_pilots_and_none_with_a_given_warm_up() {
        let (runs, _) = runs_of(&open("default", &Overrides::default()).unwrap().suite).unwrap();
        let sizes = |explicit| -> Vec<usize> {
            pilot_candidates(&runs, explicit)
                .iter()
                .map(|run| run.settings.replicas)
                .collect()
        };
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
