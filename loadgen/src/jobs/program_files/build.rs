//! The files with which a program's clusters start, and whether they have changed.
//!
//! A file that the user names may also be the program's output, and Linux does not tell an
//! unprivileged process who has written a file. So a file other than code is taken for output if a
//! replica has it open for writing, or if it changes under two clusters in a row before it has
//! lasted through one load. A cluster that lacks the file's replica proves nothing.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use telegraft_formats::systems::SystemFile;
use telegraft_types::say;
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use super::writers::open_for_writing;
use super::{Change, Step, search};

/// The metadata that changes when a file is written or replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Stamp {
    inode: u64,
    bytes: u64,
    modified: SystemTime,
}

impl Stamp {
    /// Returns `None` unless `path` is a regular file, because reading a pipe could block.
    fn read(path: &Path) -> Option<Stamp> {
        let metadata = fs::metadata(path).ok().filter(fs::Metadata::is_file)?;
        Some(Stamp {
            inode: metadata.ino(),
            bytes: metadata.len(),
            modified: metadata.modified().ok()?,
        })
    }
}

/// What is known about a file of a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Code,
    /// Any other file, before the first load that could write it.
    Untested,
    /// It changed while a cluster ran. The next one that could write it shows whether the program does.
    Suspect,
    /// It has lasted through a load, so only the user changes it.
    Input,
}

#[derive(Clone, Copy, Debug)]
struct HashedFile {
    role: Role,
    /// The stamp when the file was last examined.
    stamp: Option<Stamp>,
    /// The hash of the content with which the program was first measured.
    hash: u64,
}

impl HashedFile {
    fn read(path: &Path, role: Role) -> Option<HashedFile> {
        let stamp = Some(Stamp::read(path)?);
        let hash = hash_content(path).ok()?;
        Some(HashedFile { role, stamp, hash })
    }

    /// Checks that the file has its first content.
    fn verify(&mut self, path: &Path) -> Result<(), Change> {
        let stamp = Stamp::read(path);
        let is_same = stamp.is_some()
            && (stamp == self.stamp || hash_content(path).is_ok_and(|hash| hash == self.hash));
        self.stamp = stamp.filter(|_| is_same);
        match self.role {
            _ if is_same => Ok(()),
            Role::Code => Err(Change::Code(path.to_owned())),
            _ => Err(Change::Data(path.to_owned())),
        }
    }
}

/// The files with which a program's clusters have started.
#[derive(Debug, Default)]
pub(in crate::jobs) struct Build {
    program: SystemFile,
    /// The program's output is not among them.
    files: BTreeMap<PathBuf, HashedFile>,
    /// For the files that only some replicas may write, the smallest cluster that has such a replica.
    min_replicas: BTreeMap<PathBuf, usize>,
    /// The size of the latest cluster.
    replicas: usize,
    /// The code just before the latest start.
    code_before_start: BTreeMap<PathBuf, Option<Stamp>>,
    /// Whether a cluster has started for a measurement. Until then, the user may edit any file.
    is_fixed: bool,
    hash: Option<u32>,
    /// The first change. It ends the job even if the file is restored, because a replica may have
    /// loaded it.
    change: Option<Change>,
}

impl Build {
    /// Begins before the program's first start. So a file that the program creates is not watched.
    pub(super) fn new(program: &SystemFile) -> Build {
        let found = search::all_files(program);
        let data = found.data.into_iter();
        let hashed = data
            .filter_map(|path| HashedFile::read(&path, Role::Untested).map(|file| (path, file)));
        Build {
            program: program.clone(),
            files: hashed.collect(),
            min_replicas: found.replica_ids,
            ..Build::default()
        }
    }

    /// Returns the build that is one file with this hash of its content.
    pub(in crate::jobs) fn of_binary(path: &Path, hash: u64) -> Build {
        let file = HashedFile {
            role: Role::Code,
            stamp: None,
            hash,
        };
        Build {
            files: BTreeMap::from([(path.to_owned(), file)]),
            is_fixed: true,
            ..Build::default()
        }
    }

