//! Starts the threads on which reports are made.

use std::sync::mpsc::{self, Sender};
use std::{fs, io, mem, thread};

use rayon::{ThreadBuilder, ThreadPoolBuilder};

/// A login node has over a hundred cores, but allows each user only a few threads.
const MAX_THREADS: usize = 8;

/// The address space to allow for each thread. The allocator reserves up to 128 MiB for each, and
/// the data needs room too.
const ADDRESS_SPACE_PER_THREAD: u64 = 512 << 20;

/// Starts a bounded number of threads for this crate's parallel work, or as many as the system
/// allows. If none starts, the calling thread does all its work itself.
///
/// Without this call, the first report starts a thread for each core, and panics if it cannot.
pub fn start_threads() {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let limits = fs::read_to_string("/proc/self/limits").unwrap_or_default();
    let wanted = cores.min(max_threads(&limits));
    // The global pool can be built only once, so find out first how many threads start.
    let mut idle: Vec<_> = (0..wanted).map_while(|_| spawn_idle().ok()).collect();
    if idle.is_empty() {
        let alone = ThreadPoolBuilder::new().num_threads(1).use_current_thread();
        // This thread belongs to the pool from now on, so the pool must stay.
        mem::forget(alone.build());
        return;
    }
    let pool = ThreadPoolBuilder::new().num_threads(idle.len());
    let pool = pool.spawn_handler(|worker| {
        let thread = idle.pop().expect("there is a thread for each worker");
        thread
            .send(worker)
            .map_err(|_| io::ErrorKind::BrokenPipe.into())
    });
    // This fails only if there is a pool already.
    let _ = pool.build_global();
}

/// Starts a thread that waits for a worker to run.
fn spawn_idle() -> io::Result<Sender<ThreadBuilder>> {
    let (sender, receiver) = mpsc::channel();
    thread::Builder::new().spawn(move || receiver.recv().map(ThreadBuilder::run))?;
    Ok(sender)
}

/// Returns the most threads for a process with this text of `/proc/self/limits`.
fn max_threads(limits: &str) -> usize {
    let mut lines = limits.lines();
    let address_space = lines.find_map(|line| line.strip_prefix("Max address space"));
    let soft_limit = address_space.and_then(|limits| limits.split_whitespace().next());
    match soft_limit.and_then(|bytes| bytes.parse::<u64>().ok()) {
        Some(bytes) => (bytes / ADDRESS_SPACE_PER_THREAD).min(MAX_THREADS as u64) as usize,
        None => MAX_THREADS,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_address_space_allows_fewer_threads() {
        let threads = |limit| max_threads(&format!("Max address space  {limit}  unlimited  bytes"));
        assert_eq!(threads("unlimited"), 8);
        assert_eq!(threads("68719476736"), 8);
        assert_eq!(threads("1073741824"), 2);
        assert_eq!(threads("400000000"), 0);
    }
}
