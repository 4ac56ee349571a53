//! The effect of the number of replicas.

use std::cmp::Reverse;

use telegraft_formats::results::RunLine;
use telegraft_formats::settings::Setting;

use super::sharing;
use crate::groups::differences::{same_but, same_but_replicas};
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::groups::pairing::{Difference, difference, in_same_trials};
use crate::input::op::Op;
use crate::lists::{listed, present, text_if};
use crate::number::{Number, signed_percent};
use crate::report::document::{Cell, Column, Table, TableId};
use crate::report::sections::preconditions::Claim;
use crate::report::wording::cells;
use crate::report::wording::context::{Context, USUAL_REPLICAS, kind_of_trials};
use crate::report::wording::phrases::{self, PER_SECOND, ended_comparison, main_op};

const UNDERSTATED: &str = "CPU limits may understate the drop";

const COLUMNS: [Column; 4] = [
    Column::text("workload", "workload"),
    Column::text("op", "op"),
    Column::text("system", "system"),
    Column::text("of", "compared with"),
];

/// The columns of [`ratio_cells`].
pub(crate) const RATIO_COLUMNS: [Column; 9] = [
    Column::number("ops_per_s_ratio", "throughput ratio", ""),
    Column::interval("ops_per_s_ratio_95", "95 % CI", ""),
    Column::number("p50_ratio", "p50 ratio", "").file_only(),
    Column::interval("p50_ratio_95", "95 % CI", "").file_only(),
    Column::number("p99_ratio", "p99 ratio", ""),
    Column::interval("p99_ratio_95", "95 % CI", ""),
    Column::text("ops_per_s_ratio_from", "throughput ratio computed from").page_only(),
    Column::text("p50_ratio_from", "p50 ratio computed from").file_only(),
    Column::text("p99_ratio_from", "p99 ratio computed from").page_only(),
];

/// Compares each number of replicas with the usual one.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let pairs = pairs(context);
    let groups: Vec<&Group<'_>> = pairs
        .iter()
        .flat_map(|(group, base)| [*group, *base])
        .collect();
    let caption = format!(
        "Ratios between clusters that differ only in the number of replicas, with 95 % CIs from {}. \
         Open loops have a given rate, so only their latency is compared.",
        kind_of_trials(&groups)
    );
    let mut table = context.table(
        TableId::Replicas,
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

/// Returns the clusters that differ from `usual` only in their number of replicas, from the smallest. There are at least two.
pub(crate) fn sizes_of<'c, 'a>(
    context: &'c Context<'a>,
    usual: &Group<'_>,
) -> Option<Vec<&'c Group<'a>>> {
    let mut groups =
        context.select(|group| same_but_replicas(group, usual) && !group.valid_runs.is_empty());
    groups.sort_by_key(|group| group.config().replicas);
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
    // A curve whose largest cluster has no valid trial gives way to a whole one.
    let sizes = usual.into_iter().filter_map(|it| sizes_of(context, it));
    let Some(sizes) =
        sizes.min_by_key(|it| (it[0].directory(), it[0].is_open(), Reverse(it.len())))
    else {
        return Vec::new();
    };
    let has_share = |group: &Group<'_>| group.config().cpus().is_some();
    let is_twin = |it: &&Group<'_>| {
        has_share(it)
            && (sizes.iter()).any(|own| !has_share(own) && same_but(it, own, &[Setting::Cpus]))
    };
    let mut twins = context.groups.iter().filter(is_twin);
    let with_shares = twins.find_map(|it| sizes_of(context, it));
    with_shares.into_iter().chain([sizes]).collect()
}

/// Says what larger clusters change in the main table, and then what they change with a share of a processor each.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let curves = curves(context);
    let main = curves.last()?;
    let (text, ratios) = effect(context, main)?;
    let load = main[0].config().workload.clone();
    let common = [vec![load], phrases::load(context, main[0], &[])].concat();
    let mut first = ended_comparison(&text, &common, &ratios);
    if let Some(others) = by_other_loads(context, main) {
        first = format!("{first} {others}");
    }
    Some(first + &remarks(context, &curves, WithShares::of(&curves)))
}

