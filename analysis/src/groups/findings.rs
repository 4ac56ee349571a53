//! What an experiment shows, as values: its peaks, and the effect of each setting over all its curves.
//!
//! The largest of many noisy ratios is no finding. So a setting must first pass one test over all its comparisons. Only then do its
//! ratios get the plain 95 % confidence intervals that the tables show. Otherwise the intervals are widened to hold together.

use telegraft_formats::results::{Percentile, SettingValue};
use telegraft_formats::settings::Setting;

use super::group::Group;
use super::metric::Metric;
use super::pairing::{Change, Difference, difference};
use crate::input::op::ALL;
use crate::lists::grouped_by;
use crate::stats::{ALPHA, Estimate, NOISE};

/// A summary must not hide a factor of this size.
pub(crate) const LARGE: f64 = 1.5;

/// The configuration with the highest throughput of one system under one workload.
#[derive(Debug)]
pub(crate) struct Peak<'g> {
    pub(crate) group: &'g Group<'g>,
    pub(crate) throughput: Estimate,
    /// All configurations of the system and workload, valid or not.
    pub(crate) among: Vec<&'g Group<'g>>,
    /// The valid others that no test shows to be slower.
    pub(crate) ties: Vec<&'g Group<'g>>,
}

/// Returns the peak of each system and workload. `null` and stress runs have none.
pub(crate) fn peaks<'g>(groups: &'g [Group<'g>]) -> Vec<Peak<'g>> {
    let peak = |among: Vec<&'g Group<'g>>| {
        let rates = (among.iter()).filter_map(|group| Some((*group, group.throughput(ALL)?)));
        let (group, throughput) = rates.max_by(|a, b| a.1.value.total_cmp(&b.1.value))?;
        let mut ties = among.clone();
        ties.retain(|other| {
            let gap = difference(other, group, ALL, Metric::AchievedPerS);
            *other != group
                && other.ok_per_s(ALL) > Some(0.0)
                && !gap.is_some_and(|gap| gap.is_significant())
        });
        Some(Peak {
            group,
            throughput,
            among,
            ties,
        })
    };
    let clusters = (groups.iter()).filter(|group| !group.is_null_system() && !group.is_stress());
    let sets = grouped_by(clusters, |group| {
        (&group.config().workload, &group.config().system)
    });
    sets.into_iter().filter_map(peak).collect()
}

/// A comparison of two points on one curve.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Step<'g> {
    pub(crate) from: &'g Group<'g>,
    pub(crate) to: &'g Group<'g>,
    pub(crate) difference: Difference,
}

impl<'g> Step<'g> {
    fn new(from: &'g Group<'g>, to: &'g Group<'g>, metric: Metric) -> Option<Self> {
        let difference = difference(to, from, ALL, metric).filter(|_| from != to)?;
        Some(Step {
            from,
            to,
            difference,
        })
    }

    /// Returns the factor, 1 or more, between its ratio and another.
    pub(crate) fn distance(&self, ratio: f64) -> f64 {
        (self.difference.ratio.value / ratio).ln().abs().exp()
    }
}

/// The effect of one setting on one metric.
#[derive(Debug)]
pub(crate) struct Effect<'g> {
    pub(crate) setting: Setting,
    /// The largest change on any curve. A significant one goes before a larger one that is not.
    pub(crate) largest: Step<'g>,
    /// Of the `parallel` steps, the one that differs most from the largest. It may have the opposite sign.
    pub(crate) smallest: Step<'g>,
    /// Whether these two differ significantly, so that the effect depends on another setting.
    pub(crate) is_dependent: bool,
    /// The step between the same two values on each curve that has them.
    pub(crate) parallel: Vec<Step<'g>>,
    /// The number of curves, with or without these values.
    pub(crate) curves: usize,
    /// The rest of the largest step's curve: to both its ends, or to each other value if the values are words.
    /// A large step in the opposite direction follows, from any curve, unless one is named already.
    pub(crate) rest: Vec<Step<'g>>,
}

/// Returns a setting's effect on throughput, on the median and on the `tail` percentile, as far as these judge a curve.
pub(crate) fn effects<'g>(
    setting: Setting,
    curves: &[Vec<&'g Group<'g>>],
    tail: Percentile,
) -> Vec<Effect<'g>> {
    let mut metrics = vec![Metric::AchievedPerS, Metric::P50, Metric::Response(tail)];
    metrics.dedup();
    let (mut by_metric, mut tests, mut p_values) = (Vec::new(), 0, Vec::new());
    for metric in metrics {
        let curves = curves.iter().map(|curve| points(curve, setting, metric));
        let curves: Vec<_> = curves.filter(|curve| curve.len() > 1).collect();
        let mut steps = Vec::new();
        for curve in &curves {
            // The candidates were picked by their values, so every pair counts as a test.
            tests += pairs(curve.len());
            steps.extend(candidates(curve, metric));
        }
        p_values.extend(steps.iter().filter_map(|step| step.difference.p()));
        by_metric.push((curves, steps));
    }
    // Simes, Biometrika 73, 1986. Unlike Bonferroni's test, it gains power if many curves agree.
    p_values.sort_by(f64::total_cmp);
    let mut ranked = p_values.iter().zip(1..);
    if ranked.any(|(p, rank)| p * (tests as f64) < ALPHA * f64::from(rank)) {
        tests = 1;
    }
    let effects = by_metric.into_iter();
    effects
        .filter_map(|(curves, steps)| effect(setting, &curves, steps, tests))
        .collect()
}

