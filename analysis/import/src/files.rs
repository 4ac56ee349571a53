//! Reads the rows of one or more files as if they were one, with extra columns for what differs
//! in the paths.

use std::collections::{BTreeMap, HashSet};
use std::fmt;
use std::fs::File;
use std::io::{Cursor, Read};
use std::iter::zip;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use telegraft_formats::csv_reader::number::DecimalMark;
use telegraft_formats::csv_reader::{
    self, Cause, CsvFile, Failure, HeaderScore, RawRow, normal_name,
};
use telegraft_formats::workload::printable;
use telegraft_formats::workload::trace::other_format::{OtherFormat, START_BYTES};

use crate::cells::{UNNAMED, begins_number, check_size, is_number, is_time};
use crate::choices::{Choices, RowKind};
use crate::column::{Basis, Column};
use crate::error::Refusal;
use crate::names::Meaning;
use crate::totals::has_total_word;
use crate::{jmeter, long_form, paths};

/// The prefix for a path-derived column whose name collides with a column in the files.
pub(crate) const PATH_PREFIX: &str = "path_";

/// The most lines with totals and remarks. Their numbers stay in memory.
const MAX_SKIPPED: usize = 1_000_000;

/// The line from which a cell comes.
#[derive(Clone, Debug, Default)]
pub struct Line {
    pub(crate) number: u64,
    /// The position of the file among all files.
    pub(crate) source: usize,
    /// The name of the file, if there are several.
    file: Option<Arc<str>>,
    /// The decimal mark of the cell.
    pub(crate) decimal: DecimalMark,
    /// Whether the file ends within this line.
    pub lacks_line_break: bool,
}

/// The lines without data.
#[derive(Clone, Debug, Default)]
pub struct Skipped {
    /// Totals, comments and repeated headers.
    pub remarks: Vec<Line>,
    /// Last lines that their writer did not finish.
    pub cut_off: Vec<Line>,
    /// How many of the `remarks` have a word for a total in the column at each position.
    pub(crate) totals_by_column: BTreeMap<usize, usize>,
}

/// Which lines a pass over a file skips, besides those with too few or too many fields.
#[derive(Clone, Copy, PartialEq)]
enum Skip {
    Nothing,
    /// Comments and repeated headers.
    Comments,
    CommentsAndTotals,
}

impl PartialEq for Line {
    fn eq(&self, other: &Line) -> bool {
        self.source == other.source && self.number == other.number
    }
}

impl fmt::Display for Line {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.file {
            Some(file) => write!(out, "{} of {file}", self.number),
            None => self.number.fmt(out),
        }
    }
}

/// Lists the first few lines for a message.
pub(crate) fn list_lines(lines: &[Line]) -> String {
    const MAX_LISTED: usize = 4;
    let listed: Vec<String> = lines.iter().take(MAX_LISTED).map(Line::to_string).collect();
    match lines.len() - listed.len() {
        0 => listed.join(", "),
        others => format!("{} and {others} more", listed.join(", ")),
    }
}

/// A file whose header has been read.
pub(crate) struct Source<'a> {
    pub(crate) path: &'a Path,
    pub(crate) choices: &'a Choices,
    pub(crate) is_comma_separated: bool,
    pub(crate) header_line: Line,
    /// The position of each of the file's columns among all columns.
    pub(crate) positions: Vec<usize>,
    /// One for each of all columns.
    origins: Vec<Origin>,
}

/// Where the rows of a file have the cell of a column.
enum Origin {
    Field(usize),
    /// A value from the path, or an empty one if the file lacks the column.
    Fixed(String),
}

/// A row with a cell for each column. A long log is read faster if only the needed cells are cut
/// out.
pub(crate) struct Row<'r> {
    fields: RawRow<'r>,
    origins: &'r [Origin],
}

impl<'r> Row<'r> {
    pub(crate) fn cell(&self, column: usize) -> &'r str {
        match &self.origins[column] {
            Origin::Field(index) => trimmed(self.fields.text(*index)),
            Origin::Fixed(text) => text,
        }
    }
}

