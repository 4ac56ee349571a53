//! The plots of throughput and response time by a varied setting.

use telegraft_formats::results::SettingValue;
use telegraft_formats::settings::Setting;

use super::results::{latency, sharing};
use crate::groups::differences::same_but_replicas;
use crate::groups::group::{Group, ceiling};
use crate::groups::metric::{self, Metric};
use crate::input::run::P50;
use crate::lists::{distinct, present};
use crate::plots::sweep::{self, Ceiling, Point, Quantity};
use crate::plots::{Colour, saturation};
use crate::report::document::{Figure, Text};
use crate::report::wording::cells::{estimate_in_plot, heading, response_ms};
use crate::report::wording::context::{Context, USUAL_REPLICAS};
use crate::report::wording::facets::Facets;
use crate::report::wording::phrases::{self, main_op};
use crate::report::wording::varied::{Varied, by_value};
use crate::report::wording::{colours, trials};

/// The most ceilings in a panel. With more, none is drawn, because they would hide the results.
const MOST_CEILINGS: usize = 2;

/// The fewest points of a curve of response time against throughput. Fewer do not show its shape.
const MIN_CLIENT_COUNTS: usize = 3;

type Curve<'c, 'a> = Vec<&'c Group<'a>>;

/// Plots throughput and response time by a setting.
pub(super) fn figures(context: &Context<'_>, varied: &Varied) -> Vec<Figure> {
    let mut curves = context.curves(varied);
    let valid = |curve: &Curve<'_, '_>| curve.iter().filter(|it| !it.valid_runs.is_empty()).count();
    let has_line = curves.iter().any(|curve| valid(curve) > 1);
    curves.retain(|curve| has_line && valid(curve) > 0);
    // Faults would hide the effect of the number of replicas, and the usual response times of systems.
    let is_calm = |curve: &Curve<'_, '_>| !curve[0].has_faults();
    if varied.setting == Setting::Replicas
        || (varied.setting == Setting::System && curves.iter().any(is_calm))
    {
        curves.retain(is_calm);
    }
    let cost = (varied.setting == Setting::Replicas).then(|| sharing::figure(context));
    let cost = cost.flatten();
    // That plot has the replicas with a share each, whose rates need another scale.
    curves.retain(|curve| cost.is_none() || curve[0].config().cpus().is_none());
    // A side question on the clients has its own plot, which shows the replicas too.
    let by_clients = client_curves(context).concat();
    let is_side_question = !context.swept().any(|it| it.setting == Setting::Clients);
    let is_apart = |curve: &Curve<'_, '_>| !by_clients.contains(&curve[0]);
    if is_side_question && curves.iter().any(is_apart) {
        curves.retain(is_apart);
    }
    let with_saturation = if is_side_question {
        Setting::Replicas
    } else {
        Setting::Clients
    };
    // Short curves cross a sweep of another setting, whose plot shows their points.
    let longest = curves.iter().map(Vec::len).max().unwrap_or(0);
    curves.retain(|curve| curve.len() * 2 > longest);
    // The throughput of open loops is given.
    let mut closed = curves.clone();
    closed.retain(|curve| !curve[0].is_open());
    let layout = |curves| SweepLayout::new(context, varied.setting, curves);
    let saturation = (varied.setting == with_saturation).then(|| saturation(context));
    present([
        cost,
        layout(closed).map(SweepLayout::throughput),
        layout(curves).map(SweepLayout::latency),
        saturation.flatten(),
    ])
}

/// Plots the response time along one curve of a setting.
pub(super) fn latency_along<'c, 'a>(
    context: &'c Context<'a>,
    setting: Setting,
    curve: Curve<'c, 'a>,
) -> Option<Figure> {
    curve.first()?;
    SweepLayout::new(context, setting, vec![curve]).map(SweepLayout::latency)
}

