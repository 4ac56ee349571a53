//! `telegraft node`: one replica, in the foreground.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use telegraft_cluster::env::Env;
use telegraft_cluster::http::{Access, NodeStatus, Origin};
use telegraft_cluster::log::{Durability, LogError};
use telegraft_cluster::node::{
    self, Advertise, Bounds, Limits, Loss, Mailbox, NodeError, RunOptions, Settings, Timing,
};
use telegraft_cluster::raft::Configuration;
use telegraft_cluster::tls::{ReplicaCerts, Right};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::units::{parse_duration, parse_size};
use telegraft_generator::driver::telegraft::target::parse_target;
use telegraft_types::Conditions;

use crate::admin::{Remote, RequestError};
use crate::conditions::ConditionArgs;
use crate::exit::{Exit, Failure};
use crate::help::heading;
use crate::retention::RetentionArgs;
use crate::runtime::{self, Interrupts};
use crate::timing::TimingArgs;
use crate::{args, certs, options, tracing_setup};

/// The pause between two attempts of a joining replica to reach its cluster.
const JOIN_INTERVAL: Duration = Duration::from_millis(250);

const EXAMPLES: &str = "\
Examples:
  Run a cluster of one replica:
    telegraft node --id 1 --listen 127.0.0.1:8351 \\
      --peer-listen 127.0.0.1:9351 --peers 1=127.0.0.1:9351 \\
      --data-dir data/single --bootstrap

  Join a running cluster:
    telegraft node --id 4 --listen 127.0.0.1:8354 --peer-listen 127.0.0.1:9354 \\
      --data-dir data/node-4 --join 127.0.0.1:8351
  and make the replica a member, from another terminal:
    telegraft admin add 4 --peer 127.0.0.1:9354 --target 127.0.0.1:8351

  Run the first of three replicas. Start the others in the same way, each with
  its own id, ports and directory:
    telegraft node --id 1 --listen 127.0.0.1:8351 \\
      --peer-listen 127.0.0.1:9351 \\
      --peers 1=127.0.0.1:9351,2=127.0.0.1:9352,3=127.0.0.1:9353 \\
      --data-dir data/node-1 --bootstrap

Ctrl-C or SIGTERM stops a replica cleanly.";

