//! Tracks a job's progress, and estimates its remaining time. The callers pass the current time,
//! and `mod.rs` prints the texts.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::{Duration, Instant};

use telegraft_formats::results::LatencyUs;
use telegraft_formats::workload::bounds::MAX_DURATION;
use telegraft_formats::workload::counted;
use telegraft_generator::engine::collect::Tick;

use crate::jobs::RunDurations;

/// The estimate, until one run has been measured, of what a run takes besides its load: starting
/// the cluster, setting up, the audit.
const OVERHEAD: Duration = Duration::from_millis(300);
/// The number of seconds in the throughput chart. With more, the values beside it would not fit
/// into 80 columns.
const CHART_SECONDS: usize = 10;
/// The bars of the chart, from a rate of 0 to the highest one.
const LEVELS: [char; 9] = ['_', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/// The state of a job.
#[derive(Clone)]
pub(super) struct Status {
    began: Instant,
    /// The number of runs, with those that an earlier job has finished; none if it is not known
    /// beforehand.
    pub(super) runs: Option<usize>,
    /// The number of runs that an earlier job has finished.
    already_finished: usize,
    runs_begun: usize,
    /// The planned time under load of the runs that have begun.
    load_begun: Duration,
    /// The planned time under load of the remaining runs.
    load_left: Duration,
    /// What a run takes besides its planned load.
    overhead: Duration,
    run: CurrentRun,
}

/// The state of the current run.
#[derive(Clone, Default)]
struct CurrentRun {
    title: String,
    /// The planned time under load; none if the run has no duration of its own.
    load: Option<Duration>,
    /// The measured time, once the load has begun.
    window: Option<Range<Instant>>,
    /// When the load is expected to end.
    expected_end: Option<Instant>,
    /// The number of operations after which the run ends.
    count: Option<u64>,
    /// The number of operations that have an outcome.
    completed: u64,
    /// The rates of the last seconds, while the run measures.
    rates: VecDeque<u64>,
    /// The name of the stage, or the metrics of the last second.
    activity: String,
}

impl Status {
    pub(super) fn new(
        already_finished: usize,
        lengths: Option<&[RunDurations]>,
        now: Instant,
    ) -> Self {
        let loads = lengths.unwrap_or_default().iter().copied();
        Status {
            began: now,
            runs: lengths.map(|lengths| already_finished + lengths.len()),
            already_finished,
            runs_begun: 0,
            load_begun: Duration::ZERO,
            load_left: loads.filter_map(planned_load).sum(),
            overhead: OVERHEAD,
            run: CurrentRun::default(),
        }
    }

    pub(super) fn begin(&mut self, title: &str, lengths: RunDurations, now: Instant) {
        self.estimate_overhead(now);
        let load = planned_load(lengths);
        self.runs_begun += 1;
        self.load_begun += load.unwrap_or_default();
        self.load_left = self.load_left.saturating_sub(load.unwrap_or_default());
        self.run = CurrentRun {
            title: title.to_owned(),
            load,
            ..CurrentRun::default()
        };
    }

    /// Estimates the overhead from the runs that have begun, assuming that the last one ends at
    /// `end`.
    fn estimate_overhead(&mut self, end: Instant) {
        if self.runs_begun > 0 {
            let besides_load = (end - self.began).saturating_sub(self.load_begun);
            self.overhead = besides_load.div_f64(self.runs_begun as f64);
        }
    }

    pub(super) fn stage(&mut self, what: &str) {
        self.run.rates.clear();
        what.clone_into(&mut self.run.activity);
    }

    pub(super) fn load_begins(&mut self, at: Instant, window: Range<Instant>, count: Option<u64>) {
        match (self.run.load, count) {
            (Some(load), _) => self.run.expected_end = Some(at + load),
            (None, None) => self.expect_end(window.end),
            (None, Some(_)) => {}
        }
        self.run.window = Some(window);
        self.run.count = count;
    }

    /// Notes the end of a run whose length was not planned. The later runs probably take as long.
    fn expect_end(&mut self, end: Instant) {
        self.run.expected_end = Some(end);
        self.estimate_overhead(end);
    }

    pub(super) fn tick(&mut self, tick: &Tick, leader: Option<u64>) {
        let run = &mut self.run;
        let counts = &tick.counts;
        let latency_at =
            |per_mille| latency_text(LatencyUs::at(&counts.response, per_mille, counts.missed()));
        let rate = counts.answered();
        let p50 = latency_at(500);
        let p99 = latency_at(990);
        let errors = counted(counts.troubles.values().sum::<u64>() as usize, "error");
        let leader = match leader {
            Some(id) => format!(", leader {id}"),
            None => String::new(),
        };
        let queued = match tick.queued {
            0 => String::new(),
            queued => format!(", {queued} queued"),
        };
        run.activity = format!("{rate} ops/s, p50 {p50}, p99 {p99}, {errors}{queued}{leader}");
        if run.rates.len() == CHART_SECONDS {
            run.rates.pop_front();
        }
        run.rates.push_back(rate);
        run.completed += counts.due();
        // For a fixed number of operations, extrapolate the end from the throughput so far.
        if let Some(count) = run.count
            && let Some(window) = run.window.clone()
            && run.completed > 0
        {
            let seconds = (tick.second + 1) as f64 * count as f64 / run.completed as f64;
            let length = Duration::from_secs_f64(seconds.min(MAX_DURATION.as_secs_f64()));
            self.expect_end(window.end.min(window.start + length));
        }
    }

    /// Returns the number of finished runs.
    pub(super) fn finished(&self) -> usize {
        self.already_finished + self.runs_begun.saturating_sub(1)
    }

    /// Returns a text such as `1:05 left`: for the job, or for this run if the number of runs is
    /// not known.
    pub(super) fn time_remaining(&self, now: Instant) -> Option<String> {
        let in_this_run = match self.run.expected_end {
            Some(expected_end) => expected_end.saturating_duration_since(now),
            None => self.run.load? + self.overhead,
        };
        let later_runs =
            (self.runs.unwrap_or(0)).saturating_sub(self.already_finished + self.runs_begun);
        let left = in_this_run + self.load_left + self.overhead.mul_f64(later_runs as f64);
        Some(time_remaining_text(left))
    }

    /// Returns the time remaining and the title of the run.
    pub(super) fn job_text(&self, now: Instant) -> String {
        let title = &self.run.title;
        match (self.time_remaining(now), self.runs) {
            (Some(left), Some(_)) => format!("{left}, {title}"),
            (Some(left), None) => format!("{left} in {title}"),
            (None, _) => title.clone(),
        }
    }

    /// Returns the share of the run's operations, or else of its measured time, that is over.
    pub(super) fn fraction_done(&self, now: Instant) -> f64 {
        let fraction_done = match (self.run.count, &self.run.window) {
            (Some(count), _) => self.run.completed as f64 / count.max(1) as f64,
            (None, Some(window)) => {
                (now - window.start).div_duration_f64(window.end - window.start)
            }
            (None, None) => 0.0,
        };
        fraction_done.min(1.0)
    }

    /// Returns the run's activity. While a fixed number of operations is measured, their progress
    /// comes first.
    pub(super) fn run_text(&self) -> String {
        let CurrentRun {
            completed,
            activity,
            ..
        } = &self.run;
        let is_measuring = !self.run.rates.is_empty();
        match self.run.count {
            Some(count) if is_measuring => {
                format!("{} of {count}, {activity}", count.min(*completed))
            }
            _ => activity.clone(),
        }
    }

    /// Returns the chart of the last seconds' rates and a space; nothing outside the measured time.
    /// Its axis begins at 0.
    pub(super) fn chart(&self) -> String {
        let Some(highest) = self.run.rates.iter().max() else {
            return String::new();
        };
        let level = |rate: &u64| (rate * (LEVELS.len() as u64 - 1)).div_ceil(*highest.max(&1));
        let bars: String = self
            .run
            .rates
            .iter()
            .map(|rate| LEVELS[level(rate) as usize])
            .collect();
        format!("{bars:CHART_SECONDS$} ")
    }
}

/// Returns the time under load. Returns `None` for a run with a fixed number of operations, whose
/// duration is [`MAX_DURATION`] and only a limit.
fn planned_load(lengths: RunDurations) -> Option<Duration> {
    if lengths.duration < MAX_DURATION {
        Some(lengths.warmup + lengths.duration)
    } else {
        None
    }
}

/// Returns a text such as `1:05 left`.
pub(in crate::jobs) fn time_remaining_text(left: Duration) -> String {
    let seconds = left.as_secs_f64().round() as u64;
    format!("{}:{:02} left", seconds / 60, seconds % 60)
}

/// Returns a latency as text in milliseconds.
pub(in crate::jobs) fn latency_text(latency: LatencyUs) -> String {
    match latency {
        LatencyUs::Known(us) => format!("{:.2} ms", us as f64 / 1e3),
        LatencyUs::BeyondTimeout => ">timeout".to_owned(),
        LatencyUs::None => "-".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use telegraft_generator::engine::recorder::Counts;

    use super::*;

    /// Returns the status of two runs of this duration whose first load has just begun, and its
    /// clock in seconds.
    fn loading(duration: Duration, count: Option<u64>) -> (Status, impl Fn(u64) -> Instant) {
        let warmup = Duration::ZERO;
        let now = Instant::now();
        let lengths = RunDurations { warmup, duration };
        let mut status = Status::new(0, Some(&[lengths; 2]), now);
        status.begin("first", lengths, now);
        status.load_begins(now, now..now + duration, count);
        (status, move |seconds| now + Duration::from_secs(seconds))
    }

    fn tick(status: &mut Status, second: usize, ok: u32) {
        let mut counts = Counts::default();
        counts.ok_per_100ms.0[0] = ok;
        counts.ok = ok.into();
        let queued = 0;
        let tick = Tick {
            second,
            counts,
            queued,
        };
        status.tick(&tick, None);
    }

    #[test]
    fn time_remaining_never_falls_below_the_length_of_later_runs() {
        let (status, at) = loading(Duration::from_secs(40), None);
        let left = [0, 30, 50].map(|second| status.time_remaining(at(second)).unwrap());
        assert_eq!(left, ["1:20 left", "0:50 left", "0:40 left"]);
        assert_eq!(
            [30, 50].map(|second| status.fraction_done(at(second))),
            [0.75, 1.0]
        );
    }

    #[test]
    fn a_fixed_count_run_estimates_progress_from_completed_operations() {
        let (mut status, at) = loading(MAX_DURATION, Some(400));
        assert_eq!(status.job_text(at(0)), "first");
        tick(&mut status, 0, 50);
        tick(&mut status, 1, 50);
        assert_eq!(status.fraction_done(at(2)), 0.25);
        assert!(status.run_text().starts_with("100 of 400, 50 ops/s, p50 "));
        assert_eq!(status.job_text(at(2)), "0:14 left, first");
    }

    #[test]
    fn the_chart_shows_recent_rates_on_a_zero_based_axis() {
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
