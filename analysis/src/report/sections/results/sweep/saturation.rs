//! The saturation point and the peak throughput of each curve in a sweep of rates.

use telegraft_formats::results::RunLine;
use telegraft_formats::settings::Setting;

use super::label;
use crate::groups::distortion::Distortion;
use crate::groups::faults::fault_free;
use crate::groups::findings::{Saturation, achieved_per_s};
use crate::groups::group::Group;
use crate::prose::{span, text_if};
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Doubt, Table, TableId, Text};
use crate::report::wording::cells;
use crate::report::wording::load::rate_like;

const CAPTION: &str = "\
Throughput saturates between the highest sustained rate and the first overloaded one. The limit \
may be the cluster or the clients' connections. *Peak*: the highest throughput at any rate.";

const UNSATURATED: &str =
    "Without an overloaded rate, the sustained rate and the peak are lower bounds.";

const COLUMNS: [Column; 4] = [
    Column::text("with", "with"),
    Column::number("sustained_per_s", "highest sustained rate", "ops/s"),
    Column::number("overloaded_per_s", "overloaded at", "ops/s"),
    Column::number("peak_per_s", "peak", "ops/s"),
];

pub(super) fn table(context: &Context<'_>) -> Table {
    let curves = fault_free(context.curves_of(Setting::Rate));
    let mut table = context.table(TableId::Saturation, CAPTION, &curves.concat(), &COLUMNS);
    // The table of results already has the note on invalid runs.
    table.notes.clear();
    let mut gaps = Vec::new();
    for curve in &curves {
        let saturation = Saturation::find(curve);
        let row = curve[0].config();
        let name = match label(context, curve, Some(Setting::Rate)) {
            name if name.is_empty() => curve[0].config().workload.clone(),
            name => name,
        };
        if let Some(rates) = unmeasured_rates(row, &saturation) {
            gaps.push(Text::warning(format!(
                "No valid run at {rates} ops/s ({name}), so the sustained rate may be higher."
            )));
        }
        let [sustained, overloaded, peak] = cells(curve, &saturation);
        table.row(vec![Cell::text(name), sustained, overloaded, peak]);
        if saturation.overloaded_per_s.is_none() {
            table.notes = vec![Text::plain(UNSATURATED)];
        }
    }
    table.notes.extend(gaps);
    table
}

/// Returns the highest sustained rate, the first overloaded one, and the peak throughput.
pub(crate) fn cells(curve: &[&Group<'_>], saturation: &Saturation) -> [Cell; 3] {
    let row = curve[0].config();
    let rate = |per_s: Option<f64>| {
        let cell = per_s.map_or(Cell::Unknown, |per_s| Cell::Number(rate_like(row, per_s)));
        cell.with_doubts(doubts(curve, |group| {
            group.config().target_rate_per_s == per_s
        }))
    };
    let is_peak = |group: &Group<'_>| achieved_per_s(group) == saturation.peak_per_s;
    [
        rate(saturation.sustained_per_s),
        rate(saturation.overloaded_per_s),
        Cell::number(saturation.peak_per_s).with_doubts(doubts(curve, is_peak)),
    ]
}

/// Returns the doubts on the point that a cell comes from. An overload is what the table measures.
fn doubts(curve: &[&Group<'_>], is_source: impl Fn(&Group<'_>) -> bool) -> Vec<Doubt> {
    let source = curve.iter().copied().find(|group| is_source(group));
    let mut doubts = cells::doubts(source.as_slice());
    doubts.retain(|doubt| doubt.distortion != Distortion::Overload);
    doubts
}

/// Says where a curve saturates: `throughput keeps up with 1,000 ops/s offered, but not with 2,000`.
pub(super) fn clause(curve: &[&Group<'_>]) -> Option<String> {
    let saturation = Saturation::find(curve);
    let row = curve.first()?.config();
    let sustained = saturation.sustained_per_s.map(|rate| rate_like(row, rate));
    let overloaded = saturation.overloaded_per_s.map(|rate| rate_like(row, rate));
    let at_least = text_if(!saturation.unmeasured_per_s.is_empty(), "at least ");
    Some(match (sustained, overloaded) {
        (Some(low), Some(high)) => {
            format!("throughput keeps up with {at_least}{low} ops/s offered, but not with {high}")
        }
        (Some(rate), None) => format!("throughput still keeps up with {rate} ops/s offered"),
        (None, Some(rate)) => format!("throughput already falls behind at {rate} ops/s offered"),
        (None, None) => return None,
    })
}

/// Names the rates without a valid run: `2,000` or `2,000 to 6,000`.
fn unmeasured_rates(row: &RunLine, saturation: &Saturation) -> Option<String> {
    span(saturation.unmeasured_per_s.iter().copied(), |rate| {
        rate_like(row, rate).to_string()
    })
}
