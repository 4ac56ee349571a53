//! The replicas during a run, from `cluster.csv`.

use std::collections::BTreeMap;

use telegraft_formats::results::{ClusterRow, ReplicaRole, RunRow};

use crate::input::counter::{Counter, Interval};

/// Scrapes that miss at most this many seconds still cover their run, because timers are not exact.
const COVERAGE_TOLERANCE_S: f64 = 1e-3;

/// Sums over all seconds of a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Cluster {
    /// The replicas by id.
    pub(crate) replicas: BTreeMap<u64, ReplicaTotals>,
    /// How often the leader or its term changed between two seconds with a known leader.
    pub(crate) leader_changes: u64,
    /// The measured time of the generator that scraped the replicas.
    duration_s: f64,
    /// The measured time until the last scrape. Earlier versions took none after a part of a second.
    pub(in crate::input) scraped_s: f64,
    /// The CPU time of the leader of each second.
    pub(crate) leader_cpu_s: Counter,
    /// The highest sum of the replicas' memory in one scrape.
    pub(in crate::input) peak_bytes: Option<u64>,
    /// The number of replicas that reported their memory in the last scrape.
    pub(in crate::input) replicas_in_last_scrape: usize,
    /// The metrics of the leader's consensus actor.
    pub(crate) actor: ActorMetrics,
    /// The lag of all replicas but the leader, under load.
    pub(in crate::input) lag_samples: Vec<LagSample>,
}

impl Cluster {
    /// Whether this much time is the whole measured time.
    pub(in crate::input) fn covers_run(&self, seconds: f64) -> bool {
        seconds + COVERAGE_TOLERANCE_S >= self.duration_s
    }
}

/// How far one replica was behind the leader at one time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LagSample {
    pub(crate) second: u64,
    pub(crate) replica: u64,
    /// The entries by which its log was shorter.
    pub(crate) lag_entries: u64,
    /// The committed entries that it had not applied; none without a leader.
    pub(crate) stale_entries: Option<u64>,
    /// How long it has lacked such an entry; none if the samples are too far apart to show it.
    pub(crate) stale_ms: Option<u64>,
}

/// The metrics of the consensus actor, over the leader's seconds. Older results have none of these
/// values.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ActorMetrics {
    /// The highest p99 of the mailbox's depth in any second.
    pub(crate) depth: Option<f64>,
    /// The mean batch of each second.
    batches: Vec<Batch>,
    pub(crate) refusals: Counter,
    pub(crate) fsyncs: Counter,
    /// The highest p99 of the heartbeats' delay in any second.
    pub(crate) heartbeat_ms: Option<f64>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct Batch {
    mean: f64,
    /// Earlier versions did not record them.
    wake_ups: Option<f64>,
}

impl ActorMetrics {
    fn add(&mut self, leader: &Scrape) {
        let Scrape { row, interval, .. } = leader;
        self.depth = max_known(self.depth, row.mailbox_depth_p99.map(|depth| depth as f64));
        if let Some(mean) = row.batch_mean {
            let wake_ups = row.wake_ups_per_s.map(|rate| rate * interval.elapsed_s);
            self.batches.push(Batch { mean, wake_ups });
        }
        self.refusals.add(*interval, row.refusals_per_s);
        self.fsyncs.add(*interval, row.fdatasyncs_per_s);
        let heartbeat_ms = row.heartbeat_p99_us.map(|us| us as f64 / 1e3);
        self.heartbeat_ms = max_known(self.heartbeat_ms, heartbeat_ms);
    }

    /// Returns the mean number of messages that the actor took at a wake-up. The means of several
    /// seconds can be combined only with their numbers of wake-ups.
    pub(crate) fn mean_batch(&self) -> Option<f64> {
        if let [only] = self.batches[..] {
            return Some(only.mean);
        }
        let mut messages = 0.0;
        let mut wake_ups = 0.0;
        for batch in &self.batches {
            messages += batch.mean * batch.wake_ups?;
            wake_ups += batch.wake_ups?;
        }
        (wake_ups > 0.0).then(|| messages / wake_ups)
    }
}

