//! Missed SLOs in words. The column `slo` has them only as text, with the keys of workload files.

use telegraft_formats::workload::SEEN;

use super::phrases::plural;
use crate::input::op::Op;

/// Words the misses of the column `slo`. A miss in an unknown format stays as it is.
pub(crate) fn misses_in_words(misses: &str) -> String {
    let worded = misses
        .split("; ")
        .map(|miss| miss_in_words(miss).unwrap_or_else(|| miss.to_owned()));
    worded.collect::<Vec<_>>().join("; ")
}

/// Parses `send: response_p99 137 ms, bound 100 ms (off by a factor of 1.37)`, which may follow
/// `shard 2/4: `.
fn miss_in_words(miss: &str) -> Option<String> {
    let (source, values) = miss.rsplit_once(": ")?;
    let (shard, operation) = match source.split_once(": ") {
        Some((shard, operation)) => (format!("in {shard}, "), operation),
        None => (String::new(), source),
    };
    let (key, values) = values.split_once(' ')?;
    let (measured, bound) = values.split_once(", bound ")?;
    let bound = bound
        .split_once(" (")
        .map_or(bound, |(bound, _factor)| bound);
    let (metric, unit, limit) = match key {
        "response_p50" => ("median latency", "", "at most"),
        "response_p90" => ("p90 latency", "", "at most"),
        "response_p95" => ("p95 latency", "", "at most"),
        "response_p99" => ("p99 latency", "", "at most"),
        "response_p999" => ("p99.9 latency", "", "at most"),
        "response_max" => ("maximum latency", "", "at most"),
        "failed" => ("error rate", "", "at most"),
        "ok_per_s" => ("throughput", " ops/s", "at least"),
        _ => return None,
    };
    let operations = match operation {
        SEEN => "deliveries".to_owned(),
        _ => plural(&Op::from(operation)),
    };
    Some(format!(
        "{shard}the {metric} of {operations} was {measured}{unit}, but should be {limit} {bound}{unit}"
    ))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use telegraft_formats::results::LatencyUs;
    use telegraft_formats::results::slo::{Measured, judge};
    use telegraft_formats::workload::Slo;

    use super::*;

    #[test]
    fn every_miss_that_a_run_writes_has_words() {
        let measured = Measured {
            operation: "send",
            due: 1_000,
            missed: 2,
            ok_per_s: 998.0,
            response_p50: LatencyUs::Known(2_000),
            response_p90: LatencyUs::Known(3_000),
            response_p95: LatencyUs::Known(4_000),
            response_p99: LatencyUs::Known(5_000),
            response_p999: LatencyUs::BeyondTimeout,
            response_max: LatencyUs::BeyondTimeout,
        };
        let bound = Some(Duration::from_millis(1));
        let slo = Slo {
            response_p50: bound,
            response_p90: bound,
            response_p95: bound,
            response_p99: bound,
            response_p999: bound,
            response_max: bound,
            failed: Some(0.001),
            ok_per_s: Some(2_000.0),
        };
        let worded: Vec<String> = judge(&measured, &slo)
            .iter()
            .map(|miss| misses_in_words(&miss.to_string()))
            .collect();
        assert_eq!(
            worded,
            [
                "the median latency of sends was 2 ms, but should be at most 1 ms",
                "the p90 latency of sends was 3 ms, but should be at most 1 ms",
                "the p95 latency of sends was 4 ms, but should be at most 1 ms",
                "the p99 latency of sends was 5 ms, but should be at most 1 ms",
                "the p99.9 latency of sends was beyond the time-out, but should be at most 1 ms",
                "the maximum latency of sends was beyond the time-out, but should be at most 1 ms",
                "the error rate of sends was 0.2 %, but should be at most 0.1 %",
                "the throughput of sends was 998 ops/s, but should be at least 2000 ops/s",
            ]
        );
    }

    #[test]
    fn a_shard_is_named_and_an_unknown_miss_is_kept() {
        assert_eq!(
            misses_in_words(
                "shard 2/4: seen: response_p99 9 ms, bound 2 ms; read: nothing was measured"
            ),
            "in shard 2/4, the p99 latency of deliveries was 9 ms, but should be at most 2 ms; \
             read: nothing was measured"
        );
    }
}
