//! Why a table cannot be read. Each message says how to fix the problem.

use std::fmt;
use std::path::PathBuf;

use telegraft_formats::csv_reader::Cause;
use telegraft_formats::workload::trace::start_times::StartError;

use crate::line::{Line, list_lines};
use crate::names::choices::{MEASURED, option};
use crate::names::words::Meaning;

const EXPECTED_FORMAT: &str = "`telegraft report` reads a table with one row per run, such as replicas,clients,ops_per_s,p50_ms";

/// Why a table is refused: all that is open, and a command with room for the answers.
#[derive(Debug, thiserror::Error)]
pub struct TableError {
    /// There is at least one.
    pub(crate) refusals: Vec<Refusal>,
    /// The placeholders in the `command`.
    pub(crate) placeholders: Vec<&'static str>,
    /// It is quoted for a shell. `None` if no option helps.
    pub(crate) command: Option<String>,
    /// Whether the command leaves a refusal unanswered.
    pub(crate) needs_edit: bool,
}

impl From<Refusal> for TableError {
    fn from(refusal: Refusal) -> TableError {
        TableError {
            refusals: vec![refusal],
            placeholders: Vec::new(),
            command: None,
            needs_edit: true,
        }
    }
}

impl fmt::Display for TableError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let [only] = &self.refusals[..] {
            write!(out, "{only}")?;
        } else {
            write!(out, "{} questions are open:", self.refusals.len())?;
            for refusal in &self.refusals {
                write!(out, "\n- {refusal}")?;
            }
        }
        let Some(command) = &self.command else {
            return Ok(());
        };
        if self.needs_edit {
            write!(out, "\nCorrect the file first.")?;
        }
        match &self.placeholders[..] {
            [] => write!(out, "\nCheck this command, and run it:\n  {command}"),
            placeholders => write!(
                out,
                "\nReplace {} in this command, and run it:\n  {command}",
                placeholders.join(" and ")
            ),
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("cannot read {0:?}: {1}")]
    Io(PathBuf, std::io::Error),
    #[error("{0:?} is compressed: unpack it with {1} -d")]
    Compressed(PathBuf, &'static str),
    #[error("{0:?} is a ZIP archive: unpack it. If it is a workbook (.xlsx, .ods), save it as CSV")]
    Zip(PathBuf),
    #[error("{0:?} is given twice")]
    DuplicateFile(PathBuf),
    #[error("{0:?} has no data rows: leave it out")]
    EmptyFile(PathBuf),
    #[error(
        "line {0}, column {1:?}: {2:?} may have a decimal mark or a thousands separator. Choose --decimal point or --decimal comma"
    )]
    DecimalMark(Line, String, String),
    #[error("line {0}: {1}")]
    Line(Line, Cause),
    #[error("line {0}: {1}. Correct the line, or delete it")]
    Width(Line, Cause),
    #[error(
        "line {0}: {1}. If it is one number with a decimal comma, use --decimal comma. Otherwise correct the line"
    )]
    SplitNumber(Line, Cause),
    #[error("line {0}, column {1:?}: {2}. Correct the cell, or empty it if the value is missing")]
    Cell(Line, String, Cause),
    #[error(
        "line {line}, column {name:?}: {cause}. Correct the cell, empty it if the value is missing, or leave the column out with {option}",
        option = option(Meaning::Ignore, .name)
    )]
    MetricCell {
        line: Line,
        name: String,
        cause: Cause,
        /// Whether the other columns still give the same configurations without this one.
        is_dispensable: bool,
    },
    #[error(
        "line {0}, column {1:?}: {2}. Correct the cell, or read the column as names with {option}",
        option = option(Meaning::Label, .1)
    )]
    CountCell(Line, String, Cause),
    #[error(
        "line {0} looks like a second header, with other columns. Save each table in its own file, and give all files to the command"
    )]
    OtherHeader(Line),
    #[error(
        "line {0}, column {1:?}: {2} looks like a Unix time, and is too long for a latency. Add a column latency_ms with the time from each request to its response, and leave this one out with {option}",
        option = option(Meaning::Ignore, .1)
    )]
    UnixTime(Line, String, String),
    #[error("there is no column {0:?}. The columns are: {1}")]
    NoColumn(String, String),
    #[error("the name {0:?} appears twice in the header: rename one")]
    DuplicateName(String),
    #[error(
        "both {0:?} and {1:?} could be the throughput: choose one, for example with {option}",
        option = option(Meaning::Rate, .1)
    )]
    TwoRates(String, String),
    #[error("--columns gives the meaning {0} to two columns: make one a label")]
    DuplicateMeaning(Meaning),
    #[error(
        "line {0} has numbers where the header should be. Add a first line that names each column, with names such as clients, ops_per_s or latency_ms"
    )]
    NoHeader(Line),
    #[error(
        "the metric names are in column {0:?}, so rows and columns seem to be swapped. {EXPECTED_FORMAT}"
    )]
    Transposed(String),
    #[error(
        "found no throughput or latency column. {EXPECTED_FORMAT}, saved as CSV. Name a latency with latency=, or change that to rate= for a throughput. The columns are: {0}"
    )]
    /// The second field is a column that may have the result.
    NoMetric(String, Option<String>),
    #[error(
        "found no throughput or latency column. If a time is the result, name it, for example with {option}. For a throughput, change latency= to rate=. The columns are: {1}",
        option = option(Meaning::Latency, .0)
    )]
    OnlyTimes(String, String),
    #[error("{0:?} may not be in ops/s: convert the column, and name it ops_per_s")]
    OtherScale(String),
    #[error(
        "column {0:?} has the unit {1:?}. Convert rates to ops/s, and give a latency its unit in the header or the cell, as in 2.3ms. If the unit belongs to another column, choose {option}",
        option = option(Meaning::Ignore, .0)
    )]
    OtherUnit(String, String),
    #[error(
        "line {0}: the latency in column {1:?} has no unit. Give it with --columns unit=s (or ms, us, ns), or in the header. If another column is the latency, also add --columns latency=NAME"
    )]
    NoUnit(Line, String),
    #[error(
        "a latency needs a unit, unless its name has one: s, ms, us or ns. For a throughput, remove unit="
    )]
    NoUnitOfUnknownLatency,
    #[error(
        "this looks like a request log. --each-row request gives the count, mean and percentiles of the latencies. If each row is a whole run, change that to --each-row trial"
    )]
    Requests,
    #[error(
        "the metric {0:?} has many rows with the same settings. If each is a whole run, choose --each-row trial. If each is a request, choose --each-row request, and give latency= the column with the values"
    )]
    ManyValuesOfMetric(String),
    #[error(
        "found no column with the latency of each request. Name it with --columns latency=NAME. The columns are: {0}"
    )]
    /// The second field is a column that may have the latency.
    NoRequestLatency(String, Option<String>),
    #[error("line {0}, column {1:?}: {2}. Correct the cell, or empty it if the request failed")]
    RequestCell(Line, String, Cause),
    #[error("line {0}, column {1:?}: {2}")]
    Start(Line, String, StartError),
    #[error("line {1}: requests start in more than {0} different minutes. Report a shorter log")]
    TooManyMinutes(usize, Line),
    #[error(
        "--columns time=NAME names the start of each request. Use --each-row request, or leave time= out"
    )]
    TimeOfTrials,
    #[error(
        "it has a row for each metric, so it is no request log until you select one with --where, in `table` or `plot`. Column {column:?} has metrics such as {listed}. If all are latencies of different requests, change --where to {option}",
        option = option(Meaning::Label, .column)
    )]
    MetricRows {
        /// The column with the names of the metrics.
        column: String,
        /// The column with their values.
        values: String,
        listed: String,
        /// The metric that the user has selected.
        selected: Option<String>,
        /// The metric that is most likely a latency.
        likeliest: String,
    },
    #[error(
        "the labels {1:?} split the requests into more than {0} configurations. Drop one with --columns ignore=NAME"
    )]
    TooManyGroups(usize, Vec<String>),
    #[error("there are more than {0} latencies. Report fewer configurations at a time")]
    TooManyLatencies(usize),
    #[error(
        "more than {0} lines look like totals or comments, such as line {1}. If they are data, add --columns label=NAME"
    )]
    TooManySkipped(usize, Line),
    #[error(
        "this looks like a time series. {EXPECTED_FORMAT}. If its rows are trials, choose {ignore}. If that column is a setting, choose {label}",
        ignore = option(Meaning::Ignore, .0),
        label = option(Meaning::Label, .0)
    )]
    TimeSeries(String),
    #[error("no row has a throughput or a latency. {EXPECTED_FORMAT}")]
    NoRows,
    #[error("no run has a result: each has failed, or is not selected")]
    NoResult,
    #[error(
        "column {0:?} seems to have merged cells, which a spreadsheet saves as empty ones: lines {lines}. Fill each with its label. If an empty cell is a value of its own, such as a baseline, choose {label}. If the column only has remarks, choose {ignore}",
        lines = list_lines(.1),
        label = option(Meaning::Label, .0),
        ignore = option(Meaning::Ignore, .0)
    )]
    MergedCells(String, Vec<Line>),
    #[error("{0}")]
    Unclear(UnclearColumns),
    #[error("{0}")]
    RepeatedTrials(RepeatedTrials),
    #[error("--where selects the trial {1:?}, but column {0:?} has no such trial")]
    NoTrial(String, String),
    #[error(
        "it has more than {0} {1}. If each row is one request, use --each-row request. Otherwise, {EXPECTED_FORMAT}"
    )]
    TooMany(usize, &'static str),
    #[error("it has more than {0} {1}. Remove the columns that the report does not need")]
    TooWide(usize, &'static str),
    #[error(
        "line {0}: a name or a label has more than {1} characters. Shorten it, or leave a column of labels out with --columns ignore=NAME"
    )]
    TooLong(Line, usize),
}