fn max_known(one: Option<f64>, other: Option<f64>) -> Option<f64> {
    one.into_iter().chain(other).reduce(f64::max)
}

/// Sums over all seconds of one replica.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ReplicaTotals {
    /// The number of seconds in which the replica answered.
    pub(crate) seconds: u64,
    /// The number of seconds in which the replica was the leader.
    pub(crate) leader_seconds: u64,
    /// The measured time until its last response. Its rows of `stages.csv` cover that time.
    pub(crate) scraped_s: f64,
    /// Bytes written to its log.
    pub(crate) log_bytes: Counter,
    /// fdatasyncs of its log.
    pub(crate) fdatasyncs: Counter,
    /// Raft messages that it sent.
    pub(crate) raft_messages: Counter,
    pub(crate) in_any_role: Usage,
    pub(crate) as_leader: Usage,
    pub(crate) as_follower: Usage,
}

/// The CPU and the memory of one replica over some seconds.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Usage {
    pub(crate) cpu_s: Counter,
    pub(crate) peak_bytes: Option<u64>,
}

impl Usage {
    fn add(&mut self, scrape: &Scrape) {
        self.cpu_s.add(scrape.interval, scrape.row.cpu_cores);
        self.peak_bytes = self.peak_bytes.max(scrape.row.anon_bytes);
    }
}

/// The state of one replica in one second of a run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct ReplicaSecond {
    pub(crate) second: u32,
    /// The replica's role; none for a role of a later version.
    pub(crate) role: Option<ReplicaRole>,
    pub(crate) term: Option<u64>,
    pub(crate) commit_index: Option<u64>,
    pub(crate) applied_index: Option<u64>,
    /// Entries that were missing from its log.
    pub(crate) lag_entries: Option<u64>,
}

impl ReplicaSecond {
    /// Whether the replica considered itself the leader.
    pub(crate) fn leads(&self) -> bool {
        self.role == Some(ReplicaRole::Leader)
    }
}

/// One row of `cluster.csv`.
#[derive(Debug)]
struct Scrape {
    line: u64,
    row: ClusterRow,
    interval: Interval,
    /// Whether the indexes were read while the load ran.
    is_under_load: bool,
}

impl Scrape {
    fn state(&self) -> ReplicaSecond {
        ReplicaSecond {
            second: self.row.second,
            role: self.row.role.known(),
            term: self.row.term,
            commit_index: self.row.commit_index,
            applied_index: self.row.applied_index,
            lag_entries: self.row.lag_entries,
        }
    }

    /// Returns `None` for the leader, and for a replica that did not respond under load.
    fn lag_behind(&self, leader: Option<&ClusterRow>) -> Option<LagSample> {
        if !self.is_under_load || leader.is_some_and(|leader| leader.replica == self.row.replica) {
            return None;
        }
        let last_index = self.row.last_index?;
        // The end of the leader's log when this replica responded. The leader's own response may
        // have come later. Earlier versions recorded the lag behind any response, however late.
        let mut log_end = last_index.saturating_add(self.row.lag_entries?);
        if let Some(leaders_last) = leader.and_then(|leader| leader.last_index) {
            log_end = log_end.min(leaders_last);
        }
        let committed = leader.and_then(|leader| leader.commit_index);
        let stale_entries = committed
            .zip(self.row.applied_index)
            .map(|(committed, applied)| committed.min(log_end).saturating_sub(applied));
        Some(LagSample {
            second: self.row.second.into(),
            replica: self.row.replica,
            lag_entries: log_end.saturating_sub(last_index),
            stale_entries,
            stale_ms: None,
        })
    }
}

/// The rows of one run, in any order.
#[derive(Debug, Default)]
pub(crate) struct RunRows {
    rows: Vec<Scrape>,
}

/// A duplicate: a second row for the same replica and second.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Duplicate {
    pub(crate) line: u64,
    pub(crate) second: u32,
    pub(crate) replica: u64,
}

