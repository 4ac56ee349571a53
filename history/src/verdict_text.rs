//! Formats a verdict for terminals.

use std::collections::BTreeMap;
use std::fmt;

use crate::verdict::{Operations, Percentiles, Verdict};

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for violation in &self.violations {
            writeln!(f, "{}: {}\n", violation.rule, violation.text)?;
        }
        let all: u64 = self.violated.values().sum();
        if all > self.violations.len() as u64 {
            writeln!(
                f,
                "{} of {all} violations are shown: {}.\n",
                self.violations.len(),
                counted(&self.violated)
            )?;
        }
        writeln!(
            f,
            "{} lines over {:.1} s: {} rooms, {} messages acknowledged, {} values read",
            self.lines,
            self.span_ns as f64 / 1e9,
            self.rooms,
            self.acknowledged,
            self.values_read
        )?;
        writeln!(f, "  operation               ok   failed  unknown")?;
        for operations in &self.operations {
            let Operations {
                ok,
                failed,
                unknown,
                ..
            } = operations;
            let name = match operations.consistency {
                None => operations.kind.name().to_owned(),
                Some(consistency) => format!("{} {consistency}", operations.kind),
            };
            writeln!(f, "  {name:<18} {ok:>8} {failed:>8} {unknown:>8}")?;
        }
        if self.unknown_sends > 0 {
            write!(
                f,
                "Of {} sends of unknown outcome, {} appeared",
                self.unknown_sends, self.unknown_appeared
            )?;
            match self.unknown_implied {
                0 => writeln!(f)?,
                implied => writeln!(
                    f,
                    ", and {implied} must have been stored, although no read shows them"
                )?,
            }
        }
        let staleness = &self.staleness;
        if staleness.reads > 0 {
            writeln!(
                f,
                "Staleness of local reads (p50/p90/p99/max): {} ms, {} messages of their room, {} log entries",
                slashed(staleness.milliseconds),
                slashed(staleness.messages),
                slashed(staleness.log_entries)
            )?;
        }
        writeln!(
            f,
            "The longest time without a successful send: {:.0} ms",
            self.longest_outage_ns as f64 / 1e6
        )?;
        if !self.faults.is_empty() {
            writeln!(f, "Faults: {}", counted(&self.faults))?;
        }
        if self.digests_compared > 0 {
            writeln!(f, "Digests compared: {}", self.digests_compared)?;
        }
        for note in &self.notes {
            writeln!(f, "Note: {note}")?;
        }
        if let Some(shown) = self.first_shown() {
            writeln!(
                f,
                "The first violation appeared {:.1} s after the history began",
                shown.as_secs_f64()
            )?;
        }
        match all {
            0 if !self.has_checked() => write!(f, "Nothing was checked: no operation succeeded."),
            0 => write!(f, "Consistent: no guarantee was violated."),
            1 => write!(f, "VIOLATED: 1 violation."),
            many => write!(f, "VIOLATED: {many} violations."),
        }
    }
}

/// Lists names with their counts, as in `2 kill, 1 pause`.
fn counted(counts: &BTreeMap<String, u64>) -> String {
    let each = counts.iter().map(|(name, count)| format!("{count} {name}"));
    each.collect::<Vec<_>>().join(", ")
}

fn slashed(Percentiles { p50, p90, p99, max }: Percentiles) -> String {
    format!("{p50}/{p90}/{p99}/{max}")
}
