//! A disk in memory that can lose whatever was not synced.
//!
//! The disk keeps each file in sectors: the durable version of a sector, and every version written
//! since the last sync. A crash keeps one of these versions for each sector. File names work the
//! same way: the disk keeps the visible names, the durable names and the changes between the two.
//! [`SimDisk::crash`] never tears a sector ([`SimDisk::crash_states`] does), and new directories
//! are durable at once.

mod contents;
mod crash_states;

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

pub use crash_states::{CrashState, CrashStates};

use self::contents::{Contents, SECTOR_BYTES, Survivors, pieces};
use crate::env::{Disk, DiskFile, Space};

type FileId = u64;

/// A disk in memory that can lose whatever was not synced, and that fails on request.
#[derive(Debug, Default)]
pub struct SimDisk {
    state: Arc<Mutex<State>>,
}

#[derive(Clone, Debug, Default)]
struct State {
    files: BTreeMap<FileId, Contents>,
    next_file: FileId,
    directories: BTreeSet<PathBuf>,
    /// The names as running processes see them.
    names: BTreeMap<PathBuf, FileId>,
    /// The names that survive every crash.
    durable_names: BTreeMap<PathBuf, FileId>,
    /// Changes of names since the last sync of their directory, oldest first.
    name_changes: Vec<NameChange>,
    locks: BTreeSet<PathBuf>,
    /// The number of crashes and kills. Files opened and locks taken under a lower number are dead.
    incarnation: u64,
    capacity: Option<u64>,
    /// See [`SimDisk::refuse_writes`].
    refuse_writes: bool,
    fail_next_sync: bool,
    /// The first file whose sync has failed since the last crash or kill.
    failed_sync: Option<PathBuf>,
    operations: u64,
    /// The number of operations at which the power fails.
    power_fails_at: Option<u64>,
    counts: DiskCounts,
}

/// What a disk has done so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DiskCounts {
    /// Successful writes to files.
    pub writes: u64,
    /// Bytes written by successful writes.
    pub written_bytes: u64,
    /// Successful syncs of files.
    pub syncs: u64,
    /// Syncs of files that failed because of [`SimDisk::fail_next_sync`].
    pub failed_syncs: u64,
    /// Writes and allocations that failed because the disk was full.
    pub refused: u64,
    /// Power failures caused by [`SimDisk::crash`].
    pub crashes: u64,
    /// Killed processes, by [`SimDisk::kill`].
    pub kills: u64,
}

#[derive(Clone, Debug)]
enum NameChange {
    Create(PathBuf, FileId),
    Rename(PathBuf, PathBuf, FileId),
    Remove(PathBuf),
}

impl NameChange {
    /// Whether this change belongs to `directory`. (Files are never renamed across directories.)
    fn is_in(&self, directory: &Path) -> bool {
        let (NameChange::Create(path, _)
        | NameChange::Rename(path, _, _)
        | NameChange::Remove(path)) = self;
        path.parent() == Some(directory)
    }

    fn apply(&self, names: &mut BTreeMap<PathBuf, FileId>) {
        match self {
            NameChange::Create(path, file) => {
                names.insert(path.clone(), *file);
            }
            NameChange::Rename(from, to, file) => {
                names.remove(from);
                names.insert(to.clone(), *file);
            }
            NameChange::Remove(path) => {
                names.remove(path);
            }
        }
    }
}

impl State {
    /// Counts an operation that changes or syncs something, or fails if the power is gone.
    fn count_operation(&mut self) -> io::Result<()> {
        self.check_power()?;
        self.operations += 1;
        Ok(())
    }

    fn check_power(&self) -> io::Result<()> {
        match self.power_fails_at {
            Some(until) if self.operations >= until => Err(io::Error::other("the power is gone")),
            _ => Ok(()),
        }
    }

    fn change_name(&mut self, change: NameChange) {
        change.apply(&mut self.names);
        self.name_changes.push(change);
    }

