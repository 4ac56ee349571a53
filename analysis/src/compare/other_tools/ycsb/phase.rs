//! Turns the sections of one phase into operations.
//!
//! The total throughput includes failed operations, which the lines `Return=` count. Many sections
//! repeat the operations of others, and must not be counted again:
//!
//! | section | contents |
//! |---|---|
//! | `READ-FAILED`, `READ-NOT_FOUND` | the latencies of failed reads |
//! | `Intended-READ` | the reads again, timed from when they were scheduled |
//! | `HdrREAD` with `BucketREAD` or `RawREAD` | the same reads in two measurement types |
//! | `READ-MODIFY-WRITE` | pairs of a read and an update, whether or not these failed |
//! | `VERIFY` | the client's check of each read's values |

use super::section::YcsbSection;
use crate::compare::other_tools::error::ParseError;
use crate::compare::other_tools::line::Line;
use crate::compare::other_tools::operation::{Operation, failure_ratio};
use crate::compare::other_tools::run::{ToolRun, check_limit};
use crate::compare::other_tools::tool::Tool;
use crate::compare::other_tools::warning::{Gap, Warning, counts_agree};
use crate::input::op::ALL;

const OVERALL: &str = "OVERALL";
const READ: &str = "READ";
const UPDATE: &str = "UPDATE";
const READ_MODIFY_WRITE: &str = "READ-MODIFY-WRITE";
const VERIFY: &str = "VERIFY";
const INTENDED: &str = "Intended-";

/// Sections about the client's own work. Those after `VERIFY` come from `measurement.trackjvm`, and
/// print memory and threads as if they were latencies.
const CLIENT_SECTIONS: [&str; 7] = [
    "CLEANUP",
    VERIFY,
    "THREAD_COUNT",
    "USED_MEM_MB",
    "SYS_LOAD_AVG",
    "GCS",
    "GCS_TIME",
];

/// The most sections of a phase. With all options, YCSB prints about a hundred.
const MAX_SECTIONS: usize = 1_000;

/// The output of one start of the client.
#[derive(Default)]
pub(super) struct YcsbPhase<'a> {
    /// The line where the phase begins.
    line: u64,
    /// The lines of YCSB's output that belong to this phase.
    text: String,
    runtime_ms: Option<f64>,
    ops_per_s: Option<f64>,
    sections: Vec<YcsbSection<'a>>,
}

/// How many operations there were in all, and how many of them failed.
#[derive(Clone, Copy, Default)]
struct Counts {
    all: f64,
    failed: f64,
}

impl Counts {
    fn failed_fraction(self) -> f64 {
        failure_ratio(self.failed, self.all - self.failed)
    }
}

impl<'a> YcsbPhase<'a> {
    pub(super) fn new(line: u64) -> Self {
        YcsbPhase {
            line,
            ..YcsbPhase::default()
        }
    }

    /// Whether a line with this section and name begins the next phase.
    pub(super) fn ends_before(&self, section: &str, name: &str) -> bool {
        let repeats = match name {
            "RunTime(ms)" => self.runtime_ms.is_some(),
            "Throughput(ops/sec)" => self.ops_per_s.is_some(),
            _ => return false,
        };
        section == OVERALL && (repeats || self.sections.iter().any(YcsbSection::is_measured))
    }

    pub(super) fn read_line(
        &mut self,
        section: &'a str,
        name: &'a str,
        value: &str,
        line: &Line<'_>,
    ) -> Result<(), ParseError> {
        self.text.extend([section, name, value]);
        match (section, name) {
            (OVERALL, "RunTime(ms)") => self.runtime_ms = Some(line.value(value)?),
            (OVERALL, "Throughput(ops/sec)") => self.ops_per_s = Some(line.value(value)?),
            (OVERALL, _) => {}
            _ if self.repeats_hdr(section) => {}
            _ => {
                let section = section.trim_prefix("Hdr");
                let index = match self.sections.iter().position(|other| other.name == section) {
                    Some(index) => index,
                    None => {
                        let count = self.sections.len();
                        check_limit(count, MAX_SECTIONS, "sections in a run", line.number)?;
                        self.sections.push(YcsbSection::new(section));
                        count
                    }
                };
                self.sections[index].read_line(name, value, line)?;
            }
        }
        Ok(())
    }

    /// Whether a `Bucket…` or `Raw…` section repeats an earlier `Hdr…` section. The earlier one is
    /// at least as precise, and has the statuses.
    fn repeats_hdr(&self, section: &str) -> bool {
        let name = section
            .strip_prefix("Bucket")
            .or(section.strip_prefix("Raw"));
        name.is_some_and(|name| self.section(name).is_some())
    }

    pub(super) fn has_results(&self) -> bool {
        self.ops_per_s.is_some() || self.latency_sections().next().is_some()
    }

    pub(super) fn only_inserts(&self) -> bool {
        let mut requests = self.request_sections().peekable();
        requests.peek().is_some() && requests.all(|section| section.name == "INSERT")
    }

