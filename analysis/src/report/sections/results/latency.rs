//! Response and service times.

use telegraft_formats::results::cause::Cause;
use telegraft_formats::results::{LatencyUs, RunRow, SERVICE_SUFFIX};
use telegraft_formats::settings::Setting;

use super::delivery;
use crate::groups::faults::fault_free;
use crate::groups::group::{Group, main_op};
use crate::groups::metric::{Metric, PooledValue};
use crate::input::op::ALL;
use crate::input::run::{P50, P90, P99, P999, Run};
use crate::number::sig3;
use crate::prose::{listed, text_if};
use crate::report::context::{Context, keep_first_directory};
use crate::report::document::{Cell, Column, Flag, OutputKind, Table, TableId, Text, doubts};
use crate::report::wording::cells::{self, ms};
use crate::report::wording::load::offered_rate;
use crate::report::wording::notes;
use crate::report::wording::phrases::{self, PER_SECOND};
use crate::stats::{self, Estimate};

const RESPONSE_CAPTION: &str = "\
Time from an operation's scheduled start to its response, pooled over trials. Unsuccessful operations \
rank as slowest; `>timeout` means that the percentile falls among them.";

const SERVICE_CAPTION: &str = "\
Time from request to response, excluding the wait for a connection, pooled over trials.";

const INTERVALS_CAPTION: &str = "\
Percentiles pooled over trials. Without any \
histogram, each value is the median over trials.";

const CI_CAPTION: &str = " The 95 % CIs come from the per-trial percentiles.";

const OPEN_CAPTION: &str = "\
Operations arrive at a given rate, regardless of responses. Response time includes the wait \
for a connection, and service time does not. Percentiles are pooled over trials.";

/// Begins the note on a late load generator.
const GENERATOR_DELAY: &str = "Over a quarter of the p99 may be the load generator's own delay";

const POOL_WAIT_CAVEAT: &str = "These times include waits in the load generator's connection pool.";

const ID_COLUMNS: [Column; 3] = [
    Column::text("workload", "workload"),
    Column::text("op", "op"),
    Column::text("system", "system"),
];

/// Pooled percentiles of response time.
pub(crate) fn response(context: &Context<'_>) -> Table {
    let groups = context.all();
    let mut table = percentile_table(context, TableId::Latency, RESPONSE_CAPTION, &groups, "");
    table
        .notes
        .extend(generator_delay(&groups).map(Text::plain));
    table
}

/// Pooled percentiles of service time for open loops. In closed loops, service time equals response
/// time.
pub(crate) fn service(context: &Context<'_>) -> Table {
    let open = context.select(Group::is_open);
    percentile_table(
        context,
        TableId::ServiceTime,
        SERVICE_CAPTION,
        &open,
        SERVICE_SUFFIX,
    )
}

