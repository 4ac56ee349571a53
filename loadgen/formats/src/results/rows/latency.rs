//! Computes and serializes latency percentiles that take failed operations into account.

use std::fmt;

use hdrhistogram::Histogram;
use serde::de::Visitor;
use serde::{Deserialize, Serialize};

use super::RunRow;
use crate::results::Percentile;

/// A latency percentile.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LatencyUs {
    /// In microseconds.
    Known(u64),
    /// Longer than the time-out, written as `>timeout`: too many operations did not complete.
    /// For the quantile q, that is (failed + unknown + unfinished) / scheduled ≥ 1 − q.
    BeyondTimeout,
    /// No operation of this kind was scheduled.
    #[default]
    None,
}

impl LatencyUs {
    /// Returns the percentile `per_mille` / 10 of all scheduled operations; 1000 is the longest
    /// latency.
    ///
    /// `completed` has the latencies of the operations that succeeded, in microseconds. `missed`
    /// counts the others: they count as slower than all of `completed`, so that a failure never
    /// improves a percentile.
    pub fn at(completed: &Histogram<u64>, per_mille: u64, missed: u64) -> LatencyUs {
        let buckets = completed.iter_recorded().map(|step| {
            let highest_us = completed.highest_equivalent(step.value_iterated_to());
            (highest_us, step.count_since_last_iteration())
        });
        LatencyUs::in_buckets(
            buckets,
            completed.len(),
            completed.max(),
            per_mille.into(),
            missed,
        )
    }

    /// Like [`LatencyUs::at`], for `count` latencies of up to `max_us`. `buckets` has the highest
    /// value and the count of each bucket, in ascending order.
    pub(in crate::results) fn in_buckets(
        buckets: impl Iterator<Item = (u64, u64)>,
        count: u64,
        max_us: u64,
        percentile: Percentile,
        missed: u64,
    ) -> LatencyUs {
        const MILLION: u128 = 1_000_000;
        let per_million = u128::from(percentile.per_million);
        let missed = u128::from(missed);
        let scheduled = u128::from(count) + missed;
        if scheduled == 0 {
            return LatencyUs::None;
        }
        if per_million >= MILLION {
            return match missed {
                0 => LatencyUs::Known(max_us),
                _ => LatencyUs::BeyondTimeout,
            };
        }
        // The quantile q is unknown if missed / scheduled ≥ 1 − q. Integers avoid rounding.
        if missed * MILLION >= scheduled * (MILLION - per_million) {
            return LatencyUs::BeyondTimeout;
        }
        let rank = (scheduled * per_million).div_ceil(MILLION);
        let mut cumulative = 0;
        for (value, count) in buckets {
            cumulative += u128::from(count);
            if cumulative >= rank {
                return LatencyUs::Known(value);
            }
        }
        // Not reached: rank ≤ scheduled − missed by the rule above.
        LatencyUs::BeyondTimeout
    }
}

impl RunRow {
    /// Sets the percentiles from the times of the successful operations, in microseconds. The row
    /// must already count the other operations.
    pub fn with_percentiles(self, response: &Histogram<u64>, service: &Histogram<u64>) -> RunRow {
        let missed = self.failed + self.unknown + self.unfinished;
        let response_at = |per_mille| LatencyUs::at(response, per_mille, missed);
        let service_at = |per_mille| LatencyUs::at(service, per_mille, missed);
        RunRow {
            response_p50_us: response_at(500),
            response_p90_us: response_at(900),
            response_p95_us: response_at(950),
            response_p99_us: response_at(990),
            response_p999_us: response_at(999),
            response_max_us: response_at(1000),
            service_p50_us: service_at(500),
            service_p99_us: service_at(990),
            service_p999_us: service_at(999),
            ..self
        }
    }
}

impl Serialize for LatencyUs {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            LatencyUs::Known(us) => serializer.serialize_u64(*us),
            LatencyUs::BeyondTimeout => serializer.serialize_str(">timeout"),
            LatencyUs::None => serializer.serialize_str(""),
        }
    }
}

impl<'de> Deserialize<'de> for LatencyUs {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(LatencyVisitor)
    }
}

/// Reads a latency from a number or a text.
struct LatencyVisitor;

impl Visitor<'_> for LatencyVisitor {
    type Value = LatencyUs;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("microseconds, >timeout or nothing")
    }

    fn visit_u64<E: serde::de::Error>(self, us: u64) -> Result<LatencyUs, E> {
        Ok(LatencyUs::Known(us))
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<LatencyUs, E> {
        match text.trim() {
            "" => Ok(LatencyUs::None),
            ">timeout" => Ok(LatencyUs::BeyondTimeout),
            other => Err(E::custom(format!("{other:?} is not a latency"))),
        }
    }
}
