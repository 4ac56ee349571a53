//! A user's own program, as a system file describes it. It speaks a part of Telegraft's HTTP interface, so this driver uses
//! the parts of Telegraft's. `docs/your-system.md` has the contract.

use std::ffi::{OsStr, OsString};
use std::io;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::http::Consistency;
use telegraft_cluster::local::{LocalOptions, NotReady, Program, Replica};
use telegraft_cluster::log::Durability;
use telegraft_cluster::node::Mailbox;

use super::telegraft::inspector::{Inspector, leader};
use super::telegraft::{Telegraft, populate, read_back};
use super::template::{fill, placeholders};
use super::{
    Applied, Driver, Endpoint, MessageSink, Populated, Promise, Promises, ReadBackError, Scene,
    SetUpError,
};
use crate::settings::Added;
use crate::workload::{Transport, Workload};

/// The words of `has`, each with what it promises.
pub const OPTIONAL_PARTS: [(&str, Promise); 6] = [
    ("accounts", Promise::Accounts),
    ("sessions", Promise::Once),
    ("inbox", Promise::Inbox),
    ("local-reads", Promise::LocalReads),
    ("lease", Promise::Lease),
    ("digest", Promise::Digest),
];

/// What the three routes promise.
const REQUIRED: [Promise; 4] = [
    Promise::Stores,
    Promise::Order,
    Promise::Numbers,
    Promise::FreshReads,
];

/// How long a cluster may take to listen and to elect a leader. A JVM or `go run` takes seconds.
pub const START_LIMIT: Duration = Duration::from_secs(20);

/// A system file that has been checked.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SystemFile {
    /// The name of the system in results.
    pub name: String,
    /// The path as the user gave it.
    pub path: PathBuf,
    /// The absolute path of its directory, in which the command runs.
    pub directory: PathBuf,
    /// Its text, with the line ends of Unix.
    pub text: String,
    /// The program and its arguments, with [`IN_COMMAND`](Self::IN_COMMAND).
    pub command: Vec<String>,
    /// One item of `{peers}`, with [`IN_PEER`](Self::IN_PEER).
    pub peer: String,
    /// The promises of its optional parts.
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
    /// The placeholders of `peer`.
    pub const IN_PEER: [&str; 3] = ["id", "address", "url"];

    /// Returns the name of its copy in a result directory.
    pub fn copy_name(name: &str) -> String {
        format!("system-{name}.toml")
    }

    /// Returns the option that names it, as a shell reads it.
    pub fn option(&self) -> String {
        let path = self.path.to_string_lossy();
        let quoted = shlex::try_quote(&path).unwrap_or_else(|_| path.clone());
        format!("--system-file {quoted}")
    }

    /// Says that the file does not list the part with this promise.
    pub fn lacks(&self, promise: Promise) -> String {
        let part = OPTIONAL_PARTS.iter().find(|(_, of)| *of == promise);
        let Some((part, _)) = part else {
            return "only Telegraft's own replicas can do that".to_owned();
        };
        format!("`has` in {} does not list \"{part}\"", self.path.display())
    }

    /// Says why one of these settings cannot reach the program.
    pub fn refusal(
        &self,
        durability: Durability,
        mailbox: Mailbox,
        workload: &Workload,
    ) -> Option<String> {
        let (name, consistency) = (&self.name, workload.consistency);
        if workload.transport != Transport::Http {
            return Some(format!(
                "--transport {} cannot reach {name}: a system file describes a program that serves HTTP",
                workload.transport
            ));
        }
        if durability != Durability::default() {
            return Some(format!(
                "--durability {durability} cannot reach {name}: give it an argument of its own, in a second system file"
            ));
        }
        if mailbox != Mailbox::default() {
            return Some(format!(
                "--mailbox cannot reach {name}: only Telegraft's replicas have it"
            ));
        }
        let needed = match consistency {
            Consistency::Linearizable => return None,
            Consistency::Lease => Promise::Lease,
            Consistency::Local => Promise::LocalReads,
        };
        (!self.has.contains(&needed)).then(|| {
            let why = self.lacks(needed);
            format!("--consistency {consistency} cannot reach {name}: {why}")
        })
    }

    fn peers<'a>(&self, members: impl Iterator<Item = &'a Replica>) -> OsString {
        let items = members.map(|member| {
            let id = member.id.to_string();
            let values = [&id, &member.peer, &member.url].map(OsStr::new);
            let values: Vec<_> = Self::IN_PEER.into_iter().zip(values).collect();
            fill(&self.peer, &values)
        });
        items.collect::<Vec<_>>().join(OsStr::new(","))
    }
}

