//! The note on an open loop whose backlog drained through few connections after an outage.

use telegraft_formats::results::{ArrivalModel, Measurement, RunRow, SERVICE_SUFFIX};
use telegraft_formats::workload::counted;

use crate::groups::group::Group;
use crate::input::run::{Run, known_us};
use crate::number::{sig3, spread};
use crate::report::context::Context;
use crate::report::wording::caveats::workload_and_load;

/// A drain gets a note if it takes more than this fraction of its outage.
const MAX_DRAIN_SHARE: f64 = 0.1;
/// The 10th percentile, in thousandths.
const P10: u64 = 100;

/// How the operations that waited for a connection after an outage were served.
struct Drain {
    connections: f64,
    /// An estimate of the time until no operation waited.
    ms: f64,
    outage_ms: f64,
}

impl Drain {
    /// Returns `None` without an outage that ended, and if the connections were too few even for
    /// the ordinary load. Warnings cover these cases.
    fn estimate(run: &Run) -> Option<Drain> {
        let outage = run.outage().filter(|outage| !outage.is_unended)?;
        let connections = run.line().measures.value(Measurement::ConnectionsUsed)?;
        let mut offered_per_ms = 0.0;
        // By Little's law, the rate times the service time is the number of busy connections.
        let mut busy = 0.0;
        for row in run.operations().filter(|row| row.ok > 0) {
            let per_ms = row.scheduled() / (row.duration_s * 1e3);
            offered_per_ms += per_ms;
            busy += per_ms * unqueued_service_us(run, row)? as f64 / 1e3;
        }
        let waiting = offered_per_ms * outage.ms - connections;
        if waiting <= 0.0 || busy >= connections {
            return None;
        }
        let mean_service_ms = busy / offered_per_ms;
        let ms = waiting * mean_service_ms / (connections - busy);
        if !has_constant_rate(run) && !has_waited(run, ms) {
            // The rate during the outage may have been far below the mean.
            return None;
        }
        Some(Drain {
            connections,
            ms,
            outage_ms: outage.ms,
        })
    }

    fn is_slow(&self) -> bool {
        self.ms > MAX_DRAIN_SHARE * self.outage_ms
    }

    /// Returns the medians of the slow drains, if most trials had one.
    fn typical_if_slow(group: &Group<'_>) -> Option<Drain> {
        let mut drains = group.per_trial(Drain::estimate);
        drains.retain(Drain::is_slow);
        if drains.len() * 2 <= group.included_runs.len() {
            return None;
        }
        let median = |value: fn(&Drain) -> f64| Some(spread(drains.iter().map(value))?.median);
        Some(Drain {
            connections: median(|drain| drain.connections)?,
            ms: median(|drain| drain.ms)?,
            outage_ms: median(|drain| drain.outage_ms)?,
        })
    }
}

fn has_constant_rate(run: &Run) -> bool {
    let row = run.config();
    row.arrival != ArrivalModel::Trace && row.target_rate_per_s.is_some()
}

/// Whether the measured p99 of the wait for a connection is at least `ms`.
fn has_waited(run: &Run, ms: f64) -> bool {
    let mut waits_us = run.operations().filter_map(|row| row.queue_p99_us);
    waits_us.any(|us| us as f64 / 1e3 >= ms)
}

/// Returns the service time without queues in the cluster, which more connections would not shorten.
/// A slow cluster can have them for most of a run, so the median only stands in for a missing histogram.
fn unqueued_service_us(run: &Run, row: &RunRow) -> Option<u64> {
    known_us(match run.latencies_of(&row.op, SERVICE_SUFFIX) {
        Some(latencies) => latencies.at(P10, 0),
        None => row.service_p50_us,
    })
}

/// Describes the longest of the slow drains.
pub(super) fn note(context: &Context<'_>) -> Option<String> {
    // In an overloaded cluster, more connections would only lengthen the queues.
    let groups = context.select(|group| group.is_open() && !group.is_overloaded());
    let slow: Vec<_> = groups
        .into_iter()
        .filter_map(|group| Some((group, Drain::typical_if_slow(group)?)))
        .collect();
    let (group, drain) = slow.iter().max_by(|(_, a), (_, b)| a.ms.total_cmp(&b.ms))?;
    let mut text = format!(
        "After the outage, the backlog drained through {}, in an estimated {} ms or more. \
         Latencies include this wait, and a higher --clients may shorten it.",
        counted(drain.connections.round() as usize, "connection"),
        sig3(drain.ms),
    );
    let name = workload_and_load(context, group);
    if slow.len() > 1 {
        let affected = slow.len();
        text += &format!(" Of {affected} affected configurations, this is the slowest: {name}.");
    } else if context.groups.len() > 1 {
        text += &format!(" The affected configuration is {name}.");
    }
    Some(text)
}
