//! Runs a replica in a process of its own: the node, its HTTP server, and a clean stop.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::select_all;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::error::NodeError;
use super::handle::Node;
use super::settings::Settings;
use super::settings::advertise::Advertise;
use super::settings::process::RunOptions;
use super::shared::metrics::LastingCounters;
use super::start::{ClusterName, Running, start_as};
use crate::env::{BoxFuture, Env, TcpAccept, blocking};
use crate::http::{self, Access, HttpOptions};
use crate::log::{CommitRecord, Identity, IdentityError, descends_from};

/// How long a stopping leader may take to transfer its leadership.
const HAND_OVER_TIMEOUT: Duration = Duration::from_millis(1500);
/// How long a stopping HTTP server may take to answer open requests.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(8);
/// How long a stopping replica may take to record its last committed entry. Its disk may hang.
const RECORD_TIMEOUT: Duration = Duration::from_secs(2);
/// When a node restarts inside its process, how long its old actors may take to end.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a restarting node checks whether its old log writer has released the data directory.
const RELEASE_CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// The most threads for HTTP. A request takes up to three times as much processor time in HTTP as on the replica's own
/// thread, so three threads can keep that thread busy.
const MOST_HTTP_THREADS: usize = 3;

/// Returns a good number of HTTP threads for each replica, if this machine runs `processes` replicas and one process that
/// sends the requests. 0 means that the replica's own thread should serve clients, too.
pub fn http_threads(processes: usize) -> usize {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    (cores / (processes + 1))
        .saturating_sub(1)
        .min(MOST_HTTP_THREADS)
}

/// How a replica has ended without an error.
enum End {
    Stopped,
    /// The replica must restart inside its process, as after a checkpoint from its leader.
    StartsAgain,
}

/// Runs a replica with its HTTP server until it fails, or until `shutdown` completes and it has stopped cleanly.
///
/// # Errors
/// The replica could not start, or had to stop.
pub fn run(
    env: Env,
    settings: Settings,
    options: RunOptions,
    shutdown: BoxFuture<'static, ()>,
) -> BoxFuture<'static, Result<(), NodeError>> {
    // The box lets this crate compile the future once, instead of each crate that runs a replica.
    Box::pin(run_until(env, settings, options, shutdown))
}

async fn run_until(
    mut env: Env,
    mut settings: Settings,
    options: RunOptions,
    mut shutdown: BoxFuture<'static, ()>,
) -> Result<(), NodeError> {
    options.check(&settings)?;
    let access = options.access;
    let http = options.http_runtime.unwrap_or_else(Handle::current);
    if let Some(certs) = &access.certs {
        env.transport = certs.transport(env.transport);
    }
    let failed = |clients, address| {
        move |source| NodeError::Listen {
            clients,
            address,
            source,
        }
    };
    let (listen, peer_listen) = (options.listen, options.peer_listen);
    // These sockets stay open while the replica starts again, so that nobody else can take their ports.
    let clients = http
        .spawn(bind(listen))
        .await
        .map_err(NodeError::HttpTask)?;
    let clients = clients.map_err(failed("clients", listen))?;
    let peers = bind(peer_listen).await;
    let peers = peers.map_err(failed("peers", peer_listen))?;
    settings.url = match &settings.url {
        Advertise::Url(url) => Advertise::given(url),
        Advertise::Listening(_) => Advertise::Listening(clients.local_addr().unwrap_or(listen)),
    };
    let mut name = ClusterName::Certain;
    // The members may have changed since the first start, and with them the default id.
    if options.cluster_id_is_default
        && let Some(found) = Identity::of_replica(env.disk.as_ref(), &settings.data_dir)?
        && !descends_from(&found.cluster_id, &settings.cluster_id)
    {
        (settings.cluster_id, name) = (found.cluster_id, ClusterName::FromDirectory);
    }
    let mut again_since: Option<Instant> = None;
    let lasting = LastingCounters::default();
    loop {
        // A socket belongs to the runtime on which it was created.
        let socket = clients.try_clone();
        let listener = http.spawn(async { TcpListener::from_std(socket?) });
        let listener = listener.await.map_err(NodeError::HttpTask)?;
        let listener = listener.map_err(failed("clients", listen))?;
        let peers = peers.try_clone().and_then(TcpListener::from_std);
        let peers = TcpAccept::new(peers.map_err(failed("peers", peer_listen))?);
        let peers = match &access.certs {
            Some(certs) => certs.listener(Box::new(peers)),
            None => Box::new(peers),
        };
        let started = start_as(env.clone(), settings.clone(), peers, name, lasting.clone());
        let ended = match started.await {
            Ok(running) => {
                run_once(
                    &env,
                    &http,
                    running,
                    &settings.data_dir,
                    listener,
                    access.clone(),
                    &mut shutdown,
                )
                .await
            }
            Err(error) => Err(error),
        };
        match ended {
            Ok(End::Stopped) => return Ok(()),
            Ok(End::StartsAgain) => again_since = Some(Instant::now()),
            // The log writer of the node that has just ended may still hold the directory.
            Err(NodeError::Directory(IdentityError::InUse(_)))
                if again_since.is_some_and(|since| since.elapsed() < RELEASE_TIMEOUT) =>
            {
                tokio::time::sleep(RELEASE_CHECK_INTERVAL).await;
            }
            Err(error) => return Err(error),
        }
    }
}

