//! Uploads a user's own program to the hosts, and registers it with their agents.
//!
//! `selection.rs` chooses its files, `copy.rs` carries them to the hosts, and `start.rs` says why
//! its replicas do not serve.
//!
//! ⚠ Only the user's command sends a program's description to an agent. All other messages have
//! only the program's name, so a suite or a result cannot inject a command line.

pub(super) mod copy;
mod selection;
pub(super) mod start;

use std::collections::VecDeque;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use indicatif::HumanBytes;
pub(crate) use selection::SCRIPT_EXTENSIONS;
use selection::Selection;
use serde::{Deserialize, Serialize};
use telegraft_formats::suite::{HostList, SuiteError};
use telegraft_formats::systems::{OPTIONAL_PARTS, Promises, System, SystemFile};
use telegraft_formats::workload::counted;
use telegraft_types::say;

use super::channel::{Pending, QUEUE_CAPACITY};
use super::meter::CopyProgress;
use super::protocol::Request;
use super::survey::collect_responses;
use super::transfer::join_inside;
use super::{HostError, HostIndex, Hosts, in_parallel};

/// The subdirectory of an agent's workspace that holds the programs. It is removed with the
/// workspace.
const DIRECTORY: &str = "programs";
/// The number of batches in flight when an upload begins.
const INITIAL_WINDOW: usize = 4;
/// The window shrinks if a batch takes longer than this. After Ctrl-C, the clean-up waits behind
/// all batches in flight.
const TARGET_DELAY: Duration = Duration::from_secs(1);

/// A program, with the files that the hosts get.
#[derive(Clone, Debug)]
pub(crate) struct Upload {
    pub(crate) file: &'static SystemFile,
    selection: Selection,
}

/// A [`SystemFile`] without its directory, which differs on each host.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ProgramDescription {
    name: String,
    /// The path on the user's machine, for messages.
    path: String,
    text: String,
    command: Vec<String>,
    peer: String,
    promises: Promises,
}

/// A batch that the host has not acknowledged yet.
struct BatchInFlight {
    pending: Pending,
    bytes: u64,
    sent_at: Instant,
}

impl Upload {
    /// Chooses the files of the user's programs among `systems`. Returns none without hosts.
    ///
    /// # Errors
    /// The user has not accepted runs without TLS, or the files cannot be uploaded.
    pub(crate) fn all(
        systems: &[System],
        hosts: Option<&HostList>,
    ) -> Result<Vec<Upload>, SuiteError> {
        let Some(hosts) = hosts else {
            return Ok(Vec::new());
        };
        systems
            .iter()
            .filter_map(|system| system.file())
            .map(|file| Upload::new(file, hosts).map_err(SuiteError::Override))
            .collect()
    }

    fn new(file: &'static SystemFile, hosts: &HostList) -> Result<Upload, String> {
        if !hosts.insecure {
            return Err(format!(
                "{} has no TLS, so anyone who reaches the hosts could use its cluster: add --insecure to accept that",
                file.name
            ));
        }
        let selection =
            Selection::new(file).map_err(|why| format!("{}: {why}", file.path.display()))?;
        Ok(Upload { file, selection })
    }

    /// Lists the files for `--explain`.
    pub(crate) fn explain(uploads: &[Upload]) -> String {
        let mut text = String::new();
        for upload in uploads {
            text += &format!("\nTo upload to the hosts: {}\n", upload.title());
            for line in upload.selection.printable_paths() {
                text += &format!("  {line}\n");
            }
            for omission in upload.selection.omissions() {
                text += &format!("{omission}\n");
            }
        }
        text
    }

    /// For example `2 files of mine (24 KiB)`.
    fn title(&self) -> String {
        let files = counted(self.selection.files().count(), "file");
        let bytes = HumanBytes(self.selection.bytes());
        format!("{files} of {} ({bytes})", self.file.name)
    }

    pub(super) fn description(&self) -> ProgramDescription {
        ProgramDescription {
            name: self.file.name.clone(),
            path: self.file.path.display().to_string(),
            text: self.file.text.clone(),
            command: self.selection.command.clone(),
            peer: self.file.peer.clone(),
            promises: self.file.promises(),
        }
    }
}

