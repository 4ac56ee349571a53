//! Merges the per-second measurements of all threads, and writes their histograms during the run,
//! so that memory does not grow with the number of operations.

use std::collections::BTreeMap;
use std::time::Duration;

use telegraft_formats::results::{
    HlogWriter, IntervalRow, Operation, ResultsError, SCHEMA_VERSION, SERVICE_SUFFIX,
};
use telegraft_formats::workload::Kind;
use tokio::sync::mpsc;

use crate::engine::recorder::{ByKind, Counts, Second, Window, add};

/// The measurements of all threads.
#[derive(Debug, Default)]
pub struct Collected {
    /// The counts of each kind over the whole window.
    pub total: Box<ByKind>,
    /// One row for each kind and second.
    pub rows: Vec<IntervalRow>,
    /// The median response time over all kinds in each second, in microseconds.
    pub p50_us: Vec<u64>,
}

/// The totals of one second, for the progress display and for pilot runs.
#[derive(Debug)]
pub struct Tick {
    /// The number of the second in the window, from 0.
    pub second: usize,
    /// The counts over all kinds.
    pub counts: Counts,
    /// Operations that were due and waited for a connection at the end of this second.
    pub queued: u64,
}

/// Adds up each second of several senders, which are threads or generators.
#[derive(Debug)]
struct SecondMerger {
    senders: usize,
    /// The seconds that only some senders have finished, by number. The slowest sender's lag bounds
    /// their count.
    seconds: BTreeMap<usize, PartialSecond>,
}

#[derive(Debug)]
struct PartialSecond {
    /// The number of senders that `sum` includes.
    senders: usize,
    sum: Second,
}

impl SecondMerger {
    fn new(senders: usize) -> Self {
        let seconds = BTreeMap::new();
        SecondMerger { senders, seconds }
    }

    /// Returns the next second that all senders have finished. Once the channel is closed, returns
    /// the incomplete seconds too, because senders that ended early have not sent every second.
    async fn next(&mut self, input: &mut mpsc::Receiver<Second>) -> Option<Second> {
        while let Some(mut second) = input.recv().await {
            let mut senders = 1;
            if let Some(partial) = self.seconds.remove(&second.second) {
                senders += partial.senders;
                add(&mut second.counts, &partial.sum.counts);
                second.queued += partial.sum.queued;
            }
            if senders == self.senders {
                return Some(second);
            }
            self.seconds.insert(
                second.second,
                PartialSecond {
                    senders,
                    sum: second,
                },
            );
        }
        self.seconds.pop_first().map(|(_, partial)| partial.sum)
    }
}

/// Adds up each second of a generator's `threads`, and passes it on. Returns the sum of all
/// seconds.
pub async fn merge_threads(
    threads: usize,
    mut input: mpsc::Receiver<Second>,
    output: mpsc::Sender<Second>,
) -> Box<ByKind> {
    let mut merger = SecondMerger::new(threads);
    let mut total = Box::<ByKind>::default();
    while let Some(second) = merger.next(&mut input).await {
        add(&mut total, &second.counts);
        // The receiver may have been dropped; ignore the error.
        let _ = output.send(second).await;
    }
    total
}

/// Collects the seconds of a run.
#[derive(Debug)]
pub struct Collector {
    run_id: String,
    kinds: Vec<Kind>,
    window: Window,
    merger: SecondMerger,
    hlog: HlogWriter,
    collected: Collected,
}

impl Collector {
    /// Returns a collector for the run `run_id`. `threads` is the number of threads or generators
    /// that send each second. The collector writes each second's histograms into `hlog`.
    pub fn new(
        run_id: &str,
        kinds: Vec<Kind>,
        threads: usize,
        window: Window,
        hlog: HlogWriter,
    ) -> Self {
        Collector {
            run_id: run_id.to_owned(),
            kinds,
            window,
            merger: SecondMerger::new(threads),
            hlog,
            collected: Collected::default(),
        }
    }

    /// Collects until all threads are done, and passes every second to `on_tick`.
    ///
    /// # Errors
    /// The histograms cannot be written.
    pub async fn run(
        mut self,
        mut seconds: mpsc::Receiver<Second>,
        mut on_tick: impl FnMut(Tick),
    ) -> Result<Collected, ResultsError> {
        while let Some(second) = self.merger.next(&mut seconds).await {
            on_tick(self.emit(second.second, &second.counts, second.queued)?);
        }
        self.hlog.finish()?;
        Ok(self.collected)
    }

    fn emit(&mut self, second: usize, counts: &ByKind, queued: u64) -> Result<Tick, ResultsError> {
        let start = Duration::from_secs(second as u64);
        let length = self.window.length().saturating_sub(start);
        let length = length.min(Duration::from_secs(1));
        let mut all_kinds = Counts::default();
        for kind in &self.kinds {
            let counts = &counts[kind.index()];
            write(&mut self.hlog, *kind, start, length, counts)?;
            let row = self.row(second, *kind, counts, queued);
            self.collected.rows.push(row);
            all_kinds.add(counts);
        }
        let p50_us = all_kinds.response.value_at_quantile(0.5);
        self.collected.p50_us.push(p50_us);
        add(&mut self.collected.total, counts);
        Ok(Tick {
            second,
            counts: all_kinds,
            queued,
        })
    }

    fn row(&self, second: usize, kind: Kind, counts: &Counts, queued: u64) -> IntervalRow {
        let response = &counts.response;
        let service = counts.service();
        let has_successes = !response.is_empty();
        let failures: Vec<String> = counts
            .troubles
            .iter()
            .map(|(error, count)| format!("{error}:{count}"))
            .collect();
        IntervalRow {
            schema_version: SCHEMA_VERSION,
            run_id: self.run_id.clone(),
            second: u32::try_from(second).expect("runs are bounded"),
            op: Operation::Kind(kind).into(),
            ok: counts.ok,
            failed: counts.failed,
            unknown: counts.unknown,
            response_p50_us: has_successes.then(|| response.value_at_quantile(0.5)),
            response_p99_us: has_successes.then(|| response.value_at_quantile(0.99)),
            response_max_us: has_successes.then(|| response.max()),
            failures: failures.join(" "),
            unfinished: counts.unfinished,
            retries: counts.retries,
            service_p50_us: has_successes.then(|| service.value_at_quantile(0.5)),
            service_p99_us: has_successes.then(|| service.value_at_quantile(0.99)),
            queued: Some(queued),
            ok_per_100ms: Some(counts.ok_per_100ms),
        }
    }
}

/// Writes a kind's histograms of response and service times.
///
/// # Errors
/// The file cannot be written.
pub fn write(
    hlog: &mut HlogWriter,
    kind: Kind,
    start: Duration,
    length: Duration,
    counts: &Counts,
) -> Result<(), ResultsError> {
    hlog.write(kind.name(), start, length, &counts.response)?;
    let service = format!("{}{SERVICE_SUFFIX}", kind.name());
    hlog.write(&service, start, length, counts.service())
}
