//! Chooses the two configurations that a finding on a setting compares.

use telegraft_formats::results::ArrivalModel;
use telegraft_formats::settings::Setting;

use super::effects::{Effect, curve_effects, setting_effects};
use super::{failover, saturation};
use crate::groups::faults::fault_free;
use crate::groups::findings::effect_metrics;
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::groups::metric::Metric;
use crate::input::op::ALL;
use crate::lists::{capitalized, distinct, join_non_empty, listed, present, text_if};
use crate::report::document::doubts;
use crate::report::sections::finding::{Content, Finding, Reading, Step, marks};
use crate::report::wording::context::Context;
use crate::report::wording::effects::change::MetricChange;
use crate::report::wording::effects::{self, Comparison, Verdict};
use crate::report::wording::{cpu_limit, election_timeouts, english, steal, varied};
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
    Some(effects.finding(effects.step(&[largest]), &[largest], None))
}

/// Compares the ends of a setting's curve. Of several curves, it takes the one with the largest
/// effect. Values without an order have no ends, so the first is compared with the most different.
pub(crate) fn end_to_end(context: &Context<'_>, setting: Setting) -> Option<Finding> {
    let effects = Effects::new(context, setting);
    let candidates = effects.candidates();
    let Some(largest) = largest_of(&candidates) else {
        return saturation_alone(context, setting);
    };
    let curves = context.curves_of(setting);
    let curve = curves.iter().find(|curve| largest.lies_on(curve))?;
    let mut metrics = effect_metrics(curve, setting).into_iter();
    let (_, points) = metrics.find(|(metric, _)| *metric == largest.metric)?;

    let between_ends = effects.between_ends(largest, &points);
    let leading = between_ends.as_ref().unwrap_or(largest);
    let ends = [leading.baseline, leading.changed];
    // The latency of an overloaded open loop only grows with the duration of its run.
    let has_latency =
        leading.metric == Metric::AchievedPerS && !ends.iter().any(|end| end.is_overloaded());
    let latency = effects.compare(ends, Metric::P50).filter(|_| has_latency);
    let median = latency.as_ref().unwrap_or(leading);
    let tail = effects.growing_tail(median);
    let compared = present([Some(leading), latency.as_ref(), tail.as_ref()]);

    let mut step = effects.step(&compared);
    if !candidates.iter().all(|effect| effect.lies_on(curve)) {
        step.conditions = join_non_empty(
            [step.conditions, "where the effect is largest".to_owned()],
            ", ",
        );
    }
    let best = effects.best_between(leading, &points);
    step.best = best.map(|group| Reading {
        metric: leading.metric,
        measured: group.measure(ALL, leading.metric),
        label: effects.phrase(group),
    });
    step.saturation = effects.saturation(curve);
    let mut finding = effects.finding(step, &compared, best);
    if tail.is_some() {
        let steal = steal::of_groups(&ends);
        finding.caveats.extend(steal.map(|note| note + "."));
    }
    Some(finding)
}

/// Says where the only curve of a sweep of rates saturates.
pub(super) fn saturation_alone(context: &Context<'_>, setting: Setting) -> Option<Finding> {
    let curves = fault_free(context.curves_of(setting));
    let (Setting::Rate, [curve]) = (setting, &curves[..]) else {
        return None;
    };
    let sentence = capitalized(&saturation::clause(curve)?) + ".";
    let caveats = present([saturation::gap_sentence(curve)]);
    Some(Finding::from_answer(anchor(setting), sentence, caveats))
}

fn anchor(setting: Setting) -> &'static str {
    match setting {
        Setting::Replicas => "replicas",
        Setting::System => "systems",
        _ => "settings",
    }
}

fn comparisons<'e>(effects: impl IntoIterator<Item = &'e Effect<'e>>) -> Vec<Comparison> {
    let effects = effects.into_iter();
    effects.map(|effect| effect.comparison.clone()).collect()
}

fn largest_of<'e, 'c>(candidates: &[&'e Effect<'c>]) -> Option<&'e Effect<'c>> {
    let rows = comparisons(candidates.iter().copied());
    let (largest, _) = effects::largest(&rows)?;
    let index = rows.iter().position(|row| std::ptr::eq(row, largest))?;
    Some(candidates[index])
}

/// Keeps only the preferred items, if there are any.
fn prefer<T>(items: &mut Vec<T>, is_preferred: impl Fn(&T) -> bool) {
    if items.iter().any(&is_preferred) {
        items.retain(is_preferred);
    }
}

impl<'c> Effect<'c> {
    fn lies_on(&self, curve: &[&Group<'c>]) -> bool {
        curve.contains(&self.baseline) && curve.contains(&self.changed)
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
            self.context.is_subject(effect.baseline) || self.context.is_subject(effect.changed)
        };
        // ⚠ Another system's result must not stand in for that of a user's program.
        if self.context.data.subject.is_program() {
            candidates.retain(has_subject);
        }
        prefer(&mut candidates, has_subject);
        prefer(&mut candidates, |effect| {
            effect.metric != Metric::AchievedPerS || !effect.baseline.is_open()
        });
        candidates
    }

