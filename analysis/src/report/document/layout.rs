//! The order in which `report.html` and `report.md` show a document: first the answer, then the
//! plots, and the rest in folds (collapsed `<details>` blocks).
//!
//! Sections add their blocks in any order, and JSON, write-ups and the paper read them as they were
//! added.

use std::mem::take;

use super::{Block, Cell, Document, MARK, Section, Table, TableId, Text};
use crate::lists::{distinct, grouped_by};
use crate::prose::text_if;

/// Tables with more rows are folded. Under a question, all tables are folded.
pub(super) const MAX_UNFOLDED_ROWS: usize = 15;

/// The number of unfolded plots, side by side, at the top of a page and under a question.
pub(crate) const OPEN_PLOTS: usize = 2;

impl Document {
    /// Returns the document as its pages show it. Its tables must be brief already.
    pub(crate) fn arranged(mut self) -> Document {
        self.lead = lead(take(&mut self.lead));
        self.sections.iter_mut().for_each(arrange);
        self
    }
}

/// Arranges the beginning of a page, or the section of an experiment.
fn lead(mut blocks: Vec<Block>) -> Vec<Block> {
    // The main table's caption repeats the facts, for the files in which the table stands alone.
    let has_facts = blocks.iter().any(|block| matches!(block, Block::Facts(_)));
    for block in &mut blocks {
        if let Block::Table(table) = block
            && table.id() == Some(TableId::Summary)
            && has_facts
        {
            table.caption = Text::default();
        }
    }
    let mut notes = take_notes(&mut blocks);
    notes.extend(blocks.extract_if(.., |block| {
        matches!(block, Block::Paragraph(_) | Block::FileOnlyTable(_))
    }));
    blocks.extend(folded("Notes", notes));
    blocks
}

fn arrange(section: &mut Section) {
    let blocks = take(&mut section.blocks);
    section.blocks = if section.is_question {
        answer_first(blocks)
    } else if section.is_experiment {
        lead(blocks)
    } else {
        blocks.into_iter().flat_map(fold_in_place).collect()
    };
    section.sections.iter_mut().for_each(arrange);
}

/// Arranges the blocks of a question. No sentence with a warning mark is folded.
fn answer_first(blocks: Vec<Block>) -> Vec<Block> {
    let mut answers = Vec::new();
    let mut warnings = Vec::new();
    let mut plots = Vec::new();
    let mut shown = Vec::new();
    let mut folds = Vec::new();
    let mut notes = Vec::new();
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
                if !others.is_empty() {
                    notes.push(Block::List(others));
                }
            }
            Block::Warnings(texts) => warnings.extend(texts),
            Block::Figure(_) => plots.push(block),
            Block::Table(table) => folds.extend(folded_table(table)),
            Block::Folded { title, blocks } => {
                folds.extend(folded(&title, with_notes_last(blocks)))
            }
            Block::Paragraph(_) | Block::FileOnlyTable(_) => notes.push(block),
            _ => shown.push(block),
        }
    }
    let more_plots = plots.split_off(plots.len().min(OPEN_PLOTS));
    folds.extend(folded(
        &format!("More plots ({})", more_plots.len()),
        with_notes_last(more_plots),
    ));
    notes.extend(take_notes(&mut plots));
    let mut answers = answers.into_iter();
    let mut arranged = Section::default();
    if let Some(first) = answers.next() {
        arranged.blocks.push(Block::Answer(first));
    }
    arranged.list(answers.collect());
    arranged.warnings(warnings);
    arranged
        .blocks
        .extend(plots.into_iter().chain(shown).chain(folds));
    arranged.folded("Notes", notes);
    arranged.blocks
}

/// Leaves a block where it is, but folds a long table, a table's caption and a plot's notes.
fn fold_in_place(block: Block) -> Vec<Block> {
    match block {
        Block::Table(table) if table.rows.len() > MAX_UNFOLDED_ROWS => {
            folded_table(table).into_iter().collect()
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
    let rows = &table.rows;
    let is_marked =
        rows.iter().flatten().any(Cell::is_marked) || table.all_notes().iter().any(Text::is_marked);
    let mark = if is_marked { &format!(" {MARK}") } else { "" };
    let plural = text_if(rows.len() != 1, "s");
    let name = table.title();
    let count = rows.len();
    let title = format!("Table: {name} ({count} row{plural}){mark}");
    folded(&title, with_notes_last(vec![Block::Table(table)]))
}

/// Folds blocks, if there are any.
pub(super) fn folded(title: &str, blocks: Vec<Block>) -> Option<Block> {
    if blocks.is_empty() {
        return None;
    }
    let title = title.to_owned();
    Some(Block::Folded { title, blocks })
}

fn with_notes_last(mut blocks: Vec<Block>) -> Vec<Block> {
    let notes = take_notes(&mut blocks);
    blocks.extend(notes);
    blocks
}

/// The notes of a plot or the caption of a table.
struct Note {
    /// The title of the plot or table.
    title: String,
    text: Text,
}

fn take_note(block: &mut Block) -> Option<Note> {
    match block {
        Block::Figure(figure) => Some(Note {
            title: figure.title.clone(),
            text: take(&mut figure.notes),
        }),
        Block::Table(table) => Some(Note {
            title: table.title().to_owned(),
            text: take(&mut table.caption),
        }),
        _ => None,
    }
}

/// Removes the notes of plots and the captions of tables, and returns them as paragraphs. A
/// paragraph begins with the titles of the blocks that it explains, unless it explains all blocks.
fn take_notes(blocks: &mut [Block]) -> Vec<Block> {
    let block_count = blocks.len();
    let notes = blocks
        .iter_mut()
        .filter_map(take_note)
        .filter(|note| !note.text.terminal().is_empty());
    let mut paragraphs = Vec::new();
    for equal_notes in grouped_by(notes, |note| note.text.terminal()) {
        let titles = distinct(equal_notes.iter().map(|note| note.title.as_str())).join("; ");
        let prefix = if equal_notes.len() == block_count {
            Text::default()
        } else {
            Text::emphasis(format!("{titles}.")).then(Text::plain(" "))
        };
        let text = equal_notes[0].text.clone().trim_start();
        paragraphs.push(Block::Paragraph(prefix.then(text)));
    }
    paragraphs
}
