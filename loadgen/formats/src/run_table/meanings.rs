//! Gives each column the meaning that `--columns` or its name suggests, and settles between columns that compete.

use std::collections::HashSet;

use super::cells::{Cells, MAX_LABEL_CHARS, begins_number, is_number, is_too_long};
use super::choices::{Choices, RowKind};
use super::column::{Basis, Column};
use super::error::Refusal;
use super::files::PATH_PREFIX;
use super::long_form::{VALUES, metric_column};
use super::names::{Meaning, Words, is_missing, unit};
use super::paths::are_trial_numbers;
use crate::csv_reader::{normal_name, shown};
use crate::workload::printable;

/// The most rates with further words that are series, such as those of reads and writes. More are variants of one rate.
const MOST_RATES: usize = 3;

pub(super) fn assign(cells: &mut Cells, choices: &Choices) -> Result<(), Refusal> {
    let columns = &mut cells.columns;
    let all = list_names(columns);
    let mut names = HashSet::from([String::new()]);
    for column in columns.iter_mut() {
        if !names.insert(normal_name(&column.name)) {
            return Err(Refusal::SameName(column.name.clone()));
        } else if is_too_long(&column.name) {
            return Err(Refusal::TooLong(cells.header_line.clone(), MAX_LABEL_CHARS));
        }
        name_alone(column, choices)?;
    }
    if let Some((_, name)) = choices.names.iter().find(|it| !names.contains(&it.1)) {
        return Err(Refusal::NoColumn(name.clone(), all));
    }
    settle_paths(columns);
    settle_counts(columns)?;
    settle_rates(columns)?;
    if choices.each_row != Some(RowKind::Request) {
        settle_latencies(columns);
    }
    name_series(columns);
    check_units(columns)?;
    if columns.iter().any(|it| it.meaning.is_figure()) {
        Ok(())
    } else {
        let has_metrics = columns.iter().any(|it| it.is_metric);
        Err(match metric_column(columns, choices) {
            Some(0) if !has_metrics && choices.each_row != Some(RowKind::Request) => {
                Refusal::Transposed(columns[0].name.clone())
            }
            _ => match columns.iter().rfind(|it| {
                it.words().unit().is_some() && !it.words().has("per")
                    || choices.each_row == Some(RowKind::Request)
                        && VALUES.iter().any(|word| it.words().has(word))
            }) {
                Some(time) => Refusal::OnlyTimes(time.name.clone(), all),
                None if choices.each_row == Some(RowKind::Request) => {
                    Refusal::NoRequestLatency(all)
                }
                None => Refusal::NoFigure(all),
            },
        })
    }
}

/// Lists the columns for a message.
pub(super) fn list_names(columns: &[Column]) -> String {
    let names: Vec<String> = columns.iter().map(|column| shown(&column.name)).collect();
    printable(&names.join(", "))
}

