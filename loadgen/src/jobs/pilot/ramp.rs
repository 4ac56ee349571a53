//! Estimates from the per-second samples of a pilot run how long a system needs to reach its steady
//! state (its rise time), and how long it must then be measured.
//!
//! This only chooses the warm-up and the duration. The engine's `steady.rs` checks whether the runs
//! are steady.

use std::time::Duration;

use hdrhistogram::Histogram;
use telegraft_generator::engine::steady::drift;

use crate::jobs::RunDurations;

/// The shortest pilot run of a user's program, in seconds.
const MIN_SECONDS: usize = 10;
/// The minimum for a program that began below [`COLD_THROUGHPUT_SHARE`] of its last rate. A JVM
/// gets faster in steps, and may stay level for 10 s between them.
const MIN_SECONDS_IF_COLD: usize = 30;
const COLD_THROUGHPUT_SHARE: f64 = 0.5;
/// The longest pilot run.
pub(crate) const LONGEST_PILOT: Duration = Duration::from_secs(60);
/// The times that may be chosen, in milliseconds. They are few, so that two jobs on one program
/// usually choose the same.
const ROUND_DURATIONS_MS: [u64; 11] = [
    200, 500, 1_000, 2_000, 3_000, 5_000, 7_000, 10_000, 15_000, 20_000, 30_000,
];
/// A system is warm once it reaches this share of its final throughput. The noise of a shared
/// machine is nearly as large.
const WARM_THROUGHPUT_SHARE: f64 = 0.85;
/// The warm threshold for the inverse of the response time, which varies more. In an open loop,
/// only the response time shows a cold system.
const WARM_RESPONSE_SHARE: f64 = 0.6;
/// With a rise of this length, a cluster for each run would spend more time on warming up than on
/// measuring.
const LONG_RISE: Duration = Duration::from_secs(2);
/// Added to each rise time, because the first warm second may still include this long at half the
/// throughput.
const RISE_MARGIN: Duration = Duration::from_millis(300);
/// The warm-up is this many times the rise and one response time, because the next cluster may be
/// slower than the pilot's.
const WARMUP_FACTOR: f64 = 1.5;
/// The measured time has at least this many response times.
const MIN_RESPONSE_TIMES: u32 = 5;
/// Pauses up to this long, in microseconds, are not taken for slow responses. A disk or a CPU limit
/// causes them.
const PAUSE_US: f64 = 100_000.0;

/// The per-second samples of a pilot run.
#[derive(Debug, Default)]
pub(crate) struct Ramp {
    is_closed: bool,
    /// Whether the system may need to warm up. The built-in systems are compiled ahead of time, so
    /// a rise in their throughput is noise.
    may_be_cold: bool,
    /// The operations after which the readers have caught up on the prefill.
    catch_up_operations: u64,
    /// The successes in each second.
    rates: Vec<f64>,
    /// The [`typical_response`] of each second; none without a success.
    responses: Vec<Option<Duration>>,
}

/// A system's rise time and steady-state response time under one workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) struct Settling {
    /// The time until the system reached its steady state.
    #[serde(rename = "rise")]
    pub(crate) ramp_up_time: Duration,
    /// The time until the readers had caught up on the prefill. Unlike the ramp-up, it recurs in
    /// each run on a reused cluster.
    pub(crate) catch_up_time: Duration,
    /// The typical response time in the steady state.
    pub(crate) response: Duration,
}

impl Settling {
    /// Whether the system was not yet warm in the first second.
    pub(crate) fn was_cold(self) -> bool {
        self.ramp_up_time > RISE_MARGIN
    }

    /// Whether the system needed several seconds to reach its steady state.
    pub(crate) fn ramps_up_slowly(self) -> bool {
        self.ramp_up_time >= LONG_RISE
    }

    /// The shortest warm-up after which the system is warm, the readers have caught up, and every
    /// client has had a response.
    pub(crate) fn warmup(self) -> Duration {
        let warm = (self.ramp_up_time + self.response).mul_f64(WARMUP_FACTOR);
        // The operations of the catch-up include a margin already.
        warm.max(self.catch_up_time)
    }

