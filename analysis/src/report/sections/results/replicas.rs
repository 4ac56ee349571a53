//! The effect of the number of replicas.

use telegraft_formats::settings::Setting;

use super::sharing;
use crate::groups::differences::{same_but, same_but_replicas};
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::groups::pairing::difference;
use crate::input::op::Op;
use crate::input::system::has_system_file;
use crate::number::Number;
use crate::report::document::{Cell, Column, Table, Text};
use crate::report::wording::cells;
use crate::report::wording::context::{Context, USUAL_REPLICAS, kind_of_trials};
use crate::report::wording::phrases::{self, PER_SECOND, ended_comparison, main_op, mix, number};

const COLUMNS: [Column; 4] = [
    Column::text("workload", "workload"),
    Column::text("op", "op"),
    Column::text("system", "system"),
    Column::text("of", "compared with"),
];

/// The columns of [`ratio_cells`].
pub(crate) const RATIO_COLUMNS: [Column; 9] = [
    Column::number("ops_per_s_ratio", "throughput ratio", ""),
    Column::interval("ops_per_s_ratio_95", "95 % interval", ""),
    Column::number("p50_ratio", "p50 ratio", "").file_only(),
    Column::interval("p50_ratio_95", "95 % interval", "").file_only(),
    Column::number("p99_ratio", "p99 ratio", ""),
    Column::interval("p99_ratio_95", "95 % interval", ""),
    Column::text("ops_per_s_ratio_from", "throughput ratio from").page_only(),
    Column::text("p50_ratio_from", "p50 ratio from").file_only(),
    Column::text("p99_ratio_from", "p99 ratio from").page_only(),
];

/// Compares each number of replicas with the usual one.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let pairs = pairs(context);
    let groups: Vec<&Group<'_>> = pairs
        .iter()
        .flat_map(|(group, base)| [*group, *base])
        .collect();
    let caption = format!(
        "The results of a cluster divided by those of the cluster that it is compared with, which differs only in the number of \
         replicas. The 95 % intervals come from {}. Open loops have a given rate, so only their response times are compared.",
        kind_of_trials(&groups)
    );
    let mut table = context.table(
        "replicas",
        &caption,
        &groups,
        &[&COLUMNS[..], &RATIO_COLUMNS].concat(),
    );
    for (group, base) in pairs {
        for op in group.operations() {
            let ratios = ratio_cells(group, base, op);
            if ratios.iter().all(|ratio| *ratio == Cell::Unknown) {
                continue;
            }
            table.row([cells::names(group, op), vec![cells::system(base)], ratios].concat());
        }
    }
    table.without_empty_columns()
}

/// Returns the ratios of throughput, p50 and p99, with their intervals, and then their own figures.
pub(crate) fn ratio_cells(group: &Group<'_>, base: &Group<'_>, op: &Op) -> Vec<Cell> {
    let found = Metric::EACH.map(|metric| difference(group, base, op, metric));
    let ratios = found
        .into_iter()
        .flat_map(|it| cells::ratio(it, Number::sig3));
    ratios.chain(found.map(cells::own_figures)).collect()
}

