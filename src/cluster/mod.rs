//! `telegraft cluster`: a local cluster to try out.

mod page;
mod supervisor;

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::PathBuf;
use std::time::Duration;

use page::{Names, Page};
use supervisor::{Speed, Supervisor};
use telegraft_cluster::http::Origin;
use telegraft_cluster::log::Durability;
use telegraft_cluster::node::Mailbox;
use telegraft_cluster::tls::{ClientCerts, ReplicaCerts, Right};
use telegraft_formats::settings::check_delays;
use telegraft_testbed::{Links, LocalCluster, LocalOptions, Replica};
use telegraft_types::say;
use tokio::sync::{mpsc, watch};

use crate::admin::TargetOptions;
use crate::args::{self, Format};
use crate::conditions::ConditionArgs;
use crate::exit::{Exit, Failure};
use crate::help::heading;
use crate::options::TuningOptions;
use crate::retention::RetentionArgs;
use crate::runtime::{self, Interrupts};
use crate::tracing_setup;

const EXAMPLES: &str = "\
Examples:
  Start three replicas. They run until Ctrl-C:
    telegraft cluster

  Watch them in a browser, chat, and kill the leader:
    telegraft cluster --page

  Talk to them from another terminal:
    curl -s http://127.0.0.1:8351/v1/status
    curl -s http://127.0.0.1:8351/v1/users \\
      -H 'content-type: application/json' -d '{\"name\":\"ada\"}'

  Add a fourth replica from there, and remove it again. Use the --target that
  the cluster prints:
    telegraft admin add --target 127.0.0.1:8351
    telegraft admin remove 4 --target 127.0.0.1:8351

  Keep the data, and continue with it the next time:
    telegraft cluster --data-dir data

  Fail over 4 times as fast:
    telegraft cluster --election-timeout 150ms-300ms

  Emulate 3 data centres and slower disks:
    telegraft cluster --network region --sync-time 1ms";

/// With a longer election timeout, a silent start looks like a hang.
const NOTICEABLE_TIMEOUT: Duration = Duration::from_secs(3);
/// The time limit for a leader to serve, besides two election timeouts. The time in which replicas
/// read their logs does not count.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// The capacity of the queue for the dashboard's actions.
const MAX_QUEUED_ACTIONS: usize = 16;

/// Run a local cluster to try out, until Ctrl-C.
///
/// Each replica is a separate process. Their addresses are printed once the cluster is ready.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// Number of replicas.
    #[arg(long, value_name = "N", help_heading = heading::CLUSTER)]
    #[arg(default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=99))]
    replicas: u8,
    /// Data directory [default: a temporary one].
    ///
    /// A cluster that restarts with the same directory keeps its data. A new cluster needs an empty or missing directory.
    #[arg(long, value_name = "DIR", help_heading = heading::CLUSTER)]
    data_dir: Option<PathBuf>,
    /// Whether replicas fsync a write before acknowledging it.
    #[arg(long, value_name = "MODE", help_heading = heading::CLUSTER)]
    #[arg(value_parser = args::durability(), default_value_t)]
    durability: Durability,
    /// Order in which a replica handles its messages.
    #[arg(long, value_name = "ORDER", help_heading = heading::CLUSTER)]
    #[arg(value_parser = args::mailbox(), default_value_t)]
    mailbox: Mailbox,
    #[command(flatten)]
    tuning: TuningOptions,
    /// Dedicated HTTP threads per replica [default: depends on the core count].
    ///
    /// With 0, a replica serves HTTP on its consensus thread.
    #[arg(long, value_name = "N", help_heading = heading::CLUSTER)]
    #[arg(value_parser = clap::value_parser!(u8).range(0..=64))]
    http_threads: Option<u8>,
    #[command(flatten)]
    conditions: ConditionArgs<false>,
    #[command(flatten)]
    retention: RetentionArgs,
    /// Use free ports above this one.
    ///
    /// Clients get ports from this number plus 1, and peers from this number plus 1001.
    #[arg(long, value_name = "PORT", help_heading = heading::CLUSTER, default_value_t = 8350)]
    base_port: u16,
    /// Origins that may write or open a WebSocket, such as `http://localhost:8000`.
    ///
    /// A replica rejects all other origins except its own, so a page behind a reverse proxy needs an entry. On loopback without
    /// --certs, it also rejects a `Host` header with an unknown name. An entry admits its name: list the one that your proxy
    /// sends, such as `http://replicas` for nginx's `upstream replicas`.
    #[arg(long, value_name = "ORIGIN,…", help_heading = heading::CLUSTER, value_delimiter = ',')]
    allow_origin: Vec<Origin>,
    /// Require TLS and a client token, using the files from `telegraft certs`.
    #[arg(long, value_name = "DIR", help_heading = heading::CLUSTER)]
    certs: Option<PathBuf>,
    /// Serve a live dashboard with a chat and fault injection.
    ///
    /// The printed URL works only on this machine, and contains a secret token: anyone who has it can kill replicas.
    #[arg(long, help_heading = heading::OUTPUT, conflicts_with = "certs")]
    page: bool,
    /// Output format.
    #[arg(long, help_heading = heading::OUTPUT, value_enum, default_value_t)]
    format: Format,
    /// Print the replicas and errors only.
    #[arg(long, help_heading = heading::OUTPUT)]
    quiet: bool,
}

