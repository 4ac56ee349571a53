//! Decides whether other programs disturbed a run by writing to its disk.
//!
//! ⚠ A slow disk alone is a condition of the experiment, and writes cannot disturb a run that hardly
//! waits for the disk. Only both together are a cause. The time of a flush does not show the harm:
//! a write may spend most of its time in the disk's queue, before its flush begins.

use telegraft_formats::results::cause::Cause;
use telegraft_formats::results::{ArrivalModel, LogStorage, Measurement, RunLine};

use crate::input::op::SEND;
use crate::input::run::Run;
use crate::input::system::has_system_file;
use crate::lists::distinct;

/// Other programs must have written at least this fast, and this share of the disk's bytes.
const MIN_BYTES_PER_S: f64 = 10e6;
const MIN_SHARE_OF_BYTES: f64 = 0.5;
/// They must also have written this much for each flush. A journal writes only a few blocks.
const MIN_BYTES_PER_FLUSH: f64 = 128.0 * 1024.0;
/// The run must have waited for the disk for this share of the measured time.
const MIN_SHARE_OF_TIME: f64 = 0.1;
/// A log write includes `--sync-time` and the lateness of its timer. So it shows a wait for the disk
/// only if it took this many times as long.
const MIN_FACTOR_OVER_SYNC_TIME: f64 = 1.5;
/// A user's program is taken to fsync from this many flushes for each write on.
const MIN_FLUSHES_PER_WRITE: f64 = 0.5;

/// The stage in `stages.csv` of one write to the log with its fdatasync.
const LOG_SYNC: &str = "log_sync";

/// Sets `busy_disk` in the runs of one directory.
pub(in crate::input) fn assign(runs: &mut [Run]) {
    // Another program's flushes spoil the fsync check, so any run of the same system may show it.
    let lines = runs.iter().map(Run::line);
    let fsyncing = lines.filter(|line| line.flushes_per_write >= Some(MIN_FLUSHES_PER_WRITE));
    let known_to_fsync = distinct(fsyncing.map(|line| line.system.clone()));
    for run in runs {
        let line = run.line();
        let fsyncs = if has_system_file(line) {
            known_to_fsync.contains(&line.system)
        } else {
            line.durability == LogStorage::Fsync
        };
        if fsyncs && waited_for_disk(run) {
            run.busy_disk = heavy_writes_per_s(line).map(Cause::BusyDisk);
        }
    }
}

/// Returns the bytes per second that other programs wrote, if these were many.
fn heavy_writes_per_s(line: &RunLine) -> Option<f64> {
    let measured = |column| line.measures.value(column);
    let bytes = measured(Measurement::DiskOthersBytes)?;
    let bytes_per_s = bytes / line.duration_s;
    let is_heavy = bytes_per_s >= MIN_BYTES_PER_S
        && bytes >= MIN_SHARE_OF_BYTES * measured(Measurement::DiskWrittenBytes)?
        && bytes >= MIN_BYTES_PER_FLUSH * measured(Measurement::DiskFlushes)?;
    is_heavy.then_some(bytes_per_s)
}

/// Whether the disk's flushes or a replica's log writes took a notable share of the time. A slowed
/// run flushes less often, so the flushes alone could hide it.
fn waited_for_disk(run: &Run) -> bool {
    let line = run.line();
    let measured = |column| line.measures.value(column).unwrap_or(0.0);
    let took_long =
        |count: f64, mean_us: f64| count * mean_us / 1e6 >= MIN_SHARE_OF_TIME * line.duration_s;
    // `--sync-time` hides a shorter wait.
    let sync_time_us = line.sync_time_us.unwrap_or(0) as f64;
    let flush_us = measured(Measurement::FlushUs);
    if flush_us > sync_time_us && took_long(measured(Measurement::DiskFlushes), flush_us) {
        return true;
    }
    let is_long_wait = |count: u64, mean_us: Option<f64>| {
        let mean_us = mean_us.unwrap_or(0.0);
        mean_us > MIN_FACTOR_OVER_SYNC_TIME * sync_time_us && took_long(count as f64, mean_us)
    };
    if run.stages.is_empty() {
        // Other systems do not time their log writes. Those of a closed loop limit its throughput.
        let sends = run
            .row(SEND)
            .filter(|_| line.arrival == ArrivalModel::Closed);
        return sends.is_some_and(|row| is_long_wait(row.ok, row.response_mean_us));
    }
    let mut log_writes = run.stages.iter().filter(|row| row.stage == LOG_SYNC);
    log_writes.any(|row| is_long_wait(row.count, row.mean_us))
}
