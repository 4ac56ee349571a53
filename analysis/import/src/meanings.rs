//! Gives each column the meaning that `--columns` or its name suggests, and resolves conflicts
//! between columns.

use std::collections::HashSet;

use telegraft_formats::csv_reader::{normal_name, truncated};
use telegraft_formats::workload::printable;

use crate::columns::cell::{MAX_LABEL_CHARS, begins_number, is_number, is_time, is_too_long};
use crate::columns::column::{Basis, Column, having};
use crate::error::Refusal;
use crate::line::Line;
use crate::names::choices::{Choices, RowKind};
use crate::names::paths::are_trial_numbers;
use crate::names::series::Series;
use crate::names::words::{Meaning, Words, is_missing, unit};
use crate::text::files::PATH_PREFIX;
use crate::text::long_form::{VALUES, metric_column};

/// Up to this many qualified rates, such as `read_tps` and `write_tps`, are reported side by side.
/// With more, the user must choose one.
const MAX_RATES: usize = 3;

pub(crate) fn assign(
    columns: &mut [Column],
    header_line: &Line,
    choices: &Choices,
) -> Result<(), Refusal> {
    let listed_names = list_names(columns);
    let mut names = HashSet::from([String::new()]);
    for column in columns.iter_mut() {
        let is_new = names.insert(normal_name(&column.name));
        if !is_new {
            return Err(Refusal::DuplicateName(column.name.clone()));
        } else if is_too_long(&column.name) {
            return Err(Refusal::TooLong(header_line.clone(), MAX_LABEL_CHARS));
        }
        assign_by_name(column, choices)?;
    }
    let chosen = choices.names.iter().map(|(_, name)| name);
    if let Some(name) = chosen
        .chain(&choices.measured)
        .find(|name| !names.contains(*name))
    {
        return Err(Refusal::NoColumn(name.clone(), listed_names));
    }
    resolve_repeated_paths(columns);
    resolve_competing_counts(columns)?;
    resolve_competing_rates(columns)?;
    if choices.each_row != Some(RowKind::Request) {
        ignore_false_latencies(columns);
    }
    for column in columns.iter_mut() {
        if column.basis == Basis::ByName && choices.is_measured(&column.name) {
            column.basis = Basis::Measured;
        }
    }
    name_series(columns);
    if !choices.is_unit_assumed {
        check_units(columns)?;
    }
    if having(columns, Meaning::is_rate_or_latency).count() == 0 {
        return Err(explain_missing_metrics(columns, choices, listed_names));
    }
    Ok(())
}

/// Returns the most specific error for a table without a rate or a latency.
fn explain_missing_metrics(columns: &[Column], choices: &Choices, listed_names: String) -> Refusal {
    let is_request_log = choices.each_row == Some(RowKind::Request);
    let has_metrics = columns.iter().any(|column| column.is_pivoted);
    if metric_column(columns, choices) == Some(0) && !has_metrics && !is_request_log {
        return Refusal::Transposed(columns[0].name.clone());
    }
    let time_column = columns.iter().rfind(|column| {
        let words = column.words();
        let has_time_unit = words.unit().is_some() && !words.has("per") && !words.may_be_rate();
        has_time_unit || is_request_log && VALUES.iter().any(|word| words.has(word))
    });
    match time_column {
        Some(time) => Refusal::OnlyTimes(time.name.clone(), listed_names),
        None if is_request_log => {
            Refusal::NoRequestLatency(listed_names, last_measurement(columns))
        }
        None => Refusal::NoMetric(listed_names, last_measurement(columns)),
    }
}

/// Returns the name of the last unknown column with numbers. Scripts write their results last.
pub(crate) fn last_measurement(columns: &[Column]) -> Option<String> {
    let has_numbers = |column: &Column| {
        column
            .texts
            .iter()
            .any(|text| is_number(text) || is_time(text))
    };
    let last = columns
        .iter()
        .rfind(|column| column.is_unknown() && has_numbers(column));
    last.map(|column| column.name.clone())
}

/// Lists the columns for a message.
pub(crate) fn list_names(columns: &[Column]) -> String {
    let names: Vec<String> = columns
        .iter()
        .map(|column| truncated(&column.name))
        .collect();
    printable(&names.join(", "))
}

