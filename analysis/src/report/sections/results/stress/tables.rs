//! Tables of stress runs. They include all runs, whatever their result.

use std::collections::BTreeMap;

use telegraft_formats::results::stress::{FaultKind, LinkTotals, StressVerdict, Tally};
use telegraft_history::{Consistency, Kind, Percentiles};

use super::answer::{self, conditions};
use crate::input::run::sum;
use crate::input::stress::{Stress, StressAnswer};
use crate::number::count;
use crate::report::document::{Cell, Column, MARK, Table, Text};
use crate::report::wording::context::Context;
use crate::report::wording::phrases::pluralize;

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
fn table(context: &Context<'_>, name: &'static str, caption: &str, columns: &[Column]) -> Table {
    Table {
        conditions: conditions(context),
        ..Table::new(name, Text::parse(caption), columns)
    }
}

/// Returns the run's name, with a mark unless the run was consistent.
pub(super) fn marked(stress: &Stress) -> String {
    match stress.answer() {
        StressAnswer::Consistent => stress.name.clone(),
        _ => format!("{MARK} {}", stress.name),
    }
}

/// A row for each run.
pub(super) fn runs(context: &Context<'_>) -> Table {
    let columns = [
        Column::text("run", "run"),
        Column::text("answer", "verdict"),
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
        Column::number("heal_s", "recovery", "s"),
    ];
    let mut table = table(context, "stress-runs", RUNS_CAPTION, &columns);
    for stress in &context.data.stress {
        let verdict = stress.verdict.as_ref();
        let number = |of: fn(&StressVerdict) -> u64| {
            verdict.map_or(Cell::Unknown, |verdict| Cell::count(of(verdict)))
        };
        let unread = |verdict: &StressVerdict| {
            let check = &verdict.check;
            let there = check.unknown_appeared.saturating_add(check.unknown_implied);
            check.unknown_sends.saturating_sub(there)
        };
        let words = |of: fn(&StressVerdict) -> String| {
            verdict.map_or(Cell::Unknown, |verdict| Cell::Text(of(verdict)))
        };
        table.row(vec![
            Cell::text(marked(stress)),
            Cell::text(stress.answer().to_string()),
            Cell::count(stress.violations()).only_if(verdict.is_some()),
            words(|verdict| verdict.replicas.to_string()),
            words(|verdict| verdict.seed.to_string()),
            Cell::number(verdict.map(|verdict| verdict.duration_s)),
            Cell::count(stress.operations()).only_if(verdict.is_some()),
            number(|verdict| verdict.check.acknowledged),
            number(|verdict| verdict.check.unknown_sends),
            number(|verdict| verdict.check.unknown_appeared),
            number(unread),
            Cell::number(verdict.map(|it| it.check.longest_outage_ns as f64 / 1e9)),
            Cell::number(verdict.and_then(|it| Some(it.heal_ms? / 1e3))),
        ]);
        let notes = verdict.into_iter().flat_map(|verdict| {
            let check = verdict.check.notes.iter();
            let notes = check.chain(&verdict.skipped).chain(&verdict.passed_over);
            let missed = verdict
                .course
                .iter()
                .filter(|(_, is_reached)| !**is_reached);
            let missed = missed.map(|(situation, _)| format!("not tested: {}", situation.text()));
            missed.chain(notes.cloned())
        });
        let notes = notes.map(|note| Text::plain(format!("{}: {note}.", stress.name)));
        table.notes.extend(notes.take(MAX_NOTES));
    }
    table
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
    let mut table = table(context, "stress-faults", FAULTS_CAPTION, &columns);
    let mut kinds: BTreeMap<FaultKind, (u64, u64, Tally)> = BTreeMap::new();
    for (kind, tally) in verdicts(context).flat_map(|verdict| &verdict.faults) {
        let (runs, never, of_kind) = kinds.entry(*kind).or_default();
        *runs += 1;
        *never += u64::from(tally.happened == 0);
        let add = |to: &mut u64, more: u64| *to = to.saturating_add(more);
        add(&mut of_kind.scheduled, tally.scheduled);
        add(&mut of_kind.done, tally.done);
        add(&mut of_kind.happened, tally.happened);
    }
    for (kind, (runs, never, tally)) in kinds {
        let name = match never {
            0 => kind.name().to_owned(),
            _ => format!("{MARK} {kind}"),
        };
        let runs = match never {
            0 => runs.to_string(),
            never => format!("{runs}, in {never} without an effect"),
        };
        table.row(vec![
            Cell::text(name),
            Cell::text(runs),
            Cell::count(tally.scheduled),
            Cell::count(tally.done),
            Cell::count(tally.happened),
            Cell::text(observed_effect(context, kind)),
        ]);
    }
    let frames = of_proxies(context, |it| it.frames);
    if frames > 0 {
        table.notes.push(Text::plain(format!(
            "The replicas sent {} frames to each other in total.",
            count(frames)
        )));
    }
    if verdicts(context).any(|verdict| in_namespaces(verdict) && !verdict.cuts_counted) {
        table.notes.push(Text::plain(format!(
            "{MARK} Some runs in network namespaces could not count the packets that a partition dropped. \
             Their partitions were set up, but not observed."
        )));
    }
    table
}

