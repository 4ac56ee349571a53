//! A batch reaches the part of the log that a delayed thread fills with zeros.

use std::any::Any;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Sender, channel};
use std::thread;
use std::time::Duration;

use telegraft_cluster::env::{Disk, DiskFile};
use telegraft_cluster::log::{Log, LogOptions};
use telegraft_cluster::raft::Append;
use telegraft_cluster::testbed::sim::SimDisk;

use crate::log_support::{Model, command, configuration, dir, options};

/// A log that did not wait for a piece of zeros would write its batch within this time.
const DELAY: Duration = Duration::from_millis(300);

/// A disk or a file that reports each piece of zeros, and writes it only after [`DELAY`].
#[derive(Debug)]
struct LateZeros<T>(T, Sender<()>);

impl Disk for LateZeros<Arc<SimDisk>> {
    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        Ok(Box::new(LateZeros(self.0.open(path)?, self.1.clone())))
    }
    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.create_dir_all(path)
    }
    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        self.0.list(path)
    }
    fn create(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        self.0.create(path)
    }
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.rename(from, to)
    }
    fn remove(&self, path: &Path) -> io::Result<()> {
        self.0.remove(path)
    }
    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.0.sync_dir(path)
    }
    fn lock(&self, path: &Path) -> io::Result<Box<dyn Any + Send + Sync>> {
        self.0.lock(path)
    }
}

impl DiskFile for LateZeros<Box<dyn DiskFile>> {
    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        if thread::current().name() == Some("log-zeros") {
            self.1.send(()).map_err(io::Error::other)?;
            thread::sleep(DELAY);
        }
        self.0.write_at(offset, bytes)
    }
    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        self.0.read_at(offset, buffer)
    }
    fn allocate(&self, bytes: u64) -> io::Result<()> {
        self.0.allocate(bytes)
    }
    fn sync_data(&self) -> io::Result<()> {
        self.0.sync_data()
    }
}

#[test]
fn a_delayed_fill_stops_early_and_overwrites_no_batch() {
    // A fill ends before its batch arrives if the machine holds the test up.
    assert!((0..10).any(|_| fills_stop_after_one_piece()));
}

/// Appends batches that reach into a fill, and checks the log after a crash.
fn fills_stop_after_one_piece() -> bool {
    let options = LogOptions {
        background_allocation: true,
        ..options(8 << 20)
    };
    let open = |disk: Arc<dyn Disk>| {
        Log::open(disk, dir(), Some(&configuration(3)), options.clone()).unwrap()
    };
    let (disk, (begun, pieces)) = (Arc::new(SimDisk::new()), channel());
    let (mut log, _) = open(Arc::new(LateZeros(Arc::clone(&disk), begun)));
    let (mut model, mut batch) = (Model::default(), 0);
    let mut append = |bytes| {
        batch += 1;
        let append = Append {
            batch,
            hard_state: None,
            entries: vec![command(batch, 1, &vec![7; bytes])],
        };
        model.apply(&append);
        log.append(vec![append]).unwrap();
    };
    append(100_000);
    // The second round shows that a stopped fill is continued.
    let have_stopped = (0..2).all(|_| {
        append(90);
        pieces
            .recv_timeout(Duration::from_secs(60))
            .expect("a small batch starts a fill");
        append(250_000);
        pieces.try_iter().count() == 0
    });
    drop(log);
    // The channel closes once no thread can write any more.
    for () in pieces {}
    disk.crash(1);
    let (log, recovered) = open(disk);
    assert_eq!(recovered.torn, None);
    model.check(&recovered.restored, &log.reader(), options.tail_bytes);
    have_stopped
}