    fn compare(&self, sides: [&'c Group<'c>; 2], metric: Metric) -> Option<Effect<'c>> {
        let effect = curve_effects(self.context, self.setting, metric, &sides).pop()?;
        effect.comparison.is_quotable().then_some(effect)
    }

    /// Compares the first and the last of the `points` of an effect that have a value.
    fn between_ends(&self, effect: &Effect<'c>, points: &[&'c Group<'c>]) -> Option<Effect<'c>> {
        let curve = &effect.comparison.curve;
        if !curve.is_numeric {
            return None;
        }
        let mut known = (0..points.len()).filter(|at| curve.value(*at) > 0.0);
        let ends = [known.next()?, known.next_back()?];
        self.compare(ends.map(|at| points[at]), effect.metric)
    }

    /// Returns the best of the `points`, if it is significantly better than both sides of `step`.
    fn best_between(&self, step: &Effect<'c>, points: &[&'c Group<'c>]) -> Option<&'c Group<'c>> {
        let sign = match step.metric.better() {
            Better::Higher => 1.0,
            Better::Lower => -1.0,
        };
        let scored = points.iter().filter_map(|&point| {
            let value = point.measure(ALL, step.metric).pooled.known()?.value;
            Some((point, sign * value))
        });
        let (best, _) = scored.max_by(|(_, a), (_, b)| a.total_cmp(b))?;
        let is_beaten = |side: &'c Group<'c>| {
            let change = self.compare([side, best], step.metric);
            let change = change.map(|effect| self.change(&effect));
            change.is_some_and(|change| {
                change.verdict == Verdict::Significant && sign * change.ratio.value.ln() > 0.0
            })
        };
        (is_beaten(step.baseline) && is_beaten(step.changed)).then_some(best)
    }

    /// Returns the effect on the p99 latency, if the effect on the `median` would hide it.
    fn growing_tail(&self, median: &Effect<'c>) -> Option<Effect<'c>> {
        let sides = [median.baseline, median.changed];
        let is_sparse = |side: &&Group<'_>| side.measure(ALL, Metric::P99).has_few_samples;
        if median.metric != Metric::P50 || sides.iter().any(is_sparse) {
            return None;
        }
        let tail = self.compare(sides, Metric::P99)?;
        let change = self.change(&tail);
        let threshold = MIN_TAIL_FACTOR * self.change(median).ratio.value.max(1.0);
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
        match self.setting {
            Setting::Rate if group.config().arrival != ArrivalModel::Trace => {
                varied::phrase(Key::Of(Setting::Rate), group)
            }
            setting => english::setting(setting, group.config()),
        }
    }

    /// If the table of effects has the same comparison, its verdict holds.
    fn change(&self, effect: &Effect<'c>) -> MetricChange {
        let is_same = |row: &Effect<'c>| {
            (row.metric, row.baseline, row.changed)
                == (effect.metric, effect.baseline, effect.changed)
        };
        let mut change = effect.comparison.change(effect.metric.unit());
        if let Some(index) = self.all.iter().position(is_same) {
            change.verdict = effects::verdict_at(&comparisons(&self.all), index);
        }
        change
    }

    /// The `compared` effects have the same sides.
    fn step(&self, compared: &[&Effect<'c>]) -> Step {
        let leading = compared[0];
        Step {
            sides: [leading.baseline, leading.changed].map(|group| self.phrase(group)),
            conditions: leading.comparison.curve.label.clone(),
            changes: compared.iter().map(|effect| self.change(effect)).collect(),
            best: None,
            saturation: None,
        }
    }

    fn finding(&self, step: Step, compared: &[&Effect<'c>], best: Option<&Group<'c>>) -> Finding {
        let leading = compared[0];
        let quoted = distinct(present([
            Some(leading.baseline),
            Some(leading.changed),
            best,
        ]));
        let [from, to] = &step.sides;
        let waits = failover::client_wait_notes([(from, leading.baseline), (to, leading.changed)]);
        let mut caveats = vec![text_if(leading.metric == Metric::Outage, waits.trim())];
        if leading.metric == Metric::ElectionTime {
            caveats.extend(doubts::sentences(&leading.comparison.doubts));
        } else {
            caveats.extend(marks(&quoted));
        }
        if compared
            .iter()
            .any(|effect| cpu_limit::affects(effect.metric))
        {
            caveats.extend(cpu_limit::note(&quoted).map(|note| note.sentence()));
        }
        caveats.extend(election_timeouts::note(&leading.sides_with_elections()));
        Finding {
            anchor: anchor(self.setting),
            content: Content::Step(step),
            caveats,
        }
    }
}
