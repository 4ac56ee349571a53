//! The cost of operations in CPU time, memory, log size and fsyncs.

use super::sharing::leader_cpu_us_per_op;
use crate::groups::metric::{Metric, Replicas, replica_rate};
use crate::input::cluster::{Rate, ReplicaTotals};
use crate::input::op::{ALL, SEND};
use crate::input::run::Run;
use crate::number::mean;
use crate::report::document::{Cell, Column, Table, TableId, Text, are_unknown};
use crate::report::wording::cells::{self, estimate};
use crate::report::wording::context::Context;
use crate::stats;

const CAPTION: &str = "\
*Per CPU-second*: successful operations divided by the total CPU time of all replicas. *Leader CPU*: the leader's CPU time per \
operation. *Log per message*: growth of one replica's log. *Memory*: the sum of the replicas' peaks. \
Cores, memory, log growth and messages per fdatasync are means over trials.";

const FAULTS_NOTE: &str = "\
Log growth and fdatasyncs are those of the replicas that no fault hit. Leader CPU needs a leader that ran throughout.";

const COLUMNS: [Column; 10] = [
    Column::text("workload", "workload"),
    Column::text("system", "system"),
    Column::number("ops_per_cpu_s", "per CPU-second", "ops"),
    Column::confidence_interval("ops_per_cpu_s_95", "ops"),
    Column::number("cluster_cpu_cores", "cluster CPU", "cores"),
    Column::number("generator_cpu_cores", "generator CPU", "cores"),
    Column::number("log_bytes_per_message", "log per message", "B"),
    Column::number("messages_per_fdatasync", "messages per fdatasync", ""),
    Column::number("leader_cpu_us", "leader CPU", "µs"),
    Column::number("memory_mb", "memory", "MB"),
];

/// The costs by workload and system.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let mut table = context.table(TableId::Efficiency, CAPTION, &context.all(), &COLUMNS);
    for group in &context.groups {
        let trials = group.per_trial(|run| {
            let cores = run.config().cluster_cpu_cores;
            let seconds = run.config().duration_s;
            if cores > 0.0 {
                Some((run.ok_per_s() * seconds, cores * seconds))
            } else {
                None
            }
        });
        let [per_cpu_s, interval] = estimate(stats::rate(&trials));
        let [memory, _] = cells::measurement(&group.measure(ALL, Metric::Memory(Replicas::All)));
        let mean = |values: Vec<f64>| Cell::number(mean(&values));
        table.row(vec![
            Cell::text(&group.config().workload),
            cells::system(group),
            per_cpu_s,
            interval,
            mean(group.per_trial(|run| Some(run.config().cluster_cpu_cores))),
            mean(group.per_trial(|run| Some(run.config().generator_cpu_cores))),
            mean(group.per_trial(|run| per_message(run, |replica| replica.log_bytes))),
            mean(group.per_trial(|run| {
                let fsyncs = per_message(run, |replica| replica.fdatasyncs)?;
                if fsyncs > 0.0 {
                    Some(1.0 / fsyncs)
                } else {
                    None
                }
            })),
            Cell::number(leader_cpu_us_per_op(group)),
            memory,
        ]);
    }
    let mut runs = context.groups.iter().flat_map(|group| &group.valid_runs);
    let has_faults = runs.any(|run| run.has_faults() && run.cluster.is_some());
    if has_faults {
        table.notes.push(Text::plain(FAULTS_NOTE));
    }
    // Users' documents may name the column of the leader's CPU, so a fault does not remove it.
    table.without_columns(|column, cells| {
        are_unknown(cells) && !(has_faults && column.key == "leader_cpu_us")
    })
}

/// Returns the mean of `counter` per second over the replicas, divided by the messages sent per
/// second. Returns `None` if the rate of a replica is unknown or nothing was sent.
fn per_message(run: &Run, counter: fn(&ReplicaTotals) -> Option<Rate>) -> Option<f64> {
    let sends_per_s = run.row(SEND)?.ok_per_s;
    let per_s = replica_rate(run, counter)?;
    if sends_per_s > 0.0 {
        Some(per_s / sends_per_s)
    } else {
        None
    }
}
