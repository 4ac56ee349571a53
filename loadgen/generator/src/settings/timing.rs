//! What the election timeout, the heartbeat and the number of elections mean for a run.

use std::ops::RangeInclusive;
use std::time::Duration;

use telegraft_cluster::node::{ElectionTimeout, Timing, TimingError};

use super::{Added, Setting, Value};
use crate::driver::System;

/// The fewest replicas that can elect a leader while one is down.
const FEWEST_VOTERS: usize = 3;
/// Longer timeouts do not lengthen the waits any further, so that no time overflows.
const MAX_SLOWNESS: u32 = 1_000;

impl Added {
    /// Returns the election timeout, unless it is the system's own.
    pub fn election_timeout(&self) -> Option<ElectionTimeout> {
        match self.value(Setting::ElectionTimeout)? {
            Value::Timeout(range) => Some(range),
            _ => None,
        }
    }

    /// Returns the time between heartbeats, unless the system chooses it.
    pub fn heartbeat(&self) -> Option<Duration> {
        match self.value(Setting::Heartbeat)? {
            Value::Time(time) => Some(time),
            _ => None,
        }
    }

    /// Returns how often the leader is killed after the load.
    pub fn elections(&self) -> usize {
        match self.value(Setting::Elections) {
            Some(Value::Count(count)) => count,
            _ => 0,
        }
    }

    /// Estimates how long the elections of a run take: one and a half of the longest timeouts for each.
    pub fn time_of_elections(&self) -> Duration {
        let longest = self.election_timeout().unwrap_or_default().longest();
        let count = u32::try_from(self.elections()).unwrap_or(u32::MAX);
        (longest * 3 / 2).saturating_mul(count)
    }

    /// Returns the timing of Telegraft's replicas.
    ///
    /// # Errors
    /// The heartbeat does not fit the timeout.
    pub fn timing(&self) -> Result<Timing, TimingError> {
        Timing::new(
            self.election_timeout().unwrap_or_default(),
            self.heartbeat(),
        )
    }

    /// Returns the range from which a system's replicas draw their timeouts, if it is known.
    pub fn election_timeout_of(&self, system: System) -> Option<RangeInclusive<Duration>> {
        let given = self.election_timeout();
        let given = given.map(|range| range.shortest()..=range.longest());
        given.or_else(|| system.driver().election_timeout())
    }

    /// Returns how many default elections fit into one with this timeout, rounded up. Waits that must outlast an election
    /// are multiplied by it.
    pub fn slowness(&self) -> u32 {
        let given = self.election_timeout().unwrap_or_default();
        let [given, usual] = [given, ElectionTimeout::default()].map(|it| it.longest().as_nanos());
        u32::try_from(given.div_ceil(usual)).map_or(MAX_SLOWNESS, |it| it.min(MAX_SLOWNESS))
    }

    /// Says why a cluster cannot have this timing or these elections, if it cannot.
    pub fn timing_refusal(&self, system: System, replicas: usize) -> Option<String> {
        match self.elections() {
            1.. if system != System::Telegraft => Some(format!(
                "the elections of {system} cannot be timed: leave {system} out, or --elections"
            )),
            1.. if replicas < FEWEST_VOTERS => Some(format!(
                "--elections kills the leader: fewer than {FEWEST_VOTERS} replicas could not elect another"
            )),
            _ => system.driver().timing_refusal(self),
        }
    }
}
