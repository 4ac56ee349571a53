//! What an experiment shows, as values: its peaks, its saturation points, and the largest effect of
//! each setting.
//!
//! The largest of many noisy ratios may be due to chance. So unless a global test over all of a
//! setting's comparisons is significant, its confidence intervals get a Bonferroni correction.

use telegraft_formats::results::Percentile;
use telegraft_formats::settings::Setting;

use super::faults::{any_lost_quorum, has_unknown_outage};
use super::group::Group;
use super::metric::Metric;
use super::pairing::{Change, Difference, difference};
use crate::input::op::ALL;
use crate::lists::{distinct, grouped_by};
use crate::stats::{Estimate, NOISE, any_is_significant};

/// The configuration with the highest throughput of one system under one workload.
#[derive(Debug)]
pub(crate) struct Peak<'g> {
    pub(crate) group: &'g Group<'g>,
    pub(crate) throughput: Estimate,
}

/// Returns the peak of each system and workload. `null` and stress runs have none.
pub(crate) fn peaks<'g>(groups: &'g [Group<'g>]) -> Vec<Peak<'g>> {
    let clusters = groups
        .iter()
        .filter(|group| !group.is_null_system() && !group.is_stress());
    let sets = grouped_by(clusters, |group| {
        (&group.config().workload, &group.config().system)
    });
    let peak = |set: Vec<&'g Group<'g>>| {
        let measured = set.into_iter().filter_map(|group| {
            let throughput = group.throughput(ALL)?;
            Some(Peak { group, throughput })
        });
        measured.max_by(|a, b| a.throughput.value.total_cmp(&b.throughput.value))
    };
    sets.into_iter().filter_map(peak).collect()
}

/// Where a curve of rising rates saturates.
#[derive(Debug)]
pub(crate) struct Saturation {
    /// The highest offered rate that the cluster kept up with, below any that overloaded it.
    pub(crate) sustained_per_s: Option<f64>,
    /// The next measured rate, which overloaded the cluster.
    pub(crate) overloaded_per_s: Option<f64>,
    /// The rates between these two that have no valid run. The cluster may sustain them too.
    pub(crate) unmeasured_per_s: Vec<f64>,
    /// The highest throughput at any rate.
    pub(crate) peak_per_s: Option<f64>,
}

impl Saturation {
    pub(crate) fn find(curve: &[&Group<'_>]) -> Saturation {
        // Skip rates without a measured throughput, such as those that saturated the generator.
        let mut measured = curve.to_vec();
        measured.retain(|group| achieved_per_s(group).is_some());
        let below_overload = measured
            .iter()
            .take_while(|group| !group.is_overloaded())
            .count();
        // One overloaded trial can keep the throughput far below the offered rate. That counts only
        // at the top of the curve: below a sustained rate, it is an outlier.
        let sustained_count = measured[..below_overload]
            .iter()
            .rposition(|group| !group.loses_throughput_to_overload())
            .map_or(0, |highest| highest + 1);
        let offered = |at: usize| measured.get(at)?.config().target_rate_per_s;
        let sustained_per_s = sustained_count.checked_sub(1).and_then(offered);
        let overloaded_per_s = offered(sustained_count);
        let unmeasured_per_s = curve
            .iter()
            .filter_map(|group| group.config().target_rate_per_s)
            .filter(|rate| sustained_per_s.is_none_or(|sustained| *rate > sustained))
            .filter(|rate| overloaded_per_s.is_none_or(|overloaded| *rate < overloaded))
            .collect();
        Saturation {
            sustained_per_s,
            overloaded_per_s,
            unmeasured_per_s,
            peak_per_s: curve
                .iter()
                .copied()
                .filter_map(achieved_per_s)
                .reduce(f64::max),
        }
    }
}

/// Returns the throughput as `table` shows it, which includes the runs with errors.
pub(crate) fn achieved_per_s(group: &Group<'_>) -> Option<f64> {
    let with_error_runs = group.with_usable_invalid_runs(Metric::AchievedPerS);
    with_error_runs.as_ref().unwrap_or(group).ok_per_s(ALL)
}

/// Returns the metrics that show a setting's effect on a curve, each with its points. Under
/// overload, latency only grows with the run's duration, so throughput takes its place. An outage
/// without a quorum says nothing about a setting.
pub(crate) fn effect_metrics<'g>(
    curve: &[&'g Group<'g>],
    setting: Setting,
) -> Vec<(Metric, Vec<&'g Group<'g>>)> {
    let mut leading = curve[0].leading_metric();
    // An outage of 0 ms has no ratio.
    let has_outage = |group: &&&Group<'_>| {
        group.pooled(ALL, Metric::Outage).known().is_some() || has_unknown_outage(group)
    };
    if leading == Metric::Outage && curve.iter().filter(has_outage).count() < 2 {
        leading = curve[0].load_metric();
    }
    let mut points = curve.to_vec();
    if matches!(leading, Metric::Response(_) | Metric::DeliveryLatency) {
        points.retain(|group| !group.is_overloaded());
    } else if leading == Metric::Outage {
        points.retain(|group| !any_lost_quorum(group));
        return vec![(leading, points)];
    }
    // In a sweep of rates, the saturation table already shows the throughput under overload.
    if points.len() == curve.len() || setting == Setting::Rate {
        return vec![(leading, points)];
    }
    vec![(leading, points), (Metric::AchievedPerS, curve.to_vec())]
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
        if from == to {
            return None;
        }
        let difference = difference(to, from, ALL, metric)?;
        Some(Step {
            from,
            to,
            difference,
        })
    }

    /// Widens the confidence interval to correct for this many `tests`.
    fn corrected_for(mut self, tests: usize) -> Self {
        self.difference = self.difference.corrected_for(tests);
        self
    }

    /// Returns the factor, 1 or more, by which the step's ratio differs from `ratio`.
    fn distance(&self, ratio: f64) -> f64 {
        (self.difference.ratio.value / ratio).ln().abs().exp()
    }
}

