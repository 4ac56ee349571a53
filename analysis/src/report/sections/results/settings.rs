//! The effects of settings: read modes, mailboxes, durability, targets, and a slower network or
//! disk.

use telegraft_formats::results::{LogStorage, Operation};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::Kind;

use super::replicas::{RATIO_COLUMNS, lost_quorum_note, ratio_cells};
use crate::groups::differences::{changed, differ_only_in_settings};
use crate::groups::group::{Group, main_op};
use crate::groups::metric::Metric;
use crate::groups::neighbours::Neighbours;
use crate::groups::pairing::difference;
use crate::groups::settings::Aspect;
use crate::input::op::Op;
use crate::report::context::{Context, by_workload};
use crate::report::document::{Cell, Column, Table, TableId};
use crate::report::wording::captions::kind_of_trials;
use crate::report::wording::cells::{self, estimate};
use crate::report::wording::phrases;

const READ_CAPTION: &str = "\
`linearizable`: the leader confirms its leadership with one round of heartbeats for all waiting \
reads (ReadIndex). `lease`: the leader relies on its lease instead. `local`: any \
replica responds from its own state, which may be stale.";

/// The maximum number of settings that may differ at once. Reads that need no leader are usually
/// sent to any replica, so two settings change together.
const MAX_CHANGES: usize = 2;

/// Two groups, and the difference between their settings.
pub(crate) struct SettingChange<'c, 'a> {
    pub(crate) group: &'c Group<'a>,
    pub(crate) base: &'c Group<'a>,
    /// Names the change in macros and in the keys of write-ups, so its words never change.
    pub(crate) id: String,
}

/// Pairs each configuration with the earlier one that differs in the fewest settings, at most two.
/// The suite's own configurations come first.
pub(crate) fn pairs<'c, 'a>(context: &'c Context<'a>) -> Vec<SettingChange<'c, 'a>> {
    let mut pairs = Vec::new();
    let mut may_differ: Vec<Setting> = Setting::except_system_and_replicas().collect();
    may_differ.retain(|setting| *setting != Setting::Rate);
    for same_workload in by_workload(&context.groups) {
        let varying = varying_aspects(same_workload);
        for (at, group) in same_workload.iter().enumerate() {
            let has_changes = |base: &Group<'_>, count: usize| {
                let differs = |column: &&usize| group.settings[**column] != base.settings[**column];
                varying.iter().filter(differs).count() == count
                    && differ_only_in_settings(group, base, &may_differ)
                    && !weigh_faults_differently(group, base)
            };
            let earlier = &same_workload[..at];
            let nearest = (1..=MAX_CHANGES)
                .find_map(|count| earlier.iter().find(|base| has_changes(base, count)));
            if let Some(base) = nearest
                && !group.is_null_system()
            {
                let id = changes(group, base).join(", ");
                pairs.push(SettingChange { group, base, id });
            }
        }
    }
    pairs
}

/// An outage weighs more in a shorter run, so such configurations get no ratio.
fn weigh_faults_differently(one: &Group<'_>, other: &Group<'_>) -> bool {
    (one.has_faults() || other.has_faults()) && one.runs[0].has_other_duration(other.runs[0])
}

/// Whether a difference in this aspect is a change of its own. The number of connections follows
/// the number of clients in a closed loop.
fn is_change(aspect: Aspect) -> bool {
    aspect != Aspect::Connections
}

