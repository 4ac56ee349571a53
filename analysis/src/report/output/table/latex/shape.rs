//! Chooses the shape of a table by counting characters.
//!
//! A plain table that fits keeps its form. Any other gets the shape with the fewest panels, and of
//! these the one with the fewest lines. The shapes differ in:
//!
//! - whether confidence intervals stand beside or below their values,
//! - how many labels become lines above their rows,
//! - whether the metrics become rows.
//!
//! In each shape, text wraps as far as necessary. If that is not enough, the columns are split into
//! panels, which repeat the labels.

use std::cmp::{Ordering, Reverse};
use std::rc::Rc;

use super::floats::MAX_LINES;
use super::grid::{Grid, GridColumn, IntervalPosition, interval_count};
use super::panel::{Panel, SizedColumn, min_width};
use super::row_headings::RowHeadings;
use crate::lists::distinct;
use crate::report::document::{ColumnKind, Table};

/// A table with more rows is not transposed.
const MAX_TRANSPOSED_ROWS: usize = 5;

/// Lines above rows are harder to scan than columns, so each line of such a shape counts this much.
const ROW_HEADING_COST: f64 = 1.3;

pub(super) struct Shape<'a> {
    pub(super) grid: &'a Grid,
    pub(super) panels: Vec<Panel<'a>>,
}

/// A grid with the widths of its columns, which all its shapes start from.
struct SizedGrid<'a> {
    grid: &'a Grid,
    labels: Vec<SizedColumn<'a>>,
    values: Vec<SizedColumn<'a>>,
}

impl<'a> SizedGrid<'a> {
    fn new(grid: &'a Grid) -> Self {
        SizedGrid {
            grid,
            labels: grid.labels.iter().map(SizedColumn::new).collect(),
            values: grid.values.iter().map(SizedColumn::new).collect(),
        }
    }

    /// Returns the sets of labels that may become lines above their rows. The first label goes first. Then follow
    /// either the widest ones, or those that change least often, which keep related rows together.
    fn movable_labels(&self) -> Vec<Vec<usize>> {
        let mut by_width: Vec<usize> = (0..self.labels.len()).collect();
        by_width.sort_by_key(|at| (*at > 0, Reverse(self.labels[*at].width)));
        let mut by_changes = by_width.clone();
        let runs = |at: usize| self.grid.labels[at].cells.chunk_by(PartialEq::eq).count();
        by_changes.sort_by_cached_key(|at| (*at > 0, runs(*at)));
        let sets = (0..=self.labels.len()).flat_map(|count| {
            [&by_width, &by_changes].map(|order| {
                let mut set = order[..count].to_vec();
                set.sort_unstable();
                set
            })
        });
        distinct(sets)
    }
}

/// The arrangements that a table may have.
pub(super) struct Grids {
    /// The first one is the plain table.
    upright: Vec<Grid>,
    transposed: Option<Grid>,
}

impl Grids {
    pub(super) fn new(table: &Table) -> Grids {
        use IntervalPosition::{Below, Beside};
        let positions: &[IntervalPosition] = match interval_count(table) {
            0 => &[Beside],
            1 => &[Beside, Below],
            _ => &[Below, Beside],
        };
        Grids {
            upright: Grid::upright(table, positions),
            transposed: match table.rows.len() {
                _ if table.has_metric_rows => None,
                1 => Some(Grid::transposed(table, Beside)),
                2..=MAX_TRANSPOSED_ROWS => Some(Grid::transposed(table, Below)),
                _ => None,
            },
        }
    }
}