/// Gives a column the meaning that it has without regard to the others.
fn name_alone(column: &mut Column, choices: &Choices) -> Result<(), Refusal> {
    let words = column.words();
    column.meaning = choices.meaning(&column.name).unwrap_or(Meaning::Ignore);
    column.unit = words.unit().or(choices.unit);
    let mut given = column.texts.iter().filter(|it| !is_missing(it)).peekable();
    let is_blank = given.peek().is_none() && !column.texts.is_empty();
    let has_only_words =
        given.peek().is_some() && given.all(|it| it.starts_with(char::is_alphabetic));
    if choices.of(&column.name).is_some() {
        column.basis = Basis::Chosen;
    } else if column.is_from_path {
        if choices.meaning(column.name.trim_start_matches(PATH_PREFIX)) == Some(Meaning::Trial) {
            // Seeds are arbitrary numbers.
            column.meaning = if are_trial_numbers(&column.texts) || words.has("seed") {
                Meaning::Trial
            } else {
                Meaning::Label
            };
            column.basis = Basis::Guessed;
        } else if column.meaning > Meaning::Trial {
            column.meaning = Meaning::Label;
        }
    } else if is_blank && column.meaning == Meaning::Rate {
        column.meaning = Meaning::Ignore;
    } else if has_only_words && column.meaning > Meaning::Ignore {
        // `failures` may name the faults, and `media` the disks.
        column.meaning = Meaning::Ignore;
    } else if column.meaning.is_figure() {
        column.series = words.series();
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
    let mut found = Vec::from_iter(columns.iter_mut().filter(|it| is_wanted(it.meaning)));
    // The order of the file must not decide anything.
    found.sort_by(|one, other| one.name.cmp(&other.name));
    found
}

/// If the paths only repeat a column of the files, that column takes their role.
fn settle_paths(columns: &mut [Column]) {
    let (from_paths, mut in_files): (Vec<_>, Vec<_>) =
        columns.iter_mut().partition(|column| column.is_from_path);
    for path in from_paths
        .into_iter()
        .filter(|path| path.basis != Basis::Chosen)
    {
        let is_same = |column: &&mut &mut Column| {
            (column.meaning <= Meaning::Trial || column.is_unknown())
                && column.texts == path.texts
                && column.lines == path.lines
        };
        if let Some(same) = in_files.iter_mut().find(is_same) {
            if same.is_unknown() {
                same.meaning = path.meaning;
            }
            (path.meaning, path.basis) = (Meaning::Ignore, Basis::Repeats);
        }
    }
}

/// Of `nodes` and `replicas`, neither is the number of replicas. Both are labels.
fn settle_counts(columns: &mut [Column]) -> Result<(), Refusal> {
    for meaning in [Meaning::Replicas, Meaning::Clients, Meaning::Load] {
        let found = with_meaning(columns, |it| it == meaning);
        if found.len() > 1 && found[0].basis == Basis::Chosen {
            return Err(Refusal::TwoChosen(meaning));
        } else if found.len() > 1 {
            found.into_iter().for_each(|it| it.meaning = Meaning::Label);
        }
    }
    Ok(())
}

/// A plain name such as `tps` wins over `write_tps`, and that over `aborts_per_s`.
fn settle_rates(columns: &mut [Column]) -> Result<(), Refusal> {
    let mut rates = with_meaning(columns, |it| it == Meaning::Rate);
    if rates.iter().any(|it| it.basis != Basis::Guessed) {
        for it in rates.extract_if(.., |it| it.basis == Basis::Guessed) {
            (it.meaning, it.basis) = (Meaning::Ignore, Basis::Usual);
        }
    }
    let (plain, longer): (Vec<_>, Vec<_>) = rates.into_iter().partition(|it| it.series.is_empty());
    match (&plain[..], &longer[..]) {
        ([one, other, ..], _) if one.basis != Basis::Chosen => {
            Err(Refusal::TwoRates(one.name.clone(), other.name.clone()))
        }
        ([], [first, .., last]) if longer.len() > MOST_RATES => {
            Err(Refusal::TwoRates(last.name.clone(), first.name.clone()))
        }
        ([], _) => Ok(()),
        _ => {
            longer
                .into_iter()
                .for_each(|it| it.meaning = Meaning::Ignore);
            Ok(())
        }
    }
}

fn settle_latencies(columns: &mut [Column]) {
    let has_plain = columns
        .iter()
        .any(|it| it.meaning.is_figure() && it.series.is_empty());
    let mut latencies = with_meaning(columns, Meaning::is_latency);
    let is_plain_statistic =
        |it: &&mut Column| it.meaning > Meaning::Latency && it.series.is_empty();
    let has_statistic = latencies.iter().any(is_plain_statistic);
    let names_units = latencies.iter().any(|it| it.words().unit().is_some());
    for at in 0..latencies.len() {
        let it = &latencies[at];
        // A bare latency may be a delay that the experiment has added: beside percentiles, or in round steps.
        let may_be_delay = it.meaning == Meaning::Latency
            && if it.series.is_empty() {
                has_statistic
            } else {
                it.has_round_steps()
            };
        // Beside `p99_ms`, `queue_p99` is not a time.
        let is_bare = it
            .texts
            .iter()
            .all(|it| is_number(it) || !begins_number(it));
        let is_optional = names_units || has_plain && it.meaning == Meaning::Mean;
        let lacks_unit = is_optional && !it.series.is_empty() && it.unit.is_none() && is_bare;
        let is_copy = latencies[..at].iter().any(|other| {
            (other.meaning, other.unit, &other.series, &other.texts)
                == (it.meaning, it.unit, &it.series, &it.texts)
        });
        if it.basis != Basis::Chosen && is_copy {
            latencies[at].basis = Basis::Repeats;
        } else if it.basis == Basis::Chosen || !may_be_delay && !lacks_unit {
            continue;
        }
        latencies[at].meaning = Meaning::Ignore;
    }
}

/// Figures that would have the same name in the report keep their own names. Of `median` and
/// `50%`, which a tool may round differently, the percentile remains the p50.
fn name_series(columns: &mut [Column]) {
    let is_percentile = |column: &Column| column.words().percentile().is_some();
    let has_rival = |column: &Column| {
        columns.iter().any(|other| {
            other.name != column.name
                && other.meaning == column.meaning
                && other.series == column.series
                && (column.meaning != Meaning::P50
                    || is_percentile(other)
                    || !is_percentile(column))
        })
    };
    let renamed: Vec<usize> = (0..columns.len())
        .filter(|at| columns[*at].meaning.is_figure() && has_rival(&columns[*at]))
        .collect();
    for at in renamed {
        columns[at].series = normal_name(&columns[at].name);
    }
}

/// Refuses a column of units that contradicts how a figure is read. It does not say which figure it belongs to.
fn check_units(columns: &[Column]) -> Result<(), Refusal> {
    let has_rate = columns.iter().any(|it| it.meaning == Meaning::Rate);
    let latencies = Vec::from_iter(columns.iter().filter(|it| it.meaning.is_latency()));
    let bare = latencies.iter().find(|it| it.words().unit().is_none());
    let chosen = bare.and_then(|it| it.unit);
    let contradicts = |cell: &&String| {
        let words = Words::of(cell);
        if unit(cell).is_some() || cell.ends_with("/op") {
            has_rate && latencies.is_empty() || chosen.is_some() && chosen != words.unit()
        } else {
            has_rate && words.has_other_scale()
        }
    };
    let is_units = |it: &&Column| it.is_unknown() && it.words().has("unit units");
    for column in columns.iter().filter(is_units) {
        let mut cells = column.texts.iter().filter(|it| !is_too_long(it));
        if let Some(cell) = cells.find(contradicts) {
            return Err(Refusal::OtherUnit(column.name.clone(), cell.clone()));
        }
    }
    Ok(())
}
