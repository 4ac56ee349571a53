//! The lanes of replicas in the plot of a stress run: role, term, faults and lag over time.

use super::Colour;
use super::canvas::line;
use super::drawing::Anchor;
use super::legend::Symbol;
use super::panel::Panel;
use super::style::{Area, Paint, Role};
use super::text::{decimal, finite, fit, three_digits, width};

/// The height of a lane, in pixels.
pub(super) const HEIGHT: f64 = 2.0 * STRIP_HEIGHT + MAX_BAR_HEIGHT + 10.0;

/// The height of the strips for role and for faults, and that of the highest lag below them.
const STRIP_HEIGHT: f64 = 17.0;
const MAX_BAR_HEIGHT: f64 = 36.0;

/// The room on the right of the lanes for the scale of the lag, in pixels.
pub(super) const SCALE_WIDTH: f64 = 68.0;

/// A replica.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replica {
    pub(crate) label: String,
    /// The seconds in which the replica responded, in order.
    pub(crate) seconds: Vec<Second>,
    /// The beginning and the end of each fault of this replica in seconds, and the letter of its
    /// kind.
    pub(crate) faults: Vec<(f64, f64, char)>,
}

/// The state of a replica at the end of a second.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Second {
    pub(crate) begins_s: f64,
    pub(crate) leads: bool,
    pub(crate) term: u64,
    /// The entries that another replica had applied, and this one had not.
    pub(crate) unapplied: f64,
    /// The part of `unapplied` that was also missing from this replica's log.
    pub(crate) lag: f64,
}

fn leader_paint() -> Paint {
    Paint::from(Role::Data(Colour::Hue(1))).faint(0.5)
}

fn non_leader_paint() -> Paint {
    Paint::from(Role::Data(Colour::Hue(0))).faint(0.18)
}

fn lag_paint() -> Paint {
    Role::Data(Colour::Shade(1)).into()
}

fn unapplied_paint() -> Paint {
    lag_paint().faint(0.3)
}

pub(super) fn fault_area() -> Area {
    Paint::from(Role::Ink).area(0.3)
}

/// Returns the highest lag, and the most entries that a replica had not applied.
pub(super) fn max_backlog(replicas: &[Replica]) -> [f64; 2] {
    let seconds = replicas.iter().flat_map(|replica| &replica.seconds);
    let lags = seconds.clone().filter_map(|second| finite(second.lag));
    let unapplied = seconds.filter_map(|second| finite(second.unapplied));
    [lags.fold(0.0, f64::max), unapplied.fold(0.0, f64::max)]
}

/// Returns the entries of the legend.
pub(super) fn legend(replicas: &[Replica]) -> Vec<(Symbol, String)> {
    let area = |fill, label: String| {
        let outline = fill;
        (Symbol::Area(Area { fill, outline }), label)
    };
    let [lag, unapplied] = max_backlog(replicas).map(three_digits);
    match replicas {
        [] => Vec::new(),
        _ => vec![
            area(leader_paint(), "leader".to_owned()),
            area(non_leader_paint(), "not leader".to_owned()),
            area(lag_paint(), format!("lag, up to {lag} entries")),
            area(unapplied_paint(), format!("unapplied, up to {unapplied}")),
        ],
    }
}

/// Returns the entry counts that get a grid line: the highest power of ten up to `max_entries`,
/// and one about halfway up the logarithmic scale.
fn ticks(max_entries: f64) -> Vec<f64> {
    match max_entries.log10().floor() {
        ..0.0 => Vec::new(),
        exponent @ ..2.0 => vec![10_f64.powf(exponent)],
        exponent => vec![10_f64.powf(exponent), 10_f64.powf((exponent / 2.0).floor())],
    }
}

