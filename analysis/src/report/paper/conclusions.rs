//! Draws the paper's conclusions from the results, each with its conditions, evidence and caveats.

use telegraft_formats::settings::Setting;

use super::Results;
use super::conditions::{delay_conclusion, placement_conclusion};
use super::experiments::subsection::Experiment;
use super::floats::named;
use super::latency::{self, note_on_versions_headline};
use super::latex::{itemize, prose};
use super::speed::{clients, main_group};
use super::workloads::mostly;
use crate::groups::differences::differ_only_in_replicas;
use crate::groups::faults::has_unknown_outage;
use crate::groups::group::{Group, ceiling, main_op};
use crate::groups::metric::Metric;
use crate::groups::pairing::{Difference, difference};
use crate::lists::{grouped_by, present};
use crate::number::{percent_off, sig3};
use crate::prose::{capitalized, listed, text_if, uncapitalized};
use crate::report::context::Context;
use crate::report::document::{Text, doubts};
use crate::report::sections::finding::{Finding, Form, Marks};
use crate::report::sections::preconditions::Claim;
use crate::report::sections::results::speed::ratio_to_ceiling;
use crate::report::sections::results::versions::Versions;
use crate::report::sections::results::{
    actors, consistency, failover, replicas, sharing, stress, transports,
};
use crate::report::wording::audit::Retention;
use crate::report::wording::consistency_verdict::ConsistencyVerdict;
use crate::report::wording::effects::change::MetricChange;
use crate::report::wording::phrases;
use crate::report::wording::{caveats, cells, site};

/// A time is much longer than another from this factor on.
const MUCH_LONGER: f64 = 1.5;

/// The difference between the cluster and the `null` system, as the subject of a sentence.
const CONSENSUS: &str = "adding a log and consensus";

/// A finding of the paper, with its evidence and caveats.
pub(super) struct Conclusion {
    pub(super) lesson: String,
    /// The causes of the finding, with the supporting measurements.
    pub(super) reasons: Vec<String>,
    /// The limitations of these measurements.
    pub(super) caveats: Vec<String>,
    /// What may have distorted them.
    pub(super) causes: Vec<String>,
}

impl Conclusion {
    /// Returns a lesson from these configurations. Reasons that the data do not support are `None`.
    pub(super) fn new(
        context: &Context<'_>,
        groups: &[&Group<'_>],
        lesson: String,
        reasons: impl IntoIterator<Item = Option<String>>,
    ) -> Option<Conclusion> {
        let mut caveats = doubts::sentences(&cells::doubts(groups));
        caveats.extend(caveats::sentences(context, groups));
        Some(Conclusion {
            lesson,
            reasons: reasons.into_iter().flatten().collect(),
            caveats,
            causes: Marks::new(context, groups, &[]).causes(),
        })
    }
}

/// How a conclusion is drawn.
struct Rule {
    /// Returns `None` if the results do not allow the conclusion.
    draw: fn(&Context<'_>) -> Option<Conclusion>,
    /// Whether the finding of an experiment has the conclusion's values.
    is_stated_by: fn(&Finding) -> bool,
    /// Whether the lesson judges the values and does not repeat them.
    is_verdict: bool,
}

const ACTOR_DESIGN: Rule = Rule {
    draw: actor_design_conclusion,
    is_stated_by: |_| false,
    is_verdict: true,
};

/// The conclusions on performance, in the order of the questions.
const RULES: [Rule; 5] = [
    Rule {
        draw: consensus_conclusion,
        is_stated_by: |_| false,
        is_verdict: false,
    },
    Rule {
        draw: delay_conclusion,
        is_stated_by: |finding| matches!(finding.setting(), Some(Setting::Rtt | Setting::SyncTime)),
        is_verdict: false,
    },
    Rule {
        draw: placement_conclusion,
        is_stated_by: |_| false,
        is_verdict: false,
    },
    Rule {
        draw: outage_conclusion,
        is_stated_by: |finding| finding.anchor == "failover",
        is_verdict: true,
    },
    Rule {
        draw: replicas_conclusion,
        is_stated_by: |finding| finding.setting() == Some(Setting::Replicas),
        is_verdict: false,
    },
];

impl Rule {
    /// Returns the item of the answers to the questions. Without one, each experiment on the main system
    /// may meet the preconditions, as a single failover does.
    fn items(&self, results: &Results<'_>, experiments: &[Experiment<'_>]) -> Vec<String> {
        if let Some(conclusion) = (self.draw)(&results.questions.context) {
            return vec![item(&conclusion, "")];
        }
        let of_experiment = |experiment: &Experiment<'_>| {
            let mut conclusion = (self.draw)(experiment.context())?;
            let mut findings = experiment.quoted_in(Form::WithRatio).iter();
            // Its own item then has the values.
            if findings.any(self.is_stated_by) {
                conclusion.reasons.clear();
                conclusion.caveats.clear();
                if !self.is_verdict {
                    return None;
                }
            }
            Some((conclusion, experiment.reference()))
        };
        let on_main_system = experiments.iter().filter(|one| one.is_on_main_system());
        let drawn = on_main_system.filter_map(of_experiment);
        let with_sections = |same: &Vec<(Conclusion, String)>| {
            let references: Vec<String> = same.iter().map(|(_, section)| section.clone()).collect();
            let sections = named("Section", &references).filter(|_| experiments.len() > 1);
            item(
                &same[0].0,
                &sections.map_or_default(|sections| format!(" ({sections})")),
            )
        };
        let equal = grouped_by(drawn, |(conclusion, _)| item(conclusion, ""));
        equal.iter().map(with_sections).collect()
    }
}

