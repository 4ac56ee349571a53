//! The CPU time, memory and Raft messages of a run's replicas.

use super::cluster::{Rate, ReplicaTotals, Usage};
use super::run::{Run, hits_leader};
use crate::number::mean;

/// The replicas whose resources a value covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum Replicas {
    /// The sum over the cluster.
    All,
    /// The mean per replica, over the seconds in which it led.
    Leader,
    /// The mean per replica, over the seconds in which it followed.
    Follower,
}

impl Run {
    pub(crate) fn cpu_cores(&self, replicas: Replicas) -> Option<f64> {
        if replicas == Replicas::All {
            // A system that is not scraped has only the total in `runs.csv`, where 0 means unknown.
            let recorded = self.config().cluster_cpu_cores;
            let total = if recorded > 0.0 { Some(recorded) } else { None };
            // The samples miss the second in which a replica was killed.
            if self.has_faults() && total.is_some() {
                return total;
            }
            return self
                .cluster_rate(|replica| replica.in_any_role.cpu_cores)
                .or(total);
        }
        let rates = self.usages(replicas).filter_map(|usage| usage.cpu_cores);
        let pooled = rates.reduce(|one, other| Rate {
            sum: one.sum + other.sum,
            seconds: one.seconds + other.seconds,
        });
        pooled.map(Rate::per_s)
    }

    /// Returns the leader's CPU time in the whole run. It is unknown if a fault hit the leader or
    /// left seconds without one, because the samples then cover only a part of the operations.
    pub(crate) fn leader_cpu_s(&self) -> Option<f64> {
        let cluster = self.cluster.as_ref()?;
        let cores = cluster.leader_cores?;
        let has_gaps = self.has_faults() && cores.seconds < cluster.sampled_seconds;
        if has_gaps || self.events.iter().any(hits_leader) {
            return None;
        }
        Some(cores.per_s() * self.config().duration_s)
    }

    pub(crate) fn peak_bytes(&self, replicas: Replicas) -> Option<f64> {
        let peaks = self.usages(replicas).filter_map(|usage| usage.peak_bytes);
        let peaks: Vec<f64> = peaks.map(|bytes| bytes as f64).collect();
        match replicas {
            Replicas::All if self.is_whole_cluster(peaks.len()) => Some(peaks.iter().sum()),
            Replicas::All => None,
            Replicas::Leader | Replicas::Follower => mean(&peaks),
        }
    }

    pub(crate) fn raft_messages_per_s(&self) -> Option<f64> {
        self.cluster_rate(|replica| replica.raft_messages)
    }

    fn replica_totals(&self) -> impl Iterator<Item = &ReplicaTotals> {
        self.cluster
            .iter()
            .flat_map(|cluster| cluster.replicas.values())
    }

    fn usages(&self, replicas: Replicas) -> impl Iterator<Item = Usage> {
        self.replica_totals().map(move |replica| match replicas {
            Replicas::All => replica.in_any_role,
            Replicas::Leader => replica.as_leader,
            Replicas::Follower => replica.as_follower,
        })
    }

    /// Whether a value is known for every replica. A sum over fewer would be too low.
    fn is_whole_cluster(&self, known_replicas: usize) -> bool {
        known_replicas >= self.config().replicas.max(1)
    }

    /// Adds up a rate over all replicas.
    fn cluster_rate(&self, counter: fn(&ReplicaTotals) -> Option<Rate>) -> Option<f64> {
        let rates: Vec<Rate> = self.replica_totals().filter_map(counter).collect();
        if !self.is_whole_cluster(rates.len()) {
            return None;
        }
        if !self.has_faults() {
            return Some(rates.into_iter().map(Rate::per_s).sum());
        }
        // With faults, a missing second is one in which the replica was down and did nothing.
        let seconds = self.cluster.as_ref()?.sampled_seconds;
        Some(rates.iter().map(|rate| rate.sum).sum::<f64>() / seconds as f64)
    }
}
