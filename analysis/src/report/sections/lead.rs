//! The first screen of a page: what was measured, the verdict, the warnings, the findings, two plots
//! and the main table.

use telegraft_formats::settings::Setting;
use telegraft_formats::workload::counted;

use super::answers::Question;
use super::finding::{self, MAX_FINDINGS, RECOVERY};
use super::results::{elections, places, stress, sweep};
use super::summary::{self, Summary};
use super::topics::{self, Headline};
use super::warnings;
use crate::groups::group::Group;
use crate::input::stress::StressOutcome;
use crate::input::system::is_default;
use crate::lists::distinct;
use crate::prose::listed;
use crate::report::context::Context;
use crate::report::document::{Block, Figure, Link, OPEN_PLOTS, Section, Table, TableId, Text};
use crate::report::wording::description::title;

/// A headline names up to this many workloads or systems. Above that, it counts them.
const MAX_NAMES: usize = 3;

/// Says what was measured: `1, 3 and 5 replicas under chat`.
pub(super) fn headline(context: &Context<'_>) -> Option<String> {
    let mut groups = context.select(|group| !group.is_null_system());
    let is_stress = groups.iter().all(|group| group.is_stress());
    groups.retain(|group| group.is_stress() == is_stress);
    let first = groups.first()?.config();
    let mut sizes = distinct(groups.iter().map(|group| group.config().replicas));
    sizes.sort_unstable();
    let mut text = match sizes[..] {
        [only] => counted(only, "replica"),
        [least, _, _, .., _, most] => format!("{least} to {most} replicas"),
        _ => listed(&sizes, "and") + " replicas",
    };
    let has_several_systems = groups
        .iter()
        .any(|group| group.config().system != first.system);
    if !is_default(first) || has_several_systems {
        let systems = groups.iter().map(|group| group.config().system.to_string());
        text += &format!(" of {}", list_or_count(systems, "system"));
    }
    if is_stress {
        return Some(text + " under faults");
    }
    if elections::is_the_subject(context) {
        return Some(format!("Elections among {text}"));
    }
    if places::is_the_subject(context) {
        text += " at several sites";
    }
    let workloads = groups.iter().map(|group| group.config().workload.clone());
    text += &format!(" under {}", list_or_count(workloads, "workload"));
    if context.data.has_search() {
        return Some(format!("Capacity of {text}"));
    }
    let swept: Vec<_> = context
        .swept()
        .filter(|varied| varied.is_general_setting())
        .map(|varied| title(varied.setting))
        .collect();
    if !swept.is_empty() {
        text += &format!(", by {}", listed(&swept, "and"));
    }
    Some(text)
}

fn list_or_count(names: impl Iterator<Item = String>, noun: &str) -> String {
    let names = distinct(names);
    match names.len() {
        ..=MAX_NAMES => listed(&names, "and"),
        many => counted(many, noun),
    }
}

/// Returns the blocks before the first section, except the facts. Moves their plots out of
/// `sections`.
pub(super) fn blocks(
    context: &Context<'_>,
    summary: &Summary,
    sections: &mut [Section],
) -> Vec<Block> {
    let mut lead = Section::default();
    lead.blocks
        .push(Block::Answer(Text::plain(&summary.verdict)));
    let violations = stress::violated_rule_warnings(context);
    lead.warnings([violations, warnings::marked_sentences(context)].concat());
    let capacities = summary.answers_to(Question::Limit).map(Text::plain);
    lead.blocks.extend(capacities.map(Block::Answer));
    let links = links(context, sections);
    if !links.is_empty() {
        lead.blocks.push(Block::Links(links));
    }
    let names = plot_prefixes(context);
    let plots = names.iter().filter_map(|name| take_plot(sections, name));
    lead.figures(plots.take(OPEN_PLOTS));
    if context.is_sweep() {
        lead.blocks
            .extend(sweep::tables(context).into_iter().map(Block::Table));
        lead.blocks
            .push(Block::FileOnlyTable(summary.table(context)));
    } else {
        lead.table(summary.table(context));
        lead.blocks
            .extend(recovery_table(context).map(Block::Table));
    }
    // Stress runs have no rows in the summary.
    if summary.rows.is_empty() {
        for section in sections.iter_mut() {
            let tables = section
                .blocks
                .extract_if(.., |block| is_stress_table(block));
            lead.blocks.extend(tables);
        }
    }
    lead.blocks
}

