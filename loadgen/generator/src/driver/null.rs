//! The null system: Telegraft's HTTP server with nothing behind it.

use std::path::Path;

use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::local::{self, LocalOptions};
use telegraft_formats::settings::Added;

use super::telegraft::Telegraft;
use super::{Applied, Driver, Endpoint, MessageSink, Populated, ReadBackError, Scene, SetUpError};

#[derive(Debug)]
pub(super) struct Null;

impl Driver for Null {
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