/// Gives a column a provisional meaning, before conflicts between columns are resolved.
fn assign_by_name(column: &mut Column, choices: &Choices) -> Result<(), Refusal> {
    let words = column.words();
    column.meaning = choices.meaning(&column.name).unwrap_or(Meaning::Ignore);
    column.unit = words.unit().or(column.unit).or(choices.unit);
    column.is_labelled_errors = choices.labelled_errors.contains(&column.name);
    let mut present_cells = column
        .texts
        .iter()
        .filter(|text| !is_missing(text))
        .peekable();
    let is_blank = present_cells.peek().is_none() && !column.texts.is_empty();
    let has_only_words = present_cells.peek().is_some()
        && present_cells.all(|text| text.starts_with(char::is_alphabetic));
    if choices.explicit_meaning(&column.name).is_some() {
        column.basis = Basis::Chosen;
    } else if column.is_from_path && !choices.is_measured(&column.name) {
        if choices.meaning(column.name.trim_start_matches(PATH_PREFIX)) == Some(Meaning::Trial) {
            // Seeds are arbitrary numbers.
            column.meaning = if are_trial_numbers(&column.texts) || words.has("seed") {
                Meaning::Trial
            } else {
                Meaning::Label
            };
            column.basis = Basis::Guessed;
        } else if !column.meaning.identifies_run() {
            column.meaning = Meaning::Label;
        }
    } else if is_blank && column.meaning == Meaning::Rate {
        column.meaning = Meaning::Ignore;
    } else if has_only_words && column.meaning.is_measurement() {
        // `failures` may name the faults, and `media` the disks.
        column.meaning = Meaning::Ignore;
    } else if column.meaning.is_rate_or_latency() {
        column.series = Series::new(words.series(), &column.name);
        if column.meaning == Meaning::Rate && !words.is_rate() {
            column.basis = Basis::Guessed;
        }
    }
    if matches!(column.meaning, Meaning::Rate | Meaning::Load) && words.has_other_scale() {
        return Err(Refusal::OtherScale(column.name.clone()));
    }
    Ok(())
}

fn with_meaning(columns: &mut [Column], is_wanted: impl Fn(Meaning) -> bool) -> Vec<&mut Column> {
    let mut found: Vec<&mut Column> = columns
        .iter_mut()
        .filter(|column| is_wanted(column.meaning))
        .collect();
    // The order of the file must not decide anything.
    found.sort_by(|one, other| one.name.cmp(&other.name));
    found
}

/// If the paths only repeat a column of the files, that column takes their role.
fn resolve_repeated_paths(columns: &mut [Column]) {
    let (from_paths, mut in_files): (Vec<_>, Vec<_>) =
        columns.iter_mut().partition(|column| column.is_from_path);
    for path in from_paths
        .into_iter()
        .filter(|path| path.basis != Basis::Chosen)
    {
        let is_same = |column: &&mut &mut Column| {
            (column.meaning.identifies_run() || column.is_unknown())
                && column.texts == path.texts
                && column.lines == path.lines
        };
        if let Some(same) = in_files.iter_mut().find(is_same) {
            if same.is_unknown() {
                same.meaning = path.meaning;
            }
            path.meaning = Meaning::Ignore;
            path.basis = Basis::Repeats;
        }
    }
}

/// Columns that compete for one meaning, such as `nodes` and `replicas`, all become labels.
fn resolve_competing_counts(columns: &mut [Column]) -> Result<(), Refusal> {
    for meaning in [
        Meaning::Replicas,
        Meaning::Clients,
        Meaning::Load,
        Meaning::Time,
    ] {
        let found = with_meaning(columns, |other| other == meaning);
        if found.len() > 1 && found[0].basis == Basis::Chosen {
            return Err(Refusal::DuplicateMeaning(meaning));
        } else if found.len() > 1 {
            for column in found {
                column.meaning = Meaning::Label;
            }
        }
    }
    Ok(())
}

/// A plain name such as `tps` wins over `write_tps`, which wins over `aborts_per_s`.
fn resolve_competing_rates(columns: &mut [Column]) -> Result<(), Refusal> {
    let mut rates = with_meaning(columns, |meaning| meaning == Meaning::Rate);
    if rates.iter().any(|column| column.basis != Basis::Guessed) {
        for column in rates.extract_if(.., |column| column.basis == Basis::Guessed) {
            column.meaning = Meaning::Ignore;
            column.basis = Basis::ByName;
        }
    }
    let (plain, qualified): (Vec<_>, Vec<_>) = rates
        .into_iter()
        .partition(|column| column.series.is_empty());
    match (&plain[..], &qualified[..]) {
        ([one, other, ..], _) if one.basis != Basis::Chosen => {
            Err(Refusal::TwoRates(one.name.clone(), other.name.clone()))
        }
        ([], [first, .., last]) if qualified.len() > MAX_RATES => {
            Err(Refusal::TwoRates(last.name.clone(), first.name.clone()))
        }
        ([], _) => Ok(()),
        _ => {
            for column in qualified {
                column.meaning = Meaning::Ignore;
            }
            Ok(())
        }
    }
}