/// Whether the results allow a conclusion on one of the paper's hypotheses.
pub(super) fn has_any(context: &Context<'_>) -> bool {
    let mut rules = [&ACTOR_DESIGN].into_iter().chain(&RULES);
    rules.any(|rule| (rule.draw)(context).is_some())
}

/// Returns the list of conclusions: those on the questions, and then the result of each experiment.
pub(super) fn latex(results: &Results<'_>, experiments: &[Experiment<'_>]) -> String {
    let plain = |conclusion: Option<Conclusion>| conclusion.map(|one| item(&one, ""));
    let mut all = ACTOR_DESIGN.items(results, experiments);
    all.extend(plain(consistency_conclusion(results)));
    all.extend(plain(chat_conclusion(&results.questions.context)));
    all.extend(
        RULES
            .iter()
            .flat_map(|rule| rule.items(results, experiments)),
    );
    if let Some(versions) = &results.versions
        && !experiments.iter().any(|one| compares(one, versions))
    {
        all.extend(plain(versions_conclusion(versions)));
    }
    all.extend(
        experiments
            .iter()
            .map(|one| experiment_item(one, experiments)),
    );
    itemize(all.into_iter())
}

fn experiment_item(experiment: &Experiment<'_>, all: &[Experiment<'_>]) -> String {
    let subject = capitalized(&experiment.subject(Form::WithRatio, all));
    let subject = prose(&Text::plain(subject));
    let findings = prose(&Text::plain(experiment.findings_in(Form::WithRatio, all)));
    format!(
        "\\textbf{{{subject}}} (Section~{}). {findings}",
        experiment.reference()
    )
}

/// A `reference` to a section may follow the lesson.
fn item(conclusion: &Conclusion, reference: &str) -> String {
    let evidence = [&conclusion.reasons[..], &conclusion.caveats].concat();
    let lesson = prose(&Text::plain(&conclusion.lesson));
    let evidence = prose(&Text::plain(evidence.join(" ")));
    format!("\\textbf{{{lesson}}}{reference} {evidence}")
}

fn chat_conclusion(context: &Context<'_>) -> Option<Conclusion> {
    let chat = latency::chat(context)?;
    let lesson = latency::sentence(context, chat)?;
    Conclusion::new(
        context,
        &[chat],
        lesson,
        latency::notes(chat).into_iter().map(Some),
    )
}

/// Whether a finding of the experiment compares these versions.
fn compares(experiment: &Experiment<'_>, versions: &Versions<'_, '_>) -> bool {
    let mut sources = experiment.context().data.sources.iter();
    let mut findings = experiment.quoted_in(Form::WithRatio).iter();
    sources.any(|source| source.name == versions.directory())
        && findings.any(|finding| finding.setting() == Some(Setting::System))
}

fn versions_conclusion(versions: &Versions<'_, '_>) -> Option<Conclusion> {
    let mut caveats = versions.caveats();
    caveats.extend(note_on_versions_headline(versions));
    Some(Conclusion {
        lesson: versions.headline()?,
        reasons: Vec::new(),
        caveats,
        causes: Vec::new(),
    })
}

