//! The paper's findings and conclusions on latency with a slower network or disk, and by placement.

use telegraft_formats::settings::Setting;

use super::conclusions::Conclusion;
use super::latency::answer_notes;
use crate::groups::faults::fault_free;
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::groups::pairing::difference;
use crate::input::op::SEND;
use crate::lists::distinct;
use crate::prose::listed;
use crate::report::context::{Context, MAIN_CLUSTER_SIZE};
use crate::report::document::doubts;
use crate::report::sections::preconditions::Claim;
use crate::report::sections::results::{floor, places};
use crate::report::wording::captions::excluded_runs_note;
use crate::report::wording::cells;

/// The settings that add a delay, each with the resource that it slows down.
const DELAYS: [(Setting, &str); 2] = [(Setting::Rtt, "network"), (Setting::SyncTime, "disk")];

/// Two configurations that differ only in an added delay.
struct DelayStep<'c, 'a> {
    setting: Setting,
    shortest: &'c Group<'a>,
    longest: &'c Group<'a>,
}

impl<'c, 'a> DelayStep<'c, 'a> {
    /// Returns the ends of a curve, among its points with a median send latency.
    fn from_curve(setting: Setting, mut curve: Vec<&'c Group<'a>>) -> Option<Self> {
        curve.retain(|group| floor::p50_ms(group).is_some());
        let [shortest, .., longest] = curve[..] else {
            return None;
        };
        Some(DelayStep {
            setting,
            shortest,
            longest,
        })
    }

    /// A lower rank is more representative. A single client's sends do not queue, so they show the
    /// delay alone.
    fn rank(&self) -> (usize, bool, bool, usize) {
        let row = self.longest.config();
        let changed_settings =
            Setting::except_system_and_replicas().filter(|named| named.differs_from_default(row));
        (
            self.longest.directory(),
            row.replicas != MAIN_CLUSTER_SIZE,
            row.clients != 1,
            changed_settings.count(),
        )
    }

    fn raises_latency(&self) -> bool {
        difference(self.longest, self.shortest, SEND, Metric::P50)
            .is_some_and(|change| change.is_significant() && change.ratio.value > 1.0)
    }
}

/// Returns one step for each delay in a closed loop, and then in an open loop. Only
/// configurations that are `eligible` can end a step.
fn delay_steps<'c, 'a>(
    context: &'c Context<'a>,
    eligible: impl Fn(&Group<'_>) -> bool,
) -> Vec<DelayStep<'c, 'a>> {
    let mut steps = Vec::new();
    for is_open in [false, true] {
        for (setting, _) in DELAYS {
            let mut curves = fault_free(context.curves_of(setting));
            curves.retain(|curve| curve[0].is_open() == is_open && !curve[0].has_elections());
            let candidates = curves
                .into_iter()
                .filter_map(|curve| DelayStep::from_curve(setting, curve))
                .filter(|step| eligible(step.longest));
            steps.extend(candidates.min_by_key(DelayStep::rank));
        }
    }
    steps
}

/// Returns a sentence for each step.
fn delay_sentences(context: &Context<'_>, steps: &[DelayStep<'_, '_>]) -> Vec<String> {
    steps
        .iter()
        .filter_map(|step| floor::delay_effect(context, step.setting, step.shortest, step.longest))
        .collect()
}

/// Returns the configurations that [`delay_sentences`] quote.
fn quoted_groups<'c, 'a>(steps: &[DelayStep<'c, 'a>]) -> Vec<&'c Group<'a>> {
    distinct(steps.iter().flat_map(|step| [step.shortest, step.longest]))
}

/// Returns the findings on a slower network or disk, the distance from the lower bound, and the
/// reasons to doubt them.
pub(super) fn delay_findings(context: &Context<'_>) -> Vec<String> {
    let steps = delay_steps(context, |_| true);
    let groups = distinct([quoted_groups(&steps), floor::groups_of_answer(context)].concat());
    // For a user's program, the report's answer is the effect of the RTT, which a step has too.
    let effects = delay_sentences(context, &steps).into_iter();
    let mut sentences = distinct(effects.chain(floor::answer(context)));
    sentences.extend(doubts::sentences(&cells::doubts(&groups)));
    sentences.extend(answer_notes(&groups));
    sentences
}

/// Names the resources whose delay raises latency significantly under each load. If there is none,
/// the first finding is the lesson.
pub(super) fn delay_conclusion(context: &Context<'_>) -> Option<Conclusion> {
    let steps = delay_steps(context, |group| Claim::DelayCost.is_allowed(context, group));
    let mut resources = Vec::new();
    for (setting, resource) in DELAYS {
        let mut own_steps = steps
            .iter()
            .filter(|step| step.setting == setting)
            .peekable();
        if own_steps.peek().is_some() && own_steps.all(DelayStep::raises_latency) {
            resources.push(resource);
        }
    }
    let mut sentences = delay_sentences(context, &steps);
    if !resources.is_empty() {
        let resources = listed(resources, "or");
        sentences.insert(0, format!("A slower {resources} raises send latency."));
    }
    latency_conclusion(context, &quoted_groups(&steps), sentences)
}

/// Compares the positions of the leader, of a distant or slow minority, and of reading clients.
pub(super) fn placement_conclusion(context: &Context<'_>) -> Option<Conclusion> {
    let mut groups = places::groups(context);
    groups.retain(|group| Claim::PlacementCost.is_allowed(context, group));
    let mut sentences = places::comparisons(context, &groups);
    if sentences.is_empty() {
        return None;
    }
    // Most of these findings quote medians without a test, so the lesson claims no effect.
    sentences.insert(0, "Latency by placement:".to_owned());
    latency_conclusion(context, &groups, sentences)
}

/// Makes a conclusion from sentences on the latencies of `groups`. The first is the lesson.
fn latency_conclusion(
    context: &Context<'_>,
    groups: &[&Group<'_>],
    sentences: Vec<String>,
) -> Option<Conclusion> {
    let mut sentences = sentences.into_iter();
    let lesson = sentences.next()?;
    let mut conclusion = Conclusion::new(context, groups, lesson, sentences.map(Some))?;
    let mut incomplete = groups.to_vec();
    incomplete.retain(|group| cells::has_many_excluded(group));
    let excluded_runs = excluded_runs_note(&incomplete).map(|note| note.content());
    conclusion.caveats.extend(excluded_runs);
    conclusion.caveats.extend(answer_notes(groups));
    Some(conclusion)
}
