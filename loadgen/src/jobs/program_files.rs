//! Notices if a user's program is rebuilt between two clusters of a suite or a search.
//!
//! It watches the command's executable, and the code that the arguments name. Other files may be
//! the program's own output.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use telegraft_formats::systems::{SystemFile, in_path};
use xxhash_rust::xxh3::Xxh3;

use crate::hosts::programs::SCRIPT_EXTENSIONS;

/// The extensions of archives and modules that hold only code.
const ARCHIVE_EXTENSIONS: [&str; 8] = ["jar", "war", "pyz", "pex", "phar", "pyc", "dll", "wasm"];
/// The first bytes of an executable.
const EXECUTABLE_STARTS: [&[u8]; 2] = [b"#!", b"\x7fELF"];
/// Separates the paths in `--main=a.js`, in `a.jar:b.jar`, and in the argument of `sh -c`.
const SEPARATORS: [char; 10] = ['=', ':', ' ', '\t', '\n', ';', '&', '|', '"', '\''];
/// The most files that a command is assumed to write at each start. Each doubles the number of hashes
/// that [`ProgramFiles::may_have_hash`] accepts.
const MAX_REWRITTEN_FILES: usize = 8;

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
#[derive(Debug)]
pub(super) struct ProgramFiles(BTreeMap<PathBuf, Stamp>);

impl ProgramFiles {
    pub(super) fn find(program: &SystemFile) -> ProgramFiles {
        let mut paths = Vec::new();
        for (position, word) in program.command.iter().enumerate() {
            if position == 0 && word.contains('/') {
                paths.push(program.directory.join(word));
            } else if position == 0 {
                paths.extend(in_path(word));
            } else {
                let names = word.split(SEPARATORS).chain([word.as_str()]);
                let named = names.map(|name| program.directory.join(name));
                paths.extend(named.filter(|path| is_code(path, position)));
            }
        }
        let stamped = paths
            .into_iter()
            .filter_map(|path| Stamp::read(&path).map(|stamp| (path, stamp)));
        ProgramFiles(stamped.collect())
    }

    pub(super) fn contains(&self, path: &Path) -> bool {
        self.0.contains_key(path)
    }

    /// Whether a start with these files may give the [`Build::hash`] `expected`. That hash leaves out
    /// the files that the command writes. Only a start shows which these are, so any of the newest
    /// files may be left out.
    pub(super) fn may_have_hash(self, expected: u32) -> bool {
        let build = Build::after_start(self, &Build::default());
        let mut files: Vec<&HashedFile> = build.files.values().collect();
        files.sort_by_key(|file| Reverse(file.stamp.modified));
        let mut hashes = vec![build.hash];
        for file in files.into_iter().take(MAX_REWRITTEN_FILES) {
            let without = hashes.iter().map(|sum| sum.wrapping_sub(file.short_hash()));
            let without: Vec<u32> = without.collect();
            hashes.extend(without);
        }
        hashes.contains(&expected)
    }
}

/// Whether the argument at `position` names an executable, a script or an archive of code.
fn is_code(path: &Path, position: usize) -> bool {
    let extension = path.extension().and_then(|extension| extension.to_str());
    match extension.unwrap_or_default() {
        // An interpreter runs its first argument. A later ZIP file may be a snapshot.
        "zip" => position == 1,
        known if SCRIPT_EXTENSIONS.contains(&known) || ARCHIVE_EXTENSIONS.contains(&known) => true,
        _ => path.is_file() && is_executable(path),
    }
}

/// Goes by the content, because some file systems give every file the permission to execute.
fn is_executable(path: &Path) -> bool {
    let mut start = [0; 4];
    let read = File::open(path).and_then(|mut file| file.read_exact(&mut start));
    read.is_ok()
        && EXECUTABLE_STARTS
            .iter()
            .any(|magic| start.starts_with(magic))
}

#[derive(Clone, Copy, Debug)]
struct HashedFile {
    stamp: Stamp,
    hash: u64,
}

impl HashedFile {
    /// Returns the file's term of the sum in [`Build::hash`].
    fn short_hash(&self) -> u32 {
        (self.hash >> 32) as u32
    }
}

/// The files with which a program's latest cluster has started.
#[derive(Clone, Debug, Default)]
pub(super) struct Build {
    /// The value of the column `program_hash`. It depends on no path, so the program may move
    /// before a resume. A spreadsheet would round more than 32 bits.
    pub(super) hash: u32,
    files: BTreeMap<PathBuf, HashedFile>,
}