/// Returns the positions in `Group::settings` at which some of these groups have a change.
fn varying_aspects(groups: &[Group<'_>]) -> Vec<usize> {
    let first = &groups[0].settings;
    let varies = |at: &usize| groups.iter().any(|group| group.settings[*at] != first[*at]);
    let changes = (0..first.len()).filter(|at| is_change(first[*at].0));
    changes.filter(varies).collect()
}

/// Names each setting in which `group` differs from `base`.
fn changes(group: &Group<'_>, base: &Group<'_>) -> Vec<String> {
    changed(&group.settings, &base.settings)
        .filter(|(aspect, ..)| is_change(*aspect))
        .map(|(name, new, old)| format!("{name} {new} instead of {old}"))
        .collect()
}

/// Compares each changed setting with the suite's own.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let columns = [
        Column::text("workload", "workload"),
        Column::text("op", "op"),
        Column::text("system", "baseline"),
        Column::text("change", "change"),
    ];
    let pairs = pairs(context);
    let groups: Vec<&Group<'_>> = pairs
        .iter()
        .flat_map(|pair| [pair.group, pair.base])
        .collect();
    let columns = [&columns[..], &RATIO_COLUMNS].concat();
    let caption = format!(
        "Ratios of the results with and without the change, from {}. Open \
         loops have a given rate, so only their latency is compared.",
        kind_of_trials(&groups)
    );
    let mut table = context.table(TableId::Settings, &caption, &groups, &columns);
    table.notes.extend(lost_quorum_note(&groups));
    for pair in pairs {
        for op in pair.group.operations() {
            let mut cells = cells::names(pair.base, op);
            cells.push(Cell::with_numbers(&pair.id).with_doubts(cells::doubts(&[pair.group])));
            cells.extend(ratio_cells(pair.group, pair.base, op));
            table.about(&[pair.group, pair.base]).row(cells);
        }
    }
    table.without_empty_columns()
}

/// The groups from which others differ only in the consistency and targets of reads.
fn with_read_modes<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let twins = Neighbours::among(&context.groups, &[Setting::Consistency, Setting::Targets]);
    let mut groups = context.select(|group| !group.is_null_system());
    groups.retain(|group| {
        twins
            .of(group)
            .any(|twin| !differ_only_in_settings(group, twin, &[Setting::Targets]))
    });
    groups
}

/// Compares the read modes of workloads that ran with several ones.
pub(crate) fn read_modes(context: &Context<'_>) -> Table {
    let columns = [
        Column::text("workload", "workload"),
        Column::text("op", "op"),
        Column::text("system", "system"),
        Column::text("consistency", "reads"),
        Column::text("targets", "targets"),
        Column::number("typical_per_s", "throughput", "ops/s"),
        Column::confidence_interval("typical_95_per_s", "ops/s"),
        Column::P50,
        Column::P99,
        Column::text("trials", "trials"),
    ];
    let groups = with_read_modes(context);
    let mut table = context.table(TableId::ReadModes, READ_CAPTION, &groups, &columns);
    for group in groups {
        let row = group.config();
        let reads = [Kind::Read, Kind::Inbox].map(Operation::Kind);
        let is_read = |op: &&Op| reads.iter().any(|read| **op == *read);
        for op in group.operations().into_iter().filter(is_read) {
            let [rate, interval] = estimate(group.throughput(op));
            let [p50, p99] = cells::p50_and_p99(group, op);
            let values = vec![
                Cell::text(&row.consistency),
                Cell::text(&row.targets),
                rate,
                interval,
                p50,
                p99,
                cells::trials(group),
            ];
            table
                .about(&[group])
                .row([cells::names(group, op), values].concat());
        }
    }
    table.explain_marked_percentiles().without_empty_columns()
}

/// Returns the configuration that equals `synced`, but has fsync off.
pub(crate) fn twin_without_fsync<'c, 'a>(
    context: &'c Context<'a>,
    synced: &Group<'_>,
) -> Option<&'c Group<'a>> {
    let has_fsync = |group: &Group<'_>| group.config().durability != LogStorage::NotSynced;
    if !has_fsync(synced) {
        return None;
    }
    context.groups.iter().find(|group| {
        !has_fsync(group) && differ_only_in_settings(group, synced, &[Setting::Durability])
    })
}

/// Compares throughput with and without fsync.
pub(crate) fn fsync_cost_finding(context: &Context<'_>) -> Option<String> {
    let mut closed_loops = context.main_closed_loops().into_iter();
    let (baseline, comparison) = closed_loops.find_map(|baseline| {
        let not_synced = twin_without_fsync(context, baseline)?;
        let op = main_op(baseline);
        Some((
            baseline,
            difference(not_synced, baseline, op, Metric::OkPerS)?,
        ))
    })?;
    let effect = phrases::lower_or_higher(comparison, phrases::PER_SECOND, "");
    let text = format!("Without fsync, throughput is {effect}");
    let unshared = comparison.unshared_setting();
    let load = phrases::cluster_and_load(context, baseline, unshared.as_slice());
    let common = [baseline.config().workload.clone(), load];
    Some(phrases::ended_comparison(&text, &common, &[comparison]))
}
