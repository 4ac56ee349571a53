//! Pivots a long-form table (`setup,metric,value`) into a wide one, with a column for each metric.

use std::collections::HashMap;

use telegraft_formats::csv_reader::{Cause, normal_name};

use crate::columns::cell::{UNNAMED, is_number, is_too_long};
use crate::columns::column::Column;
use crate::error::Refusal;
use crate::line::Line;
use crate::names::choices::Choices;
use crate::names::words::{self, Meaning, Unit, Words};
use crate::text::cells::check_size;

pub(crate) const VALUES: [&str; 4] = ["value", "val", "result", "score"];
pub(crate) const METRICS: [&str; 4] = ["metric", "metric_name", "measure", "measurement"];
const UNITS: [&str; 2] = ["unit", "units"];

/// The first rows are enough to show what a column has.
const SAMPLE_ROWS: usize = 100;

/// Returns the words of a cell that names a statistic.
fn statistic(cell: &str) -> Option<Words> {
    let is_word = cell.starts_with(char::is_alphabetic) && !is_too_long(cell);
    if !is_word {
        return None;
    }
    let words = Words::split(cell);
    if words.is_statistic() {
        Some(words)
    } else {
        None
    }
}

/// Whether a column is named like `value`, with or without a unit of time.
pub(crate) fn is_value(name: &str) -> bool {
    let words = Words::split(name);
    is_plain_value(name) || words.unit().is_some() && is_plain_value(&words.without(&["in"]))
}

fn is_plain_value(name: &str) -> bool {
    VALUES.contains(&&*normal_name(name))
}

/// Returns the position of the values, if the header names no metric itself.
pub(crate) fn value_column(header: &[String], choices: &Choices) -> Option<usize> {
    let mut meanings = header.iter().filter_map(|name| choices.meaning(name));
    if meanings.any(Meaning::is_rate_or_latency) {
        return None;
    }
    let positions: Vec<usize> = (0..header.len())
        .filter(|at| is_value(&header[*at]))
        .collect();
    match positions[..] {
        [only] => Some(only),
        _ => header.iter().position(|name| is_plain_value(name)),
    }
}

/// Returns the column whose cells name the metrics.
pub(crate) fn metric_column(columns: &[Column], choices: &Choices) -> Option<usize> {
    let evidence = |at: &usize| {
        let cells = columns[*at].texts.iter().take(SAMPLE_ROWS);
        let meanings = cells
            .filter(|cell| !is_too_long(cell))
            .filter_map(|cell| choices.meaning(cell));
        let is_named = METRICS.contains(&&*normal_name(&columns[*at].name));
        let metric_cells = meanings
            .filter(|meaning| meaning.is_rate_or_latency())
            .count();
        // The column's name outweighs any number of cells.
        (is_named, metric_cells)
    };
    let best = (0..columns.len()).max_by_key(evidence)?;
    let (is_named, metric_cells) = evidence(&best);
    if is_named || metric_cells > 0 {
        Some(best)
    } else {
        None
    }
}

/// Whether a column identifies the run. Each metric of a run may have its own timestamp, remark,
/// deviation or index.
fn is_key_column(column: &Column, choices: &Choices) -> bool {
    let has_words = column
        .texts
        .iter()
        .any(|text| text.starts_with(char::is_alphabetic));
    let describes_value =
        column.words().is_statistic() || column.name.starts_with(UNNAMED) && !has_words;
    column.is_from_path
        || choices.meaning(&column.name).is_some()
        || !describes_value && !column.words().is_incidental(has_words)
}

/// Whether a column holds the statistic, as in `latency_ms,p99`. `low` and `high` alone are labels.
fn is_statistic_column(column: &Column, choices: &Choices) -> bool {
    let is_known_statistic =
        |cell: &String| statistic(cell).is_some_and(|words| words.meaning().is_some());
    choices.explicit_meaning(&column.name).is_none()
        && column
            .texts
            .iter()
            .take(SAMPLE_ROWS)
            .any(is_known_statistic)
}

