//! Makes the verdict of a run, `verdict/<run_id>.json`.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use telegraft_formats::results::logins::command_without_logins;
use telegraft_formats::results::stress::{FaultKind, Judgement, Situation, StressVerdict, missing};
use telegraft_formats::results::{LogStorage, ResultDir, SCHEMA_VERSION, Word as _};
use telegraft_history::{CheckOptions, timeline_svg};
use telegraft_types::LinkCounts;
use tokio::task::{JoinError, spawn_blocking};

use super::coverage::{unchecked, unchecked_under_faults};
use super::load::StressOutput;
use super::plan::Plan;
use super::{StressError, config};
use crate::check::Reason;

/// The highest number of violations that are listed and drawn.
pub(super) const MAX_DRAWN: usize = 20;

/// The values from which the verdict and the rows are made, apart from the history.
pub(super) struct RunFacts<'a> {
    pub(super) plan: &'a Plan,
    pub(super) run_id: &'a str,
    pub(super) durability: LogStorage,
    /// The host of each replica, if they ran on hosts.
    pub(super) hosts: Vec<String>,
    pub(super) output: &'a StressOutput,
}

impl RunFacts<'_> {
    /// Makes the verdict from these values and the check of the history. Also returns its reasons,
    /// which the verdict stores as text.
    pub(super) fn verdict(
        &self,
        check: telegraft_history::Verdict,
    ) -> (StressVerdict, Vec<Reason>) {
        let output = self.output;
        let wrong_responses = output.live.violations();
        let mut ineffective = Vec::new();
        let mut untested = Vec::new();
        if !output.is_interrupted {
            let job = &self.plan.job;
            ineffective = missing(&output.nemesis.tallies);
            untested = unchecked(&check, job.replicas, job.system.promises());
            if let Some(successes) = output.nemesis.under_faults {
                untested.extend(unchecked_under_faults(successes));
            }
        }
        let is_violated = !check.is_consistent() || !wrong_responses.is_empty();
        let has_failed = !output.recovery.failures.is_empty() || !output.nemesis.crashes.is_empty();
        let is_incomplete = !ineffective.is_empty() || !untested.is_empty();
        let judgement = Judgement::of(
            is_violated,
            output.is_interrupted,
            has_failed,
            is_incomplete,
        );
        let violations = check.violations.iter().map(Reason::from);
        let ineffective = ineffective
            .iter()
            .map(|kind| no_effect_reason(*kind, output));
        let reasons: Vec<Reason> = violations
            .take(MAX_DRAWN)
            .chain(wrong_responses.examples().iter().cloned())
            .chain(output.nemesis.crashes.iter().cloned().map(Reason::from))
            .chain(output.recovery.failures.iter().cloned())
            .chain(ineffective.chain(untested).map(Reason::from))
            .collect();
        let texts = |reasons: &[Reason]| reasons.iter().map(Reason::to_string).collect();
        let verdict = StressVerdict {
            schema_version: SCHEMA_VERSION,
            run_id: self.run_id.to_owned(),
            judgement,
            reasons: texts(&reasons),
            command: self.plan.command(),
            seed: self.plan.seed,
            replicas: self.plan.job.replicas,
            clients: self.plan.job.clients,
            rooms: self.plan.job.rooms,
            duration_s: output.window.length().as_secs_f64(),
            links: config::links(self.plan).to_owned(),
            cuts_counted: output.cuts_counted,
            durability: self.durability.name().to_owned(),
            faults: output.nemesis.tallies.clone(),
            course: Situation::ALL
                .map(|situation| {
                    let is_tested = output.nemesis.tested.get(&situation) == Some(&true);
                    (situation, is_tested)
                })
                .into(),
            skipped: self.plan.skipped.clone(),
            passed_over: output.nemesis.notes.clone(),
            link_totals: output.links.into(),
            heal_ms: output.recovery.time.map(|time| time.as_secs_f64() * 1e3),
            deaths: output.nemesis.crashes.clone(),
            failures: texts(&output.recovery.failures),
            wrong_answers: wrong_responses.count(),
            wrong_examples: texts(wrong_responses.examples()),
            retries: output.live.retries.load(Ordering::Relaxed),
            refused_below_window: output.live.rejected_below_window.load(Ordering::Relaxed),
            refused_as_dropped: output.live.reads_of_dropped.load(Ordering::Relaxed),
            checkpoints_received: output.live.checkpoints_received(),
            delivered: output.live.delivered.load(Ordering::Relaxed),
            check,
        };
        (verdict, reasons)
    }
}