/// Says how the throughput and the p99 of a group differ from those of `base`, if that is known. `change` names the
/// `changed` settings with both values. The end of the sentence has what the two groups share.
pub(crate) fn comparison(
    context: &Context<'_>,
    [group, base]: [&Group<'_>; 2],
    change: &str,
    changed: &[Setting],
) -> Option<Text> {
    let [rate, p99] =
        [Metric::OkPerS, Metric::P99].map(|it| difference(group, base, main_op(group), it));
    let trials = p99.or(rate)?.ratio.trials;
    let rate = rate.map(|rate| format!("the cluster handles {}", phrases::operations(rate)));
    let p99 = p99.map(|p99| format!("the p99 is {}", phrases::latency(p99)));
    let effect = rate
        .into_iter()
        .chain(p99)
        .reduce(|rate, p99| format!("{rate}, and {p99}"))?;
    let mut shared = vec![group.any().workload.clone()];
    if !changed.contains(&Setting::Replicas) {
        shared.push(phrases::replicas(context, group));
    }
    let said = [changed, &context.constant(group, &[Setting::MessageBytes])].concat();
    shared.extend(phrases::load(context, group, &said));
    let text = format!("{change}, {effect}");
    Some(Text::plain(ended_comparison(&text, &shared, trials)))
}

/// Returns the clusters that differ from `usual` only in their number of replicas, from the smallest. There are at least two.
pub(super) fn sizes_of<'c, 'a>(
    context: &'c Context<'a>,
    usual: &Group<'_>,
) -> Option<Vec<&'c Group<'a>>> {
    let mut groups =
        context.select(|group| same_but_replicas(group, usual) && !group.counted.is_empty());
    groups.sort_by_key(|group| group.any().replicas);
    (groups.len() > 1).then_some(groups)
}

/// Returns the sizes of the first usual cluster that was measured in several. Closed loops come first. If they were also
/// measured with a share of a processor each, that curve comes before the one on the whole machine.
pub(crate) fn curves<'c, 'a>(context: &'c Context<'a>) -> Vec<Vec<&'c Group<'a>>> {
    let mut usual = context.usual_groups();
    usual.sort_by_key(|group| (group.directory(), group.is_open()));
    // A later directory may have sizes that the first one lacks.
    let is_later = |it: &&Group<'_>| it.directory() > 0 && !it.is_stress();
    usual.extend(context.groups.iter().filter(is_later));
    let Some(sizes) = usual.into_iter().find_map(|it| sizes_of(context, it)) else {
        return Vec::new();
    };
    let has_share = |group: &Group<'_>| group.any().cpus().is_some();
    let is_twin = |it: &&Group<'_>| {
        has_share(it)
            && (sizes.iter()).any(|own| !has_share(own) && same_but(it, own, &[Setting::Cpus]))
    };
    let mut twins = context.groups.iter().filter(is_twin);
    let with_shares = twins.find_map(|it| sizes_of(context, it));
    with_shares.into_iter().chain([sizes]).collect()
}

/// Says what larger clusters change in the main table, and then how much of that comes from shared processors.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let curves = curves(context);
    let main = curves.last()?;
    let (text, trials) = effect(context, main, true)?;
    let load = if main[0].is_open() {
        main[0].any().workload.clone()
    } else {
        mix(context, main[0])
    };
    let common = [vec![load], phrases::load(context, main[0], &[])].concat();
    let mut sentences = vec![ended_comparison(&text, &common, trials)];
    if let [shares, main] = &curves[..] {
        sentences.extend(with_shares(shares, main));
    }
    sentences.extend(lower_bound(&curves));
    sentences.extend(busy(&curves[0]));
    Some(sentences.join(" "))
}

/// Says what the largest cluster of both curves loses with a share for each replica, and so what the shared processors cost it.
fn with_shares(shares: &[&Group<'_>], main: &[&Group<'_>]) -> Option<String> {
    let twin = |own: &Group<'_>| {
        shares
            .iter()
            .find(|it| it.any().replicas == own.any().replicas)
    };
    let largest = main[1..].iter().rfind(|it| twin(it).is_some())?;
    let together = difference(largest, main[0], main_op(largest), Metric::OkPerS)?;
    let apart = difference(
        twin(largest)?,
        twin(main[0])?,
        main_op(largest),
        Metric::OkPerS,
    )?;
    let effect = match apart.unseen_range() {
        Some(range) => format!("show no clear loss ({range})"),
        None => format!("handle {}", phrases::throughput(apart, "", None)),
    };
    let conclusion = match apart.ratio.interval.zip(together.ratio.interval) {
        Some((own, shared)) if shared.high < own.low.min(1.0) => {
            // Readers subtract the rounded figures.
            let [all, rest] =
                [together, apart].map(|it| ((1.0 - it.ratio.value).max(0.0) * 100.0).round());
            format!(
                " So shared processors cause up to {} of the {all} percentage points.",
                all - rest
            )
        }
        Some(_) => " So these trials cannot blame a loss on shared processors.".to_owned(),
        None => String::new(),
    };
    Some(format!(
        "With {}, {} {effect}{}.{conclusion}",
        phrases::setting(Setting::Cpus, shares[0].any()),
        number(largest.any().replicas),
        phrases::untested(apart.ratio.trials)
    ))
}

/// Says if shares understate the loss of the largest cluster. The limiter's stops cost each leader about the same processor time,
/// which brings their rates together. The leaders' times without shares show by how much.
fn lower_bound(curves: &[Vec<&Group<'_>>]) -> Option<String> {
    let shares = curves
        .first()
        .filter(|it| it[0].any().cpus().is_some() && !it[0].is_open())?;
    let unlimited_us = |own: &Group<'_>| {
        let mut unlimited = curves.get(1)?.iter();
        sharing::leader_us(unlimited.find(|it| it.any().replicas == own.any().replicas)?)
    };
    let mut larger = shares[1..].iter().rev();
    let Some((largest, expected)) =
        larger.find_map(|it| Some((it, unlimited_us(shares[0])? / unlimited_us(it)?)))
    else {
        return Some("Shares may understate a loss.".to_owned());
    };
    let found = difference(largest, shares[0], main_op(largest), Metric::OkPerS)?;
    let [found, expected] = [found.ratio.value, expected].map(|it| ((1.0 - it) * 100.0).round());
    (expected > found.max(0.0)).then(|| {
        let replicas = number(largest.any().replicas);
        format!("The loss with shares is a lower bound: the leader's processor time without them suggests {expected} % for {replicas}.")
    })
}

