//! What limited or disturbed a run, and what to change. The terminal, the reports, `find-max` and
//! `compare` all take their words from here.
//!
//! A cause is derived from the result files, so older results have causes too. [`causes`] finds
//! those that the run's line in `runs.csv` shows by itself. A cause never makes a run invalid.

use std::fmt;
use std::mem::discriminant;

use super::{ArrivalModel, LatencyUs, Measurement, RunLine, RunRow, RunVerdict};
use crate::workload::{AS_NEEDED, counted, with_commas};

/// A generator thread with a higher CPU utilisation is the bottleneck.
pub const MAX_BUSY: f64 = 0.95;
/// The machine's CPUs count as contended from this utilisation on.
pub const SCARCE: f64 = 0.7;
/// CPU steal above this fraction of the CPU time disturbs a run.
const STEAL_THRESHOLD: f64 = 0.1;
/// Background load disturbs a run if it takes this fraction of the time of contended CPUs. Kernel
/// threads alone take up to a tenth.
const BACKGROUND_LOAD_THRESHOLD: f64 = 0.2;
/// The fraction by which a replica may exceed its CPU limit without a warning. A short trial can
/// end while the limiter has the replica paused.
const CPU_LIMIT_TOLERANCE: f64 = 0.2;
/// TCP retries a connection after this time if the server's listen queue was full.
const RECONNECT_US: u64 = 1_000_000;
/// A wait for a connection matters from this time on, if it is also a tenth of the response time.
const LONG_WAIT_US: u64 = 5_000;

/// Describes the delay from Nagle's algorithm. Messages put the name of the user's program first.
pub const DELAYED_ACK: &str = "delays back-to-back responses by about 40 ms, because Nagle's algorithm waits for the client's delayed ACK";
/// How to disable Nagle's algorithm in common servers.
pub const DELAYED_ACK_ADVICE: &str = "Set TCP_NODELAY: in Java with -Dsun.net.httpserver.nodelay=true, and in Python with \
    disable_nagle_algorithm = True in the handler's class. Or send the headers and the body in one write.";

/// Something that limited or disturbed a run. Fractions are from 0 to 1.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd, serde::Serialize, serde::Deserialize)]
pub enum Cause {
    /// The run kept completing less than it offered.
    Overload(Overload),
    /// The generator's process was suspended for this many seconds.
    Pause(f64),
    /// Operations waited for a connection. The fields are the p99 of that wait in microseconds, and
    /// the most connections that the generator could have.
    Connections(u64, usize),
    /// Operations waited this many microseconds (p99), because the generator had not opened all
    /// allowed connections yet.
    Opening(u64),
    /// A listen queue overflowed this many times.
    ListenQueue(f64),
    /// A thread of the generator was busy for this fraction of the time.
    Generator(f64),
    /// Background load took this fraction of the CPU time.
    OtherPrograms(f64),
    /// Other programs wrote this many bytes per second to the disk that the replicas waited for.
    BusyDisk(f64),
    /// A replica exceeded its CPU limit by this fraction.
    OverShare(f64),
    /// CPU steal reached this fraction of the CPU time.
    Host(f64),
    /// Operations waited as for `Connections`, but the generator had enough connections for a
    /// cluster that keeps up.
    Backlog(u64, usize),
    /// The generator was late, and the CPUs were busy for this fraction of the time.
    FullMachine(f64),
    /// The generator was late, although the CPUs were idle for this fraction of the time.
    Stall(f64),
}

/// How far a run fell short of its offered rate, and why. For the same bottleneck, the larger
/// shortfall compares greater.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd, serde::Serialize, serde::Deserialize)]
pub struct Overload {
    bottleneck: Bottleneck,
    /// The fraction of the offered operations that was not completed.
    shortfall: f64,
    offered_per_s: f64,
}

/// The part of the set-up that could not keep up with the load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, serde::Serialize, serde::Deserialize)]
enum Bottleneck {
    Cluster,
    /// All allowed connections were busy, so either the cluster or the number of connections was
    /// the limit.
    ClusterOrConnections,
    Generator,
}