/// Columns that may be settings or measurements. The two readings give different configurations.
#[derive(Debug)]
pub(crate) struct UnclearColumns {
    /// Completes the sentence `"NAME" …`.
    pub(crate) evidence: &'static str,
    pub(crate) names: Vec<String>,
    /// Whether the columns are of use as metrics. Otherwise they are settings or left out.
    pub(crate) may_be_metrics: bool,
}

impl fmt::Display for UnclearColumns {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (first, others) = self.names.split_first().expect("a column is unclear");
        write!(out, "column {first:?} {}", self.evidence)?;
        if !others.is_empty() {
            write!(out, ". The same holds for {others:?}")?;
        }
        let instead = if self.may_be_metrics {
            options(MEASURED, &self.names)
        } else {
            options(Meaning::Ignore, &self.names)
        };
        let (subject, measured) = match others {
            [] => ("it", "it is"),
            _ => ("each", "they are"),
        };
        write!(
            out,
            ". The command reads {subject} as a setting (label). If {measured} measured, change that to {instead}"
        )
    }
}

/// Rows that have the same settings and the same trial number.
#[derive(Debug)]
pub(crate) struct RepeatedTrials {
    pub(crate) lines: Vec<Line>,
    pub(crate) trial_names: Vec<String>,
    /// Whether `--columns` names the column of trials.
    pub(crate) is_chosen: bool,
    /// The column that most likely tells the rows apart.
    pub(crate) missed_setting: Option<String>,
}

impl fmt::Display for RepeatedTrials {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            out,
            "lines {} have the same settings and the same trial number in column {:?}. ",
            list_lines(&self.lines),
            self.trial_names[0]
        )?;
        match &self.missed_setting {
            Some(name) => {
                let label = option(Meaning::Label, name);
                write!(out, "If {name:?} is a setting, use {label}. ")?;
            }
            None => write!(
                out,
                "If they are different experiments, save each in its own file. "
            )?,
        }
        let ignore = options(Meaning::Ignore, &self.trial_names);
        if self.is_chosen {
            write!(out, "To average them, replace trial= by {ignore}")
        } else if self.missed_setting.is_some() {
            write!(out, "To average them, change that to {ignore}")
        } else {
            write!(out, "To average them, add {ignore}")
        }
    }
}

fn options(meaning: impl fmt::Display + Copy, names: &[String]) -> String {
    let all: Vec<String> = names.iter().map(|name| option(meaning, name)).collect();
    all.join(" ")
}
