//! Decides whether other programs slowed a run's fsyncs by writing to its disk.
//!
//! ⚠ A slow disk alone is a condition of the experiment, and writes alone may be harmless. Only
//! both together disturb a run.

use telegraft_formats::results::{Environment, LogStorage, Measurement, RunLine};

use crate::input::run::Run;
use crate::input::system::has_system_file;
use crate::lists::distinct;

/// Other programs must have written at least this fast, and this share of the disk's bytes.
const MIN_BYTES_PER_S: f64 = 10e6;
const MIN_SHARE_OF_BYTES: f64 = 0.5;
/// They must also have written this much for each flush. A journal writes only a few blocks.
const MIN_BYTES_PER_FLUSH: f64 = 128.0 * 1024.0;
/// Flushes must have taken this many times as long as usual.
const MIN_SLOWDOWN: f64 = 3.0;
/// Flushes must have taken this share of the measured time.
const MIN_SHARE_OF_TIME: f64 = 0.1;
/// A user's program is taken to fsync from this many flushes for each write on.
const MIN_FLUSHES_PER_WRITE: f64 = 0.5;

/// The writes of other programs in a run, and their effect.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BusyDisk {
    pub(crate) others_bytes_per_s: f64,
    pub(crate) flush_us: f64,
    pub(crate) usual_flush_us: f64,
}

/// Sets `busy_disk` in the runs of one directory.
pub(super) fn assign(runs: &mut [Run], environment: Option<&Environment>) {
    // Another program's flushes spoil the fsync check, so any run of the same system may show it.
    let lines = runs.iter().map(Run::line);
    let fsyncing = lines.filter(|line| line.flushes_per_write >= Some(MIN_FLUSHES_PER_WRITE));
    let known_to_fsync = distinct(fsyncing.map(|line| line.system.clone()));
    for run in runs {
        let line = run.line();
        let waits_for_flushes = if has_system_file(line) {
            known_to_fsync.contains(&line.system)
        } else {
            line.durability == LogStorage::Fsync
        };
        if waits_for_flushes {
            run.busy_disk = BusyDisk::find(line, environment);
        }
    }
}

impl BusyDisk {
    fn find(line: &RunLine, environment: Option<&Environment>) -> Option<BusyDisk> {
        let measured = |column| line.measures.value(column);
        let others_bytes = measured(Measurement::DiskOthersBytes)?;
        let flushes = measured(Measurement::DiskFlushes)?;
        let flush_us = measured(Measurement::FlushUs)?;
        // The other program may have run during the probe, and the mean since the boot includes
        // bulk writes. Both can only be too high, so the lower one is used.
        let mut usual_flush_us = measured(Measurement::FlushBeforeUs)?;
        if let Some(probe) = environment.and_then(|machine| machine.fdatasync_overwrite) {
            usual_flush_us = usual_flush_us.min(probe.p50_us);
        }
        let others_bytes_per_s = others_bytes / line.duration_s;
        let wrote_much = others_bytes_per_s >= MIN_BYTES_PER_S
            && others_bytes >= MIN_SHARE_OF_BYTES * measured(Measurement::DiskWrittenBytes)?
            && others_bytes >= MIN_BYTES_PER_FLUSH * flushes;
        // `--sync-time` hides a shorter flush.
        let was_slower = flush_us >= MIN_SLOWDOWN * usual_flush_us
            && flush_us > line.sync_time_us.unwrap_or(0) as f64
            && flushes * flush_us / 1e6 >= MIN_SHARE_OF_TIME * line.duration_s;
        if !(wrote_much && was_slower) {
            return None;
        }
        Some(BusyDisk {
            others_bytes_per_s,
            flush_us,
            usual_flush_us,
        })
    }
}
