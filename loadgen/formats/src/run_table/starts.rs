//! Takes the start and the end of each request from the rows of a log.

use super::choices::Choices;
use super::column::Column;
use super::error::Refusal;
use super::files::{Line, Row};
use super::jmeter;
use super::names::Meaning;
use super::throughput::Spans;
use crate::csv_reader::number::real;

/// The column with the start of each request, and what it has shown so far.
pub(super) struct Starts {
    position: usize,
    /// The position of JMeter's `elapsed`, if the user has chosen another latency.
    elapsed_position: Option<usize>,
    /// If the user has not named the column, a bad time only costs the throughput.
    is_default: bool,
    pub(super) spans: Result<Spans, Refusal>,
}

impl Starts {
    pub(super) fn find(columns: &[Column], choices: &Choices) -> Option<Starts> {
        let position = columns
            .iter()
            .position(|column| column.meaning == Meaning::Time)?;
        let name = &columns[position].name;
        Some(Starts {
            position,
            elapsed_position: columns.iter().position(|column| {
                choices.is_for_jmeter
                    && jmeter::is_elapsed(&column.name)
                    && !column.meaning.is_latency()
            }),
            is_default: choices.is_default(name),
            spans: Ok(Spans::new(name.clone())),
        })
    }

    /// Adds a request, whose longest latency is `latency_ms`.
    pub(super) fn add(
        &mut self,
        group_index: usize,
        row: &Row<'_>,
        latency_ms: f64,
        line: &Line,
    ) -> Result<(), Refusal> {
        let Ok(spans) = &mut self.spans else {
            return Ok(());
        };
        let elapsed_ms = self
            .elapsed_position
            .and_then(|at| real(row.cell(at), None).ok());
        let latency_ms = elapsed_ms.unwrap_or(latency_ms);
        match spans.add(group_index, row.cell(self.position), latency_ms, line) {
            Err(refusal) if self.is_default => self.spans = Err(refusal),
            other => other?,
        }
        Ok(())
    }

    pub(super) fn end_file(&mut self) {
        if let Ok(spans) = &mut self.spans {
            spans.end_file();
        }
    }
}
