//! Composes the paper's abstract from the set-up and the main conclusions.

use telegraft_formats::workload::counted;

use super::conclusions::{
    self, Conclusion, actor_design_conclusion, consensus_conclusion, replicas_conclusion,
};
use super::experiments::description;
use super::experiments::subsection::Experiment;
use super::statements::{self, Statement};
use super::{Results, latency, latex, speed};
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::data::Data;
use crate::input::machine_and_build::{BUILD, HOST, MACHINE, OfEnvironment};
use crate::input::system::Subject;
use crate::lists::{distinct, present};
use crate::prose::listed;
use crate::report::context::Context;
use crate::report::document::Text;
use crate::report::sections::finding::{Form, Marks};
use crate::report::sections::results::growth::durations::join_sentence;
use crate::report::sections::results::latency::deliveries;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::results::{failover, replicas};
use crate::report::sections::warnings;
use crate::report::wording::{caveats, cells, site};

const ONE_MACHINE_EACH: &str = "In each run, the replicas and the load generator shared one machine, and communicated over loopback.";

/// The results of more experiments would not fit on the title page.
const MAX_EXPERIMENTS: usize = 5;

pub(super) fn latex(results: &Results<'_>, experiments: &[Experiment<'_>]) -> String {
    let context = &results.questions.context;
    let versions = results.versions.as_ref();
    let quoted = &experiments[..experiments.len().min(MAX_EXPERIMENTS)];
    let performance = performance(context, versions);
    let headlines: Vec<Statement> = quoted.iter().map(|one| headline(one, quoted)).collect();
    let faults = faults_and_overload(context);
    let all: Vec<&Statement> = performance
        .iter()
        .chain(&headlines)
        .chain(&faults)
        .collect();
    let own_sentences = |some: &[Statement]| statements::own_sentences(some, &all);

    let unquoted = (experiments.len() > MAX_EXPERIMENTS).then(|| {
        let others = counted(experiments.len() - MAX_EXPERIMENTS, "more experiment");
        format!("The conclusions also have the results of {others}.")
    });
    let mut ending = statements::shared_sentences(&all);
    ending.extend(statements::disturbances(&all));
    let mut parts = vec![
        opening(results, experiments),
        [design(context), own_sentences(&performance)].concat(),
        [own_sentences(&headlines), present([unquoted])].concat(),
        [consistency(results), own_sentences(&faults)].concat(),
        ending,
    ];
    // The answers to the questions are too long for one paragraph.
    if !experiments.is_empty() && !answers_title(context) {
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

fn headline(experiment: &Experiment<'_>, all: &[Experiment<'_>]) -> Statement {
    let main = experiment.quoted_in(Form::Short).first();
    Statement {
        topic: experiment.subject(Form::Short, all),
        sentences: experiment.headline(all),
        causes: main.map_or_default(|finding| finding.marks.causes()),
        has_caveats: is_doubtful(experiment.context(), &experiment.context().all()),
    }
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
    let data = results.main_system;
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

/// Says what was varied, unless the results answer the title's question.
fn design(context: &Context<'_>) -> Vec<String> {
    if answers_title(context) || context.varied.is_empty() {
        return Vec::new();
    }
    description::design(context)
}

/// Gives the main answers on throughput and latency.
fn performance(context: &Context<'_>, versions: Option<&Versions<'_, '_>>) -> Vec<Statement> {
    let main_group = speed::main_group(context).or(latency::main_groups(context).first().copied());
    let chat = latency::chat(context).filter(|chat| Some(*chat) != main_group);
    present([
        main_group.and_then(|group| main_result(context, group)),
        concluding(
            "the cost of consensus",
            conclusions::below_ceiling(context),
            consensus_conclusion(context),
        ),
        replicas(context),
        chat.and_then(|chat| chat_latency(context, chat)),
        versions.and_then(before_and_after),
    ])
}

fn consistency(results: &Results<'_>) -> Vec<String> {
    let presented = &results.presented.context;
    // A post-run audit says nothing about consistency during the run.
    let method = if conclusions::has_faults(presented.subject_only()) {
        "Consistency was tested by fault injection."
    } else {
        "No stress run was made. Post-run audits can check only the final state."
    };
    present([
        Some(method.to_owned()),
        Some(
            results.on_main_system(&conclusions::consistency_for_abstract(
                presented,
                results.verdict,
            )),
        ),
        conclusions::coverage_gaps_note(presented.subject_only()),
    ])
}

fn faults_and_overload(context: &Context<'_>) -> Vec<Statement> {
    let actor_design = actor_design_conclusion(context);
    let verdicts = actor_design
        .as_ref()
        .map(|conclusion| conclusion.lesson.clone());
    let outage = failover::main_finding(context);
    let lost_quorum = failover::lost_quorum_beside(context, outage.as_ref());
    present([
        outage.as_ref().map(Statement::from_finding),
        lost_quorum.map(|sentence| Statement {
            topic: "the other faults".to_owned(),
            sentences: vec![sentence],
            causes: Vec::new(),
            has_caveats: false,
        }),
        concluding("the consensus actor", verdicts, actor_design),
    ])
}

/// Returns the statement with the `text` of a conclusion.
fn concluding(
    topic: &str,
    text: Option<String>,
    conclusion: Option<Conclusion>,
) -> Option<Statement> {
    let conclusion = conclusion?;
    Some(Statement {
        topic: topic.to_owned(),
        sentences: vec![text?],
        causes: conclusion.causes,
        has_caveats: !conclusion.caveats.is_empty(),
    })
}

/// Returns the statement whose `text` gives these `metrics` of the `quoted` configurations.
fn quoting(
    context: &Context<'_>,
    topic: &str,
    text: String,
    quoted: &[&Group<'_>],
    metrics: &[Metric],
) -> Statement {
    let marks = Marks::new(context, quoted, metrics);
    Statement {
        topic: topic.to_owned(),
        sentences: [vec![text], marks.notes_without_labels()].concat(),
        causes: marks.causes(),
        has_caveats: is_doubtful(context, quoted),
    }
}

fn is_doubtful(context: &Context<'_>, covered: &[&Group<'_>]) -> bool {
    let mut runs = covered.iter().flat_map(|group| &group.runs);
    runs.any(|run| !run.valid())
        || !cells::doubts(covered).is_empty()
        || !caveats::sentences(context, covered).is_empty()
        || !caveats::value_notes(&context.all()).is_empty()
}

fn replicas(context: &Context<'_>) -> Option<Statement> {
    let conclusion = replicas_conclusion(context)?;
    let finding = replicas::effect(context, replicas::curves(context).first()?)?;
    Some(Statement {
        has_caveats: !conclusion.caveats.is_empty(),
        ..Statement::from_finding(&finding)
    })
}

fn chat_latency(context: &Context<'_>, chat: &Group<'_>) -> Option<Statement> {
    let text = latency::sentence(context, chat)?;
    Some(quoting(
        context,
        "the latency of chat",
        text,
        &[chat],
        &[Metric::P99],
    ))
}

/// Gives the main configuration's delivery latency, or else its throughput and response time. If a
/// replica joined it, also says how long that took.
fn main_result(context: &Context<'_>, group: &Group<'_>) -> Option<Statement> {
    let mut quoted = vec![group];
    let (topic, text, metric) = if group.leading_metric() == Metric::DeliveryLatency {
        quoted = latency::delivery_groups(context);
        ("deliveries", deliveries(context)?, Metric::DeliveryLatency)
    } else if let Some(rate) = speed::rate_for_abstract(context) {
        ("throughput", rate, Metric::P50)
    } else {
        ("latency", latency::sentence(context, group)?, Metric::P99)
    };
    let mut statement = quoting(context, topic, text, &quoted, &[metric]);
    statement.sentences.extend(join_sentence(&quoted));
    Some(statement)
}

fn before_and_after(versions: &Versions<'_, '_>) -> Option<Statement> {
    Some(Statement {
        topic: "the two versions".to_owned(),
        sentences: present([
            Some(versions.headline()?),
            latency::note_on_versions_headline(versions),
        ]),
        causes: Vec::new(),
        has_caveats: !versions.caveats().is_empty(),
    })
}
