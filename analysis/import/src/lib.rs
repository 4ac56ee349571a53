//! Reads a table of results that Telegraft has not written: CSV files with one row per run or per
//! request.
//!
//! It may use `telegraft-formats`, and writes nothing. Begin with [`RunTable::read`]. It is a crate of its own so that it is
//! optimised, which `telegraft-analysis` is not. It is internal: any release may change its items.
//!
//! | file | subject |
//! |---|---|
//! | `files.rs`, `paths.rs`, `path_fields.rs`, `run_names.rs` | the headers of the files, and the labels in their paths |
//! | `rows.rs`, `remarks.rs` | the rows of the files, and the lines that are none |
//! | `requests.rs` | a request log, in two passes |
//! | `passes.rs` | one pass, as a pipeline on several threads |
//! | `survey.rs`, `value_counts.rs`, `request_labels.rs` | the first pass, and the labels that it finds |
//! | `grouping.rs`, `latencies.rs` | the second pass, and the latencies that it keeps |
//! | `outcome_cells.rs`, `outcome_columns.rs`, `failures.rs`, `outcome_labels.rs` | which requests failed, step by step |
//! | `status_conflicts.rs` | successes with the HTTP status of an error |
//! | `jmeter.rs`, `k6.rs` | the fixed meanings of the columns of JMeter and k6 |
//! | `stamps.rs`, `starts.rs`, `timeline.rs`, `gaps.rs`, `throughput.rs` | the throughput of a log, step by step |
//! | `aggregates.rs` | the totals of a log's configurations |
//! | `span.rs` | spans of time |
//! | `pooling.rs` | a request log without its guessed split |
//! | `metric_rows.rs` | logs with a row for each metric |
//! | `cells.rs`, `long_form.rs` | the cells of a file, also of one with the columns `metric,value` |
//! | `totals.rs` | rows that sum up other rows |
//! | `merged_cells.rs` | refuses the merged cells of a spreadsheet |
//! | `column.rs`, `decimal.rs`, `spelling.rs` | a column, its decimal mark, and whether it has numbers |
//! | `names.rs`, `choices.rs` | what names usually mean, and what `--columns` says |
//! | `meanings.rs`, `labels.rs` | the meaning of each column: by its name, and then by its cells |
//! | `named_settings.rs` | the columns of runs that a command uses as settings |
//! | `trials.rs` | refuses runs that may not be trials of one configuration |
//! | `flaws.rs` | runs that failed or are cut off |
//! | `copies.rs` | rows that only copy another trial |
//! | `run_errors.rs` | the failed operations of runs |
//! | `error.rs` | errors |

mod aggregates;
mod cells;
mod choices;
mod column;
mod copies;
mod decimal;
mod error;
mod failures;
mod files;
mod flaws;
mod gaps;
mod grouping;
mod jmeter;
mod k6;
mod labels;
mod latencies;
mod long_form;
mod meanings;
mod merged_cells;
mod metric_rows;
mod named_settings;
mod names;
mod outcome_cells;
mod outcome_columns;
mod outcome_labels;
mod passes;
mod path_fields;
mod paths;
mod pooling;
mod remarks;
mod request_labels;
mod requests;
mod rows;
mod run_errors;
mod run_names;
mod span;
mod spelling;
mod stamps;
mod starts;
mod status_conflicts;
mod survey;
mod throughput;
mod timeline;
mod totals;
mod trials;
mod value_counts;

#[cfg(test)]
mod tests;

use std::iter::zip;
use std::path::PathBuf;

use telegraft_formats::csv_reader::normal_name;

pub use aggregates::Aggregate;
use cells::{MAX_LABEL_CHARS, is_too_long};
pub use choices::{Choices, RowKind, option, path_argument};
pub use column::{Basis, Column};
use column::{groups, groups_by, having};
use error::Refusal;
pub use error::TableError;
pub use failures::{Failures, RowCounts};
pub use files::Line;
use files::Source;
pub use flaws::Flaw;
pub use gaps::MIN_REQUESTS;
pub use labels::{LATENCIES_APART, RATES_APART};
pub use latencies::Latencies;
use metric_rows::MetricRows;
use named_settings::TrialFilter;
use names::Words;
pub use names::{Meaning, Unit};
use paths::answers_to;
pub use pooling::{HiddenTail, Pooled};
pub use requests::Requests;
pub use rows::Skipped;
pub use run_errors::RunErrors;
pub use status_conflicts::{ConflictCounts, StatusConflict};
pub use throughput::{Obstacle, Throughput, Uncertainty};
pub use timeline::Pause;

/// The most configurations. Each is drawn once for each of its settings.
const MAX_CONFIGURATIONS: usize = 1_000;

