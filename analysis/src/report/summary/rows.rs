//! The table of a summary.

use std::fmt;

use std::collections::BTreeMap;

use serde::{Serialize, Serializer};
use telegraft_loadgen::results::{LatencyUs, LogStorage};
use telegraft_loadgen::suite::System;

use crate::alike::same_but_replicas;
use crate::data::ALL;
use crate::number::{Number, count};
use crate::report::cells::{self, estimate, ms};
use crate::report::conditions::listed;
use crate::report::context::Context;
use crate::report::phrases::delays;
use crate::report::results::speed::share_of_null;
use crate::report::results::systems;
use crate::report::table::{BEYOND_TIMEOUT, Cell, Column, MARK, Table};
use crate::report::text::Text;
use crate::stats::{self, Estimate, MIN_TRIALS};
use crate::summary::{CLOSED, Group};

/// A row of a summary: one configuration with all its operations.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Row {
    /// The name of the workload.
    pub workload: String,
    /// The system: `telegraft`, or `null` for the same HTTP server without consensus and log.
    pub system: String,
    /// The number of replicas; 0 for `null`.
    pub replicas: usize,
    /// Whether operations are due at their own times (an open loop). Then the rate is given, and
    /// only the latencies depend on the system.
    pub open_loop: bool,
    /// Successful operations per second in the typical trial.
    pub ops_per_s: Option<Estimate>,
    /// `ops_per_s` as a fraction of what `null` reaches under the same load.
    pub of_ceiling: Option<Estimate>,
    /// The median response time over all valid trials. In JSON, it is in milliseconds.
    #[serde(rename = "p50_ms", serialize_with = "milliseconds")]
    pub p50: LatencyUs,
    /// The 99th percentile.
    #[serde(rename = "p99_ms", serialize_with = "milliseconds")]
    pub p99: LatencyUs,
    /// The number of trials that count.
    pub trials: usize,
    /// The result of the audits.
    pub audit: Audit,
}

/// The result of a configuration's audits, which compare what each replica holds with what was
/// acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audit {
    /// All audits passed.
    Ok,
    /// An audit failed.
    Failed,
    /// Only some runs were audited, and their audits passed.
    Partly {
        /// The number of audited runs.
        audited: usize,
        /// The number of all runs.
        of: usize,
    },
    /// There was no audit.
    Skipped,
}

impl Audit {
    /// Returns the result of all trials, valid or not.
    pub(crate) fn of(group: &Group<'_>) -> Self {
        let audited = group.runs.iter().filter(|run| run.audited()).count();
        let of = group.runs.len();
        if group.runs.iter().any(|run| !run.audit_fine()) {
            Audit::Failed
        } else if audited == 0 {
            Audit::Skipped
        } else if audited == of {
            Audit::Ok
        } else {
            Audit::Partly { audited, of }
        }
    }

    /// Returns a cell, with a mark if something is wrong or missing.
    pub(crate) fn cell(self) -> Cell {
        match self {
            Audit::Ok | Audit::Skipped => Cell::text(self.to_string()),
            Audit::Failed | Audit::Partly { .. } => Cell::text(format!("{MARK} {self}")),
        }
    }
}

impl fmt::Display for Audit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Audit::Ok => f.write_str("ok"),
            Audit::Failed => f.write_str("failed"),
            Audit::Partly { audited, of } => write!(f, "ok in {audited}/{of}"),
            Audit::Skipped => f.write_str("skipped"),
        }
    }
}

impl Serialize for Audit {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

fn milliseconds<S: Serializer>(latency: &LatencyUs, serializer: S) -> Result<S::Ok, S::Error> {
    match latency {
        LatencyUs::Known(us) => serializer.serialize_f64(ms(*us)),
        LatencyUs::BeyondTimeout => serializer.serialize_str(BEYOND_TIMEOUT),
        LatencyUs::None => serializer.serialize_none(),
    }
}

/// The groups of a summary: for each workload the usual configuration, and those that differ only
/// in the number of replicas or in the system. If only the null system was measured, its groups.
fn groups<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let usual = context.usual_groups();
    if usual.is_empty() {
        return context.groups.iter().filter(|g| g.is_null()).collect();
    }
    let alike = |usual: &&'c Group<'a>| {
        let usual = *usual;
        let groups = context.groups.iter();
        groups.filter(move |group| same_but_replicas(group, usual))
    };
    let others = |usual: &&'c Group<'a>| systems::beside(context, usual);
    let both = |usual: &&'c Group<'a>| alike(usual).chain(others(usual));
    usual.iter().flat_map(both).collect()
}

