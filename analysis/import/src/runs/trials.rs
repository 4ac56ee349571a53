//! Refuses a table of runs in which a trial number occurs twice in one configuration.

use crate::RunTable;
use crate::columns::column::{Basis, Column, groups_by, having};
use crate::error::{Refusal, RepeatedTrials};
use crate::names::words::{Meaning, is_missing};
use crate::runs::flaws::Flaw;
use crate::runs::merged_cells;

/// Returns the columns of the files that number the trials. A seed that is constant in each
/// configuration numbers none.
pub(crate) fn trial_columns<'c>(
    columns: &'c [Column],
    configurations: &[Vec<usize>],
) -> Vec<&'c Column> {
    having(columns, |meaning| meaning == Meaning::Trial)
        .filter(|column| !column.is_from_path && column.varies_in(configurations))
        .collect()
}

/// Refuses rows that have the same settings and the same trial number.
pub(crate) fn refuse_repeated(table: &RunTable) -> Result<(), Refusal> {
    let trials = trial_columns(&table.columns, &table.configurations);
    let Some(trial) = trials.first() else {
        return Ok(());
    };
    let mut repeated = groups_by(&table.columns, Meaning::identifies_run);
    for rows in &mut repeated {
        // A script may repeat a failed run under its number.
        rows.retain(|row| {
            table.flaws[*row] != Some(Flaw::LeftOut) && !is_missing(&trial.texts[*row])
        });
    }
    repeated.retain(|rows| rows.len() > 1);
    let Some(rows) = repeated.first() else {
        return Ok(());
    };
    if table.may_be_requests {
        return Err(Refusal::Requests);
    }
    // Empty cells may have kept a setting from being recognized.
    merged_cells::refuse(&table.columns, |column| {
        column.is_unknown() && !column.words().is_incidental(true)
    })?;
    let missed_setting = (table.columns.iter())
        .filter(|column| !column.is_decided())
        .filter(|column| column.varies_in(&repeated) && !column.frequencies().contains(&1))
        .min_by_key(|column| column.frequencies().len());
    let lines = rows.iter().map(|row| trial.lines[*row].clone());
    Err(Refusal::RepeatedTrials(RepeatedTrials {
        lines: lines.collect(),
        trial_names: trials.iter().map(|column| column.name.clone()).collect(),
        is_chosen: trials.iter().any(|column| column.basis == Basis::Chosen),
        missed_setting: missed_setting.map(|column| column.name.clone()),
    }))
}
