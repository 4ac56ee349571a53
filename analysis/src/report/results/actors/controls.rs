//! The controls of the experiment: pairs of overloaded configurations that differ in one setting of the actors.

use telegraft_formats::settings::Setting;

use super::{
    DEPTH, HEARTBEAT, Measure, REFUSALS, SYNCS, conditions, differ_only_in, elections, has_lanes,
    overall, overloaded, shown,
};
use crate::groups::group::Group;
use crate::groups::metric::{Metric, TrialValue};
use crate::groups::pairing::{Difference, Shared, difference};
use crate::plots::Colour;
use crate::plots::sweep::{self, DrawnEstimate, Point, PointValue, Quantity};
use crate::report::cells::heading;
use crate::report::context::Context;
use crate::report::document::Figure;
use crate::report::lists::listed;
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
    fn name(self) -> &'static str {
        match self {
            Feature::Batches => "batching",
            Feature::Room => "the size of the mailbox",
            Feature::Lanes => "the order of the mailbox",
        }
    }

    /// Returns what it teaches if the throughput with less of it is seen to have this ratio to that with more.
    fn lesson(self, ratio: f64) -> &'static str {
        match (self, ratio) {
            (Feature::Batches, ..0.5) => "Batching is what makes an actor fast enough for Raft.",
            (Feature::Batches, ..1.0) => "Batching makes the actors faster.",
            (Feature::Batches, _) => "Larger batches make the actors slower here.",
            (Feature::Room, ..1.0) => "An actor's mailbox costs throughput if it is too small.",
            (Feature::Room, _) => "An actor's mailbox costs throughput if it is too large.",
            (Feature::Lanes, ..1.0) => "Lanes make an actor faster than one queue does.",
            (Feature::Lanes, _) => "One queue makes an actor faster than lanes do.",
        }
    }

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
        let [less, more] = [self.less, self.more].map(|group| shown(group, measure));
        Some([less?, more?].map(|it| it.to_string()))
    }

    fn difference(&self, metric: Metric) -> Option<Difference> {
        difference(self.less, self.more, whole(self.more), metric)
    }

    /// Describes the two configurations, each after `with`.
    fn sides(&self) -> [String; 2] {
        self.values()
            .map(|value| match (self.feature, value.as_str()) {
                (Feature::Batches, "1") => "one message at a time".to_owned(),
                (Feature::Batches, _) => format!("batches of up to {value}"),
                (Feature::Room, _) => format!("a mailbox for {value} requests"),
                (Feature::Lanes, "lanes") => value,
                (Feature::Lanes, _) => "one queue".to_owned(),
            })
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
        let (load, subject) = (
            conditions(self.more, Some(self.feature.setting())),
            self.subject(),
        );
        Some(if let Some(range) = found.unseen_range() {
            format!(
                "With {load}, the trials show no clear effect of {} on the throughput ({range}).",
                self.feature.name()
            )
        } else {
            format!(
                "With {load}, {subject} gives {}{}.",
                phrases::operations(found),
                phrases::untested(found.ratio.trials)
            )
        })
    }

    /// Gives the two rates.
    fn rates(&self) -> Option<String> {
        let ([less, more], [of_less, of_more]) = (self.sides(), self.figures(Measure::Throughput)?);
        Some(format!(
            "The cluster handles {of_less} operations a second with {less}, and {of_more} with {more} ({}).",
            Setting::Clients.phrase(self.more.any())
        ))
    }

    /// Gives the figures that clients see, and then says what the leader does differently.
    fn finding(&self) -> Option<String> {
        let p99 = self.difference(Metric::P99).zip(self.figures(Measure::P99));
        let p99 = p99.map(|(found, figures)| times("The p99", found, figures));
        let inside = match self.feature {
            Feature::Batches => self.leader("syncs", "times", SYNCS),
            Feature::Room => self.leader("refuses", "requests", REFUSALS),
            Feature::Lanes => self.heartbeats(),
        };
        Some(
            [
                self.rates()?,
                p99.unwrap_or_default(),
                inside.unwrap_or_default(),
            ]
            .concat(),
        )
    }

    /// Compares how often the leader does something, unless it never does.
    fn leader(&self, verb: &str, unit: &str, measure: Measure) -> Option<String> {
        let happens = |group| overall(group, measure).is_some_and(|rate| rate > 0.0);
        let [less, more] = self.figures(measure)?;
        (happens(self.less) || happens(self.more))
            .then(|| format!(" The leader {verb} {less} against {more} {unit} a second."))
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
        let delay = Shared::of([&fifo, &lanes]).difference(None, Metric::P99, NOISE)?;
        let held = match [self.less, self.more].map(elections) {
            [0, 0] => "Neither mailbox causes an election".to_owned(),
            [fifo, lanes] => format!("Elections: {fifo} with one queue, {lanes} with lanes"),
        };
        let delay = times("The delay of heartbeats", delay, self.figures(HEARTBEAT)?);
        Some(format!("{delay} {held}."))
    }
}

