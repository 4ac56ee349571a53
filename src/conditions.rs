//! The options for a slower network and disk.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use telegraft_formats::settings::sites::{WORLD, WORLD_SOURCE};
use telegraft_formats::settings::{Added, Setting, Value};
use telegraft_formats::suite;
use telegraft_formats::suite::{Distance, Overrides};
use telegraft_formats::workload::units::duration_text;
use telegraft_types::Conditions;

use crate::help::heading;
use crate::options::ConditionOptions;

/// What replicas pretend to have. Without these options, they have the network and the disk of this machine.
// Only a command with `HAS_SITES` can put replicas at sites.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = heading::CONDITIONS)]
pub(crate) struct ConditionArgs<const HAS_SITES: bool> {
    /// Emulated network between replicas. --rtt, --jitter and --bandwidth override its values.
    #[arg(long, value_name = "DISTANCE", value_parser = network(HAS_SITES))]
    network: Option<NamedNetwork>,
    #[command(flatten)]
    options: ConditionOptions,
}

/// A value of `--network`.
#[derive(Clone, Copy, Debug)]
enum NamedNetwork {
    /// All links are alike.
    Uniform(Distance),
    /// The built-in sites.
    World,
}

/// Parses the name of a network. Describes the choices in the help.
fn network(has_sites: bool) -> impl TypedValueParser<Value = NamedNetwork> {
    let distances = Distance::ALL.map(|distance| {
        let description = match distance {
            Distance::Rack => "One rack",
            Distance::Region => "Data centres of one region",
            Distance::Continent => "Several regions of one continent",
        };
        let network = distance.network();
        PossibleValue::new(distance.name()).help(format!(
            "{description}: --rtt {} --jitter {}",
            duration_text(network.round_trip),
            duration_text(network.jitter)
        ))
    });
    let world = PossibleValue::new(WORLD).help(format!(
        "The sites virginia, frankfurt, tokyo, ohio and oregon, with RTTs of 11ms to 244ms: {WORLD_SOURCE}"
    ));
    let mut choices = Vec::from(distances);
    if has_sites {
        choices.push(world);
    }
    let names = PossibleValuesParser::new(choices);
    names.map(|name| {
        name.parse()
            .map_or(NamedNetwork::World, NamedNetwork::Uniform)
    })
}

impl<const HAS_SITES: bool> ConditionArgs<HAS_SITES> {
    /// Stores the given network and disk options in `overrides`.
    pub(crate) fn set_in(&self, overrides: &mut Overrides) {
        match self.network {
            Some(NamedNetwork::Uniform(distance)) => overrides.conditions.network = Some(distance),
            Some(NamedNetwork::World) => overrides.set(Setting::RoundTrips, &[Value::Word(WORLD)]),
            None => {}
        }
        self.options.set_in(overrides);
    }
}

impl ConditionArgs<false> {
    /// Returns the conditions that [`Conditions`] has no field for.
    pub(crate) fn extra_settings(&self) -> Added {
        let mut overrides = Overrides::default();
        self.set_in(&mut overrides);
        overrides.sweep.extra_settings()
    }
}

impl From<&ConditionArgs<false>> for Conditions {
    fn from(args: &ConditionArgs<false>) -> Self {
        let mut overrides = Overrides::default();
        args.set_in(&mut overrides);
        let defaults = suite::Conditions::default();
        overrides.conditions.applied_to(defaults).cluster
    }
}
