//! Joins the reports of several experiments into one. It computes no result, so each number is that
//! of an experiment's own report.
//!
//! | file | contents |
//! |---|---|
//! | `tables.rs` | one table with the rows of several experiments |
//! | `shared.rs` | the sections on all experiments, such as the method |
//! | `terminal.rs` | the experiments in short |

mod shared;
mod tables;
pub(super) mod terminal;

use std::collections::{HashMap, HashSet};

use telegraft_formats::results::Problem;

use crate::input::data::Data;
use crate::lists::{grouped_by, listed, up_to};
use crate::report::document::{Block, Document, Figure, Link, Section, Table, Text, qualified};
use crate::report::outline::{Entry, EntryKind};
use crate::report::own::OwnReport;
use crate::report::sections::answers::Answer;
use crate::report::sections::reproduce;
use crate::report::sections::summary::{self, Row, Summary};
use crate::report::wording::context::Context;

const MAX_NAMES_IN_TITLE: usize = 5;

/// Something of an experiment, with the experiment's name.
type Named<'n, T> = (&'n str, T);

/// Returns the summary of all experiments. Its verdict covers the `whole` results.
pub(super) fn summary(whole: &Context<'_>, reports: &[OwnReport]) -> Summary {
    let verdict = summary::verdict(whole);
    let sentences = |of: fn(&Summary) -> &Vec<String>, text: fn(&str) -> Text| {
        let all = reports.iter().flat_map(|report| {
            let own = of(&report.summary).iter();
            own.map(move |sentence| (&*report.name, text(sentence)))
        });
        by_experiment(all, reports.len())
    };
    let skipped = skipped_paths(whole.data).map(|problem| format!("Problem in {problem}."));
    let mut warnings: Vec<Text> = skipped.map(Text::warning).collect();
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
    if text.is_marked() {
        Text::warning(names).then(text.unmarked())
    } else {
        Text::plain(names).then(text)
    }
}

/// Returns the report with a section for each experiment.
pub(super) fn document(
    whole: &Context<'_>,
    summary: &Summary,
    entries: &[Entry],
    reports: &[OwnReport],
) -> Document {
    let files = Files::new(reports);
    let mut sections = Vec::new();
    let mut links = Vec::new();
    for (entry, report) in entries.iter().zip(reports) {
        let section = files.section(entry, report);
        links.extend(report.findings.iter().map(|finding| Link {
            section: (section.anchor.clone(), section.title.clone()),
            text: Text::plain(finding),
        }));
        sections.push(section);
    }
    let mut lead = Section::new("", "");
    let verdict = Text::plain(&summary.verdict);
    lead.blocks.push(Block::Answer(verdict));
    lead.warnings(
        summary
            .warnings
            .iter()
            .map(|text| as_warning(text))
            .collect(),
    );
    lead.blocks.push(Block::Links(links));
    let names = reports.iter().map(|report| report.name.clone()).collect();
    let title = format!("Telegraft: {}", up_to(MAX_NAMES_IN_TITLE, names));
    let mut document = Document::new(title, lead.blocks);
    let shared = shared::sections(reports, &summary.verdict, &files.tables);
    for section in sections.into_iter().chain(shared) {
        document.section(section);
    }
    document.section(reproduce::section(whole));
    let rest = files.rest(&document, entries, reports);
    document.section(rest);
    document
}

/// The names of the tables and plots. A name that several experiments have is never that of only one
/// of them, so that no file changes its meaning with the order of the directories.
struct Files {
    /// Each table, with the rows of all experiments that have it.
    tables: Vec<Table>,
    /// How many experiments have a table of each name.
    table_counts: HashMap<String, usize>,
    figure_counts: HashMap<String, usize>,
}

