//! Measures how much other programs write to the replicas' disk, and how long its flushes take.
//!
//! The kernel counts writes by disk and by process, but not by both. The disk's count includes the
//! file system's journal, and a process's count includes other disks. So each gives an upper bound
//! on the writes of other programs, and the lower of the two is used. Our own writes are subtracted
//! from the disk's count.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use telegraft_generator::engine::Stop;
use telegraft_generator::engine::recorder::Window;
use tokio::time::sleep_until;

use super::flushes::stat_file;
use crate::threads::blocking;

/// The unit of a disk's statistics, whatever its real sectors are.
const SECTOR_BYTES: u64 = 512;
/// The block of a file system. A disk gets whole blocks, however small a write is.
const BLOCK_BYTES: u64 = 4096;
/// `PF_KTHREAD` in the flags of `/proc/PID/stat`.
const KERNEL_THREAD: u64 = 0x0020_0000;
/// The replicas must have written a page of 4 KiB for every tenth flush. Otherwise they hardly use
/// the disk, or they are not our descendants, as under `docker run`.
const MIN_REPLICA_BYTES_PER_FLUSH: u64 = 4096 / 10;

/// The counter of the bytes that a process has dirtied on any disk. Linux charges a whole large
/// folio for a small write, so this can be many times what reaches the disk.
const DIRTIED: &str = "write_bytes: ";
/// The counter of the bytes that a process has passed to `write` calls, also on sockets.
const PASSED: &str = "wchar: ";

/// What a disk has done in some period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DiskCounters {
    pub(crate) written_bytes: u64,
    write_requests: u64,
    pub(crate) flushes: u64,
    flush_ms: u64,
}

impl DiskCounters {
    /// Parses a disk's `stat`. Kernels before 5.5 have no numbers on flushes.
    fn parse(stat: &str) -> Option<Self> {
        let number = |index| {
            stat.split_ascii_whitespace()
                .nth(index)?
                .parse::<u64>()
                .ok()
        };
        Some(DiskCounters {
            written_bytes: number(6)?.checked_mul(SECTOR_BYTES)?,
            write_requests: number(4)?,
            flushes: number(15)?,
            flush_ms: number(16)?,
        })
    }

    pub(super) fn read(stat: &Path) -> Option<Self> {
        DiskCounters::parse(&fs::read_to_string(stat).ok()?)
    }

    /// Returns `None` if a counter has wrapped around.
    fn since(self, earlier: Self) -> Option<Self> {
        Some(DiskCounters {
            written_bytes: self.written_bytes.checked_sub(earlier.written_bytes)?,
            write_requests: self.write_requests.checked_sub(earlier.write_requests)?,
            flushes: self.flushes.checked_sub(earlier.flushes)?,
            flush_ms: self.flush_ms.checked_sub(earlier.flush_ms)?,
        })
    }

    pub(crate) fn mean_flush_us(self) -> Option<f64> {
        if self.flushes == 0 {
            return None;
        }
        Some((self.flush_ms as f64 * 1e3 / self.flushes as f64).round())
    }
}

/// How the replicas' disk was used.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DiskUse {
    /// From the machine's boot until the load.
    pub(crate) before: DiskCounters,
    /// In the measured time.
    pub(crate) measured: DiskCounters,
    /// The part of the measured bytes that other programs may have written.
    pub(crate) others_bytes: u64,
}

/// The state of the disk and of all processes before a load.
#[derive(Debug)]
pub(crate) struct DiskWatch {
    stat: PathBuf,
    before: DiskCounters,
    processes: Processes,
}

/// The counters that are read at the edges of the measured time, or their growth in it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reading {
    disk: DiskCounters,
    /// The [`DIRTIED`] bytes of this process and its descendants.
    own_bytes: u64,
    /// Their [`PASSED`] bytes.
    own_passed_bytes: u64,
    /// The [`DIRTIED`] bytes of this process alone, which include those of its ended children.
    command_bytes: u64,
}

impl DiskWatch {
    /// Returns `None` unless the disk of `directory` counts its flushes.
    pub(crate) async fn begin(directory: &Path) -> Option<DiskWatch> {
        let directory = directory.to_owned();
        blocking(move || {
            let stat = stat_file(&directory).ok()?;
            let before = DiskCounters::read(&stat).filter(|disk| disk.flushes > 0)?;
            Some(DiskWatch {
                stat,
                before,
                processes: Processes::scan(),
            })
        })
        .await
    }

