//! Detects whether a system fsyncs a write before it acknowledges it: one client writes, and the
//! disk's flushes are counted. The counter includes other programs' flushes, so it is also read
//! over an idle period.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::{major, minor, stat};
use telegraft_generator::engine::Stop;
use telegraft_generator::engine::client::Client;
use telegraft_generator::engine::recorder::Window;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, sleep_until};

use super::disk_writers::DiskCounters;

/// In each round the client writes, and then stays idle for the same time.
const ROUNDS: usize = 5;
/// The writes of a round, one after the other.
const WRITES_PER_ROUND: u32 = 10;
/// A round with a slow cluster ends after this time, with fewer writes.
const LONGEST_ROUND: Duration = Duration::from_millis(300);
/// Up to this many idle flushes per write, background load cannot change the result.
const TOLERATED_IDLE_FLUSHES: f64 = 0.25;
/// The size of each message, in bytes.
const MESSAGE_BYTES: usize = 128;
/// The number of fsyncs that test whether the disk counts flushes.
const TEST_FSYNCS: u64 = 10;

/// A disk that counts its flushes.
#[derive(Clone, Debug)]
pub(crate) struct Disk {
    /// Its statistics in `/sys`.
    stat: PathBuf,
}

impl Disk {
    /// Returns the disk that `directory` is on. Returns `None` for a disk without flushes, such as
    /// one in memory or with a write-through cache.
    pub(crate) async fn find(directory: &Path) -> Option<Self> {
        let directory = directory.to_owned();
        let found = spawn_blocking(move || Disk::find_blocking(&directory)).await;
        match found {
            Ok(Ok(disk)) => disk,
            _ => None,
        }
    }

    fn find_blocking(directory: &Path) -> io::Result<Option<Self>> {
        let disk = Disk {
            stat: stat_file(directory)?,
        };
        let Some(before) = disk.flushes() else {
            return Ok(None);
        };
        let mut file = tempfile::tempfile_in(directory)?;
        for _ in 0..TEST_FSYNCS {
            file.write_all(b"sync")?;
            file.sync_data()?;
        }
        let counts_flushes = disk
            .flushes()
            .is_some_and(|now| now >= before + TEST_FSYNCS);
        if counts_flushes {
            Ok(Some(disk))
        } else {
            Ok(None)
        }
    }

    fn flushes(&self) -> Option<u64> {
        Some(DiskCounters::read(&self.stat)?.flushes)
    }

    /// Counts the flushes in the window. A stop ends the window early.
    pub(crate) async fn flushes_in(&self, window: Window, stop: &Stop) -> Option<u64> {
        stop.unless_stopped(sleep_until(window.from)).await;
        let before = self.flushes()?;
        stop.unless_stopped(sleep_until(window.to)).await;
        self.flushes()?.checked_sub(before)
    }

    /// Sends messages as `user`, and returns the disk's flushes for each. They go to a room of
    /// their own, so that the load does not read them. `None` if other programs cause too many
    /// flushes, or a message is not acknowledged.
    pub(crate) async fn flushes_per_write(&self, client: &mut Client, user: u32) -> Option<f64> {
        let room_id = client.create_room(user).await.ok()?;
        // The creator is a member, so these messages will be in its inbox.
        client.world().state(user).joined.push(room_id);
        let mut rounds = [Round::default(); ROUNDS];
        for round in &mut rounds {
            let began = Instant::now();
            let before = self.flushes()?;
            let mut writes = 0;
            while writes == 0 || (writes < WRITES_PER_ROUND && began.elapsed() <= LONGEST_ROUND) {
                client.send_to(user, room_id, MESSAGE_BYTES).await.ok()?;
                writes += 1;
            }
            let after_writes = self.flushes()?;
            sleep(began.elapsed()).await;
            round.busy = after_writes.checked_sub(before)? as f64 / f64::from(writes);
            round.idle = self.flushes()?.checked_sub(after_writes)? as f64 / f64::from(writes);
        }
        caused_by_writes(rounds)
    }
}

/// Returns the statistics in `/sys` of the disk that `directory` is on. The file may not exist.
pub(super) fn stat_file(directory: &Path) -> io::Result<PathBuf> {
    let device = stat(directory)?.st_dev;
    let mut path = PathBuf::from(format!(
        "/sys/dev/block/{}:{}",
        major(device),
        minor(device)
    ));
    if path.join("partition").exists() {
        // Only the whole disk counts flushes.
        path.push("..");
    }
    Ok(path.join("stat"))
}

/// The flushes for each write of a round: while the client wrote, and while it waited.
#[derive(Clone, Copy, Default)]
struct Round {
    busy: f64,
    idle: f64,
}

/// Returns the flushes per write after subtracting those of the idle time. Returns `None` if the
/// idle flushes are too many for a reliable result.
///
/// A system that fsyncs does so in every round, and other programs can only add flushes. So the
/// minimum over the rounds is the best estimate.
fn caused_by_writes(rounds: [Round; ROUNDS]) -> Option<f64> {
    let busy = rounds.iter().map(|round| round.busy).reduce(f64::min)?;
    let idle = rounds.iter().map(|round| round.idle).sum::<f64>() / ROUNDS as f64;
    let rounded = ((busy - idle).max(0.0) * 1e3).round() / 1e3;
    let is_reliable = idle <= TOLERATED_IDLE_FLUSHES.max(busy / 3.0);
    if is_reliable { Some(rounded) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_flushes_of_other_programs_do_not_count_as_fsyncs() {
        let constant_rounds = |busy, idle| caused_by_writes([Round { busy, idle }; ROUNDS]);
        assert_eq!(constant_rounds(3.0, 0.5), Some(2.5));
        assert_eq!(constant_rounds(0.0, 0.125), Some(0.0));
        assert_eq!(constant_rounds(5.0, 4.0), None);
    }

    #[test]
    fn bursts_of_another_program_during_the_writes_do_not_count_as_fsyncs() {
        let found =
            |busy: [f64; ROUNDS]| caused_by_writes(busy.map(|busy| Round { busy, idle: 0.0 }));
        assert_eq!(found([0.0, 40.0, 3.0, 0.0, 9.0]), Some(0.0));
        assert_eq!(found([1.0, 41.0, 4.0, 1.0, 10.0]), Some(1.0));
    }
}
