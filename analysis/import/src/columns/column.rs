//! A column with its cells, and what the cells reveal about it.

use std::borrow::Cow;
use std::collections::HashMap;
use std::iter::zip;
use std::ops::Range;
use std::sync::Arc;

use telegraft_formats::csv_reader::number::{DecimalMark, real, whole};
use telegraft_formats::csv_reader::{Cause, truncated};

use crate::columns::cell::UNNAMED;
use crate::columns::latencies::Latencies;
use crate::columns::outcome_cells::means_no_error;
use crate::columns::spelling;
use crate::error::Refusal;
use crate::line::Line;
use crate::names::run_names;
use crate::names::series::Series;
use crate::names::words::{Meaning, Unit, Words, is_missing, unit};
use crate::pick;

/// No rate or latency is this large, and sums of smaller numbers stay finite.
const TOO_LARGE: f64 = 1e18;

/// No latency lasts this long: over 11 days.
const TOO_LONG_MS: f64 = 1e9;

/// The Unix times from 2001 to 2096, in seconds.
const UNIX_SECONDS: Range<f64> = 1e9..4e9;

/// Why a column has its meaning.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Basis {
    /// The meaning is inferred from the column's name or text cells.
    #[default]
    ByName,
    /// The user has set the meaning with `--columns`.
    Chosen,
    /// The user has said with `measured=` that it is no setting. Its name gives the meaning.
    Measured,
    /// It is a standard column of JMeter, which has a fixed meaning.
    Standard,
    /// The meaning is an uncertain inference, which the report points out.
    Guessed,
    /// It is a dependent setting: its values change only where other settings do.
    Dependent,
    /// Its cells only repeat the values of other columns, as `n3-cache-on` does.
    Repeats,
    /// It is a statistic of the latencies in a request log.
    Computed,
    /// It has or describes the outcome of a request. It splits rows, but no error rate.
    Outcome,
}

/// A column with its cells.
#[derive(Clone, Debug, Default)]
pub struct Column {
    /// The name in the file.
    pub name: String,
    /// What the column holds.
    pub meaning: Meaning,
    /// Why it has this meaning.
    pub basis: Basis,
    /// The words that distinguish metrics with one meaning, such as `read`. May be empty.
    pub series: Series,
    /// The text of each row.
    pub texts: Vec<String>,
    /// The numeric value of each cell, if any. Latencies are in milliseconds.
    pub numbers: Vec<Option<f64>>,
    /// The line of each cell.
    pub lines: Vec<Line>,
    /// If this is the mean of a request log: the latencies behind each row.
    pub latencies: Vec<Arc<Latencies>>,
    /// Whether its labels are names that look like numbers.
    pub has_names: bool,
    /// Whether the values come from the file paths.
    pub is_from_path: bool,
    /// The default unit, for cells without a unit suffix.
    pub(crate) unit: Option<Unit>,
    /// Whether the column comes from the rows of a `metric,value` table.
    pub(crate) is_pivoted: bool,
    /// Whether a long-form file has a cell for each metric of a run, and only the first is kept.
    pub(crate) is_partial: bool,
    /// Whether its cells are reduced to `yes` and `no`, as the error messages of requests are.
    pub is_flag: bool,
    /// Whether its times are the ends of the requests.
    pub(crate) has_ends: bool,
    /// Whether it has errors, and is a label only because a command names it as a setting.
    pub(crate) is_labelled_errors: bool,
}

impl Column {
    pub(crate) fn new(name: String) -> Column {
        Column {
            name,
            ..Column::default()
        }
    }

    pub(crate) fn push(&mut self, text: &str, line: &Line) {
        self.texts.push(text.to_owned());
        self.lines.push(line.clone());
    }

    /// Returns the column with only these rows.
    pub(crate) fn select(&self, rows: &[usize]) -> Column {
        Column {
            name: self.name.clone(),
            series: self.series.clone(),
            texts: pick(&self.texts, rows),
            numbers: pick(&self.numbers, rows),
            lines: pick(&self.lines, rows),
            latencies: pick(&self.latencies, rows),
            ..*self
        }
    }

