//! Finds the group of each request by its labels.

use rustc_hash::FxHashMap;
use telegraft_formats::csv_reader::number::DecimalMark;

use crate::MAX_CONFIGURATIONS;
use crate::columns::column::{Column, positions};
use crate::error::Refusal;
use crate::line::Line;
use crate::text::rows::Row;

/// Ends each label in the key of a group. UTF-8 never has this byte.
const END_OF_LABEL: u8 = 0xff;

/// The first request of a group.
pub(crate) struct FirstRequest {
    pub(crate) line: Line,
    /// One for each column.
    pub(crate) cells: Vec<String>,
}

/// The groups so far, in the order of their first requests.
pub(crate) struct GroupKeys {
    setting_positions: Vec<usize>,
    group_by_key: FxHashMap<Vec<u8>, usize>,
    /// The labels of the current row. The buffer is reused.
    key: Vec<u8>,
    pub(crate) first_requests: Vec<FirstRequest>,
}

impl GroupKeys {
    pub(crate) fn new(columns: &[Column]) -> GroupKeys {
        GroupKeys {
            setting_positions: positions(columns, |column| column.meaning.is_setting()),
            group_by_key: FxHashMap::default(),
            key: Vec::new(),
            first_requests: Vec::new(),
        }
    }

    /// Returns the position of a row's group, and adds the group if it is new. `marks` has the decimal mark of each column.
    #[inline]
    pub(crate) fn find(
        &mut self,
        row: &Row<'_>,
        line: &Line,
        columns: &[Column],
        marks: &[DecimalMark],
    ) -> Result<usize, Refusal> {
        // The key is never empty, because `memcmp` is slow on an empty `Vec` (see `ValueCounts`).
        self.key.clear();
        self.key.push(END_OF_LABEL);
        for &at in &self.setting_positions {
            let label = columns[at].normalized_text(row.cell(at), marks[at]);
            self.key.extend_from_slice(label.as_bytes());
            self.key.push(END_OF_LABEL);
        }
        if let Some(group) = self.group_by_key.get(&self.key) {
            return Ok(*group);
        }
        let group = self.group_by_key.len();
        if group == MAX_CONFIGURATIONS {
            let settings = self.setting_positions.iter();
            let names = settings.map(|at| columns[*at].name.clone());
            return Err(Refusal::TooManyGroups(MAX_CONFIGURATIONS, names.collect()));
        }
        self.group_by_key.insert(self.key.clone(), group);
        let cells = (0..columns.len()).map(|at| row.cell(at).to_owned());
        self.first_requests.push(FirstRequest {
            line: line.clone(),
            cells: cells.collect(),
        });
        Ok(group)
    }
}
