//! Flushes the file system of the replicas' data, and measures its fsync latency for
//! `environment.json`.

use std::fs::{self, File, OpenOptions};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::time::{Duration, Instant};
use std::{process, thread};

use rustix::fs::{FallocateFlags, fallocate, fdatasync, syncfs};
use serde::{Deserialize, Serialize};

use super::environment::SyncTimes;
use super::error::ResultsError;

/// Bytes that are written before each measured fdatasync: one block of the common file systems.
const BLOCK_BYTES: usize = 4096;

/// The name of the file that is synced; the process ID follows it. A killed process leaves the file
/// behind.
pub const PROBE_FILE: &str = ".fdatasync-probe-";

/// The number of blocks that are synced, so that two of them are above the 99th percentile.
const MAX_SAMPLES: u64 = 200;

/// The time after which a measurement stops sampling, which only a slow disk reaches.
const MAX_SAMPLING_TIME: Duration = Duration::from_secs(1);

/// The probe watches for stalls during a twentieth of the job's length, so that short jobs stay
/// short.
const WATCH_DIVISOR: u32 = 20;

/// The longest time that the probe watches for stalls.
const MAX_STALL_WATCH: Duration = Duration::from_millis(1_500);

/// The most syncs that the probe times while it watches for stalls. Only a file system in memory
/// reaches this number.
const MAX_WATCHED_SYNCS: u64 = 100_000;

/// A sync has stalled if it takes at least this long, and at least [`STALL_FACTOR`] times the
/// median.
const SHORTEST_STALL: Duration = Duration::from_millis(5);
const STALL_FACTOR: u32 = 10;

/// The longest wait for a flush. If other programs keep writing, a flush can take much longer.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(20);

/// Writes out what other programs, such as a build, have left in the cache of the file system of
/// `directory`. The kernel would otherwise do it during the first runs, and their syncs would wait.
pub(super) fn flush(directory: &Path) {
    let directory = directory.to_owned();
    let (sender, receiver) = mpsc::sync_channel(1);
    let flushing = move || sender.send(File::open(directory).map(syncfs));
    // The runs can do without a flush, and the probe reports a directory that cannot be used.
    if thread::Builder::new().spawn(flushing).is_ok() {
        let _ = receiver.recv_timeout(FLUSH_TIMEOUT);
    }
}

/// The stalls in a loop that only writes and syncs: syncs that took at least 5 ms, and ten times
/// the median.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct SyncStalls {
    seconds: f64,
    count: u64,
    median_us: Option<f64>,
}

impl SyncStalls {
    /// Finds the stalls among sorted times. There must be at least one time.
    fn from_sorted(sorted: &[Duration]) -> SyncStalls {
        let shortest = SHORTEST_STALL.max(sorted[sorted.len() / 2] * STALL_FACTOR);
        let stalls = &sorted[sorted.partition_point(|time| *time < shortest)..];
        SyncStalls {
            seconds: sorted.iter().sum::<Duration>().as_secs_f64(),
            count: stalls.len() as u64,
            median_us: stalls
                .get(stalls.len() / 2)
                .map(|time| time.as_micros() as f64),
        }
    }

    /// How long the loop ran.
    pub fn seconds(&self) -> f64 {
        self.seconds
    }

    /// The number of stalls.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// The median time of a stall in microseconds; none without stalls.
    pub fn median_us(&self) -> Option<f64> {
        self.median_us
    }
}

/// Measured syncs of a preallocated file.
pub(super) struct SyncMeasurements {
    /// The syncs of blocks that had no data before.
    pub(super) new_blocks: SyncTimes,
    /// The syncs that overwrote the same blocks.
    pub(super) old_blocks: SyncTimes,
    /// The stalls among the syncs of `old_blocks`.
    pub(super) stalls: SyncStalls,
}

impl SyncMeasurements {
    /// Measures the disk under `directory`, before a job that takes `job_length`.
    pub(super) fn measure(
        directory: &Path,
        job_length: Duration,
    ) -> Result<SyncMeasurements, ResultsError> {
        let probe = ProbeFile::create(directory)?;
        let io_error = |error| ResultsError::io("measure fdatasync in", directory)(error);
        probe.allocate().map_err(io_error)?;
        let mut new_blocks = probe
            .sync_blocks(MAX_SAMPLES, 1, Duration::ZERO)
            .map_err(io_error)?;
        let written = new_blocks.len() as u64;
        let watch = (job_length / WATCH_DIVISOR).min(MAX_STALL_WATCH);
        let mut old_blocks = probe.sync_blocks(written, 2, watch).map_err(io_error)?;
        new_blocks.sort_unstable();
        old_blocks.sort_unstable();
        Ok(SyncMeasurements {
            new_blocks: SyncTimes::from_sorted(&new_blocks),
            old_blocks: SyncTimes::from_sorted(&old_blocks),
            stalls: SyncStalls::from_sorted(&old_blocks),
        })
    }
}

