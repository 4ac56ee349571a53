//! Chooses the two configurations that a finding on a setting compares.

use std::iter::zip;

use telegraft_formats::settings::Setting;

use super::effects::{Effect, curve_effects, is_numeric, setting_effects};
use super::{failover, saturation};
use crate::groups::differences::added_points;
use crate::groups::faults::fault_free;
use crate::groups::findings::effect_metrics;
use crate::groups::group::Group;
use crate::groups::metric::{Metric, PooledValue};
use crate::groups::pairing::share_directory;
use crate::input::op::ALL;
use crate::lists::present;
use crate::lists::{distinct, grouped_by};
use crate::prose::{capitalized, join_non_empty, listed, text_if, up_to};
use crate::report::context::{Context, keep_first_directory};
use crate::report::sections::finding::{Content, Extreme, Finding, Marks, Reading, Step};
use crate::report::sections::finding::{MAX_NAMED, MAX_READINGS, names, qualifiers};
use crate::report::wording::effects::{self, Verdict};
use crate::stats::Better;

/// A finding has the p99 latency if that grows this many times as much as the p50.
const MIN_TAIL_FACTOR: f64 = 2.0;

/// The effects of one setting, as the table of effects has them.
struct Effects<'c> {
    context: &'c Context<'c>,
    setting: Setting,
    all: Vec<Effect<'c>>,
}

/// Returns the largest effect of a setting on its leading metric.
pub(super) fn largest(context: &Context<'_>, setting: Setting) -> Option<Finding> {
    let effects = Effects::new(context, setting);
    let largest = largest_of(&effects.all.iter().collect::<Vec<_>>())?;
    Some(effects.finding(effects.step(&[largest]), &[largest], &[]))
}

/// Compares the ends of a setting's curve. Of several curves, it takes the one with the largest
/// effect. Values without an order have no ends, so the first is compared with the most different,
/// and the others follow without a ratio.
pub(crate) fn end_to_end(context: &Context<'_>, setting: Setting) -> Option<Finding> {
    let effects = Effects::new(context, setting);
    let reason = "where the effect is largest";
    end_to_end_among(&effects, &effects.candidates(), reason)
}

/// Compares the systems in the main configurations. Faults have their own finding.
pub(crate) fn systems_without_faults(context: &Context<'_>) -> Option<Finding> {
    let effects = Effects::new(context, Setting::System);
    let mut candidates = effects.candidates();
    candidates.retain(|effect| !effect.baseline().has_faults());
    let main = context.main_closed_loops();
    prefer(&mut candidates, |effect| {
        effect.sides.iter().any(|side| main.contains(side))
    });
    end_to_end_among(&effects, &candidates, "")
}

/// The sentence gives the `reason` for its curve, if there were several to choose from.
fn end_to_end_among<'c>(
    effects: &Effects<'c>,
    candidates: &[&Effect<'c>],
    reason: &str,
) -> Option<Finding> {
    let context = effects.context;
    let setting = effects.setting;
    let Some(largest) = largest_of(candidates) else {
        return saturation_alone(context, setting);
    };
    let curves = context.curves_of(setting);
    let curve = curves.iter().find(|curve| largest.lies_on(curve))?;
    let mut metrics = effect_metrics(curve, setting).into_iter();
    let (_, points) = metrics.find(|(metric, _)| *metric == largest.metric)?;

    let between_ends = effects.between_ends(largest, &points);
    let leading = between_ends.as_ref().unwrap_or(largest);
    let ends = leading.sides;
    // The latency of an overloaded open loop only grows with the duration of its run.
    let has_latency =
        leading.metric == Metric::AchievedPerS && !ends.iter().any(|end| end.is_overloaded());
    let latency = effects.compare(ends, Metric::P50).filter(|_| has_latency);
    let median = latency.as_ref().unwrap_or(leading);
    let tail = effects.growing_tail(median);
    let compared = present([Some(leading), latency.as_ref(), tail.as_ref()]);

    let mut step = effects.step(&compared);
    if !candidates.iter().all(|effect| effect.lies_on(curve)) {
        step.conditions = join_non_empty([step.conditions, reason.to_owned()], ", ");
    }
    let mut further = Vec::new();
    for (group, readings) in effects.others(&compared, &points) {
        further.push(group);
        step.others.push(readings);
    }
    for extreme in [Extreme::Best, Extreme::Worst] {
        if let Some(group) = effects.extreme_between(extreme, leading, &points)
            && !further.contains(&group)
        {
            further.push(group);
            let reading = Reading::new(group, leading.metric, effects.phrase(group));
            step.extremes.push((extreme, reading));
        }
    }
    step.saturation = effects.saturation(curve);
    let mut finding = effects.finding(step, &compared, &further);
    finding.caveats.extend(uncovered(context, setting, curve));
    Some(finding)
}