fn in_namespaces(verdict: &StressVerdict) -> bool {
    verdict.links == "namespaces"
}

/// Adds up a count of the links, over the runs with proxies.
fn of_proxies(context: &Context<'_>, count: fn(&LinkTotals) -> u64) -> u64 {
    let with_proxies = verdicts(context).filter(|verdict| !in_namespaces(verdict));
    sum(with_proxies.map(|verdict| count(&verdict.link_totals)))
}

/// Describes the observed effects of a kind of fault. Events of processes come from `events.csv`,
/// those of frames from the links.
fn observed_effect(context: &Context<'_>, kind: FaultKind) -> String {
    let several = |n: u64, what| pluralize(n as usize, what);
    let frames = |of, how: &str| format!("{} {how}", several(of_proxies(context, of), "frame"));
    let events = || {
        let runs = context.data.stress.iter();
        let runs = runs.filter_map(|stress| context.data.run_of(stress));
        let events = runs.flat_map(|run| &run.events);
        let of_kind = events.filter(|event| event.event == kind.begin());
        sum(of_kind.map(|_| 1))
    };
    match kind {
        FaultKind::Kill => format!("{} killed", several(events(), "process")),
        FaultKind::Pause => format!("{} paused", several(events(), "process")),
        FaultKind::Restart => format!("{} terminated", several(events(), "process")),
        FaultKind::DiskFull => format!("{} filled", several(events(), "disk")),
        FaultKind::Members => format!("{} removed", several(events(), "replica")),
        FaultKind::Partition => {
            let by_proxies = format!(
                "{}, {} broken",
                frames(|it| it.dropped_by_cuts, "dropped"),
                several(of_proxies(context, |it| it.broken), "connection")
            );
            let has_counts = |it: &&StressVerdict| in_namespaces(it) && it.cuts_counted;
            let kernels = || {
                verdicts(context)
                    .filter(has_counts)
                    .map(|it| it.link_totals)
            };
            let by_kernel = format!(
                "in network namespaces {} dropped, {} rejected with a reset",
                several(sum(kernels().map(|it| it.dropped_by_cuts)), "packet"),
                several(sum(kernels().map(|it| it.broken)), "packet")
            );
            match (
                verdicts(context).any(|verdict| !in_namespaces(verdict)),
                kernels().next().is_some(),
            ) {
                (true, true) => format!("{by_proxies}; {by_kernel}"),
                (false, true) => by_kernel,
                (true, false) => by_proxies,
                (false, false) => "not counted".to_owned(),
            }
        }
        FaultKind::Delay | FaultKind::Throttle => {
            frames(|it| it.delayed, "delayed (delay and throttle)")
        }
        FaultKind::Loss => frames(|it| it.lost, "lost"),
        FaultKind::Duplicate => frames(|it| it.duplicated, "duplicated"),
        FaultKind::Reorder => frames(|it| it.reordered, "reordered"),
    }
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
    let mut table = table(context, "stress-operations", OPERATIONS_CAPTION, &columns);
    let mut found: BTreeMap<(Kind, Option<Consistency>), [u64; 3]> = BTreeMap::new();
    for of in verdicts(context).flat_map(|verdict| &verdict.check.operations) {
        let counts = found.entry((of.kind, of.consistency)).or_default();
        for (sum, more) in counts.iter_mut().zip([of.ok, of.failed, of.unknown]) {
            *sum = sum.saturating_add(more);
        }
    }
    for ((kind, consistency), [ok, failed, unknown]) in found {
        let (name, promise) = match consistency {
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
            Cell::count(ok),
            Cell::count(failed),
            Cell::count(unknown),
            Cell::text(promise),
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
    let mut table = table(context, "stress-staleness", STALENESS_CAPTION, &columns);
    for stress in &context.data.stress {
        let staleness = stress.verdict.as_ref().map(|it| &it.check.staleness);
        let Some(staleness) = staleness.filter(|it| it.reads > 0) else {
            continue;
        };
        let row = |measure: &str, of: Percentiles| {
            let mut cells = vec![
                Cell::text(marked(stress)),
                Cell::text(measure),
                Cell::count(staleness.reads),
            ];
            cells.extend([of.p50, of.p90, of.p99, of.max].map(Cell::count));
            cells
        };
        table.row(row("ms", staleness.milliseconds));
        table.row(row("messages", staleness.messages));
        table.row(row("log entries", staleness.log_entries));
    }
    table
}
