//! The tables and findings on the consensus actor and its mailbox under overload.

mod controls;

use std::collections::BTreeMap;

pub(crate) use controls::{figure, verdicts};
use telegraft_formats::results::SettingValue;
use telegraft_formats::results::{LogStorage, ReplicaMailbox};
use telegraft_formats::settings::Setting;
use telegraft_formats::workload::AS_NEEDED;

use super::stages;
use crate::groups::differences::differ_only_in_settings;
use crate::groups::group::{Group, main_op};
use crate::groups::metric::Metric;
use crate::input::cluster::ActorMetrics;
use crate::input::run::{Run, sum};
use crate::number::{Number, all_digits, mean, sig3};
use crate::prose::{listed, text_if};
use crate::report::context::Context;
use crate::report::document::{Cell, Column, ColumnKind, Table, TableId, Text, are_unknown};
use crate::report::wording::caveats::{far_behind, lag, workload_and_load};
use crate::report::wording::cells;
use crate::report::wording::phrases;
use crate::stats;

/// The settings that the experiment varies. The first two have columns of their own.
const VARIED: [Setting; 5] = [
    Setting::Clients,
    Setting::Mailbox,
    Setting::Batch,
    Setting::MailboxSize,
    Setting::Durability,
];

const CAPTION: &str = "\
Each replica serves requests on at least 4 threads. The default priority mailbox (`lanes`) puts peer \
and log messages before client requests; `fifo` is a single queue. *Batch*: messages that the leader's actor dequeues at once. \
*Heartbeat*: time from sending a heartbeat until the first response is processed (a trial's highest per-second p99). Batch, rejections, \
heartbeat and the leader's fsyncs are means over trials.";

/// Explains the column that only the table in a paper has.
const COMMIT_CAPTION: &str = " *Commit*: mean time from proposal to commit, averaged over trials. It excludes the wait in the mailbox.";

/// Explains the columns that the table in a paper leaves out.
const DETAILS: &str = " \
*Depth*: queue depth when the actor wakes up, aggregated like the heartbeat delay, so it misses rare peaks. \
Elections are summed. *Lag*: maximum \
replication lag in any trial, in entries.";

const COLUMNS: [Column; 17] = [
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
    Column::P99,
    Column::number("lag_entries", "lag", ""),
    Column::number("syncs_per_s", "fsyncs", "1/s"),
    Column::interval("ops_per_s_95", "throughput 95 % CI", "ops/s"),
    Column::interval("heartbeat_95_ms", "heartbeat 95 % CI", "ms"),
    Column::interval("p99_95_ms", "p99 95 % CI", "ms").of(Metric::P99),
];

const PAPER_COLUMNS: [Column; 11] = [
    Column::text("settings", "settings"),
    Column::number("ops_per_s", "throughput", "ops/s"),
    Column::confidence_interval("ops_per_s_95", "ops/s"),
    Column::P99,
    Column::confidence_interval("p99_95_ms", "ms"),
    Column::number("heartbeat_ms", "heartbeat", "ms"),
    Column::confidence_interval("heartbeat_95_ms", "ms"),
    Column::number("batch", "batch", ""),
    Column::number("refusals_per_s", "rejections", "1/s"),
    Column::number("syncs_per_s", "fsyncs", "1/s"),
    Column::number("commit_ms", "commit", "ms"),
];

/// A metric that each run measures.
#[derive(Clone, Copy)]
enum RunMetric {
    /// A metric of the consensus actor. A group's value is the mean of its trials.
    OfActor(fn(&ActorMetrics) -> Option<f64>),
    /// The mean time of a write in these stages of `stages.csv`, averaged over trials likewise.
    Stages(&'static [&'static str]),
    Throughput,
    P99,
}

const DEPTH: RunMetric = RunMetric::OfActor(|actor| actor.depth);
const BATCH: RunMetric = RunMetric::OfActor(ActorMetrics::mean_batch);
const REJECTIONS: RunMetric = RunMetric::OfActor(|actor| actor.refusals.per_s());
const FSYNCS: RunMetric = RunMetric::OfActor(|actor| actor.fsyncs.per_s());
const HEARTBEAT: RunMetric = RunMetric::OfActor(|actor| actor.heartbeat_ms);
const COMMIT: RunMetric = RunMetric::Stages(&["commit"]);

