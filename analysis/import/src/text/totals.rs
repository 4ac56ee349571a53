//! Removes the rows of a table of runs that sum up other rows. A word such as `average` may also
//! name a configuration, so the row's other cells decide.

use std::collections::BTreeMap;
use std::iter::zip;
use std::ops::Range;

use telegraft_formats::csv_reader::number::{real, required_mark};

use crate::columns::cell::begins_number;
use crate::columns::column::Column;
use crate::columns::packed::has_any;
use crate::names::choices::Choices;
use crate::names::words::{Meaning, Words, list_contains};
use crate::text::cells::Cells;
use crate::text::long_form;

/// Words for a row that sums up other rows.
const TOTALS: [&str; 9] = [
    "total", "totals", "subtotal", "sum", "average", "avg", "mean", "median", "stddev",
];

/// Those of the `TOTALS` that name no configuration.
const SURE_TOTALS: &str = "totals subtotal stddev grand";

/// Words for a total, if only the last row of a file has them. Elsewhere they are labels.
const FINAL_TOTALS: &str = "aggregated overall";

/// The most rows with one word whose values are compared with those of their groups.
const MAX_COMPARED_ROWS: usize = 20;

/// The fraction by which a total may miss the sum of its parts, as rates over unequal times do.
/// Means get no such tolerance, because a configuration named `average` often lies near the mean.
const SUM_TOLERANCE: f64 = 0.01;

/// A cheap test before [`has_total_word`]: a total is not a number, and each of the `TOTALS` has an l, an m or a v.
#[inline(always)]
pub(crate) fn may_have_total_word(cell: &[u8]) -> bool {
    !cell.first().is_none_or(u8::is_ascii_digit) && has_any(cell, *b"lmvLMV")
}

/// Whether a cell has a word for a total. In a `metric,value` table, `mean` is a metric instead.
pub(crate) fn has_total_word(cell: &str, is_long_form: bool) -> bool {
    let is_listed = |piece: &str| TOTALS.iter().any(|word| piece.eq_ignore_ascii_case(word));
    let mut pieces = cell.split(|letter: char| !letter.is_ascii_alphabetic());
    if cell.bytes().any(|byte| byte.is_ascii_digit()) || !pieces.any(is_listed) {
        return false;
    }
    let words = Words::split(cell);
    let is_total = words
        .without(&TOTALS)
        .trim_start_matches("grand")
        .is_empty();
    is_total && !(is_long_form && (words.is_statistic() || words.meaning().is_some()))
}

/// Moves the totals of the file that begins at `first_row` to the skipped lines.
pub(crate) fn remove(cells: &mut Cells, first_row: usize, is_long_form: bool, choices: &Choices) {
    let rows = first_row..cells.columns[0].texts.len();
    let mut totals = find(&cells.columns, rows, is_long_form, choices);
    totals.sort_unstable();
    totals.dedup();
    for &row in totals.iter().rev() {
        let line = cells.columns[0].lines[row].clone();
        cells.skipped.remarks.push(line);
        for column in &mut cells.columns {
            column.texts.remove(row);
            column.lines.remove(row);
        }
    }
    let remarks = &mut cells.skipped.remarks;
    remarks.sort_by_key(|line| (line.source, line.number));
}

fn find(
    columns: &[Column],
    rows: Range<usize>,
    is_long_form: bool,
    choices: &Choices,
) -> Vec<usize> {
    let mut totals = Vec::new();
    let mut rows_by_word: BTreeMap<(usize, String), Vec<usize>> = BTreeMap::new();
    for (position, column) in columns.iter().enumerate() {
        if column.is_from_path || choices.explicit_meaning(&column.name) == Some(Meaning::Label) {
            continue;
        }
        if ends_with_final_total(&column.texts[rows.clone()]) {
            totals.push(rows.end - 1);
        }
        for row in rows.clone() {
            if has_total_word(&column.texts[row], is_long_form) {
                let word = column.texts[row].to_lowercase();
                rows_by_word.entry((position, word)).or_default().push(row);
            }
        }
    }
    if rows_by_word.is_empty() {
        return totals;
    }
    let mut candidates: Vec<usize> = rows_by_word.values().flatten().copied().collect();
    candidates.extend(&totals);
    candidates.sort_unstable();
    let file = File {
        roles: columns
            .iter()
            .map(|column| Role::of(column, is_long_form, choices))
            .collect(),
        columns,
        first_row: rows.start,
        runs: rows
            .filter(|row| candidates.binary_search(row).is_err())
            .collect(),
    };
    for ((position, word), rows) in rows_by_word {
        // One of several trials may equal a mean by chance, so all rows with a word share the verdict.
        let compared = &rows[..rows.len().min(MAX_COMPARED_ROWS)];
        let evident = compared.iter().filter(|row| {
            file.lacks_identity(**row, position)
                || file.is_remark(**row, position)
                || file.sums_up_a_group(**row)
        });
        if Words::split(&word).has(SURE_TOTALS) || 2 * evident.count() >= compared.len() {
            totals.extend(rows);
        }
    }
    totals
}

