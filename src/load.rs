//! `telegraft load`: one run against a running cluster.

use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use telegraft_cluster::tls::Right;
use telegraft_formats::results::utc;
use telegraft_formats::systems::System;
use telegraft_formats::workload::Share;
use telegraft_generator::audit;
use telegraft_generator::driver::telegraft::target::parse_target;
use telegraft_loadgen::jobs;
use telegraft_loadgen::load::{self, Job, Outcome};

use crate::args::{self, LoadArgs};
use crate::exit::{Exit, Failure};
use crate::help::{self, heading};
use crate::output::{self, OutputArgs};
use crate::publish::{self, ReportArgs};
use crate::{certs, runtime, tracing_setup};

const EXAMPLES: &str = "\
Examples:
  Start a cluster in another terminal, and load it for 10 seconds:
    telegraft cluster
    telegraft load chat --seed 1 \\
      --target 127.0.0.1:8351,127.0.0.1:8352,127.0.0.1:8353

  Send 2000 ops/s for a minute, and record the operations:
    telegraft load write-heavy --seed 1 --rate 2000 --duration 1m \\
      --record day.csv --target 127.0.0.1:8351

  Replay them twice as fast:
    telegraft load --replay day.csv --speed 2 --target 127.0.0.1:8351

  Describe what a workload does:
    telegraft load chat --explain

  Share the load between two generators, and merge their results. On other
  machines, use the same seed and the same start:
    START=$(($(date +%s) + 20))
    telegraft load chat --seed 1 --target 127.0.0.1:8351 \\
      --start-at $START --shard 1/2 --out results/half-1 &
    telegraft load chat --seed 1 --target 127.0.0.1:8351 \\
      --start-at $START --shard 2/2 --out results/half-2
    telegraft report results/half-1 results/half-2 --out results/whole";

/// Benchmark a running cluster, and write a report.
///
/// After the run, telegraft checks that the replicas have every acknowledged message (the audit). Then it prints a summary and
/// writes the report into the result directory.
#[derive(Debug, clap::Args)]
#[command(
    override_usage = "telegraft load [OPTIONS] --target <URL,…> <WORKLOAD>\n       \
                      telegraft load --explain <WORKLOAD>",
    after_help = help::workload_names(),
    after_long_help = format!("{EXAMPLES}\n\n{}\n\n{}", help::workloads(), help::EXIT_CODES)
)]
pub(crate) struct Args {
    /// Workload: a name or a TOML file.
    #[arg(required_unless_present = "replay", conflicts_with = "replay")]
    workload: Option<String>,
    /// Addresses of all replicas, such as 10.0.0.7:8351.
    ///
    /// List all of them, because only these are audited.
    #[arg(
        long,
        value_name = "URL,…",
        help_heading = heading::CLUSTER,
        value_delimiter = ',',
        value_parser = parse_target,
        required_unless_present = "explain"
    )]
    target: Vec<String>,
    /// Use TLS and the token in this directory, from `telegraft certs`.
    #[arg(long, value_name = "DIR", help_heading = heading::CLUSTER)]
    certs: Option<PathBuf>,
    /// System at these addresses.
    #[arg(long, value_name = "NAME", help_heading = heading::CLUSTER)]
    #[arg(default_value = "telegraft", value_parser = args::system())]
    system: System,
    /// Skip the audit after the run.
    #[arg(long, help_heading = heading::CLUSTER)]
    no_audit: bool,
    #[command(flatten)]
    load: LoadArgs,
    /// Describe the workload, without running it.
    #[arg(long, help_heading = heading::LOAD, conflicts_with = "ReportArgs")]
    explain: bool,
    /// Time when the load begins, such as 2026-03-01T12:00:00Z.
    ///
    /// Start of the warm-up, in UTC or as Unix time in seconds. Shards use the cluster's clock if the clock skew is under a
    /// minute.
    #[arg(long, value_name = "TIME", help_heading = GENERATORS_HEADING, value_parser = parse_time)]
    start_at: Option<SystemTime>,
    /// This load generator's shard: 2/4 is the second of four.
    #[arg(long, value_name = "K/N", help_heading = GENERATORS_HEADING, value_parser = shard)]
    #[arg(requires = "start_at")]
    shard: Option<Share>,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// The heading of the options for generators that share a load.
const GENERATORS_HEADING: &str = "Distributed load generation";

pub(crate) fn run(mut args: Args) -> Result<Exit, Failure> {
    tracing_setup::init("warn")?;
    let record = args.load.record.take();
    let options = args.load.job_options();
    let overrides = args.load.overrides();
    // With --replay, the recording replaces the operations of the workload. Any built-in name will
    // do.
    let workload = args.workload.unwrap_or_else(|| "write-heavy".to_owned());
    if args.explain {
        let suite = load::single_run_suite(&workload, &overrides).map_err(Failure::usage)?;
        output::print(&jobs::explain(&suite, &overrides)?)?;
        return Ok(Exit::Done);
    }
    let quiet = args.output.quiet;
    let job = Job {
        workload,
        overrides,
        options,
        targets: certs::targets(args.target, args.certs.as_deref(), Right::Chat)?,
        system: args.system,
        start_at: args.start_at,
        share: args.shard.unwrap_or(Share::WHOLE),
        record,
        audited: !args.no_audit,
        out: args.output.out,
        build: args::build(),
        quiet,
    };
    let outcome = runtime::launcher()?.block_on(async {
        let interrupt = runtime::interrupt()?;
        load::run(job, interrupt).await.map_err(Failure::from)
    })?;
    publish::finish(
        exit_code(&outcome),
        &outcome.directory,
        &outcome.notes,
        quiet,
        |draft, footer| args.report.text(draft, footer),
    )
}

/// Returns the exit code of the worst thing that happened. An interruption may be why the audit was
/// not possible, so it comes first.
fn exit_code(outcome: &Outcome) -> Exit {
    match &outcome.audit {
        Some(audit::Verdict::Violated(_)) => Exit::Inconsistent,
        _ if outcome.interrupted => Exit::Interrupted,
        Some(audit::Verdict::Impossible(_)) => Exit::Failed,
        _ => outcome.slo.into(),
    }
}

/// Parses a time in RFC 3339 (UTC) or in seconds since 1970.
fn parse_time(text: &str) -> Result<SystemTime, String> {
    if let Ok(seconds) = text.parse::<f64>()
        && let Ok(since) = Duration::try_from_secs_f64(seconds)
        && let Some(moment) = UNIX_EPOCH.checked_add(since)
    {
        return Ok(moment);
    }
    utc::parse(text).ok_or_else(|| {
        format!(
            "{text:?} is not a time: write it as 2026-03-01T12:00:00Z, or in seconds since 1970"
        )
    })
}

/// Parses `2/4`, the second shard of four.
fn shard(text: &str) -> Result<Share, String> {
    let invalid = || format!("{text:?} is not a shard: write 2/4 for the second of four");
    let (number, count) = text.split_once('/').ok_or_else(invalid)?;
    let number: u32 = number.parse().map_err(|_| invalid())?;
    let count: u32 = count.parse().map_err(|_| invalid())?;
    if !(1..=count).contains(&number) {
        return Err(invalid());
    }
    if count > MAX_SHARDS {
        return Err(format!(
            "{text:?} has too many shards: at most {MAX_SHARDS}"
        ));
    }
    Ok(Share {
        nth: number - 1,
        of: count,
    })
}

/// A workload has at most 10,000 connections, so each shard can have ten.
const MAX_SHARDS: u32 = 1000;
