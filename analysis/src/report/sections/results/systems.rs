//! Several systems side by side.

use telegraft_formats::results::{Operation, ReadConsistency, RunLine};
use telegraft_formats::settings::Setting;
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::Kind;

use crate::groups::differences::{are_comparable, are_compared_systems};
use crate::groups::group::{Group, main_op};
use crate::groups::metric::Metric;
use crate::groups::pairing::{difference, in_same_trials};
use crate::input::data::Data;
use crate::input::run::{P50, P99};
use crate::input::system::{has_system_file, is_default};
use crate::lists::{distinct, grouped_by_fit};
use crate::number::Number;
use crate::prose::listed;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Table, TableId, Text, are_unknown};
use crate::report::wording::captions::kind_of_trials;
use crate::report::wording::cells::{self, estimate, rounded};
use crate::report::wording::phrases::{self, PER_SECOND, mix};
use crate::report::wording::trials;

const CAPTION: &str = "\
*Durable*: whether a write is on disk before it is acknowledged, checked by counting disk flushes with 1 client; *unknown* if \
the count is inconclusive. *Guarantees not used* in these runs, although the system may offer them: message *order* within a room, \
deduplication of retries (*once*), or *fresh reads* that see every acknowledged message. *Ratio*: throughput relative to the \
*baseline* row";

/// The caveat for systems that have no trial in common.
const NOT_INTERLEAVED: &str =
    " Trials were not interleaved, so machine drift may explain the difference.";

/// Returns the configurations of other systems that ran the same load as `one`.
pub(crate) fn other_systems<'c, 'a>(
    context: &'c Context<'a>,
    one: &'c Group<'a>,
) -> impl Iterator<Item = &'c Group<'a>> {
    let groups = context.groups.iter();
    groups.filter(move |other| are_compared_systems(one, other, &context.groups))
}

/// Returns a sort key that puts configurations with fewer non-default settings first. A choice by
/// this key does not depend on the order of the runs.
fn plainest_first<'a>(group: &Group<'a>) -> (usize, &'a str) {
    let non_default = Setting::except_system_and_replicas()
        .filter(|setting| setting.differs_from_default(group.config()));
    (non_default.count(), &group.config().config_hash)
}

/// Returns the configuration of the default system with which another system is compared. Several
/// fit if they differ in a setting that the other system lacks, such as the transport.
fn reference<'c, 'a>(context: &'c Context<'a>, group: &'c Group<'a>) -> Option<&'c Group<'a>> {
    let baseline = other_systems(context, group).filter(|other| is_default(other.config()));
    baseline.min_by_key(|other| plainest_first(other))
}

/// Sorts by workload, and puts configurations that differ only in the system next to each other.
/// The default system comes first.
pub(crate) fn side_by_side<'c, 'a>(
    context: &Context<'_>,
    groups: &[&'c Group<'a>],
) -> Vec<Vec<&'c Group<'a>>> {
    // The grouping below puts each configuration into the first set that fits. Sort the default
    // system's plainest configuration first, so that other systems land beside the one that they
    // are compared with.
    let mut groups = groups.to_vec();
    for same_workload in
        groups.chunk_by_mut(|one, other| one.config().workload == other.config().workload)
    {
        same_workload.sort_by_key(|group| {
            let (non_default_settings, _) = plainest_first(group);
            (!is_default(group.config()), non_default_settings)
        });
    }
    grouped_by_fit(groups, |set, group| {
        set.iter()
            .all(|other| are_compared_systems(other, group, &context.groups))
    })
}

