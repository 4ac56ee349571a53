//! The null system: Telegraft's HTTP server with nothing behind it.

use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::local::{self, LocalOptions};

use super::telegraft::Telegraft;
use super::{
    Applied, Driver, Endpoint, MessageSink, Populated, Promise, Promises, ReadBackError, Scene,
    SetUpError,
};
use crate::settings::Added;

#[derive(Debug)]
pub(super) struct Null;

impl Driver for Null {
    fn description(&self) -> &'static str {
        "The same HTTP server with nothing behind it: the highest rate possible"
    }

    fn promises(&self) -> Promises {
        Promises::of(&[Promise::Accounts, Promise::Inbox, Promise::Socket])
    }

    fn election_timeout(&self) -> Option<RangeInclusive<Duration>> {
        None
    }

    fn configure(&self, options: &mut LocalOptions, _: Option<&Path>, _: &Added) {
        options.system = local::System::Null;
    }

    fn serves<'a>(&self, url: &'a str) -> BoxFuture<'a, bool> {
        Telegraft.serves(url)
    }

    fn leader<'a>(&self, urls: &'a [String]) -> BoxFuture<'a, Option<usize>> {
        Telegraft.leader(urls)
    }

    fn populate<'a>(
        &self,
        scene: &'a Scene,
        endpoints: &'a [Endpoint],
    ) -> BoxFuture<'a, Result<Populated, SetUpError>> {
        Telegraft.populate(scene, endpoints)
    }

    fn applied<'a>(&self, url: &'a str) -> BoxFuture<'a, Result<Option<Applied>, ReadBackError>> {
        Telegraft.applied(url)
    }

    fn read_back<'a>(
        &self,
        url: &'a str,
        rooms: &'a [u64],
        index: u64,
        sink: &'a mut dyn MessageSink,
    ) -> BoxFuture<'a, Result<Option<String>, ReadBackError>> {
        Telegraft.read_back(url, rooms, index, sink)
    }
}
