//! The controls of the experiment: pairs of overloaded configurations that differ in one setting of the actors.

use telegraft_loadgen::settings::Setting;

use super::{
    DEPTH, HEARTBEAT, Measure, REFUSALS, SYNCS, conditions, differ_only_in, elections, has_lanes,
    overall, overloaded,
};
use crate::groups::group::Group;
use crate::groups::metric::{Metric, TrialValue};
use crate::groups::pairing::{Difference, Shared, difference};
use crate::number::sig3;
use crate::plots::Colour;
use crate::plots::sweep::{self, DrawnEstimate, Point, PointValue, Quantity};
use crate::report::cells::heading;
use crate::report::context::Context;
use crate::report::document::Figure;
use crate::report::phrases::{self, whole};
use crate::report::trials;
use crate::stats::NOISE;

/// What a control takes away from the actors.
#[derive(Clone, Copy)]
enum Feature {
    Batches,
    Room,
    Lanes,
}

impl Feature {
    fn setting(self) -> Setting {
        match self {
            Feature::Batches => Setting::Batch,
            Feature::Room => Setting::MailboxSize,
            Feature::Lanes => Setting::Mailbox,
        }
    }

    /// How much of it a configuration has.
    fn amount(self, group: &Group<'_>) -> f64 {
        match self {
            Feature::Lanes => f64::from(u8::from(has_lanes(group))),
            _ => self.setting().rank(group.any()),
        }
    }
}

/// Two configurations that have less and more of a feature, and are equal otherwise.
struct Control<'c, 'a> {
    feature: Feature,
    less: &'c Group<'a>,
    more: &'c Group<'a>,
}

/// Returns a control for each feature that was varied: its two extremes, under the load with the longest queue.
fn controls<'c, 'a>(context: &'c Context<'a>) -> Vec<Control<'c, 'a>> {
    let groups = overloaded(context);
    let of = |feature: Feature| {
        let pairs = groups.iter().flat_map(|&less| {
            groups.iter().map(move |&more| Control {
                feature,
                less,
                more,
            })
        });
        pairs
            .filter(|it| it.span() > 0.0 && differ_only_in(it.less, it.more, &[feature.setting()]))
            .max_by(|one, other| {
                let depth = |it: &Control<'_, '_>| overall(it.more, DEPTH).unwrap_or(0.0);
                let by_span = one.span().total_cmp(&other.span());
                by_span.then(depth(one).total_cmp(&depth(other)))
            })
    };
    let features = [Feature::Batches, Feature::Room, Feature::Lanes];
    features.into_iter().filter_map(of).collect()
}

impl Control<'_, '_> {
    fn span(&self) -> f64 {
        self.feature.amount(self.more) - self.feature.amount(self.less)
    }

    /// Returns the setting's two values.
    fn values(&self) -> [String; 2] {
        [self.less, self.more].map(|group| self.feature.setting().amount(group.any()))
    }

    /// Returns the two figures of a measure.
    fn figures(&self, measure: Measure) -> Option<[String; 2]> {
        let [less, more] = [self.less, self.more].map(|group| overall(group, measure));
        Some([less?, more?].map(sig3))
    }

    fn difference(&self, metric: Metric) -> Option<Difference> {
        difference(self.less, self.more, whole(self.more), metric)
    }

    fn subject(&self) -> String {
        let [less, more] = self.values();
        match self.feature {
            Feature::Batches => format!("a batch of {less} instead of {more}"),
            Feature::Room => format!("a mailbox size of {less} instead of {more}"),
            Feature::Lanes => "one queue instead of lanes".to_owned(),
        }
    }

    /// Says under which load the control ran, and what it does to the throughput.
    fn answer(&self) -> Option<String> {
        let found = self.difference(Metric::OkPerS)?;
        Some(format!(
            "With {}, {} gives {}{}.",
            conditions(self.more, Some(self.feature.setting())),
            self.subject(),
            phrases::operations(found),
            phrases::untested(found.ratio.trials)
        ))
    }

    /// Gives the figures that clients see, and then says what the leader does differently.
    fn finding(&self) -> Option<String> {
        let [less, more] = self.figures(Measure::Throughput)?;
        let p99 = self.difference(Metric::P99).zip(self.figures(Measure::P99));
        let p99 =
            p99.map(|(p99, [less, more])| format!(" The p99 is {}.", latency(p99, [less, more])));
        let inside = match self.feature {
            Feature::Batches => self.leader("syncs", "times", SYNCS),
            Feature::Room => self.leader("refuses", "requests", REFUSALS),
            Feature::Lanes => self.heartbeats(),
        };
        Some(format!(
            "With {}, the cluster handles {less} operations a second, against {more}.{}{}",
            self.subject(),
            p99.unwrap_or_default(),
            inside.unwrap_or_default()
        ))
    }