    /// Returns a sort key for each row of a setting. Words have equal keys, and so keep their
    /// order. So do labels that would have one order as versions, and another as numbers.
    pub fn ranks(&self) -> Vec<f64> {
        let amounts = self
            .texts
            .iter()
            .map(|text| run_names::rank(&self.name, text));
        if self.is_from_path
            && let Some(amounts) = amounts.collect()
        {
            return amounts;
        }
        // A shell lists `run_1000_rps` before `run_500_rps`.
        let has_numbered_paths = self.is_from_path
            && self.has_text()
            && self
                .texts
                .iter()
                .all(|text| text.contains(char::is_numeric));
        if !self.has_names && !has_numbered_paths {
            return self
                .numbers
                .iter()
                .map(|number| number.unwrap_or(f64::INFINITY))
                .collect();
        }
        if spelling::has_two_orders(&self.texts) {
            return vec![f64::INFINITY; self.texts.len()];
        }
        let keys: Vec<_> = self
            .texts
            .iter()
            .map(|text| spelling::natural_key(text))
            .collect();
        let mut sorted = keys.clone();
        sorted.sort();
        keys.iter()
            .map(|key| sorted.partition_point(|other| other < key) as f64)
            .collect()
    }

    /// Whether the column's meaning is a measurement or the offered load.
    pub(crate) fn is_result(&self) -> bool {
        self.meaning.is_measurement() || self.meaning == Meaning::Load
    }

    /// Whether the column has results or other measurements. Call `labels::find` first.
    pub(crate) fn is_measured(&self) -> bool {
        let words = self.words();
        let is_statistic = self.is_unknown()
            && !self.has_text()
            && (words.is_metric_name() || words.is_target_or_derived());
        // Versions and timestamps under an unknown name have a point, and only grow.
        let may_be_label =
            self.numbers.is_sorted() && self.texts.iter().any(|text| text.contains('.'));
        let is_other_measurement = self.is_other_metric() && !may_be_label && !words.is_clock();
        self.is_result() || is_statistic || is_other_measurement
    }

    pub(crate) fn words(&self) -> Words {
        Words::split(&self.name)
    }

    /// Says how the column was understood.
    pub fn describe_meaning(&self) -> String {
        let meaning = if self.basis == Basis::Computed {
            Meaning::Latency
        } else {
            self.meaning
        };
        match (meaning, self.unit) {
            _ if self.is_constant() => "constant".to_owned(),
            _ if self.basis == Basis::Repeats => "not used, as it repeats others".to_owned(),
            _ if self.basis == Basis::Outcome => "outcome".to_owned(),
            (Meaning::Ignore, _) if self.names_failed_runs() => "outcome".to_owned(),
            _ if self.is_other_metric() => "other metric".to_owned(),
            (Meaning::Ignore, _) => "not used".to_owned(),
            _ if self.is_from_path => format!("{meaning}, from the paths"),
            (Meaning::Label, _) => "label (a setting)".to_owned(),
            (Meaning::Time, _) if self.has_ends => "time (the end)".to_owned(),
            (Meaning::Time, _) => "time (the start)".to_owned(),
            (Meaning::Rate, _) if !self.series.is_empty() => "rate".to_owned(),
            (rate @ (Meaning::Rate | Meaning::Load), _) => {
                format!("{rate}, in ops/s")
            }
            (other, _) if !other.is_rate_or_latency() => other.to_string(),
            (latency, Some(unit)) => format!("{latency}, in {unit}"),
            (latency, None) => format!("{latency}, in the unit of each cell"),
        }
    }

    /// Whether the column is a setting other than the outcome of a request.
    pub fn splits_all_outcomes(&self) -> bool {
        self.meaning.is_setting() && self.basis != Basis::Outcome
    }

    /// Whether the column has errors or successes, also if a command uses it as a setting.
    pub fn has_outcomes(&self) -> bool {
        self.meaning.is_outcome() || self.is_labelled_errors
    }

    /// Whether a column of errors may describe the faults that the experiment has injected.
    pub(crate) fn may_have_injected_faults(&self) -> bool {
        self.meaning == Meaning::Errors && self.basis == Basis::ByName
    }

