//! Opens one or more files as if they were one, with extra columns for what differs in the paths.

use std::collections::HashSet;
use std::fs::File;
use std::io::{self, Cursor, Read};
use std::iter::zip;
use std::path::{Path, PathBuf};

use rayon::prelude::*;
use telegraft_formats::csv_reader::number::DecimalMark;
use telegraft_formats::csv_reader::{self, Failure, Header, HeaderScore, normal_name};
use telegraft_formats::encoding::decoder;
use telegraft_formats::progress::Progress;
use telegraft_formats::workload::printable;
use telegraft_formats::workload::trace::other_format::{OtherFormat, START_BYTES};

use crate::columns::cell::{UNNAMED, begins_number, is_number, is_time};
use crate::columns::column::{Basis, Column};
use crate::error::Refusal;
use crate::line::Line;
use crate::names::choices::{Choices, RowKind};
use crate::names::paths;
use crate::names::words::Meaning;
use crate::text::cells::check_size;
use crate::text::long_form;
use crate::text::remarks::RemarkFinder;
use crate::text::rows::Origin;

/// The prefix for a path-derived column whose name collides with a column in the files.
pub(crate) const PATH_PREFIX: &str = "path_";

/// A file whose header has been read.
pub(crate) struct Source<'a> {
    pub(crate) path: &'a Path,
    pub(crate) choices: &'a Choices,
    pub(crate) is_comma_separated: bool,
    pub(crate) header_line: Line,
    /// The position of each of the file's columns among all columns.
    pub(crate) positions: Vec<usize>,
    /// One for each of all columns.
    pub(crate) origins: Vec<Origin>,
    pub(crate) header: Header,
    pub(crate) remarks: RemarkFinder,
    /// The size of the blocks in which it is read.
    pub(crate) block_bytes: usize,
    /// The progress bar, which all files share.
    progress: Progress,
}

/// Reads the headers. Returns the files, and the columns that any of them or their paths have.
pub(crate) fn open<'a>(
    paths: &'a [PathBuf],
    choices: &'a Choices,
    block_bytes: usize,
) -> Result<(Vec<Source<'a>>, Vec<Column>), Refusal> {
    let progress = Progress::new("the requests", 0);
    let mut sources = Vec::new();
    let mut columns = Vec::new();
    let mut seen = HashSet::new();
    let position_of = |columns: &[Column], name: &str| {
        columns
            .iter()
            .position(|column| normal_name(&column.name) == normal_name(name))
    };
    let opened: Vec<_> = (0..paths.len())
        .into_par_iter()
        .map(|at| read_header(paths, at, choices))
        .collect();
    for (path, opened) in zip(paths, opened) {
        if let Ok(canonical) = path.canonicalize() {
            let is_new = seen.insert(canonical);
            if !is_new {
                return Err(Refusal::DuplicateFile(path.clone()));
            }
        }
        let (header_line, mut header) = opened?;
        if is_data(&header.names, choices) {
            return Err(Refusal::NoHeader(header_line));
        }
        let mut positions = Vec::new();
        for (name, nth) in header.names.iter().zip(1..) {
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
        let is_comma_separated = header.separator == b',';
        // A single column shows no separator, so `10,29` is one field.
        if choices.decimal == Some(',') && header.width == 1 {
            header.separator = b';';
        }
        sources.push(Source {
            path,
            choices,
            is_comma_separated,
            remarks: RemarkFinder::new(&header.names, &positions, choices),
            header_line,
            positions,
            origins: Vec::new(),
            header,
            block_bytes,
            progress: progress.clone(),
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

/// Finds the header of the file at `source` among all files.
fn read_header(
    paths: &[PathBuf],
    source: usize,
    choices: &Choices,
) -> Result<(Line, Header), Refusal> {
    let path = &paths[source];
    let line = |number| Line {
        number,
        source,
        file: (paths.len() > 1).then(|| printable(&path.to_string_lossy()).into()),
        ..Line::default()
    };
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
    let text = decoder(Cursor::new(start).chain(input));
    match csv_reader::find_header(text, &|cells| header_score(cells, choices)) {
        Ok(header) => Ok((line(header.line), header)),
        Err(Failure::Io(error)) => Err(unreadable(error)),
        Err(Failure::Line(number, cause)) => Err(Refusal::Line(line(number), cause)),
    }
}

/// Whether the best candidate for a header is a row of data.
fn is_data(cells: &[String], choices: &Choices) -> bool {
    cells.iter().any(|cell| is_number(cell) || is_time(cell))
        && !cells.iter().any(|cell| names_metric(cell, choices))
}

pub(crate) fn names_metric(cell: &str, choices: &Choices) -> bool {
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

    /// Adds this many passes over the file to the length of the progress bar.
    pub(crate) fn announce_passes(&self, passes: u64) {
        let bytes = self.path.metadata().map_or(0, |metadata| metadata.len());
        self.progress.extend(passes * bytes);
    }

    /// Opens the file for a pass.
    pub(crate) fn open(&self) -> Result<Box<dyn Read + Send>, Refusal> {
        let file = File::open(self.path).map_err(|error| self.unreadable(error))?;
        Ok(Box::new(decoder(self.progress.count(file))))
    }

    pub(crate) fn unreadable(&self, error: io::Error) -> Refusal {
        Refusal::Io(self.path.to_owned(), error)
    }
}
