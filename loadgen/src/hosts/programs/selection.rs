//! Chooses the files of a user's program that the hosts get. `docs/operating/hosts.md` has the rules.
//!
//! ⚠ Hosts may be shared with strangers, so nothing else of the user's may leave the machine.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry::Vacant;
use std::ffi::OsStr;
use std::fs::{self, File, Metadata};
use std::io::{self, Read as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Component, Path, PathBuf};

use indicatif::HumanBytes;
use telegraft_formats::systems::SystemFile;
use telegraft_formats::systems::template::placeholders;
use telegraft_formats::workload::printable;

/// The most bytes of one program. A debug build in Rust or a JAR with its libraries fits.
pub(super) const MAX_BYTES: u64 = 512 << 20;
/// The most files, directories and links of one program.
const MAX_ENTRIES: usize = 10_000;
/// This directory is skipped without a message, because a host makes its own.
const PYTHON_CACHE: &str = "__pycache__";
/// The extensions of scripts, which import the files beside them. A file that begins with `#!` is a
/// script too. A named `config.json` is not a script, so it does not cause `secrets.json` to be
/// uploaded.
pub(crate) const SCRIPT_EXTENSIONS: [&str; 17] = [
    "py", "js", "mjs", "cjs", "ts", "rb", "pl", "php", "lua", "sh", "exs", "jl", "clj", "tcl",
    "rkt", "java", "go",
];

/// The files of a program, by their paths from the system file's directory.
#[derive(Clone, Debug)]
pub(super) struct Selection {
    /// The command for the hosts, in which absolute paths of uploaded files are relative.
    pub(super) command: Vec<String>,
    pub(super) entries: BTreeMap<PathBuf, Entry>,
    /// The paths that are not uploaded, although the program may need them.
    omitted: BTreeMap<PathBuf, Omission>,
    /// The size of the files when they were chosen.
    bytes: u64,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Entry {
    Directory,
    File { is_executable: bool },
}

/// Why a path is not uploaded.
#[derive(Clone, Copy, Debug, thiserror::Error)]
enum Omission {
    #[error("it does not exist")]
    Missing,
    #[error("it is hidden")]
    Hidden,
    #[error("Telegraft does not follow symlinks")]
    Link,
    #[error("it is neither a file nor a directory")]
    Special,
    #[error("it is outside the system file's directory")]
    Outside,
    #[error("it is the whole directory. List what the program needs in `files`")]
    WholeDirectory,
}

/// Why the files of a program cannot be uploaded.
#[derive(Debug, thiserror::Error)]
pub(super) enum SelectionError {
    #[error("`files` lists {0}, which cannot be uploaded: {1}")]
    Listed(String, String),
    #[error("cannot read {0}: {1}")]
    Unreadable(String, io::Error),
    #[error("with {0}, the program has more than {max} to upload", max = HumanBytes(MAX_BYTES))]
    TooLarge(String),
    #[error("with {0}, the program has more than {MAX_ENTRIES} files to upload")]
    TooMany(String),
}

impl Selection {
    pub(super) fn new(file: &SystemFile) -> Result<Selection, SelectionError> {
        let root = &file.directory;
        let mut selection = Selection {
            command: Vec::new(),
            entries: BTreeMap::new(),
            omitted: BTreeMap::new(),
            bytes: 0,
        };
        for (index, word) in file.command.iter().enumerate() {
            let mut remote_word = word.clone();
            // A program without a slash comes from PATH.
            if index > 0 || word.contains('/') {
                for name in path_candidates(root, word) {
                    let relative = relative_to(root, Path::new(name));
                    let is_uploaded = selection.add_named(root, relative)?;
                    if is_uploaded && relative != Path::new(name) {
                        remote_word =
                            remote_word.replace(name, &format!("./{}", relative.display()));
                    }
                }
            }
            selection.command.push(remote_word);
        }
        for name in file.listed_files() {
            let refused = |why: Omission| SelectionError::Listed(printable(&name), why.to_string());
            let (path, metadata) = look_up(root, Path::new(&name)).map_err(refused)?;
            selection.add_tree(root, path, metadata)?;
        }
        Ok(selection)
    }