/// Says where the only curve of a sweep of rates saturates.
fn saturation_alone(context: &Context<'_>, setting: Setting) -> Option<Finding> {
    let curves = fault_free(context.curves_of(setting));
    let (Setting::Rate, [curve]) = (setting, &curves[..]) else {
        return None;
    };
    let sentence = capitalized(&saturation::clause(curve)?) + ".";
    Some(Finding {
        qualifiers: qualifiers(context, curve, &[setting], &[]),
        caveats: uncovered(context, setting, curve),
        ..Finding::from_sentence(anchor(setting), "the offered rate", sentence)
    })
}

/// Names the values that the tables and plots add to a curve, and that get no ratio.
fn uncovered(context: &Context<'_>, setting: Setting, curve: &[&Group<'_>]) -> Vec<String> {
    let origin = |group: &Group<'_>| {
        if group.runs[0].machine_and_build == curve[0].runs[0].machine_and_build {
            "in another directory"
        } else {
            "on another machine or build"
        }
    };
    let added = added_points(curve, setting, &context.groups);
    let mut sentences = Vec::new();
    for same_origin in grouped_by(added, |group| origin(group)) {
        let values = same_origin
            .iter()
            .map(|group| names::value(context, setting, group));
        sentences.push(format!(
            "This does not cover what was measured {}: {}.",
            origin(same_origin[0]),
            up_to(MAX_NAMED, distinct(values))
        ));
    }
    sentences
}

/// Whether a finding gives each of these values of a setting, because they have no order.
fn lists_each(setting: Setting, points: &[&Group<'_>]) -> bool {
    // The number of a replica is only its name.
    let has_order = is_numeric(setting, points) && setting != Setting::SlowReplica;
    !has_order && points.len() <= MAX_READINGS
}

/// Reads the `compared` metrics of a group, as far as they were measured.
fn readings(group: &Group<'_>, compared: &[&Effect<'_>], label: &str) -> Vec<Reading> {
    let metrics = compared.iter().map(|effect| effect.metric);
    // The latency of an overloaded open loop only grows with the duration of its run.
    metrics
        .filter(|metric| *metric == Metric::AchievedPerS || !group.is_overloaded())
        .map(|metric| Reading::new(group, metric, label.to_owned()))
        .filter(|reading| !matches!(reading.measured.pooled, PooledValue::Missing))
        .collect()
}

fn anchor(setting: Setting) -> &'static str {
    match setting {
        Setting::Replicas => "replicas",
        Setting::System => "systems",
        _ => "settings",
    }
}

fn largest_of<'e, 'c>(candidates: &[&'e Effect<'c>]) -> Option<&'e Effect<'c>> {
    let rows = candidates.iter().map(|effect| &effect.comparison);
    Some(candidates[effects::largest(rows)?])
}

/// Keeps only the preferred items, if there are any.
fn prefer<T>(items: &mut Vec<T>, is_preferred: impl Fn(&T) -> bool) {
    if items.iter().any(&is_preferred) {
        items.retain(is_preferred);
    }
}

impl<'c> Effect<'c> {
    fn baseline(&self) -> &'c Group<'c> {
        self.sides[0]
    }

    fn lies_on(&self, curve: &[&Group<'c>]) -> bool {
        self.sides.iter().all(|side| curve.contains(side))
    }
}

impl<'c> Effects<'c> {
    fn new(context: &'c Context<'c>, setting: Setting) -> Self {
        Effects {
            context,
            setting,
            all: setting_effects(context, setting),
        }
    }