/// Listens on an address. The socket does not belong to a runtime.
async fn bind(address: SocketAddr) -> io::Result<std::net::TcpListener> {
    crate::env::with_long_queue(TcpListener::bind(address).await?.into_std()?)?.into_std()
}

/// Runs the replica from one start to the next.
async fn run_once(
    env: &Env,
    http: &Handle,
    running: Running,
    data_dir: &Path,
    listener: TcpListener,
    access: Access,
    shutdown: &mut BoxFuture<'static, ()>,
) -> Result<End, NodeError> {
    let Running { node, mut actors } = running;
    let listening = listener.local_addr().ok();
    tracing::info!(id = node.0.context.id, ?listening, "the replica is up");

    let context = &node.0.context;
    let advertised = context.shared.url(context.id);
    let (stop_http, http_stopped) = oneshot::channel::<()>();
    let mut server = http.spawn(http::serve_over(
        Arc::clone(&env.transport),
        access,
        advertised.as_deref(),
        listener,
        Arc::new(node.clone()),
        HttpOptions::default(),
        async {
            let _ = http_stopped.await;
        },
    ));
    tokio::select! {
        biased;
        reason = node.failed() => {
            if !node.starts_again() {
                return Err(NodeError::Fatal(reason));
            }
            node.stop();
            let _ = stop_http.send(());
            // ⚠ Let the server close all its connections: the next one has a new descriptor budget.
            if timeout(DRAIN_TIMEOUT, &mut server).await.is_err() {
                server.abort();
            }
            return Ok(End::StartsAgain);
        }
        // An actor that ends while the node runs has a bug, and has reported it on stderr.
        (end, ..) = select_all(&mut actors) => {
            let reason = end.err().map_or_else(|| "it ended".to_owned(), |error| error.to_string());
            return Err(NodeError::Actor(reason));
        }
        () = shutdown => {}
    }

    tracing::info!("stopping");
    node.drain();
    let handed_over = timeout(HAND_OVER_TIMEOUT, node.handed_over()).await;
    if handed_over.is_err() {
        tracing::warn!("no other replica became the leader in time");
    }
    let _ = stop_http.send(());
    let drained = timeout(DRAIN_TIMEOUT, server).await;
    // The running node still holds the lock of the directory.
    let recorded = timeout(RECORD_TIMEOUT, record_commit(&node, data_dir.to_owned())).await;
    if !matches!(recorded, Ok(Some(()))) {
        tracing::warn!("the last committed entry was not recorded in time");
    }
    node.stop();
    match drained {
        Ok(served) => served
            .map_err(NodeError::HttpTask)?
            .map_err(NodeError::Http)?,
        Err(_) => tracing::warn!("some requests were not answered in time"),
    }
    Ok(End::Stopped)
}

/// Advances the directory's [`CommitRecord`]. A failure, as on a full disk, only gets a warning. Returns none if the node
/// does not respond.
async fn record_commit(node: &Node, data_dir: PathBuf) -> Option<()> {
    let status = node.raft_status().await.ok()?;
    // ⚠ Beyond the durable index, the log may still hold an entry that the committed one supersedes.
    let index = status.commit_index.min(status.durable_index);
    let env = &node.0.context.env;
    let disk = Arc::clone(&env.disk);
    let log = node.0.reader.clone();
    let record = move || {
        if let Err(error) = CommitRecord::advance(disk.as_ref(), &data_dir, &log, index) {
            tracing::warn!("the last committed entry was not recorded: {error}");
        }
    };
    blocking(env.spawner.as_ref(), record).await
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::future::ready;

    use super::*;
    use crate::node::{MIN_SEGMENT_BYTES, OptionsError, cluster_in};
    use crate::raft::Configuration;

    #[tokio::test]
    async fn a_replica_outside_the_members_runs_only_if_it_joins() {
        let directory = tempfile::tempdir().unwrap();
        let any_port = "127.0.0.1:0".parse().unwrap();
        let member = std::net::TcpListener::bind(any_port).unwrap();
        let members = Configuration {
            voters: [(1, member.local_addr().unwrap().to_string())].into(),
            ..Configuration::default()
        };
        let settings = Settings {
            bootstrap: true,
            url: Advertise::Listening(any_port),
            segment_bytes: MIN_SEGMENT_BYTES,
            ..Settings::new(2, "test", members, directory.path().to_owned())
        };
        let run_briefly = |joins| {
            let options = RunOptions {
                listen: any_port,
                peer_listen: any_port,
                access: Access::default(),
                insecure: false,
                joins,
                cluster_id_is_default: false,
                http_runtime: None,
            };
            let env = Env::system().unwrap();
            run(env, settings.clone(), options, Box::pin(ready(())))
        };
        let refused = run_briefly(false).await;
        assert_matches!(
            refused,
            Err(NodeError::Options(OptionsError::NotInPeers(2)))
        );

        run_briefly(true).await.unwrap();
        assert!(cluster_in(directory.path()).unwrap().is_some());
    }
}