impl ProgramDescription {
    /// Returns the system that runs in `parent/<name>`. Its file is leaked, because the public
    /// [`System`] is `Copy` and holds a `&'static SystemFile`. An agent registers its programs
    /// once.
    fn into_system(self, parent: &Path) -> Result<System, String> {
        let directory = join_inside(parent, Path::new(&self.name))?;
        fs::create_dir_all(&directory)
            .map_err(|error| format!("cannot create {}: {error}", directory.display()))?;
        let features = OPTIONAL_PARTS.into_iter().map(|(_, promise)| promise);
        Ok(System::File(Box::leak(Box::new(SystemFile {
            has: features
                .filter(|promise| self.promises.has(*promise))
                .collect(),
            name: self.name,
            path: self.path.into(),
            directory,
            text: self.text,
            command: self.command,
            peer: self.peer,
        }))))
    }
}

impl Hosts {
    /// Makes the user's programs known to the agent that has this `workspace`.
    pub(super) fn register_programs(
        &self,
        programs: Vec<ProgramDescription>,
        workspace: &Path,
    ) -> Result<(), String> {
        let parent = workspace.join(DIRECTORY);
        let systems = programs
            .into_iter()
            .map(|program| program.into_system(&parent));
        let systems = systems.collect::<Result<_, _>>()?;
        self.programs.get_or_init(|| systems);
        Ok(())
    }

    /// Writes files of the program with this name, on an agent's host.
    pub(super) fn write_files(&self, name: &str, batch: &copy::Batch) -> Result<(), String> {
        let file = self.system(name)?.file();
        let directory = &file.ok_or("a built-in system has no files")?.directory;
        batch.write(directory)
    }

    /// Copies the files of the programs to the hosts of the first `replicas` replicas.
    pub(crate) fn install(
        &self,
        uploads: &[Upload],
        replicas: usize,
        quiet: bool,
    ) -> Result<(), HostError> {
        let systems = uploads.iter().map(|upload| System::File(upload.file));
        self.programs.get_or_init(|| systems.collect());
        let mut replica_hosts = self.roster.replica_hosts();
        replica_hosts.truncate(replicas);
        for upload in uploads {
            if !quiet {
                for omission in upload.selection.omissions() {
                    say!("{omission}");
                }
            }
            let progress = CopyProgress::new(upload.title(), quiet);
            progress.add_to_total(upload.selection.bytes() * replica_hosts.len() as u64);
            let upload_to_host = |host: &HostIndex| self.upload_to_host(*host, upload, &progress);
            collect_responses(in_parallel(&replica_hosts, upload_to_host))?;
        }
        Ok(())
    }

    /// Sends the files to one host, with a sliding window of batches in flight.
    fn upload_to_host(
        &self,
        host: HostIndex,
        upload: &Upload,
        progress: &CopyProgress,
    ) -> Result<(), HostError> {
        let channel = &self.login(host).channel;
        let host_error = |error| self.channel_error(host, error);
        let mut batches = copy::batches(&upload.file.directory, &upload.selection);
        let mut in_flight = VecDeque::new();
        let mut window = INITIAL_WINDOW;
        loop {
            for batch in batches.by_ref().take(window - in_flight.len()) {
                let batch = batch.map_err(|why| self.failed(host, why))?;
                let bytes = batch.bytes.len() as u64;
                let pending = channel.send(Request::Install(upload.file.name.clone(), batch));
                in_flight.push_back(BatchInFlight {
                    pending: pending.map_err(host_error)?,
                    bytes,
                    sent_at: Instant::now(),
                });
            }
            let Some(oldest) = in_flight.pop_front() else {
                return Ok(());
            };
            channel.wait(&oldest.pending).map_err(host_error)?;
            progress.advance(oldest.bytes);
            let is_slow = oldest.sent_at.elapsed() > TARGET_DELAY;
            window = if is_slow { window - 1 } else { window + 1 };
            // The window stays below the channel's queue, so that no request blocks on a dead link.
            window = window.clamp(1, QUEUE_CAPACITY - 1);
        }
    }

    /// Returns the system with this name: a built-in one, or a program that the user's command line
    /// has named.
    pub(crate) fn system(&self, name: &str) -> Result<System, String> {
        let user_programs = self.programs.get().into_iter().flatten().copied();
        let found = System::ALL
            .into_iter()
            .chain(user_programs)
            .find(|system| system.name() == name);
        found.ok_or_else(|| format!("the command line has named no system {name:?}"))
    }

    /// Resolves `names` to the systems that override those in a suite's text. Returns `None` if all
    /// are built in, because the suite's text then names them itself.
    pub(crate) fn system_overrides(&self, names: &[String]) -> Result<Option<Vec<System>>, String> {
        let systems = names.iter().map(|name| self.system(name));
        let systems: Vec<System> = systems.collect::<Result<_, _>>()?;
        let has_user_program = systems.iter().any(|system| system.file().is_some());
        if has_user_program {
            Ok(Some(systems))
        } else {
            Ok(None)
        }
    }
}