/// Reads the headers. Returns the files, and the columns that any of them or their paths have.
pub(crate) fn open<'a>(
    paths: &'a [PathBuf],
    choices: &'a Choices,
) -> Result<(Vec<Source<'a>>, Vec<Column>), Refusal> {
    let mut sources = Vec::new();
    let mut columns = Vec::new();
    let mut seen = HashSet::new();
    let position_of = |columns: &[Column], name: &str| {
        columns
            .iter()
            .position(|column| normal_name(&column.name) == normal_name(name))
    };
    for path in paths {
        if let Ok(canonical) = path.canonicalize() {
            let is_new = seen.insert(canonical);
            if !is_new {
                return Err(Refusal::DuplicateFile(path.clone()));
            }
        }
        let mut header_line = Line {
            source: sources.len(),
            file: if paths.len() > 1 {
                Some(printable(&path.to_string_lossy()).into())
            } else {
                None
            },
            ..Line::default()
        };
        let file = open_file(path, &mut header_line, choices)?;
        let (_, header) = file.header();
        if is_data(header, choices) {
            return Err(Refusal::NoHeader(header_line));
        }
        let mut positions = Vec::new();
        for (name, nth) in header.iter().zip(1..) {
            // A column without a name gets one, so that messages and `--columns` can refer to it.
            let name = if name.is_empty() {
                format!("{UNNAMED}{nth}")
            } else {
                name.clone()
            };
            let position = position_of(&columns, &name).unwrap_or(columns.len());
            if positions.contains(&position) {
                return Err(Refusal::DuplicateName(name));
            } else if position == columns.len() {
                columns.push(Column::new(name));
                check_size(columns.len(), 0)?;
            }
            positions.push(position);
        }
        sources.push(Source {
            path,
            choices,
            is_comma_separated: file.separator() == b',',
            header_line,
            positions,
            origins: Vec::new(),
        });
    }
    let chosen_names = choices.names.iter().map(|(_, name)| name);
    let wanted: Vec<&str> = chosen_names
        .chain(choices.setting_names())
        .map(String::as_str)
        .filter(|name| {
            !columns
                .iter()
                .any(|column| paths::answers_to(&column.name, name))
        })
        .collect();
    let mut from_paths = paths::read(paths, &wanted);
    paths::add_names(&mut from_paths, paths, &choices.named_files);
    for (at, source) in sources.iter_mut().enumerate() {
        let in_files = (0..columns.len()).map(|column| {
            let index = source.positions.iter().position(|other| *other == column);
            index.map_or(Origin::Fixed(String::new()), Origin::Field)
        });
        let in_path = from_paths
            .iter()
            .map(|column| Origin::Fixed(column.values[at].clone()));
        source.origins = in_files.chain(in_path).collect();
    }
    for paths::PathColumn { mut name, .. } in from_paths {
        let basis = if name == paths::NAME_COLUMN && !choices.named_files.is_empty() {
            Basis::Chosen
        } else {
            Basis::ByName
        };
        while position_of(&columns, &name).is_some() {
            name.insert_str(0, PATH_PREFIX);
        }
        columns.push(Column {
            is_from_path: true,
            basis,
            ..Column::new(name)
        });
    }
    Ok((sources, columns))
}

/// Opens a file, and moves `line` to its header.
fn open_file(
    path: &Path,
    line: &mut Line,
    choices: &Choices,
) -> Result<CsvFile<impl Read + use<>>, Refusal> {
    let unreadable = |error| Refusal::Io(path.to_owned(), error);
    let input = File::open(path).map_err(unreadable)?;
    let mut start = Vec::new();
    (&input)
        .take(START_BYTES)
        .read_to_end(&mut start)
        .map_err(unreadable)?;
    match OtherFormat::of_bytes(&start) {
        Some(OtherFormat::Compressed(tool)) => {
            return Err(Refusal::Compressed(path.to_owned(), tool));
        }
        Some(OtherFormat::Zip) => return Err(Refusal::Zip(path.to_owned())),
        _ => {}
    }
    match csv_reader::open_by(Cursor::new(start).chain(input), &|cells| {
        header_score(cells, choices)
    }) {
        Ok(mut file) => {
            if choices.decimal == Some(',') {
                file.keep_commas_in_single_column();
            }
            let (header_line, _) = file.header();
            line.number = header_line;
            Ok(file)
        }
        Err(Failure::Io(error)) => Err(unreadable(error)),
        Err(Failure::Line(number, cause)) => {
            line.number = number;
            Err(Refusal::Line(line.clone(), cause))
        }
    }
}

/// Whether the best candidate for a header is a row of data.
fn is_data(cells: &[String], choices: &Choices) -> bool {
    cells.iter().any(|cell| is_number(cell) || is_time(cell))
        && !cells.iter().any(|cell| names_metric(cell, choices))
}

fn names_metric(cell: &str, choices: &Choices) -> bool {
    choices
        .meaning(cell)
        .is_some_and(Meaning::is_rate_or_latency)
}