/// Returns the empty column of a metric. `header_unit` is that of a header such as `value_us`.
fn pivoted_column(mut name: String, header_unit: Option<Unit>, choices: &Choices) -> Column {
    // A statistic such as `max` is not converted to ms, so its name must show the unit.
    if let Some(unit) = header_unit
        && statistic(&name).is_some()
        && choices.meaning(&name).is_none()
    {
        name += &format!(" ({unit})");
    }
    Column {
        is_pivoted: true,
        unit: header_unit,
        ..Column::new(name)
    }
}

/// Merges the rows that differ only in their metric. A repeated metric begins a new row.
pub(crate) fn pivot(
    columns: Vec<Column>,
    value_position: usize,
    choices: &Choices,
) -> Result<Vec<Column>, Refusal> {
    let Some(metric_position) = metric_column(&columns, choices).filter(|at| *at != value_position)
    else {
        return Ok(columns);
    };
    let header_unit = columns[value_position].words().unit();
    let is_unit = |column: &Column| UNITS.contains(&&*normal_name(&column.name));
    let unit_position = columns.iter().position(is_unit);
    let is_kept =
        |at: &usize| *at != value_position && *at != metric_position && Some(*at) != unit_position;
    let kept: Vec<&Column> = (0..columns.len())
        .filter(is_kept)
        .map(|at| &columns[at])
        .collect();
    let has_statistics: Vec<bool> = kept
        .iter()
        .map(|column| is_statistic_column(column, choices))
        .collect();
    let mut position_by_metric: HashMap<String, usize> = HashMap::new();
    let mut wide: Vec<Column> = kept
        .iter()
        .map(|column| Column {
            is_from_path: column.is_from_path,
            // A column that is not a key keeps only the cell of a row's first metric.
            is_partial: !is_key_column(column, choices),
            ..Column::new(column.name.clone())
        })
        .collect();
    let mut rows_of_key: HashMap<Vec<&str>, Vec<usize>> = HashMap::new();
    let mut occurrences: HashMap<(Vec<&str>, usize), usize> = HashMap::new();
    let mut first_lines: Vec<&Line> = Vec::new();
    for (row, line) in columns[value_position].lines.iter().enumerate() {
        let mut name = columns[metric_position].texts[row].clone();
        if name.is_empty() {
            return Err(Refusal::Cell(
                line.clone(),
                columns[metric_position].name.clone(),
                Cause::Blank,
            ));
        }
        let mut cells: Vec<&str> = kept
            .iter()
            .map(|column| column.texts[row].as_str())
            .collect();
        for (cell, has_statistics) in cells.iter_mut().zip(&has_statistics) {
            if *has_statistics && statistic(cell).is_some() {
                name += &format!(" {cell}");
                *cell = "";
            }
        }
        let mut text = columns[value_position].texts[row].clone();
        let unit = unit_position.map_or("", |at| &columns[at].texts[row]);
        let mut metric = name.clone();
        if !unit.is_empty() {
            name += &format!(" ({unit})");
        }
        // One latency may come in several units.
        if words::unit(unit).is_none() {
            metric.clone_from(&name);
        } else if is_number(&text) {
            text += unit;
        }
        let target = *position_by_metric.entry(metric).or_insert(wide.len());
        if target == wide.len() {
            let mut column = pivoted_column(name, header_unit, choices);
            first_lines.iter().for_each(|line| column.push("", line));
            wide.push(column);
        }
        let key: Vec<&str> = cells
            .iter()
            .zip(&wide)
            .filter(|(_, column)| !column.is_partial)
            .map(|(cell, _)| *cell)
            .collect();
        let occurrence = occurrences.entry((key.clone(), target)).or_default();
        let rows = rows_of_key.entry(key).or_default();
        if *occurrence == rows.len() {
            rows.push(first_lines.len());
            first_lines.push(line);
            for (at, column) in wide.iter_mut().enumerate() {
                column.push(cells.get(at).unwrap_or(&""), line);
            }
        }
        check_size(wide.len(), first_lines.len())?;
        wide[target].texts[rows[*occurrence]] = text;
        wide[target].lines[rows[*occurrence]] = line.clone();
        *occurrence += 1;
    }
    Ok(wide)
}
