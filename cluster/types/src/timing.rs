//! The election timeout and the heartbeat of a replica.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The default for the shortest election timeout. It lets a failover end within two seconds, even if the first election
/// is split. A busy machine delays messages by far less than this.
pub const ELECTION_TIMEOUT: Duration = Duration::from_millis(600);
/// ⚠ The longest time for which a lease needs followers to grant no vote. Versions with a fixed election timeout give and
/// need exactly this promise, so it must never change.
pub const LONGEST_PROMISE: Duration = Duration::from_millis(600);
/// By default, a leader sends this many heartbeats per shortest election timeout. Only one must arrive in time.
pub const HEARTBEATS_PER_TIMEOUT: u32 = 6;
/// Caps the default heartbeat: a follower with a short timeout waits only [`LONGEST_PROMISE`], whatever its leader's is.
const LONGEST_DERIVED_HEARTBEAT: Duration = Duration::from_millis(200);
/// A shorter election timeout gets a warning, because a busy machine or a slow sync can delay a replica this long.
const SHORTEST_ADVISED_TIMEOUT: Duration = Duration::from_millis(100);
/// A longer election timeout gets a warning, because requests wait only about this long for a leader.
pub const LONGEST_ADVISED_TIMEOUT: Duration = Duration::from_secs(5);
/// The bound of [`Timing::longest_wait`]. It is above any round trip, and far below the time for which requests wait.
const LONGEST_WAIT: Duration = Duration::from_millis(1500);
/// Timers fire in steps of this length.
const TIMER_STEP: Duration = Duration::from_millis(1);

/// The range from which a replica draws how long it waits for a leader before it starts an election. The default is
/// `600ms-1.2s`.
///
/// ```
/// # use telegraft_types::ElectionTimeout;
/// let timeout: ElectionTimeout = "150ms".parse().unwrap();
/// assert_eq!(timeout.to_string(), "150ms-300ms");
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct ElectionTimeout {
    shortest: Duration,
    longest: Duration,
}

/// Why an election timeout or a heartbeat is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TimingError {
    /// A part of the text is not a duration.
    #[error("{0:?} is not a duration: an election timeout is written as 150ms-300ms, or as 2s")]
    NoDuration(String),
    /// The range ends before it begins.
    #[error("the range is reversed: write {1:?}-{0:?}")]
    Reversed(Duration, Duration),
    /// Followers would start an election between two heartbeats.
    #[error("the heartbeat ({0:?}) must be below the shortest election timeout ({1:?})")]
    SlowHeartbeat(Duration, Duration),
}

impl ElectionTimeout {
    /// Returns the range between two times, which may be equal.
    ///
    /// # Errors
    /// The range is reversed, or begins at zero, so that no heartbeat is below it.
    pub fn new(shortest: Duration, longest: Duration) -> Result<Self, TimingError> {
        if longest < shortest {
            return Err(TimingError::Reversed(shortest, longest));
        }
        if shortest.is_zero() {
            return Err(TimingError::SlowHeartbeat(shortest, shortest));
        }
        Ok(ElectionTimeout { shortest, longest })
    }

    /// The start of the range.
    pub fn shortest(self) -> Duration {
        self.shortest
    }

    /// The end of the range.
    pub fn longest(self) -> Duration {
        self.longest
    }
}

impl Default for ElectionTimeout {
    fn default() -> Self {
        ElectionTimeout {
            shortest: ELECTION_TIMEOUT,
            longest: 2 * ELECTION_TIMEOUT,
        }
    }
}

impl FromStr for ElectionTimeout {
    type Err = TimingError;

    /// Parses a range such as `150ms-300ms`. A single value gives the range from that value to twice as much.
    fn from_str(text: &str) -> Result<Self, TimingError> {
        match text.split_once(['-', '–']) {
            Some((shortest, longest)) => Self::new(duration(shortest)?, duration(longest)?),
            None => duration(text).and_then(|shortest| Self::new(shortest, 2 * shortest)),
        }
    }
}

/// Reads one end of a range, which must fit into the 64 bits of a clock's nanoseconds.
fn duration(text: &str) -> Result<Duration, TimingError> {
    let invalid = || TimingError::NoDuration(text.to_owned());
    let number = text.trim().trim_end_matches(char::is_alphabetic);
    let unit_ns = match &text.trim()[number.len()..] {
        "ns" => 1.0,
        "us" | "µs" => 1e3,
        "ms" => 1e6,
        "s" => 1e9,
        "m" => 60e9,
        "h" => 3600e9,
        _ => return Err(invalid()),
    };
    let nanos = number.trim().parse::<f64>().map_err(|_| invalid())? * unit_ns;
    let fits = (0.0..u64::MAX as f64).contains(&nanos);
    fits.then(|| Duration::from_nanos(nanos.round() as u64))
        .ok_or_else(invalid)
}

impl fmt::Display for ElectionTimeout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{:?}-{:?}", self.shortest, self.longest))
    }
}

impl From<ElectionTimeout> for String {
    fn from(timeout: ElectionTimeout) -> Self {
        timeout.to_string()
    }
}

impl TryFrom<String> for ElectionTimeout {
    type Error = TimingError;

    fn try_from(text: String) -> Result<Self, TimingError> {
        text.parse()
    }
}

/// An election timeout, with a heartbeat that fits it. The replicas of a cluster may have different ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timing {
    election_timeout: ElectionTimeout,
    /// The time between heartbeats; none if it is derived from the timeout.
    heartbeat: Option<Duration>,
}

impl From<ElectionTimeout> for Timing {
    /// The heartbeat is a sixth of the shortest timeout, and at most 200 ms.
    fn from(election_timeout: ElectionTimeout) -> Self {
        Timing {
            election_timeout,
            heartbeat: None,
        }
    }
}