/// Returns a further sentence on CPU limits and on contention for CPUs. It begins with a space, or is empty.
fn remarks(
    context: &Context<'_>,
    curves: &[Vec<&Group<'_>>],
    shares: Option<WithShares<'_>>,
) -> String {
    let clauses = present([
        shares.map(WithShares::effect),
        lower_bound(curves).map(|_| UNDERSTATED.to_owned()),
        curves
            .first()
            .and_then(|sizes| sharing::contention(context, sizes))
            .map(str::to_owned),
    ]);
    text_if(
        !clauses.is_empty(),
        format!(" {}", sentence(&clauses.join("; "))),
    )
}

/// Returns the smallest and the largest cluster of each closed loop that was measured with both ends of `sizes`, and under the
/// same conditions. Returns none if `sizes` themselves settle what the largest cluster costs.
pub(crate) fn further_evidence<'c, 'a>(
    context: &'c Context<'a>,
    sizes: &[&Group<'_>],
) -> Vec<([&'c Group<'a>; 2], Difference)> {
    let [small, .., large] = *sizes else {
        return Vec::new();
    };
    let conditions = Setting::further().filter(|it| !it.is_load());
    let conditions = Vec::from_iter(conditions);
    let ends = |curve: Vec<&'c Group<'a>>| {
        let like = |own: &Group<'_>| {
            let is_like = |it: &&Group<'_>| {
                it.config().replicas == own.config().replicas
                    && it.runs[0].pool() == own.runs[0].pool()
                    && it.config().system == own.config().system
                    && (conditions.iter()).all(|of| of.of(it.config()) == of.of(own.config()))
            };
            curve.iter().copied().find(is_like)
        };
        let (small, large) = (like(small)?, like(large)?);
        let found = difference(large, small, main_op(large), Metric::OkPerS)?;
        (!large.has_faults() && !large.has_elections()).then_some(([small, large], found))
    };
    let curves = context.curves_of(Setting::Replicas).into_iter();
    let own = difference(large, small, main_op(large), Metric::OkPerS);
    let is_needed = own.is_some_and(|it| it.is_inconclusive());
    curves.filter(|_| is_needed).filter_map(ends).collect()
}

/// Says what all loads together show of a cost that one load leaves unsettled. It counts every load, so that it picks no lucky one.
pub(crate) fn by_other_loads(context: &Context<'_>, sizes: &[&Group<'_>]) -> Option<String> {
    let loads = further_evidence(context, sizes);
    let [([small, large], _), _, ..] = loads[..] else {
        return None;
    };
    let (mut pairs, mut slower) = (0, 0);
    for both in loads.iter().filter_map(|it| in_same_trials(&it.0)) {
        let rates = |it: &Group<'_>| it.ok_per_s_by_trial(main_op(it));
        for (few, many) in rates(&both[0]).into_iter().zip(rates(&both[1])) {
            pairs += 1;
            slower += usize::from(many < few);
        }
    }
    let seen = loads.iter().filter(|it| it.1.is_significant());
    let changes = Vec::from_iter(seen.map(|([_, large], found)| {
        let load = phrases::load(context, large, &[]).join(", ");
        let percent = signed_percent(found.ratio.value);
        format!("{percent} % in {} ({load})", large.config().workload)
    }));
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

/// Says how much of the loss comes from shared processors, and why CPU limits may understate it.
pub(crate) fn explanation(context: &Context<'_>) -> Option<String> {
    let curves = curves(context);
    if !Claim::CpuCost.is_allowed(context, curves.first()?.last()?) {
        return None;
    }
    let cause = WithShares::of(&curves).and_then(WithShares::cause);
    let bound = lower_bound(&curves).and_then(LowerBound::reason);
    let sentences = cause.into_iter().chain(bound);
    sentences.reduce(|first, next| format!("{first} {next}"))
}

fn sentence(clause: &str) -> String {
    phrases::capitalised(clause) + "."
}

/// The largest cluster that was measured both on the whole machine and with a share for each replica.
#[derive(Clone, Copy)]
struct WithShares<'a> {
    row: &'a RunLine,
    /// Its throughput against that of the smallest cluster, on the whole machine.
    together: Difference,
    /// The same with shares.
    apart: Difference,
}

impl<'a> WithShares<'a> {
    fn of(curves: &[Vec<&Group<'a>>]) -> Option<Self> {
        let [shares, main] = curves else {
            return None;
        };
        let twin = |own: &Group<'_>| {
            let mut shares = shares.iter();
            shares.find(|it| it.config().replicas == own.config().replicas)
        };
        let largest = main[1..].iter().rfind(|it| twin(it).is_some())?;
        let ratio = |of, to| difference(of, to, main_op(largest), Metric::OkPerS);
        Some(WithShares {
            row: twin(largest)?.config(),
            together: ratio(largest, main[0])?,
            apart: ratio(twin(largest)?, twin(main[0])?)?,
        })
    }

    /// For example `at 0.1 CPU per replica, throughput is 26 % lower with 5`.
    fn effect(self) -> String {
        let side = format!(" with {}", self.row.replicas);
        format!(
            "at {} CPU per replica, throughput is {}{}",
            Setting::Cpus.amount(self.row),
            phrases::lower_or_higher(self.apart, PER_SECOND, &side),
            phrases::limits(&[self.apart])
        )
    }

    /// Says what the shared processors cost the cluster.
    fn cause(self) -> Option<String> {
        let (own, shared) = self
            .apart
            .ratio
            .interval
            .zip(self.together.ratio.interval)?;
        if shared.high >= own.low.min(1.0) {
            return Some("These trials do not show that CPU contention causes a drop.".to_owned());
        }
        // Readers subtract the rounded figures.
        let [all, rest] =
            [self.together, self.apart].map(|it| ((1.0 - it.ratio.value).max(0.0) * 100.0).round());
        Some(format!(
            "CPU contention causes an estimated {} percentage points of the {all} % drop with {} replicas.",
            all - rest,
            self.row.replicas
        ))
    }
}

