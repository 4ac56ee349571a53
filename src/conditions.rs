//! The options for a slower network and disk.

use std::num::NonZeroU64;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use telegraft_cluster::testbed::conditions::{
    Conditions, MAX_ROUND_TRIP, MAX_SYNC_TIME, MIN_BYTES_PER_S,
};
use telegraft_loadgen::suite::{self, ConditionOverrides, Distance};
use telegraft_loadgen::workload::units::{ValueError, duration_text, parse_duration, parse_size};

/// What replicas pretend to have. Without these options, they have the network and the disk of this machine.
#[derive(Clone, Copy, Debug, clap::Args)]
#[command(next_help_heading = "Conditions")]
pub(crate) struct ConditionArgs {
    /// Distance between the replicas. --rtt, --jitter and --bandwidth change parts of this network.
    #[arg(long, value_name = "DISTANCE", value_parser = distance())]
    network: Option<Distance>,
    /// Add a delay between replicas: the time of a round trip, such as 10ms.
    #[arg(long, value_name = "TIME", value_parser = round_trip)]
    rtt: Option<Duration>,
    /// Add a random delay of up to this time to each message between replicas.
    #[arg(long, value_name = "TIME", value_parser = round_trip)]
    jitter: Option<Duration>,
    /// Limit each connection between replicas to so many bytes a second, such as 10MB.
    #[arg(long, value_name = "BYTES", value_parser = bandwidth)]
    bandwidth: Option<NonZeroU64>,
    /// Let each sync to disk take at least this time, such as 5ms.
    #[arg(long, value_name = "TIME", value_parser = sync_time)]
    sync_time: Option<Duration>,
}

/// Why a condition is not possible.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum ConditionError {
    #[error(transparent)]
    Value(#[from] ValueError),
    #[error("at most {} is possible: with more, elections would time out", duration_text(*.0))]
    TooLong(Duration),
    #[error("at least 1MB a second is needed: with less, heartbeats would be late")]
    TooNarrow,
}

fn at_most(text: &str, longest: Duration) -> Result<Duration, ConditionError> {
    let time = parse_duration(text)?;
    if time > longest {
        return Err(ConditionError::TooLong(longest));
    }
    Ok(time)
}

pub(crate) fn round_trip(text: &str) -> Result<Duration, ConditionError> {
    at_most(text, MAX_ROUND_TRIP)
}

pub(crate) fn sync_time(text: &str) -> Result<Duration, ConditionError> {
    at_most(text, MAX_SYNC_TIME)
}

fn bandwidth(text: &str) -> Result<NonZeroU64, ConditionError> {
    let rate = NonZeroU64::new(parse_size(text)?).filter(|rate| rate.get() >= MIN_BYTES_PER_S);
    rate.ok_or(ConditionError::TooNarrow)
}

/// Parses a distance. Describes the choices in the help.
fn distance() -> impl TypedValueParser<Value = Distance> {
    let names = PossibleValuesParser::new(Distance::ALL.map(|distance| {
        let (place, network) = match distance {
            Distance::Rack => ("One rack", distance.network()),
            Distance::Region => ("Several data centres of one region", distance.network()),
            Distance::Continent => ("Several regions of one continent", distance.network()),
        };
        let (rtt, jitter) = (network.round_trip, network.jitter);
        PossibleValue::new(distance.name()).help(format!(
            "{place}: --rtt {} --jitter {}",
            duration_text(rtt),
            duration_text(jitter)
        ))
    }));
    names.try_map(|name| name.parse::<Distance>())
}

impl ConditionArgs {
    /// Returns what replaces the conditions of a suite.
    pub(crate) fn overrides(self) -> ConditionOverrides {
        ConditionOverrides {
            network: self.network,
            rtt: self.rtt,
            jitter: self.jitter,
            bandwidth: self.bandwidth,
            sync_time: self.sync_time,
            client_rtt: None,
        }
    }
}

impl From<ConditionArgs> for Conditions {
    fn from(args: ConditionArgs) -> Self {
        let own = suite::Conditions::default();
        args.overrides().applied_to(own).cluster
    }
}