fn ends_with_final_total(texts: &[String]) -> bool {
    let Some((last, earlier)) = texts.split_last() else {
        return false;
    };
    list_contains(FINAL_TOTALS, &last.to_lowercase())
        && !earlier.is_empty()
        && !earlier.contains(last)
}

/// What the name of a column says about its cells in a row of totals.
#[derive(Clone, Copy, PartialEq)]
enum Role {
    Trial,
    Setting,
    /// A rate or a latency.
    Metric,
    /// A number of operations.
    Count,
    Unknown,
}

impl Role {
    fn of(column: &Column, is_long_form: bool, choices: &Choices) -> Role {
        match choices.meaning(&column.name) {
            _ if column.is_from_path => Role::Unknown,
            _ if is_long_form && long_form::is_value(&column.name) => Role::Metric,
            Some(Meaning::Trial) => Role::Trial,
            Some(meaning) if meaning.is_setting() => Role::Setting,
            Some(meaning) if meaning.is_rate_or_latency() => Role::Metric,
            _ if column.words().is_operation_count() => Role::Count,
            _ => Role::Unknown,
        }
    }
}

/// The rows of one file.
struct File<'c> {
    columns: &'c [Column],
    /// One for each column.
    roles: Vec<Role>,
    first_row: usize,
    /// The rows without a word for a total, in ascending order.
    runs: Vec<usize>,
}

impl File<'_> {
    /// Whether a row cannot be a run: its word, at `word_position`, stands in place of a trial or of
    /// a number, or it lacks a number that identifies every run.
    fn lacks_identity(&self, row: usize, word_position: usize) -> bool {
        let lacks_number = |column: &Column| {
            !begins_number(&column.texts[row])
                && !self.runs.is_empty()
                && self
                    .runs
                    .iter()
                    .all(|run| begins_number(&column.texts[*run]))
        };
        let mut columns = zip(self.columns, &self.roles);
        matches!(self.roles[word_position], Role::Trial | Role::Metric)
            || lacks_number(&self.columns[word_position])
            || columns.any(|(column, role)| {
                matches!(role, Role::Trial | Role::Setting) && lacks_number(column)
            })
    }

    /// Whether a row has no trial number, and its word stands in a column that names no
    /// configurations: one of notes, or one that is empty in all runs.
    fn is_remark(&self, row: usize, word_position: usize) -> bool {
        let is_numbered = zip(self.columns, &self.roles)
            .any(|(column, role)| *role == Role::Trial && begins_number(&column.texts[row]));
        let column = &self.columns[word_position];
        let is_empty = self.runs.iter().all(|run| column.texts[*run].is_empty());
        !is_numbered && !self.runs.is_empty() && (is_empty || column.words().is_incidental(true))
    }

    /// Compares a row with all runs, with the block above it, with the runs that share its labels,
    /// and with all rows above it, of which some may be a configuration named `average`.
    fn sums_up_a_group(&self, row: usize) -> bool {
        let above = &self.runs[..self.runs.partition_point(|run| *run < row)];
        let block = above.chunk_by(|run, next| run + 1 == *next).next_back();
        let mut with_same_labels = self.runs.clone();
        for (column, role) in zip(self.columns, &self.roles) {
            let agrees = |run: &usize| column.texts[*run] == column.texts[row];
            if matches!(role, Role::Setting | Role::Unknown) && with_same_labels.iter().any(agrees)
            {
                with_same_labels.retain(agrees);
            }
        }
        let all_above: Vec<usize> = (self.first_row..row).collect();
        let groups: [&[usize]; 4] = [
            &self.runs,
            block.unwrap_or_default(),
            &with_same_labels,
            &all_above,
        ];
        // The decimal mark is not yet known.
        let sums_up = |group: &[usize]| {
            ['.', ',']
                .iter()
                .any(|mark| self.sums_up(row, group, *mark))
        };
        groups.into_iter().any(sums_up)
    }

    /// A total may have sums beside maxima and pooled percentiles, so one sum is enough. A single
    /// mean is more likely to be chance, so all metrics must be means, or maxima beside a mean.
    fn sums_up(&self, row: usize, group: &[usize], mark: char) -> bool {
        let mut are_averages = Vec::new();
        for (column, role) in zip(self.columns, &self.roles) {
            if !matches!(role, Role::Metric | Role::Count) {
                continue;
            }
            let read = |row: &usize| Rounded::parse(&column.texts[*row], mark);
            let parts: Vec<Rounded> = group.iter().filter_map(read).collect();
            let Some(own) = read(&row).filter(|_| !parts.is_empty()) else {
                continue;
            };
            let mut sum = Rounded::sum(&parts);
            sum.error = sum.error.max(sum.value * SUM_TOLERANCE);
            if parts.len() > 1 && own.value > 0.0 && own.may_equal(sum) {
                return true;
            }
            if *role == Role::Metric {
                let maximum = parts
                    .iter()
                    .max_by(|one, other| one.value.total_cmp(&other.value));
                let is_maximum = maximum.is_some_and(|maximum| own.may_equal(*maximum));
                // `average` may lie halfway between `low` and `high` on a logarithmic scale.
                let is_average = parts.len() > 2 && own.may_equal(Rounded::geometric_mean(&parts))
                    || own.may_equal(Rounded::mean(&parts))
                    || own.may_equal(Rounded::median(parts));
                if is_average || !is_maximum {
                    are_averages.push(is_average);
                }
            }
        }
        !are_averages.is_empty() && !are_averages.contains(&false)
    }
}

