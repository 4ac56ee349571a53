//! A cluster of openraft, whose nodes call each other in one thread.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::{self, Debug};
use std::future::Future;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, StreamExt as _};
use openraft::entry::RaftEntry as _;
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::impls::EmptyNode;
use openraft::network::{RPCOption, RaftNetworkFactory, v2::RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, VoteRequest, VoteResponse, WriteOption,
};
use openraft::storage::{
    EntryResponder, IOFlushed, LogState, RaftLogReader, RaftLogStorage, RaftSnapshotBuilder,
    RaftStateMachine,
};
use openraft::type_config::alias::{
    EntryOf, LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf, VoteOf,
};
use openraft::{Config, Raft, SnapshotPolicy};
use tokio::runtime::{Builder, Runtime};
use tokio::time::sleep;

/// How many of the newest entries a log keeps.
const KEPT: usize = 100_000;
/// Longer than all measurements together.
const LEASE_MS: u64 = 3_600_000;

#[derive(Clone, Debug)]
pub(crate) struct Command(Bytes);

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

openraft::declare_raft_types!(
    pub(crate) Types:
        D = Command,
        R = (),
        Node = EmptyNode,
);

type Node = Raft<Types, Machine>;
/// The nodes by their numbers, once all are there.
type Nodes = Arc<OnceLock<BTreeMap<u64, Node>>>;

pub(crate) struct Cluster {
    runtime: Runtime,
    leader: Node,
    nodes: Nodes,
}

impl Cluster {
    pub(crate) fn new(count: u64) -> Self {
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        let config = Config {
            snapshot_policy: SnapshotPolicy::Never,
            // As many as the other libraries send at a time.
            max_payload_entries: 1024,
            // No node runs while another library is measured. The leader must keep its lease meanwhile.
            election_timeout_min: LEASE_MS,
            election_timeout_max: LEASE_MS + 1,
            ..Config::default()
        };
        let config = Arc::new(config.validate().unwrap());
        let nodes = Nodes::default();
        let leader = runtime.block_on(async {
            let mut all = BTreeMap::new();
            for id in 1..=count {
                let network = Network(Arc::clone(&nodes));
                let node = Raft::new(
                    id,
                    Arc::clone(&config),
                    network,
                    Log::default(),
                    Machine::default(),
                );
                all.insert(id, node.await.unwrap());
            }
            let leader = all[&1].clone();
            assert!(nodes.set(all).is_ok(), "they are set once");
            let members: BTreeMap<u64, EmptyNode> =
                (1..=count).map(|id| (id, EmptyNode::default())).collect();
            leader.initialize(members).await.unwrap();
            // It accepts commands once a majority has responded to it.
            let first = || leader.client_write(Command(Bytes::new()));
            while first().await.is_err() {
                sleep(Duration::from_millis(1)).await;
            }
            leader
        });
        Cluster {
            runtime,
            leader,
            nodes,
        }
    }

    /// Proposes a command `count` times, and waits until the leader has applied all.
    pub(crate) fn commit(&self, count: usize, command: &Bytes) {
        self.runtime.block_on(async {
            let commands = std::iter::repeat_n(Command(command.clone()), count);
            let writing = self
                .leader
                .client_write_many(commands, WriteOption::default());
            let mut written = writing.await.unwrap();
            let mut committed = 0;
            while let Some(result) = written.next().await {
                result.unwrap().unwrap();
                committed += 1;
            }
            assert_eq!(committed, count);
        });
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.runtime.block_on(async {
            for node in self.nodes.get().into_iter().flat_map(BTreeMap::values) {
                node.shutdown().await.unwrap();
            }
        });
    }
}

/// Calls the other nodes.
struct Network(Nodes);

struct Link {
    nodes: Nodes,
    target: u64,
}

impl Link {
    fn node(&self) -> Result<&Node, Unreachable<Types>> {
        let nodes = self.nodes.get();
        nodes
            .and_then(|nodes| nodes.get(&self.target))
            .ok_or_else(|| Unreachable::from_string("it has not started yet"))
    }
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Link;

    async fn new_client(&mut self, target: u64, _: &EmptyNode) -> Link {
        Link {
            nodes: Arc::clone(&self.0),
            target,
        }
    }
}

