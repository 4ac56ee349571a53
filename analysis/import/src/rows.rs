//! The rows of a file, with a cell for each column of all files, and the lines that are skipped.

use std::collections::BTreeMap;
use std::io::Read;

use telegraft_formats::csv_reader::{Cause, CsvFile, RawRow};

use crate::error::Refusal;
use crate::files::{Line, Source};

/// The most lines with totals and remarks. Their numbers stay in memory.
const MAX_SKIPPED: usize = 1_000_000;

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
pub(crate) enum Skip {
    Nothing,
    /// Comments and repeated headers, for a caller that keeps all rows, and so can check their totals.
    Comments,
    CommentsAndTotals,
}

/// Where the rows of a file have the cell of a column.
pub(crate) enum Origin {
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
    /// Returns a cell with the white space around it. That is faster, and enough for a first test.
    #[inline(always)]
    pub(crate) fn untrimmed(&self, column: usize) -> &'r [u8] {
        match &self.origins[column] {
            Origin::Field(index) => self.fields.bytes(*index),
            Origin::Fixed(text) => text.as_bytes(),
        }
    }

    #[inline(always)]
    pub(crate) fn cell(&self, column: usize) -> &'r str {
        match &self.origins[column] {
            Origin::Field(index) => self.fields.trimmed(*index),
            Origin::Fixed(text) => text,
        }
    }
}

impl Source<'_> {
    /// Calls `visit` for each row of data, on this thread.
    pub(crate) fn for_each_row(
        &self,
        skip: Skip,
        skipped: &mut Skipped,
        visit: impl FnMut(&Row<'_>, &Line) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let file = self.layout.rows(self.open()?);
        let file = file.map_err(|error| self.unreadable(error))?;
        self.check_has_rows(self.read_rows(file, skip, skipped, visit)?)
    }

    /// Refuses one of several files if it has no rows.
    pub(crate) fn check_has_rows(&self, has_rows: bool) -> Result<(), Refusal> {
        if has_rows || self.is_only_file() {
            Ok(())
        } else {
            Err(Refusal::EmptyFile(self.path.to_owned()))
        }
    }

    /// Calls `visit` for each row of data in the `file`, or in a part of it. Returns whether there was one.
    pub(crate) fn read_rows(
        &self,
        mut file: CsvFile<impl Read>,
        skip: Skip,
        skipped: &mut Skipped,
        mut visit: impl FnMut(&Row<'_>, &Line) -> Result<(), Refusal>,
    ) -> Result<bool, Refusal> {
        let mut line = self.header_line.clone();
        let remarks = &self.remarks;
        let mut has_rows = false;
        while let Some((number, row)) = file.next_row().map_err(|error| self.unreadable(error))? {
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
                Ok(()) if skip == Skip::Nothing => skip,
                _ if remarks.is_jmeter_request(&row) => Skip::Nothing,
                Ok(()) => skip,
                Err(_) => Skip::CommentsAndTotals,
            };
            let is_comment = skip != Skip::Nothing && remarks.is_comment(self, &row, &width);
            let total_position = match skip {
                Skip::CommentsAndTotals if !is_comment => remarks.total_position(&row),
                _ => None,
            };
            if let Some(position) = total_position {
                *skipped.totals_by_column.entry(position).or_default() += 1;
            }
            if is_comment || total_position.is_some() {
                skipped.remarks.push(line.clone());
                skipped.check_size()?;
            } else if let Err(cause) = width {
                skipped.add_if_cut_off(&line, cause)?;
            } else {
                visit(&row, &line)?;
                has_rows = true;
            }
        }
        Ok(has_rows)
    }
}

impl Skipped {
    /// Returns what a second pass over a file must skip. It looks for remarks only if the first has found some there.
    pub(crate) fn skip_again(&self, source: &Source<'_>) -> Skip {
        let file = source.header_line.source;
        match self.remarks.binary_search_by_key(&file, |line| line.source) {
            Ok(_) => Skip::CommentsAndTotals,
            Err(_) => Skip::Nothing,
        }
    }

    /// Adds the lines of a later part.
    pub(crate) fn append(&mut self, later: Skipped) -> Result<(), Refusal> {
        self.remarks.extend(later.remarks);
        self.cut_off.extend(later.cut_off);
        for (position, count) in later.totals_by_column {
            *self.totals_by_column.entry(position).or_default() += count;
        }
        self.check_size()
    }

    fn check_size(&self) -> Result<(), Refusal> {
        match self.remarks.get(MAX_SKIPPED) {
            Some(line) => Err(Refusal::TooManySkipped(MAX_SKIPPED, line.clone())),
            None => Ok(()),
        }
    }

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
