//! `telegraft find-max`: searches the highest rate that meets the SLO.

use std::path::PathBuf;
use std::time::Duration;

use telegraft_analysis::report::{Arguments, Draft, draft};
use telegraft_cluster::tls::Right;
use telegraft_formats::systems::{Promise, System};
use telegraft_formats::workload::counted;
use telegraft_formats::workload::units::{parse_duration, parse_fraction};
use telegraft_generator::driver::telegraft::target::parse_target;
use telegraft_loadgen::jobs::find_max::Limit;
use telegraft_loadgen::jobs::find_max::job::{self, Job, SearchResult, SizeResults};
use telegraft_types::say;

use crate::agent::HostArgs;
use crate::args::{self, Format, RunArgs};
use crate::conditions::ConditionArgs;
use crate::exit::{Exit, Failure};
use crate::help::{self, heading};
use crate::options::{ConditionOptions, ReplicaOptions, TuningOptions};
use crate::output::OutputArgs;
use crate::publish::{self, ReportArgs};
use crate::{certs, runtime, tracing_setup};

const EXAMPLES: &str = "\
Examples:
  Search with the SLO of the workload `chat`:
    telegraft find-max chat

  Search with your own latency SLO:
    telegraft find-max write-heavy --slo-p99 20ms --replicas 5

  Compare the capacity of three cluster sizes:
    telegraft find-max write-heavy --replicas 1,3,5 --slo-p99 20ms

  Search on a running cluster:
    telegraft cluster
    telegraft find-max chat --max-rate 5000 \\
      --target 127.0.0.1:8351,127.0.0.1:8352,127.0.0.1:8353

Exit codes:
  0    a rate is found
  1    failed
  2    invalid arguments
  3    a guarantee was violated: for example, an acknowledged message was lost
  99   even the lowest rate misses the SLO
  105  interrupted; the finished probes are kept";