/// Run one replica of a cluster.
///
/// `telegraft cluster` starts all replicas of a local cluster with one command.
#[derive(Debug, clap::Args)]
#[command(
    after_long_help = EXAMPLES,
    override_usage = "telegraft node --id <N> --listen <ADDRESS> --peer-listen <ADDRESS>\n       \
                      --data-dir <DIR> <--peers <ID=ADDRESS,…>|--join <URL,…>> [OPTIONS]"
)]
pub(crate) struct Args {
    /// ID of this replica, from 1.
    #[arg(long, value_name = "N", help_heading = heading::CLUSTER)]
    id: u64,
    /// Initial members and their peer addresses, including this replica.
    ///
    /// A new replica writes them into its log. From then on, the log defines the membership, and `telegraft admin` changes it.
    /// If this option has a different address for a member, the replica tries both, so all replicas can move at once.
    #[arg(
        long,
        value_name = "ID=ADDRESS,…",
        help_heading = heading::CLUSTER,
        value_delimiter = ',',
        value_parser = peer,
        required_unless_present_any = ["cluster_id", "join"]
    )]
    peers: Vec<(u64, String)>,
    /// Join the cluster of these replicas, if the data directory is empty.
    ///
    /// Replication starts once `telegraft admin add` has made the new replica a member. It needs an ID that the cluster has
    /// never used.
    #[arg(long, value_name = "URL,…", help_heading = heading::CLUSTER, value_delimiter = ',')]
    #[arg(value_parser = parse_target, conflicts_with_all = ["bootstrap", "peers", "cluster_id"])]
    join: Vec<String>,
    /// Maximum time to wait for a response from a replica in --join.
    #[arg(long, value_name = "TIME", help_heading = heading::CLUSTER)]
    #[arg(value_parser = parse_duration, default_value = "2m")]
    join_timeout: Duration,
    /// Create the replica if its data directory is empty.
    ///
    /// Omit this after the first start. Otherwise a replica that has lost its directory bootstraps a second cluster, and serves
    /// until a peer reaches it.
    #[arg(long, help_heading = heading::CLUSTER)]
    bootstrap: bool,
    /// Name of the cluster [default: that of the data directory, or a hash of --peers].
    #[arg(long, value_name = "NAME", help_heading = heading::CLUSTER)]
    cluster_id: Option<String>,
    #[command(flatten)]
    timing: TimingArgs,
    /// Order in which the replica handles its messages.
    #[arg(long, value_name = "ORDER", help_heading = heading::CLUSTER)]
    #[arg(value_parser = args::mailbox(), default_value_t)]
    mailbox: Mailbox,
    /// Maximum messages that an actor handles per batch.
    ///
    /// With 1, each log entry gets its own fsync. This is for experiments: the default is far faster.
    #[arg(long, value_name = "N", help_heading = heading::CLUSTER)]
    #[arg(value_parser = options::count_parser(Setting::Batch), default_value_t = telegraft_types::MAX_BATCH)]
    batch: usize,
    /// Maximum requests queued in the replica's mailbox.
    ///
    /// Further requests are rejected with 503 (load shedding).
    #[arg(long, value_name = "N", help_heading = heading::CLUSTER)]
    #[arg(value_parser = options::count_parser(Setting::MailboxSize))]
    #[arg(default_value_t = telegraft_types::DEFAULT_MAILBOX_SIZE)]
    mailbox_size: usize,
    /// Address to listen on for clients.
    #[arg(long, value_name = "ADDRESS", help_heading = heading::NETWORK)]
    listen: SocketAddr,
    /// Address to listen on for the other replicas.
    #[arg(long, value_name = "ADDRESS", help_heading = heading::NETWORK)]
    peer_listen: SocketAddr,
    /// URL advertised to clients [default: --listen].
    ///
    /// If --listen is 0.0.0.0, the default takes the host from --peers and the port from --listen. A URL without a port means
    /// 80, or 443 with https. Other replicas forward writes to it, which needs a URL without a path.
    #[arg(long, value_name = "URL", help_heading = heading::NETWORK)]
    advertise_url: Option<String>,
    /// Origins that may write or open a WebSocket, such as `http://localhost:8000`.
    ///
    /// A replica rejects all other origins except its own, so a page behind a reverse proxy needs an entry. On loopback without
    /// --certs, it also rejects a `Host` header with an unknown name. An entry admits its name: list the one that your proxy
    /// sends, such as `http://replicas` for nginx's `upstream replicas`.
    #[arg(long, value_name = "ORIGIN,…", help_heading = heading::NETWORK, value_delimiter = ',')]
    allow_origin: Vec<Origin>,
    /// Dedicated HTTP threads [default: depends on the core count].
    ///
    /// With 0, the replica serves HTTP on its consensus thread. This is best if it has fewer than 2 cores to itself.
    #[arg(long, value_name = "N", help_heading = heading::NETWORK)]
    #[arg(value_parser = clap::value_parser!(u8).range(0..=64))]
    http_threads: Option<u8>,
    #[command(flatten)]
    conditions: ConditionArgs<false>,
    /// Require TLS and a client token, using the files from `telegraft certs`.
    ///
    /// The replica may then listen beyond loopback. Set this on all replicas of a cluster, or on none.
    #[arg(long, value_name = "DIR", help_heading = heading::NETWORK)]
    certs: Option<PathBuf>,
    /// Accept connections from other machines, without encryption or tokens.
    #[arg(long, help_heading = heading::NETWORK, conflicts_with = "certs")]
    insecure: bool,
    /// Data directory.
    #[arg(long, value_name = "DIR", help_heading = "Storage")]
    data_dir: PathBuf,
    /// Whether the replica fsyncs a write before acknowledging it.
    #[arg(long, value_name = "MODE", help_heading = "Storage")]
    #[arg(value_parser = args::durability(), default_value_t)]
    durability: Durability,
    /// Size of a log segment, at least 128KiB. A segment is at most 1GiB.
    ///
    /// The next segment is preallocated, so a replica needs disk space for two.
    #[arg(long, value_name = "BYTES", help_heading = "Storage")]
    #[arg(value_parser = parse_size, default_value_t = node::DEFAULT_SEGMENT_BYTES)]
    segment_bytes: u64,
    #[command(flatten)]
    retention: RetentionArgs,
    /// Start the first election at once. It is for a launcher that has just created the directories of all replicas.
    #[arg(long, hide = true, requires = "bootstrap")]
    lead_first: bool,
    /// Add a round trip to the connections to one address. It is for a launcher that puts replicas at different sites.
    #[arg(long, hide = true, value_name = "ADDRESS=TIME", value_parser = round_trip)]
    rtt_to: Vec<(String, Duration)>,
    /// Seed for --loss, instead of a random one. It is for a launcher that repeats its runs.
    #[arg(long, hide = true, value_name = "N")]
    loss_seed: Option<u64>,
    /// An id that a past replica had. It is for a launcher that knows more ids than a restored log.
    #[arg(long, hide = true, value_name = "N")]
    used_id: Vec<u64>,
    /// End with the process that started this one, which holds a pipe to its standard input.
    #[arg(long, hide = true)]
    exit_with_parent: bool,
}

