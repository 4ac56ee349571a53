//! Creates result directories for the tests of `compare`, with the load generator's own writers.
//! All numbers are made up.

use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use telegraft_formats::results::{
    AuditResult, Environment, LatencyUs, ResultDir, RunLine, RunRow, RunVerdict, SCHEMA_VERSION,
    SyncTimes, latency_histogram, utc,
};
use telegraft_formats::settings::{Added, Setting};

/// The factors by which the trials differ from a typical one.
const TRIAL_FACTORS: [f64; 6] = [1.000, 1.006, 0.994, 1.003, 0.997, 1.001];

/// A made-up configuration with its trials. In one directory, configurations must differ in system,
/// replicas, mailbox, workload or `suffix`.
#[derive(Clone, Debug)]
pub(crate) struct Fixture {
    pub(crate) workload: &'static str,
    pub(crate) system: &'static str,
    pub(crate) replicas: usize,
    pub(crate) mailbox: &'static str,
    /// `closed` or `open`.
    pub(crate) arrival: &'static str,
    pub(crate) trials: u32,
    /// The throughput of a typical trial.
    pub(crate) ok_per_s: f64,
    /// The percentiles of a typical trial, in microseconds.
    pub(crate) p50_us: f64,
    pub(crate) p99_us: f64,
    /// How many times as much p99 varies between trials as the throughput does.
    pub(crate) p99_variation: f64,
    /// The trial with so many failures that the p99 of all trials is beyond the timeout.
    pub(crate) timed_out_trial: Option<u32>,
    /// The trial that is invalid, because the generator was saturated.
    pub(crate) invalid_trial: Option<u32>,
    /// The deliveries, if they were measured.
    pub(crate) deliveries: Option<Deliveries>,
    /// Ends the configuration's name.
    pub(crate) suffix: &'static str,
    /// The column `round_trips`, if the configuration has sites.
    pub(crate) round_trips: Option<&'static str>,
    /// Changes the row of each trial.
    pub(crate) edit_row: fn(&mut RunRow),
}

/// Made-up deliveries, one for each send.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Deliveries {
    /// How many times as long a delivery takes as a send.
    pub(crate) slowdown: f64,
    /// The fraction of the messages that are delivered.
    pub(crate) delivery_ratio: f64,
}

/// Sends to three replicas in a closed loop.
pub(crate) const SENDS: Fixture = Fixture {
    workload: "write-heavy",
    system: "telegraft",
    replicas: 3,
    mailbox: "lanes",
    arrival: "closed",
    trials: 5,
    ok_per_s: 5_000.0,
    p50_us: 9_000.0,
    p99_us: 20_000.0,
    p99_variation: 20.0,
    timed_out_trial: None,
    invalid_trial: None,
    deliveries: None,
    suffix: "",
    round_trips: None,
    edit_row: |_| {},
};

/// The machine, build and time of a directory's measurements.
#[derive(Clone)]
pub(crate) struct Origin {
    pub(crate) host: &'static str,
    /// Differs between executions of a suite.
    pub(crate) nonce: &'static str,
    pub(crate) cpu: &'static str,
    pub(crate) revision: &'static str,
    pub(crate) fdatasync_p50_us: f64,
    /// Seconds from 2026-03-01T12:00:00Z to the first trial.
    pub(crate) first_trial_s: u64,
    /// Seconds between the starts of trials.
    pub(crate) trial_period_s: u64,
}

pub(crate) const BEFORE: Origin = Origin {
    host: "bench-1",
    nonce: "5f3a",
    cpu: "Example CPU @ 2.00GHz",
    revision: "0123456789ab",
    fdatasync_p50_us: 130.0,
    first_trial_s: 0,
    trial_period_s: 60,
};

/// Another build, measured a day later.
pub(crate) const AFTER: Origin = Origin {
    nonce: "77c1",
    revision: "ba9876543210",
    first_trial_s: 86_400,
    ..BEFORE
};

/// The measured time of each trial.
const DURATION_S: u32 = 10;

