//! `telegraft agent`, and the options with which other commands start it on hosts.

use std::path::PathBuf;

use telegraft_formats::suite::HostList;
use telegraft_loadgen::jobs::agent::serve_as_agent;

use crate::exit::{Exit, Failure};
use crate::help::heading;
use crate::runtime::{self, Interrupts};
use crate::{args, tracing_setup};

const EXAMPLE: &str = "\
Examples:
  Start an agent on each of three hosts:
    telegraft bench --hosts h1,h2,h3

  That command runs this one there:
    telegraft agent /var/tmp/telegraft-1000";

/// Run replicas for a command on another machine.
///
/// --hosts starts the agent, and controls it over stdin and stdout. When that command exits, the agent kills its replicas and
/// removes their data.
#[derive(Debug, clap::Args)]
#[command(hide = true, after_long_help = EXAMPLE)]
pub(crate) struct Args {
    /// Private directory for the data.
    #[arg(value_name = "DIR")]
    directory: PathBuf,
}

pub(crate) fn run(args: &Args) -> Result<Exit, Failure> {
    tracing_setup::init("warn")?;
    let runtime = runtime::stress()?;
    let served = runtime.block_on(async {
        let mut interrupts = Interrupts::catch()?;
        let interrupt = interrupts.next();
        let served =
            serve_as_agent(&args.directory, args::binary()?, args::build(), interrupt).await;
        served.map_err(Failure::io(format!(
            "make a directory in {}",
            args.directory.display()
        )))
    });
    // A job's threads may still be blocked on the launcher, which has exited.
    runtime.shutdown_background();
    served.map(|()| Exit::Done)
}

/// The machines of a command that starts clusters.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = heading::CLUSTER)]
pub(crate) struct HostArgs {
    /// Run the replicas on other machines: h1,h2,h3 for ssh, or a TOML file.
    ///
    /// Telegraft copies its binary there, and uses TLS. --system-file needs --insecure. See
    /// docs/operating/hosts.md.
    #[arg(long, value_name = "NAMES|FILE")]
    hosts: Option<String>,
    /// Disable TLS on the hosts. Anyone can then use the cluster.
    #[arg(long, requires = "hosts")]
    insecure: bool,
}

impl HostArgs {
    pub(crate) fn load(&self) -> Result<Option<HostList>, Failure> {
        let list = self
            .hosts
            .as_deref()
            .map(|given| HostList::load(given, self.insecure));
        list.transpose().map_err(Failure::usage)
    }
}
