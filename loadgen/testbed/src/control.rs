//! Kills, stops, pauses and restarts single replicas.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use rustix::process::Signal;
use telegraft_cluster::raft::NodeId;

use super::process::{self, Process};
use super::{LocalCluster, LocalError, Replica, usage};

/// The time limit for a replica to stop. It needs up to 1.5 s to transfer its leadership, 8 s to
/// answer open requests, and 2 s to record its last committed entry.
const STOP_TIMEOUT: Duration = Duration::from_secs(12);
/// The time limit for SIGSTOP to take effect.
const PAUSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The time limit for a new process to handle SIGTERM. This takes milliseconds unless the machine
/// is overloaded.
const LISTEN_TIMEOUT: Duration = Duration::from_secs(5);

impl LocalCluster {
    /// Kills a replica with SIGKILL and waits until its process is gone.
    ///
    /// # Errors
    /// If there is no such replica, or if it does not end.
    pub async fn kill(&mut self, id: NodeId) -> Result<(), LocalError> {
        self.kill_together(&[id]).await
    }

    /// Like [`kill`](Self::kill), for several replicas. All get the signal before it waits for the first.
    ///
    /// # Errors
    /// Those of [`kill`](Self::kill).
    pub async fn kill_together(&mut self, ids: &[NodeId]) -> Result<(), LocalError> {
        let mut dying = Vec::new();
        for &id in ids {
            let index = self.index(id)?;
            if let Some(process) = self.members[index].process.take() {
                signal(id, &process, Signal::KILL)?;
                dying.push((id, process));
            }
        }
        for (id, process) in dying {
            kill(id, &process).await?;
        }
        Ok(())
    }

    /// Starts a stopped replica again with the same directory and ports. Does not wait until it
    /// serves.
    ///
    /// # Errors
    /// If there is no such replica, if it runs, or if it cannot be started.
    pub async fn restart(&mut self, id: NodeId) -> Result<(), LocalError> {
        let index = self.index(id)?;
        if self.members[index].is_running() {
            return Err(LocalError::AlreadyRunning(id));
        }
        if self.withheld_at_start.contains(&id) {
            let problem = "cannot use its directory, and must be replaced".to_owned();
            return Err(LocalError::Replica { id, problem });
        }
        self.spawn(index)
    }

    /// Replaces the extra command-line arguments of the replicas that start from now on.
    pub fn set_arguments(&mut self, arguments: Vec<String>) {
        self.options.arguments = arguments;
    }

    /// Sends SIGTERM to a replica and waits until its process is gone. Another [`Program`](super::Program) has also
    /// stopped cleanly if the signal ends it, or if it then exits with 1 or 143.
    ///
    /// # Errors
    /// If there is no such replica, if it does not stop cleanly, or if it does not stop in time and
    /// is killed.
    pub async fn terminate(&mut self, id: NodeId) -> Result<(), LocalError> {
        let index = self.index(id)?;
        let Some(process) = self.members[index].process.take() else {
            return Ok(());
        };
        if self.options.program.is_some() {
            stop_program(id, &process).await
        } else {
            stop_process(&self.members[index].replica, &process).await
        }
    }

    /// Pauses a replica with SIGSTOP until [`resume`](Self::resume). Its connections stay open.
    ///
    /// # Errors
    /// If there is no such replica, or if it does not run.
    pub async fn pause(&mut self, id: NodeId) -> Result<(), LocalError> {
        let process = self.running(id)?;
        signal(id, process, Signal::STOP)?;
        // The signal takes effect with a delay, in which the replica continues.
        let deadline = Instant::now() + PAUSE_TIMEOUT;
        let runs = |pid: &u32| !usage::is_stopped(*pid).unwrap_or(true);
        while process.alive().iter().any(runs) {
            if Instant::now() >= deadline {
                let problem = format!("did not pause within {PAUSE_TIMEOUT:?}");
                return Err(LocalError::Replica { id, problem });
            }
            tokio::time::sleep(process::POLL).await;
        }
        Ok(())
    }

