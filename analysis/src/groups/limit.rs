//! Finds the bottleneck of a run. `results::cause` checks the generator and the machine; this
//! module adds the cluster's resources.

use std::collections::BTreeMap;

use telegraft_formats::results::cause::{Cause, SCARCE, is_load_unjudged, processors_used};
use telegraft_formats::results::{ReadConsistency, RunVerdict, SettingValue};
use telegraft_formats::settings::Setting;

use crate::groups::settings::CLOSED;
use crate::input::hosts;
use crate::input::op::{ALL, SEND};
use crate::input::run::Run;
use crate::input::system::is_null_system;

/// The network is the bottleneck if it takes at least this fraction of a send's response time.
const NETWORK_THRESHOLD: f64 = 0.5;
/// The disk is the bottleneck at this utilization. The threshold is high, because an fsync also
/// waits for a CPU: on a busy machine, a fast disk seems 50 % utilized.
const DISK_THRESHOLD: f64 = 0.8;

/// A resource that can limit a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum Resource {
    /// A thread of the load generator.
    Generator,
    /// The round trips that a send takes.
    Network,
    /// The disks of a majority, which sync the log.
    Disk,
    /// The machine's CPUs, including CPU steal.
    Processor,
    /// The CPU limit of each replica.
    #[strum(to_string = "share of a processor")]
    CpuLimit,
    /// The machine's CPUs, under high background load.
    #[strum(to_string = "other programs")]
    OtherPrograms,
}

/// What limited a run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Limit {
    /// The resource and its utilization, from 0 to 1.
    By(Resource, f64),
    /// Operations waited for the generator's connections.
    Connections,
    /// No resource was saturated, or the run served all of its offered load.
    Nothing,
    /// The run had simulated delays whose part in the latency is not measured, or it was an open
    /// loop that was not tested for overload.
    Undetermined,
}

/// Returns what limited a run. `None` if its files do not record the utilization, because an
/// earlier version wrote them or because the system has no metrics of its disk.
pub(crate) fn limit(run: &Run) -> Option<Limit> {
    let row = run.config();
    let cpu_used = processors_used(row)?;
    if is_load_unjudged(run.line()) {
        return Some(Limit::Undetermined);
    }
    let mut cpu_bottleneck = (Resource::Processor, cpu_used);
    let mut is_behind = false;
    for cause in run.causes() {
        match cause {
            Cause::Generator(utilization) => {
                return Some(Limit::By(Resource::Generator, utilization.min(1.0)));
            }
            Cause::Connections(..) if is_capped_by_disk(run) => is_behind = true,
            Cause::Connections(..) => return Some(Limit::Connections),
            Cause::OtherPrograms(utilization) => {
                cpu_bottleneck = (Resource::OtherPrograms, utilization)
            }
            Cause::Overload(_) | Cause::Backlog(..) => is_behind = true,
            _ => {}
        }
    }
    let served_all_load = run.total(|row| row.unfinished) == 0
        && (row.verdict == RunVerdict::Valid || run.total(|row| row.failed + row.unknown) == 0)
        && !(run.is_long() && run.is_unsteady());
    if row.arrival != CLOSED && served_all_load && !is_behind {
        return Some(Limit::Nothing);
    }
    let network = network_fraction(run);
    let disk = quorum_disk(run).map(|disk| disk.utilization);
    // A throttled replica seems to wait for its disk, so check the CPU limit first.
    let (resource, utilization) = if let Some(used) = cpu_limit_used(run)
        && used >= SCARCE
    {
        (Resource::CpuLimit, used)
    } else if network >= NETWORK_THRESHOLD {
        (Resource::Network, network)
    } else if let Some(disk) = disk
        && disk >= DISK_THRESHOLD
    {
        (Resource::Disk, disk)
    } else if has_unmeasured_delays(run) {
        // Busy CPUs prove nothing if the replicas may have waited for the network.
        return Some(Limit::Undetermined);
    } else if cpu_used >= SCARCE {
        cpu_bottleneck
    } else {
        let is_disk_use_known = is_null_system(row) || disk.is_some();
        return if is_disk_use_known {
            Some(Limit::Nothing)
        } else {
            None
        };
    };
    Some(Limit::By(resource, utilization.min(1.0)))
}