impl RunMetric {
    /// Returns a trial's value. The metrics of clients have none, because they are pooled.
    fn value(self, run: &Run) -> Option<f64> {
        match self {
            RunMetric::OfActor(read) => read(&run.cluster.as_ref()?.actor),
            RunMetric::Stages(names) => {
                names.iter().map(|name| stages::mean_ms(&[run], name)).sum()
            }
            RunMetric::Throughput | RunMetric::P99 => None,
        }
    }
}

/// Returns the value over all trials.
fn value_over_trials(group: &Group<'_>, measure: RunMetric) -> Option<f64> {
    match measure {
        RunMetric::OfActor(_) | RunMetric::Stages(_) => {
            mean(&group.per_trial(|run| measure.value(run)))
        }
        RunMetric::Throughput => group.ok_per_s(main_op(group)),
        RunMetric::P99 => Some(group.pooled(main_op(group), Metric::P99).known()?.value / 1e3),
    }
}

/// Returns throughput, p99 and heartbeat delay, each with its confidence interval.
fn estimates(group: &Group<'_>) -> [[Cell; 2]; 3] {
    let op = main_op(group);
    let heartbeats = group.per_trial(|run| Some((HEARTBEAT.value(run)?, 1.0)));
    [
        cells::estimate(group.throughput(op)),
        cells::measurement(&group.measure(op, Metric::P99)),
        cells::estimate(stats::rate(&heartbeats)),
    ]
}

/// Returns the value of [`value_over_trials`], rounded as in the tables.
fn rounded_value(group: &Group<'_>, measure: RunMetric) -> Option<Number> {
    value_over_trials(group, measure).map(Number::sig3)
}

fn elections(group: &Group<'_>) -> u64 {
    sum(group.included_runs.iter().map(|run| run.leader_changes()))
}

