//! Starts the actors of a node.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use telegraft_types::{LONGEST_ADVISED_TIMEOUT, MAX_BATCH};
use tokio::sync::{Notify, mpsc, watch};
use tokio::task::JoinHandle;

use super::applier::{self, Applier};
use super::consensus::{self, Consensus};
use super::error::NodeError;
use super::handle::{Inner, Node};
use super::mailboxes::applier::{
    ApplierRequest, LISTENERS_CAPACITY, READS_CAPACITY, WORK_CAPACITY,
};
use super::mailboxes::consensus::{Mailbox, mailbox};
use super::mailboxes::writer::{APPENDS_CAPACITY, Queued};
use super::mailboxes::{COMPARED_CAPACITY, IMAGES_CAPACITY, TRANSFERS_CAPACITY};
use super::peers::local::Local;
use super::peers::transfers::Transfers;
use super::peers::wire::Transfer;
use super::peers::{Peers, given_peers, links};
use super::settings::Settings;
use super::settings::bounds::MAX_WINDOW_BYTES;
use super::shared::context::Context;
use super::shared::metrics::LastingCounters;
use super::shared::state::{Applied, Roster, View};
use super::storage::checker;
use super::storage::checkpoints::Checkpoints;
use super::storage::directory::{Opened, Purpose, open};
use super::storage::drops::Drops;
use super::storage::writer::LogWriter;
use crate::chat::{Chat, Image};
use crate::env::{Env, Listener, blocking};
use crate::log::{Ballast, Check, DirectoryLock, Durability, Log, LogReader, MissingSegment};
use crate::raft::{Config, LogIndex, NodeId, Options, Raft, Restored, Role, SparePace, Term};
use crate::time::Time;

/// The time between the pre-votes of a replica that its launcher has chosen as the first leader. Its peers are still
/// starting, and miss the first ones.
const FIRST_ELECTION_INTERVAL: Duration = Duration::from_millis(5);
/// A leader waits at least this long for a majority's answers, and for its successor. A round trip or a sync may take longer
/// than a very short election timeout.
const MIN_FOLLOWER_TIMEOUT: Duration = Duration::from_millis(100);
/// The most entries in one AppendEntries, in bytes.
const MAX_APPEND_BYTES: usize = 256 << 10;
/// The limit of an AppendEntries with the smallest batches. It is still more than a follower syncs singly in a round trip.
const SHORT_APPEND_BYTES: usize = 16 << 10;
/// How many AppendEntries with entries may be unanswered per follower. Only a follower that hangs for seconds reaches this.
const MAX_INFLIGHT_APPENDS: usize = 512;
/// How fast followers get entries that no majority needs. With the delay, they wake up less often, and sync fewer and
/// larger batches. With the limit, a replica that joins takes little time from the others.
const SPARE_PACE: SparePace = SparePace {
    delay: Duration::from_millis(10),
    bytes_per_second: NonZeroU32::new(2 << 20),
};
/// How long after a commit the leader announces it to an idle follower, so that the follower's subscribers get the message.
/// Under load, the next AppendEntries carries the commit earlier.
const ANNOUNCE_DELAY: Duration = Duration::from_millis(1);
/// The core accepts this many bytes beyond the clients' bound on open proposals, so a drop passes while clients are refused.
const OPEN_DROP_BYTES: usize = 128 << 10;
/// The most reads that wait for a round of heartbeats.
const MAX_PENDING_READS: usize = 8192;

/// A running node.
#[derive(Debug)]
pub struct Running {
    /// The handle to the node.
    pub node: Node,
    /// The tasks of its actors. They end after [`Node::stop`].
    pub actors: Vec<JoinHandle<()>>,
}

/// Recovers the log and starts the actors.
///
/// # Errors
/// The data directory belongs to another replica, is in use, or is empty without `bootstrap`. Or the log
/// is corrupt or cannot be read.
pub async fn start(
    env: Env,
    settings: Settings,
    listener: Box<dyn Listener>,
) -> Result<Running, NodeError> {
    let (name, lasting) = (ClusterName::Certain, LastingCounters::default());
    start_as(env, settings, listener, name, lasting).await
}