fn percentile_table(
    context: &Context<'_>,
    id: TableId,
    caption: &str,
    groups: &[&Group<'_>],
    suffix: &str,
) -> Table {
    let mut shown = context.data.percentiles_or(&[P50, P90, P99, P999]);
    shown.push(1000.into());
    shown.dedup();
    let mut columns = ID_COLUMNS.to_vec();
    columns.extend(cells::percentile_columns(&shown));
    columns.push(Column::number("count", "count", ""));
    let mut table = context.table(id, caption, groups, &columns);
    let mut lacks_histograms = false;
    for group in groups {
        for op in group.operations() {
            let mut cells = cells::names(group, op);
            let latencies = group.latencies(op, suffix);
            cells.extend(
                shown
                    .iter()
                    .map(|percentile| cells::pooled(latencies.as_deref(), *percentile)),
            );
            let has_results = !group.included_runs.is_empty();
            lacks_histograms |= latencies
                .as_ref()
                .map_or(has_results, |latencies| latencies.left_out > 0);
            cells.push(match &latencies {
                Some(latencies) => Cell::count(latencies.operations())
                    .marked_if(latencies.left_out > 0, Flag::MissingHistograms),
                None if has_results => Cell::text("none").marked(Flag::MissingHistograms),
                None => Cell::Unknown,
            });
            table.about(&[group]).row(cells);
        }
    }
    if lacks_histograms {
        table
            .notes
            .push(Text::warning(cells::MISSING_HISTOGRAMS).on_marks());
    }
    table
}

/// Percentiles with their intervals.
pub(crate) fn intervals(context: &Context<'_>) -> Table {
    let shown = context.data.percentiles_or(&[P50, P99]);
    let mut columns = ID_COLUMNS.to_vec();
    for percentile in &shown {
        let key = format!("{}_95_ms", percentile.key());
        columns.push(Column::percentile("", *percentile));
        columns.push(Column::owned_confidence_interval(key, "ms"));
    }
    columns.push(Column::text("trials", "trials"));
    let groups = context.all();
    let has_intervals = groups
        .iter()
        .any(|group| group.included_runs.len() >= stats::MIN_TRIALS);
    let caption = INTERVALS_CAPTION.to_owned() + &text_if(has_intervals, CI_CAPTION);
    let mut table = context.table(TableId::LatencyTypical, &caption, &groups, &columns);
    for group in &context.groups {
        for op in group.operations() {
            let mut cells = cells::names(group, op);
            for metric in shown.iter().copied().map(Metric::Response) {
                cells.extend(cells::measurement(&group.measure(op, metric)));
            }
            cells.push(cells::trials(group));
            table.about(&[group]).row(cells);
        }
    }
    table.without_empty_columns()
}

/// Returns a percentile in milliseconds, if it is known.
pub(crate) fn in_ms(percentile: &PooledValue) -> Option<Estimate> {
    Some(percentile.known()?.converted(|us| us / 1e3))
}

/// Offered and achieved rates of open loops, with response and service times.
pub(crate) fn open(context: &Context<'_>) -> Table {
    let shown = context.data.percentiles_or(&[P50, P99]);
    let mut columns = ID_COLUMNS.to_vec();
    columns.push(Column::number("offered_per_s", "offered", "ops/s"));
    columns.push(Column::number("achieved_per_s", "achieved", "ops/s"));
    for percentile in &shown {
        columns.extend(
            ["response ", "service "].map(|prefix| Column::percentile(prefix, *percentile)),
        );
    }
    let open = context.select(Group::is_open);
    let mut table = context.table(TableId::OpenLoop, OPEN_CAPTION, &open, &columns);
    for group in open {
        let operations = group.operations();
        for op in &operations {
            // The offered rate is that of all operations together.
            let is_total = *op == ALL || operations.len() == 1;
            let offered = offered_rate(group.config()).map_or(Cell::Unknown, Cell::Number);
            let mut row = cells::names(group, op);
            row.extend([offered.only_if(is_total), Cell::number(group.ok_per_s(op))]);
            for percentile in &shown {
                for suffix in ["", SERVICE_SUFFIX] {
                    row.push(cells::pooled(
                        group.latencies(op, suffix).as_deref(),
                        *percentile,
                    ));
                }
            }
            table.about(&[group]).row(row);
        }
    }
    table.explain_marked_percentiles()
}

/// Counts the open loops whose schedule lag was a large part of the p99. Their response times
/// include this lag.
pub(crate) fn count_with_late_generator(groups: &[&Group<'_>]) -> usize {
    groups
        .iter()
        .filter(|group| has_late_generator(group))
        .count()
}

/// Whether an open loop's schedule lag exceeded a quarter of the p99 in most trials.
fn has_late_generator(group: &Group<'_>) -> bool {
    let LatencyUs::Known(p99_us) = cells::response(group, main_op(group), P99) else {
        return false;
    };
    let late = group.per_trial(|run| {
        let lags = run.rows.iter().map(|row| row.schedule_lag_p99_us);
        lags.max()?.filter(|us| *us > p99_us / 4)
    });
    group.is_open() && late.len() * 2 > group.included_runs.len()
}

/// Returns a note if the load generator was late in any of the groups.
pub(crate) fn generator_delay(groups: &[&Group<'_>]) -> Option<String> {
    let rows = match (count_with_late_generator(groups), groups.len()) {
        (0, _) => return None,
        (late, all) if late == all => String::new(),
        (late, all) => format!(" in {late} of {all} configurations"),
    };
    Some(format!("{GENERATOR_DELAY}{rows}."))
}

/// Returns the configuration that the answer is about.
pub(crate) fn main_group<'c, 'a>(context: &'c Context<'a>) -> Option<&'c Group<'a>> {
    open_loops_or_first(context.main_groups()).first().copied()
}

/// Returns the open loops without faults of the first directory, or else its first group. An open
/// loop's rate does not fall when the cluster is slow, so its latencies are more meaningful.
pub(crate) fn open_loops_or_first<'c, 'a>(groups: Vec<&'c Group<'a>>) -> Vec<&'c Group<'a>> {
    let groups = keep_first_directory(groups, |group| group.directory());
    let mut open = fault_free(groups.clone());
    open.retain(|group| group.is_open());
    if open.is_empty() {
        open.extend(groups.first());
    }
    open
}

/// Gives the latency of the main configuration, or the delivery latency if that was measured.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let group = main_group(context)?;
    if let Some(delivery_latency) = deliveries(context) {
        return Some(delivery_latency);
    }
    let times = percentiles(context, group, |name, time| format!("{name} {time}"))?;
    let load = conditions(context, group, &group.config().workload)?;
    let mut sentences = vec![format!("{} ({load}).", times.join(", "))];
    sentences.extend(pool_wait_caveat(context));
    sentences.extend(notes::sentences(
        OutputKind::Answer,
        &[Metric::P99],
        &[group],
    ));
    Some(sentences.join(" "))
}

/// Returns [`answer`] if it says more than the main configuration's row in the summary.
pub(crate) fn answer_beyond_row(context: &Context<'_>) -> Option<String> {
    let says_more = deliveries(context).is_some()
        || pool_wait_caveat(context).is_some()
        || missed_rate(main_group(context)?).is_some();
    if says_more { answer(context) } else { None }
}

/// Returns the scheduled rate of an open loop, if its throughput was lower.
fn missed_rate(group: &Group<'_>) -> Option<f64> {
    let scheduled = |run: &Run| {
        let operations = run.operations().map(RunRow::scheduled).sum();
        Some((operations, run.config().duration_s))
    };
    let offered = stats::rate(&group.per_trial(scheduled))?.value;
    let rate = group.ok_per_s(main_op(group))?;
    (group.is_open() && rate < offered * (1.0 - stats::NOISE)).then_some(offered)
}

/// Gives the delivery latency, if it was measured.
pub(crate) fn deliveries(context: &Context<'_>) -> Option<String> {
    delivery::answer(context, main_group(context)?.directory())
}

/// Returns a caveat if the main cluster's operations waited for the generator's connections.
pub(crate) fn pool_wait_caveat(context: &Context<'_>) -> Option<String> {
    let mut causes = main_group(context)?
        .included_runs
        .iter()
        .flat_map(|run| run.causes());
    let has_waited =
        causes.any(|cause| matches!(cause, Cause::Connections(..) | Cause::Opening(_)));
    if !has_waited {
        return None;
    }
    Some(POOL_WAIT_CAVEAT.to_owned())
}

/// Gives the load of a group, which it calls by `label`, and its response times.
pub(crate) fn latency_sentence(
    context: &Context<'_>,
    group: &Group<'_>,
    label: &str,
) -> Option<String> {
    let times = percentiles(context, group, |name, time| format!("{time} at {name}"))?;
    let load = conditions(context, group, label)?;
    Some(format!("Latency is {} ({load}).", listed(times, "and")))
}

/// Returns the settings that a sentence need not name once it has given the rate of an open loop,
/// or the clients of a closed one.
fn implied_settings(context: &Context<'_>, group: &Group<'_>) -> Vec<Setting> {
    let mut implied = context.constant(group, &[Setting::Clients, Setting::MessageBytes]);
    implied.push(if group.is_open() {
        Setting::Rate
    } else {
        Setting::Clients
    });
    implied
}

/// Calls `phrase` with the name and the value of each percentile that the tables show. A value that
/// may be distorted comes with its CI. Returns `None` if none is known.
fn percentiles(
    context: &Context<'_>,
    group: &Group<'_>,
    phrase: fn(&str, &str) -> String,
) -> Option<Vec<String>> {
    let op = main_op(group);
    let pooled = group.latencies(op, "")?;
    let is_distorted = group.is_distorted();
    let mut times = Vec::new();
    for percentile in context.data.percentiles_or(&[P50, P99]) {
        let time = match pooled.at(percentile) {
            LatencyUs::Known(us) => format!("{} ms", sig3(ms(us))),
            LatencyUs::BeyondTimeout => "above the timeout".to_owned(),
            LatencyUs::None => continue,
        };
        let mut text = phrase(&percentile.name(), &time);
        let [_, interval] = cells::measurement(&group.measure(op, Metric::Response(percentile)));
        if is_distorted && interval != Cell::Unknown {
            text += &format!(" (95 % CI {})", interval.shown());
        }
        times.push(text);
    }
    if times.is_empty() {
        return None;
    }
    Some(times)
}

/// Names the load, the cluster and the caveats of a group's percentiles:
/// `chat at 403 ops/s, 3 replicas`.
fn conditions(context: &Context<'_>, group: &Group<'_>, label: &str) -> Option<String> {
    let op = main_op(group);
    let load = if group.is_open() {
        let rate = group.ok_per_s(op)?;
        let scheduled = missed_rate(group).map(|rate| format!(" of the scheduled {}", sig3(rate)));
        let scheduled = scheduled.unwrap_or_default();
        format!("{label} at {}{scheduled}{PER_SECOND}", sig3(rate))
    } else {
        format!("{label} with {}", Setting::Clients.phrase(group.config()))
    };
    let mut parts = vec![load, phrases::replicas(context, group)];
    let implied = implied_settings(context, group);
    parts.extend(phrases::settings(context, group, &implied));
    parts.extend(phrases::few_trials(group.included_runs.len()));
    let pooled = group.latencies(op, "")?;
    let mut shown = context.data.percentiles_or(&[P99]).into_iter();
    if let Some(percentile) = shown.find(|percentile| pooled.has_few_samples(*percentile)) {
        parts.push(format!("too few samples for a {}", percentile.name()));
    }
    parts.extend(doubts::reasons(&cells::doubts(&[group])));
    Some(parts.join(", "))
}
