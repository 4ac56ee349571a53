//! Power cuts and killed processes at every operation of a random log.

use std::assert_matches;
use std::sync::Arc;

use telegraft_cluster::log::{LogError, LogOptions};
use telegraft_cluster::raft::Append;
use telegraft_cluster::testbed::sim::SimDisk;

use crate::log_support::{Author, Model, all_done, open, options};

/// The state after a run of the log.
struct Life {
    /// The state that the log has acknowledged.
    acknowledged: Model,
    /// The appends that failed.
    open: Vec<Append>,
}

/// Opens and writes the log twice, until something fails.
fn live(disk: &Arc<SimDisk>, options: &LogOptions, seed: u64) -> Life {
    let mut author = Author::new(seed);
    let mut life = Life {
        acknowledged: Model::default(),
        open: Vec::new(),
    };
    for _ in 0..2 {
        let Ok((mut log, recovered)) = open(disk, options) else {
            return life;
        };
        assert_eq!(recovered.torn, None);
        author.restart(life.acknowledged.clone());
        for _ in 0..7 {
            life.open = author.appends();
            if log.append(life.open.clone()).is_err() {
                return life;
            }
            life.acknowledged = author.model.clone();
            life.open.clear();
        }
    }
    life
}

impl Life {
    /// The states that recovery may find. With `whole`, a call to `append` is there completely or not at all.
    fn allowed(&self, whole: bool) -> Vec<Model> {
        if whole {
            vec![
                self.acknowledged.clone(),
                self.acknowledged.with(&self.open),
            ]
        } else {
            self.acknowledged.states_during(&self.open)
        }
    }
}

/// Opens the log, which must hold one of the `allowed` states. Returns that state.
fn recover(disk: &Arc<SimDisk>, options: &LogOptions, allowed: &[Model]) -> Model {
    let (log, recovered) = open(disk, options).unwrap();
    let found = Model::found(&recovered.restored, &log.reader());
    assert!(
        allowed.contains(&found),
        "found {:?} and entries through {:?}",
        found.hard_state,
        found.last()
    );
    found.check(&recovered.restored, &log.reader(), options.tail_bytes);
    found
}

/// Checks that the log accepts writes after `model`, and that acknowledged ones survive a power cut.
fn write_more(disk: &Arc<SimDisk>, options: &LogOptions, model: Model, seed: u64) {
    let mut author = Author::new(seed);
    author.restart(model);
    for _ in 0..2 {
        let (mut log, recovered) = open(disk, options).unwrap();
        assert_eq!(recovered.torn, None, "the torn batch was removed before");
        author
            .model
            .check(&recovered.restored, &log.reader(), options.tail_bytes);
        author.restart(author.model.clone());
        let appends = author.appends();
        let completion = log.append(appends.clone()).unwrap();
        all_done(&completion, &appends, &author.model);
        drop(log);
        disk.crash(seed);
    }
}

/// Calls `each` with the disk after each operation, and with the states that recovery may find there.
fn at_every_operation(each: impl Fn(u64, &LogOptions, &Arc<SimDisk>, &[Model])) {
    // With small segments, one call to `append` may write several batches.
    for (segment_bytes, seeds) in [(2 << 10, 0..2), (1 << 16, 2..3)] {
        let options = options(segment_bytes);
        for seed in seeds {
            let disk = Arc::new(SimDisk::new());
            live(&disk, &options, seed);
            let operations = disk.operations();
            assert!(operations > 30);
            for operation in 0..=operations {
                let disk = Arc::new(SimDisk::new());
                disk.cut_power_after(operation);
                let life = live(&disk, &options, seed);
                let allowed = life.allowed(segment_bytes == 1 << 16);
                println!("segments of {segment_bytes}, seed {seed}, operation {operation}");
                each(operation, &options, &disk, &allowed);
            }
        }
    }
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_power_cut_at_any_operation_loses_no_acknowledged_data() {
    at_every_operation(|operation, options, disk, allowed| {
        for seed in 0..5 {
            println!("crash {seed}");
            let disk = Arc::new(disk.fork());
            disk.crash(operation * 100 + seed);
            let found = recover(&disk, options, allowed);
            write_more(&disk, options, found, seed);
        }
    });
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_power_cut_during_recovery_changes_nothing() {
    at_every_operation(|operation, options, disk, allowed| {
        let crashed = disk.fork();
        crashed.crash(operation);
        for cut in 0..5 {
            println!("cut {cut}");
            let disk = Arc::new(crashed.fork());
            disk.cut_power_after(cut);
            let recovered = open(&disk, options).map(|_| ());
            disk.crash(operation + cut);
            let found = recover(&disk, options, allowed);
            if recovered.is_ok() {
                break;
            }
            write_more(&disk, options, found, operation);
        }
    });
}

#[test]
fn entries_found_after_a_kill_survive_a_power_cut() {
    at_every_operation(|operation, options, disk, allowed| {
        for seed in 0..3 {
            println!("crash {seed}");
            let disk = Arc::new(disk.fork());
            let mut found = recover(&disk, options, allowed);
            if seed == 1 {
                disk.crash(operation * 100 + seed);
                found = recover(&disk, options, &[found]);
            }
            write_more(&disk, options, found, operation * 100 + seed);
        }
    });
}

#[test]
fn entries_found_after_a_failed_sync_survive_a_power_cut() {
    let options = options(1 << 16);
    for seed in 0..20 {
        println!("seed {seed}");
        let disk = Arc::new(SimDisk::new());
        let (mut log, _) = open(&disk, &options).unwrap();
        let mut author = Author::new(seed);
        for _ in 0..seed % 5 {
            log.append(author.appends()).unwrap();
        }
        let before = author.model.clone();
        let appends = author.appends();
        disk.fail_next_sync();
        log.append(appends.clone()).unwrap_err();
        drop(log);

        // The page cache still has the write, but the disk does not.
        let allowed = [before.clone(), before.with(&appends)];
        let found = recover(&disk, &options, &allowed);
        disk.crash(seed);
        let again = recover(&disk, &options, &[found]);
        write_more(&disk, &options, again, seed);
    }
}

#[test]
fn a_torn_batch_is_removed_and_reported() {
    let options = options(1 << 16);
    let mut torn = 0;
    for seed in 0..50 {
        let disk = Arc::new(SimDisk::new());
        let (mut log, _) = open(&disk, &options).unwrap();
        let mut author = Author::new(seed);
        log.append(author.appends()).unwrap();
        let before = author.model.clone();
        // The write succeeds, and its sync fails.
        disk.cut_power_after(1);
        let error = log.append(author.appends()).unwrap_err();
        assert_matches!(error, LogError::Io { .. });
        disk.crash(seed);
        let (log, recovered) = open(&disk, &options).unwrap();
        let found = Model::found(&recovered.restored, &log.reader());
        if let Some((path, offset)) = recovered.torn {
            torn += 1;
            assert_eq!(found, before);
            assert_eq!(path, crate::log_support::segment(1));
            assert!((512..1 << 16).contains(&offset));
        }
    }
    assert!(torn > 10, "{torn} of 50 were torn");
}
