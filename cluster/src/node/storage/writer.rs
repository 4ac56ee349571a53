//! The log writer. It blocks in fdatasync, so it has a thread of its own.

use std::time::Duration;

use tokio::sync::mpsc;

use crate::env::{BlockingActor, BoxFuture};
use crate::log::{Ballast, Beginning, DirectoryLock, Log, LogError};
use crate::node::mailboxes::consensus::Input;
use crate::node::mailboxes::writer::Queued;
use crate::node::shared::context::Context;
use crate::raft::{Append, Completion};
use crate::time::Time;

/// The log writer.
#[derive(Debug)]
pub(crate) struct LogWriter {
    pub(crate) log: Log,
    pub(crate) ballast: Ballast,
    /// The segment in which the writer last measured the disk's space.
    pub(crate) measured_in: Option<u64>,
    /// The writer adds no further append to a batch that has this many entries.
    pub(crate) batch: usize,
    pub(crate) queue: mpsc::Receiver<Queued>,
    pub(crate) context: Context,
    /// Keeps the data directory locked as long as the log may be written.
    pub(crate) _lock: DirectoryLock,
}

/// The appends that one write and one sync make durable.
#[derive(Default)]
struct Gathered {
    appends: Vec<Append>,
    beginning: Option<Beginning>,
    /// When the consensus actor queued each append.
    times: Vec<Time>,
}

impl LogWriter {
    /// Takes `first` and the appends that are waiting behind it, until it has a batch.
    fn gather(&mut self, first: Queued) -> Gathered {
        let mut gathered = Gathered::default();
        let mut entries = 0;
        let mut next = Some(first);
        while let Some(Queued {
            append,
            beginning,
            at,
        }) = next
        {
            gathered.beginning = beginning.or(gathered.beginning);
            if let Some(append) = append {
                entries += append.entries.len();
                gathered.appends.push(append);
                gathered.times.push(at);
            }
            next = (entries < self.batch)
                .then(|| self.queue.try_recv().ok())
                .flatten();
        }
        gathered
    }

    /// Writes and syncs a group of appends.
    fn write(&mut self, gathered: Gathered) -> Result<Completion, LogError> {
        if let Some(beginning) = gathered.beginning {
            self.log.begin_with(beginning);
        }
        let before = self.log.written();
        let started = self.context.now();
        if let Some(observer) = &self.context.env.observer {
            observer.writing(&gathered.appends);
        }
        self.context.shared.health.set_writing_since(Some(started));
        let completion = self.log.append(gathered.appends)?;
        self.context.shared.health.set_writing_since(None);
        if let Some(observer) = &self.context.env.observer {
            observer.durable(&completion);
        }
        let done = self.context.now();
        let metrics = &self.context.metrics;
        metrics.log_synced(done.since(started), before, self.log.written());
        for at in gathered.times {
            metrics.log_write.observe(done.since(at).as_secs_f64());
        }
        // ⚠ The leader must know the space before the completion lets it take further writes.
        let segment = self.log.current_segment();
        if self.measured_in.replace(segment) != Some(segment) {
            self.context
                .shared
                .set_free_space(self.ballast.measure_free_space());
        }
        let full = self.log.out_of_space();
        let was_full = self.context.shared.health.swap_is_full(full);
        match (was_full, full) {
            (false, true) => {
                metrics.lasting.disk_fulls.inc();
                tracing::warn!("the log's disk is full: entries wait for room");
            }
            (true, false) => tracing::warn!("the log's disk has room again"),
            _ => {}
        }
        Ok(completion)
    }

    fn give_up(&self, error: &LogError) {
        self.context.fatal.raise(match error {
            LogError::LaterEntry { .. } => error.to_string(),
            _ => format!("the log cannot be written any more: {error}"),
        });
    }
}

/// Stops the node when the log writer panics: without the writer nothing would become durable.
impl Drop for LogWriter {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.context
                .fatal
                .raise("the log writer has panicked".to_owned());
        }
    }
}

impl BlockingActor for LogWriter {
    fn run(mut self: Box<Self>) {
        while let Some(first) = self.queue.blocking_recv() {
            let gathered = self.gather(first);
            let completed = match self.write(gathered) {
                Ok(completion) => Input::Completed(completion),
                Err(error) => return self.give_up(&error),
            };
            let lane = &self.context.lanes.completions;
            if lane.blocking_send(completed).is_err() {
                return;
            }
        }
    }

    fn run_stepped(
        mut self: Box<Self>,
        mut latency: Box<dyn FnMut() -> Duration + Send>,
    ) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            while let Some(first) = self.queue.recv().await {
                // Appends that arrive during this write wait for the next one.
                let gathered = self.gather(first);
                tokio::time::sleep(latency()).await;
                let completed = match self.write(gathered) {
                    Ok(completion) => Input::Completed(completion),
                    Err(error) => return self.give_up(&error),
                };
                let lane = &self.context.lanes.completions;
                if lane.send(completed).await.is_err() {
                    return;
                }
            }
        })
    }
}