/// Whether the run had simulated delays that [`network_fraction`] does not count.
fn has_unmeasured_delays(run: &Run) -> bool {
    let row = run.config();
    may_wait_for_peers(run)
        || row.bandwidth_bytes_per_s.is_some()
        || row.places().is_some()
        || Setting::Loss.differs_from_default(row)
        || Setting::Jitter.differs_from_default(row)
}

/// Whether the disk was busy with full batches, so that more connections would only queue. Two
/// batches are in flight: one is synced while the next one fills.
pub(crate) fn is_capped_by_disk(run: &Run) -> bool {
    let row = run.config();
    let Some(SettingValue::Number(batch)) = Setting::Batch.of(row) else {
        return false;
    };
    2.0 * batch <= row.connections as f64
        && quorum_disk(run).is_some_and(|disk| disk.utilization >= DISK_THRESHOLD)
}

/// Returns the fraction of its CPU limit that the leader used, or the mean over the replicas of a
/// system without metrics.
fn cpu_limit_used(run: &Run) -> Option<f64> {
    let row = run.config();
    let leader = run
        .cluster
        .as_ref()
        .and_then(|cluster| cluster.leader_cpu_s.per_s());
    let mean = row.cluster_cpu_cores / row.replicas.max(1) as f64;
    let used_cores = match leader {
        Some(cores) => cores.max(mean),
        None => mean,
    };
    Some(used_cores / row.cpus()?)
}

/// Whether the CPUs were saturated in at least half of these runs.
pub(crate) fn has_saturated_cpus(runs: &[&Run]) -> bool {
    let is_busy = |run: &&&Run| processors_used(run.config()) >= Some(SCARCE);
    runs.iter().filter(is_busy).count() * 2 >= runs.len()
}

/// Returns the host whose `resource` limited a run; `None` if the run had no hosts, or the network
/// limited it.
pub(crate) fn limiting_host(run: &Run, resource: Resource) -> Option<&str> {
    let row = run.config();
    row.hosts.as_ref()?;
    match resource {
        Resource::Processor => {
            let generator = hosts::first_generator(!run.generators.is_empty());
            Some(row.busiest_host.as_deref().unwrap_or(generator))
        }
        Resource::Disk => {
            let replica = quorum_disk(run)?.replica;
            let nth = usize::try_from(replica.checked_sub(1)?).ok()?;
            hosts::names(row).get(nth).copied()
        }
        _ => None,
    }
}

struct DiskUse {
    replica: u64,
    /// The fraction of its scraped time that the replica spent in fsync.
    utilization: f64,
}

/// Returns the disk that completes a majority, counted from the busiest one.
fn quorum_disk(run: &Run) -> Option<DiskUse> {
    let row = run.config();
    let replicas = &run.cluster.as_ref()?.replicas;
    let mut utilization_by_replica: BTreeMap<u64, f64> = BTreeMap::new();
    for stage in run.stages.iter().filter(|stage| stage.stage == "log_sync") {
        let busy_us = stage.count as f64 * stage.mean_us.unwrap_or(0.0);
        let scraped_s = replicas.get(&stage.replica)?.scraped_s;
        *utilization_by_replica.entry(stage.replica).or_default() += busy_us / 1e6 / scraped_s;
    }
    let mut disks: Vec<DiskUse> = utilization_by_replica
        .into_iter()
        .map(|(replica, utilization)| DiskUse {
            replica,
            utilization,
        })
        .collect();
    disks.sort_by(|a, b| b.utilization.total_cmp(&a.utilization));
    disks.into_iter().nth(row.replicas / 2)
}

