//! A node's files on its simulated disk.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use telegraft_cluster::env::Disk as _;
use telegraft_cluster::log::{Durability, KnownPeers, Log, LogOptions};
use telegraft_cluster::raft::NodeId;
use telegraft_cluster::testbed::sim::SimDisk;

/// The data directory of every node.
pub(crate) const DATA_DIR: &str = "/data";

/// Whether a file holds a part of the log.
pub(crate) fn is_log(path: &Path) -> bool {
    path.starts_with(log_dir()) && path.extension().is_some_and(|it| it != "index")
}

/// Returns the directory of the log's segments.
pub(crate) fn log_dir() -> PathBuf {
    Path::new(DATA_DIR).join("log")
}

/// Whether a stopped node's log still begins with entry 1, so that the node can start without its checkpoint.
///
/// ⚠ This opens a copy of the log instead of listing its files, because a power cut can bring back a dropped segment.
pub(crate) fn has_whole_log(disk: &SimDisk) -> bool {
    Log::open(Arc::new(disk.fork()), &log_dir(), None, OPTIONS)
        .is_ok_and(|(_, recovered)| recovered.restored.base.0 == 0)
}

/// Whether a node has recorded that its directory is an older copy, and that it must not vote yet.
pub(crate) fn waits_for_refill(disk: &SimDisk) -> bool {
    disk.open(&Path::new(DATA_DIR).join("refill.json")).is_ok()
}

/// Returns the peers whose directories a node has recorded.
pub(crate) fn known_peers(disk: &SimDisk) -> Vec<NodeId> {
    let known = KnownPeers::load(Arc::new(disk.fork()), Path::new(DATA_DIR));
    known.map_or_default(|known| known.directories().keys().copied().collect())
}

/// The options for a copy of a log. They do not affect where the log begins.
const OPTIONS: LogOptions = LogOptions {
    durability: Durability::Fsync,
    segment_bytes: 1 << 16,
    tail_bytes: 0,
    seed: 0,
    understands: |_| Ok(()),
    background_allocation: false,
};

#[cfg(test)]
mod tests {
    use telegraft_cluster::raft::Configuration;

    use super::*;

    #[test]
    fn a_dropped_segment_that_survives_a_power_cut_does_not_make_the_log_whole() {
        let mut survived = 0;
        for seed in 0..20 {
            let disk = Arc::new(SimDisk::new());
            let members = Configuration::default();
            let (mut log, _) =
                Log::open(disk.clone(), &log_dir(), Some(&members), OPTIONS).unwrap();
            assert!(has_whole_log(&disk));
            log.begin_after((10, 0), None).unwrap();
            disk.crash(seed);
            survived += u32::from(disk.open(&log_dir().join("0000000001.log")).is_ok());
            assert!(!has_whole_log(&disk), "seed {seed}");
        }
        assert!(survived > 0);
    }
}
