//! The process group of another program. Its first process may be a script or `go run`, whose child is the server.

use std::io;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, ExitStatus, Stdio};

use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};

/// A shell script that waits for the end of its input, and then kills the group that its argument names.
const GUARD: &str = r#"read -r line; kill -s KILL -- "-$1""#;

/// Kills a group when the launcher ends, for any reason. The kernel would kill only the group's first process.
///
/// The guard is outside the group, so that it runs while the group is paused. Only the launcher holds its input open.
#[derive(Debug)]
pub(super) struct Guard(Child);

impl Guard {
    pub(super) fn start(group: u32) -> io::Result<Guard> {
        let mut command = Command::new("/bin/sh");
        command
            .args(["-c", GUARD, "telegraft-guard", &group.to_string()])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0);
        command.spawn().map(Guard)
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        // Both fail only if the guard is gone already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Returns the exit status of a child that has ended, and leaves it a zombie. The zombie keeps the group's id in use,
/// so a signal to the group cannot reach an unrelated process.
pub(super) fn peek_status(child: Pid) -> Option<ExitStatus> {
    let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    let status = waitid(WaitId::Pid(child), options).ok()??;
    // As in wait(2), the second byte is the exit code, and the first one the signal.
    let raw = status.exit_status().map(|code| code << 8);
    raw.or(status.terminating_signal())
        .map(ExitStatus::from_raw)
}
