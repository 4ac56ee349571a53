//! The topics of a report, in their order: what each answers, and what its section shows.

use rayon::prelude::*;
use telegraft_formats::settings::Setting;

use super::answers::{Answer, Question};
use super::compose::Plots;
use super::results::versions::Versions;
use super::results::{
    actors, capacity, delivery, efficiency, elections, failover, faults, find_max, floor, growth,
    latency, places, replica_costs, replicas, settings, slos, speed, stages, sweep, systems,
    transports,
};
use super::{figures, finding, original, over_time, runs, sweep_figures};
use crate::groups::metric::Metric;
use crate::lists::{distinct, present};
use crate::prose::capitalized;
use crate::report::context::Context;
use crate::report::context::varied::Varied;
use crate::report::document::{Block, Figure, Section, Text};

/// A question of a report. It has a section if the results say anything about it.
struct Topic {
    anchor: &'static str,
    title: &'static str,
    /// The section gives these metrics of each configuration, if it has no other answer.
    metrics: &'static [Metric],
    /// The sentences that begin the section and appear in the summary. The first context has only
    /// the subject's results ([`Context::subject_only`]). The second has those of all systems, for
    /// ranking and comparisons.
    answers: fn(&Context<'_>, &Context<'_>) -> Vec<Ranked>,
    /// Adds the rest of the section.
    content: fn(&Context<'_>, Plots, &mut Section),
}

/// An answer with its rank in the summary.
struct Ranked {
    rank: Rank,
    question: Question,
    text: Text,
}

/// The order of the answers in the summary. Answers of equal rank keep the order of their topics.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    /// The results are about nothing else, so the report has no answers of other ranks.
    Exclusive,
    /// The results are mainly about this.
    Subject,
    Peak,
    /// The answer is about the `nth` swept setting. With `is_follow_up`, it comes after the main
    /// answer on that setting.
    Swept {
        nth: usize,
        is_follow_up: bool,
    },
    Normal,
    /// Only the topic's section has the answer.
    Detail,
}

/// Tells the topic of latency from the other one that answers [`Question::Latency`].
pub(super) const LATENCY_ANCHOR: &str = "latency";

const THROUGHPUT: &[Metric] = &[Metric::AchievedPerS];
const LATENCY: &[Metric] = &[Metric::P50, Metric::P99];
const LOAD: &[Metric] = &[Metric::AchievedPerS, Metric::P50];
const RECOVERY: &[Metric] = &[Metric::Outage, Metric::CatchUp];