/// Returns the overload of a run, if it had one. `line` must be the run's line for all operations
/// together.
pub fn overload(line: &RunLine) -> Option<Cause> {
    let is_overloaded =
        line.measures.value(Measurement::Overloaded)? > 0.0 && line.scheduled() > 0.0;
    if !is_overloaded || line.has_unreachable_majority() {
        return None;
    }
    let used = line.measures.value(Measurement::ConnectionsUsed);
    let allowed = line.measures.value(Measurement::ConnectionsAllowed);
    Some(Cause::Overload(Overload {
        bottleneck: if line.generator_busy > Some(MAX_BUSY) {
            Bottleneck::Generator
        } else if used >= allowed {
            Bottleneck::ClusterOrConnections
        } else {
            Bottleneck::Cluster
        },
        shortfall: 1.0 - line.completed() / line.scheduled(),
        offered_per_s: line.scheduled() / line.duration_s,
    }))
}

/// A run that completes this share of its load despite a fault was not overloaded before it.
pub const KEPT_UP_SHARE: f64 = 0.99;

/// Whether an open loop fell behind after a fault, but not before it. The fault may have caused that
/// backlog, so the run was not tested for overload.
pub fn is_load_unjudged(line: &RunLine) -> bool {
    line.arrival != ArrivalModel::Closed
        && line.failover_ms.is_some()
        && overload(line).is_none()
        && line.completed() < KEPT_UP_SHARE * line.scheduled()
}

/// Returns what limited or disturbed a run, most important first. `line` must be its line for all
/// operations together.
pub fn causes(line: &RunLine) -> Vec<Cause> {
    let measured = |measure| line.measures.value(measure).filter(|value| *value > 0.0);
    let may_have_reconnected =
        !matches!(line.response_max_us, LatencyUs::Known(us) if us < RECONNECT_US);
    let is_contended = processors_used(line).is_some_and(|fraction| fraction >= SCARCE);
    let listen_queue = if may_have_reconnected {
        measured(Measurement::ListenOverflows).map(Cause::ListenQueue)
    } else {
        None
    };
    let candidates = [
        overload(line),
        measured(Measurement::PausedMs).map(|ms| Cause::Pause(ms / 1e3)),
        waits_for_connections(line),
        listen_queue,
        line.generator_busy
            .filter(|fraction| *fraction > MAX_BUSY)
            .map(Cause::Generator),
        measured(Measurement::MachineOthers)
            .filter(|fraction| is_contended && *fraction >= BACKGROUND_LOAD_THRESHOLD)
            .map(Cause::OtherPrograms),
        measured(Measurement::CpusExceeded)
            .filter(|excess| *excess > CPU_LIMIT_TOLERANCE)
            .map(Cause::OverShare),
        line.machine_stolen
            .filter(|fraction| *fraction > STEAL_THRESHOLD)
            .map(Cause::Host),
    ];
    let mut found: Vec<Cause> = candidates.into_iter().flatten().collect();
    found.sort_by(|a, b| a.partial_cmp(b).expect("they are of different kinds"));
    // A pause of the generator also makes operations wait. Blame the cluster's backlog only if
    // there is no other cause.
    let has_one_cause = found.len() == 1;
    let has_paused = measured(Measurement::PausedMs).is_some();
    found.retain(|cause| match cause {
        Cause::Connections(..) | Cause::Opening(_) => !has_paused,
        Cause::Backlog(..) => has_one_cause,
        _ => true,
    });
    found
}

/// Returns the machine's CPU utilisation, including steal time.
pub fn processors_used(row: &RunRow) -> Option<f64> {
    Some(row.machine_busy? + row.machine_stolen.unwrap_or(0.0))
}

