//! The rows of a file, with a cell for each column of all files, and the lines that are skipped.

use std::collections::BTreeMap;
use std::mem::take;

use telegraft_formats::csv_reader::{Block, Cause, Record};

use crate::error::Refusal;
use crate::line::Line;
use crate::text::files::Source;
use crate::text::remarks::is_marked_remark;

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

impl Origin {
    #[inline(always)]
    pub(crate) fn untrimmed<'r>(&'r self, row: &Row<'r>) -> &'r [u8] {
        match self {
            Origin::Field(index) => row.fields.bytes(*index),
            Origin::Fixed(text) => text.as_bytes(),
        }
    }
}

/// A row with a cell for each column. A long log is read faster if only the needed cells are cut
/// out.
pub(crate) struct Row<'r> {
    pub(crate) fields: Record<'r>,
    origins: &'r [Origin],
}

impl<'r> Row<'r> {
    pub(crate) fn line(&self, source: &Source<'_>) -> Line {
        let mut line = source.header_line.clone();
        self.locate(&mut line);
        line
    }

    /// Moves a line of the same file to this row.
    #[inline(always)]
    fn locate(&self, line: &mut Line) {
        line.number = self.fields.line();
        line.lacks_line_break = self.fields.lacks_line_break();
    }

    /// Returns a cell with the white space around it. That is faster, and enough for a first test.
    #[inline(always)]
    pub(crate) fn untrimmed(&self, column: usize) -> &'r [u8] {
        self.origins[column].untrimmed(self)
    }

    #[inline(always)]
    pub(crate) fn cell(&self, column: usize) -> &'r str {
        match &self.origins[column] {
            Origin::Field(index) => self.fields.trimmed(*index),
            Origin::Fixed(text) => text,
        }
    }
}

/// The rows of one block of a file.
pub(crate) struct Rows<'b> {
    pub(crate) source: &'b Source<'b>,
    pub(crate) block: &'b mut Block,
}

impl Rows<'_> {
    #[inline]
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = Row<'_>> {
        let origins = &self.source.origins[..];
        self.block
            .records()
            .map(move |fields| Row { fields, origins })
    }

    /// Keeps only some rows.
    pub(crate) fn retain(&mut self, mut is_kept: impl FnMut(&Row<'_>) -> bool) {
        let origins = &self.source.origins[..];
        self.block
            .retain(|fields| is_kept(&Row { fields, origins }));
    }

    /// Calls `visit` for each row. Removes the row that it refuses, and the rows after it.
    #[inline]
    pub(crate) fn visit(
        &mut self,
        mut visit: impl FnMut(&Row<'_>, &Line) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let mut line = self.source.header_line.clone();
        let mut visited = 0;
        let result = self.iter().try_for_each(|row| {
            row.locate(&mut line);
            visit(&row, &line).inspect(|()| visited += 1)
        });
        self.block.truncate(visited);
        result
    }
}

/// Removes the lines that are no rows of data from each block.
pub(crate) struct Sieve<'s> {
    pub(crate) skipped: &'s mut Skipped,
    /// Whether the current file has a row so far.
    pub(crate) has_rows: bool,
}

impl Sieve<'_> {
    pub(crate) fn sift(&mut self, rows: &mut Rows<'_>, skip: Skip) -> Result<(), Refusal> {
        let source = rows.source;
        let mut result = Ok(());
        rows.retain(|row| {
            let is_candidate = result.is_ok() && source.header.is_row(row.fields);
            is_candidate
                && self.is_data(source, row, skip).unwrap_or_else(|refusal| {
                    result = Err(refusal);
                    false
                })
        });
        self.has_rows |= rows.iter().next().is_some();
        if rows.block.is_last && !take(&mut self.has_rows) && !source.is_only_file() {
            return result.and(Err(Refusal::EmptyFile(source.path.to_owned())));
        }
        result
    }

    #[inline(always)]
    fn is_data(&mut self, source: &Source<'_>, row: &Row<'_>, skip: Skip) -> Result<bool, Refusal> {
        if let Some(cause) = row.fields.error() {
            if is_marked_remark(source, row, false) {
                self.skipped.add_remark(row.line(source))?;
            } else {
                self.skipped
                    .add_if_cut_off(row.line(source), cause.clone())?;
            }
            return Ok(false);
        }
        let remarks = &source.remarks;
        let width = source.header.check_width(row.fields);
        // A comment may have been appended since the first pass.
        let skip = match width {
            Ok(()) if skip == Skip::Nothing => return Ok(true),
            _ if remarks.is_jmeter_request(row) => Skip::Nothing,
            Ok(()) => skip,
            Err(_) => Skip::CommentsAndTotals,
        };
        if skip != Skip::Nothing
            && (is_marked_remark(source, row, width.is_ok())
                || remarks.is_comment(source, row, &width))
        {
            self.skipped.add_remark(row.line(source))?;
        } else if skip == Skip::CommentsAndTotals
            && let Some(position) = remarks.total_position(row)
        {
            *self.skipped.totals_by_column.entry(position).or_default() += 1;
            self.skipped.add_remark(row.line(source))?;
        } else if let Err(cause) = width {
            self.skipped.add_if_cut_off(row.line(source), cause)?;
        } else {
            return Ok(true);
        }
        Ok(false)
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

    fn add_remark(&mut self, line: Line) -> Result<(), Refusal> {
        if self.remarks.len() == MAX_SKIPPED {
            return Err(Refusal::TooManySkipped(MAX_SKIPPED, line));
        }
        self.remarks.push(line);
        Ok(())
    }

    /// Skips a last line that is cut off, and refuses any other bad line.
    fn add_if_cut_off(&mut self, line: Line, cause: Cause) -> Result<(), Refusal> {
        match cause {
            Cause::HalfWritten => {
                self.cut_off.push(line);
                Ok(())
            }
            Cause::Fields { found: 2, named: 1 } => Err(Refusal::SplitNumber(line, cause)),
            Cause::Fields { .. } => Err(Refusal::Width(line, cause)),
            _ => Err(Refusal::Line(line, cause)),
        }
    }
}