/// Plots any metric along the curves of a setting. [`SweepLayout::figure`] describes the `texts`.
pub(super) fn metric_along<'c, 'a>(
    context: &'c Context<'a>,
    setting: Setting,
    curves: Vec<Curve<'c, 'a>>,
    texts: [&str; 4],
    axis: &str,
    point: fn(&Group<'_>) -> Point,
) -> Option<Figure> {
    let layout = SweepLayout::new(context, setting, curves)?;
    let quantity = |title: &String| layout.quantity(title, axis, point);
    let quantities = layout.titles().iter().map(quantity).collect();
    Some(layout.figure(texts, quantities))
}

/// Returns the first closed loop that was measured with several numbers of clients, as a curve for each size of the cluster.
pub(crate) fn client_curves<'c, 'a>(context: &'c Context<'a>) -> Vec<Curve<'c, 'a>> {
    let mut curves = context.curves_of(Setting::Clients);
    for curve in &mut curves {
        curve.retain(|it| !it.valid_runs.is_empty() && !it.is_open() && !context.is_overload(it));
    }
    curves.retain(|curve| curve.len() >= MIN_CLIENT_COUNTS);
    let first = curves.first().cloned().unwrap_or_default();
    curves.retain(|curve| {
        curve
            .iter()
            .any(|it| first.iter().any(|other| same_but_replicas(it, other)))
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
    let what = "Each line is one cluster with an increasing number of clients.";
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
    Some(Figure::from_plot(plot, what).noting(note))
}

/// The curves of a plot, with their panels and labels.
struct SweepLayout<'c, 'a> {
    context: &'c Context<'a>,
    setting: Setting,
    curves: Vec<Curve<'c, 'a>>,
    facets: Facets<'c, 'a>,
    /// The values of the setting, in the order of the axis.
    values: Vec<SettingValue>,
    series: Vec<(String, Colour)>,
}

impl<'c, 'a> SweepLayout<'c, 'a> {
    /// Returns `None` without curves.
    fn new(context: &'c Context<'a>, setting: Setting, curves: Vec<Curve<'c, 'a>>) -> Option<Self> {
        curves.first()?;
        let firsts: Vec<&Group<'_>> = curves.iter().map(|curve| curve[0]).collect();
        let facets = Facets::new(context, setting, &firsts);
        let groups = curves.iter().flatten();
        let mut values = distinct(groups.filter_map(|group| setting.of(group.config())));
        values.sort_by(|one, other| by_value(Some(one), Some(other)));
        let mut series: Vec<(String, Colour)> = Vec::new();
        for group in firsts {
            let label = facets.line(group);
            if series.iter().all(|(known, _)| *known != label) {
                series.push((label, facets.colour(group, series.len())));
            }
        }
        Some(SweepLayout {
            context,
            setting,
            curves,
            facets,
            values,
            series,
        })
    }

    fn throughput(mut self) -> Figure {
        let mut quantities = Vec::new();
        for title in self.titles() {
            let mut quantity = self.quantity(&title, "throughput (ops/s)", throughput);
            // The ceiling is that of one HTTP server, which not all systems use.
            if self.setting != Setting::System {
                self.add_ceilings(&mut quantity);
            }
            quantities.push(quantity);
        }
        let has_ceiling = quantities.iter().any(|it| !it.ceilings.is_empty())
            || self.series.iter().any(|it| it.1 == Colour::Baseline);
        let what = if has_ceiling && !self.curves[0][0].is_null_system() {
            "Successful operations of all kinds. The grey ceiling is the same server without consensus or a log."
        } else {
            "Successful operations of all kinds."
        };
        self.figure(
            ["throughput", "Throughput", "Operations per second", what],
            quantities,
        )
    }

    fn latency(self) -> Figure {
        let mut quantities = Vec::new();
        for title in self.titles() {
            for (name, metric) in [("p50", Metric::P50), ("p99", Metric::P99)] {
                let axis = format!("{name} response time (ms)");
                quantities.push(Quantity {
                    name: format!("{name} in ms"),
                    ..self.quantity(&title, &axis, |group| percentile(group, metric))
                });
            }
        }
        let what = "Percentiles over all operations.";
        self.figure(
            ["latency", "Response time", "Response time", what],
            quantities,
        )
    }

    fn titles(&self) -> Vec<String> {
        distinct(self.curves.iter().map(|curve| self.facets.panel(curve[0])))
    }

    fn curves_in(&self, title: &str) -> impl Iterator<Item = &Curve<'c, 'a>> {
        let curves = self.curves.iter();
        curves.filter(move |curve| self.facets.panel(curve[0]) == title)
    }

    fn place(&self, group: &Group<'_>) -> usize {
        let own = self.setting.of(group.config());
        let place = self.values.iter().position(|it| Some(it) == own.as_ref());
        place.unwrap_or(self.values.len())
    }

    fn quantity(&self, title: &str, axis: &str, point: impl Fn(&Group<'_>) -> Point) -> Quantity {
        let placed = |group: &&Group<'_>| Point {
            place: self.place(group),
            ..point(group)
        };
        let points = self.series.iter().map(|(label, _)| {
            let mut curves = self.curves_in(title);
            let curve = curves.find(|curve| self.facets.line(curve[0]) == *label);
            curve.into_iter().flatten().map(placed).collect()
        });
        Quantity {
            title: title.to_owned(),
            axis: axis.to_owned(),
            points: points.collect(),
            ..Quantity::default()
        }
    }

    /// Adds the baseline to a panel: as a series if the setting changes its load, and otherwise as a level.
    fn add_ceilings(&mut self, quantity: &mut Quantity) {
        let context = self.context;
        let mut lines: Vec<(String, Curve<'c, 'a>)> = Vec::new();
        for curve in self.curves_in(&quantity.title) {
            let baselines = curve.iter().filter_map(|it| ceiling(it, &context.groups));
            let mut baselines: Curve<'c, 'a> = baselines.collect();
            baselines.dedup();
            let label = baselines
                .first()
                .map(|baseline| self.facets.ceiling(baseline));
            let label = label.filter(|label| lines.iter().all(|(known, _)| known != label));
            lines.extend(label.map(|label| (label, baselines)));
        }
        if lines.len() > MOST_CEILINGS {
            return;
        }
        for (label, baselines) in lines {
            if !self.setting.is_load() && self.setting != Setting::ClientRtt {
                if let sweep::PointValue::Known(value) = throughput(baselines[0]).value {
                    quantity.ceilings.push(Ceiling { label, value });
                }
                continue;
            }
            let known = self.series.iter().position(|(known, _)| *known == label);
            let at = known.unwrap_or_else(|| {
                self.series.push((label, Colour::Baseline));
                self.series.len() - 1
            });
            let point = |baseline: &&Group<'_>| Point {
                place: self.place(baseline),
                value: throughput(baseline).value,
                trials: Vec::new(),
            };
            quantity.points.resize(self.series.len(), Vec::new());
            quantity.points[at] = baselines.iter().map(point).collect();
        }
    }

    /// The texts are the start of the file's name, of the title, of the alternative text and of the caption.
    fn figure(self, [name, title, alt, what]: [&str; 4], quantities: Vec<Quantity>) -> Figure {
        let mut names = self.setting.names();
        if self.setting == Setting::Rtt {
            (names.title, names.head) = ("added RTT", "added RTT (ms)");
        }
        let number = |value: &SettingValue| match value {
            SettingValue::Number(number) => Some(*number),
            SettingValue::Word(_) => None,
        };
        let numbers: Option<Vec<f64>> = self.values.iter().map(number).collect();
        let input = sweep::Sweep {
            heading: heading(
                format!("{name}-{}", self.setting.name()),
                format!("{title} by {}", names.title),
            ),
            what: format!("{alt} by {}", names.title),
            axis: names.head.to_owned(),
            places: self.values.iter().map(SettingValue::to_string).collect(),
            bars: numbers.is_none(),
            numbers: numbers.unwrap_or_default(),
            series: self.series,
            quantities,
        };
        let mut note = trials::in_caption(&self.curves.concat());
        let common = self.facets.common(self.curves[0][0]);
        if !common.is_empty() {
            note = note.then(Text::plain(format!(" Common to all: {common}.")));
        }
        Figure::from_plot(sweep::draw(&input), what).noting(note)
    }
}

pub(crate) fn throughput(group: &Group<'_>) -> Point {
    Point {
        value: estimate_in_plot(group.throughput(main_op(group))),
        trials: group.ok_per_s_by_trial(main_op(group)),
        ..Point::default()
    }
}

pub(super) fn percentile(group: &Group<'_>, metric: Metric) -> Point {
    let value = match &*group.figure(main_op(group), metric) {
        metric::Figure::BeyondTimeout => sweep::PointValue::BeyondTimeout,
        figure => estimate_in_plot(latency::in_ms(figure)),
    };
    Point {
        value,
        ..Point::default()
    }
}