pub(crate) fn run(args: Args) -> Result<Exit, Failure> {
    tracing_setup::init("warn")?;
    let temporary;
    let data_dir = match &args.data_dir {
        Some(dir) => dir.clone(),
        None => {
            temporary = tempfile::TempDir::with_prefix("telegraft-cluster-")
                .map_err(Failure::io("create a directory for the replicas' data"))?;
            temporary.path().to_owned()
        }
    };
    runtime::launcher()?.block_on(run_until_interrupted(&args, data_dir))
}

async fn run_until_interrupted(args: &Args, data_dir: PathBuf) -> Result<Exit, Failure> {
    let mut interrupts = Interrupts::catch()?;
    let page = if args.page {
        Some(Page::bind(args.base_port).map_err(Failure::io("listen for the dashboard"))?)
    } else {
        None
    };
    let tuning = args.tuning.checked_settings()?;
    let timeout = tuning.timing().map_err(Failure::usage)?.election_timeout();
    let conditions = (&args.conditions).into();
    check_delays(&conditions, timeout).map_err(Failure::usage)?;
    // Check the certificates here, or each replica would print the same error.
    if let Some(directory) = &args.certs {
        ReplicaCerts::load(directory)?;
    }
    let allowed_origins = args.allow_origin.iter().map(Origin::to_string);
    let options = LocalOptions {
        replicas: usize::from(args.replicas),
        base_port: Some(args.base_port),
        durability: args.durability,
        mailbox: args.mailbox,
        ready_timeout: READY_TIMEOUT + 2 * timeout.longest(),
        links: if args.page {
            Links::Faulty { seed: 1 }
        } else {
            Links::Direct
        },
        http_threads: args.http_threads.map(usize::from),
        retention: args.retention.into(),
        conditions,
        certs: args.certs.clone(),
        origins: page
            .iter()
            .flat_map(Page::origins)
            .chain(allowed_origins)
            .collect(),
        arguments: [
            tuning.node_arguments(),
            args.conditions.extra_settings().node_arguments(),
        ]
        .concat(),
        needs_only_majority: true,
        ..LocalOptions::new(args::binary()?, &data_dir)
    };
    let speed = Speed::new(options.arguments.clone(), timeout);
    if !args.quiet && timeout.longest() > NOTICEABLE_TIMEOUT {
        say!("Waiting for the first election. With a timeout of {timeout}, it can take a while.");
    }
    let mut cluster = tokio::select! {
        // Dropping the unfinished start kills the replicas that it has started.
        () = interrupts.next() => return Ok(Exit::Done),
        started = LocalCluster::start(options) => started?,
    };
    let mut absent: BTreeMap<u64, String> = cluster.ended().into_iter().collect();
    for id in cluster.withheld_at_start() {
        let reason = format!(
            "replica {id} was not started, because node-{id} belongs to another replica or cluster, or is an older copy"
        );
        absent.insert(*id, reason);
    }
    let mut running = cluster.replicas();
    running.retain(|replica| !absent.contains_key(&replica.id));
    let printed = print_header(args.format).and_then(|()| print(&running, args.format));
    printed.map_err(Failure::io("print the replicas"))?;
    let urls: Vec<String> = running.iter().map(|replica| replica.url.clone()).collect();
    let target = TargetOptions::new(&urls, args.certs.as_deref());
    for (id, exit_reason) in &absent {
        say!("telegraft: {exit_reason}");
        say!("{}", replacement_advice(*id, &target));
        // Release the process, or its exit status would fail the cluster's stop.
        cluster.kill(*id).await?;
    }
    if !cluster.retired_at_start().is_empty() {
        say!("{}", retirement_notice(&cluster, &target));
    }
    if let Some(page) = &page {
        say!("Page: {}", page.address());
    }
    if !args.quiet {
        say!("For `telegraft admin`, use {target}");
        say!("Ctrl-C stops the cluster.");
        if args.data_dir.is_none() {
            say!("Its messages are deleted then. To keep them, start it with --data-dir DIR.");
        }
    }

    let (actions, action_queue) = mpsc::channel(MAX_QUEUED_ACTIONS);
    let (view_sender, view) = watch::channel(supervisor::View::default());
    let certs = args
        .certs
        .as_deref()
        .map(|directory| ClientCerts::load(directory, Right::Chat));
    let mut supervisor = Supervisor::new(&mut cluster, args, speed, certs.transpose()?);
    for id in absent.into_keys() {
        supervisor.record_exit(id);
    }
    let serving = async {
        let Some(page) = page else {
            return std::future::pending().await;
        };
        let names = Names::load(&data_dir, &urls).await;
        page.serve(actions, view, names).await
    };
    let supervised = tokio::select! {
        () = interrupts.next() => Ok(()),
        failure = supervisor.run(action_queue, view_sender) => Err(failure),
        never = serving => match never {},
    };
    if !args.quiet {
        say!("Stopping.");
    }
    tokio::select! {
        stopped = cluster.stop() => stopped?,
        // A second signal ends the replicas without waiting.
        () = interrupts.next() => {}
    }
    supervised.map(|()| Exit::Done)
}

