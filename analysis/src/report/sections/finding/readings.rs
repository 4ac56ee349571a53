//! The findings that give the values of each configuration, and compare none.

use telegraft_formats::settings::Setting;

use super::{Content, Finding, MAX_READINGS, Marks, Qualifiers, Reading};
use super::{covered_groups, names, qualifiers};
use crate::groups::distortion::Distortion;
use crate::groups::faults::{any_lost_quorum, has_unknown_outage};
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::groups::metric::Metric;
use crate::input::run::Run;
use crate::lists::present;
use crate::number::sig3;
use crate::prose::{span, text_if};
use crate::report::context::Context;
use crate::report::sections::results::{failover, sweep};
use crate::report::wording::phrases;

/// The metrics of the finding on faults.
pub(crate) const RECOVERY: [Metric; 3] = [Metric::Outage, Metric::CatchUp, Metric::JoinTime];

const SEVERAL_FAULTS: &str = "A trial with several faults counts with its longest time.";

/// Tells a configuration from the others of a finding.
type Label<'l> = &'l dyn Fn(&Group<'_>) -> String;

/// The values that a sentence gives.
struct Selection<'c, 'a> {
    /// The readings of each metric that was measured. There is at least one.
    by_metric: Vec<Vec<Reading>>,
    /// The configurations of these readings.
    quoted: Vec<&'c Group<'a>>,
    has_only_extremes: bool,
}

/// Gives the outage, the catch-up time and the join time of each configuration with faults.
pub(crate) fn recovery(context: &Context<'_>) -> Option<Finding> {
    let mut groups = measured_groups(context);
    groups.retain(|group| group.has_faults());
    // Beside its control, a configuration needs no other name than its faults.
    let needs_no_label = groups.len() == 1
        && common_faults(&groups).is_some()
        && Key::varying(&sweep::groups(context)) == [Key::Of(Setting::Fault)];
    let label = |group: &Group<'_>| text_if(!needs_no_label, names::label(context, group));
    after_faults(context, &groups, &RECOVERY, &label)
}

/// Gives these metrics of some configurations with faults.
pub(crate) fn after_faults(
    context: &Context<'_>,
    groups: &[&Group<'_>],
    metrics: &[Metric],
    label: Label<'_>,
) -> Option<Finding> {
    let selection = Selection::new(groups, metrics, label)?;
    let quoted = selection.quoted.clone();
    let anchor = match selection.by_metric[0][0].metric {
        Metric::JoinTime => "growth",
        _ => "failover",
    };
    let qualifiers = qualifiers(context, &quoted, &[Setting::Fault], metrics);
    let mut finding = selection.finding(context, anchor, common_faults(groups), qualifiers);
    let Finding { caveats, marks, .. } = &mut finding;
    // A whole sentence is about that.
    (marks.doubts).retain(|doubt| doubt.distortion != Distortion::LostQuorum);
    let mut with_outage = quoted.clone();
    with_outage.retain(|group| group.has(Metric::Outage));

    if quoted.iter().copied().any(failover::has_several_faults) {
        caveats.push(SEVERAL_FAULTS.to_owned());
    }
    caveats.extend(failover::lost_quorum(context, &with_outage));
    caveats.extend(unknown_outages(&quoted));
    let labelled = with_outage.iter().map(|&group| (label(group), group));
    caveats.extend(failover::early_leaders(labelled));
    Some(finding)
}

/// Gives these metrics of each configuration. Returns `None` if none was measured.
pub(crate) fn of_metrics(context: &Context<'_>, metrics: &[Metric]) -> Option<Finding> {
    let label = |group: &Group<'_>| names::label(context, group);
    let selection = Selection::new(&measured_groups(context), metrics, &label)?;
    let qualifiers = qualifiers(context, &selection.quoted, &[], metrics);
    Some(selection.finding(context, "speed", None, qualifiers))
}

fn measured_groups<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let mut groups = covered_groups(context);
    groups.retain(|group| !group.included_runs.is_empty());
    groups
}

impl<'c, 'a> Selection<'c, 'a> {
    /// Returns `None` if none of the `metrics` was measured.
    fn new(groups: &[&'c Group<'a>], metrics: &[Metric], label: Label<'_>) -> Option<Self> {
        let has_only_extremes = groups.len() > MAX_READINGS;
        let mut by_metric = Vec::new();
        let mut chosen = Vec::new();
        for &metric in metrics {
            let mut all = Vec::new();
            for &group in groups.iter().filter(|group| group.has(metric)) {
                all.push((group, Reading::new(group, metric, String::new())));
            }
            if has_only_extremes && all.len() > 1 {
                all.sort_by(|(_, a), (_, b)| rank(a).total_cmp(&rank(b)));
                all.drain(1..all.len() - 1);
            }
            for (group, reading) in &mut all {
                reading.label = label(group);
            }
            let (groups, readings): (Vec<_>, Vec<_>) = all.into_iter().unzip();
            chosen.extend(groups);
            if !readings.is_empty() {
                by_metric.push(readings);
            }
        }
        let mut quoted = groups.to_vec();
        quoted.retain(|group| chosen.contains(group));
        (!by_metric.is_empty()).then_some(Selection {
            by_metric,
            quoted,
            has_only_extremes,
        })
    }

    fn finding(
        self,
        context: &Context<'_>,
        anchor: &'static str,
        faults: Option<String>,
        qualifiers: Qualifiers,
    ) -> Finding {
        let firsts = self.by_metric.iter().map(|readings| &readings[0]);
        let measured: Vec<Metric> = firsts.map(|reading| reading.metric).collect();
        let trials = self.quoted.iter().map(|group| group.included_runs.len());
        let few_trials = trials.min().and_then(phrases::few_trials);
        Finding {
            anchor,
            qualifiers,
            caveats: present([few_trials.map(|few| format!("With only {few}, there is no CI."))]),
            marks: Marks::new(context, &self.quoted, &measured),
            content: Content::Readings {
                faults,
                by_metric: self.by_metric,
                has_only_extremes: self.has_only_extremes,
            },
        }
    }
}

/// An unknown value may be the highest.
fn rank(reading: &Reading) -> f64 {
    let known = reading.measured.pooled.known();
    known.map_or(f64::INFINITY, |estimate| estimate.value)
}

/// Gives the gaps in writes that could not be judged.
fn unknown_outages(groups: &[&Group<'_>]) -> Vec<String> {
    let unknown = groups.iter().filter(|group| has_unknown_outage(group));
    let gaps_ms = unknown.flat_map(|group| group.per_trial(Run::gap_after_faults_ms));
    let Some(range) = span(gaps_ms, sig3) else {
        return Vec::new();
    };
    vec![
        failover::UNKNOWN_OUTAGE.to_owned(),
        format!("The longest gap in writes was {range} ms."),
    ]
}

/// Describes the faults, unless they differ in a way that the labels name. The caveats say where they
/// left no quorum.
fn common_faults(groups: &[&Group<'_>]) -> Option<String> {
    if !groups.iter().all(|group| group.has(Metric::Outage)) {
        return None;
    }
    let with_quorum = groups.iter().find(|group| !any_lost_quorum(group));
    let described = failover::faults(with_quorum.or(groups.first())?);
    let has_one_schedule = !Setting::Fault.varies(groups.iter().map(|group| group.config()));
    let mut descriptions = groups.iter().map(|group| failover::faults(group));
    (has_one_schedule || descriptions.all(|other| other == described)).then_some(described)
}
