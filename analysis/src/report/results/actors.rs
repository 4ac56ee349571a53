//! How the consensus actor and its mailbox bear an overload.

use telegraft_loadgen::results::ReplicaMailbox;
use telegraft_loadgen::settings::Setting;

use crate::groups::differences::differing;
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::groups::pairing::{Difference, are_pairs, difference};
use crate::groups::settings::Aspect;
use crate::input::cluster::{Actor, Rate};
use crate::input::run::sum;
use crate::number::{count, sig3};
use crate::plots::Colour;
use crate::plots::sweep::{self, DrawnEstimate, Point, PointValue, Quantity};
use crate::report::cells::{self, heading};
use crate::report::context::Context;
use crate::report::document::Figure;
use crate::report::lists::distinct;
use crate::report::phrases::{self, whole};
use crate::report::table::{Cell, Column, Table};
use crate::report::trials;
use crate::stats::{self, NOISE, Sample};

const CAPTION: &str = "\
Clients send without a pause, and at least four threads of each replica take their requests. `lanes`: the actor takes the messages of its peers and its log before those of clients. \
`fifo`: all wait in one queue. *Depth*: the messages in the mailbox when the leader's actor wakes up. *Batch*: the \
messages that it then takes. *Heartbeat*: from sending one until the first answer is handled. Depth and heartbeat are the \
p99 of a trial's worst second. Depth, batch, refusals and heartbeat are means of the trials; elections are summed.";

const COLUMNS: [Column; 11] = [
    Column::text("workload", "workload"),
    Column::text("replicas", "replicas"),
    Column::text("clients", "clients"),
    Column::text("mailbox", "mailbox"),
    Column::number("ops_per_s", "throughput", "ops/s"),
    Column::number("depth", "depth", ""),
    Column::number("batch", "batch", ""),
    Column::number("refusals_per_s", "refusals", "1/s"),
    Column::number("heartbeat_ms", "heartbeat", "ms"),
    Column::number("elections", "elections", ""),
    Column::number("p99_ms", "p99", "ms"),
];

/// Something that is measured in each run.
#[derive(Clone, Copy)]
enum Measure {
    /// Its figure is the mean of the trials.
    OfActor(fn(&Actor) -> Option<f64>),
    Throughput,
    P99,
}

const DEPTH: Measure = Measure::OfActor(|actor| actor.depth);
const BATCH: Measure = Measure::OfActor(|actor| actor.batch.map(Rate::per_s));
const REFUSALS: Measure = Measure::OfActor(|actor| actor.refusals.map(Rate::per_s));
const HEARTBEAT: Measure = Measure::OfActor(|actor| actor.heartbeat_ms);

impl Measure {
    fn by_trial(self, group: &Group<'_>) -> Vec<f64> {
        group.per_trial(|run| match self {
            Measure::OfActor(of) => of(&run.cluster.as_ref()?.actor),
            Measure::Throughput => Some(run.ok_per_s()),
            Measure::P99 => Some(Metric::P99.of(run, whole(group))?.known()? / 1e3),
        })
    }
}

/// Returns the figure of all trials together.
fn overall(group: &Group<'_>, measure: Measure) -> Option<f64> {
    match measure {
        Measure::OfActor(_) => Some(stats::rate(&equally_weighted(group, measure, 1.0))?.value),
        Measure::Throughput => group.ok_per_s(whole(group)),
        Measure::P99 => Some(group.figure(whole(group), Metric::P99).known()?.value() / 1e3),
    }
}

/// Returns the trials' values times `scale`, in the form whose rate is their mean.
fn equally_weighted(group: &Group<'_>, measure: Measure, scale: f64) -> Vec<(f64, f64)> {
    let trials = measure.by_trial(group).into_iter();
    trials.map(|value| (value * scale, 1.0)).collect()
}

fn elections(group: &Group<'_>) -> u64 {
    sum(group.counted.iter().map(|run| run.leader_changes()))
}

/// The overloaded configurations, by their clients. Lanes come before one queue.
fn overloaded<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let groups = context.groups.iter();
    let mut groups: Vec<_> = groups
        .filter(|group| context.is_overload(group) && overall(group, DEPTH).is_some())
        .collect();
    groups.sort_by_key(|group| {
        let row = group.any();
        (&row.workload, row.replicas, row.clients, !has_lanes(group))
    });
    groups
}

/// Those of them that differ from the first only in clients and mailbox.
fn compared<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let all = overloaded(context);
    let is_free = |(name, ..): &(Aspect, _, _)| {
        matches!(
            name,
            Aspect::Of(Setting::Clients | Setting::Mailbox) | Aspect::Connections
        )
    };
    let is_similar = |group: &&Group<'_>| {
        differing(group, all[0]).is_some_and(|changed| changed.iter().all(is_free))
    };
    all.iter().copied().filter(is_similar).collect()
}

fn has_lanes(group: &Group<'_>) -> bool {
    group.any().mailbox == ReplicaMailbox::Lanes
}

pub(crate) fn table(context: &Context<'_>) -> Table {
    let groups = overloaded(context);
    let is_one_set = compared(context).len() == groups.len();
    let mut table = context.table("actors", CAPTION, &groups, &COLUMNS);
    for group in groups {
        let row = group.any();
        let named = |text: String| {
            if is_one_set {
                Cell::Unknown
            } else {
                Cell::Text(text)
            }
        };
        let mut cells = vec![
            named(format!("{}{}", row.workload, group.label)),
            named(row.replicas.to_string()),
            Cell::text(count(row.clients as u64)),
            Cell::text(&row.mailbox),
        ];
        cells.extend(
            [Measure::Throughput, DEPTH, BATCH, REFUSALS, HEARTBEAT]
                .map(|it| Cell::number(overall(group, it))),
        );
        cells.push(Cell::count(elections(group)));
        cells.push(
            overall(group, Measure::P99).map_or(Cell::BeyondTimeout, |ms| Cell::number(Some(ms))),
        );
        if cells::has_many_invalid(group) {
            cells[3] = cells[3].clone().marked();
        }
        table.row(cells);
    }
    table.notes = context.left_out();
    table.without_empty_columns()
}

