//! Shows the progress of a job on stderr: bars in a terminal, lines elsewhere.

use std::time::{Duration, Instant};

use indicatif::{MultiProgress, ProgressBar, ProgressStyle};
use telegraft_cluster::say;
use telegraft_formats::results::LatencyUs;
use telegraft_formats::workload::bounds::MAX_DURATION;
use telegraft_generator::engine::collect::Tick;

use super::Lengths;
use crate::jobs::run::latency_text;

/// The estimate, until one run has been measured, of what a run takes besides its load: starting the
/// cluster, setting up, the audit.
const OVERHEAD: Duration = Duration::from_millis(300);
/// How often the bars are drawn while nothing is reported.
const REDRAW: Duration = Duration::from_millis(250);
/// The width of the narrowest usual terminal.
const COLUMNS: usize = 80;

/// How the progress is shown.
enum Display {
    Nowhere,
    /// One line for each run.
    Lines,
    Bars {
        all: MultiProgress,
        suite: ProgressBar,
        run: ProgressBar,
    },
}

/// The progress of a job.
pub(crate) struct Progress {
    shown: Display,
    began: Instant,
    /// The number of runs to make; none if it is not known beforehand.
    runs: Option<usize>,
    begun: usize,
    /// The time under load of the runs that have begun, and of the others.
    load_begun: Duration,
    load_left: Duration,
    /// The number of runs that an earlier job has finished.
    before: usize,
    /// The length of the current run's window in seconds.
    seconds: u64,
}

impl Progress {
    /// Creates the progress of a job that has to make runs of these `lengths`, after `before` finished ones.
    pub(crate) fn new(quiet: bool, before: usize, lengths: Option<&[Lengths]>) -> Self {
        let runs = lengths.map(<[Lengths]>::len);
        let loads = lengths.unwrap_or_default().iter();
        let all = MultiProgress::new();
        let shown = if quiet {
            Display::Nowhere
        } else if all.is_hidden() {
            Display::Lines
        } else {
            let (template, bar) = match runs {
                Some(runs) => (
                    "[{bar:10}] {pos}/{len} runs, {wide_msg}",
                    ProgressBar::new((before + runs) as u64),
                ),
                None => ("{pos} runs, {wide_msg}", ProgressBar::no_length()),
            };
            let bar = all.add(bar.with_style(bar_style(template)));
            let run = all.add(ProgressBar::new(1).with_style(bar_style("[{bar:10}] {wide_msg}")));
            run.enable_steady_tick(REDRAW);
            Display::Bars {
                all,
                suite: bar,
                run,
            }
        };
        Progress {
            shown,
            began: Instant::now(),
            runs,
            begun: 0,
            load_begun: Duration::ZERO,
            load_left: loads.map(|each| each.warmup + each.duration).sum(),
            before,
            seconds: 1,
        }
    }

    /// Reports that the next run begins.
    pub(crate) fn begin(&mut self, title: &str, lengths: Lengths) {
        let done = self.begun;
        self.begun += 1;
        let besides_load = self.began.elapsed().saturating_sub(self.load_begun);
        let overhead = besides_load.checked_div(u32::try_from(done).unwrap_or(u32::MAX));
        let (load, load_left) = (lengths.warmup + lengths.duration, self.load_left);
        self.load_begun += load;
        self.load_left = load_left.saturating_sub(load);
        self.seconds = lengths.duration.as_secs().max(1);
        let nth = self.before + self.begun;
        let (place, left) = match self.runs {
            None => (nth.to_string(), String::new()),
            // A run that measures a number of operations has the longest duration only as its limit.
            Some(runs) if lengths.duration == MAX_DURATION => {
                (format!("{nth}/{}", self.before + runs), String::new())
            }
            Some(runs) => {
                let left = u32::try_from(runs - done).unwrap_or(u32::MAX);
                let overheads = overhead.unwrap_or(OVERHEAD).saturating_mul(left);
                let left = (load_left + overheads).as_secs();
                (
                    format!("{nth}/{}", self.before + runs),
                    format!("{}:{:02} to go", left / 60, left % 60),
                )
            }
        };
        match &self.shown {
            Display::Nowhere => {}
            Display::Lines if left.is_empty() => say!("[{place}] {title}"),
            Display::Lines => say!("[{place}] {title} ({left})"),
            Display::Bars { suite, run, .. } => {
                run.set_length(self.seconds);
                run.set_position(0);
                suite.set_position((self.before + done) as u64);
                let parts = [left.as_str(), title];
                suite.set_message(parts.join(", ").trim_start_matches(", ").to_owned());
            }
        }
    }

    /// Reports what the current run does now.
    pub(crate) fn stage(&self, what: &str) {
        if let Display::Bars { run, .. } = &self.shown {
            run.set_message(what.to_owned());
        }
    }

    /// Reports the measurements of a second, and the replica that led.
    pub(crate) fn tick(&mut self, tick: &Tick, leader: Option<u64>) {
        let Display::Bars { run, .. } = &self.shown else {
            return;
        };
        let counts = &tick.counts;
        let at =
            |per_mille| latency_text(LatencyUs::at(&counts.response, per_mille, counts.missed()));
        let errors: u64 = counts.troubles.values().sum();
        let leader = leader.map_or_else(String::new, |id| format!(", leader {id}"));
        let queued = match tick.queued {
            0 => String::new(),
            queued => format!(", {queued} waiting"),
        };
        run.set_position((tick.second as u64 + 1).min(self.seconds));
        run.set_message(format!(
            "{}/s, p50 {}, p99 {}, {errors} errors{queued}{leader}",
            counts.answered(),
            at(500),
            at(990),
        ));
    }

    /// Reports the summary of a finished run.
    pub(crate) fn done(&self, summary: &str) {
        match &self.shown {
            Display::Nowhere => {}
            Display::Lines => say!("  {summary}"),
            // The terminal may have been closed; ignore the error.
            Display::Bars { all, .. } => drop(all.println(wrapped(summary))),
        }
    }

    /// Reports the summary of one of many short runs. A terminal does not show it, because it would scroll without pause.
    pub(crate) fn done_briefly(&self, summary: &str) {
        if matches!(self.shown, Display::Lines) {
            self.done(summary);
        }
    }

    /// Removes the bars at the end of the job.
    pub(crate) fn finish(&self) {
        if let Display::Bars { suite, run, .. } = &self.shown {
            run.finish_and_clear();
            suite.finish_and_clear();
        }
    }
}

/// Breaks a long line after its commas. A terminal would break it anywhere, also inside a number.
fn wrapped(line: &str) -> String {
    let mut lines = vec![String::new()];
    for part in line.split_inclusive(", ") {
        let last = lines.last_mut().expect("there is one");
        if last.is_empty() || last.chars().count() + part.trim_end().chars().count() <= COLUMNS {
            last.push_str(part);
        } else {
            lines.push(format!("  {part}"));
        }
    }
    let lines: Vec<&str> = lines.iter().map(|line| line.trim_end()).collect();
    lines.join("\n")
}

/// Returns the style of all progress bars, with this template.
pub(super) fn bar_style(template: &str) -> ProgressStyle {
    let style = ProgressStyle::with_template(template).expect("the template is well-formed");
    style.progress_chars("=> ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_summary_breaks_between_its_numbers() {
        let first = "telegraft-3-write-heavy-some-part-t1: 21600/s, p50 2.60 ms, p99 12.00 ms,";
        let line = format!("{first} 1234567 missed, audit ok");
        assert_eq!(
            wrapped(&line),
            format!("{first}\n  1234567 missed, audit ok")
        );
        assert_eq!(wrapped("short, line"), "short, line");
    }
}