/// Returns the times after faults if a main finding quotes them, because the summary has none.
fn recovery_table(context: &Context<'_>) -> Option<Table> {
    let mut groups = sweep::groups(context);
    groups.retain(|group| group.has_faults());
    if groups.is_empty() {
        return None;
    }
    let findings = finding::results(context);
    let mut anchors = findings.iter().take(MAX_FINDINGS).map(|one| one.anchor);
    if !anchors.any(|anchor| ["failover", "growth"].contains(&anchor)) {
        return None;
    }
    sweep::metrics_table(context, TableId::Recovery, &groups, RECOVERY.to_vec())
}

fn is_stress_table(block: &Block) -> bool {
    matches!(block, Block::Table(table) if table.id() == Some(TableId::StressRuns))
}

/// Returns the findings and the other answers. A sweep has no main configuration, so it has only its
/// findings.
fn links(context: &Context<'_>, sections: &[Section]) -> Vec<Link> {
    let mut findings = finding::beyond_answers(context);
    findings.truncate(MAX_FINDINGS);
    let texts = findings
        .iter()
        .map(|finding| (finding.anchor, Text::plain(finding.text())));
    let mut answers: Vec<(&str, Text)> = texts.collect();
    if !context.is_sweep() {
        for Headline {
            anchor,
            question,
            text,
        } in topics::headlines(context)
        {
            let is_stated = findings.iter().any(|finding| finding.anchor == anchor);
            if question != Question::Limit && !is_stated {
                answers.push((anchor, text));
            }
        }
    }
    let link = |(anchor, text)| link_to_section(anchor, text, sections);
    answers.into_iter().map(link).collect()
}

fn link_to_section(anchor: &str, text: Text, sections: &[Section]) -> Link {
    let section = sections
        .iter()
        .find(|section| section.anchor == anchor)
        .expect("each answer is that of a topic");
    Link {
        section: (section.anchor.clone(), section.title.clone()),
        text,
    }
}

/// Returns the facts of the summary, and the machine.
pub(super) fn facts(context: &Context<'_>, summary: &Summary, machine: &str) -> Option<Block> {
    let facts = summary::facts(context, &summary.rows).into_iter();
    let mut all: Vec<_> = facts
        .map(|fact| (fact.label.to_string(), Text::plain(fact.text)))
        .collect();
    if !machine.is_empty() {
        all.push(("Machine".to_owned(), Text::plain(machine)));
    }
    if all.is_empty() {
        return None;
    }
    Some(Block::Facts(all))
}

/// Returns name prefixes of the plots for the top of the page, the best first. Each selects one
/// plot. They show what the suite varied, or else a run over time and its response times.
fn plot_prefixes(context: &Context<'_>) -> Vec<String> {
    let mut stress = context.data.stress.iter();
    let is_violated = stress.any(|run| run.outcome() == StressOutcome::Violated);
    let is_stress = context.groups.iter().all(Group::is_stress);
    let mut names: Vec<String> = Vec::new();
    if context.is_sweep() {
        names.extend(sweep::figure_name(context));
    }
    if is_stress {
        names.extend(["stress-", "stress-"].map(String::from));
    } else if is_violated {
        names.push("stress-".to_owned());
    }
    if context.data.has_search() {
        names.extend(["capacity", "offered-load"].map(String::from));
    }
    if elections::is_the_subject(context) {
        names.push("elections".to_owned());
    }
    if context
        .groups
        .iter()
        .all(|group| context.is_overload(group))
    {
        names.push("actors".to_owned());
    }
    for varied in context.swept() {
        names.push(format!("throughput-{}", varied.setting.name()));
        // The section on systems has no other plots, so it keeps one.
        if varied.setting != Setting::System {
            names.push(format!("latency-{}", varied.setting.name()));
        }
    }
    if context.is_sweep() {
        names = distinct(names);
    }
    let mut throughput_plots = ["timeline-", "throughput-workload"];
    if context.main_closed_loops().len() > 1 {
        throughput_plots.reverse();
    }
    names.extend([throughput_plots[0], "percentiles-", throughput_plots[1]].map(String::from));
    names
}

/// Removes the first plot whose name begins with `name`. A section that loses its last plot gets a
/// link to it.
fn take_plot(sections: &mut [Section], name: &str) -> Option<Figure> {
    sections.iter_mut().find_map(|section| {
        let is_wanted = |block: &mut Block| match block {
            Block::Figure(figure) => figure.name.starts_with(name) && !figure.is_blank(),
            _ => false,
        };
        let Block::Figure(figure) = section.blocks.extract_if(.., is_wanted).next()? else {
            return None;
        };
        let is_plot = |block: &Block| matches!(block, Block::Figure(_));
        if !section.blocks.iter().any(is_plot) && section.sentences().next().is_some() {
            section.blocks.push(Block::FigureLink {
                name: figure.name.clone(),
                title: figure.title.clone(),
            });
        }
        Some(figure)
    })
}
