//! Draws a group of benchmarks: curves over a numeric parameter, and named bars for the others.

use super::group::{Group, name, time};
use crate::input::criterion::Benchmark;
use crate::lists::{even_chunks, grouped_by};
use crate::number::all_digits;
use crate::plots::bars::{self, MAX_BARS};
use crate::plots::sweep::{self, DrawnEstimate, Point, PointValue, Quantity, Sweep};
use crate::plots::{Colour, Heading, MAX_LINES};
use crate::report::document::Figure;
use crate::report::wording::cells::heading;
use crate::stats::Estimate;

fn parameter(benchmark: &Benchmark) -> Option<f64> {
    let number: f64 = benchmark.id.value_str.as_ref()?.parse().ok()?;
    number.is_finite().then_some(number)
}

pub(super) fn plots(group: &Group<'_>) -> Vec<Figure> {
    let curve_key = |benchmark: &&Benchmark| {
        (
            parameter(benchmark).is_some(),
            benchmark.id.function_id.clone(),
        )
    };
    let functions = grouped_by(group.benchmarks.iter().copied(), curve_key).into_iter();
    let (curves, others): (Vec<_>, Vec<_>) =
        functions.partition(|function| function.len() > 1 && parameter(function[0]).is_some());
    // No group's file name has an underscore, so these names cannot collide with another group's.
    let mut headings = (1..).map(|nth| match nth {
        1 => heading(&group.file, &group.title),
        _ => heading(format!("{}_{nth}", group.file), &group.title),
    });
    let mut plots = Vec::new();
    for (chunk, heading) in even_chunks(&curves, MAX_LINES).zip(&mut headings) {
        plots.push(line_plot(group, chunk, heading));
    }
    for (chunk, heading) in even_chunks(&others.concat(), MAX_BARS).zip(headings) {
        let bar = |benchmark: &&Benchmark| {
            (
                name(benchmark),
                drawn_estimate(group, group.time.estimate(time(benchmark))),
            )
        };
        let bars: Vec<_> = chunk.iter().map(bar).collect();
        let plot = bars::draw(&heading, &time_axis(group), &bars);
        plots.push(Figure::from_plot(plot, "Time per iteration."));
    }
    plots
}

fn time_axis(group: &Group<'_>) -> String {
    format!("time ({})", group.time.symbol())
}

/// Plots call their whiskers 95 % intervals, so other intervals are only in the table.
fn drawn_estimate(group: &Group<'_>, mut estimate: Estimate) -> DrawnEstimate {
    if !group.has_95_percent_intervals() {
        estimate.interval = None;
    }
    estimate.into()
}

fn line_plot(group: &Group<'_>, curves: &[Vec<&Benchmark>], heading: Heading) -> Figure {
    let mut x_values: Vec<f64> = curves
        .iter()
        .flatten()
        .filter_map(|benchmark| parameter(benchmark))
        .collect();
    x_values.sort_by(f64::total_cmp);
    x_values.dedup();
    let panel = |axis: String, estimate: &dyn Fn(&Benchmark) -> Option<Estimate>| {
        let point = |benchmark: &&Benchmark| {
            Some(Point {
                x_index: x_values
                    .iter()
                    .position(|number| Some(*number) == parameter(benchmark))?,
                value: PointValue::Known(drawn_estimate(group, estimate(benchmark)?)),
                ..Point::default()
            })
        };
        let points = curves
            .iter()
            .map(|curve| curve.iter().filter_map(point).collect());
        Quantity {
            name: axis.clone(),
            axis,
            points: points.collect(),
            ..Quantity::default()
        }
    };
    let mut quantities = vec![panel(time_axis(group), &|benchmark| {
        Some(group.time.estimate(time(benchmark)))
    })];
    for (kind, units) in &group.rates {
        let axis = format!("throughput ({})", units.symbol());
        quantities.push(panel(axis, &|benchmark| {
            Some(units.estimate(kind.rate(benchmark)?))
        }));
    }
    quantities.retain(|quantity| quantity.points.iter().any(|points| !points.is_empty()));
    let series = curves
        .iter()
        .map(|curve| curve[0].id.function_id.clone().unwrap_or_default());
    let plot = sweep::draw(&Sweep {
        description: format!("{} by the parameter of the benchmark", heading.title),
        heading,
        axis: "parameter".to_owned(),
        x_labels: x_values.iter().copied().map(all_digits).collect(),
        series: series.zip((0..).map(Colour::Hue)).collect(),
        quantities,
        x_values,
        ..Sweep::default()
    });
    Figure::from_plot(plot, "Time per iteration, by the benchmark's parameter.")
}