impl SyncTimes {
    /// Returns the percentiles of sorted times by nearest rank. There must be at least one time.
    fn from_sorted(times: &[Duration]) -> SyncTimes {
        let percentile_us = |per_cent: usize| {
            let rank = (times.len() * per_cent).div_ceil(100).max(1);
            // Rounded to a tenth of a microsecond, which is all that a clock can resolve.
            (times[rank - 1].as_secs_f64() * 1e7).round() / 10.0
        };
        SyncTimes {
            samples: times.len() as u64,
            p50_us: percentile_us(50),
            p90_us: percentile_us(90),
            p99_us: percentile_us(99),
            max_us: percentile_us(100),
        }
    }
}

/// A file that is removed when the measurement ends.
struct ProbeFile {
    path: PathBuf,
    file: File,
}

impl ProbeFile {
    fn create(directory: &Path) -> Result<Self, ResultsError> {
        let path = directory.join(format!("{PROBE_FILE}{}", process::id()));
        let file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .open(&path)
            .map_err(ResultsError::io("make", &path))?;
        Ok(ProbeFile { path, file })
    }

    fn allocate(&self) -> std::io::Result<()> {
        let bytes = MAX_SAMPLES * BLOCK_BYTES as u64;
        if fallocate(&self.file, FallocateFlags::empty(), 0, bytes).is_err() {
            // This file system has no fallocate.
            let zeros = vec![0; BLOCK_BYTES * usize::try_from(MAX_SAMPLES).unwrap_or(0)];
            self.file.write_all_at(&zeros, 0)?;
        }
        self.file.sync_all()
    }

    /// Writes and syncs the first `blocks` blocks in turn, and returns the time of each sync.
    /// Repeats them until `watch` has passed. `byte` fills the blocks, and must not be zero,
    /// because a disk may skip a block of zeros.
    fn sync_blocks(
        &self,
        blocks: u64,
        byte: u8,
        watch: Duration,
    ) -> std::io::Result<Vec<Duration>> {
        let began = Instant::now();
        let mut times = Vec::new();
        for index in 0..MAX_WATCHED_SYNCS {
            let block = index % blocks;
            let sync_began = Instant::now();
            self.file
                .write_all_at(&[byte; BLOCK_BYTES], block * BLOCK_BYTES as u64)?;
            fdatasync(&self.file)?;
            times.push(sync_began.elapsed());
            let limit = if index + 1 < blocks {
                MAX_SAMPLING_TIME.max(watch)
            } else {
                watch
            };
            if began.elapsed() >= limit {
                break;
            }
        }
        Ok(times)
    }
}

impl Drop for ProbeFile {
    fn drop(&mut self) {
        // Ignore a failure to remove the file, which is small and harmless.
        let _ = fs::remove_file(&self.path);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stall_is_long_and_much_longer_than_the_median() {
        let find_stalls = |median_us, slow_us| {
            let times = [
                vec![Duration::from_micros(median_us); 900],
                vec![Duration::from_micros(slow_us); 10],
            ];
            SyncStalls::from_sorted(&times.concat())
        };
        let stalls = find_stalls(1_000, 10_000);
        assert_eq!((stalls.count(), stalls.median_us()), (10, Some(10_000.0)));
        assert!((stalls.seconds() - 1.0).abs() < 1e-9, "{stalls:?}");
        assert_eq!(find_stalls(100, 4_000).count(), 0);
        assert_eq!(find_stalls(8_000, 16_000).median_us(), None);
    }

    #[test]
    fn a_longer_job_watches_the_disk_for_longer() {
        let directory = tempfile::tempdir().unwrap();
        let began = Instant::now();
        let syncs = SyncMeasurements::measure(directory.path(), Duration::from_secs(4)).unwrap();
        let hit_sample_limit = syncs.old_blocks.samples == MAX_WATCHED_SYNCS;
        assert!(hit_sample_limit || began.elapsed() >= Duration::from_millis(200));
    }
}
