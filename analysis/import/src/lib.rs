//! Reads a table of results that Telegraft has not written: CSV files with one row per run or per
//! request.
//!
//! It may use `telegraft-formats`, and writes nothing. Begin with [`RunTable::read`]. It is a crate of its own so that it is
//! optimised, which `telegraft-analysis` is not. It is internal: any release may change its items.
//!
//! Each module uses only the modules that this table lists before it:
//!
//! | module | subject |
//! |---|---|
//! | `names` | what the names of columns and files mean, and what `--columns` says |
//! | `line`, `error` | the lines of a file, and why a table is refused |
//! | `columns` | a column in memory, and what its cells say |
//! | `text` | reading the files as rows and cells |
//! | `meanings`, `metric_rows` | the meaning of each column by its name, and files with a row for each metric |
//! | `runs` | tables with one row per run |
//! | `logs` | request logs |
//! | `questions` | all that a refused table leaves open, and the command for the answers |

mod columns;
mod error;
mod line;
mod logs;
mod meanings;
mod metric_rows;
mod names;
mod questions;
mod runs;
mod text;

#[cfg(test)]
mod tests;

use std::iter::zip;
use std::path::PathBuf;

use telegraft_formats::csv_reader::normal_name;

use columns::cell::{MAX_LABEL_CHARS, is_too_long};
pub use columns::column::{Basis, Column};
use columns::column::{groups_by, having};
pub use columns::latencies::Latencies;
use columns::spelling;
use error::Refusal;
pub use error::TableError;
pub use line::Line;
pub use logs::aggregates::Aggregate;
pub use logs::failures::{Failures, RowCounts};
pub use logs::gaps::MIN_REQUESTS;
pub use logs::pooling::{HiddenTail, Pooled};
pub use logs::requests::Requests;
pub use logs::status_conflicts::{ConflictCounts, StatusConflict};
pub use logs::throughput::{Obstacle, Throughput, Uncertainty};
pub use logs::timeline::Pause;
use logs::{jmeter, requests};
pub use names::choices::{Choices, ChoicesError, RowKind, option, path_argument};
use names::paths::answers_to;
pub use names::series::Series;
pub use names::words::{Meaning, Unit};
pub use runs::flaws::Flaw;
use runs::labels;
pub use runs::labels::{LATENCIES_APART, RATES_APART};
pub use runs::run_errors::RunErrors;
pub use text::rows::Skipped;
use text::{files, passes};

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
    /// A column or a cell is ambiguous, or the rows are not runs. The error lists all that is open.
    pub fn read(paths: &[PathBuf], choices: &Choices) -> Result<RunTable, TableError> {
        let read =
            |choices: &Choices| RunTable::read_in_blocks(paths, choices, passes::BLOCK_BYTES);
        read(choices).map_err(|first| {
            questions::collect(first, paths, choices, |assumed| read(assumed).err())
        })
    }

    fn read_in_blocks(
        paths: &[PathBuf],
        choices: &Choices,
        block_bytes: usize,
    ) -> Result<RunTable, Refusal> {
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
            _ => runs::read(&sources, &columns, choices)?,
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

fn greatest_common_divisor(mut one: u64, mut other: u64) -> u64 {
    while other > 0 {
        (one, other) = (other, one % other);
    }
    one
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
