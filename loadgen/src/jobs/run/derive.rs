//! The step that turns measurements into rows. It is pure: it reads no clock, file or cluster.

use std::borrow::Cow;
use std::time::Duration;

use hdrhistogram::Histogram;
use telegraft_formats::results::{
    ArrivalModel, EventKind, EventRow, FaultRow, GeneratorRow, Measurement, Measures, Operation,
    OrOther, ReadConsistency, RunLine, RunRow, SCHEMA_VERSION, utc,
};
use telegraft_formats::workload::{AS_NEEDED, Kind, SEEN, Targets};
use telegraft_generator::audit::Verdict;
use telegraft_generator::driver::{self, ATTEMPT_LIMIT};
use telegraft_generator::engine::growth::SLOW;
use telegraft_generator::engine::recorder::Counts;

use super::hash::config_hash;
use super::outage::{Outage, fault_rows};
use super::verdict::{is_overloaded, judge, steadiness};
use super::{Audited, Flaw, Judgement, Measured, Origin, Run, elections, sum_of_kinds};
use crate::check::disk_writers::DiskUse;
use crate::faults::log::longest_election;
use crate::launch::machine::MachineUse;

/// The verdict and the result rows of a run.
pub(super) struct Derived {
    pub(super) judgement: Judgement,
    /// Why the run was unsteady; `None` if it was steady or not judged.
    pub(super) unsteady: Option<Flaw>,
    /// Deliveries and elections, which get a line and a histogram like the workload's operations.
    pub(super) extra_operations: Vec<(&'static str, Counts)>,
    /// The lines of `runs.csv`: one for each operation, and the last for all of the workload's
    /// together.
    pub(super) lines: Vec<RunLine>,
    pub(super) events: Vec<EventRow>,
    pub(super) faults: Vec<FaultRow>,
    /// Empty unless the job has several generators.
    pub(super) generators: Vec<GeneratorRow>,
}

pub(super) fn derive(run: &Run, audited: &Audited, is_interrupted: bool) -> Derived {
    let measured = &audited.measured;
    let delivered = deliveries(run, measured);
    let judgement = judge(run, audited, &delivered, is_interrupted);
    let mut extra_operations = Vec::new();
    if run.workload().measures_delivery() {
        extra_operations.push((SEEN, delivered));
    }
    extra_operations.extend(elections::operations(&audited.facts.elections));

    let mut run = Cow::Borrowed(run);
    if measured.totals.unknown_leader.is_some() {
        run.to_mut().scenario.talk_to(Targets::Any);
    }
    let steadiness = steadiness(&run, audited);
    let mut measures = measured_columns(&run, audited);
    steadiness.verdict.record_in(&mut measures);
    let line = |op: OrOther<Operation>, counts: &Counts| {
        let row = row(&run, audited, &judgement, op, counts);
        RunLine::new(row, run.settings().extra_settings.clone()).with(measures.clone())
    };
    let total = &measured.collected.total;
    let mut lines = Vec::new();
    for &kind in run.scenario.kinds() {
        lines.push(line(Operation::Kind(kind).into(), &total[kind.index()]));
    }
    for (op, counts) in &extra_operations {
        lines.push(line((*op).into(), counts));
    }
    lines.push(line(Operation::All.into(), &sum_of_kinds(total)));
    Derived {
        unsteady: steadiness.flaw,
        events: events(&run, audited),
        faults: fault_rows(&run.planned.id, run.settings().replicas, audited),
        generators: generator_rows(&run, measured),
        judgement,
        extra_operations,
        lines,
    }
}

/// Returns the first columns of `runs.csv` for the operations in `counts`. Its counts and latencies
/// come from [`Counts::run_row`]. [`RunLine`] appends the added settings, such as `cpus`, and the
/// measured columns, in the order of `results/rows/column.rs` in `loadgen/formats/`.
fn row(
    run: &Run,
    audited: &Audited,
    judgement: &Judgement,
    op: OrOther<Operation>,
    counts: &Counts,
) -> RunRow {
    let settings = run.settings();
    let workload = run.workload();
    let promises = run.promises();
    let measured = &audited.measured;
    let timing = &measured.totals.timing;
    let election_timeout = settings.extra_settings.election_timeout_of(settings.system);
    let speaks_http = driver::of(settings.system).package().is_none();
    let connections = workload.fixed_connections().unwrap_or(AS_NEEDED);
    let conditions = run.cluster_conditions();
    let hosts = run.cluster.hosts();
    let (system_version, clock_offset_s) = match &run.cluster.origin {
        Origin::Fresh { version, .. } => (version.clone(), None),
        Origin::Running { clock_offset_s } => (None, *clock_offset_s),
    };
    let (machine, busiest_host) = busiest_machine(run, audited);
    let seconds = measured.seconds();
    let p99 = |histogram: &Histogram<u64>| {
        if histogram.is_empty() {
            None
        } else {
            Some(histogram.value_at_quantile(0.99))
        }
    };
    RunRow {
        op,
        run_id: run.planned.id.clone(),
        config_hash: config_hash(run),
        suite: run.options.suite.clone(),
        workload: workload.name.clone(),
        system: settings.system.name().into(),
        replicas: settings.replicas,
        durability: run.log_storage().into(),
        consistency: ReadConsistency::from(promises.consistency(workload.consistency)).into(),
        mailbox: run.mailbox().into(),
        targets: workload.targets.into(),
        arrival: ArrivalModel::from(&workload.arrival).into(),
        clients: connections,
        connections,
        message_bytes: run.scenario.message_bytes(),
        target_rate_per_s: run.offered_per_s(measured.window.length()),
        trial: run.planned.trial,
        seed: run.planned.seed,
        started_at: utc::rfc3339(measured.began),
        warmup_s: settings.warmup.as_secs_f64(),
        generator_cpu_cores: measured.totals.cpu_s / seconds,
        cluster_cpu_cores: cluster_cpu_s(run, audited).unwrap_or(0.0).max(0.0) / seconds,
        schedule_lag_p99_us: p99(&timing.lag),
        audit: audited.audit.result(),
        verdict: judgement.verdict().into(),
        failover_ms: Outage::find(audited).map(|outage| outage.ms as f64),
        shard: run.options.share.into(),
        queue_p99_us: p99(&timing.queue),
        generator_delay_p99_us: p99(&timing.delay),
        steady: judgement.steady.clone(),
        slo: judgement.slo.clone(),
        audited_replicas: match audited.audit {
            Verdict::Ok { replicas } => Some(replicas),
            _ => None,
        },
        generator_busy: Some(timing.busy),
        machine_busy: machine.map(|machine| machine.busy),
        machine_stolen: machine.map(|machine| machine.stolen),
        rtt_us: conditions.map(|conditions| micros(conditions.network.round_trip)),
        jitter_us: conditions.map(|conditions| micros(conditions.network.jitter)),
        bandwidth_bytes_per_s: conditions
            .and_then(|conditions| conditions.network.bytes_per_s)
            .map(u64::from),
        sync_time_us: conditions.map(|conditions| micros(conditions.sync_time)),
        client_rtt_us: Some(micros(settings.conditions.client_rtt)),
        flushes_per_write: audited.facts.flushes_per_write,
        system_version,
        promises: Some(promises),
        delay_by: run.delay_by().map(Into::into),
        election_min_ms: election_timeout
            .as_ref()
            .map(|range| micros(*range.start()) / 1000),
        election_max_ms: election_timeout
            .as_ref()
            .map(|range| micros(*range.end()) / 1000),
        attempt_limit_ms: Some(micros(ATTEMPT_LIMIT) / 1000),
        transport: if speaks_http {
            Some(workload.transport.into())
        } else {
            None
        },
        tls: Some(run.tls().into()),
        hosts: if hosts.is_empty() {
            None
        } else {
            Some(hosts.join(" "))
        },
        busiest_host,
        clock_offset_ms: clock_offset_s.map(|seconds| (seconds * 1e6).round() / 1e3),
        ..counts.run_row(Operation::All, seconds)
    }
}

fn generator_rows(run: &Run, measured: &Measured) -> Vec<GeneratorRow> {
    let seconds = measured.seconds();
    let generators = measured.totals.generators.iter();
    let rows = generators.filter_map(|generator| {
        let row = generator.counts.run_row(Operation::All, seconds);
        Some(GeneratorRow {
            schema_version: SCHEMA_VERSION,
            run_id: run.planned.id.clone(),
            generator: generator.name.clone()?,
            ok: row.ok,
            missed: generator.counts.missed(),
            duration_s: seconds,
            ok_per_s: row.ok_per_s,
            response_p50_us: row.response_p50_us,
            response_p99_us: row.response_p99_us,
            start_uncertainty_us: micros(generator.start_uncertainty),
        })
    });
    rows.collect()
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).expect("conditions are bounded")
}