/// Says whether a system syncs a write before it acknowledges it.
pub(crate) fn durability_label(group: &Group<'_>) -> &'static str {
    let mut runs = group.runs.iter();
    let has_count = runs.any(|run| run.config().flushes_per_write.is_some());
    match group.fsyncs_before_response() {
        Some(true) => "yes",
        Some(false) => "no",
        None if !has_count && group.config().hosts.is_some() => "not checked",
        None => "unknown",
    }
}

/// Lists the guarantees that a configuration does not use.
fn unused_guarantees(group: &Group<'_>) -> String {
    let row = group.config();
    let promises = row.promises();
    let reads = [Kind::Read, Kind::Inbox].map(Operation::Kind);
    let has_reads = group
        .operations()
        .into_iter()
        .any(|op| reads.iter().any(|read| op == read));
    let is_fresh = promises.has(Promise::FreshReads) && row.consistency != ReadConsistency::Local;
    let mut unused = Vec::new();
    if !promises.has(Promise::Order) {
        unused.push("order");
    }
    if !promises.has(Promise::Once) {
        unused.push("once");
    }
    if has_reads && !is_fresh {
        unused.push("fresh reads");
    }
    if unused.is_empty() {
        "–".to_owned()
    } else {
        unused.join(", ")
    }
}

/// Compares the subject with other systems in one sentence. All rates come from the same trials, if
/// any load has such trials.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    // A later directory may repeat a main configuration, interleaved with other systems.
    let main_groups = context.main_groups();
    let later = context.select(|group| group.directory() > 0 && !group.is_stress());
    let mut subject = [main_groups, later].concat();
    subject.retain(|group| {
        !group.is_open() && !group.included_runs.is_empty() && context.is_subject(group)
    });
    let sets = subject.into_iter().map(|subject| {
        let others =
            other_systems(context, subject).filter(|group| !group.included_runs.is_empty());
        std::iter::once(subject).chain(others).collect::<Vec<_>>()
    });
    let sets: Vec<_> = sets.filter(|set| set.len() > 1).collect();
    match sets.iter().find_map(|set| in_same_trials(set)) {
        Some(paired) => throughput_sentence(context, &paired.iter().collect::<Vec<_>>()),
        None => Some(throughput_sentence(context, sets.first()?)? + NOT_INTERLEAVED),
    }
}

/// Names the user's programs that only TLS keeps from being compared with Telegraft.
pub(crate) fn tls_note(whole: &Data) -> Option<String> {
    let has_tls = |row: &RunLine| is_default(row) && Setting::Tls.differs_from_default(row);
    if !whole.runs.iter().any(|run| has_tls(run.config())) {
        return None;
    }
    let context = Context::new(whole);
    let with_tls = context.select(|group| has_tls(group.config()) && !group.is_stress());
    let programs = context.select(|group| {
        let free = [Setting::System, Setting::Tls];
        has_system_file(group.config())
            && reference(&context, group).is_none()
            && (with_tls.iter()).any(|other| are_comparable(group, other, &free))
    });
    let names = distinct(programs.iter().map(|group| &group.config().system));
    (!names.is_empty()).then(|| {
        format!(
            "Telegraft ran with TLS and {} without, so these runs are not compared. \
             To compare them, measure Telegraft with --insecure.",
            listed(names, "and")
        )
    })
}

/// Whether all benchmarks are of one system that is not the default. [`table`] then compares nothing,
/// but still says what that system guarantees.
pub(crate) fn has_only_a_program(context: &Context<'_>) -> bool {
    let clusters = context.select(|group| !group.is_null_system());
    let systems = distinct(clusters.iter().map(|group| &group.config().system));
    systems.len() == 1 && !is_default(clusters[0].config())
}

/// Gives the throughput of each system, from the fastest. The first group is the subject's.
fn throughput_sentence(context: &Context<'_>, groups: &[&Group<'_>]) -> Option<String> {
    let named = |group: &&Group<'_>| {
        let rate = rounded(group.throughput(main_op(group))?);
        Some((group.config().system.to_string(), rate))
    };
    let mut rates: Vec<_> = groups.iter().filter_map(named).collect();
    if rates.len() < 2 {
        return None;
    }
    rates.sort_by(|(_, one), (_, other)| other.value.total_cmp(&one.value));
    let clause = |(nth, (name, rate)): (usize, &(String, Number))| match nth {
        0 => format!("{name} reaches {rate}{PER_SECOND}"),
        _ => format!("{name} {rate}"),
    };
    let mut load = phrases::load(context, groups[0], &[]);
    load.insert(0, mix(context, groups[0]));
    load.extend(phrases::fallback_reads(context, groups));
    Some(format!(
        "On {} ({}), {}, in {}.",
        Setting::Replicas.phrase(groups[0].config()),
        load.join(", "),
        listed(rates.iter().enumerate().map(clause), "and"),
        trials::count_and_length(groups)?
    ))
}