impl Files {
    fn new(reports: &[OwnReport]) -> Files {
        let tables = reports.iter().flat_map(|report| {
            let own = report.document.tables().into_iter();
            own.map(|table| (&*report.name, table))
        });
        let tables = grouped_by(tables, |(_, table)| table.name.clone());
        let mut figure_counts = HashMap::new();
        for figure in reports.iter().flat_map(|report| report.document.figures()) {
            *figure_counts.entry(figure.name.clone()).or_default() += 1;
        }
        Files {
            table_counts: tables
                .iter()
                .map(|same| (same[0].1.name.clone(), same.len()))
                .collect(),
            tables: tables.iter().map(|same| tables::joined(same)).collect(),
            figure_counts,
        }
    }

    /// Returns what the experiment's own report begins with. The questions keep their sections too.
    fn section(&self, entry: &Entry, report: &OwnReport) -> Section {
        let own = &report.document;
        let mut section = Section::new(&format!("experiment-{}", entry.name.id), report.title());
        section.is_experiment = true;
        let is_repeated_verdict = |block: &Block| {
            matches!(block, Block::Answer(text) if text.content() == report.summary.verdict)
                && report.summary.consistent == Some(true)
        };
        let lead = own.lead.iter().filter(|block| !is_repeated_verdict(block));
        section.blocks.extend(lead.cloned());
        let directories = entry.data.sources.iter().map(|source| &source.name);
        let directories = listed(directories, "and");
        if let Some(Block::Facts(facts)) = section.blocks.iter_mut().rfind(|block| is_facts(block))
            && directories != report.name
        {
            facts.push(("Directories".to_owned(), Text::plain(directories)));
        }
        if entry.kind == EntryKind::Questions {
            section.sections = shared::without(&own.sections);
        } else {
            section.blocks = section.blocks.into_iter().filter_map(standalone).collect();
        }
        section.edit_blocks(&|block| match block {
            Block::Table(table) | Block::FileOnlyTable(table)
                if entry.kind != EntryKind::Questions || self.table_counts[&table.name] > 1 =>
            {
                table.name = qualified(&table.name, &entry.name.id);
            }
            Block::Figure(figure) | Block::FileOnlyFigure(figure) => self.rename(figure, entry),
            _ => {}
        });
        section
    }

    /// The plots of the questions keep their names, whatever experiments are added.
    fn rename(&self, figure: &mut Figure, entry: &Entry) {
        if self.figure_counts[&figure.name] > 1 && entry.kind != EntryKind::Questions {
            figure.rename(qualified(&figure.name, &entry.name.id));
        }
    }

    /// Returns a section that has the tables and plots which the `document` lacks, as files only.
    fn rest(&self, document: &Document, entries: &[Entry], reports: &[OwnReport]) -> Section {
        let mut blocks = Vec::new();
        let shown: HashSet<&String> = document.tables().iter().map(|table| &table.name).collect();
        let tables = self
            .tables
            .iter()
            .filter(|table| !shown.contains(&table.name));
        blocks.extend(tables.cloned().map(Block::FileOnlyTable));
        let shown: HashSet<&String> = document.figures().iter().map(|plot| &plot.name).collect();
        for (entry, report) in entries.iter().zip(reports) {
            for figure in report.document.figures() {
                let mut figure = figure.clone();
                self.rename(&mut figure, entry);
                if !shown.contains(&figure.name) {
                    blocks.push(Block::FileOnlyFigure(figure));
                }
            }
        }
        let mut section = Section::new("files", "Further tables and plots");
        section.paragraph(Text::parse(FILES));
        section.folded("Tables", blocks);
        section
    }
}

const FILES: &str = "\
`tables/` and `plots/` also have the other tables and plots of each experiment. The column `experiment` \
names the experiment of a row. `telegraft report DIR` shows all of one experiment on a page.";

fn is_facts(block: &Block) -> bool {
    matches!(block, Block::Facts(_))
}

/// Returns a block of a report's beginning as it is without the sections that follow there.
fn standalone(block: Block) -> Option<Block> {
    match block {
        Block::Links(links) => Some(Block::List(
            links.into_iter().map(|link| link.text).collect(),
        )),
        Block::FileOnlyTable(_) => None,
        block => Some(block),
    }
}