    /// The [`warmup`](Self::warmup), rounded up to a round time of at most half a minute.
    pub(crate) fn rounded_warmup(self) -> Duration {
        at_least(Duration::ZERO, self.warmup())
    }

    /// The shortest measured time. It grows with the rise, so that a trial is not nearly all
    /// warm-up.
    pub(crate) fn duration(self) -> Duration {
        (self.response * MIN_RESPONSE_TIMES).max(self.ramp_up_time / 2)
    }
}

/// Returns `planned` if it is enough, or else the next round time. That is at most half a minute.
pub(crate) fn at_least(planned: Duration, needed: Duration) -> Duration {
    let mut time = planned;
    for round_time in ROUND_DURATIONS_MS.map(Duration::from_millis) {
        if time >= needed {
            break;
        }
        time = time.max(round_time);
    }
    time
}

/// Returns the mean of `times`, which are in microseconds. Fast reads can hide slow writes in the
/// mean. So this returns the time-weighted mean less [`PAUSE_US`] if that is higher, which is close
/// to the time of the writes.
pub(super) fn typical_response(times: &Histogram<u64>) -> Option<Duration> {
    let mean = times.mean();
    if mean <= 0.0 {
        return None;
    }
    let weighted = mean + times.stdev().powi(2) / mean;
    Some(Duration::from_secs_f64(mean.max(weighted - PAUSE_US) / 1e6))
}

impl Ramp {
    pub(crate) fn new(is_closed: bool, may_be_cold: bool) -> Self {
        Ramp {
            is_closed,
            may_be_cold,
            ..Ramp::default()
        }
    }

    pub(crate) fn with_catch_up(self, catch_up_operations: u64) -> Self {
        Ramp {
            catch_up_operations,
            ..self
        }
    }

    /// Adds the next second.
    pub(crate) fn add(&mut self, successes: u64, response: Option<Duration>) {
        self.rates.push(successes as f64);
        self.responses.push(response);
    }

    /// Returns the estimate so far; `None` if the second half of the samples has no success.
    pub(crate) fn settling(&self) -> Option<Settling> {
        let second_half = &self.responses[self.responses.len() / 2..];
        let mut second_half: Vec<_> = second_half.iter().flatten().copied().collect();
        second_half.sort_unstable();
        let mut response = *second_half.get(second_half.len() / 2)?;
        if !self.is_closed {
            // The queue of an overloaded open loop grows without end, so no warm-up would be long
            // enough for its later seconds.
            response = *self.responses.iter().flatten().min()?;
        }
        let ramp_up_time = if self.may_be_cold {
            self.rise_time(response)
        } else {
            Duration::ZERO
        };
        Some(Settling {
            ramp_up_time,
            catch_up_time: self.catch_up_time(),
            response,
        })
    }

    /// Returns the time that the operations of the catch-up took, or have taken so far.
    fn catch_up_time(&self) -> Duration {
        let mut left = self.catch_up_operations as f64;
        let mut seconds = 0.0;
        for &successes in &self.rates {
            if left <= 0.0 {
                break;
            }
            seconds += (left / successes).min(1.0);
            left -= successes;
        }
        Duration::from_secs_f64(seconds)
    }

    /// Returns the time until both the throughput and the response time are warm.
    fn rise_time(&self, response: Duration) -> Duration {
        let window = smoothing_window(response);
        let inverse_responses: Vec<f64> = self
            .responses
            .iter()
            .map(|time| time.map_or(0.0, |time| time.as_secs_f64().recip()))
            .collect();
        let by_rate = seconds_to_reach(&self.rates, window, WARM_THROUGHPUT_SHARE);
        let by_response = seconds_to_reach(&inverse_responses, window, WARM_RESPONSE_SHARE);
        Duration::from_secs(by_rate.max(by_response) as u64) + RISE_MARGIN
    }

