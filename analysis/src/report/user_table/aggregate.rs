//! The first table of a request log: a row for each configuration, whatever its outcomes.

use telegraft_import::{Aggregate, Basis, Meaning, Requests, RunTable};

use super::dataset::{ERRORS_PERCENT, OPS_PER_S, REQUESTS};
use super::figures::{MetricNames, latency_names};
use super::request_notes::TIME_ADVICE;
use super::tables::{setting_cell, setting_column};
use super::{marks, notes, throughput_notes};
use crate::prose::{join_non_empty, text_if};
use crate::report::document::{Cell, Column, Doubt, ShortNote, Table, TableId, Text};
use crate::report::query::dataset::without_interval;
use crate::report::wording::units::Units;

/// The sampler of a total.
pub(super) const ALL_SAMPLERS: &str = "all samplers";

const STATISTICS: [Meaning; 4] = [Meaning::Mean, Meaning::P50, Meaning::P90, Meaning::P99];

/// Returns `None` unless the table is a request log without unclear outcomes. `units` are those of
/// its latencies.
pub(super) fn table(log: &RunTable, units: Units) -> Option<Table> {
    let requests = log.requests.as_ref()?;
    let aggregates = requests.aggregates.as_ref()?;
    let mut table = Table::new(TableId::Aggregate, caption(requests, aggregates), &[]);
    notes::add_conditions(&mut table, log);
    let mut add = |column: Column, cell: &dyn Fn(&Aggregate) -> Cell| {
        table.append_column(column, aggregates.iter().map(cell));
    };
    let mut settings: Vec<_> = log.columns.iter().enumerate().collect();
    settings.retain(|(_, setting)| setting.splits_all_outcomes());
    settings.sort_by_key(|(_, setting)| setting.meaning);
    for (position, setting) in settings {
        add(setting_column(setting), &|aggregate| {
            if aggregate.all_samplers == Some(position) {
                Cell::text(ALL_SAMPLERS)
            } else {
                setting_cell(setting, aggregate.rows[0])
            }
        });
    }
    add(Column::number(REQUESTS, "requests", ""), &|aggregate| {
        Cell::count(aggregate.counts.requests as u64)
    });
    // Programs get the same columns from every log.
    let shown_if = |is_shown: bool, column: Column| {
        if is_shown { column } else { column.data_only() }
    };
    let errors = Column::number(ERRORS_PERCENT, "errors", "%");
    add(shown_if(has_error_rate(aggregates), errors), &|aggregate| {
        Cell::number(aggregate.counts.error_percent)
    });
    let throughput = Column::number(OPS_PER_S, "throughput", "ops/s");
    add(shown_if(requests.has_times(), throughput), &|aggregate| {
        throughput_cell(log, aggregate)
    });
    for statistic in statistics(log) {
        let meaning = statistic.meaning.to_string();
        let MetricNames { name, key_stem } = latency_names(&statistic.series, &meaning, &meaning);
        let columns = units.columns(&key_stem, &name, None).into_iter();
        for (nth, column) in columns.enumerate() {
            if !column.is_confidence_interval {
                add(column, &|aggregate| {
                    let ms = log.value_of_successes(statistic, aggregate);
                    let estimate = ms.map(|ms| without_interval(ms, 1));
                    let cell = units.cells(estimate).swap_remove(nth);
                    cell.with_doubts(latency_doubts(log, aggregate))
                });
            }
        }
    }
    Some(table)
}

fn throughput_cell(log: &RunTable, aggregate: &Aggregate) -> Cell {
    let Some(throughput) = &aggregate.throughput else {
        return Cell::Unknown;
    };
    let name = throughput_notes::aggregate_name(log, aggregate);
    let doubts = marks::named(throughput_notes::distortions(throughput), &name);
    Cell::number(throughput.value()).with_doubts(doubts)
}

pub(super) fn latency_doubts(log: &RunTable, aggregate: &Aggregate) -> Vec<Doubt> {
    let name = throughput_notes::aggregate_name(log, aggregate);
    marks::named(marks::flaws(log, &aggregate.rows), &name)
}

fn statistics(log: &RunTable) -> Vec<&telegraft_import::Column> {
    let mut found: Vec<_> = log.columns.iter().collect();
    found.retain(|column| column.basis == Basis::Computed && STATISTICS.contains(&column.meaning));
    found.sort_by_key(|column| (&column.series, column.meaning));
    found
}

fn has_error_rate(aggregates: &[Aggregate]) -> bool {
    let mut all = aggregates.iter();
    all.any(|aggregate| aggregate.counts.error_percent.is_some())
}

fn caption(requests: &Requests, aggregates: &[Aggregate]) -> Text {
    let metrics = if requests.has_times() {
        "Throughput and latencies"
    } else {
        "Latencies"
    };
    let counted = if !has_error_rate(aggregates) {
        format!("{metrics} count all requests, because no column is read as the outcome.")
    } else if requests.jmeter_defaults.is_some() {
        format!("{metrics} count only successes, whereas JMeter counts failures too.")
    } else {
        format!("{metrics} count only successes.")
    };
    let span = if requests.has_times() {
        "Throughput is measured from the first start to the last end, without long gaps between trials or thread counts."
    } else if requests.time_error.is_none() {
        TIME_ADVICE
    } else {
        ""
    };
    let has_total = aggregates.iter().any(|row| row.all_samplers.is_some());
    let total = format!("\"{ALL_SAMPLERS}\" includes any transactions and sub-samples.");
    let sentences = [
        counted.clone(),
        span.to_owned(),
        text_if(has_total, total),
        "A p99 needs 100 requests.".to_owned(),
    ];
    Text::parse(&join_non_empty(sentences, " ")).then(ShortNote::Caveat(counted).into())
}
