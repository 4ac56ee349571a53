//! Why a table cannot be read. Each message says how to fix the problem.

use std::fmt;
use std::path::PathBuf;

use telegraft_formats::csv_reader::Cause;
use telegraft_formats::workload::trace::start_times::StartError;

use crate::line::{Line, list_lines};
use crate::names::choices::option;
use crate::names::words::{Meaning, Unit};

const EXPECTED_FORMAT: &str = "`telegraft report` reads a table with one row per run, such as replicas,clients,ops_per_s,p50_ms";

/// Why a table is refused.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct TableError(#[from] Refusal);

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
        "line {0}, column {1:?}: {2:?} may have a decimal mark or a thousands separator. Add --decimal point or --decimal comma"
    )]
    DecimalMark(Line, String, String),
    #[error("line {0}: {1}")]
    Line(Line, Cause),
    #[error("line {0}: {1}. Correct the line, or delete it")]
    Width(Line, Cause),
    #[error("line {0}: {1}. If it is one number with a decimal comma, add --decimal comma")]
    SplitNumber(Line, Cause),
    #[error(
        "line {0}, column {1:?}: {2}. Correct the cell, empty it if the value is missing, or leave the column out with {option}",
        option = option(Meaning::Ignore, .1)
    )]
    Cell(Line, String, Cause),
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
        "found no throughput or latency column. {EXPECTED_FORMAT}, saved as CSV. Name others with --columns rate=NAME,latency=NAME. The columns are: {0}"
    )]
    NoMetric(String),
    #[error(
        "found no throughput or latency column. If a time is the result, name it, for example with {option}. The columns are: {1}",
        option = option(Meaning::Latency, .0)
    )]
    OnlyTimes(String, String),
    #[error("{0:?} may not be in ops/s: convert the column, and name it ops_per_s")]
    OtherScale(String),
    #[error(
        "column {0:?} has the unit {1:?}. Convert rates to ops/s, and give a latency its unit in the header or the cell, as in 2.3ms. If the unit belongs to another column, add {option}",
        option = option(Meaning::Ignore, .0)
    )]
    OtherUnit(String, String),
    #[error(
        "line {0}: the latency in column {1:?} has no unit. Give it with --columns unit=s (or ms, us, ns), or in the header. If another column is the latency, also add --columns latency=NAME"
    )]
    NoUnit(Line, String),
    #[error(
        "this looks like a request log. Say what each row is: --each-row request gives the count, mean and percentiles of {0:?}, and --each-row trial treats each row as a whole run"
    )]
    Requests(String),
    #[error(
        "found no column with the latency of each request. Name it with --columns latency=NAME. The columns are: {0}"
    )]
    NoRequestLatency(String),
    #[error("line {0}, column {1:?}: {2}. Correct the cell, or empty it if the request failed")]
    RequestCell(Line, String, Cause),
    #[error("line {0}, column {1:?}: {2}")]
    Start(Line, String, StartError),
    #[error("line {1}: requests start in more than {0} different minutes. Report a shorter log")]
    TooManyMinutes(usize, Line),
    #[error(
        "--columns time=NAME names the start of each request. Add --each-row request, or leave time= out"
    )]
    TimeOfTrials,
    #[error(
        "it has a row for each metric, so it is no request log until you select one. Column {column:?} has metrics such as {metrics}. If all are latencies of different requests, add {option}. If {metric:?} is the latency in {unit}, run this, or `plot` with the same options: telegraft table {arguments}",
        option = option(Meaning::Label, .column)
    )]
    MetricRows {
        column: String,
        metrics: String,
        metric: String,
        unit: Unit,
        arguments: String,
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
        "this looks like a time series. {EXPECTED_FORMAT}. If each row is a run, say so with {option}",
        option = option(Meaning::Ignore, .0)
    )]
    TimeSeries(String),
    #[error("no row has a throughput or a latency. {EXPECTED_FORMAT}")]
    NoRows,
    #[error("no run has a result: each has failed, or is not selected")]
    NoResult,
    #[error(
        "column {0:?} seems to have merged cells, which a spreadsheet saves as empty ones: lines {lines}. Fill each with its label. If an empty cell is a value of its own, such as a baseline, add {option}",
        lines = list_lines(.1),
        option = option(Meaning::Label, .0)
    )]
    MergedCells(String, Vec<Line>),
    #[error("{0}")]
    Unclear(UnclearColumns),
    #[error("{0}")]
    RepeatedTrials(RepeatedTrials),
    #[error("--where selects the trial {1:?}, but column {0:?} has no such trial")]
    NoTrial(String, String),
    #[error(
        "it has more than {0} {1}. If each row is one request, add --each-row request. Otherwise, {EXPECTED_FORMAT}"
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
    /// The columns that would be unclear next, once these are ignored.
    pub(crate) further_names: Vec<String>,
    /// Those of the `names` that read like failed operations.
    pub(crate) error_names: Vec<String>,
}

impl fmt::Display for UnclearColumns {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (first, others) = self.names.split_first().expect("a column is unclear");
        write!(out, "column {first:?} {}", self.evidence)?;
        if !others.is_empty() {
            write!(out, ". The same holds for {others:?}")?;
        }
        write!(
            out,
            ". If it is a setting, add {}. If it is measured, add {}",
            options(Meaning::Label, &self.names),
            options(
                Meaning::Ignore,
                &[&self.names[..], &self.further_names].concat()
            )
        )?;
        if !self.error_names.is_empty() {
            let errors = options(Meaning::Errors, &self.error_names);
            write!(out, ". If it counts failed operations, add {errors}")?;
        }
        Ok(())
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
                write!(out, "If {name:?} is a setting, add {label}. ")?;
            }
            None => write!(
                out,
                "If they are different experiments, save each in its own file. "
            )?,
        }
        let ignore = options(Meaning::Ignore, &self.trial_names);
        if self.is_chosen {
            write!(out, "To average them, replace trial= by {ignore}")
        } else {
            write!(out, "To average them, add {ignore}")
        }
    }
}

fn options(meaning: Meaning, names: &[String]) -> String {
    let all: Vec<String> = names.iter().map(|name| option(meaning, name)).collect();
    all.join(" ")
}
