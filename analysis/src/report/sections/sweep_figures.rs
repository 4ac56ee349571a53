//! The plots of metrics by a varied setting. The code of `telegraft plot` draws them.

use telegraft_formats::settings::Setting;

use super::results::settings::twin_without_fsync;
use super::results::sweep::command_paths;
use super::results::{latency, sharing, transports};
use crate::groups::differences::{added_points, differ_only_in_replicas};
use crate::groups::faults::fault_free;
use crate::groups::group::{Group, ceiling, main_op};
use crate::groups::key::Key;
use crate::groups::metric::{self, Metric};
use crate::lists::distinct;
use crate::plots::Heading;
use crate::plots::sweep::{self, Point};
use crate::prose::capitalized;
use crate::report::context::Context;
use crate::report::context::varied::Varied;
use crate::report::document::{Figure, Text};
use crate::report::query::{PlotLayout, QueryError, Results, View};
use crate::report::wording::cells::{estimate_in_plot, heading, numbered};

pub(super) const LATENCY: &[Metric] = &[Metric::P50, Metric::P99];

/// The fewest points of a curve of response time against load. Fewer do not show its shape.
const MIN_CURVE_POINTS: usize = 3;

type Curve<'c, 'a> = Vec<&'c Group<'a>>;

/// Extends the curves by the points from other machines, builds and directories.
fn with_added_points<'c, 'a>(
    context: &'c Context<'a>,
    along: Setting,
    mut curves: Vec<Curve<'c, 'a>>,
) -> Vec<Curve<'c, 'a>> {
    for curve in &mut curves {
        curve.extend(added_points(curve, along, &context.groups));
    }
    curves
}

/// Plots throughput and response time by a setting.
pub(super) fn figures(context: &Context<'_>, varied: &Varied) -> Vec<Figure> {
    let own_curves = context.curves(varied);
    let mut curves = with_added_points(context, varied.setting, own_curves.clone());
    let has_line = curves.iter().any(|curve| measured_points(curve) > 1);
    curves.retain(|curve| has_line && measured_points(curve) > 0);
    // Faults would hide the effect of the number of replicas, and the normal response times of
    // systems.
    let without_faults = fault_free(curves.clone());
    if varied.setting == Setting::Replicas
        || (varied.setting == Setting::System && !without_faults.is_empty())
    {
        curves = without_faults;
    }
    if varied.setting == Setting::System && !context.is_sweep() {
        drop_other_client_counts(context, &mut curves);
    }
    let cost = if varied.setting == Setting::Replicas {
        sharing::figure(context)
    } else {
        None
    };
    if cost.is_some() {
        // The cost plot shows the replicas with a CPU limit, whose throughput needs another scale.
        curves.retain(|curve| curve[0].config().cpus().is_none());
    }
    // If the clients vary but are not swept, the saturation plot shows them for each cluster size.
    let by_clients = client_curves(context).concat();
    let clients_are_secondary = !context
        .swept()
        .any(|swept| swept.setting == Setting::Clients);
    let needs_own_plot = |curve: &Curve<'_, '_>| !by_clients.contains(&curve[0]);
    if clients_are_secondary && curves.iter().any(needs_own_plot) {
        curves.retain(needs_own_plot);
    }
    let saturation_setting = if clients_are_secondary {
        Setting::Replicas
    } else {
        Setting::Clients
    };
    // A short curve is a by-product of another setting's sweep, whose plot already shows its
    // points. The points that another directory adds to one curve do not make the others short.
    let drawn = own_curves
        .iter()
        .filter(|own| curves.iter().any(|curve| curve.starts_with(own)));
    let longest = drawn.map(Vec::len).max().unwrap_or(0);
    curves.retain(|curve| curve.len() * 2 > longest);
    let mut figures: Vec<Figure> = cost.into_iter().collect();
    let mut add = |groups: &[&Group<'_>], metrics: &[Metric]| {
        figures.extend(by_setting(context, varied.setting, groups, metrics));
    };
    for metric in [Metric::ElectionTime, Metric::DeliveryLatency] {
        let mut groups = curves.concat();
        groups.retain(|group| group.leading_metric() == metric);
        add(&groups, &[metric]);
    }
    // An open loop that keeps up has the throughput that it was offered.
    let mut system_limited = curves.clone();
    system_limited.retain(|curve| {
        !curve[0].is_open() || context.is_sweep() && curve.iter().any(|group| group.is_overloaded())
    });
    let mut groups = system_limited.concat();
    // These settings change the ceiling too, so it is a curve. A single point would seem to bound
    // the other lines as well.
    if varied.setting.is_load() || varied.setting == Setting::ClientRtt {
        for curve in &system_limited {
            let points = distinct(ceilings(context, curve));
            if points.len() > 1 {
                groups.extend(points);
            }
        }
    }
    add(&groups, &[Metric::AchievedPerS]);
    add(&curves.concat(), LATENCY);
    if varied.setting == saturation_setting {
        figures.extend(saturation(context));
    }
    figures
}

