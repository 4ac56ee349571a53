//! Trials that stalled, drifted or were disturbed from outside.
//!
//! The results include these trials. They get a warning if they may have distorted a result, and a
//! note otherwise.

use telegraft_formats::results::ArrivalModel;
use telegraft_formats::results::cause::Cause;
use telegraft_formats::settings::Setting;

use super::warnings::advice;
use crate::groups::causes::{Disturbance, summarise};
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::groups::stalls::Waits;
use crate::groups::steady_state::{self, unsteady_runs};
use crate::input::run::Run;
use crate::lists::{distinct, join_non_empty, listed, text_if};
use crate::number::{Number, sig3, signed_percent};
use crate::report::wording::audience::Audience;
use crate::report::wording::caveats::workload_and_load;
use crate::report::wording::cells::{ms, was_interrupted};
use crate::report::wording::context::Context;
use crate::report::wording::phrases::{capitalized, main_op, pluralize, some_of};
use crate::stats::MIN_TRIALS;

/// Marks a result of the configurations in [`distorted`].
pub(crate) const DISTORTED: &str = "may be distorted";

/// A warning names up to this many configurations. Above that, it names only their workloads.
const MAX_CONFIGURATIONS: usize = 2;

/// A warning names up to so many workloads.
const MAX_WORKLOADS: usize = 4;

/// All runs that one kind of disturbance has hit.
struct DisturbedRuns<'c, 'a> {
    kind: Kind<'a>,
    runs: Vec<&'a Run>,
    /// The configurations whose results may be wrong. Without any, the disturbance is harmless.
    distorted: Vec<&'c Group<'a>>,
}

/// A kind of disturbance, with its worst case.
enum Kind<'a> {
    Cause { worst: Cause, arrival: ArrivalModel },
    Stall { worst: &'a Run, wait_ms: f64 },
    Unsteady { first: &'a Run },
}

/// A trial in which an operation waited very long.
struct Stall<'a> {
    run: &'a Run,
    wait_ms: f64,
}

/// Warns of the disturbances that may have distorted a result. The check covers all disturbed
/// trials of a configuration together, so their kinds share one warning.
pub(super) fn warnings(context: &Context<'_>, audience: Audience) -> Vec<String> {
    let mut related: Vec<Vec<DisturbedRuns<'_, '_>>> = Vec::new();
    for disturbance in disturbances(context) {
        if disturbance.distorted.is_empty() {
            continue;
        }
        let overlapping = related.extract_if(.., |kinds| {
            kinds.iter().any(|other| other.overlaps(&disturbance))
        });
        let mut kinds: Vec<_> = overlapping.flatten().collect();
        kinds.push(disturbance);
        related.push(kinds);
    }
    related
        .iter()
        .map(|kinds| warning(context, kinds, audience))
        .chain(ramp_warning(context, audience))
        .collect()
}

/// Says what happened in how many runs, which results it may distort, and what a user can do.
fn warning(context: &Context<'_>, kinds: &[DisturbedRuns<'_, '_>], audience: Audience) -> String {
    let facts = kinds.iter().map(|kind| kind.text(context, audience));
    let mut text = join_non_empty(facts, " ");
    let doubts = kinds.iter().filter(|kind| !kind.is_stall_under_loss());
    let groups = distinct(doubts.flat_map(|kind| kind.distorted.iter().copied()));
    if let Some(names) = configuration_names(context, &groups) {
        let subject = match kinds {
            [_] => "This",
            _ => "Taken together, these runs",
        };
        text += &format!(" {subject} may distort {names}.");
    }
    let remedies = kinds.iter().filter_map(|runs| match runs.kind {
        Kind::Cause { worst, arrival } => Some(advice(context, worst, arrival, audience)),
        Kind::Stall { .. } | Kind::Unsteady { .. } => None,
    });
    text + &distinct(remedies).concat()
}

/// Returns the configurations whose results the warnings put in doubt.
pub(crate) fn distorted<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let mut all = disturbances(context);
    all.retain(|disturbance| !disturbance.is_stall_under_loss());
    let mut groups: Vec<_> = all
        .into_iter()
        .flat_map(|disturbance| disturbance.distorted)
        .collect();
    groups.extend(
        steady_state::ramps(&context.groups)
            .iter()
            .map(|ramp| ramp.group),
    );
    groups
}

/// Warns of the changes that repeat in each trial, and gives the largest.
fn ramp_warning(context: &Context<'_>, audience: Audience) -> Option<String> {
    let ramps = steady_state::ramps(&context.groups);
    let largest = ramps
        .iter()
        .max_by(|a, b| a.factor().total_cmp(&b.factor()))?;
    let groups = distinct(ramps.iter().map(|ramp| ramp.group));
    let rows =
        configuration_names(context, &groups).map_or(String::new(), |names| format!(" of {names}"));
    let place = text_if(
        groups.len() > 1,
        format!(" in {}", workload_and_load(context, largest.group)),
    );
    Some(format!(
        "The trials{rows} did not reach a steady state, so the results depend on {}. \
         From a trial's start to its end, {} changed by {} % on average{place}.",
        time_options(audience),
        largest.quantity,
        signed_percent(largest.ratio)
    ))
}

