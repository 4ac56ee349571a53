//! The environment of a node: clock, disk, network, threads and randomness. Production uses the operating
//! system's, and a simulation uses those of `testbed::sim`.

mod clock;
mod disk;
mod fs_disk;
mod guarded;
mod observer;
mod owned_disk;
mod read_only_disk;
mod spawner;
mod transport;

use std::sync::Arc;

use rand::TryRng;
use rand::rngs::{SysError, SysRng};

pub use clock::{Clock, SystemClock};
pub use disk::{Disk, DiskFile, Space};
pub use fs_disk::FsDisk;
pub use guarded::DescriptorPermit;
pub(crate) use guarded::guarded;
pub use observer::{Observer, Queues};
pub(crate) use owned_disk::OwnedDisk;
pub use read_only_disk::ReadOnlyDisk;
pub(crate) use spawner::blocking;
pub use spawner::{BlockingActor, BlockingWork, Spawner, ThreadSpawner};
pub use transport::{
    BoxFuture, Listener, Stream, TcpAccept, TcpTransport, Transport, with_long_queue,
};

/// The environment of a node.
#[derive(Clone, Debug)]
pub struct Env {
    /// The clocks.
    pub clock: Arc<dyn Clock>,
    /// The disk that holds the data directory.
    pub disk: Arc<dyn Disk>,
    /// Connects to peers.
    pub transport: Arc<dyn Transport>,
    /// Starts actors and blocking work.
    pub spawner: Arc<dyn Spawner>,
    /// The seed of all random numbers of the node.
    pub seed: u64,
    /// A simulator that observes the node; none in production.
    pub observer: Option<Arc<dyn Observer>>,
}

impl Env {
    /// Returns the operating system's environment, with a random seed.
    ///
    /// # Errors
    /// The system has no random numbers.
    pub fn system() -> Result<Env, SysError> {
        Ok(Env {
            clock: Arc::new(SystemClock),
            disk: Arc::new(FsDisk),
            transport: Arc::new(TcpTransport),
            spawner: Arc::new(ThreadSpawner),
            seed: SysRng.try_next_u64()?,
            observer: None,
        })
    }
}
