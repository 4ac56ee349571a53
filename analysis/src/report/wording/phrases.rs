//! Phrases that the sentences of a report share.

use telegraft_formats::results::{Operation, OrOther, ReadConsistency, RunLine};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::{Arrival, Kind, Workload, counted, weight_of};

use super::cells;
use super::description::notable_settings;
pub(crate) use super::english::setting;
use super::load::{polls_beside_reads, think_time};
use crate::groups::group::Group;
use crate::groups::pairing::{Change, Difference, Separation};
use crate::input::op::{ALL, Op, SEND};
use crate::input::system::{has_native_protocol, is_default, is_null_system};
use crate::lists::{distinct, grouped_by};
use crate::number::{change_in_words, signed_percent, than_or_as};
use crate::prose::{capitalized, join_non_empty, listed, text_if};
use crate::report::context::Context;
use crate::stats::MIN_TRIALS;

/// How every sentence words [`Change::Small`]. Table cells have the short form, which is the text of
/// [`Verdict::NoDifferenceSeen`](crate::stats::Verdict::NoDifferenceSeen).
pub(crate) const NO_SIGNIFICANT_DIFFERENCE: &str = "no significant difference";

/// Returns the plural of an operation's name.
pub(crate) fn plural(op: &Op) -> String {
    match op {
        OrOther::Known(Operation::All) => "operations".to_owned(),
        OrOther::Known(Operation::Kind(Kind::Inbox)) => "inbox reads".to_owned(),
        op => format!("{op}s"),
    }
}

/// For example `3 replicas`.
pub(crate) fn size(replicas: usize) -> String {
    counted(replicas, "replica")
}

/// Names a configuration: `3 replicas`. It names the system too, unless all clusters of the report
/// are Telegraft's.
pub(crate) fn replicas(context: &Context<'_>, group: &Group<'_>) -> String {
    let row = group.config();
    let replicas = size(row.replicas);
    let mut clusters = context.groups.iter().map(Group::config);
    let is_obvious = is_default(row) && clusters.all(|row| is_default(row) || is_null_system(row));
    match (row.replicas, is_obvious) {
        (0, _) => row.system.to_string(),
        (_, true) => replicas,
        (_, false) => format!("{replicas} of {}", row.system),
    }
}

/// Names the settings that a sentence about a group must name, except those in `already_named`.
pub(crate) fn settings(
    context: &Context<'_>,
    group: &Group<'_>,
    already_named: &[Setting],
) -> Vec<String> {
    let mut phrases = settings_with(context, group, already_named, setting);
    phrases.extend(polls_beside_reads(context, group));
    phrases
}

/// Like [`settings`], but `spell` names each setting.
fn settings_with(
    context: &Context<'_>,
    group: &Group<'_>,
    already_named: &[Setting],
    spell: fn(Setting, &RunLine) -> String,
) -> Vec<String> {
    let mut named = notable_settings(context, group);
    // Elections are timed after the load, so their number does not affect the load's results.
    named.retain(|named| *named != Setting::Elections && !already_named.contains(named));
    let phrases = named.into_iter().map(|named| spell(named, group.config()));
    phrases.chain(think_time(context, group)).collect()
}

/// Like [`settings`], and names the clients of a closed loop in any case, because its rate depends
/// on them.
pub(crate) fn load(
    context: &Context<'_>,
    group: &Group<'_>,
    already_named: &[Setting],
) -> Vec<String> {
    let mut phrases = load_with(context, group, already_named, setting);
    phrases.extend(polls_beside_reads(context, group));
    phrases
}

/// Like [`load`], but `spell` names each setting.
pub(crate) fn load_with(
    context: &Context<'_>,
    group: &Group<'_>,
    already_named: &[Setting],
    spell: fn(Setting, &RunLine) -> String,
) -> Vec<String> {
    let needs_clients = !group.is_open() && !already_named.contains(&Setting::Clients);
    let mut phrases = Vec::new();
    if needs_clients {
        phrases.push(spell(Setting::Clients, group.config()));
    }
    phrases.extend(settings_with(context, group, already_named, spell));
    distinct(phrases)
}

/// Like [`load`], after the name of the cluster: `3 replicas, 64 clients`.
pub(crate) fn cluster_and_load(
    context: &Context<'_>,
    group: &Group<'_>,
    already_named: &[Setting],
) -> String {
    let cluster = vec![replicas(context, group)];
    [cluster, load(context, group, already_named)]
        .concat()
        .join(", ")
}

