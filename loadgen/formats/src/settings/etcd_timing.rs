//! Converts the election timeout and the heartbeat to etcd's flags, and checks etcd's limits.

use std::ops::RangeInclusive;
use std::time::Duration;

use telegraft_types::ElectionTimeout;

use super::Added;

/// The defaults of etcd.
const DEFAULT_TIMING: EtcdTiming = EtcdTiming {
    timeout: Duration::from_secs(1),
    heartbeat: Duration::from_millis(100),
};
/// The longest election timeout that etcd accepts.
const MAX_ELECTION_TIMEOUT: Duration = Duration::from_secs(50);
/// etcd requires an election timeout of at least this many heartbeats.
const MIN_HEARTBEATS: u32 = 5;
/// etcd rounds its election timeout down to whole heartbeats. The rounding may shorten the timeout
/// by at most 1/50.
const TOLERANCE_DIVISOR: u32 = 50;

/// Why etcd cannot have an election timeout or a heartbeat.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum UnsupportedTiming {
    #[error("etcd's longest election timeout is always twice its shortest, so it cannot have {0}")]
    NotDouble(ElectionTimeout),
    #[error("etcd's shortest election timeout can be {MAX_ELECTION_TIMEOUT:?} at most, not {0:?}")]
    TooLong(Duration),
    #[error("etcd takes only whole milliseconds above 0, so it cannot have {0:?}")]
    Fraction(Duration),
    #[error(
        "etcd requires {MIN_HEARTBEATS} heartbeats in its election timeout of {0:?}, so it cannot have a heartbeat of {1:?}"
    )]
    SlowHeartbeat(Duration, Duration),
    #[error(
        "etcd counts its election timeout in whole heartbeats, so with a heartbeat of {:?} it would have {:?} instead of {:?}",
        .0.heartbeat, .0.effective_timeout(), .0.timeout
    )]
    Rounded(EtcdTiming),
}

/// The shortest election timeout and the heartbeat that etcd is given.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct EtcdTiming {
    timeout: Duration,
    heartbeat: Duration,
}

impl EtcdTiming {
    /// Returns the timeout rounded down to whole heartbeats, as etcd uses it.
    fn effective_timeout(self) -> Duration {
        self.timeout.saturating_sub(Duration::from_nanos_u128(
            self.timeout.as_nanos() % self.heartbeat.as_nanos(),
        ))
    }

    /// Returns the range of a replica's random timeout. etcd draws whole heartbeats, from the
    /// timeout to just below twice that.
    fn effective_range(self) -> RangeInclusive<Duration> {
        self.effective_timeout()..=self.effective_timeout() * 2 - self.heartbeat
    }

    /// Whether the effective timeout is close to the configured one.
    fn is_within_tolerance(self) -> bool {
        self.effective_timeout() + self.timeout / TOLERANCE_DIVISOR >= self.timeout
    }

    fn flags(self) -> [String; 2] {
        [
            format!("--election-timeout={}", self.timeout.as_millis()),
            format!("--heartbeat-interval={}", self.heartbeat.as_millis()),
        ]
    }
}

/// Returns etcd's command-line flags for the election timeout and the heartbeat in `settings`.
///
/// # Panics
/// If etcd does not support these values. Resolving a suite rejects them.
pub fn etcd_flags(settings: &Added) -> Vec<String> {
    let timing = timing(settings).expect("the suite has checked it");
    match timing {
        Some(timing) => timing.flags().into(),
        None => Vec::new(),
    }
}

/// Returns the election timeout that etcd really has with these settings.
pub(super) fn effective_election_timeout(settings: &Added) -> Option<RangeInclusive<Duration>> {
    let configured = timing(settings).ok()?;
    Some(configured.unwrap_or(DEFAULT_TIMING).effective_range())
}

/// Says why etcd cannot have these settings, if it cannot.
pub(super) fn refusal(settings: &Added) -> Option<String> {
    let why = timing(settings).err()?;
    Some(format!("{why}: choose other values, or leave etcd out"))
}

/// Converts the run's election timeout and heartbeat to values for etcd; none if the run sets
/// neither.
fn timing(settings: &Added) -> Result<Option<EtcdTiming>, UnsupportedTiming> {
    let whole_millis =
        |time: Duration| Duration::new(time.as_secs(), time.subsec_millis() * 1_000_000);
    let (timeout, heartbeat) = match (settings.election_timeout(), settings.heartbeat()) {
        (None, None) => return Ok(None),
        (None, Some(heartbeat)) => (DEFAULT_TIMING.timeout, heartbeat),
        (Some(range), _) if range.longest() != range.shortest() * 2 => {
            return Err(UnsupportedTiming::NotDouble(range));
        }
        (Some(range), Some(heartbeat)) => (range.shortest(), heartbeat),
        (Some(range), None) => {
            let derived_heartbeat = settings
                .timing()
                .expect("a derived heartbeat fits")
                .heartbeat();
            (range.shortest(), whole_millis(derived_heartbeat))
        }
    };
    let is_fraction = |time: &Duration| time.is_zero() || whole_millis(*time) != *time;
    if let Some(time) = [timeout, heartbeat].into_iter().find(is_fraction) {
        return Err(UnsupportedTiming::Fraction(time));
    }
    if timeout > MAX_ELECTION_TIMEOUT {
        return Err(UnsupportedTiming::TooLong(timeout));
    }
    if heartbeat > timeout / MIN_HEARTBEATS {
        return Err(UnsupportedTiming::SlowHeartbeat(timeout, heartbeat));
    }
    let mut timing = EtcdTiming { timeout, heartbeat };
    // Shorten the heartbeat unless the user has chosen it. The loop ends, because 1 ms divides
    // every timeout.
    while !timing.is_within_tolerance() {
        if settings.heartbeat().is_some() {
            return Err(UnsupportedTiming::Rounded(timing));
        }
        timing.heartbeat -= Duration::from_millis(1);
    }
    Ok(Some(timing))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::Setting;

    #[test]
    fn timing_becomes_etcd_flags_or_an_error() {
        let flags = |timeout: &str, heartbeat: &str| {
            let mut settings = Added::default();
            settings.set(Setting::ElectionTimeout, timeout.to_owned());
            settings.set(Setting::Heartbeat, heartbeat.to_owned());
            match timing(&settings) {
                Ok(Some(timing)) => format!(
                    "{} {:?}",
                    timing.flags().join(" "),
                    effective_election_timeout(&settings)
                ),
                Ok(None) => String::new(),
                Err(error) => error.to_string(),
            }
        };
        assert_eq!(flags("default", "default"), "");
        for (timeout, heartbeat, expected) in [
            (
                "200ms",
                "default",
                "timeout=200 --heartbeat-interval=33 Some(198ms..=363ms)",
            ),
            ("3s", "default", "interval=200 Some(3s..=5.8s)"),
            ("1s", "200ms", "Some(1s..=1.8s)"),
            ("20ms", "default", "timeout=20 --heartbeat-interval=2 "),
            ("3s", "510ms", "would have 2.55s instead of 3s"),
            ("default", "200ms", "timeout=1000 --heartbeat-interval=200"),
            ("150ms-155ms", "default", "twice its shortest"),
            ("150ms", "75ms", "5 heartbeats"),
            ("150ms", "1500us", "whole milliseconds"),
            ("51s", "default", "at most"),
        ] {
            let found = flags(timeout, heartbeat);
            assert!(found.contains(expected), "{found}");
        }
    }
}
