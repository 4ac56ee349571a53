//! Finds the configurations that did not reach a steady state.
//!
//! One trial cannot tell a warm-up effect from the machine's drift. But a warm-up effect repeats in
//! each trial, and drift does not. So with enough trials, a t-test across them replaces the load
//! generator's verdicts on single runs. With fewer, a change must exceed the drift of `null`.

use telegraft_formats::results::Steadiness;

use super::group::Group;
use crate::input::quarters::RunQuarters;
use crate::input::run::{Run, known_us};
use crate::stats::{ALPHA, MIN_TRIALS, Sample};

/// The longest period in which a replica with a CPU limit uses up its quota.
const CPU_LIMIT_PERIOD_S: f64 = 0.1;

/// What can change during a trial.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
pub(crate) enum Quantity {
    #[strum(to_string = "throughput")]
    Throughput,
    #[strum(to_string = "the per-second median response time")]
    ResponseTime,
}

/// The change from the start to the end of a configuration's trials.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ramp<'c, 'a> {
    pub(crate) group: &'c Group<'a>,
    pub(crate) quantity: Quantity,
    /// The last quarter divided by the first, as the geometric mean over the trials.
    pub(crate) ratio: f64,
    p: f64,
}

/// Returns the changes that are large, and significant after Bonferroni's correction.
pub(crate) fn ramps<'c, 'a>(groups: impl IntoIterator<Item = &'c Group<'a>>) -> Vec<Ramp<'c, 'a>> {
    let mut ramps = Vec::new();
    for group in groups
        .into_iter()
        .filter(|group| is_tested_across_trials(group))
    {
        ramps.extend(quantities(group).filter_map(|quantity| Ramp::measure(group, quantity)));
    }
    let tests = ramps.len() as f64;
    ramps.retain(|ramp| ramp.p * tests < ALPHA && ramp.is_large());
    ramps
}

/// Returns the trials that were not steady for a reason that [`ramps`] does not test. A short trial
/// may have met a slow moment of the machine, so short trials count only if they are the majority.
pub(crate) fn unsteady_runs<'a>(group: &Group<'a>) -> Vec<&'a Run> {
    let mut runs = group.included_runs.clone();
    runs.retain(|run| run.is_unsteady() && !run.is_stress());
    let is_tested = is_tested_across_trials(group);
    runs.retain(|run| {
        run.steadiness() != Steadiness::Changed || !is_tested && exceeds_drift(group, run)
    });
    let is_majority = runs.len() * 2 > group.included_runs.len();
    runs.retain(|run| is_majority || run.is_long());
    runs
}

/// Whether the quarters of one trial differ by more than the machine's drift. Without them, and
/// in a long trial, whose last seconds a quarter would hide, the load generator's verdict stands.
fn exceeds_drift(group: &Group<'_>, run: &Run) -> bool {
    let Some(quarters) = run.quarters.filter(|_| !run.is_long()) else {
        return true;
    };
    let drift = machine_drift(run.config().duration_s.round());
    quantities(group)
        .any(|quantity| factor(quantity.ratio(quarters)) > quantity.min_factor().max(drift))
}

/// Returns the factor between a trial's quarters that a shared machine's drift alone seldom reaches.
/// Longer quarters even out more of it.
///
/// `telegraft bench write-heavy --systems null --warmup 500ms` measured these factors in undisturbed
/// trials, on a shared virtual machine with two cores. In 47 trials of 2 s, the median was 1.06, and
/// one was above 1.8. In 9 trials of 10 s, the largest was 1.21.
fn machine_drift(duration_s: f64) -> f64 {
    if duration_s < 10.0 { 1.8 } else { 1.5 }
}

/// Returns what must stay constant in a group's trials.
fn quantities(group: &Group<'_>) -> impl Iterator<Item = Quantity> {
    // In a closed loop, the response time follows from the rate. An overload makes it grow.
    let has_own_response_time = group.is_open() && !group.is_overloaded();
    let response_time = has_own_response_time.then_some(Quantity::ResponseTime);
    [Quantity::Throughput].into_iter().chain(response_time)
}

/// Returns the size of a change in either direction: 1 or more.
fn factor(ratio: f64) -> f64 {
    ratio.max(ratio.recip())
}

/// Whether a steady state is expected, and enough trials have the data for a test.
fn is_tested_across_trials(group: &Group<'_>) -> bool {
    let is_judged = |run: &&Run| run.steadiness() != Steadiness::NotJudged;
    group.included_runs.iter().any(is_judged)
        && group.per_trial(|run| run.quarters).len() >= MIN_TRIALS
}

impl Quantity {
    /// The smallest factor that matters. The load generator has the same bounds for single runs.
    fn min_factor(self) -> f64 {
        match self {
            Quantity::Throughput => 1.1,
            Quantity::ResponseTime => 2.0,
        }
    }

    fn ratio(self, quarters: RunQuarters) -> f64 {
        let [first, last] = [quarters.first, quarters.last].map(|quarter| match self {
            Quantity::Throughput => quarter.ok,
            Quantity::ResponseTime => quarter.mean_p50_us(),
        });
        // A quarter without a success must still have a logarithm.
        last.max(1.0) / first.max(1.0)
    }
}

impl<'c, 'a> Ramp<'c, 'a> {
    fn measure(group: &'c Group<'a>, quantity: Quantity) -> Option<Self> {
        let ratios = group.per_trial(|run| Some(quantity.ratio(run.quarters?)));
        let sample = Sample::geometric_mean(&ratios)?;
        Some(Ramp {
            group,
            quantity,
            ratio: sample.value(),
            p: sample.mean().p()?,
        })
    }

    pub(crate) fn factor(&self) -> f64 {
        factor(self.ratio)
    }

    fn is_large(&self) -> bool {
        self.factor() > self.quantity.min_factor()
            && (self.quantity != Quantity::Throughput || exceeds_one_wave(self.group))
    }
}

/// Whether the ends differ by more than one wave of operations. Clients that wait for a fixed delay
/// or for a throttled replica finish in waves, and one end can have one more wave in every trial.
fn exceeds_one_wave(group: &Group<'_>) -> bool {
    let mut difference = 0.0_f64;
    let mut waves = 0.0;
    for run in &group.included_runs {
        let Some(quarters) = run.quarters else {
            continue;
        };
        difference += quarters.last.ok - quarters.first.ok;
        let in_flight = if group.is_open() {
            // Little's law.
            let service_s = known_us(run.line().service_p50_us).unwrap_or(0) as f64 / 1e6;
            (run.ok_per_s() * service_s).ceil()
        } else {
            run.config().clients as f64
        };
        waves += match run.config().cpus() {
            Some(_) => in_flight.max(run.ok_per_s() * CPU_LIMIT_PERIOD_S),
            None => in_flight,
        };
    }
    difference.abs() > waves
}

#[cfg(test)]
mod tests;