/// Returns the measured columns that follow the row.
fn measured_columns(run: &Run, audited: &Audited) -> Measures {
    let Audited {
        measured, facts, ..
    } = audited;
    let totals = &measured.totals;
    let if_open_loop = |count: usize| {
        if measured.backlog.is_open() {
            Some(count as f64)
        } else {
            None
        }
    };
    let shared_cluster = run.planned.shared_cluster;
    let completed = sum_of_kinds(&measured.collected.total).completed;
    // Without a result of the sync check, other programs may have caused the flushes.
    let flushes = if facts.flushes_per_write.is_some() && completed > 0.0 {
        facts.flushes
    } else {
        None
    };
    let gap_before = Outage::find(audited).and_then(|outage| outage.before_fault_ms);
    let new_leader = longest_election(facts.faults());
    let mut measures = Measures::default();
    for (column, value) in [
        (
            Measurement::ConnectionsUsed,
            if_open_loop(totals.timing.most_open),
        ),
        (
            Measurement::ConnectionsAllowed,
            if_open_loop(totals.clients_allowed),
        ),
        (
            Measurement::ConnectionsLacking,
            lacking_connections(run, measured),
        ),
        (Measurement::MachineOthers, background_load(run, audited)),
        (
            Measurement::PausedMs,
            Some(totals.paused.as_millis() as f64),
        ),
        (
            Measurement::ListenOverflows,
            totals.listen_overflows.map(|count| count as f64),
        ),
        (
            Measurement::Overloaded,
            Some(f64::from(is_overloaded(run, audited))),
        ),
        (Measurement::Leader, facts.leader.map(|id| id as f64)),
        (Measurement::ProgramHash, facts.program_hash.map(f64::from)),
        (Measurement::CpusExceeded, facts.cpus_exceeded),
        (
            Measurement::LowFileLimit,
            facts.low_file_limit.map(|limit| limit as f64),
        ),
        (
            Measurement::PreheatS,
            shared_cluster.map(|shared_cluster| shared_cluster.preheat.as_secs_f64()),
        ),
        (
            Measurement::ClusterTurn,
            shared_cluster.map(|shared_cluster| shared_cluster.nth.into()),
        ),
        (
            Measurement::StatusUs,
            facts.status.map(|status| status.median.as_micros() as f64),
        ),
        (
            Measurement::DelayedAck,
            facts.status.map(|status| status.waits_for_ack.into()),
        ),
        (
            Measurement::FlushesPerOp,
            flushes.map(|count| (count as f64 / completed * 1e3).round() / 1e3),
        ),
        (
            Measurement::GapBeforeFaultMs,
            gap_before.map(|ms| ms as f64),
        ),
        (
            Measurement::NewLeaderMs,
            new_leader.map(|time| time.as_millis() as f64),
        ),
    ] {
        measures.record(column, value);
    }
    let sends = measured.collected.total[Kind::Send.index()].completed;
    let acknowledged_bytes = (sends * totals.message_sizes.mean_bytes()).round();
    measures.record(Measurement::AcknowledgedBytes, Some(acknowledged_bytes));
    if let Some(coverage) = facts.audit_coverage {
        measures.record(
            Measurement::AcknowledgedMessages,
            Some(coverage.acknowledged as f64),
        );
        measures.record(Measurement::DroppedMessages, Some(coverage.dropped as f64));
    }
    if let Some(disk_use) = facts.disk_use {
        record_disk_use(disk_use, &mut measures);
    }
    if let Some(trace) = run.scenario.trace() {
        measures.record(Measurement::TraceUsers, Some(trace.users.len() as f64));
        measures.record(Measurement::TraceRooms, Some(trace.rooms.len() as f64));
    }
    measures
}

