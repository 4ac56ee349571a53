//! Arguments that several subcommands share, and how they are parsed.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::ValueEnum;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use telegraft_cluster::http::Consistency;
use telegraft_cluster::local;
use telegraft_cluster::log::Durability;
use telegraft_cluster::node::Mailbox;
use telegraft_loadgen::results::BuildInfo;
use telegraft_loadgen::suite::{
    ConditionOverrides, Overrides, System, Targets, Tls, Transport, load_system,
};
use telegraft_loadgen::workload::trace::Columns;
use telegraft_loadgen::workload::units::{
    ValueError, parse_count, parse_duration, parse_number, parse_size,
};

use crate::conditions::{self, ConditionArgs};
use crate::exit::Failure;
use crate::help::heading;

/// Options that change a workload, and that make sense at any rate.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = heading::LOAD)]
pub(crate) struct RunArgs {
    /// Measured time of each run, such as 30s or 2m.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub(crate) duration: Option<Duration>,
    /// Time under load before the measurement begins.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub(crate) warmup: Option<Duration>,
    /// Number of clients.
    ///
    /// In a closed loop, each client waits for an answer before it sends its next request. In an open
    /// loop, requests are due at times that do not depend on the answers, and this is the number of
    /// connections.
    #[arg(long, value_name = "N", value_parser = count)]
    pub(crate) clients: Option<usize>,
    /// Size of every message, such as 128 or 4KiB.
    #[arg(long, value_name = "BYTES", value_parser = bytes)]
    pub(crate) message_bytes: Option<usize>,
    /// Seed for the first trial; each later trial adds 1.
    ///
    /// The same workload and seed give the same operations.
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// How fresh the answers to reads must be.
    #[arg(long, value_name = "LEVEL", value_parser = consistency())]
    pub(crate) consistency: Option<Consistency>,
    /// Replicas that the clients send to.
    #[arg(long, value_name = "WHICH", value_parser = targets())]
    pub(crate) targets: Option<Targets>,
    /// How sends and reads reach the replicas.
    #[arg(long, value_name = "NAME", value_parser = transport())]
    pub(crate) transport: Option<Transport>,
    /// Add a delay between clients and replicas: the time of a round trip, such as 10ms.
    #[arg(long, value_name = "TIME", value_parser = conditions::round_trip)]
    pub(crate) client_rtt: Option<Duration>,
}

impl RunArgs {
    pub(crate) fn overrides(self) -> Overrides {
        Overrides {
            duration: self.duration,
            warmup: self.warmup,
            clients: self.clients,
            message_bytes: self.message_bytes,
            seed: self.seed,
            consistency: self.consistency,
            targets: self.targets,
            transport: self.transport,
            conditions: ConditionOverrides {
                client_rtt: self.client_rtt,
                ..ConditionOverrides::default()
            },
            ..Overrides::default()
        }
    }
}

/// [`RunArgs`], and options that set which operations are due, and when.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = heading::LOAD)]
pub(crate) struct LoadArgs {
    #[command(flatten)]
    run: RunArgs,
    /// Operations per second, whether or not earlier ones are answered.
    ///
    /// This makes the workload an open loop: a slow cluster gets as many requests as a fast one.
    #[arg(long, value_name = "RATE", value_parser = rate)]
    rate: Option<f64>,
    /// Write the operations of a single run to a file, for --replay.
    #[arg(long, value_name = "FILE.csv")]
    pub(crate) record: Option<PathBuf>,
    /// Replay a recording or a chat export instead of a workload.
    ///
    /// The file comes from --record, or is a table with a time, a user and a room for each message.
    /// --explain shows how it is understood.
    #[arg(long, value_name = "FILE.csv")]
    replay: Option<PathBuf>,
    /// Columns of the replayed file, such as time=created,room=room_id.
    ///
    /// The meanings are time, date, offset, user, room, operation, size and text. Columns with usual
    /// names are found without this option. An empty name, as in size=, leaves a column out.
    #[arg(long, value_name = "MEANING=NAME,…")]
    columns: Option<Columns>,
    /// Replay only the busiest stretch of this length, such as 10m.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    busiest: Option<Duration>,
    /// Speed of the replay: 2 is twice as fast as recorded.
    #[arg(long, value_name = "FACTOR")]
    speed: Option<f64>,
}

impl LoadArgs {
    /// Returns the settings that replace those of the workload. `record` is not one of them.
    pub(crate) fn overrides(self) -> Overrides {
        Overrides {
            rate: self.rate,
            trace: self.replay,
            columns: self.columns,
            busiest: self.busiest,
            speed: self.speed,
            ..self.run.overrides()
        }
    }
}

/// Settings of the replicas that a command starts.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = heading::CLUSTER)]
pub(crate) struct ReplicaArgs {
    /// Whether replicas sync a write to disk before they acknowledge it.
    #[arg(long, value_name = "MODE", value_parser = durability())]
    durability: Option<Durability>,
    /// Order in which a replica handles its messages.
    #[arg(long, value_name = "ORDER", value_parser = mailbox())]
    mailbox: Option<Mailbox>,
}

impl ReplicaArgs {
    /// Returns the settings of the load with those of the replicas.
    pub(crate) fn overrides(self, conditions: ConditionArgs, overrides: Overrides) -> Overrides {
        Overrides {
            durability: self.durability,
            mailbox: self.mailbox,
            conditions: ConditionOverrides {
                client_rtt: overrides.conditions.client_rtt,
                ..conditions.overrides()
            },
            ..overrides
        }
    }
}