    /// Returns the effects that a finding may quote. It is about the subject, and about the latency
    /// of an open loop.
    fn candidates(&self) -> Vec<&Effect<'c>> {
        let mut candidates: Vec<&Effect<'c>> = self.all.iter().collect();
        let has_subject = |effect: &&Effect<'c>| {
            effect
                .sides
                .iter()
                .any(|side| self.context.is_subject(side))
        };
        // ⚠ Another system's result must not stand in for that of a user's program.
        if self.context.data.subject.is_program() {
            candidates.retain(has_subject);
            // The program's code may have changed between its directories.
            candidates = keep_first_directory(candidates, |effect| {
                effect.sides[0].directory().max(effect.sides[1].directory())
            });
        }
        prefer(&mut candidates, has_subject);
        // The first directory's machine and build count, as they do for the macros.
        let baselines = candidates.iter().map(|effect| effect.baseline());
        if let Some(first) = baselines.min_by_key(|baseline| baseline.directory()) {
            candidates.retain(|effect| {
                effect.baseline().directory() == first.directory()
                    || effect.baseline().runs[0].machine_and_build
                        == first.runs[0].machine_and_build
            });
        }
        prefer(&mut candidates, |effect| {
            effect.metric != Metric::AchievedPerS || !effect.baseline().is_open()
        });
        candidates
    }

    /// If the table of effects has the same comparison, its verdict holds.
    fn compare(&self, sides: [&'c Group<'c>; 2], metric: Metric) -> Option<Effect<'c>> {
        let mut effect = curve_effects(self.context, self.setting, metric, &sides).pop()?;
        let mut rows = self.all.iter();
        if let Some(row) = rows.find(|row| row.metric == metric && row.sides == sides) {
            effect.comparison.verdict = row.comparison.verdict;
        }
        effect.comparison.is_quotable().then_some(effect)
    }

    /// Compares the first and the last of the `points` of an effect that have a value.
    fn between_ends(&self, effect: &Effect<'c>, points: &[&'c Group<'c>]) -> Option<Effect<'c>> {
        let curve = &effect.comparison.curve;
        match curve.points_with_ratios()[..] {
            [first, .., last] if curve.is_numeric => {
                self.compare([points[first], points[last]], effect.metric)
            }
            _ => None,
        }
    }

    /// Returns the values without an order that the `compared` effects leave out: those among the
    /// `points`, and those of the other swept settings. The latter go only into the main finding,
    /// which an abstract quotes alone.
    fn others(
        &self,
        compared: &[&Effect<'c>],
        points: &[&'c Group<'c>],
    ) -> Vec<(&'c Group<'c>, Vec<Reading>)> {
        let leading = compared[0];
        // The finding on the faults has every outage.
        if leading.metric == Metric::Outage {
            return Vec::new();
        }
        let mut labelled = Vec::new();
        if lists_each(self.setting, points) {
            labelled.extend(points.iter().map(|&point| (point, self.phrase(point))));
        }
        let mut swept = self.context.swept();
        if swept.next().map(|main| main.setting) == Some(self.setting) {
            for varied in swept {
                let mut curves = self.context.curves(varied);
                curves.retain(|curve| {
                    curve.contains(&leading.sides[1]) && lists_each(varied.setting, curve)
                });
                for point in curves.concat() {
                    let side = self.phrase(point);
                    let value = names::value(self.context, varied.setting, point);
                    labelled.push((point, format!("{side} and {value}")));
                }
            }
        }
        labelled
            .into_iter()
            .filter(|(point, _)| !leading.sides.contains(point))
            .map(|(point, label)| (point, readings(point, compared, &label)))
            .filter(|(_, readings)| !readings.is_empty())
            .collect()
    }

    /// Returns the best or the worst of the `points`, if it lies significantly beyond both sides of
    /// `step`.
    fn extreme_between(
        &self,
        extreme: Extreme,
        step: &Effect<'c>,
        points: &[&'c Group<'c>],
    ) -> Option<&'c Group<'c>> {
        let sign = match (step.metric.better(), extreme) {
            (Better::Higher, Extreme::Best) | (Better::Lower, Extreme::Worst) => 1.0,
            (Better::Higher, Extreme::Worst) | (Better::Lower, Extreme::Best) => -1.0,
        };
        let scored = points.iter().filter_map(|&point| {
            let value = point.measure(ALL, step.metric).pooled.known()?.value;
            Some((point, sign * value))
        });
        let (farthest, _) = scored.max_by(|(_, a), (_, b)| a.total_cmp(b))?;
        let is_exceeded = |side: &'c Group<'c>| {
            let change = self.compare([side, farthest], step.metric);
            let change = change.map(|effect| effect.comparison.change());
            change.is_some_and(|change| {
                change.verdict == Verdict::Significant && sign * change.ratio.value.ln() > 0.0
            })
        };
        step.sides.into_iter().all(is_exceeded).then_some(farthest)
    }

    /// Returns the effect on the p99 latency, if the effect on the `median` would hide it.
    fn growing_tail(&self, median: &Effect<'c>) -> Option<Effect<'c>> {
        let sides = median.sides;
        let is_sparse = |side: &&Group<'_>| side.measure(ALL, Metric::P99).has_few_samples;
        if median.metric != Metric::P50 || sides.iter().any(is_sparse) {
            return None;
        }
        let tail = self.compare(sides, Metric::P99)?;
        let change = tail.comparison.change();
        let threshold = MIN_TAIL_FACTOR * median.comparison.change().ratio.value.max(1.0);
        (change.verdict == Verdict::Significant && change.ratio.value >= threshold).then_some(tail)
    }

    /// Says where the open loops of a curve fall behind their offered rate.
    fn saturation(&self, curve: &[&Group<'_>]) -> Option<String> {
        if self.setting == Setting::Rate && !curve[0].has_faults() {
            return saturation::clause(curve);
        }
        let overloaded = curve.iter().filter(|group| group.is_overloaded());
        let values: Vec<String> = overloaded.map(|group| self.phrase(group)).collect();
        let clause = format!(
            "throughput falls behind the offered rate with {}",
            listed(&values, "or")
        );
        (!values.is_empty()).then_some(clause)
    }

    /// Names the setting with a group's value.
    fn phrase(&self, group: &Group<'_>) -> String {
        names::value(self.context, self.setting, group)
    }

    /// The `compared` effects have the same sides.
    fn step(&self, compared: &[&Effect<'c>]) -> Step {
        let sides = compared[0].sides;
        let settings = names::label_along(self.context, &sides, Some(self.setting));
        let is_paired = share_directory(&sides[0].runs, &sides[1].runs);
        let unpaired = text_if(!is_paired, "across directories");
        let changes = compared.iter().map(|effect| effect.comparison.change());
        Step {
            setting: self.setting,
            sides: sides.map(|group| self.phrase(group)),
            conditions: join_non_empty([settings, unpaired], ", "),
            changes: changes.collect(),
            others: Vec::new(),
            extremes: Vec::new(),
            saturation: None,
        }
    }

    /// Adds the caveats to a step, which also quotes the `further` configurations.
    fn finding(&self, step: Step, compared: &[&Effect<'c>], further: &[&'c Group<'c>]) -> Finding {
        let leading = compared[0];
        let quoted = [&leading.sides, further].concat();
        let mut caveats = Vec::new();
        if leading.metric == Metric::Outage {
            caveats.extend(failover::early_leaders(zip(
                step.sides.clone(),
                leading.sides,
            )));
        }
        let metrics: Vec<Metric> = compared.iter().map(|effect| effect.metric).collect();
        let mut named = vec![self.setting];
        if self.setting == Setting::SlowSyncTime {
            // The name of its value has the role of the slow replica.
            named.push(Setting::SlowReplica);
        }
        Finding {
            anchor: anchor(self.setting),
            content: Content::Step(step),
            qualifiers: qualifiers(self.context, &quoted, &named, &[leading.metric]),
            caveats,
            marks: Marks::new(self.context, &quoted, &metrics),
        }
    }
}
