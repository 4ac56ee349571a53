//! Arguments that several subcommands share, and how they are parsed.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::Duration;

use clap::ValueEnum;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use telegraft_cluster::log::Durability;
use telegraft_cluster::node::Mailbox;
use telegraft_formats::results::{BuildInfo, Percentile};
use telegraft_formats::settings::Setting;
pub(crate) use telegraft_formats::settings::{count, rate};
use telegraft_formats::suite::{JobOptions, Overrides, load_system};
use telegraft_formats::systems::System;
use telegraft_formats::workload::trace::{Columns, DateOrder};
use telegraft_formats::workload::units::parse_duration;
use telegraft_generator::driver;

use crate::exit::Failure;
use crate::help::heading;
use crate::options::{self, ArrivalOptions, ClientNetworkOptions, RequestOptions, VolumeOptions};

/// The option for the percentiles of a report.
#[derive(Debug, clap::Args)]
pub(crate) struct PercentileArgs {
    /// Percentiles to show, such as 50,95,99.9.
    ///
    /// The list adds no runs.
    #[arg(long, value_name = "P,…", value_delimiter = ',', help_heading = heading::OUTPUT)]
    pub(crate) percentiles: Vec<Percentile>,
}

/// Options that change a workload, and that make sense at any rate.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = heading::LOAD)]
pub(crate) struct RunArgs {
    /// Measured time of each run, such as 30s or 2m.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub(crate) duration: Option<Duration>,
    /// Warm-up time before the measurement.
    ///
    /// Without it, pilot runs lengthen the default times for a slow or cold system.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub(crate) warmup: Option<Duration>,
    #[command(flatten)]
    volume: VolumeOptions,
    /// Seed for the first trial; each later trial adds 1.
    ///
    /// The same workload and seed give the same operations.
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    #[command(flatten)]
    requests: RequestOptions,
    #[command(flatten)]
    network: ClientNetworkOptions,
}

impl RunArgs {
    pub(crate) fn overrides(self) -> Overrides {
        let mut overrides = Overrides {
            duration: self.duration,
            warmup: self.warmup,
            seed: self.seed,
            ..Overrides::default()
        };
        self.volume.set_in(&mut overrides);
        self.requests.set_in(&mut overrides);
        self.network.set_in(&mut overrides);
        overrides
    }
}

/// [`RunArgs`], and options that set which operations are due, and when.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = heading::LOAD)]
pub(crate) struct LoadArgs {
    #[command(flatten)]
    run: RunArgs,
    #[command(flatten)]
    arrival: ArrivalOptions,
    /// Write each operation to samples/RUN.csv.
    ///
    /// See docs/reference/files.md.
    #[arg(long, help_heading = heading::OUTPUT)]
    samples: bool,
    #[command(flatten)]
    percentile_args: PercentileArgs,
    /// Write the operations of a single run to a file, for --replay.
    #[arg(long, value_name = "FILE.csv")]
    pub(crate) record: Option<PathBuf>,
    /// Replay a recording or a chat export instead of a workload.
    ///
    /// The file comes from --record, or is a table with a time, a user and a room for each message. --explain shows how it is
    /// parsed.
    #[arg(long, value_name = "FILE.csv")]
    replay: Option<PathBuf>,
    /// Columns of the replayed file, such as time=created,room=room_id.
    ///
    /// MEANING is time, date, offset, user, room, operation, size or text. An
    /// empty name, as in size=, ignores a column.
    #[arg(long, value_name = "MEANING=NAME,…")]
    columns: Option<Columns>,
    /// Order of ambiguous dates in the replayed file: dmy, mdy or ymd.
    #[arg(long, value_name = "ORDER", value_parser = date_order)]
    date_order: Option<DateOrder>,
    /// Replay only the busiest window of this length, such as 10m.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    busiest: Option<Duration>,
    /// Speed of the replay: 2 is twice as fast as recorded.
    #[arg(long, value_name = "FACTOR")]
    speed: Option<f64>,
}

fn date_order(text: &str) -> Result<DateOrder, &'static str> {
    text.parse().map_err(|_| "write dmy, mdy or ymd")
}

impl LoadArgs {
    pub(crate) fn job_options(&self) -> JobOptions {
        JobOptions {
            samples: self.samples,
            percentiles: self.percentile_args.percentiles.clone(),
            ..JobOptions::default()
        }
    }

    /// Returns the settings that replace those of the workload. `record` is not one of them.
    pub(crate) fn overrides(self) -> Overrides {
        let columns = match self.date_order {
            Some(order) => Some(self.columns.unwrap_or_default().with_date_order(order)),
            None => self.columns,
        };
        let mut overrides = Overrides {
            trace: self.replay,
            columns,
            busiest: self.busiest,
            speed: self.speed,
            ..self.run.overrides()
        };
        self.arrival.set_in(&mut overrides);
        overrides
    }
}

/// Parses the number of replicas. Even numbers are allowed, though they tolerate no more failures
/// than the odd number below.
pub(crate) fn replicas(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(count @ 1..=99) => Ok(count),
        _ => Err(format!("{text:?} is not a number from 1 to 99")),
    }
}

/// The path of this program, which also runs the replicas.
pub(crate) fn binary() -> Result<PathBuf, Failure> {
    telegraft_testbed::this_program().map_err(Failure::io("locate the telegraft binary"))
}

/// Reads a system file.
pub(crate) fn system_file(path: &Path) -> Result<System, Failure> {
    load_system(path).map_err(Failure::usage)
}

/// The version, revision and compiler of this build.
pub(crate) fn build() -> BuildInfo {
    let git_revision = match env!("TELEGRAFT_GIT_REVISION") {
        "unknown" => None,
        revision => Some(revision.to_owned()),
    };
    BuildInfo {
        git_revision,
        rustc: env!("TELEGRAFT_RUSTC").to_owned(),
        ..BuildInfo::of_version(env!("CARGO_PKG_VERSION"))
    }
}

/// The text of `--version` after the program's name: the version, and the revision if it is known.
pub(crate) static VERSION: LazyLock<String> = LazyLock::new(|| version_text(&build()));

fn version_text(build: &BuildInfo) -> String {
    match &build.git_revision {
        Some(revision) => format!("{} ({revision})", build.version),
        None => build.version.clone(),
    }
}

/// Parses one of Telegraft's own systems. Describes the choices in the help.
pub(crate) fn system() -> impl TypedValueParser<Value = System> {
    system_parser(
        System::ALL
            .into_iter()
            .filter(|system| driver::of(*system).package().is_none()),
    )
}

/// Parses a system to measure. Describes the choices in the help.
pub(crate) fn all_systems() -> impl TypedValueParser<Value = System> {
    system_parser(System::ALL)
}

fn system_parser(
    systems: impl IntoIterator<Item = System>,
) -> impl TypedValueParser<Value = System> {
    let described = |system: System| PossibleValue::new(system.name()).help(system.description());
    let names = systems.into_iter().map(described);
    PossibleValuesParser::new(names).try_map(|name| name.parse::<System>())
}

/// Parses the order in which replicas handle messages. Describes the choices in the help.
pub(crate) fn mailbox() -> impl TypedValueParser<Value = Mailbox> {
    options::keyword_parser(Setting::Mailbox)
}

/// Parses whether writes are synced. Describes the choices in the help.
pub(crate) fn durability() -> impl TypedValueParser<Value = Durability> {
    options::keyword_parser(Setting::Durability)
}

/// How results are printed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Human-readable text.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}
