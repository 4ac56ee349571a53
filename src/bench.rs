//! `telegraft bench`: runs a suite of benchmarks on fresh clusters.

use std::io::ErrorKind;
use std::path::PathBuf;

use telegraft_analysis::report::precision_reached;
use telegraft_formats::results::ResultsError;
use telegraft_formats::suite::{Overrides, SuiteError, parse_fault};
use telegraft_formats::systems::System;
use telegraft_formats::workload::{Fault, counted};
use telegraft_generator::driver::Programs;
use telegraft_loadgen::jobs::JobError;
use telegraft_loadgen::jobs::bench::{self, Job, SuiteTotals};
use telegraft_types::shell_word;

use crate::agent::HostArgs;
use crate::args::{self, LoadArgs};
use crate::compare::{Percent, percent};
use crate::conditions::ConditionArgs;
use crate::exit::{Exit, Failure};
use crate::help::{self, heading};
use crate::options::{
    self, ElectionOptions, PeerOptions, PlacementOptions, ReplicaOptions, SecurityOptions,
    TuningOptions,
};
use crate::output::{self, OutputArgs};
use crate::publish::{self, ReportArgs};
use crate::{hints, runtime, tracing_setup};

/// The ids of the options that `-h` shows, and with which `--help` begins.
const COMMON_OPTIONS: [&str; 15] = [
    "replicas",
    "clients",
    "duration",
    "operations",
    "trials",
    "rate",
    "reads",
    "rtt",
    "loss",
    "fault",
    "system_file",
    "quick",
    "explain",
    "samples",
    "out",
];

const EXAMPLES: &str = "\
Examples:
  telegraft bench write-heavy --replicas 1,3,5 --clients 1,8,64 --trials 3
  telegraft bench chat --fault at=2s,action=kill,to=follower,for=3s
  telegraft bench exam --system-file my-raft.toml --out results/my-raft";

const MORE_EXAMPLES: &str = "
  telegraft bench write-heavy --loss 0%,1%,5% --rtt 10ms --trials 3
  telegraft bench send-only -n 10000 --clients 8 --samples
  telegraft bench --replay export.csv --busiest 10m";

/// Start clusters, benchmark them, and write a report.
///
/// Options with ",…" take a list, and every combination runs on a new cluster. `telegraft table` and
/// `telegraft plot` then show more, such as CPU, memory, message counts and latency CDFs.
#[derive(Debug, clap::Args)]
#[command(
    mut_args = options::for_bench,
    mut_args = |arg| help::common_first(&COMMON_OPTIONS, arg),
    mut_args = help::compact,
    help_template = help::EXAMPLES_FIRST,
    before_help = EXAMPLES,
    before_long_help = format!("{EXAMPLES}{MORE_EXAMPLES}"),
    after_help = format!("{}\n\n{}", help::suite_names(), help::workload_names()),
    after_long_help = format!("{}\n\n{}\n\n{}", help::suites(), help::workloads(), help::EXIT_CODES)
)]
pub(crate) struct Args {
    /// Suite or workload: a name or a TOML file.
    #[arg(default_value = "default")]
    suite: String,
    #[command(flatten)]
    runs: SuiteArgs,
    /// Only list the runs and how long they take.
    #[arg(long, help_heading = heading::RUNS, conflicts_with = "ReportArgs")]
    explain: bool,
    /// Resume an interrupted benchmark from its result directory.
    #[arg(
        long,
        value_name = "DIR",
        help_heading = heading::RUNS,
        conflicts_with_all = [
            "suite", "SuiteArgs", "duration", "warmup", "seed", "samples", "record", "replay", "columns",
            "percentiles", "date_order", "busiest", "speed", "network", "explain", "out",
        ]
    )]
    resume: Option<PathBuf>,
    /// With --resume, also repeat the runs that could not be audited.
    #[arg(long, requires = "resume", help_heading = heading::RUNS)]
    repeat_unaudited: bool,
    #[command(flatten)]
    load: LoadArgs,
    // Each `…Options` type covers one topic of `loadgen/formats/src/settings/table.rs`.
    // For example, `ReplicaOptions` has `--cpus`.
    #[command(flatten)]
    cluster: ReplicaOptions,
    #[command(flatten)]
    tuning: TuningOptions,
    #[command(flatten)]
    elections: ElectionOptions,
    #[command(flatten)]
    security: SecurityOptions,
    #[command(flatten)]
    hosts: HostArgs,
    #[command(flatten)]
    conditions: ConditionArgs<true>,
    #[command(flatten)]
    placement: PlacementOptions,
    #[command(flatten)]
    programs: ProgramArgs,
    #[command(flatten)]
    peers: PeerOptions,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// Options that replace the combinations in a suite.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = heading::RUNS)]
