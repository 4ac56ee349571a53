//! Lengthens the warm-up and the duration to what pilot runs have found, unless the user has set
//! them.
//!
//! The times go into the suite before it is written. So compared configurations share them, and
//! `--resume` and `telegraft bench suite.toml` use them again.

use serde::{Deserialize, Serialize};
use telegraft_formats::suite::{Overrides, Suite};
use telegraft_formats::systems::{Promise, System};
use telegraft_formats::workload::{Arrival, Workload};
use telegraft_types::say;

use super::ramp::{Settling, at_least};

/// When trials get longer, their number is reduced, but not below this. The confidence interval of
/// two trials is too wide to be useful.
pub(crate) const MIN_TRIALS: u32 = 3;
/// The most messages that a pilot run sends to fill its rooms. The real run sends them again, and a
/// running cluster keeps both.
const MAX_PREFILL: usize = 100_000;

/// What the user set explicitly, in an option or a file. A built-in suite only has defaults.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ExplicitOptions {
    pub(crate) warmup: bool,
    pub(crate) duration: bool,
    pub(crate) trials: bool,
}

impl ExplicitOptions {
    pub(crate) fn from_overrides(options: &Overrides) -> Self {
        ExplicitOptions {
            warmup: options.warmup.is_some(),
            duration: options.duration.is_some(),
            trials: options.trials.is_some(),
        }
    }

    /// Whether a run gets a pilot. A user's program gets one even with an explicit duration,
    /// because it may start cold.
    pub(crate) fn needs_pilot(self, system: System, workload: &Workload) -> bool {
        let has_load = match &workload.arrival {
            Arrival::Closed { .. } => true,
            // A warm-up runs at the rate of the first stage.
            Arrival::Open { stages, .. } => stages.first().is_some_and(|stage| stage.rate > 0.0),
            Arrival::Trace { .. } => false,
        };
        // A deliberate overload has no steady state.
        let can_settle = has_load && !workload.overload && system.promises().has(Promise::Stores);
        let is_wanted = !self.warmup && (!self.duration || system.file().is_some());
        let prefill = workload.population.rooms * workload.population.prefill;
        is_wanted && can_settle && prefill <= MAX_PREFILL
    }

    /// Lengthens the times of a suite with one configuration, and tells the user.
    pub(crate) fn lengthen_single(self, suite: &mut Suite, settling: Settling, quiet: bool) {
        let is_short = false;
        let has_changed = self.lengthen(suite, is_short, settling);
        if has_changed && !quiet {
            let Suite {
                warmup, duration, ..
            } = suite;
            say!("The system needs longer runs: warm-up {warmup:?}, duration {duration:?}.");
        }
    }

    /// Lengthens the suite's short trials or its regular ones, and reduces their number so that the
    /// suite lasts about as long as before. Returns whether it has changed anything.
    pub(crate) fn lengthen(self, suite: &mut Suite, is_short: bool, settling: Settling) -> bool {
        let (warmup, duration, trials) = match &mut suite.short {
            Some(short) if is_short => (
                &mut short.warmup,
                &mut short.duration,
                vec![&mut short.trials],
            ),
            _ => {
                let also_trials = suite.also.iter_mut().map(|part| &mut part.trials);
                let trials = also_trials.chain([&mut suite.trials]).collect();
                (&mut suite.warmup, &mut suite.duration, trials)
            }
        };
        let previous_length = *warmup + *duration;
        *warmup = at_least(*warmup, settling.warmup());
        if !self.duration {
            *duration = at_least(*duration, settling.duration());
        }
        let length_ratio = previous_length.div_duration_f64(*warmup + *duration);
        if !self.trials {
            for trials in trials {
                let fitting = (f64::from(*trials) * length_ratio).ceil() as u32;
                *trials = fitting.max(MIN_TRIALS).min(*trials);
            }
        }
        length_ratio < 1.0
    }
}
