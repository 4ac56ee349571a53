//! The plots of metrics by a varied setting. The code of `telegraft plot` draws them.

use telegraft_formats::settings::Setting;

use super::results::sweep::command_paths;
use super::results::{latency, sharing};
use crate::groups::differences::same_but_replicas;
use crate::groups::group::Group;
use crate::groups::metric::{self, Metric};
use crate::input::run::P50;
use crate::lists::text_if;
use crate::plots::sweep::{self, Point};
use crate::plots::{Heading, saturation};
use crate::report::document::{Figure, Text};
use crate::report::query::{PlotLayout, QueryError, Results, View};
use crate::report::wording::cells::{estimate_in_plot, heading, numbered, response_ms};
use crate::report::wording::context::{Context, USUAL_REPLICAS};
use crate::report::wording::phrases::{self, main_op};
use crate::report::wording::varied::Varied;
use crate::report::wording::{colours, trials};

pub(super) const LATENCY: &[Metric] = &[Metric::P50, Metric::P99];

/// The fewest points of a curve of response time against throughput. Fewer do not show its shape.
const MIN_CLIENT_COUNTS: usize = 3;

type Curve<'c, 'a> = Vec<&'c Group<'a>>;

/// Plots throughput and response time by a setting.
pub(super) fn figures(context: &Context<'_>, varied: &Varied) -> Vec<Figure> {
    let mut curves = context.curves(varied);
    let has_line = curves.iter().any(|curve| measured_points(curve) > 1);
    curves.retain(|curve| has_line && measured_points(curve) > 0);
    // Faults would hide the effect of the number of replicas, and the usual response times of
    // systems.
    let is_fault_free = |curve: &Curve<'_, '_>| !curve[0].has_faults();
    if varied.setting == Setting::Replicas
        || (varied.setting == Setting::System && curves.iter().any(is_fault_free))
    {
        curves.retain(is_fault_free);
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
    // points.
    let longest = curves.iter().map(Vec::len).max().unwrap_or(0);
    curves.retain(|curve| curve.len() * 2 > longest);
    let mut figures: Vec<Figure> = cost.into_iter().collect();
    for metric in [Metric::ElectionTime, Metric::DeliveryLatency] {
        let mut groups = curves.concat();
        groups.retain(|group| group.leading_metric() == metric);
        figures.extend(along(context, varied.setting, &groups, &[metric]));
    }
    // An open loop that keeps up has the throughput that it was offered.
    let mut system_limited = curves.clone();
    system_limited.retain(|curve| {
        !curve[0].is_open() || context.is_sweep() && curve.iter().any(|group| group.is_overloaded())
    });
    figures.extend(along(
        context,
        varied.setting,
        &system_limited.concat(),
        &[Metric::AchievedPerS],
    ));
    figures.extend(along(context, varied.setting, &curves.concat(), LATENCY));
    if varied.setting == saturation_setting {
        figures.extend(saturation(context));
    }
    figures
}

/// Counts the points that have a valid run, or a result that does not need one.
fn measured_points(curve: &[&Group<'_>]) -> usize {
    let measured = curve.iter().filter(|group| {
        let has_errors = group.counting_for(Metric::AchievedPerS).is_some();
        !group.valid_runs.is_empty() || has_errors || group.has_elections()
    });
    measured.count()
}

/// Plots the outage by each setting that varies.
pub(crate) fn outages(context: &Context<'_>) -> Vec<Figure> {
    let mut figures = Vec::new();
    for varied in &context.varied {
        let mut curves = context.curves(varied);
        curves.retain(|curve| {
            let with_outage = curve.iter().filter(|group| group.has(Metric::Outage));
            with_outage.count() > 1
        });
        figures.extend(along(
            context,
            varied.setting,
            &curves.concat(),
            &[Metric::Outage],
        ));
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
pub(super) fn along(
    context: &Context<'_>,
    setting: Setting,
    groups: &[&Group<'_>],
    metrics: &[Metric],
) -> Vec<Figure> {
    if groups.is_empty() {
        return Vec::new();
    }
    let results = Results::new(context);
    let view = View::new(&results, command_paths(context)).covering(&results.rows_of(groups));
    let layout = PlotLayout {
        x: setting.name().to_owned(),
        y: metrics.iter().map(|metric| metric.name()).collect(),
        ..PlotLayout::default()
    };
    let subject = match metrics[0] {
        Metric::Response(_) => "Response time".to_owned(),
        Metric::ElectionTime => "Median election time".to_owned(),
        Metric::DeliveryLatency => "Median delivery latency".to_owned(),
        metric => phrases::capitalized(&metric.head()),
    };
    let title = match setting {
        Setting::Rtt => format!("{subject} by added RTT"),
        _ => format!("{subject} by {}", setting.names().title),
    };
    let figures = draw(&view, &layout, &heading(name(metrics[0], setting), title));
    figures
        .into_iter()
        .map(|figure| figure.with_note(shared_settings(context, groups)))
        .collect()
}

/// Names the settings that all groups share, and that readers would not assume.
fn shared_settings(context: &Context<'_>, groups: &[&Group<'_>]) -> Text {
    let mut shared = phrases::load(context, groups[0], &[]);
    for group in groups {
        let group_phrases = phrases::load(context, group, &[]);
        shared.retain(|phrase| group_phrases.contains(phrase));
    }
    Text::plain(text_if(
        !shared.is_empty(),
        format!(" Common to all: {}.", shared.join(", ")),
    ))
}

/// Returns no figure if the results lack a metric of the layout. Any other error is shown.
pub(super) fn draw(view: &View<'_>, layout: &PlotLayout, heading: &Heading) -> Vec<Figure> {
    let plots = match view.plots(layout) {
        Ok(plots) => plots.into_iter(),
        Err(QueryError::Unknown { given, .. }) if layout.y.contains(&given) => return Vec::new(),
        Err(error) => return vec![error_figure(heading, &error)],
    };
    let figures = plots.enumerate().map(|(nth, mut plot)| {
        plot.content.heading = heading.clone();
        Figure {
            command: plot.command.clone(),
            ..plot.figure(&numbered(&heading.name, nth))
        }
    });
    figures.collect()
}

/// Stands in for a plot, so that the rest of the report is still written.
fn error_figure(heading: &Heading, error: &QueryError) -> Figure {
    let empty = sweep::Sweep {
        heading: heading.clone(),
        ..sweep::Sweep::default()
    };
    Figure {
        caption: Text::plain(format!("The plot could not be drawn: {error}")),
        ..Figure::from_plot(sweep::draw(&empty), "")
    }
}

/// Returns the first closed loop that was measured with several numbers of clients, as a curve for
/// each size of the cluster.
pub(crate) fn client_curves<'c, 'a>(context: &'c Context<'a>) -> Vec<Curve<'c, 'a>> {
    let mut curves = context.curves_of(Setting::Clients);
    for curve in &mut curves {
        curve.retain(|group| {
            !group.valid_runs.is_empty() && !group.is_open() && !context.is_overload(group)
        });
    }
    curves.retain(|curve| curve.len() >= MIN_CLIENT_COUNTS);
    let first = curves.first().cloned().unwrap_or_default();
    curves.retain(|curve| {
        curve
            .iter()
            .any(|group| first.iter().any(|other| same_but_replicas(group, other)))
    });
    curves.sort_by_key(|curve| curve[0].config().replicas);
    curves
}

/// Returns the ends of the usual cluster's curve, or else of the smallest one's.
pub(crate) fn fewest_and_most_clients<'c, 'a>(
    context: &'c Context<'a>,
) -> Option<[&'c Group<'a>; 2]> {
    let curves = client_curves(context).into_iter();
    let curve = curves.min_by_key(|curve| curve[0].config().replicas != USUAL_REPLICAS)?;
    Some([curve.first()?, curve.last()?])
}

/// Plots the response time against the throughput, as the clients grow.
pub(crate) fn saturation(context: &Context<'_>) -> Option<Figure> {
    let curves = client_curves(context);
    let first = curves.first()?[0];
    let point = |group: &&Group<'_>| {
        Some(saturation::Point {
            clients: group.config().clients,
            ok_per_s: group.ok_per_s(main_op(group))?,
            p50_ms: response_ms(group, main_op(group), P50)?,
        })
    };
    let series = curves.iter().map(|curve| saturation::Series {
        label: phrases::replicas(context, curve[0]),
        colour: colours::of_system(context, curve[0]),
        points: curve.iter().filter_map(point).collect(),
    });
    let plot = saturation::draw(
        &heading("latency-by-throughput", "Response time vs throughput"),
        &series.collect::<Vec<_>>(),
    );
    let caption = "Each line is one cluster with an increasing number of clients.";
    let mut load = vec![first.config().workload.clone()];
    load.extend(phrases::settings(
        context,
        first,
        &[Setting::Clients, Setting::Transport],
    ));
    let load = format!(
        " Where a line turns upwards, more clients mostly add queueing delay. The workload is {}, {}.",
        load.join(", "),
        phrases::over_transport(first)
    );
    let note = Text::plain(load).then(trials::in_caption(&curves.concat()));
    Some(Figure::from_plot(plot, caption).with_note(note))
}

pub(crate) fn throughput(group: &Group<'_>) -> Point {
    Point {
        value: estimate_in_plot(group.throughput(main_op(group))),
        trials: group.ok_per_s_by_trial(main_op(group)),
        ..Point::default()
    }
}

pub(super) fn percentile(group: &Group<'_>, metric: Metric) -> Point {
    let value = match &*group.pooled(main_op(group), metric) {
        metric::PooledValue::BeyondTimeout => sweep::PointValue::BeyondTimeout,
        figure => estimate_in_plot(latency::in_ms(figure)),
    };
    Point {
        value,
        ..Point::default()
    }
}