/// The effect of one setting on one metric.
#[derive(Debug)]
pub(crate) struct Effect<'g> {
    pub(crate) setting: Setting,
    /// The largest change on any curve. A significant one goes before a larger one that is not.
    pub(crate) largest: Step<'g>,
    /// The step between the same two values, on another curve, that differs most from `largest`.
    pub(crate) smallest: Step<'g>,
    /// Whether `largest` and `smallest` differ significantly, so that the effect depends on another
    /// setting.
    pub(crate) is_dependent: bool,
}

/// Returns a setting's effect on the leading metric, on throughput, on the median and on the `tail`
/// percentile. Skips a metric that is meaningful on no curve.
pub(crate) fn effects<'g>(
    setting: Setting,
    curves: &[Vec<&'g Group<'g>>],
    tail: Percentile,
) -> Vec<Effect<'g>> {
    let leading = curves.iter().map(|curve| curve[0].leading_metric());
    let standard_metrics = [Metric::AchievedPerS, Metric::P50, Metric::Response(tail)];
    let mut by_metric = Vec::new();
    let mut p_values = Vec::new();
    let mut tests = 0;
    for metric in distinct(leading.chain(standard_metrics)) {
        let curves = curves.iter().map(|curve| meaningful_points(curve, metric));
        let curves: Vec<_> = curves.filter(|curve| curve.len() > 1).collect();
        let mut steps = Vec::new();
        for curve in &curves {
            // The candidates were picked by their values, so every pair counts as a test.
            tests += pair_count(curve.len());
            steps.extend(candidate_steps(curve, metric));
        }
        p_values.extend(steps.iter().filter_map(|step| step.difference.p()));
        by_metric.push((curves, steps));
    }
    if any_is_significant(p_values, tests) {
        tests = 1;
    }
    let effects = by_metric.into_iter();
    effects
        .filter_map(|(curves, steps)| effect(setting, &curves, steps, tests))
        .collect()
}