impl<'a> Shape<'a> {
    pub(super) fn choose(grids: &'a Grids, line_width: usize) -> Shape<'a> {
        let plain = SizedGrid::new(&grids.upright[0]);
        let mut best = Shape::new(&plain, &[], line_width);
        if matches!(&best.panels[..], [only] if only.fits_unwrapped() && only.lines() <= MAX_LINES)
        {
            return best;
        }
        // One long row reads best as a list.
        if let Some(list) = &grids.transposed
            && best.grid.row_count == 1
        {
            let list = Shape::new(&SizedGrid::new(list), &[], line_width);
            if list.panels.iter().all(|panel| panel.excess() == 0) {
                return list;
            }
        }
        let others = grids.upright[1..].iter().chain(&grids.transposed);
        for grid in [plain].into_iter().chain(others.map(SizedGrid::new)) {
            for moved_labels in grid.movable_labels() {
                let shape = Shape::new(&grid, &moved_labels, line_width);
                if shape.is_better_than(&best) {
                    best = shape;
                }
            }
        }
        best
    }

    /// The labels at `moved_labels` become lines above their rows.
    fn new(sized: &SizedGrid<'a>, moved_labels: &[usize], line_width: usize) -> Shape<'a> {
        let SizedGrid {
            grid,
            labels,
            values,
        } = sized;
        let (moved, kept): (Vec<usize>, Vec<usize>) =
            (0..labels.len()).partition(|at| moved_labels.contains(at));
        let moved: Vec<&GridColumn> = moved.iter().map(|at| &grid.labels[*at]).collect();
        let mut kept: Vec<SizedColumn<'a>> = kept.iter().map(|at| labels[*at]).collect();
        let headings = Rc::new(RowHeadings::new(moved, grid.row_count));
        let mut parts = split_evenly(&kept, values, line_width);
        // Where the labels cannot match the rows of two panels, the first value is repeated too.
        if parts.len() > 1
            && grid.has_rows_with_equal_labels()
            && values[1].column.kind != ColumnKind::Interval
        {
            kept.push(values[0]);
            parts = split_evenly(&kept, &values[1..], line_width);
        }
        let panel = |values| {
            let headings = Rc::clone(&headings);
            Panel::new(&kept, values, headings, grid.row_count, line_width)
        };
        Shape {
            grid,
            panels: parts.into_iter().map(panel).collect(),
        }
    }

    fn is_better_than(&self, other: &Shape<'a>) -> bool {
        let excess = |shape: &Shape<'_>| shape.panels.iter().map(Panel::excess).max().unwrap_or(0);
        match (excess(self), self.panels.len()).cmp(&(excess(other), other.panels.len())) {
            Ordering::Equal => {
                let limit = other.weighted(Panel::lines);
                self.weighted(Panel::min_lines) < limit && self.weighted(Panel::lines) < limit
            }
            order => order.is_lt(),
        }
    }

    fn weighted(&self, lines: fn(&Panel<'a>) -> f64) -> f64 {
        let weighted_lines = |panel: &Panel<'a>| {
            let has_headings = !panel.headings.is_empty();
            lines(panel) * if has_headings { ROW_HEADING_COST } else { 1.0 }
        };
        self.panels.iter().map(weighted_lines).sum()
    }
}

/// Divides the values among as few panels as possible, which are about equally wide.
fn split_evenly<'v, 'a>(
    labels: &[SizedColumn<'a>],
    values: &'v [SizedColumn<'a>],
    line_width: usize,
) -> Vec<&'v [SizedColumn<'a>]> {
    if min_width(&[labels, values].concat()) <= line_width {
        return vec![values];
    }
    let units = units(labels, values, line_width);
    let split = |max_width: usize| split(labels, values, &units, max_width);
    let fewest = split(line_width).len();
    let widths: Vec<usize> = (0..line_width).collect();
    split(widths.partition_point(|width| split(*width).len() > fewest))
}

/// Returns the columns that stay together: an interval with the column before it, and a group if it fits
/// a panel.
fn units<'v, 'a>(
    labels: &[SizedColumn<'a>],
    values: &'v [SizedColumn<'a>],
    line_width: usize,
) -> Vec<&'v [SizedColumn<'a>]> {
    let is_interval = |next: &SizedColumn<'_>| next.column.kind == ColumnKind::Interval;
    let mut units = Vec::new();
    for group in values.chunk_by(|one, next| one.shares_span(next) || is_interval(next)) {
        if min_width(&[labels, group].concat()) <= line_width {
            units.push(group);
        } else {
            units.extend(group.chunk_by(|_, next| is_interval(next)));
        }
    }
    units
}

/// Fills one panel after the other. The `units` are consecutive parts of the `values`.
fn split<'v, 'a>(
    labels: &[SizedColumn<'a>],
    mut values: &'v [SizedColumn<'a>],
    units: &[&[SizedColumn<'a>]],
    max_width: usize,
) -> Vec<&'v [SizedColumn<'a>]> {
    let mut parts = Vec::new();
    let mut columns = labels.to_vec();
    for unit in units {
        let count = columns.len() - labels.len();
        columns.extend_from_slice(unit);
        if count > 0 && min_width(&columns) > max_width {
            parts.push(&values[..count]);
            values = &values[count..];
            columns.truncate(labels.len());
            columns.extend_from_slice(unit);
        }
    }
    parts.push(values);
    parts
}
