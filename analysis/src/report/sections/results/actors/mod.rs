//! How the consensus actor and its mailbox bear an overload.

mod controls;
mod strain;

pub(crate) use controls::{figure, verdicts};
use telegraft_formats::results::{LogStorage, ReplicaMailbox};
use telegraft_formats::settings::Setting;

use crate::groups::differences::same_but;
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::cluster::{Actor, Rate};
use crate::input::run::{Run, sum};
use crate::lists::listed;
use crate::number::{Number, count, mean};
use crate::report::document::{Cell, Column, Table, TableId, Text};
use crate::report::wording::caveats::{far_behind, lag};
use crate::report::wording::cells;
use crate::report::wording::context::Context;
use crate::report::wording::phrases::{self, main_op};

/// The settings that the experiment varies. The first two have columns of their own.
const VARIED: [Setting; 5] = [
    Setting::Clients,
    Setting::Mailbox,
    Setting::Batch,
    Setting::MailboxSize,
    Setting::Durability,
];

const CAPTION: &str = "\
Closed loop without think time; each replica serves requests on at least 4 threads. The default priority mailbox (`lanes`) puts peer \
and log messages before client requests; `fifo` is a single queue. *Batch*: messages that the leader's actor dequeues at once. \
*Heartbeat*: time from sending a heartbeat until the first response is processed (a trial's highest per-second p99). Batch, rejections, \
heartbeat and the leader's fsyncs are means over trials.";

/// Explains the columns that the table in a paper leaves out.
const DETAILS: &str = " \
*Depth*: queue depth when the actor wakes up, aggregated like the heartbeat delay. Elections are summed. *Lag*: maximum \
replication lag in any trial, in entries.";

const COLUMNS: [Column; 14] = [
    Column::text("workload", "workload"),
    Column::text("replicas", "replicas"),
    Column::text("clients", "clients"),
    Column::text("mailbox", "mailbox"),
    Column::text("settings", "settings"),
    Column::number("ops_per_s", "throughput", "ops/s"),
    Column::number("depth", "depth", ""),
    Column::number("batch", "batch", ""),
    Column::number("refusals_per_s", "rejections", "1/s"),
    Column::number("heartbeat_ms", "heartbeat", "ms"),
    Column::number("elections", "elections", ""),
    Column::number("p99_ms", "p99", "ms"),
    Column::number("lag_entries", "lag", ""),
    Column::number("syncs_per_s", "fsyncs", "1/s"),
];

/// A metric that each run measures.
#[derive(Clone, Copy)]
enum RunMetric {
    /// A metric of the consensus actor. A group's value is the mean of its trials.
    OfActor(fn(&Actor) -> Option<f64>),
    Throughput,
    P99,
}

const DEPTH: RunMetric = RunMetric::OfActor(|actor| actor.depth);
const BATCH: RunMetric = RunMetric::OfActor(|actor| actor.batch.map(Rate::per_s));
const REFUSALS: RunMetric = RunMetric::OfActor(|actor| actor.refusals.map(Rate::per_s));
const SYNCS: RunMetric = RunMetric::OfActor(|actor| actor.syncs.map(Rate::per_s));
const HEARTBEAT: RunMetric = RunMetric::OfActor(|actor| actor.heartbeat_ms);

impl RunMetric {
    fn by_trial(self, group: &Group<'_>) -> Vec<f64> {
        group.per_trial(|run| self.of(run, group))
    }

    fn of(self, run: &Run, group: &Group<'_>) -> Option<f64> {
        match self {
            RunMetric::OfActor(of) => of(&run.cluster.as_ref()?.actor),
            RunMetric::Throughput => Some(run.ok_per_s()),
            RunMetric::P99 => Some(Metric::P99.of(run, main_op(group))?.known()? / 1e3),
        }
    }
}

/// Returns the figure of all trials together.
fn overall(group: &Group<'_>, measure: RunMetric) -> Option<f64> {
    match measure {
        RunMetric::OfActor(_) => mean(&measure.by_trial(group)),
        RunMetric::Throughput => group.ok_per_s(main_op(group)),
        RunMetric::P99 => Some(group.figure(main_op(group), Metric::P99).known()?.value / 1e3),
    }
}

/// Returns the value of [`overall`], rounded as in the tables.
fn shown(group: &Group<'_>, measure: RunMetric) -> Option<Number> {
    overall(group, measure).map(Number::sig3)
}

fn elections(group: &Group<'_>) -> u64 {
    sum(group.valid_runs.iter().map(|run| run.leader_changes()))
}

/// The overloaded configurations, by their clients, syncs and bounds. Lanes come before one queue.
fn overloaded<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let mut groups = context.select(|it| context.is_overload(it) && overall(it, DEPTH).is_some());
    groups.sort_by_key(|group| {
        let row = group.config();
        let bounds = [Setting::Batch, Setting::MailboxSize].map(|it| it.rank(row).to_bits());
        (
            &row.workload,
            row.replicas,
            row.clients,
            row.durability == LogStorage::NotSynced,
            bounds,
            !has_lanes(group),
        )
    });
    groups
}

