//! The legend, which is above the panels so that it covers no data.

use super::canvas::{Canvas, WIDTH, line};
use super::panel::X_AXIS_HEIGHT;
use super::style::{Area, Dot, Marker, Paint, Role, SeriesStyle};
use super::text::{FontStyle, float, width, wrap, wrap_whole};

/// The maximum number of series in a plot. Readers could not distinguish more.
pub(crate) const MAX_SERIES: usize = 10;

/// The height of a row of entries.
const ROW_HEIGHT: f64 = 23.0;
/// The width of the line before the label of a series.
const LINE_WIDTH: f64 = 40.0;
/// The distance of the entries from the edges of the plot.
const MARGIN: f64 = 2.0;
/// The distance between a symbol and its label.
const LABEL_GAP: f64 = 5.0;
/// The distance between two entries of a row.
const ENTRY_GAP: f64 = 16.0;

/// The symbol to the left of a label.
#[derive(Clone, Copy, Debug)]
pub(super) enum Symbol {
    Line(Paint, Option<Marker>),
    Marker(Dot),
    Area(Area),
    /// The error bar of a confidence interval.
    Whisker,
    None,
}

impl Symbol {
    /// The line and the marker of a series.
    pub(super) fn series(style: SeriesStyle) -> Symbol {
        Symbol::Line(style.line, Some(style.shape))
    }

    /// The marker of latencies that are beyond the timeout.
    pub(super) fn beyond_timeout() -> Symbol {
        Symbol::hollow(Marker::Up)
    }

    /// A hollow marker that belongs to no series.
    pub(super) fn hollow(shape: Marker) -> Symbol {
        Symbol::Marker(shape.hollow(Role::Axis.into()))
    }

    /// Returns the width of the symbol and of the gap after it.
    fn width(self) -> f64 {
        match self {
            Symbol::Line(..) => LINE_WIDTH + LABEL_GAP,
            Symbol::Marker(_) | Symbol::Area(_) => LINE_WIDTH / 2.0 + LABEL_GAP,
            Symbol::Whisker => LINE_WIDTH / 4.0 + LABEL_GAP,
            Symbol::None => 0.0,
        }
    }
}

/// A legend entry with its position.
struct PlacedEntry {
    /// The row of the label's first line, from 0.
    row: f64,
    left: f64,
    symbol: Symbol,
    lines: Vec<String>,
}

/// The entries, arranged in rows.
pub(super) struct Legend {
    entries: Vec<PlacedEntry>,
    pub(super) height: f64,
}

/// Returns a legend entry for each series that is drawn. If some are not drawn, a last entry gives
/// their number.
pub(super) fn series_entries<'a>(
    labels: impl Iterator<Item = &'a str>,
    styles: &[SeriesStyle],
) -> Vec<(Symbol, String)> {
    let labels: Vec<&str> = labels.collect();
    let shown = labels.iter().zip(styles);
    let mut entries: Vec<(Symbol, String)> = shown
        .map(|(label, style)| (Symbol::series(*style), (*label).to_owned()))
        .collect();
    let omitted = labels.len() - entries.len();
    if omitted > 0 {
        entries.push((Symbol::None, format!("… and {omitted} more")));
    }
    entries
}

impl Legend {
    pub(super) fn new(entries: Vec<(Symbol, String)>) -> Legend {
        Legend::within(WIDTH, entries)
    }

    pub(super) fn within(plot_width: f64, entries: Vec<(Symbol, String)>) -> Legend {
        let mut x = MARGIN;
        let mut row = 0.0;
        let mut placed = Vec::new();
        for (symbol, label) in entries {
            let max_label_width = plot_width - LINE_WIDTH - LABEL_GAP - 2.0 * MARGIN;
            let lines = match symbol {
                Symbol::None => wrap_whole(&label, max_label_width),
                _ => wrap(&label, max_label_width, FontStyle::Normal),
            };
            let entry_width = match lines.as_slice() {
                [] => symbol.width(),
                [only] => symbol.width() + width(only),
                _ => plot_width,
            };
            if x > MARGIN && x + entry_width > plot_width - MARGIN {
                x = MARGIN;
                row += 1.0;
            }
            let extra_rows = float(lines.len().saturating_sub(1));
            placed.push(PlacedEntry {
                row,
                left: x,
                symbol,
                lines,
            });
            x = x + entry_width + ENTRY_GAP;
            row += extra_rows;
        }
        let height = if placed.is_empty() {
            0.0
        } else {
            (row + 1.0) * ROW_HEIGHT
        };
        Legend {
            entries: placed,
            height,
        }
    }

    /// Returns a canvas with this legend at its top, and with room for a named axis below `bottom`.
    pub(super) fn canvas(&self, bottom: f64) -> Canvas {
        let canvas = Canvas::new(bottom + X_AXIS_HEIGHT);
        self.draw(&canvas, 2.0);
        canvas
    }

    pub(super) fn draw(&self, canvas: &Canvas, top: f64) {
        for entry in &self.entries {
            let y = top + (entry.row + 0.5) * ROW_HEIGHT;
            let left = entry.left;
            let label_x = left + entry.symbol.width();
            let right = label_x - LABEL_GAP;
            let middle_x = f64::midpoint(left, right);
            let middle = (middle_x, y);
            match entry.symbol {
                Symbol::Line(paint, shape) => {
                    canvas.path(&[(left, y), (right, y)], line(paint, 2.2));
                    if let Some(shape) = shape {
                        canvas.marker(middle, shape.filled(paint), 4.6);
                    }
                }
                Symbol::Marker(dot) => canvas.marker(middle, dot, 5.0),
                Symbol::Area(area) => {
                    let top_left = (left, y - 6.5);
                    let bottom_right = (right - 2.0, y + 6.5);
                    // A translucent fill needs the plot's background behind it.
                    canvas.rect(top_left, bottom_right, Role::Paper.into());
                    canvas.area(top_left, bottom_right, area, 1.3);
                }
                Symbol::Whisker => {
                    let style = line(Role::Axis.into(), 1.6);
                    let top = y - 7.0;
                    let bottom = y + 7.0;
                    canvas.path(&[(middle_x, top), (middle_x, bottom)], style);
                    for end in [top, bottom] {
                        canvas.path(&[(left, end), (right, end)], style);
                    }
                }
                Symbol::None => {}
            }
            canvas.lines((label_x, y), &entry.lines, FontStyle::Normal);
        }
    }
}