impl Timing {
    /// Combines a timeout and a heartbeat. The default heartbeat is a sixth of the shortest timeout, and at most 200 ms.
    ///
    /// # Errors
    /// The heartbeat is not below the shortest timeout.
    pub fn new(
        election_timeout: ElectionTimeout,
        heartbeat: Option<Duration>,
    ) -> Result<Self, TimingError> {
        let shortest = election_timeout.shortest;
        match heartbeat {
            Some(slow) if slow >= shortest => Err(TimingError::SlowHeartbeat(slow, shortest)),
            _ => Ok(Timing {
                election_timeout,
                heartbeat,
            }),
        }
    }

    /// How long a replica waits for a leader.
    pub fn election_timeout(self) -> ElectionTimeout {
        self.election_timeout
    }

    /// The time between a leader's heartbeats.
    pub fn heartbeat(self) -> Duration {
        let derived = self.election_timeout.shortest / HEARTBEATS_PER_TIMEOUT;
        self.heartbeat
            .unwrap_or(derived.min(LONGEST_DERIVED_HEARTBEAT))
    }

    /// How long followers must promise to grant no vote, so that this replica's lease is safe when it leads.
    pub fn promise_for_lease(self) -> Duration {
        self.election_timeout.shortest.min(LONGEST_PROMISE)
    }

    /// A window grows to at most the bytes that its peer receives and stores in this time.
    pub fn longest_wait(self) -> Duration {
        (self.election_timeout.shortest * 3 / 4).min(LONGEST_WAIT)
    }

    /// Returns warnings about these values on a network with this `round_trip`. Pass zero if the round trip is unknown.
    pub fn warnings(self, round_trip: Duration) -> Vec<String> {
        let (timeout, heartbeat) = (self.election_timeout, self.heartbeat());
        let ElectionTimeout { shortest, longest } = timeout;
        let of_timeout = [
            (
                shortest < SHORTEST_ADVISED_TIMEOUT,
                "is so short that a busy machine or a slow disk can depose a leader",
            ),
            (
                shortest < round_trip.saturating_mul(3),
                "is below three round trips, so elections may fail again and again",
            ),
            (
                longest - shortest < shortest / 4,
                "is a narrow range, so replicas often campaign together and split the votes",
            ),
            (
                longest > LONGEST_ADVISED_TIMEOUT,
                "is so long that requests time out while a failed leader is replaced",
            ),
        ];
        let of_heartbeat = [
            (
                heartbeat > shortest / 3,
                "is above a third of the election timeout, so a late one can start an election",
            ),
            (
                heartbeat < TIMER_STEP,
                "is shorter than a timer's step of 1ms",
            ),
        ];
        let subjects = [
            (format!("election timeout {timeout}"), &of_timeout[..]),
            (format!("heartbeat of {heartbeat:?}"), &of_heartbeat[..]),
        ];
        let mut warnings = Vec::new();
        for (subject, checks) in subjects {
            let found = checks.iter().filter(|(applies, _)| *applies);
            warnings.extend(found.map(|(_, risk)| format!("the {subject} {risk}")));
        }
        warnings
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn timing(timeout: &str, heartbeat_ms: Option<u64>) -> Result<Timing, TimingError> {
        Timing::new(timeout.parse()?, heartbeat_ms.map(Duration::from_millis))
    }

    #[test]
    fn a_range_survives_printing_and_parsing() {
        for (text, printed) in [
            ("600ms", "600ms-1.2s"),
            ("150ms-150ms", "150ms-150ms"),
            ("0.15s - 155ms", "150ms-155ms"),
            ("500us-1m", "500µs-60s"),
        ] {
            let timeout: ElectionTimeout = text.parse().unwrap();
            assert_eq!(timeout.to_string(), printed);
            assert_eq!(printed.parse(), Ok(timeout));
        }
    }

    #[test]
    fn a_follower_with_any_timeout_hears_a_slow_leader_in_time() {
        for timeout in ["600ms", "4s", "1h"] {
            assert!(3 * timing(timeout, None).unwrap().heartbeat() <= LONGEST_PROMISE);
        }
    }

    #[test]
    fn only_impossible_values_are_refused() {
        for text in ["", "150", "-1s", "1s-", "1s-2s-3s", "nans", "1e30s", "1x"] {
            let refused = timing(text, None);
            assert_matches!(refused, Err(TimingError::NoDuration(_)), "{text}");
        }
        let error = |timeout, heartbeat| timing(timeout, heartbeat).unwrap_err().to_string();
        assert!(error("2s-1s", None).ends_with("write 1s-2s"));
        assert!(error("150ms", Some(150)).contains("must be below"));
        assert!(error("0s", None).contains("must be below"));
        assert!(timing("150ms-150ms", Some(149)).is_ok());
    }

    #[test]
    fn unwise_values_get_a_warning_each() {
        for (timeout, heartbeat_ms, round_trip_ms, expected) in [
            ("600ms", None, 150, None),
            ("150ms", Some(50), 15, None),
            ("12ms", None, 0, Some("so short")),
            ("150ms", None, 80, Some("round trips")),
            ("150ms-155ms", None, 0, Some("narrow")),
            ("10s", None, 0, Some("so long")),
            ("150ms", Some(75), 0, Some("a third")),
            ("150ms", Some(0), 0, Some("step")),
        ] {
            let timing = timing(timeout, heartbeat_ms).unwrap();
            let warnings = timing.warnings(Duration::from_millis(round_trip_ms));
            assert_eq!(warnings.len(), expected.iter().len(), "{warnings:?}");
            assert!(expected.is_none_or(|words| warnings[0].contains(words)));
        }
    }
}
