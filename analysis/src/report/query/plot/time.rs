//! Plots one trial of each configuration over time, with its faults.

use telegraft_formats::results::{EventKind, EventRow, Percentile};
use telegraft_formats::workload::FaultTarget;

use super::lines::Lines;
use super::picture::{INVALID_RUN_WARNING, JsonPoint, Picture};
use super::{PlotLayout, seconds};
use crate::groups::metric::Metric;
use crate::input::op::ALL;
use crate::input::run::Run;
use crate::lists::{distinct, grouped_by, grouped_by_fit};
use crate::plots::timeline::{self, Axes, Quantity, SECONDS, Series, TimelinePlot};
use crate::plots::{Colour, Mark, MarkKind};
use crate::prose::{join_non_empty, text_if};
use crate::report::document::{OutputKind, Text};
use crate::report::query::dataset::{Dataset, MetricInfo, Row, with_unit};
use crate::report::query::results::TRIAL;
use crate::report::query::selection::Selection;
use crate::report::query::{Filter, Output, QueryError, table};

/// The value of `--x` for this plot.
pub(crate) const TIME: &str = "time";

/// Equal faults of different runs share a mark if they are at most so many seconds apart.
const SAME_FAULT_S: f64 = 0.2;

/// The short form of [`timeline::OUTAGE_NOTE`].
const OUTAGE_SUBTITLE: &str = "no percentile while operations still wait in an outage";

pub(crate) fn draw(
    mut selection: Selection<'_>,
    layout: &PlotLayout,
) -> Result<Output, QueryError> {
    if layout.bars || layout.log.is_some_and(|[x, _]| x) || selection.references.is_some() {
        return Err(QueryError::Conflict(
            "--x time cannot have --bars, --log x or --relative-to".to_owned(),
        ));
    }
    let dataset = selection.dataset;
    let (quantities, metrics): (Vec<_>, Vec<_>) = panels(dataset, &layout.y)?.into_iter().unzip();
    selection.keep(
        |row| line(dataset, *row).is_some(),
        "without rows in intervals.csv",
    );
    if selection.rows.is_empty() {
        return Err(QueryError::Conflict(
            "--x time needs intervals.csv, which has no rows for this selection".to_owned(),
        ));
    }
    let lines = Lines::one_per_row(&mut selection, &layout.series)?;
    let rows = lines.rows.concat();
    let (runs, mut series): (Vec<_>, Vec<_>) =
        rows.iter().filter_map(|row| line(dataset, *row)).unzip();
    let mut names = lines.names();
    layout.rename_series(&mut names)?;
    // All lines get the same resolution, so that none looks noisier than it is.
    let all_have_tenths = series.iter().all(|line| !line.tenths.is_empty());
    for (nth, line) in series.iter_mut().enumerate() {
        line.label.clone_from(&names[nth]);
        line.colour = Colour::Hue(nth);
        if !all_have_tenths && !runs[nth].has_faults() {
            line.tenths.clear();
        }
    }
    let input = TimelinePlot {
        heading: layout.heading(&format!("{} over time", table::title(&metrics, &[]))),
        marks: marks(&runs, &names),
        series,
    };

    let mut drawn = rows.iter().filter_map(|row| dataset.run(*row));
    let is_mixed = drawn.any(|(run, op)| op == ALL && run.operations().count() > 1);
    let named = |(quantity, metric)| (quantity, y_name(quantity, metric, is_mixed));
    let mut axes = Axes {
        x: layout.x_name(SECONDS),
        panels: quantities.into_iter().zip(&metrics).map(named).collect(),
    };
    layout.rename_y(axes.panels.iter_mut().map(|(_, name)| name))?;

    if selection.dimension(TRIAL).is_err() {
        let trials = distinct(runs.iter().map(|run| run.config().trial.to_string()));
        selection.filters.push(Filter {
            setting: TRIAL.to_owned(),
            values: trials.join(","),
        });
    }
    // Invalid runs are drawn too, so the warnings on pooled latencies do not apply.
    let mut annotations = lines.annotate(&selection, &[]);
    let named = lines.named_dimensions();
    annotations.set_up = selection.set_up(&metrics, &named);
    let shown = selection.shown(&selection.rows, &metrics, &named);
    annotations.value_notes = shown.notes(OutputKind::Timeline);
    let panels = axes.panels.iter();
    let curves: Vec<_> = panels
        .map(|(quantity, _)| input.curves(*quantity))
        .collect();
    if curves.iter().any(|curves| curves.breaks_at_event) {
        annotations
            .set_up
            .remarks
            .push(timeline::BREAK_NOTE.to_owned());
    }
    if curves.iter().any(|curves| curves.omits_outage) {
        annotations.essentials.push(OUTAGE_SUBTITLE.to_owned());
        annotations.notes.push(Text::plain(timeline::OUTAGE_NOTE));
    }
    let mut picture = Picture::new(layout, &selection, annotations);
    if runs.iter().any(|run| !run.is_included()) {
        picture
            .custom
            .warning
            .get_or_insert(INVALID_RUN_WARNING.to_owned());
    }
    picture.write(&json_points(&input, &axes), |custom| {
        timeline::draw_custom(&input, &axes, custom)
    })
}

