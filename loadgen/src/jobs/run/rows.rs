//! Writes the results of a run.

use std::collections::BTreeSet;
use std::num::{NonZeroU64, NonZeroUsize};
use std::time::Duration;

use hdrhistogram::Histogram;
use serde::Serialize;
use telegraft_formats::results::{
    ArrivalModel, DelayBy, EventRow, LAST_WRITE, Operation, ReadConsistency, ResultDir,
    ResultsError, RunLine, RunRow, SCHEMA_VERSION, Word as _, utc,
};
use telegraft_formats::settings::Added;
use telegraft_formats::workload::{AS_NEEDED, SEEN, Tls, Workload};
use telegraft_generator::driver::ATTEMPT_LIMIT;
use telegraft_generator::engine::collect;
use telegraft_generator::engine::recorder::Counts;
use telegraft_generator::plan::Scenario;
use telegraft_generator::{audit, driver};
use xxhash_rust::xxh3::xxh3_64;

use super::outage::Outage;
use super::verdict::all;
use super::{ClusterFacts, Judgement, Measured, Run, elections};

/// Everything that must be equal in trials of one configuration.
#[derive(Serialize)]
struct HashedSettings<'a> {
    system: &'a str,
    replicas: usize,
    workload_name: &'a str,
    workload: &'a Workload,
    /// The recording's hash.
    trace: Option<u64>,
    warmup: Duration,
    duration: Duration,
    durability: &'a str,
    mailbox: &'a str,
    /// None on the machine's own network and disk, so that earlier versions have the same hash.
    #[serde(skip_serializing_if = "Option::is_none")]
    conditions: Option<[u128; 5]>,
    /// Whether proxies make the delay. It is left out otherwise, for the same reason.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    proxies: bool,
    /// The text of a system file.
    #[serde(skip_serializing_if = "Option::is_none")]
    system_file: Option<&'a str>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    tls: bool,
    /// The number of hosts that the replicas ran on. Their names are left out, because a resumed suite may have others.
    #[serde(skip_serializing_if = "Option::is_none")]
    hosts: Option<NonZeroUsize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    added: Option<Added>,
}

/// Writes the histograms and the rows of a run. Returns the line for all operations.
pub(super) fn write(
    run: &Run,
    scenario: &Scenario,
    results: &ResultDir,
    measured: &Measured,
    facts: &ClusterFacts,
    judgement: &Judgement,
) -> Result<RunLine, ResultsError> {
    let (total, length) = (&measured.collected.total, measured.window.length());
    let row = |op, counts: &Counts| row(run, scenario, measured, facts, judgement, op, counts);
    let mut rows = Vec::new();
    let mut log = results.create_total_hlog(&run.id, measured.began)?;
    for &kind in scenario.kinds() {
        collect::write(&mut log, kind, Duration::ZERO, length, &total[kind.index()])?;
        rows.push(row(Operation::Kind(kind), &total[kind.index()]));
    }
    let has_seen = scenario.workload().measures_seen();
    let seen = has_seen.then_some((SEEN, &measured.seen));
    let elections = elections::operations(&measured.elections);
    let elections = elections.iter().map(|(op, counts)| (*op, counts));
    for (op, counts) in seen.into_iter().chain(elections) {
        log.write(op, Duration::ZERO, length, &counts.response)?;
        rows.push(RunRow {
            op: op.into(),
            ..row(Operation::All, counts)
        });
    }
    rows.push(row(Operation::All, &all(total)));
    log.finish()?;
    results.append_elections(&measured.elections)?;
    results.append_intervals(&measured.collected.rows)?;
    let scraped = &measured.scraped;
    results.append_cluster(&scraped.cluster)?;
    results.append_stages(&scraped.stages)?;
    results.append_refusals(&scraped.refusals)?;
    let mut events = [facts.events.as_slice(), &scraped.events].concat();
    let last_write_ms = Outage::of(measured, facts).and_then(|it| it.unended_from_ms);
    events.extend(last_write_ms.map(|ms| EventRow {
        schema_version: SCHEMA_VERSION,
        run_id: run.id.clone(),
        at_s: ms as f64 / 1e3,
        event: LAST_WRITE.into(),
        replica: 0,
        detail: String::new(),
    }));
    events.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
    results.append_events(&events)?;
    let line = |row| RunLine::new(row, run.added.clone()).with(measured.measures.clone());
    let mut lines: Vec<RunLine> = rows.into_iter().map(line).collect();
    // These rows come last: if a run has them, it has all other results too.
    results.append_lines(&lines)?;
    Ok(lines.pop().expect("the last one is for all operations"))
}

