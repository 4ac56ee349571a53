//! Refuses a table of runs if it is unclear which rows are the trials of one configuration.

use std::collections::BTreeMap;

use crate::RunTable;
use crate::columns::column::{Basis, Column, groups, groups_by, having};
use crate::error::{Refusal, RepeatedTrials, UnclearColumns};
use crate::names::words::{Meaning, is_missing};
use crate::runs::flaws::Flaw;
use crate::runs::labels::{is_monotonic, is_restarting_trial_number, is_trial_number};
use crate::runs::merged_cells;

/// Numbers that differ by a smaller factor are more likely a measurement that drifts than a sweep.
const MIN_SWEEP_SPREAD: f64 = 1.2;

impl UnclearColumns {
    /// Returns `None` without columns.
    pub(crate) fn new(evidence: &'static str, columns: &[&Column]) -> Option<UnclearColumns> {
        let name = |column: &&Column| column.name.clone();
        let errors = columns
            .iter()
            .filter(|column| column.meaning == Meaning::Errors);
        (!columns.is_empty()).then(|| UnclearColumns {
            evidence,
            names: columns.iter().map(name).collect(),
            further_names: Vec::new(),
            error_names: errors.map(name).collect(),
        })
    }
}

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
    let mut columns = table.columns.iter();
    if table.may_be_requests
        && let Some(latency) = columns.find(|column| column.meaning == Meaning::Latency)
    {
        return Err(Refusal::Requests(latency.name.clone()));
    }
    // Empty cells may have kept a setting from being recognized.
    merged_cells::refuse(&table.columns, |column| {
        column.is_unknown() && !column.words().is_incidental(true)
    })?;
    let missed_setting = (table.columns.iter())
        .filter(|column| column.basis != Basis::Chosen)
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

/// Returns the columns whose guessed meaning may well give the wrong configurations. Trial numbers
/// that start again in each configuration leave no doubt.
pub(crate) fn unclear_columns(table: &RunTable) -> Option<UnclearColumns> {
    if table.columns.iter().any(is_restarting_trial_number) {
        return None;
    }
    splitting_leaders(&table.columns)
        .or_else(|| splitting_counts(&table.columns))
        .or_else(|| averaged_settings(table))
}

/// Finds the labels that may only record who won an election, if they split a configuration.
/// Without trial numbers, a split into equal parts is taken as planned.
fn splitting_leaders(columns: &[Column]) -> Option<UnclearColumns> {
    let may_be_leader = |column: &Column| {
        column.words().may_name_leader() && column.basis != Basis::Chosen && !column.is_from_path
    };
    let settings = having(columns, Meaning::is_setting).filter(|column| !may_be_leader(column));
    let configurations = groups(columns[0].texts.len(), settings);
    let leaders: Vec<&Column> = columns
        .iter()
        .filter(|column| may_be_leader(column) && column.varies_in(&configurations))
        .filter(|column| {
            column.meaning == Meaning::Label || column.is_unknown() && column.has_text()
        })
        .filter(|column| !column.names_failed_runs())
        .collect();
    let is_numbered = columns.iter().any(is_trial_number);
    let is_unclear = |column: &&Column| {
        let is_planned =
            !is_numbered && tallies(column, &configurations).iter().all(has_equal_parts);
        column.meaning == Meaning::Label && !is_planned
    };
    if !leaders.iter().any(is_unclear) {
        return None;
    }
    UnclearColumns::new(
        "may be a setting, or only record who won in each trial",
        &leaders,
    )
}

/// Finds the guessed labels that look like a measured count, such as the leader changes in a run.
fn splitting_counts(columns: &[Column]) -> Option<UnclearColumns> {
    let (mut counts, settings): (Vec<&Column>, Vec<&Column>) =
        having(columns, Meaning::is_setting).partition(|column| may_be_count(column));
    let configurations = groups(columns[0].texts.len(), settings);
    counts.retain(|column| {
        let tallies = tallies(column, &configurations);
        !have_same_values(&tallies) && !tallies.iter().all(has_equal_parts)
    });
    let evidence = "would split the trials of a configuration into unequal parts";
    UnclearColumns::new(evidence, &counts)
}

