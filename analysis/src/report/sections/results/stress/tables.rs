//! Tables of stress runs. They include all runs, whatever their result.

use std::collections::BTreeMap;

use telegraft_formats::results::stress::{FaultKind, LinkTotals, StressVerdict, Tally};
use telegraft_formats::workload::counted;
use telegraft_history::{Consistency, Kind, Percentiles};

use super::answer::{self, conditions};
use crate::input::run::sum;
use crate::input::stress::{Stress, StressOutcome};
use crate::lists::grouped_by;
use crate::number::count;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Flag, Role, Table, Text};

const RUNS_CAPTION: &str = "\
*Operations*: all that were checked, with any outcome. *Messages*: the acknowledged ones. *Unknown*: sends \
whose outcome the client never learned; some of them were *read later*, others are *in no read*. *Outage*: \
the longest time without a successful send. *Recovery*: the time from the end of the load and of the last \
fault until all replicas had applied the whole log.";

const FAULTS_CAPTION: &str = "\
Faults by kind, over all stress runs. *Had an effect* counts the faults whose effect was observed: a process \
that exited or was paused, frames that were dropped by a partition, lost, delayed, duplicated or reordered, a \
replica that reported a full disk. *Observed* says what was counted; one fault can hit several replicas. A \
run is inconclusive if a requested kind never had an effect.";

const OPERATIONS_CAPTION: &str = "\
Operations by consistency level, over all stress runs. *Failed* operations had no effect; *unknown* ones may \
have had one.";

const STALENESS_CAPTION: &str = "\
Measured at the start of each local read of a room. Staleness in *messages* (of that room) or log *entries* is the number \
acknowledged but not yet applied by the replica. Staleness in *ms* is the time since the oldest such message was \
acknowledged. Up-to-date reads count as 0. Percentiles are exact (nearest rank).";

fn verdicts<'a>(context: &Context<'a>) -> impl Iterator<Item = &'a StressVerdict> {
    answer::verdicts(&context.data.stress)
}

/// Returns an empty table with the conditions of all stress runs.
fn empty_table(
    context: &Context<'_>,
    name: &'static str,
    caption: &str,
    columns: &[Column],
) -> Table {
    Table {
        conditions: conditions(context),
        ..Table::new(
            name,
            Text::parse(caption).then(answer::short_notes(context)),
            columns,
        )
    }
}

/// Returns the run's name, with a mark unless the run was consistent.
pub(super) fn run_name(stress: &Stress) -> Cell {
    Cell::text(&stress.name).marked_if(
        stress.outcome() != StressOutcome::Consistent,
        Flag::NotConsistent,
    )
}

/// A row for each run.
pub(super) fn runs(context: &Context<'_>) -> Table {
    let columns = [
        Column::text("run", "run"),
        Column::text("answer", "verdict").with_role(Role::Outcome),
        Column::number("violations", "violations", ""),
        Column::text("replicas", "replicas").page_only(),
        Column::text("seed", "seed").page_only(),
        Column::number("duration_s", "time", "s"),
        Column::number("operations", "operations", ""),
        Column::number("acknowledged", "messages", ""),
        Column::number("unknown", "unknown", ""),
        Column::number("unknown_read", "read later", "").page_only(),
        Column::number("unknown_unread", "in no read", "").page_only(),
        Column::number("outage_s", "outage", "s"),
        Column::number("heal_s", "recovery", "s").with_role(Role::Outcome),
    ];
    let mut table = empty_table(context, "stress-runs", RUNS_CAPTION, &columns);
    for stress in &context.data.stress {
        let verdict = stress.verdict.as_ref();
        let number = |field: fn(&StressVerdict) -> u64| {
            verdict.map_or(Cell::Unknown, |verdict| Cell::count(field(verdict)))
        };
        let unread = |verdict: &StressVerdict| {
            let check = &verdict.check;
            let stored = check.unknown_appeared.saturating_add(check.unknown_implied);
            check.unknown_sends.saturating_sub(stored)
        };
        let text = |field: fn(&StressVerdict) -> String| {
            verdict.map_or(Cell::Unknown, |verdict| Cell::Text(field(verdict)))
        };
        table.row(vec![
            run_name(stress),
            Cell::text(stress.outcome().to_string()),
            Cell::count(stress.violations()).only_if(verdict.is_some()),
            text(|verdict| verdict.replicas.to_string()),
            text(|verdict| verdict.seed.to_string()),
            Cell::number(verdict.map(|verdict| verdict.duration_s)),
            Cell::count(stress.operations()).only_if(verdict.is_some()),
            number(|verdict| verdict.check.acknowledged),
            number(|verdict| verdict.check.unknown_sends),
            number(|verdict| verdict.check.unknown_appeared),
            number(unread),
            Cell::number(verdict.map(|verdict| verdict.check.longest_outage_ns as f64 / 1e9)),
            Cell::number(verdict.and_then(|verdict| Some(verdict.heal_ms? / 1e3))),
        ]);
        let notes = verdict.into_iter().flat_map(run_notes);
        let notes = notes.map(|note| Text::plain(format!("{}: {note}.", stress.name)));
        table.notes.extend(notes.take(MAX_NOTES));
    }
    table
}