    /// Whether the column is a measured count, such as `term` or `timeouts`. It may be a planned
    /// sweep instead if its values are all in equally many rows, and in several.
    pub(crate) fn is_measured_count(&self) -> bool {
        let words = self.words();
        // `node_failures` and `fail_pct` are often injected.
        let counts_errors =
            self.meaning == Meaning::Errors && !words.has("failures") && !words.is_share();
        let has_equal_parts = || {
            let sizes = self.frequencies();
            sizes.len() > 1 && sizes.iter().all(|size| *size == sizes[0] && *size > 1)
        };
        (counts_errors || words.is_election_number()) && !has_equal_parts()
    }

    /// Whether two rows differ in this column.
    pub fn varies(&self) -> bool {
        self.texts.iter().any(|text| *text != self.texts[0])
    }

    /// Whether all requests with the same labels have the same cell.
    pub(crate) fn is_constant_in_group(&self) -> bool {
        self.meaning.is_setting() || !self.varies()
    }

    /// Whether the rows of one of the groups differ in this column.
    pub fn varies_in(&self, groups: &[Vec<usize>]) -> bool {
        let mut neighbours = groups.iter().flat_map(|rows| rows.windows(2));
        neighbours.any(|pair| self.texts[pair[0]] != self.texts[pair[1]])
    }

    /// Whether the column is a constant of the experiment: the same in all rows, and neither a
    /// metric nor a count of failures.
    pub fn is_constant(&self) -> bool {
        let is_candidate = match self.meaning {
            Meaning::Errors => self.numbers.first() == Some(&Some(0.0)),
            Meaning::Ignore => {
                self.is_unknown() && (self.has_text() || !self.words().is_metric_name())
            }
            other => other.is_setting(),
        };
        is_candidate && self.texts.len() > 1 && !self.texts[0].is_empty() && !self.varies()
    }

    /// Whether a cell is neither a number nor missing.
    pub fn has_text(&self) -> bool {
        zip(&self.texts, &self.numbers).any(|(text, number)| number.is_none() && !is_missing(text))
    }

    /// Whether the user has said what the column has, so that nothing may make it a setting.
    pub fn is_decided(&self) -> bool {
        matches!(self.basis, Basis::Chosen | Basis::Measured)
    }

    /// Whether the column is ignored by inference, and not by the user's choice.
    pub fn is_unknown(&self) -> bool {
        self.meaning == Meaning::Ignore && self.basis != Basis::Chosen
    }

    /// Whether the column has varying numbers with no known meaning, and is no index or timestamp.
    pub fn is_other_metric(&self) -> bool {
        let is_index = self.name.starts_with(UNNAMED) || self.words().has("id index");
        let is_metric = match self.basis {
            Basis::ByName => !self.is_partial && !is_index && !self.has_timestamps(),
            other => other == Basis::Measured,
        };
        self.meaning == Meaning::Ignore && is_metric && self.varies() && !self.has_text()
    }

    /// Whether the column has Unix times. The duration of a run is smaller.
    pub(crate) fn has_timestamps(&self) -> bool {
        self.words().is_clock() && self.numbers[0] > Some(UNIX_SECONDS.start)
    }

    /// Whether no number has a fraction.
    pub fn is_whole(&self) -> bool {
        let mut numbers = self.numbers.iter().flatten();
        numbers.all(|number| number.fract() == 0.0)
    }

    /// Whether the column varies in multiples of 5.
    pub(crate) fn has_round_steps(&self) -> bool {
        let is_step = |text: &String| {
            text.parse::<u64>()
                .is_ok_and(|number| number.is_multiple_of(5))
        };
        self.varies() && self.texts.iter().all(is_step)
    }

    /// Whether its name has a unit such as `mbps`, so that it cannot be the rate.
    pub fn has_other_scale(&self) -> bool {
        self.words().has_other_scale()
    }

    /// Whether this unused column could have `meaning`, which is the rate or a latency.
    pub fn may_be(&self, meaning: Meaning) -> bool {
        let words = self.words();
        // Seconds may be those of a rate, or the length of a run.
        let has_subsecond_unit = words.unit().is_some_and(|unit| unit != Unit::S);
        let is_possible = if meaning.is_latency() {
            has_subsecond_unit && !words.may_be_rate()
        } else {
            !has_subsecond_unit && words.percentile().is_none() && !words.is_clock()
        };
        let has_numbers =
            !self.has_text() && (self.varies() || matches!(self.numbers[..], [Some(_)]));
        let is_other_number = words.is_target_or_derived() || words.is_election_number();
        self.is_unknown() && has_numbers && is_possible && !is_other_number
    }

