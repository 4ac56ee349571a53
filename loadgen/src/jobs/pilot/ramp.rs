//! Finds from the seconds of a pilot run how long a system needs to reach its speed, and how long it must then be measured.
//!
//! This only chooses times. The engine's `steady.rs` judges the runs that are made with them.

use std::time::Duration;

use hdrhistogram::Histogram;
use telegraft_generator::engine::steady::drift;

use crate::jobs::RunDurations;

/// The shortest pilot run of a user's program, in seconds.
const FEWEST_SECONDS: usize = 10;
/// The same for a program that began below [`COLD_RATE`] of its last rate. A JVM gets faster in steps, and may stay level for 10 s between them.
const FEWEST_SECONDS_IF_COLD: usize = 30;
const COLD_RATE: f64 = 0.5;
/// The longest pilot run.
pub(crate) const LONGEST_PILOT: Duration = Duration::from_secs(60);
/// The times that may be chosen, in milliseconds. They are few, so that two jobs on one program usually choose the same.
const TIMES_MS: [u64; 11] = [
    200, 500, 1_000, 2_000, 3_000, 5_000, 7_000, 10_000, 15_000, 20_000, 30_000,
];
/// A system is warm once it has this share of its last rate. A shared machine varies by nearly as much by itself.
const WARM_RATE: f64 = 0.85;
/// The same for the inverse of the response time, which varies more. Only this shows a cold system under a load with a set rate.
const WARM_RESPONSE: f64 = 0.6;
/// With a rise of this length, a cluster for each run would spend more time on warming up than on measuring.
const LONG_RISE: Duration = Duration::from_secs(2);
/// The first second that counts as warm may have half the speed for this long.
const UNSEEN_RISE: Duration = Duration::from_millis(300);
/// The warm-up is this many times the rise and one response time, because the next cluster may be slower than the pilot's.
const MARGIN: f64 = 1.5;
/// The measured time has at least this many response times.
const RESPONSES: u32 = 5;
/// A pause of this many microseconds is not a slow answer. A disk or a share of a processor causes such pauses.
const PAUSE_US: f64 = 100_000.0;

/// The seconds of a load, from its start.
#[derive(Debug, Default)]
pub(crate) struct Ramp {
    is_closed: bool,
    /// Whether a rise counts. The built-in systems are compiled ahead of time, so a rise of theirs is the machine's noise.
    may_be_cold: bool,
    /// The successes in each second.
    rates: Vec<f64>,
    /// The [`usual_response`] of each second; none without a success.
    responses: Vec<Option<Duration>>,
}

/// How slow and how cold a system is under one load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) struct Settling {
    /// The time until the system had its speed.
    pub(crate) rise: Duration,
    /// Its usual response time from then on.
    pub(crate) response: Duration,
}

impl Settling {
    /// Whether the system lacked its speed in the first second.
    pub(crate) fn was_cold(self) -> bool {
        self.rise > UNSEEN_RISE
    }

    /// Whether the system needed several seconds to reach its speed.
    pub(crate) fn rises_slowly(self) -> bool {
        self.rise >= LONG_RISE
    }

    /// The shortest warm-up after which the system is warm, and every client has had an answer.
    pub(crate) fn warmup(self) -> Duration {
        (self.rise + self.response).mul_f64(MARGIN)
    }

    /// The shortest measured time. It grows with the rise, so that a trial is not nearly all warm-up.
    pub(crate) fn duration(self) -> Duration {
        (self.response * RESPONSES).max(self.rise / 2)
    }
}

/// Returns `planned` if it is enough, or else the next round time. That is at most half a minute.
pub(crate) fn at_least(planned: Duration, needed: Duration) -> Duration {
    let times = TIMES_MS.map(Duration::from_millis).into_iter();
    times.fold(
        planned,
        |time, next| if time < needed { time.max(next) } else { time },
    )
}

/// Returns the mean of response times in microseconds. If quick reads hide slow writes in it, returns nearly the time of the writes:
/// the mean in which each operation weighs as much as it lasted.
pub(super) fn usual_response(times: &Histogram<u64>) -> Option<Duration> {
    let mean = Some(times.mean()).filter(|mean| *mean > 0.0)?;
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

    /// Adds the next second.
    pub(crate) fn add(&mut self, successes: u64, response: Option<Duration>) {
        self.rates.push(successes as f64);
        self.responses.push(response);
    }

    /// Returns what the seconds so far show; none if the later half of them has no success.
    pub(crate) fn settling(&self) -> Option<Settling> {
        let later = &self.responses[self.responses.len() / 2..];
        let mut later = Vec::from_iter(later.iter().flatten().copied());
        later.sort_unstable();
        let mut response = *later.get(later.len() / 2)?;
        if !self.is_closed {
            // The queue of an overloaded open loop grows without end, so no warm-up would be long enough for its later seconds.
            response = *self.responses.iter().flatten().min()?;
        }
        let wave = wave(response);
        let inverse = |time: &Option<Duration>| time.map_or(0.0, |it| it.as_secs_f64().recip());
        let inverses = Vec::from_iter(self.responses.iter().map(inverse));
        let seconds = rise(&self.rates, wave, WARM_RATE).max(rise(&inverses, wave, WARM_RESPONSE));
        let rise =
            (Duration::from_secs(seconds as u64) + UNSEEN_RISE) * u32::from(self.may_be_cold);
        Some(Settling { rise, response })
    }

    /// Whether the system has kept its speed for long enough to believe it. One that cannot be cold is believed early if the `planned`
    /// times suit it. A system that does not answer has nothing more to show.
    pub(crate) fn is_over(&self, planned: RunDurations) -> bool {
        let seconds = self.rates.len();
        let later = drift(
            &self.rates[seconds / 2..],
            Duration::from_secs(seconds as u64) / 2,
        );
        let is_long = seconds >= FEWEST_SECONDS && later.is_none_or(|it| it.to < it.from);
        self.settling().map_or(is_long, |it| {
            let has_doubled =
                self.may_be_cold && rise(&self.rates, wave(it.response) + 1, COLD_RATE) > 0;
            let has_lasted = Duration::from_secs(seconds as u64) >= it.warmup() * 2
                && (!has_doubled || seconds >= FEWEST_SECONDS_IF_COLD);
            let fits = it.warmup() <= planned.warmup && it.duration() <= planned.duration;
            has_lasted && (is_long || fits && !self.may_be_cold)
        })
    }
}

