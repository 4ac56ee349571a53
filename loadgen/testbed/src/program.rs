//! Clusters of programs other than Telegraft. They start and stop in the same way as Telegraft's clusters.

use std::error::Error;
use std::ffi::OsString;
use std::fmt::Debug;
use std::fs;
use std::io;
use std::os::unix::process::CommandExt;
use std::path;
use std::process::Command;
use std::time::Instant;

use rustix::process::{Signal, getppid, set_parent_process_death_signal};
use telegraft_cluster::env::BoxFuture;
use tokio::time::sleep;

use super::command::telegraft;
use super::ready::READY_POLL;
use super::{LocalCluster, LocalError, Member, Replica};

/// Why a cluster of another program does not serve yet.
pub type NotReady = Box<dyn Error + Send + Sync>;

/// Another program whose processes form a cluster.
pub trait Program: Debug + Send + Sync {
    /// Returns the command that starts `member`, one of `members`. Its data directory exists. The process gets the command's
    /// arguments and working directory, and the variables that it sets or removes by name.
    ///
    /// In `members`, each `peer` is the address that the others dial. `member.peer` is the address that this process binds.
    /// The two differ only with [`Links::Faulty`](super::Links::Faulty), where the first one is a proxy, and behind NAT. A
    /// process that tells its peers an address must then tell them the one in `members`, or they get around the proxy.
    ///
    /// # Errors
    /// If a file that the program needs cannot be written.
    fn command(&self, members: &[Replica], member: &Replica) -> io::Result<Command>;

    /// Checks that the cluster serves.
    fn ready<'a>(&'a self, members: &'a [Replica]) -> BoxFuture<'a, Result<(), NotReady>>;
}

/// Replaces this process by another program, which the kernel kills when `launcher` ends. Returns only if that fails.
pub fn become_companion(launcher: u32, program: &OsString, arguments: &[OsString]) -> io::Error {
    if let Err(error) = set_parent_process_death_signal(Some(Signal::KILL)) {
        return error.into();
    }
    // The launcher may have ended before the signal was requested.
    let parent = getppid().map(|parent| parent.as_raw_nonzero().get().unsigned_abs());
    if parent != Some(launcher) {
        return io::Error::other("the launcher has ended");
    }
    Command::new(program).args(arguments).exec()
}

impl LocalCluster {
    /// Returns the command that starts a member. The `telegraft` binary runs first and becomes the program, so that the
    /// program ends with this process.
    pub(super) fn program_command(
        &self,
        program: &dyn Program,
        member: &Member,
    ) -> io::Result<Command> {
        let replica = Replica {
            url: self.options.url(member.reservation.listen),
            peer: member.reservation.peer_listen.to_string(),
            ..member.replica.clone()
        };
        fs::create_dir_all(&replica.data_dir)?;
        let own = program.command(&self.all_replicas(), &replica)?;
        let mut binary = self.options.binary.clone();
        // A relative path would begin in the program's working directory. A mere name is searched in `PATH`.
        if binary.components().count() > 1 {
            binary = path::absolute(binary)?;
        }
        let mut command = telegraft(&binary, replica.id, self.network.as_ref());
        command
            .args(["companion", "--of", &std::process::id().to_string(), "--"])
            .arg(own.get_program())
            .args(own.get_args());
        for (name, value) in own.get_envs() {
            match value {
                Some(value) => command.env(name, value),
                None => command.env_remove(name),
            };
        }
        if let Some(directory) = own.get_current_dir() {
            command.current_dir(directory);
        }
        Ok(command)
    }

