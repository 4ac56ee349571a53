//! Selects the tables, headlines and facts of a printed summary. They come from the report's
//! document, which is made from the [`Summary`].

use std::collections::HashSet;

use rayon::prelude::*;

use self::ColumnFilter::{AllBut, Only};
use super::Summary;
use super::facts::{Fact, facts, value_notes};
use crate::lists::distinct;
use crate::report::context::Context;
use crate::report::document::{Column, ColumnKind, Document, Table, TableId, Text};
use crate::report::sections::answers::Question::{
    self, Conditions, Disk, Failover, Latency, Limit, Replicas, Speed, Sweep,
};
use crate::report::sections::results::{
    actors, capacity, delivery, elections, failover, faults, find_max, floor, growth, latency,
    places, replica_costs, replicas, settings, speed, sweep, transports,
};
use crate::report::sections::topics::{self, Headline};
use crate::report::sections::warnings;
use crate::report::wording::audience::Audience;
use crate::report::wording::cells::count_equal_faults;

type MakeTable = fn(&Context<'_>) -> Table;

/// The columns of a table that a summary shows, by their keys.
#[derive(Clone, Copy)]
enum ColumnFilter {
    Only(&'static [&'static str]),
    AllBut(&'static [&'static str]),
}

/// The tables that can follow the main one.
const SECONDARY_TABLES: [(Question, MakeTable, ColumnFilter); 12] = [
    (Replicas, replica_costs::short_table, AllBut(&[])),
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
    (Latency, growth::durations::table, AllBut(&[])),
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
            "catch_up_ms",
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
    /// How many warnings, counted from the end, are printed below the main table instead of above.
    pub(crate) warnings_below: usize,
    /// Takes the place of the summary's rows in a sweep.
    pub(crate) results: Option<Table>,
    /// The tables on the main question, if the main table does not answer it.
    pub(crate) secondary_tables: Vec<Table>,
    /// The warnings of the tables that are not printed.
    pub(crate) omitted_table_warnings: Vec<Text>,
    /// What the tables do not say. The tables of a sweep say everything.
    pub(crate) headlines: Vec<Headline>,
    pub(crate) facts: Vec<Fact>,
}

impl Layout {
    /// Beside other experiments, only the main table and the facts are printed. So the secondary tables
    /// and the headlines are made only for an experiment that `is_alone`.
    pub(crate) fn new(
        context: &Context<'_>,
        summary: &Summary,
        document: &Document,
        is_alone: bool,
    ) -> Self {
        let mut headlines = Vec::new();
        let mut tables = Vec::new();
        let mut omitted_table_warnings = Vec::new();
        let results = document
            .table(TableId::Results)
            .filter(|_| context.is_sweep());
        let mut results = results.map(with_leading_interval);
        if is_alone && context.is_sweep() {
            tables.extend(document.table(TableId::Saturation).cloned());
            tables.push(sweep::effects::short_table(context));
            tables.extend(document.table(TableId::Maintenance).map(Table::brief));
            tables.retain(|table| !table.is_empty());
        } else if is_alone {
            let all_headlines = topics::headlines(context);
            let questions = distinct(all_headlines.iter().map(|headline| headline.question));
            tables.par_extend(
                questions
                    .into_par_iter()
                    .flat_map(|one| tables_on(one, context.subject_only())),
            );
            if topics::are_replicas_a_setting(context) {
                tables.retain(|table| table.id() != Some(TableId::ReplicaCosts));
            }
            omitted_table_warnings = distinct(tables.iter().flat_map(|table| table.notes.clone()));
            omitted_table_warnings
                .retain(|note| note.is_marked() && !tables[0].notes.contains(note));
            tables.truncate(1);
            if tables.first().and_then(Table::id) == Some(TableId::Failover)
                && let Some(by_fault) = faults::for_terminal(context)
            {
                tables = by_fault;
            }
            let second_table = tables.first().and_then(Table::id);
            for headline in all_headlines {
                headlines.extend(beyond_tables(
                    context.subject_only(),
                    headline,
                    second_table,
                ));
            }
        }
        // The facts describe the experiment, so the tables need not repeat that. Nor do they
        // repeat a note.
        let facts = facts(context, &summary.rows);
        let mut stated: HashSet<_> = value_notes(context).iter().map(|note| note.kind).collect();
        for table in results.iter_mut().chain(&mut tables) {
            table.set_up = Text::default();
            table.fix_value_notes(|note| stated.insert(note.kind));
            count_equal_faults(context, table);
            *table = table.for_readers();
        }
        Layout {
            warnings_below: warnings::under_table(context, Audience::User).len(),
            results,
            secondary_tables: tables,
            omitted_table_warnings,
            facts,
            headlines,
        }
    }
}

/// Removes the sentences of a headline that only repeat the main table or the second one.
fn beyond_tables(
    context: &Context<'_>,
    mut headline: Headline,
    second_table: Option<TableId>,
) -> Option<Headline> {
    let has_costs = second_table == Some(TableId::ReplicaCosts);
    let rest = match headline.question {
        Replicas if has_costs && replicas::is_answer_on_main_group(context) => {
            replicas::remarks(context)?
        }
        Speed if second_table == Some(TableId::Transports) => return None,
        Failover if second_table == Some(TableId::Faults) => return None,
        Speed => speed::websocket_answer(context)?,
        Latency if headline.anchor == topics::LATENCY_ANCHOR => {
            latency::answer_beyond_row(context)?
        }
        _ => return Some(headline),
    };
    headline.text = Text::plain(rest);
    Some(headline)
}

/// Keeps only the first confidence interval, because a terminal has no room for more.
fn with_leading_interval(table: &Table) -> Table {
    let mut table = table.for_readers();
    let intervals = table
        .columns
        .iter_mut()
        .filter(|column| column.kind == ColumnKind::Interval);
    for column in intervals.skip(1) {
        column.page_only = true;
    }
    table
}

/// Returns the tables on a question that have values.
fn tables_on(question: Question, context: &Context<'_>) -> Vec<Table> {
    let mut tables = Vec::new();
    for (table_question, make_table, shown) in SECONDARY_TABLES {
        if table_question != question {
            continue;
        }
        let mut table = make_table(context).brief();
        let is_row_label = |column: &&mut Column| column.kind == ColumnKind::Text;
        for column in table.columns.iter_mut().skip_while(is_row_label) {
            column.page_only = match shown {
                Only(keys) => !keys.contains(&column.key.as_ref()),
                AllBut(keys) => column.page_only || keys.contains(&column.key.as_ref()),
            };
        }
        tables.extend(table.for_terminal());
    }
    tables
}
