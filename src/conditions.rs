//! The options for a slower network and disk.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use telegraft_cluster::testbed::conditions::Conditions;
use telegraft_loadgen::suite::{self, Distance, Overrides};
use telegraft_loadgen::workload::units::duration_text;

use crate::help::heading;
use crate::options::ConditionOptions;

/// What replicas pretend to have. Without these options, they have the network and the disk of this machine.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = heading::CONDITIONS)]
pub(crate) struct ConditionArgs {
    /// Distance between the replicas. --rtt, --jitter and --bandwidth change parts of this network.
    #[arg(long, value_name = "DISTANCE", value_parser = distance())]
    network: Option<Distance>,
    #[command(flatten)]
    parts: ConditionOptions,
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
    /// Puts what replaces the conditions of a suite into the overrides.
    pub(crate) fn set_in(&self, overrides: &mut Overrides) {
        overrides.conditions.network = self.network;
        self.parts.set_in(overrides);
    }
}

impl From<&ConditionArgs> for Conditions {
    fn from(args: &ConditionArgs) -> Self {
        let mut overrides = Overrides::default();
        args.set_in(&mut overrides);
        let own = suite::Conditions::default();
        overrides.conditions.applied_to(own).cluster
    }
}
