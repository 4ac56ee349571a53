//! Relates a remote generator's monotonic clock to the first one's. No wall clock takes part.

use std::time::Duration;

use tokio::time::Instant;

use super::RemoteGenerator;
use super::orders::Order;
use crate::hosts::HostError;

/// The number of readings. The one with the shortest round trip is used.
const PINGS: usize = 5;
/// Allows for a machine that stalls while the order to start is in transit.
const STALL_MARGIN: Duration = Duration::from_millis(200);

/// A reading of a remote generator's clock.
#[derive(Clone, Copy, Debug)]
pub(in crate::jobs::run) struct Clock {
    requested_at: Instant,
    round_trip: Duration,
    reading: Duration,
}

impl Clock {
    pub(super) async fn read(generator: &RemoteGenerator) -> Result<Clock, HostError> {
        let mut readings = Vec::new();
        for _ in 0..PINGS {
            let requested_at = Instant::now();
            let reading = generator.ask(Order::ReadClock).await?;
            readings.push(Clock {
                requested_at,
                round_trip: requested_at.elapsed(),
                reading,
            });
        }
        let best = readings.into_iter().min_by_key(|clock| clock.round_trip);
        Ok(best.expect("there are pings"))
    }

    /// The clock was read at some time within the round trip, so its middle is off by at most this.
    pub(super) fn uncertainty(&self) -> Duration {
        self.round_trip / 2
    }

    /// Returns what the clock will show at a later `moment`.
    pub(super) fn at(&self, moment: Instant) -> Duration {
        self.reading + (moment - (self.requested_at + self.uncertainty()))
    }

    /// Returns how long before the start the order to start must be sent.
    pub(in crate::jobs::run) fn lead_time(&self) -> Duration {
        self.round_trip * 2 + STALL_MARGIN
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reading_belongs_to_the_middle_of_its_round_trip() {
        let ms = Duration::from_millis;
        let clock = Clock {
            requested_at: Instant::now(),
            round_trip: ms(100),
            reading: ms(7_000),
        };
        assert_eq!(clock.at(clock.requested_at + ms(1_050)), ms(8_000));
        assert_eq!(clock.uncertainty(), ms(50));
    }
}
