//! Notices if a user's program or the baseline changes between two clusters of a suite or a search.
//!
//! `search.rs` finds the files with the program's code. Other files may be its own output.

mod search;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use telegraft_formats::systems::SystemFile;
use telegraft_formats::workload::printable;
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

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

/// The files of a program just before a cluster starts.
#[derive(Debug, Default)]
pub(super) struct ProgramFiles(BTreeMap<PathBuf, Stamp>);

impl ProgramFiles {
    pub(super) fn find(program: &SystemFile) -> ProgramFiles {
        let stamped = search::all_files(program)
            .into_iter()
            .filter_map(|path| Stamp::read(&path).map(|stamp| (path, stamp)));
        ProgramFiles(stamped.collect())
    }
}

/// What differs from the build of the earlier runs.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Change {
    File(PathBuf),
    /// A file that the results cannot name.
    Unknown,
}

impl Change {
    /// Names the file, or else the program.
    pub(super) fn describe(&self, system: &str) -> String {
        match self {
            Change::File(path) => printable(&path.to_string_lossy()),
            Change::Unknown => format!("the program of {system}"),
        }
    }
}

#[derive(Clone, Copy, Debug)]
struct HashedFile {
    /// The stamp at which the content was hashed, if it is known.
    stamp: Option<Stamp>,
    hash: u64,
}

impl HashedFile {
    /// Hashes a file, unless it has been written since it had this `stamp`.
    fn read(path: &Path, stamp: Stamp) -> Option<HashedFile> {
        let hash = hash_content(path).ok()?;
        let stamp = Some(stamp);
        (Stamp::read(path) == stamp).then_some(HashedFile { stamp, hash })
    }

    /// Returns the file's term of the sum in [`Build::hash`].
    fn short_hash(&self) -> u32 {
        (self.hash >> 32) as u32
    }
}

/// The files with which a program's clusters have started.
#[derive(Clone, Debug, Default)]
pub(super) struct Build {
    /// The value of the column `program_hash`: the sum over the files of the first cluster. It
    /// depends on no path. A spreadsheet would round more than 32 bits.
    pub(super) hash: u32,
    files: BTreeMap<PathBuf, HashedFile>,
}

impl Build {
    /// Returns the build of a program's first cluster, which serves now.
    pub(super) fn first(files: ProgramFiles) -> Build {
        let mut build = Build::default();
        build.watch(files);
        let hashes = build.files.values().map(HashedFile::short_hash);
        build.hash = hashes.fold(0, u32::wrapping_add);
        build
    }

    /// Returns the build that is one file with this hash of its content.
    pub(super) fn of_binary(path: &Path, hash: u64) -> Build {
        let file = HashedFile { stamp: None, hash };
        Build {
            hash: file.short_hash(),
            files: BTreeMap::from([(path.to_owned(), file)]),
        }
    }

    /// Adds the files of a cluster that serves now. It leaves out those that were written during
    /// the start, as by a command that compiles the program first.
    pub(super) fn watch(&mut self, files: ProgramFiles) {
        for (path, stamp) in files.0 {
            if !self.files.contains_key(&path)
                && let Some(file) = HashedFile::read(&path, stamp)
            {
                self.files.insert(path, file);
            }
        }
    }

    pub(super) fn contains(&self, path: &Path) -> bool {
        self.files.contains_key(path)
    }

    /// Checks that all files still have their content.
    pub(super) fn verify(&mut self) -> Result<(), Change> {
        for (path, file) in &mut self.files {
            let stamp = Stamp::read(path);
            let is_same = stamp.is_some()
                && (stamp == file.stamp || hash_content(path).is_ok_and(|hash| hash == file.hash));
            if !is_same {
                return Err(Change::File(path.clone()));
            }
            file.stamp = stamp;
        }
        Ok(())
    }

    /// Returns the hash of each file by the hash of its path, for the result directory.
    pub(super) fn record(&self, program: &SystemFile) -> BTreeMap<String, String> {
        let files = self.files.iter();
        let entries = files.map(|(path, file)| (key(path, program), hexadecimal(file.hash)));
        entries.collect()
    }

    /// Returns the build of finished runs, if the program still has the files of their `record`.
    pub(super) fn recorded(
        program: &SystemFile,
        record: &BTreeMap<String, String>,
        hash: u32,
    ) -> Result<Build, Change> {
        let mut files = ProgramFiles::find(program);
        files
            .0
            .retain(|path, _| record.contains_key(&key(path, program)));
        let build = Build::first(files);
        let mut found = BTreeSet::new();
        for (path, file) in &build.files {
            let key = key(path, program);
            if record[&key] != hexadecimal(file.hash) {
                return Err(Change::File(path.clone()));
            }
            found.insert(key);
        }
        if found.len() < record.len() {
            return Err(Change::Unknown);
        }
        Ok(Build { hash, ..build })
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

pub(super) fn hash_content(path: &Path) -> io::Result<u64> {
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

    /// Starts two clusters, and writes `file` before each start, and perhaps during it. Returns
    /// whether the second cluster has another build.
    fn is_noticed(command: &[&str], file: &str, texts: [&str; 2], rewrites: [bool; 2]) -> bool {
        let directory = tempfile::tempdir().unwrap();
        let program = program(directory.path(), command);
        let start = |nth: usize| {
            write(&program, file, texts[nth]);
            let files = ProgramFiles::find(&program);
            if rewrites[nth] {
                write(&program, file, texts[nth]);
            }
            files
        };
        let mut build = Build::first(start(0));
        start(1);
        let change = build.verify().err();
        let expected = Change::File(directory.path().join(file));
        assert!(change.as_ref().is_none_or(|change| *change == expected));
        change.is_some()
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
    fn the_output_of_a_program_is_no_change() {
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
        let build = Build::first(ProgramFiles::find(&first));
        let record = build.record(&first);
        let resume = || Build::recorded(&moved, &record, build.hash).map(|build| build.hash);
        assert_eq!(resume(), Ok(build.hash));
        let module = moved.directory.join("raft.py");
        write(&moved, "raft.py", "newer");
        assert_eq!(resume(), Err(Change::File(module.clone())));
        fs::remove_file(module).unwrap();
        assert_eq!(resume(), Err(Change::Unknown));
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