/// Where the cluster id in the settings comes from, and so whether it must be checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ClusterName {
    /// The caller has given the id, or the id follows from the first members.
    Certain,
    /// The id comes from the data directory. Only the members' addresses can show that it is the intended cluster.
    FromDirectory,
}

/// Like [`start`], for a process that may start its node several times.
pub(super) async fn start_as(
    env: Env,
    mut settings: Settings,
    listener: Box<dyn Listener>,
    name: ClusterName,
    lasting: LastingCounters,
) -> Result<Running, NodeError> {
    settings.bounds = settings.bounds.clamped();
    let mut seeds = StdRng::seed_from_u64(env.seed);
    let Opened {
        identity,
        known_peers,
        log,
        restored,
        chat,
        ballast,
        stale_copy,
        earlier_promise,
        lock,
    } = open_directory(&env, &settings, seeds.random()).await?;
    if name == ClusterName::FromDirectory {
        given_peers::check_related(&settings, &restored)?;
    }
    given_peers::warn_of_differences(&settings, &identity.cluster_id, &restored, &known_peers);
    let (given_addresses, url) = resolve_addresses(&env, &settings, &restored)?;
    let needs = entry_missing_from_log(&chat, &restored);
    let cluster_id = identity.cluster_id.clone();

    let (lanes, mailbox) = mailbox(settings.mailbox, settings.bounds);
    let context = Context::new(settings.id, env, lanes, lasting);
    context.shared.set_url(settings.id, url.clone());
    let known_ids = known_peers.directories().keys();
    context.shared.note_ids(known_ids.chain([&settings.id]));
    context.shared.note_ids(&settings.used_ids);
    let (transfers_tx, transfers) = mpsc::channel(TRANSFERS_CAPACITY);
    let (writer_tx, writer_queue) = mpsc::channel(APPENDS_CAPACITY);
    let (requests_tx, requests) = mpsc::channel(READS_CAPACITY);
    let term = restored.hard_state.term;

    let now = context.now();
    // ⚠ Mix in the time: a node that restarts with the same seed must not repeat the numbers of its ReadIndex requests.
    let seed = seeds.random::<u64>() ^ now.as_nanos();
    let loss = if restored.restarted {
        settings.loss.after_restart(seed)
    } else {
        settings.loss
    };
    let config = raft_config(&settings);
    let core_options = raft_options(&settings).keep_earlier_promise(earlier_promise);
    let mut core = Raft::with_options(config, core_options, restored, seed, now);
    if let Some(to) = stale_copy {
        await_refill(&mut core, now, (to.term, to.index));
    }

    let local = Arc::new(Local {
        context: context.clone(),
        identity,
        data_dir: settings.data_dir.clone(),
        timing: settings.timing,
        loss,
        given_addresses,
        named_addresses: Mutex::default(),
        url,
        known_peers: Mutex::new(known_peers),
        more_peers: Notify::new(),
        stale_copy: Mutex::new(stale_copy),
        refusals: Mutex::default(),
        applier_requests: requests_tx,
        transfers: transfers_tx,
    });
    let peers = Peers::new(Arc::clone(&local), Roster::of(&core));

    let reader = log.reader();
    let check = log.check();
    spawn_log_writer(&context, &settings, log, &ballast, writer_queue, lock)?;
    let parts = Parts {
        context,
        cluster_id,
        chat,
        needs,
        ballast,
        reader,
        check,
        core,
        mailbox,
        term,
        writer_tx,
        transfers,
        requests,
        local,
        peers,
        listener,
    };
    Ok(parts.spawn_actors(&settings))
}

/// Opens the data directory on a thread that may block.
async fn open_directory(env: &Env, settings: &Settings, seed: u64) -> Result<Opened, NodeError> {
    let opening = {
        let env = env.clone();
        let settings = settings.clone();
        move || {
            if let Some(missing) = MissingSegment::find(env.disk.as_ref(), &settings.data_dir) {
                tracing::warn!("{missing}");
            }
            open(&env, &settings, seed, Purpose::Run)
        }
    };
    blocking(env.spawner.as_ref(), opening)
        .await
        .ok_or(NodeError::StoppedEarly)?
}

