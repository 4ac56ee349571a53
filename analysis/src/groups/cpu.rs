//! The CPU times of a configuration's trials, if their clock resolves them.

use super::group::Group;
use crate::input::resources::Cost;
use crate::input::run::Run;
use crate::number::mean;
use crate::stats::{self, Estimate};

/// The step in which earlier versions counted CPU time.
const TICK_S: f64 = 0.01;
/// A time of fewer ticks is mostly rounding.
const MIN_TICKS: f64 = 10.0;

/// Whether the sum of the runs' CPU times is precise enough to be shown. The sum decides, because
/// leaving out the runs with few ticks would raise the mean.
pub(crate) fn is_resolved(runs: &[&Run], cpu_time: impl Fn(&Run) -> Option<Cost>) -> bool {
    let mut cpu_s = 0.0;
    let mut has_ticks = false;
    for run in runs {
        if let Some(time) = cpu_time(run) {
            cpu_s += time.amount;
            has_ticks |= run.has_cpu_ticks();
        }
    }
    !has_ticks || (cpu_s / TICK_S).round() >= MIN_TICKS
}

impl Group<'_> {
    /// Returns a CPU time of each valid trial that has it, or nothing if the times are unresolved.
    pub(crate) fn cpu_times(&self, cpu_time: impl Fn(&Run) -> Option<Cost>) -> Vec<Cost> {
        if is_resolved(&self.included_runs, &cpu_time) {
            self.per_trial(cpu_time)
        } else {
            Vec::new()
        }
    }

    /// Returns the mean over the trials of a CPU use, in cores.
    pub(crate) fn mean_cores(&self, cpu_time: impl Fn(&Run) -> Option<Cost>) -> Option<f64> {
        let cores = self.cpu_times(cpu_time).into_iter().map(Cost::per_s);
        mean(&cores.collect::<Vec<_>>())
    }

    /// Returns the operations per second of a CPU time, over all trials.
    pub(crate) fn operations_per_cpu_s(
        &self,
        cpu_time: impl Fn(&Run) -> Option<Cost>,
    ) -> Option<Estimate> {
        let times = self.cpu_times(cpu_time).into_iter();
        let trials = times.filter_map(|time| Some((time.operations?, time.amount)));
        stats::rate(&trials.collect::<Vec<_>>())
    }
}
