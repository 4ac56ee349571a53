//! The driver for a user's own program. Such a program implements a part of Telegraft's HTTP
//! interface, so this driver reuses the parts of Telegraft's driver.

use std::ffi::{OsStr, OsString};
use std::io;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use telegraft_cluster::env::BoxFuture;
use telegraft_formats::settings::Added;
use telegraft_formats::systems::template::{fill, placeholders};
use telegraft_formats::systems::{Promise, SystemFile};
use telegraft_testbed::{LocalOptions, NotReady, Program, Replica};

use super::telegraft::inspector::{Inspector, leader};
use super::telegraft::{Telegraft, populate, read_back};
use super::{
    Applied, Driver, Endpoint, MessageSink, Populated, ReadBackError, SetUpError, SetUpParams,
};

/// How long a cluster may take to listen and to elect a leader. A JVM or `go run` takes seconds.
pub const START_LIMIT: Duration = Duration::from_secs(20);

/// Starts the replicas of a system file.
#[derive(Debug)]
pub struct FileProgram(pub SystemFile);

impl FileProgram {
    /// Fills the file's `peer` template for each member, and joins the results with commas.
    fn peers<'a>(&self, members: impl Iterator<Item = &'a Replica>) -> OsString {
        let items = members.map(|member| {
            let id = member.id.to_string();
            let values = [&id, &member.peer, &member.url].map(OsStr::new);
            let values: Vec<_> = SystemFile::IN_PEER.into_iter().zip(values).collect();
            fill(&self.0.peer, &values)
        });
        items.collect::<Vec<_>>().join(OsStr::new(","))
    }
}

fn peer_host_and_port(replica: &Replica) -> [&OsStr; 2] {
    let (host, port) = replica.peer.rsplit_once(':').unwrap_or_default();
    [host, port].map(OsStr::new)
}

impl Program for FileProgram {
    fn command(&self, members: &[Replica], member: &Replica) -> io::Result<Command> {
        let id = member.id.to_string();
        let peers = self.peers(members.iter());
        let other_peers = self.peers(members.iter().filter(|other| other.id != member.id));
        let values = [
            OsStr::new(&id),
            OsStr::new(member.url.trim_start_matches("http://")),
            OsStr::new(&member.peer),
            &peers,
            &other_peers,
            member.data_dir.as_os_str(),
        ];
        let mut values: Vec<_> = SystemFile::IN_COMMAND.into_iter().zip(values).collect();
        let advertised = members.iter().find(|other| other.id == member.id);
        let address_parts = [
            peer_host_and_port(member),
            peer_host_and_port(advertised.unwrap_or(member)),
        ];
        values.extend(
            SystemFile::ADDRESS_PARTS
                .into_iter()
                .zip(address_parts.concat()),
        );
        let mut words = self.0.command.iter().map(|word| fill(word, &values));
        let mut command = Command::new(words.next().expect("the command is not empty"));
        command.args(words).current_dir(&self.0.directory);
        // With buffered output, a killed Python replica would lose the last lines that it printed.
        command.env("PYTHONUNBUFFERED", "1");
        Ok(command)
    }

    fn ready<'a>(&'a self, members: &'a [Replica]) -> BoxFuture<'a, Result<(), NotReady>> {
        Box::pin(async move {
            let urls: Vec<String> = members.iter().map(|member| member.url.clone()).collect();
            let statuses = Inspector::new(&urls).statuses().await;
            if let Some(id) = (1..=urls.len() as u64).find(|id| !statuses.contains_key(id)) {
                return Err(format!("replica {id} does not respond to GET /v1/status").into());
            }
            if leader(&statuses).is_none() {
                return Err("no replica has the role \"leader\"".into());
            }
            Ok(())
        })
    }
}

impl Driver for SystemFile {
    fn forwards_as_client(&self) -> bool {
        placeholders(&self.peer).any(|name| name == "url")
    }

    fn configure(&self, options: &mut LocalOptions, _: Option<&Path>, _: &Added) {
        options.program = Some(Arc::new(FileProgram(self.clone())));
        options.ready_timeout = START_LIMIT;
    }

    fn serves<'a>(&self, url: &'a str) -> BoxFuture<'a, bool> {
        let inspector = Inspector::new(&[url.to_owned()]);
        Box::pin(async move { !inspector.statuses().await.is_empty() })
    }

    fn leader<'a>(&self, urls: &'a [String]) -> BoxFuture<'a, Option<usize>> {
        Telegraft::Cluster.leader(urls)
    }

    fn populate<'a>(
        &self,
        params: &'a SetUpParams,
        endpoints: &'a [Endpoint],
        used_rooms: u64,
    ) -> BoxFuture<'a, Result<Populated, SetUpError>> {
        Box::pin(populate::populate(
            params,
            endpoints,
            self.promises(),
            used_rooms,
        ))
    }

    fn applied<'a>(&self, url: &'a str) -> BoxFuture<'a, Result<Option<Applied>, ReadBackError>> {
        let has_local_reads = self.has.contains(&Promise::LocalReads);
        Box::pin(async move {
            let status = read_back::status(url).await?;
            if !has_local_reads && !status.leads() {
                return Ok(None);
            }
            Ok(Some(Applied {
                id: None,
                index: status.applied_index,
                last_index: status.last_index,
            }))
        })
    }

    fn read_back<'a>(
        &self,
        cluster: &'a [String],
        url: &'a str,
        rooms: &'a [u64],
        index: u64,
        sink: &'a mut dyn MessageSink,
    ) -> BoxFuture<'a, Result<Option<String>, ReadBackError>> {
        let reading = read_back::read_back(cluster, url, rooms, index, sink, self.promises());
        Box::pin(reading)
    }

    fn has_http_reads(&self) -> bool {
        true
    }
}
