//! Finds the files of a program: those that its system file names, and the code that these use.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Component, Path, PathBuf};

use telegraft_formats::systems::{SystemFile, in_path};

use super::mentions::Mentions;
use crate::hosts::programs::SCRIPT_EXTENSIONS;

/// The extensions of archives and modules that hold only code.
const ARCHIVE_EXTENSIONS: [&str; 8] = ["jar", "war", "pyz", "pex", "phar", "pyc", "dll", "wasm"];
/// The extensions of the compiled code that a program loads from a directory. Python writes its
/// `.pyc` files itself.
const COMPILED_EXTENSIONS: [&str; 6] = ["class", "jar", "beam", "dll", "so", "wasm"];
/// Beside compiled code, files with these extensions are its sources.
const SOURCE_EXTENSIONS: [&str; 3] = ["java", "go", "ts"];
/// Scripts with these extensions import each other.
const JAVASCRIPT_EXTENSIONS: [&str; 4] = ["js", "mjs", "cjs", "ts"];
/// The extension that the modules of a script have, by a word of its first line.
const INTERPRETERS: [(&str, &str); 4] = [
    ("python", "py"),
    ("node", "js"),
    ("ruby", "rb"),
    ("perl", "pl"),
];
/// The names, without extension, of the scripts that stand for their directory.
const ENTRY_NAMES: [&str; 4] = ["__main__", "__init__", "index", "init"];
/// A directory with one of these files is cargo's build directory or a virtual environment.
const FOREIGN_DIRECTORY_MARKS: [&str; 2] = ["CACHEDIR.TAG", "pyvenv.cfg"];
/// The highest replica id for which a name like `node-{id}.toml` is tried.
const MAX_ID: usize = 64;
const SHEBANG: &[u8] = b"#!";
const ELF: &[u8] = b"\x7fELF";
/// Separates the paths in `--main=a.js`, in `a.jar:b.jar`, and in the argument of `sh -c`.
const SEPARATORS: [char; 10] = ['=', ':', ' ', '\t', '\n', ';', '&', '|', '"', '\''];
/// The mode bit of directories that all users write to, such as `/tmp`.
const STICKY: u32 = 0o1000;
/// The most directory entries that one search looks at.
const MAX_ENTRIES: usize = 100_000;
/// The most bytes of a script that are searched for names.
const MAX_SCRIPT_BYTES: u64 = 1 << 20;

/// The files of a program.
#[derive(Debug, Default)]
pub(super) struct Found {
    pub(super) code: BTreeSet<PathBuf>,
    /// The other files that the user has named. Some may be the program's output.
    pub(super) data: BTreeSet<PathBuf>,
    /// The replica of each file that has a name like `node-{id}.toml`.
    pub(super) replica_ids: BTreeMap<PathBuf, usize>,
}

/// Returns the executable of a command.
pub(super) fn executable(program: &SystemFile) -> Option<PathBuf> {
    let word = program.command.first()?;
    if word.contains('/') {
        Some(program.directory.join(word))
    } else {
        in_path(word)
    }
}

/// Returns the executable, and the files with code that the arguments name.
fn named_code(program: &SystemFile) -> BTreeSet<PathBuf> {
    let mut files: BTreeSet<PathBuf> = executable(program).into_iter().collect();
    for (position, word) in program.command.iter().enumerate().skip(1) {
        let names = word.split(SEPARATORS).chain([word.as_str()]);
        let paths = names.map(|name| program.directory.join(name));
        // An interpreter runs its first argument. A later ZIP file may be a snapshot.
        files.extend(
            paths.filter(|path| is_code(path) || position == 1 && extension(path) == "zip"),
        );
    }
    files.retain(|path| path.is_file());
    files
}

/// Returns the files that the command names or `files` lists, the code in the directories that the
/// command names, and the scripts that the command's scripts import.
pub(super) fn all_files(program: &SystemFile) -> Found {
    let mut search = Search {
        found: Found::default(),
        unread: VecDeque::new(),
        listings: HashMap::new(),
        entries_left: MAX_ENTRIES,
        runs_go: program
            .command
            .iter()
            .any(|word| words(word).any(|word| word == "go")),
    };
    // An installed executable may be a script, but what it mentions is not the user's code.
    if program
        .command
        .first()
        .is_some_and(|word| !word.contains('/'))
    {
        search.found.code.extend(executable(program));
    }
    for file in named_code(program) {
        search.add(file);
    }
    search.add_arguments(program);
    while let Some(script) = search.unread.pop_front() {
        search.add_mentioned(&script, &program.directory);
    }
    for name in program.listed_files() {
        search.add_listed(&program.directory, &name);
    }
    let mut found = search.found;
    found.data.retain(|path| !found.code.contains(path));
    found
}