fn panels(
    dataset: &dyn Dataset,
    names: &[String],
) -> Result<Vec<(Quantity, MetricInfo)>, QueryError> {
    let default = [Metric::AchievedPerS.name()];
    let names = if names.is_empty() { &default } else { names };
    let mut panels: Vec<(Quantity, MetricInfo)> = Vec::new();
    for name in names {
        let Some((quantity, metric)) = panel(dataset, name) else {
            return Err(QueryError::Conflict(format!(
                "--x time shows throughput, p50, p99 and max, but not {name:?}"
            )));
        };
        panels.retain(|(earlier, _)| *earlier != quantity);
        panels.push((quantity, metric));
    }
    Ok(panels)
}

fn panel(dataset: &dyn Dataset, name: &str) -> Option<(Quantity, MetricInfo)> {
    let metric = dataset.metric(name)?;
    let quantity = match metric.run_metric? {
        Metric::AchievedPerS => Quantity::Throughput,
        Metric::P50 => Quantity::P50,
        Metric::P99 => Quantity::P99,
        Metric::Response(at) if at == Percentile::per_mille(1000) => Quantity::Max,
        _ => return None,
    };
    Some((quantity, metric))
}

fn line(dataset: &dyn Dataset, row: Row) -> Option<(&Run, Series)> {
    let (run, op) = dataset.run(row)?;
    let series = seconds::series(run, op)?;
    if series.seconds.is_empty() {
        return None;
    }
    Some((run, series))
}

/// `intervals.csv` has percentiles only for each kind of operation, and not for a mix.
fn y_name(quantity: Quantity, metric: &MetricInfo, is_mixed: bool) -> String {
    let is_percentile = matches!(quantity, Quantity::P50 | Quantity::P99);
    let header =
        metric.header.clone() + &text_if(is_mixed && is_percentile, " of the slowest op type");
    with_unit(&header, metric.unit)
}

/// A fault in the run of the line with the index `line`.
#[derive(Clone, Copy)]
struct LineFault<'a> {
    line: usize,
    event: &'a EventRow,
}

/// Marks all events of a single run. Of several runs, marks only the faults, and names the lines
/// that have a fault unless all do.
fn marks(runs: &[&Run], names: &[String]) -> Vec<Mark> {
    if grouped_by(runs, |run| &run.name).len() == 1 {
        return seconds::marks(runs[0]);
    }
    let mut faults = Vec::new();
    for (nth, run) in runs.iter().enumerate() {
        let injected = run
            .events
            .iter()
            .filter(|event| seconds::is_injected(event));
        faults.extend(injected.map(|event| LineFault { line: nth, event }));
    }
    let mut marks = Vec::new();
    // Two faults of one run keep two marks.
    let shared = grouped_by_fit(faults, |same_fault, fault| {
        is_same_fault(same_fault[0].event, fault.event)
            && same_fault.iter().all(|other| other.line != fault.line)
    });
    for same_fault in shared {
        let event = same_fault[0].event;
        let action = match event.event.known() {
            Some(EventKind::Mend) => "reconnect".to_owned(),
            _ => event.event.to_string(),
        };
        let role = target(event).map(|role| role.to_string());
        let mut label = join_non_empty([action, role.unwrap_or_default()], " ");
        if same_fault.len() < runs.len() {
            let lines = same_fault.iter().map(|fault| names[fault.line].clone());
            label += &format!(": {}", join_non_empty(lines, "; "));
        }
        // Simultaneous events with the same label, such as the ends of two partitions, need one.
        let is_repeated =
            |mark: &Mark| mark.label == label && (mark.at_s - event.at_s).abs() <= SAME_FAULT_S;
        if target(event).is_none() && marks.iter().any(is_repeated) {
            continue;
        }
        marks.push(Mark {
            at_s: event.at_s,
            label,
            short_label: None,
            is_planned: true,
            kind: MarkKind::Fault,
        });
    }
    marks
}

fn target(event: &EventRow) -> Option<FaultTarget> {
    event.detail.parse().ok()
}

fn is_same_fault(one: &EventRow, other: &EventRow) -> bool {
    one.event == other.event
        && target(one) == target(other)
        && (one.at_s - other.at_s).abs() <= SAME_FAULT_S
}

fn json_points<'a>(input: &'a TimelinePlot, axes: &'a Axes) -> Vec<JsonPoint<'a>> {
    let mut all = Vec::new();
    for (quantity, panel) in &axes.panels {
        let curves = input.curves(*quantity);
        for (nth, series) in input.series.iter().enumerate() {
            let known = curves.lines[nth]
                .iter()
                .flatten()
                .map(|(at_s, y)| (*at_s, Some(*y)));
            let timed_out = curves.timeouts_s[nth].iter().map(|at_s| (*at_s, None));
            let mut points: Vec<_> = known.chain(timed_out).collect();
            points.sort_by(|(one_s, _), (other_s, _)| one_s.total_cmp(other_s));
            for (at_s, y) in points {
                all.push(JsonPoint {
                    panel,
                    series: &series.label,
                    // Sums of tenths have rounding errors.
                    x: ((at_s * 10.0).round() / 10.0).into(),
                    y,
                    y_95: None,
                });
            }
        }
    }
    all
}
