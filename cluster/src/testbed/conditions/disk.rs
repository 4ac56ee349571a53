//! A disk whose syncs take at least a set time.

use std::any::Any;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::env::{Disk, DiskFile, Space};

/// A disk whose syncs take at least `sync_time`.
#[derive(Debug)]
pub(super) struct SlowDisk {
    sync_time: Duration,
    disk: Arc<dyn Disk>,
}

impl SlowDisk {
    pub(super) fn new(sync_time: Duration, disk: Arc<dyn Disk>) -> Self {
        SlowDisk { sync_time, disk }
    }

    fn file(&self, file: Box<dyn DiskFile>) -> Box<dyn DiskFile> {
        Box::new(SlowFile {
            sync_time: self.sync_time,
            file,
        })
    }
}

/// Does `sync`, and returns after `sync_time` at the earliest.
fn sync_slowly(sync_time: Duration, sync: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    let begun = Instant::now();
    let synced = sync();
    std::thread::sleep(sync_time.saturating_sub(begun.elapsed()));
    synced
}

impl Disk for SlowDisk {
    fn space(&self, path: &Path) -> Option<Space> {
        self.disk.space(path)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.disk.create_dir_all(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        self.disk.list(path)
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        self.disk.open(path).map(|file| self.file(file))
    }

    fn create(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        self.disk.create(path).map(|file| self.file(file))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.disk.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.disk.remove(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        sync_slowly(self.sync_time, || self.disk.sync_dir(path))
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Any + Send + Sync>> {
        self.disk.lock(path)
    }
}

#[derive(Debug)]
struct SlowFile {
    sync_time: Duration,
    file: Box<dyn DiskFile>,
}

impl DiskFile for SlowFile {
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        self.file.read_at(offset, buffer)
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.file.write_at(offset, bytes)
    }

    fn allocate(&self, bytes: u64) -> io::Result<()> {
        self.file.allocate(bytes)
    }

    fn sync_data(&self) -> io::Result<()> {
        sync_slowly(self.sync_time, || self.file.sync_data())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testbed::sim::SimDisk;

    #[test]
    fn a_sync_takes_its_time_and_keeps_the_data() {
        let plain = Arc::new(SimDisk::new());
        let disk = SlowDisk::new(Duration::from_millis(20), Arc::clone(&plain) as _);
        let (directory, path) = (Path::new("data"), Path::new("data/file"));
        disk.create_dir_all(directory).expect("the disk works");
        let file = disk.create(path).expect("it is new");
        let begun = Instant::now();
        file.write_at(0, b"text").expect("there is space");
        file.sync_data().expect("the disk works");
        disk.sync_dir(directory).expect("the disk works");
        assert!(begun.elapsed() >= Duration::from_millis(40));

        plain.crash(1);
        let mut text = [0; 4];
        let file = disk.open(path).expect("it was synced");
        file.read_at(0, &mut text).expect("it was synced");
        assert_eq!(&text, b"text");
    }
}