/// Draws the lane of a replica from `top` on. `max_entries` entries get the highest bar. The scale
/// is logarithmic, because the replay after a restart would dwarf the lag of a partition.
pub(super) fn draw(panel: &Panel<'_>, top: f64, replica: &Replica, max_entries: f64) {
    let x = |at_s: f64| time_to_x(panel, at_s);
    let canvas = panel.canvas;
    let bottom = top + 2.0 * STRIP_HEIGHT + 3.0 + MAX_BAR_HEIGHT;
    let grid = line(Role::Grid.into(), 1.0);
    let base = [(panel.frame.left, bottom), (panel.frame.right, bottom)];
    canvas.path(&base, grid);
    let height = |entries: f64| {
        finite(entries.ln_1p() / max_entries.ln_1p()).unwrap_or(0.0) * MAX_BAR_HEIGHT
    };
    for entries in ticks(max_entries) {
        let right = panel.frame.right;
        let y = bottom - height(entries);
        canvas.path(&[(panel.frame.left, y), (right + 4.0, y)], grid);
        let label = fit(&decimal(entries, 0), SCALE_WIDTH - 8.0);
        canvas.text((right + 6.0, y), &label, Anchor::Start);
    }
    for second in &replica.seconds {
        for (entries, paint) in [
            (second.unapplied, unapplied_paint()),
            (second.lag, lag_paint()),
        ] {
            let bar_height = height(entries);
            if bar_height >= 0.5 {
                let left = x(second.begins_s);
                let right = x(second.begins_s + 1.0);
                canvas.rect(
                    (left, bottom - bar_height),
                    (right.max(left + 1.0), bottom),
                    paint,
                );
            }
        }
    }
    draw_roles(panel, top, replica);
    draw_faults(panel, top, replica);
}

fn time_to_x(panel: &Panel<'_>, at_s: f64) -> f64 {
    panel.pixel_x(finite(at_s).unwrap_or(0.0))
}

/// Draws a box for each span of consecutive seconds with the same role and term.
fn draw_roles(panel: &Panel<'_>, top: f64, replica: &Replica) {
    let canvas = panel.canvas;
    let is_same_span = |one: &Second, next: &Second| {
        (one.leads, one.term) == (next.leads, next.term) && next.begins_s - one.begins_s < 1.5
    };
    for span in replica.seconds.chunk_by(is_same_span) {
        let first = span[0];
        let last = span[span.len() - 1];
        let left = time_to_x(panel, first.begins_s);
        let right = time_to_x(panel, last.begins_s + 1.0);
        let top_left = (left, top);
        let bottom_right = ((right - 1.0).max(left + 1.0), top + STRIP_HEIGHT);
        let paint = if first.leads {
            leader_paint()
        } else {
            non_leader_paint()
        };
        canvas.rect(top_left, bottom_right, paint);
        let term = first.term.to_string();
        let role = if first.leads { "leads" } else { "is in" };
        canvas.tooltip_within(
            top_left,
            bottom_right,
            format!("{} {role} term {term}", replica.label),
        );
        if width(&term) + 3.0 <= right - left {
            canvas.text_on_area(
                (f64::midpoint(left, right), top + STRIP_HEIGHT / 2.0),
                &term,
            );
        }
    }
}

/// Draws a band for each fault below the roles, with its letter if there is room.
fn draw_faults(panel: &Panel<'_>, top: f64, replica: &Replica) {
    let canvas = panel.canvas;
    let mut last_letter_end = panel.frame.left;
    for (from, to, letter) in &replica.faults {
        let left = time_to_x(panel, *from);
        let right = time_to_x(panel, *to).max(left + 2.0);
        let top_left = (left, top + STRIP_HEIGHT + 1.5);
        let bottom_right = (right, top + 2.0 * STRIP_HEIGHT + 1.5);
        canvas.area(top_left, bottom_right, fault_area(), 1.0);
        let tooltip = format!(
            "{letter}: {} to {} s",
            three_digits(*from),
            three_digits(*to)
        );
        canvas.tooltip_within(top_left, bottom_right, tooltip);
        // The letter is in the band if it fits, and else before it.
        let letter = letter.to_string();
        let letter_width = width(&letter) + 2.0;
        let letter_left = if letter_width <= right - left {
            (left + right - letter_width) / 2.0
        } else {
            left - letter_width
        };
        if letter_left >= last_letter_end {
            canvas.text_on_area(
                (
                    letter_left + letter_width / 2.0,
                    top + 1.5 * STRIP_HEIGHT + 1.5,
                ),
                &letter,
            );
            last_letter_end = letter_left + letter_width;
        }
    }
}
