//! Divides a long table among several floats, because `longtable` does not work in two columns.

use std::ops::Range;

use super::panel::Panel;

/// The lines of a float at `\small`, with its notes. They fit the shortest usual page, that of
/// `article` on letter paper, even at 12 pt.
pub(super) const MAX_LINES: f64 = 36.0;

/// The same at `\footnotesize`, which a longer table gets.
const MAX_LINES_OF_LONG_TABLE: u8 = 41;

/// A group of rows with up to this many lines is not divided.
const MAX_UNDIVIDED_LINES: f64 = 12.0;

/// The rows of a panel that one float has.
pub(super) struct Block<'a> {
    pub(super) panel: &'a Panel<'a>,
    pub(super) rows: Range<usize>,
}

/// Returns as few floats as possible, which are about equally long. The last one has the notes.
pub(super) fn divide<'a>(panels: &'a [Panel<'a>], note_lines: f64) -> Vec<Vec<Block<'a>>> {
    let mut units: Vec<Unit<'a>> = panels.iter().flat_map(units).collect();
    if let Some(last) = units.last_mut() {
        last.lines += note_lines;
        last.lines_if_first += note_lines;
    }
    let mut floats = fill(&units, MAX_LINES_OF_LONG_TABLE.into());
    for max_lines in (0..MAX_LINES_OF_LONG_TABLE).rev() {
        match fill(&units, max_lines.into()) {
            shorter if shorter.len() == floats.len() => floats = shorter,
            _ => break,
        }
    }
    floats
}

/// Rows that stay in one float.
struct Unit<'a> {
    panel: &'a Panel<'a>,
    rows: Range<usize>,
    lines: f64,
    /// The lines if the rows begin a tabular, with its head.
    lines_if_first: f64,
}

impl<'a> Unit<'a> {
    fn new(panel: &'a Panel<'a>, rows: Range<usize>) -> Self {
        let lines = |is_first: bool| -> f64 {
            let row_lines = |row| panel.lines_of_row(row, is_first && row == rows.start);
            rows.clone().map(row_lines).sum()
        };
        Unit {
            panel,
            lines: lines(false),
            lines_if_first: panel.frame_lines() + lines(true),
            rows,
        }
    }
}

/// A short panel stays whole, and so does a short group of rows.
fn units<'a>(panel: &'a Panel<'a>) -> Vec<Unit<'a>> {
    let rows: Vec<usize> = (0..panel.row_count).collect();
    if panel.lines() <= MAX_LINES * 0.75 {
        return vec![Unit::new(panel, 0..rows.len())];
    }
    let mut units = Vec::new();
    for group in rows.chunk_by(|_, next| !panel.begins_group(*next)) {
        let whole = Unit::new(panel, group[0]..group[0] + group.len());
        if whole.lines <= MAX_UNDIVIDED_LINES {
            units.push(whole);
        } else {
            units.extend(group.iter().map(|row| Unit::new(panel, *row..row + 1)));
        }
    }
    units
}

fn fill<'a>(units: &[Unit<'a>], max_lines: f64) -> Vec<Vec<Block<'a>>> {
    let mut floats = Vec::new();
    let mut float: Vec<Block<'a>> = Vec::new();
    let mut used = 0.0;
    for unit in units {
        if unit.rows.start > 0
            && used + unit.lines <= max_lines
            && let Some(block) = float.last_mut()
        {
            block.rows.end = unit.rows.end;
            used += unit.lines;
            continue;
        }
        if !float.is_empty() && used + unit.lines_if_first > max_lines {
            floats.push(std::mem::take(&mut float));
            used = 0.0;
        }
        used += unit.lines_if_first;
        float.push(Block {
            panel: unit.panel,
            rows: unit.rows.clone(),
        });
    }
    floats.push(float);
    floats
}
