//! Decides which columns of a request log get their own rows, and which are pooled.

use std::iter::zip;

use telegraft_formats::csv_reader::normal_name;

use crate::columns::cell::{is_number, is_too_long};
use crate::columns::column::{Basis, Column};
use crate::columns::outcome_cells::{
    Notation, OUTCOME_NAMES, Outcome, is_no_error_code, is_status_code, means_no_error,
};
use crate::logs::outcome_columns::OutcomeColumn;
use crate::logs::value_counts::ValueCounts;
use crate::names::choices::Choices;
use crate::names::jmeter_names;
use crate::names::words::{Meaning, is_missing, is_percentage};
use crate::runs::labels;
use crate::{MAX_CONFIGURATIONS, MAX_TRIALS};

/// Finds the labels. Each column holds only its distinct values, from the survey. Returns the
/// positions of the pooled columns, the most likely setting first.
pub(crate) fn find(
    columns: &mut [Column],
    tallies: &[ValueCounts],
    outcomes: &[OutcomeColumn],
    choices: &Choices,
) -> Vec<usize> {
    let mut pooled = Vec::new();
    for (at, (column, tally)) in zip(&mut *columns, tallies).enumerate() {
        if column.meaning == Meaning::Time {
            continue;
        }
        let is_trial_number = column.meaning == Meaning::Trial
            && (column.basis == Basis::Chosen || labels::has_serial_ids(column));
        // An injected delay has a few round values.
        if column.meaning == Meaning::Latency
            && column.basis != Basis::Chosen
            && !column.series.is_empty()
            && column.has_round_steps()
        {
            column.meaning = Meaning::Ignore;
        }
        let meaning_by_name = if choices.is_default(&column.name) {
            None
        } else {
            choices.meaning(&column.name)
        };
        let is_outcome =
            column.basis == Basis::Outcome || outcomes.iter().any(|outcome| outcome.position == at);
        if column.basis == Basis::Standard && !is_outcome {
            if column.is_unknown() && column.varies() && jmeter_names::may_be_setting(&column.name)
            {
                pooled.push(at);
            }
            continue;
        }
        if is_outcome && column.varies() || resembles_outcome(column, meaning_by_name) {
            // Failed requests are often quick, so they get their own rows.
            column.is_flag = meaning_by_name == Some(Meaning::Errors)
                && can_be_flag(column)
                && !is_selected_as_typed(column, choices);
            column.meaning = Meaning::Label;
            if is_outcome {
                column.basis = Basis::Outcome;
            } else if column.varies() {
                column.basis = Basis::Guessed;
            }
        } else if is_trial_number {
            if column.varies() {
                pooled.push(at);
            }
        } else if !column.meaning.is_setting() && column.meaning != Meaning::Latency {
            if column.meaning != Meaning::Ignore {
                column.meaning = Meaning::Ignore;
                column.basis = Basis::ByName;
            }
            if column.basis != Basis::ByName || !column.varies() {
                continue;
            } else if !is_percentage(&column.name)
                && (may_be_outcome(column) || is_setting(column, tally))
            {
                column.meaning = Meaning::Label;
                column.basis = Basis::Guessed;
            } else {
                pooled.push(at);
            }
        }
    }
    label_named_columns(columns, outcomes, choices);
    pooled.retain(|at| !columns[*at].meaning.is_setting());
    pooled.sort_by_key(|at| tallies[*at].counts.len());
    pooled
}

/// Makes a label of each pooled column that the command names, as in `--rows URL`.
fn label_named_columns(columns: &mut [Column], outcomes: &[OutcomeColumn], choices: &Choices) {
    for (at, column) in columns.iter_mut().enumerate() {
        let is_named = match column.meaning {
            Meaning::Ignore => choices.names_setting(&column.name),
            // `--where` has already selected the trials that have numbers.
            Meaning::Trial if column.texts.iter().all(|text| is_number(text)) => {
                choices.shows(&column.name)
            }
            Meaning::Trial => choices.names_setting(&column.name),
            _ => false,
        };
        if is_named && !column.is_decided() {
            column.meaning = Meaning::Label;
            column.basis = if outcomes.iter().any(|outcome| outcome.position == at) {
                Basis::Outcome
            } else {
                Basis::Chosen
            };
        }
    }
}

