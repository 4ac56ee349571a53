//! Reads a run's election settings, and checks them against its systems and simulated delays.

use std::ops::RangeInclusive;
use std::time::Duration;

use telegraft_types::{
    Conditions, ELECTION_TIMEOUT, ElectionTimeout, MAX_ROUND_TRIP, MAX_SYNC_TIME, Timing,
    TimingError,
};

use super::{Added, Setting, Value, etcd_timing};
use crate::systems::{ElectionTimer, Promise, System};
use crate::workload::units::duration_text;

/// The fewest replicas that can elect a leader while one is down.
const MIN_VOTERS: usize = 3;
/// The largest factor by which a long election timeout lengthens waits, so that no time overflows.
const MAX_WAIT_FACTOR: u32 = 1_000;
/// The longest RTT or fsync with any election timeout. A send may wait for several of them, and a
/// request times out after 5 s.
pub(crate) const MAX_DELAY: Duration = Duration::from_secs(1);

/// A delay with which elections would time out.
#[derive(Debug, thiserror::Error)]
#[error(
    "{what} is {}, and at most {} is possible with this election timeout: {}",
    duration_text(*delay),
    duration_text(*longest),
    timeout_advice(systems, delay.as_millis().next_multiple_of(100) * 3)
)]
pub struct TooSlow {
    what: String,
    delay: Duration,
    longest: Duration,
    /// The systems that the advice must suit; empty for Telegraft alone.
    pub(crate) systems: Vec<System>,
}

impl TooSlow {
    /// Checks that `delay` is at most half of the shortest election timeout, or `always_allowed`.
    /// The second bound exists because experiments on elections need timeouts that are too short.
    pub(crate) fn check(
        what: &str,
        delay: Duration,
        always_allowed: Duration,
        timeout: ElectionTimeout,
    ) -> Result<(), TooSlow> {
        let longest = always_allowed.max(timeout.shortest() / 2);
        if delay <= longest {
            return Ok(());
        }
        Err(TooSlow {
            what: what.to_owned(),
            delay,
            longest,
            systems: Vec::new(),
        })
    }
}

/// Advises an election timeout of `enough_ms`, unless one of the job's `systems` would refuse the
/// option.
pub fn timeout_advice(systems: &[System], enough_ms: u128) -> String {
    let refuses = |system: &&System| system.promises().has(Promise::Stores) && !system.has_timing();
    match systems.iter().find(refuses) {
        Some(system) => format!("a longer timeout can be set only without {system}"),
        None => format!("use --election-timeout {enough_ms}ms or more"),
    }
}

/// Checks that replicas with these conditions can elect a leader.
pub fn check_delays(conditions: &Conditions, timeout: ElectionTimeout) -> Result<(), TooSlow> {
    let network = conditions.network;
    TooSlow::check("--rtt", network.round_trip, MAX_ROUND_TRIP, timeout)?;
    TooSlow::check("--jitter", network.jitter, MAX_ROUND_TRIP, timeout)?;
    TooSlow::check("--sync-time", conditions.sync_time, MAX_SYNC_TIME, timeout)
}

impl Added {
    /// Returns the election timeout that the run sets; none if the system's default applies.
    pub fn election_timeout(&self) -> Option<ElectionTimeout> {
        match self.value(Setting::ElectionTimeout)? {
            Value::Timeout(range) => Some(range),
            _ => None,
        }
    }

    /// Returns the election timeout that the system's replicas really have; none if it has no
    /// replicas, or if that is unknown.
    pub fn election_timeout_of(&self, system: System) -> Option<RangeInclusive<Duration>> {
        let configured = self
            .election_timeout()
            .map(|range| range.shortest()..=range.longest());
        match system.election_timer() {
            ElectionTimer::Ticks => etcd_timing::effective_election_timeout(self),
            ElectionTimer::Range => configured.or(Some(ELECTION_TIMEOUT..=ELECTION_TIMEOUT * 2)),
            ElectionTimer::Fixed(range) => configured.or(Some(range)),
            ElectionTimer::Unknown => configured,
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

    /// Estimates the total time of a run's elections, as 1.5 times the longest timeout for each.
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

    /// Returns this run's longest election timeout divided by the default one, rounded up. Waits
    /// that must outlast an election are multiplied by this factor.
    pub fn slowness(&self) -> u32 {
        let configured = self.election_timeout().unwrap_or_default();
        let default_ns = ElectionTimeout::default().longest().as_nanos();
        let factor = configured.longest().as_nanos().div_ceil(default_ns);
        u32::try_from(factor)
            .unwrap_or(u32::MAX)
            .min(MAX_WAIT_FACTOR)
    }

    /// Says why a cluster cannot have this timing or these elections, if it cannot.
    pub(crate) fn timing_refusal(&self, system: System, replicas: usize) -> Option<String> {
        let has_elections = self.elections() > 0;
        if has_elections && !system.reports_elections() {
            Some(format!(
                "the elections of {system} cannot be timed: leave out {system} or --elections"
            ))
        } else if has_elections && replicas < MIN_VOTERS {
            Some(format!(
                "--elections kills the leader: fewer than {MIN_VOTERS} replicas could not elect another"
            ))
        } else if system.election_timer() == ElectionTimer::Ticks {
            etcd_timing::refusal(self)
        } else {
            self.timing().err().map(|why| why.to_string())
        }
    }
}
