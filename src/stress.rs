//! `telegraft stress`: checks a cluster of real processes under faults.

use std::io::{IsTerminal as _, stdout};
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use telegraft_cluster::node::{ElectionTimeout, Mailbox};
use telegraft_formats::results::stress::{FaultKind, Judgement};
use telegraft_formats::settings::Added;
use telegraft_formats::workload::units::parse_duration;
use telegraft_loadgen::jobs::stress;
use telegraft_loadgen::jobs::stress::situations::{self, Outcome};
use telegraft_loadgen::jobs::stress::{Job, StressError, StressResult, UsageError};
use telegraft_types::say;

use crate::agent::HostArgs;
use crate::args::{self, Format};
use crate::exit::{Exit, Failure};
use crate::help::heading;
use crate::options::TuningOptions;
use crate::output::{self, OutputArgs};
use crate::runtime::{self, Interrupts};
use crate::{publish, tracing_setup};

const EXAMPLES: &str = "\
Examples:
  Test 5 replicas for a minute under all kinds of faults:
    telegraft stress

  Repeat the faults of a run by its seed:
    telegraft stress --seed 7 --faults kill,pause,partition --duration 20s

  Let the cluster drop old messages, so that replicas need checkpoints:
    telegraft stress --retain-messages 200

  Run the replicas on three machines that ssh can reach:
    telegraft stress --replicas 3 --hosts h1,h2,h3

  Test your own program, first as a single replica:
    telegraft stress --system-file my-raft.toml --replicas 1

  Look for Raft bugs with scripted fault scenarios:
    telegraft stress --system-file my-raft.toml --situations all

  Print the fault schedule:
    telegraft stress --seed 7 --explain

  Check the recorded history of a run again:
    telegraft stress --duration 30s --out results/faults
    telegraft check results/faults

Ctrl-C ends the load early, and what was recorded is checked. A second Ctrl-C
ends everything at once, and the history is kept.

Exit codes:
  0    no violation found
  1    failed or inconclusive: for example, the cluster did not recover, no
       send succeeded after the first fault, a kind of fault never had an
       effect, or one of --situations was not reached
  2    invalid arguments
  3    a guarantee was violated
  105  interrupted";