/// Scores a line as a header: by its known names, and then by its width. A title may have a known
/// name too, but has fewer cells. A row of data is recognized by its numbers.
fn header_score(cells: &[String], choices: &Choices) -> HeaderScore {
    HeaderScore {
        known_names: count_header_names(cells, choices),
        tie_breaker: cells.len(),
    }
}

fn count_header_names(cells: &[String], choices: &Choices) -> usize {
    // With the wrong separator, a whole line is one cell.
    let is_unsplit = matches!(cells, [only] if only.contains([',', ';', '\t']));
    if is_unsplit || cells.iter().any(|cell| is_number(cell) || is_time(cell)) {
        return 0;
    }
    let is_known = |cell: &&String| {
        !begins_number(cell) && (choices.meaning(cell).is_some() || long_form::is_value(cell))
    };
    // A failed request such as `error,failed` has known words and no number.
    let names_values = |cell: &String| names_metric(cell, choices) || long_form::is_value(cell);
    if choices.each_row == Some(RowKind::Request) && !cells.iter().any(names_values) {
        return 0;
    }
    // Below `metric,value`, a row without a value has no number, and all its other cells may be
    // known names.
    let min_known_names = if long_form::value_column(cells, choices).is_some() {
        cells.len() - 1
    } else {
        0
    };
    cells.iter().filter(is_known).count().max(min_known_names)
}

