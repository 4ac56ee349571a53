//! A user's own program, as a system file describes it. `docs/your-system.md` has the contract.

use std::env;
use std::path::PathBuf;

use telegraft_types::{Consistency, Durability, Mailbox};

use super::{Promise, Promises};
use crate::home;
use crate::workload::{Transport, Workload};

/// The optional API features that a system file may list in `has`, each with its [`Promise`].
pub const OPTIONAL_PARTS: [(&str, Promise); 6] = [
    ("accounts", Promise::Accounts),
    ("sessions", Promise::Once),
    ("inbox", Promise::Inbox),
    ("local-reads", Promise::LocalReads),
    ("lease", Promise::Lease),
    ("digest", Promise::Digest),
];

/// The promises that every user's program makes by serving the three required HTTP routes.
const REQUIRED: [Promise; 4] = [
    Promise::Stores,
    Promise::Order,
    Promise::Numbers,
    Promise::FreshReads,
];

/// A system file that has been checked.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct SystemFile {
    /// The name of the system in results.
    pub name: String,
    /// The path as the user gave it.
    pub path: PathBuf,
    /// The absolute path of the system file's directory, in which the command runs.
    pub directory: PathBuf,
    /// The file's text, with Unix line endings.
    pub text: String,
    /// The program and its arguments, which may contain the placeholders of
    /// [`IN_COMMAND`](Self::IN_COMMAND).
    pub command: Vec<String>,
    /// The template for one item of `{peers}`, which may contain the placeholders of
    /// [`IN_PEER`](Self::IN_PEER).
    pub peer: String,
    /// The optional API features that the file lists in `has`.
    pub has: Vec<Promise>,
}

impl SystemFile {
    /// The placeholders of `command`.
    pub const IN_COMMAND: [&str; 6] = [
        "id",
        "listen",
        "peer_listen",
        "peers",
        "other_peers",
        "data_dir",
    ];
    /// Further placeholders of `command`: the parts of `{peer_listen}`, and of the replica's own
    /// address in `{peers}`.
    pub const ADDRESS_PARTS: [&str; 4] = [
        "peer_listen_host",
        "peer_listen_port",
        "advertised_host",
        "advertised_port",
    ];
    /// The placeholders of `peer`.
    pub const IN_PEER: [&str; 3] = ["id", "address", "url"];

    /// Returns `--system-file` with this file's path, quoted for a shell.
    pub fn option(&self) -> String {
        format!("--system-file {}", home::shown_for_shell(&self.path))
    }

    /// Returns what the program promises.
    pub fn promises(&self) -> Promises {
        REQUIRED.iter().chain(&self.has).copied().collect()
    }

    /// Returns the part of an error message that explains why the program lacks this promise.
    pub fn lacks(&self, promise: Promise) -> String {
        let entry = OPTIONAL_PARTS
            .iter()
            .find(|(_, provided)| *provided == promise);
        let Some((feature, _)) = entry else {
            return "only Telegraft's own replicas can do that".to_owned();
        };
        format!(
            "`has` in {} does not list \"{feature}\"",
            self.path.display()
        )
    }

    /// Returns why the program cannot run with this durability, mailbox or workload; none if it
    /// can.
    pub fn refusal(
        &self,
        durability: Durability,
        mailbox: Mailbox,
        workload: &Workload,
    ) -> Option<String> {
        let name = &self.name;
        let consistency = workload.consistency;
        if workload.transport != Transport::Http {
            return Some(format!(
                "--transport {} does not apply to {name}: a system file describes a program that serves HTTP",
                workload.transport
            ));
        }
        if durability != Durability::default() {
            return Some(format!(
                "--durability {durability} does not apply to {name}: give it an argument of its own, in a second system file"
            ));
        }
        if mailbox != Mailbox::default() {
            return Some(format!(
                "--mailbox does not apply to {name}: only Telegraft's replicas have it"
            ));
        }
        let needed = match consistency {
            Consistency::Linearizable => return None,
            Consistency::Lease => Promise::Lease,
            Consistency::Local => Promise::LocalReads,
        };
        if self.has.contains(&needed) {
            return None;
        }
        let why = self.lacks(needed);
        Some(format!(
            "--consistency {consistency} does not apply to {name}: {why}"
        ))
    }
}

/// Directories that are searched after `PATH`, because Debian installs servers outside the `PATH`
/// of users.
const SERVER_DIRECTORIES: [&str; 2] = ["/usr/local/sbin", "/usr/sbin"];

/// Finds a program in the directories of `PATH`.
pub fn in_path(program: &str) -> Option<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    let directories = env::split_paths(&path).chain(SERVER_DIRECTORIES.map(PathBuf::from));
    let mut files = directories.map(|directory| directory.join(program));
    files.find(|file| file.is_file())
}