    /// Returns the build of finished runs, from their `record` and their `program_hash`. Without a
    /// record, no build passes for theirs.
    pub(in crate::jobs) fn recorded(
        program: &SystemFile,
        record: Option<&BTreeMap<String, String>>,
        hash: Option<u32>,
    ) -> Build {
        let found = search::all_files(program);
        let code = found.code.into_iter().map(|path| (path, Role::Code));
        let data = found.data.into_iter().map(|path| (path, Role::Input));
        let mut unmatched = record.cloned().unwrap_or_default();
        let mut files = BTreeMap::new();
        for (path, role) in code.chain(data) {
            if let Some(hash) = unmatched.remove(&key(&path, program)) {
                let file = HashedFile {
                    role,
                    stamp: None,
                    hash: u64::from_str_radix(&hash, 16).unwrap_or_default(),
                };
                files.insert(path, file);
            }
        }
        let mut build = Build {
            program: program.clone(),
            files,
            is_fixed: true,
            hash,
            ..Build::default()
        };
        // An edited file says more than the module that it no longer imports.
        build.change = build.verify().err();
        if build.change.is_none() && (record.is_none() || !unmatched.is_empty()) {
            build.change = Some(Change::Unknown(program.name.clone()));
        }
        build
    }

    /// Returns the hash of each file by the hash of its path, for the result directory. There is
    /// none before the first measurement.
    pub(super) fn record(&self) -> Option<BTreeMap<String, String>> {
        let files = self.files.iter();
        let entries = files.map(|(path, file)| (key(path, &self.program), hexadecimal(file.hash)));
        self.is_fixed.then(|| entries.collect())
    }

    /// Returns a hash of the files of the first load, which depends on no path.
    pub(super) fn hash(&self) -> Option<u32> {
        self.hash
    }

    pub(super) fn step(&mut self, step: Step) -> Result<(), Change> {
        let outcome = match step {
            Step::BeforeStart { replicas } => {
                self.replicas = replicas;
                self.note_files();
                return Ok(());
            }
            Step::AfterCheck => {
                self.find_rewritten_files();
                return Ok(());
            }
            Step::BeforeUpload => {
                // No cluster on this machine will clear a suspect.
                self.files.retain(|_, file| file.role != Role::Suspect);
                for file in self.files.values_mut() {
                    if file.role == Role::Untested {
                        file.role = Role::Input;
                    }
                }
                self.add_started_code();
                self.verify()
            }
            Step::AfterStart => {
                self.add_started_code();
                self.verify()
            }
            Step::AfterLoad => self.conclude_load(),
            Step::Verify => self.verify(),
        };
        self.change = self.change.take().or(outcome.err());
        self.change.clone().map_or(Ok(()), Err)
    }

    /// Notes the files with which the next cluster starts.
    fn note_files(&mut self) {
        let code = search::all_files(&self.program).code.into_iter();
        self.code_before_start = code
            .map(|path| (path.clone(), Stamp::read(&path)))
            .collect();
        if self.is_fixed {
            return;
        }
        for (path, file) in std::mem::take(&mut self.files) {
            let is_current = file.role != Role::Suspect && Stamp::read(&path) == file.stamp;
            let current = if is_current {
                Some(file)
            } else {
                HashedFile::read(&path, file.role)
            };
            self.files.extend(current.map(|file| (path, file)));
        }
    }

    /// Adds the code of a cluster that has started. It leaves out what was written during the
    /// start, as by a command that compiles the program first.
    fn add_started_code(&mut self) {
        self.is_fixed = true;
        for (path, stamp) in std::mem::take(&mut self.code_before_start) {
            if !self.files.contains_key(&path)
                && let Some(file) = HashedFile::read(&path, Role::Code)
                && Stamp::read(&path) == stamp
            {
                self.files.insert(path, file);
            }
        }
    }

    /// Forgets the files that a replica has open for writing.
    fn forget_open_files(&mut self) {
        if self.files.values().all(|file| file.role == Role::Code) {
            return;
        }
        let open = open_for_writing();
        let is_open = |path: &Path| path.canonicalize().is_ok_and(|real| open.contains(&real));
        let files = self.files.iter();
        let output = files.filter(|(path, file)| file.role != Role::Code && is_open(path));
        let output = output.map(|(path, _)| path.clone()).collect();
        self.forget_output(output, "is open for writing");
    }