impl Program for SystemFile {
    fn command(&self, members: &[Replica], member: &Replica) -> io::Result<Command> {
        let (id, peers) = (member.id.to_string(), self.peers(members.iter()));
        let other_peers = self.peers(members.iter().filter(|other| other.id != member.id));
        let values = [
            OsStr::new(&id),
            OsStr::new(member.url.trim_start_matches("http://")),
            OsStr::new(&member.peer),
            &peers,
            &other_peers,
            member.data_dir.as_os_str(),
        ];
        let values: Vec<_> = Self::IN_COMMAND.into_iter().zip(values).collect();
        let mut words = self.command.iter().map(|word| fill(word, &values));
        let mut command = Command::new(words.next().expect("the command is not empty"));
        command.args(words).current_dir(&self.directory);
        // Otherwise a killed replica takes its last lines of `print` with it.
        command.env("PYTHONUNBUFFERED", "1");
        Ok(command)
    }

    fn ready<'a>(&'a self, members: &'a [Replica]) -> BoxFuture<'a, Result<(), NotReady>> {
        Box::pin(async move {
            let urls: Vec<String> = members.iter().map(|each| each.url.clone()).collect();
            let statuses = Inspector::new(&urls).statuses().await;
            if let Some(id) = (1..=urls.len() as u64).find(|id| !statuses.contains_key(id)) {
                return Err(format!("replica {id} does not answer GET /v1/status").into());
            }
            let leads = leader(&statuses).map(drop);
            leads.ok_or_else(|| "no replica has the role \"leader\"".into())
        })
    }
}

impl Driver for SystemFile {
    fn description(&self) -> &'static str {
        "A program of your own"
    }

    fn promises(&self) -> Promises {
        REQUIRED.iter().chain(&self.has).copied().collect()
    }

    fn election_timeout(&self) -> Option<RangeInclusive<Duration>> {
        None
    }

    fn forwards_as_client(&self) -> bool {
        placeholders(&self.peer).any(|name| name == "url")
    }

    fn configure(&self, options: &mut LocalOptions, _: Option<&Path>, _: &Added) {
        options.program = Some(Arc::new(self.clone()));
        options.ready_timeout = START_LIMIT;
    }

    fn serves<'a>(&self, url: &'a str) -> BoxFuture<'a, bool> {
        let inspector = Inspector::new(&[url.to_owned()]);
        Box::pin(async move { !inspector.statuses().await.is_empty() })
    }

    fn leader<'a>(&self, urls: &'a [String]) -> BoxFuture<'a, Option<usize>> {
        Telegraft.leader(urls)
    }

    fn populate<'a>(
        &self,
        scene: &'a Scene,
        endpoints: &'a [Endpoint],
    ) -> BoxFuture<'a, Result<Populated, SetUpError>> {
        Box::pin(populate::populate(scene, endpoints, self.promises()))
    }

    fn applied<'a>(&self, url: &'a str) -> BoxFuture<'a, Result<Option<Applied>, ReadBackError>> {
        let has_local_reads = self.has.contains(&Promise::LocalReads);
        Box::pin(async move {
            let status = read_back::status(url).await?;
            Ok((has_local_reads || status.leads()).then_some(Applied {
                id: None,
                index: status.applied_index,
                last_index: status.last_index,
            }))
        })
    }

    fn read_back<'a>(
        &self,
        url: &'a str,
        rooms: &'a [u64],
        index: u64,
        sink: &'a mut dyn MessageSink,
    ) -> BoxFuture<'a, Result<Option<String>, ReadBackError>> {
        let promises = self.promises();
        Box::pin(read_back::read_back(url, rooms, index, sink, promises))
    }
}