/// Returns the cause of long waits for a connection, if the run had such waits.
fn waits_for_connections(line: &RunLine) -> Option<Cause> {
    let wait_us = line.queue_p99_us.filter(|us| *us >= LONG_WAIT_US)?;
    if is_load_unjudged(line) || line.has_unreachable_replica() || line.has_full_disk() {
        return None;
    }
    if matches!(line.response_p99_us, LatencyUs::Known(us) if wait_us < us / 10) {
        return None;
    }
    let used = line.measures.value(Measurement::ConnectionsUsed);
    let used = used.unwrap_or(line.connections as f64);
    let has_fault = line.failover_ms.is_some();
    // By Little's law, the rate times the service time is the number of busy connections.
    let were_always_busy = match line.service_p50_us {
        LatencyUs::Known(us) => line.ok_per_s * us as f64 / 1e6 >= used / 2.0,
        _ => !has_fault && line.ok > 0 && line.failed + line.unknown == 0,
    };
    // If connections were not always busy, report only a burst: a wait that no fault, slow response
    // or late generator explains.
    let generator_slack_us = line.generator_delay_p99_us.unwrap_or(0).saturating_mul(2);
    let is_burst = matches!(line.service_p999_us, LatencyUs::Known(us) if wait_us > us.saturating_add(generator_slack_us));
    if !were_always_busy && (has_fault || !is_burst) {
        return None;
    }
    let count = if line.connections == AS_NEEDED {
        used as usize
    } else {
        line.connections
    };
    let lacking = line.measures.value(Measurement::ConnectionsLacking);
    let allowed = line.measures.value(Measurement::ConnectionsAllowed);
    // `lacking` is how many more connections the rate would need at four times the idle response
    // time. If at least half of that total was allowed, the queue was in the cluster.
    let had_enough = lacking.is_some_and(|lacking| lacking <= allowed.unwrap_or(0.0));
    match overload(line) {
        // The overload explains the wait.
        Some(_) if had_enough => None,
        _ if Some(used) < allowed => Some(Cause::Opening(wait_us)),
        _ if had_enough && were_always_busy => Some(Cause::Backlog(wait_us, count)),
        _ => Some(Cause::Connections(wait_us, count)),
    }
}

/// Says why the generator was late; none if the line does not show it.
pub(crate) fn why_late(line: &RunLine) -> Option<Cause> {
    let mut causes = causes(line).into_iter();
    let delays_generator = |cause: &Cause| {
        matches!(
            cause,
            Cause::Pause(_) | Cause::Generator(_) | Cause::OtherPrograms(_) | Cause::Host(_)
        )
    };
    if let Some(cause) = causes.find(delays_generator) {
        return Some(cause);
    }
    let used = processors_used(line)?.max(line.generator_busy?);
    Some(if used >= SCARCE {
        Cause::FullMachine(used.min(1.0))
    } else {
        Cause::Stall(1.0 - used)
    })
}

/// Returns why a run is invalid, if the machine or the generator may be the cause.
pub fn why_invalid(line: &RunLine) -> Option<Cause> {
    match line.verdict.known()? {
        RunVerdict::ScheduleMissed => why_late(line),
        RunVerdict::Errors => causes(line).into_iter().find(|cause| {
            matches!(
                cause,
                Cause::Overload(_) | Cause::Pause(_) | Cause::Connections(..)
            )
        }),
        _ => None,
    }
}

/// Returns advice for a run whose audit a mere repetition would not make possible; none for any
/// other run.
pub fn audit_advice(row: &RunRow) -> Option<&'static str> {
    if row.has_lost_quorum_for_good() {
        Some("Use more --replicas, or leave more time between a `replace` and other faults.")
    } else if !row.has_writes_after_load() {
        None
    } else if row.is_load() {
        Some("If another client writes to the cluster, stop it, or skip the audit with --no-audit.")
    } else {
        Some("No other client may write to the cluster until the audit is over.")
    }
}