    /// Whether the system has been steady for long enough to end the pilot run. If it cannot be
    /// cold and the `planned` times are enough, the run ends early. A system that does not respond
    /// gets no extra time.
    pub(crate) fn is_over(&self, planned: RunDurations) -> bool {
        let seconds = self.rates.len();
        let elapsed = Duration::from_secs(seconds as u64);
        let recent_drift = drift(&self.rates[seconds / 2..], elapsed / 2);
        let has_stopped_rising =
            seconds >= MIN_SECONDS && recent_drift.is_none_or(|drift| drift.to < drift.from);
        let Some(settling) = self.settling() else {
            return has_stopped_rising;
        };
        let window = smoothing_window(settling.response) + 1;
        let began_cold =
            self.may_be_cold && seconds_to_reach(&self.rates, window, COLD_THROUGHPUT_SHARE) > 0;
        if elapsed < settling.warmup() * 2 || (began_cold && seconds < MIN_SECONDS_IF_COLD) {
            return false;
        }
        let fits_plan =
            settling.warmup() <= planned.warmup && settling.duration() <= planned.duration;
        has_stopped_rising || (fits_plan && !self.may_be_cold)
    }
}

/// Returns the width of the moving sum, in seconds. Slow responses may come in waves, with empty
/// seconds between them.
fn smoothing_window(response: Duration) -> usize {
    response.as_secs() as usize + 1
}