fn time_options(audience: Audience) -> &'static str {
    match audience {
        Audience::User => "--warmup and --duration",
        Audience::Examiner => "the warm-up and the duration",
    }
}

/// Describes the harmless disturbances in sentences, without advice.
pub(crate) fn noise_note(context: &Context<'_>) -> Option<String> {
    let mut all = disturbances(context);
    all.retain(|disturbance| disturbance.distorted.is_empty());
    let sentences = all
        .iter()
        .map(|disturbance| disturbance.text(context, Audience::Examiner));
    let text = sentences.reduce(|all, next| all + " " + &next)?;
    Some(text + " The results include these runs, and agree with the undisturbed trials.")
}

/// Names the harmless disturbances, and counts their runs.
pub(super) fn short_noise_note(context: &Context<'_>) -> Option<String> {
    let mut all = disturbances(context);
    all.retain(|disturbance| disturbance.distorted.is_empty());
    let runs = all.iter().flat_map(|disturbance| &disturbance.runs);
    let runs = distinct(runs.map(|run| std::ptr::from_ref(*run))).len();
    let kinds = listed(
        distinct(all.iter().map(|disturbance| disturbance.kind.name())),
        "or",
    );
    let total = relevant_run_count(context);
    if runs == 0 {
        return None;
    }
    Some(format!(
        "{runs} of {total} runs had {kinds}; results agree with undisturbed runs"
    ))
}

/// Groups the disturbed runs by the kind of disturbance.
fn disturbances<'c, 'a>(context: &'c Context<'a>) -> Vec<DisturbedRuns<'c, 'a>> {
    let runs = || context.groups.iter().flat_map(relevant_runs);
    let mut runs_by_kind: Vec<(Kind<'a>, Vec<&'a Run>)> = Vec::new();
    for Disturbance { worst, arrival, .. } in summarise(runs()) {
        // An overload has its own warning, above the table.
        if !matches!(worst, Cause::Overload(_)) {
            let hit = runs().filter(|run| run.causes().iter().any(|cause| cause.is_like(worst)));
            runs_by_kind.push((Kind::Cause { worst, arrival }, hit.collect()));
        }
    }
    let stalls: Vec<_> = context
        .groups
        .iter()
        .flat_map(|group| stalls(context, group))
        .collect();
    if let Some(longest) = stalls.iter().max_by(|a, b| a.wait_ms.total_cmp(&b.wait_ms)) {
        let kind = Kind::Stall {
            worst: longest.run,
            wait_ms: longest.wait_ms,
        };
        runs_by_kind.push((kind, stalls.iter().map(|stall| stall.run).collect()));
    }
    let mut unsteady: Vec<_> = context.groups.iter().flat_map(unsteady_runs).collect();
    unsteady.retain(|run| !was_suspended(run));
    if let Some(&first) = unsteady.first() {
        runs_by_kind.push((Kind::Unsteady { first }, unsteady));
    }

    let deviating = context.select(|group| !agrees_with_undisturbed(context, group));
    let disturbance = |(kind, runs): (Kind<'a>, Vec<&'a Run>)| {
        let is_hit = |run: &&Run| runs.iter().any(|hit| std::ptr::eq(*hit, *run));
        let mut distorted = deviating.clone();
        distorted.retain(|group| group.runs.iter().any(is_hit));
        DisturbedRuns {
            kind,
            runs,
            distorted,
        }
    };
    runs_by_kind.into_iter().map(disturbance).collect()
}

/// Returns the runs behind a group's results. Without any, the disturbances may explain why.
fn relevant_runs<'a>(group: &Group<'a>) -> Vec<&'a Run> {
    let mut runs = group.included_runs.clone();
    if runs.is_empty() {
        runs.extend(&group.runs);
        runs.retain(|run| !was_interrupted(run));
    }
    runs
}

fn relevant_run_count(context: &Context<'_>) -> usize {
    context.groups.iter().flat_map(relevant_runs).count()
}

/// Whether the command was suspended. That has its own warning, and explains a stall or a change.
fn was_suspended(run: &Run) -> bool {
    let mut causes = run.causes().into_iter();
    causes.any(|cause| matches!(cause, Cause::Pause(_)))
}

impl Kind<'_> {
    /// Returns a noun that can follow "the runs had".
    fn name(&self) -> &'static str {
        match self {
            Kind::Cause { worst, .. } => match worst {
                Cause::Pause(_) => "a load generator pause",
                Cause::Connections(..) | Cause::Opening(_) => "connection pool waits",
                Cause::Backlog(..) | Cause::Overload(_) => "a backlog",
                Cause::ListenQueue(_) => "a listen queue overflow",
                Cause::Generator(_) | Cause::FullMachine(_) => "a busy load generator",
                Cause::OtherPrograms(_) => "background load",
                Cause::OverShare(_) => "a replica above its CPU limit",
                Cause::Host(_) => "CPU steal",
                Cause::Stall(_) => "a stall",
            },
            Kind::Stall { .. } => "a stall",
            Kind::Unsteady { .. } => "no steady state",
        }
    }
}

