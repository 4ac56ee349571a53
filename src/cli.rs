//! The command line and its subcommands.

use std::ffi::OsString;

use clap::{CommandFactory as _, Parser, Subcommand};

use crate::exit::{Exit, Failure};
use crate::{
    admin, agent, aliases, bench, certs, check, cluster, companion, compare, completions, find_max,
    help, hints, load, man, node, null, plot, recover, report, stress, table,
};

/// A benchmark and load-generation toolkit with a Raft chat cluster.
///
/// A workload describes what the clients of the chat do. A suite runs workloads on several clusters.
#[derive(Debug, Parser)]
#[command(name = "telegraft", version = crate::args::VERSION.as_str(), max_term_width = help::COLUMNS)]
#[command(
    mut_subcommands = aliases::add,
    after_help = format!("{}\n\n{}", help::suite_names(), help::workload_names()),
    after_long_help = format!(
        "{EXAMPLES}\n\n{}\n\n{}\n\n{}\n{REGRESSION_EXIT_HELP}\n\n{ENVIRONMENT}",
        help::suites(),
        help::workloads(),
        help::EXIT_CODES,
    )
)]
pub(crate) struct Cli {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
Examples:
  Measure clusters of 1, 3 and 5 replicas, in about 4 minutes:
    telegraft bench

  Start a cluster to try out. It runs until Ctrl-C:
    telegraft cluster

  Load that cluster from another terminal:
    telegraft load chat --target 127.0.0.1:8351,127.0.0.1:8352,127.0.0.1:8353

  Watch Raft in a browser, and partition the network:
    telegraft cluster --page --replicas 5

  Run the experiments for a paper, and write it in LaTeX:
    telegraft bench exam --out results/my-exam
    telegraft report results/my-exam --paper paper

  Inject crashes and network partitions for a minute, and check consistency:
    telegraft stress";

const REGRESSION_EXIT_HELP: &str =
    "`telegraft compare --fail-on-regression` exits with 4 on a regression.";

const ENVIRONMENT: &str = "\
Environment:
  TELEGRAFT_LOG=debug                    print more log messages
  TELEGRAFT_LOG=telegraft_cluster=trace  print all log messages of one crate
  NO_COLOR=1                             print without colours";

#[derive(Debug, Subcommand)]
enum Command {
    Bench(Box<bench::Args>),
    Load(load::Args),
    FindMax(find_max::Args),
    Stress(stress::Args),
    Cluster(cluster::Args),
    Node(node::Args),
    Admin(admin::Args),
    Recover(recover::Args),
    Certs(certs::Args),
    Agent(agent::Args),
    Null(null::Args),
    Companion(companion::Args),
    Report(report::Args),
    Table(table::Args),
    Plot(plot::Args),
    Check(check::Args),
    Compare(compare::Args),
    Completions(completions::Args),
    Man(man::Args),
}

impl Command {
    fn is_quiet(&self) -> bool {
        match self {
            Command::Bench(args) => args.output.quiet,
            Command::Load(args) => args.output.quiet,
            Command::FindMax(args) => args.output.quiet,
            Command::Stress(args) => args.output.quiet,
            Command::Report(args) => args.quiet,
            Command::Check(args) => args.quiet,
            _ => false,
        }
    }

    fn reads_results(&self) -> bool {
        use Command::{Bench, Compare, FindMax, Load, Plot, Report, Stress, Table};
        matches!(
            self,
            Bench(_)
                | Load(_)
                | FindMax(_)
                | Stress(_)
                | Report(_)
                | Table(_)
                | Plot(_)
                | Compare(_)
        )
    }
}

impl Cli {
    /// Parses the arguments, of which the first is the program's name.
    pub(crate) fn read(mut arguments: Vec<OsString>) -> Result<Cli, clap::Error> {
        aliases::expand_json(&Cli::command(), &mut arguments);
        Cli::try_parse_from(&arguments).map_err(|mut error| {
            hints::add(&mut error, arguments.get(1..).unwrap_or_default());
            error
        })
    }

    /// Runs the subcommand.
    pub(crate) fn run(self) -> Result<Exit, Failure> {
        if self.command.reads_results() {
            telegraft_analysis::start_threads();
        }
        if !self.command.is_quiet() {
            telegraft_formats::progress::show();
        }
        match self.command {
            Command::Bench(args) => bench::run(*args),
            Command::Load(args) => load::run(args),
            Command::FindMax(args) => find_max::run(args),
            Command::Stress(args) => stress::run(args),
            Command::Cluster(args) => cluster::run(args),
            Command::Node(args) => node::run(args),
            Command::Admin(args) => admin::run(args),
            Command::Recover(args) => recover::run(args),
            Command::Certs(args) => certs::run(&args),
            Command::Agent(args) => agent::run(&args),
            Command::Null(args) => null::run(args),
            Command::Companion(args) => companion::run(&args),
            Command::Report(args) => report::run(args),
            Command::Table(args) => table::run(&args),
            Command::Plot(args) => plot::run(&args),
            Command::Check(args) => check::run(args),
            Command::Compare(args) => compare::run(args),
            Command::Completions(args) => completions::run(&args),
            Command::Man(args) => man::run(&args),
        }
    }
}
