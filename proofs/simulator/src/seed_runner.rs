//! Runs many seeds on several threads.

use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc;

use crate::judge::Violation;
use crate::plan::Plan;
use crate::rule::Rule;
use crate::run::{Report, run};

/// The options of many runs.
#[derive(Clone, Debug)]
pub struct Options {
    /// The seeds.
    pub seeds: Range<u64>,
    /// The number of nodes in each cluster.
    pub nodes: u64,
    /// The number of threads.
    pub threads: usize,
    /// Whether each seed runs twice, to compare the hashes.
    pub twice: bool,
}

/// Runs one seed. With `twice`, two different traces are a violation.
pub fn run_seed(seed: u64, nodes: u64, twice: bool) -> Report {
    let plan = Plan::draw(seed, nodes);
    let mut report = run(&plan, false);
    if twice && report.violation.is_none() {
        let again = run(&plan, false);
        if again.hash != report.hash {
            report.violation = Some(Violation {
                broken: Rule::OneSeedOneTrace.broken(format!(
                    "two runs of the seed have the hashes {:016x} and {:016x}",
                    report.hash, again.hash
                )),
                at: report.length,
            });
        }
    }
    report
}

/// Runs seeds on several threads and passes each report to `take`, in the order in which the runs
/// end. Seeds start in order. When `take` breaks, no further seeds start, but those that have
/// started still end.
pub fn run_all(options: &Options, take: impl FnMut(Report) -> ControlFlow<()>) {
    run_selected(options, |_| true, take);
}

/// Like [`run_all`], but skips the seeds that `selects` rejects.
pub fn run_selected(
    options: &Options,
    selects: impl Fn(u64) -> bool + Sync,
    mut take: impl FnMut(Report) -> ControlFlow<()>,
) {
    let next = AtomicU64::new(options.seeds.start);
    let (sender, receiver) = mpsc::channel();
    std::thread::scope(|scope| {
        for _ in 0..options.threads.max(1) {
            let sender = sender.clone();
            let (next, selects) = (&next, &selects);
            scope.spawn(move || {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= options.seeds.end {
                        return;
                    }
                    if !selects(seed) {
                        continue;
                    }
                    let report = run_seed(seed, options.nodes, options.twice);
                    if sender.send(report).is_err() {
                        return;
                    }
                }
            });
        }
        drop(sender);
        for report in receiver {
            if take(report).is_break() {
                next.store(options.seeds.end, Ordering::Relaxed);
            }
        }
    });
}