fn pair_count(count: usize) -> usize {
    count * (count - 1) / 2
}

/// Returns the points of a curve at which a metric is meaningful. An open loop that keeps up has
/// the throughput that it was offered, and one that falls behind has a latency that grows with the
/// run's duration. An outage without a quorum lasts as long as its fault.
fn meaningful_points<'g>(curve: &[&'g Group<'g>], metric: Metric) -> Vec<&'g Group<'g>> {
    let mut points = curve.to_vec();
    if metric == Metric::AchievedPerS {
        let mut valid = curve.iter().filter(|group| !group.included_runs.is_empty());
        if valid.all(|group| group.keeps_up()) {
            points.clear();
        }
    } else if let Metric::Response(_) = metric {
        points.retain(|group| group.keeps_up() && !group.measure(ALL, metric).has_few_samples);
    } else if metric == Metric::Outage {
        points.retain(|group| !any_lost_quorum(group));
    }
    points.retain(|group| group.pooled(ALL, metric).known().is_some());
    points
}

/// Returns the steps between neighbours, and those that begin or end at a curve's lowest or highest
/// point.
fn candidate_steps<'g>(curve: &[&'g Group<'g>], metric: Metric) -> Vec<Step<'g>> {
    let value = |group: &Group<'_>| {
        group
            .pooled(ALL, metric)
            .known()
            .map_or(0.0, |known| known.value)
    };
    let mut sorted = curve.to_vec();
    sorted.sort_by(|a, b| value(a).total_cmp(&value(b)));
    let extremes = [sorted[0], sorted[sorted.len() - 1]];
    let mut steps = Vec::new();
    for (at, from) in curve.iter().enumerate() {
        for to in &curve[at + 1..] {
            let is_neighbour = *to == curve[at + 1];
            if is_neighbour || extremes.contains(from) || extremes.contains(to) {
                steps.extend(Step::new(from, to, metric));
            }
        }
    }
    steps
}

/// Returns the step whose ratio differs most from `ratio`.
fn farthest<'g>(steps: &[Step<'g>], ratio: f64) -> Option<Step<'g>> {
    steps
        .iter()
        .copied()
        .max_by(|a, b| a.distance(ratio).total_cmp(&b.distance(ratio)))
}

/// Picks the largest of the `steps`. All confidence intervals are corrected for this many `tests`.
fn effect<'g>(
    setting: Setting,
    curves: &[Vec<&'g Group<'g>>],
    mut steps: Vec<Step<'g>>,
    tests: usize,
) -> Option<Effect<'g>> {
    let metric = steps.first()?.difference.metric;
    if tests == 1 && steps.iter().any(|step| step.difference.is_significant()) {
        steps.retain(|step| !step.difference.is_insignificant());
    }
    let largest = farthest(&steps, 1.0)?.corrected_for(tests);

    let parallel_step = |curve: &Vec<&'g Group<'g>>| {
        let [from, to] = [largest.from, largest.to].map(|end| {
            let value = setting.of(end.config());
            curve
                .iter()
                .find(|point| setting.of(point.config()) == value)
        });
        Some(Step::new(from?, to?, metric)?.corrected_for(tests))
    };
    let parallel: Vec<Step<'g>> = curves.iter().filter_map(parallel_step).collect();
    let mut others = parallel.clone();
    others.retain(|other| other.from != largest.from);
    let smallest = farthest(&others, largest.difference.ratio.value).unwrap_or(largest);
    let ratio_of_ratios = largest.difference.mean.divided_by(smallest.difference.mean);
    let interaction_tests = pair_count(parallel.len()).max(1);
    let interaction = Change::classify(ratio_of_ratios.estimate(interaction_tests as f64), NOISE);

    Some(Effect {
        setting,
        largest,
        smallest,
        is_dependent: largest.difference.is_significant()
            && matches!(interaction, Change::Significant(_)),
    })
}

#[cfg(test)]
mod tests;
