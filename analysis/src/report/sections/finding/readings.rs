//! The findings that give the values of each configuration, and compare none.

use telegraft_formats::settings::Setting;

use super::{Content, Finding, Reading, marks_with};
use crate::groups::distortion::Distortion;
use crate::groups::faults::{any_lost_quorum, has_unknown_outage};
use crate::groups::group::Group;
use crate::groups::key::Key;
use crate::groups::metric::{Metric, PooledValue};
use crate::input::op::ALL;
use crate::input::run::Run;
use crate::lists::{listed, present, span, text_if};
use crate::number::sig3;
use crate::report::sections::results::{failover, sweep};
use crate::report::wording::context::Context;
use crate::report::wording::{cells, cpu_limit, election_timeouts, fault_times, phrases};

/// A sentence has the values of this many configurations. Of more, it has the two extremes.
const MAX_READINGS: usize = 6;

const SEVERAL_FAULTS: &str = "A trial with several faults counts with its longest time.";

const EXTREMES: &str = "These are the lowest and the highest values; the tables have all.";

/// Gives the outage, the catch-up time and the join time of each configuration with faults.
pub(super) fn recovery(context: &Context<'_>) -> Option<Finding> {
    let mut groups = measured_groups(context);
    groups.retain(|group| group.has_faults());
    let metrics = [Metric::Outage, Metric::CatchUp, Metric::JoinTime];
    let mut by_metric = readings(context, &groups, &metrics)?;
    let faults = common_faults(&groups);
    // Beside its control, a configuration needs no other name than its faults.
    if faults.is_some()
        && groups.len() == 1
        && Key::varying(&sweep::groups(context)) == [Key::Of(Setting::Fault)]
    {
        for reading in by_metric.iter_mut().flatten() {
            reading.label.clear();
        }
    }
    let mut with_outage = groups.clone();
    with_outage.retain(|group| group.has(Metric::Outage));

    let mut caveats = caveats(&groups);
    if groups.iter().copied().any(failover::has_several_faults) {
        caveats.push(SEVERAL_FAULTS.to_owned());
    }
    caveats.extend(failover::lost_quorum_for_abstract(context));
    caveats.extend(unknown_outages(&groups));
    caveats.extend(early_leaders(context, &with_outage));
    with_outage.retain(|group| failover::is_outage(group));
    let timeouts = election_timeouts::phrase(&with_outage);
    caveats.extend(timeouts.map(|timeouts| phrases::capitalized(&timeouts) + "."));
    caveats.extend(timing_notes(&groups));
    Some(Finding {
        anchor: if by_metric[0][0].metric == Metric::JoinTime {
            "growth"
        } else {
            "failover"
        },
        content: Content::Readings { faults, by_metric },
        caveats,
    })
}

/// Gives the throughput and the p50 latency of each configuration.
pub(super) fn load(context: &Context<'_>) -> Option<Finding> {
    let groups = measured_groups(context);
    let by_metric = readings(context, &groups, &[Metric::AchievedPerS, Metric::P50])?;
    let mut caveats = caveats(&groups);
    caveats.extend(cpu_limit::note(&groups).map(|note| note.sentence()));
    Some(Finding {
        anchor: "speed",
        content: Content::Readings {
            faults: None,
            by_metric,
        },
        caveats,
    })
}

fn measured_groups<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let mut groups = sweep::groups(context);
    groups.retain(|group| !group.included_runs.is_empty());
    groups
}

/// Returns the readings of each metric that was measured; `None` if none was.
fn readings(
    context: &Context<'_>,
    groups: &[&Group<'_>],
    metrics: &[Metric],
) -> Option<Vec<Vec<Reading>>> {
    let mut by_metric = Vec::new();
    for &metric in metrics {
        let measured = groups.iter().filter(|group| group.has(metric));
        let mut all: Vec<Reading> = measured
            .map(|group| reading(context, group, metric))
            .collect();
        if groups.len() > MAX_READINGS && all.len() > 2 {
            all.sort_by(|a, b| rank(a).total_cmp(&rank(b)));
            all.drain(1..all.len() - 1);
        }
        if !all.is_empty() {
            by_metric.push(all);
        }
    }
    (!by_metric.is_empty()).then_some(by_metric)
}

fn reading(context: &Context<'_>, group: &Group<'_>, metric: Metric) -> Reading {
    let mut measured = group.measure(ALL, metric);
    if metric == Metric::Outage && has_unknown_outage(group) {
        measured.pooled = PooledValue::Missing;
    }
    Reading {
        metric,
        measured,
        label: sweep::label(context, &[group], None),
    }
}

/// An unknown value may be the highest.
fn rank(reading: &Reading) -> f64 {
    let known = reading.measured.pooled.known();
    known.map_or(f64::INFINITY, |estimate| estimate.value)
}

fn caveats(groups: &[&Group<'_>]) -> Vec<String> {
    let mut caveats = Vec::new();
    if groups.len() > MAX_READINGS {
        caveats.push(EXTREMES.to_owned());
    }
    let fewest = groups.iter().map(|group| group.included_runs.len()).min();
    if let Some(trials) = fewest.and_then(phrases::few_trials) {
        caveats.push(format!("A value from {trials} has no CI."));
    }
    let mut doubts = cells::doubts(groups);
    // The finding on faults has a whole sentence on that.
    doubts.retain(|doubt| doubt.distortion != Distortion::LostQuorum);
    caveats.extend(marks_with(groups, &doubts));
    caveats
}

/// Gives the gaps in writes that could not be judged.
fn unknown_outages(groups: &[&Group<'_>]) -> Option<String> {
    let unknown = groups.iter().filter(|group| has_unknown_outage(group));
    let gaps_ms = unknown.flat_map(|group| group.per_trial(Run::gap_after_faults_ms));
    let range = span(gaps_ms, sig3)?;
    let reason = failover::UNKNOWN_OUTAGE;
    Some(format!(
        "{reason} The longest gap in writes was {range} ms."
    ))
}

/// Says where an outage lasted much longer than its election.
fn early_leaders(context: &Context<'_>, groups: &[&Group<'_>]) -> Option<String> {
    let times = groups.iter().filter_map(|group| {
        let ms = sig3(failover::early_leader_ms(group)?);
        let label = sweep::label(context, &[group], None);
        Some(format!("{ms} ms") + &text_if(!label.is_empty(), format!(" with {label}")))
    });
    let times = listed(times, "and");
    (!times.is_empty()).then(|| format!("A new leader was detected after {times}."))
}

/// Says what the benchmark's own waits add to the times, or take from them.
fn timing_notes(groups: &[&Group<'_>]) -> Vec<String> {
    let notes = present([
        fault_times::client_timeout(groups),
        fault_times::rare_writes(groups),
        fault_times::old_join_pauses(groups),
    ]);
    notes.into_iter().map(|note| note.sentences).collect()
}

/// Describes the faults, unless they differ in a way that the labels name. The caveats say where they
/// left no quorum.
pub(crate) fn common_faults(groups: &[&Group<'_>]) -> Option<String> {
    if !groups.iter().all(|group| group.has(Metric::Outage)) {
        return None;
    }
    let with_quorum = groups.iter().find(|group| !any_lost_quorum(group));
    let described = failover::faults(with_quorum.or(groups.first())?);
    let has_one_schedule = !Setting::Fault.varies(groups.iter().map(|group| group.config()));
    let mut descriptions = groups.iter().map(|group| failover::faults(group));
    (has_one_schedule || descriptions.all(|other| other == described)).then_some(described)
}
