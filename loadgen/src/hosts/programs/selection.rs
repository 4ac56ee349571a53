//! Chooses the files of a user's program that the hosts get. `docs/hosts.md` has the rules.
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
/// The extensions of scripts, which import the files beside them. A file that begins with `#!` is a script too. A named
/// `config.json` is none, and must not take `secrets.json` along.
const SCRIPTS: [&str; 17] = [
    "py", "js", "mjs", "cjs", "ts", "rb", "pl", "php", "lua", "sh", "exs", "jl", "clj", "tcl",
    "rkt", "java", "go",
];

/// The files of a program, by their paths from the system file's directory.
#[derive(Clone, Debug)]
pub(super) struct Selection {
    /// The command for the hosts, in which absolute paths of uploaded files are relative.
    pub(super) command: Vec<String>,
    pub(super) entries: BTreeMap<PathBuf, Entry>,
    /// What the program may miss on the hosts.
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
    Whole,
}

/// Why the files of a program cannot be uploaded.
#[derive(Debug, thiserror::Error)]
pub(super) enum Refusal {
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
    pub(super) fn of(file: &SystemFile) -> Result<Selection, Refusal> {
        let root = &file.directory;
        let mut selection = Selection {
            command: Vec::new(),
            entries: BTreeMap::new(),
            omitted: BTreeMap::new(),
            bytes: 0,
        };
        for (nth, word) in file.command.iter().enumerate() {
            let mut for_hosts = word.clone();
            // A program without a slash comes from PATH.
            if nth > 0 || word.contains('/') {
                for name in names_in(root, word) {
                    let relative = inside(root, Path::new(name));
                    if selection.add_named(root, relative)? && relative != Path::new(name) {
                        for_hosts = for_hosts.replace(name, &format!("./{}", relative.display()));
                    }
                }
            }
            selection.command.push(for_hosts);
        }
        for name in file.listed_files() {
            let refused = |why: Omission| Refusal::Listed(printable(&name), why.to_string());
            let (path, metadata) = look_up(root, Path::new(&name)).map_err(refused)?;
            selection.add_tree(root, path, metadata)?;
        }
        Ok(selection)
    }

    /// Adds what the command names, if that is a file or a directory. Returns whether it is one.
    fn add_named(&mut self, root: &Path, name: &Path) -> Result<bool, Refusal> {
        // In a class path, `lib/*` stands for the JAR files in `lib`.
        let of_jars = name.parent().filter(|_| name.ends_with("*"));
        let omission = match look_up(root, of_jars.unwrap_or(name)) {
            Ok((path, metadata)) if of_jars.is_some() && metadata.is_dir() => {
                self.add_alike(root, &path, OsStr::new("jar"))?;
                return Ok(true);
            }
            Ok((path, _)) if path.as_os_str().is_empty() => Omission::Whole,
            Ok((path, metadata)) => {
                if let Some((directory, extension)) = path.parent().zip(path.extension())
                    && metadata.is_file()
                    && is_script(&root.join(&path), extension)
                {
                    self.add_alike(root, directory, extension)?;
                }
                self.add_tree(root, path, metadata)?;
                return Ok(true);
            }
            Err(omission) => omission,
        };
        // Most words are not paths, and an absolute path outside the directory is one on the hosts.
        if name.is_relative() && root.join(name).symlink_metadata().is_ok() {
            self.omitted.insert(name.to_owned(), omission);
        }
        Ok(false)
    }

    /// Adds the files in `directory` that have this extension.
    fn add_alike(&mut self, root: &Path, directory: &Path, like: &OsStr) -> Result<(), Refusal> {
        for entry in list(root, directory)? {
            let (path, metadata) = entry?;
            if path.extension() == Some(like) && !metadata.is_dir() {
                self.add(path, &metadata)?;
            }
        }
        Ok(())
    }

    /// Adds a file, or a directory with everything below it.
    fn add_tree(&mut self, root: &Path, path: PathBuf, metadata: Metadata) -> Result<(), Refusal> {
        let mut directories = Vec::from_iter(metadata.is_dir().then(|| path.clone()));
        if !path.as_os_str().is_empty() {
            self.add(path, &metadata)?;
        }
        while let Some(directory) = directories.pop() {
            for entry in list(root, &directory)? {
                let (path, metadata) = entry?;
                let is_uploaded = unfit(&path, &metadata).is_none();
                directories.extend((is_uploaded && metadata.is_dir()).then(|| path.clone()));
                self.add(path, &metadata)?;
            }
        }
        Ok(())
    }