const TOPICS: [Topic; 11] = [
    Topic {
        anchor: "speed",
        title: "How fast is the cluster?",
        metrics: THROUGHPUT,
        answers: |context, _| speed_answers(context),
        content: |context, plots, section| {
            section.figures(plots.draw(|| capacity::figures(context)));
            section.table(capacity::table(context));
            section.figures(plots.draw(|| find_max::figures(context)));
            section.figures(plots.draw(|| sweep_figures::workloads(context)));
            section.figures(plots.draw(|| over_time::timelines_without_faults(context)));
            section.table(transports::table(context));
            section.table(speed::throughput(context));
            section.table(efficiency::table(context));
            section.table(find_max::table(context));
        },
    },
    Topic {
        anchor: LATENCY_ANCHOR,
        title: "How long does an operation take?",
        metrics: LATENCY,
        answers: |context, _| {
            let rank = subject_if(delivery::is_the_subject(context));
            ranked(rank, Question::Latency, latency::answer(context))
        },
        content: |context, plots, section| {
            section.table(delivery::table(context));
            plots.draw(|| figures::add_to_latency(context, section));
            section.table(latency::response(context));
            section.appendix(latency::intervals(context));
            section.table(latency::open(context));
            section.appendix(latency::service(context));
            section.table(stages::table(context));
            section.list(slos::findings(context));
            section.appendix(runs::slos(context));
        },
    },
    Topic {
        anchor: "replicas",
        title: "What do more replicas change?",
        metrics: LOAD,
        answers: |context, all_systems| {
            let rank = setting_rank(all_systems, Setting::Replicas);
            if are_replicas_a_setting(context) {
                let text = sweep::effects::answer(context, Setting::Replicas);
                return ranked(rank, Question::Replicas, text);
            }
            ranked(rank, Question::Replicas, replicas::answer(context))
        },
        content: |context, plots, section| {
            section.figures(
                plots.draw(|| sweep_plots(context, |varied| varied.setting == Setting::Replicas)),
            );
            section.table(replica_costs::table(context));
            section.table(replicas::table(context));
        },
    },
    Topic {
        anchor: "settings",
        title: "What do the workload and the settings change?",
        metrics: LOAD,
        answers: settings_answers,
        content: |context, plots, section| {
            section.figures(plots.draw(|| {
                sweep_plots(context, |varied| {
                    varied.is_swept && varied.is_general_setting()
                })
            }));
            section.figures(plots.draw(|| floor::figures(context)));
            if !context.swept().any(|varied| varied.setting == Setting::Rtt) {
                section.figures(plots.draw(|| floor::round_trip_figure(context)));
            }
            if let Some(grid) = sweep::grid::table(context) {
                section.blocks.push(Block::FileOnlyTable(grid));
            }
            // A sweep has its effects at the top of the page.
            let has_effects =
                context.swept().any(Varied::is_general_setting) || are_replicas_a_setting(context);
            if has_effects && !context.is_sweep() {
                section.table(sweep::effects::table(context));
            }
            section.table(floor::table(context));
            section.table(settings::table(context));
            section.table(settings::read_modes(context));
        },
    },
    Topic {
        anchor: "places",
        title: "What does geo-distribution cost?",
        metrics: LATENCY,
        answers: |context, _| {
            let texts = places::answers(context);
            let rank = match places::is_the_subject(context) {
                true if context.is_sweep() => Rank::Normal,
                true if texts.len() > 1 => Rank::Exclusive,
                _ => Rank::Detail,
            };
            ranked(rank, Question::Conditions, texts)
        },
        content: |context, _, section| {
            section.warnings(places::warnings(context));
            section.table(places::table(context));
            if !places::has_sites(context) {
                section.title = "What does one slow disk cost?".into();
            }
        },
    },
    Topic {
        anchor: "failover",
        title: "How does a fault affect writes?",
        metrics: RECOVERY,
        answers: |context, all_systems| {
            // If systems are compared, this answer compares them too, and follows the one on their
            // speed.
            let rank = match setting_rank(all_systems, Setting::System) {
                Rank::Swept { nth, .. } => Rank::Swept {
                    nth,
                    is_follow_up: true,
                },
                rank => rank,
            };
            let text = failover::comparison(all_systems).or_else(|| failover::answer(context));
            ranked(rank, Question::Failover, text)
        },
        content: |context, plots, section| {
            section.list(failover::findings(context));
            section.figures(plots.draw(|| sweep_figures::outages(context)));
            section.figures(plots.draw(|| over_time::timelines_with_faults(context)));
            section.table(faults::faults_table(context));
            section.table(faults::phases_table(context));
            section.table(failover::table(context));
        },
    },
    Topic {
        anchor: "elections",
        title: "How long does an election take?",
        metrics: &[Metric::ElectionTime],
        answers: |context, _| {
            // In JSON, an election is part of a failover.
            let rank = subject_if(elections::is_the_subject(context));
            ranked(rank, Question::Failover, elections::answer(context))
        },
        content: |context, plots, section| {
            let contrast = elections::contrast_with_failover(context.subject_only());
            section.list(contrast.map(Text::plain).into_iter().collect());
            section.figures(plots.draw(|| elections::figure(context)));
            section.table(elections::table(context));
        },
    },
    Topic {
        anchor: "actors",
        title: "How does the actor model serve Raft?",
        metrics: &[Metric::AchievedPerS, Metric::P99],
        // The experiment varies the settings of the actor.
        answers: |context, _| ranked(Rank::Normal, Question::Sweep, actors::answer(context)),
        content: |context, plots, section| {
            section.list(actors::findings(context));
            section.figures(plots.draw(|| actors::figure(context)));
            section.table(actors::table(context));
        },
    },
    Topic {
        anchor: "growth",
        title: "What does maintenance cost?",
        metrics: &[Metric::JoinTime],
        answers: |context, _| ranked(Rank::Normal, Question::Latency, growth::answer(context)),
        content: |context, _, section| {
            section.list(growth::findings(context));
            section.table(growth::durations::table(context));
            section.table(growth::table(context));
        },
    },
    Topic {
        anchor: "systems",
        title: "How do other systems compare?",
        metrics: LOAD,
        answers: |_, all_systems| {
            if let Some(comparison) = &all_systems.comparison {
                let texts = present([
                    systems::answer(comparison),
                    failover::comparison(comparison),
                ]);
                return ranked(Rank::Normal, Question::Systems, texts);
            }
            let rank = setting_rank(all_systems, Setting::System);
            if all_systems.is_sweep() && rank != Rank::Normal {
                let text = sweep::effects::answer(all_systems, Setting::System);
                return ranked(rank, Question::Systems, text);
            }
            if systems::has_only_a_program(all_systems) {
                let text = "No other system was measured.".to_owned();
                return ranked(Rank::Detail, Question::Systems, [text]);
            }
            ranked(rank, Question::Systems, systems::answer(all_systems))
        },
        content: |context, plots, section| {
            let compared = context.comparison.as_deref().unwrap_or(context);
            section.figures(
                plots.draw(|| sweep_plots(compared, |varied| varied.setting == Setting::System)),
            );
            section.table(systems::table(compared));
            if let Some(versions) = Versions::find(context) {
                section.table(versions.table());
            }
        },
    },
    Topic {
        anchor: "original",
        title: "How does it compare with the original?",
        metrics: &[],
        answers: |_, _| Vec::new(),
        content: |context, _, section| section.table(original::table(context)),
    },
];

