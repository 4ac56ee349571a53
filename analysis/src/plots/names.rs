//! Lays out the names below a horizontal axis. Names that do not fit side by side are wrapped.

use super::canvas::WIDTH;
use super::text::{fit, fit_distinct, float, width};

/// The maximum width of a name on an axis, in pixels.
pub(super) const MAX_NAME_WIDTH: f64 = 200.0;

/// The maximum number of lines of a name.
const MAX_NAME_LINES: usize = 4;

/// The minimum space between two names.
const NAME_GAP: f64 = 6.0;

/// The width that a plot reserves beside its horizontal axis, for the labels of the vertical one.
const MARGINS: f64 = 120.0;

/// The lines of one name.
pub(super) type NameLines = Vec<String>;

/// Returns the width of an axis that has room for each of these names on one line.
pub(super) fn axis_width_for(names: &[String]) -> f64 {
    let widths: Vec<f64> = names.iter().map(|name| width(name)).collect();
    axis_width(&widths)
}

/// Returns the width of a plot that has room for each of these names on one line.
fn width_for(names: &[String]) -> f64 {
    (axis_width_for(names) + MARGINS).ceil()
}

/// Returns the smallest width of a plot that has room for these names if they are wrapped.
pub(crate) fn wrapped_width_for(names: &[String]) -> f64 {
    let widths = layouts(names).map(|layout| axis_width_of(&layout));
    (widths.fold(f64::INFINITY, f64::min) + MARGINS).ceil()
}

/// Whether a plot of the default width can show each of these names whole, on one line.
pub(crate) fn has_room_for(names: &[String]) -> bool {
    names.iter().all(|name| width(name) <= MAX_NAME_WIDTH) && width_for(names) <= WIDTH
}

/// Wraps the names no more than an axis of this width requires. If no layout fits, returns the
/// widest, of which the axis shows only some names.
pub(super) fn wrapped(names: &[String], axis_width: f64) -> Vec<NameLines> {
    let fitting = layouts(names).find(|layout| axis_width_of(layout) <= axis_width);
    fitting
        .or_else(|| layouts(names).next())
        .expect("shortened names fit the widest layout")
}

/// Shortens each name to one line. Returns `None` if an axis of this width has no room for them.
pub(super) fn cut(names: &[String], axis_width: f64) -> Option<Vec<NameLines>> {
    let shortened = fit_distinct(names, MAX_NAME_WIDTH).into_iter();
    let layout: Vec<NameLines> = shortened.map(|name| vec![name]).collect();
    (axis_width_of(&layout) <= axis_width).then_some(layout)
}

/// Returns the width of an axis on which evenly spaced names of these widths do not touch.
fn axis_width(widths: &[f64]) -> f64 {
    let steps = widths
        .array_windows()
        .map(|&[left, right]| f64::midpoint(left, right).min(MAX_NAME_WIDTH) + NAME_GAP);
    steps.fold(0.0, f64::max) * float(widths.len())
}

fn axis_width_of(layout: &[NameLines]) -> f64 {
    let widest_line = |lines: &NameLines| lines.iter().map(|line| width(line)).fold(0.0, f64::max);
    axis_width(&layout.iter().map(widest_line).collect::<Vec<_>>())
}

/// Returns the ways to wrap the names, from the widest to the narrowest. A name that cannot be
/// wrapped is shortened.
fn layouts(names: &[String]) -> impl Iterator<Item = Vec<NameLines>> {
    const STEPS: usize = 20;
    let mut shown = fit_distinct(names, MAX_NAME_WIDTH);
    for (shortened, name) in shown.iter_mut().zip(names) {
        if break_name(name, MAX_NAME_WIDTH).is_some() {
            shortened.clone_from(name);
        }
    }
    (1..=STEPS).rev().map_while(move |step| {
        let line_width = MAX_NAME_WIDTH * float(step) / float(STEPS);
        let lines = |name: &String| break_name(name, line_width);
        shown.iter().map(lines).collect()
    })
}

/// Breaks a name after spaces, slashes, hyphens and underscores. A word that exceeds `line_width`
/// gets a line of its own. Returns `None` if the name needs too many lines, or a too wide one.
fn break_name(name: &str, line_width: f64) -> Option<NameLines> {
    let mut lines: NameLines = Vec::new();
    for word in name.split_inclusive([' ', '/', '-', '_']) {
        match lines.last_mut() {
            // The slash that begins a route stays with the first word.
            Some(line) if line == "/" && width(word) + width("/") <= MAX_NAME_WIDTH => {
                *line += word
            }
            Some(line) if width(format!("{line}{word}").trim_end()) <= line_width => *line += word,
            _ => lines.push(word.to_owned()),
        }
    }
    let lines = lines.iter().map(|line| line.trim_end());
    let fits =
        lines.len() <= MAX_NAME_LINES && lines.clone().all(|line| width(line) <= MAX_NAME_WIDTH);
    fits.then(|| lines.map(|line| fit(line, MAX_NAME_WIDTH)).collect())
}
