//! Draws a horizontal bar chart, with a row for each name so that long names have room.

use super::canvas::{Canvas, WIDTH, line};
use super::drawing::Anchor;
use super::panel::{Frame, Panel, X_AXIS_HEIGHT};
use super::scale::{Scale, extent};
use super::style::{Marker, Paint, Role};
use super::sweep::{BAR_OPACITY, DrawnEstimate, LOG_AXIS_RATIO};
use super::text::{LINE_HEIGHT, fit, float, three_digits, width, with_interval};
use super::{Colour, Heading, Plot};

/// The maximum number of rows. The plot then fills half a page.
pub(crate) const MAX_BARS: usize = 24;

/// The maximum width of a name, in pixels.
const NAME_WIDTH: f64 = 290.0;

/// The maximum number of lines of a name.
const NAME_LINES: usize = 4;

/// The space between two rows.
const ROW_GAP: f64 = 8.0;

/// Half the thickness of a bar.
const HALF_BAR: f64 = 8.0;

/// Draws the plot. Values that differ widely get dots on a logarithmic axis, where the length of a
/// bar would mean nothing.
///
/// `quantity` names the horizontal axis, with the unit. `bars` has the names with their values,
/// from the top down.
pub(crate) fn draw(heading: &Heading, quantity: &str, bars: &[(String, DrawnEstimate)]) -> Plot {
    let bars: Vec<_> = bars
        .iter()
        .filter_map(|(name, estimate)| Some((name, estimate.finite()?)))
        .collect();
    let values = || bars.iter().map(|(_, estimate)| estimate.value);
    let (min, max) = extent(values()).unwrap_or_default();
    let is_log = min > 0.0 && max > min * LOG_AXIS_RATIO;
    // A wide CI must not shrink the bars, so only bounds near the values extend the axis.
    let nearby_bounds = bars
        .iter()
        .filter_map(|(_, estimate)| estimate.interval)
        .flat_map(<[f64; 2]>::from)
        .filter(|bound| (min / 2.0..max * 2.0).contains(bound));
    let axis_values = values().chain(nearby_bounds);
    let x = if is_log {
        Scale::log(axis_values)
    } else {
        Scale::linear(axis_values, 4)
    };
    let names: Vec<_> = bars.iter().map(|(name, _)| name_lines(name)).collect();
    let row_height = |name: &Vec<String>| float(name.len()) * LINE_HEIGHT + ROW_GAP;
    let widest_name = names
        .iter()
        .flatten()
        .map(|text| width(text))
        .fold(0.0, f64::max);
    let widths = values().map(|value| width(&three_digits(value)));
    let frame = Frame {
        edge: 0.0,
        left: widest_name + 12.0,
        right: WIDTH - widths.fold(20.0, f64::max) - 14.0,
        top: ROW_GAP,
        bottom: ROW_GAP + names.iter().map(row_height).sum::<f64>().max(LINE_HEIGHT),
    };
    let canvas = Canvas::new(frame.bottom + X_AXIS_HEIGHT);
    let axis = format!("{quantity}{}", x.suffix());
    let panel = Panel::new(&canvas, frame, x, Scale::named(&[]));
    panel.x_axis(Some(&axis));
    let mut top = frame.top;
    let mut described = Vec::new();
    for ((name, estimate), lines) in bars.iter().zip(&names) {
        let y = top + row_height(lines) / 2.0;
        for (index, text) in lines.iter().enumerate() {
            let y = top + ROW_GAP / 2.0 + (float(index) + 0.5) * LINE_HEIGHT;
            canvas.text((frame.left - 8.0, y), text, Anchor::End);
        }
        draw_row(&panel, y, *estimate, is_log);
        let text = format!(
            "{name}: {}",
            with_interval(estimate.value, estimate.interval)
        );
        canvas.tooltip_within((0.0, y - HALF_BAR), (WIDTH, y + HALF_BAR), text.clone());
        described.push(text);
        top += row_height(lines);
    }
    if bars.is_empty() {
        panel.draw_no_data();
    }
    let mut caption = Vec::new();
    if bars.iter().any(|(_, estimate)| estimate.interval.is_some()) {
        caption.push("Error bars are 95 % CIs.".to_owned());
    }
    let alt = format!("{}: {quantity}. {}.", heading.title, described.join("; "));
    heading.plot(canvas, alt, &caption)
}

fn draw_row(panel: &Panel, y: f64, estimate: DrawnEstimate, is_log: bool) {
    let canvas = panel.canvas;
    let frame = panel.frame;
    let paint = Paint::from(Role::Data(Colour::Hue(0)));
    let x = |value: f64| panel.pixel_x(value);
    if is_log {
        canvas.path(
            &[(frame.left, y), (frame.right, y)],
            line(Role::Grid.into(), 1.0),
        );
        canvas.marker((x(estimate.value), y), Marker::Circle.filled(paint), 4.6);
    } else {
        let bottom_right = (x(estimate.value), y + HALF_BAR);
        canvas.area(
            (frame.left, y - HALF_BAR),
            bottom_right,
            paint.area(BAR_OPACITY),
            1.3,
        );
    }
    if let Some((low, high)) = estimate.interval {
        let style = line(Role::Ink.into(), 1.3);
        canvas.path(&[(x(low), y), (x(high), y)], style);
        for end in [low, high].into_iter().filter(|end| panel.x.contains(*end)) {
            canvas.path(&[(x(end), y - 4.0), (x(end), y + 4.0)], style);
        }
    }
    canvas.text((WIDTH - 2.0, y), &three_digits(estimate.value), Anchor::End);
}

/// Breaks a name after spaces and slashes, or anywhere if it has none. A very long name loses its
/// middle, because names often differ only at their ends.
fn name_lines(name: &str) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in name.split_inclusive([' ', '/']) {
        let pieces = if width(word) > NAME_WIDTH {
            word.split_inclusive(|_| true).collect()
        } else {
            vec![word]
        };
        for piece in pieces {
            match lines.last_mut() {
                Some(last) if width(last) + width(piece) <= NAME_WIDTH => *last += piece,
                _ => lines.push(piece.to_owned()),
            }
        }
    }
    if lines.len() > NAME_LINES {
        lines.drain(NAME_LINES / 2..lines.len() - NAME_LINES / 2);
        lines[NAME_LINES / 2 - 1].push('…');
    }
    lines
        .iter()
        .map(|text| fit(text.trim_end(), NAME_WIDTH + 1.0))
        .collect()
}