pub(crate) fn run(mut args: Args) -> Result<Exit, Failure> {
    tracing_setup::init("info")?;
    if args.exit_with_parent {
        runtime::exit_with_parent()?;
    }
    check_urls_in_peers(&args)?;
    let certs = args.certs.as_deref().map(ReplicaCerts::load).transpose()?;
    args.join = certs::targets(args.join, args.certs.as_deref(), Right::Chat)?;
    let threads = args.http_threads.map(usize::from);
    let http_runtime = runtime::http(threads.unwrap_or_else(|| node::http_threads(1)))?;
    let mut env = Env::system().map_err(NodeError::Randomness)?;
    let round_trips = args.rtt_to.iter().cloned().collect();
    let conditions = Conditions::from(&args.conditions);
    let timing = args.timing.checked(&conditions)?;
    telegraft_cluster::testbed::conditions::apply(conditions, round_trips, &mut env);
    let runtime = runtime::node()?;
    let joined = if args.join.is_empty() {
        None
    } else {
        Some(runtime.block_on(join(&args))?)
    };
    let options = RunOptions {
        listen: args.listen,
        peer_listen: args.peer_listen,
        access: Access {
            origins: args.allow_origin.clone(),
            certs,
        },
        insecure: args.insecure,
        joins: joined.is_some(),
        cluster_id_is_default: joined.is_none() && args.cluster_id.is_none(),
        http_runtime: http_runtime
            .as_ref()
            .map(|runtime| runtime.handle().clone()),
    };
    let mut settings = args.settings(timing, env.seed)?;
    if let Some(joined) = joined {
        settings.cluster_id = joined.cluster_id;
        settings.bootstrap = joined.is_new;
        settings.members.voters = joined.members;
    }
    let id = settings.id;
    let ended = runtime.block_on(async {
        let mut interrupts = Interrupts::catch()?;
        let shutdown = Box::pin(async move { interrupts.next().await });
        node::run(env, settings, options, shutdown).await.map_err(|error| match error {
            NodeError::Log(LogError::CutShort { .. }) => Failure::failed(format!(
                "{error}. Copy the directory again. Without a better copy, the other replicas must continue without this one: \
                 `telegraft admin replace {id} --target URL` gives them a new one. If there is no other replica, use `telegraft recover`"
            )),
            NodeError::Log(LogError::Corrupt { .. }) => Failure::failed(format!(
                "{error}. The other replicas must continue without this one: `telegraft admin replace {id} --target URL` gives them a new one"
            )),
            other => other.into(),
        })
    });
    if let Some(http_runtime) = http_runtime {
        http_runtime.shutdown_background();
    }
    // Does not wait for threads, because one of them may hang in a disk operation.
    runtime.shutdown_background();
    ended.map(|()| Exit::Done)
}

/// Refuses a URL as another replica's address, before a new replica stores it in its log. Any other
/// URL gets a warning: a replica does not dial itself, and an existing log has its own addresses.
fn check_urls_in_peers(args: &Args) -> Result<(), Failure> {
    let mut urls = BTreeMap::new();
    let mut corrected = Vec::new();
    for (id, given) in &args.peers {
        let without_scheme = given.split_once("://").map(|(_, address)| address);
        urls.extend(without_scheme.map(|address| (*id, address)));
        corrected.push(format!("{id}={}", without_scheme.unwrap_or(given)));
    }
    if urls.is_empty() {
        return Ok(());
    }
    let mistake = format!(
        "--peers has a URL, but a peer address is HOST:PORT: write --peers {}",
        corrected.join(",")
    );
    let stored_cluster_id = node::cluster_in(&args.data_dir).map_err(NodeError::from)?;
    if stored_cluster_id.is_none() && urls.keys().any(|id| *id != args.id) {
        return Err(Failure::usage(mistake));
    }
    for (id, address) in urls {
        tracing::warn!(
            "{mistake}. If `telegraft admin status` shows a URL as the peer address of replica \
             {id}, also run `telegraft admin move {id} --peer {address} --target URL`"
        );
    }
    Ok(())
}

/// The cluster that a replica joins.
struct Joined {
    cluster_id: String,
    /// The present members that vote.
    members: BTreeMap<u64, String>,
    /// Whether the replica has no data yet.
    is_new: bool,
}

