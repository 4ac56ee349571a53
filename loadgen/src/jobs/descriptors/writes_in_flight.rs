//! Bounds how many of a load's clients wait for a write at once, by Little's law. Only these need a
//! connection from a follower to the leader.

use std::time::Duration;

use telegraft_cluster::http::Consistency;
use telegraft_formats::suite::RunSettings;
use telegraft_formats::workload::{Arrival, Kind, Spacing, Workload, weight_of};

/// A generous time for a write, besides the emulated delays.
const WRITE_MARGIN: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug)]
pub(super) enum WritesInFlight {
    /// At most this fraction of the clients.
    Fraction(f64),
    /// At most this many, however many clients there are.
    AtMost(f64),
}

impl WritesInFlight {
    pub(super) const ALL: WritesInFlight = WritesInFlight::Fraction(1.0);

    pub(super) fn of(settings: &RunSettings) -> WritesInFlight {
        let workload = &settings.workload;
        // An outage holds up every client, and the delays between sites are not bounded here.
        if !workload.faults.is_empty() || settings.places().is_some() {
            return WritesInFlight::ALL;
        }
        let conditions = settings.conditions.cluster;
        let rtt = conditions.network.round_trip;
        let delays = (rtt + conditions.network.jitter) * 3 + conditions.sync_time * 2;
        let writes = write_fraction(workload);
        let writing_s = writes * (delays + WRITE_MARGIN).as_secs_f64();
        match &workload.arrival {
            Arrival::Closed { think, .. } => {
                let shortest_read = match workload.consistency {
                    Consistency::Linearizable => rtt,
                    _ => Duration::ZERO,
                };
                let other_s =
                    (1.0 - writes) * shortest_read.as_secs_f64() + think.mean().as_secs_f64();
                WritesInFlight::Fraction(writing_s / (writing_s + other_s))
            }
            Arrival::Open { spacing, .. } if *spacing != Spacing::Bursts => {
                WritesInFlight::AtMost(workload.arrival.peak().unwrap_or(0.0) * writing_s)
            }
            _ => WritesInFlight::ALL,
        }
    }

    pub(super) fn among(self, clients: usize) -> usize {
        let writes = match self {
            WritesInFlight::Fraction(fraction) => clients as f64 * fraction,
            WritesInFlight::AtMost(writes) => writes,
        };
        clients.min(writes.ceil() as usize)
    }
}

/// Returns the fraction of the operations that are writes, or 1 if no weights say it.
fn write_fraction(workload: &Workload) -> f64 {
    let weight = |kind: Kind| f64::from(weight_of(&workload.operations, kind).unwrap_or(0));
    let kinds = Kind::ALL.into_iter();
    let writes: f64 = kinds
        .clone()
        .filter(|kind| kind.is_write())
        .map(weight)
        .sum();
    if writes > 0.0 && workload.operations.sequence.is_empty() {
        writes / kinds.map(weight).sum::<f64>()
    } else {
        1.0
    }
}
