//! Finds the group of each request by its labels.

use rustc_hash::FxHashMap;
use telegraft_formats::csv_reader::number::DecimalMark;

use crate::MAX_CONFIGURATIONS;
use crate::columns::column::{Column, positions};
use crate::columns::packed::Packed;
use crate::error::Refusal;
use crate::line::Line;
use crate::logs::notes::{Notes, Signature, SortedRequest};
use crate::text::rows::{Row, Rows};

/// The first request of a group.
pub(crate) struct FirstRequest {
    pub(crate) line: Line,
    /// One for each column. A cell that varies within its group is left empty, because it may be long.
    pub(crate) cells: Vec<String>,
}

/// The groups so far, in the order of their first requests.
pub(crate) struct GroupKeys {
    pub(crate) setting_positions: Vec<usize>,
    group_by_key: FxHashMap<Vec<Packed>, usize>,
    /// The groups of the current file's signatures. With them, the cells of most rows need no second look.
    group_by_signature: FxHashMap<Signature, usize>,
    /// The labels of the current row. The buffer is reused.
    key: Vec<Packed>,
    pub(crate) first_requests: Vec<FirstRequest>,
}

impl GroupKeys {
    pub(crate) fn new(columns: &[Column]) -> GroupKeys {
        GroupKeys {
            setting_positions: positions(columns, |column| column.meaning.is_setting()),
            group_by_key: FxHashMap::default(),
            group_by_signature: FxHashMap::default(),
            key: Vec::new(),
            first_requests: Vec::new(),
        }
    }

    /// Notes the group of each row. `marks` has the decimal mark of each column.
    pub(crate) fn add(
        &mut self,
        rows: &mut Rows<'_>,
        notes: &mut Notes,
        columns: &[Column],
        marks: &[DecimalMark],
    ) -> Result<(), Refusal> {
        let mut signatures = notes.signatures.iter();
        notes.requests.clear();
        rows.visit(|row, line| {
            let signature = signatures.next();
            let known = signature.and_then(|signature| self.group_by_signature.get(signature));
            let group = match known {
                Some(group) => *group,
                None => {
                    let group = self.find(row, line, columns, marks)?;
                    // Many signatures may share a group, as the messages of errors do.
                    if let Some(signature) = signature
                        && self.group_by_signature.len() < MAX_CONFIGURATIONS
                    {
                        self.group_by_signature.insert(*signature, group);
                    }
                    group
                }
            };
            notes.requests.push(SortedRequest {
                group,
                latency_ms: 0.0,
            });
            Ok(())
        })?;
        // The next file may have another decimal mark.
        if rows.block.is_last {
            self.group_by_signature.clear();
        }
        Ok(())
    }

    /// Returns the position of a row's group, and adds the group if it is new.
    fn find(
        &mut self,
        row: &Row<'_>,
        line: &Line,
        columns: &[Column],
        marks: &[DecimalMark],
    ) -> Result<usize, Refusal> {
        self.key.clear();
        for &at in &self.setting_positions {
            let label = columns[at].normalized_text(row.cell(at), marks[at]);
            Packed::append(&mut self.key, label.as_bytes());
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
        let cells = columns.iter().enumerate().map(|(at, column)| {
            let text = column.is_constant_in_group().then(|| row.cell(at));
            text.unwrap_or_default().to_owned()
        });
        self.first_requests.push(FirstRequest {
            line: line.clone(),
            cells: cells.collect(),
        });
        Ok(group)
    }
}
