//! Finds the columns that may be settings or measurements. A question is better than an average over
//! what may be a setting.

use std::collections::BTreeMap;

use crate::RunTable;
use crate::columns::cell::UNNAMED;
use crate::columns::column::{Basis, Column, groups, having};
use crate::columns::outcome_cells::is_truth_value;
use crate::error::UnclearColumns;
use crate::names::paths::{count_up, sorted_numbers};
use crate::names::words::{Meaning, is_missing};
use crate::runs::labels::{
    digits, is_monotonic, is_restarting_trial_number, is_round_number, is_trial_number,
};

/// Numbers that differ by a smaller factor are more likely a measurement that drifts than a sweep.
const MIN_SWEEP_SPREAD: f64 = 1.2;

impl UnclearColumns {
    /// Returns `None` without columns.
    pub(crate) fn new(evidence: &'static str, columns: &[&Column]) -> Option<UnclearColumns> {
        (!columns.is_empty()).then(|| UnclearColumns {
            evidence,
            names: columns.iter().map(|column| column.name.clone()).collect(),
            may_be_metrics: columns.iter().all(|column| !column.has_text()),
        })
    }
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
        .or_else(|| sweeps_along_curves(table))
}

/// Finds the labels that may only record who won an election, if they split a configuration.
/// A split into equal parts is taken as planned, if the column is a switch or no trial has a number.
fn splitting_leaders(columns: &[Column]) -> Option<UnclearColumns> {
    let may_be_leader = |column: &Column| {
        column.words().may_name_leader() && !column.is_decided() && !column.is_from_path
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
        let is_planned = (!is_numbered || is_switch(column))
            && tallies(column, &configurations).iter().all(has_equal_parts);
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

fn is_switch(column: &Column) -> bool {
    let is_position = |text: &String| {
        is_truth_value(text) || text.eq_ignore_ascii_case("on") || text.eq_ignore_ascii_case("off")
    };
    column.texts.iter().all(is_position)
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
    metrics.retain(|column| is_open(column, table) && differs_between_trials(column, table));
    // The numbered runs of one configuration are its trials. A number that counts the runs of
    // several configurations says nothing.
    if let [rows] = &table.configurations[..]
        && table.columns.iter().any(is_trial_number)
    {
        metrics.retain(|column| is_sweep_of_numbered_runs(column, rows));
        let evidence = "changes in regular steps, so its rows may not be trials";
        return UnclearColumns::new(evidence, &metrics);
    }
    metrics.retain(|column| has_chosen_numbers(column, table));
    let evidence = "has numbers that look chosen, so its rows may not be trials";
    UnclearColumns::new(evidence, &metrics)
}

/// Finds a sweep such as `epoch` whose rates were taken for the offered load. The report would give
/// the rate as the cause of the latency.
fn sweeps_along_curves(table: &RunTable) -> Option<UnclearColumns> {
    let is_guessed_load =
        |column: &Column| column.meaning == Meaning::Load && column.basis == Basis::Guessed;
    if !table.columns.iter().any(is_guessed_load) {
        return None;
    }
    let settings = having(&table.columns, Meaning::is_setting);
    let curves = groups(
        table.runs(),
        settings.filter(|column| !is_guessed_load(column)),
    );
    let sweeps: Vec<&Column> = (table.columns.iter())
        .filter(|column| column.words().is_election_number() && is_open(column, table))
        .filter(|column| curves.iter().all(|rows| is_planned_sweep(column, rows)))
        .collect();
    UnclearColumns::new("changes in regular steps, so it may be a setting", &sweeps)
}

/// Whether a column has numbers, and neither the user nor a well-known name says what they are.
fn is_open(column: &Column, table: &RunTable) -> bool {
    let words = column.words();
    // `p1` and `p2` often name parameters.
    let is_percentile = words
        .percentile()
        .is_some_and(|(_, digits)| digits.len() > 1)
        && !words.suggests_setting();
    let is_unknown = match column.meaning {
        // `failed` and `timeouts` may describe what the experiment has injected.
        Meaning::Errors => !words.has("error errors count") || are_injected_errors(column, table),
        Meaning::Ignore => !is_percentile && !is_row_number(column) && !column.has_timestamps(),
        _ => false,
    };
    is_unknown
        && column.basis == Basis::ByName
        && !column.has_text()
        && !column.is_pivoted
        && !column.is_partial
}

/// Whether errors follow a plan, as an `error_rate` of 0, 0.1 and 0.2 in each configuration does.
fn are_injected_errors(column: &Column, table: &RunTable) -> bool {
    let tallies = tallies(column, &table.configurations);
    let is_planned = match &table.configurations[..] {
        [rows] => is_planned_sweep(column, rows),
        // Measurements such as 0, 0, 1 often have the same values everywhere too.
        _ => {
            have_same_values(&tallies)
                && (tallies[0].len() > 2 || tallies.iter().all(has_equal_parts))
        }
    };
    is_planned && !column.is_measured_count()
}

/// A missing number, as that of a failed run, is no difference.
fn differs_between_trials(column: &Column, table: &RunTable) -> bool {
    let tallies = tallies(column, &table.configurations);
    tallies.iter().any(|tally| tally.len() > 1)
}

fn is_sweep_of_numbered_runs(column: &Column, rows: &[usize]) -> bool {
    let words = column.words();
    column.is_other_metric()
        && !words.is_metric_name()
        && !words.is_clock()
        && !column.is_measured_count()
        && column.is_whole()
        && is_planned_sweep(column, rows)
}

/// Whether a column only counts the rows, as `id` and the unnamed index of pandas do. That index
/// starts again where tables were joined.
fn is_row_number(column: &Column) -> bool {
    let is_id = column.words().has("id index") && column.frequencies().len() == column.texts.len();
    (is_id || column.name.starts_with(UNNAMED)) && count_up(&sorted_numbers(&column.texts))
}

/// Whether nine in ten of the numbers are round or repeated, or all change in regular steps.
fn has_chosen_numbers(column: &Column, table: &RunTable) -> bool {
    // A row that was saved twice repeats nothing.
    let results = having(&table.columns, Meaning::is_rate_or_latency);
    let keys = having(&table.columns, Meaning::identifies_run).chain(results);
    let runs = groups(table.runs(), keys.chain([column]));
    let rows: Vec<usize> = runs.iter().map(|copies| copies[0]).collect();
    let mut numbers = column.numbers_in(&rows);
    numbers.sort_by(f64::total_cmp);
    let equal_numbers = numbers.chunk_by(PartialEq::eq);
    let chosen = equal_numbers.filter(|equal| equal.len() > 1 || is_clearly_round(equal[0]));
    let is_sweep = |rows: &Vec<usize>| column.is_whole() && is_planned_sweep(column, rows);
    10 * chosen.flatten().count() >= 9 * numbers.len() || table.configurations.iter().all(is_sweep)
}

/// Whether a number is like 7, 0.25, 120, 64 or 65,000. Many measurements have two digits, as 47 has.
fn is_clearly_round(number: f64) -> bool {
    match digits(number).as_bytes() {
        [_, last] => *last == b'5' || number % 10.0 == 0.0 || number.abs().log2().fract() == 0.0,
        _ => is_round_number(number),
    }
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