/// The overloaded configurations, by clients, durability, batch size and mailbox size. The priority
/// mailbox comes before FIFO.
fn overloaded<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let mut groups = context
        .select(|group| context.is_overload(group) && value_over_trials(group, DEPTH).is_some());
    groups.sort_by_key(|group| {
        let row = group.config();
        let bounds =
            [Setting::Batch, Setting::MailboxSize].map(|setting| setting.rank(row).to_bits());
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

/// Names the clients of a closed loop, or the rate of an open one.
fn load(group: &Group<'_>) -> String {
    match group.config().target_rate_per_s {
        _ if !group.is_open() => Setting::Clients.phrase(group.config()),
        Some(rate) => format!("{} ops/s offered", all_digits(rate)),
        None => "a variable rate".to_owned(),
    }
}

/// Names the load and the non-default settings of the experiment, except one that is `compared`.
fn conditions(group: &Group<'_>, compared: Option<Setting>) -> String {
    let mut named = vec![load(group)];
    for &setting in &VARIED[1..] {
        if Some(setting) != compared && setting.differs_from_default(group.config()) {
            named.push(phrases::setting(setting, group.config()));
        }
    }
    listed(&named, "and")
}

/// Whether the groups differ only in the [`VARIED`] settings.
fn is_one_experiment(groups: &[&Group<'_>]) -> bool {
    groups
        .iter()
        .all(|group| differ_only_in_settings(group, groups[0], &VARIED))
}

fn has_lanes(group: &Group<'_>) -> bool {
    group.config().mailbox == ReplicaMailbox::Lanes
}

pub(crate) fn table(context: &Context<'_>) -> Table {
    let caption = format!("{CAPTION}{DETAILS}");
    let groups = overloaded(context);
    let is_one_experiment = is_one_experiment(&groups);
    let settings = |group: &Group<'_>| -> Vec<String> {
        let non_default = VARIED[2..]
            .iter()
            .filter(|setting| setting.differs_from_default(group.config()));
        non_default
            .map(|setting| setting.phrase(group.config()))
            .collect()
    };
    let has_settings = groups.iter().any(|group| !settings(group).is_empty());
    let mut table = context.table(TableId::Actors, &caption, &groups, &COLUMNS);
    for group in groups {
        let row = group.config();
        let id_cell = |text: String| Cell::Text(text).only_if(!is_one_experiment);
        let [[rate, rate_ci], [p99, p99_ci], [heartbeat, heartbeat_ci]] = estimates(group);
        let max_lag = group.per_trial(lag).into_iter().max();
        table.about(&[group]).row(vec![
            id_cell(format!("{}{}", row.workload, group.label)),
            id_cell(row.replicas.to_string()),
            match row.clients {
                AS_NEEDED => Cell::text("as needed"),
                clients => Cell::setting(&SettingValue::Number(clients as f64)),
            },
            cells::marked_for(Cell::text(&row.mailbox), group),
            match settings(group).join(", ") {
                _ if !has_settings => Cell::Unknown,
                none if none.is_empty() => Cell::text("defaults"),
                some => Cell::with_numbers(some),
            },
            rate,
            Cell::number(value_over_trials(group, DEPTH)),
            Cell::number(value_over_trials(group, BATCH)),
            Cell::number(value_over_trials(group, REJECTIONS)),
            heartbeat,
            Cell::count(elections(group)),
            p99,
            max_lag.map_or(Cell::Unknown, Cell::count),
            Cell::number(value_over_trials(group, FSYNCS)),
            rate_ci,
            heartbeat_ci,
            p99_ci,
        ]);
    }
    // Only the columns that tell the rows apart name them.
    table.without_columns(|column, cells| column.kind == ColumnKind::Text && are_unknown(cells))
}

/// Returns a narrower table, with each confidence interval beside its value.
pub(crate) fn paper_table(context: &Context<'_>) -> Table {
    let groups = overloaded(context);
    let is_one_experiment = is_one_experiment(&groups);
    let has_commit = groups
        .iter()
        .any(|group| value_over_trials(group, COMMIT).is_some());
    let caption = CAPTION.to_owned() + &text_if(has_commit, COMMIT_CAPTION);
    let mut table = context.table(TableId::Actors, &caption, &groups, &PAPER_COLUMNS);
    for group in groups {
        let name = if is_one_experiment {
            conditions(group, None)
        } else {
            workload_and_load(context, group)
        };
        let mut row = vec![cells::marked_for(Cell::Text(name), group)];
        row.extend(estimates(group).concat());
        row.extend(
            [BATCH, REJECTIONS, FSYNCS, COMMIT]
                .map(|metric| Cell::number(value_over_trials(group, metric))),
        );
        table.about(&[group]).row(row);
    }
    table
}

/// Gives the verdict on each hypothesis, if the runs allow one.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let verdicts = verdicts(context).into_iter();
    let clauses: Vec<String> = verdicts
        .map(|verdict| verdict.judgement + &verdict.gain)
        .collect();
    (!clauses.is_empty()).then(|| format!("Under overload, {}.", clauses.join("; ")))
}

/// Returns a paragraph for each hypothesis.
pub(crate) fn evidence(context: &Context<'_>) -> Vec<Text> {
    let verdicts = verdicts(context).into_iter();
    verdicts
        .map(|verdict| Text::plain(verdict.paragraph))
        .collect()
}

/// Gives the evidence for the verdicts, the reasons of rejections, and any replica that lags.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let groups = overloaded(context);
    let mut findings = evidence(context);
    let rejections = groups.iter().filter_map(|group| rejections(context, group));
    findings.extend(
        rejections
            .chain(far_behind(context, &groups))
            .map(Text::plain),
    );
    findings
}

/// Names the recorded reasons of rejections, each with its share of the rejected requests.
fn rejections(context: &Context<'_>, group: &Group<'_>) -> Option<String> {
    let mut requests: BTreeMap<&str, f64> = BTreeMap::new();
    for row in group.included_runs.iter().flat_map(|run| &run.refusals) {
        let reason = match row.reason.as_str() {
            "mailbox" => "a full mailbox",
            "apply" => "apply lag",
            "open-proposals" => "too many pending proposals",
            other => other,
        };
        *requests.entry(reason).or_default() += row.requests as f64;
    }
    let total: f64 = requests.values().sum();
    let shares = requests
        .iter()
        .map(|(reason, count)| format!("{reason} ({} %)", sig3(count / total * 100.0)));
    let load = workload_and_load(context, group);
    if total > 0.0 {
        Some(format!(
            "In {load}, requests were rejected for {}.",
            listed(shares, "and")
        ))
    } else {
        None
    }
}
