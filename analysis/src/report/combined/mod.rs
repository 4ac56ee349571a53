//! Joins the reports of several experiments into one. It computes no result, so each number is that
//! of an experiment's own report.
//!
//! | file | contents |
//! |---|---|
//! | `tables.rs` | one table with the rows of several experiments |
//! | `terminal.rs` | the experiments in short |

mod tables;
pub(super) mod terminal;

use std::collections::HashSet;

use rayon::prelude::*;
use telegraft_formats::results::Problem;

use crate::input::data::Data;
use crate::lists::grouped_by;
use crate::prose::{listed, up_to};
use crate::report::context::Context;
use crate::report::document::{Block, Document, Link, Section, TableId, Text, qualified};
use crate::report::outline::Entry;
use crate::report::sections::answers::Answer;
use crate::report::sections::results::systems;
use crate::report::sections::summary::{self, Row, Summary};
use crate::report::single_experiment::OwnReport;

const MAX_NAMES_IN_TITLE: usize = 5;

/// Something of an experiment, with the experiment's name.
type Named<'n, T> = (&'n str, T);

/// Returns the summary of all experiments. Its verdict covers the `whole` results.
pub(super) fn summary(whole: &Context<'_>, reports: &[OwnReport]) -> Summary {
    let verdict = summary::verdict_of_experiments(whole);
    let sentences = |of: fn(&Summary) -> &Vec<String>, text: fn(&str) -> Text| {
        let all = reports.iter().flat_map(|report| {
            let own = of(&report.summary).iter();
            own.map(move |sentence| (&*report.name, text(sentence)))
        });
        by_experiment(all, reports.len())
    };
    let mut warnings = common_warnings(whole.data);
    warnings.extend(sentences(|own| &own.warnings, as_warning));
    let notes = sentences(|own| &own.notes, |note| Text::plain(note));
    let mut summary = Summary {
        consistent: verdict.consistent,
        verdict: verdict.headline.content(),
        warnings: warnings.iter().map(Text::terminal).collect(),
        rows: Vec::new(),
        answers: Vec::new(),
        notes: notes.iter().map(Text::content).collect(),
    };
    for OwnReport {
        name, summary: own, ..
    } in reports
    {
        summary.rows.extend(own.rows.iter().map(|row| Row {
            experiment: Some(name.clone()),
            ..row.clone()
        }));
        summary
            .answers
            .extend(own.answers.iter().map(|answer| Answer {
                question: answer.question,
                text: format!("{name}: {}", answer.text),
            }));
    }
    summary
}

/// Marks a warning of a [`Summary`], which has its mark only as a character.
fn as_warning(sentence: &str) -> Text {
    Text::warning(Text::plain(sentence).unmarked().content())
}

fn common_warnings(whole: &Data) -> Vec<Text> {
    let warning = |problem| Text::warning(format!("Problem in {problem}."));
    let tls = systems::tls_note(whole).map(Text::warning);
    skipped_paths(whole).map(warning).chain(tls).collect()
}

/// Returns the problems that belong to no directory, and so to no experiment.
fn skipped_paths(whole: &Data) -> impl Iterator<Item = &Problem> {
    let names: HashSet<&str> = whole.sources.iter().map(|source| &*source.name).collect();
    whole.problems.iter().filter(move |problem| {
        let mut ends = problem.file.match_indices('/').map(|(at, _)| at);
        !ends.any(|end| names.contains(&problem.file[..end]))
    })
}

/// States each text once, after the names of the experiments that have it. There are `all` experiments.
fn by_experiment<'n>(texts: impl IntoIterator<Item = Named<'n, Text>>, all: usize) -> Vec<Text> {
    let equal = grouped_by(texts, |(_, text)| text.terminal());
    equal
        .into_iter()
        .map(|same| attributed(same, all))
        .collect()
}

fn attributed(mut same: Vec<Named<'_, Text>>, all: usize) -> Text {
    same.dedup_by_key(|(name, _)| *name);
    let names = listed(same.iter().map(|(name, _)| name), "and");
    // A count in the text holds for each of them, and is not their sum.
    let names = match same.len() {
        1 => format!("{names}: "),
        count if count == all => "Each experiment: ".to_owned(),
        _ => format!("Each of {names}: "),
    };
    let (_, text) = same.swap_remove(0);
    text.prefixed(&names)
}

