//! The metrics in which configurations are compared.

use std::sync::Arc;

use telegraft_formats::results::{ELECTION, LatencyUs, Percentile};

use crate::groups::settings::CLOSED;
use crate::input::op::{ALL, Op, SEND, delivery};
use crate::input::resources::Cost;
pub(crate) use crate::input::resources::Replicas;
use crate::input::run::{P50, P999, Run, missed, recorded_percentile, sum};
use crate::stats::{Better, Estimate, Responses, Sample};

/// A metric of an operation that is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Metric {
    /// Successful operations per second of a closed loop. In an open loop, the generator sets the
    /// rate.
    OkPerS,
    /// Successful operations per second of any loop.
    AchievedPerS,
    /// A percentile of the response times, in microseconds.
    Response(Percentile),
    /// The mean response time of successful operations, in microseconds.
    Mean,
    /// The percentage of scheduled operations that did not succeed.
    ErrorRate,
    /// The bytes in the bodies of successful sends, per second.
    MessageBytesPerS,
    /// The CPU time of all replicas per operation of any kind, in microseconds.
    CpuPerOp,
    /// One replica's fsyncs per operation of any kind, as the mean over the replicas.
    FsyncsPerOp,
    /// The longest time without a successful write after a fault, in milliseconds.
    Outage,
    /// The median time from a kill of the leader until another replica leads, in microseconds.
    ElectionTime,
    /// The median time from a send until a member of the room has the message, in microseconds.
    DeliveryLatency,
    /// The longest time from the end of a fault until its replica has caught up, in milliseconds.
    CatchUp,
    /// The longest time from the start of a new replica until it is a voter, in seconds.
    JoinTime,
    /// The Raft messages that all replicas sent per operation of any kind.
    MessagesPerOp,
    /// The mean CPU use, in cores.
    Cpu(Replicas),
    /// The peak of anonymous memory, in bytes.
    Memory(Replicas),
}

/// The number of buckets between two powers of two in the latency histogram.
const BUCKETS_PER_DOUBLING: f64 = 1_024.0;

/// One trial's contribution to a metric of its group.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum TrialValue {
    /// A quotient and its denominator, such as operations per second and the seconds. Trials are
    /// weighted by the denominator.
    Rate(f64, f64),
    /// The histogram, and the trial's own percentile, which is `None` if nothing was scheduled.
    Histogram(Arc<Responses>, Option<Box<TrialValue>>),
    /// A value that cannot be pooled with others.
    Known(f64),
    /// Too many operations got no response, so the percentile is unknown.
    BeyondTimeout,
}

impl TrialValue {
    /// The value of this trial alone.
    pub(crate) fn known(&self) -> Option<f64> {
        match self {
            TrialValue::Known(value) | TrialValue::Rate(value, _) => Some(*value),
            TrialValue::Histogram(_, percentile) => percentile.as_ref()?.known(),
            TrialValue::BeyondTimeout => None,
        }
    }

    /// Like [`TrialValue::known`], but a percentile beyond the timeout is infinite.
    pub(crate) fn known_or_infinite(&self) -> Option<f64> {
        match self {
            TrialValue::Histogram(_, percentile) => percentile.as_ref()?.known_or_infinite(),
            TrialValue::BeyondTimeout => Some(f64::INFINITY),
            known => known.known(),
        }
    }

    /// Takes a histogram, with one of its percentiles.
    pub(crate) fn from_histogram(
        responses: Arc<Responses>,
        percentile: impl Into<Percentile>,
    ) -> TrialValue {
        let trial_percentile = TrialValue::from_latency(responses.at(percentile)).map(Box::new);
        TrialValue::Histogram(responses, trial_percentile)
    }

    fn from_latency(latency: LatencyUs) -> Option<TrialValue> {
        match latency {
            LatencyUs::Known(us) => Some(TrialValue::Known(us as f64)),
            LatencyUs::BeyondTimeout => Some(TrialValue::BeyondTimeout),
            LatencyUs::None => None,
        }
    }
}

/// A metric over all trials.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum PooledValue {
    Known(Estimate),
    /// Too many operations got no response.
    BeyondTimeout,
    /// The value is 0, so it has no ratio.
    Zero,
    /// No trial has the operation.
    Missing,
}

