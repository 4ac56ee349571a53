//! The paper's sentences and table on throughput. Each rate is given with its number of clients.

use telegraft_formats::settings::Setting;

use super::latency::answer_notes;
use super::workloads::{chat_first, mostly};
use crate::groups::group::{Group, main_op};
use crate::input::run::P50;
use crate::lists::present;
use crate::number::sig3;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Table, TableId};
use crate::report::sections::sweep_figures;
use crate::report::wording::cells::{self, estimate};
use crate::report::wording::phrases::{self, mix, replicas};

const CAPTION: &str = "All clients run in a closed loop.";

const COLUMNS: [Column; 9] = [
    Column::text("workload", "workload"),
    Column::text("settings", "settings"),
    Column::text("transport", "transport"),
    Column::text("replicas", "replicas"),
    Column::number("clients", "clients", ""),
    Column::number("ops_per_s", "throughput", "ops/s"),
    Column::confidence_interval("ops_per_s_95", "ops/s"),
    Column::P50,
    Column::P99,
];

/// Returns the throughput as the tables show it.
fn rate(group: &Group<'_>) -> Option<String> {
    Some(sig3(group.ok_per_s(main_op(group))?))
}

/// Returns the median response time as the tables show it: `4.82 ms`.
pub(super) fn median(group: &Group<'_>) -> Option<String> {
    let ms = cells::response_ms(group, main_op(group), P50)?;
    Some(format!("{} ms", sig3(ms)))
}

pub(super) fn clients(group: &Group<'_>) -> String {
    Setting::Clients.phrase(group.config())
}

/// Returns the main configuration with a closed loop that is most like a chat.
pub(super) fn main_group<'c, 'a>(context: &'c Context<'a>) -> Option<&'c Group<'a>> {
    chat_first(context, context.main_closed_loops())
        .first()
        .copied()
}

/// Returns the closed loop with the highest throughput on as many replicas as `main` has.
fn fastest<'c, 'a>(context: &'c Context<'a>, main: &'c Group<'a>) -> &'c Group<'a> {
    let closed = context.select(|group| {
        let is_same_cluster = group.directory() == main.directory()
            && group.config().replicas == main.config().replicas;
        is_same_cluster && !group.is_open() && !group.is_stress()
    });
    let rate = |group: &Group<'_>| group.ok_per_s(main_op(group)).unwrap_or(0.0);
    // Of equal rates, the last one wins.
    let all = closed.into_iter().chain([main]);
    all.max_by(|a, b| rate(a).total_cmp(&rate(b)))
        .unwrap_or(main)
}

/// Gives the throughput of the [`main_group`] configuration, and the main cluster's peak throughput
/// if another load reached it.
pub(super) fn answer(context: &Context<'_>) -> Vec<String> {
    let Some(main) = main_group(context) else {
        return Vec::new();
    };
    let mut sentences = present([rate_with_interval(context, main, "")]);
    let fastest = fastest(context, main);
    if fastest != main {
        sentences.extend(rate_with_interval(context, fastest, "peak closed-loop "));
    }
    sentences.extend(answer_notes(&[main, fastest]));
    sentences
}

/// Like [`answer`], without the confidence interval. It also omits the peak, because the maximum of
/// many measurements is biased upwards.
pub(super) fn rate_for_abstract(context: &Context<'_>) -> Option<String> {
    let group = main_group(context)?;
    let rate = format!("throughput is {} ops/s", rate(group)?);
    Some(sentence(context, group, &rate, mostly(context, group)))
}

/// Gives a rate with its interval, its load and its median response time.
fn rate_with_interval(context: &Context<'_>, group: &Group<'_>, prefix: &str) -> Option<String> {
    let interval = match estimate(group.throughput(main_op(group))) {
        [_, Cell::Unknown] => String::new(),
        [_, interval] => format!(" (95 % CI {})", interval.shown()),
    };
    let rate = format!("{prefix}throughput is {} ops/s{interval}", rate(group)?);
    Some(sentence(context, group, &rate, mix(context, group)))
}

fn sentence(context: &Context<'_>, group: &Group<'_>, rate: &str, mix: String) -> String {
    let mut already_named = context.constant(group, &[Setting::MessageBytes]);
    already_named.extend([Setting::Clients, Setting::Transport]);
    let load = [vec![mix], phrases::settings(context, group, &already_named)].concat();
    let median = median(group).map(|time| format!(", at a median latency of {time}"));
    let text = format!(
        "with {} and {} {} ({}), {rate}{}",
        replicas(context, group),
        clients(group),
        phrases::over_transport(group),
        load.join(", "),
        median.unwrap_or_default()
    );
    phrases::ended_with_trials(&text, group)
}

/// Tabulates the main and the fastest configuration, and those of the plot by clients. If the
/// overview already has them all, the table gets caveats but no rows.
pub(super) fn table(context: &Context<'_>, in_overview: &[&Group<'_>]) -> Option<Table> {
    let main = main_group(context)?;
    let mut groups = sweep_figures::client_curves(context).concat();
    let fastest = fastest(context, main);
    if !groups.contains(&fastest) {
        groups.push(fastest);
    }
    if !groups.contains(&main) {
        groups.insert(0, main);
    }
    let mut table = context.table(TableId::Throughput, CAPTION, &groups, &COLUMNS);
    if groups.iter().all(|group| in_overview.contains(group)) {
        return Some(table);
    }
    for group in groups {
        let row = group.config();
        let op = main_op(group);
        let [rate, interval] = estimate(group.throughput(op));
        let [p50, p99] = cells::p50_and_p99(group, op);
        let settings = phrases::settings(context, group, &[Setting::Clients, Setting::Transport]);
        table.row(vec![
            cells::workload(group),
            Cell::with_numbers(settings.join(", ")).only_if(!settings.is_empty()),
            Cell::text(phrases::transport(group)),
            Cell::text(row.replicas.to_string()),
            Cell::count(row.clients as u64),
            rate,
            interval,
            p50,
            p99,
        ]);
    }
    Some(table.explain_marked_percentiles())
}