/// The most columns with rates, latencies or errors. The report's table shows all of them.
const MAX_METRICS: usize = 64;

/// More bare latencies than this in one configuration are likely to be single requests.
const MAX_TRIALS: usize = 30;

/// A table of results.
#[derive(Debug)]
pub struct RunTable {
    /// The columns, in the order of the file.
    pub columns: Vec<Column>,
    /// The indexes of the rows of each configuration.
    pub configurations: Vec<Vec<usize>>,
    /// One for each row.
    pub flaws: Vec<Option<Flaw>>,
    /// The lines without data.
    pub skipped: Skipped,
    /// Present if the files are request logs. The table then has one row per configuration.
    pub requests: Option<Requests>,
    /// Whether the rows look like single requests, but were read as trials by default.
    pub may_be_requests: bool,
}

impl RunTable {
    /// Reads one or more files as one table.
    ///
    /// # Errors
    /// A column or a cell is ambiguous, or the rows are not runs.
    pub fn read(paths: &[PathBuf], choices: &Choices) -> Result<RunTable, TableError> {
        RunTable::read_in_blocks(paths, choices, passes::BLOCK_BYTES)
    }

    fn read_in_blocks(
        paths: &[PathBuf],
        choices: &Choices,
        block_bytes: usize,
    ) -> Result<RunTable, TableError> {
        let (sources, columns) = files::open(paths, choices, block_bytes)?;
        let is_jmeter_log = jmeter::is_log(&sources, &columns, choices);
        Ok(match choices.each_row {
            None | Some(RowKind::Request) if is_jmeter_log => {
                let choices = jmeter::with_defaults(choices, &columns);
                let (sources, columns) = files::open(paths, &choices, block_bytes)?;
                requests::read(&sources, &columns, &choices)?
            }
            Some(RowKind::Request) => {
                let log = requests::read(&sources, &columns, choices)?;
                // This clears the progress bar.
                drop(sources);
                match with_kinds_named_like_totals(choices, &log) {
                    Some(changed) => RunTable::read_in_blocks(paths, &changed, block_bytes)?,
                    None => log,
                }
            }
            _ => read_clear_trials(&sources, &columns, choices)?,
        })
    }

    fn new(
        mut columns: Vec<Column>,
        skipped: Skipped,
        requests: Option<Requests>,
    ) -> Result<RunTable, Refusal> {
        labels::mark_dependent_path_labels(&mut columns);
        for column in &mut columns {
            if column.meaning == Meaning::Label
                && !column.has_outcomes()
                && spelling::has_number_like_names(column)
            {
                column.has_names = true;
                column.numbers.fill(None);
            }
        }
        if having(&columns, Meaning::is_measurement).count() > MAX_METRICS {
            return Err(Refusal::TooWide(MAX_METRICS, "metrics"));
        }
        let configurations = groups_by(&columns, Meaning::is_setting);
        let labels = having(&columns, Meaning::is_setting);
        let is_empty = |column: &Column| column.numbers.iter().all(Option::is_none);
        let long_label = labels
            .flat_map(|column| zip(&column.texts, &column.lines))
            .find(|(text, _)| is_too_long(text));
        if having(&columns, Meaning::is_rate_or_latency).all(is_empty) {
            return Err(Refusal::NoRows);
        } else if configurations.len() > MAX_CONFIGURATIONS {
            return Err(Refusal::TooMany(MAX_CONFIGURATIONS, "configurations"));
        } else if let Some((_, line)) = long_label {
            return Err(Refusal::TooLong(line.clone(), MAX_LABEL_CHARS));
        }
        Ok(RunTable {
            flaws: vec![None; columns[0].texts.len()],
            columns,
            configurations,
            skipped,
            requests,
            may_be_requests: false,
        })
    }

    /// Returns the table with only the configurations at these positions.
    pub fn select(&self, configurations: &[usize]) -> RunTable {
        let mut rows = pick(&self.configurations, configurations).concat();
        rows.sort_unstable();
        rows.dedup();
        self.select_rows(&rows)
    }

    /// Returns the table with only these rows, which are in ascending order.
    fn select_rows(&self, rows: &[usize]) -> RunTable {
        let columns: Vec<Column> = self
            .columns
            .iter()
            .map(|column| column.select(rows))
            .collect();
        RunTable {
            configurations: groups_by(&columns, Meaning::is_setting),
            columns,
            flaws: pick(&self.flaws, rows),
            skipped: self.skipped.clone(),
            requests: self.requests.clone().map(|requests| Requests {
                rows: pick(&requests.rows, rows),
                throughputs: pick(&requests.throughputs, rows),
                aggregates: None,
                conflicts: requests
                    .conflicts
                    .iter()
                    .filter_map(|conflict| conflict.select(rows))
                    .collect(),
                ..requests
            }),
            may_be_requests: self.may_be_requests,
        }
    }

