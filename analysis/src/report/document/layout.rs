//! The order in which `report.html` and `report.md` show a document: first the answer, then the plots, and the rest in folds.
//!
//! Sections add their blocks in any order, and JSON, write-ups and the paper read them as they were added.

use std::mem::take;

use super::{Block, Cell, Document, MARK, Section, Table, TableId, Text};
use crate::lists::{distinct, grouped_by, text_if};

/// The most rows of a table that stands open in a section. Those of questions are always folded.
pub(super) const LONGEST_TABLE: usize = 15;

/// The number of plots that stand open, side by side, at the top of a page and under a question.
pub(crate) const OPEN_PLOTS: usize = 2;

impl Document {
    /// Returns the document as its pages show it.
    pub(crate) fn arranged(&self) -> Document {
        let mut page = self.clone();
        // The main table's caption repeats the facts, for the files in which the table stands alone.
        let has_facts = page.lead.iter().any(|it| matches!(it, Block::Facts(_)));
        for block in &mut page.lead {
            if let Block::Table(table) = block
                && table.id() == Some(TableId::Summary)
                && has_facts
            {
                table.caption = Text::default();
            }
        }
        let mut notes = take_notes(&mut page.lead);
        notes.extend(page.lead.extract_if(.., |block| {
            matches!(block, Block::Paragraph(_) | Block::Filed(_))
        }));
        page.lead.extend(folded("Notes", notes));
        page.sections.iter_mut().for_each(arrange);
        page
    }
}

fn arrange(section: &mut Section) {
    let blocks = take(&mut section.blocks);
    section.blocks = if section.is_question {
        answer_first(blocks)
    } else {
        blocks.into_iter().flat_map(in_place).collect()
    };
    section.sections.iter_mut().for_each(arrange);
}

/// Arranges the blocks of a question. No sentence with a warning mark is folded.
fn answer_first(blocks: Vec<Block>) -> Vec<Block> {
    let (mut answers, mut warnings) = (Vec::new(), Vec::new());
    let (mut plots, mut shown) = (Vec::new(), Vec::new());
    let (mut folds, mut notes) = (Vec::new(), Vec::new());
    for block in blocks {
        match block {
            Block::Answer(text) => answers.push(text),
            // Without an answer, the first sentence takes its place.
            Block::Paragraph(text) if answers.is_empty() => answers.push(text),
            Block::List(mut texts) => {
                if answers.is_empty() && !texts.is_empty() {
                    answers.push(texts.remove(0));
                }
                let (marked, others): (Vec<_>, _) = texts.into_iter().partition(Text::is_marked);
                warnings.extend(marked);
                notes.extend((!others.is_empty()).then_some(Block::List(others)));
            }
            Block::Warnings(texts) => warnings.extend(texts),
            Block::Figure(_) => plots.push(block),
            Block::Table(table) => folds.extend(folded_table(table)),
            Block::Folded { title, blocks } => folds.extend(folded(&title, with_notes(blocks))),
            Block::Paragraph(_) | Block::Filed(_) => notes.push(block),
            _ => shown.push(block),
        }
    }
    let more = plots.split_off(plots.len().min(OPEN_PLOTS));
    folds.extend(folded(
        &format!("More plots ({})", more.len()),
        with_notes(more),
    ));
    notes.extend(take_notes(&mut plots));
    let mut answers = answers.into_iter();
    let mut all = Section::new("", "");
    all.blocks.extend(answers.next().map(Block::Answer));
    all.list(answers.collect());
    all.warnings(warnings);
    all.blocks
        .extend(plots.into_iter().chain(shown).chain(folds));
    all.folded("Notes", notes);
    all.blocks
}

/// Leaves a block where it is. The definitions of a table follow it in a fold.
fn in_place(block: Block) -> Vec<Block> {
    match block {
        Block::Table(table) if table.brief().rows.len() > LONGEST_TABLE => {
            Vec::from_iter(folded_table(table))
        }
        block => {
            let mut blocks = vec![block];
            let notes = take_notes(&mut blocks);
            blocks.extend(folded("Notes", notes));
            blocks
        }
    }
}

/// Folds a table. The title of the fold tells whether it hides a warning mark.
fn folded_table(table: Table) -> Option<Block> {
    let rows = table.brief().rows;
    let is_marked =
        rows.iter().flatten().any(Cell::is_marked) || table.notes.iter().any(Text::is_marked);
    let mark = if is_marked { &format!(" {MARK}") } else { "" };
    let plural = text_if(rows.len() != 1, "s");
    let (name, count) = (table.title(), rows.len());
    let title = format!("Table: {name} ({count} row{plural}){mark}");
    folded(&title, with_notes(vec![Block::Table(table)]))
}

/// Folds blocks, if there are any.
pub(super) fn folded(title: &str, blocks: Vec<Block>) -> Option<Block> {
    let title = title.to_owned();
    (!blocks.is_empty()).then_some(Block::Folded { title, blocks })
}

fn with_notes(mut blocks: Vec<Block>) -> Vec<Block> {
    let notes = take_notes(&mut blocks);
    blocks.extend(notes);
    blocks
}

/// Removes the notes of plots and the definitions of tables, and returns them as paragraphs. A paragraph names what it explains,
/// unless it explains all of the blocks.
fn take_notes(blocks: &mut [Block]) -> Vec<Block> {
    let count = blocks.len();
    let notes = blocks.iter_mut().filter_map(|block| match block {
        Block::Figure(figure) => Some((figure.title.clone(), take(&mut figure.notes))),
        Block::Table(table) => Some((table.title().to_owned(), take(&mut table.caption))),
        _ => None,
    });
    let notes = notes.filter(|(_, text)| !text.terminal().is_empty());
    let paragraph = |same: Vec<(String, Text)>| {
        let titles = distinct(same.iter().map(|it| it.0.as_str())).join("; ");
        let name = if same.len() == count {
            Text::default()
        } else {
            Text::emphasis(format!("{titles}.")).then(Text::plain(" "))
        };
        Block::Paragraph(name.then(same[0].1.clone().trim_start()))
    };
    let alike = grouped_by(notes, |(_, text)| text.terminal());
    alike.into_iter().map(paragraph).collect()
}