/// Find the highest rate that still meets the workload's SLO.
///
/// An SLO sets limits, such as a p99 of 100 ms for sends. The search doubles the rate until the SLO is missed, and then
/// bisects. That gives one estimate. The result is the median of several estimates.
///
/// Each probe runs one rate on a new cluster, for 5 s after a 1 s warm-up, and audits the messages. Shorter probes overestimate
/// the rate, because queues absorb a brief overload. The workload's own rates and the `ok_per_s` of its SLO are ignored. Users
/// who poll for new messages add to the rate.
#[derive(Debug, clap::Args)]
#[command(
    after_help = help::workload_names(),
    after_long_help = format!("{EXAMPLES}\n\n{}", help::workloads())
)]
pub(crate) struct Args {
    /// Workload: a name or a TOML file.
    workload: String,
    #[command(flatten)]
    search: SearchArgs,
    #[command(flatten)]
    run: RunArgs,
    /// Replicas in each new cluster.
    ///
    /// Searches of several sizes are interleaved. Each size gets a result directory inside --out, and the report has a table
    /// and a plot of their highest rates.
    #[arg(long, value_name = "N,…", help_heading = heading::CLUSTER, value_delimiter = ',')]
    #[arg(default_value = "3", value_parser = args::replicas)]
    replicas: Vec<usize>,
    #[command(flatten)]
    cluster: ReplicaOptions,
    #[command(flatten)]
    tuning: TuningOptions,
    #[command(flatten)]
    conditions: ConditionArgs<false>,
    #[command(flatten)]
    hosts: HostArgs,
    /// System under test.
    #[arg(long, value_name = "NAME", help_heading = heading::CLUSTER)]
    #[arg(default_value = "telegraft", value_parser = args::system())]
    system: System,
    /// Measure your own program, described in TOML.
    ///
    /// docs/your-system.md describes the file and the three HTTP routes.
    #[arg(long, value_name = "FILE", help_heading = heading::CLUSTER)]
    #[arg(conflicts_with_all = ["system", "target", "mailbox"])]
    system_file: Option<PathBuf>,
    /// Addresses of all replicas of a running cluster, instead of new ones.
    #[arg(long, value_name = "URL,…", help_heading = heading::CLUSTER)]
    #[arg(value_delimiter = ',', value_parser = parse_target)]
    #[arg(conflicts_with_all = ["replicas", "network", "hosts"])]
    #[arg(conflicts_with_all = ReplicaOptions::ids().chain(ConditionOptions::ids()))]
    #[arg(conflicts_with_all = TuningOptions::ids())]
    target: Vec<String>,
    /// Use TLS and the token in this directory, from `telegraft certs`.
    #[arg(long, value_name = "DIR", help_heading = heading::CLUSTER, requires = "target")]
    certs: Option<PathBuf>,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// Options of the search.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Search")]
struct SearchArgs {
    /// SLO for the p99 response time of each operation except `seen`, such as 20ms.
    ///
    /// A workload without an SLO needs this or --slo-p95.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    slo_p99: Option<Duration>,
    /// Like --slo-p99, for p95.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    slo_p95: Option<Duration>,
    /// Rate of the first probe, in ops/s.
    ///
    /// The default is the workload's highest rate, or 500.
    #[arg(long, value_name = "RATE", value_parser = args::rate)]
    start_rate: Option<f64>,
    /// Highest rate to try, in ops/s.
    #[arg(long, value_name = "RATE", value_parser = args::rate)]
    max_rate: Option<f64>,
    /// Number of estimates. The result is their median.
    #[arg(long, value_name = "N", default_value_t = 3)]
    repeats: usize,
    /// Precision of the search, such as 5% or 0.05.
    ///
    /// The search stops when the lowest failing rate is within this fraction of the highest passing rate.
    #[arg(long, value_name = "FRACTION", default_value_t = 0.02)]
    #[arg(value_parser = |text: &str| parse_fraction(text).ok_or("write it as 5% or 0.05"))]
    precision: f64,
}

pub(crate) fn run(args: Args) -> Result<Exit, Failure> {
    tracing_setup::init("warn")?;
    let report = args.report;
    let quiet = args.output.quiet;
    let mut sizes = args.replicas.clone();
    sizes.sort_unstable();
    sizes.dedup();
    let job = args.job()?;
    // `null` has no replicas, so it is searched once.
    if sizes.len() > 1 && job.system.promises().has(Promise::Stores) {
        return run_sizes(job, &sizes, report);
    }
    let outcome = runtime::launcher()?.block_on(async {
        let interrupt = runtime::interrupt()?;
        job::run(job, interrupt).await.map_err(Failure::from)
    })?;
    let text = |draft: &Draft, footer: &str| {
        let summary = outcome.text();
        Ok(match report.format {
            Format::Json => merge_objects(&outcome.json(), &publish::json(draft)?),
            Format::Text if report.details => {
                format!("{summary}\n{}", report.text(draft, footer)?)
            }
            Format::Text if footer.is_empty() => summary,
            Format::Text => format!("{summary}\n{footer}\n"),
        })
    };
    let exit = exit_code(&outcome);
    let mut notes = outcome.notes.clone();
    if let Some(lost) = &outcome.lost_host {
        notes.push(format!("telegraft: {lost}"));
    }
    publish::finish(exit, &outcome.directory, &notes, quiet, text)
}

fn run_sizes(job: Job, sizes: &[usize], report: ReportArgs) -> Result<Exit, Failure> {
    let quiet = job.quiet;
    let SizeResults {
        directory,
        sizes: results,
    } = runtime::launcher()?.block_on(async {
        let searching = job::run_sizes(job, sizes, runtime::interrupt()?);
        searching.await.map_err(Failure::from)
    })?;
    let text = |draft: &Draft, footer: &str| match report.format {
        Format::Json => {
            let documents: Vec<String> = results.iter().map(SearchResult::json).collect();
            let searches = format!("{{\"searches\":[{}]}}", documents.join(","));
            Ok(merge_objects(&searches, &publish::json(draft)?))
        }
        Format::Text => {
            let summary = draft.capacity().unwrap_or_else(|| results[0].text());
            let rest = if report.details {
                report.text(draft, footer)?
            } else {
                format!("{footer}\n")
            };
            Ok(format!("{summary}\n{rest}"))
        }
    };
    let inputs: Vec<PathBuf> = results
        .iter()
        .map(|result| result.directory.clone())
        .collect();
    for result in &results {
        for note in result.notes.iter().chain(&result.lost_host) {
            say!("{}: {note}", counted(result.replicas, "replica"));
        }
    }
    if results.iter().any(|result| result.interrupted) {
        say!("Interrupted. The results have the finished estimates.");
    }
    let details_command = publish::report_command(std::slice::from_ref(&directory), &["--details"]);
    let published = draft(&Arguments::unnamed(&inputs), &[]).map_err(Failure::from);
    let published = published
        .and_then(|draft| publish::publish(&draft, &inputs, &directory, &details_command, text));
    if !quiet {
        say!("Results: {}", directory.display());
    }
    let worst = [
        Exit::Inconsistent,
        Exit::Interrupted,
        Exit::Failed,
        Exit::SloMissed,
    ]
    .into_iter()
    .find(|code| results.iter().any(|result| exit_code(result) == *code));
    worst.unwrap_or(Exit::Done).with_output(published)
}

/// Puts the members of two JSON objects into one object.
fn merge_objects(first: &str, second: &str) -> String {
    let first = first.trim_end().strip_suffix('}').expect("a JSON object");
    let second = second.strip_prefix('{').expect("a JSON object");
    format!("{first},{second}")
}

/// The exit code of the worst thing that happened.
fn exit_code(outcome: &SearchResult) -> Exit {
    match &outcome.found {
        _ if outcome.violated => Exit::Inconsistent,
        _ if outcome.lost_host.is_some() || outcome.has_full_disk() => Exit::Failed,
        _ if outcome.interrupted => Exit::Interrupted,
        _ if outcome.not_audited > 0 => Exit::Failed,
        Some(found) if found.max_rate > 0.0 => Exit::Done,
        Some(found) if found.limited_by == Limit::MinRate => Exit::SloMissed,
        // The generator kept up at no rate, so the cluster's limit is unknown.
        _ => Exit::Failed,
    }
}

impl Args {
    fn job(self) -> Result<Job, Failure> {
        let mut overrides = self.run.overrides();
        self.cluster.set_in(&mut overrides);
        self.tuning.set_in(&mut overrides);
        self.conditions.set_in(&mut overrides);
        Ok(Job {
            workload: self.workload,
            overrides,
            slo_p95: self.search.slo_p95,
            slo_p99: self.search.slo_p99,
            start_per_s: self.search.start_rate,
            max_per_s: self.search.max_rate,
            precision: self.search.precision,
            repeats: self.search.repeats,
            system: match &self.system_file {
                Some(path) => args::system_file(path)?,
                None => self.system,
            },
            targets: certs::targets(self.target, self.certs.as_deref(), Right::Chat)?,
            replicas: self.replicas[0],
            binary: args::binary()?,
            hosts: self.hosts.load()?,
            out: self.output.out,
            build: args::build(),
            quiet: self.output.quiet,
        })
    }
}