/// Parses a count of at least one.
pub(crate) fn count(text: &str) -> Result<usize, String> {
    match parse_count(text).map_err(|error| error.to_string())? {
        0 => Err("at least one is needed".to_owned()),
        count => usize::try_from(count).map_err(|_| format!("{text:?} is too large")),
    }
}

/// Parses a size in bytes.
pub(crate) fn bytes(text: &str) -> Result<usize, ValueError> {
    Ok(usize::try_from(parse_size(text)?).unwrap_or(usize::MAX))
}

/// Parses a rate above zero.
pub(crate) fn rate(text: &str) -> Result<f64, String> {
    let rate = parse_number(text).map_err(|error| error.to_string())?;
    if rate.is_finite() && rate > 0.0 {
        Ok(rate)
    } else {
        Err(format!("{text:?} is not a rate above zero"))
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
    local::this_program().map_err(Failure::io("find the file of this program"))
}

/// Reads a system file.
pub(crate) fn system_file(path: &Path) -> Result<System, Failure> {
    load_system(path).map_err(Failure::usage)
}

/// The version, revision and compiler of this build.
pub(crate) fn build() -> BuildInfo {
    let profile = if cfg!(debug_assertions) {
        "debug"
    } else {
        "release"
    };
    BuildInfo {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        git_revision: Some(env!("TELEGRAFT_GIT_REVISION"))
            .filter(|revision| *revision != "unknown")
            .map(str::to_owned),
        rustc: env!("TELEGRAFT_RUSTC").to_owned(),
        profile: profile.to_owned(),
    }
}

/// Parses one of Telegraft's own systems. Describes the choices in the help.
pub(crate) fn system() -> impl TypedValueParser<Value = System> {
    among(
        System::ALL
            .into_iter()
            .filter(|system| system.driver().package().is_none()),
    )
}

/// Parses a system to measure. Describes the choices in the help.
pub(crate) fn all_systems() -> impl TypedValueParser<Value = System> {
    among(System::ALL)
}

fn among(systems: impl IntoIterator<Item = System>) -> impl TypedValueParser<Value = System> {
    let described =
        |system: System| PossibleValue::new(system.name()).help(system.driver().description());
    let names = systems.into_iter().map(described);
    PossibleValuesParser::new(names).try_map(|name| name.parse::<System>())
}

/// Parses which replicas the clients send to. Describes the choices in the help.
pub(crate) fn targets() -> impl TypedValueParser<Value = Targets> {
    let names = PossibleValuesParser::new([
        PossibleValue::new("leader").help("All clients send to the leader"),
        PossibleValue::new("any").help("Each client sends to one replica"),
        PossibleValue::new("round-robin").help("Each client sends to all replicas in turn"),
    ]);
    names.try_map(|name| name.parse::<Targets>())
}

/// Parses how sends and reads reach the replicas. Describes the choices in the help.
pub(crate) fn transport() -> impl TypedValueParser<Value = Transport> {
    let names = PossibleValuesParser::new([
        PossibleValue::new("http").help("Each client has a connection of its own"),
        PossibleValue::new("websocket")
            .help("Up to 1,024 clients share one socket to each replica"),
    ]);
    names.try_map(|name| name.parse::<Transport>())
}

/// Parses whether a cluster uses TLS. Describes the choices in the help.
pub(crate) fn tls() -> impl TypedValueParser<Value = Tls> {
    let names = PossibleValuesParser::new([
        PossibleValue::new("off").help("Nothing is encrypted"),
        PossibleValue::new("on").help("All connections are encrypted, and clients send a token"),
    ]);
    names.try_map(|name| name.parse::<Tls>())
}

/// Parses the order in which replicas handle messages. Describes the choices in the help.
pub(crate) fn mailbox() -> impl TypedValueParser<Value = Mailbox> {
    let names = PossibleValuesParser::new([
        PossibleValue::new("lanes").help("Timers and other replicas first, then clients"),
        PossibleValue::new("fifo").help("In the order of arrival"),
    ]);
    names.try_map(|name| name.parse::<Mailbox>())
}

/// Parses whether writes are synced. Describes the choices in the help.
pub(crate) fn durability() -> impl TypedValueParser<Value = Durability> {
    let names = PossibleValuesParser::new([
        PossibleValue::new("fsync").help("Sync each write: it survives a power cut"),
        PossibleValue::new("none")
            .help("Do not sync: writes survive a killed process, but not a power cut"),
    ]);
    names.try_map(|name| name.parse::<Durability>())
}

/// Parses how fresh reads must be. Describes the choices in the help.
pub(crate) fn consistency() -> impl TypedValueParser<Value = Consistency> {
    let names = PossibleValuesParser::new([
        PossibleValue::new("linearizable")
            .help("A read sees every write that was acknowledged before it began"),
        PossibleValue::new("lease").help(
            "The same, but faster. It relies on the clocks of the machines, even while a virtual \
             machine is paused",
        ),
        PossibleValue::new("local").help("A read sees what the replica has, which may be old"),
    ]);
    names.try_map(|name| name.parse::<Consistency>())
}

/// How results are printed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// For people.
    #[default]
    Text,
    /// For programs: one JSON object per line.
    Json,
}