impl Build {
    /// Returns the build of finished runs, of which the results have only the hash.
    pub(super) fn recorded(hash: u32) -> Build {
        let files = BTreeMap::new();
        Build { hash, files }
    }

    /// Hashes the files of a cluster that serves now. It leaves out those that were written during
    /// the start, as by a command that compiles the program first. But a file of the `previous`
    /// build stays, because its absence alone would change the hash.
    pub(super) fn after_start(files: ProgramFiles, previous: &Build) -> Build {
        let mut hashed = BTreeMap::new();
        for (path, stamp_before) in files.0 {
            let Some(stamp) = Stamp::read(&path) else {
                continue;
            };
            let known = previous.files.get(&path);
            if stamp != stamp_before && known.is_none() {
                continue;
            }
            let hash = match known {
                Some(known) if known.stamp == stamp => Ok(known.hash),
                _ => hash_content(&path),
            };
            if let Ok(hash) = hash
                && Stamp::read(&path) == Some(stamp)
            {
                hashed.insert(path, HashedFile { stamp, hash });
            }
        }
        let hashes = hashed.values().map(HashedFile::short_hash);
        Build {
            hash: hashes.fold(0, u32::wrapping_add),
            files: hashed,
        }
    }

    /// Returns a file whose content differs from that in `previous`.
    pub(super) fn changed_file(&self, previous: &Build) -> Option<&Path> {
        let (path, _) = self.files.iter().find(|(path, file)| {
            let earlier = previous.files.get(*path);
            earlier.is_some_and(|earlier| earlier.hash != file.hash)
        })?;
        Some(path)
    }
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

    /// Starts two clusters, and writes `file` before each start, and perhaps during it. Returns
    /// whether the second cluster has another build.
    fn is_noticed(command: &[&str], file: &str, texts: [&str; 2], rewrites: [bool; 2]) -> bool {
        let directory = tempfile::tempdir().unwrap();
        let program = SystemFile {
            directory: directory.path().to_owned(),
            command: command.iter().map(|word| (*word).to_owned()).collect(),
            ..SystemFile::default()
        };
        let write = |text: &str| {
            // A new inode changes the stamp even within one tick of the clock.
            fs::write(directory.path().join("new"), text).unwrap();
            fs::rename(directory.path().join("new"), directory.path().join(file)).unwrap();
        };
        let start = |text: &str, is_during_start: bool, previous: &Build| {
            write(text);
            let files = ProgramFiles::find(&program);
            if is_during_start {
                write(text);
            }
            Build::after_start(files, previous)
        };
        let first = start(texts[0], rewrites[0], &Build::default());
        let second = start(texts[1], rewrites[1], &first);
        let is_changed = first.hash != second.hash;
        let changed_file = second.changed_file(&first).map(Path::to_owned);
        assert_eq!(
            changed_file,
            is_changed.then(|| directory.path().join(file))
        );
        is_changed
    }

    const EDITED: [&str; 2] = ["old", "newer"];

    #[test]
    fn a_changed_executable_script_or_archive_is_noticed() {
        for (command, file) in [
            (&["./server", "{listen}"][..], "server"),
            (&["sh", "my chat.py"], "my chat.py"),
            (&["sh", "app.zip"], "app.zip"),
            (&["sh", "-cp", "lib.jar:app.jar", "Main"], "app.jar"),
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
        let builds_first = ["sh", "-c", "./build && java -jar app.jar"];
        assert!(!is_noticed(&builds_first, "app.jar", EDITED, ALWAYS));
    }

    #[test]
    fn a_change_is_noticed_without_a_start_unless_the_command_writes_the_file() {
        let directory = tempfile::tempdir().unwrap();
        let program = SystemFile {
            directory: directory.path().to_owned(),
            command: ["./start", "app.jar"].map(str::to_owned).to_vec(),
            ..SystemFile::default()
        };
        let write = |name: &str, text: &str| fs::write(directory.path().join(name), text).unwrap();
        write("start", "old");
        let files = ProgramFiles::find(&program);
        write("app.jar", "compiled during the start");
        let hash = Build::after_start(files, &Build::default()).hash;
        assert!(ProgramFiles::find(&program).may_have_hash(hash));
        write("start", "newer");
        assert!(!ProgramFiles::find(&program).may_have_hash(hash));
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
