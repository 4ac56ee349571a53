//! Bugs that systems like this one have had, to show that the tests find them.
//!
//! A test that stays green with such a bug proves little. The product contains none of them. They are
//! edits of its source files, and this crate applies all of them to a copy of the project in
//! `target/known-bugs/`. Each edit keeps the right code and adds the faulty code behind a switch, so that
//! one build of the copy holds all bugs. At most one of them is active: the one that a test sets for its
//! thread, or the one that the environment variable `TELEGRAFT_KNOWN_BUG` names.
//!
//! ```sh
//! proofs/bugs/check                                     # does every edit still fit the sources?
//! proofs/bugs/cargo test --test raft                    # runs cargo in the copy
//! TELEGRAFT_KNOWN_BUG=sync-skipped proofs/bugs/cargo test --test cluster log_crashes -- --include-ignored
//! scripts/known-bugs --help                             # measures how soon each bug is found
//! ```
//!
//! # Files
//!
//! - `known/NAME.toml` holds one bug: what it does, what should catch it, and its edits.
//! - `switch.toml` holds the edits that the switch itself and the tests of the copy need.
//! - `added/` holds files that only the copy has, under the path that they get there. The switch is
//!   `added/cluster/raft/src/known_bugs.rs`.
//!
//! An edit replaces `find` by `replace` in `file`. `find` must occur there exactly once. The edits of
//! `switch.toml` come first, then those of the bugs by name. Each applies to the text that the earlier
//! ones left, so several bugs can put their switches next to the same line.

mod edit;
mod tree;
mod version;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use edit::{Edit, EditFile};
pub use edit::{Misfit, Misfits};

/// The directory of this crate in the project.
const DIRECTORY: &str = "proofs/bugs";

/// A known bug, as `known/NAME.toml` describes it.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KnownBug {
    /// The name of its file, without the extension.
    #[serde(skip)]
    pub name: String,
    /// What it does, in a sentence.
    pub about: String,
    /// The number of the fault in `docs/operating/faults.md` that a cluster with this bug does not survive.
    pub fault: u8,
    /// Whether clients of real processes can be expected to see the effect when processes are killed or
    /// paused and links are cut or slow. The other bugs need a power cut, a bad disk, a wrong clock, rare
    /// timing, or a look inside the replicas.
    pub seen_by_clients: bool,
    /// The invariants, or the rules of a history's check, that should catch it.
    pub caught_by: String,
    #[serde(rename = "edit")]
    edits: Vec<Edit>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Switch {
    #[serde(rename = "edit")]
    edits: Vec<Edit>,
}

/// Why the bugs cannot be read or put into a copy.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A file or directory cannot be read or written.
    #[error("{path}: {source}")]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// What the system says.
        source: io::Error,
    },
    /// A file of edits is not what it should be.
    #[error("{path}: {source}")]
    Toml {
        /// The file.
        path: PathBuf,
        /// What is wrong in it, and where.
        source: toml::de::Error,
    },
    /// The environment variable names a bug that does not exist.
    #[error("there is no known bug {0:?}")]
    UnknownBug(String),
    /// Some edits do not fit the sources any more.
    #[error(transparent)]
    Misfits(#[from] Misfits),
}

impl Error {
    fn io(path: &Path) -> impl FnOnce(io::Error) -> Error {
        let path = path.to_owned();
        |source| Error::Io { path, source }
    }
}

/// The directory of the project that this crate is a part of.
pub fn project_root() -> &'static Path {
    let crate_root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let root = crate_root.ancestors().nth(2);
    root.expect("the crate is in proofs/bugs of the project")
}

/// The project with its known bugs.
#[derive(Debug)]
pub struct Project {
    root: PathBuf,
    switch: Switch,
    /// By name.
    bugs: Vec<KnownBug>,
}

impl Project {
    /// Reads the known bugs of the project in the directory `root`.
    ///
    /// # Errors
    /// A file cannot be read, or its content is not as it should be.
    pub fn read(root: &Path) -> Result<Self, Error> {
        let known = root.join(DIRECTORY).join("known");
        let mut bugs = Vec::new();
        for entry in fs::read_dir(&known).map_err(Error::io(&known))? {
            let path = entry.map_err(Error::io(&known))?.path();
            if let Some(name) = path.file_stem().filter(|_| is_toml(&path)) {
                let name = name.to_string_lossy().into_owned();
                bugs.push(KnownBug {
                    name,
                    ..read_toml(&path)?
                });
            }
        }
        bugs.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(Project {
            root: root.to_owned(),
            switch: read_toml(&root.join(DIRECTORY).join("switch.toml"))?,
            bugs,
        })
    }

    /// The known bugs, by name.
    pub fn bugs(&self) -> &[KnownBug] {
        &self.bugs
    }

    /// Checks that every edit fits the sources, without writing anything.
    ///
    /// # Errors
    /// Some edit does not fit, or a file cannot be read.
    pub fn check(&self) -> Result<(), Error> {
        edit::apply_all(&self.root, &self.edit_files()).map(drop)
    }

    /// Makes `copy` a copy of the project with all known bugs in it, and returns how many files changed.
    /// The others are not written, so that cargo builds no more than necessary. Leaves the copy's `target`
    /// alone.
    ///
    /// # Errors
    /// Some edit does not fit, or a file cannot be read or written.
    pub fn copy_to(&self, copy: &Path) -> Result<usize, Error> {
        let mut edited = edit::apply_all(&self.root, &self.edit_files())?;
        version::mark(&self.root, &mut edited)?;
        let added = self.root.join(DIRECTORY).join("added");
        tree::copy(&self.root, &added, &edited, copy)
    }

    fn edit_files(&self) -> Vec<EditFile<'_>> {
        let directory = Path::new(DIRECTORY);
        let switch = EditFile {
            path: directory.join("switch.toml"),
            edits: &self.switch.edits,
        };
        let bugs = self.bugs.iter().map(|bug| EditFile {
            path: directory.join("known").join(format!("{}.toml", bug.name)),
            edits: &bug.edits,
        });
        [switch].into_iter().chain(bugs).collect()
    }
}

fn is_toml(path: &Path) -> bool {
    path.extension()
        .is_some_and(|extension| extension == "toml")
}

fn read_toml<T: for<'de> Deserialize<'de>>(path: &Path) -> Result<T, Error> {
    let text = fs::read_to_string(path).map_err(Error::io(path))?;
    toml::from_str(&text).map_err(|source| Error::Toml {
        path: path.to_owned(),
        source,
    })
}