/// Lists the scenarios that a run missed, the checker's notes, and the faults that were skipped.
fn run_notes(verdict: &StressVerdict) -> Vec<String> {
    let mut notes = Vec::new();
    for (situation, is_reached) in &verdict.course {
        if !is_reached {
            notes.push(format!("not tested: {}", situation.text()));
        }
    }
    notes.extend_from_slice(&verdict.check.notes);
    notes.extend_from_slice(&verdict.skipped);
    notes.extend_from_slice(&verdict.passed_over);
    notes
}

/// The maximum number of notes for one run.
const MAX_NOTES: usize = 12;

/// A row for each requested kind of fault.
pub(super) fn faults(context: &Context<'_>) -> Table {
    let columns = [
        Column::text("fault", "fault"),
        Column::text("runs", "runs"),
        Column::number("scheduled", "scheduled", ""),
        Column::number("done", "done", ""),
        Column::number("happened", "had an effect", ""),
        Column::text("seen", "observed"),
    ];
    let mut table = empty_table(context, "stress-faults", FAULTS_CAPTION, &columns);
    let mut kinds: BTreeMap<FaultKind, Vec<Tally>> = BTreeMap::new();
    for (kind, tally) in verdicts(context).flat_map(|verdict| &verdict.faults) {
        kinds.entry(*kind).or_default().push(*tally);
    }
    for (kind, tallies) in kinds {
        let total = |count: fn(&Tally) -> u64| sum(tallies.iter().map(count));
        let runs = tallies.len() as u64;
        let runs_without_effect = total(|tally| u64::from(tally.happened == 0));
        let runs = match runs_without_effect {
            0 => Cell::text(runs.to_string()),
            ineffective => Cell::phrase(
                format!("{runs}, in {ineffective} without an effect"),
                Cell::count(runs),
                vec![("without_effect", Cell::count(ineffective))],
            ),
        };
        table.row(vec![
            Cell::text(kind.name()).marked_if(runs_without_effect > 0, Flag::NoEffect),
            runs,
            Cell::count(total(|tally| tally.scheduled)),
            Cell::count(total(|tally| tally.done)),
            Cell::count(total(|tally| tally.happened)),
            observed_effect(context, kind),
        ]);
    }
    let frames = proxy_total(context, |links| links.frames);
    if frames > 0 {
        table.notes.push(
            Text::plain(format!(
                "The replicas sent {} frames to each other in total.",
                count(frames)
            ))
            .defining(),
        );
    }
    if verdicts(context).any(|verdict| in_namespaces(verdict) && !verdict.cuts_counted) {
        table.notes.push(Text::warning(
            "Some runs in network namespaces could not count the packets that a partition dropped. \
             Their partitions were set up, but not observed.",
        ));
    }
    table
}

fn in_namespaces(verdict: &StressVerdict) -> bool {
    verdict.links == "namespaces"
}

/// Sums a link counter over the runs with proxies.
fn proxy_total(context: &Context<'_>, count: fn(&LinkTotals) -> u64) -> u64 {
    let with_proxies = verdicts(context).filter(|verdict| !in_namespaces(verdict));
    sum(with_proxies.map(|verdict| count(&verdict.link_totals)))
}

/// Describes the observed effects of a kind of fault. Events of processes come from `events.csv`,
/// those of frames from the links.
fn observed_effect(context: &Context<'_>, kind: FaultKind) -> Cell {
    let frames = |counter| proxy_total(context, counter);
    let runs = answer::measurements(context.data).into_iter();
    let events = runs.flat_map(|run| &run.events);
    let events = events.filter(|event| event.event == kind.begin()).count() as u64;
    let (number, noun, verb) = match kind {
        FaultKind::Kill => (events, "process", "killed"),
        FaultKind::Pause => (events, "process", "paused"),
        FaultKind::Restart => (events, "process", "terminated"),
        FaultKind::DiskFull => (events, "disk", "filled"),
        FaultKind::Members => (events, "replica", "removed"),
        FaultKind::Partition => return partition_effect(context),
        FaultKind::Delay | FaultKind::Throttle => (
            frames(|links| links.delayed),
            "frame",
            "delayed (delay and throttle)",
        ),
        FaultKind::Loss => (frames(|links| links.lost), "frame", "lost"),
        FaultKind::Duplicate => (frames(|links| links.duplicated), "frame", "duplicated"),
        FaultKind::Reorder => (frames(|links| links.reordered), "frame", "reordered"),
    };
    Cell::phrase(
        format!("{} {verb}", counted(number as usize, noun)),
        Cell::count(number),
        vec![("what", Cell::text(format!("{noun} {verb}")))],
    )
}

