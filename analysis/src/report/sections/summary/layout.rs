//! What a printed summary has beyond the fields of [`Summary`], which cannot grow.

use self::Shown::{AllBut, Only};
use super::Summary;
use super::facts::{Fact, facts};
use crate::lists::{distinct, present};
use crate::report::document::{Column, ColumnKind, Table, TableId, Text};
use crate::report::sections::answers::Question::{
    self, Conditions, Disk, Failover, Latency, Limit, Replicas, Speed, Sweep,
};
use crate::report::sections::results::{
    actors, capacity, delivery, elections, failover, find_max, floor, growth, places,
    replica_costs, settings, sweep, transports,
};
use crate::report::sections::topics::{self, Headline};
use crate::report::sections::warnings;
use crate::report::wording::audience::Audience;
use crate::report::wording::context::Context;

type MakeTable = fn(&Context<'_>) -> Table;

/// The figures of a table that a summary shows, by the keys of their columns.
#[derive(Clone, Copy)]
enum Shown {
    Only(&'static [&'static str]),
    AllBut(&'static [&'static str]),
}

/// The tables that can follow the main one.
const SECOND_TABLES: [(Question, MakeTable, Shown); 12] = [
    (Replicas, replica_costs::table, AllBut(&[])),
    (
        Speed,
        transports::table,
        Only(&["ops_per_s", "ceiling_per_s"]),
    ),
    (
        Disk,
        settings::table,
        Only(&["ops_per_s_ratio", "ops_per_s_ratio_95"]),
    ),
    (Limit, capacity::table, AllBut(&[])),
    (Limit, find_max::table, AllBut(&["why"])),
    (
        Latency,
        delivery::table,
        AllBut(&["send_p50_ms", "cluster_cpu_cores", "trials"]),
    ),
    (Latency, growth::table, Only(&["took_s", "p99_ratio"])),
    (
        Conditions,
        places::table,
        Only(&["p50_ms", "above_ms", "slowest_ms"]),
    ),
    (
        Conditions,
        floor::table,
        Only(&["floor_ms", "p50_ms", "above_ms"]),
    ),
    (
        Failover,
        elections::table,
        Only(&["elections", "p50_ms", "mean_ms", "max_ms", "unended"]),
    ),
    (
        Failover,
        failover::table,
        Only(&[
            "failover_ms",
            "failover_trials_ms",
            "new_leader_ms",
            "outages",
            "election_timeout_ms",
        ]),
    ),
    (
        Sweep,
        actors::table,
        Only(&["ops_per_s", "heartbeat_ms", "elections", "p99_ms"]),
    ),
];

/// The parts of a printed summary.
#[derive(Debug)]
pub(crate) struct Layout {
    /// So many warnings, the last ones, stand under the main table. The others stand above it.
    pub(crate) warnings_below: usize,
    /// The table on what the results are mainly about, unless the main table has all of that.
    pub(crate) second_table: Option<Table>,
    /// The notes with a warning mark that only the other tables have.
    pub(crate) marked_notes: Vec<Text>,
    pub(crate) headlines: Vec<Headline>,
    pub(crate) facts: Vec<Fact>,
}

impl Layout {
    pub(crate) fn new(context: &Context<'_>, summary: &Summary) -> Self {
        let headlines = topics::headlines(context);
        let of_answer = |it: &Headline| tables_on(it.answer.question, context.for_answers());
        let mut tables = present([sweep::grid(context)]);
        tables.extend(headlines.iter().flat_map(of_answer));
        // The main table lacks what a sweep of faults is about.
        tables.sort_by_key(|table| !context.is_sweep() || table.id() != Some(TableId::Failover));
        let mut marked_notes = distinct(tables.iter().flat_map(|it| it.notes.clone()));
        marked_notes.retain(|it| it.is_marked() && !tables[0].notes.contains(it));
        Layout {
            warnings_below: warnings::under_table(context, Audience::User).len(),
            second_table: tables.into_iter().next(),
            marked_notes,
            facts: facts(context, &summary.rows),
            headlines,
        }
    }
}

/// Returns the tables on a question that have rows.
fn tables_on(question: Question, context: &Context<'_>) -> Vec<Table> {
    let tables = SECOND_TABLES.iter().filter(|it| it.0 == question);
    let tables = tables.filter_map(|(_, make, shown)| {
        let mut table = make(context).brief();
        let is_name = |column: &&mut Column| column.kind == ColumnKind::Text;
        for column in table.columns.iter_mut().skip_while(is_name) {
            column.page_only = match shown {
                Only(keys) => !keys.contains(&column.key),
                AllBut(keys) => column.page_only || keys.contains(&column.key),
            };
        }
        (!table.is_empty()).then_some(table)
    });
    tables.collect()
}