impl DisturbedRuns<'_, '_> {
    /// Under message loss, stalls may be a result of the experiment.
    fn is_stall_under_loss(&self) -> bool {
        let has_loss = |run: &&Run| Setting::Loss.differs_from_default(run.config());
        matches!(self.kind, Kind::Stall { .. }) && self.runs.iter().all(has_loss)
    }

    /// Whether both may have distorted the same configuration.
    fn overlaps(&self, other: &Self) -> bool {
        let mut groups = self.distorted.iter();
        groups.any(|group| other.distorted.contains(group))
    }

    /// Says what happened in how many runs.
    fn text(&self, context: &Context<'_>, audience: Audience) -> String {
        let total = relevant_run_count(context);
        let runs = some_of(self.runs.len(), total, "run");
        match &self.kind {
            Kind::Cause { worst, .. } => format!("In {runs}, {worst:#}."),
            Kind::Stall { worst, wait_ms } => {
                let remark = text_if(
                    self.is_stall_under_loss(),
                    " Every stall was in a run with message loss.",
                );
                format!(
                    "{} stalled, for up to {} ms{}.{remark}",
                    capitalized(&runs),
                    sig3(*wait_ms),
                    audience.reference(&worst.name)
                )
            }
            Kind::Unsteady { first } => {
                let options = time_options(audience);
                let (runs, determiner, which) = match total {
                    1 => (capitalized(&runs), "its", "it"),
                    _ => (format!("At least {runs}"), "the", "one"),
                };
                format!(
                    "{runs} did not reach a steady state, so {determiner} results depend on {options}. In {which}, {}{}.",
                    first.config().steady,
                    audience.reference(&first.name)
                )
            }
        }
    }
}

/// Names some configurations. Returns `None` if there are none, or if the report has only one.
fn configuration_names(context: &Context<'_>, groups: &[&Group<'_>]) -> Option<String> {
    let workloads = distinct(groups.iter().map(|group| group.config().workload.clone()));
    Some(match groups.len() {
        count if count == 0 || context.groups.len() == 1 => return None,
        count if count == context.groups.len() => "every configuration".to_owned(),
        ..=MAX_CONFIGURATIONS => {
            let names = distinct(groups.iter().map(|group| workload_and_load(context, group)));
            listed(&names, "and")
        }
        count if workloads.len() > MAX_WORKLOADS => pluralize(count, "configuration"),
        count => format!("{count} configurations of {}", listed(&workloads, "and")),
    })
}

/// Whether enough trials are undisturbed, and each result of the group lies within the confidence
/// interval of those trials.
fn agrees_with_undisturbed(context: &Context<'_>, group: &Group<'_>) -> bool {
    let stalls = stalls(context, group);
    let drifts = !unsteady_runs(group).is_empty();
    let trials = relevant_runs(group).len();
    let mut undisturbed = group.included_runs.clone();
    undisturbed.retain(|run| run.causes().is_empty() && !(drifts && run.is_unsteady()));
    undisturbed.retain(|run| !stalls.iter().any(|stall| std::ptr::eq(stall.run, *run)));
    if undisturbed.len() == trials {
        return true;
    }
    if undisturbed.len() < MIN_TRIALS || undisturbed.len() * 2 <= trials {
        return false;
    }
    let undisturbed = Group::new(undisturbed);
    let chosen_percentiles = context
        .data
        .percentiles
        .iter()
        .map(|at| Metric::Response(*at));
    chosen_percentiles.chain(Metric::COMPARED).all(|metric| {
        let [all, undisturbed] =
            [group, &undisturbed].map(|side| side.pooled(main_op(group), metric));
        let rounded = |value| Number::sig3(value).rounded();
        match (
            all.known(),
            undisturbed.known().and_then(|estimate| estimate.interval),
        ) {
            (Some(all), Some(interval)) => {
                (rounded(interval.low)..=rounded(interval.high)).contains(&rounded(all.value))
            }
            _ => all == undisturbed,
        }
    })
}

fn stalls<'a>(context: &Context<'_>, group: &Group<'a>) -> Vec<Stall<'a>> {
    let trials: Vec<(&'a Run, Waits)> = group
        .included_runs
        .iter()
        .filter_map(|&run| Some((run, Waits::from_run(run, context.data)?)))
        .collect();
    let stall_us = Waits::stall_us(trials.iter().map(|(_, waits)| *waits));
    let mut stalls = Vec::new();
    for (run, waits) in trials {
        if waits.has_stall(stall_us) && !was_suspended(run) {
            let wait_ms = waits.longest_us.map_or(run.config().duration_s * 1e3, ms);
            stalls.push(Stall { run, wait_ms });
        }
    }
    stalls
}