/// Writes a result directory.
pub(crate) fn write(path: &Path, origin: &Origin, configurations: &[Fixture]) {
    let dir = ResultDir::create_at(path).unwrap();
    let suite = format!(
        "name = \"default\"\nnonce = \"{}\"\ntrials = {}\n",
        origin.nonce,
        configurations
            .iter()
            .map(|configuration| configuration.trials)
            .max()
            .unwrap_or(1)
    );
    dir.write_suite(&suite).unwrap();
    dir.write_environment(&origin.environment()).unwrap();
    // This writes the file's header.
    dir.append_intervals(&[]).unwrap();
    for fixture in configurations {
        for trial in 1..=fixture.trials {
            fixture.write(&dir, trial, origin);
        }
    }
}

impl Origin {
    fn trial_start(&self, trial: u32) -> SystemTime {
        // 2026-03-01T12:00:00Z.
        let seconds =
            1_772_366_400 + self.first_trial_s + self.trial_period_s * u64::from(trial - 1);
        UNIX_EPOCH + Duration::from_secs(seconds)
    }

    fn environment(&self) -> Environment {
        Environment {
            schema_version: SCHEMA_VERSION,
            started_at: utc::rfc3339(self.trial_start(1)),
            host: self.host.to_owned(),
            boot_id: None,
            cpu: self.cpu.to_owned(),
            cpus: 2,
            memory_bytes: 8 << 30,
            kernel: "Linux 6.12.1".to_owned(),
            file_system: "ext4".to_owned(),
            fdatasync_overwrite: None,
            fdatasync_stalls: None,
            architecture: None,
            fdatasync: SyncTimes {
                samples: 200,
                p50_us: self.fdatasync_p50_us,
                p90_us: self.fdatasync_p50_us * 2.0,
                p99_us: self.fdatasync_p50_us * 3.0,
                max_us: self.fdatasync_p50_us * 9.0,
            },
            version: "0.1.0".to_owned(),
            git_revision: Some(self.revision.to_owned()),
            rustc: "rustc 1.93.0".to_owned(),
            profile: "release".to_owned(),
        }
    }
}

impl Deliveries {
    fn row(self, send: &RunRow) -> RunRow {
        let slower = |latency| LatencyUs::Known((to_micros(latency) * self.slowdown) as u64);
        let ok = (send.ok as f64 * self.delivery_ratio) as u64;
        RunRow {
            op: "seen".into(),
            ok,
            unfinished: send.ok - ok,
            response_p50_us: slower(send.response_p50_us),
            response_p99_us: slower(send.response_p99_us),
            ..send.clone()
        }
    }
}

/// Adjusts the other percentiles so that they still ascend after a test has changed the p50 or the
/// p99.
fn with_ascending_percentiles(mut row: RunRow) -> RunRow {
    if let LatencyUs::Known(_) = row.response_p99_us {
        row.response_p90_us = row.response_p99_us;
        row.response_p95_us = row.response_p99_us;
        row.response_p999_us = row.response_p99_us;
        if to_micros(row.response_max_us) < to_micros(row.response_p99_us) {
            row.response_max_us = row.response_p99_us;
        }
    }
    row
}

fn to_micros(latency: LatencyUs) -> f64 {
    match latency {
        LatencyUs::Known(micros) => micros as f64,
        LatencyUs::BeyondTimeout | LatencyUs::None => SENDS.p99_us,
    }
}

/// Returns latencies with their counts, which have the percentiles of the row and are evenly spread
/// between them.
fn latencies(row: &RunRow) -> impl Iterator<Item = (u64, u64)> {
    const STEPS: u64 = 1_000;
    let p50 = to_micros(row.response_p50_us);
    let p99 = to_micros(row.response_p99_us);
    let ok = row.ok;
    (1..=STEPS).map(move |step| {
        let quantile = step as f64 / STEPS as f64;
        let micros = p50 * (p99 / p50).powf((quantile - 0.5) / 0.49);
        let cumulative_count = |step: u64| (ok * step).div_ceil(STEPS);
        (
            micros.round() as u64,
            cumulative_count(step) - cumulative_count(step - 1),
        )
    })
}

