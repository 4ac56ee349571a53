//! The options for the election timeout and the heartbeat.

use std::time::Duration;

use telegraft_cluster::node::{ElectionTimeout, Timing};
use telegraft_formats::settings::check_delays;
use telegraft_formats::workload::units::parse_duration;
use telegraft_types::{Conditions, say};

use crate::exit::Failure;
use crate::help::heading;

/// How fast replicas notice that their leader has failed.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct TimingArgs {
    /// Time without a leader before a replica starts an election.
    ///
    /// The timeout is randomized within a range such as 150ms-300ms. A single value T means T to 2T. A short timeout speeds up
    /// failover, but a delay can then depose a healthy leader. Replicas may have different timeouts.
    #[arg(long, value_name = "RANGE", help_heading = heading::CLUSTER, default_value_t)]
    election_timeout: ElectionTimeout,
    /// Heartbeat interval [default: 1/6 of the minimum election timeout, at most 200ms].
    #[arg(long, value_name = "TIME", help_heading = heading::CLUSTER, value_parser = parse_duration)]
    heartbeat: Option<Duration>,
}

impl TimingArgs {
    /// Checks that the options fit each other, and warns of unwise values.
    pub(crate) fn checked(self, conditions: &Conditions) -> Result<Timing, Failure> {
        let timing = Timing::new(self.election_timeout, self.heartbeat)
            .map_err(|error| Failure::usage(format!("--heartbeat: {error}")))?;
        check_delays(conditions, self.election_timeout).map_err(Failure::usage)?;
        for warning in timing.warnings(conditions.network.round_trip) {
            say!("warning: {warning}");
        }
        Ok(timing)
    }
}
