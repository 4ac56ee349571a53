//! Shows the progress of a run on stderr: a bar in a terminal, a few lines elsewhere.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use indicatif::ProgressBar;
use telegraft_generator::engine::Stop;
use telegraft_types::say;
use tokio::time::{Instant, sleep};

use super::live::LiveState;
use crate::jobs::progress::{LINE_INTERVAL, REDRAW, bar_style, time_remaining_text};
use crate::threads::blocking;

/// How the progress is shown.
#[derive(Clone)]
pub(super) enum StressProgress {
    Quiet,
    Lines,
    Bar(ProgressBar),
}

impl StressProgress {
    pub(super) fn new(quiet: bool, duration: Duration) -> Self {
        let bar = ProgressBar::new(duration.as_secs().max(1));
        if quiet {
            StressProgress::Quiet
        } else if bar.is_hidden() {
            StressProgress::Lines
        } else {
            bar.set_style(bar_style("[{bar:24}] {wide_msg}"));
            bar.enable_steady_tick(REDRAW);
            StressProgress::Bar(bar)
        }
    }

    /// Reports what the run does now.
    pub(super) fn phase(&self, what: &str) {
        match self {
            StressProgress::Quiet => {}
            StressProgress::Lines => say!("{what}"),
            StressProgress::Bar(bar) => bar.set_message(what.to_owned()),
        }
    }

    /// Draws on another thread, so that the rest of the caller's task goes on. ⚠ A terminal blocks
    /// after Ctrl-S, and during the load that task also injects the faults.
    pub(super) async fn in_background(&self, draw: impl FnOnce(&StressProgress) + Send + 'static) {
        let progress = self.clone();
        blocking(move || draw(&progress)).await;
    }

    /// Prints a line that stays on the screen.
    pub(super) fn note(&self, line: &str) {
        match self {
            StressProgress::Quiet => {}
            StressProgress::Lines => say!("{line}"),
            StressProgress::Bar(bar) => bar.println(line),
        }
    }

    /// Shows the state of the run until `stop`.
    pub(super) async fn show(
        &self,
        live: Arc<LiveState>,
        from: Instant,
        load_end: Instant,
        stop: Stop,
    ) {
        let period = match self {
            StressProgress::Quiet => return,
            StressProgress::Lines => LINE_INTERVAL,
            StressProgress::Bar(_) => REDRAW,
        };
        while stop.unless_stopped(sleep(period)).await.is_some() {
            let now = Instant::now();
            let leader = match live.leader.load(Ordering::Relaxed) {
                0 => "no leader".to_owned(),
                id => format!("{id} leads"),
            };
            let mut faults = live.current_faults();
            if faults.is_empty() {
                faults.push_str("quiet");
            }
            let text = format!(
                "{}, {} ok, {} unknown, {leader}: {faults}",
                time_remaining_text(load_end.saturating_duration_since(now)),
                live.ok.load(Ordering::Relaxed),
                live.unknown.load(Ordering::Relaxed),
            );
            let draw = move |progress: &StressProgress| {
                if let StressProgress::Bar(bar) = progress {
                    bar.set_position(now.saturating_duration_since(from).as_secs());
                }
                progress.phase(&text);
            };
            self.in_background(draw).await;
        }
    }

    /// Removes the bar at the end of the run.
    pub(super) fn finish(&self) {
        if let StressProgress::Bar(bar) = self {
            bar.finish_and_clear();
        }
    }
}
