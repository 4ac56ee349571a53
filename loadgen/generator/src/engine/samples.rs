//! Writes a row for each measured operation: `--samples`.
//!
//! The threads of the load pass batches to a writer thread. ⚠ They never wait for the writer. If
//! its queue is full, a batch is lost, and the file keeps its `.partial` suffix.

use std::fmt::NumBuffer;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;

use telegraft_formats::workload::Kind;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use super::client::Ending;
use super::recorder::Times;

/// The samples in a batch, and the most batches that wait for the disk. Together they take less
/// than 40 MB.
const BATCH_LEN: usize = 2_048;
const MAX_BATCHES: usize = 256;
/// How long the disk may take for the waiting batches after the load.
const FINISH_LIMIT: Duration = Duration::from_secs(60);

/// A measured operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub(super) kind: Kind,
    /// The index of the endpoint that got the last attempt, if that is known.
    pub(super) endpoint: Option<usize>,
    /// None if the operation is unfinished.
    pub(super) outcome: Option<Ending>,
    pub(super) times: Times,
}

/// Gathers the samples of one thread. The last batch is flushed on drop.
#[derive(Clone, Debug)]
pub(super) struct Sampler {
    batch: Vec<Sample>,
    batches: SyncSender<Vec<Sample>>,
}

impl Sampler {
    pub(super) fn push(&mut self, sample: Sample) {
        self.batch.push(sample);
        if self.batch.len() == BATCH_LEN {
            self.flush();
        }
    }

    fn flush(&mut self) {
        let batch = std::mem::replace(&mut self.batch, Vec::with_capacity(BATCH_LEN));
        // `SampleFile::finish` notices a lost batch by the number of rows.
        let _ = self.batches.try_send(batch);
    }
}

impl Drop for Sampler {
    fn drop(&mut self) {
        self.flush();
    }
}

/// Why a run lacks its file of samples.
#[derive(Debug, thiserror::Error)]
pub enum SamplesError {
    /// The file cannot be written.
    #[error("the samples are lost: cannot write {}: {}", .0.display(), .1)]
    Io(PathBuf, io::Error),
    /// The file lacks the given number of rows.
    #[error("the disk was too slow for the samples: {} lacks {} rows", .0.display(), .1)]
    Incomplete(PathBuf, u64),
}

/// A file of samples. Its name ends with `.partial` until it has all rows.
#[derive(Debug)]
pub struct SampleFile {
    partial_path: PathBuf,
    rows: oneshot::Receiver<io::Result<u64>>,
}

impl SampleFile {
    /// Starts the thread that writes `path`. Due times count from `from`, and the first endpoint is
    /// the replica `first_replica`.
    pub(super) fn begin(
        path: &Path,
        from: Instant,
        first_replica: usize,
    ) -> io::Result<(SampleFile, Sampler)> {
        let (batches, batch_receiver) = sync_channel(MAX_BATCHES);
        let (result_sender, rows) = oneshot::channel();
        let partial_path = path.with_extension("csv.partial");
        let writer_path = partial_path.clone();
        let builder = std::thread::Builder::new().name("samples".to_owned());
        builder.spawn(move || {
            let result = write(&writer_path, &batch_receiver, from, first_replica);
            if result.is_err() {
                // The disk may be full, and the replicas and the other results need the space.
                let _ = fs::remove_file(&writer_path);
            }
            result_sender.send(result)
        })?;
        let batch = Vec::new();
        Ok((
            SampleFile { partial_path, rows },
            Sampler { batch, batches },
        ))
    }

    /// Waits for the last rows of a load that has ended with `measured` operations, and removes the
    /// `.partial` suffix.
    ///
    /// # Errors
    /// The file is not complete.
    pub async fn finish(self, measured: u64) -> Result<(), SamplesError> {
        let SampleFile { partial_path, rows } = self;
        let io_error = |error| SamplesError::Io(partial_path.clone(), error);
        let rows = timeout(FINISH_LIMIT, rows).await;
        let rows = rows.map_err(|elapsed| io_error(elapsed.into()))?;
        let written = rows.expect("the writer answers").map_err(io_error)?;
        match measured - written {
            0 => fs::rename(&partial_path, partial_path.with_extension("")).map_err(io_error),
            missing => Err(SamplesError::Incomplete(partial_path, missing)),
        }
    }
}