/// Whether the name or a value sounds like a failure. Such a column is never pooled, even if it is
/// only a scenario.
fn resembles_outcome(column: &Column, meaning_by_name: Option<Meaning>) -> bool {
    let has_failure_value = column.is_unknown()
        && column.texts.len() <= MAX_TRIALS
        && Notation::by_name(&column.name).finds(Outcome::Failed, column);
    has_failure_value || meaning_by_name.is_some_and(Meaning::is_outcome) && !column.is_from_path
}

/// Whether a column of errors can be reduced to `yes` and `no` without pooling all its outcomes.
fn can_be_flag(column: &Column) -> bool {
    // `NO_ERROR` is a code like the others, and they keep their names.
    let has_success = column
        .texts
        .iter()
        .any(|text| means_no_error(text) && !is_no_error_code(text));
    let would_pool = column.varies() && may_be_outcome(column) && !has_success;
    let would_fail_a_success = column
        .texts
        .iter()
        .any(|text| Notation::Errors.read(text) == Outcome::Succeeded && !means_no_error(text));
    !would_pool && !would_fail_a_success && !column.words().is_share()
}

/// Whether `--where` asks for a cell that `yes` or `no` would replace.
fn is_selected_as_typed(column: &Column, choices: &Choices) -> bool {
    choices.filters.iter().any(|(setting, value)| {
        normal_name(setting) == normal_name(&column.name)
            && column.texts.contains(value)
            && !matches!(value.as_str(), "yes" | "no")
    })
}

/// Whether a column has two values or status codes. Pooling them could hide quick failures.
fn may_be_outcome(column: &Column) -> bool {
    let mut values = column.texts.iter().filter(|text| !is_missing(text));
    let count = values.clone().count();
    if count <= 2 {
        return true;
    }
    if count > MAX_TRIALS {
        return false;
    }
    column.words().has(OUTCOME_NAMES)
        || has_error_numbers(column)
        || values.all(|text| is_status_code(text))
}

/// Whether a column is 0 or empty, or has a small code, as with gRPC and `errno`. A counter such as
/// `retries` would have both 1 and 2.
fn has_error_numbers(column: &Column) -> bool {
    let is_code = |text: &str| matches!(text.parse::<i16>(), Ok(-255..=255));
    let has = |number: &str| column.texts.iter().any(|text| text == number);
    let may_be_counter = has("1") && has("2");
    !may_be_counter
        && column.texts.iter().any(|text| means_no_error(text))
        && column
            .texts
            .iter()
            .all(|text| means_no_error(text) || is_code(text))
}

/// Whether an unknown column tells requests apart, as a setting or an operation does.
///
/// It does if its values come in long blocks. It also does if it has at most [`MAX_TRIALS`] values
/// that are words or equally frequent numbers. Ids, clocks and long texts never do.
fn is_setting(column: &Column, tally: &ValueCounts) -> bool {
    let distinct = tally.counts.len();
    let rows: usize = tally.counts.iter().sum();
    let words = column.words();
    let is_id = words.has("id") || (distinct > MAX_TRIALS && labels::is_counter(column));
    let has_long_text = column.texts.iter().any(|text| is_too_long(text));
    if distinct > MAX_CONFIGURATIONS || is_id || words.is_clock() || has_long_text {
        return false;
    }
    let has_few_values = distinct <= MAX_TRIALS && distinct < rows;
    let is_word = |text: &String| !is_number(text.trim_start_matches('-')) && !is_missing(text);
    // A measurement such as `retries` has few values too, but they are not equally frequent.
    let looks_chosen =
        tally.rarest() * distinct == rows || words.is_setting() || column.texts.iter().any(is_word);
    tally.is_in_blocks() || has_few_values && looks_chosen && !labels::is_counter(column)
}
