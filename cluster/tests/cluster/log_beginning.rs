//! Logs that have dropped their oldest entries: bit by bit, or all at once for a checkpoint.

use std::assert_matches;
use std::sync::Arc;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use telegraft_cluster::env::Disk;
use telegraft_cluster::log::{Log, LogError, LogOptions};
use telegraft_cluster::raft::{
    Append, Configuration, Entry, HardState, LogIndex, Members, Restored, Term,
};
use telegraft_cluster::testbed::sim::SimDisk;

use crate::log_support::{check, command, count_segments, open, options, segment};

fn small() -> LogOptions {
    options(2 << 10)
}

/// What a log must have.
#[derive(Clone, Debug, Default)]
struct Expected {
    /// All entries since the first one, also those that were dropped.
    all: Vec<Entry>,
    /// The last entry that was dropped.
    base: LogIndex,
}

fn place(index: LogIndex) -> usize {
    usize::try_from(index).unwrap()
}

impl Expected {
    fn last(&self) -> (LogIndex, Term) {
        self.all.last().map_or((0, 0), |e| (e.index, e.term))
    }

    fn check(&self, log: &Log, restored: Option<&Restored>) {
        let (last, _) = self.last();
        let reader = log.reader();
        assert_eq!(reader.last(), last);
        let mut next = self.base + 1;
        while next <= last {
            let read = reader.read(next, last, 500).unwrap();
            assert_eq!(
                read,
                self.all[place(next - 1)..place(next - 1) + read.len()]
            );
            next += read.len() as u64;
        }
        if self.base > 0 {
            let dropped = reader.read(self.base, last, 0);
            assert_matches!(dropped, Err(LogError::NotThere(_)));
        }
        let Some(restored) = restored else {
            return;
        };
        let term_at = |index: LogIndex| match place(index).checked_sub(1) {
            Some(at) => self.all[at].term,
            None => 0,
        };
        assert_eq!(restored.base, (self.base, term_at(self.base)));
        assert_eq!(restored.last_index, last);
        let mut runs: Vec<(LogIndex, Term)> = Vec::new();
        for entry in &self.all[place(self.base)..] {
            if runs.last().is_none_or(|(_, term)| *term != entry.term) {
                runs.push((entry.index, entry.term));
            }
        }
        assert_eq!(restored.term_runs, runs);
    }
}

/// Appends entries for a while, supersedes some, drops old ones, and starts again now and then.
#[test]
#[ignore = "slow: CI runs it"]
fn a_log_that_drops_old_entries_keeps_the_others() {
    for seed in 0..60 {
        println!("seed {seed}");
        let mut rng = StdRng::seed_from_u64(seed);
        let disk = Arc::new(SimDisk::new());
        let (mut log, _) = open(&disk, &small()).unwrap();
        let mut expected = Expected::default();
        let (mut batch, mut committed, mut removed) = (0, 0, 0);
        for _ in 0..150 {
            let (last, mut term) = expected.last();
            let mut first = last + 1;
            if rng.random_bool(0.1) {
                term += 1;
                // Only entries that are not committed can be superseded.
                first = rng.random_range(committed + 1..=first);
            }
            let entries: Vec<Entry> = (first..first + rng.random_range(1..6))
                .map(|index| command(index, term.max(1), &vec![7; rng.random_range(0..150)]))
                .collect();
            expected.all.truncate(place(first) - 1);
            expected.all.extend(entries.iter().cloned());
            batch += 1;
            let append = Append {
                batch,
                hard_state: None,
                entries,
            };
            log.append(vec![append]).unwrap();
            committed = rng.random_range(committed..=expected.last().0);
            if committed > 0 && rng.random_bool(0.2) {
                let wanted = rng.random_range(1..=committed);
                if let Some(beginning) = log.reader().beginning(wanted) {
                    assert!(beginning.base < wanted);
                    expected.base = expected.base.max(beginning.base);
                    log.begin_with(beginning);
                }
            }
            expected.check(&log, None);
            if rng.random_bool(0.1) {
                // Without another segment, the dropped entries are still there.
                drop(log);
                let opened = open(&disk, &small()).unwrap();
                log = opened.0;
                let (base, _) = opened.1.restored.base;
                assert!(base <= expected.base);
                expected.base = base;
                expected.check(&log, Some(&opened.1.restored));
                check(&log).unwrap();
                batch = 0;
            }
            removed += u64::from(disk.open(&segment(1)).is_err());
        }
        assert!(removed > 0, "nothing was removed");
        assert!(count_segments(disk.as_ref()) < 40);
    }
}

/// The power fails at each operation while the log begins anew. Then the log is the old or the new one.
#[test]
fn a_power_cut_while_the_log_begins_anew_leaves_one_of_the_two() {
    let append = |batch, first, count, term| Append {
        batch,
        hard_state: Some(HardState {
            term,
            vote: Some(2),
        }),
        entries: (first..first + count)
            .map(|index| command(index, term, &[3; 200]))
            .collect(),
    };
    let disk = Arc::new(SimDisk::new());
    let (mut log, _) = open(&disk, &small()).unwrap();
    for batch in 1..=10 {
        log.append(vec![append(batch, 4 * batch - 3, 4, 3)])
            .unwrap();
    }
    drop(log);
    // The checkpoint may be of a time in which the members were changing.
    let voter = |id: u64| (id, format!("node{id}:1"));
    let members = Members {
        configuration: Configuration {
            voters: [voter(2), voter(4)].into(),
            learners: [voter(7)].into(),
        },
        outgoing: [voter(1), voter(2), voter(3)].into(),
    };
    let (mut old, mut new) = (0, 0);
    for operations in 0.. {
        let disk = Arc::new(disk.fork());
        let (mut log, _) = open(&disk, &small()).unwrap();
        disk.cut_power_after(operations);
        let begun = log.begin_after((1_000, 5), Some(members.clone()));
        let whole = disk.has_power();
        drop(log);
        disk.crash(operations);
        let (mut log, recovered) = open(&disk, &small()).unwrap();
        let restored = recovered.restored;
        assert_eq!(
            (restored.hard_state.term, restored.hard_state.vote),
            (3, Some(2))
        );
        if restored.base == (1_000, 5) {
            new += 1;
            assert_eq!(restored.last_index, 1_000);
            let known = restored.members.last();
            assert_eq!(known.map(|(_, members)| members), Some(&members));
            log.append(vec![append(1, 1_001, 5, 6)]).unwrap();
            assert_eq!(log.reader().read(1_001, 2_000, 9_999).unwrap().len(), 5);
        } else {
            old += 1;
            assert!(begun.is_err(), "it had begun anew");
            assert_eq!((restored.base, restored.last_index), ((0, 0), 40));
            log.append(vec![append(1, 41, 5, 6)]).unwrap();
        }
        check(&log).unwrap();
        if whole {
            break;
        }
    }
    assert!(old > 2 && new > 2, "{old} old, {new} new");
}
