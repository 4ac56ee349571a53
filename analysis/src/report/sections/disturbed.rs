//! The sentences on trials that stalled, drifted or were disturbed from outside.
//!
//! The results include these trials. They get a warning if they may have distorted a result, and a
//! note otherwise.

use telegraft_formats::results::ArrivalModel;
use telegraft_formats::results::cause::Cause;
use telegraft_formats::workload::counted;

use super::warnings::advice;
use crate::groups::causes::{CauseSummary, summarise};
use crate::groups::disturbance::{DisturbanceKind, drifting_runs, relevant_runs};
use crate::groups::group::Group;
use crate::groups::stalls::{Stall, stalls};
use crate::groups::steady_state;
use crate::input::run::Run;
use crate::lists::distinct;
use crate::number::{sig3, signed_percent};
use crate::prose::{capitalized, join_non_empty, listed, some_of, text_if};
use crate::report::context::Context;
use crate::report::wording::audience::Audience;
use crate::report::wording::caveats::workload_and_load;

/// A warning names up to this many configurations. Above that, it names only their workloads.
const MAX_CONFIGURATIONS: usize = 2;

/// A warning names up to so many workloads.
const MAX_WORKLOADS: usize = 4;

/// All runs that one kind of disturbance has hit.
struct DisturbedRuns<'c, 'a> {
    kind: DisturbanceKind,
    evidence: Evidence<'a>,
    runs: Vec<&'a Run>,
    /// The configurations whose results may be wrong. Without any, the disturbance is harmless.
    distorted: Vec<&'c Group<'a>>,
}

/// The cases of a disturbance that a warning quotes.
enum Evidence<'a> {
    Cause {
        worst: Cause,
        arrival: ArrivalModel,
    },
    /// At least one stall, from the shortest to the longest.
    Stalls(Vec<Stall<'a>>),
    Unsteady {
        first: &'a Run,
    },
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
    let groups = distinct(kinds.iter().flat_map(DisturbedRuns::marked_groups));
    if let Some(names) = configuration_names(context, &groups) {
        let subject = match kinds {
            [only] if only.mentions_log_writes() => "The stall",
            [_] => "This",
            _ => "Taken together, these runs",
        };
        text += &format!(" {subject} may distort {names}.");
    }
    let remedies = kinds.iter().filter_map(|runs| match runs.evidence {
        Evidence::Cause { worst, arrival } => Some(advice(context, worst, arrival, audience)),
        Evidence::Stalls(_) | Evidence::Unsteady { .. } => None,
    });
    text + &distinct(remedies).concat()
}

/// Warns of the changes that repeat in each trial, and gives the largest.
fn ramp_warning(context: &Context<'_>, audience: Audience) -> Option<String> {
    let mut ramps = steady_state::ramps(&context.groups);
    // A selection has fewer tests to correct for than the whole result, which decides.
    ramps.retain(|ramp| ramp.group.is_harmed_by(DisturbanceKind::Ramp));
    let largest = ramps
        .iter()
        .max_by(|a, b| a.factor().total_cmp(&b.factor()))?;
    let groups = distinct(ramps.iter().map(|ramp| ramp.group));
    let rows = configuration_names(context, &groups).map_or_default(|names| format!(" of {names}"));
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
    let kinds = listed(distinct(all.iter().map(DisturbedRuns::name)), "or");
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
    let mut all = Vec::new();
    let mut add = |kind, evidence, runs: Vec<&'a Run>| {
        let is_hit = |run: &&Run| runs.iter().any(|hit| std::ptr::eq(*hit, *run));
        let distorted =
            context.select(|group| group.is_harmed_by(kind) && group.runs.iter().any(is_hit));
        all.push(DisturbedRuns {
            kind,
            evidence,
            runs,
            distorted,
        });
    };
    let runs = || context.groups.iter().flat_map(relevant_runs);
    for CauseSummary { worst, arrival, .. } in summarise(runs()) {
        if let Some(kind) = DisturbanceKind::from_cause(worst) {
            let hit = runs().filter(|run| run.causes().iter().any(|cause| cause.is_like(worst)));
            add(kind, Evidence::Cause { worst, arrival }, hit.collect());
        }
    }
    let mut stalls: Vec<_> = context
        .groups
        .iter()
        .flat_map(|group| stalls(group, context.data))
        .collect();
    stalls.sort_by(|a, b| a.wait_ms.total_cmp(&b.wait_ms));
    if !stalls.is_empty() {
        let runs = stalls.iter().map(|stall| stall.run).collect();
        add(DisturbanceKind::Stall, Evidence::Stalls(stalls), runs);
    }
    let runs: Vec<_> = context.groups.iter().flat_map(drifting_runs).collect();
    if let Some(&first) = runs.first() {
        let evidence = Evidence::Unsteady { first };
        add(DisturbanceKind::Unsteady, evidence, runs);
    }
    all
}

fn relevant_run_count(context: &Context<'_>) -> usize {
    context.groups.iter().flat_map(relevant_runs).count()
}

impl<'c, 'a> DisturbedRuns<'c, 'a> {
    /// Returns a noun that can follow "the runs had".
    fn name(&self) -> String {
        match self.evidence {
            Evidence::Unsteady { .. } => "no steady state".to_owned(),
            Evidence::Cause { .. } | Evidence::Stalls(_) => self.kind.to_string(),
        }
    }

    fn mentions_log_writes(&self) -> bool {
        matches!(&self.evidence, Evidence::Stalls(stalls) if slow_log_writes(stalls).is_some())
    }

    /// Returns the configurations that the warning names.
    fn marked_groups(&self) -> Vec<&'c Group<'a>> {
        let mut groups = self.distorted.clone();
        groups.retain(|group| !self.kind.is_expected_in(group.config()));
        groups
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
        match &self.evidence {
            Evidence::Cause { worst, .. } => format!("In {runs}, {worst:#}."),
            Evidence::Stalls(stalls) => {
                let longest = &stalls[stalls.len() - 1];
                let is_expected = |run: &&Run| self.kind.is_expected_in(run.config());
                let loss = text_if(
                    self.runs.iter().all(is_expected),
                    " Every stall was in a run with message loss.",
                );
                format!(
                    "{} stalled, for up to {} ms{}.{}{loss}",
                    capitalized(&runs),
                    sig3(longest.wait_ms),
                    audience.reference(&longest.run.name),
                    slow_log_writes(stalls).unwrap_or_default()
                )
            }
            Evidence::Unsteady { first } => {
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
        count if workloads.len() > MAX_WORKLOADS => counted(count, "configuration"),
        count => format!("{count} configurations of {}", listed(&workloads, "and")),
    })
}

/// Counts the replicas with slow log writes, in the longest stall that had any. It gives no times,
/// because the replicas estimate them from coarse histogram buckets.
fn slow_log_writes(stalls: &[Stall<'_>]) -> Option<String> {
    let stall = stalls
        .iter()
        .rfind(|stall| stall.replicas_with_slow_log_writes() > 0)?;
    let replicas = counted(stall.replicas_with_slow_log_writes(), "replica");
    let run = match stalls {
        [_] => "that run".to_owned(),
        _ => format!("a run that stalled for {} ms", sig3(stall.wait_ms)),
    };
    Some(format!(" In {run}, log writes were slow on {replicas}."))
}