/// Returns general advice on avoiding this verdict, for runs whose specific cause is unknown.
pub fn verdict_advice(verdict: RunVerdict, arrival: ArrivalModel) -> &'static str {
    match (verdict, arrival) {
        (RunVerdict::AuditFailed, _) => {
            "Keep the cluster's data and logs, which show what happened."
        }
        // The user or a lost host may have interrupted the run.
        (RunVerdict::Interrupted | RunVerdict::Valid, _) => "Measure it again.",
        (RunVerdict::NothingDue, ArrivalModel::Open) => {
            "Use a higher --rate or a longer --duration."
        }
        (RunVerdict::NothingDue, _) => "Use a longer --duration or a shorter --warmup.",
        (RunVerdict::Errors, _) => {
            "intervals.csv says what failed, and when. If the cluster was overloaded, use fewer --clients or a lower \
             --rate; if errors are expected, raise max_errors in the workload file."
        }
        (RunVerdict::NotSteady, _) => "Use a longer --warmup and a longer --duration.",
        (_, ArrivalModel::Closed) => {
            "Use fewer --clients, give the load generator more CPU, or distribute it over several machines \
             (telegraft load --shard)."
        }
        (_, ArrivalModel::Open) => {
            "Use a lower --rate, give the load generator more CPU, or distribute it over several machines \
             (telegraft load --shard)."
        }
        (_, ArrivalModel::Trace) => {
            "Use a lower --speed, give the load generator more CPU, or distribute it over several machines \
             (telegraft load --shard)."
        }
    }
}

impl Cause {
    /// Returns advice on what to change for the next run, with the options that suit this arrival
    /// model.
    pub fn advice(self, arrival: ArrivalModel) -> &'static str {
        let is_trace = arrival == ArrivalModel::Trace;
        match self {
            Cause::Overload(overload) => match overload.bottleneck {
                Bottleneck::Generator => verdict_advice(RunVerdict::GeneratorSaturated, arrival),
                Bottleneck::Cluster if is_trace => "Use a lower --speed.",
                Bottleneck::Cluster => "Use a lower --rate.",
                Bottleneck::ClusterOrConnections if is_trace => {
                    "Use a lower --speed, or allow more connections with --clients (and ulimit -n)."
                }
                Bottleneck::ClusterOrConnections => {
                    "Use a lower --rate, or allow more connections with --clients (and ulimit -n)."
                }
            },
            Cause::Pause(_) => "Measure again without suspending the command or the machine.",
            Cause::Connections(..) => "Allow more connections with --clients (and ulimit -n).",
            Cause::Opening(_) => {
                "To find the cause, open more connections at the start with --clients."
            }
            Cause::ListenQueue(_) => {
                "Raise net.core.somaxconn, and the backlog of your own server."
            }
            Cause::OverShare(_) => "Use a larger --cpus or a longer --duration.",
            Cause::OtherPrograms(_) => "Close the other programs, and measure again.",
            Cause::BusyDisk(_) => "Let the other programs finish, or put --out on another disk.",
            Cause::Host(_) | Cause::Stall(_) => "Measure again, or on a quieter machine.",
            Cause::Backlog(..) if is_trace => "Use a lower --speed.",
            Cause::Backlog(..) => "Use a lower --rate.",
            Cause::Generator(_) | Cause::FullMachine(_) => {
                verdict_advice(RunVerdict::GeneratorSaturated, arrival)
            }
        }
    }

    /// Whether `self` and `other` are the same kind of cause, whatever their values.
    pub fn is_like(self, other: Cause) -> bool {
        match (self, other) {
            (Cause::Overload(one), Cause::Overload(other)) => one.bottleneck == other.bottleneck,
            _ => discriminant(&self) == discriminant(&other),
        }
    }
}

impl fmt::Display for Overload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let diagnosis = match self.bottleneck {
            Bottleneck::Cluster => "the cluster was overloaded",
            Bottleneck::ClusterOrConnections => {
                "the cluster was overloaded or had too few connections, which were all busy"
            }
            Bottleneck::Generator => "the load generator was overloaded",
        };
        if f.alternate() {
            let percent = self.shortfall * 100.0;
            return write!(
                f,
                "{diagnosis}: throughput was up to {percent:.0} % below the offered rate"
            );
        }
        let rate = |per_s: f64| {
            let decimals = usize::from(per_s < 99.95);
            with_commas(&format!("{per_s:.decimals$}"))
        };
        let completed = rate((1.0 - self.shortfall) * self.offered_per_s);
        let offered = rate(self.offered_per_s);
        write!(
            f,
            "{diagnosis}: throughput was only {completed} of the offered {offered} ops/s"
        )
    }
}