    /// Whether `name` is that of a column of trial numbers. The table has only the trials that
    /// `--where` selects in such a column.
    pub fn has_trial_column(&self, name: &str) -> bool {
        let mut columns = self.columns.iter();
        columns.any(|column| column.meaning == Meaning::Trial && answers_to(&column.name, name))
    }

    /// Counts the runs among `rows` that are not left out.
    pub fn trials(&self, rows: &[usize]) -> usize {
        let is_used = |row: &&usize| self.flaws[**row] != Some(Flaw::LeftOut);
        rows.iter().filter(is_used).count()
    }

    /// Returns the number of runs.
    pub fn runs(&self) -> usize {
        self.columns[0].texts.len()
    }
}

/// Returns the items at these positions. An empty list stays empty.
fn pick<T: Clone>(items: &[T], positions: &[usize]) -> Vec<T> {
    positions
        .iter()
        .filter_map(|at| items.get(*at).cloned())
        .collect()
}

/// Returns the choices with which to read a log again, if a word such as `sum` stands in so many
/// rows that it names a kind of request.
fn with_kinds_named_like_totals(choices: &Choices, log: &RunTable) -> Option<Choices> {
    let mut totals = log.skipped.totals_by_column.iter();
    let (position, _) = totals.find(|(position, count)| {
        **count >= MIN_REQUESTS && log.columns[**position].meaning != Meaning::Trial
    })?;
    let mut changed = choices.clone();
    changed
        .without_totals
        .push(normal_name(&log.columns[*position].name));
    Some(changed)
}