/// Names the settings of the experiment that do not have their defaults, except the clients and one that is `compared`.
fn in_words(group: &Group<'_>, compared: Option<Setting>) -> Vec<String> {
    let row = group.config();
    let unusual = VARIED[1..]
        .iter()
        .filter(|it| Some(**it) != compared && it.is_unusual(row));
    unusual.map(|it| phrases::setting(*it, row)).collect()
}

/// Names the clients and the unusual settings of the experiment, except one that the sentence compares.
fn conditions(group: &Group<'_>, compared: Option<Setting>) -> String {
    let mut named = vec![Setting::Clients.phrase(group.config())];
    named.extend(in_words(group, compared));
    listed(&named, "and")
}

fn has_lanes(group: &Group<'_>) -> bool {
    group.config().mailbox == ReplicaMailbox::Lanes
}

pub(crate) fn table(context: &Context<'_>) -> Table {
    captioned(context, &format!("{CAPTION}{DETAILS}"))
}

fn captioned(context: &Context<'_>, caption: &str) -> Table {
    let groups = overloaded(context);
    let is_one_set = groups.iter().all(|it| same_but(it, groups[0], &VARIED));
    let settings = |group: &Group<'_>| -> Vec<String> {
        let unusual = VARIED[2..]
            .iter()
            .filter(|it| it.is_unusual(group.config()));
        unusual.map(|it| it.phrase(group.config())).collect()
    };
    let has_settings = groups.iter().any(|group| !settings(group).is_empty());
    let mut table = context.table(TableId::Actors, caption, &groups, &COLUMNS);
    for group in groups {
        let row = group.config();
        let named = |text: String| Cell::Text(text).only_if(!is_one_set);
        let mut cells = vec![
            named(format!("{}{}", row.workload, group.label)),
            named(row.replicas.to_string()),
            Cell::text(count(row.clients as u64)),
            Cell::text(&row.mailbox).marked_if(cells::has_many_invalid(group)),
            match settings(group).join(", ") {
                _ if !has_settings => Cell::Unknown,
                none if none.is_empty() => Cell::text("defaults"),
                some => Cell::Text(some),
            },
        ];
        let metrics = [RunMetric::Throughput, DEPTH, BATCH, REFUSALS, HEARTBEAT];
        cells.extend(metrics.map(|it| Cell::number(overall(group, it))));
        cells.push(Cell::count(elections(group)));
        cells.push(
            overall(group, RunMetric::P99).map_or(Cell::BeyondTimeout, |ms| Cell::number(Some(ms))),
        );
        let lags = group.per_trial(lag).into_iter();
        cells.push(lags.max().map_or(Cell::Unknown, Cell::count));
        cells.push(Cell::number(overall(group, SYNCS)));

        table.row(cells);
    }
    table.without_empty_columns()
}

/// Returns the table for a paper. It has the mailbox among the settings, and names these as sentences do.
pub(crate) fn paper_table(context: &Context<'_>) -> Table {
    let is_detail =
        |column: &Column, _: &[&Cell]| ["depth", "elections", "lag_entries"].contains(&column.key);
    let mut table = captioned(context, CAPTION).without_columns(is_detail);
    if let [Some(mailbox), Some(settings)] = ["mailbox", "settings"].map(|it| table.position(it)) {
        for (row, group) in table.rows.iter_mut().zip(overloaded(context)) {
            let words = in_words(group, None);
            if !words.is_empty() {
                row[settings] = Cell::text(words.join(", "));
            }
            row[settings] = row[settings].clone().marked_if(row[mailbox].is_marked());
        }
        table.remove_column(mailbox);
    }
    table
}

/// Gives the verdict on each bet. Without controls, it says how large the batches are.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let verdicts = verdicts(context).into_iter();
    let each = Vec::from_iter(verdicts.map(|it| it.judgement + &it.gain));
    match each.as_slice() {
        [] => strain::batches(&overloaded(context)),
        each => Some(format!("Under overload, {}.", each.join("; "))),
    }
}

/// Returns a paragraph for each hypothesis.
pub(crate) fn evidence(context: &Context<'_>) -> Vec<Text> {
    let verdicts = verdicts(context).into_iter();
    verdicts.map(|it| Text::plain(it.paragraph)).collect()
}

/// Gives the evidence of the controls. Then says how batches grow, why the leader refuses, and whether all replicas keep up.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let groups = overloaded(context);
    let mut found = evidence(context);
    // Without controls, the section's answer already describes the batches.
    let batches = strain::batches(&groups).filter(|_| !found.is_empty());
    let refusals = groups.iter().filter_map(|group| strain::refusals(group));
    let strains = batches.into_iter().chain(refusals);
    found.extend(strains.chain(far_behind(context, &groups)).map(Text::plain));
    found
}