    /// Waits until the other program's cluster serves.
    pub(super) async fn wait_for_program(&self, program: &dyn Program) -> Result<(), LocalError> {
        let timeout = self.options.ready_timeout;
        let deadline = Instant::now() + timeout;
        let replicas = self.replicas();
        loop {
            if let Some((_, end)) = self.ended().into_iter().next() {
                return Err(LocalError::NotServing(end));
            }
            let why = match program.ready(&replicas).await {
                Ok(()) => return Ok(()),
                Err(why) => why,
            };
            if Instant::now() >= deadline {
                return Err(LocalError::NotServing(format!(
                    "the cluster does not serve after {timeout:?}: {why}{}\nits logs are {}",
                    self.unknown_dialers(),
                    self.options.data_dir.join("node-<id>.log").display()
                )));
            }
            sleep(READY_POLL).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::sync::{Arc, Mutex};

    use super::*;
    use crate::{Links, LocalOptions};

    /// Shells that write what they were given into a file, and then run a script.
    #[derive(Debug)]
    struct Shells {
        directory: PathBuf,
        /// For each start, the address that the peers dial and the one to bind.
        addresses: Mutex<Vec<(String, String)>>,
    }

    impl Program for Shells {
        fn command(&self, members: &[Replica], member: &Replica) -> io::Result<Command> {
            let listed = members.iter().find(|listed| listed.id == member.id);
            let dialed = listed.expect("it is a member").peer.clone();
            let mut addresses = self.addresses.lock().expect("nobody has panicked");
            addresses.push((dialed, member.peer.clone()));
            let on_sigterm = ["-", "'exit 1'", "'exit 2'"][member.id as usize - 1];
            let script = format!(
                "trap {on_sigterm} TERM; echo \"$GIVEN ${{HOME-none}}\" > new-{0}; mv new-{0} given-{0}; \
                 while :; do sleep 0.01; done",
                member.id
            );
            let mut command = Command::new("sh");
            command.args(["-c", &script]).current_dir(&self.directory);
            command.env("GIVEN", "set").env_remove("HOME");
            Ok(command)
        }

        fn ready<'a>(&'a self, members: &'a [Replica]) -> BoxFuture<'a, Result<(), NotReady>> {
            Box::pin(async move {
                for member in members {
                    fs::metadata(self.directory.join(format!("given-{}", member.id)))?;
                }
                Ok(())
            })
        }
    }

    #[tokio::test]
    async fn a_program_gets_its_surroundings_and_addresses_and_can_be_controlled() {
        let directory = tempfile::tempdir().expect("a directory");
        // The shell stands in for the binary, and reads its subcommand as a script.
        let companion = directory.path().join("companion");
        fs::write(companion, "shift 3; exec \"$@\"").expect("it is writable");
        let shells = Arc::new(Shells {
            directory: directory.path().to_owned(),
            addresses: Mutex::default(),
        });
        let options = LocalOptions {
            links: Links::Faulty { seed: 1 },
            program: Some(shells.clone()),
            ..LocalOptions::new("sh", directory.path().join("data"))
        };
        let mut cluster = LocalCluster::start(options).await.expect("it starts");
        let given = fs::read_to_string(directory.path().join("given-1"));
        assert_eq!(given.expect("it is ready"), "set none\n");

        cluster.pause(1).await.expect("it runs");
        cluster.resume(1).await.expect("it runs");
        cluster.kill(1).await.expect("it runs");
        cluster.restart(1).await.expect("it is gone");
        let addresses = shells
            .addresses
            .lock()
            .expect("nobody has panicked")
            .clone();
        assert!(addresses.iter().all(|(dialed, bound)| dialed != bound));
        assert_eq!(addresses[3], addresses[0]);
        let dialers = cluster.fault_links.as_ref().and_then(|it| it.dialers());
        let noted = dialers.expect("the proxies pass bytes").pids()[&1];
        assert_eq!(noted, cluster.replicas()[0].pid);

        cluster.terminate(1).await.expect("the signal ends it");
        cluster.terminate(2).await.expect("it exits with 1");
        let error = cluster.terminate(3).await.expect_err("it exits with 2");
        assert!(
            error.to_string().contains("did not stop cleanly"),
            "{error}"
        );
    }
}
