//! Collects the values of one section, such as `[READ]`, for every `measurementtype`.

use crate::compare::other_tools::error::{ParseError, Reason};
use crate::compare::other_tools::line::{Line, number};
use crate::compare::other_tools::operation::PrintedLatency;

/// The statuses of successful operations; early versions have numbers.
const SUCCEEDED: [&str; 3] = ["OK", "BATCHED_OK", "0"];

const US_PER_MS: f64 = 1_000.0;

/// The values of one section.
#[derive(Default)]
pub(super) struct YcsbSection<'a> {
    pub(super) name: &'a str,
    /// The number of recorded latencies. Since version 0.6 it excludes failures.
    pub(super) operations: Option<f64>,
    /// The number of operations by status.
    statuses: Vec<(&'a str, f64)>,
    /// Whether latencies are rounded to milliseconds although they are printed in another unit.
    has_ms_buckets: bool,
    p50: Option<PrintedLatency>,
    p99: Option<PrintedLatency>,
}

impl<'a> YcsbSection<'a> {
    pub(super) fn new(name: &'a str) -> Self {
        YcsbSection {
            name,
            ..YcsbSection::default()
        }
    }

    pub(super) fn read_line(
        &mut self,
        name: &'a str,
        value: &str,
        line: &Line<'_>,
    ) -> Result<(), ParseError> {
        if matches!(name, "Operations" | "Total Operations") {
            line.set(&mut self.operations, line.value(value)?)?;
        } else if name == "LatencyVariance(us)" {
            // Only the histogram with buckets of one millisecond prints this line.
            self.has_ms_buckets = true;
        } else if let Some(status) = name.strip_prefix("Return=") {
            if self.has_status(status) {
                return Err(Reason::DuplicateMetric.at(line.number));
            }
            self.statuses.push((status, number(value, line.number)?));
            // Without a line break, the file may be cut off. It is complete if the counts add up.
            if !line.has_line_break && !self.counts_add_up() {
                return Err(line.truncation_error());
            }
        } else if let Some((percent, unit)) = percentile(name) {
            let slot = match percent {
                50.0 => &mut self.p50,
                99.0 => &mut self.p99,
                _ => return Ok(()),
            };
            if !line.has_line_break {
                return Err(line.truncation_error());
            }
            let unreadable = || Reason::InvalidLatency(format!("{value} {unit}")).at(line.number);
            line.set(
                slot,
                PrintedLatency::parse(value, unit).ok_or_else(unreadable)?,
            )?;
        }
        Ok(())
    }

    /// Whether the section is about operations. Others are about the client's JVM.
    pub(super) fn is_measured(&self) -> bool {
        self.operations.is_some() || self.has_statuses() || self.p99.is_some() || self.p50.is_some()
    }

    pub(super) fn has_statuses(&self) -> bool {
        !self.statuses.is_empty()
    }

    pub(super) fn has_status(&self, status: &str) -> bool {
        self.statuses.iter().any(|(known, _)| *known == status)
    }

    pub(super) fn successes(&self) -> f64 {
        self.count_where(|status| SUCCEEDED.contains(&status))
    }

    pub(super) fn failures(&self) -> f64 {
        self.count_where(|status| !SUCCEEDED.contains(&status))
    }

    fn count_where(&self, is_counted: impl Fn(&str) -> bool) -> f64 {
        let statuses = self.statuses.iter();
        let statuses = statuses.filter(|(status, _)| is_counted(status));
        statuses.map(|(_, count)| count).sum()
    }

    /// Returns the p50 and the p99.
    pub(super) fn percentiles(&self) -> [Option<PrintedLatency>; 2] {
        let step_us = if self.has_ms_buckets { US_PER_MS } else { 0.0 };
        [self.p50, self.p99].map(|latency| latency.map(|latency| latency.in_steps_of(step_us)))
    }

    /// Says how to get the p99 that the section lacks.
    pub(super) fn p99_hint(&self) -> &'static str {
        match self.operations {
            Some(0.0) => "",
            _ if self.has_ms_buckets => " (it is above the last bucket: raise histogram.buckets)",
            _ => " (measurementtype=hdrhistogram prints it by default)",
        }
    }

    /// Whether the statuses count as many operations as there are latencies.
    fn counts_add_up(&self) -> bool {
        let succeeded = self.successes();
        let all = succeeded + self.failures();
        self.operations
            .is_none_or(|operations| operations == succeeded || operations == all)
    }
}

/// Returns the percentage and the unit of a name such as `99thPercentileLatency(us)`, or of `p99`,
/// which `measurementtype=raw` prints.
fn percentile(name: &str) -> Option<(f64, &str)> {
    let (percent, unit) = match name.split_once("PercentileLatency(") {
        Some((ordinal, unit)) => (
            ordinal.trim_end_matches(char::is_alphabetic),
            unit.trim_end_matches(')'),
        ),
        None => (name.strip_prefix('p')?, "us"),
    };
    Some((percent.parse().ok()?, unit))
}