/// Names each system but the default one with its recorded version: `etcd 3.5.30`.
fn versions(groups: &[&Group<'_>]) -> Vec<String> {
    let rows = groups.iter().map(|group| group.config());
    let others = rows.filter(|row| !is_default(row));
    distinct(
        others.filter_map(|row| Some(format!("{} {}", row.system, row.system_version.as_ref()?))),
    )
}

/// Gives the [`versions`] in a sentence. Returns `None` if none was recorded.
pub(crate) fn versions_sentence(groups: &[&Group<'_>]) -> Option<String> {
    let versions = versions(groups);
    if versions.is_empty() {
        return None;
    }
    Some(format!("The runs used {}.", listed(versions, "and")))
}

/// Lists the systems with their results and guarantees.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let columns = [
        Column::text("workload", "workload"),
        Column::text("system", "system"),
        Column::number("ops_per_s", "ops/s", ""),
        Column::confidence_interval("ops_per_s_95", ""),
        Column::P50,
        Column::P99,
        Column::text("synced", "durable"),
        Column::text("not_used_here", "guarantees not used"),
        Column::number("ops_per_s_ratio", "ratio", ""),
        Column::confidence_interval("ops_per_s_ratio_95", ""),
        Column::text("ops_per_s_ratio_to", "baseline"),
        Column::text("ops_per_s_ratio_from", "computed from"),
    ];
    // List a configuration if any other system ran its workload, even with other settings: each
    // system may have its own best settings.
    let others = context.select(|group| !group.is_null_system() && !is_default(group.config()));
    let workloads = distinct(others.iter().map(|group| &group.config().workload));
    let groups = context
        .select(|group| !group.is_null_system() && workloads.contains(&&group.config().workload));
    let groups = side_by_side(context, &groups).concat();
    let caption = format!("{CAPTION}, in {}.", kind_of_trials(&groups));
    let mut table = context.table(TableId::Systems, &caption, &groups, &columns);
    let versions = versions(&groups);
    for group in groups {
        let row = group.config();
        let op = main_op(group);
        let [rate, interval] = estimate(group.throughput(op));
        let percentile = |per_mille| cells::percentile(group, op, per_mille);
        let baseline = reference(context, group);
        let comparison =
            baseline.and_then(|baseline| difference(group, baseline, op, Metric::OkPerS));
        let [ratio, ratio_interval] = cells::ratio(comparison, Number::sig3);
        if group.is_open() {
            table.fixed_rate_rows.push(table.rows.len());
        }
        table.about(&[group]).row(vec![
            Cell::text(&row.workload),
            cells::system(group),
            rate,
            interval,
            percentile(P50),
            percentile(P99),
            Cell::text(durability_label(group)),
            Cell::text(unused_guarantees(group)),
            ratio.with_doubts(cells::doubts(baseline.as_slice())),
            ratio_interval,
            match baseline {
                Some(baseline) if comparison.is_some() => Cell::text(baseline.system()),
                _ => Cell::Unknown,
            },
            cells::ratio_basis(comparison),
        ]);
    }
    if !versions.is_empty() {
        let versions = listed(&versions, "and");
        table
            .notes
            .push(Text::plain(format!("Versions: {versions}.")));
    }
    table.without_columns(|column, cells| {
        column.key.starts_with("ops_per_s_ratio") && are_unknown(cells)
    })
}
