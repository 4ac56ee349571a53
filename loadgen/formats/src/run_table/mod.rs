//! Reads a table of results that Telegraft has not written: a CSV file with one row for each run.
//!
//! | file | subject |
//! |---|---|
//! | `cells.rs`, `long_form.rs` | the cells of a file, also of one with the columns `metric,value` |
//! | `column.rs` | a column and its numbers |
//! | `names.rs`, `choices.rs` | what names usually mean, and what `--columns` says |
//! | `meanings.rs`, `labels.rs` | the meaning of each column: by its name, and then by its cells |
//! | `error.rs` | errors |

mod cells;
mod choices;
mod column;
mod error;
mod labels;
mod long_form;
mod meanings;
mod names;

use std::io::Read;
use std::iter::zip;

use cells::{MAX_LABEL_CHARS, is_too_long};
pub use choices::{Choices, option};
use column::groups_by;
pub use column::{Basis, Column};
use error::Refusal;
pub use error::TableError;
pub use labels::{LATENCIES_APART, RATES_APART};
pub use names::Meaning;
use names::Words;

/// The most configurations. Each is drawn once for each of its settings.
const MAX_CONFIGURATIONS: usize = 1_000;

/// The most columns with figures or errors. Each is in every format of the report's table.
const MAX_FIGURES: usize = 64;

/// More bare latencies than this in one configuration are taken for single requests.
const MOST_TRIALS: usize = 30;

/// A table of results.
#[derive(Debug)]
pub struct RunTable {
    /// The columns, in the order of the file.
    pub columns: Vec<Column>,
    /// The indexes of the rows of each configuration.
    pub configurations: Vec<Vec<usize>>,
    /// The lines that have a total, a remark or the header again.
    pub other_lines: Vec<u64>,
}

impl RunTable {
    /// Reads a table.
    ///
    /// # Errors
    /// A column or a cell is ambiguous, or the rows are not runs.
    pub fn read(input: impl Read, choices: &Choices) -> Result<RunTable, TableError> {
        Ok(read(input, choices)?)
    }

    /// Returns the number of runs.
    pub fn runs(&self) -> usize {
        self.columns[0].texts.len()
    }
}

fn read(input: impl Read, choices: &Choices) -> Result<RunTable, Refusal> {
    let mut cells = cells::read(input, choices)?;
    meanings::assign(&mut cells, choices)?;
    let mut columns = cells.columns;
    if columns
        .iter()
        .filter(|it| it.meaning > Meaning::Ignore)
        .count()
        > MAX_FIGURES
    {
        return Err(Refusal::TooWide(MAX_FIGURES, "columns with figures"));
    }
    let parsed = Vec::from_iter(columns.iter_mut().map(|it| it.parse(cells.decimal)));
    labels::find(&mut columns)?;
    // Nobody should mend the cells of a file that is then refused as a whole.
    refuse_other_forms(&columns)?;
    Result::<(), _>::from_iter(parsed)?;
    labels::find_load(&mut columns);
    let configurations = groups_by(&columns, Meaning::is_setting);
    let figures = columns.iter().filter(|it| it.meaning.is_figure());
    let labels = columns.iter().filter(|it| it.meaning.is_setting());
    let mut labels = labels.flat_map(|it| zip(&it.texts, &it.lines));
    if figures.flat_map(|it| &it.numbers).all(Option::is_none) {
        return Err(Refusal::NoRows);
    } else if configurations.len() > MAX_CONFIGURATIONS {
        return Err(Refusal::TooMany(MAX_CONFIGURATIONS, "configurations"));
    } else if let Some((_, line)) = labels.find(|it| is_too_long(it.0)) {
        return Err(Refusal::TooLong(*line, MAX_LABEL_CHARS));
    }
    Ok(RunTable {
        columns,
        configurations,
        other_lines: cells.other_lines,
    })
}

/// Refuses lists of single requests and time series. Their rows are not independent trials.
fn refuse_other_forms(columns: &[Column]) -> Result<(), Refusal> {
    let mut runs = groups_by(columns, |it| it <= Meaning::Trial);
    let is_per_request = |it: Words| it.is_clock() || it.has("request status code outcome id");
    let mut names = columns.iter().map(|it| Words::of(&it.name));
    if let [only] = Vec::from_iter(columns.iter().filter(|it| it.meaning.is_figure()))[..]
        && only.meaning == Meaning::Latency
        && only.basis != Basis::Chosen
        && (runs.iter().any(|rows| rows.len() > MOST_TRIALS) || names.any(is_per_request))
    {
        return Err(Refusal::Requests(only.name.clone()));
    }
    let is_count = |it: &Column| (Meaning::Replicas..=Meaning::Trial).contains(&it.meaning);
    if !columns.iter().any(is_count) {
        // An unknown measurement may have become a label, and so have split a series.
        runs.push(Vec::from_iter(0..columns[0].texts.len()));
    }
    let is_clock = |it: &&Column| it.is_unknown() && Words::of(&it.name).is_clock();
    for clock in columns.iter().filter(is_clock) {
        // Of a time of day, the seconds are enough to show even steps.
        let seconds = |row: usize| clock.texts[row].split([':', 'Z', '+']).nth(2)?.parse().ok();
        let time = |row: usize| clock.numbers[row].or_else(|| seconds(row));
        let is_series = |rows: &Vec<usize>| {
            let step = |it: &[usize]| Some(time(it[1])? - time(it[0])?);
            let steps = Vec::from_iter(rows.windows(2).filter_map(step).take(4));
            let is_even = |it: &f64| (it - steps[0]).abs() < steps[0] / 10.0;
            steps.len() > 1 && steps.iter().all(is_even)
        };
        if runs.iter().any(is_series) {
            return Err(Refusal::TimeSeries(clock.name.clone()));
        }
    }
    Ok(())
}