/// Ignores columns that are named like latencies, but are copies, added delays or not times.
fn ignore_false_latencies(columns: &mut [Column]) {
    let has_unqualified_metric =
        having(columns, Meaning::is_rate_or_latency).any(|column| column.series.is_empty());
    let mut latencies = with_meaning(columns, Meaning::is_latency);
    let is_plain_statistic =
        |column: &&mut Column| column.meaning.is_latency_statistic() && column.series.is_empty();
    let has_statistic = latencies.iter().any(is_plain_statistic);
    let header_has_units = latencies
        .iter()
        .any(|column| column.words().unit().is_some());
    for at in 0..latencies.len() {
        let column = &latencies[at];
        // A bare latency may be a delay that the experiment has added: beside percentiles, or in
        // round steps.
        let may_be_delay = column.meaning == Meaning::Latency
            && if column.series.is_empty() {
                has_statistic
            } else {
                column.has_round_steps()
            };
        // Beside `p99_ms`, `queue_p99` is not a time.
        let cells_lack_units = column
            .texts
            .iter()
            .all(|text| is_number(text) || !begins_number(text));
        let needs_unit =
            header_has_units || has_unqualified_metric && column.meaning == Meaning::Mean;
        let lacks_unit =
            needs_unit && !column.series.is_empty() && column.unit.is_none() && cells_lack_units;
        let is_copy = latencies[..at].iter().any(|other| {
            other.meaning == column.meaning
                && other.unit == column.unit
                && other.series.key_words() == column.series.key_words()
                && other.texts == column.texts
        });
        if column.basis == Basis::Chosen {
            continue;
        }
        if is_copy {
            latencies[at].basis = Basis::Repeats;
        }
        if is_copy || may_be_delay || lacks_unit {
            latencies[at].meaning = Meaning::Ignore;
        }
    }
}

/// Metrics that would have the same name in the report keep their own names. Of `median` and
/// `50%`, which a tool may round differently, the percentile remains the p50.
fn name_series(columns: &mut [Column]) {
    let is_percentile = |column: &Column| column.words().percentile().is_some();
    let mut renamed = Vec::new();
    for (at, column) in columns.iter().enumerate() {
        let rivals: Vec<&Column> = columns
            .iter()
            .filter(|other| other.name != column.name)
            .filter(|other| {
                other.meaning == column.meaning
                    && other.series.key_words() == column.series.key_words()
            })
            .collect();
        if rivals.is_empty() || !column.meaning.is_rate_or_latency() {
            continue;
        }
        let is_main_p50 = column.meaning == Meaning::P50
            && is_percentile(column)
            && !rivals.into_iter().any(is_percentile);
        if !is_main_p50 {
            renamed.push(at);
        }
    }
    for at in renamed {
        let name = &columns[at].name;
        columns[at].series = Series::new(normal_name(name), name);
    }
}

/// Refuses a column of units that contradicts how a metric is read. Its units cannot be applied,
/// because the table does not say which metric they belong to.
fn check_units(columns: &[Column]) -> Result<(), Refusal> {
    let has_rate = columns.iter().any(|column| column.meaning == Meaning::Rate);
    let latencies: Vec<&Column> = having(columns, Meaning::is_latency).collect();
    let without_unit = latencies
        .iter()
        .find(|column| column.words().unit().is_none());
    let chosen_unit = without_unit.and_then(|column| column.unit);
    let contradicts = |cell: &&String| {
        let words = Words::split(cell);
        if unit(cell).is_some() || cell.ends_with("/op") {
            let has_only_rates = has_rate && latencies.is_empty();
            let differs_from_chosen = chosen_unit.is_some() && chosen_unit != words.unit();
            has_only_rates || differs_from_chosen
        } else {
            has_rate && words.has_other_scale()
        }
    };
    let is_units = |column: &&Column| column.is_unknown() && column.words().has("unit units");
    for column in columns.iter().filter(is_units) {
        let mut cells = column.texts.iter().filter(|text| !is_too_long(text));
        if let Some(cell) = cells.find(contradicts) {
            return Err(Refusal::OtherUnit(column.name.clone(), cell.clone()));
        }
    }
    Ok(())
}
