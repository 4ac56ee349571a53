//! The result of an experiment whose question is unknown, in a few sentences. The first screen of a
//! report and the paper have the same sentences.
//!
//! A finding holds values, and only [`Finding::sentence`] words them. It names no cause.
//! `readings.rs` and `results/sweep/step.rs` choose the values.

mod readings;

pub(crate) use readings::common_faults;

use super::results::sweep::{self, step};
use super::results::{capacity, elections, latency};
use crate::groups::group::Group;
use crate::groups::measurement::Measurement;
use crate::groups::metric::{Metric, PooledValue};
use crate::lists::{capitalized, distinct, join_non_empty, listed, present, text_if, up_to};
use crate::report::document::{Cell, Doubt, doubts};
use crate::report::wording::cells;
use crate::report::wording::context::{Context, excluded_runs_note};
use crate::report::wording::effects::change::MetricChange;

/// The most configurations that a caveat names.
const MAX_NAMED: usize = 3;

/// One result of an experiment.
pub(crate) struct Finding {
    /// The anchor of the report's section that has the details.
    pub(super) anchor: &'static str,
    pub(super) content: Content,
    /// What readers must know before they quote the result, as sentences.
    pub(super) caveats: Vec<String>,
}

pub(super) enum Content {
    Step(Step),
    /// The values of each configuration, without a comparison.
    Readings {
        /// The faults that all configurations had.
        faults: Option<String>,
        /// None of the lists is empty.
        by_metric: Vec<Vec<Reading>>,
    },
    /// The answer of a section, which already says all.
    Answer(String),
}

/// Two values of one setting, and what changes between them.
pub(super) struct Step {
    /// Each names the setting with its value.
    pub(super) sides: [String; 2],
    /// The values of the other swept settings. May be empty.
    pub(super) conditions: String,
    pub(super) changes: Vec<MetricChange>,
    /// A point that is significantly better than both sides.
    pub(super) best: Option<Reading>,
    /// The clause on where an open loop saturates.
    pub(super) saturation: Option<String>,
}

/// One metric of one configuration.
pub(super) struct Reading {
    pub(super) metric: Metric,
    pub(super) measured: Measurement,
    /// Tells the configuration from the others. May be empty.
    pub(super) label: String,
}

/// Returns the findings of an experiment, the main one first. There is none without a valid run.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Finding> {
    // The probes of a search are no sweep of rates, and none of them is its result.
    if let Some(highest_rates) = capacity::answer(context) {
        return vec![Finding::from_answer("speed", highest_rates, Vec::new())];
    }
    let mut all = present([readings::recovery(context)]);
    if !context.is_sweep() {
        all.extend(election_times(context));
        all.extend(delivery_latency(context));
    }
    if context.is_sweep() || all.is_empty() {
        let swept = context.swept();
        all.extend(swept.filter_map(|varied| step::end_to_end(context, varied.setting)));
    }
    if all.is_empty() {
        all.extend(readings::load(context));
    }
    let lacks_results = |group: &&Group<'_>| {
        let metric = group.leading_metric();
        group.included_runs.is_empty() && group.with_usable_invalid_runs(metric).is_none()
    };
    let (failed, measured): (Vec<_>, Vec<_>) =
        sweep::groups(context).into_iter().partition(lacks_results);
    let subject = &context.data.subject;
    if let Some(first) = all.first_mut() {
        if subject.is_program() && !measured.iter().any(|group| context.is_subject(group)) {
            // ⚠ Another system's result must not read as that of a user's program.
            let sentence = format!("The program {} has no valid run.", subject.name());
            return vec![Finding::from_answer(first.anchor, sentence, Vec::new())];
        }
        first.caveats.extend(missing_results(context, &failed));
    }
    all
}

/// Names the configurations without a valid run. The end at which a sweep broke down may be its result.
fn missing_results(context: &Context<'_>, failed: &[&Group<'_>]) -> Option<String> {
    let labels = failed
        .iter()
        .map(|group| sweep::label(context, &[group], None));
    let labels = up_to(MAX_NAMED, labels.collect());
    (!labels.is_empty()).then(|| format!("There is no valid run with {labels}."))
}

/// Returns the findings that the answers of a report do not state.
pub(super) fn beyond_answers(context: &Context<'_>) -> Vec<Finding> {
    if context.is_sweep() {
        findings(context)
    } else if context.is_users_experiment() || sweep::groups(context).len() == 1 {
        present([readings::recovery(context)])
    } else {
        Vec::new()
    }
}

