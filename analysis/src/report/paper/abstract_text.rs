//! Composes the paper's abstract from the set-up and the main conclusions.

use super::conclusions::{
    self, actor_design_conclusion, consensus_conclusion, replicas_conclusion,
};
use super::experiments::description::Design;
use super::experiments::subsection::Experiment;
use super::method::directories_sentence;
use super::{Results, latency, latex, speed};
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::data::Data;
use crate::input::machine_and_build::{BUILD, HOST, MACHINE, OfEnvironment};
use crate::input::system::Subject;
use crate::lists::{distinct, listed, present};
use crate::report::document::{Text, doubts};
use crate::report::sections::finding::Form;
use crate::report::sections::results::failover;
use crate::report::sections::results::growth::durations::join_sentence;
use crate::report::sections::results::latency::deliveries;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::warnings;
use crate::report::wording::context::Context;
use crate::report::wording::phrases::pluralize;
use crate::report::wording::{caveats, cells, site};

const CAVEATS: &str = "Some results have caveats, which the evaluation states.";

const ONE_MACHINE_EACH: &str = "In each run, the replicas and the load generator shared one machine, and communicated over loopback.";

/// The results of more experiments would not fit on the title page.
const MAX_EXPERIMENTS: usize = 5;

pub(super) fn latex(results: &Results<'_>, experiments: &[Experiment<'_>]) -> String {
    let versions = results.versions.as_ref();
    let directories = directories_sentence(results.presented.context.data, versions);
    let mut parts = vec![
        opening(results, experiments),
        performance(&results.questions.context, versions),
        headlines(experiments),
        faults_and_overload(results),
        present([
            // Each subsection names its directories.
            experiments.is_empty().then_some(directories),
            has_caveats(results, experiments).then(|| CAVEATS.to_owned()),
        ]),
    ];
    // The answers to the questions are too long for one paragraph.
    if !experiments.is_empty() && !answers_title(&results.questions.context) {
        parts = vec![parts.concat()];
    }
    let mut paragraphs: Vec<Text> = parts.into_iter().map(paragraph).collect();
    paragraphs.retain(|text| !text.content().is_empty());
    let text: String = paragraphs.iter().map(latex::paragraph).collect();
    format!(
        "\\begin{{abstract}}\n\\noindent {}\n\\end{{abstract}}\n",
        text.trim_end()
    )
}

fn headlines(experiments: &[Experiment<'_>]) -> Vec<String> {
    let quoted = &experiments[..experiments.len().min(MAX_EXPERIMENTS)];
    let mut sentences: Vec<String> = quoted
        .iter()
        .map(|one| one.findings_in(Form::Short, quoted))
        .collect();
    if experiments.len() > MAX_EXPERIMENTS {
        let others = pluralize(experiments.len() - MAX_EXPERIMENTS, "more experiment");
        sentences.push(format!(
            "The conclusions also have the results of {others}."
        ));
    }
    sentences
}

fn paragraph(sentences: Vec<String>) -> Text {
    Text::plain(sentences.join(" "))
}

/// Whether the results allow a conclusion on the question of the paper's title.
fn answers_title(context: &Context<'_>) -> bool {
    consensus_conclusion(context).is_some() || replicas_conclusion(context).is_some()
}

/// Says what was measured, and where.
fn opening(results: &Results<'_>, experiments: &[Experiment<'_>]) -> Vec<String> {
    let data = results.whole.data;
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
    let question = "What does consensus cost a chat service?";
    let mut sentences = present([
        warnings::draft(&results.presented.context),
        answers_title(&results.questions.context).then(|| question.to_owned()),
        Some(format!("This report evaluates {subject}.")),
    ]);
    if experiments.is_empty() {
        sentences.extend(data.runs.first().map(|run| site::sentence(data, run)));
    } else {
        sentences.extend(sites(results.presented.context.data));
    }
    sentences
}