    /// Returns how often each text occurs, in no order.
    pub fn frequencies(&self) -> Vec<usize> {
        let mut counts: HashMap<&str, usize> = HashMap::new();
        for text in &self.texts {
            *counts.entry(text).or_default() += 1;
        }
        counts.into_values().collect()
    }

    /// Returns the numeric values in `rows`.
    pub fn numbers_in(&self, rows: &[usize]) -> Vec<f64> {
        rows.iter().filter_map(|at| self.numbers[*at]).collect()
    }

    /// Returns the ratio of maximum to minimum in some rows; infinite if only the minimum is 0.
    pub fn spread_in(&self, rows: &[usize]) -> f64 {
        let numbers = self.numbers_in(rows).into_iter();
        let minimum = numbers.clone().fold(f64::INFINITY, f64::min);
        (numbers.fold(0.0, f64::max) / minimum).max(1.0)
    }

    /// Reads the cells as the meaning demands. A bad cell has no number, and the first one is the
    /// error.
    pub(crate) fn parse(&mut self) -> Result<(), Refusal> {
        let mut first_error = None;
        let mut numbers = Vec::with_capacity(self.texts.len());
        for (text, line) in zip(&self.texts, &self.lines) {
            match self.number(text, line) {
                Ok(number) => numbers.push(number),
                Err(error) => {
                    first_error.get_or_insert(error);
                    numbers.push(None);
                }
            }
        }
        self.numbers = numbers;
        self.texts = zip(&self.texts, &self.lines)
            .map(|(text, line)| self.normalized_text(text, line.decimal).into_owned())
            .collect();
        match first_error {
            Some(error) => Err(error),
            None => Ok(()),
        }
    }

    /// Normalizes flags and counts: `3.0` replicas become `3`, but the label `1.10` stays.
    #[inline(always)]
    pub(crate) fn normalized_text<'t>(&self, text: &'t str, decimal: DecimalMark) -> Cow<'t, str> {
        if self.is_flag {
            return if means_no_error(text) { "no" } else { "yes" }.into();
        }
        if matches!(self.meaning, Meaning::Replicas | Meaning::Clients)
            && (text.starts_with('0') || !text.bytes().all(|byte| byte.is_ascii_digit()))
            && let Ok(count) = whole(text, decimal)
        {
            return count.to_string().into();
        }
        text.into()
    }

    /// Parses a cell. Counts must be numbers, and loads, rates and latencies numbers or missing.
    /// Other columns may hold any text.
    fn number(&self, text: &str, line: &Line) -> Result<Option<f64>, Refusal> {
        let decimal = if self.is_from_path {
            Some('.')
        } else {
            line.decimal
        };
        let cell_error = |cause| self.bad_cell(cause, line);
        Ok(match self.meaning {
            Meaning::Replicas | Meaning::Clients => {
                Some(whole(text, decimal).map_err(cell_error)? as f64)
            }
            _ if is_missing(text) => None,
            Meaning::Load | Meaning::Rate => Some(parse_amount(text, decimal).map_err(cell_error)?),
            other if other.is_latency() => Some(self.latency_ms(text, line, decimal)?),
            _ => {
                let number = real(text.trim_end_matches('%').trim_end(), decimal);
                number.ok().filter(|number| number.is_finite())
            }
        })
    }

    /// Returns the latency of a request in ms; `None` if the cell is negative or has no digits.
    #[inline(always)]
    pub(crate) fn request_latency(
        &self,
        text: &str,
        line: &Line,
        decimal: DecimalMark,
    ) -> Result<Option<f64>, Refusal> {
        if !text.starts_with(|first: char| first.is_ascii_digit()) {
            // The sign does not depend on the decimal mark.
            let (digits, _) = split_unit(text);
            let is_negative = real(digits, Some('.')).is_ok_and(|number| number < 0.0);
            if is_negative || !text.contains(char::is_numeric) || is_missing(text) {
                return Ok(None);
            }
        }
        match self.latency_ms(text, line, decimal) {
            Err(Refusal::Cell(line, name, cause)) => Err(Refusal::RequestCell(line, name, cause)),
            other => other.map(Some),
        }
    }

    #[inline(always)]
    fn latency_ms(&self, text: &str, line: &Line, decimal: DecimalMark) -> Result<f64, Refusal> {
        let (digits, cell_unit) = split_unit(text);
        let unit = cell_unit.or(self.unit);
        let ms = match (parse_amount(digits, decimal), unit) {
            (Ok(number), Some(unit)) => Ok(unit.to_ms(number)),
            (Ok(_), None) => return Err(Refusal::NoUnit(line.clone(), self.name.clone())),
            (Err(cause), _) => Err(cause),
        };
        match ms {
            Ok(ms) if ms < TOO_LONG_MS => Ok(ms),
            _ if real(digits, decimal).is_ok_and(is_unix_time) => Err(Refusal::UnixTime(
                line.clone(),
                self.name.clone(),
                truncated(text),
            )),
            other => other.map_err(|cause| self.bad_cell(cause, line)),
        }
    }

    pub(crate) fn bad_cell(&self, cause: Cause, line: &Line) -> Refusal {
        match cause {
            Cause::Ambiguous(text) => Refusal::DecimalMark(line.clone(), self.name.clone(), text),
            cause => Refusal::Cell(line.clone(), self.name.clone(), cause),
        }
    }
}