    fn read(&self) -> Option<Reading> {
        let own = &self.processes.own;
        Some(Reading {
            disk: DiskCounters::read(&self.stat)?,
            own_bytes: io_sum(own, DIRTIED),
            own_passed_bytes: io_sum(own, PASSED),
            command_bytes: io_counter(std::process::id(), DIRTIED)?,
        })
    }

    /// Returns the growth of the counters in the window. A stop ends the window early.
    pub(crate) async fn growth_in(&self, window: Window, stop: &Stop) -> Option<Reading> {
        stop.unless_stopped(sleep_until(window.from)).await;
        let first = self.read()?;
        stop.unless_stopped(sleep_until(window.to)).await;
        let last = self.read()?;
        Some(Reading {
            disk: last.disk.since(first.disk)?,
            own_bytes: last.own_bytes.checked_sub(first.own_bytes)?,
            own_passed_bytes: last.own_passed_bytes.checked_sub(first.own_passed_bytes)?,
            command_bytes: last.command_bytes.checked_sub(first.command_bytes)?,
        })
    }

    /// Ends the measurement after the load. Scanning all processes during the load would disturb
    /// it.
    pub(crate) async fn finish(self, growth: Reading) -> Option<DiskUse> {
        let after = blocking(Processes::scan).await;
        let on_all_disks = after
            .others_bytes
            .saturating_sub(self.processes.others_bytes);
        Some(DiskUse {
            before: self.before,
            measured: growth.disk,
            others_bytes: growth.others_bytes(on_all_disks)?,
        })
    }
}

impl Reading {
    /// Returns how much of this growth is from other programs, which wrote `on_all_disks` bytes.
    fn others_bytes(self, on_all_disks: u64) -> Option<u64> {
        if self.own_bytes == self.command_bytes
            || self.own_bytes < self.disk.flushes * MIN_REPLICA_BYTES_PER_FLUSH
        {
            return None;
        }
        let not_ours = self
            .disk
            .written_bytes
            .saturating_sub(self.most_own_bytes());
        Some(not_ours.min(on_all_disks))
    }

    /// Returns an upper bound on our part of the disk's bytes. Each fsync writes a partly filled
    /// block again. The requests are counted, because one flush may serve several replicas' fsyncs.
    fn most_own_bytes(self) -> u64 {
        let in_whole_blocks = self.own_passed_bytes + self.disk.write_requests * BLOCK_BYTES;
        self.own_bytes.min(in_whole_blocks)
    }
}

/// The processes of the machine at one moment, without the kernel's threads.
#[derive(Debug)]
struct Processes {
    own: BTreeSet<u32>,
    /// The bytes that all others have written, as far as this user may read their counters. An
    /// ended process stays in the sum, because its parent takes over its count.
    others_bytes: u64,
}

impl Processes {
    fn scan() -> Processes {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        let parsed = entries.filter_map(|entry| {
            let pid = entry.file_name().to_str()?.parse().ok()?;
            let stat = fs::read_to_string(entry.path().join("stat")).ok()?;
            Some((pid, Kin::parse(&stat)?))
        });
        let all: BTreeMap<u32, Kin> = parsed.collect();
        let own = family(std::process::id(), &all);
        let others = all.keys().filter(|pid| !own.contains(pid));
        Processes {
            others_bytes: io_sum(others, DIRTIED),
            own,
        }
    }
}

/// The parent and the process group of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Kin {
    parent: u32,
    group: u32,
}

impl Kin {
    /// Parses `/proc/PID/stat`. Returns `None` for a kernel thread, such as that of the journal.
    fn parse(stat: &str) -> Option<Kin> {
        let (_, after_name) = stat.rsplit_once(')')?;
        let fields: Vec<&str> = after_name.split_ascii_whitespace().collect();
        if fields.get(6)?.parse::<u64>().ok()? & KERNEL_THREAD != 0 {
            return None;
        }
        Some(Kin {
            parent: fields[1].parse().ok()?,
            group: fields[2].parse().ok()?,
        })
    }
}

/// Returns `root`, its descendants, and the orphans in their process groups. The group of `root`
/// itself may have the other commands of a shell's pipeline.
fn family(root: u32, all: &BTreeMap<u32, Kin>) -> BTreeSet<u32> {
    let mut family = BTreeSet::from([root]);
    loop {
        let size = family.len();
        for (&pid, kin) in all {
            if family.contains(&kin.parent) || (kin.group != root && family.contains(&kin.group)) {
                family.insert(pid);
            }
        }
        if family.len() == size {
            return family;
        }
    }
}

