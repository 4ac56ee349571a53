//! Finds the guessed labels of a request log that only describe the outcome, such as an error
//! message. They keep their rows, but must not split the denominator of an error rate.
//!
//! Such a label spells out a status, or has a value that occurs only in failures. So has a scenario
//! in which every request fails. But a scenario is planned, or tells successful requests apart too,
//! or is a plain name that the log has before the outcome.

use telegraft_formats::csv_reader::normal_name;

use crate::columns::column::{Basis, Column, groups};
use crate::columns::outcome_cells::{Notation, Outcome, is_success_word, means_no_error};
use crate::logs::failures::RowCounts;
use crate::logs::value_counts::ValueCounts;

/// Gives these labels [`Basis::Outcome`]. The columns have a row for each of `rows`.
pub(crate) fn mark(columns: &mut [Column], tallies: &[ValueCounts], rows: &[RowCounts]) {
    if rows.iter().all(RowCounts::all_failed) {
        return;
    }
    let (outcomes, labels): (Vec<usize>, Vec<usize>) = (0..columns.len())
        .filter(|at| columns[*at].meaning.is_setting())
        .partition(|at| columns[*at].basis == Basis::Outcome);
    let (mut suspects, mut settings): (Vec<usize>, Vec<usize>) = labels
        .into_iter()
        .partition(|at| is_suspect(&columns[*at], rows));
    // Likely settings come first, because the message of a success may depend on them.
    suspects.sort_by_cached_key(|at| (has_neutral_value(&columns[*at]), columns[*at].name.clone()));
    for at in suspects {
        let label = &columns[at];
        let group_by = |keys: &[usize]| groups(rows.len(), keys.iter().map(|key| &columns[*key]));
        let same_outcome = group_by(&[&settings[..], &outcomes].concat());
        let precedes_outcome = outcomes.first().is_some_and(|outcome| at < *outcome);
        let names_request = precedes_outcome && has_plain_names(label);
        if !names_request
            && label.varies_in(&group_by(&settings))
            && describes_outcome(label, &tallies[at], rows, same_outcome)
        {
            columns[at].basis = Basis::Outcome;
        } else {
            settings.push(at);
        }
    }
}

/// Whether a guessed label may hold failures under an unknown name, as `exception` does.
pub(crate) fn may_hold_failures(label: &Column, tally: &ValueCounts) -> bool {
    label.basis == Basis::Guessed && has_neutral_value(label) && !tally.is_balanced()
}

fn is_suspect(label: &Column, rows: &[RowCounts]) -> bool {
    // `label` and `op` are our own names for what tells requests apart.
    let is_named_setting =
        label.words().is_setting() || matches!(normal_name(&label.name).as_str(), "label" | "op");
    label.basis == Basis::Guessed
        && !label.is_from_path
        && !is_named_setting
        && (has_failure_value(label, rows) || label.texts.iter().any(|text| is_success_word(text)))
}

/// Whether a value occurs only in failures.
fn has_failure_value(label: &Column, rows: &[RowCounts]) -> bool {
    counts_by_value(label, rows).any(|counts| counts.all_failed())
}

/// Whether the values are names such as `raft` or `/rooms`, which say nothing about a response.
fn has_plain_names(label: &Column) -> bool {
    label.has_text()
        && !has_neutral_value(label)
        && !label.texts.iter().any(|text| is_message(text))
}

/// `same_outcome` groups the rows that agree in all settings and outcomes.
fn describes_outcome(
    label: &Column,
    tally: &ValueCounts,
    rows: &[RowCounts],
    mut same_outcome: Vec<Vec<usize>>,
) -> bool {
    let follows_from_outcome = !label.varies_in(&same_outcome);
    let determines_outcome =
        counts_by_value(label, rows).all(|counts| counts.failed == 0 || counts.all_failed());
    for group in &mut same_outcome {
        group.retain(|row| !rows[*row].all_failed());
    }
    let splits_successes = label.varies_in(&same_outcome);
    let has_message = label.texts.iter().any(|text| is_message(text));
    if !has_failure_value(label, rows) {
        // For example `OK` and `Created`, if only assertions fail.
        follows_from_outcome
    } else if splits_successes {
        // For example the server that responded, which a failure leaves empty.
        determines_outcome && (has_neutral_value(label) || has_message) && !tally.looks_planned()
    } else if !determines_outcome && !follows_from_outcome {
        // For example the text of an assertion, which only some failures have.
        has_neutral_value(label) && !tally.is_clearly_planned()
    } else if label
        .texts
        .iter()
        .any(|text| text.is_empty() || is_success_word(text))
    {
        true
    } else if has_neutral_value(label) {
        // The 0 may be that of `bytes`, or that of `nodes_down`.
        !(tally.is_balanced() && tally.has_long_blocks())
    } else {
        !tally.is_clearly_planned()
    }
}

/// Whether a text is a word such as `timeout`, or a phrase other than `GET /rooms`.
fn is_message(text: &str) -> bool {
    Notation::Words.read(text) == Outcome::Failed || text.contains(' ') && !text.contains('/')
}

fn counts_by_value(label: &Column, rows: &[RowCounts]) -> impl Iterator<Item = RowCounts> {
    let same_value = groups(rows.len(), [label]).into_iter();
    same_value.map(|group| RowCounts::total(group.iter().map(|row| &rows[*row])))
}

/// Whether a value is empty, 0 or `OK`, as in the details of a response. `none` may be a scenario.
fn has_neutral_value(label: &Column) -> bool {
    let mut texts = label.texts.iter();
    texts.any(|text| is_success_word(text) || means_no_error(text) && text != "none")
}