/// Parses a rate or a time. The result has no sign, even if the text is `-0`.
#[inline(always)]
fn parse_amount(text: &str, decimal: DecimalMark) -> Result<f64, Cause> {
    match real(text, decimal)? {
        number if (0.0..TOO_LARGE).contains(&number) => Ok(number.abs()),
        _ => Err(Cause::OutOfRange(truncated(text))),
    }
}

/// Whether a number is a Unix time in s, ms, µs or ns.
fn is_unix_time(number: f64) -> bool {
    let units_per_second = [1.0, 1e3, 1e6, 1e9];
    units_per_second
        .iter()
        .any(|units| UNIX_SECONDS.contains(&(number / units)))
}

/// Splits `2.3ms` into its number and its unit. Any other text stays whole.
#[inline(always)]
fn split_unit(text: &str) -> (&str, Option<Unit>) {
    if text.as_bytes().last().is_some_and(u8::is_ascii_digit) {
        return (text, None);
    }
    let (digits, letters) = text.split_at(text.trim_end_matches(char::is_alphabetic).len());
    if !letters.is_empty()
        && !text.starts_with(char::is_alphabetic)
        && let Some(unit) = unit(letters)
    {
        return (digits, Some(unit));
    }
    (text, None)
}

/// Groups the rows of a table that agree in the `keys`, in the order of the file.
pub(crate) fn groups<'c>(
    rows: usize,
    keys: impl IntoIterator<Item = &'c Column>,
) -> Vec<Vec<usize>> {
    let keys: Vec<&Column> = keys.into_iter().filter(|column| column.varies()).collect();
    let mut groups: HashMap<Vec<&String>, Vec<usize>> = HashMap::new();
    for row in 0..rows {
        let key = keys.iter().map(|column| &column.texts[row]);
        groups.entry(key.collect()).or_default().push(row);
    }
    let mut groups: Vec<Vec<usize>> = groups.into_values().collect();
    groups.sort();
    groups
}

/// Groups the rows that agree in all columns whose meaning satisfies `is_key`.
pub(crate) fn groups_by(columns: &[Column], is_key: fn(Meaning) -> bool) -> Vec<Vec<usize>> {
    groups(columns[0].texts.len(), having(columns, is_key))
}

/// Returns the columns whose meaning satisfies `is_wanted`.
pub(crate) fn having(
    columns: &[Column],
    is_wanted: fn(Meaning) -> bool,
) -> impl Iterator<Item = &Column> {
    columns
        .iter()
        .filter(move |column| is_wanted(column.meaning))
}

/// Returns the positions of the columns that satisfy `is_wanted`.
pub(crate) fn positions(columns: &[Column], is_wanted: impl Fn(&Column) -> bool) -> Vec<usize> {
    (0..columns.len())
        .filter(|at| is_wanted(&columns[*at]))
        .collect()
}