impl PooledValue {
    pub(crate) fn known(&self) -> Option<Estimate> {
        match self {
            PooledValue::Known(estimate) => Some(*estimate),
            PooledValue::BeyondTimeout | PooledValue::Zero | PooledValue::Missing => None,
        }
    }
}

impl Metric {
    pub(crate) const P50: Metric = Metric::Response(Percentile::per_mille(500));
    pub(crate) const P99: Metric = Metric::Response(Percentile::per_mille(990));

    /// The metrics that are compared, in the order of tables.
    pub(crate) const COMPARED: [Metric; 3] = [Metric::OkPerS, Metric::P50, Metric::P99];

    /// Returns the value in a run; `None` if the run did not measure it.
    pub(crate) fn trial_value(self, run: &Run, op: &Op) -> Option<TrialValue> {
        let config = run.config();
        let seconds = config.duration_s;
        let rows = || match run.row(op) {
            Some(row) => vec![row],
            None if op == ALL => run.operations().collect(),
            None => Vec::new(),
        };
        let quotient = |amount: f64, per: f64| {
            if per > 0.0 {
                Some(TrialValue::Rate(amount / per, per))
            } else {
                None
            }
        };
        match self {
            Metric::OkPerS if config.arrival != CLOSED => None,
            Metric::OkPerS | Metric::AchievedPerS => {
                Some(TrialValue::Rate(run.ok_per_s_of(op)?, seconds))
            }
            Metric::Response(at) => percentile(run, op, at),
            Metric::Mean if let Some(times) = run.election_times(op) => {
                let ended = times.latencies.count() as f64;
                quotient(times.latencies.mean_us() * ended, ended)
            }
            Metric::Mean => {
                let rows = rows().into_iter().filter(|row| row.ok > 0);
                let ok = sum(rows.clone().map(|row| row.ok)) as f64;
                let times = rows.map(|row| Some(row.response_mean_us? * row.ok as f64));
                quotient(times.sum::<Option<f64>>()?, ok)
            }
            Metric::ErrorRate => {
                let errors = sum(rows().into_iter().map(missed)) as f64;
                quotient(
                    100.0 * errors,
                    rows().iter().map(|row| row.scheduled()).sum(),
                )
            }
            Metric::MessageBytesPerS if op != ALL && op != SEND => None,
            Metric::MessageBytesPerS => Some(TrialValue::Rate(run.message_bytes_per_s()?, seconds)),
            Metric::CpuPerOp => {
                let time = self.cpu_time(run)?;
                quotient(time.amount * 1e6, time.operations?)
            }
            Metric::FsyncsPerOp => {
                let fsyncs = run.cost_per_replica(|replica| &replica.fdatasyncs, ALL)?;
                quotient(fsyncs.amount, fsyncs.operations?)
            }
            Metric::Outage => Some(TrialValue::Rate(run.outage()?.ms, 1.0)),
            Metric::ElectionTime => percentile(run, &ELECTION.into(), P50.into()),
            Metric::DeliveryLatency => percentile(run, &delivery(), P50.into()),
            Metric::CatchUp => Some(TrialValue::Rate(run.catch_up()?.ms, 1.0)),
            Metric::JoinTime => Some(TrialValue::Rate(run.join_time()?.seconds, 1.0)),
            Metric::MessagesPerOp => {
                let messages = run.raft_messages()?;
                quotient(messages.amount, messages.operations?)
            }
            Metric::Cpu(_) => Some(TrialValue::Rate(self.cpu_time(run)?.per_s(), seconds)),
            Metric::Memory(replicas) => Some(TrialValue::Rate(run.peak_bytes(replicas)?, 1.0)),
        }
    }

    /// Returns the CPU time that the metric comes from, if it is a metric of CPU time.
    pub(super) fn cpu_time(self, run: &Run) -> Option<Cost> {
        match self {
            Metric::CpuPerOp => run.cpu_time(Replicas::All),
            Metric::Cpu(replicas) => run.cpu_time(replicas),
            _ => None,
        }
    }

    /// The name on the command line: `p99`.
    pub(crate) fn name(self) -> String {
        let [name, _, _] = self.names();
        name
    }

    /// The name in CSV and JSON, with the unit: `p99_ms`.
    pub(crate) fn key(self) -> String {
        let [_, key, _] = self.names();
        key
    }