impl RaftNetworkV2<Types> for Link {
    type SnapshotData = ();

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendResult<Types>, RPCError<Types>> {
        let answer = self.node()?.append_entries(request).await;
        answer.map_err(|error| Unreachable::new(&error).into())
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        let answer = self.node()?.vote(request).await;
        answer.map_err(|error| Unreachable::new(&error).into())
    }

    async fn full_snapshot(
        &mut self,
        _: VoteOf<Types>,
        _: SnapshotOf<Types, ()>,
        _: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        unreachable!("no node is far behind")
    }
}

/// The log of a node, which is durable at once.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<Contents>>);

#[derive(Default)]
struct Contents {
    entries: VecDeque<EntryOf<Types>>,
    vote: Option<VoteOf<Types>>,
    last: Option<LogIdOf<Types>>,
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> Result<Vec<EntryOf<Types>>, io::Error> {
        let contents = self.0.lock().unwrap();
        let Some(first) = contents.entries.front() else {
            return Ok(Vec::new());
        };
        let first = first.index();
        let at = |index: u64| usize::try_from(index.saturating_sub(first)).unwrap();
        let from = match range.start_bound() {
            Bound::Included(index) => at(*index),
            Bound::Excluded(index) => at(index + 1),
            Bound::Unbounded => 0,
        };
        let to = match range.end_bound() {
            Bound::Included(index) => at(index + 1),
            Bound::Excluded(index) => at(*index),
            Bound::Unbounded => contents.entries.len(),
        };
        let to = to.min(contents.entries.len());
        Ok(contents.entries.range(from.min(to)..to).cloned().collect())
    }

    async fn read_vote(&mut self) -> Result<Option<VoteOf<Types>>, io::Error> {
        Ok(self.0.lock().unwrap().vote)
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Log;

    async fn get_log_state(&mut self) -> Result<LogState<Types>, io::Error> {
        Ok(LogState {
            last_purged_log_id: None,
            last_log_id: self.0.lock().unwrap().last,
        })
    }

    async fn get_log_reader(&mut self) -> Log {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> Result<(), io::Error> {
        self.0.lock().unwrap().vote = Some(*vote);
        Ok(())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = EntryOf<Types>> + Send,
        I::IntoIter: Send,
    {
        let mut contents = self.0.lock().unwrap();
        contents.entries.extend(entries);
        contents.last = contents.entries.back().map(|entry| entry.log_id());
        let old = contents.entries.len().saturating_sub(KEPT);
        contents.entries.drain(..old);
        drop(contents);
        callback.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, _: Option<LogIdOf<Types>>) -> Result<(), io::Error> {
        unreachable!("the leader never changes")
    }

    async fn purge(&mut self, _: LogIdOf<Types>) -> Result<(), io::Error> {
        Ok(())
    }
}

/// A state machine that responds and keeps nothing.
#[derive(Default)]
struct Machine {
    applied: Option<LogIdOf<Types>>,
    members: StoredMembershipOf<Types>,
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotData = ();
    type SnapshotBuilder = NoSnapshots;

    async fn applied_state(
        &mut self,
    ) -> Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>), io::Error> {
        Ok((self.applied, self.members.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> Result<(), io::Error>
    where
        S: Stream<Item = Result<EntryResponder<Types>, io::Error>> + Unpin + Send,
    {
        while let Some(next) = entries.next().await {
            let (entry, responder) = next?;
            self.applied = Some(entry.log_id());
            if let Some(responder) = responder {
                responder.send(());
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> NoSnapshots {
        NoSnapshots
    }

    async fn install_snapshot(
        &mut self,
        _: &SnapshotMetaOf<Types>,
        (): (),
    ) -> Result<(), io::Error> {
        unreachable!("no node is far behind")
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<SnapshotOf<Types, ()>>, io::Error> {
        Ok(None)
    }
}

struct NoSnapshots;

impl RaftSnapshotBuilder<Types> for NoSnapshots {
    type SnapshotData = ();

    async fn build_snapshot(&mut self) -> Result<SnapshotOf<Types, ()>, io::Error> {
        unreachable!("the policy asks for none")
    }
}