/// Ends a sentence about a configuration. It names the load, and the number of trials if they are
/// too few for an interval.
pub(crate) fn ended_with_load(context: &Context<'_>, text: &str, group: &Group<'_>) -> String {
    let with = with_clause(&load(context, group, &[]));
    ended_with_trials(&format!("{text}{with}"), group)
}

/// Like [`ended_with_load`], for a sentence that already names the whole load.
pub(crate) fn ended_with_trials(text: &str, group: &Group<'_>) -> String {
    let trials =
        few_trials(group.included_runs.len()).map_or_default(|trials| format!(", in {trials}"));
    capitalized(&format!("{text}{trials}."))
}

/// For example ` with 64 clients and no fsync`. Empty without settings.
pub(crate) fn with_clause(settings: &[String]) -> String {
    match settings {
        [] => String::new(),
        settings => format!(" with {}", listed(settings, "and")),
    }
}

/// Says that a ratio does not come from interleaved trials.
pub(crate) fn not_interleaved(separation: Separation) -> &'static str {
    match separation {
        Separation::Searches => "from separate searches, whose trials were not interleaved",
        Separation::Directories => "across result directories, so the machine may have changed",
    }
}

/// Ends a comparison by these `ratios`. What both sides have in `common` follows in parentheses.
pub(crate) fn ended_comparison(text: &str, common: &[String], ratios: &[Difference]) -> String {
    match join_non_empty([common.join(", "), ratio_caveats(ratios)], "; ").as_str() {
        "" => capitalized(&format!("{text}.")),
        notes => capitalized(&format!("{text} ({notes}).")),
    }
}

/// Counts trials that are too few for an interval.
pub(crate) fn few_trials(trials: usize) -> Option<String> {
    match trials {
        1..MIN_TRIALS => Some(counted(trials, "trial")),
        _ => None,
    }
}

/// Returns a remark in parentheses if ratios have too few trials for a test, or span directories.
pub(crate) fn caveat_clause(ratios: &[Difference]) -> String {
    let notes = ratio_caveats(ratios);
    text_if(!notes.is_empty(), format!(" ({notes})"))
}

fn ratio_caveats(ratios: &[Difference]) -> String {
    let trials = ratios.iter().map(|difference| difference.ratio.trials);
    let separation = ratios.iter().filter_map(|one| one.separation).max();
    join_non_empty(
        [
            too_few_for_interval(trials).unwrap_or_default(),
            separation.map_or_default(not_interleaved).to_owned(),
        ],
        "; ",
    )
}

/// Counts the fewest of some results' `trials`, if they are too few for an interval.
pub(crate) fn too_few_for_interval(trials: impl Iterator<Item = usize>) -> Option<String> {
    Some(few_trials(trials.min()?)? + ", too few for a CI")
}

/// Names a configuration as the subject of `verb`: `1 replica handles`, `3 replicas handle`.
pub(crate) fn with_verb(context: &Context<'_>, group: &Group<'_>, verb: &str) -> String {
    let ending = if group.config().replicas > 1 { "" } else { "s" };
    format!("{} {verb}{ending}", replicas(context, group))
}

/// Describes a workload by its most frequent operations: `90 % sends`.
pub(crate) fn mix(context: &Context<'_>, group: &Group<'_>) -> String {
    let operations = group.operations();
    if Setting::Reads.differs_from_default(group.config()) {
        // The sentence names the percentage of reads among its settings.
        return group.config().workload.clone();
    }
    if let [only] = operations.as_slice() {
        return format!("only {}", plural(only));
    }
    let has_throughput = group.ok_per_s(ALL).is_some_and(|rate| rate > 0.0);
    let sends = share_of_sends(context, group);
    if !has_throughput {
        group.config().workload.clone()
    } else if sends >= 0.5 {
        format!("{:.0} % sends", sends * 100.0)
    } else {
        format!("{:.0} % reads", (1.0 - sends) * 100.0)
    }
}

/// Returns the fraction of a workload's operations that are sends.
pub(crate) fn share_of_sends(context: &Context<'_>, group: &Group<'_>) -> f64 {
    share_of(context, group, SEND)
}