fn election_times(context: &Context<'_>) -> Option<Finding> {
    let answer = elections::answer(context)?;
    let groups = context.select(Group::has_elections).into_iter();
    let doubts: Vec<_> = groups.flat_map(cells::election_doubts).collect();
    let caveats = doubts::sentences(&doubts);
    Some(Finding::from_answer("elections", answer, caveats))
}

fn delivery_latency(context: &Context<'_>) -> Option<Finding> {
    let answer = latency::deliveries(context)?;
    let caveats = marks(&context.select(|group| group.has(Metric::DeliveryLatency)));
    Some(Finding::from_answer("latency", answer, caveats))
}

/// Gives the reasons why the tables mark the values of the `quoted` configurations.
pub(super) fn marks(quoted: &[&Group<'_>]) -> Vec<String> {
    marks_with(quoted, &cells::doubts(quoted))
}

fn marks_with(quoted: &[&Group<'_>], doubts: &[Doubt]) -> Vec<String> {
    let mut sentences = doubts::sentences(doubts);
    let mut incomplete = quoted.to_vec();
    incomplete.retain(|group| cells::has_many_excluded(group));
    sentences.extend(excluded_runs_note(&incomplete).map(|note| note.unmarked().content()));
    sentences
}

/// Joins the sentences of several findings. Their caveats follow, each once.
pub(crate) fn paragraph(findings: &[Finding]) -> String {
    let caveats = findings.iter().flat_map(|finding| finding.caveats.clone());
    let sentences = findings.iter().map(Finding::sentence);
    join_non_empty(sentences.chain(distinct(caveats)), " ")
}

impl Finding {
    pub(super) fn from_answer(anchor: &'static str, answer: String, caveats: Vec<String>) -> Self {
        Finding {
            anchor,
            content: Content::Answer(answer),
            caveats,
        }
    }

    /// Returns the sentence, followed by its caveats.
    pub(crate) fn text(&self) -> String {
        paragraph(std::slice::from_ref(self))
    }

    pub(super) fn sentence(&self) -> String {
        match &self.content {
            Content::Step(step) => step.sentence(),
            Content::Readings { faults, by_metric } => {
                let after = faults.as_ref().map(|faults| format!("after {faults}, "));
                let clauses: Vec<String> = by_metric.iter().map(|list| clause(list)).collect();
                capitalized(&(after.unwrap_or_default() + &clauses.join(", and ") + "."))
            }
            Content::Answer(answer) => answer.clone(),
        }
    }
}

impl Step {
    fn sentence(&self) -> String {
        let [from, to] = &self.sides;
        let conditions = text_if(
            !self.conditions.is_empty(),
            format!(" ({})", self.conditions),
        );
        let predicates: Vec<String> = self.changes.iter().map(MetricChange::predicate).collect();
        let change = format!(
            "Going from {from} to {to}{conditions} {}",
            predicates.join(", and ")
        );
        let best = self.best.as_ref().map(|best| {
            let metric = best.metric.header();
            format!("the best {metric} is {}", best.phrase())
        });
        present([Some(change), best, self.saturation.clone()]).join("; ") + "."
    }
}

/// Gives one metric of some configurations.
fn clause(readings: &[Reading]) -> String {
    if readings.iter().all(Reading::is_without_outage) {
        return "writes continue without an outage".to_owned();
    }
    let values = listed(readings.iter().map(Reading::phrase), "and");
    format!("the {} is {values}", readings[0].metric.header())
}

impl Reading {
    fn is_without_outage(&self) -> bool {
        let value = self.measured.pooled.known().map(|estimate| estimate.value);
        self.metric == Metric::Outage && value == Some(0.0)
    }

    /// For example `945 ms (95 % CI 610–1,460) with 3 replicas`.
    fn phrase(&self) -> String {
        let unit = self.metric.unit();
        let [_, interval] = cells::measurement(&self.measured);
        let value = match self.measured.pooled {
            PooledValue::Known(estimate) if self.measured.is_lower_bound => {
                format!("over {} {unit}", cells::rounded(estimate).rounded_down())
            }
            PooledValue::Known(estimate) => format!("{} {unit}", cells::rounded(estimate)),
            PooledValue::BeyondTimeout => "beyond the timeout".to_owned(),
            PooledValue::Zero | PooledValue::Missing => "unknown".to_owned(),
        };
        let has_interval = interval != Cell::Unknown;
        value
            + &text_if(has_interval, format!(" (95 % CI {})", interval.shown()))
            + &text_if(!self.label.is_empty(), format!(" with {}", self.label))
    }
}
