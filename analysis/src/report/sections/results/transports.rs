//! Throughput over HTTP and on a WebSocket, each beside its own ceiling.

use telegraft_formats::settings::Setting;

use super::speed::ratio_to_ceiling;
use crate::groups::differences::differ_only_in_settings;
use crate::groups::group::{Group, ceiling, main_op};
use crate::prose::{capitalized, listed, text_if};
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Table, TableId};
use crate::report::wording::cells::{self, estimate, percent_of_ceiling, rounded};
use crate::report::wording::phrases::{self, is_websocket, over_transport};

const CAPTION: &str = "\
Each HTTP client has its own connection; up to 1,024 WebSocket clients share one. *Ceiling*: the throughput of the same \
server without consensus or a log, with the same clients and transport.";

const COLUMNS: [Column; 10] = [
    Column::text("workload", "workload"),
    Column::text("transport", "transport"),
    Column::text("replicas", "replicas"),
    Column::number("ops_per_s", "throughput", "ops/s"),
    Column::confidence_interval("ops_per_s_95", "ops/s"),
    Column::number("ceiling_per_s", "ceiling", "ops/s"),
    Column::number("of_ceiling_percent", "of ceiling", "%"),
    Column::P50,
    Column::P99,
    Column::text("of_ceiling_from", "computed from").page_only(),
];

/// Returns the configuration that has the load of `main` on a WebSocket, if it has a ceiling.
pub(crate) fn websocket_twin<'c, 'a>(
    context: &'c Context<'a>,
    main: &Group<'_>,
) -> Option<&'c Group<'a>> {
    context.groups.iter().find(|group| {
        differ_only_in_settings(group, main, &[Setting::Transport])
            && is_websocket(group)
            && !is_websocket(main)
            && ceiling(group, &context.groups).is_some()
    })
}

/// Returns the main configurations that have a ceiling, and then their loads on a WebSocket.
pub(crate) fn with_ceilings<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let mut main = context.main_groups();
    main.retain(|group| ceiling(group, &context.groups).is_some());
    let over_websocket: Vec<_> = main
        .iter()
        .filter_map(|group| websocket_twin(context, group))
        .collect();
    [main, over_websocket].concat()
}

/// Returns a table without rows, unless both transports were measured.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let mut groups = with_ceilings(context);
    if groups
        .iter()
        .all(|group| is_websocket(group) == is_websocket(groups[0]))
    {
        groups.clear();
    }
    let mut table = context.table(TableId::Transports, CAPTION, &groups, &COLUMNS);
    for group in groups {
        let row = group.config();
        let op = main_op(group);
        let [rate, interval] = estimate(group.throughput(op));
        let null = ceiling(group, &context.groups);
        let [ceiling_rate, _] = estimate(null.and_then(|null| null.throughput(op)));
        let ceiling_doubts = cells::doubts(null.as_slice());
        let share = ratio_to_ceiling(group, op, context);
        let [p50, p99] = cells::p50_and_p99(group, op);
        table.about(&[group]).row(vec![
            cells::workload(group),
            Cell::text(Setting::Transport.amount(row)),
            Cell::text(row.replicas.to_string()),
            rate,
            interval,
            ceiling_rate.with_doubts(ceiling_doubts.clone()),
            share.map_or(Cell::Unknown, |share| {
                Cell::Number(percent_of_ceiling(share.ratio)).with_doubts(ceiling_doubts)
            }),
            p50,
            p99,
            cells::ratio_basis(share),
        ]);
    }
    table.without_empty_columns()
}

/// Returns a sentence for each transport: its ceiling, and how close the cluster comes to it.
pub(crate) fn ceilings(context: &Context<'_>) -> Vec<String> {
    let groups = with_ceilings(context);
    let sentence = |same_transport: &[&Group<'_>]| {
        let mut rates = Vec::new();
        let mut shares = Vec::new();
        for group in same_transport {
            let op = main_op(group);
            let rate = rounded(ceiling(group, &context.groups)?.throughput(op)?);
            let unit = text_if(rates.is_empty(), phrases::PER_SECOND);
            let clients = Setting::Clients.phrase(group.config());
            let workload = &group.config().workload;
            rates.push(format!("{rate}{unit} ({workload}, {clients})"));
            let share = ratio_to_ceiling(group, op, context)?;
            let percent = percent_of_ceiling(share.ratio);
            let operands = format!(" ({})", cells::describe_ratio_operands(share));
            shares.push(format!("{percent} %") + &text_if(share.differs_from_rows, operands));
        }
        Some(capitalized(&format!(
            "{}, the ceiling is {}, and the cluster reaches {} of it.",
            over_transport(same_transport[0]),
            listed(&rates, "and"),
            listed(&shares, "and")
        )))
    };
    let by_transport = groups.chunk_by(|one, other| is_websocket(one) == is_websocket(other));
    by_transport.filter_map(sentence).collect()
}
