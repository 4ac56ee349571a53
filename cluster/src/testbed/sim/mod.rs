//! A simulated world for whole nodes: virtual time, network, disks and processes, all from one
//! seed.
//!
//! It needs a current-thread tokio runtime with paused time. Such a runtime advances its clock to
//! the next timer whenever nothing else can run, so a simulated minute takes only as long as its
//! computation. That clock has a resolution of one millisecond and rounds shorter times up.

mod connection;
mod disk;
mod draw;
mod faults;
mod gate;
mod network;
mod node;
mod pipe;
mod spawner;
mod stream;
mod trace;

pub use disk::{CrashState, CrashStates, DiskCounts, SimDisk};
pub use faults::{Cut, LinkFaults};
pub use network::{NetworkCounts, SimNetwork};
pub use node::SimNode;
pub use spawner::SimSpawner;
pub use stream::{SimListener, SimStream, SimTransport};