fn speed_answers(context: &Context<'_>) -> Vec<Ranked> {
    let mut answers = if context.is_sweep() {
        ranked(Rank::Peak, Question::Speed, values(context, THROUGHPUT))
    } else {
        ranked(Rank::Normal, Question::Speed, speed::answer(context))
    };
    // A search sweeps the rate only to find the limit.
    let limit = capacity::answer(context);
    answers.extend(ranked(Rank::Subject, Question::Limit, limit));
    answers
}

fn settings_answers(context: &Context<'_>, all_systems: &Context<'_>) -> Vec<Ranked> {
    let mut answers = Vec::new();
    for varied in context.swept().filter(|varied| varied.is_general_setting()) {
        let rank = setting_rank(all_systems, varied.setting);
        let text = sweep::effects::answer(context, varied.setting);
        answers.extend(ranked(rank, Question::Sweep, text));
    }
    let workloads = speed::by_workload(context);
    answers.extend(ranked(Rank::Normal, Question::Workload, workloads));
    if !context
        .swept()
        .any(|varied| varied.setting == Setting::Durability)
    {
        let disk = settings::fsync_cost_finding(context);
        answers.extend(ranked(Rank::Normal, Question::Disk, disk));
    }
    let overhead = floor::answer(context);
    answers.extend(ranked(Rank::Normal, Question::Conditions, overhead));
    answers
}

/// An answer of the summary, with the section that it comes from.
#[derive(Clone, Debug)]
pub(crate) struct Headline {
    pub(crate) anchor: &'static str,
    pub(crate) question: Question,
    pub(crate) text: Text,
}

impl Headline {
    /// Returns a label and the text beside it. Some topics share a [`Question`], because the
    /// manual lists its values in JSON.
    pub(crate) fn labelled(&self) -> (String, String) {
        let label = match self.anchor {
            "places" => "Placement".to_owned(),
            "growth" => "Membership".to_owned(),
            "actors" | "elections" => capitalized(self.anchor),
            _ => self.question.label(),
        };
        (label, self.text.content())
    }
}

/// Returns the answers of all topics, the most important one first.
pub(super) fn headlines(context: &Context<'_>) -> Vec<Headline> {
    let mut all = Vec::new();
    for (&Topic { anchor, .. }, answers) in TOPICS.iter().zip(answers_by_topic(context)) {
        for Ranked {
            rank,
            question,
            text,
        } in answers
        {
            if rank != Rank::Detail {
                all.push((
                    rank,
                    Headline {
                        anchor,
                        question,
                        text,
                    },
                ));
            }
        }
    }
    all.sort_by_key(|(rank, ..)| *rank);
    all.into_iter().map(|(_, headline)| headline).collect()
}

/// Returns the answers for JSON and the library. Callers expect at most one answer on latency, so
/// several are joined.
pub(super) fn answers(context: &Context<'_>) -> Vec<Answer> {
    let mut answers: Vec<Answer> = Vec::new();
    for Headline { question, text, .. } in headlines(context) {
        let answer = Answer {
            question,
            text: text.content(),
        };
        let earlier = answers
            .iter_mut()
            .find(|earlier| earlier.question == answer.question);
        match earlier {
            Some(first) if answer.question == Question::Latency => {
                first.text = format!("{} {}", first.text, answer.text)
            }
            _ => answers.push(answer),
        }
    }
    answers
}

/// Returns a section for each topic. It begins with the topic's answers.
pub(super) fn sections(context: &Context<'_>, plots: Plots) -> Vec<Section> {
    let topics = TOPICS.par_iter().zip(answers_by_topic(context));
    topics
        .map(|(topic, answers)| section(context, plots, topic, answers))
        .collect()
}