struct Search {
    found: Found,
    /// The files that have not been searched for names yet.
    unread: VecDeque<PathBuf>,
    listings: HashMap<PathBuf, Vec<PathBuf>>,
    entries_left: usize,
    /// Whether the command compiles Go at each start.
    runs_go: bool,
}

impl Search {
    fn add(&mut self, file: PathBuf) {
        if file.is_file() && self.found.code.insert(file.clone()) {
            self.unread.push_back(file);
        }
    }

    /// Adds a file that the user has named, whatever its type.
    fn add_named(&mut self, file: PathBuf) {
        if !file.is_file() || is_hidden(&file) {
            return;
        }
        if is_code(&file) || COMPILED_EXTENSIONS.contains(&extension(&file)) {
            self.found.code.insert(file);
        } else {
            self.found.data.insert(file);
        }
    }

    /// Adds an item of `files`. The whole directory adds nothing, because it has unrelated files too.
    fn add_listed(&mut self, directory: &Path, name: &str) {
        let root = directory.join(name);
        if contains(&root, directory) {
            return;
        }
        let mut unvisited = vec![root.clone()];
        while let Some(path) = unvisited.pop() {
            if !path.is_dir() {
                self.add_named(path);
            } else if (path == root || !path.is_symlink()) && !is_output_directory(&path) {
                unvisited.extend(self.list(&path));
            }
        }
    }

    /// Adds the files that the arguments name, and the code in the directories that they name.
    fn add_arguments(&mut self, program: &SystemFile) {
        let arguments = program.command.iter().skip(1);
        let names = arguments.flat_map(|word| {
            let is_path = program.directory.join(word).exists();
            let spaced_value = word.split_once('=').map(|(_, value)| value);
            words(word)
                .chain(spaced_value.filter(|value| value.contains(' ')))
                .filter(move |_| !is_path)
                .chain(is_path.then_some(word.as_str()))
        });
        let mut working_directory = program.directory.clone();
        let mut previous = "";
        for name in names.filter(|name| !name.is_empty()) {
            // In a class path, `lib/*` stands for the JAR files in `lib`.
            let mut path = working_directory.join(name.trim_suffix("*"));
            if previous == "-m" {
                // Python finds a module or a package by its name, and first imports its parents.
                let top_level = name.split('.').next().unwrap_or(name);
                path = working_directory.join(top_level);
                self.add(path.with_added_extension("py"));
            }
            if matches!(previous, "cd" | "-C") && path.is_dir() {
                working_directory = path;
            } else if path.is_dir() {
                self.add_directory(&path, contains(&path, &working_directory));
            } else if is_code(&path) {
                self.add(path);
            } else if name.contains("{id}") {
                for id in 1..=MAX_ID {
                    let file = working_directory.join(name.replace("{id}", &id.to_string()));
                    self.found.replica_ids.insert(file.clone(), id);
                    self.add_named(file);
                }
            } else {
                self.add_named(path);
            }
            previous = name;
        }
    }

    /// Adds the code below a directory. That of a whole project has unrelated scripts too, such as
    /// `plot.py`.
    fn add_directory(&mut self, root: &Path, is_project: bool) {
        let is_shared = fs::metadata(root).is_ok_and(|root| root.mode() & STICKY != 0);
        if is_shared || root.parent().is_none() {
            return;
        }
        let mut directories = VecDeque::from([root.to_owned()]);
        while let Some(directory) = directories.pop_front() {
            for path in self.list(&directory) {
                let extension = extension(&path);
                let is_script = SCRIPT_EXTENSIONS.contains(&extension)
                    && !SOURCE_EXTENSIONS.contains(&extension);
                if is_code_directory(&path) {
                    directories.push_back(path);
                } else if COMPILED_EXTENSIONS.contains(&extension)
                    || extension == "go" && self.runs_go && !stem(&path).ends_with("_test")
                    || is_script && (!is_project || directory == root && is_entry(&path))
                {
                    self.add(path);
                }
            }
        }
    }

    /// Adds the scripts that `script` imports: those beside it, and those in the subdirectories
    /// that it mentions. A shell script also starts programs from the `working_directory`.
    fn add_mentioned(&mut self, script: &Path, working_directory: &Path) {
        let Some(text) = script_text(script) else {
            return;
        };
        let language = language(script, &text);
        let Mentions { anywhere, imported } = Mentions::find(&text, language);
        let is_shell = language == "sh";
        let roots = script
            .parent()
            .into_iter()
            .chain(is_shell.then_some(working_directory));
        let roots: Vec<PathBuf> = roots.map(Path::to_owned).collect();
        let mut directories = VecDeque::from(roots.clone());
        while let Some(directory) = directories.pop_front() {
            let is_package =
                !roots.contains(&directory) && imported.contains(file_name(&directory));
            for path in self.list(&directory) {
                // A script may extend its search path by a directory, and import from there.
                let is_named = anywhere.contains(file_name(&path));
                let is_imported = imported.contains(stem(&path)) || is_package && is_entry(&path);
                if is_named && is_code_directory(&path) {
                    directories.push_back(path);
                } else if is_shell && is_named && is_code(&path)
                    || !is_shell && is_imported && is_same_language(language, &path)
                {
                    self.add(path);
                }
            }
        }
    }

