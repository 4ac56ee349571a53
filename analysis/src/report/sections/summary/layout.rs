//! What a printed summary has beyond the fields of [`Summary`](super::Summary), which cannot grow.

use crate::report::document::{Column, ColumnKind, Table};
use crate::report::sections::answers::Question::{
    self, Conditions, Disk, Failover, Latency, Limit, Replicas, Speed, Sweep,
};
use crate::report::sections::results::{
    actors, delivery, elections, failover, find_max, floor, growth, places, replica_costs,
    settings, transports,
};
use crate::report::sections::warnings;
use crate::report::wording::context::Context;
use crate::report::wording::reader::Reader;

type MakeTable = fn(&Context<'_>) -> Table;

/// The tables with the figures that the answers quote and the main table lacks. Each has the keys of the quoted columns, or none if
/// all are shown.
const QUOTED: [(Question, MakeTable, &str); 11] = [
    (Replicas, replica_costs::table, ""),
    (Speed, transports::table, "ops_per_s ceiling_per_s"),
    (Limit, find_max::table, ""),
    (Latency, delivery::table, ""),
    (Latency, growth::table, "took_s p99_ratio"),
    (Disk, settings::table, "ops_per_s_ratio ops_per_s_ratio_95"),
    (Conditions, floor::table, "floor_ms p50_ms above_ms"),
    (Conditions, places::table, "p50_ms above_ms slowest_ms"),
    (
        Failover,
        failover::table,
        "failover_ms failover_trials_ms election_timeout_ms",
    ),
    (
        Failover,
        elections::table,
        "elections p50_ms mean_ms max_ms unended",
    ),
    (
        Sweep,
        actors::table,
        "ops_per_s heartbeat_ms elections p99_ms",
    ),
];

/// The place of a summary's warnings, and the tables behind its answers.
#[derive(Debug, Default)]
pub(crate) struct Layout {
    /// So many warnings, the last ones, follow the answers. The others stand above the table.
    late_warnings: usize,
    pub(crate) tables: Vec<(Question, Table)>,
}

impl Layout {
    /// Returns the layout without tables, which the sections of a page have.
    pub(crate) fn new(context: &Context<'_>) -> Self {
        Layout {
            late_warnings: warnings::after_answers(context, Reader::User).len(),
            tables: Vec::new(),
        }
    }

    /// Adds the parts of the tables that the answers quote.
    pub(crate) fn with_tables(mut self, context: &Context<'_>) -> Self {
        for (question, make, keys) in QUOTED {
            let mut table = make(context).brief();
            match table.name {
                "transports" => keep_rows(&mut table, "transport", "websocket"),
                "settings" => keep_rows(&mut table, "change", "durability none instead of fsync"),
                "floor" => keep_rows(&mut table, "clients", "1"),
                "places" if !places::is_the_subject(context) => continue,
                _ => {}
            }
            for column in table
                .columns
                .iter_mut()
                .filter(|_| !keys.is_empty())
                .skip_while(|it| is_name(it))
            {
                column.page_only = !keys.split(' ').any(|key| key == column.key);
            }
            self.tables
                .extend((!table.is_empty()).then_some((question, table)));
        }
        self
    }

    /// Returns the warnings above the table, and those after the answers.
    pub(crate) fn split<'w>(&self, warnings: &'w [String]) -> [&'w [String]; 2] {
        warnings
            .split_at(warnings.len() - self.late_warnings)
            .into()
    }
}

fn is_name(column: &Column) -> bool {
    column.kind == ColumnKind::Text
}

fn keep_rows(table: &mut Table, key: &str, value: &str) {
    let at = table.position(key);
    table
        .rows
        .retain(|row| at.is_some_and(|at| row[at].shown() == value));
}
