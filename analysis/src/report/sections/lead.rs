//! The first screen of a page: what was measured, the verdict, the warnings, two plots and the main table.

use telegraft_formats::settings::Setting;

use super::answers::Question;
use super::results::{elections, places, sweep};
use super::summary::{self, Summary};
use super::topics::{self, Headline};
use crate::groups::group::Group;
use crate::input::stress::StressAnswer;
use crate::input::system::is_default;
use crate::lists::{distinct, listed};
use crate::report::document::{Block, Figure, Link, OPEN_PLOTS, Section, TableId, Text};
use crate::report::wording::context::Context;
use crate::report::wording::phrases::pluralize;

/// A headline names up to this many workloads or systems. Above that, it counts them.
const MOST_NAMES: usize = 3;

/// Says what was measured: `1, 3 and 5 replicas under chat`.
pub(super) fn headline(context: &Context<'_>) -> Option<String> {
    let mut groups = context.select(|it| !it.is_null_system());
    let is_stress = groups.iter().all(|it| it.is_stress());
    groups.retain(|it| it.is_stress() == is_stress);
    let first = groups.first()?.config();
    let named = |name: fn(&Group<'_>) -> String, noun| {
        let names = distinct(groups.iter().map(|it| name(it)));
        match names.len() {
            ..=MOST_NAMES => listed(&names, "and"),
            many => pluralize(many, noun),
        }
    };
    let mut sizes = distinct(groups.iter().map(|it| it.config().replicas));
    sizes.sort_unstable();
    let mut text = match sizes[..] {
        [only] => pluralize(only, "replica"),
        [least, _, _, .., _, most] => format!("{least} to {most} replicas"),
        _ => listed(&sizes, "and") + " replicas",
    };
    if !is_default(first) || groups.iter().any(|it| it.config().system != first.system) {
        text += &format!(
            " of {}",
            named(|it| it.config().system.to_string(), "system")
        );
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
    text += &format!(
        " under {}",
        named(|it| it.config().workload.clone(), "workload")
    );
    if has_search(context) {
        return Some(format!("Capacity of {text}"));
    }
    let swept = context.swept().map(|it| it.setting);
    let swept = swept.filter(|it| !matches!(it, Setting::Replicas | Setting::System));
    let swept = Vec::from_iter(swept.map(|it| it.names().title.to_owned()));
    if !swept.is_empty() {
        text += &format!(", by {}", listed(&swept, "and"));
    }
    Some(text)
}

fn has_search(context: &Context<'_>) -> bool {
    context.data.sources.iter().any(|it| it.is_search())
}

/// Returns the blocks before the first section, but for the facts. Their plots move out of `sections`.
pub(super) fn blocks(
    context: &Context<'_>,
    summary: &Summary,
    sections: &mut [Section],
) -> Vec<Block> {
    let mut lead = Section::new("", "");
    lead.blocks
        .push(Block::Answer(Text::plain(&summary.verdict)));
    // The verdict is not an answer to a search.
    let limits = summary.answers_to(Question::Limit).map(Text::plain);
    lead.blocks.extend(limits.map(Block::Answer));
    lead.warnings(summary.warnings.iter().map(Text::plain).collect());
    let names = plot_names(context);
    let plots = names.iter().filter_map(|name| take_plot(sections, name));
    lead.figures(plots.take(OPEN_PLOTS));
    if context.is_sweep() {
        lead.blocks
            .extend(sweep::tables(context).into_iter().map(Block::Table));
        lead.blocks.push(Block::Filed(summary.table()));
    } else {
        lead.table(summary.table());
    }
    // Stress runs have no rows in the summary.
    if summary.rows.is_empty() {
        let is_it =
            |it: &Block| matches!(it, Block::Table(it) if it.id() == Some(TableId::StressRuns));
        let tables = sections
            .iter_mut()
            .flat_map(|it| it.blocks.extract_if(.., |it| is_it(it)));
        lead.blocks.extend(tables);
    }
    let link = |headline: Headline| {
        let source = sections.iter().find(|it| it.anchor == headline.anchor);
        let source = source.expect("each answer is that of a topic");
        Link {
            section: (source.anchor, source.title.clone()),
            text: Text::plain(headline.answer.text),
        }
    };
    let mut headlines = topics::headlines(context);
    headlines.retain(|it| it.answer.question != Question::Limit);
    let links = Vec::from_iter(headlines.into_iter().map(link));
    lead.blocks
        .extend((!links.is_empty()).then_some(Block::Links(links)));
    lead.blocks
}

/// Returns the facts of the summary, and the machine.
pub(super) fn facts(context: &Context<'_>, summary: &Summary, machine: &str) -> Option<Block> {
    let facts = summary::facts(context, &summary.rows).into_iter();
    let mut all = Vec::from_iter(facts.map(|it| (it.label.to_string(), Text::plain(it.text))));
    all.extend((!machine.is_empty()).then(|| ("Machine".to_owned(), Text::plain(machine))));
    (!all.is_empty()).then_some(Block::Facts(all))
}

/// Returns the beginnings of the names of plots that suit the top of the page, the best first. They show what the suite varied, or
/// else a run over time and its response times.
fn plot_names(context: &Context<'_>) -> Vec<String> {
    let mut stress = context.data.stress.iter();
    let is_violated = stress.any(|it| it.answer() == StressAnswer::Violated);
    let is_stress = context.groups.iter().all(Group::is_stress);
    let subjects = [
        (is_stress || is_violated, "stress-"),
        (is_stress, "stress-"),
        (has_search(context), "capacity"),
        (has_search(context), "offered-load"),
        (elections::is_the_subject(context), "elections"),
        (
            context.groups.iter().all(|it| context.is_overload(it)),
            "actors",
        ),
    ];
    let mut names = Vec::from_iter(subjects.iter().filter(|it| it.0).map(|it| it.1.to_owned()));
    if context.is_sweep() {
        names.splice(..0, sweep::figure_name(context));
    }
    for varied in context.swept() {
        names.extend(["throughput", "latency"].map(|it| format!("{it}-{}", varied.setting.name())));
        // The section on systems has no other plots, so it keeps one.
        names.pop_if(|_| varied.setting == Setting::System);
    }
    if context.is_sweep() {
        names = distinct(names);
    }
    let mut rates = ["timeline-", "throughput-workload"];
    if context.usual_closed().len() > 1 {
        rates.reverse();
    }
    names.extend([rates[0], "percentiles-", rates[1]].map(String::from));
    names
}

/// Removes the first plot whose name begins with `name`. An answer that loses its last plot says where to look.
fn take_plot(sections: &mut [Section], name: &str) -> Option<Figure> {
    sections.iter_mut().find_map(|section| {
        let is_it = |it: &mut Block| matches!(it, Block::Figure(it) if it.name.starts_with(name));
        let Block::Figure(figure) = section.blocks.extract_if(.., is_it).next()? else {
            return None;
        };
        let is_plot = |it: &Block| matches!(it, Block::Figure(_));
        if !section.blocks.iter().any(is_plot) && section.sentences().next().is_some() {
            let place = Text::plain("at the top of the page");
            section.facts(vec![("Plots".to_owned(), place)]);
        }
        Some(figure)
    })
}
