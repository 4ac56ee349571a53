//! How far a job is, and how long it will take. The callers pass the time, and `mod.rs` prints the texts.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::{Duration, Instant};

use telegraft_formats::results::LatencyUs;
use telegraft_formats::workload::bounds::MAX_DURATION;
use telegraft_formats::workload::counted;
use telegraft_generator::engine::collect::Tick;

use crate::jobs::RunDurations;
use crate::jobs::run::latency_text;

/// The estimate, until one run has been measured, of what a run takes besides its load: starting the
/// cluster, setting up, the audit.
const OVERHEAD: Duration = Duration::from_millis(300);
/// The number of seconds in the chart of the rate. With more, the figures beside it would not fit into 80 columns.
const CHART_SECONDS: usize = 10;
/// The bars of the chart, from a rate of 0 to the highest one.
const LEVELS: [char; 9] = ['_', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/// The state of a job.
pub(super) struct Status {
    began: Instant,
    /// The number of runs, with those that an earlier job has finished; none if it is not known beforehand.
    pub(super) runs: Option<usize>,
    /// The number of runs that an earlier job has finished.
    before: usize,
    begun: usize,
    /// The planned time under load of the runs that have begun, and of the others.
    load_begun: Duration,
    load_left: Duration,
    /// What a run takes besides its planned load.
    overhead: Duration,
    run: Current,
}

/// The state of the current run.
#[derive(Default)]
struct Current {
    title: String,
    /// The planned time under load; none if the run has no duration of its own.
    load: Option<Duration>,
    /// The measured time, once the load has begun.
    window: Option<Range<Instant>>,
    /// When the load is expected to end.
    ends: Option<Instant>,
    /// The number of operations after which the run ends, and the number of those with an outcome.
    count: Option<u64>,
    ended: u64,
    /// The rates of the last seconds, while the run measures.
    rates: VecDeque<u64>,
    /// The name of the stage, or the figures of the last second.
    doing: String,
}

impl Status {
    pub(super) fn new(before: usize, lengths: Option<&[RunDurations]>, now: Instant) -> Self {
        let loads = lengths.unwrap_or_default().iter().copied();
        Status {
            began: now,
            runs: lengths.map(|it| before + it.len()),
            before,
            begun: 0,
            load_begun: Duration::ZERO,
            load_left: loads.filter_map(planned_load).sum(),
            overhead: OVERHEAD,
            run: Current::default(),
        }
    }

    pub(super) fn begin(&mut self, title: &str, lengths: RunDurations, now: Instant) {
        self.learn_overhead(now);
        let load = planned_load(lengths);
        self.begun += 1;
        self.load_begun += load.unwrap_or_default();
        self.load_left = self.load_left.saturating_sub(load.unwrap_or_default());
        self.run = Current {
            title: title.to_owned(),
            load,
            ..Current::default()
        };
    }

    /// Takes the overhead from the runs that have begun, if the last of them ends at `end`.
    fn learn_overhead(&mut self, end: Instant) {
        if self.begun > 0 {
            let besides_load = (end - self.began).saturating_sub(self.load_begun);
            self.overhead = besides_load.div_f64(self.begun as f64);
        }
    }

    pub(super) fn stage(&mut self, what: &str) {
        self.run.rates.clear();
        what.clone_into(&mut self.run.doing);
    }

    pub(super) fn load_begins(&mut self, at: Instant, window: Range<Instant>, count: Option<u64>) {
        match (self.run.load, count) {
            (Some(load), _) => self.run.ends = Some(at + load),
            (None, None) => self.expect_end(window.end),
            (None, Some(_)) => {}
        }
        (self.run.window, self.run.count) = (Some(window), count);
    }

    /// Notes the end of a run whose length was not planned. The later runs probably take as long.
    fn expect_end(&mut self, end: Instant) {
        self.run.ends = Some(end);
        self.learn_overhead(end);
    }

    pub(super) fn tick(&mut self, tick: &Tick, leader: Option<u64>) {
        let (run, counts) = (&mut self.run, &tick.counts);
        let at =
            |per_mille| latency_text(LatencyUs::at(&counts.response, per_mille, counts.missed()));
        let (rate, p50, p99) = (counts.answered(), at(500), at(990));
        let errors = counted(counts.troubles.values().sum::<u64>() as usize, "error");
        let leader = leader.map_or_else(String::new, |id| format!(", leader {id}"));
        let queued = match tick.queued {
            0 => String::new(),
            queued => format!(", {queued} queued"),
        };
        run.doing = format!("{rate} ops/s, p50 {p50}, p99 {p99}, {errors}{queued}{leader}");
        if run.rates.len() == CHART_SECONDS {
            run.rates.pop_front();
        }
        run.rates.push_back(rate);
        run.ended += counts.due();
        if let (Some(count), Some(window), 1..) = (run.count, run.window.clone(), run.ended) {
            let seconds = (tick.second + 1) as f64 * count as f64 / run.ended as f64;
            let length = Duration::from_secs_f64(seconds.min(MAX_DURATION.as_secs_f64()));
            self.expect_end(window.end.min(window.start + length));
        }
    }

    /// Returns the number of finished runs.
    pub(super) fn finished(&self) -> usize {
        self.before + self.begun.saturating_sub(1)
    }

    /// Returns a text such as `1:05 left`: for the job, or for this run if the number of runs is not known.
    pub(super) fn time_to_go(&self, now: Instant) -> Option<String> {
        let own = match self.run.ends {
            Some(ends) => ends.saturating_duration_since(now),
            None => self.run.load? + self.overhead,
        };
        let later = (self.runs.unwrap_or(0)).saturating_sub(self.before + self.begun);
        let left = own + self.load_left + self.overhead.mul_f64(later as f64);
        Some(to_go(left))
    }

    /// Returns the time to go and the title of the run.
    pub(super) fn job_text(&self, now: Instant) -> String {
        let title = &self.run.title;
        match (self.time_to_go(now), self.runs) {
            (Some(left), Some(_)) => format!("{left}, {title}"),
            (Some(left), None) => format!("{left} in {title}"),
            (None, _) => title.clone(),
        }
    }

    /// Returns the share of the run's operations, or else of its measured time, that is over.
    pub(super) fn share(&self, now: Instant) -> f64 {
        let share = match (self.run.count, &self.run.window) {
            (Some(count), _) => self.run.ended as f64 / count.max(1) as f64,
            (None, Some(it)) => (now - it.start).div_duration_f64(it.end - it.start),
            (None, None) => 0.0,
        };
        share.min(1.0)
    }

    /// Returns what the run does, after its count if it has one.
    pub(super) fn run_text(&self) -> String {
        let Current { ended, doing, .. } = &self.run;
        match self.run.count.filter(|_| !self.run.rates.is_empty()) {
            Some(count) => format!("{} of {count}, {doing}", count.min(*ended)),
            None => doing.clone(),
        }
    }

    /// Returns the chart of the last seconds' rates and a space; nothing outside the measured time. Its axis begins at 0.
    pub(super) fn chart(&self) -> String {
        let Some(highest) = self.run.rates.iter().max() else {
            return String::new();
        };
        let level = |rate: &u64| (rate * (LEVELS.len() as u64 - 1)).div_ceil(*highest.max(&1));
        let bars = self.run.rates.iter().map(|it| LEVELS[level(it) as usize]);
        format!("{:CHART_SECONDS$} ", String::from_iter(bars))
    }
}

/// Returns the time under load. A run that measures a number of operations has the longest duration only as its limit.
fn planned_load(lengths: RunDurations) -> Option<Duration> {
    (lengths.duration < MAX_DURATION).then_some(lengths.warmup + lengths.duration)
}

/// Returns a text such as `1:05 left`.
pub(in crate::jobs) fn to_go(left: Duration) -> String {
    let seconds = left.as_secs_f64().round() as u64;
    format!("{}:{:02} left", seconds / 60, seconds % 60)
}

#[cfg(test)]
mod tests {
    use telegraft_generator::engine::recorder::Counts;

    use super::*;

    /// Returns the status of two runs of this duration whose first load has just begun, and its clock in seconds.
    fn loading(duration: Duration, count: Option<u64>) -> (Status, impl Fn(u64) -> Instant) {
        let (warmup, now) = (Duration::ZERO, Instant::now());
        let lengths = RunDurations { warmup, duration };
        let mut status = Status::new(0, Some(&[lengths; 2]), now);
        status.begin("first", lengths, now);
        status.load_begins(now, now..now + duration, count);
        (status, move |seconds| now + Duration::from_secs(seconds))
    }

    fn tick(status: &mut Status, second: usize, ok: u32) {
        let mut counts = Counts::default();
        (counts.ok, counts.ok_per_100ms.0[0]) = (ok.into(), ok);
        let queued = 0;
        let tick = Tick {
            second,
            counts,
            queued,
        };
        status.tick(&tick, None);
    }

    #[test]
    fn the_time_counts_down_to_that_of_the_later_runs() {
        let (status, at) = loading(Duration::from_secs(40), None);
        let left = [0, 30, 50].map(|second| status.time_to_go(at(second)).unwrap());
        assert_eq!(left, ["1:20 left", "0:50 left", "0:40 left"]);
        assert_eq!([30, 50].map(|it| status.share(at(it))), [0.75, 1.0]);
    }

    #[test]
    fn a_count_fills_the_bar_and_gives_the_time_by_its_rate() {
        let (mut status, at) = loading(MAX_DURATION, Some(400));
        assert_eq!(status.job_text(at(0)), "first");
        tick(&mut status, 0, 50);
        tick(&mut status, 1, 50);
        assert_eq!(status.share(at(2)), 0.25);
        assert!(status.run_text().starts_with("100 of 400, 50 ops/s, p50 "));
        assert_eq!(status.job_text(at(2)), "0:14 left, first");
    }

    #[test]
    fn the_chart_has_the_last_seconds_from_a_rate_of_zero() {
        let (mut status, _) = loading(Duration::from_secs(40), None);
        let rates = [9_000, 800, 800, 400, 0, 0, 1, 700, 800, 800, 800];
        for (second, rate) in rates.into_iter().enumerate() {
            tick(&mut status, second, rate);
        }
        assert_eq!(status.chart(), "██▄__▁▇███ ");
        status.stage("auditing");
        assert_eq!(status.chart() + &status.run_text(), "auditing");
    }
}