/// Returns how many seconds must be added up. Slow answers may come in waves, with empty seconds between them.
fn wave(response: Duration) -> usize {
    response.as_secs() as usize + 1
}

/// Returns the seconds before the first `wave` of them that has `share` of the median speed of the last third. A later stall does not
/// move this point, and a system that only gets slower has no rise.
fn rise(speeds: &[f64], wave: usize, share: f64) -> usize {
    let sums: Vec<f64> = speeds.windows(wave).map(|it| it.iter().sum()).collect();
    let mut last = sums[sums.len() * 2 / 3..].to_vec();
    last.sort_unstable_by(f64::total_cmp);
    let is_warm = |sum: &f64| *sum >= share * last[last.len() / 2];
    sums.iter().position(is_warm).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHORT: RunDurations = RunDurations {
        warmup: Duration::from_millis(100),
        duration: Duration::from_millis(350),
    };

    /// Returns the length of a pilot run, and the warm-up and duration that replace 0.1 and 0.35 s. `second` gives the successes
    /// and the response time. All times are in seconds.
    fn chosen(is_closed: bool, second: impl Fn(u64) -> (u64, f64)) -> (usize, f64, f64) {
        let mut ramp = Ramp::new(is_closed, true);
        for (ok, response) in (0..LONGEST_PILOT.as_secs()).map(second) {
            ramp.add(ok, (ok > 0).then(|| Duration::from_secs_f64(response)));
            if ramp.is_over(SHORT) {
                break;
            }
        }
        let found = ramp.settling().unwrap();
        let time = |planned, needed| at_least(planned, needed).as_secs_f64();
        (
            ramp.rates.len(),
            time(SHORT.warmup, found.warmup()),
            time(SHORT.duration, found.duration()),
        )
    }

    /// A closed loop of 64 clients.
    fn closed(rate: impl Fn(u64) -> u64) -> (usize, f64, f64) {
        chosen(true, |at| (rate(at), 64.0 / rate(at) as f64))
    }

    #[test]
    fn slow_writes_count_among_quick_reads_and_short_pauses_do_not() {
        let mut times = Histogram::new(3).unwrap();
        assert_eq!(usual_response(&times), None);
        times.record_n(1_000, 90).unwrap();
        let with_ten_of = |us| {
            let mut times = times.clone();
            times.record_n(us, 10).unwrap();
            usual_response(&times).unwrap().as_millis()
        };
        assert_eq!(with_ten_of(86_000), 9);
        assert!((1_850..2_000).contains(&with_ten_of(2_000_000)));
    }

    #[test]
    fn a_stall_a_peak_and_a_falling_rate_are_no_rise() {
        assert_eq!(
            closed(|at| if at == 6 { 0 } else { 5_000 }),
            (10, 0.5, 0.35)
        );
        assert_eq!(
            closed(|at| if at == 9 { 9_000 } else { 5_000 }),
            (10, 0.5, 0.35)
        );
        assert_eq!(closed(|at| 9_000 - 500 * at), (10, 0.5, 0.35));
    }

    #[test]
    fn the_warm_up_covers_every_step_up_to_its_bound() {
        let steps = |at| match at {
            0..3 => 500,
            3..12 => 2_000,
            _ => 5_000,
        };
        assert_eq!(closed(steps), (37, 20.0, 7.0));
        assert_eq!(closed(|at| 1_000 * (at + 1)), (60, 30.0, 30.0));
    }

    #[test]
    fn a_slow_system_gets_several_response_times() {
        assert_eq!(closed(|_| 50), (10, 3.0, 7.0));
        let waves = |at| (if at > 0 && at % 3 == 0 { 64 } else { 0 }, 2.9);
        let (_, warmup, duration) = chosen(true, waves);
        assert_eq!((warmup, duration), (7.0, 15.0));
    }

    #[test]
    fn an_open_loop_waits_for_its_response_time_but_not_for_an_overload() {
        assert_eq!(
            chosen(false, |at| (20, if at < 3 { 0.04 } else { 0.004 })),
            (10, 5.0, 2.0)
        );
        assert_eq!(
            chosen(false, |at| (50, 0.3 + 0.6 * at as f64)),
            (10, 1.0, 2.0)
        );
    }

    #[test]
    fn the_pilot_of_a_built_in_system_ends_early_if_the_times_suit_it() {
        let after_a_second = |response_ms: Option<u64>| {
            let mut ramp = Ramp::new(true, false);
            ramp.add(
                response_ms.map_or(0, |_| 50),
                response_ms.map(Duration::from_millis),
            );
            ramp.is_over(SHORT)
        };
        assert_eq!(
            [Some(3), Some(500), None].map(after_a_second),
            [true, false, false]
        );
    }
}
