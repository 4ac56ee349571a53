//! The CPU time, memory, log writes and Raft messages of a run's replicas.
//!
//! A cost takes its amount and its operations from the same seconds.

use telegraft_formats::results::{ArrivalModel, EventKind, Measurement};
use telegraft_formats::settings::Setting;

use crate::input::cluster::{ReplicaTotals, Usage};
use crate::input::counter::Counter;
use crate::input::op::{ALL, Op};
use crate::input::run::{Run, hits_leader};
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

/// An amount of a resource, with the time in which it was used and the operations of that time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Cost {
    pub(crate) amount: f64,
    pub(crate) seconds: f64,
    /// The successful operations; none if they are not known for that time.
    pub(crate) operations: Option<f64>,
}

impl Cost {
    pub(crate) fn per_s(self) -> f64 {
        self.amount / self.seconds
    }

    /// Returns `None` unless some operation is known to have succeeded.
    pub(crate) fn per_operation(self) -> Option<f64> {
        let operations = self.operations.filter(|operations| *operations > 0.0)?;
        Some(self.amount / operations)
    }

    /// Combines the costs of two replicas into their weighted mean.
    fn pooled(self, other: Cost) -> Cost {
        let operations = self.operations.zip(other.operations);
        Cost {
            amount: self.amount + other.amount,
            seconds: self.seconds + other.seconds,
            operations: operations.map(|(one, other)| one + other),
        }
    }
}

impl Run {
    /// Returns the CPU time of replicas, in seconds.
    pub(crate) fn cpu_time(&self, replicas: Replicas) -> Option<Cost> {
        if replicas != Replicas::All {
            let usages = self.usages(replicas);
            let costs = usages.filter_map(|usage| self.cost(&usage.cpu_s, ALL));
            return costs.reduce(Cost::pooled);
        }
        // For a cluster that was running already, `runs.csv` has only what the scrapes saw.
        if self.is_external() && self.cluster.is_some() {
            return self.cost_of_cluster(|replica| &replica.in_any_role.cpu_s);
        }
        // In `runs.csv`, 0 means unknown.
        let cores = self.config().cluster_cpu_cores;
        (cores > 0.0).then(|| self.cost_at_rate(cores))
    }

    /// Returns the CPU time of the leader of each second. It is unknown if a fault hit the leader,
    /// because the scrapes miss the end of its term.
    pub(crate) fn leader_cpu_time(&self) -> Option<Cost> {
        if self.events.iter().any(hits_leader) {
            return None;
        }
        self.cost(&self.cluster.as_ref()?.leader_cpu_s, ALL)
    }

    pub(crate) fn generator_cpu_time(&self) -> Cost {
        self.cost_at_rate(self.config().generator_cpu_cores)
    }

    /// Whether CPU times may be counted in ticks of 10 ms, as earlier versions did. A baseline may be
    /// such a version.
    pub(crate) fn has_cpu_ticks(&self) -> bool {
        self.is_from_before_0_1_2() || self.baseline_version().is_some()
    }

    /// Removes the machines' utilization if it is only the generator's. Earlier versions
    /// did not measure the hosts in a closed loop with a count of operations.
    pub(in crate::input) fn forget_unmeasured_hosts(&mut self) {
        let config = self.config();
        let has_count = Setting::Operations.differs_from_default(config);
        let was_unmeasured = self.is_from_before_0_1_2()
            && config.hosts.is_some()
            && config.arrival == ArrivalModel::Closed
            && has_count;
        if was_unmeasured {
            for row in &mut self.rows {
                row.machine_busy = None;
                row.machine_stolen = None;
            }
        }
    }

    /// Whether version 0.1.1 or an earlier one made the run. These lack `acknowledged_bytes`.
    fn is_from_before_0_1_2(&self) -> bool {
        let measures = &self.config().measures;
        measures.value(Measurement::AcknowledgedBytes).is_none()
    }

    /// Returns the highest memory use that a scrape saw. It is unknown if the scrapes ended early,
    /// or if the cluster still held the messages of earlier runs.
    pub(crate) fn peak_bytes(&self, replicas: Replicas) -> Option<f64> {
        let cluster = self.cluster.as_ref()?;
        if !cluster.covers_run(cluster.scraped_s) || self.is_on_reused_cluster() {
            return None;
        }
        if replicas == Replicas::All {
            let has_all = cluster.replicas_in_last_scrape >= self.processes_at_end();
            return cluster
                .peak_bytes
                .filter(|_| has_all)
                .map(|bytes| bytes as f64);
        }
        let peaks = self.usages(replicas).filter_map(|usage| usage.peak_bytes);
        mean(&peaks.map(|bytes| bytes as f64).collect::<Vec<_>>())
    }

