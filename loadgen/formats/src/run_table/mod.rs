//! Reads a table of results that Telegraft has not written: a CSV file with one row for each run.
//!
//! | file | subject |
//! |---|---|
//! | `names.rs` | what the names of columns usually mean |
//! | `layout.rs` | the meaning of each column of a file |
//! | `error.rs` | errors |

mod error;
mod layout;
mod names;

use std::io::Read;

use error::Refusal;
pub use error::TableError;
pub use layout::{Choices, Column};
pub use names::Meaning;
use names::{Words, is_missing, unit};

use crate::csv_reader::{self, Cause, Failure, RawRow, shown};

/// The most rows. All stay in memory.
const MAX_ROWS: usize = 10_000;

/// The most configurations. Each is drawn once for each of its settings.
const MAX_CONFIGURATIONS: usize = 1_000;

/// More bare latencies than this in one configuration are taken for single requests.
const MOST_TRIALS: usize = 30;

/// Words for a row that sums up other rows.
const TOTALS: &str = "total totals subtotal sum average avg mean median stddev";

/// A table of results.
#[derive(Debug)]
pub struct RunTable {
    /// The columns, in the order of the file.
    pub columns: Vec<Column>,
    /// The indexes of the rows of each configuration.
    pub configurations: Vec<Vec<usize>>,
    /// The line of each row.
    pub lines: Vec<u64>,
    /// The lines that have a total, a remark or the header again.
    pub other_lines: Vec<u64>,
}

impl RunTable {
    /// Reads a table.
    ///
    /// # Errors
    /// A column or a cell is ambiguous, or the rows are no runs.
    pub fn read(input: impl Read, choices: &Choices) -> Result<RunTable, TableError> {
        Ok(read(input, choices)?)
    }
}

fn read(input: impl Read, choices: &Choices) -> Result<RunTable, Refusal> {
    // A title may have a known word too, but it has fewer cells than the header.
    let score = |names: &[String]| {
        let known = names.iter().filter_map(|it| choices.meaning(it)).count();
        (known, names.len())
    };
    let mut file = csv_reader::open_by(input, &score).map_err(|failure| match failure {
        Failure::Io(error) => Refusal::Io(error),
        Failure::Line(line, wrong) => Refusal::Line(line, wrong.cause),
    })?;
    let header = file.head().1.to_vec();
    let mut columns = layout::columns(&header, choices)?;
    let (mut lines, mut other_lines, mut first_error) = (Vec::new(), Vec::new(), None);
    while let Some((line, row)) = file.next()? {
        let row = row.map_err(|wrong| Refusal::Line(line, wrong.cause))?;
        if lines.len() + other_lines.len() == MAX_ROWS {
            return Err(Refusal::TooMany(MAX_ROWS, "rows"));
        } else if is_no_run(&row, &header, &columns) {
            other_lines.push(line);
            continue;
        }
        row.check_width().map_err(|it| Refusal::Line(line, it))?;
        lines.push(line);
        for (at, column) in columns.iter_mut().enumerate() {
            let number = number(&row, line, at, column);
            let number = number
                .map_err(|it| first_error.get_or_insert(it))
                .unwrap_or(None);
            // `3.0` replicas are `3`, but the label `1.10` is not `1.1`.
            let count =
                number.filter(|_| matches!(column.meaning, Meaning::Replicas | Meaning::Clients));
            column
                .texts
                .push(count.map_or(row.text(at).trim().to_owned(), |it| it.to_string()));
            column.numbers.push(number);
        }
    }
    layout::find_labels(&mut columns);
    // Nobody should mend the cells of a file that is then refused as a whole.
    refuse_other_forms(&columns)?;
    first_error.map_or(Ok(()), Err)?;
    let configurations = layout::groups(&columns, Meaning::is_setting);
    let figures = columns.iter().filter(|it| it.meaning.is_figure());
    if figures.flat_map(|it| &it.numbers).all(Option::is_none) {
        return Err(Refusal::NoRows);
    } else if configurations.len() > MAX_CONFIGURATIONS {
        return Err(Refusal::TooMany(MAX_CONFIGURATIONS, "configurations"));
    }
    Ok(RunTable {
        columns,
        configurations,
        lines,
        other_lines,
    })
}

/// Whether a row is a total, a remark or the header again.
fn is_no_run(row: &RawRow<'_>, header: &[String], columns: &[Column]) -> bool {
    let cells = Vec::from_iter((0..columns.len()).map(|at| row.text(at).trim()));
    let is_total = |(cell, column): (&&str, &Column)| {
        let words = Words::of(cell);
        let is_total = words.has(TOTALS) && words.without(&[TOTALS, "grand"]).is_empty();
        is_total && column.meaning != Meaning::Label
    };
    let begins_number = |it: char| it.is_numeric() || it == '.';
    let is_remark = cells[1..].concat().is_empty() && !cells[0].starts_with(begins_number);
    is_remark || cells == header || cells.iter().zip(columns).any(is_total)
}

/// Returns the number in a cell. Only a count and a figure must be one, and a figure may be missing.
fn number(row: &RawRow<'_>, line: u64, at: usize, column: &Column) -> Result<Option<f64>, Refusal> {
    let text = row.text(at).trim();
    let bad = |cause| Refusal::Cell(line, column.name.clone(), cause);
    let amount = |text: &str| match row.real_in(text).map_err(bad)? {
        number if (0.0..1e18).contains(&number) => Ok(number),
        _ => Err(bad(Cause::OutOfRange(shown(text)))),
    };
    Ok(match column.meaning {
        Meaning::Replicas | Meaning::Clients => Some(row.whole(at).map_err(bad)? as f64),
        other if !other.is_figure() => row.real_in(text.trim_end_matches('%')).ok(),
        _ if is_missing(text) => None,
        Meaning::Rate => Some(amount(text)?),
        _ => {
            let digits = text.trim_end_matches(char::is_alphabetic);
            let own = unit(&text[digits.len()..]);
            let number = amount(own.map_or(text, |_| digits))?;
            let unit = own
                .or(column.unit)
                .ok_or_else(|| Refusal::NoUnit(line, column.name.clone()));
            Some(unit?.to_ms(number))
        }
    })
}

/// Refuses lists of single requests and time series. Their rows are no independent trials.
fn refuse_other_forms(columns: &[Column]) -> Result<(), Refusal> {
    let mut runs = layout::groups(columns, |it| it <= Meaning::Trial);
    let is_per_request = |it: Words| it.is_clock() || it.has("request status code outcome id");
    let mut names = columns.iter().map(|it| Words::of(&it.name));
    if let [only] = Vec::from_iter(columns.iter().filter(|it| it.meaning.is_figure()))[..]
        && only.meaning == Meaning::Latency
        && !only.is_chosen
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