fn section(context: &Context<'_>, plots: Plots, topic: &Topic, answers: Vec<Ranked>) -> Section {
    let mut section = Section::question(topic.anchor, topic.title);
    let texts = answers.into_iter().map(|answer| answer.text);
    section
        .blocks
        .extend(distinct(texts).into_iter().map(Block::Answer));
    let lacks_subject_answer = context.data.subject_data.is_some() && section.is_empty();
    if lacks_subject_answer && !(topic.answers)(context, context).is_empty() {
        let name = context.data.subject.name();
        section.paragraph(Text::plain(format!(
            "There is no separate finding for {name}. The results of all systems follow."
        )));
    }
    (topic.content)(context, plots, &mut section);
    let has_table = |block: &Block| matches!(block, Block::Table(table) if !table.is_blank());
    let has_answer = |block: &Block| matches!(block, Block::Answer(_));
    if section.blocks.iter().any(has_table)
        && !section.blocks.iter().any(has_answer)
        && let Some(text) = values(context, topic.metrics)
    {
        section.blocks.insert(0, Block::Answer(Text::plain(text)));
    }
    section
}

/// Whether a section is that of a topic.
pub(crate) fn is_topic(section: &Section) -> bool {
    TOPICS.iter().any(|topic| topic.anchor == section.anchor)
}

fn answers_by_topic(context: &Context<'_>) -> Vec<Vec<Ranked>> {
    let answers = |topic: &Topic| (topic.answers)(context.subject_only(), context);
    let mut all: Vec<_> = TOPICS.par_iter().map(answers).collect();
    let is_exclusive = |answer: &Ranked| answer.rank == Rank::Exclusive;
    if all.iter().flatten().any(is_exclusive) {
        for answers in &mut all {
            answers.retain(is_exclusive);
        }
    }
    if context.is_sweep() {
        for (topic, answers) in TOPICS.iter().zip(&mut all) {
            replace_main_configuration(context, topic, answers);
        }
    }
    all
}

/// A sweep has no main configuration. So the values of all configurations replace each answer that
/// is not about a swept setting.
fn replace_main_configuration(context: &Context<'_>, topic: &Topic, answers: &mut [Ranked]) {
    let is_on_sweep = |answer: &Ranked| {
        answer.question == Question::Limit
            || answer.question == Question::Systems && context.comparison.is_some()
            || matches!(
                answer.rank,
                Rank::Peak
                    | Rank::Swept {
                        is_follow_up: false,
                        ..
                    }
            )
    };
    if answers.iter().all(is_on_sweep) {
        return;
    }
    let Some(text) = values(context, topic.metrics) else {
        return;
    };
    for answer in answers.iter_mut().filter(|answer| !is_on_sweep(answer)) {
        answer.text = Text::plain(&text);
    }
}

/// Gives these metrics of each configuration, or of those with the lowest and the highest value.
fn values(context: &Context<'_>, metrics: &[Metric]) -> Option<String> {
    let finding = if metrics == RECOVERY {
        finding::recovery(context)
    } else {
        finding::of_metrics(context, metrics)
    };
    Some(finding?.text())
}

fn ranked(rank: Rank, question: Question, texts: impl IntoIterator<Item = String>) -> Vec<Ranked> {
    let answer = |text| Ranked {
        rank,
        question,
        text: Text::plain(text),
    };
    texts.into_iter().map(answer).collect()
}

/// Whether the number of replicas is a setting like any other. Otherwise the results measure what
/// replication costs in throughput or latency.
pub(crate) fn are_replicas_a_setting(context: &Context<'_>) -> bool {
    let curves = context.curves_of(Setting::Replicas);
    let mut metrics = curves.iter().map(|curve| curve[0].leading_metric());
    let has_cost = metrics.any(|metric| [Metric::AchievedPerS, Metric::P50].contains(&metric));
    !curves.is_empty() && (context.is_sweep() || !has_cost)
}

fn subject_if(is_subject: bool) -> Rank {
    if is_subject {
        Rank::Subject
    } else {
        Rank::Normal
    }
}

/// Returns the rank of an answer about a setting.
fn setting_rank(context: &Context<'_>, setting: Setting) -> Rank {
    match context.swept().position(|varied| varied.setting == setting) {
        Some(nth) => Rank::Swept {
            nth,
            is_follow_up: false,
        },
        None => Rank::Normal,
    }
}

/// Plots the varied settings that are wanted.
fn sweep_plots(context: &Context<'_>, is_wanted: fn(&Varied) -> bool) -> Vec<Figure> {
    let varied = context.varied.par_iter();
    varied
        .filter(|varied| is_wanted(varied))
        .flat_map_iter(|varied| sweep_figures::figures(context, varied))
        .collect()
}