/// Returns the share of an operation: by the workload's weights, or else among the scheduled
/// operations.
pub(crate) fn share_of(context: &Context<'_>, group: &Group<'_>, op: &Op) -> f64 {
    let has_own_weights = !Setting::Reads.differs_from_default(group.config());
    if has_own_weights
        && let Some(workload) = context.workload(group)
        && let OrOther::Known(Operation::Kind(kind)) = op
        && let Some(share) = share_by_weight(workload, *kind)
    {
        return share;
    }
    let rows = group.runs.iter().flat_map(|run| run.operations());
    let mut of_op = 0.0;
    let mut all = 0.0;
    for row in rows {
        all += row.scheduled();
        if row.op == *op {
            of_op += row.scheduled();
        }
    }
    if all > 0.0 { of_op / all } else { 0.0 }
}

/// Returns the share of an operation in a workload's weights; `None` if these do not decide the
/// mix.
fn share_by_weight(workload: &Workload, kind: Kind) -> Option<f64> {
    let all = &workload.operations;
    let weight = |kind| f64::from(weight_of(all, kind).unwrap_or(0));
    let sum: f64 = Kind::ALL.map(weight).iter().sum();
    let is_replay = matches!(workload.arrival, Arrival::Trace { .. });
    let weights_decide =
        !is_replay && workload.polling.is_none() && all.sequence.is_empty() && sum > 0.0;
    if !weights_decide {
        return None;
    }
    Some(weight(kind) / sum)
}

/// Returns the predicate for a change whose effect on a metric is small or negligible.
pub(crate) fn makes_no_significant_difference(metric: &str) -> String {
    format!("makes {NO_SIGNIFICANT_DIFFERENCE} to {metric}")
}

/// Describes an insignificant difference with its confidence interval. Returns `None` if it is
/// significant or untested.
pub(crate) fn insignificant_change(difference: Difference) -> Option<String> {
    let range = difference.ratio.interval?.as_changes();
    let percent = signed_percent(difference.ratio.value);
    Some(match difference.change() {
        Change::Untested | Change::Significant(_) => return None,
        Change::Inconclusive(_) => {
            format!("an inconclusive change of {percent} % (95 % CI {range})")
        }
        Change::Negligible(_) => format!("a negligible difference (95 % CI {range})"),
        Change::Small(_) => format!("{NO_SIGNIFICANT_DIFFERENCE} (95 % CI {range})"),
    })
}

/// Like [`insignificant_change`], as a clause that follows the two values.
pub(crate) fn insignificant(difference: Difference) -> Option<String> {
    Some(format!(", {}", insignificant_change(difference)?))
}

/// Returns a clause with the two values behind a ratio: `, at 7.78 vs 11.9 ms (geometric means)`.
/// It is empty if the tables already show these values.
pub(crate) fn basis(difference: Difference) -> String {
    let clause = format!(", at {}", versus(difference, "", ""));
    text_if(difference.differs_from_rows, clause)
}

/// Like [`basis`], for a sentence that has just given the pooled values.
pub(crate) fn basis_clause(difference: Difference) -> String {
    if !(difference.differs_from_rows && difference.is_geometric_mean) {
        return basis(difference);
    }
    let ([first, second], time_unit) = cells::ratio_operands(difference);
    format!("; its geometric mean over trials is {first}{time_unit}, compared with {second}")
}

/// Names the two values of a ratio, with `unit` after the first and `other` after the second. It
/// names their trials unless these are those of the tables.
fn versus(difference: Difference, unit: &str, other: &str) -> String {
    let ([first, second], time_unit) = cells::ratio_operands(difference);
    let trials = match (difference.differs_from_rows, difference.is_geometric_mean) {
        (false, _) => String::new(),
        (true, true) => " (geometric means)".to_owned(),
        (true, false) => format!(" in {}", difference.trials()),
    };
    format!("{first}{unit} vs {second}{time_unit}{other}{trials}")
}

/// The unit of throughputs in a sentence.
pub(crate) const PER_SECOND: &str = " ops/s";

/// Describes the ratio of two throughputs, after `handles`: `32 % fewer ops/s than 1`.
pub(crate) fn throughput(difference: Difference, other: &str) -> String {
    if let Some(clause) = insignificant(difference) {
        return versus(difference, PER_SECOND, &format!(" with {other}")) + &clause;
    }
    let change = change_in_words(difference.ratio.value, ["fewer", "more", "many"]);
    let than = than_or_as(difference.ratio.value);
    format!("{change}{PER_SECOND} {than} {other}{}", basis(difference))
}