    fn used(&self) -> u64 {
        self.names.values().map(|file| self.files[file].len).sum()
    }

    /// Fails if the disk is too full for the file to become `len` bytes long.
    fn check_space(&mut self, file: FileId, len: u64) -> io::Result<()> {
        let growth = len.saturating_sub(self.files[&file].len);
        match self.capacity {
            Some(capacity) if growth > 0 && self.used() + growth > capacity => {
                self.counts.refused += 1;
                Err(io::ErrorKind::StorageFull.into())
            }
            _ => Ok(()),
        }
    }

    fn find(&self, path: &Path) -> io::Result<FileId> {
        self.check_power()?;
        self.file_named(path)
    }

    fn file_named(&self, path: &Path) -> io::Result<FileId> {
        let file = self.names.get(path).copied();
        file.ok_or_else(|| io::ErrorKind::NotFound.into())
    }
}

impl SimDisk {
    /// Creates an empty disk.
    pub fn new() -> Self {
        SimDisk::default()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder of this lock panics")
    }

    /// Cuts the power and restores it. What was written since the last sync survives in part and in
    /// any order, as `seed` decides. Open files fail from now on, and all locks are released.
    pub fn crash(&self, seed: u64) {
        let mut state = self.state();
        let state = &mut *state;
        let mut rng = StdRng::seed_from_u64(seed);
        let changes = std::mem::take(&mut state.name_changes);
        // A journalling file system loses only the newest changes, others may lose any of them.
        let survivors = Survivors::draw(&mut rng);
        let through = rng.random_range(0..=changes.len());
        let ordered: bool = rng.random();
        for (position, change) in changes.iter().enumerate() {
            let survives = match survivors {
                Survivors::None => false,
                Survivors::Some if ordered => position < through,
                Survivors::Some => rng.random(),
                Survivors::All => true,
            };
            if survives {
                change.apply(&mut state.durable_names);
            }
        }
        state.names = state.durable_names.clone();
        let named: BTreeSet<FileId> = state.names.values().copied().collect();
        state.files.retain(|file, _| named.contains(file));
        for contents in state.files.values_mut() {
            contents.crash(&mut rng);
        }
        state.locks.clear();
        state.incarnation += 1;
        state.fail_next_sync = false;
        state.failed_sync = None;
        state.power_fails_at = None;
        state.counts.crashes += 1;
    }

    /// Ends the process but keeps the machine running: open files fail from now on, and all locks are released. All
    /// written data stays readable, but [`SimDisk::crash`] may still lose what was not synced.
    pub fn kill(&self) {
        let mut state = self.state();
        state.locks.clear();
        state.incarnation += 1;
        state.failed_sync = None;
        state.counts.kills += 1;
    }

    /// What the disk has done so far.
    pub fn counts(&self) -> DiskCounts {
        self.state().counts
    }

    /// Whether the disk has power. [`SimDisk::cut_power_after`] takes it away and
    /// [`SimDisk::crash`] restores it.
    pub fn has_power(&self) -> bool {
        self.state().check_power().is_ok()
    }

    /// Makes the next sync of a file fail, once. The data that it covered stays readable until the
    /// next crash, which loses it.
    pub fn fail_next_sync(&self) {
        self.state().fail_next_sync = true;
    }

    /// The first file whose sync has failed since the last [`SimDisk::crash`] or [`SimDisk::kill`].
    pub fn failed_sync(&self) -> Option<PathBuf> {
        self.state().failed_sync.clone()
    }

    /// Cancels [`SimDisk::fail_next_sync`], and [`SimDisk::cut_power_after`] unless the power is
    /// already gone.
    pub fn disarm(&self) {
        let mut state = self.state();
        state.fail_next_sync = false;
        if state.check_power().is_ok() {
            state.power_fails_at = None;
        }
    }

    /// Limits the total size of all files, in bytes; `None` removes the limit. Existing files stay,
    /// even if they exceed it.
    pub fn set_capacity(&self, bytes: impl Into<Option<u64>>) {
        self.state().capacity = bytes.into();
    }

