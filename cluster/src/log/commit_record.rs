//! `committed.json` names the last entry that a replica knew to be committed at a clean stop.
//!
//! Raft needs no such record, and the replica never acts on it. A launcher that sees all directories of a cluster uses it to
//! tell acknowledged entries from those that a crash has left behind.

use std::path::Path;

use serde::{Deserialize, Serialize};

use super::identity::{IdentityError, load_file, store_file};
use super::{LogError, LogReader};
use crate::env::Disk;
use crate::raft::{LogIndex, Term};

const FILE: &str = "committed.json";

/// A committed entry. It stays committed, so the record outlasts starts and crashes.
///
/// ⚠ The record is valid only while the log beside it holds the entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommitRecord {
    /// The entry's term.
    pub term: Term,
    /// The entry's index.
    pub index: LogIndex,
}

/// Why a commit was not recorded.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RecordError {
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    File(#[from] IdentityError),
}

impl CommitRecord {
    /// Reads the record of a data directory; none if the file is missing, unreadable or corrupt.
    pub fn load(disk: &dyn Disk, dir: &Path) -> Option<Self> {
        load_file(disk, dir, FILE).ok()?
    }

    /// Records entry `index`, which must be committed and durable in the `log`. Never lowers a valid record: a
    /// restarted replica has forgotten its commit index until it hears from a leader.
    pub(crate) fn advance(
        disk: &dyn Disk,
        dir: &Path,
        log: &LogReader,
        index: LogIndex,
    ) -> Result<(), RecordError> {
        if let Some(earlier) = CommitRecord::load(disk, dir)
            && earlier.index >= index
            && log.holds((earlier.index, earlier.term))?
        {
            return Ok(());
        }
        match log.entry(index)? {
            Some(entry) => {
                let term = entry.term;
                Ok(store_file(disk, dir, FILE, &CommitRecord { term, index })?)
            }
            // Nothing is committed, except for dropped entries.
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::log::{Durability, Log, LogOptions};
    use crate::raft::{Append, Configuration, Entry, Payload};
    use crate::testbed::sim::SimDisk;

    #[test]
    fn only_an_invalid_record_is_lowered() {
        let disk = Arc::new(SimDisk::new());
        let dir = Path::new("/data");
        let options = LogOptions {
            durability: Durability::Fsync,
            segment_bytes: 8 << 10,
            tail_bytes: 0,
            seed: 1,
            understands: |_| Ok(()),
            background_allocation: false,
        };
        let members = Some(&Configuration::default());
        let (mut log, _) = Log::open(Arc::clone(&disk) as _, dir, members, options).unwrap();
        let reader = log.reader();
        let mut append = |batch, term, first| {
            let payload = Payload::Noop;
            let entries = (first..=9).map(|index| Entry {
                index,
                term,
                payload: payload.clone(),
            });
            let append = Append {
                batch,
                hard_state: None,
                entries: entries.collect(),
            };
            log.append(vec![append]).unwrap();
        };
        let advance = |index| {
            CommitRecord::advance(disk.as_ref(), dir, &reader, index).unwrap();
            CommitRecord::load(disk.as_ref(), dir).map(|record| (record.term, record.index))
        };
        append(1, 1, 1);
        assert_eq!(advance(0), None);
        assert_eq!(advance(5), Some((1, 5)));
        assert_eq!(advance(0), Some((1, 5)));
        assert_eq!(advance(4), Some((1, 5)));
        assert_eq!(advance(7), Some((1, 7)));

        // A leader from a restored backup overwrites the recorded entry.
        append(2, 2, 3);
        assert_eq!(advance(4), Some((2, 4)));

        let file = disk.open(&dir.join(FILE)).unwrap();
        file.write_at(4, b"?").unwrap();
        assert_eq!(advance(0), None);
        assert_eq!(advance(3), Some((2, 3)));
    }
}