    pub(crate) fn is_on_reused_cluster(&self) -> bool {
        self.config().measures.value(Measurement::ClusterTurn) > Some(1.0)
    }

    /// Returns how many replicas had a process at the end of the measured time.
    fn processes_at_end(&self) -> usize {
        let mut processes = self.config().replicas;
        for row in &self.events {
            match row.event.known() {
                _ if row.at_s >= self.config().duration_s => break,
                Some(EventKind::Add | EventKind::Start) => processes = processes.saturating_add(1),
                Some(EventKind::Kill | EventKind::Restart) => {
                    processes = processes.saturating_sub(1)
                }
                _ => {}
            }
        }
        processes
    }

    pub(crate) fn raft_messages(&self) -> Option<Cost> {
        self.cost_of_cluster(|replica| &replica.raft_messages)
    }

    /// Returns the cost of `op` on one replica, as the mean over the replicas that no fault hit.
    pub(crate) fn cost_per_replica(
        &self,
        counter: fn(&ReplicaTotals) -> &Counter,
        op: &Op,
    ) -> Option<Cost> {
        let faults = self
            .events
            .iter()
            .filter(|row| row.event.is_fault() || row.event == EventKind::Add);
        let faulty: Vec<u64> = faults.map(|row| row.replica).collect();
        let replicas = self.cluster.as_ref()?.replicas.iter();
        let scraped = replicas.filter(|(id, replica)| replica.seconds > 0 && !faulty.contains(id));
        let mut healthy: Vec<&ReplicaTotals> = scraped.map(|(_, replica)| replica).collect();
        // A `replace` event names only the new replica. The killed one has fewer samples.
        if self
            .events
            .iter()
            .any(|row| row.event == EventKind::Replace)
        {
            let seconds = healthy.iter().map(|replica| replica.seconds).max()?;
            healthy.retain(|replica| replica.seconds == seconds);
        }
        let costs = healthy
            .iter()
            .map(|replica| self.cost(counter(replica), op));
        let costs: Vec<Cost> = costs.collect::<Option<_>>()?;
        costs.into_iter().reduce(Cost::pooled)
    }

    /// Adds up a counter over all replicas. The sum is unknown unless the counters of all replicas
    /// cover the same seconds: a killed replica takes its last counts with it.
    fn cost_of_cluster(&self, counter: fn(&ReplicaTotals) -> &Counter) -> Option<Cost> {
        let counters: Vec<&Counter> = self.replica_totals().map(counter).collect();
        let first = counters.first()?;
        if counters.len() < self.config().replicas
            || counters.iter().any(|other| other.seconds != first.seconds)
        {
            return None;
        }
        Some(Cost {
            amount: counters.iter().map(|counter| counter.growth).sum(),
            ..self.cost(first, ALL)?
        })
    }

    fn cost(&self, counter: &Counter, op: &Op) -> Option<Cost> {
        if !counter.is_known() {
            return None;
        }
        let operations = if self.cluster.as_ref()?.covers_run(counter.length_s) {
            self.ok_per_s_of(op).map(|rate| rate * counter.length_s)
        } else {
            self.successes.during(counter, op)
        };
        Some(Cost {
            amount: counter.growth,
            seconds: counter.length_s,
            operations,
        })
    }

    /// Returns the cost of a resource that was used at this mean rate in the whole run.
    fn cost_at_rate(&self, per_s: f64) -> Cost {
        let seconds = self.config().duration_s;
        Cost {
            amount: per_s * seconds,
            seconds,
            operations: Some(self.ok_per_s() * seconds),
        }
    }

    pub(crate) fn replica_totals(&self) -> impl Iterator<Item = &ReplicaTotals> {
        self.cluster
            .iter()
            .flat_map(|cluster| cluster.replicas.values())
    }

    pub(crate) fn usages(&self, replicas: Replicas) -> impl Iterator<Item = &Usage> {
        self.replica_totals().map(move |replica| match replicas {
            Replicas::All => &replica.in_any_role,
            Replicas::Leader => &replica.as_leader,
            Replicas::Follower => &replica.as_follower,
        })
    }
}