/// Inject faults into a cluster, and check consistency.
///
/// While clients write and read, telegraft kills, pauses and restarts replicas, partitions and degrades the network, fills
/// disks, and changes the membership. Then it heals all faults, reads every room from every replica, and checks the recorded
/// history: for example, no acknowledged message may be lost.
///
/// A run begins with 5 situations (scripted fault scenarios): the leader is isolated, paused and killed, a lagging follower
/// becomes leader, and all replicas are killed. Random faults follow.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// Time under load and faults, such as 30s or 10m; at most 12h.
    #[arg(long, value_name = "TIME", help_heading = heading::RUNS)]
    #[arg(default_value = "1m", value_parser = parse_duration)]
    duration: Duration,
    /// Seed for the faults and the clients [default: a new one].
    ///
    /// The seed is printed. The same seed and options give the same schedule of faults, in one version of telegraft.
    #[arg(long, value_name = "N", help_heading = heading::RUNS)]
    seed: Option<u64>,
    /// Kinds of faults [default: all that this machine allows].
    ///
    /// The run fails if one that you name has no effect.
    #[arg(long, value_name = "KIND,…", help_heading = heading::RUNS)]
    #[arg(value_delimiter = ',', value_parser = fault_kind())]
    faults: Option<Vec<FaultKind>>,
    /// Run these scripted fault scenarios, or `all`, instead of load and random faults.
    ///
    /// Each targets specific Raft bugs, which --explain lists. It runs alone, on a fresh cluster of 3 or 5 replicas, and is
    /// skipped if it needs more than --replicas.
    #[arg(long, value_name = "NAME,…", help_heading = heading::RUNS, hide_possible_values = true)]
    #[arg(value_delimiter = ',', value_parser = PossibleValuesParser::new(situations::names()))]
    #[arg(conflicts_with_all = ["duration", "seed", "faults", "clients", "rooms"])]
    #[arg(conflicts_with_all = ["retain_messages", "netns", "hosts"])]
    situations: Option<Vec<String>>,
    /// Print the fault schedule, without running it.
    #[arg(long, help_heading = heading::RUNS)]
    explain: bool,
    /// Number of closed-loop clients; at most 10000.
    #[arg(long, value_name = "N", help_heading = heading::LOAD)]
    #[arg(default_value = "30", value_parser = args::count)]
    clients: usize,
    /// Rooms that the clients write to; at most 1000.
    #[arg(long, value_name = "N", help_heading = heading::LOAD)]
    #[arg(default_value = "8", value_parser = args::count)]
    rooms: usize,
    /// Number of replicas.
    #[arg(long, value_name = "N", help_heading = heading::CLUSTER)]
    #[arg(default_value = "5", value_parser = args::replicas)]
    replicas: usize,
    /// Test your own program, described in TOML.
    ///
    /// The supported faults are kill, pause, restart, partition, delay and throttle. docs/your-system.md describes the file and
    /// the three HTTP routes.
    #[arg(long, value_name = "FILE", help_heading = heading::CLUSTER)]
    #[arg(conflicts_with_all = ["mailbox", "retain_messages"])]
    #[arg(conflicts_with_all = TuningOptions::ids())]
    system_file: Option<PathBuf>,
    /// Order in which a replica handles its messages.
    #[arg(long, value_name = "ORDER", help_heading = heading::CLUSTER)]
    #[arg(value_parser = args::mailbox(), default_value_t)]
    mailbox: Mailbox,
    #[command(flatten)]
    tuning: TuningOptions,
    /// Drop old messages, and keep at least N of the newest ones [default: keep all].
    ///
    /// With a few hundred, a lagging replica may need a checkpoint (snapshot) from its leader. A message that is dropped too
    /// early counts as lost.
    #[arg(long, value_name = "N", help_heading = heading::CLUSTER)]
    #[arg(value_parser = crate::retention::recorded_messages)]
    retain_messages: Option<u64>,
    /// Partition the network in the kernel instead of in proxies (needs root).
    ///
    /// Each replica runs in its own network namespace, and partitions are the only network fault. nftables drops the packets
    /// and counts them. Without nftables, a run with partitions is inconclusive.
    #[arg(long, help_heading = heading::CLUSTER, conflicts_with = "hosts")]
    netns: bool,
    #[command(flatten)]
    hosts: HostArgs,
    /// Output format.
    #[arg(long, help_heading = heading::OUTPUT, value_enum, default_value = "text")]
    format: Format,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// Parses a kind of fault. Describes the choices in the help.
fn fault_kind() -> impl TypedValueParser<Value = FaultKind> {
    let names = PossibleValuesParser::new(FaultKind::ALL.map(|kind| {
        PossibleValue::new(kind.name()).help(match kind {
            FaultKind::Kill => "Kill replicas (SIGKILL), and start them later",
            FaultKind::Pause => "Pause replicas (SIGSTOP) long enough for an election",
            FaultKind::Restart => "Stop replicas cleanly, and start them at once",
            FaultKind::Partition => "Partition the network between replicas",
            FaultKind::Delay => "Delay messages between replicas",
            FaultKind::Throttle => "Limit the bandwidth of links",
            FaultKind::Loss => "Drop messages between replicas",
            FaultKind::Duplicate => "Deliver messages between replicas twice",
            FaultKind::Reorder => "Deliver messages between replicas out of order",
            FaultKind::DiskFull => "Fill the disks of replicas (needs permission to mount a tmpfs)",
            FaultKind::Members => "Remove replicas from the cluster, and let them join again",
        })
    }));
    names.try_map(|name| name.parse::<FaultKind>())
}

pub(crate) fn run(args: Args) -> Result<Exit, Failure> {
    tracing_setup::init("warn")?;
    let tuning = args.tuning.checked_settings()?;
    let timeout = tuning.timing().map_err(Failure::usage)?.election_timeout();
    let has_long_timeout = timeout.longest() > ElectionTimeout::default().longest();
    run_with(args, tuning).map_err(|failure| match failure {
        Failure::Stress(StressError::Usage(UsageError::TooShort(reason))) if has_long_timeout => {
            Failure::usage(format!(
                "{reason}, because the election timeout of {timeout} stretches the run"
            ))
        }
        other => other,
    })
}