/// Formats a clause that can follow "because". The alternate form (`{:#}`) says "up to", for the
/// worst of several runs.
impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let up_to = if f.alternate() { "up to " } else { "" };
        let percent = |fraction: f64| format!("{up_to}{:.0} %", fraction * 100.0);
        let wait = |us: u64| format!("operations waited {up_to}{:.0} ms (p99)", us as f64 / 1e3);
        f.write_str(&match *self {
            Cause::Overload(overload) => return overload.fmt(f),
            Cause::Pause(seconds) => format!("this command was suspended for {up_to}{seconds:.1} s, which the measured times may include"),
            Cause::Connections(us, count) => format!("{} for the load generator's connections ({count}), which counts as latency", wait(us)),
            Cause::Opening(us) => format!("{} for a free connection", wait(us)),
            Cause::ListenQueue(count) => format!("a listen queue overflowed {up_to}{}", counted(count as usize, "time")),
            Cause::Generator(fraction) => format!("a load generator thread was {} busy", percent(fraction)),
            Cause::OtherPrograms(fraction) => format!("background load took {} of the CPU time", percent(fraction)),
            Cause::BusyDisk(bytes_per_s) => format!("other programs wrote {up_to}{} MB/s to the replicas' disk", with_commas(&format!("{:.0}", bytes_per_s / 1e6))),
            Cause::OverShare(excess) => format!("a replica exceeded its CPU limit by {}", percent(excess)),
            Cause::Host(fraction) => format!("CPU steal reached {}", percent(fraction)),
            Cause::Backlog(us, count) => format!("the cluster fell behind, and {} for one of {count} busy connections", wait(us)),
            Cause::FullMachine(fraction) => format!("the load generator's CPUs were {} busy", percent(fraction)),
            Cause::Stall(fraction) => format!("the load generator was late, although its CPUs were {} idle", percent(fraction)),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    /// Returns a quiet run of 400 ops/s with a service time of 200 ms.
    fn line(change: impl Fn(&mut RunRow), measures: &[(Measurement, f64)]) -> RunLine {
        let mut line = RunLine::from(RunRow {
            arrival: ArrivalModel::Open.into(),
            ok: 2_400,
            ok_per_s: 400.0,
            queue_p99_us: Some(0),
            response_p99_us: LatencyUs::Known(300_000),
            response_max_us: LatencyUs::Known(400_000),
            service_p50_us: LatencyUs::Known(200_000),
            service_p999_us: LatencyUs::Known(350_000),
            generator_busy: Some(0.05),
            machine_busy: Some(0.2),
            machine_stolen: Some(0.03),
            ..RunRow::default()
        });
        change(&mut line);
        for (measure, value) in measures {
            line.measures.record(*measure, Some(*value));
        }
        line
    }

    fn add_long_waits(row: &mut RunRow) {
        row.queue_p99_us = Some(2_000_000);
        row.response_p99_us = LatencyUs::Known(2_200_000);
    }

    #[test]
    fn waits_are_the_generators_fault_only_if_it_lacked_connections() {
        assert_eq!(causes(&line(|_| {}, &[])), []);
        let with_fixed_connections = |row: &mut RunRow| {
            add_long_waits(row);
            row.connections = 64;
        };
        let fixed = line(with_fixed_connections, &[]);
        assert_eq!(causes(&fixed), [Cause::Connections(2_000_000, 64)]);
        let with_lacking = |lacking| {
            let measures = [
                (Measurement::ConnectionsUsed, 100.0),
                (Measurement::ConnectionsLacking, lacking),
            ];
            causes(&line(add_long_waits, &measures))
        };
        assert_eq!(with_lacking(220.0), [Cause::Connections(2_000_000, 100)]);
        assert_eq!(with_lacking(0.0), [Cause::Backlog(2_000_000, 100)]);
        let paused = [
            (Measurement::ConnectionsLacking, 0.0),
            (Measurement::PausedMs, 2_000.0),
        ];
        assert_eq!(causes(&line(add_long_waits, &paused)), [Cause::Pause(2.0)]);
    }

    #[test]
    fn an_overload_gives_both_rates_and_names_its_bottleneck_beside_other_causes() {
        let causes_with = |busy, allowed, lacking| {
            let change = |row: &mut RunRow| {
                add_long_waits(row);
                row.duration_s = 2.0;
                row.generator_busy = Some(busy);
                row.machine_stolen = Some(0.5);
            };
            let measures = [
                (Measurement::Overloaded, 1.0),
                (Measurement::ConnectionsUsed, 100.0),
                (Measurement::ConnectionsAllowed, allowed),
                (Measurement::ConnectionsLacking, lacking),
            ];
            causes(&line(change, &measures))
        };
        let cluster = causes_with(0.1, 4_096.0, 0.0);
        assert_eq!(
            cluster[0].to_string(),
            "the cluster was overloaded: throughput was only 400 of the offered 1,200 ops/s"
        );
        assert_eq!(cluster[1..], [Cause::Host(0.5)]);
        let both = causes_with(0.1, 100.0, 860.0);
        assert!(both[0].to_string().contains("or had too few connections"));
        assert_eq!(both[1], Cause::Connections(2_000_000, 100));
        let generator = causes_with(0.99, 100.0, 0.0)[0];
        assert!(generator.to_string().starts_with("the load generator"));
        assert!(!generator.is_like(both[0]));
    }

    #[test]
    fn connections_are_blamed_for_a_burst_but_not_for_a_stall_or_failover() {
        let causes_with = |slowest_us, failover_ms| {
            let change = |row: &mut RunRow| {
                add_long_waits(row);
                row.connections = 64;
                row.failover_ms = failover_ms;
                row.service_p50_us = LatencyUs::Known(2_000);
                row.service_p999_us = LatencyUs::Known(slowest_us);
            };
            causes(&line(change, &[]))
        };
        assert_eq!(
            causes_with(9_000, None),
            [Cause::Connections(2_000_000, 64)]
        );
        assert_eq!(causes_with(2_100_000, None), []);
        assert_eq!(causes_with(9_000, Some(2_100.0)), []);
    }

    #[test]
    fn a_replica_far_above_its_cpu_limit_is_a_cause() {
        let causes_with = |excess| causes(&line(|_| {}, &[(Measurement::CpusExceeded, excess)]));
        assert_eq!(causes_with(0.01), []);
        assert_eq!(causes_with(0.96), [Cause::OverShare(0.96)]);
    }

    #[test]
    fn a_late_generator_gets_the_cause_that_was_measured() {
        let full = |row: &mut RunRow| row.machine_busy = Some(0.97);
        let background_load = [(Measurement::MachineOthers, 0.72)];
        assert_eq!(
            why_late(&line(full, &background_load)),
            Some(Cause::OtherPrograms(0.72))
        );
        assert_eq!(why_late(&line(full, &[])), Some(Cause::FullMachine(1.0)));
        let paused = line(
            full,
            &[background_load[0], (Measurement::PausedMs, 3_000.0)],
        );
        assert_eq!(why_late(&paused), Some(Cause::Pause(3.0)));
        let idle = why_late(&line(|_| {}, &[])).unwrap();
        assert_matches!(idle, Cause::Stall(_));
        assert!(!idle.advice(ArrivalModel::Open).contains("--rate"));
    }

    #[test]
    fn a_disturbance_without_a_delay_is_not_a_cause() {
        let harmless = [
            (Measurement::MachineOthers, 0.3),
            (Measurement::ListenOverflows, 9.0),
        ];
        assert_eq!(
            causes(&line(|row| row.machine_busy = Some(0.5), &harmless)),
            []
        );
        let slow = |row: &mut RunRow| row.response_max_us = LatencyUs::Known(1_030_000);
        assert_eq!(causes(&line(slow, &harmless)), [Cause::ListenQueue(9.0)]);
    }
}