/// Writes batches until all samplers are dropped. Returns the number of rows.
fn write(
    path: &Path,
    batches: &Receiver<Vec<Sample>>,
    from: Instant,
    first_replica: usize,
) -> io::Result<u64> {
    if let Some(directory) = path.parent() {
        fs::create_dir_all(directory)?;
    }
    let mut file = File::create(path)?;
    file.write_all(b"due_us,op,replica,outcome,response_us,service_us\n")?;
    let mut rows = 0;
    let mut text = String::new();
    for batch in batches {
        text.clear();
        for sample in &batch {
            sample.append_row(&mut text, from, first_replica);
        }
        file.write_all(text.as_bytes())?;
        rows += batch.len() as u64;
    }
    file.sync_all()?;
    Ok(rows)
}

impl Sample {
    /// Appends the sample's CSV row. No field needs quotes.
    fn append_row(&self, text: &mut String, from: Instant, first_replica: usize) {
        let Times { due, taken, done } = self.times;
        let us = |time: Duration| time.as_micros() as i64;
        let mut digits = NumBuffer::new();
        // Subtracting instants saturates, so one of the differences is zero. An operation that
        // waited from the warm-up into the window gets a negative time.
        let due_us = us(due - from) - us(from - due);
        text.push_str(due_us.format_into(&mut digits));
        text.extend([",", self.kind.name(), ","]);
        if let Some(endpoint) = self.endpoint {
            text.push_str((first_replica + endpoint).format_into(&mut NumBuffer::new()));
        }
        text.push_str(match self.outcome {
            Some(Ending::Ok) => ",ok",
            Some(Ending::Failed) => ",failed",
            Some(Ending::Unknown) => ",unknown",
            None => ",unfinished",
        });
        for since in [due, taken] {
            text.push(',');
            if self.outcome.is_some() {
                text.push_str(us(done - since).format_into(&mut digits));
            }
        }
        text.push('\n');
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(due: Instant) -> Sample {
        let [taken, done] = [2, 7].map(|us| due + Duration::from_micros(us));
        Sample {
            kind: Kind::Send,
            endpoint: Some(1),
            outcome: Some(Ending::Ok),
            times: Times { due, taken, done },
        }
    }

    #[tokio::test]
    async fn only_a_complete_file_loses_its_partial_suffix() {
        let directory = tempfile::tempdir().unwrap();
        let start = Instant::now();
        let from = start + Duration::from_micros(5);
        for (measured, name) in [(2, "cpus-0.1.csv"), (3, "cpus-0.1.csv.partial")] {
            let path = directory.path().join(format!("{measured}/cpus-0.1.csv"));
            let (file, mut sampler) = SampleFile::begin(&path, from, 1).unwrap();
            sampler.push(sample(start));
            sampler.push(Sample {
                endpoint: None,
                outcome: None,
                ..sample(from)
            });
            drop(sampler);
            assert_eq!(file.finish(measured).await.is_ok(), measured == 2);
            assert_eq!(
                fs::read_to_string(path.with_file_name(name)).unwrap(),
                "due_us,op,replica,outcome,response_us,service_us\n-5,send,2,ok,7,5\n0,send,,unfinished,,\n"
            );
        }
    }

    #[test]
    fn a_writer_that_hangs_holds_up_no_client_and_takes_bounded_memory() {
        let (batches, batch_receiver) = sync_channel(MAX_BATCHES);
        let mut sampler = Sampler {
            batch: Vec::new(),
            batches,
        };
        let sample = sample(Instant::now());
        for _ in 0..2 * BATCH_LEN * MAX_BATCHES {
            sampler.push(sample);
        }
        drop(sampler);
        let kept: usize = batch_receiver.iter().map(|batch| batch.capacity()).sum();
        assert!(kept * size_of::<Sample>() < 40_000_000, "{kept}");
    }

    #[tokio::test]
    async fn a_full_disk_is_reported_and_the_partial_file_is_removed() {
        let directory = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink("/dev/full", directory.path().join("a.csv.partial")).unwrap();
        let path = directory.path().join("a.csv");
        let (file, _) = SampleFile::begin(&path, Instant::now(), 1).unwrap();
        let error = file.finish(0).await.unwrap_err().to_string();
        assert!(error.contains("No space left"), "{error}");
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 0);
    }
}