fn no_effect_reason(kind: FaultKind, output: &StressOutput) -> String {
    if !output.cuts_counted && kind == FaultKind::Partition {
        format!(
            "{kind} was requested, but its effect is not verified: dropped packets were not counted"
        )
    } else if kind.is_of_links() && output.cuts_counted && output.links == LinkCounts::default() {
        format!(
            "{kind} was requested, but no traffic passed the links: the replicas must reach each \
             other at the peer addresses that they are given"
        )
    } else {
        format!("{kind} was requested, but none of its faults had an effect")
    }
}

/// A flag that becomes true when this is dropped.
#[derive(Default)]
struct SetOnDrop(Arc<AtomicBool>);

impl Drop for SetOnDrop {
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
    let checked = run_cancellable(move |stop| {
        let options = CheckOptions {
            stop: Some(stop),
            ..CheckOptions::default()
        };
        telegraft_history::check_file(&path, &options)
    });
    Ok(checked.await.map_err(StressError::CheckPanicked)??)
}

/// Runs `work` on its own thread, and sets its flag when the future is dropped. Without that, the
/// thread would go on and delay the end of the process.
async fn run_cancellable<T: Send + 'static>(
    work: impl FnOnce(&AtomicBool) -> T + Send + 'static,
) -> Result<T, JoinError> {
    let dropped = SetOnDrop::default();
    let stop = Arc::clone(&dropped.0);
    spawn_blocking(move || work(&stop)).await
}

/// Writes the verdict, and a drawing of each violation.
///
/// # Errors
/// When a file cannot be written.
pub(super) fn write(results: &ResultDir, verdict: &StressVerdict) -> Result<(), StressError> {
    let stored = StressVerdict {
        command: command_without_logins(&verdict.command),
        ..verdict.clone()
    };
    results.write_json(&format!("verdict/{}.json", verdict.run_id), &stored)?;
    let violations = verdict.check.violations.iter().take(MAX_DRAWN);
    for (number, violation) in (1..).zip(violations) {
        let name = format!("verdict/{}.{number}.svg", verdict.run_id);
        results.write(&name, timeline_svg(violation).as_bytes())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use super::*;

    /// Only a failing test waits this long.
    const TIMEOUT: Duration = Duration::from_secs(30);

    #[tokio::test]
    async fn dropping_the_future_stops_the_check() {
        let (start_sender, start_receiver) = mpsc::channel();
        let (stop_sender, stop_receiver) = mpsc::channel();
        let work = run_cancellable(move |stop| {
            start_sender.send(()).expect("the test waits for it");
            while !stop.load(Ordering::Relaxed) {
                std::thread::yield_now();
            }
            stop_sender.send(()).expect("the test waits for it");
        });
        tokio::select! {
            biased;
            _ = work => panic!("the work was not told to stop"),
            () = async { start_receiver.recv_timeout(TIMEOUT).expect("it begins") } => {}
        }
        stop_receiver.recv_timeout(TIMEOUT).expect("it stops");
    }

    #[test]
    fn the_worst_judgement_takes_precedence() {
        // The arguments are: violated, interrupted, failed, incomplete.
        let judge = Judgement::of;
        assert_eq!(judge(false, false, false, false), Judgement::Consistent);
        assert_eq!(judge(false, false, false, true), Judgement::Inconclusive);
        assert_eq!(judge(false, false, true, true), Judgement::Failed);
        assert_eq!(judge(false, true, true, true), Judgement::Interrupted);
        assert_eq!(judge(true, true, true, true), Judgement::Violated);
    }
}