pub(super) fn rows(context: &Context<'_>) -> Vec<Row> {
    let row = |group: &Group<'_>| {
        let op = group.operations().last().copied().unwrap_or(ALL);
        let pooled = group.latencies(op, "");
        let at = |per_mille| {
            pooled
                .as_ref()
                .map_or(LatencyUs::None, |pooled| pooled.at(per_mille))
        };
        Row {
            workload: group.any().workload.clone(),
            system: group.any().system.to_string(),
            replicas: group.any().replicas,
            open_loop: group.any().arrival != CLOSED,
            ops_per_s: stats::typical(&group.ok_per_s_by_trial(op)),
            of_ceiling: share_of_null(group, op, context),
            p50: at(500),
            p99: at(990),
            trials: group.valid().count(),
            audit: Audit::of(group),
        }
    };
    groups(context).into_iter().map(row).collect()
}

/// Explains the table, and names its conditions.
pub(super) fn notes(context: &Context<'_>, rows: &[Row]) -> Vec<String> {
    let mut notes = Vec::new();
    if rows.iter().any(|row| row.of_ceiling.is_some()) {
        notes.push("Ceiling: the same HTTP server without consensus and log.".to_owned());
    }
    let trials = || rows.iter().map(|row| row.trials).filter(|n| *n > 0);
    if let (Some(least), Some(most)) = (trials().min(), trials().max()) {
        let number = if least == most {
            most.to_string()
        } else {
            format!("{least} to {most}")
        };
        notes.push(if most >= MIN_TRIALS {
            format!("Intervals: 95 %, from {number} trials.")
        } else {
            format!("Intervals need {MIN_TRIALS} trials.")
        });
    }
    let groups = groups(context);
    notes.extend(conditions(&groups));
    notes.extend(delayed(&groups));
    notes
}

/// For example `With added rtt 20 ms.` If only some rows have a delay, the sentence names their workloads.
fn delayed(groups: &[&Group<'_>]) -> Vec<String> {
    let mut by_delay: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for group in groups {
        if let Some(delay) = delays(group) {
            let workload = group.any().workload.clone();
            by_delay.entry(delay).or_default().push(workload);
        }
    }
    let sentences = by_delay.into_iter().map(|(delay, mut workloads)| {
        if workloads.len() == groups.len() {
            return format!("With {delay}.");
        }
        workloads.dedup();
        format!("With {delay}: {}.", listed(&workloads, "and"))
    });
    sentences.collect()
}

/// For example `64 clients, 128-byte messages, synced by a majority.`
fn conditions(groups: &[&Group<'_>]) -> Option<String> {
    let distinct = |value: &dyn Fn(&Group<'_>) -> Option<String>| {
        let mut found: Vec<String> = Vec::new();
        for value in groups.iter().filter_map(|group| value(group)) {
            if !found.contains(&value) {
                found.push(value);
            }
        }
        listed(&found, "or")
    };
    let clients = distinct(&|group| {
        let row = group.any();
        (row.arrival == CLOSED).then(|| count(row.clients as u64))
    });
    let bytes = distinct(&|group| {
        let bytes = group.any().message_bytes;
        (bytes > 0).then(|| count(bytes as u64))
    });
    let storage = distinct(&|group| {
        let storage = match group.any().durability.known()? {
            LogStorage::Fsync => "synced by a majority",
            LogStorage::Tmpfs => "kept in memory",
            LogStorage::NotSynced => "not synced",
            LogStorage::Unknown | LogStorage::NoLog => return None,
        };
        Some(storage.to_owned())
    });
    let parts = [
        (!clients.is_empty()).then(|| format!("{clients} clients")),
        (!bytes.is_empty()).then(|| format!("{bytes}-byte messages")),
        (!storage.is_empty()).then_some(storage),
    ];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    (!parts.is_empty()).then(|| format!("{}.", parts.join(", ")))
}

/// Returns the rows as a table. It names the system only if there are others than Telegraft.
pub(super) fn table(rows: &[Row]) -> Table {
    let columns = [
        Column::text("workload", "workload"),
        Column::text("system", "system"),
        Column::text("replicas", "replicas"),
        Column::number("ops_per_s", "operations/s", ""),
        Column::interval("ops_per_s_95", "95 % interval", ""),
        Column::number("of_ceiling_percent", "of ceiling", "%"),
        Column::number("p50_ms", "p50", "ms"),
        Column::number("p99_ms", "p99", "ms"),
        Column::text("audit", "audit"),
    ];
    let mut table = Table::new("summary", Text::default(), &columns);
    let others = rows
        .iter()
        .any(|row| row.system != System::Telegraft.to_string());
    for row in rows {
        let [rate, interval] = estimate(row.ops_per_s);
        table.row(vec![
            Cell::text(&row.workload),
            if others {
                Cell::text(&row.system)
            } else {
                Cell::Unknown
            },
            match row.replicas {
                0 => Cell::Unknown,
                n => Cell::text(n.to_string()),
            },
            rate,
            interval,
            row.of_ceiling
                .map_or(Cell::Unknown, |share| Cell::Number(percent(share))),
            cells::latency(row.p50),
            cells::latency(row.p99),
            row.audit.cell(),
        ]);
    }
    table.without_empty_columns()
}

/// Returns a fraction in whole percent.
pub(super) fn percent(share: Estimate) -> Number {
    Number {
        value: share.value * 100.0,
        decimals: 0,
    }
}