/// Describes the ratio of two latencies, after `the p99 is`: `27 % lower`.
pub(crate) fn latency(difference: Difference) -> String {
    lower_or_higher(difference, "", "")
}

/// Describes a ratio after `throughput is`: `32 % lower with 5`. `side` names the first side, or is
/// empty.
pub(crate) fn lower_or_higher(difference: Difference, unit: &str, side: &str) -> String {
    let change = change_in_words(difference.ratio.value, ["lower", "higher", "high"]);
    match insignificant(difference) {
        Some(clause) => versus(difference, &format!("{unit}{side}"), "") + &clause,
        None => change + side + &basis(difference),
    }
}

/// Names each system whose reads were not all linearizable: `local reads with nats`.
pub(crate) fn weaker_reads(context: &Context<'_>, groups: &[&Group<'_>]) -> Vec<String> {
    let with_reads = groups.iter().filter(|group| {
        !group.is_stress() && !group.is_null_system() && share_of_sends(context, group) < 1.0
    });
    let mut phrases = Vec::new();
    for rows in grouped_by(with_reads.map(|group| group.config()), |&row| &row.system) {
        if rows
            .iter()
            .any(|row| row.consistency != ReadConsistency::Linearizable)
        {
            let kinds = distinct(rows.iter().map(|row| row.consistency.as_str()));
            phrases.push(format!(
                "{} reads with {}",
                listed(kinds, "or"),
                rows[0].system
            ));
        }
    }
    phrases
}

/// Like [`weaker_reads`], for the systems that offer only local reads. No setting shows these.
pub(crate) fn fallback_reads(context: &Context<'_>, groups: &[&Group<'_>]) -> Vec<String> {
    let mut groups = groups.to_vec();
    groups.retain(|group| group.config().has_only_local_reads());
    weaker_reads(context, &groups)
}

pub(crate) fn is_websocket(group: &Group<'_>) -> bool {
    Setting::Transport.differs_from_default(group.config())
}

pub(crate) fn transport(group: &Group<'_>) -> &'static str {
    if has_native_protocol(group.config()) {
        "the system's own API"
    } else if is_websocket(group) {
        "WebSocket"
    } else {
        "HTTP"
    }
}

/// For example `over HTTP`.
pub(crate) fn over_transport(group: &Group<'_>) -> String {
    format!("over {}", transport(group))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::metric::{Metric, TrialValue};
    use crate::groups::pairing::SharedTrials;
    use crate::input::run::Round;
    use crate::stats::NOISE;

    /// Describes paired trials with these ratios.
    fn described(ratios: &[f64]) -> String {
        let trials = |values: &[f64]| -> Vec<_> {
            let trial = |(trial, value): (u32, &f64)| {
                (Round { source: 0, trial }, TrialValue::Known(*value))
            };
            (1..).zip(values).map(trial).collect()
        };
        let candidate = trials(ratios);
        let baseline = trials(&vec![1.0; ratios.len()]);
        let found = SharedTrials::new([&candidate, &baseline])
            .difference(None, Metric::OkPerS, NOISE)
            .unwrap();
        lower_or_higher(found, "", "") + &caveat_clause(&[found])
    }

    #[test]
    fn a_difference_is_significant_insignificant_or_untested() {
        for (ratios, expected) in [
            (&[0.67, 0.68, 0.69][..], "32 % lower"),
            (
                &[0.34, 0.68, 1.36],
                "0.680 vs 1.00, an inconclusive change of −32 % (95 % CI −88 to +280 %)",
            ),
            (
                &[0.98, 1.0, 1.02],
                "1.00 vs 1.00, no significant difference (95 % CI −4.9 to +5.1 %)",
            ),
            (&[0.68], "32 % lower (1 trial, too few for a CI)"),
            (&[0.51, 0.58, 0.67], "42 % lower"),
            (
                &[1.009, 1.01, 1.011],
                "1.01 vs 1.00, a negligible difference (95 % CI +0.8 to +1.2 %)",
            ),
            (&[0.0030, 0.0031, 0.0032], "99.7 % lower"),
        ] {
            assert_eq!(described(ratios), expected);
        }
    }
}