/// Returns the report with a section for each experiment.
pub(super) fn document(
    whole: &Data,
    summary: &Summary,
    entries: &[Entry],
    reports: &[OwnReport],
) -> Document {
    let (sections, files): (Vec<Section>, _) = rayon::join(
        || (entries, reports).into_par_iter().map(section).collect(),
        || files_with_plain_names(reports),
    );
    let mut links = Vec::new();
    for (section, report) in sections.iter().zip(reports) {
        let findings = report.findings.iter().map(Text::plain);
        let warnings = report.summary.warnings.iter().map(|one| as_warning(one));
        links.extend(findings.chain(warnings).map(|text| Link {
            section: (section.anchor.clone(), section.title.clone()),
            text,
        }));
    }
    let mut lead = Section::default();
    let verdict = Text::plain(&summary.verdict);
    lead.blocks.push(Block::Answer(verdict));
    lead.warnings(common_warnings(whole));
    lead.blocks.push(Block::Links(links));
    let names = reports.iter().map(|report| report.name.clone()).collect();
    let title = format!("Telegraft: {}", up_to(MAX_NAMES_IN_TITLE, names));
    let mut document = Document::new(title, lead.blocks);
    document.sections = sections;
    document.section(files);
    document
}

/// Returns the experiment's own report, with its NAME in all names that a page or a directory has only once.
fn section((entry, report): (&Entry, &OwnReport)) -> Section {
    let mut section = Section {
        is_experiment: true,
        blocks: report.document.lead.clone(),
        sections: report.document.sections.clone(),
        ..Section::new(&format!("experiment-{}", report.id), report.title())
    };
    let directories = entry.data.sources.iter().map(|source| &source.name);
    let directories = listed(directories, "and");
    let is_facts = |block: &&mut Block| matches!(block, Block::Facts(_));
    if let Some(Block::Facts(facts)) = section.blocks.iter_mut().rfind(is_facts)
        && directories != report.name
    {
        facts.push(("Directories".to_owned(), Text::plain(directories)));
    }
    if let Some(table) = report.answer_table {
        open_table(&mut section, table);
    }
    qualify_headings(&mut section.sections, report);
    section.edit_blocks(&|block| match block {
        Block::Table(table) | Block::FileOnlyTable(table) => {
            table.name = qualified(&table.name, &report.id);
        }
        Block::Figure(figure) | Block::FileOnlyFigure(figure) => {
            figure.name = qualified(&figure.name, &report.id);
        }
        Block::FigureLink { name, .. } => *name = qualified(name, &report.id),
        Block::Links(links) => {
            for (anchor, title) in links.iter_mut().map(|link| &mut link.section) {
                qualify_heading(anchor, title, report);
            }
        }
        _ => {}
    });
    section
}

/// Moves a table from its question, where it is folded, behind the experiment's other open tables.
fn open_table(experiment: &mut Section, id: TableId) {
    let is_wanted =
        |block: &mut Block| matches!(block, Block::Table(table) if table.id() == Some(id));
    let mut questions = experiment.sections.iter_mut();
    let table = questions.find_map(|question| question.blocks.extract_if(.., is_wanted).next());
    let mut blocks = experiment.blocks.iter();
    let last = blocks.rposition(|block| matches!(block, Block::Table(_)));
    let end = last.map_or(experiment.blocks.len(), |at| at + 1);
    experiment.blocks.splice(end..end, table);
}

fn qualify_headings(sections: &mut [Section], report: &OwnReport) {
    for section in sections {
        qualify_heading(&mut section.anchor, &mut section.title, report);
        qualify_headings(&mut section.sections, report);
    }
}

/// Markdown links to a heading by its words, so these must be unique too.
fn qualify_heading(anchor: &mut String, title: &mut String, report: &OwnReport) {
    *anchor = qualified(anchor, &report.id);
    *title += &format!(" ({})", report.name);
}

/// Returns the section with the joined tables, and with the plots that only one experiment has. So no
/// file changes its meaning with the order of the directories.
fn files_with_plain_names(reports: &[OwnReport]) -> Section {
    let tables = reports.iter().flat_map(|report| {
        let own = report.document.tables().into_iter();
        own.map(move |table| (report, table))
    });
    let tables = grouped_by(tables, |(_, table)| table.name.clone());
    let joined = tables.par_iter().map(|same| tables::joined(same, reports));
    let mut blocks: Vec<Block> = joined.map(Block::FileOnlyTable).collect();
    let figures = reports.iter().flat_map(|report| report.document.figures());
    for same in grouped_by(figures, |figure| figure.name.clone()) {
        if let [only] = same[..] {
            blocks.push(Block::FileOnlyFigure(only.clone()));
        }
    }
    let mut section = Section::new("files", "Tables of all experiments");
    section.paragraph(Text::parse(FILES));
    section.folded("Tables", blocks);
    section
}

const FILES: &str = "\
These files join the experiments' tables of one name. The column `experiment` names the experiment of a row. \
Run the commands on this page in the parent of the result directories.";