/// Says what holds for the machines of all runs, and what differs between the experiments.
fn sites(data: &Data) -> Vec<String> {
    let Some(first) = data.runs.first() else {
        return Vec::new();
    };
    let varies =
        |(_, value): &(&str, OfEnvironment)| distinct(data.environments().map(value)).len() > 1;
    let has_several_machines = varies(&HOST) || MACHINE.iter().any(varies);
    let site = site::sentence(data, first);
    let common = if data.runs.iter().all(site::is_local) {
        Some(if has_several_machines {
            ONE_MACHINE_EACH.to_owned()
        } else {
            site
        })
    } else {
        let is_common = data
            .runs
            .iter()
            .all(|run| site::sentence(data, run) == site);
        is_common.then_some(site)
    };
    let versions = distinct(data.environments().map(|environment| &environment.version));
    let machines = if varies(&HOST) || common.is_none() {
        Some("machines".to_owned())
    } else {
        has_several_machines.then(|| "machine configurations".to_owned())
    };
    let builds = if versions.len() > 1 {
        let versions = listed(&versions, "and");
        Some(format!("versions of Telegraft ({versions})"))
    } else {
        let has_several_builds = BUILD.iter().any(varies);
        has_several_builds.then(|| "builds of Telegraft".to_owned())
    };
    let differences = present([machines, builds]);
    let differences = (!differences.is_empty())
        .then(|| format!("The runs used different {}.", listed(&differences, "and")));
    present([common, differences])
}

fn main_group<'c, 'a>(context: &'c Context<'a>) -> Option<&'c Group<'a>> {
    speed::main_group(context).or(latency::main_groups(context).first().copied())
}

/// Gives the main answers on throughput and latency. Without a conclusion on the title's question, it
/// also says what was varied.
fn performance(context: &Context<'_>, versions: Option<&Versions<'_, '_>>) -> Vec<String> {
    let mut sentences = Vec::new();
    if !answers_title(context) && !context.varied.is_empty() {
        sentences = Design::new(context).sentences();
    }
    let main_group = main_group(context);
    let chat = latency::chat(context).filter(|chat| Some(*chat) != main_group);
    sentences.extend(present([
        speed_sentences(context, main_group),
        conclusions::below_ceiling(context),
        conclusions::replicas_for_abstract(context),
        chat.and_then(|chat| chat_sentences(context, chat)),
        versions.and_then(Versions::headline),
        versions.and_then(latency::note_on_versions_headline),
    ]));
    sentences
}

fn faults_and_overload(results: &Results<'_>) -> Vec<String> {
    let context = &results.questions.context;
    let presented = &results.presented.context;
    // A post-run audit says nothing about consistency during the run.
    let method = if conclusions::has_faults(presented.subject_only()) {
        "Consistency was tested by fault injection."
    } else {
        "No stress run was made. Post-run audits can check only the final state."
    };
    present([
        Some(method.to_owned()),
        Some(conclusions::consistency_for_abstract(
            presented,
            results.verdict,
        )),
        conclusions::coverage_gaps_note(presented.subject_only()),
        outage_sentences(context),
        failover::lost_quorum_for_abstract(context),
        actor_design_conclusion(context).map(|conclusion| conclusion.lesson),
    ])
}

fn has_caveats(results: &Results<'_>, experiments: &[Experiment<'_>]) -> bool {
    let context = &results.questions.context;
    let main_conclusions = present([
        consensus_conclusion(context),
        replicas_conclusion(context),
        actor_design_conclusion(context),
    ]);
    let versions = results.versions.as_ref();
    main_conclusions
        .iter()
        .any(|conclusion| !conclusion.caveats.is_empty())
        || versions.is_some_and(|versions| !versions.caveats().is_empty())
        || is_doubtful(
            context,
            &present([main_group(context), latency::chat(context)]),
        )
        || experiments
            .iter()
            .any(|experiment| is_doubtful(experiment.context(), &experiment.context().all()))
}

fn is_doubtful(context: &Context<'_>, covered: &[&Group<'_>]) -> bool {
    let mut runs = covered.iter().flat_map(|group| &group.runs);
    runs.any(|run| !run.valid())
        || !cells::doubts(covered).is_empty()
        || !caveats::sentences(context, covered).is_empty()
        || !caveats::value_notes(&context.all()).is_empty()
}

fn chat_sentences(context: &Context<'_>, chat: &Group<'_>) -> Option<String> {
    let mut sentences = vec![latency::sentence(context, chat)?];
    sentences.extend(latency::notes(chat));
    sentences.extend(marks_sentence(&[chat]));
    Some(sentences.join(" "))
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
        latency::answer_notes(&quoted),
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