fn pairs(count: usize) -> usize {
    count * (count - 1) / 2
}

/// Returns the points of a curve that a metric judges. An open loop that keeps up has the throughput that it was offered, and one
/// that falls behind has a latency that grows with the run's duration. Along the rate, that growth is the finding.
fn points<'g>(curve: &[&'g Group<'g>], setting: Setting, metric: Metric) -> Vec<&'g Group<'g>> {
    let by_latency = |group: &Group<'_>| group.keeps_up() || setting == Setting::Rate;
    let mut points = curve.to_vec();
    if metric == Metric::AchievedPerS {
        let mut valid = curve.iter().filter(|group| !group.valid_runs.is_empty());
        if valid.all(|group| by_latency(group)) {
            points.clear();
        }
    } else {
        points.retain(|group| by_latency(group) && !group.measure(ALL, metric).has_few_samples);
    }
    points.retain(|group| group.figure(ALL, metric).known().is_some());
    points
}

/// Returns the steps between neighbours, and those that begin or end at a curve's lowest or highest point.
fn candidates<'g>(curve: &[&'g Group<'g>], metric: Metric) -> Vec<Step<'g>> {
    let value = |group: &Group<'_>| {
        group
            .figure(ALL, metric)
            .known()
            .map_or(0.0, |known| known.value)
    };
    let mut sorted = curve.to_vec();
    sorted.sort_by(|a, b| value(a).total_cmp(&value(b)));
    let extremes = [sorted[0], sorted[sorted.len() - 1]];
    let mut steps = Vec::new();
    for (at, from) in curve.iter().enumerate() {
        let later = curve[at + 1..].iter();
        let wanted = later
            .filter(|to| **to == curve[at + 1] || extremes.contains(from) || extremes.contains(to));
        steps.extend(wanted.filter_map(|to| Step::new(from, to, metric)));
    }
    steps
}

/// Picks the largest of the `steps`. All intervals are widened for so many `tests`.
fn effect<'g>(
    setting: Setting,
    curves: &[Vec<&'g Group<'g>>],
    mut steps: Vec<Step<'g>>,
    tests: usize,
) -> Option<Effect<'g>> {
    let metric = steps.first()?.difference.metric;
    let step = |from, to| {
        let mut step = Step::new(from, to, metric)?;
        step.difference = step.difference.among(tests);
        Some(step)
    };
    let farthest = |steps: &[Step<'g>], ratio| {
        let steps = steps.iter().copied();
        steps.max_by(|a, b| a.distance(ratio).total_cmp(&b.distance(ratio)))
    };
    if tests == 1 && steps.iter().any(|step| step.difference.is_significant()) {
        steps.retain(|step| !step.difference.is_insignificant());
    }
    let Step { from, to, .. } = farthest(&steps, 1.0)?;
    let largest = step(from, to)?;

    let value = |group: &Group<'_>| setting.of(group.config());
    let on_curve = |curve: &Vec<&'g Group<'g>>| {
        let like = |own| curve.iter().find(|group| value(group) == value(own));
        step(like(from)?, like(to)?)
    };
    let parallel: Vec<Step<'g>> = curves.iter().filter_map(on_curve).collect();
    let mut others = parallel.clone();
    others.retain(|other| other.from != from);
    let smallest = farthest(&others, largest.difference.ratio.value).unwrap_or(largest);
    let gap = largest.difference.mean.divided_by(smallest.difference.mean);
    let gap = Change::classify(gap.estimate(pairs(parallel.len()).max(1) as f64), NOISE);

    let curve = curves.iter().find(|curve| curve.contains(&from))?;
    let rest = if let Some(SettingValue::Number(_)) = value(from) {
        vec![step(curve[0], from), step(to, curve.last()?)]
    } else {
        let others = curve.iter().filter(|other| **other != to);
        others.map(|other| step(from, other)).collect()
    };
    let mut rest: Vec<Step<'g>> = rest.into_iter().flatten().collect();
    let rises = |step: &Step<'_>| step.difference.ratio.value > 1.0;
    let reverses = |step: &Step<'_>| rises(step) != rises(&largest) && step.distance(1.0) >= LARGE;
    steps.retain(reverses);
    if !rest.iter().chain([&smallest]).any(reverses) {
        rest.extend(farthest(&steps, 1.0).and_then(|found| step(found.from, found.to)));
    }
    Some(Effect {
        setting,
        largest,
        smallest,
        is_dependent: largest.difference.is_significant() && matches!(gap, Change::Significant(_)),
        parallel,
        curves: curves.len(),
        rest,
    })
}

#[cfg(test)]
mod tests;