fn record_disk_use(disk: DiskUse, measures: &mut Measures) {
    for (column, count) in [
        (Measurement::DiskWrittenBytes, disk.measured.written_bytes),
        (Measurement::DiskOthersBytes, disk.others_bytes),
        (Measurement::DiskFlushes, disk.measured.flushes),
    ] {
        measures.record(column, Some(count as f64));
    }
    measures.record(Measurement::FlushUs, disk.measured.mean_flush_us());
    measures.record(Measurement::FlushBeforeUs, disk.before.mean_flush_us());
}

/// Returns the delivery counts. Their rate is derived from the send rate, and excludes the end of
/// the run, when clients no longer poll.
fn deliveries(run: &Run, measured: &Measured) -> Counts {
    let mut delivered = measured.totals.deliveries.clone();
    let sends = &measured.collected.total[Kind::Send.index()];
    let length = measured.window.length();
    let polled = length.saturating_sub(run.workload().unpolled_tail());
    delivered.completed = delivered.ok as f64 * sends.completed / sends.ok.max(1) as f64
        * length.div_duration_f64(polled.max(Duration::from_millis(1)));
    delivered
}

/// Returns how many connections an open loop needed beyond those that it could have. If `measured`
/// sums several generators, the shard of `run` must be the whole load.
fn lacking_connections(run: &Run, measured: &Measured) -> Option<f64> {
    let total = &measured.collected.total;
    let backlog = &measured.backlog;
    if !backlog.is_open() {
        return None;
    }
    let due = sum_of_kinds(total).due().max(1) as f64;
    let weighted_fastest = |kind: Kind| {
        let share = total[kind.index()].due() as f64 / due;
        Some(backlog.fastest(kind)?.mul_f64(share))
    };
    let idle_response_time: Duration = Kind::ALL.into_iter().filter_map(weighted_fastest).sum();
    let needed =
        run.scenario.most_due_within(idle_response_time * SLOW) / run.options.share.of as usize;
    Some(needed.saturating_sub(measured.totals.clients_allowed) as f64)
}