/// Says how to replace a replica that has not started.
fn replacement_advice(id: u64, target: &TargetOptions) -> String {
    let command = target.command(&format!("replace {id}"));
    format!(
        "⚠ The cluster runs without replica {id}, and has left its files as they are. To replace it, run in another terminal:\n  {command}"
    )
}

/// Names the replicas that the start has retired, and says how to add new ones.
fn retirement_notice(cluster: &LocalCluster, target: &TargetOptions) -> String {
    let ids: Vec<String> = cluster
        .retired_at_start()
        .iter()
        .map(u64::to_string)
        .collect();
    format!(
        "These replicas are not members any more, and will not be started again: {}. Any files that they left are kept. \
         For each new replica, run in another terminal:\n  {}",
        ids.join(", "),
        target.command("add")
    )
}

fn print_header(format: Format) -> io::Result<()> {
    match format {
        Format::Json => Ok(()),
        Format::Text => writeln!(
            io::stdout(),
            "replica  url                    peer             pid      data"
        ),
    }
}

fn print(replicas: &[Replica], format: Format) -> io::Result<()> {
    let mut out = io::stdout().lock();
    for replica in replicas {
        match format {
            Format::Json => {
                let line = serde_json::to_string(replica).map_err(io::Error::other)?;
                writeln!(out, "{line}")?;
            }
            Format::Text => writeln!(
                out,
                "{:<7}  {:<21}  {:<15}  {:<7}  {}",
                replica.id,
                replica.url,
                replica.peer,
                replica.pid,
                replica.data_dir.display()
            )?,
        }
    }
    out.flush()
}
