//! A user's own program on the hosts.
//!
//! `selection.rs` chooses its files, `copy.rs` carries them to the hosts, and `start.rs` says why its replicas do not serve.
//!
//! ⚠ Only the user's command tells an agent of a program. All other messages have only the program's name.
//! So no suite and no result can bring a command line along.

pub(super) mod copy;
mod selection;
pub(super) mod start;

use std::collections::VecDeque;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use indicatif::HumanBytes;
use selection::Selection;
use serde::{Deserialize, Serialize};
use telegraft_cluster::say;
use telegraft_formats::suite::{HostList, SuiteError};
use telegraft_formats::systems::{OPTIONAL_PARTS, Promises, System, SystemFile};
use telegraft_formats::workload::counted;

use super::channel::QUEUE;
use super::meter::Meter;
use super::protocol::Request;
use super::survey::all_or_problems;
use super::transfer::below;
use super::{HostError, HostIndex, Hosts, in_parallel};

/// The directory of the programs, in that of an agent. It is removed with the agent's other files.
const DIRECTORY: &str = "programs";
/// The number of batches in flight when an upload begins.
const INITIAL_WINDOW: usize = 4;
/// The window shrinks if a batch takes longer than this. After Ctrl-C, the clean-up waits behind all batches in flight.
const TARGET_DELAY: Duration = Duration::from_secs(1);

/// A program, with the files that the hosts get.
#[derive(Clone, Debug)]
pub(crate) struct Upload {
    pub(crate) file: &'static SystemFile,
    selection: Selection,
}

/// A [`SystemFile`] without its directory, which is another on each host.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Description {
    name: String,
    /// The path on the user's machine, for messages.
    path: String,
    text: String,
    command: Vec<String>,
    peer: String,
    promises: Promises,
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
        let upload = |file: &'static SystemFile| {
            if !hosts.insecure {
                return Err(format!(
                    "{} has no TLS, so anyone who reaches the hosts could use its cluster: add --insecure to accept that",
                    file.name
                ));
            }
            let selection = Selection::of(file);
            let selection = selection.map_err(|why| format!("{}: {why}", file.path.display()))?;
            Ok(Upload { file, selection })
        };
        let files = systems.iter().filter_map(|system| system.file());
        let uploads: Result<_, String> = files.map(upload).collect();
        uploads.map_err(SuiteError::Override)
    }

    /// Lists the files for `--explain`.
    pub(crate) fn explain(uploads: &[Upload]) -> String {
        let mut text = String::new();
        for upload in uploads {
            text += &format!("\nTo upload to the hosts: {}\n", upload.title());
            for line in upload.selection.lines() {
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

    pub(super) fn description(&self) -> Description {
        Description {
            name: self.file.name.clone(),
            path: self.file.path.display().to_string(),
            text: self.file.text.clone(),
            command: self.selection.command.clone(),
            peer: self.file.peer.clone(),
            promises: self.file.promises(),
        }
    }
}

/// Returns a file of the program that was modified later than `reference`. The program's files are those that hosts would get.
pub(crate) fn file_newer_than(program: &SystemFile, reference: &Path) -> Option<String> {
    let modified = |path: &Path| path.metadata().ok()?.modified().ok();
    let (selection, since) = (Selection::of(program).ok()?, modified(reference)?);
    let mut paths = selection.files().map(|path| program.directory.join(path));
    let newer = paths.find(|path| modified(path) > Some(since))?;
    Some(selection::shown(&newer))
}

impl Description {
    /// Returns the system that runs in `parent/<name>`. It stays in memory until the process ends.
    fn into_system(self, parent: &Path) -> Result<System, String> {
        let directory = below(parent, Path::new(&self.name))?;
        fs::create_dir_all(&directory)
            .map_err(|error| format!("cannot create {}: {error}", directory.display()))?;
        let parts = OPTIONAL_PARTS.into_iter().map(|(_, promise)| promise);
        Ok(System::File(Box::leak(Box::new(SystemFile {
            has: parts.filter(|it| self.promises.has(*it)).collect(),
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
    pub(super) fn learn(&self, programs: Vec<Description>, workspace: &Path) -> Result<(), String> {
        let parent = workspace.join(DIRECTORY);
        let systems = programs.into_iter().map(|it| it.into_system(&parent));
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
        let systems = uploads.iter().map(|it| System::File(it.file));
        self.programs.get_or_init(|| systems.collect());
        let mut serving = self.roster.for_replicas();
        serving.truncate(replicas);
        for upload in uploads {
            for omission in upload.selection.omissions().filter(|_| !quiet) {
                say!("{omission}");
            }
            let meter = Meter::new(upload.title(), quiet);
            meter.expect(upload.selection.bytes() * serving.len() as u64);
            let stream = |host: &HostIndex| self.stream(*host, upload, &meter);
            all_or_problems(in_parallel(&serving, stream))?;
        }
        Ok(())
    }

    /// Sends the files to one host, with a sliding window of batches in flight.
    fn stream(&self, host: HostIndex, upload: &Upload, meter: &Meter) -> Result<(), HostError> {
        let channel = &self.login(host).channel;
        let failed = |error| self.channel_error(host, error);
        let mut batches = copy::batches(&upload.file.directory, &upload.selection);
        let (mut in_flight, mut window) = (VecDeque::new(), INITIAL_WINDOW);
        loop {
            for batch in batches.by_ref().take(window - in_flight.len()) {
                let batch = batch.map_err(|why| self.failed(host, why))?;
                let bytes = batch.bytes.len() as u64;
                let pending = channel.send(Request::Install(upload.file.name.clone(), batch));
                in_flight.push_back((pending.map_err(failed)?, bytes, Instant::now()));
            }
            let Some((pending, bytes, sent_at)) = in_flight.pop_front() else {
                return Ok(());
            };
            channel.wait(&pending).map_err(failed)?;
            meter.advance(bytes);
            let is_slow = sent_at.elapsed() > TARGET_DELAY;
            // The window stays below the channel's queue, so that no request blocks on a dead link.
            window = if is_slow { window - 1 } else { window + 1 }.clamp(1, QUEUE - 1);
        }
    }

    /// Returns the system with this name: a built-in one, or a program that the user's command line has named.
    pub(crate) fn system(&self, name: &str) -> Result<System, String> {
        let own = self.programs.get().into_iter().flatten().copied();
        let found = System::built_in().chain(own).find(|it| it.name() == name);
        found.ok_or_else(|| format!("the command line has named no system {name:?}"))
    }

    /// Returns the systems with which to open the text of a suite that has these `names`. Without a user's program the text
    /// names them itself.
    pub(crate) fn own_systems(&self, names: &[String]) -> Result<Option<Vec<System>>, String> {
        let systems = names.iter().map(|name| self.system(name));
        let systems: Vec<System> = systems.collect::<Result<_, _>>()?;
        Ok(Some(systems).filter(|all| all.iter().any(|it| it.file().is_some())))
    }
}
