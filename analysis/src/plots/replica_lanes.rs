//! The lanes of replicas in the plot of a stress run: role, term, faults and lag over time.

use super::Colour;
use super::canvas::line;
use super::drawing::Anchor;
use super::legend::Symbol;
use super::panel::Panel;
use super::style::{Paint, Role};
use super::text::{decimal, fit, sane, three_digits, width};

/// The height of a lane, in pixels.
pub(super) const HEIGHT: f64 = 2.0 * STRIP + BARS + 10.0;

/// The height of the strips for role and for faults, and that of the highest lag below them.
const STRIP: f64 = 17.0;
const BARS: f64 = 36.0;

/// The room on the right of the lanes for the scale of the lag, in pixels.
pub(super) const SCALE_WIDTH: f64 = 68.0;

/// A replica.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replica {
    pub(crate) label: String,
    /// The seconds in which it answered, in order.
    pub(crate) seconds: Vec<Second>,
    /// The beginning and the end of each fault of this replica in seconds, and the letter of its kind.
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

fn role_paint(leads: bool) -> Paint {
    Paint::from(Role::Data(Colour::Hue(usize::from(leads)))).faint(if leads { 0.5 } else { 0.18 })
}

fn lag_paint() -> Paint {
    Role::Data(Colour::Shade(1)).into()
}

fn unapplied_paint() -> Paint {
    lag_paint().faint(0.3)
}

/// Returns the highest lag, and the most entries that a replica had not applied.
pub(super) fn most(replicas: &[Replica]) -> [f64; 2] {
    let seconds = replicas.iter().flat_map(|replica| &replica.seconds);
    let most = |of: fn(&Second) -> f64| {
        let values = seconds.clone().filter_map(|it| sane(of(it)));
        values.fold(0.0, f64::max)
    };
    [most(|it| it.lag), most(|it| it.unapplied)]
}

/// Returns the entries of the legend.
pub(super) fn legend(replicas: &[Replica]) -> Vec<(Symbol, String)> {
    let area = |fill, label: String| {
        let outline = fill;
        (Symbol::Area { fill, outline }, label)
    };
    let [lag, unapplied] = most(replicas).map(three_digits);
    match replicas {
        [] => Vec::new(),
        _ => vec![
            area(role_paint(true), "leader".to_owned()),
            area(role_paint(false), "not leader".to_owned()),
            area(lag_paint(), format!("lag, up to {lag} entries")),
            area(unapplied_paint(), format!("unapplied, up to {unapplied}")),
        ],
    }
}

/// Returns the numbers of entries that get a line: the highest power of ten up to `most`, and one about half as high.
fn ticks(most: f64) -> Vec<f64> {
    match most.log10().floor() {
        ..0.0 => Vec::new(),
        digits @ ..2.0 => vec![10_f64.powf(digits)],
        digits => vec![10_f64.powf(digits), 10_f64.powf((digits / 2.0).floor())],
    }
}

/// Draws the lane of a replica from `top` on. `most` entries get the highest bar. The scale is
/// logarithmic, because the replay after a restart would dwarf the lag of a partition.
pub(super) fn draw(panel: &Panel<'_>, top: f64, replica: &Replica, most: f64) {
    let x = |at_s: f64| panel.at(sane(at_s).unwrap_or(0.0), 0.0).0;
    let (canvas, floor) = (panel.canvas, top + 2.0 * STRIP + 3.0 + BARS);
    let grid = line(Role::Grid.into(), 1.0);
    let base = [(panel.frame.left, floor), (panel.frame.right, floor)];
    canvas.path(&base, grid);
    let height = |entries: f64| sane(entries.ln_1p() / most.ln_1p()).unwrap_or(0.0) * BARS;
    for entries in ticks(most) {
        let (right, y) = (panel.frame.right, floor - height(entries));
        canvas.path(&[(panel.frame.left, y), (right + 4.0, y)], grid);
        let label = fit(&decimal(entries, 0), SCALE_WIDTH - 8.0);
        canvas.text((right + 6.0, y), &label, Anchor::Right);
    }
    let bars = replica.seconds.iter().flat_map(|it| {
        [
            (it, it.unapplied, unapplied_paint()),
            (it, it.lag, lag_paint()),
        ]
    });
    for (second, entries, paint) in bars {
        let high = height(entries);
        if high >= 0.5 {
            let (left, right) = (x(second.begins_s), x(second.begins_s + 1.0));
            canvas.rect((left, floor - high), (right.max(left + 1.0), floor), paint);
        }
    }
    let goes_on = |one: &Second, next: &Second| {
        (one.leads, one.term) == (next.leads, next.term) && next.begins_s - one.begins_s < 1.5
    };
    for span in replica.seconds.chunk_by(goes_on) {
        let (first, last) = (span[0], span[span.len() - 1]);
        let (left, right) = (x(first.begins_s), x(last.begins_s + 1.0));
        let corners = ((left, top), ((right - 1.0).max(left + 1.0), top + STRIP));
        canvas.rect(corners.0, corners.1, role_paint(first.leads));
        let term = first.term.to_string();
        let role = if first.leads { "leads" } else { "is in" };
        canvas.tip_within(
            corners.0,
            corners.1,
            format!("{} {role} term {term}", replica.label),
        );
        if width(&term) + 3.0 <= right - left {
            canvas.text_on_area((f64::midpoint(left, right), top + STRIP / 2.0), &term);
        }
    }
    let mut free = panel.frame.left;
    for (from, to, letter) in &replica.faults {
        let (left, right) = (x(*from), x(*to).max(x(*from) + 2.0));
        let band = Paint::from(Role::Ink);
        let corners = ((left, top + STRIP + 1.5), (right, top + 2.0 * STRIP + 1.5));
        canvas.rect(corners.0, corners.1, band.faint(0.3));
        canvas.rim(corners.0, corners.1, line(band, 1.0));
        let tip = format!(
            "{letter}: {} to {} s",
            three_digits(*from),
            three_digits(*to)
        );
        canvas.tip_within(corners.0, corners.1, tip);
        // The letter is in the band if it fits, and else before it.
        let letter = letter.to_string();
        let wide = width(&letter) + 2.0;
        let begins = if wide <= right - left {
            (left + right - wide) / 2.0
        } else {
            left - wide
        };
        if begins >= free {
            canvas.text_on_area((begins + wide / 2.0, top + 1.5 * STRIP + 1.5), &letter);
            free = begins + wide;
        }
    }
}
