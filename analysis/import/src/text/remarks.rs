//! Recognizes the lines of a file that are no rows of data: totals, comments and repeated headers.

use std::iter::zip;

use telegraft_formats::csv_reader::{Cause, normal_name};

use crate::columns::cell::{begins_number, is_number, is_time};
use crate::names::choices::{Choices, RowKind};
use crate::names::jmeter_names;
use crate::names::words::Meaning;
use crate::text::files::{Source, names_metric};
use crate::text::long_form;
use crate::text::rows::Row;
use crate::text::totals::{has_total_word, may_have_total_word};

const BYTE_ORDER_MARK: char = '\u{feff}';

/// Whether a line is a comment that begins with `#`, or the header of an appended file that begins
/// with a byte-order mark. Neither needs to be valid CSV. `fits` says whether it has the fields of a row.
#[inline(always)]
pub(crate) fn is_marked_remark(source: &Source<'_>, row: &Row<'_>, fits: bool) -> bool {
    let first_byte = row.fields.bytes(0).first();
    let may_be_marked = !fits || matches!(first_byte, Some(b'#' | 0xef));
    may_be_marked && has_remark_mark(source, row, fits)
}

#[cold]
fn has_remark_mark(source: &Source<'_>, row: &Row<'_>, fits: bool) -> bool {
    let line = row.fields.first_line();
    let separator = char::from(source.header.separator);
    if let Some(line) = line.strip_prefix(BYTE_ORDER_MARK) {
        let letters = |text: &str| text.replace(['"', ' ', separator], "");
        return letters(line) == letters(&source.header.names.concat());
    }
    // An open quotation mark may have joined rows of data to the line.
    let spans_lines = row.fields.all_bytes().any(|cell| cell.contains(&b'\n'));
    let Some(text) = line.strip_prefix('#').filter(|_| !spans_lines) else {
        return false;
    };
    let cells = text
        .split(separator)
        .map(|cell| cell.trim_matches([' ', '"']));
    let has_numbers = cells.skip(1).any(|cell| is_number(cell) || is_time(cell));
    // A label such as `#general` has no space after the sign.
    if text.starts_with([' ', '\t', '#']) {
        !fits || !has_numbers
    } else {
        !fits && !has_numbers
    }
}

/// The columns of one file that tell remarks from rows.
pub(crate) struct RemarkFinder {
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

impl RemarkFinder {
    /// The file has the columns `header`, at these `positions` among all columns.
    pub(crate) fn new(header: &[String], positions: &[usize], choices: &Choices) -> Self {
        let positions = |is_wanted: &dyn Fn(&str) -> bool| -> Vec<usize> {
            let columns = zip(header, positions).filter(|(name, _)| is_wanted(name));
            columns.map(|(_, position)| *position).collect()
        };
        let is_label = |name: &str| {
            choices.explicit_meaning(name) == Some(Meaning::Label)
                || choices.without_totals.contains(&normal_name(name))
        };
        RemarkFinder {
            is_long_form: long_form::value_column(header, choices).is_some(),
            total_positions: positions(&|name| !is_label(name)),
            metric_positions: positions(&|name| names_metric(name, choices)),
            trial_positions: positions(&|name| choices.meaning(name) == Some(Meaning::Trial)),
            time_positions: positions(&|name| choices.is_for_jmeter && jmeter_names::is_time(name)),
            start_position: positions(&|name| {
                choices.is_for_jmeter && jmeter_names::is_start(name)
            })
            .pop(),
        }
    }

    #[inline(always)]
    pub(crate) fn is_jmeter_request(&self, row: &Row<'_>) -> bool {
        self.start_position
            .is_some_and(|at| begins_number(row.cell(at)))
    }

    /// `width` says whether the row has as many fields as the header.
    #[inline(always)]
    pub(crate) fn is_comment(
        &self,
        source: &Source<'_>,
        row: &Row<'_>,
        width: &Result<(), Cause>,
    ) -> bool {
        let mut in_file = source.positions.iter().map(|at| row.cell(*at));
        let first = in_file.next().unwrap_or_default();
        let is_header = matches!(&source.header.names[..], [name, others @ ..] if first == name && in_file.clone().eq(others));
        // `put,` is a request without a latency.
        let is_request = source.choices.each_row == Some(RowKind::Request)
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
    #[inline(always)]
    pub(crate) fn total_position(&self, row: &Row<'_>) -> Option<usize> {
        if !row.fields.all_bytes().any(may_have_total_word) {
            return None;
        }
        let mut positions = self.total_positions.iter().copied();
        let position = positions.find(|at| has_total_word(row.cell(*at), self.is_long_form))?;
        let is_trial_number = |at: &usize| row.cell(*at).parse::<u64>().is_ok();
        (!self.trial_positions.iter().any(is_trial_number)).then_some(position)
    }
}