/// Returns the CPU time of the replicas within the window, in seconds. Without a launcher, only the
/// scrapes show it, and only if every replica responded to each.
fn cluster_cpu_s(run: &Run, audited: &Audited) -> Option<f64> {
    let Audited {
        measured, facts, ..
    } = audited;
    if let Some(injected) = &facts.injected {
        return Some(injected.usage.as_ref()?.cpu_s);
    }
    let rows = &facts.scraped.cluster;
    if rows.is_empty() || rows.len() < run.settings().replicas * measured.window.seconds() {
        return None;
    }
    let seconds = rows.iter().map(|row| Some(row.cpu_cores? * row.elapsed_s?));
    seconds.sum()
}

/// Returns the share of the machine's CPU time that other programs used. It is known only if the
/// job started all replicas on this machine.
fn background_load(run: &Run, audited: &Audited) -> Option<f64> {
    if !run.cluster.hosts().is_empty() {
        return None;
    }
    let measured = &audited.measured;
    let usage = audited.facts.injected.as_ref()?.usage.as_ref()?;
    let capacity_cpu_s = measured.window.length().as_secs_f64() * measured.cpus? as f64;
    let benchmark_share = (measured.totals.cpu_s + usage.cpu_s) / capacity_cpu_s;
    Some((measured.machine?.busy - benchmark_share).max(0.0))
}

/// Returns the highest CPU use and steal over all machines, and the name of the busiest host. The
/// first generator's machine has no name. Both are unknown if a host did not report its usage.
fn busiest_machine(run: &Run, audited: &Audited) -> (Option<MachineUse>, Option<String>) {
    let injected = audited.facts.injected.as_ref();
    let usage = injected.and_then(|injected| injected.usage.as_ref());
    if usage.is_none() && !run.cluster.hosts().is_empty() {
        return (None, None);
    }
    let mut highest = audited.measured.machine;
    let mut busiest_host = None;
    let replica_hosts = usage.iter().flat_map(|usage| &usage.hosts);
    let replica_hosts = replica_hosts.map(|(name, cpu_use)| (name, *cpu_use));
    let generators = audited.measured.totals.generators.iter();
    let generator_hosts =
        generators.filter_map(|generator| generator.name.as_ref().zip(generator.machine));
    for (name, cpu_use) in replica_hosts.chain(generator_hosts) {
        let highest = highest.get_or_insert(MachineUse {
            busy: 0.0,
            stolen: 0.0,
        });
        if cpu_use.busy > highest.busy {
            highest.busy = cpu_use.busy;
            busiest_host = Some(name.clone());
        }
        highest.stolen = highest.stolen.max(cpu_use.stolen);
    }
    (highest, busiest_host)
}

/// Returns the faults and what the scrapes saw, in the order of time. If writes stopped for good,
/// the last write is an event too.
fn events(run: &Run, audited: &Audited) -> Vec<EventRow> {
    let fault_events = audited
        .facts
        .injected
        .iter()
        .flat_map(|injected| &injected.events);
    let mut events: Vec<_> = fault_events
        .chain(&audited.facts.scraped.events)
        .cloned()
        .collect();
    let last_write_ms = Outage::find(audited).and_then(|outage| outage.permanent_from_ms);
    if let Some(ms) = last_write_ms {
        events.push(EventRow {
            schema_version: SCHEMA_VERSION,
            run_id: run.planned.id.clone(),
            at_s: ms as f64 / 1e3,
            event: EventKind::LastWrite.into(),
            replica: 0,
            detail: String::new(),
        });
    }
    events.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
    events
}
