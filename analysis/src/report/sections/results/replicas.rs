//! The effect of the number of replicas.

use std::cmp::Reverse;

use telegraft_formats::settings::Setting;

use super::sharing;
use crate::groups::differences::{differ_only_in_replicas, differ_only_in_settings};
use crate::groups::faults::{any_lost_quorum, differ_in_quorum, fault_free};
use crate::groups::group::{Group, main_op};
use crate::groups::metric::Metric;
use crate::groups::neighbours::Neighbours;
use crate::groups::pairing::{Difference, difference, difference_despite_quorum, in_same_trials};
use crate::input::op::Op;
use crate::lists::present;
use crate::number::{Number, signed_percent};
use crate::prose::{capitalized, listed, text_if};
use crate::report::context::{Context, MAIN_CLUSTER_SIZE};
use crate::report::document::{Cell, Column, Table, TableId, Text};
use crate::report::sections::finding::{Content, Finding, Marks, Qualifiers, paragraph};
use crate::report::wording::captions::kind_of_trials;
use crate::report::wording::caveats::waits_for_ack;
use crate::report::wording::cells;
use crate::report::wording::phrases;

const DELAYED_ACKS: &str =
    "Delayed ACKs may limit the smallest cluster, and so hide part of that cost.";

const COLUMNS: [Column; 4] = [
    Column::text("workload", "workload"),
    Column::text("op", "op"),
    Column::text("system", "system"),
    Column::text("of", "compared with"),
];

/// The columns of [`ratio_cells`].
pub(crate) const RATIO_COLUMNS: [Column; 9] = [
    Column::number("ops_per_s_ratio", "throughput ratio", "").in_group("ratio", "throughput"),
    Column::confidence_interval("ops_per_s_ratio_95", ""),
    Column::number("p50_ratio", "p50 ratio", "")
        .in_group("ratio", "p50")
        .of(Metric::P50)
        .file_only(),
    Column::confidence_interval("p50_ratio_95", "").file_only(),
    Column::number("p99_ratio", "p99 ratio", "")
        .in_group("ratio", "p99")
        .of(Metric::P99),
    Column::confidence_interval("p99_ratio_95", ""),
    Column::text("ops_per_s_ratio_from", "throughput ratio computed from")
        .in_group("ratio computed from", "throughput")
        .page_only(),
    Column::text("p50_ratio_from", "p50 ratio computed from")
        .in_group("ratio computed from", "p50")
        .file_only(),
    Column::text("p99_ratio_from", "p99 ratio computed from")
        .in_group("ratio computed from", "p99")
        .page_only(),
];

/// Compares each number of replicas with the default cluster size.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let pairs = pairs(context);
    let groups: Vec<&Group<'_>> = pairs
        .iter()
        .flat_map(|(group, base)| [*group, *base])
        .collect();
    let caption = format!(
        "Ratios between clusters that differ only in the number of replicas, from {}. \
         Open loops have a given rate, so only their latency is compared.",
        kind_of_trials(&groups)
    );
    let mut table = context.table(
        TableId::Replicas,
        &caption,
        &groups,
        &[&COLUMNS[..], &RATIO_COLUMNS].concat(),
    );
    table.notes.extend(lost_quorum_note(&groups));
    for (group, base) in pairs {
        for op in group.operations() {
            let ratios = ratio_cells(group, base, op);
            if ratios.iter().all(|ratio| *ratio == Cell::Unknown) {
                continue;
            }
            table
                .about(&[group, base])
                .row([cells::names(group, op), vec![cells::system(base)], ratios].concat());
        }
    }
    table.without_empty_columns()
}