impl RunRows {
    pub(crate) fn add(&mut self, line: u64, row: ClusterRow, run: &RunRow) {
        let remaining_s = run.duration_s - f64::from(row.second);
        let length_s = remaining_s.clamp(0.0, 1.0);
        let is_last = remaining_s <= 1.0 + COVERAGE_TOLERANCE_S;
        self.rows.push(Scrape {
            line,
            interval: Interval {
                second: row.second,
                length_s,
                elapsed_s: row.elapsed_s.unwrap_or(length_s),
            },
            // The versions without `elapsed_s` read the last row's lag as the load stopped.
            is_under_load: !is_last || row.elapsed_s.is_some(),
            row,
        });
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Takes the rows and sums them up. If a replica has several rows for one second, only the
    /// first is used.
    pub(crate) fn finish(&mut self, run: &RunRow) -> ClusterSummary {
        let mut rows = std::mem::take(&mut self.rows);
        // The sort is stable, so the first of several rows stays first.
        let key = |scrape: &Scrape| (scrape.row.second, scrape.row.replica);
        rows.sort_by_key(key);
        let mut duplicates = Vec::new();
        rows.dedup_by(|later, first| {
            let is_duplicate = key(later) == key(first);
            if is_duplicate {
                duplicates.push(Duplicate {
                    line: later.line,
                    second: later.row.second,
                    replica: later.row.replica,
                });
            }
            is_duplicate
        });
        let mut cluster = Cluster {
            duration_s: run.duration_s,
            ..Cluster::default()
        };
        let mut seconds: BTreeMap<u64, Vec<ReplicaSecond>> = BTreeMap::new();
        let mut last_leader = None;
        for second in rows.chunk_by(|one, other| one.row.second == other.row.second) {
            cluster.scraped_s = second[0].interval.end_s();
            let memory = second.iter().filter_map(|scrape| scrape.row.anon_bytes);
            cluster.replicas_in_last_scrape = memory.clone().count();
            cluster.peak_bytes = cluster.peak_bytes.max(memory.reduce(u64::saturating_add));
            // A partitioned leader may not know its successor, which has a higher term.
            let leader = second.iter().filter(|scrape| scrape.state().leads());
            let leader = leader.max_by_key(|scrape| scrape.row.term);
            if let Some(leader) = leader {
                let leader_and_term = (leader.row.replica, leader.row.term);
                if last_leader.is_some_and(|last| last != leader_and_term) {
                    cluster.leader_changes += 1;
                }
                last_leader = Some(leader_and_term);
                cluster.actor.add(leader);
                cluster
                    .leader_cpu_s
                    .add(leader.interval, leader.row.cpu_cores);
            }
            for scrape in second {
                let replica = scrape.row.replica;
                cluster.replicas.entry(replica).or_default().add(scrape);
                seconds.entry(replica).or_default().push(scrape.state());
            }
            // `load` may scrape only followers, which then have nothing to be compared with.
            if leader.is_some() || second.len() >= run.replicas {
                let leader = leader.map(|leader| &leader.row);
                let samples = second.iter().filter_map(|scrape| scrape.lag_behind(leader));
                cluster.lag_samples.extend(samples);
            }
        }
        ClusterSummary {
            cluster,
            seconds,
            duplicates,
        }
    }
}

/// The totals of a run's rows.
#[derive(Debug)]
pub(crate) struct ClusterSummary {
    pub(crate) cluster: Cluster,
    /// The seconds of each replica, in the order of time.
    pub(crate) seconds: BTreeMap<u64, Vec<ReplicaSecond>>,
    /// The duplicate rows, which were left out.
    pub(crate) duplicates: Vec<Duplicate>,
}

impl ReplicaTotals {
    fn add(&mut self, scrape: &Scrape) {
        let Scrape { row, interval, .. } = scrape;
        if row.role != ReplicaRole::Unreachable {
            self.seconds += 1;
            self.scraped_s = interval.end_s();
        }
        self.leader_seconds += u64::from(row.role == ReplicaRole::Leader);
        self.log_bytes.add(*interval, row.log_bytes_per_s);
        self.fdatasyncs.add(*interval, row.fdatasyncs_per_s);
        self.raft_messages.add(*interval, row.raft_messages_per_s);
        self.in_any_role.add(scrape);
        match row.role.known() {
            Some(ReplicaRole::Leader) => self.as_leader.add(scrape),
            Some(ReplicaRole::Follower) => self.as_follower.add(scrape),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    fn row(
        second: u32,
        replica: u64,
        role: &str,
        term: u64,
        [commit, applied]: [u64; 2],
    ) -> ClusterRow {
        ClusterRow {
            second,
            replica,
            role: role.into(),
            term: Some(term),
            commit_index: Some(commit),
            applied_index: Some(applied),
            last_index: Some(commit),
            lag_entries: (commit > 0).then(|| 100 * u64::from(second + 1) - commit),
            cpu_cores: Some(0.5),
            anon_bytes: Some(1_000 + u64::from(second)),
            log_bytes_per_s: Some(10.0),
            ..ClusterRow::default()
        }
    }

    #[test]
    fn a_follower_that_is_scraped_alone_has_no_lag() {
        let mut rows = RunRows::default();
        let run = RunRow {
            duration_s: 5.0,
            replicas: 3,
            ..RunRow::default()
        };
        let follower = row(0, 2, "follower", 4, [100, 100]);
        rows.add(2, follower, &run);
        assert_eq!(rows.finish(&run).cluster.lag_samples, []);
    }

    /// Replica 1 leads for two seconds and then hangs. Replica 2 leads from the third second on,
    /// while replica 1 still considers itself the leader.
    #[test]
    fn the_leader_of_a_second_is_that_of_the_latest_term() {
        let mut rows = RunRows::default();
        let run = RunRow {
            duration_s: 5.0,
            ..RunRow::default()
        };
        let given = [
            row(0, 1, "leader", 4, [100, 100]),
            row(0, 2, "follower", 4, [90, 80]),
            row(1, 2, "follower", 4, [190, 150]),
            row(1, 1, "leader", 4, [200, 199]),
            row(2, 1, "leader", 4, [200, 200]),
            row(2, 2, "leader", 5, [300, 300]),
            row(2, 3, "follower", 5, [280, 260]),
            row(3, 1, "unreachable", 4, [0, 0]),
            row(3, 2, "leader", 5, [400, 400]),
            row(1, 1, "follower", 9, [0, 0]),
        ];
        for (line, row) in (2..).zip(given) {
            // A replica's first second has no rates.
            let has_rates = row.second > 0 && row.role != ReplicaRole::Unreachable;
            let log_bytes_per_s = if has_rates { Some(10.0) } else { None };
            let row = ClusterRow {
                log_bytes_per_s,
                ..row
            };
            rows.add(line, row, &run);
        }
        let finished = rows.finish(&run);
        assert!(rows.is_empty());
        assert_eq!(
            finished.duplicates,
            [Duplicate {
                line: 11,
                second: 1,
                replica: 1
            }]
        );
        assert_eq!(finished.cluster.leader_changes, 1);
        let replica_1 = &finished.cluster.replicas[&1];
        assert_eq!((replica_1.seconds, replica_1.leader_seconds), (3, 3));
        assert_eq!(replica_1.log_bytes.seconds.first(), Some(&(1..3)));
        assert_eq!(replica_1.log_bytes.per_s(), Some(10.0));
        assert_eq!(replica_1.fdatasyncs.per_s(), None);
        let replica_2 = &finished.cluster.replicas[&2];
        assert_eq!((replica_2.seconds, replica_2.leader_seconds), (4, 2));
        let samples = finished.cluster.lag_samples.iter();
        let samples: Vec<_> = samples
            .map(|sample| (sample.replica, sample.lag_entries, sample.stale_entries))
            .collect();
        assert_eq!(
            samples,
            [
                (2, 10, Some(20)),
                (2, 10, Some(50)),
                (1, 100, Some(100)),
                (3, 20, Some(40))
            ]
        );
        assert_eq!(finished.seconds[&2].len(), 4);
    }
}