    /// Compares how often the leader does something, unless it never does.
    fn leader(&self, verb: &str, unit: &str, measure: Measure) -> Option<String> {
        let happens = |group| overall(group, measure).is_some_and(|rate| rate > 0.0);
        let [less, more] = self.figures(measure)?;
        (happens(self.less) || happens(self.more))
            .then(|| format!(" The leader {verb} {less} {unit} a second, against {more}."))
    }

    /// Compares the delays of heartbeats, and the elections that late ones may cause.
    fn heartbeats(&self) -> Option<String> {
        // A mean is a rate of trials that have the same weight.
        let microseconds = |group: &Group<'_>| {
            group.per_trial(|run| {
                Some((
                    run.turn(),
                    TrialValue::Rate(HEARTBEAT.of(run, group)? * 1e3, 1.0),
                ))
            })
        };
        let (fifo, lanes) = (microseconds(self.less), microseconds(self.more));
        let rows = overall(self.less, HEARTBEAT)? / overall(self.more, HEARTBEAT)?;
        let delay = Shared::of([&fifo, &lanes])
            .samples(Metric::P99)?
            .difference(rows, Metric::P99, NOISE);
        let held = match [self.less, self.more].map(elections) {
            [0, 0] => "Neither mailbox causes an election".to_owned(),
            [fifo, lanes] => format!("Elections: {fifo} with one queue, {lanes} with lanes"),
        };
        Some(format!(
            " The delay of heartbeats is {}. {held}.",
            latency(delay, self.figures(HEARTBEAT)?)
        ))
    }
}

/// Describes a ratio of times. It names the figures of its rows, unless it has named its own.
fn latency(found: Difference, [less, more]: [String; 2]) -> String {
    let rows = match phrases::basis(found).as_str() {
        "" => format!(" ({less} ms against {more} ms)"),
        _ => String::new(),
    };
    phrases::latency(found) + &rows + &phrases::untested(found.ratio.trials)
}

/// Says what each control changes; none without controls.
pub(super) fn answer(context: &Context<'_>) -> Option<String> {
    let controls = controls(context);
    let sentences: Vec<String> = controls.iter().filter_map(Control::answer).collect();
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

/// Gives the figures of each control.
pub(super) fn findings(context: &Context<'_>) -> Vec<String> {
    let controls = controls(context);
    controls.iter().filter_map(Control::finding).collect()
}

/// Plots the measures, with a pair of bars for each control.
pub(crate) fn figure(context: &Context<'_>) -> Option<Figure> {
    let controls = controls(context);
    controls.first()?;
    let sides: [Vec<&Group<'_>>; 2] = [
        controls.iter().map(|it| it.less).collect(),
        controls.iter().map(|it| it.more).collect(),
    ];
    let quantity = |(axis, measure): (&str, Measure)| {
        let point = |(place, group): (usize, &&Group<'_>)| Point {
            place,
            value: match (overall(group, measure), measure) {
                (Some(value), _) => PointValue::Known(DrawnEstimate {
                    value,
                    interval: None,
                }),
                (None, Measure::P99) => PointValue::BeyondTimeout,
                (None, _) => PointValue::Unknown,
            },
            trials: measure.by_trial(group),
        };
        let bars = |side: &Vec<&Group<'_>>| side.iter().enumerate().map(point).collect();
        Quantity {
            axis: axis.to_owned(),
            name: axis.to_owned(),
            points: sides.iter().map(bars).collect(),
            ..Quantity::default()
        }
    };
    let names = |control: &Control<'_, '_>| {
        let [less, more] = control.values();
        match control.feature {
            Feature::Batches => [
                "batch".to_owned(),
                format!("batch {less}"),
                format!("batch {more}"),
            ],
            Feature::Room => [
                "size".to_owned(),
                format!("size {less}"),
                format!("size {more}"),
            ],
            Feature::Lanes => ["order", "one queue", "lanes"].map(str::to_owned),
        }
    };
    let column =
        |nth: usize| -> Vec<String> { controls.iter().map(|it| names(it)[nth].clone()).collect() };
    let mut plot = sweep::draw(&sweep::Sweep {
        heading: heading("actors", "The consensus actor under overload"),
        what: "What each control changes".to_owned(),
        axis: "control".to_owned(),
        places: column(0),
        bars: true,
        series: vec![
            (column(1).join("; "), Colour::Hue(1)),
            (column(2).join("; "), Colour::Hue(0)),
        ],
        quantities: [
            ("successful operations/s", Measure::Throughput),
            ("p99 response time (ms)", Measure::P99),
            ("refusals/s", REFUSALS),
            ("heartbeat (ms)", HEARTBEAT),
        ]
        .map(quantity)
        .into(),
    });
    // The single trials show the spread, so nothing is to be said about missing intervals.
    plot.caption = plot
        .caption
        .replace(sweep::NO_WHISKER, "")
        .trim()
        .to_owned();
    let what = "The bars show all trials together. Each pair has a load of its own, so compare only within a pair.";
    let mut figure = Figure::from_plot(plot, what);
    figure.caption = figure.caption.then(trials::in_caption(&sides.concat()));
    Some(figure)
}
