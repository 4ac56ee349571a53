//! Arranges the panels of a sweep in rows and columns.

use std::collections::BTreeSet;

use super::{Quantity, Sweep};
use crate::plots::canvas::WIDTH;
use crate::plots::custom::{Custom, Header, axis_name};
use crate::plots::names::axis_width_for;
use crate::plots::panel::{Frame, SHARED_AXIS_HEIGHT, X_AXIS_HEIGHT, Y_NAME_HEIGHT};
use crate::plots::scale::Scale;
use crate::plots::text::{FontStyle, LINE_HEIGHT, float, width, wrap};

/// The height of the panels if they form one row, in pixels.
const HEIGHT: f64 = 270.0;

/// The height of the panels if they form several rows.
const SMALL_HEIGHT: f64 = 150.0;

/// The width that each of two columns reserves beside its horizontal axis.
const COLUMN_MARGINS: f64 = 90.0;

/// The position, the scales and the names of one panel.
pub(super) struct Cell {
    pub(super) title: Vec<String>,
    pub(super) title_at: (f64, f64),
    pub(super) frame: Frame,
    pub(super) x: Scale,
    pub(super) y: Scale,
    /// `None` if the panel shares the axis of the one below.
    pub(super) x_name: Option<String>,
    pub(super) y_name: String,
}

/// A cell for each quantity, and the height of the whole plot.
pub(super) struct Layout {
    pub(super) cells: Vec<Cell>,
    pub(super) height: f64,
}

impl Layout {
    pub(super) fn new(
        input: &Sweep,
        quantities: &[Quantity],
        custom: &Custom,
        header: &Header,
    ) -> Layout {
        let columns = columns(input, custom, header.width);
        let rows = quantities.len().div_ceil(columns);
        let column_width = header.width / float(columns);
        let y_scales: Vec<Scale> = quantities
            .iter()
            .map(|quantity| input.y_scale(&quantity.axis, custom))
            .collect();
        let mut cells = Vec::new();
        for (index, quantity) in quantities.iter().enumerate() {
            let column = index % columns;
            let edge = float(column) * column_width;
            // The panels of a column are aligned, so that equal values are above each other.
            let column_scales: Vec<&Scale> =
                y_scales.iter().skip(column).step_by(columns).collect();
            let sides = Frame::column(&column_scales, 0.0, 0.0, edge, edge + column_width);
            cells.push(Cell::new(
                input,
                quantity,
                custom,
                sides,
                y_scales[index].clone(),
            ));
        }

        let title_lines = cells.iter().map(|cell| cell.title.len()).max();
        let above = float(title_lines.unwrap_or(0)) * LINE_HEIGHT + Y_NAME_HEIGHT + 4.0;
        let wrapped_heights = cells.iter().map(|cell| cell.x.wrapped_height());
        let axis_height = X_AXIS_HEIGHT + wrapped_heights.fold(0.0, f64::max);
        let reserved = |between_rows: f64| {
            header.height() + float(rows) * above + float(rows - 1) * between_rows + axis_height
        };
        let shares_axis = columns == 1 && custom.is_short_of_height(reserved(axis_height), rows);
        let between_rows = if shares_axis {
            SHARED_AXIS_HEIGHT
        } else {
            axis_height
        };
        let default_height = if rows > 1 { SMALL_HEIGHT } else { HEIGHT };
        let panel_height = custom
            .panel_height(reserved(between_rows), rows)
            .unwrap_or(default_height);

        for (index, cell) in cells.iter_mut().enumerate() {
            let row = index / columns;
            let top = header.height() + float(row) * (above + panel_height + between_rows);
            cell.title_at = (cell.frame.edge + 2.0, top + 15.0);
            cell.frame.top = top + above;
            cell.frame.bottom = top + above + panel_height;
            if shares_axis && row + 1 < rows {
                cell.x.remove_labels();
                cell.x_name = None;
            }
        }
        Layout {
            cells,
            height: reserved(between_rows) + float(rows) * panel_height,
        }
    }
}

impl Cell {
    /// Returns a cell between these `sides`, without its vertical position.
    fn new(input: &Sweep, quantity: &Quantity, custom: &Custom, sides: Frame, y: Scale) -> Cell {
        let Frame {
            edge, left, right, ..
        } = sides;
        let x = input.x_scale(quantity, right - left, custom);
        let (x_name, _) = input.x_axis(quantity);
        Cell {
            title: wrap(&quantity.title, right + 2.0 - edge, FontStyle::Bold),
            title_at: (edge, 0.0),
            frame: sides,
            x_name: Some(axis_name(x_name, &x, right - left)),
            y_name: axis_name(&quantity.axis, &y, right + 22.0 - edge),
            x,
            y,
        }
    }
}

/// Returns the number of panels side by side: one for each horizontal axis. With a single axis, it
/// is two if its labels fit. A narrow plot has two columns only if that cuts no name of an axis.
fn columns(input: &Sweep, custom: &Custom, plot_width: f64) -> usize {
    let quantities = input.quantities.iter();
    let panel_axes: BTreeSet<_> = quantities
        .filter_map(|quantity| quantity.x_axis.as_ref())
        .collect();
    if !panel_axes.is_empty() {
        return panel_axes.len();
    }
    let column_width = plot_width.min(WIDTH) / 2.0;
    let labels_fit = axis_width_for(&input.x_labels) <= column_width - COLUMN_MARGINS;
    let has_room = plot_width >= WIDTH || names_fit(input, custom, column_width);
    if input.quantities.len() > 1 && labels_fit && has_room {
        2
    } else {
        1
    }
}

/// Whether a column of this width shows the names of all axes whole.
fn names_fit(input: &Sweep, custom: &Custom, column_width: f64) -> bool {
    input.quantities.iter().all(|quantity| {
        let axis_width = column_width - COLUMN_MARGINS;
        let x = input.x_scale(quantity, axis_width, custom);
        let y = input.y_scale(&quantity.axis, custom);
        let whole_width = |name, scale| width(&axis_name(name, scale, f64::INFINITY));
        whole_width(&input.axis, &x) <= axis_width
            && whole_width(&quantity.axis, &y) <= column_width - 4.0
    })
}