/// Returns the replicas' addresses from the options, and this replica's HTTP address.
fn resolve_addresses(
    env: &Env,
    settings: &Settings,
    restored: &Restored,
) -> Result<(BTreeMap<NodeId, String>, String), NodeError> {
    let id = settings.id;
    let in_force = restored.in_force();
    let members = in_force.all();
    if !members.contains_key(&id) {
        tracing::info!(id, "this replica is not a member of its cluster yet");
    }
    let given = settings.members.members();
    let given_addresses: BTreeMap<NodeId, String> = given
        .map(|(id, address)| (id, address.to_owned()))
        .collect();
    let own_address = given_addresses.get(&id).map(String::as_str);
    let url = settings.url.url(
        env.transport.scheme(),
        own_address.or(members.get(&id).copied()),
    )?;
    Ok((given_addresses, url))
}

/// Returns the last entry of the loaded checkpoint, if the log does not have it.
fn entry_missing_from_log(chat: &Chat, restored: &Restored) -> Option<(LogIndex, Term)> {
    let (loaded, _) = chat.applied();
    let last = (loaded > 0).then(|| (loaded, chat.term_at(loaded)));
    last.filter(|last| !restored.holds(*last))
}

/// Restricts the votes of a replica whose data directory is an older copy, until it has the given entry.
fn await_refill(core: &mut Raft, now: Time, (term, index): (Term, LogIndex)) {
    tracing::warn!(
        "this replica's data directory is an older copy: until it has entry {index}, it votes only for candidates that have it"
    );
    core.await_refill(now, (term, index));
}

/// Starts the log writer on its own thread.
fn spawn_log_writer(
    context: &Context,
    settings: &Settings,
    mut log: Log,
    ballast: &Ballast,
    queue: mpsc::Receiver<Queued>,
    lock: DirectoryLock,
) -> Result<(), NodeError> {
    let batch = settings.bounds.batch_of_other_actors();
    log.limit_batches(batch);
    let writer = LogWriter {
        log,
        ballast: ballast.clone(),
        measured_in: None,
        batch,
        queue,
        context: context.clone(),
        _lock: lock,
    };
    let spawner = &context.env.spawner;
    spawner
        .spawn_blocking_actor("log-writer", Box::new(writer))
        .map_err(NodeError::LogWriter)?;
    Ok(())
}

/// What the async actors are made of. The log writer runs already, and no later step can fail.
struct Parts {
    context: Context,
    cluster_id: String,
    chat: Chat,
    /// See [`entry_missing_from_log`].
    needs: Option<(LogIndex, Term)>,
    ballast: Ballast,
    reader: LogReader,
    check: Check,
    core: Raft,
    mailbox: Mailbox,
    term: Term,
    writer_tx: mpsc::Sender<Queued>,
    transfers: mpsc::Receiver<(NodeId, Transfer)>,
    requests: mpsc::Receiver<ApplierRequest>,
    local: Arc<Local>,
    peers: Peers,
    listener: Box<dyn Listener>,
}

impl Parts {
    fn checkpoints(&self, settings: &Settings, images: mpsc::Receiver<Image>) -> Checkpoints {
        let (loaded, _) = self.chat.applied();
        Checkpoints {
            images,
            drops: Drops {
                applier_requests: self.local.applier_requests.clone(),
                reader: self.reader.clone(),
                retention: settings.limits.retention,
                context: self.context.clone(),
            },
            reader: self.reader.clone(),
            ballast: self.ballast.clone(),
            written: loaded,
            directory: settings.data_dir.clone(),
            durability: settings.durability,
            context: self.context.clone(),
        }
    }