    /// Makes every write fail with "no space" after half of its bytes, even within the file's
    /// current length. A full file system that copies on write behaves like this.
    pub fn refuse_writes(&self, refuse: bool) {
        self.state().refuse_writes = refuse;
    }

    /// The total size of all files, in bytes.
    pub fn used(&self) -> u64 {
        self.state().used()
    }

    /// The number of operations so far that changed or synced something.
    pub fn operations(&self) -> u64 {
        self.state().operations
    }

    /// Makes everything fail after `operations` more operations, until [`SimDisk::crash`] decides
    /// what survives and restores the power.
    pub fn cut_power_after(&self, operations: u64) {
        let mut state = self.state();
        state.power_fails_at = Some(state.operations + operations);
    }

    /// Returns a copy of this disk, with power, as the next process finds it after a kill. The copy
    /// has the same unsynced data.
    pub fn fork(&self) -> SimDisk {
        let mut state = self.state().clone();
        // The copy has no open files and no locks.
        state.incarnation += 1;
        state.locks.clear();
        state.power_fails_at = None;
        SimDisk {
            state: Arc::new(Mutex::new(state)),
        }
    }

    /// Flips one bit of a file, as a decaying disk does.
    ///
    /// # Panics
    /// If the file is missing or has no byte at `offset`.
    pub fn flip(&self, path: &Path, offset: u64, bit: u8) {
        let mut state = self.state();
        let file = *state.names.get(path).expect("the file exists");
        let contents = state.files.get_mut(&file).expect("a name has a file");
        assert!(offset < contents.len, "the file has a byte at this offset");
        let (number, inside, _) = pieces(offset, 1).next().expect("one byte is in a sector");
        for sectors in [&mut contents.current, &mut contents.durable] {
            let mut sector = sectors.get(&number).map_or([0; SECTOR_BYTES], |it| **it);
            sector[inside] ^= 1 << bit;
            sectors.insert(number, Arc::new(sector));
        }
    }

    fn file(&self, file: FileId, incarnation: u64) -> Box<dyn DiskFile> {
        Box::new(SimFile {
            state: Arc::clone(&self.state),
            file,
            incarnation,
        })
    }
}

impl Disk for SimDisk {
    fn space(&self, _path: &Path) -> Option<Space> {
        let state = self.state();
        let capacity = state.capacity?;
        Some(Space {
            total_bytes: capacity,
            free_bytes: capacity.saturating_sub(state.used()),
        })
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.count_operation()?;
        for ancestor in path.ancestors() {
            state.directories.insert(ancestor.to_owned());
        }
        Ok(())
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        let state = self.state();
        state.check_power()?;
        if !state.directories.contains(path) {
            return Err(io::ErrorKind::NotFound.into());
        }
        let names = state
            .names
            .keys()
            .filter(|name| name.parent() == Some(path));
        Ok(names
            .filter_map(|name| Some(name.file_name()?.to_str()?.to_owned()))
            .collect())
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let state = self.state();
        let file = state.find(path)?;
        Ok(self.file(file, state.incarnation))
    }

