//! The `telegraft` command: it parses its arguments, calls a crate, and sets the exit code.

#![warn(
    clippy::print_stderr,
    reason = "it panics when stderr cannot be written: use `say!`"
)]

// One module for each subcommand.
mod admin;
mod agent;
mod bench;
mod certs;
mod check;
mod cluster;
mod companion;
mod compare;
mod completions;
mod find_max;
mod load;
mod man;
mod node;
mod null;
mod plot;
mod recover;
mod report;
mod stress;
mod table;

// What the subcommands share.
mod aliases;
mod args;
mod cli;
mod conditions;
mod exit;
mod help;
mod hints;
mod options;
mod out_file;
mod output;
mod publish;
mod query;
mod retention;
mod runtime;
#[cfg(test)]
mod source_hash;
mod timing;
mod tracing_setup;
mod user_table;

use std::process::ExitCode;

use telegraft_types::say;

use cli::Cli;

fn main() -> ExitCode {
    let cli = Cli::read(std::env::args_os().collect()).unwrap_or_else(|error| error.exit());
    match cli.run() {
        Ok(exit) => exit.into(),
        Err(failure) => {
            say!("telegraft: {failure}");
            failure.exit().into()
        }
    }
}
