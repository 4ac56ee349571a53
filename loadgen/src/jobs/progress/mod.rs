//! Shows the progress of a job on stderr: bars in a terminal, lines elsewhere.

mod status;

use std::io::{self, Write as _};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use indicatif::{MultiProgress, ProgressBar, ProgressStyle};
use status::Status;
pub(super) use status::latency_text;
pub(super) use status::time_remaining_text;
use telegraft_generator::engine::collect::Tick;
use telegraft_generator::engine::recorder::Window;
use telegraft_types::say;

use super::RunDurations;
use crate::threads::lock;

/// How often the bars are drawn while nothing is reported.
pub(super) const REDRAW: Duration = Duration::from_millis(250);
/// Without a terminal, a run prints a line whenever it has been silent for this long.
pub(super) const LINE_INTERVAL: Duration = Duration::from_secs(10);
/// The width of the narrowest usual terminal.
const COLUMNS: usize = 80;
/// The resolution of the run's bar, which shows a fraction.
const STEPS: u64 = 100;

/// How the progress is shown.
enum Display {
    Quiet,
    Lines {
        /// When the current run has printed its last line; none between two runs.
        last_printed: Option<Instant>,
    },
    Bars {
        bars: MultiProgress,
        suite: ProgressBar,
        run: ProgressBar,
    },
}

/// The state that the job shares with the thread that draws it. A thread that needs both locks takes
/// `display` first.
struct Screen {
    /// Locked while a thread writes to stderr, which blocks after Ctrl-S or on a full pipe.
    display: Mutex<Display>,
    /// ⚠ Never locked during a write: the task that updates it also injects the faults.
    status: Mutex<Status>,
}

impl Screen {
    fn draw(&self) {
        let display = &mut *lock(&self.display);
        let status = lock(&self.status).clone();
        let now = Instant::now();
        match display {
            Display::Lines {
                last_printed: Some(at),
            } if now - *at >= LINE_INTERVAL => {
                let left = status.time_remaining(now).map(|text| text + ", ");
                say!("  {}{}", left.unwrap_or_default(), status.run_text());
                *at = now;
            }
            Display::Bars { suite, run, .. } if !suite.is_finished() => {
                suite.set_position(status.finished() as u64);
                suite.set_message(status.job_text(now));
                run.set_position((status.fraction_done(now) * STEPS as f64) as u64);
                run.set_message(status.chart() + &status.run_text());
                // Move the cursor to column 0. At the end of the line, the echo of Ctrl-C would
                // wrap, and an old bar would stay on the screen.
                let _ = io::stderr().write_all(b"\r");
            }
            Display::Quiet | Display::Lines { .. } | Display::Bars { .. } => {}
        }
    }
}

/// The progress of a job. Only the reports before and after a run may wait for the terminal.
pub(crate) struct Progress {
    screen: Arc<Screen>,
    /// Wakes the thread that draws the screen. That thread ends when this is dropped.
    redraw: mpsc::SyncSender<()>,
}

impl Progress {
    /// Creates the progress of a job that has to make runs of these `lengths`, after
    /// `already_finished` finished ones.
    pub(crate) fn new(
        quiet: bool,
        already_finished: usize,
        lengths: Option<&[RunDurations]>,
    ) -> Self {
        let status = Status::new(already_finished, lengths, Instant::now());
        let bars = MultiProgress::new();
        let display = if quiet {
            Display::Quiet
        } else if bars.is_hidden() {
            Display::Lines { last_printed: None }
        } else {
            let suite = bars.add(match status.runs {
                Some(runs) => ProgressBar::new(runs as u64)
                    .with_style(bar_style("[{bar:10}] {pos}/{len} runs, {wide_msg}")),
                None => ProgressBar::no_length().with_style(bar_style("{pos} runs, {wide_msg}")),
            });
            let run = ProgressBar::new(STEPS).with_style(bar_style("[{bar:10}] {wide_msg}"));
            let run = bars.add(run);
            Display::Bars { bars, suite, run }
        };
        let screen = Arc::new(Screen {
            display: Mutex::new(display),
            status: Mutex::new(status),
        });
        let (redraw, requests) = mpsc::sync_channel(1);
        if !quiet {
            let screen = Arc::clone(&screen);
            // Without the thread, the job still prints its summaries; ignore the error.
            let _ = thread::Builder::new().spawn(move || {
                while requests.recv_timeout(REDRAW) != Err(RecvTimeoutError::Disconnected) {
                    screen.draw();
                }
            });
        }
        Progress { screen, redraw }
    }

    /// Changes the status, without waiting for the terminal.
    fn update(&self, change: impl FnOnce(&mut Status)) {
        change(&mut lock(&self.screen.status));
        // If a request is pending, it draws this change too.
        let _ = self.redraw.try_send(());
    }

    /// Reports that the next run begins.
    pub(crate) fn begin(&mut self, title: &str, lengths: RunDurations) {
        let display = &mut *lock(&self.screen.display);
        let now = Instant::now();
        lock(&self.screen.status).begin(title, lengths, now);
        let status = lock(&self.screen.status).clone();
        if let Display::Lines { last_printed } = display {
            *last_printed = Some(now);
            let nth = status.finished() + 1;
            match (status.runs, status.time_remaining(now)) {
                (Some(runs), Some(left)) => say!("[{nth}/{runs}] {title} ({left})"),
                (Some(runs), None) => say!("[{nth}/{runs}] {title}"),
                (None, _) => say!("[{nth}] {title}"),
            }
        }
    }

    /// Reports what the current run does now.
    pub(crate) fn stage(&self, what: &str) {
        self.update(|status| status.stage(what));
    }

    /// Reports that the warm-up begins at `start`. The run measures in `window`, and at most
    /// `count` operations.
    pub(crate) fn load_begins(
        &self,
        start: tokio::time::Instant,
        window: Window,
        count: Option<u64>,
    ) {
        let window = window.from.into_std()..window.to.into_std();
        self.update(|status| status.load_begins(start.into_std(), window, count));
    }

    /// Reports the measurements of a second, and the replica that led.
    pub(crate) fn tick(&mut self, tick: &Tick, leader: Option<u64>) {
        self.update(|status| status.tick(tick, leader));
    }

    /// Reports the summary of a finished run.
    pub(crate) fn done(&self, summary: &str) {
        match &mut *lock(&self.screen.display) {
            Display::Quiet => {}
            Display::Lines { last_printed } => {
                *last_printed = None;
                say!("  {summary}");
            }
            // The terminal may have been closed; ignore the error.
            Display::Bars { bars, .. } => drop(bars.println(wrapped(summary))),
        }
    }

    /// Reports the summary of one of many short runs. A terminal does not show it, because it would
    /// scroll without pause.
    pub(crate) fn done_in_line_mode(&self, summary: &str) {
        if matches!(*lock(&self.screen.display), Display::Lines { .. }) {
            self.done(summary);
        }
    }

    /// Removes the bars at the end of the job, and ends the lines of the current run.
    pub(crate) fn finish(&self) {
        match &mut *lock(&self.screen.display) {
            Display::Quiet => {}
            Display::Lines { last_printed } => *last_printed = None,
            Display::Bars { suite, run, .. } => {
                run.finish_and_clear();
                suite.finish_and_clear();
            }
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
