//! Shows the progress of a job on stderr: bars in a terminal, lines elsewhere.

mod status;

use std::io::{self, Write as _};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use indicatif::{MultiProgress, ProgressBar, ProgressStyle};
use status::Status;
pub(super) use status::to_go;
use telegraft_cluster::say;
use telegraft_generator::engine::collect::Tick;
use telegraft_generator::engine::recorder::Window;

use super::RunDurations;
use crate::hosts::lock;

/// How often the bars are drawn while nothing is reported.
pub(super) const REDRAW: Duration = Duration::from_millis(250);
/// Without a terminal, a run prints a line whenever it has been silent for this long.
pub(super) const SILENCE: Duration = Duration::from_secs(10);
/// The width of the narrowest usual terminal.
const COLUMNS: usize = 80;
/// The length of the run's bar, whose position is a share.
const STEPS: u64 = 100;

/// How the progress is shown.
enum Display {
    Nowhere,
    Lines {
        /// When the current run has printed its last line; none between two runs.
        printed: Option<Instant>,
    },
    Bars {
        all: MultiProgress,
        suite: ProgressBar,
        run: ProgressBar,
    },
}

/// The state that the job shares with the thread that redraws it.
struct Screen {
    shown: Display,
    status: Status,
}

impl Screen {
    fn draw(&mut self) {
        let (status, now) = (&self.status, Instant::now());
        match &mut self.shown {
            Display::Lines { printed: Some(at) } if now - *at >= SILENCE => {
                let left = status.time_to_go(now).map(|it| it + ", ");
                say!("  {}{}", left.unwrap_or_default(), status.run_text());
                *at = now;
            }
            Display::Nowhere | Display::Lines { .. } => {}
            Display::Bars { suite, run, .. } => {
                suite.set_position(status.finished() as u64);
                suite.set_message(status.job_text(now));
                run.set_position((status.share(now) * STEPS as f64) as u64);
                run.set_message(status.chart() + &status.run_text());
                // At the end of the line, the echo of Ctrl-C would begin a new one, and an old bar would stay on the screen.
                let _ = io::stderr().write_all(b"\r");
            }
        }
    }
}

/// The progress of a job.
pub(crate) struct Progress {
    screen: Arc<Mutex<Screen>>,
    /// The thread that redraws the screen ends when this is dropped.
    _redrawing: mpsc::SyncSender<()>,
}

impl Progress {
    /// Creates the progress of a job that has to make runs of these `lengths`, after `before` finished ones.
    pub(crate) fn new(quiet: bool, before: usize, lengths: Option<&[RunDurations]>) -> Self {
        let status = Status::new(before, lengths, Instant::now());
        let all = MultiProgress::new();
        let shown = if quiet {
            Display::Nowhere
        } else if all.is_hidden() {
            Display::Lines { printed: None }
        } else {
            let (template, bar) = match status.runs {
                Some(runs) => (
                    "[{bar:10}] {pos}/{len} runs, {wide_msg}",
                    ProgressBar::new(runs as u64),
                ),
                None => ("{pos} runs, {wide_msg}", ProgressBar::no_length()),
            };
            let suite = all.add(bar.with_style(bar_style(template)));
            let run = ProgressBar::new(STEPS).with_style(bar_style("[{bar:10}] {wide_msg}"));
            let run = all.add(run);
            Display::Bars { all, suite, run }
        };
        let screen = Arc::new(Mutex::new(Screen { shown, status }));
        let (_redrawing, dropped) = mpsc::sync_channel(0);
        if !quiet {
            let screen = Arc::clone(&screen);
            // Without the thread, each report still draws the screen; ignore the error.
            let _ = thread::Builder::new().spawn(move || {
                while dropped.recv_timeout(REDRAW) == Err(RecvTimeoutError::Timeout) {
                    lock(&screen).draw();
                }
            });
        }
        Progress { screen, _redrawing }
    }

    fn update(&self, change: impl FnOnce(&mut Status)) {
        let mut screen = lock(&self.screen);
        change(&mut screen.status);
        screen.draw();
    }

    /// Reports that the next run begins.
    pub(crate) fn begin(&mut self, title: &str, lengths: RunDurations) {
        let Screen { shown, status } = &mut *lock(&self.screen);
        let now = Instant::now();
        status.begin(title, lengths, now);
        if let Display::Lines { printed } = shown {
            *printed = Some(now);
            let nth = status.finished() + 1;
            match (status.runs, status.time_to_go(now)) {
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

    /// Reports that the warm-up begins at `start`. The run measures in `window`, and at most `count` operations.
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
        match &mut lock(&self.screen).shown {
            Display::Nowhere => {}
            Display::Lines { printed } => {
                *printed = None;
                say!("  {summary}");
            }
            // The terminal may have been closed; ignore the error.
            Display::Bars { all, .. } => drop(all.println(wrapped(summary))),
        }
    }

    /// Reports the summary of one of many short runs. A terminal does not show it, because it would scroll without pause.
    pub(crate) fn done_briefly(&self, summary: &str) {
        if matches!(lock(&self.screen).shown, Display::Lines { .. }) {
            self.done(summary);
        }
    }

    /// Removes the bars at the end of the job, and ends the lines of the current run.
    pub(crate) fn finish(&self) {
        match &mut lock(&self.screen).shown {
            Display::Nowhere => {}
            Display::Lines { printed } => *printed = None,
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
