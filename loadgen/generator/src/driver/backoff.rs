//! How long an operation pauses before a retry. The policy is the same for all systems.
//!
//! The pause doubles from retry to retry, which relieves an overloaded cluster. But a broken
//! connection or a missing leader may mean a failover, and the measured outage includes the last
//! pause. So from then on, the pause is only a small fraction of the time that has passed.

use std::time::Duration;

use tokio::time::Instant;

/// The shortest pause. Pauses ignore `Retry-After`, because a run also measures how soon a cluster
/// serves again.
const MIN_PAUSE: Duration = Duration::from_millis(2);
/// The longest pause: long enough that the clients' retries do not load a cluster without a leader.
const MAX_PAUSE: Duration = Duration::from_millis(64);
/// In an outage, the pause is the time since its first failure, divided by this number.
const OUTAGE_DIVISOR: u32 = 32;

/// The kind of a failed attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    /// The connection was refused or reset, or the server said that it knows no leader.
    Outage,
    /// The server rejected the request, and said that it is overloaded.
    Overload,
    Other,
}

/// The pauses of one operation.
#[derive(Debug)]
pub(super) struct Backoff {
    /// The next pause of the exponential backoff.
    exponential: Duration,
    /// The time of the first [`Failure::Outage`].
    outage_began: Option<Instant>,
}

impl Default for Backoff {
    fn default() -> Self {
        Backoff {
            exponential: MIN_PAUSE,
            outage_began: None,
        }
    }
}

impl Backoff {
    pub(super) fn next_pause(&mut self, failure: Failure, now: Instant) -> Duration {
        let exponential = self.exponential;
        self.exponential = (exponential * 2).min(MAX_PAUSE);
        if failure == Failure::Outage {
            self.outage_began.get_or_insert(now);
        }
        match self.outage_began {
            Some(outage_began) if failure != Failure::Overload => {
                ((now - outage_began) / OUTAGE_DIVISOR).clamp(MIN_PAUSE, MAX_PAUSE)
            }
            _ => exponential,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Failure::{Other, Outage, Overload};
    use super::*;

    /// Returns the pauses after failures at these times, both in milliseconds.
    fn pauses_ms(failures: &[(u64, Failure)]) -> Vec<u128> {
        let start = Instant::now();
        let mut backoff = Backoff::default();
        let pause_ms = |&(ms, failure): &(u64, Failure)| {
            let now = start + Duration::from_millis(ms);
            backoff.next_pause(failure, now).as_millis()
        };
        failures.iter().map(pause_ms).collect()
    }

    #[test]
    fn the_pause_doubles_without_an_outage() {
        for failure in [Overload, Other] {
            assert_eq!(pauses_ms(&[(0, failure); 7]), [2, 4, 8, 16, 32, 64, 64]);
        }
    }

    #[test]
    fn in_an_outage_the_pause_is_a_fraction_of_its_length() {
        let failures = [
            (100, Outage),
            (110, Other),
            (260, Outage),
            (420, Other),
            (5_000, Other),
        ];
        assert_eq!(pauses_ms(&failures), [2, 2, 5, 10, 64]);
    }

    #[test]
    fn an_overload_gets_the_exponential_backoff_in_an_outage_too() {
        let mut failures = vec![(0, Outage)];
        failures.extend([(10, Overload); 6]);
        assert_eq!(pauses_ms(&failures), [2, 4, 8, 16, 32, 64, 64]);
    }
}
