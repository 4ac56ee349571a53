//! How the consensus actor and its mailbox bear an overload.

use telegraft_loadgen::results::{EventKind, LatencyUs, ReplicaMailbox};

use crate::groups::differences::differing;
use crate::groups::group::Group;
use crate::groups::metric::{Metric, TrialValue};
use crate::groups::pairing::{Difference, difference, difference_in};
use crate::input::cluster::Rate;
use crate::input::run::Run;
use crate::number::{count, sig3};
use crate::plots::Colour;
use crate::plots::sweep::{self, DrawnEstimate, Point, PointValue, Quantity};
use crate::report::cells::{self, count_f64, heading, ms};
use crate::report::context::Context;
use crate::report::document::Figure;
use crate::report::lists::distinct;
use crate::report::phrases::{self, whole};
use crate::report::table::{Cell, Column, Table};

const CAPTION: &str = "\
Clients send without a pause, and at least four threads of each replica take their requests. `lanes`: the actor takes the messages of its peers and its log before those of clients. \
`fifo`: all wait in one queue. *Depth*: the messages in the mailbox when the leader's actor wakes up. *Batch*: the \
messages that it then takes. *Heartbeat*: from sending one until the first answer is handled. Depth and heartbeat are the \
p99 of a trial's worst second. Each number is the mean of the valid trials; elections are summed.";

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
type Measure = fn(&Run) -> Option<f64>;

const THROUGHPUT: Measure = |run| Some(run.ok_per_s());
const DEPTH: Measure = |run| run.cluster.as_ref()?.actor.depth;
const BATCH: Measure = |run| run.cluster.as_ref()?.actor.batch.map(Rate::per_s);
const REFUSALS: Measure = |run| run.cluster.as_ref()?.actor.refusals.map(Rate::per_s);
const HEARTBEAT: Measure = |run| run.cluster.as_ref()?.actor.heartbeat_ms;
const P99: Measure = |run| match run.rows.last()?.response_p99_us {
    LatencyUs::Known(us) => Some(ms(us)),
    LatencyUs::BeyondTimeout => Some(f64::INFINITY),
    LatencyUs::None => None,
};

/// The mean over the valid trials. A geometric one could not take the trials without a refusal.
fn mean(group: &Group<'_>, measure: Measure) -> Option<f64> {
    let trials = group.per_trial(measure);
    // A mean without the trials whose p99 is beyond the timeout would be too low.
    let is_whole = !trials.is_empty() && !trials.contains(&f64::INFINITY);
    is_whole.then(|| trials.iter().sum::<f64>() / count_f64(trials.len() as u64))
}

fn elections(group: &Group<'_>) -> u64 {
    let events = group.valid().flat_map(|run| &run.events);
    events
        .filter(|event| event.event == EventKind::Leader)
        .count() as u64
}

/// The overloaded configurations, by their clients. Lanes come before one queue.
fn overloaded<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let groups = context.groups.iter();
    let mut groups: Vec<_> = groups
        .filter(|group| context.is_overload(group) && mean(group, DEPTH).is_some())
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
    let is_free = |(name, ..): &(&str, _, _)| ["clients", "connections", "mailbox"].contains(name);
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
            [THROUGHPUT, DEPTH, BATCH, REFUSALS, HEARTBEAT].map(|it| Cell::number(mean(group, it))),
        );
        cells.push(Cell::count(elections(group)));
        cells.push(mean(group, P99).map_or(Cell::BeyondTimeout, |ms| Cell::number(Some(ms))));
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
    let number = |group, measure| mean(group, measure).map(sig3);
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
    let refused = match mean(heaviest, REFUSALS)? {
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
    let microseconds = |run: &Run| Some(TrialValue::Known(HEARTBEAT(run)? * 1e3));
    let heartbeat = difference_in(fifo, lanes, Metric::P99, microseconds);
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
            sig3(mean(fifo, HEARTBEAT)?),
            sig3(mean(lanes, HEARTBEAT)?)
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
            value: mean(group, measure).map_or(PointValue::Unknown, |value| {
                PointValue::Known(DrawnEstimate {
                    value,
                    interval: None,
                })
            }),
            trials: group.per_trial(measure),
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
            ("successful operations/s", THROUGHPUT),
            ("p99 response time (ms)", P99),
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
    Some(Figure::from_plot(plot, "Means over the valid trials."))
}