/// Returns the row of `runs.csv` for the operations in `counts`.
fn row(
    run: &Run,
    scenario: &Scenario,
    measured: &Measured,
    facts: &ClusterFacts,
    judgement: &Judgement,
    op: Operation,
    counts: &Counts,
) -> RunRow {
    let workload = scenario.workload();
    let (promises, election) = (run.promises(), run.added.election_timeout_of(run.system));
    let speaks_http = driver::of(run.system).package().is_none();
    let connections = workload.fixed_connections().unwrap_or(AS_NEEDED);
    let timing = &measured.timing;
    let cluster = &run.cluster_conditions;
    let seconds = measured.window.length().as_secs_f64().max(1e-3);
    let p99 = |histogram: &Histogram<u64>| {
        (!histogram.is_empty()).then(|| histogram.value_at_quantile(0.99))
    };
    RunRow {
        run_id: run.id.clone(),
        config_hash: config_hash(run, scenario),
        suite: run.suite.clone(),
        workload: workload.name.clone(),
        system: run.system.name().into(),
        replicas: run.replicas,
        durability: run.durability.into(),
        consistency: ReadConsistency::from(promises.consistency(workload.consistency)).into(),
        mailbox: run.mailbox.into(),
        targets: workload.targets.into(),
        arrival: ArrivalModel::from(&workload.arrival).into(),
        clients: connections,
        connections,
        message_bytes: scenario.message_bytes(),
        target_rate_per_s: run.offered_per_s(scenario, measured.window.length()),
        trial: run.trial,
        seed: run.seed,
        started_at: utc::rfc3339(measured.began),
        warmup_s: run.warmup.as_secs_f64(),
        generator_cpu_cores: measured.generator_cpu_s / seconds,
        cluster_cpu_cores: facts.cluster_cpu_s.max(0.0) / seconds,
        schedule_lag_p99_us: p99(&timing.lag),
        audit: facts.audit.result(),
        verdict: judgement.verdict().into(),
        failover_ms: Outage::of(measured, facts).map(|it| it.ms as f64),
        shard: run.share.into(),
        queue_p99_us: p99(&timing.queue),
        generator_delay_p99_us: p99(&timing.delay),
        steady: judgement.steady.clone(),
        slo: judgement.slo.clone(),
        audited_replicas: match facts.audit {
            audit::Verdict::Ok { replicas } => Some(replicas),
            _ => None,
        },
        generator_busy: Some(timing.busy),
        machine_busy: measured.machine.map(|machine| machine.busy),
        machine_stolen: measured.machine.map(|machine| machine.stolen),
        rtt_us: cluster.map(|it| micros(it.network.round_trip)),
        jitter_us: cluster.map(|it| micros(it.network.jitter)),
        bandwidth_bytes_per_s: cluster
            .and_then(|it| it.network.bytes_per_s)
            .map(NonZeroU64::get),
        sync_time_us: cluster.map(|it| micros(it.sync_time)),
        client_rtt_us: Some(micros(run.client_rtt)),
        flushes_per_write: measured.flushes_per_write,
        system_version: measured.system_version.clone(),
        promises: Some(promises),
        delay_by: run.delay_by.map(Into::into),
        election_min_ms: election.as_ref().map(|range| micros(*range.start()) / 1000),
        election_max_ms: election.as_ref().map(|range| micros(*range.end()) / 1000),
        attempt_limit_ms: Some(micros(ATTEMPT_LIMIT) / 1000),
        transport: speaks_http.then_some(workload.transport.into()),
        tls: Some(run.tls.into()),
        hosts: (!run.hosts.is_empty()).then(|| run.hosts.join(" ")),
        busiest_host: measured.busiest_host.clone(),
        clock_offset_ms: run
            .clock_offset_s
            .map(|seconds| (seconds * 1e6).round() / 1e3),
        ..counts.run_row(op, seconds)
    }
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).expect("conditions are bounded")
}

/// Returns a hash that is equal for runs of the same workload on the same system. Suite, trial,
/// seed and shard may differ.
pub(crate) fn config_hash(run: &Run, scenario: &Scenario) -> String {
    let cluster = run.cluster_conditions.unwrap_or_default();
    let network = cluster.network;
    let conditions = [
        network.round_trip.as_nanos(),
        network.jitter.as_nanos(),
        network.bytes_per_s.map_or(0, |rate| rate.get().into()),
        cluster.sync_time.as_nanos(),
        run.client_rtt.as_nanos(),
    ];
    let configuration = HashedSettings {
        system: run.system.name(),
        replicas: run.replicas,
        workload_name: &scenario.workload().name,
        workload: &scenario.workload().essence(),
        trace: scenario.trace().map(|trace| trace.hash),
        warmup: run.warmup,
        duration: run.duration,
        durability: run.durability.name(),
        mailbox: run.mailbox.name(),
        conditions: Some(conditions).filter(|all| all.iter().any(|one| *one > 0)),
        proxies: run.delay_by == Some(DelayBy::Proxies),
        system_file: run.system.file().map(|file| file.text.as_str()),
        tls: run.tls == Tls::On,
        hosts: NonZeroUsize::new(BTreeSet::from_iter(&run.hosts).len()),
        added: run.added.unusual(),
    };
    let bytes = serde_json::to_vec(&configuration).expect("names and numbers have a JSON form");
    format!("{:016x}", xxh3_64(&bytes))
}