impl Fixture {
    fn write(&self, dir: &ResultDir, trial: u32, origin: &Origin) {
        let mut row = self.row(trial, origin);
        (self.edit_row)(&mut row);
        row.config_hash += self.round_trips.unwrap_or_default();
        let deliveries = self.deliveries.map(|deliveries| deliveries.row(&row));
        let rows: Vec<RunRow> = [row].into_iter().chain(deliveries).collect();
        let mut writer = dir
            .create_total_hlog(&rows[0].run_id, origin.trial_start(trial))
            .unwrap();
        let length = Duration::from_secs(DURATION_S.into());
        for row in &rows {
            let mut histogram = latency_histogram();
            for (micros, count) in latencies(row) {
                histogram.record_n(micros, count).unwrap();
            }
            writer
                .write(row.op.as_str(), Duration::ZERO, length, &histogram)
                .unwrap();
        }
        writer.finish().unwrap();
        let mut added_settings = Added::default();
        if let Some(table) = self.round_trips {
            added_settings.set(Setting::RoundTrips, table.to_owned());
        }
        let line = |row| RunLine::new(with_ascending_percentiles(row), added_settings.clone());
        let lines: Vec<RunLine> = rows.into_iter().map(line).collect();
        dir.append_run(&lines).unwrap();
    }

    fn row(&self, trial: u32, origin: &Origin) -> RunRow {
        let is_null = self.system == "null";
        let unless_null = |value: &'static str| if is_null { "-" } else { value };
        // p99 varies in another order than p50 and the throughput.
        let factor = TRIAL_FACTORS[trial as usize % TRIAL_FACTORS.len()];
        let shifted_factor = TRIAL_FACTORS[(trial as usize + 2) % TRIAL_FACTORS.len()];
        let p99_factor = 1.0 + (shifted_factor - 1.0) * self.p99_variation;
        let ok_per_s = self.ok_per_s * factor;
        let ok = (ok_per_s * f64::from(DURATION_S)).round() as u64;
        let latency = |micros: f64| LatencyUs::Known(micros.round() as u64);
        let p50 = latency(self.p50_us / factor);
        let mut p99 = latency(self.p99_us * p99_factor);
        let mut unknown = 0;
        if self.timed_out_trial == Some(trial) {
            p99 = LatencyUs::BeyondTimeout;
            unknown = ok / 10;
        }
        let verdict = if self.invalid_trial == Some(trial) {
            RunVerdict::GeneratorSaturated
        } else {
            RunVerdict::Valid
        };
        RunRow {
            schema_version: SCHEMA_VERSION,
            run_id: format!(
                "{}-{}-{}-{}{}-t{trial}",
                self.system, self.replicas, self.mailbox, self.workload, self.suffix
            ),
            config_hash: format!(
                "{}-{}-{}-{}",
                self.system, self.replicas, self.mailbox, self.workload
            ),
            suite: "default".to_owned(),
            workload: self.workload.to_owned(),
            system: self.system.into(),
            replicas: self.replicas,
            durability: unless_null("fsync").into(),
            consistency: unless_null("linearizable").into(),
            mailbox: unless_null(self.mailbox).into(),
            targets: "leader".into(),
            arrival: self.arrival.into(),
            clients: 64,
            connections: 64,
            message_bytes: 128,
            target_rate_per_s: (self.arrival == "open").then_some(self.ok_per_s),
            trial,
            seed: u64::from(trial),
            started_at: utc::rfc3339(origin.trial_start(trial)),
            warmup_s: 1.0,
            duration_s: f64::from(DURATION_S),
            op: "send".into(),
            attempts: ok + unknown,
            ok,
            unknown,
            ok_per_s,
            response_p50_us: p50,
            response_p90_us: p99,
            response_p95_us: p99,
            response_p99_us: p99,
            response_p999_us: p99,
            response_max_us: p99,
            service_p50_us: p50,
            service_p99_us: p99,
            service_p999_us: p99,
            generator_cpu_cores: 0.4,
            cluster_cpu_cores: 1.3,
            audit: AuditResult::Ok.into(),
            verdict: verdict.into(),
            audited_replicas: Some(self.replicas),
            ..RunRow::default()
        }
    }
}
