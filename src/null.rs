//! `telegraft null`: the HTTP server without a cluster behind it. It shows the highest rates that a
//! cluster could reach.

use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::Arc;

use telegraft_cluster::env::{TcpTransport, with_long_queue};
use telegraft_cluster::http::{self, Access, HttpOptions, Null};
use telegraft_cluster::tls::ReplicaCerts;

use crate::exit::{Exit, Failure};
use crate::runtime::{self, Interrupts};
use crate::tracing_setup;

const EXAMPLES: &str = "\
Example:
  Serve on one port, and load it from another terminal:
    telegraft null --listen 127.0.0.1:8351
    telegraft load write-heavy --system null --target 127.0.0.1:8351";

/// Run the HTTP server with no cluster behind it.
///
/// It shows the ceiling: an upper bound on a cluster's throughput. `telegraft bench --systems null` starts it automatically.
#[derive(Debug, clap::Args)]
#[command(hide = true, after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// Address to listen on for clients.
    #[arg(long, value_name = "ADDRESS")]
    listen: SocketAddr,
    /// Dedicated HTTP threads. With 0, the accepting thread serves the clients.
    #[arg(long, value_name = "N", default_value_t = 0)]
    #[arg(value_parser = clap::value_parser!(u8).range(0..=64))]
    http_threads: u8,
    /// Require TLS and a client token, using the files from `telegraft certs`.
    #[arg(long, value_name = "DIR")]
    certs: Option<PathBuf>,
    /// Accept connections from other machines, without encryption or tokens.
    #[arg(long, conflicts_with = "certs")]
    insecure: bool,
    /// End with the process that started this one, which holds a pipe to its standard input.
    #[arg(long, hide = true)]
    exit_with_parent: bool,
}

pub(crate) fn run(args: Args) -> Result<Exit, Failure> {
    tracing_setup::init("info")?;
    if args.exit_with_parent {
        runtime::exit_with_parent()?;
    }
    let access = Access {
        certs: args.certs.as_deref().map(ReplicaCerts::load).transpose()?,
        ..Access::default()
    };
    if !args.listen.ip().is_loopback() && !args.insecure && access.certs.is_none() {
        let text = format!(
            "--listen {} is not a loopback address: add --certs or --insecure",
            args.listen
        );
        return Err(Failure::usage(text));
    }
    let runtime = match runtime::http(usize::from(args.http_threads))? {
        Some(runtime) => runtime,
        None => runtime::node()?,
    };
    runtime.block_on(serve(args.listen, access))
}

async fn serve(address: SocketAddr, access: Access) -> Result<Exit, Failure> {
    let mut interrupts = Interrupts::catch()?;
    let cannot_listen = || Failure::io(format!("listen for clients on {address}"));
    let listener = TcpListener::bind(address).and_then(with_long_queue);
    let listener = listener.map_err(cannot_listen())?;
    let scheme = if access.certs.is_some() {
        "https"
    } else {
        "http"
    };
    let url = format!(
        "{scheme}://{}",
        listener.local_addr().map_err(cannot_listen())?
    );
    let shutdown = async move { interrupts.next().await };
    http::serve_over(
        Arc::new(TcpTransport),
        access,
        None,
        listener,
        Arc::new(Null::new(url)),
        HttpOptions::default(),
        shutdown,
    )
    .await
    .map_err(Failure::io("serve HTTP"))?;
    Ok(Exit::Done)
}