    /// Connects the actors by their channels, and spawns them.
    fn spawn_actors(self, settings: &Settings) -> Running {
        let (images_tx, images) = mpsc::channel(IMAGES_CAPACITY);
        let (work_tx, work) = mpsc::channel(WORK_CAPACITY);
        let (listeners_tx, listeners) = mpsc::channel(LISTENERS_CAPACITY);
        let (applied_tx, applied) = watch::channel(Applied::default());
        let (compared_tx, compared) = mpsc::channel(COMPARED_CAPACITY);
        let (view_tx, view) = watch::channel(View {
            role: Role::Follower,
            term: self.term,
            leader: None,
            serving: false,
        });
        let checkpoints = self.checkpoints(settings, images);
        let Parts {
            context,
            reader,
            local,
            ..
        } = self;
        let transfers = Transfers {
            inbox: self.transfers,
            outboxes: self.peers.outboxes(),
            directory: settings.data_dir.clone(),
            durability: settings.durability,
            sessions: settings.limits.sessions,
            applied: applied.clone(),
            reader: reader.clone(),
            ballast: self.ballast,
            context: context.clone(),
            longest_wait: settings.timing.longest_wait(),
            sending: BTreeMap::new(),
            arriving: None,
        };
        let applier = Applier::new(
            context.clone(),
            self.chat,
            self.needs,
            reader.clone(),
            &settings.limits,
            applier::Channels {
                work,
                requests: self.requests,
                batch: settings.bounds.batch_of_other_actors().min(READS_CAPACITY),
                listeners,
                applied: applied_tx,
                compared: compared_tx,
                images: images_tx,
            },
        );
        let consensus = Consensus::new(
            context.clone(),
            self.core,
            self.mailbox,
            reader.clone(),
            settings,
            consensus::Channels {
                peers: self.peers,
                writer: self.writer_tx,
                applier: work_tx,
                applied: applied.clone(),
                view: view_tx,
                compared,
            },
        );
        let spawner = &context.env.spawner;
        let actors = vec![
            spawner.spawn(Box::pin(consensus.run())),
            spawner.spawn(Box::pin(applier.run())),
            spawner.spawn(Box::pin(links::accept(Arc::clone(&local), self.listener))),
            spawner.spawn(Box::pin(checkpoints.run())),
            spawner.spawn(Box::pin(transfers.run())),
            spawner.spawn(Box::pin(checker::run(context.clone(), self.check))),
        ];
        let node = Node(Arc::new(Inner {
            context,
            cluster_id: self.cluster_id,
            reader,
            applier_requests: local.applier_requests.clone(),
            listeners: listeners_tx,
            view,
            applied,
        }));
        Running { node, actors }
    }
}

fn raft_config(settings: &Settings) -> Config {
    let timing = settings.timing;
    // Shorten the messages with the batch: a follower syncs a long one in many steps, and seems stuck until the last.
    let batch = match settings.durability {
        Durability::Fsync => settings.bounds.batch,
        Durability::None => MAX_BATCH,
    };
    Config {
        id: settings.id,
        election_timeout: timing.election_timeout().shortest(),
        heartbeat_interval: timing.heartbeat(),
        max_append_bytes: (MAX_APPEND_BYTES / MAX_BATCH * batch).max(SHORT_APPEND_BYTES),
        max_inflight_appends: MAX_INFLIGHT_APPENDS,
        max_open_bytes: settings.bounds.open_bytes + OPEN_DROP_BYTES,
        tail_bytes: settings.limits.raft_tail_bytes,
        max_pending_reads: MAX_PENDING_READS,
    }
}

fn raft_options(settings: &Settings) -> Options {
    let options = Options::default()
        .longest_election_timeout(settings.timing.election_timeout().longest())
        .limit_lease(settings.timing.promise_for_lease())
        .wait_for_followers(MIN_FOLLOWER_TIMEOUT)
        .wait_for_late_votes(LONGEST_ADVISED_TIMEOUT)
        .adapt_window(MAX_WINDOW_BYTES, settings.timing.longest_wait())
        .pace_spare_followers(SPARE_PACE)
        .announce_commits_after(ANNOUNCE_DELAY);
    if settings.leads_first {
        options.hasten_first_election(FIRST_ELECTION_INTERVAL)
    } else {
        options
    }
}
