//! `telegraft companion`: runs another program that ends with its launcher.

use std::ffi::OsString;

use crate::exit::{Exit, Failure};

const EXAMPLE: &str = "\
Example:
  End etcd together with process 4711, which must start this command:
    telegraft companion --of 4711 -- etcd --data-dir /tmp/etcd";

/// Run a program, and terminate it when the parent process exits.
///
/// `telegraft bench` starts other systems this way, so that none is left behind.
#[derive(Debug, clap::Args)]
#[command(hide = true, after_long_help = EXAMPLE)]
pub(crate) struct Args {
    /// PID of the parent process.
    #[arg(long, value_name = "PID")]
    of: u32,
    /// Program with its arguments.
    #[arg(last = true, required = true, value_name = "PROGRAM")]
    program: Vec<OsString>,
}

pub(crate) fn run(args: &Args) -> Result<Exit, Failure> {
    let (program, arguments) = args.program.split_first().expect("clap requires a program");
    let error = telegraft_testbed::become_companion(args.of, program, arguments);
    let action = format!("start {}", program.display());
    Err(Failure::io(action)(error))
}