/// Gives two times of the table, and warns if the trials do not show that they differ.
fn times(what: &str, found: Difference, [less, more]: [String; 2]) -> String {
    let doubt = phrases::unseen(found).unwrap_or_else(|| phrases::untested(found.ratio.trials));
    format!(" {what} is {less} against {more} ms{doubt}.")
}

/// Returns the lesson of the control that changes the throughput most, and the rates of this control.
pub(crate) fn lesson(context: &Context<'_>) -> Option<[String; 2]> {
    let controls = controls(context);
    let seen = controls.iter().filter_map(|it| {
        let found = it.difference(Metric::OkPerS).filter(Difference::is_seen)?;
        Some((it, found.ratio.value))
    });
    let size = |ratio: f64| ratio.ln().abs();
    if let Some((control, ratio)) = seen.max_by(|one, other| size(one.1).total_cmp(&size(other.1)))
    {
        return Some([control.feature.lesson(ratio).to_owned(), control.rates()?]);
    }
    let name = |it: &Control<'_, '_>| {
        it.feature.name().to_owned() + &phrases::range(it.difference(Metric::OkPerS))
    };
    let names: Vec<String> = controls.iter().map(name).collect();
    let rates = controls.first()?.rates()?;
    let lesson = format!(
        "The trials do not show that {} changes the actors' speed.",
        listed(&names, "or")
    );
    Some([lesson, rates])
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

/// Plots throughput and p99, with a column for each control.
pub(crate) fn figure(context: &Context<'_>) -> Option<Figure> {
    let controls = controls(context);
    controls.first()?;
    let panel = |control: &Control<'_, '_>, axis: &str, measure: Measure| {
        let point = |(place, group): (usize, &Group<'_>)| Point {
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
        let (title, name, places) = match control.feature {
            Feature::Batches => ("Batching", "batch", control.values()),
            Feature::Room => ("Mailbox size", "size", control.values()),
            Feature::Lanes => (
                "Mailbox order",
                "order",
                ["fifo", "lanes"].map(str::to_owned),
            ),
        };
        let bars = [control.less, control.more].into_iter().enumerate();
        Quantity {
            title: title.to_owned(),
            axis: axis.to_owned(),
            name: axis.to_owned(),
            across: Some((name.to_owned(), places.into())),
            points: vec![bars.map(point).collect()],
            ..Quantity::default()
        }
    };
    let rows = [
        ("operations/s", Measure::Throughput),
        ("p99 (ms)", Measure::P99),
    ];
    let panels =
        rows.map(|(axis, measure)| controls.iter().map(move |it| panel(it, axis, measure)));
    let mut plot = sweep::draw(&sweep::Sweep {
        heading: heading("actors", "The consensus actor under overload"),
        what: "Throughput and p99 response time, with a pair of bars for each control".to_owned(),
        bars: true,
        series: vec![(String::new(), Colour::Hue(0))],
        quantities: panels.into_iter().flatten().collect(),
        ..sweep::Sweep::default()
    });
    // The single trials show the spread, so nothing is to be said about missing intervals.
    plot.caption = plot
        .caption
        .replace(sweep::NO_WHISKER, "")
        .trim()
        .to_owned();
    let loads: Vec<String> = controls
        .iter()
        .map(|it| Setting::Clients.amount(it.more.any()))
        .collect();
    let what = format!(
        "Each column changes one thing. From left to right, the columns have {} clients. The bars show all \
         trials together.",
        listed(&loads, "and")
    );
    let mut figure = Figure::from_plot(plot, &what);
    let groups: Vec<_> = controls.iter().flat_map(|it| [it.less, it.more]).collect();
    figure.caption = figure.caption.then(trials::in_caption(&groups));
    Some(figure)
}