pub(crate) fn lost_quorum_note(groups: &[&Group<'_>]) -> Option<Text> {
    if !groups
        .iter()
        .any(|group| differ_in_quorum(group, groups[0]))
    {
        return None;
    }
    Some(Text::warning(
        "A cluster that lost its quorum has no ratio to one that did not.",
    ))
}

/// Returns the ratios of throughput, p50 and p99 with their CIs, and then the values behind them.
pub(crate) fn ratio_cells(group: &Group<'_>, base: &Group<'_>, op: &Op) -> Vec<Cell> {
    let comparisons =
        Metric::COMPARED.map(|metric| difference_despite_quorum(group, base, op, metric));
    let ratios = comparisons
        .into_iter()
        .flat_map(|difference| cells::ratio(difference, Number::sig3));
    let cells = ratios.chain(comparisons.map(cells::ratio_basis));
    cells
        .map(|cell| withheld_without_quorum(cell, group, base))
        .collect()
}

/// Replaces a ratio by a marked dash if only one side lost its quorum.
pub(crate) fn withheld_without_quorum(ratio: Cell, group: &Group<'_>, base: &Group<'_>) -> Cell {
    ratio.withheld_if(differ_in_quorum(group, base))
}

/// Returns the clusters that differ from `main` only in their number of replicas, from the
/// smallest. There are at least two.
pub(crate) fn sizes_of<'c, 'a>(
    context: &'c Context<'a>,
    main: &Group<'_>,
) -> Option<Vec<&'c Group<'a>>> {
    let mut groups = context
        .select(|group| differ_only_in_replicas(group, main) && !group.included_runs.is_empty());
    groups.sort_by_key(|group| group.config().replicas);
    // Without `suite.toml`, two configurations can agree in every known setting.
    groups.dedup_by_key(|group| group.config().replicas);
    if groups.len() < 2 {
        return None;
    }
    Some(groups)
}

/// Returns one main configuration at each measured cluster size, preferring closed loops. If it
/// was also measured with CPU limits, the curve with limits comes first.
pub(crate) fn curves<'c, 'a>(context: &'c Context<'a>) -> Vec<Vec<&'c Group<'a>>> {
    let mut main = context.main_groups();
    main.sort_by_key(|group| (group.directory(), group.is_open()));
    // A later directory may have sizes that the first one lacks.
    let is_later = |group: &&Group<'_>| group.directory() > 0 && !group.is_stress();
    main.extend(context.groups.iter().filter(is_later));
    // Prefer the first directory, then closed loops, then the curve with the most valid sizes.
    let sizes = main
        .into_iter()
        .filter_map(|group| sizes_of(context, group));
    let Some(sizes) = sizes.min_by_key(|curve| {
        (
            curve[0].directory(),
            curve[0].is_open(),
            Reverse(curve.len()),
        )
    }) else {
        return Vec::new();
    };
    let has_cpu_limit = |group: &Group<'_>| group.config().cpus().is_some();
    let is_twin = |group: &&Group<'_>| {
        has_cpu_limit(group)
            && (sizes.iter()).any(|other| {
                !has_cpu_limit(other) && differ_only_in_settings(group, other, &[Setting::Cpus])
            })
    };
    let mut twins = context.groups.iter().filter(is_twin);
    let limited = twins.find_map(|group| sizes_of(context, group));
    limited.into_iter().chain([sizes]).collect()
}

/// Gives the effect of more replicas in the main table, and then under CPU limits.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let curves = curves(context);
    let main_first = curves.iter().rev();
    let findings: Vec<Finding> = main_first
        .zip([None, Some(Setting::Cpus)])
        .map_while(|(sizes, limit)| effect_under(context, sizes, limit))
        .collect();
    let contention = contention(context, curves.first()?);
    (!findings.is_empty()).then(|| present([Some(paragraph(&findings)), contention]).join(" "))
}

/// Compares the default and the largest cluster with the smallest. For open loops, it compares the
/// median of the largest.
pub(crate) fn effect(context: &Context<'_>, sizes: &[&Group<'_>]) -> Option<Finding> {
    effect_under(context, sizes, None)
}

/// Like [`effect`], with the setting `limit` at the beginning of the sentence.
fn effect_under(
    context: &Context<'_>,
    sizes: &[&Group<'_>],
    limit: Option<Setting>,
) -> Option<Finding> {
    let [smallest, .., largest] = *sizes else {
        return None;
    };
    if sizes.iter().any(|group| any_lost_quorum(group)) {
        return None;
    }
    let metric = if smallest.is_open() {
        Metric::P50
    } else {
        Metric::OkPerS
    };
    // Readers compare the curves with and without CPU limits, so both have the end of the shorter.
    let curves = curves(context);
    let ends = curves.iter().filter_map(|curve| curve.last());
    let ends: Vec<usize> = ends.map(|end| end.config().replicas).collect();
    let mut quoted = vec![smallest];
    let mut larger = Vec::new();
    for &group in &sizes[1..] {
        let size = group.config().replicas;
        let is_default = size == MAIN_CLUSTER_SIZE && !group.is_open();
        if group == largest || ends.contains(&size) || is_default {
            larger.push((size, difference(group, smallest, main_op(group), metric)?));
            quoted.push(group);
        }
    }
    let unshared = larger
        .iter()
        .find_map(|(_, ratio)| ratio.unshared_setting());
    let omitted = present([unshared, limit]);
    let [load, settings] = [phrases::load, phrases::settings].map(|describe| {
        let workload = smallest.config().workload.clone();
        [vec![workload], describe(context, smallest, &omitted)].concat()
    });
    let under_limit = limit
        .map_or_default(|limit| format!(" under {}", phrases::setting(limit, smallest.config())));
    let delayed_acks = waits_for_ack(smallest).then(|| DELAYED_ACKS.to_owned());
    Some(Finding {
        anchor: "replicas",
        content: Content::Sizes {
            smallest: phrases::replicas(context, smallest) + &under_limit,
            larger,
        },
        qualifiers: Qualifiers::of_part(&load, &settings),
        caveats: present([finding_across_loads(context, sizes), delayed_acks]),
        marks: Marks::new(context, &quoted, &[metric]),
    })
}

/// Returns what [`answer`] says beyond the table of costs.
pub(crate) fn remarks(context: &Context<'_>) -> Option<String> {
    let curves = curves(context);
    let remarks = present([
        finding_across_loads(context, curves.last()?),
        contention(context, curves.first()?),
    ]);
    (!remarks.is_empty()).then(|| remarks.join(" "))
}

/// Says so if the replicas of the largest cluster competed for CPU.
pub(crate) fn contention(context: &Context<'_>, sizes: &[&Group<'_>]) -> Option<String> {
    Some(capitalized(sharing::contention(context, sizes)?) + ".")
}