    /// Adds the file or directory that a word of the command names. Returns whether it is uploaded.
    fn add_named(&mut self, root: &Path, name: &Path) -> Result<bool, SelectionError> {
        // In a class path, `lib/*` stands for the JAR files in `lib`.
        let jar_directory = if name.ends_with("*") {
            name.parent()
        } else {
            None
        };
        let omission = match look_up(root, jar_directory.unwrap_or(name)) {
            Ok((path, metadata)) if jar_directory.is_some() && metadata.is_dir() => {
                self.add_with_extension(root, &path, OsStr::new("jar"))?;
                return Ok(true);
            }
            Ok((path, _)) if path.is_empty() => Omission::WholeDirectory,
            Ok((path, metadata)) => {
                if let Some(directory) = path.parent()
                    && let Some(extension) = path.extension()
                    && metadata.is_file()
                    && is_script(&root.join(&path), extension)
                {
                    self.add_with_extension(root, directory, extension)?;
                }
                self.add_tree(root, path, metadata)?;
                return Ok(true);
            }
            Err(omission) => omission,
        };
        // Most words are not paths, and an absolute path outside the directory refers to a file on
        // the hosts. Neither is reported as omitted.
        if name.is_relative() && root.join(name).symlink_metadata().is_ok() {
            self.omitted.insert(name.to_owned(), omission);
        }
        Ok(false)
    }

    /// Adds the files in `directory` that have this extension.
    fn add_with_extension(
        &mut self,
        root: &Path,
        directory: &Path,
        extension: &OsStr,
    ) -> Result<(), SelectionError> {
        for entry in list(root, directory)? {
            let (path, metadata) = entry?;
            if path.extension() == Some(extension) && !metadata.is_dir() {
                self.add(path, &metadata)?;
            }
        }
        Ok(())
    }

    /// Adds a file, or a directory with everything below it.
    fn add_tree(
        &mut self,
        root: &Path,
        path: PathBuf,
        metadata: Metadata,
    ) -> Result<(), SelectionError> {
        let mut directories = Vec::new();
        if metadata.is_dir() {
            directories.push(path.clone());
        }
        if !path.is_empty() {
            self.add(path, &metadata)?;
        }
        while let Some(directory) = directories.pop() {
            for entry in list(root, &directory)? {
                let (path, metadata) = entry?;
                let is_uploaded = reason_to_omit(&path, &metadata).is_none();
                if is_uploaded && metadata.is_dir() {
                    directories.push(path.clone());
                }
                self.add(path, &metadata)?;
            }
        }
        Ok(())
    }

    fn add(&mut self, path: PathBuf, metadata: &Metadata) -> Result<(), SelectionError> {
        let name = printable_path(&path);
        if let Some(omission) = reason_to_omit(&path, metadata) {
            self.omitted.insert(path, omission);
        } else if metadata.is_dir() {
            self.entries.insert(path, Entry::Directory);
        } else if let Vacant(slot) = self.entries.entry(path) {
            slot.insert(Entry::File {
                is_executable: metadata.permissions().mode() & 0o111 != 0,
            });
            self.bytes = self.bytes.saturating_add(metadata.len());
        }
        if self.bytes > MAX_BYTES {
            Err(SelectionError::TooLarge(name))
        } else if self.entries.len() + self.omitted.len() > MAX_ENTRIES {
            Err(SelectionError::TooMany(name))
        } else {
            Ok(())
        }
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn files(&self) -> impl Iterator<Item = &PathBuf> {
        self.entries
            .iter()
            .filter(|(_, entry)| matches!(entry, Entry::File { .. }))
            .map(|(path, _)| path)
    }

    /// Returns the path of each file, safe to print.
    pub(super) fn printable_paths(&self) -> impl Iterator<Item = String> {
        self.files().map(|path| printable_path(path))
    }

    /// Returns a message for each omitted path.
    pub(super) fn omissions(&self) -> impl Iterator<Item = String> {
        let omitted = self.omitted.iter();
        omitted.map(|(path, why)| format!("Not uploading \"{}\": {why}.", printable_path(path)))
    }
}

pub(super) fn printable_path(path: &Path) -> String {
    printable(&path.to_string_lossy())
}

/// Returns the parts of a word that may be paths: the word itself, or those of `--config=a.json`
/// and `classes:lib.jar`.
fn path_candidates<'a>(root: &Path, word: &'a str) -> Vec<&'a str> {
    let mut names = if root.join(word).symlink_metadata().is_ok() {
        vec![word]
    } else {
        word.split(['=', ':']).collect()
    };
    names.retain(|name| !name.is_empty() && placeholders(name).next().is_none());
    names
}