struct SuiteArgs {
    // The help orders its headings by their first options, so a common option comes first.
    /// Cluster sizes, such as 1,3,5.
    #[arg(long, value_name = "N,…", value_delimiter = ',', value_parser = args::replicas)]
    replicas: Option<Vec<usize>>,
    /// Systems to measure.
    #[arg(long, value_name = "NAME,…", value_delimiter = ',', value_parser = args::all_systems())]
    systems: Option<Vec<System>>,
    /// Names of workloads, or TOML files.
    #[arg(long, value_name = "NAME,…", value_delimiter = ',')]
    workload: Option<Vec<String>>,
    /// Inject a fault, as at=2s,action=kill,to=leader.
    ///
    /// Repeat the option for more faults. They replace the workload's own.
    /// at      the time after the warm-up
    /// action  kill, pause, restart, partition, replace, or add (no `to`)
    /// to      leader or follower
    /// for     how long a kill, pause or partition lasts (default: the rest)
    #[arg(long, value_name = "KEY=VALUE,…", value_parser = parse_fault, verbatim_doc_comment)]
    fault: Vec<Fault>,
    /// Number of trials per configuration.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    trials: Option<u32>,
    /// Add trials until the ratios are this precise, such as 5%.
    ///
    /// This bounds the 95 % CIs of throughput, or of p50 latency in open loops, with at least 10
    /// trials and at most 200 rounds.
    #[arg(long, value_name = "PERCENT", value_parser = percent, conflicts_with = "record")]
    precision: Option<Percent>,
    /// Make a draft: 1 trial per configuration.
    ///
    /// A run has at most 5 elections, and a stress run lasts at most 30 s.
    #[arg(long, conflicts_with = "precision")]
    quick: bool,
}

/// The programs of other systems and builds.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = heading::CLUSTER)]
struct ProgramArgs {
    /// Measure your own program, described in TOML.
    ///
    /// Repeat the option for several programs. Other systems run only if --systems names them. --resume needs the option
    /// again. docs/your-system.md describes the file.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["mailbox", "tls"])]
    #[arg(help_heading = heading::RUNS)]
    system_file: Vec<PathBuf>,
    /// Also benchmark this other telegraft binary, in interleaved trials.
    ///
    /// --resume needs the option again. docs/reference/compare.md has a recipe for CI.
    #[arg(long, value_name = "FILE")]
    baseline_bin: Option<PathBuf>,
    /// Path of the etcd binary [default: from PATH].
    #[arg(long, value_name = "FILE")]
    etcd_bin: Option<PathBuf>,
    /// Path of the nats-server binary [default: from PATH].
    #[arg(long, value_name = "FILE")]
    nats_bin: Option<PathBuf>,
}

pub(crate) fn run(args: Args) -> Result<Exit, Failure> {
    tracing_setup::init("warn")?;
    let report = args.report;
    let quiet = args.output.quiet;
    let explain = args.explain;
    let job = args.job()?;
    let resume_options = resume_options(&job);
    if explain {
        let text = bench::explain(&job).map_err(|error| with_advice(error, &resume_options))?;
        output::print(&text)?;
        return Ok(Exit::Done);
    }
    let runtime = runtime::launcher()?;
    let outcome = runtime.block_on(async {
        let interrupt = runtime::interrupt()?;
        let result = bench::run(job, interrupt).await;
        result.map_err(|error| with_advice(error, &resume_options))
    })?;
    let notes = notes(&outcome, &resume_options, quiet);
    publish::finish(
        exit_code(&outcome),
        &outcome.directory,
        &notes,
        quiet,
        |draft, footer| report.text(draft, footer),
    )
}

/// Returns the options that `--resume` needs again, because they name programs or hosts. Each
/// begins with a space.
fn resume_options(job: &Job) -> String {
    let mut options = String::new();
    for system in job.overrides.systems.iter().flatten() {
        if let Some(file) = system.file() {
            options += &format!(" {}", file.option());
        }
    }
    if let Some(hosts) = &job.hosts {
        options += &format!(" {}", hosts.options);
    }
    if let Some(path) = &job.baseline {
        options += &format!(" --baseline-bin {}", shell_word(path));
    }
    options
}

/// Says how to go on. After an interruption, that is `--resume` once the suite is stored, and the
/// same command before that.
fn with_advice(error: JobError, resume_options: &str) -> Failure {
    if let JobError::Suite(SuiteError::NotFound { name, .. }) = &error
        && let Some(tip) = hints::tip_for_workloads(name)
    {
        return Failure::usage(format!("there is no suite or workload {name:?}. {tip}"));
    }
    match &error {
        JobError::Results(ResultsError::Io { path, source, .. })
            if source.kind() == ErrorKind::DirectoryNotEmpty
                && path.join("suite.toml").exists() =>
        {
            let directory = shell_word(path);
            Failure::failed(format!(
                "{error}. Give another --out, or remove the directory. If an interrupted `bench` left it, continue with: telegraft bench --resume {directory}{resume_options}"
            ))
        }
        JobError::Resume { directory, .. }
            if directory.is_dir() && !directory.join("suite.toml").exists() =>
        {
            Failure::failed(format!(
                "{error}. If `bench` ended during its pilot runs, nothing was measured: repeat the original `bench` command"
            ))
        }
        _ if error.is_interruption() => {
            Failure::Interrupted("Nothing was measured: run the same command again.".to_owned())
        }
        _ => error.into(),
    }
}

