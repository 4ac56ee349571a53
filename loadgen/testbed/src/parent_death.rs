//! Ends a replica's process with its launcher, so that no process is left behind.
//!
//! There are two mechanisms, because each has a gap. The kernel kills a replica when the thread
//! that started it ends, even if the replica is paused. But it does nothing if the launcher ends
//! before the replica has requested this. Second, the replica's standard input is a pipe that only
//! the launcher holds open, so the replica sees its end whenever the launcher ends. But a paused
//! replica does not read.

use std::fs;
use std::io;
use std::process::{Child, Command};
use std::sync::{Mutex, PoisonError, mpsc};

use rustix::process::{Signal, set_parent_process_death_signal};
use telegraft_types::say;

use super::command::NAME;

/// A command to start, and the channel that returns its process.
type Request = (Command, mpsc::Sender<io::Result<Child>>);

/// Starts a process from a thread that lives as long as this program. The kernel kills the process
/// when that thread ends, and threads of an async runtime end when they are idle.
pub(super) fn spawn(command: Command) -> io::Result<Child> {
    static STARTER: Mutex<Option<mpsc::Sender<Request>>> = Mutex::new(None);
    let (reply, started) = mpsc::channel();
    {
        let mut starter = STARTER.lock().unwrap_or_else(PoisonError::into_inner);
        let requests = match starter.take() {
            Some(requests) => requests,
            None => start_starter()?,
        };
        let sent = starter.insert(requests).send((command, reply));
        sent.expect("the thread lives as long as the program");
    }
    started.recv().expect("each request is answered")
}

fn start_starter() -> io::Result<mpsc::Sender<Request>> {
    let (requests, received) = mpsc::channel::<Request>();
    std::thread::Builder::new()
        .name("starter".to_owned())
        .spawn(move || {
            for (mut command, reply) in received {
                // The requester waits for this reply.
                let _ = reply.send(command.spawn());
            }
        })?;
    Ok(requests)
}

/// Ends this process when its launcher ends, for any reason. Only for processes that a
/// [`LocalCluster`](super::LocalCluster) has started.
///
/// # Errors
/// If the system refuses the signal or the thread.
pub fn end_with_launcher() -> io::Result<()> {
    // A program started from a path in `/proc` would appear as `exe` in process lists.
    let _ = fs::write("/proc/self/comm", NAME);
    set_parent_process_death_signal(Some(Signal::KILL))?;
    // The launcher may have ended before the signal was requested. The pipe shows that.
    std::thread::Builder::new()
        .name("lifeline".to_owned())
        .spawn(wait_for_end_of_stdin)
        .map(drop)
}

fn wait_for_end_of_stdin() {
    // An error ends the input, too.
    let _ = io::copy(&mut io::stdin().lock(), &mut io::sink());
    say!("telegraft: the launcher has ended, and so does this replica");
    // Nobody is waiting for a clean shutdown, and the log survives a kill.
    std::process::exit(1);
}