fn run_with(mut args: Args, tuning: Added) -> Result<Exit, Failure> {
    let format = args.format;
    let explain = args.explain;
    let names = args.situations.take();
    let job = args.job(tuning)?;
    if let Some(names) = names {
        let request = situations::Request::new(&names, job);
        if explain {
            output::print(&request.explain())?;
            return Ok(Exit::Done);
        }
        return run_situations(&request, format);
    }
    if explain {
        output::print(&stress::explain(job)?)?;
        return Ok(Exit::Done);
    }
    let runtime = runtime::stress()?;
    let outcome = runtime.block_on(async {
        let mut interrupts = Interrupts::catch()?;
        let interrupt = async || interrupts.next().await;
        stress::run(job, interrupt).await.map_err(Failure::from)
    })?;
    let printed = match format {
        Format::Text => output::print(&format!("{}\n", outcome.summary)),
        Format::Json => {
            let verdict = serde_json::to_string(&outcome.verdict);
            output::print(&format!("{}\n", verdict.map_err(Failure::failed)?))
        }
    };
    for reason in outcome.lost_host.iter().chain(&outcome.changed_program) {
        say!("telegraft: {reason}");
    }
    // Only the verdict is printed. The full report goes into the result directory.
    let mut reported = publish::write_only(&outcome.directory);
    if reported.is_ok() && matches!(format, Format::Text) {
        let page = outcome.directory.join("report.html");
        reported = output::print(&format!("Report      {}\n", page.display()));
    }
    // The first line may have scrolled off the screen.
    if matches!(format, Format::Text) && stdout().is_terminal() {
        reported = reported.and(output::print(&format!("\n{}\n", outcome.outcome())));
    }
    exit_code(&outcome).with_output(printed.and(reported))
}

/// Prints a line for each situation as soon as it has ended, and then the violations.
fn run_situations(request: &situations::Request, format: Format) -> Result<Exit, Failure> {
    let mut printed = Ok(());
    let mut show = |line: &str| {
        if matches!(format, Format::Text) && printed.is_ok() {
            printed = output::print(line);
        }
    };
    let report = runtime::stress()?.block_on(async {
        let mut interrupts = Interrupts::catch()?;
        let running = situations::run(request, Box::pin(interrupts.next()), &mut show);
        running.await.map_err(Failure::from)
    })?;
    let text = match format {
        Format::Text => report.text(),
        Format::Json => serde_json::to_string(&report).map_err(Failure::failed)?,
    };
    let exit = match report.outcome() {
        Outcome::Violated => Exit::Inconsistent,
        _ if report.changed_program().is_some() => Exit::Failed,
        Outcome::Interrupted => Exit::Interrupted,
        Outcome::Failed | Outcome::NotReached | Outcome::Skipped => Exit::Failed,
        Outcome::Passed => Exit::Done,
    };
    let printed = printed.and(output::print(&format!("{text}\n")));
    if let Some(reason) = report.changed_program() {
        say!("telegraft: {reason}");
    }
    exit.with_output(printed)
}

fn exit_code(outcome: &StressResult) -> Exit {
    match outcome.verdict.judgement {
        Judgement::Violated => Exit::Inconsistent,
        _ if outcome.lost_host.is_some() || outcome.changed_program.is_some() => Exit::Failed,
        Judgement::Interrupted => Exit::Interrupted,
        Judgement::Failed | Judgement::Inconclusive => Exit::Failed,
        Judgement::Consistent => Exit::Done,
    }
}

impl Args {
    fn job(self, tuning: Added) -> Result<Job, Failure> {
        let system = self.system_file.as_deref().map(args::system_file);
        Ok(Job {
            system: system.transpose()?.unwrap_or_default(),
            replicas: self.replicas,
            duration: self.duration,
            seed: self.seed,
            faults: self.faults,
            clients: self.clients,
            rooms: self.rooms,
            mailbox: self.mailbox,
            extra_settings: tuning,
            retain_messages: self.retain_messages,
            namespaces: self.netns,
            out: self.output.out,
            binary: args::binary()?,
            hosts: self.hosts.load()?,
            build: args::build(),
            quiet: self.output.quiet,
        })
    }
}