    /// The name of a column or an axis, without the unit: `p99 latency`.
    pub(crate) fn header(self) -> String {
        let [_, _, header] = self.names();
        header
    }

    /// Returns [`Metric::name`], [`Metric::key`] and [`Metric::header`], in this order.
    fn names(self) -> [String; 3] {
        let names = match self {
            Metric::Response(at) => return [at.name(), at.key() + "_ms", at.name() + " latency"],
            Metric::OkPerS | Metric::AchievedPerS => ["throughput", "ops_per_s", "throughput"],
            Metric::Mean => ["mean", "mean_ms", "mean latency"],
            Metric::ErrorRate => ["error-rate", "errors_percent", "error rate"],
            Metric::MessageBytesPerS => ["data-rate", "data_mb_per_s", "message data"],
            Metric::CpuPerOp => ["cpu-per-op", "cpu_per_op_us", "CPU per op"],
            Metric::FsyncsPerOp => ["fsyncs-per-op", "fsyncs_per_op", "fsyncs per op"],
            Metric::Outage => ["failover", "failover_ms", "write outage"],
            Metric::ElectionTime => ["election-time", "election_p50_ms", "p50 election time"],
            Metric::DeliveryLatency => ["delivery-latency", "seen_p50_ms", "p50 delivery latency"],
            Metric::CatchUp => ["catch-up", "catch_up_ms", "catch-up time"],
            Metric::JoinTime => ["join-time", "join_time_s", "join time"],
            Metric::MessagesPerOp => ["messages-per-op", "messages_per_op", "Raft messages per op"],
            Metric::Cpu(Replicas::All) => ["cpu", "cpu_cores", "cluster CPU"],
            Metric::Cpu(_) => ["cpu", "cpu_cores", "CPU per replica"],
            Metric::Memory(Replicas::All) => ["memory", "memory_mb", "cluster memory"],
            Metric::Memory(_) => ["memory", "memory_mb", "memory per replica"],
        };
        names.map(str::to_owned)
    }

    /// Whether each kind of operation has its own value.
    pub(crate) fn depends_on_op(self) -> bool {
        use Metric::{AchievedPerS, ErrorRate, Mean, OkPerS, Response};
        matches!(self, OkPerS | AchievedPerS | Response(_) | Mean | ErrorRate)
    }

    /// Returns the percentile, if the metric is read from a histogram.
    fn percentile(self) -> Option<Percentile> {
        match self {
            Metric::Response(at) => Some(at),
            Metric::ElectionTime | Metric::DeliveryLatency => Some(P50.into()),
            _ => None,
        }
    }

    /// The unit in which reports show the metric.
    pub(crate) fn unit(self) -> &'static str {
        match self {
            Metric::OkPerS | Metric::AchievedPerS => "ops/s",
            Metric::Response(_)
            | Metric::Mean
            | Metric::Outage
            | Metric::ElectionTime
            | Metric::DeliveryLatency
            | Metric::CatchUp => "ms",
            Metric::JoinTime => "s",
            Metric::ErrorRate => "%",
            Metric::MessageBytesPerS => "MB/s",
            Metric::CpuPerOp => "µs",
            Metric::FsyncsPerOp | Metric::MessagesPerOp => "",
            Metric::Cpu(_) => "cores",
            Metric::Memory(_) => "MB",
        }
    }

    /// Converts a recorded value to [`Metric::unit`].
    pub(crate) fn in_unit(self, recorded: f64) -> f64 {
        match self {
            Metric::Response(_) | Metric::Mean | Metric::ElectionTime | Metric::DeliveryLatency => {
                recorded / 1e3
            }
            Metric::MessageBytesPerS | Metric::Memory(_) => recorded / 1e6,
            _ => recorded,
        }
    }

    /// Pools all trials. Rates and histograms are added up. Trials that lack their histogram add
    /// nothing, unless all do: then the result is the geometric mean of their percentiles.
    pub(crate) fn pool(self, trials: &[&TrialValue]) -> PooledValue {
        let histograms = trials.iter().filter_map(|trial| match trial {
            TrialValue::Histogram(responses, _) => Some(&**responses),
            _ => None,
        });
        let pooled = self
            .percentile()
            .map(|at| Responses::together(histograms).at(at));
        pool_with(trials, pooled.unwrap_or(LatencyUs::None))
    }

    pub(crate) fn better(self) -> Better {
        match self {
            Metric::OkPerS | Metric::AchievedPerS | Metric::MessageBytesPerS => Better::Higher,
            _ => Better::Lower,
        }
    }

    /// Returns the resolution at which `value` is recorded; 0 if it is exact. The latency histogram
    /// (HdrHistogram with three digits) records whole microseconds below 2,048, and doubles the
    /// step at each power of two from there on.
    pub(crate) fn step(self, value: f64) -> f64 {
        match self.percentile() {
            Some(_) => (value / BUCKETS_PER_DOUBLING)
                .log2()
                .floor()
                .max(0.0)
                .exp2(),
            None => 0.0,
        }
    }
}