/// Gives the verdict on each design choice of the consensus actor. Its section has the evidence.
pub(super) fn actor_design_conclusion(context: &Context<'_>) -> Option<Conclusion> {
    let verdicts = actors::verdicts(context);
    if verdicts.is_empty() {
        return None;
    }
    let judgements: Vec<_> = verdicts
        .iter()
        .map(|verdict| verdict.judgement.as_str())
        .collect();
    let groups: Vec<_> = verdicts.iter().flat_map(|verdict| verdict.groups).collect();
    let lesson = format!("Under overload, {}.", judgements.join("; "));
    Conclusion::new(context, &groups, lesson, [])
}

/// Whether a stress run or a situation has checked the responses under faults.
pub(super) fn has_faults(context: &Context<'_>) -> bool {
    !context.data.stress.is_empty() || !context.data.situations.is_empty()
}

/// Points to the gaps of the tests under faults, if they have any.
pub(super) fn coverage_gaps_note(context: &Context<'_>) -> Option<String> {
    let text = "These tests have coverage gaps, which the evaluation lists.";
    if stress::gaps(context).is_empty() {
        return None;
    }
    Some(text.to_owned())
}

/// States what the consistency checks found, for the abstract. If they did not all pass, it begins
/// with what that means.
pub(super) fn consistency_for_abstract(
    context: &Context<'_>,
    verdict: &ConsistencyVerdict,
) -> String {
    if verdict.consistent == Some(true) {
        return verdict.prose.clone();
    }
    format!("{} {}", consistency_lesson(context, verdict), verdict.prose)
}