/// Says if the replicas of the largest cluster competed for processors.
fn busy(sizes: &[&Group<'_>]) -> Option<String> {
    let text = match sizes[0].any().cpus() {
        Some(_) => "The machine was busy, so the replicas may not have got their shares.",
        // A user's program may not survive the stops of a share.
        None if has_system_file(sizes[0].any()) => {
            "The replicas shared the machine's busy processors."
        }
        None => {
            "The replicas shared the machine's busy processors; --cpus 0.1 gives each its own share."
        }
    };
    sharing::competed(sizes.last()?).then(|| text.to_owned())
}

/// Gives the cost on the whole machine after that with a share each, or says that the replicas competed for processors.
pub(crate) fn on_sharing(context: &Context<'_>) -> Option<String> {
    let curves = curves(context);
    let whole = curves.get(1).and_then(|sizes| {
        let (effect, trials) = effect(context, sizes, false)?;
        let how = busy(sizes).map_or("With all", |_| "When they compete for the");
        Some(format!(
            "{how} processors of one machine, {effect}{}.",
            phrases::untested(trials)
        ))
    });
    let sentences = [lower_bound(&curves), busy(curves.first()?), whole]
        .into_iter()
        .flatten();
    sentences.reduce(|first, next| format!("{first} {next}"))
}

/// Compares the usual and the largest cluster with the smallest, and says in how many trials. For open loops, it compares the median of
/// the largest. Only the first sentence of an answer names replicas and operations.
fn effect(context: &Context<'_>, sizes: &[&Group<'_>], is_first: bool) -> Option<(String, usize)> {
    let (smallest, largest) = (*sizes.first()?, *sizes.last()?);
    let fewest = number(smallest.any().replicas);
    if smallest.is_open() {
        let found = difference(largest, smallest, main_op(largest), Metric::P50)?;
        let text = format!(
            "with {} instead of {fewest}, the median response time is {}",
            phrases::replicas(context, largest),
            phrases::latency(found),
        );
        return Some((text, found.ratio.trials));
    }
    let (mut parts, mut trials) = (Vec::new(), usize::MAX);
    let named = [USUAL_REPLICAS, largest.any().replicas];
    for more in sizes[1..]
        .iter()
        .filter(|it| named.contains(&it.any().replicas))
    {
        let found = difference(more, smallest, main_op(more), Metric::OkPerS)?;
        trials = trials.min(found.ratio.trials);
        let (who, unit) = if parts.is_empty() && is_first {
            (phrases::replicas(context, more), PER_SECOND)
        } else {
            (number(more.any().replicas), "")
        };
        let how = phrases::throughput(found, unit, Some(&fewest));
        parts.push(format!("{who} handle {how}"));
    }
    Some((parts.join("; "), trials))
}

/// Pairs each group with the one that differs only in the number of replicas and has the usual
/// number, or else the smallest one.
pub(crate) fn pairs<'c, 'a>(context: &'c Context<'a>) -> Vec<(&'c Group<'a>, &'c Group<'a>)> {
    let with_base = |group: &'c Group<'a>| {
        let groups = context.groups.iter();
        let similar = groups.filter(|other| same_but_replicas(group, other));
        let size = |it: &Group<'_>| it.any().replicas;
        let base = similar.min_by_key(|it| (size(it) != USUAL_REPLICAS, size(it)))?;
        (size(base) != size(group)).then_some((group, base))
    };
    let groups = context.select(|group| !group.is_baseline() && !group.is_stress());
    groups.into_iter().filter_map(with_base).collect()
}

/// Returns a sentence for each workload and number of replicas.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let pairs = pairs(context).into_iter();
    let sentences = pairs.filter_map(|(group, base)| {
        let change = format!(
            "with {} instead of {}",
            phrases::replicas(context, group),
            number(base.any().replicas)
        );
        comparison(context, [group, base], &change, &[Setting::Replicas])
    });
    sentences.collect()
}
