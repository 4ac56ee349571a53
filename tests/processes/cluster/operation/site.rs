//! The place where a test's replicas run.

use std::fs;
use std::path::PathBuf;

use tempfile::TempDir;

use super::replica::{Replica, leader, peers};
use super::room::Room;
use crate::disks::disk_full::SmallDisk;
use crate::harness::{BINARY, Slots, slot, until};
use crate::preload::{HANGING_FDATASYNC, Preloaded};
use crate::runs::{file, install};

/// The directory and the disks of a test. It must outlive its replicas. The fields are dropped in this order.
pub(super) struct Site {
    program: PathBuf,
    preloaded: Option<Preloaded>,
    disks: Vec<SmallDisk>,
    dir: TempDir,
    _slot: Slots,
}

impl Site {
    pub(super) async fn new() -> Site {
        Site {
            _slot: slot().await,
            program: BINARY.into(),
            preloaded: None,
            disks: Vec::new(),
            dir: TempDir::new().expect("a directory"),
        }
    }

    /// A site whose disks can [hang](Self::hang).
    pub(super) async fn with_hanging_disks() -> Site {
        let mut site = Site::new().await;
        let preloaded = Preloaded::compile(HANGING_FDATASYNC, site.dir.path());
        site.program.clone_from(&preloaded.binary);
        site.preloaded = Some(preloaded);
        site
    }

    /// A site whose replicas have a hard limit of open files.
    pub(super) async fn with_file_limit(limit: usize) -> Site {
        let mut site = Site::new().await;
        let script = format!("#!/bin/sh\nulimit -n {limit} && exec '{BINARY}' \"$@\"\n");
        site.program = site.dir.path().join("limited");
        install(file(site.dir.path(), "limited.sh", &script), &site.program);
        site
    }

    /// A site where each of these replicas has a disk of `mib` MiB. Returns `None` without the right to mount.
    pub(super) async fn with_small_disks(ids: &[u64], mib: u64) -> Option<Site> {
        let mut site = Site::new().await;
        for id in ids {
            let disk = SmallDisk::mount_mib(&site.data_dir(*id), mib)?;
            site.disks.push(disk);
        }
        Some(site)
    }

    fn data_dir(&self, id: u64) -> PathBuf {
        self.dir.path().join(format!("node-{id}"))
    }

    /// A replica that does not run yet.
    pub(super) fn replica(&self, id: u64) -> Replica {
        Replica::new(id, &self.program, self.data_dir(id))
    }

    /// Starts a new cluster with one room. The leader is the first of the replicas.
    pub(super) async fn cluster<const N: usize>(&self, options: &[&str]) -> ([Replica; N], Room) {
        let mut replicas = std::array::from_fn(|index| self.replica(index as u64 + 1));
        let peers = peers(&replicas.each_ref());
        for replica in &mut replicas {
            replica.set_options(&[&["--peers", &peers, "--bootstrap"], options].concat());
            replica.spawn();
        }
        for replica in &replicas {
            replica.becomes_ready().await;
        }
        let room = Room::create(&replicas[0]).await;
        let leader = leader(&replicas.each_ref()).await.id;
        replicas.sort_by_key(|replica| replica.id != leader);
        (replicas, room)
    }

    /// Starts a replica with `--join`. It is not a member yet.
    pub(super) async fn joining(&self, id: u64, member: &Replica, options: &[&str]) -> Replica {
        let mut new = self.replica(id);
        new.set_options(&[&["--join", &member.url()], options].concat());
        new.start().await;
        new
    }

    /// Starts a new replica, and makes it a member with `admin add` or `admin add-learner`.
    pub(super) async fn grow(&self, command: &str, id: u64, member: &Replica) -> Replica {
        let new = self.joining(id, member, &[]).await;
        let command = format!("{command} {id} --peer {}", new.peer());
        member.admin(&command).await.exits_with(0);
        new.becomes_ready().await;
        new
    }

    /// Lets a replica's syncs hang, for the files whose path contains `files`.
    pub(super) fn hang(&self, replica: &Replica, files: &str) {
        // The replica must not find the trigger empty, which means all files.
        let draft = self.dir.path().join("next-trigger");
        fs::write(&draft, files).expect("it is written");
        fs::rename(draft, self.trigger(replica)).expect("it is renamed");
    }

    /// Waits until a thread of the replica hangs.
    pub(super) async fn wait_for_hang(&self, replica: &Replica) {
        let sign = self.trigger(replica).with_extension("hangs");
        until("a sync hangs", async || sign.exists().then_some(())).await;
    }

    /// Ends a [hang](Self::hang).
    pub(super) fn mend(&self, replica: &Replica) {
        fs::remove_file(self.trigger(replica)).expect("it hung until now");
    }

    fn trigger(&self, replica: &Replica) -> PathBuf {
        let preloaded = self.preloaded.as_ref().expect("the disks can hang");
        preloaded.trigger(replica.id)
    }
}