fn consistency_lesson(context: &Context<'_>, verdict: &ConsistencyVerdict) -> &'static str {
    let systems = context
        .groups
        .iter()
        .filter(|group| !group.is_null_system());
    let has_several_systems = Setting::System.varies(systems.map(Group::config));
    let context = context.subject_only();
    match (verdict.consistent, has_faults(context)) {
        (None, _) if consistency::passed_checks(context).is_some() => {
            "No check found a violation, but some checks could not be completed."
        }
        (None, _) => "These runs do not show whether the replicas are consistent.",
        (Some(false), _) if has_several_systems => {
            "At least one of the systems violates its guarantees."
        }
        (Some(false), _) => "The cluster violates its guarantees.",
        (Some(true), false) if Retention::in_runs(context.data.runs.iter()).has_dropped() => {
            "Post-run audits found all messages that retention had not dropped, but no stress run has checked consistency under load."
        }
        (Some(true), false) => {
            "Post-run audits found all acknowledged messages, but no stress run has checked consistency under load."
        }
        (Some(true), true) => "No consistency violation was found under the injected faults.",
    }
}

fn consistency_conclusion(results: &Results<'_>) -> Option<Conclusion> {
    let context = &results.presented.context;
    let lesson = consistency_lesson(context, results.verdict);
    let reasons = [
        Some(results.on_main_system(&results.verdict.prose)),
        coverage_gaps_note(context.subject_only()),
    ];
    Conclusion::new(context, &[], lesson.to_owned(), reasons)
}

/// Says where, under which load and by how much consensus moves the throughput of `group`.
fn effect(context: &Context<'_>, group: &Group<'_>, comparison: Difference) -> String {
    let effect = MetricChange::from(comparison).predicate();
    let set_up = match group.config() {
        row if row.cpus().is_some() => {
            format!("With {} and", phrases::setting(Setting::Cpus, row))
        }
        _ if site::is_local(group.runs[0]) => "On one machine with".to_owned(),
        _ => "In this set-up with".to_owned(),
    };
    let already_named = [
        Setting::Clients,
        Setting::Transport,
        Setting::Cpus,
        Setting::MessageBytes,
    ];
    let mut omitted = context.constant(group, &already_named);
    omitted.extend(comparison.unshared_setting());
    let mut load = phrases::settings(context, group, &omitted);
    load.retain(|setting| *setting != clients(group));
    load.insert(0, phrases::mix(context, group));
    format!(
        "{set_up} {} {} ({}), {CONSENSUS} {effect}{}{}.",
        clients(group),
        phrases::over_transport(group),
        load.join(", "),
        phrases::basis(comparison),
        phrases::caveat_clause(&[comparison])
    )
}

/// Returns the main configuration, and its throughput relative to the ceiling.
fn main_share_of_ceiling<'c, 'a>(context: &'c Context<'a>) -> Option<(&'c Group<'a>, Difference)> {
    let group =
        main_group(context).filter(|group| Claim::ReplicationCost.is_allowed(context, group))?;
    Some((group, ratio_to_ceiling(group, main_op(group), context)?))
}

/// Gives the loss against the ceiling, for the abstract.
pub(super) fn below_ceiling(context: &Context<'_>) -> Option<String> {
    let (group, comparison) = main_share_of_ceiling(context)?;
    let loss = effect_for_abstract(context, group, comparison);
    Some(present([Some(loss), other_causes(context, group, comparison)]).join(" "))
}

/// Names the parts of the `loss` against the ceiling that consensus does not cause.
fn other_causes(context: &Context<'_>, group: &Group<'_>, loss: Difference) -> Option<String> {
    let has_cpu_contention =
        group.config().replicas > 1 && sharing::has_cpu_contention(context, group);
    let cpus = text_if(
        has_cpu_contention,
        ", and the replicas' competition for CPUs",
    );
    if loss.is_significant() && loss.ratio.value < 1.0 {
        Some(format!(
            "Consensus is only a part of that cost, which includes storing the messages{cpus}."
        ))
    } else {
        None
    }
}

/// Like [`effect`], with fewer numbers.
fn effect_for_abstract(context: &Context<'_>, group: &Group<'_>, comparison: Difference) -> String {
    let load = [
        vec![mostly(context, group)],
        phrases::settings(context, group, comparison.unshared_setting().as_slice()),
    ]
    .concat();
    let load = listed(&load, "and");
    let untested = phrases::caveat_clause(&[comparison]);
    format!(
        "With {load}, {CONSENSUS} {}{untested}.",
        MetricChange::from(comparison).predicate()
    )
}

/// Compares the main cluster with its ceiling, and divides the loss between the log and the
/// replication.
pub(super) fn consensus_conclusion(context: &Context<'_>) -> Option<Conclusion> {
    let (group, comparison) = main_share_of_ceiling(context)?;
    let [with, without] = comparison.values.map(sig3);
    let rates = format!(
        "With {}, throughput is {with} ops/s, compared with {without} for Telegraft's server without consensus or a log.",
        phrases::mix(context, group)
    );
    let single = single_replica_loss(context, group, comparison);
    let (mut others, losses) = other_losses(context, group);
    let lesson = effect(context, group, comparison) + &losses;
    others.push(group);
    let ceilings = others
        .iter()
        .filter_map(|other| ceiling(other, &context.groups));
    let ceiling_marks = Marks::new(context, &ceilings.collect::<Vec<_>>(), &[]);
    let mut conclusion = Conclusion::new(
        context,
        &others,
        lesson,
        [
            Some(rates),
            other_causes(context, group, comparison),
            single,
        ],
    )?;
    conclusion.caveats.extend(ceiling_marks.sentences());
    conclusion.causes.extend(ceiling_marks.causes());
    Some(conclusion)
}

/// Gives the part of the `loss` against the ceiling that a single replica already has.
fn single_replica_loss(
    context: &Context<'_>,
    group: &Group<'_>,
    loss: Difference,
) -> Option<String> {
    let single = context
        .groups
        .iter()
        .find(|other| other.config().replicas == 1 && differ_only_in_replicas(other, group))?;
    let ceiling_ratio = ratio_to_ceiling(single, main_op(single), context)?;
    let explains_part_of_loss =
        ceiling_ratio.ratio.value > loss.ratio.value && ceiling_ratio.ratio.value < 1.0;
    if !ceiling_ratio.is_significant() || !explains_part_of_loss {
        return None;
    }
    Some(format!(
        "A single replica, which writes its log but replicates nothing, reaches {} ops/s, already a drop of {} %.",
        sig3(ceiling_ratio.values[0]),
        percent_off(ceiling_ratio.ratio.value)
    ))
}

/// Returns the other loads that have a ceiling, and a sentence with their losses, which begins with
/// a space or is empty.
fn other_losses<'c, 'a>(
    context: &'c Context<'a>,
    main: &Group<'a>,
) -> (Vec<&'c Group<'a>>, String) {
    let mut others = transports::with_ceilings(context);
    others.retain(|group| *group != main && Claim::ReplicationCost.is_allowed(context, group));
    let loss = |group: &&Group<'_>| {
        let comparison = ratio_to_ceiling(group, main_op(group), context)?;
        let mix = phrases::mix(context, group);
        let transport = phrases::over_transport(group);
        let percent = percent_off(comparison.ratio.value);
        if comparison.is_significant() && comparison.ratio.value < 1.0 {
            Some(format!("{percent} % with {mix} {transport}"))
        } else {
            None
        }
    };
    let losses: Vec<String> = others.iter().filter_map(loss).collect();
    let sentence = match &losses[..] {
        [] => String::new(),
        losses => format!(" Throughput drops by {}.", listed(losses, "and")),
    };
    (others, sentence)
}