    /// Stops watching these files. It says so, because the user may have edited them.
    fn forget_output(&mut self, paths: Vec<PathBuf>, evidence: &str) {
        for path in paths {
            self.files.remove(&path);
            say!(
                "warning: {} {evidence}, so it counts as output of {}, and is no longer watched. \
                 If it is a file that you edit, the results may mix several versions.",
                Change::Data(path),
                self.program.name
            );
        }
    }

    /// Suspects the untested files that have changed under a cluster, and forgets the suspects that
    /// have changed again. Returns the other files of these two roles, if the cluster could have written them.
    fn find_rewritten_files(&mut self) -> Vec<PathBuf> {
        let mut unchanged = Vec::new();
        let mut output = Vec::new();
        for (path, file) in &mut self.files {
            if matches!(file.role, Role::Code | Role::Input) {
                continue;
            }
            let stamp = Stamp::read(path);
            if stamp == file.stamp {
                let min_replicas = self.min_replicas.get(path);
                if min_replicas.is_none_or(|min| *min <= self.replicas) {
                    unchanged.push(path.clone());
                }
            } else if file.role == Role::Suspect {
                output.push(path.clone());
            } else {
                file.role = Role::Suspect;
                file.stamp = stamp;
                // The checks go from the smallest cluster up. After them, waiting for a large cluster would pool an edit.
                if !self.is_fixed {
                    let min_replicas = self.min_replicas.entry(path.clone());
                    min_replicas.or_insert(self.replicas);
                }
            }
        }
        self.forget_output(output, "was written in two runs");
        unchanged
    }

    /// Takes the files that have lasted through a load for inputs. A suspect among them was changed
    /// by the user, and so the cluster may have started with other content than the first one.
    fn conclude_load(&mut self) -> Result<(), Change> {
        self.forget_open_files();
        for path in self.find_rewritten_files() {
            let file = self.files.get_mut(&path).expect("it was just found");
            if std::mem::replace(&mut file.role, Role::Input) == Role::Suspect {
                file.stamp = None;
                file.verify(&path)?;
            }
        }
        // A spreadsheet would round more than 32 bits.
        let files = self.files.values();
        let settled = files.filter(|file| file.role != Role::Suspect);
        let hashes = settled.map(|file| (file.hash >> 32) as u32);
        self.hash.get_or_insert(hashes.fold(0, u32::wrapping_add));
        Ok(())
    }

    /// Checks that the code and the inputs still have their content.
    fn verify(&mut self) -> Result<(), Change> {
        self.forget_open_files();
        self.files
            .iter_mut()
            .filter(|(_, file)| matches!(file.role, Role::Code | Role::Input))
            .try_for_each(|(path, file)| file.verify(path))
    }
}

/// Identifies a file of a program, wherever the program and its interpreter are. It is a hash,
/// because a path may have the user's name, or a part of the command.
fn key(path: &Path, program: &SystemFile) -> String {
    let name = match program.command.first() {
        Some(word) if search::executable(program).as_deref() == Some(path) => PathBuf::from(word),
        _ => search::relative(path, program),
    };
    hexadecimal(xxh3_64(name.as_os_str().as_encoded_bytes()))
}

fn hexadecimal(hash: u64) -> String {
    format!("{hash:016x}")
}

