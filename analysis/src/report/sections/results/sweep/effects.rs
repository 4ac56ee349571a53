//! The effect of each setting on the leading metric.

use telegraft_formats::results::SettingValue;
use telegraft_formats::settings::Setting;

use super::{command_paths, label, step};
use crate::groups::faults::{differ_in_quorum, has_unknown_outage};
use crate::groups::findings::effect_metrics;
use crate::groups::group::Group;
use crate::groups::metric::{Metric, TrialValue};
use crate::groups::pairing::{
    Difference, SharedTrials, difference_despite_quorum, share_directory,
};
use crate::input::op::ALL;
use crate::input::run::Run;
use crate::lists::{distinct, grouped_by};
use crate::number::mean;
use crate::prose::{join_non_empty, text_if};
use crate::report::context::Context;
use crate::report::document::{Shown, Table};
use crate::report::query::{Results, View};
use crate::report::sections::finding::{of_metrics, on_setting};
use crate::report::wording::cells;
use crate::report::wording::effects::{self, Comparison, Curve, Point, Ratio};
use crate::report::wording::machine;
use crate::report::wording::notes;
use crate::stats::NOISE;

/// A comparison, with the configurations on both sides.
pub(super) struct Effect<'c> {
    pub(super) comparison: Comparison,
    pub(super) metric: Metric,
    /// The baseline, and then the changed configuration.
    pub(super) sides: [&'c Group<'c>; 2],
}

/// Returns the effects of a setting. Of several systems, the one that the user named first is the
/// baseline.
pub(super) fn setting_effects<'c>(context: &'c Context<'c>, setting: Setting) -> Vec<Effect<'c>> {
    let mut curves = context.curves_of(setting);
    if setting == Setting::System {
        for curve in &mut curves {
            let first_named = (0..curve.len()).min_by_key(|at| named_at(context, curve[*at]));
            curve[..=first_named.unwrap_or(0)].rotate_right(1);
        }
    }
    let judged = curves
        .iter()
        .flat_map(|curve| effect_metrics(curve, setting));
    let mut all: Vec<_> = judged
        .flat_map(|(metric, points)| curve_effects(context, setting, metric, &points))
        .collect();
    effects::correct_verdicts(all.iter_mut().map(|effect| &mut effect.comparison));
    all
}

/// Returns a group's directory, and the position of its system among those of that directory.
fn named_at(context: &Context<'_>, group: &Group<'_>) -> (usize, usize) {
    let systems = &context.source(group).systems;
    let system = group.config().system.as_str();
    let position = systems.iter().position(|name| name == system);
    (group.directory(), position.unwrap_or(systems.len()))
}

/// Whether the `points` have numbers for a setting.
pub(super) fn is_numeric(setting: Setting, points: &[&Group<'_>]) -> bool {
    let is_number =
        |group: &&Group<'_>| matches!(setting.of(group.config()), Some(SettingValue::Number(_)));
    setting == Setting::ElectionTimeout || points.iter().any(is_number)
}

pub(super) fn curve_effects<'c>(
    context: &Context<'_>,
    setting: Setting,
    metric: Metric,
    points: &[&'c Group<'c>],
) -> Vec<Effect<'c>> {
    if points.len() < 2 {
        return Vec::new();
    }
    let with_error_runs: Vec<_> = points
        .iter()
        .map(|group| group.with_usable_invalid_runs(metric))
        .collect();
    let usable_group = |at: usize| with_error_runs[at].as_ref().unwrap_or(points[at]);
    let curve = Curve {
        setting: setting.name().replace('-', " "),
        metric: metric.header(),
        unit: metric.unit(),
        // Each comparison gets the label of its own two points.
        label: String::new(),
        is_numeric: is_numeric(setting, points),
        points: (0..points.len())
            .map(|at| point(usable_group(at), setting, metric))
            .collect(),
    };
    let divide = |from, to| ratio(usable_group(to), usable_group(from), metric);
    let comparisons = if context.swept().map(|varied| varied.setting).eq([setting]) {
        curve.comparisons_of_every_value(&divide)
    } else {
        curve.comparisons(&divide)
    };
    let effects = comparisons.into_iter().map(|mut comparison| {
        let sides = [points[comparison.from], points[comparison.to]];
        comparison.curve.label = conditions(context, setting, sides, points);
        comparison.doubts = match metric {
            Metric::ElectionTime => sides.map(cells::election_doubts).concat(),
            _ => cells::doubts(&sides),
        };
        comparison.shown = Shown {
            metrics: vec![metric],
            rows: sides
                .map(|side| notes::facts(side, label(context, &[side], None)))
                .into(),
        };
        Effect {
            comparison,
            metric,
            sides,
        }
    });
    effects.collect()
}