/// Reads runs with the settings that the command names, and keeps the trials that it selects.
fn read_clear_trials(
    sources: &[Source<'_>],
    columns: &[Column],
    choices: &Choices,
) -> Result<RunTable, Refusal> {
    let mut table = read_trials(sources, columns, choices)?;
    let labelled = named_settings::with_labels(choices, &table.columns);
    if let Some(labelled) = &labelled {
        table = read_trials(sources, columns, labelled)?;
    }
    trials::refuse_repeated(&table)?;
    if let Some(mut unclear) = trials::unclear_columns(&table) {
        // Once a column is ignored, another may take its place. The advice must cover that one too.
        let mut ignoring = labelled.unwrap_or_else(|| choices.clone());
        let mut names = unclear.names.clone();
        while !names.is_empty() && unclear.further_names.len() < labels::MAX_SETTINGS {
            for name in &names {
                ignoring.add_default(Meaning::Ignore, name);
            }
            let next = trials::unclear_columns(&read_trials(sources, columns, &ignoring)?);
            names = next.map(|next| next.names).unwrap_or_default();
            unclear.further_names.extend_from_slice(&names);
        }
        return Err(Refusal::Unclear(unclear));
    }
    let is_trial = |column: &Column| column.meaning == Meaning::Trial;
    let mut rows: Vec<usize> = (0..table.runs()).collect();
    for filter in TrialFilter::all(choices, &table.columns, is_trial) {
        let column = &table.columns[filter.position];
        filter.check(column)?;
        rows.retain(|row| filter.matches(&column.texts[*row]));
    }
    if table.trials(&rows) == 0 {
        return Err(Refusal::NoResult);
    }
    Ok(table.select_rows(&rows))
}

fn read_trials(
    sources: &[Source<'_>],
    columns: &[Column],
    choices: &Choices,
) -> Result<RunTable, Refusal> {
    if !choices.is_free(Meaning::Time) && !choices.leaves_out(Meaning::Time) {
        return Err(Refusal::TimeOfTrials);
    }
    let mut cells = cells::read(sources, columns.to_vec(), choices)?;
    if let Err(refusal) = meanings::assign(&mut cells, choices) {
        return Err(match (refusal, MetricRows::find(&cells.columns, choices)) {
            (Refusal::Transposed(_) | Refusal::NoMetric(_), Some(rows))
                if choices.each_row.is_none() =>
            {
                rows.refusal(sources, choices)
            }
            (refusal, _) => refusal,
        });
    }
    let mut columns = cells.columns;
    decimal::assign_marks(&mut columns, sources, Column::is_result);
    for column in &mut columns {
        // Bad cells are reported below, when the other metrics have shown their decimal mark too.
        column.parse().ok();
    }
    if columns[0].texts.is_empty() {
        return Err(Refusal::NoRows);
    }
    labels::find(&mut columns)?;
    merged_cells::refuse(&columns, |column| {
        let is_users_label = choices.explicit_meaning(&column.name) == Some(Meaning::Label)
            && !choices.is_default(&column.name);
        column.meaning.is_setting() && !is_users_label
    })?;
    // Refuse the wrong kind of file first, so that the user does not fix its cells in vain.
    if choices.each_row.is_none() {
        refuse_request_log(&columns)?;
        refuse_time_series(&columns)?;
    }
    decimal::assign_marks(&mut columns, sources, Column::is_measured);
    for column in &mut columns {
        if column.is_result() || column.is_other_metric() {
            decimal::check(column)?;
        }
        column.parse()?;
    }
    labels::find_load(&mut columns);
    let mut table = RunTable::new(columns, cells.skipped, None)?;
    table.flaws = flaws::find(&mut table.columns);
    table.may_be_requests = choices.each_row.is_none() && resembles_request_log(&table, choices);
    Ok(table)
}

fn resembles_request_log(table: &RunTable, choices: &Choices) -> bool {
    let columns = &table.columns;
    let configurations = &table.configurations;
    let mut metrics = having(columns, Meaning::is_rate_or_latency);
    let has_only_raw_latencies = metrics.all(|column| column.meaning == Meaning::Latency);
    if has_only_raw_latencies && table.runs() > configurations.len().min(MAX_TRIALS) {
        return true;
    }
    // A log may have a running mean or rate beside its latencies.
    let is_latency = |column: &Column| choices.meaning(&column.name) == Some(Meaning::Latency);
    let has_many_rows = configurations.iter().any(|rows| rows.len() > MAX_TRIALS);
    has_many_rows && columns.iter().any(is_latency)
}

/// Refuses a likely request log. The geometric mean of its rows would hide the tail.
fn refuse_request_log(columns: &[Column]) -> Result<(), Refusal> {
    let metrics = having(columns, Meaning::is_rate_or_latency);
    let (raw_latencies, aggregates): (Vec<_>, Vec<_>) =
        metrics.partition(|column| column.meaning == Meaning::Latency);
    let Some(latency) = raw_latencies.first() else {
        return Ok(());
    };
    let is_chosen = latency.basis == Basis::Chosen;
    // Request numbers, keys and client ids tell rows apart, so they may have become labels.
    let is_id = |column: &Column| {
        column.meaning == Meaning::Label
            && column.basis != Basis::Chosen
            && (column.frequencies().len() > MAX_TRIALS || labels::is_counter(column))
    };
    let settings = having(columns, Meaning::is_setting).filter(|column| !is_id(column));
    // A measured rate differs between trials. A log can only repeat it in each row.
    let row_groups = groups(
        latency.texts.len(),
        settings.chain(aggregates.iter().copied()),
    );
    let is_per_request =
        |name: Words| name.is_clock() || name.has("request status code outcome id");
    let has_log_column = raw_latencies.len() == 1
        && aggregates.is_empty()
        && !is_chosen
        && columns.iter().map(Column::words).any(is_per_request);
    if has_log_column || row_groups.iter().any(|rows| rows.len() > MAX_TRIALS) {
        return Err(Refusal::Requests(latency.name.clone()));
    }
    Ok(())
}

/// Refuses a time series. Its rows are not independent trials.
fn refuse_time_series(columns: &[Column]) -> Result<(), Refusal> {
    let mut runs = groups_by(columns, Meaning::identifies_run);
    let is_count = |column: &Column| {
        matches!(
            column.meaning,
            Meaning::Replicas | Meaning::Clients | Meaning::Load | Meaning::Trial
        )
    };
    if !columns.iter().any(is_count) {
        // An unknown measurement may have become a label, and so have split a series.
        runs.push((0..columns[0].texts.len()).collect());
    }
    let is_clock = |column: &&Column| column.is_unknown() && Words::split(&column.name).is_clock();
    for clock in columns.iter().filter(is_clock) {
        if runs.iter().any(|rows| advances_evenly(clock, rows)) {
            return Err(Refusal::TimeSeries(clock.name.clone()));
        }
    }
    Ok(())
}

/// Whether the first few steps of a time column are within 10 % of the first step.
fn advances_evenly(clock: &Column, rows: &[usize]) -> bool {
    let steps: Vec<f64> = rows
        .windows(2)
        .filter_map(|pair| Some(time_at(clock, pair[1])? - time_at(clock, pair[0])?))
        .take(4)
        .collect();
    steps.len() > 1
        && steps
            .iter()
            .all(|step| (step - steps[0]).abs() < steps[0] / 10.0)
}

/// Returns a cell's number, or the seconds of a time of day, which are enough to show even steps.
fn time_at(clock: &Column, row: usize) -> Option<f64> {
    if let Some(number) = clock.numbers[row] {
        return Some(number);
    }
    let seconds = clock.texts[row].split([':', 'Z', '+']).nth(2)?;
    seconds.parse().ok()
}
