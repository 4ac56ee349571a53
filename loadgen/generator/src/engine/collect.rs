//! Adds up the seconds of all threads, and writes their histograms during the run. So memory does
//! not grow with the number of operations.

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
    /// The operations of all kinds that succeeded in each second, whenever they were due.
    pub ok: Vec<u64>,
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
    /// Operations that were due and waited for a connection at its end.
    pub queued: u64,
}

/// Collects the seconds of a run.
#[derive(Debug)]
pub struct Collector {
    run_id: String,
    kinds: Vec<Kind>,
    threads: usize,
    window: Window,
    /// Seconds that only some threads have finished, with the number of these threads. There are as many
    /// as the slowest thread is behind.
    pending: BTreeMap<usize, (usize, Box<ByKind>, u64)>,
    hlog: HlogWriter,
    collected: Collected,
}

impl Collector {
    /// Returns a collector for the run `run_id` with `threads` threads. It writes each second's
    /// histograms into `hlog`.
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
            threads,
            window,
            pending: BTreeMap::new(),
            hlog,
            collected: Collected::default(),
        }
    }

    /// Collects until all threads are done, and passes every second to `look`.
    ///
    /// # Errors
    /// The histograms cannot be written.
    pub async fn run(
        mut self,
        mut seconds: mpsc::Receiver<Second>,
        mut look: impl FnMut(Tick),
    ) -> Result<Collected, ResultsError> {
        while let Some(second) = seconds.recv().await {
            let threads = self.threads;
            let pending = self.pending.entry(second.second).or_default();
            pending.0 += 1;
            add(&mut pending.1, &second.counts);
            pending.2 += second.queued;
            if pending.0 == threads
                && let Some((_, counts, queued)) = self.pending.remove(&second.second)
            {
                look(self.emit(second.second, &counts, queued)?);
            }
        }
        // Threads that ended early have not sent every second.
        for (second, (_, counts, queued)) in std::mem::take(&mut self.pending) {
            self.emit(second, &counts, queued)?;
        }
        self.hlog.finish()?;
        Ok(self.collected)
    }

    fn emit(&mut self, second: usize, counts: &ByKind, queued: u64) -> Result<Tick, ResultsError> {
        let start = Duration::from_secs(second as u64);
        let length = self.window.length().saturating_sub(start);
        let length = length.min(Duration::from_secs(1));
        let mut all = Counts::default();
        for kind in &self.kinds {
            let counts = &counts[kind.index()];
            write(&mut self.hlog, *kind, start, length, counts)?;
            let row = self.row(second, *kind, counts, queued);
            self.collected.rows.push(row);
            all.add(counts);
        }
        self.collected.ok.push(all.answered());
        let p50_us = all.response.value_at_quantile(0.5);
        self.collected.p50_us.push(p50_us);
        add(&mut self.collected.total, counts);
        Ok(Tick {
            second,
            counts: all,
            queued,
        })
    }

    fn row(&self, second: usize, kind: Kind, counts: &Counts, queued: u64) -> IntervalRow {
        let (response, service) = (&counts.response, counts.service());
        let some = !response.is_empty();
        let troubles = counts.troubles.iter();
        let failures: Vec<String> = troubles
            .map(|(trouble, count)| format!("{trouble}:{count}"))
            .collect();
        IntervalRow {
            schema_version: SCHEMA_VERSION,
            run_id: self.run_id.clone(),
            second: u32::try_from(second).expect("runs are bounded"),
            op: Operation::Kind(kind).into(),
            ok: counts.ok,
            failed: counts.failed,
            unknown: counts.unknown,
            response_p50_us: some.then(|| response.value_at_quantile(0.5)),
            response_p99_us: some.then(|| response.value_at_quantile(0.99)),
            response_max_us: some.then(|| response.max()),
            failures: failures.join(" "),
            unfinished: counts.unfinished,
            retries: counts.retries,
            service_p50_us: some.then(|| service.value_at_quantile(0.5)),
            service_p99_us: some.then(|| service.value_at_quantile(0.99)),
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
