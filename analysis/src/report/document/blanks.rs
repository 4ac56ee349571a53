//! The terminal, the pages and the paper show no column, row, table or plot that has no value.
//!
//! A dash that reports a failure stays: one with a warning mark, one in a row whose name has that
//! mark, and one in a column of [`Role::Outcome`]. `tables/`, `plots/`, JSON, write-ups and
//! `telegraft table` keep their blanks, because users ask for them by name.

use telegraft_formats::results::NOTHING;

use super::{Block, Cell, Column, ColumnKind, Document, Figure, Section, Table, UNKNOWN};

/// What a column tells about its rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// The leading text columns name a row, and the others have its values.
    ByPosition,
    /// A value, although no number comes before it.
    Value,
    /// A condition of the measurement, such as its length. It is no value.
    Condition,
    /// Whether the run succeeded. It is a value, even if it is a dash.
    Outcome,
}

impl Cell {
    /// Whether the cell is a dash without a warning mark.
    pub(crate) fn is_blank(&self) -> bool {
        match self {
            Cell::Text(text) => text == UNKNOWN || text == NOTHING,
            cell => *cell == Cell::Unknown,
        }
    }
}

impl Table {
    /// Returns the table without its blank rows and columns, or `None` if no row remains.
    pub(crate) fn without_blanks(mut self) -> Option<Table> {
        let mut rows = std::mem::take(&mut self.rows);
        rows.retain(|row| self.is_shown(row));
        self.rows = rows;
        if self.is_empty() {
            return None;
        }
        let has_only_failures = !self.rows.iter().any(|row| self.has_value(row));
        Some(self.without_columns(|column, cells| {
            let reports_failure = column.role == Role::Outcome
                || (has_only_failures && column.kind == ColumnKind::Number);
            let is_empty = |cell: &&Cell| cell.is_blank() || **cell == Cell::text("");
            cells.iter().all(is_empty) && !reports_failure
        }))
    }

    /// Returns the cells that a paper prints, with only the notes on these. `None` if no row remains.
    pub(crate) fn as_printed(&self) -> Option<Table> {
        let mut table = self.without_fixed_rate_intervals().without_blanks()?;
        table.fix_value_notes(|_| true);
        Some(table)
    }

    /// Whether readers see nothing of the table.
    pub(crate) fn is_blank(&self) -> bool {
        !self.rows.iter().any(|row| self.is_shown(row))
    }

    /// Whether a row has a value, or reports a failure.
    fn is_shown(&self, row: &[Cell]) -> bool {
        self.has_value(row) || row[..self.name_columns()].iter().any(Cell::is_marked)
    }

    fn has_value(&self, row: &[Cell]) -> bool {
        let names = self.name_columns();
        let mut cells = self.columns.iter().zip(row).enumerate();
        cells.any(|(at, (column, cell))| is_value(column, cell, at < names))
    }

    /// Returns the number of leading columns that name a row. In a table of texts alone, the first
    /// column names it, unless there is no other.
    pub(crate) fn name_columns(&self) -> usize {
        let mut columns = self.columns.iter();
        let first_number = columns.position(|column| column.kind != ColumnKind::Text);
        first_number.unwrap_or(usize::from(self.columns.len() > 1))
    }
}

fn is_value(column: &Column, cell: &Cell, is_leading: bool) -> bool {
    match column.role {
        Role::ByPosition => !is_leading && column.key != "trials" && !cell.is_blank(),
        Role::Value => !cell.is_blank(),
        Role::Condition => false,
        Role::Outcome => true,
    }
}

/// Joins the sentences of a caption that explain a column with a value. Each comes with the key of
/// its column.
pub(crate) fn explanations(
    sentences: &[(&str, &str)],
    columns: &[Column],
    rows: &[Vec<Cell>],
) -> String {
    let has_value = |key: &str| {
        let at = columns.iter().position(|column| column.key == key);
        let at = at.expect("a caption explains the columns of its table");
        rows.iter().any(|row| !row[at].is_blank())
    };
    let shown = sentences.iter().filter(|(key, _)| has_value(key));
    shown.map(|(_, sentence)| *sentence).collect()
}

impl Figure {
    /// Whether the plot has nothing for readers: it has no data, and its caption reports no failure.
    pub(crate) fn is_blank(&self) -> bool {
        self.drawing.is_blank && !self.caption.is_marked()
    }
}

impl Document {
    /// Returns the document with brief tables, and without blanks.
    pub(crate) fn without_blanks(&self) -> Document {
        Document {
            title: self.title.clone(),
            headline: self.headline.clone(),
            lead: shown_blocks(&self.lead),
            sections: shown_sections(&self.sections),
        }
    }
}

fn shown_sections(sections: &[Section]) -> Vec<Section> {
    let shown = sections.iter().map(|section| Section {
        is_question: section.is_question,
        is_experiment: section.is_experiment,
        blocks: shown_blocks(&section.blocks),
        sections: shown_sections(&section.sections),
        ..Section::new(&section.anchor, &section.title)
    });
    shown.filter(|section| !section.is_empty()).collect()
}

fn shown_blocks(blocks: &[Block]) -> Vec<Block> {
    let shown = blocks.iter().filter_map(|block| match block {
        Block::Table(table) => table.brief().without_blanks().map(Block::Table),
        Block::Figure(figure) if figure.is_blank() => None,
        Block::Folded { title, blocks } => super::layout::folded(title, shown_blocks(blocks)),
        block => Some(block.clone()),
    });
    shown.collect()
}