/// Returns the path from `root`, if `path` is an absolute one inside it. Otherwise returns `path`.
fn relative_to<'a>(root: &Path, path: &'a Path) -> &'a Path {
    let real = root.canonicalize().unwrap_or_else(|_| root.to_owned());
    let relative = path.strip_prefix(root).or(path.strip_prefix(real)).ok();
    match relative {
        Some(empty) if empty.is_empty() => Path::new("."),
        _ => relative.unwrap_or(path),
    }
}

/// Walks from `root` to `name`, and checks each step. Returns the path without `.`, which is empty
/// for `root` itself.
fn look_up(root: &Path, name: &Path) -> Result<(PathBuf, Metadata), Omission> {
    let mut path = PathBuf::new();
    let mut metadata = root.metadata().map_err(|_| Omission::Missing)?;
    for part in name.components() {
        match part {
            Component::CurDir => continue,
            Component::Normal(part) => path.push(part),
            _ => return Err(Omission::Outside),
        }
        let found = root.join(&path).symlink_metadata();
        metadata = found.map_err(|_| Omission::Missing)?;
        if let Some(omission) = reason_to_omit(&path, &metadata) {
            return Err(omission);
        }
    }
    Ok((path, metadata))
}

fn reason_to_omit(path: &Path, metadata: &Metadata) -> Option<Omission> {
    if path.file_name().is_some_and(is_hidden) {
        Some(Omission::Hidden)
    } else if metadata.is_symlink() {
        Some(Omission::Link)
    } else if !metadata.is_file() && !metadata.is_dir() {
        Some(Omission::Special)
    } else {
        None
    }
}

fn is_hidden(name: &OsStr) -> bool {
    name.as_encoded_bytes().starts_with(b".") || name == PYTHON_CACHE
}

fn is_script(file: &Path, extension: &OsStr) -> bool {
    SCRIPT_EXTENSIONS.iter().any(|known| extension == *known) || has_shebang(file)
}

fn has_shebang(path: &Path) -> bool {
    let Ok(mut file) = File::open(path) else {
        return false;
    };
    let mut start = [0; 2];
    file.read_exact(&mut start).is_ok() && start == *b"#!"
}

/// Lists a directory without Python's cache. Symlinks are not followed.
fn list(
    root: &Path,
    directory: &Path,
) -> Result<impl Iterator<Item = Result<(PathBuf, Metadata), SelectionError>>, SelectionError> {
    let unreadable =
        move |error| SelectionError::Unreadable(printable_path(&root.join(directory)), error);
    let entries = fs::read_dir(root.join(directory)).map_err(unreadable)?;
    let entries =
        entries.filter(|entry| !matches!(entry, Ok(entry) if entry.file_name() == PYTHON_CACHE));
    Ok(entries.map(move |entry| {
        let entry = entry.map_err(unreadable)?;
        let metadata = entry.metadata().map_err(unreadable)?;
        Ok((directory.join(entry.file_name()), metadata))
    }))
}