impl Source<'_> {
    pub(crate) fn is_only_file(&self) -> bool {
        self.header_line.file.is_none()
    }

    /// Returns the decimal mark of a setting, if no cell shows it.
    pub(crate) fn default_mark(&self) -> DecimalMark {
        if self.is_comma_separated {
            Some('.')
        } else {
            None
        }
    }

    /// Calls `visit` for each row of data.
    pub(crate) fn for_each_row(
        &self,
        skipped: &mut Skipped,
        visit: impl FnMut(&Row<'_>, &Line) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        self.read_rows(Skip::CommentsAndTotals, skipped, visit)
    }

    /// Like `for_each_row`, for a caller that keeps all rows, and so can check their totals.
    pub(crate) fn for_each_row_or_total(
        &self,
        skipped: &mut Skipped,
        visit: impl FnMut(&Row<'_>, &Line) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        self.read_rows(Skip::Comments, skipped, visit)
    }

    /// Like `for_each_row`, for the second pass. It looks for remarks only if the first pass has
    /// `skipped` some in this file.
    pub(crate) fn for_each_row_again(
        &self,
        skipped: &Skipped,
        visit: impl FnMut(&Row<'_>, &Line) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let source = self.header_line.source;
        let skip = if skipped.remarks.iter().any(|line| line.source == source) {
            Skip::CommentsAndTotals
        } else {
            Skip::Nothing
        };
        self.read_rows(skip, &mut Skipped::default(), visit)
    }

    fn read_rows(
        &self,
        skip: Skip,
        skipped: &mut Skipped,
        mut visit: impl FnMut(&Row<'_>, &Line) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let mut line = self.header_line.clone();
        let mut file = open_file(self.path, &mut line, self.choices)?;
        let (_, header) = file.header();
        let remarks = RemarkFinder::new(self, header);
        let mut has_rows = false;
        while let Some((number, row)) = file
            .next_row()
            .map_err(|error| Refusal::Io(self.path.to_owned(), error))?
        {
            line.number = number;
            let row = match row {
                Ok(row) => row,
                Err(cause) => {
                    skipped.add_if_cut_off(&line, cause)?;
                    continue;
                }
            };
            line.lacks_line_break = row.lacks_line_break();
            let width = row.check_width();
            let row = Row {
                fields: row,
                origins: &self.origins,
            };
            // A comment may have been appended since the first pass.
            let skip = match width {
                _ if remarks.is_jmeter_request(&row) => Skip::Nothing,
                Ok(()) => skip,
                Err(_) => Skip::CommentsAndTotals,
            };
            let is_comment = skip != Skip::Nothing && remarks.is_comment(&row, &width);
            let total_position = match skip {
                Skip::CommentsAndTotals if !is_comment => remarks.total_position(&row),
                _ => None,
            };
            if let Some(position) = total_position {
                *skipped.totals_by_column.entry(position).or_default() += 1;
            }
            if is_comment || total_position.is_some() {
                skipped.remarks.push(line.clone());
                if skipped.remarks.len() > MAX_SKIPPED {
                    return Err(Refusal::TooManySkipped(MAX_SKIPPED, line));
                }
            } else if let Err(cause) = width {
                skipped.add_if_cut_off(&line, cause)?;
            } else {
                visit(&row, &line)?;
                has_rows = true;
            }
        }
        if has_rows || self.is_only_file() {
            Ok(())
        } else {
            Err(Refusal::EmptyFile(self.path.to_owned()))
        }
    }
}

/// Like `str::trim`, but decodes no characters in the usual case.
fn trimmed(cell: &str) -> &str {
    let is_visible = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_graphic);
    if is_visible(cell.as_bytes().first()) && is_visible(cell.as_bytes().last()) {
        cell
    } else {
        cell.trim()
    }
}

impl Skipped {
    /// Skips a last line that is cut off, and refuses any other bad line.
    fn add_if_cut_off(&mut self, line: &Line, cause: Cause) -> Result<(), Refusal> {
        match cause {
            Cause::HalfWritten => {
                self.cut_off.push(line.clone());
                Ok(())
            }
            Cause::Fields { found: 2, named: 1 } => Err(Refusal::SplitNumber(line.clone(), cause)),
            Cause::Fields { .. } => Err(Refusal::Width(line.clone(), cause)),
            _ => Err(Refusal::Line(line.clone(), cause)),
        }
    }
}

/// Recognizes totals, comments and the repeated header in one file.
struct RemarkFinder<'s> {
    source: &'s Source<'s>,
    header: Vec<String>,
    is_long_form: bool,
    /// The positions of the columns in which `sum` is a total, and not a label.
    total_positions: Vec<usize>,
    /// The positions of the rates and latencies.
    metric_positions: Vec<usize>,
    /// The positions of the trial numbers. A row with such a number is a run.
    trial_positions: Vec<usize>,
    /// The positions of JMeter's times. Empty for other files.
    time_positions: Vec<usize>,
    /// The position of JMeter's start. A row with a number there is a request.
    start_position: Option<usize>,
}

impl<'s> RemarkFinder<'s> {
    fn new(source: &'s Source<'s>, header: &[String]) -> Self {
        let choices = source.choices;
        let positions = |is_wanted: &dyn Fn(&str) -> bool| -> Vec<usize> {
            let columns = zip(header, &source.positions).filter(|(name, _)| is_wanted(name));
            columns.map(|(_, position)| *position).collect()
        };
        let is_label = |name: &str| {
            choices.explicit_meaning(name) == Some(Meaning::Label)
                || choices.without_totals.contains(&normal_name(name))
        };
        RemarkFinder {
            source,
            header: header.to_vec(),
            is_long_form: long_form::value_column(header, choices).is_some(),
            total_positions: positions(&|name| !is_label(name)),
            metric_positions: positions(&|name| names_metric(name, choices)),
            trial_positions: positions(&|name| choices.meaning(name) == Some(Meaning::Trial)),
            time_positions: positions(&|name| choices.is_for_jmeter && jmeter::is_time(name)),
            start_position: positions(&|name| choices.is_for_jmeter && jmeter::is_start(name))
                .pop(),
        }
    }

    fn is_jmeter_request(&self, row: &Row<'_>) -> bool {
        self.start_position
            .is_some_and(|at| begins_number(row.cell(at)))
    }

    /// `width` says whether the row has as many fields as the header.
    fn is_comment(&self, row: &Row<'_>, width: &Result<(), Cause>) -> bool {
        let mut in_file = self.source.positions.iter().map(|at| row.cell(*at));
        let is_header = in_file.clone().eq(&self.header);
        let first = in_file.next().unwrap_or_default();
        // `put,` is a request without a latency.
        let is_request = self.source.choices.each_row == Some(RowKind::Request)
            && matches!(width, Ok(()) | Err(Cause::HalfWritten))
            && !first.starts_with('#');
        let is_comment = !is_request && !begins_number(first) && in_file.all(str::is_empty);
        // A row such as `overhead,+3%,-5%` compares other rows.
        let is_relative = self.metric_positions.len() > 1
            && self
                .metric_positions
                .iter()
                .all(|at| row.cell(*at).ends_with(['%', 'x', '×']));
        let has_digit = |at: &usize| row.cell(*at).contains(char::is_numeric);
        let lacks_times =
            !self.time_positions.is_empty() && !self.time_positions.iter().any(has_digit);
        is_header || is_comment || lacks_times || is_relative
    }

    /// Returns the position of the row's word for a total, unless the row has a trial number.
    fn total_position(&self, row: &Row<'_>) -> Option<usize> {
        let mut positions = self.total_positions.iter().copied();
        let position = positions.find(|at| has_total_word(row.cell(*at), self.is_long_form))?;
        let is_trial_number = |at: &usize| row.cell(*at).parse::<u64>().is_ok();
        (!self.trial_positions.iter().any(is_trial_number)).then_some(position)
    }
}