    fn create(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let mut state = self.state();
        state.count_operation()?;
        if state.names.contains_key(path) {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        if !path
            .parent()
            .is_some_and(|parent| state.directories.contains(parent))
        {
            return Err(io::ErrorKind::NotFound.into());
        }
        let file = state.next_file;
        state.next_file += 1;
        state.files.insert(file, Contents::default());
        state.change_name(NameChange::Create(path.to_owned(), file));
        Ok(self.file(file, state.incarnation))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.count_operation()?;
        let file = state.file_named(from)?;
        state.change_name(NameChange::Rename(from.to_owned(), to.to_owned(), file));
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.count_operation()?;
        state.file_named(path)?;
        state.change_name(NameChange::Remove(path.to_owned()));
        Ok(())
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.count_operation()?;
        let state = &mut *state;
        let (synced, rest) = std::mem::take(&mut state.name_changes)
            .into_iter()
            .partition(|change| change.is_in(path));
        state.name_changes = rest;
        let synced: Vec<NameChange> = synced;
        for change in synced {
            change.apply(&mut state.durable_names);
        }
        Ok(())
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Any + Send + Sync>> {
        let existing = self.state().find(path);
        match existing {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.create(path)?;
            }
            Err(error) => return Err(error),
            Ok(_) => {}
        }
        let mut state = self.state();
        if !state.locks.insert(path.to_owned()) {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        Ok(Box::new(SimLock {
            state: Arc::clone(&self.state),
            path: path.to_owned(),
            incarnation: state.incarnation,
        }))
    }
}

/// A held lock. Dropping it releases the lock, and so does a crash or a kill.
#[derive(Debug)]
struct SimLock {
    state: Arc<Mutex<State>>,
    path: PathBuf,
    incarnation: u64,
}

impl Drop for SimLock {
    fn drop(&mut self) {
        // A poisoned lock means that a test is failing already.
        if let Ok(mut state) = self.state.lock()
            && state.incarnation == self.incarnation
        {
            state.locks.remove(&self.path);
        }
    }
}

/// An open file.
#[derive(Debug)]
struct SimFile {
    state: Arc<Mutex<State>>,
    file: FileId,
    incarnation: u64,
}

impl SimFile {
    fn state(&self) -> io::Result<MutexGuard<'_, State>> {
        let state = self.state.lock().expect("no holder of this lock panics");
        if state.incarnation != self.incarnation {
            return Err(io::Error::other(
                "the file was opened by a process that is gone",
            ));
        }
        state.check_power()?;
        Ok(state)
    }
}

impl State {
    fn contents(&mut self, file: FileId) -> &mut Contents {
        self.files.get_mut(&file).expect("an open file is kept")
    }
}

impl DiskFile for SimFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.state()?.contents(self.file).len)
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        let mut state = self.state()?;
        let contents = state.contents(self.file);
        if offset + buffer.len() as u64 > contents.len {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        contents.read(offset, buffer);
        Ok(())
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let mut state = self.state()?;
        state.count_operation()?;
        state.check_space(self.file, offset + bytes.len() as u64)?;
        if state.refuse_writes {
            state.counts.refused += 1;
            let half = &bytes[..bytes.len() / 2];
            state.contents(self.file).write(offset, half);
            return Err(io::ErrorKind::StorageFull.into());
        }
        state.contents(self.file).write(offset, bytes);
        state.counts.writes += 1;
        state.counts.written_bytes += bytes.len() as u64;
        Ok(())
    }

    fn allocate(&self, bytes: u64) -> io::Result<()> {
        let mut state = self.state()?;
        state.count_operation()?;
        let space = state.check_space(self.file, bytes);
        let left = match (&space, state.capacity) {
            // Like some real file systems, an allocation uses up the free space before it fails.
            (Err(_), Some(capacity)) => capacity.saturating_sub(state.used()),
            _ => u64::MAX,
        };
        let contents = state.contents(self.file);
        contents.len = bytes.min(contents.len.saturating_add(left));
        space
    }

    fn sync_data(&self) -> io::Result<()> {
        let mut state = self.state()?;
        state.count_operation()?;
        if std::mem::take(&mut state.fail_next_sync) {
            // Like Linux's page cache, the disk forgets the data that it failed to write.
            state.contents(self.file).unsynced.clear();
            state.counts.failed_syncs += 1;
            if state.failed_sync.is_none() {
                let name = state.names.iter().find(|(_, file)| **file == self.file);
                state.failed_sync = name.map(|(path, _)| path.clone());
            }
            return Err(io::Error::other("the disk lost the write"));
        }
        state.contents(self.file).sync();
        state.counts.syncs += 1;
        Ok(())
    }
}