    /// Returns the entries of a directory that are not hidden, sorted.
    fn list(&mut self, directory: &Path) -> Vec<PathBuf> {
        if let Some(paths) = self.listings.get(directory) {
            return paths.clone();
        }
        let entries = fs::read_dir(directory).into_iter().flatten().flatten();
        let mut paths: Vec<PathBuf> = entries
            .take(self.entries_left)
            .map(|entry| entry.path())
            .collect();
        self.entries_left -= paths.len();
        paths.retain(|path| !is_hidden(path));
        paths.sort();
        self.listings.insert(directory.to_owned(), paths.clone());
        paths
    }
}

fn words(argument: &str) -> impl Iterator<Item = &str> {
    argument.split(SEPARATORS)
}

fn file_name(path: &Path) -> &str {
    path.file_name()
        .and_then(|name| name.to_str())
        .unwrap_or_default()
}

fn stem(path: &Path) -> &str {
    path.file_stem()
        .and_then(|name| name.to_str())
        .unwrap_or_default()
}

fn extension(path: &Path) -> &str {
    path.extension()
        .and_then(|name| name.to_str())
        .unwrap_or_default()
}

fn is_hidden(path: &Path) -> bool {
    file_name(path).starts_with('.')
}

fn is_entry(script: &Path) -> bool {
    ENTRY_NAMES.contains(&stem(script))
}

/// Returns the usual extension of the language of a script with this `text`.
fn language<'a>(script: &'a Path, text: &str) -> &'a str {
    if SCRIPT_EXTENSIONS.contains(&extension(script)) {
        return extension(script);
    }
    let shebang = text.lines().next().unwrap_or_default();
    let interpreter = INTERPRETERS.iter().find(|(name, _)| shebang.contains(name));
    interpreter.map_or("sh", |(_, extension)| extension)
}

fn is_same_language(language: &str, file: &Path) -> bool {
    let extensions = [language, extension(file)];
    extensions[0] == extensions[1]
        || extensions
            .iter()
            .all(|extension| JAVASCRIPT_EXTENSIONS.contains(extension))
}

/// Whether `outer` is the directory `inner`, or one above it.
fn contains(outer: &Path, inner: &Path) -> bool {
    let real = outer.canonicalize().ok().zip(inner.canonicalize().ok());
    real.is_some_and(|(outer, inner)| inner.starts_with(outer))
}

/// Whether a search descends into `path`. It follows no link, because that may form a cycle.
fn is_code_directory(path: &Path) -> bool {
    let is_marked = || {
        FOREIGN_DIRECTORY_MARKS
            .iter()
            .any(|mark| path.join(mark).exists())
    };
    path.symlink_metadata().is_ok_and(|entry| entry.is_dir())
        && file_name(path) != "node_modules"
        && !is_marked()
        && !is_output_directory(path)
}

/// Whether `path` is Python's cache or a result directory.
fn is_output_directory(path: &Path) -> bool {
    let has = |name: &str| path.join(name).exists();
    file_name(path) == "__pycache__"
        || has("environment.json") && has("suite.toml")
        || has("situations.json")
}

/// Whether `path` is an executable, a script or an archive of code.
fn is_code(path: &Path) -> bool {
    let extension = extension(path);
    if SCRIPT_EXTENSIONS.contains(&extension) || ARCHIVE_EXTENSIONS.contains(&extension) {
        return true;
    }
    // Go by the content, because some file systems give every file the permission to execute.
    let start = head(path, ELF.len() as u64);
    start.starts_with(SHEBANG) || start.starts_with(ELF)
}

/// Returns the first bytes of a regular file. Reading a pipe could block.
fn head(path: &Path, max_bytes: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    if path.is_file() {
        // A file that cannot be read is no code.
        let _ = File::open(path).and_then(|file| file.take(max_bytes).read_to_end(&mut bytes));
    }
    bytes
}

fn script_text(path: &Path) -> Option<String> {
    let is_script =
        SCRIPT_EXTENSIONS.contains(&extension(path)) || head(path, SHEBANG.len() as u64) == SHEBANG;
    is_script.then(|| String::from_utf8_lossy_owned(head(path, MAX_SCRIPT_BYTES)))
}