/// Compares the outage after the measured fault with the election timeout. The faults of a stress
/// run may cost more.
fn outage_conclusion(context: &Context<'_>) -> Option<Conclusion> {
    let group = failover::main_groups(context)?[0];
    if !Claim::FailoverTime.is_allowed(context, group) {
        return None;
    }
    let ms = failover::outage_ms(group)?.value;
    let is_long = failover::election_timeout_ms(group.config())
        .map(|[_, longest]| ms > longest.value * MUCH_LONGER);
    let effect = match is_long {
        _ if failover::unrecovered_trials(group) == group.included_runs.len() => {
            "did not resume within the trial"
        }
        _ if failover::unrecovered_trials(group) > 0 => "did not always resume within the trial",
        _ if has_unknown_outage(group) => return None,
        _ if !failover::is_outage(group) => "continue without an outage",
        _ if failover::early_leader_ms(group).is_some() => {
            "stop for much longer than the election takes"
        }
        Some(false) if failover::is_lower_bound(group) => "resume automatically",
        None => "resume automatically",
        Some(true) => "stop for much longer than an election timeout",
        Some(false) => "resume within about one election timeout",
    };
    let stress_outage = stress::longest_outage(&context.data.stress).map(|longest| {
        format!("Under the faults of the stress test, which may include a loss of quorum, writes were unavailable for up to {longest}.")
    });
    let lesson = format!(
        "Writes {effect} after {}.",
        failover::scenario(context, group)
    );
    let outage = failover::answer(context);
    // The finding has the marks.
    Some(Conclusion {
        caveats: caveats::sentences(context, &[group]),
        ..Conclusion::new(context, &[], lesson, [outage, stress_outage])?
    })
}

/// Gives the cost of more replicas. A curve with CPU limits leads, because its replicas do not
/// compete for CPU.
pub(super) fn replicas_conclusion(context: &Context<'_>) -> Option<Conclusion> {
    let curves = replicas::curves(context);
    let [small, .., large] = curves.first()?[..] else {
        return None;
    };
    if !Claim::ReplicationCost.is_allowed(context, large) {
        return None;
    }
    let mut sentences = replicas::effect(context, &curves[0])?.with_caveats();
    let lesson = sentences.remove(0);
    sentences.extend(leader_cpu_cost(context, small, large));
    if site::is_local(large.runs[0]) {
        sentences.push("All replicas shared one machine.".to_owned());
    }
    sentences.extend(replicas::contention(context, &curves[0]));
    if let Some(unlimited) = curves.get(1)
        && let Some(finding) = replicas::effect(context, unlimited)
    {
        let contention = sharing::contention(context, unlimited);
        sentences.push(format!(
            "Without CPU limits, {}{}",
            contention.map_or_default(|clause| format!("{clause}: ")),
            uncapitalized(&finding.text())
        ));
    }
    let size = large.config().replicas;
    if let tolerated @ 1.. = (size - 1) / 2 {
        sentences.push(format!(
            "A cluster of {size} replicas tolerates the failure of {tolerated} of them."
        ));
    }
    Some(Conclusion {
        lesson,
        reasons: sentences,
        caveats: caveats::sentences(context, &[small, large]),
        causes: Vec::new(),
    })
}

/// Gives the growth of the leader's CPU time, if that explains a loss of throughput.
fn leader_cpu_cost(context: &Context<'_>, small: &Group<'_>, large: &Group<'_>) -> Option<String> {
    let change = difference(large, small, main_op(large), Metric::OkPerS)?;
    let from = sharing::leader_cpu_us_per_op(small)?;
    let to = sharing::leader_cpu_us_per_op(large)?;
    let is_cpu_cost = change.is_significant()
        && change.ratio.value < 1.0
        && to > from
        && Claim::CpuCost.is_allowed(context, large)
        && phrases::share_of_sends(context, large) > 0.0;
    let [from, to] = [from, to].map(sig3);
    is_cpu_cost
        .then(|| format!("The leader's CPU time per operation grows from {from} to {to} µs."))
}