/// Says what the heaviest load does to the actor, and what the lanes change then.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let groups = compared(context);
    let lightest = *groups.first()?;
    let most = groups.last()?.any().clients;
    let heaviest = *groups.iter().find(|group| group.any().clients == most)?;
    let clients = |group: &Group<'_>| count(group.any().clients as u64);
    let number = |group, measure| overall(group, measure).map(sig3);
    let mut text = format!(
        "The consensus actor handles the messages that wait in one batch: {} on average with {} clients",
        number(lightest, BATCH)?,
        clients(lightest)
    );
    if most > lightest.any().clients {
        text += &format!(
            ", and {} with {}",
            number(heaviest, BATCH)?,
            clients(heaviest)
        );
    }
    let refused = match overall(heaviest, REFUSALS)? {
        0.0 => "no request".to_owned(),
        rate => format!("{} requests a second", sig3(rate)),
    };
    text += &format!(
        ". With {} clients, the mailbox reaches a depth of {} messages, and the leader refuses {refused}.",
        clients(heaviest),
        number(heaviest, DEPTH)?
    );
    let fifo = groups
        .last()
        .filter(|group| has_lanes(heaviest) && !has_lanes(group));
    Some(
        text + &fifo
            .and_then(|fifo| lanes_against(heaviest, fifo))
            .unwrap_or_default(),
    )
}

/// Compares lanes with one queue under the same load.
fn lanes_against(lanes: &Group<'_>, fifo: &Group<'_>) -> Option<String> {
    let microseconds = |group| Sample::rate(&equally_weighted(group, HEARTBEAT, 1e3));
    let is_paired = are_pairs(&fifo.counted, &lanes.counted);
    let heartbeat = microseconds(fifo).zip(microseconds(lanes));
    let heartbeat =
        heartbeat.map(|(of, to)| Difference::between(&of, &to, is_paired, Metric::P99, NOISE));
    let [rate, p99] =
        [Metric::OkPerS, Metric::P99].map(|metric| difference(fifo, lanes, whole(lanes), metric));
    let mut text = format!(
        " With one queue instead of lanes, the cluster then handles {}",
        phrases::operations(rate?)
    );
    text += &p99.map_or(String::new(), |p99| {
        format!(", and its p99 response time is {}", phrases::latency(p99))
    });
    if let Some(heartbeat) = heartbeat {
        text += &format!(
            ". The delay of heartbeats is {} ({} ms against {} ms)",
            phrases::latency(heartbeat),
            sig3(overall(fifo, HEARTBEAT)?),
            sig3(overall(lanes, HEARTBEAT)?)
        );
    }
    let held = [lanes, fifo].map(elections);
    text += &match held {
        [0, 0] => ". Neither mailbox causes an election.".to_owned(),
        [lanes, fifo] => format!(". Elections: {fifo} with one queue, {lanes} with lanes."),
    };
    let known = || [rate, p99, heartbeat].into_iter().flatten();
    if held == [0, 0] && known().all(|found: Difference| found.p.is_some() && !found.is_sure()) {
        text += " So even under this load the lanes make no difference that the trials can show.";
    }
    Some(text)
}

/// Plots the measures by the number of clients, with a line for each mailbox.
pub(crate) fn figure(context: &Context<'_>) -> Option<Figure> {
    let groups = compared(context);
    groups.first()?;
    let places = distinct(groups.iter().map(|group| group.any().clients));
    let mailboxes = distinct(groups.iter().map(|group| has_lanes(group)));
    let quantity = |(axis, measure): (&str, Measure)| {
        let point = |group: &&Group<'_>| Point {
            place: places.partition_point(|clients| *clients < group.any().clients),
            value: overall(group, measure).map_or(PointValue::Unknown, |value| {
                PointValue::Known(DrawnEstimate {
                    value,
                    interval: None,
                })
            }),
            trials: measure.by_trial(group),
        };
        let line = |lanes: &bool| {
            groups
                .iter()
                .filter(|it| has_lanes(it) == *lanes)
                .map(point)
                .collect()
        };
        Quantity {
            axis: axis.to_owned(),
            name: axis.to_owned(),
            points: mailboxes.iter().map(line).collect(),
            ..Quantity::default()
        }
    };
    let series = |lanes: &bool| {
        if *lanes {
            ("lanes".to_owned(), Colour::Hue(0))
        } else {
            ("one queue (fifo)".to_owned(), Colour::Hue(1))
        }
    };
    let mut plot = sweep::draw(&sweep::Sweep {
        heading: heading("actors", "The consensus actor under overload"),
        what: "The leader's mailbox by number of clients".to_owned(),
        axis: "clients".to_owned(),
        places: places
            .iter()
            .map(|clients| count(*clients as u64))
            .collect(),
        bars: false,
        series: mailboxes.iter().map(series).collect(),
        quantities: [
            ("mailbox depth (messages)", DEPTH),
            ("batch (messages)", BATCH),
            ("refusals/s", REFUSALS),
            ("heartbeat (ms)", HEARTBEAT),
            ("successful operations/s", Measure::Throughput),
            ("p99 response time (ms)", Measure::P99),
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
    let mut figure = Figure::from_plot(plot, "The lines show all trials together.");
    figure.caption = figure.caption.then(trials::in_caption(&groups));
    Some(figure)
}