/// Like [`Metric::pool`], given the `percentile` of the trials' histograms together, if they have any.
pub(super) fn pool_with(trials: &[&TrialValue], percentile: LatencyUs) -> PooledValue {
    let trial_sample = sample(trials);
    match TrialValue::from_latency(percentile) {
        Some(TrialValue::Known(0.0)) => PooledValue::Zero,
        Some(TrialValue::Known(value)) => PooledValue::Known(Estimate {
            value,
            interval: trial_sample.and_then(|sample| sample.mean().interval_of_pooled(value)),
            trials: trials.len(),
        }),
        Some(_) => PooledValue::BeyondTimeout,
        None if trials.contains(&&TrialValue::BeyondTimeout) => PooledValue::BeyondTimeout,
        None if trials
            .iter()
            .all(|trial| trial.known_or_infinite().is_none()) =>
        {
            PooledValue::Missing
        }
        None => match trial_sample {
            Some(sample) => PooledValue::Known(sample.estimate()),
            None => PooledValue::Zero,
        },
    }
}

/// Reads the name or the key of a percentile: `p99.9`, `p999_ms`, `median` or `max`.
pub(crate) fn parse_percentile(name: &str) -> Option<Percentile> {
    match name.to_lowercase().trim_end_matches("_ms") {
        "median" => Some(P50.into()),
        "p999" => Some(P999.into()),
        "max" => Some(1000.into()),
        other => other.strip_prefix('p')?.parse().ok(),
    }
}

/// Returns the sample that confidence intervals and ratios come from; `None` if its value is 0 or
/// unknown. A rate is pooled over all trials. A percentile is the geometric mean of the trials' own
/// percentiles.
pub(crate) fn sample(trials: &[&TrialValue]) -> Option<Sample> {
    let rate = |trial: &&TrialValue| match trial {
        TrialValue::Rate(per_s, seconds) => Some((per_s * seconds, *seconds)),
        _ => None,
    };
    match trials.iter().map(rate).collect::<Option<Vec<_>>>() {
        Some(rates) => Sample::rate(&rates),
        None => {
            let values: Vec<f64> = trials
                .iter()
                .filter_map(|trial| trial.known_or_infinite())
                .collect();
            Sample::geometric_mean(&values)
        }
    }
}

/// Returns the histogram of an operation, or else the percentile in its row.
fn percentile(run: &Run, op: &Op, at: Percentile) -> Option<TrialValue> {
    let Some(responses) = run.responses(op, "") else {
        return TrialValue::from_latency(recorded_percentile(run.row(op)?, at));
    };
    Some(TrialValue::from_histogram(Arc::new(responses), at))
}

#[cfg(test)]
mod tests {
    use telegraft_formats::results::latency_histogram;

    use super::*;

    #[test]
    fn steps_match_the_width_of_buckets() {
        let histogram = latency_histogram();
        let doublings = (10..32).map(|power| 1_u64 << power);
        for edge in doublings {
            for us in [edge - 1, edge, edge + edge / 3] {
                let width = histogram.highest_equivalent(us) - histogram.lowest_equivalent(us) + 1;
                for bucket_edge in [
                    histogram.lowest_equivalent(us),
                    histogram.highest_equivalent(us),
                ] {
                    let step = Metric::P99.step(bucket_edge as f64);
                    assert!((step - width as f64).abs() < 1e-9, "{us}: {step} {width}");
                }
            }
        }
        assert!((Metric::P50.step(1.0) - 1.0).abs() < 1e-9);
        assert!(Metric::OkPerS.step(5_000.0).abs() < 1e-9);
    }
}
