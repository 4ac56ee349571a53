//! `bench --quick`: shortens a suite, and keeps all its configurations.

use std::iter::once;
use std::time::Duration;

use super::Suite;
use crate::settings::{Setting, Value};

/// The most elections of a run.
const MAX_ELECTIONS: usize = 5;
/// The longest stress run.
const LONGEST_STRESS: Duration = Duration::from_secs(30);

impl Suite {
    /// Gives all configurations this number of trials.
    pub fn set_trials(&mut self, trials: u32) {
        self.trials = trials;
        for part in &mut self.also {
            part.trials = trials;
        }
        if let Some(short) = &mut self.short {
            short.trials = trials;
        }
    }

    /// Sets the number of trials, and caps the elections and the length of the stress run.
    pub fn shorten_to_draft(&mut self, trials: u32) {
        // The description may state how long the full suite takes.
        self.description.clear();
        self.set_trials(trials);
        let part_sweeps = self.also.iter_mut().map(|part| &mut part.sweep);
        for sweep in once(&mut self.sweep).chain(part_sweeps) {
            // Do not cap a sweep over the number of elections: its values must stay distinct.
            let has_one_election_count = sweep
                .lists()
                .any(|(setting, list)| setting == Setting::Elections && list.len() == 1);
            sweep.retain(|setting, value| {
                if has_one_election_count
                    && setting == Setting::Elections
                    && let Value::Count(count) = value
                {
                    *count = MAX_ELECTIONS.min(*count);
                }
                true
            });
        }
        if let Some(stress) = &mut self.stress {
            stress.duration = stress.duration.min(LONGEST_STRESS);
        }
    }
}