/// Returns a path without `.`, relative to the program's directory if it is inside.
pub(super) fn relative(path: &Path, program: &SystemFile) -> PathBuf {
    let path = path.strip_prefix(&program.directory).unwrap_or(path);
    path.components()
        .filter(|part| *part != Component::CurDir)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROJECT: &[(&str, &str)] = &[
        (
            "node.py",
            "# See plot.py\nimport raft\nfrom store import log\nopen('state.json', plot)",
        ),
        ("raft.py", "from timers import now"),
        ("timers.py", ""),
        ("raft.js", ""),
        ("plot.py", "import node"),
        ("state.json", ""),
        ("store/__init__.py", ""),
        ("store/log.py", ""),
        ("store/unused.py", ""),
        ("store/__pycache__/log.pyc", ""),
        ("run.sh", "#!/bin/sh\nexec ./server"),
        ("server", "\x7fELF"),
        ("server.go", ""),
        ("server_test.go", ""),
        ("chat", "#!/usr/bin/env python3\nimport timers"),
        ("bin/start.sh", "python3 raft.py"),
        ("Main.java", ""),
        ("Main.class", ""),
        ("classes/raft/Log.class", ""),
        ("classes/raft/Log.java", ""),
        ("lib/a.jar", ""),
        ("lib/notes.txt", ""),
        ("web/main.mjs", "import { Log } from './raft-log.js';"),
        ("web/raft-log.js", ""),
        ("web/chart.js", ""),
        ("target/CACHEDIR.TAG", ""),
        ("target/macro.so", ""),
        ("results/environment.json", ""),
        ("results/suite.toml", ""),
        ("results/data/State.class", ""),
        ("conf/1.toml", ""),
        ("conf/2.toml", ""),
        ("conf/.1.toml.swp", ""),
        ("conf/deep/environment.json", ""),
        ("conf/old/situations.json", ""),
        ("my settings", ""),
        (".env", ""),
    ];

    fn project() -> tempfile::TempDir {
        let directory = tempfile::tempdir().unwrap();
        for (name, text) in PROJECT {
            let path = directory.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        directory
    }

    /// Returns the names of the code and of the other files. Commas separate the command's words.
    fn search(directory: &Path, command: &str, files: &str) -> [String; 2] {
        let program = SystemFile {
            directory: directory.to_owned(),
            command: command.split(',').map(str::to_owned).collect(),
            text: format!("files = [{files}]"),
            ..SystemFile::default()
        };
        let Found { code, data, .. } = all_files(&program);
        [code, data].map(|files| {
            let files = files.iter().map(|path| relative(path, &program));
            // The interpreter may be installed.
            let files = files.filter(|path| path.is_relative());
            let files: Vec<String> = files.map(|path| path.display().to_string()).collect();
            files.join(" ")
        })
    }

    #[test]
    fn every_file_that_the_user_names_is_found() {
        let directory = project();
        let conf = "conf/1.toml conf/2.toml";
        for (command, files, code, data) in [
            ("chat,state.json,.env", "", "", "state.json"),
            ("chat,--config=my settings", "", "", "my settings"),
            ("chat,--config=conf/{id}.toml,conf", "", "", conf),
            ("shell,-c,cd lib && x <  notes.txt", "", "", "lib/notes.txt"),
            (
                "chat",
                "'lib', 'plot.py'",
                "lib/a.jar plot.py",
                "lib/notes.txt",
            ),
            (
                "chat",
                "'conf'",
                "",
                &format!("{conf} conf/deep/environment.json"),
            ),
            (
                "chat",
                "'store'",
                "store/__init__.py store/log.py store/unused.py",
                "",
            ),
            ("chat", "'.', './', 'results', '.env'", "", ""),
        ] {
            let found = search(directory.path(), command, files);
            assert_eq!(found, [code, data], "{command} {files}");
        }
    }

    #[test]
    fn the_code_of_a_command_is_found_and_nothing_else() {
        let directory = project();
        let python = "node.py raft.py store/__init__.py store/log.py timers.py";
        let compiled = "Main.class classes/raft/Log.class lib/a.jar";
        for (command, expected) in [
            ("python,node.py,{listen}", python),
            ("python,-m,node", python),
            (
                "python,store",
                "store/__init__.py store/log.py store/unused.py",
            ),
            ("./run.sh", "run.sh server"),
            ("./chat", "chat timers.py"),
            ("bin/start.sh", "bin/start.sh raft.py timers.py"),
            ("./server,--data=,/", "server"),
            (
                "java,-cp,classes:lib/*,Main",
                "classes/raft/Log.class lib/a.jar",
            ),
            ("java,-cp,.,Main", compiled),
            ("go,run,.", &format!("{compiled} server.go")),
            (
                "shell,-c,cd web && node main.mjs",
                "web/main.mjs web/raft-log.js",
            ),
        ] {
            let found = search(directory.path(), command, "");
            assert_eq!(found, [expected, ""], "{command}");
        }
    }
}