/// Returns the fraction of a send's response time that is spent in round trips, both simulated
/// ones and real ones between hosts. Without sends, it is that of all operations.
fn network_fraction(run: &Run) -> f64 {
    let Some(row) = run.row(SEND).or(run.row(ALL)) else {
        return 0.0;
    };
    let to_leader_us = run.write_path.map(|path| path.network_us - path.peer_us);
    let mut round_trips_us = row.client_rtt_us.unwrap_or(0) as f64 + to_leader_us.unwrap_or(0.0);
    if waits_for_peers(run) {
        round_trips_us += peer_rtt_us(run);
    }
    row.response_mean_us
        .map_or(0.0, |mean_us| round_trips_us / mean_us.max(1.0))
}

/// Returns the simulated RTT between the replicas, plus that between real hosts.
fn peer_rtt_us(run: &Run) -> f64 {
    let row = run.config();
    let simulated_us = if row.replicas > 1 {
        row.rtt_us.unwrap_or(0)
    } else {
        0
    };
    simulated_us as f64 + run.write_path.map_or(0.0, |path| path.peer_us)
}

/// Whether a round trip between the replicas, which only some of the reads may take, is long enough
/// to be the bottleneck.
fn may_wait_for_peers(run: &Run) -> bool {
    let mean_us = run.row(ALL).and_then(|row| row.response_mean_us);
    !waits_for_peers(run)
        && mean_us.is_some_and(|mean_us| peer_rtt_us(run) >= NETWORK_THRESHOLD * mean_us)
}

/// Whether the operations of [`network_fraction`] wait for a majority. Local reads and reads by a
/// lease do not.
fn waits_for_peers(run: &Run) -> bool {
    run.row(SEND).is_some() || run.config().consistency == ReadConsistency::Linearizable
}

#[cfg(test)]
mod tests {
    use telegraft_formats::results::{
        ArrivalModel, ClusterRow, GeneratorRow, LatencyUs, RunRow, StageRow,
    };

    use super::*;
    use crate::input::cluster::RunRows;

    fn run(generator_busy: f64, machine_busy: f64) -> Run {
        let mut run = Run::new(vec![
            RunRow {
                arrival: ArrivalModel::Closed.into(),
                verdict: RunVerdict::Valid.into(),
                duration_s: 10.0,
                replicas: 3,
                response_mean_us: Some(100.0),
                generator_busy: Some(generator_busy),
                machine_busy: Some(machine_busy),
                ..RunRow::default()
            }
            .into(),
        ]);
        scrape_first_second(&mut run, 0.1);
        run
    }

    /// Gives the run the scrapes of one second, in which each disk was busy for `fsync_s`.
    fn scrape_first_second(run: &mut Run, fsync_s: f64) {
        let mut rows = RunRows::default();
        run.stages.clear();
        for replica in 1..=3 {
            let row = ClusterRow {
                replica,
                ..ClusterRow::default()
            };
            rows.add(replica, row, run.config());
            run.stages.push(StageRow {
                schema_version: 1,
                run_id: String::new(),
                replica,
                stage: "log_sync".to_owned(),
                count: 100,
                mean_us: Some(fsync_s * 1e4),
                p50_us: None,
                p90_us: None,
                p99_us: None,
            });
        }
        run.cluster = Some(rows.finish(run.config()).cluster);
    }

    #[test]
    fn the_disk_is_judged_by_the_time_that_was_scraped() {
        let mut run = run(0.1, 0.4);
        run.rows[0].duration_s = 1.8;
        scrape_first_second(&mut run, 0.95);
        assert_eq!(limit(&run), Some(Limit::By(Resource::Disk, 0.95)));
    }

