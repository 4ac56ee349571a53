//! Reads the cells of a file as texts, within limits.

use std::slice::from_ref;

use crate::columns::column::Column;
use crate::error::Refusal;
use crate::line::Line;
use crate::names::choices::Choices;
use crate::text::files::Source;
use crate::text::rows::{Row, Rows, Skip, Skipped};
use crate::text::{long_form, passes, totals};

/// The row limit. All rows stay in memory.
const MAX_ROWS: usize = 10_000;

/// The most columns. A harness that writes all its options has about 100.
const MAX_COLUMNS: usize = 500;

/// The most cells.
const MAX_CELLS: usize = 1_000_000;

/// The most text in all cells, in MiB.
pub(crate) const MAX_MIB: usize = 64;

/// The cells of a file, with one row for each run. The columns have no meanings yet.
#[derive(Clone)]
pub(crate) struct Cells {
    pub(crate) columns: Vec<Column>,
    pub(crate) header_line: Line,
    pub(crate) skipped: Skipped,
}

impl Cells {
    pub(crate) fn new(sources: &[Source<'_>], columns: Vec<Column>) -> Cells {
        Cells {
            columns,
            header_line: sources[0].header_line.clone(),
            skipped: Skipped::default(),
        }
    }
}

pub(crate) fn read(
    sources: &[Source<'_>],
    columns: Vec<Column>,
    choices: &Choices,
) -> Result<Cells, Refusal> {
    let mut cells = Cells::new(sources, columns);
    let in_files = cells.columns.iter().filter(|column| !column.is_from_path);
    let header: Vec<String> = in_files.map(|column| column.name.clone()).collect();
    let value_position = long_form::value_column(&header, choices);
    let mut rows = 0;
    let mut bytes = 0;
    for source in sources {
        let first_row = rows;
        source.announce_passes(1);
        let mut add = |row: &Row<'_>, line: &Line| {
            for (at, column) in cells.columns.iter_mut().enumerate() {
                let text = row.cell(at);
                column.push(text, line);
                bytes += text.len();
            }
            if bytes > MAX_MIB << 20 {
                return Err(Refusal::TooWide(MAX_MIB, "MiB of text"));
            }
            rows += 1;
            check_size(cells.columns.len(), rows)
        };
        let (file, skip) = (from_ref(source), |_: &Source<'_>| Skip::Comments);
        let stage = |rows: &mut Rows<'_>, (): &mut ()| rows.visit(&mut add);
        passes::read(file, skip, &mut cells.skipped, vec![Box::new(stage)])?;
        totals::remove(&mut cells, first_row, value_position.is_some(), choices);
        rows = cells.columns[0].texts.len();
    }
    match value_position {
        Some(_) if rows == 0 => return Err(Refusal::NoRows),
        Some(value) => cells.columns = long_form::pivot(cells.columns, value, choices)?,
        None => {}
    }
    Ok(cells)
}

pub(crate) fn check_size(columns: usize, rows: usize) -> Result<(), Refusal> {
    if rows > MAX_ROWS {
        Err(Refusal::TooMany(MAX_ROWS, "rows"))
    } else if columns > MAX_COLUMNS {
        Err(Refusal::TooWide(MAX_COLUMNS, "columns"))
    } else if columns * rows > MAX_CELLS {
        Err(Refusal::TooWide(MAX_CELLS, "cells"))
    } else {
        Ok(())
    }
}