/// Keeps the main client count. The plots by clients show the other counts for each system.
fn drop_other_client_counts(context: &Context<'_>, curves: &mut Vec<Curve<'_, '_>>) {
    let by_clients = context.curves_of(Setting::Clients).concat();
    if let Some(main) = context.main_closed_loops().first() {
        curves.retain(|curve| {
            curve[0].config().clients == main.config().clients || !by_clients.contains(&curve[0])
        });
    }
}

/// Counts the points that have a valid run, or a result that does not need one.
fn measured_points(curve: &[&Group<'_>]) -> usize {
    let measured = curve.iter().filter(|group| {
        let has_errors = group
            .with_usable_invalid_runs(Metric::AchievedPerS)
            .is_some();
        !group.included_runs.is_empty() || has_errors || group.has_elections()
    });
    measured.count()
}

/// Plots the outage by each setting that varies.
pub(crate) fn outages(context: &Context<'_>) -> Vec<Figure> {
    let mut figures = Vec::new();
    for varied in &context.varied {
        let mut curves = with_added_points(context, varied.setting, context.curves(varied));
        curves.retain(|curve| {
            let with_outage = curve.iter().filter(|group| group.has(Metric::Outage));
            with_outage.count() > 1
        });
        let plots = by_setting(context, varied.setting, &curves.concat(), &[Metric::Outage]);
        // Authors' texts refer to the figure, even if it has no point.
        if plots.is_empty() && !curves.is_empty() {
            let heading = heading_by_setting(Metric::Outage, varied.setting);
            figures.push(empty_figure(&heading, Text::plain("No outage is known.")));
        }
        figures.extend(plots);
    }
    figures
}

/// Returns the file name of a metric's plot by a setting: `throughput-clients`.
pub(crate) fn name(metric: Metric, setting: Setting) -> String {
    match metric {
        Metric::Response(_) => format!("latency-{}", setting.name()),
        _ => format!("{}-{}", metric.name(), setting.name()),
    }
}

/// Plots metrics of some groups by a setting. Many curves get several figures.
pub(super) fn by_setting(
    context: &Context<'_>,
    setting: Setting,
    groups: &[&Group<'_>],
    metrics: &[Metric],
) -> Vec<Figure> {
    let heading = heading_by_setting(metrics[0], setting);
    plot(context, groups, &layout(setting.name(), metrics), &heading)
}

fn heading_by_setting(metric: Metric, setting: Setting) -> Heading {
    let subject = match metric {
        Metric::Response(_) => "Response time".to_owned(),
        Metric::ElectionTime => "Median election time".to_owned(),
        Metric::DeliveryLatency => "Median delivery latency".to_owned(),
        metric => capitalized(&metric.header()),
    };
    let title = match setting {
        Setting::Rtt => format!("{subject} by added RTT"),
        _ => format!("{subject} by {}", setting.names().title),
    };
    heading(name(metric, setting), title)
}

pub(super) fn layout(x: &str, metrics: &[Metric]) -> PlotLayout {
    PlotLayout {
        x: x.to_owned(),
        y: metrics.iter().map(|metric| metric.name()).collect(),
        ..PlotLayout::default()
    }
}

fn plot(
    context: &Context<'_>,
    groups: &[&Group<'_>],
    layout: &PlotLayout,
    heading: &Heading,
) -> Vec<Figure> {
    if groups.is_empty() {
        return Vec::new();
    }
    let results = Results::new(context);
    let view = View::new(&results, command_paths(context)).covering(&results.rows_of(groups));
    draw(&view, layout, heading)
}

fn ceilings<'c, 'a>(context: &'c Context<'a>, groups: &[&Group<'_>]) -> Vec<&'c Group<'a>> {
    groups
        .iter()
        .filter_map(|group| ceiling(group, &context.groups))
        .collect()
}

/// Returns no figure if the results lack a metric of the layout. Any other error is shown.
pub(super) fn draw(view: &View<'_>, layout: &PlotLayout, heading: &Heading) -> Vec<Figure> {
    match view.figures(layout, heading) {
        Ok(figures) => figures,
        Err(QueryError::Unknown { given, .. }) if layout.y.contains(&given) => Vec::new(),
        Err(error) => vec![empty_figure(
            heading,
            Text::warning(format!("The plot could not be drawn: {error}")),
        )],
    }
}

/// Stands in for a plot, so that the rest of the report is still written.
fn empty_figure(heading: &Heading, caption: Text) -> Figure {
    let empty = sweep::Sweep {
        heading: heading.clone(),
        ..sweep::Sweep::default()
    };
    Figure {
        caption,
        ..Figure::from_plot(sweep::draw(&empty), "")
    }
}

/// Returns the first closed loop that was measured with several numbers of clients, as a curve for
/// each size of the cluster.
pub(crate) fn client_curves<'c, 'a>(context: &'c Context<'a>) -> Vec<Curve<'c, 'a>> {
    let mut curves = context.curves_of(Setting::Clients);
    for curve in &mut curves {
        curve.retain(|group| {
            !group.included_runs.is_empty() && !group.is_open() && !context.is_overload(group)
        });
    }
    curves.retain(|curve| curve.len() >= MIN_CURVE_POINTS);
    let first = curves.first().cloned().unwrap_or_default();
    curves.retain(|curve| {
        curve.iter().any(|group| {
            first
                .iter()
                .any(|other| differ_only_in_replicas(group, other))
        })
    });
    curves.sort_by_key(|curve| curve[0].config().replicas);
    curves
}

/// Plots the response time against the throughput, as the clients grow.
pub(crate) fn saturation(context: &Context<'_>) -> Option<Figure> {
    let groups = with_added_points(context, Setting::Clients, client_curves(context)).concat();
    let mut layout = layout(&Metric::AchievedPerS.name(), &[Metric::P50]);
    // The plot shows one system, which needs a name if the results have others.
    if !context.curves_of(Setting::System).is_empty() {
        layout.series.push(Setting::System.name().to_owned());
    }
    let heading = heading("latency-by-throughput", "Response time vs throughput");
    let note = " Point labels give the number of clients. Where a line turns upwards, more \
                clients mostly add queueing delay.";
    let figure = plot(context, &groups, &layout, &heading)
        .into_iter()
        .next()?;
    Some(figure.with_note(Text::plain(note)))
}

/// Plots response time by offered load, for configurations that differ only in the rate.
pub(super) fn by_offered_load(context: &Context<'_>) -> Vec<Figure> {
    let mut curves = context.curves_of(Setting::Rate);
    curves.retain(|curve| curve.len() >= MIN_CURVE_POINTS && !context.source(curve[0]).is_search());
    let curves = with_added_points(context, Setting::Rate, curves);
    // The plots of searches share this file name, and take the first numbers.
    let sources = context.data.sources.iter();
    let searches = sources.filter(|source| source.is_search()).count();
    let heading = heading(
        numbered("offered-load", searches),
        "Response time vs offered load",
    );
    let layout = layout(Setting::Rate.name(), LATENCY);
    let mut figures = plot(context, &curves.concat(), &layout, &heading);
    for (nth, figure) in figures.iter_mut().enumerate() {
        figure.name = numbered("offered-load", searches + nth);
    }
    figures
}

/// Plots the throughput of each workload beside its ceiling, and beside that of a cluster without
/// fsync. A single bar gets no plot.
pub(crate) fn workloads(context: &Context<'_>) -> Vec<Figure> {
    let mut main = transports::with_ceilings(context);
    if main.is_empty() {
        main = context.main_closed_loops();
    }
    let mut groups = ceilings(context, &main);
    for group in main {
        groups.push(group);
        groups.extend(twin_without_fsync(context, group));
    }
    if groups.len() < 2 {
        return Vec::new();
    }
    let name = "throughput-workload";
    let has_one_workload = distinct(groups.iter().map(|group| &group.config().workload)).len() == 1;
    let mut by_durability = context.curves_of(Setting::Durability).concat();
    by_durability.retain(|group| !group.is_open());
    if has_one_workload && context.is_sweep() && !by_durability.is_empty() {
        // A sweep has no main configuration that could stand for the others.
        let layout = layout(Setting::Durability.name(), &[Metric::AchievedPerS]);
        return plot(
            context,
            &by_durability,
            &layout,
            &heading(name, "Throughput by durability"),
        );
    }
    let title = if has_one_workload {
        format!("Throughput of {}", groups[0].config().workload)
    } else {
        "Throughput by workload".to_owned()
    };
    let layout = PlotLayout {
        series: vec![Setting::System.name().to_owned()],
        ..layout(Key::Workload.name(), &[Metric::AchievedPerS])
    };
    plot(context, &groups, &layout, &heading(name, title))
}

pub(crate) fn throughput(group: &Group<'_>) -> Point {
    Point {
        value: estimate_in_plot(group.throughput(main_op(group))),
        is_marked: group.is_distorted(),
        trials: group.ok_per_s_by_trial(main_op(group)),
        ..Point::default()
    }
}

pub(super) fn percentile(group: &Group<'_>, metric: Metric) -> Point {
    let value = match &group.pooled(main_op(group), metric) {
        metric::PooledValue::BeyondTimeout => sweep::PointValue::BeyondTimeout,
        pooled => estimate_in_plot(latency::in_ms(pooled)),
    };
    Point {
        value,
        is_marked: group.is_distorted(),
        ..Point::default()
    }
}