/// A number, and by how much rounding may have changed it.
#[derive(Clone, Copy)]
struct Rounded {
    value: f64,
    error: f64,
}

impl Rounded {
    fn parse(cell: &str, mark: char) -> Option<Rounded> {
        let number = cell.trim_end_matches(char::is_alphabetic).trim_end();
        let value = real(number, Some(mark)).ok()?;
        let (digits, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
        // `mark` decides only a number that can be read in two ways.
        let mark = required_mark(digits).unwrap_or(mark);
        let decimals = digits.split_once(mark).map_or(0, |(_, rest)| rest.len());
        let step = 10_f64.powf(exponent.parse::<f64>().ok()? - decimals as f64);
        // Floating point adds an error of its own.
        let error = step / 2.0 + value.abs() * 1e-9;
        Some(Rounded { value, error })
    }

    fn sum(parts: &[Rounded]) -> Rounded {
        Rounded {
            value: parts.iter().map(|part| part.value).sum(),
            error: parts.iter().map(|part| part.error).sum(),
        }
    }

    fn mean(parts: &[Rounded]) -> Rounded {
        let sum = Rounded::sum(parts);
        Rounded {
            value: sum.value / parts.len() as f64,
            error: sum.error / parts.len() as f64,
        }
    }

    /// The result equals no number unless all parts are above 0.
    fn geometric_mean(parts: &[Rounded]) -> Rounded {
        let logarithm = |part: &Rounded| Rounded {
            value: part.value.ln(),
            error: part.error / part.value,
        };
        let mean = Rounded::mean(&parts.iter().map(logarithm).collect::<Vec<_>>());
        let value = mean.value.exp();
        Rounded {
            value,
            error: value * mean.error,
        }
    }

    fn median(mut parts: Vec<Rounded>) -> Rounded {
        parts.sort_by(|one, other| one.value.total_cmp(&other.value));
        Rounded::mean(&parts[(parts.len() - 1) / 2..=parts.len() / 2])
    }

    fn may_equal(self, other: Rounded) -> bool {
        (self.value - other.value).abs() < self.error + other.error
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_word_for_a_total_passes_the_cheap_test() {
        for word in TOTALS {
            assert!(may_have_total_word(word.as_bytes()), "{word}");
        }
    }
}