/// Returns a counter of `/proc/PID/io`. It includes the ended children of the process.
fn io_counter(pid: u32, counter: &str) -> Option<u64> {
    let io = fs::read_to_string(format!("/proc/{pid}/io")).ok()?;
    let bytes = io.lines().find_map(|line| line.strip_prefix(counter))?;
    bytes.parse().ok()
}

fn io_sum<'p>(pids: impl IntoIterator<Item = &'p u32>, counter: &str) -> u64 {
    let pids = pids.into_iter();
    pids.filter_map(|pid| io_counter(*pid, counter)).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MB: u64 = 1_000_000;

    #[test]
    fn the_journal_and_other_disks_are_no_writes_of_other_programs() {
        let others_bytes = |disk_bytes, own_bytes, on_all_disks| {
            let growth = Reading {
                disk: DiskCounters {
                    written_bytes: disk_bytes,
                    write_requests: 2_000,
                    flushes: 1_000,
                    flush_ms: 500,
                },
                own_bytes,
                own_passed_bytes: own_bytes,
                command_bytes: 4096,
            };
            growth.others_bytes(on_all_disks)
        };
        assert_eq!(others_bytes(304 * MB, 4 * MB, 400 * MB), Some(300 * MB));
        // A journal, or the writeback of an earlier run.
        assert_eq!(others_bytes(304 * MB, 4 * MB, 0), Some(0));
        // A download to another disk, during checkpoints on ours.
        assert_eq!(others_bytes(300 * MB, 300 * MB, 400 * MB), Some(0));
        // Replicas in containers.
        assert_eq!(others_bytes(300 * MB, 8192, 300 * MB), None);
    }

    #[test]
    fn large_folios_hide_no_writes_of_other_programs() {
        // Three replicas append 4 MB in 1,300 fsyncs, which take 1,000 flushes. With the partly
        // filled blocks, the disk gets 9 MB, and the kernel charges the replicas with 900 MB.
        let others_bytes = |disk_bytes, on_all_disks| {
            let growth = Reading {
                disk: DiskCounters {
                    written_bytes: disk_bytes,
                    write_requests: 2_600,
                    flushes: 1_000,
                    flush_ms: 500,
                },
                own_bytes: 900 * MB,
                own_passed_bytes: 4 * MB,
                command_bytes: 4096,
            };
            growth.others_bytes(on_all_disks).unwrap()
        };
        assert!((290 * MB..=300 * MB).contains(&others_bytes(309 * MB, 300 * MB)));
        // An idle machine, and a download to another disk.
        assert_eq!(others_bytes(9 * MB, 0), 0);
        assert_eq!(others_bytes(9 * MB, 300 * MB), 0);
    }

    #[test]
    fn descendants_and_their_orphans_are_our_own_processes() {
        // The command 20 is in a pipeline with 21. Its replica 30 has a child and an orphan.
        let all = [
            (20, 10, 20),
            (21, 10, 20),
            (30, 20, 30),
            (5, 30, 5),
            (31, 1, 30),
            (40, 1, 40),
        ];
        let all = all.map(|(pid, parent, group)| (pid, Kin { parent, group }));
        assert_eq!(family(20, &all.into()), [5, 20, 30, 31].into());
    }

    #[test]
    fn a_kernel_thread_is_no_program() {
        let journal = "412 (jbd2/sda1-8) S 2 0 0 0 -1 2359360 0 0";
        assert_eq!(Kin::parse(journal), None);
        let program = Kin::parse("77 (a) b) S 10 70 10 0 -1 4194304 95 0").unwrap();
        assert_eq!((program.parent, program.group), (10, 70));
    }

    #[test]
    fn a_disk_without_counters_of_flushes_is_not_measured() {
        let stat = "1 2 3 4 5 6 2048 8 9 10 11 12 13 14 15";
        assert_eq!(DiskCounters::parse(stat), None);
        let disk = DiskCounters::parse(&format!("{stat} 400 100\n")).unwrap();
        assert_eq!(disk.written_bytes, 1 << 20);
        assert_eq!(disk.write_requests, 5);
        assert_eq!(disk.flushes, 400);
        assert_eq!(disk.mean_flush_us(), Some(250.0));
    }
}
