//! Reads a table with one row per run.
//!
//! | file | subject |
//! |---|---|
//! | `labels.rs` | the settings among the unknown columns |
//! | `named_settings.rs` | the columns that a command uses as settings |
//! | `row_kind.rs` | refuses request logs and time series |
//! | `merged_cells.rs` | refuses the merged cells of a spreadsheet |
//! | `trials.rs` | refuses runs with the same settings and the same trial number |
//! | `doubts.rs` | the columns that may be settings or measurements |
//! | `flaws.rs` | runs that failed or are cut off |
//! | `copies.rs` | rows that only copy another trial |
//! | `run_errors.rs` | the failed operations of runs |

pub(crate) mod copies;
pub(crate) mod doubts;
pub(crate) mod flaws;
pub(crate) mod labels;
pub(crate) mod merged_cells;
pub(crate) mod named_settings;
pub(crate) mod row_kind;
pub(crate) mod run_errors;
pub(crate) mod trials;

use crate::columns::column::{Basis, Column, having};
use crate::error::Refusal;
use crate::metric_rows::MetricRows;
use crate::names::choices::Choices;
use crate::names::words::{Meaning, Words};
use crate::text::files::Source;
use crate::text::{cells, decimal};
use crate::{RunTable, meanings};
use named_settings::TrialFilter;
use row_kind::{
    is_long_without_signs_of_runs, refuse_request_log, refuse_time_series, resembles_request_log,
};

/// Reads runs with the settings that the command names, and keeps the trials that it selects.
pub(crate) fn read(
    sources: &[Source<'_>],
    columns: &[Column],
    choices: &Choices,
) -> Result<RunTable, Refusal> {
    let mut table = read_trials(sources, columns, choices)?;
    let labelled = named_settings::with_labels(choices, &table.columns);
    if let Some(labelled) = &labelled {
        table = read_trials(sources, columns, labelled)?;
    }
    trials::refuse_repeated(&table)?;
    if let Some(unclear) = doubts::unclear_columns(&table) {
        // The columns of a log, such as its times, are no question of trials.
        if table.may_be_requests && is_long_without_signs_of_runs(&table) {
            return Err(Refusal::Requests);
        }
        return Err(Refusal::Unclear(unclear));
    }
    let is_trial = |column: &Column| column.meaning == Meaning::Trial;
    let mut rows: Vec<usize> = (0..table.runs()).collect();
    for filter in TrialFilter::all(choices, &table.columns, is_trial) {
        let column = &table.columns[filter.position];
        filter.check(column)?;
        rows.retain(|row| filter.matches(&column.texts[*row]));
    }
    if table.trials(&rows) == 0 {
        return Err(Refusal::NoResult);
    }
    Ok(table.select_rows(&rows))
}

fn read_trials(
    sources: &[Source<'_>],
    columns: &[Column],
    choices: &Choices,
) -> Result<RunTable, Refusal> {
    if !choices.is_free(Meaning::Time) && !choices.leaves_out(Meaning::Time) {
        return Err(Refusal::TimeOfTrials);
    }
    let mut cells = cells::read(sources, columns.to_vec(), choices)?;
    if let Err(refusal) = meanings::assign(&mut cells.columns, &cells.header_line, choices) {
        return Err(match (refusal, MetricRows::find(&cells.columns, choices)) {
            (Refusal::Transposed(_) | Refusal::NoMetric(..), Some(rows))
                if choices.each_row.is_none() =>
            {
                rows.refusal(choices)
            }
            (refusal, _) => refusal,
        });
    }
    let mut columns = cells.columns;
    decimal::assign_marks(&mut columns, sources, Column::is_result);
    for column in &mut columns {
        // Bad cells are reported below, when the other metrics have shown their decimal mark too.
        column.parse().ok();
    }
    if columns[0].texts.is_empty() {
        return Err(Refusal::NoRows);
    }
    refuse_other_header(&columns)?;
    labels::find(&mut columns)?;
    merged_cells::refuse(&columns, |column| {
        let is_users_label = choices.explicit_meaning(&column.name) == Some(Meaning::Label)
            && !choices.is_default(&column.name);
        column.meaning.is_setting() && !is_users_label
    })?;
    // Refuse the wrong kind of file first, so that the user does not fix its cells in vain.
    if choices.each_row.is_none() {
        refuse_request_log(&columns)?;
        refuse_time_series(&columns)?;
    }
    decimal::assign_marks(&mut columns, sources, Column::is_measured);
    let has_several_metrics = having(&columns, Meaning::is_rate_or_latency).count() > 1;
    let has_several_latencies = having(&columns, Meaning::is_latency).count() > 1;
    for column in &mut columns {
        if column.is_result() || column.is_other_metric() {
            decimal::check(column)?;
        }
        column.parse().map_err(|refusal| match refusal {
            Refusal::Cell(line, name, cause) if column.basis != Basis::Chosen => {
                if column.meaning.is_setting() {
                    Refusal::CountCell(line, name, cause)
                } else if has_several_metrics {
                    // Only the rate and a latency together show that the rows form a curve.
                    let is_dispensable = column.numbers.iter().all(Option::is_none)
                        || column.meaning.is_latency() && has_several_latencies;
                    Refusal::MetricCell {
                        line,
                        name,
                        cause,
                        is_dispensable,
                    }
                } else {
                    Refusal::Cell(line, name, cause)
                }
            }
            other => other,
        })?;
    }
    labels::find_load(&mut columns);
    let mut table = RunTable::new(columns, cells.skipped, None)?;
    table.flaws = flaws::find(&mut table.columns);
    table.may_be_requests = choices.each_row.is_none() && resembles_request_log(&table, choices);
    Ok(table)
}

/// Refuses joined files whose headers differ. The rows below the second header may have another
/// unit or another order of columns, so it is no bad cell that the user should empty.
fn refuse_other_header(columns: &[Column]) -> Result<(), Refusal> {
    for column in having(columns, Meaning::is_rate_or_latency) {
        for (row, text) in column.texts.iter().enumerate() {
            if column.numbers[row].is_none()
                && text.starts_with(char::is_alphabetic)
                && (Words::split(text).meaning()).is_some_and(Meaning::is_rate_or_latency)
            {
                return Err(Refusal::OtherHeader(column.lines[row].clone()));
            }
        }
    }
    Ok(())
}