/// Whether the table of costs has the curve that [`answer`] is about.
pub(crate) fn is_answer_on_main_group(context: &Context<'_>) -> bool {
    let main = context.main_groups();
    let curve = curves(context).pop().unwrap_or_default();
    curve.iter().any(|group| main.contains(group))
}

/// The smallest and the largest cluster under one load.
pub(crate) struct SizeComparison<'c, 'a> {
    pub(crate) small: &'c Group<'a>,
    large: &'c Group<'a>,
    throughput: Difference,
}

/// Whether two groups ran on the same cluster under the same conditions, whatever their load.
fn is_same_cluster(one: &Group<'_>, other: &Group<'_>) -> bool {
    let mut conditions = Setting::except_system_and_replicas()
        .filter(|setting| !setting.is_load() && *setting != Setting::Variant);
    one.config().replicas == other.config().replicas
        && one.runs[0].pool() == other.runs[0].pool()
        && one.config().system == other.config().system
        && conditions.all(|setting| setting.of(one.config()) == setting.of(other.config()))
}

/// Compares the two ends of `sizes` under each closed loop that ran on both. Returns nothing unless
/// the result of `sizes` themselves is inconclusive.
pub(crate) fn comparisons_across_loads<'c, 'a>(
    context: &'c Context<'a>,
    sizes: &[&Group<'_>],
) -> Vec<SizeComparison<'c, 'a>> {
    let [small, .., large] = *sizes else {
        return Vec::new();
    };
    let main_result = difference(large, small, main_op(large), Metric::OkPerS);
    if !main_result.is_some_and(|change| change.is_inconclusive()) {
        return Vec::new();
    }
    let mut comparisons = Vec::new();
    for curve in fault_free(context.curves_of(Setting::Replicas)) {
        if let Some(&small) = curve.iter().find(|group| is_same_cluster(group, small))
            && let Some(&large) = curve.iter().find(|group| is_same_cluster(group, large))
            && let Some(throughput) = difference(large, small, main_op(large), Metric::OkPerS)
            && !large.has_elections()
        {
            comparisons.push(SizeComparison {
                small,
                large,
                throughput,
            });
        }
    }
    comparisons
}

/// Sums up all loads if the main one is inconclusive. Every load counts, to avoid cherry-picking.
fn finding_across_loads(context: &Context<'_>, sizes: &[&Group<'_>]) -> Option<String> {
    let loads = comparisons_across_loads(context, sizes);
    let [SizeComparison { small, large, .. }, _, ..] = loads[..] else {
        return None;
    };
    let mut pairs = 0;
    let mut slower = 0;
    for paired in loads
        .iter()
        .filter_map(|load| in_same_trials(&[load.small, load.large]))
    {
        let rates = |group: &Group<'_>| group.ok_per_s_by_trial(main_op(group));
        for (small_rate, large_rate) in rates(&paired[0]).into_iter().zip(rates(&paired[1])) {
            pairs += 1;
            slower += usize::from(large_rate < small_rate);
        }
    }
    let mut changes = Vec::new();
    for comparison in &loads {
        if comparison.throughput.is_significant() {
            let workload = &comparison.large.config().workload;
            let unshared = comparison.throughput.unshared_setting();
            let load = phrases::load(context, comparison.large, unshared.as_slice()).join(", ");
            let percent = signed_percent(comparison.throughput.ratio.value);
            changes.push(format!("{percent} % in {workload} ({load})"));
        }
    }
    let significant = format!(
        " The change is significant for {} of these loads: {}.",
        changes.len(),
        listed(&changes, "and")
    );
    let significant = text_if(!changes.is_empty(), significant);
    Some(format!(
        "Across {} loads, {} were slower than {} in {slower} of {pairs} paired trials.{significant}",
        loads.len(),
        phrases::size(large.config().replicas),
        small.config().replicas
    ))
}

/// Pairs each group with the one that differs only in the number of replicas and has the default
/// number, or else the smallest one.
pub(crate) fn pairs<'c, 'a>(context: &'c Context<'a>) -> Vec<(&'c Group<'a>, &'c Group<'a>)> {
    let sizes = Neighbours::among(&context.groups, &[Setting::Replicas]);
    let with_base = |group: &'c Group<'a>| {
        let similar = sizes.of(group);
        let size = |cluster: &Group<'_>| cluster.config().replicas;
        let base =
            similar.min_by_key(|cluster| (size(cluster) != MAIN_CLUSTER_SIZE, size(cluster)))?;
        if size(base) == size(group) {
            return None;
        }
        Some((group, base))
    };
    let groups = context.select(|group| !group.is_null_system() && !group.is_stress());
    groups.into_iter().filter_map(with_base).collect()
}