    /// Continues a paused replica with SIGCONT.
    ///
    /// # Errors
    /// If there is no such replica, or if it does not run.
    pub async fn resume(&mut self, id: NodeId) -> Result<(), LocalError> {
        signal(id, self.running(id)?, Signal::CONT)
    }

    fn running(&self, id: NodeId) -> Result<&Process, LocalError> {
        let member = &self.members[self.index(id)?];
        member
            .process
            .as_ref()
            .filter(|_| member.is_running())
            .ok_or(LocalError::NotRunning(id))
    }
}

fn signal(id: NodeId, process: &Process, signal: Signal) -> Result<(), LocalError> {
    process
        .signal(signal)
        .map_err(LocalError::io(format!("signal replica {id}")))
}

pub(super) async fn kill(id: NodeId, process: &Process) -> Result<(), LocalError> {
    let killed = process.kill().await;
    killed.map_err(LocalError::io(format!("kill replica {id}")))
}

/// Stops a replica with SIGTERM, and with SIGKILL if that takes too long.
pub(super) async fn stop_process(replica: &Replica, process: &Process) -> Result<(), LocalError> {
    let id = replica.id;
    // A paused process would not handle SIGTERM.
    signal(id, process, Signal::CONT)?;
    wait_until_sigterm_is_handled(process).await;
    end_by_sigterm(id, process, |status| status.success()).await
}

/// Like [`stop_process`], for another program. Some programs raise SIGTERM again after they have cleaned up, and some
/// exit with 1. Java and shells exit with 128 plus the signal's number.
async fn stop_program(id: NodeId, process: &Process) -> Result<(), LocalError> {
    let was_running = process.exited().is_none();
    signal(id, process, Signal::CONT)?;
    end_by_sigterm(id, process, |status| {
        let obeyed = status.signal() == Some(Signal::TERM.as_raw())
            || matches!(status.code(), Some(1 | 143));
        status.success() || was_running && obeyed
    })
    .await
}

async fn end_by_sigterm(
    id: NodeId,
    process: &Process,
    is_clean: impl FnOnce(ExitStatus) -> bool,
) -> Result<(), LocalError> {
    signal(id, process, Signal::TERM)?;
    match process.wait(STOP_TIMEOUT).await {
        Some(status) if is_clean(status) => Ok(()),
        Some(status) => Err(LocalError::Replica {
            id,
            problem: format!(
                "did not stop cleanly ({status}):\n{}",
                process.last_log_lines()
            ),
        }),
        None => {
            kill(id, process).await?;
            Err(LocalError::Replica {
                id,
                problem: format!(
                    "did not stop within {STOP_TIMEOUT:?} of SIGTERM, and was killed:\n{}",
                    process.last_log_lines()
                ),
            })
        }
    }
}

/// Waits until the process handles SIGTERM itself, for [`LISTEN_TIMEOUT`] at most. Before that,
/// SIGTERM would kill the process, which would look like an unclean stop.
async fn wait_until_sigterm_is_handled(process: &Process) {
    let deadline = Instant::now() + LISTEN_TIMEOUT;
    while process.exited().is_none()
        && !usage::catches(process.pid(), Signal::TERM).unwrap_or(true)
        && Instant::now() < deadline
    {
        tokio::time::sleep(process::POLL).await;
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::process::Command;

    use super::*;

    #[tokio::test]
    async fn a_process_that_has_just_started_stops_cleanly() {
        let dir = tempfile::tempdir().expect("a directory");
        let replica = Replica {
            id: 1,
            url: String::new(),
            peer: String::new(),
            pid: 0,
            data_dir: PathBuf::new(),
        };
        let mut starting = Command::new("sh");
        starting.args([
            "-c",
            "sleep 0.3; trap 'exit 0' TERM; while :; do sleep 0.01; done",
        ]);
        let process = Process::spawn(starting, &dir.path().join("log"), process::Scope::Alone)
            .expect("there is a shell");
        let ended = stop_process(&replica, &process).await;
        assert!(ended.is_ok(), "{ended:?}");
    }
}