/// Returns the notes that precede the report.
fn notes(outcome: &SuiteTotals, resume_options: &str, quiet: bool) -> Vec<String> {
    let mut notes = outcome.notes.clone();
    if let Some(lost) = &outcome.lost_host {
        notes.push(format!("telegraft: {lost}"));
    }
    if quiet {
        return notes;
    }
    let has_new_runs = outcome.runs + outcome.failed > 0;
    let only_lacks_audits = !has_new_runs && outcome.not_audited > 0;
    if outcome.resumed > 0 && !only_lacks_audits {
        let kept = counted(outcome.resumed, "finished run");
        if has_new_runs || outcome.interrupted {
            let made = outcome.runs;
            notes.push(format!("The resume kept {kept}, and made {made} more."));
        } else {
            notes.push(format!("Nothing was missing: the results have {kept}."));
        }
    }
    let directory = shell_word(&outcome.directory);
    for system in &outcome.missing {
        notes.push(format!(
            "{system} is missing in the results. Once it is installed: telegraft bench --resume {directory}{resume_options}"
        ));
    }
    if outcome.has_changed_program {
        notes.push(format!(
            "To finish this suite, restore the changed file, and run: telegraft bench --resume {directory}{resume_options}"
        ));
    } else if outcome.not_audited > 0 {
        let runs = counted(outcome.not_audited, "run");
        notes.push(format!(
            "To repeat the {runs} that could not be audited, and run anything that is missing: telegraft bench --resume {directory} --repeat-unaudited{resume_options}"
        ));
    } else if outcome.interrupted || outcome.has_repeatable_failure {
        notes.push(format!(
            "To run what is missing: telegraft bench --resume {directory}{resume_options}"
        ));
    }
    notes
}

/// The exit code of the worst thing that happened.
fn exit_code(outcome: &SuiteTotals) -> Exit {
    if outcome.violated > 0 {
        Exit::Inconsistent
    } else if outcome.lost_host.is_some() || outcome.has_full_disk || outcome.has_changed_program {
        Exit::Failed
    } else if outcome.interrupted {
        Exit::Interrupted
    } else if outcome.not_audited + outcome.failed > 0 || outcome.has_failed_check {
        Exit::Failed
    } else {
        outcome.slos.into()
    }
}

impl Args {
    fn job(mut self) -> Result<Job, Failure> {
        // clap waives `requires` if another argument conflicts with the required one.
        if self.repeat_unaudited && self.resume.is_none() {
            return Err(Failure::usage("--repeat-unaudited needs --resume DIR"));
        }
        let record = self.load.record.take();
        let mut options = self.load.job_options();
        options.precision = self.runs.precision.map(|Percent(fraction)| fraction);
        options.draft = self.runs.quick;
        let mut systems = self.runs.systems;
        for path in &self.programs.system_file {
            let system = args::system_file(path)?;
            let listed_systems = systems.get_or_insert_default();
            let mut files = listed_systems.iter().filter_map(|other| other.file());
            // The same file given twice passes here; the suite's validation rejects it.
            if let Some(other) = files.find(|file| file.name == system.name() && file.path != *path)
            {
                return Err(Failure::usage(format!(
                    "{} and {} both have the name {:?}: change the key `name` in one of them",
                    other.path.display(),
                    path.display(),
                    other.name
                )));
            }
            listed_systems.push(system);
        }
        let mut overrides = Overrides {
            systems,
            replicas: self.runs.replicas,
            workloads: self.runs.workload,
            trials: self.runs.trials,
            faults: self.runs.fault,
            ..self.load.overrides()
        };
        self.cluster.set_in(&mut overrides);
        self.tuning.set_in(&mut overrides);
        self.elections.set_in(&mut overrides);
        self.security.set_in(&mut overrides);
        self.peers.set_in(&mut overrides);
        self.conditions.set_in(&mut overrides);
        self.placement.set_in(&mut overrides);
        if self.programs.baseline_bin.is_some() {
            bench::sweep_builds(&mut overrides);
        }
        Ok(Job {
            suite: self.suite,
            overrides,
            options,
            measure_width: precision_reached,
            out: self.output.out,
            resume: self.resume,
            repeat_unaudited: self.repeat_unaudited,
            record,
            binary: args::binary()?,
            baseline: self.programs.baseline_bin,
            hosts: self.hosts.load()?,
            programs: Programs {
                etcd: self.programs.etcd_bin,
                nats: self.programs.nats_bin,
            },
            build: args::build(),
            quiet: self.output.quiet,
        })
    }
}