    fn section(&self, name: &str) -> Option<&YcsbSection<'a>> {
        self.sections.iter().find(|section| section.name == name)
    }

    /// The sections whose latencies are compared.
    fn latency_sections(&self) -> impl Iterator<Item = &YcsbSection<'a>> {
        self.sections.iter().filter(|section| {
            let name = without_intended(section.name);
            let is_failure_section = name.rsplit_once('-').is_some_and(|(op, status)| {
                status == "FAILED"
                    || self
                        .section(op)
                        .is_some_and(|other| other.has_status(status))
            });
            section.is_measured() && !CLIENT_SECTIONS.contains(&name) && !is_failure_section
        })
    }

    /// The sections that count requests to the database. YCSB gives each request a status, unless
    /// somebody has removed these lines.
    fn request_sections(&self) -> impl Iterator<Item = &YcsbSection<'a>> {
        let has_statuses = self.latency_sections().any(YcsbSection::has_statuses);
        self.latency_sections().filter(move |section| {
            let repeats = section.name.starts_with(INTENDED) || section.name == READ_MODIFY_WRITE;
            section.has_statuses() || (!has_statuses && !repeats)
        })
    }

    /// Returns the counts of a kind of request.
    fn counts(&self, name: &str) -> Counts {
        let operations = |name: &str| self.section(name).and_then(|other| other.operations);
        let [succeeded, failed] = match self.section(name) {
            Some(section) if section.has_statuses() => [section.successes(), section.failures()],
            _ => [name, &format!("{name}-FAILED")].map(|name| operations(name).unwrap_or(0.0)),
        };
        // `VERIFY` counts the reads with wrong values, and the failed reads too, so take the larger
        // count of failures.
        let failed_checks = match self.section(VERIFY) {
            Some(checks) if name == READ => checks.failures(),
            _ => 0.0,
        };
        let all = succeeded + failed;
        let failed = failed.max(failed_checks).min(all);
        Counts { all, failed }
    }

    /// Returns the counts of read-modify-writes. YCSB does not say which of them failed, so each
    /// failed read or update counts as one failed read-modify-write.
    fn read_modify_writes(&self) -> Counts {
        let all = self.counts(READ_MODIFY_WRITE).all;
        let failed = all * self.read_modify_write_failed_fraction();
        Counts { all, failed }
    }

    fn read_modify_write_failed_fraction(&self) -> f64 {
        (self.counts(READ).failed_fraction() + self.counts(UPDATE).failed_fraction()).min(1.0)
    }

    /// Returns the counts of the operations that the throughput covers: a read-modify-write is one.
    fn total(&self) -> Counts {
        let is_read_or_update = |name| [READ, UPDATE].contains(&name);
        let is_request = self
            .request_sections()
            .any(|other| other.name == READ_MODIFY_WRITE);
        let read_modify_writes = if is_request {
            Counts::default()
        } else {
            self.read_modify_writes()
        };
        let mut total = read_modify_writes;
        for section in self.request_sections() {
            let counts = self.counts(section.name);
            let in_read_modify_writes = if is_read_or_update(section.name) {
                read_modify_writes.all
            } else {
                0.0
            };
            let standalone = (counts.all - in_read_modify_writes).max(0.0);
            total.all += standalone;
            total.failed += standalone * counts.failed_fraction();
        }
        total
    }

    /// Returns the phase's results, with `prefix` before the names of its operations.
    pub(super) fn to_run(&self, prefix: &str) -> ToolRun {
        let total = self.total();
        let seconds = self.runtime_ms.map(|ms| ms / 1_000.0);
        let requests: Vec<&str> = self
            .request_sections()
            .map(|section| section.name)
            .collect();
        let mut operations = Vec::new();
        let mut warnings = Vec::new();
        for section in self.latency_sections() {
            let failed_fraction = match without_intended(section.name) {
                name if requests.contains(&name) => self.counts(name).failed_fraction(),
                READ_MODIFY_WRITE => self.read_modify_write_failed_fraction(),
                // For other sections without statuses, the requests behind them are unknown, so use
                // the overall share.
                _ => total.failed_fraction(),
            };
            let name = format!("{prefix}{}", section.name.to_lowercase());
            let [p50, p99] = section.percentiles();
            if p99.is_none() {
                let gap = Gap::P99 {
                    op: name.clone(),
                    hint: section.p99_hint(),
                };
                warnings.push(gap.into());
            }
            let in_mix = prefix.is_empty() && requests.contains(&section.name);
            let mix_count = if in_mix {
                self.counts(section.name).all
            } else {
                0.0
            };
            operations.push(Operation {
                name,
                seconds,
                failure_ratio: failed_fraction,
                mix_count,
                p50,
                p99,
                ..Operation::default()
            });
        }
        let name = format!("{prefix}{ALL}");
        // YCSB prints the run time first, so output without it is a deliberate extract, and gets no
        // warning.
        if operations.is_empty() && self.runtime_ms.is_some() {
            let op = name.clone();
            warnings.push(Gap::P99 { op, hint: "" }.into());
        }
        let (ok_per_s, warning) = self.ok_per_s(total);
        warnings.extend(warning);
        operations.push(Operation {
            name,
            is_total: true,
            ok_per_s,
            seconds,
            failure_ratio: total.failed_fraction(),
            ..Operation::default()
        });
        ToolRun {
            tool: Tool::Ycsb,
            line: self.line,
            text: self.text.clone(),
            operations,
            warnings,
        }
    }

    /// Returns the rate of successful operations, and a warning if the counts do not confirm it.
    fn ok_per_s(&self, total: Counts) -> (Option<f64>, Option<Warning>) {
        let Some(ops_per_s) = self.ops_per_s else {
            return (None, Some(Gap::Throughput.into()));
        };
        let without_failures = Some(ops_per_s * (1.0 - total.failed_fraction()));
        if total.all < 1.0 && ops_per_s > 0.0 {
            return (without_failures, Some(Warning::NoCounts));
        }
        let Some(stated) = self.runtime_ms.map(|ms| ops_per_s * ms / 1_000.0) else {
            return (without_failures, None);
        };
        let succeeded = total.all - total.failed;
        // A load retries a failed insert or stops, and its throughput covers only the successes.
        if self.only_inserts() && counts_agree(stated, succeeded) && stated < total.all - 0.5 {
            return (Some(ops_per_s), None);
        }
        (without_failures, Warning::for_counts(stated, total.all))
    }
}

fn without_intended(section: &str) -> &str {
    section.trim_prefix(INTENDED)
}