/// Asks a running cluster for its id and members, unless the replica has joined it earlier.
async fn join(args: &Args) -> Result<Joined, Failure> {
    let stored_cluster_id = node::cluster_in(&args.data_dir).map_err(NodeError::from)?;
    if let Some(cluster_id) = stored_cluster_id {
        return Ok(Joined {
            cluster_id,
            members: BTreeMap::new(),
            is_new: false,
        });
    }
    let status = wait_for_cluster(args).await?;
    let voters = status.members.into_iter().filter(|member| member.voter);
    let members: BTreeMap<u64, String> = voters.map(|member| (member.id, member.peer)).collect();
    let id = args.id;
    let is_voter = members.contains_key(&id);
    if is_voter || status.used_ids.contains(&id) {
        let conflict = if is_voter {
            format!("already has a voter {id}")
        } else {
            format!("knows a replica {id} by another data directory")
        };
        let example = status.next_id.map(|id| format!(", such as {id}"));
        return Err(Failure::usage(format!(
            "the cluster {conflict}, and {} is empty: a new replica needs a new --id{}",
            args.data_dir.display(),
            example.unwrap_or_default()
        )));
    }
    Ok(Joined {
        cluster_id: status.cluster_id,
        members,
        is_new: true,
    })
}

/// Asks the cluster for its status until a replica answers.
async fn wait_for_cluster(args: &Args) -> Result<NodeStatus, RequestError> {
    let remote = Remote::new(args.join.clone());
    let since = Instant::now();
    let mut has_warned = false;
    loop {
        match remote.status().await {
            Err(error @ RequestError::Unreachable(_)) if since.elapsed() < args.join_timeout => {
                if !has_warned {
                    has_warned = true;
                    let seconds = args.join_timeout.as_secs();
                    tracing::warn!("waiting up to {seconds} s for the cluster, because {error}");
                }
                tokio::time::sleep(JOIN_INTERVAL).await;
            }
            result => return result,
        }
    }
}

impl Args {
    fn settings(self, timing: Timing, random_seed: u64) -> Result<Settings, Failure> {
        let mut peers = BTreeMap::new();
        for (id, address) in self.peers {
            if peers.insert(id, address).is_some() {
                return Err(Failure::usage(format!("--peers names node {id} twice")));
            }
        }
        let default_id = || node::default_cluster_id(&peers);
        let cluster_id = self.cluster_id.unwrap_or_else(default_id);
        let members = Configuration {
            voters: peers,
            learners: BTreeMap::new(),
        };
        Ok(Settings {
            bootstrap: self.bootstrap,
            url: self
                .advertise_url
                .map_or(Advertise::Listening(self.listen), Advertise::Url),
            mailbox: self.mailbox,
            durability: self.durability,
            segment_bytes: self.segment_bytes,
            limits: Limits {
                retention: self.retention.into(),
                ..Limits::default()
            },
            bounds: Bounds {
                batch: self.batch,
                mailbox_size: self.mailbox_size,
                ..Bounds::default()
            },
            timing,
            loss: Loss {
                share: self.conditions.extra_settings().loss().unwrap_or(0.0),
                seed: self.loss_seed.unwrap_or(random_seed),
            },
            leads_first: self.lead_first,
            used_ids: self.used_id,
            ..Settings::new(self.id, &cluster_id, members, self.data_dir)
        })
    }
}

/// Parses `127.0.0.1:9351=10ms`.
fn round_trip(text: &str) -> Result<(String, Duration), String> {
    let (address, time) = text.split_once('=').ok_or("the = is missing")?;
    let time = parse_duration(time).map_err(|error| error.to_string())?;
    Ok((address.to_owned(), time))
}

/// Parses `1=127.0.0.1:9351`. The host may also be a name.
fn peer(text: &str) -> Result<(u64, String), String> {
    let help = "a peer is written as 1=127.0.0.1:9351";
    let (id, address) = text
        .split_once('=')
        .ok_or_else(|| format!("{help}: the = is missing"))?;
    let id = match id.parse::<u64>() {
        Ok(id @ 1..) => id,
        _ => return Err(format!("{help}: {id:?} is not a number from 1")),
    };
    let (host, port) = address
        .rsplit_once(':')
        .ok_or_else(|| format!("{help}: the port is missing"))?;
    if host.is_empty() {
        return Err(format!("{help}: the host is missing"));
    }
    match port.parse::<u16>() {
        Ok(1..) => Ok((id, address.to_owned())),
        _ => Err(format!("{help}: {port:?} is not a port")),
    }
}
