//! Looks up what markers ask for in a report.

use super::error::Problem;
use super::markers::{MarkerKind, Request};
use super::value::value;
use super::warning::Concern;
use crate::report::document::text::{escape, first_sentence};
use crate::report::document::{
    Block, Document, Figure, MARK, Section, Table, Text, split_qualified,
};
use crate::report::write_up_source::Quotable;

/// The link target of a figure, and what its author must know about it.
pub(super) type Link = (String, Option<Concern>);

type FindLink<'a> = dyn FnMut(&Figure) -> Result<Link, Problem> + 'a;

/// What a marker asks for.
pub(super) struct Content {
    pub(super) markdown: String,
    /// What `markdown` does not tell its author.
    pub(super) concerns: Vec<Concern>,
}

/// Returns the content of a marker.
///
/// # Errors
/// If the report has nothing with this name, a key fits several values, or a figure's file is missing.
pub(super) fn content(
    report: &Quotable,
    request: Request<'_>,
    link: &mut FindLink<'_>,
) -> Result<Content, Problem> {
    let report = match request.experiment() {
        Some(name) => experiment(report, name)?,
        None => report,
    };
    let document = &report.document;
    let name = request.name;
    let markdown = match request.kind {
        MarkerKind::Table => table(document, name)?.for_readers().markdown_to_hand_in(),
        MarkerKind::Figure => return figure(document, name, link),
        MarkerKind::Findings => findings(document, name)?,
        MarkerKind::Value => return value(report, name),
    };
    Ok(Content {
        markdown,
        concerns: Vec::new(),
    })
}

pub(super) fn experiment<'a>(report: &'a Quotable, name: &str) -> Result<&'a Quotable, Problem> {
    let all = report.experiments.iter().chain([report]);
    let named = all.filter_map(|one| Some((one.name.as_deref()?, one)));
    find("experiment", name, named)
}

pub(super) fn table<'a>(document: &'a Document, name: &str) -> Result<&'a Table, Problem> {
    let tables = document.tables().into_iter();
    find("table", name, tables.map(|table| (&*table.name, table)))
}

fn figure(document: &Document, name: &str, link: &mut FindLink<'_>) -> Result<Content, Problem> {
    let figures = document.figures().into_iter();
    let figure = find_in_experiments("figure", name, figures.map(|one| (&*one.name, one)))?;
    let (target, concern) = link(figure)?;
    let alt = escape(first_sentence(&figure.alt)).replace(']', "\\]");
    let title = escape(figure.title.trim_end_matches('.'));
    let caption = figure.whole_caption().markdown();
    Ok(Content {
        markdown: format!("![{alt}]({target})\n\n*{title}.* {caption}"),
        concerns: concern.into_iter().collect(),
    })
}

/// Returns the items of a section's own lists, warnings first.
fn findings(document: &Document, anchor: &str) -> Result<String, Problem> {
    let summary = document.summary();
    let sections = [&summary].into_iter().chain(document.all_sections());
    let lists = sections.map(|section| (&*section.anchor, list_items(section)));
    let lists = lists.filter(|(_, items)| !items.is_empty());
    Ok(find_in_experiments("section with findings", anchor, lists)?.join("\n"))
}

/// Returns the findings of a section as Markdown.
fn list_items(section: &Section) -> Vec<String> {
    let item = |text: &Text| format!("- {}", text.markdown());
    let warning_item = |text: &Text| {
        if text.is_marked() {
            item(text)
        } else {
            format!("- {MARK} {}", text.markdown())
        }
    };
    let mut warnings = Vec::new();
    let mut list = Vec::new();
    for block in &section.blocks {
        match block {
            Block::Warnings(texts) => warnings.extend(texts.iter().map(warning_item)),
            Block::Answer(text) => list.push(item(text)),
            Block::List(texts) => list.extend(texts.iter().map(item)),
            Block::Links(links) => list.extend(links.iter().map(|link| item(&link.text))),
            _ => {}
        }
    }
    [warnings, list].concat()
}

/// Like [`find`], but a name may also lack the NAME of the only experiment that has it.
fn find_in_experiments<'n, T>(
    item: &str,
    name: &str,
    candidates: impl Iterator<Item = (&'n str, T)>,
) -> Result<T, Problem> {
    let candidates: Vec<(&str, T)> = candidates.collect();
    let names = || candidates.iter().map(|(other, _)| *other);
    let is_meant = |other: &&str| split_qualified(other).is_some_and(|(plain, _)| plain == name);
    let name = match names().filter(is_meant).collect::<Vec<_>>()[..] {
        _ if names().any(|other| other == name) => name,
        [] => name,
        [only] => only,
        ref several => {
            return Err(Problem::AmbiguousName {
                item: item.to_owned(),
                name: name.to_owned(),
                names: several.iter().copied().map(str::to_owned).collect(),
            });
        }
    };
    find(item, name, candidates.into_iter())
}

/// Returns the first candidate with this name. The error says what kind of `item` they are.
pub(super) fn find<'n, T>(
    item: &str,
    name: &str,
    candidates: impl Iterator<Item = (&'n str, T)>,
) -> Result<T, Problem> {
    let mut known = Vec::new();
    for (other, candidate) in candidates {
        if other == name {
            return Ok(candidate);
        }
        known.push(other.to_owned());
    }
    Err(unknown_name(item, name, known))
}

pub(super) fn unknown_name(item: &str, name: &str, known: Vec<String>) -> Problem {
    Problem::UnknownName {
        item: item.to_owned(),
        name: name.to_owned(),
        known,
    }
}