/// Returns the first second at which the moving sum of `samples` reaches `share` of its median over
/// the last third. A later stall does not move this point, and a system that only gets slower has
/// no rise.
fn seconds_to_reach(samples: &[f64], window: usize, share: f64) -> usize {
    let sums: Vec<f64> = samples
        .windows(window)
        .map(|values| values.iter().sum())
        .collect();
    let mut last_third = sums[sums.len() * 2 / 3..].to_vec();
    last_third.sort_unstable_by(f64::total_cmp);
    let is_warm = |sum: &f64| *sum >= share * last_third[last_third.len() / 2];
    sums.iter().position(is_warm).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHORT: RunDurations = RunDurations {
        warmup: Duration::from_millis(100),
        duration: Duration::from_millis(350),
    };

    /// The length of a pilot run, and the warm-up and duration that replace those of [`SHORT`].
    #[derive(Debug, PartialEq)]
    struct Times {
        pilot_s: usize,
        warmup_s: f64,
        duration_s: f64,
    }

    const WITHOUT_RISE: Times = Times {
        pilot_s: 10,
        warmup_s: 0.5,
        duration_s: 0.35,
    };

    /// `sample` gives each second's successes, and their response time in seconds.
    fn simulate_pilot(is_closed: bool, sample: impl Fn(u64) -> (u64, f64)) -> Times {
        let may_be_cold = true;
        let mut ramp = Ramp::new(is_closed, may_be_cold);
        for (ok, response) in (0..LONGEST_PILOT.as_secs()).map(sample) {
            ramp.add(ok, (ok > 0).then(|| Duration::from_secs_f64(response)));
            if ramp.is_over(SHORT) {
                break;
            }
        }
        let found = ramp.settling().unwrap();
        let time = |planned, needed| at_least(planned, needed).as_secs_f64();
        Times {
            pilot_s: ramp.rates.len(),
            warmup_s: time(SHORT.warmup, found.warmup()),
            duration_s: time(SHORT.duration, found.duration()),
        }
    }

    /// A closed loop of 64 clients.
    fn closed_loop(rate: impl Fn(u64) -> u64) -> Times {
        simulate_pilot(true, |second| (rate(second), 64.0 / rate(second) as f64))
    }

    #[test]
    fn typical_response_reflects_slow_writes_but_not_short_pauses() {
        let mut times = Histogram::new(3).unwrap();
        assert_eq!(typical_response(&times), None);
        times.record_n(1_000, 90).unwrap();
        let with_ten_of = |us| {
            let mut times = times.clone();
            times.record_n(us, 10).unwrap();
            typical_response(&times).unwrap().as_millis()
        };
        assert_eq!(with_ten_of(86_000), 9);
        assert!((1_850..2_000).contains(&with_ten_of(2_000_000)));
    }

    #[test]
    fn a_stall_a_peak_and_a_falling_rate_are_no_rise() {
        assert_eq!(
            closed_loop(|second| if second == 6 { 0 } else { 5_000 }),
            WITHOUT_RISE
        );
        assert_eq!(
            closed_loop(|second| if second == 9 { 9_000 } else { 5_000 }),
            WITHOUT_RISE
        );
        assert_eq!(closed_loop(|second| 9_000 - 500 * second), WITHOUT_RISE);
    }

    #[test]
    fn the_warm_up_covers_every_step_up_to_its_bound() {
        let steps = |second| match second {
            0..3 => 500,
            3..12 => 2_000,
            _ => 5_000,
        };
        assert_eq!(
            closed_loop(steps),
            Times {
                pilot_s: 37,
                warmup_s: 20.0,
                duration_s: 7.0
            }
        );
        assert_eq!(
            closed_loop(|second| 1_000 * (second + 1)),
            Times {
                pilot_s: 60,
                warmup_s: 30.0,
                duration_s: 30.0
            }
        );
    }

    #[test]
    fn the_duration_for_a_slow_system_spans_several_response_times() {
        assert_eq!(
            closed_loop(|_| 50),
            Times {
                pilot_s: 10,
                warmup_s: 3.0,
                duration_s: 7.0
            }
        );
        let waves = |second| (if second > 0 && second % 3 == 0 { 64 } else { 0 }, 2.9);
        let times = simulate_pilot(true, waves);
        assert_eq!((times.warmup_s, times.duration_s), (7.0, 15.0));
    }

    #[test]
    fn an_open_loop_waits_for_its_response_time_but_not_for_an_overload() {
        assert_eq!(
            simulate_pilot(false, |second| (20, if second < 3 { 0.04 } else { 0.004 })),
            Times {
                pilot_s: 10,
                warmup_s: 5.0,
                duration_s: 2.0
            }
        );
        assert_eq!(
            simulate_pilot(false, |second| (50, 0.3 + 0.6 * second as f64)),
            Times {
                pilot_s: 10,
                warmup_s: 1.0,
                duration_s: 2.0
            }
        );
    }

    #[test]
    fn the_warm_up_covers_the_catch_up_on_the_prefill() {
        let after = |catch_up_operations, rates: &[u64]| {
            let is_closed = true;
            let may_be_cold = false;
            let mut ramp = Ramp::new(is_closed, may_be_cold).with_catch_up(catch_up_operations);
            for &successes in rates {
                ramp.add(successes, (successes > 0).then_some(Duration::ZERO));
            }
            let warmup_ms = ramp.settling().unwrap().warmup().as_millis();
            (warmup_ms, ramp.is_over(SHORT))
        };
        assert_eq!(after(0, &[0, 1_000]), (0, true));
        assert_eq!(after(1_500, &[48_000]), (31, true));
        let mut rates = vec![1_000, 0];
        rates.resize(10, 2_000);
        assert_eq!(after(2_000, &rates), (2_500, true));
        assert_eq!(after(1_000_000, &rates), (10_000, false));
    }

    #[test]
    fn the_pilot_of_a_built_in_system_ends_early_if_the_times_suit_it() {
        let after_a_second = |response_ms: Option<u64>| {
            let is_closed = true;
            let may_be_cold = false;
            let mut ramp = Ramp::new(is_closed, may_be_cold);
            let successes = if response_ms.is_some() { 50 } else { 0 };
            ramp.add(successes, response_ms.map(Duration::from_millis));
            ramp.is_over(SHORT)
        };
        assert_eq!(
            [Some(3), Some(500), None].map(after_a_second),
            [true, false, false]
        );
    }
}