    fn add(&mut self, path: PathBuf, metadata: &Metadata) -> Result<(), Refusal> {
        let name = shown(&path);
        if let Some(omission) = unfit(&path, metadata) {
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
            Err(Refusal::TooLarge(name))
        } else if self.entries.len() + self.omitted.len() > MAX_ENTRIES {
            Err(Refusal::TooMany(name))
        } else {
            Ok(())
        }
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn files(&self) -> impl Iterator<Item = &PathBuf> {
        let files = self.entries.iter();
        files.filter_map(|(path, entry)| matches!(entry, Entry::File { .. }).then_some(path))
    }

    /// Returns the path of each file, safe to print.
    pub(super) fn lines(&self) -> impl Iterator<Item = String> {
        self.files().map(|path| shown(path))
    }

    /// Returns a sentence for each path that the program may miss.
    pub(super) fn omissions(&self) -> impl Iterator<Item = String> {
        let all = self.omitted.iter();
        all.map(|(path, why)| format!("Not uploading \"{}\": {why}.", shown(path)))
    }
}

pub(super) fn shown(path: &Path) -> String {
    printable(&path.to_string_lossy())
}

/// Returns the parts of a word that may be paths: the word itself, or those of `--config=a.json` and `classes:lib.jar`.
fn names_in<'a>(root: &Path, word: &'a str) -> Vec<&'a str> {
    let mut names = if root.join(word).symlink_metadata().is_ok() {
        vec![word]
    } else {
        word.split(['=', ':']).collect()
    };
    names.retain(|name| !name.is_empty() && placeholders(name).next().is_none());
    names
}

/// Returns the path from `root`, if `path` is an absolute one inside it. Otherwise returns `path`.
fn inside<'a>(root: &Path, path: &'a Path) -> &'a Path {
    let real = root.canonicalize().unwrap_or_else(|_| root.to_owned());
    let relative = path.strip_prefix(root).or(path.strip_prefix(real)).ok();
    match relative {
        Some(empty) if empty.as_os_str().is_empty() => Path::new("."),
        _ => relative.unwrap_or(path),
    }
}

/// Walks from `root` to `name`, and checks each step. Returns the path without `.`, which is empty for `root` itself.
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
        if let Some(omission) = unfit(&path, &metadata) {
            return Err(omission);
        }
    }
    Ok((path, metadata))
}

fn unfit(path: &Path, metadata: &Metadata) -> Option<Omission> {
    if path.file_name().is_some_and(is_hidden) {
        Some(Omission::Hidden)
    } else if metadata.is_symlink() {
        Some(Omission::Link)
    } else {
        (!metadata.is_file() && !metadata.is_dir()).then_some(Omission::Special)
    }
}

fn is_hidden(name: &OsStr) -> bool {
    name.as_encoded_bytes().starts_with(b".") || name == PYTHON_CACHE
}

fn is_script(file: &Path, extension: &OsStr) -> bool {
    let mut start = [0; 2];
    SCRIPTS.iter().any(|it| extension == *it)
        || File::open(file).is_ok_and(|mut it| it.read_exact(&mut start).is_ok() && start == *b"#!")
}

/// Lists a directory without Python's cache. The metadata of a link is its own.
fn list(
    root: &Path,
    directory: &Path,
) -> Result<impl Iterator<Item = Result<(PathBuf, Metadata), Refusal>>, Refusal> {
    let unreadable = move |error| Refusal::Unreadable(shown(&root.join(directory)), error);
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
    ) -> Result<Selection, Refusal> {
        Selection::of(&SystemFile {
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
            assert_eq!(Vec::from_iter(selection.lines()).join(" "), chosen);
            let paths = selection.omitted.keys().map(|path| shown(path));
            assert_eq!(Vec::from_iter(paths).join(" "), omitted, "{command}");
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
        assert_eq!(Vec::from_iter(selection.lines()), ["a.json"]);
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
