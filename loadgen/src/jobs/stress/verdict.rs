//! Makes the verdict of a run, `verdict/<run_id>.json`.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use telegraft_cluster::local::LinkCounts;
use telegraft_formats::results::stress::{FaultKind, Judgement, Situation, StressVerdict, missing};
use telegraft_formats::results::{LogStorage, ResultDir, SCHEMA_VERSION, Word as _};
use telegraft_history::{CheckOptions, timeline_svg};
use tokio::task::{JoinError, spawn_blocking};

use super::checked::{unchecked, unchecked_under_faults};
use super::load::StressOutput;
use super::plan::Plan;
use super::{StressError, config};

/// The highest number of violations that are listed and drawn.
pub(super) const MAX_DRAWN: usize = 20;

/// The values from which the verdict and the rows are made, apart from the history.
pub(super) struct Facts<'a> {
    pub(super) plan: &'a Plan,
    pub(super) run_id: &'a str,
    pub(super) durability: LogStorage,
    /// The host of each replica, if they ran on hosts.
    pub(super) hosts: Vec<String>,
    pub(super) loaded: &'a StressOutput,
}

impl Facts<'_> {
    /// Makes the verdict from these values and the check of the history.
    pub(super) fn verdict(&self, check: telegraft_history::Verdict) -> StressVerdict {
        let loaded = self.loaded;
        let wrong = loaded.live.wrong();
        let (mut never, mut untested) = (Vec::new(), Vec::new());
        if !loaded.is_interrupted {
            let (job, under_faults) = (&self.plan.job, loaded.state.under_faults);
            never = missing(&loaded.state.tallies);
            untested = unchecked(&check, job.replicas, job.system.promises());
            untested.extend(under_faults.into_iter().flat_map(unchecked_under_faults));
        }
        let judgement = Judgement::of(
            !check.is_consistent() || !wrong.is_empty(),
            loaded.is_interrupted,
            !loaded.failures.is_empty() || !loaded.state.deaths.is_empty(),
            !never.is_empty() || !untested.is_empty(),
        );
        let violations = check.violations.iter();
        let violations = violations.map(|found| format!("{}: {}", found.rule, found.text));
        let never = never.iter().map(|kind: &FaultKind| {
            if !loaded.cuts_counted && *kind == FaultKind::Partition {
                format!(
                    "{kind} was requested, but its effect is not verified: dropped packets were not counted"
                )
            } else if kind.is_of_links() && loaded.cuts_counted && loaded.links == LinkCounts::default() {
                format!(
                    "{kind} was requested, but no traffic passed the links: the replicas must reach each \
                     other at the peer addresses that they are given"
                )
            } else {
                format!("{kind} was requested, but none of its faults had an effect")
            }
        });
        let reasons = violations
            .take(MAX_DRAWN)
            .chain(wrong.examples().iter().cloned())
            .chain(loaded.state.deaths.iter().cloned())
            .chain(loaded.failures.iter().cloned())
            .chain(never)
            .chain(untested);
        StressVerdict {
            schema_version: SCHEMA_VERSION,
            run_id: self.run_id.to_owned(),
            judgement,
            reasons: reasons.collect(),
            command: self.plan.command(),
            seed: self.plan.seed,
            replicas: self.plan.job.replicas,
            clients: self.plan.job.clients,
            rooms: self.plan.job.rooms,
            duration_s: loaded.window.length().as_secs_f64(),
            links: config::links(self.plan).to_owned(),
            cuts_counted: loaded.cuts_counted,
            durability: self.durability.name().to_owned(),
            faults: loaded.state.tallies.clone(),
            course: Situation::ALL
                .map(|of| (of, loaded.state.tested.get(&of) == Some(&true)))
                .into(),
            skipped: self.plan.skipped.clone(),
            passed_over: loaded.state.notes.clone(),
            link_totals: loaded.links.into(),
            heal_ms: loaded.heal.map(|heal| heal.as_secs_f64() * 1e3),
            deaths: loaded.state.deaths.clone(),
            failures: loaded.failures.to_vec(),
            wrong_answers: wrong.count(),
            wrong_examples: wrong.examples().to_vec(),
            retries: loaded.live.retries.load(Ordering::Relaxed),
            refused_below_window: loaded.live.below_window.load(Ordering::Relaxed),
            refused_as_dropped: loaded.live.dropped.load(Ordering::Relaxed),
            checkpoints_received: loaded.live.checkpoints_received(),
            delivered: loaded.live.delivered.load(Ordering::Relaxed),
            check,
        }
    }
}

/// A flag that becomes true when this is dropped.
#[derive(Default)]
struct Dropped(Arc<AtomicBool>);

impl Drop for Dropped {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Checks the history in `path`. The check ends early when the future is dropped.
///
/// # Errors
/// When the file cannot be read.
pub(super) async fn check(path: &Path) -> Result<telegraft_history::Verdict, StressError> {
    let path = path.to_owned();
    let checked = blocking(move |stop| {
        let options = CheckOptions {
            stop: Some(stop),
            ..CheckOptions::default()
        };
        telegraft_history::check_file(&path, &options)
    });
    Ok(checked.await.map_err(StressError::CheckPanicked)??)
}

/// Runs `work` on its own thread, and sets its flag when the future is dropped. Without that, the thread
/// would go on and delay the end of the process.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce(&AtomicBool) -> T + Send + 'static,
) -> Result<T, JoinError> {
    let dropped = Dropped::default();
    let stop = Arc::clone(&dropped.0);
    spawn_blocking(move || work(&stop)).await
}

/// Writes the verdict, and a drawing of each violation.
///
/// # Errors
/// When a file cannot be written.
pub(super) fn write(results: &ResultDir, verdict: &StressVerdict) -> Result<(), StressError> {
    results.write_json(&format!("verdict/{}.json", verdict.run_id), verdict)?;
    let violations = verdict.check.violations.iter().take(MAX_DRAWN);
    for (nth, violation) in (1..).zip(violations) {
        let name = format!("verdict/{}.{nth}.svg", verdict.run_id);
        results.write(&name, timeline_svg(violation).as_bytes())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use super::*;

    /// How long a test waits before it fails. What it waits for takes a moment.
    const TIMEOUT: Duration = Duration::from_secs(30);

    #[tokio::test]
    async fn dropping_the_future_stops_the_check() {
        let (begun, begins) = mpsc::channel();
        let (stopped, stops) = mpsc::channel();
        let work = blocking(move |stop| {
            begun.send(()).expect("the test waits for it");
            while !stop.load(Ordering::Relaxed) {
                std::thread::yield_now();
            }
            stopped.send(()).expect("the test waits for it");
        });
        tokio::select! {
            biased;
            _ = work => panic!("the work was not told to stop"),
            () = async { begins.recv_timeout(TIMEOUT).expect("it begins") } => {}
        }
        stops.recv_timeout(TIMEOUT).expect("it stops");
    }

    #[test]
    fn the_worst_judgement_counts() {
        let of = Judgement::of;
        assert_eq!(of(false, false, false, false), Judgement::Consistent);
        assert_eq!(of(false, false, false, true), Judgement::Inconclusive);
        assert_eq!(of(false, false, true, true), Judgement::Failed);
        assert_eq!(of(false, true, true, true), Judgement::Interrupted);
        assert_eq!(of(true, true, true, true), Judgement::Violated);
    }
}