pub(in crate::jobs) fn hash_content(path: &Path) -> io::Result<u64> {
    let mut file = File::open(path)?;
    let mut hasher = Xxh3::new();
    let mut buffer = vec![0; 64 << 10];
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(hasher.digest()),
            length => hasher.update(&buffer[..length]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// For each of two starts, whether the command writes the file.
    const NEVER: [bool; 2] = [false, false];
    const ALWAYS: [bool; 2] = [true, true];
    const SECOND_START: [bool; 2] = [false, true];

    fn program(directory: &Path, command: &[&str]) -> SystemFile {
        SystemFile {
            directory: directory.to_owned(),
            command: command.iter().map(|word| (*word).to_owned()).collect(),
            ..SystemFile::default()
        }
    }

    fn write(program: &SystemFile, name: &str, text: &str) {
        let [new, path] = ["new", name].map(|name| program.directory.join(name));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        // A new inode changes the stamp even within one tick of the clock.
        fs::write(&new, text).unwrap();
        fs::rename(new, path).unwrap();
    }

    /// Starts a cluster, which does `work` before it serves.
    fn start(build: &mut Build, work: impl FnOnce()) -> Result<(), Change> {
        build.step(Step::BeforeStart { replicas: 1 }).unwrap();
        work();
        build.step(Step::AfterStart)
    }

    /// Starts two clusters, and writes `file` before each start, and perhaps during it. Returns
    /// whether the second cluster has another build.
    fn is_noticed(command: &[&str], file: &str, texts: [&str; 2], rewrites: [bool; 2]) -> bool {
        let directory = tempfile::tempdir().unwrap();
        let program = program(directory.path(), command);
        let mut build = Build::new(&program);
        let [first, second] = [0, 1].map(|nth| {
            write(&program, file, texts[nth]);
            start(&mut build, || {
                if rewrites[nth] {
                    write(&program, file, texts[nth]);
                }
            })
        });
        assert_eq!(first, Ok(()));
        let expected = Err(Change::Code(directory.path().join(file)));
        assert!(second.is_ok() || second == expected);
        second.is_err()
    }

    /// Makes a check and four runs. A named file changes in those of them that `writes` marks with
    /// `w`. Returns how many runs are kept.
    fn kept_runs(writes: &str) -> usize {
        let directory = tempfile::tempdir().unwrap();
        let program = program(directory.path(), &["sh", "--file=named"]);
        write(&program, "named", "");
        let mut build = Build::new(&program);
        let work = |nth: usize| {
            if writes.as_bytes()[nth] == b'w' {
                write(&program, "named", &"x".repeat(nth + 1));
            }
        };
        build.step(Step::BeforeStart { replicas: 1 }).unwrap();
        work(0);
        build.step(Step::AfterCheck).unwrap();
        let mut run = |nth| {
            start(&mut build, || ())?;
            work(nth);
            build.step(Step::AfterLoad)
        };
        (1..=4).take_while(|nth| run(*nth).is_ok()).count()
    }

    #[test]
    fn an_edit_of_a_named_file_is_told_from_the_programs_output() {
        for (writes, kept) in [
            ("-----", 4),
            ("w----", 4),
            ("wwwww", 4),
            ("ww--w", 4),
            ("-ww-w", 4),
            ("-w---", 1),
            ("--w--", 2),
            ("--www", 2),
            ("w-w--", 2),
        ] {
            assert_eq!(kept_runs(writes), kept, "{writes}");
        }
    }

    /// Checks a cluster of each size in `checks`, and runs 1, 3, 1 and 3 replicas. `file` changes under each cluster for
    /// which `changes` holds, given its position and its size. Returns how many runs are kept.
    fn kept_runs_of_two_sizes(
        argument: &str,
        file: &str,
        checks: &[usize],
        changes: fn(usize, usize) -> bool,
    ) -> usize {
        let directory = tempfile::tempdir().unwrap();
        let program = program(directory.path(), &["sh", argument]);
        write(&program, file, "");
        let mut build = Build::new(&program);
        let work = |nth: usize, replicas: usize| {
            if changes(nth, replicas) {
                write(&program, file, &"x".repeat(nth + 1));
            }
        };
        for (nth, &replicas) in checks.iter().enumerate() {
            build.step(Step::BeforeStart { replicas }).unwrap();
            work(nth, replicas);
            build.step(Step::AfterCheck).unwrap();
        }
        let mut run = |nth: usize, replicas: usize| {
            build.step(Step::BeforeStart { replicas })?;
            build.step(Step::AfterStart)?;
            work(nth, replicas);
            build.step(Step::AfterLoad)
        };
        let runs = (checks.len()..).zip([1, 3, 1, 3]);
        runs.take_while(|&(nth, replicas)| run(nth, replicas).is_ok())
            .count()
    }

    #[test]
    fn a_small_cluster_says_nothing_about_the_output_of_a_large_one() {
        let kept = kept_runs_of_two_sizes;
        let third_writes: fn(usize, usize) -> bool = |_, replicas| replicas == 3;
        assert_eq!(kept("third.log", "third.log", &[1, 3], third_writes), 4);
        assert_eq!(kept("{id}.log", "3.log", &[1], third_writes), 4);
        // The user edits a file in the second run.
        assert_eq!(kept("settings", "settings", &[1, 3], |nth, _| nth == 3), 2);
        assert_eq!(kept("{id}.toml", "3.toml", &[1, 3], |nth, _| nth == 3), 3);
    }

    #[test]
    fn a_log_that_is_held_open_may_be_written_at_any_time() {
        let directory = tempfile::tempdir().unwrap();
        let program = program(directory.path(), &["sh", "errors.log", "settings"]);
        let [log, settings] = ["errors.log", "settings"].map(|name| directory.path().join(name));
        write(&program, "errors.log", "");
        write(&program, "settings", "");
        let mut build = Build::new(&program);
        let _open = [
            File::options().append(true).open(log),
            File::open(&settings),
        ];
        assert_eq!(start(&mut build, || ()), Ok(()));
        assert_eq!(build.step(Step::AfterLoad), Ok(()));
        write(&program, "errors.log", "an error");
        assert_eq!(build.step(Step::Verify), Ok(()));
        write(&program, "settings", "edited");
        assert_eq!(build.step(Step::Verify), Err(Change::Data(settings)));
    }

    const EDITED: [&str; 2] = ["old", "newer"];

    #[test]
    fn a_changed_executable_script_or_archive_is_noticed() {
        for (command, file) in [
            (&["./server", "{listen}"][..], "server"),
            (&["sh", "my chat.py"], "my chat.py"),
            (&["sh", "app.zip"], "app.zip"),
            (&["sh", "-cp", "lib.jar:app.jar", "Main"], "app.jar"),
            (&["sh", "-cp", "classes", "Main"], "classes/raft/Log.class"),
            (&["sh", "-c", "exec node main.js; exit"], "main.js"),
        ] {
            assert!(is_noticed(command, file, EDITED, NEVER), "{command:?}");
        }
        let binaries = ["\x7fELF old", "\x7fELF newer"];
        assert!(is_noticed(&["env", "./server"], "server", binaries, NEVER));
    }

    #[test]
    fn the_files_that_a_program_creates_are_no_change() {
        for file in ["out.log", "state", "snapshot.zip", "state.tar.gz"] {
            assert!(!is_noticed(&["sh", "--out", file], file, EDITED, NEVER));
        }
        assert!(!is_noticed(&["sh", "out"], "out/1.log", EDITED, NEVER));
        assert!(!is_noticed(&["sh", "out"], "out/made.py", EDITED, ALWAYS));
        let builds_first = ["sh", "-c", "./build && java -jar app.jar"];
        assert!(!is_noticed(&builds_first, "app.jar", EDITED, ALWAYS));
    }

    #[test]
    fn a_resume_names_the_changed_file_and_accepts_a_moved_program() {
        let directories = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let [first, moved] = directories.each_ref().map(|directory| {
            let program = program(directory.path(), &["sh", "node.py"]);
            write(&program, "node.py", "import raft");
            write(&program, "raft.py", "old");
            program
        });
        let mut build = Build::new(&first);
        start(&mut build, || ()).unwrap();
        let record = build.record();
        let resume = || Build::recorded(&moved, record.as_ref(), None).step(Step::Verify);
        assert_eq!(resume(), Ok(()));
        let module = moved.directory.join("raft.py");
        write(&moved, "raft.py", "newer");
        assert_eq!(resume(), Err(Change::Code(module.clone())));
        fs::remove_file(module).unwrap();
        assert_eq!(resume(), Err(Change::Unknown(moved.name.clone())));
    }

    #[test]
    fn a_rebuild_with_the_same_content_is_no_change() {
        assert!(!is_noticed(&["./server"], "server", ["same"; 2], NEVER));
    }

    #[test]
    fn a_rebuild_by_the_command_is_judged_by_its_content() {
        let command = ["sh", "-c", "make && java -jar app.jar"];
        assert!(!is_noticed(&command, "app.jar", ["same"; 2], SECOND_START));
        assert!(is_noticed(&command, "app.jar", EDITED, SECOND_START));
    }
}