#[cfg(test)]
pub(super) mod tests {
    use std::os::unix::fs::symlink;

    use tempfile::TempDir;

    use super::*;

    /// Returns a directory with the files of a project in `project/`, and a secret beside it.
    fn project() -> TempDir {
        let dir = tempfile::tempdir().unwrap();
        let names = "../secret.py node.py helper.py .hidden.py notes.txt a.json b.json sub/deep.py src/main.js src/log.js \
                     sub/__pycache__/deep.pyc \
                     src/x.txt classes/Main.class classes/in/A.class classes/.git/config lib/a.jar lib/a.txt .env python3";
        for name in names.split_whitespace() {
            let path = dir.path().join("project").join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, name).unwrap();
        }
        for (target, link) in [("../secret.py", "link.py"), ("../..", "classes/up")] {
            symlink(target, dir.path().join("project").join(link)).unwrap();
        }
        dir
    }

    pub(in crate::hosts::programs) fn select(
        root: &Path,
        command: &str,
        files: &str,
    ) -> Result<Selection, SelectionError> {
        Selection::new(&SystemFile {
            directory: root.to_owned(),
            command: command.split(' ').map(str::to_owned).collect(),
            text: format!("files = [{files}]"),
            ..SystemFile::default()
        })
    }

    #[test]
    fn only_the_stated_files_are_chosen() {
        let dir = project();
        let root = dir.path().join("project");
        let classes = "classes/Main.class classes/in/A.class";
        for (command, files, chosen, omitted) in [
            (
                "python3 node.py {id}",
                "",
                "helper.py node.py",
                ".hidden.py link.py",
            ),
            ("node ./src/main.js", "", "src/log.js src/main.js", ""),
            ("chat --config=a.json", "", "a.json", ""),
            ("chat", "'sub', './node.py'", "node.py sub/deep.py", ""),
            (
                "java -cp classes Main",
                "",
                classes,
                "classes/.git classes/up",
            ),
            ("java -cp lib/*:. Main", "", "lib/a.jar", "."),
            ("/bin/sh ../secret.py .env", "", "", "../secret.py .env"),
            ("sh classes/up/secret.py", "", "", "classes/up/secret.py"),
        ] {
            let selection = select(&root, command, files).unwrap();
            assert_eq!(
                selection.printable_paths().collect::<Vec<_>>().join(" "),
                chosen
            );
            let paths = selection.omitted.keys().map(|path| printable_path(path));
            assert_eq!(paths.collect::<Vec<_>>().join(" "), omitted, "{command}");
        }
    }

    #[test]
    fn an_absolute_path_in_the_directory_becomes_relative() {
        let dir = project();
        let root = dir.path().join("project");
        let command = format!("/bin/chat -c={0}/a.json {0}/missing {0}", root.display());
        let selection = select(&root, &command, "").unwrap();
        assert_eq!(selection.command[..2], ["/bin/chat", "-c=./a.json"]);
        assert!(Path::new(&selection.command[2]).is_absolute());
        assert_eq!(selection.printable_paths().collect::<Vec<_>>(), ["a.json"]);
        assert!(selection.omitted.contains_key(Path::new(".")));
    }

    #[test]
    fn a_listed_file_that_cannot_be_uploaded_is_refused() {
        let dir = project();
        let root = dir.path().join("project");
        let sparse = File::create(root.join("large")).unwrap();
        sparse.set_len(MAX_BYTES + 1).unwrap();
        for (files, why) in [
            ("'nothing'", "does not exist"),
            ("'.env'", "is hidden"),
            ("'link.py'", "does not follow symlinks"),
            ("'classes/up/secret.py'", "does not follow symlinks"),
            ("'.'", "with large, the program has more than 512"),
        ] {
            let refusal = select(&root, "chat", files).unwrap_err().to_string();
            assert!(refusal.contains(why), "{refusal}");
        }
    }
}
