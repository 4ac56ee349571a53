//! The cost of operations in CPU time, memory, log size and fsyncs.

use telegraft_formats::results::Operation;
use telegraft_formats::workload::Kind;

use super::sharing::leader_cpu_us_per_op;
use crate::groups::metric::{Metric, Replicas};
use crate::input::cluster::ReplicaTotals;
use crate::input::counter::Counter;
use crate::input::op::{ALL, SEND};
use crate::input::run::Run;
use crate::number::mean;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, ShortNote, Table, TableId, Text, explanations};
use crate::report::wording::cells::{self, estimate};

/// If more than this fraction of the sends have no known outcome, the log's messages are unknown.
const MAX_UNKNOWN_SENDS: f64 = 0.01;

/// If more than this fraction of the writes are not sends, their entries distort a message's cost.
const MAX_OTHER_WRITES: f64 = 0.05;

/// Each is in the caption if its column has a value.
const COLUMN_CAPTIONS: [(&str, &str); 4] = [
    (
        "ops_per_cpu_s",
        "*Per CPU-second*: successful operations divided by the total CPU time of all replicas. ",
    ),
    (
        "leader_cpu_us",
        "*Leader CPU*: the leader's CPU time per operation. ",
    ),
    (
        "log_bytes_per_message",
        "*Log per message*: growth of one replica's log, if at least 95 % of its writes are messages. ",
    ),
    (
        "memory_mb",
        "*Memory*: the peak of the sum over the replicas, including added ones, without trials on a reused cluster. ",
    ),
];

const MEANS: &str = "Cores, memory, log growth and messages per fdatasync are means over trials.";

const FAULTS_CAVEAT: &str = "Log growth and fdatasyncs leave out the replicas that a fault hit.";

const FAULTS_NOTE: &str = "\
Log growth and fdatasyncs are those of the replicas that no fault hit, and are unknown after a loss of quorum. \
Leader CPU covers the seconds with a leader, and is unknown if a fault hit the leader.";

const COLUMNS: [Column; 10] = [
    Column::text("workload", "workload"),
    Column::text("system", "system"),
    Column::number("ops_per_cpu_s", "per CPU-second", "ops"),
    Column::confidence_interval("ops_per_cpu_s_95", "ops"),
    Column::number("cluster_cpu_cores", "cluster CPU", "cores").in_group("CPU", "cluster"),
    Column::number("generator_cpu_cores", "generator CPU", "cores").in_group("CPU", "generator"),
    Column::number("log_bytes_per_message", "log per message", "B"),
    Column::number("messages_per_fdatasync", "messages per fdatasync", ""),
    Column::number("leader_cpu_us", "leader CPU", "µs"),
    Column::number("memory_mb", "memory", "MB"),
];

/// The costs by workload and system.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let mut rows = Vec::new();
    for group in &context.groups {
        let cluster_cpu = |run: &Run| run.cpu_time(Replicas::All);
        let [per_cpu_s, interval] = estimate(group.operations_per_cpu_s(cluster_cpu));
        let [memory, _] = cells::measurement(&group.measure(ALL, Metric::Memory(Replicas::All)));
        let mean = |values: Vec<f64>| Cell::number(mean(&values));
        let values = [
            per_cpu_s,
            interval,
            Cell::number(group.mean_cores(cluster_cpu)),
            Cell::number(group.mean_cores(|run| Some(run.generator_cpu_time()))),
            mean(group.per_trial(|run| per_message(run, |replica| &replica.log_bytes))),
            mean(group.per_trial(|run| {
                let fsyncs = per_message(run, |replica| &replica.fdatasyncs)?;
                if fsyncs > 0.0 {
                    Some(1.0 / fsyncs)
                } else {
                    None
                }
            })),
            Cell::number(leader_cpu_us_per_op(group)),
            memory,
        ];
        rows.push(cells::row(group, values));
    }
    let caption = explanations(&COLUMN_CAPTIONS, &COLUMNS, &rows) + MEANS;
    let mut table = context.table(TableId::Efficiency, &caption, &context.all(), &COLUMNS);
    table.rows = rows;
    let mut runs = context.groups.iter().flat_map(|group| &group.included_runs);
    let has_faults = runs.any(|run| run.has_faults() && run.cluster.is_some());
    if has_faults {
        table.notes.push(
            Text::plain(FAULTS_NOTE).printed_as([ShortNote::Caveat(FAULTS_CAVEAT.to_owned())]),
        );
    }
    table
}

/// Returns the growth of a replica's `counter` for each message.
fn per_message(run: &Run, counter: fn(&ReplicaTotals) -> &Counter) -> Option<f64> {
    if !logs_mostly_acknowledged_messages(run) {
        return None;
    }
    run.cost_per_replica(counter, SEND)?.per_operation()
}

/// Whether the log's entries are nearly all successful sends. Without a quorum, the leader appends entries
/// that it cannot commit.
fn logs_mostly_acknowledged_messages(run: &Run) -> bool {
    let Some(sends) = run.row(SEND) else {
        return false;
    };
    let other_rows = run.operations().filter(|row| {
        matches!(row.op.known(), Some(Operation::Kind(kind)) if kind.is_write() && kind != Kind::Send)
    });
    // A write that the chat refuses is in the log too.
    let other_writes: f64 = other_rows.map(|row| row.scheduled()).sum();
    let messages = sends.ok as f64;
    let unknown = sends.unknown as f64 + sends.unfinished as f64;
    other_writes <= MAX_OTHER_WRITES * (messages + other_writes)
        && !run.lost_quorum()
        && unknown <= MAX_UNKNOWN_SENDS * messages
}
