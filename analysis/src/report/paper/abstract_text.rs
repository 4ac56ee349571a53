//! Composes the paper's abstract from the set-up and the main conclusions.

use super::conclusions::{
    self, actor_design_conclusion, consensus_conclusion, replicas_conclusion,
};
use super::{latency, speed, sweep};
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::data::Source;
use crate::input::system::Subject;
use crate::lists::{distinct, listed, present};
use crate::report::document::{Text, doubts};
use crate::report::sections::results::growth::durations::join_sentence;
use crate::report::sections::results::latency::deliveries;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::results::{capacity, failover};
use crate::report::sections::warnings;
use crate::report::wording::consistency_verdict::ConsistencyVerdict;
use crate::report::wording::context::Context;
use crate::report::wording::{caveats, cells, site};

const CAVEATS: &str = "Some results have caveats, which the evaluation states.";

/// Returns the paragraphs of the abstract. Without a conclusion on the title's question, it says
/// what the `experiment`, which may include other systems, varied and measured.
pub(super) fn paragraphs(
    context: &Context<'_>,
    experiment: &Context<'_>,
    verdict: &ConsistencyVerdict,
    versions: Option<&Versions<'_, '_>>,
) -> [Text; 4] {
    let data = context.data;
    let subject = match &data.subject {
        _ if data.runs.is_empty() && data.stress.is_empty() && data.situations.is_empty() => {
            "a chat server".to_owned()
        }
        Subject::Program(name) => format!("the author's own chat server, {name}, with Telegraft"),
        Subject::Peer(name) => {
            format!("a chat workload on {name}, with Telegraft's load generator")
        }
        Subject::Telegraft => {
            "Telegraft, an existing chat server that is replicated with Raft and built from actors"
                .to_owned()
        }
    };
    let site = data.runs.first().map(|run| site::sentence(data, run));
    // A post-run audit says nothing about consistency during the run.
    let method = if conclusions::has_faults(context) {
        "Consistency was tested by fault injection."
    } else {
        "No stress run was made. Post-run audits can check only the final state."
    };
    let main_group = speed::main_group(context).or(latency::main_groups(context).first().copied());
    let covered = if context.is_users_experiment() {
        experiment.all()
    } else {
        present([main_group])
    };
    let main_conclusions = [
        consensus_conclusion(context),
        replicas_conclusion(context),
        actor_design_conclusion(context),
    ];
    let has_conclusion_caveats = main_conclusions
        .iter()
        .flatten()
        .any(|conclusion| !conclusion.caveats.is_empty());
    let mut covered_runs = covered.iter().flat_map(|group| &group.runs);
    let has_invalid_runs = covered_runs.any(|run| !run.valid());
    let has_version_caveats = versions.is_some_and(|versions| !versions.caveats().is_empty());
    let has_caveats = has_conclusion_caveats
        || has_invalid_runs
        || has_version_caveats
        || !cells::doubts(&covered).is_empty()
        || !caveats::sentences(context, &covered).is_empty()
        || caveats::delayed_ack(&context.all()).is_some();
    let [consensus, replicas, actor_design] = main_conclusions;
    let mut opening = format!("This report evaluates {subject}.");
    let mut set_up = None;
    // The probes of a search are no sweep of rates, and none of them is its result.
    let highest_rates = capacity::answer(context).filter(|_| begins_with_search(context));
    if consensus.is_some() || replicas.is_some() {
        opening.insert_str(0, "What does consensus cost a chat service? ");
    } else if highest_rates.is_none() {
        set_up = sweep::introduction(experiment);
    }
    // A sweep has no main configuration whose values the abstract could quote.
    let mut speed = None;
    let mut outage = None;
    if !experiment.is_sweep() {
        speed = highest_rates.or_else(|| speed_sentences(context, main_group));
        outage = outage_sentences(context);
    }
    let gaps = conclusions::coverage_gaps_note(context);
    let paragraph = |sentences: Vec<String>| Text::plain(sentences.join(" "));
    [
        paragraph(present([warnings::draft(context), Some(opening), site])),
        paragraph(present([
            set_up,
            speed,
            conclusions::below_ceiling(context),
            conclusions::replicas_for_abstract(context),
            versions.and_then(Versions::headline),
            versions.and_then(latency::note_on_versions_headline),
        ])),
        paragraph(present([
            Some(method.to_owned()),
            Some(conclusions::consistency_for_abstract(context, verdict)),
            gaps,
            outage,
            failover::lost_quorum_for_abstract(experiment),
            actor_design.map(|conclusion| conclusion.lesson),
        ])),
        paragraph(present([
            Some(directories(context, versions)),
            if has_caveats {
                Some(CAVEATS.to_owned())
            } else {
                None
            },
        ])),
    ]
}

fn begins_with_search(context: &Context<'_>) -> bool {
    context.data.sources.first().is_some_and(Source::is_search)
}

/// Gives the main configuration's delivery latency, or else its throughput and response time. If a
/// replica joined it, also says how long that took.
fn speed_sentences(context: &Context<'_>, main_group: Option<&Group<'_>>) -> Option<String> {
    let main_group = main_group?;
    let (sentence, quoted) = if main_group.leading_metric() == Metric::DeliveryLatency {
        (deliveries(context)?, latency::delivery_groups(context))
    } else {
        let sentence =
            speed::rate_for_abstract(context).or_else(|| latency::sentence(context, main_group));
        (sentence?, vec![main_group])
    };
    let sentences = [
        Some(sentence),
        latency::cpu_limit_note(&quoted),
        join_sentence(&quoted),
        marks_sentence(&quoted),
    ];
    Some(present(sentences).join(" "))
}

fn outage_sentences(context: &Context<'_>) -> Option<String> {
    let sentence = failover::outage_for_abstract(context)?;
    let marks = marks_sentence(&failover::main_groups(context)?[..1]);
    Some(present([Some(sentence), marks]).join(" "))
}

/// Gives the reasons why the tables mark the `quoted` values, because an abstract is read alone.
fn marks_sentence(quoted: &[&Group<'_>]) -> Option<String> {
    let reasons = doubts::reasons(&cells::doubts(quoted));
    if reasons.is_empty() {
        return None;
    }
    Some(format!(
        "This measurement has a caveat: {}.",
        reasons.join("; ")
    ))
}

/// Names the result directories, so that nobody takes another's measurements for their own.
fn directories(context: &Context<'_>, versions: Option<&Versions<'_, '_>>) -> String {
    let sources = context.data.sources.iter();
    let names = sources
        .map(|source| source.name.as_str())
        .chain(versions.map(Versions::directory));
    let names = distinct(names.map(|name| format!("“{name}”")));
    let noun = if names.len() == 1 {
        "directory"
    } else {
        "directories"
    };
    format!(
        "The measurements are stored in the {noun} {}.",
        listed(&names, "and")
    )
}