/// Why shares may understate the loss of the largest cluster. The limiter's stops cost each leader about the same processor time,
/// which brings their rates together.
#[derive(Clone, Copy)]
enum LowerBound {
    /// The leaders' times without shares suggest this loss for so many replicas.
    Suggested { percent: f64, replicas: usize },
    /// These times were not measured.
    Unchecked,
}

impl LowerBound {
    fn reason(self) -> Option<String> {
        let LowerBound::Suggested { percent, replicas } = self else {
            return None;
        };
        Some(format!(
            "In the runs without CPU limits, the leader's CPU time per operation suggests a throughput drop of {percent} % with \
             {replicas} replicas, more than was measured under CPU limits."
        ))
    }
}

fn lower_bound(curves: &[Vec<&Group<'_>>]) -> Option<LowerBound> {
    let shares = curves
        .first()
        .filter(|it| it[0].config().cpus().is_some() && !it[0].is_open())?;
    let unlimited_us = |own: &Group<'_>| {
        let mut unlimited = curves.get(1)?.iter();
        sharing::leader_us(unlimited.find(|it| it.config().replicas == own.config().replicas)?)
    };
    let mut larger = shares[1..].iter().rev();
    let Some((largest, expected)) =
        larger.find_map(|it| Some((it, unlimited_us(shares[0])? / unlimited_us(it)?)))
    else {
        return Some(LowerBound::Unchecked);
    };
    let found = difference(largest, shares[0], main_op(largest), Metric::OkPerS)?;
    let [found, percent] = [found.ratio.value, expected].map(|it| ((1.0 - it) * 100.0).round());
    let replicas = largest.config().replicas;
    (percent > found.max(0.0)).then_some(LowerBound::Suggested { percent, replicas })
}

/// Gives the cost on the whole machine after that with a share each, or says that the replicas competed for processors.
pub(crate) fn on_sharing(context: &Context<'_>) -> Option<String> {
    let curves = curves(context);
    let whole = curves.get(1).and_then(|sizes| {
        let (effect, ratios) = effect(context, sizes)?;
        let how =
            sharing::contention(context, sizes).map_or("", |_| ", the replicas compete for CPU");
        Some(format!(
            "Without CPU limits{how}: {effect}{}.",
            phrases::limits(&ratios)
        ))
    });
    let bound = lower_bound(&curves).map(|it| it.reason().unwrap_or_else(|| sentence(UNDERSTATED)));
    let sentences = [
        bound,
        sharing::contention(context, curves.first()?).map(sentence),
        whole,
    ]
    .into_iter()
    .flatten();
    sentences.reduce(|first, next| format!("{first} {next}"))
}

/// Compares the usual and the largest cluster with the smallest, and returns the ratios too. For open loops, it compares the median of
/// the largest.
fn effect(context: &Context<'_>, sizes: &[&Group<'_>]) -> Option<(String, Vec<Difference>)> {
    let (smallest, largest) = (*sizes.first()?, *sizes.last()?);
    let fewest = smallest.config().replicas;
    if smallest.is_open() {
        let found = difference(largest, smallest, main_op(largest), Metric::P50)?;
        let text = format!(
            "with {} instead of {fewest}, p50 latency is {}",
            phrases::replicas(context, largest),
            phrases::latency(found),
        );
        return Some((text, vec![found]));
    }
    let (mut parts, mut ratios) = (Vec::new(), Vec::new());
    let named = [USUAL_REPLICAS, largest.config().replicas];
    for more in sizes[1..]
        .iter()
        .filter(|it| named.contains(&it.config().replicas))
    {
        let found = difference(more, smallest, main_op(more), Metric::OkPerS)?;
        ratios.push(found);
        let side = format!(" with {}", more.config().replicas);
        parts.push(phrases::lower_or_higher(found, PER_SECOND, &side));
    }
    let (base, changes) = (phrases::replicas(context, smallest), parts.join(", and "));
    let text = format!("compared with {base}, throughput is {changes}");
    Some((text, ratios))
}

/// Pairs each group with the one that differs only in the number of replicas and has the usual
/// number, or else the smallest one.
pub(crate) fn pairs<'c, 'a>(context: &'c Context<'a>) -> Vec<(&'c Group<'a>, &'c Group<'a>)> {
    let with_base = |group: &'c Group<'a>| {
        let groups = context.groups.iter();
        let similar = groups.filter(|other| same_but_replicas(group, other));
        let size = |it: &Group<'_>| it.config().replicas;
        let base = similar.min_by_key(|it| (size(it) != USUAL_REPLICAS, size(it)))?;
        (size(base) != size(group)).then_some((group, base))
    };
    let groups = context.select(|group| !group.is_null_system() && !group.is_stress());
    groups.into_iter().filter_map(with_base).collect()
}