fn may_be_count(label: &Column) -> bool {
    label.basis == Basis::Guessed
        && !label.is_from_path
        && label.numbers.contains(&Some(0.0))
        && label.is_whole()
        && !label.has_text()
        && !label.has_round_steps()
        && !label.words().suggests_setting()
}

/// Finds the metrics that look like a setting, such as the number of messages to send.
fn averaged_settings(table: &RunTable) -> Option<UnclearColumns> {
    let mut metrics: Vec<&Column> = table.columns.iter().collect();
    metrics.retain(|column| may_be_setting(column) && column.varies_in(&table.configurations));
    let evidence = if let [rows] = &table.configurations[..] {
        let is_numbered = table.columns.iter().any(is_trial_number);
        metrics.retain(|column| !(is_numbered && column.meaning == Meaning::Errors));
        metrics.retain(|column| column.is_whole() && is_planned_sweep(column, rows));
        "changes in regular steps, so its rows may not be trials"
    } else {
        metrics.retain(|column| {
            let tallies = tallies(column, &table.configurations);
            have_same_values(&tallies) && !has_rare_event(column, &tallies)
        });
        "has the same values in every configuration, so its rows may not be trials"
    };
    UnclearColumns::new(evidence, &metrics)
}

fn may_be_setting(column: &Column) -> bool {
    let words = column.words();
    (column.is_other_metric() || column.may_have_injected_faults() && !column.has_text())
        && !words.is_metric_name()
        && !words.is_clock()
        && !column.is_measured_count()
}

/// How often each text occurs in one configuration.
type Tally<'c> = BTreeMap<&'c str, usize>;

fn tallies<'c>(column: &'c Column, configurations: &[Vec<usize>]) -> Vec<Tally<'c>> {
    let tally = |rows: &Vec<usize>| {
        let mut tally = Tally::new();
        for row in rows.iter().filter(|row| !is_missing(&column.texts[**row])) {
            *tally.entry(&column.texts[*row]).or_default() += 1;
        }
        tally
    };
    configurations.iter().map(tally).collect()
}

fn have_same_values(tallies: &[Tally<'_>]) -> bool {
    let mut all = tallies.iter();
    all.all(|tally| tally.keys().eq(tallies[0].keys()))
}

fn has_equal_parts(tally: &Tally<'_>) -> bool {
    tally.values().min() == tally.values().max()
}

/// Whether a column is constant apart from single runs, as in 0, 0, 1. Such measurements often have
/// the same values in every configuration.
fn has_rare_event(column: &Column, tallies: &[Tally<'_>]) -> bool {
    let has_outlier =
        |tally: &Tally<'_>| !has_equal_parts(tally) && tally.values().any(|count| *count == 1);
    match tallies[0].len() {
        0 | 1 => true,
        2 => !column.has_round_steps() && tallies.iter().any(has_outlier),
        _ => false,
    }
}

/// Whether three or more numbers only rise or fall, in steps that people choose. Three measured
/// values are in order by chance in every third table.
fn is_planned_sweep(column: &Column, rows: &[usize]) -> bool {
    let mut numbers = column.numbers_in(rows);
    numbers.dedup();
    let has_even_steps = numbers.windows(3).all(|n| n[1] - n[0] == n[2] - n[1]);
    let has_even_ratios = numbers.windows(3).all(|n| n[1] * n[1] == n[0] * n[2]);
    let is_round = |number: &f64| number % 5.0 == 0.0 || number.log2().fract() == 0.0;
    let has_chosen_steps = has_even_steps || has_even_ratios || numbers.iter().all(is_round);
    has_chosen_steps && is_monotonic(numbers) && column.spread_in(rows) >= MIN_SWEEP_SPREAD
}