    #[test]
    fn only_linearizable_reads_are_limited_by_the_rtt_between_replicas() {
        let limit_of = |consistency: ReadConsistency| {
            let mut reads = run(0.1, 0.4);
            reads.rows[0].op = ALL.clone();
            reads.rows[0].rtt_us = Some(80);
            reads.rows[0].consistency = consistency.into();
            limit(&reads)
        };
        let network = Limit::By(Resource::Network, 0.8);
        assert_eq!(limit_of(ReadConsistency::Linearizable), Some(network));
        assert_eq!(limit_of(ReadConsistency::Local), Some(Limit::Undetermined));
    }

    #[test]
    fn local_reads_on_hosts_wait_for_the_network_to_their_replica() {
        let mut reads = run(0.1, 0.4);
        reads.rows[0].op = ALL.clone();
        reads.rows[0].consistency = ReadConsistency::Local.into();
        reads.write_path = Some(hosts::WritePath {
            network_us: 90.0,
            peer_us: 20.0,
            sync_us: 0.0,
        });
        assert_eq!(limit(&reads), Some(Limit::By(Resource::Network, 0.7)));
    }

    #[test]
    fn an_open_loop_that_fell_behind_after_a_fault_has_an_undetermined_bottleneck() {
        let mut open = run(0.1, 0.4);
        let row = &mut open.rows[0];
        row.arrival = ArrivalModel::Open.into();
        row.failover_ms = Some(20.0);
        row.ok = 1_000;
        row.ok_per_s = 100.0;
        assert_eq!(limit(&open), Some(Limit::Nothing));
        open.rows[0].ok_per_s = 59.0;
        assert_eq!(limit(&open), Some(Limit::Undetermined));
    }

    /// Tests with real processes cover the other resources.
    #[test]
    fn a_busy_generator_is_the_limit_even_if_all_cpus_are_busy() {
        let by = |resource, utilization| Some(Limit::By(resource, utilization));
        assert_eq!(limit(&run(0.96, 0.99)), by(Resource::Generator, 0.96));
        assert_eq!(limit(&run(0.6, 0.99)), by(Resource::Processor, 0.99));
        assert_eq!(limit(&run(0.1, 0.4)), Some(Limit::Nothing));
        let mut stolen = run(0.1, 0.4);
        stolen.rows[0].machine_stolen = Some(0.5);
        assert_eq!(limit(&stolen), by(Resource::Processor, 0.9));
    }

    #[test]
    fn a_bandwidth_limit_leaves_the_bottleneck_undetermined() {
        for machine_busy in [0.4, 0.99] {
            let mut limited = run(0.1, machine_busy);
            limited.rows[0].bandwidth_bytes_per_s = Some(1_000_000);
            assert_eq!(limit(&limited), Some(Limit::Undetermined));
        }
    }

    #[test]
    fn without_metrics_the_disk_may_have_been_the_limit() {
        let mut idle = run(0.1, 0.4);
        idle.stages.clear();
        assert_eq!(limit(&idle), None);
    }

    #[test]
    fn with_several_generators_the_limiting_host_is_named_the_first_generator() {
        let mut busy = run(0.6, 0.99);
        busy.rows[0].hosts = Some("a b c".to_owned());
        assert_eq!(
            limiting_host(&busy, Resource::Processor),
            Some("the generator")
        );
        busy.generators.push(GeneratorRow {
            schema_version: 1,
            run_id: String::new(),
            generator: "gen2".to_owned(),
            ok: 1,
            missed: 0,
            duration_s: 10.0,
            ok_per_s: 0.1,
            response_p50_us: LatencyUs::None,
            response_p99_us: LatencyUs::None,
            start_uncertainty_us: 0,
        });
        assert_eq!(
            limiting_host(&busy, Resource::Processor),
            Some("the first generator")
        );
    }

    #[test]
    fn results_of_earlier_versions_have_no_known_bottleneck() {
        let mut old = run(0.9, 0.9);
        old.rows[0].machine_busy = None;
        assert_eq!(limit(&old), None);
    }
}
