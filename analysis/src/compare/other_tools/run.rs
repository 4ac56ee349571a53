//! The runs in a file, in the form that all tools share.

use super::error::{ParseError, Reason};
use super::operation::Operation;
use super::tool::Tool;
use super::warning::Warning;

/// The limit on runs in one file. It equals the limit on a suite's trials.
pub(super) const MAX_RUNS: usize = 1_000;

/// The most by which an operation's share of all operations differs between trials of one workload.
/// It is four standard deviations for runs of 200 operations.
const MAX_MIX_DIFFERENCE: f64 = 0.2;

/// The content of a file.
#[derive(Debug, Default)]
pub(super) struct ParsedFile {
    pub(super) runs: Vec<ToolRun>,
    /// Warnings that belong to no single run.
    pub(super) warnings: Vec<Warning>,
}

/// One run of a tool, which is one trial.
#[derive(Debug)]
pub(super) struct ToolRun {
    pub(super) tool: Tool,
    /// The line where the run begins.
    pub(super) line: u64,
    /// The run's lines with results. Two real runs never have the same lines, so equal texts reveal
    /// a copy.
    pub(super) text: String,
    pub(super) operations: Vec<Operation>,
    pub(super) warnings: Vec<Warning>,
}

impl ToolRun {
    /// Adds another part of the same trial.
    pub(super) fn append(&mut self, part: ToolRun) {
        self.text += &part.text;
        self.operations.extend(part.operations);
        self.warnings.extend(part.warnings);
    }

    /// Checks that this run can be another trial of the workload of `first`.
    pub(super) fn check_same_workload(&self, first: &ToolRun) -> Result<(), ParseError> {
        if self.tool != first.tool {
            let reason = Reason::OtherTool {
                found: self.tool,
                expected: first.tool,
            };
            return Err(reason.at(self.line));
        }
        let is_in_first = |op: &Operation| {
            first.operation(&op.name).is_some_and(|other| {
                (self.mix_fraction(op) - first.mix_fraction(other)).abs() <= MAX_MIX_DIFFERENCE
            })
        };
        if self.operations.len() == first.operations.len()
            && self.operations.iter().all(is_in_first)
        {
            Ok(())
        } else {
            Err(Reason::OtherWorkload(first.line).at(self.line))
        }
    }

    pub(super) fn operation(&self, name: &str) -> Option<&Operation> {
        self.operations.iter().find(|op| op.name == name)
    }

    fn mix_fraction(&self, op: &Operation) -> f64 {
        let all: f64 = self.operations.iter().map(|op| op.mix_count).sum();
        op.mix_count / all.max(1.0)
    }
}

/// Fails if a file already has `max` items when another begins in `line`. `items` names the items
/// in the error.
pub(super) fn check_limit(
    count: usize,
    max: usize,
    items: &'static str,
    line: u64,
) -> Result<(), ParseError> {
    if count < max {
        Ok(())
    } else {
        Err(Reason::TooMany { max, items }.at(line))
    }
}