/// Gives the counts of the proxies, and those of the kernel in network namespaces.
fn partition_effect(context: &Context<'_>) -> Cell {
    let mut clauses = Vec::new();
    let mut frames = Cell::Unknown;
    let mut extras = Vec::new();
    if verdicts(context).any(|verdict| !in_namespaces(verdict)) {
        let dropped = proxy_total(context, |links| links.dropped_by_cuts);
        let broken = proxy_total(context, |links| links.broken);
        clauses.push(format!(
            "{} dropped, {} broken",
            counted(dropped as usize, "frame"),
            counted(broken as usize, "connection")
        ));
        frames = Cell::count(dropped);
        extras.push(("what", Cell::text("frame dropped")));
        extras.push(("broken_connections", Cell::count(broken)));
    }
    let with_counts =
        verdicts(context).filter(|verdict| in_namespaces(verdict) && verdict.cuts_counted);
    let totals: Vec<LinkTotals> = with_counts.map(|verdict| verdict.link_totals).collect();
    if !totals.is_empty() {
        let dropped = sum(totals.iter().map(|links| links.dropped_by_cuts));
        let rejected = sum(totals.iter().map(|links| links.broken));
        clauses.push(format!(
            "in network namespaces {} dropped, {} rejected with a reset",
            counted(dropped as usize, "packet"),
            counted(rejected as usize, "packet")
        ));
        extras.push(("dropped_packets", Cell::count(dropped)));
        extras.push(("rejected_packets", Cell::count(rejected)));
    }
    if clauses.is_empty() {
        return Cell::text("not counted");
    }
    Cell::phrase(clauses.join("; "), frames, extras)
}

/// Counts operations by kind, consistency and outcome.
pub(super) fn operations(context: &Context<'_>) -> Table {
    let columns = [
        Column::text("op", "op"),
        Column::text("consistency", "consistency"),
        Column::number("ok", "ok", ""),
        Column::number("failed", "failed", ""),
        Column::number("unknown", "unknown", ""),
        Column::text("promise", "guarantee"),
    ];
    let mut table = empty_table(context, "stress-operations", OPERATIONS_CAPTION, &columns);
    let all = verdicts(context).flat_map(|verdict| &verdict.check.operations);
    let mut kinds = grouped_by(all, |counts| (counts.kind, counts.consistency));
    kinds.sort_by_key(|same| (same[0].kind, same[0].consistency));
    for same in kinds {
        let kind = same[0].kind;
        let (name, guarantee) = match same[0].consistency {
            None if kind == Kind::Send => (
                "–",
                "an acknowledged message is stored once, and keeps its position",
            ),
            None => ("–", ""),
            Some(Consistency::Linearizable) => (
                "linearizable",
                "has every message that was acknowledged before",
            ),
            Some(Consistency::Lease) => ("lease", "the same, if the clocks run at the same rate"),
            Some(Consistency::Local) => ("local", "returns a committed state, which may be stale"),
        };
        table.row(vec![
            Cell::text(kind.name()),
            Cell::text(name),
            Cell::count(sum(same.iter().map(|counts| counts.ok))),
            Cell::count(sum(same.iter().map(|counts| counts.failed))),
            Cell::count(sum(same.iter().map(|counts| counts.unknown))),
            Cell::text(guarantee),
        ]);
    }
    table
}

/// Three rows for each run with local reads.
pub(super) fn staleness(context: &Context<'_>) -> Table {
    let columns = [
        Column::text("run", "run"),
        Column::text("behind_by", "staleness in"),
        Column::number("reads", "local reads", ""),
        Column::number("p50", "p50", ""),
        Column::number("p90", "p90", ""),
        Column::number("p99", "p99", ""),
        Column::number("max", "max", ""),
    ];
    let mut table = empty_table(context, "stress-staleness", STALENESS_CAPTION, &columns);
    for stress in &context.data.stress {
        let staleness = stress
            .verdict
            .as_ref()
            .map(|verdict| &verdict.check.staleness);
        let Some(staleness) = staleness.filter(|staleness| staleness.reads > 0) else {
            continue;
        };
        let row = |measure: &str, Percentiles { p50, p90, p99, max }| {
            let mut cells = vec![run_name(stress), Cell::text(measure)];
            cells.extend([staleness.reads, p50, p90, p99, max].map(Cell::count));
            cells
        };
        table.row(row("ms", staleness.milliseconds));
        table.row(row("messages", staleness.messages));
        table.row(row("log entries", staleness.log_entries));
    }
    table
}