/// Names what tells a comparison from the others of its setting. ⚠ The text is part of a write-up
/// key, so all `points` of the sides' trial lengths decide whether it spans directories.
fn conditions(
    context: &Context<'_>,
    setting: Setting,
    sides: [&Group<'_>; 2],
    points: &[&Group<'_>],
) -> String {
    let has_length_of_a_side = |point: &Group<'_>| {
        sides
            .iter()
            .any(|side| !point.runs[0].has_other_trial_length(side.runs[0]))
    };
    let is_interleaved = points
        .iter()
        .filter(|point| has_length_of_a_side(point))
        .all(|point| share_directory(&point.runs, &sides[0].runs));
    let unpaired = text_if(!is_interleaved, "across directories");
    let settings = label(context, &sides, Some(setting));
    join_non_empty([settings, unpaired], ", ")
}

fn ratio(changed: &Group<'_>, baseline: &Group<'_>, metric: Metric) -> Option<Ratio> {
    let is_unknown = is_unjudged(changed, metric) || is_unjudged(baseline, metric);
    let change = if is_unknown {
        gap_difference(changed, baseline)?
    } else {
        difference_despite_quorum(changed, baseline, ALL, metric)?
    };
    Some(Ratio {
        mean: change.mean,
        noise: change.noise,
        is_withheld: is_unknown || differ_in_quorum(changed, baseline),
    })
}

/// Whether `metric` is an outage that is unknown. Its gaps then select the table's rows.
fn is_unjudged(group: &Group<'_>, metric: Metric) -> bool {
    metric == Metric::Outage && has_unknown_outage(group)
}

fn gap_difference(changed: &Group<'_>, baseline: &Group<'_>) -> Option<Difference> {
    let gap = |run: &Run| {
        Some((
            run.round(),
            TrialValue::Rate(run.gap_after_faults_ms()?, 1.0),
        ))
    };
    let sides = [changed, baseline].map(|group| group.per_trial(gap));
    SharedTrials::new(sides.each_ref().map(Vec::as_slice)).difference(None, Metric::Outage, NOISE)
}

/// A value that is unknown or only a bound becomes 0, which has no ratio.
fn point(group: &Group<'_>, setting: Setting, metric: Metric) -> Point {
    let measured = group.measure(ALL, metric);
    let value = match measured.pooled.known() {
        _ if is_unjudged(group, metric) => {
            mean(&group.per_trial(Run::gap_after_faults_ms)).unwrap_or(0.0)
        }
        Some(estimate) if !measured.is_lower_bound => estimate.value,
        _ => 0.0,
    };
    Point {
        label: setting.amount(group.config()),
        value,
        is_marked: false,
    }
}

/// Returns the comparisons of all varied settings.
pub(crate) fn comparisons(context: &Context<'_>) -> Vec<Comparison> {
    let varied = context.varied.iter();
    let all = varied.flat_map(|varied| setting_effects(context, varied.setting));
    all.map(|effect| effect.comparison).collect()
}

/// Returns the table for a terminal. A single setting is named once, in the header.
pub(crate) fn short_table(context: &Context<'_>) -> Table {
    let comparisons = comparisons(context);
    let mut table = effects::short_table(&comparisons);
    if context.varied.len() == 1
        && let Some(at) = table.position("setting")
    {
        table.remove_column(at);
        table.columns[at].header = comparisons[0].curve.setting.clone().into();
    }
    table
}

pub(crate) fn table(context: &Context<'_>) -> Table {
    let results = Results::new(context);
    let view = View::new(&results, command_paths(context));
    let mut commands = Vec::new();
    let mut comparisons = Vec::new();
    for setting in context.varied.iter().map(|varied| varied.setting) {
        let effects = setting_effects(context, setting);
        let baseline = |effect: &Effect<'_>| Results::spelled(effect.sides[0], setting);
        for same_baseline in grouped_by(&effects, |effect| baseline(effect)) {
            let metrics = distinct(same_baseline.iter().map(|effect| effect.metric.name()));
            let relative = view.relative_to(setting.name(), &baseline(same_baseline[0]));
            commands.push(relative.metrics_command(metrics));
        }
        comparisons.extend(effects.into_iter().map(|effect| effect.comparison));
    }
    let mut table = effects::table(&comparisons);
    table.command = commands.join("\n");
    let runs: Vec<_> = context.data.runs.iter().collect();
    table.caption = table.caption.then(machine::caveats(context.data, &runs));
    table
}

/// Describes the main effect of a setting. If no two of its values can be compared, it gives the
/// values of each configuration. The probes of a search have neither.
pub(crate) fn answer(context: &Context<'_>, setting: Setting) -> Option<String> {
    let effect = if context.is_sweep() {
        on_setting(context, setting)
    } else {
        step::largest(context, setting)
    };
    if effect.is_some() || context.data.has_search() {
        return Some(effect?.text());
    }
    let first = context.curves_of(setting).first()?[0];
    let metrics = distinct([first.leading_metric(), first.load_metric()]);
    Some(of_metrics(context, &metrics)?.text())
}
