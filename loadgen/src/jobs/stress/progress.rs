//! Shows the progress of a run on stderr: a bar in a terminal, a few lines elsewhere.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use indicatif::ProgressBar;
use telegraft_cluster::say;
use telegraft_generator::engine::Stop;
use tokio::time::{Instant, sleep};

use super::live::LiveState;
use crate::jobs::progress::bar_style;

/// How often the bar is redrawn.
const REDRAW: Duration = Duration::from_millis(250);

/// How the progress is shown.
pub(super) enum StressProgress {
    Nowhere,
    Lines,
    Bar(ProgressBar),
}

impl StressProgress {
    pub(super) fn new(quiet: bool, duration: Duration) -> Self {
        let bar = ProgressBar::new(duration.as_secs().max(1));
        if quiet {
            StressProgress::Nowhere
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
            StressProgress::Nowhere => {}
            StressProgress::Lines => say!("{what}"),
            StressProgress::Bar(bar) => bar.set_message(what.to_owned()),
        }
    }

    /// Prints a line that stays on the screen.
    pub(super) fn note(&self, line: &str) {
        match self {
            StressProgress::Nowhere => {}
            StressProgress::Lines => say!("{line}"),
            StressProgress::Bar(bar) => bar.println(line),
        }
    }

    /// Shows the state of the run until `stop`.
    pub(super) async fn show(
        &self,
        live: Arc<LiveState>,
        from: Instant,
        over: Instant,
        stop: Stop,
    ) {
        let StressProgress::Bar(bar) = self else {
            return;
        };
        while !stop.is_stopped() {
            let now = Instant::now();
            let left = over.saturating_duration_since(now).as_secs();
            let leader = match live.leader.load(Ordering::Relaxed) {
                0 => "no leader".to_owned(),
                id => format!("{id} leads"),
            };
            let faults = match live.current_faults() {
                none if none.is_empty() => "quiet".to_owned(),
                faults => faults,
            };
            bar.set_position(now.saturating_duration_since(from).as_secs());
            bar.set_message(format!(
                "{}:{:02} to go, {} ok, {} unknown, {leader}: {faults}",
                left / 60,
                left % 60,
                live.ok.load(Ordering::Relaxed),
                live.unknown.load(Ordering::Relaxed),
            ));
            stop.unless_stopped(sleep(REDRAW)).await;
        }
    }

    /// Removes the bar at the end of the run.
    pub(super) fn finish(&self) {
        if let StressProgress::Bar(bar) = self {
            bar.finish_and_clear();
        }
    }
}
